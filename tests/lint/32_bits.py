#!/usr/bin/env python3
"""32_bits.py - every file of the product compiles for i386 without warnings.

This finds size assertions that fail, and 64-bit values that are narrowed to size_t. `./dev cross i386` runs the code.
"""
import platform
import subprocess

from _lint import FOLDERS, finish, must_refuse, skip
from _unity import compiler_commands, findings_by_file

# The few library headers that Debian keeps in a folder for each architecture are the same for amd64 and i386.
OPTIONS = ["-m32", "-fsyntax-only", "-D_FILE_OFFSET_BITS=64", "-Wno-psabi", "-idirafter", "/usr/include/x86_64-linux-gnu"]


def errors_of(command, source=None):
    run = subprocess.run([*command, *OPTIONS], input=source, stderr=subprocess.PIPE, text=True, check=False)
    return ([line for line in run.stderr.splitlines() if "error" in line] or [run.stderr]) if run.returncode else []


if platform.machine() != "x86_64" or errors_of(["gcc", "-xc", "-"], "#include <stdio.h>\n"):
    skip("this check needs an amd64 machine with libc6-dev-i386")
must_refuse(errors_of(["gcc", "-xc", "-Werror=conversion", "-"], "unsigned long f(unsigned long long x) { return x; }"),
            "a narrowing conversion")

commands = {path: command for path, command in compiler_commands().items() if path.split("/")[0] in FOLDERS}
found = findings_by_file(lambda path, command: errors_of([*command, path]), commands)
finish(sorted({line for lines in found.values() for line in lines}), len(commands), "files")
