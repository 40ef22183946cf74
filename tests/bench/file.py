"""file.py - MB/s and CPU seconds per GiB of moving one file: ghostnet (verified), nginx + curl https, scp.

Source and sink are in TMPDIR, which should be a tmpfs, with both ends on this machine. CPU seconds are those of both ends. ghostnet's hashing of the
source (`share`) is measured apart: it happens once, however often the file is fetched.
`share` is compared with the program in GN_OLD_PROGRAM, or else with this program when it hashes one leaf at a time. --no-scp omits scp.

With --mtu, ghostnet and nginx run in a new network namespace, whose loopback interface has an MTU of 1,500 bytes and a public address.
Both use segmentation offload, as they do on most network cards.

With --folder: seconds and CPU seconds of moving a folder of small files, beside rsync and tar | nc.

With --fetchers: five nodes fetch the same file at once, in turn with one alone: MB/s of all copies together, CPU seconds
per GiB of one copy, how many cores they keep busy, and what is sent for each byte that is wanted: by all, by the source.
The same as fetchers_narrow where the source's line is the limit, and not the processor.
"""
import contextlib
import filecmp
import itertools
import json
import os
import pathlib
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time

from libtable import better, gain

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
import libswarm  # noqa: E402

args = [a for a in sys.argv[1:] if not a.startswith("--")]
AS_JSON = "--json" in sys.argv
FOLDER = "--folder" in sys.argv
FETCHERS = "--fetchers" in sys.argv
MTU = "--mtu" in sys.argv
HOST = "81.61.45.1" if MTU else "127.0.0.1"
MIB = int(args[0]) if args and not FOLDER else 256 if FETCHERS else 1024
FILES = int(args[0]) if args else 10000
RUNS = int(args[1]) if len(args) > 1 else 3
TICK = os.sysconf("SC_CLK_TCK")
NARROW = 50_000_000  # bytes a second


def cpu_of(pid):
    fields = open(f"/proc/{pid}/stat").read().rsplit(")", 1)[1].split()
    return sum(int(x) for x in fields[11:15]) / TICK  # with ended children


def children_of(pid):
    return [int(p) for p in open(f"/proc/{pid}/task/{pid}/children").read().split()]


def tree_cpu(pid):
    """The time of a child that exits moves to its parent, so the reading is then repeated."""
    while True:
        children = children_of(pid)
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return cpu_of(pid) + sum(tree_cpu(child) for child in children)


def timed(command, pids, **options):
    """Wall and CPU seconds of a command plus what the servers used meanwhile."""
    before = sum(tree_cpu(p) for p in pids)
    start = os.times()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL, **options)
    end = os.times()
    own = end.children_user + end.children_system - start.children_user - start.children_system
    return end.elapsed - start.elapsed, own + sum(tree_cpu(p) for p in pids) - before


def same(a, b):
    if a.is_dir():
        if subprocess.run(["diff", "-r", a, b]).returncode != 0:
            sys.exit(f"{b} is not the same as {a}")
        shutil.rmtree(b)
        return
    if not filecmp.cmp(a, b, shallow=False):
        sys.exit(f"{b} is not the same as {a}")
    os.unlink(b)


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def timed_share(node, source):
    """Returns the link, and the elapsed and CPU seconds."""
    before, began = cpu_of(node.process.pid), time.monotonic()
    link = node.json("POST", "/v1/files", {"path": str(source)})["link"]
    return link, (time.monotonic() - began, cpu_of(node.process.pid) - before)


def baseline_share(source):
    old = os.environ.get("GN_OLD_PROGRAM")
    with libswarm.Swarm() as swarm:
        node = libswarm.Node(swarm, 0, env=None if old else os.environ | {"GHOSTNET_SHA256": "nettle"},
                             launcher=lambda program, *words, **options: libswarm.launch_here(old or program, *words, **options))
        return {"old ghostnet" if old else "one leaf at a time": timed_share(node.start().wait_ready(), source)[1]}


class Ghostnet:
    name = "ghostnet"

    def __init__(self, folder, source):
        self.source = source
        self.swarm = libswarm.Swarm()
        self.a, self.b = self.swarm.start(2, ["--log-level", "warn", "--listen", f"{HOST}:0", "--no-mdns", "--no-portmap"])
        self.link, self.share = timed_share(self.a, source)
        self.sink = folder / "ghostnet.out"

    def run(self):
        took = timed([libswarm.PROGRAM, "fetch", self.link, "-o", str(self.sink), "-q", "--data-dir", self.b.dir],
                     [self.a.process.pid, self.b.process.pid])
        same(self.source, self.sink)
        root = self.link.split(":")[1].split("?")[0]
        self.b.ask("DELETE", f"/v1/files/{root}")
        return took

    def close(self):
        self.swarm.__exit__()


