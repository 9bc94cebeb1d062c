"""Runs Apache Curator's own tests against a server; `--help` has the options."""

import functools
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))

import peers  # noqa: E402
import suites  # noqa: E402
from apache import inventory  # noqa: E402

# The slowest class takes four minutes, most of them waiting.
LIMIT_S = 480


def class_path(patched, kind):
    """What stands in the place of Curator's class comes first, and only with our server."""
    curator, runner = peers.peer_dir("curator"), peers.peer_dir("apache") / "runner"
    folders = [runner] if kind == "java" else [curator / "ox", runner]
    libraries = f"{peers.java_class_path()}:{curator}/lib/*"
    patch_races(patched, libraries)
    return ":".join([patched, *map(str, folders), libraries])


def patch_races(folder: str, libraries: str) -> None:
    """Writes the corrected tests into `folder`. Both servers run with them."""
    sources = map(str, (HERE / "races").rglob("*.java"))
    for command in (["javac", "-proc:none", "-cp", libraries, "-d", folder, *sources],
                    ["java", "-cp", f"{folder}:{libraries}", "oxkeeper.interop.PatchRaces", folder]):
        if subprocess.run(command).returncode:
            raise peers.PeerMissing(f"{command[0]} failed on {HERE / 'races'}: see its errors above")


def properties(_kind, folder, port_range):
    ports = suites.ports_of(port_range)
    return {
        "java.io.tmpdir": folder,
        "build.test.dir": folder,
        "oxkeeper.firstPort": ports.start,
        "oxkeeper.portCount": len(ports),
    }


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="curator-patched-") as patched_tests:
        patched_class_path = functools.partial(class_path, patched_tests)
        suite = suites.Suite("curator", HERE, "org.apache.curator", LIMIT_S, patched_class_path, properties)
        inventory.check(suite)
        sys.exit(suites.main(suite))
