#!/usr/bin/env python3
"""rehearsal.py - tests the size, place and events of groups, the verdict on values, and the answer of a sweep."""
import csv
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

PROGRAM = pathlib.Path(os.environ["GN_PROGRAM"]).absolute()
HAS_WHOLE_NODES = (PROGRAM.parent / "libexec/ghostnet/ghostnet-world").exists()
EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples" / "sim"
WHOLE = ("--fidelity", "whole")
LAPTOPS = "[group laptops]\nnodes = 20\nnat.port_restricted = 100%\nusers.put_every = 2m\nusers.get_every = 10s\n"
EVENTS = """[group a]
nodes = 2
place = Frankfurt
regions.gone_at = 30s
regions.gone_for = 20s
[group b]
nodes = 4
regions.cut_at = 10s
regions.cut_for = 30s
churn.crash = 50%
churn.crash_at = 90%
[group c]
nodes = 3
churn.restart_within = 1m
churn.restart_down = 5s
churn.graceful = 100%
"""


def sim(*arguments, code=0):
    done = subprocess.run([PROGRAM, "sim", *map(str, arguments)], capture_output=True, text=True, timeout=300)
    assert done.returncode == code, done
    return done


def scenario(text, duration="2m"):
    pathlib.Path("s.ini").write_text(f"[scenario]\nduration = {duration}\n{text}")
    return "s.ini"


def run(*arguments, code=0):
    return json.loads(sim("run", *arguments, "--json", code=code).stdout)


def read(path):
    return pathlib.Path(path).read_text()


def plan(*arguments):
    """Returns the entries of the measurement as (seconds since its start, node, words)."""
    sim("run", *arguments, "--only-plan", "--record", "p.plan")
    begin = float(re.search(r"^begin (\S+)", read("p.plan"), re.M)[1])
    rows = [line.split(" ", 2) for line in read("p.plan").splitlines() if line[0].isdigit()]
    return [(round(float(at) - begin, 3), node if node == "*" else int(node), words) for at, node, words in rows if float(at) >= begin]


def times(entries, action, nodes):
    return [at for at, node, words in entries if words.startswith(action) and node in nodes]


def groups_determine_the_size_unless_the_scenario_has_one():
    for text, options, nodes in (("[group a]\nnodes = 30\n", (), 30), ("nodes = 50\n[group a]\nnodes = 30\n", (), 50), ("like = kv\n", (), 500),
                                 ("[group a]\nnodes = 30\n[group b]\nnodes = 10%\n", (), 200), ("[group a]\nnodes = 5\n", ("--set", "network.fidelity=whole"), 5)):
        pathlib.Path("s.ini").write_text("[scenario]\n" + text + "[group z]\nnodes = 0\n")
        shown = sim("show", "s.ini", *options)
        assert re.search(r"nodes = (\d+)", shown.stdout)[1] == str(nodes) and not shown.stderr, shown
    small = run(scenario("[users]\nput_every = 20s\nget_every = 10s\n[pass]\nreads_found = 100%\n[group a]\nnodes = 2\n"))
    assert small["nodes"] == 2 and list(small["groups"]) == ["a"] and not small["warnings"]
    assert run("s.ini", "--nodes", 25)["groups"]["other"]["nodes"] == 23
    assert "s.ini:8: the groups are too small" in sim("run", "s.ini", "--set", "group.a.nodes=1", code=1).stderr
    single = run(scenario("[group a]\nnodes = 1\n"))
    assert single["groups"]["other"]["nodes"] == 1 and "a run needs at least 2 nodes" in single["warnings"][0]
    assert "too small" in sim("run", "s.ini", "--set", "group.a.pass.traffic=1000", code=1).stderr
    assert "from 20" in sim("run", scenario("nodes = 19\n"), code=1).stderr
    pathlib.Path("t.csv").write_text("a,0,50\n")
    assert run(scenario("[churn]\ntrace = t.csv\n[group a]\nnodes = 2\n"))["nodes"] == 20


def a_network_without_servers_fails():
    scenario("[group servers]\nnodes = 2\n" + LAPTOPS + "pass.reads_found = 99%\n")
    assert run("s.ini")["nodes"] == 22
    for laptops in 20, 6:
        assert not run("s.ini", "--set", "group.servers.nodes=0", "--set", f"group.laptops.nodes={laptops}", code=1)["pass"][0]["met"]


def only_the_lookups_of_the_only_server_are_not_scored():
    scenario("[users]\nlookup_every = 10s\n[pass]\nlookups_right = 100%\n[group server]\nnodes = 1\n[group second]\nnodes = 0\nregions.cut_for = 0s\n"
             "[group laptops]\nnodes = 4\nnat.port_restricted = 100%\n", "1m")
    assert run("s.ini")["lookups"]["alone"] > 0
    for changes in ("group.server.nodes=0",), ("group.second.nodes=1", "group.second.regions.cut_for=20s"):
        lookups = run("s.ini", *(word for change in changes for word in ("--set", change)), code=1)["lookups"]
        assert lookups["alone"] == 0 and lookups["succeeded"] < lookups["judged"], lookups


