"""Sessions of kazoo. xtask/src/failover/clients.rs describes the commands."""

import logging
import os
import sys
from collections.abc import Callable
from typing import Any

from kazoo.client import KazooClient
from kazoo.protocol.states import EventType, KazooState, WatchedEvent


class Session:
    def __init__(self, path: str, server: str, timeout_ms: int) -> None:
        self.path = path
        self.client = KazooClient(hosts=server, timeout=timeout_ms / 1000)
        self.client.add_listener(self.on_state)
        self.client.start(timeout=timeout_ms / 1000)

    def cycle(self, version: int) -> None:
        read = self.client.get_async(self.path, watch=self.on_event)
        self.report_result(read, lambda node: f"read {node[1].version}")
        written = self.client.set_async(self.path, b"", version)
        self.report_result(written, lambda stat: f"set {stat.version}")
        created = self.client.create_async(f"{self.path}/n-", ephemeral=True, sequence=True)
        self.report_result(created, lambda name: f"created {name}")

    def close(self) -> None:
        self.client.stop()
        self.client.close()

    def on_state(self, state: str) -> None:
        self.report("opened" if state == KazooState.CONNECTED else f"state {state}")

    def on_event(self, event: WatchedEvent) -> None:
        self.report("changed" if event.type == EventType.CHANGED else f"error {event}")

    def report_result(self, pending: Any, describe: Callable[[Any], str]) -> None:
        pending.rawlink(
            lambda done: self.report(describe(done.value) if done.successful() else f"error {done.exception!r}")
        )

    def report(self, what: str) -> None:
        # One system call, because several threads report.
        os.write(sys.stdout.fileno(), f"{self.path} {what}\n".encode())


def main() -> None:
    # It would log every attempt to reconnect.
    logging.disable()
    sessions: dict[str, Session] = {}
    for line in sys.stdin:
        command, path, *arguments = line.split()
        if command == "open":
            sessions[path] = Session(path, arguments[0], int(arguments[1]))
        elif command == "cycle":
            sessions[path].cycle(int(arguments[0]))
        else:
            sessions.pop(path).close()


if __name__ == "__main__":
    main()
