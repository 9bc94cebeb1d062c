# shellcheck shell=bash
# The cases of run.sh, which has prepared ./root and the namespaces.
set -Eeuo pipefail
package=$1
root=$PWD/root
conf=$root/etc/zookeeper/conf

report() {
  echo "The RPM's test failed in lifecycle.sh, line $1: $2" >&2
  tail -n 20 rpm.log cli.log root/run/{systemctl,service}.log >&2 2>/dev/null || true
}
trap 'report "$LINENO" "$BASH_COMMAND"' ERR

# Plugins would talk to the host's services.
rpm_in_root() {
  rpm --root "$root" --dbpath /var/lib/rpm --noplugins "$@"
}

# The root's tools are not in rpm's database, hence --nodeps. rpm only warns of a failed %post.
transaction() {
  rpm_in_root --nodeps "$@" >rpm.log 2>&1
  [[ $(<rpm.log) != *'scriptlet failed'* ]]
}

service() {
  chroot "$root" systemctl "$1" zookeeper.service
}

cli() {
  local deadline=$((SECONDS + 60))
  until [[ $(chroot "$root" oxkeeper 4lw 127.0.0.1 2181 srvr 2>&1 || true) == *Mode:* ]]; do
    kill -0 "$(<root/run/service.pid)"
    ((SECONDS < deadline))
    sleep 0.05
  done
  chroot "$root" /usr/share/zookeeper/bin/zkCli.sh -server 127.0.0.1:2181 "$@" >cli.log 2>&1
}

format_suits_centos_7() {
  local known='CompressedFileNames|FileDigests|PayloadFilesHavePrefix|TildeInVersions' newer
  [ "$(rpm_in_root -qp --qf '%{PAYLOADCOMPRESSOR}' "$package")" = gzip ]
  newer=$(rpm_in_root -qp --requires "$package" | sed -En "/$known/d; /^rpmlib/p")
  [ -z "$newer" ]
}

installation_creates_the_user_and_starts_nothing() {
  transaction --install --ignorearch "$package"
  owner=$(grep ^zookeeper: root/etc/passwd | cut -d: -f3,4)
  [ "$(stat -c %u:%g:%a root/var/{lib,log}/zookeeper | uniq)" = "$owner:750" ]
  [ ! -e root/run/service.pid ]
  [ ! -e root/etc/systemd ]
}

service_stores_a_node() {
  service start
  cli create /first
  service stop
}

# Its program is a link to a file outside the package, which saves packing it again.
make_older_package() {
  mkdir -p older/usr/{bin,share/doc/oxkeeper}
  (cd root && cp -a --parents etc/zookeeper usr/lib/systemd usr/share/zookeeper ../older)
  ln root/usr/bin/oxkeeper root/opt/oxkeeper
  ln -s ../../opt/oxkeeper older/usr/bin/oxkeeper
  echo '# An older sample.' | tee -a older/usr/share/zookeeper/samples/* >/dev/null
  "$(dirname "$0")/../build.sh" older 0.0.1-rc.1 "$(uname -m)" 1 older.rpm
}

removal_leaves_only_the_sites_files() {
  : >root/run/systemctl.log
  transaction --erase oxkeeper
  [ "$(xargs <root/run/systemctl.log)" = 'disable stop daemon-reload' ]
  [ ! -e root/run/service.pid ]
  [ -z "$(find root/usr -name '*keeper*')" ]
  [ -d root/var/lib/zookeeper ]
  grep -q ^zookeeper: root/etc/passwd
}

installation_keeps_the_sites_configuration() {
  printf '%s\n' dataDir=/srv/zk clientPort=2181 admin.enableServer=false | tee site.cfg >"$conf/zoo.cfg"
  echo dataDir=/outdated >"$conf/zoo.cfg.rpmsave"
  mkdir -p root/srv/zk
  # Reconfiguration writes to the configuration's directory.
  chown "$owner" root/srv/zk "$conf"
  transaction --install older.rpm
  cmp site.cfg "$conf/zoo.cfg"
  grep -qx 'ReadWritePaths="-/srv/zk"' root/etc/systemd/system/zookeeper.service.d/data-directories.conf
}

configuration_and_node_are_intact() {
  cmp site.cfg "$conf/zoo.cfg"
  grep -q snapCount=777 "$conf/zookeeper-env.sh"
  [ "$(stat -c %u:%g "$conf")" = "$owner" ]
  cli get /kept
  grep -qx value cli.log
}

upgrade_restarts_the_service() {
  echo SERVER_JVMFLAGS=-Dzookeeper.snapCount=777 >>"$conf/zookeeper-env.sh"
  service start
  cli create /kept value
  : >root/run/systemctl.log
  transaction --upgrade "$package"
  [ "$(xargs <root/run/systemctl.log)" = 'daemon-reload try-restart' ]
  configuration_and_node_are_intact
  [ "/proc/$(<root/run/service.pid)/exe" -ef root/usr/bin/oxkeeper ]
}

reinstallation_finds_configuration_and_data() {
  transaction --install "$package"
  service start
  configuration_and_node_are_intact
  service stop
  [ -s root/var/lib/zookeeper/version-2/log.1 ]
}

mount -t proc proc root/proc
ip link set lo up
for device in null urandom; do
  touch "root/dev/$device"
  mount --bind "/dev/$device" "root/dev/$device"
done

format_suits_centos_7
installation_creates_the_user_and_starts_nothing
if [ "$(rpm_in_root -qp --qf '%{ARCH}' "$package")" != "$(uname -m)" ]; then
  removal_leaves_only_the_sites_files
  echo "dist: installed and removed $package"
  exit
fi
service_stores_a_node
make_older_package
removal_leaves_only_the_sites_files
installation_keeps_the_sites_configuration
upgrade_restarts_the_service
removal_leaves_only_the_sites_files
reinstallation_finds_configuration_and_data
echo "dist: installed, used, upgraded and removed $package"
