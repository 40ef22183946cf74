"""A replica that was joined and has never synced does not claim that a key is missing."""
from kv_batches import batch
from libswarm import Swarm, check, main, wait_for
from spaces import get, join, put

ABSENT = {"If-None-Match": "*"}


def requests_right_after_a_join_see_the_existing_keys():
    requests = [(lambda space: b.ask("PUT", f"/v1/kv/{space}/k", b"default", ABSENT)[0], 412),
                (lambda space: b.ask("PUT", f"/v1/kv/{space}/k?hold=1", b"default", ABSENT)[0], 412),
                (lambda space: batch(b, space, [{"key": "k", "value": "default", "if_version": 0}])[0], 412),
                (lambda space: get(b, space, "k"), "precious"),
                (lambda space: b.ask("DELETE", f"/v1/kv/{space}/k")[0], 200),
                (lambda space: len(b.json("GET", f"/v1/spaces/{space}/entries")["entries"]), 1)]
    with Swarm() as swarm:
        a, b = swarm.start(2)
        for number, (request, expected) in enumerate(requests):
            space = a.json("POST", "/v1/spaces", {})["id"]
            put(a, space, "k", "precious", headers=ABSENT)
            join(a, space, b)
            check((result := request(space)) == expected, f"request {number} gave {result}")


def a_replica_stays_incomplete_until_it_meets_a_complete_replica():
    with Swarm() as swarm:
        b, c, owner = swarm.start(3)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        put(owner, space, "k", "precious")
        tickets = [owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"] for _ in "bc"]
        owner.stop()
        for node, ticket in zip((b, c), tickets):
            node.json("POST", "/v1/spaces", {"ticket": ticket})
        c.json("POST", "/v1/spaces", {"ticket": b.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]})
        put(b, space, "plain", "1")
        wait_for("a sync of the two new members", lambda: get(c, space, "plain") == "1", 30)
        b.stop()
        b.start().wait_ready()
        for node in (b, c):
            check("incomplete" in put(node, space, "k", "default", 502, ABSENT)["detail"], "the error has no reason")
            check(node.ask("GET", f"/v1/kv/{space}/k")[0] == 502, "the key is reported as missing")
        held = b.cli("kv", "put", "k", "mine", "--hold", "--space", space)
        check(held.returncode != 0 and b"incomplete" in held.stderr, f"{held}")
        check(b"never synced" in b.cli("doctor").stdout and b"never synced" in b.cli("status").stdout, "the operator is not told")
        listed, exported = b.cli("kv", "list", "--space", space), b.cli("kv", "export", "--space", space)
        check(listed.returncode == 1 and b"plain" in listed.stdout and b"incomplete" in listed.stderr, f"{listed}")
        check(exported.returncode == 1 and b"incomplete" in exported.stderr, f"{exported}")
        check(b.cli("kv", "space", "wait", space, "--timeout", "1s").returncode == 5, "the wait did not time out")
        check(b.cli("kv", "space", "offline", space).returncode == 0, "offline")
        put(b, space, "new", "2", headers=ABSENT)
        check(b.ask("PUT", f"/v1/kv/{space}/new?hold=1", b"3", ABSENT)[0] == 412, "a hold does not use the offline replica")
        check(b.json("GET", f"/v1/kv/{space}")["incomplete"], "working offline has completed the replica")
        owner.start().wait_ready()
        owner.json("POST", "/v1/spaces", {"ticket": c.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]})
        for node in (b, c):
            check(node.cli("kv", "space", "wait", space).returncode == 0 and get(node, space, "k") == "precious", "no first sync")
        owner.stop()
        c.stop()
        b.stop()
        check(b.start().wait_ready().ask("GET", f"/v1/kv/{space}/missing")[0] == 404, "the first sync was forgotten")
        check(b"last contact not since the start" in b.cli("kv", "space", "members", space).stdout, "the contact after a restart")


if __name__ == "__main__":
    main(requests_right_after_a_join_see_the_existing_keys, a_replica_stays_incomplete_until_it_meets_a_complete_replica)
