"""Runs Session.java with the client of each other release, against the Java server and against Oxkeeper.

Start it with run.sh. Exit code: 0 the outputs are equal, 1 they differ or a session failed, 2 a peer is missing.
"""

import difflib
import pathlib
import signal
import subprocess
import sys

import peers

RELEASES = ("3.4", "3.5", "3.6", "3.7", "3.8", "3.10")
NO_LOG = "-Doxkeeper.interop.log=OFF"


def client_jars(release: str) -> list[pathlib.Path]:
    """The release's own jars, the client's first."""
    folders = [peers.peer_dir("releases"), peers.peer_dir("migration")]
    jars = sorted(jar for folder in folders for jar in folder.glob(f"zookeeper*-{release}.*.jar"))
    if not jars:
        raise peers.PeerMissing(f"the client of ZooKeeper {release} is missing: run interop/releases/run.sh")
    return jars


def session(kind: str, release: str) -> list[str]:
    """The lines that a session prints."""
    java = peers.peer_dir("java")
    libraries = [jar for jar in (java / "lib").glob("*.jar") if not jar.name.startswith("zookeeper")]
    class_path = [peers.peer_dir("releases") / "classes", java / "conf", *client_jars(release), *libraries]
    lines = []
    with peers.Server(kind) as server:
        command = ["java", NO_LOG, "-cp", ":".join(map(str, class_path)), "Session", f"127.0.0.1:{server.port}"]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as client:
            assert client.stdout is not None
            try:
                for line in client.stdout:
                    lines.append(line.rstrip("\n"))
                    if lines[-1] == "@restart":
                        server.restart()
            except BaseException:
                client.kill()
                raise
    if client.returncode != 0:
        raise RuntimeError(f"the {release} client failed on {kind} after {lines[-3:]}")
    return lines


def main() -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    code = 0
    try:
        for release in RELEASES:
            expected, found = session("java", release), session("ox", release)
            difference = list(difflib.unified_diff(expected, found, "java", "ox", lineterm=""))
            verdict = "DIFFERENT" if difference else "equal"
            print(*difference, f"{client_jars(release)[0].stem}: {len(expected)} lines, {verdict}", sep="\n")
            code |= bool(difference)
    except peers.PeerMissing as missing:
        print(missing, file=sys.stderr)
        return 2
    return code


if __name__ == "__main__":
    sys.exit(main())
