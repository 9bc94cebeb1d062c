#!/usr/bin/env bash
# Prepares the real peers that the interop tests talk to, through the ordinary clients (mvn, pip,
# apt-get, micromamba). Safe to run again: what is already there is kept, so a second run takes a moment.
#
#   interop/setup.sh [PEER...]
#
# No argument: all but the last six.
#
#   java   Apache ZooKeeper 3.9.6, its server and zkCli, with the libraries they run with
#   kazoo  a Python environment with kazoo and its test tools, and kazoo's source release
#   ccli   the command line of the C client library (cli_mt)
#   apache Apache ZooKeeper's own tests, and what makes them run against another server
#   failover  the client programs of `cargo xtask failover`, with Curator and the C client library
#   kerberos  MIT's Kerberos server and programs, and Python's module for its library
#   migration  other releases of Apache ZooKeeper, and Prometheus's JMX exporter
#   hosts  ip and strace, which stage other hosts and file systems
#   s3     SeaweedFS, the S3 server that backups are tested against
#   go     Go, unless it is installed, for the guide's example
#   prometheus  Prometheus and promtool
#   chromium  the browser that the web console is tested in
#   deploy Helm, Compose, and what builds and unpacks the container image
#   rpm    rpmbuild and rpm, which make and test the RPM
#   systemd  systemd, under which the Debian package is tested
#   kubernetes  the API server, its controllers and etcd
#   curator  Apache Curator's own tests, and what makes them run against another server
#   windows  what builds programs for Windows, and Wine, which runs them
#   cross  windows, rpm, and what packs and runs programs for aarch64
#   delay  wirefilter, which delays the packets between servers in benchmarks
#
# Everything goes to OXKEEPER_INTEROP_DIR (default: target/interop of this checkout).
# Exit code: 0 when every requested peer is there, else 1 with one sentence per missing peer.
set -u

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
dir=${OXKEEPER_INTEROP_DIR:-$(dirname "$here")/target/interop}
mkdir -p "$dir" || { echo "setup: cannot create $dir; set OXKEEPER_INTEROP_DIR" >&2; exit 1; }
dir=$(cd "$dir" && pwd)
log=$dir/setup.log
missing=0

have() { command -v "$1" >/dev/null 2>&1; }

# miss PEER SENTENCE: reports a peer that cannot be had and goes on with the next.
miss() {
  echo "MISSING $1: $2 (details: $log)" >&2
  missing=1
}

# Installs Debian packages, as root or with sudo when that asks for no password.
apt_install() {
  have apt-get || return 1
  local root=()
  if [ "$(id -u)" != 0 ]; then
    have sudo && sudo -n true 2>/dev/null || return 1
    root=(sudo -n)
  fi
  "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "$@" >>"$log" 2>&1 && return 0
  "${root[@]}" apt-get update >>"$log" 2>&1
  "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "$@" >>"$log" 2>&1
}

# A stamp says which inputs a peer was made from; other inputs make it again.
stamp_of() { cat "$@" | cksum | tr ' ' '-'; }
is_done() { [ -f "$dir/$1/stamp" ] && [ "$(cat "$dir/$1/stamp")" = "$2" ]; }

setup_java() {
  local stamp
  stamp=$(stamp_of "$here/pom.xml" "$here/logback.xml")
  have java || apt_install default-jre-headless ||
    { miss java "no java command; install a Java runtime of version 11 or later"; return; }
  if ! is_done java "$stamp"; then
    have mvn || apt_install maven ||
      { miss java "no mvn command; install Maven"; return; }
    rm -rf "$dir/java"
    mkdir -p "$dir/java/conf"
    mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies \
      -DincludeScope=runtime -DoutputDirectory="$dir/java/lib" >>"$log" 2>&1 ||
      { miss java "Maven could not fetch Apache ZooKeeper 3.9.6"; return; }
    cp "$here/logback.xml" "$dir/java/conf/logback.xml"
    echo "$stamp" >"$dir/java/stamp"
  fi
  echo "java   $(basename "$dir"/java/lib/zookeeper-3*.jar .jar) on $(java -version 2>&1 | head -n 1): $dir/java"
}

