#!/usr/bin/env python3
"""sim_tables.py [--seeds N] [--big] [--document FILE] [--names] [WORD...] - what the simulator shows, over ten seeds: a line per row.

Columns: name, least, median and most of all seeds, target, pass or fail. A row passes when every seed does; exit 1 when one fails.
Rows whose name contains one of the WORDs, or all. Speeds depend on the machine; the rest does not.
--big: also what takes long: 10,000 nodes over three seeds, 100,000 and 1,000,000 with one (the last takes 16 GiB of memory).
--document: puts "LEAST to MOST" into the tables of FILE (docs/design/measurements.md), in the rows "| EXPERIMENT | FIGURE | ... |".
--names: runs nothing, and prints the names of the rows."""
import argparse
import concurrent.futures
import csv
import functools
import json
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from typing import Any

import peersim

Doc = dict[str, Any]
Figures = Callable[[], list[float]]
parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[1], formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--seeds", type=int, default=10, help="1..N (10)")
parser.add_argument("--big", action="store_true", help="also 10,000 to 1,000,000 nodes")
parser.add_argument("--document", metavar="FILE", help="whose tables take the figures")
parser.add_argument("--names", action="store_true", help="only the names of all rows")
parser.add_argument("words", nargs="*", metavar="WORD")
options = parser.parse_args()
failed = 0
cells: dict[str, str] = {}  # what a document says, by name


@functools.cache
def runs(scenario: str, *more: str, seeds: int = 0) -> list[Doc]:
    """The documents of all seeds. scenario: a name, or the text of a file."""
    with tempfile.TemporaryDirectory() as folder:
        if "\n" in scenario:
            path = os.path.join(folder, "table.ini")
            with open(path, "w", encoding="utf-8") as file:
                file.write(scenario)
            scenario = path
        done = subprocess.run([os.environ["GN_PROGRAM"], "-q", "--json", "sim", "sweep", scenario, "--seeds", f"1..{seeds or options.seeds}",
                               "--plans", folder, *more], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False)
    if not done.stdout:
        sys.exit(f"sim-tables: no result: {done.stderr.strip()}")
    return [json.loads(line) for line in done.stdout.splitlines()]


@functools.cache
def growth(*arguments: str) -> list[Doc]:
    """bench_growth: what it told of each seed, by metric."""
    def run(seed: int) -> Doc:
        out = subprocess.run([os.environ["GN_GROWTH"], *arguments, str(seed)], stdout=subprocess.PIPE, text=True, check=True).stdout
        return {doc["metric"]: doc["value"] for doc in map(json.loads, out.splitlines())}
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return list(pool.map(run, range(1, options.seeds + 1)))


@functools.cache
def holders(seed: int) -> dict[int, list[int]]:
    """Runs rfm17.ini, and returns the copies of each record by its age in half hours."""
    scenario = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../examples/sim/workloads/rfm17.ini")
    counts: dict[int, list[int]] = {}
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([os.environ["GN_PROGRAM"], "-q", "sim", "run", scenario, "--seed", str(seed), "--copies", f"{folder}/copies.csv",
                        "--copies-every", "30m", "--failed-plan", f"{folder}/failed.plan"], stdout=subprocess.DEVNULL, check=True)
        with open(f"{folder}/copies.csv", encoding="utf-8") as file:
            for sample in csv.DictReader(file):
                counts.setdefault(round(float(sample["age_s"]) / 1800), []).append(int(sample["copies"]))
    return counts


def holders_after(hours: float, statistic: Callable[[list[int]], float]) -> Figures:
    return lambda: [statistic(holders(seed)[round(2 * hours)]) for seed in (1, 2, 3)]


def number(value: float, unit: str) -> str:
    """As a reader wants it; 100 % are all."""
    if unit == "%":
        digits = 100 if value >= 99 else 10
        return f"{int(value * digits + 1e-6) / digits:g}"
    return f"{value:,.0f}" if abs(value) >= 20 else f"{value:.2g}"


