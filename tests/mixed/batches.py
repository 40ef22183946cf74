"""A member of 0.9.0 keeps syncing beside current members, and relays their batches unchanged.

usage: batches.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from kv_batches import batch  # noqa: E402
from libswarm import Swarm, check, main  # noqa: E402
from spaces import join, team, wait_equal  # noqa: E402
from whole_batches import puts  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)


def an_old_member_exchanges_and_relays_batches() -> None:
    with Swarm() as swarm:
        (writer, reader), space, _ = team(swarm, 2)
        libswarm.PROGRAM = OLD
        old, = swarm.start(1)
        libswarm.PROGRAM = NEW
        join(writer, space, old)
        wait_equal([writer, reader, old], space)
        reader.stop()
        for node, first, count, size in (writer, 0, 2, 10), (writer, 1, 200, 2000), (old, 150, 100, 10), (writer, 200, 40, 60000):
            status, result = batch(node, space, puts([f"k{first + i}" for i in range(count)], "v" * size), "?wait=2")
            check(status == 200 and result["replicas"] == 2, f"{count} keys of {size} bytes: {result}")
        version = wait_equal([writer, old], space)["k1"]
        check(batch(old, space, [{"key": "k1", "value": "old", "if_version": version}, {"key": "k2", "value": "old"}])[0] == 200, "the old member's turn")
        versions = wait_equal([writer, old], space)
        writer.stop()
        reader.start()
        reader.wait_ready()
        check(wait_equal([reader, old], space) == versions and len({versions[f"k{i}"] for i in range(200, 240)}) == 1, "the relayed batches differ")


if __name__ == "__main__":
    main(an_old_member_exchanges_and_relays_batches)
