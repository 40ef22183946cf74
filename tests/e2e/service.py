"""A node that runs as another user, like the system service, shares and fetches the files of a member of its group."""
import contextlib
import grp
import hashlib
import json
import os
import pathlib
import random
import shutil
import subprocess

from libswarm import PATIENCE, PROGRAM, Node, Swarm, check, extended, main, run, wait_for
from update_safety import KEYS, make_sites, private_files

SERVICE, MEMBER = 47481, 47482
BYTES = {"Content-Type": "application/octet-stream"}
FILES = {b"settings": (77, 0o640),
         b"big": (300000, 0o644), b"deep/run": (10, 0o755), b"deep/secret": (20, 0o600), b"empty": (0, 0o644),
         b"caf\xe9\n": (5, 0o644), b"twin/a": (70000, 0o644), b"twin/b": (70000, 0o644)}


class Machine:
    """The service, a member's home folder, and an ordinary node of root."""

    def __init__(self, swarm):
        os.chmod(swarm.dir, 0o755)
        self.program = shutil.copy(PROGRAM, swarm.dir)
        self.group = grp.getgrnam("daemon").gr_gid
        self.other, = swarm.start(1)
        self.service = Node(swarm, 9)
        self.home = os.path.join(swarm.dir, "home")
        for path, user, mode in (self.service.dir, SERVICE, 0o710), (self.home, MEMBER, 0o700):
            os.mkdir(path, mode)
            os.chown(path, user, self.group)
        self.settings = pathlib.Path(swarm.dir, "service.ini")
        self.settings.write_text("[node]\nlisten = 127.0.0.1:0\n[api]\ngroup = daemon\n[limits]\nmonth = 9GB\n")
        self.settings.chmod(0o644)
        swarm.nodes.append(self.start_service())

    def start_service(self):
        self.service.log = open(self.service.dir + ".log", "ab")
        self.service.process = subprocess.Popen(
            [self.program, "run", "--data-dir", self.service.dir, "--config", self.settings], stdout=subprocess.PIPE,
            stderr=self.service.log, user=SERVICE, group=self.group, extra_groups=[], umask=0o077)
        return self.service.wait_ready()

    def member(self, *args, code=0, text=""):
        done = subprocess.run([self.program, *args], capture_output=True, text=True, timeout=60 * PATIENCE, cwd=self.home,
                              env={"HOME": self.home, "GHOSTNET_SYSTEM_DIR": self.service.dir}, user=MEMBER, group=MEMBER,
                              extra_groups=[self.group], umask=0o022)
        check((done.returncode == code if code is not None else done.returncode > 0) and text in done.stderr,
              f"{args[0]} {args[2:]} exited with {done.returncode}: {done.stderr}")
        return done.stdout.strip()

    def copies(self):
        return [name for name in os.listdir(self.service.dir + "/blobs") if name.endswith((".data", ".tmp"))]


@contextlib.contextmanager
def machine():
    with Swarm() as swarm:
        yield Machine(swarm)
        swarm.drain()


def write(path, content, mode=0o644):
    with open(path, "wb") as file:
        file.write(content)
    os.chmod(path, mode)
    os.chown(path, MEMBER, MEMBER)


def make_photos(parent):
    top = os.fsencode(parent) + b"/Photos"
    for folder in b"", b"/deep", b"/twin", b"/void":
        os.mkdir(top + folder)
        os.chmod(top + folder, 0o755)
    for name, (size, mode) in FILES.items():
        write(top + b"/" + name, random.Random(size).randbytes(size), mode)
    return os.fsdecode(top)


def tree(top):
    """Maps each path to its content and mode, or to None for a folder."""
    found = {}
    for at, folders, names in os.walk(top):
        found |= {os.path.relpath(os.path.join(at, name), top): None for name in folders}
        for path in (os.path.join(at, name) for name in names):
            with open(path, "rb") as file:
                found[os.path.relpath(path, top)] = file.read(), os.stat(path).st_mode & 0o777
    return found


def without_peers(link):
    return link.split("&peer=")[0], [part for part in link.split("&") if part.startswith(("private", "protected"))]


