#!/usr/bin/env bash
# Tests what gets deployed, in network, mount and process namespaces of its own:
#
#   run.sh image ARCHIVE      the container image of `cargo xtask dist`, and deploy/compose.yaml
#   run.sh chart [--full]     the Helm chart's pods under load; see chart.py
#
# Exit code 2: a peer is missing, or this is not root.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
peers=${OXKEEPER_INTEROP_DIR:-$here/../../target/interop}

if [ "$(id -u)" != 0 ]; then
  echo "MISSING deploy: containers need root" >&2
  exit 2
fi
needed=(kazoo deploy)
[[ " $* " != *" --full "* ]] || needed+=(kubernetes)
for peer in "${needed[@]}"; do
  [ -f "$peers/$peer/stamp" ] || "$here/../setup.sh" "$peer" >/dev/null || exit 2
done
export PATH=$peers/deploy/bin:$peers/kubernetes/bin:$PATH PYTHONPATH=$here/..:$peers/deploy/python
exec unshare --net --mount-proc --pid --kill-child "$peers/kazoo/venv/bin/python" -B -u "$here/$1.py" "${@:2}"
