#!/usr/bin/env python3
"""streams.py - a forwarded TCP port through ghostnet, ssh -L and hyperdht, on loopback and on an emulated line. Requires root.

All programs run in network namespaces without a route to the outside. The table shows medians. A ratio above 1 means that ghostnet is
better than the best peer. With --json, each measurement is printed as one line instead."""
import argparse
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import time
from typing import Any, Callable

from liblines import PROGRAM, TOOLS, Lab, Line, read_line
from libtable import rows_of

HERE = pathlib.Path(__file__).resolve().parent
TARGET_PORT, FORWARD_PORT = 7000, 7001
LINES = {"loopback": None, "40ms": Line(100, 100, 40, 100)}

Process = subprocess.Popen[str]
Figures = dict[tuple[str, str], float]  # The key is the metric and its unit.


class Site:
    """The hosts of one measurement. On loopback, one host has all roles."""

    def __init__(self, lab: Lab) -> None:
        self.lab, self.folder = lab, lab.folder
        self.is_loopback = len(lab.lines) == 1
        self.server, self.client, self.third = ("a", "a", "a") if self.is_loopback else ("a", "b", "c")
        self.ip = {"a": "127.0.0.1"} if self.is_loopback else lab.ip

    def load(self, role: str, seconds: float, direct: bool = False) -> Process:
        address = (self.ip[self.server], TARGET_PORT) if direct else ("127.0.0.1", FORWARD_PORT)
        return self.lab.spawn(self.client, sys.executable, HERE / "libstreamload.py", role, *address, seconds, stdout=subprocess.PIPE, stderr=None)

    def result(self, role: str, seconds: float, direct: bool = False) -> float:
        return float(read_line(self.load(role, seconds, direct)))


# Each system starts its server, and returns the server's process and a function that starts the client.
Started = tuple[Process, Callable[[], Process]]


def ghostnet(site: Site) -> Started:
    def start(name: str, host: str, port: int, settings: str) -> Process:
        (site.folder / name).mkdir(mode=0o700, exist_ok=True)
        (site.folder / name / "config.ini").write_text(settings)
        return site.lab.start_node(host, site.folder / name, f"{site.ip[host]}:{port}", "--no-mdns", "--no-portmap", wait=False).process

    def id_of(node: Process) -> str:
        return read_line(node).split()[1].removeprefix("id=")

    first = start("client", site.client, 4748, "")  # This run only creates the client's identity.
    client_id = id_of(first)
    first.terminate()
    first.wait()
    server = start("server", site.server, 4747, f"[expose]\nservice = load {TARGET_PORT} allow={client_id}\n")
    address = f"{id_of(server)}@{site.ip[site.server]}:4747"
    return server, lambda: start("client", site.client, 4748, f"[forward]\nport = {FORWARD_PORT} {address} load\n")


def ssh(site: Site) -> Started:
    """Uses AES-GCM, which is OpenSSH's fastest cipher, and the key exchange that ghostnet uses."""
    folder, host = site.folder, site.ip[site.server]
    for key in ("host", "user"):
        site.lab.run(site.server, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / key)
    (folder / "known").write_text(f"{host} {(folder / 'host.pub').read_text()}")
    (folder / "sshd.conf").write_text(f"ListenAddress {host}:22\nHostKey {folder}/host\nPidFile none\nUsePAM no\nStrictModes no\n"
                                      f"AuthorizedKeysFile {folder}/user.pub\nPasswordAuthentication no\n")
    # sshd needs /run/sshd and a user of its own. It gets both in a private mount namespace.
    (folder / "passwd").write_text(f"root:*:0:0::{folder}:/bin/sh\nsshd:*:65534:65534::/run/sshd:/bin/false\n")
    server = site.lab.spawn(site.server, "unshare", "-m", "sh", "-c", "mount -t tmpfs -o mode=755 tmpfs /run && mkdir /run/sshd && "
                            f"mount --bind {folder}/passwd /etc/passwd && exec {TOOLS}/usr/sbin/sshd -D -f {folder}/sshd.conf")
    site.lab.wait_for_port(site.server, 22)
    return server, lambda: site.lab.spawn(
        site.client, "ssh", "-F", "none", "-N", "-i", folder / "user", "-o", f"UserKnownHostsFile={folder}/known", "-o", "BatchMode=yes",
        "-o", "KexAlgorithms=curve25519-sha256", "-c", "aes128-gcm@openssh.com", "-L", f"{FORWARD_PORT}:127.0.0.1:{TARGET_PORT}", f"root@{host}")


def hyperdht(site: Site) -> Started:
    def start(role: str, host: str, port: int) -> Process:
        return site.lab.spawn(host, "env", f"NODE_PATH={TOOLS}/hyperdht/node_modules", "node", HERE / "peer_hyperdht.js", role,
                              site.ip[site.third], site.ip[host], port, stdout=subprocess.PIPE, stderr=None)

    read_line(start("bootstrap", site.third, 0))
    server = start("server", site.server, TARGET_PORT)
    read_line(server)
    return server, lambda: start("client", site.client, FORWARD_PORT)


