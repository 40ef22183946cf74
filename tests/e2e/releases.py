"""A fetch gives the exact tree: symbolic links, flags, --delete, verified reads and --standalone."""
import contextlib
import http.client
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

from libswarm import PATIENCE, PROGRAM, Swarm, check, extended, main, run, wait_for

# Users still run these commands, which the recipe had before `ghostnet follow` existed.
CREATE = """\
ghostnet kv space name releases $(ghostnet kv space new)
ghostnet kv space invite releases > ticket
"""
LOOP = """\
ghostnet kv space name releases $(ghostnet kv space join - < ticket)
failed() { echo "the update failed with exit code $1" >&2; sleep 20; }
update() { installed=; if ghostnet fetch "$1" -o app --force --delete --timeout 10m; then installed=$1; echo updated; else failed $?; fi; }
while sleep 2; do link=$(ghostnet kv get releases/latest) && [ "$link" != "$installed" ] && update "$link"; done &
"""
PUBLISH = """\
old=$(ghostnet kv get releases/latest 2>/dev/null || true)
link=$(ghostnet share dist --copy --symlinks keep --since "$old" --json | jq -enr 'input | select(.skipped == 0 and .size > 0).link') && ghostnet kv put releases/latest "$link"
"""
LARGE = random.Random(1).randbytes(5_000_000)
# Bytes are a file, a string is a symbolic link, and None is an empty folder. Each type changes into each other type.
VERSIONS = [
    {"lib/a.so.1": b"one", "lib/a.so": "a.so.1", "lib64": "lib", "bin/a": "../lib64/a.so", "conf": b"file", "doc/x": b"x",
     "old/deep/y": b"y", "void": None, "caf\udce9": "missing\udce9", "data": LARGE[:200_000]},
    {"lib/a.so.2": b"two", "lib/a.so": "a.so.2", "lib64/a.so.2": b"other", "bin/a": b"a", "conf/main": b"m", "doc": b"file",
     "void": "lib", "data": LARGE[:200_000]},
    {"lib/a.so.2": b"2", "lib64": "./lib/", "bin/a": "../lib64/a.so.2", "conf": "doc", "doc": None, "data": LARGE[:300_000]},
]


def make(top, entries):
    shutil.rmtree(top, ignore_errors=True)
    for name, content in entries.items():
        path = top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if content is None:
            path.mkdir()
        elif isinstance(content, str):
            path.symlink_to(content)
        else:
            path.write_bytes(content)
    return top


def differences(a, b):
    done = subprocess.run(["diff", "-rq", "--no-dereference", a, b], capture_output=True)
    return done.stdout + done.stderr


def expect(done, code=0, text=""):
    check(done.returncode == code and text.encode() in done.stderr, f"{done.args[3:]} exited with {done.returncode}: {done.stderr}")
    return done.stdout.decode(errors="replace").strip()


def share(node, top, entries):
    return expect(node.cli("share", make(top, entries), "--symlinks", "keep"))


def flip(path, offset):
    before = path.stat()
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def post(node, token, target, body):
    is_json = isinstance(body, dict)
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json" if is_json else "application/octet-stream"}
    request = urllib.request.Request(node.api + target, json.dumps(body).encode() if is_json else body, headers)
    try:
        return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request))
    except urllib.error.HTTPError as error:
        return json.load(error)


@contextlib.contextmanager
def nodes(count):
    with Swarm() as swarm:
        yield pathlib.Path(swarm.dir), *swarm.start(count)
        swarm.drain()


