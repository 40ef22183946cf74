"""providers.py - programs find each other by a name, and follow another node's key and the node's peers."""
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

from libswarm import PATIENCE, PROGRAM, Swarm, check, extended, main, run, wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[2]
WAIT = 30 * PATIENCE
sys.path.insert(0, str(SOURCE / "bindings/python"))

import ghostnet  # noqa: E402

raises = unittest.TestCase().assertRaises


@contextlib.contextmanager
def running(*command, **options):
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def providers_are_found_and_can_be_dialled():
    with Swarm() as swarm, unittest.mock.patch.dict(os.environ, HOME=swarm.dir):
        a = swarm.start(1)[0]
        worker = ghostnet.Client("~/" + os.path.basename(a.dir))
        announcement = worker.provide("jobs/ü")
        check(not announcement.stored, "a lone node reports a stored announcement")
        b, c = swarm.start(2)
        wait_for("another attempt", lambda: announcement.stored, 30)
        check(c.cli("providers", "other").returncode == 3, "an unknown name has a provider")
        raises(ghostnet.Invalid, worker.provide, "x" * 256)
        client = ghostnet.Client(c.dir)
        provider, = client.providers("jobs/ü")
        check((provider.contact, provider.addresses) == (a.address, [a.listen]), provider)
        with worker.start_server(lambda channel: channel.sendall(b"hello"), "greet", anyone=True), \
                client.open_stream(provider.contact, "greet", timeout=WAIT) as channel:
            check(channel.recv_all() == b"hello", "the provider has not replied")
        with running(PROGRAM, "--data-dir", b.dir, "provide", "jobs/ü") as command:
            wait_for("both providers", lambda: sorted(c.cli("providers", "jobs/ü").stdout.decode().split()) == sorted([a.id, b.id]))
            announcement.close()
            wait_for("the end of the announcement", lambda: [p.id for p in worker.providers("jobs/ü")] == [b.id])
            b.stop()
            check(command.wait(WAIT) != 0, "the command has not reported that its node has stopped")
        raises(ghostnet.Timeout, client.open_stream, b.address, "greet", timeout=0.2)
        swarm.drain()


@extended
def a_watch_follows_the_key_of_another_node():
    with Swarm() as swarm:
        a, b = swarm.start(2)
        own, remote = ghostnet.Client(a.dir).space("own"), ghostnet.Client(b.dir).space(a.id)
        own.put("state", "one")
        raises(ghostnet.NotFound, remote.watch)
        unjoined = ghostnet.Client(a.dir).create_space().id
        result = b.cli("kv", "watch", "state", "--space", unjoined)
        check(result.returncode == 3 and b"connect to the node" in result.stderr, result)
        with ghostnet.Client(b.dir).space(unjoined).watch("state") as changes:
            raises(ghostnet.NotFound, changes.next, WAIT)
        with remote.watch("state") as changes, remote.watch("later") as later, \
                running(PROGRAM, "--data-dir", b.dir, "kv", "watch", "state", "--space", a.id, stderr=subprocess.STDOUT) as command:
            check("every 5 s" in command.stdout.readline() and "put state = one" in command.stdout.readline(), "the command is silent")
            check(changes.next(WAIT).value == b"one", "the current value is missing")
            own.put("state", b"\xff")
            check(changes.next(WAIT).value == b"\xff", "the change is missing")
            own.delete("state")
            own.put("later", "new")
            check(later.next(WAIT).value == b"new", "the new key of a peer is missing")
            check(changes.next(WAIT).deleted, "the deletion is missing")
            swarm.drain()


def a_watch_can_omit_renewals():
    with Swarm() as swarm:
        space = ghostnet.Client(swarm.start(1)[0].dir).create_space()
        space.put("old", "1", ttl=600)
        with space.watch(renewals=False) as quiet, space.watch() as everything:
            for key, value, is_news in ("old", "1", False), ("new", "1", True), ("new", "1", False), ("old", "2", True), \
                    ("new", None, True), ("new", "1", True):
                written = space.put(key, value, ttl=600) if value else space.delete(key)
                for watch in [everything] + [quiet] * is_news:
                    check(watch.next(WAIT).version == written.version, f"a wrong change precedes {key}={value}")
            for _ in "the write", "a renewal before the watch reads the value":
                space.put("binary", b"\0\xff", ttl=600)
            check(quiet.next(WAIT).value == b"\0\xff", "a renewal has hidden the write")
        swarm.drain()


