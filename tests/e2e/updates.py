"""Folders spread among their downloaders, an update costs only its changes, and the newest request for a path wins."""
import os
import pathlib
import random
import re
import shutil

from libswarm import check, extended, main, wait_for
from releases import differences, expect, make, nodes, post, share
from restricted import is_refused

KIB, MIB = 1 << 10, 1 << 20


def noise(size, seed=0):
    return random.Random(seed).randbytes(size)


def changed(data, *offsets):
    data = bytearray(data)
    for offset in offsets:
        data[offset] ^= 1
    return bytes(data)


def served(node):
    return float(re.search(r'ghostnet_file_bytes_total\{direction="out"\} (\S+)', node.ask("GET", "/metrics")[2].decode())[1])


def cost(publisher, node, link, *options):
    before = served(publisher)
    expect(node.cli("fetch", link, *options))
    return served(publisher) - before


def start(node, link, path, **options):
    return node.json("POST", "/v1/transfers", {"link": link, "path": str(path), **options})["id"]


def transfer(node, number):
    return node.json("GET", f"/v1/transfers/{number}")


def outcome(node, number):
    wait_for("the end of the transfer", lambda: transfer(node, number)["state"] in ("done", "failed", "cancelled"), 60)
    return transfer(node, number)["state"]


def start_slowly(publisher, node, link, path, have=1, **options):
    expect(publisher.cli("limits", "up=500kB"))
    number = start(node, link, path, **options)
    wait_for("a part of the download", lambda: transfer(node, number)["have"] >= have, 30)
    return number


def speed_up(publisher):
    expect(publisher.cli("limits", "up=1GB"))


def crash(node):
    node.process.kill()
    node.process.wait()


def downloaders_of_a_folder_serve_each_other():
    with nodes(5) as (top, publisher, *others):
        link = share(publisher, top / "v1", {"large": noise(3 * MIB)} | {f"small{i}": noise(40 * KIB, i) for i in range(128)})
        expect(publisher.cli("limits", "up=2MB"))
        for node, number in [(node, start(node, link, top / node.id)) for node in others]:
            check(outcome(node, number) == "done" and not differences(top / "v1", top / node.id), "a copy is wrong")
        check(served(publisher) < 2.5 * 8 * MIB, f"the publisher has sent {served(publisher)} bytes")


def downloaders_of_a_small_file_serve_each_other():
    with nodes(5) as (top, publisher, *others):
        link = expect(publisher.cli("share", make(top / "source", {"a": noise(3 * MIB)}) / "a"))
        expect(publisher.cli("limits", "up=1MB"))
        for node, number in [(node, start(node, link, top / node.id)) for node in others]:
            check(outcome(node, number) == "done" and (top / node.id).read_bytes() == noise(3 * MIB), "a copy is wrong")
        check(served(publisher) < 3 * 3 * MIB, f"the publisher has sent {served(publisher)} bytes")


def an_update_downloads_only_the_changed_blocks():
    old = {"model": noise(9 * MIB), "d/grows": noise(MIB, 1), "shrinks": noise(MIB, 2), "same": noise(60 * KIB, 3)}
    new = old | {"model": changed(old["model"], 20 * KIB, 200 * KIB, -1), "d/grows": old["d/grows"] + b"!", "shrinks": old["shrinks"][:-5]}
    with nodes(2) as (top, publisher, node):
        link = share(publisher, top / "v2", new)
        (top / "current").symlink_to(make(top / "v1", old))
        for target, *options in (top / "beside", "--reuse", f"{top}/current/"), (top / "v1", "--force"):
            check((top / "v1/model").read_bytes() == old["model"], "the older version was modified")
            sent = cost(publisher, node, link, "-o", target, *options)
            check(sent < 9 * 16 * KIB and not differences(top / "v2", target), f"{options} cost {sent} bytes")
            expect(node.cli("files", "--unshare", link[6:58]))
        token = pathlib.Path(node.dir, "api.token").read_text().strip()
        check("Unix socket" in post(node, token, "/v1/transfers", {"link": link, "reuse": str(top)})["detail"], "TCP may reuse a folder")


def any_remaining_copy_of_a_file_is_reused():
    common = {f"lib{i}": noise(40 * KIB * i, i) for i in range(1, 4)}
    with nodes(2) as (top, publisher, node):
        links = [share(publisher, top / f"v{i}", common | {"version": bytes([i])}) for i in range(3)]
        for i in 0, 1:
            expect(node.cli("fetch", links[i], "-o", top / f"copy{i}"))
        shutil.rmtree(top / "copy0")
        check(cost(publisher, node, links[2], "-o", top / "copy2") < KIB, "unchanged files were downloaded")
        check(not differences(top / "v2", top / "copy2"), "the copy is wrong")
        expect(node.cli("fetch", links[0], "-o", top / "copy0"))
        wait_for("three complete folders", lambda: [f["state"] for f in node.json("GET", "/v1/files")["files"]] == ["complete"] * 3)


