"""life.py - what an operator does with a running node: logs, top, backup, restore, a move to another machine."""
import json
import os
import pty
import re
import select
import signal
import subprocess
import tarfile
import time

from libswarm import PATIENCE, PROGRAM, Node, Swarm, check, extended, main, wait_for

ROOT = os.environ.get("GN_SOURCE_DIR", ".")


def passphrase(swarm, text="correct horse battery"):
    path = os.path.join(swarm.dir, "passphrase")
    with open(path, "w", encoding="utf-8") as f:
        f.write(text + "\n")
    return path


def must(node, *args, code=0):
    done = node.cli(*args)
    check(done.returncode == code, f"{' '.join(args)} exits with {done.returncode}: {done.stderr.decode()}")
    return done.stdout.decode() if code == 0 else done.stderr.decode()


def space_of(node):
    space = node.json("POST", "/v1/spaces", {"sealed": True})["id"]
    must(node, "kv", "put", "colour", "green", "--space", space)
    return space


def a_log_file_that_was_renamed_is_made_anew():
    with Swarm() as swarm:
        config, log = os.path.join(swarm.dir, "config.ini"), os.path.join(swarm.dir, "node.log")

        def lines(path):
            with open(path, encoding="utf-8") as f:
                return f.read()

        with open(config, "w", encoding="utf-8") as f:
            f.write("[log]\nfile = node.log\n")
        node = swarm.start(1, ["--config", config])[0]
        wait_for("the start in the file", lambda: "node.ready" in lines(log))
        check(node.tail() == "", f"some of it is on stderr: {node.tail()}")
        for again in (lambda: must(node, "config", "reload"), lambda: node.process.send_signal(signal.SIGHUP)):
            os.rename(log, log + ".1")
            again()
            wait_for("the file", lambda: os.path.exists(log))
            must(node, "limits", "up=5MB")
            check("limit.set" in lines(log), "lines go elsewhere")
        node.stop()
        with open(config, "w", encoding="utf-8") as f:
            f.write("[log]\nfile = no/folder.log\n")
        check("cannot write the log to" in must(node, "run", "--config", config, code=1), "it starts without its log")


def logs_end_or_follow():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        text = must(node, "logs")
        check(re.search(r"^\S+Z info node\.ready .*id=" + node.id, text, re.M), f"no line of the start: {text}")
        check(must(node, "logs", "--level", "error") == "", "there are errors, or lines of another level")
        last = json.loads(must(node, "--json", "logs").splitlines()[-1])
        check({"ts", "level", "event"} <= set(last), f"no log line: {last}")
        with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "logs", "-f"], stdout=subprocess.PIPE, text=True) as follower:
            wait_for("the start", lambda: "node.ready" in follower.stdout.readline())
            node.json("POST", "/v1/limits", {"name": "up", "value": "200kB"})
            wait_for("a new line", lambda: "limit.set" in follower.stdout.readline())
            follower.send_signal(signal.SIGINT)
            check(follower.wait(10 * PATIENCE) == 0, "Ctrl-C is a failure")


