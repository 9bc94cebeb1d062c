#!/usr/bin/env bash
# Runs a command in this folder, with Node and the programs of package-lock.json on the PATH:
#
#   console/with-tools.sh npm run build
#
# Installs the packages when the lock file has changed. If Node is missing or too old, it installs
# conda-forge's into target/node. Exit code 2: one of them cannot be had.
set -euo pipefail
cd "$(dirname "$0")"

oldest_node=20
own_node=$(dirname "$PWD")/target/node
PATH=$PWD/node_modules/.bin:$own_node/bin:$PATH

miss() {
    echo "MISSING console: $1" >&2
    exit 2
}

has_node() {
    command -v npm >/dev/null &&
        node -e "process.exit(parseInt(process.versions.node) >= $oldest_node ? 0 : 1)" 2>/dev/null
}

install_node() {
    local conda
    conda=$(command -v micromamba || command -v mamba || command -v conda) ||
        miss "install Node $oldest_node or later with npm, or else micromamba"
    "$conda" create -y -q -p "$own_node" --override-channels -c conda-forge nodejs=22 >&2 ||
        miss "$conda could not install Node"
    hash -r
}

install_packages() {
    local stamp
    stamp=$(cksum <package-lock.json)
    [ "$(cat node_modules/stamp 2>/dev/null)" != "$stamp" ] || return 0
    npm ci --loglevel=error >&2 || miss "npm could not install the packages of package-lock.json"
    echo "$stamp" >node_modules/stamp
}

# The linters and the browser tests start at the same time.
{
    ! command -v flock >/dev/null || flock 9
    has_node || install_node
    install_packages
} 9<package.json

exec "$@"
