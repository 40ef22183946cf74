"""`ghostnet follow` keeps DIR/current complete and at the latest version. GN_KILLS sets the number of random kills."""
import contextlib
import http.server
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socketserver
import struct
import subprocess
import threading
import time

from libswarm import PATIENCE, PROGRAM, Swarm, check, extended, main, wait_for

RECIPE = pathlib.Path(os.environ.get("GN_SOURCE_DIR", "."), "docs/recipes/distribute-a-release.md")
KEY = "releases/latest"
RECORD = "cat version >> ../../ran"


def expect(done, code=0, text=""):
    check(done.returncode == code and text.encode() in done.stderr, f"{done.args[3:]} exited with {done.returncode}: {done.stderr}")
    return done.stdout.decode().strip()


def files_of(number, size=2000):
    rng = random.Random(number)
    return {"version": b"%d\n" % number, "same": b"same" * 999, f"only/{number}": rng.randbytes(size), "changed": rng.randbytes(size)}


def read_tree(top):
    return {str(path.relative_to(top)): path.read_bytes() for path in top.rglob("*") if path.is_file()}


def write_tree(top, files):
    shutil.rmtree(top, ignore_errors=True)
    for name, content in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_bytes(content)
    return top


def root_of(link):
    return link[6:58]


def read_text(path):
    return path.read_text() if path.exists() else ""


class Follower:
    def __init__(self, site, node, options, key):
        self.log = site.top / f"follow{len(site.followers)}"
        self.errors = self.log.with_suffix(".errors")
        with self.log.open("w") as out, self.errors.open("w") as errors:
            self.process = subprocess.Popen([PROGRAM, "--data-dir", node.dir, "follow", key, site.app, "--json", *options],
                                            stdin=subprocess.DEVNULL, stdout=out, stderr=errors, start_new_session=True)
        site.followers.append(self)

    def events(self, kind):
        return [event for event in map(json.loads, self.log.read_text().split("\n")[:-1]) if event["event"] == kind]

    def wait_for(self, kind, count=1):
        wait_for(f"{count} events '{kind}' in {self.log}", lambda: len(self.events(kind)) >= count, 40)
        return self.events(kind)

    def stop(self):
        self.process.terminate()
        check(self.process.wait(10 * PATIENCE) == 0, self.errors.read_text())


class Site(Swarm):
    """The publisher's node `build`, and the node `web` of a server, whose followed directory is `app`."""

    def __init__(self):
        super().__init__()
        self.top, self.followers = pathlib.Path(self.dir).resolve(), []
        self.app = self.top / "the 100% app"

    def __exit__(self, *error):
        for follower in self.followers:
            if error[0]:
                print(follower.log.read_text()[-600:], follower.errors.read_text()[-600:], end="")
            with contextlib.suppress(ProcessLookupError):
                if follower.process.poll() is None:
                    os.killpg(follower.process.pid, signal.SIGKILL)
            follower.process.wait()
        super().__exit__(*error)

    def share(self, number, size=2000):
        return expect(self.build.cli("share", write_tree(self.top / "dist", files_of(number, size)), "--copy"))

    def dead_link(self, number=999):
        link = self.share(number)
        expect(self.build.cli("files", "--unshare", root_of(link)))
        return link

    def put(self, value, wait=2):
        expect(self.build.cli("kv", "put", KEY, value, "--wait", str(wait)))
        return value

    def follow(self, *options, key=KEY):
        return Follower(self, self.web, options, key)

    def once(self, *options, node=None):
        return (node or self.web).cli("follow", KEY, self.app, "--once", *options)

    def ran(self):
        return [int(word) for word in read_text(self.top / "ran").split()]

    def wait_ran(self, *numbers):
        wait_for(f"the commands of {numbers}", lambda: len(self.ran()) >= len(numbers), 40)
        check(self.ran() == list(numbers), f"the command has run for {self.ran()}, expected {numbers}")

    def state(self):
        """Repeats a read that has met a write."""
        def parse():
            with contextlib.suppress(ValueError):
                return json.loads((self.app / ".ghostnet-follow").read_text().partition("\n")[0] or '{"versions": []}')
        wait_for("a complete state", parse)
        return parse() or self.state()

    def roots(self):
        return {version["directory"]: version["root"] for version in self.state()["versions"]}

    def path_of(self, link):
        return next(self.app / name for name, root in self.roots().items() if root == root_of(link) and (self.app / name).exists())

    def current(self):
        return self.roots()[os.readlink(self.app / "current")]

    def versions(self):
        """Returns the content ids of the versions, and the names of the directories that the state lacks."""
        roots = self.roots()
        return {roots.get(name, name) for name in os.listdir(self.app) if len(name) >= 52}

    def saved(self):
        return [read_tree(path) for path in sorted(self.app.glob("saved/*"))]

    def deploy(self, number, *options):
        link = self.put(self.share(number))
        expect(self.once(*options))
        return link

    def listed(self, node=None):
        return {file["root"]: file["state"] for file in (node or self.web).json("GET", "/v1/files")["files"]}

    def downloads(self):
        return {item["root"] for item in self.web.json("GET", "/v1/transfers")["transfers"] if item["state"] not in ("done", "failed", "cancelled")}


