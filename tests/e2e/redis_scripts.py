"""Scripts give the replies of a real Redis, take effect once or not at all, and cannot harm the node."""
import hashlib
import itertools
import pathlib
import re
import shutil
import signal
import sys
import time

from kv_conflicts import make_team
from libredis import OK, QUEUED, Client, encode, is_error, real_redis, serve, token_of
from libswarm import PATIENCE, PROGRAM, SANITIZED, Swarm, check, extended, main, wait_for
from turns import REDIS, connect, together

INCREMENT = "return redis.call('incr', KEYS[1])"
READ = "return redis.call('get', KEYS[1])"
MEBIBYTE = "local function big(piece) return piece:rep(2^20 / #piece) end "
SPARSE = "local t = {%s} " % ", ".join(f"[{2 ** i}] = 1" for i in range(30))  # The length of this table is 2^29.

ORDINARY = [
    "return", "return nil", "return true", "return false", "return 3.99", "return -3.99", "return 2^53", "return 'a\\0b'", "return {}",
    "return {1, 'a', {2, {true, false}}, nil, 5}", "return {ok = 'fine'}", "return {err = 'MY error'}", "return {1, {err = 'MY error'}}",
    "return {double = 0.5}", "return {map = {a = 1}}", "return {set = {a = true}}", "return {big_number = '12345678901234567890123'}",
    "return type", "return {KEYS, ARGV, #KEYS, #ARGV}", "return 6 / 2 .. ':' .. 1e15 .. ':' .. 0.1", "return 1 -- a comment",
    "return redis.error_reply('MY error')", "return redis.error_reply('word')", "return redis.status_reply('fine')", "return redis.sha1hex('abc')",
    "redis.log(redis.LOG_DEBUG, 'a') return redis.replicate_commands()",
    "return {redis.call('set', KEYS[1], 2^53 - 1), redis.call('get', KEYS[1]), redis.call('decr', KEYS[1])}",
    "return {redis.call('set', KEYS[1], 0.1).ok, redis.call('mget', unpack(KEYS)), redis.call('get', KEYS[2]) == false}",
    "return {redis.call('set', KEYS[1], 1, 'nx'), redis.call('expire', KEYS[1], 500), redis.call('ttl', KEYS[1])}",
    "return {redis.pcall('incr', KEYS[1]).err, pcall(redis.call, 'incr', KEYS[1])}", "return {pcall(error, {err = 'MY error'})}",
    "redis.call('rename', KEYS[1], KEYS[2]) return {redis.call('type', KEYS[1]), redis.call('getdel', KEYS[2])}",
    "return {redis.call('select', 0), redis.call('ping'), redis.call('echo', 5), #redis.call('time'), redis.call('publish', 'c', 'm')}",
    "local t = {} for k, v in ipairs(ARGV) do t[k] = v:upper() end for k in pairs({a = 1}) do t[#t + 1] = k end return {t, next({7})}",
    "local t = {3, 1, 2} table.sort(t) table.insert(t, 9) table.insert(t, 1, 8) return {table.remove(t, 2), table.concat(t, '-'), table.getn(t)}",
    "local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return {table.concat(t, ', ', 2, 3), select('#', unpack(t, 0, 4))}",
    "return {string.format('%05d %.2f %s %q', 7, 1 / 3, 'a', 'b'), ('ab'):rep(3), ('ab'):rep(-1), ('abc'):sub(-2), string.char(65), ('A'):byte()}",
    "return {{ARGV[2]:match('^(%a+):(%d+):(%d+)$')}, {ARGV[2]:find(':', 1, true)}, {ARGV[2]:find('%d')}, ARGV[2]:reverse():lower():len()}",
    "local t = {} for word in (ARGV[2] .. ':'):rep(40):gmatch('[^:]+') do t[#t + 1] = word end return t",
    "local t, u = {}, {} for i = 1, 2048 do t[-i], u[-i] = i, i end return t[-1] + u[-2048]",
    "return #('a'):rep(40 * 8192 - 25)",  # This string has the size of a table with too many keys.
    "return {math.floor(2.5), math.ceil(2.5), math.max(1, '4'), math.min(2, math.huge), math.fmod(7, 4), tonumber('ff', 16), tostring(nil), math.random(5, 5)}",
]

