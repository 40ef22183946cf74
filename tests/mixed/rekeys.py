"""A node of either release rekeys a space and a folder, and rotates the network key. Members of both releases follow, or are locked out.

usage: rekeys.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import json
import os
import pathlib
import subprocess
import sys
from collections.abc import Sequence
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from folders import Member, say, settle, tree  # noqa: E402
from libswarm import Node, Swarm, check, main, run, wait_for  # noqa: E402
from rekey import arrives, get, invite, join, put, rekey, restart, state, states  # noqa: E402
from rotate_key import introduce, keys, reaches  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)


class ReleaseNode(Node):
    """Uses one program both for the node and for its commands."""

    def __init__(self, swarm: Swarm, program: str, options: Sequence[str]) -> None:
        super().__init__(swarm, len(swarm.made), options, launcher=self.launch)
        self.program = program

    def launch(self, _program: str, *args: str, **options: Any) -> subprocess.Popen[bytes]:
        return subprocess.Popen([self.program, *args], **options)

    def cli(self, *args: str, **options: Any) -> Any:
        libswarm.PROGRAM = self.program
        try:
            return super().cli(*args, **options)
        finally:
            libswarm.PROGRAM = NEW


def start(swarm: Swarm, owner_program: str, *options: str) -> tuple[ReleaseNode, list[ReleaseNode], list[ReleaseNode]]:
    """Returns the owner, the members that stay, and the members that will be removed. Each list has an old and a new node."""
    owner = ReleaseNode(swarm, owner_program, options)
    owner.start().wait_ready()
    others = [ReleaseNode(swarm, program, [*options, "--bootstrap", owner.address]) for program in (OLD, NEW, OLD, NEW)]
    for node in others:
        node.start().wait_ready()
    return owner, others[:2], others[2:]


def without(nodes: Sequence[Node]) -> list[str]:
    return [word for node in nodes for word in ("--without", node.id)]


def wait_for_outcome(owner: Node, route: str, staying: Sequence[Node], removed: Sequence[Node]) -> None:
    expected = {node.id: "member" for node in staying} | {node.id: "removed" for node in removed}
    wait_for("the members to prove the new key", lambda: states(owner.json("GET", route)) == expected, 30)
    for node in owner, *staying:
        report = node.json("GET", route)
        check(not any(member["needs_upgrade"] for member in report["members"]), f"node {node.index} takes a member for outdated: {report}")


def rekey_a_space(owner_program: str) -> None:
    """The members join with invitations. One member misses the second rekey, and must get the key from the other release."""
    with Swarm() as swarm:
        owner, staying, removed = start(swarm, owner_program)
        space = say(owner, "kv", "space", "new", "--sealed")
        for node in staying + removed:
            join(node, space, invite(owner, space, "--write", "--once", "--name", f"n{node.index}"))
            put(node, space, f"before{node.index}", "kept")
            arrives(space, f"before{node.index}", "kept", owner, *staying[:node.index])
        wait_for("the writers", lambda: [member["role"] for member in state(owner, space)["members"]] == ["writer"] * 4)

        rekey(owner, space, *without(removed))
        wait_for_outcome(owner, f"/v1/spaces/{space}/rekey", staying, removed)
        for node in removed:
            node.cli("kv", "put", "--space", space, "stolen", "value")  # This fails once the node knows of the rekey.
        for node in owner, *staying:
            put(node, space, f"after{node.index}", "secret", wait=3)
            arrives(space, f"after{node.index}", "secret", owner, *staying)
        for node in removed:
            wait_for("the refusal", lambda: node.cli("kv", "put", "--space", space, "stolen", "value").returncode != 0, 30)
            check(all(get(node, space, f"after{writer.index}") is None for writer in (owner, *staying)), f"node {node.index} reads new keys")
            arrives(space, f"before{node.index}", "kept", owner, *staying)
        check(all(get(node, space, "stolen") is None for node in (owner, *staying)), "a removed member has written a key")

        absent, present = sorted(staying, key=lambda node: node.program != owner_program)
        absent.stop()
        rekey(owner, space, "--old-tickets")
        put(owner, space, "second", "secret")
        arrives(space, "second", "secret", present)
        owner.stop()
        absent.options += ["--bootstrap", present.address]
        restart(absent)
        arrives(space, "second", "secret", absent)
        put(absent, space, "returned", "value")
        arrives(space, "returned", "value", present)


def rekey_a_folder(owner_program: str) -> None:
    with Swarm() as swarm:
        owner, staying, removed = start(swarm, owner_program)
        members = [Member(node, f"{node.dir}-files") for node in (owner, *staying, *removed)]
        inside, outside = members[:3], members[3:]
        members[0].root.mkdir()
        folder = members[0].folder("add")
        for member in members[1:]:
            say(member.node, "folder", "join", members[0].folder("invite", "--write"), member.root)
        for member in members:
            (member.root / f"before{member.node.index}").write_text("kept")
        wait_for("the first files", lambda: all(len(tree(member.root)) == len(members) for member in members), 30)
        before = settle(*members)

        members[0].folder("rekey", *without(removed))
        wait_for_outcome(owner, f"/v1/folders/{folder}/rekey", staying, removed)
        for member in outside:
            (member.root / "stolen").write_text("value")
        for member in inside:
            (member.root / f"after{member.node.index}").write_text("secret")
        after = before | {f"after{member.node.index}": (b"secret", 0) for member in inside}
        wait_for("the later files", lambda: all(tree(member.root) == after for member in inside), 30)
        for member in outside:
            member.reach("blocked")
            check(tree(member.root) == before | {"stolen": (b"value", 0)}, f"node {member.node.index} has {sorted(tree(member.root))}")
        check(settle(*inside) == after, "a removed member has written a file")


def rotate_the_network_key(owner_program: str) -> None:
    with Swarm() as swarm:
        key = os.path.join(swarm.dir, "team.key")
        check(run("network", "new-key", key).returncode == 0, "no key")
        owner, staying, removed = start(swarm, owner_program, "--network-key", key)
        introduce(owner, *staying, *removed)
        check(all(reaches(node, peer) for node in removed for peer in (owner, *staying)), "the network is not connected")

        result = json.loads(say(owner, "network", "rotate-key", *without(removed), "--yes", "--json"))
        check(states(result) == {node.id: "saved" for node in staying} | {node.id: "removed" for node in removed}, str(result))
        for node in staying:
            node.wait_ready()
            check(keys(node) == keys(owner) != [] and reaches(owner, node), f"node {node.index} has not followed")
        for node in removed:
            check(not keys(node) and not any(reaches(node, peer, 1) for peer in (owner, *staying)), f"node {node.index} is not locked out")


def an_old_owner_rekeys_a_space() -> None:
    rekey_a_space(OLD)


def a_new_owner_rekeys_a_space() -> None:
    rekey_a_space(NEW)


def an_old_owner_rekeys_a_folder() -> None:
    rekey_a_folder(OLD)


def a_new_owner_rekeys_a_folder() -> None:
    rekey_a_folder(NEW)


def an_old_node_rotates_the_network_key() -> None:
    rotate_the_network_key(OLD)


def a_new_node_rotates_the_network_key() -> None:
    rotate_the_network_key(NEW)


if __name__ == "__main__":
    main(an_old_owner_rekeys_a_space, a_new_owner_rekeys_a_space, an_old_owner_rekeys_a_folder, a_new_owner_rekeys_a_folder,
         an_old_node_rotates_the_network_key, a_new_node_rotates_the_network_key)
