"""Runs the tests that a project publishes for its Java library against a server: each class in a JVM,
a folder and a range of ports of its own. Standard library only.

A suite is a folder with `classes.txt` (a class a line, flags for its JVM, "slow"), `excluded.txt`
(class, TAB, method, TAB, reason) and a `run.py` with the rest.
"""

import argparse
import collections
import concurrent.futures
import os
import pathlib
import queue
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

import peers
from class_archive import ClassArchive

# Marks a class in classes.txt.
SLOW = "slow"
# What the tests' PortAssignment divides among those that run at a time.
FIRST_PORT, LAST_PORT, PORT_RANGES = 11221, 32767, 32
# How often to look whether a class has ended.
LOOK_S = 0.1
# Short runs: what the optimizing compiler costs does not come back.
JVM_FLAGS = ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]

# A suite: its name, its folder, what its class names begin with, how long a class may take, and two
# functions. `class_path` takes the kind of server; `properties` takes the kind, the folder and the number
# of the port range of a run, and gives Java's system properties.
Suite = collections.namedtuple("Suite", "name folder package limit_s class_path properties")
Outcome = collections.namedtuple("Outcome", "word test took_s")

USAGE = """Runs the tests that {name} publishes against a server.

    run.sh [ox|java] [CLASS...] [--quick] [--workers N] [--all] [--verbose]

ox         Oxkeeper (default): the tests get our program where they would start a server in their
           own process
java       the Java server, as the tests' authors run them
CLASS      only these, without "{package}."; default: all of classes.txt
--quick    leaves out the classes that classes.txt calls slow
--workers  how many classes run at a time, each in a JVM of its own (default 6; they mostly wait)
--all      leaves nothing out: what excluded.txt names runs too
--verbose  shows what failed tests and their servers printed

Exit code: 0 when every test passed, 1 when one did not, 2 when the run was not possible.
"""


def main(suite):
    """Exit code of a suite's `run.py`."""
    # As on Ctrl-C: leave through the tidying up.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    args = parse_args(suite)
    try:
        environment = server_environment(args.kind)
        flags = read_classes(suite, args.quick)
        excluded = {} if args.all else read_excluded(suite)
        started = time.monotonic()
        with tempfile.TemporaryDirectory(prefix=f"{suite.name}-classes-") as folder:
            archive = ClassArchive(pathlib.Path(folder), suite.class_path(args.kind))
            run = Run(suite, args, archive, environment, flags, excluded)
            outcomes = run.classes(args.classes or list(flags))
            unsteady = run.failed_again(outcomes)
    except (peers.PeerMissing, OSError) as why:
        print(f"{suite.name}: {why}", file=sys.stderr)
        return 2
    left_out = sum(len(excluded.get(name, [])) for name in args.classes or flags)
    return sum_up(f"{suite.name} on {args.kind}", outcomes, unsteady, left_out, time.monotonic() - started)


def parse_args(suite):
    parser = argparse.ArgumentParser(usage=USAGE.format(name=suite.name, package=suite.package))
    parser.add_argument("kind", nargs="?", choices=peers.KINDS, default="ox")
    parser.add_argument("classes", nargs="*", metavar="CLASS")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--workers", type=int, default=6)
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--verbose", action="store_true")
    return parser.parse_intermixed_args()


def read_lines(path):
    lines = path.read_text().splitlines()
    return [line for line in lines if line.strip() and not line.startswith("#")]


def read_classes(suite, quick):
    """JVM flags by class, in the order in which the classes start."""
    lines = [line.split() for line in read_lines(suite.folder / "classes.txt")]
    return {name: [word for word in words if word != SLOW]
            for name, *words in lines if not (quick and SLOW in words)}


def read_excluded(suite):
    """Methods by class."""
    excluded = {}
    for line in read_lines(suite.folder / "excluded.txt"):
        name, method, _reason = line.split("\t")
        excluded.setdefault(name, []).append(method)
    return excluded


def server_environment(kind):
    if kind == "java":
        return dict(os.environ)
    return {**os.environ, "OXKEEPER_BIN": str(peers.ox_binary())}


