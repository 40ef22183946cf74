#!/usr/bin/env python3
"""real.py - real nodes under a low mixed load, for hours: does anything grow, and is all there that was written?

usage: real.py MINUTES [--out FILE] [--seed N] [--leak BYTES]

Six public nodes and two behind home routers, in network namespaces. Values, files, a space, a topic and clients of the
control API are used in turn, something every two seconds; three nodes are restarted now and then, in order or by a kill.
Each minute FILE gets a line of JSON with what every node takes; of memory the least of that minute, since buffers come and
go with each transfer and a leak raises the floor. At the end everything is read again, and the table says for
each node what an hour adds to its memory, descriptors, threads and disk, after a warm-up of a quarter of the time: the line
through eight blocks of samples, and its upper bound (95 %). The row "leaked" is the steady growth of the allocated
bytes, and may be at most 50 kB an hour. Caches fill for 15 minutes, so a verdict needs a run of an hour.
The exit code is 1 if a row grows or an operation has failed.
"""
import argparse
import json
import pathlib
import random
import re
import sys
import time
from typing import Any

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("e2e", "nat")]
from liballocated import LEAK_MAX, Blocks, Counters, leak_per_hour  # noqa: E402
from libflat import RESOURCES, Resource, memory_of, taken, trend, verdict  # noqa: E402 - the path comes first
from libload import Load  # noqa: E402
from libnat import HomeNode, Lab, NatSwarm, enter  # noqa: E402

EVERY_S, SAMPLE_S, RESTART_S = 2, 60, 600
GAUGES = ("records", "connections", "operations", "transfers", "files", "file_streams", "api_connections", "relay_circuits")
Floors = dict[int, dict[str, Any]]
Samples = dict[int, list[tuple[float, dict[str, Any]]]]


class CountingLab(Lab):
    """A laboratory that counts the allocations of its nodes."""
    counters: Counters

    def popen(self, host, *command, **options):
        return super().popen(host, *self.counters.prefix, *command, **options)


def gauges(node: HomeNode) -> dict[str, float]:
    """What the node itself counts, to explain what it takes."""
    text = node.ask("GET", "/metrics")[2].decode()
    return {name: float(re.search(rf"^ghostnet_{name} (\S+)$", text, re.M)[1]) for name in GAUGES}


def lower_floors(nodes: list[HomeNode], floors: Floors) -> None:
    for node in nodes:
        blocks = node.lab.counters.read(node.process.pid)
        now = memory_of(node.process.pid) | {"allocated": blocks.total(), "blocks": blocks}
        before = floors.get(node.index, now)
        floors[node.index] = {name: value & before[name] if name == "blocks" else min(value, before[name]) for name, value in now.items()}


def sample(nodes: list[HomeNode], at: float, floors: Floors, samples: Samples, out: pathlib.Path) -> None:
    """Takes the floors: the next ones begin anew."""
    for node in nodes:
        now = taken(node.process.pid, node.dir) | floors.pop(node.index)
        samples[node.index].append((at, now))
        with out.open("a", encoding="ascii") as lines:
            lines.write(json.dumps({"at_s": round(at), "node": node.index, "pid": node.process.pid, **now, **gauges(node)}) + "\n")


def soak(load: Load, seconds: float, out: pathlib.Path) -> tuple[Samples, list[HomeNode]]:
    """The load, the samples, and the nodes that were restarted."""
    samples: Samples = {node.index: [] for node in load.nodes}
    floors: Floors = {}
    began = time.monotonic()
    sampled = restarted = began
    restless = [load.nodes[i] for i in (4, 5, 7)]
    rounds = 0
    while time.monotonic() < began + seconds:
        due = time.monotonic() + EVERY_S
        load.tick()
        if time.monotonic() >= restarted + RESTART_S:
            node, how = restless[rounds % 3], (HomeNode.stop, HomeNode.kill)[rounds % 2]
            load.attempt("restart", lambda node=node, how=how: load.restart(node, how))
            restarted, rounds = restarted + RESTART_S, rounds + 1
        time.sleep(max(due - time.monotonic(), 0))
        lower_floors(load.nodes, floors)
        if time.monotonic() >= sampled + SAMPLE_S:
            sampled += SAMPLE_S
            sample(load.nodes, time.monotonic() - began, floors, samples, out)
    return samples, restless if rounds else []


