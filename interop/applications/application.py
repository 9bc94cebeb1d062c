"""The processes of a Java application that depends on an ensemble."""

import abc
import pathlib
import subprocess
import sys
from collections.abc import Sequence

import peers
from ensembles import Ensemble

# Several JVMs share few cores, and are not measured.
JVM_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx768m", "-Djava.net.preferIPv4Stack=true"]
# Long enough for a JVM on a busy machine.
SESSION_TIMEOUT_MS = 20_000


class Application(abc.ABC):
    peer: str
    # The ephemeral node of the elected process, and the parent of those of all workers.
    elected_path: str
    workers_path: str
    workers: int

    def __init__(self, ensemble: Ensemble, folder: pathlib.Path) -> None:
        self.ensemble, self.folder = ensemble, folder
        self.processes: dict[str, subprocess.Popen[str]] = {}

    @abc.abstractmethod
    def start(self) -> None:
        """Starts all servers of the application."""

    @abc.abstractmethod
    def start_load(self) -> subprocess.Popen[str]:
        """Starts the subclass of Load.java."""

    @abc.abstractmethod
    def kill_elected(self) -> None:
        """Kills the elected process and one worker, which may be the same."""

    def java(self, name: str, args: Sequence[str], is_piped: bool = False) -> subprocess.Popen[str]:
        own = peers.peer_dir(self.peer)
        command = ["java", *JVM_FLAGS, "-cp", f"{self.folder}:{own}/classes:{own}/lib/*", *args]
        with open(self.folder / f"{name}.log", "a") as log:
            self.processes[name] = subprocess.Popen(
                command,
                cwd=self.folder,
                stdin=subprocess.PIPE if is_piped else subprocess.DEVNULL,
                stdout=subprocess.PIPE if is_piped else log,
                stderr=log,
                text=True,
            )
        return self.processes[name]

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def check_running(self) -> None:
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise AssertionError(f"{name} has ended with code {process.returncode}")

    def owner(self, path: str) -> str | None:
        """The session that owns an ephemeral node."""
        return self.ensemble.shell("stat", path).get("stat", {}).get("ephemeralOwner")

    def worker_sessions(self) -> dict[str, str | None]:
        self.check_running()
        names = self.ensemble.shell("ls", self.workers_path).get("children", [])
        return {name: self.owner(f"{self.workers_path}/{name}") for name in names}

    def print_diagnostics(self) -> None:
        for log in sorted(self.folder.glob("*.log")):
            print(f"== {log.stem}", *log.read_text(errors="replace").splitlines()[-30:], sep="\n", file=sys.stderr)
