#!/usr/bin/env python3
"""idle.py - a calm node sends no more than docs/guides/limits.md promises."""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/guides/limits.md"
promise = re.search(r"sends at most ([\d,]+)\s+bytes a second", PAGE.read_text(encoding="utf-8"))
if not promise:
    sys.exit(f"{PAGE} names no figure for idling")
most = int(promise[1].replace(",", ""))

with tempfile.TemporaryDirectory() as folder:
    scenario = pathlib.Path(folder, "calm.ini")
    scenario.write_text("[scenario]\nlike = lookup\n[users]\nlookup_every = 30d\n", encoding="utf-8")
    run = subprocess.run([os.environ["GN_PROGRAM"], "sim", "run", str(scenario), "--nodes", "300", "--duration", "1h", "--json"],
                         stdout=subprocess.PIPE, timeout=280, check=True)
sent = json.loads(run.stdout)["traffic_bytes_per_node_s"]
print(f"a node of 300 sends {sent} bytes a second while nobody uses it, {sent * 2 * 30 * 86400 / 1e6:.0f} MB a month both ways; promised: {most}")
sys.exit(0 if 0 < sent <= most else 1)
