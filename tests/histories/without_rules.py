#!/usr/bin/env python3
"""without_rules.py BUILD [NAME...] - checks that the judge notices the removal of a rule of locks from whole simulated nodes.

Each NAME is a patch in tests/sim/lock_rules. The defaults are rules whose faults this scenario produces within a few seeds."""
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "world"))
from reverts import build_patched  # noqa: E402 - The import needs the path above.

SEEDS = 40
DEFAULT_NAMES = ["renewal-keeps-grant", "growing-numbers", "wait-after-crash", "wait-after-change"]


def first_violation(build: pathlib.Path, name: str, folder: pathlib.Path) -> str | None:
    libexec = pathlib.Path(shutil.copytree(build / "libexec", folder / "libexec")) / "ghostnet"
    shutil.copy(build / "ghostnet", folder)
    build_patched(build, HERE.parent / "sim/lock_rules" / f"{name}.patch", libexec, "ghostnet-world")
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
            violation = first_violation(build, name, pathlib.Path(folder))
        print(f"{name}: {violation or 'NO SEED'}", flush=True)
        missed += not violation
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]).resolve(), sys.argv[2:] or DEFAULT_NAMES))
