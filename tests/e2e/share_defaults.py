"""With default settings, a shared or sent folder leaks no credential, loses no entry silently, and keeps its protection."""
import json
import os
import pathlib
import shutil
import subprocess

from exclude import MODES, paths_of
from libsend import Machine
from libswarm import PATIENCE, PROGRAM, Node, Swarm, check, extended, main, run
from libweb import LOOPBACK, Visitor, interrupt
from releases import differences, expect, make, nodes
from updates import outcome

CODE = {"main.c": b"code", ".gitignore": b".env", ".env.example": b"KEY=", "api/.env.local.sample": b"KEY=", "keys/id_rsa.pub": b"public",
        "environment": b"text", "id_card": b"text"}
SECRETS = {name: b"secret" for name in (".env", "api/.env.production", ".git/config", ".ssh/config", ".aws/credentials", ".gnupg/ring", ".netrc",
                                        ".pypirc", ".git-credentials", "keys/id_rsa", "keys/id_ed25519_work", "keys/ssh_host_rsa_key")}
UNPRIVILEGED = ["setpriv", "--bounding-set=-all"] if os.geteuid() == 0 else []


def share(node, path, *options, text=""):
    return json.loads(expect(node.cli("share", path, "--json", "-q", *options), 0, text))


def modes_in(top):
    return {str(path.relative_to(top)): path.stat().st_mode & 0o777 for path in top.rglob("*") if path.is_file()}


def chmod(top, modes):
    for name, mode in modes.items():
        (top / name).chmod(mode)


def a_share_omits_and_names_the_usual_credentials():
    with nodes(2) as (top, node, peer):
        project = make(top / "project", CODE | SECRETS)
        for mode in MODES:
            file = share(node, project, *mode, text="omitted 12 paths that may hold credentials")
            check(paths_of(node, file["link"]) == set(CODE) and file["skipped"] == file["omitted"] == 12, str(file))
            check(all(name in file["warning"] for name in (".git", "api/.env.production", "keys/id_rsa")), file["warning"])
            file = share(node, project, "--exclude", ".*", "--exclude", "!.env", "--exclude", "keys", *mode)
            check(".env" not in paths_of(node, file["link"]) and file["skipped"] == 1, f"only a path that is not excluded counts: {file}")
            file = share(node, project, "--all", *mode)
            check(paths_of(node, file["link"]) == {*CODE, *SECRETS} and file["skipped"] == 0 and "warning" not in file, str(file))
            expect(node.cli("files", "--unshare", file["link"]))
            file = share(node, project, "--to", peer.id, *mode)
            check(paths_of(node, file["link"]) == {*CODE, *SECRETS}, "--to has omitted an entry")
            expect(node.cli("files", "--unshare", file["link"]))
        check(node.json("POST", "/v1/files", {"path": str(project)})["omitted"] == 12, "the API shares credentials")


def copies_of_settings_and_the_logins_of_databases_are_omitted():
    with nodes(1) as (top, node):
        secrets = ".env~", ".env_backup", ".env-production", ".envrc", ".pgpass", "api/.kube/config"
        file = share(node, make(top / "project", dict.fromkeys((*secrets, ".envrc.example", "api/env"), b"text")))
        check(paths_of(node, file["link"]) == {".envrc.example", "api/env"} and file["omitted"] == len(secrets), str(file))
        check(all(text in pathlib.Path(node.dir + ".log").read_text() for text in ("files.share.omitted", ".pgpass")), "the log names no omitted path")
        check(b"files.share.omitted" not in node.cli("doctor").stdout, "an ordinary share has left a warning")


def a_named_directory_is_shared_whole_and_a_followed_link_reaches_no_credential():
    with nodes(1) as (top, node):
        home = make(top / "home", {".ssh/id_rsa": b"key", "dotfiles/id_dsa": b"key", ".gnupg": "dotfiles", ".env": b"secret"})
        site = make(top / "site", {"page": b"page", "keys": "../home/.ssh", "settings": "../home/.env", "alias": "page"})
        for mode in MODES:
            for name, inside in (".ssh", "id_rsa"), (".ssh/.", "id_rsa"), (".gnupg/", "id_dsa"):
                check(paths_of(node, share(node, f"{home}/{name}", *mode)["link"]) == {inside}, f"{name} is incomplete")
            check(share(node, home / ".env", *mode)["size"] == 6, "a named file was omitted")
            check(paths_of(node, share(node, site, "--symlinks", "follow", *mode)["link"]) == {"alias", "page"}, "a link has led to a credential")