@contextlib.contextmanager
def new_site(*options, joins=True, writes=False):
    with Site() as site:
        site.build, site.web = site.start(2)
        site.space = expect(site.build.cli("kv", "space", "new", "--name", "releases", *options))
        if joins:
            expect(site.web.cli("kv", "space", "join", expect(site.build.cli("kv", "space", "invite", "releases", *["--write"] * writes))))
        yield site


def the_newest_link_wins_and_two_versions_are_kept():
    with new_site() as s:
        follower = s.follow("--exec", RECORD + '; echo "$GHOSTNET_LINK"')
        check("has no value" in follower.wait_for("warning")[0]["warning"], "a missing key causes no warning")
        first = s.put(s.share(1))
        s.wait_ran(1)
        check(s.current() == root_of(first) and read_tree(s.app / "current") == files_of(1), "the first version differs")
        dead = s.put(s.dead_link())
        wait_for("the download of the dead link", lambda: root_of(dead) in s.downloads())
        second = s.put(s.share(2))
        s.wait_ran(1, 2)
        wait_for("the end of the dead link's download", lambda: not s.downloads())
        for count, value in enumerate(("nonsense", expect(s.build.cli("share", s.top / "dist/changed"))), 2):
            s.put(value)
            check("expected the complete link of a folder" in follower.wait_for("warning", count)[-1]["warning"], value)
        expect(s.build.cli("kv", "del", KEY))
        follower.wait_for("warning", 4)
        check(s.current() == root_of(second), "a bad value has changed the version")
        s.put(second.replace("name=dist", "name=other"))
        third = s.put(s.share(3))
        s.wait_ran(1, 2, 3)
        kept = {root_of(second), root_of(third)}
        wait_for("the deletion", lambda: s.versions() == kept)
        check(s.listed() == dict.fromkeys(kept, "complete"), s.listed())
        (s.path_of(second) / "log").write_text("written by the program")
        s.put(second)
        s.wait_ran(1, 2, 3, 2)
        check(read_tree(s.app / "current") == {**files_of(2), "log": b"written by the program"}, "the rollback has changed the version")
        check(follower.events("switched")[-1]["transferred"] == 0 and not s.saved(), follower.events("switched"))
        check(not kept & set(os.listdir(s.app)), "the name of a directory is a content id")
        follower.stop()
        check(follower.errors.read_text().startswith(first + "\n") and not follower.events("failed"), "wrong output")
        check(expect(s.once("--exec", RECORD)) == "" and s.ran() == [1, 2, 3, 2] and s.versions() == kept, "a restart repeats the command")


def an_unfinished_download_is_cancelled_and_deleted():
    with new_site() as s:
        slow, good = s.share(1, 3_000_000), s.share(2)
        expect(s.build.cli("limits", "up=100KB"))
        s.put(slow)
        s.follow("--exec", RECORD)
        wait_for("a part file", lambda: list(s.app.glob("*/.changed*")), 30)
        check(not os.path.lexists(s.app / "current"), "current names an unfinished version")
        s.put(good)
        s.wait_ran(2)
        wait_for("the deletion", lambda: s.versions() == {root_of(good)} and not s.downloads())
        check(set(s.listed()) == {root_of(good)}, f"the node lists {s.listed()}")


def a_failed_command_is_repeated_until_it_succeeds_or_is_replaced():
    with new_site() as s:
        first = s.put(s.share(1))
        check(expect(s.once("--exec", RECORD)).startswith("switched to " + root_of(first)), "no line for the switch")
        s.put(s.share(2))
        expect(s.once("--exec", "exit 42"), 42, "exit code 42")
        s.put(first)  # The failed command may have stopped the first version, so its command must run again.
        expect(s.once("--exec", RECORD))
        s.put(s.share(3))
        expect(s.once("--exec", "kill $$"), 143)
        s.put(s.share(4))
        expect(s.once("--exec", RECORD + "; false"), 1)
        check(s.ran() == [1, 1, 4] and len(s.versions()) == 3, f"{s.ran()} {s.versions()}")
        follower = s.follow("--exec", f"test -e ../../repaired && {RECORD}")
        failures = follower.wait_for("failed", 2)[:2]
        check([(event["step"], event["retry_ms"]) for event in failures] == [("command", 2000), ("command", 4000)], failures)
        (s.top / "repaired").touch()
        s.wait_ran(1, 1, 4, 4)
        wait_for("the deletion", lambda: len(s.versions()) == 2)
        check(root_of(first) in s.versions(), "a failed version was kept instead of the last good one")
        shutil.rmtree(s.app)
        s.put(first)
        check(follower.process.wait(20 * PATIENCE) == 1 and "was deleted" in follower.errors.read_text(), "a deleted directory is not noticed")
        expect(s.once())


