"""Real nodes ask real routers (miniupnpd) to pass their port on: then a home serves like a public node, and says so if it cannot."""
import os
import re
import shutil
import subprocess
import sys
import time

from libnat import PORT, Lab, NatSwarm, enter
from libswarm import Failure, check, main, wait_for


def log_of(node):
    return open(node.dir + ".log", errors="replace").read()


def wait_log(node, pattern, seconds=15):
    """The last match, as a list of its groups."""
    return wait_for(f"{pattern} in the log", lambda: re.findall(pattern, log_of(node)), seconds)[-1]


def mapped_ports(lab, router):
    """External ports that miniupnpd passes on."""
    rules = subprocess.run(lab.inside(router) + ["nft", "list", "table", "inet", "miniupnpd"], capture_output=True, text=True, check=True).stdout
    return {int(port) for port in re.findall(r"dport (\d+) dnat", rules)}


def a_home_with_a_mapping_is_reached_by_strangers_until_it_ends():
    with Lab("upnp", pubs=4) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(3)
        home = swarm.start_in("a")[0]
        outside = f"{lab.address('a')}:{PORT}"
        began = time.monotonic()
        check(wait_log(home, r"portmap\.mapped addr=(\S+) by=pcp") == outside, "another address")
        check(wait_log(home, r"kad\.reached .*addr=(\S+)") == outside, "reached elsewhere")
        wait_log(home, "kad.mode server=true")
        took = time.monotonic() - began
        nat = home.json("GET", "/v1/nat")
        check((nat["reachability"], nat["portmap"]) == ("public", {"state": "mapped", "by": "pcp", "external": outside, "reached": True}), f"{nat}")
        check("public, through a port that the router forwards (pcp)" in home.cli("status").stdout.decode(), "status says something else")
        stranger = swarm.start_in("pub4", options=["--mode", "client"])[0]
        check(stranger.cli("ping", f"{home.id}@{outside}", "--timeout", "3s").returncode == 0, "a stranger gets no answer")
        check(mapped_ports(lab, "ra") == {PORT}, f"{mapped_ports(lab, 'ra')}")
        home.stop()
        check(mapped_ports(lab, "ra") == set(), "the mapping is still there")
        return f"a server after {took:.1f} s"


def two_nodes_of_one_home_are_reached_at_different_ports():
    with Lab("upnp/same", pubs=4) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(3)
        homes = swarm.start_in("a", "b")
        outside = [wait_log(home, r"portmap\.mapped addr=(\S+)") for home in homes]
        check(len(set(outside)) == 2, f"{outside}")
        stranger = swarm.start_in("pub4", options=["--mode", "client"])[0]
        for home, address in zip(homes, outside):
            check(wait_log(home, r"kad\.reached .*addr=(\S+)", 30) == address, f"{address}: reached elsewhere")
            check(stranger.cli("ping", f"{home.id}@{address}", "--timeout", "3s").returncode == 0, f"{address} does not answer")


def another_address_from_the_provider_is_followed():
    with Lab("upnp", pubs=3) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(3)
        home = swarm.start_in("a")[0]
        wait_log(home, "kad.mode server=true")
        lab.run("renumber", "a", "77.7.45.10")
        outside = f"77.7.45.10:{PORT}"

        def asked_again():
            home.cli("find", home.id)  # its peers see where it is now
            return re.search(rf"portmap\.mapped addr={re.escape(outside)}", log_of(home))
        wait_for("a mapping of the new address", asked_again, 30)
        wait_for("somebody at the new address", lambda: re.search(rf"kad\.reached .*addr={re.escape(outside)}", log_of(home)), 30)


def behind_a_carriers_nat_it_says_so_and_does_not_serve():
    with Lab("upnpcgn", pubs=3) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(3)
        home = swarm.start_in("a")[0]
        wait_log(home, r"portmap\.carrier_nat .*hint", 30)
        check("kad.mode server=true" not in log_of(home), "it serves")
        nat = home.json("GET", "/v1/nat")
        check(nat["carrier_nat"] and nat["portmap"]["state"] == "carrier-nat" and nat["reachability"] != "public", f"{nat}")
        wait_for("status to give advice", lambda: "ask your internet provider" in home.cli("status").stdout.decode())


def the_end_does_not_wait_for_a_silent_router():
    with Lab("upnp", pubs=1) as lab, NatSwarm(lab) as swarm:
        home = swarm.start_in("a")[0]
        wait_log(home, "portmap.mapped")
        subprocess.run(lab.inside("ra") + ["nft", "table ip mute { chain in { type filter hook input priority -300; iifname lan drop; }; }"], check=True)
        began = time.monotonic()
        home.stop()
        took = time.monotonic() - began
        if took > 4.5:
            raise Failure(f"it took {took:.1f} s")
        return f"{took:.1f} s"


if __name__ == "__main__":
    enter()
    if not shutil.which("miniupnpd"):
        print("SKIPPED: no miniupnpd")
        sys.exit(1 if os.environ.get("CI") == "true" else 77)
    main(a_home_with_a_mapping_is_reached_by_strangers_until_it_ends, two_nodes_of_one_home_are_reached_at_different_ports,
         another_address_from_the_provider_is_followed, behind_a_carriers_nat_it_says_so_and_does_not_serve,
         the_end_does_not_wait_for_a_silent_router)
