#!/usr/bin/env python3
"""tidy.py [PATH...] - clang-tidy 22 over our folders, in parallel; files that passed are not checked again.

A file that passed is remembered in BUILD/tidy-cache under the hash of everything that could change the answer: the file,
all our headers that it reaches, its compile command and .clang-tidy.

GN_TIDY_SINCE names a commit in which every file has passed, and CI sets it to the last release. Then only the files that
differ from that commit are checked, and one file for each changed header. `./dev lint` checks all files.

The analyzer follows a function's paths until it has seen so many states: 225,000 with GN_TIDY_DEEP, as `./dev lint` sets it,
else 10,000, which takes a tenth of the time and finds what lies a few branches deep."""
import functools
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

from _lint import BUILD, FOLDERS, ROOT, finish, must_accept, must_refuse, output_of, skip, text
from _unity import check_joined, compiler_commands, findings_by_file

if shutil.which("clang-tidy-22") is None:
    skip("clang-tidy-22 is not installed, so our files are not checked by it")

if sys.argv[1:] == ["--list"]:  # tests/runner checks each folder as a separate test.
    print(json.dumps({folder: [] for folder in FOLDERS}))
    sys.exit(0)

CACHE = BUILD / "tidy-cache"
DEPTH = [] if os.environ.get("GN_TIDY_DEEP") else ["-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000"]
SELF = pathlib.Path(__file__).read_bytes()


@functools.cache
def includes_of(path: str) -> list[str]:
    return [name or f"include/{public}" for name, public in re.findall(r'^\s*#\s*include\s*(?:"([^"]+)"|<(ghostnet/[^>]+)>)', text(path), re.M)]


def reached(path, seen):
    """The file and all our headers that it includes, in order."""
    if path in seen or not (ROOT / path).is_file():
        return
    seen.append(path)
    for name in includes_of(path):
        reached(name, seen)


def fingerprint(path, command):
    digest = hashlib.sha256(SELF + (ROOT / ".clang-tidy").read_bytes() + f"{command}{DEPTH}".encode())
    seen = []
    reached(path, seen)
    for name in seen:
        digest.update(name.encode() + b"\0" + (ROOT / name).read_bytes())
    return digest.hexdigest()


def changed_since(commit: str) -> set[str]:
    git = ["git", "-C", ROOT]
    return {*output_of(*git, "diff", "--name-only", commit).splitlines(), *output_of(*git, "ls-files", "--others", "--exclude-standard").splitlines()}


def covering(changed: set[str], paths: list[str]) -> set[str]:
    """Returns the files among `paths` that must be checked so that clang-tidy reads every changed file."""
    if ".clang-tidy" in changed:
        return set(paths)
    chosen, unread = set(), set(changed)
    for path in sorted(paths, key=lambda path: path not in changed):
        seen: list[str] = []
        reached(path, seen)
        if unread.intersection(seen):
            chosen.add(path)
            unread.difference_update(seen)
    return chosen


def is_constant_product(finding):
    """A widening of a constant such as MAX (64U * 1024U): the compiler would tell if it overflowed."""
    match = re.match(r"(\S+?):(\d+):(\d+): .*implicit-widening-of-multiplication", finding)
    if not match:
        return False
    line = text(match.group(1)).splitlines()[int(match.group(2)) - 1]
    return re.match(r"(\w+ \+ )?[A-Z][A-Z0-9_]*\b(?!\s*\()|[A-Z][A-Z0-9_]*\(\d+\)", line[int(match.group(3)) - 1:]) is not None


def tidy(path, command):
    run = subprocess.run(["clang-tidy-22", "--quiet", "--config-file=.clang-tidy", path, "--", *command[1:], *DEPTH], cwd=ROOT,
                         stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    lines = []
    for line in run.stdout.splitlines():
        if re.search(r": (error|warning): ", line):
            lines.append(line.replace(f"{ROOT}/", ""))
        elif lines and "(threshold" in line:  # says which limit of a function's size it was
            lines[-1] += line.split("note:")[1]
    lines, some = [line for line in lines if not is_constant_product(line)], bool(lines)
    if run.returncode != 0 and not some:
        lines = [f"{path}: clang-tidy failed: {run.stderr.strip()[-300:]}"]
    return lines


UNTIDY = "tests/lint/fixtures/untidy.c"
for lines in tidy(UNTIDY, ["cc", "-std=c23"]), check_joined(tidy, [UNTIDY], ["cc", "-std=c23"]):
    for name in "function-size", "identifier-naming", "DivideZero":
        must_refuse([line for line in lines if name in line], f"a file that fails the check {name}")

must_refuse(covering({"base/heap.c"}, ["base/heap.c"]), "a changed file without a check")
must_refuse(covering({"base/heap.h"}, ["base/heap.c"]), "a changed header without a check")
must_accept(sorted(covering({"base/heap.c"}, ["base/hash.c"])), "an unchanged file")

CACHE.mkdir(parents=True, exist_ok=True)
commands = compiler_commands()
entries = {}
for path, command in commands.items():
    chosen = not sys.argv[1:] or any(path.startswith(arg) for arg in sys.argv[1:])
    named = path in sys.argv[1:]  # new_files.py names tests
    if (named or path.split("/")[0] in FOLDERS) and chosen:
        entries[path] = CACHE / fingerprint(path, command)
since = os.environ.get("GN_TIDY_SINCE")
due = covering(changed_since(since), list(entries)) if since else set(entries)
found = findings_by_file(tidy, {path: commands[path] for path, known in entries.items() if path in due and not known.exists()})
for path, problems in found.items():
    if not problems:
        entries[path].touch()
finish(sorted({problem for problems in found.values() for problem in problems}), len(entries), "files")
