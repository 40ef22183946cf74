#!/usr/bin/env python3
"""folders.py - synced folders beside Syncthing and rsync, on loopback and on emulated Internet lines. Requires root.

A change is made on one side, and the clock stops when it is visible on the other side. Both trees are then compared. Except in the row
`write`, Syncthing is told to scan, so that its delay of 10 s is not counted. Bytes are IP packets in both directions, processor time is
that of both sides, and memory is that of the larger side. A ratio above 1 means that ghostnet is better than the best peer. rsync neither
syncs to disk nor keeps an index. The trees are created in TMPDIR, which needs 5 GiB."""
import argparse
import json
import os
import pathlib
import random
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from typing import Any, Callable

from libfolderpeers import LIMIT_S, SYSTEMS, Ghostnet, Pair, Rsync
from liblines import Lab, Line, wait_for
from lines import DSL, FAR, Figures, print_table

LINES = {"loopback": None, "dsl": DSL, "far": FAR}
GROUP = {"a": DSL} | dict.fromkeys("bcde", Line(50, 50, 10))
MIB = 1 << 20
GROWTH_MAX = 12  # Ten times as many files may cost this many times the CPU time.


def write_file(path: pathlib.Path, size: int, rng: random.Random, pool: bytes) -> None:
    """Writes incompressible bytes. Every 16 KiB start with a unique number, so that no program finds equal blocks."""
    with path.open("wb") as out:
        for offset in range(0, size, 16384):
            start = rng.randrange(len(pool) - 16384)
            out.write((rng.randbytes(16) + pool[start:start + 16368])[:size - offset])


def create_tree(root: pathlib.Path, sizes: list[int]) -> list[str]:
    """Creates the same tree for the same sizes, with 100 files in each directory. Returns the relative paths."""
    rng = random.Random(1)
    pool, paths = rng.randbytes(8 * MIB), [f"d{i // 10000}/d{i // 100}/file{i}" for i in range(len(sizes))]
    for i, (path, size) in enumerate(zip(paths, sizes)):
        if i % 100 == 0:
            (root / path).parent.mkdir(parents=True)
        write_file(root / path, size, rng, pool)
        os.utime(root / path, (10**9, 10**9))
    return paths


def start_with_equal_trees(pair: Pair, sizes: list[int]) -> list[str]:
    for root in pair.root.values():
        paths = create_tree(root / "tree", sizes)
    pair.start()
    os.sync()
    return paths


def timed(pair: Pair, change: Callable[[], object], has_arrived: Callable[[], bool]) -> tuple[float, int]:
    """Returns the seconds until the change has arrived, and the bytes that were sent until a second later."""
    sent, began = pair.bytes_sent(), time.monotonic()
    change()
    with ThreadPoolExecutor(1) as pool:
        announced = pool.submit(pair.announce_change)
        wait_for(lambda: has_arrived() or announced.done() and announced.result(), "the change to arrive", LIMIT_S)
        seconds = time.monotonic() - began
    time.sleep(1)
    return seconds, pair.bytes_sent() - sent


def all_exist(root: pathlib.Path, missing: list[str]) -> bool:
    """Removes the paths that exist from the end of `missing`."""
    while missing and (root / missing[-1]).exists():
        missing.pop()
    return not missing


def write(pair: Pair, _scale: float) -> Figures:
    pair.start()
    delays = []
    for i in range(15 if isinstance(pair, Ghostnet) else 3):
        time.sleep(0.5)
        (pair.root["a"] / f"note{i}").write_bytes(os.urandom(4096))
        began = time.monotonic()
        wait_for((pair.root["b"] / f"note{i}").exists, "the file to arrive", LIMIT_S, 0.005)
        delays.append(time.monotonic() - began)
    return {("median delay", "s"): statistics.median(delays)}