def a_shell_loop_brings_three_versions_to_three_machines():
    create, follow, publish = CREATE, LOOP, PUBLISH

    def type_block(node, home, block, succeeds=True):
        script = f'ghostnet() {{ "{os.path.abspath(PROGRAM)}" --data-dir "{node.dir}" "$@"; }}\n' + block
        with open(home / "log", "ab") as log:
            shell = subprocess.Popen(["bash", "-c", script], cwd=home, stdout=log, stderr=log, start_new_session=True)
        check((shell.wait(30 * PATIENCE) == 0) == succeeds, (home / "log").read_text())
        return shell.pid

    with nodes(4) as (top, build, *servers), contextlib.ExitStack() as loops:
        type_block(build, top, create)
        homes = [make(top / f"web{node.index}", {"ticket": (top / "ticket").read_bytes()}) for node in servers]
        for node, home in zip(servers, homes):
            loops.callback(os.killpg, type_block(node, home, follow), signal.SIGKILL)
        for number, entries in enumerate(VERSIONS, 1):
            if number == 3:
                for incomplete in {"empty": None}, {**entries, "python": "/usr/bin/python3"}:
                    make(top / "dist", incomplete)
                    type_block(build, top, publish, succeeds=False)
            make(top / "dist", entries)
            if number == 2:
                servers[0].stop()
                servers[0].start().wait_ready()
                os.mkfifo(top / "dist/skipped")
                type_block(build, top, publish, succeeds=False)
                (top / "dist/skipped").unlink()
            type_block(build, top, "set -e\n" + publish)
            for home in homes:
                wait_for(f"version {number}", lambda: len(re.findall("(?m)^updated", (home / "log").read_text())) >= number, 30)
                found = differences(top / "dist", home / "app")
                check(not found, f"version {number}: {found} {(home / 'log').read_text()}")
        check("&patch=" in expect(build.cli("kv", "get", "releases/latest")), "the last version has no patch")


def a_killed_update_leaves_whole_files_and_deletes_only_at_its_end():
    with nodes(2) as (top, giver, taker):
        old = {"large": LARGE[::-1], "small": b"old", "extra": b"extra"}
        new = {"large": LARGE, "small": b"new", "link": "small"}
        live, link = make(top / "live", old), share(giver, top / "new", new)
        expect(giver.cli("limits", "up=1MB"))
        number = taker.json("POST", "/v1/transfers", {"link": link, "path": str(live), "overwrite": True, "delete": True})["id"]
        wait_for("some data", lambda: taker.json("GET", f"/v1/transfers/{number}")["have"] > 100, 20)
        taker.kill()
        check(all((live / name).read_bytes() in (old[name], new.get(name)) for name in old), "a file is neither old nor new")
        expect(giver.cli("limits", "up=0"))
        taker.start().wait_ready()
        wait_for("the resumed update", lambda: not differences(top / "new", live), 30)


def only_links_that_stay_inside_are_created_and_none_is_written_through():
    with nodes(2) as (top, giver, taker):
        unsafe = {"abs": str(top), "chain": "abs", "up": "../x", "trick": "real/top/..", "loop": "loop", "via": "mine/new"}
        link = share(giver, top / "v1", {"real/f": b"1", "real/top": "..", "d": "real", **unsafe})
        live = make(top / "live", {"mine": str(top)})
        expect(taker.cli("fetch", link, "-o", live), text="skipped 6 unsafe symbolic links: abs, chain")
        check(sorted(os.listdir(live)) == ["d", "mine", "real"] and os.readlink(live / "real/top") == "..", os.listdir(live))
        check("/symlinks?" in taker.json("GET", "/v1/files")["files"][0]["link"], "an earlier release would accept the mirror's link")
        check(expect(taker.cli("ls", link, "--only", "d")).startswith("symlink"), "ls does not show the type")
        expect(taker.cli("fetch", link, "-o", top / "part", "--only", "d"), 1, "omit the destination of 1 symbolic link: d")
        check(os.listdir(top / "part") == ["d"], "--only does not apply to links")
        link = share(giver, top / "v2", {"d/f": b"2"})
        expect(taker.cli("fetch", link, "-o", live), 1, "--force")
        expect(taker.cli("fetch", link, "-o", live, "--force"))
        check([(live / name).read_bytes() for name in ("real/f", "d/f")] == [b"1", b"2"], "the fetch wrote through a link")


