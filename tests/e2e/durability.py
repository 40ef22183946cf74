#!/usr/bin/env python3
"""durability.py - a reported success is on disk, even if the file system ignores syncfs."""
import os
import pathlib
from typing import Any, Optional

from libdays import preloaded
from libswarm import Swarm, check, extended, main, run, wait_for

FUSE, EXT4 = 0x65735546, 0xEF53
FILES = 100
# Every file system has the type TYPE. fsync only appends the inode's number to the file LOG.
RECORDING_DISK = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
static int describe(const char *name, int fd, long *type)
{
    int result = ((int (*)(int, void *))dlsym(RTLD_NEXT, name))(fd, type);
    *type = TYPE;
    return result;
}
int fstatfs(int fd, long *out) { return describe("fstatfs", fd, out); }
int fstatfs64(int fd, long *out) { return describe("fstatfs64", fd, out); }
int syncfs(int fd) { return 0; }
int fsync(int fd)
{
    struct stat64 st;
    int log = open(LOG, O_WRONLY | O_CREAT | O_APPEND, 0600);
    fstat64(fd, &st);
    dprintf(log, "%llu\n", (unsigned long long)st.st_ino);
    return close(log);
}
"""


def count_unsynced_paths(file_system: int) -> Optional[dict[str, int]]:
    """Returns the number of files and directories that each operation has written without an fsync."""
    def output(directory: Any, *args: Any) -> str:
        done = run("--data-dir", *map(str, (directory, *args)), env=env, stdin=b"passphrase\n")
        check(done.returncode == 0, f"{args[0]}: {done.stderr!r}")
        return done.stdout.decode().strip()

    def count(root: pathlib.Path) -> int:
        synced = set(map(int, log.read_text().split()))
        log.write_text("")
        paths = [path for path in (root, *root.rglob("*")) if ".ghostnet" not in path.parts]
        check(len(paths) > FILES, f"{root} is incomplete")
        return sum(path.stat().st_ino not in synced for path in paths)

    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        log, source, counts = top / "syncs", top / "source", {}
        env, _ = preloaded(swarm.dir, f'#define TYPE {file_system}\n#define LOG "{log}"{RECORDING_DISK}')
        if not env:
            return None
        sender, receiver = swarm.start(2, env=env)
        (source / "a/b").mkdir(parents=True)
        for i in range(FILES):
            (source / f"a/b/{i}").write_bytes(os.urandom(100 if i else 200_000))
        link = output(sender.dir, "share", "-q", source)
        for name in "download", "reuse":
            output(receiver.dir, "fetch", link, "-o", top / name)
            counts[name] = count(top / name)

        output(sender.dir, "share", "--copy", source)
        output(sender.dir, "backup", top / "backup", "--passphrase-file", "/dev/stdin")
        output(top / "restored", "restore", top / "backup", "--passphrase-file", "/dev/stdin")
        counts["restore"] = count(top / "restored/blobs")

        output(sender.dir, "folder", "add", source)
        output(receiver.dir, "folder", "join", output(sender.dir, "folder", "invite", source), top / "synced")
        wait_for("the synced files", lambda: len(list(top.glob("synced/a/b/*"))) == FILES, 30)
        receiver.stop()
        counts["folder"] = count(top / "synced")
        return counts


def each_written_file_is_synced_on_a_fuse_disk() -> Optional[str]:
    counts = count_unsynced_paths(FUSE)
    if counts is None:
        return "SKIPPED: no library can be preloaded"
    check(not any(counts.values()), f"paths without a sync: {counts}")
    return None


@extended
def small_files_are_synced_together_on_ext4() -> Optional[str]:
    counts = count_unsynced_paths(EXT4)
    if counts is None:
        return "SKIPPED: no library can be preloaded"
    del counts["folder"]  # The size of a folder's batches depends on the timing.
    check(min(counts.values()) > FILES / 2, f"paths without their own sync: {counts}")
    return None


if __name__ == "__main__":
    main(each_written_file_is_synced_on_a_fuse_disk, small_files_are_synced_together_on_ext4)
