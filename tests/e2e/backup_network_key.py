"""backup_network_key.py - the backup of a private node contains its network key, and a restore uses that key if its file is missing."""
import json
import os
import pathlib
import shutil
import subprocess

from backup_snapshot import passphrase
from libswarm import PROGRAM, Node, Swarm, check, extended, main, run


def say(node, *args):
    done = node.cli(*map(str, args))
    check(done.returncode == 0, f"{done}")
    return done.stderr.decode()


def new_key(swarm, name="team.key"):
    key = pathlib.Path(swarm.dir, name)
    check(run("network", "new-key", str(key)).returncode == 0, "no key was created")
    return key


def back_up(swarm, node, *options):
    file = pathlib.Path(f"{node.dir}.backup")
    file.unlink(missing_ok=True)
    return file, node.cli("backup", str(file), *passphrase(swarm), *options)


def restore(swarm, file, number):
    """Returns the restored node, its copy of the key, and the messages."""
    node = Node(swarm, number)
    return node, pathlib.Path(node.dir, "restored-network.key"), say(node, "restore", file, *passphrase(swarm))


def fingerprint(node):
    return node.json("GET", "/v1/node")["network_key_fingerprint"]


def a_restored_node_starts_without_the_file_of_its_key():
    with Swarm() as swarm:
        key = new_key(swarm)
        secret, node = key.read_bytes(), Node(swarm, 0, ["--network-key", str(key), "--save"]).start().wait_ready()
        expected, (file, done) = fingerprint(node), back_up(swarm, node, "--require-complete")
        check(done.returncode == 0 and secret.strip() not in file.read_bytes(), f"{done}")
        node.stop()
        key.unlink()
        node, copy, said = restore(swarm, file, 1)
        check(copy.read_bytes() == secret and copy.stat().st_mode & 0o777 == 0o600 and "Copy it" not in said, said)
        check(fingerprint(node.start().wait_ready()) == expected, "the node has another key")
        check(node.cli("share", str(copy)).returncode != 0, "the restored key can be shared")


@extended
def a_restore_keeps_an_existing_key_and_follows_a_moved_one():
    with Swarm() as swarm:
        key = new_key(swarm)
        node = Node(swarm, 0, ["--network-key", str(key)]).start().wait_ready()
        expected, secret, file = fingerprint(node), key.read_bytes(), back_up(swarm, node)[0]
        node.stop()
        check(not restore(swarm, file, 1)[1].exists(), "the restore has left a needless copy of the key")
        newer = new_key(swarm, "newer.key").rename(key).read_bytes()
        _, copy, said = restore(swarm, file, 2)
        check((key.read_bytes(), copy.read_bytes()) == (newer, secret) and "differs" in said, said)
        key.unlink()
        for number in 3, 4:  # The second round restores the backup of a restored node.
            node, copy, said = restore(swarm, file, number)
            check("Pass that file to --network-key" in said and str(copy) in node.cli("run", "--listen", "127.0.0.1:0").stderr.decode(), said)
            node.options = ["--network-key", str(copy)]
            check(fingerprint(node.start().wait_ready()) == expected, "the node has another key")
            file = back_up(swarm, node)[0]
            node.stop()
            shutil.rmtree(node.dir)


@extended
def a_backup_without_the_key_only_warns():
    with Swarm() as swarm:
        key = new_key(swarm)
        node = Node(swarm, 0, ["--network-key", str(key)]).start().wait_ready()
        key.unlink()
        file, done = back_up(swarm, node, "--json", "--require-complete")
        check(done.returncode == 0 and json.loads(done.stdout)["complete"] and b"network key" in done.stderr, f"{done}")
        _, copy, said = restore(swarm, file, 1)
        check(not copy.exists() and f"does not include {key}" in said, said)


@extended
def a_backup_follows_the_links_of_a_secret_but_not_those_of_its_own_process():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        (top / "..first").mkdir()
        secret = new_key(swarm, "..first/team.key").read_bytes()
        (top / "..data").symlink_to("..first")
        (top / "team.key").symlink_to("..data/team.key")
        node = Node(swarm, 0, ["--network-key", os.path.relpath(top / "team.key")]).start().wait_ready()
        (top / "..first").rename(top / "..second")
        (top / "..data").unlink()
        (top / "..data").symlink_to("..second")
        file, done = back_up(swarm, node, "--require-complete")
        check(done.returncode == 0 and b"network key" not in done.stderr, f"{done}")
        node.stop()
        (top / "..data").unlink()
        check(restore(swarm, file, 1)[1].read_bytes() == secret, "the backup has another key")
        (top / "input").symlink_to("/dev/stdin")
        for path in "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0", top / "input":
            pathlib.Path(node.dir, "network.id").write_text(f"1\nteam\n{path}\n")
            file.unlink()
            with open(top / "..second/team.key") as other:
                done = subprocess.run([PROGRAM, "--data-dir", node.dir, "backup", file, *passphrase(swarm)], stdin=other, capture_output=True, timeout=120)
            check(done.returncode == 0 and b"does not include the network key" in done.stderr, f"{done}")


@extended
def a_restore_rewrites_only_the_setting_of_the_saved_key():
    with Swarm() as swarm:
        node = Node(swarm, 0)
        settings = pathlib.Path(node.dir, "config.ini")
        settings.parent.mkdir(mode=0o700, exist_ok=True)
        old, new = new_key(swarm, "a.key"), new_key(swarm, "b.key")
        settings.write_text("[node]\nnetwork-key = ../a.key\n")
        node.start().wait_ready().stop()
        file, hidden = back_up(swarm, node)[0], old.rename(old.with_name("hidden"))
        restored, copy, said = restore(swarm, file, 1)
        hidden.rename(old)
        check(str(copy) in pathlib.Path(restored.dir, "config.ini").read_text(), said)
        say(node, "config", "set", "network-key", new)
        file = back_up(swarm, node)[0]
        new.unlink()
        restored, copy, said = restore(swarm, file, 2)
        check(str(new) in pathlib.Path(restored.dir, "config.ini").read_text(), "the old key has replaced the new one")
        check(copy.read_bytes() == old.read_bytes() and "a.key, with which the node last started" in said, said)


main(a_restored_node_starts_without_the_file_of_its_key, a_restore_keeps_an_existing_key_and_follows_a_moved_one, a_backup_without_the_key_only_warns,
     a_backup_follows_the_links_of_a_secret_but_not_those_of_its_own_process, a_restore_rewrites_only_the_setting_of_the_saved_key)
