#!/usr/bin/env bash
# Starts, stops and asks after one server. Arguments, messages, pid and .out files and
# exit codes are those of Apache's zkServer.sh, which wrappers depend on. The cause of a
# problem goes to standard error.
#
#   OXKEEPER_STOP_TIMEOUT   seconds that `stop` waits for the server to exit (default 30)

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

# Apache's script ignores these, and would stop a server that was only asked for help.
for word in "${@:2}"; do
  case "$word" in
    -h | --help) set -- --help && break ;;
    --*)
      echo "$0: unknown option $word; see $0 --help" >&2
      exit 1
      ;;
  esac
done

# Supervisors look for this name in the process list.
MAIN_CLASS=org.apache.zookeeper.server.quorum.QuorumPeerMain

# --- JMX: there is none, but its settings are accepted and its messages expected.
JMX_FLAGS=()
if [ -n "$JMXDISABLE" ] && [ "$JMXDISABLE" != false ]; then
  echo "JMX disabled by user request" >&2
else
  echo "ZooKeeper JMX enabled by default" >&2
  if [ -n "$JMXPORT" ]; then
    echo "ZooKeeper remote JMX Port set to $JMXPORT" >&2
    echo "ZooKeeper remote JMX authenticate set to ${JMXAUTH:-false}" >&2
    echo "ZooKeeper remote JMX ssl set to ${JMXSSL:-false}" >&2
    echo "ZooKeeper remote JMX log4j set to ${JMXLOG4J:-true}" >&2
    [ -n "$JMXHOSTNAME" ] && echo "ZooKeeper remote JMX Hostname set to $JMXHOSTNAME" >&2
    # The server says in its log that it has no use for this one.
    JMX_FLAGS=("-Dcom.sun.management.jmxremote.port=$JMXPORT")
  fi
fi

# --- Which file: a bare name lies in ZOOCFGDIR, one with a folder is taken as it is.
[ -n "$2" ] && ZOOCFG="$ZOOCFGDIR/$2"
[ "$(dirname "$ZOOCFG")" != "$ZOOCFGDIR" ] && ZOOCFG="$2"
echo "Using config: $ZOOCFG" >&2

check_config_exists() {
  [ -f "$ZOOCFG" ] && return 0
  echo "There is no such file. To begin: cp $ZOOCFGDIR/zoo_sample.cfg $ZOOCFG" >&2
  return 1
}

# Without it nobody knows where the pid file belongs.
case "$1" in
  start | restart)
    if ! check_permission "$ZOOCFG" || ! check_config_exists || ! check_size "$ZOOCFG"; then
      echo "Starting zookeeper ... FAILED TO START"
      exit 1
    fi
    ;;
  stop) [ -n "$ZOOPIDFILE" ] || { check_permission "$ZOOCFG" && check_size "$ZOOCFG"; } || exit 1 ;;
  status) check_permission "$ZOOCFG" && check_size "$ZOOCFG" || exit 1 ;;
esac

# --- Where the data is.
ZOO_DATADIR="$(config_get dataDir)"
ZOO_DATALOGDIR="$(config_get dataLogDir)"

AUTOCREATE_FLAGS=()
if [ -n "$ZOO_DATADIR_AUTOCREATE_DISABLE" ]; then
  for dir in "$ZOO_DATADIR" "${ZOO_DATALOGDIR:-$ZOO_DATADIR}"; do
    [ -d "$dir/version-2" ] || check_permission "$dir/version-2" || exit 1
  done
  if [ ! -d "$ZOO_DATADIR/version-2" ]; then
    echo "ZooKeeper data directory is missing at $ZOO_DATADIR fix the path or run initialize"
    exit 1
  fi
  if [ -n "$ZOO_DATALOGDIR" ] && [ ! -d "$ZOO_DATALOGDIR/version-2" ]; then
    echo "ZooKeeper txnlog directory is missing at $ZOO_DATALOGDIR fix the path or run initialize"
    exit 1
  fi
  AUTOCREATE_FLAGS=("-Dzookeeper.datadir.autocreate=false")
fi

