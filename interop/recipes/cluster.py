"""Faults of an ensemble: a killed leader, and proxies that cut clients off."""

import asyncio
import contextlib

from ensembles import Ensemble


async def kill_and_restart_leader(ensemble: Ensemble) -> None:
    port = await asyncio.to_thread(ensemble.leader)
    ensemble.kill(port)
    await asyncio.sleep(1)
    ensemble.start(port)
    await asyncio.to_thread(ensemble.leader)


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
