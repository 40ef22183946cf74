"""topic_uplink.py - one node publishes 4 MB for seven subscribers, and every node has a DSL line. Requires root.

Prints the copies that the publisher has uploaded, including all headers, and the time until the last delivery, as JSON lines.
The figures are medians. The optional argument is the number of rounds, each of which starts new nodes.
"""
import json
import statistics
import sys
import time

from liblines import PROGRAM, Lab, wait_for
from lines import DSL

PUBLISHER, SUBSCRIBERS = "a", "bcdefgh"
MESSAGES, PAYLOAD, ROUNDS = 4000, "x" * 1000, 3


def measure_burst(lab: Lab, topic: str) -> tuple[float, float]:
    outputs = {host: lab.folder / f"{host}.{topic}" for host in lab.lines}
    for host, path in outputs.items():
        with path.open("w") as output:
            lab.spawn(host, PROGRAM, "--data-dir", lab.folder / host, "subscribe", "-q", topic, stdout=output)
    time.sleep(8)  # The nodes choose their neighbours.
    sent, began = lab.sent(PUBLISHER), time.monotonic()
    lab.run(PUBLISHER, PROGRAM, "--data-dir", lab.folder / PUBLISHER, "publish", "-q", "--lines", topic, input=f"{PAYLOAD}\n" * MESSAGES)
    size = MESSAGES * len(f"12345678 {PAYLOAD}\n")
    wait_for(lambda: all(path.stat().st_size >= size for path in outputs.values()), "the last delivery", 90)
    seconds = time.monotonic() - began
    while True:  # Duplicates can follow the last delivery.
        total = lab.sent(PUBLISHER)
        time.sleep(1)
        if lab.sent(PUBLISHER) - total < 20_000:
            return (total - sent) / (MESSAGES * len(PAYLOAD)), seconds


def measure_round() -> tuple[float, float]:
    with Lab(**dict.fromkeys(PUBLISHER + SUBSCRIBERS, DSL)) as lab:
        first = lab.start_node(PUBLISHER, lab.folder / PUBLISHER, f"{lab.ip[PUBLISHER]}:4747")
        for host in SUBSCRIBERS:
            lab.start_node(host, lab.folder / host, f"{lab.ip[host]}:4747", "--bootstrap", first.address)
        return measure_burst(lab, "bench")


if __name__ == "__main__":
    rows = [measure_round() for _ in range(int(sys.argv[1]) if sys.argv[1:] else ROUNDS)]
    for column, (metric, unit) in enumerate([("dsl_uploaded", "copies"), ("dsl_last_delivery", "s")]):
        value = round(statistics.median(row[column] for row in rows), 2)
        print(json.dumps({"bench": "gossip", "system": "ghostnet", "metric": metric, "value": value, "unit": unit}))
