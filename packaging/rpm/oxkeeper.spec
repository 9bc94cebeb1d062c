# Packs the files that `cargo xtask dist` has laid out; build.sh defines the ox_ macros.

# rpm 4.11 of CentOS 7 reads gzip and SHA-256, but not zstd.
%global _binary_payload w%{ox_gzip_level}.gzdio
%global _binary_filedigest_algorithm 8
%global _buildhost localhost
# The program stays byte for byte that of the archive.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

%global site_files /etc/zookeeper/conf/zoo.cfg /etc/zookeeper/conf/zookeeper-env.sh

Name: oxkeeper
Version: %{ox_version}
Release: 1
Summary: Server for the clients of Apache ZooKeeper
License: Apache-2.0
AutoReqProv: no
Requires: bash, coreutils, glibc >= 2.17, grep, sed
Requires(pre): coreutils
Requires(post): coreutils, grep, sed, /usr/bin/getent, /usr/sbin/groupadd, /usr/sbin/useradd
# Not Obsoletes: a routine update must not replace a site's Java server.
Conflicts: zookeeper, zookeeper-server

%description
Oxkeeper does the job of Apache ZooKeeper as one small native program. It reads
the same configuration and data directories and needs no Java.

%install
mkdir -p "%{buildroot}"
cp -a "$OX_FILES/." "%{buildroot}"
chmod -R u=rwX,go=rX "%{buildroot}"

%pre
# A removal renames edited files. With the sample in their place, an ensemble member would come back
# as a standalone server. They are only marked here, because rpm has already decided to write its own.
for file in %{site_files}; do
  rm -f "$file.oxkeeper-restore"
  if [ "$1" = 1 ] && [ ! -e "$file" ] && [ -e "$file.rpmsave" ]; then
    : > "$file.oxkeeper-restore"
  fi
done

%post
set -e
for file in %{site_files}; do
  if [ -e "$file.oxkeeper-restore" ]; then
    mv "$file.rpmsave" "$file"
    rm "$file.oxkeeper-restore"
    echo "$file was restored from $file.rpmsave."
  fi
done
. /usr/share/zookeeper/package-setup.sh
create_user_and_directories
if [ "$1" = 1 ]; then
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
%config(noreplace) /etc/zookeeper/conf/*
/usr/bin/oxkeeper
/usr/lib/systemd/system/zookeeper.service
/usr/share/zookeeper
%doc /usr/share/doc/oxkeeper
