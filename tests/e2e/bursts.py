"""Bursts of puts and of topic messages lose nothing. `./dev bursts` runs the first two tests with 100 nodes."""
import signal
import threading

from libbursts import each, publish_burst, put_burst, request, start_swarm, subscription
from libswarm import Swarm, check, extended, main, wait_for


@extended
def no_value_of_a_burst_is_lost_although_nodes_crash_and_the_writer_stops():
    return put_burst(20, 400, 256)


@extended
def no_message_is_lost_when_a_fleet_publishes_at_the_same_moment():
    return publish_burst(20, 2)


def a_stopping_node_hands_over_the_values_that_only_it_has():
    with Swarm() as swarm:
        *others, writer = start_swarm(swarm, 3)
        for node in others:
            node.kill()
        stored = writer.put(b"value")
        check(stored["replicas"] == 1, f"{stored}")
        writer.process.send_signal(signal.SIGSTOP)  # The writer must not retry before it is told to stop.
        for node in others:
            node.options += ["--listen", node.listen]
            node.start()
        others[0].wait_ready()
        writer.process.send_signal(signal.SIGTERM)
        writer.process.send_signal(signal.SIGCONT)
        writer.wait_end()
        check(others[0].get(stored["key"]) == b"value", "the value was not handed over")


def pause(nodes, seconds):
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    timer = threading.Timer(seconds, lambda: [node.process.send_signal(signal.SIGCONT) for node in nodes])
    timer.start()
    return timer


def a_put_waits_for_peers_that_are_slow():
    with Swarm() as swarm:
        *others, writer = start_swarm(swarm, 5)
        for number in range(20):
            writer.put(b"%d" % number)
        timer = pause(others, 2)
        stored = writer.put(b"value")
        timer.join()
        check(stored["replicas"] >= 3, f"{stored}")


def a_stopping_publisher_delivers_its_queue_or_logs_the_loss():
    with Swarm() as swarm:
        subscriber, publisher, unlucky = start_swarm(swarm, 3)
        with subscription(subscriber, "news") as heard:
            for node in publisher, unlucky:
                wait_for("a neighbour", lambda: b'"neighbours":0' not in request(node, "POST", "/v1/topics/news", b"hello")[1], 30)
            unlucky.process.send_signal(signal.SIGSTOP)
            timer = pause([subscriber], 0.5)
            each(lambda i: request(publisher, "POST", "/v1/topics/news", b"x" * 8000), range(20), 4)
            publisher.stop()
            timer.join()
            wait_for("every message", lambda: heard.count("x" * 8000) == 20)
            subscriber.process.send_signal(signal.SIGSTOP)
            unlucky.process.send_signal(signal.SIGCONT)
            request(unlucky, "POST", "/v1/topics/news", b"lost")
            unlucky.stop()
            subscriber.process.send_signal(signal.SIGCONT)
            with open(unlucky.dir + ".log") as log:
                check("topics.flush.incomplete" in log.read(), "the loss was not logged")


if __name__ == "__main__":
    main(a_put_waits_for_peers_that_are_slow, a_stopping_publisher_delivers_its_queue_or_logs_the_loss,
         no_value_of_a_burst_is_lost_although_nodes_crash_and_the_writer_stops,
         no_message_is_lost_when_a_fleet_publishes_at_the_same_moment, a_stopping_node_hands_over_the_values_that_only_it_has)
