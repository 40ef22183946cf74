#!/usr/bin/env python3
"""report.py - the report of a run: what --json says, equal for equal seeds; and one page that shows it, by itself.

What a browser makes of the page is seen by report.mjs, when there are chromium, node and playwright-core (./dev test --all
installs them); set GN_SHOTS to a folder to get pictures."""
import base64
import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../e2e"))
from libfull import full_device  # noqa: E402 - The import needs the path above.

PROGRAM = os.environ["GN_PROGRAM"]
SOURCE = os.path.abspath(os.environ.get("GN_SOURCE_DIR", "."))
TOOLS = os.path.join(SOURCE, "build/tools")
DATA = re.compile(r'(<script type="application/json" id="data">)(.*?)(</script>)', re.S)
failures = 0
folder = tempfile.TemporaryDirectory(prefix="ghostnet-report-")  # removed when the test ends
os.chdir(folder.name)


def sim(*arguments):
    return subprocess.run([PROGRAM, "sim", *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          timeout=300)


def check(claim, what):
    global failures
    failures += not claim
    print(("ok      " if claim else "FAILED  ") + what)


def repeatable(document):
    """Without what is measured in real time."""
    kept = {key: value for key, value in document.items() if key not in {"wall_s", "events_per_s"}}
    if "measured" in kept:
        kept["measured"] = {key: value for key, value in kept["measured"].items() if key not in {"cpu_s", "real_s"}}
    return kept


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Browser:
    """report.mjs, which is asked for one page after the other."""

    def __init__(self):
        tools = {"chromium": shutil.which("chromium"), "node": shutil.which("node"),
                 "playwright-core": os.path.isdir(os.path.join(TOOLS, "node_modules/playwright-core"))}
        missing = [name for name, there in tools.items() if not there]
        self.process = None
        if missing:
            print(f"SKIPPED: what a browser shows: {', '.join(missing)} missing (./dev test --all installs it)")
            return
        env = dict(os.environ, GN_SOURCE_DIR=SOURCE, GN_TOOLS=TOOLS, GN_CHROMIUM=tools["chromium"])
        self.process = subprocess.Popen(["node", os.path.join(SOURCE, "tests/sim/report.mjs")], env=env, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def see(self, path):
        """None: there is no browser."""
        if not self.process:
            return None
        self.process.stdin.write(os.path.abspath(path) + "\n")
        self.process.stdin.flush()
        return json.loads(self.process.stdout.readline() or sys.exit("FAILED  report.mjs ended"))

    def close(self):
        if self.process:
            self.process.stdin.close()
            check(self.process.wait(60) == 0, "the browser ends")


def document_of(path):
    """What is inside of a page. There is nothing else that differs from page to page."""
    return json.loads(DATA.search(read(path))[2])


def check_file(path, name):
    text = read(path)
    page = DATA.sub("", text)
    policy = re.search(r'http-equiv="Content-Security-Policy" content="([^"]*)"', page)[1]
    for kind, pattern in (("style", r"<style>(.*?)</style>"), ("script", r'<script type="module">(.*?)</script>')):
        parts = re.findall(pattern, page, re.S)
        digest = base64.b64encode(hashlib.sha256(parts[0].encode()).digest()).decode()
        check(len(parts) == 1 and f"{kind}-src 'sha256-{digest}'" in policy, f"{name}: the only {kind} is the one that is allowed")
    markup = re.sub(r"<(style|script).*?</\1>", "", page, flags=re.S)
    check("default-src 'none'" in policy and not re.search(r"\s(src|href|style|on\w+)=", markup) and "@import" not in page
          and "url(" not in page, f"{name}: nothing is fetched, no handler stands in the markup")
    check("<" not in DATA.search(text)[2], f"{name}: no text of a run can be markup")


def check_page(path, name, sections):
    """Gives what is seen, or None without a browser."""
    check_file(path, name)
    seen = browser.see(path)
    if not seen:
        return None
    check(not seen["problems"], f"{name}: no errors, no requests {seen['problems'][:3]}")
    check(len(seen["ids"]) == len(set(seen["ids"])), f"{name}: ids are there once")
    check(set(seen["sections"]) == sections, f"{name}: has its sections and no others {set(seen['sections']) ^ sections}")
    odd = [c for c in seen["charts"] if not c["name"] or c["role"] not in {"img", "slider"} or c["outside"]]
    check(len(seen["charts"]) >= 7 and not odd, f"{name}: {len(seen['charts'])} charts have names, and no point is outside {odd[:2]}")
    bare = [f["id"] for f in seen["figures"] if not f["tables"]]
    check(not bare and seen["unread"] == 0, f"{name}: all figures are also there as tables {bare}")
    check(seen["scripts"] == 2 and len(set(seen["colours"])) == 2 and seen["tooWide"] <= 0 and seen["shift"] == 0,
          f"{name}: light and dark, 360 pixels wide, and nothing moves {seen['colours']} {seen['tooWide']} {seen['shift']}")
    check(all(line.startswith("from ") for line in seen["read"]) and seen["pointed"].startswith("from ") and seen["printed"],
          f"{name}: the keyboard and the pointer show a moment in all charts, paper has the tables")
    check(seen["grown"] == 0, f"{name}: the charts do not move under the pointer {seen['grown']}")
    return seen


def table_of(seen, figure):
    return next(f["tables"][0][1:] for f in seen["figures"] if f["id"] == figure)


def check_verdict(path, run, name, result):
    """Compares the page's verdict with the result, the terminal and the exit code. Returns what is seen, and the criteria by name."""
    verdict = document_of(path).get("verdict", {})
    line = ": ".join(filter(None, (result, "; ".join(verdict.get("reasons", [])))))
    check(verdict.get("result") == result and f"  verdict     {line}\n" in run.stdout and (run.returncode == 0) == (result == "passed"),
          f"{name}: the result, the terminal and the exit code agree {verdict}")
    seen = browser.see(path)
    if not seen:
        return None, {}
    check(not seen["problems"] and seen["tooWide"] <= 0 and len(seen["verdicts"]) == 1 and line in seen["verdicts"][0][2:].lower(),
          f"{name}: the page has one verdict, which is that of the result {seen['verdicts']} {seen['problems']}")
    check(bool(seen["red"]) == (result == "failed") and not (result == "incomplete" and seen["green"]),
          f"{name}: only a failed run has red text, and an incomplete run has no green text {seen['red']} {seen['green'][:2]}")
    tables = [figure["tables"][0][1:] for figure in seen["figures"] if figure["id"] == "c-criteria"]
    return seen, {row[0]: row[1:] for table in tables for row in table}


def check_windows(seen, document, name):
    """Tables and lines over time against the series."""
    report = document["report"]
    group, rows = report["drawn"]["windows"], table_of(seen, "c-nodes")
    up, ticks = report["series"]["node_seconds"], report["series"]["seconds"]
    ends = [group * (i + 1) for i in range(len(rows) - 1)] + [len(up)]
    nodes = [sum(up[i * group:end]) / sum(ticks[i * group:end]) for i, end in enumerate(ends)]
    check(len(rows) == len(report["drawn"]["latency_p50_ms"]) <= 80
          and all(abs(float(row[1].replace(",", "")) - n) <= 0.51 for row, n in zip(rows, nodes)), f"{name}: nodes over time are those of the series")
    path = next(f["lines"][0] for f in seen["figures"] if f["id"] == "c-nodes")
    heights = [198 - float(y) for y in re.findall(r"[ML][\d.]+,([\d.]+)", path)]
    scale = max(heights) / max(nodes)
    check(len(heights) == len(nodes) and all(abs(h - n * scale) < 0.3 for h, n in zip(heights, nodes)), f"{name}: and so is their line")
    shares = next(f["tables"][1][1:] for f in seen["figures"] if f["id"] == "c-traffic")
    sent = {key[8:]: sum(line) for key, line in report["series"].items() if key.startswith("packets.")}
    check({row[0]: int(row[1].replace(",", "")) for row in shares} == sent, f"{name}: packets by type are those of the series")
    claims = [[c["invariant"], f"{c['checked']:,}", f"{c['violated']:,}"] for c in report["invariants"]]
    check([row[:3] for row in table_of(seen, "c-claims")] == claims, f"{name}: each invariant is on the page")


def percent(part, whole):
    ppm = part * 1000000 // whole
    value = ppm // 10 / 1000 if 999000 <= ppm < 1000000 else (ppm + 50) // 100 / 100
    return f"{value:.3f}".rstrip("0").rstrip(".") + "%"


def check_values(seen, document, name):
    lookups, checked = document["lookups"], document["invariants"]["checked"]
    if seen:
        check_windows(seen, document, name)
        words = seen["text"]
        check(document["trace_hash"] in words and f"seed {document['seed']} " in seen["title"], f"{name}: trace hash and seed")
        check(f"{checked:,} checks" in words, f"{name}: number of checks as --json has it")
    if seen and lookups["judged"]:
        check(percent(lookups["succeeded"], lookups["judged"]) in words
              and f"of {lookups['judged']:,} lookups" in words, f"{name}: share of right lookups as --json has it")
        p50 = lookups["p50_ms"]
        check((f"{p50:.0f} ms" if p50 < 1000 else f"{p50 / 1000:.2f}".rstrip("0").rstrip(".") + " s") in words,
              f"{name}: median as --json has it")
        check([row[1] for row in table_of(seen, "c-hops")] == [f"{n:,}" for n in document["report"]["lookup_hops"][1:len(table_of(seen, "c-hops")) + 1]],
              f"{name}: hops as --json has them")
    series = document["report"]["series"]
    width, virtual = document["report"]["window_s"], document["virtual_s"]
    lengths = {len(line) for line in series.values()}
    check(len(lengths) == 1 and 0 < min(lengths) <= 240 and (min(lengths) - 1) * width <= virtual,
          f"{name}: all lines of the series have the same windows")
    expect = {"lookups": lookups["judged"], "lookups_right": lookups["succeeded"], "starts": document["churn"]["starts"],
              "crashes": document["churn"]["crashes"], "packets_lost": document["packets"]["lost"],
              "values_acknowledged": document["values"]["acknowledged"], "reads": document["values"]["reads"],
              "values_lost": document["values"]["lost"], "violations": document["invariants"]["violated"]}
    differ = {key: (sum(series[key]), value) for key, value in expect.items() if sum(series[key]) != value}
    check(not differ, f"{name}: the series add up to the document {differ}")
    by_type = sum(sum(line) for key, line in series.items() if key.startswith("bytes."))
    by_purpose = sum(sum(line) for key, line in series.items() if key.startswith("bytes_for."))
    check(by_type == by_purpose > 0, f"{name}: bytes by type and by purpose are the same bytes")
    claims = document["report"]["invariants"]
    check(sum(c["checked"] for c in claims) == checked
          and sum(c["violated"] for c in claims) == document["invariants"]["violated"],
          f"{name}: invariants by name add up")


browser = Browser()
EVERY = {"time", "traffic", "tables", "settings", "checks"}
small = ("--nodes", "60", "--duration", "3m", "--seed", "7")
for scenario, sections in (("churn", EVERY | {"lookups"}), ("kv", EVERY | {"values"}), ("partition", EVERY | {"lookups"})):
    run = sim("run", scenario, *small, "--json", "--report", "a.html", "--report", "a.json")
    check(run.returncode == 0 and run.stderr == "", f"{scenario}: two reports of one run")
    document, printed = json.loads(read("a.json")), json.loads(run.stdout)
    check({key: document[key] for key in printed} == printed and document.keys() - printed.keys() == {"report"},
          f"{scenario}: the file is the document of --json and one member more")
    check(document_of("a.html") == document, f"{scenario}: and what is inside of the page")
    seen = check_page("a.html", scenario, sections)
    check_values(seen, document, scenario)
    again = sim("run", scenario, *small, "--report", "b.html", "--report", "b.json")
    check(DATA.sub("", read("a.html")) == DATA.sub("", read("b.html")) and repeatable(document_of("b.html")) == repeatable(document),
          f"{scenario}: the same seed gives the same page but for real time")
    other = json.loads(read("b.json"))
    check(repeatable(document) == repeatable(other), f"{scenario}: and the same document")
    bare = json.loads(sim("run", scenario, *small, "--json").stdout)
    check(repeatable(bare) == repeatable(printed), f"{scenario}: a run without a report is the same run")
    sim("run", scenario, *small, "--threads", "3", "--report", "t.json")
    shared = json.loads(read("t.json"))
    check(shared["measured"].pop("threads") == 3 and document["measured"].pop("threads") == 1, f"{scenario}: on three threads")
    shared["bytes_per_node"] = document["bytes_per_node"]  # each thread has a book of contacts
    check(repeatable(shared) == repeatable(document), f"{scenario}: several threads give the same document")
faults = document["report"]["faults"]
check([f["fault"] for f in faults] == ["partition"] and faults[0]["to_s"] > faults[0]["from_s"] > 0
      and (not seen or "partition: from" in seen["text"]), "partition: the fault is in the series and in the charts")
graphs = document["report"]["graphs"]
check([g["components"] for g in graphs] == [2, 1] and (not seen or "NOT connected: 2 components" in seen["text"]),
      "partition: two components while it lasts, one at the end")

with open("strict.ini", "w", encoding="utf-8") as file:
    file.write("[scenario]\nlike = lookup\nname = strict\n[pass]\nlookups_right = 99%\nlookup_p50 = 1ms\n")
run = sim("run", "strict.ini", *small, "--warm", "--fidelity", "quic", "--memory", "1GiB", "--report", "w.html")
check(run.returncode == 1 and document_of("w.html")["report"]["command"].endswith(
    "--nodes 60 --seed 7 --duration 3m --warm --fidelity quic --memory 1GiB"), "the command that repeats a run has all that changes it")
seen = check_page("w.html", "quic", EVERY | {"lookups", "streams"})
check(not seen or all(words in seen["text"] for words in ("Failed: lookup_p50 was not met", "at most 1 ms", "based on the scenario lookup, with modified settings")),
      "demands that are not met stand at the top, and the scenario does not speak for the one it is like")

# With this loss, more than 5% of the lookups fail, which matters only to a criterion.
with open("lossy.ini", "w", encoding="utf-8") as file:
    file.write("[scenario]\nlike = churn\nname = lossy\n[network]\nloss = 55%\n[users]\nlookup_every = 1m\nput_every = 100h\n")
lossy = ("run", "lossy.ini", *small)
run = sim(*lossy, "--report", "lossy.html")
lookups = document_of("lossy.html")["lookups"]
check(0.1 < lookups["succeeded"] / lookups["judged"] < 0.95, "lossy: many lookups fail")
seen, rows = check_verdict("lossy.html", run, "lossy", "passed")
check(not seen or list(rows) == ["invariants"] and "only the invariants were checked" in seen["text"], "lossy: the page says that there are no criteria")
run = sim(*lossy, "--set", "pass.lookups_right=10%", "--set", "pass.lookup_p95=1ms", "--report", "slow.html")
seen, rows = check_verdict("slow.html", run, "slow", "failed")
check(not seen or [(name, row[1:]) for name, row in rows.items()] == [
    ("lookups_right", ["at least 10 %", "\u2713 met"]), ("lookup_p95", ["at most 1 ms", "\u2717 not met"]), ("invariants", ["at most 0", "\u2713 met"])]
    and rows["lookup_p95"][0] == f"{lookups['p95_ms']:.2f} ms" and seen["verdicts"][0].endswith(": lookup_p95 was not met"),
    f"slow: only the failed criterion is blamed, and each has its value and limit {rows}")
barely = (lookups["succeeded"] * 10**6 // lookups["judged"] + 1) / 10**4
run = sim(*lossy, "--set", f"pass.lookups_right={barely}%", "--set", "pass.puts_ok=99%", "--set", "pass.traffic=1", "--report", "three.html")
seen, rows = check_verdict("three.html", run, "three", "failed")
check(all(name in run.stderr and (not seen or name in seen["verdicts"][0]) for name in ("lookups_right", "puts_ok", "traffic")),
      f"three: every failed criterion is named {run.stderr}")
check(not seen or rows.get("puts_ok", [""])[0] == "not measured", "three: a criterion without samples has no value")
check(not seen or rows and float(rows["lookups_right"][0].split()[0]) < barely and rows["lookups_right"][1] == f"at least {barely} %",
      f"three: a value that barely misses its limit is not rounded to that limit {rows.get('lookups_right')}")
run = sim("run", "kv", "--nodes", "60", "--duration", "2h", "--memory", "3MiB", "--set", "pass.puts_ok=1%", "--report", "memory.html")
seen, rows = check_verdict("memory.html", run, "memory", "incomplete")
check("out of memory" in run.stderr and (not seen or rows and "out of memory" in seen["verdicts"][0] and all(row[2].endswith("so far") for row in rows.values())),
      f"memory: no criterion of an incomplete run is decided {run.stderr}")

run = sim("sweep", "lookup", "--nodes", "20", "--duration", "1m", "--seeds", "1", "--set", "overlay.alpha=2,3", "--set", "pass.lookup_p95=1ms,9s",
          "--report", "sweep.html")
answer = "2 of 4 combinations pass in the only seed: overlay.alpha = 2, pass.lookup_p95 = 9s; overlay.alpha = 3, pass.lookup_p95 = 9s."
seen = browser.see("sweep.html")
check(run.stdout.startswith(answer) and (not seen or answer in seen["text"]), f"sweep: the passing combinations are named {run.stdout[:200]!r}")
check(not seen or not seen["problems"] and seen["tooWide"] <= 0 and seen["smallestLabel"] >= 12 and not seen["offPhone"],
      f"sweep: the labels are legible on a phone {seen and (seen['smallestLabel'], seen['offPhone'])}")

# A baseline: one line for each figure, and a name that is no markup.
os.rename("a.json", "<b>&'.json")
run = sim("run", "partition", *small, "--report", "c.html", "--baseline", "<b>&'.json")
check(run.returncode == 0, "a run with a baseline")
seen = check_page("c.html", "baseline", EVERY | {"lookups", "baseline"})
check(not seen or "<b>&'.json" in seen["text"] and "durations differ" not in seen["text"], "baseline: its name is text")
check(not seen or {row[3] for row in table_of(seen, "c-baseline")} == {"0"}, "baseline: the same run has no differences")
worse = json.loads(read("<b>&'.json"))
worse["lookups"]["p50_ms"] *= 2
worse["seed"] += 1
worse["ended_early"] = "interrupted"
worse["scenario"] = "</script><script>alert(1)</script><!--"
with open("worse.json", "w", encoding="utf-8") as file:
    json.dump(worse, file)
run = sim("run", "partition", *small, "--report", "c.html", "--baseline", "worse.json")
check(run.returncode == 0, "a run with another baseline")
seen = check_page("c.html", "worse", EVERY | {"lookups", "baseline"})
if seen:
    rows = {row[0]: row for row in table_of(seen, "c-baseline")}
    check(rows["lookup latency, median"][4] == "\u221250%" and not re.search("better|worse(?!.json)", seen["text"]) and not seen["red"],
          "baseline: the difference between two seeds is shown, but not judged")
    check("durations differ" in seen["text"] and "baseline has ended early (interrupted)" in seen["text"] and worse["scenario"] in seen["text"],
          "baseline: another scenario and an incomplete run get warnings")

# A run that fails: where every lookup must be right at all times, the network loses nearly all; later many nodes crash.
sim("run", "lookup", *small, "--record", "good.plan")
lines = read("good.plan").splitlines()
with open("edited.plan", "w", encoding="utf-8") as file:
    file.write(re.sub(r"(?m)^(hash\s+)\w+", r"\g<1>0123456789abcdef", read("good.plan")))
check_verdict("edited.html", sim("replay", "edited.plan", "--report", "edited.html"), "a replay that differs", "failed")
check(json.loads(sim("replay", "good.plan", "--json").stdout).get("verdict") == {"result": "passed", "reasons": []}, "a faithful replay passes")
first = lines.index("entries") + 1
entries = lines[first:-1] + ["200.000000 * net loss to=950000"] + [f"300.000000 {place} crash" for place in range(30)]
entries.sort(key=lambda line: float(line.split()[0]))
with open("bad.plan", "w", encoding="utf-8") as file:
    file.write("\n".join([line for line in lines[:first] if not line.startswith("hash")] + entries
                         + [f"end {len(entries)}", ""]))
run = sim("replay", "bad.plan", "--json", "--report", "f.html", "--report", "f.json")
document = json.loads(read("f.json"))
check(run.returncode == 1 and document["invariants"]["violated"] > 0, "a run that fails")
seen = check_page("f.html", "failed", EVERY - {"settings"} | {"lookups", "sequence"})
check_values(seen, document, "failed")
scene = document["report"]["sequences"][0]
check(0 < len(scene["events"]) <= 200 and all(e["at_s"] <= scene["at_s"] for e in scene["events"])
      and [e["at_s"] for e in scene["events"]] == sorted(e["at_s"] for e in scene["events"]),
      "failed: at most 200 events before the violation, in order")
if seen:
    shown = table_of(seen, "c-scene1")
    lost = sum(e["event"] == "lost" for e in scene["events"])
    check(scene["invariant"] in seen["text"] and "ghostnet sim replay bad.plan" in seen["text"]
          and sum("(lost)" in row[1] for row in shown) == lost > 0, "failed: the sequence chart, and the command that repeats it")
    check(re.search(r"\d+ nodes crash: at", seen["text"]) and "net loss 950000: at" in seen["text"],
          "failed: faults of the plan and the crash of many are in the charts")


def changed(value, number, text, kept=None):
    """The document with other numbers and texts, but for members of such names."""
    if isinstance(value, dict):
        return {key: v if kept and re.search(kept, key) else changed(v, number, text, kept) for key, v in value.items()}
    if isinstance(value, list):
        return [changed(v, number, text, kept) for v in value]
    return text if isinstance(value, str) else number if isinstance(value, (int, float)) and not isinstance(value, bool) else value


def emptied(value):
    return {key: emptied(v) for key, v in value.items()} if isinstance(value, dict) else [] if isinstance(value, list) else value


# Whatever the figures are, there is a page.
document, times = document_of("f.html"), "_m?s$|^windows$"
for name, other in (("nothing happened", emptied(changed(document, 0, "x"))), ("all is zero", changed(document, 0, "x", times)),
                    ("all is large", changed(document, 10**15, "x" * 99, times))):
    other["verdict"]["result"] = "failed"
    with open("other.html", "w", encoding="utf-8") as file:
        file.write(DATA.sub(lambda found: found[1] + json.dumps(other) + found[3], read("f.html")))
    seen = browser.see("other.html")
    wrong = seen and (seen["problems"] + [c for c in seen["charts"] if c["outside"]])
    check(not wrong and (not seen or seen["tooWide"] <= 0), f"a run in which {name} has a page {(wrong or [])[:2]}")

# Bad input is found before the run begins, and what was there is kept.
os.mkdir("folder.html")
with open("kept.html", "w", encoding="utf-8") as file:
    file.write("kept")
for arguments, code, said in ((("--report", "no/such/r.html"), 1, "cannot write no/such/r.html"),
                              (("--report", "folder.html"), 1, "directory"),
                              (("--report", "r.txt"), 2, "ends in .html or .json"),
                              (("--report", ".html"), 2, "ends in .html or .json"),
                              (("--report",), 2, "--report"),
                              (("--baseline", "worse.json"), 2, "--report"),
                              (("--report", "kept.html", "--baseline", "none.json"), 3, "cannot read the baseline none.json"),
                              (("--report", "kept.html", "--baseline", "kept.html"), 1, "kept.html:1"),
                              (("--report", "kept.html", "--baseline", "/dev/null"), 1, "/dev/null"),
                              (("--report", "a.html") * 5, 2, "more than 4")):
    began = time.monotonic()
    run = sim("run", "churn", "--duration", "300h", *arguments)
    check(run.returncode == code and said in run.stderr and run.stdout == "" and run.stderr.count("\n") == 1
          and time.monotonic() - began < 60, f"{' '.join(arguments)}: refused in one line, before the run")
with open("empty.json", "w", encoding="utf-8") as file:
    file.write('{"scenario": 7}')
run = sim("run", "churn", *small, "--report", "kept.html", "--baseline", "empty.json")
check(run.returncode == 1 and "not a simulator report" in run.stderr, "a baseline that is no report is refused")
check(read("kept.html") == "kept" and not [n for n in os.listdir(".") if ".part" in n],
      "a report that was there is kept, and nothing is left over")
if full_device("full"):
    for kind in ("html", "json"):
        os.symlink("full", "full." + kind)
        run = sim("run", "lookup", "--nodes", "20", "--duration", "1m", "--report", "full." + kind)
        check(run.returncode == 1 and "no space left" in run.stderr and "trace hash" in run.stdout,
              f"a full disk is told ({kind}), and the figures are printed all the same")

with open("p.py", "w", encoding="utf-8") as file:
    file.write("import asyncio\nasync def main(node, machine):\n    machine.gauge('queue', -1.5); machine.counter('starts')\n"
               "    await asyncio.sleep(180 - machine.now); print('<b>late</b>')\n"
               "    await asyncio.sleep(20); machine.check('first', machine.number == 0, 'no')\n")
with open("p.ini", "w", encoding="utf-8") as file:
    file.write("[scenario]\nnodes = 2\nduration = 1m\n[network]\nfidelity = whole\n[partition]\nfor = 10s\n[workload]\nprogram = p.py\n")
run = sim("run", "p.ini", "--report", "p.html")
check_file("p.html", "timeline")
seen, rows = check_verdict("p.html", run, "timeline", "failed")
if seen:
    check('the check "first" failed first, at' in rows["invariants"][0], f"timeline: the criteria name the program's failed check {rows}")
    check(seen["reloaded"] == seen["dragged"], f"timeline: a reload keeps the chosen times {seen['reloaded']}")
    first, second = map(set, seen["lastMinute"])
    check(not seen["problems"] and seen["tooWide"] <= 0 and not any(c["outside"] for c in seen["charts"])
          and "Gauge queue" in seen["text"] and "Counter starts" in seen["text"], f"timeline: the page has the program's charts {seen['problems']}")
    check(first ^ second == {"machine 0", "machine 1", "is on side A", "is on side B", "\u2717 first: no"}
          and first & second == {"<b>late</b>", "the program ends"}, f"timeline: the last minute has the sides, the output and the failure {first} {second}")
    check("\u2717 first: no" in seen["onPhone"] and not seen["offPhone"], f"timeline: a phone shows the failure without scrolling {seen['offPhone']}")
    check(seen["dragged"][0] == ["machine 0", "the program ends"], f"timeline: dragging zooms in {seen['dragged']}")

sim("run", "team", "--nodes", "10", "--duration", "4m", "--set", "group.servers.nodes=1", "--report", "team.html")
relayed = document_of("team.html")["relays"]["bytes"]
if seen := browser.see("team.html"):
    shown = {machine: float(text.split()[0]) * 1000 ** ["B", "kB", "MB"].index(text.split()[1]) for machine, text in table_of(seen, "c-relays")}
    check(len(shown) == len(relayed) > 0 and all(abs(next(size for name, size in shown.items() if name.split()[1] == machine) / n - 1) < 0.01 for machine, n in relayed.items()),
          f"team: the page has the bytes of each relay {shown}")
    workload, figures = document_of("team.html")["workload"], {figure["id"]: figure for figure in seen["figures"]}
    fetch, downloads = workload["operations"]["fetch"], workload["checks"]["downloaded"]
    check(fetch["ok"] / fetch["count"] < workload["ok"] / workload["count"], f"team: downloads fail more often than deliveries {fetch}")
    tile = next(tile for tile in seen["tiles"] if tile[0] == "Did operations work?")
    check(abs(float(tile[1][:-1]) - 100 * fetch["ok"] / fetch["count"]) < 0.01 and '"fetch"' in tile[2], f"team: the tile shows the worst operation {tile}")
    check(re.search(rf'"downloaded" failed {downloads["count"] - downloads["ok"]} of {downloads["count"]} times, first at .* on '
                    r"machine \d+ \(laptops\): the download of the file has failed", seen["header"]), f"team: the top says what has failed {seen['header']}")
    check("10 machines with whole nodes (servers: 1, laptops: 9)" in seen["header"], "team: the top says what was simulated")
    check("machine 0 (servers)" in shown and {"servers", "laptops"} <= set(figures["c-timeline"]["labels"]), "team: a machine has its group")
    check(any(band.startswith("machine 0 (servers) crashes: from") for band in figures["c-nodes"]["bands"]), "team: the server's crash has a band")

with open("c.py", "w", encoding="utf-8") as file:
    file.write("async def main(node, machine):\n    machine.counter('starts')\n    if machine.number == 2:\n        machine.counter('third', 5)\n")
with open("c.ini", "w", encoding="utf-8") as file:
    file.write("[scenario]\nnodes = 2\nduration = 1m\n[network]\nfidelity = whole\n[workload]\nprogram = c.py\nsettle = 1s\n")
counting = ("sweep", "c.ini", "--seeds", "1", "--set", "scenario.nodes=2,3")
run = sim(*counting, "--out", "counted", "--report", "counted.html", "--csv", "counted.csv")
check(re.findall(r"(?m)^counter (\w+) +(\S+)", run.stdout) == [("starts", "2.00"), ("third", "0.00"), ("starts", "3.00"), ("third", "5.00")]
      and re.search(r"counter starts,counter third\n.*,2,0\n.*,3,5\n", read("counted.csv")) and "counter third" in sim("report", "counted").stdout,
      f"counters: the tables of a sweep have the program's counters {run.stdout}")
seen = browser.see("counted.html")
check(not seen or "settingsstartsthird scenario.nodes = 22.000.00 scenario.nodes = 33.005.00" in seen["text"], "counters: so has its page")

# The copy of the program finds no ghostnet-world beside itself.
os.mkdir("alone")
shutil.copy(PROGRAM, "alone/ghostnet")
run = subprocess.run(["alone/ghostnet", "sim", *counting, "--out", "unstarted"], capture_output=True, text=True, timeout=300)
answer = "The sweep has no answer, because 2 of its 2 runs did not finish: cannot find ghostnet/ghostnet-world"
check(sim("report", "unstarted").stdout.startswith(answer) and run.returncode == 1 and run.stdout.startswith(answer),
      f"unstarted: a sweep without runs names the cause instead of an answer {run.stdout[:200]}")
seen = browser.see("unstarted/report.html")
check(not seen or answer in seen["header"] and "No value" not in seen["text"], "unstarted: so does its page")
shutil.copy("counted/runs/1-1.json", "unstarted/runs")
check(sim("report", "unstarted").stdout.startswith("The scenario passes in the only seed with scenario.nodes = 2. Some runs did not finish: cannot find"),
      "unstarted: a partial answer names the cause too")

# Large numbers on an axis, and many settings.
sim("sweep", "lookup", "--nodes", "20", "--duration", "1m", "--seeds", "1", "--set", "overlay.k=4,5,6,7,8,9,10,11,12,13,14,15,16", "--out", "large")
for number, name in enumerate(sorted(os.listdir("large/runs"))):
    result = json.loads(read(f"large/runs/{name}")) | {"traffic_bytes_per_node_s": 10_400_000 + 100_000 * number}
    with open(f"large/runs/{name}", "w", encoding="utf-8") as file:
        json.dump(result, file)
sim("report", "large")
if seen := browser.see("large/report.html"):
    labels = next(figure["labels"] for figure in seen["figures"] if figure["title"].startswith("traffic per node"))
    check("11M" in labels and not any("e+" in label for label in labels), f"large: an axis has no exponents {labels}")
    check("16" in seen["onPhone"] and not seen["offPhone"] and seen["smallestLabel"] >= 12, f"large: a phone shows the last setting {seen['offPhone']}")

with open("groups.ini", "w", encoding="utf-8") as file:
    file.write("[users]\nlookup_every = 20s\n[group servers]\nnodes = 5\n")
sim("run", "groups.ini", "--nodes", "20", "--duration", "1m", "--report", "groups.html")
if seen := check_page("groups.html", "groups", {"time", "groups", "lookups", "traffic", "tables", "settings", "checks"}):
    running = next(figure["tables"][0] for figure in seen["figures"] if figure["id"] == "c-group-nodes")
    check(running[0][1:] == ["servers", "other"] and running[-1][1:] == ["5", "15"], f"groups: each group has its own line {running[-1]}")
    churn, nodes = (next(figure for figure in seen["figures"] if figure["id"] == name) for name in ("c-churn", "c-nodes"))
    starts = max(float(row[2].replace(",", "")) for row in churn["tables"][0][1:])
    check(f"\u2191 up to {starts:g} before the measurement" in churn["labels"] and not any("up to" in label for label in nodes["labels"]),
          f"groups: only a chart whose axis cuts off a peak names that peak {starts} {churn['labels']}")

with subprocess.Popen([PROGRAM, "sim", "run", "churn", "--nodes", "100", "--duration", "300h", "--report", "i.html"],
                      stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
    caught = 0
    while not caught and process.poll() is None:  # until the program holds the signal back
        for line in open(f"/proc/{process.pid}/status", encoding="utf-8"):
            if line.startswith("SigBlk:"):
                caught = int(line.split()[1], 16) & 1 << (signal.SIGINT - 1)
        time.sleep(0.01)
    process.send_signal(signal.SIGINT)
    process.communicate(timeout=60)
    check(process.returncode == 130, "Ctrl-C ends the run")
seen = browser.see("i.html")
check(document_of("i.html")["report"]["ended_early"] == "interrupted"
      and (not seen or not seen["problems"] and "Incomplete: the run has ended early (interrupted)" in seen["text"]), "and writes the report so far, which says so")
browser.close()
sys.exit(1 if failures else 0)