def a_copy_has_the_link_of_a_direct_share_and_outlives_the_original():
    if os.geteuid() != 0 or "wrapped" in PROGRAM:
        return "SKIPPED: running the program as other users requires root and no wrapper"
    with machine() as m:
        photos = make_photos(m.home)
        expected = tree(photos)
        link = m.member("share", "Photos", text="shares a copy")
        single = m.member("share", "Photos/deep/secret", text="shares a copy")
        for ours, path in (link, photos), (single, photos + "/deep/secret"):
            direct = m.other.json("POST", "/v1/files", {"path": path})
            check(without_peers(direct["link"]) == without_peers(ours), f"{ours} differs from {direct['link']}")
            m.other.ask("DELETE", "/v1/files/" + direct["root"])
        shutil.rmtree(photos)
        done = m.other.cli("fetch", link, m.home + "/back")
        check(done.returncode == 0 and tree(m.home + "/back") == expected, f"the copy differs: {done.stderr}")
        for shared in link, single:
            m.member("files", "--unshare", shared[6:58])
        wait_for("the deletion of the copies", lambda: not m.copies())

        public = make_photos(os.path.dirname(m.home))
        check(json.loads(m.member("share", "--json", public))["kept"], "a folder with a private file is not copied")
        check(not json.loads(m.member("share", "--json", public + "/twin"))["kept"], "a readable folder is copied")
        os.makedirs(public + "/twin/unlisted/open")
        write(public + "/twin/unlisted/open/file", b"text")
        os.chown(public + "/twin/unlisted", MEMBER, MEMBER)
        os.chmod(public + "/twin/unlisted", 0o711)
        m.member("share", public + "/twin", text="shares a copy")
        m.member("share", "misspelled", code=3, text="no such file")
        m.member("share", m.service.dir + "/identity.key", code=None, text="private keys")
        m.member("share", "--copy", m.service.dir + "/identity.key", code=None, text="private keys")
        m.member("folder", "add", public, code=6, text="systemctl --user")
        m.member("stop", code=4, text="systemctl stop")
        os.makedirs(m.home + "/.local/share/ghostnet")
        m.member("status", code=4, text="To use the system service")


@extended
def a_member_gets_an_exact_tree_through_the_service():
    if os.geteuid() != 0 or "wrapped" in PROGRAM:
        return "SKIPPED: running the program as other users requires root and no wrapper"
    with machine() as m:
        photos = make_photos(os.path.dirname(m.home))
        m.member("fetch", m.other.json("POST", "/v1/files", {"path": photos})["link"], "-o", "live")
        shutil.rmtree(photos + "/twin")
        os.symlink("deep", photos + "/twin")
        os.remove(photos + "/empty")
        os.mkdir(photos + "/empty")
        os.chmod(photos + "/big", 0o700)
        link = m.other.json("POST", "/v1/files", {"path": photos, "symlinks": "keep"})["link"]
        m.member("fetch", link, "-o", "live", "--force", "--delete", text="deleted 4")
        check(tree(m.home + "/live") == tree(photos) and os.readlink(m.home + "/live/twin") == "deep", "the trees differ")
        check(without_peers(m.member("share", "live", "--symlinks", "keep"))[0][:67] == link[:67], "the copy has another id")
        sites = make_sites(pathlib.Path(m.home).with_name("sites"))
        m.member("fetch", m.other.json("POST", "/v1/files", {"path": str(sites)})["link"], "-o", "sites")
        check(private_files(pathlib.Path(m.home, "sites")) == KEYS, "the wrong files are private")


