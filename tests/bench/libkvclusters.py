"""libkvclusters.py - three members of a ghostnet space or of etcd, and the encoded requests that kv.py sends to them."""
import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys
import time
from dataclasses import dataclass
from typing import Any, Callable, Iterable, Iterator, Optional, Sequence

from liblines import BUILD, Lab, Line

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
from libswarm import Node, Swarm, check, wait_for  # type: ignore[import]  # noqa: E402

ETCD = pathlib.Path(__file__).resolve().parents[2] / "build/tools/usr/bin/etcd"
VALUE = b"v" * 64
BATCH = 4096
HOSTS = ("a", "b", "c")
CONTENDERS_START_S = 1.5  # All clients must have connected within this time.


def key_of(i: int) -> bytes:
    return b"key-%08d" % i


def http(method: str, target: str, body: bytes, fields: str = "Content-Type: application/json\r\n") -> bytes:
    return f"{method} {target} HTTP/1.1\r\n{fields}Content-Length: {len(body)}\r\n\r\n".encode() + body


@dataclass
class Result:
    """Times are in seconds. `cpu` is the client's CPU time, and `members_cpu` is the sum over the members."""
    requests: int
    seconds: float
    cpu: float
    p99: float
    slowest: float
    members_cpu: float


def cpu_seconds(processes: list[Any]) -> float:
    fields = [pathlib.Path(f"/proc/{p.pid}/stat").read_text().rsplit(")", 1)[1].split() for p in processes]
    return sum(int(f[11]) + int(f[12]) for f in fields) / os.sysconf("SC_CLK_TCK")


def disk_bytes(directory: str) -> int:
    return sum(path.stat().st_blocks * 512 for path in pathlib.Path(directory).rglob("*"))


class Cluster:
    """The client runs on the first member's host, and sends all requests to that member."""
    port: int
    data: str  # The first member's database and log.
    processes: list[Any]
    value = VALUE  # The value of `put`.

    def __init__(self, swarm: Any, lab: Optional[Lab], sync_ms: int) -> None:
        self.swarm, self.lab, self.host, self.sync_ms = swarm, lab, HOSTS[0], sync_ms

    def launch(self, *command: str, **options: Any) -> Any:
        """Starts a member on loopback. strace delays the syncs, because a preloaded library would not affect etcd."""
        delay = ["strace", "-Dfqq", "--seccomp-bpf", "-o", f"{self.swarm.dir}/syncs", "-e", "trace=fsync,fdatasync",
                 "-e", f"inject=fsync,fdatasync:delay_exit={self.sync_ms * 1000}"]
        return subprocess.Popen([*(delay if self.sync_ms else []), *command], **options)

    def put(self, i: int) -> bytes:
        raise NotImplementedError

    def get(self, i: int) -> bytes:
        raise NotImplementedError

    def batch(self, part: Sequence[int]) -> bytes:
        raise NotImplementedError

    def grpc_method(self, _operation: str) -> str:
        return "-"

    def settle(self) -> None:
        """Waits until all members have all keys."""
        raise NotImplementedError

    def prepare_contenders(self, counters: Iterable[str]) -> None:
        """Lets every member count these keys from 0, and acquire locks."""

    def contender_arguments(self, host: str) -> list[object]:
        """Returns the port of this member, and the optional arguments of bench_kv_contender."""
        raise NotImplementedError

    def count_of(self, counter: str) -> int:
        raise NotImplementedError

    def contend(self, work: str, clients: Sequence[tuple[str, str]], seconds: float) -> float:
        """Runs one bench_kv_contender for each host and name, and returns their operations per second."""
        def run_client(host: str, name: str) -> int:
            port, *optional = arguments[host]
            output = self.run(host, BUILD / "bench_kv_contender", work, port, name, began, began + seconds, *optional)
            check(output, f"a client failed during the work '{work}'")
            return int(output)

        arguments = {host: self.contender_arguments(host) for host in HOSTS}
        began = time.monotonic() + CONTENDERS_START_S
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            completed = sum(pool.map(run_client, *zip(*clients)))
        rate = completed / (time.monotonic() - began)
        self.settle()
        if work == "count":
            counted = sum(map(self.count_of, {key for _, name in clients for key in name.split(",")}))
            increments = completed * len(clients[0][1].split(","))
            check(counted == increments, f"{increments} increments have counted to {counted}")
        return rate

    def run(self, host: str, *command: object) -> str:
        if self.lab:
            return self.lab.run(host, *command, check=False)
        return subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, text=True, check=False).stdout

    def load(self, operation: str, arguments: Iterable[Any], clients: int, seconds: float = 0) -> Result:
        """Encodes one request of `operation` for each argument, and then runs bench_kv_client."""
        encode: Callable[[Any], bytes] = getattr(self, operation)
        path = pathlib.Path(self.swarm.dir, "requests")
        with path.open("wb") as file:
            for request in map(encode, arguments):
                file.write(struct.pack("=I", len(request)) + request)
            file.flush()
            os.fsync(file.fileno())  # Otherwise the members' first syncs could wait for this file.
        before = cpu_seconds(self.processes)
        output = self.run(self.host, BUILD / "bench_kv_client", self.port, self.grpc_method(operation), clients, seconds,
                          len(VALUE) if operation == "get" else 0, path)
        check(output, f"the client failed during {operation}")
        return Result(**json.loads(output), members_cpu=cpu_seconds(self.processes) - before)

    def import_keys(self, first: int, end: int, in_flight: int) -> Result:
        return self.load("batch", (range(at, min(at + BATCH, end)) for at in range(first, end, BATCH)), in_flight)


