"""Measures a replicated space and etcd, each with three members that sync every commit to the same disk.

    ./dev bench kv [--json] [--rounds N] [--keys N] [--seconds S] [--only SYSTEM] [ROW...]

    import   200,000 keys in batches of 4,096
    single   single writes, overwrites and reads, with 1 and 64 clients
    line     writes and an import with a 40 ms round trip between the members (requires root)
    values   values of 4 kB and 60 kB from 64 clients, with the same round trip (requires root)
    branch   a member with 2 Mbit/s up and 20 Mbit/s down writes values of 4 kB, and receives a backlog (requires root)
    disk     writes of 64 clients with 10 ms added to each sync
    stall    reads, pings and a stream's echo during writes, with and without 0.5 s added to each sync
    large    the time to import 1,000,000 keys relative to their first tenth, disk use, a new member's first sync, and overwrites
    turns    increments of one key by 24 clients, overlapping transactions, conditional writes without contention, and hand-overs of a lock
    redis    one node and Redis with appendfsync always, both driven by redis-benchmark, with a scripted increment beside INCR
    far      the same with a 40 ms round trip between the members (requires root)
    idle     the traffic of 64 idle spaces (not run by default)

Keys have 12 bytes and values have 64 bytes. The data is stored below TMPDIR. The systems alternate in each round, and the final
table shows medians. One C client sends pre-encoded requests over TCP: HTTP/1.1 to ghostnet, and gRPC to etcd's leader. etcd's JSON
gateway (etcd-json) is measured in the first round, and the table uses the faster interface. etcd acknowledges a write that two
members have stored, so ghostnet is measured with wait=2. ghostnet reads its local replica, so etcd's reads are serializable.
CPU times are the sum over the members."""
import argparse
import concurrent.futures
import contextlib
import csv
import functools
import hashlib
import json
import os
import random
import subprocess
import sys
import time
from typing import Any, Callable

from libkvclusters import BATCH, ETCD, HOSTS, SYSTEMS, Swarm, check, cpu_seconds, disk_bytes, free_ports, join, shared_space, start, wait_equal
from liblines import Line
from libredis import Client, real_redis, serve, token_of  # type: ignore[import]
from libstreams import Echo, expose, forward  # type: ignore[import]
from libtable import rows_of

IMPORT_KEYS, LARGE_KEYS, LINE_KEYS, EXISTING_KEYS = 200000, 1000000, 40960, 20000
NEW_KEYS_PER_SECOND = 50000  # More new keys are encoded than either system can write.
Report = Callable[[str, float, str], None]

INCREMENT_SCRIPT = "return redis.call('incr', KEYS[1])"
INCR, SCRIPTED_INCR = "INCR counter:__rand_int__", f"EVALSHA {hashlib.sha1(INCREMENT_SCRIPT.encode()).hexdigest()} 1 counter:__rand_int__"
# Each load has a test or command of redis-benchmark, a number of clients, a pipeline depth, and the requests for each of --seconds.
REDIS_LOADS = {"one node: reads, 1 client": ("-t get", 1, 1, 10000), "one node: reads, 64 clients": ("-t get", 64, 1, 40000),
               "one node: reads, 64 clients, pipelines of 16": ("-t get", 64, 16, 200000),
               "one node: writes, 1 client": ("-t set", 1, 1, 1500), "one node: writes, 64 clients": ("-t set", 64, 1, 20000),
               "one node: INCR, 1 client": (INCR, 1, 1, 1500), "one node: scripted increments, 1 client": (SCRIPTED_INCR, 1, 1, 1500),
               "one node: INCR, 64 clients": (INCR, 64, 1, 20000), "one node: scripted increments, 64 clients": (SCRIPTED_INCR, 64, 1, 20000)}

