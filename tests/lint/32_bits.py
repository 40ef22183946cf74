#!/usr/bin/env python3
"""32_bits.py - every file of the product compiles for i386 without warnings.

This finds size assertions that fail, and 64-bit values that are narrowed to size_t. `./dev cross i386` runs the code.
"""
import concurrent.futures
import json
import os
import pathlib
import platform
import shlex
import subprocess

from _lint import BUILD, FOLDERS, ROOT, finish, must_refuse, skip

# The few library headers that Debian keeps in a folder for each architecture are the same for amd64 and i386.
OPTIONS = ["-m32", "-fsyntax-only", "-D_FILE_OFFSET_BITS=64", "-Wno-psabi", "-idirafter", "/usr/include/x86_64-linux-gnu"]


def errors_of(command, source=None):
    run = subprocess.run([*command, *OPTIONS], input=source, stderr=subprocess.PIPE, text=True, check=False)
    return ([line for line in run.stderr.splitlines() if "error" in line] or [run.stderr]) if run.returncode else []


def command_of(entry):
    words = shlex.split(entry["command"])
    del words[words.index("-o"):words.index("-o") + 2]
    return words


if platform.machine() != "x86_64" or errors_of(["gcc", "-xc", "-"], "#include <stdio.h>\n"):
    skip("this check needs an amd64 machine with libc6-dev-i386")
must_refuse(errors_of(["gcc", "-xc", "-Werror=conversion", "-"], "unsigned long f(unsigned long long x) { return x; }"),
            "a narrowing conversion")

commands = {entry["file"]: command_of(entry) for entry in json.loads((BUILD / "compile_commands.json").read_text())
            if any(pathlib.Path(entry["file"]).is_relative_to(ROOT / folder) for folder in FOLDERS)}
with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("GN_JOBS", os.cpu_count()))) as pool:
    finish(sorted({line for lines in pool.map(errors_of, commands.values()) for line in lines}), len(commands), "files")
