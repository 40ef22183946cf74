"""topic_rate.py - compares a public topic, a sealed space's topic and a NATS cluster with and without TLS routes, on loopback.

One or three of 3 or 10 nodes publish 256-byte messages, and all nodes subscribe. The CPU time is that of the servers.
The rounds alternate between the systems, and the medians are printed as JSON lines. A metric's name starts with its workload:

  (none)      bursts on new nodes, where ghostnet's clients are `publish --lines` and `subscribe`
  raw         bursts on nodes whose caches are full, where all clients use plain sockets
  json        like raw, with a payload whose quotes must be escaped
  awaited     a publisher that awaits the reply to each message
  single_N    N messages a second

The last three workloads run only on three nodes. The optional arguments are the number of rounds and the numbers of nodes.
"""
import collections
import contextlib
import functools
import json
import pathlib
import statistics
import subprocess
import sys
import time
from typing import Any, Callable

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))

from libbrokers import MARK, Cluster, HttpCluster, NatsCluster, start  # noqa: E402
from libswarm import PROGRAM, Swarm, check  # noqa: E402

MESSAGES, ROUNDS = 15000, 3
# This many bursts in each of the two topics fill a node's budget of 32 MiB.
WARMING_BURSTS = 5
AWAITED_MESSAGES, SINGLE_SECONDS = 3000, 2
PAYLOAD = b"x" * 255 + MARK
JSON_PAYLOAD = (b"{" + b"".join(b'"field%02d":"value %03d",' % (i, i) for i in range(10)) + b'"end":"').ljust(253, b"x") + MARK + b'"}'
TOPICS = {"public": ["bench"], "space": ["bench", "--space", "team"]}

Results = dict[tuple[str, str, str], list[float]]  # by system, metric and unit


