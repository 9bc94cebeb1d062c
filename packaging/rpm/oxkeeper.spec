# Packs the files that `cargo xtask dist` has laid out; build.sh defines the ox_ macros.

# rpm 4.11 of CentOS 7 reads gzip and SHA-256, but not zstd.
%global _binary_payload w%{ox_gzip_level}.gzdio
%global _binary_filedigest_algorithm 8
%global _buildhost localhost
# The program stays byte for byte that of the archive.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

Name: oxkeeper
Version: %{ox_version}
Release: 1
Summary: Server for the clients of Apache ZooKeeper
License: Apache-2.0
AutoReqProv: no
Requires: bash, coreutils, glibc >= 2.17, grep, sed
Requires(post): coreutils, grep, sed, /usr/bin/getent, /usr/sbin/groupadd, /usr/sbin/useradd
# Not Obsoletes: a routine update must not replace a site's Java server.
Conflicts: zookeeper, zookeeper-server

%description
Oxkeeper does the job of Apache ZooKeeper as one small native program. It reads
the same configuration and data directories and needs no Java.

%install
mkdir -p "%{buildroot}"
cp -a "$OX_FILES/." "%{buildroot}"
touch "%{buildroot}"/etc/zookeeper/conf/zoo.cfg "%{buildroot}"/etc/zookeeper/conf/zookeeper-env.sh
chmod -R u=rwX,go=rX "%{buildroot}"

%post
set -e
. /usr/share/zookeeper/package-setup.sh
create_user_and_directories
if [ "$1" = 1 ]; then
  create_configuration
  allow_data_directories
  print_next_step
fi
restart_if_running systemctl

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  # A failure here would make the package impossible to remove.
  systemctl disable zookeeper.service || :
  systemctl stop zookeeper.service || :
fi

%postun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
fi

%files
# The directories of configuration, data and logs are not listed: each upgrade would reset their
# owner and mode.
%defattr(-,root,root,-)
# rpm neither writes nor removes these. They are listed because it would remove them with an older
# package that has them.
%ghost %config(noreplace) /etc/zookeeper/conf/zoo.cfg
%ghost %config(noreplace) /etc/zookeeper/conf/zookeeper-env.sh
/usr/bin/oxkeeper
/usr/lib/systemd/system/zookeeper.service
/usr/share/zookeeper
%doc /usr/share/doc/oxkeeper
