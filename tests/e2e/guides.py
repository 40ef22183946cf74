#!/usr/bin/env python3
"""What README.md, the guides, and the pages for operators and look-up tell people to type, typed: the blocks marked
`sh` of a page.

Each page must start its own nodes, which then listen on loopback.
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable

from libswarm import PATIENCE, PROGRAM, SANITIZED, check, extended, main

SOURCE = pathlib.Path(os.environ.get("GN_SOURCE_DIR", "."))
HEAD = """set -eE -o pipefail
trap 'kill $(jobs -p) 2>/dev/null || :; wait' EXIT
trap 'echo "fails: $BASH_COMMAND" >&2' ERR
"""


def blocks_of(page: pathlib.Path) -> str:
    return "\n".join(re.findall(r"^```sh\n(.*?)^```", page.read_text(encoding="utf-8"), re.S | re.M))


def script_of(blocks: str, home: str) -> str:
    """Folders below /tmp are ours, ports are free ones."""
    blocks = re.sub(r"/tmp/(?=\w)", f"{home}/", blocks)
    blocks = re.sub(r"^ghostnet run (?!.*--listen)", "ghostnet run --listen 127.0.0.1:0 ", blocks, flags=re.M)
    return HEAD + blocks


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


def a_python_peer_needs_only_the_path_of_the_readme() -> str:
    folder = pathlib.Path(PROGRAM).resolve().parent
    if SANITIZED or not (folder / "libghostnet.so.1").exists():
        return "SKIPPED: this build has no library that Python can load"
    with tempfile.TemporaryDirectory(prefix="gn-") as home:
        env = {"HOME": home, "PATH": f"{folder}:{os.environ['PATH']}", "PYTHONPATH": str(SOURCE.resolve() / "bindings/python")}
        program = "import ghostnet; ghostnet.Peer('data', listen='127.0.0.1:0').close()"
        done = subprocess.run([sys.executable, "-B", "-c", program], cwd=home, env=env, capture_output=True, timeout=60 * PATIENCE)
        check(done.returncode == 0, done)
    return ""


def the_demo_builds_what_the_guides_use() -> str:
    folder = pathlib.Path(PROGRAM).resolve().parent
    if not (folder / "build.ninja").exists():
        return "SKIPPED: the program is not in a build folder"
    check("build release demo\n" in (SOURCE / "dev").read_text(), "./dev demo builds another target")
    rule = re.search(r"^build demo: phony (.*)", (folder / "build.ninja").read_text(), re.M)
    used = [path for path in ("ghostnet", "libexec/ghostnet/ghostnet-world", "libghostnet.so") if (folder / path).exists()]
    check(rule and set(used) <= set(rule[1].split()), f"the target demo lacks some of {used}")
    return ""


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
    main(*map(test_of, pages), the_readme_works_twice_beside_a_running_node, a_python_peer_needs_only_the_path_of_the_readme,
         the_demo_builds_what_the_guides_use)