def cell(values: list[float], unit: str) -> str:
    least, most = number(values[0], unit), number(values[-1], unit)
    return (least if least == most else f"{least} to {most}") + (unit if unit in ("", "%") else f" {unit}")


def fill_tables(path: str) -> None:
    """Those lines whose rows are all known."""
    with open(path, encoding="utf-8") as file:
        lines = file.read().split("\n")
    for i, line in enumerate(lines):
        columns = line.strip("| ").split(" | ")
        if len(columns) == 3 and (name := f"{columns[0]}: {columns[1]}") in cells:
            lines[i] = f"| {columns[0]} | {columns[1]} | {cells[name]} |"
    with open(path, "w", encoding="utf-8") as file:
        file.write("\n".join(lines))


def row(name: str, figures: Figures, unit: str, least: float | None = None, most: float | None = None, big: bool = False) -> None:
    """One line, unless other rows are wanted. A row without a target only tells."""
    global failed
    if (big and not options.big) or (options.words and not any(word in name for word in options.words)):
        return
    if options.names:
        print(name)
        return
    values = sorted(figures())
    holds = (least is None or values[0] >= least) and (most is None or values[-1] <= most)
    target = f">= {least:g}" if least is not None else f"<= {most:g}" if most is not None else "-"
    failed += not holds
    print(f"{name:66} {values[0]:10.2f} {statistics.median(values):10.2f} {values[-1]:10.2f} {unit:9} {target:>10}  {'pass' if holds else 'fail'}",
          flush=True)
    cells[name] = cell(values, unit)
    if options.document:
        fill_tables(options.document)


def of(figure: Callable[[Doc], float], scenario: str, *more: str, seeds: int = 0) -> Figures:
    return lambda: [figure(doc) for doc in runs(scenario, *more, seeds=seeds)]


def told(metric: str, *arguments: str) -> Figures:
    return lambda: [doc[metric] for doc in growth(*arguments)]


def member(path: str) -> Callable[[Doc], float]:
    return lambda doc: functools.reduce(lambda at, name: at[name], path.split("."), doc)


def right(doc: Doc) -> float:
    """Of all lookups that were asked for: also those whose node was making its first attempt to join."""
    asked = doc["lookups"]["judged"] + doc["lookups"]["not_joined"]
    return 100.0 * doc["lookups"]["succeeded"] / max(asked, 1)


def right_of_begun(doc: Doc) -> float:
    return 100.0 * doc["lookups"]["succeeded"] / max(doc["lookups"]["judged"], 1)


def lost(doc: Doc) -> float:
    return doc["values"]["lost"] + doc["values"]["orphaned"]


def found(doc: Doc) -> float:
    return 100.0 * doc["values"]["reads_found"] / max(doc["values"]["reads"] - doc["values"]["reads_node_died"], 1)


def speed(doc: Doc) -> float:
    """Virtual time for the time it took, of the part after joining."""
    return doc["measured"]["virtual_s"] / max(peersim.took_s(doc["measured"]), 1e-6)


def events(doc: Doc) -> float:
    return doc["measured"]["events"] / max(peersim.took_s(doc["measured"]), 1e-6)


def reach(doc: Doc) -> float:
    return 100 * doc["reach_mean"]


p50, p95, traffic = member("lookups.p50_ms"), member("lookups.p95_ms"), member("traffic_bytes_per_node_s")
memory, violated, first_copy = member("bytes_per_node"), member("invariants.violated"), member("values.read_p50_ms")


def like(name: str, **sections: str) -> str:
    """A scenario as another one, with other knobs."""
    return f"[scenario]\nlike = {name}\nname = table\n" + "".join(f"[{section}]\n{knobs}\n" for section, knobs in sections.items())


