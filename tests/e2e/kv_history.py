"""The setting `history` keeps replaced writes, `kv history` lists them, and `kv restore` writes them again."""
import http.client
import pathlib
import shutil
import subprocess
import sys
import time

from libdays import movable_clock, run_due_timers
from libhistory import join, lines, moment, restore, say, settle, start_hosts, values, writes
from libredis import Client, serve, token_of
from libswarm import PROGRAM, Swarm, check, extended, main, wait_for
from spaces import get, put

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python"))
import ghostnet  # noqa: E402

DAY = 86400


def make_fleet(swarm, *hosts, sealed=False, **settings):
    """The first node owns the space `fleet`, and the others share one write ticket."""
    nodes = start_hosts(swarm, *hosts, **settings)
    say(nodes[0], "kv", "space", "new", "--name", "fleet", *["--sealed"] * sealed)
    if nodes[1:]:
        join(say(nodes[0], "kv", "space", "invite", "fleet", "--write", "--name", "shared")[0], *nodes[1:])
    return nodes


def batch(node, changes, space="fleet", **fields):
    """None deletes a key."""
    operations = [{"key": key, **({"delete": True} if value is None else {"value": value, **fields})} for key, value in changes.items()]
    node.json("POST", f"/v1/kv/{space}", {"operations": operations})


def store_used(node):
    return node.json("GET", "/v1/spaces")["store_used"]


def history_findings(node):
    return [c["text"] for c in node.json("GET", "/v1/nat")["checks"] if c["name"] == "history" and c["status"] != "ok"]


def three_machines_with_one_ticket_are_named_and_a_restore_equals_the_export():
    with Swarm() as swarm:
        nodes = owner, a, b, c = make_fleet(swarm, "owner", "web-a", "web-b", "web-c", sealed=True)
        say(owner, "config", "set", "storage.history", "fleet/app/")
        batch(owner, {"app/colour": "blue", "app/port": "80", "app/same": "1", "app/gone": "0", "other": "1"})
        say(owner, "kv", "put", "fleet/app/binary", stdin=b"\0\xff")
        batch(owner, {"app/gone": None})
        settle(*nodes)
        before, at = values(owner, "fleet/app/"), moment()
        for node, changes in ((a, {"app/colour": "red\t", "other": "2"}), (b, {"app/port": None, "app/binary": "text", "app/same": "1"}),
                              (c, {"app/new": "1", "app/colour": "green", "app/gone": "back"})):
            batch(node, changes)
            settle(*nodes)
        after, undo_at = values(owner, "fleet/app/"), moment()

        found = [(w["value"], w["node"], w["host"], w["follows_gap"]) for w in lines(owner, "kv", "history", "fleet/app/colour")]
        check(found == [(value, n.id, n.host, False) for value, n in (("blue", owner), ("red\t", a), ("green", c))], found)
        text = [line[21:] for line in say(owner, "kv", "history", "fleet/")[0].splitlines()]
        for line in (f'{owner.host}  app/port  (none) -> "80"', f'{b.host}  app/port  "80" -> (deleted)', f'{a.host}  other  (unknown) -> "2"',
                     f'{b.host}  app/binary  (2 binary bytes) -> "text"', f'{c.host}  app/colour  "red?" -> "green"'):
            check(line in text, f"{line} is missing from {text}")
        check(text[-1].startswith(c.host) and writes(a, "fleet/app/port") == [("app/port", None)], "a wrong order, or a history without the setting")

        plan = {"app/binary": "restore", "app/colour": "restore", "app/port": "restore", "app/gone": "delete", "app/new": "delete"}
        check(restore(owner, "fleet/app/", at, "--prefix", "--dry-run") == plan and values(owner, "fleet/app/") == after, "the dry run")
        check(restore(owner, "fleet/", at, "--prefix", "--force", code=1) == restore(a, "fleet/app/new", at, code=1) == {}, "keys without a history")
        say(owner, "config", "set", "--add", "storage.history", "fleet/")
        check(restore(owner, "fleet/", at, "--prefix", code=1) == {"other": "unknown"} and values(owner, "fleet/app/") == after, "a refusal has written")
        check(restore(owner, "fleet/", at, "--prefix", "--force") == plan | {"other": "unknown"}, "the forced restore")
        settle(*nodes)
        check(all(values(node, "fleet/") == before | {"other": "2"} for node in nodes), "the restore differs from the export")
        check(restore(owner, "fleet/app/", at, "--prefix") == {}, "a repeated restore has written")
        check(restore(owner, "fleet/app/colour", undo_at) == {"app/colour": "restore"}, "the restore of one key")
        restore(owner, "fleet/app/", undo_at, "--prefix")
        check(values(owner, "fleet/app/") == after and lines(owner, "kv", "conflicts", "fleet/") == [], "the restore was not undone")


