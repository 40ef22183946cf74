"""declared.py - nodes that take their settings from the environment, and their secrets and memberships from files."""
import http.client
import json
import os
import re
import socket
import time
from pathlib import Path

from libswarm import Node, Swarm, check, extended, main, run, wait_for


def create_secrets(swarm: Swarm, *kinds: str) -> Path:
    keys = Path(swarm.dir, "keys")
    check(run("secrets", str(keys), *kinds).returncode == 0, "the secrets are created")
    return keys


def start(swarm: Swarm, index: int, **settings: object) -> Node:
    variables = {f"GHOSTNET_SET_{name.upper()}": str(value) for name, value in settings.items()}
    return Node(swarm, index, env=os.environ | variables).start().wait_ready()


def output(node: Node, *args: str) -> str:
    result = node.cli(*args)
    check(result.returncode == 0, f"{args}: {result.stderr!r}")
    return result.stdout.decode()


def status_with(node: Node, token: Path, target: str) -> int:
    connection = http.client.HTTPConnection(node.api.removeprefix("http://"))
    connection.request("GET", target, headers={"Authorization": f"Bearer {token.read_text()}"})
    return connection.getresponse().status


def is_ready(node: Node) -> bool:
    return node.ask("GET", "/readyz")[0] == 200


def secrets_from_files_are_used_and_checked() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm)
        contents = {file: file.read_text() for file in keys.iterdir()}
        check(contents == {file: file.read_text() for file in create_secrets(swarm).iterdir()}, "a second run changes nothing")
        for file in contents:
            file.chmod(0o440)
        node = start(swarm, 0, identity=keys / "identity.key", api_token=keys / "api.token", api_read_token=keys / "read.token")
        statuses = [status_with(node, keys / token, target) for token in ("api.token", "read.token") for target in ("/metrics", "/v1/tokens")]
        check(statuses == [200, 200, 200, 403], f"the tokens have their permissions: {statuses}")
        check(node.cli("token", "revoke", "(read-token)").returncode == 6, "a revocation that a restart would undo is refused")
        check(output(node, "config", "reload") == "", "a reload keeps the environment")
        check("(environment)" in output(node, "config", "show", "identity"), "the source is named")
        node.stop()
        node = start(swarm, 0)
        for token in ("api.token", "read.token"):
            check(status_with(node, keys / token, "/metrics") == 401, f"{token} ends with its setting")
        node.stop()
        (keys / "identity.key").chmod(0o444)
        for option, file, code, text in (("--identity", "identity.key", 6, b"other users can read"),
                                         ("--identity", "read.token", 6, b"a different identity"),
                                         ("--api-read-token", f"{node.dir}/api.token", 2, b"full access"),
                                         ("--join-space", "api.token", 2, b"invalid ticket"),
                                         ("--join-folder", "read.ticket", 2, b"invalid ticket")):
            result = node.cli("run", "--listen", "127.0.0.1:0", option, str(keys / file))
            check(result.returncode == code and text in result.stderr, f"{option} {file}: {result}")
        for option, file in (("--api-token", "api.token"), ("--network-key", "network.key"), ("--join-space", "owner.ticket")):
            result = node.cli("run", "--listen", "127.0.0.1:0", option, contents[keys / file])
            check(b"the secret itself" in result.stderr and contents[keys / file][:30].encode() not in result.stderr, f"{option}: {result}")
        result = node.cli("run", "--listen", "127.0.0.1:0", "--turn-login", "user:password")
        check(b"the secret itself" in result.stderr and b"user:password" not in result.stderr, f"--turn-login: {result}")
        start(swarm, 0, join_space=keys / "read.ticket").stop()
        keys.rename(keys.with_name("earlier"))
        result = node.cli("run", "--listen", "127.0.0.1:0", "--join-space", str(create_secrets(swarm) / "read.ticket"))
        check(result.returncode != 0 and b"belongs to another space" in result.stderr, f"new secrets on an old disk: {result}")


