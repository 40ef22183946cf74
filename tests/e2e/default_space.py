"""default_space.py - a key without a space stays in a private, permanent space, which no name and no ticket can select."""
import concurrent.futures
import http.client
import json
import os
import pathlib
import subprocess
import sys
import threading
import time
import warnings

from backup_snapshot import passphrase
from held_keys import open_stream
from libdays import small_disk
from libswarm import PATIENCE, PROGRAM, Node, Swarm, Unix, check, extended, main, run, wait_for

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python"))

import ghostnet  # noqa: E402 - The import needs the path above.


def kv(node, *args, code=0, stdin=None):
    """Runs a `kv` command, and returns its stdout and stderr."""
    done = node.cli("kv", *args, stdin=stdin)
    check(done.returncode == code, f"{done}")
    return done.stdout.decode().strip(), done.stderr.decode()


def spaces(node):
    return node.json("GET", "/v1/spaces")["spaces"]


def default_id(node):
    found = [space["id"] for space in spaces(node) if space.get("default")]
    check(len(found) == 1, f"the node has {len(found)} default spaces")
    return found[0]


def keys(node, space="_default"):
    return [entry["key"] for entry in node.json("GET", f"/v1/kv/{space}")["entries"]]


def has_topic(node):
    """A space refuses a message unless it has joined its gossip topic."""
    status, _, body = node.ask("POST", f"/v1/spaces/{default_id(node)}/topics/probe", b"x")
    check(status < 300 or b"until its first ticket" in body, body)
    return status < 300


def a_key_without_a_space_is_private_and_permanent():
    with Swarm() as swarm:
        node, stranger = swarm.start(2)
        for args, code in ((("get", "k"), 3), (("del", "k"), 3), (("del", "--prefix", "k"), 0), (("list",), 0), (("export",), 0),
                           (("watch", "--timeout", "200ms"), 5), (("space", "leave", "_default"), 3)):
            check(kv(node, *args, code=code)[0] == "", f"{args} has printed data")
        check(not os.path.exists(f"{node.dir}/spaces") and spaces(node) == [], "a read has created the space")

        written = json.loads(kv(node, "put", "_default/db/password", "hunter2", "--json")[0])
        check(written["expires"] == 0 and not written["readable_by"], written)
        kv(node, "put", "db/user", "ann", "--space", "_default")
        check("warning" not in kv(node, "import", stdin=b"port=5432\n")[1], "the import has warned")
        space = default_id(node)
        check(kv(node, "space", "list")[0].startswith(space) and keys(node, "own") == [], "the keys are not only in the default space")
        for owner in node.id, space:
            kv(stranger, "get", "db/password", "--space", owner, code=3)

        node.kill()
        node.start().wait_ready()
        check(default_id(node) == space and not has_topic(node), "the restart has changed the default space")
        for args in ("_default/db/password",), ("db/password", "--space", "_default"), (f"{space}/db/password",):
            check(kv(node, "get", *args)[0] == "hunter2", f"{args} has another value")
        kv(node, "del", "_default/db/user")
        check([json.loads(line)["key"] for line in kv(node, "export")[0].splitlines()] == ["db/password", "port"], "the export differs")


def only_the_dht_limits_a_lifetime_to_two_days():
    with Swarm() as swarm:
        node, = swarm.start(1)
        kv(node, "space", "new", "--name", "app")
        for space in "_default", "app":
            kv(node, "put", "put", "v", "--space", space, "--ttl", "7d")
            kv(node, "import", "--space", space, "--ttl", "7d", stdin=b"imported=v")
            days = [round((entry["expires"] - time.time()) / 86400) for entry in node.json("GET", f"/v1/kv/{space}")["entries"]]
            check(days == [7, 7], f"the keys of {space} last {days} days")
        for space, ttl, limit in ("own", "49h", "48h"), ("app", "36501d", "36500d"), ("app", "999ms", "1s"):
            check(limit in kv(node, "put", "k", "v", "--space", space, "--ttl", ttl, code=2)[1], f"the limit of {space} is not named")
        check("48 hours" in kv(node, "put", "k", "v", "--space", node.id, "--ttl", "49h", code=6)[1], "the node accepts a longer own key")


