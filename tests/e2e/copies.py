"""Parts of a folder are announced and passed on, and `providers LINK` counts the copies."""
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess

from files import restart, transfer
from follow import expect, read_tree, root_of, write_tree
from libswarm import PATIENCE, PROGRAM, Swarm, check, extended, main, wait_for

RECIPE = pathlib.Path(os.environ.get("GN_SOURCE_DIR", "."), "docs/recipes/keep-three-copies.md")
FILES = {f"{region}/{i}": f"{region} {i} ".encode() * 500 for region in ("eu", "us") for i in range(3)}


def files_in(region):
    return {name: content for name, content in FILES.items() if name.startswith(region)}


def share(node, *options, files=FILES, name="data"):
    return expect(node.cli("share", write_tree(pathlib.Path(f"{node.dir}-{name}"), files), *options))


def fetch(node, link, *only, name="copy"):
    target = pathlib.Path(f"{node.dir}-{name}")
    expect(node.cli("fetch", link, "-o", target, *(f"--only={pattern}" for pattern in only)))
    return target


def copies(node, link, timeout="2s"):
    return {copy["id"]: copy["state"] for copy in map(json.loads, node.cli("providers", link, "--json", "--timeout", timeout).stdout.splitlines())}


def await_copies(node, link, expected, timeout="2s"):
    wait_for(f"the copies {list(expected.values())}", lambda: copies(node, link, timeout) == {n.id: state for n, state in expected.items()}, 30)


def listed(node):
    return [(file["state"], file["name"], file["have"], file["size"]) for file in node.json("GET", "/v1/files")["files"]]


def providers_labels_whole_copies_parts_and_dead_nodes():
    with Swarm() as swarm:
        asker, publisher, mirror, part, dead = swarm.start(5)
        link = share(publisher)
        expect(asker.cli("ls", link))
        kept = fetch(mirror, link)
        fetch(part, link, "/eu/"), fetch(dead, link)
        await_copies(asker, link, {publisher: "whole", mirror: "whole", part: "part", dead: "whole"})
        check(copies(part, link)[part.id] == "part", "a node omits its own part")
        dead.kill()
        (kept / "us/1").unlink()
        expect(mirror.cli("files", "--check"))
        await_copies(asker, link, {publisher: "whole", mirror: "part", part: "part", dead: "unreachable"})
        lines = [line.split() for line in expect(publisher.cli("providers", link, "--timeout", "2s")).splitlines()]
        check(lines[0] == [publisher.id, socket.gethostname(), "whole"] and lines[-1] == [dead.id, "-", "unreachable"], lines)

        # The link still names the publisher, which responds that it has no copy.
        expect(publisher.cli("files", "--unshare", link))
        lines = asker.cli("providers", link, "--timeout", "2s")
        expect(lines, 3, "no node with a whole copy")
        check(publisher.id.encode() not in lines.stdout and lines.stdout.count(b" part\n") == 2, lines.stdout)
        swarm.drain()


