#!/usr/bin/env python3
"""verdict.py [COUNT] - recomputes the pass criteria of generated scenarios from their plans and their operations' CSV files."""
import collections
import csv
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile

PROGRAM = pathlib.Path(os.environ["GN_PROGRAM"]).absolute()
HAS_WHOLE_NODES = (PROGRAM.parent / "libexec/ghostnet/ghostnet-world").exists()
SHARES = {"lookup": "lookups_right", "get": "reads_found", "put": "puts_ok"}
LATENCIES = {"lookup": "lookup_p95", "get": "read_p95", "put": "put_p95"}
SECOND = 1000000
NEVER = 10 ** 18
seen = collections.Counter()


def generate(rng, is_whole):
    """Returns the text of a scenario, and its criteria as {name: limit}."""
    criteria = {}

    def add_criteria(group, prefix):
        lines = []
        for operation, share in SHARES.items():
            if rng.random() < 0.6:
                criteria[group + share] = rng.choice([0, 50, 90, 99])
                lines.append(f"{prefix}{share} = {criteria[group + share]}%")
            if rng.random() < 0.4:
                criteria[group + LATENCIES[operation]] = rng.choice([500, 20000])
                lines.append(f"{prefix}{LATENCIES[operation]} = {criteria[group + LATENCIES[operation]]}ms")
        return lines

    def add_events():
        at = rng.randrange(60)
        return rng.sample([f"regions.gone_at = {at}s\nregions.gone_for = {rng.randrange(5, 50)}s",
                           f"regions.cut_at = {rng.randrange(60)}s\nregions.cut_for = {rng.randrange(5, 60)}s",
                           f"churn.crash = 100%\nchurn.crash_at = {rng.randrange(60, 120)}s",
                           "churn.restart_within = 1m\nchurn.restart_down = 4s\nchurn.graceful = 50%"], rng.choice([0, 1, 1, 2]))

    lines = ["[scenario]", "duration = 2m", "[users]", "lookup_every = 20s", "get_every = 10s", "put_every = 40s", "[pass]", *add_criteria("", "")]
    if is_whole:
        lines += ["[network]", "fidelity = whole"]
    elif rng.random() < 0.3:
        lines += ["[clock]", "suspend_every = 40s", "suspend_for = 8s"]
    lines += ["[group servers]", f"nodes = {rng.randint(1, 3)}", *add_events(), *add_criteria("servers.", "pass.")]
    for name in ["laptops", "jobs"][:rng.randint(1, 2)]:
        lines += [f"[group {name}]", f"nodes = {rng.randint(1, 2 if is_whole else 5)}", f"nat.port_restricted = {rng.choice([0, 100, 100])}%",
                  f"network.loss = {rng.choice([0, 0, 5])}%", *add_events(), *add_criteria(name + ".", "pass.")]
        if name == "jobs":
            lines += ["churn.session = exponential mean 30s", "churn.offline = exponential mean 15s", "churn.new_identity = 100%"]
    return "\n".join(lines) + "\n", criteria


def microseconds(text, unit=SECOND):
    return round(float(text) * unit)


def read_plan():
    """Returns the measured operations that the plan gives to running, awake nodes, each with its node's start and stop.
    Also returns the time of the first put whose node's whole group is off."""
    head, entries = pathlib.Path("p.plan").read_text().split("entries\n")
    fields = [line.split() for line in head.splitlines()]
    begin = next(microseconds(words[1]) for words in fields if words[0] == "begin")
    groups = [(int(words[2]), words[1]) for words in fields if words[0] == "group"]
    lives, operations, first_withheld = {}, [], NEVER

    def group_of(node):
        return [name for first, name in groups if first <= int(node)][-1]

    for at, node, action, *rest in (line.split() for line in entries.splitlines()[:-1]):
        at, life = microseconds(at), lives.get(node)
        if action == "start" and not life:
            lives[node] = {"start": at, "stop": NEVER, "wake": 0}
        elif action in ("crash", "leave") and life:
            lives.pop(node)["stop"] = at
        elif action == "suspend" and life and at >= life["wake"]:
            life["wake"] = at + microseconds(rest[0].split("=")[1])
        elif action in SHARES and life and at >= max(begin, life["wake"]):
            operations.append((at, node, action, life, group_of(node)))
        elif action == "put" and group_of(node) not in map(group_of, lives):
            first_withheld = min(first_withheld, at)
    return operations, first_withheld


def collect_results(doc, is_whole):
    """Returns the durations of the users' operations, by group and kind, with a flag for success. An unsent operation has no duration."""
    rows, stored, found = {}, set(), set()
    for row in csv.DictReader(pathlib.Path("o.csv").read_text().splitlines()):
        row["took"] = microseconds(row["duration_ms"], 1000)
        rows[microseconds(row["start_s"]), row["node"], row["operation"].removeprefix("dht.")] = row
        if row["result"] == "ok" and row["operation"] in ("put", "probe"):
            (stored if row["operation"] == "put" else found).add(row["item"])
    assert is_whole or len(stored - found) <= doc["values"]["lost"] + doc["values"]["orphaned"], "a value counts as kept without a probe"
    first_put = min((at + row["took"] for (at, _, kind), row in rows.items() if kind == "put" and row["result"] != "node stopped"), default=NEVER)
    behind_nat = re.findall(r"\[group (\w+)]\nnodes = \d+\nnat.port_restricted = 100%", pathlib.Path("s.ini").read_text())
    results = collections.defaultdict(list)
    operations, first_withheld = read_plan()
    for at, node, kind, life, group in operations:
        row, join = rows.get((at, node, kind)), rows.get((life["start"], node, "join"))
        if is_whole:  # The CSV file has neither the joins nor the operations of a node that has stopped.
            is_joining = not row and (at < life["start"] + 20 * SECOND or at > life["stop"] - 20 * SECOND)
        else:
            is_joining = join and at < life["start"] + join["took"]
        if row and row["result"] == "not joined":
            assert is_whole or (is_joining and join["result"] != "ok"), row
            seen["not joined"] += 1
        elif is_joining or (kind == "get" and at < min(first_put, first_withheld)):
            assert not row and not (is_joining and join and join["result"] not in ("ok", "node stopped")), (row, join)
            continue
        assert row, f"the {kind} of node {node} at {at / SECOND} s is missing"
        if row["result"] == "node stopped":
            assert life["stop"] == at + row["took"], row
            seen["stopped"] += 1
            continue
        if row["result"] == "not scored":
            assert kind == "lookup" and group not in behind_nat, row
            seen["only server"] += 1
            continue
        seen["no value"] += row["result"] == "no value"
        seen["after a failed join"] += bool(join and join["result"] != "ok" and row["result"] != "ok")
        for prefix in "", group + ".":
            results[prefix, kind].append((None if row["result"] == "not joined" else row["took"], row["result"] == "ok"))
    return results


