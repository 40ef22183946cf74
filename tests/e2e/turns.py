"""Conditional operations of connected members give the results of one server, and a member that is cut off still writes."""
import concurrent.futures
import contextlib
import itertools
import os
import re
import signal
import socket
import threading
import time
from typing import Any, Callable, Sequence, TypeVar

from kv_conflicts import losers, make_team, wait_same
from libdays import movable_clock
from libredis import OK, Client, encode, is_error, token_of
from libswarm import Node, Swarm, Unix, check, extended, main, wait_for
from spaces import join

REDIS = ["--redis", "127.0.0.1:0"]
BYTES = {"Content-Type": "application/octet-stream"}
T = TypeVar("T")


def together(action: Callable[[Any], T], subjects: Sequence[Any]) -> list[T]:
    with concurrent.futures.ThreadPoolExecutor(len(subjects)) as pool:
        return list(pool.map(action, subjects))


def connect(node: Node, space: str) -> Client:
    return Client(node.redis, space, token_of(node))


def deciders_of(node: Node, space: str) -> set[str]:
    listing = node.json("GET", f"/v1/spaces/{space}/members")
    return {member["id"] for member in listing["members"] if member["decider"]} | ({node.id} if listing["decider"] else set())


def wait_for_deciders(nodes: Sequence[Node], space: str) -> set[str]:
    wait_for("the same two deciders", lambda: all(len(found := deciders_of(node, space)) == 2 and found == deciders_of(nodes[0], space) for node in nodes))
    return deciders_of(nodes[0], space)


def poll_members(node: Node, space: str) -> None:
    node.json("GET", f"/v1/spaces/{space}/members?ask=1")
    wait_for("the syncs", lambda: node.json("GET", f"/v1/spaces/{space}/members")["pending"] == 0)


def cursor_of(node: Node, space: str) -> int:
    """The cursor also advances when a hidden entry arrives."""
    return int(node.json("GET", f"/v1/kv/{space}")["cursor"])


def unprotected_writes(node: Node) -> int:
    return sum(map(int, re.findall(rb"\nghostnet_space_unprotected_writes_total\S* (\d+)", node.ask("GET", "/metrics")[2])))


def redis_commands_are_atomic_from_the_first_moment() -> None:
    def count(node: Node) -> list[int]:
        client = connect(node, space)
        numbers = [client.call("INCR n") for _ in range(40)] + client.pipeline(*["INCR n"] * 10)
        return numbers + [client.pipeline("MULTI", "INCR other", "INCR n", "EXEC")[3][1] for _ in range(10)]

    def count_with_watch(node: Node) -> None:
        client = connect(node, space)
        for _ in range(10):
            while client.pipeline("MULTI", ["SET", "w", int(client.pipeline("WATCH w", "GET w")[1] or 0) + 1], "EXEC")[2] is None:
                pass

    with Swarm(REDIS) as swarm:
        nodes, space = make_team(swarm, ["write", "write"], sealed=True)
        numbers = sum(together(count, nodes * 2), [])
        check(sorted(numbers) == list(range(1, 361)), f"{len(set(numbers))} different numbers")
        together(count_with_watch, nodes)
        connect(nodes[0], space).expect("INCR w", 31)
        claims = together(lambda node: connect(node, space).pipeline(*(f"SET job{i} 1 NX" for i in range(50))), nodes)
        check(all(replies.count(OK) == 1 for replies in zip(*claims)), claims)
        wait_same(nodes, space)
        check(not any(losers(node, space) or unprotected_writes(node) for node in nodes), "a write has lost, or was unprotected")


