"""Held keys and provided names, and the heartbeats that keep held keys alive over TCP."""
from __future__ import annotations

import os
import secrets
import threading
import time
from typing import Any, ClassVar, TypeVar

from . import errors
from ._http import WAIT_TIMED_OUT, BlockingWaiter, Connection, Request, Transport, deadline_after, run_blocking
from .models import Written

DEFAULT_TTL = 15
HEARTBEATS_PER_TTL = 5  # The node ends a hold after three quarters of its time to live without a heartbeat.
LeaseT = TypeVar("LeaseT", bound="Lease")


class Lease:
    """A record that the node renews while a connection is open."""

    _open: ClassVar[set[Lease]] = set()  # These references keep a record alive although the program has dropped its Lease.
    _sweep_at = 64

    def __init__(self, connection: Connection, client: object) -> None:
        self._connection = connection
        self._client = client  # The reference keeps an embedded peer running.
        self._error: errors.Error | None = None
        self._reading = threading.Lock()
        Lease._open.add(self)
        if len(Lease._open) >= Lease._sweep_at:  # Close the leases that have ended without anybody waiting for them.
            for lease in Lease._open.copy():
                lease._poll()
            Lease._sweep_at = 2 * len(Lease._open) + 64

    def _receive(self, line: dict[str, Any]) -> None:
        """Handles a further line of the response."""

    def _fail(self, error: errors.Error) -> None:
        if not self._connection.closed:
            self._error = error
        self._disconnect()

    def _poll(self) -> None:
        """Records the end of the lease if the node has reported it. Does not wait."""
        if self._connection.closed:
            self._disconnect()
            return
        with self._reading:
            try:
                while True:
                    self._receive(run_blocking(self._connection.read_object(0)))
            except errors.Error as error:
                if str(error) != WAIT_TIMED_OUT:
                    self._fail(error)

    async def wait(self, timeout: float | None = None) -> None:
        """Returns when `close` is called or `timeout` seconds have passed. Several tasks or threads can wait.

        Raises Conflict if another write has replaced a held key, and Unavailable if the node has stopped.
        """
        deadline = deadline_after(timeout)
        while True:
            self._poll()
            if self._error:
                raise self._error
            seconds = None if deadline is None else deadline - time.monotonic()
            if self._connection.closed or (seconds is not None and seconds <= 0):
                return
            await self._connection.wait_ready(False, seconds)

    def close(self) -> None:
        """Ends the renewals. The node deletes a held key, and an announcement expires within three minutes."""
        self._disconnect()

    def _disconnect(self) -> None:
        self._connection.close()
        Lease._open.discard(self)

    async def __aenter__(self: LeaseT) -> LeaseT:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()


class Hold(Lease):
    """A key that the node renews until `close` is called or the process ends. A held key is not a lock."""

    def __init__(self, connection: Connection, written: Written, client: object) -> None:
        self.written = written
        super().__init__(connection, client)


class Announcement(Lease):
    """A name that the node provides until `close` is called or the process ends."""

    def __init__(self, connection: Connection, first: dict[str, Any], client: object) -> None:
        self._receive(first)
        super().__init__(connection, client)

    def _receive(self, line: dict[str, Any]) -> None:
        self._stored = bool(line["provided"]["replicas"])

    @property
    def stored(self) -> bool:
        """True if another node has stored the latest renewal. While the announcement is open, the node keeps trying."""
        self._poll()
        return self._stored and not self._connection.closed


class Holder:
    """Posts heartbeats for the holds of one client. A thread does that, because the program may be busy."""

    def __init__(self, http: Transport) -> None:
        self.number = secrets.randbits(53) + 1
        self.pid = os.getpid()
        self._http = http
        self._ttls: dict[Lease, float] = {}
        self._changed = threading.Condition()
        self._interval: float | None = None  # The seconds between heartbeats, or None while the thread is not running.

    def add(self, hold: Lease, ttl: float) -> None:
        with self._changed:
            self._ttls[hold] = ttl
            if self._interval is None:
                threading.Thread(target=self._run, name="ghostnet heartbeats", daemon=True).start()
            if self._interval is None or ttl / HEARTBEATS_PER_TTL < self._interval:
                self._interval = ttl / HEARTBEATS_PER_TTL
                self._changed.notify()

    def _await_next(self, since: float) -> dict[Lease, float]:
        """Waits until a heartbeat is due, and returns the open holds. The thread must end if there are none."""
        with self._changed:
            while self._interval and (seconds := since + min(self._interval, 60) - time.monotonic()) > 0:
                self._changed.wait(seconds)
            self._ttls = {hold: ttl for hold, ttl in self._ttls.items() if not hold._connection.closed}
            self._interval = min(self._ttls.values()) / HEARTBEATS_PER_TTL if self._ttls else None
            return dict(self._ttls)

    def _run(self) -> None:
        http = self._http.with_waiter(BlockingWaiter())
        sent = heard = time.monotonic()
        while ttls := self._await_next(sent):
            sent, http.timeout = time.monotonic(), min(ttls.values()) / 2
            try:
                run_blocking(http.call(Request("POST", "/v1/holders/{holder}", str(self.number))))
            except (errors.Unavailable, errors.Timeout):
                for hold, ttl in ttls.items():
                    if time.monotonic() - heard >= ttl:
                        hold._fail(errors.Unavailable("the key is no longer held, because the node does not respond", "UNREACHABLE"))
                continue
            except errors.Error:
                pass  # The node is alive. It reports the end of each hold itself.
            heard = time.monotonic()
        http.close()
