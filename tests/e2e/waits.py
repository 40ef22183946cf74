"""Every operation that waits ends in five ways: success, its timeout, a cancellation, leaving the space, and a stop.

Each case starts a node and a peer, pauses the peer, and sends all requests of the table, which then wait for that peer.
The case ends the waits in one way, and compares the outcomes with one column of the table."""
import contextlib
import http.client
import json
import os
import re
import signal
import socket
import threading
import time
from pathlib import Path
from typing import Callable, NamedTuple

from liblocks import set_voters
from libswarm import Failure, Node, Swarm, Unix, check, extended, main, wait_for
from spaces import join, put

BYTES = {"Content-Type": "application/octet-stream"}
LINES = {"Accept": "application/x-ndjson"}
SHORT_S, LONG_S = 1, 60  # The timeouts of the requests that must time out, and of all others.
FIXED_TIMEOUT_MIN_S = 2.8  # Some operations stop waiting for a silent peer after 3 s, whatever their request says.
ABSENT = BYTES | {"If-None-Match": "*"}


class Request:
    """One request on its own connection. A thread reads the response, and describes its end in `outcome`."""

    def __init__(self, node, method, target, body=None, headers=None, summary=None):
        self.summary = summary
        self.outcome = None
        self.lines = []
        headers = dict(headers or {})
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
        self.connection = Unix(os.path.join(node.dir, "api.sock"), None)
        self.connection.request(method, target, body, headers)
        self.socket = self.connection.sock
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        outcome = "disconnected"
        with contextlib.suppress(OSError, http.client.HTTPException), self.connection.getresponse() as response:
            outcome = self._read_lines(response) if "ndjson" in response.headers.get("Content-Type", "") else self._read_body(response)
        self.connection.close()
        self.outcome = re.sub(r"access revoke \w+", "access revoke ID", outcome)

    def _read_body(self, response):
        body = response.read()
        if response.status >= 400:
            return "{code}: {detail}".format(**json.loads(body))
        return f"{response.status} {self.summary(json.loads(body))}" if self.summary else str(response.status)

    def _read_lines(self, response):
        for line in response:
            self.lines.append(json.loads(line))
        ends = [line for line in self.lines if "result" in line or "error" in line]
        return " and ".join("{code}: {detail}".format(**end["error"]) if "error" in end else "result" for end in ends) or "no last line"

    @property
    def state(self):
        """The outcome, or the kind of the first line while the response is open."""
        return self.outcome or (f"open after {', '.join(self.lines[0])}" if self.lines else "waiting")

    def cancel(self):
        self.socket.shutdown(socket.SHUT_RDWR)


