#!/usr/bin/env python3
"""unused_cases.py - every function of a test script is used, so that no case is missing from the script's call of main.

The compiler reports the same mistake in a C test."""
import collections
import re

from _lint import ROOT, finish, must_accept, must_refuse


def unused_functions(scripts, users):
    uses = collections.Counter(word for source in users for word in re.findall(r"\w+", source))
    return [f"{path}: {name} never runs" for path, source in scripts.items()
            for name in re.findall(r"^def (\w+)", source, re.M) if uses[name] == 1]


EXAMPLE = "def first(): pass\n"
must_refuse(unused_functions({"example": EXAMPLE}, [EXAMPLE]), "a case that is not passed to main")
must_accept(unused_functions({"example": EXAMPLE}, [EXAMPLE, "main(first)"]), "a case that is passed to main")

sources = {path.relative_to(ROOT): path.read_text() for path in ROOT.glob("tests/**/*.py")}
tests = {path: source for path, source in sources.items() if path.parent.name in ("e2e", "interop", "nat", "sim")}
finish(unused_functions(tests, sources.values()), len(tests), "scripts")