def parts_are_listed_and_serve_the_whole_folder_after_a_restart():
    with Swarm() as swarm:
        third, publisher, eu, us = swarm.start(4)
        link, size = share(publisher), sum(map(len, FILES.values()))
        bare = link.partition("?")[0]
        fetch(eu, link, "/eu/"), fetch(us, link, "/us/")
        publisher.stop(), eu.stop()
        restart(eu)
        check(listed(eu) == [("part", "n1-data", size // 2, size)], listed(eu))
        expect(eu.cli("files", "--pin", link), 3, "only a part")
        check(read_tree(fetch(third, link, "/eu/", name="part")) == files_in("eu"), "the part was not passed on")
        expect(eu.cli("files", "--unshare", link))
        check(listed(eu) == [], listed(eu))
        check(read_tree(fetch(eu, bare, name="whole")) == FILES, "two parts do not give the whole folder")
        fetch(us, link, name="whole")
        check([state for state, *_ in listed(us)] == ["complete"], listed(us))
        swarm.drain()


@extended
def a_part_keeps_only_its_own_files_when_other_content_is_removed():
    with Swarm() as swarm:
        publisher, node, other = swarm.start(3)
        link, larger = share(publisher), share(publisher, files=FILES | {"more": b"more"}, name="larger")
        fetch(node, link, "/eu/"), fetch(node, larger, name="larger")
        expect(node.cli("files", "--unshare", larger))

        def served():
            return {e["path"] for e in node.json("GET", f"/v1/files/{root_of(link)}/entries")["entries"] if e["local"]}
        check(served() == set(files_in("eu")), served())
        for i in range(33):  # These lists exceed the limit of incomplete folders.
            expect(node.cli("ls", share(other, files={"n": b"%d" % i})))
        publisher.kill()
        number = node.json("POST", "/v1/transfers", {"link": link, "path": node.dir + "-all"})["id"]
        wait_for("the local files", lambda: transfer(node, number)["have"] > 0)
        check([state for state, *_ in listed(node)] == ["fetching"], listed(node))
        node.json("DELETE", f"/v1/transfers/{number}")
        check(read_tree(fetch(other, link, "/eu/")) == files_in("eu") and listed(node)[0][0] == "part", listed(node))


@extended
def a_part_of_a_restricted_share_is_neither_announced_nor_served():
    with Swarm() as swarm:
        publisher, friend, stranger = swarm.start(3)
        link = share(publisher, "--to", friend.id)
        fetch(friend, link, "/eu/")
        friend.stop()
        restart(friend)
        check([(f["state"], f["restricted"]) for f in friend.json("GET", "/v1/files")["files"]] == [("part", True)], listed(friend))
        await_copies(friend, link, {publisher: "whole"})
        check(copies(stranger, f"ghost:{root_of(link)}?peer={friend.address}") == {}, "a stranger has found a copy")
        friend.kill()  # A provider with a record would now be reported as unreachable.
        check(copies(stranger, f"ghost:{root_of(link)}") == {}, "a restricted part was announced")


@extended
def the_recipe_replaces_a_lost_copy_within_one_round():
    line = re.search(r"^link=.*?; }$", RECIPE.read_text(), re.S | re.M)[0]
    with Swarm() as swarm:
        publisher, *volunteers = swarm.start(5)
        expect(publisher.cli("kv", "space", "new", "--name", "archive"))
        link = share(publisher)
        expect(publisher.cli("kv", "put", "archive/data", link))
        ticket = expect(publisher.cli("kv", "space", "invite", "archive"))

        def run_line(node):
            os.makedirs(node.dir + "-home", exist_ok=True)
            command = f'ghostnet() {{ "{os.path.abspath(PROGRAM)}" --data-dir "{node.dir}" "$@"; }}; {line}'
            expect(subprocess.run(["sh", "-c", command], cwd=node.dir + "-home", capture_output=True, timeout=60 * PATIENCE))
            return os.path.exists(node.dir + "-home/mirror/current")

        def run_round(nodes):
            holders = []
            for node in nodes:
                if run_line(node):  # The volunteers run the line at different minutes.
                    holders.append(node)
                    wait_for("the announcement", lambda: copies(publisher, link).get(node.id), 30)
            return holders
        for node in volunteers:
            expect(node.cli("kv", "space", "join", ticket))
        check(run_round(volunteers) == volunteers[:2], "the first round does not give three copies")
        check(socket.gethostname() in expect(volunteers[3].cli("providers", link)).split("\n")[0], "a member has no host name")
        volunteers[0].kill()
        check(run_round(volunteers[1:]) == volunteers[1:3], "a dead node's copy was not replaced once")
        shutil.rmtree(pathlib.Path(volunteers[1].dir + "-home/mirror/current/eu").resolve())
        expect(volunteers[1].cli("files", "--check", "--repair"))
        check(read_tree(pathlib.Path(volunteers[1].dir + "-home/mirror/current").resolve()) == FILES, "the missing files were not repaired")
        wait_for("the repaired copy", lambda: copies(publisher, link)[volunteers[1].id] == "whole", 30)
        pathlib.Path(volunteers[1].dir + "-home/mirror/current/us/0").write_bytes(FILES["us/0"] + b"an edit")
        expect(volunteers[1].cli("files", "--check", "--repair"))
        wait_for("the edited copy", lambda: copies(publisher, link)[volunteers[1].id] == "part", 30)
        check(run_round(volunteers[1:]) == volunteers[1:], "an incomplete copy was not replaced")
        pathlib.Path(volunteers[1].dir + "-home/mirror/current/us/0").unlink()
        expect(volunteers[1].cli("files", "--check", "--repair"))
        check(read_tree(pathlib.Path(volunteers[1].dir + "-home/mirror/current").resolve()) == FILES, "the deleted edit was not repaired")


def ls_sums_each_directory_down_to_a_depth():
    with Swarm() as swarm:
        node, = swarm.start(1)
        top = write_tree(pathlib.Path(swarm.dir, "tree"), {"a/b/c/1": b"1", "a/b/2": b"22", "a/3": b"4444", "ab/4": b"8" * 8, "top": b"t"})
        (top / "a/void").mkdir(), (top / "a/link").symlink_to("3")
        link = expect(node.cli("share", top))

        def rows(*options):
            return [(e["path"], e["size"], e.get("files")) for e in map(json.loads, expect(node.cli("ls", link, "--json", *options)).splitlines())]
        check(rows("--depth", "1") == [("a", 7, 3), ("ab", 8, 1), ("top", 1, None)], rows("--depth", "1"))
        expected = [("a/3", 4, None), ("a/b", 3, 2), ("a/link", 0, None), ("a/void", 0, 0), ("a", 7, 3)]
        check(rows("--depth", "2", "--only", "/a/") == expected, rows("--depth", "2", "--only", "/a/"))
        check(expect(node.cli("ls", link, "--depth", "1")).split("\n")[0].split() == ["folder", "7", "B", "3", "files", "a/"], "the text")
        expect(node.cli("ls", link, "--depth", "0"), 2, "from 1 to 128")


if __name__ == "__main__":
    main(providers_labels_whole_copies_parts_and_dead_nodes, parts_are_listed_and_serve_the_whole_folder_after_a_restart,
         a_part_keeps_only_its_own_files_when_other_content_is_removed, a_part_of_a_restricted_share_is_neither_announced_nor_served,
         the_recipe_replaces_a_lost_copy_within_one_round, ls_sums_each_directory_down_to_a_depth)
