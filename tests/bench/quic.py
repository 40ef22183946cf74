#!/usr/bin/env python3
"""quic.py - the perf protocol on <ghostnet/quic.h> and on OpenSSL, and a download between ngtcp2's own programs.

Each implementation serves its own client. The table shows medians. A ratio above 1 means that ghostnet is better than the best peer."""
import argparse
import json
import signal
import sys
import time
from functools import partial
from typing import Any, Callable, Iterator

from liblines import Lab, Line
from libquicpeers import PERF, Site, build_openssl_peer
from libtable import rows_of

Figure = tuple[str, str, str, float]  # The system, the metric, the unit and the value.
MB = 1_000_000
GIB = 2**30


def loopback() -> Iterator[Figure]:
    size, requests, connections = 300 * MB, 50_000, 300
    with Site() as site:
        for system in PERF:
            server = site.perf_server(system)

            def costs(mode: str, count: int, received: int) -> tuple[float, float]:
                before = server.cpu_s()
                report = site.perf(system, server, mode, count)
                assert report["received"] == received, report
                return server.cpu_s() - before, report["cpu_s"]

            sender, receiver = costs("down", size, size)
            yield system, "sending", "CPU-s/GiB", sender * GIB / size
            yield system, "receiving", "CPU-s/GiB", receiver * GIB / size
            yield system, "serving", "requests/CPU-s", requests / costs("requests", requests, 64 * requests)[0]
            for side, cpu_s in zip(("server", "client"), costs("connect", connections, connections)):
                yield system, f"CPU time of a {side}'s handshake", "us", cpu_s * 1e6 / connections
        server = site.ngtcp2_server(size)
        before = server.cpu_s()
        assert site.ngtcp2_client(server) == size
        yield "ngtcp2", "sending", "CPU-s/GiB", (server.cpu_s() - before) * GIB / size


def paused() -> Iterator[Figure]:
    with Site() as site:
        server = site.perf_server("ghostnet")
        report = site.perf("ghostnet", server, "pause", 300 * MB)
        assert report["streams"] == 1, report
        yield "ghostnet", "reader's memory", "MB", report["rss_kb"] / 1000
        yield "ghostnet", "writer's memory", "MB", server.report()["rss_kb"] / 1000


def download(line: Line, size: int, systems: list[str], controls: list[str]) -> Iterator[Figure]:
    with Lab(server=Line(), client=line) as lab, Site(lab) as site:
        for system in systems:
            report = site.perf(system, site.perf_server(system), "down", size)
            assert report["received"] == size, report
            yield system, "download", "s", report["wall_s"]
        for control in controls:
            server = site.ngtcp2_server(size, f"--cc={control}")
            began = time.monotonic()
            assert site.ngtcp2_client(server) == size
            yield f"ngtcp2 {control}", "download", "s", time.monotonic() - began


def close() -> Iterator[Figure]:
    with Lab(server=Line(), client=Line(50, 50, 40, loss_percent=2)) as lab, Site(lab) as site:
        server = site.perf_server("ghostnet")
        wall_s = site.perf("ghostnet", server, "close", 10 * MB)["wall_s"]
        report = server.report()
        assert (report["received"], report["streams"]) == (10 * MB, 1), report
        yield "ghostnet", "writing 10 MB and closing", "s", wall_s


def datagrams() -> Iterator[Figure]:
    with Lab(server=Line(), client=Line(10, 10, 40)) as lab, Site(lab) as site:
        server = site.perf_server("ghostnet")
        sender = site.perf("ghostnet", server, "datagrams", 2500)
        report, wall_s = server.report(), sender["wall_s"]
        yield "ghostnet", "longest delay", "ms", report["delay_max_ms"]
        yield "ghostnet", "datagrams", "MB/s", report["datagrams"] * 1000 / MB / wall_s
        yield "ghostnet", "stream beside them", "MB/s", report["received"] / MB / wall_s
        yield "ghostnet", "sent datagrams that are lost", "%", 100 - 100 * report["datagrams"] / sender["datagrams"]


ROWS: dict[str, Callable[[], Iterator[Figure]]] = {
    "loopback": loopback,
    "paused": paused,
    "dsl": partial(download, Line(50, 10, 30), 20 * MB, list(PERF), ["cubic", "bbr", "bbr2"]),
    # OpenSSL needs minutes at this distance, and so does CUBIC with loss.
    "far": partial(download, Line(200, 200, 150, 75), 50 * MB, ["ghostnet"], ["cubic", "bbr", "bbr2"]),
    "lossy": partial(download, Line(50, 50, 150, 75, loss_percent=1), 20 * MB, ["ghostnet"], ["bbr", "bbr2"]),
    "close": close,
    "datagrams": datagrams,
}


def print_table(figures: list[dict[str, Any]]) -> None:
    print(f"{'':48} {'unit':14} {'ghostnet':>10} {'ratio':>6}  peers")
    for row in rows_of(figures):
        peers = ", ".join(f"{peer} {value:.2f}" for peer, value in row.get("peers", {}).items())
        print(f"{row['row'].removeprefix('quic '):48} {row['unit']:14} {row['median']:10.2f} {row['ratio'] or '':>6}  {peers}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench quic", description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"one of {', '.join(ROWS)} (default: all rows)")
    parser.add_argument("--rounds", type=int, default=1, help="how often each row is measured (default: 1)")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    if unknown := set(arguments.rows) - set(ROWS):
        parser.error(f"there is no row named '{unknown.pop()}'")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    build_openssl_peer()
    figures = []
    for name in (arguments.rows or list(ROWS)) * arguments.rounds:
        for system, metric, unit, value in ROWS[name]():
            figures.append({"bench": "quic", "system": system, "metric": f"{name}: {metric}", "unit": unit, "value": value})
            if arguments.json:
                print(json.dumps(figures[-1]), flush=True)
    if not arguments.json:
        print_table(figures)


if __name__ == "__main__":
    main()
