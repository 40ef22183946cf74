#!/usr/bin/env python3
"""groups.py - tests groups of nodes in both simulators, and the rate of the workload."""
import csv
import json
import os
import pathlib
import subprocess
import sys
import tempfile
from typing import Any

PROGRAM = pathlib.Path(os.environ["GN_PROGRAM"]).absolute()
HAS_WHOLE_NODES = (PROGRAM.parent / "libexec/ghostnet/ghostnet-world").exists()
EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples" / "sim"
POPULATION = """[group jobs]
nodes = 50%
churn.rate = 100%/min
users.get_every = 10s
nat.port_restricted = 100%
nat.timeout = 30s
[group servers]
nodes = 6
churn.session = never
users.put_every = 15s
users.lookup_every = never
[users]
lookup_every = 30s
[churn]
session = exponential mean 2m
offline = exponential mean 1m
"""


def sim(*arguments: object, code: int = 0) -> subprocess.CompletedProcess[str]:
    done = subprocess.run([PROGRAM, "sim", *map(str, arguments)], capture_output=True, text=True, timeout=300)
    assert done.returncode == code, done
    return done


def scenario(text: str) -> str:
    pathlib.Path("s.ini").write_text("[scenario]\nnodes = 40\nduration = 1m\n" + text)
    return "s.ini"


def run(*arguments: object, code: int = 0) -> Any:
    return json.loads(sim("run", *arguments, "--json", code=code).stdout)


def rows(path: str) -> list[dict[str, str]]:
    return list(csv.DictReader(pathlib.Path(path).read_text().splitlines()))


def assert_count(count: int, expected: float) -> None:
    """Allows three standard deviations of a Poisson process, and 3% for the time in which nodes are joining."""
    assert abs(count - expected) <= 3 * expected ** 0.5 + 0.03 * expected, (count, expected)


def sessions_and_rates_follow_each_group() -> None:
    doc = run(scenario(POPULATION), "--duration", "10m", "--operations", "ops.csv", "--report", "r.json")
    report, groups = json.loads(pathlib.Path("r.json").read_text())["report"], doc["groups"]
    assert [(name, g["first_node"], g["nodes"]) for name, g in groups.items()] == [("servers", 0, 6), ("other", 6, 14), ("jobs", 20, 20)]
    measured = [row for row in rows("ops.csv") if report["measured_from_s"] <= float(row["start_s"]) < report["measured_to_s"]]
    assert list(measured[0])[-1] == "group"
    churn_s = doc["virtual_s"] - report["measured_from_s"] + doc["warm_up_s"]
    for name, online, rates in (("servers", 1, {"put": 4}), ("other", 2 / 3, {"lookup": 2, "stop": 0.5}), ("jobs", 1, {"lookup": 2, "get": 6, "stop": 1})):
        minutes = groups[name]["node_seconds"] / 60
        assert abs(minutes / 10 / groups[name]["nodes"] - online) < 0.12, name
        assert_count(groups[name]["churn"]["crashes"], rates.get("stop", 0) * minutes * churn_s / 600)
        for operation in ("lookup", "put", "get"):
            assert_count(sum((row["group"], row["operation"]) == (name, operation) for row in measured), rates.get(operation, 0) * minutes)
    for part, field in (("lookups", "judged"), ("lookups", "succeeded"), ("values", "reads_found"), ("values", "acknowledged"), ("churn", "starts")):
        assert sum(g[part][field] for g in groups.values()) == doc[part][field], field
    assert sum(report["series"]["group.2.reads_ok"]) == groups["jobs"]["values"]["reads_found"]


