"""Replicated key-value spaces with real nodes: members that come and go, rights, wrong clocks, kills."""
import base64
import http.client
import json
import os
import random
import resource
import signal
import subprocess
import tempfile
import threading
import time
from urllib.parse import quote

from libdays import ip, movable_clock, start_inside, two_namespaces
from libswarm import PATIENCE, PROGRAM, Swarm, Unix, check, extended, main, wait_for


def put(node, space, key, value, expect=200, headers=None):
    status, _, answer = node.ask("PUT", f"/v1/kv/{space}/{quote(key, '')}", value.encode(),
                                 {"Content-Type": "application/octet-stream"} | (headers or {}))
    check(status == expect, f"put {key} on node {node.index}: {status} {answer[:300]!r}")
    return json.loads(answer)


def get(node, space, key):
    status, _, answer = node.ask("GET", f"/v1/kv/{space}/{quote(key, '')}")
    return answer.decode() if status == 200 else None


def content(node, space):
    """What the replica holds, by key, with versions."""
    entries, after = {}, ""
    while True:
        page = node.json("GET", f"/v1/kv/{space}?after={quote(after, '')}")
        entries |= {e["key"]: e["version"] for e in page["entries"]}
        if not page["more"]:
            return entries
        after = page["entries"][-1]["key"]


def wait_equal(nodes, space, seconds=30):
    def equal():
        first = content(nodes[0], space)
        return all(content(n, space) == first for n in nodes[1:]) and (first or {"": 0})
    return wait_for("equal replicas", equal, seconds)


def join(owner, space, node, right="write"):
    ticket = owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": right})
    check(node.json("POST", "/v1/spaces", {"ticket": ticket["ticket"]})["id"] == space, "joined another space")
    return ticket["writer"]


def team(swarm, count):
    """Nodes that share a new space and may all write; the first owns it."""
    nodes = swarm.start(count)
    space = nodes[0].json("POST", "/v1/spaces", {})["id"]
    return nodes, space, [join(nodes[0], space, node) for node in nodes[1:]]


def three_members_write_one_is_off_for_a_while_and_all_are_equal_again():
    with Swarm() as swarm:
        nodes, space, _ = team(swarm, 3)
        a, b, c = nodes
        for i, node in enumerate(nodes):
            for k in range(20):
                put(node, space, f"n{i}/{k}", f"from {i}")
            put(node, space, "same", f"by {i}")
        check(len(wait_equal(nodes, space)) == 61, "not every key arrived")
        check(get(a, space, "same") == "by 2", "not the last write won")
        c.stop()
        for k in range(30):
            put(a, space, f"off/{k}", "new")
            put(b, space, f"n2/{k % 20}", "changed")
        status, _, _ = b.ask("DELETE", f"/v1/kv/{space}/n0%2F0")
        check(status == 200, f"delete: {status}")
        c.id = None
        c.start().wait_ready()
        put(c, space, "back", "again")
        check(len(wait_equal(nodes, space)) == 91, "not every key arrived")
        check(get(c, space, "n0/0") is None and get(c, space, "n2/1") == "changed", "an old value came back")
        swarm.drain()


@extended
def who_was_away_is_told_everything_once():
    """Four members have what the fifth missed; one of them brings it, not all."""
    with Swarm() as swarm:
        nodes, space, _ = team(swarm, 5)
        away = nodes[-1]
        put(nodes[0], space, "before", "x")
        wait_equal(nodes, space)
        away.stop()
        for k in range(300):
            put(nodes[0], space, f"missed/{k}", base64.b64encode(os.urandom(7500)).decode())
        wait_equal(nodes[:-1], space)
        away.id = None
        away.start().wait_ready()
        wait_equal(nodes, space)
        time.sleep(1)  # the others come, too: nothing is waited for
        came = away.json("GET", "/v1/node")["bytes_in"]
        check(3_000_000 < came < 5_000_000, f"{came} bytes came for 3,000,000")
        return f"{came:,} bytes for 3,000,000"