@extended
def a_member_owns_a_download_and_loses_no_file():
    if os.geteuid() != 0 or "wrapped" in PROGRAM:
        return "SKIPPED: running the program as other users requires root and no wrapper"
    with machine() as m:
        photos, target = make_photos(os.path.dirname(m.home)), m.home + "/Photos"
        link, big = (m.other.json("POST", "/v1/files", {"path": path})["link"] for path in (photos, photos + "/big"))
        check(m.member("fetch", link) == target and tree(target) == tree(photos), "the download differs")
        check(all(os.stat(os.path.join(target, name)).st_uid == MEMBER for name in tree(target)), "another owner")
        wait_for("the deletion of the node's copy", lambda: not m.copies())

        write(target + "/big", b"mine")
        m.member("fetch", link, code=None, text="--force")
        check(tree(target)["big"][0] == b"mine", "a file was overwritten")
        m.member("fetch", "--force", link.replace("&kind=folder", ""))
        check(tree(target) == tree(photos), "--force with a truncated link did not restore the file")
        os.mkdir(photos + "2")
        write(photos + "2/.profile", b"planted")
        cut = m.other.json("POST", "/v1/files", {"path": photos + "2"})["link"].replace("&kind=folder", "")
        for text, path in (cut, target), (cut.replace("name=Photos2", "name="), m.home):
            m.member("fetch", text, "-o", path, code=6, text="kind=folder")
        check(list(tree(m.member("fetch", cut))) == [".profile"], "the cut link did not fetch exactly its folder")
        m.member("fetch", link, "-o", "part", "--only", "deep/run")
        check(list(tree(m.home + "/part")) == ["deep", "deep/run"], "--only selected other entries")

        os.symlink("deep/run", photos + "/start")
        linked = m.other.json("POST", "/v1/files", {"path": photos})["link"]
        os.remove(photos + "/start")
        m.member("fetch", linked, "-o", "linked", "--only", "start")
        check(os.path.isfile(m.home + "/linked/start"), "a selected link lacks its file")
        write(m.home + "/linked/deep/run", b"mine")
        m.member("fetch", linked, "-o", "linked", "--only", "start", "--force", code=1, text="select it too")
        m.member("fetch", m.other.json("POST", "/v1/files", {"path": photos + "/settings"})["link"])
        check(os.stat(m.home + "/settings").st_mode & 0o777 == 0o640, "a single file has lost its protection")

        m.member("fetch", m.other.json("POST", "/v1/files", {"path": photos + "/deep/run"})["link"])
        check(tree(m.home)["run"] == tree(photos)["deep/run"], "a single file is not executable")

        shutil.rmtree(target + "/deep")
        os.symlink(m.home, target + "/deep")
        m.member("fetch", "--force", link, code=None, text="symbolic link")
        m.member("fetch", "--force", big, "-o", m.service.dir + "/api.token", code=None, text="cannot write")

        content = tree(photos)["big"][0]
        for name, begun in ("resumed", content[:1000]), ("restarted", b"wrong"):
            write(f"{m.home}/.{big[6:22]}-{hashlib.sha256(name.encode()).hexdigest()[:8]}.ghostnet-part", begun)
            m.member("fetch", big, name)
            check(tree(m.home)[name][0] == content, f"the {name} file differs")
        check(not [name for name in tree(m.home) if name.endswith("-part")], "a temporary file remains")

        image, copy = pathlib.Path(m.home).with_name("image"), pathlib.Path(m.home, "image")
        with image.open("wb") as file:
            file.truncate(8 << 20)
            os.pwrite(file.fileno(), b"data", 4 << 20)
        m.member("fetch", m.other.json("POST", "/v1/files", {"path": str(image)})["link"])
        check(copy.read_bytes() == image.read_bytes(), "the sparse file differs")
        check((copy.stat().st_blocks - image.stat().st_blocks) * 512 < 2 << 20, "the copy has lost its holes")


@extended
def a_repeated_fetch_deletes_the_copy_that_its_first_run_left():
    if os.geteuid() != 0 or "wrapped" in PROGRAM:
        return "SKIPPED: running the program as other users requires root and no wrapper"
    with machine() as m:
        photos = make_photos(os.path.dirname(m.home))
        link = m.other.json("POST", "/v1/files", {"path": photos})["link"]
        for name, options in ("whole", ()), ("part", ("--only", "big")):
            os.mkdir(f"{m.home}/{name}")
            m.member("fetch", link, "-o", name + "/new/Photos", *options, code=6, text="cannot write")
            check(m.member("files"), "the node has no copy to resume from")
            os.chown(f"{m.home}/{name}", MEMBER, MEMBER)
            m.member("fetch", link, "-o", name + "/new/Photos", *options)
            check(not m.member("files"), f"the node keeps its copy of the {name} folder")
        check(not os.listdir(m.home + "/.cache/ghostnet"), "a marker remains")

        check(download(m.service, link, None)["state"] == "done", "the download into the data folder failed")
        m.member("fetch", link, text="keeps its copy")


