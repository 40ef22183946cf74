"""changes.py - a dual-stack laboratory whose addresses, routes, MTUs and routers can be changed while nodes run.

Hosts a and b each have two interfaces. eth0 leads to the host's own router (ra or rb), and eth1 to a shared router (rc).
Every change leaves a path between the two hosts, although the path may require a relay or a tunnel.
"""
import dataclasses
import subprocess

from libnat import Lab
from libswarm import check

HOSTS = ("a", "b")
ROUTERS = ("a", "b", "c")
PUBLIC_HOSTS = ("pub1", "pub2", "pub3")
VPN_TABLE = 51820

FIREWALL6 = """table ip6 lab {
  chain through { type filter hook forward priority 0; policy drop; ct state established,related accept; iifname "lan" accept; }
  chain into { type filter hook input priority 0; policy accept; iifname "wan" meta l4proto udp ct state new drop; }
}"""
CORE6 = "table ip6 core { chain hops { type filter hook forward priority 0; ip6 hoplimit < 8 drop; }; }"
HOST_FIREWALL = """chain into { type filter hook input priority 0; policy drop; iifname lo accept; ct state established,related accept;
  meta l4proto { icmp, ipv6-icmp } accept; udp dport 5353 accept; }"""  # the default rules of ufw
DROP_ALL = "chain through { type filter hook forward priority -300; policy drop; }"
DROP_TOO_BIG = """chain out { type filter hook output priority 0;
  icmp type destination-unreachable icmp code frag-needed drop; icmpv6 type packet-too-big drop; }"""


def prefix6(name: str) -> str:
    """The first 32 bits of the IPv6 addresses of a router or a public host."""
    return f"2a3{name[3:]}:1" if name in PUBLIC_HOSTS else f"2a2{ROUTERS.index(name) + 1}:1"


def public_address6(name: str) -> str:
    return f"{prefix6(name)}::2"


@dataclasses.dataclass
class Attachment:
    """How a host is connected."""
    number: int  # the last part of its addresses
    families: str = "46"
    uplink: str = "eth0"  # the interface that carries its traffic to the internet
    routing: str = "single"  # single: the other interface is down; metric, policy: both are up


