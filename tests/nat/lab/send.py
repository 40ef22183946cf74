#!/usr/bin/env python3
"""send.py - `send`, `receive` and `pair` in one LAN without set-up, and between two homes behind NAT: ./dev nat send"""
import os
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from libnat import Lab, NatSwarm, enter  # noqa: E402 - the path comes first
from libsend import Machine  # noqa: E402
from libswarm import check, main, wait_for  # noqa: E402


def transfer(topology, pubs, size=2 << 20, delay_ms=0):
    with Lab(topology, pubs=pubs) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(pubs)
        via = ["--via", f"{lab.address('pub1')}:4747"] if pubs else []
        for host in "ab" if delay_ms else "":
            lab.run("impair", host, f"delay={delay_ms}")
        with Machine(swarm, "alice", None, lab.inside("a")) as alice, Machine(swarm, "bob", None, lab.inside("b")) as bob:
            content = os.urandom(size)
            (alice.home / "file").write_bytes(content)
            sender, code = alice.host("send", "file", *via)
            began = time.monotonic()
            bob.run("receive", code, "--yes", *via)
            alice.ends(sender)
            check((bob.home / "file").read_bytes() == content, "the copy differs")
            return f"{time.monotonic() - began:.1f} s from the code to both exits"


def one_lan_needs_no_set_up():
    return transfer("portres/same", 0)


def two_homes_meet_through_one_public_node():
    return transfer("portres/portres", 1)


def two_symmetric_nats_use_the_relay():
    return transfer("symmetric/symmetric", 1)


def a_round_trip_of_600_ms_works():
    return transfer("portres/portres", 1, delay_ms=300)


def a_transfer_resumes_after_kill_and_survives_a_new_address():
    with Lab("portres/portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(1)
        settings = f"[node]\nbootstrap = {swarm.bootstrap[0]}\n[limits]\nup = 3MB\n"
        with Machine(swarm, "alice", settings, lab.inside("a")) as alice, Machine(swarm, "bob", settings, lab.inside("b")) as bob:
            def wait_for_mib(mib):
                wait_for("data", lambda: any(sum(map(bool, part.read_bytes()[::65536])) > 16 * mib for part in bob.home.glob(".*-part")), 60)

            content = os.urandom(40 << 20)
            (alice.home / "file").write_bytes(content)
            sender, code = alice.host("send", "file")
            receiver = bob.start("receive", code, "--yes")
            wait_for_mib(20)
            receiver.kill()
            bob.ends(receiver, -9)
            alice.ends(sender, 1, "disconnected")
            sender, code = alice.host("send", "file")
            receiver = bob.start("receive", code, "--yes")
            wait_for_mib(24)
            lab.run("renumber", "a", "198.51.100.77")
            bob.ends(receiver, text="of which only")
            alice.ends(sender)
            check((bob.home / "file").read_bytes() == content, "the copy differs")


def stopped_nodes_pair_in_one_lan():
    with Lab("portres/same", pubs=0) as lab, NatSwarm(lab) as swarm:
        settings = "[node]\nnetwork = team\nnetwork-key = team.key\nnetwork-hidden = yes\n"
        with Machine(swarm, "alice", settings, lab.inside("a")) as alice, Machine(swarm, "bob", None, lab.inside("b")) as bob:
            alice.run("network", "new-key", str(alice.data / "team.key"))
            inviter, code = alice.host("pair", "--name", "desk")
            bob.run("pair", "--join", stdin=code)
            alice.ends(inviter)
            for machine in alice, bob:
                check(machine.start("run").stdout.readline().startswith("ready"), "a node did not start")
            bob.run("ping", "desk")


if __name__ == "__main__":
    enter()
    main(one_lan_needs_no_set_up, two_homes_meet_through_one_public_node, two_symmetric_nats_use_the_relay,
         a_round_trip_of_600_ms_works, a_transfer_resumes_after_kill_and_survives_a_new_address, stopped_nodes_pair_in_one_lan)
