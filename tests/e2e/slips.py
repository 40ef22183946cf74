"""slips.py - a forgotten option, a mistyped name or an old ticket does not give private data away."""
import json
import os
import pty
import re
import select

from libstreams import Command, Echo, echoes, expose, forward, is_reset
from libswarm import PATIENCE, PROGRAM, Node, Swarm, check, extended, main, run, wait_for

UNSAFE = re.compile("[\x80-\x9f\u202a-\u202e\u2066-\u2069]")


def ok(node, *args, **how):
    result = node.cli(*args, **how)
    check(result.returncode == 0, f"{args}: exit {result.returncode}, {result.stderr!r}")
    return result.stdout.decode().strip(), result.stderr.decode()


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file:
        file.write(text)
    return path


def on_terminal(node, *args, answer=b"", stdin=None):
    """Runs a command with a controlling terminal, types `answer`, and returns the exit code and the screen's text."""
    pid, terminal = pty.fork()
    if pid == 0:
        if stdin:
            os.dup2(os.open(stdin, os.O_RDONLY), 0)
        os.execv(PROGRAM, [PROGRAM, "--data-dir", node.dir, *args])
    os.write(terminal, answer)
    screen = b""
    try:
        while select.select([terminal], [], [], 30 * PATIENCE)[0] and (data := os.read(terminal, 65536)):
            screen += data
    except OSError:  # Linux reports the end of a terminal's output as EIO.
        pass
    code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    os.close(terminal)
    return code, screen.decode()


def own_keys(node):
    return [entry["key"] for entry in node.json("GET", "/v1/kv/own")["entries"]]


def a_start_without_the_network_key_is_refused():
    with Swarm() as swarm:
        first, second = (os.path.join(swarm.dir, "keys", name) for name in ("first.key", "second.key"))
        keys = os.path.dirname(write(os.path.join(swarm.dir, "keys", "notes"), "x"))
        for key in first, second:
            check(run("network", "new-key", key).returncode == 0, "no key was created")
        node, member = swarm.start(2, ["--network", "team", "--network-key", first])
        ok(node, "kv", "put", "mine", "private", "--space", "own")
        ok(member, "kv", "put", "hers", "private", "--space", "own", "--wait", "2")
        space = ok(node, "kv", "space", "new", "--public")[0]
        ok(node, "kv", "put", "open", "yes", "--space", space)
        wait_for("the public entry", lambda: member.cli("kv", "get", "open", "--space", space).stdout == b"yes")
        check("network key  in use" in ok(node, "status")[0], "status does not show the key")
        member.stop()
        node.kill()

        plain = ("run", "--listen", "127.0.0.1:0")
        for options in ((), ("--network", "team")):
            result = node.cli(*plain, *options)
            check(result.returncode == 6 and f"--network 'team' --network-key '{first}'" in result.stderr.decode(), result.stderr)
        check(node.cli(*plain, "--network-key", first, "--no-network-key").returncode == 2, "conflicting options were accepted")

        node.options = ["--network-key", second]
        check(own_keys(node.start().wait_ready()) == ["mine"], "changing the key has lost a record")
        node.stop()
        check(second in node.cli(*plain).stderr.decode(), "the advice names the old key")

        node.options = ["--no-network-key"]
        node.start().wait_ready()
        check(node.json("GET", "/v1/node")["network_key"] is False, "the node still reports a key")
        check([s["id"] for s in node.json("GET", "/v1/spaces")["spaces"]] == [space], "leaving has deleted a space")
        stranger = Node(swarm, 2, ["--bootstrap", node.address]).start().wait_ready()
        for owner, key in (node, "mine"), (member, "hers"):
            check(stranger.cli("kv", "get", key, "--space", owner.id).returncode == 3, f"a stranger has read '{key}'")
        wait_for("the public entry", lambda: stranger.cli("kv", "get", "open", "--space", space).stdout == b"yes")
        check(".key" not in ok(node, "ls", ok(node, "share", keys)[0])[0], "a former network key is shared")
        node.stop()
        node.options = []
        node.start().wait_ready()


