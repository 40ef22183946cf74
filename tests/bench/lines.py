#!/usr/bin/env python3
"""lines.py - file transfers on emulated Internet lines, beside TCP, rsync, libtorrent and Syncthing. Requires root.

Every copy is compared with its source. The table shows medians and the spread (highest less lowest value, relative to the median). A ratio
above 1 means that ghostnet is better than the best peer. With --json, each measurement is printed as one line instead."""
import argparse
import json
import random
import re
import signal
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Callable

from libcliffs import SERIES, climb
from liblinepeers import SYSTEMS, Fetch, ghostnet
from liblines import Figures, Lab, Line
from librealdata import WEB_BUILDS
from librealrows import download, loopback, synced_folder
from libtable import rows_of, spread

DSL = Line(50, 10, 30)
BRANCH = Line(50, 5, 10)
FIBRE = Line(300, 300, 20, 20)
FAR = Line(200, 200, 150, 75)
MOBILE = Line(30, 10, 50, 100, jitter_ms=10, loss_percent=2, burst=4)
SATELLITE = Line(20, 3, 600, 300)
OFFICE = Line(100, 100, 10)

# The file sizes of three folders of about 16 MiB.
LARGE = [5_592_405] * 3
SMALL = [34_952] * 480
MIXED = [6_000_000, 3_000_000] + [1_000_000] * 3 + [100_000] * 30 + [9_000] * 200


def create_data(lab: Lab, mib: float) -> int:
    """Creates one file, or with 0 MiB a folder of 3,000 files of 1 to 8 KiB. Returns the size in bytes."""
    for name in "src", *lab.lines:
        (lab.folder / name).mkdir()
    data, rng = lab.folder / "src/data", random.Random(1)
    if mib:
        with data.open("wb") as out:
            return sum(out.write(rng.randbytes(65536)) for _ in range(int(mib * 16)))
    data.mkdir()
    return sum((data / f"file{i}").write_bytes(rng.randbytes(rng.randint(1024, 8192))) for i in range(3000))


def create_folder(lab: Lab, sizes: list[int]) -> int:
    """Creates a folder whose files have these sizes, in a random order. Returns the size in bytes."""
    for name in "src", "src/data", *lab.lines:
        (lab.folder / name).mkdir()
    rng = random.Random(1)
    return sum((lab.folder / f"src/data/file{i}").write_bytes(rng.randbytes(size)) for i, size in enumerate(rng.sample(sizes, len(sizes))))


def timed(lab: Lab, fetch: Fetch, hosts: list[str], size: int) -> Figures:
    sent, began = lab.sent("a"), time.monotonic()
    with ThreadPoolExecutor(len(hosts)) as pool:
        began = min(start or began for start in pool.map(fetch, hosts))
    figures = {("time", "s"): time.monotonic() - began, ("bytes sent", "x"): (lab.sent("a") - sent) / size}
    for host in hosts:
        lab.run(host, "diff", "-rq", lab.folder / "src/data", lab.folder / host / "data")
    return figures


def start_cubic_flow(lab: Lab, *options: str) -> None:
    """Starts an endless TCP CUBIC transfer from b to c, or with -R from c to b."""
    lab.spawn("c", "iperf3", "-s")
    lab.wait_for_port("c", 5201)
    lab.spawn("b", "iperf3", "-c", lab.ip["c"], "-t", 300, *options)


def transfer(line: Line, mib: float, system: str, cold: bool = False) -> Figures:
    with Lab(a=Line(), b=line) as lab:
        size = create_data(lab, mib)
        fetch = ghostnet(lab, ["b"], cold) if system == "ghostnet" else SYSTEMS[system](lab, ["b"])
        return timed(lab, fetch, ["b"], size)


def full_uplink(system: str) -> Figures:
    with Lab(a=Line(), b=Line(16, 1, 30, up_queue_ms=2500), c=Line()) as lab:
        size = create_data(lab, 0.25)
        fetch = SYSTEMS[system](lab, ["b"])
        start_cubic_flow(lab)
        time.sleep(8)
        return timed(lab, fetch, ["b"], size)