def conditions_batches_and_the_latest_value_agree_between_members() -> None:
    def claim(node: Node) -> list[int]:
        return [node.ask("PUT", f"/v1/kv/{space}/slot{i}", b"x", {"If-None-Match": "*", **BYTES})[0] for i in range(30)]

    def count_in_batches(node: Node) -> None:
        done = 0
        while done < 15:
            _, headers, value = node.ask("GET", f"/v1/kv/{space}/first?latest=1")
            version, following = int(headers["etag"].strip('"')), str(int(value) + 1)
            operations = [{"key": "first", "value": following, "if_version": version}, {"key": "copy", "value": following}]
            done += "versions" in node.json("POST", f"/v1/kv/{space}", {"operations": operations}, expect=(200, 409, 412))

    with Swarm() as swarm:
        nodes, space = make_team(swarm, ["write", "write"])
        check(all(sorted(statuses) == [200, 412, 412] for statuses in zip(*together(claim, nodes))), "a slot was not claimed once")
        together(count_in_batches, nodes)
        values = [node.cli("kv", "get", "--latest", "--space", space, key).stdout for node in nodes for key in ("first", "copy")]
        check(values == [b"46"] * 6, values)
        for _ in range(10):  # The deletion is local, so the deciders still have the key when the claim arrives.
            for node in nodes:
                wait_same(nodes, space)
                check(node.ask("DELETE", f"/v1/kv/{space}/slot0")[0] == 200, "the deletion")
                check(node.ask("PUT", f"/v1/kv/{space}/slot0", b"y", {"If-None-Match": "*", **BYTES})[0] == 200, "the claim after it")


def a_cut_off_member_writes_and_reports_that() -> None:
    with Swarm(REDIS) as swarm:
        nodes, space = make_team(swarm, ["write", "write"])
        deciders = wait_for_deciders(nodes, space)
        survivor, second, first = sorted(nodes, key=lambda node: node.id in deciders)
        check(survivor.cli("kv", "space", "members", space).stdout.count(b", decider") == 2, "the deciders are not marked")
        connect(first, space).expect("INCR n", 1)
        first.kill()
        check(sorted(together(lambda node: connect(node, space).call("INCR n"), [survivor, second])) == [2, 3], "after one failure")
        connect(survivor, space).expect("INCR n", 4)
        check(unprotected_writes(survivor) == 0 and b"unprotected" not in survivor.cli("doctor").stdout, "a false report")
        second.process.send_signal(signal.SIGSTOP)
        connect(survivor, space).expect("INCR n", 5)
        wait_for("the metric", lambda: unprotected_writes(survivor) == 1)
        check(b"was unprotected" in survivor.cli("doctor").stdout, "doctor is silent")
        second.process.send_signal(signal.SIGCONT)
        wait_for("the decider's return", lambda: second.id in deciders_of(survivor, space))
        connect(second, space).expect("INCR n", 6)


def a_plain_write_waits_only_for_the_turn_of_a_conditional_value() -> None:
    def waits(write: Callable[[], Any]) -> bool:
        """The other member is stopped, and a write that needs it waits for five seconds."""
        other.process.send_signal(signal.SIGSTOP)
        future = pool.submit(write)
        has_waited = not concurrent.futures.wait([future], 0.3 if is_conditional else 4).done
        other.process.send_signal(signal.SIGCONT)
        check(not is_error(future.result()), future.result())
        return has_waited

    def pipeline(*commands: Any) -> Callable[[], Any]:
        return lambda: client.pipeline(*commands)[-1]

    with Swarm(REDIS) as swarm, concurrent.futures.ThreadPoolExecutor(1) as pool:
        (node, other), space = make_team(swarm, ["write"], sealed=True)
        wait_for_deciders([node, other], space)
        client, path = connect(node, space), f"/v1/kv/{space}"
        writes = {"SET": pipeline("SET k 0"), "DEL": pipeline("DEL k"), "EXPIRE": pipeline("EXPIRE k 900"), "GETEX": pipeline("GETEX k EX 900"),
                  "a large value": pipeline("GET k", ["MSET", "k", b"x" * 60000, "new", 1]),
                  "many keys": pipeline(["MSET", "k", 0, *(word for i in range(1100) for word in (f"many{i}", i))]),
                  "a transaction": pipeline("MULTI", "GET k", "PEXPIRE k 900000", "EXEC"),
                  "PUT": lambda: check(node.ask("PUT", f"{path}/k", b"0", BYTES)[0] == 200, "the put"),
                  "DELETE": lambda: check(node.ask("DELETE", f"{path}/k")[0] == 200, "the deletion"),
                  "a batch": lambda: node.json("POST", path, {"operations": [{"key": "new", "value": "1"}, {"key": "k", "value": "0"}]})}
        for is_conditional in False, True:
            for name, write in writes.items():
                client.expect("SET k 1 EX 600", OK)
                if is_conditional:  # A rate limiter renews its counter after each increment.
                    check([client.call("INCR k"), client.call("EXPIRE k 700")] == [2, 1], "the increment")
                check(waits(write) == is_conditional, f"{name} after a conditional write: {is_conditional}")
        client.expect("SET lasting 1", OK)
        check(waits(pipeline("EXPIRE lasting 600")) and waits(pipeline("EXPIRE missing 600")), "a first expiry has taken no turn")