def share_counts_skipped_links_and_follows_none_to_a_secret():
    with nodes(1) as (top, node):
        plain = make(top / "plain", {"f": b"f"})
        check(len({expect(node.cli("share", plain, "--symlinks", mode)) for mode in ("skip", "keep", "follow")}) == 1, "the links differ")
        links = make(top / "links", {"dir": "../plain", "file": "../plain/f", "broken": "none", "self": ".", "node": node.dir,
                                     "key": node.dir + "/identity.key", "store": node.dir + "/store"})
        check(json.loads(expect(node.cli("share", links, "--json", "-q", "--symlinks", "skip"), text="--symlinks"))["skipped"] == 7, "wrong count")
        for options in [], ["--copy"]:
            shared = json.loads(expect(node.cli("share", links, "--json", "--symlinks", "follow", *options)))
            paths = [entry["path"] for entry in node.json("GET", f"/v1/files/{shared['root']}/entries")["entries"]]
            check(paths == ["dir/f", "file"] and shared["skipped"] == 5, f"{paths} {shared}")
        expect(node.cli("share", links, "--symlinks", "yes"), 2, "expected safe, keep, follow or skip")
        token = pathlib.Path(node.dir, "api.token").read_text().strip()
        for target, body in ("/v1/files", {"path": str(links), "symlinks": "follow"}), ("/v1/transfers", {"link": shared["link"], "delete": True}):
            check("only on the Unix socket" in post(node, token, target, body)["detail"], f"TCP accepts {body}")


def a_refused_update_adds_nothing_and_a_forced_one_applies_the_flags():
    with nodes(1) as (top, node):
        modes = {"run": (0o755, 0o640, 0o750), "text": (0o644, 0o700, 0o600), "secret": (0o600, 0o644, 0o600)}
        equal = {name: name.encode() for name in modes}
        source, live = make(top / "new", {**equal, "added": b"a", "z": b"new"}), make(top / "live", {**equal, "z": b"old"})
        for name, (shared, before, _) in modes.items():
            (source / name).chmod(shared)
            (live / name).chmod(before)
        link = expect(node.cli("share", source))
        expect(node.cli("fetch", link, "-o", live), 1, "a different file already exists")
        check(len(os.listdir(live)) == 4, os.listdir(live))
        expect(node.cli("fetch", link, "-o", live, "--force"))
        for name, (_, _, after) in modes.items():
            check((live / name).stat().st_mode & 0o777 == after, f"{name} has the mode {(live / name).stat().st_mode:o}")


def delete_stays_inside_its_target_and_spares_secrets():
    with nodes(1) as (top, node):
        link, outside = share(node, top / "app", {"d/f": b"f"}), make(top / "outside", {"kept": b"kept"})
        live = make(top / "live", {"sibling": b"s", "app/d": str(outside), "app/old/out": str(outside), "app/keys": None})
        os.link(node.dir + "/identity.key", live / "app/keys/id")
        delete = ("fetch", link, "--force", "--delete", "-o")
        for options in ["--delete", "--force"], ["--delete", "-o", live], ["--dry-run"], [*delete[2:], live, "--only", "d"]:
            expect(node.cli("fetch", link, *options, cwd=top), 2)
        listed = expect(node.cli(*delete, f"{live}/", "--dry-run")).split()
        check(sorted(listed) == [f"{live}/app/{name}" for name in ("d", "old", "old/out")] and all(map(os.path.lexists, listed)), listed)
        expect(node.cli(*delete, f"{live}/"), text="deleted 3 unlisted paths; kept 1 protected path")
        check(sorted(str(path.relative_to(live)) for path in live.rglob("*")) == ["app", "app/d", "app/d/f", "app/keys", "app/keys/id", "sibling"]
              and os.listdir(outside) == ["kept"], "the wrong entries were deleted")
        work = make(top / "work", {"synced/file": b"x", "link": str(outside)})
        expect(node.cli("folder", "add", work / "synced"))
        for target, why in (work, "synced"), (work / "synced/new", "synced"), (work / "link", "symbolic"), (top, "overlaps"), (node.dir + "/x", "data"):
            expect(node.cli(*delete, target), 6, why)
            check(not os.path.exists(f"{target}/d"), f"{target} was changed")
        expect(run("--data-dir", node.dir, *delete, live, env={**os.environ, "HOME": str(live / "app")}), 6, "home folder")


def fetch_unprivileged(node, link, target):
    unprivileged = ["setpriv", "--bounding-set=-all"] if os.geteuid() == 0 else []
    return subprocess.run([*unprivileged, PROGRAM, "fetch", link, "--standalone", "--data-dir", node.dir, "--listen", "127.0.0.1:0", "-f",
                           "--delete", "-o", target], capture_output=True, env={"HOME": str(target.parent / "home")}, timeout=30 * PATIENCE)


