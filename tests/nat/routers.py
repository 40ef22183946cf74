"""Nodes get mappings from sloppy routers, and neither a faulty router nor another device of the LAN misleads a node."""
import concurrent.futures
import re
import subprocess
import sys
import time

from libnat import HERE, PORT, Lab, NatSwarm, enter
from libswarm import Failure, check, main, wait_for
from mapping import log_of

MAPPED = f"mapped addr=50.101.45.10:{PORT} by=upnp"
SLOPPY = ["", "bare-lf", "http-1-0 no-length", "no-reason odd-fields", "continue", "small-packets", "resets no-length", "large",
          "long-length", "short-length", "zero-length small-packets", "chunked small-packets", "chunked bare-lf",
          "stays-open", "stays-open no-length long-prefix", "stays-open long-length", "stays-open chunked no-last-chunk",
          "relative-url", "absolute-url", "url-base", "url-base relative-url", "empty-base cdata", "port-80",
          "permanent", "permanent errors-with-200", "error-code-0", "no-status", "unused-connection",
          "media-servers", "late", "media-servers late", "only-service-search"]


def meet_router(quirks):
    """Runs a node behind lab/router.py. Returns the node's first result, the seconds until then, and the router's lines."""
    with Lab("portres", pubs=0) as lab, NatSwarm(lab, ["--no-mdns"]) as swarm:
        subprocess.run(lab.inside("ra") + "ip addr add 192.168.1.50/24 dev lan".split(), check=True)
        router = lab.popen("ra", sys.executable, str(HERE / "lab" / "router.py"), *quirks.split(), stdout=subprocess.PIPE, text=True)
        check(router.stdout.readline() == "ready\n", "the router does not start")
        home = swarm.start_in("a")[0]
        began = time.monotonic()
        result = wait_for(f"a result with '{quirks}'", lambda: re.findall(r"portmap\.(\w+(?: addr=\S+ by=\S+)?)", log_of(home)), 60)[0]
        took = time.monotonic() - began
        home.stop()
        router.kill()
        return result, took, router.communicate()[0].splitlines()


def check_all(routers, problem_of):
    """The runs mostly wait, so they use separate laboratories at the same time."""
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        runs = zip(routers, pool.map(meet_router, routers))
        problems = [f"'{quirks}': {problem}" for quirks, run in runs if (problem := problem_of(*run))]
    if problems:
        raise Failure("; ".join(problems))


def problem_of_mapping(result, _, lines):
    changes = [line for line in lines if line.endswith("mapped")]
    return (result, changes) != (MAPPED, ["mapped", "unmapped"]) and f"the node reports '{result}', and the router {changes}"


def sloppy_routers_grant_and_delete_a_mapping():
    check_all(SLOPPY, problem_of_mapping)


def a_response_without_a_visible_end_is_used_after_a_pause():
    result, _, lines = meet_router("stays-open no-length trailer")
    check(result == MAPPED and "mapped" in lines, f"{result}: {lines}")


def a_refusal_without_an_error_code_is_no_mapping_and_no_carrier_nat():
    check_all(["forbids-mapping", "forbidden"], lambda result, *_: result != "refused" and result)


def the_responses_of_another_device_are_ignored():
    run = meet_router("chatty-device")
    check(not problem_of_mapping(*run), problem_of_mapping(*run))
    check([line for line in run[2] if line.startswith("GET")] == ["GET 192.168.1.1 /upnp/root.xml"], f"{run[2][:5]}")


def a_description_cannot_send_the_node_to_another_host():
    check_all(["other-host", "other-base"], lambda result, _, lines: (result != "no_service" or "POST" in str(lines)) and f"{result} {lines}")
    check_all(["user-info"], lambda _, __, lines: "192.168.1.50" in str(lines) and lines)


def an_endless_description_is_abandoned():
    check_all(["endless", "trickles"], lambda result, *_: result != "no_service" and result)


def a_short_natpmp_response_is_no_mapping():
    check_all(["short-natpmp"], problem_of_mapping)


if __name__ == "__main__":
    enter()
    main(sloppy_routers_grant_and_delete_a_mapping, a_response_without_a_visible_end_is_used_after_a_pause,
         a_refusal_without_an_error_code_is_no_mapping_and_no_carrier_nat, the_responses_of_another_device_are_ignored,
         a_description_cannot_send_the_node_to_another_host, an_endless_description_is_abandoned,
         a_short_natpmp_response_is_no_mapping)
