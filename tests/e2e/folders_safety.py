"""A synced folder can hold the only copy of a file, so it reports no false success and spreads no change that no user made."""
import contextlib
import json
import mmap
import os
import pathlib
import re
import shutil
import struct
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from disks import enter_namespace
from folders import Member, say, settle, start, tree
from libdays import preloaded
from libswarm import Swarm, check, extended, main, wait_for


@extended
def wait_fails_and_names_a_member_that_is_stuck():
    with Swarm() as swarm:
        a, reader = start(swarm, "read")
        (a.root / "x").write_text("1")
        reader.reach("synced")
        reader.folder("pause")
        wait_for("the notification", lambda: "paused there" in a.node.cli("doctor").stdout.decode())
        error = a.folder("status", "--wait", "--timeout", "2s", code=1)
        check(reader.node.id[:8] in error and "paused" in error, error)
        reader.folder("resume")
        (reader.root / "thesis").write_text("the only copy")
        check("read-only" in reader.folder("status", "--wait", code=1), "the reader's own state")
        wait_for("the reason", lambda: "local changes" in (a.status()["members"][0]["reason"] or ""))
        check(a.reach("blocked")["blocked_by"] == reader.node.id, f"{a.status()}")
        (reader.root / "x").write_text("edited")
        reader.folder("revert", "thesis")  # Each command waits for the scan of the change before it.
        reader.folder("revert")
        check(list(settle(a, reader)) == ["x"], "the reverted tree")
        (reader.root / ".ghostnet/ignore").write_text("*")
        wait_for("the note", lambda: "ignore rules" in (a.status()["members"][0]["reason"] or ""))
        swarm.drain()


def check_repairs_a_bad_sector():
    if "GN_DISKS_WRAPPED" not in os.environ or not shutil.which("mkfs.ext4"):
        return "SKIPPED: needs root and mkfs.ext4"
    with Swarm() as swarm:
        image, mount, good = pathlib.Path(swarm.dir, "image"), pathlib.Path(swarm.dir, "disk"), os.urandom(100_000)
        mount.mkdir()
        subprocess.run(["mkfs.ext4", "-q", image, "8M"], check=True, capture_output=True)
        if subprocess.run(["mount", "-o", "loop", image, mount], capture_output=True, check=False).returncode:
            return "SKIPPED: no loop device"
        try:
            a, = start(swarm)
            b = Member(swarm.start(1)[0], mount / "files")
            (a.root / "photo").write_bytes(good)
            say(b.node, "folder", "join", a.folder("invite", "--write"), b.root)
            b.reach("synced")
            check("damaged   0" in b.folder("check"), "an intact folder")
            with open(image, "r+b") as file:
                file.seek(file.read().index(good[8192:8224]))
                file.write(bytes(512))
            a.folder("pause")
            check("cannot repair 1" in b.folder("check", code=1), "a check without a good copy")
            a.folder("resume")
            check(settle(b, a)["photo"][0] == good and "damaged bytes" in b.folder("status"), "the repair")
            swarm.drain()
        finally:
            subprocess.run(["umount", "--lazy", mount], check=False)


@extended
def received_files_keep_local_permissions_and_follow_their_directory():
    def access(path):
        has_acl = "system.posix_acl_access" in os.listxattr(path)
        return path.stat().st_mode & 0o7777, path.stat().st_gid, has_acl

    with Swarm() as swarm:
        a, b = start(swarm, "write")
        check(b.root.stat().st_mode & 0o777 == 0o700, "join has created a directory that others can read")
        (a.root / "team").mkdir()
        (a.root / "pay").write_text("1")
        b.reach("synced")
        settle(a, b)
        group = 47480 if os.geteuid() == 0 else os.getegid()
        for name, mode in ("team", 0o2770), ("pay", 0o640):
            os.chown(b.root / name, -1, group)
            (b.root / name).chmod(mode)
        entries = (1, 7, -1), (2, 6, 47481), (4, 5, -1), (16, 7, -1), (32, 0, -1)  # The owner, one user, the group, mask, others.
        with contextlib.suppress(OSError):  # The file system may lack ACLs.
            os.setxattr(b.root / "team", "system.posix_acl_default", b"\2\0\0\0" + b"".join(struct.pack("<HHi", *e) for e in entries))
        (b.root / "team/local").write_text("local")
        (a.root / "team/remote").write_text("remote")
        (a.root / "pay").write_text("2")
        settle(a, b)
        check(access(b.root / "team/remote") == access(b.root / "team/local"), f"{access(b.root / 'team/remote')}")
        check(access(b.root / "pay") == (0o640, group, False), f"after an edit: {access(b.root / 'pay')}")
        (a.root / "pay").chmod(0o750)
        settle(a, b)
        check(access(b.root / "pay")[0] == 0o750, f"after chmod +x: {access(b.root / 'pay')}")
        for mode in 0o600, 0o711:
            (a.root / "pay").chmod(mode)
            settle(a, b)
        (b.root / "pay").write_text("3")
        settle(b, a)
        modes = [access(member.root / "pay")[0] for member in (a, b)]
        check(modes == [0o711, 0o700], f"a private file after chmod +x and an edit: {modes}")
        swarm.drain()


