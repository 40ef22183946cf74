#!/usr/bin/env python3
"""monitoring.py - alert rules and dashboard of packaging/monitoring: promtool accepts them, and a node has the metrics they name."""
import json
import os
import re
import shutil
import subprocess
import tempfile

from _lint import ROOT, finish, must_accept, must_refuse

FOLDER = ROOT / "packaging/monitoring"
NAME = re.compile(r"\bghostnet_[a-z0-9_]+")
source = "".join((ROOT / path).read_text() for path in (
    "node/api/metrics.c", "node/doctor/doctor.c", "node/doctor/health.c", "node/api/replicas.c", "node/api/folders.c",
    "rpc/routes/metrics.c"))
known = set(NAME.findall(source))


def unknown_in(text: str) -> list[str]:
    """Metrics that no node has; a histogram's series end in _bucket, _sum and _count."""
    return sorted(name for name in set(NAME.findall(text)) if name not in known and re.sub(r"_(bucket|sum|count)$", "", name) not in known)


must_refuse(unknown_in("rate(ghostnet_wishes_total[5m])"), "a metric that does not exist")
must_accept(unknown_in("ghostnet_peers == 0 or rate(ghostnet_lookup_duration_seconds_bucket[5m])"), "metrics of a node")

problems, checked = [], 0
dashboard = json.loads((FOLDER / "grafana.json").read_text())
texts = {f"grafana.json, {panel['title']}": target["expr"] for panel in dashboard["panels"] for target in panel["targets"]}
texts["alerts.yml"] = (FOLDER / "alerts.yml").read_text()
for where, text in texts.items():
    checked += 1
    problems += [f"{where}: no node has {name}" for name in unknown_in(text)]

# each panel as a rule, so that promtool parses its expression, too
panels = {"groups": [{"name": "panels", "rules": [{"record": f"panel_{i}", "expr": text.replace("$__rate_interval", "1m")}
                                                  for i, (where, text) in enumerate(texts.items()) if where != "alerts.yml"]}]}
promtool = shutil.which("promtool", path=f"{os.environ['PATH']}:{ROOT / 'build/tools/usr/bin'}")
if promtool:
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        json.dump(panels, file)
        file.flush()
        for command in (["check", "rules", "alerts.yml"], ["test", "rules", "alerts_test.yml"],
                        ["check", "config", "--syntax-only", "scrape.yml"], ["check", "rules", file.name]):
            run = subprocess.run([promtool, *command], cwd=FOLDER, capture_output=True, text=True, timeout=60)
            checked += 1
            if run.returncode:
                problems.append(f"promtool {' '.join(command)}: {run.stdout}{run.stderr}")
else:
    print("promtool is missing (./dev test unpacks it): only names are checked")
finish(problems, checked, "expressions")
