"""A bridge with a name server, in the test's own network namespace."""

import ipaddress
import itertools
import math
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Callable

# Each start of a pod takes a new address, and the long run has more than 254 of them.
SUBNET = ipaddress.IPv4Network("10.77.0.0/16")
GATEWAY = str(SUBNET[1])
TIMEOUT = 120


def run(*words: object, text: str | None = None) -> str:
    done = subprocess.run([str(word) for word in words], input=text, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(done.args)}: {done.stdout}{done.stderr}")
    return done.stdout


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.1)


def in_background(work: Callable[[], object]) -> threading.Thread:
    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    return thread


class Network:
    def __init__(self) -> None:
        assert [name for _, name in socket.if_nameindex() if name.startswith("e")] == [], "start it with run.sh"
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        commands = ["link set lo up", "link add bridge0 address 02:00:00:00:01:01 type bridge"]
        commands += [f"addr add {GATEWAY}/{SUBNET.prefixlen} dev bridge0", "link set bridge0 up"]
        run("ip", "-batch", "-", text="\n".join(commands))
        # The seconds until a change of a name can be seen, and the names that do not resolve at all.
        self.lag = 0.0
        self.hidden: set[str] = set()
        # The addresses that the next hosts of these names get, instead of new ones.
        self.reserved: dict[str, str] = {}
        self._changes: list[tuple[float, str, str | None]] = []
        self._numbers = itertools.count(2)
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((GATEWAY, 53))
        in_background(self._serve_names)

    def attach(self, name: str) -> tuple[str, str]:
        """A new network namespace, and its address."""
        number = next(self._numbers)
        namespace, address = f"host{number}", self.reserved.pop(name, str(SUBNET[number]))
        mac = "02:00:" + socket.inet_aton(address).hex(":")
        outside = [f"netns add {namespace}", f"link add {namespace} type veth peer name eth0 netns {namespace}"]
        run("ip", "-batch", "-", text="\n".join([*outside, f"link set {namespace} master bridge0 up"]))
        inside = ["link set lo up", f"link set eth0 address {mac} up"]
        inside += [f"addr add {address}/{SUBNET.prefixlen} dev eth0"]
        run("ip", "-netns", namespace, "-batch", "-", text="\n".join(inside))
        return namespace, address

    def detach(self, namespace: str) -> None:
        run("ip", "-batch", "-", text=f"link del {namespace}\nnetns del {namespace}")

    def publish(self, name: str, address: str | None) -> None:
        self._changes.append((time.monotonic() + self.lag, name, address))

    def resolve(self, name: str, at: float = math.inf) -> str | None:
        if name.split(".")[0] in self.hidden:
            return None
        return next((address for due, known, address in reversed(self._changes) if known == name and due <= at), None)

    def _serve_names(self) -> None:
        while True:
            query, sender = self._socket.recvfrom(512)
            labels, end = [], 12
            while query[end]:
                labels.append(query[end + 1 : end + 1 + query[end]].decode())
                end += 1 + query[end]
            address = self.resolve(".".join(labels), time.monotonic())
            record = b""
            if address and query[end + 1 : end + 3] == b"\0\1":
                record = struct.pack(">HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
            header = struct.pack(">5H", 0x8180 if address else 0x8183, 1, bool(record), 0, 0)
            self._socket.sendto(query[:2] + header + query[12 : end + 5] + record, sender)
