"""An operator sees a dead member of a space, by name, in every report."""
import json
import pathlib
import re
import shutil
import socket
import sys

from libswarm import Swarm, check, extended, main, wait_for
from spaces import join, put

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python"))
import ghostnet  # noqa: E402


def members_of(node):
    return {member["name"]: member for member in node.json("GET", "/v1/replicas")["replicas"][0]["members"]}


def a_dead_member_is_reported_with_its_name_and_lag_until_it_is_forgotten():
    with Swarm() as swarm:
        owner, alive, dead = swarm.start(3)
        space = owner.json("POST", "/v1/spaces", {"name": "team"})["id"]
        for node, name in ((alive, 'the "x"'), (dead, "web2")):
            node.json("POST", "/v1/spaces", {"ticket": owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write", "name": name})["ticket"]})
        wait_for("both members", lambda: {(name, m["state"], m["lag_ms"]) for name, m in members_of(owner).items()}
                 == {('the "x"', "reached", 0), ("web2", "reached", 0)}, 30)
        check(b"no member is unreachable" in owner.cli("doctor").stdout, "doctor warns about a healthy space")
        dead.stop()
        put(owner, space, "k", "v")
        wait_for("the failure", lambda: members_of(owner)["web2"]["state"] == "unreachable", 90)
        member = members_of(owner)["web2"]
        check(0 < member["lag_ms"] <= member["contact_ago_ms"], f"{member}")
        check(b"web2: unreachable, lag" in owner.cli("status").stdout, "status")
        check(member["id"] in json.dumps(json.loads(owner.cli("status", "--json").stdout)["replicas"]), "status --json")
        check(b"member web2 of the space team is unreachable" in owner.cli("doctor").stdout, "doctor")
        up = re.findall(r'^ghostnet_space_member_up{.*member_name="(.*)"} (\d)', owner.ask("GET", "/metrics")[2].decode(), re.M)
        check(sorted(up) == [('the \\"x\\"', "1"), ("web2", "0")], f"{up}")
        with ghostnet.Client(owner.dir) as client:
            check([m.state for m in client.space("team").members(ask=True) if m.id == dead.id] == ["unreachable"], "Python")
        alive.stop()
        for member in members_of(owner).values():
            check(owner.cli("kv", "space", "forget", "team", member["name"]).returncode == 0, "forget")
        owner.stop()
        check(owner.start().wait_ready().cli("kv", "space", "members", "team").stdout == b"", "a forgotten member has returned")


def members_that_are_not_neighbours_notice_a_stop_and_the_command_finds_a_crash():
    with Swarm() as swarm:
        nodes = swarm.start(10)  # A node has at most six neighbours.
        space = nodes[0].json("POST", "/v1/spaces", {})["id"]
        ticket = nodes[0].json("POST", f"/v1/spaces/{space}/tickets", {"right": "read"})["ticket"]
        for node in nodes[1:]:
            node.json("POST", "/v1/spaces", {"ticket": ticket})
            node.json("GET", f"/v1/spaces/{space}/synced?timeout=60", expect=(204,))

        def reached_by(node):
            return {m["id"] for m in node.json("GET", "/v1/replicas")["replicas"][0]["members"] if m["state"] == "reached"}
        wait_for("all members", lambda: all(len(reached_by(node)) == 9 for node in nodes), 90)
        stopped, crashed = nodes.pop(), nodes[-1]
        stopped.stop()
        wait_for("the stop", lambda: not any(stopped.id in reached_by(node) for node in nodes), 90)
        crashed.kill()
        wait_for("a second of silence", lambda: all(m["contact_ago_ms"] > 1000 for m in
                 nodes[0].json("GET", f"/v1/spaces/{space}/members")["members"] if m["id"] == crashed.id))
        listed = [json.loads(line) for line in nodes[0].cli("kv", "space", "members", space, "--json").stdout.splitlines()]
        states = {member["id"]: member["state"] for member in listed}
        check(len(states) == 9 and states[stopped.id] == states[crashed.id] == "unreachable" and "reached" in states.values(), states)


def restore_from_backup(node):
    node.stop()
    with open(node.dir + ".phrase", "w") as f:
        f.write("a long passphrase for this test\n")
    words = node.dir + ".backup", "--passphrase-file", f.name
    check((done := node.cli("backup", *words)).returncode == 0, done)
    shutil.rmtree(node.dir)
    check((done := node.cli("restore", *words)).returncode == 0, done)
    node.start().wait_ready()


@extended
def the_owner_forgets_the_dead_members_of_a_host_on_all_nodes_until_they_return():
    host = re.sub(r"[^A-Za-z0-9.+-]", "_", socket.gethostname())[:63]
    with Swarm() as swarm:
        nodes = owner, online, offline, *retired = swarm.start(5)
        owner.options += ["--listen", owner.listen]  # The other members return on new ports.
        space = owner.json("POST", "/v1/spaces", {})["id"]
        for node in nodes[1:]:
            join(owner, space, node)

        def listed_by(node, query=""):
            return {m["id"]: m for m in node.json("GET", f"/v1/spaces/{space}/members{query}")["members"]}
        wait_for("the profiles", lambda: all([m["host"] for m in listed_by(node, "?ask=1").values()] == [host] * 4 for node in nodes), 90)
        typo = owner.cli("kv", "space", "forget", space, online.id, "no-such-host")
        check(typo.returncode == 2 and b"host name" in typo.stderr and online.id in listed_by(owner), typo)
        unknown = owner.cli("kv", "space", "forget", online.id, online.id)
        check(unknown.returncode == 3 and unknown.stderr.count(b"not a member") == 1, unknown)
        for node in retired:
            node.kill()
        wait_for("the problems at the top", lambda: owner.cli("kv", "space", "members", space) and
                 [m["state"] for m in listed_by(owner).values()] == ["unreachable"] * 2 + ["reached"] * 2, 60)
        owner.stop()
        row = listed_by(owner.start().wait_ready())[retired[0].id]
        check((row["host"], row["version"]) == (host, owner.json("GET", "/v1/node")["version"]) and retired[0].address.endswith(row["address"]), row)
        offline.stop()
        wait_for("the stop", lambda: owner.cli("kv", "space", "members", space) and listed_by(owner)[offline.id]["state"] == "unreachable", 60)
        check(owner.cli("kv", "space", "forget", space, retired[0].id[:8], retired[1].id[:8] + "\u2026", host).returncode == 0, "forget")
        wait_for("the running member", lambda: set(listed_by(online)) == {owner.id}, 90)
        online.stop()  # Only the restored owner can now tell the returning member.
        restore_from_backup(owner)
        check([m["host"] for m in listed_by(owner).values()] == [host], "the backup lacks the profile")
        offline.start().wait_ready()
        wait_for("the restored list", lambda: set(listed_by(offline)) == {owner.id, online.id}, 90)
        online.start().wait_ready()
        rest = {owner.id, online.id, offline.id}
        wait_for("the return", lambda: all({node.id, *listed_by(node)} == rest for node in nodes[:3]), 90)
        done = owner.cli("kv", "space", "forget", space, host)
        check(done.returncode == 6 and b"still running" in done.stderr, done)


if __name__ == "__main__":
    main(a_dead_member_is_reported_with_its_name_and_lag_until_it_is_forgotten,
         members_that_are_not_neighbours_notice_a_stop_and_the_command_finds_a_crash,
         the_owner_forgets_the_dead_members_of_a_host_on_all_nodes_until_they_return)
