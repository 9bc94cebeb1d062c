"""Temporary ZooKeeper-compatible servers for tests, and the failures that an application must survive."""

from __future__ import annotations

import importlib.metadata
import json
import os
import subprocess
from collections.abc import Mapping
from typing import Any

__all__ = ["Error", "Servers", "program"]


class Error(Exception):
    """The servers have not started, or have not done what was asked."""


def program() -> str:
    """The path of the `oxkeeper` program that was installed with this package."""
    for file in importlib.metadata.files("oxkeeper") or []:
        if file.name in ("oxkeeper", "oxkeeper.exe"):
            return os.path.normpath(str(file.locate()))
    raise Error("the program is missing from this package; install the wheel again")


class Servers:
    """One server or an ensemble on free ports. `close`, or the end of this process, removes them.

    Each method returns once the running servers serve again, if they are a majority.
    """

    def __init__(
        self,
        count: int = 1,
        *,
        import_file: str | os.PathLike[str] | None = None,
        import_at: str = "/",
        settings: Mapping[str, object] | None = None,
        tls: bool = False,
    ) -> None:
        """Starts `count` servers with these `settings` of zoo.cfg, and loads a file of `oxkeeper export`."""
        args = ["server"] if count == 1 else ["ensemble", f"--servers={count}"]
        args += ["--temp", *(f"--setting={key}={value}" for key, value in (settings or {}).items())]
        if import_file is not None:
            args += [f"--import={os.fspath(import_file)}", f"--import-at={import_at}"]
        if tls:
            args.append("--tls")
        # In a session of its own, Ctrl-C leaves the servers to the test's teardown.
        pipe = subprocess.PIPE
        self._process = subprocess.Popen(
            [program(), *args], stdin=pipe, stdout=pipe, stderr=pipe, encoding="utf-8", start_new_session=True
        )
        state = self._answer()
        self.address: str = state["servers"]
        """The connect string."""
        self.tls_dir: str | None = state["tls_dir"]
        """With TLS, the folder with a client's `ca.crt`, `tls.crt` and `tls.key`."""

    def __enter__(self) -> Servers:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends the servers and removes their data."""
        if self._process.returncode is None:
            # A forked child may hold the pipe open, so its end alone would not arrive.
            self._process.communicate("quit\n")

    def expire_session(self, session_id: int) -> None:
        """Ends a session as an expiry does. With kazoo, its id is `client.client_id[0]`."""
        self.run("session", "close", "--yes", str(session_id))

    def drop_connections(self) -> None:
        """Closes the connections of all clients. Their sessions stay valid.

        With clients on several servers, one that fails over may be closed a second time.
        """
        self._ask("disconnect")

    def kill(self, server: int = 1) -> None:
        """Kills a server, as a crash does. Servers are numbered from 1."""
        self._ask(f"kill {server}")

    def start(self, server: int = 1) -> None:
        """Starts a killed server again, with its data and its address."""
        self._ask(f"start {server}")

    def restart(self, server: int = 1) -> None:
        """Stops a server in an orderly way, and starts it again."""
        self._ask(f"stop {server}")
        self.start(server)

    def leader(self) -> int:
        """The number of the server that leads, or of the only one."""
        for member in self._ask("status")["members"]:
            if member["role"] in ("leader", "standalone"):
                return int(member["id"])
        raise Error("there is no leader; start a majority of the servers")

    def kill_leader(self) -> int:
        """Kills the leader, and returns its number."""
        leader = self.leader()
        self.kill(leader)
        return leader

    def run(self, *args: str) -> str:
        """Runs a command of `oxkeeper` against these servers, and returns its output."""
        # The caller's variables may name another ensemble, or a login for it.
        variables = {name: value for name, value in os.environ.items() if not name.startswith("OXKEEPER_")}
        variables.pop("CLIENT_JVMFLAGS", None)
        variables["OXKEEPER_SERVERS"] = self.address
        if self.tls_dir:
            variables["OXKEEPER_TLS_DIR"] = self.tls_dir
        done = subprocess.run(
            [program(), *args], env=variables, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8"
        )
        if done.returncode != 0:
            raise Error(done.stderr.strip() or f"oxkeeper has exited with {done.returncode}")
        return done.stdout

    def _ask(self, line: str) -> dict[str, Any]:
        if self._process.poll() is not None:
            raise Error("the servers have ended")
        print(line, file=self._process.stdin, flush=True)
        return self._answer()

    def _answer(self) -> dict[str, Any]:
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        if not line:
            raise Error(self._process.communicate()[1].strip() or "the servers have ended")
        answer: dict[str, Any] = json.loads(line)
        if "error" in answer:
            raise Error(answer["error"])
        return answer