# Each script must fail with its reason, although it first writes a key and publishes a message.
HOSTILE = {
    "an endless loop": ("while true do end", "too long"),
    "a loop that catches its limit": ("while true do pcall(function() while true do end end) end", "too long"),
    "a caught limit before a return": ("return pcall(string.rep, 'a', 2^40)", "too much memory"),
    "endless tail calls": ("local function f() return f() end f()", "too long"),
    "a growing string": ("local s = 'a' while true do s = s .. s end", "too much memory"),
    "many large strings": (MEBIBYTE + "local s, t = big('a'), {} for i = 1, 99 do t[i] = s .. i end", "too much memory|too long"),
    "a growing table": ("local t = {} for i = 1, 1e9 do t[i] = {} end", "too much memory|too long"),
    "deep recursion": ("local function f() return 1 + f() end f()", "too much memory|stack overflow|too long"),
    "deep recursion through C": ("local function f() table.sort({1, 2}, f) end f()", "stack overflow"),
    "deep nesting in the text": ("return " + "(" * 9999 + "1" + ")" * 9999, "too many syntax levels"),
    "a text that compiles slowly": ("local a while a" + " or a" * 13000 + " or 1 do end", "too long"),
    "a slow pattern": ("return ('a'):rep(99):find(('a*'):rep(20) .. 'b')", "too slow"),
    "a slow pattern with options": ("return ('a'):rep(40):match('^' .. ('a?'):rep(40) .. ('a'):rep(40))", "too slow"),
    "a slow iterator": ("for _ in ('a'):rep(9999):gmatch('^.-.-b') do end", "too slow"),
    "a slow balanced pattern": (MEBIBYTE + "return big('('):find('%b()')", "too slow"),
    "a slow plain search": (MEBIBYTE + "return big('a'):find(('a'):rep(2^19) .. 'b', 1, true)", "too slow"),
    "the slowest permitted pattern": ("local s = ('a'):rep(810) while true do s:find('.-b') end", "too long"),
    "a deep pattern": ("return ('a'):find(('()'):rep(9999))", "too slow"),
    "slow comparisons": (MEBIBYTE + "local a = big('\\0') local b = a .. 'b' while a < b do end", "too long"),
    "slow sorting": (MEBIBYTE + "local s, t = big('\\0'), {} for i = 1, 9999 do t[i] = s end table.sort(t)", "too long"),
    "slow conversions": (MEBIBYTE + "local s = big('1') while s + 0 do end", "too long"),
    "slow conversions of arguments": (MEBIBYTE + "local s = big('1') return math.max(s, s, s, s)", "too many arguments"),
    "slow formatting": ("local t = {} for i = 1, 255 do t[i] = 1e308 end while true do ('%99.99f'):rep(255):format(unpack(t)) end", "too long"),
    "copies that allocate nothing": (MEBIBYTE + "local s = big('a') while true do local _ = s .. 'b' end", "too long"),
    "colliding strings": ("local s = ('a'):rep(200) for i = 1e4, 1e5 do local _ = s .. i .. 'a' end", "too long|too much memory"),
    "colliding keys": ("local t = {} for i = 1, 8193 do t[2^52 + i * 16383] = 1 end", "too many keys|too long" if SANITIZED else "too many keys"),
    "repeating an empty string": ("while true do (''):rep(2^31 - 1) end", "too long"),
    "slow joining": ("local t = {} for i = 1, 40000 do t[i] = 1e308 end while true do table.concat(t) end", "too long|too much memory"),
    "shifting a table with gaps": (SPARSE + "table.insert(t, 1, 1)", "at most 65536 elements"),
    "shifting from a negative position": ("table.insert({}, -2^31, 1)", "negative position"),
    "sorting a table with gaps": (SPARSE + "table.sort(t, pcall)", "too long"),
    "endless commands": ("while true do redis.pcall('incr', KEYS[1]) end", "too long|too many commands"),
    "a command with many keys": ("redis.call('setrange', KEYS[1], 60000, 'a') local t = {} for i = 1, 7000 do t[i] = KEYS[1] end "
                                 "redis.call('mget', unpack(t))", "too long|too much memory"),
    "a cyclic reply": ("local t = {} t[1] = t return t", "nested too deeply"),
    "an exponential reply": ("local t = {} for i = 1, 30 do t = {t, t} end return t", "too long|too much memory"),
    "a reply that repeats a string": (MEBIBYTE + "local s = big('a') return {s, s, s, s, s, s, s, s, s}", "too much memory|too long"),
    "an undeclared key": ("redis.call('set', 'other', 1)", "undeclared key 'other'"),
    "a caught undeclared key": ("pcall(redis.pcall, 'mget', KEYS[1], 'other')", "undeclared key 'other'"),
    "an undeclared second key": ("redis.call('rename', KEYS[1], 'other')", "undeclared key 'other'"),
    "a listing": ("redis.call('keys', '*')", "not allowed from scripts"),
    "a nested script": ("redis.call('eval', 'return 1', 0)", "not allowed from scripts"),
    "another login": ("redis.call('auth', 'a')", "not allowed from scripts"),
    "another data type": ("redis.call('lpush', KEYS[1], 1)", "only strings"),
    "a caught library of Redis": ("pcall(function() return cjson.decode('1') end)", "NOPERM the script uses 'cjson'"),
    "a caught function of Redis": ("pcall(function() return ('a'):gsub('a', 'b') end)", "NOPERM the script uses 'string.gsub'"),
    "a misspelt name": ("return rediss", "ERR user_script:1: Script attempted to access nonexistent global variable"),
    "a new global": ("leak = 1", "readonly table"),
    "an error without a text": ("error({err = ''})", "ERR"),
    "an error without a value": ("error()", "ERR unknown error"),
    "a long script": (" " * 65536, "too long"),
}