def a_path_that_other_users_cannot_read_stays_so_unless_the_umask_is_the_cause():
    def modes(member, *names):
        return [(member.root / name).stat().st_mode & 0o777 for name in names]

    def create(member, prefix):
        """The paths get their modes before the node sees them."""
        staging = pathlib.Path(member.node.dir + ".staging")
        staging.mkdir(0o750)
        (staging / "file").touch(0o640)
        staging.rename(member.root / prefix)

    with Swarm() as swarm:
        previous = os.umask(0o022)
        try:
            a, b = start(swarm, "write")
            b.node.stop()
            os.umask(0o027)
            b.node.start().wait_ready()
            os.umask(0o022)
            say(b.node, "connect", a.node.address)
            create(a, "chosen")
            create(b, "site")
            (a.root / "page").write_text("1")
            (b.root / "key").touch(0o600)
            (b.root / "unpacked").mkdir(0o700)
            (b.root / "unpacked/file").touch(0o600)
            b.reach("synced")
            settle(a, b)
            check(modes(a, "site", "site/file", "key") == [0o755, 0o644, 0o600], f"{modes(a, 'site', 'site/file', 'key')}")
            (b.root / "key").chmod(0o640)
            b.folder("pause")  # The node must not scan between the last steps of tar.
            os.utime(b.root / "unpacked/file", (10**9, 10**9))
            (b.root / "unpacked/file").chmod(0o640)
            (b.root / "unpacked").chmod(0o750)
            b.folder("resume")
            (b.root / "page").write_text("2")
            settle(b, a)
            check(modes(a, "key", "page") == [0o640, 0o644], f"after chmod g+r and an edit: {modes(a, 'key', 'page')}")
            wait_for("the paths that tar has finished", lambda: modes(a, "unpacked", "unpacked/file") == [0o755, 0o644])
            b.node.stop()
            b.node.start().wait_ready()
            say(b.node, "connect", a.node.address)
            create(a, "later")
            b.reach("synced")
            settle(a, b)
            check(modes(b, "later", "later/file") == [0o750, 0o640], f"{modes(b, 'later', 'later/file')}")
            (a.root / "chosen").chmod(0o755)
            (a.root / "chosen/file").chmod(0o644)
            settle(a, b)
            check(modes(b, "chosen", "chosen/file") == [0o755, 0o644], f"after chmod o+r: {modes(b, 'chosen', 'chosen/file')}")
        finally:
            os.umask(previous)
        swarm.drain()


@extended
def a_folder_whose_content_no_member_has_is_blocked_directly_after_a_scan():
    with Swarm() as swarm:
        author, member, other = start(swarm, "write", "write")
        for partial in member, other:
            partial.folder("set", "only=work")
        (author.root / "work").mkdir()
        (author.root / "video").write_text("the only copy")
        author.reach("alone")
        wait_for("the directories", lambda: (member.root / "work").exists() and (other.root / "work").exists())
        author.node.stop()
        member.folder("set", "only=default")
        member.reach("blocked")

        def is_blocked_after_a_scan():
            status = member.node.json("POST", f"/v1/folders/{author.id}/scan")
            return status["state"] == "blocked" and [p["path"] for p in status["problems"] if "no reachable member" in p["reason"]] == ["video"]

        wait_for("a scan between two retries", is_blocked_after_a_scan, 30)
        author.node.start().wait_ready()
        say(author.node, "connect", member.node.address)
        member.folder("status", "--wait", "--timeout", "40s")
        check((member.root / "video").exists(), "the content has not arrived after its author's return")


