"""Moves an ensemble from Java to Oxkeeper and back under load, with a failure in each cycle's swap.

No acknowledged write and no session may be lost. Each fifth cycle moves all servers, and the others
move one. The default is one cycle for each failure on 3.9. A named version, or each with --full,
gets 20 cycles.
"""

import logging
import re
import subprocess
import sys
import threading
import time

from daemons import Daemon, kill, members, workspace
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss
from kazoo.retry import KazooRetry

import peers
from ensembles import TIMEOUT_S, expect, wait_until

VERSIONS = ("3.5", "3.6", "3.7", "3.8", "3.9", "3.10")
DEFAULT_VERSION = "3.9"


def connect(servers: list[Daemon]) -> KazooClient:
    hosts = ",".join(f"127.0.0.1:{server.port}" for server in servers)
    client = KazooClient(hosts, timeout=90, connection_retry=KazooRetry(max_tries=-1, max_delay=0.2))
    client.start(TIMEOUT_S)
    return client


class Writer(threading.Thread):
    """One session that holds an ephemeral node, and creates at most 50 nodes a second."""

    def __init__(self, servers: list[Daemon], path: str) -> None:
        super().__init__(daemon=True)
        self.client, self.path, self.is_stopping = connect(servers), path, False
        self.acknowledged: set[str] = set()
        self.session = self.client.client_id[0]
        self.client.create(f"{path}/alive", ephemeral=True, makepath=True)
        self.start()

    def run(self) -> None:
        while not self.is_stopping:
            name = f"n{time.monotonic_ns()}"
            try:
                self.client.create(f"{self.path}/{name}", name.encode())
                self.acknowledged.add(name)
            except ConnectionLoss:
                pass
            time.sleep(0.02)

    def wait_for_progress(self) -> None:
        count = len(self.acknowledged)
        wait_until(lambda: len(self.acknowledged) > count or not self.is_alive(), "a write succeeds")
        expect(self.is_alive(), f"the session of {self.path} is lost")

    def verify(self, reader: KazooClient) -> None:
        acknowledged = set(self.acknowledged)
        reader.sync(self.path)
        lost = acknowledged - set(reader.get_children(self.path))
        expect(not lost, f"lost below {self.path}: {sorted(lost)[:5]}")
        expect(reader.get(f"{self.path}/alive")[1].ephemeralOwner == self.session, "the session has changed")


def kill_swap(server: Daemon, step: str) -> None:
    command = server.migrate_command("swap")
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as swap:
        assert swap.stderr
        output = ""
        for line in swap.stderr:
            if step in line:
                swap.kill()
                return
            output += line
    raise AssertionError(f"the swap has ended before {step}: {output}")


def start_fails(server: Daemon) -> None:
    server.migrate("swap", "--start-oxkeeper", "exit 3", code=1, text="Java runs again")
    server.expect_kind("java")


def never_catches_up(server: Daemon) -> None:
    isolated = server.data / "isolated.cfg"
    isolated.write_text(re.sub(r"(server\.\d=127\.0\.0\.)1", r"\g<1>2", server.config.read_text()))
    start = server.detached([str(peers.ox_binary()), "server", str(isolated)])
    server.migrate("swap", "--start-oxkeeper", start, "--timeout", "8s", code=1, text="Java runs again")
    server.expect_kind("java")


def interrupted(server: Daemon) -> None:
    """The stop command sends the signal, and ends later."""
    stop = f"kill -INT $PPID; sleep 1; kill {server.pid()}"
    server.migrate("swap", "--stop-java", stop, code=1, text="interrupted. Java runs again")
    server.expect_kind("java")


def killed_while_stopping(server: Daemon) -> None:
    kill_swap(server, "stopping Java")


def killed_while_starting(server: Daemon) -> None:
    kill_swap(server, "starting Oxkeeper")


FAILURES = (start_fails, never_catches_up, interrupted, killed_while_stopping, killed_while_starting)


def refuses_without_quorum(servers: list[Daemon], version: str) -> None:
    down, other = [server for server in servers if "Mode: follower" in server.srvr()]
    kill(down.pid_file)
    pid = other.pid()
    other.migrate("check", code=1, text="no quorum")
    other.migrate("swap", code=1, text="nothing was changed")
    expect(other.pid() == pid, "Java was restarted")
    down.start(down.java_command(version))


def run(version: str, cycles: int) -> None:
    jars = "" if version == DEFAULT_VERSION else version
    with workspace() as folder:
        servers = members(folder, ["participant"] * 3)

        def settle() -> None:
            wait_until(lambda: all("Mode: " in server.srvr() for server in servers), "all servers serve")

        for server in servers:
            server.start(server.java_command(jars))
        settle()
        expect(f"version: {version}." in servers[0].srvr(), servers[0].srvr())
        writers = [Writer(servers, f"/writer{number}") for number in range(3)]
        refuses_without_quorum(servers, jars)
        for cycle in range(cycles):
            first = cycle % 3
            moved = (servers[first:] + servers[:first])[: 3 if cycle % 5 == 4 else 1]
            settle()
            # The offset gives the cycles that move all servers each failure in turn.
            FAILURES[(cycle + cycle // 5) % len(FAILURES)](moved[0])
            for action, kind in (("swap", "ox"), ("rollback", "java")):
                for server in moved:
                    for other in servers:
                        if other is not server:
                            other.wait_until_serving()
                    text = "with an equal digest" if action == "swap" and version != "3.5" else ""
                    server.migrate(action, text=text)
                    server.expect_kind(kind)
                    for writer in writers:
                        writer.wait_for_progress()
                settle()
                for server in servers:
                    reader = connect([server])
                    for writer in writers:
                        writer.verify(reader)
                    reader.stop()
        for writer in writers:
            writer.is_stopping = True
            writer.join()
            writer.client.stop()
        writes = sum(len(writer.acknowledged) for writer in writers)
        logs = "".join((server.data / "server.out").read_text(errors="replace") for server in servers)
        damage = [line for line in logs.splitlines() if "Damaged data" in line]
        assert not damage, damage
        print(f"ZooKeeper {version}: {cycles} cycles, {writes} acknowledged writes and 3 sessions, none lost")
        print(f"{logs.count('has logged twice')} starts found transactions that Java had logged twice")


def main() -> None:
    logging.getLogger("kazoo").setLevel(logging.ERROR)
    named = list(VERSIONS) if sys.argv[1:] == ["--full"] else sys.argv[1:]
    for version in named or [DEFAULT_VERSION]:
        run(version, 20 if named else len(FAILURES))


if __name__ == "__main__":
    main()
