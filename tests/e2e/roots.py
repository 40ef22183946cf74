#!/usr/bin/env python3
"""roots.py - over TCP, the node accepts only paths under an allowed root, and runs send, receive and pair for its clients."""
import concurrent.futures
import http.client
import json
import os
import pathlib
import signal
import urllib.parse

from libswarm import Node, Swarm, check, extended, main, wait_for


def over_tcp(node, method, target, body=None, token=None):
    """Returns the status and the parsed response."""
    conn = http.client.HTTPConnection(node.api.removeprefix("http://"), timeout=60)
    token = token or pathlib.Path(node.dir, "api.token").read_text().strip()
    conn.request(method, target, body and json.dumps(body), {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
    response = conn.getresponse()
    text = response.read()
    conn.close()
    return response.status, json.loads(text) if text else None


def accepted(node, method, target, body=None):
    status, result = over_tcp(node, method, target, body)
    check(status < 300, f"{method} {target} {body}: {status} {result}")
    return result


def refused(node, words, method, target, body=None, status=403, token=None):
    got, problem = over_tcp(node, method, target, body, token)
    check(got == status and words in problem["detail"], f"{method} {target} {body}: expected {status} '{words}', got {got} {problem}")


def allow(node, path):
    path.mkdir(exist_ok=True)
    done = node.cli("dashboard", "--allow", str(path))
    check(done.returncode == 0, done.stderr.decode())
    return path


def listing_of(path):
    return "/v1/directories?path=" + urllib.parse.quote(str(path))


def content_requests(path):
    path = str(path)
    return [("POST", "/v1/files", {"path": path}), ("POST", "/v1/transfers", {"link": "ghost:" + "a" * 52, "path": path}),
            ("POST", "/v1/codes", {"action": "send", "paths": [path]}),
            ("POST", "/v1/codes", {"action": "receive", "paths": [path], "code": "1"}),
            ("POST", "/v1/exclusions/check", {"path": path, "exclude": ["*.log"]})]


def all_requests(path):
    return content_requests(path) + [("POST", "/v1/folders", {"path": str(path)}), ("GET", listing_of(path)),
                                     ("POST", "/v1/directories", {"path": str(path)})]


def all_refused(node, words, requests, **options):
    for request in requests:
        refused(node, words, *request, **options)


def every_route_refuses_a_path_outside_the_roots():
    with Swarm() as swarm:
        node, top = swarm.start(1)[0], pathlib.Path(swarm.dir).resolve()
        root, outside = top / "root", top / "root-2"
        outside.mkdir()
        all_refused(node, "ghostnet dashboard --allow DIR", all_requests(outside))
        allow(node, root)
        for name in ("docs", ".ssh"):
            (root / name).mkdir()
        (root / "out").symlink_to(outside)
        (root / "dangling").symlink_to(outside / "new")
        os.mkfifo(root / "pipe")
        all_refused(node, "ghostnet dashboard --allow DIR", all_requests(outside))
        for path in (f"{root}/../root-2", f"{root}/docs/..", root / ".ssh"):
            all_refused(node, "starts with a dot", all_requests(path))
        for path in (root / "out", f"{root}/out/", root / "out/missing", root / "dangling"):
            all_refused(node, "symbolic links", all_requests(path))
        check([e["name"] for e in accepted(node, "GET", listing_of(root))["entries"]] == ["docs"], "the listing has other entries")
        refused(node, "starts with a dot", "POST", "/v1/files", {"path": f"{root}/%2E%2E/root-2", "escaped": True})
        all_refused(node, "only on the Unix socket", [
            ("POST", "/v1/roots", {"path": "/"}), ("DELETE", f"/v1/roots?path={root}"), ("POST", "/v1/storage/stat", {"path": str(root)}),
            ("POST", "/v1/transfers", {"link": "ghost:" + "a" * 52, "path": f"{root}/a", "overwrite": True}),
            ("POST", "/v1/transfers", {"link": "ghost:" + "a" * 52 + "?name=out&kind=folder", "path": f"{root}/"})])
        viewer = node.json("POST", "/v1/tokens", {"name": "viewer", "read_only": True})["token"]
        all_refused(node, "limited token", all_requests(root / "docs") + [("GET", "/v1/roots"), ("GET", "/v1/codes")], token=viewer)
        check(not os.listdir(outside), "something was written outside the root")

        (root / "docs/a.txt").write_text("one")
        link = accepted(node, "POST", "/v1/files", {"path": f"{root}/docs/a.txt"})["link"]
        (root / "taken").write_text("mine")
        status, transfer = over_tcp(node, "POST", "/v1/transfers", {"link": link, "path": f"{root}/taken"})
        if status == 202:
            wait_for("the refusal", lambda: node.json("GET", f"/v1/transfers/{transfer['id']}")["state"] == "failed")
        check((root / "taken").read_text() == "mine", "a file was overwritten")

        check(node.cli("dashboard", "--disallow", str(root / "docs")).returncode == 6, "a part of a root was disallowed")
        check(node.cli("dashboard", "--allow", "").returncode == 2, "an empty path was allowed")
        check(node.cli("dashboard", "--disallow", str(root)).returncode == 0, "the root stays")
        all_refused(node, "no directory is allowed", all_requests(root / "docs"))
        pathlib.Path(node.dir, "roots.json").write_text(json.dumps({"format": 1, "roots": [str(root)]}))
        accepted(node, "GET", listing_of(root))
        pathlib.Path(node.dir, "roots.json").write_text(json.dumps({"format": 2, "roots": [str(root)]}))
        check("roots.json" in over_tcp(node, "GET", listing_of(root))[1]["detail"], "a newer list of roots was used")
        swarm.drain()


def a_root_protects_the_nodes_files_and_synced_folders():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir).resolve()
        for name in ("etc", "sync/notes/sub", "busy"):
            (top / name).mkdir(parents=True)
        (top / "link").symlink_to("/")
        (top / "etc/node.ini").write_text(f"[dashboard]\nroot = {top}/\nroot = {top}/link\n")
        node = swarm.start(1, ["--config", str(top / "etc/node.ini")])[0]
        check("unusable: the path contains a symbolic link" in node.cli("dashboard", "--roots").stdout.decode(), "no problem is listed")
        all_refused(node, "symbolic links", all_requests(top / "link/etc"))
        for path in (top / "n0", top / "n0/blobs", top / "n0/roots.json"):
            all_refused(node, "secret keys", all_requests(path))
        for path in (top, top / "etc", top / "etc/node.ini"):
            all_refused(node, "settings or keys", all_requests(path)[:6])
        check(node.cli("dashboard", "--allow", node.dir).returncode != 0, "the data folder was allowed")

        accepted(node, "POST", "/v1/folders", {"path": f"{top}/sync/notes"})
        all_refused(node, "inside a synced folder", all_requests(top / "sync/notes/sub")[:6])
        all_refused(node, "contains a synced folder. Choose or create a subdirectory", content_requests(top / "sync") + content_requests(top / "sync/notes"))
        # A member of a new folder could redirect a download or a send that began earlier.
        for request, route in zip(content_requests(top / "busy/a")[1:3], ("transfers", "codes")):
            (top / "busy/a").mkdir(exist_ok=True)
            started = accepted(node, *request)
            refused(node, "a transfer is using", "POST", "/v1/folders", {"path": f"{top}/busy"}, status=409)
            accepted(node, "DELETE", f"/v1/{route}/{started['id']}")
        wait_for("the end of the transfers", lambda: over_tcp(node, "POST", "/v1/folders", {"path": f"{top}/busy"})[0] == 201)
        swarm.drain()


def a_path_is_checked_again_after_an_invitation_was_redeemed():
    with Swarm() as swarm, concurrent.futures.ThreadPoolExecutor() as pool:
        top, (owner, node) = pathlib.Path(swarm.dir).resolve(), swarm.start(2)
        root = allow(node, top / "root")
        for name in ("theirs", "outside"):
            (top / name).mkdir()
        folder = owner.json("POST", "/v1/folders", {"path": f"{top}/theirs"})["id"]
        ticket = owner.json("POST", "/v1/invitations", {"space": folder, "right": "write", "ttl_s": 600})["ticket"]
        owner.process.send_signal(signal.SIGSTOP)
        joining = pool.submit(refused, node, "symbolic links", "POST", "/v1/folders", {"path": f"{root}/new", "ticket": ticket})
        check(not concurrent.futures.wait([joining], 0.3).done, "the join did not wait for the issuer")
        (root / "new").symlink_to(top / "outside")
        owner.process.send_signal(signal.SIGCONT)
        joining.result()
        accepted(node, "POST", "/v1/folders", {"path": f"{root}/real", "ticket": ticket})
        swarm.drain()


def wait_exchange(node, exchange, field, value=None):
    def current():
        found = next(e for e in node.json("GET", "/v1/codes")["codes"] if e["id"] == exchange["id"])
        is_reached = found[field] == value if value else found[field]
        check(is_reached or found["state"] in ("running", "asking"), f"no {field} {value}: {found}")
        return is_reached and found
    return wait_for(f"{field} {value}", current, 60)


def answer(node, exchange, accept):
    asking = wait_exchange(node, exchange, "question")
    target = f"/v1/codes/{exchange['id']}/answer"
    refused(node, "not waiting", "POST", target, {"question_id": asking["question_id"] + 1, "accept": True}, status=412)
    accepted(node, "POST", target, {"question_id": asking["question_id"], "accept": accept})
    return asking


@extended
def only_a_new_directory_in_synced_or_a_synced_folder_needs_no_root():
    with Swarm() as swarm:
        home = pathlib.Path(swarm.dir).resolve()
        owner, node = swarm.start(2, env=dict(os.environ, HOME=str(home)))
        for name in ("source", "Synced/private"):
            (home / name).mkdir(parents=True)
        owner.cli("folder", "add", str(home / "source"))
        ticket = owner.cli("folder", "invite", str(home / "source")).stdout.decode().strip()
        parent = accepted(node, "GET", "/v1/roots")["new_folders"]
        for rest in ("", "/", "2", "/private", "/private/new", "/.new", "/../new"):
            refused(node, "--allow DIR", "POST", "/v1/folders", {"path": parent + rest, "ticket": ticket})
        for _ in range(2):
            all_refused(node, "--allow DIR", content_requests(parent + "/new"))
            accepted(node, "POST", "/v1/folders", {"path": parent + "/new", "ticket": ticket})
        check((home / "Synced/new").is_dir(), "the directory was not created")

        node.cli("folder", "leave", parent + "/new")
        copy = {"path": str(home / "read-only"), "ticket": ticket}
        folder = node.cli("folder", "join", ticket, copy["path"]).stdout.decode().strip()
        takeover = ("POST", f"/v1/folders/{folder}/takeover", {"force": True})
        all_refused(node, "--allow DIR", [takeover, ("POST", "/v1/folders", copy)])
        node.cli("folder", "join", owner.cli("folder", "invite", folder, "--write").stdout.decode().strip(), copy["path"])
        wait_for("write access", lambda: accepted(node, "GET", f"/v1/folders/{folder}")["role"] == "writer")
        accepted(node, *takeover)
        swarm.drain()


def private_env(swarm):
    os.mkdir(swarm.dir + "/tmp")
    return dict(os.environ, TMPDIR=swarm.dir + "/tmp", XDG_CACHE_HOME=swarm.dir + "/cache")


def files_are_sent_with_a_code_and_nothing_outlives_the_node():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir).resolve()
        sender, receiver = swarm.start(2, env=private_env(swarm))
        source, target = allow(sender, top / "from") / "-a.txt", allow(receiver, top / "to")
        source.write_text("content")
        send = {"action": "send", "paths": [str(source)]}
        sending = accepted(sender, "POST", "/v1/codes", send)
        code = wait_exchange(sender, sending, "code")["code"]
        receive = {"action": "receive", "paths": [str(target)]}
        refused(receiver, "invalid code", "POST", "/v1/codes", receive | {"code": "--help"}, status=400)
        refused(receiver, "Mainline", "POST", "/v1/codes", receive | {"code": "-".join([code, *code.split("-")[1:3]])})
        receiving = accepted(receiver, "POST", "/v1/codes", receive | {"code": code})
        check("7 B  -a.txt" in wait_exchange(receiver, receiving, "question")["messages"], "the offer is not shown")
        check(not os.listdir(target), "a file has arrived before the answer")
        answer(receiver, receiving, True)
        wait_exchange(receiver, receiving, "state", "done")
        check(wait_exchange(sender, sending, "state", "done")["code"] is None, "the used code is still shown")
        check((target / "-a.txt").read_text() == "content", "the file differs")
        missing = accepted(sender, "POST", "/v1/codes", {"action": "send", "paths": [f"{source}.missing"]})
        check("No such file" in wait_exchange(sender, missing, "state", "failed")["error"], "the cause is not named")

        waiting = [accepted(sender, "POST", "/v1/codes", send) for _ in range(4)]
        refused(sender, "limit", "POST", "/v1/codes", send, status=409)
        for exchange in waiting:
            wait_exchange(sender, exchange, "code")
        accepted(sender, "DELETE", f"/v1/codes/{waiting[0]['id']}")
        wait_exchange(sender, waiting[0], "state", "cancelled")
        sender.stop()
        check(not os.listdir(top / "tmp"), "a temporary node has outlived its node")
        wait_exchange(receiver, accepted(receiver, "POST", "/v1/codes", {"action": "send", "paths": [str(target)]}), "code")
        receiver.kill()
        wait_for("the end of the orphan", lambda: not os.listdir(top / "tmp"))