def unsafe(name: str, **sections: str) -> str:
    """The same, and things may fail."""
    return like(name, **sections).replace("name = table", "name = table\ncalm = no\nrecover = never")


# ---- docs/design/measurements.md, DHT
HOUR = ("lookup", "--nodes", "1000", "--duration", "20m")  # targets: Kademlia, 2002
row("1,000 nodes without failures: successful lookups", of(right, *HOUR), "%", least=99.9)
row("1,000 nodes without failures: p50", of(p50, *HOUR), "ms", most=600)
row("1,000 nodes without failures: hops", of(member("lookups.mean_hops"), *HOUR), "", most=2)
for dead in (False, True):
    TEN = unsafe("lookup", users="put_every = 30m\nget_every = 6m", **({"churn": "crash = 20%\ncrash_at = 1s"} if dead else {}))
    WHAT, HOW = f"10,000 nodes{', 20% dead contacts' if dead else ''}", (TEN, "--nodes", "10000", "--duration", "2m")
    row(f"{WHAT}: p50 of a lookup", of(p50, *HOW, seeds=3), "ms", most=1200 if dead else 600, big=True)
    row(f"{WHAT}: p50 of a read", of(first_copy, *HOW, seeds=3), "ms", most=None if dead else 180, big=True)
BAMBOO = ("bamboo", "--nodes", "1000", "--duration", "5m")  # targets: Rhea, 2004
row("1,000 nodes with a median session of 84 s (`bamboo`): successful lookups", of(right_of_begun, *BAMBOO), "%", least=99)
row("1,000 nodes with a median session of 84 s (`bamboo`): successful lookups, counting nodes that had not joined yet", of(right, *BAMBOO), "%")
row("1,000 nodes with a median session of 84 s (`bamboo`): traffic", of(traffic, *BAMBOO), "B/s", most=900)
for loss, wanted in ((10, 99), (20, 98), (30, 95)):
    row(f"300 nodes, {loss}% packet loss: successful lookups", of(right, like("churn", network=f"loss = {loss}%"), "--nodes", "300", "--duration", "20m"),
        "%", least=wanted)
row("30% of 500 nodes crash (`kv`): acknowledged values lost", of(lost, "kv"), "", most=0)
row("85% of 300 nodes replaced every 10 min (`turnover`): values lost", of(lost, "turnover", "--nodes", "300"), "", most=0)
STAY = (like("churn", users="put_every = 20m\nget_every = 20m"), "--nodes", "300", "--duration", "40m")  # 2009: 18% in Kad
row("300 nodes, sessions of 1 h: closest nodes that hold a value", of(member("values.overlap_percent"), *STAY), "%", least=95)
row("300 nodes of `churn`: memory per node", of(memory, "churn", "--nodes", "300", "--duration", "20m"), "B")
row("two to eight partitions for up to six hours: time to merge", of(member("partitions.whole_s"), "long-partition"), "s", most=600)
row("40 nodes, two days of a public network (`week`): values without a holder", of(lost, "week", "--nodes", "40", "--duration", "2d"), "")
row("40 nodes, two days of a public network (`week`): traffic", of(traffic, "week", "--nodes", "40", "--duration", "2d"), "B/s")
# The nodes of `nat` that have no UDP form a group, because they need a tunnel over TCP, which is not simulated.
NO_UDP = "".join(f"nat.{kind} = 0%\n" for kind in ("full_cone", "address_restricted", "port_restricted", "symmetric", "carrier", "unsure"))
NAT = (like("nat") + f"[group udp]\nnodes = 98%\nnat.blocked = 0%\n[group blocked]\nnodes = 2%\n{NO_UDP}nat.blocked = 100%\n",
       "--nodes", "200", "--duration", "40m")