def check_share(criterion, limit, results):
    ok = sum(is_ok for _, is_ok in results)
    assert criterion["counts"].startswith(f"{ok} of the {len(results)} ") and criterion["at_least"] == limit, (criterion, ok, len(results))
    return len(results) > 0 and ok * 100 >= limit * len(results)


def check_latency(criterion, limit, kind, results, is_whole):
    times = sorted(took for took, is_ok in results if is_ok or (kind == "lookup" and not is_whole and took is not None))
    if not times:
        return False
    p95 = times[(len(times) * 95 + 99) // 100 - 1] / 1000
    if kind == "get" and not is_whole:  # A read is timed until its first copy arrives, and its row lasts until the read ends.
        assert criterion["value"] <= p95 + 0.001, (criterion, p95)
        return criterion["value"] <= limit
    assert abs(criterion["value"] - p95) < 0.002, (criterion, p95)
    return p95 <= limit


def check_planned_reads(rng, is_whole):
    """Derives the number of reads from a scenario alone. All servers are off for its first part, so that no value can be stored."""
    tills, outage, duration, every = rng.randint(8, 12), rng.randrange(120, 240), 360, 4
    pathlib.Path("s.ini").write_text(f"[scenario]\nduration = {duration}s\n[group tills]\nnodes = {tills}\nnat.port_restricted = 100%\n"
                                     f"users.put_every = 20s\nusers.get_every = {every}s\npass.reads_found = 95%\n"
                                     f"[group servers]\nnodes = 2\nregions.gone_at = 0s\nregions.gone_for = {outage}s\n")
    done = subprocess.run([PROGRAM, "sim", "run", "s.ini", "--json", *["--fidelity", "whole"] * is_whole], capture_output=True, text=True, timeout=300)
    found, reads = map(int, re.match(r"(\d+) of the (\d+) ", json.loads(done.stdout)["pass"][0]["counts"]).groups())
    planned, possible = tills * duration / every, tills * (duration - outage) / every
    exempt = tills * 20 / every  # The reads before the end of the first put do not count.
    assert planned - exempt - 3 * planned ** 0.5 <= reads <= planned + 3 * planned ** 0.5, (reads, planned)
    assert 0 < found <= possible + 3 * possible ** 0.5 and done.returncode == 1, (found, possible)


def check_scenario(seed, is_whole):
    text, criteria = generate(random.Random(seed), is_whole)
    pathlib.Path("s.ini").write_text(text)
    done = subprocess.run([PROGRAM, "sim", "run", "s.ini", "--seed", str(seed), "--json", "--record", "p.plan", "--operations", "o.csv"],
                          capture_output=True, text=True, timeout=300)
    assert done.stdout, done
    doc = json.loads(done.stdout)
    results = collect_results(doc, is_whole)
    reported, expected = {one["figure"]: one for one in doc["pass"]}, {}
    for prefix in ["", *(name + "." for name in doc["groups"])]:
        for kind in SHARES:
            share, latency = prefix + SHARES[kind], prefix + LATENCIES[kind]
            if limit := criteria.get(share, 95 if latency in criteria else 0):
                expected[share] = check_share(reported[share], limit, results[prefix, kind])
            if latency in criteria:
                expected[latency] = check_latency(reported[latency], criteria[latency], kind, results[prefix, kind], is_whole)
    assert {name: one["met"] for name, one in reported.items()} == expected, (reported, expected)
    assert done.returncode == (0 if all(expected.values()) and doc["invariants"]["violated"] == 0 else 1), done
    seen["passed" if done.returncode == 0 else "failed"] += 1


count = int(sys.argv[1]) if sys.argv[1:] else 200
with tempfile.TemporaryDirectory(prefix="gn-verdict-") as folder:
    os.chdir(folder)
    for seed, is_whole in [(seed, False) for seed in range(5)] + [(0, True)] * HAS_WHOLE_NODES:
        check_planned_reads(random.Random(seed), is_whole)
    for seed, is_whole in [(seed, False) for seed in range(count)] + [(seed, True) for seed in range(count // 25)] * HAS_WHOLE_NODES:
        try:
            check_scenario(seed, is_whole)
        except (AssertionError, KeyError):
            print(f"seed {seed}:\n{pathlib.Path('s.ini').read_text()}", file=sys.stderr)
            raise
assert all(seen[what] > 0 for what in ("passed", "failed", "stopped", "only server", "after a failed join", "not joined", "no value")), seen
print(f"ok      {dict(seen)}")
