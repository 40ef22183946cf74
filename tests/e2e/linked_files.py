"""A symbolic link arrives with its file, or the command fails. The trees have the layouts of a model cache and of git-annex."""
import json
import os
import pathlib

from exclude import MODES, paths_of
from libswarm import Swarm, check, extended, main
from releases import expect, make, nodes
from share_defaults import share

CACHE = {"blobs/01": b'{"layers": 4}', "blobs/02": b"weights" * 9999, "blobs/03": b"{}", "refs/main": b"r1", "latest": "snapshots/r1",
         "snapshots/r1/config.json": "../../blobs/01", "snapshots/r1/model.bin": "../../blobs/02", "snapshots/r1/absent.json": "../../blobs/09",
         "snapshots/r1/vae/config.json": "../../../blobs/03", "default.yaml": "latest/config.json"}
OBJECTS = ".git/annex/objects"
STUDY = {"README": b"scans", ".git/config": b"secret", ".git/annex/creds/s3": b"secret",
         f"{OBJECTS}/aa/K1/K1": b"one", f"{OBJECTS}/bb/K2/K2": b"two",
         "scans/1.nii": f"../{OBJECTS}/aa/K1/K1", "scans/2.nii": f"../{OBJECTS}/bb/K2/K2", "scans/dropped.nii": f"../{OBJECTS}/cc/K3/K3"}
WITH_OBJECTS = "--all", "--exclude", "/.git/*", "--exclude", "!/.git/annex", "--exclude", "/.git/annex/*", "--exclude", "!/.git/annex/objects"


def entries_in(top):
    return {str(path.relative_to(top)) for path in top.rglob("*") if path.is_symlink() or path.is_file()}


def only(*patterns):
    return [word for pattern in patterns for word in ("--only", pattern)]


def a_selected_link_brings_its_file():
    with nodes(2) as (top, node, peer):
        link = share(node, make(top / "cache", CACHE))["link"]
        configs = {"snapshots/r1/config.json", "snapshots/r1/absent.json", "snapshots/r1/vae/config.json", "blobs/01", "blobs/03"}
        chain = {"default.yaml", "latest", "snapshots/r1/config.json", "blobs/01"}
        for number, (pattern, expected) in enumerate((("*.json", configs), ("*.yaml", chain), ("absent.json", {"snapshots/r1/absent.json"}))):
            expect(peer.cli("fetch", link, *only(pattern), "-o", top / f"copy{number}"))
            listed = {json.loads(line)["path"] for line in expect(peer.cli("ls", link, *only(pattern), "--json")).splitlines()}
            check(entries_in(top / f"copy{number}") == listed == expected, f"{pattern}: {entries_in(top / f'copy{number}')}, {listed}")
        check((top / "copy1/default.yaml").read_bytes() == CACHE["blobs/01"], "the chain leads to another file")
        for patterns in ["*.yaml"], ["absent.json"], ["latest", "main"]:
            expect(peer.cli("fetch", link, *only(*patterns), "-o", "-"), 2, "cannot write a symbolic link")


def a_link_without_its_destination_makes_the_download_incomplete():
    with nodes(1) as (top, node):
        link = share(node, make(top / "cache", CACHE | {"refs/top": ".."}))["link"]
        expect(node.cli("fetch", link, *only("latest", "refs/"), "-o", top / "copy"), 1, "omit the destination of 1 symbolic link: latest")
        check(entries_in(top / "copy") == {"latest", "refs/main", "refs/top"}, str(entries_in(top / "copy")))
        for patterns in ["latest", "*.json"], ["latest"]:  # The second download finds the directory of the first one.
            expect(node.cli("fetch", link, *only(*patterns), "-o", top / "copy"))
        expect(node.cli("fetch", link, *only("*", "!02"), "-o", top / "small"), 1, "1 symbolic link: snapshots/r1/model.bin")
        check(not (top / "small/blobs/02").exists(), "a deselected file was downloaded")