@extended
def another_network_requires_a_higher_generation() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm)
        old: dict[str, object] = {"network": "old", "network_key": keys / "network.key"}
        peer = start(swarm, 1, **old)

        def check_network(settings: dict[str, object], generation: int, is_old: bool, advice: bytes = b"", index: int = 0) -> None:
            node = start(swarm, index, **settings, network_generation=generation)
            reaches = node.cli("ping", peer.address, "--timeout", "5s" if is_old else "500ms").returncode == 0
            check(reaches == is_old, f"{settings}, generation {generation}: the old network is reached: {reaches}")
            check(advice in node.cli("status", "--ready").stderr and is_ready(node) != bool(advice), f"{settings}: the readiness")
            node.stop()

        check_network(old, 1, True)
        changes: list[dict[str, object]] = [{"network": "new"}, {"network_key": keys / "api.token"}, {"network_hidden": "yes"}]
        for change in changes:
            check_network(old | change, 1, True, b"network-generation to 2")
        check_network({"network": "old", "require_key": "no"}, 1, True, b"network-generation to 2")
        backup = (f"{swarm.dir}/node.backup", "--passphrase-file", str(keys / "api.token"))
        output(Node(swarm, 0), "backup", *backup)
        output(Node(swarm, 2), "restore", *backup)
        check_network(old | changes[0], 1, True, b"network-generation to 2", index=2)
        check_network(old | changes[0], 2, False)
        check_network(old, 1, False, b"network-generation to 3")
        check_network(old, 0, True)


@extended
def an_owner_with_a_new_disk_forgets_a_dead_member_by_its_host_name() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm)
        living = start(swarm, 1, join_space=keys / "write.ticket")
        dead = start(swarm, 2, join_space=keys / "write.ticket", bootstrap=living.address)
        settings = {"identity": keys / "identity.key", "join_space": keys / "owner.ticket", "founders": 2, "bootstrap": living.address}
        owner = start(swarm, 0, **settings)

        def lists_dead(node: Node) -> bool:
            return dead.id in output(node, "kv", "space", "members", "fleet")

        def knows_both_hosts(node: Node) -> bool:
            members = map(json.loads, output(node, "--json", "kv", "space", "members", "fleet").splitlines())
            return {m["id"] for m in members if m.get("host")} >= {owner.id, dead.id}

        wait_for("the fleet", lambda: is_ready(dead) and is_ready(living) and knows_both_hosts(living), 60)
        dead.kill()
        owner.stop()
        owner = start(swarm, 3, **settings)
        wait_for("the report of the dead member", lambda: lists_dead(owner), 60)
        wait_for("the dead member's host name", lambda: owner.cli("kv", "space", "forget", "fleet", socket.gethostname()).returncode == 0, 60)
        check(living.id in output(owner, "kv", "space", "members", "fleet"), "the running member of that host was forgotten")
        wait_for("the other member", lambda: not lists_dead(living), 60)


def a_member_joins_again_with_an_empty_disk_but_a_sole_founder_does_not_start() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm)
        owner = start(swarm, 0, identity=keys / "identity.key", join_space=keys / "owner.ticket", founders=1)
        member = start(swarm, 1, join_space=keys / "write.ticket", bootstrap=owner.address)
        wait_for("the first sync", lambda: is_ready(member), 60)
        output(member, "kv", "put", "fleet/port", "5432", "--wait", "2")

        def lose_disk(node: Node) -> None:
            node.stop()
            for file in Path(node.dir, "spaces").iterdir():
                file.unlink()

        lose_disk(member)
        member.start().wait_ready()
        wait_for("the second sync", lambda: is_ready(member), 60)
        check(output(member, "kv", "get", "fleet/port") == "5432", "the key has returned")
        check("spaces.store.missing" in Path(member.dir + ".log").read_text(), "the loss is logged")
        lose_disk(owner)
        result = run("run", "--data-dir", owner.dir, "--listen", "127.0.0.1:0", env=owner.env, timeout=20)
        check(result.returncode == 1 and b"spaces.used" in result.stderr, f"the sole founder is refused: {result}")


