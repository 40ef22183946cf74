"""rotate_key.py - `network rotate-key` gives a new key to the confirmed members only, and no restart returns to the old key."""
import concurrent.futures
import glob
import json
import os
import resource
import signal
import subprocess

from libswarm import PROGRAM, Node, Swarm, check, main, run, wait_for

ROUTE = "/v1/network/rotate-key"


def private_network(swarm, count):
    """Starts nodes whose key is a read-only file that an option names."""
    key = os.path.join(swarm.dir, "team.key")
    check(run("network", "new-key", key).returncode == 0, "no key")
    os.chmod(key, 0o400)
    swarm.options = ["--network-key", key]
    return swarm.start(count)


def name(node, *peers):
    for peer in peers:
        node.json("PUT", f"/v1/names/n{peer.index}", {"kind": "peer", "id": peer.id})


def introduce(*nodes):
    for node in nodes:
        name(node, *(peer for peer in nodes if peer is not node))


def states(result):
    return {member["id"]: member["state"] for member in result["members"]}


def plan(node, *without):
    return states(node.json("POST", ROUTE, {"without": [n.id for n in without], "recipients": [], "dry_run": True, "timeout": 30}))


def keys(node):
    return sorted(os.path.basename(path) for path in glob.glob(os.path.join(node.dir, "rotated-*.key")))


def reaches(node, peer, seconds=20):
    return node.ask("POST", f"/v1/peers?timeout={seconds}", json.dumps({"address": peer.address}), {"Content-Type": "application/json"})[0] == 201


def doctor(node):
    return " ".join(c["text"] for c in node.json("GET", "/v1/nat")["checks"])