row("half of 200 nodes behind NAT: successful lookups of the nodes with UDP", of(lambda doc: right_of_begun(doc["groups"]["udp"]), *NAT), "%", least=99)
row("half of 200 nodes behind NAT: successful lookups, counting the 2% without UDP", of(right_of_begun, *NAT), "%")
for nodes, figure, unit in (("1000", "p50", "ms"), ("1000", "p95", "ms"), ("1000", "holders in the end", ""), ("300", "packets a put", ""), ("300", "bytes a put", "B")):
    row(f"put, {int(nodes):,} nodes, 1% loss: {figure.replace(' a ', ' per ')}", told(figure, "put", nodes, "0"), unit)
row("1,000 keys republished, 1,000 nodes: lookups per key", told("lookups a key", "sweep", "1000", "1000", "0"), "", most=0.05)  # kubo: -97%
row("1,000 keys republished, 1,000 nodes: traffic per key", told("bytes a key", "sweep", "1000", "1000", "0"), "B")

# ---- hostile nodes
for sybils in ("20", "40"):  # arXiv 2307.12212, 2505.01139
    CROWD = ("crowd", "300", "eclipse", sybils, "0")
    row(f"{sybils} Sybil ids around a key, 300 nodes: puts that detected the attack", told("puts into a crowd that noticed", *CROWD), "%", least=99)
    row(f"{sybils} Sybil ids around a key, 300 nodes: values lost", told("values lost", *CROWD), "", most=0)
    row(f"{sybils} Sybil ids around a key, 300 nodes: p50 of a put", told("put p50", *CROWD), "ms")
    row(f"{sybils} Sybil ids around a key, 300 nodes: false alarms in 10,000 lookups", lambda crowd=CROWD: [
        1e4 * doc["false alarms"] / max(doc["lookups without a crowd"], 1) for doc in growth(*crowd)], "", most=10)
for share in (20, 30, 40):  # S/Kademlia, 2007
    for paths in (1, 4):
        what = ("paths", "500", "poison", str(share), str(paths))
        row(f"500 nodes, {share}% return false contacts, {paths} disjoint path{'s'[:paths - 1]}: successful lookups", told("lookups that name the nearest honest node", *what), "%")
        row(f"500 nodes, {share}% return false contacts, {paths} disjoint path{'s'[:paths - 1]}: mean above the paper's formula", lambda w=what, s=share, p=paths: [
            statistics.mean(doc["lookups that name the nearest honest node"] - 100 * (1 - (1 - (1 - s / 100) ** doc["hops"]) ** p) for doc in growth(*w))],
            "points", least=0)
for error in ("p50", "p95"):
    row(f"estimated size of a network of 1,000 after 4 lookups: error {error}", told(f"4 lookups each: error {error}", "size", "1000"), "%")

# ---- topics: HyParView and Plumtree, 2007
row("300 members, ten messages a second (`chatter`): reach within 2 s", of(reach, "chatter"), "%", least=99.99)
row("300 members, ten messages a second (`chatter`): delay to the last member", of(member("last_mean_ms"), "chatter"), "ms")
row("300 members, ten messages a second (`chatter`): redundant copies per delivery", of(member("rmr"), "chatter"), "", most=0.1)
row("halves of a topic, 500 members, 5 min apart: reach 60 s later", of(lambda doc: 100 * doc["reach_min"], "partition-heal", "--nodes", "500"), "%", least=100)
for what, name in (("1% crash each minute", "gossip"), ("80% crash", "mass-crash")):
    row(f"10,000 members, {what} (`{name}`): reach within 2 s", of(reach, name, "--nodes", "10000", "--duration", "1m", seeds=3), "%", least=99.9, big=True)

# ---- the four questions of docs/guides/simulator.md
for k, alpha in ((0, 0), (8, 8)):
    MOBILE = (like("churn", network="loss = 30%", churn="session = exponential mean 20m\noffline = exponential mean 20m", overlay=f"k = {k}\nalpha = {alpha}"),
              "--nodes", "200", "--duration", "20m")
    WHAT = f"200 mobile nodes, 30% loss, {f'k = {k}, alpha = {alpha}' if k else 'default k and alpha'}"
    row(f"{WHAT}: successful lookups", of(right, *MOBILE), "%")
    row(f"{WHAT}: p50", of(p50, *MOBILE), "ms")
    row(f"{WHAT}: traffic", of(traffic, *MOBILE), "B/s")
