"""Runs the Helm chart's pods under load. No acknowledged write may be lost, and Helm is the only tool.

By default the controllers are simulated. --full takes a real API server with its controllers, and
adds the slow cases. Further arguments name the tests to run. OXKEEPER_TEST_LOGS names a folder for
the logs of all containers.
"""

import contextlib
import itertools
import json
import os
import pathlib
import shutil
import sys
import tempfile
import urllib.error
import urllib.request
from collections.abc import Callable

import chart_values
from api_server import RealCluster
from certificates import Certificates
from container import print_logs
from kazoo.exceptions import KazooException
from load import connected
from network import run, wait_until
from node import HTTP, Node, Object, project
from peers import ox_binary
from release import Release, under_load
from simulated import SimulatedCluster

IS_FULL = "--full" in sys.argv
BACKUP = {"enabled": True, "to": "/backup/zk", "existingClaim": "backup"}
REPAIR = {"skipHealthCheck": True}


def rendered_values(_: Release) -> None:
    chart_values.check_all()


def life_cycle(release: Release) -> None:
    node, network = release.node, release.network
    with under_load(release) as load:
        release.install_in_order((2, 1, 0), backup=BACKUP)
        release.check("first start", load)
        check_admin_port(release)

        untouched = node.servers()
        for count in (5, 3):
            release.upgrade(replicaCount=count)
            release.check("scaled", load)
        assert node.servers() == untouched, "scaling has restarted a server"

        release.upgrade(podAnnotations={"revision": "2"})
        release.check("rolling restart", load)
        assert not set(node.servers().values()) & set(untouched.values())

        with release.crashed("zk-0"):
            release.assert_refused(podAnnotations={"revision": "3"})
        release.check("refused to restart a second pod", load)

        for pod in ("zk-0", "zk-1", "zk-2") if IS_FULL else ("zk-0",):
            with release.crashed(pod):
                node.wipe(pod)
            release.check(f"{pod} with an empty volume", load)

        with release.crashed(*node.servers()):
            network.lag = 30 if IS_FULL else 2
        release.check("new addresses, and names that resolve late", load)
        network.lag = 0

        release.upgrade(replicaCount=1)
        release.check("scaled", load)
        # With volumes from before, zk-1 and zk-2 would be a quorum of three.
        release.grow_while_cut_off(3)
        release.check("scaled onto old volumes", load)

        release.cluster.run_cron_job("zk-backup")
        command = [ox_binary(), "restore", "--from", node.claim("backup") / "zk"]
        restored = run(*command, "--data-dir", node.folder / "restored", "--dry-run", "--json")
        assert json.loads(restored)["nodes"] >= len(load.checked), restored


def status_of(request: urllib.request.Request) -> int:
    try:
        return int(HTTP.open(request, timeout=60).status)
    except urllib.error.HTTPError as error:
        return error.code


def check_admin_port(release: Release) -> None:
    pod = release.node.pods["zk-0"]
    routes = [("POST", "members/transfer-leader"), ("POST", "members/reconfig?leaving=3"), ("GET", "commands/snapshot")]
    for (method, route), credentials in itertools.product(routes, ("ip", "digest made:up", "digest super:wrong")):
        url, headers = f"http://{pod.address}:8080/{route}", {"Authorization": credentials}
        status = status_of(urllib.request.Request(url, headers=headers, method=method))
        assert status == 403, f"{route} with {credentials}: {status}"
    assert pod.container
    for command in ("oxkeeper backup --to /tmp/backup", "zkServer.sh status"):
        code, output = pod.container.execute(*command.split())
        assert code == 0, output
    # The notes forward this port.
    code, output = pod.container.execute("oxkeeper", "console")
    assert code == 0 and "http://localhost:8080/console/#sign-in=" in output, output
    status = status_of(urllib.request.Request(f"http://{pod.address}:8080/api/node?path=/"))
    assert status == 401, f"a node without a login: {status}"


def first_start_in_any_order(release: Release) -> None:
    for order in itertools.permutations(range(3)):
        with under_load(release) as load:
            release.install_in_order(order)
            release.check(f"first start in the order {order}", load)
    with under_load(release) as load:
        release.network.lag = 30
        release.upgrade(replicaCount=3)
        release.check("first start with names that resolve 30 s late", load)
        release.network.lag = 0


