#!/usr/bin/env bash
# Deletes old snapshots and transaction logs: zkCleanup.sh -n count, for cron.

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

check_permission "$ZOOCFG" || exit 1
DIRECTORIES=("$(config_get dataDir)")
LOG_DIRECTORY="$(config_get dataLogDir)"
[ -n "$LOG_DIRECTORY" ] && DIRECTORIES=("$LOG_DIRECTORY" "${DIRECTORIES[@]}")

exec "$OXKEEPER" purge "${DIRECTORIES[@]}" "$@"
