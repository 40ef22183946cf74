"""Watches and held keys whose other side vanishes, reads slowly, or exists in large numbers."""
import os
import pathlib
import signal
import subprocess
import sys

from libdays import ip, start_inside, two_namespaces
from libswarm import PATIENCE, Swarm, check, main, wait_for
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


if __name__ == "__main__":
    main(a_key_ends_when_the_machine_of_a_client_without_heartbeats_dies, heartbeats_keep_a_key_and_reveal_a_frozen_client_or_node,
         a_forked_child_keeps_no_key_of_its_parent)
