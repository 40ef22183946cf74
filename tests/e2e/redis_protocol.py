"""Redis clients use a space with the permissions and limits of the control API, and get the replies of a real Redis."""
import contextlib
import http.client
import os
import pathlib
import random
import re
import shutil
import subprocess
import time
from typing import Any

from kv_conflicts import losers, make_team, restart, write_apart
from libredis import OK, QUEUED, Client, encode, is_error, real_redis, serve, token_of
from libswarm import PATIENCE, SANITIZED, Swarm, check, extended, main, wait_for

HERE = pathlib.Path(__file__).resolve().parent
NODE_MODULES = HERE.parents[1] / "build/tools/redis-clients/node_modules"
NO_TOOLS = "SKIPPED: redis-tools is missing (./dev test installs it)"
LISTEN = ["--redis", "127.0.0.1:0"]
FUTURE = 4000000000
PATTERNS = ["*", "k?", "k[0-2]", "k[^1]", "*a*b", "a\\*b", "k[3-1]*", "ü*", "k1", "??", "[ak]*[b2]"]


def random_command(rng: random.Random) -> list[Any]:
    """Lifetimes are at least 1,000 s apart, so no key expires during the test."""
    def key() -> str:
        return rng.choice(["k1", "k2", "k3", "a*b", "a b", "ü/x"])

    def value() -> bytes:
        return rng.choice([b"", b"\r\n", rng.randbytes(rng.randrange(12)), rng.randbytes(3000), number(), number()])

    def number() -> bytes:
        return str(rng.choice([rng.randrange(-99, 99)] * 6 + [2 ** 63 - 1, -2 ** 63, 2 ** 63, "1.5", "-2e3", " 1", "inf", "-0"])).encode()

    def options(*names: str) -> list[str]:
        return rng.choices(names, k=rng.choice([1, 1, 2, 3]))

    def time(unit: str) -> Any:
        valid = (rng.randrange(1, 9) * 1000 + FUTURE * unit.endswith("AT")) * (1000 if unit[0] == "P" else 1)
        return rng.choice([valid] * 8 + [0, -5, -2 ** 63, "x", "01", 7 if unit.endswith("AT") else valid])

    unit, expire = rng.choice(["EX", "PX", "EXAT", "PXAT"]), rng.choice(["EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"])
    keys = [key() for _ in range(rng.randrange(4))]
    return rng.choice([
        ["SET", key(), value()], ["set", key(), value(), unit, time(unit)], ["SET", key(), value(), rng.choice(["KEEPTTL", "EX"])],
        ["SETEX", key(), time("EX"), value()], ["PSETEX", key(), time("PX"), value()], [expire, key(), time(expire)],
        ["MSET", *(word for k in keys for word in (k, value()))], ["MSET", *keys], ["GET", *keys],
        [rng.choice(["DEL", "UNLINK"]), *keys], [rng.choice(["MGET", "EXISTS", "TOUCH"]), *keys],
        [rng.choice(["GET", "STRLEN", "TYPE", "PERSIST"]), key()], [rng.choice(["TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"]), key()],
        ["GETEX", key(), *rng.choice([[], ["PERSIST"], ["EX", 5000], ["EXAT", FUTURE], ["PXAT", 7]])],
        ["SET", key(), value(), *options("NX", "XX", "GET", "KEEPTTL"), *rng.choice([[], [unit, time(unit)]])],
        ["EXPIREAT", key(), rng.choice([time("AT"), FUTURE]), *options("NX", "XX", "GT", "LT", "GET")],
        [rng.choice(["INCR", "DECR", "GETDEL"]), key()], [rng.choice(["INCRBY", "DECRBY", "INCRBYFLOAT"]), key(), number()],
        [rng.choice(["SETNX", "GETSET", "APPEND"]), key(), value()], ["SETRANGE", key(), rng.randrange(-1, 20), value()],
        [rng.choice(["RENAME", "RENAMENX"]), key(), key()], ["MSETNX", *(word for k in keys for word in (k, value()))],
        ["GETRANGE", key(), rng.randrange(-14, 14), rng.randrange(-14, 14)], rng.choice([["PING"], ["ECHO", value()], ["SELECT", 0]])])


