# shellcheck shell=bash
# Fails unless the voters that an upgrade keeps are healthy within $1 seconds.
# OXKEEPER_ADMIN has the hosts of the pods after the upgrade, in the order of their ids.
set -u
timeout=$1
stable_seconds=10
# shellcheck disable=SC2206 # A here-string may need a temporary file, and the job can write none.
hosts=(${OXKEEPER_ADMIN//,/ })

# probe HOST ROUTE
probe() {
  # The option -T crashes the wget of Debian's BusyBox.
  timeout 3 wget -q -O /dev/null "http://$1:8080/$2" 2>/dev/null
  case $? in
    0) return 0 ;;
    # GNU wget has 4 for a refused connection, and 8 for an error of the server.
    1 | 4 | 8 | 124 | 143) return 1 ;;
  esac
  # A probe that cannot run must not look like a stopped ensemble.
  echo "The image has no working wget. Set memberJobs.skipHealthCheck=true, and check the pods yourself."
  exit 1
}

any_server_runs() {
  for host in "${hosts[@]}"; do
    probe "$host" livez && return
  done
  return 1
}

are_ready() {
  for id in "$@"; do
    probe "${hosts[id - 1]}" readyz && continue
    echo "The pod ${hosts[id - 1]%%.*} is not ready."
    return 1
  done
}

# 0.3.0 lacks the command, and its servers tell no health on the admin port. Their client ports may be
# closed to this job.
tell_health() {
  oxkeeper member wait-healthy --help >/dev/null 2>&1 || return 1
  for id in "$@"; do
    oxkeeper member list --json --admin "${hosts[id - 1]}" | grep -E '"health":"(un)?healthy"' >/dev/null || return 1
  done
}

# All are watched at once, because one may fail while another is awaited.
stay_healthy() {
  local waiting=() status=0
  for id in "$@"; do
    oxkeeper member wait-healthy "$id" --for "$stable_seconds" --timeout "$((stable_seconds + 5))" &
    waiting+=("$!")
  done
  for pid in "${waiting[@]}"; do
    wait "$pid" || status=1
  done
  return "$status"
}

stay_ready() {
  local end=$((SECONDS + stable_seconds))
  while ((SECONDS < end)); do
    sleep 1
    are_ready "$@" || return 1
  done
  echo "Ready for ${stable_seconds}s: servers $*. This release tells no more about their health."
}

check_voters() {
  # Scaling up has not created its pods yet, and scaling down may remove pods that are down.
  # shellcheck disable=SC2046 # One argument for each id.
  set -- $(oxkeeper member list | awk -v last="${#hosts[@]}" '$3 == "yes" && $1 <= last { print $1 }')
  (($# > 0)) && are_ready "$@" || return 1
  if tell_health "$@"; then stay_healthy "$@"; else stay_ready "$@"; fi
}

# Argo CD runs this hook before the first installation too.
until any_server_runs; do
  if ((SECONDS >= stable_seconds)); then
    echo "No server answers, so the upgrade stops none."
    exit 0
  fi
  sleep 1
done

until check_voters; do
  if ((SECONDS >= timeout)); then
    echo "The upgrade could cost the quorum, and has changed nothing. If it is the repair, set memberJobs.skipHealthCheck=true."
    exit 1
  fi
  sleep 2
done
