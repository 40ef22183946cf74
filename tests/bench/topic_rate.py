"""topic_rate.py - compares bursts in a public topic, in a sealed space's topic and in a NATS cluster, on loopback.

One or three of 3 or 10 nodes publish 256-byte messages, and all nodes subscribe. ghostnet's clients are `publish --lines` and `subscribe`.
The CPU time is that of the servers. The rounds alternate between the systems, and the medians are printed as JSON lines.
The optional arguments are the number of rounds and the numbers of nodes.
"""
import concurrent.futures
import contextlib
import functools
import json
import pathlib
import socket
import statistics
import subprocess
import sys
import time
from typing import Any, Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))

from libswarm import PROGRAM, Swarm, check, wait_for  # noqa: E402

MESSAGES, ROUNDS = 15000, 5
PAYLOAD = b"x" * 256
TOPICS = {"public": ["bench"], "space": ["bench", "--space", "team"]}


def start(cleanup: contextlib.ExitStack, *command: str, **options: Any) -> int:
    process = cleanup.enter_context(subprocess.Popen(command, **options))
    cleanup.callback(process.terminate)
    return process.pid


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


class Nats:
    def __init__(self, cleanup: contextlib.ExitStack, directory: str, count: int) -> None:
        self.pids: list[int] = []
        self.clients: list[socket.socket] = []
        routes: list[str] = []
        for _ in range(count):
            self.pids.append(start(cleanup, "/usr/sbin/nats-server", "-a", "127.0.0.1", "-p", "-1", "--cluster", "nats://127.0.0.1:-1",
                                   "--cluster_name", "bench", "--ports_file_dir", directory, *routes, stderr=subprocess.DEVNULL))
            path = pathlib.Path(directory, f"nats-server_{self.pids[-1]}.ports")
            wait_for("NATS", lambda path=path: path.exists() and path.stat().st_size > 0)
            ports = json.loads(path.read_text())
            routes = routes or ["--routes", ports["cluster"][0]]
            self.clients.append(cleanup.enter_context(socket.create_connection(("127.0.0.1", int(ports["nats"][0].split(":")[-1])), 60)))
            self.clients[-1].sendall(b'CONNECT {"verbose":false}\r\nSUB bench 1\r\n')
            self.clients[-1].recv(65536)

    @staticmethod
    def receive(client: socket.socket) -> None:
        left = MESSAGES * len(PAYLOAD)
        while left > 0:
            data = client.recv(1 << 20)
            check(data, "NATS has closed a connection")
            left -= data.count(b"x")

    def burst(self, publishers: int) -> None:
        with concurrent.futures.ThreadPoolExecutor(len(self.clients) + publishers) as pool:
            for client in self.clients[:publishers]:
                pool.submit(client.sendall, b"PUB bench 256\r\n%s\r\n" % PAYLOAD * (MESSAGES // publishers))
            list(pool.map(self.receive, self.clients))
        for client in self.clients:
            client.sendall(b"PONG\r\n")


def cpu_seconds(pids: list[int]) -> float:
    return sum(int(path.read_text().split()[0]) for pid in pids for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def measure(pids: list[int], burst: Callable[[int], None], publishers: int) -> tuple[float, float]:
    """Returns the messages per second that reach all subscribers, and the CPU microseconds for each delivery."""
    cpu, began = cpu_seconds(pids), time.monotonic()
    burst(publishers)
    rate = MESSAGES / (time.monotonic() - began)
    time.sleep(0.5)  # Duplicates and announcements follow the last delivery.
    return rate, (cpu_seconds(pids) - cpu) * 1e6 / (len(pids) * MESSAGES)


def compare(count: int, rounds: int) -> None:
    results: dict[tuple[str, str], list[tuple[float, float]]] = {}
    with Swarm() as swarm, contextlib.ExitStack() as cleanup:
        ours, nats = Ghostnet(cleanup, swarm, count), Nats(cleanup, swarm.dir, count)
        time.sleep(10)  # The nodes choose their neighbours.
        for publishers in [1, 3] * rounds:
            rival = measure(nats.pids, nats.burst, publishers)
            for topic in TOPICS:
                name = f"{topic}_{publishers}_of_{count}"
                results.setdefault(("ghostnet", name), []).append(measure(ours.pids, functools.partial(ours.burst, topic), publishers))
                results.setdefault(("nats", name), []).append(rival)
    for (system, name), rows in results.items():
        for column, (metric, unit) in enumerate([("rate", "msg/s"), ("cpu", "us")]):
            value = round(statistics.median(row[column] for row in rows), 2)
            print(json.dumps({"bench": "gossip", "system": system, "metric": f"{name}_{metric}", "value": value, "unit": unit}), flush=True)


if __name__ == "__main__":
    for nodes in sys.argv[2:] or ["3", "10"]:
        compare(int(nodes), int(sys.argv[1]) if sys.argv[1:] else ROUNDS)
