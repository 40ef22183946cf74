"""Listings that show a replica at one moment: `changed_after`, and the commands that merge the changes."""
import contextlib
import http.server
import json
import os
import pathlib
import random
import socket
import socketserver
import subprocess
import tempfile
import threading
import time

from held_keys import open_stream
from kv_batches import batch
from libredis import Client, serve, token_of
from libswarm import PROGRAM, Swarm, check, extended, main, run, wait_for
from shared_peer import ghostnet
from tokens import new_token, request
from whole_batches import puts


def write(space, values, **options):
    space.batch([ghostnet.Delete(key) if value is None else ghostnet.Put(key, value, **options) for key, value in values.items()])


@contextlib.contextmanager
def relay(node, before=lambda target: None, after=lambda target, status, page: (status, page)):
    """Yields a data folder whose socket leads to the node. The two functions run around each request for a listing."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            if "after=" not in self.path:
                self.pass_on()
                return
            before(self.path)
            status, headers, body = node.ask("GET", self.path)
            status, page = after(self.path, status, json.loads(body))
            body = json.dumps(page, sort_keys=True).encode()  # A client must not depend on the node's layout.
            self.send_response_only(status)
            for name, value in headers.items():
                self.send_header(name, len(body) if name.lower() == "content-length" else value)
            self.end_headers()
            self.wfile.write(body)

        def pass_on(self):
            self.close_connection = True
            with socket.socket(socket.AF_UNIX) as upstream, contextlib.suppress(ConnectionError):
                upstream.connect(f"{node.dir}/api.sock")
                lines = [self.requestline, *(f"{name}: {value}" for name, value in self.headers.items()), "Connection: close", "", ""]
                upstream.sendall("\r\n".join(lines).encode())
                while data := upstream.recv(65536):
                    self.wfile.write(data)

    with tempfile.TemporaryDirectory() as folder, socketserver.ThreadingUnixStreamServer(f"{folder}/api.sock", Handler) as server:
        server.daemon_threads = True  # A watch outlives its client.
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield folder
        finally:
            server.shutdown()


def lines_of(folder, *arguments):
    done = run("--data-dir", folder, "kv", *arguments)
    check(done.returncode == 0, f"{arguments}: {done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def cursor_of_watch(node, query=""):
    """Returns the cursor at which a watch of the space `app` has caught up, or None if the node refuses the watch."""
    connection, response = open_stream(node, "GET", f"/v1/kv/app/watch?mark=1{query}")
    with contextlib.closing(connection), response:
        for event in map(json.loads, response if response.status == 200 else []):
            if "error" in event:  # A purge has overtaken the watch after the start of its response.
                check("too old" in event["error"]["detail"], event)
            elif event["type"] == "kv.caught_up":
                return event["data"]["cursor"]
        return None


def a_page_of_changes_has_the_deletions_and_the_next_cursor():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = ghostnet.Client(node.dir).create_space("app", sealed=True)
        write(space, {"a/kept": "1", "a/gone": "2", "a/changed": "3"})
        first = node.json("GET", "/v1/kv/app?prefix=a/")
        check(abs(first["snapshot_at"] - time.time()) < 60, f"one page is no snapshot: {first}")
        for query in "limit=2", "after=a/gone":
            check(node.json("GET", f"/v1/kv/app?{query}")["snapshot_at"] is None, f"{query} gives a snapshot")
        for key, value in ("a/new", "4"), ("b/other", "5"), ("a/gone", None), ("a/changed", "6"), ("a/new", "7"):
            write(space, {key: value})
        for path in "/v1/kv/app", "/v1/spaces/app/entries":
            start = node.json("GET", f"{path}?prefix=a/&limit=2&changed_after={first['cursor']}")
            end = node.json("GET", f"{path}?prefix=a/&limit=2&changed_after={start['cursor']}")
            found = [(entry["key"], entry.get("deleted", False)) for entry in start["entries"] + end["entries"]]
            check(found == [("a/gone", True), ("a/changed", False), ("a/new", False)], f"{found}")
            check(start["more"] and not start["snapshot_at"] and not end["more"] and end["snapshot_at"], f"{start} {end}")
            check(node.json("GET", f"{path}?changed_after={end['cursor']}")["entries"] == [], "a change was repeated")
        token = new_token(node, "reader", "--read-only", "--space", "app")
        check(request(node, token, "GET", f"/v1/spaces/app/entries?changed_after={first['cursor']}").status == 200, "a reader is refused")
        for target, words in (("app?changed_after=99999999999999999", "unknown"), ("app?changed_after=1&after=a", "combined"),
                              ("app?changed_after=x", "changed_after"), ("own?changed_after=0", "no cursors")):
            status, _, body = node.ask("GET", f"/v1/kv/{target}")
            check(status >= 400 and words in json.loads(body)["detail"], f"{target}: {status} {body}")
        check("snapshot_at" not in node.json("GET", "/v1/kv/own"), "own keys offer changes")
        check(node.json("GET", "/v1/kv/_default?changed_after=0")["entries"] == [], "an absent space has changes")


def the_commands_merge_the_writes_between_their_pages():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space, draw, state, requests = ghostnet.Client(node.dir).space("_default"), random.Random(1), {}, []

        def change(count):
            values = {f'k/{draw.randrange(2500)}{draw.choice(("", "é"))}{{"key":': draw.choice((None, "a", "b", "c")) for _ in range(count)}
            write(space, values | {"other": "x"})
            state.update(values)

        def before(target):
            requests.append(target)
            change(1500 if len(requests) == 2 else 30)  # The changes need several pages.

        change(3000)
        with relay(node, before) as folder:
            exported = [(line["key"], line["value"]) for line in lines_of(folder, "export", "--space", "_default", "k/")]
            check(exported == sorted(item for item in state.items() if item[1]), "the export is not the last state")
            check(sum("changed_after" in target for target in requests) == 2, f"{requests}")
            listed = lines_of(folder, "list", "--space", "_default", "k/", "--json")
            check([line["key"] for line in listed] == sorted(key for key in state if state[key]), "the list is not the last state")
            check({line["cursor"] for line in listed} == {node.json("GET", "/v1/kv/_default")["cursor"]}, "the cursor is not the last one")
            requests.clear()
            check(lines_of(folder, "export", "--space", "_default", "oth") and len(requests) == 1, f"a single page needs {requests}")
        rejections = iter([(400, {"code": "EXPIRED", "status": 400, "detail": "too old"})])  # The next attempt reads changes between its pages.
        with relay(node, before, lambda target, *response: next(rejections, response) if "changed_after" in target else response) as folder:
            exported = [(line["key"], line["value"]) for line in lines_of(folder, "export", "--space", "_default", "k/")]
            check(exported == sorted(item for item in state.items() if item[1]), "the second attempt is not the last state")


@extended
def a_listing_restarts_gives_up_or_does_without_changes():
    requests = []

    def rejecting(times):
        rejections = iter(range(times))
        return lambda target, status, page: ((400, {"code": "EXPIRED", "status": 400, "detail": "too old"})
                                             if "changed_after" in target and next(rejections, None) is not None else (status, page))

    def purging_soon(target, status, page):
        """A cursor survives only one page."""
        requests.append(target)
        is_too_old = "changed_after" in target and not any("changed_after" in earlier for earlier in requests[-3:-1])
        return rejecting(is_too_old)(target, status, page)

    def as_old_node(target, status, page):
        check("changed_after" not in target, "a node of 0.9.0 would ignore this parameter")
        return status, {name: value for name, value in page.items() if name != "snapshot_at"}

    def outrunning(target, status, page):
        return status, page | ({"more": True, "snapshot_at": None, "padding": "x" * 10**7} if "changed_after" in target else {})

    with Swarm() as swarm:
        node, = swarm.start(1)
        write(ghostnet.Client(node.dir).create_space("app"), {f"{number:04}": "v" for number in range(1100)})
        for after, words in (rejecting(4), None), (purging_soon, None), (as_old_node, None), (rejecting(5), b"purged"), (outrunning, b"changes faster"):
            with relay(node, after=after) as folder:
                done = run("--data-dir", folder, "kv", "export", "app")
            outcome = done.returncode, len(done.stdout.splitlines())
            check(outcome == (1, 1100) and words in done.stderr if words else outcome == (0, 1100), f"{outcome}: {done.stderr}")


def start_full_node(swarm, limit="4MiB", padding=""):
    """Returns the node, its space `app`, and the sorted keys of that space."""
    settings = pathlib.Path(swarm.dir, "small.ini")
    settings.write_text(f"[storage]\nspaces-max = {limit}\n")
    node, = swarm.start(1, ["--config", str(settings)])
    space, keys = ghostnet.Client(node.dir).create_space("app", sealed=True), []
    while batch(node, "app", puts(added := [f"{len(keys) + number:05}{padding}" for number in range(200)], "v" * 300))[0] == 200:
        keys += added
    return node, space, keys


def a_listing_reports_the_deletions_that_a_full_store_has_purged():
    with Swarm() as swarm:
        (node, space, keys), requests = start_full_node(swarm), []

        def purge(count):
            """Returns a cursor from before the deletions."""
            cursor = cursor_of_watch(node)
            for _ in range(count):
                space.delete(keys.pop(0))
            wait_for("the purge", lambda: cursor_of_watch(node, f"&after={cursor}") is None, 60)
            return cursor

        def before(target):
            requests.append(target)
            if len(requests) == 2:
                purge(20)  # The first page has these keys.
                space.delete(keys.pop())

        before_listings = purge(1)
        cursor, expected = cursor_of_watch(node), keys[:20] + keys[-1:]
        with relay(node, before) as folder:
            check([line["key"] for line in lines_of(folder, "export", "app")] == keys, "the export is not the last state")
        check(sum("changed_after" in target for target in requests) == 1, f"the first attempt has failed: {requests}")
        changes, page = [], {"more": True, "cursor": cursor}
        while page["more"]:
            page = node.json("GET", f"/v1/kv/app?limit=3&changed_after={page['cursor']}")
            changes += [entry["key"] for entry in page["entries"] if entry["deleted"]]
        check(changes == expected, f"the pages of changes have {changes}")
        status, _, body = node.ask("GET", f"/v1/kv/app?changed_after={before_listings}")
        check(status == 400 and "too old" in json.loads(body)["detail"], f"a deletion that was purged without a reader gives {status}")


@extended
def the_node_remembers_only_the_latest_purged_keys():
    with Swarm() as swarm:
        node, _, keys = start_full_node(swarm, "36MiB", "x" * 180)
        cursors, deleted = [], keys[:17500]  # The names and their records exceed 4 MiB.
        for at in range(0, len(deleted), 250):
            cursors.append(node.json("GET", "/v1/kv/app?limit=1")["cursor"])
            check(batch(node, "app", [{"key": key, "delete": True} for key in deleted[at:at + 250]])[0] == 200, "a deletion has failed")
        last = node.json("GET", "/v1/kv/app?limit=1")["cursor"]
        wait_for("the purge", lambda: cursor_of_watch(node, f"&after={last - 1}") is None, 60)
        check(node.ask("GET", f"/v1/kv/app?changed_after={cursors[0]}")[0] == 400, "the node claims to know all deletions")
        page = node.json("GET", f"/v1/kv/app?changed_after={cursors[-1]}")
        check([entry["key"] for entry in page["entries"]] == deleted[-250:], "the node lacks the last deletions")


@extended
def a_purge_does_not_overtake_a_watch():
    with Swarm() as swarm:
        node, space, keys = start_full_node(swarm)
        with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "kv", "watch", "--space", "app", "--json", "--after", "0"],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watch:
            try:
                # A deletion that is purged before the command has connected would rightly make its cursor too old.
                check(all(watch.stdout.readline() for _ in keys), "the watch has not printed the existing keys")
                for key in keys[:100]:
                    space.delete(key)
                    line = watch.stdout.readline()
                    check(key.encode() in line, f"the watch has printed {line or watch.stderr.read()} for {key}")
            finally:
                watch.kill()


@extended
def keys_that_expire_together_leave_a_listing_together():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = ghostnet.Client(node.dir).create_space("app")
        write(space, {f"{number:04}": "v" for number in range(1100)})
        write(space, {"0000": "v", "1099": "v"}, ttl=3)
        expires, seen = max(space.entry(key).expires for key in ("0000", "1099")), []

        def after(target, status, page):
            seen.extend(entry["key"] for entry in page["entries"])
            wait_for("the expiry", lambda: time.time() >= expires)
            return status, page | ({"entries": []} if "changed_after" in target else {})  # The log may not have the expiry yet.

        with relay(node, after=after) as folder:
            keys = [line["key"] for line in lines_of(folder, "export", "app")]
        check("0000" in seen and keys == [f"{number:04}" for number in range(1, 1099)], f"{keys[0]} to {keys[-1]}")


@extended
def no_key_expires_in_the_middle_of_an_mget():
    with Swarm() as swarm:
        node = serve(swarm)
        client, keys = Client(node.redis, token_of(node)), [f"k{number}" for number in range(200)]
        for _ in range(3):
            deadline = int(time.time() * 1000) + 200
            client.pipeline(["MULTI"], *(["SET", key, "v", "PXAT", deadline] for key in keys), ["EXEC"])
            while (found := set(client.call(["MGET", *keys * 10]))) != {None}:
                check(found == {b"v"}, "only some keys have expired")


@extended
def the_command_of_a_watch_never_gets_parts_of_batches():
    behind = ["a large sync has delivered only parts of its batches so far"]
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = ghostnet.Client(node.dir).create_space("app")
        write(space, {"key": "new", "certificate": "old"})
        with relay(node, after=lambda target, status, page: (status, page | {"behind": behind[0]})) as folder, \
                subprocess.Popen([PROGRAM, "--data-dir", folder, "kv", "watch", "app", "--exec", "cat", "--timeout", "30s"],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watch:
            complaint = watch.stderr.readline()
            write(space, {"certificate": "new"})
            behind[0] = None
            first = watch.stdout.readline()
            watch.terminate()
        check(b"must wait" in complaint and json.loads(first) == {"key": "certificate", "value": "new"}, f"{complaint} {first}")


@extended
def a_large_export_uses_a_file_or_memory():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = ghostnet.Client(node.dir).create_space("app", large_values=True)
        values = {f"{number:02}": f"{number:02}" * 400_000 for number in range(40)}
        for key, value in values.items():
            space.put(key, value)
        for limit, has_file in ("unlimited", True), ("0", False):
            with subprocess.Popen(["sh", "-c", f'ulimit -f {limit}; exec "$@"', "sh", PROGRAM, "--data-dir", node.dir, "kv", "export", "app"],
                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE) as export:
                lines = [export.stdout.readline()]
                sizes = [os.stat(link).st_size for link in pathlib.Path(f"/proc/{export.pid}/fd").iterdir() if os.readlink(link).startswith(node.dir + "/#")]
                lines += export.stdout.readlines()
            check(export.returncode == 0 and {line["key"]: line["value"] for line in map(json.loads, lines)} == values, "the export is wrong")
            check(any(sizes) == has_file, f"the files have the sizes {sizes}")


if __name__ == "__main__":
    main(a_page_of_changes_has_the_deletions_and_the_next_cursor, the_commands_merge_the_writes_between_their_pages,
         a_listing_restarts_gives_up_or_does_without_changes, a_listing_reports_the_deletions_that_a_full_store_has_purged,
         the_node_remembers_only_the_latest_purged_keys, a_purge_does_not_overtake_a_watch, keys_that_expire_together_leave_a_listing_together,
         no_key_expires_in_the_middle_of_an_mget, the_command_of_a_watch_never_gets_parts_of_batches, a_large_export_uses_a_file_or_memory)
