"""Members of an earlier release, which accepts no groups of entries, share a space with members of this release.

usage: groups.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from libswarm import Swarm, check, main, wait_for  # noqa: E402
from spaces import get, join, put  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)


def start_old(swarm):
    libswarm.PROGRAM = OLD
    try:
        return swarm.start(1)[0]
    finally:
        libswarm.PROGRAM = NEW


def restart(node):
    """Starts a stopped node on its previous address, with the new program."""
    node.options += ["--listen", node.listen] * ("--listen" not in node.options)
    node.start().wait_ready()


def summary(node, space):
    return next(s for s in node.json("GET", "/v1/spaces")["spaces"] if s["id"] == space)


def write_batch(node, space, prefix, count):
    node.json("POST", f"/v1/kv/{space}", {"operations": [{"key": f"{prefix}{i}", "value": "x"} for i in range(count)]})


def wait_in_sync(nodes, space, entries):
    def in_sync():
        found = [summary(node, space) for node in nodes]
        return all(s["entries"] == entries and s["mark"] == found[0]["mark"] and not s["trouble"] and s["equal_ago_ms"] is not None
                   for s in found)
    wait_for(f"equal replicas of {entries} entries", in_sync, 30)


def an_old_member_that_joins_late_receives_every_entry():
    for sealed, right in ((False, "write"), (True, "write"), (True, "keep")):
        with Swarm() as swarm:
            owner, writer = swarm.start(2)
            space = owner.json("POST", "/v1/spaces", {"sealed": sealed})["id"]
            ticket = owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": right})["ticket"]
            join(owner, space, writer)
            write_batch(owner, space, "a", 300)
            write_batch(writer, space, "b", 200)
            put(writer, space, "a7", "replaced")
            wait_in_sync([owner, writer], space, 500)
            old = start_old(swarm)
            old.json("POST", "/v1/spaces", {"ticket": ticket})
            wait_in_sync([owner, writer, old], space, 500)
            put(writer, space, "later", "y" * 65000)
            if right == "write":
                check(get(old, space, "a7") == "replaced", "the old member has another value")
                put(old, space, "b7", "by the old member")
                wait_for("the old member's write", lambda: get(owner, space, "b7") == "by the old member")
            wait_in_sync([owner, writer, old], space, 501)


def start_with_offline_writer(swarm):
    """Returns an owner, a stopped writer of 100 grouped entries, its key, an old member that lacks them, and the space."""
    owner, writer = swarm.start(2)
    space = owner.json("POST", "/v1/spaces", {})["id"]
    key = join(owner, space, writer)
    put(owner, space, "of the owner", "x")
    write_batch(writer, space, "w", 100)
    wait_in_sync([owner, writer], space, 101)
    writer.stop()
    old = start_old(swarm)
    join(owner, space, old)
    wait_for("the old member to be named", lambda: f"member {old.id[:8]} runs an older release" in (summary(owner, space)["trouble"] or ""))
    check(old.id[:8] in owner.cli("kv", "space", "list").stdout.decode(), "'kv space list' does not name the old member")
    check(f"member {old.id[:8]}" in owner.cli("kv", "conflicts", "--space", space).stderr.decode(), "'kv conflicts' does not warn")
    put(old, space, "of the old member", "x")
    wait_for("the old member's write", lambda: get(owner, space, "of the old member"))
    time.sleep(1)
    state = summary(old, space)
    check(state["entries"] == 2 and state["equal_ago_ms"] is None, f"the old member reports {state}")
    return owner, writer, key, old, space


def an_old_member_is_named_until_the_offline_writer_returns():
    with Swarm() as swarm:
        owner, writer, _, old, space = start_with_offline_writer(swarm)
        restart(writer)
        wait_in_sync([owner, writer, old], space, 102)


def an_old_member_receives_the_entries_of_an_offline_writer_that_is_revoked():
    with Swarm() as swarm:
        owner, _, key, old, space = start_with_offline_writer(swarm)
        owner.json("DELETE", f"/v1/spaces/{space}/writers/{key}?force=1", expect=(200, 204))
        wait_in_sync([owner, old], space, 102)


def an_upgraded_member_receives_the_groups_that_it_lacked():
    with Swarm() as swarm:
        owner, _, _, old, space = start_with_offline_writer(swarm)
        old.stop()
        restart(old)
        wait_in_sync([owner, old], space, 102)


def an_upgraded_writer_avoids_groups_while_an_old_member_is_offline():
    with Swarm() as swarm:
        owner, old = start_old(swarm), start_old(swarm)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        join(owner, space, old)
        put(owner, space, "first", "x")
        wait_in_sync([owner, old], space, 1)
        time.sleep(1.5)  # The owner saves its members once a second.
        old.stop()
        owner.stop()
        restart(owner)
        write_batch(owner, space, "k", 100)
        [new] = swarm.start(1)
        join(owner, space, new)
        wait_in_sync([owner, new], space, 101)
        ticket = new.json("POST", f"/v1/spaces/{space}/tickets", {"right": "read"})["ticket"]
        owner.stop()
        libswarm.PROGRAM = OLD
        try:
            restart(old)
        finally:
            libswarm.PROGRAM = NEW
        old.json("POST", "/v1/spaces", {"ticket": ticket})
        wait_in_sync([new, old], space, 101)


if __name__ == "__main__":
    # Only the releases of 0.1.0 lack groups, so a later member never has to wait for a writer.
    lacks_groups = subprocess.check_output([OLD, "--version"], text=True).startswith("ghostnet 0.1.")
    waiting = (an_old_member_is_named_until_the_offline_writer_returns, an_old_member_receives_the_entries_of_an_offline_writer_that_is_revoked,
               an_upgraded_member_receives_the_groups_that_it_lacked)
    main(an_old_member_that_joins_late_receives_every_entry, an_upgraded_writer_avoids_groups_while_an_old_member_is_offline,
         *(waiting if lacks_groups else ()))