def a_running_command_delays_the_switch_even_after_a_kill():
    with new_site() as s:
        os.mkfifo(s.top / "gate")
        gate = os.open(s.top / "gate", os.O_RDWR)
        command = f"mkdir ../../running || echo 0 >> ../../ran; {RECORD}; read line < ../../gate; rmdir ../../running"
        first, follower = s.put(s.share(1)), s.follow("--exec", command)
        s.wait_ran(1)
        second = s.put(s.share(2))
        wait_for("the download", lambda: s.listed().get(root_of(second)) == "complete")
        expect(s.once(), 6, "another 'ghostnet follow'")
        for child in read_text(pathlib.Path(f"/proc/{follower.process.pid}/task/{follower.process.pid}/children")).split():
            if os.path.realpath(f"/proc/{child}/exe") == os.path.realpath(PROGRAM):
                os.kill(int(child), signal.SIGKILL)
        follower.process.kill()
        follower.process.wait()
        follower = s.follow("--exec", command)
        wait_for("the notice", lambda: "waiting for the command" in follower.errors.read_text())
        check(s.current() == root_of(first), "the switch has not waited")
        os.write(gate, b"\n\n")
        s.wait_ran(1, 1, 2)
        follower.process.terminate()
        wait_for("the second notice", lambda: "command to finish" in follower.errors.read_text())
        os.write(gate, b"\n")
        check(follower.process.wait(10 * PATIENCE) == 0, "wrong exit code")
        expect(s.once("--exec", "false"))
        os.close(gate)


def only_its_own_versions_are_deleted_or_unshared():
    with new_site() as s:
        write_tree(s.app, {"mine": b"mine"})
        expect(s.once(), 6, "is not empty")
        check(os.listdir(s.app) == ["mine"], "a refused directory was changed")
        shutil.rmtree(s.app)
        expect(s.once(), 3, "has no value")
        expect(s.web.cli("follow", "mistyped/latest", s.app, "--once"), 3, "no space has the name")
        s.put("nonsense")
        expect(s.once(), 2, "invalid value")
        s.put(s.dead_link())
        expect(s.once("--timeout", "300ms"), 5, "timed out")
        outside = write_tree(s.top / "outside", {"kept": b"kept"})
        links = [s.share(number) for number in range(4)]
        (s.app / "mine").mkdir()
        (s.app / ("a" * 52)).symlink_to(outside)
        for link in links:
            s.put(link)
            expect(s.once("--exec", f"ln -s {outside} out", node=s.build))
        check(s.versions() == set(map(root_of, links[2:])) and (s.app / "mine").exists() and os.listdir(outside) == ["kept"], s.versions())
        expect(s.web.cli("fetch", links[0], "-o", s.top / "copy", "--timeout", "20s"))
        check(read_tree(s.top / "copy") == files_of(0), "the publisher's copy is damaged")


def a_publisher_that_follows_keeps_sharing_its_own_folders():
    with new_site() as s:
        links = [expect(s.build.cli("share", write_tree(s.top / f"v{number}", files_of(number)))) for number in range(3)]
        for link in links:
            s.put(link)
            expect(s.once(node=s.build))
        check(s.versions() == set(map(root_of, links[1:])), s.versions())
        check(root_of(links[0]) in s.listed(s.build), "the publisher's folder was unshared")
        expect(s.web.cli("fetch", links[0], "-o", s.top / "copy", "--timeout", "40s"))


def a_replaced_directory_is_left_alone():
    with new_site() as s:
        s.put(s.share(1))
        follower = s.follow("--exec", RECORD)
        s.wait_ran(1)
        s.app.rename(s.top / "moved")
        s.put(s.share(2))
        wait_for("the exit", lambda: follower.process.poll() is not None or s.app.exists(), 40)
        check(not s.app.exists(), "a download has created the directory again")
        check(follower.process.returncode == 1 and "moved" in follower.errors.read_text(), follower.errors.read_text())


def an_abandoned_download_is_deleted_before_the_next_one():
    with new_site() as s:
        dead, abandoned, kept = s.dead_link(), s.dead_link(998), set()
        for number in range(3):
            s.put(abandoned)
            expect(s.once("--timeout", "300ms"), 5)
            directory = s.app / s.state()["versions"][-1]["directory"]
            write_tree(directory, {"large": b"fills the disk"})
            s.put(dead)
            expect(s.once("--timeout", "300ms"), 5)
            check(not directory.exists() and not s.saved() and s.versions() >= kept, f"before version {number}: {s.versions()}")
            kept.add(root_of(s.put(s.share(number))))
            expect(s.once("--exec", "true" if number < 2 else "false"), 0 if number < 2 else 1)
        s.put(dead)
        expect(s.once("--timeout", "300ms"), 5)
        check(s.versions() >= kept, "a version that may still be running was deleted")