# Redis's advisories about its Lua. The function that an attack needs is missing, or the attack fails.
MISSING = "does not offer|nonexistent global variable"
ADVISORIES = {
    "CVE-2015-4335": ("loadstring('\\27Lua')", MISSING),
    "CVE-2015-8080, CVE-2018-11219, CVE-2020-14147": ("struct.pack('>I2147483648', '10')", MISSING),
    "CVE-2018-11218": ("cmsgpack.pack(unpack({}, 1, 7000))", MISSING),
    "CVE-2021-32626": ("local t = {} for i = 1, 1000 do t = {map = {[t] = 1}} end return t", "nested too deeply"),
    "CVE-2022-0543": ("package.loadlib('liblua5.1.so.0', 'luaopen_io')", MISSING),
    "CVE-2022-24736": ("setmetatable(_G, nil)", MISSING),
    "CVE-2022-24834": ("cjson.encode(('a'):rep(2^30))", MISSING),
    "CVE-2024-31449": ("bit.tohex(65535, -2147483648)", MISSING),
    "CVE-2024-46981": ("getmetatable(newproxy(true)).__gc = type", MISSING),
    "CVE-2025-46817": ("unpack({1, 2, 3}, -2^31, 2^31 - 1)", "too many results"),
    "CVE-2025-46817 from zero": ("unpack({1, 2, 3}, 0, 2^31 - 1)", "too many results"),
    "CVE-2025-46818": ("getmetatable('').__index = type", MISSING),
    "CVE-2025-46819": ("return [" + "=" * 60000, "invalid long string delimiter"),
    "CVE-2025-49844": ("collectgarbage('collect')", MISSING),
}
OMITTED = """_G collectgarbage coroutine debug dofile gcinfo getfenv getmetatable io load loadfile loadstring module newproxy os package print
    rawset require setfenv setmetatable xpcall""".split()


def name_of(script):
    return hashlib.sha1(script.encode()).hexdigest()


