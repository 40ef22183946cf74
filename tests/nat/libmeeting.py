"""libmeeting.py - homes that have no ghostnet server, and meet through the laboratory's Mainline DHT."""
import contextlib
import os
import pathlib
import subprocess
import sys
import time

from libnat import HomeNode, Lab, NatSwarm
from libmainline import Mainline
from libsend import Machine
from libswarm import check, wait_for

# Writes every IP packet of the network namespace to a file, after a length of two bytes.
CAPTURE = """
import socket, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
out = open(sys.argv[1], "wb", buffering=0)
print("ready", flush=True)
while True:
    packet, (device, protocol, *_) = s.recvfrom(65535)
    if device != "lo" and protocol in (0x0800, 0x86DD):
        out.write(len(packet).to_bytes(2, "big") + packet)
"""


class Homes:
    """A laboratory with a Mainline DHT. Every node and command that is started here gets the DHT's bootstrap addresses."""

    def __init__(self, topology, pubs=0, **dht):
        self.lab, self.dht_options, self.stack = Lab(topology, pubs=pubs), dht, contextlib.ExitStack()
        self.dht = self.swarm = None
        self.count = 0

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            stack.enter_context(self.lab)
            self.dht = stack.enter_context(Mainline(self.lab, **self.dht_options))
            self.swarm = stack.enter_context(NatSwarm(self.lab))
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *error):
        return self.stack.__exit__(*error)

    def path(self, name):
        return pathlib.Path(self.swarm.dir, name)

    def node(self, host, *options, env=None, kind=HomeNode):
        node = kind(self.swarm, len(self.swarm.nodes), self.lab, host, [*self.dht.options, *options])
        node.env = env
        self.swarm.nodes.append(node)
        return node.start().wait_ready()

    def machine(self, host, settings=""):
        """Returns a user's machine, whose config.ini names the laboratory's DHT. `settings` continues the section [node]."""
        self.count += 1
        hosts = "".join(f"mainline-bootstrap = {address}\n" for address in self.dht.bootstrap + self.dht.bootstrap6)
        return self.stack.enter_context(Machine(self.swarm, f"{host}{self.count}", f"[node]\n{hosts}{settings}", self.lab.inside(host)))

    def capture(self, host):
        """Records the packets of a host. Returns a function that lists the packets so far."""
        self.count += 1
        path = self.path(f"capture{self.count}")
        process = self.lab.popen(host, sys.executable, "-c", CAPTURE, str(path), stdout=subprocess.PIPE)
        self.stack.callback(lambda: (process.kill(), process.communicate()))
        check(process.stdout.readline() == b"ready\n", "the capture did not start")

        def packets():
            data, found, at = path.read_bytes(), [], 0
            while at < len(data):
                end = at + 2 + int.from_bytes(data[at:at + 2], "big")
                found.append(data[at + 2:end])
                at = end
            return found
        return packets

    def send(self, source="a", target="b", size=200_000, pause=0):
        """Moves a file with `send --internet`. Returns the code, and the seconds from `receive` to its exit."""
        alice, bob = self.machine(source), self.machine(target)
        content = os.urandom(size)
        (alice.home / "file").write_bytes(content)
        sender, code = alice.host("send", "--internet", "file")
        time.sleep(pause)
        began = time.monotonic()
        bob.run("receive", code, "--yes", text="Mainline")
        took = time.monotonic() - began
        alice.ends(sender)
        check((bob.home / "file").read_bytes() == content, "the copy differs")
        return code, took


def output(node, *args, timeout=60):
    """Runs a command that must succeed, and returns the first line of its output."""
    done = node.cli(*args, timeout=timeout)
    check(done.returncode == 0, f"{' '.join(args)[:80]}: exit code {done.returncode}: {done.stderr.decode()}")
    return done.stdout.decode().partition("\n")[0]


def mainline_of(node):
    return node.json("GET", "/v1/nat")["mainline"]


def wait_until_published(*nodes):
    for node in nodes:
        wait_for("the record in Mainline", lambda node=node: mainline_of(node)["state"] == "published", 40)


def fetch(homes, source, target, name="file"):
    """Shares a file on one node and fetches it on another. Returns the link."""
    content = os.urandom(200_000)
    homes.path(name).write_bytes(content)
    link = output(source, "share", str(homes.path(name)))
    done = target.cli("fetch", link, "-o", str(homes.path(name + ".copy")), "--timeout", "50s", timeout=60)
    check(done.returncode == 0, f"fetch: exit code {done.returncode}: {done.stderr.decode()}")
    first = done.stderr.decode().partition("\n")[0]
    check("cannot be reached" not in first, f"fetch has reported a failure during its first call: {first}")
    check(homes.path(name + ".copy").read_bytes() == content, "the copy differs")
    return link
