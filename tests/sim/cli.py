#!/usr/bin/env python3
"""cli.py - ghostnet sim on the command line: the document, repeatability, bad input, memory limit, interruption."""
import json
import os
import signal
import subprocess
import sys
import tempfile
import time

PROGRAM = os.environ["GN_PROGRAM"]
failures = 0


def sim(*arguments):
    return subprocess.run([PROGRAM, *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=300)


def check(claim, what):
    global failures
    failures += not claim
    print(("ok      " if claim else "FAILED  ") + what)


listed = [json.loads(line) for line in sim("sim", "list", "--json").stdout.splitlines()]
names = [row["scenario"] for row in listed]
check(len(names) == len(set(names)) >= 6, "sim list --json has a document per scenario")
check(all(row["line"] and row["nodes"] >= 3 and row["duration_s"] >= 60 for row in listed), "each says what it is")
text = sim("sim", "list").stdout
check(len(text.splitlines()) == len(names) and all(name in text for name in names), "sim list explains each in a line")

small = ("--nodes", "60", "--duration", "2m", "--seed", "7")
for name in (name for name in names if name != "team"):  # rehearsal.py runs the study of whole nodes.
    run = sim("sim", "run", name, "--json", *small)
    check(run.returncode == 0 and run.stderr == "", f"{name}: 60 nodes, no violation, nothing on stderr")
    doc = json.loads(run.stdout)
    members = {"scenario", "seed", "nodes", "virtual_s", "wall_s", "events", "trace_hash", "bytes_per_node",
               "invariants", "lookups", "traffic_bytes_per_node_s", "values", "build"}
    check(members <= doc.keys() and doc["scenario"] == name and doc["seed"] == 7 and doc["nodes"] == 60,
          f"{name}: the document has its members")
    check("packets" not in doc or (doc["duration_s"] == 120 and doc["warm"] is False and doc["partitions"]["ended"] < 2),
          f"{name}: what was asked for, and partitions")
    check({"checked", "violated"} <= doc["invariants"].keys() and doc["invariants"]["checked"] > 100
          and doc["invariants"]["violated"] == 0, f"{name}: invariants were checked")
    check({"started", "succeeded", "p50_ms", "p95_ms", "mean_hops"} <= doc["lookups"].keys(), f"{name}: lookups")
    check({"acknowledged", "lost"} <= doc["values"].keys() and doc["values"]["lost"] == 0, f"{name}: values")
    check(1 <= doc["churn"]["up"] <= 60, f"{name}: nodes that are up")
    check(len(doc["trace_hash"]) == 16 and int(doc["trace_hash"], 16) > 0 and doc["virtual_s"] >= 120,
          f"{name}: trace hash and time")
    if name in ("churn", "kv"):
        again = json.loads(sim("sim", "run", name, "--json", *small).stdout)
        for either in (doc, again):
            either.get("measured", {}).pop("cpu_s", None)
            either.get("measured", {}).pop("real_s", None)
        differ = {key for key in doc if doc[key] != again[key]}
        check(differ <= {"wall_s", "events_per_s"}, f"{name}: the same seed gives the same document but for real time")
        other = json.loads(sim("sim", "run", name, "--json", *small[:-1], "8").stdout)
        check(other["trace_hash"] != doc["trace_hash"], f"{name}: another seed gives another run")

# ---- Scenarios as files ----

EXAMPLES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "examples", "sim")
for name in sorted(os.listdir(EXAMPLES)):
    if name.endswith(".ini"):
        run = sim("sim", "run", os.path.join(EXAMPLES, name), "--json", "--duration", "2m")
        warns = name == "datacenters.ini"  # Its partition does not fit into two minutes.
        check(run.returncode == 0 and run.stderr.count("\n") == run.stderr.count("is shortened to 30 s") == warns,
              f"examples/sim/{name} runs, no violation")
        check(json.loads(run.stdout)["scenario"] + ".ini" == name, f"examples/sim/{name}: its own name")

