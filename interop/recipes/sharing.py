"""Our commands share locks, elections, counters and services with Curator and kazoo."""

import asyncio
import contextlib
import json
from collections.abc import AsyncIterator

import programs
from programs import TIMEOUT_S, eventually, expect, run, running

# Our options, the peer's lock, and whether the two exclude each other.
CURATOR_LOCKS = [
    ([], "mutex", True),
    (["--shared"], "read", False),
    (["--shared"], "write", True),
    (["--write"], "read", True),
    (["--write"], "write", True),
]
KAZOO_LOCKS = [([], "mutex", True), ([], "read", True), (["--shared"], "read", False), (["--shared"], "write", True)]
TIMED_OUT = 124


class Pair:
    """Our program and one peer on the same servers."""

    def __init__(self, servers: str, compat: str, peer: asyncio.subprocess.Process) -> None:
        self.servers, self.compat, self.peer = servers, compat, peer

    def command(self, name: str, *args: str) -> list[str]:
        compat = ["--compat", self.compat] if name in ("lock", "elect") else []
        return [programs.oxkeeper(), name, "--servers", self.servers, *compat, *args]

    async def ask(self, line: str) -> str:
        assert self.peer.stdin and self.peer.stdout
        self.peer.stdin.write(f"{line}\n".encode())
        return (await asyncio.wait_for(self.peer.stdout.readline(), TIMEOUT_S)).decode().strip()

    async def expect(self, line: str, answer: str) -> None:
        expect(await self.ask(line), answer, f"{self.compat}'s answer to '{line}'")

    @contextlib.asynccontextmanager
    async def holding(self, name: str, *args: str) -> AsyncIterator[None]:
        async with running(*self.command(name, *args, "--", "sh", "-c", "echo held; cat"), quiet=True) as process:
            assert process.stdout
            expect(await asyncio.wait_for(process.stdout.readline(), TIMEOUT_S), b"held\n", "our command")
            yield
            await process.communicate(b"")

    async def check_lock(self, options: list[str], kind: str, excludes: bool) -> None:
        path = f"/sharing/{self.compat}/{kind}{''.join(options)}"
        async with self.holding("lock", *options, path):
            await self.expect(f"{'try' if excludes else 'take'} {kind} {path}", str(not excludes).lower())
            await self.expect("release", "true")
        await self.expect(f"take {kind} {path}", "true")
        holder = json.loads(await run(*self.command("lock", "--status", "--json", path)))
        expect((holder["role"], bool(holder["host"])), ("holder", True), "the status of the peer's lock")
        timeout, code = ("0", TIMED_OUT) if excludes else ("60s", 0)
        await run(*self.command("lock", *options, "--timeout", timeout, path, "--", "true"), code=code)
        await self.expect("release", "true")

    async def check_election(self) -> None:
        path = f"/sharing/{self.compat}/election"
        async with running(*self.command("elect", "--observe", path), quiet=True) as observer:
            assert observer.stdout
            async with self.holding("elect", "--id", "ours", path):
                await self.expect(f"leader {path}", "ours")
                await self.expect(f"try election {path}", "false")
                expect(await asyncio.wait_for(observer.stdout.readline(), TIMEOUT_S), b"ours\n", "the leader")
            await self.expect(f"take election {path}", "true")
            expect(await asyncio.wait_for(observer.stdout.readline(), TIMEOUT_S), b"peer\n", "the next leader")
        await self.expect("release", "true")

    async def check_semaphore(self) -> None:
        async with self.holding("lock", "--permits", "2", "/sharing/permits"):
            await self.expect("take permit /sharing/permits", "true")
            await self.expect("try permit /sharing/permits", "false")
            third = self.command("lock", "--permits", "2", "--timeout", "0", "/sharing/permits", "--", "true")
            await run(*third, code=TIMED_OUT)
        await self.expect("release", "true")

    async def check_discovery(self) -> None:
        await self.expect("register web", "true")
        expect(await run(*self.command("discover", "web")), "java.example:7\n", "what Curator registered")

        async def sees_both() -> bool:
            return await self.ask("discover web") == "java.example:7 DYNAMIC true,ours.example:8 DYNAMIC true"

        async with self.holding("register", "--address", "ours.example:8", "web"):
            await eventually(sees_both, "Curator discovers what we registered")
        await self.expect("discover web", "java.example:7 DYNAMIC true")

    async def check_counter(self) -> None:
        await self.expect("increment /sharing/id", "1")
        expect(await run(*self.command("id", "next", "/sharing/id")), "2\n", "our id")
        await self.expect("increment /sharing/id", "3")


async def with_curator(servers: str) -> None:
    async with running(*programs.curator(), "serve", servers) as peer:
        pair = Pair(servers, "curator", peer)
        for case in CURATOR_LOCKS:
            await pair.check_lock(*case)
        await pair.check_election()
        await pair.check_semaphore()
        await pair.check_discovery()
        await pair.check_counter()
    print("ok: locks, election, semaphore, discovery and counter are shared with Curator")


async def with_kazoo(servers: str) -> None:
    async with running(*programs.kazoo(), "serve", servers) as peer:
        pair = Pair(servers, "kazoo", peer)
        for case in KAZOO_LOCKS:
            await pair.check_lock(*case)
        await pair.check_election()
    print("ok: locks and election are shared with kazoo")


async def examples(servers: str) -> None:
    terms = await run(programs.example("leader_election"), servers)
    expect([line.split()[3] for line in terms.splitlines()], ["1", "2", "3"], "the terms of the example")
    found = await run(programs.example("service_discovery"), servers)
    expect(found, '[]\n["10.0.0.5:8080"]\n[]\n', "the output of the example")
    int(await run(programs.example("handover_benchmark"), "drop", servers, "2", "0", "1"))
    print("ok: the examples run")


async def check(servers: str) -> None:
    # All must end first: asyncio can hang when it cancels the start of a process.
    checks = (with_curator(servers), with_kazoo(servers), examples(servers))
    for error in await asyncio.gather(*checks, return_exceptions=True):
        if error:
            raise error
