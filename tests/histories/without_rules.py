#!/usr/bin/env python3
"""without_rules.py BUILD [NAME...] - checks that the judge notices the removal of a rule of locks or of batches.

Each NAME is a patch in tests/sim/lock_rules or in batch_rules. The defaults remove one rule each of granting, fences, crashes, restores and changes of the
voters, and each rule of batches."""
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import batches
import episodes

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "world"))
from reverts import build_patched  # noqa: E402 - The import needs the path above.

SEEDS = 40
# These faults need a restore or a certain order of events, so real nodes provoke them. Random faults of simulated nodes reveal the others.
CASE_OF = {"token": "a_restored_voter_helps_nobody_to_a_lock_that_it_has_granted",
           "retired-majority": "an_owner_in_a_minority_cannot_name_voters_that_grant_a_held_lock"}
DEFAULT_NAMES = ["renewal-keeps-grant", "growing-numbers", "wait-after-crash", "wait-after-change", *CASE_OF]
BATCH_RULES = sorted(patch.stem for patch in (HERE / "batch_rules").glob("*.patch"))
BATCH_SEEDS = 80
FAULT_OF = {"displaced-writes": "outage"}  # Only one in about 15 episodes with this fault shows the loss of this rule.


def patch_of(name: str) -> pathlib.Path:
    return (HERE / "batch_rules" if name in BATCH_RULES else HERE.parent / "sim/lock_rules") / f"{name}.patch"


def violation_on_real_nodes(build: pathlib.Path, name: str, folder: pathlib.Path) -> str | None:
    program = build_patched(build, patch_of(name), folder, "ghostnet")
    done = subprocess.run([sys.executable, HERE.parent / "e2e/histories.py", CASE_OF[name]], env={**os.environ, "GN_PROGRAM": str(program)},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return "real nodes" if "two clients have held a lock at once" in done.stdout else None


def build_simulator(build: pathlib.Path, name: str, folder: pathlib.Path) -> None:
    libexec = pathlib.Path(shutil.copytree(build / "libexec", folder / "libexec")) / "ghostnet"
    shutil.copy(build / "ghostnet", folder)
    build_patched(build, patch_of(name), libexec, "ghostnet-world")


def violation_of_batches(build: pathlib.Path, name: str, folder: pathlib.Path) -> str | None:
    """Only a read that shows a part of a batch counts, and only if the same seed passes with the rule."""
    build_simulator(build, name, folder)
    needed = FAULT_OF.get(name)
    chosen = (episode for episode in map(batches.Episode.of, itertools.count(1)) if needed in (None, episode.fault))
    for episode in itertools.islice(chosen, BATCH_SEEDS):
        violated = set(episodes.simulate(str(folder / "ghostnet"), episode)) - {"agreement", episodes.BROKEN}
        if violated and not episodes.simulate(str(build / "ghostnet"), episode):
            return f"seed {episode.seed} violates {', '.join(sorted(violated))}"
    return None


def violation_in_simulation(build: pathlib.Path, name: str, folder: pathlib.Path) -> str | None:
    build_simulator(build, name, folder)
    for seed in range(1, SEEDS + 1):
        done = subprocess.run([folder / "ghostnet", "sim", "run", HERE / "locks.ini", "--seed", str(seed), "--json"],
                              cwd=folder, capture_output=True, text=True, check=False)
        if any(failure["invariant"] == "one-server" for failure in json.loads(done.stdout)["invariants"]["failures"]):
            return f"seed {seed}"
    return None


def main(build: pathlib.Path, names: list[str]) -> int:
    missed = 0
    for name in names:
        with tempfile.TemporaryDirectory() as folder:
            find_violation = violation_on_real_nodes if name in CASE_OF else violation_of_batches if name in BATCH_RULES else violation_in_simulation
            violation = find_violation(build, name, pathlib.Path(folder))
        print(f"{name}: {violation or 'NOT NOTICED'}", flush=True)
        missed += not violation
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]).resolve(), sys.argv[2:] or DEFAULT_NAMES + BATCH_RULES))
