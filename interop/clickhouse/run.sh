#!/usr/bin/env bash
# Installs ClickHouse's embedded engine, then tests it against Oxkeeper; see run.py for the options.
# Exit code 2: a peer is missing.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
dir=${OXKEEPER_INTEROP_DIR:-$here/../../target/interop}/clickhouse

stamp=$(cksum <"$here/requirements.txt")
if [ "$(cat "$dir/stamp" 2>/dev/null)" != "$stamp" ]; then
  if ! { python3 -m venv --clear "$dir" &&
    "$dir/bin/pip" install -q --disable-pip-version-check --no-deps --no-compile -r "$here/requirements.txt"; } >&2; then
    echo "MISSING clickhouse: pip could not install chdb-core; it needs python3-venv on Linux or macOS" >&2
    exit 2
  fi
  echo "$stamp" >"$dir/stamp"
fi
PYTHONPATH=$here/.. exec "$dir/bin/python" -B "$here/run.py" "$@"
