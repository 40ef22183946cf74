"""Checks that no way of sharing publishes the node's secret files, or silently opens a restricted share."""
import json
import os
import pathlib

from backup import say, settle, write
from libsend import Machine
from libswarm import Swarm, check, main, run, wait_for


def secret_files_are_left_out_and_named():
    with Swarm() as swarm:
        work = pathlib.Path(swarm.dir, "work")
        key, login = write(work / "team.key", os.urandom(16).hex().encode()), write(work / "turn", b"user:password\n")
        key.chmod(0o644)
        write(work / "notes", b"notes")
        config = write(pathlib.Path(swarm.dir, "node.ini"), b"")
        peer, = swarm.start(1, ["--network-key", str(key)])
        node, = swarm.start(1, ["--network-key", str(key), "--config", str(config)])
        config.write_text(f"[nat]\nturn-login = {login}\n")
        say(node, "config", "reload")
        os.link(f"{node.dir}/identity.key", work / "linked")
        os.link(key, work / "alias")
        write(work / "renewed", b"user:other\n").rename(login)
        secrets = "team.key", "turn", "linked", "alias"

        for flags in (), ("--copy",):
            link = say(node, "share", work, *flags)
            check(all(f"skipped: {name}" in node.said for name in secrets), node.said)
            listed = say(node, "ls", link)
            check("notes" in listed and not any(name in listed for name in secrets), listed)
            refused = node.cli("share", str(key), *flags)
            check(refused.returncode != 0 and b"team.key" in refused.stderr, refused)

        foreign = "second/identity.key", "second/lock", "second/store/data.mdb"  # The data folder of another node.
        for name in (*foreign, ".video.ghostnet-part"):
            write(work / name, b"private")
        check(node.cli("dashboard", "--allow", peer.dir).returncode != 0, "another node's data folder was allowed")
        say(peer, "token", "new", "reader", "--read-only")
        say(peer, "network", "new-key", f"{peer.dir}/network.key")
        say(peer, "kv", "put", "k", "v", "--space", say(peer, "kv", "space", "new"))
        names = "identity.key", "api.token", "tokens.json", "network.key", "store/data.mdb", "spaces/data.mdb", "spaces/log"
        for number, name in enumerate(names):  # A copy can start with any file.
            folder, base = os.path.split(f"second/{number}/{name}")
            for first in f"{folder}/{base}", f"{folder}/.{base}.a1B2c3":
                write(work / first, pathlib.Path(peer.dir, name).read_bytes())
                foreign += (first,)
        for name in names[1:]:
            write(work / "second/other" / name, b"the file of another program" * 100)
        idle, = swarm.start(1, ["--network-key", str(key)])
        idle.stop()
        database = pathlib.Path(idle.dir, "store/data.mdb").read_bytes()
        write(work / "second/lmdb/store/data.mdb", database.replace(b"system", b"topics"))  # Another program has other tables.
        foreign += ("second/partial/store/data.mdb",)
        write(work / foreign[-1], database[:9000])
        folder = say(node, "folder", "add", work)
        check("secret file" in node.said, node.said)
        copy = pathlib.Path(swarm.dir, "copy")
        say(peer, "folder", "join", say(node, "folder", "invite", folder), copy)
        wait_for("the notes", (copy / "notes").exists, 30)
        settle(node, folder)
        check(set(os.listdir(copy)) <= {".ghostnet", "notes", "second"} and not any((copy / name).exists() for name in foreign), os.listdir(copy))
        check(node.json("GET", f"/v1/folders/{folder}")["files"] == 8, "expected only the eight ordinary files")
        check({p["path"] for p in node.json("GET", f"/v1/folders/{folder}")["problems"]} == {*secrets, *foreign}, "the status omits a file")

        node.stop()  # The key was given only on the command line of the stopped node.
        with Machine(swarm, "sender") as sender:
            for path in key, work / "linked":
                sender.run("--data-dir", node.dir, "send", str(path), "--listen", "127.0.0.1:0", "--via", peer.address, code=1, text="secret files")


