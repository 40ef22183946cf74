#!/usr/bin/env python3
"""The dashboard, clicked through in headless Chromium by dashboard.mjs. Needs chromium, node, playwright-core and axe-core, which
./dev test --all installs; set GN_SHOTS to a folder to get a picture of a failure."""
import json
import os
import pathlib
import shutil
import subprocess

import swarm_commands
from fleet_health import SMALL_STORE
from libdays import movable_clock, small_disk
from libswarm import PATIENCE, PROGRAM, Node, Swarm, check, extended, main
from roots import allow, private_env

SOURCE = os.environ.get("GN_SOURCE_DIR", ".")
TOOLS = os.path.abspath(os.path.join(SOURCE, "build/tools"))
BYTES = {"Content-Type": "application/octet-stream"}
SCRIPT = b"localStorage.setItem('ran', 'yes')"
GALLERY = {
    "trip [1]/dot.gif": b"GIF89a\1\0\1\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\1\0\1\0\0\2\2D\1\0;",
    "page.html": b"<!doctype html><script>%s</script>" % SCRIPT,
    "page.png": b"<html><script>%s</script></html>" % SCRIPT,
    "drawing.svg": b'<svg xmlns="http://www.w3.org/2000/svg"><script>%s</script></svg>' % SCRIPT,
    "code.js": SCRIPT,
    "<b>name.txt": b"text",
}


def missing():
    if not shutil.which("node"):
        return "node is missing"
    for package in ("playwright-core", "axe-core"):
        if not os.path.isdir(os.path.join(TOOLS, "node_modules", package)):
            return f"{package} is missing in build/tools"
    return None if shutil.which("chromium") else "chromium is missing"


def describe(node, **more):
    """Returns the argument that tells a script about a node (see dashboard_checks.mjs)."""
    return json.dumps({"data": node.dir, "api": node.api, "id": node.id, **more})


def run_checks(script, *nodes):
    env = dict(os.environ, GN_TOOLS=TOOLS, GN_CHROMIUM=shutil.which("chromium"), GN_PROGRAM=os.path.abspath(PROGRAM))
    run = subprocess.run(["node", os.path.join(SOURCE, "tests/e2e", script), *nodes], env=env, stderr=subprocess.PIPE, timeout=400 * PATIENCE)
    check(run.returncode == 0, run.stderr.decode()[-20000:])


@extended
def people_click_through_the_dashboard():
    if missing():
        return f"SKIPPED: {missing()} (./dev test --all installs it)"
    with Swarm() as swarm:
        node, other, *_ = swarm.start(4, env=dict(os.environ, GHOSTNET_SET_LIMITS_NEW_PEERS="500"))
        theirs = json.loads(other.ask("POST", "/v1/files?name=theirs.txt", b"a file of another node\n" * 999, BYTES)[2])
        album = os.path.join(swarm.dir, "album")
        os.mkdir(album)
        for name in ("one.txt", "two.txt"):
            with open(os.path.join(album, name), "w") as file:
                file.write(name)
        folder = json.loads(other.cli("share", album, "--json").stdout)
        gallery = os.path.join(swarm.dir, "gallery")
        os.makedirs(os.path.join(gallery, "trip [1]"))
        for name, content in GALLERY.items():
            with open(os.path.join(gallery, name), "wb") as file:
                file.write(content)
        gallery_link = other.cli("share", "-q", gallery).stdout.decode().strip()
        draft = os.path.join(swarm.dir, "draft.txt")
        with open(draft, "w") as file:
            file.write("first thoughts")
        shared = json.loads(node.cli("share", draft, "--json").stdout)
        with open(draft, "w") as file:
            file.write("second thoughts, and more of them")
        node.ask("GET", f"/v1/files/{shared['root']}")  # now the node notices
        notes = os.path.join(swarm.dir, "<b>notes")
        os.mkdir(notes)
        os.mkfifo(os.path.join(notes, "<i>pipe"))
        with open(os.path.join(notes, "<u>plan.conflict-abcdefgh-20260101-00001"), "w") as file:
            file.write("copy")
        node.json("POST", "/v1/folders", {"path": notes})
        link = node.cli("dashboard").stdout.decode().strip()
        check(link.startswith(node.api + "/#l"), link)
        with open(os.path.join(node.dir, "api.token")) as file:
            token = file.read().strip()
        env = dict(os.environ, GN_TOOLS=TOOLS, GN_CHROMIUM=shutil.which("chromium"), GN_CONFIG=os.path.join(node.dir, "config.ini"))
        run = subprocess.run(["node", os.path.join(SOURCE, "tests/e2e/dashboard.mjs"), link, token, theirs["link"], folder["link"], gallery_link],
                             env=env, stderr=subprocess.PIPE, timeout=200 * PATIENCE)
        check(run.returncode == 0, run.stderr.decode()[-2000:] + node.tail())
        node.wait_end()  # The last step has stopped this node, and a signal during its exit would change the exit code.
        swarm.drain()


