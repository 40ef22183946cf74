#!/usr/bin/env python3
"""sim.py [--json] [NODES...] [whole] - how fast `ghostnet sim run lookup` is, and how much memory a node takes; with GN_PEERSIM
(tests/bench/sim.sh) also what PeerSim needs for the same job. The row `whole` is an hour of 200 whole nodes with a space."""
import json
import os
import statistics
import subprocess
import sys

import peersim

VIRTUAL = {100: "1h", 1000: "20m", 10000: "2m", 100000: "1m"}
RATIO_MIN = 0.8  # This bound leaves a margin for the noise of a shared machine.


def run(nodes):
    out = subprocess.run([os.environ["GN_PROGRAM"], "-q", "--json", "sim", "run", "lookup", "--nodes", str(nodes),
                          "--duration", VIRTUAL.get(nodes, "1m"), *(["--warm"] if nodes > 10000 else [])], stdout=subprocess.PIPE, text=True)
    if not out.stdout:
        sys.exit(f"bench: the run with {nodes} nodes ended with {out.returncode}")
    doc = json.loads(out.stdout)
    return doc, doc["measured"], peersim.took_s(doc["measured"])  # after joining


def run_whole():
    before = os.times()
    out = subprocess.run([os.environ["GN_PROGRAM"], "-q", "--json", "sim", "run", "examples/sim/whole/space.ini"], stdout=subprocess.PIPE, text=True)
    if out.returncode != 0:
        sys.exit(f"bench: the run with whole nodes ended with {out.returncode}: {out.stdout}")
    doc, after = json.loads(out.stdout), os.times()
    cpu_s = after.children_user + after.children_system - before.children_user - before.children_system
    print(f"whole nodes: {doc['virtual_s']:.0f} virtual s in {doc['wall_s']:.0f} s and {cpu_s:.0f} CPU s, with {doc['churn']['crashes']} crashes", file=sys.stderr)
    return doc, doc, cpu_s


def speed_of(program: str) -> float:
    command = [program, "-q", "--json", "sim", "run", "lookup", "--nodes", "1000", "--duration", "5m", "--warm"]
    part = json.loads(subprocess.check_output(command))["measured"]
    return part["virtual_s"] / peersim.took_s(part)


def speed_ratio(old_program: str) -> float:
    """The programs run alternately, so that a change in the machine's load affects both."""
    return statistics.median(speed_of(os.environ["GN_PROGRAM"]) / speed_of(old_program) for _ in range(5))


def print_ratio(metric: str, ratio: float) -> None:
    if as_json:
        print(json.dumps({"bench": "sim", "system": "ghostnet", "metric": metric, "value": round(ratio, 3), "unit": ""}))
    else:
        print(f"{metric:>50} {ratio:8.2f}", flush=True)


as_json = "--json" in sys.argv[1:]
sizes = [a for a in sys.argv[1:] if a.isdigit() or a == "whole"] or ["100", "1000", "whole"]
if not as_json:
    print(f"{'nodes':>8} {'events/s':>12} {'x real time':>12} {'bytes/node':>12}")
for nodes in sizes:
    doc, part, took = run_whole() if nodes == "whole" else run(int(nodes))
    rows = [("events", round(part["events"] / took), "1/s"),
            ("speed", round(part["virtual_s"] / took, 1), "x real time"),
            ("memory", doc["bytes_per_node"], "bytes/node")]
    if as_json:
        for metric, value, unit in rows:
            print(json.dumps({"bench": "sim", "system": "ghostnet", "metric": f"{metric}_{nodes}", "value": value,
                              "unit": unit}))
    else:
        print(f"{nodes:>8} " + " ".join(f"{value:12}" for _, value, _ in rows), flush=True)
for metric, ratio in peersim.compare() if "GN_PEERSIM" in os.environ else []:
    print_ratio(f"{metric}, PeerSim = 1", ratio)
if "1000" in sizes and os.environ.get("GN_OLD_PROGRAM"):
    ratio = speed_ratio(os.environ["GN_OLD_PROGRAM"])
    print_ratio("speed_1000, previous release = 1", ratio)
    if ratio < RATIO_MIN:
        sys.exit(f"bench: the simulator is too slow: expected at least {RATIO_MIN} times the previous release's speed, got {ratio:.2f}")
