#!/usr/bin/env python3
"""access.py - `access` lists every permission of a device, and `access remove` ends them or says that it cannot."""
import json
import os
import pathlib
import pty
import re
import shutil
import signal
import subprocess

from libstreams import Command, Echo, echoes, expose, forward, is_reset
from libswarm import PROGRAM, Swarm, check, extended, main, run, wait_for


def output(done, code=0):
    check(done.returncode == code, f"expected exit code {code}, got {done}")
    return done.stdout.decode().strip()


def permissions(node, device):
    devices = json.loads(output(node.cli("--json", "access")))["devices"]
    return sorted((p["kind"], p["right"]) for d in devices if d["id"] == device.id for p in d["permissions"])


def configure(node, text):
    path = pathlib.Path(node.dir, "config.ini")
    path.write_text(text)
    output(node.cli("config", "reload"))
    return path


def on_terminal(node, answers, *args):
    ours, theirs = pty.openpty()
    os.write(ours, answers)
    done = subprocess.run([PROGRAM, "--data-dir", node.dir, *args], stdin=theirs, capture_output=True, timeout=120, check=False)
    os.close(ours)
    os.close(theirs)
    return done


def one_command_ends_every_permission_and_survives_a_crash():
    with Swarm() as swarm:
        owner, friend, lost = swarm.start(3)
        echo, here = Echo(), pathlib.Path(swarm.dir)
        output(owner.cli("peers", "name", "laptop", lost.id))
        output(owner.cli("peers", "name", "friend", friend.id))
        config = configure(owner, f"# mine\n[expose]\nservice = ssh {echo.target} allow=Laptop\n"
                                  f"service = web {echo.target} allow={lost.id} ticket allow=friend\n")
        (here / "source").mkdir()
        (here / "private").write_text("private")
        link = output(owner.cli("share", here / "private", "--to", "laptop"))
        folder = output(owner.cli("folder", "add", here / "source"))
        output(owner.cli("kv", "space", "new", "--name", "team"))
        ticket, unused = output(owner.cli("service", "invite", "web")), output(owner.cli("kv", "space", "invite", "team", "--once"))
        token = output(owner.cli("token", "new", "monitor", "--read-only"))
        for node in friend, lost:
            output(node.cli("folder", "join", output(owner.cli("folder", "invite", folder, "--write")), node.dir + ".copy"))
            output(node.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", "team", "--write", "--once"))))
            output(node.cli("pipe", ticket, stdin=b"x"))
        expected = [("folder", "write"), *[("service", "use")] * 3, ("share", "read"), ("space", "write")]
        wait_for("all permissions", lambda: permissions(owner, lost) == expected)
        shown = output(owner.cli("access")) + output(owner.cli("--json", "access"))
        check("monitor" in shown and "for one device" in shown, f"a token or an invitation is missing: {shown}")
        check(not any(secret[-40:] in shown for secret in (ticket, unused, token)) and "read=" not in shown, "a secret is shown")

        output(owner.cli("access", "remove", "laptop"), 2)
        output(on_terminal(owner, b"n\n", "access", "remove", "laptop"), 6)
        plan = output(owner.cli("access", "remove", "laptop", "--dry-run"))
        check(f"also loses the ticket: {friend.id[:8]} friend" in plan and permissions(owner, lost) == expected, plan)
        with forward(lost, "0", owner.id, "ssh") as port, port.connect() as conn:
            check(echoes(conn), "no echo")
            output(on_terminal(owner, b"y\n", "access", "remove", "laptop"))
            check(is_reset(conn), "the open stream ended normally")
        check(f"# mine\n[expose]\nservice = ssh {echo.target}\n" in config.read_text(), config.read_text())

        owner.kill()
        owner.options += ["--listen", owner.listen]
        owner.start().wait_ready()
        check(permissions(owner, lost) == [], "a permission has returned")
        check("no permission" in output(owner.cli("access", "remove", "laptop", "--yes")), "a step is left")
        output(owner.cli("kv", "put", "team/later", "1", "--wait", "2"))
        (here / "source/later").write_text("later")
        wait_for("the file", lambda: os.path.exists(friend.dir + ".copy/later"), 30)
        output(friend.cli("pipe", owner.id, "web", stdin=b"x"))
        for node, args in (lost, [ticket]), (lost, [owner.id, "ssh"]), (friend, [owner.id, "ssh"]):
            wait_for("the refusal", lambda: node.cli("pipe", *args, stdin=b"x").returncode == 6)
        output(lost.cli("kv", "space", "join", unused), 6)
        for node in lost, friend:  # A share without peers admits nobody.
            check(node.cli("fetch", link, "-o", node.dir + ".file", "--timeout", "300ms").returncode != 0, "the share is open")
        check(lost.cli("kv", "get", "team/later").returncode != 0 and not os.path.exists(lost.dir + ".copy/later"), "a change has leaked")
        with expose(owner, "again", echo.target, "--allow", "laptop"):
            output(lost.cli("pipe", owner.id, "again", stdin=b"x"), 6)
            output(owner.cli("access", "readmit", "laptop"))
            output(lost.cli("pipe", owner.id, "again", stdin=b"x"))


def named_and_invited_members_get_the_key_and_a_copied_ticket_does_not():
    with Swarm() as swarm:
        owner, lost, thief, named, invited = swarm.start(5)
        space = output(owner.cli("kv", "space", "new"))
        output(owner.cli("peers", "name", "desk", named.id))
        stolen, reading, once = (output(owner.cli("kv", "space", "invite", space, *o)) for o in (["--write"], [], ["--once"]))
        for node, ticket in (lost, stolen), (thief, stolen), (named, reading), (invited, once):
            output(node.cli("kv", "space", "join", ticket))
            wait_for("the member", lambda: permissions(owner, node) in ([("space", "read")], [("space", "write")]))
        check("--joined-before" in output(owner.cli("access", "remove", lost.id, "--yes"), 6), "a member was left out silently")
        check(b"also lock out the 1 member" in on_terminal(owner, b"n\n", "access", "remove", lost.id).stderr, "the question")
        done = owner.cli("access", "remove", lost.id, "--yes", "--force")
        advice = f"write ticket of a removed device. If the device is yours, run 'ghostnet kv space rekey {space} --with {thief.id}'"
        check(done.returncode == 0 and advice in done.stderr.decode(), done)
        members = owner.json("GET", f"/v1/spaces/{space}/rekey")["members"]
        check({m["id"] for m in members if m["state"] == "removed"} == {lost.id, thief.id}, members)


@extended
def the_plan_names_a_lost_majority_and_doctor_the_members_that_were_left_out():
    with Swarm() as swarm:
        owner, lost, first, second = swarm.start(4)
        space = output(owner.cli("kv", "space", "new"))
        ticket = output(owner.cli("kv", "space", "invite", space, "--write"))
        for node in lost, first, second:
            output(node.cli("kv", "space", "join", ticket))
        wait_for("the voters", lambda: owner.cli("kv", "space", "voters", space, "self", first.id, second.id).returncode == 0, 30)
        warning = b"locks out 2 of the 3 voters"
        plan = owner.cli("access", "remove", lost.id, "--dry-run")
        check(plan.stdout.count(b"loses access") == 2 and warning in plan.stderr, plan)
        check(warning in on_terminal(owner, b"n\n", "access", "remove", lost.id).stderr, "the question hides the lost majority")
        check(warning in owner.cli("kv", "space", "rekey", space, "--without", lost.id, "--dry-run").stderr, "the plan of a rekey")
        done = owner.cli("access", "remove", lost.id, "--yes", "--force", "--with", first.id)
        check(done.returncode == 0 and b"voters" not in done.stderr, done)
        check(f"have no key: {second.id[:8]}\n".encode() in owner.cli("doctor").stdout + b"\n", "doctor does not name the member")
        output(owner.cli("kv", "space", "forget", space, second.id))
        check(b"have no key" not in owner.cli("doctor").stdout, "doctor names a forgotten member")


@extended
def leaving_out_an_unreachable_member_needs_no_consent():
    with Swarm() as swarm:
        owner, lost, stopped = swarm.start(3)
        space = output(owner.cli("kv", "space", "new"))
        ticket = output(owner.cli("kv", "space", "invite", space, "--write"))
        for node in lost, stopped:
            output(node.cli("kv", "space", "join", ticket))
            wait_for("the member", lambda node=node: permissions(owner, node) == [("space", "write")])
        stopped.stop()
        output(owner.cli("kv", "put", "--space", space, "key", "value"))
        wait_for("the failed sync", lambda: "unreachable" in output(owner.cli("kv", "space", "members", space)), 90)
        output(owner.cli("access", "remove", lost.id, "--yes"))


def a_removal_finds_a_device_that_got_the_key_from_another_member():
    with Swarm() as swarm:
        owner, friend, lost = swarm.start(3)
        space = output(owner.cli("kv", "space", "new"))
        output(friend.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", space, "--once", "--name", "desk"))))
        check("(desk)" in output(owner.cli("access")), "the reader has no label")
        check("no permission" in output(owner.cli("access", "remove", lost.id, "--yes", "--force")), "a needless rekey")
        owner.process.send_signal(signal.SIGSTOP)  # The owner rekeys by itself when it learns of the join.
        output(lost.cli("kv", "space", "join", output(friend.cli("kv", "space", "invite", space))))
        owner.process.send_signal(signal.SIGCONT)
        output(owner.cli("access", "remove", lost.id, "--yes"))
        epoch = owner.json("GET", f"/v1/spaces/{space}/rekey")["epoch"]
        check(epoch > 0, "the device keeps the key")
        wait_for("the rekey", lambda: friend.json("GET", f"/v1/spaces/{space}/rekey")["epoch"] == epoch)
        wait_for("the notice", lambda: lost.json("GET", f"/v1/spaces/{space}/rekey")["removed"], 30)
        output(lost.cli("kv", "space", "join", output(friend.cli("kv", "space", "invite", space)), "--timeout", "3s"), 6)
        wait_for("the report of the new ticket", lambda: permissions(owner, lost), 30)
        check("lock the device out" in output(owner.cli("access", "remove", lost.id, "--yes")), "the device keeps the second key")
        check(permissions(owner, lost) == [], "the device is still listed")


def remaining_access_is_named_and_sets_the_exit_code():
    with Swarm() as swarm:
        node, lost = swarm.start(2)
        echo = Echo()
        theirs = output(lost.cli("kv", "space", "new"))
        output(node.cli("kv", "space", "join", output(lost.cli("kv", "space", "invite", theirs))))
        output(node.cli("access", "remove", node.id, "--yes"), 2)
        output(node.cli("access", "remove", lost.id, "--yes", "--rotate-key"), 2)
        config = configure(node, f"[expose]\nservice = ssh {echo.target} allow={lost.id}\n")
        valid = config.read_text()
        config.write_text(valid + "[mistyped\n")
        with expose(node, "open", echo.target, "--anyone"):
            report = json.loads(output(node.cli("--json", "access", "remove", lost.id, "--yes"), 1))
        check(sorted((s["kind"], s["state"]) for s in report["steps"]) ==
              [("service", "failed"), ("service", "impossible"), ("space", "impossible")] and not report["complete"], report)
        output(lost.cli("pipe", node.id, "ssh", stdin=b"x"), 6)
        config.write_text(valid)
        result = output(node.cli("access", "remove", lost.id, "--yes"), 6)
        check("done      service ssh" in result and f"cannot    space {theirs[:8]}" in result and lost.id not in config.read_text(), result)


@extended
def a_running_transfer_ends_and_the_device_cannot_rotate_the_key():
    with Swarm() as swarm:
        key, big = os.path.join(swarm.dir, "key"), pathlib.Path(swarm.dir, "big")
        output(run("network", "new-key", key))
        swarm.options += ["--network", "home", "--network-key", key]
        owner, lost = swarm.start(2)
        output(owner.cli("peers", "name", "laptop", lost.id))
        output(lost.cli("peers", "name", "owner", owner.id))
        big.write_bytes(os.urandom(16 << 20))
        output(owner.cli("limits", "up=500KiB"))
        with Command(lost, "fetch", output(owner.cli("share", big, "--to", "laptop")), "-o", lost.dir + ".big"):
            wait_for("the transfer", lambda: any(t["have"] for t in lost.json("GET", "/v1/transfers")["transfers"]))
            check(permissions(owner, lost) == [("network", "rotate-key"), ("share", "read")], "a permission is missing")
            done = on_terminal(owner, b"y\nn\n", "access", "remove", "laptop")
            check(done.returncode == 0 and b"keeps the network key" in done.stderr, done)
            output(owner.cli("limits", "up=0"))
            plan = lost.json("POST", "/v1/network/rotate-key", {"without": [], "recipients": [], "dry_run": True})
            check([m["state"] for m in plan["members"]] == ["refused"], plan)
            wait_for("the refusal", lambda: "not shared with this node" in str(lost.json("GET", "/v1/transfers")["transfers"]))
            check(not os.path.exists(lost.dir + ".big"), "the transfer has continued")
        unnamed = swarm.start(1)[-1]
        output(unnamed.cli("peers", "name", "owner", owner.id))
        output(owner.cli("connect", unnamed.address))
        command = "access", "remove", lost.id, "--yes", "--rotate-key"
        done = owner.cli(*command)
        check(done.returncode == 6 and unnamed.id.encode() in done.stderr, done)
        done = owner.cli(*command, "--with", unnamed.id, "--dry-run")
        check(f"{unnamed.id}  gets the new key".encode() in done.stdout, done)
        output(owner.cli(*command, "--with", unnamed.id))
        for options in [], ["--rotate-key"]:
            done = owner.cli("access", "remove", "laptop", "--yes", *options)
            check(done.returncode == 0 and b"keeps the network key" not in done.stderr, done)
        check(b"already been rotated" in done.stderr, done)


@extended
def a_restored_node_repeats_a_removal_before_it_serves_data():
    with Swarm() as swarm:
        owner, friend, lost = swarm.start(3)
        phrase, backup, echo = pathlib.Path(swarm.dir, "phrase"), f"{swarm.dir}/backup", Echo()
        phrase.write_text("a long enough passphrase")
        configure(owner, f"[expose]\nservice = ssh {echo.target} allow={lost.id} allow={friend.id}\n")
        output(owner.cli("kv", "space", "new", "--name", "team", "--sealed"))
        for node in friend, lost:
            output(node.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", "team", "--once"))))
        output(owner.cli("kv", "put", "team/early", "1", "--wait", "3"))
        link = output(owner.cli("share", phrase, "--to", lost.id))
        owner.stop()
        output(owner.cli("backup", backup, "--passphrase-file", phrase))
        shutil.rmtree(owner.dir)
        advice = owner.cli("restore", backup, "--passphrase-file", phrase).stderr.decode()
        usual = owner.options + ["--listen", owner.listen]
        owner.options = usual + re.search(r"--network \w{32}", advice).group().split()
        owner.start()
        wait_for("the API", lambda: owner.cli("status").returncode == 0)
        output(owner.cli("kv", "put", "team/later", "1"))
        check(lost.cli("pipe", owner.id, "ssh", "--timeout", "500ms", stdin=b"x").returncode != 0, "the service is open")
        for _ in range(2):
            done = owner.cli("access", "remove", lost.id, "--yes", "--with", friend.id)
            check("reader or storage-only" in output(done) and b"can write to that member" in done.stderr, done)
        for command in "status", "doctor":
            check(re.search(f"{friend.id[:8]} has not learned|not learned of the new key: {friend.id[:8]}", owner.cli(command).stdout.decode()),
                  f"{command} does not name the member")
        owner.stop()
        owner.options = usual
        owner.start().wait_ready()
        wait_for("the key", lambda: friend.cli("kv", "get", "team/later").returncode == 0, 30)
        wait_for("the refusal", lambda: lost.cli("pipe", owner.id, "ssh", stdin=b"x").returncode == 6)
        check(lost.cli("kv", "get", "team/later").returncode != 0, "a change has leaked")
        owner.stop()
        shutil.rmtree(owner.dir)
        output(owner.cli("restore", backup, "--passphrase-file", phrase))
        owner.start().wait_ready()
        wait_for("the news of the removal", lambda: "removed;" in output(owner.cli("access")), 30)
        with Command(lost, "fetch", link, "-o", lost.dir + ".got"):
            wait_for("the refusal of the share", lambda: "not shared with this node" in str(lost.json("GET", "/v1/transfers")), 30)
        other = "--data-dir", f"{swarm.dir}/other"
        output(run("restore", backup, "--passphrase-file", phrase, "--new-identity", *other))
        check(pathlib.Path(other[1], "identity.key").read_text() != pathlib.Path(owner.dir, "identity.key").read_text(), "the same identity")
        original = owner.id
        owner.stop()
        shutil.rmtree(owner.dir)
        shutil.move(other[1], owner.dir)
        owner.options = usual + re.search(r"--network \w{32}", advice).group().split()
        owner.start()
        wait_for("the API", lambda: owner.cli("status").returncode == 0)
        check("has the owner's key" in output(owner.cli("access", "remove", original, "--yes"), 6), "the original owner seems locked out")
    return None


@extended
def a_restored_node_recalls_the_removal_of_a_named_device_that_joined_after_the_backup():
    with Swarm() as swarm:
        owner, friend, lost = swarm.start(3)
        phrase, backup = pathlib.Path(swarm.dir, "phrase"), f"{swarm.dir}/backup"
        phrase.write_text("a long enough passphrase")
        output(owner.cli("kv", "space", "new", "--name", "team"))
        output(owner.cli("peers", "name", "laptop", lost.id))
        output(friend.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", "team", "--once"))))
        output(owner.cli("backup", backup, "--passphrase-file", phrase))
        output(lost.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", "team", "--once"))))
        lost.stop()
        output(owner.cli("access", "remove", "laptop", "--yes"))
        output(owner.cli("kv", "put", "team/later", "1", "--wait", "2"))
        owner.stop()
        shutil.rmtree(owner.dir)
        output(owner.cli("restore", backup, "--passphrase-file", phrase))
        owner.options += ["--listen", owner.listen]
        owner.start().wait_ready()
        wait_for("the news of the removal", lambda: "removed;" in output(owner.cli("access")), 60)
        owner.stop()
        shutil.rmtree(owner.dir)
        output(owner.cli("restore", backup, "--passphrase-file", phrase, "--new-identity"))
        owner.options[-2:] = ["--bootstrap", friend.address]
        owner.start().wait_ready()
        wait_for("the notice", lambda: "rekeyed" in output(owner.cli("kv", "space", "list", "--json")), 60)
        owner.stop()  # The restart shows that the roster stores the original id.
        owner.start().wait_ready()
        owner.json("POST", "/v1/spaces", {"ticket": output(friend.cli("kv", "space", "invite", "team"))})
        wait_for("the removal by the original node", lambda: "removed;" in output(owner.cli("access")), 60)


@extended
def a_restored_owner_recalls_a_readmission_unless_it_has_repeated_the_removal():
    with Swarm() as swarm:
        owner, friend, found, lost = swarm.start(4)
        phrase, backup = pathlib.Path(swarm.dir, "phrase"), f"{swarm.dir}/backup"
        phrase.write_text("a long enough passphrase")
        output(owner.cli("kv", "space", "new", "--name", "team"))
        for member in friend, found, lost:
            output(member.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", "team", "--once"))))
        for member in found, lost:
            member.stop()
            output(owner.cli("access", "remove", member.id, "--yes"))
        output(owner.cli("backup", backup, "--passphrase-file", phrase))
        output(owner.cli("kv", "space", "rekey", "team", "--with", found.id, "--with", lost.id, "--yes"))
        output(owner.cli("kv", "put", "team/later", "1", "--wait", "2"))
        friend.stop()
        owner.stop()
        shutil.rmtree(owner.dir)
        output(owner.cli("restore", backup, "--passphrase-file", phrase))
        owner.options += ["--listen", owner.listen]
        owner.start()
        wait_for("the API", lambda: owner.cli("status").returncode == 0)
        output(owner.cli("access", "remove", lost.id, "--yes"))
        friend.start().wait_ready()
        wait_for("the later write", lambda: owner.cli("kv", "get", "team/later").returncode == 0, 60)
        check(b"has not removed" in owner.cli("access", "readmit", found.id).stderr, "the readmission is unknown")
        check(owner.cli("access", "readmit", lost.id).returncode == 0, "the repeated removal has ended")


def a_rotation_does_not_strand_a_forgotten_member():
    with Swarm() as swarm:
        key = os.path.join(swarm.dir, "key")
        output(run("network", "new-key", key))
        swarm.options += ["--network", "home", "--network-key", key]
        owner, lost, away = swarm.start(3)
        space = output(owner.cli("kv", "space", "new"))
        for node in lost, away:
            output(node.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", space, "--once"))))
            node.stop()
        output(owner.cli("kv", "space", "forget", space, away.id))
        for _ in "before the rekey", "after the rekey":
            plan = owner.json("POST", "/v1/network/rotate-key", {"without": [lost.id], "recipients": [], "dry_run": True})
            check(plan["needs_force"], plan)
            output(owner.cli("access", "remove", lost.id, "--yes"))


@extended
def a_rotation_does_not_strand_a_member_of_a_recipients_space():
    with Swarm() as swarm:
        key = os.path.join(swarm.dir, "key")
        output(run("network", "new-key", key))
        swarm.options += ["--network", "home", "--network-key", key]
        sender, owner, lost, away = swarm.start(4)
        output(sender.cli("peers", "name", "owner", owner.id))
        output(owner.cli("peers", "name", "sender", sender.id))
        request = {"without": [lost.id], "recipients": [], "dry_run": True}
        check(not sender.json("POST", "/v1/network/rotate-key", request)["needs_force"], "there is no space yet")
        space = output(owner.cli("kv", "space", "new"))
        for node in lost, away:
            output(node.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", space, "--once"))))
            node.stop()
        for _ in "before the rekey", "after the rekey":
            wait_for("the warning", lambda: sender.json("POST", "/v1/network/rotate-key", request)["needs_force"], 30)
            output(owner.cli("access", "remove", lost.id, "--yes"))
        done = sender.cli("network", "rotate-key", "--without", lost.id, "--yes")
        check(done.returncode == 6 and b"has a folder or space" in done.stderr, done)


def a_member_refuses_the_network_key_of_a_device_that_the_owner_has_removed():
    with Swarm() as swarm:
        key = os.path.join(swarm.dir, "key")
        output(run("network", "new-key", key))
        swarm.options += ["--network", "home", "--network-key", key]
        owner, friend, lost = swarm.start(3)
        space = output(owner.cli("kv", "space", "new"))
        for node in friend, lost:
            output(node.cli("kv", "space", "join", output(owner.cli("kv", "space", "invite", space, "--once"))))
        for node, name, peer in (friend, "owner", owner), (friend, "lost", lost), (lost, "friend", friend):
            output(node.cli("peers", "name", name, peer.id))

        def answer():
            plan = lost.json("POST", "/v1/network/rotate-key", {"without": [owner.id], "recipients": [], "dry_run": True})
            return next(member["state"] for member in plan["members"] if member["id"] == friend.id)
        check(answer() == "ready", "the friend does not trust the device")
        output(owner.cli("access", "remove", lost.id, "--yes"))
        check(answer() == "refused", "the removed device can rotate the key")


main(a_member_refuses_the_network_key_of_a_device_that_the_owner_has_removed,
     a_rotation_does_not_strand_a_member_of_a_recipients_space,
     a_rotation_does_not_strand_a_forgotten_member, a_restored_owner_recalls_a_readmission_unless_it_has_repeated_the_removal,
     a_restored_node_recalls_the_removal_of_a_named_device_that_joined_after_the_backup,
     one_command_ends_every_permission_and_survives_a_crash, remaining_access_is_named_and_sets_the_exit_code,
     named_and_invited_members_get_the_key_and_a_copied_ticket_does_not, a_removal_finds_a_device_that_got_the_key_from_another_member,
     a_running_transfer_ends_and_the_device_cannot_rotate_the_key, a_restored_node_repeats_a_removal_before_it_serves_data,
     the_plan_names_a_lost_majority_and_doctor_the_members_that_were_left_out,
     leaving_out_an_unreachable_member_needs_no_consent)
