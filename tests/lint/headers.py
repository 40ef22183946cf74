#!/usr/bin/env python3
"""headers.py - each header compiles alone, begins with its path, and has the right guard.

A public one, of include/, compiles alone as strict C99, C11, C23 and C++, without any other folder."""
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import tempfile

from _lint import BUILD, ROOT, files, finish, is_system, must_accept, must_refuse, text


def form_problems(path, source):
    problems = []
    if not source.startswith(f"/* {path} - "):
        problems.append(f"{path}:1: begins with '/* {path} - ' and one sentence")
    parts = re.sub(r"\W", "_", path).upper()
    guards = {f"GN_{parts}", "GN_" + re.sub(r"\W", "_", "/".join(path.split("/")[-2:])).upper()}
    match = re.search(r"^#ifndef (\w+)\n#define (\w+)$", source, re.M)
    if not match or match.group(1) not in guards or match.group(2) != match.group(1):
        problems.append(f"{path}: the include guard is GN_{parts}")
    return problems


def include_options():
    """The folders of other people's headers, as the build found them."""
    database = BUILD / "compile_commands.json"
    found = set()
    if database.exists():
        for entry in json.loads(database.read_text()):
            found |= set(re.findall(r"-(?:isystem|I)\s*(\S+)", entry["command"]))
    return [option for folder in sorted(found) for option in ("-isystem", folder)]


def compile_problems(path, options):
    gnu = ["-D_GNU_SOURCE"] if is_system(path) or path.startswith(("node/", "cli/", "sim/world/", "tests/")) else []
    with tempfile.TemporaryDirectory() as folder:
        alone = pathlib.Path(folder) / "alone.c"
        alone.write_text(f'#include "{path}"\n#include "{path}"\nextern int gn_lint_unused;\n')
        run = subprocess.run(["gcc", "-std=c23", "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-fsyntax-only", "-I",
                              ROOT, *options, *gnu, alone], stderr=subprocess.PIPE, text=True)
    return [] if run.returncode == 0 else [f"{path}: does not compile alone:\n{run.stderr[:600]}"]


def is_compiled_alone(path):
    """The build has already compiled a header alone if the header is the first code of its own C file."""
    source = path[:-1] + "c"
    return (not path.startswith(("tests/", "examples/")) and (ROOT / source).exists()
            and text(source).partition("*/")[2].lstrip().startswith(f'#include "{path}"') and text(path).endswith("#endif\n"))


def public_problems(path):
    """As a program outside of the tree sees it."""
    problems = []
    for language, compiler in {"c99": "gcc", "c11": "gcc", "c23": "gcc", "c++11": "g++", "c++23": "g++"}.items():
        run = subprocess.run([compiler, f"-std={language}", "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-fsyntax-only",
                              "-I", ROOT / "include", "-x", "c++" if "+" in language else "c", "-"],
                             input=f"#include <{path.removeprefix('include/')}>\nint main(void);\n", cwd="/",
                             stderr=subprocess.PIPE, text=True)
        problems += [] if run.returncode == 0 else [f"{path}: does not compile alone as {language}:\n{run.stderr[:600]}"]
    return problems


good = "/* base/x.h - one sentence. */\n#ifndef GN_BASE_X_H\n#define GN_BASE_X_H\n#endif\n"
must_accept(form_problems("base/x.h", good), "a good header")
must_refuse(form_problems("base/y.h", good), "a header with another path and guard")
must_refuse(compile_problems("tests/lint/fixtures/not_alone.h", []), "a header that needs another before it")

must_refuse(public_problems("include/uv.hpp"), "a public header that is not there")

public = [p.as_posix() for p in files({".h"}, ["include"])]
paths = [p.as_posix() for p in files({".h"}) + files({".h"}, ["tests/support", "examples"])] + public
problems = [problem for path in paths for problem in form_problems(path, text(path))]
options = include_options()
with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("GN_JOBS", os.cpu_count() or 1))) as pool:
    for found in pool.map(lambda path: compile_problems(path, options), [path for path in paths if not is_compiled_alone(path)]):
        problems += found
    for found in pool.map(public_problems, public):
        problems += found
finish(problems, len(paths), "headers")
