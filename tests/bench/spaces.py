"""Replicated spaces with real nodes on loopback: how long and how many bytes until all members hold the same.

    ./dev bench spaces [--json] [--keys N] [--changes N] [--members N] [--large N] [--records N] [--writes N]

One member writes all keys, the others join one after the other (first sync); then the last is off while `changes` keys change.
With --large N only one first sync is measured, of N keys that bench_spaces has put on the disk of the first. Values have 64 bytes. Bytes are those of the last node's sockets, everything included.
With --records N only a first sync at 4 Mbit/s is measured, of N packages from apt's lists as JSON records.
With --writes N only the CPU time of three members is measured, for N writes of 60 kB of random text with wait=2."""
import argparse
import asyncio
import base64
import email
import json
import os
import pathlib
import re
import subprocess
import sys
import time
from typing import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
from libswarm import Node, Swarm, check, wait_for  # noqa: E402

CONNECTIONS = 200  # writes that wait together share a commit
VALUE_MAX = 65536  # The records of a few packages exceed this limit of a space.


async def put_some(path, space, keys, value):
    reader, writer = await asyncio.open_unix_connection(path)
    for key in keys:
        writer.write(f"PUT /v1/kv/{space}/{key} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(value)}\r\n\r\n{value}".encode())
        head = await reader.readuntil(b"\r\n\r\n")
        if b" 200 " not in head[:20]:
            raise SystemExit(f"put {key}: {head!r}")
        length = int(head.lower().split(b"content-length:")[1].split(b"\r\n")[0])
        await reader.readexactly(length)
    writer.close()


async def put_all(node, space, keys, value):
    path = os.path.join(node.dir, "api.sock")
    await asyncio.gather(*(put_some(path, space, keys[i::CONNECTIONS], value) for i in range(CONNECTIONS)))


def traffic(node):
    now = node.json("GET", "/v1/node")
    return now["bytes_in"] + now["bytes_out"]


def private_kb(node):
    """Without pages of mapped files, which the system takes back when it wants them."""
    return int(re.search(r"RssAnon:\s+(\d+)", open(f"/proc/{node.process.pid}/status").read()).group(1))


# Between two waits of the event loop nothing else gets its turn. Processor time, because other programs on the machine do not count.
TURNS = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>

static double cpu_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return t.tv_sec * 1e3 + t.tv_nsec / 1e6;
}

static __thread double since;

static void turn_over(void)
{
    double took = cpu_ms() - since, most = 0;
    FILE *f = since > 0 && took > 1 ? fopen(getenv("GN_TURNS"), "r+") : NULL;
    if (f && fscanf(f, "%lf", &most) == 1 && took > most) {
        rewind(f);
        fprintf(f, "%9.3f", took);
    }
    if (f)
        fclose(f);
}

int epoll_wait(int fd, struct epoll_event *events, int max, int timeout)
{
    int (*real)(int, struct epoll_event *, int, int) = dlsym(RTLD_NEXT, "epoll_wait");
    turn_over();
    int n = real(fd, events, max, timeout);
    since = cpu_ms();
    return n;
}

int epoll_pwait(int fd, struct epoll_event *events, int max, int timeout, const sigset_t *mask)
{
    int (*real)(int, struct epoll_event *, int, int, const sigset_t *) = dlsym(RTLD_NEXT, "epoll_pwait");
    turn_over();
    int n = real(fd, events, max, timeout, mask);
    since = cpu_ms();
    return n;
}
"""


class Turns:
    """The longest turn of a node's event loop, in milliseconds."""

    def __init__(self, folder, name):
        shim, self.file = os.path.join(folder, "turns.so"), os.path.join(folder, name)
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", shim, "-xc", "-"], input=TURNS.encode(), check=True)
        self.env = dict(os.environ, LD_PRELOAD=shim, GN_TURNS=self.file)
        self.begin()

    def begin(self):
        open(self.file, "w").write("0.000    ")

    def most(self):
        return float(open(self.file).read())


def cpu_s(node):
    fields = open(f"/proc/{node.process.pid}/stat").read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def state(node, space):
    return next(s for s in node.json("GET", "/v1/spaces")["spaces"] if s["id"] == space)


def wait_equal(one, other, space):
    wait_for("equal replicas", lambda: state(one, space)["mark"] == state(other, space)["mark"], 600)


def large(keys, tell):
    with Swarm(["--log-level", "warn"]) as swarm:
        turns = [Turns(swarm.dir, f"turns{i}") for i in range(2)]
        first, = swarm.start(1, env=turns[0].env)
        first.stop()
        program = os.path.join(os.environ["GN_BUILD_DIR"], "bench_spaces")
        space = subprocess.run([program, os.path.join(first.dir, "spaces"), str(keys)], check=True, capture_output=True, text=True).stdout.strip()
        began = time.monotonic()
        first.start().wait_ready(120)
        tell("start with a full replica", time.monotonic() - began, "s")
        joiner, = swarm.start(1, env=turns[1].env)
        ticket = first.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]
        before, began, most = traffic(joiner), time.monotonic(), 0
        worked = [cpu_s(n) for n in (first, joiner)]
        for t in turns:
            t.begin()
        joiner.json("POST", "/v1/spaces", {"ticket": ticket})
        while state(joiner, space)["mark"] != state(first, space)["mark"]:
            most = max(most, private_kb(joiner))
            time.sleep(0.5)
        tell(f"first sync of {keys} keys", time.monotonic() - began, "s")
        for name, node, then, t in zip(("first member", "new member"), (first, joiner), worked, turns):
            tell(f"longest turn of the loop, {name}", t.most(), "ms")
            tell(f"processor time, {name}", cpu_s(node) - then, "s")
        tell("bytes per key", (traffic(joiner) - before) / keys, "B")
        tell("memory of its own at most, new member", most / 1024, "MiB")
        tell("memory of its own, first member", private_kb(first) / 1024, "MiB")


