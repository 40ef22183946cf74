"""rekey.py - `kv space rekey` and `folder rekey` lock a device out, and the remaining members follow by themselves."""
import json
import os
import pathlib
import pty
import shutil
import subprocess
import sys
import time

from folders import Member, say, settle, tree
from held_keys import open_stream
from libdays import preloaded
from libswarm import PROGRAM, Swarm, check, extended, main, wait_for

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python"))
import ghostnet  # noqa: E402

# Appends everything that a node of this test decrypts to a file: QUIC packets, datagrams, gossip and sealed values.
RECORDER = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>
typedef unsigned long long ull;
static void record(const void *data, size_t len) {
    int fd = open(getenv("GN_RECORDING"), O_WRONLY | O_APPEND | O_CREAT, 0600);
    if (write(fd, data, len) != (ssize_t)len) abort();
    close(fd);
}
int gnutls_aead_cipher_decrypt(void *a, void *b, size_t c, void *d, size_t e, size_t f, void *in, size_t len, void *out, size_t *n) {
    __typeof__(gnutls_aead_cipher_decrypt) *real = dlsym(RTLD_NEXT, __func__);
    int rc = real(a, b, c, d, e, f, in, len, out, n);
    if (!rc) record(out, *n);
    return rc;
}
int crypto_aead_xchacha20poly1305_ietf_decrypt(void *out, ull *n, void *a, void *in, ull len, void *b, ull c, void *d, void *e) {
    __typeof__(crypto_aead_xchacha20poly1305_ietf_decrypt) *real = dlsym(RTLD_NEXT, __func__);
    int rc = real(out, n, a, in, len, b, c, d, e);
    if (!rc) record(out, len - 16);
    return rc;
}
"""


def invite(node, space, *options):
    return say(node, "kv", "space", "invite", space, *options)


def join(node, space, ticket):
    say(node, "kv", "space", "join", ticket)
    say(node, "kv", "space", "wait", space)


def put(node, space, key, value, wait=0):
    status, _, body = node.ask("PUT", f"/v1/kv/{space}/{key}" + (f"?wait={wait}" if wait else ""), value.encode(),
                               {"Content-Type": "application/octet-stream"})
    check(status == 200, f"put on node {node.index}: {status} {body!r}")


def get(node, space, key):
    status, _, body = node.ask("GET", f"/v1/kv/{space}/{key}")
    return body.decode() if status == 200 else None


def arrives(space, key, value, *nodes):
    for node in nodes:
        wait_for(f"{key}={value} on node {node.index}", lambda: get(node, space, key) == value, 20)


def state(node, space):
    return node.json("GET", f"/v1/spaces/{space}/rekey")


def states(report):
    return {member["id"]: member["state"] for member in report["members"]}


def rekey(node, space, *options):
    return json.loads(say(node, "kv", "space", "rekey", space, "--json", *options))


def team(swarm, count, *options):
    """Returns a new space, followed by its owner and by writers that each have their own ticket."""
    owner, *writers = swarm.start(count)
    space = say(owner, "kv", "space", "new", *options)
    for node in writers:
        node.ticket = invite(owner, space, "--write", "--name", f"n{node.index}")
        join(node, space, node.ticket)
    wait_for("the members", lambda: [m["role"] for m in state(owner, space)["members"]] == ["writer"] * len(writers))
    return space, owner, *writers


def restart(*nodes):
    """The nodes keep their ports, so that the tests do not depend on the DHT."""
    for node in nodes:
        node.options += [] if "--listen" in node.options else ["--listen", node.listen]
        node.start().wait_ready()


@extended
def a_removed_device_receives_nothing_later_also_under_a_new_id():
    with Swarm() as swarm:
        env, why = preloaded(swarm.dir, RECORDER)
        if not env:
            return f"SKIPPED: {why}"
        recording = pathlib.Path(swarm.dir, "recording")
        nodes = swarm.start(2) + swarm.start(2, env=dict(env, GN_RECORDING=str(recording)))
        owner, member, lost, clone = nodes
        desk, home, laptop, copy = (Member(node, f"{node.dir}-files") for node in nodes)
        desk.root.mkdir()
        folder, space = desk.folder("add"), say(owner, "kv", "space", "new")
        for m in (home, laptop):
            tickets = desk.folder("invite", "--write"), invite(owner, space, "--write")
            say(m.node, "folder", "join", tickets[0], m.root)
            join(m.node, space, tickets[1])
        (desk.root / "early-name").write_text("early-content " * 500)
        put(owner, space, "early-key", "early-value")
        put(lost, space, "laptop", "kept", wait=3)
        arrives(space, "early-key", "early-value", lost)
        wait_for("the file", lambda: tree(laptop.root) == tree(home.root) == tree(desk.root), 20)
        for marker in (b"early-name", b"early-content", b"early-key", b"early-value"):
            check(marker in recording.read_bytes(), f"the recording lacks {marker}")
        received = home.status()["received_bytes"]
        cursor = member.json("GET", f"/v1/kv/{space}")["cursor"]

        expected = {member.id: "member", lost.id: "removed"}
        for report in rekey(owner, space, "--without", lost.id), json.loads(desk.folder("rekey", "--without", lost.id, "--json")):
            check(states(report) in (expected, {**expected, member.id: "pending"}), report)  # A rekey waits for only 4 s.
        for route in f"/v1/spaces/{space}/rekey", f"/v1/folders/{folder}/rekey":
            wait_for(f"the member in {route}", lambda: states(owner.json("GET", route)) == expected, 20)
        joined = clone.cli("kv", "space", "join", tickets[1])  # The lost device still syncs until it learns of the rekey.
        check(joined.returncode in (0, 6), joined)
        joined = clone.cli("folder", "join", tickets[0], copy.root)
        check(joined.returncode in (0, 6), joined)
        for m in (laptop, copy):
            m.node.cli("kv", "put", "--space", space, "early-key", "stolen")  # This fails once the node knows of the rekey.
            m.node.ask("PUT", f"/v1/kv/{space}/pushed?wait=3&timeout=1", b"stolen", {"Content-Type": "application/octet-stream"})
            (m.root / "stolen").write_text("stolen")
        settle(home, desk)
        check(home.status()["received_bytes"] == received, "files were transferred again")
        connection, changes = open_stream(member, "GET", f"/v1/kv/{space}/watch?after={cursor}&mark=1")
        check(json.loads(changes.readline())["type"] == "kv.caught_up", "the rekey has changed entries")
        connection.close()
        for m in (desk, home):
            put(m.node, space, f"secret-key{m.node.index}", "secret-value")
            put(m.node, space, f"secret-large{m.node.index}", "secret-value " * 4000, wait=2)
            (m.root / f"secret-name{m.node.index}").write_text("secret-content " * 500 + m.node.id)
        wait_for("the later files", lambda: len(tree(desk.root)) == 3 and tree(desk.root) == tree(home.root), 20)
        for m in (laptop, copy):
            wait_for(f"the notice on node {m.node.index}", lambda: state(m.node, space)["removed"], 20)
            wait_for("the cause", lambda: "rekeyed" in m.reach("blocked")["detail"], 20)
            check("rekeyed" in say(m.node, "kv", "space", "list", "--json"), "the space does not name the cause")
        say(clone, "kv", "space", "join", tickets[1], code=6)
        say(clone, "folder", "join", tickets[0], copy.root, "--yes", code=6)
        check("rekeyed without this node" in lost.cli("doctor").stdout.decode(), "the doctor does not name the cause")
        for node in (owner, member):
            check([get(node, space, key) for key in ("early-key", "laptop", "pushed")] == ["early-value", "kept", None], "a wrong value")
        check("stolen" not in {**tree(desk.root), **tree(home.root)}, "a later file of the removed device was accepted")
        check(b"secret-" not in recording.read_bytes(), "the removed device has received a later change")

        say(clone, "folder", "join", home.folder("invite"), copy.root, "--yes")
        wait_for("the way back", lambda: f"secret-name{owner.index}" in tree(copy.root), 20)
        check(owner.json("GET", f"/v1/folders/{folder}/rekey")["epoch"] == 1, "another epoch")

        (desk.root / "stolen").write_text("valid")
        wait_for("the valid edit", lambda: "stolen" in tree(home.root), 20)
        lost.stop()
        (laptop.root / "stolen").write_text("edited again")  # A second edit outranks the valid edit.
        desk.folder("rekey", "--with", lost.id, "--force")
        restart(lost)
        wait_for("the conflict copy", lambda: "edited again" in [f.read_text() for f in desk.root.glob("stolen.conflict-*")], 30)
        check((desk.root / "stolen").read_text() == "valid", "an edit of the readmitted device has replaced a valid edit")
        return None


def an_offline_member_follows_through_another_member_and_keeps_its_writes():
    with Swarm() as swarm:
        space, owner, relay, lost = team(swarm, 3, "--sealed")
        away = swarm.start(1)[0]
        join(away, space, lost.ticket)
        put(lost, space, "old", "from the laptop", wait=4)
        wait_for("the owner's meeting with the new member", lambda: any(m["id"] == away.id and m["role"] == "writer" for m in state(owner, space)["members"]), 20)
        for node in (owner, relay, lost):
            node.stop()
        put(away, space, "unsent", "from away")
        put(away, space, "contested", "from away")
        away.stop()
        restart(owner, relay)
        report = rekey(owner, space, "--without", lost.id, "--with", away.id)
        check(states(report) == {relay.id: "member", away.id: "pending", lost.id: "removed"}, report)
        check([m["id"] for m in report["members"] if m["shares_ticket"]] == [away.id], report)
        check(rekey(owner, space, "--old-tickets")["epoch"] == 2, "the second rekey has another number")
        put(owner, space, "later", "from the owner", wait=2)
        check("has not learned" in owner.cli("kv", "space", "members", space).stderr.decode(), "no member is pending")
        owner.stop()
        relay.stop()

        restart(lost, away)
        arrives(space, "contested", "from away", lost)
        put(lost, space, "contested", "from the thief")
        put(lost, space, "old", "from the thief", wait=2)
        lost.stop()
        restart(relay)
        for key, value in (("later", "from the owner"), ("unsent", "from away"), ("contested", "from away"),
                           ("old", "from the laptop")):
            arrives(space, key, value, away, relay)
        put(away, space, "after", "still a writer", wait=2)
        restart(owner)
        wait_for("the news", lambda: states(state(owner, space))[away.id] == "member", 20)
        say(owner, "kv", "space", "revoke", space, "n2")
        wait_for("the revocation", lambda: away.cli("kv", "put", "--space", space, "k", "v").returncode == 6)


@extended
def an_ended_write_ticket_gives_a_reader_no_permission():
    with Swarm() as swarm:
        space, owner, lost = team(swarm, 2)
        colleague, reader, guest = swarm.start(3)
        join(colleague, space, lost.ticket)  # This member makes the rekey create a successor.
        join(reader, space, invite(owner, space, "--once"))
        put(owner, space, "k", "before", wait=4)
        rekey(owner, space, "--without", lost.id, "--with", colleague.id)
        put(owner, space, "k", "after", wait=3)
        reader.cli("kv", "space", "join", lost.ticket)
        guest.cli("kv", "space", "join", lost.ticket, "--timeout", "1s")
        guest.cli("kv", "space", "join", invite(owner, space, "--once"))
        arrives(space, "k", "after", guest)
        for node in reader, guest:
            node.stop()
            restart(node)
            check(node.cli("kv", "put", "--space", space, "k", "forged").returncode == 6, f"node {node.index} can write")
        put(colleague, space, "k", "still a writer", wait=2)


@extended
def a_concurrent_rekey_does_not_undo_a_revocation():
    with Swarm() as swarm:
        space, owner, lost = team(swarm, 2)
        second, writer = swarm.start(2)
        join(second, space, invite(owner, space, "--owner"))
        join(writer, space, lost.ticket)
        put(owner, space, "k", "v", wait=4)
        for node in lost, second, writer:
            node.stop()
        rekey(owner, space, "--without", lost.id, "--joined-before", "now", "--force")
        owner.stop()
        restart(second)
        say(second, "kv", "space", "revoke", space, "n1", "--force")
        restart(owner, writer)
        wait_for("the rekey", lambda: state(writer, space)["epoch"] == 1, 30)
        wait_for("the revocation", lambda: writer.cli("kv", "put", "--space", space, "k", "late").returncode == 6, 30)
        for node in owner, second:  # Either machine may revoke the successor, and the writer may learn of that first.
            wait_for(f"all keys to be revoked on node {node.index}",
                     lambda: all(w["revoked"] for w in node.json("GET", f"/v1/spaces/{space}/writers")["writers"]))


@extended
def revoke_accepts_a_local_name_unless_another_writer_has_that_label():
    with Swarm() as swarm:
        space, owner, lost = team(swarm, 2)
        invite(owner, space, "--write", "--name", "spare")
        for name, code in ("spare", 2), ("laptop", 0):
            say(owner, "peers", "name", name, lost.id)
            say(owner, "kv", "space", "revoke", space, name, code=code)
        writers = owner.json("GET", f"/v1/spaces/{space}/writers")["writers"]
        check([w["name"] for w in writers if w["revoked"]] == ["n1"], writers)


@extended
def a_repeated_removal_applies_a_corrected_time():
    with Swarm() as swarm:
        space, owner, lost = team(swarm, 2)
        thief = swarm.start(1)[0]
        join(thief, space, lost.ticket)
        put(owner, space, "k", "v", wait=3)
        command = "access", "remove", lost.id, "--yes", "--joined-before"
        for _ in range(2):
            say(owner, *command, "now")
        check(state(owner, space)["epoch"] == 1, "the same request has caused another rekey")
        say(owner, *command, "1h", "--force")
        check(states(state(owner, space))[thief.id] == "removed", "the later member has the key")
        wait_for("the notice", lambda: state(thief, space)["removed"], 20)
        for key in "k", "later":
            check(b"rekeyed without" in thief.cli("kv", "get", key, "--space", space).stderr, "a stale read has no warning")
        check(b"remain so until" in owner.cli(*command, "now").stdout, "a later time seems to have readmitted the member")
        check(b"has no effect" in owner.cli(*command, "now", "--with", thief.id).stderr, "--with is ignored silently")


@extended
def a_removal_names_a_member_that_may_know_an_unknown_device():
    with Swarm() as swarm:
        _, owner, away = team(swarm, 2)
        away.stop()
        done = owner.cli("access", "remove", "b" + "a" * 51, "--dry-run")
        check(done.returncode == 6 and away.id[:8] in done.stdout.decode(), done)


@extended
def a_removal_fails_if_an_offline_member_may_have_admitted_a_ticket_with_the_label():
    with Swarm() as swarm:
        _, owner, away, lost = team(swarm, 3)
        other = say(owner, "kv", "space", "new")
        join(away, other, invite(owner, other, "--once"))
        away.stop()
        say(owner, "access", "remove", lost.id, "--dry-run")
        invite(owner, other, "--write", "--name", f"n{lost.index}")
        say(owner, "access", "remove", lost.id, "--dry-run", code=6)


@extended
def an_owner_learns_of_a_removed_device_that_joined_during_its_absence():
    with Swarm() as swarm:
        space, owner, away = team(swarm, 2)
        ticket, lost = invite(owner, space, "--write"), swarm.start(1)[0]
        owner.stop()
        join(lost, space, ticket)
        put(lost, space, "k", "v", wait=2)
        lost.stop()
        away.stop()
        restart(owner)
        say(owner, "access", "remove", lost.id, "--yes", code=6)
        restart(away)
        wait_for("the rekey", lambda: states(state(owner, space)) == {away.id: "member", lost.id: "removed"}, 40)


@extended
def a_second_removal_validates_no_later_write_and_an_omitted_member_is_named():
    with Swarm() as swarm:
        space, owner, lost = team(swarm, 2)
        second, late = swarm.start(2)
        join(second, space, invite(owner, space, "--owner"))
        wait_for("the second owner", lambda: "owner" in [m["role"] for m in state(owner, space)["members"]])
        second.stop()
        lost.stop()
        join(late, space, invite(owner, space, "--write"))
        rekey(owner, space, "--without", lost.id, "--with", second.id, "--yes")
        put(owner, space, "k", "valid")
        owner.stop()
        late.stop()
        time.sleep(1)  # A record has a time in seconds.
        restart(second, lost)
        put(lost, space, "k", "thief", wait=2)
        rekey(second, space, "--without", lost.id, "--with", owner.id, "--yes")
        restart(owner)
        arrives(space, "k", "valid", second, owner)
        check(b"spaces.omitted" in owner.cli("doctor").stdout, "the member without a key is not named")


@extended
def an_automatic_rekey_undoes_the_writes_since_the_removal():
    with Swarm() as swarm:
        _, owner, friend, lost = team(swarm, 3)
        space = say(owner, "kv", "space", "new")
        join(friend, space, invite(owner, space, "--write"))
        spare = invite(owner, space, "--write")
        say(owner, "access", "remove", lost.id, "--yes")
        put(owner, space, "k", "valid", wait=2)
        owner.stop()
        join(lost, space, spare)
        put(lost, space, "k", "thief", wait=2)
        restart(owner)
        wait_for("the rekey", lambda: states(state(owner, space)).get(lost.id) == "removed", 40)
        arrives(space, "k", "valid", owner, friend)


@extended
def a_node_that_lacks_the_new_key_invites_nobody():
    with Swarm() as swarm:
        space, owner, lost = team(swarm, 2)
        ticket = invite(owner, space, "--owner")
        lost.stop()
        rekey(owner, space, "--without", lost.id, "--yes")
        say(owner, "kv", "space", "leave", space)
        say(owner, "kv", "space", "join", ticket, "--timeout", "1s")
        for options in (), ("--once",):
            check("has replaced" in say(owner, "kv", "space", "invite", space, *options, code=6), "a ticket has the old key")


@extended
def a_member_that_was_left_out_returns_with_its_writes():
    with Swarm() as swarm:
        space, owner, first, second = team(swarm, 3)
        first.stop()
        second.stop()
        owner.json("POST", f"/v1/spaces/{space}/rekey", {"without": [first.id], "exact": True})
        owner.stop()
        restart(first, second)
        for node in (first, second):
            put(node, space, f"unsent{node.index}", "kept")
        restart(owner)
        wait_for("the notice", lambda: state(first, space)["removed"], 20)
        check("no member will accept" in say(first, "kv", "put", "--space", space, "k", "v", code=6), "a write looks successful")
        for words in ("list", "--space"), ("export", "--space"), ("space", "wait"):
            check(b"receives no changes" in first.cli("kv", *words, space).stderr, f"{words} hides the removal")
        check("was removed" in say(first, "kv", "space", "join", invite(owner, space, "--once"), code=6), "an invitation readmits")
        with ghostnet.Client(data_dir=owner.dir) as client:
            check([m.state for m in client.space(space).rekey_state().members] == ["removed"] * 2, "a member is left")
            plan = client.space(space).rekey([], include=[first.id], skip_removed=True, dry_run=True)
            check([m.state for m in plan.members] == ["removed"] * 2, "skip_removed readmits a node")
            check(client.space(space).rekey([], include=[first.id]).epoch == 2, "there was no second rekey")
        arrives(space, "unsent1", "kept", owner)
        check(not state(first, space)["removed"], "the member still reports its removal")
        say(second, "kv", "space", "join", invite(owner, space, "--write"))
        arrives(space, "unsent2", "kept", owner, first)
        say(second, "kv", "space", "join", second.ticket)
        put(second, space, "after", "an old ticket changes nothing", wait=3)


@extended
def concurrent_rekeys_and_a_restored_member_end_with_one_key():
    with Swarm() as swarm:
        space, owner, member, one, two = team(swarm, 4)
        other = swarm.start(1)[0]
        join(other, space, invite(owner, space, "--owner"))
        put(other, space, "k", "before", wait=5)
        pathlib.Path(phrase := f"{swarm.dir}/phrase").write_text("a long enough passphrase")
        say(member, "backup", backup := f"{swarm.dir}/member.backup", "--passphrase-file", phrase)
        check("owner's key" in say(owner, "kv", "space", "rekey", space, "--without", other.id, code=6), "no refusal")
        for node in swarm.nodes:
            node.kill() if node in (one, two) else node.stop()
        for node, lost, kept in ((owner, one, two), (other, two, one)):
            restart(node)
            node.json("POST", f"/v1/spaces/{space}/rekey",
                      {"without": [lost.id], "with": [owner.id, other.id, member.id, kept.id], "exact": True})
            node.stop()
        restart(owner, other)
        wait_for("the merge", lambda: state(owner, space)["merged"] and state(other, space)["merged"], 20)
        shutil.rmtree(member.dir)
        say(member, "restore", backup, "--passphrase-file", phrase)
        restart(member, one, two)
        put(other, space, "k", "after")
        arrives(space, "k", "after", owner, member)
        for lost in (one, two):
            wait_for("the notice", lambda: state(lost, space)["removed"], 20)
            check(get(lost, space, "k") == "before", "a removed device has the later value")
        check(not rekey(owner, space, "--old-tickets")["merged"], "the next rekey has not superseded both")


@extended
def a_member_that_a_concurrent_rekey_did_not_know_is_named_and_returns():
    with Swarm() as swarm:
        space, owner, member, lost = team(swarm, 3)
        other, late = swarm.start(2)
        join(other, space, invite(owner, space, "--owner"))
        put(other, space, "k", "before", wait=4)
        other.stop()
        join(late, space, invite(owner, space, "--write"))
        rekey(owner, space, "--without", lost.id, "--with", late.id, "--with", other.id, "--with", member.id)
        for node in (owner, member, lost, late):
            node.stop()
        restart(other)
        other.json("POST", f"/v1/spaces/{space}/rekey", {"without": [lost.id], "with": [owner.id, member.id], "exact": True})
        restart(owner, member, late)
        wait_for("the merge", lambda: state(owner, space)["merged"] and state(other, space)["merged"], 20)
        for node in (owner, other):
            check(f"have no key: {late.id[:8]}\n" in say(node, "doctor") + "\n", f"node {node.index} does not name the member")
        rekey(other, space, "--old-tickets", "--with", late.id)
        put(other, space, "k", "after")
        arrives(space, "k", "after", late)


@extended
def a_node_refuses_the_gossip_of_a_device_that_it_has_removed():
    with Swarm() as swarm:
        owner, lost = swarm.start(2)
        say(owner, "access", "remove", lost.id, "--yes")
        space = say(owner, "kv", "space", "new", "--public")  # The owner cannot rekey such a space.
        lost.json("POST", "/v1/spaces", {"ticket": invite(owner, space, "--write")})
        for _ in range(20):  # The nodes become neighbours in the topic meanwhile.
            put(lost, space, "k", "stolen")
            time.sleep(0.2)
            check(get(owner, space, "k") is None, "a write of the removed device was accepted")


def answer(node, text, *args):
    """Runs a command on a terminal, and returns its exit code and its messages."""
    ours, theirs = pty.openpty()
    os.write(ours, text)
    done = subprocess.run([PROGRAM, "--data-dir", node.dir, *args], stdin=theirs, capture_output=True, timeout=60, check=False)
    os.close(ours)
    os.close(theirs)
    return done.returncode, done.stderr.decode()


@extended
def slips_change_nothing_and_a_suspicious_member_gets_no_key():
    with Swarm() as swarm:
        space, owner, lost = team(swarm, 2)
        thief = swarm.start(1)[0]
        command = "kv", "space", "rekey", space
        say(owner, *command, code=2)
        say(owner, *command, "--without", owner.id, code=2)
        check("not a member" in say(owner, *command, "--without", thief.id, code=3), "a typo looks like success")
        check("only the owner" in say(lost, *command, "--without", owner.id, code=6), "a writer can rekey")
        public = say(owner, "kv", "space", "new", "--public", "--sealed")
        check("space revoke" in say(owner, "kv", "space", "rekey", public, "--old-tickets", code=6), "a public space")
        invite(owner, space, "--write", "--name", "spare")
        say(owner, *command, "--without", lost.id, "--joined-before", f"@{int(time.time()) + 3600}", code=2)
        lost.kill()
        join(thief, space, lost.ticket)
        code, text = answer(owner, b"n\n", *command, "--without", lost.id)
        check(code == 6 and "same ticket" in text and "spare" in text and state(owner, space)["epoch"] == 0, text)
        check("matches 2" in say(owner, *command, "--without", "n1", code=2), "an ambiguous label is accepted")
        done = owner.cli(*command, "--without", lost.id, "--quiet", "--force")
        check(done.returncode == 0 and f"--with {thief.id}" in done.stderr.decode(), done)
        wait_for("the notice", lambda: state(thief, space)["removed"], 20)
        check(all(w["revoked"] for w in owner.json("GET", f"/v1/spaces/{space}/writers")["writers"]), "a ticket works")
        code, text = answer(owner, b"y\n", *command, "--with", thief.id)
        check(code == 0 and states(state(owner, space))[thief.id] != "removed", text)
        check(states(rekey(owner, space, "--without", "n1", "--dry-run"))[thief.id] == "removed", "a removed device keeps its label")


if __name__ == "__main__":
    main(a_removed_device_receives_nothing_later_also_under_a_new_id, a_member_that_was_left_out_returns_with_its_writes,
         an_ended_write_ticket_gives_a_reader_no_permission, a_concurrent_rekey_does_not_undo_a_revocation,
         slips_change_nothing_and_a_suspicious_member_gets_no_key, an_offline_member_follows_through_another_member_and_keeps_its_writes,
         concurrent_rekeys_and_a_restored_member_end_with_one_key, a_node_refuses_the_gossip_of_a_device_that_it_has_removed,
         revoke_accepts_a_local_name_unless_another_writer_has_that_label, a_repeated_removal_applies_a_corrected_time,
         a_member_that_a_concurrent_rekey_did_not_know_is_named_and_returns,
         a_removal_names_a_member_that_may_know_an_unknown_device, a_node_that_lacks_the_new_key_invites_nobody,
         an_owner_learns_of_a_removed_device_that_joined_during_its_absence, an_automatic_rekey_undoes_the_writes_since_the_removal,
         a_removal_fails_if_an_offline_member_may_have_admitted_a_ticket_with_the_label,
         a_second_removal_validates_no_later_write_and_an_omitted_member_is_named)