def a_put_waits_until_members_have_it():
    with Swarm() as swarm:
        nodes, space, _ = team(swarm, 3)
        a, b, c = nodes
        for i in range(20):
            answer = a.ask("PUT", f"/v1/kv/{space}/k{i}?wait=3", str(i).encode())
            check(answer[0] == 200 and json.loads(answer[2])["replicas"] == 3, f"{answer}")
            check(get(b, space, f"k{i}") == str(i) and get(c, space, f"k{i}") == str(i), "it was not there when it was said")
        c.kill()
        late = a.cli("kv", "put", "late", "x", "--space", space, "--wait", "3", "--timeout", "2s")
        check(late.returncode == 5 and b"2 of 3 replicas have stored the write" in late.stderr, f"{late}")
        check(get(b, space, "late") == "x", "what too few have is gone")
        check(a.cli("kv", "put", "soon", "y", "--space", space, "--wait", "2").returncode == 0, "two are enough")
        c.id = None
        c.start().wait_ready()
        again = a.cli("kv", "put", "again", "z", "--space", space, "--wait", "3", "--timeout", "60s")
        check(again.returncode == 0 and get(c, space, "again") == "z" and get(c, space, "late") == "x", f"{again}")
        status, _, answer = a.ask("PUT", f"/v1/kv/{space}/k?wait=99", b"x")
        check(status == 400, f"{status} {answer}")
        swarm.drain()


