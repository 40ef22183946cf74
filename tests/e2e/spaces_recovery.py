"""Replicated spaces after a restore, with a full store, after a move, and as seen by a node without a ticket."""
import itertools
import json
import os
import shutil

from libswarm import Node, Swarm, check, extended, main, wait_for
from spaces import content, get, join, put, team, wait_equal


def restart(node):
    node.id = None
    node.start().wait_ready()


def watch_from(node, space, cursor):
    return node.cli("kv", "watch", "--json", "--space", space, "--after", str(cursor), "--timeout", "500ms")


@extended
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


@extended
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


def a_full_member_works_as_if_it_were_cut_off():
    with Swarm() as swarm:
        settings = os.path.join(swarm.dir, "small.ini")
        with open(settings, "w") as f:
            f.write("[storage]\nspaces-max = 4MiB\n")
        large, = swarm.start(1)
        small, = swarm.start(1, ["--config", settings])
        space = large.json("POST", "/v1/spaces", {})["id"]
        join(large, space, small)
        put(large, space, "kept", "x")  # The large values may arrive in one batch, which the member refuses as a whole.
        wait_equal([large, small], space)
        for i in range(90):
            put(large, space, f"k{i}", "x" * 60000)
        wait_for("the warning", lambda: b"it is full" in small.cli("kv", "list", "--space", space).stderr, 30)
        offline = small.cli("kv", "space", "offline", space)
        check(offline.returncode == 6 and b"stays behind" in offline.stderr, f"{offline}")
        large.stop()
        small.stop()
        restart(small)
        # A full member accepts some values later, so the missing key is chosen while the writer is off.
        key = next(f"k{i}" for i in range(90) if small.ask("GET", f"/v1/kv/{space}/k{i}")[0] == 404)
        missing = small.cli("kv", "get", f"{space}/{key}")
        check(missing.returncode == 3 and b"spaces-max" in missing.stderr, f"{missing}")
        check(small.ask("DELETE", f"/v1/kv/{space}/{key}")[0] == 404, "the deletion of a missing key was refused")
        check(small.cli("kv", "export", "--space", space).returncode == 1, "a partial export has succeeded")
        deleted = small.cli("kv", "del", f"{space}/k", "--prefix")
        check(deleted.returncode == 1 and b"further keys" in deleted.stderr and b"were deleted" in deleted.stderr, f"{deleted}")
        restart(large)
        check(get(large, space, key) == "x" * 60000, "the value was replaced")
        large.json("DELETE", f"/v1/kv/{space}?prefix=k")
        small.json("POST", "/v1/peers", {"address": large.address})
        wait_for("the end of the refusal", lambda: not small.json("GET", f"/v1/kv/{space}")["behind"], 90)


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


@extended
def a_full_node_frees_space_by_deleting_keys():
    with Swarm() as swarm:
        node, space, stored = start_full_node(swarm, "16MiB", "x" * 1000)
        node.json("DELETE", f"/v1/kv/{space}/k0")
        deleted = node.json("DELETE", f"/v1/kv/{space}?prefix=k")["deleted"]
        check(deleted == stored - 1, f"{deleted} of {stored} keys were deleted")
        put(node, space, "room", "x" * 60000)


@extended
def a_node_that_is_full_of_small_keys_can_leave_the_space():
    with Swarm() as swarm:
        node, space, _ = start_full_node(swarm, "4MiB", "")
        node.json("DELETE", f"/v1/spaces/{space}?force=1", expect=(204,))
        put(node, node.json("POST", "/v1/spaces", {})["id"], "room", "x" * 60000)


def check_forgotten_member(while_stopped=None):
    """A member prevents a purge until it is forgotten. Its return then neither revives a key nor loses a write."""
    with Swarm() as swarm:
        owner, = swarm.start(1, env={**os.environ, "GHOSTNET_SET_SPACES_MAX": "4MiB"})
        other = Node(swarm, 1, ["--bootstrap", owner.address])
        restart(other)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        join(owner, space, other)
        put(owner, space, "kept", "1")
        put(owner, space, "deleted", "1")
        wait_equal([owner, other], space)
        other.stop()
        numbers = itertools.count()

        def churn():
            batch = json.dumps({"operations": [{"key": f"job{next(numbers):0240}", "value": ""} for _ in range(300)]})
            status, _, answer = owner.ask("POST", f"/v1/kv/{space}", batch, {"Content-Type": "application/json"})
            owner.ask("DELETE", f"/v1/kv/{space}?prefix=job")
            return "" if status == 200 else answer.decode()

        def keys(node):
            return [entry["key"] for entry in node.json("GET", f"/v1/kv/{space}")["entries"]]

        def conflicts(node):
            return [conflict["key"] for conflict in node.json("GET", f"/v1/spaces/{space}/conflicts")["conflicts"]]

        wait_for("the member's name in the error", lambda: f"member {other.id[:8]}" in churn(), 60)
        owner.json("DELETE", f"/v1/kv/{space}/deleted")
        owner.json("DELETE", f"/v1/spaces/{space}/members/{other.id}", expect=(204,))
        wait_for("the purge", lambda: owner.json("GET", "/v1/spaces")["spaces"][0]["entries"] == 1, 60)
        if while_stopped:  # The tombstone is forgotten, so only the stored date of the purge keeps the key deleted.
            owner.stop()
            while_stopped(owner)
            restart(owner)
            other.options = ["--bootstrap", owner.address]
            check(owner.json("GET", "/v1/spaces")["spaces"][0]["entries"] == 1, "the entries have changed")
        check(churn() == "", "the purge has freed no room")
        restart(other)
        put(other, space, "new", "1")
        wait_for("the conflict", lambda: "deleted" in conflicts(other), 60)
        wait_for("the live keys", lambda: keys(owner) == ["kept", "new"] and keys(other) == keys(owner), 60)


