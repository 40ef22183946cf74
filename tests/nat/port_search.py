"""A port search tries both roles, and continues after both have failed."""
import re
import time

from libnat import Lab, NatSwarm, enter
from libswarm import check, main, wait_for
from mapping import log_of


def searches_continue_during_an_outage() -> None:
    with Lab("portrand/symmetric", pubs=1) as lab, NatSwarm(lab) as swarm:
        lab.run("part", "a", "b")  # No search can succeed by chance.
        swarm.start_recipe("pub1")
        caller, peer = swarm.start_in("a", "b", options=["--log-level", "debug"])
        wait_for("the relay", lambda: all(node.json("GET", "/v1/nat")["relays"] for node in (caller, peer)), 30)

        def list_roles() -> list[str]:
            caller.cli("connect", peer.id, "--timeout", "2s")  # An unused connection would be closed.
            time.sleep(1)
            return re.findall(r"reach\.direct\.search .*holds=(\w+)", log_of(caller))
        wait_for("three searches", lambda: len(list_roles()) >= 3, 130)  # The third search starts after 87 s.
        roles = list_roles()
        check(roles == ["true", "false", "false"], f"expected the caller to hold ports once and then guess twice, got {roles}")


enter()
main(searches_continue_during_an_outage)