with tempfile.TemporaryDirectory() as folder:
    def written(text, name="mine.ini"):
        path = os.path.join(folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    shown = sim("sim", "show", "kv")
    check(shown.returncode == 0 and "[network]\n" in shown.stdout and "loss = 1%\n" in shown.stdout, "sim show prints knobs")
    for name in ("home-files", "kv-history"):
        run = sim("sim", "show", name)
        check(run.returncode == 2 and f"{name} has no settings" in run.stderr, f"sim show {name}: it has none, and that is told")
    again = json.loads(sim("sim", "run", written(shown.stdout), "--json", *small).stdout)
    check(again["trace_hash"] == json.loads(sim("sim", "run", "kv", "--json", *small).stdout)["trace_hash"],
          "a shown scenario runs as the one it was made from")
    for text, said in (("[network]\nloss = 5\n", ":2: invalid loss '5': expected a percentage like 0.1%"),
                       ("[network]\nlos = 5%\n", ":2: [network] has no setting 'los': expected one of latency, jitter, loss"),
                       ("[weather]\n", ":1: unknown section '[weather]': expected one of [scenario], [users], [network]"),
                       ("[network]\nlatency = no.csv\n", "no.csv: not found"),
                       ("[churn]\ntrace = no.txt\n", "no.txt: not found"),
                       ("[nat]\nsymmetric = 60%\ncarrier = 50%\n", "add up to 110%")):
        run = sim("sim", "run", written(text))
        check(run.returncode != 0 and said in run.stderr and run.stdout == "" and run.stderr.count("\n") == 1,
              f"a bad scenario is told: {said}")
    written("0,1\n1,x\n", "bad.csv")
    run = sim("sim", "run", written("[network]\nlatency = bad.csv\n"))
    check(run.returncode != 0 and "bad.csv:2: latency 2 of 2" in run.stderr, "a bad matrix is told with its line")
    written("1 2 up\n2 2 up\n", "bad.txt")
    run = sim("sim", "run", written("[churn]\ntrace = bad.txt\n"))
    check(run.returncode != 0 and "bad.txt:2: node 2 is already up" in run.stderr, "a bad trace is told with its line")
    run = sim("sim", "run", os.path.join(folder, "none.ini"))
    check(run.returncode != 0 and "sim show churn" in run.stderr, "a file that is not there: the way out is told")
    plan = os.path.join(folder, "matrix.plan")
    made = sim("sim", "run", os.path.join(EXAMPLES, "datacenters.ini"), "--duration", "1m", "--nodes", "30", "--json",
               "--record", plan)
    check(made.returncode == 0, "a run with a matrix is recorded")
    run = sim("sim", "replay", plan)
    check(run.returncode == 2 and "needs --latency FILE" in run.stderr, "its replay asks for the matrix")
    run = sim("sim", "replay", plan, "--json", "--latency", os.path.join(EXAMPLES, "datacenters.csv"))
    check(run.returncode == 0 and json.loads(run.stdout)["trace_hash"] == json.loads(made.stdout)["trace_hash"],
          "and then goes the same way")

people = sim("sim", "run", "lookup", *small)
check(people.returncode == 0 and "trace hash" in people.stdout and "0 violated" in people.stdout, "a report for people")
for arguments, said in ((["nonsense"], "sim list"), (["kv", "--nodes", "19"], "20"), (["kv", "--nodes", "x"], "number"),
                        (["kv", "--nodes", "99999999"], "1048576"), (["kv", "--duration", "59s"], "1m"),
                        (["kv", "--duration", "soon"], "1m"), (["kv", "--seed", "-1"], "number"), (["kv", "--threads", "0"], "64"),
                        (["kv", "--memory", "0"], "size"), ([], "SCENARIO"), (["kv", "lookup"], "unexpected argument")):
    run = sim("sim", "run", *arguments)
    check(run.returncode == 2 and said in run.stderr and run.stdout == "" and run.stderr.count("\n") == 1,
          f"sim run {' '.join(arguments)}: refused in one line")
full = sim("sim", "run", "lookup", "--nodes", "500", "--memory", "2MiB", "--json")
check(full.returncode == 1 and "nodes up" in full.stderr and "virtual_s" in json.loads(full.stdout),
      "a memory limit ends the run with the report so far, and tells how many nodes fit")

with subprocess.Popen([PROGRAM, "sim", "run", "churn", "--nodes", "500", "--duration", "300h", "--json"],
                      stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
    caught = 0
    while not caught and process.poll() is None:  # until the program holds the signal back
        for line in open(f"/proc/{process.pid}/status", encoding="utf-8"):
            if line.startswith("SigBlk:"):
                caught = int(line.split()[1], 16) & 1 << (signal.SIGINT - 1)
        time.sleep(0.01)
    process.send_signal(signal.SIGINT)
    out, err = process.communicate(timeout=60)
    check(process.returncode == 130 and "virtual_s" in json.loads(out), "Ctrl-C ends the run with the report so far")
sys.exit(1 if failures else 0)
