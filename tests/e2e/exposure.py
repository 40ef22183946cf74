"""exposure.py - everything that makes data readable by another node needs an explicit option, or says who can read the data.

Each command, route, C function and Python method must be listed here, so that the author of a new one has to decide. An entry of
TELLS must name the readers in its documentation. An entry of NEEDS_OPTION is also run without that option, and must then fail or
keep the data private. The entries of LOCAL send no data of the user to other nodes.
"""
import fnmatch
import inspect
import json
import os
import re
import sys

from libswarm import Swarm, check, main, run

SOURCE = os.environ.get("GN_SOURCE_DIR", ".")
READERS = re.compile(r"\b(any node|anyone|only|every member)\b[^.]*\bcan (then |also )?(read|fetch|download|connect|join)\b", re.I)

COMMANDS = {
    "TELLS": "put, kv put, kv import, kv lock, kv space, send, share, fetch, follow, folder add, folder invite, folder join, folder offer, folder accept, folder takeover, publish, provide, pair, service invite",
    "NEEDS_OPTION": "run, expose, pipe",
    "LOCAL": """stop, autostart,
        status, limits, id, peers, ping, connect, find, crawl, get, republish, kv get, kv del, kv list, kv watch, kv export, kv conflicts, kv history, kv restore,
        receive, ls, files, folder list, folder status, folder pause, folder resume, folder confirm, folder restore, folder revoke,
        folder rekey, folder conflicts, folder revert, folder members, service members, service revoke, service leave,
        folder offers, folder decline, folder check, folder trash, folder set, folder leave, dashboard, access*, token *, subscribe, topics, providers, forward, streams, doctor, top, logs, backup, restore,
        demo, swarm *, secrets, network *, config *, version, help, sim *""",
}
ROUTES = {
    "TELLS": """post /v1/records, put /v1/kv/{space}/{key}, post /v1/kv/{space}, post /v1/spaces, post /v1/spaces/{space}/tickets,
        post /v1/files, post /v1/bundles, post /v1/files/{root}/public, post /v1/transfers, post /v1/folders,
        post /v1/codes, post /v1/codes/{id}/answer,
        post /v1/folders/{folder}/tickets, post /v1/topics/{topic}, get /v1/topics/{topic}, post /v1/services/{service}/tickets,
        post /v1/invitations, put /v1/providers/{name}, post /v1/spaces/{space}/topics/{topic},
        post /v1/topics/{topic}/lines, post /v1/spaces/{space}/topics/{topic}/lines,
        post /v1/folders/{folder}/offers, post /v1/folders/{folder}/takeover, post /v1/offers/{offer},
        put /v1/followers/{id},
        post /v1/spaces/{space}/locks/{name}""",
    "NEEDS_OPTION": "post /v1/services",
    "LOCAL": """get *, delete *, post /v1/dht/*, post /v1/limits, put /v1/names/{name}, post /v1/node/*, post /v1/config/reload,
        post /v1/passes, post /v1/peers*, post /v1/connect, post /v1/qr, post /v1/files/{root}/pin, post /v1/storage/*,
        post /v1/import/parse, post /v1/exclusions/check, post /v1/nat/test, post /v1/roots, post /v1/directories, post /v1/access/remove,
        post /v1/forwards, post /v1/network/rotate-key, post /v1/tokens, post /v1/spaces/{space}/offline, post /v1/holders/{holder},
        put /v1/spaces/{space}/voters, post /v1/spaces/{space}/read, post /v1/copies,
        post /v1/folders/{folder}/pause, post /v1/folders/{folder}/resume,
        post /v1/folders/{folder}/confirm, post /v1/folders/{folder}/restore, post /v1/folders/{folder}/scan,
        post /v1/folders/{folder}/check, post /v1/folders/{folder}/settings, post /v1/folders/{folder}/revert,
        post /v1/folders/{folder}/rekey, post /v1/spaces/{space}/rekey, post /v1/folders/{folder}/conflicts""",
}
FUNCTIONS = {
    "TELLS": """put, kv_put, kv_write, kv_batch, kv_hold, kv_lock, space_create, space_ticket, share, share_with_flags, fetch, publish, space_publish, provide, listen, service_ticket""",
    "LOCAL": """new, close, join, address, get, get_status, space_join, space_leave, space_list, space_revoke, space_rekey*, space_members, set_name, kv_get, kv_get_many, kv_delete,
        kv_list, kv_watch, watch_next, unshare, subscribe, unsubscribe, topic_neighbours, dial, accept, stream_result, service_revoke_*,
        kv_watch_values, watch_peers, providers, space_subscribe, space_unsubscribe, space_topic_neighbours,
        kv_delete_prefix, kv_follow, kv_conflicts, kv_dismiss, change_has_conflict, space_wait, space_work_offline, space_set_voters, lock_*, fd, next_ready, op_*""",
}
METHODS = {
    "TELLS": """Client.accept_offer, Client.provide, Space.publish, Folder.offer, Folder.take_over, Client.publish_lines, Space.publish_lines,
        Client.put, Client.publish, Client.share, Client.upload, Client.fetch, Client.start_fetch, Client.set_public,
        Client.create_space, Client.add_folder, Client.join_folder, Client.start_server, Client.service_ticket, Space.put, Space.hold,
        Space.batch, Space.lock, Space.ticket, Folder.ticket""",
    "LOCAL": """Client.events, Client.providers, Space.subscribe,
        Client.cancel_transfer, Client.close, Client.create_token, Client.file_peers, Client.files, Client.folder, Client.folders,
        Client.get, Client.join, Client.join_space, Client.list_folder, Client.names, Client.open_stream, Client.peers, Client.pin,
        Client.read_file, Client.remove_name, Client.revoke_*, Client.set_name, Client.space, Client.spaces, Client.status,
        Client.subscribe, Client.tokens, Client.topics, Client.transfer, Client.transfers, Client.unshare, Space.delete, Space.delete_prefix, Space.entries,
        Space.entry, Space.get, Space.get_many, Space.keys, Space.leave, Space.forget, Space.members, Space.mirror, Space.revoke, Space.wait_synced, Space.watch, Space.work_offline,
        Space.health, Space.history, Space.dismiss_all, Space.writers, Space.set_voters, Space.rekey*, Folder.rekey*, Space.conflicts, Space.dismiss, Folder.check, Folder.configure, Folder.confirm, Folder.empty_trash,
        Folder.conflicts, Folder.resolve, Folder.revert, Folder.scan, Folder.leave, Folder.compare, Client.offers, Client.decline_offer,
        Folder.pause, Folder.restore, Folder.resume, Folder.revoke, Folder.status, Folder.trash, Folder.writers""",
}


