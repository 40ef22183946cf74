#!/usr/bin/env python3
"""turn_costs.py - measures the waits of conditional writes in whole simulated nodes, whose clocks do not depend on the host's load."""
import os
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e"))
from libswarm import PROGRAM, check, extended, main  # noqa: E402 - The import needs the path above.

# The round-trip times in ms between site1 and site2. The access lines add about 35 ms, so the distant member must be far away.
LATENCIES = "0.4,200\n200,0.4\n"
NEAR_AND_FAR = "[group near]\nnodes = 2\nplace = site1\n[group far]\nnodes = 1\nplace = site2\n"
HOMES = "[group relay]\nnodes = 1\nplace = site1\n[group homes]\nnodes = 3\nplace = site2\nnat.{} = 100%\n"


def simulate(trial: str, sections: str, minutes: int = 1) -> str:
    """Runs a function of the workload on every machine, and returns the lines that it has printed."""
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "rtt.csv").write_text(LATENCIES)
        pathlib.Path(folder, "s.ini").write_text(
            f"[scenario]\nduration = {minutes}m\n[workload]\nprogram = {HERE / 'programs/turn_trials.py'}\narguments = {trial}\nsettle = 10s\n"
            f"[network]\nfidelity = whole\nlatency = rtt.csv\njitter = 0%\n{sections}")
        done = subprocess.run([os.path.abspath(PROGRAM), "sim", "run", "s.ini"], cwd=folder, capture_output=True, text=True, timeout=280)
    output = done.stdout + done.stderr
    check(done.returncode == 0 and "result:" in output, output[-3000:])
    return "; ".join(line.partition("result: ")[2] for line in output.splitlines() if "result: " in line)


def a_distant_member_gets_half_of_an_equal_share() -> str:
    return simulate("share", NEAR_AND_FAR)


def a_distant_member_needs_one_round_trip_for_each_write() -> str:
    return simulate("alone", NEAR_AND_FAR)


def a_member_that_is_cut_off_waits_only_once() -> str:
    return simulate("cut_off", NEAR_AND_FAR)


@extended
def large_values_stay_exact_on_a_slow_line() -> str:
    return simulate("large", "up = 2Mbit\ndown = 2Mbit\n" + NEAR_AND_FAR, minutes=10)


@extended
def homes_behind_nat_stay_exact_after_their_connections_were_idle() -> str:
    return "; ".join(simulate("idle", HOMES.format(kind), minutes=40) for kind in ("port_restricted", "symmetric"))


@extended
def one_claim_wins_in_a_large_space() -> str:
    return simulate("crowd", "[group near]\nnodes = 20\nplace = site1\n[group far]\nnodes = 20\nplace = site2\n")


if __name__ == "__main__":
    main(a_distant_member_gets_half_of_an_equal_share, a_distant_member_needs_one_round_trip_for_each_write,
         a_member_that_is_cut_off_waits_only_once, large_values_stay_exact_on_a_slow_line,
         homes_behind_nat_stay_exact_after_their_connections_were_idle, one_claim_wins_in_a_large_space)
