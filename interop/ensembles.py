"""Three servers on loopback that can be killed and started again."""

import contextlib
import json
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import peers

# Only a failing run waits this long.
TIMEOUT_S = 300


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {TIMEOUT_S} s until {what}")
        time.sleep(0.2)


def expect(condition: bool, failure: str) -> None:
    if not condition:
        raise AssertionError(failure)


class Ensemble:
    """Its servers are named by their client ports."""

    def __init__(self, kind: str, folder: pathlib.Path, settings: str, properties: Sequence[str] = ()) -> None:
        self.kind, self.folder, self.properties = kind, folder, list(properties)
        self.shell_options: list[str] = []
        first = peers.free_ports(12)
        self.ports = [first, first + 1, first + 2]
        self.servers = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.admin = ",".join(f"127.0.0.1:{port + 9}" for port in self.ports)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        members = "".join(f"server.{n}=127.0.0.1:{port + 3}:{port + 6}\n" for n, port in enumerate(self.ports, 1))
        for number, port in enumerate(self.ports, 1):
            data = folder / str(port)
            data.mkdir()
            (data / "myid").write_text(str(number))
            (data / "zoo.cfg").write_text(
                f"tickTime=1000\ninitLimit=20\nsyncLimit=20\nmaxSessionTimeout=60000\ndataDir={data}\n"
                f"clientPort={port}\nclientPortAddress=127.0.0.1\nmaxClientCnxns=0\npreAllocSize=1024\n"
                f"admin.enableServer={str(kind == 'ox').lower()}\n"
                f"admin.serverAddress=127.0.0.1\nadmin.serverPort={port + 9}\n{members}{settings}"
            )

    def start(self, port: int) -> None:
        args, env = peers.server_command(self.kind, self.folder / str(port) / "zoo.cfg", self.properties)
        with open(self.folder / str(port) / "server.out", "ab") as log:
            self.processes[port] = subprocess.Popen(args, env=env, stdout=log, stderr=log)

    def kill(self, port: int) -> None:
        process = self.processes.pop(port)
        process.kill()
        process.wait()

    def wait_until_serving(self) -> None:
        for port, process in self.processes.items():
            peers.wait_until_serving(port, process)

    def leader(self) -> int:
        """Waits until all running servers serve."""
        modes: dict[int, str] = {}

        def all_serve() -> bool:
            modes.update({port: peers.four_letter_word(port, "srvr") for port in self.processes})
            return all("Mode: " in it for it in modes.values()) and any("Mode: leader" in it for it in modes.values())

        wait_until(all_serve, "all servers serve")
        return next(port for port, mode in modes.items() if "Mode: leader" in mode)

    def shell(self, *command: str) -> dict[str, Any]:
        """The JSON output of a shell command; empty if it fails."""
        args = [str(peers.ox_binary()), *self.shell_options, "cli", "--json", "-server", self.servers, *command]
        done = subprocess.run(args, capture_output=True, text=True, timeout=TIMEOUT_S)
        return json.loads(done.stdout) if done.returncode == 0 else {}

    def print_diagnostics(self) -> None:
        for port in self.ports:
            log = (self.folder / str(port) / "server.out").read_text().splitlines()
            print(f"== server {port}", *log[-20:], peers.four_letter_word(port, "srvr"), sep="\n", file=sys.stderr)


@contextlib.contextmanager
def ensemble(kind: str = "ox", settings: str = "", properties: Sequence[str] = ()) -> Iterator[Ensemble]:
    with tempfile.TemporaryDirectory(prefix="ensemble-") as folder:
        servers = Ensemble(kind, pathlib.Path(folder), settings, properties)
        try:
            for port in servers.ports:
                servers.start(port)
            servers.wait_until_serving()
            yield servers
        finally:
            for port in list(servers.processes):
                servers.kill(port)
