"""Watches and held keys whose other side vanishes, reads slowly, or exists in large numbers."""
import asyncio
import concurrent.futures
import contextlib
import gc
import os
import pathlib
import resource
import signal
import socket
import subprocess
import sys

from libdays import ip, start_inside, start_with_open_files, two_namespaces
from libswarm import PATIENCE, SANITIZED, Swarm, check, extended, main, wait_for
from spaces import get

PACKAGE = pathlib.Path(__file__).resolve().parents[2] / "bindings" / "python"
sys.path.insert(0, str(PACKAGE))

import ghostnet  # noqa: E402
from ghostnet import _http  # noqa: E402

WAIT = 20 * PATIENCE


def python(program, *arguments, before=()):
    return subprocess.Popen([*before, sys.executable, "-c", program, *arguments], stdout=subprocess.PIPE, stdin=subprocess.PIPE,
                            env=dict(os.environ, PYTHONPATH=str(PACKAGE)))


def token_of(node):
    return pathlib.Path(node.dir, "api.token").read_text().strip()


def raised_by(function, *arguments):
    try:
        function(*arguments)
    except ghostnet.Error as error:
        return error
    return None


@extended
def a_key_ends_when_the_machine_of_a_client_without_heartbeats_dies():
    client = """import http.client, sys
conn = http.client.HTTPConnection("10.9.0.1", 7000)
conn.request("PUT", f"/v1/kv/{sys.argv[1]}/k?hold=1&ttl=3", b"up", {"Authorization": "Bearer " + sys.argv[2]})
print(conn.getresponse().status, flush=True)
input()"""
    with two_namespaces() as ends, Swarm() as swarm:
        if not ends:
            return "SKIPPED: network namespaces need root"
        for number, (namespace, device) in enumerate(ends, 1):
            ip("-n", namespace, "addr", "add", f"10.9.0.{number}/24", "dev", device)
        node = start_inside(swarm, ends[0][0], 0, "--listen", "127.0.0.1:0", "--api", "10.9.0.1:7000")
        space = node.json("POST", "/v1/spaces", {})["id"]
        with python(client, space, token_of(node), before=["nsenter", f"--net=/run/netns/{ends[1][0]}"]) as process:
            check(process.stdout.readline() == b"200\n", "the key is not held")
            ip("-n", ends[1][0], "addr", "flush", "dev", ends[1][1])
            process.kill()
        wait_for("the end of the key", lambda: get(node, space, "k") is None, 6)


def heartbeats_keep_a_key_and_reveal_a_frozen_client_or_node():
    client = """import ghostnet, sys
ghostnet.Client(url=sys.argv[1], token=sys.argv[2]).space("team").hold("frozen", "up", ttl=2)
print(flush=True)
input()"""
    _http.HEARTBEAT_SECONDS, _http.SILENCE_SECONDS = 1, 3
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = ghostnet.Client(url=node.api, token=token_of(node)).create_space("team")
        with space.hold("alive", "up", ttl=3) as hold, space.watch("quiet/") as changes, python(client, node.api, token_of(node)) as process:
            process.stdout.readline()
            process.send_signal(signal.SIGSTOP)
            try:
                check(isinstance(raised_by(changes.next, 3.5), ghostnet.Timeout), "a quiet watch has failed")
                wait_for("the end of the frozen client's key", lambda: space.get("frozen") is None)
            finally:
                process.kill()
            check(raised_by(hold.wait, 0) is None and space.get("alive") == b"up", "the key of a living client has ended")
            node.process.send_signal(signal.SIGSTOP)
            errors = raised_by(changes.next, WAIT), raised_by(hold.wait, WAIT)
            node.process.send_signal(signal.SIGCONT)
            check(all(isinstance(error, ghostnet.Unavailable) for error in errors), f"{errors}")


@extended
def a_forked_child_keeps_no_key_of_its_parent():
    client = """import ghostnet, os, sys
space = ghostnet.Client(sys.argv[1]).space("team")
space.put("pooled", "")  # The first child inherits the idle connection that the hold then uses.
holds = []
for number in range(2):
    if os.fork() == 0:
        sys.stdin.read()
        os._exit(0)
    holds.append(space.hold(f"k{number}", "up", ttl=3600))
print(flush=True)
sys.stdin.read()"""
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = ghostnet.Client(node.dir).create_space("team")
        with python(client, node.dir) as process:
            process.stdout.readline()
            check(len(space.keys("k")) == 2, "the keys are not held")
            process.kill()
            wait_for("the end of the keys", lambda: not space.keys("k"))