def wrong_arguments_and_settings_are_explained():
    with Swarm() as swarm:
        node, = swarm.start(1)
        check(say(node, "kv", "history") == ("", ""), "the absent default space has a history")
        say(node, "kv", "put", "_default/first/key", "1")
        for command, code in (["history", "_default/first/"], 0), (["restore", "_default/first/", "--prefix", "--at", "1m"], 1):
            check("ghostnet config set --add storage.history '_default/first/'" in say(node, "kv", *command, code=code)[1], command)
        say(node, "config", "set", "storage.history", "_default/", "later/a")
        check("names no space" in "".join(history_findings(node)), "doctor misses a wrong space")
        for value in "own/a", "/a", "a b/c", "fleet/" + "k" * 256:
            check("storage.history" in say(node, "config", "set", "storage.history", value, code=2)[1], value)
        say(node, "kv", "space", "new", "--name", "later")
        for key in "_default/dir/key", "later/a":
            say(node, "kv", "put", key, "1")
            say(node, "kv", "put", key, "2")
        check([len(writes(node, key)) for key in ("_default/dir/", "later/")] == [2, 2] and not history_findings(node), "a new space has no history")
        for args, code, words in [(["_default/dir/key"], 2, "--at"), (["_default/dir/key", "--at", "soon"], 2, "invalid --at"), (["_default/dir/", "--at", "1m"], 3, "--prefix"),
                                  (["_default/dir/key", "--at", f"@{int(time.time()) + 3600}"], 2, "in the past"), (["later/", "--at", "1m"], 2, "--prefix"),
                                  (["k", "--space", "own", "--at", "1m"], 2, "own keys"), (["_default/none/", "--prefix", "--at", "1m"], 3, "no key"),
                                  (["_default/dir/", "--prefix", "--at", "31d"], 1, "forgotten")]:
            check(words in say(node, "kv", "restore", *args, code=code)[1], args)
        for hours, minutes, offset in (5, 30, "+05:30"), (-8, 0, "-0800"), (0, 0, "Z"):
            for ahead, words in (600, "in the past"), (-600, "no key"):
                at = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + ahead + hours * 3600 + minutes * 60)) + offset
                check(words in say(node, "kv", "restore", "_default/none/", "--prefix", "--at", at, code=2 if ahead > 0 else 3)[1], at)
        for at in "2026-03-01-05", "2026-03-01T14:30+25:00", "2026-03-01T14:30+01:00x", "2026-02-30T14:30+01:00":
            check("expected a time such as" in say(node, "kv", "restore", "_default/dir/key", "--at", at, code=2)[1], at)
        check(restore(node, "_default/dir/", "31d", "--prefix", "--force") == {"dir/key": "unknown"}, "a key may have existed over 30 days ago")
        for query in "next=zz", "next=00", "prefix=" + "k" * 256:
            node.json("GET", "/v1/spaces/later/history?" + query, expect=(400,))