def bad_links_and_outages_lose_no_stored_value():
    sensors = "[group sensors]\nnodes = 20\nnat.port_restricted = 100%\nnetwork.burst_gap = 1m\nnetwork.burst_length = 1m\nnetwork.burst_loss = 100%\nusers.get_every = 10s\n"
    scenario("[group servers]\nnodes = 3\nusers.put_every = 20s\n" + sensors)
    for options in [("--warm",), ("--warm", "--set", "group.servers.regions.gone_for=10s")] + [(*WHOLE, "--set", "group.sensors.nodes=6")] * HAS_WHOLE_NODES:
        values = run("s.ini", *options)["values"]
        assert values["lost"] + values.get("orphaned", 0) == 0 < values["acknowledged"] and values["reads_found"] < values["reads"] * 0.9, (options, values)


def values_that_no_node_can_read_fail_the_run():
    """Only the publishers, which are behind NAT, still store the values."""
    doc = run(scenario("[group servers]\nnodes = 2\nchurn.crash = 100%\nchurn.crash_at = 90%\n" + LAPTOPS), code=1)
    assert doc["values"]["lost"] == doc["values"]["acknowledged"] and doc["invariants"]["failures"][0]["invariant"] == "value.readable"
    if HAS_WHOLE_NODES:
        values = run("s.ini", *WHOLE, "--set", "group.laptops.nodes=8", "--set", "pass.values_kept=100%", code=1)["values"]
        assert values["lost"] == values["acknowledged"], values


def unreadable_values_fail_the_run_although_they_expire():
    scenario("[users]\nttl = 3m\n[group servers]\nnodes = 2\nchurn.crash = 100%\nchurn.crash_at = 1m\n" + LAPTOPS, "6m")
    assert run("s.ini", code=1)["invariants"]["failures"][0]["invariant"] == "value.readable"
    values = run("s.ini", "--set", "users.ttl=6m", "--set", "group.servers.churn.crash=0%", "--set", "group.servers.regions.cut_for=1m")["values"]
    assert values["reads_found"] < values["reads"] * 0.95, values


def the_publisher_does_not_vouch_for_its_own_copy():
    scenario("[pass]\nvalues_kept = 100%\n[group servers]\nnodes = 1\nchurn.crash = 100%\nchurn.crash_at = 90%\n[group writer]\nnodes = 1\nnat.port_restricted = 100%\n"
             "users.put_every = 10s\n[group readers]\nnodes = 18\nnat.port_restricted = 100%\nnetwork.loss = 3%\n")
    for options in [()] + [(*WHOLE, "--set", "group.readers.nodes=3")] * HAS_WHOLE_NODES:
        values = run("s.ini", *options, code=1)["values"]
        assert values["lost"] > 0, (options, values)


def a_plan_that_ends_before_the_probes_still_fails():
    """The shrunk plans of 0.6.0 end at the third miss, and most of them have no final reads."""
    def replay(last, end):
        entries = ["0 0 start fresh", "0 1 nat port", "0 2 nat port", "1 1 start fresh", "2 2 start fresh", "130 1 put value=0 bytes=1", *last]
        pathlib.Path("p.plan").write_text(f"ghostnet plan 1\nbuild by-hand\nscenario s\nseed 1\nnodes 3\nbegin 120\nwork-end 900\nend {end}\nrecover never\n"
                                          "calm no\nkeep-tables yes\nnet disk-spare=1\ngroup a 0\ngroup b 1 nat-timeout=60000000 nat-preserve=1\nentries\n" + "\n".join(entries) + f"\nend {len(entries)}\n")
        done = subprocess.run([PROGRAM, "sim", "replay", "p.plan", "--force", "--json"], capture_output=True, text=True, timeout=300)
        assert done.stdout, done
        return [failure["invariant"] for failure in json.loads(done.stdout)["invariants"]["failures"]]
    missed = ["140 0 crash", "150 2 get value=0"]
    assert replay(missed, 230) == ["value.readable"]
    assert replay(missed + ["170 0 start again"], 230) == []


def reads_fail_while_the_servers_are_away_and_then_recover():
    for event in "regions.cut_for = 5m", "regions.gone_for = 5m":
        doc = run(scenario(f"[group servers]\nnodes = 2\n{event}\n{LAPTOPS}churn.restart_within = 1m\nchurn.restart_at = 6m\n", "20m"), "--operations", "o.csv")
        gets = [(float(row["start_s"]) - 150, row["result"] == "ok") for row in csv.DictReader(read("o.csv").splitlines()) if row["operation"] == "get"]
        during, after = [ok for at, ok in gets if 301 < at < 360], [ok for at, ok in gets if 720 < at < 1200]
        assert sum(during) < len(during) / 4 and len(during) < 20 * 6 * 1.3, (event, sum(during), len(during))
        assert len(after) > 800 and sum(after) > 0.98 * len(after) and doc["values"]["lost"] == 0, (event, sum(after), len(after))


def a_rolling_restart_spreads_each_group():
    restart = "[churn]\nrestart_at = 0s\nrestart_within = 100s\nrestart_down = 1s\n"
    entries = plan(scenario(restart + "[group a]\nnodes = 4\n[group b]\nnodes = 1\n[group c]\nnodes = 1\n" + LAPTOPS))
    assert times(entries, "crash", range(4)) == [0, 25, 50, 75]
    assert abs(times(entries, "crash", [4])[0] - times(entries, "crash", [5])[0]) > 30
    assert times(plan(scenario("nodes = 64\n[nat]\nsymmetric = 100%\n" + restart)), "crash", range(4)) == [0, 25, 50, 75]