@extended
def an_absent_member_delays_a_purge_and_revives_no_key():
    check_forgotten_member()


@extended
def a_member_that_has_left_delays_no_purge():
    with Swarm() as swarm:
        owner, other = swarm.start(2, env={**os.environ, "GHOSTNET_SET_SPACES_MAX": "4MiB"})
        space = owner.json("POST", "/v1/spaces", {})["id"]
        join(owner, space, other)
        for i in range(36):
            put(owner, space, f"ballast{i}", "x" * 60000)
        wait_equal([owner, other], space)
        other.json("DELETE", f"/v1/spaces/{space}?force=1", expect=(204,))
        owner.json("POST", f"/v1/kv/{space}", {"operations": [{"key": f"job{i:0240}", "value": ""} for i in range(300)]})
        owner.json("DELETE", f"/v1/kv/{space}?prefix=job")
        wait_for("the purge", lambda: owner.json("GET", "/v1/spaces")["spaces"][0]["entries"] == 36, 120)


@extended
def a_purge_during_a_partition_keeps_the_writes_of_the_other_side():
    with Swarm() as swarm:
        nodes = owner, other, alone = swarm.start(3, env={**os.environ, "GHOSTNET_SET_SPACES_MAX": "4MiB"})
        space = owner.json("POST", "/v1/spaces", {})["id"]
        join(owner, space, other)
        join(owner, space, alone)
        put(owner, space, "job", "1")
        wait_equal(nodes, space)
        alone.stop()
        put(owner, space, "key1", "1")
        put(other, space, "key2", "1")
        wait_equal([owner, other], space)
        owner.stop()
        other.stop()
        restart(alone)
        for i in range(28):
            put(alone, space, f"ballast{i}", "x" * 60000)
        alone.json("POST", f"/v1/kv/{space}", {"operations": [{"key": f"job{i:0240}", "value": ""} for i in range(300)]})
        alone.json("DELETE", f"/v1/kv/{space}?prefix=job")
        for node in owner, other:
            alone.ask("DELETE", f"/v1/spaces/{space}/members/{node.id}")
        wait_for("the purge", lambda: alone.json("GET", "/v1/spaces")["spaces"][0]["entries"] == 28, 60)
        for node in owner, other:
            node.options = ["--bootstrap", alone.address]
            restart(node)
        wait_equal(nodes, space)
        keys = [entry["key"] for entry in owner.json("GET", f"/v1/kv/{space}?after=c")["entries"]]
        check(keys == ["key1", "key2"], f"{keys}")


def a_purge_is_remembered_after_a_restart():
    check_forgotten_member(lambda owner: None)


@extended
def a_purge_is_remembered_after_a_backup_and_restore():
    def restore(owner):
        with open(owner.dir + ".phrase", "w") as f:
            f.write("a long passphrase for this test\n")
        words = owner.dir + ".backup", "--passphrase-file", f.name
        check((done := owner.cli("backup", *words)).returncode == 0, f"{done}")
        shutil.rmtree(owner.dir)
        check((done := owner.cli("restore", *words)).returncode == 0, f"{done}")

    check_forgotten_member(restore)


@extended
def a_rekey_that_lists_entries_in_several_steps_keeps_all_of_them():
    with Swarm() as swarm:
        owner, lost, late = swarm.start(3)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        join(owner, space, lost)
        for i in range(120):
            put(lost, space, f"k{i}", "x" * 60000)
        wait_equal([owner, lost], space)
        check((done := owner.cli("kv", "space", "rekey", space, "--without", lost.id)).returncode == 0, f"{done}")
        join(owner, space, late)
        wait_for("all keys", lambda: late.json("GET", "/v1/spaces")["spaces"][0]["entries"] == 120, 60)


@extended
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


@extended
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
        check(codes == [2, 2, 0] and get(owner, space, "k") == "replaced", f"{codes}")
        done = owner.cli("kv", "import", saved, "--space", space, "--overwrite")
        check(done.returncode == 0 and get(owner, space, "k") == "last copy", f"{done}")