def scaling_with_faults(release: Release) -> None:
    node = release.node
    with under_load(release) as load:
        release.upgrade(replicaCount=1)
        release.check("first start", load)
        release.grow_while_cut_off(3)
        release.check("new pods that could not find the ensemble", load)

        release.upgrade(replicaCount=5, podAnnotations={"revision": "2"})
        release.check("scaled during a rolling restart", load)
        release.cluster.roll_back()
        release.values |= {"replicaCount": 3, "podAnnotations": {}}
        release.check("rolled back", load)

        with release.crashed("zk-1"):
            release.upgrade(replicaCount=5, memberJobs=REPAIR)
        release.check("scaled while a server was down", load)
        with release.crashed("zk-3", "zk-4"):
            release.upgrade(replicaCount=1, memberJobs={})
        release.check("scaled while two servers were down", load)
        # The volumes of those two still list five voters.
        release.grow_while_cut_off(5)
        release.check("scaled onto old volumes", load)

        with release.crashed("zk-0", "zk-1"):
            try:
                release.cluster.upgrade(release.values | {"replicaCount": 3, "memberJobs": REPAIR})
            except RuntimeError:
                load.wait_for_progress()
            else:
                raise AssertionError("three voters of which two are down were accepted")
        release.check("refused to lose the quorum", load)

        release.uninstall()
        release.upgrade(replicaCount=3)
        release.check("installed again with fewer servers", load)

        with release.crashed("zk-2"):
            with release.crashed("zk-0", "zk-1"):
                node.wipe("zk-0")
                node.wipe("zk-1")
            release.assert_no_leader("zk-0", "zk-1")
        # What only the two had is lost with their volumes.
        wait_until("the pods are ready", release.cluster.is_rolled_out)
        with connected(f"{node.pods['zk-0'].address}:2181") as client:
            assert client.exists(f"/{next(iter(load.acknowledged))}")


def upgrades_wait_for_health(release: Release) -> None:
    node = release.node
    with under_load(release) as load:
        release.upgrade(replicaCount=4)
        release.check("first start", load)

        with release.crashed("zk-1"):
            release.assert_refused(replicaCount=3)
        release.check("refused to remove a voter while one that stays was down", load)
        with release.crashed("zk-3"):
            release.upgrade(replicaCount=3)
        release.check("removed the voter that was down", load)

        others = {name: pod for name, pod in node.servers().items() if name != "zk-0"}
        with contextlib.ExitStack() as upgrade:
            with release.crashed("zk-0"):
                upgrade.enter_context(release.upgrading(podAnnotations={"revision": "2"}))
                wait_until("the hook waits", lambda: "zk-0 is not ready" in release.job_log("health"))
                assert all(pod.is_ready for pod in others.values()), "a second pod was stopped"
        release.check("upgraded once the pod was back", load)
        assert "Healthy for 10s: server 1" in release.job_log("health"), release.job_log("health")

        with release.crashed("zk-2"):
            release.upgrade(podAnnotations={"revision": "3"}, memberJobs=REPAIR)
        release.check("repaired", load)
        with release.crashed(*node.servers()):
            upgrade.enter_context(release.upgrading(podAnnotations={"revision": "4"}, memberJobs={}))
            wait_until("the hook passes", lambda: "No server answers" in release.job_log("health"))
        upgrade.close()
        release.check("upgraded while no server ran", load)


def repeated_changes(release: Release) -> None:
    with under_load(release) as load:
        for revision in range(5):
            for count in (5, 3):
                release.upgrade(replicaCount=count)
                release.check("scaled", load)
            release.upgrade(podAnnotations={"revision": str(revision)})
            release.check("rolling restart", load)


def volumes_of_another_ensemble(release: Release) -> None:
    with under_load(release) as load:
        release.upgrade(replicaCount=5)
        release.check("first start", load)
        release.upgrade(podAnnotations={"revision": "2"})
        release.check("rolling restart", load)
        release.upgrade(replicaCount=3)
        release.check("scaled", load)
        release.uninstall()
        for pod in ("zk-0", "zk-1", "zk-2"):
            release.node.wipe(pod)
        load.acknowledged = {}
        release.upgrade()
        release.check("a new ensemble", load)
        release.upgrade(replicaCount=5)
        release.check("scaled onto volumes of the old ensemble", load)
        release.upgrade(podAnnotations={"revision": "3"})
        release.check("rolling restart", load)