def a_name_before_a_slash_never_selects_the_default_space():
    with Swarm() as swarm:
        node, owner = swarm.start(2)
        ok(node, "kv", "put", "team/early", "v", "--space", "_default")
        check("warning" not in ok(node, "kv", "put", "/x", "v")[1], "a node without spaces has warned")
        for args in (("put", "team/x", "v"), ("get", "team/early"), ("del", "team/early"), ("del", "team/", "--prefix"), ("list", "team/"),
                     ("export", "team/"), ("watch", "team/"), ("history", "team/"), ("conflicts", "team/"), ("restore", "team/x", "--at", "1m")):
            result = node.cli("kv", *args)
            check(result.returncode == 2 and f"'_default/{args[1]}' or pass --space _default" in result.stderr.decode(), f"{result}")
        ok(owner, "kv", "space", "new", "--name", "team")
        ok(node, "kv", "space", "join", ok(owner, "kv", "space", "invite", "team", "--write")[0])
        ok(node, "kv", "put", "Team/x", "shared", "--wait", "2")
        check(ok(owner, "kv", "get", "team/x")[0] == "shared", "a key of the default space has diverted the write")
        for key, *options in ("_default/meant/x",), ("plain",), ("/x", "--space", "_default"):
            check("warning" not in ok(node, "kv", "put", key, "v", *options)[1], f"{key} causes a warning")
        slips = ["/x", "_defualt/x", "own/x", "t\u00ebam/x", f"{node.id[1:]}/x"]
        for key in slips:
            check(f"'{key[:-2]}' is not the name of a space" in ok(node, "kv", "put", key, "v", "-q")[1], f"{key} causes no warning")
        stored = [entry["key"] for entry in node.json("GET", "/v1/kv/_default")["entries"]]
        check(stored == sorted([*slips, "meant/x", "plain", "team/early"]), stored)


@extended
def an_option_that_is_not_utf8_is_never_dropped():
    with Swarm() as swarm:
        node, = swarm.start(1)
        latin1, file = os.fsdecode(b"J\xfcrgen"), write(os.path.join(swarm.dir, "notes"), "x")
        ok(node, "kv", "space", "new", "--name", "team")
        for args in (("kv", "space", "invite", "team", "--write", "--name", latin1), ("files", "--gc", "--down-to", latin1),
                     ("share", file, "--to", node.id, "--to", latin1), ("kv", "space", "join", f"ghostspace:{latin1}")):
            result = node.cli(*args)
            check(result.returncode == 2 and not result.stdout, f"{result}")
        check(len(node.json("GET", "/v1/spaces")["spaces"]) == 1, "a damaged ticket has created a space")
        result = run("network", "new-key", os.path.join(swarm.dir, latin1), "--json")
        check(json.loads(result.stdout)["file"].endswith("J\ufffdrgen"), f"{result}")


@extended
def the_former_name_of_a_space_is_refused():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        for name in "renamed", "unnamed", "left":
            ok(node, "kv", "space", "new", "--name", name)
        ok(node, "kv", "space", "name", "current", "renamed")
        ok(node, "kv", "space", "unname", "unnamed")
        ok(node, "kv", "space", "leave", "left")
        node.kill()
        node.start().wait_ready()
        for args in (("put", "renamed/x", "v"), ("put", "UNNAMED/x", "v"), ("put", "left/x", "v"), ("export", "renamed/")):
            result = node.cli("kv", *args)
            check(result.returncode == 2 and b"former name" in result.stderr, f"{args}: {result.stderr!r}")
        check(b"the space current" in node.cli("kv", "get", "renamed/x").stderr, "the current name is not given")
        ok(node, "kv", "put", "left/x", "v", "--space", "own")
        ok(node, "kv", "space", "name", "renamed", "current")
        ok(node, "kv", "put", "renamed/x", "v")
        check(own_keys(node) == ["left/x"], own_keys(node))
        check([n["name"] for n in node.json("GET", "/v1/names")["former"]] == ["unnamed", "left", "current"], "wrong former names")


