"""The previous release opens the data folders that this release has used, and the nodes are then upgraded again.

usage: rollback.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import folders  # noqa: E402 - the path comes first
import libswarm  # noqa: E402
from folders import say, settle  # noqa: E402
from libswarm import Swarm, check, main, run, wait_for  # noqa: E402
from releases import differences, make  # noqa: E402
from shared_peer import open_peer  # noqa: E402
from swarm_commands import swarm_folder  # noqa: E402
from updates import changed, noise, outcome, speed_up, start, start_slowly, transfer  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
LARGE = 12 << 20


class Site:
    """Two nodes, and everything that their users have stored."""

    def __init__(self, swarm):
        self.top = pathlib.Path(swarm.dir)
        self.members = folders.start(swarm, "write")
        self.publisher, self.downloader = self.nodes = [member.node for member in self.members]
        for node in self.nodes:
            node.options += ["--listen", node.listen]  # The nodes must find each other after a restart.
        self.ids = [node.id for node in self.nodes]
        self.spaces = [self.publisher.json("POST", "/v1/spaces", {"sealed": sealed})["id"] for sealed in (False, True)]
        for space in self.spaces:
            ticket = self.publisher.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]
            self.downloader.json("POST", "/v1/spaces", {"ticket": ticket})
        self.keys, self.values, self.files, self.links, self.own_keys = {}, {}, {}, {}, {}

    def restart_with(self, program):
        for node in self.nodes:
            if node.running:
                node.stop()
        libswarm.PROGRAM = program
        for node in self.nodes:
            node.start().wait_ready()
        check([node.id for node in self.nodes] == self.ids, "a node has another id")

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
        listed = {file["name"]: file["state"] for file in self.publisher.json("GET", "/v1/files")["files"]}
        check(listed == dict.fromkeys(self.links, "shared"), f"the publisher lists {listed}")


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
        site.restart_with(OLD)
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

        site.restart_with(NEW)
        site.write_conditionally(downloader, "new-condition")
        speed_up(publisher)
        site.finish(download, "other", site.top / "third")
        site.write("again")
        site.verify()
        site.fetch("v1", site.top / "fourth")
        site.fetch("v3", site.top / "second")


def the_default_space_survives_a_rollback_and_an_old_node_refuses_its_keys():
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
        say(node, "kv", "space", "new", "--name", "default")

        libswarm.PROGRAM = NEW
        for args in (("kv", "put", "k", "v"), ("kv", "get", "k"), ("kv", "del", "k"), ("kv", "list"), ("kv", "watch"), ("kv", "import"),
                     ("kv", "export"), ("follow", "k", f"{swarm.dir}/app", "--once")):
            done = node.cli(*args, stdin=b"k=v\n")
            check(done.returncode == 1 and b"restart the node" in done.stderr, f"{done}")
        check(say(node, "kv", "list", "--space", "own") == say(node, "kv", "list", "default") == "", "a key has gone to another space")

        node.stop()
        node.start().wait_ready()
        say(friend, "kv", "space", "join", ticket)
        say(friend, "kv", "put", "later", "v", "--space", space, "--wait", "2")
        check((say(node, "kv", "get", "k"), say(node, "kv", "get", "later")) == ("private", "v"), "the default space has changed")
        wait_for("the topic", lambda: node.cli("publish", "probe", "x", "--space", space).returncode == 0)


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
    main(nothing_is_lost_in_a_rollback_and_a_second_upgrade, the_default_space_survives_a_rollback_and_an_old_node_refuses_its_keys,
         a_swarm_with_a_cut_survives_a_rollback_and_a_second_upgrade)