class Nginx:
    name = "nginx+curl https"

    def __init__(self, folder, source):
        self.source, self.sink = source, folder / "nginx.out"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days",
                        "2", "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", folder / "key.pem",
                        "-out", folder / "cert.pem"], check=True, stderr=subprocess.DEVNULL)
        port = free_port()
        conf = folder / "nginx.conf"
        conf.write_text(f"""
daemon off; worker_processes 1; pid {folder}/nginx.pid; error_log stderr; user root;
events {{ worker_connections 64; }}
http {{ access_log off; sendfile on; client_body_temp_path {folder}/t1; proxy_temp_path {folder}/t2;
  fastcgi_temp_path {folder}/t3; uwsgi_temp_path {folder}/t4; scgi_temp_path {folder}/t5;
  server {{ listen 127.0.0.1:{port} ssl; ssl_certificate {folder}/cert.pem; ssl_certificate_key {folder}/key.pem;
    root {source.parent}; }} }}
""")
        self.server = subprocess.Popen(["nginx", "-e", "stderr", "-c", str(conf)], stderr=subprocess.DEVNULL)
        self.url = f"https://127.0.0.1:{port}/{source.name}"
        self.cert = folder / "cert.pem"
        libswarm.wait_for("nginx", lambda: subprocess.run(
            ["curl", "-sI", "--cacert", self.cert, self.url], stdout=subprocess.DEVNULL).returncode == 0)

    def run(self):
        took = timed(["curl", "-s", "--fail", "--cacert", self.cert, "-o", self.sink, self.url], [self.server.pid])
        same(self.source, self.sink)
        return took

    def close(self):
        self.server.terminate()
        self.server.wait()


class Scp:
    name = "scp"

    def __init__(self, folder, source):
        self.source, self.sink, self.folder = source, folder / "scp.out", folder
        for key in ("host", "user"):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / key], check=True)
        shutil.copy(folder / "user.pub", folder / "authorized")
        os.makedirs("/run/sshd", exist_ok=True)
        self.port = free_port()
        self.server = subprocess.Popen(
            ["/usr/sbin/sshd", "-D", "-e", "-f", "/dev/null", "-h", folder / "host", "-o", f"Port={self.port}", "-o",
             "ListenAddress=127.0.0.1", "-o", f"AuthorizedKeysFile={folder}/authorized", "-o", "StrictModes=no", "-o",
             "PidFile=none", "-o", "PermitRootLogin=yes", "-o", "Subsystem=sftp internal-sftp"], stderr=subprocess.DEVNULL)
        self.command = ["scp", "-q", "-P", str(self.port), "-i", folder / "user", "-o", "StrictHostKeyChecking=no", "-o",
                        "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR"]
        libswarm.wait_for("sshd", lambda: subprocess.run(
            self.command + [f"127.0.0.1:{folder}/authorized", folder / "probe"], stderr=subprocess.DEVNULL).returncode == 0)

    def run(self):
        took = timed(self.command + [f"127.0.0.1:{self.source}", self.sink], [self.server.pid])
        same(self.source, self.sink)
        return took

    def close(self):
        self.server.terminate()
        self.server.wait()


class Rsync:
    name = "rsync"

    def __init__(self, folder, source):
        self.source, self.sink, port = source, folder / "rsync.out", free_port()
        conf = folder / "rsync.conf"
        conf.write_text(f"use chroot = no\n[src]\npath = {source}\nuid = {os.getuid()}\ngid = {os.getgid()}\n")
        self.server = subprocess.Popen(["rsync", "--daemon", "--no-detach", f"--config={conf}", f"--port={port}",
                                        "--address=127.0.0.1"])
        self.url = f"rsync://127.0.0.1:{port}/src/"
        libswarm.wait_for("rsync", lambda: subprocess.run(
            ["rsync", "-q", self.url], stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL).returncode == 0)

    def run(self):
        took = timed(["rsync", "-a", self.url, self.sink], [self.server.pid])
        same(self.source, self.sink)
        return took

    def close(self):
        self.server.terminate()
        self.server.wait()


class TarNc:
    name = "tar | nc"

    def __init__(self, folder, source):
        self.source, self.sink = source, folder / "tar.out"

    def run(self):
        self.sink.mkdir()
        port = free_port()
        took = timed(["bash", "-c", f"nc -l 127.0.0.1 {port} | tar x -C '{self.sink}' & "
                      f"until tar c -C '{self.source}' . 2>/dev/null | nc -N 127.0.0.1 {port}; do :; done; wait"], [])
        same(self.source, self.sink)
        return took

    def close(self):
        pass


def bytes_sent(node):
    metrics = node.ask("GET", "/metrics")[2].decode()
    return int(re.search(r'^ghostnet_file_bytes_total\{direction="out"\} (\d+)', metrics, re.M)[1])


