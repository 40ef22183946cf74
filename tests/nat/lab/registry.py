#!/usr/bin/env python3
"""registry.py - the C and the Python registry example on three machines behind NAT, with 200 services and random faults.

Each machine runs both programs. The test judges only the lines that they print. A dead or unreachable service must be gone within
its time to live plus 5 s, an undisturbed service must never be missing, and all services must return after the fault.
"""
import argparse
import os
import pathlib
import random
import subprocess
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from libnat import Lab, NatSwarm, enter  # noqa: E402
from libswarm import PROGRAM, check, wait_for  # noqa: E402

SOURCE = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(PROGRAM).resolve().parent
COMMANDS = {"c": [str(BUILD / "registry")], "python": [sys.executable, str(SOURCE / "examples/registry/registry.py")]}
HOSTS, SERVICES, GRACE, RETURN_LIMIT = "abc", 200, 5, 60
CUT = """table inet cable {
    chain in { type filter hook input priority 0; iif != lo drop; }
    chain out { type filter hook output priority 0; oif != lo drop; }
}"""


class Program:
    """One process of an example, and the services that its output currently lists."""

    def __init__(self, swarm, host, language, ticket, names):
        self.swarm, self.host, self.names, self.label = swarm, host, set(names), f"{language} on {host}"
        pairs = [word for name in names for word in (name, f"{host}:80")]
        self.command = [*COMMANDS[language], os.path.join(swarm.dir, host + language), ticket, *pairs]

    def start(self):
        env = dict(os.environ, BOOTSTRAP=self.swarm.bootstrap[0], GHOSTNET_LIB=str(BUILD / "libghostnet.so"),
                   PYTHONPATH=str(SOURCE / "bindings/python"))
        self.listed, self.lost = set(), {}  # `lost` has the time at which each service was first reported as gone.
        self.process = self.swarm.lab.popen(self.host, *self.command, stdout=subprocess.PIPE, text=True, env=env)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            name, state = line.strip().split(" ", 1)
            if state != "is gone":
                self.listed.add(name)
            elif name in self.listed:
                self.listed.remove(name)
                self.lost.setdefault(name, time.monotonic())

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()


def seconds_until(what, condition, limit):
    began = time.monotonic()
    wait_for(what, condition, limit)
    return time.monotonic() - began


def await_all_services(programs):
    return seconds_until("all services on all machines", lambda: all(len(p.listed) == SERVICES for p in programs), RETURN_LIMIT)


def run_fault(lab, programs, fault, victim):
    """Returns the seconds until the services were gone, and until they were back."""
    victims = [victim] if fault == "kill" else [p for p in programs if p.host == victim.host]
    others = [p for p in programs if p not in victims]
    dead, alive = (set().union(*(p.names for p in group)) for group in (victims, others))
    for program in programs:
        program.lost.clear()
    began = time.monotonic()
    if fault != "kill":
        subprocess.run([*lab.inside(victim.host), "nft", "-f", "-"], input=CUT, text=True, check=True)
    for program in victims if fault != "cable" else ():
        program.kill()
    gone = seconds_until("the end of the dead services", lambda: not any(p.listed & dead for p in others) and (
        fault != "cable" or not any(p.listed & alive for p in victims)), int(os.environ["TTL"]) + GRACE)
    time.sleep(random.uniform(0, 20))  # The length of the outage.
    ended = time.monotonic()
    if fault == "reboot":
        lab.run("rebind", victim.host)
    if fault != "kill":
        lab.run("exec", victim.host, "nft", "delete", "table", "inet", "cable")
    for program in victims if fault != "cable" else ():
        program.start()
    back = await_all_services(programs)
    missed = {f"{p.label} lost {q.label} after {min(p.lost[name] for name in p.lost.keys() & q.names) - began:.1f} s"
              for p in others for q in others if p.lost.keys() & q.names}
    check(not missed, f"undisturbed services were missing; the outage ended after {ended - began:.1f} s: {sorted(missed)}")
    return gone, back


def run(topology, rounds):
    with Lab(topology) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(2)
        owner = swarm.nodes[0]
        space = owner.json("POST", "/v1/spaces", {})["id"]
        kinds = [(host, language) for host in HOSTS for language in COMMANDS]
        programs = [Program(swarm, host, language, owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"],
                            [f"service{n}" for n in range(i, SERVICES, len(kinds))]) for i, (host, language) in enumerate(kinds)]
        for program in programs:
            program.start()
        try:
            print(f"all {SERVICES} services were listed everywhere after {await_all_services(programs):.1f} s", flush=True)
            for fault in random.sample(["kill", "cable", "reboot"] * -(-rounds // 3), rounds):
                time.sleep(8)  # The members that have returned settle on their paths.
                victim = random.choice(programs)
                print(f"{fault} of {victim.label if fault == 'kill' else victim.host}: ", end="", flush=True)
                print("gone after %.1f s, back after %.1f s" % run_fault(lab, programs, fault, victim), flush=True)
        finally:
            for program in programs:
                program.kill()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--routers", default="portres/portres/symmetric", help="the types of the three routers")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--ttl", type=int, default=15, help="the time to live in seconds; 4 needs an idle machine")
    options = parser.parse_args()
    os.environ["TTL"] = str(options.ttl)
    enter()
    random.seed(options.seed)
    run(options.routers, options.rounds)
