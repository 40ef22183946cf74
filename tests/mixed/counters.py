"""Members of 0.9.0 and current members choose the same deciders, and count exactly together.

usage: counters.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from kv_conflicts import losers, make_team, wait_same  # noqa: E402
from liblocks import set_voters  # noqa: E402
from libredis import OK  # noqa: E402
from libswarm import Swarm, check, main, wait_for  # noqa: E402
from spaces import join  # noqa: E402
from turns import REDIS, connect, deciders_of, together, wait_for_deciders  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
EXPIRY_MS = 4102444800001


def both_releases_count_exactly_while_the_voters_become_the_deciders() -> None:
    def count_and_look() -> bool:
        numbers.extend(sum(together(lambda client: [client.call("INCR n") for _ in range(10)], clients), []))
        return all(deciders_of(node, space) == {old.id for old in olds} for node in nodes)

    with Swarm(REDIS) as swarm:
        news, space = make_team(swarm, ["write"])
        libswarm.PROGRAM = OLD
        olds = swarm.start(2)
        libswarm.PROGRAM = NEW
        wait_for_deciders(news, space)
        for old in olds:
            join(news[0], space, old)
        nodes, numbers = [*news, *olds], []
        wait_same(nodes, space)
        check(wait_for_deciders(nodes, space) == {node.id for node in news}, "the first deciders")
        clients = [connect(node, space) for node in nodes]
        set_voters(news[0], space, olds)
        wait_for("the voters to decide", count_and_look, 60)
        check(sorted(numbers) == list(range(1, len(numbers) + 1)), f"{len(set(numbers))} of {len(numbers)} numbers differ")

        check(clients[0].pipeline(["SET", "session", 1, "PXAT", EXPIRY_MS - 5000], ["PEXPIREAT", "session", EXPIRY_MS], "WAIT 3 0") == [OK, 1, 3], "the session")
        check([client.call("PEXPIRETIME session") for client in clients] == [EXPIRY_MS] * 2 + [EXPIRY_MS + 999] * 2, "the expiry")
        check(not any(losers(node, space) for node in nodes), "a write has lost")


if __name__ == "__main__":
    main(both_releases_count_exactly_while_the_voters_become_the_deciders)