def a_missing_key_points_to_the_own_key_of_that_name():
    with Swarm() as swarm:
        node = swarm.start(2)[0]
        kv(node, "put", "latest", "published", "--space", "own")
        for _ in "before the default space exists", "afterwards":
            for args, code in ((("get", "latest"), 3), (("del", "latest"), 3), (("list",), 0), (("export", "lat"), 0),
                               (("del", "--prefix", "lat"), 0)):
                out, said = kv(node, *args, code=code)
                check(out == "" and "--space own" in said, f"{args}: {said}")
            check("--space own" not in kv(node, "get", "other", code=3)[1] + kv(node, "list", "other")[1], "the advice has no cause")
            done = node.cli("follow", "latest", f"{swarm.dir}/app", "--once")
            check(done.returncode == 3 and b"--space own" in done.stderr, f"{done}")
            with warnings.catch_warnings(record=True) as caught, ghostnet.Client(node.dir) as client:
                warnings.simplefilter("always", UserWarning)
                check(client.space().get("latest") is client.space().get("other") is None and len(caught) == 1, f"{caught}")
            kv(node, "put", "x", "1")
            kv(node, "del", "x")
        kv(node, "put", "latest", "private")
        check((kv(node, "get", "latest")[0], kv(node, "get", "latest", "--space", "own")[0]) == ("private", "published"), "the keys are mixed up")


def concurrent_first_writes_share_one_space_and_reach_the_earlier_watches():
    with Swarm() as swarm:
        node, = swarm.start(1)
        names = [f"k{n}" for n in range(8)]
        watches = [open_stream(node, "GET", f"/v1/kv/_default/watch{query}") for query in ("", "?after=0&prefix=k", "?mark=1")]
        mark = json.loads(watches[2][1].readline())
        check((mark["type"], mark["data"]["cursor"]) == ("kv.caught_up", 0), mark)
        open_stream(node, "GET", "/v1/kv/_default/watch")[0].close()
        check(node.ask("GET", "/v1/kv/_default/watch?after=7", headers={"Accept": "application/x-ndjson"})[0] >= 400, "a foreign cursor is valid")
        check(spaces(node) == [], "a watch has created the space")
        start = threading.Barrier(len(names) + 1)

        def write(name):
            conn = Unix(f"{node.dir}/api.sock", 30 * PATIENCE)
            conn.connect()
            start.wait()
            conn.request("PUT", f"/v1/kv/_default/{name}", b"v")
            return conn.getresponse().status

        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            statuses = pool.map(write, names)
            start.wait()
            watches.append(open_stream(node, "GET", "/v1/kv/_default/watch?after=0"))
            check(set(statuses) == {200}, "a first write has failed")
        check(len(spaces(node)) == 1 and keys(node) == names, spaces(node))
        for conn, watch in watches:
            check(sorted(json.loads(watch.readline())["data"]["key"] for _ in names) == names, "a watch has missed a first write")
            conn.close()


@extended
def a_waiting_watch_does_not_delay_a_stop_and_follow_sees_the_first_link():
    with Swarm() as swarm:
        node, = swarm.start(1)
        conn, watch = open_stream(node, "GET", "/v1/kv/_default/watch")
        node.stop()
        conn.close()
        node.start().wait_ready()
        site, app = pathlib.Path(swarm.dir, "site"), pathlib.Path(swarm.dir, "app")
        site.mkdir()
        (site / "index").write_text("one")
        link = node.cli("share", str(site)).stdout.decode().strip()
        with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "follow", "latest", app], stderr=subprocess.PIPE) as follower:
            try:
                check(b"has no value" in follower.stderr.readline() and spaces(node) == [], "follow has not waited for the key")
                kv(node, "put", "latest", link)
                wait_for("the first version", (app / "current/index").exists, 30)
            finally:
                follower.terminate()