def pair(swarm, inviter, joiner):
    """Pairs two machines through a node of the open network."""
    lobby = Node(swarm, 90 + len(swarm.made)).start().wait_ready()
    options = "--via", lobby.listen, "--listen", "127.0.0.1:0"
    with subprocess.Popen([PROGRAM, "--data-dir", inviter.dir, "pair", *options], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as host:
        result = joiner.cli("pair", host.stdout.readline().decode().strip(), "--replace", *options)
        if result.returncode != 0:
            host.kill()
    check(result.returncode == 0 and host.returncode == 0, result.stderr)


def the_members_follow_and_the_removed_device_is_locked_out():
    with Swarm() as swarm:
        server, desk, laptop, stranger = private_network(swarm, 4)
        introduce(server, desk, laptop)
        name(stranger, server, desk, laptop)
        check(reaches(desk, stranger), "the stranger is not a member")
        command = "network", "rotate-key", "--without", "n2", "--json"
        check(desk.cli(*command).returncode == 6 and not keys(desk), "the key was rotated without a confirmation")
        listen, api = server.listen, server.api
        result = desk.cli(*command, "--yes")
        check(result.returncode == 6 and not keys(desk), f"a running member was locked out silently: {result}")
        check(all(word.encode() in result.stderr for word in ("--with ", "--without ", "--force", stranger.id)), result.stderr)
        result = desk.cli(*command, "--with", stranger.id[:8], "--dry-run")
        check(states(json.loads(result.stdout))[stranger.id] == "ready", result)
        result = desk.cli(*command, "--yes", "--force")
        check(result.returncode == 0, result.stderr)
        check(states(json.loads(result.stdout)) == {server.id: "saved", laptop.id: "removed", stranger.id: "unknown"}, result.stdout)
        server.wait_ready()
        check((server.listen, server.api) == (listen, api), "the restart has changed the ports")
        check(keys(server) == keys(desk) != [] and keys(laptop) == keys(stranger) == [], "wrong recipients")
        check(reaches(desk, server) and not reaches(laptop, server, 1), "wrong members")
        check("n2 was removed from the network by n1" in doctor(server) and keys(server)[0] in doctor(server), doctor(server))

        server.kill()
        server.start().wait_ready()
        check(reaches(desk, server), "the option has brought back the old key")

        # The removed device cannot rotate, even if it obtains the new key.
        laptop.kill()
        laptop.options = ["--network-key", os.path.join(desk.dir, keys(desk)[0]), "--bootstrap", server.address, "--bootstrap", desk.address]
        laptop.start().wait_ready()
        check(plan(laptop) == {server.id: "refused", desk.id: "refused"}, "a removed device is trusted")
        laptop.json("POST", ROUTE, {"recipients": [server.id]}, expect=(409, 412))
        desk.json("POST", ROUTE, {"recipients": [laptop.id]}, expect=(400,))

        server.kill()
        os.remove(os.path.join(server.dir, keys(server)[0]))
        result = server.cli("run", "--listen", "127.0.0.1:0", *server.options)
        check(result.returncode != 0 and b"was rotated" in result.stderr, result.stderr)


def a_member_that_is_not_ready_stops_the_rotation():
    with Swarm() as swarm:
        server, desk, full = private_network(swarm, 3)
        introduce(desk, full)
        result = desk.cli("network", "rotate-key", "--yes")
        check(result.returncode == 6 and f"peers name NAME {desk.id}".encode() in result.stderr, result.stderr)
        name(desk, server)
        limits = resource.prlimit(full.process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(full.process.pid, resource.RLIMIT_FSIZE, (0, limits[1]))
        check(plan(desk) == {server.id: "untrusted", full.id: "failed"}, "wrong plan")
        name(server, desk)
        desk.json("POST", ROUTE, {"recipients": [server.id, full.id]}, expect=(409, 412))
        wait_for("the end of the reservation", lambda: plan(desk)[server.id] == "ready")
        server.kill()
        server.options += ["--listen", server.listen]
        server.start().wait_ready()
        check(plan(desk)[server.id] == "ready", "a member that has restarted counts as offline")
        server.json("POST", ROUTE, {"without": [desk.id], "recipients": [], "keep_key": True})
        check(plan(desk)[server.id] == "refused", "the peer has kept its authority")
        check(keys(server) == keys(desk) == keys(full) == [], "a key was saved")


def at_most_one_of_two_simultaneous_rotations_succeeds():
    with Swarm() as swarm:
        nodes = private_network(swarm, 3)
        introduce(*nodes)

        def rotate(node):
            body = json.dumps({"recipients": [peer.id for peer in nodes if peer is not node]})
            return node.ask("POST", ROUTE, body, {"Content-Type": "application/json"})[0]

        with concurrent.futures.ThreadPoolExecutor() as pool:
            successes = list(pool.map(rotate, nodes[1:])).count(200)
        check(successes <= 1 and all(keys(node) == keys(nodes[0]) and len(keys(node)) == successes for node in nodes), "the network has split")


def a_device_cannot_cancel_the_reservation_that_removes_it():
    with Swarm() as swarm:
        server, desk, lost, slow = nodes = private_network(swarm, 4)
        introduce(*nodes)
        check(set(plan(desk).values()) == {"ready"}, "a member is not ready")

        def ask_server(*without):
            body = {"without": [n.id for n in without], "recipients": [], "dry_run": True, "timeout": 10}
            return states(lost.json("POST", ROUTE, body))[server.id]

        slow.process.send_signal(signal.SIGSTOP)  # The rotation keeps its reservations while it waits for this node.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            try:
                pool.submit(desk.json, "POST", ROUTE, {"without": [lost.id], "recipients": [server.id, slow.id], "timeout": 30})
                wait_for("the reservation", lambda: ask_server(slow) == "busy")
                check(ask_server(slow, desk) == "busy", "the removed device could take over the reservation")
            finally:
                slow.process.send_signal(signal.SIGCONT)


def access_remove_gives_the_key_to_an_unnamed_peer_with_the_option():
    with Swarm() as swarm:
        desk, unnamed, lost = private_network(swarm, 3)
        name(desk, lost)
        name(unnamed, lost)
        space = desk.cli("kv", "space", "new").stdout.decode().strip()
        for node in unnamed, lost:
            ticket = desk.cli("kv", "space", "invite", space, "--once").stdout.decode().strip()
            check(node.cli("kv", "space", "join", ticket).returncode == 0, "the join has failed")
        check(desk.cli("access", "remove", lost.id, "--yes").returncode == 0, "the removal has failed")
        check(plan(unnamed)[lost.id] != "removed", "an owner without a name has removed a device from the network")
        name(unnamed, desk)
        wait_for("the removal in another member's plan", lambda: plan(unnamed)[lost.id] == "removed")
        result = desk.cli("access", "remove", lost.id, "--with", unnamed.id, "--rotate-key", "--yes")
        check(result.returncode == 0 and len(keys(unnamed)) == 1 and keys(unnamed) == keys(desk), result.stderr)


def an_offline_member_returns_by_pairing():
    with Swarm() as swarm:
        desk, away, unnamed = private_network(swarm, 3)
        introduce(desk, away)
        away.stop()
        desk.json("PUT", "/v1/names/lost", {"kind": "peer", "id": "b" * 51 + "a"})
        result = desk.cli("network", "rotate-key", "--without", "b" * 8, "--dry-run", "--json", "--timeout", "1s")
        check(states(json.loads(result.stdout))["b" * 51 + "a"] == "removed", result)
        desk.json("DELETE", "/v1/names/lost", expect=(200, 204))
        unnamed.stop()
        result = desk.cli("network", "rotate-key", "--yes", "--force", "--timeout", "1s")
        check(result.returncode == 0 and b"must pair again" in result.stdout, result)
        away.start()
        wait_for("the API", lambda: away.cli("status").returncode == 0)
        wait_for("the warning", lambda: "no bootstrap peer" in (text := doctor(away)) or "none responds" in text, 30)
        unnamed.options = [*swarm.options, "--bootstrap", f"{away.id}@{away.json('GET', '/v1/node')['listen'][0]}"]
        unnamed.start().wait_ready()
        check(reaches(away, unnamed), "the nodes with the old key cannot connect")
        wait_for("the advice", lambda: b"check the bootstrap address, the network key" in away.cli("doctor").stdout, 30)
        away.kill()
        desk.json("POST", ROUTE, {"without": [away.id], "recipients": [], "keep_key": True})
        pair(swarm, desk, away)
        away.options = []
        away.start().wait_ready()
        check(reaches(away, desk) and plan(desk)[away.id] == "ready", "the member is not back")


if __name__ == "__main__":
    main(the_members_follow_and_the_removed_device_is_locked_out, a_member_that_is_not_ready_stops_the_rotation,
         at_most_one_of_two_simultaneous_rotations_succeeds, a_device_cannot_cancel_the_reservation_that_removes_it,
         access_remove_gives_the_key_to_an_unnamed_peer_with_the_option, an_offline_member_returns_by_pairing)
