#!/usr/bin/env python3
"""experiments.py - tests traces, --set, parameter sweeps and the settings in a report on the command line."""
import csv
import json
import os
import pathlib
import subprocess
import sys
import tempfile

PROGRAM = os.environ["GN_PROGRAM"]
SMALL = ("--nodes", "30", "--duration", "2m")
failures = 0
folder = tempfile.TemporaryDirectory(prefix="gn-experiments-")
os.chdir(folder.name)


def sim(*arguments):
    return subprocess.run([PROGRAM, "sim", *arguments], capture_output=True, text=True, timeout=300)


def result(*arguments):
    return json.loads(sim(*arguments, "--json").stdout)


def changes(*settings):
    return [word for setting in settings for word in ("--set", setting)]


def check(claim, what):
    global failures
    failures += not claim
    print(("ok      " if claim else "FAILED  ") + what, flush=True)


def write(name, text):
    pathlib.Path(name).write_text(text, encoding="utf-8")


def read(name):
    return pathlib.Path(name).read_text(encoding="utf-8")


# Of 40 hosts, 25 are online at the start, 5 of those leave after a minute, and 15 start after the end of the run.
write("t.csv", "host,start,end\n" + "".join(f"h{i}.example,{1700000000 + 5000 * (i >= 25)},{1700000060 + 9000 * (i >= 5)}\n"
                                            for i in range(40)))
write("t.ini", "[scenario]\nlike = churn\nduration = 2m\n[churn]\ntrace = t.csv\n")
doc = result("run", "t.ini")
check(doc["nodes"] == 40 and doc["churn"] == {"up": 20, "starts": 25, "crashes": 5}, "a session table decides which nodes run")
check(result("run", "t.ini", *changes("churn.trace_from=5000s"))["churn"]["starts"] == 35, "trace_from skips a part of the trace")
check("needs 40 nodes" in sim("run", "t.ini", "--nodes", "30").stderr, "a run that is smaller than its trace is rejected")
check("session" not in sim("show", "t.ini").stdout, "an inherited setting without an effect is not shown")

for rows in ("a,0,-\nb,0,60\n", "a,0,\nb,0,60\n", "a;0;NA\nb;0;60\n", "a\t0\t\nb\t0\t60\n", "a 0\nb 0 60\n", "a 5\nb 5 65\n", "1,0,-\n2,0,60\n"):
    write("open.csv", rows)
    churn = result("run", "t.ini", *changes("churn.trace=open.csv"))["churn"]
    check((churn["starts"], churn["crashes"]) == (20, 1), f"the trace {rows!r} begins with an open session")


def count_actions(action, *settings):
    """Returns, for several seeds, the numbers of plan entries with this action at the busiest moment."""
    counts = set()
    for seed in "1234":
        sim("run", "t0.ini", "--seed", seed, *changes(*settings), "--record", "p.plan", "--only-plan")
        times = [line.split()[0] for line in read("p.plan").splitlines() if line.split()[2:3] == [action]]
        counts.add(max(map(times.count, times)))
    return counts


write("t0.ini", "[scenario]\nnodes = 60\nduration = 2m\n")
check(count_actions("crash", "churn.crash=90%") == {54}, "a mass crash hits exactly its share")
check(count_actions("crash", "churn.crash=50%", "churn.crowd=50%", "churn.crowd_at=90%") == {15}, "the share is of the running nodes")
check(count_actions("crash", "regions.places=Frankfurt 30%", "regions.gone=Frankfurt", "regions.gone_for=1m") == {18},
      "a region has exactly its share of the nodes")
check(count_actions("disk", "disk.full=25%", "disk.full_for=9s") == {15}, "exactly the given share of disks becomes full")
doc = result("run", "kv", *SMALL, *changes("churn.crash=90%", "churn.crash_at=50%", "users.put_every=30s", "overlay.replicas=2",
                                           "pass.values_kept=99%"), "--failed-plan", "p.plan")
values = doc["values"]
check(0 < values["before_crash_lost"] <= values["before_crash"] < values["acknowledged"]
      and f"of the {values['acknowledged']} values acknowledged" in doc["pass"][0]["counts"], "values_kept says which values it counts")

for setting in ("churn.crash_at=1m", "network.queue=1KiB", "partition.groups=3", "nat.timeout=5s", "users.renew=no"):
    run = sim("run", "churn", *changes(setting))
    check(run.returncode == 2 and "no effect" in run.stderr, f"{setting} alone is rejected")
