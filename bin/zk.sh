#!/usr/bin/env bash
# Starts, stops and asks after all servers of an ensemble: those of the server.N lines of one
# configuration. Servers on other machines are reached with ssh, and are installed there in the
# same place with the same configuration.
#
# When all servers are on this machine, one file describes them all. Each then gets a folder N in
# dataDir with its own myid and configuration, and its client port from its server line.
#
#   ZK_SSH        the command that reaches a host     (default ssh)
#   ZK_SSH_OPTS   its options                         (default -o ConnectTimeout=10)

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

code=0
for server in "${SERVERS[@]}"; do
  id="${server%% *}"
  host="$(host_of "${server#* }")"
  run_server "$1" "$id" "${server#* }" "$host" 2>&1 |
    sed -e '/^ZooKeeper JMX enabled/d' -e '/^Using config: /d' -e "/$expected/d" \
      -e "s|^|server.$id ($host): |"
  [ "${PIPESTATUS[0]}" -eq 0 ] || code=1
done
exit "$code"
