"""A member of 0.8.0 cannot vote until its upgrade, and keeps syncing beside the voters.

usage: voters.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from kv_conflicts import make_team, wait_same  # noqa: E402
from liblocks import Lock, set_voters, voter_states  # noqa: E402
from libswarm import Swarm, check, main  # noqa: E402
from spaces import join  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)


def a_member_of_0_8_0_votes_only_after_its_upgrade() -> str | None:
    with Swarm() as swarm:
        (owner, writer), space = make_team(swarm, ["write"])
        libswarm.PROGRAM = OLD
        old = swarm.start(1)[0]
        libswarm.PROGRAM = NEW
        if "/v1/spaces/{space}/voters" in old.json("GET", "/openapi.json")["paths"]:
            return "SKIPPED: the old program has locks"
        old.options += ["--listen", old.listen]
        join(owner, space, old)
        wait_same([owner, writer, old], space)
        detail = set_voters(owner, space, [owner, writer, old], 502)["detail"]
        check("0.8.0" in detail and old.id[:8] in detail and not voter_states(owner, space), detail)

        set_voters(owner, space, [owner, writer])
        fence = Lock(writer, space, "job", "?once=1").wait().release()
        wait_same([owner, writer, old], space)
        keys = [entry["key"] for entry in old.json("GET", f"/v1/spaces/{space}/entries")["entries"]]
        check(keys == ["first", "job"], keys)

        old.stop()
        old.start().wait_ready()
        set_voters(owner, space, [owner, writer, old])
        owner.kill()
        check(Lock(old, space, "a").wait(15).fence > fence, "the fence has fallen")
        check(Lock(old, space, "job", "?once=1").wait_for_end() == "EXISTS", "the job has started twice")
    return None


if __name__ == "__main__":
    main(a_member_of_0_8_0_votes_only_after_its_upgrade)