@extended
def an_update_downloads_only_the_changed_files():
    if os.geteuid() != 0 or "wrapped" in PROGRAM:
        return "SKIPPED: running the program as other users requires root and no wrapper"
    with machine() as m:
        source = pathlib.Path(m.home).parent / "release"
        source.mkdir()
        (source / "large").write_bytes(os.urandom(1 << 20))
        for version, options in enumerate([["-o", "app"], ["-o", "app", "--force"], ["-o", "next", "--reuse", "app"]]):
            for name in "*a [1]\\ ", "caf\udce9", *(f"{i:0250}" for i in range(40 if version == 2 else 0)):
                (source / name).write_text(f"{version} {name!r}")
            done = json.loads(m.member("fetch", m.other.json("POST", "/v1/files", {"path": str(source)})["link"], "--json", *options))
            check(done["reused"] == (1 << 20 if version else 0) and (done["transferred"] > 1 << 20) == (version == 0), f"the command reports {done}")
            check(subprocess.run(["diff", "-r", source, f"{m.home}/{options[1]}"]).returncode == 0, f"version {version} differs")
            check(not m.member("files"), "the node keeps a copy")
        served = max(file["served"] for file in m.other.json("GET", "/v1/files")["files"])
        check(served < 2 << 20, f"the publisher has sent {served} bytes")


@extended
def limits_are_saved_although_the_settings_are_read_only():
    if os.geteuid() != 0 or "wrapped" in PROGRAM:
        return "SKIPPED: running the program as other users requires root and no wrapper"
    with machine() as m:
        def setting(name, *options):
            settings = json.loads(m.member("config", "show", "--json", *options))["settings"]
            return next((s["value"], s["source"]) for s in settings if s["name"] == name)

        saved, before = pathlib.Path(m.service.dir, "limits.ini"), m.settings.read_text()
        m.member("limits", "--save", "month=5GB", "up=3MB")
        m.member("limits", "--save", "connections=2000", text="restarts")
        check(setting("month") == ("5GB", "saved") and m.settings.read_text() == before, "the limit is not in limits.ini")
        m.member("config", "reload", text="'month = 5GB' in " + str(saved))
        check(setting("month", "--config", m.settings) == ("9GB", "file"), "a member cannot show the settings")
        m.service.kill()
        m.start_service()
        check([setting(name)[0] for name in ("month", "up", "connections-max")] == ["5GB", "3MB", "2000"], "a limit is lost")

        backup, restored = m.home + "/backup", m.home + "/restored"
        write(m.home + "/passphrase", b"a long passphrase", 0o600)
        for args in ("backup", backup), ("restore", backup, "--data-dir", restored):
            done = (m.service.cli if args[0] == "backup" else run)(*args, "--passphrase-file", m.home + "/passphrase")
            check(done.returncode == 0, str(done.stderr))
        check(pathlib.Path(restored, "limits.ini").read_text() == saved.read_text(), "the backup lacks the limits")
        check(pathlib.Path(backup).read_bytes()[16:20] == bytes([0, 0, 0, 4]), "expected backup format 4")

        for text, reason in ("[limits]\nup = much\n", "limits.ini:2"), ("[api]\ngroup = root\n", "expected a limit"):
            saved.write_text(text)
            m.member("config", "reload", code=None, text=reason)
        saved.write_text("[limits]\nmonth = 9GB\n")
        m.member("config", "reload")
        saved.unlink()
        m.member("config", "reload")
        check(setting("month") == ("9GB", "file") and setting("up")[1] == "default", "the settings do not apply again")


def download(node, link, path):
    """Returns the finished transfer of a download that may overwrite files."""
    started = node.json("POST", "/v1/transfers", {"link": link, "overwrite": True} | ({"path": path} if path else {}))

    def finished():
        transfer = node.json("GET", f"/v1/transfers/{started['id']}")
        return transfer["state"] in ("done", "failed") and transfer
    return wait_for("the end of the transfer", finished)


