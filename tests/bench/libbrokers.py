"""libbrokers.py - a NATS cluster, and clients that use plain sockets to publish and subscribe on NATS or ghostnet."""
import abc
import concurrent.futures
import contextlib
import json
import pathlib
import socket
import statistics
import subprocess
import time
from typing import Any

from libswarm import check, wait_for

MARK = b"~"  # Each payload has this byte once, and neither protocol uses it.


def start(cleanup: contextlib.ExitStack, *command: str, **options: Any) -> int:
    process = cleanup.enter_context(subprocess.Popen(command, **options))
    cleanup.callback(process.terminate)
    return process.pid


def read_until(client: socket.socket, end: bytes) -> bytes:
    text = b""
    while end not in text:
        data = client.recv(65536)
        check(data, f"a server has closed the connection after {text!r}")
        text += data
    return text


def receive(client: socket.socket, messages: int) -> None:
    while messages > 0:
        try:
            data = client.recv(1 << 20)
        except TimeoutError:
            raise TimeoutError(f"the subscriber of {client.getpeername()} still lacks {messages} messages") from None
        check(data, "a server has closed a subscription")
        messages -= data.count(MARK)


class Cluster(abc.ABC):
    """Each server has one subscriber."""
    pids: list[int]
    subscribers: list[socket.socket]

    @abc.abstractmethod
    def connect(self, server: int) -> socket.socket:
        ...

    @abc.abstractmethod
    def publish(self, client: socket.socket, payload: bytes, count: int) -> None:
        """Returns when the server has accepted the messages."""

    def send(self, server: int, payload: bytes, count: int, per_reply: int) -> None:
        with self.connect(server) as client:
            for _ in range(count // per_reply):
                self.publish(client, payload, per_reply)

    def burst(self, payload: bytes, messages: int, publishers: int, awaits_each: bool = False) -> None:
        count = messages // publishers
        with concurrent.futures.ThreadPoolExecutor(len(self.subscribers) + publishers) as pool:
            jobs = [pool.submit(self.send, server, payload, count, 1 if awaits_each else count) for server in range(publishers)]
            for job in jobs + [pool.submit(receive, client, messages) for client in self.subscribers]:
                job.result()

    def trickle(self, payload: bytes, messages: int, per_second: int) -> float:
        """Returns the median time in milliseconds until all subscribers have a message."""
        delays = []
        with self.connect(0) as client:
            for _ in range(messages):
                time.sleep(1 / per_second)
                began = time.monotonic()
                self.publish(client, payload, 1)
                for subscriber in self.subscribers:
                    receive(subscriber, 1)
                delays.append(time.monotonic() - began)
        return statistics.median(delays) * 1000


class HttpCluster(Cluster):
    def __init__(self, cleanup: contextlib.ExitStack, nodes: list[Any], path: str) -> None:
        self.nodes, self.path = nodes, path.encode()
        self.pids = [node.process.pid for node in nodes]
        self.subscribers = [cleanup.enter_context(self.connect(server)) for server in range(len(nodes))]
        for client in self.subscribers:
            client.sendall(b"GET %s HTTP/1.1\r\nHost: localhost\r\nAccept: application/x-ndjson\r\n\r\n" % self.path)

    def connect(self, server: int) -> socket.socket:
        client = socket.socket(socket.AF_UNIX)
        client.settimeout(60)
        client.connect(f"{self.nodes[server].dir}/api.sock")
        return client

    def publish(self, client: socket.socket, payload: bytes, count: int) -> None:
        lines_max = 65536 // (len(payload) + 1)
        for first in range(0, count, lines_max):
            path, body = (self.path, payload) if count == 1 else (self.path + b"/lines", (payload + b"\n") * min(lines_max, count - first))
            client.sendall(b"POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/octet-stream\r\nContent-Length: %d\r\n\r\n%s"
                           % (path, len(body), body))
            response = read_until(client, b"}")
            check(b"HTTP/1.1 200" in response, response)


def tls_settings(directory: str) -> str:
    certificate, key = f"{directory}/nats.crt", f"{directory}/nats.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=bench",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key], check=True, capture_output=True)
    return f'tls {{cert_file: "{certificate}", key_file: "{key}", ca_file: "{certificate}", timeout: 10}}'


class NatsCluster(Cluster):
    def __init__(self, cleanup: contextlib.ExitStack, directory: str, count: int, has_tls_routes: bool) -> None:
        self.pids, self.subscribers = [], []
        self.ports: list[int] = []
        routes: list[str] = []  # NATS retries only the routes that its settings name.
        tls, config = tls_settings(directory) if has_tls_routes else "", pathlib.Path(directory, "nats.conf")
        for server in range(count):
            config.write_text(f'listen: "127.0.0.1:-1"\nping_interval: "1h"\n'
                              f'cluster {{\nname: bench\nlisten: "127.0.0.1:-1"\n{tls}\nroutes: {json.dumps(routes)}\n}}\n')
            self.pids.append(start(cleanup, "/usr/sbin/nats-server", "-c", str(config), "--ports_file_dir", directory, stderr=subprocess.DEVNULL))
            path = pathlib.Path(directory, f"nats-server_{self.pids[-1]}.ports")
            wait_for("NATS", lambda path=path: path.exists() and path.stat().st_size > 0)
            ports = json.loads(path.read_text())
            routes.append(ports["cluster"][0])
            self.ports.append(int(ports["nats"][0].split(":")[-1]))
            self.subscribers.append(cleanup.enter_context(self.connect(server)))
            self.subscribers[-1].sendall(b"SUB bench 1\r\n")

    def connect(self, server: int) -> socket.socket:
        client = socket.create_connection(("127.0.0.1", self.ports[server]), 60)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client.sendall(b'CONNECT {"verbose":false}\r\n')
        return client

    def publish(self, client: socket.socket, payload: bytes, count: int) -> None:
        client.sendall(b"PUB bench %d\r\n%s\r\n" % (len(payload), payload) * count + b"PING\r\n")
        read_until(client, b"PONG\r\n")