def a_setup_script_can_be_repeated() -> None:
    with Swarm() as swarm:
        node, = swarm.start(1)
        script = ("kv space new --name team", "kv space invite team --write --name web", "token new web --space team")
        first, second = ([output(node, *line.split(), "--if-missing") for line in script] for _ in range(2))
        check(all(first) and second == [first[0], "", ""], f"the second run creates nothing: {second}")
        link = node.cli("share", "-", stdin=b"content").stdout.decode().strip()
        check(output(node, "fetch", link, "-o", "-") == "content", "stdin is shared")


@extended
def a_fleet_founds_its_space_and_folder_only_once() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space", "folder")
        seed, = swarm.start(1)

        def member(index: int, right: str, **settings: object) -> Node:
            return start(swarm, index, bootstrap=seed.address, join_space=keys / f"{right}.ticket", founders=2,
                         join_folder=keys / f"folder-{right}.ticket", folder_path=f"{swarm.dir}/files{index}", **settings)

        owner, writer = member(1, "owner"), member(2, "write")
        wait_for("the new fleet", lambda: is_ready(owner) and is_ready(writer), 100)
        folder = writer.json("GET", "/v1/folders")["folders"][0]["id"]
        output(writer, "kv", "put", "fleet/colour", "blue", "--wait", "2")
        Path(swarm.dir, "files2/note").write_text("text")
        wait_for("the file", Path(swarm.dir, "files1/note").exists, 60)
        writer.stop()
        owner.stop()

        owner = member(3, "owner")
        check(owner.cli("kv", "space", "wait", "fleet", "--timeout", "6s").returncode != 0 and not is_ready(owner),
              "an owner with an empty data folder waits for the data")
        writer = member(2, "write")
        wait_for("the new owner", lambda: is_ready(owner), 60)
        check(output(owner, "kv", "get", "fleet/colour") == "blue", "a ready node has the keys")
        check(Path(swarm.dir, "files3/note").exists(), "a ready node has the files")

        def is_ready_after_a_change() -> bool:
            Path(swarm.dir, "files3", os.urandom(4).hex()).write_text("new")
            time.sleep(0.1)
            return is_ready(writer)

        writer.stop()
        writer = member(2, "write")
        wait_for("readiness while the folder changes", is_ready_after_a_change, 100)
        output(writer, "folder", "pause", folder)
        writer.stop()
        writer = member(2, "write")
        check(writer.json("GET", "/v1/folders")["folders"][0]["state"] == "paused", "a start does not resume a folder")
        wait_for("readiness with a paused folder", lambda: is_ready(writer), 60)


@extended
def a_ticket_from_before_a_rekey_does_not_replace_the_new_keys() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space")
        owner = start(swarm, 0, join_space=keys / "owner.ticket", founders=2)
        writer = start(swarm, 1, join_space=keys / "write.ticket", bootstrap=owner.address)
        wait_for("the new fleet", lambda: is_ready(writer), 100)
        output(owner, "kv", "space", "rekey", "fleet", "--old-tickets", "--with", writer.id, "--yes")
        output(owner, "kv", "put", "fleet/before", "restart", "--wait", "2", "--timeout", "50s")
        writer.stop()
        owner.stop()
        owner = start(swarm, 0, join_space=keys / "owner.ticket")
        writer = start(swarm, 1, join_space=keys / "write.ticket", bootstrap=owner.address)
        output(writer, "kv", "put", "fleet/after", "restart")
        wait_for("the write", lambda: owner.cli("kv", "get", "fleet/after").stdout == b"restart", 60)
        output(owner, "access", "remove", writer.id, "--yes")
        wait_for("the removed node to be unready", lambda: not is_ready(writer), 60)


