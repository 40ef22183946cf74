#!/usr/bin/env python3
"""workloads.py - tests bursts, mutable keys, topic files and the raw data of a run on the command line."""
import collections
import csv
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../e2e"))
from libfull import full_device  # noqa: E402 - The import needs the path above.

PROGRAM = os.path.abspath(os.environ["GN_PROGRAM"])
EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples" / "sim" / "workloads"
failures = 0


def sim(*arguments):
    return subprocess.run([PROGRAM, "sim", *map(str, arguments)], capture_output=True, text=True, timeout=300)


def check(claim, what):
    global failures
    failures += not claim
    print(("ok      " if claim else "FAILED  ") + what, flush=True)


def scenario(text):
    pathlib.Path("s.ini").write_text("[scenario]\nnodes = 30\nduration = 2m\n" + text, encoding="utf-8")
    return "s.ini"


def run(path, *options):
    done = sim("run", path, "--json", *options)
    return {**json.loads(done.stdout), "exit": done.returncode}


def rows(path, operation=None):
    with open(path, encoding="utf-8") as file:
        return [row for row in csv.DictReader(file) if operation in (None, row.get("operation"))]


def copies_by_time(path):
    counts = collections.defaultdict(list)
    for row in rows(path):
        counts[int(row["time_s"])].append(int(row["copies"]))
    return [counts[time] for time in sorted(counts)]


def most_concurrent(operations):
    spans = [(float(row["start_s"]), float(row["start_s"]) + float(row["duration_ms"]) / 1000 - 1e-6) for row in operations]
    return max(sum(start <= at < end for start, end in spans) for at, _ in spans)


def a_burst_loses_no_acknowledged_value():
    doc = run(EXAMPLES / "burst.ini")
    check(doc["exit"] == 0 and doc["values"]["acknowledged"] == 400 and doc["churn"]["up"] == 34, "burst.ini passes")


def a_fleet_loses_no_message():
    doc = run(EXAMPLES / "fleet.ini")
    check(doc["exit"] == 0 and doc["messages"] == 3 * 59 and doc["incomplete"] == 0, "fleet.ini passes")


def no_read_is_stale_after_a_partition():
    doc = run(EXAMPLES / "stale-keys.ini")
    check(doc["exit"] == 0 and doc["keys"]["fresh"] == 160, "stale-keys.ini passes")


def a_burst_follows_its_settings():
    path = scenario("[burst]\nputs = 60\nwriters = 2\nconcurrency = 5\nthen = crash\ngets = 90\n[churn]\ncrash = 50%\ncrash_at = 1s\n")
    doc = run(path, "--operations", "o.csv", "--record", "p.plan")
    puts, gets = rows("o.csv", "put"), rows("o.csv", "get")
    check(collections.Counter(row["node"] for row in puts) == {"0": 30, "1": 30}, "the writers share the puts, and survive a mass crash")
    check(most_concurrent([row for row in puts if row["node"] == "0"]) == 5, "a writer runs as many puts as `concurrency` allows")
    check(doc["churn"]["up"] == 13 and {row["result"] for row in puts} == {"ok"}, "the writers crash after their last put")
    check(len(gets) == doc["values"]["reads"] == 90 and len(rows("o.csv", "probe")) == 60, "every read and every probe has one row")
    check(run(path)["trace_hash"] == run(path, "--threads", "2")["trace_hash"] == doc["trace_hash"], "threads and CSV files do not change a run")
    sim("replay", "p.plan", "--operations", "again.csv")
    check(rows("again.csv") == rows("o.csv"), "a plan repeats a burst")
    doc = run(scenario("[burst]\nputs = 900\nconcurrency = 1\nat = 95%\n"))
    check(0 < doc["not_started"] == 900 - doc["values"]["puts"], "the puts that did not fit into the run are counted")