# ---- ghostnet ----

def state(node: Any, space: str) -> Any:
    return next(s for s in node.json("GET", "/v1/spaces")["spaces"] if s["id"] == space)


def port_of(node: Any) -> int:
    return int(node.api.rsplit(":", 1)[1].strip("/"))


def fields_of(node: Any) -> str:
    token = pathlib.Path(node.dir, "api.token").read_text().strip()
    return f"Host: 127.0.0.1:{port_of(node)}\r\nAuthorization: Bearer {token}\r\n"


def wait_equal(nodes: list[Any], space: str) -> None:
    wait_for("equal replicas", lambda: len({state(n, space)["mark"] for n in nodes}) == 1, 900)


def join(node: Any, owner: Any, space: str) -> None:
    node.json("POST", "/v1/spaces", {"ticket": owner.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]})


def shared_space(nodes: list[Any]) -> str:
    space: str = nodes[0].json("POST", "/v1/spaces", {})["id"]
    for node in nodes[1:]:
        join(node, nodes[0], space)
    wait_for("the members", lambda: state(nodes[0], space)["reached"] == len(nodes) - 1, 60)
    return space


class Ghostnet(Cluster):
    replicas = 2  # etcd, too, responds when two members have stored a write.

    def __init__(self, swarm: Any, lab: Optional[Lab], sync_ms: int) -> None:
        super().__init__(swarm, lab, sync_ms)
        self.nodes: list[Any] = []
        for number, host in enumerate(HOSTS):
            options = swarm.options + (["--bootstrap", self.nodes[0].address] if self.nodes else [])
            self.nodes.append(lab.start_node(host, pathlib.Path(swarm.dir, host), f"{lab.ip[host]}:4000", *options, "--no-mdns", "--no-portmap")
                              if lab else Node(swarm, number, options, launcher=self.launch).start().wait_ready(60))
        swarm.nodes += [] if lab else self.nodes
        self.space = shared_space(self.nodes)
        self.processes = [node.process for node in self.nodes]
        self.use(HOSTS[0])

    def use(self, host: str) -> None:
        """Sends the following requests to this member, and lets that member write."""
        node = self.nodes[HOSTS.index(host)]
        if host != HOSTS[0]:
            node.json("POST", "/v1/spaces", {"ticket": self.nodes[0].cli("kv", "space", "invite", self.space, "--write").stdout.decode().strip()})
        self.host, self.port, self.data = host, port_of(node), f"{node.dir}/spaces"
        self.fields = fields_of(node)

    def put(self, i: int) -> bytes:
        return http("PUT", f"/v1/kv/{self.space}/{key_of(i).decode()}?wait={self.replicas}", self.value,
                    self.fields + "Content-Type: application/octet-stream\r\n")

    def get(self, i: int) -> bytes:
        return http("GET", f"/v1/kv/{self.space}/{key_of(i).decode()}", b"", self.fields)

    def batch(self, part: Sequence[int]) -> bytes:
        body = b'{"operations":[%s]}' % b",".join(b'{"key":"%s","value":"%s"}' % (key_of(i), VALUE) for i in part)
        return http("POST", f"/v1/kv/{self.space}?wait={self.replicas}", body, self.fields + "Content-Type: application/json\r\n")

    def settle(self) -> None:
        wait_equal(self.nodes, self.space)

    def prepare_contenders(self, counters: Iterable[str]) -> None:
        for host in reversed(HOSTS):
            self.use(host)
        for counter in counters:
            check(self.nodes[0].ask("PUT", f"/v1/kv/{self.space}/{counter}", b"0", {"Content-Type": "application/octet-stream"})[0] == 200, counter)
        self.nodes[0].json("PUT", f"/v1/spaces/{self.space}/voters", {"voters": [node.id for node in self.nodes]})
        self.contend("lock", [(host, "first") for host in HOSTS], 0.5)  # New voters grant nothing for some seconds.

    def contender_arguments(self, host: str) -> list[object]:
        node = self.nodes[HOSTS.index(host)]
        return [port_of(node), self.space, fields_of(node)]

    def count_of(self, counter: str) -> int:
        return int(self.nodes[0].ask("GET", f"/v1/kv/{self.space}/{counter}")[2])


