"""The blocking interface to byte streams.

The node expects a response to its heartbeats even while the program is busy. All blocking streams of a process therefore
run on one asyncio loop in a background thread.
"""
from __future__ import annotations

import asyncio
import concurrent.futures
import os
import sys
import threading
from typing import Any, Callable, Coroutine, TypeVar

from . import _streams, errors

T = TypeVar("T")

_loops: dict[int, asyncio.AbstractEventLoop] = {}  # The key is a process id, because a forked child needs its own thread.


def _hide_from_other_greenlets(loop: asyncio.AbstractEventLoop, greenlet: Any) -> None:
    """asyncio records a running loop for the whole thread, and Django refuses queries in a thread that has such a loop."""
    home = greenlet.getcurrent()

    def on_switch(event: str, greenlets: tuple[object, object]) -> None:
        origin, target = greenlets
        if home is origin or home is target:
            asyncio._set_running_loop(loop if home is target else None)
        if previous:
            previous(event, greenlets)
    previous = greenlet.settrace(on_switch)


def _run_loop(loop: asyncio.AbstractEventLoop) -> None:
    greenlet = sys.modules.get("greenlet")
    if greenlet and greenlet.getcurrent().parent is not None:  # gevent or eventlet has replaced threads with greenlets.
        _hide_from_other_greenlets(loop, greenlet)
    loop.run_forever()


def background_loop() -> asyncio.AbstractEventLoop:
    if os.getpid() not in _loops:
        loop = asyncio.new_event_loop()
        if _loops.setdefault(os.getpid(), loop) is loop:
            threading.Thread(target=_run_loop, args=(loop,), name="ghostnet streams", daemon=True).start()
        else:
            loop.close()
    return _loops[os.getpid()]


def run_on(loop: asyncio.AbstractEventLoop, coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine on the background loop and waits for its result. An interrupt cancels the coroutine."""
    if loop is not _loops.get(os.getpid()):
        coroutine.close()
        raise errors.Unavailable("the stream belongs to the parent process, and cannot be used after fork", "CLOSED")
    future = asyncio.run_coroutine_threadsafe(coroutine, loop)
    try:
        return future.result()
    finally:
        future.cancel()


async def _call(function: Callable[[], object]) -> None:
    function()


async def _within(timeout: float | None, coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        return await asyncio.wait_for(coroutine, timeout)
    except errors.Timeout:  # The stream itself has failed. Since Python 3.11, the next clause would match too.
        raise
    except asyncio.TimeoutError:
        raise errors.Timeout("timed out while waiting for the peer", "TIMEOUT") from None


class Channel:
    """A blocking byte stream to or from a service. One thread may send while another thread receives.

    `peer` identifies the other node. All methods raise an Error if the stream has failed. A `with` block closes the
    channel, or aborts it if the block raises an exception.
    """

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._loop, self._reader, self._writer = background_loop(), reader, writer
        self.peer: str = writer.get_extra_info("peername")

    def recv(self, size: int = 65536, timeout: float | None = None) -> bytes:
        """Returns up to `size` bytes. Returns b"" only if the peer has ended its direction normally."""
        return run_on(self._loop, _within(timeout, self._reader.read(size)))

    def recv_all(self) -> bytes:
        """Returns all remaining bytes when the peer has ended its direction."""
        return run_on(self._loop, self._reader.read())

    def sendall(self, data: bytes) -> None:
        """Sends `data`, and waits while the peer is not reading."""
        async def send() -> None:
            self._writer.write(data)
            await self._writer.drain()
        run_on(self._loop, send())

    def send_eof(self) -> None:
        """Ends the sending direction. The channel can still receive."""
        run_on(self._loop, _call(self._writer.write_eof))

    def close(self, timeout: float | None = None) -> None:
        """Ends the sending direction, and waits until the peer has received everything and has ended its direction too."""
        async def finish() -> None:
            try:
                self._writer.close()
                await _within(timeout, self._writer.wait_closed())
            finally:
                self._writer.transport.abort()
        run_on(self._loop, finish())

    def abort(self) -> None:
        """Ends the stream immediately. The peer sees a failure."""
        run_on(self._loop, _call(self._writer.transport.abort))

    def __enter__(self) -> Channel:
        return self

    def __exit__(self, kind: object, *exception: object) -> None:
        if kind:
            self.abort()
        else:
            self.close()

    def __del__(self) -> None:
        if self._loop is _loops.get(os.getpid()):  # The transport must be released on the loop's thread.
            self._loop.call_soon_threadsafe(lambda writer: writer.transport.abort(), self._writer)


def in_threads(handler: Callable[[Channel], object]) -> _streams.Handler:
    """Returns an asyncio handler that runs `handler` on a new thread."""
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        channel = Channel(reader, writer)
        done: concurrent.futures.Future[object] = concurrent.futures.Future()

        def run() -> None:
            try:
                done.set_result(handler(channel))
            except BaseException as error:
                done.set_exception(error if isinstance(error, Exception) else RuntimeError(f"the handler raised {error!r}"))
        threading.Thread(target=run, daemon=True).start()
        await asyncio.wrap_future(done)
        writer.close()
        await writer.wait_closed()  # The channel must stay referenced until here, because releasing it aborts the stream.
    return serve


class Server:
    __doc__ = _streams.Server.__doc__

    def __init__(self, server: _streams.Server) -> None:
        self._loop, self._aio = background_loop(), server

    def serve_forever(self) -> None:
        """Waits until another thread closes the server. Raises Unavailable if the node stops."""
        run_on(self._loop, self._aio.serve_forever())

    def close(self) -> None:
        """Ends the service and aborts its open streams."""
        run_on(self._loop, self._aio.__aexit__())

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
