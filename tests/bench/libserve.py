"""HTTP and WebSocket servers as processes on one core, ours and others', and what they use."""
import json
import os
import pathlib
import socket
import statistics
import subprocess
import sys
import tempfile
import time

BUILD = pathlib.Path(os.environ["GN_BUILD_DIR"])
AS_JSON = "--json" in sys.argv
SERVER_CORE, CLIENT_CORE = "0", "1"
HELLO = "Hello, world!"


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def tree(pid):
    pids = [pid]
    for child in open(f"/proc/{pid}/task/{pid}/children").read().split():
        pids += tree(int(child))
    return pids


def cpu_of(pid: int) -> float:
    """By the process's clock, as clock_getcpuclockid(3) names it: /proc counts in steps of 10 ms."""
    return time.clock_gettime(~pid << 3 | 2)


class Server:
    """command: with {port} and {folder}; files: what lies in the folder."""

    def __init__(self, name, command, files=None):
        self.name, self.port = name, free_port()
        self.folder = tempfile.TemporaryDirectory(prefix="gn-bench-")
        fill = {"port": self.port, "folder": self.folder.name}
        for file, text in (files or {}).items():
            for key, value in fill.items():
                text = text.replace("{%s}" % key, str(value))
            pathlib.Path(self.folder.name, file).write_text(text)
        command = [str(word).format(**fill) for word in command]
        self.process = subprocess.Popen(["taskset", "-c", SERVER_CORE, *command], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        deadline = time.monotonic() + 20
        while not self.answers():
            if time.monotonic() > deadline or self.process.poll() is not None:
                sys.exit(f"{name} does not start: {' '.join(command)}")
            time.sleep(0.05)

    def answers(self):
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.port)) == 0

    def cpu(self):
        return sum(cpu_of(pid) for pid in tree(self.process.pid))

    def memory(self):
        """Resident MB of all its processes."""
        pages = sum(int(open(f"/proc/{pid}/statm").read().split()[1]) for pid in tree(self.process.pid))
        return pages * os.sysconf("SC_PAGE_SIZE") / 1e6

    def close(self):
        self.process.terminate()
        self.process.wait()
        self.folder.cleanup()


def idle_kb(server: Server, talk: list[tuple[bytes, bytes]], count: int = 1000) -> float:
    """What each of `count` connections adds to a fresh server's memory, once it has asked and has its answers. talk: what is
    sent, and what must come then."""
    def connect() -> socket.socket:
        s = socket.create_connection(("127.0.0.1", server.port))
        for ask, answer in talk:
            s.sendall(ask)
            got = b""
            while answer not in got:
                more = s.recv(65536)
                if not more:
                    sys.exit(f"{server.name}: closes after {got!r}")
                got += more
        return s
    clients = [connect()]  # what the first one costs is not the connection's
    before = server.memory()
    clients += [connect() for _ in range(count)]
    kb = (server.memory() - before) * 1000 / count
    for s in clients:
        s.close()
    return kb


def ghostnet(*flags: str) -> Server:
    return Server("ghostnet", [BUILD / "conformance-server", "--http", "127.0.0.1:{port}", *flags])


def show(bench, system, metric, values, unit):
    """The median of the rounds; as JSON each of them."""
    if AS_JSON:
        for value in values:
            print(json.dumps({"bench": bench, "system": system, "metric": metric, "value": round(value, 3), "unit": unit}), flush=True)
    else:
        print(f"{system:14} {metric:32} {statistics.median(values):12,.2f} {unit}", flush=True)
