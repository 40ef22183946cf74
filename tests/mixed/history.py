"""The previous release continues the history of a data folder, and the writes of its members can be restored.

usage: history.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from libhistory import join, lines, moment, restore, say, settle, start_hosts, values, writes  # noqa: E402
from libswarm import Swarm, check, main  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)


def a_history_survives_a_downgrade_and_has_the_writes_of_that_time():
    with Swarm() as swarm:
        libswarm.PROGRAM = NEW
        node, = start_hosts(swarm, "owner")
        say(node, "kv", "space", "new", "--name", "fleet", "--sealed")
        say(node, "config", "set", "storage.history", "fleet/")
        say(node, "kv", "import", "--space", "fleet", stdin=b"a=1\nb=1\n")
        first = moment()
        say(node, "kv", "import", "--space", "fleet", stdin=b"a=2\nb=2\n")
        second = moment()
        node.stop()

        libswarm.PROGRAM = OLD
        node.start().wait_ready()
        check(values(node, "fleet/") == {"a": "2", "b": "2"}, "the old release has other keys")
        say(node, "kv", "put", "fleet/a", "3")
        passphrase = pathlib.Path(swarm.dir, "passphrase")
        passphrase.write_text("a long passphrase for this test\n")
        say(node, "backup", f"{swarm.dir}/backup", "--passphrase-file", str(passphrase))
        say(node, "restore", "--check", f"{swarm.dir}/backup", "--passphrase-file", str(passphrase))
        node.stop()
        check("repaired" not in pathlib.Path(node.dir + ".log").read_text(), "the old release has found damage")

        libswarm.PROGRAM = NEW
        node.start().wait_ready()
        check(writes(node, "fleet/") == [("a", "1"), ("a", "2"), ("a", "3"), ("b", "1"), ("b", "2")], writes(node, "fleet/"))
        restore(node, "fleet/", second, "--prefix")
        check(values(node, "fleet/") == {"a": "2", "b": "2"}, "the old release's write was not undone")
        restore(node, "fleet/", first, "--prefix")
        check(values(node, "fleet/") == {"a": "1", "b": "1"}, "the restore")


def the_writes_of_an_old_member_are_named_and_restored():
    with Swarm() as swarm:
        libswarm.PROGRAM = OLD
        old, = start_hosts(swarm, "old")
        say(old, "kv", "space", "new", "--name", "fleet")
        say(old, "kv", "put", "fleet/a", "1")
        ticket = say(old, "kv", "space", "invite", "fleet", "--write")[0]
        libswarm.PROGRAM = NEW
        new, = start_hosts(swarm, "new", history="fleet/")
        join(ticket, new)
        at = moment()
        say(old, "kv", "put", "fleet/a", "2", "--wait", "2")
        check([(w["node"], w["host"]) for w in lines(new, "kv", "history", "fleet/")] == [(old.id, old.host)] * 2, "the machine")
        restore(new, "fleet/a", at)
        settle(old, new)
        check(lines(old, "kv", "get", "fleet/a")[0]["value"] == "1", "the restore has not reached the old member")
        say(new, "kv", "put", "fleet/session", "1", "--ttl", "1h", "--wait", "2")
        say(new, "kv", "del", "fleet/session", "--wait", "2")
        check(values(old, "fleet/") == {"a": "1"}, "the old member has not accepted a marked deletion")


if __name__ == "__main__":
    main(a_history_survives_a_downgrade_and_has_the_writes_of_that_time, the_writes_of_an_old_member_are_named_and_restored)