def groups_without_settings_change_nothing() -> None:
    text = "[users]\nlookup_every = 10s\n[network]\nloss = 2%\ndown = 1Mbit\n[nat]\nsymmetric = 30%\n[churn]\nrate = 50%/min\n"
    plain = run(scenario(text), "--operations", "ops.csv")
    assert "groups" not in plain and list(rows("ops.csv")[0])[-1] == "region"
    doc = run(scenario(text + "[group all]\nnodes = 100%\n"))
    assert doc["trace_hash"] == plain["trace_hash"] and list(doc["groups"]) == ["all"]
    assert doc["groups"]["all"]["lookups"].items() <= plain["lookups"].items()
    assert abs(doc["groups"]["all"]["traffic_bytes_per_node_s"] / plain["traffic_bytes_per_node_s"] - 1) < 0.05


def a_bad_link_slows_only_its_group() -> None:
    scenario("[users]\nlookup_every = 10s\n[group slow]\nnodes = 3\nnat.port_restricted = 100%\n")
    for options in [("--nodes", 20)] + [("--nodes", 7, "--fidelity", "whole")] * HAS_WHOLE_NODES:
        before = run("s.ini", *options)["groups"]
        for change in ("up=16kbit", "down=16kbit", "loss=30%"):
            after = run("s.ini", *options, "--set", f"group.slow.network.{change}")["groups"]
            slow, other = (after[name]["lookups"]["p50_ms"] / before[name]["lookups"]["p50_ms"] for name in ("slow", "other"))
            assert other < 1.2 < slow, (options, change, slow, other)


def another_warm_up_does_not_empty_a_group() -> None:
    doc = run(scenario("[churn]\nrate = 20%/min\n[group once]\nnodes = 10\nchurn.session = fixed 30s\nchurn.offline = never\n"))
    assert doc["warm_up_s"] > 30 and doc["groups"]["once"]["node_seconds"] == 300


def plans_threads_and_printed_scenarios_repeat_a_run() -> None:
    doc = run(scenario(POPULATION), "--set", "group.jobs.network.loss=5%", "--record", "p.plan")
    pathlib.Path("shown.ini").write_text(sim("show", "s.ini", "--set", "group.jobs.network.loss=5%").stdout)
    for again in (run("shown.ini", "--threads", 2), json.loads(sim("replay", "p.plan", "--json").stdout)):
        assert (again["trace_hash"], again["groups"]) == (doc["trace_hash"], doc["groups"])
    assert pathlib.Path("p.plan").read_text().count(" nat port") == 20


def the_shrinker_keeps_nodes_in_their_groups() -> None:
    scenario("[group good]\nnodes = 19\n[group deaf]\nnodes = 1\nnetwork.loss = 100%\n")
    sim("run", "s.ini", "--nodes", 20, "--record", "f.plan", code=1)
    sim("shrink", "f.plan")
    groups = json.loads(sim("replay", "f.small.plan", "--json", code=1).stdout)["groups"]
    assert groups["deaf"]["churn"]["starts"] == groups["good"]["churn"]["starts"] == 1, groups


def a_group_has_its_own_criteria() -> None:
    doc = run(scenario(POPULATION), "--set", "group.servers.pass.traffic=1", "--set", "group.jobs.pass.reads_found=50%", "--set", "pass.reads_found=50%", code=1)
    assert {one["figure"]: one["met"] for one in doc["pass"]} == {"reads_found": True, "jobs.reads_found": True, "servers.traffic": False}
    assert "nothing to measure" in sim("run", scenario("[group empty]\nnodes = 0\npass.traffic = 9\n"), code=1).stderr


def a_sweep_varies_and_plots_a_group() -> None:
    sim("sweep", scenario(POPULATION), "--set", "group.servers.nodes=4,8", "--seeds", 1, "--out", "study", "--prepare")
    for shard in ("1/2", "2/2"):
        sim("sweep", "--out", "study", "--shard", shard)
    sim("report", "study", "--plot", "jobs.read-latency-p50:servers.traffic-per-node")
    assert [row["mean"] for row in rows("study/summary.csv") if row["metric"] == "servers.nodes-at-the-end"] == ["4", "8"]
    assert "servers: traffic per node" in pathlib.Path("study/plots/jobs.read-latency-p50-vs-servers.traffic-per-node.svg").read_text()
    assert "'absent'" in sim("report", "study", "--plot", "absent.values-lost:values-lost", code=2).stderr


