"""libnat.py - real nodes in the hosts of the NAT laboratory (lab/natlab.sh): behind home routers, carriers, firewalls."""
import atexit
import functools
import itertools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e"))

from libswarm import Failure, Node, Swarm, check, run  # noqa: E402 - the path comes first

# what ./dev unpacks instead of installing it
os.environ["PATH"] += "".join(f":{HERE.parents[1]}/build/tools/usr/{folder}" for folder in ("bin", "sbin"))
NATLAB = str(HERE / "lab" / "natlab.sh")
TOOLS = ("ip", "nft", "conntrack", "nsenter", "unshare", "ss", "sysctl")
PORT = 4747
RECIPE_SERVER = "--mode server --relay on --relay-rate 5MB --relay-month 500GB --relay-listen 0.0.0.0:443".split()
numbers = itertools.count(1)


def why_not():
    """What this machine lacks for the laboratory, or None. Asks by building the smallest one."""
    missing = [tool for tool in TOOLS if not shutil.which(tool)]
    if missing:
        return f"{', '.join(missing)} not found"
    if os.geteuid() != 0:
        return "not root, and no namespaces of its own either"
    try:
        with Lab("portres", pubs=1) as lab:
            lab.run("exec", "a", "true")
    except Failure as e:
        return str(e)
    return None


def clean_up(number, _):
    """A signal ends the program; what it started goes with it."""
    for lab in list(Lab.standing):
        lab.run("down", quiet=True)
    shutil.rmtree(tempfile.tempdir, ignore_errors=True)
    os._exit(128 + number)


def enter():
    """Call first. Without root the program runs again in a user namespace. Where no laboratory can be, it ends as skipped;
    with CI=true, where nobody would notice a skip, as failed."""
    if os.geteuid() != 0 and not os.environ.get("GN_NAT_WRAPPED") and shutil.which("unshare"):
        if subprocess.run(["unshare", "-Urnm", "true"], capture_output=True, check=False).returncode == 0:
            os.environ["GN_NAT_WRAPPED"] = "1"
            os.execvp("bash", ["bash", NATLAB, "wrap", sys.executable, *sys.argv])
    reason = why_not()
    if reason:
        ci = os.environ.get("CI") == "true"
        print(f"{'FAIL' if ci else 'SKIPPED'}: no NAT laboratory: {reason}", flush=True)
        sys.exit(1 if ci else 77)
    tempfile.tempdir = tempfile.mkdtemp(prefix="gn-nat-")
    atexit.register(shutil.rmtree, tempfile.tempdir, True)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, clean_up)


class Lab:
    """with Lab("portres/symmetric") as lab: hosts a and b behind their routers, and pub1, pub2, ... in the public net."""
    standing = set()

    def __init__(self, topology, pubs=2, **settings):
        self.topology = topology
        self.id = f"n{os.getpid()}-{next(numbers)}"
        self.env = {**os.environ, "NATLAB_ID": self.id, "NATLAB_PUBS": str(pubs),
                    **{f"NATLAB_{name.upper()}": str(value) for name, value in settings.items()}}

    def run(self, *args, quiet=False, timeout=60):
        """natlab.sh ARGS: what it printed. A Failure when it fails, unless quiet."""
        done = subprocess.run(["bash", NATLAB, *args], env=self.env, capture_output=True, text=True, timeout=timeout, check=False)
        if done.returncode != 0 and not quiet:
            raise Failure(f"natlab.sh {' '.join(args)}: {(done.stderr or done.stdout).strip()[-500:]}")
        return done.stdout

    def address(self, host):
        return self.run("address", host).strip()

    def inside(self, host):
        """The beginning of a command that runs in a host."""
        return ["nsenter", f"--net=/run/netns/{self.id}-{host}"]

    def popen(self, host, *command, **options):
        return subprocess.Popen(self.inside(host) + list(command), **options)

    def __enter__(self):
        self.standing.add(self)
        try:
            self.run("up", self.topology)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.run("down", quiet=True)
        self.standing.discard(self)