# ---- etcd ----

def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]
    return ports


def protobuf(number: int, content: bytes) -> bytes:
    """Encodes a length-delimited field."""
    head, rest = [number << 3 | 2], len(content)
    while rest >= 128:
        head.append(rest & 127 | 128)
        rest >>= 7
    return bytes((*head, rest)) + content


def grpc(message: bytes) -> bytes:
    return struct.pack(">BI", 0, len(message)) + message


class Etcd(Cluster):
    """Uses gRPC. The client talks to the leader."""

    def __init__(self, swarm: Any, lab: Optional[Lab], sync_ms: int) -> None:
        super().__init__(swarm, lab, sync_ms)
        ports = free_ports(6)
        self.ports = dict(zip(HOSTS, ports))
        peers = {host: f"http://{lab.ip[host] if lab else '127.0.0.1'}:{port}" for host, port in zip(HOSTS, ports[3:])}
        self.processes = []
        for host in HOSTS:
            url = f"http://127.0.0.1:{self.ports[host]}"
            command = [str(ETCD), "--name", host, "--data-dir", f"{swarm.dir}/{host}", "--listen-client-urls", url,
                       "--advertise-client-urls", url, "--listen-peer-urls", peers[host], "--initial-advertise-peer-urls", peers[host],
                       "--initial-cluster", ",".join(f"{h}={peers[h]}" for h in HOSTS), "--max-txn-ops", str(BATCH)]
            self.processes.append(lab.spawn(host, *command) if lab else self.launch(*command, stderr=subprocess.DEVNULL))

    def find_leader(self) -> None:
        wait_for("an etcd leader", lambda: all(self.status(host).get("leader") for host in HOSTS), 60)
        self.host = next(host for host in HOSTS if (s := self.status(host))["leader"] == s["header"]["member_id"])
        self.port, self.data = self.ports[self.host], f"{self.swarm.dir}/{self.host}"

    def use_first_as_follower(self) -> None:
        if self.host == HOSTS[0]:
            self.run(self.host, "curl", "-sf", "--noproxy", "*", "-d", json.dumps({"targetID": self.status(HOSTS[1])["header"]["member_id"]}),
                     f"http://127.0.0.1:{self.port}/v3/maintenance/transfer-leadership")
        self.use(HOSTS[0])

    def use(self, host: str) -> None:
        self.host, self.port = host, self.ports[host]

    def post(self, host: str, route: str, body: object) -> Any:
        return json.loads(self.run(host, "curl", "-sf", "-m", 10, "--noproxy", "*", "-d", json.dumps(body),
                                   f"http://127.0.0.1:{self.ports[host]}/v3/{route}") or "{}")

    def status(self, host: str) -> Any:
        return self.post(host, "maintenance/status", {})

    def contender_arguments(self, host: str) -> list[object]:
        return [self.ports[host]]

    def count_of(self, counter: str) -> int:
        entry = self.post(self.host, "kv/range", {"key": base64.b64encode(counter.encode()).decode()})["kvs"][0]
        return int(base64.b64decode(entry["value"]))

    def grpc_method(self, operation: str) -> str:
        return "/etcdserverpb.KV/" + {"put": "Put", "get": "Range", "batch": "Txn"}[operation]

    def put(self, i: int) -> bytes:
        return grpc(protobuf(1, key_of(i)) + protobuf(2, self.value))

    def get(self, i: int) -> bytes:
        return grpc(protobuf(1, key_of(i)) + b"\x38\x01")  # A serializable read uses only the local replica, as ghostnet does.

    def batch(self, part: Sequence[int]) -> bytes:
        return grpc(b"".join(protobuf(2, protobuf(2, protobuf(1, key_of(i)) + protobuf(2, VALUE))) for i in part))

    def settle(self) -> None:
        wait_for("equal replicas", lambda: len({self.status(host)["header"]["revision"] for host in HOSTS}) == 1, 900)


