"""pytest plugin: makes kazoo's own test harness start the server we want.

The harness writes zoo.cfg, JAAS and key store files and runs `java ... QuorumPeerMain zoo.cfg`.
All of that stays as it is, so both servers read the very same files; only the command is
replaced, and the fixed pause after a start by asking the server whether it serves.

Environment: KAZOO_SERVER=java|ox, KAZOO_SERVERS=<how many form the ensemble>,
KAZOO_OUTCOMES=<file that gets "<outcome> TAB <test id>">, KAZOO_PIDS=<file that gets the pid of
every server>.
"""

import os
import select
import subprocess
import threading
import types

import pytest

import peers

KIND = os.environ["KAZOO_SERVER"]
SERVERS = int(os.environ["KAZOO_SERVERS"])
# One server of the harness takes five ports in a row; the next server starts ten further on.
PORTS_PER_SERVER = 10
# Of the servers that this worker runs.
_io_threads = None
_extension_flags = []


def pytest_configure(config):
    # Runs in every xdist worker, so each has its own ports.
    os.environ.update(
        ZOOKEEPER_VERSION="3.9.6",
        ZOOKEEPER_CLASSPATH=peers.java_class_path() if KIND == "java" else "unused",
        ZOOKEEPER_CLUSTER_SIZE=str(SERVERS),
        ZOOKEEPER_PORT_OFFSET=str(peers.free_ports(PORTS_PER_SERVER * SERVERS)),
    )
    _patch_harness()
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(_Outcomes(os.environ["KAZOO_OUTCOMES"]))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """Stops the servers when this class needs other I/O threads or extensions; the harness restarts them."""
    from kazoo.testing import harness

    global _io_threads, _extension_flags
    test_class = item.nodeid.removeprefix("kazoo/tests/").rpartition("::")[0]
    wanted = peers.io_threads(test_class), peers.extension_flags(test_class)
    if KIND == "ox" and wanted != (_io_threads, _extension_flags):
        _io_threads, _extension_flags = wanted
        for server in harness.CLUSTER or []:
            server.stop()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    """Shows what the server printed beside a failed test."""
    from kazoo.testing import harness

    report = yield
    if report.failed and harness.CLUSTER is not None:
        report.sections.append(("server output", "".join(harness.CLUSTER.get_logs())))
    return report


class _WakeEvent(threading.Event):
    """An event that the main thread still sees after another thread has cleared it."""

    def __init__(self) -> None:
        super().__init__()
        self._was_set = threading.Event()

    def set(self) -> None:
        self._was_set.set()
        super().set()

    def wait(self, timeout: float | None = None) -> bool:
        is_main = threading.current_thread() is threading.main_thread()
        return self._was_set.wait(timeout) if is_main else super().wait(timeout)


@pytest.fixture(autouse=True)
def _close_race_in_semaphore_test(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """That test waits for an event of the semaphore, and hangs if the semaphore clears it first."""
    from kazoo.recipe.lock import Semaphore

    if not request.node.nodeid.endswith("test_lock.py::TestSemaphore::test_handle_session_loss"):
        return
    original = Semaphore.__init__

    def init(semaphore: Semaphore, *args: object, **kwargs: object) -> None:
        original(semaphore, *args, **kwargs)
        semaphore.wake_event = _WakeEvent()

    monkeypatch.setattr(Semaphore, "__init__", init)


class _TurnCondition(threading.Condition):
    """Lets the second holder of a lock announce itself only when the main thread waits for that."""

    # The first holder has announced that it has the lock, and then that it is done.
    _BETWEEN_HOLDERS = 2

    def __init__(self) -> None:
        super().__init__()
        self._announcements = 0
        self._is_expected = threading.Event()

    def __enter__(self) -> bool:
        is_main = threading.current_thread() is threading.main_thread()
        if not is_main and self._announcements == self._BETWEEN_HOLDERS:
            self._is_expected.wait()
        return super().__enter__()

    def notify_all(self) -> None:
        self._announcements += 1
        super().notify_all()

    def wait(self, timeout: float | None = None) -> bool:
        if self._announcements == self._BETWEEN_HOLDERS:
            self._is_expected.set()
        return super().wait(timeout)


@pytest.fixture(autouse=True)
def _close_race_in_rw_lock_test(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """That test waits for a moment without a holder, and hangs if the next one has the lock by then."""
    if request.node.nodeid.endswith("test_lock.py::KazooLockTests::test_rw_lock"):
        monkeypatch.setattr(request.cls, "make_condition", _TurnCondition)


@pytest.fixture(autouse=True)
def _close_race_in_refused_login_tests(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Those tests expect start() to report the refusal. It does so only if its request was queued first."""
    from kazoo.protocol.connection import ConnectionHandler

    if not request.node.name.endswith(("invalid_sasl_auth", "invalid_gssapi_auth")):
        return
    original = ConnectionHandler._authenticate_with_sasl

    def authenticate(connection: ConnectionHandler, host: str, timeout: float) -> None:
        # kazoo writes to this socket when it has queued a request.
        select.select([connection._read_sock], [], [], timeout)
        original(connection, host, timeout)

    monkeypatch.setattr(ConnectionHandler, "_authenticate_with_sasl", authenticate)


def _patch_harness():
    from kazoo.testing import common

    common.subprocess = types.SimpleNamespace(Popen=_start_server)
    common.ZookeeperCluster.start = _start_cluster
    common.ManagedZooKeeper.get_logs = _logs


def _start_server(args):
    """Takes the place of subprocess.Popen in the harness."""
    assert args[-2] == peers.JAVA_MAIN, f"not the harness's command: {args}"
    config_path = args[-1]
    properties = [word for word in args if word.startswith("-D")]
    if KIND == "java" and os.environ.get("ZOOKEEPER_JAAS_AUTH") == "digest":
        # Java refuses DIGEST-MD5 otherwise.
        properties.append("-Dzookeeper.fips-mode=false")
    if _io_threads:
        properties.insert(0, peers.io_threads_flag(_io_threads))
    args, env = peers.server_command(KIND, config_path, [*_extension_flags, *properties])
    with open(_output_path(os.path.dirname(config_path)), "ab") as output:
        process = subprocess.Popen(
            args, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT
        )
    with open(os.environ["KAZOO_PIDS"], "a") as pids:
        pids.write(f"{process.pid}\n")
    return process


def _start_cluster(cluster):
    for server in cluster:
        server.run()
    # None of them serves before a quorum runs.
    for server in cluster:
        peers.wait_until_serving(server.client_port, server.process)


def _logs(server, num_lines=100):
    try:
        with open(_output_path(server.working_path), errors="replace") as output:
            return output.readlines()[-num_lines:]
    except FileNotFoundError:
        return []


def _output_path(working_path):
    return os.path.join(working_path, "server.out")


class _Outcomes:
    """Writes the outcome of every test, in the order they end."""

    def __init__(self, path):
        self._file = open(path, "w", buffering=1)

    def pytest_runtest_logreport(self, report):
        # A test counts once: in its call, or where it was stopped before or failed after that.
        if report.when == "call" or report.outcome != "passed":
            name = report.nodeid.removeprefix("kazoo/tests/")
            self._file.write(f"{report.outcome}\t{name}\n")

    @pytest.hookimpl(trylast=True)
    def pytest_unconfigure(self):
        self._file.close()
