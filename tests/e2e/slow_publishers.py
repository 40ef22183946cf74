"""A publisher on a slow link waits for its neighbour, and hands over its messages when it stops."""
import concurrent.futures
import json
import os
import pathlib
import re
import signal
import statistics
import subprocess
import threading
import time
from typing import Any

from kv_conflicts import make_team
from libbursts import each, request, subscription
from libredis import Client, serve, token_of
from libswarm import Swarm, check, extended, main, wait_for
from libws import WebSocket
from providers import WAIT, ghostnet


def limit(node: Any, *settings: str) -> None:
    for setting in settings:
        result = node.cli("limits", setting)
        check(result.returncode == 0, result.stderr)


def used_memory(node: Any) -> int:
    return next(item["used"] for item in node.json("GET", "/v1/limits")["limits"] if item["name"] == "memory")


def await_subscriber(node: Any) -> None:
    wait_for("the subscriber", lambda: json.loads(request(node, "POST", "/v1/topics/news", b"hello")[1])["neighbours"], 30)


def join(node: Any, owner: Any) -> Any:
    space = ghostnet.Client(node.dir).join_space(ghostnet.Client(owner.dir).space("app").ticket("write"))
    space.wait_synced()
    return space


def a_redis_burst_beyond_the_budget_loses_nothing() -> None:
    with Swarm() as swarm:
        a, b = serve(swarm), swarm.start(1)[0]
        publisher = Client(a.redis, "app", token_of(a))
        with join(b, a).subscribe("n*") as messages:
            wait_for("the subscriber", lambda: publisher.call("PUBLISH other x") == 1, 60)
            limit(a, "memory=16MiB", "up=3MB")
            for _ in range(12):
                check(publisher.pipeline(*[["PUBLISH", "news", bytes(15000)]] * 50) == [1] * 50, "a PUBLISH has failed")
            check(all(messages.next(WAIT).missed == 0 for _ in range(600)), "messages are lost")
        swarm.drain()


def a_redis_channel_without_remote_subscribers_does_not_wait_for_a_slow_member() -> None:
    """The member would need ten minutes for the messages."""
    with Swarm() as swarm:
        a, b = serve(swarm), swarm.start(1)[0]
        publisher, local = (Client(a.redis, "app", token_of(a)) for _ in range(2))
        local.call("SUBSCRIBE prices")
        with join(b, a).subscribe("news") as remote:
            wait_for("the subscriber", lambda: publisher.call("PUBLISH news first") == 1, 60)
            limit(a, "memory=16MiB", "up=25kB")
            for number in range(1000):
                text = f"{number:15000}".encode()
                publisher.call(["PUBLISH", "prices", text])
                check(local.read()[2] == text, f"message {number} is missing")
            limit(a, "up=0")
            publisher.call("PUBLISH news last")
            received = [remote.next(WAIT) for _ in range(2)]
            check([m.missed for m in received] == [0, 0] and received[1].number < 500, f"{received}")
        swarm.drain()


def a_rekey_loses_no_message_of_a_member_that_is_behind() -> None:
    with Swarm() as swarm:
        a, b = serve(swarm), swarm.start(1)[0]
        owner, lines = ghostnet.Client(a.dir).space("app"), [f"{number:8000}".encode() for number in range(200)]
        with join(b, a).subscribe("n*") as messages:
            wait_for("the subscriber", lambda: owner.publish("other", "") == 1, 60)
            limit(a, "up=500kB")
            for line in lines[:180]:
                owner.publish("news", line)
            check(a.cli("kv", "space", "rekey", "app", "--old-tickets", "--yes").returncode == 0, "the rekey has failed")
            for line in lines[180:]:
                owner.publish("news", line)
            for number, line in enumerate(lines):
                message = messages.next(WAIT)
                check((message.data, message.missed) == (line, 0), f"expected message {number}, got {message.data.strip()!r}")


