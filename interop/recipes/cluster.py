"""Three servers on loopback whose leader can be killed, and proxies that cut clients off."""

import asyncio
import contextlib
import pathlib
import subprocess
import tempfile
from collections.abc import Iterator

import peers
from programs import eventually


class Ensemble:
    def __init__(self, kind: str, folder: pathlib.Path) -> None:
        self.kind, self.folder = kind, folder
        first = peers.free_ports(9)
        self.ports = [first, first + 1, first + 2]
        self.servers = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        members = "".join(f"server.{n}=127.0.0.1:{port + 3}:{port + 6}\n" for n, port in enumerate(self.ports, 1))
        for number, port in enumerate(self.ports, 1):
            data = folder / str(port)
            data.mkdir()
            (data / "myid").write_text(str(number))
            (data / "zoo.cfg").write_text(
                f"tickTime=1000\ninitLimit=20\nsyncLimit=10\nmaxSessionTimeout=60000\ndataDir={data}\n"
                f"clientPort={port}\nclientPortAddress=127.0.0.1\nmaxClientCnxns=0\n"
                f"admin.enableServer=false\n{members}"
            )

    def start(self, port: int) -> None:
        args, env = peers.server_command(self.kind, self.folder / str(port) / "zoo.cfg")
        with open(self.folder / str(port) / "server.out", "ab") as log:
            self.processes[port] = subprocess.Popen(args, env=env, stdout=log, stderr=log)

    def kill(self, port: int) -> None:
        process = self.processes.pop(port)
        process.kill()
        process.wait()

    async def leader(self) -> int:
        """Waits until all three serve."""
        modes: list[str] = []

        async def all_serve() -> bool:
            modes[:] = [await asyncio.to_thread(peers.four_letter_word, port, "srvr") for port in self.ports]
            return all("Mode: " in mode for mode in modes) and any("Mode: leader" in mode for mode in modes)

        await eventually(all_serve, "all servers serve")
        return next(port for port, mode in zip(self.ports, modes, strict=True) if "Mode: leader" in mode)

    async def kill_and_restart_leader(self) -> None:
        port = await self.leader()
        self.kill(port)
        await asyncio.sleep(1)
        self.start(port)
        await self.leader()


@contextlib.contextmanager
def ensemble(kind: str) -> Iterator[Ensemble]:
    with tempfile.TemporaryDirectory(prefix="recipes-") as folder:
        servers = Ensemble(kind, pathlib.Path(folder))
        try:
            for port in servers.ports:
                servers.start(port)
            yield servers
        finally:
            for port in list(servers.processes):
                servers.kill(port)


class Link:
    """The network between one process and all servers. While it is cut, nothing passes."""

    def __init__(self) -> None:
        self.servers = ""
        self.is_up = asyncio.Event()
        self.is_up.set()
        self._relays: set[asyncio.Task[None]] = set()

    async def open(self, ports: list[int]) -> None:
        listeners = [await self._listen(port) for port in ports]
        self.servers = ",".join(f"127.0.0.1:{it.sockets[0].getsockname()[1]}" for it in listeners)

    async def _listen(self, port: int) -> asyncio.Server:
        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            relay = asyncio.create_task(self._relay(port, reader, writer))
            self._relays.add(relay)
            relay.add_done_callback(self._relays.discard)

        return await asyncio.start_server(accept, "127.0.0.1", 0)

    async def _relay(self, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError):
            await self.is_up.wait()
            replies, requests = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(self._copy(reader, requests), self._copy(replies, writer))

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            with contextlib.suppress(OSError):
                while data := await reader.read(65536):
                    await self.is_up.wait()
                    writer.write(data)
            await self.is_up.wait()
