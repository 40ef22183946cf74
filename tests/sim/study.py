#!/usr/bin/env python3
"""study.py - tests sweeps in folders, their reports, and the results that must not pass as successes."""
import csv
import json
import os
import pathlib
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

PROGRAM = os.environ["GN_PROGRAM"]
SMALL = "[scenario]\nname = small\nnodes = 20\nduration = 1m\n[users]\nlookup_every = 1m\n"
GRID = "--set overlay.k=2,4,16 --set overlay.alpha=1,3 --seeds 1..3"


def sim(words: str, code: int = 0, message: str = "", absent: str = "") -> str:
    """Runs a command, checks its exit code and a part of its stderr, and returns its stdout."""
    done = subprocess.run([PROGRAM, "sim", *shlex.split(words)], capture_output=True, text=True, timeout=300)
    assert done.returncode == code and message in done.stderr, f"sim {words}: exit code {done.returncode}: {done.stderr}"
    assert not absent or absent not in done.stderr, done.stderr
    return done.stdout


def write(name: str, text: str) -> None:
    pathlib.Path(name).write_text(text, encoding="utf-8")


def read(name: str) -> str:
    return pathlib.Path(name).read_text(encoding="utf-8")


def rows(name: str) -> list[dict[str, str]]:
    return list(csv.DictReader(read(name).splitlines()))


def a_moved_folder_resumes_to_the_results_of_a_plain_sweep() -> None:
    write("s.ini", SMALL + "[network]\nlatency = rtt.csv\n[churn]\ntrace = t.txt\n")
    write("rtt.csv", "2,80\n80,2\n")
    write("t.txt", "30 3 crash\n")
    for shard in "01":
        write(f"{shard}.jsonl", sim(f"sweep s.ini {GRID} --shard {shard}/2 --json"))
    sim("merge 0.jsonl", 0, "1 of the seeds 1..3 are missing (2)")
    sim("merge 0.jsonl 1.jsonl --csv plain.csv")
    sim(f"sweep s.ini {GRID} --out first --shard 3/3")
    write("rtt.csv", "2,90\n90,2\n")
    sim(f"sweep s.ini {GRID} --out first", 2, "settings or input files")
    os.remove("t.txt")
    shutil.move("first", "d")
    sim("report d --plot lookup-latency-p50:traffic-per-node", 1, "overlay.k = 16, overlay.alpha = 3: 2 of 3 seeds are missing (2, 3)")
    assert 'class="failed"' in read("d/plots/traffic-per-node.svg")
    sim("compare d d", 1, "only 6 of its 18 runs finished")
    finished = read("d/runs/1-1.json")
    write("d/runs/2-1.json", finished)
    write("d/runs/3-1.json", finished[:100])
    sim("sweep --out d", 0, "ignoring d/runs/2-1.json")
    sim("report d")
    assert read("d/runs/1-1.json") == finished and read("d/runs.csv") == read("plain.csv")
    assert len(sim("compare d d --json").splitlines()) == 6

    samples = [float(row["lookup latency p50 (ms)"]) for row in rows("d/runs.csv")[:3]]
    summary = next(row for row in rows("d/summary.csv") if row["metric"] == "lookup-latency-p50")
    assert abs(float(summary["high"]) - statistics.mean(samples) - 4.303 * statistics.stdev(samples) / 3 ** 0.5) < 1e-3
    x = sorted({float(dot.attrib["cx"]) for dot in ElementTree.parse("d/plots/traffic-per-node.svg").findall(".//{*}circle")})
    assert round((x[2] - x[1]) / (x[1] - x[0])) == 6, "the x axis is not to scale"
    assert len(ElementTree.parse("d/plots/lookup-latency-p50-vs-traffic-per-node.svg").findall(".//{*}circle")) == 6
    assert 'class="failed"' not in read("d/report.html") + read("d/plots/lookup-latency-p50-vs-traffic-per-node.svg")


def rates_with_different_units_share_an_axis() -> None:
    for values in ("churn.rate=5%/min,60%/h,2%/min --set churn.warm_up=1s", "network.up=1Mbit,200kbit,400kbit",
                   "network.queue=20KiB,4096,8KiB --set network.up=1Mbit"):
        sim(f"sweep s.ini --seeds 1 --set {values} --svg .")
        x = sorted(float(dot.attrib["cx"]) for dot in ElementTree.parse("traffic-per-node.svg").findall(".//{*}circle"))
        assert round((x[2] - x[1]) / (x[1] - x[0])) == 3, values


def a_plot_names_every_category() -> None:
    names = [letter * 30 for letter in "abc"]
    sim(f"sweep s.ini --seeds 1 --set scenario.line={','.join(names)} --svg .")
    assert all(f">{number}: {name}<" in read("traffic-per-node.svg") for number, name in enumerate(names, 1))
    sim("sweep s.ini --seeds 1 --set overlay.replicas=4,8 --svg . --plot memory-per-node:traffic-per-node")
    plot = read("memory-per-node-vs-traffic-per-node.svg")
    assert ">4<" in plot and ">8<" not in plot, "the labels of two equal dots overlap"


