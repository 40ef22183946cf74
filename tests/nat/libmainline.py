"""libmainline.py - a private BitTorrent Mainline DHT inside the NAT laboratory.

    with Lab("portres/portres", pubs=0) as lab, Mainline(lab, dead=40) as dht:
        lab.popen("a", PROGRAM, "send", "--internet", *dht.options, path)

The nodes run in a host named `dht`, know only each other, and have no route out of the laboratory. Each node has a /16 and an
IPv6 /32 of its own, and a valid BEP 42 id. The network is small, so a lookup needs fewer steps than on the Internet.
"""
import json
import pathlib
import random
import shutil
import subprocess
import tempfile

from libnat import HERE
from libswarm import check, wait_for

PORT = 6881
BOOTSTRAP_NODES = 3
GATEWAY = "129.1.45.1"
SYSTEM_PYTHON = "/usr/bin/python3"  # Debian installs libtorrent only for its own Python.
NPM_PREFIX = HERE.parents[1] / "build" / "tools" / "bittorrent-dht"
FIREWALL = """table ip6 lab {
  chain through { type filter hook forward priority 0; policy drop; ct state established,related accept; iifname "lan" accept; }
}"""
CORE = "table ip6 core { chain hops { type filter hook forward priority 0; ip6 hoplimit < 8 drop; }; }"
# libtorrent lists every node that has stored an item, even a read-only node. In a DHT of this size, the homes would therefore query each
# other, and such a packet takes the port of a `clash` router. Among millions of nodes, a lookup does not meet the other home by chance.
NO_QUERIES_BETWEEN_HOMES = """table ip mainline { chain through { type filter hook forward priority 0;
  iifname != "p-dht" oifname != "p-dht" ip protocol udp @th,64,32 0x64313a61 drop; }; }"""  # A query begins with "d1:a".


def command_of(implementation):
    if implementation == "libtorrent":
        return [SYSTEM_PYTHON, str(HERE / "lab" / "mainline_libtorrent.py")]
    return ["node", str(HERE / "lab" / "mainline_npm.mjs"), str(NPM_PREFIX)]


def why_no_mainline(implementation="libtorrent"):
    """Returns the reason why the implementation cannot run on this machine, or None."""
    if implementation == "libtorrent":
        found = list(pathlib.Path("/usr/lib/python3/dist-packages").glob("libtorrent*"))
        return None if found else "python3-libtorrent is not installed"
    found = shutil.which("node") and (NPM_PREFIX / "node_modules" / "bittorrent-dht").is_dir()
    return None if found else "bittorrent-dht is not in build/tools"


def shell(lab, host, *command, text=""):
    done = subprocess.run(lab.inside(host) + list(command), input=text, capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"{' '.join(command)} failed in {host}: {done.stderr.strip()}")


def ip(lab, host, *lines):
    shell(lab, host, "ip", "-batch", "-", text="\n".join(lines))


def connect_ipv6(lab, host, prefix):
    """Connects a host or a router to the core, which then routes the /32 `prefix` to it."""
    shell(lab, "inet", "sysctl", "-qw", "net.ipv6.conf.all.forwarding=1")
    ip(lab, "inet", f"addr add {prefix}::1/64 dev p-{host} nodad", f"route add {prefix}::/32 via {prefix}::2")
    ip(lab, host, f"addr add {prefix}::2/64 dev wan nodad", f"route add ::/0 via {prefix}::1")


def add_ipv6(lab, host):
    """Gives IPv6 to a public host, or to a home with at most one router, which acts as a firewall. Returns the host's address."""
    shell(lab, "inet", "nft", "-f", "-", text=CORE)
    prefix = f"2a3{host[3:]}:1" if host.startswith("pub") else f"2a{ord(host):x}:1"
    if not pathlib.Path(f"/run/netns/{lab.id}-r{host}").exists():
        connect_ipv6(lab, host, prefix)
        return f"{prefix}::2"
    connect_ipv6(lab, f"r{host}", prefix)
    shell(lab, f"r{host}", "sysctl", "-qw", "net.ipv6.conf.all.forwarding=1")
    shell(lab, f"r{host}", "nft", "-f", "-", text=FIREWALL)
    ip(lab, f"r{host}", f"addr add {prefix}:1::1/64 dev lan nodad")
    ip(lab, host, f"addr add {prefix}:1::9/64 dev eth0 nodad", f"route add ::/0 via {prefix}:1::1")
    return f"{prefix}:1::9"


