"""`share --since` makes an update small, and a missing, stalled or hostile patch only makes the update ordinary."""
import base64
import contextlib
import ctypes
import ctypes.util
import hashlib
import json
import os
import pathlib
import re
import resource
import signal
import struct
import subprocess
import time

from libswarm import PATIENCE, PROGRAM, SANITIZED, Node, Swarm, check, extended, main, wait_for
from releases import differences, expect, make, nodes, post
from updates import KIB, MIB, changed, noise, outcome, served, speed_up, start, transfer

FORCE = "--force", "--delete"


def edited(data, number):
    """Changes a byte in each leaf, so that an update without a patch downloads everything."""
    return changed(data, *range(number, len(data), 8 * KIB))


def version(number):
    files = {"large": noise(5 * MIB), "d/medium": noise(300 * KIB, 1), "d/caf\udce9": noise(20 * KIB, 2)}
    return {name: b"v" * number + edited(data, number) for name, data in files.items()} | {"same": noise(KIB), f"only{number}": b"new", "empty": b""}


def publish(node, path, since="", *options):
    return expect(node.cli("share", path, "--since", since, *options))


def publish_two(top, node, old=None, new=None):
    first = publish(node, make(top / "v1", old or version(1)))
    return first, publish(node, make(top / "v2", new or version(2)), first)


def update(node, link, source, target, *options):
    """Fetches the link, compares the result, and returns the transferred bytes."""
    done = json.loads(expect(node.cli("fetch", link, "-o", target, "--json", *options)))
    check(not differences(source, target), f"{target} differs from {source}")
    return done["transferred"]


def forget(node, link):
    expect(node.cli("files", "--unshare", link[6:58]))


def log_of(node):
    return pathlib.Path(node.dir + ".log").read_text(errors="replace")


def patches_of(node):
    found = []
    for path in pathlib.Path(node.dir, "blobs").glob("*.data"):
        with contextlib.suppress(FileNotFoundError):  # The node deletes files in the background.
            if path.read_bytes().startswith(b"GNPT"):
                found.append(path)
    return found


def base32(data):
    return base64.b32encode(data).decode().lower().rstrip("=")


def id_bytes(link):
    return base64.b32decode(link[6:58].upper() + "====")


def merkle_root(data):
    row = [hashlib.sha256(data[at:at + 16 * KIB]).digest() for at in range(0, len(data), 16 * KIB)]
    row += [bytes(32)] * ((1 << (len(row) - 1).bit_length()) - len(row))
    while len(row) > 1:
        row = [hashlib.sha256(row[at] + row[at + 1]).digest() for at in range(0, len(row), 2)]
    return row[0]


def content_id(data):
    return hashlib.blake2b(b"ghostnet/1 file" + struct.pack(">Q", len(data)) + merkle_root(data), digest_size=32).digest()


def with_patch(link, data):
    return re.sub("&patch=[^&]*", "", link) + f"&patch={base32(merkle_root(data))}.{len(data)}"


def xchacha(key, nonce, text):
    out, sodium = ctypes.create_string_buffer(len(text)), ctypes.CDLL(ctypes.util.find_library("sodium"))
    sodium.crypto_stream_xchacha20_xor(out, text, ctypes.c_ulonglong(len(text)), nonce, key)
    return out.raw


def encrypted(text, base_id):
    keys = hashlib.blake2b(b"ghostnet/2 patch key", key=base_id).digest()
    nonce = hashlib.blake2b(text, key=keys[:32], digest_size=24).digest()
    return nonce + xchacha(keys[32:], nonce, text)


def discovery_key(content):
    return hashlib.blake2b(b"ghostnet/2 file discovery", key=content_id(content), digest_size=32).digest()


def encode_patch(link, records, key_of=content_id):
    """Each record is an entry's index, the content of its base, and the texts of its pieces, which have no uncles."""
    records = [(entry, base, [encrypted(text, key_of(base)) for text in texts]) for entry, base, texts in records]
    index = b"".join(struct.pack(">IIQ", entry, len(pieces), len(base)) + discovery_key(base)
                     + b"".join(struct.pack(">I", len(piece)) for piece in pieces) for entry, base, pieces in records)
    return b"GNPT\2" + id_bytes(link) + struct.pack(">I", 41 + len(index)) + index + b"".join(b"".join(record[2]) for record in records)


def offer(node, top, link, patch):
    """Makes the node serve any bytes as the patch of the link."""
    expect(node.cli("share", make(top / f"offer-{base32(content_id(patch))}", {"patch": patch}) / "patch"))
    return with_patch(link, patch)


def a_patch_updates_a_folder_and_outlives_restarts_until_its_version_is_unshared():
    with nodes(3) as (top, publisher, node, late):
        first, second = publish_two(top, publisher)
        check("patch=" not in first and "&patch=" in second, f"unexpected links: {first} {second}")
        check(len(publisher.json("GET", "/v1/files")["files"]) == 2, "the patch is listed")
        patch, = [path.read_bytes() for path in patches_of(publisher)]
        for old in list(version(1).values())[:3]:
            check(merkle_root(old) not in patch and content_id(old) not in patch and id_bytes(first) not in patch, "the patch grants access")
        for each in node, late:
            update(each, first, top / "v1", top / each.id)
        publisher.stop()
        publisher.start().wait_ready()
        second, = [file["link"] for file in publisher.json("GET", "/v1/files")["files"] if file["name"] == "v2"]
        check(update(node, second, top / "v2", top / node.id, *FORCE) < 50 * KIB, "the patch was not used")
        publisher.stop()
        node.stop()
        node.start().wait_ready()
        passed_on, = [file["link"] for file in node.json("GET", "/v1/files")["files"]]
        check(update(late, passed_on, top / "v2", top / late.id, *FORCE) < 50 * KIB, "the patch was not passed on")
        forget(node, second)
        wait_for("the deletion of the patch", lambda: not patches_of(node))