def errors_name_their_line() -> None:
    group = "[group a]\nnodes = 30\n"
    for text, code, line, message in (
            (group + "overlay.k = 3\n", 1, 6, "cannot set 'overlay.k'"), (group + "churn.crowd = 3%\n", 1, 6, "one of churn.model"),
            (group + "churn.rate = 7\n", 1, 6, "invalid rate"), (group + "nodes = 3\n", 1, 6, "twice"), (group * 2, 1, 6, "earlier group"),
            (group + "[group b]\nnodes = 50%\n", 2, 6, "need 50 nodes"), ("[group a]\n", 1, 4, "'nodes' is missing"),
            ("[group ../a]\n", 1, 4, "a letter"), ("[group]\n", 1, 4, "a letter"), ("[group other]\n", 1, 4, "outside all groups"),
            ("".join(f"[group g{i}]\nnodes = 1\n" for i in range(17)), 1, 36, "at most 16"), (group + "[topic]\n", 2, 4, "topic"),
            (group + "users.get_every = 1s\n", 1, 4, "put values"), (group + "pass.lookups_right = 9%\n", 1, 4, "lookup_every"),
            (group + "churn.session = never\n[churn]\ntrace = t.csv\n", 2, 6, "trace"),
            (group + "nat.carrier = 5%\n[network]\nfidelity = whole\n", 2, 6, "whole nodes cannot")):
        error = sim("run", scenario(text), code=code).stderr
        assert f"s.ini:{line}: " in error and message in error, error
    assert "s.ini:4: " in sim("run", scenario(group), "--nodes", 25, code=2).stderr
    assert "unknown group" in sim("run", "s.ini", "--set", "group.b.nodes=1", code=2).stderr


def the_examples_work() -> None:
    assert "nodes = 1004\n" in sim("show", EXAMPLES / "groups/laptops.ini", "--set", "group.servers.nodes=4").stdout
    if HAS_WHOLE_NODES:
        doc = run(EXAMPLES / "whole/mirror.ini", "--duration", "1m", "--set", "workload.settle=20s", "--operations", "ops.csv")
        assert {row["group"] for row in rows("ops.csv")} == {"downloaders"}
        assert doc["groups"]["downloaders"]["workload"]["ok"] == doc["workload"]["checks"]["intact"]["ok"] >= 6
        assert doc["groups"]["mirror"]["churn"]["crashes"] == 0 < doc["groups"]["downloaders"]["churn"]["crashes"]


def absent_and_expired_values_do_not_reduce_the_reads() -> None:
    pathlib.Path("t.csv").write_text("".join(f"n{i},{0 if i < 4 else 8000},9000\n" for i in range(20)))
    scenario("[users]\nput_every = 20s\nget_every = 5s\n[churn]\ntrace = t.csv\n")
    assert_count(run("s.ini", "--nodes", 20, "--duration", "10m", "--set", "users.ttl=2m")["values"]["reads"], 4 * 600 / 5)
    if HAS_WHOLE_NODES:
        assert_count(run("s.ini", "--nodes", 20, "--duration", "3m", "--fidelity", "whole")["values"]["reads"], 4 * 180 / 5)


TESTS = [sessions_and_rates_follow_each_group, groups_without_settings_change_nothing, a_bad_link_slows_only_its_group,
         another_warm_up_does_not_empty_a_group, plans_threads_and_printed_scenarios_repeat_a_run, the_shrinker_keeps_nodes_in_their_groups,
         a_group_has_its_own_criteria, a_sweep_varies_and_plots_a_group, errors_name_their_line, the_examples_work,
         absent_and_expired_values_do_not_reduce_the_reads]
with tempfile.TemporaryDirectory(prefix="gn-groups-") as folder:
    os.chdir(folder)
    for test in TESTS:
        if test.__name__ in sys.argv[1:] or len(sys.argv) == 1:
            test()
            print(f"ok      {test.__name__}", flush=True)
