"""matrix.py - can strangers behind any two kinds of NAT fetch a file from each other, how, and how soon?

usage: matrix.py [TYPE/TYPE...] [--json] [--jobs N] [--settle SECONDS] [--publics N] [--known] [--neighbours] [--keep FOLDER]

Without pairs: all 91 of the 13 types of golden-matrix.txt. For each pair a laboratory of its own: one public node runs as
in its recipe, `a` behind the first type shares 2 MiB, `b` behind the second fetches them. Until then no packet passed
between the two homes, and their routers know nothing about each other. `direct` is what the network says: large datagrams
reached b from the public address of a.

`want` is the path that golden-matrix.txt found possible by punching, or that a port search can open.
Ends with 1 when a pair has not fetched, or is relayed and need not be.
"""
import argparse
import concurrent.futures
import filecmp
import itertools
import json
import os
import pathlib
import shutil
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from libnat import Arrivals, Failure, Lab, NatSwarm, enter  # noqa: E402 - the path comes first
from libswarm import wait_for  # noqa: E402
from incidents import forward_ports  # noqa: E402

TYPES = "none fw fullcone restricted portres portrand clash adm symmetric symseq cgnat cgneim noudp".split()
STABLE, VARYING = "fw portres portrand clash cgneim".split(), "adm symmetric symseq cgnat".split()
DIRECT_WAIT = {"direct": 100, "relay": 5}  # seconds; the second port search, with swapped roles, starts after 75 s
SIZE = 2 << 20
SILENCE = 15  # seconds without a new byte after which a fetch has failed
LONGEST = 90  # and what the slowest may take


def golden():
    """{frozenset of two types: "direct" or "relay"}"""
    rows = [line.split() for line in open(pathlib.Path(__file__).with_name("golden-matrix.txt"), encoding="utf-8")
            if not line.startswith("#")]
    return {frozenset(row[:2]): row[2] for row in rows} | {frozenset(pair): "direct" for pair in itertools.product(STABLE, VARYING)}


def settle(nodes, seconds):
    """Homes find out how they can be reached; that takes them as long as it takes."""
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        if all(node.json("GET", "/v1/nat")["reachability"] not in ("unknown", "unproved") for node in nodes):
            return
        time.sleep(0.1)


def announced(giver, public, root):
    """Whether others learn from the DHT who has the file."""
    found = public.json("POST", "/v1/dht/find", {"target": root, "want": "providers"})
    return giver.id in [provider["id"] for provider in found["providers"]]


def fetch(row, taker, link, target, arrivals, giver):
    giver_address = giver.lab.address(giver.host)
    began = time.monotonic()
    number = taker.json("POST", "/v1/transfers", {"link": link, "path": target})["id"]
    have, changed = 0, began
    while True:
        now = time.monotonic()
        transfer = taker.json("GET", f"/v1/transfers/{number}")
        if transfer["have"] > have:
            if have == 0:
                row["first_byte"] = round(now - began, 3)
            have, changed = transfer["have"], now
        if transfer["state"] in ("done", "failed", "cancelled") or now - changed > SILENCE or now - began > LONGEST:
            break
        time.sleep(0.01 if have == 0 else 0.05)
    row["seconds"] = round(now - began, 3)
    row["state"] = transfer["state"]
    if transfer["state"] != "done":
        row["why"] = transfer.get("detail") or (transfer.get("error") or {}).get("detail") or "no byte came"
    while time.monotonic() - began < DIRECT_WAIT.get(row["want"], 20) and giver_address not in arrivals.read():
        taker.ask("POST", "/v1/connect?timeout=2", json.dumps({"peer": giver.id}), {"Content-Type": "application/json"})
        time.sleep(1)
    sources = arrivals.read()
    direct, since = sources.get(giver_address, (0, None))
    total = sum(amount for amount, _ in sources.values())
    if direct:
        row["to_direct"] = round(max(since - began, 0), 3)
        row["direct_share"] = round(direct / total, 3)


