#!/usr/bin/env python3
"""stalls.py - a stalled disk or a stalled client delays only its own work."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import select
import socket
import time

from libdays import preloaded
from libredis import Client, encode, token_of
from libswarm import SANITIZED, Swarm, check, extended, extended_in_both_builds, main, wait_for
from tokens import new_token, open_websocket

STALLING_DISK = """
#include <fcntl.h>
#include <unistd.h>
int fdatasync(int fd)
{
    for (; access(FLAG, F_OK) == 0; usleep(5000))
        close(creat(FLAG ".reached", 0600));
    return 0;
}
"""


def start(swarm, env):
    node, = swarm.start(1, ["--redis", "127.0.0.1:0", "--redis-space", "app", "--redis-mode", "primary"], env=env)
    check(node.cli("kv", "space", "new", "--name", "app", "--large-values").returncode == 0, "the space was not created")
    return node


def redis(node):
    return Client(node.redis, token_of(node))


def send(node, request, body=b"", length=None, headers=""):
    """Sends a request, and returns its socket."""
    s = socket.socket(socket.AF_UNIX)
    s.settimeout(30)
    s.connect(f"{node.dir}/api.sock")
    s.sendall(f"{request} HTTP/1.1\r\nHost: localhost\r\nAccept: application/x-ndjson\r\n{headers}"
              f"Content-Length: {length or len(body)}\r\n\r\n".encode() + body)
    return s


def events(s):
    """Joins the chunks of each line."""
    stream, line = s.makefile("rb"), b""
    while stream.readline().strip():
        continue
    while size := int(stream.readline(), 16):
        line += stream.read(size + 2)[:-2]
        if line.endswith(b"\n"):
            yield json.loads(line)
            line = b""


def only_the_users_of_pending_writes_wait_for_the_disk():
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "stalled")
        env, why = preloaded(swarm.dir, f'#define FLAG "{flag}"{STALLING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        node = start(swarm, env)
        free, counter, reader = redis(node), redis(node), redis(node)
        free.expect("MSET old 1 new 1", ("+", "OK"))
        flag.touch()
        waiting = [send(node, "PUT /v1/kv/app/new", b"2")]
        wait_for("the sync", flag.with_suffix(".reached").exists)
        waiting.append(send(node, "PUT /v1/kv/own/record", b"1"))
        waiting += [send(node, f"PUT /v1/kv/app/large{i}", bytes(1000000)) for i in range(20)]  # One batch holds 16 MiB.
        waiting += [send(node, "GET /v1/kv/app/new"), send(node, "GET /v1/kv/app?prefix=new")]
        counter.socket.sendall(encode("INCR count"))
        reader.socket.sendall(encode("GET new"))
        watch = events(send(node, "GET /v1/kv/app/watch?after=0"))
        check([next(watch)["data"]["value"] for _ in range(2)] == ["1", "1"], "the watch does not show the durable state")
        free.expect("MGET old absent", [b"1", None])
        check(len(node.json("GET", "/v1/kv/app?prefix=old")["entries"]) == 1, "the old key is not listed")
        check(not select.select([*waiting, counter.socket, reader.socket], [], [], 0)[0], "a response has preceded its sync")
        flag.unlink()
        check((counter.read(), reader.read(), next(watch)["data"]["value"]) == (1, b"2", "2"), "a result is wrong")
        check(all(s.recv(10) == b"HTTP/1.1 2" for s in waiting), "a request has failed")


@extended
def large_writes_wait_for_the_disk_until_their_clients_leave():
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "stalled")
        env, why = preloaded(swarm.dir, f'#define FLAG "{flag}"{STALLING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        node = start(swarm, env)
        redis(node).expect("SET first 1", ("+", "OK"))
        flag.touch()
        writes = [send(node, f"PUT /v1/kv/app/large{i}", bytes(1000000)) for i in range(80)]
        departed = send(node, "PUT /v1/kv/app/departed", b"v")
        departed.shutdown(socket.SHUT_WR)
        check(departed.recv(12) == b"", "the write did not wait")
        flag.unlink()
        check(all(s.recv(10) == b"HTTP/1.1 2" for s in writes), "a write has failed")
        check(node.ask("PUT", "/v1/kv/app/last", b"v")[0] < 300 and node.ask("GET", "/v1/kv/app/departed")[0] == 404, "the write has started")


@extended
def a_redis_loader_may_close_its_side_while_the_disk_stalls():
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "stalled")
        env, why = preloaded(swarm.dir, f'#define FLAG "{flag}"{STALLING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        node = start(swarm, env)
        loader, other = redis(node), redis(node)
        other.expect("SET first 1", ("+", "OK"))
        flag.touch()
        for _ in range(15):
            loader.socket.sendall(encode("INCR n"))
            time.sleep(0.1)
        loader.socket.shutdown(socket.SHUT_WR)
        for _ in range(2):
            other.call("PING")
        flag.unlink()
        check([loader.read() for _ in range(15)] == list(range(1, 16)), "a command has not run")


@extended_in_both_builds
def a_queued_value_is_held_once():
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "stalled")
        env, why = preloaded(swarm.dir, f'#define FLAG "{flag}"{STALLING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        node = start(swarm, env)
        other, *clients = (redis(node) for _ in range(41))
        other.expect("SET first 1", ("+", "OK"))
        flag.touch()
        before, writes = node.rss_kb(), []
        for i, client in enumerate(clients):
            client.socket.sendall(encode(["SET", i, bytes(1000000)]))
            writes.append(send(node, f"PUT /v1/kv/app/large{i}", bytes(1000000)))
        for _ in range(20):
            other.call("PING")
        growth = node.rss_kb() - before
        flag.unlink()
        check(all(s.recv(10) == b"HTTP/1.1 2" for s in writes) and all(c.read() == ("+", "OK") for c in clients), "a write has failed")
        check(SANITIZED or growth < 120000, f"80 MB of values use {growth} KiB")


def a_batch_that_exceeds_a_short_log_blocks_no_reader():
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "stalled")
        env, why = preloaded(swarm.dir, f'#define FLAG "{flag}"{STALLING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        node = start(swarm, {**env, "GHOSTNET_SET_LIMITS_MEMORY": "24MiB"})
        writer, reader = redis(node), redis(node)
        writer.expect("SET old 1", ("+", "OK"))
        time.sleep(1.5)  # A checkpoint empties the log, so that the next sync belongs to the batch.
        flag.touch()
        writer.socket.sendall(encode(["MSET", "a", bytes(1000000), "b", bytes(1000000)]))
        wait_for("the sync", flag.with_suffix(".reached").exists)
        reader.expect("GET old", b"1")
        flag.unlink()
        check(writer.read() == ("+", "OK"), "the batch has failed")
        node.kill()
        redis(node.start().wait_ready()).expect("EXISTS a b", 2)


def overlapping_pushes_send_each_write_once():
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "stalled")
        env, why = preloaded(swarm.dir, f'#define FLAG "{flag}"{STALLING_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        node, (member,) = start(swarm, None), swarm.start(1, env=env)
        member.json("POST", "/v1/spaces", {"ticket": node.json("POST", "/v1/spaces/app/tickets", {})["ticket"]})
        check(node.ask("PUT", "/v1/kv/app/first?wait=2", b"v")[0] < 300, "the member was not reached")
        before, writes = node.json("GET", "/v1/node")["bytes_out"], []
        flag.touch()
        for i in range(4):
            writes.append(send(node, f"PUT /v1/kv/app/k{i}?wait=2", bytes(16500)))
            wait_for("the local commit", lambda: node.ask("GET", f"/v1/kv/app/k{i}")[0] == 200)
        check(not select.select(writes, [], [], 0)[0], "the member has acknowledged a write before its sync")
        flag.unlink()
        check(all(s.recv(10) == b"HTTP/1.1 2" for s in writes), "a write has failed")
        copies = (node.json("GET", "/v1/node")["bytes_out"] - before) / 66000
        check(copies < 2, f"each value was sent {copies:.1f} times")


def a_watch_from_cursor_0_reports_its_prefix_in_the_order_of_the_changes():
    with Swarm() as swarm:
        node = start(swarm, None)
        keys = [f"{'ab'[i % 3 > 0]}{i * 7 % 900}" for i in range(900)]
        client = redis(node)
        client.pipeline(*(f"SET {key} v" for key in keys))
        watch = events(send(node, "GET /v1/kv/app/watch?after=0&prefix=b"))
        client.expect("SET b v", ("+", "OK"))
        expected = [key for key in keys if key[0] == "b"] + ["b"]
        check([next(watch)["data"]["key"] for _ in expected] == expected, "the keys are wrong")


@contextlib.contextmanager
def limited_node():
    """The budget of the clients is 8 MiB."""
    with Swarm() as swarm:
        yield start(swarm, {**os.environ, "GHOSTNET_SET_LIMITS_MEMORY": "24MiB"})


def disconnections(node):
    return pathlib.Path(f"{node.dir}.log").read_text().count("api.client.stalled")


def fill_budget(node):
    """Starts nine uploads, the last of which exceeds the budget."""
    uploads = [send(node, "PUT /v1/kv/app/k", length=1000000) for _ in range(9)]
    wait_for("the bodies to count", lambda: next(r["used"] for r in node.json("GET", "/v1/limits")["limits"] if r["name"] == "memory") > 8000000)
    check(node.ask("PUT", "/v1/kv/app/small", b"v")[0] < 300, "a small request has failed")
    return uploads


def large_requests_wait_until_trickling_uploads_are_disconnected():
    def has_disconnected():
        for s in uploads:
            with contextlib.suppress(OSError):
                s.send(b"x")
        return disconnections(node)

    with limited_node() as node:
        client, value = redis(node), bytes(100000)
        client.expect(["SET", "old", value], ("+", "OK"))
        uploads = fill_budget(node)
        waiting = [send(node, "PUT /v1/kv/app/new", value), send(node, "GET /v1/kv/app/old")]
        client.socket.sendall(encode(["ECHO", value]))
        check(not select.select([*waiting, client.socket], [], [], 0.2)[0] or disconnections(node), "a request did not wait")
        wait_for("a disconnection", has_disconnected, 30)
        check(all(s.recv(10) == b"HTTP/1.1 2" for s in waiting) and client.read() == value, "a request has failed")


def writes_that_wait_for_an_absent_member_leave_the_budget():
    with limited_node() as node:
        batch = json.dumps({"operations": [{"key": "k", "value": "v" * 1000000}]}).encode()
        writes = [send(node, "PUT /v1/kv/app/k?wait=2&timeout=600", bytes(1000000)) for _ in range(10)]
        writes += [send(node, "POST /v1/kv/app?wait=2&timeout=600", batch, headers="Content-Type: application/json\r\n") for _ in range(10)]
        redis(node).expect(["SET", "other", bytes(100000)], ("+", "OK"))
        check(not select.select(writes, [], [], 0)[0], "a write has stopped waiting")


def only_a_large_chunked_body_waits():
    def put(key, chunks):
        s = socket.socket(socket.AF_UNIX)
        s.settimeout(30)
        s.connect(f"{node.dir}/api.sock")
        s.sendall(f"PUT /v1/kv/app/{key} HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n".encode()
                  + b"".join(b"%x\r\n%s\r\n" % (len(chunk), chunk) for chunk in [*chunks, b""]))
        return s

    with limited_node() as node:
        uploads = fill_budget(node) + [send(node, "PUT /v1/kv/app/k", length=1000000) for _ in range(120)]
        chunks = [os.urandom(20000) for _ in range(5)]
        large = put("large", chunks)
        check(put("short", [b"a", b"b"]).recv(10) == b"HTTP/1.1 2" and not select.select([large], [], [], 0)[0], "the wrong body has waited")
        for s in uploads:
            s.close()
        check(large.recv(10) == b"HTTP/1.1 2", "the large body has failed")
        redis(node).expect("MGET short large", [b"ab", b"".join(chunks)])


@extended
def slow_uploads_continue_while_no_request_is_blocked():
    with limited_node() as node:
        uploads = [send(node, "PUT /v1/kv/app/k", length=1000000) for _ in range(9)]
        for size in [1000] * 20 + [980000]:
            time.sleep(0.2)
            for s in uploads:
                s.sendall(bytes(size))
        check(all(s.recv(10) == b"HTTP/1.1 2" for s in uploads), "an upload has failed")


@extended
def large_writes_succeed_with_little_memory_and_survive_a_crash():
    def write(i):
        if i % 2:
            return redis(node).call(["SET", i, bytes(1000000)]) == ("+", "OK")
        return send(node, f"PUT /v1/kv/app/{i}", bytes(1000000)).recv(10) == b"HTTP/1.1 2"

    with limited_node() as node, concurrent.futures.ThreadPoolExecutor(40) as pool:
        check(all(pool.map(write, range(40))), "a write has failed")
        node.process.kill()
        node.process.wait()
        node.start().wait_ready()
        redis(node).expect(["EXISTS", *range(40)], 40)


@extended
def a_single_redis_subscriber_may_exceed_a_small_budget():
    with limited_node() as node:
        client, publisher = redis(node), redis(node)
        client.call("SUBSCRIBE feed")
        for _ in range(1400):
            publisher.call(["PUBLISH", "feed", bytes(15000)])
        check(all(client.read()[2] == bytes(15000) for _ in range(1400)), "a message is wrong")


def a_request_that_waits_for_the_budget_ends_with_its_client():
    with limited_node() as node:
        client, uploads = redis(node), fill_budget(node)
        uploads += [send(node, "PUT /v1/kv/app/k", length=1000000) for _ in range(40)]  # These uploads prolong the wait.
        request = send(node, "PUT /v1/kv/app/http", bytes(50000))
        client.socket.sendall(encode(["SET", "redis", bytes(50000)]) + encode("INCR n"))
        for s in (request, client.socket):
            s.shutdown(socket.SHUT_WR)
        check(request.recv(12) == b"HTTP/1.1 503", "the hangup was not noticed")
        redis(node).expect("PING", ("+", "PONG"))
        for s in uploads:
            s.close()
        check(all("was not run" in client.read()[1] for _ in range(2)), "a command has no error")
        redis(node).expect("EXISTS http redis n", 0)


def subscribers_share_a_long_message_and_get_later_replies_after_it():
    with limited_node() as node:
        feeds, clients, text = [subscribe(node, "feed") for _ in range(12)], [redis(node) for _ in range(12)], "é" * 400000
        for client in clients:
            client.call("SUBSCRIBE feed")
        ws = open_websocket(node, new_token(node, "reader", "--space", "app"), "/v1/spaces/app/topics/feed")
        messages = [text, "", "short", text + "."]
        check(redis(node).pipeline(*(["PUBLISH", "feed", m] for m in messages)) == [25] * 4, "a message was refused")
        wait_for("the delivery", lambda: b"ghostnet_topic_delivered_total 4" in node.ask("GET", "/metrics")[-1])
        for client in clients:
            client.socket.sendall(encode("PING last"))
            check([client.read()[-1].decode() for _ in range(5)] == [*messages, "last"], "the output is wrong")
        for feed in (*map(events, feeds), map(json.loads, iter(ws.recv, None))):
            texts = (event["data"]["text"] for event in feed if event["type"] == "message")
            check([next(texts) for _ in messages] == messages, "a message is wrong")


def a_node_that_stops_completes_the_message_that_it_is_sending():
    with limited_node() as node:
        feed, publisher = events(subscribe(node, "feed")), redis(node)
        publisher.expect(["PUBLISH", "feed", "x" * 1000000], 1)
        wait_for("the delivery", lambda: b"ghostnet_topic_delivered_total 1" in node.ask("GET", "/metrics")[-1])
        node.process.terminate()
        check(publisher.input.read() == b"", "the Redis connection has stayed open")
        check([len(event["data"]["text"]) for event in feed if event["type"] == "message"] == [1000000], "the message is lost")


@extended
def stalled_subscribers_lose_messages_or_their_connection():
    with limited_node() as node:
        feeds = [send(node, "GET /v1/spaces/app/topics/feed") for _ in range(20)]
        check(all(s.recv(12) == b"HTTP/1.1 200" for s in feeds), "a subscription has failed")
        publisher, healthy, *stalled = [redis(node) for _ in range(12)]
        for _ in range(600):
            publisher.call(["PUBLISH", "feed", "x" * 15000])
        check(all(any(event["type"] == "dropped" for event in events(s)) for s in feeds) and not disconnections(node), "a feed has ended")
        for client in (healthy, *stalled):
            client.call("SUBSCRIBE jobs")
        for _ in range(1000):
            publisher.call(["PUBLISH", "jobs", "x" * 15000])
            check(healthy.read()[0] == b"message", "the healthy subscriber has lost a message")
        check(disconnections(node) > 0, "no subscriber was disconnected")


def count_messages(feed, total):
    """Reads until `total` messages have arrived or were reported as dropped, and returns the number that arrived."""
    arrived = dropped = 0
    for event in events(feed):
        arrived += event["type"] == "message"
        dropped += event["data"].get("events", 0)
        if arrived + dropped >= total:
            break
    check(arrived + dropped == total, f"{arrived} and {dropped} dropped messages are not {total}")
    return arrived


def subscribe(node, topic):
    feed = send(node, f"GET /v1/spaces/app/topics/{topic}")
    check(feed.recv(12) == b"HTTP/1.1 200", "a subscription has failed")
    return feed


def the_subscriber_that_is_furthest_behind_loses_first():
    with limited_node() as node:
        stalled, brief, publisher = subscribe(node, "old"), subscribe(node, "new"), redis(node)
        for topic in ["old"] * 520 + ["new"] * 100:
            publisher.call(["PUBLISH", topic, "x" * 15000])
        check(count_messages(brief, 100) == 100, "the stalled subscriber has caused a loss for the other one")
        lost = 520 - count_messages(stalled, 520)
        check(lost > 0 and f"ghostnet_topic_dropped_total {lost}\n".encode() in node.ask("GET", "/metrics")[-1], f"{lost} losses are not counted")


def a_new_neighbour_does_not_count_as_a_lost_message():
    with Swarm() as swarm:
        node, other = swarm.start(2, env={**os.environ, "GHOSTNET_SET_LIMITS_MEMORY": "24MiB"})
        feed = events(send(node, "GET /v1/topics/news"))
        next(feed)
        for _ in range(650):
            check(node.ask("POST", "/v1/topics/news", b"x" * 15000)[0] == 200, "a message was refused")
        with send(other, "GET /v1/topics/news"):
            wait_for("the neighbour", lambda: node.json("GET", "/v1/topics")["topics"][0]["neighbours"], 30)
            arrived = dropped = 0
            while not (event := next(feed))["data"].get("count"):
                arrived += event["type"] == "message"
                dropped += event["data"].get("events", 0)
            check(dropped > 0 and arrived + dropped == 650, f"{arrived} of 650 messages have arrived, and {dropped} were dropped")


def a_stalled_redis_subscriber_leaves_room_for_other_backlogs():
    with limited_node() as node:
        stalled, brief, publisher = redis(node), subscribe(node, "new"), redis(node)
        stalled.call("SUBSCRIBE old")
        for topic in ["old"] * 800 + ["new"] * 100:
            publisher.call(["PUBLISH", topic, "x" * 15000])
        check(count_messages(brief, 100) == 100, "the stalled subscriber has caused a loss for the other one")


@extended
def a_slow_member_receives_a_backlog_from_one_member():
    def is_complete(member):
        return member.json("GET", "/v1/spaces")["spaces"][-1]["entries"] == 201

    def has_caught_up():
        states.update(m["state"] for n in swarm.nodes for m in n.json("GET", "/v1/spaces/app/members")["members"])
        return is_complete(slow)

    with Swarm() as swarm:
        node, states = start(swarm, None), set()
        for member in swarm.start(2) + swarm.start(1, env={**os.environ, "GHOSTNET_SET_LIMITS_DOWN": "2MB"}):
            member.json("POST", "/v1/spaces", {"ticket": node.json("POST", "/v1/spaces/app/tickets", {})["ticket"]})
        check(node.ask("PUT", "/v1/kv/app/first?wait=4", b"v")[0] < 300, "the members were not reached")
        slow = swarm.nodes[-1]
        for i in range(200):
            node.ask("PUT", f"/v1/kv/app/k{i}", bytes(60000))
        wait_for("the fast members", lambda: all(map(is_complete, swarm.nodes[:3])), 60)
        slow.json("GET", "/v1/spaces/app/members?ask=1")  # This request starts a sync with every member.
        wait_for("the backlog", has_caught_up, 60)
        copies = slow.json("GET", "/v1/node")["bytes_in"] / 12e6
        check(copies < 1.6 and states <= {"reached", "connecting"}, f"{copies:.1f} copies have arrived, and the members were {states}")
        return f"{copies:.2f} copies"


@extended
def a_program_may_fall_behind_by_the_budget_of_the_topics():
    with Swarm() as swarm:
        node = start(swarm, os.environ)
        feed, client, publisher = subscribe(node, "feed"), redis(node), redis(node)
        client.call("SUBSCRIBE feed")
        for _ in range(31):
            publisher.call(["PUBLISH", "feed", bytes(2**20)])
        check(count_messages(feed, 31) == 31 and all(client.read()[2] == bytes(2**20) for _ in range(31)), "a message is lost")


@extended
def large_redis_commands_take_turns():
    def echo(client):
        return client.call(["ECHO", bytes(3000000)]) == bytes(3000000)

    with limited_node() as node, concurrent.futures.ThreadPoolExecutor(12) as pool:
        check(all(pool.map(echo, [redis(node) for _ in range(12)])), "a reply is wrong")


if __name__ == "__main__":
    main(only_the_users_of_pending_writes_wait_for_the_disk, overlapping_pushes_send_each_write_once,
         large_writes_wait_for_the_disk_until_their_clients_leave, a_redis_loader_may_close_its_side_while_the_disk_stalls,
         a_queued_value_is_held_once, only_a_large_chunked_body_waits, slow_uploads_continue_while_no_request_is_blocked,
         large_writes_succeed_with_little_memory_and_survive_a_crash, a_single_redis_subscriber_may_exceed_a_small_budget,
         a_watch_from_cursor_0_reports_its_prefix_in_the_order_of_the_changes, a_batch_that_exceeds_a_short_log_blocks_no_reader,
         the_subscriber_that_is_furthest_behind_loses_first, a_program_may_fall_behind_by_the_budget_of_the_topics,
         a_new_neighbour_does_not_count_as_a_lost_message, writes_that_wait_for_an_absent_member_leave_the_budget,
         a_stalled_redis_subscriber_leaves_room_for_other_backlogs, a_slow_member_receives_a_backlog_from_one_member,
         large_requests_wait_until_trickling_uploads_are_disconnected, a_request_that_waits_for_the_budget_ends_with_its_client,
         subscribers_share_a_long_message_and_get_later_replies_after_it, a_node_that_stops_completes_the_message_that_it_is_sending,
         stalled_subscribers_lose_messages_or_their_connection, large_redis_commands_take_turns)