@extended
def a_crash_during_the_first_write_leaves_no_space_or_the_default_space():
    for delay_ms in 0, 1, 2, 3, 5, 8, 13, 21, 34, 55, 200:
        with Swarm() as swarm:
            node, = swarm.start(1)
            conn = Unix(f"{node.dir}/api.sock", 30 * PATIENCE)
            conn.request("PUT", "/v1/kv/_default/first", b"v")
            time.sleep(delay_ms / 1000)  # The delay selects the moment of the crash.
            node.kill()
            try:
                was_acknowledged = conn.getresponse().status == 200
            except (OSError, http.client.HTTPException):
                was_acknowledged = False
            conn.close()
            node.start().wait_ready()
            kv(node, "put", "second", "v")
            check([space.get("default") for space in spaces(node)] == [True], f"{delay_ms} ms: {spaces(node)}")
            check(not was_acknowledged or keys(node) == ["first", "second"], f"{delay_ms} ms: the first write is lost")


@extended
def a_first_write_on_a_full_disk_fails_and_can_be_repeated():
    with Swarm() as swarm, small_disk(64) as disk:
        if not disk:
            return "SKIPPED: the test cannot mount a file system"
        node = Node(swarm, 0, directory=f"{disk}/node").start().wait_ready()
        try:
            conn, watch = open_stream(node, "GET", "/v1/kv/_default/watch")
            with open(f"{disk}/filler", "wb") as filler:
                room = os.statvfs(disk)
                os.posix_fallocate(filler.fileno(), 0, room.f_bavail * room.f_frsize)
            done = node.cli("kv", "put", "k", "lost")
            check(done.returncode != 0 and b"cannot create the default space" in done.stderr and spaces(node) == [], f"{done}")
            os.remove(f"{disk}/filler")
            kv(node, "put", "k", "stored")
            check(json.loads(watch.readline())["data"]["value"] == "stored" and default_id(node), "the watch has missed the write")
            conn.close()
        finally:
            node.kill()
            node.log.close()


def no_ticket_captures_the_keys_of_the_default_space():
    with Swarm() as swarm:
        victim, attacker = swarm.start(2)

        def join(name):
            space = attacker.json("POST", "/v1/spaces", {"name": name})["id"]
            ticket = attacker.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]
            return victim.json("POST", "/v1/spaces", {"ticket": ticket}), ticket

        joined, ticket = join("default")
        check(joined["name"] == "default" and "name=default" in ticket, ticket)
        victim.ask("POST", "/v1/spaces", json.dumps({"ticket": ticket.replace("name=default", "name=_default")}), {"Content-Type": "application/json"})
        absent = "7" * 51 + "q"  # This id stands for a default space that does not exist yet.
        read_ticket = attacker.json("POST", f"/v1/spaces/{joined['id']}/tickets", {})["ticket"]
        victim.json("POST", "/v1/spaces", {"ticket": read_ticket.replace(joined["id"], absent)}, expect=(400,))
        victim.json("PUT", "/v1/names/_default", {"kind": "space", "id": joined["id"]}, expect=(400,))
        kv(attacker, "put", "planted", "v")
        theirs = victim.json("POST", "/v1/spaces", {"ticket": kv(attacker, "space", "invite", "_default", "--owner")[0]})
        check(not theirs.get("default") and keys(victim) == [], "another node's default space has become the default here")

        for key in "password", "_default/db/password":
            kv(victim, "put", key, "secret")
        check(default_id(victim) not in (joined["id"], theirs["id"]) and keys(victim, joined["id"]) == [], "a joined space has the keys")
        for name in "db", "password":
            space = join(name)[0]
            kv(victim, "put", "password", "secret")
            kv(victim, "put", "_default/db/password", "secret")
            check(space["name"] == name and keys(victim, space["id"]) == [], f"the space {name} has captured a key")


