#!/usr/bin/env bash
# Sourced by the other scripts: finds the configuration, the log folder and the
# oxkeeper program. Everything it reads and sets is named as in Apache's scripts, so
# zookeeper-env.sh, java.env and wrappers keep working.
#
#   ZOOBINDIR      folder of the calling script        (set by the caller)
#   ZOOCFGDIR      folder of the configuration         (or: --config DIR)
#   ZOOCFG         name of the file in it              (default zoo.cfg)
#   ZOO_LOG_DIR    folder of the .out files            (default <prefix>/logs)
#   OXKEEPER_BIN   the program                         (default: see find_oxkeeper)
#   ZK_SERVER_HEAP, ZK_CLIENT_HEAP   accepted; a native program has no heap to limit

ZOOBINDIR="${ZOOBINDIR:-/usr/bin}"
ZOOKEEPER_PREFIX="${ZOOBINDIR}/.."

# Sourcing shares the caller's arguments, so this takes the option off every script's
# list. With nothing after DIR to act on, DIR is not an option but the command.
if [ $# -gt 1 ] && [ "$1" = "--config" ]; then
  ZOOCFGDIR="$2"
  shift 2
fi

if [ -z "$ZOOCFGDIR" ]; then
  ZOOCFGDIR="$ZOOBINDIR/../etc/zookeeper"
  [ -e "$ZOOKEEPER_PREFIX/conf" ] && ZOOCFGDIR="$ZOOBINDIR/../conf"
fi

# Whether a missing permission keeps this user from reading $1, or from seeing that it exists.
is_denied() {
  ! [ -r "$1" ] && [[ "$(LC_ALL=C; { : < "$1"; } 2>&1)" == *"Permission denied" ]]
}

# Fails with a message if that is so for $1, which would otherwise seem missing or empty.
check_permission() {
  is_denied "$1" || return 0
  echo "No permission to read $1. Run this command as the user of the server." >&2
  return 1
}

# Fails with a message if $1 is above the program's limit for a configuration file.
check_size() {
  [ -f "$1" ] && [ -r "$1" ] || return 0
  (($(head -c 1048577 < "$1" | wc -c) <= 1048576)) && return 0
  echo "$1 is larger than the limit of 1 MiB. Check what was written to it." >&2
  return 1
}

# Prints a file without byte order marks and with LF line endings; UTF-16 becomes UTF-8.
plain_text() {
  local LC_ALL=C mark text
  [ -r "$1" ] && check_size "$1" || return 1
  IFS= read -r -d '' -n 2 mark < "$1"
  case "$mark" in
    $'\xff\xfe' | $'\xfe\xff') text="$(iconv -f UTF-16 -t UTF-8 < "$1")" ;;
    *) text="$(< "$1")" ;;
  esac
  text=$'\n'"$text"$'\n'
  text="${text//$'\r\n'/$'\n'}"
  text="${text//$'\r'/$'\n'}"
  text="${text//$'\n\xef\xbb\xbf'/$'\n'}"
  printf '%s' "${text#$'\n'}"
}

# --- The environment files. Without their flags a server might run with authentication off, so one
# that fails stops a start. Commands such as stop and status go on.

# $1 is the command of zkServer.sh, or of the launcher, which also takes a server's arguments.
starts_server() {
  case "${0##*/}:$1" in
    *:start | *:start-foreground | *:restart | *:print-cmd) ;;
    oxkeeper: | oxkeeper:server | oxkeeper:-[DX]* | oxkeeper:[0-9@]* | oxkeeper:*[./]*) ;;
    *) return 1 ;;
  esac
}

refuse_env_file() {
  echo "No server is started, because $ZOO_ENV_FILE may hold security settings, and $*" >&2
  exit 1
}

# While a file runs, its standard error goes to ZOO_ENV_OUTPUT, and the traps below add these marks.
# A suspect command has failed only if it has printed a message. Otherwise it has answered "no".
ZOO_ENV_FAILED=$'\025' ZOO_ENV_SUSPECT=$'\026'