def agree(name: str, ours: Any, theirs: Any) -> bool:
    """The servers run a command at different moments, so only the times that the test has chosen must be exactly equal."""
    unit = {"TTL": 1, "EXPIRETIME": 1, "PTTL": 1000, "PEXPIRETIME": 1000}.get(name)
    if unit and isinstance(theirs, int) and isinstance(ours, int) and 0 < theirs < FUTURE * unit:
        return abs(ours - theirs) < 300 * unit
    return ours == theirs


def compare_sequence(seed: int, clients: list[Client]) -> None:
    rng = random.Random(seed)
    for client in clients:
        client.call(["HELLO", 2 + seed % 2])
    for _ in range(60):
        commands = sent = [random_command(rng) for _ in range(rng.choice([1, 3, 20]))]
        if rng.random() < 0.3:
            watch = [["WATCH", "k1", "k2"], rng.choice([["SETNX", "k1", 1], ["INCR", "k2"], ["SET", "k3", 1], ["UNWATCH"]])]
            sent = [*rng.choice([[], watch]), ["MULTI"], *commands, rng.choice([["EXEC"]] * 4 + [["DISCARD"]])]
        elif rng.random() < 0.1:
            sent.append(["FLUSHDB"])
        ours, theirs = (client.pipeline(*sent) for client in clients)
        rows = list(zip(sent, ours, theirs))
        if sent[-1] == ["EXEC"] and isinstance(theirs[-1], list):
            rows[-1:] = zip(commands, ours[-1], theirs[-1], strict=True)
        pattern = rng.choice(PATTERNS)
        rows.append((["KEYS", pattern], *((sorted(c.call(["KEYS", pattern])), set(c.scan("MATCH", pattern))) for c in clients)))
        for command, our, their in rows:
            check(agree(command[0], our, their), f"seed {seed}, {command!r:.200}: expected {their!r:.200}, got {our!r:.200}")


@extended
def random_commands_get_the_replies_of_a_real_redis() -> str:
    if not shutil.which("redis-cli"):
        return NO_TOOLS
    seeds = int(os.environ.get("GN_SEEDS", "4"))
    with Swarm() as swarm, real_redis(swarm.dir):
        node = serve(swarm, f"{swarm.dir}/ghostnet.sock", "primary", sealed=True)
        clients = [Client(node.redis, token_of(node)), Client(f"{swarm.dir}/redis.sock")]
        for seed in range(seeds):
            compare_sequence(seed, clients)
        swarm.drain()
        check(not os.path.exists(node.redis), "the socket file remains")
    return f"{seeds} seeds"


def output_of(*command: Any, stdin: bytes = b"") -> str:
    done = subprocess.run(list(map(str, command)), input=stdin, capture_output=True, timeout=120 * PATIENCE, check=False)
    check(done.returncode == 0 and not done.stderr, f"{command[0]} exited with {done.returncode}: {done.stdout + done.stderr!r:.900}")
    return done.stdout.decode()


PYTHON_CLIENT = """
import sys, redis
r = redis.Redis.from_url(sys.argv[1], client_name="test")
print(r.pipeline().set("p", 1, ex=900).get("p").execute(), r.client_getname(), r.info()["loading"], len(list(r.scan_iter("bulk:*"))))
"""


