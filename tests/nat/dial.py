#!/usr/bin/env python3
"""Nodes find a path to each other: after a late uplink, through a VPN, between clash routers, across address families."""
import os
import subprocess

from libnat import DefaultNode, Lab, NatSwarm, enter
from libswarm import check, main, wait_for


def shell(lab, host, script):
    subprocess.run([*lab.inside(host), "sh", "-ec", script], check=True)


def peers_of(node):
    return {peer["id"]: peer for peer in node.json("GET", "/v1/peers")["peers"]}


def checks_of(node):
    return {entry["name"]: entry for entry in node.json("GET", "/v1/nat")["checks"]}


def share(swarm, node):
    """Returns the finished `share` command for a new file."""
    path = os.path.join(swarm.dir, "shared")
    with open(path, "wb") as f:
        f.write(b"content" * 1000)
    done = node.cli("share", path)
    check(done.returncode == 0, f"{done}")
    return done


def lan_neighbours_join_the_network_when_the_uplink_returns():
    with Lab("portres/same", pubs=1) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(1)
        shell(lab, "inet", "nft 'table ip cut { chain c { type filter hook forward priority 0; policy drop; }; }'")
        a, b = swarm.start_in("a", "b")
        wait_for("the neighbour", lambda: b.id in peers_of(a), 20)
        wait_for("the doctor's warning", lambda: "does not respond" in checks_of(a).get("bootstrap", {}).get("text", ""), 20)
        shell(lab, "inet", "nft delete table ip cut")
        wait_for("the public node", lambda: swarm.nodes[0].id in peers_of(a), 30)


def a_link_leads_through_a_vpn_and_share_warns_about_other_networks():
    with Lab("portres/portres", pubs=1, distinct=1) as lab, NatSwarm(lab) as swarm:
        shell(lab, "a", f"ip link add vpn0 type veth peer name vpn0 netns {lab.id}-b")
        for host, address in (("a", "10.77.0.1"), ("b", "10.77.0.2")):
            shell(lab, host, f"ip addr add {address}/24 dev vpn0; ip link set vpn0 multicast off up")
        a, b = swarm.start_in("a", "b")
        wait_for("the VPN address", lambda: "10.77.0.1:4747" in a.json("GET", "/v1/node")["external"], 20)
        shared = share(swarm, a)
        check(b"only from its LAN or VPN" in shared.stderr, f"{shared.stderr}")
        done = b.cli("fetch", shared.stdout.decode().strip(), "-o", "-", "--timeout", "20s")
        check(done.stdout == b"content" * 1000, f"{done.stderr}")


def a_hint_does_not_spoil_the_hole_punch_between_clash_routers():
    with Lab("clash/clash", pubs=1) as lab, NatSwarm(lab) as swarm:
        lab.run("part", "a", "b")
        swarm.start_public(1)
        a, b = swarm.start_in("a", "b")
        wait_for("relays", lambda: all(node.json("GET", "/v1/nat")["reachability"] == "relayed" for node in (a, b)), 30)
        relay = checks_of(swarm.nodes[0])["peers"]
        check(relay["status"] == "ok", f"{relay}")
        lab.run("meet", "a", "b")
        reached = b.json("POST", "/v1/connect", {"peer": a.address})
        check(reached["path"] == "direct", f"{reached}")


def servers_of_different_address_families_meet_at_a_dual_stack_relay():
    with Lab("portres", pubs=3) as lab, NatSwarm(lab) as swarm:
        def start(host, *options):
            swarm.nodes.append(DefaultNode(swarm, len(swarm.nodes), lab, host, ["--mode", "server", *options]).start())
            return swarm.nodes[-1].wait_ready()

        shell(lab, "inet", "sysctl -qw net.ipv6.conf.all.forwarding=1")
        for n in (1, 2):
            shell(lab, "inet", f"ip addr add 2a0{n}:1::fe/64 dev p-pub{n} nodad")
            shell(lab, f"pub{n}", f"ip addr add 2a0{n}:1::1/64 dev wan nodad; ip -6 route add default via 2a0{n}:1::fe")
        shell(lab, "pub2", "ip -4 addr flush dev wan")
        relay = start("pub1")
        six = start("pub2", "--bootstrap", f"{relay.id}@[2a01:1::1]:4747")
        four = start("pub3", "--bootstrap", relay.address)
        wait_for("reservations", lambda: all(node.json("GET", "/v1/node")["relays"] for node in (six, four)), 30)
        done = six.cli("fetch", share(swarm, four).stdout.decode().strip(), "-o", "-", "--timeout", "20s")
        check(done.stdout == b"content" * 1000, f"{done.stderr}")


enter()
main(lan_neighbours_join_the_network_when_the_uplink_returns, a_link_leads_through_a_vpn_and_share_warns_about_other_networks,
     a_hint_does_not_spoil_the_hole_punch_between_clash_routers, servers_of_different_address_families_meet_at_a_dual_stack_relay)