def an_own_rate_inherits_only_stated_churn():
    def settings(lines):
        return sim("show", scenario(f"[churn]\n{lines}\n[group a]\nnodes = 30\nchurn.rate = 50%/h\n")).stdout.split("[group a]")[1]
    assert all(line in settings("model = ipfs") for line in ("core = 0%", "graceful = 0%", "new_identity = 100%", "offline = fixed 0"))
    assert not re.search("core|graceful|new_identity", settings("model = ipfs\ncore = 10%\ngraceful = 20%\nnew_identity = 30%"))


def hostile_nodes_are_not_behind_nat():
    assert run(scenario("nodes = 40\n[users]\nlookup_every = 10s\n[nat]\nport_restricted = 50%\n[hostile]\nshare = 25%\n", "6m"))["hostile"]["asked"] > 0


def events_hit_only_their_group():
    for options in [()] + [WHOLE] * HAS_WHOLE_NODES:
        entries = plan(scenario(EVENTS + LAPTOPS), *options)
        assert times(entries, "crash", range(2)) == [30, 30] and [50 <= at < 110 for at in times(entries, "start again", range(2))] == [True, True]
        assert times(entries, "isolate group=2", "*") == [10] and times(entries, "reconnect group=2", "*") == [40]
        assert times(entries, "crash", range(2, 6)) == [108, 108] and not times(entries, "start", range(2, 6))
        assert times(entries, "leave", range(6, 9)) == [30, 50, 70] and times(entries, "start again", range(6, 9)) == [35, 55, 75]
        assert not times(entries, ("crash", "leave", "start"), range(9, 29))
    # The times of the whole network's events are not inherited, and no other event starts a node during its outage.
    entries = plan(scenario("[churn]\ncrash = 1%\ncrash_at = 5s\nrestart_within = 90s\nrestart_at = 0s\n[group a]\nnodes = 30\nregions.gone_at = 10s\n"
                            "regions.gone_for = 100s\nchurn.crash = 100%\nchurn.crash_at = 95%\n[group b]\nnodes = 4\nchurn.crash = 100%\n"))
    assert not [at for at in times(entries, "start", range(30)) if 10 <= at < 110] and times(entries, "crash", range(30, 34)).count(30) == 4


def a_place_determines_the_latency_and_the_region():
    scenario("[users]\nlookup_every = 20s\n[group a]\nnodes = 18\nplace = frankfurt\n[group b]\nnodes = 2\nplace = Sydney\n")
    pathlib.Path("t.csv").write_text("1,300\n300,1\n")
    for options in [()] + [(*WHOLE, "--set", "group.a.nodes=3", "--set", "group.b.nodes=1")] * HAS_WHOLE_NODES:
        assert run("s.ini", *options)["groups"]["b"]["lookups"]["p50_ms"] > 250, options
    assert run("s.ini", "--set", "group.b.place=Frankfurt")["groups"]["b"]["lookups"]["p50_ms"] < 100
    shown = sim("show", "s.ini", "--set", "group.b.place=New York", "--set", "regions.places=hong kong 20%, Paris 5%").stdout
    assert "place = NewYork\n" in shown and "places = HongKong 20%, Paris 5%\n" in shown
    entries = plan("s.ini", "--set", "regions.places=Paris 50%", "--set", "regions.gone=Paris", "--set", "regions.gone_for=1s")
    assert [node for _, node, words in entries if words == "crash"] == list(range(18))
    pathlib.Path("s.ini").write_text(read("s.ini").replace("frankfurt", "site1").replace("Sydney", "site2") + "[network]\nlatency = t.csv\n")
    assert run("s.ini")["groups"]["b"]["lookups"]["p50_ms"] > 300
    assert "s.ini:8: in [group b]: unknown place 'site3'" in sim("run", "s.ini", "--set", "group.b.place=site3", code=1).stderr


def events_are_replayed_printed_and_sharded():
    doc = run(scenario(EVENTS + LAPTOPS), "--record", "p.plan", "--report", "r.json")
    assert doc["packets"]["cut"] > 0 and "b cut off" in [fault["fault"] for fault in json.loads(read("r.json"))["report"]["faults"]]
    pathlib.Path("shown.ini").write_text(sim("show", "s.ini").stdout)
    sim("sweep", "s.ini", "--seeds", "1..2", "--out", "study", "--prepare")
    for shard in "1/2", "2/2":
        sim("sweep", "--out", "study", "--shard", shard)
    for again in run("shown.ini", "--threads", 2), json.loads(sim("replay", "p.plan", "--json").stdout), json.loads(read("study/runs/1-1.json")):
        assert (again["trace_hash"], again["groups"]) == (doc["trace_hash"], doc["groups"])


