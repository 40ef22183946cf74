"""random_life.py - the random mode of life.py: a seed determines a series of network changes and restarts.

A plan consists of rounds of one or two changes. After a round, the download, the space and the topic must all make
progress again, in both directions. The time from the end of the round until then is the round's pause.
"""
import concurrent.futures
import dataclasses
import http.client
import os
import random
import shutil
import statistics
import subprocess
import time
import traceback
from typing import Callable

from changes import HOSTS, PUBLIC_HOSTS, Network, public_address6
from libnat import PORT, Failure, HomeNode, Lab, NatSwarm
from libswarm import check
from workload import DOWNLOAD_RATE, Workload

PAUSE_MAX = 30  # seconds; a longer pause fails the seed
GIVE_UP = 60  # seconds without progress after which a seed is abandoned
IN_FLIGHT = 0.3  # seconds after a change in which packets that were sent before it may still arrive
NAT_TYPES = ("portres", "portres", "portres", "fullcone", "restricted", "portrand", "clash", "symmetric")
MTUS = (1280, 1280, 1340, 1420, 1500)
FAMILIES = {"4": "IPv4 only", "6": "IPv6 only", "46": "IPv4 and IPv6"}
ROUTINGS = {"single": "and the old interface goes down", "metric": "by route metric", "policy": "by a routing rule, like a VPN"}


@dataclasses.dataclass
class Change:
    text: str
    apply: Callable[["Run"], None]


@dataclasses.dataclass
class Plan:
    seed: int
    nat_types: list[str]
    families: dict[str, str]
    has_key: bool
    rounds: list[list[Change]]

    def describe(self) -> str:
        homes = "; ".join(f"{host} behind {nat}, {FAMILIES[self.families[host]]}" for host, nat in zip(HOSTS, self.nat_types))
        return f"{homes}; spare router {self.nat_types[2]}; network {'with' if self.has_key else 'without'} a key"


def random_change(rng: random.Random, families: dict[str, str]) -> Change:
    """Updates `families`, so that a change of the address families always changes something."""
    host, mtu, seconds = rng.choice(HOSTS), rng.choice(MTUS), rng.randint(1, 6)
    icmp, kill = rng.random() < 0.5, rng.random() < 0.5
    routing, nat_type, public = rng.choice(list(ROUTINGS)), rng.choice(NAT_TYPES + ("noudp",)), rng.choice(PUBLIC_HOSTS)
    family = rng.choice([name for name in FAMILIES if name != families[host]])
    stops = "is killed" if kill else "stops"
    new_families = Change(f"{host} has {FAMILIES[family]}", lambda run: run.network.set_families(host, family))
    uplink = Change(f"{host} switches to its other uplink {ROUTINGS[routing]}", lambda run: run.network.switch_uplink(host, routing))
    change = rng.choice([
        Change(f"the path MTU of {host} becomes {mtu}, {'with' if icmp else 'without'} ICMP", lambda run: run.network.set_path_mtu(host, mtu, icmp)),
        Change(f"the interface MTU of {host} becomes {mtu}", lambda run: run.network.set_interface_mtu(host, mtu)),
        Change(f"{host} gets new local addresses", lambda run: run.network.new_address(host)),
        Change(f"the router of {host} gets a new public address", lambda run: run.network.new_public_address(host)),
        Change(f"the router of {host} forgets its mappings", lambda run: run.network.forget_mappings(host)),
        Change(f"the router of {host} becomes {nat_type}", lambda run: run.network.set_nat_type(host, nat_type)),
        Change(f"the router of {host} is off for {seconds} s", lambda run: run.interrupt(run.network.set_router_power, host, seconds)),
        Change(f"the uplink of {host} fails for {2 * seconds} s", lambda run: run.interrupt(run.network.set_internet, host, 2 * seconds)),
        Change(f"{host} {stops} and starts after {seconds} s", lambda run: run.restart(host, kill, seconds)),
        Change(f"{public} {stops} and starts after {seconds} s", lambda run: run.restart(public, kill, seconds)),
        new_families, uplink, uplink])
    if change is new_families:
        families[host] = family
    return change


def make_plan(seed: int, rounds: int) -> Plan:
    """A plan with fewer rounds is a prefix of the same seed's longer plan."""
    rng = random.Random(seed)
    plan = Plan(seed, [rng.choice(NAT_TYPES) for _ in range(3)], {host: rng.choice(("4", "4", "46")) for host in HOSTS}, rng.random() < 0.5, [])
    families = dict(plan.families)
    plan.rounds = [[random_change(rng, families) for _ in range(rng.choice((1, 1, 2)))] for _ in range(rounds)]
    firewall_rng = random.Random(f"firewall {seed}")
    host, at = firewall_rng.choice(HOSTS), firewall_rng.randrange(8)
    if at < rounds:
        plan.rounds[at].append(Change(f"{host} starts a host firewall", lambda run: run.network.enable_firewall(host)))
    return plan


def describe_round(changes: list[Change]) -> str:
    return ", then ".join(change.text for change in changes)


@dataclasses.dataclass
class Result:
    plan: Plan
    pauses: list[float] = dataclasses.field(default_factory=list)  # of each round that ended
    lines: list[str] = dataclasses.field(default_factory=list)
    failure: str = ""

    def describe(self) -> str:
        verdict = f"FAIL: {self.failure}" if self.failure else f"data correct, longest pause {max(self.pauses, default=0):.1f} s"
        return "\n".join([f"seed {self.plan.seed}: {verdict}", f"  {self.plan.describe()}", *self.lines])


