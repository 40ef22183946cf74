"""Locks of real nodes are exclusive, outlive the failure of a voter, and end with their holder."""
import concurrent.futures
import pathlib
import shutil
import signal
import socket
import time

from kv_conflicts import make_team, wait_same
from liblocks import Lock, set_voters, voter_states
from libswarm import PATIENCE, Node, Swarm, check, extended, main, wait_for
from spaces import join, put


def make_voters(swarm: Swarm, rights: list[str], sealed: bool = False) -> tuple[list[Node], str]:
    """The first three nodes vote."""
    nodes, space = make_team(swarm, rights, sealed)
    set_voters(nodes[0], space, nodes[:3])
    wait_for("the list of voters", lambda: all(voter_states(node, space) for node in nodes))
    return nodes, space


def held_locks(node: Node, space: str) -> list[tuple[str, str, int]]:
    return [(lock["name"], lock["holder"], lock["fence"]) for lock in node.json("GET", f"/v1/spaces/{space}/members")["locks"]]


def holders_take_turns_and_each_job_starts_once() -> None:
    def work(node: Node) -> None:
        for _ in range(15):
            lock = Lock(node, space, "a/b").wait()
            steps.append(lock.fence)
            node.json("GET", "/v1/node")
            steps.append(lock.fence)
            lock.release()

    with Swarm() as swarm, concurrent.futures.ThreadPoolExecutor() as pool:
        nodes, space = make_voters(swarm, ["write", "write"], sealed=True)
        steps: list[int] = []
        list(pool.map(work, nodes))
        check(steps == sorted(steps) and len(set(steps)) == 45, steps)

        holder, waiter = Lock(nodes[1], space, "a/b").wait(), Lock(nodes[2], space, "a%2Fb", "?timeout=1")
        check(5000 <= holder.renewals[0]["trust_ms"] <= 9000, holder.renewals)
        for node in nodes:
            wait_for("the listing", lambda: held_locks(node, space) == [("a/b", nodes[1].id, holder.fence)])
        check(waiter.wait_for_end() == "TIMEOUT", waiter.outcome)
        nodes[1].json("DELETE", f"{holder.path}?secret={holder.fence}", expect=(404,))  # The listing lets nobody release the lock.
        holder.release()
        nodes[1].json("DELETE", f"{holder.path}?secret={holder.secret}", expect=(404,))
        check(holder.wait_for_end() == "released", holder.outcome)

        for slot in range(10):
            claims = [Lock(node, space, f"job{slot}", "?once=1") for node in nodes]
            wait_for("one start", lambda: any(claim.is_held for claim in claims))
            next(claim for claim in claims if claim.is_held).release()
            check(sorted(claim.wait_for_end() for claim in claims) == ["EXISTS", "EXISTS", "released"], f"slot {slot}")
        put(nodes[0], space, "data", "precious")
        check(Lock(nodes[1], space, "data", "?once=1").wait_for_end() == "CONFLICT", "another value was replaced")


def a_slow_poll_of_the_members_ends_with_the_state_of_each_voter() -> None:
    def poll(query: str) -> list[str]:
        for _ in range(40):
            found = nodes[0].json("GET", f"/v1/spaces/{space}/members{query}")
            if found["pending"] == 0:
                return sorted(voter["state"] for voter in found["voters"])
            query = ""
            time.sleep(0.7)  # A node asks the voters again after half a second.
        return ["pending"]

    with Swarm() as swarm:
        nodes, space = make_voters(swarm, ["write", "write"])
        check(poll("?ask=1") == ["voting"] * 3, "the poll has not ended")
        nodes[2].kill()
        wait_for("the dead voter", lambda: poll("?ask=1") == ["unreachable", "voting", "voting"], 30)


def a_revoked_waiter_is_refused() -> None:
    with Swarm() as swarm:
        nodes, space = make_voters(swarm, ["write", "write"])
        holder, waiter = Lock(nodes[0], space, "a").wait(), Lock(nodes[1], space, "a")
        holder.wait_for_renewals(1)
        nodes[0].json("DELETE", f"/v1/spaces/{space}/writers/{nodes[1].writer}", expect=(204,))
        check(waiter.wait_for_end(10) == "REFUSED" and holder.is_held, waiter.outcome)


