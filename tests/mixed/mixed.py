"""Nodes of the last release and of this one in one swarm: both join, put, get, publish and fetch from each other.

usage: mixed.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import filecmp
import itertools
import os
import pathlib
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from folders import Member, say, settle  # noqa: E402
from libsend import Machine  # noqa: E402
from libstreams import Echo  # noqa: E402
from libswarm import Node, Swarm, check, main, wait_for  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
EACH = 4  # nodes of either release


class MixedNode(Node):
    """Node.start takes the program from libswarm, and so does cli."""

    def with_program(self, call):
        libswarm.PROGRAM = OLD if self.index % 2 == 0 else NEW
        try:
            return call()
        finally:
            libswarm.PROGRAM = NEW

    def start(self):
        return self.with_program(super().start)

    def cli(self, *args, **options):
        return self.with_program(lambda: super(MixedNode, self).cli(*args, **options))


def start(swarm):
    """Old and new in turn, each joining through the first two: one of each."""
    for index in range(2 * EACH):
        known = [word for node in swarm.nodes[:2] for word in ("--bootstrap", node.address)]
        node = MixedNode(swarm, index, known)
        swarm.nodes.append(node.start())
        node.wait_ready()
    wait_for("everybody to know everybody", lambda: all(node.json("GET", "/v1/node")["peers"] >= 2 * EACH - 1 for node in swarm.nodes), 60)
    return swarm.nodes[::2], swarm.nodes[1::2]


def values_of_both_are_read_by_all():
    keys = {node.index: node.put(f"from {node.index}".encode())["key"] for node in mixed.nodes}
    for writer, key in keys.items():
        for reader in mixed.nodes:
            check(reader.get(key) == f"from {writer}".encode(), f"node {reader.index} does not read what node {writer} wrote")
    return f"{len(keys)} values, {len(mixed.nodes)} readers"


def small_and_large_files_are_fetched_both_ways():
    for giver, taker in ((old[0], new[1]), (new[0], old[1])):
        for size in (1000, 20 << 20):
            source, target = (os.path.join(mixed.dir, f"{what}-{giver.index}-{size}") for what in ("source", "target"))
            with open(source, "wb") as f:
                f.write(os.urandom(size))
            link = giver.json("POST", "/v1/files", {"path": source})["link"]
            done = taker.cli("fetch", link, "-o", target)
            check(done.returncode == 0, f"{size} bytes from node {giver.index} to {taker.index}: {done.stderr}")
            check(filecmp.cmp(source, target, shallow=False), "the copy differs")


def a_folder_and_its_update_reach_both():
    for giver in old[0], new[0]:
        source = pathlib.Path(mixed.dir, f"folder-{giver.index}")
        source.mkdir()
        files = {str(i): os.urandom(size) for i, size in enumerate([5 << 20, 1 << 20] + [20_000] * 20)}
        for version in b"1", b"2":
            for name, content in files.items():
                (source / name).write_bytes(content + version)
            link = giver.json("POST", "/v1/files", {"path": str(source)})["link"]
            numbers = {node: node.json("POST", "/v1/transfers", {"link": link, "path": f"{source}-{node.index}", "overwrite": True})["id"]
                       for node in (old[1], new[1], new[2])}
            for node, number in numbers.items():
                wait_for("the folder", lambda: node.json("GET", f"/v1/transfers/{number}")["state"] == "done", 60)
                check(node.json("GET", f"/v1/transfers/{number}")["dropped"] == 0, f"node {node.index} has dropped a provider")
                check(subprocess.run(["diff", "-rq", source, f"{source}-{node.index}"]).returncode == 0, "the copy differs")


def topics_reach_both():
    heard = {}
    for node in (old[2], new[2]):
        program = OLD if node in old else NEW
        process = subprocess.Popen([program, "--data-dir", node.dir, "subscribe", "mixed"], stdout=subprocess.PIPE, text=True)
        lines = []
        reader = threading.Thread(target=lambda p=process, to=lines: to.extend(iter(p.stdout.readline, "")))
        reader.start()
        heard[node] = (process, reader, lines)
    try:
        for speaker, text in ((old[3], "an old one says"), (new[3], "a new one says")):
            def all_heard(speaker=speaker, text=text):
                speaker.cli("publish", "mixed", text)
                return all(any(text in line for line in lines) for _, _, lines in heard.values())
            wait_for(f"both to hear what {text}", all_heard, 40)
    finally:
        for process, reader, _ in heard.values():
            process.terminate()
            process.wait(10)
            reader.join()
            process.stdout.close()


def a_space_of_one_is_written_by_the_other():
    for owner, other in ((old[1], new[3]), (new[1], old[3])):
        space = owner.json("POST", "/v1/spaces", {})["id"]
        ticket = owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]
        other.json("POST", "/v1/spaces", {"ticket": ticket})
        bytes_type = {"Content-Type": "application/octet-stream"}
        for node in (owner, other):
            status, _, answer = node.ask("PUT", f"/v1/kv/{space}/of{node.index}", b"x", bytes_type)
            check(status == 200, f"node {node.index} cannot write: {status} {answer!r}")
        wait_for("both to have both", lambda: all(node.ask("GET", f"/v1/kv/{space}/of{writer.index}")[0] == 200
                                                  for node in (owner, other) for writer in (owner, other)), 30)


def conditional_writes_work_beside_an_earlier_writer_which_sees_no_hidden_entry() -> None:
    members = new[0], new[1], old[0]
    for options in ["--name", "plain"], ["--name", "sealed", "--sealed"]:
        name = options[1]
        say(new[0], "kv", "space", "new", *options)
        for node in members[1:]:
            say(node, "kv", "space", "join", say(new[0], "kv", "space", "invite", name, "--write"), "--name", name)
        wait_for("the decider", lambda: ", decider" in say(new[0], "kv", "space", "members", name), 30)
        for node in members:
            say(node, "kv", "put", f"of{node.index}", "x", "--if-version", "0", "--space", name, "--wait", "3")
        for node in members:
            done = node.cli("kv", "export", "--space", name)
            check(len(done.stdout.splitlines()) == 3 and b"hidden" not in done.stdout + done.stderr, done)
            check(len(say(node, "kv", "list", "--space", name, "--json").splitlines()) == 3, f"the keys of node {node.index}")
            check(not say(node, "kv", "conflicts", "--space", name, "--json"), f"node {node.index} has a conflict")
        check(b"are not exact" not in new[0].cli("doctor").stdout, "the doctor distrusts a member that takes turns")
        for node in reversed(members):
            done = node.cli("kv", "space", "leave", name, *(["--force"] if node is new[0] else []))
            check(done.returncode == 0 and b"unsent" not in done.stdout + done.stderr, done)


def an_invitation_of_either_release_admits_the_other() -> None:
    for owner, guest in (old[2], new[0]), (new[2], old[0]):
        name = f"invited{owner.index}"
        say(owner, "kv", "space", "new", "--name", name)
        say(guest, "kv", "space", "join", say(owner, "kv", "space", "invite", name, "--write", "--once"))
        say(guest, "kv", "put", "key", "value", "--space", name, "--wait", "2")


def streams_work_between_all_programs_and_nodes():
    data, echo = os.urandom(3 << 20), Echo()
    for number, (server, client, program) in enumerate(itertools.product((old[0], new[0]), (old[1], new[1]), (OLD, NEW))):
        for name, offer in ((f"echo{number}", ["expose", f"echo{number}", echo.target]), (f"once{number}", ["pipe", "--listen", f"once{number}"])):
            with open(os.path.join(mixed.dir, "piped"), "w+b") as out, \
                    subprocess.Popen([program, "-q", "--data-dir", server.dir, *offer, "--anyone"], stdin=subprocess.DEVNULL, stdout=out) as service:
                try:
                    wait_for("the service", lambda: name.encode() in server.ask("GET", "/v1/streams")[2])
                    done = subprocess.run([program, "--data-dir", client.dir, "pipe", server.id, name], input=data, capture_output=True, timeout=60)
                    check(done.returncode == 0 and (offer[0] == "expose" or service.wait(30) == 0), f"{name}: {done.stderr}")
                    out.seek(0)
                    check(done.stdout + out.read() == data, f"{name}: the data differs")
                finally:
                    service.kill()


def send_and_receive_work_both_ways():
    via = "--via", new[0].listen
    with Machine(mixed, "earlier", program=OLD) as earlier, Machine(mixed, "current") as current:
        for giver, taker in ((earlier, current), (current, earlier)):
            files = {"folder/inner": os.urandom(300_000), "single": b"one file"}
            (giver.home / "folder").mkdir()
            for name, content in files.items():
                (giver.home / name).write_bytes(content)
            sender, code = giver.host("send", "folder", "single", *via)
            taker.run("receive", code, "--yes", "-o", "in", *via)
            giver.ends(sender)
            check(all((taker.home / "in" / name).read_bytes() == content for name, content in files.items()), "a copy differs")
            (taker.home / "in/single").write_text("mine")
            sender, code = giver.host("send", "single", *via)
            taker.run("receive", code, "--yes", "-o", "in", *via, code=1, text="refusing to overwrite")
            taker.run("receive", code, "--yes", "-o", "again", *via)  # The code stays valid after that refusal.
            giver.ends(sender)
            check([(taker.home / name / "single").read_text() for name in ("in", "again")] == ["mine", "one file"], "a file is wrong")
        sender, code = current.host("send", "--text", "hello", *via)
        output = earlier.run("receive", code, "--yes", *via)
        check(output == "hello", "the text differs")
        current.ends(sender)


def a_synced_folder_converges_after_a_takeover_by_either_release() -> None:
    for nodes in (old[0], new[0], old[1]), (new[2], old[2], new[3]):
        owner, successor, member = (Member(node, f"{node.dir}-Notes") for node in nodes)
        for node, other in itertools.permutations(nodes, 2):
            say(node, "peers", "name", f"n{other.index}", other.id)
        owner.root.mkdir()
        (owner.root / "note").write_text("first")
        owner.folder("add")
        for device in successor, member:
            owner.folder("offer", device.node.id, "--write")
            say(device.node, "folder", "accept", owner.root.name, device.root)
        wait_for("all members", lambda: sum(m["reached"] for m in successor.status()["members"]) == 2, 60)
        settle(successor, owner, member)
        owner.folder("pause")
        successor.folder("takeover", "--yes")
        (successor.root / "note").write_text("successor")
        (member.root / "note").write_text("member")
        say(member.node, "folder", "accept", successor.root.name, member.root, "--replace")
        texts = sorted(text for text, _ in settle(member, successor).values())
        check(texts == [b"member", b"successor"], f"expected both edits, got {texts}")


with Swarm() as mixed:
    old, new = start(mixed)
    main(conditional_writes_work_beside_an_earlier_writer_which_sees_no_hidden_entry,
         values_of_both_are_read_by_all, small_and_large_files_are_fetched_both_ways, topics_reach_both, a_space_of_one_is_written_by_the_other,
         a_folder_and_its_update_reach_both, an_invitation_of_either_release_admits_the_other,
         streams_work_between_all_programs_and_nodes, send_and_receive_work_both_ways,
         a_synced_folder_converges_after_a_takeover_by_either_release)
