#!/usr/bin/env python3
"""manual_site.py - the manual's site builds, has no broken link, and has the generated references in its search index."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from _lint import BUILD, ROOT, finish, must_accept, must_refuse, skip

sys.path.insert(0, str(ROOT / "scripts/manual"))
from links import link_problems

INDEXED = ["generated/commands.html#kv-put", "generated/python.html#spaceput", "docs/reference/library/tls.html#gn_tls_cert_make"]


def problems_of(site, html):
    (site / "a.html").write_text(f'<h1 id="top">Title</h1>{html}')
    return link_problems(site)


def main():
    if not shutil.which("mkdocs"):
        skip("not installed: mkdocs")
    with tempfile.TemporaryDirectory(prefix="gn-") as folder:
        site = pathlib.Path(folder)
        must_accept(problems_of(site, '<a href="a.html#top"></a><a href="https://example.org"></a>'), "correct links")
        must_refuse(problems_of(site, '<a href="b.html"></a>'), "a link to a missing page")
        must_refuse(problems_of(site, '<a href="a.html#end"></a>'), "a link to a missing anchor")
        must_refuse(problems_of(site, '<img src="https://example.org/a.png">'), "an image on another host")
        subprocess.run([sys.executable, ROOT / "scripts/manual/build.py", os.environ.get("GN_PROGRAM", BUILD / "ghostnet"), site], check=True)
        index = json.loads((site / "search/search_index.json").read_text())
    locations = {entry["location"] for entry in index["docs"]}
    finish([f"the search index lacks {name}" for name in INDEXED if name not in locations], len(locations), "sections")


if __name__ == "__main__":
    main()