def the_state_file_has_format_3():
    with new_site() as s:
        first, second, path = s.deploy(1), s.deploy(2), s.app / ".ghostnet-follow"
        state, text, names = s.state(), path.read_text(), [s.path_of(link).name for link in (first, second)]
        key, versions = state.pop("key"), state.pop("versions")
        check(state == {"format": 3, "only": "", "done": True, "previous": root_of(first), "link": second, "directory": names[1],
                        "previous_directory": names[0], "process": ""} and path.stat().st_mode & 0o777 == 0o600, text)
        check(list(key) == ["hash", "version", "cursor"] and all(key.values()), key)
        check([list(version) for version in versions] == [["directory", "root", "access", "used", "installed"]] * 2, versions)
        interrupted_switch = json.dumps({**json.loads(text), "link": first, "directory": names[0], "done": False}) + "\n"
        for runs, stored in enumerate((text + "rest", text.replace('"done":true', '"done":false'), interrupted_switch, text[:50], "")):
            (s.app / "current/data").write_text(str(runs))
            path.write_text(stored)
            expect(s.once("--exec", RECORD))
            check(s.ran() == [2] * runs, f"{stored}: {s.ran()}")
        check({tree.get("data") for tree in s.saved()} >= {b"3", b"4"}, "a damaged state has cost the program's files")
        shutil.rmtree(s.path_of(second))
        expect(s.once())
        check(read_tree(s.app / "current") == files_of(2), "a deleted version is not restored")
        format_2 = {name: value for name, value in s.state().items() if name != "only"} | {"format": 2}
        path.write_text(json.dumps(format_2) + "\n")
        check(expect(s.once()) == "", "format 2 causes a new installation")
        path.write_text('{"format":4}\n')
        expect(s.once(), 6, "a later release")
        check(path.read_text() == '{"format":4}\n', "a later format was overwritten")


def only_keeps_a_part_and_drops_deleted_files():
    with new_site() as s:
        only = ("--only", "/only/", "--only", "same")
        s.put(s.share(1))
        expect(s.once("--only", "typo"), 3, "matches no entry")
        links = [s.deploy(number, *only) for number in (1, 2, 3)]
        part = {name: files_of(3)[name] for name in ("only/3", "same")}
        check(read_tree(s.app / "current") == part and s.saved() == [], os.listdir(s.app / "current"))
        check(s.listed() == {root_of(link): "part" for link in links[1:]} and s.state()["only"] == "/only/\nsame", s.listed())
        for other in (), only[:2]:
            expect(s.once(*other), 6, "other patterns")
        s.build.stop()
        copy = s.top / "copy"  # The node has indexed the common file in the first version, which is deleted by now.
        expect(s.web.cli("fetch", links[2], "-o", copy, *only))
        check(read_tree(copy) == part, "the node no longer has the files of its part")


@extended
def an_abandoned_part_is_cancelled_after_a_restart_of_follow():
    with new_site() as s:
        s.put(s.dead_link())
        expect(s.once("--only", "same", "--timeout", "500ms"), 5)
        check(len(s.downloads()) == 1, s.downloads())
        s.deploy(1, "--only", "same")
        check(not s.downloads(), s.downloads())


def a_directory_of_format_1_keeps_its_names_and_its_files():
    with new_site() as s:
        first, second = s.share(1), s.put(s.share(2))
        for number, link in (1, first), (2, second):
            expect(s.web.cli("fetch", link, "-o", s.app / root_of(link)))
            (s.app / root_of(link) / "database").write_bytes(b"%d" % number)
        (s.app / "current").symlink_to(root_of(second))
        (s.app / ".ghostnet-follow").write_text(f'{{"format":1,"done":true,"previous":"{root_of(first)}","link":"{second}"}}\n')
        expect(s.once("--exec", RECORD))
        s.put(first)
        expect(s.once("--exec", RECORD))
        check(s.ran() == [1] and os.readlink(s.app / "current") == root_of(first), "the rollback has not used the old directory")
        kept = {root_of(s.deploy(number)) for number in (3, 4)}
        check(s.versions() == kept == set(s.listed()), f"{s.versions()} {s.listed()}")
        check(sorted(s.saved(), key=lambda tree: tree["version"]) == [{**files_of(n), "database": b"%d" % n} for n in (1, 2)], "files were lost")
        check(not any(root_of(link) in str(list(s.app.rglob("*"))) for link in (first, second)), "a saved name is a content id")


def only_the_files_that_a_program_has_written_are_saved():
    install = "mkdir -p node_modules/bin && echo m > node_modules/m && ln node_modules/m node_modules/bin/m && " \
        f"ln ../../store node_modules/linked && chmod -R g+w . && {RECORD}"
    with new_site() as s:
        (s.top / "store").write_text("a module that every version links")
        uploads = write_tree(s.top / "uploads", {"photo": b"older than the version"})
        s.deploy(1, "--exec", install)
        current = s.app / "current"
        (current / "changed").write_bytes(b"edited")
        write_tree(current / "private", {"database": b"orders"}).chmod(0o700)
        write_tree(current / "only/__pycache__", {"code.pyc": b"cache"})
        uploads.rename(current / "uploads")
        os.mkfifo(current / "control")
        (current / "outside").symlink_to(s.top / "ran")
        s.deploy(2, "--exec", install)
        s.put(s.share(3))
        expect(s.once("--exec", install), 0, "saved the files that were written into an old version in " + str(s.app / "saved"))
        saved, = s.app.glob("saved/*")
        names = {str(path.relative_to(saved)) for path in saved.rglob("*")}
        check(names == {"changed", "private", "private/database", "uploads", "uploads/photo", "outside"}, names)
        check((saved / "private").stat().st_mode & 0o777 == 0o700 and (saved / "changed").read_bytes() == b"edited", "wrong mode or content")
        for number in 4, 5:
            s.deploy(number, "--exec", install)
        check(len(s.saved()) == 1 and len(s.versions()) == 2, f"installed files were saved: {s.saved()}")


