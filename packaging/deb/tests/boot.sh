# shellcheck shell=bash
# Runs systemd as the first process of new namespaces: boot.sh DIRECTORY PACKAGE
#
# The host sees this machine's files through an overlay, and its changes stay in memory.
set -euo pipefail
mkdir "$1"
mount -t tmpfs none "$1"
mkdir "$1"/{changes,work,root}
mount -t overlay none -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$1/root"
cd "$1/root"
cp "$2" oxkeeper.deb

# Kernel settings and devices belong to the whole machine, so systemd must not change them.
mount -t proc none proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro none sys
mount -t cgroup2 none sys/fs/cgroup
mount -t tmpfs -o mode=755 none dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
ln -s /proc/self/fd dev/fd
mkdir dev/{pts,shm}
mount -t devpts -o newinstance none dev/pts
ln -s pts/ptmx dev/ptmx
mount -t tmpfs -o mode=755 none run
pivot_root . mnt
umount --lazy mnt

# No service of this machine is started, and its restart policy does not apply.
rm -rf etc/systemd/system/* {,usr/}lib/systemd/{system/*.wants,system-generators} usr/sbin/policy-rc.d
mkdir -p etc/systemd/system
printf '[Unit]\nWants=systemd-journald.service\n' >etc/systemd/system/test.target
printf '[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=\n' >etc/systemd/journald.conf
ln -s /dev/null etc/systemd/system/systemd-journald-audit.socket
ln -s /dev/null etc/systemd/system/systemd-remount-fs.service

container="test" exec setpriv --bounding-set=-sys_boot,-sys_module,-sys_rawio,-sys_time,-syslog \
  /lib/systemd/systemd --unit=test.target
