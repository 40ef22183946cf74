#!/usr/bin/env python3
"""figures.py - each simulated figure of the documents is a row of `./dev sim-tables`, which repeats it over ten seeds."""
import os
import re
import subprocess
import sys

from _lint import ROOT, finish, must_accept, must_refuse, text

PAGE = "docs/design/measurements.md"


def rows(*options: str) -> set[str]:
    out = subprocess.run([sys.executable, ROOT / "tests/bench/sim_tables.py", "--names", *options], capture_output=True, text=True, check=True,
                         env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"}).stdout
    return set(out.splitlines())


def figures_in(page: str) -> tuple[dict[str, tuple[str, bool]], list[str]]:
    """By name of a row: the figure, and whether its table says --big. Tables whose head begins with "simulated" count."""
    found, problems, head = {}, [], ""
    for line in page.split("\n"):
        if not line.startswith("| "):
            head = ""
            continue
        head = head or line
        if line == head or line.startswith("| ---") or not head.startswith("| simulated"):
            continue
        columns = line.strip("| ").split(" | ")
        if len(columns) != 3 or ";" in line:
            problems.append(f"{PAGE}: expected an experiment, one figure and its value: {line}")
        else:
            found[f"{columns[0]}: {columns[1]}"] = (columns[2], "--big" in head)
    return found, problems


def problems_of(page: str, known: set[str], big: set[str]) -> list[str]:
    found, problems = figures_in(page)
    problems += [f"{PAGE}: '{name}' has no figure" for name, (value, _) in found.items() if not re.search(r"\d", value)]
    return problems + [f"{PAGE}: '{name}' is no row of ./dev sim-tables{' --big' if is_big else ''}" for name, (_, is_big) in found.items()
                       if name not in (big if is_big else known)]


def main() -> None:
    known = rows()
    big = rows("--big") - known
    head = "| simulated experiment | figure | range |\n| --- | --- | --- |\n"
    some = sorted(known)[0].replace(": ", " | ")
    must_accept(problems_of(f"{head}| {some} | 1 to 2 |\n", known, big), "a figure of the tables")
    must_refuse(problems_of(f"{head}| 7 nodes | luck | 1 |\n", known, big), "a figure that no row repeats")
    must_refuse(problems_of(f"{head}| {some}; luck | 1 |\n", known, big), "two names for one figure")
    must_refuse(problems_of(f"{head}| {sorted(big)[0].replace(': ', ' | ')} | 1 |\n", known, big), "a figure of --big among the others")
    found, problems = figures_in(text(PAGE))
    finish(problems_of(text(PAGE), known, big), len(found), "figures")


if __name__ == "__main__":
    main()
