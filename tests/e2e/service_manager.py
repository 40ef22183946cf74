"""A node tells its service manager that it is alive, also during restarts and while it checks a database on a slow disk."""
import contextlib
import os
import pathlib
import socket

from libdays import SLOW_DISK, preloaded
from libswarm import PATIENCE, Node, Swarm, check, extended, main

EXTENSION = "EXTEND_TIMEOUT_USEC=60000000"


@contextlib.contextmanager
def managed(node, env):
    """Starts the node with an hour's watchdog, so that no periodic message arrives. Yields the manager's socket."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(node.dir + ".notify")
        node.env = {**env, "NOTIFY_SOCKET": node.dir + ".notify", "WATCHDOG_USEC": "3600000000"}
        node.start()
        yield manager


def receive_until(manager, last):
    manager.settimeout(20 * PATIENCE)
    messages = [manager.recv(200).decode()]
    while messages[-1] != last:
        messages.append(manager.recv(200).decode())
    return messages


def is_silent(manager, seconds):
    manager.settimeout(seconds)
    try:
        return not manager.recv(200)
    except TimeoutError:
        return True


def a_restart_resets_the_watchdog_before_and_after_the_checks():
    with Swarm() as swarm, managed(node := Node(swarm, 0), os.environ) as manager:
        node.wait_ready()
        receive_until(manager, "WATCHDOG=1")
        for _ in range(2):
            node.json("POST", "/v1/node/restart", expect=(200, 202, 204))
            node.wait_ready()
            for _ in range(2):
                receive_until(manager, "WATCHDOG=1")


@extended
def a_start_gets_more_time_only_while_the_check_makes_progress():
    with Swarm() as swarm:
        env, why = preloaded(swarm.dir, SLOW_DISK)
        if not env or not os.path.exists("/proc/thread-self/io"):
            return f"SKIPPED: {why or 'the system has no I/O counters'}"
        node = swarm.start(1)[0]
        node.stop()
        slow, stuck = pathlib.Path(swarm.dir, "slow"), pathlib.Path(swarm.dir, "stuck")
        slow.touch()
        with managed(node, {**env, "GN_DISK_FLAGS": swarm.dir}) as manager:
            for _ in range(2):
                check(receive_until(manager, EXTENSION) == [EXTENSION], "the node is ready before the end of its check")
            stuck.touch()
            check(any(is_silent(manager, 3) for _ in range(4)), "a start that hangs still gets more time")
            stuck.unlink()
            receive_until(manager, EXTENSION)
            slow.unlink()
            receive_until(manager, "READY=1")
            node.wait_ready()
            node.put(b"a write of the running node")
            check(any(is_silent(manager, 2) for _ in range(2)), "the running node still asks for more time")
        return None


main(a_restart_resets_the_watchdog_before_and_after_the_checks, a_start_gets_more_time_only_while_the_check_makes_progress)
