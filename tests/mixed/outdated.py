"""A member with a release before 0.8.0 is reported, and has lost nothing after its upgrade.

usage: outdated.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed --all` builds the old ones.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from libswarm import Node, Swarm, check, main, wait_for  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)


def start(node: Node, program: str) -> None:
    libswarm.PROGRAM = program
    node.start().wait_ready()
    libswarm.PROGRAM = NEW


def change(node: Node, method: str, path: str) -> None:
    status, _, response = node.ask(method, path, b"value" if method == "PUT" else None, {"Content-Type": "application/octet-stream"})
    check(status == 200, f"{method} {path}: {status} {response!r}")


def keys_of(node: Node, space: str) -> set[str]:
    return {key for key in ("deleted", "unsent", "missed") if node.ask("GET", f"{space}/{key}")[0] == 200}


def doctor_reports_an_outdated_member(node: Node) -> bool:
    done = node.cli("doctor")
    return b"before 0.8.0" in done.stdout + done.stderr


def an_outdated_member_is_reported_until_its_upgrade_and_loses_nothing() -> str | None:
    with Swarm() as swarm:
        libswarm.PROGRAM = OLD
        owner, member = swarm.start(2)
        if tuple(map(int, owner.json("GET", "/v1/node")["version"].split(".")[:2])) >= (0, 8):
            return "SKIPPED: the old program is not outdated"
        for node in owner, member:
            node.options += ["--listen", node.listen]  # The nodes must find each other after a restart.
        space_id = owner.json("POST", "/v1/spaces", {})["id"]
        space = f"/v1/kv/{space_id}"
        member.json("POST", "/v1/spaces", {"ticket": owner.json("POST", f"/v1/spaces/{space_id}/tickets", {"right": "write"})["ticket"]})
        change(owner, "PUT", f"{space}/deleted")
        wait_for("the first sync", lambda: keys_of(member, space) == {"deleted"}, 30)

        owner.stop()
        change(member, "PUT", f"{space}/unsent")
        member.stop()
        start(owner, NEW)
        change(owner, "PUT", f"{space}/missed")
        change(owner, "DELETE", f"{space}/deleted")
        start(member, OLD)
        wait_for("the report", lambda: doctor_reports_an_outdated_member(owner), 90)

        member.stop()
        start(member, NEW)
        wait_for("equal replicas", lambda: keys_of(owner, space) == keys_of(member, space) == {"unsent", "missed"}, 90)
        wait_for("the end of the report", lambda: not doctor_reports_an_outdated_member(owner), 90)
    return None


if __name__ == "__main__":
    main(an_outdated_member_is_reported_until_its_upgrade_and_loses_nothing)
