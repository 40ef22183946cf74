"""Measures a replicated space and etcd, each with three members on loopback that sync every commit to the same disk.

    ./dev bench kv [--json] [--keys N] [--seconds S] [--idle S] [--only ghostnet|etcd] [ROW...]

Rows: import, single, sync (the default), and idle. Keys have 12 bytes and values have 64 bytes. The data is stored below
TMPDIR. One Python client drives both systems over HTTP with JSON, which for etcd is its gRPC gateway. The requests of an
import are encoded before the clock starts, and CPU times are the sum over the members. etcd acknowledges a
write that two members have stored, so ghostnet is measured with wait=2. Its default, one replica, is shown separately.
Both systems get batches of 4,096 keys, one at a time, and etcd also gets batches of 128 keys, which is its default limit."""
import argparse
import asyncio
import base64
import contextlib
import json
import os
import pathlib
import socket
import subprocess
import sys
import time
import urllib.request
from typing import Any, Callable, Iterator, Union

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
from libswarm import Swarm, check, wait_for  # type: ignore[import]  # noqa: E402

ETCD = pathlib.Path(__file__).resolve().parents[2] / "build/tools/usr/bin/etcd"
VALUE = "v" * 64
BATCH = 4096
IMPORT_KEYS, SYNC_KEYS = 200000, 1000000
Report = Callable[[str, float, str], None]
Address = Union[str, int]  # The path of a Unix socket, or a TCP port on loopback.


def key_of(i: int) -> str:
    return f"key-{i:08}"


def parts_of(keys: int, size: int) -> list[range]:
    return [range(at, min(at + size, keys)) for at in range(0, keys, size)]


def http(method: str, target: str, body: str, media: str = "application/json") -> bytes:
    return f"{method} {target} HTTP/1.1\r\nHost: localhost\r\nContent-Type: {media}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


async def send_all(address: Address, requests: Iterator[bytes], until: float) -> int:
    reader, writer = await (asyncio.open_unix_connection(address) if isinstance(address, str) else
                            asyncio.open_connection("127.0.0.1", address))
    sent = 0
    for request in requests:
        writer.write(request)
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        check(b" 200 " in head[:20], f"a write failed: {head!r}")
        if b"content-length:" in head:
            await reader.readexactly(int(head.split(b"content-length:")[1].split(b"\r\n")[0]))
        else:
            while size := int(await reader.readline(), 16):
                await reader.readexactly(size + 2)
            await reader.readline()
        sent += 1
        if time.monotonic() > until:
            break
    writer.close()
    return sent


def request_rate(address: Address, requests: Iterator[bytes], clients: int, seconds: float) -> float:
    """Returns the requests per second of `clients` connections that share `requests`, for at most `seconds`."""
    began = time.monotonic()

    async def run() -> int:
        return sum(await asyncio.gather(*(send_all(address, requests, began + seconds) for _ in range(clients))))
    return asyncio.run(run()) / (time.monotonic() - began)


def cpu_seconds(processes: list[Any]) -> float:
    fields = [pathlib.Path(f"/proc/{p.pid}/stat").read_text().rsplit(")", 1)[1].split() for p in processes]
    return sum(int(f[11]) + int(f[12]) for f in fields) / os.sysconf("SC_CLK_TCK")


def measure_single(report: Report, label: str, address: Address, processes: list[Any], request_of: Callable[[int], bytes],
                   seconds: float) -> None:
    numbers = iter(range(10**8))
    for clients in (1, 64):
        first, cpu = next(numbers), cpu_seconds(processes)
        report(f"{label}, {clients} client{'s' * (clients > 1)}", request_rate(address, map(request_of, numbers), clients, seconds), "1/s")
        report(f"{label}, {clients} client{'s' * (clients > 1)}, CPU per write", (cpu_seconds(processes) - cpu) * 1e6 / (next(numbers) - first), "us")


# ---- ghostnet ----

def state(node: Any, space: str) -> Any:
    return next(s for s in node.json("GET", "/v1/spaces")["spaces"] if s["id"] == space)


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