# --- Files of the running server. `start` reports a directory that cannot be created.
if [ -z "$ZOOPIDFILE" ]; then
  [ -d "$ZOO_DATADIR" ] || mkdir -p -- "$ZOO_DATADIR" 2> /dev/null
  ZOOPIDFILE="$ZOO_DATADIR/zookeeper_server.pid"
else
  mkdir -p -- "$(dirname "$ZOOPIDFILE")" 2> /dev/null
fi
[ -w "$ZOO_LOG_DIR" ] || mkdir -p -- "$ZOO_LOG_DIR" 2> /dev/null
ZOO_LOG_FILE="${ZOO_LOG_FILE:-zookeeper-$USER-server-$HOSTNAME.log}"
ZOO_OUT_FILE="$ZOO_LOG_DIR/zookeeper-$USER-server-$HOSTNAME.out"

# --- The command. Properties go along as arguments, so that the process list shows
# them. A word with a quote is left to the environment, where the server unquotes it.
PROPERTY_FLAGS=()
set -f
for word in $SERVER_JVMFLAGS $JVMFLAGS; do
  case "$word" in
    *[\"\'\\]*) ;;
    -D*) PROPERTY_FLAGS+=("$word") ;;
  esac
done
set +f
SERVER_COMMAND=(
  "$OXKEEPER" server --main-class "$MAIN_CLASS"
  "${AUTOCREATE_FLAGS[@]}"
  "-Dzookeeper.log.dir=$ZOO_LOG_DIR" "-Dzookeeper.log.file=$ZOO_LOG_FILE"
  "${PROPERTY_FLAGS[@]}" "${JMX_FLAGS[@]}"
  "$ZOOCFG"
)
# In the container image the variables count too, as in the images that it replaces.
if [ -e "$ZOOKEEPER_PREFIX/lib/container" ] && [ -z "$2" ] &&
  [ "$ZOOCFGDIR" -ef "${ZOO_CONF_DIR:-/conf}" ] && [ "${ZOOCFG##*/}" = zoo.cfg ]; then
  SERVER_COMMAND[${#SERVER_COMMAND[@]} - 1]=--from-env
fi

note() {
  printf 'oxkeeper: %s\n' "$*" >&2
}

# Names setup and network problems of this server on standard error; silent if there is none.
diagnose() {
  ZOOBINDIR="$ZOOBINDIR" ZOO_LOG_DIR="$ZOO_LOG_DIR" "$OXKEEPER" doctor --brief "$@" -- "$ZOOCFG" >&2
}

# True for a process of any user; false for one that has exited but was not reaped.
is_running() {
  local state
  if state="$(cat "/proc/$1/stat" 2> /dev/null)"; then
    state="${state##*) }"
    [[ "$state" != [ZX]* ]] || [ "$(ls "/proc/$1/task" 2> /dev/null | wc -l)" -gt 1 ]
  else
    state="$(LC_ALL=C; kill -0 "$1" 2>&1)" || [[ "$state" == *"not permitted"* ]]
  fi
}

# The arguments of a process, one a line; nothing if they are hidden from this user.
arguments_of() {
  if [ -d /proc/self ]; then
    tr '\0' '\n' 2> /dev/null < "/proc/$1/cmdline"
  else
    ps -ww -o args= -p "$1" 2> /dev/null | tr ' ' '\n'
  fi
}

# A path as the process $1 sees it.
path_in_process() {
  case "$2" in
    /*) if [ -d "/proc/$1/root" ]; then echo "/proc/$1/root$2"; else echo "$2"; fi ;;
    *) echo "/proc/$1/cwd/$2" ;;
  esac
}

# Whether a running process is this server, Apache's or ours. After a reboot the pid file
# may name any process, including another server of the same host.
is_this_server() {
  local pid="$1" arguments config data
  arguments="$(arguments_of "$pid")"
  if [ -z "$arguments" ]; then
    # A hidden process of another user is the server only if another user wrote the pid file.
    ! kill -0 "$pid" 2> /dev/null && ! [ -O "$ZOOPIDFILE" ]
    return
  fi
  if ! grep -q -a -E '^org\.apache\.zookeeper\.server\.[A-Za-z.]*Main$' <<< "$arguments" &&
    ! [[ "$arguments" =~ ^([^$'\n']*/)?oxkeeper$'\n'server$'\n' ]]; then
    # A wrapper in OXKEEPER_BIN may have replaced the arguments.
    [ "/proc/$pid/fd/1" -ef "$ZOO_OUT_FILE" ]
    return
  fi
  config="$(path_in_process "$pid" "${arguments##*$'\n'}")"
  [ -f "$config" ] && [ -r "$config" ] && ! [ "$config" -ef "$ZOOCFG" ] || return 0
  # Another file with the same data: the previous installation, during an upgrade.
  data="$(path_in_process "$pid" "$(config_get dataDir "$config")")"
  [ "$data" -ef "$ZOO_DATADIR" ] || [ "$data" -ef "$(dirname "$ZOOPIDFILE")" ]
}

