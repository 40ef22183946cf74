#!/usr/bin/env python3
"""Checks that the random cases of tests/step/test_locks.c notice the removal of each rule of locks.

Each patch in lock_rules/ removes one rule, and its first line names the fault that a seed must then show. Arguments select patches."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "world"))
from reverts import build_patched  # noqa: E402 - the path comes first

BUILD = pathlib.Path(os.environ.get("GN_BUILD_DIR", "build/dev")).resolve()
SEEDS = 1000  # step_locks passes these seeds with all rules.


def find_faults(program: pathlib.Path) -> Iterator[tuple[int, str]]:
    """Yields each failing seed with its fault. The program stops at a fault, so it is started again with the next seed."""
    first = 1
    while first <= SEEDS:
        done = subprocess.run([program, "no_holders_overlap*"], env={**os.environ, "GN_SEED": str(first), "GN_SEEDS": str(SEEDS + 1 - first)},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if done.returncode == 0:
            return
        found = re.search(r"seed (\d+): (.*) after", done.stdout)
        if not found:
            sys.exit(f"the test has failed without naming a seed:\n{done.stdout}")
        yield int(found[1]), found[2]
        first = int(found[1]) + 1


def is_noticed(patch: pathlib.Path) -> bool:
    expected = patch.read_text().split(":")[0].lower()
    with tempfile.TemporaryDirectory() as folder:
        program = build_patched(BUILD, patch, pathlib.Path(folder), "step_locks")
        seed = next((seed for seed, fault in find_faults(program) if fault == expected), None)
    print(f"{patch.stem}: {f'seed {seed}' if seed else 'NO SEED'} shows that {expected}", flush=True)
    return bool(seed)


if __name__ == "__main__":
    patches = [HERE / "lock_rules" / f"{name}.patch" for name in sys.argv[1:]] or sorted((HERE / "lock_rules").glob("*.patch"))
    sys.exit(0 if patches and all([is_noticed(patch) for patch in patches]) else 1)