def import_keys(node: Any, space: str, keys: int) -> float:
    """Runs `kv import`, and returns the time at which it started."""
    path = pathlib.Path(node.dir + ".env")
    path.write_text("".join(f"{key_of(i)}={VALUE}\n" for i in range(keys)))
    began = time.monotonic()
    done = node.cli("kv", "import", str(path), "--space", space, timeout=900)
    check(done.returncode == 0, f"{done}")
    return began


def ghostnet_import(report: Report, o: argparse.Namespace) -> None:
    keys = o.keys or IMPORT_KEYS
    with Swarm(["--log-level", "warn"]) as swarm:
        nodes = swarm.start(3)
        space, processes = shared_space(nodes), [n.process for n in nodes]
        batches = [http("POST", f"/v1/kv/{space}?wait=2", json.dumps({"operations": [{"key": key_of(i), "value": VALUE} for i in part]}))
                   for part in parts_of(keys, BATCH)]
        cpu, began = cpu_seconds(processes), time.monotonic()
        request_rate(os.path.join(nodes[0].dir, "api.sock"), iter(batches), 1, 900)
        report(f"import in batches of {BATCH}", keys / (time.monotonic() - began), "keys/s")
        wait_equal(nodes, space)
        report("import, until all three members have every key", keys / (time.monotonic() - began), "keys/s")
        report(f"import in batches of {BATCH}, CPU per key", (cpu_seconds(processes) - cpu) * 1e6 / keys, "us")


def ghostnet_single(report: Report, o: argparse.Namespace) -> None:
    for wait, label in ((2, "single writes"), (1, "single writes on one replica")):
        with Swarm(["--log-level", "warn"]) as swarm:
            nodes = swarm.start(3)
            space = shared_space(nodes)
            measure_single(report, label, os.path.join(nodes[0].dir, "api.sock"), [n.process for n in nodes],
                           lambda i: http("PUT", f"/v1/kv/{space}/{key_of(i)}?wait={wait}", VALUE, "application/octet-stream"), o.seconds)


def ghostnet_sync(report: Report, o: argparse.Namespace) -> None:
    with Swarm(["--log-level", "warn"]) as swarm:
        first, second = swarm.start(2)
        space, keys = shared_space([first]), o.keys or SYNC_KEYS
        began = import_keys(first, space, keys)
        report("kv import without other members", keys / (time.monotonic() - began), "keys/s")
        began = time.monotonic()
        join(second, first, space)
        wait_equal([first, second], space)
        report(f"first sync of {keys} keys", keys / (time.monotonic() - began), "keys/s")
        report("first sync, CPU per key on the new member", cpu_seconds([second.process]) * 1e6 / keys, "us")
        for node, name in ((first, "import"), (second, "first sync")):
            report(f"disk per key after the {name}", os.path.getsize(os.path.join(node.dir, "spaces/data.mdb")) / keys, "B")


def ghostnet_idle(report: Report, o: argparse.Namespace) -> None:
    def traffic() -> int:
        now = nodes[0].json("GET", "/v1/node")
        return int(now["bytes_in"] + now["bytes_out"])
    with Swarm(["--log-level", "warn"]) as swarm:
        nodes = swarm.start(3)
        for _ in range(64):
            shared_space(nodes)
        time.sleep(o.idle)  # Searches and syncs become rarer during the first interval, so only the second one is measured.
        before = traffic()
        time.sleep(o.idle)
        report("idle traffic of a node in 64 spaces", (traffic() - before) / o.idle * 30 * 86400 / 1e9, "GB/month")


# ---- etcd ----

def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]
    return ports


def etcd_status(port: int) -> Any:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://127.0.0.1:{port}/v3/maintenance/status", b"{}", 10) as response:
            return json.load(response)
    except OSError:
        return {}


