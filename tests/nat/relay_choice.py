"""Nodes prefer their bootstrap node for a reservation, and any relay can introduce two nodes that then open a direct path."""
import os
import sys
import time

from libnat import HERE, PORT, HomeNode, Lab, NatSwarm, enter
from libdays import movable_clock
from libswarm import check, main, wait_for

sys.path.insert(0, str(HERE / "lab"))
from changes import DROP_TOO_BIG  # noqa: E402
from incidents import forward_ports, shell, wait_for_path  # noqa: E402 - the path comes first


def relays(node: HomeNode) -> set[str]:
    return {relay["id"] for relay in node.json("GET", "/v1/nat")["relays"]}


def start_download(swarm: NatSwarm, source: HomeNode, sink: HomeNode, size: int) -> str:
    """Returns the route of the transfer."""
    path = os.path.join(swarm.dir, f"file-{source.host}-{size}")
    with open(path, "wb") as file:
        file.write(os.urandom(size))
    link = source.json("POST", "/v1/files", {"path": path})["link"]
    return f"/v1/transfers/{sink.json('POST', '/v1/transfers', {'link': link, 'path': path + '.copy'})['id']}"


def two_mapped_machines_of_a_home_return_to_the_bootstrap_node() -> None:
    with Lab("portres/same", pubs=1) as lab, NatSwarm(lab) as swarm:
        public = swarm.start_recipe("pub1")
        first = swarm.start_in("a", options=forward_ports(lab, "a"))[0]
        wait_for("the first server", lambda: first.json("GET", "/v1/nat")["relaying"]["on"], 60)
        shell(lab, "ra", f"nft add rule ip lab before iifname wan udp dport 4748 dnat to 192.168.1.18:{PORT}")
        second = swarm.start_in("b", options=["--announce", f"{lab.address('a')}:4748"])[0]
        wait_for("the second server", lambda: second.json("GET", "/v1/nat")["relaying"]["on"], 60)
        public.stop()
        wait_for("the neighbour as a spare", lambda: relays(second) == {first.id}, 60)
        public.start().wait_ready()
        wait_for("the return", lambda: relays(first) == relays(second) == {public.id}, 90)


def a_slow_bootstrap_node_is_not_preferred() -> None:
    with Lab("symmetric/symmetric", pubs=2) as lab, NatSwarm(lab) as swarm:
        public = swarm.start_recipe("pub1")
        member = swarm.start_in("pub2", options=["--mode", "server"])[0]
        a = swarm.start_in("a")[0]
        wait_for("the source's relays", lambda: relays(a) == {public.id, member.id}, 60)
        time.sleep(3)  # The source publishes a record with both relays.
        b = swarm.start_in("b")[0]
        wait_for("the caller's relays", lambda: relays(b) == {public.id, member.id}, 60)
        lab.run("impair", "pub1", "delay=100")
        transfer = start_download(swarm, a, b, 500000)
        wait_for("the download", lambda: b.json("GET", transfer)["state"] == "done", 60)
        check(member.json("GET", "/v1/nat")["relaying"]["bytes"] > 500000, "the bootstrap node has relayed the download")
        check(b"forward the UDP port" not in a.cli("doctor").stdout, "doctor advises a healthy node")


def a_peer_without_a_record_is_called_at_the_bootstrap_node() -> str | None:
    with Lab("portres/portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        public = swarm.start_recipe("pub1")
        home = HomeNode(swarm, 9, lab, "a", [*swarm.options, "--bootstrap", public.address])
        home.env, move = movable_clock(swarm.dir)
        if not home.env:
            return f"SKIPPED: {move}"
        move(-3 * 3600)  # The home's record has expired when it arrives.
        wait_for_path(swarm.start_in("b")[0], home.start().wait_ready())
        return None


def a_neighbour_introduces_a_direct_path() -> None:
    with Lab("portres/same/portres", pubs=0) as lab, NatSwarm(lab) as swarm:
        swarm.start_recipe("a", options=forward_ports(lab, "a"))
        desktop, laptop = swarm.start_in("b", "c")
        wait_for_path(laptop, desktop, "directly")


def a_member_takes_over_when_the_allowance_is_used_up() -> None:
    with Lab("symmetric/symmetric", pubs=2) as lab, NatSwarm(lab) as swarm:
        public = swarm.start_recipe("pub1", options=["--relay-month", "20MB"])
        swarm.start_in("pub2", options=["--mode", "server"])
        a, b = swarm.start_in("a", "b")
        wait_for("both relays", lambda: len(relays(a)) == len(relays(b)) == 2, 60)
        transfer = start_download(swarm, a, b, 21000000)
        wait_for("the download", lambda: b.json("GET", transfer)["state"] == "done", 90)
        b.stop()
        lab.run("impair", "pub1", "delay=30")  # The member's circuit is now ready before the bootstrap node responds.
        late = swarm.start_in("b")[0]
        wait_for("both relays", lambda: len(relays(late)) == 2, 60)
        before = public.json("GET", "/v1/nat")["relaying"]["bytes"]
        transfer = start_download(swarm, a, late, 300000)
        wait_for("the next download", lambda: late.json("GET", transfer)["state"] == "done", 60)
        check(public.json("GET", "/v1/nat")["relaying"]["bytes"] - before < 50000, "the next download has used the reserve")


def a_used_up_allowance_still_introduces_two_homes() -> None:
    with Lab("symmetric/symmetric/portres/portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        public = swarm.start_recipe("pub1", options=["--relay-month", "20MB"])
        a, b, c, d = swarm.start_in(*"abcd")
        start_download(swarm, a, b, 21000000)
        wait_for("the limit", lambda: b"relay-month is used up" in public.cli("doctor").stdout, 90)
        transfer = start_download(swarm, c, d, 2000000)
        wait_for("the direct download", lambda: d.json("GET", transfer)["state"] == "done", 60)


def a_tunnel_passes_a_narrow_path_without_icmp() -> None:
    with Lab("noudp", pubs=1) as lab, NatSwarm(lab) as swarm:
        for host, interface in ("ra", "wan"), ("inet", "p-ra"):
            shell(lab, host, f"ip link set {interface} mtu 1300; nft 'table inet hole {{ {DROP_TOO_BIG}; }}'")
        public = swarm.start_recipe("pub1")
        office = swarm.start_in("a")[0]
        wait_for_path(office, public, "through the tunnel")
        transfer = start_download(swarm, public, office, 200000)
        wait_for("the download", lambda: office.json("GET", transfer)["state"] == "done", 30)


enter()
main(two_mapped_machines_of_a_home_return_to_the_bootstrap_node,
     a_neighbour_introduces_a_direct_path, a_member_takes_over_when_the_allowance_is_used_up,
     a_used_up_allowance_still_introduces_two_homes, a_peer_without_a_record_is_called_at_the_bootstrap_node,
     a_tunnel_passes_a_narrow_path_without_icmp, a_slow_bootstrap_node_is_not_preferred)
