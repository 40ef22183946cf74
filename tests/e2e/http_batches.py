"""A hundred clients of all kinds whose bytes are there in the same turn of the server's loop: each gets its own answer, with
batches and without."""
import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import random
import signal
import socket
import ssl
import struct
import sys

from libconform import server
from libswarm import PATIENCE, check, extended, main
from libws import WebSocket

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "conformance"))
from libh2 import DATA, END_HEADERS, END_STREAM, Connection, block, frame, headers  # noqa: E402

TIMEOUT = 30 * PATIENCE
LONG = 3 << 20  # more than a socket takes at once


def post(body, *fields):
    return "\r\n".join(["POST /echo HTTP/1.1", "Host: a", f"Content-Length: {len(body)}", *fields, "", ""]).encode() + body


def dial(s, tls):
    sock = socket.create_connection(("127.0.0.1", s.https if tls else s.http), TIMEOUT)
    if not tls:
        return sock
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context.wrap_socket(sock)


def body_from(sock):
    answer = http.client.HTTPResponse(sock)
    answer.begin()
    return answer.read()


# Clients: each connects, yields, asks while the server stands still, yields, and checks what comes.

def asks_and_stays(s, body, tls):
    with dial(s, tls) as sock:
        yield
        sock.sendall(post(body))
        yield
        check(body_from(sock) == body, "another answer")
        sock.sendall(post(body[::-1]))
        check(body_from(sock) == body[::-1], "another second answer")


def asks_twice_and_ends(s, body, tls):
    with dial(s, tls) as sock:
        yield
        sock.sendall(post(body) + post(body[::-1], "Connection: close"))
        yield
        got = b"".join(iter(lambda: sock.recv(1 << 16), b""))
        check(0 < got.find(body) < got.find(body[::-1]), "the answers are not both there, in order")


def resets(s, body, tls):
    with dial(s, tls) as sock:
        yield
        sock.sendall(post(body))
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    yield


def speaks_http2(s, body, _):
    with contextlib.closing(Connection(s.http, timeout=TIMEOUT)) as c:
        yield
        c.say(headers(1, block(method="POST", path="/echo"), END_HEADERS) + frame(DATA, END_STREAM, 1, body))
        yield
        check(c.until(lambda f: f.kind == DATA and f.flags & END_STREAM), "the stream does not end")
        check(b"".join(f.payload for f in c.seen if f.kind == DATA) == body, "another answer over HTTP/2")


def ends_a_long_message(s, body, _):
    """Its answer is longer than the socket takes."""
    ws = WebSocket(s.http, "/ws", timeout=TIMEOUT)
    with ws.sock:
        long = body * (LONG // len(body))
        ws.send_frame(2, long, fin=False)
        ws.send_frame(9)
        ws.recv_frame()  # the pong: all before has been read
        yield
        ws.send_frame(0, body)
        ws.send(body)
        yield
        check(ws.recv() == long + body and ws.recv() == body, "other messages")


def count_rings(s):
    count = 0
    for fd in pathlib.Path(f"/proc/{s.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # a descriptor was closed meanwhile
            count += "io_uring" in os.readlink(fd)
    return count


def serve_all_at_once(s):
    dice = random.Random(1)
    kinds = [asks_and_stays, asks_twice_and_ends, resets, speaks_http2] * 24 + [ends_a_long_message] * 4
    dice.shuffle(kinds)
    clients = [kind(s, dice.randbytes(dice.randint(16, 16000)), dice.random() < 0.5) for kind in kinds]
    for client in clients:
        next(client)
    s.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, s.process.pid, os.WSTOPPED)
    try:
        for client in clients:
            next(client)
    finally:
        s.process.send_signal(signal.SIGCONT)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(list, clients))


@extended
def clients_that_are_ready_together_get_their_own_answers_with_and_without_batches():
    rings = {}
    for batch in ("on", "off"):
        with server("--batch", batch) as s:
            serve_all_at_once(s)
            rings[batch] = count_rings(s)
    if not any(rings.values()):
        return "SKIPPED: this system refuses io_uring; the server did without"
    # Since version 1.45, libuv has a ring of its own.
    check(rings["on"] == rings["off"] + 1, f"expected one more io_uring with batches than without, got {rings}")
    return None


main(clients_that_are_ready_together_get_their_own_answers_with_and_without_batches)
