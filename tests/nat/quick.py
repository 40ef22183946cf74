"""What holds behind NAT, in under a minute: the laboratory's routers behave as real ones, and strangers fetch from each other."""
import argparse
import concurrent.futures
import json
import os
import subprocess
import sys

from libnat import HERE, Lab, NatSwarm, enter

sys.path.insert(0, str(HERE / "lab"))
from matrix import try_pair  # noqa: E402 - the path comes first
from libswarm import Unix, check, main, run, wait_for  # noqa: E402

# mapping, filtering (E endpoint-independent, A by address, AP by address and port), port preserved, port taken by an unsolicited packet
BEHAVIOUR = {"none": ("E", "E", True, False), "fw": ("E", "AP", True, False), "fullcone": ("E", "E", True, False),
             "restricted": ("E", "A", True, False), "portres": ("E", "AP", True, False), "portrand": ("E", "AP", False, False),
             "clash": ("E", "AP", True, True), "adm": ("A", "AP", False, False), "symmetric": ("AP", "AP", False, False),
             "symseq": ("AP", "AP", False, False), "cgnat": ("AP", "AP", False, False), "cgneim": ("E", "AP", True, False),
             "hairpin": ("E", "AP", True, False), "noudp": ("blocked", None, None, None)}

PAIRS = ("none/portres", "none/symmetric", "none/cgnat", "portres/cgnat")


def each_type_maps_and_filters_as_its_name_says():
    with Lab("/".join(BEHAVIOUR), pubs=1) as lab:
        address = lab.address("pub1")
        both = (address, address[:-1] + "2")
        tool = [sys.executable, str(HERE / "lab" / "natprobe.py")]
        server = lab.popen("pub1", *tool, "server", *both, stdout=subprocess.PIPE)
        check(server.stdout.readline() == b"ready\n", "no prober")
        clients = {kind: lab.popen(chr(ord("a") + i), *tool, "client", *both, stdout=subprocess.PIPE) for i, kind in enumerate(BEHAVIOUR)}
        for kind, client in clients.items():
            found = json.loads(client.communicate(timeout=30)[0])
            told = (found["mapping"], found.get("filtering"), found.get("preserved"), found.get("stolen"))
            check(told == BEHAVIOUR[kind], f"{kind} is {found}")
            check(found.get("hairpin", False) == (kind in ("none", "fw", "hairpin")), f"{kind} is {found}")
            if kind == "symseq":
                check(found["steps"] == [1, 1, 1], f"{kind} is {found}")
        server.kill()
        server.communicate()
        return f"{len(BEHAVIOUR)} types"


def events_of(node):
    """Its events from now on, as they come."""
    feed = Unix(os.path.join(node.dir, "api.sock"), 15)
    feed.request("GET", "/v1/events", headers={"Accept": "application/x-ndjson"})
    return map(json.loads, feed.getresponse())


def check_record(path, reached):
    """What b recorded leads to the same steps without any network."""
    done = run("sim", "replay", path, "--explain", "--json")
    check(done.returncode == 0, f"{done}")
    reach = json.loads(done.stdout)["reach"]
    steps = [step["step"] for step in reach["list"]]
    check(reach["same"] and "relay-ready" in steps and ("open" in steps) == (reached["path"] == "direct"), f"{reached['path']}: {steps}")


def paths_between(pair):
    """How b reaches a, as `connect`, and as the lists of both say; and once more from b's record."""
    with Lab(pair, pubs=2) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(2)
        record = os.path.join(swarm.dir, "b.journal")
        homes = swarm.start_in("a") + swarm.start_in("b", options=["--record", record])
        wait_for("relays", lambda: all(home.json("GET", "/v1/nat")["reachability"] == "relayed" for home in homes), 30)
        a, b = homes
        events = events_of(b)
        reached = b.json("POST", "/v1/connect", {"peer": a.id, "explain": True})
        check(reached["path"] == "direct" or reached["why"] and reached["advice"], f"{reached}")
        wait_for("the end of the relay", lambda: reached["path"] == "relayed" or all(peer["path"] == "direct" for peer in a.json("GET", "/v1/peers")["peers"]))
        told = [next(peer for peer in one.json("GET", "/v1/peers")["peers"] if peer["id"] == other.id) for one, other in ((b, a), (a, b))]
        publics = [node.id for node in swarm.nodes[:2]]
        for peer in told:
            check(peer["connected"] and (peer["relay"]["id"] in publics if peer["path"] == "relayed" else peer["relay"] is None), f"{peer}")
        check(any(e["type"] in ("peer.added", "peer.changed") and (e["data"]["id"], e["data"]["path"]) == (a.id, reached["path"]) for e in events),
              "no event tells the path")
        outcome = b'outcome="open"} 1' if reached["path"] == "direct" else b'outcome="closed"} 1'
        wait_for("the try among the metrics", lambda: outcome in b.ask("GET", "/metrics")[2])
        b.stop()
        check_record(record, reached)
        return {reached["path"], *(peer["path"] for peer in told)}


def peers_tell_direct_connections_from_relayed_ones():
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        direct, relayed = pool.map(paths_between, ("portres/portres", "symmetric/symmetric"))
    check(direct == {"direct"} and relayed == {"relayed"}, f"portres/portres is {direct}, symmetric/symmetric is {relayed}")


def tried(pairs):
    """Three at once, begun now; {pair: its row of the matrix, to come}."""
    pool = concurrent.futures.ThreadPoolExecutor(3)
    options = argparse.Namespace(publics=1, known=False, neighbours=False, settle=3, keep=os.environ.get("GN_KEEP"))
    return {pair: pool.submit(try_pair, pair, options) for pair in pairs}


def fetches(pair, row):
    """A test of one pair of strangers, each direct if golden-matrix.txt says that it can be."""
    def test():
        got = row.result()
        check(got["fetched"], f"nothing came: {got.get('why')}")
        check(got["good"], f"it is {got['path']}")
        return f"{got['path']}, first byte after {got['first_byte']:.2f} s"
    test.__name__ = "{1}_fetches_from_{0}".format(*pair.split("/"))
    return test


enter()
main(each_type_maps_and_filters_as_its_name_says, peers_tell_direct_connections_from_relayed_ones,
     *(fetches(pair, row) for pair, row in tried(PAIRS).items()))
