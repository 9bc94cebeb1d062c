#!/usr/bin/env python3
"""Runs the programs of docs/guide/connect.md and docs/guide/tests.md, and checks that the pages show them.

The example for pytest needs the wheel, so `cargo xtask dist --check` runs it. Exit code 2: a peer is missing.
"""

import json
import os
import pathlib
import queue
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from typing import Any

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
import peers  # noqa: E402

TIMEOUT_S = 90
PAGES = ["docs/guide/connect.md", "docs/guide/tests.md"]
SHOWN_FILE = re.compile(r"<!-- file: (\S+) -->\n```\w+\n(.*?)```", re.DOTALL)
PROTECT_WORKERS = """
oxkeeper create /workers
printf %s other-secret | oxkeeper access init admin --password-stdin
oxkeeper role grant app --path /workers --permissions cdrw
printf %s secret | oxkeeper user add app --role app --password-stdin
oxkeeper access enable --yes
"""


def check_pages() -> None:
    for page in PAGES:
        blocks = SHOWN_FILE.findall((peers.ROOT / page).read_text())
        assert len(blocks) == 4, f"{page} shows {len(blocks)} files"
        for name, shown in blocks:
            assert shown == (peers.ROOT / name).read_text(), f"{page} differs from {name}"


def run(*args: object, cwd: pathlib.Path = peers.ROOT, env: dict[str, str] | None = None) -> str:
    done = subprocess.run([str(arg) for arg in args], cwd=cwd, env=env, capture_output=True, text=True)
    assert done.returncode == 0, f"{args} has failed:\n{done.stdout}{done.stderr}"
    return done.stdout


def test_and_build(folder: pathlib.Path) -> dict[str, list[object]]:
    """Runs each language's test example, and returns the command of its worker."""
    shutil.copytree(peers.ROOT / "examples", folder, dirs_exist_ok=True)
    java, go = folder / "java", folder / "go"
    run("mvn", "-q", "-B", "test", "dependency:copy-dependencies", cwd=java)
    assert 'tests="1" errors="0"' in (java / "target/surefire-reports/TEST-OrderTest.xml").read_text()
    assert not run("gofmt", "-l", ".", cwd=go), "gofmt would change an example"
    run("go", "vet", cwd=go)
    assert "--- PASS" in run("go", "test", "-v", "-count=1", cwd=go)
    run("go", "build", cwd=go)
    # With the whole workspace, Cargo chooses the features that it has built already.
    assert "1 passed" in run("cargo", "test", "--locked", "--workspace", "--example", "order_test")
    built = run("cargo", "build", "--locked", "--workspace", "--example", "worker", "--message-format=json")
    rust = [path for line in built.splitlines() if (path := json.loads(line).get("executable"))]
    return {
        "Java": ["java", "-cp", f"{java}/target/classes:{java}/target/dependency/*", "Worker"],
        "Python": [peers.peer_dir("kazoo") / "venv/bin/python", folder / "python/worker.py"],
        "Go": [go / "worker"],
        "Rust": [rust[-1]],
    }


def wait_until(what: str, holds: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + TIMEOUT_S
    while not (result := holds()):
        assert time.monotonic() < deadline, f"in vain: {what}"
        time.sleep(0.1)
    return result


def wait_for_line(lines: "queue.Queue[str]", start: str) -> None:
    while not lines.get(timeout=TIMEOUT_S).startswith(start):
        pass


def try_worker(command: list[object], uses_tls: bool) -> None:
    """The worker must log in, keep its session over a disconnect, and register again after an expiry."""
    args = ["oxkeeper", "ensemble", "--temp", *(["--tls"] if uses_tls else [])]
    with subprocess.Popen(args, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as servers:
        assert servers.stdout
        ready = json.loads(servers.stdout.readline())
        env = dict(os.environ, OXKEEPER_SERVERS=ready["servers"], APP_PASSWORD="secret")
        if uses_tls:
            env["OXKEEPER_TLS_DIR"] = ready["tls_dir"]
            run("sh", "-c", "cat tls.key tls.crt > client.pem", cwd=ready["tls_dir"])
        run("sh", "-ec", PROTECT_WORKERS, env=env)

        def registered_session() -> str | None:
            listed = run("oxkeeper", "session", "list", "--user", "app", "--json", env=env)
            sessions = map(json.loads, listed.splitlines())
            return next((session["session"] for session in sessions if session["ephemerals"]), None)

        lines: queue.Queue[str] = queue.Queue()
        worker = subprocess.Popen([str(word) for word in command], env=env, stdout=subprocess.PIPE, text=True)
        try:
            threading.Thread(target=lambda: list(map(lines.put, worker.stdout or [])), daemon=True).start()
            first = wait_until("it registers", registered_session)
            print("disconnect", file=servers.stdin, flush=True)
            assert "error" not in json.loads(servers.stdout.readline())
            wait_for_line(lines, "disconnected")
            assert wait_until("it connects again", registered_session) == first
            run("oxkeeper", "session", "close", first, env=env)
            wait_for_line(lines, "expired")
            wait_until("it registers again", lambda: registered_session() not in (None, first))
        finally:
            worker.kill()
            worker.wait()


def main() -> int:
    check_pages()
    os.environ["PATH"] += f"{os.pathsep}{peers.interop_dir()}/go/bin"
    missing = [program for program in ("mvn", "go") if not shutil.which(program)]
    if missing:
        raise peers.PeerMissing(f"there is no {' and no '.join(missing)} command: run interop/setup.sh java go")
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "bin").mkdir()
        (folder / "bin/oxkeeper").symlink_to(peers.ox_binary())
        os.environ["PATH"] = f"{folder}/bin{os.pathsep}{os.environ['PATH']}"
        for language, command in test_and_build(folder).items():
            for uses_tls in (False, True):
                try_worker(command, uses_tls)
            print(f"{language}: the worker survives a disconnect and an expiry, without and with TLS", flush=True)
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except peers.PeerMissing as why:
        print(f"MISSING examples: {why}", file=sys.stderr)
        sys.exit(2)