def regular_updates_of_a_file_leave_only_eight_patches():
    with nodes(2) as (top, publisher, node):
        link = ""
        for number in range(11):
            (top / "table").write_bytes(edited(noise(100 * KIB), number))
            link = publish(publisher, top / "table", link, "--copy")
            check(update(node, link, top / "table", top / "live", "--force") < 20 * KIB or number == 0, "the patch was not used")
        wait_for("the deletion of the old patches", lambda: len(patches_of(node)) == 8)
        check("&patch=" in next(f["link"] for f in node.json("GET", "/v1/files")["files"] if f["root"] in link), "the newest patch was removed")
        check(len(patches_of(publisher)) == 10, "the publisher has lost a patch")


def a_folder_keeps_both_its_bitmap_and_its_patch_and_does_not_name_a_lost_patch():
    def references():
        return re.findall("&(bitmap|patch)=", next(f["link"] for f in node.json("GET", "/v1/files")["files"] if f["name"] == "v2"))

    with nodes(1) as (top, node):
        first = publish(node, make(top / "v1", {"a": noise(KIB)}))
        for path in sorted(make(top / "v2", {"a": noise(KIB) + b"!"} | {f"{i:03}": b"" for i in range(200)}).iterdir())[::2]:
            path.chmod(0o600)
        publish(node, top / "v2", first)
        node.stop()
        node.start().wait_ready()
        check(references() == ["bitmap", "patch"], f"the link has {references()}")
        patches_of(node)[0].unlink()
        wait_for("a link without the patch", lambda: references() == ["bitmap"], 30)
        check("&patch=" in publish(node, top / "v2", first), "the patch was not created again")


def a_restore_keeps_a_patch_or_drops_it_without_a_warning():
    def restore(name, *options):
        words = top / f"{name}.backup", "--passphrase-file", make(top / "secret", {"text": b"a long passphrase"}) / "text"
        expect(node.cli("backup", *words, *options))
        restored = Node(swarm, name, [])
        done = restored.cli("restore", *words)
        expect(done)
        swarm.nodes.append(restored.start())
        link = next(f["link"] for f in restored.wait_ready().json("GET", "/v1/files")["files"] if f["name"] == "v2")
        check("&patch=" in publish(restored, top / "v2", first), "the patch was not created again")
        restored.stop()
        return "&patch=" in link, b"files of folders" in done.stderr

    with Swarm() as swarm:
        top, (node,) = pathlib.Path(swarm.dir), swarm.start(1)
        first, _ = publish_two(top, node, {"a": noise(KIB)}, {"a": noise(KIB) + b"!"})
        node.stop()
        check(restore("whole") == (True, False), "a complete backup has lost the patch")
        check(restore("bare", "--no-content") == (False, False), "the missing patch is in the link, or is reported as a file")
        publish(node.start().wait_ready(), make(top / "other", {"b": b"other"}), "", "--copy")
        node.stop()
        check(restore("copy", "--no-content") == (False, True), "the missing file of a folder is not reported")


def copies_single_files_and_reuse_have_patches_too():
    with nodes(2) as (top, publisher, node):
        old, new = noise(MIB), edited(noise(MIB), 1)
        source = make(top / "source", {"app-1.tar": old, "app-2.tar": new})
        first = publish(publisher, source / "app-1.tar", "", "--copy")
        (source / "app-1.tar").rename(top / "mine")
        second = expect(publisher.cli("share", "-", "--since", first, stdin=new))
        check("&patch=" in second and "&patch=" in publish(publisher, source / "app-2.tar", first, "--copy"), "an upload has no patch")
        (top / "current").symlink_to(top / "mine")
        for name in "mine", "current":
            check(update(node, second, source / "app-2.tar", top / f"from-{name}", "--reuse", top / name) < 20 * KIB, "the patch was not used")
            forget(node, second)
        check((top / "mine").read_bytes() == old, "the base was modified")
        first = publish(publisher, make(top / "dist", version(1)), "", "--copy")
        second = publish(publisher, make(top / "dist", version(2)), first, "--copy")
        check(update(node, second, top / "dist", top / "next", "--reuse", make(top / "live", version(1))) < 50 * KIB, "the patch was not used")


def share_explains_why_a_link_has_no_patch():
    with nodes(2) as (top, publisher, node):
        def shared(path, since, warning):
            file = json.loads(expect(publisher.cli("share", path, "--since", since, "--json"), 0, warning))
            check(file["skipped"] == 0 and "patch=" not in file["link"] and warning in file["warning"], str(file))

        first = publish(publisher, make(top / "dist", version(1)))
        check(first == expect(publisher.cli("share", top / "dist")) == publish(publisher, top / "dist", first), "the link has changed")
        shared(make(top / "dist", version(2)), first, "have changed or are missing")
        shared(top / "dist", "ghost:" + "b" * 51 + "a", "does not have the old version")
        shared(top / "dist/large", first, "one version is a folder")
        listed = len(publisher.json("GET", "/v1/files")["files"])
        restricted = expect(publisher.cli("share", make(top / "secret", {"a": b"secret"}), "--to", node.id))
        for options in ["--since", restricted], ["--since", restricted[:58]], ["--since", first, "--to", node.id]:
            for copy in [], ["--copy"]:
                expect(publisher.cli("share", make(top / "v3", {"a": b"3"}), *options, *copy), 6, "is restricted")
        expect(publisher.cli("share", top / "v3", "--since", "ghost:abc"), 2, "invalid --since")
        expect(publisher.cli("share", top / "v3", top / "dist", "--since", first), 2, "exactly one PATH")
        publisher.json("POST", "/v1/files", {"path": str(top / "v3"), "since": "abc"}, expect=(400,))
        token = expect(publisher.cli("token", "new", "uploads", "--files"))
        check("limited token" in post(publisher, token, f"/v1/files?name=a&since={first[6:58]}", b"a")["detail"], "a limited token has a patch")
        check(len(publisher.json("GET", "/v1/files")["files"]) == listed + 1, "a refused share is listed")


