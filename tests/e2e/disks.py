"""Files on odd disks, and files with odd names: what arrives is what was shared, or nothing does.

Disks are mounted in a mount namespace of this test's own: whatever ends it, none of them stays behind."""
import filecmp
import json
import os
import pathlib
import shutil
import subprocess
import sys

from libdays import preloaded
from libsend import Machine
from libswarm import PROGRAM, Swarm, check, extended, main, wait_for
from releases import expect, make

MIB = 1 << 20


def link_of(node, path):
    done = subprocess.run([PROGRAM, "share", path, "--data-dir", node.dir], capture_output=True, timeout=60, check=False)
    check(done.returncode == 0, f"share: {done.stderr}")
    return done.stdout.decode().strip(), done.stderr.decode()


def fetch(node, link, path, *more, timeout=60):
    return subprocess.run([PROGRAM, "fetch", link, "-o", path, "--data-dir", node.dir, *more], capture_output=True, timeout=timeout,
                          check=False)


class Disk:
    """A file system in a sparse file, on another one that may be full."""

    def __init__(self, folder, kind="ext4", host="24m", size=100 * MIB):
        self.host, self.path, self.loop = os.path.join(folder, "host"), os.path.join(folder, "disk"), None
        self.kind, self.mounted = kind, []
        os.mkdir(self.host)
        os.mkdir(self.path)
        self.image = os.path.join(self.host, "image")
        try:
            self.run("mount", "-t", "tmpfs", "-o", f"size={host}", "tmpfs", self.host)
            self.mounted.append(self.host)
            with open(self.image, "wb") as f:
                f.truncate(size)
            options = ["-q", "-O", "^has_journal"] if kind == "ext4" else []
            self.run(f"/sbin/mkfs.{kind}", *options, self.image)
            self.mount()
        except OSError:
            self.remove()
            raise

    @staticmethod
    def run(*command):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode:
            raise OSError(f"{command[0]}: {done.stderr.strip()}")
        return done.stdout.strip()

    def mount(self):
        if self.kind == "exfat":
            self.loop = self.loop or self.run("losetup", "-f", "--show", self.image)
            self.run("mount.exfat-fuse", self.loop, self.path)
        else:
            self.run("mount", "-t", self.kind, "-o", "loop", self.image, self.path)
        self.mounted.append(self.path)

    def unmount(self):
        self.run("umount", self.path)
        self.mounted.remove(self.path)

    def unmount_if_free(self):
        try:
            self.unmount()
        except OSError:
            return False
        return True

    def leave(self, room):
        """So much can be written to it from now on; None: all."""
        ballast = os.path.join(self.host, "ballast")
        if os.path.exists(ballast):
            os.remove(ballast)
        fs = os.statvfs(self.host)
        if room is not None:
            with open(ballast, "wb") as f:
                f.write(b"x" * max(0, fs.f_bavail * fs.f_frsize - room))

    def remove(self):
        for path in reversed(self.mounted):
            if path == self.host and self.loop:
                wait_for("the loop device", lambda: subprocess.run(["losetup", "-d", self.loop], capture_output=True, check=False).returncode == 0)
            subprocess.run(["umount", "--lazy", path], check=False)


def with_disk(test, **how):
    """SKIPPED without the right to mount, or the tool to make a file system."""
    if os.geteuid() != 0 or not shutil.which(f"mkfs.{how.get('kind', 'ext4')}", path="/sbin:/usr/sbin:/bin"):
        return f"SKIPPED: needs root and mkfs.{how.get('kind', 'ext4')}"
    with Swarm() as swarm:
        try:
            disk = Disk(swarm.dir, **how)
        except OSError as e:
            return f"SKIPPED: no disk can be mounted by loop: {e}"
        try:
            giver, taker = swarm.start(2)
            test(swarm, disk, giver, taker)
        finally:
            for node in giver, taker:
                if node.running:
                    node.stop()
            disk.remove()
    return None


@extended
def a_file_that_a_disk_has_lost_is_not_announced_as_verified():
    def test(swarm, disk, giver, taker):
        source, target = os.path.join(swarm.dir, "source"), os.path.join(disk.path, "target")
        with open(source, "wb") as f:
            f.write(os.urandom(40 * MIB))
        link, _ = link_of(giver, source)
        disk.leave(8 * MIB)
        done = fetch(taker, link, target)
        check(done.returncode == 1, f"a disk that loses bytes, and {done}")
        check(b"space" in done.stderr or b"output error" in done.stderr, f"it says {done.stderr}")
        check(not os.path.exists(target), "there is a file")
        disk.leave(None)
        done = fetch(taker, link, target)
        check(done.returncode == 0, f"the disk is well again, and {done.stderr}")
        taker.stop()
        disk.unmount()
        disk.mount()
        check(filecmp.cmp(source, target, shallow=False), "the bytes differ after the disk was mounted again")

    return with_disk(test, host="60m")


