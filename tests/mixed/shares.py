"""The last release and this release download each other's updates, and the old node never shares an excluded or sensitive file.

usage: shares.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import json
import os
import pathlib
import subprocess
import sys
import warnings

from contents import NEW, OLD, start_node, version  # This import takes OLD_PROGRAM, and adds tests/e2e to the path.
from exclude import MODES, paths_of
from libsend import Machine
from libswarm import Swarm, check, main
from releases import differences, expect, make
from share_defaults import CODE, SECRETS, chmod, modes_in, send, share
from updates import outcome, start


def old_and_new_nodes_download_each_others_updates_with_renamed_files() -> None:
    with Swarm() as swarm:
        nodes = [start_node(swarm, program) for program in (NEW, OLD)]
        for source, node in nodes, nodes[::-1]:
            link = ""
            for number in 1, 2:
                files = version(number + 2 * source.index)
                top = make(pathlib.Path(f"{source.dir}-v{number}"), files | {f"app-{number}/text": files["text"][::-1], "twin": files["photo"]})
                link = source.json("POST", "/v1/files", {"path": str(top), **({"since": link} if link else {})})["link"]
                check(outcome(node, start(node, link, f"{node.dir}-copy", overwrite=True)) == "done", f"node {node.index} has failed")
                check(all(line.startswith(b"Only in " + os.fsencode(f"{node.dir}-copy")) for line in differences(top, f"{node.dir}-copy").splitlines()),
                      f"version {number} differs on node {node.index}")
            check("&patch=" in link, f"the link has no patch: {link}")


def an_old_node_never_ignores_a_pattern_to_exclude() -> None:
    with Swarm() as swarm:
        old = start_node(swarm, OLD)
        top = make(pathlib.Path(swarm.dir, "site"), {"page": b"page", ".env": b"secret"})
        for options in [], ["--copy"], ["--copy", "--since", "ghost:" + "b" * 51 + "a"]:
            done = subprocess.run([NEW, "--data-dir", old.dir, "share", top, "--exclude", ".env", *options], capture_output=True, check=False)
            sizes = [file["size"] for file in old.json("GET", "/v1/files")["files"]]
            check(set(sizes) <= {4} and (done.returncode != 0 or sizes == [4]), f"{options}: {done.stderr!r}, {sizes}")


def the_command_omits_credentials_through_an_old_node() -> None:
    with Swarm() as swarm:
        old, top = start_node(swarm, OLD), pathlib.Path(swarm.dir)
        project = make(top / "project", CODE | SECRETS | {"caf\udce9 [1] #{a,b}*/.env": b"secret", "link": "main.c"})
        for mode in MODES:
            file = share(old, project, *mode, text="omitted 13 paths")
            check(file["size"] == sum(map(len, CODE.values())) and file["skipped"] == 13 and "link" in paths_of(old, file["link"]), str(file))
            whole = share(old, project, "--all", *mode)
            check(paths_of(old, whole["link"]) > set(SECRETS) and share(old, project, "--since", whole["link"], *mode)["root"] == whole["root"], str(whole))
            expect(old.cli("share", project, "--since", "ghost:" + "b" * 51 + "a", *mode), 6, "cannot tell whether the old version had it")
            make(top / "site", {"page": b"1", "a.log": b"secret", "conf/key": b"secret", "b.pem": b"secret", "own": b"secret"})
            patterns = [word for pattern in ("*.log", "/site/conf", "- *.pem", top / "site/own", "none") for word in ("--exclude", pattern)]
            file = json.loads(expect(old.cli("share", "site", *patterns, "--json", *mode, cwd=top)))
            check(paths_of(old, file["link"]) == {"page"} and file["unmatched"] == ["none"], str(file))


def the_python_package_omits_credentials_through_an_old_node() -> None:
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python"))
    import ghostnet
    with Swarm() as swarm, warnings.catch_warnings(record=True):
        old = start_node(swarm, OLD)
        project, client = make(pathlib.Path(swarm.dir, "project"), CODE | SECRETS), ghostnet.Client(old.dir)
        file = client.share(project, exclude=["none", ".git"])
        check(paths_of(old, file.link) == set(CODE) and file.skipped == file.omitted == 11 and file.unmatched == ["none"], str(file))
        whole = client.share(project, all=True)
        check(paths_of(old, whole.link) == {*CODE, *SECRETS} and client.share(project / ".ssh").omitted == 0, str(whole))
        check(client.share(project, since=whole.link).root == whole.root, "an update has withdrawn the credentials of its old version")


def an_old_node_accepts_the_umask_and_the_folders_own_patterns() -> None:
    with Swarm() as swarm:
        old = start_node(swarm, OLD)
        site = make(pathlib.Path(swarm.dir, "site"), {".gitignore": b"*.log\n", "page": b"page", "db.ini": b"secret", "a.log": b"secret"})
        chmod(site, {".gitignore": 0o644, "page": 0o644, "db.ini": 0o640})
        for mode in MODES:
            link = share(old, site, "--exclude-from", site / ".gitignore", *mode)["link"]
            check(paths_of(old, link) == {".gitignore", "page", "db.ini"} and "&protected=" in link, link)


def an_old_receiver_gets_links_and_private_and_protected_files() -> None:
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob", program=OLD) as bob:
        new, old = start_node(swarm, NEW), start_node(swarm, OLD)
        shared = {f"{number:02}/{name}": mode for number in range(60) for name, mode in (("a", 0o644), ("b", 0o640), ("c", 0o644))}
        site = make(alice.home / "site", {name: name.encode() for name in (*shared, "closed/list")} | {"link": "00"})
        chmod(site, shared | {"closed": 0o700})
        link = share(new, site)["link"]
        check("&protected=" in link and "&bitmap=" in link, link)
        check(outcome(old, start(old, link, bob.home / "fetched")) == "done", "the download has failed")
        send(alice, bob, new, "site")
        for copy in bob.home / "fetched", bob.home / "in/site":
            check(not differences(site, copy) and modes_in(copy) == shared | {"closed/list": 0o600}, str(modes_in(copy)))
        new.stop()
        new.launcher = lambda _, *words, **options: subprocess.Popen([OLD, *words], **options)
        new.start().wait_ready()
        listed = new.json("GET", "/v1/files")["files"]
        check([(file["name"], "&bitmap=" in file["link"]) for file in listed] == [("site", True)], f"after a downgrade: {listed}")


if __name__ == "__main__":
    main(old_and_new_nodes_download_each_others_updates_with_renamed_files, an_old_node_never_ignores_a_pattern_to_exclude,
         the_command_omits_credentials_through_an_old_node, the_python_package_omits_credentials_through_an_old_node,
         an_old_node_accepts_the_umask_and_the_folders_own_patterns, an_old_receiver_gets_links_and_private_and_protected_files)
