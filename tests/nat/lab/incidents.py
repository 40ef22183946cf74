"""incidents.py - the cases of life.py in which a machine must stay reachable, and its open streams must continue."""
import os
import pathlib
import select
import subprocess
import sys
import time

from changes import HOST_FIREWALL
from libnat import PORT, HomeNode, Lab, NatSwarm
from libswarm import PROGRAM, check, wait_for

RECOVERY_MAX = 45  # seconds
ECHO = """
import socket
server = socket.create_server(("127.0.0.1", 7))
print(flush=True)
client = server.accept()[0]
while data := client.recv(100):
    client.sendall(data)
"""


def shell(lab: Lab, where: str, script: str) -> None:
    done = subprocess.run([*lab.inside(where), "sh", "-ec", script], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"in {where}: {script}: {done.stderr}")


def forward_ports(lab: Lab, host: str) -> list[str]:
    """Forwards the ports of a node to the first host of a home, and returns the options that announce them."""
    for port in (f"udp dport {PORT}", "tcp dport 443"):
        shell(lab, f"r{host}", f"nft add rule ip lab before iifname wan {port} dnat to 192.168.1.{9 * (ord(host) - ord('a') + 1)}")
    return ["--announce", f"{lab.address(host)}:{PORT}"]


def wait_for_path(caller: HomeNode, peer: HomeNode, words: str = "reached") -> None:
    wait_for(f"'{words}' from connect", lambda: words in caller.cli("connect", peer.id, "--timeout", "2s").stdout.decode(), RECOVERY_MAX)


class Stream:
    """A stream to an echo service over a direct path."""

    def __init__(self, caller: HomeNode, server: HomeNode) -> None:
        self.service = server.lab.popen(server.host, sys.executable, "-c", ECHO, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.service.stdout.readline()
        pathlib.Path(server.dir, "config.ini").write_text(f"[expose]\nservice = echo 7 allow={caller.id}\n", encoding="ascii")
        check(server.cli("config", "reload").returncode == 0, "cannot expose the echo service")
        wait_for_path(caller, server, "directly")
        self.pipe = caller.lab.popen(caller.host, PROGRAM, "--data-dir", caller.dir, "pipe", server.id, "echo",
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.echo()

    def echo(self) -> None:
        os.write(self.pipe.stdin.fileno(), b"x")
        check(select.select([self.pipe.stdout], [], [], RECOVERY_MAX)[0], "the stream hangs")
        check(os.read(self.pipe.stdout.fileno(), 1) == b"x", "the stream has ended")


def recover(stream: Stream, caller: HomeNode, machine: HomeNode) -> str:
    """`caller` has had no connection to the machine."""
    began = time.monotonic()
    stream.echo()
    paused = time.monotonic() - began
    wait_for_path(caller, machine)
    took = time.monotonic() - began
    check(took <= RECOVERY_MAX, f"the machine was reached only after {took:.0f} s")
    return f"the stream paused for {paused:.1f} s, and another node had connected after {took:.1f} s"


def a_home_stays_reachable_when_its_router_forgets_the_mapping() -> str:
    with Lab("portres/portres/portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        swarm.start_recipe("pub1")
        home = swarm.start_in("a", options=[*forward_ports(lab, "a"), "--relay", "off"])[0]
        wait_for("the home to be public", lambda: b"reachability  public" in home.cli("doctor").stdout, 40)
        stream = Stream(swarm.start_in("b")[0], home)
        lab.run("retype", "a", "portres")
        result = recover(stream, swarm.start_in("c")[0], home)
        wait_for("doctor to notice the change", lambda: b"nothing arrived. They can use the relay" in home.cli("doctor").stdout, 30)
        return result


def add_uplink(host: str, routes: str) -> str:
    """Connects the host a or b to the router of c, while a has a stream to b."""
    with Lab("portres/portres/portres/portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        swarm.start_recipe("pub1")
        a, b, other = swarm.start_in("a", "b", "d")
        stream = Stream(a, b)
        shell(lab, "rc", f"""ip link add guest type veth peer name eth1 netns {lab.id}-{host}; ip link set guest master lan up
            ip addr add 10.8.0.1/24 dev lan; nft insert rule ip lab through iifname lan ip saddr != 10.8.0.5 drop""")
        shell(lab, host, f"sysctl -qw net.ipv4.conf.all.rp_filter=2; ip addr add 10.8.0.5/24 dev eth1; ip link set eth1 up; {routes}")
        return recover(stream, other, a if host == "a" else b)


def a_stream_survives_a_vpn() -> str:
    return add_uplink("a", "ip route add 0.0.0.0/1 via 10.8.0.1; ip route add 128.0.0.0/1 via 10.8.0.1")


def a_stream_survives_a_cable_beside_wifi() -> str:
    return add_uplink("b", "ip route add default via 192.168.1.1 metric 600; ip route replace default via 10.8.0.1")


def a_neighbour_stays_reachable_through_its_firewall() -> str:
    with Lab("portres/same/same", pubs=0) as lab, NatSwarm(lab) as swarm:
        server, laptop, other = swarm.start_in("a", "b", "c")
        stream = Stream(laptop, server)
        # The rule for DHT queries keeps the server from opening its firewall by chance.
        shell(lab, "a", f"""nft 'table inet host {{ {HOST_FIREWALL}
            chain out {{ type filter hook output priority 0; udp dport {PORT} udp length > 100 ct state new drop; }}; }}'""")
        time.sleep(3)  # The first announcements must be over.
        shell(lab, "a", "conntrack -F")
        return recover(stream, other, server)


INCIDENTS = {"mapping": a_home_stays_reachable_when_its_router_forgets_the_mapping, "vpn": a_stream_survives_a_vpn,
             "cable": a_stream_survives_a_cable_beside_wifi, "firewall": a_neighbour_stays_reachable_through_its_firewall}