def a_release_keeps_the_credentials_that_its_old_version_had():
    for mode in MODES:
        with nodes(2) as (top, build, fresh):
            first = share(build, make(top / "v1", {"app": b"1", ".env": b"A=1", ".git/HEAD": b"1"}), "--all", *mode)["link"]
            files = {"app": b"2", ".env": b"A=2", ".git/HEAD": b"2", ".git/new": b"2"}
            second = make(top / "v2", files | {"api/.env": b"secret"})
            file = share(build, second, "--since", first, *mode, text="included 2 paths that may hold credentials, as the old version did: .")
            check(paths_of(build, file["link"]) == {*files, "api"} and file["skipped"] == 1, str(file))
            file = share(build, second, "--since", first, "--exclude", ".env", *mode)
            check(".env" not in paths_of(build, file["link"]) and file["skipped"] == 0, str(file))

            expect(fresh.cli("share", second, "--since", first, *mode), 6, "'ghostnet ls LINK', or pass --exclude or --all")
            check(not fresh.json("GET", "/v1/files")["files"], "the refused version is shared")
            share(fresh, make(top / "plain", {"app": b"3"}), "--since", first, *mode, text="does not have the old version")
            expect(fresh.cli("ls", first))
            check(paths_of(fresh, share(fresh, second, "--since", first, *mode)["link"]) == {*files, "api"}, "the fetched list was not used")
            single = share(build, top / "v1/app", *mode)["link"]
            check(share(build, second, "--since", single, *mode)["omitted"] == 3, "a single file has no entries to keep")


def an_exact_copy_keeps_the_credentials_of_its_server():
    with nodes(1) as (top, node):
        link = share(node, make(top / "dist", {"app": b"2", ".netrc": b"new", "conf": b"file"}), "--all")["link"]
        own = {".env": b"own", "old/.git/HEAD": b"own"}
        live = make(top / "live", own | {"app": b"1", ".netrc": b"old", "old/code": b"1", ".env.example": b"1", ".env.12345678.ghostnet-part": b"1"})
        update = "fetch", link, "-o", live, "--force", "--delete"
        listed = expect(node.cli(*update, "--dry-run"), 0, "the command keeps 2 sensitive paths").split()
        check(sorted(listed) == [f"{live}/{name}" for name in (".env.12345678.ghostnet-part", ".env.example", "old/code")], str(listed))
        done = node.cli(*update)
        expect(done, 0, "deleted 3 unlisted paths; kept 2 sensitive paths")
        check(b".env" in done.stderr and b"old/.git" in done.stderr, str(done.stderr))
        check(not differences(live, make(top / "expected", own | {"app": b"2", ".netrc": b"new", "conf": b"file"})), str(list(live.rglob("*"))))
        (live / "conf").unlink()
        make(live / "conf", {".env": b"own", "other": b"1"})
        expect(node.cli(*update), 0, "kept 3 sensitive paths")
        check((live / "conf").is_file() and os.listdir(next(live.glob("conf.before-fetch-*"))) == [".env"], str(list(live.rglob("*"))))


def safe_links_arrive_and_the_others_stay_out_of_the_list():
    with nodes(1) as (top, node):
        safe = {"lib/a.so.1": b"1", "lib/a.so": "a.so.1", "lib64": "lib", "broken": "missing"}
        tool = make(top / "tool", safe | {"bin/python": "/usr/bin/python3", "bin/python3": "python", "lib/up": "../../x", "out": ".."})
        for mode in MODES:
            file = json.loads(expect(node.cli("share", tool, "--json", *mode), 0, "skipped: bin/python3: receivers omit"))
            check(paths_of(node, file["link"]) == {*safe, "bin"} and file["skipped"] == 4, str(file))
            check(len(paths_of(node, share(node, tool, "--symlinks", "keep", *mode)["link"])) == 8, "an explicit 'keep' has changed")
        expect(node.cli("fetch", file["link"], "-o", top / "copy"))
        check(not differences(top / "copy", make(top / "expected", safe | {"bin": None})), "the copy differs")