class EtcdGateway(Etcd):
    """Uses etcd's JSON gateway, for writes only."""
    FIELDS = "Host: 127.0.0.1\r\nContent-Type: application/json\r\n"

    def grpc_method(self, operation: str) -> str:
        return "-"

    @staticmethod
    def pair(i: int) -> bytes:
        return b'{"key":"%s","value":"%s"}' % (base64.b64encode(key_of(i)), base64.b64encode(VALUE))

    def put(self, i: int) -> bytes:
        return http("POST", "/v3/kv/put", self.pair(i), self.FIELDS)

    def batch(self, part: Sequence[int]) -> bytes:
        return http("POST", "/v3/kv/txn", b'{"success":[%s]}' % b",".join(b'{"request_put":%s}' % self.pair(i) for i in part), self.FIELDS)


SYSTEMS: dict[str, type[Cluster]] = {"ghostnet": Ghostnet, "etcd": Etcd, "etcd-json": EtcdGateway}


@contextlib.contextmanager
def start(system: str, round_trip_ms: float = 0, sync_ms: int = 0, first_line: Optional[Line] = None) -> Iterator[Any]:
    """Starts a cluster on loopback, or in a laboratory with this round-trip time between any two members. `sync_ms` is added to
    each sync on loopback. With `first_line`, the first member has that line and receives the requests, but is not the leader of etcd."""
    with Swarm(["--log-level", "warn"]) as swarm, contextlib.ExitStack() as stack:
        lines = {host: Line(rtt_ms=round_trip_ms / 2) for host in HOSTS} | ({HOSTS[0]: first_line} if first_line else {})
        lab = stack.enter_context(Lab(**lines)) if round_trip_ms else None
        cluster = SYSTEMS[system](swarm, lab, sync_ms)
        if isinstance(cluster, Etcd):
            for process in [] if lab else cluster.processes:
                stack.callback(process.wait)
                stack.callback(process.kill)
            cluster.find_leader()
            if first_line:
                cluster.use_first_as_follower()
        yield cluster
