"""Bursts of puts and of topic messages lose nothing. `./dev bursts` runs the first two tests with 100 nodes."""
import signal

from libbursts import publish_burst, put_burst, start_swarm
from libswarm import Swarm, check, main


def no_value_of_a_burst_is_lost_although_nodes_crash_and_the_writer_stops():
    return put_burst(20, 400, 256)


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


if __name__ == "__main__":
    main(no_value_of_a_burst_is_lost_although_nodes_crash_and_the_writer_stops,
         no_message_is_lost_when_a_fleet_publishes_at_the_same_moment, a_stopping_node_hands_over_the_values_that_only_it_has)