def expiring_keys_have_no_history_and_are_left_alone():
    with Swarm() as swarm:
        node, = make_fleet(swarm, "only", history="fleet/")
        say(node, "kv", "space", "voters", "fleet", "self")
        batch(node, {"lasting": "1"})
        with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "kv", "put", "fleet/service", "up", "--hold"], stdout=subprocess.PIPE) as service:
            service.stdout.readline()
            at = moment()
            service.terminate()
        wait_for("the release", lambda: writes(node, "fleet/service") == [("service", None)])
        for value in "1", "2", "3":
            batch(node, {"session": value}, ttl=3600)
        batch(node, {"lasting": "2"}, ttl=3600)
        job = "kv", "lock", "fleet/job", "--once", "--", "echo", "started"
        check(say(node, *job)[0] == "started\n", "the job")
        say(node, "kv", "space", "voters", "fleet", "self")
        check([key for key, _ in writes(node, "fleet/")] == ["job", "lasting", "lasting", "service", "session"], writes(node, "fleet/"))
        check(say(node, "kv", "history", "fleet/")[1] == "", "the expiring values count as missing")
        check(restore(node, "fleet/", at, "--prefix") == {"lasting": "restore"}, "the restore has touched an expiring key")
        check(say(node, *job)[0] == "" and lines(node, "kv", "get", "fleet/lasting")[0]["expires"] == 0, "the job ran again, or the expiry has stayed")


def a_restore_undoes_an_expiry_that_redis_has_set_after_the_time():
    """Such a renewal has the date of the value's SET."""
    with Swarm() as swarm:
        node = serve(swarm)
        say(node, "config", "set", "storage.history", "app/")
        client = Client(node.redis, token_of(node))
        for command in "SET setting 1", "SET session 1", "EXPIRE session 3600":
            client.call(command)
        at = moment()
        check([client.call(f"EXPIRE {key} 600") for key in ("setting", "session")] == [1, 1], "the renewals")
        check(lines(node, "kv", "history", "app/setting")[-1]["written_ms"] >= int(at[1:]) * 1000, "the time of the renewal")
        check(restore(node, "app/", at, "--prefix") == {"setting": "restore"} and client.call("TTL setting") == -1, "the expiry has stayed")


@extended
def a_member_that_has_missed_a_write_or_is_cut_off_writes_nothing():
    with Swarm() as swarm:
        nodes = owner, away = make_fleet(swarm, "owner", "away", history="fleet/")
        batch(owner, {"missed": "1", "seen": "1"})
        settle(*nodes)
        away.stop()
        batch(owner, {"missed": "2"})
        at = moment()
        batch(owner, {"missed": "3", "seen": "2"})
        away.start().wait_ready()
        check(restore(away, "fleet/", at, "--prefix", code=1) == {"missed": "unknown"}, "the restore has not synced first, or misses the gap")
        check([w["follows_gap"] for w in lines(away, "kv", "history", "fleet/missed")] == [False, True], "the gap is not shown")
        late, = start_hosts(swarm, "late", history="fleet/")
        join(say(owner, "kv", "space", "invite", "fleet", "--write")[0], late)
        check(restore(late, "fleet/", at, "--prefix", code=1) == {"missed": "unknown", "seen": "unknown"}, "a late member")
        away.kill()
        late.kill()
        check("no other member" in say(owner, "kv", "restore", "fleet/", "--prefix", "--at", at, "--timeout", "1s", code=1)[1], "a lone member")
        check(values(owner, "fleet/") == {"missed": "3", "seen": "2"}, "a refused restore has written")
        restore(owner, "fleet/", at, "--prefix", "--force")
        check(values(owner, "fleet/") == {"missed": "2", "seen": "1"}, "the forced restore")


@extended
def a_key_that_was_written_before_the_first_sync_is_not_deleted():
    with Swarm() as swarm:
        owner, new = start_hosts(swarm, "owner", "new")
        say(owner, "kv", "space", "new", "--name", "fleet")
        batch(owner, {"key": "old"})
        ticket, at = say(owner, "kv", "space", "invite", "fleet", "--write")[0], moment()
        owner.stop()
        new.json("POST", "/v1/spaces", {"ticket": ticket.strip()})
        batch(new, {"key": "new"})
        say(new, "config", "set", "storage.history", "fleet/")
        check("incomplete" in say(new, "kv", "restore", "fleet/key", "--at", at, "--force", "--timeout", "1s", code=1)[1], "an incomplete replica")
        owner.start().wait_ready()
        settle(owner, new)
        say(owner, "config", "set", "storage.history", "fleet/")
        check(restore(owner, "fleet/key", at, code=1) == {"key": "unknown"}, "the key counts as new")
        check([(c["node"], c["host"]) for c in lines(owner, "kv", "conflicts", "fleet/")] == [(owner.id, owner.host)], "the conflict's machine")


