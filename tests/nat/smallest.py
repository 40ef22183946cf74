#!/usr/bin/env python3
"""The smallest real network has one public node and two homes, so no second server can test the public node."""
import os
import signal
import subprocess
import sys
import time

from libnat import PORT, DefaultNode, Lab, NatSwarm, enter
from libswarm import check, main, wait_for


def start(swarm, host, *options):
    swarm.nodes.append(DefaultNode(swarm, len(swarm.nodes), swarm.lab, host, list(options)).start())
    return swarm.nodes[-1].wait_ready()


def shell(lab, host, script):
    subprocess.run([*lab.inside(host), "sh", "-ec", script], check=True)


def info(node):
    return node.json("GET", "/v1/node")


def share(swarm, node, content):
    path = os.path.join(swarm.dir, f"shared-{len(content)}")
    with open(path, "wb") as f:
        f.write(content)
    done = node.cli("share", path)
    check(done.returncode == 0 and b"--bootstrap" not in done.stderr, f"{done}")
    return done.stdout.decode().strip()


def transfer(swarm, source, target, content):
    done = target.cli("fetch", share(swarm, source, content), "-o", "-", "--timeout", "30s")
    check(done.stdout == content, f"{done.stderr}")


def crash_and_receive_stale_quic_packets_first(lab, hub, homes):
    for home in homes:
        home.process.send_signal(signal.SIGSTOP)
    hub.kill()
    hub.start().wait_ready()
    for home in homes:
        send = f"import socket; socket.socket(2, 2).sendto(b'@' * 60, ('{lab.address(hub.host)}', {PORT}))"
        subprocess.run([*lab.inside(home.host), sys.executable, "-c", send], check=True)
        home.process.send_signal(signal.SIGCONT)


def a_default_server_relays_from_its_start_and_after_a_crash():
    with Lab("symmetric/symmetric", pubs=1) as lab, NatSwarm(lab) as swarm:
        hub = start(swarm, "pub1")
        a = start(swarm, "a", "--bootstrap", hub.address)
        began = time.monotonic()
        share(swarm, a, b"shared immediately")
        wait_for("a relay", lambda: info(a)["relays"], 30)
        check(time.monotonic() - began < 10, "the home waited as long as after a refusal")
        b = start(swarm, "b", "--bootstrap", hub.address)
        crash_and_receive_stale_quic_packets_first(lab, hub, (a, b))
        transfer(swarm, a, b, b"content" * 1000)
        check((info(hub)["mode"], info(hub)["reachability"]) == ("server", "public"), f"{info(hub)}")
        check(info(a)["mode"] == info(b)["mode"] == "client", "a home has become a server")


def connect_names_the_relay_after_the_relay_has_restarted():
    with Lab("symmetric/symmetric", pubs=1) as lab, NatSwarm(lab) as swarm:
        hub = start(swarm, "pub1")
        a, b = (start(swarm, host, "--bootstrap", hub.address, "--no-search") for host in "ab")
        transfer(swarm, a, b, b"content" * 1000)
        hub.kill()
        hub.start().wait_ready()

        def is_reached():
            done = a.cli("connect", b.id, "--timeout", "1s")
            check(done.returncode != 0 or b"through relay " + hub.id.encode() in done.stdout, f"{done}")
            return done.returncode == 0
        stale_until = time.monotonic() + 5  # The old circuit is dropped a few seconds after the restart.
        wait_for("a relayed connection", lambda: is_reached() and time.monotonic() > stale_until, 60)


def a_configured_server_learns_from_its_first_home_that_it_is_public():
    with Lab("portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        hub = start(swarm, "pub1", "--mode", "server", "--relay", "on")
        check(info(hub)["reachability"] == "unknown", f"{info(hub)}")
        start(swarm, "a", "--bootstrap", hub.address)
        wait_for("the server to be public", lambda: info(hub)["reachability"] == "public", 20)


def a_translated_node_serves_only_if_its_listed_address_is_reachable():
    with Lab("fullcone/portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        hub = start(swarm, "pub1", "--mode", "server")
        home, cloud = (start(swarm, host, "--bootstrap", hub.address, "--bootstrap", f"{lab.address(host)}:{PORT}") for host in "ba")
        wait_for("the cloud machine to serve", lambda: info(cloud)["mode"] == "server", 40)
        check(info(home)["mode"] == "client", "the home has become a server")


def an_ipv4_home_fetches_from_an_ipv6_server_through_a_default_server():
    with Lab("portres", pubs=2) as lab, NatSwarm(lab) as swarm:
        shell(lab, "inet", "sysctl -qw net.ipv6.conf.all.forwarding=1")
        for n in (1, 2):
            shell(lab, "inet", f"ip addr add 2a0{n}:1::fe/64 dev p-pub{n} nodad")
            shell(lab, f"pub{n}", f"ip addr add 2a0{n}:1::1/64 dev wan nodad; ip -6 route add default via 2a0{n}:1::fe")
        shell(lab, "pub2", "ip -4 addr flush dev wan")
        hub = start(swarm, "pub1")
        six = start(swarm, "pub2", "--bootstrap", f"{hub.id}@[2a01:1::1]:{PORT}")
        wait_for("the two servers to meet", lambda: info(hub)["peers"] == 1, 30)
        home = start(swarm, "a", "--bootstrap", hub.address)
        wait_for("the IPv6 server's relay", lambda: info(six)["relays"], 40)
        transfer(swarm, six, home, b"content" * 1000)


def both_ends_and_the_relay_name_a_used_up_allowance():
    with Lab("symmetric/symmetric", pubs=1) as lab, NatSwarm(lab) as swarm:
        hub = start(swarm, "pub1", "--relay-month", "1MB")
        a, b = (start(swarm, host, "--bootstrap", hub.address) for host in "ab")
        transfer(swarm, a, b, os.urandom(700000))
        b.json("POST", "/v1/transfers", {"link": share(swarm, a, os.urandom(700001)), "path": os.path.join(swarm.dir, "copy")})
        for node in (a, b, hub):
            wait_for("doctor to name the limit", lambda node=node: b"relay-month" in node.cli("doctor").stdout, 20)
        wait_for("the download to name the limit", lambda: "relay-month" in str(b.json("GET", "/v1/transfers")), 20)


enter()
main(a_default_server_relays_from_its_start_and_after_a_crash, a_configured_server_learns_from_its_first_home_that_it_is_public,
     an_ipv4_home_fetches_from_an_ipv6_server_through_a_default_server, both_ends_and_the_relay_name_a_used_up_allowance,
     connect_names_the_relay_after_the_relay_has_restarted, a_translated_node_serves_only_if_its_listed_address_is_reachable)