def scripts_get_the_replies_of_a_real_redis():
    if not shutil.which("redis-check-rdb"):
        return "SKIPPED: redis-tools is missing (./dev test installs it)"
    with Swarm() as swarm:
        node = serve(swarm)
        with real_redis(node.dir):
            ours, theirs = Client(node.redis, token_of(node)), Client(f"{node.dir}/redis.sock")
            for protocol in 2, 3:
                for client in ours, theirs:
                    client.call(["HELLO", protocol])
                for script in ORDINARY:
                    command = ["EVAL", script, 2, "a", "b", "x", "user:12:345"]
                    ours.expect(command, theirs.call(command))
                for command in (["EVAL", "return 1", -1], ["EVAL", "return 1", 2, "a"], ["EVAL", "return 1", "x"], ["EVALSHA", "0" * 40, 0],
                                ["SCRIPT", "LOAD", READ], ["EVALSHA_RO", name_of(READ).upper(), 1, "b"], ["SCRIPT", "EXISTS", name_of(READ), "a"],
                                ["SCRIPT", "FLUSH", "ASYNC"], ["EVALSHA", name_of(READ), 1, "a"]):
                    ours.expect(command, theirs.call(command))
        swarm.drain()
    return ""


def effects_happen_once_in_pipelines_and_transactions():
    announce = ["EVAL", "local n = redis.call('incr', KEYS[1]) redis.call('publish', 'news', n) return n", 1, "n"]
    failing = ["EVAL", "redis.call('incr', KEYS[1]) redis.call('publish', 'news', 'never') error('stop')", 1, "n"]
    with Swarm() as swarm:
        node = serve(swarm)
        client, listener = (Client(node.redis, token_of(node)) for _ in range(2))
        listener.call("SUBSCRIBE news")
        # The failure makes the session repeat the commands that share its commit.
        replies = client.pipeline(announce, announce, failing, ["SCRIPT", "LOAD", INCREMENT], announce, "SCRIPT FLUSH", failing)
        check(replies == [1, 2, ("-", "ERR user_script:1: stop"), name_of(INCREMENT).encode(), 3, OK, replies[2]], replies)
        replies = client.pipeline("MULTI", announce, ["EVALSHA", "0" * 40, 0], "PUBLISH news plain", "GET n", "EXEC")[-1]
        check(replies[0] == 4 and "NOSCRIPT" in replies[1][1] and replies[2:] == [1, b"4"], replies)
        check(client.pipeline("MULTI", announce, failing, "EXEC")[1:] == [QUEUED, QUEUED, ("-", "ERR user_script:1: stop")], "a failed transaction")
        client.expect(announce, 5)
        messages = [listener.read()[2] for _ in range(6)]
        check(messages == [b"1", b"2", b"3", b"4", b"plain", b"5"], messages)
        # An error that the script returns is a result, so the writes are stored.
        client.refuses(["EVAL", "redis.call('incr', KEYS[1]) return redis.error_reply('MY result')", 1, "n"], "MY result")
        client.expect("GET n", b"6")
        # A key does not expire while a script runs, or else INCR would create that key without an expiry.
        waiting = ("local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "
                   "if redis.call('exists', KEYS[1]) == 0 or redis.call('exists', KEYS[2]) == 1 then return 2 end "
                   "local start = now() while now() < start + 3 do end return redis.call('incr', KEYS[1])")
        wait_for("the first half of a second", lambda: time.time() % 1 < 0.5)
        for lifetime_ms in range(1, 10):
            client.expect(["SET", "short", 1, "PX", lifetime_ms], OK)
            client.expect(["EVAL", waiting, 2, "short", "missing"], 2)
        swarm.drain()


def scripts_are_atomic_among_members():
    transfer = ["EVAL", "local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], n) redis.call('set', KEYS[2], -n) "
                "redis.call('publish', 'news', n) return n", 2, "credit", "debit"]
    balance = ["EVAL_RO", "return (redis.call('get', KEYS[1]) or 0) + (redis.call('get', KEYS[2]) or 0)", 2, "credit", "debit"]

    def count(node):
        client, numbers = connect(node, space), []
        for _ in range(10):
            numbers += [client.call(transfer), *client.pipeline(transfer, transfer), client.pipeline("MULTI", transfer, "EXEC")[2][0]]
            client.expect(balance, 0)
        return numbers

    with Swarm(REDIS) as swarm:
        nodes, space = make_team(swarm, ["write", "write"], sealed=True)
        listener = connect(nodes[0], space)
        listener.call("SUBSCRIBE news")
        numbers = together(count, nodes)
        check(sorted(sum(numbers, [])) == list(range(1, 121)), numbers)
        connect(nodes[0], space).call("PUBLISH news 0")
        heard = list(iter(lambda: int(listener.read()[2]), 0))
        check(len(heard) == len(set(heard)) and set(heard) >= set(numbers[0]), f"the messages are {heard}")