def values_are_lost_with_their_holders():
    doc = run(EXAMPLES / "store-then-crash.ini", "--nodes", 30, "--set", "burst.puts=80", "--set", "overlay.replicas=2",
              "--set", "overlay.key_transfer=no", "--copies", "c.csv", "--report", "r.json")
    last = copies_by_time("c.csv")[-1]
    check(doc["exit"] == 1 and 0 < last.count(0) == doc["values"]["before_crash_lost"], "the values without copies are the lost values")
    plotted = json.loads(pathlib.Path("r.json").read_text(encoding="utf-8"))["report"]["copies"][-1]
    check((plotted["values"], plotted["min"], plotted["max"]) == (80, 0, max(last)), "the report has the same counts as the CSV file")


def stale_reads_are_counted():
    doc = run(EXAMPLES / "stale-keys.ini", "--set", "keys.read_at=110s", "--operations", "o.csv")
    stale = [row for row in rows("o.csv", "read-key") if row["result"] == "stale"]
    check(doc["exit"] == 1 and len(stale) == doc["keys"]["stale"] > 20, "reads during the partition are stale")
    check(any(int(row["item"]) >= 120 for row in stale), "the old value of a deleted key counts as stale")
    doc = run(scenario("[keys]\ncount = 20\ndelete = 50%\n[pass]\nreads_fresh = 100%\n"))
    check(doc["exit"] == 0 and doc["keys"] == {"writes": 40, "acknowledged": 40, "reads": 20, "fresh": 20, "stale": 0},
          "without a fault, every read is fresh")


def records_have_k_copies_until_they_expire():
    for records in ("values", "providers"):
        doc = run(scenario(f"[users]\nrecords = {records}\nrenew = no\nttl = 3m\n[burst]\nputs = 8\nat = 0s\n[overlay]\nreplicas = 40\n"),
                  "--nodes", 80, "--duration", "5m", "--copies", "c.csv", "--copies-every", "1m")
        counts = copies_by_time("c.csv")
        check(doc["exit"] == 0 and set(counts[0]) <= {40, 41} and set(counts[-1]) == {0} and doc["values"]["expired"] == 8,
              f"{records} have 40 copies, and expire after their ttl")
    check(run(scenario("[users]\nlookup_every = 1m\n[overlay]\nk = 40\n"), "--nodes", 60)["exit"] == 0, "lookups work with k = 40")


def key_transfer_can_be_switched_off():
    path = scenario("[users]\nrenew = no\n[burst]\nputs = 10\nat = 0s\n[churn]\ncrowd = 50%\ncrowd_at = 5m\n[overlay]\nreplicas = 4\n")
    grown = {}
    for setting in ("yes", "no"):
        run(path, "--duration", "3h", "--set", "overlay.key_transfer=" + setting, "--copies", "c.csv")
        counts = copies_by_time("c.csv")
        grown[setting] = sum(counts[-1]) - sum(counts[0])
    check(grown["no"] == 0 < grown["yes"], "only key transfer creates copies on new nodes")
    check(sim("show", EXAMPLES / "rfm17.ini").stderr == "", "rfm17.ini is valid")


def delivery_ms(text):
    run(scenario(text + "[topic]\nsize = 4KiB\n"), "--nodes", 20, "--duration", "1m", "--operations", "o.csv")
    return statistics.mean(float(row["duration_ms"]) for row in rows("o.csv") if row["result"] == "ok")


def topics_have_scenario_files():
    plain = delivery_ms("")
    for fault in ("loss = 10%", "up = 256kbit", "down = 256kbit"):
        check(delivery_ms(f"[network]\n{fault}\n") > 1.5 * plain, f"{fault} delays a topic's messages")
    small = ("--nodes", 30, "--duration", "1m")
    pathlib.Path("liar.ini").write_text(sim("show", "liar").stdout, encoding="utf-8")
    check(run("liar.ini", *small)["trace_hash"] == run("liar", *small)["trace_hash"], "a shown topic scenario gives the same run")
    done = sim("sweep", EXAMPLES / "lossy-topic.ini", "--nodes", 20, "--duration", "1m", "--seeds", "1..1", "--set", "network.loss=0%,2%",
               "--set", "topic.messages=1/s", "--csv", "s.csv")
    check(done.returncode == 0 and len(rows("s.csv")) == 2, "a topic file can be swept")
    doc = run(scenario("[topic]\nmessages = 0/s\nsubscribers = 25\npublish_every = 1m\nspread = 50s\nstay = 5s\n"), "--operations", "o.csv")
    check(doc["exit"] == 0 and doc["messages"] == 10 and {(row["result"], row["copies"]) for row in rows("o.csv")} == {("ok", "25")},
          "publishers that come and go reach every subscriber")