def events_report_a_peer_that_joins_and_leaves():
    with Swarm() as swarm, ghostnet.Client(swarm.start(1)[0].dir).events() as events:
        other = swarm.start(1)[0]
        joined = events.next(WAIT)
        with running(PROGRAM, "--data-dir", swarm.nodes[0].dir, "peers", "--follow") as command:
            check(command.stdout.readline() == f"joined {other.address}\n", "the current peer is missing")
            third = swarm.start(1)[0]
            check(command.stdout.readline() == f"joined {third.address}\n" and events.next(WAIT).peer.id == third.id, "the new peer is missing")
            other.stop()
            check(command.stdout.readline() == f"left {other.address}\n", "the stopped peer has not left")
        check([(e.kind, e.peer.id) for e in (joined, events.next(WAIT))] == [("joined", other.id), ("left", other.id)], joined)


@extended
def the_worker_pool_of_the_guide_survives_churn():
    code = re.findall(r"```python\n(.*?)```", (SOURCE / "docs/guides/worker-pool.md").read_text(), re.S)[0]
    check(len(code.splitlines()) <= 40, "the program is longer than 40 lines")
    with tempfile.TemporaryDirectory(prefix="gn-") as home, contextlib.ExitStack() as cleanup:
        env = {**os.environ, "XDG_DATA_HOME": home, "PYTHONPATH": sys.path[0]}

        def swarm(command):
            result = run("swarm", *command.split(), env=env)
            check(result.returncode == 0, result.stderr)
            return result.stdout.decode().strip()

        def start(role, index):
            return cleanup.enter_context(running(sys.executable, "-Bc", code, role, f"{home}/ghostnet-swarm/node{index}", ticket, env=env))

        swarm("up 4")
        cleanup.callback(swarm, "down")
        swarm("exec 0 kv space new --name pool")
        ticket = swarm("exec 0 kv space invite pool --write")
        client = start("client", 0)
        for replaced in 0, 3:  # After the churn, only new nodes can do the work.
            if replaced:
                swarm(f"churn --nodes {replaced}")
            for index in 1, 2:
                start("worker", index)
            for job in range(10 * replaced, 10 * replaced + 5):
                print(job, file=client.stdin, flush=True)
                check(client.stdout.readline() == f"{job} {job * job}\n", f"job {job} has a wrong result")


@extended
def the_worker_pool_outlasts_a_restart_and_gives_up_without_workers():
    code = re.findall(r"```python\n(.*?)```", (SOURCE / "docs/guides/worker-pool.md").read_text(), re.S)[0]
    with Swarm() as swarm:
        first, second = swarm.start(2)
        first.cli("kv", "space", "new", "--name", "pool")
        ticket = first.cli("kv", "space", "invite", "pool", "--write").stdout.decode().strip()

        def start(program, role, node):
            return running(sys.executable, "-Bc", program, role, node.dir, ticket, env={**os.environ, "PYTHONPATH": sys.path[0]})

        with start(code.replace("+ 60", "+ 1"), "client", first) as client:
            print(1, file=client.stdin, flush=True)
            check(client.wait(WAIT) == 1, "the client has not failed")
        with start(code, "client", first) as client, start(code, "worker", second):
            for job in 2, 3:
                if job == 3:
                    second.stop()
                    second.start().wait_ready()
                print(job, file=client.stdin, flush=True)
                check(client.stdout.readline() == f"{job} {job * job}\n", f"job {job} has a wrong result")


if __name__ == "__main__":
    main(providers_are_found_and_can_be_dialled, a_watch_follows_the_key_of_another_node, a_watch_can_omit_renewals,
         events_report_a_peer_that_joins_and_leaves, the_worker_pool_of_the_guide_survives_churn,
         the_worker_pool_outlasts_a_restart_and_gives_up_without_workers)