def real_clients_need_only_an_address_and_credentials() -> str:
    if not shutil.which("redis-cli"):
        return NO_TOOLS
    with Swarm() as swarm:
        node = serve(swarm)
        url = f"redis://app:{token_of(node)}@{node.redis}"
        cli = ["redis-cli", "--no-auth-warning", "-u", url]
        check("errors: 0, replies: 1100" in output_of(*cli, "--pipe", stdin=b"".join(encode(f"SET bulk:{i} {i}") for i in range(1100))), "--pipe")
        check(output_of(*cli, "-3", "dbsize") == "1100\n", "DBSIZE")
        check(node.ask("GET", "/v1/kv/app/bulk:7")[2] == b"7", "the control API reads another value")
        printed = output_of("/usr/bin/python3", "-c", PYTHON_CLIENT, url)
        check(printed == "[True, b'1'] test 0 1100\n", printed)
        printed = output_of("redis-benchmark", "-u", url, "-t", "set,get,mset", "-n", 200, "--csv")
        check(len(printed.splitlines()) == 4, printed)
        swarm.drain()
    return ""


def tokens_keep_their_limits() -> None:
    with Swarm() as swarm:
        node = serve(swarm)
        other = node.json("POST", "/v1/spaces", {})["id"]
        reader = node.json("POST", "/v1/tokens", {"name": "reader", "spaces": ["app"], "read_only": True})["token"]
        client = Client(node.redis)
        for command in "GET a", "HELLO 3", "PSUBSCRIBE *":
            client.refuses(command, "NOAUTH")
        for credentials in ("wrong",), ("own", token_of(node)), (node.id, token_of(node)), (other, reader), ("missing", reader):
            client.refuses(["AUTH", *credentials], "WRONGPASS")
        check(client.call(["HELLO", 3, "AUTH", "default", reader])[0] == "%", "HELLO")
        client.expect("EXISTS a", 0)
        client.refuses("SET a 1", "NOPERM")
        client.call("PSUBSCRIBE *")
        client.refuses(["AUTH", other, token_of(node)], "subscriptions")
        node.json("DELETE", "/v1/tokens/reader", expect=(204,))
        Client(node.redis, token_of(node)).expect("SET secret 1", OK)
        check(client.input.read() == b"", "the revoked token was not disconnected silently")
        check(re.search(rb"\nghostnet_api_denied_total 8\n", node.ask("GET", "/metrics")[2]), "the refusals were not counted")
        swarm.drain()


@extended
def a_missing_replica_is_not_reported_as_missing_keys() -> None:
    with Swarm(LISTEN) as swarm:
        owner, node = swarm.start(2)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        ticket = owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "read"})["ticket"]
        client, watcher = (Client(owner.redis, space, token_of(owner)) for _ in range(2))
        watcher.call("PSUBSCRIBE *")
        owner.json("DELETE", f"/v1/spaces/{space}", expect=(200, 204))
        check(watcher.input.read() == b"", "the subscriber was not disconnected silently")
        client.refuses("GET a", "has left")
        owner.stop()
        node.json("POST", "/v1/spaces", {"ticket": ticket})
        client = Client(node.redis, space, token_of(node))
        for command in "GET a", "DEL a", "KEYS *", "SCAN 0":
            client.refuses(command, "LOADING")
        client.refuses("SET a 1", "read-only")


@extended
def a_read_only_member_deletes_only_absent_keys() -> None:
    with Swarm(LISTEN) as swarm:
        (_, node), space = make_team(swarm, ["read"])
        client = Client(node.redis, space, token_of(node))
        wait_for("the first sync", lambda: client.call("GET first") == b"1", 30)
        check(client.pipeline("DEL missing", "EXPIRE missing 0") == [0, 0], "the deletion of an absent key failed")
        client.refuses("DEL missing first", "read-only")


def overfill(swarm: Swarm, *options: Any) -> tuple[Client, Client]:
    """Returns a client of the writer of the keys 0 to 99, and a client of a member that has no room for all of them."""
    (a, b), space = make_team(swarm, ["write"])
    check(b.cli("config", "set", "storage.spaces-max", "4MiB").returncode == 0, "the limit was not set")
    b.stop()
    b.start().wait_ready()
    writer, reader = (Client(node.redis, space, token_of(node)) for node in (a, b))
    for key in range(100):
        writer.pipeline(["SET", key, "x" * 60000, *options], "WAIT 1 20")
    wait_for("the refusal", lambda: b.json("GET", "/v1/replicas")["replicas"][0]["behind"], 60)
    reader.expect("GET missing", None)
    return writer, reader