@extended
def home_shows_a_swarm_by_its_numbers():
    if missing():
        return f"SKIPPED: {missing()} (./dev test --all installs it)"
    with swarm_commands.swarm_folder() as folder:
        swarm_commands.swarm(folder, "up", "3")
        env = dict(os.environ, GN_TOOLS=TOOLS, GN_CHROMIUM=shutil.which("chromium"), GN_PROGRAM=PROGRAM)
        run = subprocess.run(["node", os.path.join(SOURCE, "tests/e2e/dashboard_home.mjs"), folder],
                             env=env, stderr=subprocess.PIPE, timeout=200 * PATIENCE)
        check(run.returncode == 0, run.stderr.decode()[-2000:])
        swarm_commands.swarm(folder, "down")


def run_data_checks(part):
    if missing():
        return f"SKIPPED: {missing()} (./dev test --all installs it)"
    with Swarm() as swarm:
        nodes, top = swarm.start(2, env=private_env(swarm)), pathlib.Path(swarm.dir).resolve()
        run_checks("dashboard_data.mjs", *(describe(node, part=part, root=str(allow(node, top / f"root{node.index}"))) for node in nodes))
        swarm.drain()


@extended
def pages_show_the_true_state_and_change_only_what_the_user_means():
    return run_data_checks(0)


@extended
def pages_show_the_true_state_of_keys_and_topics():
    return run_data_checks(1)


@extended
def pages_show_the_true_state_of_files_and_folders():
    return run_data_checks(2)


@extended
def pages_show_the_true_state_of_members_and_devices():
    return run_data_checks(3)


@extended
def pages_show_members_that_are_full_cut_off_or_locked_out():
    if missing():
        return f"SKIPPED: {missing()} (./dev test --all installs it)"
    with small_disk(48) as disk, Swarm() as swarm:
        env, top = private_env(swarm), pathlib.Path(swarm.dir).resolve()
        nodes = swarm.start(3, env=env)
        small = Node(swarm, 3, ["--bootstrap", nodes[0].address], env if disk else SMALL_STORE, directory=disk and f"{disk}/node")
        swarm.nodes.append(small.start().wait_ready())
        descriptions = [describe(node, pid=node.process.pid, root=str(allow(node, top / f"root{node.index}"))) for node in nodes]
        run_checks("dashboard_team.mjs", *descriptions, describe(small, disk=disk))
        swarm.drain()


@extended
def sessions_work_over_https_and_say_why_they_end():
    if missing():
        return f"SKIPPED: {missing()} (./dev test --all installs it)"
    with Swarm() as swarm:
        env, why = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {why}"
        node = swarm.start(1, ["--api-tls", "127.0.0.1:0"], env)[0]
        run_checks("dashboard_sessions.mjs", describe(node, tls=node.api_tls, clock=env["GN_CLOCK_MOVED"]))
        swarm.drain()


def files_come_compressed_and_are_not_sent_twice():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        status, fields, page = node.ask("GET", "/")
        check(status == 200 and b"<title>ghostnet</title>" in page, f"{status} {page[:200]!r}")
        check("default-src 'none'" in fields["Content-Security-Policy"], str(fields))
        status, fields, small = node.ask("GET", "/", headers={"Accept-Encoding": "br, gzip"})
        check(fields["Content-Encoding"] == "gzip" and len(small) < len(page), str(fields))
        status, _, nothing = node.ask("GET", "/", headers={"If-None-Match": fields["ETag"]})
        check(status == 304 and not nothing, str(status))
        check(node.ask("GET", "/ui/nothing.js")[0] == 404, "a file that is not there")


if __name__ == "__main__":
    main(people_click_through_the_dashboard, home_shows_a_swarm_by_its_numbers, pages_show_the_true_state_and_change_only_what_the_user_means,
         pages_show_the_true_state_of_keys_and_topics,
         pages_show_the_true_state_of_files_and_folders, pages_show_the_true_state_of_members_and_devices, pages_show_members_that_are_full_cut_off_or_locked_out,
         sessions_work_over_https_and_say_why_they_end, files_come_compressed_and_are_not_sent_twice)
