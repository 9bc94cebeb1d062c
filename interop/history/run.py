"""Tests the change feed and watch replay on three servers. Start it with run.sh.

Exit code: 0 passed, 1 failed, 2 a peer is missing.
"""

import argparse
import contextlib
import json
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

import peers
from ensembles import ensemble, expect

# Only a failing run waits this long.
TIMEOUT_S = 900


@contextlib.contextmanager
def running(args: list[str], errors: int | None = None) -> Iterator[subprocess.Popen[str]]:
    """A process whose output is piped. It is killed at the end, or after the timeout."""
    with subprocess.Popen(args, stdout=subprocess.PIPE, stderr=errors, text=True) as process:
        watchdog = threading.Timer(TIMEOUT_S, process.kill)
        watchdog.start()
        try:
            yield process
        finally:
            watchdog.cancel()
            process.kill()


def java(main_class: str, *args: object) -> list[str]:
    own = peers.peer_dir("history")
    class_path = f"{peers.ROOT}/interop/recipes:{own}/classes:{own}/lib/*:{peers.java_class_path()}"
    flags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx400m"]
    return ["java", *flags, "-cp", class_path, main_class, *map(str, args)]


def disconnect_watchers(is_on: bool, clients: int, disconnects: int) -> tuple[int, str]:
    settings = f"oxkeeper.watchReplay={str(is_on).lower()}\n"
    with (
        ensemble(settings=settings) as servers,
        running(java("WatchReplay", clients, disconnects, *servers.ports)) as peer,
    ):
        output = peer.communicate()[0].strip()
        if is_on and peer.returncode != 0:
            servers.print_diagnostics()
        return peer.returncode, output


def check_watches(is_full: bool) -> str:
    _, output = disconnect_watchers(False, 5, 200)
    expect("FAILED: missed" in output, f"without the setting, events must be missed: {output}")
    code, output = disconnect_watchers(True, *((100, 10_000) if is_full else (20, 100)))
    expect(code == 0, output)
    return output


class Consumer:
    """Checks the changes of FeedWriter."""

    def __init__(self) -> None:
        self.position = "0"
        self.count = 0
        self.versions: dict[str, int] = {}
        self.deleted: set[str] = set()

    def take(self, line: str) -> None:
        change = json.loads(line)
        path = change["path"]
        if change["type"] == "delete":
            expect(self.versions.pop(path, None) == 0, f"not created, or deleted twice: {line}")
            self.deleted.add(path)
        else:
            version = self.versions.get(path, -1) + 1
            expect(change["version"] == version and path not in self.deleted, f"expected version {version}: {line}")
            self.versions[path] = version
        self.position = change["position"]
        self.count += 1

    def run_once(self, admin: str, lines: int) -> None:
        """Reads some lines, which may end inside a transaction, and kills the command."""
        urls = ",".join(random.sample(admin.split(","), 3))
        command = [str(peers.ox_binary()), "changes", "/feed", "--follow", "--json", "--admin", urls]
        with running([*command, "--since", self.position], subprocess.PIPE) as process:
            assert process.stdout is not None and process.stderr is not None
            for _ in range(lines):
                line = process.stdout.readline()
                if not line:
                    raise AssertionError(f"the command has ended at {self.position}: {process.stderr.read()}")
                self.take(line)
                if "/feed/end" in self.versions:
                    return


def check_feed(is_full: bool) -> str:
    changes, rounds = (1_000_000, 200) if is_full else (20_000, 20)
    # A member that catches up by snapshot has no older history, so all catch up from logs.
    with ensemble(settings="snapCount=2000\nsnapshotSizeFactor=1000000\n") as servers:
        consumer, restarts, kills = Consumer(), 0, 0
        with running(java("FeedWriter", servers.servers, changes)) as writer:
            while "/feed/end" not in consumer.versions:
                restarts += 1
                port = random.choice(servers.ports) if restarts % 5 == 0 else None
                killer = threading.Timer(random.uniform(0, 0.1), servers.kill, [port])
                if port:
                    servers.wait_until_serving()
                    killer.start()
                consumer.run_once(servers.admin, random.randint(1, 2 * changes // rounds))
                if port:
                    killer.join()
                    servers.start(port)
                    kills += 1
            final = {path: int(version) for path, version in map(str.split, writer.communicate()[0].splitlines())}
    expect(consumer.versions == {**final, "/feed": 0, "/feed/end": 0}, "the feed differs from the final tree")
    expect(consumer.count >= changes and bool(consumer.deleted), f"only {consumer.count} changes")
    return f"{consumer.count} changes exactly once; the consumer was killed {restarts} times, a server {kills} times"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--full", action="store_true", help="10,000 disconnects and 1,000,000 changes")
    parser.add_argument("--only", choices=("watches", "feed"))
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        for name, check in (("watches", check_watches), ("feed", check_feed)):
            if args.only in (None, name):
                started = time.monotonic()
                print(f"- {name}: {check(args.full)} ({time.monotonic() - started:.0f} s)", flush=True)
    except peers.PeerMissing as missing:
        print(missing, file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
