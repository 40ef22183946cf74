#!/usr/bin/env python3
"""team.py [SEED...] - simulates a small point of the study `team`, and repeats its plan and its workload with real nodes.

Every packet takes 40 ms on average in both networks. A single download can double the relayed bytes of a run, so the seeds are judged
together. The exit code is 1 if a simulated figure differs from the real one by over 30%."""
import asyncio
import concurrent.futures
import contextlib
import csv
import dataclasses
import json
import math
import os
import pathlib
import random
import re
import runpy
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from libnat import HERE, PORT, HomeNode, Lab, NatSwarm, enter  # noqa: E402
from libswarm import PROGRAM, check, run  # noqa: E402

sys.path.insert(0, str(HERE.parents[1] / "bindings/python"))

from ghostnet import aio, sim  # noqa: E402

NODES, SERVERS, DELAY_MS, TOLERANCE = 15, 3, 40, 0.3
ACCESS_MS = 22  # The simulator adds this round trip to a latency table, on average.
ROUTERS = {"port": "portres", "symmetric": "symmetric"}


@dataclasses.dataclass
class Run:
    operations: list[tuple[str, float, str]]  # The name, the seconds and the result.
    relayed: float  # The bytes of all servers.
    traffic: float  # The bytes that a running server has sent per second.


def simulate(folder: pathlib.Path, seed: int) -> Run:
    """Also writes the plan. The laboratory has no cities, and shapes only the packets that a host sends."""
    text = subprocess.run([PROGRAM, "sim", "show", "team"], capture_output=True, text=True, check=True).stdout
    (folder / "team.ini").write_text(re.sub(r"(?m)^(places?|network\.down) = .*\n", "", text), encoding="utf-8")
    (folder / "rtt.csv").write_text("\n".join([",".join([str(2 * DELAY_MS - ACCESS_MS)] * 4)] * 4) + "\n", encoding="utf-8")
    done = subprocess.run([os.path.abspath(PROGRAM), "sim", "run", "team.ini", "--nodes", str(NODES), "--seed", str(seed), "--json",
                           "--set", "network.latency=rtt.csv", "--set", "network.loss=0.5%", "--record", "team.plan", "--operations", "o.csv"],
                          cwd=folder, stdout=subprocess.PIPE, check=True)
    result, rows = json.loads(done.stdout), csv.DictReader((folder / "o.csv").read_text(encoding="utf-8").splitlines())
    return Run([(row["operation"], float(row["duration_ms"]) / 1000, row["result"]) for row in rows], sum(result["relays"]["bytes"].values()),
               result["groups"]["servers"]["traffic_bytes_per_node_s"])


@dataclasses.dataclass
class Plan:
    begin: float
    end: float
    routers: list[str]
    steps: list[tuple[float, int, str]]  # The time, the machine, and "start", "crash" or "leave".


def read_plan(path: pathlib.Path) -> Plan:
    head, entries = path.read_text(encoding="utf-8").split("entries\n")
    times = dict(re.findall(r"(?m)^(begin|work-end) (\S+)", head))
    rows = [line.split() for line in entries.splitlines()[:-1]]
    return Plan(float(times["begin"]), float(times["work-end"]), [ROUTERS[row[3]] for row in rows if row[2] == "nat"],
                [(float(row[0]), int(row[1]), row[2]) for row in rows if row[2] != "nat"])


class Recorder:
    """Stands in for the simulator behind each sim.Machine."""
    is_stopping, label = False, "real"

    def __init__(self) -> None:
        self.origin = time.monotonic()
        self.operations: list[tuple[str, float, str]] = []
        self.running: dict[int, float] = {}

    @property
    def now(self) -> float:
        return time.monotonic() - self.origin

    def send(self, verb: str, name: str, number: int, text: str) -> None:
        if verb == "check":
            check(number, text)
        elif verb == "record":
            self.operations.append((name, number / 1e6, text))
        elif verb == "begin":
            self.running[number] = self.now
        elif verb == "end":
            self.operations.append((name, self.now - self.running.pop(number), text))


def counter(node: HomeNode, metric: str) -> float:
    return float(re.search(rf"(?m)^{re.escape(metric)} (\S+)", node.ask("GET", "/metrics")[2].decode()).group(1))


def server_totals(node: HomeNode) -> tuple[float, float]:
    """Returns the bytes that a server has relayed, and all the bytes that it has sent, with the headers of IPv4 and UDP."""
    sent = counter(node, 'ghostnet_udp_bytes_total{direction="out"}') + 28 * counter(node, 'ghostnet_udp_packets_total{direction="out"}')
    return counter(node, "ghostnet_relay_bytes_total"), sent


