"""HTTP/2 responses that share a connection with a slow reader. The tests count bytes, so a slow machine does not change their results."""
import contextlib
import os
import socket
import struct
import sys
import tempfile
import time

from libconform import server
from libswarm import PATIENCE, check, main

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "conformance"))
from libh2 import (CANCEL, DATA, END_STREAM, PING, PREFACE, RST_STREAM, Connection, block, frame, headers, settings, window)  # noqa: E402

BYTES_PER_SECOND = 1_250_000
AHEAD_MAX = 500_000
SIZES = {"large": 50_000_000, "script": 300_000, "small": 1000}
INITIAL_WINDOW_SIZE, WIDE = 4, 1 << 30


@contextlib.contextmanager
def connection(*flags):
    """Yields a connection with wide windows, so that only TCP holds the server back."""
    with tempfile.TemporaryDirectory() as folder:
        for name, size in SIZES.items():
            with open(os.path.join(folder, name), "wb") as file:
                file.truncate(size)
        with server("--files", folder, *flags) as s, \
                contextlib.closing(Connection(s.http, PREFACE + settings((INITIAL_WINDOW_SIZE, WIDE)) + window(0, WIDE), 60 * PATIENCE)) as c:
            c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32768)
            yield c


def get(stream, name, priority=None):
    return headers(stream, block(*([("priority", priority)] if priority else []), path=f"/files/{name}"))


def slow_frames(c):
    while True:
        f = c.next()
        check(f is not None and f.kind != RST_STREAM, f"expected the responses to continue, got {f}")
        time.sleep(len(f.payload) / BYTES_PER_SECOND)
        yield f


def begin_downloads(c, count, priority=None):
    c.say(b"".join(get(2 * i + 1, "large", priority) for i in range(count)))
    got = 0
    for f in slow_frames(c):
        got += len(f.payload)
        if got >= 500_000:
            return


def check_overtakes(c, name, priority=None, before=b""):
    """Requests a file, checks how many bytes of other responses precede its end, and returns a note with that number."""
    stream, ahead, got = 101, 0, 0
    c.say(before + get(stream, name, priority))
    for f in slow_frames(c):
        if f.stream != stream:
            ahead += len(f.payload)
            check(ahead <= AHEAD_MAX, f"{ahead} bytes came first")
        elif f.kind == DATA:
            got += len(f.payload)
            if f.flags & END_STREAM:
                check(got == SIZES[name], f"got {got} bytes")
                return f"{ahead // 1000} kB came first"


def an_urgent_response_overtakes_eight_others():
    with connection() as c:
        begin_downloads(c, 8, "u=5, i")
        return check_overtakes(c, "script", "u=0")


def responses_without_a_priority_take_turns():
    with connection() as c:
        begin_downloads(c, 1)
        return check_overtakes(c, "small")


def a_cancellation_takes_effect_during_a_download():
    with connection() as c:
        begin_downloads(c, 1, "u=0")
        return check_overtakes(c, "small", "u=7", before=frame(RST_STREAM, 0, 1, struct.pack(">I", CANCEL)))


def a_client_that_keeps_sending_and_reads_nothing_times_out():
    for chatter in window(0, 1), frame(PING, 0, 0, bytes(8)):
        with connection("--write-timeout", "300ms") as c:
            c.say(get(1, "large"))
            deadline = time.monotonic() + 20 * PATIENCE
            with contextlib.suppress(ConnectionError):
                while True:
                    c.sock.sendall(chatter)
                    check(time.monotonic() < deadline, "the connection is still open")
                    time.sleep(0.02)


main(an_urgent_response_overtakes_eight_others, responses_without_a_priority_take_turns, a_cancellation_takes_effect_during_a_download,
     a_client_that_keeps_sending_and_reads_nothing_times_out)
