#!/usr/bin/env python3
"""real.py - the same scenario with real nodes and in the simulator, side by side: is what it says true?

usage: real.py [--nodes N] [--delay MS] [--loss PERCENT] [--seconds S] [--seeds N]

Real nodes run in network namespaces; what leaves one is late by the delay, and some of it is lost (netem, or the same from user
space). Every node looks up a random id every ten seconds. The simulator does the same with the DHT alone and with whole nodes, with N seeds: the
table has its least, median and most. The exit code is 1 when a figure of the real nodes is far from all of these.
"""
import argparse
import base64
import concurrent.futures
import json
import os
import pathlib
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from libnat import Lab, NatSwarm, enter  # noqa: E402 - the path comes first
from libswarm import PROGRAM  # noqa: E402

EVERY_S = 10.0  # between two lookups of a node
JOIN_S, SETTLE_S = 30, 120  # as in the simulator
ACCESS_MS = 22  # round trip that the simulator adds to a matrix, on average: sim/testbed/testbed.c
HEADERS = 28  # of IPv4 and UDP
SCENARIO = """[scenario]
name = real
nodes = {nodes}
duration = {minutes}m
[users]
lookup_every = {every:.0f}s
[network]
latency = real.csv
jitter = 0%
loss = {loss}%
"""


def number_of(text):
    """An id as a number."""
    return int.from_bytes(base64.b32decode(text.upper() + "===="), "big")


def sent(node):
    """Bytes on the wire so far."""
    text = node.ask("GET", "/metrics")[2].decode()
    payload, packets = (float(re.search(rf'ghostnet_udp_{what}_total{{direction="out"}} (\S+)', text).group(1))
                        for what in ("bytes", "packets"))
    return payload + HEADERS * packets


def use(node, others, until, seed):
    """Looks ids up until then: (milliseconds, was it the nearest node?) of each."""
    dice, found = random.Random(seed), []
    while True:
        time.sleep(min(dice.expovariate(1 / EVERY_S), max(until - time.monotonic(), 0)))
        if time.monotonic() >= until:
            return found
        target = base64.b32encode(dice.randbytes(32)).decode().rstrip("=").lower()
        answer = node.json("POST", "/v1/dht/find", {"target": target})
        nearest = min(others, key=lambda other: number_of(other) ^ number_of(target))
        found.append((answer["took_ms"], bool(answer["nearest"]) and answer["nearest"][0]["id"] == nearest))


def in_reality(options):
    """Figures of real nodes."""
    with Lab("none", pubs=options.nodes) as lab, NatSwarm(lab) as swarm:
        for n in range(1, options.nodes + 1):
            lab.run("impair", f"pub{n}", f"delay={options.delay}", f"loss={options.loss}")
        began = time.monotonic()
        for n in range(1, options.nodes + 1):
            swarm.start_in(f"pub{n}", options=["--mode", "server"])
            swarm.bootstrap = [swarm.nodes[0].address]
            time.sleep(max(began + JOIN_S * n / options.nodes - time.monotonic(), 0))
        time.sleep(SETTLE_S)
        ids = [node.id for node in swarm.nodes]
        began, before = time.monotonic(), sum(map(sent, swarm.nodes))
        with concurrent.futures.ThreadPoolExecutor(options.nodes) as pool:
            done = [pool.submit(use, node, [i for i in ids if i != node.id], began + options.seconds, n)
                    for n, node in enumerate(swarm.nodes)]
            found = [one for future in done for one in future.result()]
        traffic = (sum(map(sent, swarm.nodes)) - before) / (time.monotonic() - began) / options.nodes
    times = sorted(took for took, _ in found)
    return {"lookups": len(found), "right": 100 * sum(right for _, right in found) / len(found), "p50": statistics.median(times),
            "p95": times[int(0.95 * len(times))], "traffic": traffic}


def simulated(options, fidelity):
    """The same figures of each seed."""
    with tempfile.TemporaryDirectory() as folder:
        rtt = max(2 * options.delay - ACCESS_MS, 0)
        pathlib.Path(folder, "real.csv").write_text("\n".join([",".join([str(rtt)] * 4)] * 4) + "\n", encoding="utf-8")
        text = SCENARIO.format(nodes=options.nodes, minutes=max(round(options.seconds / 60), 1), every=EVERY_S, loss=options.loss)
        path = pathlib.Path(folder, "real.ini")
        path.write_text(text, encoding="utf-8")
        run = subprocess.run([os.path.abspath(PROGRAM), "sim", "sweep", str(path), "--seeds", f"1..{options.seeds}", "--json", "-q",
                              "--plans", folder, "--fidelity", fidelity], capture_output=True, text=True, check=True)
    docs = [json.loads(line) for line in run.stdout.splitlines()]
    return [{"lookups": doc["lookups"]["judged"], "right": 100 * doc["lookups"]["succeeded"] / doc["lookups"]["judged"],
             "p50": doc["lookups"]["p50_ms"], "p95": doc["lookups"]["p95_ms"], "traffic": doc["traffic_bytes_per_node_s"]} for doc in docs]


# name, unit, how far from the simulator's range reality may be: share of it, and as it is
ROWS = {"lookups": ("lookups", "", 0.3, 0), "right": ("lookups that found the nearest node", "%", 0, 2), "p50": ("a lookup, median", "ms", 0.3, 10),
        "p95": ("a lookup, 95 of 100", "ms", 0.5, 20), "traffic": ("traffic of a node", "B/s", 0.5, 20)}


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[2], formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=30, help="20 to 100 (30)")
    parser.add_argument("--delay", type=int, default=20, help="ms, of each packet that leaves a node (20)")
    parser.add_argument("--loss", type=float, default=2, help="per cent (2)")
    parser.add_argument("--seconds", type=int, default=120, help="measured time (120)")
    parser.add_argument("--seeds", type=int, default=10, help="of the simulator (10)")
    options = parser.parse_args()
    enter()
    real, far = in_reality(options), 0
    for fidelity in ("sealed", "whole"):
        runs = simulated(options, fidelity)
        print(f"{'':36} {'real':>8}   {fidelity + ': least, median, most':>32}")
        for key, (name, unit, share, more) in ROWS.items():
            values = sorted(run[key] for run in runs)
            near = values[0] * (1 - share) - more <= real[key] <= values[-1] * (1 + share) + more
            if (fidelity, key) == ("whole", "traffic"):
                near = abs(statistics.median(values) / real[key] - 1) <= 0.25
            far += not near
            print(f"{name:36} {real[key]:8.1f}   {values[0]:10.1f} {statistics.median(values):10.1f} {values[-1]:10.1f} {unit:4}"
                  f"{'' if near else ' far apart'}", flush=True)
    sys.exit(1 if far else 0)


if __name__ == "__main__":
    main()