@extended
def a_plain_write_that_waits_obeys_its_client() -> None:
    def write(*arguments: str) -> int:
        return node.cli("kv", *arguments, "--space", space, "--timeout", "1s").returncode

    with Swarm(REDIS) as swarm:
        (node, other), space = make_team(swarm, ["write"])
        wait_for_deciders([node, other], space)
        client = connect(node, space)
        client.pipeline("INCR small", "INCR large", "INCR put", "INCR deleted")
        other.kill()
        for key, value in ("small", b"old"), ("large", b"x" * 60000):
            impatient = connect(node, space)
            with impatient.socket, impatient.input:
                impatient.socket.sendall(encode(["MSET", key, value, "later", "old"]))
                time.sleep(0.25)  # A client that closes at once is a pipe, whose commands run.
        client.expect("SET later new", OK)
        codes = together(lambda arguments: write(*arguments), [("put", "put", "0"), ("del", "deleted"), ("put", "claim", "1", "--if-version", "0")])
        check(codes == [0, 0, 0], f"the exit codes are {codes}")
        check(client.pipeline("INCR small", "INCR large", "MGET later put deleted") == [2, 2, [b"new", b"0", None]], "an abandoned write has run")


def a_reset_of_a_busy_counter_is_never_lost() -> None:
    def count(node: Node) -> None:
        client = connect(node, space)
        while not has_ended.is_set():
            check(not is_error(client.call("INCR n")), "an increment has failed")

    with Swarm(REDIS) as swarm, concurrent.futures.ThreadPoolExecutor() as pool:
        (*others, node), space = make_team(swarm, ["write", "write"])
        wait_for_deciders([*others, node], space)
        client, has_ended = connect(node, space), threading.Event()
        counters = [pool.submit(count, other) for other in others * 2]
        try:
            for reset in [["SET n 0"], ["DEL n"], ["MULTI", "GET n", "DEL n", "EXEC"], ["INCR other", "DEL n"]] * 5:
                client.call("INCRBY n 1000000")
                client.pipeline(*reset)
                check(client.call("INCR n") < 1000000, f"{reset} has had no effect")
        finally:
            has_ended.set()
        for counter in counters:
            counter.result()


@extended
def the_voters_become_the_deciders_one_at_a_time() -> None:
    with Swarm(REDIS) as swarm:
        (owner, second), space = make_team(swarm, ["write"])
        seen = [wait_for_deciders([owner, second], space)]
        voters = swarm.start(3)
        for voter in voters:
            join(owner, space, voter, "write")
        wait_for("the members", lambda: len(owner.json("GET", f"/v1/spaces/{space}/members")["members"]) == 4)
        check(owner.cli("kv", "space", "voters", space, *(voter.id for voter in voters)).returncode == 0, "the voters")
        clients, numbers = [connect(node, space) for node in (owner, second, *voters)], []

        def count_and_look() -> bool:
            numbers.extend(client.call("INCR n") for client in clients)
            seen.append(deciders_of(owner, space))
            return seen[-1] <= {voter.id for voter in voters}

        wait_for("the new deciders", count_and_look, 60)
        check(all(earlier & later for earlier, later in itertools.pairwise(seen)), "both deciders have changed together")
        check(numbers == list(range(1, len(numbers) + 1)), "an increment is lost")


