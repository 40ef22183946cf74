"""A port search tries each role once, and is repeated only after a pause."""
import re

from libnat import Lab, NatSwarm, enter
from libswarm import check, main, wait_for
from mapping import log_of


def two_carrier_nats_search_once_in_each_role() -> None:
    with Lab("cgnat/cgnat", pubs=1) as lab, NatSwarm(lab) as swarm:
        swarm.start_recipe("pub1")
        caller, peer = swarm.start_in("a", "b", options=["--log-level", "debug"])
        wait_for("the relay", lambda: all(node.json("GET", "/v1/nat")["relays"] for node in (caller, peer)), 30)

        def count_attempts() -> int:
            caller.cli("connect", peer.id, "--timeout", "2s")  # An unused connection would be closed.
            return sum(map(int, re.findall(rb"^ghostnet_direct_tries_total\S* (\d+)", caller.ask("GET", "/metrics")[2], re.M)))
        wait_for("four attempts", lambda: count_attempts() >= 4, 180)
        roles = re.findall(r"reach\.direct\.search .*holds=(\w+)", log_of(caller))
        check(roles == ["true", "false"], f"expected one search in each role, got {roles}")
        wait_for("a search after the pause", lambda: count_attempts() >= 5 and log_of(caller).count("reach.direct.search") > 2, 120)


enter()
main(two_carrier_nats_search_once_in_each_role)
