"""A local copy of a prefix of a space, which follows the node's replica and reconnects by itself."""
from __future__ import annotations

import asyncio
import os
import random
import threading
from typing import Awaitable, Callable, ItemsView, Iterator, Mapping, Protocol, ValuesView

from . import errors
from .models import Change, Entry, Listing

RETRY_MIN, RETRY_MAX = 0.1, 2.0


class Watch(Protocol):
    async def next(self, timeout: float | None = None) -> Change: ...

    def close(self) -> None: ...


class Mirror(Mapping[str, bytes]):
    """A read-only mapping from keys to values that follows a prefix of a space. Close the mirror when you are done.

    If the node restarts or cannot be reached, the mirror keeps its last contents and reconnects. If it cannot continue,
    for example because its token was revoked, reading it raises that error.
    """

    def __init__(self, first: Listing[Entry], load: Callable[[], Awaitable[Listing[Entry]]],
                 watch: Callable[[int], Awaitable[Watch]]) -> None:
        self._values: dict[str, bytes] = {}
        self._lock = threading.Lock()  # The blocking mirror is read by other threads than the one that updates it.
        self._error: Exception | None = None
        self._pid = os.getpid()
        self._connected = True
        self._load, self._watch = load, watch
        self._changed = asyncio.Event()
        self._changed.set()
        self._replace(first)
        self._task = asyncio.create_task(self._run())

    def _replace(self, listing: Listing[Entry]) -> None:
        values = {entry.key: entry.value for entry in listing}
        if values != self._values:
            self._changed.set()
        self._values = values
        self._cursor: int | None = listing.cursor  # None if the keys must be loaded again.

    def _apply(self, change: Change) -> None:
        self._cursor = change.cursor
        if change.caught_up:
            self._connected = True
        elif self._values.get(change.key) != (None if change.deleted else change.value):  # A renewal changes nothing.
            with self._lock:
                if change.deleted:
                    del self._values[change.key]
                else:
                    self._values[change.key] = change.value
            self._changed.set()

    async def _follow(self) -> None:
        if self._cursor is None:
            self._replace(await self._load())
        changes = await self._watch(self._cursor or 0)
        try:
            while True:
                self._apply(await changes.next())
                await asyncio.sleep(0)  # Buffered changes would otherwise starve the other tasks.
        finally:
            changes.close()

    async def _run(self) -> None:
        pause = RETRY_MIN
        while True:
            try:
                await self._follow()
            except errors.Stale:
                self._cursor = None
            except Exception as error:
                # A proxy's response has the code SYSTEM. LIMIT and FULL mean that the node is busy.
                if getattr(error, "code", None) not in ("CLOSED", "UNREACHABLE", "TIMEOUT", "LIMIT", "FULL", "SYSTEM"):
                    self._end(error)
                    return
            pause = RETRY_MIN if self._connected else min(2 * pause, RETRY_MAX)
            self._connected = False
            await asyncio.sleep(random.uniform(pause / 2, pause))

    def _end(self, error: Exception) -> None:
        self._error, self._connected = self._error or error, False
        self._changed.set()

    def snapshot(self) -> dict[str, bytes]:
        """Returns a copy of the keys and values."""
        values = self._checked()
        with self._lock:
            return dict(values)

    def _checked(self) -> dict[str, bytes]:
        if self._error:
            raise self._error
        if self._pid != os.getpid():
            raise errors.Unavailable("the mirror belongs to the parent process, and is not updated after fork", "CLOSED")
        return self._values

    def __getitem__(self, key: str) -> bytes:
        return self._checked()[key]

    def __len__(self) -> int:
        return len(self._checked())

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def items(self) -> ItemsView[str, bytes]:
        return self.snapshot().items()

    def values(self) -> ValuesView[bytes]:
        return self.snapshot().values()

    @property
    def connected(self) -> bool:
        """False from the loss of the connection until the mirror has caught up again."""
        return self._connected

    async def changed(self, timeout: float | None = None) -> dict[str, bytes]:
        """Waits until the contents have changed since the last call, and returns a copy of them.

        The first call returns immediately. Raises Timeout after `timeout` seconds.
        """
        if not self._changed.is_set():
            try:
                await asyncio.wait_for(self._changed.wait(), timeout)
            except asyncio.TimeoutError:
                raise errors.Timeout("no key has changed", "TIMEOUT") from None
        contents = self.snapshot()
        self._changed.clear()
        return contents

    def close(self) -> None:
        """Stops following the space. Reading the mirror then raises Unavailable."""
        self._task.cancel()
        self._end(errors.Unavailable("the mirror is closed", "CLOSED"))

    async def __aenter__(self) -> Mirror:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()