def first_sync(files: int, mib: int, pair: Pair, scale: float) -> Figures:
    """Half of the bytes are in one file out of a thousand, and the sizes of the other files have a log-normal distribution."""
    rng, count = random.Random(2), max(int(files * scale), 1000)
    weights = [rng.lognormvariate(0, 1.5) for _ in range(count - count // 1000)]
    half, total = mib * MIB * scale / 2, sum(weights)
    sizes = [int(half * weight / total) + 1 for weight in weights] + [int(half) // (count // 1000)] * (count // 1000)
    rng.shuffle(sizes)
    paths = create_tree(pair.folder / "tree", sizes)
    pair.start()
    os.sync()
    cpu = pair.cpu_seconds()
    seconds, _ = timed(pair, partial(os.rename, pair.folder / "tree", pair.root["a"] / "tree"), partial(all_exist, pair.root["b"] / "tree", paths))
    if isinstance(pair, Rsync):
        return {("time", "s"): seconds}
    return {("time", "s"): seconds, ("processor time", "s"): pair.cpu_seconds() - cpu, ("peak memory", "MB"): pair.memory_mb("VmHWM")}


def photos(pair: Pair, scale: float) -> Figures:
    """Side a adds photos for all other sides, and writes a note while they are being sent."""
    sizes = [1_000_000] * int(100 * scale)
    paths = create_tree(pair.folder / "tree", sizes)
    pair.start()
    others = [pair.root[side] for side in pair.sides[1:]]
    sent, began = pair.lab.sent("a"), time.monotonic()
    os.rename(pair.folder / "tree", pair.root["a"] / "tree")
    pair.announce_change()
    time.sleep(10 * scale)
    noted = time.monotonic()
    (pair.root["a"] / "note").write_bytes(os.urandom(4096))
    pair.announce_change()
    wait_for(lambda: all((root / "note").exists() for root in others), "the note to arrive", LIMIT_S, 0.1)
    delay = time.monotonic() - noted
    for root in others:
        wait_for(partial(all_exist, root / "tree", list(paths)), "the photos to arrive", LIMIT_S, 0.2)
    return {("time", "s"): time.monotonic() - began, ("author's upload", "copies"): (pair.lab.sent("a") - sent) / sum(sizes),
            ("delay of a note", "s"): delay}


def one_byte(pair: Pair, scale: float) -> Figures:
    size = int(1024 * MIB * scale)
    path = pathlib.Path("tree", start_with_equal_trees(pair, [size])[0])

    def byte_at(side: str) -> bytes:
        with (pair.root[side] / path).open("rb") as file:
            return os.pread(file.fileno(), 1, size // 3)

    def change() -> None:
        with (pair.root["a"] / path).open("r+b") as file:
            os.pwrite(file.fileno(), new, size // 3)

    def has_arrived() -> bool:
        try:
            return byte_at("b") == new
        except FileNotFoundError:
            return False

    new = bytes([byte_at("a")[0] ^ 1])
    seconds, sent = timed(pair, change, has_arrived)
    return {("time", "s"): seconds, ("sent", "kB"): sent / 1e3}


def rename(pair: Pair, scale: float) -> Figures:
    paths = start_with_equal_trees(pair, [4096] * int(10_000 * scale))
    a, b = pair.root.values()
    seconds, sent = timed(pair, partial(os.rename, a / "tree", a / "moved"), lambda: all_exist(b / "moved", paths) and not (b / "tree").exists())
    return {("time", "s"): seconds, ("sent", "MB"): sent / 1e6}


def idle(pair: Pair, scale: float) -> Figures:
    start_with_equal_trees(pair, [32] * int(200_000 * scale))
    time.sleep(10)
    cpu, began = pair.cpu_seconds(), time.monotonic()
    time.sleep(15)
    return {("memory", "MB"): pair.memory_mb("VmRSS"),
            ("load of one side", "%"): (pair.cpu_seconds() - cpu) / 2 / (time.monotonic() - began) * 100}


def growth(files: int, pair: Pair, scale: float) -> Figures:
    """Returns the CPU time of both nodes for each operation on a whole tree."""
    assert isinstance(pair, Ghostnet)
    command = pair.command
    a, b = pair.root.values()
    count = int(files * scale)
    figures: Figures = {}

    def step(name: str, change: Callable[[], object]) -> None:
        cpu = pair.cpu_seconds()
        change()
        for side in "aba":
            command(side, "status", pair.root[side], "--wait", "--timeout", f"{LIMIT_S}s")
        figures[name, "s"] = pair.cpu_seconds() - cpu

    def remove() -> None:
        shutil.rmtree(a / "moved")
        wait_for(lambda: json.loads(command("a", "status", a, "--json"))["held"] == count, "the hold", LIMIT_S, 0.5)
        command("a", "confirm", a)

    def move_each() -> None:
        for directory in sorted((a / "many").iterdir()):
            directory.rename(a / "moved" / f"m{directory.name}")

    create_tree(pair.folder / "tree", [1024] * count)
    for i in range(count // 5):
        (pair.folder / "many" / str(i)).mkdir(parents=True)
        (pair.folder / "many" / str(i) / "file").write_text(str(i), encoding="ascii")
    pair.start()
    step("first sync", partial(os.rename, pair.folder / "tree", a / "tree"))
    step("rename", partial(os.rename, a / "tree", a / "moved"))
    step("rm -r", remove)
    step("restore", partial(pair.command, "b", "restore", b, "moved"))
    step("check", partial(pair.command, "a", "check", a))
    step("new directories", partial(os.rename, pair.folder / "many", a / "many"))
    step("moved directories", move_each)
    return figures


def check_growth(figures: list[dict[str, Any]], failures: list[str]) -> None:
    values = {figure["metric"]: figure["value"] for figure in figures}
    for metric, large in values.items():
        small = values.get(metric.replace("growth-large", "growth-small"))
        if metric.startswith("growth-large") and small:
            text = f"{metric.removeprefix('growth-large ')}: {large / small:.1f} times the CPU time for 10 times the files"
            print(text, file=sys.stderr)
            if large > GROWTH_MAX * small:
                failures.append(f"{text}, expected at most {GROWTH_MAX}")


@dataclass
class Row:
    description: str
    line: str
    measure: Callable[[Pair, float], Figures]
    systems: tuple[str, ...] = ("ghostnet", "syncthing", "rsync")
    concurrent: bool = False  # The systems run at the same time, each in its own laboratory, because they need little processor time.
    default: bool = True


WATCHERS = ("ghostnet", "syncthing")
ROWS = {f"write-{line}": Row("from a write to its arrival", line, write, WATCHERS, True) for line in LINES} | {
    "first-loopback": Row("first sync of 20,000 files, 2 GiB", "loopback", partial(first_sync, 20_000, 2048)),
    "first-dsl": Row("first sync of 2,000 files, 48 MiB", "dsl", partial(first_sync, 2000, 48), concurrent=True),
    "first-far": Row("first sync of 3,000 files, 64 MiB", "far", partial(first_sync, 3000, 64)),
} | {f"byte-{line}": Row("one changed byte in 1 GiB", line, one_byte, default=line == "dsl") for line in LINES} | {
    f"rename-{line}": Row("a renamed tree of 10,000 files", line, rename, default=line == "loopback") for line in LINES} | {
    "photos-group": Row("an author with 10 Mbit/s adds 100 photos of 1 MB for four members", "group", photos, WATCHERS, True),
    "growth-small": Row("CPU time of operations on 5,000 files", "loopback", partial(growth, 5000), ("ghostnet",), default=False),
    "growth-large": Row("the same for 50,000 files", "loopback", partial(growth, 50_000), ("ghostnet",), default=False),
    "idle-loopback": Row("200,000 files, idle", "loopback", idle, ("ghostnet",)),
    "idle-both": Row("the same beside Syncthing, which needs minutes to index the files", "loopback", idle, WATCHERS, default=False)}


def measure(name: str, system: str, scale: float, failures: list[str]) -> list[dict[str, Any]]:
    row = ROWS[name]
    line = LINES.get(row.line)
    hosts = GROUP if row.line == "group" else {"a": Line()} | ({"b": line} if line else {})
    try:
        with tempfile.TemporaryDirectory(prefix="folders-") as folder, Lab(**hosts) as lab:
            pair = SYSTEMS[system](lab, pathlib.Path(folder))
            figures = row.measure(pair, scale)
            pair.compare()
    except (RuntimeError, OSError, ValueError, subprocess.TimeoutExpired) as error:
        failures.append(f"{name}, {system}: {error}")
        return []
    return [{"bench": "folders", "system": system, "metric": f"{name} {metric}", "value": round(value, 3), "unit": unit}
            for (metric, unit), value in figures.items()]


def main() -> int:
    rows = "\n".join(f"  {name:16} {row.description}{'' if row.default else ' (only on request)'}" for name, row in ROWS.items())
    parser = argparse.ArgumentParser(prog="./dev bench folders", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog=f"rows:\n{rows}")
    parser.add_argument("rows", nargs="*", metavar="ROW", help="a row's name, a part of it such as 'rename' or 'dsl', or 'all'")
    parser.add_argument("--scale", type=float, default=1, help="a factor for the numbers and sizes of files (default: 1)")
    parser.add_argument("--system", action="append", choices=SYSTEMS, help="measure only this program; may be repeated")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    for word in arguments.rows:
        if word != "all" and not any(word in name for name in ROWS):
            parser.error(f"there is no row named '{word}'")
    names = [name for name, row in ROWS.items() if any(word in name or word == "all" for word in arguments.rows) or row.default and not arguments.rows]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    # The write rows mostly wait, so they all run at the same time.
    batches = [[name for name in names if name.startswith("write")], *([name] for name in names if not name.startswith("write"))]
    figures: list[dict[str, Any]] = []
    failures: list[str] = []
    for batch in filter(None, batches):
        print(f"{', '.join(batch)}: {ROWS[batch[0]].description}", file=sys.stderr, flush=True)
        runs = [(name, system) for name in batch for system in ROWS[name].systems if system in (arguments.system or SYSTEMS)]
        with ThreadPoolExecutor(max(len(runs), 1) if ROWS[batch[0]].concurrent else 1) as pool:
            for measured in pool.map(lambda run: measure(run[0], run[1], arguments.scale, failures), runs):
                figures += measured
                for figure in measured if arguments.json else []:
                    print(json.dumps(figure), flush=True)
    if not arguments.json:
        print_table([figure | {"bench": "lines"} for figure in figures])
    check_growth(figures, failures)
    for failure in failures:
        print(f"failed: {failure}", file=sys.stderr)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
