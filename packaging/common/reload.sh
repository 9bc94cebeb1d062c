# shellcheck shell=bash
# ExecReload of the service: runs `oxkeeper settings reload` against the server with the process id $1.
#
# The ports are those on which the process listens. The edited zoo.cfg may name others, which may be
# another server's. The server's token stands for a login, unless the environment has one.
main_pid=$1
ZOOBINDIR=$(dirname "$0")/bin
# shellcheck source=/dev/null
. "$ZOOBINDIR/zkEnv.sh"
unset OXKEEPER_SERVERS OXKEEPER_ADMIN OXKEEPER_CONTEXT CLIENT_JVMFLAGS

# An address of /proc/net/tcp, which has little-endian words of 32 bits.
host_of() {
  local hex
  hex=$(sed -E 's/(..)(..)(..)(..)/\4\3\2\1/g; s/^0{20}FFFF//' <<<"$1")
  if [[ $hex =~ ^0+$ ]]; then
    echo 127.0.0.1
  elif ((${#hex} == 8)); then
    printf '%d.%d.%d.%d\n' "0x${hex:0:2}" "0x${hex:2:2}" "0x${hex:4:2}" "0x${hex:6:2}"
  else
    sed -E 's/..../&:/g; s/(.*):/[\1]/' <<<"$hex"
  fi
}

# Prints HOST:PORT for each listening socket of the server, but not for its quorum and election ports.
listening_addresses() {
  local pids pid address port lines
  # With ZOO_NOEXEC, the server is a child of the main process.
  read -r -a pids <<<"$main_pid $(cat "/proc/$main_pid/task/$main_pid/children" 2>/dev/null)"
  lines=$(config_entries | grep '^server\.' | cut -d ';' -f 1)
  for pid in "${pids[@]}"; do
    ls -l "/proc/$pid/fd"
  done 2>/dev/null | sed -n -E 's/.*socket:\[([0-9]+)\]$/\1/p' |
    awk 'NR == FNR { own[$1]; next } $4 == "0A" && $10 in own { print $2 }' - /proc/net/tcp* |
    sort -t : -k 2 | while IFS=: read -r address port; do
      port=$((16#$port))
      grep -q -E ":$port(:|\||$)" <<<"$lines" || echo "$(host_of "$address"):$port"
    done
}

# The server's own key and trust store, as a client's settings. A pipe keeps their passwords out of the
# process list. No certificate needs to name this address, which is known to be the server's.
tls_settings() {
  config_entries | sed -n -E 's/\\/\\\\/g; s/^(zookeeper\.)?(ssl\.(key|trust)Store\.)/zookeeper.\2/p'
  echo zookeeper.ssl.hostnameVerification=false
}

tls_dir=$(config_get oxkeeper.tls.dir)
if [[ -z $tls_dir && "$SERVER_JVMFLAGS $JVMFLAGS" =~ oxkeeper\.tls\.dir=([^[:space:]]+) ]]; then
  tls_dir=${BASH_REMATCH[1]}
fi

# settings WAY ADDRESS ARGUMENT...
settings() {
  case $1 in
    admin) "$OXKEEPER" settings "${@:3}" --admin "$2" ;;
    plain) "$OXKEEPER" settings "${@:3}" --servers "$2" --tls=false ;;
    tls)
      CLIENT_JVMFLAGS=$SERVER_JVMFLAGS "$OXKEEPER" settings "${@:3}" --servers "$2" --tls \
        ${tls_dir:+--tls-dir "$tls_dir"} --client-configuration <(tls_settings)
      ;;
  esac
}

# A failed handshake is logged and counted, so the likely way comes first.
ways=(plain admin tls)
if [[ -n $tls_dir ]] || [[ -n $(config_get secureClientPort) && -z $(config_get clientPort) ]]; then
  ways=(tls plain admin)
fi

addresses=$(listening_addresses)
errors=
for way in "${ways[@]}"; do
  for address in $addresses; do
    # Asking first tells a port that cannot be used from a file with an error.
    if error=$(settings "$way" "$address" show tickTime 2>&1 >/dev/null); then
      settings "$way" "$address" reload
      exit
    fi
    errors+=$'\n'"$address ($way): $error"
  done
done
echo "Nothing was reloaded: no port of process $main_pid admits this account. Run oxkeeper settings reload" \
  "with an administrator's login, or restart the service.$errors" >&2
exit 1
