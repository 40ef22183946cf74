"""Synced folders on real nodes, through the commands. The engine's rules are tested in the simulator."""
import json
import os
import pathlib
import resource
import shutil
import subprocess
import time

from disks import enter_namespace
from libswarm import Failure, Swarm, check, extended, main, wait_for


def say(node, *args, code=0, **more):
    done = node.cli(*map(str, args), **more)
    check(done.returncode == code, f"{args[:2]}: exit code {done.returncode}, {done.stdout[-600:]!r} {done.stderr!r}")
    return (done.stderr if code else done.stdout).decode().strip()


def tree(root):
    found = {}
    for path in root.rglob("*"):
        name = path.relative_to(root)
        if name.parts[0] != ".ghostnet":
            found[str(name)] = os.readlink(path) if path.is_symlink() else None if path.is_dir() else \
                (path.read_bytes(), os.stat(path).st_mode & 0o100)
    return found


class Member:
    def __init__(self, node, root):
        self.node, self.root = node, pathlib.Path(root)

    def folder(self, action, *args, **more):
        return say(self.node, "folder", action, self.root, *args, **more)

    def status(self):
        return json.loads(self.folder("status", "--json"))

    def reach(self, state):
        try:
            return wait_for(state, lambda: (status := self.status())["state"] == state and status, 20)
        except Failure as e:
            raise Failure(f"{e} on node {self.node.index}: {self.status()}") from None


def start(swarm, *rights, env=None):
    """Returns the owner of a new folder, and one member for each of `rights`."""
    members = [Member(node, f"{node.dir}-files") for node in swarm.start(1 + len(rights), env=env)]
    members[0].root.mkdir()
    members[0].id = members[0].folder("add")
    for member, right in zip(members[1:], rights):
        ticket = members[0].folder("invite", *(["--write", "--name", f"n{member.node.index}"] if right == "write" else []))
        check(say(member.node, "folder", "join", ticket, member.root) == members[0].id, "join prints another id")
    return members


def settle(*members):
    """The trees must be equal as soon as the first member, which has made the last change, says `synced`."""
    members[0].reach("synced")
    trees = [tree(member.root) for member in members]
    check(all(t == trees[0] for t in trees), f"synced, but the trees differ: {[sorted(t) for t in trees]}")
    return trees[0]


def changes_arrive_and_survive_a_kill():
    with Swarm() as swarm:
        a, b, reader = start(swarm, "write", "read")
        (a.root / "d/e").mkdir(parents=True)
        (a.root / "d/e/big").write_bytes(os.urandom(300_000))
        (a.root / os.fsdecode(b"odd \xff\n")).write_text("odd")
        (a.root / "link").symlink_to("/etc")
        (a.root / "note").write_text("first")
        (a.root / "note").chmod(0o755)
        reader.reach("synced")
        b.reach("synced")
        check(len(settle(a, b, reader)) == 6, "files are missing")

        b.node.kill()
        (b.root / "note").write_text("from b")
        (b.root / "d").rename(b.root / "moved")
        (a.root / "note").write_text("from a")
        wait_for("the edit", lambda: (reader.root / "note").read_text() == "from a")
        before = json.loads(say(reader.node, "folder", "list", "--json"))["received_bytes"]
        b.node.start().wait_ready()
        files = settle(b, a, reader)
        check({v[0] for k, v in files.items() if k.startswith("note")} == {b"from a", b"from b"}, f"{sorted(files)}")
        check("moved/e/big" in files and reader.status()["received_bytes"] < before + 1000, "a moved file was sent again")

        done = a.node.cli("folder", "revoke", a.id[:6], "n1")
        check(done.returncode == 0 and b"can still read" in done.stderr, done.stderr)
        wait_for("the revocation", lambda: b.status()["role"] == "reader")
        (b.root / "unsent").write_text("x")
        (a.root / "moved/e/big").unlink()
        check([p["path"] for p in b.reach("blocked")["problems"]] == ["unsent"], f"{b.status()}")
        check(not (a.root / "unsent").exists(), "the revoked member has sent a file")
        (b.root / "unsent").unlink()
        check("moved/e/big" not in settle(a, b, reader), "the revoked member")
        check("moved/e/big" in reader.folder("restore", "--list"), "the trash")
        say(reader.node, "folder", "restore", "moved/e/big", cwd=reader.root)
        check((reader.root / "moved/e/big").stat().st_size == 300_000, "the restored file")
        (a.root / "link").unlink()
        (a.root / "link").symlink_to("note")
        wait_for("the link", lambda: os.path.islink(reader.root / "link") and os.readlink(reader.root / "link") == "note")
        a.reach("blocked")
        say(reader.node, "folder", "restore", reader.root / "link")
        check([os.readlink(p) for p in reader.root.glob("link.restored-*")] == ["/etc"], "restore followed a link")
        (a.root / "later").write_text("valid")
        wait_for("the valid edit", (b.root / "later").exists)
        (b.root / "later").write_text("revoked")
        b.reach("blocked")
        say(b.node, "folder", "join", a.folder("invite", "--write", "--name", "again"), b.root, "--yes")
        wait_for("the conflict copy", lambda: [p.read_text() for p in a.root.glob("later.conflict-*")] == ["revoked"], 30)
        check((a.root / "later").read_text() == "valid", "an edit of the revoked member has replaced a later edit")
        b.folder("leave")
        check(say(b.node, "folder", "list") == "" and (b.root / "note").exists(), "leave")
        swarm.drain()