@extended
def a_member_with_a_full_disk_does_not_count():
    with Swarm() as swarm:
        (a, b), space, _ = team(swarm, 2)
        put(a, space, "k", "0")
        wait_equal([a, b], space)
        resource.prlimit(b.process.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
        late = a.cli("kv", "put", "k", "1", "--space", space, "--wait", "2", "--timeout", "2s")
        check(late.returncode == 5 and b"1 of 2 replicas have stored the write" in late.stderr, f"{late}")
        resource.prlimit(b.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
        again = a.cli("kv", "put", "l", "2", "--space", space, "--wait", "2", "--timeout", "60s")
        check(again.returncode == 0 and get(b, space, "k") == "1" and get(b, space, "l") == "2", f"{again}")


@extended
def members_find_each_other_when_the_one_who_invited_them_is_gone():
    with Swarm() as swarm:
        (owner, b, c), space, _ = team(swarm, 3)
        put(owner, space, "hello", "you")
        wait_equal([owner, b, c], space)
        wait_for("b and c to know each other", lambda: all(n.json("GET", "/v1/spaces")["spaces"][0]["members"] == 2 for n in (b, c)))
        owner.kill()
        put(b, space, "still", "here")
        wait_for("the key without the owner", lambda: get(c, space, "still") == "here")


def rights_are_what_the_owner_says():
    with Swarm() as swarm:
        owner, writer, reader = swarm.start(3)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        key = join(owner, space, writer)
        join(owner, space, reader, "read")
        put(writer, space, "a", "1")
        wait_for("the key", lambda: get(reader, space, "a") == "1")
        check("read-only access" in put(reader, space, "b", "2", 403)["detail"], "no reason given")
        status, _, answer = writer.ask("POST", f"/v1/spaces/{space}/tickets", b'{"right":"write"}',
                                       {"Content-Type": "application/json"})
        check(status == 403 and b"only the owner" in answer, f"a writer lets others write: {status}")
        owner.ask("DELETE", f"/v1/spaces/{space}/writers/{key}")
        wait_for("the revocation", lambda: writer.ask("PUT", f"/v1/kv/{space}/c", b"3")[0] == 403)
        check(get(owner, space, "a") == "1", "what was written before is gone")
        owner.ask("DELETE", f"/v1/spaces/{space}/writers/{key}?erase=1")
        wait_for("what it wrote to go", lambda: get(reader, space, "a") is None and get(owner, space, "a") is None)
        status, _, answer = owner.ask("POST", "/v1/spaces", b'{"ticket":"ghostspace:abc"}',
                                      {"Content-Type": "application/json"})
        check(status == 400 and b"invalid or incomplete ticket" in answer, f"{status} {answer!r}")
        check(reader.ask("DELETE", f"/v1/spaces/{space}")[0] == 204, "cannot leave")
        check(not reader.json("GET", "/v1/spaces")["spaces"], "still a member")


@extended
def an_owner_who_leaves_is_told_and_can_come_back():
    with Swarm() as swarm:
        (owner, writer), space, _ = team(swarm, 2)
        put(owner, space, "k", "v")
        wait_equal([owner, writer], space)
        told = writer.cli("kv", "space", "leave", space)
        check(told.returncode == 0 and not told.stderr, f"who does not own it is warned: {told}")
        join(owner, space, writer)
        wait_equal([owner, writer], space)
        told = owner.cli("kv", "space", "leave", space)
        check(told.returncode == 0 and not told.stdout and b"writers can no longer be added" in told.stderr, f"{told}")
        ticket = told.stderr.decode().split("'")[1]
        check(owner.cli("kv", "space", "join", ticket).stdout.decode().strip() == space, "the ticket that was told is of no use")
        check(join(owner, space, writer), "who came back does not own it")
        put(owner, space, "unsent", "only here")
        wait_equal([owner, writer], space)
        writer.cli("kv", "space", "leave", space)
        writer.stop()
        owner.cli("kv", "del", "k", "--space", space)
        told = owner.cli("kv", "space", "leave", space, "--json")
        saved = json.loads(told.stdout)["file"]
        check(told.returncode == 0 and saved in told.stderr.decode() and os.stat(saved).st_mode & 0o777 == 0o600, f"{told}")
        other = owner.json("POST", "/v1/spaces", {})["id"]
        check(b"deletion" in owner.cli("kv", "import", saved, "--space", other).stderr, "the deletion is not reported")
        check(owner.cli("kv", "get", "unsent", "--space", other).stdout.strip() == b"only here", "the write is lost")


@extended
def who_joins_and_reaches_nobody_is_told_why():
    with Swarm() as swarm, Swarm() as other:
        seed, crashed, left, *joining = swarm.start(6)
        alone, = other.start(1)

        def ticket_of(node):
            space = node.json("POST", "/v1/spaces", {})["id"]
            return space, node.json("POST", f"/v1/spaces/{space}/tickets", {"right": "read"})["ticket"]
        (_, silent), (space, refused), (_, nobody) = ticket_of(crashed), ticket_of(left), ticket_of(crashed)
        left.ask("DELETE", f"/v1/spaces/{space}")
        crashed.kill()
        nobody = nobody.split(",peer=")[0]
        cases = [(joining[0], silent, "none of 1 known members responds"), (joining[1], refused, "1 of 1 members refused to sync"),
                 (joining[2], nobody, "no other member was found in the network"), (alone, nobody, "has no peers yet")]
        began = time.monotonic()
        runs = [subprocess.Popen([PROGRAM, "--data-dir", node.dir, "kv", "space", "join", ticket], stdin=subprocess.DEVNULL,
                                 stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) for node, ticket, _ in cases]
        for run, (node, _, why) in zip(runs, cases):
            told = run.communicate(timeout=30 * PATIENCE)[1]
            check(run.returncode == 0 and why in told, f"wanted '{why}', got {run.returncode} '{told}'")
            check(why in node.json("GET", "/v1/spaces")["spaces"][0]["trouble"], "the API does not tell it")
        return f"told after {time.monotonic() - began:.0f} s"


def a_public_space_is_read_from_any_node():
    with Swarm() as swarm:
        owner, writer, stranger = swarm.start(3)
        space = owner.json("POST", "/v1/spaces", {"public": True})["id"]
        join(owner, space, writer)
        put(owner, space, "status", "green")
        put(writer, space, "weather", "rain")  # not the owner's own: placed all the same
        read = lambda key: stranger.cli("kv", "get", f"{space}/{key}")
        wait_for("both keys in the DHT", lambda: read("status").stdout == b"green" and read("weather").stdout == b"rain", 30)
        check(put(stranger, space, "status", "x", 403), "a stranger writes")
        put(owner, space, "status", "red")
        wait_for("the change", lambda: read("status").stdout == b"red", 30)
        owner.ask("DELETE", f"/v1/kv/{space}/weather")
        wait_for("the end of a key", lambda: read("weather").returncode == 3, 30)
        swarm.drain()


def holds(node, text):
    """Whether the words lie anywhere in the folder of a node."""
    return any(text in open(os.path.join(path, name), "rb").read()
               for path, _, names in os.walk(node.dir) for name in names if name.endswith(".mdb") or name == "log")


def a_sealed_space_is_read_by_its_members_alone():
    with Swarm() as swarm:
        owner, writer, keeper, reader, stranger = swarm.start(5)
        space = owner.json("POST", "/v1/spaces", {"sealed": True, "public": True})["id"]
        join(owner, space, writer)
        join(owner, space, keeper, "keep")
        name, value = "plans/perpetuum-mobile", "it turns and turns"
        put(owner, space, name, value)
        put(writer, space, "plans/b", "x" * 65471)
        put(writer, space, "z", "last")
        put(writer, space, "too large", "x" * 65472, 413)
        wait_equal([owner, writer], space)
        listed = writer.json("GET", f"/v1/kv/{space}?prefix=plans%2F")["entries"]
        check([(e["key"], e["size"]) for e in listed] == [("plans/b", 65471), (name, len(value))], f"{listed}")
        check(get(writer, space, name) == value, "a member cannot read it")

        state = lambda node: node.json("GET", "/v1/spaces")["spaces"][0]
        wait_for("the keeper to have it all", lambda: state(keeper)["mark"] == state(owner)["mark"])
        check(state(keeper)["role"] == "keeper" and state(keeper)["sealed"], f"{state(keeper)}")
        for path in f"/v1/kv/{space}/{quote(name, '')}", f"/v1/kv/{space}":
            status, _, answer = keeper.ask("GET", path)
            check(status == 403 and b"cannot decrypt the space" in answer, f"{status} {answer!r}")
        status, _, answer = keeper.ask("POST", f"/v1/spaces/{space}/tickets", b'{"right":"read"}', {"Content-Type": "application/json"})
        check(status == 403, f"a keeper gives away what it has not: {status}")

        ticket = owner.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]
        keep = owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "keep"})["ticket"]
        read = lambda *where: stranger.cli("kv", "get", name, "--space", *where)
        wait_for("the key in the DHT", lambda: read(ticket).stdout == value.encode(), 30)
        check(read(space).returncode == 3, "it can be found without a ticket")
        check(read(keep).returncode == 2 and b"cannot read the space" in read(keep).stderr, f"{read(keep)}")

        owner.kill()
        writer.kill()
        reader.json("POST", "/v1/spaces", {"ticket": ticket})
        wait_for("the keeper to hand it on", lambda: get(reader, space, name) == value, 60)
        check(holds(reader, name.encode()) and not holds(keeper, name.encode()) and not holds(keeper, value.encode())
              and not holds(stranger, name.encode()), "who must not read has it on the disk")
        left = json.loads(reader.cli("kv", "space", "leave", space, "--json").stdout)
        check(left["writes"] == 3, f"a member that leaves relies on a storage-only member: {left}")
        keeper.json("POST", "/v1/spaces", {"ticket": ticket})
        wait_for("the keeper to become a reader", lambda: get(keeper, space, name) == value and name in content(keeper, space))