def the_shrinker_keeps_the_cut_that_causes_a_failure():
    scenario("[group servers]\nnodes = 1\nplace = Paris\nregions.cut_at = 50s\nregions.cut_for = 1h\n" + LAPTOPS, "1m")
    sim("run", "s.ini", "--record", "f.plan", code=1)
    sim("shrink", "f.plan")
    assert "value.readable" in sim("replay", "f.small.plan", code=1).stderr
    small = read("f.small.plan")
    assert "\nplace 4\n" in small and int(small.split()[-1]) < 10, small


def whole_nodes_have_events_and_options():
    if not HAS_WHOLE_NODES:
        return
    doc = run(scenario("[users]\nlookup_every = 30s\n" + EVENTS + "nodes.options = limits.up=1MB nat.relay=off\n"), *WHOLE, "--record", "p.plan", "--report", "r.json")
    states = [(state["machine"], state["event"]) for state in json.loads(read("r.json"))["report"]["timeline"]["states"]]
    assert {(0, "crash"), (2, "isolate"), (5, "reconnect"), (8, "shutdown")} <= set(states) and doc["packets"]["cut"] > 0
    assert json.loads(sim("replay", "p.plan", "--json").stdout)["trace_hash"] == doc["trace_hash"]
    assert "cannot use the option 'no.such=1'" in sim("run", "s.ini", *WHOLE, "--set", "group.a.nodes.options=no.such=1", code=2).stderr
    assert run(EXAMPLES / "whole/relay.ini")["workload"]["ok"] == 1
    sim("run", EXAMPLES / "whole/relay.ini", "--set", "group.relay.nodes.options=nat.relay=off", code=1)
    run(EXAMPLES / "whole/relay.ini", "--set", "nodes.options=nat.relay=off", "--set", "group.relay.nodes.options=nat.relay=on")


def sizes_and_latency_limits_apply():
    scenario("[users]\nsize = 100\n[pass]\nread_p95 = 2s\nput_p95 = 1ms\n[group servers]\nnodes = 2\nusers.put_every = 10s\nusers.size = 4KiB\n"
             + LAPTOPS + "pass.read_p95 = 1ms\npass.put_p95 = 5s\n")
    assert {(node < 2, words.split("=")[-1]) for _, node, words in plan("s.ini") if words.startswith("put")} == {(True, "4096"), (False, "100")}
    assert len({words.split("=")[-1] for _, node, words in plan("s.ini", "--set", "group.laptops.users.size=mixed") if words.startswith("put")}) > 5
    for options in [()] + [(*WHOLE, "--set", "group.laptops.nodes=3")] * HAS_WHOLE_NODES:
        doc = run("s.ini", *options, code=1)
        assert {one["figure"]: one["met"] for one in doc["pass"]} == {"read_p95": True, "put_p95": False, "laptops.read_p95": False, "laptops.put_p95": True,
                                                                      "reads_found": True, "puts_ok": True, "laptops.reads_found": True, "laptops.puts_ok": True}
        assert [one["value"] for one in doc["pass"][:4]] == [values[f"{op}_p95_ms"] for values in (doc["values"], doc["groups"]["laptops"]["values"]) for op in ("read", "put")]


def errors_name_their_line_and_cause():
    for line, message in (("place = frankfrut", "s.ini:5: in [group a]: unknown place 'frankfrut'. Did you mean 'Frankfurt'?"),
                          ("place = Atlantic Ocean", "s.ini:5: in [group a]: invalid place 'Atlantic Ocean': expected a city that `ghostnet sim cities` lists"),
                          ("place = site1", "requires [network] latency = FILE.csv"), ("regions.gone = Paris", "one of regions.gone_at, regions.gone_for"),
                          ("churn.crash = 101%", "0% to 100%"), ("users.size = 7", "from 8 to 5000 bytes, or mixed"), ("pass.read_p95 = 1s", "get_every"),
                          ("pass.put_p95 = 1s", "put_every"), ("nodes.options = node.network-key=yes", "applies to all nodes"),
                          ("churn.crash = 50%\n[scenario]\ncalm = yes", "calm")):
        assert message in sim("run", scenario(f"[group a]\nnodes = 20\n{line}\n"), code=1).stderr, line
    for line, message in (("regions.gone_at = 1m", "no effect without regions.gone_for"), ("churn.crash = 1%", "less than one node"),
                          ("nodes.options = nat.relay=on", "without --fidelity whole"),
                          ("regions.cut_at = 1h\nregions.cut_for = 1m", "[group a] regions.cut_at = 1h is after the end")):
        assert message in sim("run", scenario(f"[group a]\nnodes = 20\n{line}\n")).stderr, line