write_pid_file() {
  truncate_file "$ZOOPIDFILE" && printf %s "$1" 2> /dev/null > "$ZOOPIDFILE"
}

# Sets PID, and PID_STATE to none, unreadable, invalid, exited, other or server.
read_pid_file() {
  PID=
  if ! [ -f "$ZOOPIDFILE" ]; then
    PID_STATE=none
  elif ! check_size "$ZOOPIDFILE"; then
    PID_STATE=invalid
  elif ! PID="$(tr -d '[:space:]\0' 2> /dev/null < "$ZOOPIDFILE")"; then
    PID_STATE=unreadable
  elif ! [[ "$PID" =~ ^[1-9][0-9]{0,8}$ ]]; then
    # kill would take 0 and negative numbers for whole groups of processes.
    PID_STATE=invalid
  elif ! is_running "$PID"; then
    PID_STATE=exited
  elif is_this_server "$PID"; then
    PID_STATE=server
  else
    PID_STATE=other
  fi
}

# Empties a file. One that root left in a directory of this user is replaced.
truncate_file() {
  { : > "$1" || { rm -f -- "$1" && : > "$1"; }; } 2> /dev/null
}

start() {
  printf 'Starting zookeeper ... '
  read_pid_file
  if [ "$PID_STATE" = server ]; then
    echo "already running as process $PID."
    return 1
  fi
  if [ "$PID_STATE" = unreadable ]; then
    echo FAILED TO WRITE PID
    note "Cannot read $ZOOPIDFILE, which another user wrote. Stop the server as that user," \
      "or remove the file if no server is running."
    return 1
  fi
  if ! truncate_file "$ZOO_OUT_FILE"; then
    echo FAILED TO START
    note "Cannot write $ZOO_OUT_FILE. Give user $(id -un 2> /dev/null) write permission" \
      "for the log directory, or set ZOO_LOG_DIR."
    diagnose
    return 1
  fi
  # The server writes here that it has started, or why it has not.
  local report pid has_pid_file=true result=STARTED
  report="$(mktemp 2> /dev/null || mktemp "$ZOO_LOG_DIR/start.XXXXXX" 2> /dev/null)"
  # nohup turns into the server, so $! is the server's own pid and gets its signals.
  OXKEEPER_START_REPORT="$report" ZOOBINDIR="$ZOOBINDIR" \
    nohup "${SERVER_COMMAND[@]}" >> "$ZOO_OUT_FILE" 2>&1 < /dev/null &
  pid=$!
  if [ -z "$pid" ]; then
    echo SERVER DID NOT START
    return 1
  fi
  write_pid_file "$pid" || has_pid_file=false
  # At least one second, as Apache's script waits; longer while the server is starting.
  sleep 1
  local cause
  cause="$("$OXKEEPER" await-start "$pid" "$report" 2> /dev/null)"
  rm -f -- "$report"
  is_running "$pid" || result="FAILED TO START"
  # On a full disk, the server may have purged by now.
  if [ "$has_pid_file" = false ] && write_pid_file "$pid"; then has_pid_file=true; fi
  if [ "$has_pid_file" = true ]; then echo "$result"; else echo FAILED TO WRITE PID; fi
  [ -z "$cause" ] || printf '%s\n' "$cause" >&2
  if [ "$result" != STARTED ]; then
    [ "$(cat "$ZOOPIDFILE" 2> /dev/null)" != "$pid" ] || rm -f -- "$ZOOPIDFILE"
    note "The server has exited. Its output is in $ZOO_OUT_FILE"
    return 1
  fi
  diagnose
  if [ "$has_pid_file" = false ]; then
    note "Cannot write $ZOOPIDFILE. The server runs as process $pid; stop it with: kill $pid"
    return 1
  fi
}