setup_kazoo() {
  local stamp python=python3
  stamp=$(stamp_of "$here/kazoo/requirements.txt")
  if ! is_done kazoo "$stamp"; then
    have python3 || apt_install python3 python3-venv ||
      { miss kazoo "no python3 command; install Python 3.9 or later"; return; }
    rm -rf "$dir/kazoo"
    mkdir -p "$dir/kazoo/sdist"
    if ! "$python" -m venv "$dir/kazoo/venv" >>"$log" 2>&1; then
      apt_install python3-venv && "$python" -m venv --clear "$dir/kazoo/venv" >>"$log" 2>&1 ||
        { miss kazoo "python3 cannot make a virtual environment; install python3-venv"; return; }
    fi
    "$dir/kazoo/venv/bin/pip" install -q --disable-pip-version-check \
      -r "$here/kazoo/requirements.txt" >>"$log" 2>&1 ||
      { miss kazoo "pip could not install kazoo and its test tools"; return; }
    "$dir/kazoo/venv/bin/pip" download -q --disable-pip-version-check --no-deps --no-binary :all: \
      -d "$dir/kazoo/sdist" "$(grep '^kazoo==' "$here/kazoo/requirements.txt")" >>"$log" 2>&1 &&
      tar -xzf "$dir"/kazoo/sdist/kazoo-*.tar.gz -C "$dir/kazoo/sdist" --strip-components=1 >>"$log" 2>&1 ||
      { miss kazoo "pip could not fetch kazoo's source release, which has its tests"; return; }
    echo "$stamp" >"$dir/kazoo/stamp"
  fi
  echo "kazoo  $("$dir/kazoo/venv/bin/python" -c 'import kazoo.version as v; print(v.__version__)'): $dir/kazoo"
}