def a_study_gains_seeds_and_values_and_plots_its_session_times() -> None:
    write("S.INI", SMALL.replace("small", "caf\u00e9 2") + "[CHURN]\nOffline = FIXED 1m\nwarm_up = 0s\n")
    sweep = "sweep S.INI --out d --seeds {} --set 'churn.session={}exponential mean 5m,exponential mean 20m'"
    sim(sweep.format("2", ""))
    sim(sweep.format("1..2", "exponential mean 10m,"), 0, "reused 2 stored results")
    sim(sweep.format("1..2", ""), 2, "can only gain")
    sim(sweep.format("2..3", "exponential mean 10m,"), 2, "differs in its seeds")
    sim("report d --plot lookup-latency-p50:traffic-per-node")
    assert len(rows("d/runs.csv")) == 6 and "caf\u00e9 2" in read("d/report.html")
    x = {text.text: float(text.attrib["x"]) for text in ElementTree.parse("d/plots/traffic-per-node.svg").findall(".//{*}text")}
    assert round((x["20m"] - x["10m"]) / (x["10m"] - x["5m"])) == 2 and "churn.session = exponential mean ..." in x


def a_slip_does_not_overwrite_a_study() -> None:
    write("runs.csv", "unrelated")
    sim("sweep s.ini --seeds 1 --out .", 2, "would overwrite ./runs.csv")
    sim("sweep s.ini --seeds 1 --out d")
    result = read("d/runs/1-1.json")
    for path in ("manifest.json", "runs/1-1.json", "inputs/" + os.listdir("d/inputs")[0]):
        sim(f"report d -q --csv d/{path}", 2, "would overwrite")
    sim("sweep --out d --summary d/manifest.json", 2, "would overwrite")
    write("other.json", result)
    for option in ("csv", "summary"):
        sim(f"merge --{option} d/runs/1-1.json other.json", 2, "would overwrite the JSON file")
    shutil.rmtree("d/inputs")
    sim("sweep --out d", 3, "cannot find d/inputs/")
    os.remove("d/manifest.json")
    sim("sweep s.ini --seeds 1 --nodes 21 --out d", 2, "from a different sweep")
    sim("sweep s.ini --seeds 1 --out d")
    assert read("d/runs/1-1.json") == result


def partial_results_are_reported() -> None:
    lines = sim("sweep s.ini --seeds 1..4 --set users.lookup_every=1m,30d --json").splitlines(keepends=True)
    for name, part in (("busy", lines[:4]), ("idle", lines[4:]), ("killed", lines[:3]), ("late", lines[1:4])):
        write(name, "".join(part))
    sim("compare busy killed", 1, "only 3 of its 4 runs finished")
    sim("compare busy late", 0, "Only the 3 common seeds")
    sim("compare busy idle", 0, "only one side measured 'correct lookups'")
    sim("compare busy busy --seeds 1..3", 0, "--seeds has no effect")
    sim("merge busy", 0, "1 of the 2 combinations")
    write("shard", sim("sweep s.ini --seeds 1..3 --shard 1/3 --json --csv part.csv", 0, "only this shard"))
    sim("merge shard --summary part.csv", 0, "2 of the seeds 1..3 are missing (1, 3)")
    assert rows("part.csv")[0]["missing"] == "2"
    write("even", sim("sweep s.ini --seeds 1..6 --shard 1/2 --json"))
    sim("compare even even", 1, "only 3 of its 6 runs finished")
    write("all", "".join(lines))
    sim("compare all busy", 1, "expected 2 combinations of settings, got 1")
    assert json.loads(sim("sweep s.ini --seeds 1 --set overlay.k=2,2 --json").splitlines()[0])["sweep"]["points"] == 1
    sim("sweep s.ini --seeds 1..6 --set users.lookup_every=20m --out rare")
    assert "(n=" in sim("report rare")
    shutil.rmtree("rare/runs")
    sim("report rare", 1, "6 of 6 seeds are missing")
    assert "<circle" not in read("rare/plots/traffic-per-node.svg")


def a_folder_accepts_only_its_own_build_and_inputs() -> None:
    sim("sweep s.ini --seeds 1 --out d --prepare")
    sim("sweep --out d --seeds 2", 2, "requires a SCENARIO")
    sim("sweep --out d --shard 3/2", 2, "invalid --shard")
    sim("sweep s.ini --seeds 1..2 --shard 0/3", 2, "expected at most 2, got 3")
    manifest = json.loads(read("d/manifest.json"))
    assert manifest["format"] == 1
    write(f"d/inputs/{manifest['points'][0]['settings_hash']}.ini", SMALL + "[network]\nloss = 1%\n")
    sim("sweep --out d", 1, "has changed")
    for change, code, message in (({"build": "0.0.1"}, 2, "expected build 0.0.1"), ({"format": 2}, 1, "later version"),
                                  ({"scenario": "../x"}, 1, "damaged")):
        write("d/manifest.json", json.dumps(manifest | change))
        sim("sweep --out d", code, message)
    assert not os.listdir("d/runs")
    sim("report absent", 3, "manifest.json")


