"""Nodes of the last release and of this release exchange compressible, sparse and shifted files, and compressible keys, in both directions.

usage: contents.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import random
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from folders import Member, say  # noqa: E402
from libswarm import Node, Swarm, check, main, wait_for  # noqa: E402
from releases import differences, make  # noqa: E402
from spaces import put  # noqa: E402
from spaces_compression import finish_sync, records  # noqa: E402
from updates import outcome, start, transfer  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
TEXT = b"".join(b"line %d of a text\n" % number for number in range(60_000))
NOISE = random.Random(1).randbytes(400_000)


def version(number: int) -> dict[str, bytes]:
    """Each version moves the data of the previous one. The image contains a complete group of 4 MiB of zeros."""
    head = b"version" * number
    return {"text": head + TEXT, "photo": head + NOISE, "image": head + TEXT[:50_000] + bytes(8 << 20), "zeros": bytes(100_000 + number)} | \
        {f"small{i}": head + TEXT[:1000 * i] for i in range(1, 9)}


def start_node(swarm: Swarm, program: str) -> Node:
    """The upload rate is limited, because a fast line would turn compression and the search for moved data off."""
    libswarm.PROGRAM = program
    try:
        node: Node = swarm.start(1)[0]
    finally:
        libswarm.PROGRAM = NEW
    say(node, "limits", "up=6MB")
    return node


def distribute(source_program: str, *fetching_programs: str) -> None:
    """The nodes concurrently fetch a folder and a single file, and then replace both with their next versions."""
    with Swarm() as swarm:
        source, *fetchers = (start_node(swarm, program) for program in (source_program, *fetching_programs))
        for number in 1, 2:
            entries = {f"folder/{name}": content for name, content in version(number).items()}
            top = make(pathlib.Path(swarm.dir, f"v{number}"), entries | {"file": b"v" * number + NOISE + bytes(100_000) + TEXT})
            for name in "folder", "file":
                link = source.json("POST", "/v1/files", {"path": str(top / name)})["link"]
                for node, download in [(node, start(node, link, f"{node.dir}-{name}", overwrite=True)) for node in fetchers]:
                    check(outcome(node, download) == "done" and not transfer(node, download)["dropped"], str(transfer(node, download)))
                    check(not differences(top / name, f"{node.dir}-{name}"), f"version {number} of the {name} differs on node {node.index}")


def an_old_node_ignores_a_patch_and_opens_a_data_folder_that_has_one() -> None:
    with Swarm() as swarm:
        source, old, new = (start_node(swarm, program) for program in (NEW, OLD, NEW))
        link = ""
        for number in 1, 2:
            top = make(pathlib.Path(swarm.dir, f"v{number}"), version(number))
            link = source.json("POST", "/v1/files", {"path": str(top), "since": link})["link"]
            for node in old, new:
                check(outcome(node, start(node, link, f"{node.dir}-copy", overwrite=True)) == "done", f"node {node.index} has failed")
                check(not differences(top, f"{node.dir}-copy"), f"version {number} differs on node {node.index}")
        check("&patch=" in link, f"the link has no patch: {link}")
        source.stop()
        libswarm.PROGRAM = OLD
        try:
            files = source.start().wait_ready().json("GET", "/v1/files")["files"]
        finally:
            libswarm.PROGRAM = NEW
        check(sorted((file["name"], file["state"]) for file in files) == [("v1", "shared"), ("v2", "shared")], str(files))


def an_old_node_fetches_from_a_new_node() -> None:
    distribute(NEW, OLD)


def a_new_node_fetches_from_an_old_node() -> None:
    distribute(OLD, NEW)


def old_and_new_nodes_fetch_together() -> None:
    distribute(NEW, OLD, NEW)
    distribute(OLD, NEW, NEW)


def old_and_new_members_sync_a_folder() -> None:
    with Swarm() as swarm:
        old, new = (Member(node, f"{node.dir}-files") for node in (start_node(swarm, OLD), start_node(swarm, NEW)))
        old.root.mkdir()
        old.folder("add")
        say(new.node, "folder", "join", old.folder("invite", "--write"), new.root)
        # Each member creates files, and then changes the files that the other member has created.
        for number, (author, reader, prefix) in enumerate([(old, new, "a"), (new, old, "b"), (old, new, "b"), (new, old, "a")], 1):
            files = {f"{prefix}-{name}": content for name, content in version(number).items()}
            for path in list(make(pathlib.Path(swarm.dir, "staging"), files).iterdir()):
                path.rename(author.root / path.name)
            wait_for(f"version {number}", lambda: all((reader.root / name).exists() and (reader.root / name).read_bytes() == content
                                                      for name, content in files.items()), 60)
            author.reach("synced")
            reader.reach("synced")
        check(not [*old.root.glob("*.conflict-*"), *new.root.glob("*.conflict-*")], "a member has a conflict copy")


def compressible_keys_pass_through_old_and_new_members() -> None:
    """Each member joins through the previous one, which alone is running, and adds its own keys."""
    with Swarm() as swarm:
        owner = source = start_node(swarm, NEW)
        space, values = owner.json("POST", "/v1/spaces", {})["id"], {}
        members = [start_node(swarm, program) for program in (OLD, NEW, NEW, OLD)]
        tickets = [owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"].split(",peer=")[0] for _ in members]
        for member, ticket in zip(members, tickets):
            for key, value in records(100, f"from{source.index}").items():
                put(source, space, key, value)
                values[key] = value
            member.json("POST", "/v1/spaces", {"ticket": f"{ticket},peer={source.address}"})
            finish_sync(source, member, space, values)
            source.stop()
            source = member


if __name__ == "__main__":
    main(an_old_node_fetches_from_a_new_node, a_new_node_fetches_from_an_old_node, old_and_new_nodes_fetch_together,
         old_and_new_members_sync_a_folder, an_old_node_ignores_a_patch_and_opens_a_data_folder_that_has_one,
         compressible_keys_pass_through_old_and_new_members)