def on_a_terminal(node, *args):
    """Its output until `q` ends it, and its exit code."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.environ["TERM"] = "xterm"
        os.execv(PROGRAM, [PROGRAM, "--data-dir", node.dir, *args])
    text, until, asked = b"", time.monotonic() + 15 * PATIENCE, False
    while time.monotonic() < until:
        if not select.select([terminal], [], [], 0.2)[0]:
            continue
        try:
            text += os.read(terminal, 65536)
        except OSError:  # it has ended
            break
        if not asked and text.count(b"\x1b[H") >= 2:  # two frames
            os.write(terminal, b"q")
            asked = True
    return text.decode(), os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def top_shows_peers_and_leaves_the_terminal_as_it_was():
    with Swarm() as swarm:
        first, second = swarm.start(2)
        second.json("POST", f"/v1/peers/{first.id}/ping")
        must(second, "connect", first.id)
        once = must(second, "top")
        check("\x1b" not in once and "traffic" in once and first.listen in once, f"not what top shows: {once}")
        check(json.loads(must(second, "--json", "top"))["node"]["id"] == second.id, "no JSON")
        text, code = on_a_terminal(second, "top", "--interval", "200ms")
        check(code == 0, f"it exits with {code}: {text}")
        check(text.startswith("\x1b[?1049h") and text.rstrip().endswith("\x1b[?1049l"), "the screen is not given back")
        check(first.listen in text and "lookups" in text, f"no peer on the terminal: {text!r}")


def top_lists_an_upload():
    with Swarm() as swarm:
        first, second = swarm.start(2)
        with open(f"{swarm.dir}/film", "wb") as file:
            file.write(os.urandom(16 << 20))
        must(first, "limits", "up=100KB")  # The limit keeps the upload running.
        second.json("POST", "/v1/transfers", {"link": must(first, "share", "-q", file.name).strip()})
        wait_for("the upload", lambda: any(line.split()[:1] == ["film"] and second.id[:6] in line for line in must(first, "top").splitlines()))
        check({upload["peer"] for upload in json.loads(must(first, "--json", "top"))["uploads"]} == {second.id}, "the JSON lacks the upload")


def restore_slowly(node, file, secret):
    """Through a pipe; meanwhile no node starts there."""
    pipe = file + ".pipe"
    os.mkfifo(pipe)
    with open(file, "rb") as f, subprocess.Popen([PROGRAM, "--data-dir", node.dir, "restore", pipe, "--passphrase-file", secret]) as restoring:
        with open(pipe, "wb", buffering=0) as out:
            content = f.read()
            out.write(content[:-1000])
            wait_for("the first file", lambda: os.path.exists(os.path.join(node.dir, "restore.part/identity.key")))
            check("running on" in must(node, "run", "--listen", "127.0.0.1:0", code=1), "a node starts on half a folder")
            out.write(content[-1000:])
        check(restoring.wait(10 * PATIENCE) == 0, "restore fails")


@extended
def a_backup_of_a_running_node_is_the_same_node_elsewhere():
    with Swarm() as swarm:
        settings = os.path.join(swarm.dir, "settings.ini")
        with open(settings, "w", encoding="utf-8") as f:
            f.write("[dht]\nttl = 3h\n")
        first, second = swarm.start(1) + swarm.start(1, ["--config", settings])
        space = space_of(second)
        key = second.put(b"kept")["key"]
        file, secret = os.path.join(swarm.dir, "node.backup"), passphrase(swarm)
        must(second, "backup", file, "--passphrase-file", secret)
        check(not os.path.exists(os.path.join(second.dir, "backup")), "the copies are left behind")
        check("never overwrites" in must(second, "backup", file, "--passphrase-file", secret, code=1), "it replaces a file")
        check("a node is running" in must(second, "restore", file, "--passphrase-file", secret, code=1), "a running node is replaced")
        identity = second.id
        second.kill()
        other = Node(swarm, "other", ["--bootstrap", first.address])
        check("passphrase is wrong" in must(other, "restore", file, "--passphrase-file", passphrase(swarm, "wrong horse battery"), code=6),
              "any passphrase will do")
        restore_slowly(other, file, passphrase(swarm))
        other.start().wait_ready()
        check(other.id == identity, "it is another node")
        check("ttl = 3h" in must(other, "config", "show"), "its settings are lost")
        check(must(other, "kv", "get", "colour", "--space", space).strip() == "green", "the space is empty")
        must(other, "kv", "put", "colour", "blue", "--space", space)
        check(other.get(key) == b"kept", "the value is lost")


@extended
def a_moved_node_starts_in_one_place_alone():
    with Swarm() as swarm:
        settings = os.path.join(swarm.dir, "settings.ini")
        open(settings, "w", encoding="utf-8").close()
        node = swarm.start(1, ["--config", settings])[0]
        identity, file = node.id, os.path.join(swarm.dir, "moving")
        nowhere = node.cli("backup", os.path.join(swarm.dir, "no/folder"), "--move", "--passphrase-file", passphrase(swarm))
        check(nowhere.returncode != 0 and node.json("GET", "/v1/node")["id"] == identity, "a node stops for a backup that cannot be")
        os.unlink(settings)
        moved = node.cli("backup", file, "--move", "--passphrase-file", passphrase(swarm))
        check(moved.returncode == 0 and b"settings.ini no longer exists" in moved.stderr, f"lost settings are not told: {moved}")
        node.wait_end()
        refused = must(node, "run", "--listen", "127.0.0.1:0", code=6)  # for the service manager: never again
        check("has moved to another machine" in refused, f"it starts again, or says another thing: {refused}")
        other = Node(swarm, "other")
        must(other, "restore", file, "--passphrase-file", passphrase(swarm))
        check(other.start().wait_ready().id == identity, "it is another node")


def reload_applies_what_can_change_and_names_the_rest():
    with Swarm() as swarm:
        first = swarm.start(1)[0]
        config = os.path.join(swarm.dir, "config.ini")

        def write(text):
            with open(config, "w", encoding="utf-8") as f:
                f.write(text)

        write("[log]\nlevel = error\n")
        node = Node(swarm, "reloading", ["--config", config]).start().wait_ready()
        check(must(node, "config", "reload") == "", "something has changed")
        write("[log]\nlevel = debug\n[dht]\nttl = 3h\nstore-max = 32MiB\n[transport]\nconnections-max = 100\n"
              f"[limits]\nup = 300kB\nmemory = 99MiB\nschedule = 00:00-24:00 down=2MB\n[node]\nbootstrap = {first.address}\n")
        said = must(node, "config", "reload")
        for line in ("[log] level: in force", "[dht] ttl: in force", "[node] bootstrap: in force", "[limits] up: in force", "[dht] store-max: needs a restart",
                     "[transport] connections-max: in force", "[limits] schedule: in force", "[limits] memory: needs a restart"):
            check(line in said, f"no '{line}' in {said}")
        limits = {limit["name"]: limit["value"] for limit in node.json("GET", "/v1/limits")["limits"]}
        check((limits["connections"], limits["down"], limits["memory"]) == (100, 2000000, 0), f"{limits}")
        more = node.cli("limits", "connections=5000")
        check(more.returncode != 0 and b"restart the node" in more.stderr, f"more than there is room for: {more}")
        shown = must(node, "config", "show")
        check("ttl = 3h" in shown and "store-max = 64MiB" in shown, f"what is shown is not in force: {shown}")
        wait_for("the new peer", lambda: node.json("GET", "/v1/node")["peers"] >= 1)
        wait_for("debug lines", lambda: " debug " in node.tail())
        write("[log]\nlevel = lound\n")
        check("config.ini:2" in must(node, "config", "reload", code=2), "a mistake is not told")
        check("ttl = 3h" in must(node, "config", "show"), "a file with mistakes changes something")
        write("[dht]\nttl = 4h\n")
        node.process.send_signal(signal.SIGHUP)
        wait_for("the same by SIGHUP", lambda: "ttl = 4h" in must(node, "config", "show"))


# What the fixture's node had: it was made by the first release, whose databases have format 1.
OLD_ID = "3spzbxpmjjxesvxijvcgydvzy2nkuqy3ksexdawcuube2rfmbbqa"
OLD_SPACES = {"open": "ol357edvgv64ttokzf6golxdsjg66qjp6zodtgp7zue4xfcukpmq", "sealed": "zxx6hwgj7x35r6jm36d2htetnnsnmlvsovulnnqinc2kakosxweq"}
OLD_FILE = "gkky2pkduzkdgv5ezrk4zg4hum7unyosm4wse632n2vfld2rmwvq"


def a_data_folder_of_format_1_is_the_same_node():
    with Swarm() as swarm:
        node = Node(swarm, "old")
        os.mkdir(node.dir, 0o700)
        with tarfile.open(os.path.join(ROOT, "tests/vectors/data-format-1.tar.xz")) as tar:
            tar.extractall(node.dir)
        check(node.start().wait_ready().id == OLD_ID, "it is another node")
        for kind, space in OLD_SPACES.items():
            check(must(node, "kv", "get", "colour", "--space", space).strip() == "green", f"the {kind} space has another value")
            must(node, "kv", "put", "colour", "blue", "--space", space)
        status, _, content = node.ask("GET", f"/v1/files/{OLD_FILE}")
        check(status == 200 and content.startswith(b"line 0 of a shared file\n"), f"the shared file is lost: {status}")
        check(len(content) == 5090, f"it has {len(content)} bytes")


if __name__ == "__main__":
    main(a_data_folder_of_format_1_is_the_same_node, a_log_file_that_was_renamed_is_made_anew, reload_applies_what_can_change_and_names_the_rest, logs_end_or_follow, top_shows_peers_and_leaves_the_terminal_as_it_was, a_backup_of_a_running_node_is_the_same_node_elsewhere,
         a_moved_node_starts_in_one_place_alone, top_lists_an_upload)
