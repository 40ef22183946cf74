"""An interrupted or refused update leaves a working tree, and the permissions of an update are exact."""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

from libswarm import PATIENCE, PROGRAM, Node, Unix, check, extended, main, wait_for
from releases import VERSIONS, differences, expect, make, nodes, share
from updates import KIB, noise, outcome, start, transfer

KEYS = {f"site{i}/key" for i in range(60)}


def spawn(node: Node, *arguments: str | pathlib.Path, env: dict[str, str] | None = None) -> subprocess.Popen:
    return subprocess.Popen([PROGRAM, "--data-dir", node.dir, *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, env=env)


def running(node: Node) -> list[dict]:
    return [t for t in node.json("GET", "/v1/transfers")["transfers"] if t["state"] not in ("done", "failed", "cancelled")]


def make_sites(top: pathlib.Path) -> pathlib.Path:
    make(top, {name: name.encode() for key in KEYS for name in (key, key + ".html")})
    for key in KEYS:
        (top / key).chmod(0o600)
    return top


def private_files(top: pathlib.Path) -> set[str]:
    return {str(path.relative_to(top)) for path in top.rglob("*") if not path.stat().st_mode & 0o077}


def no_entry_changes_its_type_before_the_download_is_complete() -> None:
    old = {"to-link/a": b"1", "to-file/a": b"2", "to-directory": b"3", "sub/link": "../to-file", "to-links": b"4", "python": b"5"}
    new = {"to-link": "sub", "to-file": b"a", "to-directory/deep/a": b"b", "sub/link/a": b"c", "to-links/a": "../late", "late": b"late"}
    with nodes(2) as (top, publisher, node):
        link, live = share(publisher, top / "new", new | {"python": "/usr/bin/python3"}), make(top / "live", old)
        (top / "new/late").rename(top / "withheld")
        number = start(node, link, live, overwrite=True, delete=True)
        wait_for("the other files", lambda: transfer(node, number)["have"] == 3, 30)
        expect(node.cli("files", "--cancel", link[6:58]))
        found = differences(make(top / "old", old), live).splitlines()
        check(all(line.endswith(b".ghostnet-part") for line in found), f"the cancelled update has changed the tree: {found}")
        (top / "withheld").rename(top / "new/late")
        expect(publisher.cli("share", top / "new", "--symlinks", "keep"))
        expect(node.cli("fetch", link, "-o", live, "--force", "--delete"), text="skipped 1 unsafe symbolic link: python")
        found = differences(make(top / "expected", new | {"python": b"5"}), live)
        check(not found, found)
        expect(publisher.cli("files", "--unshare", link[6:58]))
        expect(publisher.cli("fetch", f"{link}&peer={node.address}", "-o", top / "back"))


def the_deletion_ends_with_its_command() -> None:
    with nodes(2) as (top, publisher, node):
        link, live = share(publisher, top / "new", {"early": b"e", "late": b"l"}), make(top / "live", {"mine": b"m", "late": b"old"})
        (top / "new/late").rename(top / "withheld")
        fetch = ("fetch", link, "-o", live, "--force", "--delete")
        for restarts in False, True:
            command = spawn(node, *fetch)
            wait_for("the first file", lambda: any(t["have"] for t in running(node)), 30)
            if restarts:
                node.kill()
                node.start().wait_ready()
            else:
                command.send_signal(signal.SIGINT)
            check(command.wait(30 * PATIENCE) != 0, "the interrupted command has succeeded")
            check(b"command again" in command.stderr.read(), "the error does not say how to resume")
            wait_for("the end of the transfer", lambda: not running(node))
        check((live / "mine").exists(), "a file was deleted")
        (top / "withheld").rename(top / "new/late")
        expect(publisher.cli("share", top / "new", "--symlinks", "keep"))
        expect(node.cli(*fetch))
        check(not differences(top / "new", live), differences(top / "new", live))


@extended
def a_plain_request_outlives_the_deletion_that_shares_its_download() -> None:
    with nodes(2) as (top, publisher, node):
        for case in "joins", "precedes", "restarts":
            source, live = top / case, make(top / f"live-{case}", {"mine": b"m"})
            link = share(publisher, source, {"early": case.upper().encode(), "late": case.encode()})
            (source / "late").rename(top / "withheld")
            if case == "precedes":
                number = start(node, link, live)
                wait_for("the first file", (live / "early").exists, 30)
                wait_for("its index entry", lambda: node.json("GET", f"/v1/files/{link[6:58]}/entries")["entries"][0]["local"], 30)
                (live / "early").unlink()
            command = spawn(node, "fetch", link, "-o", live, "--force", "--delete")
            wait_for("the first file", (live / "early").exists, 30)
            if case != "precedes":
                number = start(node, link, live)
            check([t["id"] for t in running(node)] == [number], "the requests do not share a download")
            if case == "restarts":
                node.kill()
                node.start().wait_ready()
            else:
                command.send_signal(signal.SIGINT)
            check(command.wait(30 * PATIENCE) != 0, "the interrupted command has succeeded")
            (top / "withheld").rename(source / "late")
            expect(publisher.cli("share", source))
            check(outcome(node, number) == "done", f"{case}: {transfer(node, number)}")
            check(sorted(os.listdir(live)) == ["early", "late", "mine"], f"{case}: {os.listdir(live)}")


def a_refused_request_cancels_no_download() -> None:
    with nodes(2) as (top, publisher, node):
        link, live = share(publisher, top / "new", {"early": b"e", "late": b"new"}), make(top / "live", {"late": b"old"})
        (top / "new/late").rename(top / "withheld")
        number = start(node, link, live, overwrite=True)
        wait_for("the first file", (live / "early").exists)
        expect(node.cli("fetch", share(node, top / "other", {"late": b"odd"}), "-o", live), 1, "already exists")
        expect(node.cli("fetch", expect(node.cli("share", top / "other/late")), "-o", live), 1, "already exists")
        make(live / "synced", {".ghostnet/id": b""})
        expect(node.cli("fetch", link, "-o", live, "--force", "--delete"), 6, "synced folder")
        shutil.rmtree(live / "synced")
        older = make(top / "older", {"late": b"new"})
        check(start(node, link, live, reuse=str(older)) == number, "a refused request has ended the download")
        check(outcome(node, number) == "done" and (live / "late").read_bytes() == b"new", transfer(node, number))


def an_accepted_deletion_takes_over_the_running_download() -> None:
    with nodes(2) as (top, publisher, node):
        link, live = share(publisher, top / "new", {"early": b"e", "dir/late": b"l"}), make(top / "live", {"unlisted": b"u"})
        older = shutil.copytree(top / "new", top / "older")
        (top / "new/dir/late").unlink()
        number = start(node, link, live)
        wait_for("the first file", (live / "early").exists)
        done = json.loads(expect(node.cli("fetch", link, "-o", live, "--force", "--delete", "--reuse", older, "--json")))
        check(done["id"] == number and not running(node) and not differences(older, live), done)


def concurrent_deletions_take_over_the_running_download() -> None:
    with nodes(2) as (top, publisher, node):
        link, live = share(publisher, top / "new", {"early": b"e", "late": b"l"}), make(top / "live", {"unlisted": b"u"})
        older = shutil.copytree(top / "new", top / "older")
        (top / "new/late").unlink()
        number = start(node, link, live)
        wait_for("the first file", (live / "early").exists)
        body = json.dumps({"link": link, "path": str(live), "overwrite": True, "delete": True, "reuse": str(older)})
        connections = [Unix(f"{node.dir}/api.sock", 30) for _ in range(2)]
        node.process.send_signal(signal.SIGSTOP)  # The node then reads both requests before it has checked the target.
        for connection in connections:
            connection.request("POST", "/v1/transfers?attached=1", body, {"Content-Type": "application/json", "Accept": "application/x-ndjson"})
        node.process.send_signal(signal.SIGCONT)
        check(outcome(node, number) == "done" and not differences(older, live), transfer(node, number))


def files_under_an_entry_that_changes_its_type_are_reused() -> None:
    with nodes(2) as (top, publisher, node):
        link, live = share(publisher, top / "new", {"lib/caf\udce9": b"a", "doc": b"d"}), make(top / "live", {"lib": b"l", "doc/x": b"x"})
        older = (top / "new").rename(top / "older")
        expect(node.cli("fetch", link, "-o", live, "--force", "--delete", "--reuse", older, timeout=30))
        check(not differences(older, live), differences(older, live))


@extended
def a_backup_without_content_has_the_bitmap() -> None:
    with nodes(2) as (top, publisher, node):
        expect(publisher.cli("share", make_sites(top / "sites")))
        (top / "phrase").write_text("correct horse battery staple")
        expect(publisher.cli("backup", top / "backup", "--passphrase-file", top / "phrase", "--no-content"))
        publisher.stop()
        shutil.rmtree(publisher.dir)
        expect(publisher.cli("restore", top / "backup", "--passphrase-file", top / "phrase"))
        publisher.start().wait_ready()
        expect(node.cli("fetch", publisher.json("GET", "/v1/files")["files"][0]["link"], "-o", top / "copy"))
        check(private_files(top / "copy") == KEYS, "the wrong files are private")


@extended
def a_mirror_without_the_bitmap_does_not_outrun_a_slow_publisher() -> None:
    with nodes(3) as (top, mirror, publisher, node):
        link = expect(publisher.cli("share", make_sites(top / "sites")))
        plain = re.sub("&bitmap=[^&]+", "", link)
        expect(node.cli("ls", plain))
        expect(mirror.cli("fetch", plain, "-o", top / "mirror"))
        publisher.process.send_signal(signal.SIGSTOP)
        number = start(node, f"{link}&peer={mirror.address}", top / "copy")
        time.sleep(9)
        publisher.process.send_signal(signal.SIGCONT)
        check(outcome(node, number) == "done" and private_files(top / "copy") == KEYS, transfer(node, number))


def exactly_the_private_files_arrive_private() -> None:
    with nodes(2) as (top, publisher, mirror):
        link = expect(publisher.cli("share", make_sites(top / "sites")))
        expect(mirror.cli("fetch", link, "-o", top / "mirror"))
        expect(publisher.cli("files", "--unshare", link[6:58]))
        wait_for("the deletion of the bitmap", lambda: not list(pathlib.Path(publisher.dir, "blobs").glob("*.data")))
        mirror.stop()
        mirror.start().wait_ready()
        expect(publisher.cli("fetch", mirror.json("GET", "/v1/files")["files"][0]["link"], "-o", top / "back"))
        check(private_files(top / "mirror") == private_files(top / "back") == KEYS, "the wrong files are private")


@extended
def a_restricted_bitmap_is_served_and_a_missing_or_foreign_one_exposes_nothing() -> None:
    with nodes(2) as (top, publisher, node):
        expect(publisher.cli("share", make_sites(top / "sites"), "--copy", "--to", node.id))
        publisher.stop()
        publisher.start().wait_ready()
        link = publisher.json("GET", "/v1/files")["files"][0]["link"]
        expect(node.cli("fetch", link, "-o", top / "exact"))
        check(private_files(top / "exact") == KEYS, "the wrong files are private")
        (top / "sites/site0/key").write_text("changed")
        other, bitmap = expect(publisher.cli("share", top / "sites", "--to", node.id)), re.search("bitmap=[^&]+", link)[0]
        for name, parameter in ("missing", bitmap + "0"), ("foreign", bitmap):
            expect(node.cli("fetch", f"{other}&{parameter}", "-o", top / name), text="exact list is unavailable")
            check(private_files(top / name) > KEYS, f"a {name} bitmap has exposed a file")


def an_update_keeps_the_access_to_a_file_and_reports_private_ones() -> None:
    with nodes(1) as (top, node):
        link = share(node, top / "new", {"changed": b"new", "equal": b"equal"})
        live = make(top / "live", {"changed": b"old", "equal": b"equal"})
        owner = (1234, 5678) if os.geteuid() == 0 else (os.geteuid(), max(os.getgroups(), default=os.getegid()))
        for path in live.iterdir():
            os.chown(path, *owner)
            path.chmod(0o600)
        expect(node.cli("fetch", link, "-o", live, "--force"), text="kept the private mode of 2 public files: changed, equal")
        found = (live / "changed").stat()
        check((found.st_uid, found.st_gid, found.st_mode & 0o777) == (*owner, 0o600), found)
        live.chmod(0o1777)
        (live / "changed").write_text("planted")
        expect(node.cli("fetch", link, "-o", live, "--force"))
        found = (live / "changed").stat()
        check((found.st_uid, found.st_gid) == (os.geteuid(), os.getegid()), "the creator of the old file owns the new file")
        (live / "equal").chmod(0o755)
        file = expect(node.cli("share", top / "new/equal"))
        expect(node.cli("fetch", file[:58], "-o", live / "equal", "--force", "--reuse", live / "changed"))
        check(os.access(live / "equal", os.X_OK), "a bare id has cleared the executable permission")
        expect(node.cli("fetch", link, "-o", top / "other", "--reuse", live / "changed"), text="expected a directory")


def share_reports_the_entries_that_arrive_differently() -> None:
    with nodes(1) as (top, node):
        source = make(top / "source", {"keys/deep/key": b"k", "python3": "/usr/bin/python3", "python": "python3", "safe": "keys"})
        for options in [], ["--copy"]:
            shared = json.loads(expect(node.cli("share", source, "--json", "--symlinks", "keep", *options), text="skipped: python: receivers omit"))
            check(shared["skipped"] == 2 and len(node.json("GET", f"/v1/files/{shared['root']}/entries")["entries"]) == 4, shared)


def a_copied_data_folder_keeps_the_marker_of_its_links() -> None:
    with nodes(2) as (top, publisher, node):
        root = share(publisher, top / "source", VERSIONS[0])[6:58]
        publisher.stop()
        shutil.copytree(shutil.move(publisher.dir, top / "first"), publisher.dir)
        publisher.start().wait_ready()
        expect(node.cli("ls", f"ghost:{root}?peer={publisher.address}"))
        check("/symlinks?" in publisher.json("GET", "/v1/files")["files"][0]["link"], "an earlier release would accept the link")


@extended
def standalone_fetches_to_one_path_take_turns() -> None:
    with nodes(1) as (top, publisher):
        link = share(publisher, top / "source", {str(i): noise(200 * KIB, i) for i in range(5)})
        expect(publisher.cli("limits", "up=1MB"))
        env = {**os.environ, "XDG_CACHE_HOME": str(top / "cache")}
        commands = [spawn(publisher, "fetch", link, "--standalone", "--listen", "127.0.0.1:0", "-o", top / "copy", env=env) for _ in range(3)]
        codes = [command.wait(60 * PATIENCE) for command in commands]
        check(codes == [0, 0, 0] and not differences(top / "source", top / "copy"), f"the exit codes are {codes}")


if __name__ == "__main__":
    os.umask(0o022)
    main(concurrent_deletions_take_over_the_running_download, a_plain_request_outlives_the_deletion_that_shares_its_download,
         no_entry_changes_its_type_before_the_download_is_complete, the_deletion_ends_with_its_command,
         a_refused_request_cancels_no_download, exactly_the_private_files_arrive_private,
         an_accepted_deletion_takes_over_the_running_download, files_under_an_entry_that_changes_its_type_are_reused,
         a_backup_without_content_has_the_bitmap, a_mirror_without_the_bitmap_does_not_outrun_a_slow_publisher,
         a_restricted_bitmap_is_served_and_a_missing_or_foreign_one_exposes_nothing,
         an_update_keeps_the_access_to_a_file_and_reports_private_ones, share_reports_the_entries_that_arrive_differently,
         a_copied_data_folder_keeps_the_marker_of_its_links, standalone_fetches_to_one_path_take_turns)
