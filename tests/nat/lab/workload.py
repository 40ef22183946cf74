"""workload.py - a download, a space and a topic that run between two nodes, and the checks of their data."""
import filecmp
import functools
import http.client
import json
import os
import random
import re
import threading
import time
from typing import Callable

from libnat import HomeNode
from libswarm import Unix, check

# A node counts a large file's bytes in steps of a megabyte. A folder of small files shows progress every second.
FILES = [f"file{number:03}" for number in range(100)]
FILE_BYTES = 80 << 10
DOWNLOAD_RATE = "96KiB"  # per second: the download outlasts the changes and uses little CPU
WRITE_INTERVAL = 0.5
TOPIC = "changes"
BINARY = {"Content-Type": "application/octet-stream"}


def value_of(key: str) -> bytes:
    """Values and messages are larger than one packet, so that an MTU problem affects them."""
    return f"{key} ".encode() + random.Random(key).randbytes(1000).hex().encode()


class Subscription:
    """Collects the messages that a node receives, until the node stops."""

    def __init__(self, node: HomeNode) -> None:
        self.messages: list[str] = []
        connection = Unix(os.path.join(node.dir, "api.sock"), None)
        connection.request("GET", f"/v1/topics/{TOPIC}", headers={"Accept": "application/x-ndjson"})
        response = connection.getresponse()
        check(response.status == 200, f"subscribing on {node.host}: status {response.status}")
        threading.Thread(target=self.read, args=(response,), daemon=True).start()

    def read(self, response: http.client.HTTPResponse) -> None:
        try:
            with response:
                for line in response:
                    event = json.loads(line) if line.strip() else {}
                    if event.get("type") == "message":
                        self.messages.append(event["data"]["text"])
        except (OSError, ValueError, http.client.HTTPException):
            pass  # the node was killed