def runs_that_died_have_no_metrics_and_are_repeated() -> None:
    write("died.jsonl", sim("sweep s.ini --nodes 100 --seeds 1 --out d --memory 500KiB --json", 1, "out of memory"))
    sim("report d", 1, "1 of 1 seeds failed (1)")
    assert list(rows("d/runs.csv")[0]) == ["scenario", "seed", "outcome"]
    assert sim("compare died.jsonl died.jsonl", 1, "cannot compare") == ""
    write("one.json", sim("run s.ini --nodes 100 --memory 500KiB --json", 1))
    sim("merge one.json", 1, "1 of 1 seeds failed")
    write("again.jsonl", sim("sweep --out d --json"))
    assert sim("merge died.jsonl again.jsonl --json") == read("again.jsonl")
    assert not os.listdir("d/plans")


def an_edited_scenario_is_not_merged_and_a_new_failure_fails_a_comparison() -> None:
    write("a", sim("sweep s.ini --seeds 1..3 --set overlay.k=4 --json"))
    write("s.ini", SMALL + "[pass]\nlookup_p50 = 1ms\n")
    write("b", sim("sweep s.ini --seeds 1..3 --set overlay.k=4 --json", 1))
    write("c", sim("sweep s.ini --seeds 1 --set overlay.k=8 --json", 1))
    sim("merge a b", 1, "settings_hash differs")
    sim("merge a c", 1, "set differs")
    sim("compare a b", 1, "b: 3 of 3 seeds failed")
    sim("compare b a")


def settings_without_an_effect_are_reported() -> None:
    late = "run s.ini --set churn.crash=50% --set churn.crash_at=10m"
    sim(late, 0, "crash_at = 10m is after the end")
    sim(late + " --set pass.lookups_right=1%", 2, "would not test")
    for recover, is_untested in ("10m", True), ("1s", False):
        assert ("recover was not tested" in sim(f"run s.ini --set scenario.recover={recover}")) == is_untested
    sim("run s.ini --set partition.for=1m", 0, "shortened to 15 s")
    sim("sweep s.ini --nodes 20 --set scenario.nodes=20,40", 2, "no effect together with --nodes")
    sim("sweep s.ini --seeds 1 --set overlay.replicas=4,8", 0, "exactly the same runs")
    sim("sweep s.ini --seeds 1 --set overlay.k=4,4", 0, "repeats a value")
    sim("sweep s.ini --seeds 1 --set pass.lookup_p50=1ms,9s", 1, absent="no effect")


def a_run_reports_regions_and_unmeasured_fields() -> None:
    write("s.ini", SMALL + "[regions]\nplaces = Frankfurt 100%\n")
    doc = json.loads(sim("run s.ini --json --operations o.csv"))
    assert {row["region"] for row in rows("o.csv")} == {"Frankfurt"} and doc["lookups"]["p50_ms"] < 200
    assert doc["lookups"]["exact"] > 0
    assert "values.read_p50_ms" in doc["not_measured"] and "lookups.p50_ms" not in doc["not_measured"]


def a_sweep_shows_an_emptied_network_and_a_median_of_zero() -> None:
    write("s.ini", SMALL + "put_every = 20s\nget_every = 5s\n[churn]\nsession = exponential mean 2m\n")
    sim("sweep s.ini --seeds 1..2 --csv r.csv", 0, "no node returns")
    assert [0 < float(row["nodes at the end"]) < 18 for row in rows("r.csv")] == [True, True]
    assert [row["read latency p50 (ms)"] for row in rows("r.csv")] == ["0", "0"]  # Most nodes hold every value.
    sim("sweep s.ini --seeds 1 --set 'churn.offline=fixed 1m'", 0, absent="no node returns")
    assert "fewer than 10% of the nodes" in sim("run s.ini --set 'churn.offline=fixed 1h'")


for test in (a_sweep_shows_an_emptied_network_and_a_median_of_zero,
             a_moved_folder_resumes_to_the_results_of_a_plain_sweep, a_folder_accepts_only_its_own_build_and_inputs,
             runs_that_died_have_no_metrics_and_are_repeated, an_edited_scenario_is_not_merged_and_a_new_failure_fails_a_comparison,
             a_slip_does_not_overwrite_a_study, partial_results_are_reported, rates_with_different_units_share_an_axis,
             settings_without_an_effect_are_reported, a_run_reports_regions_and_unmeasured_fields, a_plot_names_every_category,
             a_study_gains_seeds_and_values_and_plots_its_session_times):
    if test.__name__ in sys.argv[1:] or len(sys.argv) == 1:
        with tempfile.TemporaryDirectory(prefix="gn-study-") as folder:
            os.chdir(folder)
            write("s.ini", SMALL)
            test()
            print("ok     ", test.__name__, flush=True)
