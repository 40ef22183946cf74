"""conditional_writes.py - a node whose own keys are older than the network's neither overwrites them nor stays blocked."""
import pathlib
import shutil
import sys

from libswarm import PATIENCE, Node, Swarm, check, extended, main, wait_for

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python"))

import ghostnet  # noqa: E402


def put(node, key, value, *flags):
    return node.cli("kv", "put", key, value, "--space", "own", *map(str, flags)).returncode


def check_stale_node(swarm, save, restore):
    """`save` copies the node's state, and `restore` returns a running node with that state."""
    server, = swarm.start(1, ("--mode", "server"))
    node, = swarm.start(1, ("--mode", "client"))
    wait_for("the first write", lambda: put(node, "stale", "old") == 0)
    old = ghostnet.Client(node.dir).space("own").entry("stale").version
    check(put(node, "ahead", "old") == put(node, "expired", "old", "--ttl", "1s") == 0, "a write has failed")
    save(node)
    check(all(put(node, key, "new") == 0 for key in ("stale", "ahead", "expired")), "an update has failed")
    node.stop()
    node = restore(node, server)
    own, remote = ghostnet.Client(node.dir).space("own"), ghostnet.Client(server.dir).space(node.id)
    wait_for("the server", lambda: put(node, "other", "1") == 0)
    wait_for("the expiry", lambda: own.get("expired") != b"old")
    with own.watch("stale") as changes:
        check(put(node, "stale", "lost", "--if-version", old) == 6, "a stale condition has succeeded")
        check(changes.next(10 * PATIENCE).value == b"new", "the watcher has missed the network's version")
    check(put(node, "expired", "lost", "--if-version", 0) == 6, "a key that has expired only in the copy counts as absent")
    check(all(space.get(key) == b"new" for key in ("stale", "expired") for space in (own, remote)), "a newer value is lost")
    for key, space in ("stale", own), ("ahead", remote):
        check(put(node, key, "next", "--if-version", space.entry(key).version) == 0, f"the key {key} is blocked")
        check(remote.get(key) == b"next", f"the update of {key} is missing")
    check(put(node, "ahead", "lost", "--if-version", own.entry("ahead").version + 1) == 6, "a future version has matched")
    swarm.drain()


def a_node_with_an_old_data_folder_adopts_the_newer_records():
    def save(node):
        node.stop()
        shutil.copytree(node.dir, node.dir + ".old")
        node.start().wait_ready()
        wait_for("the server", lambda: put(node, "other", "1") == 0)

    def restore(node, _):
        shutil.rmtree(node.dir)
        shutil.move(node.dir + ".old", node.dir)
        return node.start().wait_ready()

    with Swarm() as swarm:
        check_stale_node(swarm, save, restore)


@extended
def no_stale_conditional_write_replaces_a_newer_value_after_a_restore():
    with Swarm() as swarm:
        phrase = pathlib.Path(swarm.dir, "phrase")
        phrase.write_text("a passphrase for the backup")
        phrase.chmod(0o600)
        archive = (f"{swarm.dir}/backup", "--passphrase-file", str(phrase))

        def restore(_, server):
            node = Node(swarm, "restored", ["--bootstrap", server.address, "--mode", "client"])
            check(node.cli("restore", *archive).returncode == 0, "the restore has failed")
            swarm.nodes.append(node.start())
            return node.wait_ready()

        check_stale_node(swarm, lambda node: check(node.cli("backup", *archive).returncode == 0, "the backup has failed"), restore)


if __name__ == "__main__":
    main(a_node_with_an_old_data_folder_adopts_the_newer_records, no_stale_conditional_write_replaces_a_newer_value_after_a_restore)
