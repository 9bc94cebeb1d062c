"""A Helm release under test: what the tests do to it, and what has to hold afterwards."""

import contextlib
import json
import shutil
import time
import urllib.request
from collections.abc import Iterator
from signal import SIGKILL
from typing import Any

from api_server import RealCluster
from load import Load
from network import in_background, wait_until
from node import HTTP, Object
from simulated import SimulatedCluster

# How long servers get to do what they must not do. A slow machine can only miss a fault.
OBSERVATION_SECONDS = 4


class Release:
    def __init__(self, cluster: SimulatedCluster | RealCluster) -> None:
        self.cluster, self.node, self.network = cluster, cluster.node, cluster.node.network
        self.values: Object = {}

    def upgrade(self, **changes: object) -> None:
        self.values |= changes
        self.cluster.upgrade(self.values)

    @contextlib.contextmanager
    def upgrading(self, **changes: object) -> Iterator[None]:
        """Helm waits for its hooks meanwhile."""
        has_succeeded = []

        def upgrade() -> None:
            self.upgrade(**changes)
            has_succeeded.append(True)

        helm = in_background(upgrade)
        yield
        helm.join()
        assert has_succeeded

    def assert_refused(self, **changes: object) -> None:
        """The health check fails the upgrade before it touches a pod."""
        running = {name: pod for name, pod in self.node.servers().items() if pod.is_ready}
        try:
            self.cluster.upgrade(self.values | changes | {"memberJobs": {"healthTimeoutSeconds": 3}})
        except RuntimeError as error:
            assert "zk-health" in str(error), error
        else:
            raise AssertionError(f"{changes} was accepted")
        assert "is not ready" in self.job_log("health"), self.job_log("health")
        assert running.items() <= self.node.servers().items(), "a pod was replaced"

    def job_log(self, job: str) -> str:
        """The output of the job's newest pod, which Helm may have deleted."""
        logs = sorted(self.node.folder.glob(f"zk-{job}-*/log"), key=lambda path: path.stat().st_mtime)
        return logs[-1].read_text() if logs else ""

    def uninstall(self) -> None:
        self.cluster.uninstall()
        wait_until("the pods are gone", lambda: not self.node.servers())

    def members(self, pod: str) -> Object:
        """Empty if the pod does not answer."""
        try:
            address, container = self.node.pods[pod].address, self.node.pods[pod].container
            if not (address and container):
                return {}
            login = {"Authorization": f"digest super:{container.env['ZOO_SUPER_PASSWORD']}"}
            request = urllib.request.Request(f"http://{address}:8080/members", headers=login)
            return json.load(HTTP.open(request, timeout=30))
        except (KeyError, OSError):
            return {}

    def wait_running(self, *pods: str) -> None:
        wait_until(f"{pods} run", lambda: all(self.members(pod) for pod in pods))

    def assert_no_leader(self, *pods: str) -> None:
        self.wait_running(*pods)
        end = time.monotonic() + OBSERVATION_SECONDS
        while time.monotonic() < end:
            assert not any(self.node.pods[pod].is_ready for pod in pods), f"{pods} have elected a leader"
            time.sleep(0.1)

    def check(self, what: str, load: Load) -> None:
        """The voters are exactly the pods, and they have one leader and all writes."""
        count = self.values["replicaCount"]
        roles = ["follower"] * (count - 1) + ["leader"]

        def is_settled() -> bool:
            assert not self.node.failures, self.node.failures[0]
            if not self.cluster.is_rolled_out():
                return False
            lists = [self.members(pod).get("members", []) for pod in self.node.servers()]
            return all(
                [(it["id"], it["voter"]) for it in members] == [(id, True) for id in range(1, count + 1)]
                and sorted(it["role"] for it in members) == roles
                for members in lists
            )

        wait_until(f"the ensemble settles: {what}", is_settled)
        load.check()
        print(f"{time.strftime('%T')} {what}: {count} voters, {len(load.acknowledged)} writes")

    @contextlib.contextmanager
    def crashed(self, *names: str) -> Iterator[None]:
        """The pods are killed, and their successors start after the block."""
        pods = [self.node.pods[name] for name in names]
        self.node.held |= set(names)
        for pod in pods:
            pod.stop(SIGKILL)
        wait_until("the pods are killed", lambda: all(pod.has_ended() for pod in pods))
        yield
        self.node.held -= set(names)

    def grow_while_cut_off(self, count: int) -> None:
        """Scales up from one server, which the new pods cannot find at first."""
        new = {f"zk-{ordinal}" for ordinal in range(1, count)}
        self.node.held = new
        with self.upgrading(replicaCount=count):
            wait_until("the pods are created", lambda: new <= self.node.servers().keys())
            self.network.hidden, self.node.held = {"zk-0"}, set()
            self.assert_no_leader(*new)
            self.network.hidden = set()

    def install_in_order(self, order: tuple[int, ...], **values: object) -> None:
        self.node.held = {f"zk-{ordinal}" for ordinal in order}
        with self.upgrading(replicaCount=len(order), **values):
            for ordinal in order:
                self.node.held.remove(f"zk-{ordinal}")
                self.wait_running(f"zk-{ordinal}")


@contextlib.contextmanager
def under_load(release: Release, port: int = 2181, **options: Any) -> Iterator[Load]:
    """Ends with the release and its volumes removed."""
    load = Load(release.node, port, **options)
    yield load
    load.stop()
    release.uninstall()
    release.values = {}
    shutil.rmtree(release.node.claim(""))
