#!/usr/bin/env python3
"""installed_headers.py - no further internal header is installed.

The installation follows the #include lines of the headers in cmake/deprecated_headers.txt, and every installed type is frozen. A new
#include in one of those headers would therefore freeze another header unnoticed. installed_headers.txt lists the released set."""
import pathlib
import subprocess
import tempfile

from _lint import ROOT, finish, must_accept, must_refuse, text

LIST = "tests/lint/installed_headers.txt"


def installed() -> set[str]:
    """Runs the script that the installation uses, and returns the paths that it writes."""
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["cmake", "-E", "env", "--unset=DESTDIR", "cmake", f"-DSOURCE={ROOT}", f"-DHEADERS={folder}", "-P",
                        ROOT / "cmake" / "write_deprecated_headers.cmake"], check=True, stdout=subprocess.DEVNULL)
        return {path.relative_to(folder).as_posix() for path in pathlib.Path(folder).rglob("*.h")}


def problems_of(found: set[str], released: set[str]) -> list[str]:
    added = [f"{path} would be installed. Remove its #include from the installed headers" for path in sorted(found - released)]
    return added + [f"{path} was released, but would no longer be installed" for path in sorted(released - found)]


must_accept(problems_of({"base/id.h"}, {"base/id.h"}), "the released set")
must_refuse(problems_of({"base/id.h", "node/loop/loop.h"}, {"base/id.h"}), "a new header")
must_refuse(problems_of(set(), {"base/id.h"}), "a missing header")

headers = installed()
finish(problems_of(headers, {line for line in text(LIST).splitlines() if not line.startswith("#")}), len(headers), "headers")