def a_sweep_starts_with_its_answer():
    scenario("[group servers]\nnodes = 2\n" + LAPTOPS + "pass.reads_found = 99%\npass.read_p95 = 5s\n", "1m")
    sentence = "The scenario passes in all 2 seeds with group.servers.nodes = 2 or 4."
    for done in sim("sweep", "s.ini", "--set", "group.servers.nodes=0,2,4", "--seeds", "1..2", "--out", "d", code=1), sim("report", "d", code=1):
        lines = [re.split("  +", line) for line in done.stdout.splitlines()]
        assert "was not met" not in done.stderr and lines[0] == [sentence] and lines[2][:3] == ["group.servers.nodes", "seeds passed", "criterion"], done.stdout
        assert lines[3][:4] + lines[3][5:] == ["0", "0 of 2", "laptops.reads_found", "at least 99%", "0 of 2"], done.stdout
        assert ["4", "2 of 2", "laptops.reads_found", "at least 99%", "100.00%", "2 of 2"] in lines, done.stdout
    page = read("d/report.html")
    assert page.index(sentence) < page.index("<table") < page.index("<svg") and page.count("<h3>traffic per node") == 1
    assert "<h3>stale reads" not in page and "<h3>invariants" not in page and "<th>invariants violated<td>0" in page
    plot = ElementTree.parse("d/plots/traffic-per-node-by-group.svg")
    assert {"servers", "laptops", "all nodes"} <= {text.text for text in plot.findall(".//{*}text")} and len(plot.findall(".//{*}circle")) == 6
    assert "laptops" in read("d/plots/successful-reads-by-group.svg") and not os.path.exists("d/plots/memory-per-node-by-group.svg")
    os.remove("d/runs/3-2.json")
    answer = sim("report", "d", code=1).stdout
    assert answer.startswith("The scenario passes in all 2 seeds with group.servers.nodes = 2. Some runs are missing.") and re.search("complete run +missing +1 of 2", answer)
    assert sim("sweep", "s.ini", "--seeds", 1, "--set", "overlay.k=8,16", "--set", "group.laptops.pass.read_p95=1ms,9s", code=1).stdout.startswith("2 of 4 combinations pass")
    lines = sim("sweep", "s.ini", "--seeds", "1..3", "--json").stdout.splitlines(keepends=True)
    for kept, expected in (lines[:2], "2 of 3 seeds. Some runs are missing."), (lines[::2], "2 of 2 seeds."):
        pathlib.Path("part.jsonl").write_text("".join(kept))
        assert sim("merge", "part.jsonl").stdout.startswith(f"The scenario passes in {expected}\n")
    assert "only the invariants" in sim("sweep", "lookup", "--nodes", 20, "--duration", "1m", "--seeds", 1, "--set", "overlay.alpha=2,4").stdout.splitlines()[0]


def a_sweep_logs_its_progress_and_appends_new_columns():
    scenario("[group servers]\nnodes = 2\n" + LAPTOPS, "1m")
    sweep = ("sweep", "s.ini", "--seeds", 1, "--set", "overlay.alpha=2,4", "--csv", "runs.csv")
    assert sim(*sweep).stderr.startswith("1 of 2 runs have finished, 0 failed\n") and "runs have finished" not in sim(*sweep, "-q").stderr
    names = read("runs.csv").splitlines()[0].split(",")
    ages = [2 if "acknowledged puts" in name else "read latency p95" in name or "put latency p95" in name for name in names]
    assert ages == sorted(ages) and ages.count(1) >= 4 and ages.count(2) == 2
    assert {row["servers: read latency p50 (ms)"] for row in csv.DictReader(read("runs.csv").splitlines())} == {""}
    values = run("s.ini")["groups"]["servers"]["values"]
    assert values["reads"] == values["read_p50_ms"] == values["read_p95_ms"] == 0


def an_overload_at_the_end_loses_no_value():
    scenario("[group servers]\nnodes = 3\nnetwork.up = 128kbit\nusers.put_every = 8s\n[group readers]\nnodes = 70\nnat.port_restricted = 100%\nusers.get_every = 1s\n", "90s")
    for seed in "12":  # The overload also extends some reads beyond their timeout, so the exit code varies.
        values = json.loads(subprocess.run([PROGRAM, "sim", "run", "s.ini", "--seed", seed, "--json"], capture_output=True, timeout=300).stdout)["values"]
        assert values["lost"] == 0 < values["acknowledged"] and values["reads_found"] < values["reads"] * 0.9, values


def a_latency_limit_implies_a_share_unless_the_scenario_sets_one():
    scenario("[pass]\nput_p95 = 9s\n[group servers]\nnodes = 2\nregions.gone_at = 10s\nregions.gone_for = 1m\n" + LAPTOPS, "3m")
    assert "puts_ok was not met" in (error := sim("run", "s.ini", code=1).stderr) and "at least 95, implied by the latency limit" in error
    assert [one["figure"] for one in run("s.ini", "--set", "pass.puts_ok=10%")["pass"]] == ["puts_ok", "put_p95"]
    waived = ("--set", "pass.puts_ok=0%", "--set", "group.laptops.pass.read_p95=9s", "--set", "group.laptops.pass.reads_found=0%")
    pathlib.Path("shown.ini").write_text(sim("show", "s.ini", *waived).stdout)
    assert [one["figure"] for one in run("shown.ini")["pass"]] == ["put_p95", "laptops.read_p95"]