def naming_the_voters_waits_for_a_member_that_is_joining() -> None:
    with Swarm() as swarm, concurrent.futures.ThreadPoolExecutor() as pool:
        owner, late = swarm.start(2)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        ticket = owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write", "name": "late"})["ticket"]
        naming = pool.submit(owner.json, "PUT", f"/v1/spaces/{space}/voters", {"voters": ["self", "Late"]})
        check(not concurrent.futures.wait([naming], 0.5).done, "the request has not waited for the member")
        late.json("POST", "/v1/spaces", {"ticket": ticket})
        check({voter["id"] for voter in naming.result()["voters"]} == {owner.id, late.id}, naming.result())


@extended
def a_ticket_that_nobody_uses_cannot_vote() -> None:
    with Swarm() as swarm:
        (owner,), space = make_team(swarm, [])
        writer = owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write", "name": "late"})["writer"]
        unused = owner.json("PUT", f"/v1/spaces/{space}/voters", {"voters": ["late"]}, expect=(404,))
        check("with the ticket 'late'" in unused["detail"], unused)
        owner.json("DELETE", f"/v1/spaces/{space}/writers/{writer}", expect=(204,))
        revoked = owner.json("PUT", f"/v1/spaces/{space}/voters", {"voters": ["late"]}, expect=(404,))
        check("no member has the name 'late'" in revoked["detail"], revoked)


def impossible_requests_name_their_cause() -> None:
    with Swarm() as swarm:
        (owner, writer, reader), space = make_team(swarm, ["write", "read"])
        check(Lock(writer, space, "a").wait_for_end() == "UNSUPPORTED", "a space without voters has locks")
        check(not list(pathlib.Path(swarm.dir).glob("*/spaces/*.vote")), "a space without voters has a file")
        check("only an owner" in set_voters(writer, space, [writer], 403)["detail"], "a writer has set the voters")
        for voters, status in ([], 400), (["self", owner.id], 400), (["nobody"], 404), (["self"] * 8, 400):
            owner.json("PUT", f"/v1/spaces/{space}/voters", {"voters": voters}, expect=(status,))
        pod = swarm.start(1, ["--ephemeral", "yes"])[0]
        join(owner, space, pod)
        pod.json("GET", f"/v1/spaces/{space}/synced?timeout=30", expect=(204,))
        check("ephemeral" in set_voters(owner, space, [pod], 403)["detail"], "an ephemeral member votes")

        check([voter["state"] for voter in set_voters(owner, space, [reader])["voters"]] == ["voting"], "a reader cannot vote")
        wait_for("the list of voters", lambda: voter_states(pod, space))
        Lock(pod, space, "a").wait().release()
        check(Lock(reader, space, "a").wait_for_end() == "REFUSED", "a reader has taken a lock")
        check([Lock(owner, space, name).wait_for_end() for name in ("a%00", "%ff", "x" * 256)] == ["INVALID"] * 3, "an invalid name")
        reader.json("DELETE", f"/v1/spaces/{space}", expect=(200, 204))
        check(not list(pathlib.Path(swarm.dir).glob("*/spaces/*.vote")), "the vote has survived the replica")


@extended
def a_dead_holder_is_replaced_within_13_seconds() -> None:
    with Swarm() as swarm:
        nodes, space = make_voters(swarm, ["write", "write"])
        crashed, closed = Lock(nodes[0], space, "node").wait(), Lock(nodes[1], space, "client").wait()
        waiters = [Lock(nodes[2], space, "node"), Lock(nodes[2], space, "client")]
        crashed.wait_for_renewals(1)
        nodes[0].kill()
        closed.connection.sock.shutdown(socket.SHUT_RDWR)
        died_at = time.monotonic()
        for holder, waiter in zip((crashed, closed), waiters):
            waiter.wait(15)
            trusted_until = holder.sent_at + (holder.renewals[-1]["at_ms"] + holder.renewals[-1]["trust_ms"]) / 1000
            check(trusted_until <= waiter.held_at < died_at + 13 * PATIENCE, f"replaced after {waiter.held_at - died_at:.1f} s")
            check(waiter.fence > holder.fence, "the fence has fallen")


