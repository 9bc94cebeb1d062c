"""Runs Apache ZooKeeper's own tests against a server; `--help` has the options."""

import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))

import peers  # noqa: E402
import suites  # noqa: E402
from apache import inventory  # noqa: E402

# As in Apache's own build; some tests log in as super:test.
SUPER_DIGEST = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
# The slowest class, QuorumSSLTest, takes over 15 minutes on a busy machine: it waits for members that must not join.
LIMIT_S = 1500


def class_path(kind):
    """What stands in the place of Apache's classes comes first, and only with our server."""
    apache = peers.peer_dir("apache")
    folders = [apache / "runner"] if kind == "java" else [apache / "ox", apache / "runner"]
    return ":".join([*map(str, folders), peers.java_class_path(), f"{apache}/lib/*"])


def properties(_kind, folder, port_range):
    (folder / "build").mkdir()
    return {
        "build.test.dir": folder / "build",
        "test.data.dir": peers.peer_dir("apache") / "data",
        "test.junit.threads": suites.PORT_RANGES,
        "zookeeper.junit.threadid": port_range,
        "zookeeper.DigestAuthenticationProvider.superDigest": SUPER_DIGEST,
    }


if __name__ == "__main__":
    suite = suites.Suite("apache", HERE, "org.apache.zookeeper", LIMIT_S, class_path, properties)
    inventory.check(suite)
    sys.exit(suites.main(suite))