def package_records(count: int) -> list[str]:
    """Returns records from all parts of the alphabet, because neighbouring packages resemble each other."""
    texts = subprocess.check_output(["apt-cache", "dumpavail"], text=True).strip().split("\n\n")
    records = [json.dumps(dict(email.message_from_string(text))) for text in texts]
    records = [record for record in records if len(record) <= VALUE_MAX]
    check(len(records) >= count, f"expected {count} packages in apt's lists, found {len(records)}. Run 'apt-get update'")
    return records[::len(records) // count][:count]


def first_sync_of_records(count: int, tell: Callable[[str, float, str], None]) -> None:
    records = package_records(count)
    with Swarm(["--log-level", "warn"]) as swarm:
        first, joiner = swarm.start(2)
        space = first.json("POST", "/v1/spaces", {})["id"]
        for at in range(0, count, 100):
            first.json("POST", f"/v1/kv/{space}", {"operations": [{"key": f"package/{at + i}", "value": record}
                                                                  for i, record in enumerate(records[at:at + 100])]})
        check(first.cli("limits", "up=500kB").returncode == 0, "cannot limit the upload")
        ticket = first.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]
        before, began = traffic(joiner), time.monotonic()
        joiner.json("POST", "/v1/spaces", {"ticket": ticket})
        wait_equal(joiner, first, space)
        tell(f"first sync of {count} records at 4 Mbit/s", time.monotonic() - began, "s")
        tell("UDP payload per byte of value", (traffic(joiner) - before) / sum(map(len, records)), "B")


def cpu_of_large_writes(count: int, tell: Callable[[str, float, str], None]) -> None:
    async def write(node: Node, space: str) -> None:
        keys, value = [f"key-{i:07}?wait=2" for i in range(count)], base64.b64encode(os.urandom(45000)).decode()
        await asyncio.gather(*(put_some(os.path.join(node.dir, "api.sock"), space, keys[i::64], value) for i in range(64)))

    with Swarm(["--log-level", "warn"]) as swarm:
        writer, *others = nodes = swarm.start(3)
        space = writer.json("POST", "/v1/spaces", {})["id"]
        for node in others:
            node.json("POST", "/v1/spaces", {"ticket": writer.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]})
            wait_for("the first sync", lambda: state(node, space)["equal_ago_ms"] is not None)
        before = [cpu_s(node) for node in nodes]
        asyncio.run(write(writer, space))
        for node in others:
            wait_equal(node, writer, space)
        used = [(cpu_s(node) - then) * 1e6 / count for node, then in zip(nodes, before)]
        tell("writes of 60 kB, CPU per write, all members", sum(used), "us")
        tell("writes of 60 kB, CPU per write, receivers", sum(used[1:]), "us")


def main():
    options = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    options.add_argument("--json", action="store_true")
    options.add_argument("--keys", type=int, default=100000)
    options.add_argument("--changes", type=int, default=10000)
    options.add_argument("--members", type=int, default=5)
    options.add_argument("--large", type=int)
    options.add_argument("--records", type=int)
    options.add_argument("--writes", type=int)
    o = options.parse_args()

    def tell(metric, value, unit):
        if o.json:
            print(json.dumps({"bench": "spaces", "system": "ghostnet", "metric": metric, "value": round(value, 3), "unit": unit}), flush=True)
        else:
            print(f"{metric:44} {value:12.2f} {unit}", flush=True)

    if o.large:
        large(o.large, tell)
    if o.records:
        first_sync_of_records(o.records, tell)
    if o.writes:
        cpu_of_large_writes(o.writes, tell)
    if o.large or o.records or o.writes:
        return
    with Swarm(["--log-level", "warn"]) as swarm:
        nodes = swarm.start(o.members)
        first, last = nodes[0], nodes[-1]
        space = first.json("POST", "/v1/spaces", {})["id"]
        keys = [f"key-{i:07}" for i in range(o.keys)]
        began = time.monotonic()
        asyncio.run(put_all(first, space, keys, "a" * 64))
        tell("writes acknowledged", o.keys / (time.monotonic() - began), "1/s")
        tell("memory of the writer", first.rss_kb() / 1024, "MiB")
        for node in nodes[1:]:
            ticket = first.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]
            before, began = traffic(node), time.monotonic()
            node.json("POST", "/v1/spaces", {"ticket": ticket})
            wait_equal(node, first, space)
            if node is nodes[1]:
                tell("first sync of a member", time.monotonic() - began, "s")
                tell("first sync, bytes per key", (traffic(node) - before) / o.keys, "B")
                tell("memory of the new member", node.rss_kb() / 1024, "MiB")
        last.stop()
        asyncio.run(put_all(first, space, keys[::o.keys // o.changes][:o.changes], "b" * 64))
        last.id = None
        last.start().wait_ready()
        before, began = traffic(last), time.monotonic()
        wait_equal(last, first, space)
        tell(f"one off for {o.changes} changes: until equal", time.monotonic() - began, "s")
        tell("bytes of it, per change", (traffic(last) - before) / o.changes, "B")


if __name__ == "__main__":
    main()
