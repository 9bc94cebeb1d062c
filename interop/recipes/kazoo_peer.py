"""Real kazoo as a peer, with the `serve` and `contend` modes of CuratorPeer.java."""

import logging
import os
import socket
import sys
import threading
import traceback
from typing import Any

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException, LockTimeout

FOREVER = {"max_tries": -1, "delay": 0.1, "backoff": 1}
TRY_S = 0.3


def connect(servers: str, timeout_s: float) -> Any:
    client = KazooClient(servers, timeout=timeout_s, connection_retry=FOREVER, command_retry=FOREVER)
    client.start(timeout=60)
    return client


def serve(servers: str) -> None:
    client = connect(servers, 30)
    kinds = {"mutex": client.Lock, "read": client.ReadLock, "write": client.WriteLock}
    kinds["election"] = lambda path, name: client.Election(path, name).lock
    held: list[Any] = []
    for line in sys.stdin:
        answer = "true"
        match line.split():
            case ["release"]:
                while held:
                    held.pop().release()
            case ["leader", path]:
                answer = client.Election(path).contenders()[0]
            case [verb, kind, path]:
                lock = kinds[kind](path, "peer")
                try:
                    lock.acquire(timeout=60 if verb == "take" else TRY_S)
                    held.append(lock)
                except LockTimeout:
                    answer = "false"
        print(answer, flush=True)


def contend(client: Any, path: str, port: int, name: str) -> None:
    reply = ""
    while reply != "stop":
        lock = client.Lock(path, name)
        try:
            if not lock.acquire():
                continue
        except KazooException:
            # kazoo's own cleanup gives up on a connection loss.
            client.retry(delete_own_nodes, client, lock)
            continue
        stat = client.retry(client.exists, f"{path}/{lock.node}")
        if stat is not None:
            reply = update(client, port, f"{name} {stat.czxid}")
        lock.release()


def delete_own_nodes(client: Any, lock: Any) -> None:
    client.ensure_path(lock.path)
    for child in client.get_children(lock.path):
        if child.startswith(lock.prefix):
            client.delete(f"{lock.path}/{child}", recursive=True)


def update(client: Any, port: int, holder: str) -> str:
    with socket.create_connection(("127.0.0.1", port)) as connection, connection.makefile() as replies:
        reply = "more"
        while reply == "more" and client.state == KazooState.CONNECTED:
            for operation in ("read", "write"):
                connection.sendall(f"{operation} {holder}\n".encode())
                reply = replies.readline().strip()
        return reply


def exit_on_exception(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main() -> None:
    logging.disable(logging.CRITICAL)
    threading.excepthook = exit_on_exception
    if sys.argv[1] == "serve":
        return serve(sys.argv[2])
    servers, path, count, timeout_ms, port, name = sys.argv[2:]
    for _ in range(int(count)):
        arguments = (connect(servers, int(timeout_ms) / 1000), path, int(port), name)
        threading.Thread(target=contend, args=arguments, daemon=True).start()
    sys.stdin.read()


if __name__ == "__main__":
    main()