def addresses_of(number, ipv6):
    """BEP 42 derives an id from the low bits of each byte of the address, so all bytes vary."""
    low = number * 37 % 250 + 1
    v4, v6 = f"{130 + number % 30}.{number + 1}.{number * 11 % 250}.{low}", f"2600:{number + 1:x}:{number * 11:x}:{low:x}::1"
    return [v4, v6] if ipv6 else [v4]


class Mainline:
    """A DHT of `nodes` nodes, of which `dead` percent stop responding after they have entered the routing tables.

    `bootstrap` and `bootstrap6` list the HOST:PORT addresses of nodes that stay alive, and `options` has the matching options of
    ghostnet. libtorrent keeps its limits, and removes dead nodes from its tables within about 15 minutes. The implementation
    "bittorrent-dht" has no IPv6, and does not report the client's address. `aria2` is the number of additional aria2 nodes, which
    have random ids, store no items and do not report the client's address."""

    def __init__(self, lab, nodes=40, dead=0, ipv6=False, implementation="libtorrent", seed=1, aria2=0):
        check(8 <= nodes <= 250 and 0 <= dead <= 70, "expected 8 to 250 nodes, of which at most 70% are dead")
        self.lab, self.ipv6, self.implementation = lab, ipv6, implementation
        self.addresses = [addresses_of(number, ipv6) for number in range(nodes)]
        self.dead = random.Random(seed).sample(range(BOOTSTRAP_NODES, nodes), nodes * dead // 100)
        self.bootstrap = [f"{addresses[0]}:{PORT}" for addresses in self.addresses[:BOOTSTRAP_NODES]]
        self.bootstrap6 = [f"[{addresses[1]}]:{PORT}" for addresses in self.addresses[:BOOTSTRAP_NODES] if ipv6]
        self.options = [word for address in self.bootstrap + self.bootstrap6 for word in ("--mainline-bootstrap", address)]
        self.aria2 = [addresses_of(nodes + number, False)[0] for number in range(aria2)]
        self.process, self.others, self.folder = None, [], None

    def __enter__(self):
        reason = why_no_mainline(self.implementation)
        check(not reason, f"cannot start a Mainline DHT: {reason}")
        self.lab.run("host", "dht", GATEWAY)
        shell(self.lab, "inet", "nft", "-f", "-", text=NO_QUERIES_BETWEEN_HOMES)
        if self.ipv6:
            connect_ipv6(self.lab, "dht", "2a40:1")
        every = [address for addresses in self.addresses for address in addresses] + self.aria2
        ip(self.lab, "dht", *(f"addr add {address} dev wan{' nodad' if ':' in address else ''}" for address in every))
        ip(self.lab, "inet", *(f"route add {address} via {'2a40:1::2' if ':' in address else GATEWAY}" for address in every))
        self.process = self.lab.popen("dht", *command_of(self.implementation), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        try:
            self.request({"port": PORT, "nodes": self.addresses, "dead": self.dead})
            self.silence(self.dead)
            for address in self.aria2:
                self.start_aria2(address)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.process, *self.others:
            process.kill()
            process.communicate()
        if self.folder:
            shutil.rmtree(self.folder)

    def start_aria2(self, address: str) -> None:
        """aria2 has no built-in bootstrap host. It runs a DHT node only during a download, so it waits for a torrent that does not exist."""
        self.folder = self.folder or tempfile.mkdtemp(prefix="ghostnet-aria2-")
        self.others.append(self.lab.popen(
            "dht", "aria2c", "--no-conf", "--quiet", "--disable-ipv6",
            f"--interface={address}", f"--dht-listen-port={PORT}", f"--dht-entry-point={self.bootstrap[0]}",
            f"--dht-file-path={self.folder}/{address}", f"--dir={self.folder}", f"magnet:?xt=urn:btih:{random.randbytes(20).hex()}"))
        sockets = [*self.lab.inside("dht"), "ss", "-Huan", "src", f"{address}:{PORT}"]
        wait_for("the DHT port of aria2", lambda: subprocess.check_output(sockets), 30)
        self.request({"introduce": address})

    def request(self, message):
        print(json.dumps(message), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        check(line, f"the {self.implementation} nodes have stopped")
        return json.loads(line)

    def silence(self, numbers):
        """Drops all further packets from the laboratory to the nodes with these numbers, without an ICMP error."""
        ip(self.lab, "inet", *(f"route replace blackhole {address}" for number in numbers for address in self.addresses[number]))

    def counters(self):
        """Returns the sums of libtorrent's counters, such as dht_put_in and dht_messages_in_dropped."""
        return self.request({})

    def finds(self, key, seq):
        """Returns True if one of the nodes can look up this version of the mutable item of a public key, given in hexadecimal."""
        return self.request({"get": key, "seq": seq})["seq"] == seq
