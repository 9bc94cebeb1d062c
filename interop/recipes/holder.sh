#!/usr/bin/env bash
# The command that shell contenders run under `oxkeeper lock`: holder.sh RESOURCE_PORT NAME.
# fenced_resource.py describes the protocol. Exit code 3 tells the contender to stop.
exec 3<>"/dev/tcp/127.0.0.1/$1"
reply="more"
while [ "$reply" = more ]; do
  for operation in read write; do
    echo "$operation $2 $OXKEEPER_FENCING_TOKEN $$ $PPID" >&3
    read -r reply <&3
  done
done
[ "$reply" != stop ] || exit 3
