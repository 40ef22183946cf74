"""What strangers do to a server: slow ones, greedy ones, floods. Its memory stays bounded and others are served."""
import os
import resource
import socket
import struct
import sys
import time

from libconform import server
from libswarm import PATIENCE, check, extended, extended_in_both_builds, main

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "conformance"))
from libh2 import (CANCEL, CONTINUATION, DATA, END_HEADERS, END_STREAM, PING, PREFACE, REFUSED_STREAM, RST_STREAM, Connection, block, field,  # noqa: E402
                   frame, headers, settings)

HELLO = b"GET /hello HTTP/1.1\r\nHost: a\r\n\r\n"
MEMORY = 100 << 20  # sanitizers keep what is freed


def dial(port):
    return socket.create_connection(("127.0.0.1", port), 30 * PATIENCE)


def is_served(s, within=5):
    """A new client gets its answer meanwhile."""
    began = time.monotonic()
    with dial(s.http) as c:
        c.sendall(HELLO)
        check(b"Hello, world!" in read_all(c, until=b"Hello, world!"), "somebody else is not served")
    check(time.monotonic() - began < within * PATIENCE, "somebody else waits")


def read_all(c, until=None):
    got = b""
    while not until or until not in got:
        try:
            data = c.recv(1 << 16)
        except ConnectionResetError:
            break
        if not data:
            break
        got += data
    return got


def bounded(s, what):
    check(PATIENCE > 1 or s.memory() < MEMORY, f"{what}: {s.memory() >> 20} MiB")


@extended
def five_hundred_clients_that_never_finish_a_head_are_sent_away():
    with server("--head-timeout", "1s") as s:
        slow = [dial(s.http) for _ in range(500)]
        for c in slow:
            c.sendall(b"GET /hello HTTP/1.1\r\nX: ")
        is_served(s)
        for c in slow:
            check(b" 408 " in read_all(c), "no 408")
            c.close()
        bounded(s, "slow heads")


@extended_in_both_builds
def ten_thousand_idle_clients_cost_little():
    wanted, (_, most) = 10000, resource.getrlimit(resource.RLIMIT_NOFILE)
    if most != resource.RLIM_INFINITY and most < wanted + 100:
        return f"SKIPPED: only {most} open files are allowed"
    resource.setrlimit(resource.RLIMIT_NOFILE, (wanted + 100, most))
    with server() as s:
        before, idle = s.memory(), []
        for _ in range(wanted):
            idle.append(dial(s.http))
            idle[-1].sendall(HELLO)
        for c in idle:
            check(b"Hello, world!" in c.recv(4096), "no answer")
        is_served(s)
        each = (s.memory() - before) // wanted
        check(PATIENCE > 1 or each < 6000, f"{each} bytes for each")
        for c in idle:
            c.close()
    return f"{each} bytes each"


def answers_that_nobody_reads_wait_in_bounded_queues():
    with server("--write-timeout", "2s") as s:
        greedy = [socket.socket() for _ in range(50)]
        for c in greedy:
            c.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)  # else the kernel holds megabytes of answers
            c.connect(("127.0.0.1", s.http))
            c.setblocking(False)
        for _ in range(10):
            for c in greedy:
                try:
                    c.send(HELLO * 2000)
                except (BlockingIOError, ConnectionResetError, BrokenPipeError):
                    pass
        is_served(s)
        bounded(s, "unread answers")
        for c in greedy:
            c.close()


def flood(s, data, settings_=settings()):
    """Sends it without reading, as far as the server takes it."""
    c = Connection(s.http, PREFACE + settings_, 1)
    try:
        c.sock.sendall(data)
    except (TimeoutError, ConnectionResetError, BrokenPipeError):
        pass  # it does not read any more, or has closed
    return c


