#!/usr/bin/env python3
"""c_reference.py - docs/reference/library matches the headers, and every exported function has a description and a man page.

The comments of the supported headers must also name only functions and types that those headers declare."""
import re
import sys

from _lint import ROOT, finish, must_accept, must_refuse

sys.path.insert(0, str(ROOT / "scripts"))
from header_parser import COMMENT, parse  # noqa: E402
from library_reference import IDENTIFIER, MARKDOWN, man_pages, markdown_pages, missing_descriptions, read_sources  # noqa: E402


def problems_of(sources):
    declared = set(IDENTIFIER.findall(COMMENT.sub("", "".join(sources.values()))))
    private = [f"{name}: a comment names {word}, which no supported header declares"
               for name, source in sources.items() for word in sorted(set(IDENTIFIER.findall(source)) - declared)
               if not any(other.startswith(word.rstrip("_") + "_") for other in declared)]
    return private + missing_descriptions([parse(name, source) for name, source in sources.items()])


def problems_after(comment):
    return problems_of({"x.h": f"/* x.h - an example. */\n\n{comment}\nGN_EXPORT void gn_run(void);\n"})


must_accept(problems_after("/* Runs. */"), "a function with a description")
must_refuse(problems_after(""), "a function without a description")
must_refuse(problems_after("/* ---- Running ---- */"), "a heading as a description")
must_refuse(problems_after("/* NOLINTBEGIN(misc) */"), "a linter directive as a description")
must_refuse(problems_after("/* Stops. */\nGN_EXPORT void gn_stop(void);"), "one description for two functions")
must_refuse(problems_after("/* Works like gn_private. */"), "a private name")

sources = read_sources()
exported = re.findall(r"^GN_EXPORT [^(]*?(\w+)\(", "".join(sources.values()), re.M)
problems = problems_of(sources)
if not problems:
    headers = [parse(name, source) for name, source in sources.items()]
    pages, manual = markdown_pages(headers), man_pages(headers)
    stored = {path.name: path.read_text(encoding="utf-8") for path in MARKDOWN.glob("*.md")}
    problems += [f"{MARKDOWN / name} is out of date. Run scripts/library_reference.py" for name in pages if pages[name] != stored.get(name)]
    problems += [f"{MARKDOWN / name} belongs to no header" for name in stored if name not in pages]
    problems += [f"{name} is missing from the reference" for name in exported
                 if f"{name}.3" not in manual or f"#{name})" not in pages["README.md"]]
finish(problems, len(exported), "functions")