class Workload:
    """Node b downloads from node a. Both nodes write to the space and publish on the topic."""

    def __init__(self, a: HomeNode, b: HomeNode, folder: str, seed: int) -> None:
        self.a, self.b = a, b
        self.pairs = ((a, b), (b, a))
        self.source, self.target = os.path.join(folder, "source"), os.path.join(folder, "target")
        os.mkdir(self.source)
        for name in FILES:
            with open(os.path.join(self.source, name), "wb") as f:
                f.write(random.Random(f"{seed} {name}").randbytes(FILE_BYTES))
        self.link = a.json("POST", "/v1/files", {"path": self.source})["link"]
        self.space = a.json("POST", "/v1/spaces", {})["id"]
        ticket = a.json("POST", f"/v1/spaces/{self.space}/tickets", {"right": "write"})["ticket"]
        b.json("POST", "/v1/spaces", {"ticket": ticket})
        self.keys: dict[str, list[str]] = {a.host: [], b.host: []}  # acknowledged writes; each is also published
        self.subscriptions: dict[str, list[Subscription]] = {a.host: [], b.host: []}
        self.written_at = 0.0
        self.downloaded = False
        self.transfer = ""
        self.marked_bytes = 0
        self.marked_keys = {a.host: 0, b.host: 0}
        self.resumed: set[str] = set()
        for node in (a, b):
            self.node_started(node)

    def node_started(self, node: HomeNode) -> None:
        """Does what a user does after a restart: subscribes again and repeats the fetch."""
        self.subscriptions[node.host].append(Subscription(node))
        if node is self.b and not self.downloaded:
            request = {"link": self.link, "path": self.target, "overwrite": True}
            self.transfer = f"/v1/transfers/{node.json('POST', '/v1/transfers', request)['id']}"

    def write(self) -> None:
        """Each running node writes a key and publishes a message, at most once per WRITE_INTERVAL."""
        if time.monotonic() - self.written_at < WRITE_INTERVAL:
            return
        self.written_at = time.monotonic()
        for node in (self.a, self.b):
            if not node.running:
                continue
            key = f"{node.host}{len(self.keys[node.host]):05}"
            status, _, body = node.ask("PUT", f"/v1/kv/{self.space}/{key}", value_of(key), BINARY)
            check(status in (200, 201), f"writing {key}: status {status}: {body[:200]!r}")
            self.keys[node.host].append(key)
            status, _, body = node.ask("POST", f"/v1/topics/{TOPIC}", value_of(key), BINARY)
            check(status in (200, 429, 503), f"publishing {key}: status {status}: {body[:200]!r}")

    def is_downloaded(self) -> bool:
        if not self.downloaded:
            transfer = self.b.json("GET", self.transfer)
            check(transfer["state"] not in ("failed", "cancelled"), f"the download ended: {transfer}")
            self.downloaded = transfer["state"] == "done"
        return self.downloaded

    def received_bytes(self) -> int:
        """Unlike the transfer's own counter, this metric leaves out files that are found on disk after a restart."""
        return int(re.findall(rb'ghostnet_file_bytes_total{direction="in"} (\d+)', self.b.ask("GET", "/metrics")[2])[0])

    def mark(self) -> None:
        """From now on only newer bytes, keys and messages count as progress."""
        self.marked_bytes = self.received_bytes()
        self.marked_keys = {host: len(keys) for host, keys in self.keys.items()}
        self.resumed.clear()
        self.written_at = 0.0

    def download_resumed(self) -> bool:
        return self.is_downloaded() or self.received_bytes() > self.marked_bytes

    def space_resumed(self, sender: HomeNode, receiver: HomeNode) -> bool:
        new = self.keys[sender.host][self.marked_keys[sender.host]:]
        return bool(new) and receiver.ask("GET", f"/v1/kv/{self.space}/{new[0]}")[0] == 200

    def topic_resumed(self, sender: HomeNode, receiver: HomeNode) -> bool:
        new = set(self.keys[sender.host][self.marked_keys[sender.host]:])
        return any(message.partition(" ")[0] in new for message in self.subscriptions[receiver.host][-1].messages)

    def stalled(self) -> list[str]:
        """The activities that have made no progress since `mark`."""
        tests: dict[str, Callable[[], bool]] = {"download": self.download_resumed}
        for sender, receiver in self.pairs:
            tests[f"space {sender.host} to {receiver.host}"] = functools.partial(self.space_resumed, sender, receiver)
            tests[f"topic {sender.host} to {receiver.host}"] = functools.partial(self.topic_resumed, sender, receiver)
        self.resumed.update([name for name, test in tests.items() if name not in self.resumed and test()])
        return [name for name in tests if name not in self.resumed]

    def lift_rate_limit(self) -> None:
        done = self.b.cli("limits", "down=0")
        check(done.returncode == 0, f"limits: {done.stderr!r}")

    def unfinished(self) -> list[str]:
        names = [] if self.is_downloaded() else ["download"]
        for sender, receiver in self.pairs:
            listed = receiver.json("GET", f"/v1/kv/{self.space}?prefix={sender.host}")["entries"]
            if [entry["key"] for entry in listed] != self.keys[sender.host][:1000]:
                names.append(f"space {sender.host} to {receiver.host}")
        return names

    def check_data(self) -> None:
        """A topic may lose messages while there is no path, but it must not change, invent or repeat a message."""
        equal = filecmp.cmpfiles(self.source, self.target, FILES, shallow=False)[0]
        check(equal == FILES == sorted(os.listdir(self.target)), "the downloaded folder differs from the original")
        keys = [key for written in self.keys.values() for key in written]
        published = {value_of(key).decode() for key in keys}
        for node in (self.a, self.b):
            for key in keys:
                check(node.ask("GET", f"/v1/kv/{self.space}/{key}")[2] == value_of(key), f"{node.host} has a wrong value for {key}")
            for subscription in self.subscriptions[node.host]:
                messages = list(subscription.messages)
                check(set(messages) <= published, f"{node.host} received a message that was not published")
                check(len(set(messages)) == len(messages), f"{node.host} received a message twice")
