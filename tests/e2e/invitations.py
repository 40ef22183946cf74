#!/usr/bin/env python3
"""invitations.py - invitations and tickets that expire or admit one device, between real nodes."""
import json
import os
import time

from libstreams import Echo, expose
from libswarm import Node, Swarm, check, extended, main, wait_for


def fails(done, code, text):
    check(done.returncode == code and text in done.stderr.decode(), f"expected exit code {code} and {text!r}, got {done}")


def output(done):
    check(done.returncode == 0, f"exit code {done.returncode}: {done.stderr!r}")
    return done.stdout.decode().strip()


def crash(node):
    node.kill()
    node.options += [] if "--listen" in node.options else ["--listen", node.listen]
    node.start().wait_ready()


def an_invitation_admits_one_device_also_after_a_crash():
    with Swarm() as swarm:
        owner, first, second = swarm.start(3)
        space = output(owner.cli("kv", "space", "new", "--name", "team", "--sealed"))
        output(owner.cli("kv", "put", "team/a", "1"))
        invitation = output(owner.cli("kv", "space", "invite", "team", "--write", "--name", "bob", "--once"))
        check("read=" not in invitation and "seal=" not in invitation, "the invitation contains a key")
        fails(owner.cli("kv", "space", "join", invitation), 2, "this node has issued")
        fails(first.cli("kv", "space", "join", invitation[:-9]), 2, "invalid invitation")
        output(second.cli("kv", "space", "new", "--name", "taken"))
        fails(second.cli("kv", "space", "join", invitation, "--name", "taken"), 1, "belongs to another")
        os.mkdir(source := f"{swarm.dir}/source")
        to_folder = output(owner.cli("folder", "invite", output(owner.cli("folder", "add", source)), "--write", "--once"))
        os.symlink("missing", f"{swarm.dir}/dangling")
        for path in f"{second.dir}/identity.key/sub", f"{swarm.dir}/dangling/sub":
            fails(second.cli("folder", "join", to_folder, path), 2, "expected a directory")
        fails(second.cli("folder", "join", to_folder, f"{second.dir}/sub"), 6, "data folder")
        output(first.cli("folder", "join", to_folder, f"{swarm.dir}/copy/sub"))
        for options in ["--dry-run"], ["--name", "bob"], ["--write", "--storage-only"]:
            fails(owner.cli("kv", "space", "invite", "team", *options), 2, "no effect")
        fails(owner.cli("kv", "space", "leave", "team", "--dry-run"), 2, "no effect")
        fails(owner.cli("kv", "space", "invite", "team", "--name", "bob"), 2, "no effect")
        check(output(first.cli("kv", "space", "join", invitation)) == space, "another space was joined")
        check(output(first.cli("kv", "get", "team/a")) == "1", "the name or the value is missing")
        crash(owner)
        fails(second.cli("kv", "space", "join", invitation), 6, "used up by another device")
        output(first.cli("kv", "space", "leave", space))
        output(first.cli("kv", "space", "join", invitation, "--name", "ours"))
        output(first.cli("kv", "put", "ours/b", "2", "--wait", "2"))
        check([w["name"] for w in owner.json("GET", f"/v1/spaces/{space}/writers")["writers"]] == ["bob"], "a second writer was added")
        fails(first.cli("kv", "space", "invite", "ours", "--write", "--once"), 6, "only the owner")
        output(owner.cli("kv", "space", "revoke", "team", "bob"))
        fails(first.cli("kv", "space", "join", invitation), 6, "revoked")


@extended
def an_invitation_ends_with_its_expiry_revocation_or_restore():
    with Swarm() as swarm:
        owner, first, second = swarm.start(3)
        source, copies = os.path.join(swarm.dir, "source"), [os.path.join(swarm.dir, name) for name in "ab"]
        os.mkdir(source)
        with open(os.path.join(source, "note"), "w") as file:
            file.write("a long enough passphrase")
        folder = output(owner.cli("folder", "add", source))
        brief, revoked, shared = (json.loads(output(owner.cli("--json", "folder", "invite", folder, "--write", "--expires", time)))
                                  for time in ("1s", "1h", "1h"))
        output(owner.cli("access", "revoke", revoked["id"]))
        fails(owner.cli("access", "revoke", revoked["id"]), 3, "no open invitation")
        fails(owner.cli("folder", "invite", folder, "--expires", "0s"), 2, "invalid --expires")
        fails(first.cli("folder", "join", revoked["ticket"], copies[0]), 6, "revoked")
        check(not os.path.exists(copies[0]), "a failed join has created the directory")
        backup = [os.path.join(swarm.dir, "backup"), "--passphrase-file", os.path.join(source, "note")]
        output(owner.cli("backup", *backup))
        for node, copy in zip((first, second), copies):
            check(output(node.cli("folder", "join", shared["ticket"], copy)) == folder, "another folder was joined")
            wait_for("the file", lambda: os.path.exists(os.path.join(copy, "note")))
        check(len(owner.json("GET", f"/v1/folders/{folder}/writers")["writers"]) == 2, "the devices share a writer")
        wait_for("the expiry", lambda: time.time() > brief["expires"])
        fails(first.cli("folder", "join", brief["ticket"], copies[0]), 6, "expired")
        owner.kill()  # The devices keep their connections to this process, so the next request must be sent twice.
        restored = Node(swarm, 3, ["--listen", owner.listen])
        check(b"ended all invitations" in restored.cli("restore", *backup).stderr, "the restore is silent")
        restored.start().wait_ready()
        fails(first.cli("folder", "join", shared["ticket"], copies[0]), 6, "revoked")


