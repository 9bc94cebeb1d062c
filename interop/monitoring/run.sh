#!/usr/bin/env bash
# Checks deploy/monitoring with promtool, and with a real Prometheus that scrapes three servers.
# Exit code 2: a peer is missing.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
"$here/../setup.sh" prometheus >/dev/null || exit 2
PYTHONPATH=$here/.. exec python3 -B "$here/run.py" "$@"