@extended
def small_files_that_a_disk_has_lost_come_again():
    def test(swarm, disk, giver, taker):
        source, target = os.path.join(swarm.dir, "source"), os.path.join(disk.path, "target")
        os.mkdir(source)
        for i in range(200):
            with open(os.path.join(source, f"file{i}"), "wb") as f:
                f.write(os.urandom(100000))
        link, _ = link_of(giver, source)
        disk.leave(4 * MIB)
        command = subprocess.Popen([PROGRAM, "fetch", link, "-o", target, "--data-dir", taker.dir], stdout=subprocess.DEVNULL,
                                   stderr=subprocess.PIPE)
        wait_for("the disk to lose some", lambda: "files.disk.lost" in open(taker.dir + ".log", errors="replace").read(), 40)
        disk.leave(None)
        check(command.wait(60) == 0, f"it ends with {command.stderr.read()}")
        taker.stop()
        disk.unmount()
        disk.mount()
        same = filecmp.cmpfiles(source, target, os.listdir(source), shallow=False)
        check(not same[1] and not same[2], f"{len(same[1])} files differ after the disk was mounted again, {len(same[2])} are not there")

    return with_disk(test, host="40m")


@extended
def a_download_waits_for_its_disk():
    def test(swarm, disk, giver, taker):
        source, target = os.path.join(swarm.dir, "source"), os.path.join(disk.path, "some/where")
        os.mkdir(source)
        for i in range(300):
            with open(os.path.join(source, f"file{i}"), "wb") as f:
                f.write(os.urandom(150000))
        link, _ = link_of(giver, source)
        number = taker.json("POST", "/v1/transfers", {"link": link, "path": target})["id"]
        wait_for("some of it", lambda: os.path.exists(target) and len(os.listdir(target)) > 20, 30)
        taker.kill()
        check(len(os.listdir(target)) < 300, "it was too quick")
        disk.unmount()
        taker.start().wait_ready()
        wait_for("it to say so", lambda: "not mounted" in (taker.json("GET", f"/v1/transfers/{number}")["detail"] or ""), 20)
        check(not os.listdir(disk.path), "something was written below the mount point")
        disk.mount()
        wait_for("the rest", lambda: taker.json("GET", f"/v1/transfers/{number}")["state"] == "done", 60)
        same = filecmp.cmpfiles(source, target, os.listdir(source), shallow=False)
        check(not same[1] and not same[2], "files differ")

    return with_disk(test, host="120m")


CRASH_IN_FALLOCATE = """
#include <signal.h>
int fallocate(int fd, int mode, long start, long length) { return length == 1234567 ? raise(SIGKILL) : 0; }
int fallocate64(int fd, int mode, long long start, long long length) { return fallocate(fd, mode, start, length); }
"""


@extended
def a_download_that_crashed_before_its_first_byte_waits_for_its_disk():
    with Swarm() as swarm:
        crashing, why = preloaded(swarm.dir, CRASH_IN_FALLOCATE)
        if not crashing:
            return f"SKIPPED: {why}"
        giver, taker = swarm.start(2)
        source, disk, away = (os.path.join(swarm.dir, name) for name in ("source", "disk", "away"))
        with open(source, "wb") as f:
            f.write(b"x" * 1234567)
        os.mkdir(disk)
        taker.stop()
        taker.env = crashing
        taker.start().wait_ready()
        check(fetch(taker, link_of(giver, source)[0], disk).returncode != 0 and os.listdir(disk), "the node has not crashed")
        taker.kill()
        os.rename(disk, away)
        os.mkdir(disk)
        taker.env = giver.env
        taker.start().wait_ready()
        wait_for("the download to resume", lambda: os.listdir(disk) or "not mounted" in str(taker.json("GET", "/v1/transfers")), 20)
        check(not os.listdir(disk), "a file was written below the mount point")
        os.rename(away, disk)
        wait_for("the file", lambda: os.listdir(disk) == ["source"], 30)