@extended
def only_the_loss_of_a_majority_ends_a_lock() -> None:
    with Swarm() as swarm:
        nodes, space = make_voters(swarm, ["write"] * 3)
        holder, waiter = Lock(nodes[3], space, "a").wait(), Lock(nodes[3], space, "a")
        for node in nodes[:3]:
            node.stop()
            node.start().wait_ready()
            check(voter_states(node, space)[node.id] == "voting", "a clean restart makes a voter wait")
        holder.wait_for_renewals(5)
        nodes[0].kill()
        holder.wait_for_renewals(5)
        nodes[0].start().wait_ready()
        check(voter_states(nodes[0], space)[nodes[0].id] == "waiting", "a voter grants at once after a crash")
        wait_for("the voter's return", lambda: voter_states(nodes[3], space)[nodes[0].id] == "voting", 15)
        nodes[1].kill()
        holder.wait_for_renewals(5)
        check(not waiter.renewals and len({line["fence"] for line in holder.renewals}) == 1, "the lock has moved")
        nodes[2].process.send_signal(signal.SIGSTOP)
        check(holder.wait_for_end(10) == "EXPIRED", holder.outcome)
        nodes[2].process.send_signal(signal.SIGCONT)
        check(waiter.wait(25).fence > holder.fence, "the fence has fallen")


@extended
def a_restored_or_copied_node_stops_voting_until_it_is_named_again() -> None:
    def wait_for_lost_vote(node: Node) -> None:
        wait_for("the lost vote", lambda: voter_states(node, space).get(node.id) == "lost")
        wait_same(nodes, space)
        for each in node, owner:  # A node reuses the voters' replies for half a second.
            wait_for("the advice of doctor", lambda: b"kv space voters" in each.cli("doctor").stdout, 3)

    with Swarm() as swarm:
        nodes, space = make_voters(swarm, ["write", "write"])
        owner, restored, copied = nodes
        backup, phrase = pathlib.Path(swarm.dir, "backup"), pathlib.Path(swarm.dir, "phrase")
        phrase.write_text("a long phrase for the backup", encoding="ascii")
        check(restored.cli("backup", backup, "--passphrase-file", phrase).returncode == 0, "the backup")
        fence = Lock(restored, space, "job", "?once=1").wait().release()
        check(b"voters" not in owner.cli("doctor").stdout, "doctor reports healthy voters")
        restored.stop()
        shutil.rmtree(restored.dir)
        check(restored.cli("restore", backup, "--passphrase-file", phrase).returncode == 0, "the restore")
        check(not list(pathlib.Path(restored.dir).glob("spaces/*.vote")), "the backup contains the vote")
        restored.start().wait_ready()
        wait_for_lost_vote(restored)
        check(Lock(restored, space, "job", "?once=1").wait_for_end() == "EXISTS", "the job has started twice")

        holder = Lock(owner, space, "a").wait()
        set_voters(owner, space, nodes)
        check(holder.wait_for_end() == "EXPIRED", "a lock has survived its voters")
        copied.stop()
        shutil.move(copied.dir, copied.dir + ".old")
        shutil.copytree(copied.dir + ".old", copied.dir)
        copied.start().wait_ready()
        wait_for_lost_vote(copied)
        later = Lock(restored, space, "a").wait(15).release()
        check(later > holder.fence > fence, "the fence has fallen")

        restored.kill()
        check("--force" in set_voters(owner, space, [owner], 502)["detail"], "a minority has changed the voters")
        set_voters(owner, space, [owner], force=True)
        check(Lock(copied, space, "a").wait(15).fence > later, "the fence has fallen")


if __name__ == "__main__":
    main(holders_take_turns_and_each_job_starts_once, impossible_requests_name_their_cause, a_dead_holder_is_replaced_within_13_seconds,
         a_slow_poll_of_the_members_ends_with_the_state_of_each_voter, a_revoked_waiter_is_refused,
         naming_the_voters_waits_for_a_member_that_is_joining, a_ticket_that_nobody_uses_cannot_vote,
         only_the_loss_of_a_majority_ends_a_lock, a_restored_or_copied_node_stops_voting_until_it_is_named_again)
