#!/usr/bin/env python3
"""counts.py [--json] [--write] - instructions that a unit of work takes, beside those of an earlier build.

Valgrind counts them, so that neither the machine nor its load matters. What a process does once is not in them: it runs twice,
and the second time does three times as much. counts.json has the figures of the build to compare with; --write replaces them.
A ratio over 1: so many times less work than then.
"""
import argparse
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator

HERE = pathlib.Path(__file__).resolve().parent
BUILD = pathlib.Path(os.environ["GN_BUILD_DIR"])
BEFORE = HERE / "counts.json"
FOLDER = pathlib.Path(tempfile.mkdtemp(prefix="gn-counts-"))
VALGRIND = ["valgrind", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=/dev/null"]
# Valgrind counts each byte of `rep stosb` and `rep movsb` as an instruction, so glibc must clear and copy with vector loops.
os.environ["GLIBC_TUNABLES"] = "glibc.cpu.x86_rep_stosb_threshold=1000000000:glibc.cpu.x86_rep_movsb_threshold=1000000000"

# Nodes are started by this: "wrapped" in its name gives them more time.
WRAPPED = FOLDER / "wrapped"
WRAPPED.write_text(f"#!/bin/sh\nexec {' '.join(VALGRIND)} --log-file={FOLDER}/%p.count {BUILD}/ghostnet \"$@\"\n", encoding="ascii")
WRAPPED.chmod(0o755)
os.environ["GN_PROGRAM"] = str(WRAPPED)
sys.path.insert(0, str(HERE.parent / "e2e"))
from libswarm import Swarm  # noqa: E402 - reads GN_PROGRAM
from libws import BINARY, WebSocket  # noqa: E402 - the path comes first


def counted(pid: int) -> int:
    """What a process that has ended took."""
    found = re.search(r"I\s+refs:\s+([\d,]+)", (FOLDER / f"{pid}.count").read_text(encoding="ascii"))
    if not found:
        sys.exit(f"valgrind counted nothing for {pid}")
    return int(found[1].replace(",", ""))


@contextlib.contextmanager
def server(taken: list[int]) -> Iterator[int]:
    """Its port; when it has ended, what it took."""
    command = [*VALGRIND, f"--log-file={FOLDER}/%p.count", str(BUILD / "conformance-server"), "--http", "127.0.0.1:0",
               "--batch", "off"]  # how large a batch is depends on time
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        port = re.search(r"127\.0\.0\.1:(\d+)", process.stdout.readline() if process.stdout else "")
        if not port:
            sys.exit("the server does not start")
        try:
            yield int(port[1])
        finally:
            process.send_signal(signal.SIGTERM)
    taken.append(counted(process.pid))


def requests(*flags: str) -> Callable[[int], int]:
    def take(count: int) -> int:
        taken: list[int] = []
        with server(taken) as port:
            told = subprocess.run(["h2load", *flags, "-n", str(count), f"http://127.0.0.1:{port}/hello"], capture_output=True, text=True, check=True)
            if f" {count} succeeded" not in told.stdout:
                sys.exit(f"h2load: {told.stdout}")
        return taken[0]
    return take


def messages(count: int) -> int:
    taken: list[int] = []
    with server(taken) as port:
        client = WebSocket(port, "/ws")
        for _ in range(count):
            client.send_frame(BINARY, b"x" * 64)
            if client.recv() != b"x" * 64:
                sys.exit("the server sent something else back")
        client.sock.close()
    return taken[0]


@contextlib.contextmanager
def nodes(taken: list[int]) -> Iterator[Swarm]:
    """Two that know each other; what both took."""
    with Swarm() as swarm:
        swarm.start(2)
        pids = [node.process.pid for node in swarm.nodes]
        yield swarm
        for node in swarm.nodes:
            node.stop()
    taken.append(sum(counted(pid) for pid in pids))


def values(count: int) -> int:
    taken: list[int] = []
    with nodes(taken) as swarm:
        for i in range(count):
            swarm.nodes[0].get(swarm.nodes[1].put(b"%0512d" % i)["key"])
    return taken[0]


def mebibytes(count: int) -> int:
    taken: list[int] = []
    with nodes(taken) as swarm:
        source, copy = FOLDER / "source", FOLDER / "copy"
        source.write_bytes(os.urandom(count << 20))
        copy.unlink(missing_ok=True)
        link = swarm.nodes[0].cli("share", str(source), "-q").stdout.decode().strip()
        swarm.nodes[1].cli("fetch", link, "-o", str(copy), "-q")
        if copy.read_bytes() != source.read_bytes():
            sys.exit("the copy is another file")
    return taken[0]


def simulated(minutes: int) -> int:
    with subprocess.Popen([WRAPPED, "sim", "run", "churn", "--nodes", "100", "--duration", f"{minutes}m", "--seed", "1"],
                          stdout=subprocess.DEVNULL) as process:
        pass
    return counted(process.pid)


WORK: dict[str, tuple[Callable[[int], int], int]] = {
    "a request over HTTP/1.1": (requests("--h1", "-c1"), 1000),
    "a request over HTTP/2, ten at once": (requests("-c1", "-m10"), 1000),
    "a WebSocket message there and back": (messages, 500),
    "a value of 512 bytes put and read, both nodes": (values, 30),
    "a MiB of a file shared and fetched, both nodes": (mebibytes, 4),
    "a simulated minute of 100 nodes, churn": (simulated, 3),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--json", action="store_true", help="a line for each figure")
    parser.add_argument("--write", metavar="COMMIT", help="this build is the one to compare with, and is this commit")
    options = parser.parse_args()
    before = json.loads(BEFORE.read_text(encoding="ascii")) if BEFORE.exists() else {"commit": "-", "counts": {}}
    counts = {}
    if not options.json:
        print(f"{'instructions for':50} {before['commit'][:12]:>13} {'this build':>13} {'ratio':>6}", flush=True)
    for name, (take, count) in WORK.items():
        counts[name] = now = round((take(3 * count) - take(count)) / (2 * count))
        if options.json:
            print(json.dumps({"bench": "counts", "system": "ghostnet", "metric": name, "value": now, "unit": "instructions"}), flush=True)
            continue
        then = before["counts"].get(name)
        print(f"{name:50} {format(then, ',') if then else 'new':>13} {now:13,} {format(then / now, '.2f') if then else '':>6}", flush=True)
    if options.write:
        BEFORE.write_text(json.dumps({"commit": options.write, "counts": counts}, indent=1) + "\n", encoding="ascii")


if __name__ == "__main__":
    try:
        main()
    finally:
        subprocess.run(["rm", "-rf", str(FOLDER)], check=False)
