#!/usr/bin/env bash
# Times temporary servers beside Curator's test servers. OXKEEPER_BIN names a release build.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
peers=${OXKEEPER_INTEROP_DIR:-$here/../../target/interop}
: "${OXKEEPER_BIN:?set OXKEEPER_BIN to a release build}"

"$here/../setup.sh" java curator >/dev/null
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
echo '<configuration><root level="OFF"/></configuration>' >"$classes/logback.xml"
path="$classes:$peers/curator/lib/*:$peers/java/lib/*"
javac -cp "$path" -d "$classes" "$here/StartBenchmark.java"
for kind in server TestingServer ensemble TestingCluster; do
    java -cp "$path" StartBenchmark "$kind" "$OXKEEPER_BIN"
done