def has_on_disk(node, text):
    return any(text.encode() in path.read_bytes() for path in pathlib.Path(node.dir, "spaces").iterdir())


@extended
def readers_keepers_revoked_writers_and_limited_tokens_learn_nothing():
    with Swarm() as swarm:
        owner, writer, reader, keeper = start_hosts(swarm, "owner", "writer", "reader", "keeper", history="fleet/")
        space = say(owner, "kv", "space", "new", "--name", "fleet", "--sealed")[0].strip()
        join(say(owner, "kv", "space", "invite", "fleet", "--storage-only")[0], keeper)
        say(keeper, "kv", "space", "name", "fleet", space)
        for value in "first secret", "second secret":
            batch(owner, {"password": value})
            settle(owner, keeper)
        join(say(owner, "kv", "space", "invite", "fleet")[0], reader)
        join(say(owner, "kv", "space", "invite", "fleet", "--write", "--name", "leaving")[0], writer)
        settle(owner, writer, reader, keeper)
        check(len(writes(owner, "fleet/")) == 2 and not has_on_disk(owner, "first secret"), "the history of a sealed space is not encrypted")
        for node in reader, writer:
            check(writes(node, "fleet/") == [("password", "second secret")], "a new member has received the history")

        say(keeper, "kv", "history", "fleet/", code=6)
        join(say(owner, "kv", "space", "invite", "fleet")[0], keeper)
        check(wait_for("the keeper's names", lambda: writes(keeper, "fleet/")) == [("password", "second secret")], "a keeper has recorded a write")

        with ghostnet.Client(owner.dir) as admin:
            tokens = [admin.create_token("app", spaces=[space]), admin.create_token("all", read_only=True)]
        for token in *tokens, pathlib.Path(owner.dir, "api.token").read_text().strip():
            def request(target):
                connection = http.client.HTTPConnection(owner.api.removeprefix("http://"))
                connection.request("GET", target, headers={"Authorization": f"Bearer {token}"})
                response = connection.getresponse()
                return response.status, f"{response.headers}{response.read().decode()}"
            is_limited = token in tokens
            check(request("/v1/spaces/fleet/history")[0] == (403 if is_limited else 200), "the history's permission")
            for target in "/v1/kv/fleet/password", "/v1/kv/fleet", "/v1/spaces/fleet/entries":
                status, text = request(target + "?hosts=1")
                check(status == 200 and (owner.id not in text) == is_limited, f"{target}: {text}")

        say(owner, "kv", "space", "revoke", "fleet", "leaving")
        say(owner, "kv", "space", "rekey", "fleet", "--without", writer.id)
        for value in "third secret", "fourth secret":
            batch(owner, {"password": value})
            settle(owner, reader)
        check(len(writes(reader, "fleet/")) == 3 and writes(writer, "fleet/") == [("password", "second secret")], "a removed writer has later values")


@extended
def a_history_survives_a_revocation_and_a_rekey_but_hides_an_erased_writer():
    with Swarm() as swarm:
        nodes = owner, retired, thief = start_hosts(swarm, "owner", "retired", "thief", history="fleet/")
        say(owner, "kv", "space", "new", "--name", "fleet", "--sealed")
        for node, name in (retired, "retired"), (thief, "thief"):
            join(say(owner, "kv", "space", "invite", "fleet", "--write", "--name", name)[0], node)
        for node, changes in (owner, {"undone": "good", "repaired": "good"}), (retired, {"kept": "1"}), (retired, {"kept": "2"}):
            batch(node, changes)
            settle(*nodes)
        at = moment()
        for value in "bad 1", "bad 2":
            batch(thief, {"undone": value, "repaired": value, "created": value})
            settle(*nodes)
        during = moment()
        batch(owner, {"repaired": "fixed"})
        say(owner, "kv", "space", "revoke", "fleet", "thief", "--erase")
        say(owner, "kv", "space", "revoke", "fleet", "retired")
        say(owner, "kv", "space", "rekey", "fleet", "--without", thief.id, "--without", retired.id)
        wait_for("the erasure", lambda: values(owner, "fleet/") == {"kept": "2", "repaired": "fixed", "undone": "good"})
        batch(owner, {"kept": "3", "undone": "later"})
        check(writes(owner, "fleet/") == [("kept", "1"), ("kept", "2"), ("kept", "3"), ("repaired", "good"), ("repaired", "fixed"),
                                          ("undone", "good"), ("undone", "later")], writes(owner, "fleet/"))
        check([w["host"] for w in lines(owner, "kv", "history", "fleet/kept")] == [retired.host, retired.host, owner.host], "the hosts")
        check(restore(owner, "fleet/", during, "--prefix", code=1) == {"repaired": "unknown"}, "an erased value is restored")
        restore(owner, "fleet/", at, "--prefix")
        check(values(owner, "fleet/") == {"kept": "2", "repaired": "good", "undone": "good"}, values(owner, "fleet/"))


