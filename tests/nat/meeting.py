#!/usr/bin/env python3
"""meeting.py - the consent to Mainline, and `pair` through a public node that has a key. `./dev nat mainline` has the longer checks."""
import sys

from libnat import Lab, NatSwarm, enter
from libmainline import why_no_mainline
from libmeeting import Homes
from libsend import Machine
from libswarm import check, main, wait_for


def is_mainline(packet):
    return packet[0] >> 4 == 4 and packet[9] == 17 and packet[28:30] == b"d1"


def start_node(machine):
    line = machine.start("run").stdout.readline()
    check(line.startswith("ready"), "a node did not start")
    return line.split()[1].removeprefix("id=")


def nothing_is_sent_to_mainline_by_default():
    with Homes("portres/portres", nodes=8) as homes:
        alice, packets = homes.machine("a"), homes.capture("a")
        start_node(alice)
        report = alice.run("doctor")
        check("or start both nodes with --mainline on" in report, report)
        alice.run("ping", "a" * 51 + "q", code=3, text="ghostnet connect")
        sender, _ = alice.host("send", "--text", "hello")
        alice.run("connect", "a" * 51 + "q", "--timeout", "2s", code=5, text="--mainline on")
        (alice.home / "dir").mkdir()
        alice.run("folder", "add", "dir")
        alice.run("folder", "status", "dir", "--wait", "--timeout", "1s", code=5, text="--mainline on")
        sender.terminate()
        alice.ends(sender, 130, "--internet")
        check(not any(map(is_mainline, packets())), "a node has contacted Mainline without consent")
        with (alice.data / "config.ini").open("a") as settings:
            settings.write("mainline = on\n")
        alice.run("config", "reload")
        wait_for("a Mainline query", lambda: any(map(is_mainline, packets())))
        wait_for("the new reachability", lambda: "peers find this node through Mainline" in alice.run("status"), 40)
        report = alice.run("doctor")
        check(f"seen as       {homes.lab.address('a')}:" in report and "the same port for all" in report, report)
        check(all(f"ok    mainline-{step} " in report for step in ("dns", "udp", "ip", "put", "get")) and "--no-mdns" in report, report)
        bob = homes.machine("b", "mainline = on\n")
        start_node(bob)
        bob.run("put", "hello", code=1, text="only on this node")
        bob.run("kv", "put", "x", "1", "--space", "own", code=1, text="a space, a running bootstrap node or 'public = join'")
        bob.run("kv", "put", "x", "2", "--space", "own", "--if-version", "1", code=1, text="has not taken effect")
        check(bob.run("kv", "get", "x", "--space", "own").strip() == "1", "the local value differs from the messages")
        member = homes.machine("a", f"network = team\nbootstrap = {homes.lab.address('a')}:4747\n")
        member.run("send", "--internet", "--text", "x", "--timeout", "200ms", code=5, text="omit --internet")


def pair_works_through_a_public_node_that_has_a_key():
    with Lab("symmetric/symmetric", pubs=1) as lab, NatSwarm(lab) as swarm:
        server, network = f"{lab.address('pub1')}:4747", "[node]\nnetwork = team\nnetwork-key = team.key\n"
        with Machine(swarm, "server", network, lab.inside("pub1")) as public, Machine(swarm, "bob", None, lab.inside("b")) as bob, \
                Machine(swarm, "alice", f"{network}bootstrap = {server}\n", lab.inside("a")) as alice:
            alice.run("network", "new-key", str(alice.data / "team.key"))
            (public.data / "team.key").write_bytes((alice.data / "team.key").read_bytes())
            start_node(public)
            inviter, code = alice.host("pair", "--name", "desk")
            bob.run("pair", code, "--via", server)
            alice.ends(inviter, text=f"pair --join --via {server}")
            start_node(bob)
            wait_for("the private network", lambda: server in bob.run("peers"), 20)


def a_hidden_network_refuses_mainline():
    with Lab("portres", pubs=0) as lab, NatSwarm(lab) as swarm:
        settings = "[node]\nnetwork-key = team.key\nnetwork-hidden = yes\nmainline-bootstrap = 130.1.0.1:6881\n"
        with Machine(swarm, "alice", settings, lab.inside("a")) as alice:
            alice.run("network", "new-key", str(alice.data / "team.key"))
            alice.run("run", "--mainline", "on", code=2, text="the network is hidden")
            alice.run("run", "--public", "join", code=2, text="a network with a key is private")
            alice.run("pair", "--internet", code=2, text="network is hidden")
            alice.run("pair", "--internet", "4821-maple-otter-violin", code=2, text="five words")
            alice.run("send", "--internet", "--web", "file", code=2, text="--internet")


TESTS = (nothing_is_sent_to_mainline_by_default, pair_works_through_a_public_node_that_has_a_key,
         a_hidden_network_refuses_mainline)

if __name__ == "__main__":
    enter()
    if why_no_mainline():
        print(f"SKIPPED: {why_no_mainline()}")
        sys.exit(77)
    main(*TESTS)
