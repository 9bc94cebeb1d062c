#!/usr/bin/env bash
# Installs Curator and kazoo, then tests the recipes against them; see run.py for the options.
# Exit code 2: a peer is missing.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
peers=${OXKEEPER_INTEROP_DIR:-$here/../../target/interop}
dir=$peers/recipes

if [ ! -f "$peers/java/stamp" ] || [ ! -f "$peers/kazoo/stamp" ]; then
  "$here/../setup.sh" java kazoo >/dev/null || exit 2
fi
stamp=$(cat "$here/pom.xml" "$here/CuratorPeer.java" | cksum)
if [ "$(cat "$dir/stamp" 2>/dev/null)" != "$stamp" ]; then
  rm -rf "$dir"
  if ! mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DoutputDirectory="$dir/lib" >&2; then
    echo "MISSING recipes: Maven could not fetch Apache Curator" >&2
    exit 2
  fi
  javac -nowarn -proc:none -cp "$dir/lib/*:$peers/java/lib/*" -d "$dir/classes" "$here/CuratorPeer.java"
  echo "$stamp" >"$dir/stamp"
fi
PYTHONPATH=$here/.. exec python3 -B "$here/run.py" "$@"