def mistakes_are_refused_and_a_restored_node_is_paused():
    with Swarm() as swarm:
        a, = start(swarm)
        node = a.node
        (a.root / "sub").mkdir()
        (a.root / "sub/kept").write_text("kept")
        os.symlink(a.root / "sub", f"{swarm.dir}/alias")
        for name in "store", "lock", "identity.key":
            os.makedirs(f"{swarm.dir}/other/{name}")
        for path, code, text in ((a.root, 1, "already"), (f"{swarm.dir}/alias", 1, "inside"), (swarm.dir, 6, "data folder"),
                                 (f"{swarm.dir}/other", 6, "another node"), (f"{swarm.dir}/other/store", 6, "another node"),
                                 (f"{node.dir}/spaces", 6, "data folder"), (a.root / "sub/kept", 2, "directory")):
            check(text in say(node, "folder", "add", path, code=code), f"add {path}")
        ticket = a.folder("invite")
        check("invalid" in say(node, "folder", "join", ticket[:70], f"{swarm.dir}/new", code=2), "a truncated ticket")
        check("folder join" in say(node, "kv", "space", "join", ticket, code=2), "a folder ticket for a space")
        for args in (("put", "k", "v", "--space", a.id), ("list", "--space", a.id), ("space", "leave", a.id),
                     ("space", "join", ticket.replace("ghostfolder:", "ghostspace:"))):
            check("synced folder" in say(node, "kv", *args, code=6), f"kv {args}")
        check(say(node, "kv", "space", "list") == "", "the folder is listed as a space")
        check(a.reach("alone")["files"] == 1, "the scan")

        node.stop()
        shutil.rmtree(f"{node.dir}/folders")  # A backup does not contain these databases.
        node.start().wait_ready()
        check("backup" in a.reach("paused")["detail"], f"{a.status()}")
        a.folder("resume")
        check(a.reach("alone")["role"] == "owner" and sorted(tree(a.root)) == ["sub", "sub/kept"], "the resumed folder")
        shutil.rmtree(a.root / ".ghostnet")
        check(a.status()["state"] == "missing", "the loss of the marker is noticed late")
        node.stop()


