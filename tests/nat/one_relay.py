"""One public node, set up as in its recipe, keeps every machine reachable, and `doctor` reports the present state."""
import json
import sys

from libnat import HERE, PORT, DefaultNode, Lab, NatSwarm, enter
from libswarm import check, main, wait_for

sys.path.insert(0, str(HERE / "lab"))
from changes import Network, public_address6  # noqa: E402 - the path comes first
from incidents import INCIDENTS, forward_ports, shell, wait_for_path  # noqa: E402


def nat(node):
    return node.json("GET", "/v1/nat")


def start(swarm, host, *options):
    swarm.nodes.append(DefaultNode(swarm, len(swarm.nodes), swarm.lab, host, [*swarm.options, *options]).start())
    return swarm.nodes[-1]


def a_translated_relay_serves_its_neighbour_and_a_tunnel():
    with Lab("portres/same/noudp", pubs=0) as lab, NatSwarm(lab) as swarm:
        relay = swarm.start_recipe("a", options=forward_ports(lab, "a"))
        neighbour, office = swarm.start_in("b", "c")
        wait_for_path(office, relay, "through the tunnel")
        wait_for_path(office, neighbour, "through relay")
        report = office.cli("doctor")
        check(report.returncode == 0, f"a working tunnel is not a failure: {report}")
        check([r["address"] for r in nat(neighbour)["relays"]] == swarm.bootstrap, nat(neighbour))
        check(nat(neighbour)["reachability"] == "relayed" and not nat(relay)["relays"], nat(neighbour))


def all_machines_of_an_office_get_a_tunnel_and_a_reservation():
    with Lab("noudp", pubs=1) as lab, NatSwarm(lab) as swarm:
        relay = swarm.start_recipe("pub1")
        for _ in range(34):
            start(swarm, "a", "--listen", "0.0.0.0:0", "--no-mdns", "--no-portmap", "--bootstrap", relay.address)
        wait_for("34 reservations", lambda: nat(relay)["relaying"]["reservations"] == 34, 60)


def a_home_that_joins_over_ipv6_gets_a_direct_path_to_a_carrier_nat():
    with Lab("portres/symmetric/portres", pubs=3, distinct=1) as lab, NatSwarm(lab) as swarm:
        Network(lab, {"a": "46", "b": "4"})
        swarm.start_recipe("pub1", options=["--listen", f"[::]:{PORT}"])
        home = start(swarm, "a", "--bootstrap", f"[{public_address6('pub1')}]:{PORT}").wait_ready()
        wait_for("the public IPv4 address", lambda: f"{lab.address('a')}:{PORT}" in nat(home)["external"], 30)
        wait_for_path(swarm.start_in("b")[0], home, "directly")


def doctor_reports_a_silent_relay_and_a_failed_tunnel_without_guesses():
    with Lab("portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        relay = swarm.start_recipe("pub1")
        home = swarm.start_in("a")[0]
        wait_for("a relay", lambda: nat(home)["relays"], 20)
        check(f"seen as       {lab.address('a')}:{PORT}" in home.cli("doctor").stdout.decode(), nat(home))
        relay.kill()
        report = json.loads(home.cli("doctor", "--json").stdout)
        check(report["reachability"] == "unknown" and "no relay of this node responds" in str(report), report)
        wait_for("the tunnel's error", lambda: "a tunnel has failed: wss://" in str(nat(home)), 30)
        text = str(nat(home))
        check("relay-listen" in text and "rotated" not in text and "enable UPnP" not in text, text)


def both_sides_report_a_closed_firewall_of_the_public_node():
    with Lab("portres/portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        relay = swarm.start_recipe("pub1")
        home = swarm.start_in("a")[0]
        wait_for("a public relay", lambda: nat(home)["relays"] and b"ok    reachability" in relay.cli("doctor").stdout, 30)
        shell(lab, "pub1", """nft 'table ip closed { chain in { type filter hook input priority 0;
            ip protocol udp drop; tcp dport 443 reject with tcp reset; }; }'""")
        # Each round of tunnel attempts then fails more often than the HTTP client's circuit breaker would allow.
        late = start(swarm, "b", *[word for port in range(PORT, PORT + 6) for word in ("--bootstrap", f"{lab.address('pub1')}:{port}")])
        report = relay.cli("doctor").stdout
        check(b"reachability  unproved" in report and b"warn  reachability" in report, report)
        late.wait_ready()
        wait_for("the warning", lambda: b"warn  reachability no bootstrap peer responds" in late.cli("doctor").stdout, 30)
        error = late.cli("connect", home.id, "--timeout", "1s").stderr
        check(b"bootstrap node" in error and b"--mainline" not in error, error)
        check("a tunnel has failed" in str(nat(late)) and "suspended" not in str(nat(late)), nat(late))


enter()
main(a_translated_relay_serves_its_neighbour_and_a_tunnel, all_machines_of_an_office_get_a_tunnel_and_a_reservation,
     a_home_that_joins_over_ipv6_gets_a_direct_path_to_a_carrier_nat, doctor_reports_a_silent_relay_and_a_failed_tunnel_without_guesses,
     both_sides_report_a_closed_firewall_of_the_public_node, INCIDENTS["mapping"], INCIDENTS["vpn"], INCIDENTS["firewall"])
