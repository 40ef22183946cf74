"""Replicated spaces after a restore, with a full store, after a move, and as seen by a node without a ticket."""
import json
import os
import shutil

from libswarm import Swarm, check, main, wait_for
from spaces import get, join, put, team, wait_equal


def restart(node):
    node.id = None
    node.start().wait_ready()


def watch_from(node, space, cursor):
    return node.cli("kv", "watch", "--json", "--space", space, "--after", str(cursor), "--timeout", "500ms")


def a_cursor_from_before_a_restore_is_rejected_even_after_many_new_writes():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {})["id"]
        folder, copy = os.path.join(node.dir, "spaces"), os.path.join(swarm.dir, "copy")
        put(node, space, "old", "1")
        shutil.copytree(folder, copy)
        put(node, space, "lost", "2")
        lines = wait_for("two changes", lambda: (out := watch_from(node, space, 0).stdout.splitlines())[1:] and out)
        valid, invalid = (json.loads(line)["cursor"] for line in lines)
        node.stop()
        shutil.rmtree(folder)
        shutil.move(copy, folder)
        restart(node)
        for i in range(5):
            put(node, space, f"new{i}", "3")
        rejected = wait_for("the error", lambda: (run := watch_from(node, space, invalid)).returncode != 5 and run)
        check(rejected.returncode != 0 and b"from cursor 0" in rejected.stderr, f"{rejected}")
        wait_for("the five new keys", lambda: len(watch_from(node, space, valid).stdout.splitlines()) == 5)