def wait_for_recovery(writer: Client, reader: Client) -> None:
    """Each WAIT starts a sync, so the test need not wait for the periodic one."""
    wait_for("the recovery", lambda: writer.pipeline("SET new 1", "WAIT 1 500") and reader.call("GET new") == b"1", 60)


@extended
def a_full_replica_serves_reads_and_catches_up_after_deletions() -> None:
    with Swarm(LISTEN) as swarm:
        writer, reader = overfill(swarm)
        reader.expect(["DEL", *(f"{key:0200}" for key in range(100))], 0)
        writer.expect(["DEL", *range(80)], 80)
        wait_for_recovery(writer, reader)
        wait_for("the refused keys", lambda: reader.call("DBSIZE") == 22, 90)


@extended
def a_replica_that_is_full_of_expired_values_recovers() -> None:
    with Swarm(LISTEN) as swarm:
        writer, reader = overfill(swarm, "EX", 15)
        wait_for_recovery(writer, reader)
        wait_for("room for a large value", lambda: reader.call(["SET", "large", "x" * 60000]) == OK, 60)


@extended
def listings_continue_after_many_deleted_keys() -> None:
    with Swarm() as swarm:
        node = serve(swarm)
        client = Client(node.redis, token_of(node))
        keys = [f"k{i:04}" for i in range(4000)]
        kept = keys[::1999]
        client.expect(["MSET", *(word for key in keys for word in (key, key))], OK)
        client.expect(["DEL", *set(keys) - set(kept)], 3997)
        replies = client.pipeline("KEYS k*", "DBSIZE", "GET k0000")
        check(replies == [[key.encode() for key in kept], 3, b"k0000"], f"{replies}")
        page = node.json("GET", f"/v1/spaces/{node.space}/entries?limit=2")
        check([entry["key"] for entry in page["entries"]] == kept[:2] and page["more"], f"{page}")


@extended
def bad_commands_fail_alone_and_give_the_reason() -> None:
    with Swarm() as swarm:
        node = serve(swarm)
        client = Client(node.redis, token_of(node))
        for command in "FLUSHDB", "FLUSHALL":
            client.refuses(command, "--redis-mode primary")
        for command in "FLUSHDB", "FCALL f 0", "HSET n a 1", "GETBIT n 1", "SETEX n 9999999999 1", ["SET", "n", b"v" * 65537]:
            client.refuses(command, "NOPERM ")
        client.refuses("CLUSTER NODES", "ERR unknown command")
        client.expect("UNWATCH", OK)
        client.refuses("HSET n a 1", "only strings")
        client.refuses("SUBSCRIBE __keyspace@1__:k", "invalid channel")
        client.refuses([b"no\r\n+OK"], "'no??+OK'")
        client.refuses(["SET", "k" * 256, 1], "the limit is 255")
        client.refuses(["MSET", "n", 1, b"\xff", 1], "UTF-8")
        replies = client.pipeline("SET a 1", ["SET", "", 1], "DEL a", "SET b 2")
        check(is_error(replies.pop(1)) and replies == [OK, 1, OK], replies)
        replies = client.pipeline("MULTI", "SET n 1", ["SET", "large", b"v" * 65537], "EXEC", "KEYS *")
        check("the limit is 65536" in replies.pop(3)[1] and replies == [OK, QUEUED, QUEUED, [b"b"]], replies)
        client.expect(["SET", "large", b"v" * 65536], OK)
        client.refuses(["MGET", *["large"] * 300], "16 MiB")
        check(client.pipeline(*["GET large"] * 400) == [b"v" * 65536] * 400, "a pipeline with much output")
        client.refuses(["SET", "huge", b"v" * (5 << 20)], "at most 4194304 bytes")
        commands = f"AUTH {token_of(node)}\r\nDEL b\r\n".encode()
        for start, expected in (b"POST / HTTP/1.1\r\n\r\n", b""), (b"GET / HTTP/1.1\r\n\r\n", b""), (b"", b"+OK\r\n:1\r\n"):
            client = Client(node.redis)
            client.socket.sendall(start + commands)
            client.socket.shutdown(1)
            check(client.input.read() == expected, f"the replies after {start!r}")
        swarm.drain()