@extended
def the_refusal_of_an_ignore_file_names_the_file_and_the_limit():
    with Swarm() as swarm:
        a, = start(swarm)
        a.reach("alone")
        (a.root / ".ghostnet/ignore").write_text("x\n" * 40000)
        check(a.reach("paused")["detail"] == ".ghostnet/ignore is larger than the limit of 64 KiB", f"{a.status()}")
        (a.root / ".ghostnet/ignore").write_bytes(b"junk\n" + "key\r\n".encode("utf-16-le"))
        wait_for("the line of the fault", lambda: "line 2 is not text" in a.folder("status"))
        check("byte order mark" in a.reach("paused")["detail"], f"{a.status()}")
        (a.root / ".ghostnet/ignore").write_text("key\r\n(?d)junk\r\n", encoding="utf-16")
        (a.root / "key").write_text("secret")
        check(a.reach("alone")["files"] == 0 and "line 2 uses syntax of Syncthing" in a.folder("status"), f"{a.status()}")
        swarm.drain()


def wait_finds_edits_through_a_hard_link_and_a_mapping():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        outside = pathlib.Path(swarm.dir, "outside")
        outside.write_text("old")
        os.link(outside, a.root / "linked")
        (a.root / "mapped").write_text("old")
        with open(a.root / "mapped", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
            b.reach("synced")
            settle(a, b)
            outside.write_text("new")
            mapping[:] = b"new"
            a.folder("status", "--wait", "--timeout", "60s")
            check([(b.root / name).read_text() for name in ("linked", "mapped")] == ["new", "new"], "an edit is missing")


def the_trash_has_settings_and_filters_and_keeps_a_hard_link_as_it_was():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        original = pathlib.Path(swarm.dir, "original")
        original.write_text("public")
        os.link(original, a.root / "offer")
        (a.root / "d").mkdir()
        (a.root / "d/x").write_text("x")
        b.reach("synced")
        settle(a, b)
        (b.root / "offer").unlink()
        (b.root / "d/x").unlink()
        settle(b, a)
        wait_for("the copy", lambda: original.stat().st_nlink == 1)
        original.write_text("secret")
        check(len(a.folder("trash").splitlines()) == 2 and a.folder("trash", "d").endswith("d/x"), "the filter by path")
        check(a.folder("trash", "--older-than", "1h", "--empty", "--json") == '{"files":0}', "the filter by age")
        for command in ("trash", "--empty"), ("restore", "--at", "1h"), ("revert",):
            refusal = say(a.node, "folder", command[0], a.root / "d", "offer", *command[1:], code=2)
            check("ambiguous path" in refusal, refusal)
        say(a.node, "folder", "restore", a.root / "d", "absent", code=3)  # A plain restore looks for the path at the root.
        check(a.folder("trash", "d", "--empty", "--json") == '{"files":1}', "emptying a directory")
        for setting in "trash-age=5s", "trash-age", "trash=1h", "trash-size=0":
            check("expected" in a.folder("set", setting, code=2), setting)
        a.folder("set", "trash-age=7d", "trash-size=1GiB")
        a.node.stop()
        a.node.start().wait_ready()
        check(json.loads(a.folder("set", "trash-size=default", "--json")) == {"trash_age_s": 604800, "trash_size": 10 << 30, "only": []}, "the settings")
        a.reach("synced")
        a.folder("restore", "offer")
        check(settle(a, b)["offer"][0] == b"public", "the restored link")
        swarm.drain()



NO_RENAME_FLAGS = """
#include <errno.h>
int renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags) { errno = EINVAL; return -1; }
"""


@extended
def the_trash_keeps_a_hard_link_as_it_was_without_rename_flags():
    """NFS and many FUSE file systems have hard links, but cannot exchange two names."""
    with Swarm() as swarm:
        env, why = preloaded(swarm.dir, NO_RENAME_FLAGS)
        if not env:
            return f"SKIPPED: {why}"
        a, b = start(swarm, "write", env=env)
        original = pathlib.Path(swarm.dir, "original")
        original.write_text("public")
        os.link(original, a.root / "offer")
        b.reach("synced")
        settle(a, b)
        (b.root / "offer").unlink()
        settle(b, a)
        wait_for("the copy", lambda: original.stat().st_nlink == 1)
        original.write_text("secret")
        a.folder("restore", "offer")
        check(settle(a, b)["offer"][0] == b"public", "the restored link")
        swarm.drain()


@extended
def a_download_takes_the_space_of_the_trash_only_if_it_then_fits():
    if "GN_DISKS_WRAPPED" not in os.environ:
        return "SKIPPED: mounting needs root"
    with Swarm() as swarm:
        mount = pathlib.Path(swarm.dir, "n1-files")
        mount.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", mount], check=True)
        try:
            a, b = start(swarm, "write")
            (a.root / "old").write_bytes(os.urandom(600_000))
            b.reach("synced")
            settle(a, b)
            (a.root / "old").unlink()
            (a.root / "huge").write_bytes(os.urandom(2_000_000))
            wait_for("the full disk", lambda: "disk is full" in (a.status()["detail"] or ""))
            check(b.status()["trash_files"] == 1, "a file that cannot fit has emptied the trash")
            (a.root / "huge").unlink()
            (a.root / "new").write_bytes(os.urandom(600_000))
            check(list(settle(a, b)) == ["new"], "the new file")
            swarm.drain()
        finally:
            subprocess.run(["umount", "--lazy", mount], check=False)


@extended
def git_at_the_root_neither_commits_nor_cleans_the_trash():
    if not shutil.which("git"):
        return "SKIPPED: needs git"
    with Swarm() as swarm:
        a, b = start(swarm, "write")

        def git(*args):
            return subprocess.run(["git", *args], cwd=a.root, capture_output=True, text=True, check=True).stdout

        (a.root / ".ghostnetignore").write_text(".git\n")
        (a.root / "password").write_text("secret")
        b.reach("synced")
        git("init")
        wait_for("the file", (b.root / "password").exists)
        (b.root / "password").unlink()
        b.reach("synced")
        git("add", "-A")
        git("clean", "-fd")
        check(git("ls-files") == ".ghostnetignore\n" and a.status()["state"] != "missing", git("ls-files"))
        wait_for("the guard", (a.root / ".ghostnet/trash/.git/HEAD").exists)
        git("clean", "-fdx")
        a.reach("missing")
        a.folder("confirm")
        a.reach("synced")
        a.folder("restore", "password")
        check((a.root / "password").read_text() == "secret" and "ghostnet/" not in git("status", "--short"), "the trash")
        swarm.drain()


def conflicts_are_shown_and_either_side_can_be_kept():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        b.reach("synced")
        b.folder("pause")
        for member, text in (a, "from a"), (b, "from b"):
            for name in "one.txt", "two":
                (member.root / name).write_text(text)
        (a.root / "my.conflict-notes").write_text("an ordinary file")
        wait_for("the scan", lambda: a.status()["files"] == 3)
        b.folder("resume")
        files = settle(b, a)
        first, second = a.folder("conflicts").splitlines()
        check("conflicts 2" in a.folder("status") and "2 conflicts" in say(a.node, "status"), a.folder("status"))
        check("not a conflict copy" in a.folder("conflicts", "two", "--choose", "copy", code=3), "an ordinary file")
        say(a.node, "peers", "name", "laptop", b.node.id)
        authors = ["(local)" if files[name][0] == b"from a" else "laptop" for name in ("one.txt", first)]
        check([line.split()[1] for line in a.folder("conflicts", first, "--show").splitlines()] == authors, "the authors")
        a.folder("conflicts", first, "--choose", "copy")
        say(a.node, "folder", "conflicts", a.root / second, "--choose", "original")
        after = settle(a, b)
        check(after["one.txt"] == files[first] and after["two"] == files["two"] and len(after) == 3, f"{after}")
        check(b.status()["conflicts"] == 0 and len(a.folder("trash").splitlines()) == 2, a.folder("trash"))
        one, two = (str(json.loads(line)["version"]) for line in a.folder("trash", "--json").splitlines())
        a.folder("restore", "one.txt", "--trash-version", two, code=3)
        a.folder("restore", "one.txt", "--trash-version", one)
        check([p.read_bytes() for p in a.root.glob("one.restored-*.txt")] == [files["one.txt"][0]], "the restored version")
        restored, = (name for name in settle(a, b) if ".restored-" in name)
        a.folder("conflicts", restored, "--choose", "copy")
        after = settle(a, b)
        check(after["one.txt"][0] == files["one.txt"][0] and restored not in after, f"{after}")
        a.folder("conflicts", restored, "--choose", "copy", code=3)
        swarm.drain()


def restore_at_undoes_a_bad_hour_on_all_members():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        (a.root / "thesis").write_text("good")
        b.reach("synced")
        before = settle(a, b)
        moment = int(time.time())
        wait_for("the next second", lambda: time.time() > moment + 1.1)
        (a.root / "thesis").write_text("encrypted")
        (a.root / "ransom").write_text("pay")
        settle(a, b)
        for when in "yesterday", "2026-02-30", "3650d":
            check("expected" in b.folder("restore", "--at", when, code=2), when)
        error = a.folder("restore", "thesis", "--at", f"@{moment}", code=1)
        check("another member" in error and "thesis: " in error, error)
        plan = b.folder("restore", "--at", f"@{moment}", "--dry-run")
        check(plan.split() == ["restore", "thesis", "remove", "ransom"] and (b.root / "ransom").exists(), plan)
        check(b.folder("restore", "--at", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment)), "--dry-run") == plan, "a time in UTC")
        check("--at" in b.folder("restore", "thesis", "--dry-run", code=2), "a dry run without a time")
        b.folder("restore", "--at", time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(moment)))
        check(settle(b, a) == before, "the earlier state")
        swarm.drain()