@extended
def links_open_files_and_a_lack_of_descriptors_do_no_harm():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        outside = pathlib.Path(swarm.dir, "outside")
        outside.mkdir()
        (a.root / "d").mkdir()
        (a.root / "d/old").write_text("old")
        (a.root / "busy").write_bytes(bytes(1 << 20))
        b.reach("synced")
        settle(a, b)

        limits = resource.prlimit(a.node.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(a.node.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        (a.root / "d/new").write_text("new")
        os.utime(a.root / "d")
        with open(b.root / "busy", "r+b", buffering=0) as file:
            for _ in range(16):
                file.write(b"x" * (1 << 16))
                time.sleep(0.05)
        check((b.root / "d/old").exists(), "a directory that cannot be listed counts as deleted")
        b.folder("pause")
        resource.prlimit(a.node.process.pid, resource.RLIMIT_NOFILE, limits)
        shutil.rmtree(b.root / "d")
        (b.root / "d").symlink_to(outside)
        wait_for("the scan", lambda: a.status()["blocked_by"])
        b.folder("resume")
        files = settle(b, a)
        check(files["d/new"][0] == b"new" and not os.listdir(outside), f"a link was followed: {sorted(files)}")
        check(files["busy"][0] == b"x" * (1 << 20), "a file that was being written is incomplete")
        swarm.drain()


@extended
def a_full_or_missing_disk_loses_nothing():
    if "GN_DISKS_WRAPPED" not in os.environ:
        return "SKIPPED: mounting needs root"
    with Swarm() as swarm:
        disk, mount = pathlib.Path(swarm.dir, "disk"), pathlib.Path(swarm.dir, "n1-files")
        disk.mkdir()
        mount.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", disk], check=True)
        subprocess.run(["mount", "--bind", disk, mount], check=True)
        try:
            a, b = start(swarm, "write")
            (a.root / "big").write_bytes(os.urandom(2_000_000))
            (a.root / "small").write_text("small")
            check("no space" in str(b.reach("blocked")["problems"]), f"{b.status()}")
            check(b"is blocked" in b.node.cli("doctor").stdout, "doctor does not name the folder")
            subprocess.run(["mount", "-o", "remount,size=8m", disk], check=True)
            settle(b, a)
            subprocess.run(["umount", mount], check=True)
            b.reach("missing")
            check(a.reach("blocked")["files"] == 2 and not os.listdir(mount), "the missing disk has changed files")
            b.folder("confirm")
            check(len(settle(b, a)) == 2, "the replacement disk")
            for i in range(120):
                (a.root / f"f{i}").write_text(str(i))
            settle(a, b)
            a.folder("pause")
            for i in range(120):
                (a.root / f"f{i}").unlink()
            a.folder("resume")
            check(a.reach("held")["held"] == 120 and len(tree(b.root)) == 122, f"{a.status()}")
            a.folder("restore")
            check(len(settle(a, b)) == 122, "the held deletions were sent")
            swarm.drain()
        finally:
            for path in (mount, disk):
                subprocess.run(["umount", "--lazy", path], capture_output=True, check=False)
            shutil.rmtree(disk, ignore_errors=True)


@extended
def a_reader_with_a_large_index_has_no_local_changes_after_a_resume():
    with Swarm() as swarm:
        owner, reader = start(swarm, "read")
        for _ in range(10_000):  # The long names need more batches than the folder's thread accepts at once.
            (owner.root / os.urandom(120).hex()).touch()
        wait_for("the reader's copies", lambda: reader.status()["files"] == 10_000, 120)
        reader.reach("synced")

        def is_synced():
            status = reader.status()
            check(status["problems_total"] == 0, f"{status['problems_total']} problems, such as {status['problems'][:1]}")
            return status["state"] == "synced"

        reader.folder("pause")
        for action in ["resume"], ["set", "trash-age=7d"]:
            reader.folder(*action)
            wait_for(f"the state after {action}", is_synced, 60)
        (owner.root / "later").write_text("new")
        wait_for("the owner's next file", (reader.root / "later").exists, 60)
        swarm.drain()


if __name__ == "__main__":
    enter_namespace()
    main(changes_arrive_and_survive_a_kill, mistakes_are_refused_and_a_restored_node_is_paused,
         links_open_files_and_a_lack_of_descriptors_do_no_harm, a_full_or_missing_disk_loses_nothing,
         a_reader_with_a_large_index_has_no_local_changes_after_a_resume)
