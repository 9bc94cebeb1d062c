#!/usr/bin/env bash
# Tests the move from Apache ZooKeeper, in network and process namespaces of its own:
#
#   run.sh cycles [--full | VERSION...]   `oxkeeper migrate` on an ensemble under load; see cycles.py
#   run.sh host                           its findings, examples and supervisors on one server
#   run.sh jmx                            the series of the JMX exporter, against the real agent's
#
# Exit code 2: a peer is missing, or this is not root.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
peers=${OXKEEPER_INTEROP_DIR:-$here/../../target/interop}

if [ "$(id -u)" != 0 ]; then
  echo "MISSING migrate: namespaces and other users need root" >&2
  exit 2
fi
for peer in java kazoo hosts migration; do
  [ -f "$peers/$peer/stamp" ] || "$here/../setup.sh" "$peer" >/dev/null || exit 2
done
export PYTHONPATH=$here/..
# Cargo may need the network.
OXKEEPER_BIN=$(python3 -B -c 'import peers; print(peers.ox_binary())')
export OXKEEPER_BIN
# The shell stays, as process 1, to collect the servers that exit.
exec unshare --net --mount-proc --pid --kill-child bash -c 'ip link set lo up && "$@"; exit' - \
  "$peers/kazoo/venv/bin/python" -B -u "$here/$1.py" "${@:2}"