def the_owner_of_a_fleet_removes_a_node_and_delivers_a_new_network_key() -> None:
    """The nodes have the settings of the playbook, and no names for each other."""
    with Swarm() as swarm:
        keys = create_secrets(swarm)

        def member(index: int, right: str, **settings: object) -> Node:
            return start(swarm, index, network="team", network_key=keys / "network.key", join_space=keys / f"{right}.ticket",
                         rotation_space="fleet", **settings)

        def plan(node: Node, *without: Node, recipients: tuple[Node, ...] = ()) -> dict[str, str]:
            request = {"without": [other.id for other in without], "recipients": [other.id for other in recipients], "dry_run": True}
            return {m["id"]: m["state"] for m in node.json("POST", "/v1/network/rotate-key", request)["members"]}

        owner = member(0, "owner", founders=3)
        kept, lost = (member(index, "write", bootstrap=owner.address) for index in (1, 2))
        wait_for("the new fleet", lambda: all(map(is_ready, (owner, kept, lost))), 100)
        guest = start(swarm, 3, network="team", network_key=keys / "network.key", join_space=keys / "read.ticket", bootstrap=owner.address)
        output(owner, "kv", "put", "fleet/key", "old", "--wait", "4", "--timeout", "50s")
        output(owner, "share", __file__)
        check(set(plan(owner).values()) == {"skipped"}, "a plain rotation gives the key to every holder of a ticket")
        check(plan(owner, recipients=(owner, kept, guest)) == {kept.id: "ready", lost.id: "skipped", guest.id: "untrusted"},
              "a listed member refuses the key, or join-space alone lets its owner replace the key")
        states = plan(lost, recipients=(owner, kept))
        check(states[owner.id] == states[kept.id] == "untrusted", f"a writer can replace the key: {states}")
        output(guest, "config", "set", "rotation-space", "fleet")
        check(plan(owner, recipients=(guest,))[guest.id] == "ready", "the setting needs a restart")
        guest.stop()
        output(owner, "kv", "space", "forget", "fleet", guest.id)

        for without in [], ["--without", lost.id], ["--without", "b" + "a" * 51]:
            done = owner.cli("network", "rotate-key", *without, "--yes")
            check(done.returncode == 6 and b"access remove" in done.stderr and b"gets the new key" not in done.stderr, done)
            check(f"NAME {kept.id}".encode() not in done.stderr, done)
        removal = "access", "remove", lost.id, "--joined-before", "now", "--yes"
        done = owner.cli(*removal)
        check(done.returncode == 6 and b"cannot    share" in done.stdout and b"--rotate-key" in done.stderr, done)
        check(b"by themselves" in done.stderr and b"each of your other devices" not in done.stderr, done)
        thief = member(4, "write", bootstrap=owner.address)
        thief.cli("kv", "space", "join", f"{(keys / 'write.ticket').read_text().strip()},peer={owner.address}", "--timeout", "1s")
        wait_for("the refusal of the old ticket", lambda: b"rekey" in thief.cli("kv", "space", "list").stdout, 20)
        check(plan(owner, lost)[thief.id] == "unknown", "the old ticket gets the network key under a new id")
        done = owner.cli(*removal, "--rotate-key", "--force")  # The thief is a running peer that gets no key.
        check(done.returncode == 0 and f"{kept.id}  has saved the new key".encode() in done.stdout, done)
        rotated = Path(re.search(r"is saved in (\S+)\. ", done.stderr.decode())[1])
        output(owner, "kv", "put", "fleet/key", "new", "--wait", "2", "--timeout", "50s")
        for node in lost, thief:
            check(node.cli("ping", owner.address, "--timeout", "1s").returncode != 0, "a removed node is still in the network")

        (keys / "network.key").write_bytes(rotated.read_bytes())
        kept.stop()
        kept = member(1, "write", bootstrap=owner.address)
        output(kept, "kv", "put", "fleet/key", "newest", "--wait", "2", "--timeout", "50s")