def send(alice, bob, hub, *words, sender=(0, ""), receiver=(0, ""), output="in"):
    process, code = alice.host("send", *words, "--via", hub.address)
    bob.run("receive", code, "--yes", "-o", output, "--via", hub.address, code=receiver[0], text=receiver[1])
    if "refusing to overwrite" in receiver[1]:  # The code stays valid.
        process.terminate()
    alice.ends(process, *sender)


def send_copies_links_credentials_and_protection_and_can_be_repeated():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        hub, = swarm.start(1)
        files = {"a": b"a", "b": b"b", ".env": b"env", "settings": b"s", "link": "a"}
        chmod(make(alice.home / "tool", files | {"out": "/etc"}), {"settings": 0o640})
        send(alice, bob, hub, "tool", sender=(0, "skipped: out"), receiver=(0, "only the owner and the group can read 1 file: settings"))
        copy = bob.home / "in/tool"
        check(not differences(copy, make(alice.home / "expected", files)) and modes_in(copy)["settings"] == 0o640, "the copy differs")
        check((copy / "link").lstat().st_mtime == 946684800, "a later download would write through the link")
        send(alice, bob, hub, "tool", receiver=(0, "(already here)"))
        (copy / "b").unlink()
        send(alice, bob, hub, "tool", receiver=(0, "(adding the missing files)"))
        (copy / "link").unlink()
        (copy / "link").symlink_to("b")
        send(alice, bob, hub, "tool", sender=(130, ""), receiver=(1, "refusing to overwrite"))


def make_unreadable(top):
    make(top, {"text": b"text", "closed/a": b"a", "unsearchable/b": b"b", "file": b"12345", "lost+found/c": b"c", ".ssh/d": b"d", "out": "/etc"})
    os.mkfifo(top / "fifo")
    chmod(top, {"closed": 0, "unsearchable": 0o444, "file": 0, "lost+found": 0, ".ssh": 0})
    return top


def an_unreadable_path_fails_the_share_after_its_link():
    with Swarm() as swarm:
        node = Node(swarm, 0, launcher=lambda *command, **options: subprocess.Popen([*UNPRIVILEGED, *command], **options))
        swarm.nodes.append(node)
        node.start().wait_ready()
        top = make_unreadable(pathlib.Path(swarm.dir, "thesis"))
        try:
            for mode in MODES:
                command = [*UNPRIVILEGED, PROGRAM, "--data-dir", node.dir, "share", top, "--json", *mode]
                file = json.loads(expect(subprocess.run(command, capture_output=True, timeout=60 * PATIENCE), 1, "3 paths could not be read"))
                check((file["size"], file["unreadable"], file["skipped"]) == (4, 3, 7), str(file))
                excluded = [word for name in ("closed", "unsearchable", "file") for word in ("--exclude", name)]
                expect(subprocess.run([*command, *excluded], capture_output=True, timeout=60 * PATIENCE))
        finally:
            subprocess.run(["chmod", "-R", "u+rwX", top], check=True)


def an_unreadable_path_fails_the_sender_but_not_the_receiver():
    with Swarm() as swarm, Machine(swarm, "alice", prefix=UNPRIVILEGED) as alice, Machine(swarm, "bob") as bob:
        hub, = swarm.start(1)
        top = make_unreadable(alice.home / "thesis")
        try:
            send(alice, bob, hub, "thesis", sender=(1, "4 paths could not be read"))
        finally:
            subprocess.run(["chmod", "-R", "u+rwX", top], check=True)
        check((bob.home / "in/thesis/text").read_bytes() == b"text", "the readable file is missing")


def a_link_for_browsers_names_the_omitted_links_and_fails_after_an_unreadable_path():
    with Swarm() as swarm, Machine(swarm, "alice", prefix=UNPRIVILEGED) as alice:
        site = make(alice.home / "site", {"page": b"page", "alias": "page", "closed": b"closed"})
        for mode, result in (0o644, (0, "skipped: alias: symbolic links are omitted")), (0, (1, "1 path could not be read")):
            chmod(site, {"closed": mode})
            process, url = alice.host("send", "--web", "site", *LOOPBACK)
            check(b"page" in Visitor(url).enter().ask("GET", "zip/1").body, "the archive lacks the readable file")
            interrupt(alice, process, *result)


