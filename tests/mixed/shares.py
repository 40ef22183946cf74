"""An earlier release and this release apply each other's patches, and the earlier node never shares an excluded file.

usage: shares.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import json
import os
import pathlib
import subprocess

from contents import NEW, OLD, start_node, version  # This import takes OLD_PROGRAM, and adds tests/e2e to the path.
from libswarm import Node, Swarm, check, main
from releases import differences, make
from updates import outcome, start


def old_and_new_nodes_apply_each_others_patches_with_renamed_files() -> None:
    with Swarm() as swarm:
        nodes = [start_node(swarm, program) for program in (NEW, OLD)]
        for source, node in nodes, nodes[::-1]:
            link = ""
            for number in 1, 2:
                files = version(number + 2 * source.index)
                top = make(pathlib.Path(f"{source.dir}-v{number}"), files | {f"app-{number}/text": files["text"][::-1], "twin": files["photo"]})
                link = source.json("POST", "/v1/files", {"path": str(top), **({"since": link} if link and knows_since(source) else {})})["link"]
                check(outcome(node, start(node, link, f"{node.dir}-copy", overwrite=True)) == "done", f"node {node.index} has failed")
                check(all(line.startswith(b"Only in " + os.fsencode(f"{node.dir}-copy")) for line in differences(top, f"{node.dir}-copy").splitlines()),
                      f"version {number} differs on node {node.index}")
            check("&patch=" in link or not knows_since(source), f"the link has no patch: {link}")


def knows_since(node: Node) -> bool:
    return '"since"' in json.dumps(node.json("GET", "/openapi.json")["paths"]["/v1/files"])


def an_old_node_never_ignores_a_pattern_to_exclude() -> None:
    with Swarm() as swarm:
        old = start_node(swarm, OLD)
        top = make(pathlib.Path(swarm.dir, "site"), {"page": b"page", ".env": b"secret"})
        for options in [], ["--copy"], ["--copy", "--since", "ghost:" + "b" * 51 + "a"]:
            done = subprocess.run([NEW, "--data-dir", old.dir, "share", top, "--exclude", ".env", *options], capture_output=True, check=False)
            sizes = [file["size"] for file in old.json("GET", "/v1/files")["files"]]
            check(set(sizes) <= {4} and (done.returncode != 0 or sizes == [4]), f"{options}: {done.stderr!r}, {sizes}")


if __name__ == "__main__":
    main(old_and_new_nodes_apply_each_others_patches_with_renamed_files, an_old_node_never_ignores_a_pattern_to_exclude)