def hidden_entries_are_not_shown() -> None:
    for sealed in False, True:
        with Swarm(REDIS) as swarm:
            (owner, writer, reader), space = make_team(swarm, ["write", "read"], sealed=sealed)
            check(wait_for_deciders([owner, writer, reader], space) == {owner.id, writer.id}, "a reader is a decider")
            check([found["entries"] for found in reader.json("GET", "/v1/spaces")["spaces"] if found["id"] == space] == [1], "the count")
            check(len(owner.cli("kv", "export", "--space", space).stdout.splitlines()) == 1, "the export")
            check(connect(owner, space).pipeline("DBSIZE", "KEYS *") == [1, [b"first"]], "the keys")
            owner.kill()
            reader.kill()
            writer.stop()
            writer.start().wait_ready()
            left = writer.cli("kv", "space", "leave", space)
            check(left.returncode == 0 and b"warning: 1 write and 0 conflicts" in left.stderr, left)  # That write is the key "first".


def a_fast_clock_of_a_member_that_only_reads_leaves_nobody_behind() -> str | None:
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        (owner,), space = make_team(swarm, [])
        fast, = swarm.start(1, env=env)
        join(owner, space, fast, "write")
        wait_for_deciders([owner, fast], space)
        move(7200)  # A decider takes that for a suspend, after which it lists itself again.
        check(fast.ask("GET", f"/v1/kv/{space}/first?latest=1")[2] == b"1", "the read")
        poll_members(owner, space)
        listed = owner.cli("kv", "list", "--space", space)
        check(listed.returncode == 0, listed)
    return None


def increment_impatiently(node: Node, space: str) -> bool:
    client = connect(node, space)
    with client.socket, client.input:
        client.socket.settimeout(0.25)
        try:
            return not is_error(client.call("INCR n"))
        except TimeoutError:
            return False


def a_client_that_times_out_and_tries_again_counts_once() -> None:
    with Swarm(REDIS) as swarm:
        (node, other), space = make_team(swarm, ["write"])
        wait_for_deciders([node, other], space)
        connect(node, space).expect("INCR n", 1)
        other.process.send_signal(signal.SIGSTOP)
        wait_for("the increment", lambda: increment_impatiently(node, space))
        counted = int(connect(node, space).call("GET n"))
        check(counted in (2, 3), f"the counter is {counted}")  # One try may time out while its write is being committed.
        other.process.send_signal(signal.SIGCONT)


def a_pipe_that_closes_with_its_last_command_survives_a_slow_turn() -> None:
    with Swarm(REDIS) as swarm:
        (node, other), space = make_team(swarm, ["write"])
        wait_for_deciders([node, other], space)
        client = connect(node, space)
        other.process.send_signal(signal.SIGSTOP)
        client.socket.sendall(b"".join(map(encode, ["SET a 1", "INCR n", "SET b 2"])))
        client.socket.shutdown(socket.SHUT_WR)
        replies = client.input.read()
        other.process.send_signal(signal.SIGCONT)
        check(replies == b"+OK\r\n:1\r\n+OK\r\n", replies)


def a_transaction_ends_when_its_turn_fails() -> None:
    with Swarm(REDIS) as swarm:
        nodes, space = make_team(swarm, ["write"])
        wait_for_deciders(nodes, space)
        client = connect(nodes[0], space)
        replies = client.pipeline("MULTI", "INCR n", ["EXISTS", *range(20001)], "EXEC", "INCR n")
        check(is_error(replies[3]) and replies[4] == 1, replies)


def a_listing_leaves_no_member_with_a_slow_clock_behind() -> str | None:
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        (owner, writer), space = make_team(swarm, ["write"], env=env)
        slow, = swarm.start(1)
        join(owner, space, slow, "read")
        wait_for_deciders([owner, writer, slow], space)
        move(600)
        writer.kill()
        cursor = cursor_of(owner, space)
        writer.start().wait_ready()
        poll_members(writer, space)
        wait_for("the new listing", lambda: cursor_of(owner, space) != cursor)
        poll_members(slow, space)
        listed = slow.cli("kv", "list", "--space", space)
        check(listed.returncode == 0, listed)
    return None


def a_revoked_writer_is_no_decider() -> None:
    with Swarm() as swarm:
        (owner, revoked), space = make_team(swarm, ["write"])
        wait_for_deciders([owner, revoked], space)
        third, = swarm.start(1)
        join(owner, space, third, "write")
        check(wait_for_deciders([owner, revoked, third], space) == {owner.id, revoked.id}, "the deciders")
        check(owner.cli("kv", "space", "revoke", space, revoked.writer).returncode == 0, "the revocation")
        wait_for("the new deciders", lambda: deciders_of(owner, space) == deciders_of(third, space) == {owner.id, third.id})