@extended
def restoring_and_deselecting_find_edits_that_cause_no_event():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        for name in "kept", "dropped":
            (b.root / name).mkdir()
            (b.root / name / "x").write_text(name)
        link = b.root.parent / "link"
        link.hardlink_to(b.root / "dropped/x")
        settle(b, a)
        moment = int(time.time())
        wait_for("the next second", lambda: time.time() > moment + 1.1)
        link.write_text("edited")
        check("dropped/x" in b.folder("restore", "--at", f"@{moment}", code=1), "the restore has missed the edit")
        settle(b, a)
        link.write_text("edited again")
        b.folder("set", "only=kept")
        check((a.root / "dropped/x").read_text() == "edited again", "the deselected edit was not sent")
        swarm.drain()


def a_member_keeps_only_the_selected_paths_and_deletes_nothing_else():
    with Swarm() as swarm:
        a, = start(swarm)
        for name in "work/2026/plan", "work/2025/old", "photos/cat", "top":
            (a.root / name).parent.mkdir(parents=True, exist_ok=True)
            (a.root / name).write_text(name)
        everything, ticket = tree(a.root), a.folder("invite", "--write")
        b = Member(swarm.start(1)[0], f"{swarm.dir}/part")
        check("invalid selection" in say(b.node, "folder", "join", ticket, b.root, "--only", "../x", code=2), "a path outside")
        say(b.node, "folder", "join", ticket, b.root, "--only", "work/2026/", "--only", "fotos")
        check([p["path"] for p in b.reach("synced")["problems"]] == ["fotos"], f"{b.status()}")
        check(sorted(tree(b.root)) == ["work", "work/2026", "work/2026/plan"], f"{sorted(tree(b.root))}")
        check("selected" in a.reach("alone")["members"][0]["reason"], f"{a.status()}")
        check("no reachable member keeps" in a.folder("status", "--wait", code=1), "the files have no second copy")
        a.folder("pause")
        (b.root / "work/2026/plan").write_text("unsent")
        check("work/2026/plan" in b.folder("set", "only=photos", code=6), "the unsent file is not named")
        a.folder("resume")
        a.reach("alone")
        (b.root / "work/2026/plan").write_text("just saved")
        b.folder("set", "only=photos")
        check((a.root / "work/2026/plan").read_text() == "just saved", "the edit was not sent first")
        everything = tree(a.root)
        shutil.rmtree(b.root / "work")
        b.reach("synced")
        check(sorted(tree(b.root)) == ["photos", "photos/cat"] and tree(a.root) == everything, f"{sorted(tree(a.root))}")
        check("work/2026/plan" in a.folder("set", "only=photos", code=6), "the last copy is not named")
        b.folder("set", "only=default")
        check(settle(b, a) == everything, "the whole folder")
        b.folder("set", "only=photos")
        shutil.rmtree(b.root / "work")
        check("no reachable member keeps" in a.folder("status", "--wait", code=1), "the second copy was deleted")
        b.folder("set", "only=default")
        check(settle(b, a) == everything, "the whole folder again")
        b.folder("pause")
        b = Member(b.node, f"{swarm.dir}/empty")
        say(b.node, "folder", "join", ticket, b.root)
        b.reach("synced")
        check(settle(b, a) == everything, "a join with a new directory")
        swarm.drain()


