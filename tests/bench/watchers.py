"""watchers.py - measures a node's CPU time for one change of a 256-byte value that 1,000 clients watch, and prints a JSON line."""
import contextlib
import json
import pathlib
import socket
import statistics
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))

from libswarm import Swarm, check  # noqa: E402
from topic_rate import PAYLOAD, cpu_seconds  # noqa: E402

WATCHERS, CHANGES = 1000, 50


def main() -> None:
    with Swarm() as swarm, contextlib.ExitStack() as cleanup:
        node = swarm.start(1)[0]
        node.json("POST", "/v1/spaces", {"name": "team"})
        watchers = [cleanup.enter_context(socket.socket(socket.AF_UNIX)) for _ in range(WATCHERS)]
        for watcher in watchers:
            watcher.connect(f"{node.dir}/api.sock")
            watcher.settimeout(30)
            watcher.sendall(b"GET /v1/kv/team/watch HTTP/1.1\r\nHost: localhost\r\nAccept: application/x-ndjson\r\n\r\n")
            check(b" 200 " in watcher.recv(4096), "the watch was refused")
        costs = []
        for _ in range(CHANGES):
            before = cpu_seconds([node.process.pid])
            check(node.ask("PUT", "/v1/kv/team/k", PAYLOAD)[0] < 300, "the write was refused")
            check(all(PAYLOAD in watcher.recv(4096) for watcher in reversed(watchers)), "a watcher has missed the change")
            costs.append((cpu_seconds([node.process.pid]) - before) * 1000)
    print(json.dumps({"bench": "gossip", "system": "ghostnet", "metric": "change_1000_watchers_cpu",
                      "value": round(statistics.median(costs), 2), "unit": "ms"}))


if __name__ == "__main__":
    main()