def tokens_and_spaces_keep_their_limits():
    with Swarm() as swarm:
        node = serve(swarm)
        other = node.json("POST", "/v1/spaces", {})["id"]
        writer, stranger = Client(node.redis, token_of(node)), Client(node.redis, other, token_of(node))
        reader = Client(node.redis, node.json("POST", "/v1/tokens", {"name": "reader", "spaces": ["app"], "read_only": True})["token"])
        writer.expect(["EVAL", INCREMENT, 1, "n"], 1)
        for command in ["EVAL", INCREMENT, 1, "n"], ["EVALSHA", name_of(INCREMENT), 1, "n"], "SCRIPT FLUSH":
            reader.refuses(command, "NOPERM this token is read-only")
        for client, command in itertools.product((reader, writer), (["EVALSHA_RO", name_of(INCREMENT), 1, "n"],
                                                                    ["EVAL_RO", "redis.call('publish', 'a', 'b')", 0],
                                                                    ["EVAL_RO", "redis.call('getex', KEYS[1], 'px', 1)", 1, "n"])):
            client.refuses(command, "not allowed from read-only scripts")
        reader.expect(["EVALSHA_RO", reader.call(["SCRIPT", "LOAD", READ]), 1, "n"], b"1")
        stranger.refuses(["EVALSHA", name_of(READ), 1, "n"], "NOSCRIPT")
        stranger.expect(["EVAL", READ, 1, "n"], None)

        # Each space has its own bounded cache, which evicts the script that was used longest ago.
        for padding, kept in (0, 256), (65000, 16):
            names = stranger.pipeline(*(["SCRIPT", "LOAD", f"return {i}" + " " * padding] for i in range(kept + 1)))
            stranger.expect(["SCRIPT", "EXISTS", *names], [0] + [1] * kept)
        stranger.expect("SCRIPT FLUSH", OK)
        writer.expect(["EVALSHA", name_of(INCREMENT), 1, "n"], 2)
        writer.refuses(["SCRIPT", "LOAD", "return )"], "Error compiling script")
        swarm.drain()


def event_loop_seconds(node):
    return int(pathlib.Path(f"/proc/{node.process.pid}/schedstat").read_text().split()[0]) / 1e9


def refuse_all(node, scripts):
    client, listener = (Client(node.redis, token_of(node)) for _ in range(2))
    listener.call("SUBSCRIBE news")
    for name, (script, reasons) in scripts.items():
        before = event_loop_seconds(node)
        reply = client.call(["EVAL", f"redis.call('set', KEYS[1], 1) redis.call('publish', 'news', 'never') {script}", 1, "k"])
        seconds = event_loop_seconds(node) - before
        check(is_error(reply) and any(reason in reply[1] for reason in reasons.split("|")), f"{name}: {reply!r:.200}")
        check(seconds < (1 if SANITIZED else 0.05) * PATIENCE, f"{name} has held the event loop for {seconds:.3f} s")
    client.expect("EXISTS k other", 0)
    client.call("PUBLISH news first")
    check(listener.read()[2] == b"first", "a failed script has published a message")
    return client


def hostile_scripts_fail_quickly_and_write_nothing():
    with Swarm() as swarm:
        node = serve(swarm)
        client = refuse_all(node, HOSTILE)
        client.refuses(["EVAL", b"\x1bLuaQ\0\1\4\x08\4\x08\0", 0], "got bytecode")
        client.refuses(["SCRIPT", "LOAD", b"\x1bLuaQ\0\1\4\x08\4\x08\0"], "got bytecode")
        client.refuses(["EVAL", "#!lua\nreturn 1", 0], "NOPERM the script begins with '#!'")
        # The scripts of a transaction share one limit, but each script of a pipeline has its own.
        slow = ["EVAL", "for i = 1, 50000 do end return redis.call('incr', KEYS[1])", 1, "n"]
        reply = client.pipeline("MULTI", *[slow] * 500, "EXEC")[-1]
        check(is_error(reply) and "too long" in reply[1], f"{reply!r:.200}")
        check(client.pipeline(*[slow] * 60) == list(range(1, 61)), "a pipeline of slow scripts")
        # Another client is served between hostile scripts.
        client.socket.sendall(encode(["EVAL", HOSTILE["slow comparisons"][0], 0]) * 20 + encode("SET last 1"))
        client.read()
        Client(node.redis, token_of(node)).expect("EXISTS last", 0)
        swarm.drain()