def cursor_before_withdrawal(owner: Node, writer: Node, space: str) -> int | None:
    """Stops the writer. A stop does not wait for hidden entries, so the withdrawal may not arrive, and the result is then None."""
    if not writer.running:
        writer.start().wait_ready()
    wait_for_deciders([owner, writer], space)
    wait_same([owner, writer], space)
    cursor = cursor_of(owner, space)
    writer.stop()
    return cursor if cursor_of(owner, space) != cursor else None


@extended
def a_discarded_listing_expires_no_cursor() -> str | None:
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        (owner, writer), space = make_team(swarm, ["write"], env=env)
        cursor = wait_for("the withdrawn listing", lambda: cursor_before_withdrawal(owner, writer, space), 60)
        check(owner.cli("kv", "space", "forget", space, writer.id).returncode == 0, "forget")
        for step, days in enumerate(sorted((31, 40, 50, 400, 410, 420) * 2), 1):  # Each jump of the clock starts a grace period.
            move(days * 86400, 1000 * step)
            owner.json("GET", "/v1/node")
            time.sleep(1.2)  # No route reports that hidden entries have been discarded.
        with contextlib.closing(Unix(f"{owner.dir}/api.sock", 30)) as connection:
            connection.request("GET", f"/v1/kv/{space}/watch?after={cursor}&mark=1", headers={"Accept": "application/x-ndjson"})
            check(connection.getresponse().status == 200, "the cursor has expired")
    return None


def short_jobs_list_nothing_and_still_count_exactly() -> None:
    def count(node: Node) -> list[int]:
        client = connect(node, space)
        return [client.call("INCR n") for _ in range(300)]

    with Swarm(REDIS) as swarm:
        (server, *_), space = make_team(swarm, ["read"] * 4)
        jobs = swarm.start(2, ["--ephemeral", "yes"])
        for job in jobs:
            join(server, space, job, "write")
        wait_for("the decider", lambda: all(server.id in deciders_of(job, space) for job in jobs))
        wait_for("the readers", lambda: all(len(job.json("GET", f"/v1/spaces/{space}/members")["members"]) == 6 for job in jobs), 60)
        check(sorted(sum(together(count, [server, *jobs]), [])) == list(range(1, 901)), "an increment is lost")
        check(deciders_of(server, space) == {server.id}, "a job has listed itself")


@extended
def a_rekey_reports_no_dropped_entry_of_an_idle_writer() -> None:
    with Swarm() as swarm:
        (owner, absent, removed), space = make_team(swarm, ["write", "write"])
        wait_for_deciders([owner, absent, removed], space)
        absent.kill()
        removed.kill()
        check(owner.cli("kv", "space", "rekey", space, "--without", removed.id, "--force").returncode == 0, "the rekey")
        owner.process.send_signal(signal.SIGSTOP)
        for node in removed, absent:  # These two members list themselves again with their old keys, when they lend to each other.
            node.start().wait_ready()
        check(absent.ask("GET", f"/v1/kv/{space}/first?latest=1")[0] == 200, "the read")
        poll_members(absent, space)
        owner.process.send_signal(signal.SIGCONT)
        wait_for("the new key", lambda: absent.cli("kv", "put", "--space", space, "late", "1", "--wait", "2").returncode == 0, 30)
        wait_for("the deciders", lambda: deciders_of(owner, space) == deciders_of(absent, space) == {owner.id, absent.id})
        check(not any(b"spaces.dropped" in node.cli("doctor").stdout for node in (owner, absent)), "a false report")


