"""Downloads and synced folders reuse data that has moved within a file, and do not transfer zeros."""
import os
import pathlib

import folders
from libdays import preloaded
from libswarm import Swarm, check, extended, main, wait_for
from releases import differences, expect, make, nodes, share
from updates import KIB, MIB, changed, cost, crash, noise, outcome, served, speed_up, start, start_slowly

# Each sequential read from a file of SIZE bytes creates the directory FLAG, and takes half a second until FLAG/fast exists.
SLOW_FILE = """
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
ssize_t read(int fd, void *buffer, size_t len)
{
    struct stat st;
    if (fstat(fd, &st) == 0 && st.st_size == SIZE && access(FLAG "/fast", F_OK) != 0) {
        mkdir(FLAG, 0700);
        usleep(500000);
    }
    return syscall(SYS_read, fd, buffer, len);
}
"""


def write_sparse(path: pathlib.Path, size: int, pieces: dict[int, bytes]) -> pathlib.Path:
    with path.open("wb") as file:
        file.truncate(size)
        for offset, data in pieces.items():
            os.pwrite(file.fileno(), data, offset)
    return path


def check_sparse_copy(source: pathlib.Path, copy: pathlib.Path) -> None:
    check(source.read_bytes() == copy.read_bytes(), f"{copy} is wrong")
    extra = (copy.stat().st_blocks - source.stat().st_blocks) * 512
    check(extra < MIB, f"{copy} occupies {extra} bytes more than its source")


def moved_data_is_reused_with_several_providers() -> None:
    old = {"grows": noise(8 * MIB), "shrinks": noise(MIB, 1), "rotates": noise(MIB, 2)}
    new = {"grows": noise(300_001, 3) + old["grows"], "shrinks": old["shrinks"][7:], "rotates": old["rotates"][9:] + bytes(9)}
    with nodes(3) as (top, publisher, mirror, node):
        expect(node.cli("fetch", share(publisher, top / "v1", old), "-o", top / "copy"))
        link = share(publisher, top / "v2", new)
        sent = cost(publisher, mirror, link, "-o", top / "mirror", "--reuse", top / "v1")
        check(sent < 450 * KIB and not differences(top / "v2", top / "mirror"), f"--reuse cost {sent} bytes")
        sent = cost(publisher, node, f"{link}&peer={mirror.address}", "-o", top / "copy", "--force") + served(mirror)
        check(sent < MIB and not differences(top / "v2", top / "copy"), f"--force cost {sent} bytes")


@extended
def data_is_reused_after_many_insertions() -> None:
    photos = [noise(2 * MIB, i) for i in range(14)]
    with nodes(2) as (top, publisher, node):
        expect(node.cli("fetch", share(publisher, top / "v1", {"a": b"".join(photos)}), "-o", top / "copy"))
        new = b"".join(noise(1_500_000, 20 + i) * (i < 8) + photo for i, photo in enumerate(photos))
        sent = cost(publisher, node, share(publisher, top / "v2", {"a": new}), "-o", top / "copy", "--force")
        check(sent < 15_000_000 and not differences(top / "v2", top / "copy"), f"12 MB of insertions cost {sent} bytes")


def own_edited_and_restricted_files_are_not_searched() -> None:
    data = {name: noise(200 * KIB, i) for i, name in enumerate(["own", "shared", "edited", "restricted"])}
    with nodes(2) as (top, publisher, node):
        share(node, top / "shared", {"a": data["shared"]})
        expect(node.cli("fetch", share(publisher, top / "v1", {"a": changed(data["edited"], 0)}), "-o", top / "edited"))
        private = expect(publisher.cli("share", make(top / "private", {"a": data["restricted"]}), "--to", node.id))
        expect(node.cli("fetch", private, "-o", top / "got"))
        for name, content in data.items():
            if name != "shared":
                (top / name).mkdir(exist_ok=True)
                (top / name / "a").write_bytes(content)
            link = share(publisher, top / f"guess-{name}", {"a": b"!" + content})
            check(cost(publisher, node, link, "-o", top / name, "--force") > len(content), f"the {name} file was searched")


def the_traffic_does_not_depend_on_the_last_bytes_of_an_own_file() -> None:
    with nodes(2) as (top, publisher, node):
        costs = []
        for i, rest in enumerate([b"!", b"!", noise(50 * KIB), noise(50 * KIB)]):
            known = noise(80 * KIB, i + 1)
            own = make(top / f"own{i}", {"a": known + bytes([i % 2]) + rest})
            costs.append(cost(publisher, node, share(publisher, top / f"guess{i}", {"a": known + b"\0"}), "-o", own, "--force"))
            check(not differences(top / f"guess{i}", own), "the copy is wrong")
        check(len(set(costs)) == 1 and costs[0] < KIB, f"the updates cost {costs} bytes")


def a_restricted_link_searches_a_restricted_file_only_with_reuse() -> None:
    secret = noise(200 * KIB)
    with nodes(2) as (top, publisher, node):
        links = [expect(publisher.cli("share", make(top / f"v{i}", {"a": b"!" * i + secret}), "--to", node.id)) for i in range(3)]
        expect(node.cli("fetch", links[0], "-o", top / "copy"))
        check(cost(publisher, node, links[1], "-o", top / "copy", "--force") > len(secret), "--force searched the file")
        check(cost(publisher, node, links[2], "-o", top / "next", "--reuse", top / "copy") < 50 * KIB, "--reuse did not search the file")


