"""Servers that are started as zkServer.sh starts them: detached, with a pid file."""

import contextlib
import os
import pathlib
import shlex
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Sequence

import peers
from ensembles import TIMEOUT_S, expect, wait_until

QUICK_JVM = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


class Daemon:
    def __init__(self, folder: pathlib.Path, settings: str = "", my_id: int = 0) -> None:
        self.port, self.data = peers.free_ports(1), folder / f"server{my_id}"
        self.config, self.pid_file = self.data / "zoo.cfg", self.data / "zookeeper_server.pid"
        self.data.mkdir()
        if my_id:
            (self.data / "myid").write_text(str(my_id))
        self.config.write_text(
            f"tickTime=1000\ninitLimit=30\nsyncLimit=20\nmaxSessionTimeout=120000\ndataDir={self.data}\n"
            f"clientPort={self.port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n"
            f"preAllocSize=1024\nsnapCount=1000\n4lw.commands.whitelist=*\n{settings}"
        )

    def java_command(self, version: str = "", flags: Sequence[str] = ()) -> str:
        """A line for sh. Without a version, it runs the release of the other tests."""
        libraries = list((peers.peer_dir("java") / "lib").glob("*.jar"))
        if version:
            libraries = [jar for jar in libraries if not jar.name.startswith("zookeeper-")]
            libraries += peers.peer_dir("migration").glob(f"zookeeper*-{version}.*.jar")
        path = ":".join(map(str, [peers.peer_dir("java") / "conf", *libraries]))
        return self.detached(["java", *QUICK_JVM, "-cp", path, *flags, peers.JAVA_MAIN, str(self.config)])

    def detached(self, args: list[str]) -> str:
        return f"setsid {shlex.join(args)} </dev/null >>{self.data}/server.out 2>&1 & echo $! >{self.pid_file}"

    def start(self, command: str) -> None:
        subprocess.run(["sh", "-c", command], check=True, cwd=self.data)

    def pid(self) -> int:
        return int(self.pid_file.read_text())

    def srvr(self) -> str:
        return str(peers.four_letter_word(self.port, "srvr"))

    def wait_until_serving(self) -> None:
        wait_until(lambda: "Mode: " in self.srvr(), f"{self.data.name} serves")

    def expect_kind(self, kind: str) -> None:
        self.wait_until_serving()
        expect(("oxkeeper" in self.srvr()) == (kind == "ox"), f"{kind} should run: {self.srvr()}")

    def migrate_command(self, action: str, *options: str) -> list[str]:
        asks = [] if action == "check" else ["--yes"]
        return [str(peers.ox_binary()), "migrate", action, str(self.config), *asks, *options]

    def migrate(self, action: str, *options: str, code: int = 0, text: str = "") -> str:
        done = subprocess.run(self.migrate_command(action, *options), capture_output=True, text=True, timeout=TIMEOUT_S)
        output = done.stdout + done.stderr
        expect(done.returncode == code and text in output, f"{action} {options}: {done.returncode}, {output}")
        return output


def kill(pid_file: pathlib.Path) -> None:
    pid = int(pid_file.read_text())
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
    wait_until(lambda: not os.path.exists(f"/proc/{pid}"), "the server has exited")


def members(folder: pathlib.Path, roles: Sequence[str]) -> list[Daemon]:
    first = peers.free_ports(2 * len(roles))
    lines = [f"server.{n + 1}=127.0.0.1:{first + 2 * n}:{first + 2 * n + 1}:{role}\n" for n, role in enumerate(roles)]
    return [Daemon(folder, "".join(lines), n + 1) for n in range(len(roles))]


@contextlib.contextmanager
def workspace() -> Iterator[pathlib.Path]:
    """Leaving it kills the servers, and prints their logs after a failure."""
    with tempfile.TemporaryDirectory(prefix="migrate-") as name:
        folder = pathlib.Path(name)
        folder.chmod(0o755)
        os.environ["XDG_STATE_HOME"] = str(folder / "state")
        try:
            yield folder
        except BaseException:
            for log in sorted(folder.glob("*/server.out")):
                print(f"== {log}", *log.read_text(errors="replace").splitlines()[-25:], sep="\n")
                print(subprocess.getoutput(shlex.join(["ls", "-l", f"{log.parent}/version-2"])))
            raise
        finally:
            for pid_file in folder.glob("*/zookeeper_server.pid"):
                kill(pid_file)
