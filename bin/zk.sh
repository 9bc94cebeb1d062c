#!/usr/bin/env bash
# Starts, stops and asks after all servers of an ensemble: those of the server.N lines of one
# configuration. Servers on other machines are reached with ssh, and are installed there in the
# same place with the same configuration.
#
# When all servers are on this machine, one file describes them all. Each then gets a folder N in
# dataDir with its own myid and configuration, and its client port from its server line.
#
#   ZK_SSH               the command that reaches a host             (default ssh)
#   ZK_SSH_OPTS          its options                                 (default -o ConnectTimeout=10)
#   ZK_RESTART_TIMEOUT   how long each step of `restart` may wait    (default 10m)

# Also when called as `sh script`.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@"
set +o posix

ZOOBIN="$(dirname "${BASH_SOURCE-$0}")"
ZOOBINDIR="$(cd "$ZOOBIN" && pwd)"
if [ -e "$ZOOBINDIR/../libexec/zkEnv.sh" ]; then
  . "$ZOOBINDIR/../libexec/zkEnv.sh"
else
  . "$ZOOBINDIR/zkEnv.sh"
fi

refuse() {
  echo "$1" >&2
  exit 1
}

case "$1" in
  start | stop | restart | status) ;;
  *) refuse "Usage: $0 [--config <conf-dir>] {start|stop|restart|status} [<config-file>]" ;;
esac
if [ -n "$2" ]; then
  ZOOCFG="$ZOOCFGDIR/$2"
  [ "$(dirname "$ZOOCFG")" != "$ZOOCFGDIR" ] && ZOOCFG="$2"
fi
[ -f "$ZOOCFG" ] || refuse "Unable to find config file at $ZOOCFG"
# Other hosts and folders need whole paths.
ZOOCFG="$(cd "$(dirname "$ZOOCFG")" && pwd)/$(basename "$ZOOCFG")"

# "N value" for each server line of the file, or of its dynamic file.
server_lines() {
  local dynamic
  dynamic="$(config_get dynamicConfigFile)"
  config_entries "${dynamic:-$ZOOCFG}" | sed -n -E 's/^server\.([0-9]+)=/\1 /p'
}

host_of() {
  case "$1" in
    \[*) echo "$1" | sed -e 's/^\[//' -e 's/\].*//' ;;
    *) echo "${1%%:*}" ;;
  esac
}

lower_case() {
  printf '%s\n' "$1" | tr '[:upper:]' '[:lower:]'
}

is_this_machine() {
  local host own
  host="$(lower_case "$1")"
  own="$(lower_case "$HOSTNAME")"
  case "$host" in
    localhost | 127.* | ::1 | 0:0:0:0:0:0:0:1 | ::ffff:127.* | "$own" | "${own%%.*}") return 0 ;;
    *) [ "$host" = "$(lower_case "$(hostname -f 2> /dev/null)")" ] ;;
  esac
}

# Writes myid and configuration of a server that shares this machine with others. A later change
# of the common file is taken over.
write_own_config() {
  local id="$1" line="$2" data="$3" log admin_port
  [[ "$line" == *\;* ]] || refuse "no client port; write it behind the line: server.$id=$line;2181"
  mkdir -p "$data" || exit 1
  [ -f "$data/zoo.cfg" ] && ! [ "$ZOOCFG" -nt "$data/zoo.cfg" ] && return
  log="$(config_get dataLogDir)"
  admin_port="$(config_get admin.serverPort)"
  {
    plain_text "$ZOOCFG" |
      LC_ALL=C grep -a -v -E '^[^#![:alnum:]]*(dataDir|dataLogDir|clientPort|clientPortAddress|admin\.serverPort)[^.[:alnum:]]'
    printf '%s\n' "dataDir=${data//\\/\\\\}"
    [ -n "$log" ] && printf '%s\n' "dataLogDir=${log//\\/\\\\}/$id"
    echo "admin.serverPort=$((${admin_port:-8080} + id - 1))"
  } > "$data/zoo.cfg"
  echo "$id" > "$data/myid"
}