def a_small_download_does_not_hash_the_huge_file_that_it_replaces() -> str | None:
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        env, why = preloaded(swarm.dir, f'#define SIZE {MIB * MIB}\n#define FLAG "{top}/hashing"{SLOW_FILE}')
        if not env:
            return f"SKIPPED: {why}"
        publisher, node = swarm.start(2, env=env)
        link = share(publisher, top / "v2", {"a": noise(200 * KIB)})
        write_sparse(make(top / "copy", {"a": b""}) / "a", MIB * MIB, {0: b"boot"})
        expect(node.cli("fetch", link, "-o", top / "copy", "--force"))
        check(not differences(top / "v2", top / "copy"), "the copy is wrong")
        check(not (top / "hashing").exists(), "the replaced file was hashed")
    return None


def a_reader_does_not_wait_for_the_hash_of_the_replaced_file() -> str | None:
    with Swarm() as swarm:
        top, data = pathlib.Path(swarm.dir), noise(3 * MIB)
        env, why = preloaded(swarm.dir, f'#define SIZE {40 * MIB}\n#define FLAG "{top}/hashing"{SLOW_FILE}')
        if not env:
            return f"SKIPPED: {why}"
        publisher, node = swarm.start(2, env=env)
        link = expect(publisher.cli("share", make(top / "v2", {"a": data}) / "a"))
        start(node, link, write_sparse(top / "copy", 40 * MIB, {0: bytes(40 * MIB)}), overwrite=True)
        wait_for("the start of the hashing", (top / "hashing").exists, 30)
        check(node.ask("GET", f"/v1/files/{link[6:58]}")[2] == data, "the reader has received the wrong bytes")
    return None


def moved_data_is_reused_on_a_new_stream() -> str | None:
    with Swarm() as swarm:
        top, data = pathlib.Path(swarm.dir), noise(8 * MIB)
        env, why = preloaded(swarm.dir, f'#define SIZE {len(data)}\n#define FLAG "{top}/hashing"{SLOW_FILE}')
        if not env:
            return f"SKIPPED: {why}"
        publisher, node = swarm.start(1) + swarm.start(1, env=env)
        expect(node.cli("fetch", share(publisher, top / "v1", {"a": data}), "-o", top / "copy"))
        number = start(node, share(publisher, top / "v2", {"a": b"!" + data}), top / "copy", overwrite=True)
        wait_for("the start of the hashing", (top / "hashing").exists, 30)
        publisher.stop()
        publisher.options += ["--listen", publisher.listen]
        publisher.start().wait_ready()
        (top / "hashing/fast").touch()
        check(outcome(node, number) == "done" and not differences(top / "v2", top / "copy"), "the copy is wrong")
        check(served(publisher) < 200 * KIB, f"the update cost {served(publisher)} bytes")
    return None


def a_download_does_not_request_zeros() -> None:
    with nodes(3) as (top, publisher, node, third):
        image = write_sparse(top / "image", 40 * MIB + 5, {0: b"boot", 21 * MIB: noise(100 * KIB)})
        link = expect(publisher.cli("share", image))
        sent = cost(publisher, node, link, "-o", top / "copy")
        check(sent < 10 * MIB, f"the image cost {sent} bytes")
        check_sparse_copy(image, top / "copy")
        expect(publisher.cli("files", "--unshare", link[6:58]))
        expect(third.cli("fetch", f"{link}&peer={node.address}", "-o", top / "third"))
        check_sparse_copy(image, top / "third")


@extended
def a_resumed_download_clears_stale_bytes_where_zeros_belong() -> None:
    with nodes(2) as (top, publisher, node):
        image = write_sparse(top / "image", 17 * MIB, {0: noise(3 * MIB)})
        number = start_slowly(publisher, node, expect(publisher.cli("share", image)), top / "copy")
        crash(node)
        next(top.glob(".copy.*")).write_bytes(b"stale..." * (17 * MIB // 8))
        speed_up(publisher)
        node.start().wait_ready()
        check(outcome(node, number) == "done", "the download has failed")
        check_sparse_copy(image, top / "copy")


def a_synced_folder_reuses_moved_data_and_keeps_holes() -> None:
    with Swarm() as swarm:
        a, b = folders.start(swarm, "write")
        draft, data = pathlib.Path(f"{a.root}-draft"), noise(MIB)
        b.reach("synced")
        for name, offset, most in ("image", 3 * MIB, 1100 * KIB), ("image", 3 * MIB + 200_001, 100 * KIB), ("copy", 3 * MIB + 200_001, 1100 * KIB):
            before = b.status()["received_bytes"]
            write_sparse(draft, 13 * MIB, {offset: data}).rename(a.root / name)
            folders.settle(a, b)
            sent = b.status()["received_bytes"] - before
            check(sent < most, f"data at offset {offset} cost {sent} bytes")
            check_sparse_copy(a.root / name, b.root / name)


if __name__ == "__main__":
    main(moved_data_is_reused_with_several_providers, own_edited_and_restricted_files_are_not_searched, a_download_does_not_request_zeros,
         a_restricted_link_searches_a_restricted_file_only_with_reuse, a_small_download_does_not_hash_the_huge_file_that_it_replaces,
         a_resumed_download_clears_stale_bytes_where_zeros_belong, a_synced_folder_reuses_moved_data_and_keeps_holes,
         a_reader_does_not_wait_for_the_hash_of_the_replaced_file, moved_data_is_reused_on_a_new_stream,
         the_traffic_does_not_depend_on_the_last_bytes_of_an_own_file, data_is_reused_after_many_insertions)