@extended
def a_file_system_without_links_and_modes_will_do():
    def test(swarm, disk, giver, taker):
        source = os.path.join(swarm.dir, "source")
        os.mkdir(source)
        for name in ("program", "text", "big"):
            with open(os.path.join(source, name), "wb") as f:
                f.write(os.urandom(9 * MIB if name == "big" else 1000))
        os.chmod(os.path.join(source, "program"), 0o755)
        link, _ = link_of(giver, source)
        done = fetch(taker, link, os.path.join(disk.path, "target"))
        check(done.returncode == 0, f"{done.stderr}")
        single, _ = link_of(giver, os.path.join(source, "program"))
        for _ in range(2):
            done = fetch(taker, single, os.path.join(disk.path, "one"), "--force")
            check(done.returncode == 0, f"{done.stderr}")
        same = filecmp.cmpfiles(source, os.path.join(disk.path, "target"), os.listdir(source), shallow=False)
        check(len(same[0]) == 3, f"files differ: {same}")

    if not shutil.which("mount.exfat-fuse", path="/sbin:/usr/sbin:/bin"):
        return "SKIPPED: needs exfat-fuse"
    return with_disk(test, kind="exfat", host="60m")


def a_name_that_a_disk_cannot_have_is_named():
    def test(swarm, disk, giver, taker):
        source = os.path.join(swarm.dir, "source")
        os.mkdir(source)
        for name in (b"plain", b"what?", b"na\xefve"):
            with open(os.fsencode(source) + b"/" + name, "wb") as f:
                f.write(name)
            link, _ = link_of(giver, os.fsencode(source) + b"/" + name)
            done = fetch(taker, link, disk.path + "/")
            check((done.returncode == 0) == (name == b"plain"), f"{name}: {done}")
            check(name == b"plain" or b"does not allow this name" in done.stderr, f"{done.stderr}")
        done = fetch(taker, link_of(giver, source)[0], os.path.join(disk.path, "all"))
        check(b"does not allow this name" in done.stderr, f"{done.stderr}")
        left = [name for _, _, names in os.walk(disk.path) for name in names if name.endswith(".ghostnet-part")]
        check(not left, f"parts are left that nothing goes on with: {left}")

    if not shutil.which("mount.exfat-fuse", path="/sbin:/usr/sbin:/bin"):
        return "SKIPPED: needs exfat-fuse"
    return with_disk(test, kind="exfat", host="60m")


@extended
def a_disk_that_numbers_its_files_anew_is_served_again():
    """FAT has no inodes, and under FUSE they depend on who was looked at first."""
    def test(swarm, disk, giver, taker):
        names = [os.path.join(disk.path, f"file{i}") for i in range(3)]
        for name in names:
            with open(name, "wb") as f:
                f.write(os.urandom(2 * MIB))
        links = [link_of(giver, name)[0] for name in names]
        check(fetch(taker, links[0], os.path.join(swarm.dir, "before")).returncode == 0, "fetch")
        before = [os.stat(name).st_ino for name in names]
        wait_for("the disk to be free", disk.unmount_if_free, 15)
        check(fetch(taker, links[1], os.path.join(swarm.dir, "away"), "--timeout", "2s").returncode != 0, "what is away was fetched")
        disk.mount()
        after = [os.stat(name).st_ino for name in reversed(names)][::-1]
        check(before != after, f"the numbers are the same: {after}")
        for i, link in enumerate(links):
            target = os.path.join(swarm.dir, f"got{i}")
            done = fetch(taker, link, target, "--timeout", "30s")
            check(done.returncode == 0 and filecmp.cmp(names[i], target, shallow=False), f"{i}: {done.stderr}")

    if not shutil.which("mount.exfat-fuse", path="/sbin:/usr/sbin:/bin"):
        return "SKIPPED: needs exfat-fuse"
    return with_disk(test, kind="exfat", host="60m")


@extended
def a_disk_that_does_not_tell_its_free_room_will_do():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        source, folder = os.path.join(swarm.dir, "source"), os.path.join(swarm.dir, "disk")
        os.mkdir(folder)
        if subprocess.run(["mount", "-t", "ramfs", "ramfs", folder], capture_output=True, check=False).returncode:
            return "SKIPPED: no right to mount a ramfs"
        try:
            check(os.statvfs(folder).f_bavail == 0, "a ramfs tells its free room here")
            with open(source, "wb") as f:
                f.write(os.urandom(9 * MIB))
            done = fetch(taker, link_of(giver, source)[0], os.path.join(folder, "target"))
            check(done.returncode == 0, f"{done.stderr}")
            check(filecmp.cmp(source, os.path.join(folder, "target"), shallow=False), "the bytes differ")
        finally:
            taker.stop()
            subprocess.run(["umount", "--lazy", folder], check=False)
    return None


