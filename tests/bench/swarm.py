#!/usr/bin/env python3
"""Measures a swarm of real nodes on loopback: the time to join, memory, puts and gets during churn, and a crawl."""
import argparse
import http.client
import json
import os
import pathlib
import random
import re
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any

PROGRAM = os.path.abspath(os.environ.get("GN_PROGRAM", "build/release/ghostnet"))
STABLE_NODES = 10  # Puts and gets use these nodes, which the churn never replaces.
CHURN_PERCENT = 5
CHURN_INTERVAL_S = 5
FOUND_PERCENT_MIN = 99


class Bench:
    def __init__(self, folder: str, as_json: bool) -> None:
        self.folder = folder
        self.as_json = as_json

    def command(self, action: str, *arguments: str) -> list[str]:
        return [PROGRAM, "swarm", action, "--dir", self.folder, "--json", *arguments]

    def swarm(self, action: str, *arguments: str) -> Any:
        done = subprocess.run(self.command(action, *arguments), stdout=subprocess.PIPE, timeout=600, check=False)
        if done.returncode != 0:
            raise SystemExit(f"'swarm {action}' exited with {done.returncode}")
        return json.loads(done.stdout)

    def report(self, metric: str, value: float, unit: str) -> None:
        if self.as_json:
            figure = {"bench": "swarm", "system": "ghostnet", "metric": metric, "value": round(value, 3), "unit": unit}
            print(json.dumps(figure), flush=True)
        else:
            print(f"{metric:48} {value:10,.2f} {unit}", flush=True)

    def request(self, node: int, method: str, target: str, body: bytes | None = None) -> tuple[int, bytes, float]:
        """Returns the status, the body and the duration in milliseconds."""
        connection = http.client.HTTPConnection("localhost")
        try:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(60)
            connection.sock.connect(f"{self.folder}/node{node}/api.sock")
            began = time.monotonic()
            connection.request(method, target, body, {"Content-Type": "application/octet-stream"} if body else {})
            response = connection.getresponse()
            return response.status, response.read(), (time.monotonic() - began) * 1000
        finally:
            connection.close()

    def memory(self, when: str) -> None:
        """Reports the proportional set size, which counts shared pages only once."""
        nodes = self.swarm("status")["nodes"]
        rollups = (pathlib.Path(f"/proc/{node['pid']}/smaps_rollup").read_text(encoding="ascii") for node in nodes)
        total_mib = sum(int(re.findall(r"^Pss:\s+(\d+)", text, re.M)[0]) for text in rollups) / 1024
        self.report(f"memory of all nodes {when}", total_mib, "MiB")
        self.report(f"memory per node {when}", total_mib / len(nodes), "MiB")

    def crawl(self, when: str) -> bool:
        """Returns true if the crawl has found enough of the running nodes."""
        running = {node["id"] for node in self.swarm("status")["nodes"] if node["state"] == "running"}
        result = self.swarm("exec", "1", "crawl")
        found_percent = 100 * len(running & {node["id"] for node in result["nodes"] if node["reachable"]}) / len(running)
        self.report(f"percentage of nodes crawled {when}", found_percent, "")
        self.report(f"duration of the crawl {when}", result["took_ms"] / 1000, "s")
        return found_percent >= FOUND_PERCENT_MIN

    def operations(self, name: str, results: list[tuple[bool, float]]) -> None:
        durations = sorted(ms for _, ms in results)
        self.report(f"{name} during churn", len(results), "")
        self.report(f"{name} that failed", 100 * sum(not ok for ok, _ in results) / len(results), "%")
        self.report(f"{name}, p50", statistics.median(durations), "ms")
        self.report(f"{name}, p95", durations[len(durations) * 95 // 100], "ms")

    def churn(self, size: int, rounds: int) -> None:
        """Alternates puts and gets while nodes are replaced. Each get reads a random earlier value on another node."""
        rng = random.Random(1)
        stored: list[tuple[str, bytes, int]] = []
        puts: list[tuple[bool, float]] = []
        gets: list[tuple[bool, float]] = []
        options = ["--nodes", str(max(1, size * CHURN_PERCENT // 100)), "--rounds", str(rounds),
                   "--every", f"{CHURN_INTERVAL_S}s", "--protect", str(STABLE_NODES)]
        until = time.monotonic() + rounds * CHURN_INTERVAL_S
        with subprocess.Popen(self.command("churn", *options), stdout=subprocess.DEVNULL) as churn:
            try:
                while churn.poll() is None or time.monotonic() < until:
                    writer, value = rng.randrange(STABLE_NODES), rng.randbytes(200)
                    status, body, ms = self.request(writer, "POST", "/v1/records", value)
                    puts.append((status == 201, ms))
                    if status == 201:
                        stored.append((json.loads(body)["key"], value, writer))
                        key, value, writer = rng.choice(stored)
                        reader = (writer + rng.randrange(1, STABLE_NODES)) % STABLE_NODES
                        status, body, ms = self.request(reader, "GET", f"/v1/records/{key}")
                        gets.append((status == 200 and body == value, ms))
                    time.sleep(0.02)
            finally:
                churn.terminate()
        if churn.returncode != 0 or not gets:
            raise SystemExit(f"'swarm churn' exited with {churn.returncode}, and {len(stored)} puts succeeded")
        self.operations("puts", puts)
        self.operations("gets", gets)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("size", metavar="N", nargs="?", type=int, default=1000, help="the number of nodes (default 1000)")
    parser.add_argument("--rounds", type=int, default=6, help="the number of churn rounds (default 6)")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    if arguments.size < 2 * STABLE_NODES or arguments.rounds < 1:
        parser.error(f"expected at least {2 * STABLE_NODES} nodes and one round")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(prefix="gn-") as parent:
        bench = Bench(f"{parent}/swarm", arguments.json)
        try:
            bench.report("time until all nodes have joined", bench.swarm("up", str(arguments.size))["took_ms"] / 1000, "s")
            bench.memory("after joining")
            found_before = bench.crawl("after joining")
            bench.churn(arguments.size, arguments.rounds)
            bench.memory("after churn")
            found_after = bench.crawl("after churn")
        finally:
            bench.swarm("down")
    if not (found_before and found_after):
        raise SystemExit(f"a crawl found less than {FOUND_PERCENT_MIN}% of the nodes")


if __name__ == "__main__":
    main()