@extended
def a_restore_never_replaces_a_write_that_it_has_not_seen():
    """The command's output is a full pipe, which stops the command between its plan and its writes."""
    with Swarm() as swarm:
        nodes = owner, other = make_fleet(swarm, "owner", "other")
        say(owner, "config", "set", "storage.history", "fleet/a")
        unknown = {f"z/{i:0200}": "1" for i in range(1000)}
        batch(owner, {"a": "1", **unknown})
        at = moment()
        batch(owner, {"a": "2", **dict.fromkeys(unknown, "2")})
        settle(*nodes)
        say(owner, "config", "set", "storage.history", "fleet/")
        with subprocess.Popen([PROGRAM, "--data-dir", owner.dir, "kv", "restore", "fleet/", "--prefix", "--at", at, "--force"],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as command:
            command.stdout.read(1)
            put(other, "fleet", "a", "3", headers={"If-Match": "*"})
            errors = command.communicate()[1]
        check(command.returncode == 6 and b"repeat it, use --at" in errors and values(owner, "fleet/a") == {"a": "3"}, errors)


@extended
def many_keys_and_large_values_are_restored_after_a_deleted_prefix():
    with Swarm() as swarm:
        node, = start_hosts(swarm, "only", history="fleet/")
        say(node, "kv", "space", "new", "--name", "fleet", "--large-values")
        for part in range(3):
            batch(node, {f"k/{part}/{i}": str(i) for i in range(3000)})
        large = {f"k/large/{i}": f"{i:8}" * 131072 for i in range(70)}  # These exceed the history of one commit.
        for key, value in large.items():
            put(node, "fleet", key, value)
        for i in range(1500):
            put(node, "fleet", "k/hot", str(i))
        before, at = values(node, "fleet/k/2"), moment()
        say(node, "kv", "del", "fleet/k/", "--prefix")
        check(writes(node, "fleet/k/hot") == [("k/hot", str(i)) for i in range(1500)] + [("k/hot", None)], "the pages of one key")
        with ghostnet.Client(node.dir) as client:
            found = [(write.value, write.host) for write in client.space("fleet").history("k/hot")]
        check(found == [(value, node.host) for value in (*(b"%d" % i for i in range(1500)), b"")], "the history in Python")
        check(len(restore(node, "fleet/", at, "--prefix")) == 9071 and values(node, "fleet/k/2") == before, "the restore")
        check(all(get(node, "fleet", key) == value for key, value in (large | {"k/hot": "1499"}).items()), "a value differs")


@extended
def endless_overwrites_are_never_refused_and_keys_displace_the_history():
    for limit, size in ("4MiB", 100), ("32MiB", 100), ("32MiB", 30000):
        with Swarm() as swarm:
            node, = make_fleet(swarm, "only", history="fleet/", spaces_max=limit)
            room = node.json("GET", "/v1/spaces")["store_room"]
            keys = room // 32 // (size + 200)
            for turn in range(40):
                batch(node, {f"k/{i}": f"{turn:{size}}" for i in range(keys)})
            check(room / 5 < store_used(node) < room * 0.35 and ["no room"] == [text[-7:] for text in history_findings(node)], history_findings(node))
            check(writes(node, "fleet/k/0")[0] == ("k/0", f"{0:{size}}"), "overwrites have evicted the history")
            for i in range(room * 6 // 10 // 30000):
                put(node, "fleet", f"ballast/{i}", "x" * 30000)
            wait_for("the eviction", lambda: any("discarded" in text for text in history_findings(node)))


@extended
def a_purge_ends_the_restores_to_earlier_times():
    with Swarm() as swarm:
        node, = make_fleet(swarm, "only", spaces_max="4MiB", history="fleet/app/")
        batch(node, {"app/deleted": "1", "app/created-again": "1", "app/changed": "1"})
        at = moment()
        batch(node, {"app/deleted": None, "app/created-again": None})
        for i in range(28):
            put(node, "fleet", f"ballast/{i}", "x" * 60000)
        batch(node, {f"job/{i:0240}": "" for i in range(300)})
        say(node, "kv", "del", "fleet/job/", "--prefix")
        wait_for("the purge", lambda: writes(node, "fleet/app/") == [("app/changed", "1")], 60)
        batch(node, {"app/created-again": "2"})
        check("forgotten" in say(node, "kv", "restore", "fleet/app/", "--prefix", "--at", at, code=1)[1], "a purged deletion is ignored")
        say(node, "kv", "restore", "fleet/app/deleted", "--at", at, code=1)
        check(restore(node, "fleet/app/", at, "--prefix", "--force") == {"app/created-again": "unknown"}, "an old key counts as new")


@extended
def a_history_is_in_a_backup_and_ends_with_its_setting_or_after_30_days():
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        node, = swarm.start(1, env=env)
        space = say(node, "kv", "space", "new", "--name", "fleet")[0].strip()
        say(node, "config", "set", "storage.history", "fleet/a", "fleet/b", f"{space}/c")
        for value in "12":
            batch(node, {f"{prefix}/{i}": value for prefix in "abc" for i in range(700)})
        say(node, "kv", "space", "name", "renamed", space)

        passphrase = pathlib.Path(swarm.dir, "passphrase")
        passphrase.write_text("a long passphrase for this test\n")
        say(node, "backup", f"{swarm.dir}/backup", "--passphrase-file", str(passphrase))
        node.stop()
        shutil.rmtree(node.dir)
        say(node, "restore", f"{swarm.dir}/backup", "--passphrase-file", str(passphrase))
        node.start().wait_ready()

        def counts():
            return [len(writes(node, f"renamed/{prefix}")) for prefix in "abc"]
        check(counts() == [1400] * 3, f"after the backup: {counts()}")
        say(node, "config", "set", "storage.history", "mistyped/a")
        move(0, 29 * DAY)
        run_due_timers(node)
        batch(node, {"b/0": "3"}, space="renamed")
        check(counts() == [1400] * 3, f"after a mistyped setting: {counts()}")
        say(node, "config", "set", "storage.history", "fleet/a")
        batch(node, {"a/0": "3"}, space="renamed")
        move(0, 31 * DAY)
        run_due_timers(node)
        wait_for("the end of the 30 days", lambda: counts() == [701, 700, 700])
        say(node, "config", "unset", "storage.history")
        move(0, 32 * DAY)
        run_due_timers(node)
        wait_for("the removal of the history", lambda: counts() == [700] * 3)
        check(not history_findings(node), history_findings(node))


if __name__ == "__main__":
    main(three_machines_with_one_ticket_are_named_and_a_restore_equals_the_export, wrong_arguments_and_settings_are_explained,
         expiring_keys_have_no_history_and_are_left_alone, a_restore_undoes_an_expiry_that_redis_has_set_after_the_time,
         a_member_that_has_missed_a_write_or_is_cut_off_writes_nothing,
         a_key_that_was_written_before_the_first_sync_is_not_deleted, readers_keepers_revoked_writers_and_limited_tokens_learn_nothing,
         a_history_survives_a_revocation_and_a_rekey_but_hides_an_erased_writer, a_restore_never_replaces_a_write_that_it_has_not_seen,
         many_keys_and_large_values_are_restored_after_a_deleted_prefix, endless_overwrites_are_never_refused_and_keys_displace_the_history,
         a_purge_ends_the_restores_to_earlier_times, a_history_is_in_a_backup_and_ends_with_its_setting_or_after_30_days)