@extended
def a_joining_node_adopts_the_name_unless_it_has_another_meaning():
    with Swarm() as swarm:
        owner, member = swarm.start(2)
        ok(member, "kv", "put", "Vault/x", "v", "--space", "own")
        ok(member, "kv", "space", "new", "--name", "former")
        ok(member, "kv", "space", "name", "taken", "former")

        def ticket(name):
            return ok(owner, "kv", "space", "invite", ok(owner, "kv", "space", "new", "--name", name)[0], "--write")[0]

        def name_of(space):
            return next(s.get("name") for s in member.json("GET", "/v1/spaces")["spaces"] if s["id"] == space)

        check(member.json("POST", "/v1/spaces", {"ticket": ticket("vault")})["name"] == "vault", "the name was not adopted")
        ok(member, "kv", "put", "vault/password", "v", "--wait", "2")
        check(ok(owner, "kv", "get", "vault/password")[0] == "v" and own_keys(member) == ["Vault/x"], "the key is not in the space")
        for name in "former", "taken":
            space, said = ok(member, "kv", "space", "join", ticket(name), "-q")
            check(name_of(space) is None and f"calls this space '{name}'" in said, f"{name}: {said!r}")
        again = ticket("theirs")
        for options in ("--name", "mine"), ():
            check(name_of(ok(member, "kv", "space", "join", again, *options)[0]) == "mine", "the ticket has replaced the user's name")
        for index, unusable in enumerate(("taken", "Bob Smith")):
            space, said = ok(member, "kv", "space", "join", ticket(f"space{index}"), "--name", unusable, "-q")
            check(name_of(space) == f"space{index}" and "is ignored" in said, said)
        theirs = ok(member, "kv", "space", "join", ok(owner, "kv", "space", "invite", ok(owner, "kv", "space", "new", "--name", "config")[0])[0])[0]
        space, said = ok(member, "kv", "space", "new", "--name", "config")
        check((name_of(space), name_of(theirs)) == ("config", None) and theirs in said, said)
        for name in "config", "vault":
            check(member.cli("kv", "space", "new", "--name", name).returncode == 1, f"the writes to {name} were redirected")
        check(member.cli("peers", "name", "mine", owner.id).returncode == 1, "a peer has taken a name that the user chose")
        ok(member, "peers", "name", "vault", owner.id)
        check(member.cli("kv", "put", "vault/password", "v").returncode != 0, "the lost name has published a key")


@extended
def an_overlap_is_reported_with_any_option():
    with Swarm() as swarm:
        node, bob = swarm.start(2)
        for index, options in enumerate((("--public",), ("-q",), ("--public", "--copy", "--json"), ())):
            root = os.path.join(swarm.dir, f"work{index}")
            contract = write(os.path.join(root, "contract"), f"contract {index}")
            ok(node, "share", contract, "--to", bob.id)
            if not options:
                write(contract, "a later version")
            check("restricted with --to" in ok(node, "share", root, *options)[1], f"{options}: no warning")