def mistakes_are_refused():
    for text, options, message in (
            ("[topic]\n[pass]\nvalues_kept = 99%\n", (), "no effect in a topic scenario"),
            ("", ("--set", "topic.crash=5%"), "no effect in a DHT scenario"),
            ("[topic]\nsubscribers = 31\n", (), "has only 30 nodes"),
            ("[topic]\nmessages = 0/s\n", (), "no node publishes"),
            ("[topic]\n", ("--copies", "never.csv"), "only to DHT scenarios"),
            ("[burst]\nputs = 5\nwriters = 31\n", (), "need 31 nodes"),
            ("[burst]\ngets = 5\n", (), "nothing to read"),
            ("[pass]\nreads_fresh = 99%\n", (), "requires [keys] count"),
            ("[overlay]\nk = 41\n", (), "from 0 to 40"),
            ("[users]\nput_every = 1m\nrecords = providers\nrenew = no\nttl = 25h\n", (), "at most 24h"),
            ("", ("--operations", "never.csv", "--copies", "missing/c.csv"), "missing/c.csv"),
            ("", ("--copies-every", "1m"), "requires --copies"),
            *[("[users]\nlookup_every = 5s\n", ("--operations", "full"), "cannot write full")] * full_device("full")):
        done = sim("run", scenario(text), *options)
        check(done.returncode != 0 and message in done.stderr and not os.path.exists("never.csv"), f"refused: {message}")


def skipped_reads_are_counted():
    doc = run(scenario("[keys]\ncount = 20\nread_at = 10m\n"))
    check(doc["not_started"] == 20, "the key reads after the end of the run are counted")
    doc = run(scenario("[burst]\nputs = 10\ngets = 30\ngets_at = 1%\n"))
    check(doc["not_started"] == 30, "the gets before the first put are counted")


def outputs_overwrite_neither_inputs_nor_each_other():
    path = scenario("")
    text = pathlib.Path(path).read_text(encoding="utf-8")
    sim("run", path, "--record", "p.plan", "--only-plan")
    pathlib.Path("module.py").write_text("# A user's module.")
    for arguments in (("run", path, "--operations", "./" + path), ("run", path, "--operations", "new.csv", "--copies", "./new.csv"),
                      ("run", path, "--record", "new.json", "--report", "new.json"), ("replay", "p.plan", "--ladder", "p.plan"),
                      ("sweep", path, "--set", "network.loss=1%,2%", "--csv", path), ("replay", "p.plan", "--operations", path),
                      ("shrink", "p.plan", "-o", path), ("run", path, "--record", "module.py")):
        check(sim(*arguments).returncode == 2, f"{arguments} is refused")
    check(pathlib.Path(path).read_text(encoding="utf-8") == text, "the scenario is unchanged")


TESTS = [skipped_reads_are_counted, outputs_overwrite_neither_inputs_nor_each_other,
         a_burst_loses_no_acknowledged_value, a_fleet_loses_no_message, no_read_is_stale_after_a_partition,
         a_burst_follows_its_settings, values_are_lost_with_their_holders, stale_reads_are_counted,
         records_have_k_copies_until_they_expire, key_transfer_can_be_switched_off, topics_have_scenario_files, mistakes_are_refused]
with tempfile.TemporaryDirectory(prefix="gn-workloads-") as folder:
    os.chdir(folder)
    for test in TESTS:
        if test.__name__ in sys.argv[1:] or len(sys.argv) == 1:
            test()
sys.exit(1 if failures else 0)