@extended
def the_log_and_doctor_name_a_slow_neighbour_and_the_loss_of_its_redis_subscriber() -> None:
    def log_of(node: Any) -> str:
        return pathlib.Path(node.dir + ".log").read_text()

    def read_until_closed(client: Client) -> bytes:
        return bytes(client.input.read())

    with Swarm(["--redis", "127.0.0.1:0"]) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        publisher, subscriber = (Client(node.redis, space, token_of(node)) for node in (a, b))
        subscriber.call("SUBSCRIBE news")
        quiet, watcher = (Client(b.redis, space, token_of(b)) for _ in range(2))
        quiet.call("SUBSCRIBE weather")
        for command in "SUBSCRIBE __keyevent@0__:set", "PSUBSCRIBE __key*__:del":
            watcher.call(command)
        wait_for("the subscriber", lambda: publisher.call("PUBLISH news first") == 1, 60)
        limit(a, "memory=16MiB", "up=100kB")
        wait_for("the warning", lambda: publisher.pipeline(*[["PUBLISH", "news", bytes(15000)]] * 20) and "topics.neighbour.slow" in log_of(a), 60)
        for text in log_of(a), a.cli("doctor").stdout.decode():
            check(re.search(rf"topics\.neighbour\.slow.*\s+.*{b.id[:8]}|topics\.neighbour\.slow.*{b.id[:8]}", text), text)
        check("redis.messages.lost" not in log_of(b), "a loss is reported although the publisher has waited")
        b.process.send_signal(signal.SIGSTOP)
        limit(a, "up=0")
        for _ in range(20):
            publisher.pipeline(*[["PUBLISH", "news", bytes(15000)]] * 50)
        b.process.send_signal(signal.SIGCONT)
        wait_for("the loss", lambda: publisher.call("PUBLISH news last") >= 0 and "redis.messages.lost" in log_of(b), 150)
        check(b"first" in read_until_closed(subscriber), "the messages before the loss were not delivered")
        check(read_until_closed(quiet) == b"", "a subscriber has received a message of another channel")
        publisher.call("SET key value")
        check(watcher.read()[2] == b"key", "a subscriber of keyspace notifications was disconnected")


