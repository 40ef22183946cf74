#!/usr/bin/env python3
"""durability.py - a reported success is on disk, even if a sync is slow or the file system ignores syncfs."""
import json
import os
import pathlib
import select
import time
from typing import Any, Optional

from libdays import preloaded
from libredis import OK, QUEUED, encode
from libswarm import Swarm, Unix, check, extended, main, run, wait_for
from releases import expect, make, share
from stalls import redis, start

FUSE, EXT4 = 0x65735546, 0xEF53
FILES = 100
# Every file system has the type TYPE. fsync only appends the inode's number to the file LOG. renameat appends the negated number.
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
int renameat(int from, const char *old, int to, const char *name)
{
    struct stat64 st;
    int log = open(LOG, O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (fstatat64(from, old, &st, AT_SYMLINK_NOFOLLOW) == 0)
        dprintf(log, "-%llu\n", (unsigned long long)st.st_ino);
    close(log);
    return ((int (*)(int, const char *, int, const char *))dlsym(RTLD_NEXT, "renameat"))(from, old, to, name);
}
"""
# A sync waits while the file FLAG exists, and then returns RESULT.
STALLING_DISK = """
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>
int fdatasync(int fd)
{
    int result = 0;
    for (; access(FLAG, F_OK) == 0; usleep(5000), result = RESULT)
        close(creat(FLAG ".reached", 0600));
    errno = EIO;
    return result;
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


def a_replacement_is_synced_before_its_rename_on_a_fuse_disk() -> Optional[str]:
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        env, why = preloaded(swarm.dir, f'#define TYPE {FUSE}\n#define LOG "{top}/syncs"{RECORDING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        sender, receiver = swarm.start(2, env=env)
        link = share(sender, top / "new", {"small": b"s", "medium": os.urandom(200_000), "staged/file": b"f"})
        for name in "download", "reuse":
            live = make(top / name, {"small": b"old", "medium": b"old", "staged": b"old"})
            (top / "syncs").write_text("")
            expect(receiver.cli("fetch", link, "-o", live, "--force", "--delete"))
            calls = list(map(int, (top / "syncs").read_text().split()))
            for path in live.iterdir():
                inode = path.stat().st_ino
                renamed = len(calls) - calls[::-1].index(-inode)
                check(inode in calls[:renamed], f"{path} was renamed before its sync")
                check(live.stat().st_ino in calls[renamed:], f"the rename of {path} was not synced")
    return None


@extended
def small_files_are_synced_together_on_ext4() -> Optional[str]:
    counts = count_unsynced_paths(EXT4)
    if counts is None:
        return "SKIPPED: no library can be preloaded"
    del counts["folder"]  # The size of a folder's batches depends on the timing.
    check(min(counts.values()) > FILES / 2, f"paths without their own sync: {counts}")
    return None


def request(node: Any, method: str, path: str, body: Optional[str] = None, headers: Optional[dict[str, str]] = None) -> Any:
    """Sends a request, lets the node read it, and returns its connection."""
    connection = Unix(f"{node.dir}/api.sock", 30)
    connection.request(method, f"/v1/kv/{path}", body, headers or {})
    for _ in range(3):
        node.json("GET", "/v1/node")
    return connection


def check_retried_deletion(space: str, sync_fails: bool) -> Optional[str]:
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "stalled")
        env, why = preloaded(swarm.dir, f'#define RESULT {-sync_fails}\n#define FLAG "{flag}"{STALLING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        node = start(swarm, env)
        for key in "key", "other":
            check(node.ask("PUT", f"/v1/kv/{space}/{key}", b"v")[0] < 300, "a write has failed")
        watcher = redis(node)
        check(watcher.pipeline("WATCH key", "MULTI", "PING") == [OK, OK, QUEUED], "the transaction has not started")
        flag.touch()
        abandoned = request(node, "DELETE", f"{space}/key")
        wait_for("the sync", flag.with_suffix(".reached").exists)
        abandoned.close()
        waiting = [(404, request(node, "DELETE", f"{space}/key"))]
        if space == "own":
            waiting += [(404, request(node, "GET", "own/key")), (200, request(node, "GET", "own"))]
        else:
            watcher.socket.sendall(encode("EXEC"))
            batch = json.dumps({"operations": [{"key": "key", "value": "v", "if_version": 1}]})
            waiting += [(412, request(node, "PUT", "app/key", "v", {"If-Match": "*"})),
                        (412, request(node, "POST", "app", batch, {"Content-Type": "application/json"}))]
        check(node.ask("GET", f"/v1/kv/{space}/other")[0] == 200 and
              node.ask("PUT", f"/v1/kv/{space}/other", b"v", {"If-None-Match": "*"})[0] == 412, "another key is affected")
        early = [s.recv(999) for s in select.select([watcher.socket, *(c.sock for _, c in waiting)], [], [], 0)[0]]
        check(not early, f"responses have preceded the sync: {early}")
        flag.unlink()
        for expected, connection in waiting:
            status = connection.getresponse().status
            check(status >= 500 if sync_fails else status == expected, f"got {status} for the request that expects {expected}")
    return None


def responses_about_a_pending_deletion_wait_for_its_sync() -> Optional[str]:
    return check_retried_deletion("app", False) or check_retried_deletion("own", False)


@extended
def responses_about_a_pending_deletion_fail_with_its_sync() -> Optional[str]:
    return check_retried_deletion("app", True) or check_retried_deletion("own", True)


@extended
def a_node_stops_while_a_listing_waits_for_the_disk() -> Optional[str]:
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "stalled")
        env, why = preloaded(swarm.dir, f'#define RESULT 0\n#define FLAG "{flag}"{STALLING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        node = start(swarm, env)
        check(node.ask("PUT", "/v1/kv/own/key", b"1")[0] < 300, "the write has failed")
        flag.touch()
        write = request(node, "PUT", "own/key", "2")
        wait_for("the sync", flag.with_suffix(".reached").exists)
        listing = request(node, "GET", "own")
        write.close()
        listing.close()
        node.process.terminate()
        time.sleep(1)  # The node closes its spaces meanwhile.
        flag.unlink()
        node.wait_end()
    return None


if __name__ == "__main__":
    main(a_replacement_is_synced_before_its_rename_on_a_fuse_disk,
         each_written_file_is_synced_on_a_fuse_disk, small_files_are_synced_together_on_ext4, a_node_stops_while_a_listing_waits_for_the_disk,
         responses_about_a_pending_deletion_wait_for_its_sync, responses_about_a_pending_deletion_fail_with_its_sync)