@extended
def a_partial_member_counts_only_for_its_paths_and_follows_their_move():
    with Swarm() as swarm:
        a, server = start(swarm, "write")
        phone = Member(swarm.start(1)[0], f"{swarm.dir}/part")
        say(phone.node, "folder", "join", a.folder("invite"), phone.root, "--only", "work/docs")
        phone.reach("synced")
        server.node.stop()
        (a.root / "work/docs").mkdir(parents=True)
        (a.root / "work/docs/plan").write_bytes(bytes(5 << 20))
        a.folder("status", "--wait")
        (a.root / "work").rename(a.root / "job")
        wait_for("the move", lambda: (phone.root / "job/docs/plan").exists() and not (phone.root / "work").exists())
        check(sorted(tree(phone.root)) == ["job", "job/docs", "job/docs/plan"], f"{sorted(tree(phone.root))}")
        (a.root / "job/docs/photo").write_text("only the trash of the phone has a second copy")
        a.folder("status", "--wait")
        (a.root / "job/docs/photo").rename(a.root / "photo")
        check("such as photo" in a.reach("alone")["detail"], f"{a.status()}")
        check("1 file" in a.folder("set", "only=other", code=6), "the phone has the other file")
        done = a.node.cli("folder", "set", str(a.root), "only=job", "--force")
        check(done.returncode == 0 and b"1 file that no reachable member has: photo" in done.stderr, f"{done}")
        (a.root / "job/note").write_text("outside the selection of the phone")
        wait_for("the scan", lambda: "job/note" in (a.status()["detail"] or ""))
        left = a.node.cli("folder", "leave", str(a.root))
        check(left.returncode == 0 and b"1 file that no reachable member has: job/note" in left.stderr, f"{left}")


