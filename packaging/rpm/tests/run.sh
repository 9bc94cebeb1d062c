#!/usr/bin/env bash
# Tests the RPM in a temporary root directory and in namespaces of its own: run.sh PACKAGE
#
# Exit code 2: a tool is missing, or this is not root.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
package=$(realpath "$1")
PATH=$PATH:/usr/sbin:/sbin
# What the scriptlets, zkServer.sh and the stand-in for systemctl call.
programs=(bash cat dirname env getent grep groupadd head install mkdir mktemp mv rm sed setpriv sleep useradd wc)
isolated=(unshare --net --pid --mount-proc --kill-child)

miss() {
  echo "MISSING rpm: $1" >&2
  exit 2
}

for program in rpm rpmbuild ip unshare "${programs[@]}"; do
  type -P "$program" >/dev/null || miss "there is no $program command; install it"
done
"${isolated[@]}" true 2>/dev/null || miss "cannot create namespaces; run this as root"

# Mounts exist only inside the namespace, so the cleanup cannot follow them.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
mkdir -p "$work"/root/{dev,etc,opt,proc,run/systemd/system,usr/bin,var/{lib,log,tmp}}
cd "$work/root"
install -d -m 1777 tmp
ln -s usr/bin bin
ln -s bash usr/bin/sh
type -P "${programs[@]}" | xargs cp -t usr/bin
libraries=$(ldd usr/bin/* | grep -oP '\s\K/\S+' | sort -u)
libc=$(grep '/libc\.so' <<<"$libraries")
for library in $libraries "${libc%/*}"/lib{dl,gcc_s,m,nss_files,pthread,rt,util}.so.?; do
  [ ! -e "$library" ] || cp --parents "$library" .
done
install "$here/systemctl.sh" usr/bin/systemctl
echo root:x:0:0::/:/bin/sh >etc/passwd
echo root:x:0: >etc/group
echo 127.0.0.1 localhost >etc/hosts

cd "$work"
env -i PATH="$PATH" "${isolated[@]}" bash "$here/lifecycle.sh" "$package" || exit 1