def names_of_any_bytes_arrive_as_they_were():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        source, target = os.fsencode(swarm.dir) + b"/caf\xe9", os.fsencode(swarm.dir) + b"/got \xff"
        os.mkdir(source)
        for name in (b"na\xefve.txt", b".bashrc", b"Icon\r", "日本".encode()):
            with open(source + b"/" + name, "wb") as f:
                f.write(name)
        os.symlink(b"/nowhere", source + b"/link\xe9")
        link, said = link_of(giver, source)
        check("link%E9: receivers omit a symbolic link" in said, f"what is left out is not said: {said}")
        done = fetch(taker, link, target + b"/")
        check(done.returncode == 0, f"{done.stderr}")
        check(done.stdout.decode().strip().endswith("/got%20%FF/caf%E9") or b"%FF/caf%E9" in done.stdout, f"it is shown as {done.stdout}")
        os.remove(source + b"/link\xe9")
        check(sorted(os.listdir(target + b"/caf\xe9")) == sorted(os.listdir(source)), f"{os.listdir(target)}")
        for name in (b"na\xefve.txt", b".bashrc"):
            link, _ = link_of(giver, source + b"/" + name)
            check(fetch(taker, link, target + b"/").returncode == 0, "fetch of one file")
            check(open(target + b"/" + name, "rb").read() == name, "another file")
        shown = taker.json("GET", "/v1/files")
        check("na%EFve.txt" in json.dumps(shown), f"it is listed as {shown}")


def no_link_leads_a_fetch_out_of_its_folder():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        source, target, outside = (os.path.join(swarm.dir, n) for n in ("source", "target", "outside"))
        for folder in ("source/a/deep", "source/b", "target", "outside"):
            os.makedirs(os.path.join(swarm.dir, folder))
        for name in ("a/deep/file", "b/file"):
            with open(os.path.join(source, name), "w", encoding="utf-8") as f:
                f.write(name)
        os.symlink("../outside", os.path.join(target, "a"))
        link, _ = link_of(giver, source)
        done = fetch(taker, link, target)
        check(done.returncode != 0 and b"symbolic link" in done.stderr, f"{done}")
        check(os.listdir(outside) == [], "it was led out of its folder")
        os.remove(os.path.join(target, "a"))
        os.mkdir(os.path.join(target, "elsewhere"))
        os.symlink("elsewhere", os.path.join(target, "a"))
        done = fetch(taker, link, target)
        check(done.returncode == 0, f"a link inside is the user's: {done.stderr}")
        check(os.path.exists(os.path.join(target, "elsewhere/deep/file")), "the file is not where the link leads")


