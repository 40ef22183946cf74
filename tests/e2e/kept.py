"""What a node keeps on its disk: room for fetched files, pins, what nobody else has, damaged bytes."""
import json
import os
import random
import threading
import time

from libswarm import Swarm, check, extended, main, wait_for

MB = 1000000
BYTES = {"Content-Type": "application/octet-stream"}


def write(path, size, seed):
    with open(path, "wb") as f:
        f.write(random.Random(seed).randbytes(size))


def share(node, path):
    done = node.cli("share", "--json", path)
    check(done.returncode == 0, f"share: {done.stderr}")
    return json.loads(done.stdout)


def fetch(node, link, path=None):
    """Gives the transfer as it ended."""
    number = node.json("POST", "/v1/transfers", {"link": link, **({"path": path} if path else {})})["id"]
    wait_for("the transfer", lambda: node.json("GET", f"/v1/transfers/{number}")["state"] in ("done", "failed"), 60)
    return node.json("GET", f"/v1/transfers/{number}")


def files(node):
    return {f["root"]: f for f in node.json("GET", "/v1/files")["files"]}


def a_folder_tells_what_others_got_of_its_files():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        folder = os.path.join(swarm.dir, "album")
        os.mkdir(folder)
        for name in ("one", "two", "one again"):
            write(os.path.join(folder, name), 300000, name[:3])
        shared = share(giver, folder)
        check(fetch(taker, shared["link"], os.path.join(swarm.dir, "copy"))["state"] == "done", "it was not fetched")
        sent = wait_for("the sum", lambda: max(files(giver)[shared["root"]]["served"], 600000) - 600000, 10) + 600000
        check(600000 < sent < 700000, f"{sent} bytes of 600,000 and a list")


def three_kept(swarm, giver, taker):
    """Files of 1 MB that taker has fetched into its own folder, the oldest first."""
    out = []
    for i in range(3):
        path = os.path.join(swarm.dir, f"file{i}")
        write(path, MB, i)
        out.append(share(giver, path))
        check(fetch(taker, out[-1]["link"])["state"] == "done", "it was not fetched")
        time.sleep(1.1)  # ages are seconds
    return out


def clean(node, **request):
    answer = node.json("POST", "/v1/storage/clean", request)
    return [f["root"] for f in answer["removed"]], [f["root"] for f in answer["only_here"]], answer["enough"]


def the_longest_unused_goes_first_and_what_is_pinned_or_alone_stays():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        first, second, third = (f["root"] for f in three_kept(swarm, giver, taker))
        check(clean(taker, keep="2500kB", dry_run=True) == ([first], [], True), "not the oldest one")
        check(len(files(taker)) == 3, "a dry run has removed something")
        check(taker.cli("files", "--pin", first).returncode == 0, "it was not pinned")
        check(clean(taker, keep="2500kB", dry_run=True) == ([second], [], True), "the pinned one")
        giver.json("DELETE", f"/v1/files/{second}", expect=(204,))
        removed, alone, enough = clean(taker, keep="0")
        check(removed == [third] and alone == [second] and not enough, f"{removed} {alone} {enough}")
        wait_for("it to go", lambda: third not in files(taker))
        check(set(files(taker)) == {first, second}, "others have gone, too")
        done = taker.cli("files", "--gc", "--down-to", "0", "--force")
        check(done.returncode == 0 and "removed" in str(done.stdout), f"{done}")
        wait_for("it to go", lambda: set(files(taker)) == {first})
        taker.stop()
        taker.forget()
        taker.start().wait_ready()
        check(files(taker)[first]["pinned"], "the pin was forgotten")


@extended
def two_that_clean_at_once_leave_a_copy_of_each_file():
    with Swarm() as swarm:
        giver, *takers = swarm.start(3)
        shared = []
        for i in range(40):
            path = os.path.join(swarm.dir, f"file{i}")
            write(path, 20000, i)
            shared.append(share(giver, path))
            for taker in takers:
                taker.json("POST", "/v1/transfers", {"link": shared[-1]["link"]})
        for taker in takers:
            wait_for("the transfers", lambda: all_ended(taker) and len(files(taker)) == len(shared), 30)
        for f in shared:
            giver.json("DELETE", f"/v1/files/{f['root']}", expect=(204,))
        answers = {}
        threads = [threading.Thread(target=lambda t=t: answers.update({t: clean(t, keep="0")})) for t in takers]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        gone = [set(answers[t][0]) for t in takers]
        check(gone[0] | gone[1], f"each waits for the other: {answers}")
        check(not gone[0] & gone[1], f"{len(gone[0] & gone[1])} of {len(shared)} files are nowhere")
        for taker, removed in zip(takers, gone):
            wait_for("them to go", lambda: len(files(taker)) == len(shared) - len(removed))


def fetched_files_keep_to_their_limit():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        taker.json("POST", "/v1/limits", {"name": "fetched", "value": "2500kB"})
        three_kept(swarm, giver, taker)
        wait_for("room to be made", lambda: sum(f["size"] for f in files(taker).values()) <= 2.5 * MB)
        check(len(files(taker)) == 2, "too much has gone")
        path = os.path.join(swarm.dir, "large")
        write(path, 3 * MB, 9)
        large = share(giver, path)["link"]
        ended = fetch(taker, large)
        check(ended["state"] == "failed" and ended["error"]["code"] == "QUOTA", f"{ended}")
        check(fetch(taker, large, os.path.join(swarm.dir, "mine"))["state"] == "done", "a path of one's own has no limit")
        kept = sum(os.stat(os.path.join(taker.dir, "blobs", f)).st_blocks * 512
                   for f in os.listdir(os.path.join(taker.dir, "blobs")) if f.endswith(".data"))
        check(kept <= 2.6 * MB, f"{kept} bytes are on the disk")
        return f"asked 2.5 MB, measured {kept / MB:.2f}"