class Run:
    """Runs classes, several at a time."""

    def __init__(self, suite, args, archive, environment, flags, excluded):
        self._suite = suite
        self._args = args
        self._archive = archive
        self._environment = environment
        self._flags = flags
        self._excluded = excluded
        self._over = threading.Event()
        self._free_ranges = queue.Queue()
        self._guards = take_port_ranges(args.workers)
        for number in self._guards:
            self._free_ranges.put(number)

    def classes(self, names):
        """Outcomes by class."""
        with concurrent.futures.ThreadPoolExecutor(self._args.workers) as pool:
            try:
                return dict(zip(names, pool.map(self._class, names)))
            except BaseException:
                # Interrupted: what has not begun does not begin, what runs ends now.
                self._over.set()
                raise

    def failed_again(self, outcomes):
        """Classes with a failed test get one more try, one after the other, for diagnosis: the first counts.

        Returns those that passed then."""
        failed = [name for name, all_of_it in outcomes.items() if failures(all_of_it)]
        passed = []
        for name in failed:
            print(f"{self._suite.name}: once more, alone: {name}", flush=True)
            if not failures(self._class(name)):
                passed.append(name)
        return passed

    def _class(self, name):
        port_range = self._free_ranges.get()
        try:
            with tempfile.TemporaryDirectory(prefix=f"{self._suite.name}-run-") as folder:
                return self._class_in(pathlib.Path(folder), port_range, name)
        finally:
            self._free_ranges.put(port_range)

    def _class_in(self, folder, port_range, name):
        started = time.monotonic()
        with self._archive.flags() as classes:
            command = ["java", *JVM_FLAGS, *self._properties(folder, port_range), *self._flags.get(name, []),
                       *classes, "oxkeeper.interop.RunClass",
                       f"{self._suite.package}.{name}", "outcomes", *self._excluded.get(name, [])]
            in_time = self._run_jvm(command, folder, name)
        outcomes = read_outcomes(folder / "outcomes")
        if not in_time:
            outcomes.append(Outcome("failed", f"(ended after {self._suite.limit_s} s)", 0))
        elif not outcomes:
            outcomes.append(Outcome("failed", "(no test ran)", 0))
        self._report(folder, name, outcomes, time.monotonic() - started)
        return outcomes

    def _run_jvm(self, command, folder, name):
        """Whether it ended in time; it and its servers are gone afterwards."""
        deadline = time.monotonic() + self._suite.limit_s
        flags = [peers.io_threads_flag(peers.io_threads(name)), *peers.extension_flags(name)]
        environment = {**self._environment, "SERVER_JVMFLAGS": " ".join(flags)}
        with open(folder / "tests.out", "wb") as output:
            # A process group of its own, so that its servers end with it.
            jvm = subprocess.Popen(command, cwd=folder, env=environment, start_new_session=True,
                                   stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT)
        while jvm.poll() is None:
            if self._over.wait(LOOK_S) or time.monotonic() > deadline:
                os.killpg(jvm.pid, signal.SIGKILL)
                jvm.wait()
                return False
        return True

    def _properties(self, folder, port_range):
        properties = self._suite.properties(self._args.kind, folder, port_range)
        if self._args.kind == "ox":
            properties["oxkeeper.log"] = folder / "servers.out"
        return [f"-D{key}={value}" for key, value in properties.items()]

    def _report(self, folder, name, outcomes, took_s):
        bad = failures(outcomes)
        threads = f", I/O threads: {peers.io_threads(name)}" if self._args.kind == "ox" else ""
        print(f"  {name}: {len(outcomes) - len(bad)} of {len(outcomes)}, {took_s:.0f} s{threads}", flush=True)
        if bad and not self._args.verbose:
            # A flaky failure cannot be looked at later.
            for text in (folder / "tests.out").read_text(errors="replace").split("FAILED ")[1:]:
                print("FAILED", "\n".join(text.splitlines()[:20]), flush=True)
            if (folder / "servers.out").exists():
                lines = (folder / "servers.out").read_text(errors="replace").splitlines()
                print("-- the end of servers.out", *lines[-60:], sep="\n", flush=True)
        if bad and self._args.verbose:
            for path in (folder / "tests.out", folder / "servers.out"):
                if path.exists():
                    print(f"-- {path.name}\n{path.read_text(errors='replace')}", flush=True)


def ports_of(number: int) -> range:
    """The ports of one range, as Apache's tests divide them."""
    size = (LAST_PORT - FIRST_PORT) // PORT_RANGES
    return range(FIRST_PORT + (number - 1) * size, FIRST_PORT + number * size)


def take_port_ranges(count):
    """Numbers of port ranges, with a socket in each: another run at the same time finds it there and
    takes the next range."""
    guards = {}
    for number in range(1, PORT_RANGES + 1):
        guard = socket.socket()
        try:
            guard.bind(("127.0.0.1", ports_of(number).start))
            guards[number] = guard
        except OSError:
            guard.close()
        if len(guards) == count:
            return guards
    raise OSError(f"there are no {count} port ranges free between {FIRST_PORT} and {LAST_PORT}")


def read_outcomes(path):
    if not path.exists():
        return []
    lines = [line.split("\t") for line in path.read_text().splitlines()]
    return [Outcome(word, test, int(took_ms) / 1000) for word, test, took_ms in lines]


def failures(outcomes):
    return [outcome for outcome in outcomes if outcome.word == "failed"]


def sum_up(what, outcomes, unsteady, left_out, took_s):
    every = [outcome for all_of_it in outcomes.values() for outcome in all_of_it]
    words = collections.Counter(outcome.word for outcome in every)
    for name in unsteady:
        print(f"  flaky, passed only when run alone: {name}")
    for name, all_of_it in outcomes.items():
        for outcome in failures(all_of_it):
            print(f"  failed: {name} {outcome.test}")
    print(f"{what}: {words['passed']} passed, {words['failed']} failed, "
          f"{words['skipped']} skipped by their authors, {left_out} excluded; "
          f"{len(outcomes)} classes, {took_s:.0f} s")
    return 1 if words["failed"] else 0