def judge(samples: Samples, seconds: float, restarted: list[HomeNode]) -> int:
    """Prints the table; how many rows are not flat. A restart empties all but the disk."""
    print(f"{'node':>4} {'':12} {'level':>9} {'an hour adds':>13} {'at most':>9}")
    bad = 0
    for index, all_of_it in samples.items():
        if index not in [node.index for node in restarted]:
            leak = leak_per_hour([now["blocks"] for at, now in all_of_it if at >= seconds / 4])
            bad += leak > LEAK_MAX
            print(f"{index:4} {'leaked':12} {'':9} {leak / 1e3:13.3f} {'':9} kB  {'grows' if leak > LEAK_MAX else 'flat'}")
        for name, resource in RESOURCES.items():
            if name != "disk" and index in [node.index for node in restarted]:
                continue
            rows = [(at, now[name]) for at, now in all_of_it if at >= seconds / 4]
            word = verdict(rows, resource)
            bad += word != "flat"
            level, slope, most = (value / resource.scale for value in trend(rows)[:3])
            print(f"{index:4} {name:12} {level:9.2f} {slope:13.3f} {most:9.3f} {resource.unit:3} {word}")
    return bad


def prove_judgement() -> None:
    """A leak of 5 % an hour under noise of 2 % is found in two hours, and a descriptor lost each quarter of an hour; the same
    noise alone, or one descriptor more, is flat."""
    dice = random.Random(1)
    noise = [(60.0 * i, 1e7 * (1 + dice.uniform(-0.02, 0.02))) for i in range(90)]
    smooth, stepwise = Resource("", 1, 0, 0.02), Resource("", 1, 1)
    assert verdict(noise, smooth) == "flat"
    assert verdict([(at, value + 5e5 * at / 3600) for at, value in noise], smooth) == "grows"
    assert verdict([(at, 20 + at // 900) for at, _ in noise], stepwise) == "grows"
    assert verdict([(at, 20 + (at > 3000)) for at, _ in noise], stepwise) == "flat"
    healthy = [Blocks({96: 5000 + dice.randrange(500), 8192: 100_000 * dice.randint(5, 7)}) for _ in range(45)]
    assert leak_per_hour(healthy) < LEAK_MAX
    assert leak_per_hour([blocks + Blocks({96: 1667 * minute}) for minute, blocks in enumerate(healthy)]) > LEAK_MAX
    assert leak_per_hour([blocks + Blocks({1600 + 16 * i: 1667 for i in range(minute)}) for minute, blocks in enumerate(healthy)]) > LEAK_MAX


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n", 2)[2], formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("minutes", type=int, help="at least 11")
    parser.add_argument("--leak", type=int, default=0, metavar="BYTES", help="make each node leak this many bytes an hour")
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("soak.jsonl"), help="samples (soak.jsonl)")
    parser.add_argument("--seed", type=int, default=1, help="of the load (1)")
    options = parser.parse_args()
    if options.minutes < 11:
        parser.error("shorter than 11 minutes there is no trend to see")
    prove_judgement()
    out, seconds = options.out.resolve(), 60 * options.minutes
    out.write_text("", encoding="ascii")
    enter()
    with CountingLab("portres/symmetric", pubs=6) as lab, NatSwarm(lab) as swarm:
        lab.counters = Counters(swarm.dir, options.leak)
        swarm.start_public(6)
        swarm.start_in("a", "b")
        load = Load(swarm, options.seed, min(900, seconds // 8))
        load.prepare()
        samples, restarted = soak(load, seconds, out)
        cpu = sum(rows[-1][1]["cpu"] - rows[0][1]["cpu"] for index, rows in samples.items() if index not in [n.index for n in restarted])
        read = load.verify()
    bad = judge(samples, seconds, restarted)
    print(f"{', '.join(f'{count} x {name}' for name, count in load.done.items())}")
    print(f"{read} values, entries and files read at the end; {len(load.failures)} failures; {bad} rows not flat; "
          f"a node takes {100 * cpu / (len(samples) - len(restarted)) / seconds:.2f} % of a core")
    for failure in load.failures[:20]:
        print(f"  {failure}")
    sys.exit(1 if bad or load.failures else 0)


if __name__ == "__main__":
    main()