def neighbour(system: str) -> Figures:
    with Lab(a=Line(), b=DSL, c=Line()) as lab:
        size = create_data(lab, 48)
        fetch = SYSTEMS[system](lab, ["b"])
        start_cubic_flow(lab, "-R")
        time.sleep(3)
        before = lab.sent("c")
        figures = timed(lab, fetch, ["b"], size)
        return {("time", "s"): figures["time", "s"], ("share left to CUBIC", ""): (lab.sent("c") - before) * 8e-6 / figures["time", "s"] / DSL.down}


def swarm(source: Line, line: Line, count: int, system: str, sizes: list[int] | None = None) -> Figures:
    fetchers = [f"b{i}" for i in range(count)]
    with Lab(a=source, **dict.fromkeys(fetchers, line)) as lab:
        size = create_folder(lab, sizes) if sizes else create_data(lab, 16)
        return timed(lab, SYSTEMS[system](lab, fetchers), fetchers, size)


def lan(system: str) -> Figures:
    with Lab(a=Line(20, 20, 100), b=Line(), c=Line()) as lab:
        size = create_folder(lab, SMALL)
        fetch = SYSTEMS[system](lab, ["b", "c"])
        fetch("c")
        return timed(lab, fetch, ["b"], size)


def update(system: str) -> Figures:
    with Lab(a=Line(), b=FIBRE) as lab:
        size = create_data(lab, 100)
        old = bytearray((lab.folder / "src/data").read_bytes())
        for at in size // 3, 2 * size // 3:
            old[at] ^= 1
        (lab.folder / "b/data").write_bytes(old)
        figures = timed(lab, SYSTEMS[system](lab, ["b"]), ["b"], size)
        return {("time", "s"): figures["time", "s"], ("bytes sent", "MB"): figures["bytes sent", "x"] * size / 1e6}


def bloat(system: str) -> Figures:
    line = replace(DSL, up_queue_ms=500)
    with Lab(a=line, b=Line(), c=Line()) as lab:
        size = create_data(lab, 14)
        fetch = SYSTEMS[system](lab, ["b"])
        ping = lab.spawn("a", "ping", "-i", 0.1, "-w", 11, lab.ip["c"], stdout=subprocess.PIPE)
        figures = timed(lab, fetch, ["b"], size)
        times = [float(ms) for ms in re.findall(r"time=([\d.]+)", ping.communicate()[0])]
        return {("time", "s"): figures["time", "s"], ("delay added", "ms"): statistics.median(times) - line.rtt_ms}


@dataclass
class Row:
    description: str
    measure: Callable[[str], Figures]
    peers: list[str]
    concurrent: bool = True  # The systems run at the same time, each in its own laboratory, because they need little CPU time.