@extended
def leaving_in_several_steps_saves_each_write_once():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {})["id"]
        keys = [f"k{i:04}" for i in range(4000)]
        for i in range(0, len(keys), 1000):
            node.json("POST", f"/v1/kv/{space}", {"operations": [{"key": key, "value": "v"} for key in keys[i:i + 1000]]})
        node.json("DELETE", f"/v1/kv/{space}?prefix=k1")
        check((done := node.cli("kv", "space", "leave", space)).returncode == 0, f"{done}")
        with open(os.path.join(node.dir, f"unsent-{space[:8]}-1.jsonl")) as f:
            saved = sorted((line["key"], "deleted" in line) for line in map(json.loads, f))
        check(saved == [(key, key.startswith("k1")) for key in keys], f"the file has {len(saved)} lines")


@extended
def a_restored_owner_names_a_member_whose_ticket_is_newer_than_the_backup():
    def succeed(*words):
        check((done := owner.cli(*words)).returncode == 0, f"{done}")

    with Swarm() as swarm:
        owner, member = swarm.start(2)
        owner.options += ["--listen", owner.listen]
        space = owner.json("POST", "/v1/spaces", {})["id"]
        put(owner, space, "k", "1")
        with open(owner.dir + ".phrase", "w") as f:
            f.write("a long passphrase for this test\n")
        succeed("backup", owner.dir + ".backup", "--passphrase-file", f.name)
        succeed("kv", "space", "rekey", space, "--old-tickets", "--yes")
        ticket = owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]
        owner.stop()
        shutil.rmtree(owner.dir)
        succeed("restore", owner.dir + ".backup", "--passphrase-file", f.name)
        restart(owner)
        member.json("POST", "/v1/spaces", {"ticket": ticket})
        wait_for("the warning", lambda: f"peer {member.id[:8]} cannot sync" in str(owner.cli("doctor", "--json").stdout), 30)
        succeed("kv", "space", "rekey", space, "--old-tickets", "--yes")
        member.json("DELETE", f"/v1/spaces/{space}", expect=(204,))
        join(owner, space, member)
        wait_for("the key", lambda: get(member, space, "k") == "1", 30)


@extended
def a_restored_member_keeps_a_revoked_writers_keys_until_their_replacements_arrive():
    with Swarm() as swarm:
        (owner, member, retired, erased), space, writers = team(swarm, 4)
        for node in owner, member:
            node.options += ["--listen", node.listen]
        keys = {f"kept{number}" for number in range(400)}
        for key in keys:
            put(retired, space, key, os.urandom(10000).hex())
        for number in range(20):
            put(erased, space, f"erased{number}", "1")
        wait_for("all keys", lambda: all(len(content(node, space)) == 420 for node in (owner, member)), 60)
        member.stop()
        folder, copy = os.path.join(member.dir, "spaces"), os.path.join(swarm.dir, "copy")
        shutil.copytree(folder, copy)
        restart(member)
        for words in [writers[1]], [writers[2], "--erase"]:
            check((done := owner.cli("kv", "space", "revoke", space, *words, timeout=150)).returncode == 0, f"{done}")
        wait_for("the revocations", lambda: content(member, space) == content(owner, space), 60)
        for node in retired, erased, member:
            node.kill()
        shutil.rmtree(folder)
        os.rename(copy, folder)
        check(owner.cli("limits", "up=100kB").returncode == 0, "the limit was not set")
        restart(member)
        wait_for("the erasure", lambda: set(content(member, space)) <= keys, 40)
        check(set(content(member, space)) == keys, "keys of the revoked writer are missing")
        check(owner.cli("limits", "up=0").returncode == 0, "the limit was not removed")
        wait_for("equal replicas", lambda: len({node.json("GET", "/v1/spaces")["spaces"][0]["mark"] for node in (owner, member)}) == 1, 60)
        check(set(content(member, space)) == keys, "keys are missing after the sync")


if __name__ == "__main__":
    main(a_cursor_from_before_a_restore_is_rejected_even_after_many_new_writes, joining_a_space_that_does_not_fit_fails,
         a_full_member_works_as_if_it_were_cut_off, a_full_node_frees_space_by_deleting_keys,
         a_node_that_is_full_of_small_keys_can_leave_the_space,
         an_absent_member_delays_a_purge_and_revives_no_key,
         a_rekey_that_lists_entries_in_several_steps_keeps_all_of_them,
         a_member_that_has_left_delays_no_purge, a_purge_is_remembered_after_a_restart, a_purge_is_remembered_after_a_backup_and_restore,
         a_purge_during_a_partition_keeps_the_writes_of_the_other_side,
         leaving_in_several_steps_saves_each_write_once, a_restored_owner_names_a_member_whose_ticket_is_newer_than_the_backup,
         members_that_both_return_on_new_ports_sync, a_node_without_a_ticket_stores_and_sees_nothing_of_an_ordinary_space,
         the_file_of_a_storage_only_member_that_has_left_can_be_imported,
         a_restored_member_keeps_a_revoked_writers_keys_until_their_replacements_arrive)