add_mark() {
  printf %s "$1" >> "$ZOO_ENV_OUTPUT"
}

# Moves the marks and messages of the last command to ZOO_ENV_RESULTS.
collect_result() {
  IFS= read -r -d '' "ZOO_ENV_RESULTS[${#ZOO_ENV_COMMANDS[@]} - 1]" < "$ZOO_ENV_OUTPUT" || true
  : >| "$ZOO_ENV_OUTPUT"
}

# The trap before each command.
begin_command() {
  if ((BASH_SUBSHELL > ZOO_ENV_DEPTH)); then
    trap 'end_substitution "${PIPESTATUS[*]}"' EXIT
    return
  fi
  # This trap also runs for the trap below, whose mark belongs to the last command.
  [[ "$BASH_COMMAND" != "${ZOO_ENV_COMMANDS[${#ZOO_ENV_COMMANDS[@]} - 1]}" ]] || return 0
  collect_result
  ZOO_ENV_COMMANDS+=("$BASH_COMMAND")
  ZOO_ENV_LINES+=("${BASH_LINENO[0]}")
  # The status of a file does not tell a "return 1" from a last test that is false.
  [[ "$BASH_COMMAND" != "return "[1-9]* || "${FUNCNAME[1]}" != source ]] || add_mark "$ZOO_ENV_FAILED"
}

# The trap after $(...), whose last pipeline has the statuses $1. The shell reports only the last of
# them, and not in a condition. The option pipefail would change what the file's conditions find.
end_substitution() {
  local command="${ZOO_ENV_COMMANDS[${#ZOO_ENV_COMMANDS[@]} - 1]}"
  if [[ "$1" == *[1-9]*" "* || ("$1" != 0 && "$command" == *FLAGS=*) ]]; then
    add_mark "$ZOO_ENV_SUSPECT"
  fi
}

# The trap for a command that ends with the status $1 outside of a condition.
mark_failure() {
  case "$1:$BASH_COMMAND" in
    # The file's own status only repeats that of its last command.
    *'"$ZOO_ENV_FILE"'*) ;;
    1:false) add_mark "$ZOO_ENV_FAILED" ;;
    [12]:* | */dev/null*) add_mark "$ZOO_ENV_SUSPECT" ;;
    *) add_mark "$ZOO_ENV_FAILED" ;;
  esac
}

# Whether the command $1 is a test or sets only what Java needs, so that its failure costs no protection.
is_harmless() {
  local setting='^(((export|readonly|declare -x) +)?JAVA(_HOME|_BIN|_CMD|_VERSION)?=|ulimit |\[ )'
  [[ "$1" =~ $setting && "$1" != *FLAGS* ]]
}

