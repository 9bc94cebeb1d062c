#!/usr/bin/env bash
# The shell: zkCli.sh -server host:port [command]. Options, commands, output and exit codes are
# those of Apache's.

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

exec "$OXKEEPER" org.apache.zookeeper.ZooKeeperMain "$@"