NO_OPENAT2 = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <sys/syscall.h>
typedef long call(long, long, long, long, long, long, long);
long syscall(long number, long a, long b, long c, long d, long e, long f) {
    if (number != SYS_openat2)
        return ((call *)dlsym(RTLD_NEXT, "syscall"))(number, a, b, c, d, e, f);
    errno = ENOSYS;
    return -1;
}
"""


@extended
def the_refusal_of_a_link_names_its_cause():
    with Swarm() as swarm:
        old_kernel, why = preloaded(swarm.dir, NO_OPENAT2)
        if not old_kernel:
            return f"SKIPPED: {why}"
        giver, taker = swarm.start(2)
        old_taker, = swarm.start(1, env=old_kernel)
        source = pathlib.Path(swarm.dir, "source")
        (source / "a").mkdir(parents=True)
        (source / "a/file").write_text("file")
        link, _ = link_of(giver, source)
        target = pathlib.Path(swarm.dir, "target")
        (target / "inner").mkdir(parents=True)
        for node, leads_to, cause in (old_taker, "inner", b"lacks openat2"), (taker, target / "inner", b"is absolute"):
            (target / "a").symlink_to(leads_to)
            done = fetch(node, link, target)
            check(done.returncode != 0 and cause in done.stderr, f"{done}")
            check(os.listdir(target / "inner") == [], "the refused link was followed")
            (target / "a").unlink()
        check(fetch(old_taker, link, target).returncode == 0 and (target / "a/file").read_text() == "file", "the fetch without a link")


@extended
def modes_and_holes_are_kept():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        source, target = os.path.join(swarm.dir, "source"), os.path.join(swarm.dir, "target")
        with open(source, "wb") as f:
            f.write(b"begin")
            f.truncate(200 * MIB)
            f.seek(100 * MIB)
            f.write(b"middle")
        os.chmod(source, 0o600)
        link, _ = link_of(giver, source)
        check(fetch(taker, link, target).returncode == 0, "fetch")
        check(filecmp.cmp(source, target, shallow=False), "the bytes differ")
        st = os.stat(target)
        check(st.st_blocks * 512 < MIB, f"a file with {st.st_blocks * 512} bytes instead of holes")
        check(st.st_mode & 0o777 == 0o600, f"mode {st.st_mode:o}")


def who_may_read_a_file_of_a_folder_is_kept():
    """Also by who fetches it from somebody who has fetched it."""
    modes = {"a": 0o600, "b": 0o644, "c/d": 0o600, "c/e": 0o700, "f": 0o755}
    with Swarm() as swarm:
        nodes = swarm.start(3)
        folder = os.path.join(swarm.dir, "source")
        os.makedirs(folder + "/c")
        for name, mode in modes.items():
            with open(os.path.join(folder, name), "w", encoding="utf-8") as f:
                f.write(name)
            os.chmod(os.path.join(folder, name), mode)
        link, _ = link_of(nodes[0], folder)
        for node in nodes[1:]:
            folder = os.path.join(swarm.dir, f"copy{node.index}")
            check(fetch(node, link, folder).returncode == 0, "fetch")
            node.stop()
            node.start().wait_ready()
            got = {name: os.stat(os.path.join(folder, name)).st_mode & 0o777 for name in modes}
            check(got == modes, f"{ {name: oct(mode) for name, mode in got.items()} }")
            link = next(f["link"] for f in node.json("GET", "/v1/files")["files"] if f["kind"] == "folder")


@extended
def a_disk_without_links_gets_every_file_and_the_commands_fail():
    def test(swarm, disk, giver, taker):
        target = pathlib.Path(disk.path)
        with Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
            tool = make(alice.home / "tool", {"a": "lib/z", "lib/b": "z", "lib/z": b"z"})
            (alice.home / "large").write_bytes(os.urandom(9 * MIB))
            link, _ = link_of(giver, tool)
            make(target / "copy", {"old": b"old"})
            expect(fetch(taker, link, target / "copy", "--force", "--delete"), 1, "cannot store 2 symbolic links: a, lib/b; deleted 1")
            expect(fetch(taker, link, target / "part", "--only", "lib"), 1, "cannot store 1 symbolic link: lib/b")
            check(taker.json("GET", "/v1/files")["files"][0]["state"] == "complete", "the files are not served")
            for _ in range(2):
                process, code = alice.host("send", "tool", "large", "--via", giver.address)
                bob.run("receive", code, "--yes", "-o", target / "in", "--via", giver.address, code=1, text="cannot store 2 symbolic links: a, lib/b")
                alice.ends(process, 1)
            files = sorted(str(path.relative_to(target)) for path in target.rglob("*") if not path.is_dir())
            check(files == ["copy/lib/z", "in/large", "in/tool/lib/z", "part/lib/z"], str(files))
            check(filecmp.cmp(alice.home / "large", target / "in/large", shallow=False), "the other item differs")

    if not shutil.which("mount.exfat-fuse", path="/sbin:/usr/sbin:/bin"):
        return "SKIPPED: needs exfat-fuse"
    return with_disk(test, kind="exfat", host="60m")


def enter_namespace():
    wrap = ["unshare", "--mount", "--propagation", "private"]
    if "GN_DISKS_WRAPPED" in os.environ or subprocess.run([*wrap, "true"], capture_output=True, check=False).returncode:
        return
    os.environ["GN_DISKS_WRAPPED"] = "1"
    os.execvp(wrap[0], [*wrap, sys.executable, *sys.argv])


if __name__ == "__main__":
    enter_namespace()
    main(a_file_that_a_disk_has_lost_is_not_announced_as_verified, small_files_that_a_disk_has_lost_come_again, a_download_waits_for_its_disk,
         a_download_that_crashed_before_its_first_byte_waits_for_its_disk,
         a_file_system_without_links_and_modes_will_do, a_name_that_a_disk_cannot_have_is_named,
         a_disk_that_numbers_its_files_anew_is_served_again, a_disk_without_links_gets_every_file_and_the_commands_fail,
         a_disk_that_does_not_tell_its_free_room_will_do, names_of_any_bytes_arrive_as_they_were, no_link_leads_a_fetch_out_of_its_folder,
         the_refusal_of_a_link_names_its_cause, modes_and_holes_are_kept, who_may_read_a_file_of_a_folder_is_kept)
