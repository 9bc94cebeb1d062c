#!/usr/bin/env bash
# Lays out the files of the container image: assemble.sh DISTRIBUTION ROOT
#
# DISTRIBUTION is the folder that `cargo xtask dist` makes. The shell, the tools and their libraries
# are those of this machine. Exit code 2: one of them is missing.
set -euo pipefail
umask 022
here=$(cd "$(dirname "$0")" && pwd)
distribution=$(cd "$1" && pwd)
certificates=/etc/ssl/certs/ca-certificates.crt
# BusyBox's nc has no -z, and its setpriv cannot change the user.
programs=(bash busybox nc.openbsd setpriv)

if ! type -P "${programs[@]}" >/dev/null || [ ! -f "$certificates" ] || [ ! -d /usr/share/zoneinfo ]; then
  echo "MISSING: the image takes Debian's busybox, netcat-openbsd, ca-certificates and tzdata; install them" >&2
  exit 2
fi
mkdir "$2"
cd "$2"

# add FILE PATH: a copy without links, which every user can read.
add() {
  install -D -m "$([ -x "$1" ] && echo 755 || echo 644)" "$1" "./$2"
}

link() {
  mkdir -p "./$(dirname "$2")"
  ln -s "$1" "./$2"
}

for file in "$distribution"/{bin/*,lib/oxkeeper,LICENSE,THIRD-PARTY.txt}; do
  add "$file" "/opt/oxkeeper/${file#"$distribution"/}"
done
link /opt/oxkeeper/lib/oxkeeper /usr/local/bin/oxkeeper
# It tells zkServer.sh to read the variables.
: >opt/oxkeeper/lib/container
link /conf /opt/oxkeeper/conf
link /logs /opt/oxkeeper/logs
add "$here/entrypoint.sh" /docker-entrypoint.sh
add "$here/healthcheck.sh" /usr/local/bin/healthcheck

for program in "${programs[@]}"; do
  add "$(type -P "$program")" "/usr/bin/$program"
done
link usr/bin /bin
link bash /usr/bin/sh
link nc.openbsd /usr/bin/nc
for tool in $(busybox --list); do
  [ -L "usr/bin/$tool" ] || [ -e "usr/bin/$tool" ] || ln -s busybox "usr/bin/$tool"
done
libraries=$(for program in "${programs[@]/#/usr/bin/}" opt/oxkeeper/lib/oxkeeper; do
  ldd "$program" 2>/dev/null | grep -o '/[^ ]*' || true
done | sort -u)
# Older versions of glibc load these two to resolve names.
for library in $libraries "$(dirname "$(grep '/libc\.so' <<<"$libraries")")"/libnss_{dns,files}.so.2; do
  [ ! -f "$library" ] || add "$library" "$library"
done
for notice in /usr/share/common-licenses/{GPL-2,GPL-3,LGPL-2.1,MPL-2.0} \
  /usr/share/doc/{bash,busybox,ca-certificates,netcat-openbsd,util-linux}/copyright \
  /usr/share/doc/lib{bsd0,c6,cap-ng0,gcc-s1,md0,tinfo6}/copyright; do
  [ ! -f "$notice" ] || add "$notice" "$notice"
done

add "$certificates" "$certificates"
# For the variable TZ.
tar -C / --exclude=right --exclude=posix --exclude=localtime -c usr/share/zoneinfo | tar -x --no-same-owner
printf '%s\n' root:x:0:0::/:/bin/bash zookeeper:x:1000:1000::/tmp:/bin/bash >etc/passwd
# Group 0 may write the volumes of Bitnami's image.
printf '%s\n' root:x:0:zookeeper zookeeper:x:1000: >etc/group
printf '%s\n' 'passwd: files' 'group: files' 'hosts: files dns' >etc/nsswitch.conf

# A new volume gets the mode of its mount point, and the container may run as any user.
install -d -m 777 conf data datalog logs bitnami{,/zookeeper} var/lib/zookeeper{,/data,/log}
install -d -m 1777 tmp

# The paths that compose files for the other images name.
link /opt/oxkeeper/bin /opt/bitnami/zookeeper/bin
link /usr/local/bin/healthcheck /opt/bitnami/scripts/zookeeper/healthcheck.sh
for path in /{entrypoint,run}.sh /opt/bitnami/scripts/zookeeper/{entrypoint,setup,run}.sh \
  /etc/confluent/docker/{run,configure,ensure,launch}; do
  link /docker-entrypoint.sh "$path"
done
link /conf/zoo.cfg /etc/kafka/zookeeper.properties
for name in zookeeper-3.4.{10..14} apache-zookeeper-{3.5.{5..10},3.{6,7,8,9}.{0..9}}-bin; do
  link /opt/oxkeeper "/$name"
done
add "$here/curl.sh" /usr/local/bin/curl
add "$here/zookeeper-server-start.sh" /usr/local/bin/zookeeper-server-start
add "$here/cub.sh" /usr/local/bin/cub
add "$here/zookeeper-shell.sh" /usr/local/bin/zookeeper-shell
