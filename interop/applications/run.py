"""Runs Kafka or HBase on three servers whose leader is killed under load. Start it with run.sh.

No session of the application may be lost. Then its elected process is killed together with the leader, and another
must take over. At the end every acknowledged record and metadata change must be there.

Exit code: 0 passed, 1 failed, 2 a peer is missing.
"""

import argparse
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

import peers
from application import SESSION_TIMEOUT_MS, Application
from ensembles import TIMEOUT_S, ensemble, expect, wait_until
from hbase_cluster import HBase
from kafka_cluster import Kafka

APPLICATIONS: dict[str, type[Application]] = {"kafka": Kafka, "hbase": HBase}


def wait_for_progress(application: Application, load: subprocess.Popen[str]) -> None:
    """Returns when writes and metadata changes that began after this call have succeeded."""

    def counts() -> list[int]:
        assert load.stdin is not None and load.stdout is not None
        application.check_running()
        print(file=load.stdin, flush=True)
        line = load.stdout.readline()
        expect(bool(line), "the load has ended")
        return [int(count) for count in line.split()]

    records, changes = counts()
    wait_until(lambda: counts()[0] >= records + 1000, "records are written")
    wait_until(lambda: counts()[1] >= changes + 2, "metadata is changed")


def check(application: Application, kills: int) -> str:
    servers = application.ensemble
    application.start()
    wait_until(lambda: len(application.worker_sessions()) == application.workers, "all workers are registered")
    load = application.start_load()
    wait_for_progress(application, load)
    workers, elected = application.worker_sessions(), application.owner(application.elected_path)
    expect(elected is not None and None not in workers.values(), f"sessions are missing: {elected}, {workers}")

    for _ in range(kills):
        leader = servers.leader()
        servers.kill(leader)
        wait_for_progress(application, load)
        servers.start(leader)
    # A session that did not come back would end in this time.
    time.sleep(SESSION_TIMEOUT_MS / 1000 + 2)
    expect(application.worker_sessions() == workers, "a worker has lost its session")
    expect(application.owner(application.elected_path) == elected, "the elected process has lost its session")

    leader = servers.leader()
    application.kill_elected()
    servers.kill(leader)
    wait_until(lambda: application.owner(application.elected_path) not in (None, elected), "another process is elected")
    wait_until(lambda: len(application.worker_sessions()) == application.workers - 1, "the killed worker is gone")
    servers.start(leader)
    wait_for_progress(application, load)

    output = load.communicate(timeout=TIMEOUT_S)[0]
    expect(load.returncode == 0, "the check of the data has failed")
    records, changes = output.split()
    return f"{records} records and {changes} metadata changes survived {kills + 1} leader kills and a failover"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("application", choices=APPLICATIONS)
    parser.add_argument("server", nargs="?", choices=peers.KINDS, default="ox")
    parser.add_argument("--kills", type=int, default=5, help="leader kills before the failover (default: 5)")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        with ensemble(args.server) as servers, tempfile.TemporaryDirectory(prefix=f"{args.application}-") as folder:
            application = APPLICATIONS[args.application](servers, pathlib.Path(folder))
            try:
                print(f"{args.application}: {check(application, args.kills)}")
            except (AssertionError, subprocess.TimeoutExpired):
                servers.print_diagnostics()
                application.print_diagnostics()
                raise
            finally:
                for name in list(application.processes):
                    application.kill(name)
    except peers.PeerMissing as missing:
        print(missing, file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
