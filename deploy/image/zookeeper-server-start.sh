#!/bin/bash
# The server, as Confluent's image names it: zookeeper-server-start FILE

[ ! "${1:-}" -ef /conf/zoo.cfg ] || exec /docker-entrypoint.sh
export SERVER_JVMFLAGS="${SERVER_JVMFLAGS:-} ${KAFKA_OPTS:-} ${EXTRA_ARGS:-}"
exec oxkeeper server "$@"
