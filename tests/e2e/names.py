"""names.py - local names stand for the ids of peers and spaces, and keys can be addressed as users expect."""
import json
import os

from libswarm import Node, Swarm, check, extended, main, run


def ok(node, *args):
    result = node.cli(*args)
    check(result.returncode == 0, f"{args}: exit {result.returncode}, {result.stderr!r}")
    return result.stdout.decode()


def fails(node, code, text, *args):
    result = node.cli(*args)
    check(result.returncode == code and text in result.stderr.decode(), f"{args}: exit {result.returncode}, {result.stderr!r}")


def names_are_accepted_in_place_of_ids():
    with Swarm() as swarm:
        a, b = swarm.start(2)
        ok(a, "peers", "name", "laptop", b.address)
        for args in (("ping", "laptop"), ("ping", f"LAPTOP@{b.listen}"), ("connect", "laptop"), ("find", "laptop")):
            ok(a, *args)
        check(a.json("POST", "/v1/peers/laptop/ping")["id"] == b.id, "another peer was pinged")
        check(a.json("POST", "/v1/connect", {"peer": "laptop"})["id"] == b.id, "another peer was reached")
        check(a.json("POST", "/v1/dht/find", {"target": "laptop"})["target"] == b.id, "another target was looked up")
        check("name=laptop" in ok(a, "peers") and b.json("GET", "/v1/names")["names"] == [], "the name is not local")
        ok(b, "kv", "put", "status", "awake", "--space", "own")
        check(ok(a, "kv", "get", "laptop/status") == "awake", "a peer's key is not found by the peer's name")

        space = ok(a, "kv", "space", "new", "--name", "team").strip()
        ticket = ok(a, "kv", "space", "invite", "team", "--write", "--name", "Bob B.").strip()
        for _ in range(2):
            check(ok(b, "kv", "space", "join", ticket, "--name", "work").strip() == space, "another space was joined")
        ok(a, "kv", "put", "team/printer/floor-2", "10.0.2.9", "--wait", "2")
        for path in ("work/printer/floor-2", "work/printer%2Ffloor-2", f"{space}/printer/floor-2"):
            check(b.ask("GET", "/v1/kv/" + path)[2] == b"10.0.2.9", f"{path} is not found")
        for prefix in ("work/", "work/printer/", space + "/", space):
            check(ok(b, "kv", "list", prefix).startswith("printer/floor-2"), f"{prefix} lists nothing")
        entry = json.loads(ok(b, "kv", "get", "printer/floor-2", "--space", "work", "--json"))
        check(entry["value"] == "10.0.2.9" and entry["expires"] == 0, entry)
        ok(b, "kv", "del", "work/printer/floor-2", "--wait", "2", "--if-version", str(entry["version"]))
        check(a.ask("GET", "/v1/kv/team/printer/floor-2")[0] == 404, "the deletion did not wait")
        fails(b, 3, "belongs to the node that wrote it", "kv", "get", "missing", "--space", "own")

        check(a.ask("POST", "/v1/peers/team/ping")[0] == 400 and a.ask("GET", "/v1/kv/tema/x")[0] == 400, "a wrong name")
        fails(a, 1, "belongs to another", "kv", "space", "new", "--name", "Laptop")
        for name in ("own", "a b", "\x1b[31m", "x" * 33, ""):
            fails(a, 2, "invalid name", "kv", "space", "new", "--name", name)
        check(len(a.json("GET", "/v1/spaces")["spaces"]) == 1, "a refused name has created a space")

        twin = a.json("POST", "/v1/spaces/team/tickets", {"right": "write", "name": "Bob B."})["writer"]
        fails(a, 2, "several writers", "kv", "space", "revoke", "team", "Bob B.")
        ok(a, "kv", "space", "revoke", "team", twin, "--erase")
        ok(a, "kv", "space", "revoke", "team", "Bob B.", "--erase")
        check(all(w["revoked"] for w in a.json("GET", "/v1/spaces/team/writers")["writers"]), "a writer remains")
        ok(b, "kv", "space", "leave", "work")
        check(b.json("GET", "/v1/names")["names"] == [], "the name has outlived its space")


@extended
def names_survive_a_crash_and_a_restore():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        ok(node, "kv", "space", "new", "--name", "old")
        ok(node, "kv", "space", "name", "new", "old")
        for name, peer in (("kept", "b" * 51 + "a"), ("removed", "c" * 51 + "a")):
            ok(node, "peers", "name", name, peer)
        ok(node, "peers", "unname", "removed")
        node.kill()
        phrase, backup, restored = os.path.join(swarm.dir, "phrase"), os.path.join(swarm.dir, "backup"), Node(swarm, 1)
        with open(phrase, "w") as out:
            out.write("a long passphrase\n")
        ok(node, "backup", backup, "--passphrase-file", phrase)
        check(run("--data-dir", restored.dir, "restore", backup, "--passphrase-file", phrase).returncode == 0, "no restore")
        names = restored.start().wait_ready().json("GET", "/v1/names")["names"]
        check([(n["name"], n["kind"]) for n in names] == [("new", "space"), ("kept", "peer")], names)


if __name__ == "__main__":
    main(names_are_accepted_in_place_of_ids, names_survive_a_crash_and_a_restore)