class Scene:
    """A node, its peer, and the spaces in which the node's requests wait."""

    def __init__(self, swarm, timeout):
        self.dir, self.timeout = swarm.dir, timeout
        self.node, self.peer = swarm.start(2)
        self.stranger = Node(swarm, 2).start().wait_ready()  # The node has no connection to this one.
        self.spaces = []
        self.before_requests = []
        self.writer = None  # The peer's writer in the last space.
        self.paused_at = None

    def space(self):
        """Returns a space that the node owns, and that both nodes have synced."""
        space = self.node.json("POST", "/v1/spaces", {})["id"]
        put(self.node, space, "old/key", "value")
        self.writer = join(self.node, space, self.peer)
        self.peer.json("GET", f"/v1/spaces/{space}/synced?timeout=60", expect=(204,))
        self.node.json("GET", f"/v1/spaces/{space}/synced?fresh=1&timeout=60", expect=(204,))
        self.spaces.append(f"/v1/spaces/{space}")
        return space

    def unsynced_space(self):
        """Returns a space of the peer, which the node joins once the peer is paused."""
        space = self.peer.json("POST", "/v1/spaces", {})["id"]
        put(self.peer, space, "old/key", "value")
        ticket = self.peer.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]
        self.before_requests.append(lambda: self.node.json("POST", "/v1/spaces", {"ticket": ticket}))
        self.spaces.append(f"/v1/spaces/{space}")
        return space

    def voting_space(self):
        space = self.space()
        set_voters(self.node, space, [self.peer])
        return space

    def link(self):
        status, _, body = self.peer.ask("POST", "/v1/files?name=file", os.urandom(100_000), BYTES)
        check(status == 201, f"the share has failed: {status} {body!r}")
        return json.loads(body)["link"]

    def transfer(self):
        """Returns the number of a download, which the node starts once the peer is paused."""
        link, number = self.link(), 1
        self.before_requests.append(lambda: check(self.node.json("POST", "/v1/transfers", {"link": link})["id"] == number, "another id"))
        return number

    def invitation(self):
        space = self.peer.json("POST", "/v1/spaces", {})["id"]
        return self.peer.json("POST", "/v1/invitations", {"space": space})["ticket"]

    def folder(self):
        """Returns a folder that the node can offer to its peer."""
        self.node.cli("peers", "name", "peer", self.peer.id).check_returncode()
        self.peer.cli("peers", "name", "node", self.node.id).check_returncode()
        os.mkdir(path := os.path.join(self.dir, "folder"))
        folder = self.node.json("POST", "/v1/folders", {"path": path})["id"]
        self.spaces.append(f"/v1/folders/{folder}")
        return folder

    def signal_others(self, number):
        for other in (self.peer, self.stranger):
            other.process.send_signal(number)

    def metric(self, name):
        text = self.node.ask("GET", "/metrics")[2].decode()
        return int(re.search(rf"^ghostnet_{name} (\d+)", text, re.MULTILINE).group(1))

    def prepare(self, operations):
        """Pauses the other nodes, and returns the arguments of each operation's request."""
        prepared = {operation.name: operation.prepare(self) for operation in operations}
        self.signal_others(signal.SIGSTOP)
        self.paused_at = time.monotonic()
        for step in self.before_requests:
            step()
        return prepared

    def is_late_in(self, seconds):
        """Returns true if a fixed timeout can have passed in that many seconds from now."""
        return time.monotonic() + seconds - self.paused_at > FIXED_TIMEOUT_MIN_S

    def send(self, prepared, must_wait=True):
        """Sends the requests, and returns them when all are waiting."""
        requests = {name: Request(self.node, *arguments, summary=BY_NAME[name].summary) for name, arguments in prepared.items()}
        wait_for("the connections", lambda: self.metric("api_connections") > len(requests) or any(r.outcome for r in requests.values()))
        time.sleep(0.2)  # No metric shows that a request has begun to wait.
        early = {name: request.outcome for name, request in requests.items() if request.outcome}
        check(not early or not must_wait or self.is_late_in(0), f"these requests have not waited: {early}")
        return requests

    def stop(self):
        """A call that has not ended delays the stop, or is reported as a leak by the address sanitizer."""
        self.node.stop()
        log = Path(self.node.dir + ".log").read_text()
        check("node.drain.late" not in log, f"the stop was late: {log[-2000:]}")


class Absent(str):
    """The reason why an operation cannot end in one of the five ways."""


NO_SPACE = Absent("the operation belongs to no space")
NO_TIMEOUT = Absent("the operation has no timeout")

CLOSED = "CLOSED: closed"
STREAM_CLOSED = "CLOSED: the node closed this stream because it is stopping"
TURN_CLOSED = "CLOSED: the node is stopping or has left the space. Nothing was written"
WRITE_CLOSED = "CLOSED: 1 of 2 replicas have stored the write"
WRITE_TIMEOUT = "TIMEOUT: 1 of 2 replicas have stored the write. The other members will receive it when they next sync"
INCOMPLETE = ("UNREACHABLE: this replica is incomplete, because it has never synced with a complete member, or was damaged since. "
              "Nothing was changed. Wait with 'kv space wait', or use the replica as it is with 'kv space offline'")
