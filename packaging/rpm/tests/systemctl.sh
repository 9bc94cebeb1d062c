#!/bin/bash
# Stands in for systemd in the test: runs the unit's command as its user, without its sandbox.
set -eu
echo "$1" >>/run/systemctl.log

setting() {
  sed -n "s/^$1=//p" /usr/lib/systemd/system/zookeeper.service
}

start() {
  read -ra command <<<"$(setting ExecStart)"
  setpriv --reuid "$(setting User)" --regid "$(setting Group)" --clear-groups "${command[@]}" \
    </dev/null >>/run/service.log 2>&1 &
  echo $! >/run/service.pid
}

stop() {
  pid=$(</run/service.pid)
  kill "$pid"
  while [ -e "/proc/$pid" ] && ((SECONDS < 60)); do sleep 0.02; done
  [ ! -e "/proc/$pid" ]
  rm /run/service.pid
}

case "$*" in
  daemon-reload | 'disable zookeeper.service') ;;
  'start zookeeper.service') start ;;
  'stop zookeeper.service') [ ! -e /run/service.pid ] || stop ;;
  'try-restart zookeeper.service') [ ! -e /run/service.pid ] || { stop; start; } ;;
  *)
    echo "systemctl $*: the test does not know this command; add it to systemctl.sh" >&2
    exit 1
    ;;
esac
