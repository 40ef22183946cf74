#!/usr/bin/env python3
"""new_files.py - runs the standard linters on scripts and C tests that are not listed in exempt.txt.

- pyflakes checks Python.
- mypy checks Python that is not a test, and requires type annotations. Benchmarks are not tests.
- shellcheck checks shell scripts.
- clang-tidy checks the C files under tests/, through tidy.py.
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from _lint import BUILD, ROOT, SKIPPED, finish, must_accept, must_refuse, skip

EXEMPT = ROOT / "tests" / "lint" / "exempt.txt"
PYFLAKES = ["pyflakes3" if shutil.which("pyflakes3") else "pyflakes"]
MYPY = ["mypy", "--disallow-untyped-defs", "--ignore-missing-imports", "--follow-imports=silent", "--no-error-summary",
        "--scripts-are-modules", f"--cache-dir={BUILD / 'mypy-cache'}"]
SHELLCHECK = ["shellcheck", "--format=gcc", "--external-sources", "--source-path=SCRIPTDIR"]


def source_files() -> list[str]:
    """Returns every file of the project, without build output, hidden tool state and deliberately bad examples."""
    found = []
    for folder, folders, names in os.walk(ROOT):
        folders[:] = [f for f in folders if not re.fullmatch(r"build(-.*)?|obj-.*|\.(?!ci$).*|__pycache__|node_modules|fixtures|corpus", f)]
        found += [(pathlib.Path(folder) / name).relative_to(ROOT).as_posix() for name in names]
    return sorted(path for path in found if (ROOT / path).is_file())


def language_of(path: str) -> str:
    """Returns "python", "shell", "c" (for C tests only), or an empty string."""
    suffix = pathlib.PurePath(path).suffix
    if suffix:
        return {".py": "python", ".sh": "shell", ".c": "c" if path.startswith("tests/") else ""}.get(suffix, "")
    with open(ROOT / path, "rb") as f:
        first = f.readline(200)
    return "python" if re.match(rb"#!.*python", first) else "shell" if re.match(rb"#!.*\b(ba|da)?sh\b", first) else ""


def is_test(path: str) -> bool:
    return path.startswith("tests/") and not path.startswith("tests/bench/")


def findings(command: list[str], paths: list[str]) -> list[str]:
    if not paths:
        return []
    run = subprocess.run([*command, *paths], cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return [] if run.returncode == 0 else run.stdout.splitlines() or [f"{command[0]} exited with {run.returncode}"]


def type_errors(paths: list[str]) -> list[str]:
    """Runs mypy once for each folder, because scripts in different folders may have the same module name."""
    folders = sorted({os.path.dirname(path) for path in paths})
    return [line for folder in folders for line in findings(MYPY, [p for p in paths if os.path.dirname(p) == folder])]


def tidy_findings(paths: list[str]) -> list[str]:
    """tidy.py skips itself where clang-tidy 22 is not available, and prints why."""
    if not paths:
        return []
    run = subprocess.run([sys.executable, ROOT / "tests/lint/tidy.py", *paths], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if run.returncode == SKIPPED:
        print(run.stdout.replace("SKIPPED", "C tests were not checked"))
    return [] if run.returncode in (0, SKIPPED) else run.stdout.splitlines()


def check_the_linters() -> None:
    with tempfile.TemporaryDirectory() as folder:
        def example(name: str, content: str) -> list[str]:
            pathlib.Path(folder, name).write_text(content)
            return [os.path.join(folder, name)]

        must_refuse(findings(PYFLAKES, example("unused.py", "import os\n")), "an unused import")
        must_accept(findings(PYFLAKES, example("used.py", "import os\nprint(os.sep)\n")), "correct Python")
        must_refuse([line for line in type_errors(example("untyped.py", "def f(x):\n    return x\n")) if "annotation" in line],
                    "a function without annotations")
        must_refuse(findings(SHELLCHECK, example("unquoted.sh", "#!/bin/sh\nls $1\n")), "an unquoted variable")
        must_accept(findings(SHELLCHECK, example("quoted.sh", '#!/bin/sh\nls "$1"\n')), "a correct script")


def main() -> None:
    missing = [command[0] for command in (PYFLAKES, MYPY, SHELLCHECK) if not shutil.which(command[0])]
    if missing:
        skip(f"not installed: {', '.join(missing)}")
    check_the_linters()
    exempt = set(EXEMPT.read_text().splitlines())
    new: dict[str, list[str]] = {"python": [], "shell": [], "c": [], "": []}
    for path in source_files():
        if path not in exempt:
            new[language_of(path)].append(path)
    problems = findings(PYFLAKES, new["python"]) + type_errors([path for path in new["python"] if not is_test(path)])
    problems += findings(SHELLCHECK, new["shell"]) + tidy_findings(new["c"])
    finish(problems, len(new["python"]) + len(new["shell"]) + len(new["c"]), "files")


if __name__ == "__main__":
    main()