def private_bytes_are_served_only_after_a_provider_of_the_folder_has_sent_them():
    secret = noise(200 * KIB)
    with nodes(4) as (top, owner, publisher, mirror, guest):
        expect(mirror.cli("fetch", expect(owner.cli("share", make(top / "private", {"a": secret}), "--to", mirror.id)), "-o", top / "got"))
        make(top / "synced", {".ghostnet": None, "sub/a": secret})
        for i, folder in enumerate(["got", "synced/sub"]):
            link = share(publisher, top / f"near{i}", {"a": changed(secret, i)})
            check(cost(publisher, mirror, link, "-o", top / f"out{i}", "--reuse", top / folder) > len(secret), f"{folder} was reused")

        file = expect(publisher.cli("share", make(top / "open", {"a": secret, "b": b"b"}) / "a"))
        expect(publisher.cli("files", "--unshare", file[6:58]))
        link = expect(publisher.cli("share", top / "open"))
        (top / "open/a").rename(top / "withheld")
        number = start(mirror, f"{link}&peer={owner.address}", top / "mirror")
        wait_for("the other file", (top / "mirror/b").exists)
        check(is_refused(guest, mirror, file) and served(owner) < 2 * len(secret), "a manifest alone has exposed a restricted file")
        (top / "withheld").rename(top / "open/a")
        check(outcome(mirror, number) == "done" and not is_refused(guest, mirror, file), "the mirror does not serve the whole folder")


def files_of_incomplete_restricted_downloads_are_not_reused():
    secrets = {"selected": noise(80 * KIB, 1), "cancelled": noise(80 * KIB, 2)}
    with nodes(2) as (top, publisher, node):
        links = {name: expect(publisher.cli("share", make(top / "private" / name, {"a": data, "z": name.encode()}), "--to", node.id))
                 for name, data in secrets.items()}
        expect(node.cli("fetch", links["selected"], "--only", "a", "-o", top / "got"))
        shutil.copytree(top / "got", top / "selected")
        (top / "private/cancelled/z").unlink()
        number = start(node, links["cancelled"], top / "cancelled")
        wait_for("the first file", lambda: (top / "cancelled/a").exists() and transfer(node, number)["have"] >= 80 * KIB, 30)
        reused = []

        def update(name, offset, *options):
            link = share(publisher, top / f"near{offset}", {"a": changed(secrets[name], offset)})
            if cost(publisher, node, link, "-o", *options) < 80 * KIB:
                reused.append(offset)
        update("cancelled", 0, top / "open", "--reuse", top / "cancelled")
        expect(node.cli("files", "--cancel", links["cancelled"][6:58]))
        node.stop()
        node.start().wait_ready()
        update("cancelled", 1, top / "cancelled", "--force")
        update("selected", 2, top / "selected", "--force")
        update("cancelled", 3, top / "open", "--force")
        check(reused == [3], f"only update 3 replaces an unrestricted file, but {reused} have reused blocks")


def an_exact_update_unshares_the_version_that_it_replaces():
    with nodes(2) as (top, publisher, node):
        links = [share(publisher, top / f"v{i}", {"same": b"same", "version": bytes([i])}) for i in range(3)]
        for i, target in (0, "kept"), (0, "app"), (1, "app"), (2, "app"), (1, "app"):
            expect(node.cli("fetch", links[i], "-o", top / target, "--force", "--delete"))
        wait_for("two versions", lambda: {f["root"] for f in node.json("GET", "/v1/files")["files"]} == {link[6:58] for link in links[:2]})
        expect(publisher.cli("files", "--unshare", links[1][6:58]))
        expect(publisher.cli("fetch", f"{links[1]}&peer={node.address}", "-o", top / "back"))
        check(not differences(top / "v1", top / "back"), "the current version is not served")


def an_exact_update_clears_the_obstacles_that_appear_while_it_runs():
    with nodes(2) as (top, publisher, node):
        for i, obstacle in enumerate(["directory", "link"]):
            source, app = top / f"v{i}", top / obstacle
            link = share(publisher, source, {"d/early": b"e", "late": noise(80 * KIB, i)})
            (source / "late").rename(top / "withheld")
            number = start(node, link, app, overwrite=True, delete=True)
            wait_for("the first file", (app / "d/early").exists)
            if obstacle == "directory":
                make(app, {"late/old": b"o"})
            else:
                (app / "d").symlink_to((app / "d").rename(app / "old").name)
            (top / "withheld").rename(source / "late")
            check(outcome(node, number) == "done", f"a new {obstacle} has ended the update: {transfer(node, number)}")
            check(not differences(source, app), differences(source, app))


@extended
def a_kill_during_an_update_leaves_every_file_whole():
    old = {"large": noise(6 * MIB), "small": noise(MIB, 1)}
    new = {"large": old["large"][:3 * MIB] + noise(3 * MIB, 2), "small": changed(old["small"], 0)}
    with nodes(2) as (top, publisher, node):
        number = start_slowly(publisher, node, share(publisher, top / "v2", new), make(top / "app", old), 3 * MIB, overwrite=True)
        crash(node)
        check(all((top / "app" / name).read_bytes() in (old[name], new[name]) for name in old), "a file is half updated")
        node.start().wait_ready()
        speed_up(publisher)
        check(outcome(node, number) == "done" and not differences(top / "v2", top / "app"), "the update did not resume")