def the_own_space_is_watched_like_any_other():
    with Swarm() as swarm:
        node, = swarm.start(2)[:1]
        watch = subprocess.Popen([PROGRAM, "--data-dir", node.dir, "kv", "watch", "a/", "--space", "own"], stdin=subprocess.DEVNULL,
                                 stdout=subprocess.PIPE, text=True)
        lines = []
        threading.Thread(target=lambda: lines.extend(watch.stdout), daemon=True).start()

        def heard():  # the watch may begin after the first writes
            node.cli("kv", "put", "b", "no", "--space", "own")
            node.cli("kv", "put", "a/1", "yes", "--space", "own")
            return lines
        wait_for("the change", heard)
        check(all(line.endswith("put a/1 = yes\n") for line in lines), f"{lines}")
        node.cli("kv", "put", "a/2", "soon over", "--ttl", "1s", "--space", "own")
        wait_for("its end", lambda: lines[-1].endswith("del a/2\n"))
        node.stop()
        check(watch.wait(10 * PATIENCE) == 1, "a watch that sees nothing any more looks as if it had ended well")


def a_watcher_hears_of_changes_and_goes_on_where_it_stopped():
    with Swarm() as swarm:
        (a, b), space, _ = team(swarm, 2)

        def watch(*options):
            return subprocess.Popen([PROGRAM, "--data-dir", b.dir, "kv", "watch", "--space", space, *options],
                                    stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)

        def end(process):
            process.send_signal(signal.SIGINT)
            check(process.wait(10 * PATIENCE) == 0, "Ctrl-C is an error")
            process.stdout.close()

        put(a, space, "before", "0")
        wait_equal([a, b], space)
        first = watch("--after", "0")
        check(first.stdout.readline().endswith("put before = 0\n"), "what is there comes first")
        put(a, space, "x/1", "one")
        cursor, *words = first.stdout.readline().split()
        check(words == ["put", "x/1", "=", "one"], f"{words}")
        end(first)
        put(a, space, "y/1", "not wanted")
        a.ask("DELETE", f"/v1/kv/{space}/x%2F1")
        put(b, space, "x/2", "two")
        again = watch("x/", "--after", cursor)
        lines = sorted(again.stdout.readline().split(maxsplit=1)[1] for _ in range(2))
        check(lines == ["del x/1\n", "put x/2 = two\n"], f"{lines}")
        end(again)