def a_folder_is_offered_only_between_named_devices():
    with Swarm() as swarm:
        desk, laptop = swarm.start(2)
        os.mkdir(source := f"{swarm.dir}/My notes")
        folder, copy = output(desk.cli("folder", "add", source)), f"{swarm.dir}/copy"

        def offered():
            return [(t["offered_to"], t["right"]) for t in desk.json("GET", "/v1/access")["tickets"] if t["offered_to"]]

        fails(desk.cli("folder", "offer", folder, laptop.id), 3, "unknown device")
        output(desk.cli("peers", "name", "laptop", laptop.id))
        output(laptop.cli("connect", f"{desk.id}@{desk.listen}"))
        fails(desk.cli("folder", "offer", folder, "laptop"), 6, "no name for this node")
        check(not offered(), "a refused offer has left an invitation")
        output(laptop.cli("peers", "name", "desk", desk.id))
        withdrawn = desk.json("POST", f"/v1/folders/{folder}/offers", {"device": "laptop"})["invitation"]
        output(desk.cli("access", "revoke", withdrawn))
        fails(laptop.cli("folder", "accept", "My notes", copy), 6, "revoked")
        check(not output(laptop.cli("folder", "offers")), "the withdrawn offer is still listed")
        output(desk.cli("folder", "offer", folder, "laptop"))
        output(laptop.cli("folder", "decline", "My notes"))
        fails(laptop.cli("folder", "accept", "My notes", copy), 3, "no open offer")
        output(desk.cli("folder", "offer", folder, "laptop", "--write"))
        check(offered() == [(laptop.id, "write")], "the first offer was not replaced")
        crash(laptop)
        fails(laptop.cli("folder", "accept", "My notes", f"{laptop.dir}/sub"), 6, "data folder")
        check(output(laptop.cli("folder", "offers")).endswith("from desk  write  My notes"), "the offer is not listed")
        check(output(laptop.cli("folder", "accept", "My notes", copy)) == folder, "another folder was joined")
        check(not output(laptop.cli("folder", "offers")) and not offered(), "the accepted offer is still open")
        os.mkdir(f"{copy}/new")
        wait_for("the laptop's change", lambda: os.path.exists(f"{source}/new"))
        fails(desk.cli("folder", "offer", folder, "laptop"), 6, "already has write access")
        output(desk.cli("folder", "rekey", folder, "--without", "laptop", "--yes"))
        fails(desk.cli("folder", "offer", folder, "laptop", "--write"), 6, "--with DEVICE")


def a_service_ticket_for_one_device_refuses_a_second():
    with Swarm() as swarm:
        server, first, second = swarm.start(3)
        echo = Echo()
        with open(os.path.join(server.dir, "config.ini"), "w") as file:
            file.write(f"[expose]\nservice = echo {echo.target} ticket\n")
        output(server.cli("config", "reload"))
        ticket = output(server.cli("service", "invite", "echo", "--name", "bob", "--once", "--expires", "1h"))
        check(output(first.cli("pipe", ticket, stdin=b"x")) == "x", "no echo")
        crash(server)
        fails(second.cli("pipe", ticket, stdin=b"x"), 6, "access denied")
        wait_for("the first device", lambda: first.cli("pipe", ticket, stdin=b"y").stdout == b"y")
        with expose(server, "other", echo.target, "--ticket"):
            fails(server.cli("service", "invite", "other", "--once"), 1, "not limited to one device")


main(an_invitation_admits_one_device_also_after_a_crash, an_invitation_ends_with_its_expiry_revocation_or_restore,
     a_folder_is_offered_only_between_named_devices, a_service_ticket_for_one_device_refuses_a_second)