def restore(release: Release) -> None:
    node = release.node
    with under_load(release) as load:
        # The API server validates these too.
        peers: Object = dict.fromkeys(("clientsFrom", "metricsFrom", "adminFrom"), [{"namespaceSelector": {}}])
        release.upgrade(replicaCount=3, backup=BACKUP, antiAffinity="required", networkPolicy=peers)
        release.check("first start", load)
        release.cluster.run_cron_job("zk-backup")
        release.uninstall()
        for pod in ("zk-0", "zk-1", "zk-2"):
            node.wipe(pod)
            run(ox_binary(), "restore", "--from", node.claim("backup") / "zk", "--data-dir", node.claim(f"data-{pod}"))
            run("chown", "-R", "1000:1000", node.claim(f"data-{pod}"))
        load.acknowledged = load.checked.copy()
        release.upgrade()
        release.check("restored", load)


def tls_turned_on(release: Release) -> None:
    Certificates(release)
    with under_load(release) as load:
        release.upgrade(replicaCount=3)
        release.check("first start", load)
        for config in ({"portUnification": True, "sslQuorum": False}, {"portUnification": True}, {}):
            release.upgrade(tls={"existingSecret": "keys", "allowPlaintext": True}, config=config)
            release.check(f"TLS with {config}", load)


def addresses_exchanged(release: Release) -> None:
    with under_load(release) as load:
        release.upgrade(replicaCount=3)
        release.check("first start", load)
        names, addresses = list(release.node.servers()), [pod.address for pod in release.node.servers().values()]
        release.network.lag = 30
        with release.crashed(*names):
            release.network.reserved = dict(zip(names, addresses[1:] + addresses[:1], strict=True))
        release.check("each name points to another server for 30 s", load)
        release.network.lag = 0


def tls(release: Release) -> None:
    keys = Certificates(release)
    options: Object = {"use_ssl": True, "ca": keys.ca, "keyfile": keys.client, "certfile": keys.client}
    with under_load(release, 2281, **options) as load:
        release.upgrade(replicaCount=3, tls={"existingSecret": "keys"}, backup=BACKUP)
        release.check("first start with TLS", load)
        release.upgrade(replicaCount=4)
        release.check("scaled with TLS", load)
        with release.crashed("zk-0"):
            release.assert_refused(podAnnotations={"revision": "2"})
        release.check("refused to restart a second pod with TLS", load)
        release.cluster.run_cron_job("zk-backup")
        pod = release.node.pods["zk-0"]
        with contextlib.suppress(KazooException), connected(f"{pod.address}:2181") as client:
            client.get_children("/")
            raise AssertionError("a client without a certificate was served")
        renewed = keys.issue()
        project(pod.mounts["/tls"], renewed)
        wait_until("the renewed certificate is used", lambda: keys.presented_by(pod.address) == renewed["tls.crt"])


SHORT_TESTS: list[Callable[[Release], None]] = [rendered_values, life_cycle]
ALL_TESTS = [*SHORT_TESTS, first_start_in_any_order, scaling_with_faults, repeated_changes, addresses_exchanged]
ALL_TESTS += [upgrades_wait_for_health, volumes_of_another_ensemble, restore, tls, tls_turned_on]


def main() -> None:
    names = [word for word in sys.argv[1:] if word != "--full"]
    chosen = [{test.__name__: test for test in ALL_TESTS}[name] for name in names]
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as temporary:
        node = Node(pathlib.Path(temporary))
        try:
            release = Release(RealCluster(node) if IS_FULL else SimulatedCluster(node))
            for test in chosen or (ALL_TESTS if IS_FULL else SHORT_TESTS):
                test(release)
                print(f"chart: {test.__name__} ok")
        except BaseException:
            print_logs(node.folder)
            raise
        finally:
            if kept := os.environ.get("OXKEEPER_TEST_LOGS"):
                for log in node.folder.glob("*/log"):
                    shutil.copy(log, f"{kept}/{log.parent.name}.log")


if __name__ == "__main__":
    main()
