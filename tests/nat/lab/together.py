"""together.py - what else do two nodes behind any two kinds of NAT do with each other, besides fetching files?

usage: together.py [TYPE/TYPE...] [--jobs N] [--keep FOLDER]

Without pairs: one of each kind that differs. For each pair a laboratory of its own, as in matrix.py: strangers, two public hosts.
In the table seconds, or `no`:
  value   `a` stores a value in the DHT, `b` reads it
  topic   `a` and `b` subscribe; from then until each has heard the other
  space   `a` makes a space, `b` joins with a ticket; until `b` has what `a` wrote, and `a` what `b` wrote
"""
import argparse
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from libnat import Failure, Lab, NatSwarm, enter  # noqa: E402 - the path comes first
from libswarm import PROGRAM, wait_for  # noqa: E402
from matrix import settle  # noqa: E402

PAIRS = ("none/portres", "portres/portres", "clash/restricted", "portrand/adm", "portres/symmetric", "symmetric/symmetric", "cgnat/cgnat",
         "cgneim/symseq", "noudp/portres", "noudp/noudp")
PATIENCE = 40


def value(a, b):
    key = a.put(b"written at home")["key"]
    wait_for("the value", lambda: b.get(key) == b"written at home", PATIENCE)


class Listener:
    def __init__(self, node, topic):
        self.heard = ""
        self.process = subprocess.Popen([PROGRAM, "--data-dir", node.dir, "subscribe", topic], stdout=subprocess.PIPE, text=True)
        self.thread = threading.Thread(target=self.read)
        self.thread.start()

    def read(self):
        for line in self.process.stdout:
            self.heard += line

    def end(self):
        self.process.terminate()
        self.process.wait(10)
        self.thread.join()
        self.process.stdout.close()


def topic(a, b):
    listeners = {node: Listener(node, "homes") for node in (a, b)}
    try:
        def heard(listener, speaker, text):
            speaker.cli("publish", "homes", text)
            return text in listener.heard
        wait_for("b to hear a", lambda: heard(listeners[b], a, "from a"), PATIENCE)
        wait_for("a to hear b", lambda: heard(listeners[a], b, "from b"), PATIENCE)
    finally:
        for listener in listeners.values():
            listener.end()


def space(a, b):
    made = a.json("POST", "/v1/spaces", {})["id"]
    ticket = a.json("POST", f"/v1/spaces/{made}/tickets", {"right": "write"})["ticket"]
    headers = {"Content-Type": "application/octet-stream"}
    a.ask("PUT", f"/v1/kv/{made}/a", b"1", headers)
    b.json("POST", "/v1/spaces", {"ticket": ticket})
    b.ask("PUT", f"/v1/kv/{made}/b", b"2", headers)
    wait_for("b to have a's entry", lambda: b.ask("GET", f"/v1/kv/{made}/a")[0] == 200, PATIENCE)
    wait_for("a to have b's entry", lambda: a.ask("GET", f"/v1/kv/{made}/b")[0] == 200, PATIENCE)


def try_pair(pair, options):
    row = {"pair": pair}
    with Lab(pair, pubs=2) as lab, NatSwarm(lab) as swarm:
        lab.run("part", "a", "b")
        swarm.start_public(2)
        a, b = swarm.start_in("a", "b")
        settle((a, b), 10)
        lab.run("meet", "a", "b")
        for what in (value, topic, space):
            began = time.monotonic()
            try:
                what(a, b)
                row[what.__name__] = f"{time.monotonic() - began:.1f}"
            except (Failure, OSError) as e:
                row[what.__name__] = "no"
                row["why"] = row.get("why", "") + f" {what.__name__}: {e}"
        if options.keep:
            for node, name in zip(swarm.nodes, ("pub1", "pub2", "a", "b")):
                os.replace(node.dir + ".log", os.path.join(options.keep, f"{pair.replace('/', '-')}-{name}.log"))
    return row


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[2], formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pairs", nargs="*", metavar="TYPE/TYPE", default=PAIRS)
    parser.add_argument("--jobs", type=int, default=3, help="pairs at the same time (3)")
    parser.add_argument("--keep", metavar="FOLDER", help="the logs of all nodes go there")
    options = parser.parse_args()
    if options.keep:
        os.makedirs(options.keep, exist_ok=True)
    enter()
    print("a           b            value  topic  space")
    good = True
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for row in pool.map(lambda pair: try_pair(pair, options), options.pairs):
            good = good and "why" not in row
            print("{:<11} {:<11}".format(*row["pair"].split("/")), *(f"{row[what]:>6}" for what in ("value", "topic", "space")),
                  row.get("why", ""), flush=True)
    sys.exit(0 if good else 1)


if __name__ == "__main__":
    main()