def protection_reaches_new_copies_and_their_mirrors():
    with nodes(2) as (top, node, mirror):
        pages = {f"page{number}": 0o644 for number in range(4)}
        expected = pages | {"settings": 0o640, "run": 0o750, "closed/deep/list": 0o600, "closed.txt": 0o644, "group/list": 0o640}
        site = make(top / "site", {name: name.encode() for name in expected})
        chmod(site, {".": 0o700, "settings": 0o640, "run": 0o750, "closed": 0o700, "group": 0o750})
        for number, mode in enumerate(MODES):
            link = share(node, site, *mode)["link"]
            expect(mirror.cli("fetch", link, "-o", top / f"copy{number}"), 0, "only the owner and the group can read 3 files: group/list, run, settings")
            check(modes_in(top / f"copy{number}") == expected, str(modes_in(top / f"copy{number}")))
        mirror.stop()
        mirror.start().wait_ready()
        passed_on = mirror.json("GET", "/v1/files")["files"][0]["link"]
        check(passed_on.split("&peer=")[0].split("&size=")[1] == link.split("&peer=")[0].split("&size=")[1], f"{passed_on} differs from {link}")
        live = make(top / "live", {"settings": b"old", "run": b"run", "closed/deep/list": b"old"})
        expect(mirror.cli("fetch", link, "-o", live, "--force"))
        check(modes_in(live) == expected | {"settings": 0o644, "run": 0o755}, f"an update has taken permissions away: {modes_in(live)}")


@extended
def many_scattered_marks_leave_the_pages_readable():
    with nodes(2) as (top, node, peer):
        for private, protected in (0, 90), (90, 9), (9, 90), (90, 90):
            modes = {f"{number:02}/{name}": 0o644 for number in range(90) for name in "ace"}
            modes |= {f"{89 - number:02}/b": 0o600 for number in range(private)} | {f"{89 - number:02}/d": 0o640 for number in range(protected)}
            chmod(make(top / "sites", {name: name.encode() for name in modes}), modes)
            link = share(node, top / "sites", "--copy")["link"]
            expect(peer.cli("fetch", link, "-o", top / f"copy{private}-{protected}"))
            wrong = {(modes[name], mode) for name, mode in modes_in(top / f"copy{private}-{protected}").items() if mode != modes[name]}
            check("&bitmap=" in link and wrong == ({(0o640, 0o600)} if private == protected else set()), f"{private}, {protected}: {wrong}")


def a_check_finds_and_repairs_the_missing_files_of_kept_copies():
    with nodes(2) as (top, giver, keeper):
        archive = make(top / "archive", {"one": b"1" * 100_000, "twin": b"1" * 100_000, "sub/two": b"22", "sub/three": b"333"})
        link, loose = share(giver, archive)["link"], share(giver, make(top / "loose", {"two": b"22", "other": b"4444"}))["link"]
        stored = share(giver, make(top / "stored", {"a": b"55555", "b": b"666666"}))["link"]
        for fetched, name in (link, "copy"), (loose, "unpinned"):
            expect(keeper.cli("fetch", fetched, "-o", top / name))
        check(outcome(keeper, keeper.json("POST", "/v1/transfers", {"link": stored})["id"]) == "done", "the stored download has failed")
        expect(keeper.cli("files", "--pin", link))
        (top / "unpinned/two").unlink()
        (top / "unpinned/other").write_bytes(b"4")
        (top / "copy/sub/three").touch()
        expect(keeper.cli("files", "--check"))
        first, second = (next(pathlib.Path(keeper.dir).rglob(entry["id"] + ".data")) for entry in keeper.json("GET", f"/v1/files/{stored[6:58]}/entries")["entries"])
        for path in top / "copy/twin", top / "copy/sub/two", first:
            path.unlink()
        for path in top / "copy/one", second:
            os.truncate(path, 3)
        for _ in range(2):
            expect(keeper.cli("files", "--check"), 1, "5 damaged")
        expect(keeper.cli("files", "--check", "--repair"), 0, "the repair is complete")
        (top / "copy/one.before-repair").unlink()
        check(not differences(archive, top / "copy") and (first.read_bytes(), second.read_bytes()) == (b"55555", b"666666"), "a file is not back")
        check(os.listdir(top / "unpinned") == ["other"] and (top / "unpinned/other").read_bytes() == b"4", "the repair has undone the user's changes")
        expect(keeper.cli("files", "--check"))