# The least ratio to the peer, and limits for ghostnet's own figures.
RATIO_GOALS = {"import": 1.1, "writes, 1 client": 1.0, "writes, 64 clients": 1.5, "overwrites, 64 clients, p99": 1.0, "40 ms line: import": 1.0,
               "40 ms line: writes, 64 clients": 1.0, "40 ms line: writes, 64 clients, p99": 1.0, **dict.fromkeys(REDIS_LOADS, 1.0),
               "40 ms line: values of 4 kB": 1.0, "40 ms line: values of 60 kB": 1.0, "syncs of 10 ms: writes, 64 clients": 1.0,
               "slow line: writes, 4 clients": 0.9, "slow line: catching up": 0.9,
               "contended increments": 2.0, "hand-overs of a lock": 2.0, "conditional writes, 1 client": 1.0, "conditional writes, 24 clients": 1.0,
               "overlapping transactions, 3 clients": 1.0, "overlapping transactions, 24 clients": 1.0,
               "40 ms line: contended increments": 1.0, "40 ms line: hand-overs of a lock": 1.0,
               "40 ms line: conditional writes, 1 client": 1.0, "40 ms line: conditional writes, 24 clients": 1.0}
LOWER_LIMITS = {"first sync": 39750}
UPPER_LIMITS = {"import time for 10 times the keys": 12, "disk per key after the import": 343, "disk per key after the first sync": 343}


def clients_text(clients: int) -> str:
    return f"{clients} client{'s' * (clients > 1)}"


def measure_import(report: Report, system: str, o: argparse.Namespace) -> None:
    keys = o.keys or IMPORT_KEYS
    with start(system) as cluster:
        result = cluster.import_keys(0, keys, o.in_flight)
        ended, cpu = time.monotonic(), cpu_seconds(cluster.processes)
        cluster.settle()
        report("import", keys / result.seconds, "keys/s")
        report("import, until all members have every key", keys / (result.seconds + time.monotonic() - ended), "keys/s")
        report("import, CPU per key", (result.members_cpu + cpu_seconds(cluster.processes) - cpu) * 1e6 / keys, "us")
    if system != "ghostnet":
        return
    with start(system) as cluster:
        cluster.replicas = 1
        result = cluster.import_keys(0, keys, o.in_flight)
        ended = time.monotonic()
        cluster.settle()
        report("import with wait=1", keys / result.seconds, "keys/s")
        report("import with wait=1, until all members have every key", keys / (result.seconds + time.monotonic() - ended), "keys/s")


def measure_writes(report: Report, cluster: Any, label: str, first: int, seconds: float) -> int:
    """Writes new keys, beginning with number `first`. Returns the first unused number."""
    for clients in (1, 64):
        name, count = f"{label}, {clients_text(clients)}", int(NEW_KEYS_PER_SECOND * seconds)
        result = cluster.load("put", range(first, first + count), clients, seconds)
        check(result.requests <= count, "the benchmark ran out of new keys")
        first += result.requests
        report(name, result.requests / result.seconds, "1/s")
        report(f"{name}, p99", result.p99 * 1e3, "ms")
        if not cluster.lab:
            report(f"{name}, CPU per write", result.members_cpu * 1e6 / result.requests, "us")
            report(f"{name}, client's CPU per write", result.cpu * 1e6 / result.requests, "us")
        cluster.settle()
    return first


def measure_single(report: Report, system: str, o: argparse.Namespace) -> None:
    keys = min(o.keys or EXISTING_KEYS, EXISTING_KEYS)
    existing = random.Random(1).sample(range(keys), keys)
    with start(system) as cluster:
        cluster.import_keys(0, keys, 1)
        cluster.settle()
        unused = measure_writes(report, cluster, "writes", keys, o.seconds)
        if system == "etcd-json":
            return
        result = cluster.load("put", existing, 64, o.seconds)
        report("overwrites, 64 clients", result.requests / result.seconds, "1/s")
        report("overwrites, 64 clients, p99", result.p99 * 1e3, "ms")
        cluster.settle()
        for clients in (1, 64):
            result = cluster.load("get", existing, clients, o.seconds / 3)
            report(f"reads, {clients_text(clients)}", result.requests / result.seconds, "1/s")
        if system == "ghostnet":
            cluster.replicas = 1
            measure_writes(report, cluster, "writes with wait=1", unused, o.seconds / 3)