REGION = "places = Frankfurt 30%, Singapore 40%, Chicago 30%\n"
for what, knobs in (("offline", "gone = Frankfurt\ngone_for = 1h"), ("partitioned", "cut = Frankfurt\ncut_for = 1h")):
    AWAY = (unsafe("lookup", users="lookup_every = 2m\nput_every = 30m\nget_every = 5m", regions=REGION + knobs), "--nodes", "100", "--duration", "2h")
    row(f"30 of 100 nodes {what} for one of two hours: successful lookups", of(right, *AWAY), "%")
    row(f"30 of 100 nodes {what} for one of two hours: successful reads", of(found, *AWAY), "%")
    row(f"30 of 100 nodes {what} for one of two hours: values lost", of(lost, *AWAY), "")
for nodes, seeds in ((1000, 0), (10000, 3), (100000, 1)):
    SIZE = ("--nodes", str(nodes), "--duration", "10m", "--warm")
    row(f"traffic of {nodes:,} nodes: without churn", of(traffic, "lookup", *SIZE, seeds=seeds), "B/s", big=nodes > 1000)
    row(f"traffic of {nodes:,} nodes: with churn", of(traffic, like("churn", churn="warm_up = 10m"), *SIZE, seeds=seeds), "B/s", big=nodes > 1000)

# ---- provider records: ProbeLab's RFM-17, 2022
for hours in (0.5, 3, 10, 20, 23.5, 24.5):
    row(f"`rfm17.ini` after {hours} h: median holders", holders_after(hours, statistics.median), "", big=True)
row("`rfm17.ini` after 23.5 h: fewest holders", holders_after(23.5, min), "", least=1, big=True)

# ---- the simulator itself. Speeds depend on the machine, so `./dev bench sim` checks them against the previous release.
for nodes in (1000, 10000, 100000, 1000000):
    SIZE = ("lookup", "--nodes", str(nodes), "--duration", "2m" if nodes < 1000000 else "1m", "--warm", "-j", "1")
    row(f"simulating {nodes:,} nodes: speed relative to real time", of(speed, *SIZE, seeds=3 if nodes < 100000 else 1), "", big=nodes > 1000)
    row(f"simulating {nodes:,} nodes: memory per node", of(memory, *SIZE, seeds=3 if nodes < 100000 else 1), "B",
        most=7500 if nodes == 1000 else 16384, big=nodes > 1000)
for level in ("model", "sealed", "quic"):
    HOMES = (like("home", network=f"fidelity = {level}"), "--nodes", "50", "--duration", "10m", "-j", "1")
    row(f"50 nodes of `home`, `{level}`: p50", of(p50, *HOMES), "ms")
    row(f"50 nodes of `home`, `{level}`: traffic", of(traffic, *HOMES), "B/s")
    row(f"50 nodes of `home`, `{level}`: events per second", of(events, *HOMES), "")

# ---- what must hold, and is no figure
for name in ("nat", "restart", "clocks", "disks", "home", "sybil", "eclipse"):
    row(f"200 nodes of `{name}`: values lost and invariants violated",
        of(lambda doc: lost(doc) + violated(doc), name, "--nodes", "200", "--duration", "40m"), "", most=0)
for name in ("crash", "partition"):
    row(f"300 nodes of `{name}`: invariants violated", of(violated, name, "--nodes", "300"), "", most=0)
for name in ("islands", "silencer", "liar"):
    row(f"300 members of `{name}`: invariants violated", of(violated, name, "--nodes", "300"), "", most=0)
sys.exit(1 if failed else 0)