@extended
def an_empty_owner_does_not_rely_on_a_removed_node() -> None:
    with Swarm() as swarm:
        keys, seed = create_secrets(swarm, "identity", "space", "folder"), start(swarm, 0)

        def member(index: int, right: str, **settings: object) -> Node:
            return start(swarm, index, bootstrap=seed.address, join_space=keys / f"{right}.ticket", founders=3,
                         join_folder=keys / f"folder-{right}.ticket", folder_path=f"{swarm.dir}/files{index}", **settings)

        owner, kept, lost = member(1, "owner", identity=keys / "identity.key"), member(2, "write"), member(3, "write")
        wait_for("the new fleet", lambda: all(map(is_ready, (owner, kept, lost))), 100)
        output(owner, "kv", "put", "fleet/key", "old", "--wait", "3", "--timeout", "50s")
        lost.stop()
        output(owner, "access", "remove", lost.id, "--joined-before", "now", "--yes")
        output(owner, "kv", "put", "fleet/key", "new", "--wait", "2", "--timeout", "50s")
        kept.stop()
        owner.stop()
        Path(swarm.dir, "files3/planted").write_text("text")
        member(3, "write")
        owner = member(4, "owner", identity=keys / "identity.key")
        wait_for("the sync with the removed node", lambda: "with 2 members" in output(owner, "status", "--json"), 100)
        for request in (("get", "fleet/key"), ("put", "fleet/key", "secret")):
            check(b"waits for its founders" in owner.cli("kv", *request).stderr, f"{request} is refused")
        check(owner.cli("folder", "status", f"{swarm.dir}/files4", "--wait", "--timeout", "3s").returncode != 0, "the folder is not synced")
        member(2, "write")
        wait_for("the owner", lambda: is_ready(owner), 100)
        check(output(owner, "kv", "get", "fleet/key") == "new", "a ready owner has the later write")
        check(not Path(swarm.dir, "files4/planted").exists(), "the removed node's file is refused")
        (keys / "folder-owner.ticket").write_text(output(owner, "folder", "invite", f"{swarm.dir}/files4", "--owner"))
        owner.stop()
        owner = member(5, "owner", identity=keys / "identity.key")
        check(owner.json("GET", "/v1/folders")["folders"][0]["role"] == "owner", "the renewed ticket is an owner's")


@extended
def empty_members_are_not_synced_until_the_owner_confirms() -> None:
    with Swarm() as swarm:
        keys, seed = create_secrets(swarm, "folder"), start(swarm, 0)
        owner, writer = (start(swarm, index, bootstrap=seed.address, join_folder=keys / f"folder-{right}.ticket",
                               folder_path=f"{swarm.dir}/{right}") for index, right in ((1, "owner"), (2, "write")))
        wait_for("the advice", lambda: "folder confirm" in output(writer, "folder", "status", f"{swarm.dir}/write"), 100)
        output(owner, "folder", "confirm", f"{swarm.dir}/owner")
        wait_for("the readiness", lambda: is_ready(owner) and is_ready(writer), 100)


@extended
def a_replaced_node_is_only_one_founder() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space")
        owner = start(swarm, 0, join_space=keys / "owner.ticket", founders=3)
        first = start(swarm, 1, join_space=keys / "write.ticket", bootstrap=owner.address)
        wait_for("the first founder", lambda: "1 more of its founders" in output(owner, "status", "--json"), 100)
        first.kill()
        start(swarm, 2, join_space=keys / "write.ticket", bootstrap=owner.address)
        check(owner.cli("kv", "space", "wait", "fleet", "--timeout", "6s").returncode != 0, "two running nodes do not found the space")
        start(swarm, 3, join_space=keys / "write.ticket", bootstrap=owner.address)
        wait_for("the third founder", lambda: is_ready(owner), 100)