def an_overlap_with_a_restricted_share_causes_a_warning():
    with Swarm() as swarm:
        node, = swarm.start(1)
        home, to = pathlib.Path(swarm.dir), ("--to", "a" * 52)
        for name in "Work/Contracts/salary", "Work/Contracts/Old/lease", "Work/menu", "Open/Inner/plan", "Open/x", "Sync/Inner/y", "Other/z":
            write(home / name, name.encode())
        for name in "Work/Contracts/empty", "Other/empty":
            write(home / name, b"")

        def warns(*args):
            say(node, *args)
            return "warning" in node.said

        def is_marked():
            return next(f for f in node.json("GET", "/v1/files")["files"] if f["name"] == "Contracts")["exposed"]

        check(not warns("share", home / "Work/Contracts", *to) and not warns("share", home / "Other") and not is_marked(), node.said)
        for name, *flags in ("Work",), ("Work",), ("Work", "--copy"), ("Work/Contracts/Old",), ("Work/Contracts/salary",):
            check(warns("share", home / name, *flags) and is_marked(), f"{name}: {node.said}")
        check(node.json("POST", "/v1/files", {"path": str(home / "Work")})["exposed"], "the API does not warn")
        for file in node.json("GET", "/v1/files")["files"]:
            if not file["restricted"]:
                say(node, "files", "--unshare", file["root"])
        wait_for("the restriction", lambda: not is_marked())
        check(not warns("share", home / "Open") and warns("share", home / "Open/Inner", *to), node.said)
        check(not warns("folder", "add", home / "Sync") and warns("share", home / "Sync/Inner", *to), node.said)
        check("Contracts" in json.loads(say(node, "folder", "add", home / "Work", "--json"))["warning"], "folder add does not warn")


def habits_of_earlier_releases_still_work():
    with Swarm() as swarm:
        node, = swarm.start(1)
        home = pathlib.Path(swarm.dir)
        node.json("POST", "/v1/transfers", {"link": "ghost:" + "a" * 52})
        write(home / "dots/.ghostnet/notes", b"mine")
        write(home / "dots/synced/.ghostnet/id", b"marker")
        listed = say(node, "ls", say(node, "share", home / "dots"))
        check("notes" in listed and ".ghostnet/id" not in listed, listed)
        for host, is_valid in ("seed.example.", True), (".", False), ("192.0.2.1.", False), ("seed..", False):
            done = node.cli("config", "check", str(write(home / "c.ini", f"[node]\nbootstrap = {host}:4747\n".encode())))
            check((done.returncode == 0) == is_valid, f"{host}: {done}")
        check(node.ask("GET", "/v1/files/" + "a" * 52, timeout=60)[0] == 404, "a file without a provider is not reported as missing")
        check(node.ask("GET", "/v1/files/" + "a" * 52 + "?timeout=1")[0] == 504, "an explicit timeout is ignored")


def a_forced_fetch_fails_if_it_cannot_update_a_hidden_file():
    with Swarm() as swarm:
        home = pathlib.Path(swarm.dir, "home")
        env = dict(os.environ, HOME=str(home))
        old = write(home / ".vimrc", b"old")
        sender, node = swarm.start(2, env=env)
        link = say(sender, "share", write(home / "source/.vimrc", b"new"))

        def fetch(*options):
            return run("--data-dir", node.dir, "fetch", link, "--force", *options, env=env, cwd=home).returncode
        check(fetch() == 6 and old.read_bytes() == b"old" and not (home / "_vimrc").exists(), "the fetch was not refused")
        check(fetch("-o", ".vimrc") == 0 and old.read_bytes() == b"new", "an explicit name was refused")
        old.unlink()
        check(fetch() == 0 and (home / "_vimrc").exists() and not old.exists(), "the sender has chosen a hidden name")


main(secret_files_are_left_out_and_named, an_overlap_with_a_restricted_share_causes_a_warning, habits_of_earlier_releases_still_work,
     a_forced_fetch_fails_if_it_cannot_update_a_hidden_file)
