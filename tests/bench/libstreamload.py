"""libstreamload.py - the server and the clients with which streams.py loads a forwarded port.

Usage: libstreamload.py ROLE HOST PORT [SECONDS]. A client prints one number. Its first byte selects an echo ("e") or an endless
download ("d")."""
import contextlib
import os
import socket
import statistics
import sys
import threading
import time
from typing import Callable

Address = tuple[str, int]


def serve(address: Address, _seconds: float) -> float:
    block = os.urandom(1 << 20)

    def respond(conn: socket.socket) -> None:
        with conn, contextlib.suppress(OSError):
            conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := conn.recv(1):
                while data == b"d":
                    conn.sendall(block)
                conn.sendall(data)

    with socket.create_server(address) as listener:
        while True:
            threading.Thread(target=respond, args=(listener.accept()[0],), daemon=True).start()


def connect(address: Address) -> socket.socket:
    conn = socket.socket()
    conn.settimeout(20)
    conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    conn.connect(address)
    return conn


def echo(conn: socket.socket) -> None:
    conn.sendall(b"e")
    if conn.recv(1) != b"e":
        raise RuntimeError("the echo did not arrive")


def median_ms(action: Callable[[], None], seconds: float) -> float:
    times, end = [], time.monotonic() + seconds
    while (began := time.monotonic()) < end:
        action()
        times.append(time.monotonic() - began)
        time.sleep(0.002)
    return statistics.median(times) * 1000


def round_trip(address: Address, seconds: float) -> float:
    """Returns the median time of an echo on an open connection."""
    with connect(address) as conn:
        echo(conn)
        return median_ms(lambda: echo(conn), seconds)


def first_byte(address: Address, seconds: float) -> float:
    """Returns the median time from the start of a new connection to its first echo."""
    def connect_and_echo() -> None:
        with connect(address) as conn:
            echo(conn)
    return median_ms(connect_and_echo, seconds)


def await_echo(address: Address, seconds: float) -> float:
    """Waits until the port accepts connections, and returns the monotonic time of the first echo."""
    print("waiting", flush=True)
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(ConnectionRefusedError), connect(address) as conn:
            echo(conn)
            return time.monotonic()
        time.sleep(0.001)
    raise RuntimeError("the forwarded port did not open")


def download(address: Address, seconds: float) -> float:
    """Returns the number of bytes that arrived in the given time."""
    buffer, total, end = bytearray(1 << 20), 0, time.monotonic() + seconds
    with connect(address) as conn:
        conn.sendall(b"d")
        while time.monotonic() < end:
            if not (size := conn.recv_into(buffer)):
                raise RuntimeError("the download ended early")
            total += size
    return total


if __name__ == "__main__":
    ROLES = {role.__name__: role for role in (serve, round_trip, first_byte, await_echo, download)}
    print(ROLES[sys.argv[1]]((sys.argv[2], int(sys.argv[3])), float(sys.argv[4]) if sys.argv[4:] else 0))
