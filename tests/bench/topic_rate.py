"""topic_rate.py - compares the rate of a public topic with that of a sealed space's topic, among ten processes on loopback.

Three nodes each publish a burst of 256-byte messages with `publish --lines`, and all ten nodes subscribe. The bursts stay below the rate
limit, which would make both rates equal. The rounds alternate between the topics, and the medians are printed as JSON lines.
An optional argument sets the number of rounds.
"""
import contextlib
import json
import pathlib
import statistics
import subprocess
import sys
import time
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))

from libswarm import PROGRAM, Swarm, check, wait_for  # noqa: E402

NODES, PUBLISHERS, BURST, ROUNDS = 10, 3, 600, 5
LINE = b"x" * 256 + b"\n"
PRINTED = len(b"12345678 " + LINE)
TOPICS = {"public_topic": ["bench"], "space_topic": ["bench", "--space", "team"]}


def cpu_seconds(nodes: list[Any]) -> float:
    return sum(int(pathlib.Path(f"/proc/{node.process.pid}/schedstat").read_text().split()[0]) for node in nodes) / 1e9


def measure(nodes: list[Any], topic: str, lines: pathlib.Path) -> tuple[float, float]:
    """Returns the messages per second that reach all subscribers, and the nodes' CPU microseconds for each delivery."""
    outputs = [pathlib.Path(node.dir + topic) for node in nodes]
    expected = sum(path.stat().st_size for path in outputs) + NODES * PUBLISHERS * BURST * PRINTED
    began, cpu = time.monotonic(), cpu_seconds(nodes)
    with contextlib.ExitStack() as commands:
        for node in nodes[:PUBLISHERS]:
            commands.enter_context(subprocess.Popen([PROGRAM, "--data-dir", node.dir, "publish", "-q", "--lines", *TOPICS[topic]],
                                                    stdin=commands.enter_context(lines.open())))
    while sum(path.stat().st_size for path in outputs) < expected:
        check(time.monotonic() - began < 120, f"{topic} has lost messages")
        time.sleep(0.005)
    return PUBLISHERS * BURST / (time.monotonic() - began), (cpu_seconds(nodes) - cpu) * 1e6 / (NODES * PUBLISHERS * BURST)


def main() -> None:
    with Swarm() as swarm, contextlib.ExitStack() as cleanup:
        nodes = swarm.start(NODES)
        nodes[0].json("POST", "/v1/spaces", {"name": "team", "sealed": True})
        ticket = nodes[0].json("POST", "/v1/spaces/team/tickets", {"right": "write"})["ticket"]
        for node in nodes:
            node.json("POST", "/v1/spaces", {"ticket": ticket})
            for topic, arguments in TOPICS.items():
                output = cleanup.enter_context(open(node.dir + topic, "w"))
                command = subprocess.Popen([PROGRAM, "--data-dir", node.dir, "subscribe", "-q", *arguments], stdout=output)
                cleanup.callback(cleanup.enter_context(command).terminate)
        wait_for("the subscriptions", lambda: all(node.json("GET", "/v1/topics")["topics"] for node in nodes))
        time.sleep(10)  # The nodes choose their neighbours.
        lines = pathlib.Path(swarm.dir, "lines")
        lines.write_bytes(LINE * BURST)
        results: dict[str, list[tuple[float, float]]] = {topic: [] for topic in TOPICS}
        for topic in [*TOPICS] * (int(sys.argv[1]) if sys.argv[1:] else ROUNDS):
            results[topic].append(measure(nodes, topic, lines))
            time.sleep(1)  # The rate limit recovers.
    for topic, rounds in results.items():
        for column, (metric, unit) in enumerate([("rate", "msg/s"), ("cpu", "us")]):
            value = round(statistics.median(row[column] for row in rounds), 1)
            print(json.dumps({"bench": "gossip", "system": "ghostnet", "metric": f"{topic}_{metric}", "value": value, "unit": unit}))


if __name__ == "__main__":
    main()
