"""Members of the last release and of this release keep syncing during health checks, and read each other's reports.

usage: health.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from fleet_health import found_fleet, health, publish  # noqa: E402
from kv_conflicts import wait_same  # noqa: E402
from libswarm import Swarm, check, main  # noqa: E402
from spaces import put  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
DEPLOYMENT = dict(os.environ, GHOSTNET_TRY_REPORT_TO="fleet")  # The chart, Compose and the playbook set this variable.


def a_member_of_the_last_release_reports_before_and_after_its_upgrade() -> None:
    with Swarm() as swarm:
        libswarm.PROGRAM = OLD
        old = swarm.start(1, env=DEPLOYMENT)[0]
        libswarm.PROGRAM = NEW
        old.options += ["--listen", old.listen]
        asker, _ = swarm.start(2, env=DEPLOYMENT)
        space = found_fleet(swarm.nodes)
        for node in swarm.nodes:
            put(node, "fleet", f"key{node.index}", "value")
            wait_same(swarm.nodes, space)
            code, rows = health(node)
            check(code == 0 and len(rows) == 3, f"node {node.index} lists {rows}")
        publish(asker, "1")
        done = old.cli("follow", "fleet/latest", old.dir + ".app", "--once", "--quiet")
        check((done.returncode, done.stderr) == (0, b""), f"a new follower of an old node: {done}")
        old.stop()
        old.start().wait_ready().json("GET", "/v1/spaces/fleet/synced?timeout=60", expect=(204,))
        check(health(asker)[0] == 0, "the upgraded member has no report")


if __name__ == "__main__":
    main(a_member_of_the_last_release_reports_before_and_after_its_upgrade)