def a_watcher_that_reads_late_misses_nothing():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {})["id"]
        connection = Unix(os.path.join(node.dir, "api.sock"), 20 * PATIENCE)
        connection.request("GET", f"/v1/kv/{space}/watch?after=0", headers={"Accept": "application/x-ndjson"})
        answer = connection.getresponse()
        wanted = [f"k{i}" for i in range(300)]
        for key in wanted:
            put(node, space, key, "x" * 4000)
        messages = [json.loads(answer.readline()) for _ in wanted]
        check([m["data"].get("key") for m in messages] == wanted, f"{[m['type'] for m in messages]}")
        check([m["seq"] for m in messages] == list(range(1, 301)), "the numbers have gaps")
        connection.close()


def a_version_is_compared_and_set_once():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        space = node.json("POST", "/v1/spaces", {})["id"]
        version = put(node, space, "n", "0", headers={"If-None-Match": "*"})["version"]
        put(node, space, "n", "0", 412, {"If-None-Match": "*"})
        won = []

        def race(i):
            answer = node.cli("kv", "put", "n", str(i), "--space", space, "--if-version", str(version))
            won.append(i) if answer.returncode == 0 else check(answer.returncode == 6, answer.stderr)
        threads = [threading.Thread(target=race, args=(i,)) for i in range(1, 9)]
        [t.start() for t in threads]
        [t.join() for t in threads]
        check(len(won) == 1 and get(node, space, "n") == str(won[0]), f"{won} all set it")


def a_clock_a_year_ahead_is_told_and_does_no_harm():
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        a, witness = swarm.start(2)
        b, = swarm.start(1, env=env)
        space = a.json("POST", "/v1/spaces", {})["id"]
        join(a, space, witness)
        move(365 * 86400)
        join(a, space, b)
        put(a, space, "k", "a")
        wait_for("the clock to be noticed", lambda: b.ask("PUT", f"/v1/kv/{space}/k", b"b")[0] == 403)
        check("clock is ahead" in put(b, space, "k", "b", 403)["detail"], "no reason given")
        check(get(a, space, "k") == "a", "a date from the future won")
        move(0)
        wait_for("writing with the right time", lambda: b.ask("PUT", f"/v1/kv/{space}/k", b"c")[0] == 200, 90)
        wait_for("the others to take it", lambda: get(a, space, "k") == "c")


def one_member_with_a_slow_clock_blocks_no_writes():
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        a, = swarm.start(1)
        b, = swarm.start(1, env=env)
        move(-600)
        spaces = {right: a.json("POST", "/v1/spaces", {"sealed": right == "keep"})["id"] for right in ("keep", "read", "write")}
        for right, space in spaces.items():
            join(a, space, b, right)
        wait_for("all to meet", lambda: all(s["reached"] == 1 for s in a.json("GET", "/v1/spaces")["spaces"]))
        put(a, spaces["keep"], "k", "v")
        put(a, spaces["read"], "k", "v")
        put(a, spaces["write"], "k", "v")


def names_of_keys_do_not_drive_the_terminal():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {})["id"]
        put(node, space, "a\x1b]0;title\x07", "x")
        listed = node.cli("kv", "list", "--space", space).stdout
        check(listed.startswith(b"a?]0;title? "), f"{listed}")


