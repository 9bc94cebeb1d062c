#!/bin/bash
# The health check of Confluent's image: waits until one of the servers serves clients.

if [ $# != 3 ] || [ "$1" != zk-ready ] || ! [[ $3 =~ ^[0-9]+$ ]]; then
  echo "Usage: cub zk-ready HOST:PORT[,HOST:PORT...] SECONDS" >&2
  exit 2
fi
IFS=, read -r -a servers <<<"${2%%/*}"
while true; do
  for server in "${servers[@]}"; do
    [[ $(oxkeeper 4lw "${server%:*}" "${server##*:}" srvr 2>/dev/null) != *Mode:* ]] || exit 0
  done
  if [ "$SECONDS" -ge "$3" ]; then
    echo "cub: no server of $2 serves clients after $3 seconds" >&2
    exit 1
  fi
  sleep 0.5
done
