"""libload.py - a low, steady, mixed load on real nodes: values, files, topics, spaces, clients that come and go.

All that lasts is taken from pools of a fixed size, so that what the nodes hold does not grow by itself.
"""
import collections
import ctypes
import http.client
import itertools
import json
import os
import pathlib
import random
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("e2e", "nat")]
from libnat import HomeNode, NatSwarm  # noqa: E402 - the path comes first
from libswarm import check, wait_for  # noqa: E402
from libws import Closed, WebSocket  # noqa: E402

BYTES = {"Content-Type": "application/octet-stream"}
LINES = {"Accept": "application/x-ndjson"}
PATIENCE_S = 30
LONG_S = 48 * 3600  # longer no value lives
PAUSE_S = 0.2  # while it is prepared: eight nodes ask each other for everything, and take 20 queries a second from an address
LASTING, SLOTS, CONTENTS, KEYS = 60, 20, 24, 200  # values, mutable values, files, keys of the space
TRANSFERS_LISTED = 256  # as node/files/fetch/download.c keeps
CLONE_NEWNET = 0x40000000
TOPIC = "soak"


def in_network_of(node: HomeNode, call: Callable[[], Any]) -> Any:
    """Runs it in a thread that has moved into the node's host; a socket made there stays there."""
    result: list[Any] = []

    def run() -> None:
        try:
            with open(f"/run/netns/{node.lab.id}-{node.host}", encoding="ascii") as place:
                if ctypes.CDLL(None, use_errno=True).setns(place.fileno(), CLONE_NEWNET) != 0:
                    raise OSError(ctypes.get_errno(), "setns")
            result.append(call())
        except Exception as e:  # pylint: disable=broad-except # it goes on in the caller
            result.append(e)

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    if isinstance(result[0], Exception):
        raise result[0]
    return result[0]


def client_of(node: HomeNode) -> http.client.HTTPConnection:
    """A connection over TCP, as programs on the node's host have it."""
    connection = http.client.HTTPConnection("127.0.0.1", port_of(node), timeout=PATIENCE_S)
    in_network_of(node, connection.connect)
    return connection


def port_of(node: HomeNode) -> int:
    return int(node.api.rsplit(":", 1)[1])


def bearer(node: HomeNode) -> dict[str, str]:
    return {"Authorization": "Bearer " + pathlib.Path(node.dir, "api.token").read_text(encoding="ascii").strip()}


def websocket(node: HomeNode, path: str) -> WebSocket:
    return in_network_of(node, lambda: WebSocket(port_of(node), path, "permessage-deflate", None, bearer(node)))


def ask_again(what: str, condition: Callable[[], bool]) -> None:
    """Once a second: who asks a network of eight nodes more often is banned by all of them."""
    until = time.monotonic() + PATIENCE_S
    while not condition():
        check(time.monotonic() < until, f"waited in vain for {what}")
        time.sleep(1)


class Listener:
    """A WebSocket that stays open as long as its node runs; the latest texts that came."""

    def __init__(self, node: HomeNode, path: str) -> None:
        self.texts: collections.deque[str] = collections.deque(maxlen=200)
        self.count = 0
        self.socket = websocket(node, path)
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self) -> None:
        try:
            while True:
                self.texts.append(str(self.socket.recv()))
                self.count += 1
        except (Closed, OSError):
            self.socket.close()