@extended
def commands_that_depend_on_a_refused_command_fail() -> None:
    with Swarm() as swarm:
        node = serve(swarm)
        client = Client(node.redis, token_of(node))
        replies = client.pipeline("WATCH", "EXEC", "MULTI", "SET n 1", "EXEC", "GET n")
        check(all("WATCH was refused" in str(reply) for reply in replies[3:5]) and replies[5] is None, replies)
        for start in [], ["WATCH", "UNWATCH"], ["WATCH", "MULTI", "DISCARD"]:
            check(client.pipeline(*start, "MULTI", "SET n 1", "EXEC")[-1] == [OK], f"the transaction after {start}")
        client.refuses("CLIENT TRACKING ON OPTIN", "RESP3")
        caching = Client(node.redis, token_of(node))
        replies = caching.pipeline("HELLO 3", "CLIENT TRACKING ON", "CLIENT TRACKING ON OPTIN", "CLIENT CACHING YES", "MULTI", "GET n", "EXEC")
        check(is_error(replies[1]) and replies[2:4] == [OK, OK] and replies[6] == [b"1"], replies)
        check(caching.read() == (">", [b"invalidate", ("_", "")]), "a cached reply is invalidated at once")
        check(caching.pipeline("GET n", "GET n") == [b"1", b"1"], "other replies are not invalidated")
        replies = client.pipeline("SET a 1", ["SET", "", 1], "SELECT 1", "SET n 2", "GET n", "PING", "SELECT 0", "GET n")
        check([is_error(reply) for reply in replies] == [False, True, True, True, True, False, False, False], replies)
        check("SELECT was refused" in replies[3][1] and replies[-1] == b"1", replies)
        replies = client.pipeline("MULTI", "SELECT 1", "SET n 2", "EXEC", "SELECT 0", "GET n")
        check("EXECABORT" in str(replies[3]) and replies[-1] == b"1", replies)
        client.refuses(["AUTH", "missing", token_of(node)], "WRONGPASS")
        client.refuses("SET n 2", "NOAUTH")
        swarm.drain()


def inline_commands_accept_quoted_words() -> None:
    with Swarm() as swarm:
        node = serve(swarm)
        client = Client(node.redis, token_of(node))
        client.socket.sendall(b"""MSET k "a 'b" 'l m' ""\r\n""")
        check(client.read() == OK, "the quotes were refused")
        client.expect(["MGET", "k", "l m"], [b"a 'b", b""])
        for word in b'"a', b'"a"b', b'a"b"', rb'"a\n"':
            client = Client(node.redis, token_of(node))
            client.socket.sendall(b"ECHO %s\n" % word)
            check(b"expected quotes" in client.input.read(), word)
        swarm.drain()


@extended
def a_pipeline_that_is_too_large_gets_an_error() -> None:
    with Swarm() as swarm:
        node = serve(swarm, f"{swarm.dir}/ghostnet.sock")
        client = Client(node.redis, token_of(node))
        client.socket.sendall(encode(["ECHO", b"v" * 60000]) * 500)
        check(b"-NOPERM the pipeline is too large" in client.input.read()[-200:], "the last reply is not the error")
        swarm.drain()