def skipped_versions_rollbacks_and_edited_files_arrive_exactly():
    with nodes(2) as (top, publisher, node):
        first, second = publish_two(top, publisher)
        third = publish(publisher, make(top / "v3", version(3)), second)
        check(publish(publisher, top / "v3", third) == third, "unchanged content has lost its link")
        for link, name in (first, "v1"), (third, "v3"), (second, "v2"), (first, "v1"):
            update(node, link, top / name, top / "live", *FORCE)
            wait_for("the removal of the replaced version", lambda: len(node.json("GET", "/v1/files")["files"]) == 1)
        (top / "live/d/medium").write_bytes(noise(len(version(1)["d/medium"]), 9))
        check(300 * KIB < update(node, second, top / "v2", top / "live", *FORCE) < 400 * KIB, "expected a download of only the edited file")


def only_the_needed_ranges_of_a_patch_are_downloaded():
    old = {f"file{i}": noise(600 * KIB, i) for i in range(8)} | {f"many/{i}": noise(200, i) for i in range(1500)}
    new = {name: data + noise(len(data) // 2, name) for name, data in old.items()}
    with nodes(2) as (top, publisher, node):
        _, link = publish_two(top, publisher, old, new)
        check(patches_of(publisher)[0].stat().st_size > 2 * MIB, "the patch is too small for this test")
        done = json.loads(expect(node.cli("fetch", link, "-o", top / "part", "--reuse", top / "v1", "--only", "file0", "--json")))
        check((top / "part/file0").read_bytes() == new["file0"] and done["transferred"] < 700 * KIB, str(done))
        wait_for("the deletion of the incomplete patch", lambda: not list(pathlib.Path(node.dir, "blobs").glob("*.state")))


def a_large_insertion_does_not_defeat_a_patch():
    old = noise(20 * MIB)
    new = old[:MIB] + bytes(9 * MIB) + edited(old[MIB:], 1)
    with nodes(2) as (top, publisher, node):
        _, link = publish_two(top, publisher, {"a": old}, {"a": new})
        check(update(node, link, top / "v2", top / "next", "--reuse", top / "v1") < 200 * KIB, "the moved data was downloaded")


def downloaders_of_a_patch_serve_each_other():
    old = {f"file{i}": noise(MIB, i) for i in range(8)}
    with nodes(5) as (top, publisher, *others):
        _, link = publish_two(top, publisher, old, {name: data + noise(MIB // 2, name) for name, data in old.items()})
        expect(publisher.cli("limits", "up=2MB"))
        for node, number in [(node, start(node, link, top / node.id, reuse=str(top / "v1"))) for node in others]:
            check(outcome(node, number) == "done" and not differences(top / "v2", top / node.id), "a copy is wrong")
        check(served(publisher) < 3 * 4 * MIB, f"the publisher has sent {served(publisher)} bytes")


def a_patch_reads_only_files_that_may_be_searched():
    with nodes(2) as (top, publisher, node):
        first, second = publish_two(top, publisher)
        check(update(node, second, top / "v2", make(top / "own", version(1)), *FORCE) > 5 * MIB, "a file of the user was patched")
        forget(node, second)
        expect(node.cli("share", make(top / "secret", version(1)), "--to", publisher.id))
        for name, folder in ("a", top / "secret"), ("b", make(top / "copy", version(1))):
            check(update(node, second, top / "v2", top / name, "--reuse", folder) > 5 * MIB, "a restricted file was patched")
            forget(node, second)


def a_hostile_patch_only_causes_an_ordinary_download():
    old, new = {"a": noise(100 * KIB), "b": noise(100 * KIB, 1)}, {"a": noise(100 * KIB, 1)}
    zeros = b"\x28\xb5\x2f\xfd\x00\x58" + b"\x02\x00\x10\x00" * 20_000 + b"\x03\x00\x10\x00"  # This frame decodes to 2.6 GB.
    with nodes(2) as (top, publisher, node):
        link, offset = publish(publisher, make(top / "v2", new)), bytes(8)
        make(top / "v1", old)
        wrong = encode_patch(link, [(0, old["a"], [offset])])
        cases = [(wrong, "failed"), (encode_patch(link, [(0, old["a"], [offset + zeros])]), "failed"),
                 (encode_patch(link, [(0, old["a"], [b"\xff" * 8])]), "failed"), (encode_patch(link, [(0, old["a"], [b"x"])]), "failed"),
                 (encode_patch(link, [(0, old["b"], [offset])]), None), (encode_patch(link, [(2**32 - 1, old["a"], [offset])]), None),
                 (encode_patch(link, [(0, old["a"], [offset] * 2)]), None), (encode_patch(link, [(0, old["a"], [offset])] * 2), "unused"),
                 (wrong[:37] + b"\xff" * 4 + wrong[41:], "unused"), (wrong[:-1], "unused"), (wrong[:5] + bytes(32) + wrong[37:], "unused"),
                 (wrong[:4] + b"\1" + wrong[5:], "unused"), (encode_patch(link, [(0, old["b"], [offset])], discovery_key), None)]
        for number, (patch, event) in enumerate(cases):
            logged = len(log_of(node))
            sent = update(node, offer(publisher, top, link, patch), top / "v2", top / f"copy{number}", "--reuse", top / "v1")
            check(sent > 100 * KIB, f"patch {number} has read a file that is not its base")
            wait_for(f"the event {event} for patch {number}", lambda: re.findall(r"files\.patch\.(\w+)", log_of(node)[logged:]) == [event] * bool(event))
            forget(node, link)
        update(node, f"{link}&patch={'a' * 52}.{1 << 43}", top / "v2", top / "huge", "--reuse", top / "v1")
        check(not differences(top / "v1", make(top / "expected", old)), "an old file was modified")
        wait_for("the deletion of the patches", lambda: len(os.listdir(f"{node.dir}/blobs")) == 2)


def an_edited_link_neither_exposes_nor_removes_another_item():
    with nodes(3) as (top, publisher, node, stranger):
        first, second = publish_two(top, publisher)
        third = publish(publisher, make(top / "v3", version(3)), second)
        update(node, second, top / "v2", top / "live", "--reuse", top / "v1")
        patch = patches_of(node)[0].read_bytes()
        secret, member = encode_patch(third, []), encode_patch(third, [(0, b"a", [b"a"])])
        hidden = expect(node.cli("share", make(top / "secret", {"a": secret}) / "a", "--to", publisher.id, "--copy"))
        folder = expect(node.cli("share", make(top / "folder", {"a": member}), "--copy"))
        for number, other in enumerate((patch, secret, member)):
            update(node, with_patch(third, other), top / "v3", top / f"copy{number}", "--reuse", top / "v1")
            check(all("patch=" not in f["link"] for f in node.json("GET", "/v1/files")["files"] if f["root"] in third), "the item was adopted")
            forget(node, third)
        forget(publisher, second)
        second, = [file["link"] for file in node.json("GET", "/v1/files")["files"] if file["root"] in second]
        check(update(stranger, second, top / "v2", top / "a", "--reuse", top / "v1") < 50 * KIB, "the other patch was removed")
        update(stranger, folder, top / "folder", top / "b")
        update(publisher, hidden, top / "secret/a", top / "c")
        check(stranger.cli("fetch", hidden, "-o", top / "d", "--timeout", "1s").returncode != 0, "the restricted file is served")


def a_missing_or_stalled_patch_is_given_up():
    old = {"a": noise(MIB)}
    with nodes(3) as (top, publisher, mirror, node):
        _, link = publish_two(top, publisher, old, {"a": old["a"] + noise(MIB // 2, 1)})
        plain = publish(mirror, top / "v2")
        both = f"{link}&peer={mirror.address}"

        def falls_back(text, name):
            logged = len(log_of(node))
            update(node, text, top / "v2", top / name, "--reuse", top / "v1", "--timeout", f"{25 * PATIENCE}s")
            wait_for(f"the event for the {name} patch", lambda: "files.patch.unused" in log_of(node)[logged:])
            check(len(node.json("GET", "/v1/files")["files"]) == 1, f"the {name} patch is listed")
            forget(node, link)

        falls_back(with_patch(plain, noise(KIB)), "missing")
        expect(publisher.cli("limits", "up=2kB"))
        falls_back(both, "slow")
        publisher.process.send_signal(signal.SIGSTOP)
        try:
            falls_back(both, "stalled")
        finally:
            publisher.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def no_free_descriptors(node):
    """The node replies BUSY to a request for a file that it has not yet opened."""
    limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        yield
    finally:
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)


def a_busy_provider_does_not_hold_a_patch_beside_a_mirror():
    """The download's timeout is shorter than the wait for a patch without a mirror."""
    with nodes(3) as (top, publisher, mirror, node):
        _, link = publish_two(top, publisher, {"a": noise(MIB)}, {"a": noise(MIB) + b"!"})
        publish(mirror, top / "v2")
        with no_free_descriptors(publisher):
            update(node, f"{link}&peer={mirror.address}", top / "v2", top / "next", "--reuse", top / "v1", "--timeout", f"{25 * PATIENCE}s")
        wait_for("the end of the patch", lambda: "files.patch.unused" in log_of(node))


@extended
def a_large_file_waits_for_a_busy_provider_beside_a_mirror():
    """The restart lets the publisher close the patch, which it then cannot open. The node still has the patch's index."""
    old = {"a": noise(MIB) + bytes(240 * MIB)}
    with nodes(3) as (top, publisher, mirror, node):
        _, link = publish_two(top, publisher, old, {"a": edited(noise(MIB), 1) + noise(MIB, 1) + bytes(240 * MIB)})
        publish(mirror, top / "v2")
        expect(publisher.cli("limits", "up=50kB"))
        number = start(node, f"{link}&peer={mirror.address}", top / "next", reuse=str(top / "v1"))
        wait_for("a part of the patch", lambda: transfer(node, number)["transferred"] > 100 * KIB, 30)
        node.stop()
        patch, = patches_of(publisher)
        descriptors = pathlib.Path(f"/proc/{publisher.process.pid}/fd")
        wait_for("the closing of the patch", lambda: patch.resolve() not in [path.resolve() for path in descriptors.iterdir()])
        speed_up(publisher)
        with no_free_descriptors(publisher):
            node.start().wait_ready()
            time.sleep(4)  # The time for which the publisher is busy.
        check(outcome(node, number) == "done" and "files.patch.unused" not in log_of(node), node.tail())


def a_repeated_download_does_not_request_the_patch():
    with nodes(2) as (top, publisher, node):
        _, link = publish_two(top, publisher, {"a": noise(KIB)}, {"a": noise(KIB) + b"!"})
        update(node, link, top / "v2", top / "live", *FORCE)
        check(update(node, link, top / "v2", top / "live", *FORCE) == 0, "the repeated download has used the network")


def a_slow_patch_is_kept_beside_a_mirror():
    old = {"a": noise(MIB)}
    with nodes(3) as (top, publisher, mirror, node):
        _, link = publish_two(top, publisher, old, {"a": edited(old["a"], 1) + noise(400 * KIB, 1)})
        publish(mirror, top / "v2")
        expect(publisher.cli("limits", "up=100kB"))
        check(update(node, f"{link}&peer={mirror.address}", top / "v2", top / "next", "--reuse", top / "v1") < 600 * KIB, "the patch was given up")


def the_only_provider_may_pause_during_a_patch():
    old = {"a": noise(MIB)}
    with nodes(2) as (top, publisher, node):
        _, link = publish_two(top, publisher, old, {"a": edited(old["a"], 1) + noise(MIB, 1)})
        expect(publisher.cli("limits", "up=50kB"))
        number = start(node, link, top / "next", reuse=str(top / "v1"))
        wait_for("a part of the patch", lambda: transfer(node, number)["transferred"] > 100 * KIB, 30)
        publisher.process.send_signal(signal.SIGSTOP)
        try:
            time.sleep(3.5)  # The length of the outage.
        finally:
            publisher.process.send_signal(signal.SIGCONT)
        speed_up(publisher)
        check(outcome(node, number) == "done" and "files.patch.unused" not in log_of(node), node.tail())


def bundled(number):
    """Each path has the version's number or hash. The program exists twice."""
    files = {f"assets/main.{hashlib.sha256(bytes(number)).hexdigest()[:8]}.js": noise(200 * KIB), f"lib-1.{number}/core": noise(200 * KIB, 1),
             "bin/tool": noise(200 * KIB, 2), "libexec/tool": noise(200 * KIB, 2)}
    return {name: edited(data, number) for name, data in files.items()} | {f"lib-1.{number}/same": noise(100 * KIB, 3)}


def renamed_files_are_patched_in_the_target_and_through_a_linked_reuse():
    with nodes(3) as (top, publisher, node, follower):
        link, current = "", top / "app/current"
        for number in 1, 2, 3:
            file = json.loads(publish(publisher, source := make(top / "dist", bundled(number)), link, "--copy", "--json"))
            link, core = file["link"], {"from": f"lib-1.{number - 1}/core", "to": f"lib-1.{number}/core"}
            check(number == 1 or (file["renamed_total"] == 2 and core in file["renamed"]), str(file))
            sent = [update(node, link, source, top / "live", *FORCE), update(follower, link, source, top / f"app/{number}", *FORCE, "--reuse", current)]
            check(number == 1 or max(sent) < 20 * KIB, f"version {number} has cost {sent} bytes")
            update(follower, link, source, top / f"other/{number}")  # The catalog now names this copy.
            current.unlink(missing_ok=True)
            current.symlink_to(str(number))
        link = publish(publisher, source := make(top / "v4", bundled(4)), link)
        check(update(follower, link, source, top / "far", "--reuse", make(top / "unrelated", {"a": b"a"})) > 600 * KIB, "a base was outside --reuse")


def added_files_are_paired_by_content_but_not_with_private_excluded_or_kept_files():
    old = {name: noise(4 * KIB, name) for name in ("private", "excluded", "kept", "removed", "edited")}
    new = {f"copy of {name}": data + b"!" for name, data in old.items()} | {"kept": old["kept"], "edited": noise(KIB), "other": noise(4 * KIB)}
    with nodes(1) as (top, node):
        (make(top / "v1", old) / "private").chmod(0o600)
        file = json.loads(publish(node, make(top / "v2", new), publish(node, top / "v1"), "--json", "--exclude", "/excluded"))
        check(file["renamed"] == [{"from": name, "to": f"copy of {name}"} for name in ("edited", "removed")], str(file))
        check(not any(discovery_key(old[name]) in patches_of(node)[0].read_bytes() for name in ("private", "excluded", "kept")), "a file is named")


def a_rebuilt_folder_without_copy_explains_its_missing_patch():
    with nodes(1) as (top, node):
        first = publish(node, make(top / "dist", {"a-1": noise(4 * KIB)}))
        expect(node.cli("share", make(top / "dist", {"a-2": noise(4 * KIB) + b"!"}), "--since", first), 0, "Share each version with --copy")
        done = node.cli("share", make(top / "dist", {"unrelated": noise(4 * KIB, 1)}), "--since", first)
        check(b"--copy" not in done.stderr, done.stderr)


def a_dated_export_is_paired_by_its_name_unless_that_guess_is_useless():
    def export(day):
        return b"".join(b"2027-01-%02d,%s\n" % (day, noise(8, row).hex().encode()) for row in range(5000))

    old, new = {"stock-01.csv": export(1), "note-1": b"a secret of 4711"}, {"stock-02.csv": export(2), "note-2": b"plain text, " * 99}
    with nodes(1) as (top, node):
        file = json.loads(publish(node, make(top / "v2", new), publish(node, make(top / "v1", old)), "--json"))
        patch = patches_of(node)[0].read_bytes()
        check(file["renamed"] == [{"from": "stock-01.csv", "to": "stock-02.csv"}] and len(patch) < 15 * KIB, f"{file} {len(patch)}")
        check(discovery_key(old["note-1"]) not in patch, "the patch names a useless base")


@extended
def numbered_photos_cost_the_publisher_little_more_than_photos_with_unrelated_names():
    def cpu_ticks():
        fields = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(")")[2].split()
        return int(fields[11]) + int(fields[12])

    def cost(name):
        folder = make(top / name, {f"{name}-{10 + i}.jpg": noise(4 * MIB, f"{name}{i}") for i in range(10)})
        before = cpu_ticks()
        publish(node, folder, first)
        return cpu_ticks() - before

    with nodes(1) as (top, node):
        first = publish(node, make(top / "v1", {f"photo-{i}.jpg": noise(4 * MIB, i) for i in range(10)}))
        unrelated, numbered = cost("other"), cost("photo")
        check(numbered < 3.5 * unrelated, f"numbered photos took {numbered} ticks, and other photos took {unrelated}")


def the_manifest_has_no_record_after_a_secret_was_removed():
    def has_record(name, files, *options):
        link = publish(node, make(top / name, many_files(2) | files), first, *options)
        return any(path.read_bytes()[5:37] == id_bytes(link) and path.read_bytes()[41:45] == b"\xff" * 4 for path in patches_of(node))

    pin, other = {"pin": b"1234"}, {"other": b"5678"}
    with nodes(1) as (top, node):
        (make(top / "v1", many_files(1) | pin | other) / "pin").chmod(0o600)
        first = publish(node, top / "v1")
        check(has_record("without-other", pin), "an ordinary removal has prevented the record")
        check(not has_record("without-pin", other), "the record confirms a guess of the private file")
        check(not has_record("excluded", pin | other | {"new": b""}, "--exclude", "other"), "the record confirms a guess of the excluded file")


@extended
def a_mirror_without_the_old_manifest_keeps_the_whole_patch():
    """The manifest's piece is longer than a block of the patch, because the folder has many new, random names."""
    old = {f"{i}": b"%d" % i for i in range(2000)} | {"large": noise(MIB), "medium": noise(100 * KIB, 2)}
    new = {noise(120, i).hex(): b"" for i in range(4500)} | {name: old[name] + noise(len(old[name]), 1) for name in ("large", "medium")}
    with nodes(2) as (top, publisher, mirror):
        _, link = publish_two(top, publisher, old, new)
        update(mirror, link, top / "v2", top / "mirror", "--reuse", top / "v1")
        check("&patch=" in mirror.json("GET", "/v1/files")["files"][0]["link"], "the mirror has dropped the patch")


def many_files(number):
    return {f"package/module{i:04}.py": noise(40, i) for i in range(600)} | {"version": b"%d" % number, "large": edited(noise(200 * KIB), number)}


def a_large_manifest_is_patched_if_the_node_has_the_old_one():
    with nodes(4) as (top, publisher, node, mirror, late):
        first, second = publish_two(top, publisher, many_files(1), many_files(2))
        for each in node, late:
            update(each, first, top / "v1", top / each.id)
        sent = update(mirror, second, top / "v2", top / "mirror", "--reuse", top / "v1")
        check(18 * KIB < sent < 60 * KIB, f"a node without the old manifest has needed {sent} bytes")
        check((sent := update(node, second, top / "v2", top / node.id, *FORCE)) < 10 * KIB, f"the update has cost {sent} bytes")
        publisher.stop()
        passed_on, = [file["link"] for file in mirror.json("GET", "/v1/files")["files"]]
        check((sent := update(late, passed_on, top / "v2", top / late.id, *FORCE)) < 10 * KIB, f"the mirror has sent {sent} bytes")
        check("files.patch" not in log_of(node) + log_of(mirror) + log_of(late), "a patch has failed")


def a_long_patch_is_fetched_in_two_rounds_and_a_wrong_manifest_is_downloaded():
    old = many_files(1)
    new = many_files(2) | {"large": old["large"] + noise(3 * MIB, 1)}
    with nodes(2) as (top, publisher, node):
        first, second = publish_two(top, publisher, old, new)
        manifest = pathlib.Path(publisher.dir, "blobs", first[6:58] + ".data").read_bytes()
        wrong = offer(publisher, top, second, encode_patch(second, [(2**32 - 1, manifest, [bytes(8)])]))
        update(node, first, top / "v1", top / "old")
        sent = update(node, second, top / "v2", top / "next", "--reuse", top / "old")
        check(sent < 3 * MIB + 25 * KIB and "files.patch" not in log_of(node), f"the update has cost {sent} bytes")
        wait_for("the stored patch", lambda: patches_of(node))
        forget(node, second)
        wait_for("the deletion of the version", lambda: not pathlib.Path(node.dir, "blobs", second[6:58] + ".data").exists())
        update(node, wrong, top / "v2", top / "wrong", "--reuse", top / "old")
        check("files.patch.failed" in log_of(node), node.tail())


def stored_and_partial_patches_of_format_1_are_deleted_at_the_start():
    def mark_as_plain(path):
        with path.open("r+b") as file:
            check(file.read(5) == b"GNPT\2", f"{path} is not a patch")
            file.seek(4)
            file.write(b"\1")

    old = {"a": noise(MIB)}
    with nodes(2) as (top, publisher, node):
        _, link = publish_two(top, publisher, old, {"a": old["a"] + noise(3 * MIB, 1)})
        expect(publisher.cli("limits", "up=500kB"))
        with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "fetch", link, "-o", top / "next", "--reuse", top / "v1", *FORCE],
                              stderr=subprocess.DEVNULL):
            wait_for("a part of the patch", lambda: any(t["transferred"] > 300 * KIB for t in node.json("GET", "/v1/transfers")["transfers"]), 30)
            node.stop()
        publisher.stop()
        partial, = pathlib.Path(node.dir, "blobs").glob(".*.ghostnet-part")
        node.start().wait_ready().stop()
        check(partial.exists(), "a partial patch of the current format was deleted")
        for path in partial, *patches_of(publisher):
            mark_as_plain(path)
        for each in node, publisher:
            each.start().wait_ready()
        wait_for("the deletion of the patches", lambda: not partial.exists() and not patches_of(publisher))
        expect(publisher.cli("limits", "up=0"))
        plain = next(file["link"] for file in publisher.json("GET", "/v1/files")["files"] if file["name"] == "v2")
        check("patch=" not in plain, plain)
        update(node, plain + re.search("&patch=[^&]*", link)[0], top / "v2", top / "next", "--reuse", top / "v1", *FORCE)


def a_patch_does_not_confirm_a_file_behind_a_link_that_leaves_reuse():
    with nodes(2) as (top, publisher, node):
        first, second = publish_two(top, publisher, {"a-1": noise(MIB)}, {"a-2": noise(MIB) + noise(2 * MIB, 1)})
        update(node, first, top / "v1", top / "outside")
        sent = update(node, second, top / "v2", top / "next", "--reuse", make(top / "reuse", {"outside": "../outside"}))
        check("patch=" in second and 3 * MIB < sent < 4 * MIB, f"the node has requested the pieces for a file outside --reuse: {sent} bytes")


def bytes_read_by(node):
    return int(pathlib.Path(f"/proc/{node.process.pid}/io").read_text().split()[1])


def a_base_that_many_records_name_is_hashed_once():
    base = noise(2 * MIB)
    with nodes(2) as (top, publisher, node):
        update(node, publish(publisher, make(top / "v1", {"base": base})), top / "v1", top / "known")
        wrong = make(top / "reuse", {"base": noise(2 * MIB, 1)})
        os.utime(wrong / "base", ns=(1, 1))
        link = publish(publisher, make(top / "v2", {f"new{number}": b"%d" % number for number in range(50)}))
        link = offer(publisher, top, link, encode_patch(link, [(number, base, [bytes(8)]) for number in range(50)]))
        before = bytes_read_by(node)
        check(outcome(node, start(node, link, top / "next", reuse=str(wrong))) == "done", node.tail())
        check(bytes_read_by(node) - before < 20 * MIB, f"the node has read {bytes_read_by(node) - before} bytes")


def only_the_id_of_the_base_decrypts_a_piece_and_a_repeated_share_gives_the_same_link():
    old, added = b"removed " + noise(KIB), b"an added sentence"
    with nodes(1) as (top, node):
        first, second = publish_two(top, node, {"a": old}, {"a": noise(KIB) + added})
        patch = patches_of(node)[0].read_bytes()
        nonce, text = patch[93:117], patch[117:]
        opened = xchacha(hashlib.blake2b(b"ghostnet/2 patch key", key=content_id(old)).digest()[32:], nonce, text)
        check(added in opened and added not in patch and encrypted(opened, content_id(old)) == nonce + text, "the piece is not encrypted as specified")
        forget(node, second)
        check(publish(node, top / "v2", first) == second, "the link has changed")


def moved_data_of_a_large_file_costs_no_more_with_a_patch():
    old = noise(24 * MIB)
    inserted = bytes(9 * MIB) + edited(old[:12 * MIB], 1) + bytes(20 * MIB)
    with nodes(2) as (top, publisher, node):
        first = publish(publisher, make(top / "v1", {"a": old}))
        for name, new in ("inserted", inserted), ("deleted", old[:2 * MIB] + old[21 * MIB:]):
            link = publish(publisher, make(top / name, {"a": new}), first)
            sent = update(node, link, top / name, top / f"{name}-copy", "--reuse", top / "v1")
            check(sent < 300 * KIB, f"the {name} data has cost {sent} bytes")


def observe(node, number):
    """Returns the distinct pairs of a transfer's state and its field `have`, in order."""
    seen = {}
    while (now := transfer(node, number))["state"] not in ("done", "failed", "cancelled"):
        seen[now["state"], now["have"]] = None
        time.sleep(0.01)
    check(now["state"] == "done" and now["have"] == now["size"], str(now))
    return list(seen)


def a_download_shows_progress_while_its_patch_arrives():
    """The Python and npm packages report a stall if `have` does not grow."""
    def has_grown_three_times():
        values.append(transfer(node, number)["have"])
        return len({have for have in values if 0 < have < len(added)}) >= 3

    old, added, values = noise(MIB), noise(3 * MIB, 1), []
    with nodes(2) as (top, publisher, node):
        make(top / "source", {"old": old, "new": old + added})
        link = publish(publisher, top / "source/new", publish(publisher, top / "source/old"))
        expect(publisher.cli("limits", "up=500kB"))
        number = start(node, link, top / "copy", reuse=str(top / "source/old"))
        wait_for("progress during the patch", has_grown_three_times, 30)
        speed_up(publisher)
        values += [have for _, have in observe(node, number)]
        check(values == sorted(values), f"the progress has fallen: {values}")


@extended
def a_slow_patch_is_not_reported_as_a_search():
    """A block takes longer than a download waits before it reports a stall."""
    old = {"a": noise(MIB)}
    with nodes(2) as (top, publisher, node):
        _, link = publish_two(top, publisher, old, {"a": old["a"] + noise(MIB, 1)})
        expect(node.cli("ls", link))  # As in a repeated update, the transfer then needs providers only for the patch.
        expect(publisher.cli("limits", "up=30kB"))
        number = start(node, link, top / "copy", reuse=str(top / "v1"))
        wait_for("a provider", lambda: transfer(node, number)["providers"] == 1)
        wait_for("most of a block", lambda: transfer(node, number)["transferred"] > 300 * KIB, 60)
        speed_up(publisher)
        check(outcome(node, number) == "done" and "files.transfer.waits" not in log_of(node), node.tail())


def an_update_is_cancelled_or_stopped_in_any_stage_of_its_patch():
    old = {"a": noise(MIB), "b": noise(MIB, 1)}
    with nodes(2) as (top, publisher, node):
        _, link = publish_two(top, publisher, old, {name: data + noise(2 * MIB, name) for name, data in old.items()})
        expect(publisher.cli("limits", "up=500kB"))
        for step, delay in enumerate((0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.4)):
            number = start(node, link, top / f"cancelled{step}", reuse=str(top / "v1"))
            time.sleep(delay)
            node.json("DELETE", f"/v1/transfers/{number}", expect=(200, 204))
            unshared = node.cli("files", "--unshare", link[6:58])
            check(unshared.returncode in (0, 3), str(unshared))
        wait_for("the deletion of the cancelled patches", lambda: not os.listdir(f"{node.dir}/blobs"))
        number = start(node, link, top / "copy", reuse=str(top / "v1"))
        wait_for("a part of the patch", lambda: transfer(node, number)["transferred"] > 600 * KIB, 30)
        node.stop()
        expect(publisher.cli("limits", "up=0"))
        node.start().wait_ready()
        check(outcome(node, number) == "done" and not differences(top / "v2", top / "copy"), str(transfer(node, number)))
        check(transfer(node, number)["transferred"] < 4 * MIB - 124 * KIB, f"the patch was not resumed: {transfer(node, number)}")


@extended
def killing_either_node_at_20_moments_damages_no_file():
    old = {f"file{i}": noise(150 * KIB * i + 999, i) for i in range(8)} | {"large": noise(9 * MIB)}
    new = {name: edited(data, 1) + noise(100 * KIB, name) for name, data in old.items()}
    with nodes(2) as (top, publisher, node):
        first, second = publish_two(top, publisher, old, new)
        duration, live = 0, top / "live"
        for moment in range(-1, 20):
            expect(publisher.cli("limits", "up=0"))
            links = {file["name"]: file["link"] for file in publisher.json("GET", "/v1/files")["files"]}
            update(node, links["v1"], top / "v1", live, *FORCE)
            expect(publisher.cli("limits", "up=2MB"))
            began, number = time.monotonic(), start(node, links["v2"], live, overwrite=True, delete=True)
            if moment < 0:
                while transfer(node, number)["state"] != "done":
                    check(time.monotonic() < began + 60 * PATIENCE, str(transfer(node, number)))
                    time.sleep(0.01)
                duration = time.monotonic() - began
                continue
            time.sleep(duration * moment / 20)
            victim = (node, publisher)[moment % 2]
            victim.kill()
            check(all((live / name).read_bytes() in (old[name], new[name]) for name in old), f"a file is damaged at moment {moment}")
            victim.options = [*victim.options, "--listen", victim.listen] if "--listen" not in victim.options else victim.options
            victim.start().wait_ready()
            update(node, links["v2"], top / "v2", live, *FORCE)


def peak_mb(node):
    return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) / 1000


@extended
def a_patch_for_a_large_file_needs_less_than_100_mb():
    """GN_PATCH_MIB sets the size of the file."""
    if SANITIZED:
        return "SKIPPED: the sanitizer keeps freed memory"
    with nodes(2) as (top, publisher, node):
        with open(top / "old", "wb") as old, open(top / "new", "wb") as new:
            for number in range(int(os.environ.get("GN_PATCH_MIB", 256)) // 4):
                old.write(data := noise(4 * MIB, number))
                new.write(b"moved" + edited(data, 1))
        before = peak_mb(publisher), peak_mb(node)
        link = expect(publisher.cli("share", top / "new", "--since", publish(publisher, top / "old"), timeout=600))
        seen = observe(node, number := start(node, link, top / "copy", reuse=str(top / "old")))
        check(any(state == "verifying" and have < MIB * 64 for state, have in seen), f"the download looked stalled: {seen}")
        check(not differences(top / "new", top / "copy"), "the copy is wrong")
        sent = transfer(node, number)["transferred"]
        growth = peak_mb(publisher) - before[0], peak_mb(node) - before[1]
        check(sent < (top / "new").stat().st_size / 100 and max(growth) < 100, f"{sent} bytes were sent, and the nodes grew by {growth} MB")
        return f"{sent} bytes were sent, and the nodes grew by {growth[0]:.0f} and {growth[1]:.0f} MB"


if __name__ == "__main__":
    main(a_repeated_download_does_not_request_the_patch, a_restore_keeps_a_patch_or_drops_it_without_a_warning,
         a_patch_updates_a_folder_and_outlives_restarts_until_its_version_is_unshared, copies_single_files_and_reuse_have_patches_too,
         share_explains_why_a_link_has_no_patch, skipped_versions_rollbacks_and_edited_files_arrive_exactly,
         only_the_needed_ranges_of_a_patch_are_downloaded, a_large_insertion_does_not_defeat_a_patch, downloaders_of_a_patch_serve_each_other,
         a_patch_reads_only_files_that_may_be_searched, a_hostile_patch_only_causes_an_ordinary_download,
         an_edited_link_neither_exposes_nor_removes_another_item, a_missing_or_stalled_patch_is_given_up,
         a_slow_patch_is_kept_beside_a_mirror, the_only_provider_may_pause_during_a_patch,
         only_the_id_of_the_base_decrypts_a_piece_and_a_repeated_share_gives_the_same_link,
         renamed_files_are_patched_in_the_target_and_through_a_linked_reuse,
         added_files_are_paired_by_content_but_not_with_private_excluded_or_kept_files, a_large_manifest_is_patched_if_the_node_has_the_old_one,
         a_long_patch_is_fetched_in_two_rounds_and_a_wrong_manifest_is_downloaded, stored_and_partial_patches_of_format_1_are_deleted_at_the_start,
         a_busy_provider_does_not_hold_a_patch_beside_a_mirror, a_rebuilt_folder_without_copy_explains_its_missing_patch,
         a_dated_export_is_paired_by_its_name_unless_that_guess_is_useless, the_manifest_has_no_record_after_a_secret_was_removed,
         a_mirror_without_the_old_manifest_keeps_the_whole_patch, numbered_photos_cost_the_publisher_little_more_than_photos_with_unrelated_names,
         a_patch_does_not_confirm_a_file_behind_a_link_that_leaves_reuse, a_base_that_many_records_name_is_hashed_once,
         a_large_file_waits_for_a_busy_provider_beside_a_mirror,
         moved_data_of_a_large_file_costs_no_more_with_a_patch, a_download_shows_progress_while_its_patch_arrives,
         a_folder_keeps_both_its_bitmap_and_its_patch_and_does_not_name_a_lost_patch, regular_updates_of_a_file_leave_only_eight_patches,
         an_update_is_cancelled_or_stopped_in_any_stage_of_its_patch, killing_either_node_at_20_moments_damages_no_file,
         a_slow_patch_is_not_reported_as_a_search, a_patch_for_a_large_file_needs_less_than_100_mb)