class Run:
    """The nodes and the network of one seed."""

    def __init__(self, plan: Plan, lab: Lab, swarm: NatSwarm) -> None:
        self.network = Network(lab, plan.families)
        swarm.options += ["--listen", f"[::]:{PORT}", "--no-portmap"]
        if plan.has_key:
            key = os.path.join(swarm.dir, "network.key")
            with open(os.open(key, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as f:
                f.write(os.urandom(32).hex())
            swarm.options += ["--network", "team", "--network-key", key]
        for host in PUBLIC_HOSTS:
            node = swarm.start_in(host, options=["--mode", "server", "--relay-listen", "0.0.0.0:443"])[0]
            swarm.bootstrap += [node.address, f"{node.id}@[{public_address6(host)}]:{PORT}"]
        config = os.path.join(swarm.dir, "b.ini")
        with open(config, "w", encoding="ascii") as f:
            f.write(f"[limits]\ndown = {DOWNLOAD_RATE}\n")
        a, b = swarm.start_in("a") + swarm.start_in("b", options=["--config", config])
        self.nodes: dict[str, HomeNode] = {node.host: node for node in swarm.nodes}
        self.workload = Workload(a, b, swarm.dir, plan.seed)

    def keep_working(self, seconds: float) -> None:
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.workload.write()
            time.sleep(0.1)

    def interrupt(self, switch: Callable[[str, bool], None], host: str, seconds: int) -> None:
        switch(host, False)
        self.keep_working(seconds)
        switch(host, True)

    def restart(self, host: str, kill: bool, seconds: int) -> None:
        node = self.nodes[host]
        if kill:
            node.kill()
        else:
            node.stop(15)
        self.keep_working(seconds)
        node.start().wait_ready()
        if host in HOSTS:
            self.workload.node_started(node)

    def wait_until_none(self, pending: Callable[[], list[str]], began: float, write: bool) -> tuple[float, list[str]]:
        """Returns the seconds since `began` at which `pending` became empty, and its last entries."""
        last: list[str] = []
        while True:
            for node in self.nodes.values():
                check(node.running, f"{node.host} exited with {node.process.returncode}: {node.tail()[-500:]}")
            if write:
                self.workload.write()
            names = pending()
            if not names:
                return time.monotonic() - began, last
            last = names
            check(time.monotonic() - began < GIVE_UP, f"still waiting after {GIVE_UP} s for: {', '.join(names)}")
            time.sleep(0.25)

    def measure_pause(self) -> tuple[float, list[str]]:
        began = time.monotonic()
        time.sleep(IN_FLIGHT)
        self.workload.mark()
        return self.wait_until_none(self.workload.stalled, began, write=True)

    def play(self, result: Result) -> None:
        self.measure_pause()
        for changes in result.plan.rounds:
            result.lines.append(f"  {time.strftime('%H:%M:%S', time.gmtime())} {describe_round(changes)}")
            for change in changes:
                self.keep_working(0.5)
                change.apply(self)
            pause, slowest = self.measure_pause()
            result.pauses.append(pause)
            result.lines[-1] += f": pause {pause:.1f} s" + (f" ({', '.join(slowest)})" if pause > 3 else "")
        self.workload.lift_rate_limit()
        self.wait_until_none(self.workload.unfinished, time.monotonic(), write=False)
        self.workload.check_data()
        check(max(result.pauses, default=0) <= PAUSE_MAX, f"the data is correct, but a pause exceeded {PAUSE_MAX} s")


def run_plan(plan: Plan, log_folder: str | None = None) -> Result:
    result = Result(plan)
    try:
        with Lab("/".join(plan.nat_types), pubs=len(PUBLIC_HOSTS), distinct=1) as lab, NatSwarm(lab) as swarm:
            try:
                Run(plan, lab, swarm).play(result)
            finally:
                for node in swarm.nodes if log_folder else ():
                    shutil.copy(node.dir + ".log", f"{log_folder}/seed{plan.seed}-{node.host}.log")
    except (Failure, OSError, http.client.HTTPException, subprocess.SubprocessError) as e:
        result.failure = str(e) if isinstance(e, Failure) else traceback.format_exc()
    return result


def parse_seeds(text: str) -> list[int]:
    """Parses "7", "1-50" or "3,10-12"."""
    seeds: list[int] = []
    for part in text.split(","):
        first, _, last = part.partition("-")
        seeds += range(int(first), int(last or first) + 1)
    if not seeds:
        raise ValueError(text)
    return seeds


def print_plans(plans: list[Plan]) -> None:
    for plan in plans:
        print(f"seed {plan.seed}: {plan.describe()}", *(f"  {describe_round(changes)}" for changes in plan.rounds), sep="\n")


def run_plans(plans: list[Plan], jobs: int, log_folder: str | None) -> bool:
    """Prints a report for each seed and a summary. Returns true if all seeds passed."""
    results = []
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for future in concurrent.futures.as_completed([pool.submit(run_plan, plan, log_folder) for plan in plans]):
            results.append(future.result())
            print(results[-1].describe(), flush=True)
    failed = sorted(result.plan.seed for result in results if result.failure)
    print(f"{len(results) - len(failed)} of {len(results)} seeds passed" + (f"; failed: {','.join(map(str, failed))}" if failed else ""))
    pauses = [pause for result in results for pause in result.pauses]
    if pauses:
        longest = [max(result.pauses) for result in results if result.pauses]
        print(f"{len(pauses)} completed rounds: median pause {statistics.median(pauses):.1f} s, longest {max(pauses):.1f} s; "
              f"median of the seeds' longest pauses {statistics.median(longest):.1f} s")
    return not failed
