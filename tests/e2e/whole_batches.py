"""Every member shows a batch whole, and one of two concurrent batches wins all the keys that they share."""
import random

from kv_batches import batch
from kv_conflicts import losers, make_team
from libredis import OK, Client, serve, token_of
from libswarm import Swarm, check, extended, main, wait_for
from spaces import content, join, wait_equal
from turns import REDIS, together, wait_for_deciders


def redis_client(node, space):
    return Client(node.redis, space, token_of(node))


def puts(keys, value):
    return [{"key": key, "value": value} for key in keys]


def only_the_writes_of_a_transaction_share_a_version():
    with Swarm() as swarm:
        node = serve(swarm)
        space = node.space
        client = redis_client(node, space)

        def count_versions(*keys):
            versions = content(node, space)
            return len({versions[key] for key in keys})
        check(len(set(batch(node, space, puts("abc", "1"))[1]["versions"])) == 1 and count_versions(*"abc") == 1, "a batch has several versions")
        check(len(set(batch(node, space, puts("abc", "2"), "?independent=1")[1]["versions"])) == 3, "independent writes share a version")
        client.pipeline("SET d 1", "MSET e 1 f 1", "SET g 1", "MSET h 1", "SET f 2")
        check(count_versions(*"ef") == 1 and count_versions(*"degh") == 4, f"a pipeline with MSET: {content(node, space)}")
        client.pipeline("SET k 1 EX 100")
        before = content(node, space)["k"]
        client.pipeline("MULTI", "SET i 1", "INCR j", "EXPIRE k 200", "EXEC")
        check(count_versions(*"ij") == 1 and content(node, space)["k"] == before + 1, f"MULTI with a renewal: {content(node, space)}")


def one_of_two_concurrent_batches_wins_all_keys():
    with Swarm() as swarm:
        a, b = serve(swarm), swarm.start(1, ["--redis", "127.0.0.1:0"])[0]
        space, fields = a.space, ["host", "port", "user", "password"]
        join(a, space, b)
        clients = redis_client(a, space), redis_client(b, space)
        for record in range(100):
            for client, name, order in zip(clients, "ab", (fields, fields[::-1])):
                client.socket.sendall(("MSET " + " ".join(f"{record}/{field} {name}" for field in order) + "\r\n").encode())
            check([client.read() for client in clients] == [OK, OK], "MSET has failed")
        wait_equal([a, b], space)
        mixed = [record for record in range(100) if len(set(clients[0].call(["MGET", *(f"{record}/{field}" for field in fields)]))) > 1]
        check(not mixed, f"{len(mixed)} of 100 records have fields of both writes")


def a_batch_that_exceeds_a_gossip_message_is_never_seen_in_parts():
    with Swarm(REDIS) as swarm:
        (writer, reader), space = make_team(swarm, ["read"])
        keys, client = [f"route/{number}" for number in range(100)], redis_client(reader, space)
        for letter in "abcdefgh":
            check(batch(writer, space, puts(keys, letter * 2000))[0] == 200, "the batch has failed")
            while (shown := {value and value[:1] for value in client.call(["MGET", *keys])}) != {letter.encode()}:
                check(len(shown) == 1, f"the reader sees the batches {shown}")


def overlapping_transactions_of_three_members_stay_exact():
    accounts, rounds = list("abcd"), 15

    def count(client):
        draw = random.Random(clients.index(client))
        for _ in range(rounds):
            reply = client.pipeline("MULTI", *(f"INCR {key}" for key in draw.sample(accounts, 2)), "EXEC")[-1]
            check(isinstance(reply, list), f"{reply}")

    with Swarm(REDIS) as swarm:
        nodes, space = make_team(swarm, ["write", "write"])
        wait_for_deciders(nodes, space)
        clients = [redis_client(node, space) for node in nodes * 3]  # The transactions of one member then overwrite each other in one commit.
        together(count, clients)
        wait_equal(nodes, space)
        total = sum(map(int, clients[0].call(["MGET", *accounts])))
        check(total == 2 * rounds * len(clients) and not any(losers(node, space) for node in nodes), f"the total is {total}")


@extended
def a_full_member_refuses_a_whole_batch_and_accepts_a_batch_of_deletions():
    with Swarm() as swarm:
        (writer, member), space = make_team(swarm, ["write"])
        check(member.cli("config", "set", "storage.spaces-max", "4MiB").returncode == 0, "the limit was not set")
        member.stop()
        member.start().wait_ready()
        old, new = ([f"{name}/{number}" for number in range(100)] for name in ("old", "new"))
        check(batch(writer, space, puts(old, "x" * 20000), "?wait=2")[0] == 200, "the first batch does not fit")
        check(batch(writer, space, puts(new, "x" * 20000))[0] == 200, "the second batch has failed")
        wait_for("the refusal", lambda: member.json("GET", f"/v1/kv/{space}")["behind"], 30)
        check(not set(new) & set(content(member, space)), "the member has stored a part of the batch")
        check(batch(writer, space, [{"key": key, "delete": True} for key in old])[0] == 200, "the deletion has failed")
        wait_for("the deletions", lambda: not set(old) & set(content(member, space)), 60)
        wait_equal([writer, member], space, 90)


if __name__ == "__main__":
    main(only_the_writes_of_a_transaction_share_a_version, one_of_two_concurrent_batches_wins_all_keys,
         a_batch_that_exceeds_a_gossip_message_is_never_seen_in_parts, overlapping_transactions_of_three_members_stay_exact,
         a_full_member_refuses_a_whole_batch_and_accepts_a_batch_of_deletions)
