"""A lock that is exclusive among all members of a space."""
from __future__ import annotations

import contextlib
import math
import time
from typing import Any

from . import errors
from ._holds import Lease
from ._http import Connection, Request, Transport, deadline_after

DRIFT_MAX = 0.001  # The clock of a remote node may be slower than this machine's clock by this fraction.
RELEASE_POLL_SECONDS = 0.1  # A lock without a connection has no descriptor whose closing could wake a waiter.


def now() -> float:
    """Returns the time of a clock that keeps running during a suspend. Only Linux needs a special clock for that."""
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


class Lock(Lease):
    """A lock that the node renews until it is released or lost. Leaving a `with` block releases the lock.

    `fence` is higher for each new holder. A paused program can outlive its lock, so other systems are protected only if they
    refuse a lower fence. A lock with `once` is never lost, because the job's key stops all other machines.
    """

    def __init__(self, connection: Connection, first: dict[str, Any], asked_at: float, request: Request, http: Transport,
                 client: object) -> None:
        self.fence = int(first["held"]["fence"])
        self._secret = first["held"]["secret"]
        self._request, self._http = request, http
        self._origin = asked_at  # The node's times count from its receipt of the request, which was no earlier than this.
        self._reported_at = self._until = 0.0
        self._is_running_job = bool(request.query["once"])  # Such a job continues until its release, even without renewals.
        self._receive(first)
        super().__init__(connection, client)
        self._reader = http.waiter.spawn(self._read_renewals())

    def _receive(self, line: dict[str, Any]) -> None:
        if "held" not in line:
            raise errors.LockLost("another program has released the lock", "EXPIRED")
        at = line["held"]["at_ms"] / 1000
        if self._http.is_remote:  # Two clocks drift apart, but a line cannot arrive before it was sent.
            self._origin = min(self._origin + DRIFT_MAX * (at - self._reported_at), now() - at)
        self._reported_at, self._until = at, self._origin + at + line["held"]["trust_ms"] / 1000

    def _fail(self, error: errors.Error) -> None:
        if self._is_running_job:
            self._disconnect()
        else:
            super()._fail(errors.LockLost(str(error), "EXPIRED"))

    async def _read_renewals(self) -> None:
        """Unread renewals would fill the socket's buffer, and hide the later ones."""
        with contextlib.suppress(errors.LockLost):
            await self._follow_lease(None)

    @property
    def remaining(self) -> float:
        """The seconds for which the lock is certain without a further renewal, or 0 if the lock was lost or released."""
        return math.inf if self._is_running_job else self._leased_seconds()

    def _leased_seconds(self) -> float:
        self._poll()
        seconds = self._until - now()
        if seconds <= 0:
            self._fail(errors.Timeout("the lock was lost, because the node has not renewed it in time"))
        return 0 if self._connection.closed else seconds

    @property
    def held(self) -> bool:
        """False after the lock was lost or released."""
        return self.remaining > 0

    async def wait(self, timeout: float | None = None) -> None:
        """Raises LockLost when the lock is lost. Returns when the lock is released, or `timeout` seconds have passed."""
        deadline = deadline_after(timeout)
        await self._follow_lease(deadline)
        while self._is_running_job and (seconds := math.inf if deadline is None else deadline - time.monotonic()) > 0:
            await self._http.waiter.sleep(min(seconds, RELEASE_POLL_SECONDS))

    async def _follow_lease(self, deadline: float | None) -> None:
        while (seconds := self._leased_seconds()) > 0 and (deadline is None or time.monotonic() < deadline):
            await super().wait(seconds if deadline is None else min(seconds, deadline - time.monotonic()))
        if self._error:
            raise self._error

    def close(self) -> None:
        """Ends the renewals without a release, so the lock lapses within ten seconds."""
        self._disconnect()
        self._is_running_job = False

    async def release(self) -> None:
        """Lets the next holder start. Raises LockLost if the lock was lost before, so that the work was not protected."""
        was_held = self._leased_seconds() > 0
        self.close()
        if self._error:
            raise self._error
        if was_held:
            with contextlib.suppress(errors.Error):  # The lock then lapses within ten seconds.
                await self._http.call(Request("DELETE", self._request.route, *self._request.segments, query={"secret": self._secret}))

    async def __aexit__(self, *exception: object) -> None:
        try:
            await self.release()
        except errors.LockLost:
            _, error, _ = exception
            is_success = error is None or (isinstance(error, SystemExit) and not error.code)
            if is_success:  # The block's own failure, such as a cancellation, must not be replaced.
                raise
