#!/usr/bin/env python3
"""reference.py [--check] - writes the tables of routes, settings and metrics in docs/reference from the program's own texts.

With --check, the script writes nothing, and fails if a table is outdated. It always fails if the text of api.md names an unknown route.
GN_PROGRAM defaults to build/dev/ghostnet."""
import difflib
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests/e2e"))
from libswarm import Node, Swarm, check, run, wait_for  # noqa: E402

PAGES = ROOT / "docs/reference"
TABLE = re.compile(r"(?<=<!-- scripts/reference.py writes this table. -->\n\n)(?:\|.*\n)+")
SETTING = re.compile(r"^\.B (\S+) = .*\n(.*)\.\n(?:Default: (.*)\.\n)?(?:Option: (.*)\.\n)?", re.M)


def routes(node: Node) -> list[list[str]]:
    paths = node.json("GET", "/openapi.json")["paths"]
    return [["Route", "Purpose"]] + [[f"{method.upper()} {path}", operation["summary"].split(". ")[0]]
                                     for path in paths for method, operation in paths[path].items()]


def settings() -> list[list[str]]:
    """Reads the man page, because no other output has the option of each setting."""
    page = run("help", "--man", "config.ini").stdout.decode().replace("\\-", "-").replace("\\(aq", "'")
    rows = [["Setting", "Option", "Default", "Description"]]
    for section in page.split(".SS [")[1:]:
        for name, text, default, option in SETTING.findall(section):
            text, repeatable, _ = text.partition("; can be repeated")
            key = f"`{section.partition(']')[0]}.{name}`{' *' if repeatable else ''}"
            rows.append([key, option and f"`{option}`", default and f"`{default}`", text])
    check(len(rows) - 1 == len(re.findall(r"^\.B \S+ = ", page, re.M)), "the man page has a setting in an unexpected form")
    return rows


def metrics(node: Node, member: Node) -> list[list[str]]:
    """Creates a space first, because some metrics exist only for the members of a space."""
    space = node.json("POST", "/v1/spaces", {})["id"]
    member.json("POST", "/v1/spaces", {"ticket": node.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]})
    wait_for("the first sync", lambda: b"member_last_contact_seconds{" in node.ask("GET", "/metrics")[2])
    page = node.ask("GET", "/metrics")[2].decode()
    rows = [["Metric", "Meaning"]]
    for name, text, kind, sample in sorted(re.findall(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)", page, re.M)):
        labels = ",".join(label for label in re.findall(r'[{,](\w+)="', sample) if label != "le")
        rows.append([f"`{name}{labels and '{' + labels + '}'}`", f"{text} A histogram." if kind == "histogram" else text])
    return rows


def markdown(rows: list[list[str]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in [rows[0], ["---"] * len(rows[0]), *rows[1:]])


def main() -> None:
    if sys.argv[1:] not in ([], ["--check"]):
        sys.exit(__doc__)
    with Swarm() as swarm:
        node, member = swarm.start(2)
        tables = {"api.md": routes(node), "configuration.md": settings(), "metrics-and-logs.md": metrics(node, member)}
    named = re.findall(r"\b[A-Z]{3,} /[\w/{}.-]*", (PAGES / "api.md").read_text(encoding="utf-8").split("## All routes")[0])
    problems = [f"api.md: no route {route}\n" for route in named if route not in (row[0] for row in tables["api.md"])]
    for name, rows in tables.items():
        path = PAGES / name
        old = path.read_text(encoding="utf-8")
        before, after = TABLE.split(old)
        new = before + markdown(rows) + after
        if sys.argv[1:]:
            problems += difflib.unified_diff(old.splitlines(True), new.splitlines(True), name, "after scripts/reference.py", n=0)
        elif new != old:
            path.write_text(new, encoding="utf-8")
    if problems:
        sys.exit("".join(problems) + "The reference differs from the program.")


if __name__ == "__main__":
    main()