BATCH = {"operations": [{"key": "new", "value": "value", "if_version": 0}]}


class Operation(NamedTuple):
    """A row of the table. After a cancellation, the repeated request must have the outcome `success`."""
    name: str
    prepare: Callable  # Takes the scene, and returns the method, the target, and optionally the body and the headers.
    success: str
    timeout: str
    leave: str
    stop: str = "disconnected"  # A stopping node gives its requests 2 s, and then closes their connections.
    summary: Callable | None = None  # Returns the part of a successful response that tells the endings apart.
    is_patient: bool = False  # The timeout is fixed, and takes about 40 s.


def delayed(method, path, *more):
    return lambda s: (method, path.format(s.unsynced_space(), timeout=s.timeout), *more)


def synced(method, path, *more):
    return lambda s: (method, path.format(s.space(), timeout=s.timeout), *more)


def state_of_peer(answer):
    return next(member["state"] for member in answer["members"] if not member.get("self"))


def state_of_voters(answer):
    return next((line["status"] for line in answer["checks"] if line["name"] == "locks"), "no finding")


OPERATIONS = [
    Operation("first sync", delayed("GET", "/v1/spaces/{}/synced?timeout={timeout}"),
              success="204", timeout="TIMEOUT: this replica is incomplete, because its first sync has not finished", leave=CLOSED),
    Operation("fresh sync", synced("GET", "/v1/spaces/{}/synced?fresh=1&timeout={timeout}"),
              success="204", timeout="TIMEOUT: no member has completed a new sync with this node", leave=CLOSED),
    Operation("delayed read", delayed("GET", "/v1/kv/{}/old/key"), success="200", timeout=INCOMPLETE, leave=CLOSED),
    Operation("delayed read of several keys", delayed("POST", "/v1/spaces/{}/read", {"keys": ["old/key", "other"]}),
              success="200 1", timeout=INCOMPLETE, leave=CLOSED, summary=lambda answer: len(answer["entries"])),
    Operation("delayed listing", delayed("GET", "/v1/spaces/{}/entries"), success="200 complete", timeout="200 incomplete", leave=CLOSED,
              summary=lambda answer: "incomplete" if answer["incomplete"] else "complete"),
    Operation("delayed claim", delayed("PUT", "/v1/kv/{}/new", b"value", ABSENT), success="200", timeout=INCOMPLETE, leave=CLOSED),
    Operation("delayed batch", delayed("POST", "/v1/kv/{}", BATCH), success="200", timeout=INCOMPLETE, leave=CLOSED),
    Operation("delayed deletion of a prefix", delayed("DELETE", "/v1/kv/{}?prefix=old/"),
              success="200 1", timeout=INCOMPLETE, leave=CLOSED, summary=lambda answer: answer["deleted"]),
    # A turn skips a silent member, so these three requests succeed when their patience ends.
    Operation("turn of a claim", synced("PUT", "/v1/kv/{}/new?timeout={timeout}", b"value", ABSENT),
              success="200", timeout="200", leave=TURN_CLOSED),
    Operation("turn of a batch", synced("POST", "/v1/kv/{}?timeout={timeout}", BATCH), success="200", timeout="200", leave=TURN_CLOSED),
    Operation("latest read", synced("GET", "/v1/kv/{}/old/key?latest=1"), success="200", timeout="200", leave=TURN_CLOSED),
    Operation("replicas of a write", synced("PUT", "/v1/kv/{}/new?wait=2&timeout={timeout}", b"value", BYTES),
              success="200 2", timeout=WRITE_TIMEOUT, leave=WRITE_CLOSED, summary=lambda answer: answer["replicas"]),
    Operation("replicas of a prefix's deletion", synced("DELETE", "/v1/kv/{}?prefix=old/&wait=2&timeout={timeout}"),
              success="200", timeout=WRITE_TIMEOUT, leave=WRITE_CLOSED),
    Operation("hold", synced("PUT", "/v1/kv/{}/held?hold=1&ttl=6", b"value", BYTES),
              success="open after held", timeout=NO_TIMEOUT, stop=STREAM_CLOSED,
              leave="REFUSED: this node has no permission to write to that space. Join the space with a ticket from its owner"),
    Operation("lock", lambda s: ("POST", f"/v1/spaces/{s.voting_space()}/locks/job?timeout={s.timeout}"),
              success="open after held", stop=STREAM_CLOSED,
              timeout="TIMEOUT: the lock was not granted in time. 'kv space members' shows its holder and the voters",
              leave="CLOSED: the lock ends, because the node is stopping or has left the space"),
    Operation("rekey", synced("POST", "/v1/spaces/{}/rekey", {}), success="200 epoch 1, member", timeout="200 epoch 1, pending",
              leave=CLOSED, summary=lambda answer: f"epoch {answer['epoch']}, {state_of_peer(answer)}"),
    Operation("revocation", lambda s: ("DELETE", f"/v1/spaces/{s.space()}/writers/{s.writer}"), success="204", leave=CLOSED,
              timeout="REFUSED: the writer was not revoked, because no member is reachable and this node may lack entries of the writer. "
                      "Try again when a member is online, or use --force to discard the entries that only the writer's node has"),
    Operation("health", synced("GET", "/v1/spaces/{}/health?timeout={timeout}"), success="200 reached", timeout="200 not reached",
              leave="NOT_FOUND: this node is not a member of that space",
              summary=lambda answer: "reached" if state_of_peer(answer) == "reached" else "not reached"),
    # The doctor waits for the voter of the lock's space.
    Operation("doctor", lambda s: ("POST", "/v1/nat/test"),
              success="200 no finding", timeout="200 fail", leave="200 no finding", summary=state_of_voters),
    Operation("connect", lambda s: ("POST", f"/v1/connect?timeout={s.timeout}", {"peer": s.stranger.address}),
              success="200", leave=NO_SPACE,
              timeout="TIMEOUT: the peer does not respond at any address, and no relay for it was found. Check that the peer is running "
                      "on the same network, or try again in a minute if a relay has restarted"),
    Operation("crawl", lambda s: ("POST", f"/v1/dht/crawl?timeout={s.timeout}"),
              success="200 complete", timeout="200 timeout", leave=NO_SPACE, summary=lambda answer: answer["ended"]),
    Operation("periodic announcement", lambda s: ("PUT", "/v1/providers/name"),
              success="open after provided", timeout=NO_TIMEOUT, leave=NO_SPACE, stop=STREAM_CLOSED),
    Operation("invitation", lambda s: ("POST", "/v1/spaces", {"ticket": s.invitation()}), success="201", leave=NO_SPACE, is_patient=True,
              timeout="UNREACHABLE: cannot use the invitation of node peer: that node cannot be reached. It must be running, and in the "
                      "same network as this node"),
    Operation("offer", lambda s: ("POST", f"/v1/folders/{s.folder()}/offers", {"device": "peer"}), success="201", is_patient=True,
              timeout="UNREACHABLE: peer has not received the offer yet, because the device cannot be reached. The offer waits for the "
                      "next contact. To withdraw it, run 'ghostnet access revoke ID'",
              leave="CANCELLED: cannot offer the folder to peer: the offer was withdrawn, replaced or used meanwhile"),
    Operation("copies", lambda s: ("POST", "/v1/copies", {"link": s.link(), "timeout": s.timeout}),
              success="200 whole", timeout="200 unreachable", leave=NO_SPACE, summary=lambda answer: answer["copies"][0]["state"]),
    Operation("download", lambda s: ("GET", f"/v1/transfers/{s.transfer()}", None, LINES),
              success="result", timeout=NO_TIMEOUT, leave=NO_SPACE, stop="no last line"),
]
BY_NAME = {operation.name: operation for operation in OPERATIONS}


