"""Command lines of the programs under test, and helpers to run them."""

import asyncio
import contextlib
import os
import pathlib
from collections.abc import AsyncIterator, Awaitable, Callable

import peers

HERE = pathlib.Path(__file__).resolve().parent
# Only a failing run waits this long.
TIMEOUT_S = 90


def oxkeeper() -> str:
    return str(peers.ox_binary())


def example(name: str) -> str:
    """An example of oxkeeper-recipes, from the build of `cargo xtask test` or else that of the program."""
    built = os.environ.get("OXKEEPER_TEST_BUILT_BIN") or peers.ox_binary()
    path = pathlib.Path(built).parent / "examples" / name
    if not path.is_file():
        raise peers.PeerMissing(f"{path} is missing: run cargo build -p oxkeeper-recipes --examples")
    return str(path)


def curator(full_speed: bool = False) -> list[str]:
    own = peers.peer_dir("recipes")
    flags = [] if full_speed else ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx200m"]
    class_path = f"{HERE}:{own}/classes:{own}/lib/*:{peers.java_class_path()}"
    return ["java", *flags, "-cp", class_path, "CuratorPeer"]


def kazoo() -> list[str]:
    return [str(peers.peer_dir("kazoo") / "venv" / "bin" / "python"), str(HERE / "kazoo_peer.py")]


def expect(found: object, expected: object, what: str) -> None:
    if found != expected:
        raise AssertionError(f"{what}: expected {expected!r}, found {found!r}")


@contextlib.asynccontextmanager
async def running(*args: str, quiet: bool = False) -> AsyncIterator[asyncio.subprocess.Process]:
    """A process with pipes for standard input and output, which is killed at the end."""
    pipe, stderr = asyncio.subprocess.PIPE, asyncio.subprocess.DEVNULL if quiet else None
    process = await asyncio.create_subprocess_exec(*args, stdin=pipe, stdout=pipe, stderr=stderr)
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            process.kill()
        await process.communicate()


async def run(*args: str, code: int = 0) -> str:
    """The standard output of a command that must exit with `code`."""
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(*args, stdout=pipe, stderr=pipe)
    output, errors = await process.communicate()
    expect(process.returncode, code, f"exit code of {' '.join(args)} ({errors.decode()})")
    return output.decode()


async def eventually(condition: Callable[[], Awaitable[object]], what: str) -> None:
    deadline = asyncio.get_running_loop().time() + TIMEOUT_S
    while not await condition():
        if asyncio.get_running_loop().time() > deadline:
            raise AssertionError(f"timed out waiting until {what}")
        await asyncio.sleep(0.1)