run_server() {
  local command="$1" id="$2" line="$3" host="$4" data
  if ! is_this_machine "$host"; then
    # ssh hands its words to a shell, and must not read from our standard input.
    ${ZK_SSH:-ssh} ${ZK_SSH_OPTS--o ConnectTimeout=10} "$host" \
      "$(printf '%q ' "$ZOOBINDIR/zkServer.sh" "$command" "$ZOOCFG")" < /dev/null
  elif [ "$LOCAL_SERVERS" -gt 1 ]; then
    data="$(config_get dataDir)/$id"
    write_own_config "$id" "$line" "$data"
    ZOOPIDFILE= ZOO_LOG_DIR="$ZOO_LOG_DIR/$id" \
      "$ZOOBINDIR/zkServer.sh" "$command" "$data/zoo.cfg"
  else
    "$ZOOBINDIR/zkServer.sh" "$command" "$ZOOCFG"
  fi
}

SERVERS=()
while IFS= read -r server; do
  [ -n "$server" ] && SERVERS+=("$server")
done <<< "$(server_lines)"
[ "${#SERVERS[@]}" -gt 0 ] ||
  refuse "$ZOOCFG has no server.N lines; zkServer.sh is for a single server"
LOCAL_SERVERS=0
for server in "${SERVERS[@]}"; do
  is_this_machine "$(host_of "${server#* }")" && LOCAL_SERVERS=$((LOCAL_SERVERS + 1))
done

# The first servers that are started have no quorum, and need none yet.
expected='^$^'
[ "$1" = status ] || expected='^oxkeeper: .* has no quorum: '

# Prefixes what a command has printed about the server $1, which is an entry of SERVERS.
label() {
  sed -e '/^ZooKeeper JMX enabled/d' -e '/^Using config: /d' -e "/$expected/d" \
    -e "s|^|server.${1%% *} ($(host_of "${1#* }")): |"
}

# Runs the command $1 of zkServer.sh for the server $2.
control() {
  run_server "$1" "${2%% *}" "${2#* }" "$(host_of "${2#* }")" 2>&1 | label "$2"
  return "${PIPESTATUS[0]}"
}

# Prints HOST:PORT of the server line $1: its plain client port, or with $2=secure its TLS port.
client_address() {
  local listed host bound
  if [ "$2" = secure ]; then
    IFS=';' read -r _ _ listed <<< "$1"
    listed="${listed:-$(config_get secureClientPort)}"
  else
    IFS=';' read -r _ listed _ <<< "$1"
    listed="${listed:-$(config_get clientPort)}"
  fi
  [ -n "$listed" ] || return 1
  host="$(host_of "$1")"
  [[ "$listed" != *:* ]] || bound="$(host_of "$listed")"
  [[ "$bound" =~ ^[0.:]*$ ]] || host="$bound"
  [[ "$host" != *:* ]] || host="[$host]"
  echo "$host:${listed##*:}"
}

# Sets CONNECTION to the options with which `oxkeeper member` reaches the servers.
find_connection() {
  local server address plain="" secure="" tls_dir
  for server in "${SERVERS[@]}"; do
    address="$(client_address "${server#* }")" && plain+=",$address"
    address="$(client_address "${server#* }" secure)" && secure+=",$address"
  done
  tls_dir="$(config_get oxkeeper.tls.dir)"
  [ -z "$tls_dir" ] || export OXKEEPER_TLS_DIR="${OXKEEPER_TLS_DIR:-$tls_dir}"
  # A caller with TLS settings cannot use a plain port.
  if [ -n "$secure" ] && [[ -z "$plain" || -n "$OXKEEPER_TLS_DIR$OXKEEPER_CACERT" ||
    "$CLIENT_JVMFLAGS" == *zookeeper.client.secure=true* ]]; then
    CONNECTION=(--servers "${secure#,}" --tls)
  else
    CONNECTION=(--servers "${plain#,}")
  fi
}

# Runs `oxkeeper member $1` for the server $2, with further options.
ask() {
  "$OXKEEPER" member "$1" "${2%% *}" "${@:3}" "${CONNECTION[@]}" 2>&1 < /dev/null | label "$2"
  return "${PIPESTATUS[0]}"
}

wait_healthy() {
  ask wait-healthy "$1" --for 3s --timeout "$TIMEOUT"
}

# Ends a restart that has not reached the servers in the arguments.
give_up() {
  [ $# -eq 0 ] || echo "Not restarted: server ${*%% *}. To restart all servers at once, with an" \
    "outage, run zk.sh stop and zk.sh start." >&2
  exit 1
}

# Restarts one server at a time, and none that the quorum needs.
rolling_restart() {
  local server output members role voters code=0 patience="$TIMEOUT"
  local started=() running=() idle=() followers=() leaders=() queue

  # Servers that are down come first, because the others may be stopped only once these are back.
  for server in "${SERVERS[@]}"; do
    if output="$(control start "$server")"; then
      started+=("$server")
    elif [[ "$output" == *"already running as process"* ]]; then
      running+=("$server")
      continue
    else
      # If the quorum needs this server, waiting does not bring it back.
      code=1 patience=10s
    fi
    printf '%s\n' "$output"
  done

  find_connection
  # Without a quorum it fails, but still prints its table.
  members="$("$OXKEEPER" status "${CONNECTION[@]}" 2>&1 < /dev/null)"
  if ! grep -q '^ID ' <<< "$members"; then
    echo "Cannot ask the servers for their health: $members" >&2
    give_up "${running[@]}"
  fi
  for server in "${running[@]}"; do
    role="$(awk -v id="${server%% *}" '$1 == id { print $2 }' <<< "$members")"
    case "$role" in
      looking) idle+=("$server") ;;
      leader) leaders+=("$server") ;;
      *) followers+=("$server") ;;
    esac
  done
  queue=("${idle[@]}" "${followers[@]}" "${leaders[@]}")

  # A server without a leader is in no quorum, and may need this restart to find one.
  for server in "${idle[@]}"; do
    queue=("${queue[@]:1}")
    control restart "$server" || give_up "${queue[@]}"
    started+=("$server")
  done

  voters="$(printf '%s\n' "${SERVERS[@]}" | grep -c -v -i ':observer')"
  # The running servers may have a shorter list than the file.
  if [[ "$members" =~ \ of\ ([12])\ voter ]]; then
    voters="${BASH_REMATCH[1]}"
  fi
  if [ "$voters" -le 2 ] && [ "${#queue[@]}" -gt 0 ]; then
    echo "With fewer than three voters, clients wait while one of them restarts." >&2
  fi
  for server in "${queue[@]}"; do
    if [ "$voters" -le 2 ]; then
      # With a changed server list, this one may find no quorum until the other has restarted too.
      queue=("${queue[@]:1}")
      control restart "$server" || give_up "${queue[@]}"
      started+=("$server")
      continue
    fi
    ask ok-to-stop "$server" --wait --timeout "$patience" || give_up "${queue[@]}"
    queue=("${queue[@]:1}")
    # What keeps this server from coming back would stop the next one too.
    control restart "$server" && wait_healthy "$server" || give_up "${queue[@]}"
  done

  [ "$code" -eq 0 ] || return 1
  for server in "${started[@]}"; do
    wait_healthy "$server" || return 1
  done
}

# A single server has no other that could keep the quorum.
if [ "$1" = restart ] && [ "${#SERVERS[@]}" -gt 1 ]; then
  TIMEOUT="${ZK_RESTART_TIMEOUT:-10m}"
  rolling_restart
  exit
fi

code=0
for server in "${SERVERS[@]}"; do
  control "$1" "$server" || code=1
done
exit "$code"