@extended
def a_damaged_or_lost_database_is_repaired_without_the_user():
    with Swarm() as swarm:
        a, = start(swarm)
        (a.root / "document-1").write_text("text")
        wait_for("the scan", lambda: a.reach("alone")["files"] == 1)
        database = pathlib.Path(a.node.dir, "folders", a.id, "data.mdb")
        with open(database, "r+b", buffering=0) as file:
            for match in re.finditer(b"document-1", file.read()):
                os.pwrite(file.fileno(), b"e", match.start())
        done = a.node.cli("folder", "check", str(a.root))  # An earlier read may have started the repair.
        check(b"may be stopping" not in done.stderr, f"{done}")
        wait_for("the repair", lambda: b"eocument-1" not in database.read_bytes())
        check(a.reach("alone")["files"] == 1, f"{a.status()}")
        a.node.stop()
        database.unlink()
        (a.root / "document-1").unlink()
        a.node.start().wait_ready()
        wait_for("the notice", lambda: any("lost its deletion" in p["reason"] for p in a.status()["problems"]))


@extended
def changes_that_the_space_has_lost_are_sent_before_the_folder_is_synced():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        b.reach("synced")
        a.node.stop()
        b.node.stop()
        database = pathlib.Path(b.node.dir, "spaces/data.mdb")
        earlier = database.read_bytes()
        (b.root / "new").write_text("text")
        b.node.start().wait_ready()
        wait_for("the scan", lambda: b.reach("alone")["files"] == 1, 30)
        b.node.stop()
        database.write_bytes(earlier)
        b.node.start().wait_ready()
        a.node.options += ["--bootstrap", b.node.address]
        a.node.start().wait_ready()
        check(list(settle(b, a)) == ["new"], "the lost change")


