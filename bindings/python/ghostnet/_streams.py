"""Byte streams to and from services, as asyncio transports over the control API's stream WebSocket.

docs/reference/api.md describes the messages. The credit of that protocol bounds the data that is buffered here.
"""
from __future__ import annotations

import asyncio
import base64
import os
import socket
import ssl
from typing import Any, Awaitable, Callable

from . import errors
from ._http import Connection, Request

WINDOW = 512 * 1024
PIECE = 64 * 1024
TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
NORMAL_CLOSE, CLOSE_BASE = 1000, 4000
# The error codes by their numbers in include/ghostnet/errors.h.
ERROR_CODES = {1: "INVALID", 3: "NOT_FOUND", 5: "TIMEOUT", 6: "REFUSED", 7: "FULL", 9: "CANCELLED", 10: "MALFORMED",
               15: "CLOSED", 16: "UNREACHABLE", 20: "NO_MEMORY", 25: "PERMISSION", 27: "UNSUPPORTED"}

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[object]]


def upgrade_request(route: str, *segments: str, ticket: str | None = None) -> Request:
    request = Request("GET", route, *segments, query={"credit": 1}, headers={"ghostnet-ticket": ticket})
    request.upgrade = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
                       "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode()}
    return request


def dial_request(peer: str, service: str | None) -> Request:
    """Returns the request that opens a stream. A ticket travels in a header, so that it never appears in a URL."""
    ticket = None
    if (peer := peer.strip()).startswith("ghostservice:"):
        ticket, text = peer, peer.removeprefix("ghostservice:").upper()
        try:
            fields = base64.b32decode(text + "=" * (-len(text) % 8))
            peer, name = base64.b32encode(fields[2:34]).decode().lower().rstrip("="), fields[66:66 + fields[1]].decode()
        except (ValueError, IndexError):
            raise errors.Invalid("invalid ticket: it is incomplete or mistyped. Copy it again", "INVALID") from None
        service = service or name
    return upgrade_request("/v1/streams/{peer}/{service}", peer, service or "", ticket=ticket)