def a_repair_writes_neither_into_a_mount_point_nor_over_a_newer_version():
    with nodes(2) as (top, giver, keeper):
        first = share(giver, make(top / "v1", {"same": b"1", "old": b"2", "shorter": b"333"}))["link"]
        single = share(giver, make(top / "single", {"file": b"file"}) / "file")["link"]
        for link, path in (first, "disk/app"), (single, "disk/file"):
            expect(keeper.cli("fetch", link, "-o", top / path))
            expect(keeper.cli("files", "--pin", link))
        (top / "disk").rename(top / "unplugged")
        for mount_point in "disk", "disk/app":
            (top / mount_point).mkdir()
            if mount_point != "disk":
                shutil.copy(top / "unplugged/file", top / "disk")
            expect(keeper.cli("files", "--check", "--repair"), 1, "may be a mount point")
            check(not os.listdir(top / mount_point), f"the repair has written into {mount_point}")
        shutil.rmtree(top / "disk")
        (top / "unplugged").rename(top / "disk")
        expect(keeper.cli("files", "--check"))
        second = share(giver, make(top / "v2", {"same": b"1", "shorter": b"3"}))["link"]
        expect(keeper.cli("fetch", second, "-o", top / "disk/app", "--force", "--delete"))
        expect(keeper.cli("fetch", second, "-o", top / "another copy"))
        expect(keeper.cli("files", "--check", "--repair"), 0, "0 damaged")
        check(not differences(top / "v2", top / "disk/app"), "the repair has mixed two versions")


def a_repair_does_not_undo_a_rollback_between_pinned_versions():
    with nodes(2) as (top, giver, keeper):
        trees = make(top / "v1", {"page": b"1", "old": b"2"}), make(top / "v2", {"page": b"333", "new": b"4"})
        first, second = (share(giver, tree)["link"] for tree in trees)
        for link in first, second, first:
            expect(keeper.cli("fetch", link, "-o", top / "app", "--force", "--delete"))
            expect(keeper.cli("files", "--pin", link))
        expect(keeper.cli("files", "--check", "--repair"), 1, "nor into the path of another version")
        check(not differences(top / "v1", top / "app"), "the repair has mixed two versions")


def commands_accept_a_link_and_a_standalone_fetch_mentions_the_network():
    with nodes(2) as (top, node, peer):
        link = share(node, make(top / "files", {"a": b"a"}) / "a")["link"]
        check(node.id in expect(peer.cli("find", link)), "find does not accept a link")
        expect(node.cli("files", "--cancel", link), 3, "no download of this file")
        alone = "--data-dir", top / "none", "fetch", link, "--standalone", "--listen", "127.0.0.1:0", "-o", top / "copy"
        expect(run(*alone, "--network", "other", "--timeout", "200ms", env={"HOME": str(top / "home")}), 5, "name with --network")


if __name__ == "__main__":
    os.umask(0o022)
    main(a_share_omits_and_names_the_usual_credentials, a_named_directory_is_shared_whole_and_a_followed_link_reaches_no_credential,
         a_release_keeps_the_credentials_that_its_old_version_had, an_exact_copy_keeps_the_credentials_of_its_server,
         safe_links_arrive_and_the_others_stay_out_of_the_list, send_copies_links_credentials_and_protection_and_can_be_repeated,
         an_unreadable_path_fails_the_share_after_its_link, an_unreadable_path_fails_the_sender_but_not_the_receiver,
         a_link_for_browsers_names_the_omitted_links_and_fails_after_an_unreadable_path,
         protection_reaches_new_copies_and_their_mirrors, copies_of_settings_and_the_logins_of_databases_are_omitted,
         many_scattered_marks_leave_the_pages_readable, a_check_finds_and_repairs_the_missing_files_of_kept_copies,
         a_repair_writes_neither_into_a_mount_point_nor_over_a_newer_version, a_repair_does_not_undo_a_rollback_between_pinned_versions,
         commands_accept_a_link_and_a_standalone_fetch_mentions_the_network)