def a_denied_deletion_fails_after_the_rest_of_the_update():
    with nodes(1) as (top, node):
        link = share(node, top / "app", {"a.2": b"2", "a": "a.2"})
        live = make(top / "live", {"a.1": b"1", "a": "a.1", "locked/f": b"f"})
        (live / "locked").chmod(0o555)
        done = fetch_unprivileged(node, link, live)
        (live / "locked").chmod(0o755)
        expect(done, 6, "updated the files, but had no permission to delete 1 path: locked/f; deleted 1 unlisted path")
        check(os.readlink(live / "a") == "a.2" and sorted(os.listdir(live)) == ["a", "a.2", "locked"], "the update is incomplete")
        expect(fetch_unprivileged(node, link, live), text="deleted 2 unlisted paths")


@extended
def lost_and_found_stays_only_at_the_top():
    with nodes(1) as (top, node):
        link = share(node, top / "app", {"d/f": b"f"})
        for mode in 0, 0o700:
            live = make(top / "live", {"lost+found/#12": b"rescued", "d/lost+found": None})
            (live / "lost+found").chmod(mode)
            done = fetch_unprivileged(node, link, live)
            (live / "lost+found").chmod(0o755)
            expect(done, text="deleted 1 unlisted path; kept 1 protected path")
            check((live / "lost+found/#12").exists() and os.listdir(live / "d") == ["f"], "the wrong entries were deleted")


@extended
def delete_crosses_no_mount():
    if subprocess.run(["unshare", "-m", "true"], capture_output=True).returncode:
        return "SKIPPED: a mount namespace requires root"
    with nodes(1) as (top, node):
        link = share(node, top / "app", {"listed/f": b"f"})
        disk, live = make(top / "disk", {"kept": b"kept"}), make(top / "live", {"listed": None, "old/unlisted": None})
        script = 'mount --bind disk live/listed && mount --bind disk live/old/unlisted && exec "$@"'
        expect(subprocess.run(["unshare", "-m", "sh", "-c", script, "sh", os.path.abspath(PROGRAM), "fetch", link, "--standalone",
                               "--data-dir", node.dir, "-f", "--delete", "-o", live], cwd=top, capture_output=True,
                              env={"HOME": str(top / "home")}, timeout=30 * PATIENCE), text="kept 2 protected paths")
        check(sorted(os.listdir(disk)) == ["f", "kept"], os.listdir(disk))


def a_reader_gets_no_byte_of_a_damaged_copy():
    with nodes(2) as (top, giver, taker):
        for size in 100, 40_000, len(LARGE):
            link, copy = expect(giver.cli("share", make(top / str(size), {"f": LARGE[:size]}) / "f")), top / f"copy{size}"
            expect(taker.cli("fetch", link, "-o", copy))
            check(taker.ask("GET", f"/v1/files/{link[6:58]}", headers={"Range": f"bytes=7-{size - 9}"})[2] == LARGE[7:size - 8], "wrong range")
            flip(copy, size - 50)
            done = taker.cli("fetch", link, "-o", "-")
            check(done.returncode == 0 and done.stdout == LARGE[:size], f"{size}: {done.returncode} {done.stderr}")
        flip(top / "100/f", 0)
        root, = (file["root"] for file in giver.json("GET", "/v1/files")["files"] if file["size"] == 100)
        with contextlib.suppress(http.client.HTTPException):
            check(giver.ask("GET", f"/v1/files/{root}", headers={"Range": "bytes=0-9"})[0] >= 400, "the API returned damaged bytes")
        check(giver.cli("files", "--check").returncode == 1, "a check no longer finds the damaged file")


def a_reader_gets_no_byte_of_a_damaged_part_file():
    with nodes(2) as (top, giver, taker):
        link = expect(giver.cli("share", make(top / "source", {"f": LARGE}) / "f"))
        expect(giver.cli("limits", "up=500KB"))
        taker.json("POST", "/v1/transfers", {"link": link, "path": str(top / "copy")})

        def read(timeout):
            return taker.ask("GET", f"/v1/files/{link[6:58]}?timeout={timeout}", headers={"Range": "bytes=0-99"})
        check(read(30)[2] == LARGE[:100], "the first bytes are wrong")
        flip(next(top.glob(".copy*")), 50)
        status, _, body = read(1)
        check(status == 504 or body == LARGE[:100], f"the status is {status}")
        expect(giver.cli("limits", "up=0"))
        check(read(30)[2] == LARGE[:100], "the repaired bytes are wrong")