def no_request_reaches_the_files_of_the_node():
    with Swarm() as swarm:
        other, node = swarm.start(2)
        data, source, alias = pathlib.Path(node.dir), pathlib.Path(swarm.dir, "source"), pathlib.Path(swarm.dir, "alias")
        (source / data.name).mkdir(parents=True)
        (source / data.name / "identity.key").write_text("another key")
        (source / "void").mkdir()
        alias.symlink_to(data)
        folder, file, void = (other.json("POST", "/v1/files", {"path": str(source / name)})["link"]
                              for name in ("", data.name + "/identity.key", "void"))
        (data / "tls").mkdir()
        (data / "tls/key.pem").write_text("secret")
        (data / "node.ini").write_text("[api]\nkey = tls/key.pem\n")
        node.stop()
        node.options += ["--config", str(data / "node.ini")]
        node.start().wait_ready()
        names, key = sorted(os.listdir(data)), (data / "identity.key").read_text()

        targets = [data / name for name in names if name != "tls"]
        targets += [data / name for name in ("", "config.ini", "limits.ini", "moved/x", "store/data.mdb", "tls/key.pem")]
        for link, path in [(file, path) for path in targets + [alias / "api.token"]] + [(folder, swarm.dir)]:
            transfer = download(node, link, str(path))
            check(transfer["state"] == "failed" and "protects" in str(transfer["error"]), f"{path}: {transfer}")
        for link, path in (void, f"{data}/moved"), (file, f"{swarm.dir}/new/../{data.name}/moved/x"):
            check(download(node, link, path)["state"] == "failed", f"{path} was accepted")
        for route in "/v1/files", "/v1/folders":
            for path in data, data / "identity.key", alias / "store", f"/proc/self/root{data}/store":
                node.json("POST", route, {"path": str(path)}, expect=(400, 403))
        check(sorted(os.listdir(data)) == names and (data / "identity.key").read_text() == key and
              (data / "tls/key.pem").read_text() == "secret", "the data folder has changed")

        # The data folder may be the only writable folder of a sandbox or container.
        for link, path in (file, "file"), (file, "file"), (folder, "downloads/store"):
            check(download(node, link, str(data / path))["state"] == "done", f"{path} was refused")
        for path in data / "file", data / "downloads/store" / data.name / "identity.key":
            for night in "Monday", "Tuesday":
                (source / night).write_text(night)
                link = other.json("POST", "/v1/files", {"path": str(source / night)})["link"]
                check(download(node, link, str(path))["state"] == "done" and path.read_text() == night, f"{path} was not replaced")
        swarm.drain()


def an_invalid_bundle_is_rejected_and_leaves_nothing():
    with Swarm() as swarm:
        node, = swarm.start(1)
        for bundle in (b"100644 1 ../a\0x", b"100644 1 /a\0x", b"10644 1 a\0x", b"120777 0 a\0", b"120777 2 a\0x\0", b"120777 1 \0x",
                       b"100644 1 b\0x100644 1 a\0x",
                       b"100644 1 a\0x100644 1 a/b\0x", b"100644 1 \0x100644 1 a\0x", b"100644 9 a\0short", b"1006"):
            status, _, body = node.ask("POST", "/v1/bundles?name=n", bundle, BYTES)
            check(status == 400 and b"invalid bundle" in body, f"{bundle} gave {status} {body}")
            node.conn = node.conn and node.conn.close()
        wait_for("the deletion of the temporary files", lambda: not os.listdir(node.dir + "/blobs"))
        swarm.drain()


if __name__ == "__main__":
    os.umask(0o022)
    main(a_copy_has_the_link_of_a_direct_share_and_outlives_the_original, a_member_owns_a_download_and_loses_no_file,
         a_repeated_fetch_deletes_the_copy_that_its_first_run_left, an_update_downloads_only_the_changed_files, a_member_gets_an_exact_tree_through_the_service,
         limits_are_saved_although_the_settings_are_read_only, no_request_reaches_the_files_of_the_node,
         an_invalid_bundle_is_rejected_and_leaves_nothing)