@extended
def a_cut_network_heals_in_seconds(cut=float(os.environ.get("GN_CUT", "5"))):
    with two_namespaces() as ends, Swarm() as swarm:
        if not ends:
            return "SKIPPED: network namespaces need root"
        for i, (name, device) in enumerate(ends):
            ip("-n", name, "addr", "add", f"10.213.0.{i + 1}/24", "dev", device)
        a = start_inside(swarm, ends[0][0], 0, "--listen", "10.213.0.1:0")
        b = start_inside(swarm, ends[1][0], 1, "--listen", "10.213.0.2:0", "--bootstrap", a.address)
        space = a.json("POST", "/v1/spaces", {})["id"]
        join(a, space, b)
        put(a, space, "before", "the cut")
        wait_equal([a, b], space)
        # Frames go to a card that nobody has: they vanish without an error, as in a network that is cut elsewhere.
        for i, (name, device) in enumerate(ends):
            ip("-n", name, "neigh", "replace", f"10.213.0.{2 - i}", "lladdr", "02:00:00:00:00:99", "dev", device, "nud", "permanent")
        until, written = time.monotonic() + cut, 0
        while time.monotonic() < until:
            put(a, space, f"a{written}", "x")
            put(b, space, f"b{written}", "y")
            put(a if written % 2 else b, space, "both", str(written))
            written += 1
            time.sleep(0.05)
        for i, (name, device) in enumerate(ends):
            ip("-n", name, "neigh", "del", f"10.213.0.{2 - i}", "dev", device)
        healed = time.monotonic()
        check(len(wait_equal([a, b], space, 60)) == 2 * written + 2, "keys are missing")
        return f"{3 * written} writes while cut for {cut:.0f} s, equal {time.monotonic() - healed:.1f} s after the heal"


@extended
def a_full_store_is_a_clear_error_and_the_rest_goes_on():
    with Swarm() as swarm:
        settings = os.path.join(swarm.dir, "small.ini")
        open(settings, "w").write("[storage]\nspaces-max = 4MiB\n")
        large, = swarm.start(1)
        small, = swarm.start(1, ["--config", settings])
        space = large.json("POST", "/v1/spaces", {})["id"]
        join(large, space, small)
        own = small.json("POST", "/v1/spaces", {})["id"]
        writer = join(small, own, large)
        for i in range(100):
            status, _, answer = small.ask("PUT", f"/v1/kv/{space}/own{i}", bytes(60000))
            if status != 200:
                break
        check(status == 507 and b"limit of 4194304 bytes" in answer, f"{status} {answer[:200]!r}")
        check(i > 40 and len(small.ask("GET", f"/v1/kv/{space}/own{i - 1}")[2]) == 60000, "what was acknowledged is gone")
        rest = 0
        while small.ask("PUT", f"/v1/kv/{space}/rest{rest}", b"")[0] == 200:
            rest += 1
        put(large, space, "more", "x" * 60000)
        wait_for("the other to hear why", lambda: "full" in (large.json("GET", "/v1/spaces")["spaces"][0]["trouble"] or ""), 30)
        wait_for("the small one's entries", lambda: len(content(large, space)) == i + rest + 1, 30)
        check(small.ask("DELETE", f"/v1/spaces/{own}/writers/{writer}?erase=1")[0] == 204, "a full store protects who has filled it")
        check(small.ask("DELETE", f"/v1/spaces/{space}")[0] == 204, "a full store cannot be emptied")
        put(small, own, "room", "again")


class Store:
    """A process of examples/kv-store/kv_store.c."""

    def __init__(self, folder, *ticket):
        program = os.path.join(os.environ.get("GN_BUILD_DIR", "build/dev"), "kv-store")
        self.process = subprocess.Popen([program, folder, *ticket], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1,
                                        env=dict(os.environ, LISTEN="127.0.0.1:0"))
        self.greeting = self.process.stdout.readline().strip()

    def ask(self, line):
        self.process.stdin.write(line + "\n")
        return self.process.stdout.readline().strip()

    def end(self):
        self.process.stdin.close()
        check(self.process.wait(10 * PATIENCE) == 0, "the example ends badly")
        self.process.stdout.close()