def measure_turns(report: Report, system: str, o: argparse.Namespace, round_trip_ms: float = 0) -> None:
    """The 24 clients are spread evenly over the members. The single client uses etcd's leader."""
    label, hosts = f"{round_trip_ms} ms line: " if round_trip_ms else "", HOSTS * 8
    own_keys = [(host, f"own-{number}") for number, host in enumerate(hosts)]
    accounts = {clients: [f"account-{clients}-{number}" for number in range(len(HOSTS))] for clients in (3, 24)}
    with start(system, round_trip_ms) as cluster:
        cluster.prepare_contenders(["shared", "single", *accounts[3], *accounts[24], *(key for _, key in own_keys)])
        report(f"{label}contended increments", cluster.contend("count", [(host, "shared") for host in hosts], o.seconds), "1/s")
        for clients, keys in accounts.items():
            pairs = [(host, f"{keys[number]},{keys[number - 1]}") for number, host in enumerate(HOSTS)]  # Any two pairs share a key.
            report(f"{label}overlapping transactions, {clients} clients", cluster.contend("count", pairs * (clients // len(HOSTS)), o.seconds), "1/s")
        report(f"{label}conditional writes, 1 client", cluster.contend("count", [(cluster.host, "single")], o.seconds), "1/s")
        report(f"{label}conditional writes, 24 clients", cluster.contend("count", own_keys, o.seconds), "1/s")
        report(f"{label}hand-overs of a lock", cluster.contend("lock", [(host, "lock") for host in HOSTS], o.seconds), "1/s")


def measure_line(report: Report, system: str, o: argparse.Namespace) -> None:
    keys = min(o.keys or LINE_KEYS, LINE_KEYS)
    with start(system, round_trip_ms=40) as cluster:
        measure_writes(report, cluster, "40 ms line: writes", keys, o.seconds * 2 / 3)
        report("40 ms line: import", keys / cluster.import_keys(0, keys, o.in_flight).seconds, "keys/s")


def write_values(cluster: Any, first: int, count: int, size: int, clients: int) -> float:
    """Returns the writes per second."""
    cluster.value = os.urandom(size)
    return float(count / cluster.load("put", range(first, first + count), clients).seconds)


def measure_values(report: Report, system: str, o: argparse.Namespace) -> None:
    with start(system, round_trip_ms=40) as cluster:
        for size, rate in ((4000, 1000), (60000, 300)):
            report(f"40 ms line: values of {size // 1000} kB", write_values(cluster, 100 * size, int(rate * o.seconds), size, 64), "1/s")
            cluster.settle()


def measure_branch(report: Report, system: str, o: argparse.Namespace) -> None:
    with start(system, round_trip_ms=1, first_line=Line(up=2, down=20, rtt_ms=40, queue_ms=200)) as cluster:
        report("slow line: writes, 4 clients", write_values(cluster, 0, int(50 * o.seconds), 4000, 4), "1/s")
        cluster.use("b")
        cluster.settle()
        began, count = time.monotonic(), int(100 * o.seconds)
        write_values(cluster, 10**6, count, 60000, 4)
        cluster.settle()
        report("slow line: catching up", count / (time.monotonic() - began), "keys/s")


def measure_disk(report: Report, system: str, o: argparse.Namespace) -> None:
    with start(system, sync_ms=10) as cluster:
        report("syncs of 10 ms: writes, 64 clients", write_values(cluster, 0, int(2000 * o.seconds), 64, 64), "1/s")


def measure_stall(report: Report, system: str, o: argparse.Namespace) -> None:
    def write(node: Any, space: str, until: float) -> None:
        while time.monotonic() < until:
            check(all(node.cli("kv", "put", "--space", to, "new", "v").returncode == 0 for to in (space, "own")), "a write failed")
            time.sleep(0.2)

    for sync_ms in (0, 500):
        with start(system, sync_ms=sync_ms) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
            first, other, _ = cluster.nodes
            first.ask("PUT", f"/v1/kv/{cluster.space}/old", b"v")
            with expose(first, "echo", Echo().target, "--allow", other.id), forward(other, "0", first.id, "echo") as port:
                stream, until = port.connect(), time.monotonic() + 3 * o.seconds
                probes = {"read": lambda: first.ask("GET", f"/v1/kv/{cluster.space}/old")[0] == 200,
                          "ping": lambda: other.json("POST", f"/v1/peers/{first.id}/ping"), "echo": lambda: stream.send(b"x") and stream.recv(1)}
                times: dict[str, list[float]] = {name: [] for name in probes}
                writer = pool.submit(write, first, cluster.space, until)
                while time.monotonic() < until:
                    for name, probe in probes.items():
                        time.sleep(0.01)
                        began = time.monotonic()
                        check(probe(), f"the {name} failed")
                        times[name].append(time.monotonic() - began)
                writer.result()
        for name, seconds in times.items():
            report(f"{sync_ms} ms added to syncs: {name}, p99", sorted(seconds)[len(seconds) * 99 // 100] * 1e3, "ms")


def measure_large(report: Report, system: str, o: argparse.Namespace) -> None:
    def disk_per_key(directory: str) -> float:
        time.sleep(6)  # Both systems move entries from the log to the database in the background.
        return disk_bytes(directory) / keys

    keys = o.keys or LARGE_KEYS
    with start(system) as cluster:
        tenth = cluster.import_keys(0, keys // 10, o.in_flight).seconds
        total = tenth + cluster.import_keys(keys // 10, keys, o.in_flight).seconds
        cluster.settle()
        report("large import", keys / total, "keys/s")
        report("import time for 10 times the keys", total / tenth, "x")
        report("disk per key after the import", disk_per_key(cluster.data), "B")
        if system != "ghostnet":
            return
        for node in cluster.nodes[1:]:
            node.kill()
        first, new = cluster.nodes[0], cluster.swarm.start(1)[0]
        began = time.monotonic()
        join(new, first, cluster.space)
        wait_equal([first, new], cluster.space)
        report("first sync", keys / (time.monotonic() - began), "keys/s")
        report("first sync, CPU per key on the new member", cpu_seconds([new.process]) * 1e6 / keys, "us")
        report("disk per key after the first sync", disk_per_key(f"{new.dir}/spaces"), "B")
        new.kill()
        cluster.replicas, cluster.processes = 1, [first.process]
        result = cluster.load("put", random.Random(1).sample(range(keys), keys // 10), 64, 4 * o.seconds)
        report("one large node: overwrites, 64 clients", result.requests / result.seconds, "1/s")
        report("one large node: overwrites, 64 clients, p99", result.p99 * 1e3, "ms")
        report("one large node: overwrites, 64 clients, slowest", result.slowest * 1e3, "ms")


def measure_redis(report: Report, system: str, o: argparse.Namespace) -> None:
    """Reads find existing keys, and writes create new keys. Increments choose among a fixed number of counters."""
    keys = o.keys or EXISTING_KEYS
    with Swarm(["--log-level", "warn"]) as swarm, contextlib.ExitStack() as stack:
        if system == "ghostnet":
            node = serve(swarm)
            process, port, password = node.process, node.redis.rpartition(":")[2], token_of(node)
        else:
            port, password = str(free_ports(1)[0]), os.urandom(16).hex()
            process = stack.enter_context(real_redis(swarm.dir, "--port", port, "--requirepass", password,
                                                     "--appendonly", "yes", "--appendfsync", "always"))
        client = Client(f"127.0.0.1:{port}", password)
        client.call(["SCRIPT", "LOAD", INCREMENT_SCRIPT])
        replies = client.pipeline(*(f"SET key:{i:012} {'v' * 64}" for i in range(keys)))
        check(set(replies) == {("+", "OK")}, "the keys were not stored")
        for name, (test, clients, depth, rate) in REDIS_LOADS.items():
            count, before = int(rate * o.seconds), cpu_seconds([process])
            command = f"redis-benchmark --csv -h 127.0.0.1 -p {port} -a {password} -d 64 -c {clients} -P {depth} -n {count}"
            output = subprocess.check_output([*command.split(), "-r", str(10**9 if test == "-t set" else keys), *test.split()], text=True)
            report(name, float(next(csv.DictReader(output.splitlines()))["rps"]), "1/s")
            report(f"{name}, CPU", (cpu_seconds([process]) - before) * 1e6 / count, "us")


def measure_idle(report: Report, _system: str, o: argparse.Namespace) -> None:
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


# Each row has a function, the systems of every round, and the systems that run only in the first round.
ROWS: dict[str, tuple[Callable[[Report, str, argparse.Namespace], None], list[str], list[str]]]
ROWS = {"import": (measure_import, ["ghostnet", "etcd"], ["etcd-json"]), "single": (measure_single, ["ghostnet", "etcd"], ["etcd-json"]),
        "line": (measure_line, ["ghostnet", "etcd"], []), "large": (measure_large, ["ghostnet"], ["etcd"]),
        "values": (measure_values, ["ghostnet", "etcd"], []), "branch": (measure_branch, ["ghostnet", "etcd"], []),
        "disk": (measure_disk, ["ghostnet", "etcd"], []), "stall": (measure_stall, [], ["ghostnet"]),
        "turns": (measure_turns, ["ghostnet", "etcd"], []), "far": (functools.partial(measure_turns, round_trip_ms=40), ["ghostnet", "etcd"], []),
        "redis": (measure_redis, ["ghostnet", "redis"], []), "idle": (measure_idle, [], ["ghostnet"])}


def goal_text(name: str, value: float, ratio: float | None) -> str:
    if name in RATIO_GOALS and ratio is not None:
        goal, met = f"ratio >= {RATIO_GOALS[name]}", ratio >= RATIO_GOALS[name]
    elif name in LOWER_LIMITS:
        goal, met = f">= {LOWER_LIMITS[name]}", value >= LOWER_LIMITS[name]
    elif name in UPPER_LIMITS:
        goal, met = f"<= {UPPER_LIMITS[name]}", value <= UPPER_LIMITS[name]
    else:
        return ""
    return f"{goal}: {'met' if met else 'MISSED'}"


def print_table(figures: list[dict[str, Any]]) -> None:
    print(f"\nMedians. A ratio above 1 means that ghostnet is better than the best peer.\n"
          f"{'':64} {'ghostnet':>10} {'etcd':>10} {'etcd-json':>10} {'redis':>10} {'ratio':>6}  goal")
    for row in rows_of(figures):
        name, peers = row["row"].removeprefix("kv "), row.get("peers", {})
        others = " ".join(f"{peers[system]:10.1f}" if system in peers else " " * 10 for system in ("etcd", "etcd-json", "redis"))
        ratio = f"{row['ratio']:6.2f}" if row["ratio"] else " " * 6
        print(f"{name:55} {row['unit']:8} {row['median']:10.1f} {others} {ratio}  {goal_text(name, row['median'], row['ratio'])}".rstrip())


def main() -> None:
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("--json", action="store_true", help="print one object for each figure and round, and no table")
    options.add_argument("--rounds", type=int, default=3)
    options.add_argument("--keys", type=int, help="number of keys, instead of each row's default")
    options.add_argument("--seconds", type=float, default=3, help="duration of each measurement of single writes")
    options.add_argument("--in-flight", type=int, default=1, help=f"concurrent batches of {BATCH} keys in an import")
    options.add_argument("--idle", type=float, default=3600, help="seconds to settle, and then to measure idle traffic")
    options.add_argument("--only", choices=[*SYSTEMS, "redis"])
    options.add_argument("rows", nargs="*", metavar="ROW", default=[row for row in ROWS if row != "idle"])
    o = options.parse_args()
    if not set(o.rows) <= set(ROWS):
        options.error(f"unknown row: expected {', '.join(ROWS)}")
    for row in [row for row in o.rows if row in ("line", "values", "branch", "far") and os.geteuid() != 0]:
        print(f"skipping the row {row}, because it requires root", file=sys.stderr)
        o.rows.remove(row)
    if not ETCD.exists() and o.rows != ["redis"]:
        print(f"skipping etcd, because {ETCD} is missing", file=sys.stderr)
        o.only = "ghostnet"
    figures: list[dict[str, Any]] = []
    for row in o.rows:
        measure, always, once = ROWS[row]
        for number in range(o.rounds):
            for system in always + (once if number == 0 else []):
                def report(metric: str, value: float, unit: str, system: str = system) -> None:
                    figures.append({"bench": "kv", "system": system, "metric": metric, "value": round(value, 3), "unit": unit})
                    print(json.dumps(figures[-1]) if o.json else f"{system:9} {metric:55} {value:10.1f} {unit}", flush=True)
                if o.only in (None, system):
                    measure(report, system, o)
    if not o.json:
        print_table(figures)


if __name__ == "__main__":
    main()