@extended
def members_forget_an_ephemeral_node_when_it_stops() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space")
        owner = start(swarm, 0, join_space=keys / "owner.ticket", founders=2)
        guest = start(swarm, 1, join_space=keys / "write.ticket", bootstrap=owner.address, ephemeral="yes")
        wait_for("the new fleet", lambda: is_ready(guest), 100)
        output(guest, "kv", "put", "fleet/last", "words")
        check(guest.id in output(owner, "kv", "space", "members", "fleet", "--json"), "a running node is listed")
        guest.stop()
        wait_for("the departure", lambda: guest.id not in output(owner, "kv", "space", "members", "fleet", "--json"))
        check(output(owner, "kv", "get", "fleet/last") == "words", "the last write has arrived")


@extended
def an_ephemeral_node_hands_over_its_conflicts() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space")
        owner = start(swarm, 0, join_space=keys / "owner.ticket", founders=2)
        guest = start(swarm, 1, join_space=keys / "write.ticket", bootstrap=owner.address)
        wait_for("the new fleet", lambda: is_ready(guest), 100)
        owner.stop()
        output(guest, "kv", "put", "fleet/key", "loser" * 5000)
        guest.stop()
        owner = start(swarm, 0)
        output(owner, "kv", "put", "fleet/key", "winner")
        guest = start(swarm, 1, bootstrap=owner.address, ephemeral="yes")
        wait_for("the conflict", lambda: guest.json("GET", "/v1/replicas")["replicas"][0]["conflicts"], 60)
        guest.stop(56)
        check(owner.json("GET", "/v1/replicas")["replicas"][0]["conflicts"] == 1, "the owner lists the conflict")


@extended
def a_new_ticket_replaces_a_revoked_one_without_a_restart() -> None:
    with Swarm() as swarm:
        owner, ticket = start(swarm, 0), Path(swarm.dir, "ticket")
        output(owner, "kv", "space", "new", "--name", "fleet")
        ticket.write_text(output(owner, "kv", "space", "invite", "fleet", "--write", "--name", "old"))
        guest = start(swarm, 1, join_space=ticket, bootstrap=owner.address)
        wait_for("the first sync", lambda: is_ready(guest), 60)
        output(owner, "kv", "space", "revoke", "fleet", "old")
        wait_for("the revocation", lambda: guest.cli("kv", "put", "fleet/key", "old").returncode != 0, 60)
        ticket.write_text(output(owner, "kv", "space", "invite", "fleet", "--write"))
        wait_for("the new ticket", lambda: time.sleep(1) or guest.cli("kv", "put", "fleet/key", "new").returncode == 0, 100)


@extended
def an_ephemeral_node_waits_for_a_member_that_it_has_never_met() -> None:
    with Swarm() as swarm:
        keys, seed = create_secrets(swarm, "space"), start(swarm, 0)
        guest = start(swarm, 1, join_space=keys / "write.ticket", bootstrap=seed.address, ephemeral="yes")
        owner = start(swarm, 2, join_space=keys / "owner.ticket", founders=1)
        output(owner, "kv", "space", "wait", "fleet")
        owner.stop()
        output(guest, "kv", "put", "fleet/early", "words")
        guest.process.terminate()
        time.sleep(4)  # A node without unsent writes would have stopped by now.
        owner = start(swarm, 2, bootstrap=seed.address)
        guest.wait_end(56)
        check(output(owner, "kv", "get", "fleet/early") == "words", "the write has arrived")


def import_keys(node: Node, count: int, *options: str) -> None:
    lines = "".join(f"key{i}={os.urandom(500).hex()}\n" for i in range(count))
    result = node.cli("kv", "put", "--from", "-", "--space", "fleet", *options, stdin=lines.encode())
    check(result.returncode == 0, f"the import has failed: {result.stderr!r}")


def count_keys(node: Node) -> int:
    return len(output(node, "kv", "list", "--space", "fleet").splitlines())