def joining_a_space_that_does_not_fit_fails():
    with Swarm() as swarm:
        settings = os.path.join(swarm.dir, "small.ini")
        with open(settings, "w") as f:
            f.write("[storage]\nspaces-max = 4MiB\n")
        large, = swarm.start(1)
        small, = swarm.start(1, ["--config", settings])
        space = large.json("POST", "/v1/spaces", {})["id"]
        for i in range(90):
            put(large, space, f"k{i}", "x" * 60000)
        joined = small.cli("kv", "space", "join", large.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"])
        check(joined.returncode == 1 and b"spaces-max" in joined.stderr, f"{joined}")
        state = small.json("GET", "/v1/spaces")["spaces"][0]
        check(state["equal_ago_ms"] is None and "incomplete" in state["trouble"], f"{state}")


def a_full_member_replaces_no_key_that_it_has_refused():
    with Swarm() as swarm:
        settings = os.path.join(swarm.dir, "small.ini")
        with open(settings, "w") as f:
            f.write("[storage]\nspaces-max = 4MiB\n")
        large, = swarm.start(1)
        small, = swarm.start(1, ["--config", settings])
        space = large.json("POST", "/v1/spaces", {})["id"]
        join(large, space, small)
        wait_equal([large, small], space)
        for i in range(90):
            put(large, space, f"k{i}", "x" * 60000)
        wait_for("the warning", lambda: b"it is full" in small.cli("kv", "list", "--space", space).stderr, 30)
        key = next(f"k{i}" for i in range(90) if small.ask("GET", f"/v1/kv/{space}/k{i}")[0] == 404)
        large.stop()
        small.stop()
        restart(small)
        missing = small.cli("kv", "get", f"{space}/{key}")
        check(missing.returncode == 3 and b"spaces-max" in missing.stderr, f"{missing}")
        batch = b'{"operations": [{"key": "%s", "value": "new", "if_version": 0}]}' % key.encode()
        for request in (("PUT", f"/v1/kv/{space}/{key}", b"new", {"If-None-Match": "*"}),
                        ("PUT", f"/v1/kv/{space}/{key}?hold=1", b"new"), ("DELETE", f"/v1/kv/{space}/{key}"),
                        ("POST", f"/v1/kv/{space}", batch, {"Content-Type": "application/json"})):
            status, _, answer = small.ask(*request)
            check(status == 507 and b"may lack the key" in answer, f"{request}: {status} {answer!r}")
        deleted = small.cli("kv", "del", f"{space}/k", "--prefix")
        check(deleted.returncode == 1 and b"further keys" in deleted.stderr and b"were deleted" in deleted.stderr, f"{deleted}")
        restart(large)
        check(get(large, space, key) == "x" * 60000, "the value was replaced")
        large.json("DELETE", f"/v1/kv/{space}?prefix=k")
        small.json("POST", "/v1/peers", {"address": large.address})
        wait_for("the end of the refusal", lambda: small.ask("PUT", f"/v1/kv/{space}/new", b"", {"If-None-Match": "*"})[0] == 200, 90)


def start_full_node(swarm, limit, value):
    """Returns the node, the space that fills it, and the number of keys."""
    settings = os.path.join(swarm.dir, "small.ini")
    with open(settings, "w") as f:
        f.write(f"[storage]\nspaces-max = {limit}\n")
    node, = swarm.start(1, ["--config", settings])
    space, stored = node.json("POST", "/v1/spaces", {})["id"], 0
    for size in 500, 20, 1:
        while True:
            batch = json.dumps({"operations": [{"key": f"k{stored + i}", "value": value} for i in range(size)]})
            if node.ask("POST", f"/v1/kv/{space}", batch, {"Content-Type": "application/json"})[0] != 200:
                break
            stored += size
    check(stored > 4096, f"{stored} keys do not fill one batch")
    node.stop()
    restart(node)
    return node, space, stored


def a_full_node_frees_space_by_deleting_keys():
    with Swarm() as swarm:
        node, space, stored = start_full_node(swarm, "16MiB", "x" * 1000)
        node.json("DELETE", f"/v1/kv/{space}/k0")
        deleted = node.json("DELETE", f"/v1/kv/{space}?prefix=k")["deleted"]
        check(deleted == stored - 1, f"{deleted} of {stored} keys were deleted")
        put(node, space, "room", "x" * 60000)


def a_node_that_is_full_of_small_keys_can_leave_the_space():
    with Swarm() as swarm:
        node, space, _ = start_full_node(swarm, "4MiB", "")
        node.json("DELETE", f"/v1/spaces/{space}?force=1", expect=(204,))
        put(node, node.json("POST", "/v1/spaces", {})["id"], "room", "x" * 60000)


def members_that_both_return_on_new_ports_sync():
    with Swarm() as swarm:
        (a, b), space, _ = team(swarm, 2)
        put(a, space, "before", "1")
        wait_equal([a, b], space)
        a.stop()
        b.stop()
        restart(a)
        put(a, space, "after", "2")
        restart(b)
        b.json("POST", "/v1/peers", {"address": a.address})
        wait_for("the new key", lambda: get(b, space, "after") == "2", 30)


def a_node_without_a_ticket_stores_and_sees_nothing_of_an_ordinary_space():
    with Swarm() as swarm:
        owner, member, outsider = swarm.start(3)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        join(owner, space, member)
        put(owner, space, "secret-name", "secret-value")
        wait_equal([owner, member], space)
        check(outsider.cli("kv", "get", "secret-name", "--space", space).returncode == 3, "the key is in the DHT")
        outsider.stop()
        with open(os.path.join(outsider.dir, "store", "data.mdb"), "rb") as f:
            check(b"secret-" not in f.read(), "the outsider stores a name or a value")


def the_file_of_a_storage_only_member_that_has_left_can_be_imported() -> None:
    with Swarm() as swarm:
        owner, keeper = swarm.start(2)
        space, other = (owner.json("POST", "/v1/spaces", {"sealed": True})["id"] for _ in range(2))
        put(owner, space, "k", "last copy")
        join(owner, space, keeper, "keep")
        wait_for("the entry", lambda: keeper.json("GET", "/v1/spaces")["spaces"][0]["entries"] == 1)
        owner.stop()
        saved = json.loads(keeper.cli("kv", "space", "leave", space, "--json").stdout)["file"]
        restart(owner)
        put(owner, space, "k", "replaced")
        codes = [owner.cli("kv", "import", saved, "--space", target).returncode for target in ("own", other, space)]
        check(codes == [2, 2, 0] and get(owner, space, "k") == "last copy", f"{codes}")


if __name__ == "__main__":
    main(a_cursor_from_before_a_restore_is_rejected_even_after_many_new_writes, joining_a_space_that_does_not_fit_fails,
         a_full_member_replaces_no_key_that_it_has_refused, a_full_node_frees_space_by_deleting_keys,
         a_node_that_is_full_of_small_keys_can_leave_the_space,
         members_that_both_return_on_new_ports_sync, a_node_without_a_ticket_stores_and_sees_nothing_of_an_ordinary_space,
         the_file_of_a_storage_only_member_that_has_left_can_be_imported)