def start_private_and_new_node(swarm, env, options=()):
    key = pathlib.Path(swarm.dir, "home.key")
    key.write_text("0123456789abcdef0123456789abcdef")
    key.chmod(0o600)
    return swarm.start(1, ["--network", "home", "--network-key", str(key), *options], env)[0], Node(swarm, 1, options, env).start().wait_ready()


def allow_pairing(node):
    check(node.cli("config", "set", "dashboard.pair-private", "yes").returncode == 0, "the advised command fails")


def a_private_node_pairs_over_tcp_only_if_the_settings_permit_it():
    with Swarm() as swarm:
        host, _ = start_private_and_new_node(swarm, private_env(swarm))
        refused(host, "pair-private", "POST", "/v1/codes", {"action": "pair"})
        allow_pairing(host)
        wait_exchange(host, accepted(host, "POST", "/v1/codes", {"action": "pair"}), "code")
        refused(host, "another pairing", "POST", "/v1/codes", {"action": "pair"}, status=409)
        swarm.drain()


if __name__ == "__main__":
    main(every_route_refuses_a_path_outside_the_roots, a_root_protects_the_nodes_files_and_synced_folders,
         a_path_is_checked_again_after_an_invitation_was_redeemed, only_a_new_directory_in_synced_or_a_synced_folder_needs_no_root,
         files_are_sent_with_a_code_and_nothing_outlives_the_node, a_private_node_pairs_over_tcp_only_if_the_settings_permit_it)
