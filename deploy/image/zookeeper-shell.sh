#!/bin/bash
# The shell, as Confluent's image names it: zookeeper-shell HOST:PORT [COMMAND]
exec oxkeeper cli -server "$@"