def only_a_tools_own_directories_count_as_regenerated():
    tag = b"Signature: 8a477f597d28d172789f06886806bc55\n"
    deleted = {"env/pyvenv.cfg": b"", "env/lib/module": b"m", "only/cache/CACHEDIR.TAG": tag, "only/cache/item": b"i", "web/node_modules/m": b"m",
               "env/bin/activate": b"a", ".venv/module": b"m", "target/CACHEDIR.TAG": tag}
    kept = {"pyvenv.cfg": b"", "only/pyvenv.cfg": b"", "only/database": b"d", "cached/CACHEDIR.TAG": b"text", "uploads/photo": b"p",
            "uploads/CACHEDIR.TAG": tag, "uploads/pyvenv.cfg": b"home = /usr/bin\n", "uploads/bin/python": b"a stranger's upload"}
    with new_site() as s:
        s.deploy(1)
        for name, content in (deleted | kept).items():
            (s.app / "current" / name).parent.mkdir(parents=True, exist_ok=True)
            (s.app / "current" / name).write_bytes(content)
        (s.app / "current/env/bin/python").symlink_to("python3")
        (s.app / "current/env/photo").hardlink_to(s.app / "current/uploads/photo")
        for number in 2, 3:
            s.deploy(number)
        check(s.saved() == [kept], s.saved())
        check(sorted(os.listdir(s.app / ".ghostnet-files")) == sorted(s.roots()), "a removed version has kept its list")


def the_list_of_a_versions_files_has_format_1():
    with new_site() as s:
        version = s.path_of(s.deploy(1))
        stored = s.app / ".ghostnet-files" / version.name
        entries = [struct.pack(">QQ", 2**64 - 1 if path.is_dir() else path.stat().st_size, path.stat().st_mtime_ns) +
                   bytes(path.relative_to(version)) + b"\0" for path in version.rglob("*")]
        text = stored.read_bytes()
        check(text[0] == 1 and all(entry in text for entry in entries) and len(text) == 1 + sum(map(len, entries)), text)
        check(stored.parent.stat().st_mode & 0o777 == 0o700, "other users can read the names of private files")
        stored.write_bytes(text[:-1])
        (version / "database").write_bytes(b"orders")
        for number in 2, 3:
            s.deploy(number)
        expected = {name: content for name, content in files_of(1).items() if name != "same"} | {"database": b"orders"}
        check(s.saved() == [expected], "a damaged list has cost a file that the current release lacks")


def a_rollback_downloads_a_version_that_lacks_a_file_but_not_an_edited_one():
    with new_site(writes=True) as s:
        first, second = s.deploy(1), s.deploy(2)
        (s.path_of(first) / "only/1").unlink()
        (s.path_of(first) / "database").write_bytes(b"orders")
        (s.path_of(second) / "changed").write_bytes(b"edited")
        s.put(first)
        s.build.stop()
        expect(s.once("--timeout", "500ms"), 5, "lacks the file 'only/1'")
        check(s.current() == root_of(second), "an incomplete version is current")
        s.build.start().wait_ready()
        expect(s.web.cli("connect", f"{s.build.id}@{s.build.listen}"))
        expect(s.once())
        check(read_tree(s.app / "current") == files_of(1), "the rollback is incomplete")
        s.build.stop()
        for link, files in (second, files_of(2) | {"changed": b"edited"}), (first, files_of(1)):
            expect(s.web.cli("kv", "put", KEY, link))
            expect(s.once("--timeout", "5s"))
            check(read_tree(s.app / "current") == files, "a complete version was not used as it is")
        check(s.saved() == [{"database": b"orders"}], s.saved())


def a_file_that_is_written_between_two_runs_of_the_command_is_saved():
    with new_site() as s:
        s.put(s.share(1))
        expect(s.once("--exec", "false"), 1)
        (s.app / "current/database").write_bytes(b"orders")
        expect(s.once("--exec", "true"))
        s.put(s.share(2))
        expect(s.once("--exec", "kill -KILL $PPID"), -signal.SIGKILL)
        (s.app / "current/database").write_bytes(b"more orders")
        expect(s.once("--exec", "true"))
        for number in 3, 4:
            s.deploy(number)
        check(sorted(s.saved(), key=str) == [{"database": b"more orders"}, {"database": b"orders"}], s.saved())


def an_interrupted_removal_continues_and_is_never_switched_to():
    with new_site() as s:
        first, _ = s.deploy(1), s.deploy(2)
        old = s.path_of(first)
        (old / "database").write_bytes(b"orders")
        s.put(s.share(3))
        expect(s.once("--exec", "false"), 1)
        (old / "same").unlink()
        old.rename(f"{old}.old")
        s.put(first)
        expect(s.once())
        check(read_tree(s.app / "current") == files_of(1) and s.saved() == [{"database": b"orders"}], s.saved())


