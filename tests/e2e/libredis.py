"""libredis.py - a minimal client that keeps the type of each reply, a node that serves Redis clients, and a real Redis."""
import contextlib
import pathlib
import socket
import subprocess
from typing import Any, Iterator, Sequence

from libswarm import PATIENCE, check, wait_for

OK, QUEUED = ("+", "OK"), ("+", "QUEUED")


def encode(command: Sequence[Any]) -> bytes:
    """A string is split into words."""
    words = [w if isinstance(w, bytes) else str(w).encode() for w in (command.split() if isinstance(command, str) else command)]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


class Client:
    def __init__(self, address: str, *credentials: str) -> None:
        host, _, port = address.rpartition(":")
        self.socket = socket.socket(socket.AF_INET if host else socket.AF_UNIX)
        self.socket.settimeout(60 * PATIENCE)
        self.socket.connect((host, int(port)) if host else address)
        self.input = self.socket.makefile("rb")
        if credentials:
            self.expect(["AUTH", *credentials], OK)

    def read(self) -> Any:
        """Returns bytes, an integer, a list or None for the data types of RESP2, and (type, content) for the other types."""
        line = self.input.readline().decode()
        check(line.endswith("\r\n"), f"the connection was closed after {line!r}")
        kind, text = line[0], line[1:-2]
        if kind in "$*" and text == "-1":
            return None
        if kind == "$":
            return self.input.read(int(text) + 2)[:-2]
        if kind in "*%>~":
            items = [self.read() for _ in range(int(text) * (2 if kind == "%" else 1))]
            return items if kind == "*" else (kind, items)
        return int(text) if kind == ":" else (kind, text)

    def pipeline(self, *commands: Sequence[Any]) -> list[Any]:
        self.socket.sendall(b"".join(map(encode, commands)))
        return [self.read() for _ in commands]

    def call(self, command: Sequence[Any]) -> Any:
        return self.pipeline(command)[0]

    def expect(self, command: Sequence[Any], expected: Any) -> None:
        reply = self.call(command)
        check(reply == expected, f"{command!r:.100}: expected {expected!r:.200}, got {reply!r:.200}")

    def refuses(self, command: Sequence[Any], reason: str) -> None:
        reply = self.call(command)
        check(is_error(reply) and reason in reply[1], f"{command!r:.100}: expected an error with {reason!r}, got {reply!r:.200}")

    def scan(self, *options: Any) -> list[bytes]:
        cursor, keys = self.call(["SCAN", 0, *options])
        while cursor != b"0":
            cursor, page = self.call(["SCAN", cursor, *options])
            keys += page
        return sorted(keys)


def is_error(reply: Any) -> bool:
    return isinstance(reply, tuple) and reply[0] == "-"


def token_of(node: Any) -> str:
    return pathlib.Path(node.dir, "api.token").read_text().strip()


def serve(swarm: Any, address: str = "127.0.0.1:0", mode: str = "shared", **space: bool) -> Any:
    """Starts a node whose default space is named "app"."""
    node = swarm.start(1, ["--redis", address, "--redis-space", "app", "--redis-mode", mode])[0]
    node.space = node.json("POST", "/v1/spaces", {"name": "app", **space})["id"]
    return node


@contextlib.contextmanager
def real_redis(directory: str, *options: str) -> Iterator[Any]:
    """Runs Redis on DIRECTORY/redis.sock. Debian's redis-server is a link to a program of redis-tools, which installs no service."""
    log = pathlib.Path(directory, "redis.log")
    with subprocess.Popen(["redis-server", "--port", "0", "--bind", "127.0.0.1", "--unixsocket", f"{directory}/redis.sock", "--dir", directory,
                           "--save", "", "--logfile", str(log), *options], executable="redis-check-rdb") as process:
        try:
            wait_for("Redis", lambda: log.exists() and "ready to accept" in log.read_text().lower(), 30)
            yield process
        finally:
            process.kill()