@extended
def ephemeral_nodes_deliver_their_writes_to_a_slow_member() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space")
        owner = start(swarm, 0, join_space=keys / "owner.ticket", founders=3)
        guests = [start(swarm, i, join_space=keys / "write.ticket", bootstrap=owner.address, ephemeral="yes") for i in (1, 2)]
        wait_for("the new fleet", lambda: all(map(is_ready, guests)), 100)
        output(owner, "limits", "down=300KB")
        import_keys(guests[0], 2000, "--wait", "2")
        for guest in guests:
            guest.process.terminate()
        for guest in guests:
            guest.wait_end(56)
        check(count_keys(owner) == 2000, f"the owner has {count_keys(owner)} of 2000 keys")


@extended
def a_returning_node_is_ready_only_with_the_writes_that_it_missed() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space")
        owner = start(swarm, 0, join_space=keys / "owner.ticket", founders=2)
        settings = {"join_space": keys / "write.ticket", "bootstrap": owner.address}
        guest = start(swarm, 1, **settings)
        wait_for("the new fleet", lambda: is_ready(guest), 100)
        guest.stop()
        import_keys(owner, 1000)
        output(owner, "limits", "up=300KB")
        guest = start(swarm, 1, **settings)
        wait_for("readiness", lambda: is_ready(guest), 60)
        check(count_keys(guest) == 1000, f"the ready node has {count_keys(guest)} of 1000 keys")


@extended
def a_full_replica_stays_ready() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space")
        owner = start(swarm, 0, join_space=keys / "owner.ticket", founders=2)
        guest = start(swarm, 1, join_space=keys / "write.ticket", bootstrap=owner.address, storage_spaces_max="4MiB")
        wait_for("the new fleet", lambda: is_ready(guest), 100)
        import_keys(owner, 6000)
        wait_for("the refusal", lambda: "the replica is behind" in output(guest, "status"), 30)
        check(guest.cli("kv", "export", "--space", "fleet").returncode == 1, "a partial export has succeeded")
        check(is_ready(owner) and is_ready(guest), "a member is not ready")


@extended
def every_founder_of_a_large_fleet_counts() -> None:
    with Swarm() as swarm:
        keys = create_secrets(swarm, "space")
        owner = start(swarm, 0, join_space=keys / "owner.ticket", founders=36)
        for i in range(1, 35):
            start(swarm, i, join_space=keys / "write.ticket", bootstrap=owner.address)
        wait_for("all founders but one", lambda: " 1 more of its founders" in output(owner, "status", "--json"), 100)
        check(not is_ready(owner), "the missing founder may have the data")
        start(swarm, 35, join_space=keys / "write.ticket", bootstrap=owner.address)
        wait_for("the last founder", lambda: is_ready(owner), 100)


@extended
def a_folder_survives_the_loss_of_its_nodes() -> None:
    with Swarm() as swarm:
        keys, seed = create_secrets(swarm, "folder"), start(swarm, 0)
        ours, theirs = Path(swarm.dir, "owner"), Path(swarm.dir, "write")

        def member(index: int, root: Path, **settings: object) -> Node:
            return start(swarm, index, bootstrap=seed.address, join_folder=keys / f"folder-{root.name}.ticket", folder_path=root,
                         founders=2, **settings)

        owner, guest = member(1, ours, ephemeral="yes"), member(2, theirs, ephemeral="yes")
        wait_for("the new fleet", lambda: is_ready(owner) and is_ready(guest), 100)
        (ours / "last").write_text("words")
        owner.stop()
        wait_for("the last file", (theirs / "last").exists)

        (theirs / "last").unlink()
        wait_for("the deletion", lambda: guest.json("GET", "/v1/folders")["folders"][0]["files"] == 0, 30)
        owner = member(3, ours)
        wait_for("the conflict copy", lambda: list(theirs.glob("last*conflict*")), 60)
        check(not (theirs / "last").exists(), "the deleted file has not returned")

        output(guest, "limits", "up=100KB")
        (theirs / "big").write_bytes(os.urandom(8 << 20))
        wait_for("the download", lambda: owner.json("GET", "/v1/folders")["folders"][0]["pending_bytes"], 30)
        guest.stop(56)
        check("folder.unsent" in Path(f"{guest.dir}.log").read_text(), "the unsent file is logged")
        owner.stop()
        owner = member(3, ours)
        wait_for("readiness without the lost file", lambda: is_ready(owner), 60)