# Whether the command $1 in line $2 has failed, given its marks and messages $3.
has_failed() {
  local message has_message=false
  # The shell reports "FILE: line N: ..." in any language, also for a later line that it cannot run.
  local shell_error='^([^:]+): [^0-9]*([0-9]+)'
  while IFS= read -r message; do
    # The option xtrace writes lines that begin with a plus.
    [[ -n "$message" && "$message" != +* && "$message" != *setlocale* ]] || continue
    has_message=true
    [[ "$message" =~ $shell_error && (-f "${BASH_REMATCH[1]}" || "$message" == /dev/fd/*) ]] || continue
    [ "${BASH_REMATCH[2]}" = "$2" ] && is_harmless "$1" || return 0
  done <<< "${3//[$ZOO_ENV_FAILED$ZOO_ENV_SUSPECT]/}"
  is_harmless "$1" && return 1
  [[ "$3" == *"$ZOO_ENV_FAILED"* ]] || { [[ "$3" == *"$ZOO_ENV_SUSPECT"* ]] && "$has_message"; }
}

# Shows the beginning of what the file has printed, and refuses the start if a command has failed.
check_env_output() {
  local at messages
  collect_result
  rm -f -- "$ZOO_ENV_OUTPUT"
  messages="$(printf %s "${ZOO_ENV_RESULTS[@]}" | tr -d "$ZOO_ENV_FAILED$ZOO_ENV_SUSPECT")"
  [ -z "$messages" ] || printf '%.2000s\n' "$messages" >&2
  for at in "${!ZOO_ENV_RESULTS[@]}"; do
    if has_failed "${ZOO_ENV_COMMANDS[at]}" "${ZOO_ENV_LINES[at]}" "${ZOO_ENV_RESULTS[at]}"; then
      refuse_env_file "it fails at or after line ${ZOO_ENV_LINES[at]} of it, or of a file that it sources." \
        "Correct it, or write a harmless command as \"{ COMMAND; } 2> /dev/null || true\"."
    fi
  done
}

# Whether the shell can source a file as it is.
is_plain_text() {
  ! LC_ALL=C grep -q -a -e $'\r' -e $'^\xef\xbb\xbf' -e $'^\xff\xfe' -e $'^\xfe\xff' "$1"
}

# An environment file may change the arguments.
ZOO_ENV_IS_START=false
starts_server "$1" && ZOO_ENV_IS_START=true
for ZOO_ENV_FILE in zookeeper-env.sh java.env; do
  [ "$ZOO_ENV_FILE" = java.env ] && ZOOCFG="$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}"
  ZOO_ENV_FILE="$ZOOCFGDIR/$ZOO_ENV_FILE"
  [ -e "$ZOO_ENV_FILE" ] || [ -L "$ZOO_ENV_FILE" ] || continue
  [ "$ZOO_ENV_FILE" -ef /dev/null ] && continue
  if ! [ -f "$ZOO_ENV_FILE" ] || ! [ -r "$ZOO_ENV_FILE" ] || ! check_size "$ZOO_ENV_FILE"; then
    "$ZOO_ENV_IS_START" || continue
    refuse_env_file "it cannot be read. Make it a file that this user can read, or remove it."
  fi
  if ! "$ZOO_ENV_IS_START"; then
    if is_plain_text "$ZOO_ENV_FILE"; then . "$ZOO_ENV_FILE"; else . <(plain_text "$ZOO_ENV_FILE"); fi
    continue
  fi
  if ! is_plain_text "$ZOO_ENV_FILE" && [[ "$(plain_text "$ZOO_ENV_FILE")" == *BASH_SOURCE* ]]; then
    refuse_env_file "it has Windows line ends or a byte order mark, so BASH_SOURCE would not name it." \
      "Save it as UTF-8 with Unix line ends."
  fi
  # The shell goes on after most errors, and only its output shows them.
  ZOO_ENV_OUTPUT="$(mktemp /dev/shm/zkEnv.XXXXXX 2> /dev/null || mktemp)" ||
    refuse_env_file "its errors cannot be recorded. Set TMPDIR to a writable directory."
  ZOO_ENV_TRAPS="$(trap -p DEBUG ERR EXIT)"
  ZOO_ENV_DEPTH="$BASH_SUBSHELL" ZOO_ENV_COMMANDS=("") ZOO_ENV_LINES=(1) ZOO_ENV_RESULTS=()
  # With -E and -T, traps also apply in functions, command substitutions and sourced files.
  set -ET
  # The file may end the script.
  trap 'trap - DEBUG ERR; check_env_output' EXIT
  trap begin_command DEBUG
  trap 'mark_failure $?' ERR
  if is_plain_text "$ZOO_ENV_FILE"; then
    . "$ZOO_ENV_FILE"
  else
    . <(plain_text "$ZOO_ENV_FILE")
  fi 2>> "$ZOO_ENV_OUTPUT"
  trap - DEBUG ERR EXIT
  set +ET
  eval "$ZOO_ENV_TRAPS"
  check_env_output
done
unset "${!ZOO_ENV_@}"

ZOO_LOG_DIR="${ZOO_LOG_DIR:-$ZOOKEEPER_PREFIX/logs}"

# Prints the program's path: told, installed, on the PATH, beside this file, or freshly built.
find_oxkeeper() {
  local candidate own_file on_path=()
  # An init script may source this file, or a link to it, without setting ZOOBINDIR.
  own_file="$(readlink -f "${BASH_SOURCE[0]}" 2> /dev/null)" || own_file="${BASH_SOURCE[0]}"
  while IFS= read -r candidate; do
    on_path+=("$candidate")
  done <<< "$(type -aP oxkeeper)"
  for candidate in "$OXKEEPER_BIN" "$ZOOKEEPER_PREFIX/lib/oxkeeper" "$ZOOKEEPER_PREFIX/bin/oxkeeper" "${on_path[@]}" \
    "${own_file%/*}"/../{lib,bin}/oxkeeper; do
    # The launcher script bin/oxkeeper is not the program.
    if [ -f "$candidate" ] && [ -x "$candidate" ] &&
      ! head -c 200 "$candidate" 2> /dev/null | grep -qa '^# oxkeeper launcher'; then
      echo "$candidate"
      return 0
    fi
  done
  candidate="$ZOOKEEPER_PREFIX/target/release/oxkeeper"
  [ -x "$candidate" ] && echo "$candidate"
}

if ! OXKEEPER="$(find_oxkeeper)"; then
  echo "Error: OXKEEPER_BIN is not set and oxkeeper could not be found in PATH." >&2
  exit 1
fi

# A heap size given on purpose goes along: the server answers that it ignores it.
[ -n "$ZK_SERVER_HEAP" ] && SERVER_JVMFLAGS="-Xmx${ZK_SERVER_HEAP}m $SERVER_JVMFLAGS"
[ -n "$ZK_CLIENT_HEAP" ] && CLIENT_JVMFLAGS="-Xmx${ZK_CLIENT_HEAP}m $CLIENT_JVMFLAGS"
export SERVER_JVMFLAGS CLIENT_JVMFLAGS JVMFLAGS ZOO_LOG4J_PROP

# The text after the last "=" of the lines that begin with the given pattern.
config_value() {
  grep "^[[:space:]]*$1" "${2:-$ZOOCFG}" | sed -e 's/.*=//'
}

# --- Reading zoo.cfg by the rules of the server (crates/common/config/src/properties_file.rs).
# The helpers work on bytes and leave their result in REPLY.

# $1 without blanks at its ends, including no-break, zero-width and ideographic spaces.
trim_blanks() {
  local before="" blank
  REPLY="$1"
  until [ "$REPLY" = "$before" ]; do
    before="$REPLY"
    for blank in ' ' $'\t' $'\f' $'\xc2\xa0' $'\xe2\x80\x8b' $'\xe3\x80\x80' $'\xef\xbb\xbf'; do
      REPLY="${REPLY#"$blank"}"
      REPLY="${REPLY%"$blank"}"
    done
  done
}

# The character with the code point $1, in UTF-8.
utf8_of() {
  local bytes
  if (($1 < 0x80)); then
    bytes=("$1")
  elif (($1 < 0x800)); then
    bytes=($((0xc0 | $1 >> 6)) $((0x80 | $1 & 63)))
  elif (($1 < 0x10000)); then
    bytes=($((0xe0 | $1 >> 12)) $((0x80 | $1 >> 6 & 63)) $((0x80 | $1 & 63)))
  else
    bytes=($((0xf0 | $1 >> 18)) $((0x80 | $1 >> 12 & 63)) $((0x80 | $1 >> 6 & 63)) $((0x80 | $1 & 63)))
  fi
  printf -v REPLY '\\x%02x' "${bytes[@]}"
  printf -v REPLY '%b' "$REPLY"
}

# $1 with its escapes resolved. With a second argument every byte is an ISO-8859-1 character.
unescape_property() {
  local rest="$1" text="" code
  local pair='^\\u([dD][89abAB][0-9a-fA-F]{2})\\u([0-9a-fA-F]{4})' unit='^\\u([0-9a-fA-F]{4})'
  while [ -n "$rest" ]; do
    if [[ "$rest" != \\* ]]; then
      REPLY="${rest:0:1}" rest="${rest:1}"
    elif [[ "$rest" =~ $pair ]]; then
      utf8_of $((0x10000 + ((0x${BASH_REMATCH[1]} & 1023) << 10) + (0x${BASH_REMATCH[2]} & 1023)))
      text+="$REPLY" REPLY="" rest="${rest:12}"
    elif [[ "$rest" =~ $unit ]]; then
      utf8_of $((0x${BASH_REMATCH[1]}))
      text+="$REPLY" REPLY="" rest="${rest:6}"
    else
      REPLY="${rest:1:1}" rest="${rest:2}"
      [[ "$REPLY" == [tnrf] ]] && printf -v REPLY '%b' "\\$REPLY"
    fi
    if [ -n "$2" ] && [[ "$REPLY" == [$'\x80'-$'\xff'] ]]; then
      printf -v code '%d' "'$REPLY"
      utf8_of $((code & 255))
    fi
    text+="$REPLY"
  done
  REPLY="$text"
}

# The value that the server uses for the key $1, written as $2.
property_value() {
  local value="$2" java
  local utf8=$'^([\x01-\x7f]|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3})*$'
  if [[ "$value" == *[\\$'\x80'-$'\xff']* ]]; then
    unescape_property "$2" latin1
    java="${REPLY%"${REPLY##*[![:space:]]}"}"
    if [[ "$1" == data*Dir || "$1" == dynamicConfigFile ]] && [ -e "$java" ]; then
      REPLY="$java"
      return
    fi
    [[ "$2" =~ $utf8 ]] && unescape_property "$2"
    value="$REPLY"
  fi
  case "$1" in
    server.* | clientPort* | secureClientPort*)
      trim_blanks "${value%%#*}"
      value="${REPLY//[[:space:]\"\']/}"
      [[ "$1" == *Address ]] && value="${value#\[}" && value="${value%\]}" && value="${value:-localhost}"
      ;;
  esac
  trim_blanks "$value"
}

# Prints the entries of a file (default: ZOOCFG) as key=value, each key once with its last value.
config_entries() {
  local LC_ALL=C REPLY text line joined="" key keys=() values=() at
  local continued='(^|[^\\])(\\\\)*\\$' entry='^([^=:[:space:]]*)[[:space:]]*[=:]?[[:space:]]*(.*)$'
  text="$(plain_text "${1:-$ZOOCFG}")" || return 1
  # The empty line at the end closes a continued one.
  while IFS= read -r line; do
    trim_blanks "$line."
    line="${REPLY%.}"
    [ -z "$joined" ] && [[ -z "$line" || "$line" == [\#!]* ]] && continue
    if [[ "$line" =~ $continued ]]; then
      joined+="${line%?}"
      continue
    fi
    line="$joined$line" joined=""
    [[ "$line" =~ $entry ]] || continue
    line="${BASH_REMATCH[2]}"
    trim_blanks "${BASH_REMATCH[1]}"
    key="$REPLY"
    property_value "$key" "$line"
    for ((at = 0; at < ${#keys[@]}; at++)); do
      [ "${keys[at]}" = "$key" ] && break
    done
    keys[at]="$key" values[at]="$REPLY"
  done <<< "$text"$'\n'
  for at in "${!keys[@]}"; do
    printf '%s=%s\n' "${keys[at]}" "${values[at]}"
  done
}

# Prints the value of the key $1 in the file $2 (default: ZOOCFG); nothing if it is not set.
config_get() {
  local LC_ALL=C line
  while IFS= read -r line; do
    [[ "$line" == "$1="* ]] && printf '%s\n' "${line#*=}"
  done <<< "$(config_entries "$2")"
  return 0
}

# Prints the server id in the data directory $1; fails if there is none.
read_myid() {
  local LC_ALL=C REPLY line number='^\+?0*([0-9]+)$'
  while IFS= read -r line; do
    trim_blanks "$line"
    [[ "$REPLY" =~ $number ]] && REPLY="${BASH_REMATCH[1]}"
    [ -n "$REPLY" ] && printf '%s\n' "$REPLY" && return
  done <<< "$(plain_text "$1/myid")"
  return 1
}
