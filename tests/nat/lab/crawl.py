#!/usr/bin/env python3
"""crawl.py - a crawl from behind a NAT, with a 600 ms round trip, packet loss and an address change."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from libnat import Lab, NatSwarm, enter  # noqa: E402
from libswarm import check, main  # noqa: E402

SERVERS = 19  # The next public host of the lab would get a private address in 100.64.0.0/10.


def check_crawl(crawler, servers):
    result = crawler.json("POST", "/v1/dht/crawl?timeout=60")
    found = {node["id"] for node in result.pop("nodes") if node["reachable"]}
    check(result["complete"] and found == {node.id for node in servers}, f"expected exactly the servers: {result}")
    check(result["rtt_ms"]["min"] >= 600, f"the round trip is too short: {result}")
    return f"{result['took_ms'] / 1000:.1f} s"


def a_crawl_over_a_slow_and_lossy_line_finds_every_server_and_no_client():
    with Lab("portres/portres", pubs=SERVERS) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(2)
        swarm.start_in(*(f"pub{number}" for number in range(3, SERVERS + 1)), options=["--mode", "server"])
        servers = list(swarm.nodes)
        crawler, _ = swarm.start_in("a", "b")
        lab.run("impair", "a", "delay=600", "loss=10")
        first = check_crawl(crawler, servers)
        lab.run("renumber", "a", "198.51.100.77")
        return f"{first}, and {check_crawl(crawler, servers)} after the address change"


if __name__ == "__main__":
    enter()
    main(a_crawl_over_a_slow_and_lossy_line_finds_every_server_and_no_client)
