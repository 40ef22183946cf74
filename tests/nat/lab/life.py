"""life.py - a long transfer between homes goes on over what happens to networks.

usage: life.py [CASE...] [--mib N] [--keep FOLDER]
       life.py --seeds 1-50 [--rounds N] [-j N] [--plan] [--keep FOLDER]

  quiet      nothing happens: what the others are measured against
  rebind     both home routers forget their mappings, one after the other, as after a reboot
  renumber   the router of who shares gets another public address
  roam       who fetches goes over to another network, as from Wi-Fi to a telephone's
  relay      the pair cannot be direct, and the relay that carries the transfer is killed; its network has a key and its
             relays no limit, as one's own
  idle       a home does nothing for a minute: bytes a second that its reservations cost, for each relay, headers counted
  spare      the bytes a second that a reachable node sends for its spare reservation
Each line: seconds in all, the longest time without a new byte, and how much more than the file came over the wire.
The following cases have one public node or none, and fail unless an open stream continues and the machine is reached within 45 s.
  mapping    the router of a reachable home forgets its port mapping
  vpn        a VPN takes all traffic of the caller, while the old path still delivers packets
  cable      a second interface takes the default route of the machine that is called
  firewall   a host firewall in a LAN forgets its state
With --seeds, a download, a space and a topic run while each seed's random plan changes the network and restarts nodes.
"""
import argparse
import filecmp
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from libnat import Failure, Lab, NatSwarm, enter  # noqa: E402 - the path comes first
from libswarm import check, wait_for  # noqa: E402
from incidents import INCIDENTS  # noqa: E402
from matrix import announced, settle  # noqa: E402
from random_life import make_plan, parse_seeds, print_plans, run_plans  # noqa: E402

MINUTE = 60
PATIENCE = 30  # seconds without a new byte: it has ended


def quiet(_lab, _swarm, _a, _b):
    yield None


def rebind(lab, swarm, _a, _b):
    yield lab.run("rebind", "a")
    yield lab.run("rebind", "b")


def renumber(lab, swarm, _a, _b):
    yield lab.run("renumber", "a", "198.51.100.77")


def to_network_of(lab, host, other):
    """The host's cable now leads to the router of the other home, where it has another address."""
    new, old = f"/run/netns/{lab.id}-r{other}", f"/run/netns/{lab.id}-{host}"
    script = f"""nsenter --net={new} ip link add roam type veth peer name eth1 netns {old}
        nsenter --net={new} ip link set roam master lan up
        nsenter --net={old} ip addr add 192.168.1.77/24 dev eth1
        nsenter --net={old} ip link set eth0 down
        nsenter --net={old} ip link set eth1 up
        nsenter --net={old} ip route replace default via 192.168.1.1 dev eth1"""
    done = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"moving {host}: {done.stderr}")


def roam(lab, _swarm, _a, _b):
    yield to_network_of(lab, "b", "c")


def relay(lab, swarm, _a, b):
    """The busiest public node is the relay."""
    publics = swarm.nodes[:3]
    busiest = max(publics, key=lambda node: node.json("GET", "/v1/node")["bytes_out"])
    yield busiest.kill()


CASES = {"quiet": ("portres/portres", quiet), "rebind": ("portres/portres", rebind), "renumber": ("portres/restricted", renumber), "roam": ("portres/portres/restricted", roam), "relay": ("symmetric/symmetric", relay)}


def follow(b, number, size, events):
    """Until the transfer has ended; the events come at equal shares of it. (seconds, longest silence)"""
    began = changed = time.monotonic()
    have, longest, at, count = 0, 0.0, 0, len(events)
    while True:
        transfer = b.json("GET", f"/v1/transfers/{number}")
        now = time.monotonic()
        if transfer["have"] > have:
            longest = max(longest, now - changed)
            have, changed = transfer["have"], now
        if transfer["state"] in ("done", "failed", "cancelled"):
            check(transfer["state"] == "done", f"the transfer {transfer['state']}: {transfer}")
            return now - began, longest
        check(now - changed < PATIENCE, f"no byte for {PATIENCE} s at {have} of {size}")
        if at < count and have > size * (at + 1) // (count + 1):
            events[at]()
            at += 1
        time.sleep(0.05)


def keep(swarm, name, options):
    if options.keep:
        for node, at in zip(swarm.nodes, ("pub1", "pub2", "pub3", "a", "b")):
            shutil.copy(node.dir + ".log", os.path.join(options.keep, f"{name}-{at}.log"))