def new_permissions_install_the_same_content_again():
    with new_site() as s:
        first, _ = s.deploy(1, "--exec", RECORD), s.deploy(2, "--exec", RECORD)
        for mode in 0o600, 0o644:
            (s.top / "dist/changed").chmod(mode)
            link = s.put(expect(s.build.cli("share", s.top / "dist", "--copy")))
            expect(s.once("--exec", RECORD))
            check((s.app / "current/changed").stat().st_mode & 0o077 == mode & 0o077, f"the mode is not {mode:o}")
            check(len(list(s.app.glob("[a-z2-7]*/version"))) == 3, "the copy with the other permissions is still there")  # one is `current`
            check(s.versions() == set(s.listed()) == {root_of(first), root_of(link)}, s.listed())
        check(s.ran() == [1, 2, 2, 2], s.ran())
        expect(s.build.cli("files", "--unshare", root_of(link)))
        s.put(expect(s.build.cli("share", s.top / "dist", "--copy", "--to", s.web.id)))
        expect(s.once())
        s.build.stop()
        stranger, = s.start(1)
        done = stranger.cli("fetch", f"ghost:{root_of(link)}?kind=folder&peer={s.web.id}@{s.web.listen}", "-o", s.top / "copy", "--timeout", "2s")
        check(done.returncode != 0 and not (s.top / "copy/changed").exists(), "the server still serves the restricted version")
        s.build.start().wait_ready()
        expect(s.web.cli("connect", f"{s.build.id}@{s.build.listen}"))
        kept = {root_of(s.deploy(number)) for number in (3, 4)}
        check(s.versions() == set(s.listed()) == kept and not s.saved(), s.listed())


@extended
def read_only_versions_are_removed_for_an_ordinary_user():
    if os.getuid() != 0:
        return "SKIPPED: dropping a capability requires root"
    with new_site() as s:
        for number in range(4):
            s.put(s.share(number))
            expect(subprocess.run(["setpriv", "--bounding-set", "-dac_override,-dac_read_search", PROGRAM, "--data-dir", s.web.dir, "follow", KEY,
                                   s.app, "--once", "--exec", "chmod -R a-w ."], capture_output=True, timeout=30 * PATIENCE))
            if number == 0:
                (s.app / "current/only/database").write_bytes(b"orders")
        saved, = s.app.glob("saved/*")
        check(len(s.versions()) == 2 and s.saved() == [{"only/database": b"orders"}], s.saved())
        check(not any(path.stat().st_mode & 0o222 for path in (saved, saved / "only")), "the saved directories have become writable")


@extended
def a_hanging_command_is_named_while_it_delays_the_next_version():
    with new_site() as s:
        s.put(s.share(1))
        follower = s.follow("--exec", f"{RECORD}; test -e only/2 || exec sleep 300")
        s.wait_ran(1)
        s.put(s.share(2))
        wait_for("the notice", lambda: "end process" in follower.errors.read_text(), 40)
        os.kill(int(re.search(r"end process (\d+)", follower.errors.read_text())[1]), signal.SIGTERM)
        s.wait_ran(1, 2)


def a_restored_node_that_is_alone_keeps_the_current_version():
    with new_site() as s:
        first = s.deploy(1, "--exec", RECORD)
        backup = s.top / "nightly", "--passphrase-file", write_tree(s.top / "secret", {"words": b"a long passphrase"}) / "words"
        expect(s.web.cli("backup", *backup))
        s.deploy(2, "--exec", RECORD)
        s.build.stop()
        s.web.stop()
        shutil.rmtree(s.web.dir)
        expect(s.web.cli("restore", *backup))
        s.web.start().wait_ready()
        follower = s.follow("--exec", RECORD)
        check("as after a restore" in follower.wait_for("warning")[0]["warning"] and s.ran() == [1, 2], s.ran())
        s.build.start().wait_ready()
        expect(s.web.cli("connect", f"{s.build.id}@{s.build.listen}"))
        s.put(first)
        s.wait_ran(1, 2, 1)


@extended
def a_node_that_joins_again_through_an_outdated_member_keeps_the_current_version():
    with new_site() as s:
        outdated, = s.start(1)
        expect(outdated.cli("kv", "space", "join", expect(s.build.cli("kv", "space", "invite", "releases"))))
        s.put(s.share(1), wait=3)
        ticket = expect(outdated.cli("kv", "space", "invite", "releases"))
        outdated.stop()
        second = s.deploy(2)
        s.build.stop()
        expect(s.web.cli("kv", "space", "leave", "releases", "--force"))
        outdated.start().wait_ready()
        expect(s.web.cli("kv", "space", "join", ticket))
        expect(s.once(), 1, "as after a restore")
        check(s.current() == root_of(second), "the server has rolled itself back")


def erasing_a_writer_restores_the_earlier_version():
    with new_site() as s:
        thief, = s.start(1)
        expect(thief.cli("kv", "space", "join", expect(s.build.cli("kv", "space", "invite", "releases", "--write"))))
        first = s.put(s.share(1), wait=3)
        expect(thief.cli("kv", "put", KEY, s.share(2), "--wait", "3"))
        expect(s.once("--exec", RECORD))
        writer = s.web.json("GET", f"/v1/kv/{s.space}?writers=1")["entries"][0]["writer"]
        expect(s.build.cli("kv", "space", "revoke", "releases", writer, "--erase"))
        wait_for("the earlier value", lambda: s.web.cli("kv", "get", KEY).stdout.decode() == first, 40)
        expect(s.once("--exec", RECORD))
        check(s.ran() == [2, 1], s.ran())


