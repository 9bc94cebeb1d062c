#!/usr/bin/env bash
# Tests the change feed and watch replay with real Java clients; see run.py for the options.
# Exit code 2: a peer is missing.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
peers=${OXKEEPER_INTEROP_DIR:-$here/../../target/interop}
dir=$peers/history
pom=$here/../recipes/pom.xml

[ -f "$peers/java/stamp" ] || "$here/../setup.sh" java >/dev/null || exit 2
stamp=$(cat "$pom" "$here"/*.java | cksum)
if [ "$(cat "$dir/stamp" 2>/dev/null)" != "$stamp" ]; then
  rm -rf "$dir"
  if ! mvn -q -B -f "$pom" dependency:copy-dependencies -DoutputDirectory="$dir/lib" >&2; then
    echo "MISSING history: Maven could not fetch Apache Curator" >&2
    exit 2
  fi
  javac -nowarn -proc:none -cp "$dir/lib/*:$peers/java/lib/*" -d "$dir/classes" "$here"/*.java
  echo "$stamp" >"$dir/stamp"
fi
PYTHONPATH=$here/.. exec python3 -B "$here/run.py" "$@"
