"""held_keys.py - a held key lives as long as its client, and watchers on every member see it disappear."""
import json
import os
import signal
import subprocess
import time

from libswarm import PATIENCE, PROGRAM, Node, Swarm, Unix, check, main, wait_for


def open_stream(node, method, target, body=None):
    conn = Unix(os.path.join(node.dir, "api.sock"), 20 * PATIENCE)
    conn.request(method, target, body, {"Accept": "application/x-ndjson"} if method == "GET" else {})
    return conn, conn.getresponse()


def hold(node, space, key, ttl):
    conn, response = open_stream(node, "PUT", f"/v1/kv/{space}/{key}?hold=1&ttl={ttl}", b"here")
    check(response.status == 200 and json.loads(response.readline())["held"]["version"], "the key is not held")
    return conn, response


def await_change(watch, key, deleted):
    while True:
        change = json.loads(watch.readline())["data"]
        if (change["key"], change["deleted"]) == (key, deleted):
            return change


def watchers_see_a_key_disappear_with_its_client_or_its_node():
    with Swarm() as swarm:
        a, b = swarm.start(2)
        space = a.json("POST", "/v1/spaces", {})["id"]
        b.json("POST", "/v1/spaces", {"ticket": a.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]})
        _, watch = open_stream(b, "GET", f"/v1/kv/{space}/watch?after=0")
        client = subprocess.Popen([PROGRAM, "--data-dir", a.dir, "kv", "put", "cli", "here", "--space", space, "--hold",
                                   "--ttl", "1h"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            await_change(watch, "cli", False)
            client.send_signal(signal.SIGINT)
            check(client.wait(10 * PATIENCE) == 0, "Ctrl-C is reported as an error")
        finally:
            client.kill()
        await_change(watch, "cli", True)
        held = hold(a, space, "api", 2)
        own = hold(a, "own", "own", 2)
        a.ask("PUT", "/v1/kv/own/brief?ttl=1", b"x")
        first = await_change(watch, "api", False)
        a.process.send_signal(signal.SIGSTOP)  # The keys expire, as they do while a laptop sleeps.
        await_change(watch, "api", True)
        wait_for("the expiry", lambda: time.time() > first["expires"] + 1)
        a.process.send_signal(signal.SIGCONT)
        await_change(watch, "api", False)
        wait_for("the return of the node's own key", lambda: b.ask("GET", f"/v1/kv/{a.id}/own")[0] == 200)
        check(a.ask("PUT", "/v1/kv/own/brief", b"y", {"If-None-Match": "*"})[0] == 200, "an expired key still exists")
        a.kill()
        await_change(watch, "api", True)
        held[0].close()
        own[0].close()


def a_hold_ends_when_its_key_is_replaced_and_leaves_the_new_value():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        for space in ("own", node.json("POST", "/v1/spaces", {})["id"]):
            path = f"/v1/kv/{space}/k"
            check(node.ask("PUT", path + "?hold=1&ttl=1", b"x")[0] == 400, "a time to live of 1 s is accepted")
            _, renewing = hold(node, space, "k", 2)
            check(node.ask("PUT", path + "?hold=1", b"x", {"If-None-Match": "*"})[0] == 412, "the condition is ignored")
            node.ask("PUT", path, b"newer")
            check(json.loads(renewing.readline())["error"]["code"] == "CONFLICT", "the hold has not failed")
            replaced, _ = hold(node, space, "k", 3600)
            node.ask("PUT", path, b"newest")
            replaced.close()
            hold(node, space, "other", 3600)[0].close()
            wait_for("the deletion", lambda: node.ask("GET", f"/v1/kv/{space}/other")[0] == 404)
            check(node.ask("GET", path)[2] == b"newest", "the hold has deleted a value that it did not write")
        _, stopping = hold(node, space, "last", 3600)
        node.stop()
        check(json.loads(stopping.readline())["error"]["code"] == "CLOSED", "the client is not told about the shutdown")
        check(node.start().wait_ready().ask("GET", f"/v1/kv/{space}/last")[0] == 404, "the key has survived the shutdown")


def a_node_delivers_its_last_writes_before_it_stops():
    with Swarm() as swarm:
        a, = swarm.start(1)
        b = Node(swarm, 1).start().wait_ready()  # Without a common DHT, the members have no gossip topic.
        space = a.json("POST", "/v1/spaces", {})["id"]
        b.json("POST", "/v1/spaces", {"ticket": a.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]})
        held = hold(b, space, "held", 3600)
        wait_for("the key", lambda: a.ask("GET", f"/v1/kv/{space}/held")[0] == 200)
        b.ask("PUT", f"/v1/kv/{space}/last", b"words")
        b.stop()
        held[0].close()
        check([entry["key"] for entry in a.json("GET", f"/v1/kv/{space}")["entries"]] == ["last"], "a write was not delivered")


if __name__ == "__main__":
    main(watchers_see_a_key_disappear_with_its_client_or_its_node,
         a_hold_ends_when_its_key_is_replaced_and_leaves_the_new_value, a_node_delivers_its_last_writes_before_it_stops)