start_foreground() {
  if [ -n "$ZOO_NOEXEC" ]; then
    "${SERVER_COMMAND[@]}"
  else
    exec "${SERVER_COMMAND[@]}"
  fi
}

print_cmd() {
  echo "\"$OXKEEPER\" server --main-class $MAIN_CLASS ${AUTOCREATE_FLAGS[*]}" \
    "-Dzookeeper.log.dir=\"$ZOO_LOG_DIR\" -Dzookeeper.log.file=\"$ZOO_LOG_FILE\"" \
    "${PROPERTY_FLAGS[*]} ${JMX_FLAGS[*]} \"$ZOOCFG\" > \"$ZOO_OUT_FILE\" 2>&1 < /dev/null"
}

stop() {
  printf 'Stopping zookeeper ... '
  read_pid_file
  is_denied "$ZOOPIDFILE" && PID_STATE=unreadable
  case "$PID_STATE" in
    none)
      echo "no zookeeper to stop (could not find file $ZOOPIDFILE)"
      [[ "$ZOOPIDFILE" == /* ]] ||
        note "dataDir is relative: run this command in the directory where the server was started."
      ;;
    unreadable)
      echo FAILED TO STOP
      note "Cannot read $ZOOPIDFILE. Run this command as the user who started the server."
      return 1
      ;;
    invalid | other)
      echo "no zookeeper to stop (stale file $ZOOPIDFILE)"
      note "The pid file does not name this server's process. No process was signalled."
      rm -f -- "$ZOOPIDFILE" || true
      ;;
    exited)
      echo STOPPED
      note "Process $PID had already exited."
      rm -f -- "$ZOOPIDFILE" || true
      ;;
    server) terminate ;;
  esac
}

# Sends SIGTERM to the server and waits until it has exited.
terminate() {
  local timeout="${OXKEEPER_STOP_TIMEOUT:-30}"
  local deadline=$((SECONDS + timeout))
  if ! kill "$PID" 2> /dev/null && is_running "$PID"; then
    echo FAILED TO STOP
    note "No permission to signal process $PID. Run this command as the user who started the server."
    return 1
  fi
  while is_running "$PID"; do
    if [ "$SECONDS" -gt "$deadline" ]; then
      echo FAILED TO STOP
      note "Process $PID still runs $timeout seconds after SIGTERM. Try again, or: kill -9 $PID"
      return 1
    fi
    sleep 0.1 2> /dev/null || sleep 1
  done
  echo STOPPED
  rm -f -- "$ZOOPIDFILE" || true
}

# What follows the first semicolon of a server line: CLIENT, CLIENT;SECURE or ;SECURE.
listed_client_address() {
  local line
  line="$(config_get "server.$1" "$2")"
  [[ "$line" != *\;* ]] || echo "${line#*;}"
}

# Sets clientPort, and clientPortAddress if it is given there, from the server list. Sets securePort
# if the line has a TLS port, and isSSL if it has no other.
find_listed_client_port() {
  local myid listed dynamic
  myid="$(read_myid "$ZOO_DATADIR" 2> /dev/null)"
  if ! [[ "$myid" =~ ^[0-9]+$ ]]; then
    echo "myid could not be determined, will not able to locate clientPort in the server configs."
    return
  fi
  listed="$(listed_client_address "$myid" "$ZOOCFG")"
  if [ -z "$listed" ]; then
    echo "Client port not found in static config file. Looking in dynamic config file."
    dynamic="$(config_get dynamicConfigFile)"
    [ -z "$dynamic" ] || listed="$(listed_client_address "$myid" "$dynamic")"
  fi
  if [ -z "$listed" ]; then
    echo "Client port not found in the server configs"
    return
  fi
  [[ "$listed" != *\;?* ]] || securePort="${listed##*[;:]}"
  if [[ "$listed" == \;?* ]]; then
    isSSL=true
    listed="${listed#;}"
  fi
  listed="${listed%%;*}"
  if [[ "$listed" =~ \[(.*)\]:[0-9]+ ]]; then
    clientPortAddress="${BASH_REMATCH[1]}"
  elif [[ "$listed" =~ ^(.*):[0-9]+ ]]; then
    clientPortAddress="${BASH_REMATCH[1]}"
  fi
  clientPort="${listed##*:}"
}

# Asking a TLS port takes a client that may connect. The first line is known to
# wrappers, and so are the lines of one blank around the note.
secure_port_note() {
  cat << NOTE
 
Note: We used secureClientPort ($clientPort) to establish connection, but we failed. The 'status'
  command is a client of that port like any other, and needs a key and certificates of its own.
  Name them in CLIENT_JVMFLAGS, for example:
  CLIENT_JVMFLAGS="-Dzookeeper.client.secure=true
  -Dzookeeper.ssl.keyStore.location=client.p12 -Dzookeeper.ssl.keyStore.passwordPath=client.pass
  -Dzookeeper.ssl.trustStore.location=ca.pem"
  and run ./zkServer.sh status again.
 
NOTE
}

# Why a server that is not running has exited, if it said so.
last_error() {
  local line
  read_pid_file
  [ "$PID_STATE" != server ] || return
  line="$(tail -n 50 "$ZOO_OUT_FILE" 2> /dev/null | grep -a '^oxkeeper: ' | tail -n 1)"
  [ -z "$line" ] || note "Last error in $ZOO_OUT_FILE: ${line#oxkeeper: }"
}

status() {
  local isSSL=false answer mode="" problems tlsDir securePort
  securePort="$(config_get secureClientPort)"
  clientPortAddress="$(config_get clientPortAddress)"
  clientPortAddress="${clientPortAddress:-localhost}"
  clientPort="$(config_get clientPort)"
  [[ "$clientPort" =~ ^[0-9]+$ ]] || find_listed_client_port
  tlsDir="$(config_get oxkeeper.tls.dir)"
  [ -z "$tlsDir" ] || export OXKEEPER_TLS_DIR="${OXKEEPER_TLS_DIR:-$tlsDir}"
  if [ -z "$clientPort" ]; then
    echo "Client port not found. Looking for secureClientPort in the static config."
    clientPort="$securePort"
    if [ -z "$clientPort" ]; then
      diagnose
      echo "Unable to find either secure or unsecure client port in any configs. Terminating."
      exit 1
    fi
    isSSL=true
    clientPortAddress="$(config_get secureClientPortAddress)"
    clientPortAddress="${clientPortAddress:-localhost}"
  elif [ -n "$tlsDir" ] && [ -z "$securePort" ]; then
    # In the other modes, clientPort also accepts plain text.
    [[ "$(config_get oxkeeper.tls.mode)" =~ ^[AaPp] ]] || isSSL=true
  fi
  # The last word is given for TLS only.
  answer="$("$OXKEEPER" 4lw "$clientPortAddress" "$clientPort" srvr ${isSSL/false/} 2>&1)" &&
    mode="$(printf '%s\n' "$answer" | grep Mode)"
  # A liveness probe of a serving member must not depend on DNS or on the other members.
  problems="$(diagnose ${mode:+--serving} 2>&1)"
  [ -z "$problems" ] || printf '%s\n' "$problems" >&2
  echo "Client port found: $clientPort. Client address: $clientPortAddress. Client SSL: $isSSL."
  if [ -z "$mode" ]; then
    # After a TLS error the server may well be running.
    [[ "$answer" != *TLS* && "$answer" != *[Cc]ertificate* ]] || note "${answer#oxkeeper 4lw: }"
    [ "$isSSL" = true ] && secure_port_note
    [ -n "$problems" ] || last_error
    echo "Error contacting service. It is probably not running."
    exit 1
  fi
  echo $mode
  exit 0
}

case "$1" in
  start) start ;;
  start-foreground) start_foreground ;;
  stop) stop ;;
  restart) stop && start ;;
  status) status ;;
  print-cmd) print_cmd ;;
  version) "$OXKEEPER" version 2> /dev/null ;;
  *)
    echo "Usage: $0 [--config <conf-dir>] {start|start-foreground|stop|version|restart|status|print-cmd}" >&2
    ;;
esac
