"""The previous release opens the data folders that this release has used, and the nodes are then upgraded again.

usage: rollback.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import folders  # noqa: E402 - the path comes first
import libswarm  # noqa: E402
from copies import FILES, await_copies, files_in, listed  # noqa: E402
from folders import say, settle  # noqa: E402
from follow import read_tree  # noqa: E402
from kv_conflicts import make_team, wait_same  # noqa: E402
from liblocks import Lock, set_voters, voter_states  # noqa: E402
from libswarm import Swarm, check, main, run, wait_for  # noqa: E402
from releases import differences, make  # noqa: E402
from share_defaults import modes_in  # noqa: E402
from shared_peer import open_peer  # noqa: E402
from swarm_commands import swarm_folder  # noqa: E402
from updates import changed, noise, outcome, speed_up, start, start_slowly, transfer  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
LARGE = 12 << 20


def restart_with(program, nodes):
    """The nodes keep their addresses, so that they find each other again. Later commands use `program` too."""
    ids = [node.id for node in nodes]
    for node in nodes:
        node.options += [] if "--listen" in node.options else ["--listen", node.listen]
        if node.running:
            node.stop()
    libswarm.PROGRAM = program
    for node in nodes:
        node.start().wait_ready()
    check([node.id for node in nodes] == ids, "a node has another id")


class Site:
    """Two nodes, and everything that their users have stored."""

    def __init__(self, swarm):
        self.top = pathlib.Path(swarm.dir)
        self.members = folders.start(swarm, "write")
        self.publisher, self.downloader = self.nodes = [member.node for member in self.members]
        self.spaces = [self.publisher.json("POST", "/v1/spaces", {"sealed": sealed})["id"] for sealed in (False, True)]
        for space in self.spaces:
            ticket = self.publisher.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]
            self.downloader.json("POST", "/v1/spaces", {"ticket": ticket})
        self.keys, self.values, self.files, self.links, self.own_keys = {}, {}, {}, {}, {}

    def write(self, phase):
        """Each node writes keys of spaces, its own key, a value and a file. The keys and the file named `deleted` are deleted again."""
        for member in self.members:
            node, name = member.node, f"{phase}-{member.node.index}"
            for space in self.spaces:
                for key in name, "deleted":
                    self.ask(node, "PUT", f"/v1/kv/{space}/{key}?wait=2", name.encode())
                self.ask(node, "DELETE", f"/v1/kv/{space}/deleted?wait=2")
            self.keys[name] = name.encode()
            say(node, "kv", "put", "own", name, "--space", "own")
            self.own_keys[node] = name
            self.values[node.put(name.encode())["key"]] = name.encode()
            self.files[name] = noise(100_000, len(self.files))
            for file in name, "deleted":
                (member.root / file).write_bytes(self.files[name])
            self.wait_for_files([*self.files, "deleted"])
            (member.root / "deleted").unlink()
            self.wait_for_files(self.files)

    def write_conditionally(self, node, key):
        """A restarted node refuses such a write until it has received the writes that it has missed."""
        for space in self.spaces:
            say(node, "kv", "space", "wait", space, "--timeout", "60s")
            say(node, "kv", "put", key, key, "--space", space, "--if-version", "0")
        self.keys[key] = key.encode()

    def wait_for_keys(self):
        wait_for("all keys", lambda: all(len(node.json("GET", f"/v1/kv/{space}")["entries"]) == len(self.keys)
                                         for node in self.nodes for space in self.spaces), 60)

    def ask(self, node, method, target, body=None):
        status, _, response = node.ask(method, target, body, {"Content-Type": "application/octet-stream"})
        check(status == 200, f"{method} {target} on node {node.index}: {status} {response!r}")
        return response

    def wait_for_files(self, names):
        """Reads only the names, because a node can remove a file at any moment."""
        wait_for(f"the files {names}", lambda: all(set(os.listdir(member.root)) - {".ghostnet"} == set(names) for member in self.members), 60)

    def share(self, name, entries, since=None):
        path = make(self.top / name, entries)
        self.links[name] = self.publisher.json("POST", "/v1/files", {"path": str(path)} | ({"since": self.links[since]} if since else {}))["link"]
        check(("&patch=" in self.links[name]) == bool(since), self.links[name])
        return self.links[name]

    def finish(self, number, name, target):
        check(outcome(self.downloader, number) == "done", str(transfer(self.downloader, number)))
        check(not differences(self.top / name, target), f"the copy of {name} differs")

    def fetch(self, name, target):
        self.finish(start(self.downloader, self.links[name], target, overwrite=True), name, target)

    def verify(self):
        self.wait_for_keys()
        for node in self.nodes:
            check(say(node, "kv", "get", "own", "--space", "own") == self.own_keys[node], f"node {node.index} has lost its own key")
            for space in self.spaces:
                keys = [entry["key"] for entry in node.json("GET", f"/v1/kv/{space}")["entries"]]
                check({key: self.ask(node, "GET", f"/v1/kv/{space}/{key}") for key in keys} == self.keys, f"node {node.index} has {keys}")
            check(all(node.get(key) == value for key, value in self.values.items()), f"node {node.index} has lost a value")
        check({name: content for name, (content, _) in settle(*self.members).items()} == self.files, "the synced folder has changed")
        states = {name: state for state, name, *_ in listed(self.publisher)}
        check(states == dict.fromkeys(self.links, "shared"), f"the publisher lists {states}")


def nothing_is_lost_in_a_rollback_and_a_second_upgrade():
    with Swarm() as swarm:
        site = Site(swarm)
        publisher, downloader, copy = site.publisher, site.downloader, site.top / "copy"
        site.write("new")
        open_peer(publisher.dir).close()
        check(os.path.exists(f"{publisher.dir}/.shared-service"), "the shared peer has not marked the folder")
        say(publisher, "files", "--unshare", site.share("withdrawn", {"data": noise(100_000, 99)}).removeprefix("ghost:").partition("?")[0])
        del site.links["withdrawn"]
        program = noise(1 << 20, 100)
        site.share("v1", {"program": program})
        site.fetch("v1", copy)
        site.share("v2", {"program": changed(program, 500_000)}, since="v1")
        site.fetch("v2", copy)
        # The patch of this update is as large as the new data, so the rollback interrupts the patch itself.
        link = site.share("v3", {"program": program + noise(LARGE, 101)}, since="v2")
        update = start_slowly(publisher, downloader, link, copy, 1 << 20, overwrite=True)
        check(transfer(downloader, update)["state"] != "done", "the update has finished before the rollback")

        for node in site.nodes:
            node.stop()
            check(any(b"absent-from" in path.read_bytes() for path in pathlib.Path(node.dir, "spaces").iterdir() if path.is_file()),
                  f"node {node.index} has not stored the start of its absence")
        restart_with(OLD, site.nodes)
        speed_up(publisher)
        site.finish(update, "v3", copy)
        site.verify()
        site.write("old")
        site.write_conditionally(downloader, "old-condition")
        site.fetch("v2", site.top / "second")
        say(publisher, "backup", site.top / "backup", "--passphrase-file", make(site.top / "secret", {"text": b"a long passphrase"}) / "text")
        download = start_slowly(publisher, downloader, site.share("other", {"data": noise(LARGE, 102)}), site.top / "third", 1 << 20)
        check(transfer(downloader, download)["state"] != "done", "the download has finished before the upgrade")
        # The downloader misses a write. The stored start of its absence is outdated, because the old release has not renewed it.
        downloader.stop()
        for space in site.spaces:
            site.ask(publisher, "PUT", f"/v1/kv/{space}/missed", b"missed")
        site.keys["missed"] = b"missed"

        restart_with(NEW, site.nodes)
        site.write_conditionally(downloader, "new-condition")
        speed_up(publisher)
        site.finish(download, "other", site.top / "third")
        site.write("again")
        site.verify()
        site.fetch("v1", site.top / "fourth")
        site.fetch("v3", site.top / "second")


def the_default_space_survives_a_rollback():
    with Swarm() as swarm:
        libswarm.PROGRAM = NEW
        friend, node = swarm.start(2)
        node.options += ["--listen", node.listen]
        say(node, "kv", "put", "k", "private")
        space = node.json("GET", "/v1/spaces")["spaces"][0]["id"]
        node.stop()
        libswarm.PROGRAM = OLD
        node.start().wait_ready()
        check(say(node, "kv", "get", "k", "--space", space) == "private", "the old node has lost the key")
        ticket = say(node, "kv", "space", "invite", space, "--write")

        libswarm.PROGRAM = NEW
        check(say(node, "kv", "get", "k") == "private", "the new command cannot read through the old node")
        node.stop()
        node.start().wait_ready()
        say(friend, "kv", "space", "join", ticket)
        say(friend, "kv", "put", "later", "v", "--space", space, "--wait", "2")
        check((say(node, "kv", "get", "k"), say(node, "kv", "get", "later")) == ("private", "v"), "the default space has changed")
        wait_for("the topic", lambda: node.cli("publish", "probe", "x", "--space", space).returncode == 0)


def voters_jobs_and_counters_survive_a_rollback():
    with Swarm() as swarm:
        libswarm.PROGRAM = NEW
        nodes, space = make_team(swarm, ["write", "write"])
        owner, first, second = nodes
        set_voters(owner, space, nodes)
        Lock(first, space, "job", "?once=1").wait().release()
        version = say(first, "kv", "put", "counter", "1", "--space", space, "--if-version", "0")
        fence = Lock(first, space, "held").wait().fence
        wait_same(nodes, space)

        restart_with(OLD, nodes)
        say(second, "kv", "space", "wait", space, "--timeout", "60s")
        version = say(second, "kv", "put", "counter", "2", "--space", space, "--if-version", version)
        say(owner, "kv", "space", "rekey", space, "--old-tickets", "--yes")  # The voters' hidden entries are signed again.
        wait_same(nodes, space)
        keys = [entry["key"] for entry in owner.json("GET", f"/v1/spaces/{space}/entries")["entries"]]
        check(keys == ["counter", "first", "job"], f"the old release lists {keys}")

        restart_with(NEW, nodes)
        wait_for("the votes", lambda: voter_states(owner, space) == {node.id: "voting" for node in nodes}, 30)
        check(Lock(second, space, "held").wait(30).fence > fence, "the fence has fallen")
        check(Lock(owner, space, "job", "?once=1").wait_for_end(30) == "EXISTS", "the job has started twice")
        say(first, "kv", "put", "counter", "3", "--space", space, "--if-version", version)
        say(owner, "kv", "put", "counter", "4", "--space", space, "--if-version", version, code=6)
        check(not any(say(node, "kv", "conflicts", "--space", space) for node in nodes), "the rollback has caused a conflict")


def protected_files_and_reused_hashes_survive_a_rollback():
    with Swarm() as swarm:
        libswarm.PROGRAM = NEW
        publisher, node = swarm.start(2)
        top = pathlib.Path(swarm.dir)
        site = make(top / "site", FILES)
        (site / "eu/0").chmod(0o640)
        wait_for("files whose hashes are reused", lambda: time.time() > (site / "eu/0").stat().st_ctime + 2.1)
        link = say(publisher, "share", site)
        check("&protected=" in link and say(publisher, "share", site) == link, link)

        restart_with(OLD, swarm.nodes)
        say(node, "fetch", link, "-o", top / "old")
        check(read_tree(top / "old") == FILES, "the old release serves other files")
        say(node, "files", "--unshare", link.removeprefix("ghost:").partition("?")[0])

        restart_with(NEW, swarm.nodes)
        check("&protected=" in publisher.json("GET", "/v1/files")["files"][0]["link"], "the listed link has lost its marks")
        edited = FILES | {"us/0": changed(FILES["us/0"], 0)}
        before = (site / "us/0").stat()
        (site / "us/0").write_bytes(edited["us/0"])
        os.utime(site / "us/0", ns=(before.st_atime_ns, before.st_mtime_ns))
        say(node, "fetch", say(publisher, "share", site), "-o", top / "new")
        check(read_tree(top / "new") == edited, "a hash from before the rollback was reused")
        check(modes_in(top / "new") == modes_in(site), f"the copy has the modes {modes_in(top / 'new')}")


def the_old_release_takes_no_part_for_a_whole_folder():
    with Swarm() as swarm:
        libswarm.PROGRAM = NEW
        publisher, node, follower = swarm.start(3)
        top = pathlib.Path(swarm.dir)
        link = say(publisher, "share", make(top / "v1", FILES))
        say(node, "fetch", link, "-o", top / "part", "--only", "/eu/")
        say(publisher, "kv", "space", "new", "--name", "app")
        say(publisher, "kv", "put", "app/latest", link)
        say(follower, "kv", "space", "join", say(publisher, "kv", "space", "invite", "app"))
        follow = "follow", "app/latest", top / "app", "--once"
        say(follower, *follow, "--only", "/eu/")

        restart_with(OLD, swarm.nodes)
        await_copies(publisher, link, {publisher: "whole", node: "part", follower: "part"})
        say(follower, *follow, "--only", "/eu/")
        check(read_tree(top / "app/current") == files_in("eu"), "the old release has changed the followed part")

        restart_with(NEW, swarm.nodes)
        await_copies(publisher, link, {publisher: "whole", node: "part", follower: "part"})
        update = FILES | {"eu/0": b"new"}
        say(publisher, "kv", "put", "app/latest", say(publisher, "share", make(top / "v2", update)), "--wait", "2", "--timeout", "60s")
        say(follower, *follow, "--only", "/eu/")
        check(read_tree(top / "app/current") == files_in("eu") | {"eu/0": b"new"}, "the follower has other files")

        restart_with(OLD, [node])
        say(node, "fetch", link, "-o", top / "part", "--force")
        restart_with(NEW, [node])
        check(read_tree(top / "part") == FILES and [state for state, *_ in listed(node)] == ["complete"], f"the completed part: {listed(node)}")


def a_swarm_with_a_cut_survives_a_rollback_and_a_second_upgrade():
    def swarm(program, action, *arguments):
        libswarm.PROGRAM = program
        done = run("swarm", action, "--dir", folder, *arguments)
        check(done.returncode == 0, f"swarm {action} {arguments} exited with {done.returncode}: {done.stderr}")
        return done.stdout.decode().strip()

    with swarm_folder() as folder:
        swarm(NEW, "up", "2")
        swarm(NEW, "exec", "0", "kv", "space", "new", "--name", "app")
        swarm(NEW, "exec", "1", "kv", "space", "join", swarm(NEW, "exec", "0", "kv", "space", "invite", "app", "--write"))
        swarm(NEW, "cut", "1")
        swarm(NEW, "exec", "1", "kv", "put", "app/new", "during the cut")
        for node in "01":
            swarm(OLD, "restart", node)
        swarm(OLD, "exec", "1", "kv", "put", "app/old", "after the rollback")
        check(swarm(OLD, "exec", "0", "kv", "list", "app") == "", "a key has crossed the cut")
        for node in "01":
            swarm(NEW, "restart", node)
        swarm(NEW, "heal")
        swarm(NEW, "exec", "1", "kv", "put", "app/again", "after the upgrade", "--wait", "2", "--timeout", "60s")
        wait_for("all keys", lambda: all(len(swarm(NEW, "exec", node, "kv", "export", "app").splitlines()) == 3 for node in "01"), 60)
        swarm(NEW, "down")
        check(not os.path.exists(folder), "the swarm's folder remains")


if __name__ == "__main__":
    main(nothing_is_lost_in_a_rollback_and_a_second_upgrade, the_default_space_survives_a_rollback,
         voters_jobs_and_counters_survive_a_rollback,
         protected_files_and_reused_hashes_survive_a_rollback, the_old_release_takes_no_part_for_a_whole_folder,
         a_swarm_with_a_cut_survives_a_rollback_and_a_second_upgrade)