SYSTEMS = {"ghostnet": ghostnet, "ssh -L": ssh, "hyperdht": hyperdht}


def cpu_seconds(pid: int) -> float:
    """Returns the processor time of all threads of a process and of its descendants."""
    total = 0.0
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            total += int((task / "schedstat").read_text().split()[0]) / 1e9
            total += sum(cpu_seconds(int(child)) for child in (task / "children").read_text().split())
    return total


def round_trip_beside_fetch(site: Site) -> float:
    """Returns the round trip time of a stream while the client fetches a file from the server."""
    (site.folder / "file").write_bytes(os.urandom(64 << 20))
    link = site.lab.run(site.server, PROGRAM, "share", site.folder / "file", "--data-dir", site.folder / "server").strip()
    fetch = site.lab.spawn(site.client, PROGRAM, "fetch", link, "-o", site.folder / "copy", "--data-dir", site.folder / "client")
    time.sleep(1)
    loaded = site.result("round_trip", 2)
    if fetch.poll() is not None:
        raise RuntimeError("the fetch ended before the measurement did")
    return loaded


def measure(site: Site, system: str) -> Figures:
    site.lab.spawn(site.server, sys.executable, HERE / "libstreamload.py", "serve", "0.0.0.0", TARGET_PORT)
    site.lab.wait_for_port(site.server, TARGET_PORT)
    server, start_client = SYSTEMS[system](site)
    waiting = site.load("await_echo", 20)
    read_line(waiting)
    began, client = time.monotonic(), start_client()
    figures = {("first byte after starting the client", "ms"): (float(read_line(waiting)) - began) * 1000}

    short, long = (0.5, 2) if site.is_loopback else (1, 3)
    direct = site.result("round_trip", 0.5, direct=True)
    figures["added latency", "ms"] = site.result("round_trip", short) - direct
    figures["first byte of a new connection", "ms"] = site.result("first_byte", short)

    used, emulated = cpu_seconds(server.pid) + cpu_seconds(client.pid), cpu_seconds(site.lab.emulator.pid)
    received = site.result("download", long) / 1e6
    figures["throughput", "MB/s"] = received / long
    used = cpu_seconds(server.pid) + cpu_seconds(client.pid) - used
    figures["throughput per CPU second", "MB/s"] = received / used
    if not site.is_loopback:  # The kernel runs most of TCP in the time of the emulator, which delivers the packets.
        figures["the same, with the emulator's time", "MB/s"] = received / (used + cpu_seconds(site.lab.emulator.pid) - emulated)

    download = site.load("download", long + 0.5)
    time.sleep(1)
    figures["added latency beside a busy stream", "ms"] = site.result("round_trip", long - 1) - direct
    read_line(download)
    if system == "ghostnet" and not site.is_loopback:
        figures["added latency beside a file download", "ms"] = round_trip_beside_fetch(site) - direct
    return figures


def print_table(figures: list[dict[str, Any]]) -> None:
    print(f"{'':48} {'unit':4} " + "".join(f"{system:>10}" for system in SYSTEMS) + f"{'ratio':>7}")
    for row in rows_of(figures):
        medians = {"ghostnet": row["median"], **row.get("peers", {})}
        cells = "".join(f"{medians[system]:10.{3 if medians[system] < 10 else 1}f}" if system in medians else f"{'':10}" for system in SYSTEMS)
        print(f"{row['row'].removeprefix('streams '):48} {row['unit']:4} {cells}" + (f"{row['ratio']:7.2f}" if row["ratio"] else ""))


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench streams", description=__doc__)
    parser.add_argument("lines", nargs="*", metavar="LINE", help="loopback or 40ms (default: both)")
    parser.add_argument("--rounds", type=int, default=1, help="how often each row is measured (default: 1)")
    parser.add_argument("--system", action="append", choices=SYSTEMS, help="measure only this program; may be repeated")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    for name in set(arguments.lines) - LINES.keys():
        parser.error(f"there is no line named '{name}'")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    figures = []
    for name in arguments.lines or LINES:
        line = LINES[name]
        for system in (arguments.system or [*SYSTEMS]) * arguments.rounds:
            print(f"{name}: {system}", file=sys.stderr, flush=True)
            with Lab(a=Line(), b=line, c=Line()) if line else Lab(a=Line()) as lab:
                for (metric, unit), value in measure(Site(lab), system).items():
                    figures.append({"bench": "streams", "metric": f"{name}: {metric}", "system": system, "unit": unit, "value": round(value, 4)})
    if arguments.json:
        print("\n".join(map(json.dumps, figures)))
    else:
        print_table(figures)


if __name__ == "__main__":
    main()
