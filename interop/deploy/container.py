"""A container, made of namespaces and a root directory. It has no cgroup and no seccomp filter."""

import contextlib
import itertools
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
from dataclasses import dataclass, field

from network import GATEWAY, wait_until

# What the entry point uses of Docker's default for root, and what changes the root directory.
CAPABILITIES = "-all,+chown,+dac_override,+fowner,+setgid,+setuid,+sys_chroot"
DEVICES = ("/dev/null", "/dev/random", "/dev/urandom")
_numbers = itertools.count()


@dataclass
class Spec:
    root: pathlib.Path
    hostname: str
    namespace: str
    args: list[str]
    env: dict[str, str]
    user: tuple[int, int]
    cwd: str = "/"
    is_read_only: bool = False
    groups: list[str] = field(default_factory=list)
    mounts: dict[str, pathlib.Path] = field(default_factory=dict)


def program(name: str) -> str:
    """Its path on this machine, for use with the container's PATH."""
    return shutil.which(name) or name


class Container:
    def __init__(self, spec: Spec, folder: pathlib.Path) -> None:
        self.name = f"{spec.hostname}.{next(_numbers)}"
        own = folder / self.name
        own.mkdir()
        (own / "resolv.conf").write_text(f"nameserver {GATEWAY}\n")
        (own / "hosts").write_text("127.0.0.1 localhost\n::1 localhost\n")
        binds = {"/etc/resolv.conf": own / "resolv.conf", "/etc/hosts": own / "hosts"}
        binds |= {device: pathlib.Path(device) for device in DEVICES} | spec.mounts
        root = str(spec.root)
        (spec.root / "proc").mkdir(exist_ok=True)
        steps = [["hostname", spec.hostname], ["mount", "--bind", root, root]]
        steps.append(["mount", "-t", "proc", "proc", f"{root}/proc"])
        for at, source in binds.items():
            point = pathlib.Path(root + at)
            (point if source.is_dir() else point.parent).mkdir(parents=True, exist_ok=True)
            if not point.exists():
                point.touch()
            steps.append(["mount", "--bind", str(source), str(point)])
        if spec.is_read_only:
            steps.append(["mount", "-o", "remount,bind,ro", root])
        self.env = {"HOSTNAME": spec.hostname, **spec.env}
        self._user = [f"--setuid={spec.user[0]}", f"--setgid={spec.user[1]}"]
        last = ["exec", "setpriv", "--no-new-privs", f"--bounding-set={CAPABILITIES}", "env", "-i"]
        last += [f"{name}={value}" for name, value in self.env.items()]
        # unshare cannot set further groups.
        with_groups = ["setpriv", f"--reuid={spec.user[0]}", f"--regid={spec.user[1]}"]
        with_groups += ["--groups", ",".join(spec.groups)]
        last += [program("unshare"), f"--root={root}", f"--wd={spec.cwd}"]
        last += [*(with_groups if spec.groups else self._user), *spec.args]
        command = ["nsenter", f"--net=/run/netns/{spec.namespace}", "unshare", "--mount", "--uts", "--pid", "--fork"]
        command += ["sh", "-ec", "\n".join(map(shlex.join, [*steps, last]))]
        self._log = own / "log"
        with self._log.open("w") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(f"{self.name} starts", lambda: self._first_process() or self.process.poll() is not None)

    def _first_process(self) -> int | None:
        """Its process 1, while that runs in the image."""
        with contextlib.suppress(OSError, ValueError):
            pid = int(pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text())
            if os.path.exists(f"/proc/{pid}/root/docker-entrypoint.sh"):
                return pid
        return None

    def log(self) -> str:
        return self._log.read_text()

    def execute(self, *args: str, uid: int | None = None) -> tuple[int, str]:
        """The exit code and the output, as of `docker exec`, or with a uid of `docker exec --user UID:0`."""
        pid = self._first_process()
        assert pid, f"{self.name} has exited:\n{self.log()}"
        command = [program("nsenter"), f"--target={pid}", "--net", "--mount", "--uts", "--pid", "--root", "--wd"]
        command += [*(self._user if uid is None else [f"--setuid={uid}", "--setgid=0"]), *args]
        done = subprocess.run(command, env=self.env, input="", capture_output=True, text=True, timeout=120)
        return done.returncode, done.stdout + done.stderr

    def stop(self, how: signal.Signals, timeout: float) -> int:
        """The exit code."""
        if self.process.poll() is None and (pid := self._first_process()):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, how)
        try:
            return self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            return self.stop(signal.SIGKILL, timeout)


def print_logs(folder: pathlib.Path) -> None:
    for log in sorted(folder.glob("*/log"), key=lambda path: path.stat().st_mtime)[-8:]:
        print(f"--- {log.parent.name}", *log.read_text().splitlines()[-30:], sep="\n")