def operations_with(column):
    return [operation for operation in OPERATIONS if not isinstance(getattr(operation, column), Absent)]


def compare(requests, column, seconds=30, is_late=False):
    """If a slow machine has ended the waits late, the fixed timeouts can have passed, so their outcomes are correct too."""
    def differences():
        return [name for name, request in requests.items()
                if request.state != getattr(BY_NAME[name], column) and not (is_late and request.state == BY_NAME[name].timeout)]

    with contextlib.suppress(Failure):
        wait_for("the outcomes", lambda: all(requests[name].outcome for name in differences()), seconds)
    lines = [f"\n  {name}: {requests[name].state!r}, not {getattr(BY_NAME[name], column)!r}" for name in differences()]
    check(not lines, "".join(lines))
    return "the machine was slow, so timeouts were accepted too" if is_late else ""


def resume_and_compare(scene, requests):
    scene.signal_others(signal.SIGCONT)
    note = compare(requests, "success", is_late=scene.is_late_in(1))
    scene.stop()
    return note


def compare_timeouts(is_patient):
    with Swarm() as swarm:
        scene = Scene(swarm, SHORT_S)
        operations = [operation for operation in operations_with("timeout") if operation.is_patient == is_patient]
        compare(scene.send(scene.prepare(operations), must_wait=False), "timeout", 60)
        scene.stop()