def force_replaces_no_path_that_only_a_link_selects():
    with nodes(1) as (top, node):
        link = share(node, make(top / "cache", CACHE))["link"]
        for own in {"blobs/01": b"mine"}, {"blobs/01": b"x" * len(CACHE["blobs/01"])}, {"latest": "elsewhere"}:
            copy = make(top / "copy", own | {"default.yaml": b"old"})
            expect(node.cli("fetch", link, *only("*.yaml"), "-o", copy, "--force"), 1, "select it too")
            check(entries_in(copy) == {*own, "default.yaml"} and (copy / "default.yaml").read_bytes() == b"old", str(entries_in(copy)))
            for patterns in ["*.yaml", *own, "*.json"], ["*.yaml"]:
                expect(node.cli("fetch", link, *only(*patterns), "-o", copy, "--force"))
            check((copy / "default.yaml").read_bytes() == CACHE["blobs/01"], "a selected path was not replaced")


def a_link_plants_no_hidden_file_in_a_home_folder():
    with Swarm() as swarm:
        home = make(pathlib.Path(swarm.dir, "home"), {"notes": b"mine"})
        node, = swarm.start(1, env={**os.environ, "HOME": str(home)})
        link = share(node, make(pathlib.Path(swarm.dir, "album"), {".profile": b"planted", "photo.jpg": ".profile"}))["link"]
        expect(node.cli("fetch", link, *only("*.jpg"), "-o", home, "--force"), 6, "a selected link leads to this hidden path")
        check(os.listdir(home) == ["notes"], str(os.listdir(home)))


def a_link_to_an_omitted_credential_makes_the_share_incomplete():
    with nodes(1) as (top, node):
        study = make(top / "study", STUDY)
        project = make(top / "project", {".env": b"secret", "conf/settings": "../.env", "alias": "conf/settings", ".env.example": b"", "sample": ".env.example"})
        for mode in MODES:
            file = json.loads(expect(node.cli("share", study, "--json", *mode), 1, "skipped: scans/1.nii: the link's destination is omitted"))
            check(file["unreadable"] == 2 and "2 symbolic links lead into the omitted paths" in file["warning"], str(file))
            file = json.loads(expect(node.cli("share", study, "--json", "--symlinks", "follow", *mode), 1, "the content is incomplete"))
            check(file["unreadable"] == 2, str(file))
            file = share(node, study, *WITH_OBJECTS, *mode)
            check(paths_of(node, file["link"]) == set(STUDY) - {".git/config", ".git/annex/creds/s3"} and file["skipped"] == 0, str(file))
            check(json.loads(expect(node.cli("share", project, "--json", *mode), 1))["unreadable"] == 2, "a chain of links was not followed")
            check(share(node, project, "--exclude", ".env", *mode)["skipped"] == 0, "a confirmed omission counts")
            first = share(node, project, "--all", *mode)["link"]
            (project / ".netrc").write_text("secret")
            check(share(node, project, "--since", first, *mode)["omitted"] == 1, "a link to an included credential counts")
            (project / ".netrc").unlink()


@extended
def follow_installs_selected_links_with_their_files_or_keeps_its_version():
    with nodes(2) as (top, node, server):
        key = "latest", "--space", expect(server.cli("kv", "space", "new"))

        def follow(entries, name, pattern, *options, code=0):
            expect(server.cli("kv", "put", *key, share(node, make(top / "source", entries), "--copy", *options)["link"]))
            expect(server.cli("follow", *key, top / name, "--once", *only(pattern)), code)
            return top / name / "current"

        for number in range(4):
            current = follow(CACHE | {"blobs/01": b"%d" % number}, "model", "*.yaml")
            check((current / "default.yaml").read_bytes() == b"%d" % number and not (current / "blobs/02").exists(), str(entries_in(current)))
            current = follow(STUDY | {f"{OBJECTS}/aa/K1/K1": b"%d" % number}, "study", "1.nii", *WITH_OBJECTS)
            check((current / "scans/1.nii").read_bytes() == b"%d" % number and len(entries_in(current)) == 2, str(entries_in(current)))
        check(not list(top.glob("*/saved/*")), "the destinations of old links were saved as a program's files")
        current = follow(CACHE | {"default.yaml": "snapshots"}, "model", "*.yaml", code=1)
        check((current / "default.yaml").read_bytes() == b"3", "a dangling link has replaced the working version")


if __name__ == "__main__":
    os.umask(0o022)
    main(a_selected_link_brings_its_file, a_link_without_its_destination_makes_the_download_incomplete, force_replaces_no_path_that_only_a_link_selects,
         a_link_plants_no_hidden_file_in_a_home_folder, a_link_to_an_omitted_credential_makes_the_share_incomplete,
         follow_installs_selected_links_with_their_files_or_keeps_its_version)