@extended
def the_default_space_can_be_shared_rekeyed_and_left():
    with Swarm() as swarm:
        owner, friend, guest = swarm.start(3)
        kv(owner, "put", "k", "1")
        kv(owner, "space", "invite", "_default", "--storage-only", code=6)
        check(not has_topic(owner), "a refused ticket has made the space join its topic")
        kv(owner, "space", "name", "mine", "_default")
        ticket, space = kv(owner, "space", "invite", "_default", "--write")[0], default_id(owner)
        owner.kill()
        owner.options += ["--listen", owner.listen]
        check(has_topic(owner.start().wait_ready()), "the restart has forgotten the ticket")
        kv(friend, "space", "join", ticket)
        kv(guest, "space", "join", kv(owner, "space", "invite", "_default", "--once")[0])
        check("name=" not in ticket and not any(s.get("name") or s.get("default") for n in (friend, guest) for s in spaces(n)), "a ticket has a name")
        kv(friend, "put", "k", "2", "--space", space, "--wait", "3")
        kv(friend, "put", "k", "the friend's default")
        check(kv(owner, "get", "k")[0] == "2" and len(ghostnet.Client(owner.dir).space().members()) == 2, "the space is not shared")

        kv(owner, "space", "rekey", "_default", "--without", guest.id, "--yes")
        kv(owner, "put", "k", "3", "--wait", "2", "--timeout", "30s")
        check(default_id(owner) == space and kv(friend, "get", "k", "--space", space)[0] == "3", "the rekey has changed the default space")

        cursor = owner.json("GET", "/v1/kv/_default")["cursor"]
        owner_ticket = kv(owner, "space", "leave", "_default")[1].split("'")[-2]
        kv(owner, "get", "k", code=3)
        kv(owner, "put", "k", "4")
        check(default_id(owner) != space and not has_topic(owner), "the former members can read the new default space")
        check(owner.cli("kv", "watch", "--after", str(cursor), "--timeout", "5s").returncode not in (0, 5), "a cursor has outlived its space")
        owner.json("POST", "/v1/spaces", {"ticket": owner_ticket})
        owner.stop()
        check(kv(owner.start().wait_ready(), "get", "k")[0] == "4" and default_id(owner) != space, "a ticket has replaced the default space")


@extended
def an_invitation_creates_the_space_and_a_rekey_keeps_it_unshared():
    with Swarm() as swarm:
        first, second, third = swarm.start(3)
        kv(second, "space", "join", kv(first, "space", "invite", "_default", "--once", "--write", "--name", "bob", "--if-missing")[0])
        check(spaces(second)[0]["id"] == default_id(first), "the invitation is for another space")
        kv(third, "put", "k", "v")
        kv(third, "space", "rekey", "_default", "--old-tickets", "--yes")
        check(kv(third, "get", "k")[0] == "v" and not has_topic(third), "the rekey has made the space join its topic")


@extended
def a_backup_restores_the_default_space_and_a_member_wakes_it():
    with Swarm() as swarm:
        friend, node = swarm.start(2)
        file = f"{swarm.dir}/backup"
        kv(node, "put", "k", "saved")
        report = json.loads(node.cli("backup", file, "--json", "--require-complete", *passphrase(swarm)).stdout)
        space = default_id(node)
        check([(s["id"], s["default"]) for s in report["spaces"]] == [(space, True)], report)
        check(b"_default" in run("restore", "--check", file, *passphrase(swarm)).stdout, "the check does not show the space")
        check(run("kv", "export", "--backup", file, "--format", "env", *passphrase(swarm)).stdout == b"k=saved\n", "the export differs")
        for prefix, code, printed in ("_default/k", 0, b"k=saved\n"), ("taem/", 3, b""):
            done = run("kv", "export", prefix, "--backup", file, "--format", "env", *passphrase(swarm))
            check((done.returncode, done.stdout) == (code, printed), f"{done}")
        kv(friend, "space", "join", kv(node, "space", "invite", "_default", "--write")[0])
        node.stop()
        kv(friend, "put", "later", "v", "--space", space)

        for index, options in (2, ["--new-identity"]), (3, []):
            restored = Node(swarm, index, [] if options else ["--bootstrap", friend.address, "--listen", node.listen])
            check((done := restored.cli("restore", file, *options, *passphrase(swarm))).returncode == 0, f"{done}")
            check((b"leave _default" in done.stderr) == bool(options), "the user is not told that the lost machine owns the space")
            restored.start().wait_ready()
            check(default_id(restored) == space and kv(restored, "get", "k")[0] == "saved", "the restored node has another default space")
            check(not options or not has_topic(restored), "a space without a ticket has joined its topic")
        kv(friend, "space", "members", space)
        wait_for("the member's write", lambda: keys(restored) == ["k", "later"] and has_topic(restored), 60)