@extended
def the_last_copy_of_a_received_file_is_not_dropped_silently():
    with Swarm() as swarm:
        a, b, c = start(swarm, "write", "write")
        wait_for("the members", lambda: sum(m["reached"] for m in c.status()["members"]) == 2, 30)
        a.node.stop()
        for name in "one", "two", "three":
            (b.root / name).write_text(name)
        wait_for("the files", lambda: c.status()["files"] == 3, 30)
        b.folder("leave")
        c.reach("alone")
        done = c.node.cli("folder", "set", str(c.root), "only=one", "only=three")
        check(done.returncode == 0 and b"no other member has" in done.stderr, f"{done}")
        c.reach("alone")
        (c.root / "three").unlink()
        wait_for("the deletion", lambda: c.status()["files"] == 1)
        done = c.node.cli("folder", "leave", str(c.root))
        check(b"no reachable member has: one" in done.stderr and b"no member has confirmed: three" in done.stderr, f"{done}")


@extended
def other_bytes_under_the_same_time_are_doubtful_after_a_snapshot_or_a_move():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        for name in "linked", "moved":
            (a.root / name).write_text("good")
            b.reach("synced")
            settle(a, b)
            ticket, path = b.folder("invite"), b.root / name
            b.folder("pause")
            times = path.stat()
            path.write_text("gold")
            os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))
            if name == "linked":
                os.link(path, f"{swarm.dir}/snapshot")
                b.folder("resume")
            else:
                b = Member(b.node, shutil.copytree(b.root, f"{swarm.dir}/copy"))
                say(b.node, "folder", "join", ticket, b.root, "--yes")
            wait_for("both versions", lambda name=name: sorted(p.read_text() for p in a.root.glob(f"{name}*")) == ["gold", "good"], 30)
            check((a.root / name).read_text() == "good", "the doubtful bytes have replaced the file")


@extended
def a_paused_folder_names_its_unsent_files_and_publishes_nothing():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        (a.root / "dir").mkdir()
        for name in "kept", "dir/edited", "dir/deleted", "dir/same":
            (a.root / name).write_text(name)
        b.reach("synced")
        before = settle(a, b)
        b.folder("pause")
        (b.root / "dir/deleted").unlink()
        (b.root / ".ghostnet/ignore").write_text("ignored\n")
        for name in "dir/edited", "dir/new", "dir/ignored":
            (b.root / name).write_text("unsent")
        done = b.node.cli("folder", "set", str(b.root), "only=kept")
        check(done.returncode == 0 and all(text in done.stderr for text in (b"2 files", b"dir/edited", b"dir/new")), f"{done}")
        b.folder("resume")
        b.reach("synced")
        check(tree(a.root) == before, f"{sorted(tree(a.root))}")
        b.folder("pause")
        (b.root / "kept").rename(b.root / "ignored")
        check(b"keep 1 file: kept" in b.node.cli("folder", "set", str(b.root), "only=ignored").stderr, "the deletion is not named")
        (b.root / "ignored").rename(b.root / "kept")
        b.folder("set", "only=kept")
        (b.root / "kept").write_text("unsent")
        done = b.node.cli("folder", "leave", str(b.root))
        check(b"1 file that no reachable member has: kept" in done.stderr, f"{done}")


@extended
def two_members_cannot_both_deselect_a_file_without_a_warning():
    with Swarm() as swarm, ThreadPoolExecutor() as pool:
        a, b = start(swarm, "write")
        (a.root / "x").write_text("1")
        b.reach("synced")
        settle(a, b)
        results = list(pool.map(lambda m: m.node.cli("folder", "set", str(m.root), "only=other"), (a, b)))
        check(any(b"member has" in done.stderr for done in results), f"{results}")


