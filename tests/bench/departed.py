"""departed.py - simulates short-lived nodes that provide a file, a topic or a name, and then searches for the one lasting provider.

The script writes a plan for the whole-node simulator, and is also the program of each simulated machine.
"""
from __future__ import annotations

import argparse
import asyncio
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ghostnet import aio, sim

READER, PROVIDER = 1, 4  # Machine 0 is the bootstrap node.
JOB_SLOTS = 20  # One job starts each second. Its slot is reused after this many seconds.
JOB_SECONDS = 10
PATIENCE = 120
# With one public node, this many running nodes behind NATs have unshared or deleted the file. The last value is the goal in seconds.
FORMER = (("unshared", 300, 10), ("deleted", 70, 40))
FILE_KINDS = ("file", "unshared", "deleted")


async def provide(node: aio.Client, machine: sim.Machine, kind: str) -> None:
    if kind in FILE_KINDS:
        (machine.folder / "release").write_bytes(b"release" * 100)
        link = (await node.share(machine.folder / "release")).link
        if machine.number != PROVIDER:  # The link names a departed node.
            machine.shared["link"] = link
            await asyncio.sleep(JOB_SECONDS / 2)
            if kind == "unshared":
                await node.unshare(link)
            elif kind == "deleted":
                (machine.folder / "release").unlink()
    elif kind == "topic":
        async for _ in await node.subscribe("news"):
            machine.shared["received"] = True
    else:
        if machine.number == PROVIDER:
            machine.shared["id"] = (await node.status()).id
        async with await node.provide("workers"):
            await asyncio.Event().wait()


async def find(node: aio.Client, machine: sim.Machine, kind: str) -> None:
    if kind in FILE_KINDS:
        await node.fetch(machine.shared["link"], timeout=None)
    elif kind == "topic":
        await node.publish("news", "hello")
        await machine.shared.wait("received")
    else:
        while machine.shared["id"] not in [found.id async for found in await node.providers("workers")]:
            await asyncio.sleep(1)


async def main(node: aio.Client, machine: sim.Machine) -> None:
    kind, provide_at = sys.argv[1], float(sys.argv[2])
    if machine.number == READER:
        await asyncio.sleep(machine.begin - machine.now)
        await find(node, machine, kind)
        print(f"found after {machine.now - machine.begin:.1f} s")
    elif machine.number == PROVIDER:
        await asyncio.sleep(provide_at - machine.now)
        await provide(node, machine, kind)
    elif machine.number >= int(sys.argv[3]):
        await provide(node, machine, kind)


def measure(kind: str, lasting: int, departures: int, order: str, *, nat: str = "none", seed: int = 1) -> float | None:
    """Returns the virtual seconds of the search, or None if it has failed. The provider starts "before" or "after" the jobs.
    `nat` selects the machines behind NATs: "none", the "providers", or "all" except for the bootstrap node. The jobs of the kinds
    "unshared" and "deleted" keep running."""
    jobs_stay = kind in ("unshared", "deleted")
    slots = departures if jobs_stay else JOB_SLOTS
    first_job = 60
    last_stop = first_job + departures + JOB_SECONDS
    begin = last_stop + 10
    entries = [(20 * i / lasting, i, "start fresh") for i in range(lasting)]
    jobs = range(lasting, lasting + slots)
    entries += [(0, slot, "nat port") for slot in {"none": [], "providers": [PROVIDER, *jobs], "all": range(1, jobs.stop)}[nat]]
    for job in range(departures):
        slot = lasting + job % slots
        entries.append((first_job + job, slot, "start fresh"))
        if not jobs_stay:
            entries.append((first_job + job + JOB_SECONDS, slot, "leave"))
    lines = ["ghostnet plan 1", "build -", "scenario departed", f"seed {seed}", f"nodes {lasting + slots}", f"begin {begin}",
             f"work-end {begin + PATIENCE}", f"end {begin + PATIENCE}", "recover never", "calm no", "keep-tables yes",
             "program " + "".join(f"%{byte:02x}" if byte in b"%#;" or byte > 126 else chr(byte) for byte in os.fsencode(os.path.abspath(__file__))),
             f"arguments {kind} {first_job - 10 if order == 'before' else last_stop + 5} {lasting}", "on 100",
             "net jitter=5 queue=65536 mtu=1280 nat-timeout=60000000 nat-preserve=1 fidelity=3",
             "entries", *(f"{time:.3f} {slot} {action}" for time, slot, action in sorted(entries)), f"end {len(entries)}", ""]
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "departed.plan").write_text("\n".join(lines))
        run = subprocess.run([os.path.abspath(os.environ["GN_PROGRAM"]), "sim", "replay", "--force", "departed.plan"], cwd=folder, text=True,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if run.returncode != 0:
        raise RuntimeError(f"the simulation exited with {run.returncode}: {run.stdout[-2000:]}")
    found = re.search(r"found after ([\d.]+) s", run.stdout)
    return float(found[1]) if found and float(found[1]) < PATIENCE else None


def print_row(metric: str, seconds: float | None, as_json: bool) -> None:
    row = {"bench": "departed", "system": "ghostnet", "metric": metric, "value": seconds, "unit": "s"}
    print(json.dumps(row) if as_json else f"{metric}: {'not found' if seconds is None else f'{seconds} s'}", flush=True)


def report() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--kind", choices=("file", "topic", "name"), default="file")
    parser.add_argument("--lasting", type=int, nargs="+", default=[5, 200])
    parser.add_argument("--departures", type=int, nargs="+", default=[100, 1000])
    parser.add_argument("--nat", action="store_true", help="put the provider and the jobs behind port-restricted NATs")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--former", action="store_true", help="run only the rows with former providers that keep running")
    args = parser.parse_args()
    rows = [(*size, "providers" if args.nat else "none") for size in itertools.product(args.lasting, args.departures)]
    # With one public node, the other nodes cannot learn their public addresses, so their records have only private addresses.
    rows.append((min(args.lasting), min(args.departures), "all"))
    has_failed = False
    for (lasting, departures, nat), order in itertools.product([] if args.former else rows, ("before", "after")):
        seconds = measure(args.kind, lasting, departures, order, nat=nat, seed=args.seed)
        has_failed |= seconds is None
        metric = f"{args.kind}_provided_{order}_{departures}_departures_among_{lasting}_nodes" + ("_with_one_public_node" if nat == "all" else "")
        print_row(metric, seconds, args.json)
    for kind, count, goal in FORMER if args.kind == "file" else ():
        seconds = measure(kind, PROVIDER + 1, count, "before", nat="all", seed=args.seed)
        has_failed |= seconds is None or seconds > goal
        print_row(f"file_provided_before_{count}_nodes_{kind}_it_with_one_public_node", seconds, args.json)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(report())