@extended
def a_counter_stays_exact_beside_a_full_decider() -> None:
    def count(node: Node) -> list[int]:
        client = connect(node, space)
        return [client.call("INCR n") for _ in range(100)]

    with Swarm(REDIS) as swarm:
        full, = swarm.start(1)
        check(full.cli("config", "set", "storage.spaces-max", "4MiB").returncode == 0, "the limit was not set")
        full.stop()
        full.start().wait_ready()
        space = full.json("POST", "/v1/spaces", {})["id"]
        others = swarm.start(2)
        join(full, space, others[0], "write")
        wait_for_deciders([full, others[0]], space)
        join(full, space, others[1], "write")
        check(full.id in wait_for_deciders([full, *others], space), "the small member is no decider")
        connect(full, space).pipeline(*(["SET", key, 1, "NX"] for key in ("redis", "http", "batch")), "WAIT 2 0")
        connect(others[0], space).pipeline(*(["SET", f"filler{i}", os.urandom(60000)] for i in range(100)))
        wait_for("the full store", lambda: full.json("GET", "/v1/replicas")["replicas"][0]["behind"], 30)
        numbers = sum(together(count, others), [])
        check(sorted(numbers) == list(range(1, 201)), f"{len(set(numbers))} different numbers")
        # The full member cannot store these entries, so its turns fail. Its plain writes must not fail for that reason.
        connect(others[0], space).pipeline(*(["APPEND", key, os.urandom(60000)] for key in ("redis", "http", "batch")))
        connect(full, space).expect("DEL redis", 1)
        full.json("DELETE", f"/v1/kv/{space}/http")
        full.json("POST", f"/v1/kv/{space}", {"operations": [{"key": "batch", "delete": True}]})


@extended
def a_writer_with_a_new_ticket_still_gets_its_turns() -> None:
    with Swarm(REDIS) as swarm:
        (owner, writer), space = make_team(swarm, ["write"])
        wait_for_deciders([owner, writer], space)
        client = connect(writer, space)
        client.expect("INCR n", 1)
        check(owner.cli("kv", "space", "revoke", space, writer.writer).returncode == 0, "the revocation")
        wait_for("the refusal", lambda: is_error(client.call("INCR other")))
        join(owner, space, writer, "write")
        wait_for("the new permission", lambda: not is_error(client.call("SET other 1")))
        wait_same([owner, writer], space)
        before = unprotected_writes(writer)
        client.expect("INCR n", 2)
        check(unprotected_writes(writer) == before, "the owner has declined the request")


@extended
def a_counter_stays_exact_during_a_rolling_restart() -> None:
    def count(node: Node) -> list[int]:
        client = connect(node, space)
        return [client.call("INCR n") for _ in range(150)]

    with Swarm(REDIS) as swarm, concurrent.futures.ThreadPoolExecutor() as pool:
        nodes, space = make_team(swarm, ["write", "write"])
        wait_for_deciders(nodes, space)
        numbers: list[int] = []
        for restarted, end in zip(nodes * 2, [Node.stop] * 3 + [Node.kill] * 3):
            counting = [pool.submit(count, node) for node in nodes if node is not restarted]
            end(restarted)
            restarted.start().wait_ready()
            numbers += count(restarted) + sum((future.result() for future in counting), [])
        check(not any(map(is_error, numbers)) and sorted(numbers) == list(range(1, 2701)), f"{len(set(numbers))} different numbers")


if __name__ == "__main__":
    main(redis_commands_are_atomic_from_the_first_moment, conditions_batches_and_the_latest_value_agree_between_members,
         a_cut_off_member_writes_and_reports_that, hidden_entries_are_not_shown, a_writer_with_a_new_ticket_still_gets_its_turns,
         a_fast_clock_of_a_member_that_only_reads_leaves_nobody_behind, a_counter_stays_exact_during_a_rolling_restart,
         a_counter_stays_exact_beside_a_full_decider, a_client_that_times_out_and_tries_again_counts_once, a_transaction_ends_when_its_turn_fails,
         a_listing_leaves_no_member_with_a_slow_clock_behind, a_revoked_writer_is_no_decider, short_jobs_list_nothing_and_still_count_exactly,
         a_rekey_reports_no_dropped_entry_of_an_idle_writer, a_pipe_that_closes_with_its_last_command_survives_a_slow_turn,
         a_discarded_listing_expires_no_cursor, a_plain_write_waits_only_for_the_turn_of_a_conditional_value,
         a_plain_write_that_waits_obeys_its_client, a_reset_of_a_busy_counter_is_never_lost, the_voters_become_the_deciders_one_at_a_time)