@extended
def a_publisher_reports_the_unsent_messages_that_it_has_evicted() -> None:
    with Swarm(["--redis", "127.0.0.1:0"]) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        publisher, subscriber = (Client(node.redis, space, token_of(node)) for node in (a, b))
        subscriber.call("SUBSCRIBE news")
        wait_for("the subscriber", lambda: publisher.call("PUBLISH news first") == 1, 60)
        limit(a, "memory=16MiB")
        command = [os.environ["GN_PROGRAM"], "--data-dir", a.dir, "publish", "--space", space, "--lines", "news"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as lines:
            assert lines.stdin
            os.write(lines.stdin.fileno(), b"before\n")
            while subscriber.read()[2] != b"before":
                continue
            b.process.send_signal(signal.SIGSTOP)
            for _ in range(20):
                publisher.pipeline(*[["PUBLISH", "news", bytes(15000)]] * 50)
            b.process.send_signal(signal.SIGCONT)
            errors = lines.communicate(b"after\n", 60)[1]
        check(lines.returncode == 1 and b"unsent messages" in errors, errors)
        evicted = json.loads(request(a, "POST", f"/v1/spaces/{space}/topics/news", b"last")[1])["evicted"]
        check(evicted > 0 and f"ghostnet_topic_evicted_total {evicted}\n".encode() in request(a, "GET", "/metrics")[1], evicted)
        check(ghostnet.Client(a.dir).status().messages_evicted == evicted, "the status does not report the loss")
        check("topics.evicted" in pathlib.Path(a.dir + ".log").read_text(), "the log does not report the loss")
        check(a.cli("publish", "--space", space, "--lines", "news", stdin=b"a\nb\n").returncode == 0, "an earlier loss fails a later command")


@extended
def a_slow_subscriber_of_a_space_loses_nothing_beside_a_fast_one() -> None:
    """The burst outlasts the 10 s for which a publisher waits for one neighbour, and then exceeds the budget."""
    with Swarm() as swarm:
        nodes, space = make_team(swarm, ["write", "write"])
        with ghostnet.Client(nodes[2].dir).space(space).subscribe("news") as messages:
            wait_for("the subscriber", lambda: ghostnet.Client(nodes[0].dir).space(space).publish("news", "first"), 60)
            for node in nodes:
                limit(node, "memory=16MiB")
            limit(nodes[2], "down=400kB")
            limit(nodes[0], "up=8MB")  # The budget is a sixth of the default, and must last until a request arrives.
            lines = pathlib.Path(swarm.dir, "lines")
            lines.write_bytes((b"x" * 15000 + b"\n") * 1000)
            command = [os.environ["GN_PROGRAM"], "--data-dir", nodes[0].dir, "publish", "--space", space, "--lines", "news"]
            with lines.open() as stdin, subprocess.Popen(command, stdin=stdin) as publisher:
                received = 0
                while received < 1000:
                    message = messages.next(WAIT)
                    check(message.missed == 0, f"{message.missed} messages are lost")
                    received += len(message.data) == 15000
                check(publisher.wait() == 0, "publish has failed")


def a_websocket_waits_instead_of_refusing() -> None:
    with Swarm() as swarm:
        subscriber, publisher = swarm.start(2)
        texts = [f"{number:16000}" for number in range(120)]
        with subscription(subscriber, "news") as heard:
            await_subscriber(publisher)
            limit(publisher, "memory=16MiB", "up=1MB")
            socket = WebSocket(int(publisher.api.rpartition(":")[2]), "/v1/topics/news", fields={"Authorization": f"Bearer {token_of(publisher)}"})
            threading.Thread(target=lambda: [socket.send(text) for text in [*texts, "x" * 20000]], daemon=True).start()
            while (event := json.loads(socket.recv()))["type"] != "refused":
                continue
            check(event["data"].get("number") == 121 and "16 KiB" in event["data"]["detail"], event)
            wait_for("every message", lambda: heard[-120:] == texts, 30)
            socket.sock.close()
        swarm.drain()


def publish_and_stop(lines: int, exit_code: int) -> None:
    with Swarm() as swarm:
        subscriber, publisher = swarm.start(2)
        with subscription(subscriber, "news") as heard:
            await_subscriber(publisher)
            limit(publisher, "up=100kB")
            for _ in range(lines // 50):
                ghostnet.Client(publisher.dir).publish_lines("news", (b"x" * 1000 + b"\n") * 50)
            result = publisher.cli("stop")
            check(result.returncode == exit_code, result)
            publisher.wait_end()
            unsent = int(re.findall(rb"acknowledged (\d+)", result.stderr)[0]) if exit_code else 0
            # The last frame that has arrived may not have been acknowledged yet. It has at most 64 messages.
            wait_for("the other messages", lambda: lines <= heard.count("x" * 1000) + unsent <= lines + 64, 30)


def a_stop_lasts_until_the_messages_are_sent() -> None:
    publish_and_stop(600, 0)


@extended
def a_stop_that_runs_out_of_time_counts_the_unsent_messages() -> None:
    publish_and_stop(3500, 1)


@extended
def publish_and_stop_count_exactly_the_lines_that_no_neighbour_has() -> None:
    with Swarm() as swarm:
        subscriber, publisher = swarm.start(2)
        with subscription(subscriber, "news"):
            await_subscriber(publisher)
            check(publisher.cli("publish", "news", "--lines", stdin=b"a\nb\n").returncode == 0, "publish has failed")
            subscriber.process.send_signal(signal.SIGSTOP)
            try:
                result = publisher.cli("publish", "news", "--lines", stdin=b"x\n" * 7)
                check(result.returncode == 1 and b"the last 7 messages" in result.stderr, result)
                result = publisher.cli("stop")
                publisher.wait_end()
                check(result.returncode == 1 and b"acknowledged 7 of" in result.stderr, result)
            finally:
                subscriber.process.send_signal(signal.SIGCONT)


def start_burst(node: Any, count: int, *arguments: str) -> subprocess.Popen[bytes]:
    lines = pathlib.Path(node.dir + ".lines")
    lines.write_text("".join(f"{number:15000}\n" for number in range(count)))
    with lines.open() as stdin:
        return subprocess.Popen([os.environ["GN_PROGRAM"], "--data-dir", node.dir, "publish", "-q", "--lines", "news", *arguments], stdin=stdin)


def a_program_that_keeps_reading_slows_the_publisher_and_loses_nothing() -> None:
    """The burst has three times the size of the subscriber's queue."""
    with Swarm() as swarm:
        subscriber, publisher = swarm.start(2)
        limit(subscriber, "memory=24MiB")
        with ghostnet.Client(subscriber.dir).subscribe("news") as messages:
            wait_for("the neighbour", lambda: ghostnet.Client(publisher.dir).publish("news", "hello"), 30)
            with start_burst(publisher, 1600) as burst:
                texts = (m.data for m in iter(lambda: messages.next(WAIT), None) if m.data != b"hello")
                for number in range(1600):
                    check(int(next(texts)) == number, f"message {number} is missing")
                    time.sleep(0.003 if number < 800 else 0)
            check(burst.returncode == 0, "publish has failed")


@extended
def a_crawling_redis_subscriber_loses_nothing_and_delays_no_write_held_key_or_lock() -> None:
    with Swarm(["--redis", "127.0.0.1:0"]) as swarm:
        nodes, space = make_team(swarm, ["write", "write"])
        spaces = [ghostnet.Client(node.dir).space(space) for node in nodes]
        wait_for("the voters", lambda: nodes[0].cli("kv", "space", "voters", space, "self", nodes[1].id, nodes[2].id).returncode == 0, 30)
        subscriber = Client(nodes[2].redis, space, token_of(nodes[2]))
        subscriber.call("SUBSCRIBE news")
        wait_for("the subscriber", lambda: spaces[0].publish("news", "hello"), 60)
        limit(nodes[2], "memory=48MiB")
        texts = (m[2] for m in iter(subscriber.read, None) if m[2] != b"hello")
        has_written = threading.Event()

        def crawl() -> None:
            for number in range(3000):
                check(int(next(texts)) == number, f"message {number} is missing")
                has_written.wait(0.1)

        with start_burst(nodes[0], 3000, "--space", space) as burst, concurrent.futures.ThreadPoolExecutor(1) as pool:
            reader = pool.submit(crawl)
            try:
                wait_for("the publisher to wait", lambda: "topics.neighbour.slow" in nodes[0].tail(), 60)
                spaces[0].put("key", "1")
                with spaces[0].hold("held", "1"), spaces[0].lock("job"):
                    # The subscriber needs 13 s for the messages that wait in its node.
                    wait_for("the keys", lambda: all({"key", "held"} <= {k.key for k in s.keys()} for s in spaces), 8)
                check(burst.poll() is None, "the subscriber has not slowed the publisher")
            finally:
                has_written.set()
            reader.result()
        check(burst.returncode == 0, "publish has failed")


@extended
def a_stop_during_an_outage_counts_the_undelivered_messages() -> None:
    with Swarm() as swarm:
        subscriber, publisher = swarm.start(3)[1:]
        with subscription(subscriber, "news"):
            await_subscriber(publisher)
            check(publisher.cli("publish", "news", "--lines", stdin=b"a\n").returncode == 0, "the subscriber has not acknowledged the messages")
        subscriber.kill()
        wait_for("the outage", lambda: not publisher.json("GET", "/v1/topics")["topics"][0]["neighbours"], 90)
        check(publisher.cli("publish", "news", "lost").returncode == 0, "publish has failed")
        result = publisher.cli("stop")
        publisher.wait_end()
        check(result.returncode == 0 and b"1 of the node's published messages" in result.stderr, result)


@extended
def simultaneous_long_messages_arrive_if_the_budget_holds_them() -> None:
    with Swarm() as swarm:
        owner, nodes = serve(swarm, large_values=True), swarm.start(7)
        spaces = [join(node, owner) for node in nodes]
        with ghostnet.Client(owner.dir).space("app").subscribe("n*") as messages:
            wait_for("the subscriber", lambda: all(space.publish("other", "") for space in spaces), 60)
            for node in [owner, *nodes]:
                limit(node, "memory=32MiB", "up=1MB")
            each(lambda space: space.publish("news", bytes(10**6)), spaces, 7)
            check(all(len(messages.next(60).data) == 10**6 for _ in spaces), "a message has changed")


def an_incomplete_long_message_displaces_cached_messages() -> None:
    with Swarm() as swarm:
        owner, member = serve(swarm, large_values=True), swarm.start(1)[0]
        space = join(member, owner)
        with ghostnet.Client(owner.dir).space("app").subscribe("n*") as messages:
            wait_for("the subscriber", lambda: space.publish("other", ""), 60)
            limit(owner, "memory=24MiB")
            check(owner.cli("publish", "filler", "--lines", stdin=(b"x" * 16000 + b"\n") * 520).returncode == 0, "publish has failed")
            limit(member, "up=500kB")
            used = [used_memory(owner)]
            space.publish("news", bytes(2**20))
            reader = threading.Thread(target=messages.next, args=(60,), daemon=True)
            reader.start()
            while reader.is_alive():
                used.append(used_memory(owner))
                reader.join(0.1)
            check(statistics.median_low(used) < used[0] + 700_000, used)


if __name__ == "__main__":
    os.environ["GHOSTNET_SET_LIMITS_MEMORY"] = "256MiB"  # A running node can only change an existing limit.
    main(a_rekey_loses_no_message_of_a_member_that_is_behind, publish_and_stop_count_exactly_the_lines_that_no_neighbour_has,
         a_program_that_keeps_reading_slows_the_publisher_and_loses_nothing,
         a_crawling_redis_subscriber_loses_nothing_and_delays_no_write_held_key_or_lock,
         a_redis_burst_beyond_the_budget_loses_nothing, a_websocket_waits_instead_of_refusing, a_stop_lasts_until_the_messages_are_sent,
         a_stop_that_runs_out_of_time_counts_the_unsent_messages, simultaneous_long_messages_arrive_if_the_budget_holds_them,
         an_incomplete_long_message_displaces_cached_messages, a_redis_channel_without_remote_subscribers_does_not_wait_for_a_slow_member,
         the_log_and_doctor_name_a_slow_neighbour_and_the_loss_of_its_redis_subscriber, a_stop_during_an_outage_counts_the_undelivered_messages,
         a_publisher_reports_the_unsent_messages_that_it_has_evicted, a_slow_subscriber_of_a_space_loses_nothing_beside_a_fast_one)