# Debian ships the command line in zookeeper-bin. The packages are unpacked, not installed, so
# this needs no root.
setup_ccli() {
  local stamp=zookeeper-bin-1
  if ! is_done ccli "$stamp"; then
    have apt-get && have dpkg-deb ||
      { miss ccli "the C command line comes from Debian's zookeeper-bin package and there is no apt-get here"; return; }
    rm -rf "$dir/ccli"
    mkdir -p "$dir/ccli/deb"
    download_ccli || { [ "$(id -u)" = 0 ] && apt-get update >>"$log" 2>&1 && download_ccli; } ||
      { miss ccli "apt-get could not download zookeeper-bin and libzookeeper-mt2"; return; }
    local deb
    for deb in "$dir"/ccli/deb/*.deb; do
      dpkg-deb -x "$deb" "$dir/ccli/root" >>"$log" 2>&1 ||
        { miss ccli "cannot unpack $deb"; return; }
    done
    cat >"$dir/ccli/cli_mt" <<'CLI'
#!/bin/sh
# The C client's command line with the library it came with.
root=$(dirname "$0")/root
lib=$(dirname "$(find "$root/usr/lib" -name 'libzookeeper_mt.so.2' | head -n 1)")
LD_LIBRARY_PATH=$lib exec "$root/usr/lib/zookeeper/bin/cli_mt" "$@"
CLI
    chmod +x "$dir/ccli/cli_mt"
    "$dir/ccli/cli_mt" 2>&1 | grep -q 'Version: ZooKeeper cli' ||
      { miss ccli "the unpacked cli_mt does not run"; return; }
    echo "$stamp" >"$dir/ccli/stamp"
  fi
  echo "ccli   $("$dir/ccli/cli_mt" 2>&1 | sed -n 's/^Version: //p'): $dir/ccli/cli_mt"
}

# The tests come as classes; what stands in their way is compiled against them. Needs the java peer.
setup_apache() {
  local stamp sources
  sources=$(find "$here/apache/runner" "$here/apache/src" -name '*.java' | sort)
  stamp=$(stamp_of "$here/apache/pom.xml" "$here/pom.xml" $sources)
  if ! is_done apache "$stamp"; then
    have javac || apt_install default-jdk-headless ||
      { miss apache "no javac command; install a Java development kit of version 11 or later"; return; }
    have mvn || apt_install maven ||
      { miss apache "no mvn command; install Maven"; return; }
    rm -rf "$dir/apache"
    mkdir -p "$dir/apache/runner" "$dir/apache/ox"
    mvn -q -B -f "$here/apache/pom.xml" dependency:copy-dependencies \
      -DoutputDirectory="$dir/apache/lib" >>"$log" 2>&1 ||
      { miss apache "Maven could not fetch the tests of Apache ZooKeeper 3.9.6"; return; }
    javac -nowarn -proc:none -cp "$dir/apache/lib/*:$dir/java/lib/*" -d "$dir/apache/runner" \
      $(find "$here/apache/runner" -name '*.java') >>"$log" 2>&1 &&
      javac -nowarn -proc:none -cp "$dir/apache/lib/*:$dir/java/lib/*" -d "$dir/apache/ox" \
        $(find "$here/apache/src" -name '*.java') >>"$log" 2>&1 &&
      java -cp "$dir/apache/ox:$dir/apache/lib/*:$dir/java/lib/*" oxkeeper.interop.PatchPeer \
        "$dir/apache/ox" >>"$log" 2>&1 ||
      { miss apache "javac could not compile interop/apache"; return; }
    make_test_keys "$dir/apache/data/ssl" >>"$log" 2>&1 ||
      { miss apache "keytool could not make keys for the tests of TLS"; return; }
    echo "$stamp" >"$dir/apache/stamp"
  fi
  echo "apache $(basename "$dir"/apache/lib/zookeeper-3*-tests.jar .jar): $dir/apache"
}

# The published tests come without the key stores that they look for.
make_test_keys() {
  local keys=(-alias test -storepass testpass -noprompt)
  mkdir -p "$1"
  keytool -genkeypair "${keys[@]}" -keyalg RSA -keysize 2048 -validity 3650 -dname CN=localhost \
    -ext SAN=DNS:localhost,IP:127.0.0.1 -keystore "$1/testKeyStore.jks" &&
    keytool -exportcert "${keys[@]}" -keystore "$1/testKeyStore.jks" -file "$1/test.cer" &&
    keytool -importcert "${keys[@]}" -keystore "$1/testTrustStore.jks" -file "$1/test.cer"
}

# As the tests of Apache ZooKeeper, whose peer it needs.
setup_curator() {
  local stamp own=$here/curator/src/org/apache/curator/test/ZooKeeperServerEmbeddedAdapter.java
  local shared=$here/apache/src/oxkeeper/interop/ServerProcess.java
  stamp=$(stamp_of "$here/curator/pom.xml" "$here/pom.xml" "$own" "$shared")
  if ! is_done curator "$stamp"; then
    rm -rf "$dir/curator"
    mkdir -p "$dir/curator/ox"
    mvn -q -B -f "$here/curator/pom.xml" dependency:copy-dependencies \
      -DexcludeGroupIds=org.apache.zookeeper,io.netty,org.slf4j,io.dropwizard.metrics \
      -DoutputDirectory="$dir/curator/lib" >>"$log" 2>&1 ||
      { miss curator "Maven could not fetch the tests of Apache Curator"; return; }
    javac -nowarn -proc:none -cp "$dir/curator/lib/*:$dir/java/lib/*" -d "$dir/curator/ox" \
      "$own" "$shared" >>"$log" 2>&1 ||
      { miss curator "javac could not compile interop/curator"; return; }
    echo "$stamp" >"$dir/curator/stamp"
  fi
  echo "curator $(basename "$dir"/curator/lib/curator-recipes-*-tests.jar .jar): $dir/curator"
}

# Needs the java peer.
setup_failover() {
  local stamp out=$dir/failover pom=$here/recipes/pom.xml
  stamp=$(stamp_of "$pom" "$here/pom.xml" "$here"/failover/*.java "$here/failover/c_client.c")
  if ! is_done failover "$stamp"; then
    { have javac && have mvn && have cc; } || apt_install default-jdk-headless maven gcc libc6-dev ||
      { miss failover "install a Java development kit, Maven and a C compiler"; return; }
    rm -rf "$out"
    mkdir -p "$out"
    mvn -q -B -f "$pom" dependency:copy-dependencies -DoutputDirectory="$out/lib" >>"$log" 2>&1 ||
      { miss failover "Maven could not fetch Apache Curator"; return; }
    javac -nowarn -proc:none -cp "$out/lib/*:$dir/java/lib/*" -d "$out/classes" "$here"/failover/*.java >>"$log" 2>&1 ||
      { miss failover "javac could not compile interop/failover"; return; }
    download_c_library || { [ "$(id -u)" = 0 ] && apt-get update >>"$log" 2>&1 && download_c_library; } ||
      { miss failover "apt-get could not download and unpack libzookeeper-mt-dev"; return; }
    cc -Wall -DTHREADED -I "$out/usr/include" -o "$out/c_client" "$here/failover/c_client.c" \
      "$out/libzookeeper_mt.so.2" -Wl,-rpath,'$ORIGIN' >>"$log" 2>&1 ||
      { miss failover "cc could not compile interop/failover/c_client.c"; return; }
    echo "$stamp" >"$out/stamp"
  fi
  echo "failover $(basename "$out"/lib/curator-recipes-*.jar .jar), $(basename "$out"/libzookeeper-mt2_*.deb .deb): $out"
}

download_c_library() {
  (
    cd "$dir/failover" && apt-get download libzookeeper-mt2 libzookeeper-mt-dev &&
      dpkg-deb -x libzookeeper-mt2_*.deb . && dpkg-deb -x libzookeeper-mt-dev_*.deb . &&
      cp usr/lib/*/libzookeeper_mt.so.2 .
  ) >>"$log" 2>&1
}

