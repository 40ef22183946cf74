#!/usr/bin/env python3
"""slow_member.py [RATE] - a whole simulated member on a line of 1 Mbit/s that drops every minute catches up with a writer of RATE transactions a second."""
import os
import pathlib
import subprocess
import sys
import tempfile

SCENARIO = """[scenario]
duration = 3m
[workload]
program = {program}
arguments = {rate}
settle = 1s
[network]
fidelity = whole
[group writer]
nodes = 1
[group member]
nodes = 1
network.up = 1Mbit
network.down = 1Mbit
"""

with tempfile.TemporaryDirectory() as folder:
    program = pathlib.Path(__file__).resolve().parent / "programs/slow_member.py"
    pathlib.Path(folder, "s.ini").write_text(SCENARIO.format(program=program, rate=sys.argv[1] if sys.argv[1:] else 50))
    done = subprocess.run([os.path.abspath(os.environ["GN_PROGRAM"]), "sim", "run", "s.ini"], cwd=folder, capture_output=True, text=True, timeout=280)
output = done.stdout + done.stderr
print(output)
sys.exit(done.returncode != 0 or output.count("result:") != 3)