def uploaded_files_keep_to_their_limit():
    with Swarm() as swarm:
        (node,) = swarm.start(1)
        node.json("POST", "/v1/limits", {"name": "uploaded", "value": "1MB"})
        status, _, answer = node.ask("POST", "/v1/files?name=one", b"1" * 600000, BYTES)
        check(status == 201, f"{status} {answer}")
        status, _, answer = node.ask("POST", "/v1/files?name=two", b"2" * 600000, BYTES)
        check(json.loads(answer)["code"] == "QUOTA", f"{status} {answer}")
        check(len(files(node)) == 1, "half a file was kept")
        return f"asked 1 MB, measured {sum(f['size'] for f in files(node).values()) / MB:.2f}"


def rot(path):
    """Another byte in the middle, and nothing else to see."""
    before = os.stat(path)
    with open(path, "r+b") as f:
        f.seek(before.st_size // 2)
        byte = f.read(1)
        f.seek(before.st_size // 2)
        f.write(bytes([byte[0] ^ 1]))
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


@extended
def damaged_files_are_found_and_fetched_again():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        single, folder = os.path.join(swarm.dir, "single"), os.path.join(swarm.dir, "folder")
        os.mkdir(folder)
        write(single, MB, 1)
        for i in range(3):
            write(os.path.join(folder, str(i)), 200000, i + 5)
        mine, album = os.path.join(swarm.dir, "mine"), os.path.join(swarm.dir, "album")
        check(fetch(taker, share(giver, single)["link"], mine)["state"] == "done", "it was not fetched")
        check(fetch(taker, share(giver, folder)["link"], album)["state"] == "done", "it was not fetched")
        check("0 damaged" in str(taker.cli("files", "--check").stderr), "sound files are called damaged")
        rot(mine)
        rot(os.path.join(album, "1"))
        done = taker.cli("files", "--check")
        check(done.returncode == 1 and "2 damaged" in str(done.stderr) and mine in str(done.stdout), f"{done}")


def damaged_files_are_mended():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        single, mine = os.path.join(swarm.dir, "single"), os.path.join(swarm.dir, "mine")
        write(single, MB, 1)
        check(fetch(taker, share(giver, single)["link"], mine)["state"] == "done", "it was not fetched")
        rot(mine)
        done = taker.cli("files", "--check", "--repair")
        check(done.returncode == 0 and "1 damaged" in str(done.stderr), f"{done}")
        wait_for("the right bytes", lambda: open(mine, "rb").read() == open(single, "rb").read(), 30)


def all_ended(node):
    return all(t["state"] in ("done", "failed") for t in node.json("GET", "/v1/transfers")["transfers"])


@extended
def mending_a_folder_undoes_no_edit():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        folder, album = os.path.join(swarm.dir, "folder"), os.path.join(swarm.dir, "album")
        os.mkdir(folder)
        for name in ("0", "1", "2"):
            write(os.path.join(folder, name), 200000, name)
        check(fetch(taker, share(giver, folder)["link"], album)["state"] == "done", "it was not fetched")
        with open(os.path.join(album, "0"), "ab") as f:
            f.write(b"a line of mine")
        rot(os.path.join(album, "1"))
        done = taker.cli("files", "--check", "--repair")
        check(done.returncode == 0 and "1 damaged" in str(done.stderr), f"{done}")
        wait_for("the transfer", lambda: all_ended(taker), 30)
        with open(os.path.join(folder, "1"), "rb") as good, open(os.path.join(album, "1"), "rb") as mended:
            check(good.read() == mended.read(), "the damaged file is as it was")
        with open(os.path.join(album, "0"), "rb") as edited:
            check(edited.read().endswith(b"a line of mine"), "an edit is lost")


@extended
def a_mended_upload_does_not_go_to_make_room():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        status, _, answer = giver.ask("POST", "/v1/files?name=one", random.Random(1).randbytes(MB), BYTES)
        check(status == 201, f"{status} {answer}")
        upload = json.loads(answer)
        kept, copy = os.path.join(giver.dir, "blobs", upload["root"] + ".data"), os.path.join(swarm.dir, "copy")
        check(fetch(taker, upload["link"], copy)["state"] == "done", "it was not fetched")
        rot(kept)
        done = giver.cli("files", "--check", "--repair")
        check(done.returncode == 0, f"{done}")
        wait_for("the transfer", lambda: all_ended(giver), 30)
        with open(kept, "rb") as mended, open(copy, "rb") as good:
            check(mended.read() == good.read(), "it was not mended")
        check(clean(giver, keep="0", force=True) == ([], [], True), "what the user has uploaded would go")


if __name__ == "__main__":
    main(a_folder_tells_what_others_got_of_its_files,
         the_longest_unused_goes_first_and_what_is_pinned_or_alone_stays,
         two_that_clean_at_once_leave_a_copy_of_each_file, fetched_files_keep_to_their_limit,
         uploaded_files_keep_to_their_limit, damaged_files_are_found_and_fetched_again, damaged_files_are_mended,
         mending_a_folder_undoes_no_edit, a_mended_upload_does_not_go_to_make_room)
