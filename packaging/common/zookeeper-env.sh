# shellcheck shell=bash
# Read by the service and by the scripts in /usr/share/zookeeper/bin.

ZOO_LOG_DIR="${ZOO_LOG_DIR:-/var/log/zookeeper}"

# Properties for the server, as with Java:
#SERVER_JVMFLAGS="-Dzookeeper.snapCount=50000"