# They run with the other libraries of the java peer.
setup_migration() {
  local artifact artifacts=(org.apache.zookeeper:zookeeper{,-jute}:{3.5.10,3.6.4,3.7.2,3.8.4,3.10.0})
  artifacts+=(io.prometheus.jmx:jmx_prometheus_javaagent:{0.20.0,1.0.1})
  if ! is_done migration "${artifacts[*]}"; then
    rm -rf "$dir/migration"
    for artifact in "${artifacts[@]}"; do
      mvn -q -B -f "$here/pom.xml" dependency:copy -Dartifact="$artifact" -DoutputDirectory="$dir/migration" >>"$log" 2>&1 ||
        { miss migration "Maven could not fetch $artifact"; return; }
    done
    echo "${artifacts[*]}" >"$dir/migration/stamp"
  fi
  echo "migration  ZooKeeper 3.5 to 3.8 and 3.10, and the JMX exporter: $dir/migration"
}

# Unpacked, not installed: an installed Kerberos server would be started with the machine.
setup_kerberos() {
  local stamp=krb5-2 kerberos=$dir/kerberos deb program
  if ! is_done kerberos "$stamp"; then
    have apt-get && have dpkg-deb ||
      { miss kerberos "the Kerberos server comes from Debian's packages and there is no apt-get here"; return; }
    rm -rf "$kerberos"
    mkdir -p "$kerberos/deb/partial" "$kerberos/bin"
    download_kerberos || { [ "$(id -u)" = 0 ] && apt-get update >>"$log" 2>&1 && download_kerberos; } ||
      { miss kerberos "apt-get could not download krb5-kdc and what it needs"; return; }
    for deb in "$kerberos"/deb/*.deb; do
      dpkg-deb -x "$deb" "$kerberos/root" >>"$log" 2>&1 || { miss kerberos "cannot unpack $deb"; return; }
    done
    cat >"$kerberos/run" <<'RUN'
#!/bin/sh
# Runs the unpacked program that this is called as, with the libraries it came with.
root=$(cd "$(dirname "$0")/../root" && pwd)
libraries=$(find "$root/lib" "$root/usr/lib" -maxdepth 1 -name '*-linux-gnu*' 2>/dev/null | paste -sd :)
program=$(find "$root/usr/bin" "$root/usr/sbin" -name "$(basename "$0")")
LD_LIBRARY_PATH=$libraries exec "$program" "$@"
RUN
    chmod +x "$kerberos/run"
    for program in krb5kdc kdb5_util kadmin.local kinit klist kvno; do
      ln -s ../run "$kerberos/bin/$program"
    done
    "$kerberos/bin/klist" -V >>"$log" 2>&1 ||
      { miss kerberos "the unpacked klist does not run"; return; }
    echo "$stamp" >"$kerberos/stamp"
  fi
  echo "kerberos $("$kerberos/bin/klist" -V): $kerberos"
}

# With all libraries that are not installed. Asks for no lock, so it needs no root.
download_kerberos() {
  apt-get install --download-only --reinstall -y --no-install-recommends -o Debug::NoLocking=1 \
    -o Dir::Cache::archives="$dir/kerberos/deb" \
    krb5-kdc krb5-admin-server krb5-user python3-kerberos >>"$log" 2>&1
}

download_ccli() {
  (cd "$dir/ccli/deb" && apt-get download zookeeper-bin libzookeeper-mt2) >>"$log" 2>&1
}

setup_hosts() {
  { have ip && have strace && have nft; } || apt_install iproute2 strace nftables ||
    { miss hosts "no ip, strace or nft command; install iproute2, strace and nftables"; return; }
  echo "hosts  $(strace -V | head -n 1)"
}

setup_s3() {
  local stamp=seaweedfs-4.18
  if ! is_done s3 "$stamp"; then
    conda_install s3 seaweedfs=4.18 || return
    echo "$stamp" >"$dir/s3/stamp"
  fi
  echo "s3     $stamp: $dir/s3/bin/weed"
}

setup_go() {
  have go || [ -x "$dir/go/bin/go" ] || conda_install go 'go-nocgo>=1.24' || return
  echo "go     $(PATH=$PATH:$dir/go/bin go version)"
}

# Unpacked, not installed: an installed Prometheus would be started with the machine.
setup_prometheus() {
  local stamp=prometheus-1
  if ! is_done prometheus "$stamp"; then
    have apt-get && have dpkg-deb ||
      { miss prometheus "Prometheus comes from Debian's package and there is no apt-get here"; return; }
    rm -rf "$dir/prometheus"
    mkdir -p "$dir/prometheus"
    download_prometheus || { [ "$(id -u)" = 0 ] && apt-get update >>"$log" 2>&1 && download_prometheus; } ||
      { miss prometheus "apt-get could not download and unpack prometheus"; return; }
    echo "$stamp" >"$dir/prometheus/stamp"
  fi
  echo "prometheus $("$dir/prometheus/usr/bin/prometheus" --version 2>&1 | head -n 1): $dir/prometheus"
}

# Later Debian releases have promtool in a package of its own.
download_prometheus() {
  (
    cd "$dir/prometheus" && apt-get download prometheus && dpkg-deb -x prometheus_*.deb . &&
      { [ -x usr/bin/promtool ] || { apt-get download promtool && dpkg-deb -x promtool_*.deb .; }; }
  ) >>"$log" 2>&1
}

setup_chromium() {
  have chromium || apt_install chromium ||
    { miss chromium "no chromium command; install Chromium or set OXKEEPER_CHROMIUM"; return; }
  echo "chromium $(chromium --version)"
}

# conda_install PEER PACKAGE...
conda_install() {
  local peer=$1 conda
  shift
  conda=$(command -v micromamba || command -v mamba || command -v conda) ||
    { miss "$peer" "$* come from conda-forge; install micromamba, mamba or conda"; return 1; }
  rm -rf "${dir:?}/$peer"
  "$conda" create -y -q -p "$dir/$peer" --override-channels -c conda-forge "$@" >>"$log" 2>&1 ||
    { miss "$peer" "$conda could not install $*"; return 1; }
}

# Needs the kazoo peer.
setup_deploy() {
  local packages=(kubernetes-helm=4.2.0 docker-compose=5.5.1) yaml=PyYAML==6.0.2
  { have busybox && have nc.openbsd && have umoci && have ip; } ||
    apt_install busybox ca-certificates netcat-openbsd tzdata umoci iproute2 ||
    { miss deploy "install busybox, netcat-openbsd, umoci and iproute2"; return; }
  if ! is_done deploy "${packages[*]} $yaml"; then
    conda_install deploy "${packages[@]}" || return
    "$dir/kazoo/venv/bin/pip" install -q --disable-pip-version-check --target "$dir/deploy/python" "$yaml" >>"$log" 2>&1 ||
      { miss deploy "pip could not install $yaml"; return; }
    echo "${packages[*]} $yaml" >"$dir/deploy/stamp"
  fi
  echo "deploy ${packages[*]}: $dir/deploy/bin"
}

setup_kubernetes() {
  local packages=(kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16)
  if ! is_done kubernetes "${packages[*]}"; then
    conda_install kubernetes "${packages[@]}" || return
    echo "${packages[*]}" >"$dir/kubernetes/stamp"
  fi
  echo "kubernetes ${packages[*]}: $dir/kubernetes/bin"
}

setup_windows() {
  { have wine && have x86_64-w64-mingw32-gcc; } || apt_install gcc-mingw-w64-x86-64-posix wine wine64 ||
    { miss windows "no wine or no x86_64-w64-mingw32-gcc command; install Wine and MinGW"; return; }
  # Where there is no rustup, the target may have come another way; the build will tell.
  ! have rustup || rustup target add x86_64-pc-windows-gnu >>"$log" 2>&1 ||
    { miss windows "rustup could not add the target x86_64-pc-windows-gnu"; return; }
  echo "windows  $(WINEDEBUG=-all wine --version), $(x86_64-w64-mingw32-gcc --version | head -n 1)"
}

setup_systemd() {
  { [ -x /lib/systemd/systemd ] && have ip; } || apt_install systemd iproute2 ||
    { miss systemd "no systemd or ip command; install systemd and iproute2"; return; }
  /lib/systemd/systemd --version | sed -n 1p
}

setup_rpm() {
  { have rpmbuild && have ip; } || apt_install rpm iproute2 ||
    { miss rpm "no rpmbuild or ip command; install rpm and iproute2"; return; }
  echo "rpm    $(rpm --version)"
}

# Zig, the compiler and linker for aarch64, is installed into a Python environment by `xtask dist`.
setup_cross() {
  local packages=(binutils binutils-aarch64-linux-gnu libc6-arm64-cross python3-venv qemu-user)
  setup_windows
  setup_rpm
  { have qemu-aarch64 && have aarch64-linux-gnu-strip && [ -e /usr/aarch64-linux-gnu/lib/libc.so.6 ] &&
    python3 -c 'import ensurepip' 2>/dev/null; } || apt_install "${packages[@]}" ||
    { miss cross "the tools for aarch64 are incomplete; install ${packages[*]}"; return; }
  echo "cross  $(qemu-aarch64 --version | head -n 1)"
}

setup_delay() {
  { have ip && have wirefilter && have vde_plug; } || apt_install iproute2 vde-wirefilter vdeplug ||
    { miss delay "no ip, wirefilter or vde_plug command; install iproute2, vde-wirefilter and vdeplug"; return; }
  echo "delay  $(command -v wirefilter)"
}

: >"$log"
[ $# -gt 0 ] || set -- java kazoo ccli apache failover kerberos migration hosts s3 go prometheus chromium deploy rpm systemd
for peer in "$@"; do
  case $peer in
    java | kazoo | ccli | apache | curator | failover | kerberos | migration | hosts | s3 | go | prometheus | chromium | deploy | rpm | systemd | kubernetes | windows | cross | delay) "setup_$peer" ;;
    *)
      echo "setup: unknown peer '$peer'; known are java, kazoo, ccli, apache, curator, failover, kerberos, migration, hosts, s3, go, prometheus, chromium, deploy, rpm, systemd, kubernetes, windows, cross and delay" >&2
      exit 2
      ;;
  esac
done
exit "$missing"
