#!/bin/bash
# The shell, as Confluent's image names it: zookeeper-shell HOST:PORT [COMMAND]
export CLIENT_JVMFLAGS="${CLIENT_JVMFLAGS:-} ${KAFKA_OPTS:-}"
exec oxkeeper cli -server "$@"