def a_restored_replica_does_not_roll_the_server_back():
    with new_site() as s:
        s.put(s.share(1))
        follower = s.follow("--exec", RECORD)
        s.wait_ran(1)
        s.web.stop()
        check(follower.wait_for("failed")[0]["step"] == "key", follower.events("failed"))
        shutil.copytree(s.web.dir, s.top / "backup")
        s.put(s.share(2), wait=1)
        s.web.start().wait_ready()
        s.wait_ran(1, 2)
        follower.stop()
        s.web.stop()
        expect(s.once(), 4, "no node is running")
        shutil.copytree(s.top / "backup", s.web.dir, dirs_exist_ok=True)
        s.build.process.send_signal(signal.SIGSTOP)  # The newer link must arrive after `follow` has started.
        s.web.start()
        wait_for("the socket", lambda: os.path.exists(s.web.dir + "/api.sock"))
        follower = s.follow("--exec", RECORD, "--once")
        with contextlib.suppress(subprocess.TimeoutExpired):
            follower.process.wait(1)
        s.build.process.send_signal(signal.SIGCONT)
        check(follower.process.wait(30 * PATIENCE) == 0 and s.ran() == [1, 2], f"the command has run for {s.ran()}")


@extended
def a_public_space_is_followed_without_joining():
    with new_site("--public", joins=False) as s:
        s.put(s.share(1), wait=1)
        s.follow("--space", s.space, "--exec", RECORD, key="latest")
        s.wait_ran(1)
        s.put(s.share(2), wait=1)
        s.wait_ran(1, 2)
        check(not s.web.json("GET", "/v1/spaces")["spaces"], "the node has joined the space")


