#!/bin/bash
# Succeeds if the client port accepts connections. It does not ask for a quorum, because Swarm
# publishes the name of a container only once it is healthy.

ZOOBINDIR=/opt/oxkeeper/bin
# shellcheck source=/dev/null
. "$ZOOBINDIR/zkEnv.sh"
for ZOOCFG in {"${ZOO_CONF_DIR:-/conf}",/opt/bitnami/zookeeper/conf}/zoo.cfg \
  {"${ZOO_DATA_DIR:-/data}",/bitnami/zookeeper/data,/var/lib/zookeeper/data}/conf/zoo.cfg; do
  [ ! -f "$ZOOCFG" ] || break
done

# The port is a key of its own, or follows the semicolon in this server's line.
host=$(config_get clientPortAddress) port=$(config_get clientPort)
if [ -z "$port" ]; then
  line=$(config_get "server.$(read_myid "$(config_get dataDir)")" "$(config_get dynamicConfigFile)")
  listed='; *(\[?([^];]+)\]?:)?([0-9]+)'
  if [[ $line =~ $listed ]]; then
    host=${BASH_REMATCH[2]} port=${BASH_REMATCH[3]}
  else
    host=$(config_get secureClientPortAddress) port=$(config_get secureClientPort)
  fi
fi
if [ -z "$port" ]; then
  echo "No client port is configured: the server has not started" >&2
  exit 1
fi
exec nc -v -z -w 5 "${host:-localhost}" "$port"