def streams_that_are_reset_at_once_end_the_connection():
    with server() as s:
        code = struct.pack(">I", CANCEL)
        c = flood(s, b"".join(headers(2 * i + 1, block(method="POST", path="/echo"), END_HEADERS) + frame(RST_STREAM, 0, 2 * i + 1, code)
                              for i in range(20000)))
        is_served(s)
        bounded(s, "rapid resets")
        c.sock.settimeout(30 * PATIENCE)
        check(c.until(lambda f: False) is None, "it goes on")
        c.close()


@extended_in_both_builds
def resets_that_the_client_does_not_read_are_bounded():
    """Without an acknowledgement of its SETTINGS, the server refuses each stream above its limit with a reset."""
    with server() as s:
        waiting = b"".join(headers(2 * i + 1, block(method="POST", path="/echo"), END_HEADERS) for i in range(128))
        c = flood(s, waiting + b"".join(headers(2 * i + 1, b"") for i in range(128, 2000000)))
        is_served(s)
        bounded(s, "refused streams")
        check(c.until(lambda f: f.kind == RST_STREAM).code == REFUSED_STREAM, f"expected a refusal, got {c.seen[-1]}")
        c.close()


def pings_settings_and_tiny_windows_are_bounded():
    with server("--write-timeout", "2s") as s:
        ping = frame(PING, 0, 0, b"12345678")
        held = [flood(s, ping * 100000), flood(s, settings((4, 1)) * 50000)]
        big = headers(1, block(method="POST", path="/echo"), END_HEADERS) + frame(0, 0, 1, b"x" * 16384) * 4
        held += [flood(s, big + b"".join(headers(2 * i + 3) for i in range(90)), settings((4, 1))) for _ in range(20)]
        is_served(s)
        bounded(s, "floods")
        for c in held:
            c.close()


def heads_that_never_end_are_cut_off():
    with server() as s:
        begin, more = headers(1, block(), END_STREAM), frame(CONTINUATION, 0, 1, field("x", "y" * 1000) * 16)
        held = [flood(s, begin + more * 600) for _ in range(20)]  # 10 MB each
        is_served(s)
        bounded(s, "CONTINUATION")
        for c in held:
            c.sock.settimeout(30 * PATIENCE)
            check(c.until(lambda f: False) is None, "it goes on")
            c.close()


def a_thousand_streams_in_flight_are_answered_before_the_end():
    with server("--drain", "1h") as s:
        clients = [Connection(s.http, timeout=30 * PATIENCE) for _ in range(10)]
        for c in clients:
            c.say(b"".join(headers(2 * i + 1, block(path="/wait")) for i in range(100)) + frame(PING, 0, 0, b"12345678"))
        for c in clients:  # they were read
            c.until(lambda f: f.kind == PING)
        s.stopped = True
        s.process.terminate()
        for c in clients:
            c.until(lambda f: False)
            whole = {f.stream for f in c.seen if f.kind == DATA and f.flags & END_STREAM}
            check(len(whole) == 100, f"{100 - len(whole)} lost")
        check(s.process.wait(30) == 0, "the server failed while it drained")


@extended
def a_thousand_requests_in_flight_are_answered_before_the_end():
    with server("--drain", "1h") as s:
        clients = [dial(s.http) for _ in range(1000)]
        for c in clients:
            c.sendall(b"GET /wait HTTP/1.1\r\nHost: a\r\n\r\n")
        is_served(s)
        is_served(s)  # accepted and read after them
        s.stopped = True
        s.process.terminate()
        lost = sum(not read_all(c).endswith(b"Hello, world!") for c in clients)
        check(lost == 0, f"{lost} lost")
        check(s.process.wait(30) == 0, "the server failed while it drained")


main(five_hundred_clients_that_never_finish_a_head_are_sent_away, ten_thousand_idle_clients_cost_little, answers_that_nobody_reads_wait_in_bounded_queues,
     streams_that_are_reset_at_once_end_the_connection, resets_that_the_client_does_not_read_are_bounded,
     pings_settings_and_tiny_windows_are_bounded,
     heads_that_never_end_are_cut_off, a_thousand_requests_in_flight_are_answered_before_the_end,
     a_thousand_streams_in_flight_are_answered_before_the_end)