class Load:
    """What is done, in turn, and what must be readable at the end."""

    def __init__(self, swarm: NatSwarm, seed: int, brief_s: int) -> None:
        self.dice = random.Random(seed)
        self.brief_s = brief_s  # how long short-lived values live
        self.nodes: list[HomeNode] = swarm.nodes
        self.folder = pathlib.Path(swarm.dir, "files")
        self.folder.mkdir()
        self.done: collections.Counter[str] = collections.Counter()
        self.failures: list[str] = []
        self.lasting: dict[str, bytes] = {}
        self.brief: collections.deque[tuple[float, str, bytes]] = collections.deque()
        self.slots: dict[str, tuple[HomeNode, str, bytes]] = {}
        self.links: dict[str, int] = {}
        self.passing = itertools.cycle([number for number in range(CONTENTS) if number % 4])
        self.entries: dict[str, bytes | None] = {}
        self.members = self.nodes[::2]
        self.listeners: dict[str, Listener] = {}
        self.space = ""
        self.turn = 0
        self.kinds = (self.value, self.file, self.entry, self.message, self.client, self.slot, self.entry, self.message, self.visitor)

    # ---- what lasts from the first minute to the last

    def prepare(self) -> None:
        for number in range(LASTING):
            value = self.dice.randbytes(self.dice.randint(1, 4000))
            self.lasting[self.put(self.node_of(number), value, f"ttl={LONG_S}")] = value
            time.sleep(PAUSE_S)
        for number in range(SLOTS):
            self.set_slot(self.node_of(number), f"slot{number}")
            time.sleep(PAUSE_S)
        owner, *others = self.members
        self.space = owner.json("POST", "/v1/spaces", {"public": True})["id"]
        for node in others:
            ticket = owner.json("POST", f"/v1/spaces/{self.space}/tickets", {"right": "write"})["ticket"]
            node.json("POST", "/v1/spaces", {"ticket": ticket})
        for number in range(KEYS):
            self.write(self.members[number % len(self.members)], f"key{number}")
            time.sleep(PAUSE_S)
        for number in range(0, CONTENTS, 4):  # these stay shared; the others come and go
            giver = self.node_of(number)
            self.links[giver.json("POST", "/v1/files", {"path": self.make_file(number, giver)})["link"]] = number
        for node in self.nodes:
            self.listen(node)
        self.fill_lists()

    def fill_lists(self) -> None:
        """Ended transfers are listed, so many at most: from now on that takes no more memory. These fail at once, without a word
        to others, since another file is there."""
        path, taken = self.folder / "small", self.folder / "taken"
        path.write_bytes(b"small")
        taken.write_bytes(b"other")
        for node in self.nodes:
            link = node.json("POST", "/v1/files", {"path": str(path)})["link"]
            while len(node.json("GET", "/v1/transfers")["transfers"]) < TRANSFERS_LISTED:
                for _ in range(TRANSFERS_LISTED // 8):
                    node.json("POST", "/v1/transfers", {"link": link, "path": str(taken)})

    def listen(self, node: HomeNode) -> None:
        """The topic on every node, events on every second."""
        self.listeners[f"topic {node.index}"] = Listener(node, f"/v1/topics/{TOPIC}")
        if node in self.members:
            self.listeners[f"events {node.index}"] = Listener(node, "/v1/events")

    def tick(self) -> None:
        """The next thing in turn; a failure is noted, and the load goes on."""
        kind = self.kinds[self.turn % len(self.kinds)]
        self.turn += 1
        self.attempt(kind.__name__, kind)

    def attempt(self, name: str, action: Callable[[], None]) -> None:
        self.done[name] += 1
        try:
            action()
        except Exception as e:  # pylint: disable=broad-except # hours of samples are not to be lost
            self.failures.append(f"{time.strftime('%H:%M:%S')} {name}: {type(e).__name__}: {e}")
            print(self.failures[-1], file=sys.stderr, flush=True)

    def two(self) -> tuple[HomeNode, HomeNode]:
        one, other = self.dice.sample(self.nodes, 2)
        return one, other

    # ---- values

    def reads(self, node: HomeNode, key: str, value: bytes) -> None:
        """On a busy machine an answer may come too late; that is counted, and it asks again."""
        def has() -> bool:
            status, _, answer = node.ask("GET", f"/v1/records/{key}")
            self.done["read again"] += status != 200 or answer != value
            return status == 200 and answer == value
        ask_again(f"node {node.index} to read {key}", has)

    def put(self, node: HomeNode, value: bytes, how: str) -> str:
        """Its key."""
        status, _, answer = node.ask("POST", f"/v1/records?{how}", value, BYTES)
        check(status == 201, f"put ({how}) on node {node.index}: {status} {answer!r}")
        return json.loads(answer)["key"]

    def value(self) -> None:
        """One that lives for some minutes; an older one and a lasting one are read."""
        writer, reader = self.two()
        value = self.dice.randbytes(self.dice.randint(1, 4000))
        key = self.put(writer, value, f"ttl={self.brief_s}")
        self.reads(reader, key, value)
        self.brief.append((time.monotonic() + self.brief_s - PATIENCE_S, key, value))
        while self.brief and self.brief[0][0] < time.monotonic():
            self.brief.popleft()
        if self.brief:
            self.reads(reader, *self.dice.choice(self.brief)[1:])
        self.reads(writer, *self.dice.choice(list(self.lasting.items())))

    def set_slot(self, node: HomeNode, salt: str) -> str:
        value = self.dice.randbytes(self.dice.randint(1, 800))
        key = self.put(node, value, f"salt={salt}&ttl={LONG_S}")
        self.slots[salt] = (node, key, value)
        return key

    def slot(self) -> None:
        """A mutable value is written again and read elsewhere."""
        salt = self.dice.choice(list(self.slots))
        writer = self.slots[salt][0]
        key = self.set_slot(writer, salt)
        self.reads(self.dice.choice([node for node in self.nodes if node is not writer]), key, self.slots[salt][2])

    # ---- files

    def content(self, number: int) -> bytes:
        dice = random.Random(number)
        return dice.randbytes(int(10 ** dice.uniform(2, 6.3)))

    def make_file(self, number: int, node: HomeNode) -> str:
        path = self.folder / f"content{number}-{node.index}"
        path.write_bytes(self.content(number))
        return str(path)

    def transfer(self, node: HomeNode, link: str, path: str) -> str:
        """Waits until it is there; its root."""
        transfer = node.json("POST", "/v1/transfers", {"link": link, "path": path})

        def ended() -> bool:
            now = node.json("GET", f"/v1/transfers/{transfer['id']}")
            check(now["error"] is None, f"node {node.index} does not get {path}: {now}")
            return now["state"] == "done"
        wait_for(f"{path} to come to node {node.index}", ended, 2 * PATIENCE_S)
        return transfer["root"]

    def fetch(self, node: HomeNode, link: str, number: int) -> str:
        """Its root; the content is compared, and gone from this node again."""
        target = self.folder / f"fetched{number}-{node.index}"
        root = self.transfer(node, link, str(target))
        check(target.read_bytes() == self.content(number), f"file {number} is another one on node {node.index}")
        node.json("DELETE", f"/v1/files/{root}", expect=(204,))
        target.unlink()
        return root

    def file(self) -> None:
        """Shared here, fetched there, unshared at both; then one of those that stay is fetched. A content has always the same
        two nodes: who has provided it once is listed for a day."""
        number = next(self.passing)
        giver, taker = self.node_of(number), self.node_of(number + 3)
        path = self.make_file(number, giver)
        root = self.fetch(taker, giver.json("POST", "/v1/files", {"path": path})["link"], number)
        giver.json("DELETE", f"/v1/files/{root}", expect=(204,))
        os.unlink(path)
        self.fetch_lasting(self.dice.choice(list(self.links)))

    def fetch_lasting(self, link: str) -> None:
        number = self.links[link]
        self.fetch(self.node_of(number + 3), link, number)

    def node_of(self, number: int) -> HomeNode:
        return self.nodes[number % len(self.nodes)]

    # ---- the space and the topic

    def write(self, node: HomeNode, key: str) -> None:
        value = self.dice.randbytes(self.dice.randint(1, 300))
        status, _, answer = node.ask("PUT", f"/v1/kv/{self.space}/{key}", value, BYTES)
        check(status == 200, f"{key} on node {node.index}: {status} {answer!r}")
        self.entries[key] = value

    def has_entry(self, node: HomeNode, key: str) -> bool:
        status, _, answer = node.ask("GET", f"/v1/kv/{self.space}/{key}")
        return answer == self.entries[key] if status == 200 else status == 404 and self.entries[key] is None

    def entry(self) -> None:
        """A key is written, or deleted, and another member sees it."""
        writer, reader = self.dice.sample(self.members, 2)
        key = f"key{self.dice.randrange(KEYS)}"
        if self.dice.random() < 0.2 and self.entries[key] is not None:
            writer.json("DELETE", f"/v1/kv/{self.space}/{key}")
            self.entries[key] = None
        else:
            self.write(writer, key)
        wait_for(f"node {reader.index} to have {key}", lambda: self.has_entry(reader, key), PATIENCE_S)

    def visitor(self) -> None:
        """Who is no member reads the public space, through the DHT."""
        stranger = self.dice.choice([node for node in self.nodes if node not in self.members])
        key = self.dice.choice([key for key, value in self.entries.items() if value is not None])
        ask_again(f"node {stranger.index} to read {key}", lambda: self.has_entry(stranger, key))

    def message(self) -> None:
        """All nodes hear it."""
        speaker, text = self.dice.choice(self.nodes), f"message {self.turn}"
        status, _, answer = speaker.ask("POST", f"/v1/topics/{TOPIC}", text.encode(), BYTES)
        check(status == 200, f"publish on node {speaker.index}: {status} {answer!r}")
        for node in self.nodes:
            heard = self.listeners[f"topic {node.index}"].texts
            wait_for(f"node {node.index} to hear {text}", lambda heard=heard: any(f'"{text}"' in line for line in list(heard)), PATIENCE_S)

    # ---- clients of the control API

    def client(self) -> None:
        """Clients come over TCP, ask, listen, and leave: in order, in the middle of an answer, in the middle of a question."""
        node = self.dice.choice(self.nodes)
        polite = client_of(node)
        for path in ("/v1/node", "/v1/peers", "/metrics", "/"):
            polite.request("GET", path, headers=bearer(node))
            answer = polite.getresponse()
            answer.read()
            check(answer.status == 200, f"{path} of node {node.index}: {answer.status}")
        polite.close()
        stream = client_of(node)
        stream.request("GET", "/v1/events", headers={**bearer(node), **LINES})
        check(b'"type"' in stream.getresponse().readline(), "the stream of events tells nothing")
        stream.close()
        events = websocket(node, "/v1/events")
        check('"type"' in str(events.recv()), "the WebSocket of events tells nothing")
        events.close()
        rude = client_of(node)
        rude.sock.sendall(b"POST /v1/records HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1000\r\n\r\nhalf")
        rude.close()

    # ---- restarts, and the end

    def restart(self, node: HomeNode, how: Callable[[HomeNode], Any]) -> None:
        """Ends it so, and starts it again."""
        how(node)
        node.start()
        node.wait_ready(60)
        self.listen(node)

    def verify(self) -> int:
        """Reads everything that was put and should be there, on some node; how much that was."""
        reader = iter(lambda: self.dice.choice(self.nodes), None)
        now = time.monotonic()
        values = {**self.lasting, **{key: value for until, key, value in self.brief if until > now + 60},
                  **{key: value for _, key, value in self.slots.values()}}
        for key, value in values.items():
            self.attempt("value at the end", lambda key=key, value=value: self.reads(next(reader), key, value))
        for key in self.entries:
            for node in self.members:
                self.attempt("entry at the end", lambda key=key, node=node: wait_for(
                    f"node {node.index} to have {key}", lambda: self.has_entry(node, key), PATIENCE_S))
        for link in self.links:
            self.attempt("file at the end", lambda link=link: self.fetch_lasting(link))
        return len(values) + len(self.entries) * len(self.members) + len(self.links)