class Network:
    def __init__(self, lab: Lab, families: dict[str, str]) -> None:
        self.lab = lab
        self.hosts = {host: Attachment(20 + 100 * i, families[host]) for i, host in enumerate(HOSTS)}
        self.applied: dict[str, list[str]] = {host: [] for host in HOSTS}
        self.leases = 0
        self.add_ipv6()
        for host in HOSTS:
            self.shell("rc", f"ip link add l-{host} type veth peer name eth1 netns {lab.id}-{host}; ip link set l-{host} master lan up")
            self.shell(host, "ip -4 addr flush dev eth0")
            self.configure(host)

    def shell(self, where: str, script: str, stdin: str = "") -> None:
        done = subprocess.run(self.lab.inside(where) + ["sh", "-ec", script], input=stdin, capture_output=True, text=True, check=False)
        check(done.returncode == 0, f"in {where}: {script}: {done.stderr}")

    def set_table(self, where: str, name: str, chains: str) -> None:
        """Replaces an nftables table. Without chains the table has no effect."""
        self.shell(where, "nft -f -", f"table inet {name}\ndelete table inet {name}\ntable inet {name} {{\n{chains}\n}}\n")

    def add_ipv6(self) -> None:
        forward = "sysctl -qw net.ipv6.conf.all.forwarding=1; nft -f -"
        core = [forward]
        for name in ROUTERS + PUBLIC_HOSTS:
            prefix, box = prefix6(name), name if name in PUBLIC_HOSTS else f"r{name}"
            core += [f"ip addr add {prefix}::1/64 dev p-{box} nodad", f"ip route add {prefix}:1::/64 via {prefix}::2"]
            script = f"ip addr add {prefix}::2/64 dev wan nodad; ip route add default via {prefix}::1"
            if name in ROUTERS:
                script += f"; ip addr add {prefix}:1::1/64 dev lan nodad; {forward}"
            self.shell(box, script, FIREWALL6)
        self.shell("inet", "; ".join(core), CORE6)

    def router_of(self, host: str, interface: str = "") -> str:
        """The router on an interface of a host, by default on its uplink."""
        return host if (interface or self.hosts[host].uplink) == "eth0" else "c"

    def settings_of(self, host: str, interface: str) -> list[str]:
        """The addresses, routes and rules of one interface, as arguments of `ip` with {} in place of the verb."""
        state, router = self.hosts[host], self.router_of(host, interface)
        lan4, lan6 = f"192.168.{ROUTERS.index(router) + 1}.", f"{prefix6(router)}:1::"
        active = interface == state.uplink
        lines = []
        for family, lan, bits in (("4", lan4, 24), ("6", lan6, 64)):
            if family not in state.families:
                continue
            lines.append(f"-{family} addr {{}} {lan}{state.number}/{bits} dev {interface}")
            default = f"-{family} route {{}} default via {lan}1 dev {interface}"
            if active and state.routing == "policy":  # as wg-quick does
                lines += [f"{default} table {VPN_TABLE}", f"-{family} rule {{}} pref 100 table main suppress_prefixlength 0",
                          f"-{family} rule {{}} pref 101 not fwmark {VPN_TABLE} table {VPN_TABLE}"]
            else:
                lines.append(f"{default} metric {100 if active else 600}")
        return lines

    def configure(self, host: str) -> None:
        """Makes the host match its Attachment, and leaves unchanged settings in place."""
        state = self.hosts[host]
        up = [name for name in ("eth0", "eth1") if name == state.uplink or state.routing != "single"]
        wanted, old = [line for name in up for line in self.settings_of(host, name)], self.applied[host]
        script = [f"ip {line.format('del')} || true" for line in reversed(old) if line not in wanted]
        script += [f"ip link set {name} {'up' if name in up else 'down'}" for name in ("eth0", "eth1")]
        # The kernel deletes routes together with their source address, so routes are always set again.
        script += [f"ip {line.format('replace' if ' route ' in line else 'add')}" for line in wanted if " route " in line or line not in old]
        self.shell(host, "\n".join(script))
        self.applied[host] = wanted

    # ---- Changes at a host ----

    def new_address(self, host: str) -> None:
        self.hosts[host].number += 1
        self.configure(host)

    def set_families(self, host: str, families: str) -> None:
        self.hosts[host].families = families
        self.configure(host)

    def switch_uplink(self, host: str, routing: str) -> None:
        state = self.hosts[host]
        state.uplink, state.routing = "eth1" if state.uplink == "eth0" else "eth0", routing
        self.configure(host)

    def enable_firewall(self, host: str) -> None:
        self.set_table(host, "host", HOST_FIREWALL)
        self.shell(host, "conntrack -F")

    def set_interface_mtu(self, host: str, mtu: int) -> None:
        """Sets the MTU of the host's uplink, and of the LAN that the uplink leads to."""
        state, router = self.hosts[host], self.router_of(host)
        self.shell(host, f"ip link set {state.uplink} mtu {mtu}")
        self.shell(f"r{router}", f"ip link set lan mtu {mtu}")

    # ---- Changes at the router that a host currently uses ----

    def set_path_mtu(self, host: str, mtu: int, icmp: bool) -> None:
        """Sets the MTU between the router and the internet. Without ICMP, larger packets vanish silently."""
        box = f"r{self.router_of(host)}"
        self.shell(box, f"ip link set wan mtu {mtu}")
        self.shell("inet", f"ip link set p-{box} mtu {mtu}")
        for where in (box, "inet"):
            self.set_table(where, "black_hole", "" if icmp else DROP_TOO_BIG)

    def forget_mappings(self, host: str) -> None:
        self.lab.run("rebind", self.router_of(host))

    def set_nat_type(self, host: str, nat_type: str) -> None:
        self.lab.run("retype", self.router_of(host), nat_type)

    def new_public_address(self, host: str) -> None:
        self.leases += 1
        self.lab.run("renumber", self.router_of(host), f"{130 + self.leases // 200}.{self.leases % 200}.45.10")

    def set_internet(self, host: str, up: bool) -> None:
        self.set_table(f"r{self.router_of(host)}", "outage", "" if up else DROP_ALL)

    def set_router_power(self, host: str, on: bool) -> None:
        """A router that is off forwards nothing, and the host's interface has no carrier. It starts without mappings."""
        if on:
            self.forget_mappings(host)
        self.set_internet(host, on)
        self.shell(f"r{self.router_of(host)}", f"ip link set l-{host} {'up' if on else 'down'}")
