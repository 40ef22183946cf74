"""topic_lines.py - a burst of 256-byte messages among three nodes, on slow and distant lines. Requires root.

Prints the messages that the last node has lost, the time until its last delivery and the failed links, as JSON lines.
The optional arguments select scenarios. To compare two releases, run the script with each of them in GN_PROGRAM.
"""
import concurrent.futures
import json
import pathlib
import subprocess
import sys
import time
from dataclasses import dataclass

from liblines import PROGRAM, Lab, Line, wait_for

PAYLOAD, CHUNK = "x" * 256, 2500
TOPICS = {"public": ["bench"], "space": ["bench", "--space", "team"]}
SLOW = Line(down=0.1, up=0.1, rtt_ms=40, queue_ms=500)


@dataclass(frozen=True)
class Scenario:
    """Host a publishes, and host c is measured."""
    messages: int
    a: Line = Line()
    c: Line = Line()
    is_forwarded: bool = False  # The hosts a and c cannot reach each other, and the budget of b is 8 MiB.
    per_second: int = 0  # Without a fixed rate, a faster release leaves the slow line less time.


SCENARIOS = {"slow_subscriber": Scenario(2500, c=SLOW), "slow_publisher": Scenario(2500, a=SLOW),
             "distant": Scenario(20000, c=Line(down=50, up=10, rtt_ms=600)),
             "forwarded": Scenario(60000, c=Line(down=4, up=1, rtt_ms=40), is_forwarded=True),
             "forwarded_paced": Scenario(60000, c=Line(down=4, up=1, rtt_ms=40), is_forwarded=True, per_second=10000)}


def command(lab: Lab, host: str, *words: str) -> list[str]:
    return [host, PROGRAM, "--data-dir", str(lab.folder / host), *words]


def count_failed_links(lab: Lab) -> int:
    return sum((lab.folder / f"{host}.log").read_text().count("gossip.peer.lost") for host in lab.lines)


def start_members(lab: Lab, topic: list[str], is_forwarded: bool) -> pathlib.Path:
    """Returns the output of the subscriber on host c."""
    if is_forwarded:
        lab.env["GHOSTNET_SET_LIMITS_MEMORY"] = "24MiB"
        lab.run("a", "ip", "route", "add", "blackhole", lab.ip["c"])
        lab.run("c", "ip", "route", "add", "blackhole", lab.ip["a"])
    options = ["--relay", "off", "--log-level", "debug"]
    first = lab.start_node("b", lab.folder / "b", f"{lab.ip['b']}:4747", *options)
    lab.env.pop("GHOSTNET_SET_LIMITS_MEMORY", None)
    first.json("POST", "/v1/spaces", {"name": "team", "sealed": True})
    ticket = first.json("POST", "/v1/spaces/team/tickets", {"right": "write"})["ticket"]
    for host in "ac":
        lab.start_node(host, lab.folder / host, f"{lab.ip[host]}:4747", "--bootstrap", first.address, *options).json("POST", "/v1/spaces", {"ticket": ticket})
    for host in "bac":
        with (lab.folder / f"{host}.out").open("w") as output:
            lab.spawn(*command(lab, host, "subscribe", "-q", *topic), stdout=output)
    return lab.folder / "c.out"


def publish(lab: Lab, scenario: Scenario, topic: list[str]) -> None:
    process, began = lab.spawn(*command(lab, "a", "publish", "-q", "--lines", *topic), stdin=subprocess.PIPE), time.monotonic()
    assert process.stdin
    for sent in range(0, scenario.messages, CHUNK):
        if scenario.per_second:
            time.sleep(max(0, began + sent / scenario.per_second - time.monotonic()))
        print(f"{PAYLOAD}\n" * CHUNK, end="", file=process.stdin, flush=True)
    process.communicate("last\n")
    if process.returncode != 0:
        raise RuntimeError(f"publish exited with {process.returncode}")


def measure(scenario: Scenario, topic: list[str]) -> dict[tuple[str, str], float]:
    with Lab(a=scenario.a, b=Line(), c=scenario.c) as lab:
        output = start_members(lab, topic, scenario.is_forwarded)
        wait_for(lambda: lab.run(*command(lab, "a", "publish", "-q", *topic, "first")) or "first" in output.read_text(), "a path", 60, 1)
        time.sleep(10)  # The nodes choose their neighbours.
        failed, began = count_failed_links(lab), time.monotonic()
        publish(lab, scenario, topic)
        wait_for(lambda: b" last\n" in output.read_bytes(), "the last delivery", 400, 0.25)
        return {("lost", "messages"): scenario.messages - output.read_text().count(PAYLOAD), ("last_delivery", "s"): round(time.monotonic() - began, 1),
                ("failed_links", "links"): count_failed_links(lab) - failed}


if __name__ == "__main__":
    for name in sys.argv[1:] or SCENARIOS:
        with concurrent.futures.ThreadPoolExecutor(len(TOPICS)) as pool:
            for kind, figures in zip(TOPICS, pool.map(measure, [SCENARIOS[name]] * len(TOPICS), TOPICS.values())):
                for (metric, unit), value in figures.items():
                    print(json.dumps({"bench": "gossip", "system": "ghostnet", "metric": f"{name}_{kind}_{metric}", "value": value, "unit": unit}), flush=True)