for section, off, rest in (
        ("clock", "wrong = 0%", "jump = 1h"), ("clock", "freeze_every = 0s", "freeze_for = 5s"),
        ("clock", "suspend_for = 0s", "suspend_every = 5m"), ("disk", "slow = 0%", "slow_by = 1s"),
        ("disk", "forget = 0%", "torn = 5%"), ("disk", "full = 0%", "full_for = 1m"), ("churn", "crash = 0%", "crash_at = 9s"),
        ("churn", "crowd = 0%", "crowd_within = 9s"), ("churn", "rate = 0%/h", "offline = fixed 1m"),
        ("network", "burst_loss = 0%", "burst_gap = 9s\nburst_length = 1s"), ("network", "mtu_share = 0%", "mtu = 1400"),
        ("network", "burst_gap = 0s", "burst_length = 1s\nburst_loss = 5%"), ("nat", "symmetric = 0%", "timeout = 9s"),
        ("hostile", "share = 0%", "kind = poison"), ("hostile", "sybils = 0", "sybil_keys = 3\nkind = eclipse"),
        ("partition", "for = 0s", "groups = 3")):
    write("off.ini", f"[{section}]\n{off}\n{rest}\n")
    run = sim("show", "off.ini")
    check(run.returncode == 0 and "warning: off.ini:3: " in run.stderr and f"[{section}]" not in run.stdout,
          f"a file with {off} is accepted with a warning")
run = sim("sweep", "kv", *SMALL, "--seeds", "1..1", *changes("churn.crash=0%,10%", "churn.crash_at=1m"))
check(run.returncode == 0 and run.stderr.count("crash_at has no effect") == 1, "a sweep can include its control run")
check("no effect" in sim("run", "t.ini", *changes("churn.rate=1%/h")).stderr, "a rate together with a trace is rejected")
check("no effect" in sim("run", "gossip", *changes("topic.hostile=5%")).stderr, "a topic setting without an effect is rejected")
check("session = exponential mean 5h\n" in sim("show", "kv", *changes("churn.rate=20%/h")).stdout, "20%/h means sessions of 5 h")

write("mine.ini", sim("show", "churn").stdout.replace("mean 1h", "mean 7m"))
sim("run", "mine.ini", *SMALL, "--report", "r.json")
report = json.loads(read("r.json"))["report"]
check("mean 7m" in report["settings"] and "nodes = 30" in report["settings"] and "an hour" not in report["about"],
      "a report describes the settings that ran")

plain = result("run", "kv", *SMALL)
for setting in ("users.records=providers", "users.renew=no", "overlay.k=20", "overlay.replicas=20"):
    doc = result("run", "kv", *SMALL, *changes(setting), "--record", "p.plan")
    check(doc["trace_hash"] != plain["trace_hash"] and doc["values"]["reads_found"] > 0 and doc["invariants"]["violated"] == 0
          and result("replay", "p.plan")["trace_hash"] == doc["trace_hash"], f"{setting} changes the run, and its plan repeats it")

run = sim("sweep", "lookup", *SMALL, "--seeds", "1..2", *changes("overlay.k=2,20", "scenario.calm=no", "scenario.recover=never"),
          "--csv", "s.csv", "--report", "s.html")
rows = list(csv.DictReader(read("s.csv").splitlines()))
check(run.returncode == 0 and [(row["overlay.k"], row["seed"]) for row in rows] == [("2", "1"), ("2", "2"), ("20", "1"), ("20", "2")],
      "a sweep writes one row for each value and seed")
check(0 < float(rows[0]["traffic per node (B/s)"]) < float(rows[2]["traffic per node (B/s)"]), "each value reaches its runs")
check(read("s.html").count("<circle") == 2 * read("s.html").count("<svg") > 0, "the report plots each value")
run = sim("sweep", "churn", *changes("network.loss=1%,lots"), "--csv", "bad.csv")
check(run.returncode == 2 and run.stdout == "" and not os.path.exists("bad.csv"), "a bad last value is rejected before any run")
check(result("run", "mass-crash", "--nodes", "40", *changes("topic.crash=25%"))["churn"]["up"] > 25, "topic.crash sets the share")

# Without repeated bootstrap checks, isolated groups form in this run, and only 76% of the lookups are correct.
lookups = result("run", "bamboo", "--nodes", "100", "--duration", "10m", "--seed", "11",
                 *changes("churn.session=exponential mean 30s"))["lookups"]
check(lookups["succeeded"] >= 0.96 * lookups["judged"], "a node that loses its only bootstrap peer joins again")
sim("run", "nat", *SMALL, "--report", "n.json")
check(any(c["invariant"] == "nat.client" and c["checked"] > 0 and c["violated"] == 0
          for c in json.loads(read("n.json"))["report"]["invariants"]), "nat.client is checked")
sys.exit(1 if failures else 0)
