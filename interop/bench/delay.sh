#!/usr/bin/env bash
# Runs a command in a network namespace where every packet to 192.0.2.1, an own address, is delayed.
# Loopback is not. Needs the peer `delay` of interop/setup.sh.
#
#   interop/bench/delay.sh MILLISECONDS COMMAND...
set -euo pipefail

if [ "$1" != --inside ]; then
  exec unshare --map-root-user --net --pid --fork --mount-proc --kill-child "$0" --inside "$@"
fi
delay_ms=$2
shift 2
address=192.0.2.1 mac=02:00:00:00:00:02

ip link set lo up
for tap in out in; do
  ip tuntap add dev $tap mode tap
  ip link set dev $tap txqueuelen 10000 up
  echo 0 >/proc/sys/net/ipv4/conf/$tap/rp_filter
done
echo 0 >/proc/sys/net/ipv4/conf/all/rp_filter
echo 1 >/proc/sys/net/ipv4/conf/all/accept_local
ip link set dev in address $mac
ip address add $address/32 dev in
ip neighbour add $address lladdr $mac dev out

# Packets that are sent here leave by one tap before the local table can take them.
ip route add $address dev out src $address table 100
ip rule add priority 10 iif lo to $address table 100
ip rule add priority 20 table local
ip rule delete priority 0

# It ends with the namespace.
dpipe vde_plug tap://out = wirefilter --delay "$delay_ms" = vde_plug tap://in &
"$@"