def start_folder_member(swarm: Swarm, index: int, right: str, **settings: object) -> Node:
    return start(swarm, index, join_folder=f"{swarm.dir}/keys/folder-{right}.ticket", folder_path=f"{swarm.dir}/files{index}", **settings)


@extended
def nodes_that_stop_together_deliver_a_file_to_the_member_that_stays() -> None:
    with Swarm() as swarm:
        create_secrets(swarm, "folder")
        owner = start_folder_member(swarm, 0, "owner", founders=3)
        guests = [start_folder_member(swarm, i, "write", bootstrap=owner.address, ephemeral="yes") for i in (1, 2)]
        wait_for("the new fleet", lambda: all(map(is_ready, guests)), 100)
        owner.stop()
        Path(swarm.dir, "files1/big").write_bytes(os.urandom(1 << 20))
        wait_for("the second copy", Path(swarm.dir, "files2/big").exists, 60)
        for guest in guests:
            guest.process.terminate()
        time.sleep(10)  # The owner is absent for longer than a probe waits.
        start_folder_member(swarm, 0, "owner")
        for guest in guests:
            guest.wait_end(56)
        wait_for("the owner's copy", Path(swarm.dir, "files0/big").exists)


@extended
def a_new_node_is_ready_without_a_file_that_the_fleet_has_lost() -> None:
    with Swarm() as swarm:
        create_secrets(swarm, "folder")
        owner = start_folder_member(swarm, 0, "owner", founders=2)
        guest = start_folder_member(swarm, 1, "write", bootstrap=owner.address)
        wait_for("the new fleet", lambda: is_ready(owner) and is_ready(guest), 100)
        output(guest, "limits", "up=100KB")
        Path(swarm.dir, "files1/big").write_bytes(os.urandom(8 << 20))
        wait_for("the download", lambda: owner.json("GET", "/v1/folders")["folders"][0]["pending_bytes"], 30)
        new = start_folder_member(swarm, 2, "write", bootstrap=owner.address)
        wait_for("the new node's download", lambda: new.json("GET", "/v1/folders")["folders"][0]["received_bytes"], 60)
        guest.stop()
        wait_for("readiness without the lost file", lambda: is_ready(new), 60)


if __name__ == "__main__":
    main(secrets_from_files_are_used_and_checked, a_setup_script_can_be_repeated, a_fleet_founds_its_space_and_folder_only_once,
         a_ticket_from_before_a_rekey_does_not_replace_the_new_keys, a_replaced_node_is_only_one_founder, members_forget_an_ephemeral_node_when_it_stops,
         a_member_joins_again_with_an_empty_disk_but_a_sole_founder_does_not_start,
         a_folder_survives_the_loss_of_its_nodes, an_empty_owner_does_not_rely_on_a_removed_node,
         empty_members_are_not_synced_until_the_owner_confirms, ephemeral_nodes_deliver_their_writes_to_a_slow_member,
         nodes_that_stop_together_deliver_a_file_to_the_member_that_stays, a_new_node_is_ready_without_a_file_that_the_fleet_has_lost,
         a_returning_node_is_ready_only_with_the_writes_that_it_missed, a_full_replica_stays_ready, an_owner_with_a_new_disk_forgets_a_dead_member_by_its_host_name,
         an_ephemeral_node_hands_over_its_conflicts, a_new_ticket_replaces_a_revoked_one_without_a_restart,
         an_ephemeral_node_waits_for_a_member_that_it_has_never_met, every_founder_of_a_large_fleet_counts, another_network_requires_a_higher_generation,
         the_owner_of_a_fleet_removes_a_node_and_delivers_a_new_network_key)
