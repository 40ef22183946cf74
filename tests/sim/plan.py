#!/usr/bin/env python3
"""plan.py - plans on the command line: recorded, kept, replayed, shrunk, compared, swept, forked; bad input, interruption."""
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../e2e"))
from libfull import full_device  # noqa: E402 - The import needs the path above.

PROGRAM = os.environ["GN_PROGRAM"]
failures = 0
folder = tempfile.TemporaryDirectory(prefix="gn-plan-")
os.chdir(folder.name)
SMALL = ("--nodes", "30", "--duration", "2m")


def sim(*arguments):
    return subprocess.run([PROGRAM, "sim", *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          timeout=300)


def check(claim, what):
    global failures
    failures += not claim
    print(("ok      " if claim else "FAILED  ") + what, flush=True)


def one_line(run, code, *words):
    return run.returncode == code and run.stderr.count("\n") == 1 and all(word in run.stderr for word in words)


def edit(path, old, new, out):
    text = pathlib.Path(path).read_text(encoding="utf-8")
    assert old in text
    pathlib.Path(out).write_text(text.replace(old, new, 1), encoding="utf-8")


# ---- recording and replaying
run = sim("run", "kv", *SMALL, "--seed", "3", "--json", "--record", "a.plan")
check(run.returncode == 0, "a run is recorded")
doc = json.loads(run.stdout)
again = json.loads(sim("replay", "a.plan", "--json").stdout)
same = {key for key in doc if doc[key] == again.get(key)}
check(doc.keys() - same <= {"wall_s", "events_per_s", "bytes_per_node", "measured", "settings_hash"}, "its plan gives the same document")
check(f"hash {doc['trace_hash']}" in pathlib.Path("a.plan").read_text(encoding="utf-8"), "the plan has the trace hash")
check(sim("run", "kv", *SMALL, "--seed", "3", "--record", "b.plan", "--only-plan").stdout == "", "only the plan is written")
check(json.loads(sim("replay", "b.plan", "--json").stdout)["trace_hash"] == doc["trace_hash"], "and is the same plan")
check(one_line(sim("run", "kv", *SMALL, "--only-plan"), 2, "--record"), "--only-plan wants a file")
kept = pathlib.Path("a.plan").read_bytes()
for arguments in (["--report", "/nonexistent/x.html"], ["--ladder", "/nonexistent/x"], ["--memory", "1KiB"]):
    run = sim("run", "kv", *SMALL, "--record", "a.plan", *arguments)
    check(run.returncode == 1 and pathlib.Path("a.plan").read_bytes() == kept
          and not any(".part" in name for name in os.listdir()),
          f"{arguments[0]}: a run that does not begin leaves the recorded plan as it was")

edit("a.plan", f"hash {doc['trace_hash']}", "hash 0123456789abcdef", "lied.plan")
run = sim("replay", "lied.plan")
check(one_line(run, 1, "0123456789abcdef", doc["trace_hash"]), "another trace hash than the recorded one is told")

# ---- bad plans
plan = pathlib.Path("a.plan").read_text(encoding="utf-8")
build = [line for line in plan.splitlines() if line.startswith("build ")][0]
edit("a.plan", build, "build 0.0.1-another", "other.plan")
check(one_line(sim("replay", "other.plan"), 1, "0.0.1-another", "--force"), "a plan of another build is refused")
check(sim("replay", "other.plan", "--force").returncode == 0, "and run with --force")
edit("a.plan", "ghostnet plan 1", "ghostnet plan 99", "future.plan")
check(one_line(sim("replay", "future.plan", "--force"), 1, "future.plan:1:", "99"), "a plan of a later version is refused")
pathlib.Path("cut.plan").write_text(plan[:len(plan) // 2], encoding="utf-8")
check(one_line(sim("replay", "cut.plan"), 1, "cut.plan:"), "a plan that was cut short is refused")
pathlib.Path("noise.plan").write_bytes(bytes(1 + i * i * 7 % 255 for i in range(3000)))
check(one_line(sim("replay", "noise.plan"), 1, "noise.plan:"), "noise is refused")
pathlib.Path("empty.plan").write_text("", encoding="utf-8")
check(one_line(sim("replay", "empty.plan"), 1, "empty.plan:"), "an empty file is refused")
edit("a.plan", "nodes 30", "nodes 999999999", "huge.plan")
check(one_line(sim("replay", "huge.plan"), 1, "huge.plan:5", "1048576"), "an impossible size is refused with its line")
edit("a.plan", " start fresh", " strat fresh", "typo.plan")
check(one_line(sim("replay", "typo.plan"), 1, "typo.plan:", "strat"), "an unknown action is refused")
check(one_line(sim("replay", "missing.plan"), 3, "missing.plan"), "a plan that is not there: exit code 3")
check(one_line(sim("replay", "."), 1, "."), "a folder is no plan")
for name in ["/nonexistent/x.plan"] + ["full"] * full_device("full"):
    check(one_line(sim("run", "kv", *SMALL, "--record", name), 1, name), f"{name} cannot be written to, and that is told")
run = sim("replay", "a.plan", "--memory", "200KiB", "--json")
check(run.returncode == 1 and "nodes up" in run.stderr, "a memory limit tells how many nodes fit")

# ---- a plan that fails: a node that is cut off when the measured part begins has not found everybody
broken = """ghostnet plan 1
{build}
scenario lookup
seed 1
nodes 30
begin 100
work-end 200
end 260
recover 0
calm yes
keep-tables no
net jitter=5
entries
{starts}
150 * net loss to=1000000
160 3 lookup target=00000000deadbeef
160.5 4 lookup target=00000000deadbeef
161 5 lookup target=10000000deadbeef
end 34
"""
starts = "\n".join(f"{i} {i} start fresh" for i in range(30))
pathlib.Path("broken.plan").write_text(broken.format(build=build, starts=starts), encoding="utf-8")
run = sim("replay", "broken.plan")
check(run.returncode == 1 and "violated: lookup.right" in run.stderr and "sim replay broken.plan" in run.stderr,
      "a violation is told with the command that repeats it")
run = sim("shrink", "broken.plan", "--json")
small = json.loads(run.stdout)
check(run.returncode == 0 and small["invariant"] == "lookup.right" and small["plan"] == "broken.small.plan"
      and small["nodes"] <= 3 and small["entries"] <= 5 and small["was"] == {"nodes": 30, "entries": 34, "virtual_s": 260.0},
      f"it is shrunk to {small['nodes']} nodes and {small['entries']} entries in {small['runs']} runs")
run = sim("replay", "broken.small.plan")
check(run.returncode == 1 and "violated: lookup.right at" in run.stderr and f": {small['text']}\n" in run.stderr,
      "the small plan fails as was told, with its own nodes")
check(one_line(sim("shrink", "broken.plan"), 1, "broken.small.plan", "-o"), "a small plan is not overwritten")
run = sim("shrink", "broken.plan", "-o", "x.plan", "--runs", "3")
check(run.returncode == 0 and "limit was reached" in run.stderr and sim("replay", "x.plan").returncode == 1,
      "a budget that is used up leaves the smallest so far")
for jobs in "13":
    sim("shrink", "broken.plan", "-o", f"j{jobs}.plan", "--runs", "12", "-j", jobs)
check(open("j1.plan").read() == open("j3.plan").read(), "the reduced plan does not depend on the number of processes")
run = sim("shrink", "broken.plan", "-o", "y.plan", "--budget", "1ms")
check(run.returncode == 1 and "budget" in run.stderr and not os.path.exists("y.plan"), "too small a budget is told")
check(one_line(sim("shrink", "a.plan"), 1, "does not fail") and not os.path.exists("a.small.plan"),
      "a plan that does not fail is not shrunk")
check(one_line(sim("shrink", "broken.plan", "-o", "/nonexistent/x"), 1, "/nonexistent/x"), "an output that cannot be written")
check(one_line(sim("shrink", "broken.plan", "--budget", "soon"), 2, "soon"), "a budget is a time")

# ---- differences
lines = pathlib.Path("a.plan").read_text(encoding="utf-8").splitlines()
out = max(i for i, line in enumerate(lines) if line.endswith(" crash"))
at = float(lines[out].split()[0])
less = lines[:out] + lines[out + 1:-1] + [f"end {int(lines[-1].split()[1]) - 1}"]
less = [line for line in less if not line.startswith("hash ")]
pathlib.Path("less.plan").write_text("\n".join(less) + "\n", encoding="utf-8")
run = sim("diff", "a.plan", "a.plan")
check(run.returncode == 0 and "identical for all" in run.stdout, "a plan is the same as itself")
run = sim("diff", "a.plan", "less.plan", "--json")
where = json.loads(run.stdout)
check(run.returncode == 1 and not where["same"] and at - 1 <= where["second"] <= at + 30
      and where["second"] <= where["a"]["at_s"] < where["second"] + 1 and {"node", "kind"} <= where["a"].keys(),
      "two plans part after the entry that is missing: second, node and event are told")
for name in ("a", "less"):
    sim("replay", f"{name}.plan", "--ladder", f"{name}.ladder")
    sim("replay", f"{name}.plan", "--ladder", f"{name}.full.ladder", "--events-of", str(where["second"]))
run = sim("diff", "a.ladder", "less.ladder")
check(run.returncode == 1 and f"second {where['second']}\n" in run.stdout and "--events-of" in run.stdout,
      "recorded ladders tell the second")
run = sim("diff", "a.full.ladder", "less.full.ladder", "--json")
check(run.returncode == 1 and json.loads(run.stdout) == where, "and with its events the node and the event")
check(sim("diff", "a.ladder", "a.full.ladder").returncode == 0, "a ladder is the same with and without events")
check(one_line(sim("diff", "a.plan", "a.ladder"), 2, "two plans or two digest files"), "a plan is not compared with a ladder")
check(one_line(sim("diff", "a.plan", "missing"), 3, "missing"), "a file that is not there: exit code 3")
check(one_line(sim("diff", "a.ladder", "noise.plan"), 2, "noise.plan:1"), "noise is no ladder: exit code 2")
check(one_line(sim("diff", "a.plan", "other.plan"), 2, "--force"), "a plan of another build is not compared: exit code 2")
check(one_line(sim("run", "kv", *SMALL, "--events-of", "7"), 2, "--ladder"), "--events-of wants a ladder")
check(one_line(sim("run", "kv", *SMALL, "--ladder", "/nonexistent/x"), 1, "/nonexistent/x"), "a ladder that cannot be written")

# ---- sweeps
run = sim("sweep", "kv", *SMALL, "--seeds", "3..6", "-j", "2", "--json")
rows = [json.loads(line) for line in run.stdout.splitlines()]
check(run.returncode == 0 and [row["seed"] for row in rows] == [3, 4, 5, 6] and {row["outcome"] for row in rows} == {"ok"},
      "a sweep has a document for each seed, in their order")
check(rows[0]["trace_hash"] == doc["trace_hash"], "and its runs are those of `sim run`")
run = sim("sweep", "kv", *SMALL, "--seeds", "3..4")
check(run.returncode == 0 and doc["trace_hash"] in run.stdout and len(run.stdout.splitlines()) == 3, "a table for people")
# ---- results of several machines, and comparisons
for name, seeds in (("one", "3..4"), ("two", "5..6")):
    pathlib.Path(name).write_text(sim("sweep", "kv", *SMALL, "--seeds", seeds, "--json").stdout, encoding="utf-8")
run = sim("merge", "two", "one", "--json")
check(run.returncode == 0 and [json.loads(line)["trace_hash"] for line in run.stdout.splitlines()]
      == [row["trace_hash"] for row in rows], "results of two machines become those of one sweep")
pathlib.Path("all").write_text(run.stdout, encoding="utf-8")
check(sim("merge", "one", "one", "--json").stdout.count("\n") == 2, "a seed that two machines ran counts once")
run = sim("merge", "one", "two")
check(run.returncode == 0 and "median" in run.stdout and "over 4 seeds" in run.stdout, "a table for people has ranges")
edit("two", '"duration_s":120.0', '"duration_s":240.0', "longer")
check(one_line(sim("merge", "one", "longer"), 1, "duration_s"), "results of other settings are not joined")
edit("one", rows[0]["trace_hash"], "0123456789abcdef", "wrong")
check(one_line(sim("merge", "one", "wrong"), 1, "0123456789abcdef"), "a machine that comes to another result is told")
check(one_line(sim("merge", "a.plan"), 1, "a.plan:1"), "a plan is no result")
run = sim("compare", "all", "all")
check(run.returncode == 0 and "the same" in run.stdout and "worse" not in run.stdout, "the same results are the same")
pathlib.Path("few.ini").write_text("[scenario]\nlike = kv\nname = few\n[overlay]\nreplicas = 4\n", encoding="utf-8")
run = sim("compare", "few.ini", "kv", *SMALL, "--seeds", "3..12", "--json")
memory = next(row for row in json.loads(run.stdout)["figures"] if row["figure"] == "memory of a node")
check(run.returncode == 1 and memory["verdict"] == "worse" and 0 < memory["low"] < memory["difference"] < memory["high"]
      and memory["pairs"] == 10, "more replicas take more memory: that is worse, and the exit code says so")
check(one_line(sim("compare", "one", "two"), 2, "in common"), "without common seeds there is nothing to compare")
check(one_line(sim("compare", "one", "one"), 2, "2 of them in common", "needs at least 3"), "too few common seeds are counted")
for name, own in (("gossip", {"members in time", "last member has it", "superfluous copies", "traffic of a node"}),
                  ("kv-history", {"writes acknowledged", "values lost"}), ("home-files", {"files served", "first byte, median"})):
    told = json.loads(sim("compare", name, name, "--nodes", "20", "--duration", "2m", "--seeds", "1..3", "--json").stdout)
    check({row["figure"] for row in told["figures"]} == own | {"memory of a node", "invariants violated"}
          and {row["verdict"] for row in told["figures"]} == {"the same"}, f"{name} is compared by the figures that it has")
pathlib.Path("bare").write_text("".join('{"seed":%d,"scenario":"kv"}\n' % seed for seed in range(3, 7)), encoding="utf-8")
check(one_line(sim("compare", "all", "bare"), 2, "4 seeds in common, but no metric"), "results without common figures: that is told")
broken = [json.loads(line) for line in pathlib.Path("all").read_text(encoding="utf-8").splitlines()]
broken[0]["invariants"]["violated"] = 1
pathlib.Path("broken").write_text("".join(json.dumps(row) + "\n" for row in broken), encoding="utf-8")
run = sim("compare", "all", "broken")
check(run.returncode == 1 and run.stdout.count("worse") == 1, "no invariant is violated by chance")
pathlib.Path("twice").write_text(pathlib.Path("all").read_text(encoding="utf-8") * 2, encoding="utf-8")
check(one_line(sim("compare", "all", "twice"), 2, "twice", "seed 3"), "a seed does not count twice")
pathlib.Path("fast.ini").write_text("[scenario]\nlike = lookup\nname = fast\n[pass]\nlookups_right = 99%\nlookup_p50 = 1ms\n",
                                    encoding="utf-8")
run = sim("run", "fast.ini", *SMALL, "--json")
check(one_line(run, 1, "lookup_p50", "at most 1") and [row["met"] for row in json.loads(run.stdout)["pass"]] == [True, False],
      "a run that misses a demand of its scenario fails")
pathlib.Path("unmet").write_text(run.stdout, encoding="utf-8")
check(one_line(sim("merge", "unmet", "--json"), 1, "1 of 1"), "and is a failure among joined results")
check("lookup_p50" in sim("sweep", "fast.ini", *SMALL, "--seeds", "1..1").stdout, "and so does its seed in a sweep")

run = sim("sweep", "lookup", "--nodes", "200", "--seeds", "7..8", "--memory", "1MiB", "--plans", "new/folder")
check(run.returncode == 1 and "2 of 2 seeds failed (7, 8)" in run.stderr and os.path.exists("new/folder/lookup-7.plan"),
      "runs that end early are failures, and leave their plans in a folder that is made for them")
with subprocess.Popen([PROGRAM, "sim", "sweep", "kv", *SMALL, "--seeds", "1..100000", "-j", "2"], stdout=subprocess.PIPE,
                      stderr=subprocess.PIPE, text=True) as process:
    process.stdout.readline()
    process.stdout.close()
    said = process.stderr.read()
    check(process.wait() == 0 and "the remaining seeds were not run" in said, "a sweep ends when nobody reads its table any more")
run = sim("sweep", "chatter", "--nodes", "40", "--duration", "1m", "--seeds", "3..4", "--json")
check(run.returncode == 0 and [json.loads(line)["seed"] for line in run.stdout.splitlines()] == [3, 4],
      "scenarios without plans are swept, too")
for arguments, said in ((["nonsense"], "nonsense"), (["kv", "--nodes", "3"], "from 20"), (["kv", "--seeds", "9..3"], "9..3"),
                        (["kv", "--seeds", "x"], "x"),
                        (["kv", "--seeds", "1.."], "1.."), (["kv", "--seeds", "1..2..3"], "1..2..3"),
                        (["kv", "--seeds", "1..99999999999999999999"], "1..9"), (["kv", "--seeds", "1..9000000"], "at most"), (["kv", "-j", "0"], "0"), ([], "SCENARIO")):
    check(one_line(sim("sweep", *arguments), 2, said), f"sim sweep {' '.join(arguments)}: refused in one line")
check(one_line(sim("sweep", "kv", "--plans", "a.plan/x"), 1, "a.plan/x"), "a folder that cannot be written to")
for command in ("run kv", "run gossip", "run kv-history", "replay a.plan", "shrink a.plan", "diff a.plan a.plan", "sweep kv"):
    check(one_line(sim(*command.split(), "--timeout", "10ms"), 2, "--timeout"), f"sim {command}: --timeout is refused")


def children_of(pid):
    try:
        with open(f"/proc/{pid}/task/{pid}/children", encoding="utf-8") as file:
            return file.read().split()
    except FileNotFoundError:
        return []


for name, number in (("Ctrl-C", signal.SIGINT), ("SIGTERM", signal.SIGTERM), ("SIGKILL", signal.SIGKILL)):
    with subprocess.Popen([PROGRAM, "sim", "sweep", "churn", "--nodes", "300", "--duration", "100h", "--seeds", "1..99",
                           "-j", "2"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        children = []
        while len(children) < 2 and process.poll() is None:
            children = children_of(process.pid)
            time.sleep(0.01)
        process.send_signal(number)
        process.communicate(timeout=60)
        for _ in range(500):
            if not any(os.path.exists(f"/proc/{child}") for child in children):
                break
            time.sleep(0.02)
        left = [child for child in children if os.path.exists(f"/proc/{child}")]
        check(process.returncode == (-9 if name == "SIGKILL" else 130) and not left, f"{name} ends a sweep and its runs")

# ---- forking
pathlib.Path("lossy.ini").write_text("[scenario]\nname = lossy\nrecover = 0s\n[users]\nlookup_every = 1m\n[network]\nloss = 20%\n",
                                     encoding="utf-8")
LOSSY = ("lossy.ini", "--nodes", "40", "--duration", "3m")
unlucky = next(seed for seed in "123456789" if sim("run", *LOSSY, "--seed", seed, "--record", "lossy.plan").returncode == 1)
run = sim("fork", "lossy.plan", "--json", "--branches", "12", "--plans", "branches")
moments = [json.loads(line) for line in run.stdout.splitlines()]
failed_at = json.loads(sim("replay", "lossy.plan", "--json").stdout)["invariants"]["failures"][0]["at_s"]
check(one_line(run, 1, "branches failed") and [m["branches"] for m in moments] == [12] * 8, f"seed {unlucky} forks at eight moments")
check(moments[0]["at_s"] == 0 and 0 < failed_at - moments[-1]["at_s"] <= 0.001, "from the beginning to just before its failure")
check(any(0 < m["failed"] < 12 for m in moments[:-1]), "early on branches differ: some fail, some do not")
check(moments[-1]["failed"] == 12, "in the last millisecond no luck helps")
check(sim("fork", "lossy.plan", "--json", "--branches", "12", "-j", "1").stdout == run.stdout, "branches are the same each time, with any jobs")
check(len(os.listdir("branches")) == sum(m["failed"] for m in moments), "each branch that fails leaves its plan")
for moment in [m for m in moments if m["first"]][::3]:
    first = moment["first"]
    again = sim("replay", f"branches/fork-{round(moment['at_s'] * 1000)}ms-{first['branch']}.plan", "--json")
    failure = json.loads(again.stdout)["invariants"]["failures"][0]
    check("trace hash" not in again.stderr and (failure["invariant"], round(failure["at_s"], 3)) == (first["invariant"], round(first["at_s"], 3)),
          f"a branch from {moment['at_s']} s is repeated by its plan, to the hash")
run = sim("fork", "a.plan", "--at", "0s,2m", "--branches", "2")
check(run.returncode == 0 and [line.split()[:3] for line in run.stdout.splitlines()[1:]] == [["0.000", "2", "0"], ["120.000", "2", "0"]],
      "a sound run forks at the moments that are named, and no branch fails")
check(one_line(sim("fork", "lossy.plan", "--at", f"{int(failed_at) + 1}s"), 1, "it violates"), "behind the failure there is nothing to fork")
for at in ("2m,1m", "1m,", "9h", "soon"):
    check(one_line(sim("fork", "a.plan", "--at", at), 2, "--at"), f"--at {at} is refused")
check(one_line(sim("fork", "a.plan", "--plans", "a.plan/x"), 1, "--plans"), "a folder for branches that cannot be made is told")
process = subprocess.Popen([PROGRAM, "sim", "fork", "a.plan", "--branches", "100000"], stdout=subprocess.PIPE)
process.stdout.readline()
process.send_signal(signal.SIGINT)
check(process.wait(60) == 130, "Ctrl-C ends it")
process.stdout.close()
os.chdir("/")
folder.cleanup()
sys.exit(1 if failures else 0)
