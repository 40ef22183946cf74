"""library.py - measures the web library on loopback, with the server on one core and the clients on another."""
import argparse
import contextlib
import os
import re
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import NamedTuple

import http_answers
import library_transfers
import ws
from libserve import BUILD, CLIENT_CORE, Server, free_port, ghostnet, show

SOCKETS, EVENT_STREAMS, CONNECTS = 1000, 100, 21
EVENTS = b"GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n"
CLOSE = b"\x88\x82\0\0\0\0\x03\xe9"  # A masked Close frame with the code 1001.


class Row(NamedTuple):
    name: str
    unit: str
    goal: str
    ours: list[float]
    nginx: list[float] = []


def request_rates(requests: int, rounds: int) -> Iterator[Row]:
    for version, flags, goal in (("1.1", ["--h1"], "above nginx"), ("2", ["-m10"], "")):
        with contextlib.closing(ghostnet()) as ours, contextlib.closing(http_answers.nginx(version == "2")) as theirs:
            counts = [max(requests // 10, 64)] + [requests] * rounds  # The first round is a warm-up.
            rates = [[http_answers.load(server, 64, flags, count)[1] for server in (ours, theirs)] for count in counts][1:]
        yield Row(f"HTTP/{version}, 64 connections", "requests/CPU-s", goal, [r[0] for r in rates], [r[1] for r in rates])


def read_until(client: socket.socket, expected: bytes) -> None:
    received = b""
    while expected not in received:
        if not (more := client.recv(4096)):
            sys.exit(f"the server closed a connection: expected {expected!r}, got {received!r}")
        received += more


def open_stream(port: int, *steps: tuple[bytes, bytes]) -> socket.socket:
    client = socket.create_connection(("127.0.0.1", port), 10)
    for request, response in steps:
        client.sendall(request)
        read_until(client, response)
    return client


def open_websocket(port: int) -> socket.socket:
    return open_stream(port, (ws.ASK, b"\r\n\r\n"), (ws.MESSAGE, b"x" * 64))


def output_with(expected: str, *command: str) -> str:
    output = subprocess.check_output(command, stderr=subprocess.STDOUT, text=True, timeout=10)
    if expected not in output:
        sys.exit(f"{command[0]} did not report '{expected}':\n{output}")
    return output


def connect_tcp(url: str, *flags: str) -> float:
    number, unit = re.findall(r"finished in ([\d.]+)(\w+)", output_with(" 1 2xx", "h2load", "-n1", *flags, url))[0]
    return float(number) * {"us": 0.001, "ms": 1, "s": 1000}[unit]


def connect_quic(port: int) -> float:
    started = time.monotonic()
    output_with("[:status: 200]", "gtlsclient", "--no-quic-dump", "--exit-on-all-streams-close", "127.0.0.1", str(port),
                f"https://127.0.0.1:{port}/hello")
    return (time.monotonic() - started) * 1000


def connect_websocket(port: int) -> float:
    started = time.monotonic()
    open_websocket(port).close()
    return (time.monotonic() - started) * 1000


def new_connections(port: int, tls_port: int) -> Iterator[Row]:
    secure = f"https://127.0.0.1:{tls_port}/hello"
    for name, connect in (("HTTP/1.1", lambda: connect_tcp(f"http://127.0.0.1:{port}/hello", "--h1")),
                          ("HTTP/1.1 with TLS", lambda: connect_tcp(secure, "--h1")),
                          ("HTTP/2 with TLS", lambda: connect_tcp(secure)),
                          ("HTTP/3", lambda: connect_quic(tls_port)),
                          ("WebSocket", lambda: connect_websocket(port))):
        yield Row(f"new connection and first response, {name}", "ms", "under 100", [connect() for _ in range(CONNECTS)])


def open_streams(server: Server) -> Iterator[Row]:
    """Stops the server. Each stream must end normally, and the clients respond to a Close frame as browsers do."""
    sockets = [open_websocket(server.port) for _ in range(SOCKETS)]
    streams = [open_stream(server.port, (EVENTS, b"data:")) for _ in range(EVENT_STREAMS)]
    subject = f"{SOCKETS:,} WebSockets and {EVENT_STREAMS} event streams"
    yield Row(f"resident memory with {subject}", "MB", "under 50", [server.memory()])
    started = time.monotonic()
    server.process.terminate()
    for client in sockets:
        with client:
            read_until(client, b"\x88")
            client.sendall(CLOSE)
    for client in streams:
        with client:
            read_until(client, b"0\r\n\r\n")
    if server.process.wait(30):
        sys.exit(f"the server exited with {server.process.returncode}")
    yield Row(f"shutdown with {subject}", "ms", "under 5,000", [(time.monotonic() - started) * 1000])


def tls_files(requests: int, rounds: int) -> Iterator[Row]:
    for version, ours, theirs in library_transfers.tls_rates(max(requests // 20, 16), rounds):
        yield Row(f"100 kB over TLS, HTTP/{version}", "requests/CPU-s", "as nginx", ours, theirs)


def can_emulate_lines() -> bool:
    if os.geteuid() == 0 and os.path.exists("/dev/net/tun"):
        return True
    print("The rows for an emulated line are omitted, because they need root and /dev/net/tun.", file=sys.stderr)
    return False


def priorities(rounds: int) -> Iterator[Row]:
    if not can_emulate_lines():
        return
    times = library_transfers.urgent_times(rounds)
    yield Row("urgent response in Chromium, HTTP/2", "s", "half of nginx", times["h2"], times["nginx"])
    yield Row("urgent response in Chromium, HTTP/3", "s", "", times["h3"])


def distance() -> Iterator[Row]:
    if not can_emulate_lines():
        return
    for direction, ratio in library_transfers.distant_ratios():
        yield Row(f"HTTP/2 {direction} at 100 Mbit/s and 50 ms", "share of HTTP/1.1", "0.9", [ratio])


def proxied_websockets() -> Iterator[Row]:
    with contextlib.ExitStack() as stack:
        origin = f"http://127.0.0.1:{stack.enter_context(contextlib.closing(ghostnet())).port}"
        proxy = stack.enter_context(contextlib.closing(Server("proxy", [BUILD / "reverse-proxy", "--http", "127.0.0.1:{port}", origin])))
        count = 0
        with contextlib.suppress(TimeoutError):
            while count < SOCKETS:
                stack.enter_context(open_websocket(proxy.port))
                count += 1
    yield Row(f"open WebSockets through the reverse proxy, of {SOCKETS:,}", "connections", f"{SOCKETS:,}", [count])


def connections(rounds: int) -> Iterator[Row]:
    tls_port = free_port()
    with contextlib.closing(ghostnet("--https", f"127.0.0.1:{tls_port}")) as server:
        yield Row(f"p99 of an echo, {SOCKETS:,} WebSockets, {ws.PACE:,} messages/s", "ms", "under 10",
                  [ws.load(server, ws.PACE, SOCKETS, 3)[4] for _ in range(rounds)])
        yield from new_connections(server.port, tls_port)
        yield from open_streams(server)


def cell(values: list[float]) -> str:
    if not values:
        return ""
    median = statistics.median(values)
    return f"{median:,.0f}" if median >= 10 else f"{median:.2f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--requests", type=int, default=100000, help="the number of requests in one round")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", action="append", choices=["requests", "tls", "distance", "priorities", "proxy", "connections"])
    args = parser.parse_args()
    os.sched_setaffinity(0, {int(CLIENT_CORE)})
    parts = {"requests": request_rates(args.requests, args.rounds), "tls": tls_files(args.requests, args.rounds), "distance": distance(),
             "priorities": priorities(args.rounds), "proxy": proxied_websockets(), "connections": connections(args.rounds)}
    rows = (row for name in args.only or parts for row in parts[name])
    if args.json:
        for row in rows:
            show("library", "ghostnet", row.name, row.ours, row.unit)
            show("library", "nginx", row.name, row.nginx, row.unit)
        return
    print("| measurement | unit | ghostnet | nginx | goal |\n| --- | --- | --- | --- | --- |")
    for row in rows:
        print(f"| {row.name} | {row.unit} | {cell(row.ours)} | {cell(row.nginx)} | {row.goal} |", flush=True)
    print(f"\nThe figures are medians of {args.rounds} rounds or {CONNECTS} connections. Distance, memory and shutdown are measured once. "
          "The time for HTTP/3 includes the start of the client process.")


if __name__ == "__main__":
    main()