def verify(documented, table):
    """`documented` maps each name that the product offers to its documentation."""
    lists = {kind: [name.strip() for name in names.split(",")] for kind, names in table.items()}
    problems = [f"{pattern} is listed, but does not exist" for names in lists.values() for pattern in names
                if not fnmatch.filter(documented, pattern)]
    for name, text in documented.items():
        kind = next((kind for kind, names in lists.items() if any(fnmatch.fnmatchcase(name, pattern) for pattern in names)), None)
        if kind is None:
            problems.append(f"{name} is not listed")
        elif kind == "TELLS" and not READERS.search(" ".join(text.split())):
            problems.append(f"{name} does not say who can read the data")
    check(not problems, "; ".join(problems))


def every_command_is_listed_and_names_its_readers():
    names = {" ".join(name.split()[:2]) for name in run("help", "--names").stdout.decode().splitlines()}
    verify({name: run("help", *name.split()).stdout.decode().partition("options:")[0] for name in names}, COMMANDS)


def every_route_is_listed_and_names_its_readers():
    with Swarm() as swarm:
        paths = swarm.start(1)[0].json("GET", "/openapi.json")["paths"]
    verify({f"{method} {path}": route["summary"] for path, methods in paths.items() for method, route in methods.items()}, ROUTES)


def every_c_function_is_listed_and_names_its_readers():
    with open(os.path.join(SOURCE, "include/ghostnet/peer.h")) as header:
        text = header.read()
    comments = {}
    for found in re.finditer(r"^GN_EXPORT [^(;]*?\bgn_peer_(\w+)\(", text, re.M):
        comments[found[1]] = text[text.rindex("/*", 0, found.start()):found.start()].replace("\n *", " ")
    for name in [name for name in comments if name.startswith("start_")]:
        check(f"Non-blocking version of gn_peer_{name[6:]}" in comments.pop(name), f"{name} does not refer to its blocking version")
    verify(comments, FUNCTIONS)


def every_python_method_is_listed_and_names_its_readers():
    sys.dont_write_bytecode = True
    sys.path.insert(0, os.path.join(SOURCE, "bindings/python"))
    from ghostnet import aio
    verify({f"{kind.__name__}.{name}": method.__doc__ or "" for kind in (aio.Client, aio.Space, aio.Folder)
            for name, method in inspect.getmembers(kind, inspect.isfunction) if not name.startswith("_")}, METHODS)


def a_service_needs_an_access_rule():
    """slips.py shows that `run` needs an option to leave a private network."""
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        for args in (("expose", "web", "8000"), ("pipe", "--listen", "data")):
            check(node.cli(*args).returncode == 2, f"{args} has started without an access rule")
        node.json("POST", "/v1/services", {"name": "web", "target": "8000"}, expect=(400,))
        check(node.json("GET", "/v1/streams")["services"] == [], "a service is exposed")


def writes_to_the_dht_say_so_and_writes_to_a_space_stay_private():
    with Swarm() as swarm:
        node, stranger = swarm.start(2)
        space = node.cli("kv", "space", "new").stdout.decode().strip()
        for args in (("put", "v"), ("kv", "put", "k", "v", "--space", "own"), ("kv", "put", "a/b", "v", "--space", "own"),
                     ("kv", "import", "--space", "own"), ("kv", "put", "--from", "-", "--space", node.id), ("publish", "news", "v")):
            result = node.cli(*args, stdin=b"k=v\n")
            check(result.returncode == 0 and b"any node of the network can read" in result.stderr, f"{args}: {result.stderr!r}")
        for args in (("put", "v"), ("kv", "put", "k", "v", "--space", "own")):
            check(json.loads(node.cli(*args, "--json").stdout)["readable_by"] == "network", f"{args} --json names no readers")
        check(stranger.cli("kv", "get", "k", "--space", node.id).stdout == b"v", "the message is wrong: the key is private")

        result = node.cli("kv", "put", "secret", "v", "--space", space)
        check(result.returncode == 0 and b"can read" not in result.stderr, result.stderr)
        for owner in (space, node.id):
            check(stranger.cli("kv", "get", "secret", "--space", owner).returncode == 3, "a stranger has read the key of a space")


if __name__ == "__main__":
    main(every_command_is_listed_and_names_its_readers, every_route_is_listed_and_names_its_readers,
         every_c_function_is_listed_and_names_its_readers, every_python_method_is_listed_and_names_its_readers,
         a_service_needs_an_access_rule, writes_to_the_dht_say_so_and_writes_to_a_space_stay_private)
