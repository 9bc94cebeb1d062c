"""Clients that write through the ready pods, as through the service, and remember what was acknowledged."""

import contextlib
import itertools
import logging
import random
import threading
from collections.abc import Iterator
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from network import in_background, wait_until
from node import Node

logging.getLogger("kazoo").setLevel(logging.CRITICAL)


@contextlib.contextmanager
def connected(host: str, timeout: float = 60, **options: Any) -> Iterator[KazooClient]:
    client = KazooClient(host, timeout=min(timeout, 30), command_retry={"max_tries": 10}, **options)
    try:
        client.start(timeout)
        yield client
    finally:
        # This takes long if the server's address is gone.
        in_background(lambda: (client.stop(), client.close()))


class Load:
    def __init__(self, node: Node, port: int = 2181, **options: Any) -> None:
        self._node, self._port, self._options = node, port, options
        # The zxid of each acknowledged node.
        self.acknowledged: dict[str, int] = {}
        # Those that every server had at the last check.
        self.checked: dict[str, int] = {}
        self._numbers = itertools.count()
        self._stopping = threading.Event()
        self._writers = [in_background(self._write) for _ in range(3)]

    def _write(self) -> None:
        while not self._stopping.wait(0.05):
            ready = [pod for pod in self._node.servers().values() if pod.is_ready]
            if not ready:
                continue
            host = f"{random.choice(ready).address}:{self._port}"
            with contextlib.suppress(KazooException, KazooTimeoutError), connected(host, 3, **self._options) as client:
                for _ in range(50):
                    name = f"n{next(self._numbers)}"
                    _, stat = client.create_async(f"/{name}", include_data=True).get(timeout=3)
                    self.acknowledged[name] = stat.czxid
                    self._stopping.wait(0.02)

    def wait_for_progress(self) -> None:
        before = len(self.acknowledged)
        wait_until("writes are acknowledged", lambda: len(self.acknowledged) > before + 10)

    def check(self) -> None:
        """Writes go on, and every server has all that were acknowledged."""
        self.wait_for_progress()
        self.checked = acknowledged = self.acknowledged.copy()
        assert len(set(acknowledged.values())) == len(acknowledged), "two leaders have used one zxid"
        for pod in self._node.servers().values():
            with connected(f"{pod.address}:{self._port}", **self._options) as client:
                client.retry(client.sync, "/")
                lost = acknowledged.keys() - set(client.retry(client.get_children, "/"))
            assert not lost, f"{pod.name} lacks {len(lost)} acknowledged writes"

    def stop(self) -> None:
        self._stopping.set()
        for writer in self._writers:
            writer.join()