class Ghostnet:
    def __init__(self, cleanup: contextlib.ExitStack, swarm: Any, count: int) -> None:
        self.nodes = swarm.start(count)
        self.pids = [node.process.pid for node in self.nodes]
        self.lines = pathlib.Path(swarm.dir, "lines")
        self.nodes[0].json("POST", "/v1/spaces", {"name": "team", "sealed": True})
        ticket = self.nodes[0].json("POST", "/v1/spaces/team/tickets", {"right": "write"})["ticket"]
        for node in self.nodes:
            node.json("POST", "/v1/spaces", {"ticket": ticket})
            for topic, arguments in TOPICS.items():
                with open(node.dir + topic, "a") as output:
                    start(cleanup, PROGRAM, "--data-dir", node.dir, "subscribe", "-q", *arguments, stdout=output)

    def burst(self, topic: str, publishers: int) -> None:
        outputs = [pathlib.Path(node.dir + topic) for node in self.nodes]
        for path in outputs:
            path.write_bytes(b"")
        self.lines.write_bytes((PAYLOAD + b"\n") * (MESSAGES // publishers))
        deadline = time.monotonic() + 60
        with contextlib.ExitStack() as commands:
            for node in self.nodes[:publishers]:
                commands.enter_context(subprocess.Popen([PROGRAM, "--data-dir", node.dir, "publish", "-q", "--lines", *TOPICS[topic]],
                                                        stdin=commands.enter_context(self.lines.open())))
        while any(path.stat().st_size < MESSAGES * len(b"12345678 " + PAYLOAD + b"\n") for path in outputs):
            check(time.monotonic() < deadline, f"the {topic} topic has lost messages")
            time.sleep(0.005)


def cpu_seconds(pids: list[int]) -> float:
    return sum(int(path.read_text().split()[0]) for pid in pids for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def measure(pids: list[int], work: Callable[[], float | None], messages: int) -> dict[tuple[str, str], float]:
    """Returns the CPU time for each delivery, and either the latency that `work` returns or the rate at which all subscribers are reached."""
    cpu, began = cpu_seconds(pids), time.monotonic()
    latency = work()
    rate = messages / (time.monotonic() - began)
    time.sleep(0.5)  # Duplicates and announcements follow the last delivery.
    figures = {("rate", "msg/s"): rate} if latency is None else {("latency", "ms"): latency}
    return figures | {("cpu", "us"): (cpu_seconds(pids) - cpu) * 1e6 / (len(pids) * messages)}


def record(results: Results, system: str, name: str, figures: dict[tuple[str, str], float]) -> None:
    """`system` is one of ghostnet's topics, or a rival, whose figures appear beside both topics. `name` has a placeholder for the topic."""
    for topic in [system] if system in TOPICS else TOPICS:
        for (metric, unit), value in figures.items():
            results["ghostnet" if system in TOPICS else system, f"{name.format(topic)}_{metric}", unit].append(value)


def measure_commands(results: Results, ours: Ghostnet, nats: Cluster, publishers: int) -> None:
    name = f"{{}}_{publishers}_of_{len(ours.pids)}"
    record(results, "nats", name, measure(nats.pids, functools.partial(nats.burst, PAYLOAD, MESSAGES, publishers), MESSAGES))
    for topic in TOPICS:
        record(results, topic, name, measure(ours.pids, functools.partial(ours.burst, topic, publishers), MESSAGES))


def measure_raw_clients(results: Results, system: str, cluster: Cluster) -> None:
    count = len(cluster.pids)
    workloads: list[tuple[str, int, Callable[[], float | None]]] = [
        (f"raw_{{}}_{n}", MESSAGES, functools.partial(cluster.burst, PAYLOAD, MESSAGES, n)) for n in (1, 3)]
    if count == 3:
        workloads += [("json_{}_1", MESSAGES, functools.partial(cluster.burst, JSON_PAYLOAD, MESSAGES, 1)),
                      ("awaited_{}_1", AWAITED_MESSAGES, functools.partial(cluster.burst, PAYLOAD, AWAITED_MESSAGES, 1, awaits_each=True))]
        workloads += [(f"single_{n}_{{}}_1", n * SINGLE_SECONDS, functools.partial(cluster.trickle, PAYLOAD, n * SINGLE_SECONDS, n))
                      for n in (10, 100)]
    for name, messages, work in workloads:
        record(results, system, f"{name}_of_{count}", measure(cluster.pids, work, messages))


def compare(count: int, rounds: int) -> None:
    results: Results = collections.defaultdict(list)
    with Swarm() as swarm, contextlib.ExitStack() as cleanup:
        ours = Ghostnet(cleanup, swarm, count)
        rivals: dict[str, Cluster] = {"nats": NatsCluster(cleanup, swarm.dir, count, False), "nats_tls": NatsCluster(cleanup, swarm.dir, count, True)}
        clusters = rivals | {"public": HttpCluster(cleanup, ours.nodes, "/v1/topics/raw"),
                             "space": HttpCluster(cleanup, ours.nodes, "/v1/spaces/team/topics/raw")}
        time.sleep(10)  # The nodes choose their neighbours.
        for publishers in [1, 3] * rounds:
            measure_commands(results, ours, rivals["nats"], publishers)
        for system, cluster in clusters.items():
            print(f"warming up {system} on {count} nodes", file=sys.stderr)
            for _ in range(WARMING_BURSTS):
                cluster.burst(PAYLOAD, MESSAGES, 1)
        for _ in range(rounds):
            for system, cluster in clusters.items():
                measure_raw_clients(results, system, cluster)
    for (system, metric, unit), values in results.items():
        print(json.dumps({"bench": "gossip", "system": system, "metric": metric, "value": round(statistics.median(values), 2), "unit": unit}), flush=True)


if __name__ == "__main__":
    for nodes in sys.argv[2:] or ["3", "10"]:
        compare(int(nodes), int(sys.argv[1]) if sys.argv[1:] else ROUNDS)
