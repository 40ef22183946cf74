"""Measures the time from the start of a put to the server's command, for a folder of 300 files with 3 MB on loopback.

ghostnet has a publisher and a server that runs `follow`. The rival has one etcd member, an rsync daemon, and a server that runs
`etcdctl watch -- rsync -rcz --fsync --delete`. Both sync their files before the command, but only `follow` writes a complete
new tree. The publisher's `share` precedes the put, so it has its own row. Each size of update has one round that is not counted.
"""
import argparse
import contextlib
import json
import os
import pathlib
import random
import select
import socket
import statistics
import subprocess
import sys
import time
from typing import Any, Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
from libswarm import PROGRAM, Swarm, check, wait_for  # type: ignore[import]  # noqa: E402

TOOLS = pathlib.Path(__file__).resolve().parents[2] / "build/tools/usr/bin"
FILES, FILE_BYTES = 300, 10_000
UPDATES = {"10 edited files": (10, 100), "300 rewritten files": (FILES, FILE_BYTES)}  # The changed files, and their changed bytes.


def run(*command: Any) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True, timeout=30).stdout.strip()


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def daemon(*command: Any) -> Iterator[None]:
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


class System:
    """The server's command writes a line to the FIFO `signal`."""
    put: list[Any]  # The command that stores its last argument.
    live: pathlib.Path

    def __init__(self, top: pathlib.Path, name: str) -> None:
        self.name, self.dist, self.signal = name, top / "dist", top / f"{name}.fifo"
        os.mkfifo(self.signal)
        self.fd = os.open(self.signal, os.O_RDWR)

    def prepare(self) -> str:
        return str(time.time_ns())

    def measure(self) -> dict[str, float]:
        began = time.monotonic()
        value = self.prepare()
        prepared = time.monotonic()
        with subprocess.Popen([*self.put, value], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            check(select.select([self.fd], [], [], 30)[0], f"{self.name} has not run its command")
            ended = time.monotonic()
        os.read(self.fd, 100)
        run("diff", "-r", self.dist, f"{self.live}/")
        return {"put to command": ended - prepared, "share and put to command": ended - began}


class Ghostnet(System):
    def __init__(self, swarm: Any, stack: contextlib.ExitStack) -> None:
        top = pathlib.Path(swarm.dir)
        super().__init__(top, "ghostnet")
        self.build, web = ([PROGRAM, "--data-dir", node.dir] for node in swarm.start(2))
        run(*self.build, "kv", "space", "new", "--name", "releases")
        run(*web, "kv", "space", "join", run(*self.build, "kv", "space", "invite", "releases"))
        stack.enter_context(daemon(*web, "follow", "releases/latest", top / "app", "--exec", f"echo > {self.signal}"))
        self.put, self.live, self.link = [*self.build, "kv", "put", "releases/latest"], top / "app/current", ""

    def prepare(self) -> str:
        self.link = run(*self.build, "share", self.dist, "--copy", "--since", self.link)
        return self.link

    def measure(self) -> dict[str, float]:
        times = super().measure()
        wait_for("the deletion of old versions", lambda: len(list(self.live.parent.glob("?" * 52))) <= 2)
        return times


class Rival(System):
    def __init__(self, top: pathlib.Path, stack: contextlib.ExitStack) -> None:
        super().__init__(top, "etcd+rsync")
        port, config = free_port(), top / "rsyncd.conf"
        owner = "uid = 0\ngid = 0\n" if os.geteuid() == 0 else ""
        config.write_text(f"use chroot = no\nreverse lookup = no\nlog file = {top}/rsyncd.log\n{owner}[dist]\npath = {self.dist}\n")
        stack.enter_context(daemon(TOOLS / "rsync", "--daemon", "--no-detach", "--address=127.0.0.1", f"--port={port}", f"--config={config}"))
        wait_for("rsync", lambda: is_listening(port))
        client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        stack.enter_context(daemon(TOOLS / "etcd", "--data-dir", top / "etcd", "--listen-client-urls", client, "--advertise-client-urls", client,
                                   "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"))
        etcdctl = [str(TOOLS / "etcdctl"), "--endpoints", client]
        wait_for("etcd", lambda: subprocess.run([*etcdctl, "endpoint", "health"], capture_output=True).returncode == 0, 30)
        self.put, self.live = [*etcdctl, "put", "latest"], top / "live"
        script = f"{TOOLS}/rsync -rcz --fsync --delete rsync://127.0.0.1:{port}/dist/ {self.live} && echo > {self.signal}"
        stack.enter_context(daemon(*etcdctl, "watch", "latest", "--rev", "1", "--", "sh", "-c", script))


def edit_files(dist: pathlib.Path, rng: random.Random, files: int, size: int) -> None:
    for number in rng.sample(range(FILES), files):
        path = dist / f"part{number % 10}/{number}.txt"
        path.parent.mkdir(parents=True, exist_ok=True)
        rest = path.read_text()[size:] if path.exists() else ""
        path.write_text(rng.randbytes(size // 2).hex() + rest)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--rounds", type=int, default=9)
    options, rng = parser.parse_args(), random.Random(1)
    os.environ["no_proxy"] = os.environ["NO_PROXY"] = "127.0.0.1"
    times: dict[tuple[str, str], list[float]] = {}
    with Swarm() as swarm, contextlib.ExitStack() as stack:
        top = pathlib.Path(swarm.dir)
        edit_files(top / "dist", rng, FILES, FILE_BYTES)
        systems = [Ghostnet(swarm, stack), Rival(top, stack)]
        for update, (files, size) in UPDATES.items():
            for round_number in range(options.rounds + 1):
                edit_files(top / "dist", rng, files, size)
                for system in systems[::-1] if round_number % 2 else systems:
                    for span, seconds in system.measure().items():
                        if round_number > 0:
                            times.setdefault((f"{update}, {span}", system.name), []).append(seconds * 1000)
    for (metric, name), values in sorted(times.items()):
        if options.json:
            for value in values:
                print(json.dumps({"bench": "follow", "metric": metric, "system": name, "unit": "ms", "value": round(value, 1)}))
        else:
            print(f"{metric:48} {name:11} median {statistics.median(values):5.0f} ms, from {min(values):.0f} to {max(values):.0f}")


if __name__ == "__main__":
    main()
