#!/bin/bash
# Runs the given command; by default, and instead of the other images' commands, the server.
set -eu

case $* in
  "" | *zkServer.sh\ start-foreground) [ $# -gt 2 ] || set -- oxkeeper server --from-env ;;
esac
[ "$1 ${2:-}" = "oxkeeper server" ] || exec "$@"

# zkServer.sh looks only in /conf.
bitnami=/opt/bitnami/zookeeper/conf/zoo.cfg
if [ -f "$bitnami" ] && [ ! -e /conf/zoo.cfg ] && [ -w /conf ]; then
  ln -s "$bitnami" /conf/zoo.cfg
fi

directories=(/data /datalog /bitnami/zookeeper{,/data} /var/lib/zookeeper/{data,log})
directories+=(${ZOO_DATA_DIR:+"$ZOO_DATA_DIR"} ${ZOO_DATA_LOG_DIR:+"$ZOO_DATA_LOG_DIR"})

# As in the official image, root only takes over the volumes.
if [ "$UID" = 0 ]; then
  for directory in "${directories[@]}"; do
    # On a read-only root only the mounted ones can be changed.
    mkdir -p "$directory" 2>/dev/null || true
    [ ! -w "$directory" ] || chown -R -h 1000:1000 "$directory/"
  done
  exec setpriv --reuid 1000 --regid 1000 --clear-groups "$@"
fi

for directory in "${directories[@]}" "${directories[@]/%//version-2}"; do
  if [ -d "$directory" ] && [ ! -w "$directory" ] && [ ! -O "$directory" ] &&
    [ "$(stat -c %a "$directory")" != 777 ]; then
    echo "oxkeeper: $directory belongs to user $(stat -c %u "$directory"), and user $UID cannot write to it." \
      "Start the container as root (user: root): it then takes over the volumes, and runs as user 1000" >&2
    break
  fi
done
exec "$@"