@extended
def the_ticket_of_a_pipe_ends_with_the_pipe():
    with Swarm() as swarm:
        alice, bob = swarm.start(2)
        echo = Echo()

        def offer(text):
            with open(write(os.path.join(swarm.dir, text), text)) as data:
                command = Command(alice, "pipe", "--listen", "data", "--ticket", stdin=data).says("waiting")
            return command, re.search(r"ghostservice:\S+", command.read("err"))[0]

        def withdrawn():
            wait_for("the end of the service", lambda: not alice.json("GET", "/v1/streams")["services"])

        with expose(alice, "data", echo.target, "--ticket") as command:
            exposed, invited = command.line, ok(alice, "streams", "--invite", "data", "bob")[0]
        withdrawn()
        used = [exposed]
        for text in "abandoned", "first", "second":
            command, ticket = offer(text)
            with command:
                for old in used:
                    check(bob.cli("pipe", old, "--recv-only").returncode == 6, f"an old ticket opens the transfer '{text}'")
                if text != "abandoned":
                    check(ok(bob, "pipe", invited if text == "second" else ticket, "--recv-only")[0] == text, "wrong data")
            used.append(ticket)
            withdrawn()
        with expose(alice, "data", echo.target, "--ticket"):
            check([bob.cli("pipe", ticket, stdin=b"x").returncode for ticket in (invited, *used)] == [0, 6, 6, 6, 6], "wrong tickets")


@extended
def removing_the_last_rule_closes_a_permanent_service():
    with Swarm() as swarm:
        server, laptop = swarm.start(2)
        line = f"[expose]\nservice = ssh {Echo().target}"
        settings = write(os.path.join(server.dir, "config.ini"), f"{line} allow={laptop.id}\n")
        ok(server, "config", "reload")
        with forward(laptop, "0", server.address, "ssh") as command, command.connect() as session:
            check(echoes(session), "the allowed peer has no access")
            write(settings, f"{line}\n[node]\nmistake = 1\n")
            check(b"previous access rules" in server.cli("config", "reload").stderr, "a failed reload does not mention the old rules")
            write(settings, f"{line}\n")
            check("admits nobody" in ok(server, "config", "check", settings)[1], "config check does not warn")
            ok(server, "config", "reload")
            check(is_reset(session), "the open stream has survived")
        server.stop()
        server.start().wait_ready()
        check(laptop.cli("pipe", server.address, "ssh", stdin=b"x").returncode == 6, "the service admits a peer")
        check("allows nobody" in ok(server, "streams")[0], "the listing does not say that the service is closed")


def text_from_peers_cannot_control_the_terminal():
    with Swarm() as swarm:
        node, other = swarm.start(2)
        name, key = "photo\u202egpj.exe", "key\u202e\u009b31m"
        root = os.path.dirname(write(os.path.join(swarm.dir, "root\u2066", name), "x"))
        link = ok(other, "share", root)[0]
        space = ok(node, "kv", "space", "new")[0]
        ok(node, "kv", "put", key, key, "--space", space)
        ok(node, "kv", "space", "invite", space, "--write", "--name", key)
        folder = ok(node, "folder", "add", root)[0]
        for args in (("ls", link), ("kv", "list", "--space", space), ("kv", "space", "writers", space), ("folder", "list"),
                     ("folder", "status", folder), ("peers", "name", key, other.id)):
            for options in ((), ("--json",)):
                screen = on_terminal(node, *args, *options)[1]
                check(screen and not UNSAFE.search(screen), f"{args} {options}: {screen!r}")
        check(json.loads(ok(node, "kv", "list", "--space", space, "--json")[0])["key"] == key, "JSON has changed the key")
        check(ok(node, "kv", "get", key, "--space", space)[0] == key, "the value is not printed unchanged")
        with Command(node, "kv", "watch", "--space", space, "--after", "0") as watch:
            check(not UNSAFE.search(watch.line), watch.line)


if __name__ == "__main__":
    main(a_start_without_the_network_key_is_refused, a_name_before_a_slash_never_selects_the_default_space, an_option_that_is_not_utf8_is_never_dropped,
         the_former_name_of_a_space_is_refused,
         a_joining_node_adopts_the_name_unless_it_has_another_meaning, an_overlap_is_reported_with_any_option,
         the_ticket_of_a_pipe_ends_with_the_pipe,
         removing_the_last_rule_closes_a_permanent_service, text_from_peers_cannot_control_the_terminal)
