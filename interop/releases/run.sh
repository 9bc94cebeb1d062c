#!/usr/bin/env bash
# Runs the Java clients of other ZooKeeper releases against the Java server and Oxkeeper; see run.py.
# Exit code 2: a peer is missing.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
peers=${OXKEEPER_INTEROP_DIR:-$here/../../target/interop}
dir=$peers/releases
# The migration peer has the releases from 3.5 on. The client of 3.4.14 reaches no server from Java 14 or later.
oldest=3.4.10

[ $# = 0 ] || { echo "usage: $0 (it takes no arguments)" >&2; exit 2; }
"$here/../setup.sh" java migration >/dev/null || exit 2
stamp="$oldest $(cksum <"$here/Session.java")"
if [ "$(cat "$dir/stamp" 2>/dev/null)" != "$stamp" ]; then
  rm -rf "$dir"
  if ! mvn -q -B -f "$here/../pom.xml" dependency:copy -Dartifact="org.apache.zookeeper:zookeeper:$oldest" \
    -DoutputDirectory="$dir" >&2; then
    echo "MISSING releases: Maven could not fetch ZooKeeper $oldest" >&2
    exit 2
  fi
  javac --release 11 -nowarn -proc:none -cp "$dir/*:$peers/java/lib/*" -d "$dir/classes" "$here/Session.java"
  echo "$stamp" >"$dir/stamp"
fi
PYTHONPATH=$here/.. exec python3 -B "$here/run.py"