TCP = ["tcp-cubic", "tcp-bbr"]
ROWS = {
    "dsl": Row("48 MiB, 50 Mbit/s, 30 ms", partial(transfer, DSL, 48), [*TCP, "libtorrent", "syncthing"]),
    "fibre": Row("300 MiB, 300 Mbit/s, 20 ms", partial(transfer, FIBRE, 300), ["tcp-cubic"], False),
    "loss-0.1": Row("300 MiB, 200 Mbit/s, 150 ms, 0.1% loss", partial(transfer, replace(FAR, loss_percent=0.1), 300), ["tcp-bbr-32MiB"], False),
    "loss-1": Row("the same with 1% loss", partial(transfer, replace(FAR, loss_percent=1), 300), ["tcp-bbr-32MiB"], False),
    "slow": Row("1 MiB, 0.5 Mbit/s, a queue of 3 s", partial(transfer, Line(0.5, 0.5, 100, 3000), 1), TCP),
    "long-rtt": Row("256 KiB, a round trip of 2.2 s", partial(transfer, Line(10, 10, 2200, 500), 0.25), TCP),
    "full-uplink": Row("256 KiB while an upload keeps a queue of 2.5 s full", full_uplink, TCP),
    "folder": Row("3,000 small files, 200 Mbit/s, 150 ms", partial(transfer, FAR, 0), ["rsync", "syncthing"], False),
    "neighbour": Row("48 MiB on DSL beside a CUBIC download", neighbour, ["tcp-bbr"]),
    "swarm": Row("five fetchers, 16 MiB, one uplink of 10 Mbit/s", partial(swarm, DSL, OFFICE, 5), ["libtorrent"]),
    "swarm-large": Row("the same with a folder of 3 files", partial(swarm, DSL, OFFICE, 5, sizes=LARGE), ["libtorrent"]),
    "swarm-small": Row("the same with a folder of 480 files", partial(swarm, DSL, OFFICE, 5, sizes=SMALL), ["libtorrent"]),
    "fleet-1": Row("one fetcher, 16 MiB, an uplink of 5 Mbit/s", partial(swarm, BRANCH, BRANCH, 1), ["libtorrent"]),
    "fleet-32": Row("32 fetchers, 16 MiB, uplinks of 5 Mbit/s", partial(swarm, BRANCH, BRANCH, 32), ["libtorrent"], False),
    "fleet-mixed": Row("the same with a folder of 235 files", partial(swarm, BRANCH, BRANCH, 32, sizes=MIXED), ["libtorrent"], False),
    "lan": Row("480 files from a distant publisher while a LAN peer has them", lan, []),
    "update": Row("two changed bytes in a file of 100 MiB, 300 Mbit/s, 20 ms", update, []),
    "bloat": Row("ping beside an upload, 10 Mbit/s, a queue of 500 ms", bloat, TCP),
} | {f"new-{name}": Row(f"2 MiB over a new connection, {name}", partial(transfer, line, 2, cold=True), TCP, name == "satellite")
     for name, line in {"dsl": DSL, "fibre": FIBRE, "far": FAR, "mobile": MOBILE, "satellite": SATELLITE}.items()}

FIRST = {"postgresql": "the PostgreSQL server", "modules": "a node_modules folder", "image": "a sparse disk image of 400 MiB",
         "random": "32 MiB of random bytes"}
NEXT = {"postgresql": "the next version of PostgreSQL", "modules": "the next version of node_modules",
        "tar": "the next version of node_modules as a tar file", "sqlite": "200 changed rows in an SQLite database", "photos": "photos with a new tag"}
for kind, texts in ("first", FIRST), ("next", NEXT):
    ROWS |= {f"{kind}-{name}": Row(f"{text}, 50 Mbit/s", partial(download, Line(), [DSL], name, is_update=texts is NEXT), ["rsync-z"], False)
             for name, text in texts.items()}
    ROWS |= {f"loopback-{kind}-{name}": Row(f"{text}, on loopback", partial(loopback, name, is_update=texts is NEXT), ["rsync-z"], False)
             for name, text in texts.items()}
ROWS |= {f"patch-{name}": Row(f"{text}, with a patch, 50 Mbit/s", partial(download, Line(), [DSL], name, is_update=True, has_patch=True),
                              ["rsync-z"], False) for name, text in NEXT.items()}
RENAMED = {"vite": ("vite 5.4.10 to 5.4.11, with hashed names", "rsync-z-fuzzy"),
           "versioned": ("TypeScript in app-5.4.4/, and then in app-5.4.5/", "rsync-z")}
ROWS |= {f"{kind}-{name}": Row(f"{text}, {word} a patch, 50 Mbit/s", partial(download, Line(), [DSL], name, is_update=True, has_patch=kind == "patch"),
                               [peer], False) for kind, word in {"next": "without", "patch": "with"}.items() for name, (text, peer) in RENAMED.items()}
ROWS |= {f"patch-web-{name}": Row(f"{package} {old} to {new}, with a patch, 50 Mbit/s",
                                  partial(download, Line(), [DSL], name, is_update=True, has_patch=True), ["rsync-z-fuzzy"], False)
         for name, (package, old, new) in WEB_BUILDS.items()}
