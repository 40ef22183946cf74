#!/usr/bin/env python3
"""reverts.py BUILD [NAME...] - checks that the whole-node simulator finds known bugs.

Each patch in reverts/ undoes one fix. The script compiles patched copies of the source files, links them into a copy of
the simulator, sweeps seeds until one fails only with the patch, and shrinks its plan. That plan is saved beside the patch,
unless the saved plan still finds the bug. With --saved, the script only replays the saved plans, each with up to ten
consecutive seeds. A patch without a plan beside it belongs to the plan of the same name in plans/."""
import argparse
import json
import pathlib
import re
import resource
import shlex
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CPU_SECONDS_MAX = 600
BATCH = 50
SEEDS = 10


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def output_of(*command: object) -> str:
    return subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True, check=False).stdout


def compile_patched(build: pathlib.Path, diff: str, folder: pathlib.Path) -> pathlib.Path:
    source = re.findall(r"^\+\+\+ b/(\S+)", diff, re.M)[0]
    copy = folder / source.replace("/", "-")
    subprocess.run(["patch", "--quiet", "-o", copy, ROOT / source], input=diff, text=True, check=True)
    commands = json.loads((build / "compile_commands.json").read_text())
    words = shlex.split(next(c["command"] for c in commands if c["file"] == str(ROOT / source)))
    subprocess.run([*words[:words.index("-o")], "-w", "-c", copy, "-o", copy.with_suffix(".o")], cwd=build, check=True)
    return copy.with_suffix(".o")


def build_patched(build: pathlib.Path, patch: pathlib.Path, folder: pathlib.Path, target: str = "world") -> pathlib.Path:
    objects = [compile_patched(build, diff, folder) for diff in re.split(r"^(?=--- a/)", patch.read_text(), flags=re.M)[1:]]
    program = folder / target
    link = shlex.split(output_of("ninja", "-C", build, "-t", "commands", target).splitlines()[-1].split("&&")[1])
    at = link.index("-o")
    subprocess.run([*link[:at], *objects, "-o", program, *link[at + 2:]], cwd=build, check=True)
    return program


def find_failing_seed(patched: pathlib.Path, original: pathlib.Path, seed: int, options: list[str]) -> int | None:
    deadline = cpu_seconds() + CPU_SECONDS_MAX
    while cpu_seconds() < deadline:
        failed = re.search(r"^seed (\d+): FAILED", output_of(patched, "sweep", *options, "--first", f"{seed}-{seed + BATCH - 1}"), re.M)
        if failed and "FAILED" not in output_of(original, "replay", *options, failed[1]):
            return int(failed[1])
        seed = int(failed[1]) + 1 if failed else seed + BATCH
    return None


def plan_of(patch: pathlib.Path) -> pathlib.Path:
    elsewhere = HERE / "plans" / f"{patch.stem}.plan"
    return elsewhere if elsewhere.exists() else patch.with_suffix(".plan")


def fault_of_plan(plan: pathlib.Path, patched: pathlib.Path, original: pathlib.Path) -> str:
    """Returns an empty string if one of the plan's seeds violates the invariant in its first line, and does so only with the patch."""
    invariant = re.match(r"# ([\w-]+):", plan.read_text()) if plan.exists() else None
    if not invariant:
        return "the plan is missing, or its first line does not name an invariant"
    output = output_of(patched, "replay", "--first", "--seeds", SEEDS, plan)
    if f"\n  {invariant[1]}:" not in output:
        return f"none of {SEEDS} seeds violates the invariant {invariant[1]} first with the patch"
    seeds = len(re.findall(r"^seed \d+: ", output, re.M))
    passed = output_of(original, "replay", "--seeds", seeds, plan).count(": passed after")
    return "" if passed == seeds else "the plan also fails without the patch"


def check_saved(build: pathlib.Path, patch: pathlib.Path) -> bool:
    with tempfile.TemporaryDirectory() as name:
        fault = fault_of_plan(plan_of(patch), build_patched(build, patch, pathlib.Path(name)), build / "world")
    if fault:
        print(f"{patch.stem}: {fault}. `./dev world reverts {patch.stem}` searches for a new plan.", flush=True)
    else:
        print(f"{patch.stem}: found by the saved plan", flush=True)
    return not fault


def check(build: pathlib.Path, patch: pathlib.Path, first_seed: int) -> bool:
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        patched = build_patched(build, patch, folder)
        started = cpu_seconds()
        options = [f"--{kind}" for kind in ("rekey", "fleet", "history", "disks", "queue") if patch.stem.startswith(f"{kind}-")]
        seed = find_failing_seed(patched, build / "world", first_seed, options)
        if seed is None:
            print(f"{patch.stem}: NOT FOUND within {CPU_SECONDS_MAX} CPU s", flush=True)
            return False
        print(f"{patch.stem}: found by seed {seed} after {cpu_seconds() - started:.0f} CPU s", flush=True)
        (folder / "plan").write_text(output_of(patched, "shrink", *options, seed))
        print((folder / "plan").read_text(), flush=True)
        if fault := fault_of_plan(folder / "plan", patched, build / "world"):
            print(f"{patch.stem}: {fault}", flush=True)
            return False
        if fault_of_plan(plan_of(patch), patched, build / "world"):
            plan_of(patch).write_text((folder / "plan").read_text())
        return True


def main() -> int:
    parser = argparse.ArgumentParser(description="Checks that the whole-node simulator finds known bugs.")
    parser.add_argument("build", type=pathlib.Path, help="the build folder")
    parser.add_argument("names", nargs="*", help="the patches to try; the default is all of them")
    parser.add_argument("--seed", type=int, default=1, help="the first seed of each sweep")
    parser.add_argument("--saved", action="store_true", help="replay the saved plans instead of sweeping seeds")
    args = parser.parse_intermixed_args()
    patches = [HERE / "reverts" / f"{name}.patch" for name in args.names] or sorted((HERE / "reverts").glob("*.patch"))
    build = args.build.resolve()
    return 0 if all([check_saved(build, patch) if args.saved else check(build, patch, args.seed) for patch in patches]) else 1


if __name__ == "__main__":
    sys.exit(main())
