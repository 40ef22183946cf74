"""A group's directory with 0660 files is synced between a node of 0.9.0, which knows no protected paths, and a node of this release.

usage: protection.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from folders import Member, say, settle, start, tree  # noqa: E402
from libswarm import Swarm, check, main, wait_for  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)


def start_old_members(swarm: Swarm, *rights: str) -> list[Member]:
    os.umask(0o002)
    libswarm.PROGRAM = OLD
    members: list[Member] = start(swarm, *rights)
    for member in members:
        member.node.options += ["--listen", member.node.listen]
    return members


def restart(member: Member, program: str) -> None:
    if member.node.running:
        member.node.stop()
    libswarm.PROGRAM = program
    member.node.start().wait_ready()


def save(member: Member, name: str, text: str, mode: int = 0o660) -> None:
    staging = pathlib.Path(member.node.dir + ".staging")
    staging.touch(mode)
    staging.write_text(text)
    staging.rename(member.root / name)


def modes(member: Member) -> dict[str, int]:
    return {name: (member.root / name).stat().st_mode & 0o777 for name in tree(member.root)}


def texts(member: Member) -> dict[str, str]:
    """Returns no files if the node renames one meanwhile."""
    try:
        return {name: entry[0].decode() for name, entry in tree(member.root).items() if entry}
    except FileNotFoundError:
        return {}


def an_upgrade_alone_changes_nothing_and_can_be_undone() -> None:
    with Swarm() as swarm:
        server, laptop = start_old_members(swarm, "write")
        (server.root / "team").mkdir(0o770)
        for name in "edited", "moved", "script", "deleted", "same":
            save(server, f"team/{name}", name)
        laptop.reach("synced")
        settle(server, laptop)
        (laptop.root / "team/deleted").unlink()
        settle(laptop, server)
        laptop.node.stop()
        (laptop.root / "team/edited").write_text("new")
        (laptop.root / "team/moved").rename(laptop.root / "team/renamed")
        (laptop.root / "team/script").chmod(0o775)
        restart(server, NEW)
        server.reach("alone")
        restart(laptop, OLD)
        for member, program in (None, None), (server, OLD), (server, NEW), (laptop, NEW):
            if member and program:
                restart(member, program)
            laptop.reach("synced")
            settle(server, laptop)
            check(texts(server) == {"team/edited": "new", "team/renamed": "moved", "team/script": "script", "team/same": "same"}, f"{texts(server)}")
            check(modes(server) == dict.fromkeys(texts(server), 0o660) | {"team": 0o770, "team/script": 0o770}, f"{modes(server)}")
            check(modes(laptop)["team/same"] == 0o664 and not server.status()["detail"], f"{modes(laptop)} {server.status()}")


def old_members_ask_for_the_upgrade_and_lose_nothing() -> None:
    with Swarm() as swarm:
        new, old, reader = start_old_members(swarm, "write", "read")
        restart(new, NEW)
        (old.root / "team").mkdir(0o770)
        for name in "plan", "notes":
            save(old, f"team/{name}", "old")
        wait_for("the old member's files", lambda: len(texts(new)) == len(texts(reader)) == 2, 30)
        (new.root / "team/plan").write_text("open edit")
        wait_for("an ordinary edit", lambda: texts(old).get("team/plan") == "open edit", 30)
        check(modes(old)["team/plan"] == 0o660, f"{modes(old)}")

        save(new, "team/plan", "protected edit")
        save(new, "team/budget", "budget")
        for member in old, reader:
            check("Upgrade ghostnet" in member.reach("blocked")["detail"], f"{member.status()}")
            check(texts(member) == {"team/plan": "open edit", "team/notes": "old"}, f"{texts(member)}")
        new.reach("blocked")
        (old.root / "team/notes").write_text("later")
        (old.root / "team/plan").write_text("concurrent edit")
        # If the concurrent edit loses, its conflict copy appears only after its author's upgrade.
        wait_for("the old member's edit", lambda: texts(new).get("team/notes") == "later", 30)

        restart(new, OLD)
        new.reach("blocked")
        for member in new, old, reader:
            restart(member, NEW)
        for member in old, reader:
            say(member.node, "connect", new.node.address)
        for member in old, reader, new:
            member.reach("synced")
        settle(new, old, reader)
        check(sorted(texts(old).values()) == ["budget", "concurrent edit", "later", "protected edit"], f"{texts(old)}")
        check(set(modes(old).values()) == {0o660, 0o770} and modes(reader)["team/budget"] == 0o660, f"{modes(old)} {modes(reader)}")


if __name__ == "__main__":
    main(an_upgrade_alone_changes_nothing_and_can_be_undone, old_members_ask_for_the_upgrade_and_lose_nothing)
