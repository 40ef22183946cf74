#!/usr/bin/env python3
"""check_syntax.py BUILD JOBS - checks each C file of a configured build with that build's compiler and flags, but generates no code."""
import concurrent.futures
import json
import pathlib
import shlex
import subprocess
import sys


def compiles(command: str) -> bool:
    run = subprocess.run([*shlex.split(command), "-fsyntax-only"], stderr=subprocess.PIPE, text=True, check=False)
    print(run.stderr, end="", flush=True)
    return run.returncode == 0


def main(build: pathlib.Path, jobs: int) -> int:
    entries = json.loads((build / "compile_commands.json").read_text())
    commands = {entry["file"]: entry["command"] for entry in entries if not pathlib.Path(entry["file"]).is_relative_to(build)}
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        passed = sum(pool.map(compiles, commands.values()))
    print(f"{passed} of {len(commands)} files compile")
    return 0 if 0 < passed == len(commands) else 1


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]).resolve(), int(sys.argv[2])))