@extended
def each_wait_succeeds():
    with Swarm() as swarm:
        scene = Scene(swarm, LONG_S)
        return resume_and_compare(scene, scene.send(scene.prepare(OPERATIONS)))


@extended
def each_wait_times_out():
    compare_timeouts(is_patient=False)


@extended
def each_patient_wait_times_out():
    compare_timeouts(is_patient=True)


def each_wait_is_cancelled_and_can_be_repeated():
    """A call that survived its cancellation would take the key, the lock, the epoch or the slot that its repetition needs."""
    with Swarm() as swarm:
        scene = Scene(swarm, LONG_S)
        prepared = scene.prepare(OPERATIONS)
        requests = scene.send(prepared)
        for request in requests.values():
            request.cancel()
        wait_for("the cancellations", lambda: (scene.metric("api_connections"), scene.metric("api_streams")) == (1, 0))
        if scene.is_late_in(0):
            return "SKIPPED: the machine is so slow that requests may have ended before their cancellation"
        held = prepared["hold"][1].partition("?")[0]
        wait_for("the deletion of the held key", lambda: scene.node.ask("GET", held)[0] == 404, 1)  # It would expire after 6 s.
        check(not any(t["offered_to"] for t in scene.node.json("GET", "/v1/access")["tickets"]), "the cancelled offer is still open")
        return resume_and_compare(scene, scene.send(prepared))


@extended
def each_wait_ends_when_the_node_leaves_the_space():
    with Swarm() as swarm:
        scene = Scene(swarm, LONG_S)
        requests = scene.send(scene.prepare(operations_with("leave")))
        departures = [Request(scene.node, "DELETE", path + "?force=1") for path in scene.spaces]
        wait_for("the departures", lambda: all(departure.outcome for departure in departures), 30)
        check({departure.outcome for departure in departures} == {"204"}, f"{[departure.outcome for departure in departures]}")
        note = compare(requests, "leave", is_late=scene.is_late_in(0))
        scene.stop()
        return note


@extended
def each_wait_ends_when_the_node_stops():
    with Swarm() as swarm:
        scene = Scene(swarm, LONG_S)
        requests = scene.send(scene.prepare(OPERATIONS))
        is_late = scene.is_late_in(2)
        scene.stop()
        return compare(requests, "stop", is_late=is_late)


if __name__ == "__main__":
    main(each_wait_succeeds, each_wait_times_out, each_patient_wait_times_out, each_wait_is_cancelled_and_can_be_repeated,
         each_wait_ends_when_the_node_leaves_the_space, each_wait_ends_when_the_node_stops)