def encode_frame(opcode: int, payload: bytes | bytearray) -> bytes:
    size, key = len(payload), os.urandom(4)
    length = bytes([0x80 | size]) if size < 126 else b"\xfe" + size.to_bytes(2, "big") if size < 1 << 16 \
        else b"\xff" + size.to_bytes(8, "big")
    masked = int.from_bytes(payload, "little") ^ int.from_bytes((key * (size // 4 + 1))[:size], "little")
    return bytes([0x80 | opcode]) + length + key + masked.to_bytes(size, "little")


def pop_frame(data: bytearray) -> tuple[int, bytes] | None:
    """Removes the first frame from `data`, and returns its opcode and payload. The node never fragments messages."""
    if len(data) < 2:
        return None
    start = {126: 4, 127: 10}.get(data[1], 2)
    end = start + (int.from_bytes(data[2:start], "big") if start > 2 else data[1])
    if len(data) < end:
        return None
    frame = data[0] & 0x0f, bytes(data[start:end])
    del data[:end]
    return frame


class StreamTransport(asyncio.Transport):
    """Carries one stream. Any end other than the node's normal Close frame is reported as an error."""

    def __init__(self, connection: Connection, protocol: asyncio.Protocol, extra: dict[str, Any]) -> None:
        super().__init__(extra)
        self._loop = asyncio.get_running_loop()
        self._protocol = protocol
        self._socket, self._input = connection.detach()
        self._frames = bytearray()  # Encoded frames that the socket has not accepted yet.
        self._unsent = bytearray()  # Data that is waiting for credit.
        self._unacknowledged = 0
        self._owed = 0  # Received bytes that have not been acknowledged to the node.
        self._reading, self._writing_paused = True, False
        self._low, self._high = PIECE // 4, PIECE
        self._eof_requested = self._eof_sent = self._closing = self._ended = False
        self.opened = asyncio.Event()  # Is set when the stream has opened or failed.
        self.open_error: errors.Error | None = None
        if self._socket.family != socket.AF_UNIX:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        protocol.connection_made(self)
        self._loop.add_reader(self._socket, self._receive)
        self._loop.call_soon(self._receive)

    def _end(self, error: errors.Error | None) -> None:
        if self._ended:
            return
        self._ended = self._closing = True
        if not self.opened.is_set():
            self.open_error = error
            self.opened.set()
        if not self._loop.is_closed():
            self._loop.remove_reader(self._socket)
            self._loop.remove_writer(self._socket)
            self._loop.call_soon(self._protocol.connection_lost, error)
        self._socket.close()

    def _receive(self) -> None:
        if self._ended:
            return
        try:
            data = self._socket.recv(4 * PIECE)
        except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            data = None
        except OSError:
            data = b""
        self._input += data or b""
        while not self._ended and (frame := pop_frame(self._input)):
            self._handle(*frame)
        if data == b"":
            self._end(errors.Unavailable("the node stopped before the stream was complete", "CLOSED"))
        self._send()

    def _handle(self, opcode: int, payload: bytes) -> None:
        if opcode == BINARY and not payload:
            self._protocol.eof_received()
        elif opcode == BINARY and self._closing:
            self._end(errors.Unavailable("the peer sent data after the stream was closed", "CLOSED"))
        elif opcode == BINARY:
            self._owed += len(payload)
            self._protocol.data_received(payload)
        elif opcode == TEXT and payload == b"open":
            self.opened.set()
        elif opcode == TEXT:
            self._unacknowledged -= int(payload)
        elif opcode == PING:
            self._frames += encode_frame(PONG, payload)
        elif opcode == CLOSE:
            code, reason = int.from_bytes(payload[:2], "big"), payload[2:].decode(errors="replace")
            self._end(None if code == NORMAL_CLOSE else errors.from_code(
                ERROR_CODES.get(code - CLOSE_BASE, "CLOSED"), reason or "the node ended the stream"))

    def _send(self) -> None:
        if self._ended:
            return
        if self._reading and self._owed >= PIECE:
            self._frames += encode_frame(TEXT, b"%d" % self._owed)
            self._owed = 0
        while size := min(len(self._unsent), PIECE, WINDOW - self._unacknowledged):
            self._frames += encode_frame(BINARY, self._unsent[:size])
            del self._unsent[:size]
            self._unacknowledged += size
        if self._eof_requested and not self._eof_sent and not self._unsent:
            self._frames += encode_frame(BINARY, b"")
            self._eof_sent = True
        try:
            if self._frames:
                del self._frames[:self._socket.send(self._frames)]
        except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            pass
        except OSError:
            self._frames.clear()  # Reading reports the failure, with the node's reason if there is one.
        if self._frames:
            self._loop.add_writer(self._socket, self._send)
        else:
            self._loop.remove_writer(self._socket)
        if self._writing_paused != (self.get_write_buffer_size() > (self._low if self._writing_paused else self._high)):
            self._writing_paused = not self._writing_paused
            (self._protocol.pause_writing if self._writing_paused else self._protocol.resume_writing)()

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if self._eof_requested:
            raise RuntimeError("cannot write after write_eof or close")
        if not self._ended:
            self._unsent += data
            self._send()

    def get_write_buffer_size(self) -> int:
        return len(self._unsent) + len(self._frames)

    def get_write_buffer_limits(self) -> tuple[int, int]:
        return self._low, self._high

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        if high is None:
            high = PIECE if low is None else 4 * low
        if low is None:
            low = high // 4
        if not high >= low >= 0:
            raise ValueError(f"invalid buffer limits: expected high ({high}) >= low ({low}) >= 0")
        self._low, self._high = low, high
        self._send()

    def can_write_eof(self) -> bool:
        return True

    def write_eof(self) -> None:
        self._eof_requested = True
        self._send()

    def is_reading(self) -> bool:
        return self._reading

    def pause_reading(self) -> None:
        self._reading = False

    def resume_reading(self) -> None:
        self._reading = True
        self._send()

    def is_closing(self) -> bool:
        return self._closing

    def close(self) -> None:
        self._closing = self._reading = True
        self.write_eof()

    def abort(self) -> None:
        self._end(errors.Unavailable("the stream was aborted", "CANCELLED"))


class _Writer(asyncio.StreamWriter):
    def __del__(self, *_: object) -> None:
        """Aborts a forgotten stream. The base class would end it normally, and truncated data would look complete."""
        if not self.transport.is_closing():
            self.transport.abort()


async def attach(connection: Connection, extra: dict[str, Any],
                 timeout: float | None) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Takes over an upgraded connection, and waits until its stream is open."""
    reader = asyncio.StreamReader()
    protocol = asyncio.StreamReaderProtocol(reader)
    transport = StreamTransport(connection, protocol, extra)
    writer = _Writer(transport, protocol, reader, asyncio.get_running_loop())
    try:
        await asyncio.wait_for(transport.opened.wait(), timeout)
    except asyncio.TimeoutError:
        transport.abort()
        raise errors.Timeout("timed out before the stream opened", "TIMEOUT") from None
    except BaseException:
        transport.abort()
        raise
    if transport.open_error:
        raise transport.open_error
    return reader, writer


class Server:
    """A service whose streams are passed to a handler. Closing the server ends the service and aborts its open streams."""

    def __init__(self, events: Connection, upgrade: Callable[[Request], Awaitable[Connection]], handler: Handler) -> None:
        self._events, self._upgrade, self._handler = events, upgrade, handler
        self._tasks: set[asyncio.Task[None]] = set()
        self._error: errors.Error | None = None
        self._main = asyncio.create_task(self._accept_all())

    async def _accept_all(self) -> None:
        try:
            while True:
                event = await self._events.read_object(None)
                if event.get("type") == "incoming":
                    task = asyncio.create_task(self._serve(event["data"]))
                    self._tasks.add(task)
                    task.add_done_callback(self._tasks.discard)
        except errors.Error as error:
            self._error = None if self._events.closed else error
        finally:
            self._events.close()

    async def _serve(self, call: dict[str, Any]) -> None:
        request = upgrade_request("/v1/services/{service}/streams/{number}", call["service"], str(call["stream"]))
        try:
            reader, writer = await attach(await self._upgrade(request), {"peername": call["peer"]}, None)
        except errors.Error:
            return  # The caller has left or has lost its access, or the node reports the failure to the caller.
        try:
            await self._handler(reader, writer)
            writer.close()
            await writer.wait_closed()
        except Exception as error:
            if error is not reader.exception():  # A failed stream is not a fault of the handler.
                asyncio.get_running_loop().call_exception_handler({"message": "a stream handler failed", "exception": error})
        finally:
            writer.transport.abort()

    def close(self) -> None:
        """Ends the service and aborts its open streams."""
        self._events.close()

    async def wait_closed(self) -> None:
        """Waits until the service has ended."""
        await asyncio.shield(self._main)

    async def serve_forever(self) -> None:
        """Waits until the server is closed, and closes it if the task is cancelled. Raises Unavailable if the node stops."""
        try:
            await self.wait_closed()
        finally:
            self.close()
        if self._error:
            raise self._error

    async def __aenter__(self) -> Server:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()
        await self.wait_closed()
