#!/bin/bash
# Runs the given command; by default, and instead of the other images' commands, the server.
set -eu

case $0 in
  */configure | */ensure | */setup.sh) exec oxkeeper write-config ;;
esac
case $* in
  "" | *zkServer.sh\ start-foreground) [ $# -gt 2 ] || set -- oxkeeper server --from-env ;;
esac

# zkServer.sh looks only in /conf.
bitnami=/opt/bitnami/zookeeper/conf
for name in zoo.cfg zookeeper-env.sh java.env; do
  if [ -f "$bitnami/$name" ] && [ ! -e "/conf/$name" ] && [ -w /conf ]; then
    ln -s "$bitnami/$name" "/conf/$name"
  fi
done

# As in the official image, a command finds zoo.cfg and may edit it. The server reports any error.
if [ "$1 ${2:-}" != "oxkeeper server" ]; then
  oxkeeper write-config 2>/dev/null || true
  exec "$@"
fi

directories=(/data /datalog /bitnami/zookeeper{,/data} /var/lib/zookeeper/{data,log})
directories+=(${ZOO_DATA_DIR:+"$ZOO_DATA_DIR"} ${ZOO_DATA_LOG_DIR:+"$ZOO_DATA_LOG_DIR"})

# As in the official image, root only takes over the volumes. Data of another image keeps its owner.
if [ "$UID" = 0 ]; then
  owner=$(stat -c %u:%g "${directories[@]/%//version-2}" 2>/dev/null | grep -m 1 -v ^0:) || owner=1000:1000
  for directory in "${directories[@]}"; do
    # On a read-only root only the mounted ones can be changed.
    mkdir -p "$directory" 2>/dev/null || true
    # After a chown the server cannot tell its own files from restored ones, so avoid a needless one.
    owners=$(stat -c %u:%g "$directory"/{,*,*/*,*/*/*} 2>/dev/null | uniq) || true
    [ ! -w "$directory" ] || [ "$owners" = "$owner" ] || chown -R -h "$owner" "$directory/"
  done
  exec setpriv --reuid "${owner%:*}" --regid "${owner#*:}" --clear-groups /docker-entrypoint.sh "$@"
fi

# Bitnami's image leaves files that only user 1001 can write, in a directory that group 0 can.
# The copy stays writable for that group, so that the old image can be started again.
copy_foreign_data() {
  local data=$1/version-2
  if [ -d "$data" ] && [ ! -w "$data" ] && [ ! -O "$data" ] && [ -w "$1" ]; then
    rm -rf "$data.copy"
    if ! { mkdir "$data.copy" && chgrp "$(stat -c %g "$1")" "$data.copy" && chmod 2770 "$data.copy" &&
      (umask 002 && cp -R "$data/." "$data.copy") && chmod -R g+w "$data.copy" && sync; }; then
      rm -rf "$data.copy"
      echo "oxkeeper: cannot copy $data, which user $UID cannot write. Make room on the volume," \
        "or start the container as its owner (user: \"$(stat -c %u "$data")\")" >&2
      exit 1
    fi
    local old
    old=$data.before-$(date +%s)
    mv "$data" "$old"
    echo "oxkeeper: user $UID now uses a copy of the files in $old, which root can delete"
  fi
  # Also after a crash between the two steps.
  if [ -d "$data.copy" ] && [ ! -e "$data" ]; then
    mv "$data.copy" "$data"
    sync
  fi
}

for directory in "${directories[@]}"; do
  copy_foreign_data "$directory"
  [ ! -g "$directory/version-2" ] || umask 002
done

for directory in "${directories[@]}" "${directories[@]/%//version-2}"; do
  if [ -d "$directory" ] && [ ! -w "$directory" ] && [ ! -O "$directory" ] &&
    [ "$(stat -c %a "$directory")" != 777 ] && [ ! -w "$directory/data" ]; then
    echo "oxkeeper: $directory belongs to user $(stat -c %u "$directory"), and user $UID cannot write to it." \
      "Start the container as root (user: root): it then takes over the volumes, and runs as their owner" >&2
    break
  fi
done

# The other images start through zkServer.sh, which reads zookeeper-env.sh and java.env.
arguments=("$@")
set +eu -- start-foreground
ZOOBINDIR=/opt/oxkeeper/bin ZOOCFGDIR=${ZOOCFGDIR:-${ZOO_CONF_DIR:-/conf}}
[ -e "$ZOOCFGDIR/zoo.cfg" ] || [ ! -d "$bitnami" ] || ZOOCFGDIR=$bitnami
# shellcheck source=/dev/null
. "$ZOOBINDIR/zkEnv.sh"
exec "${arguments[@]}"