def scripts_of_many_connections_do_not_stop_the_node():
    def requests_in(metrics):
        return int(re.search(rb"^ghostnet_api_requests_total (\d+)", metrics, re.M)[1])

    with Swarm() as swarm:
        node = serve(swarm)
        clients = [Client(node.redis, token_of(node)) for _ in range(20)]
        before = requests_in(node.ask("GET", "/metrics")[2])
        node.process.send_signal(signal.SIGSTOP)  # All scripts arrive in one iteration of the event loop, before the request.
        for client in clients:
            client.socket.sendall(encode(["EVAL_RO", HOSTILE["slow comparisons"][0], 0]))
        node.conn.request("GET", "/metrics")
        node.process.send_signal(signal.SIGCONT)
        finished = requests_in(node.conn.getresponse().read()) - before
        check(finished < len(clients) / 2, f"the API has waited for {finished} requests")
        check(all("too long" in client.read()[1] and client.call("ECHO a") == b"a" for client in clients), "a postponed client was not served")
        swarm.drain()


def published_attacks_on_redis_fail():
    with Swarm() as swarm:
        node = serve(swarm)
        client = refuse_all(node, ADVISORIES | {name: (f"return {name}", MISSING) for name in OMITTED})
        client.expect(["EVAL", "return {type(string.dump), type(('').dump), type(table.foreach)}", 0], [b"nil"] * 3)
        client.expect(["EVAL", "return {tostring({}), tostring(type)}", 0], [b"table", b"function"])  # An address would help an attacker.
        # CVE-2014-5461: a call with too few arguments overflowed the stack.
        parameters = ", ".join(f"p{i}" for i in range(190))
        client.expect(["EVAL", f"local function f({parameters}, ...) return 1 end return f()", 0], 1)
        client.refuses("SCRIPT DEBUG YES", "unknown subcommand")  # CVE-2021-32672
        # CVE-2022-24735: a script changed the functions of later scripts.
        client.expect(["EVAL", "redis.call = type string.len = type return 1", 0], 1)
        client.expect(["EVAL", "return {redis.call('echo', 'a'), ('a'):len()}", 0], [b"a", 1])
        # CVE-2025-67733: a line break in an error or a status injected a reply.
        for script in "return redis.error_reply('a\\r\\n+b')", "error('a\\r\\n+b')", "return {ok = 'a\\r\\n+b'}", "error({err = 'a\\r\\n+b'})":
            check(client.pipeline(["EVAL", script, 0], "ECHO next")[1] == b"next", script)
        swarm.drain()


@extended
def a_script_can_process_the_largest_value():
    with Swarm() as swarm:
        node = serve(swarm, large_values=True)
        client, value = Client(node.redis, token_of(node)), b"v" * 2 ** 20
        client.expect(["EVAL", "return redis.call('set', KEYS[1], ARGV[1])", 1, "k", value], OK)
        client.expect(["EVAL_RO", READ, 1, "k"], value)
        swarm.drain()


if __name__ == "__main__":
    if "wrapped" in PROGRAM and "--list" not in sys.argv:
        print("SKIPPED: under valgrind, even a short script exceeds its limit on CPU time")
        sys.exit(77)
    main(scripts_get_the_replies_of_a_real_redis, effects_happen_once_in_pipelines_and_transactions, scripts_are_atomic_among_members,
         tokens_and_spaces_keep_their_limits, hostile_scripts_fail_quickly_and_write_nothing, published_attacks_on_redis_fail,
         scripts_of_many_connections_do_not_stop_the_node, a_script_can_process_the_largest_value)