def a_newer_version_replaces_a_running_download_but_other_folders_merge():
    with nodes(2) as (top, publisher, node):
        one, two = (share(publisher, top / f"v{i}", {"large": noise(5 * MIB), "version": noise(MIB, i)}) for i in (1, 2))
        older = start_slowly(publisher, node, one, top / "app", overwrite=True)
        expect(node.cli("fetch", share(node, top / "extra", {"notes": b"n"}), "-o", top / "app", "--force"))
        check(transfer(node, older)["state"] == "fetching", "a merge has ended another download")
        newer = start(node, two, top / "app", overwrite=True)
        check(outcome(node, older) == "cancelled", "the older download continued")
        speed_up(publisher)
        check(outcome(node, newer) == "done", "the newer download failed")
        (top / "app/notes").unlink()
        check(not differences(top / "v2", top / "app"), differences(top / "v2", top / "app"))


@extended
def waiting_downloads_respect_newer_versions_and_their_disk_after_a_restart():
    with nodes(2) as (top, publisher, node):
        folder = share(publisher, top / "v1", {"a": b"1", "old": b"o"})
        file = expect(publisher.cli("share", top / "v1/a"))
        other = share(publisher, top / "other", {"large": noise(MIB)})
        publisher.stop()
        (top / "disk").mkdir()
        on_disk = start(node, other, top / "disk/new/other", reuse=str(top / "other"))
        of_folder, of_file = start(node, folder, top / "app", overwrite=True), start(node, file, top / "app/a", overwrite=True)
        expect(node.cli("fetch", share(node, top / "v2", {"a": b"2"}), "-o", top / "app", "--force"))
        check(outcome(node, of_file) == "cancelled", "the download of the older file continues")
        crash(node)
        (top / "disk").rename(top / "unmounted")
        (top / "disk").mkdir()
        publisher.start().wait_ready()
        node.start().wait_ready()
        expect(node.cli("connect", publisher.address))
        check(outcome(node, of_folder) == "failed" and not differences(top / "v2", top / "app"), "the older folder was written")
        wait_for("the wait for the disk", lambda: "not mounted" in (transfer(node, on_disk)["detail"] or ""), 30)
        (top / "unmounted").rename(top / "disk")  # This fails unless the mount point is empty.
        check(outcome(node, on_disk) == "done" and served(publisher) < KIB, "the restart has lost the folder to reuse")


def a_repeated_request_takes_over_in_a_replaced_folder():
    with nodes(2) as (top, publisher, node):
        link = expect(publisher.cli("share", make(top / "source", {"a": noise(5 * MIB)}) / "a"))
        number = start_slowly(publisher, node, link, top / "work/a")
        (top / "work").rename(top / "trash")
        (top / "work").mkdir()
        check(start(node, link, top / "work/a") == number, "the transfer has lost its id")
        speed_up(publisher)
        check(outcome(node, number) == "done" and not differences(top / "source", top / "work"), "the file did not arrive")


@extended
def the_part_file_of_a_failed_download_is_listed_and_can_be_deleted():
    with nodes(2) as (top, publisher, node):
        link = expect(publisher.cli("share", make(top / "source", {"a": noise(5 * MIB)}) / "a"))
        for options in ["--cancel", link[6:58]], ["--gc"]:
            target = top / options[0] / "a"
            number = start_slowly(publisher, node, link, target)
            target.write_text("in the way")
            speed_up(publisher)
            check(outcome(node, number) == "failed", "a file was overwritten")
            if options == ["--gc"]:
                node.stop()
                node.start().wait_ready()
            wait_for("the listing", lambda: " failed " in expect(node.cli("files")))
            expect(node.cli("files", "--gc", "--dry-run"))
            check(len(os.listdir(target.parent)) == 2, "the part file is missing")
            expect(node.cli("files", *options))
            check(os.listdir(target.parent) == [target.name] and not expect(node.cli("files")), "the part file remains")


if __name__ == "__main__":
    main(downloaders_of_a_folder_serve_each_other, an_update_downloads_only_the_changed_blocks, any_remaining_copy_of_a_file_is_reused,
         private_bytes_are_served_only_after_a_provider_of_the_folder_has_sent_them, a_kill_during_an_update_leaves_every_file_whole,
         a_newer_version_replaces_a_running_download_but_other_folders_merge,
         files_of_incomplete_restricted_downloads_are_not_reused, an_exact_update_unshares_the_version_that_it_replaces,
         an_exact_update_clears_the_obstacles_that_appear_while_it_runs, downloaders_of_a_small_file_serve_each_other,
         waiting_downloads_respect_newer_versions_and_their_disk_after_a_restart, a_repeated_request_takes_over_in_a_replaced_folder,
         the_part_file_of_a_failed_download_is_listed_and_can_be_deleted)