@contextlib.contextmanager
def etcd_cluster() -> Iterator[tuple[list[int], list[Any]]]:
    """Yields the client ports, with the leader's port first, and the processes."""
    with Swarm() as swarm, contextlib.ExitStack() as stack:
        ports, processes = free_ports(6), []
        urls = [f"http://127.0.0.1:{port}" for port in ports]
        for i in range(3):
            processes.append(stack.enter_context(subprocess.Popen(
                [str(ETCD), "--name", f"m{i}", "--data-dir", f"{swarm.dir}/m{i}", "--listen-client-urls", urls[i],
                 "--advertise-client-urls", urls[i], "--listen-peer-urls", urls[3 + i], "--initial-advertise-peer-urls", urls[3 + i],
                 "--initial-cluster", ",".join(f"m{k}={urls[3 + k]}" for k in range(3)), "--max-txn-ops", str(BATCH)],
                stderr=subprocess.DEVNULL)))
            stack.callback(processes[-1].kill)
        wait_for("an etcd leader", lambda: all(etcd_status(port).get("leader") for port in ports[:3]), 60)
        yield sorted(ports[:3], key=lambda port: (s := etcd_status(port))["leader"] != s["header"]["member_id"]), processes


def etcd_put(i: int) -> dict[str, str]:
    return {"key": base64.b64encode(key_of(i).encode()).decode(), "value": base64.b64encode(VALUE.encode()).decode()}


def etcd_import(report: Report, o: argparse.Namespace) -> None:
    keys = o.keys or IMPORT_KEYS
    for size in (128, BATCH):
        batches = [http("POST", "/v3/kv/txn", json.dumps({"success": [{"request_put": etcd_put(i)} for i in part]}))
                   for part in parts_of(keys, size)]
        with etcd_cluster() as (ports, processes):
            remaining, cpu, began = iter(batches), cpu_seconds(processes), time.monotonic()
            request_rate(ports[0], remaining, 1, 900 if size == BATCH else 2 * o.seconds)
            elapsed = time.monotonic() - began
            stored = min((len(batches) - len(list(remaining))) * size, keys)
            report(f"import in batches of {size}", stored / elapsed, "keys/s")
            report(f"import in batches of {size}, CPU per key", (cpu_seconds(processes) - cpu) * 1e6 / stored, "us")
            time.sleep(0.5)  # etcd moves entries from its log to its database every 100 ms.
            report(f"disk per key after batches of {size}, without the log", int(etcd_status(ports[0])["dbSize"]) / stored, "B")


def etcd_single(report: Report, o: argparse.Namespace) -> None:
    with etcd_cluster() as (ports, processes):
        measure_single(report, "single writes", ports[0], processes, lambda i: http("POST", "/v3/kv/put", json.dumps(etcd_put(i))), o.seconds)


ROWS = {"import": {"ghostnet": ghostnet_import, "etcd": etcd_import}, "single": {"ghostnet": ghostnet_single, "etcd": etcd_single},
        "sync": {"ghostnet": ghostnet_sync}, "idle": {"ghostnet": ghostnet_idle}}


def main() -> None:
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("--json", action="store_true")
    options.add_argument("--keys", type=int, help=f"number of keys (default: {IMPORT_KEYS} to import, {SYNC_KEYS} to sync)")
    options.add_argument("--seconds", type=float, default=4, help="duration of each measurement of single writes")
    options.add_argument("--idle", type=float, default=3600, help="seconds to settle, and then to measure idle traffic")
    options.add_argument("--only", choices=("ghostnet", "etcd"))
    options.add_argument("rows", nargs="*", metavar="ROW", default=["import", "single", "sync"])
    o = options.parse_args()
    if not set(o.rows) <= set(ROWS):
        options.error(f"unknown row: expected {', '.join(ROWS)}")
    for row in o.rows:
        for system, measure in ROWS[row].items():
            def report(metric: str, value: float, unit: str, system: str = system) -> None:
                print(json.dumps({"bench": "kv", "system": system, "metric": metric, "value": round(value, 3), "unit": unit}) if o.json
                      else f"{system:9} {metric:58} {value:10.1f} {unit}", flush=True)
            if system == "etcd" and not ETCD.exists():
                print(f"skipping etcd, because {ETCD} is missing", file=sys.stderr)
            elif o.only in (None, system):
                measure(report, o)


if __name__ == "__main__":
    main()
