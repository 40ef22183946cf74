"""liblines.py - a laboratory of hosts in network namespaces, joined by the line emulator bench_lines. Requires root."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from typing import Any, Callable

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))  # Some tests there have the names of benchmarks.
from libswarm import Failure, Node  # noqa: E402 - the path comes first

BUILD = pathlib.Path(os.environ.get("GN_BUILD_DIR", "build/release")).resolve()
PROGRAM = os.path.abspath(os.environ.get("GN_PROGRAM", BUILD / "ghostnet"))
TOOLS = BUILD.parent / "tools"
LIFE_S = 600  # no command of a laboratory runs for longer

Figures = dict[tuple[str, str], float]  # by metric and unit


@dataclass(frozen=True)
class Line:
    """A host's access line. Rates are in Mbit/s, and 0 means no limit. Loss applies in both directions."""
    down: float = 0
    up: float = 0
    rtt_ms: float = 0
    queue_ms: float = 50
    up_queue_ms: float | None = None
    jitter_ms: float = 0
    loss_percent: float = 0
    burst: float = 1


def wait_for(condition: Callable[[], object], what: str, seconds: float = 30, step: float = 0.02) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"timed out after {seconds} s while waiting for {what}")
        time.sleep(step)


class Lab:
    """Each keyword names a host and its line. No route leads out of the laboratory. Leaving the `with` block ends all its processes."""

    def __init__(self, **lines: Line) -> None:
        self.lines = lines
        self.ip = {host: f"81.{61 + i}.45.1" for i, host in enumerate(lines)}
        self.namespace: dict[str, str] = {}
        self.processes: list[subprocess.Popen[str]] = []
        self.made: list[Node] = []
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="lines-"))
        self.env = {"HOME": str(self.folder), "PATH": f"{TOOLS}/usr/sbin:{TOOLS}/usr/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                    "GHOSTNET_SHA256": os.environ.get("GHOSTNET_SHA256", "")}

    def __enter__(self) -> "Lab":
        try:
            self._create()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for process in reversed(self.processes):
            if process.poll() is None:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        for node in self.made:
            node.log.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def _start(self, command: list[str], **options: Any) -> "subprocess.Popen[str]":
        process = subprocess.Popen(["timeout", "-s", "KILL", str(LIFE_S), *command], env=self.env, text=True, start_new_session=True, **options)
        self.processes.append(process)
        return process

    def _create(self) -> None:
        for host in self.lines:
            holder = self._start(["unshare", "-n", "sh", "-c", "echo $$; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            self.namespace[host] = f"/proc/{int(read_line(holder))}/ns/net"
        program = next(BUILD.rglob("bench_lines"), BUILD / "bench_lines")
        self.emulator = self._start([str(program), *(word for host in self.lines for word in (self.namespace[host], self.ip[host]))],
                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        for i, (host, line) in enumerate(self.lines.items()):
            for direction, (rate, queue) in enumerate([(line.up, line.up_queue_ms or line.queue_ms), (line.down, line.queue_ms)]):
                self._command(f"set {i} {direction} {rate} {line.rtt_ms / 2} {queue} {line.jitter_ms} {line.loss_percent} {line.burst}")
            self.run(host, "ip", "-batch", "-", input=f"link set lo up\nlink set line0 mtu 1500 txqueuelen 20000 up\n"
                     f"address add {self.ip[host]}/32 dev line0\nroute add default dev line0 congctl cubic\n")

    def _command(self, text: str) -> str:
        assert self.emulator.stdin
        print(text, file=self.emulator.stdin, flush=True)
        reply = read_line(self.emulator)
        if reply.startswith("error"):
            raise RuntimeError(f"the emulator refused '{text}': {reply}")
        return reply

    def sent(self, host: str) -> int:
        """Returns the bytes of all IP packets that the host has sent."""
        return int(self._command(f"sent {list(self.lines).index(host)}"))

    def _inside(self, host: str, command: tuple[object, ...]) -> list[str]:
        return ["nsenter", f"--net={self.namespace[host]}", *map(str, command)]

    def run(self, host: str, *command: object, check: bool = True, **options: Any) -> str:
        done = subprocess.run(self._inside(host, command), env=self.env, capture_output=True, text=True, timeout=LIFE_S, check=False, **options)
        if check and done.returncode != 0:
            raise RuntimeError(f"{command[0]} exited with {done.returncode}: {done.stderr.strip()[-300:]}")
        return str(done.stdout)

    def spawn(self, host: str, *command: object, **options: Any) -> "subprocess.Popen[str]":
        quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        return self._start(self._inside(host, command), **(quiet | options))

    def start_node(self, host: str, directory: pathlib.Path, listen: str, *options: str, wait: bool = True) -> Node:
        """Starts a node of PROGRAM in the laboratory's environment. With `wait`, returns when the node is ready."""
        def launch(_program: str, *arguments: str, stdout: int, stderr: Any, **_: Any) -> "subprocess.Popen[str]":
            return self.spawn(host, PROGRAM, *arguments, stdout=stdout, stderr=stderr)

        node = Node(self, directory.name, ["--listen", listen, *options], launcher=launch, directory=directory).start()
        try:
            return node.wait_ready() if wait else node
        except Failure as error:
            raise RuntimeError(str(error)) from None

    def wait_for_port(self, host: str, port: int) -> None:
        wait_for(lambda: f":{port} " in self.run(host, "ss", "-ltn"), f"a server on port {port}")


def read_line(process: "subprocess.Popen[str]") -> str:
    assert process.stdout
    line = process.stdout.readline()
    if not line:
        raise RuntimeError(f"{process.args!r} ended unexpectedly")
    return line.strip()
