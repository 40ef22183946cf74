#!/usr/bin/env python3
"""banned.py - calls that have a safer form or belong to one module, and things that do not belong into a repository."""
import re

from _lint import code_only, files, finish, must_accept, must_refuse, text

BANNED = {
    "strcpy": "memcpy with a length", "strcat": "snprintf", "sprintf": "snprintf", "vsprintf": "vsnprintf",
    "strncpy": "memcpy and a terminator", "strncat": "snprintf", "stpcpy": "memcpy", "strtok": "gn_slice functions",
    "atoi": "gn_units or strtoul", "atol": "strtol", "atoll": "strtoll", "rand": "struct gn_rng",
    "srand": "struct gn_rng", "random": "struct gn_rng", "alloca": "an array with a limit", "gets": "fgets",
    "mktemp": "mkstemp", "tmpnam": "mkstemp",
    "system": "gn_os_child_start", "popen": "gn_os_child_start", "__builtin_prefetch": "gn_prefetch, which no compiler drops",
}
CALL = re.compile(r"(?<![\w.>])(" + "|".join(BANNED) + r")\s*\(")
TESTS_MAY = {"system", "popen"}  # a test may use the shell
OWNERS = {"__builtin_prefetch": "base/prefetch.h"}
# Each of these system calls has one module, which is the only place to audit. A row names the header to use, and the
# files that may make the call. Tests may make all of these calls.
CONFINED = {
    "fork": ("base/os_child.h", {"base/os_child.c"}),
    "openat2": ("base/os_beneath.h", {"base/os_beneath.c"}),
    "renameat2": ("base/os_rename.h", {"base/os_rename.c", "sim/world/system/volume.c"}),  # The simulator wraps it.
}
CONFINED_NAMES = "|".join(CONFINED)
CONFINED_CALL = re.compile(rf"(?<![\w.>])({CONFINED_NAMES})\s*\(|\b(?:SYS|__NR)_({CONFINED_NAMES})\b")
UNFINISHED = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")


def unconfined_calls(path, line):
    calls = [] if path.startswith("tests/") else [m.group(1) or m.group(2) for m in CONFINED_CALL.finditer(line)]
    return [call for call in calls if path not in CONFINED[call][1]]


def problems_in(path, source):
    problems = []
    for number, line in enumerate(code_only(source).splitlines(), 1):
        problems += [f"{path}:{number}: {m.group(1)}: use {BANNED[m.group(1)]}" for m in CALL.finditer(line)
                     if not (str(path).startswith("tests/") and m.group(1) in TESTS_MAY) and OWNERS.get(m.group(1)) != str(path)]
        problems += [f"{path}:{number}: {call}: use {CONFINED[call][0]}" for call in unconfined_calls(str(path), line)]
    for number, line in enumerate(source.splitlines(), 1):
        if UNFINISHED.search(line):
            problems.append(f"{path}:{number}: unfinished: {line.strip()}")
    return problems


for call in BANNED:
    must_refuse(problems_in("x.c", f"    {call}(a, b);"), call)
for call, (_, owners) in CONFINED.items():
    for use in (f"{call}(a, b);", f"syscall(SYS_{call}, a);", f"syscall(__NR_{call}, a);"):
        must_refuse(problems_in("x.c", use), f"{use} outside its module")
        must_accept([p for owner in owners for p in problems_in(owner, use)], f"{use} in its module")
must_refuse(problems_in("x.c", "/* TO" "DO: later */"), "unfinished work")
must_accept(problems_in("x.c", '/* strcpy(a, b) */ f("rand()"); my_rand(); rng->random(1);'), "comments and strings")

paths = files({".c", ".h"}, ["base", "overlay", "storage", "transport", "rpc", "node", "sim", "cli", "tests", "examples", "include"])
finish([p for path in paths for p in problems_in(path, text(path))], len(paths), "files")
