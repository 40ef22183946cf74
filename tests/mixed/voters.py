"""A member of the last release votes beside current voters, before and after its upgrade.

usage: voters.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from kv_conflicts import make_team, wait_same  # noqa: E402
from liblocks import Lock, set_voters  # noqa: E402
from libswarm import Swarm, check, main  # noqa: E402
from spaces import join  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)


def a_member_of_the_last_release_votes_before_and_after_its_upgrade() -> None:
    with Swarm() as swarm:
        (owner, writer), space = make_team(swarm, ["write"])
        libswarm.PROGRAM = OLD
        old = swarm.start(1)[0]
        libswarm.PROGRAM = NEW
        old.options += ["--listen", old.listen]
        join(owner, space, old)
        wait_same([owner, writer, old], space)
        set_voters(owner, space, [owner, writer, old])
        wait_same([owner, writer, old], space)

        owner.kill()  # Each majority now needs the old member's vote.
        fence = Lock(writer, space, "job", "?once=1").wait(15).release()
        wait_same([writer, old], space)

        old.stop()
        old.start().wait_ready()
        check(Lock(old, space, "a").wait(15).fence > fence, "the fence has fallen")
        check(Lock(old, space, "job", "?once=1").wait_for_end() == "EXISTS", "the job has started twice")


if __name__ == "__main__":
    main(a_member_of_the_last_release_votes_before_and_after_its_upgrade)
