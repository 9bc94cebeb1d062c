#!/usr/bin/env bash
# Runs Kafka or HBase on three servers whose leader is killed under load; see run.py for the options.
# Exit code 2: a peer is missing.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
peers=${OXKEEPER_INTEROP_DIR:-$here/../../target/interop}

install() {
  local dir=$peers/$1 sources=("$here/Load.java" "$here/$1"/*.java) stamp
  # This one brings the JDK and Maven.
  "$here/../setup.sh" java apache >/dev/null || exit 2
  stamp=$(cat "$here/$1/pom.xml" "${sources[@]}" | cksum)
  [ "$(cat "$dir/stamp" 2>/dev/null)" != "$stamp" ] || return 0
  rm -rf "$dir"
  if ! mvn -q -B -f "$here/$1/pom.xml" dependency:copy-dependencies -DoutputDirectory="$dir/lib" >&2; then
    echo "MISSING $1: Maven could not fetch it" >&2
    exit 2
  fi
  javac -nowarn -proc:none -cp "$dir/lib/*" -d "$dir/classes" "${sources[@]}"
  echo "$stamp" >"$dir/stamp"
}

case ${1:-} in
  kafka | hbase) install "$1" ;;
  kafka-access)
    install kafka
    PYTHONPATH=$here/.. exec python3 -B "$here/kafka_access.py"
    ;;
esac
PYTHONPATH=$here/.. exec python3 -B "$here/run.py" "$@"