ROWS |= {f"{kind}-five-{up}": Row(f"five fetchers, {NEXT['postgresql']}, {text} a patch, one uplink of {up} Mbit/s",
                                  partial(download, replace(DSL, up=up), [OFFICE] * 5, "postgresql", is_update=True, has_patch=kind == "patch"),
                                  ["rsync-z"], False) for kind, text in {"next": "without", "patch": "with"}.items() for up in (10, 50)}
ROWS |= {
    "synced-photos": Row("photos with a new tag in a synced folder, 50 Mbit/s", partial(synced_folder, DSL, "photos", is_update=True), []),
    "synced-image": Row("the sparse disk image in a synced folder, 50 Mbit/s", partial(synced_folder, DSL, "image"), []),
    "five-postgresql": Row("five fetchers, PostgreSQL, one uplink of 10 Mbit/s", partial(download, DSL, [OFFICE] * 5, "postgresql"),
                           ["libtorrent", "rsync-z"], False),
}
ROWS |= {f"cliffs-{name}-{rtt_ms}ms": Row(f"{series.description}, 50 Mbit/s, {rtt_ms} ms", partial(climb, series, rtt_ms), [])
         for name, series in SERIES.items() for rtt_ms in (30, 150)}


def measure_row(name: str, with_peers: bool, failures: list[str]) -> list[dict[str, Any]]:
    def measure(system: str) -> list[dict[str, Any]]:
        try:
            figures = row.measure(system)
        except (RuntimeError, OSError, ValueError, subprocess.TimeoutExpired) as error:
            failures.append(f"{name}, {system}: {error}")
            return []
        return [{"bench": "lines", "system": system, "metric": f"{name} {metric}", "value": round(value, 3), "unit": unit}
                for (metric, unit), value in figures.items()]

    row = ROWS[name]
    systems = ["ghostnet", *(row.peers if with_peers else [])]
    with ThreadPoolExecutor(len(systems) if row.concurrent else 1) as pool:
        return [figure for figures in pool.map(measure, systems) for figure in figures]


def print_table(figures: list[dict[str, Any]]) -> None:
    def cell(metric: str, system: str) -> str:
        values = [figure["value"] for figure in figures if (figure["metric"], figure["system"]) == (metric, system)]
        width = spread(values)
        return f"{statistics.median(values):.2f}" + ("" if width is None else f" ({width:.0%})")

    print(f"{'':34} {'unit':4} {'ghostnet':>14} {'ratio':>6}  peers")
    for row in rows_of(figures):
        metric = row["row"].removeprefix("lines ")
        peers = ", ".join(f"{peer} {cell(metric, peer)}" for peer in row.get("peers", []))
        print(f"{metric:34} {row['unit']:4} {cell(metric, 'ghostnet'):>14} {row['ratio'] or float('nan'):6.2f}  {peers}")


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench lines", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="rows:\n" + "\n".join(f"  {name:26} {row.description}" for name, row in ROWS.items()))
    parser.add_argument("rows", nargs="*", metavar="ROW", help="a row's name, or its beginning (default: all rows)")
    parser.add_argument("--rounds", type=int, default=1, help="how often each row is measured (default: 1)")
    parser.add_argument("--no-peers", action="store_true", help="measure only ghostnet")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    for prefix in arguments.rows:
        if not any(name.startswith(prefix) for name in ROWS):
            parser.error(f"there is no row named '{prefix}'")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    figures: list[dict[str, Any]] = []
    failures: list[str] = []
    for name in [name for name in ROWS if name.startswith(tuple(arguments.rows or [""]))] * arguments.rounds:
        print(f"{name}: {ROWS[name].description}", file=sys.stderr, flush=True)
        measured = measure_row(name, not arguments.no_peers, failures)
        figures += measured
        for figure in measured if arguments.json else []:
            print(json.dumps(figure), flush=True)
    if not arguments.json:
        print_table(figures)
    for failure in failures:
        print(f"failed: {failure}", file=sys.stderr)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