def an_interruption_starts_only_the_nodes_that_would_run():
    def running(more):
        sim("run", scenario(f"[churn]\nwarm_up = 1m\n[group a]\nnodes = 60\nchurn.session = exponential mean 5m\nchurn.offline = exponential mean 10m\n{more}", "10m"),
            "--only-plan", "--record", "p.plan")
        states = {line.split()[1]: " start " in line for line in read("p.plan").splitlines() if line[0].isdigit()}
        return sum(states.values())
    usual = running("")
    for event in ("regions.gone_at = 8m\nregions.gone_for = 30s", "churn.restart_at = 8m\nchurn.restart_within = 1m", "[churn]\nrestart_at = 8m\nrestart_within = 1m"):
        assert abs(running(event) - usual) <= 2 < usual < 40, (event, usual)
    pathlib.Path("t.csv").write_text("stays,0,900\nleaves,0,40\nreturns,40,900\nlater,800,900\n")
    entries = plan(scenario("nodes = 4\n[churn]\ntrace = t.csv\n[group a]\nnodes = 4\nregions.gone_for = 20s\n"))
    assert len(times(entries, "start", range(4))) == 2 and min(times(entries, "start", range(4))) >= 50, entries


def a_crashed_site_stays_off_for_the_verdict():
    if not HAS_WHOLE_NODES:
        return
    scenario("[workload]\nprogram = space\narguments = 4\nsettle = 30s\n[group first]\nnodes = 2\nregions.cut_at = 10s\nregions.cut_for = 50s\n"
             "churn.crash = 100%\nchurn.crash_at = 50s\n[group second]\nnodes = 1\n", "1m")
    doc = run("s.ini", *WHOLE, "--record", "p.plan", code=1)
    assert [failure["invariant"] for failure in doc["invariants"]["failures"]] == ["durable"] and doc["groups"]["first"]["churn"]["up"] == 0
    assert json.loads(sim("replay", "p.plan", "--json", code=1).stdout)["trace_hash"] == doc["trace_hash"]
    assert run("s.ini", *WHOLE, "--set", "group.first.regions.cut_for=1s")["groups"]["first"]["churn"]["up"] == 0
    assert run("s.ini", *WHOLE, "--set", "group.second.churn.crash=100%", "--set", "workload.program=folder")["churn"]["up"] == 0
    pathlib.Path("own.py").write_text("async def main(node, machine):\n    pass\nasync def finish(machines):\n"
                                      "    machines[0].check('all', len([await machine.node.spaces() for machine in machines]) == 3)\n")
    doc = run(scenario("[workload]\nprogram = own.py\n[group server]\nnodes = 1\nchurn.crash = 100%\nchurn.crash_at = 90%\n" + LAPTOPS, "1m"), *WHOLE,
              "--set", "group.laptops.nodes=2", "--set", "group.laptops.users.put_every=20s")
    assert doc["workload"]["checks"]["all"]["ok"] == 1 and doc["values"]["lost"] == doc["values"]["acknowledged"] > 0, doc
    assert any("churn.crash had stopped were started again" in warning for warning in doc["warnings"])


def short_jobs_fail_with_their_first_join():
    """A job of 4 s stops before its attempt to join has timed out."""
    text = ("[group jobs]\nnodes = 6\nnat.port_restricted = 100%\nchurn.session = fixed 4s\nchurn.offline = exponential mean 8s\n"
            "churn.new_identity = 100%\nusers.get_every = 1s\npass.reads_found = 100%\n[group servers]\nnodes = 2\nusers.put_every = 2s\n")
    for options in [()] + [WHOLE] * HAS_WHOLE_NODES:
        run(scenario(text), *options)
        cut = run(scenario(text + "regions.cut_at = 30s\nregions.cut_for = 1m\n"), *options, code=1)
        assert 35 < cut["pass"][0]["value"] < 65, cut["pass"]


def reads_without_a_value_fail_only_after_a_failed_put():
    text = "[users]\nttl = 2m\nrenew = no\nget_every = 10s\n[burst]\nputs = 5\nat = 10s\n[pass]\nreads_found = 100%\n"
    assert "more than 20% of the reads were skipped" in " ".join(run(scenario("nodes = 20\n" + text, "5m"))["warnings"])


def reads_fail_while_all_writers_are_off():
    text = ("[group tills]\nnodes = 4\nnat.port_restricted = 100%\nusers.get_every = 2s\npass.reads_found = 95%\n[group servers]\nnodes = 2\n"
            "[group writers]\nnodes = 4\nnat.port_restricted = 100%\nusers.put_every = 8s\n")
    for options in [()] + [WHOLE] * HAS_WHOLE_NODES:
        off = run(scenario(text + "regions.gone_at = 0s\nregions.gone_for = 2m\n", "4m"), *options, code=1)
        assert 20 < off["pass"][0]["value"] < 55, off["pass"]
        assert run(scenario(text + "churn.crash = 3\nchurn.crash_at = 0s\n"), *options)["pass"][0]["value"] == 100


def a_crash_can_name_a_number_of_nodes():
    for size in 2, 3, 7:
        scenario(f"[group a]\nnodes = {size}\nchurn.crash = 2\n[group b]\nnodes = 20\n")
        assert [node for _, node, words in plan("s.ini") if words == "crash"] == [0, 1]
    assert "churn.crash = 2\n" in sim("show", "s.ini").stdout
    assert "exceeds the size of the group" in run("s.ini", "--set", "group.a.churn.crash=8")["warnings"][0]
    for crash, stopped in ("3", 3), ("10%", 2), ("0", 0), ("25", 19):
        assert len(times(plan(scenario(f"nodes = 20\n[churn]\ncrash = {crash}\n")), "crash", range(20))) == stopped
    assert "or a number of nodes" in sim("run", "s.ini", "--set", "churn.crash=1.5", code=2).stderr


