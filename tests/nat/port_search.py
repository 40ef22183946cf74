"""A peer that no port search can reach leaves time for the searches of other peers."""
import time

from libnat import Lab, NatSwarm, enter
from libswarm import main, wait_for
from mapping import log_of


def a_hopeless_peer_does_not_keep_another_peer_relayed() -> None:
    with Lab("symmetric/symmetric/portres", pubs=1) as lab, NatSwarm(lab) as swarm:
        lab.run("part", "a", "b")  # No search can succeed by chance.
        swarm.start_recipe("pub1")
        caller, hopeless, home = nodes = swarm.start_in("a", "b", "c", options=["--log-level", "debug"])
        wait_for("the relay", lambda: all(node.json("GET", "/v1/nat")["relays"] for node in nodes), 30)
        caller.cli("connect", hopeless.id, "--timeout", "2s")
        wait_for("the first search", lambda: "reach.direct.search" in log_of(caller), 30)

        def is_direct() -> bool:
            output = caller.cli("connect", home.id, "--timeout", "2s").stdout
            caller.cli("connect", hopeless.id, "--timeout", "2s")  # An unused connection would be closed.
            time.sleep(1)
            return b"directly" in output
        wait_for("the direct path", is_direct, 55)  # The search for this path starts after 24 s.


enter()
main(a_hopeless_peer_does_not_keep_another_peer_relayed)
