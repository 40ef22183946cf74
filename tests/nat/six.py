"""IPv6: no NAT, but a firewall on both sides that lets in only answers. Strangers still fetch directly."""
import os
import subprocess

from libnat import HomeNode, Lab, NatSwarm, PORT, enter
from libswarm import check, main, wait_for

# A /32 of its own for each, as providers have.
PREFIX = {"pub1": "2a31:1", "pub2": "2a32:1", "a": "2a21:1", "b": "2a22:1"}
FIREWALL = """table ip6 lab {
  chain through { type filter hook forward priority 0; policy drop; ct state established,related accept; iifname "lan" accept; }
  chain into { type filter hook input priority 0; policy accept; iifname "wan" ct state new udp dport != 546 drop; }
}"""
CORE = "table ip6 core { chain hops { type filter hook forward priority 0; ip6 hoplimit < 8 drop; }; }"


def ip(lab, host, *words):
    subprocess.run(lab.inside(host) + ["ip", "-6", *words], check=True, capture_output=True, text=True)


def forwards(lab, host, rules):
    subprocess.run(lab.inside(host) + ["sysctl", "-qw", "net.ipv6.conf.all.forwarding=1"], check=True)
    subprocess.run(lab.inside(host) + ["nft", "-f", "-"], input=rules, text=True, check=True)


def address(host):
    return f"{PREFIX[host]}:1::9"


def add_ipv6(lab):
    forwards(lab, "inet", CORE)
    for host, prefix in PREFIX.items():
        outer = host if host.startswith("pub") else f"r{host}"
        ip(lab, "inet", "addr", "add", f"{prefix}::1/64", "dev", f"p-{outer}", "nodad")
        ip(lab, outer, "addr", "add", f"{prefix}::2/64", "dev", "wan", "nodad")
        ip(lab, outer, "route", "add", "default", "via", f"{prefix}::1")
        ip(lab, "inet", "route", "add", f"{prefix}:1::/64", "via", f"{prefix}::2")
        if outer == host:
            ip(lab, host, "addr", "add", f"{address(host)}/64", "dev", "wan", "nodad")
            continue
        forwards(lab, outer, FIREWALL)
        ip(lab, outer, "addr", "add", f"{prefix}:1::1/64", "dev", "lan", "nodad")
        ip(lab, host, "addr", "add", f"{address(host)}/64", "dev", "eth0", "nodad")
        ip(lab, host, "route", "add", "default", "via", f"{prefix}:1::1")


class SixNode(HomeNode):
    """Listens on IPv6 alone."""
    any_address = "[::]"

    @property
    def address(self):
        return f"{self.id}@[{address(self.host)}]:{PORT}"


def start(swarm, host, options=()):
    known = [word for node in swarm.nodes[:2] for word in ("--bootstrap", node.address)]
    node = SixNode(swarm, len(swarm.nodes), swarm.lab, host, [*options, *known])
    swarm.nodes.append(node.start())
    return node.wait_ready()


def two_firewalls_are_opened_from_inside():
    with Lab("fw/fw", pubs=2) as lab, NatSwarm(lab) as swarm:
        add_ipv6(lab)
        for host in ("pub1", "pub2"):
            start(swarm, host, ["--mode", "server"])
        a, b = start(swarm, "a"), start(swarm, "b")
        wait_for("relays", lambda: all(node.json("GET", "/v1/node")["relays"] for node in (a, b)), 20)
        source, target = os.path.join(swarm.dir, "source"), os.path.join(swarm.dir, "target")
        with open(source, "wb") as f:
            f.write(os.urandom(8 << 20))
        link = a.json("POST", "/v1/files", {"path": source})["link"]
        done = b.cli("fetch", link, "-o", target)
        check(done.returncode == 0, f"fetch: {done.stderr}")
        found = [peer for peer in b.json("GET", "/v1/peers")["peers"] if peer["id"] == a.id]
        check(found and found[0]["path"] == "direct", f"the path is {found}")
        return found[0]["address"]


enter()
main(two_firewalls_are_opened_from_inside)