def a_run_warns_if_its_only_server_never_stops():
    def warns(servers, *options):
        return "the only server never stopped" in " ".join(run(scenario(f"{LAPTOPS}[group servers]\n{servers}"), *options)["warnings"])

    assert warns("nodes = 1\n") and (not HAS_WHOLE_NODES or warns("nodes = 1\n", *WHOLE, "--set", "group.laptops.nodes=2"))
    assert not warns("nodes = 2\n") and not warns("nodes = 1\nchurn.restart_within = 1s\nchurn.restart_down = 1s\n")
    assert not warns("nodes = 1\n", "--set", "group.laptops.nat.port_restricted=50%")


def churn_is_steady_without_a_warm_up():
    text = "nodes = 200\n[churn]\nsession = exponential mean 8h\noffline = exponential mean 16h\nwarm_up = 0s\n"
    doc = run(scenario(text + "[users]\nlookup_every = 30s\n[pass]\nlookup_p95 = 1s\n"))  # A mass crash would fail this criterion.
    assert 47 <= doc["churn"]["starts"] <= 87 and doc["churn"]["crashes"] < 5, doc["churn"]
    assert not times(plan("s.ini", "--set", "churn.offline=fixed 0s"), "crash", range(200)).count(0)
    if HAS_WHOLE_NODES:
        assert 113 <= times(plan(scenario(text + "[workload]\nprogram = space\n"), *WHOLE), "crash", range(200)).count(0) <= 153