@extended
def a_poll_that_misses_the_newest_record_is_ignored():
    records = [(5, b"nonsense"), (4, b"ghost:" + b"a" * 52), (None, b"")]  # Each of these values has its own warning.

    class StaleNode(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            version, value = records.pop(0) if self.path.endswith("/latest") and records else (None, b"")
            self.wfile.write(f'HTTP/1.1 {200 if version else 404} -\r\nETag: "{version}"\r\nX-Ghost-Expires: {int(time.time()) + 3600}\r\n'
                             f"Content-Length: {len(value)}\r\nConnection: close\r\n\r\n".encode() + value)

    with Site() as s, socketserver.UnixStreamServer(f"{s.dir}/api.sock", StaleNode) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        warnings = Follower(s, s, ["--space", "b" + "a" * 51], "latest").wait_for("warning", 2)
        server.shutdown()
        check("got other data" in warnings[0]["warning"] and "has no value" in warnings[1]["warning"], warnings)


@extended
def a_mount_inside_an_old_version_is_not_emptied():
    if subprocess.run(["unshare", "-m", "true"], capture_output=True).returncode:
        return "SKIPPED: a mount namespace requires root"
    with new_site() as s:
        disk, links = write_tree(s.top / "disk", {"upload": b"kept"}), [s.share(number) for number in range(3)]
        for link in links[:2]:
            s.put(link)
            expect(s.once())
        s.put(links[2])
        expect(subprocess.run(["unshare", "-m", "sh", "-c", 'mount --bind "$1" "$2" && shift 2 && exec "$@"', "sh", disk,
                               s.path_of(links[0]) / "only", PROGRAM, "--data-dir", s.web.dir, "follow", KEY, s.app, "--once"],
                              capture_output=True, timeout=30 * PATIENCE), 0, "saved the files")
        check(os.listdir(disk) == ["upload"], "the mounted directory was emptied")
        check(s.versions() == set(map(root_of, links[1:])), s.versions())


def current_is_complete_after_random_kills():
    kills, size, phases = int(os.environ.get("GN_KILLS", 8)), 400_000, {}
    command = f"sleep 0.02; {RECORD}"
    with new_site() as s:
        links = {0: s.put(s.share(0, size))}
        follower, number, took = s.follow("--exec", command), 0, 0.2
        s.wait_ran(0)
        for kill in range(1, kills + 1):
            before, runs = number, len(s.ran())
            number = random.choice([n for n in list(links)[-4:] if n != before]) if kill > 2 and random.random() < 0.25 else kill
            links[number] = links.get(number) or s.share(number, size)
            victim, share = random.choice(["follow", "all processes", "node"]), random.uniform(0, 1.3)
            s.build.ask("PUT", f"/v1/kv/{s.space}/latest", links[number].encode(), {"Content-Type": "application/octet-stream"})
            time.sleep(share * took)  # This pause selects the moment of the kill.
            if victim == "node":
                s.web.kill()
            else:
                (os.kill if victim == "follow" else os.killpg)(follower.process.pid, signal.SIGKILL)
                follower.process.wait()
            tree = read_tree((s.app / "current").resolve())
            check(tree in (files_of(before, size), files_of(number, size)), f"kill {kill} of {victim} has left an incomplete version")
            phase = "before the switch" if tree != files_of(number, size) else "after the command" if s.ran()[runs:] else "before the command"
            phases[phase] = phases.get(phase, 0) + 1
            took *= 1.1 if phase == "before the switch" else 0.9 if phase == "after the command" else 1  # The kills follow the machine's speed.
            if victim == "node":
                s.web.start().wait_ready()
            else:
                follower = s.follow("--exec", command)
            wait_for(f"the command after kill {kill} of {victim}", lambda: s.ran()[runs:][-1:] == [number], 60)
            kept = {root_of(links[before]), root_of(links[number])}
            wait_for(f"the deletion after kill {kill} of {victim}", lambda: s.versions() == kept, 60)
            check(read_tree(s.app / "current") == files_of(number, size), f"the version after kill {kill} of {victim} is wrong")
        check(set(s.listed()) == kept and not s.saved(), f"the node lists {s.listed()}, and {len(s.saved())} versions were saved")
        return f"{kills} kills: {phases}"


@extended
def the_recipe_uses_patches_and_keeps_five_versions_and_the_latest():
    create, join, publish, roll_back, clean = re.findall(r"```console\n(.*?)```", RECIPE.read_text(), re.S)
    table = [b"%d\n" % random.getrandbits(64) for _ in range(10_000)]
    with Site() as s:
        s.build, s.web = s.start(2)

        def type_block(node, block, succeeds=True):
            program = write_tree(s.top / "bin", {"ghostnet": f'#!/bin/sh\nexec "{os.path.abspath(PROGRAM)}" --data-dir "{node.dir}" "$@"'.encode()})
            (program / "ghostnet").chmod(0o755)
            done = subprocess.run(["bash", "-c", re.sub(r"(?m)^\w+\$ ", "", block)], cwd=s.top, capture_output=True, timeout=60 * PATIENCE,
                                  env={**os.environ, "PATH": f"{program}:{os.environ['PATH']}"})
            check((done.returncode == 0) == succeeds, f"{block}: {done.stderr}")

        def build(number):
            """The table's name has a new hash in each version, as in a web build."""
            table[number::100] = [b"edited\n"] * 100
            name = f"assets/table.{random.getrandbits(64):016x}.js"
            write_tree(s.top / "dist", {"version": b"%d\n" % number, name: b"".join(table), ".env": b"secret"})

        publish = publish.replace("--copy", "--copy --exclude .env").replace(".size > 0", ".size > 0 and .unmatched == null")
        type_block(s.build, create)
        type_block(s.web, join.splitlines()[1])  # tests/cluster/release-systemd.sh also runs the lines that need systemd.
        follower = s.follow("--exec", RECORD)
        for number in range(8):
            build(number)
            if number == 1:
                os.mkfifo(s.top / "dist/skipped")
                type_block(s.build, publish, succeeds=False)
                (s.top / "dist/skipped").unlink()
            type_block(s.build, "set -eo pipefail\n" + publish)
            s.wait_ran(*range(number + 1))
        type_block(s.build, roll_back)
        s.wait_ran(*range(8), 6)
        build(8)
        type_block(s.build, "set -eo pipefail\n" + publish)
        s.wait_ran(*range(8), 6, 8)
        type_block(s.build, roll_back)
        s.wait_ran(*range(8), 6, 8, 6)
        sizes = [event["transferred"] for event in follower.events("switched")]
        check(max(sizes[1:]) < sizes[0] / 10, f"the updates have used no patch: {sizes}")
        check(not (s.app / "current/.env").exists(), "the excluded file has arrived")
        links = (s.top / "versions").read_text().split()
        s.put(links[1])
        for _ in range(2):
            type_block(s.build, "set -eo pipefail\n" + clean)
            check(set(s.listed(s.build)) == set(map(root_of, [links[1], *links[4:]])), s.listed(s.build))
        s.wait_ran(*range(8), 6, 8, 6, 1)


if __name__ == "__main__":
    main(the_newest_link_wins_and_two_versions_are_kept, an_unfinished_download_is_cancelled_and_deleted,
         a_failed_command_is_repeated_until_it_succeeds_or_is_replaced,
         a_running_command_delays_the_switch_even_after_a_kill, only_its_own_versions_are_deleted_or_unshared, the_state_file_has_format_3,
         only_keeps_a_part_and_drops_deleted_files, an_abandoned_part_is_cancelled_after_a_restart_of_follow,
         a_directory_of_format_1_keeps_its_names_and_its_files, only_the_files_that_a_program_has_written_are_saved,
         only_a_tools_own_directories_count_as_regenerated, the_list_of_a_versions_files_has_format_1,
         a_rollback_downloads_a_version_that_lacks_a_file_but_not_an_edited_one,
         a_file_that_is_written_between_two_runs_of_the_command_is_saved, an_interrupted_removal_continues_and_is_never_switched_to,
         new_permissions_install_the_same_content_again, read_only_versions_are_removed_for_an_ordinary_user,
         a_hanging_command_is_named_while_it_delays_the_next_version, a_restored_node_that_is_alone_keeps_the_current_version,
         a_node_that_joins_again_through_an_outdated_member_keeps_the_current_version, erasing_a_writer_restores_the_earlier_version,
         a_publisher_that_follows_keeps_sharing_its_own_folders, a_replaced_directory_is_left_alone,
         an_abandoned_download_is_deleted_before_the_next_one,
         a_restored_replica_does_not_roll_the_server_back, a_public_space_is_followed_without_joining,
         a_poll_that_misses_the_newest_record_is_ignored, a_mount_inside_an_old_version_is_not_emptied, current_is_complete_after_random_kills,
         the_recipe_uses_patches_and_keeps_five_versions_and_the_latest)