def try_case(name, options):
    types, happens = CASES[name]
    size = options.mib << 20
    with Lab(types, pubs=3) as lab:
        key = os.path.join("/tmp", f"natlab-key-{os.getpid()}")
        with open(key, "w", encoding="ascii") as f:
            f.write("a secret of people who know each other")
        os.chmod(key, 0o600)
        with NatSwarm(lab, ["--network", "friends", "--network-key", key, "--relay-rate", "0"]) as swarm:
            lab.run("part", "a", "b")
            swarm.start_public(3)
            a, b = swarm.start_in("a", "b")
            settle((a, b), 10)
            source, target = os.path.join(swarm.dir, "source"), os.path.join(swarm.dir, "target")
            with open(source, "wb") as f:
                for _ in range(options.mib):
                    f.write(os.urandom(1 << 20))
            link = a.json("POST", "/v1/files", {"path": source})["link"]
            wait_for("the announcement", lambda: announced(a, swarm.nodes[0], link.split(":", 1)[1][:52]), 10)
            lab.run("meet", "a", "b")
            before = b.json("GET", "/v1/node")["bytes_in"]
            number = b.json("POST", "/v1/transfers", {"link": link, "path": target})["id"]
            steps = happens(lab, swarm, a, b)
            count = {"rebind": 2}.get(name, 1)
            try:
                seconds, silence = follow(b, number, size, [lambda: next(steps)] * count)
            finally:
                keep(swarm, name, options)
            check(filecmp.cmp(source, target, shallow=False), "the copy differs")
            more = (b.json("GET", "/v1/node")["bytes_in"] - before) / size - 1
        os.unlink(key)
    return f"{seconds:.1f} s, at most {silence:.1f} s without a byte, {more * 100:.1f} % more than the file"


def quic_rate(lab, *hooks):
    """Returns the bytes a second of host a. QUIC sets the second bit of its first byte, and DHT queries do not."""
    time.sleep(10)  # Joining causes traffic of its own.
    rules = "".join(f"chain {hook} {{ type filter hook {hook} priority -300; ip protocol udp @th,64,8 & 0x40 == 0x40 counter; }}\n"
                    for hook in hooks)
    prefix = lab.inside("a") + ["nft"]
    subprocess.run(prefix + ["-f", "-"], input=f"table ip idle {{ {rules} }}", text=True, check=True)
    time.sleep(MINUTE)
    told = subprocess.run(prefix + ["list", "table", "ip", "idle"], capture_output=True, text=True, check=True).stdout
    return sum(int(amount) for amount in re.findall(r"bytes (\d+)", told)) / MINUTE


def idle():
    with Lab("portres", pubs=3) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(3)
        home = swarm.start_in("a")[0]
        wait_for("two relays", lambda: len(home.json("GET", "/v1/node")["relays"]) == 2, 20)
        return f"{quic_rate(lab, 'input', 'output') / 2:.1f} B/s for each of two relays"


def spare():
    with Lab("none", pubs=1) as lab, NatSwarm(lab) as swarm:
        swarm.start_recipe("pub1")
        node = swarm.start_in("a")[0]
        wait_for("the node to be public", lambda: node.json("GET", "/v1/node")["reachability"] == "public", 40)
        rate = quic_rate(lab, "output")
        check(len(node.json("GET", "/v1/node")["relays"]) == 1 and rate <= 20, f"no spare reservation, or {rate:.1f} B/s")
        return f"{rate:.1f} B/s"


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[2], formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", default=[*CASES, *INCIDENTS, "idle", "spare"])
    parser.add_argument("--mib", type=int, default=1024, help="size of the file (1024)")
    parser.add_argument("--keep", metavar="FOLDER", help="the logs of all nodes go there")
    parser.add_argument("--seeds", type=parse_seeds, help="run random plans instead of the cases: 7, 1-50 or 3,10-12")
    parser.add_argument("--rounds", type=int, default=5, help="rounds of changes in each plan (5)")
    parser.add_argument("-j", "--jobs", type=int, default=8, help="seeds that run concurrently (8)")
    parser.add_argument("--plan", action="store_true", help="print the plans without running them")
    options = parser.parse_args()
    plans = [make_plan(seed, options.rounds) for seed in options.seeds or ()]
    if options.plan:
        print_plans(plans)
        return
    if options.keep:
        os.makedirs(options.keep, exist_ok=True)
    enter()
    if plans:
        sys.exit(0 if run_plans(plans, options.jobs, options.keep) else 1)
    good = True
    for name in options.cases:
        try:
            case = {**INCIDENTS, "idle": idle, "spare": spare}.get(name)
            print(f"{name}: {case() if case else try_case(name, options)}", flush=True)
        except Failure as e:
            good = False
            print(f"{name}: FAIL: {e}", flush=True)
    sys.exit(0 if good else 1)


if __name__ == "__main__":
    main()