def an_interruption_keeps_the_files_of_a_complete_run():
    def interrupt(*arguments):
        with subprocess.Popen([PROGRAM, "sim", *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            if arguments[0] == "sweep":
                process.stdout.readline()
            while not int(re.search(r"SigBlk:\s*(\w+)", read(f"/proc/{process.pid}/status"))[1], 16) & 1 << (signal.SIGINT - 1):
                assert process.poll() is None
            process.send_signal(signal.SIGINT)
            errors = process.communicate(timeout=60)[1]
        assert process.returncode == 130, errors
        return errors

    files = ("--report", "kept.json", "--operations", "kept.csv", "--record", "kept.plan")
    sim("run", "churn", "--nodes", 20, "--duration", "1m", *files)
    complete = [read(name) for name in files[1::2]]
    assert "kept.partial.json" in interrupt("run", "churn", "--duration", "300h", *files, "--report", "new.json")
    assert [read(name) for name in files[1::2]] == complete
    assert json.loads(read("kept.partial.json"))["ended_early"] == json.loads(read("new.json"))["ended_early"] == "interrupted"
    interrupt("sweep", "churn", "--nodes", "20", "--duration", "1m", "--seeds", "1..100000", "--json", "-j", "1", "--csv", "kept.csv")
    assert read("kept.csv") == complete[1] and read("kept.partial.csv").startswith("scenario,seed")
    sim("run", "churn", "--nodes", 21, "--duration", "1m", *files)
    assert json.loads(read("kept.json"))["nodes"] == 21


def one_group_can_take_the_rest():
    scenario("nodes = 30\n[group a]\nnodes = rest\n[group b]\nnodes = 4\n")
    for options, sizes in ((), [26, 4]), (("--nodes", 10), [6, 4]), (("--set", "group.b.nodes=50%"), [15, 15]):
        assert [group["nodes"] for group in run("s.ini", *options)["groups"].values()] == sizes
    assert "nodes = rest\n" in sim("show", "s.ini").stdout
    assert "already has nodes = rest" in sim("run", "s.ini", "--set", "group.b.nodes=rest", code=1).stderr
    assert "does not fit" in sim("run", "s.ini", "--nodes", 3, code=2).stderr


def the_team_needs_a_second_server():
    if not HAS_WHOLE_NODES:
        return
    small = ("--nodes", 8, "--duration", "3m", "--set", "group.laptops.nat.port_restricted=0%", "--set", "group.laptops.nat.symmetric=100%")
    sim("sweep", "team", *small, "--set", "group.servers.nodes=1,2", "--seeds", "1..1", "--out", "team", "--csv", "team.csv", code=1)
    alone, pair = (json.loads(path.read_text()) for path in sorted(pathlib.Path("team/runs").iterdir()))
    assert [doc["groups"]["servers"]["churn"]["crashes"] for doc in (alone, pair)] == [1, 1]
    assert alone["pass"][0]["value"] < 60 and pair["outcome"] == "ok" and pair["workload"]["count"] > 10, (alone["pass"], pair["pass"])
    # Failed downloads alone must fail a run. The writes still arrive over direct paths, because no laptop of this plan starts or stops.
    # Without a relay, a laptop that leaves can be another laptop's only path.
    few = run("team", "--nodes", 10, "--duration", "4m", "--set", "group.servers.nodes=1", "--set", "group.laptops.churn.session=fixed 30d", code=1)
    assert all(criterion["met"] for criterion in few["pass"]) and few["workload"]["count"] > 10, (few["pass"], few["workload"])
    assert few["invariants"]["failures"][0]["invariant"] == "downloaded", few["invariants"]
    assert pair["workload"]["operations"]["fetch"]["ok"] > 0 and list(pair["relays"]["bytes"])[-1] == "1"
    assert 0 < sum(pair["relays"]["bytes"].values()) < pair["groups"]["servers"]["traffic_bytes_per_node_s"] * pair["groups"]["servers"]["node_seconds"]
    assert read("team.csv").splitlines()[2].endswith(f",{max(pair['relays']['bytes'].values())}")
    for laptops, warns in ("5", True), ("47", False), ("rest", False):
        assert ("42 machines are neither" in sim("run", "team", "--set", f"group.laptops.nodes={laptops}", "--only-plan", "--record", "p.plan").stderr) == warns
    pathlib.Path("copy.ini").write_text(sim("show", "team").stdout)
    assert sim("show", "copy.ini").stdout == read("copy.ini")
    pathlib.Path("copy.ini").write_text(read("copy.ini").replace("churn.crash = 1\n", ""))
    assert "with modified settings" in sim("show", "copy.ini").stdout


def warnings_are_stored_and_printed_once():
    pathlib.Path("t.csv").write_text("")
    for lines, warning in (("churn.crash = 1%", "less than one node"), ("[churn]\ncrash = 1%", "a crash has stopped no node"), ("[churn]\ntrace = t.csv", "lists no node"),
                           ("regions.gone_at = 1m", "no effect without"), ("regions.gone_for = 1h", "[group a] regions.gone_for lasts beyond the measurement")):
        scenario(f"[group a]\nnodes = 3\n{lines}\n[group b]\nnodes = 2\n", "1m")
        with tempfile.TemporaryDirectory(dir=".") as study:
            for done in sim("run", "s.ini"), sim("sweep", "s.ini", "--seeds", "1..2", "--out", study), sim("report", study):
                assert (done.stdout + done.stderr).count(warning) == 1, done
            for doc in run("s.ini"), json.loads(read(f"{study}/runs/1-2.json")):
                assert sum(warning in text for text in doc["warnings"]) == 1, doc["warnings"]


def a_report_draws_the_limit_and_marks_only_the_group_that_misses_it():
    scenario("[group servers]\nnodes = 2\nusers.get_every = 10s\nusers.put_every = 10s\n" + LAPTOPS + "pass.reads_found = 99%\nregions.cut_for = 0s\n", "1m")
    sim("sweep", "s.ini", "--set", "group.laptops.regions.cut_for=0s,20s", "--seeds", "1..2", "--out", "d", code=1)
    sim("report", "d", code=1)
    page = read("d/report.html")
    assert re.search("<h3>([^<]*)", page)[1] == "successful reads (%)" and "failed" not in page.split("<header>")[1].split("</header>")[0]
    plot = ElementTree.parse("d/plots/successful-reads-by-group.svg")
    lines = [(line.find("{*}text").text, len(line.findall("{*}path[@class='failed']"))) for line in plot.findall("{*}g[@class]")]
    assert lines == [("all nodes", 0), ("servers", 0), ("laptops", 1)], lines
    assert "Required for laptops: at least 99%" in [text.text for text in plot.findall("{*}text")]


for test in (an_overload_at_the_end_loses_no_value, a_latency_limit_implies_a_share_unless_the_scenario_sets_one,
             an_interruption_starts_only_the_nodes_that_would_run, a_crashed_site_stays_off_for_the_verdict, warnings_are_stored_and_printed_once,
             a_report_draws_the_limit_and_marks_only_the_group_that_misses_it, unreadable_values_fail_the_run_although_they_expire, the_publisher_does_not_vouch_for_its_own_copy,
             a_plan_that_ends_before_the_probes_still_fails, a_sweep_logs_its_progress_and_appends_new_columns,
             groups_determine_the_size_unless_the_scenario_has_one, a_network_without_servers_fails,
             only_the_lookups_of_the_only_server_are_not_scored, bad_links_and_outages_lose_no_stored_value,
             values_that_no_node_can_read_fail_the_run, reads_fail_while_the_servers_are_away_and_then_recover, a_rolling_restart_spreads_each_group,
             an_own_rate_inherits_only_stated_churn, hostile_nodes_are_not_behind_nat, events_hit_only_their_group,
             a_place_determines_the_latency_and_the_region, events_are_replayed_printed_and_sharded, the_shrinker_keeps_the_cut_that_causes_a_failure,
             whole_nodes_have_events_and_options, sizes_and_latency_limits_apply, errors_name_their_line_and_cause, a_sweep_starts_with_its_answer,
             short_jobs_fail_with_their_first_join, reads_without_a_value_fail_only_after_a_failed_put, a_crash_can_name_a_number_of_nodes,
             a_run_warns_if_its_only_server_never_stops, churn_is_steady_without_a_warm_up, an_interruption_keeps_the_files_of_a_complete_run,
             one_group_can_take_the_rest, the_team_needs_a_second_server, reads_fail_while_all_writers_are_off):
    if test.__name__ in sys.argv[1:] or len(sys.argv) == 1:
        with tempfile.TemporaryDirectory(prefix="gn-rehearsal-") as folder:
            os.chdir(folder)
            test()
            print(f"ok      {test.__name__}", flush=True)