@extended
def warnings_name_held_deletions_a_stuck_folder_and_each_file_once():
    with Swarm() as swarm:
        a, b, reader = start(swarm, "write", "read")
        for name in "x", "y", "z":
            (a.root / name).write_text(name)
        wait_for("the files", lambda: b.status()["files"] == reader.status()["files"] == 3, 30)
        b.folder("set", "only=x", "only=y", "only=z")
        b.reach("synced")
        (b.root / "x").rename(b.root / "outside")
        b.reach("held")
        done = b.node.cli("folder", "set", str(b.root), "only=y", "only=z")
        check(b"deletions outside the selection were discarded" in done.stderr, f"{done}")
        b.reach("synced")
        (b.root / ".ghostnet/ignore").write_text("x\n" * 40000)
        b.reach("paused")
        done = b.node.cli("folder", "set", str(b.root), "only=y")
        check(b"may have changes" in done.stderr, f"{done}")
        b.reach("paused")
        done = b.node.cli("folder", "leave", str(b.root))
        check(b"paused, stopped or busy" in done.stderr, f"{done}")
        a.folder("pause")
        (reader.root / "thesis").write_text("local")
        wait_for("the scan", lambda: reader.status()["files"] == 4)
        done = reader.node.cli("folder", "leave", str(reader.root))
        check(done.stderr.count(b"thesis") == 1, f"{done}")


@extended
def a_node_restarts_and_repairs_a_database_that_has_crashed_it():
    with Swarm() as swarm:
        a, = start(swarm)
        (a.root / "x").write_text("1")
        wait_for("the scan", lambda: a.reach("alone")["files"] == 1)
        database = pathlib.Path(a.node.dir, "folders", a.id, "data.mdb")
        os.truncate(database, 2 * os.sysconf("SC_PAGESIZE"))  # Only the headers remain, so the next read causes SIGBUS.
        (a.root / "y").write_text("2")
        wait_for("the restart", lambda: "folder.repair" in a.node.tail())
        check(a.node.process.poll() is None, a.node.tail())
        wait_for("the repair", lambda: a.reach("alone")["files"] == 2)


@extended
def members_have_names_and_disappear_when_they_leave():
    with Swarm() as swarm:
        a, b, c = start(swarm, "write", "write")
        wait_for("the names", lambda: sorted(m["name"] or "" for m in b.status()["members"]) == ["n2", "owner"])
        wait_for("the members", lambda: a.folder("status").count("  synced") == 3 and "n1  synced" in a.folder("status"))
        b.folder("leave")
        c.node.stop()
        wait_for("the list", lambda: [(m["name"], m["reached"]) for m in a.status()["members"]] == [("n2", False)], 30)
        check("last contact" in a.folder("status"), a.folder("status"))
        say(b.node, "folder", "join", a.folder("invite"), b.root)
        wait_for("the return", lambda: len(a.status()["members"]) == 2)


if __name__ == "__main__":
    enter_namespace()
    main(
        wait_fails_and_names_a_member_that_is_stuck,
        check_repairs_a_bad_sector,
        received_files_keep_local_permissions_and_follow_their_directory,
        a_path_that_other_users_cannot_read_stays_so_unless_the_umask_is_the_cause,
        a_folder_whose_content_no_member_has_is_blocked_directly_after_a_scan,
        the_refusal_of_an_ignore_file_names_the_file_and_the_limit,
        the_trash_has_settings_and_filters_and_keeps_a_hard_link_as_it_was,
        the_trash_keeps_a_hard_link_as_it_was_without_rename_flags,
        a_download_takes_the_space_of_the_trash_only_if_it_then_fits,
        git_at_the_root_neither_commits_nor_cleans_the_trash,
        conflicts_are_shown_and_either_side_can_be_kept,
        restore_at_undoes_a_bad_hour_on_all_members,
        restoring_and_deselecting_find_edits_that_cause_no_event,
        a_member_keeps_only_the_selected_paths_and_deletes_nothing_else,
        a_partial_member_counts_only_for_its_paths_and_follows_their_move,
        a_damaged_or_lost_database_is_repaired_without_the_user,
        changes_that_the_space_has_lost_are_sent_before_the_folder_is_synced,
        the_last_copy_of_a_received_file_is_not_dropped_silently,
        a_paused_folder_names_its_unsent_files_and_publishes_nothing,
        other_bytes_under_the_same_time_are_doubtful_after_a_snapshot_or_a_move,
        two_members_cannot_both_deselect_a_file_without_a_warning,
        warnings_name_held_deletions_a_stuck_folder_and_each_file_once,
        a_node_restarts_and_repairs_a_database_that_has_crashed_it,
        members_have_names_and_disappear_when_they_leave,
        wait_finds_edits_through_a_hard_link_and_a_mapping,
    )
