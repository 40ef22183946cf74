"""An accepted message is delivered or counted as missed, also in a burst and after every subscriber has moved."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import threading
import time

from libswarm import PROGRAM, SANITIZED, Swarm, check, extended, main, wait_for
from providers import WAIT, ghostnet


@contextlib.contextmanager
def subscription(node, output=subprocess.DEVNULL, errors=subprocess.DEVNULL):
    command = [PROGRAM, "--data-dir", node.dir, "--json", "subscribe", "news"]
    process = subprocess.Popen(command, stdout=output, stderr=errors)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def topic(node):
    return (node.json("GET", "/v1/topics")["topics"] or [{"neighbours": [], "delivered": 0}])[0]


def post(node, body):
    status, _, answer = node.ask("POST", "/v1/topics/news", body, {"Content-Type": "application/octet-stream"})
    check(status == 200, f"{status} {answer!r}")
    return json.loads(answer)["neighbours"]


def lines_arrive_unchanged_and_in_order_up_to_the_first_failure():
    lines = [b"%d" % number for number in range(5000)] + [b"", b'"text":"\\', b"\x01\t\x7f", "\u202e".encode(), b"\xff", b"x" * 16384]
    with Swarm() as swarm:
        publisher, subscriber = swarm.start(2)
        path = pathlib.Path(swarm.dir, "output")
        with path.open("w") as output, subscription(subscriber, output):
            wait_for("a neighbour", lambda: post(publisher, b"first"), 20)
            result = publisher.cli("--json", "publish", "news", "--lines", stdin=b"\r\n".join([*lines, b"x" * 16385, b"never", b""]))
            check(result.returncode == 6 and b"16 KiB" in result.stderr and result.stdout.count(b"\n") == len(lines), result.stderr)
            post(publisher, b"last")
            wait_for("every message", lambda: b'"last"}\n' in path.read_bytes(), 30)
        messages = [json.loads(line) for line in path.read_text("ascii").splitlines()][-len(lines) - 1:-1]
        check([m["text"].encode() if "text" in m else bytes.fromhex(m["hex"]) for m in messages] == lines, "the lines have changed")
        check(len({m["id"] for m in messages}) == len(lines), "the ids are not unique")


@extended
def a_slow_reader_finds_its_losses_in_missed():
    with Swarm() as swarm:
        publisher, subscriber = swarm.start(2, env={**os.environ, "GHOSTNET_SET_LIMITS_MEMORY": "48MiB"})  # Unread messages get 16 MiB.
        with subscription(subscriber, subprocess.PIPE) as reader:
            wait_for("a neighbour", lambda: post(publisher, b"first"), 20)
            for _ in range(1200):
                post(publisher, b"x" * 16000)
            wait_for("the node to receive them", lambda: topic(subscriber)["delivered"] > 1200)
            lines = []
            threading.Thread(target=lambda: [lines.append(json.loads(line)) for line in reader.stdout], daemon=True).start()
            wait_for("1,200 messages to be printed or counted",
                     lambda: sum(line["missed"] + line.get("text", "").startswith("x") for line in lines) == 1200, 30)
            check(any(line["missed"] for line in lines), "nothing was dropped, so the test shows nothing")
            check(sum("text" not in line for line in lines) <= 3, "consecutive losses were reported separately")
            kept = [line["number"] for line in lines if line.get("text", "").startswith("x")]
            check(len(kept) >= 500, f"the node has buffered only {len(kept)} messages, which is less than 8 MiB")
            check(kept[-500:] == list(range(kept[-1] - 499, kept[-1] + 1)), "the buffered messages are not in order")


def subscribers_find_each_other_after_all_of_them_have_moved():
    def meet_and_crash(nodes):
        with contextlib.ExitStack() as stack:
            for node in nodes:
                stack.enter_context(subscription(node))
            wait_for("the subscribers to meet", lambda: all(len(topic(node)["neighbours"]) == 2 for node in nodes), 30)
            for node in nodes:
                node.kill()

    with Swarm() as swarm:
        moving = swarm.start(4)[1:]
        meet_and_crash(moving)
        for i, node in enumerate(moving):
            node.options += ["--listen", f"127.0.0.{10 + i}:0"]
            node.start()
        meet_and_crash([node.wait_ready() for node in moving])


@extended
def a_subscriber_is_warned_after_its_node_was_suspended():
    with Swarm() as swarm:
        publisher, subscriber = swarm.start(2)
        log = pathlib.Path(swarm.dir, "warnings")
        with log.open("w") as errors, subscription(subscriber, errors=errors):
            wait_for("a neighbour", lambda: post(publisher, b"first"), 20)
            wait_for("the subscriber's end of the link", lambda: topic(subscriber)["neighbours"], 20)
            subscriber.process.send_signal(signal.SIGSTOP)
            try:
                wait_for("the publisher to give up", lambda: post(publisher, b"x") == 0, 60)
                publisher.stop()
            finally:
                subscriber.process.send_signal(signal.SIGCONT)
            wait_for("the warning", lambda: "messages may be lost" in log.read_text(), 90)


def publish_prints_the_complete_name_of_a_topic_without_members():
    with Swarm() as swarm:
        name = "n" * 254 + "e"
        check(name.encode() in swarm.start(1)[0].cli("publish", name, "x").stderr, "the name was truncated")


def a_publisher_that_stops_reaches_a_subscriber_that_its_search_has_missed():
    with Swarm() as swarm:
        _, subscriber, publisher = swarm.start(3)
        wait_for("the peers", lambda: publisher.json("GET", "/v1/node")["peers"] == 2)
        check(post(publisher, b"early") == 0, "the topic has a member")
        publisher.process.send_signal(signal.SIGTERM)
        with subscription(subscriber):
            wait_for("the message", lambda: topic(subscriber)["delivered"] == 1)


def a_first_message_counts_a_subscriber_that_starts_at_the_same_moment():
    with Swarm() as swarm, concurrent.futures.ThreadPoolExecutor(1) as pool:
        _, subscriber, publisher = swarm.start(3)
        wait_for("the peers", lambda: publisher.json("GET", "/v1/node")["peers"] == 2)
        for name in "abc":
            count = pool.submit(ghostnet.Client(publisher.dir).publish, name, "first")
            time.sleep(0.05)  # The publisher's first search ends before the subscriber is listed.
            with ghostnet.Client(subscriber.dir).subscribe(name) as messages:
                check(messages.next(WAIT).data == b"first", "the message is missing")
                if count.result() == 1:
                    return
        check(False, "no message has counted the subscriber that received it")


if __name__ == "__main__":
    slow = () if SANITIZED else (subscribers_find_each_other_after_all_of_them_have_moved,)
    main(*slow, lines_arrive_unchanged_and_in_order_up_to_the_first_failure, a_subscriber_is_warned_after_its_node_was_suspended,
         a_slow_reader_finds_its_losses_in_missed, publish_prints_the_complete_name_of_a_topic_without_members,
         a_publisher_that_stops_reaches_a_subscriber_that_its_search_has_missed, a_first_message_counts_a_subscriber_that_starts_at_the_same_moment)
