#!/usr/bin/env python3
"""What README.md, the guides, and the pages for operators and look-up tell people to type, typed: the blocks marked
`sh` of a page.

A page that starts no node finds one on the default data folder, and a second one in its network. Nodes listen on loopback.
"""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable

from libswarm import PATIENCE, PROGRAM, SANITIZED, check, extended, main

SOURCE = pathlib.Path(os.environ.get("GN_SOURCE_DIR", "."))
NODES = """ghostnet run -q --data-dir other --listen 127.0.0.1:0 &
ghostnet run -q --listen 127.0.0.1:0 --bootstrap $(ghostnet id --data-dir other | head -n 1) &
ghostnet id
"""
HEAD = """set -eE -o pipefail
trap 'kill $(jobs -p) 2>/dev/null || :; wait' EXIT
trap 'echo "fails: $BASH_COMMAND" >&2' ERR
"""


def blocks_of(page: pathlib.Path) -> str:
    return "\n".join(re.findall(r"^```sh\n(.*?)^```", page.read_text(encoding="utf-8"), re.S | re.M))


def script_of(blocks: str, home: str) -> str:
    """Folders below /tmp are ours, ports are free ones."""
    blocks = re.sub(r"/tmp/(?=\w)", f"{home}/", blocks)
    own = re.search(r"^ghostnet run\b", blocks, re.M)
    blocks = re.sub(r"^ghostnet run (?!.*--listen)", "ghostnet run --listen 127.0.0.1:0 ", blocks, flags=re.M)
    return HEAD + ("" if own else NODES) + blocks


def type_page(page: pathlib.Path, before: str = "") -> str:
    if SANITIZED:
        return "SKIPPED: the plain build types them, and other tests do the same things under sanitizers"
    if not shutil.which("jq"):
        return "SKIPPED: jq is missing (apt install jq)"
    with tempfile.TemporaryDirectory(prefix="gn-", ignore_cleanup_errors=True) as home:
        shutil.copy(SOURCE / "README.md", home)
        os.mkdir(os.path.join(home, "bin"))
        os.symlink(os.path.abspath(PROGRAM), os.path.join(home, "bin", "ghostnet"))
        script, log = script_of(before + blocks_of(page), home), os.path.join(home, "log")
        with open(log, "w") as file:
            env = {"HOME": home, "PATH": f"{home}/bin:{os.environ['PATH']}"}
            done = subprocess.run(["bash", "-c", script], cwd=home, env=env, stdin=subprocess.DEVNULL, stdout=file,
                                  stderr=file, timeout=60 * PATIENCE)
        said = pathlib.Path(log).read_text(errors="replace")
        check(done.returncode == 0, f"{page.name} ends with {done.returncode}: {said[-1500:]}")
        return f"{len(script.splitlines())} lines"


@extended
def the_readme_works_twice_beside_a_running_node() -> str:
    """The blocks for two machines leave a node on the default data folder."""
    page = SOURCE / "README.md"
    return type_page(page, "ghostnet run -q &\nghostnet id\n" + blocks_of(page))


def test_of(page: pathlib.Path) -> Callable[[], str]:
    def run() -> str:
        return type_page(page)
    run.__name__ = f"the_commands_of_{page.stem.lower().replace('-', '_')}_work"
    return extended(run) if page.stem == "simulator" else run


if __name__ == "__main__":
    folders = ("guides", "recipes", "operate", "reference")
    found = [SOURCE / "README.md", *(page for name in folders for page in sorted(SOURCE.glob(f"docs/{name}/*.md")))]
    pages = list(filter(blocks_of, found))
    check(len(pages) > 5, f"only {len(pages)} pages have commands")
    main(*map(test_of, pages), the_readme_works_twice_beside_a_running_node)
