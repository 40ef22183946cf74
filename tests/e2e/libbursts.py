"""libbursts.py - bursts of puts and of topic messages in a real swarm on loopback.

`./dev bursts` runs this file at full size, and bursts.py runs a small version. Each of the two parts ends after --limit seconds.
"""
import argparse
import contextlib
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from libswarm import PATIENCE, PROGRAM, Failure, Swarm, Unix, check, wait_for


def request(node, method, target, body=None):
    """Returns (status, bytes). Unlike Node.ask, several threads may call this function at the same time."""
    with contextlib.closing(Unix(os.path.join(node.dir, "api.sock"), 60 * PATIENCE)) as api:
        api.sock = connect(api.path)
        api.request(method, target, body, {"Content-Type": "application/octet-stream"})
        response = api.getresponse()
        return response.status, response.read()


def connect(path):
    """Connects without a timeout, because only a blocking connect waits while a Unix socket's backlog is full."""
    api = Unix(path, None)
    api.connect()
    api.sock.settimeout(60 * PATIENCE)
    return api.sock


def each(function, items, width):
    pool = ThreadPoolExecutor(width)
    try:
        return list(pool.map(function, items))
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


@contextlib.contextmanager
def subscription(node, topic, read=True):
    """Yields the list to which the texts of the messages are appended. Without `read`, nothing reads the messages."""
    heard = []
    command = [PROGRAM, "--data-dir", node.dir, "--json", "subscribe", topic]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def collect():
        for line in process.stdout:
            heard.append(json.loads(line).get("text"))
    if read:
        threading.Thread(target=collect, daemon=True).start()
    try:
        wait_for("the subscription", lambda: any(t["name"] == topic for t in node.json("GET", "/v1/topics")["topics"]), 30)
        yield heard
    finally:
        process.kill()
        process.wait()


class BurstSwarm(Swarm):
    # Each node has its own session, as with `swarm up`. Linux otherwise gives all nodes together the CPU share of one process.
    own_sessions = True

    def __exit__(self, *error):
        signal.alarm(0)  # The time limit must not interrupt the removal of the nodes.
        for node in self.made:
            node.process.kill()
        super().__exit__(*error)


def start_swarm(swarm, count):
    while len(swarm.nodes) < count:
        swarm.start(min(10, count - len(swarm.nodes)), ["--no-mdns", "--no-portmap"])
    wanted = min(count - 1, 12)
    wait_for("the nodes to know each other", lambda: all(n.json("GET", "/v1/node")["peers"] >= wanted for n in swarm.nodes), 90)
    return swarm.nodes


def put_burst(node_count, puts, width):
    """Crashes 30% of the nodes during a burst of puts, stops the writer, and reads every acknowledged value back."""
    with BurstSwarm() as swarm:
        *others, writer = start_swarm(swarm, node_count)
        victims = random.sample(others, node_count * 3 // 10)
        crashes = {puts // 10 + i * (puts // 2) // len(victims): victim for i, victim in enumerate(victims)}

        def put(number):
            if number in crashes:
                crashes[number].kill()
            status, body = request(writer, "POST", "/v1/records", b"value %d" % number)
            return (number, json.loads(body)) if status == 201 else None
        began = time.monotonic()
        stored = [result for result in each(put, range(puts), width) if result]
        took = time.monotonic() - began
        writer.stop()
        readers = swarm.running
        lost = sum(each(lambda s: request(readers[s[0] % len(readers)], "GET", f"/v1/records/{s[1]['key']}")
                        != (200, b"value %d" % s[0]), stored, 32))
        result = (f"{len(stored)} of {puts} puts acknowledged in {took:.1f} s with at least "
                  f"{min((s[1]['replicas'] for s in stored), default=0)} copies, {len(victims)} nodes crashed, {lost} values lost")
        check(len(stored) == puts and lost == 0, result)
        return result


def publish_burst(publisher_count, subscriber_count):
    """Lets nodes that have not subscribed publish at the same moment, and checks that every subscriber gets every message."""
    with BurstSwarm() as swarm, contextlib.ExitStack() as stack:
        nodes = start_swarm(swarm, publisher_count + subscriber_count)
        subscribers, publishers = nodes[:subscriber_count], nodes[subscriber_count:]
        heard = [stack.enter_context(subscription(node, "reports")) for node in subscribers]
        topic = subscribers[0].json("GET", "/v1/topics")["topics"][0]["id"]
        wait_for("the subscribers to be listed", lambda: len(publishers[0].json(
            "POST", "/v1/dht/find", {"target": topic, "want": "public-providers"})["providers"]) == subscriber_count, 30)
        together = threading.Barrier(publisher_count)

        def publish(node):
            together.wait()
            return request(node, "POST", "/v1/topics/reports", node.id.encode())[0]
        began = time.monotonic()
        statuses = each(publish, publishers, publisher_count)
        check(set(statuses) == {200}, f"publish returned {set(statuses)}")
        sent = {node.id for node in publishers}
        with contextlib.suppress(Failure):
            wait_for("every message", lambda: all(sent <= set(texts) for texts in heard), 45)
        lost = sum(len(sent - set(texts)) for texts in heard)
        result = (f"{publisher_count} publishers and {subscriber_count} subscribers, {lost} messages lost "
                  f"after {time.monotonic() - began:.1f} s")
        check(lost == 0 and all(len(texts) == len(sent) for texts in heard), result)
        return result


def publish_to_stalled_subscriber():
    """Checks that a message arrives although its subscriber is stalled for longer than a publisher stays in a topic."""
    with BurstSwarm() as swarm:
        subscriber, publisher, *_ = start_swarm(swarm, 4)
        with subscription(subscriber, "reports") as heard:
            topic = subscriber.json("GET", "/v1/topics")["topics"][0]["id"]
            wait_for("the subscriber to be listed", lambda: publisher.json(
                "POST", "/v1/dht/find", {"target": topic, "want": "public-providers"})["providers"], 30)
            subscriber.process.send_signal(signal.SIGSTOP)
            check(request(publisher, "POST", "/v1/topics/reports", b"report")[0] == 200, "publish failed")
            time.sleep(65)
            subscriber.process.send_signal(signal.SIGCONT)
            began = time.monotonic()
            wait_for("the message", lambda: heard == ["report"], 120)
            return f"the message arrived {time.monotonic() - began:.1f} s after the stall"


def give_up(*_):
    raise Failure("the run was terminated, or its time limit has passed")


def run():
    parser = argparse.ArgumentParser(prog="./dev bursts", description=__doc__.splitlines()[0].partition(" - ")[2])
    parser.add_argument("--nodes", type=int, default=100, choices=range(10, 301), metavar="10..300")
    parser.add_argument("--puts", type=int, default=10000, choices=range(200, 60001), metavar="200..60000")
    parser.add_argument("--width", type=int, default=256, choices=range(1, 1025), metavar="1..1024", help="concurrent puts")
    parser.add_argument("--limit", type=int, default=900, choices=range(1, 7201), metavar="SECONDS")
    options = parser.parse_args()
    signal.signal(signal.SIGALRM, give_up)
    signal.signal(signal.SIGTERM, give_up)
    try:
        signal.alarm(options.limit)
        print("ok   puts:", put_burst(options.nodes, options.puts, options.width), flush=True)
        signal.alarm(options.limit)
        print("ok   topics:", publish_burst(options.nodes, 3), flush=True)
        signal.alarm(options.limit)
        print("ok   stall:", publish_to_stalled_subscriber(), flush=True)
    except (Failure, OSError) as failure:
        sys.exit(f"FAIL {failure}")


if __name__ == "__main__":
    run()
