"""Shell, library and peer contenders share one lock while faults hit its holders.

Each fault strikes a holder between a read and a write, and lasts until another contender has taken
over. A run passes if

- the resource's record never shows two holders, and tokens only grow;
- the resource had to reject only holders that were frozen whole, and peers that a fault struck: one
  of ours that is cut off, or whose `oxkeeper` is paused or killed, has stopped by itself in time;
- no node is left, although the sessions of the library and the peer are still open.
"""

import asyncio
import contextlib
import os
import signal
import sys

import programs
from cluster import Link, kill_and_restart_leader
from ensembles import Ensemble
from fenced_resource import Hold, Resource
from programs import TIMEOUT_S, eventually, expect, run, running

# Exit codes of shell contenders: done, told to stop, lock lost, not connected in time, killed.
STOP = 3
SHELL_CODES = (0, STOP, 123, 125, -signal.SIGKILL)

# A fault and the kind of contender that it strikes.
Fault = tuple[str, str]


class Contention:
    def __init__(self, ensemble: Ensemble, compat: str, is_fenced: bool, session_timeout_ms: int) -> None:
        self.ensemble, self.compat, self.timeout_ms = ensemble, compat, session_timeout_ms
        self.path = f"/contention/{compat}-{'fenced' if is_fenced else 'unfenced'}"
        self.resource = Resource(is_fenced)
        self.port = 0
        self.links: dict[str, Link] = {}
        self.processes: dict[str, asyncio.subprocess.Process] = {}
        self.frozen: set[Hold] = set()
        # Curator and kazoo have no lease, and rely on fencing after any fault.
        self.struck_peers: set[Hold] = set()

    async def run(self, contenders: int, faults: list[Fault]) -> None:
        server = await asyncio.start_server(self.resource.serve, "127.0.0.1", 0)
        self.port = server.sockets[0].getsockname()[1]
        shells = contenders // 3
        async with contextlib.AsyncExitStack() as stack:
            await self._start_process(stack, "library", contenders // 3)
            await self._start_process(stack, "peer", contenders - 2 * shells)
            loops = [asyncio.create_task(self._shell_loop(f"shell-{number}")) for number in range(shells)]
            stack.callback(lambda: [loop.cancel() for loop in loops])
            await eventually(lambda: self._has_nodes(contenders * 9 // 10), "the contenders have queued")
            for fault in faults:
                await self._inject(*fault)
            self.resource.is_stopping = True
            await asyncio.wait_for(asyncio.gather(*loops), TIMEOUT_S)
            await eventually(self._is_empty, f"no node is left below {self.path}")
            expect([self.processes[name].returncode for name in ("library", "peer")], [None, None], "exit codes")

    def check(self) -> None:
        expect(self.resource.violations(), [], f"violations of {self.path}")
        late = set(self.resource.rejected) - self.frozen - self.struck_peers
        expect([hold.name for hold in late], [], "holders that overlapped with their successor")
        expect(self.frozen - set(self.resource.rejected), set(), "frozen holders that were not fenced")

    async def _link(self, name: str) -> str:
        self.links[name] = Link()
        await self.links[name].open(self.ensemble.ports)
        return self.links[name].servers

    async def _start_process(self, stack: contextlib.AsyncExitStack, name: str, count: int) -> None:
        servers = await self._link(name)
        if name == "library":
            args = [programs.example("fenced_writer"), servers, self.path, self.compat]
        else:
            peer = programs.kazoo() if self.compat == "kazoo" else programs.curator()
            args = [*peer, "contend", servers, self.path]
        args += [str(count), str(self.timeout_ms), str(self.port), name]
        self.processes[name] = await stack.enter_async_context(running(*args))

    async def _shell_loop(self, name: str) -> None:
        args = [programs.oxkeeper(), "lock", "--servers", await self._link(name), "--compat", self.compat]
        args += ["--session-timeout", f"{self.timeout_ms}ms", self.path]
        args += ["--", "bash", str(programs.HERE / "holder.sh"), str(self.port), name]
        code = 0
        while code != STOP:
            async with running(*args, quiet=True) as self.processes[name]:
                code = await self.processes[name].wait()
            expect(code in SHELL_CODES, True, f"exit code {code} of {name}")

    async def _catch(self, kind: str) -> Hold:
        before = len(self.resource.holds)
        try:
            return await asyncio.wait_for(self.resource.catch(lambda name: name.startswith(kind)), TIMEOUT_S)
        except asyncio.TimeoutError:
            others = [hold.name for hold in self.resource.holds[before:]]
            queue = "unknown: the servers do not answer"
            with contextlib.suppress(AssertionError):
                queue = await self._status()
            raise AssertionError(
                f"no {kind} got {self.path} in {TIMEOUT_S} s. It was held by {others}. Queue:\n{queue}"
            ) from None

    async def _inject(self, fault: str, kind: str) -> None:
        hold = await self._catch(kind)
        process = self.processes[hold.name]
        print(f"{self.path}: {fault}, {hold.name}, hold {len(self.resource.holds)}", file=sys.stderr)
        if kind == "peer":
            self.struck_peers.add(hold)
        match fault:
            case "freeze":
                await self._freeze(hold, process.pid)
            case "pause oxkeeper":
                process.send_signal(signal.SIGSTOP)
                await self._await_takeover(hold)
                process.send_signal(signal.SIGCONT)
            case "kill oxkeeper":
                process.kill()
                await self._await_takeover(hold)
            case "cut off":
                self.links[hold.name].is_up.clear()
                await self._await_takeover(hold)
                self.links[hold.name].is_up.set()
            case "kill leader":
                hold.may_proceed.set()
                await kill_and_restart_leader(self.ensemble)
        hold.is_endless = False

    async def _freeze(self, hold: Hold, pid: int) -> None:
        """As when a virtual machine is suspended. The writer wakes up first."""
        pids = [*hold.pids, pid]
        self.frozen.add(hold)
        try:
            for each in reversed(pids):
                os.kill(each, signal.SIGSTOP)
            await self._await_takeover(hold, proceed=False)
            hold.is_endless = False
            hold.may_proceed.set()
            os.kill(pids[0], signal.SIGCONT)
            await asyncio.wait_for(hold.has_written.wait(), TIMEOUT_S)
        finally:
            for each in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(each, signal.SIGCONT)

    async def _await_takeover(self, hold: Hold, proceed: bool = True) -> None:
        async def is_taken_over() -> bool:
            return self.resource.holds[-1].token > hold.token

        if proceed:
            hold.may_proceed.set()
        await eventually(is_taken_over, f"another contender takes over from {hold.name}")

    async def _status(self) -> str:
        return await run(programs.oxkeeper(), "lock", "--status", "--servers", self.ensemble.servers, self.path)

    async def _nodes(self) -> int | None:
        """None while the servers do not answer."""
        with contextlib.suppress(AssertionError):
            return len((await self._status()).splitlines())
        return None

    async def _has_nodes(self, count: int) -> bool:
        await asyncio.sleep(0.4)
        return (await self._nodes() or 0) >= count

    async def _is_empty(self) -> bool:
        return await self._nodes() == 0


FAULTS: list[Fault] = [
    ("freeze", "peer"),
    ("cut off", "library"),
    ("pause oxkeeper", "shell"),
    ("freeze", "library"),
    ("cut off", "shell"),
    ("kill oxkeeper", "shell"),
    ("cut off", "peer"),
    ("freeze", "shell"),
]
KILL_LEADER: list[Fault] = [("kill leader", kind) for kind in ("shell", "library", "peer")]


async def fenced(ensemble: Ensemble, compat: str, contenders: int, faults: list[Fault], timeout_ms: int) -> None:
    contention = Contention(ensemble, compat, True, timeout_ms)
    await contention.run(contenders, faults)
    contention.check()
    print(
        f"ok: {contenders} contenders with {compat}, {len(faults)} faults, {len(contention.resource.holds)} holds: "
        f"never two holders, tokens grow, {len(set(contention.resource.rejected))} stale holders fenced, no node left"
    )


async def unfenced(ensemble: Ensemble, contenders: int, faults: list[Fault], timeout_ms: int) -> None:
    contention = Contention(ensemble, "curator", False, timeout_ms)
    await contention.run(contenders, faults)
    violations = contention.resource.violations()
    expect(any("two holders" in text for text in violations), True, "a violation without fencing")
    print(f"ok: without fencing the same test fails: {violations[0]} (violations: {len(violations)})")


async def check(ensemble: Ensemble, is_full: bool) -> None:
    if is_full:
        faults = [*FAULTS[:3], *KILL_LEADER[:2], *FAULTS[3:], *KILL_LEADER[2:]]
        for compat in ("curator", "kazoo"):
            await fenced(ensemble, compat, 100, faults, 8000)
        await unfenced(ensemble, 100, faults, 8000)
    else:
        await asyncio.gather(
            fenced(ensemble, "curator", 12, [*FAULTS[:3], KILL_LEADER[0]], 5000),
            fenced(ensemble, "kazoo", 9, [FAULTS[0], *FAULTS[4:6]], 5000),
            unfenced(ensemble, 6, [FAULTS[3]], 5000),
        )
