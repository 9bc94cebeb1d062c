#!/usr/bin/env bash
# Tests the web console in Chromium against real servers. Arguments go to `playwright test`:
#
#   run.sh [FILTER]               the tests in console/tests
#   run.sh --project benchmark    the time to open a node with 1,000,000 children
#   run.sh --project screenshots  pictures of every view, and the README's docs/images/console.png
#
# OXKEEPER_BIN names the server (default: target/debug/oxkeeper), and OXKEEPER_CHROMIUM the browser
# (default: chromium on the PATH, which is installed if it is missing). With OXKEEPER_CONSOLE_FRESH=1
# the browser gets the script and the styles from the checkout, so that the server need not be rebuilt.
# Exit code 2: Node, its packages, Chromium or the Java server are missing.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

find_chromium() {
  command -v chromium || command -v chromium-browser || command -v google-chrome
}

OXKEEPER_BIN=${OXKEEPER_BIN:-${OXKEEPER_TEST_BUILT_BIN:-$root/target/debug/oxkeeper}}
if [ ! -x "$OXKEEPER_BIN" ]; then
  echo "console: $OXKEEPER_BIN is missing; run \`cargo build -p oxkeeper\` or set OXKEEPER_BIN" >&2
  exit 1
fi
OXKEEPER_BIN=$(realpath "$OXKEEPER_BIN")

if [ -z "${OXKEEPER_CHROMIUM:-}" ]; then
  find_chromium >/dev/null || "$root/interop/setup.sh" chromium >/dev/null || exit 2
  OXKEEPER_CHROMIUM=$(find_chromium)
fi
# Some tests have a Java member.
OXKEEPER_INTEROP_DIR=${OXKEEPER_INTEROP_DIR:-$root/target/interop}
[ -f "$OXKEEPER_INTEROP_DIR/java/stamp" ] || "$root/interop/setup.sh" java >/dev/null || exit 2
OXKEEPER_INTEROP_DIR=$(realpath "$OXKEEPER_INTEROP_DIR")
export OXKEEPER_BIN OXKEEPER_CHROMIUM OXKEEPER_INTEROP_DIR

[[ " $*" == *" --project"* ]] || set -- "$@" --project tests
exec "$root/console/with-tools.sh" playwright test "$@"
