"""watch.py - what a running node takes for a change of its network, and what not."""
import time

from libdays import ip, movable_clock, run_due_timers, start_inside, two_namespaces
from libswarm import Node, Swarm, check, main, wait_for


def changes(node):
    return open(node.dir + ".log", errors="replace").read().count("net.changed")


def an_ipv6_address_that_lasts_longer_is_no_other_network():
    with two_namespaces() as ends, Swarm() as swarm:
        if not ends:
            return "SKIPPED: network namespaces need root"
        space, device = ends[0]
        lasting = ["-n", space, "addr", "replace", "2001:db8::1/64", "dev", device, "nodad", "preferred_lft"]
        ip(*lasting, "1000", "valid_lft", "2000")
        node = start_inside(swarm, space, 0, "--listen", "[::]:0")
        before = changes(node)
        for seconds in range(1001, 1004):  # as a router's advertisements do, every few minutes
            ip(*lasting, str(seconds), "valid_lft", "2000")
            time.sleep(0.7)  # a change is told half a second after the last message
        check(changes(node) == before, "an address that lasts longer counts as a change")
        ip("-n", space, "addr", "add", "2001:db8::2/64", "dev", device, "nodad")
        wait_for("a new address in the log", lambda: changes(node) > before)
        node.json("POST", "/v1/node/stop")
        node.wait_end()


def a_machine_that_slept_takes_its_network_for_another_one():
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir, "CLOCK_BOOTTIME")
        if not env:
            return f"SKIPPED: {move}"
        node = Node(swarm, 0, env=env).start().wait_ready()
        move(3600)
        wait_for("the sleep in the log", lambda: changes(node) == 1, 10)
        for elapsed in range(1, 8):
            move(3605, elapsed)  # as long as the processor was busy
            run_due_timers(node)
        check(changes(node) == 1, "it woke up twice")


if __name__ == "__main__":
    main(an_ipv6_address_that_lasts_longer_is_no_other_network, a_machine_that_slept_takes_its_network_for_another_one)