def a_hold_needs_no_variable_and_wakes_all_of_its_waiters():
    async def wait_in_tasks(node):
        async with ghostnet.aio.Client(node.dir) as client:
            hold = await client.space("team").hold("tasks", "up", ttl=2)
            waiters = asyncio.gather(hold.wait(WAIT), hold.wait(0.05), hold.wait(WAIT), return_exceptions=True)
            await hold.wait(0.1)
            await client.space("team").put("tasks", "replaced")
            return [type(result) for result in await waiters]

    with Swarm() as swarm, concurrent.futures.ThreadPoolExecutor() as threads:
        node, = swarm.start(1)
        space = ghostnet.Client(node.dir).create_space("team")
        space.hold("dropped", "up")
        gc.collect()
        hold = space.hold("threads", "up", ttl=2)
        waiters = [threads.submit(raised_by, hold.wait, WAIT) for _ in range(3)]
        space.delete("threads")
        check(asyncio.run(wait_in_tasks(node)) == [ghostnet.Conflict, type(None), ghostnet.Conflict], "a task was not woken")
        check(all(isinstance(waiter.result(), ghostnet.Conflict) for waiter in waiters), "a thread was not woken")
        check(space.get("dropped") == b"up", "the key has ended with its object")


def connect(stack, node, request=""):
    sock = stack.enter_context(socket.socket(socket.AF_UNIX))
    sock.connect(os.path.join(node.dir, "api.sock"))
    sock.settimeout(WAIT)
    sock.sendall(request.encode())
    return sock


def watch_request(space, prefix):
    return f"GET /v1/kv/{space}/watch?prefix={prefix} HTTP/1.1\r\nHost: localhost\r\nAccept: application/x-ndjson\r\n\r\n"


@contextlib.contextmanager
def open_files(limit):
    """Sets this process's soft limit on open files."""
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, before[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, before)


@extended
def ten_thousand_watches_and_held_keys_need_less_than_100_mb():
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 16384 or SANITIZED:
        return "SKIPPED: this test needs 16,384 open files and a build without sanitizers"
    hold = "PUT /v1/kv/{}/{}/k?hold=1&ttl=600 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nup"
    with open_files(16384), Swarm() as swarm, contextlib.ExitStack() as watches, contextlib.ExitStack() as holds:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {})["id"]
        before = node.rss_kb()
        for first in range(0, 5000, 250):
            numbers = range(first, first + 250)
            readers = [connect(watches, node, watch_request(space, f"{i}/")) for i in numbers]
            check(all(b" 200 " in sock.recv(4096) for sock in readers), "a watch was refused")
            check(all(b" 200 " in sock.recv(4096) for sock in [connect(holds, node, hold.format(space, i)) for i in numbers]), "not held")
            check(all(f'"{i}/k"'.encode() in sock.recv(4096) for i, sock in zip(numbers, readers)), "a watch has missed its key")
        added_mb = (node.rss_kb() - before) * 1024 / 1e6
        check(added_mb < 100 and node.cli("status").returncode == 0, f"{added_mb} MB were added")
        holds.close()
        wait_for("the deletion of all keys", lambda: not node.json("GET", f"/v1/kv/{space}")["entries"], 30)
        return f"{added_mb:.0f} MB"


def the_owner_can_connect_however_the_other_connections_are_used():
    upload = "PUT /v1/kv/own/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n"
    with open_files(1024), Swarm() as swarm, contextlib.ExitStack() as stack:
        node = start_with_open_files(swarm, 1024)
        space = node.json("POST", "/v1/spaces", {})["id"]
        responses = [connect(stack, node, watch_request(space, "")).recv(4096) for _ in range(257)]
        check(b" 200 " in responses[-2] and b"256 watches" in responses[-1] and b"ulimit" in responses[-1], f"{responses[-1]}")
        for _ in range(256):
            connect(stack, node)
        wait_for("an idle connection to give way", lambda: node.cli("kv", "put", "k", "v", "--space", space).returncode == 0)
        for _ in range(300):
            with contextlib.suppress(OSError):
                connect(stack, node, upload)
        check(node.cli("status").returncode == 0 and node.cli("stop").returncode == 0, "the owner is locked out")
        node.wait_end()


def an_asyncio_client_returns_its_connections_after_a_burst():
    async def burst(client):
        space = await client.create_space()
        await asyncio.gather(*(space.put(f"k{i}", "v") for i in range(200)))

    with Swarm() as swarm:
        node, = swarm.start(1)
        asyncio.run(burst(client := ghostnet.aio.Client(node.dir)))
        wait_for("few connections", lambda: any(b"\nghostnet_api_connections %d\n" % n in node.ask("GET", "/metrics")[2] for n in range(6)))
        asyncio.run(client.close())


if __name__ == "__main__":
    main(a_key_ends_when_the_machine_of_a_client_without_heartbeats_dies, heartbeats_keep_a_key_and_reveal_a_frozen_client_or_node,
         a_forked_child_keeps_no_key_of_its_parent, a_hold_needs_no_variable_and_wakes_all_of_its_waiters,
         ten_thousand_watches_and_held_keys_need_less_than_100_mb,
         the_owner_can_connect_however_the_other_connections_are_used, an_asyncio_client_returns_its_connections_after_a_burst)
