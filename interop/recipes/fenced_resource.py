"""A resource that lock holders update, with a record of everything that they try.

A holder opens a TCP connection and alternates `read NAME TOKEN` and `write NAME TOKEN`; a shell
holder appends its own and its supervisor's process id. The reply to a write is `more`, `done`
(release the lock) or `stop` (release it and contend no more).
"""

import asyncio
import dataclasses
from collections.abc import Callable

WRITE_S = 0.03


@dataclasses.dataclass(eq=False)
class Hold:
    """One period in which a contender believes that it holds the lock."""

    name: str
    token: int
    pids: list[int]
    # Whether it is told to continue for as long as it believes that.
    is_endless: bool = False
    # The reply to its first read waits for this.
    may_proceed: asyncio.Event = dataclasses.field(default_factory=asyncio.Event)
    has_written: asyncio.Event = dataclasses.field(default_factory=asyncio.Event)


class Resource:
    def __init__(self, is_fenced: bool) -> None:
        self.is_fenced = is_fenced
        self.is_stopping = False
        self.holds: list[Hold] = []
        self.accepted: list[Hold] = []
        self.rejected: list[Hold] = []
        self._highest = 0
        self._wanted: tuple[Callable[[str], bool], asyncio.Future[Hold]] | None = None

    async def catch(self, matches: Callable[[str], bool]) -> Hold:
        """The next hold of a matching contender, stopped between its first read and write."""
        self._wanted = (matches, asyncio.get_running_loop().create_future())
        try:
            return await self._wanted[1]
        except asyncio.CancelledError:
            self._wanted = None
            raise

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        hold = None
        try:
            while line := await reader.readline():
                operation, name, token, *pids = line.decode().split()
                hold = hold or self._begin(Hold(name, int(token), [int(pid) for pid in pids]))
                writer.write(f"{await self._perform(hold, operation)}\n".encode())
        except ConnectionError:
            pass
        finally:
            writer.close()

    def _begin(self, hold: Hold) -> Hold:
        self.holds.append(hold)
        if self._wanted and self._wanted[0](hold.name):
            self._wanted[1].set_result(hold)
            self._wanted = None
            hold.is_endless = True
        else:
            hold.may_proceed.set()
        return hold

    async def _perform(self, hold: Hold, operation: str) -> str:
        is_accepted = hold.token >= self._highest or not self.is_fenced
        (self.accepted if is_accepted else self.rejected).append(hold)
        self._highest = max(self._highest, hold.token)
        if operation == "read":
            await hold.may_proceed.wait()
            return "ok"
        hold.has_written.set()
        await asyncio.sleep(WRITE_S)
        if self.is_stopping:
            return "stop"
        return "more" if hold.is_endless and is_accepted else "done"

    def violations(self) -> list[str]:
        """Where the accepted operations show two holders at once, or a token that did not grow."""
        found = []
        seen: set[Hold] = set()
        for before, after in zip(self.accepted, self.accepted[1:], strict=False):
            seen.add(before)
            if after is not before and after in seen:
                found.append(f"two holders: {after.name} wrote after {before.name} had taken over")
            elif after is not before and after.token <= before.token:
                found.append(f"the token fell from {before.token} to {after.token} ({after.name})")
        return found
