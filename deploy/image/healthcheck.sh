#!/bin/bash
# Succeeds if the client port accepts connections. It does not ask for a quorum, because Swarm
# publishes the name of a container only once it is healthy.

for config in {"${ZOO_CONF_DIR:-/conf}",/opt/bitnami/zookeeper/conf}/zoo.cfg \
  {"${ZOO_DATA_DIR:-/data}",/bitnami/zookeeper/data,/var/lib/zookeeper/data}/conf/zoo.cfg; do
  [ ! -f "$config" ] || break
done
status=$(zkServer.sh status "$config" 2>&1)
code=$?
echo "${status##*$'\n'}"
listener='Client port found: ([0-9]+)\. Client address: ([^ ]+)\. '
[ "$code" = 0 ] || { [[ $status =~ $listener ]] && nc -z -w 2 "${BASH_REMATCH[2]}" "${BASH_REMATCH[1]}"; }
