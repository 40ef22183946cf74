"""No client publishes a folder through a node before 0.9.0, which would include the folder's credentials.

usage: credentials.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed --all` builds the old ones.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python"))
import ghostnet  # noqa: E402 - the path comes first
import javascript  # noqa: E402
import libswarm  # noqa: E402
from libswarm import Node, Swarm, check, main  # noqa: E402
from releases import make  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
SHARE_IN_JAVASCRIPT = """
    import { Client } from "ghostnet";
    const [dataDir, folder] = process.argv.slice(1);
    await new Client({ dataDir }).share(folder).catch((error) => console.log(error.message));"""


def error_of_command(node: Node, folder: pathlib.Path, *options: str) -> str:
    done = node.cli("share", folder, *options)
    return done.stderr.decode() if done.returncode == 1 else ""


def error_of_python(node: Node, folder: pathlib.Path) -> str:
    try:
        ghostnet.Client(node.dir).share(folder)
    except ghostnet.Invalid as error:
        return str(error)
    return ""


def error_of_javascript(node: Node, folder: pathlib.Path) -> str:
    javascript.npm_pack_builds_the_package_with_strict_types()
    return str(javascript.run("node", "--input-type=module", "--eval", SHARE_IN_JAVASCRIPT, node.dir, str(folder), cwd=javascript.APP))


def each_client_advises_a_restart_and_nothing_is_published() -> str | None:
    with Swarm() as swarm:
        libswarm.PROGRAM = OLD
        old = swarm.start(1)[0]
        libswarm.PROGRAM = NEW
        if tuple(map(int, old.json("GET", "/v1/node")["version"].split(".")[:2])) >= (0, 9):
            return "SKIPPED: the old program omits credentials"
        folder = make(pathlib.Path(swarm.dir, "project"), {"main.c": b"code", ".env": b"secret"})
        errors = {"share": error_of_command(old, folder), "share --copy": error_of_command(old, folder, "--copy"),
                  "Python": error_of_python(old, folder), "JavaScript": error_of_javascript(old, folder)}
        published = old.json("GET", "/v1/files")["files"]
        check(not published, f"the node has published {published}")
        check(all("Restart the node" in error for error in errors.values()), str(errors))
    return None


if __name__ == "__main__":
    main(each_client_advises_a_restart_and_nothing_is_published)