def fetch_together(folder, source, count, up):
    """Figures of `count` new nodes that fetch the file from one at the same time, which sends `up` bytes a second; 0: any."""
    with libswarm.Swarm() as swarm:
        nodes = swarm.start(1 + count, ["--log-level", "warn"])
        if up:
            nodes[0].json("POST", "/v1/limits", {"name": "up", "value": str(up)})
        link = nodes[0].json("POST", "/v1/files", {"path": str(source)})["link"]
        before, began = sum(cpu_of(n.process.pid) for n in nodes), time.monotonic()
        sinks = [folder / f"copy{i}" for i in range(count)]
        fetches = [subprocess.Popen([libswarm.PROGRAM, "fetch", link, "-o", str(sink), "-q", "--data-dir", node.dir],
                                    stdout=subprocess.DEVNULL) for node, sink in zip(nodes[1:], sinks)]
        if any([f.wait() for f in fetches]):
            sys.exit("a fetch has failed")
        wall, cpu = time.monotonic() - began, sum(cpu_of(n.process.pid) for n in nodes) - before
        sent = [bytes_sent(n) for n in nodes]
        for sink in sinks:
            same(source, sink)
    copies = count * MIB
    return {"throughput": (copies * 1.048576 / wall, "MB/s"), "cpu": (cpu * 1024 / copies, "CPU-s/GiB"),
            "cores": (cpu / wall, "cores"), "sent": (sum(sent) / copies / (1 << 20), "x"),
            "from_source": (sent[0] / copies / (1 << 20), "x")}


def run_fetchers(folder, source):
    runs = {}
    for turn in range(RUNS + 1):
        for (name, up), count in itertools.product((("fetchers", 0), ("fetchers_narrow", NARROW)), (1, 5)):
            if up and turn == 0:
                continue
            for metric, (value, unit) in fetch_together(folder, source, count, up).items():
                if turn > 0:
                    system = "ghostnet" if count > 1 else "one alone"  # which the table shows as a peer
                    runs.setdefault((system, f"{name}_{metric}", unit), []).append(value)
    print_rows([(system, metric, values, unit) for (system, metric, unit), values in runs.items()])
    if not AS_JSON:
        print(f"{MIB} MiB to five nodes at once, beside one alone, median of {RUNS} runs after a warm-up")


def make_source(folder):
    if FOLDER:
        source = folder / "source"
        source.mkdir()
        for i in range(FILES):
            (source / f"file-{i:05}").write_bytes(os.urandom(1024))
        return source
    source = folder / "source.bin"
    with open(source, "wb") as f:
        pool = os.urandom(2 << 20)
        for i in range(MIB):
            f.write(pool[i:i + (1 << 20)])
    return source


def main():
    if MTU and "--in-namespace" not in sys.argv:
        os.execvp("unshare", ["unshare", "-rn" if os.geteuid() else "-n", "sh", "-c",
                              f'ip link set lo mtu 1500 up && ip address add {HOST}/32 dev lo && exec "$@" --in-namespace',
                              "sh", sys.executable, *sys.argv])
    folder = pathlib.Path(tempfile.mkdtemp(prefix="gn-bench-"))
    systems = []
    try:
        source = make_source(folder)
        if FETCHERS:
            run_fetchers(folder, source)
            return
        peers = (Rsync, TarNc) if FOLDER else (Nginx,) if MTU or "--no-scp" in sys.argv else (Nginx, Scp)
        for kind in Ghostnet, *peers:
            systems.append(kind(folder, source))
        runs = {s.name: [] for s in systems}
        for turn in range(RUNS + 1):
            for s in systems:
                took = s.run()
                if turn > 0:  # the first is a warm-up
                    runs[s.name].append(took)
        report(runs, {} if MTU else {"ghostnet": systems[0].share} | baseline_share(source))
    finally:
        for s in systems:
            s.close()
        shutil.rmtree(folder, ignore_errors=True)


def report(runs, shares):
    rows = []
    for name, took in runs.items() if FOLDER else ():
        rows.append((name, "folder_time", [wall for wall, _ in took], "s"))
        rows.append((name, "folder_cpu", [cpu for _, cpu in took], "CPU-s"))
    for name, took in () if FOLDER else runs.items():
        rows.append((name, "throughput", [MIB * 1.048576 / wall for wall, _ in took], "MB/s"))
        rows.append((name, "cpu", [cpu * 1024 / MIB for _, cpu in took], "CPU-s/GiB"))
    for name, (wall, cpu) in shares.items():
        if FOLDER:
            rows.append((name, "folder_share", [wall], "s"))
        else:
            rows.append((name, "share", [MIB * 1.048576 / wall], "MB/s"))
            rows.append((name, "share_cpu", [cpu * 1024 / MIB], "CPU-s/GiB"))
    print_rows([(name, "mtu1500_" * MTU + metric, values, unit) for name, metric, values, unit in rows])
    if not AS_JSON:
        what = f"{FILES} files of 1 KiB" if FOLDER else f"{MIB} MiB"
        print(f"{what}, median of {RUNS} runs after a warm-up; ghostnet verifies content, the others do not")


def print_rows(rows):
    for name, metric, values, unit in rows:
        if AS_JSON:  # each round
            for value in values:
                print(json.dumps({"bench": "file", "system": name, "metric": metric, "value": round(value, 3), "unit": unit}))
        else:
            own = next(row[2] for row in rows if row[:2] == ("ghostnet", metric))
            ratio = name != "ghostnet" and gain(better(metric, unit), statistics.median(own), statistics.median(values))
            print(f"{name:18} {metric:28} {statistics.median(values):9.2f} {unit}" + (f" (ghostnet's ratio: {ratio:.2f})" if ratio else ""))


main()