async def replay(plan: Plan, nodes: list[HomeNode], folder: pathlib.Path, seed: int) -> Run:
    sys.argv[1:] = []  # The workload reads its arguments there.
    workload = runpy.run_path(str(HERE.parents[1] / "sim/world/workloads/team.py"))["main"]
    recorder, programs, starts = Recorder(), {}, [0] * NODES
    first, last = {}, {}
    (folder / "shared").mkdir()

    async def live(number: int) -> None:
        await asyncio.to_thread(nodes[number].wait_ready)
        (home := folder / str(number)).mkdir(exist_ok=True)
        dice = random.Random(f"{seed} False {[[number, starts[number]]]} {number}")  # The launcher's seed gives the same writes.
        async with aio.Client(nodes[number].dir) as client:
            await workload(client, sim.Machine(number, NODES, starts[number], client, home, sim.Shared(folder / "shared"), dice, plan.begin,
                                               plan.end, recorder, "servers" if number < SERVERS else "laptops"))

    async def stop(number: int, action: str) -> None:
        if number < SERVERS:
            last[number] = (*server_totals(nodes[number]), recorder.now)
        programs[number].cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await programs.pop(number)
        await asyncio.to_thread(nodes[number].kill if action == "crash" else nodes[number].stop)

    for at, number, action in sorted([*plan.steps, (plan.begin, 0, "begin"), (plan.end + 1, 0, "end")]):
        await asyncio.sleep(at - recorder.now)
        if action == "begin":
            first = {n: (*server_totals(nodes[n]), recorder.now) for n in range(SERVERS)}
        elif action == "end":
            for running in list(programs):
                await stop(running, "crash")
        elif action == "start":
            starts[number] += 1
            nodes[number].start()
            programs[number] = asyncio.create_task(live(number))
        elif number in programs:
            await stop(number, action)
    relayed, sent, seconds = ([last[n][i] - first[n][i] for n in range(SERVERS)] for i in range(3))
    return Run(recorder.operations, sum(relayed), sum(sent) / sum(seconds))


def repeat(folder: pathlib.Path, seed: int) -> Run:
    plan = read_plan(folder / "team.plan")
    check(run("network", "new-key", str(folder / "team.key")).returncode == 0, "cannot create the network key")
    hosts = [f"pub{n + 1}" for n in range(SERVERS)] + [chr(ord("a") + n) for n in range(NODES - SERVERS)]
    with Lab("/".join(plan.routers), pubs=SERVERS, udp_to=60, udp_stream_to=60) as lab, NatSwarm(lab) as swarm:
        for number, host in enumerate(hosts):
            is_server = number < SERVERS
            lab.run("impair", host, f"delay={DELAY_MS}", "loss=0.5", f"rate={100000 if is_server else 10000}")
            options = ["--network-key", str(folder / "team.key"), "--no-portmap"]
            options += ["--mode", "server", "--relay", "on", "--relay-rate", "5MB"] if is_server else []
            options += ["--bootstrap", f"{lab.address('pub1')}:{PORT}"] if number > 0 else []
            swarm.nodes.append(HomeNode(swarm, number, lab, host, options))
        return asyncio.run(replay(plan, swarm.nodes, folder, seed))


def summarize(runs: list[Run]) -> dict[str, float]:
    def times_ms(name: str) -> list[float]:
        return sorted(1000 * took for one in runs for kind, took, result in one.operations if kind == name and result == "ok")

    deliveries = times_ms("delivery")
    return {"deliveries in time": len(deliveries), "p50 of a delivery, ms": statistics.median(deliveries),
            "p95 of a delivery, ms": deliveries[math.ceil(0.95 * len(deliveries)) - 1], "p50 of a download, ms": statistics.median(times_ms("fetch")),
            "traffic of a server, B/s": statistics.mean(one.traffic for one in runs),
            "relayed by all servers, kB": statistics.mean(one.relayed for one in runs) / 1000}


def print_table(title: str, simulated: list[Run], real: list[Run]) -> bool:
    """Returns true if all figures agree."""
    rows = [(name, value, summarize(real)[name]) for name, value in summarize(simulated).items()]
    print(f"{title:28} {'whole nodes':>12} {'real nodes':>12}")
    for name, value, measured in rows:
        print(f"{name:28} {value:12.0f} {measured:12.0f} {value / measured - 1:+6.0%}")
    return all(abs(value / measured - 1) <= TOLERANCE for _, value, measured in rows)


def compare(seeds: list[int]) -> bool:
    folders = [pathlib.Path(tempfile.mkdtemp()) for _ in seeds]
    simulated = list(map(simulate, folders, seeds))
    with concurrent.futures.ThreadPoolExecutor(len(seeds)) as pool:
        real = list(pool.map(repeat, folders, seeds))
    for seed, one, other in zip(seeds, simulated, real):
        print_table(f"seed {seed}", [one], [other])
    return print_table("all seeds", simulated, real)


if __name__ == "__main__":
    enter()
    sys.exit(0 if compare([int(word) for word in sys.argv[1:]] or [1, 2, 3, 4]) else 1)