def the_example_is_a_store_that_survives_partitions():
    with tempfile.TemporaryDirectory(prefix="gn-") as folder:
        stores = [Store(f"{folder}/0")]
        try:
            kind, ticket = stores[0].greeting.split()
            check(kind == "ticket", stores[0].greeting)
            stores += [Store(f"{folder}/{i}", ticket) for i in (1, 2)]
            check(stores[0].ask("put colour blue").startswith("ok "), "put")
            for s in stores:
                wait_for("the value everywhere", lambda: s.ask("get colour") == "= blue")
            stores[2].process.send_signal(signal.SIGSTOP)  # as good as a cut cable
            stores[0].ask("put colour red and green")
            stores[1].ask("put shape round")
            stores[2].process.send_signal(signal.SIGCONT)
            for s in stores:
                wait_for("the heal", lambda: s.ask("list") == "colour shape (2 keys)" and s.ask("get colour") == "= red and green", 30)
        finally:
            for s in stores:
                s.end()


@extended
def killed_while_writing_no_acknowledged_write_is_lost(rounds=int(os.environ.get("GN_KILLS", "8"))):
    rng = random.Random(7)
    with Swarm() as swarm:
        nodes, space, _ = team(swarm, 2)
        victim, other = nodes[1], nodes[0]
        written, kills = {}, 0
        for _ in range(rounds):
            stop = threading.Timer(rng.uniform(0.02, 0.4) * PATIENCE, victim.process.send_signal, [signal.SIGKILL])
            stop.start()
            try:
                while True:
                    key, value = f"k{rng.randrange(500)}", str(rng.random())
                    put(victim, space, key, value)
                    written[key] = {value}
            except (OSError, http.client.HTTPException):
                written.setdefault(key, {None}).add(value)  # not acknowledged: it may have happened, or come back later
            stop.join()
            victim.process.wait()
            victim.forget()
            kills += 1
            victim.id = None
            victim.start().wait_ready()
            for key, values in written.items():
                now = get(victim, space, key)
                check(now in values, f"{key} is {now}, written was {values}")
        wait_equal(nodes, space)
        check(all(get(other, space, k) in v for k, v in written.items()), "the other member has something else")
        return f"{kills} kills, {len(written)} keys"


def a_standbys_first_write_does_not_publish_the_entries_that_it_has_received():
    """Both nodes sign with the owner's key, so the gossip would repeat every entry that the write examines."""
    with Swarm() as swarm:
        main_node, standby = swarm.start(2)
        space = main_node.json("POST", "/v1/spaces", {})["id"]
        join(main_node, space, standby, "owner")
        wait_for("the gossip", lambda: put(main_node, space, "first", "1") and get(standby, space, "first"), 30)
        for number in range(100):
            put(main_node, space, f"k{number}", os.urandom(1000).hex())
        wait_equal([main_node, standby], space)
        before = standby.json("GET", "/v1/node")["bytes_out"]
        put(standby, space, "last", "1")
        wait_equal([main_node, standby], space)
        sent = standby.json("GET", "/v1/node")["bytes_out"] - before
        check(sent < 100_000, f"the standby has sent {sent} bytes")


if __name__ == "__main__":
    main(three_members_write_one_is_off_for_a_while_and_all_are_equal_again,
         who_was_away_is_told_everything_once, a_put_waits_until_members_have_it,
         a_member_with_a_full_disk_does_not_count,
         members_find_each_other_when_the_one_who_invited_them_is_gone, rights_are_what_the_owner_says,
         an_owner_who_leaves_is_told_and_can_come_back, who_joins_and_reaches_nobody_is_told_why,
         a_public_space_is_read_from_any_node, a_sealed_space_is_read_by_its_members_alone, the_own_space_is_watched_like_any_other,
         a_watcher_hears_of_changes_and_goes_on_where_it_stopped,
         a_watcher_that_reads_late_misses_nothing, a_version_is_compared_and_set_once, a_clock_a_year_ahead_is_told_and_does_no_harm,
         one_member_with_a_slow_clock_blocks_no_writes, names_of_keys_do_not_drive_the_terminal,
         a_full_store_is_a_clear_error_and_the_rest_goes_on,
         a_cut_network_heals_in_seconds, the_example_is_a_store_that_survives_partitions,
         killed_while_writing_no_acknowledged_write_is_lost, a_standbys_first_write_does_not_publish_the_entries_that_it_has_received)
