#!/usr/bin/env bash
# Tests the Debian package under systemd, on three hosts made of namespaces: run.sh PACKAGE
#
# Exit code 2: a tool is missing, or this is not root.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
package=$(realpath "$1")
PATH=$PATH:/usr/sbin:/sbin
isolated=(unshare --net --pid --cgroup --mount-proc --kill-child)

miss() {
  echo "MISSING systemd: $1" >&2
  exit 2
}

for program in /lib/systemd/systemd dpkg deb-systemd-invoke ip nsenter pgrep pivot_root setpriv unshare; do
  type -P "$program" >/dev/null || miss "there is no $program command; run interop/setup.sh systemd"
done
"${isolated[@]}" true 2>/dev/null || miss "cannot create namespaces; run this as root"
[ ! -e /etc/zookeeper ] || miss "the hosts are copies of this machine, which has /etc/zookeeper"

# Mounts exist only inside the namespace, so the cleanup cannot follow them.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
cd "$work"
env -i PATH="$PATH" "${isolated[@]}" bash "$here/lifecycle.sh" "$package"
