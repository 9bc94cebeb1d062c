# shellcheck shell=bash
# The cases of run.sh, which has prepared the namespaces and the working directory.
set -Eeuo pipefail
here=$(dirname "$0")
package=$1
config=/etc/zookeeper/conf/zoo.cfg
# The first process of each host.
declare -a init

report() {
  echo "The test under systemd failed in lifecycle.sh, line $1: $2" >&2
  tail -n 20 ./*.log >&2 || true
  for host in "${!init[@]}"; do
    on "$host" journalctl --no-pager --lines=20 >&2 || true
  done
}
trap 'report "$LINENO" "$BASH_COMMAND"' ERR

# on HOST COMMAND...
on() {
  timeout 120 nsenter --all --target "${init[$1]}" "${@:2}"
}

eventually() {
  local deadline=$((SECONDS + 60))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline))
    sleep 0.1
  done
}

# Control groups outlive their namespace, so each host gets one that is removed at the end.
mkdir cgroups
if ! mount -t cgroup2 none cgroups || ! group=$(mktemp -d -p cgroups oxkeeper-test.XXXXXX); then
  echo "MISSING systemd: cannot create a control group of version 2" >&2
  exit 2
fi
clean_up() {
  kill -KILL "${init[@]}" 2>/dev/null || true
  wait
  eventually find "$group" -depth -type d -delete
}
trap clean_up EXIT

boot() {
  local host=$1 parent
  mkdir "$group/$host"
  (
    echo "$BASHPID" >"$group/$host/cgroup.procs"
    exec unshare --net --pid --mount --uts --ipc --cgroup --kill-child \
      bash "$here/boot.sh" "$PWD/host$host" "$package"
  ) >"boot$host.log" 2>&1 &
  parent=$!
  eventually pgrep --parent "$parent"
  init[host]=$(pgrep --parent "$parent")
  # Until systemd runs, the root directory is still this machine's.
  eventually grep -qx systemd "/proc/${init[host]}/comm"
  eventually on "$host" systemctl is-active test.target
  ip link add "host$host" master switch up type veth peer name eth0 netns "${init[host]}"
  on "$host" ip address add "192.0.2.$host/24" dev eth0
  on "$host" ip link set eth0 up
}

install_package() {
  on "$1" dpkg --install --force-confnew /oxkeeper.deb >dpkg.log 2>&1
}

line_of() {
  echo "server.$1=192.0.2.$1:2888:3888;2181"
}

# configure HOST LINE...
configure() {
  local digest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=
  printf '%s\n' tickTime=2000 initLimit=10 syncLimit=5 dataDir=/var/lib/zookeeper \
    reconfigEnabled=true standaloneEnabled=false "DigestAuthenticationProvider.superDigest=$digest" \
    "${@:2}" | on "$1" tee "$config" >/dev/null
  on "$1" tee /var/lib/zookeeper/myid <<<"$1" >/dev/null
}

# property HOST NAME
property() {
  on "$1" systemctl show --value --property "$2" zookeeper
}

# Does not wait: systemctl has done that.
serves() {
  [[ $(on "$1" oxkeeper 4lw 127.0.0.1 2181 srvr) == *Mode:* ]]
}

as_super() {
  on "$1" oxkeeper "${@:2}" --auth digest:super:secret
}

ip link add switch up type bridge
for host in 1 2 3; do
  boot "$host"
  install_package "$host"
done

# A start fails if the server cannot run.
on 1 tee "$config" <<<'clientPort=2181' >/dev/null
status=0
on 1 systemctl start zookeeper 2>start.log || status=$?
[ "$status" = 1 ]
eventually on 1 journalctl --unit zookeeper --grep dataDir
on 1 systemctl stop zookeeper

# The first member does not block the start of the second.
for host in 1 2; do
  configure "$host" "$(line_of 1)" "$(line_of 2)"
done
on 1 systemctl enable --now zookeeper 2>start.log
[[ $(property 1 StatusText) == 'Looking for a leader'* ]]
on 2 systemctl enable --now zookeeper 2>start.log
serves 2
eventually serves 1
on 1 oxkeeper create /kept value >create.log 2>&1

# A new member is still a voter after a restart of all, although their zoo.cfg is read-only.
as_super 1 member add "$(line_of 3)" >add.log 2>&1 &
adding=$!
eventually grep -q 'listed as an observer' add.log
configure 3 "$(line_of 1)" "$(line_of 2)" 'server.3=192.0.2.3:2888:3888:observer;2181'
on 3 systemctl enable --now zookeeper 2>start.log
wait "$adding"

# An upgrade returns when the new process serves.
for host in 1 2 3; do
  before=$(property "$host" MainPID)
  install_package "$host"
  [ "$(property "$host" MainPID)" != "$before" ]
  serves "$host"
done

# A reload reaches the running server, although the file now names another port.
before=$(property 3 MainPID)
on 3 cp "$config" /zoo.cfg.good
on 3 sed -i 's/;2181$/;2182/' "$config"
printf '%s\n' admin.serverPort=8081 maxClientCnxns=77 | on 3 tee --append "$config" >/dev/null
on 3 systemctl reload zookeeper
[[ $(on 3 oxkeeper settings show maxClientCnxns) == *' 77 '*applied ]]

# A file with an error fails the reload, and the server runs on.
on 3 sed -i 's/^maxClientCnxns=.*/maxClientCnxns=many/' "$config"
status=0
on 3 systemctl reload zookeeper 2>reload.log || status=$?
[ "$status" = 1 ]
eventually on 3 journalctl --unit zookeeper --grep 'maxClientCnxns.*many'
on 3 cp /zoo.cfg.good "$config"
[ "$(property 3 MainPID)" = "$before" ]
serves 3

# The site's policy forbids the restart.
on 2 sh -c 'echo "exit 101" >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d'
before=$(property 2 MainPID)
install_package 2
[ "$(property 2 MainPID)" = "$before" ]

# A purge stops the server and keeps its data. The other two are a quorum.
on 1 dpkg --purge oxkeeper >dpkg.log 2>&1
[ "$(property 1 ActiveState)" = inactive ]
on 1 test -s /var/lib/zookeeper/version-2/currentEpoch
eventually on 3 oxkeeper set /kept changed
[ "$(on 3 oxkeeper get /kept)" = changed ]
echo "The Debian package works under systemd."