def try_pair(pair, options):
    """One row of the table."""
    types = pair.split("/")
    row = {"pair": pair, "fetched": False, "path": None, "first_byte": None, "to_direct": None, "direct_share": 0}
    row["want"] = golden().get(frozenset(types))
    try:
        hosts = "bd" if options.neighbours else "ab"
        with Lab("{}/same/{}/same".format(*types) if options.neighbours else pair, pubs=options.publics) as lab, NatSwarm(lab) as swarm:
            if not options.known and not options.neighbours:
                lab.run("part", "a", "b")
            swarm.start_recipe(*(f"pub{n + 1}" for n in range(options.publics)))
            for host in "ac" if options.neighbours else "":
                neighbour = swarm.start_in(host, options=forward_ports(lab, host))[0]
                wait_for("the neighbour to relay", lambda: neighbour.json("GET", "/v1/nat")["relaying"]["on"], 60)
            giver, taker = swarm.start_in(*hosts)
            settle((giver, taker), options.settle)
            source, target = os.path.join(swarm.dir, "source"), os.path.join(swarm.dir, "target")
            with open(source, "wb") as f:
                f.write(os.urandom(SIZE))
            link = giver.json("POST", "/v1/files", {"path": source})["link"]
            root = link.split(":", 1)[1][:52]
            try:
                wait_for("the announcement", lambda: announced(giver, swarm.nodes[0], root), 5)
            except Failure:
                row["announced"] = False  # it may still come, or the taker may know the giver
            arrivals = Arrivals(lab, taker.host)
            if not options.known and not options.neighbours:
                lab.run("meet", "a", "b")
            fetch(row, taker, link, target, arrivals, giver)
            row["fetched"] = row["state"] == "done" and filecmp.cmp(source, target, shallow=False)
            if row["fetched"]:
                row["path"] = "direct" if row["to_direct"] is not None else "relay"
            if row["path"] == "direct" and options.neighbours:  # A relaying neighbour has the same address.
                row["path"] = "direct" if b"directly" in taker.cli("connect", giver.id).stdout else "relay"
            if options.keep:
                for node in swarm.nodes:
                    shutil.copy(node.dir + ".log", os.path.join(options.keep, f"{'-'.join(types)}-{node.host}.log"))
    except (Failure, OSError) as e:
        row["why"] = f"{type(e).__name__}: {e}"
    row["good"] = row["fetched"] and not (row["want"] == "direct" and row["path"] == "relay")
    return row


def cell(value):
    return "-" if value is None else f"{value:.2f}" if isinstance(value, float) else str(value)


def show(row):
    a, b = row["pair"].split("/")
    verdict = "ok" if row["good"] else "FAIL"
    print(f"{a:<11} {b:<11} {'yes' if row['fetched'] else 'no':<8} {cell(row['path']):<7} {cell(row['want']):<7} "
          f"{cell(row['first_byte']):>10} {cell(row['to_direct']):>9} {row['direct_share'] * 100:>7.0f} % {cell(row.get('seconds')):>8}"
          f"  {verdict}{'' if row['fetched'] else ': ' + str(row.get('why'))}", flush=True)


def percentile(values, share):
    values = sorted(values)
    return values[min(len(values) - 1, int(len(values) * share))] if values else None


def summary(rows):
    first = [row["first_byte"] for row in rows if row["first_byte"] is not None]
    direct = [row["to_direct"] for row in rows if row["to_direct"] is not None]
    return {"pairs": len(rows), "fetched": sum(row["fetched"] for row in rows),
            "direct": sum(row["path"] == "direct" for row in rows), "relayed": sum(row["path"] == "relay" for row in rows),
            "direct_wanted": sum(row["want"] == "direct" for row in rows),
            "direct_wanted_and_so": sum(row["want"] == "direct" and row["path"] == "direct" for row in rows),
            "first_byte_p50": percentile(first, 0.5), "first_byte_p95": percentile(first, 0.95),
            "to_direct_p50": percentile(direct, 0.5), "to_direct_p95": percentile(direct, 0.95)}


def main():
    parser = argparse.ArgumentParser(prog="./dev nat", usage="%(prog)s [TYPE/TYPE...] [options]", description=__doc__.split("\n\n")[2],
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pairs", nargs="*", metavar="TYPE/TYPE", help="without any: all 91")
    parser.add_argument("--json", action="store_true", help="one document instead of the table")
    parser.add_argument("--jobs", type=int, default=6, help="pairs at the same time (6)")
    parser.add_argument("--settle", type=float, default=10, help="seconds that homes get to find out how they are reached (10)")
    parser.add_argument("--publics", type=int, default=1, help="public hosts with bootstrap nodes (1)")
    parser.add_argument("--known", action="store_true", help="the two are no strangers: their nodes met before")
    parser.add_argument("--neighbours", action="store_true", help="each home has a second member with a forwarded port")
    parser.add_argument("--keep", metavar="FOLDER", help="the logs of all nodes go there")
    options = parser.parse_args()
    pairs = options.pairs or ["/".join(pair) for pair in itertools.combinations_with_replacement(TYPES, 2)]
    for pair in pairs:
        if pair.count("/") != 1:
            parser.error(f"{pair} is no TYPE/TYPE")
    if options.keep:
        os.makedirs(options.keep, exist_ok=True)
    enter()
    if not options.json:
        print("shares      fetches     fetched  path    want    first byte to direct  direct  seconds")
    rows = []
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for row in pool.map(lambda pair: try_pair(pair, options), pairs):
            rows.append(row)
            if not options.json:
                show(row)
    total = summary(rows)
    if options.json:
        print(json.dumps({"rows": rows, "summary": total}, indent=1))
    else:
        print(f"{total['fetched']} of {total['pairs']} fetched, {total['direct']} direct, {total['relayed']} relayed; "
              f"{total['direct_wanted_and_so']} of {total['direct_wanted']} that can be direct are; first byte p50 "
              f"{cell(total['first_byte_p50'])} s, p95 {cell(total['first_byte_p95'])} s; to direct p50 {cell(total['to_direct_p50'])} s, "
              f"p95 {cell(total['to_direct_p95'])} s")
    sys.exit(0 if all(row["good"] for row in rows) else 1)


if __name__ == "__main__":
    main()
