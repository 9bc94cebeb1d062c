#!/usr/bin/env bash
# Makes the RPM: build.sh FILES VERSION PROCESSOR GZIP_LEVEL PACKAGE
#
# FILES is a directory with the files as they are installed. PACKAGE is the file to write.
set -euo pipefail
files=$(realpath "$1") version=$2 processor=$3 gzip_level=$4 package=$5
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# rpm marks a prerelease with a tilde.
if ! OX_FILES=$files rpmbuild -bb --nodeps --target "$processor-linux" \
  --define "_topdir $work" --define "_tmppath $work" --define "_dbpath $work/db" \
  --define "ox_version ${version//-/\~}" --define "ox_gzip_level $gzip_level" \
  "$(dirname "$0")/oxkeeper.spec" >"$work/log" 2>&1; then
  cat "$work/log" >&2
  exit 1
fi
mv "$work/RPMS/$processor"/*.rpm "$package"
