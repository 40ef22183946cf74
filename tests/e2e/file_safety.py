"""Shared files stay private, a repair keeps the old bytes, and a reported download exists for the user."""
import filecmp
import json
import os
import pathlib
import random
import shutil
import subprocess
import threading

from libswarm import PROGRAM, Node, Swarm, Unix, check, main, wait_for


def write(path, size, seed):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(random.Random(seed).randbytes(size))
    return path


def succeed(node, *args, cwd=None):
    done = node.cli(*map(str, args), cwd=cwd)
    check(done.returncode == 0, f"{args}: {done}")
    return done.stdout.decode().strip()


def edit_invisibly(path, text=b"an edit that keeps size and time"):
    """Changes the file as a failing disk or a tag editor does, and returns the new content."""
    before = path.stat()
    with open(path, "r+b") as f:
        f.seek(before.st_size // 2)
        f.write(text)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    return path.read_bytes()


def repair_after_a_check_and_a_restart_keeps_the_old_bytes():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        source, node = swarm.start(2)
        single, member = write(top / "single", 300000, 1), write(top / "folder" / "member", 3000, 2)
        link = succeed(source, "share", single)
        succeed(node, "fetch", link, "-o", top / "first")
        succeed(node, "fetch", link, "-o", top / "second")
        succeed(node, "fetch", succeed(source, "share", top / "folder"), "-o", top / "album")
        # The node serves "second" instead of "first" once it has found the damage, and must still repair "first".
        (top / "first").chmod(0o750)
        damaged = {top / "first": single, top / "album" / "member": member}
        edits = {path: edit_invisibly(path) for path in damaged}
        for _ in range(2):
            done = node.cli("files", "--check")
            check(done.returncode == 1 and b" 2 damaged" in done.stderr, f"{done}")
            node.stop()
            node.start().wait_ready()
        succeed(node, "files", "--check", "--repair")
        for path, original in damaged.items():
            check(filecmp.cmp(path, original, shallow=False), f"{path} is not repaired")
            check(pathlib.Path(f"{path}.before-repair").read_bytes() == edits[path], f"the old bytes of {path} are lost")
        check((top / "first").stat().st_mode & 0o777 == 0o750, "the repair changed the file's mode")
        succeed(node, "files", "--check")
        second_edit = edit_invisibly(top / "album" / "member", b"another edit")
        succeed(node, "files", "--check", "--repair")
        check((top / "album" / "member.before-repair-2").read_bytes() == second_edit, "the second edit is lost")
        check((top / "album" / "member.before-repair").read_bytes() == edits[top / "album" / "member"],
              "the first edit is lost")


def fetch_never_reports_a_damaged_local_copy_as_verified():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        source, node = swarm.start(2)
        original = write(top / "original", 300000, 1)
        link = succeed(source, "share", original)
        succeed(node, "fetch", link, "-o", top / "first")
        edit = edit_invisibly(top / "first")
        done = node.cli("fetch", link, "-o", str(top / "first"))
        check(done.returncode != 0 and (top / "first").read_bytes() == edit, f"{done}")
        succeed(node, "fetch", link, "-o", top / "second")
        check(filecmp.cmp(top / "second", original, shallow=False), "the damaged copy was copied")


def the_content_decides_between_file_and_folder():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        source, first, second = swarm.start(3)
        photo, single = write(top / "src" / "photos" / "day" / "1.jpg", 200000, 1), write(top / "src" / "one", 5000, 2)
        cut = succeed(source, "share", top / "src" / "photos").split("&")[0]
        (top / "here").mkdir()
        for node in (first, second):  # The second node finds the folder in place already.
            succeed(node, "fetch", cut, cwd=top / "here")
            check(filecmp.cmp(top / "here" / "photos" / "day" / "1.jpg", photo, shallow=False), "the folder differs")
        succeed(first, "fetch", succeed(source, "share", single) + "&kind=folder&size=1", cwd=top / "here")
        check(filecmp.cmp(top / "here" / "one", single, shallow=False), "a file with kind=folder differs")


def a_path_that_differs_for_the_node_is_refused():
    if not shutil.which("unshare") or subprocess.run(["unshare", "-Urm", "true"], check=False).returncode != 0:
        return "SKIPPED: mount namespaces are not available"
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        source, = swarm.start(1)
        link = succeed(source, "share", write(top / "original", 1000, 1))
        hidden = write(top / "private" / "mine", 1000, 2).parent
        node = Node(swarm, 1)
        node.log = open(node.dir + ".log", "ab")
        script = 'mount -t tmpfs tmpfs "$0" && echo other > "$0/mine" && exec "$@"'
        node.process = subprocess.Popen(["unshare", "-Urm", "sh", "-c", script, hidden, PROGRAM, "run", "--data-dir",
                                         node.dir, "--listen", "127.0.0.1:0"], stdout=subprocess.PIPE, stderr=node.log)
        node.wait_ready()
        for args in (("fetch", link, "-o", f"{hidden}/new/file"), ("share", f"{hidden}/mine")):
            done = node.cli(*args)
            check(done.returncode == 1 and b"does not see the same" in done.stderr, f"{done}")
        succeed(node, "fetch", link, "-o", top / "common" / "file")


def another_nodes_events_show_the_id_of_public_content_only():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        owner, friend, curious = swarm.start(3)
        wait_for("the peers", lambda: all(len(n.json("GET", "/v1/peers")["peers"]) == 2 for n in swarm.nodes))
        connection = Unix(os.path.join(curious.dir, "api.sock"), 60)
        connection.request("GET", "/v1/events", headers={"Accept": "application/x-ndjson"})
        response, events = connection.getresponse(), []
        threading.Thread(target=lambda: events.extend(iter(response.readline, b"")), daemon=True).start()
        private = json.loads(succeed(owner, "share", "--json", write(top / "private", 100000, 1)))
        succeed(friend, "fetch", f"ghost:{private['root']}", "-o", top / "copy")
        found = friend.json("POST", "/v1/dht/find", {"target": private["root"], "want": "providers"})
        check(owner.id in [p["id"] for p in found["providers"]], f"the provider is not found: {found}")
        (top / "links").mkdir()
        (top / "links/link").symlink_to("file")
        links = json.loads(succeed(owner, "share", "--json", "--symlinks", "keep", top / "links"))
        succeed(friend, "fetch", f"ghost:{links['root']}", "-o", top / "links-copy")
        public = json.loads(succeed(owner, "share", "--json", "--public", write(top / "public", 100000, 2)))
        check(public["public"] and not private["public"], f"{public} {private}")
        wait_for("the public id", lambda: any(public["root"].encode() in event for event in events))
        check(not any(private["root"].encode() in event for event in events), "an event shows the private id")
        check(not any(links["root"].encode() in event for event in events), "an event shows the id of a folder with links")
        succeed(curious, "fetch", f"ghost:{public['root']}", "-o", top / "taken")
        swarm.drain()


def force_does_not_replace_a_fifo():
    with Swarm() as swarm:
        sharer, fetcher = swarm.start(2)
        top = pathlib.Path(swarm.dir)
        write(top / "source/data", 50000, 1)
        (top / "copy").mkdir()
        os.mkfifo(top / "copy/data")
        (top / "link").symlink_to("copy/data")
        for source, target in (("source/data", "copy/data"), ("source/data", "link"), ("source", "copy")):
            link = sharer.cli("share", str(top / source)).stdout.decode().strip()
            for node, options in ((fetcher, ()), (fetcher, ("--force",)), (sharer, ("--force",))):
                done = node.cli("fetch", link, "-o", str(top / target), *options)
                check(done.returncode != 0 and b"FIFO" in done.stderr and b"--force" not in done.stderr, f"{done}")
                check((top / "copy/data").is_fifo(), "the FIFO was replaced")


if __name__ == "__main__":
    main(force_does_not_replace_a_fifo, repair_after_a_check_and_a_restart_keeps_the_old_bytes, fetch_never_reports_a_damaged_local_copy_as_verified,
         the_content_decides_between_file_and_folder, a_path_that_differs_for_the_node_is_refused,
         another_nodes_events_show_the_id_of_public_content_only)