class HomeNode(Node):
    """A node in a host of the laboratory. It listens on the port that real ones use."""
    any_address = "0.0.0.0"

    def __init__(self, swarm, index, lab, host, options=()):
        super().__init__(swarm, index, options, launcher=functools.partial(lab.popen, host))
        self.lab, self.host = lab, host

    def default_options(self):
        return ["--listen", f"{self.any_address}:{PORT}", "--log-level", os.environ.get("GN_NAT_LOG", "info")]

    @property
    def address(self):
        return f"{self.id}@{self.lab.address(self.host)}:{PORT}"


class DefaultNode(HomeNode):
    """Listens on the default addresses of both families, unless its options name others."""

    def default_options(self):
        return []


class NatSwarm(Swarm):
    """Nodes in the hosts of a laboratory; the public hosts' are the bootstrap nodes of the others."""

    def __init__(self, lab, options=()):
        super().__init__(options)
        self.lab = lab
        self.bootstrap = []

    def start_in(self, *hosts, options=()):
        """One node per host, ready, joining through the public ones that stand."""
        known = [word for address in self.bootstrap for word in ("--bootstrap", address)]
        new = [HomeNode(self, len(self.nodes) + i, self.lab, host, self.options + list(options) + known)
               for i, host in enumerate(hosts)]
        self.nodes += new
        for node in new:
            node.start()
        for node in new:
            node.wait_ready()
        return new

    def start_public(self, count):
        for number in range(1, count + 1):
            self.bootstrap.append(self.start_in(f"pub{number}", options=["--mode", "server", "--relay-listen", "0.0.0.0:443"])[0].address)

    def start_recipe(self, *hosts, options=()):
        """Starts public nodes as docs/recipes/public-node.md does, with a tunnel server. All later nodes get the network key."""
        key = os.path.join(self.dir, "team.key")
        check(run("network", "new-key", key).returncode == 0, "cannot create the network key")
        self.options += ["--network-key", key]
        for host in hosts:
            node = self.start_in(host, options=[*RECIPE_SERVER, *options])[0]
            self.bootstrap.append(f"{self.lab.address(host)}:{PORT}")
        return node


class Arrivals:
    """Which addresses large datagrams come from at a host, how much, and since when: the network's own word on whether two
    nodes talk directly. Probes and queries are smaller than `LARGE`."""
    LARGE = 1000

    def __init__(self, lab, host):
        self.prefix = lab.inside(host) + ["nft"]
        rules = f"""table ip arrivals {{
            set from {{ type ipv4_addr; size 4096; flags dynamic,timeout; timeout 1h; counter; }}
            chain into {{ type filter hook input priority -200; ip protocol udp udp length > {self.LARGE} add @from {{ ip saddr }}; }}
        }}"""
        self.restart = ["add table ip arrivals", "delete table ip arrivals", rules]
        self.reset()

    def reset(self):
        done = subprocess.run(self.prefix + ["-f", "-"], input="\n".join(self.restart), text=True, capture_output=True, check=False)
        check(done.returncode == 0, f"nft: {done.stderr}")

    def read(self):
        """{address: (bytes, monotonic time of the first)}"""
        text = subprocess.run(self.prefix + ["list", "set", "ip", "arrivals", "from"], capture_output=True, text=True, check=True).stdout
        now = time.monotonic()
        found = {}
        for address, amount, left in re.findall(r"(\d+\.\d+\.\d+\.\d+) counter packets \d+ bytes (\d+) expires (\S+?)[,\s}]", text):
            found[address] = (int(amount), now - (3600 - seconds_of(left)))
        return found


def seconds_of(text):
    """59m58s996ms as nft writes it."""
    units = {"d": 86400, "h": 3600, "m": 60, "s": 1, "ms": 0.001}
    return sum(int(number) * units[unit] for number, unit in re.findall(r"(\d+)(ms|[dhms])", text))