@extended
def a_lost_machine_gets_no_key_from_its_restored_copy():
    with Swarm() as swarm:
        lost, = swarm.start(1)
        file = f"{swarm.dir}/backup"
        kv(lost, "put", "k", "saved")
        check(lost.cli("backup", file, *passphrase(swarm)).returncode == 0, "the backup has failed")
        restored = Node(swarm, 1, ["--bootstrap", lost.address])
        check(restored.cli("restore", file, "--new-identity", *passphrase(swarm)).returncode == 0, "the restore has failed")
        restored.start().wait_ready()
        kv(restored, "put", "later", "secret")
        members = kv(restored, "space", "members", "_default")[0]
        check(spaces(restored)[0]["members"] == 0 and not has_topic(restored), f"the space has a member: {members}")
        check(keys(lost) == ["k"] and keys(restored) == ["k", "later"], f"the lost machine has {keys(lost)}")


@extended
def the_default_space_does_not_count_towards_the_limit():
    for before in 64, 0:
        with Swarm() as swarm:
            node, other = swarm.start(2)
            for _ in range(before):
                node.json("POST", "/v1/spaces", {})
            kv(node, "put", "k", "v")
            for _ in range(63 - before):
                node.json("POST", "/v1/spaces", {})
            if before == 0:
                kv(node, "space", "join", kv(other, "space", "invite", "_default", "--once")[0])
            check("64 spaces" in kv(node, "space", "new", code=6)[1], "the limit is not named")
            node.stop()
            check(len(spaces(node.start().wait_ready())) == 65 and kv(node, "get", "k")[0] == "v", "the restart has lost a space")
            check(len(node.json("GET", "/v1/replicas")["replicas"]) == 65, "the replicas lack a space")
            node.cli("backup", f"{swarm.dir}/backup", *passphrase(swarm))
            done = run("restore", "--check", f"{swarm.dir}/backup", "--json", *passphrase(swarm))
            check(done.returncode == 0 and len(json.loads(done.stdout)["spaces"]) == 65, f"{done}")


def a_limited_token_uses_the_default_space_only_if_it_names_that_space():
    with Swarm() as swarm, ghostnet.Client(swarm.start(1)[0].dir) as admin:
        node = swarm.nodes[0]

        def default_space_with(name, **limits):
            return ghostnet.Client(url=node.api, token=admin.create_token(name, **limits)).space()

        def is_denied(call, *args):
            try:
                call(*args)
            except ghostnet.Denied:
                return True
            return False

        own, reader = default_space_with("own", spaces=["own"]), default_space_with("reader", read_only=True)
        with reader.watch() as changes, reader.mirror() as mirror:
            check(is_denied(own.put, "k", "v") and is_denied(own.get, "k") and is_denied(reader.put, "k", "v"), "a token has too many rights")
            check(reader.get("k") is None and reader.entries() == reader.conflicts() == admin.spaces() == [], "a token has created the space")
            writer = default_space_with("writer", spaces=["_default"])
            writer.put("k", "v")
            check(changes.next(timeout=20 * PATIENCE).value == admin.space().get("k") == b"v", "the write is missing")
            wait_for("the mirror", lambda: mirror.get("k") == b"v")
        check(admin.spaces()[0].default and is_denied(own.get, "k") and is_denied(writer.ticket), "a token has too many rights")
        admin.space().leave()
        check(is_denied(writer.put, "k", "v") and admin.spaces() == [], "a token has outlived its space")


if __name__ == "__main__":
    main(a_key_without_a_space_is_private_and_permanent, only_the_dht_limits_a_lifetime_to_two_days, a_missing_key_points_to_the_own_key_of_that_name,
         concurrent_first_writes_share_one_space_and_reach_the_earlier_watches, a_waiting_watch_does_not_delay_a_stop_and_follow_sees_the_first_link,
         a_crash_during_the_first_write_leaves_no_space_or_the_default_space, a_first_write_on_a_full_disk_fails_and_can_be_repeated,
         no_ticket_captures_the_keys_of_the_default_space, the_default_space_can_be_shared_rekeyed_and_left,
         an_invitation_creates_the_space_and_a_rekey_keeps_it_unshared, a_backup_restores_the_default_space_and_a_member_wakes_it,
         a_lost_machine_gets_no_key_from_its_restored_copy,
         the_default_space_does_not_count_towards_the_limit, a_limited_token_uses_the_default_space_only_if_it_names_that_space)