@extended
def standalone_fetches_do_not_hide_the_lasting_providers():
    with nodes(3) as (top, hub, giver, mirror):
        link = expect(giver.cli("share", make(top / "source", {"f": b"f"}) / "f"))
        expect(mirror.cli("fetch", link, "-o", top / "mirror"))
        for number in range(41):
            if number == 40:
                giver.stop()
            expect(run("--data-dir", hub.dir, "fetch", link, "--standalone", "-o", top / f"copy{number}", "--timeout", "30s",
                       env={**os.environ, "XDG_CACHE_HOME": str(top / "cache")}))


def a_standalone_fetch_needs_no_node_and_leaves_nothing():
    with nodes(1) as (top, giver):
        link, home = share(giver, top / "app", {**VERSIONS[0], "large": LARGE}), make(top / "home", {"tmp": None})
        env = {**os.environ, "HOME": str(home), "TMPDIR": str(home / "tmp"), "XDG_CACHE_HOME": str(home / "cache")}
        fetch = ("--data-dir", home / "none", "fetch", link)
        alone = (*fetch, "--standalone", "--listen", "127.0.0.1:0", "--via", giver.listen, "-o")
        expect(run(*fetch, env=env, cwd=top), 4, "--standalone")
        expect(run(*alone, "-", "--only", "conf", "--network", "other", "--timeout", "200ms", env=env), 5)
        check(expect(run(*alone, "-", "--only", "conf", "--public", env=env)) == "file", "wrong output")
        expect(giver.cli("limits", "up=100KB"))
        with subprocess.Popen([PROGRAM, *alone, top / "live"], env=env, stderr=subprocess.DEVNULL) as first:
            wait_for("a part file", lambda: list(top.glob("live/.large*")))
            first.send_signal(signal.SIGHUP)
        check(first.returncode == 130, f"the interrupted command exited with {first.returncode}")
        expect(giver.cli("limits", "up=0"))
        expect(run(*alone, top / "live", env=env))
        check(not differences(top / "app", top / "live"), differences(top / "app", top / "live"))
        left = [path for path in home.rglob("*") if not path.is_dir()]
        check(not left, f"the command has left {left}")
        records = re.findall(rb"(?m)^ghostnet_records(?:_owned)? (\d+)", giver.ask("GET", "/metrics")[2])
        check(records[0] == records[1], f"a temporary node has left a provider record: {records}")


def a_limited_upload_neither_renames_nor_reveals_a_share():
    with nodes(1) as (top, node):
        token, files = expect(node.cli("token", "new", "app", "--files")), make(top / "files", {"mine": b"open", "secret/pin": b"1234"})
        (files / "mine").chmod(0o755)
        owned = json.loads(expect(node.cli("share", files / "mine", "--json")))
        expect(node.cli("share", files / "secret", "--to", node.id))
        for content in b"open", b"1234":
            result = post(node, token, "/v1/files?name=guess", content)
            check((result["name"], result["path"], result["exposed"]) == ("guess", None, False) and "mine" not in result["link"], result)
        listed = [(file["path"], file["link"]) for file in node.json("GET", "/v1/files")["files"]]
        check((owned["path"], owned["link"]) in listed, listed)
        used = [limit["used"] for limit in node.json("GET", "/v1/limits")["limits"] if limit["name"] == "uploaded"]
        check(used == [4], f"the usage of 'uploaded' is {used}")


if __name__ == "__main__":
    os.umask(0o022)
    main(a_shell_loop_brings_three_versions_to_three_machines, a_killed_update_leaves_whole_files_and_deletes_only_at_its_end,
         only_links_that_stay_inside_are_created_and_none_is_written_through, share_counts_skipped_links_and_follows_none_to_a_secret,
         a_refused_update_adds_nothing_and_a_forced_one_applies_the_flags, delete_stays_inside_its_target_and_spares_secrets,
         delete_crosses_no_mount, a_reader_gets_no_byte_of_a_damaged_copy, a_standalone_fetch_needs_no_node_and_leaves_nothing,
         a_reader_gets_no_byte_of_a_damaged_part_file, a_denied_deletion_fails_after_the_rest_of_the_update,
         lost_and_found_stays_only_at_the_top, a_limited_upload_neither_renames_nor_reveals_a_share,
         standalone_fetches_do_not_hide_the_lasting_providers)