@extended
def a_member_with_a_slow_clock_serves_reads_and_refuses_short_expiries() -> str:
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if SANITIZED or not library:
        return "SKIPPED: this case needs the plain build and libfaketime"
    with Swarm(LISTEN) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        b.stop()
        Client(a.redis, space, token_of(a)).expect("SET new 1", OK)
        b.env = {**os.environ, "LD_PRELOAD": str(library), "FAKETIME": "-360", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        b.start().wait_ready()
        reader = Client(b.redis, space, token_of(b))
        wait_for("a write from before the shared date", lambda: reader.call("GET new") == b"1", 60)
        wait_for("the refusal of an expiry", lambda: "expire too early" in str(reader.call("SET brief 1 EX 600")), 60)
        reader.refuses("EXPIRE new 60", "expire too early")
        check(b.cli("kv", "put", "brief", "1", "--ttl", "1m", "--space", space).returncode == 6, "the command line sets the expiry")
        reader.expect("SET lasting 1 EX 800", OK)
        b.stop()
        a.stop()
        a.env = {**b.env, "FAKETIME": "+600"}
        a.start().wait_ready()
        Client(a.redis, space, token_of(a)).expect("SET later 1", OK)
        b.start().wait_ready()
        reader = Client(b.redis, space, token_of(b))
        wait_for("the refusal", lambda: "clocks" in str(b.json("GET", "/v1/replicas")["replicas"][0]["behind"]), 60)
        check(reader.pipeline("GET later", "GET new", "DEL new") == [None, b"1", 1], "the replica does not serve its keys")
    return ""


def a_member_with_a_fast_clock_does_not_report_live_keys_as_missing() -> str:
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if SANITIZED or not library:
        return "SKIPPED: this case needs the plain build and libfaketime"
    with Swarm(LISTEN) as swarm:
        (a, b, _), space = make_team(swarm, ["write", "write"])
        check(Client(a.redis, space, token_of(a)).pipeline("SET session 1 EX 190", "WAIT 2 0") == [OK, 2], "the write was not confirmed")
        for offset in "+200", "+3600":
            b.stop()
            b.env = {**os.environ, "LD_PRELOAD": str(library), "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
            b.start().wait_ready()
            client = Client(b.redis, space, token_of(b))
            wait_for("the refusal", lambda: "clock" in str(client.call("GET session")), 60)
            client.refuses("DEL session", "clock")
    return ""


@extended
def a_lost_renewal_is_a_conflict_only_if_its_value_is_lost_too() -> None:
    def send(*commands: Any) -> Any:
        def run(node: Any) -> None:
            client = Client(node.redis, space, token_of(node))
            check(all(client.call(command) in (1, OK) for command in commands), commands)
        return run

    def renew(key: str, *times: int) -> list[Any]:
        return [["EXPIREAT", key, FUTURE + time] for time in times]

    with Swarm(LISTEN) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        send(*(["SET", key, "old", "EXAT", FUTURE] for key in ("renewed", "deleted", "changed")), "WAIT 1 0")(a)
        write_apart([a, b], (a, send(*renew("renewed", 1, 2), *renew("deleted", 1, 2), ["SET", "changed", "lost", "EXAT", FUTURE], *renew("changed", 1))),
                    (b, send(*renew("renewed", 3, 4, 5), "DEL deleted", "SET changed new")))
        restart([a, b], space)
        wait_for("the conflict", lambda: losers(a, space), 30)
        check(losers(a, space) == [("changed", "lost")] and {key for key, _ in losers(b, space)} <= {"changed"}, losers(a, space))


def an_expiry_holds_to_the_millisecond_on_every_member() -> None:
    with Swarm(LISTEN) as swarm:
        nodes, space = make_team(swarm, ["write"], sealed=True)
        clients = [Client(node.redis, space, token_of(node)) for node in nodes]
        exact = FUTURE * 1000 + 1
        check(clients[0].pipeline(["SET", "n", 1, "PXAT", exact], "WAIT 1 0") == [OK, 1], "the write was not confirmed")
        check(clients[1].pipeline("INCR n", "PEXPIRETIME n", "EXPIRETIME n") == [2, exact, FUTURE], "the expiry was rounded")
        expiry = (int(time.time()) + 2) * 1000 + 1  # The other interfaces keep the key for another 999 ms.
        clients[0].pipeline(["SET", "brief", 1, "PXAT", expiry], "WAIT 1 0")
        time.sleep(max(0, expiry / 1000 + 0.002 - time.time()))
        for client in clients:
            replies = client.pipeline("GET brief", "PTTL brief", "KEYS brief", "SCAN 0 MATCH brief")
            check(replies == [None, -2, [], [b"0", []]], replies)
        check([client.call("SET brief 2 NX") for client in clients] == [OK, None], "the expired key was not claimed once")


@extended
def a_longer_expiry_that_loses_against_the_same_value_is_a_conflict() -> None:
    def put(*option: Any) -> Any:
        return lambda node: Client(node.redis, space, token_of(node)).expect(["SET", "first", "2", *option], OK)

    with Swarm(LISTEN) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        write_apart([a, b], (a, put("EXAT", FUTURE + 3600)), (b, put("EXAT", FUTURE)))
        restart([a, b], space)
        wait_for("the conflict", lambda: losers(a, space) == [("first", "2")], 30)


@extended
def a_deletion_of_an_expired_key_wins_against_a_renewal() -> None:
    def delete(node: Any) -> None:
        client = Client(node.redis, space, token_of(node))
        wait_for("the expiry", lambda: client.call("GET late") is None, 30)
        client.expect("DEL late", 0)

    with Swarm(LISTEN) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        writer = Client(a.redis, space, token_of(a))
        check(writer.pipeline("SET late 1 EX 8", "WAIT 1 0") == [OK, 1], "the write was not confirmed")
        write_apart([a, b], (a, lambda node: writer.expect(["EXPIREAT", "late", FUTURE], 1)), (b, delete))
        restart([a, b], space)
        Client(b.redis, space, token_of(b)).expect("GET late", None)


def deleting_an_absent_key_notifies_no_watcher() -> None:
    with Swarm(LISTEN) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        writer, *watchers = (Client(node.redis, space, token_of(node)) for node in (a, a, b))
        for watcher in watchers:
            watcher.call("PSUBSCRIBE __keyspace@0__:*")
        for commands, event in (["SET k 1"], b"set"), (["DEL k", "DEL k"], b"del"), (["DEL k", "DEL k never", "SET k 2"], b"set"):
            writer.pipeline(*commands)
            for watcher in watchers:
                check(watcher.read()[2:] == [b"__keyspace@0__:k", event], f"the notification of {commands}")
            check(writer.pipeline("DEL other", "WAIT 1 0") == [0, 1], "the deletion was not replicated")


def members_confirm_and_notify_and_expire_does_not_undo_a_logout() -> None:
    def connect(node: Any) -> Client:
        return Client(node.redis, space, token_of(node))

    with Swarm(LISTEN) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        writer, watcher = connect(a), connect(b)
        writer.expect("MSET logout 1 changed 1 renewed 1", OK)
        writer.expect("WAIT 1 0", 1)
        writer.refuses("WAIT 33 0", "expected 0 to 32 other members, got 33")
        writer.refuses("WAIT 1 -1", "invalid timeout")
        wait_for("a count below the request", lambda: writer.call("WAIT 2 50") == 1)
        watcher.expect("SUBSCRIBE __keyspace@0__:k", [b"subscribe", b"__keyspace@0__:k", 1])
        for command, event in ("SET k 1", b"set"), ("DEL k", b"del"):
            writer.call(command)
            check(watcher.read() == [b"message", b"__keyspace@0__:k", event], f"the notification of {command}")
        watcher = connect(b)
        watcher.call("PSUBSCRIBE __keyevent@*__:expired")
        writer.expect("SET brief 1 PX 1", OK)
        check(watcher.read()[2:] == [b"__keyevent@0__:expired", b"brief"], "the notification of the expiry")
        writer.socket.sendall(encode("WAIT 5 0"))
        b.kill()
        a.stop()
        write_apart([a, b], (a, lambda node: connect(node).pipeline("DEL logout", "SET changed 2", "SET unseen 1")),
                    (b, lambda node: [connect(node).expect(["EXPIREAT", key, FUTURE], 1) for key in ("logout", "changed", "renewed")]),
                    (b, lambda node: connect(node).expect(["DEL", "unseen", "", b"\xff", "k" * 256], 0)))
        restart([a, b], space)
        for node in a, b:
            connect(node).expect("MGET logout changed renewed unseen", [None, b"2", b"1", None])
            connect(node).expect("EXPIRETIME renewed", FUTURE)
        writer = connect(a)
        check(writer.pipeline("SET last 1", "WAIT 1 0") == [OK, 1], "the last write was not confirmed")
        b.json("DELETE", f"/v1/spaces/{space}", expect=(200, 204))
        wait_for("a count without the member that has left", lambda: writer.call("WAIT 1 50") == 0, 60)


@extended
def express_keeps_its_sessions_when_a_member_is_killed() -> str:
    def visit(server: int, path: str, cookie: str = "") -> tuple[str, str]:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", ports[server], timeout=60)) as connection:
            connection.request("GET", path, headers={"Cookie": cookie})
            response = connection.getresponse()
            return response.read().decode(), response.headers.get("Set-Cookie", "").partition(";")[0]

    if SANITIZED or not NODE_MODULES.exists():
        return "SKIPPED: this case needs the plain build and the npm packages of ./dev test --all"
    with Swarm(LISTEN) as swarm, contextlib.ExitStack() as stack:
        nodes, space = make_team(swarm, ["write", "write"], sealed=True)
        for node in nodes:
            wait_for("all members", lambda: node.json("GET", "/v1/spaces")["spaces"][0]["reached"] == 2, 90)
        script = stack.enter_context((HERE / "redis_sessions.mjs").open())  # A module on the input imports from the working directory.
        app = stack.enter_context(subprocess.Popen(["node", "--input-type=module", "-", *(f"redis://{space}:{token_of(n)}@{n.redis}" for n in nodes)],
                                                   stdin=script, stdout=subprocess.PIPE, cwd=NODE_MODULES.parent))
        stack.callback(app.kill)
        ports = [int(app.stdout.readline()) for _ in nodes]
        cookies = {f"user{i}": visit(i % 3, f"/login/user{i}")[1] for i in range(6)}
        nodes[0].kill()
        cookies["late"] = visit(1, "/login/late")[1]
        for server in 1, 2:
            wait_for("all sessions", lambda: all(visit(server, "/", cookie)[0] == user for user, cookie in cookies.items()), 90)
        visit(1, "/logout", cookies["user0"])
        wait_for("the logout", lambda: visit(2, "/", cookies["user0"])[0] == "nobody", 90)
        check([visit(server, "/count")[0] for server in (1, 2)] == ["6", "6"], "the number of sessions")
    return ""


if __name__ == "__main__":
    main(random_commands_get_the_replies_of_a_real_redis, real_clients_need_only_an_address_and_credentials, tokens_keep_their_limits,
         bad_commands_fail_alone_and_give_the_reason, members_confirm_and_notify_and_expire_does_not_undo_a_logout,
         commands_that_depend_on_a_refused_command_fail,
         inline_commands_accept_quoted_words, deleting_an_absent_key_notifies_no_watcher,
         a_pipeline_that_is_too_large_gets_an_error,
         listings_continue_after_many_deleted_keys,
         a_member_with_a_slow_clock_serves_reads_and_refuses_short_expiries,
         a_lost_renewal_is_a_conflict_only_if_its_value_is_lost_too, an_expiry_holds_to_the_millisecond_on_every_member,
         a_deletion_of_an_expired_key_wins_against_a_renewal,
         a_longer_expiry_that_loses_against_the_same_value_is_a_conflict,
         a_member_with_a_fast_clock_does_not_report_live_keys_as_missing,
         a_full_replica_serves_reads_and_catches_up_after_deletions,
         a_replica_that_is_full_of_expired_values_recovers, a_read_only_member_deletes_only_absent_keys,
         a_missing_replica_is_not_reported_as_missing_keys, express_keeps_its_sessions_when_a_member_is_killed)
