#!/usr/bin/env python3
"""coverage.py BUILD - prints the share of the lines in each folder of node/ that the last runs of `world` executed."""
import collections
import json
import pathlib
import subprocess
import sys

SERVICES = ("events", "files", "host", "limits", "spaces", "topics", "traversal")


def print_row(name: str, lines: list[bool]) -> None:
    print(f"{name:16} {sum(lines):6} of {len(lines):6} lines {100 * sum(lines) / max(len(lines), 1):5.1f}%")


def main() -> None:
    objects = pathlib.Path(sys.argv[1]) / "CMakeFiles" / "gn_node.dir" / "node"
    executed: dict[str, list[bool]] = collections.defaultdict(list)
    for notes in sorted(objects.rglob("*.gcno")):
        source = notes.relative_to(objects).with_suffix("")
        report = subprocess.run(["gcov", "--json-format", "--stdout", notes], capture_output=True, text=True, check=True)
        for file in json.loads(report.stdout)["files"]:
            if file["file"].endswith(f"node/{source}"):
                executed[source.parts[0]] += [line["count"] > 0 for line in file["lines"]]
    for folder, lines in executed.items():
        print_row(f"node/{folder}", lines)
    print_row("services", [line for folder in SERVICES for line in executed[folder]])
    print_row("all of node/", [line for lines in executed.values() for line in lines])


if __name__ == "__main__":
    main()
