"""A rollout stalls or warns when it would lose values. The nodes listen beyond loopback, in a network namespace of their own."""
import contextlib
import os
import resource
import subprocess

from libdays import preloaded
from libnames import MANY_ADDRESSES
from libswarm import Node, Swarm, check, extended, main, run, wait_for

NO_NAMESPACES = "SKIPPED: network namespaces are not available"


@contextlib.contextmanager
def private_lan():
    """Yields a launcher for a network namespace that has all addresses of 10.9.0.0/24, or None if that is not possible."""
    script = "ip link set lo up && ip addr add 10.9.0.1/24 dev lo && echo up && exec cat"
    with subprocess.Popen(["unshare", "-rn", "sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as owner:
        enter = ["nsenter", "-t", str(owner.pid), "-U", "-n", "--preserve-credentials"]
        yield (lambda *command, **more: subprocess.Popen([*enter, *command], **more)) if owner.stdout.readline() else None


def server(swarm, launcher, number, *options, env=None):
    listen = ["--listen", f"10.9.0.{number}:4747", "--mode", "server", "--no-mdns", "--no-portmap"]
    return Node(swarm, number, [*listen, *options], env, launcher).start().wait_ready()


def is_ready(node):
    return node.ask("GET", "/readyz")[0] == 200


@extended
def a_full_server_that_stops_reports_the_values_that_no_other_server_accepts():
    with private_lan() as launcher, Swarm() as swarm:
        if not launcher:
            return NO_NAMESPACES
        larger, _, writer = (server(swarm, launcher, number, "--bootstrap=10.9.0.1:4747", env=dict(os.environ, GHOSTNET_SET_DHT_STORE_MAX=size))
                             for number, size in ((1, "2MiB"), (2, "1MiB"), (3, "1MiB")))
        wait_for("all peers", lambda: all(len(node.json("GET", "/v1/peers")["peers"]) == 2 for node in swarm.made), 30)
        for number in range(40):
            writer.ask("POST", "/v1/records", b"%60000d" % number, {"Content-Type": "application/octet-stream"})
        writer.kill()
        larger.stop(30)
        with open(larger.dir + ".log") as log:
            check("kad.handover.failed" in log.read(), "the last holder of some values stopped without a warning")


def servers_with_a_wrong_key_are_not_ready_although_they_have_values():
    with private_lan() as launcher, Swarm() as swarm:
        env, why = preloaded(swarm.dir, MANY_ADDRESSES.replace("127.0.0.", "10.9.0."))
        if not launcher or not env:
            return f"SKIPPED: {why}" if launcher else NO_NAMESPACES

        def start_pair(key, addresses, numbers):
            path = os.path.join(swarm.dir, key)
            check(run("network", "new-key", path).returncode == 0, "no key was created")
            return [server(swarm, launcher, number, "--network-key", path, f"--bootstrap=pool{addresses}.example:4747", env=env) for number in numbers]

        pair = start_pair("right.key", 2, (1, 2))
        wait_for("the readiness", lambda: all(map(is_ready, pair)), 60)
        pair[0].put(b"a value on both volumes")
        for node in pair:
            node.stop(30)
        pair = start_pair("wrong.key", 10, (1, 3))
        wait_for("the copy on the empty server", lambda: pair[1].json("GET", "/v1/node")["records"] > 0, 60)
        for node in pair:
            wait_for("the diagnosis", lambda: b"it is new to its network" in node.cli("doctor").stdout, 60)
            check(not is_ready(node), "two servers with a wrong key have made each other ready")


def new_servers_with_a_mostly_silent_list_are_not_ready():
    with private_lan() as launcher, Swarm() as swarm:
        if not launcher:
            return NO_NAMESPACES
        pair = [server(swarm, launcher, number, *(f"--bootstrap=10.9.0.{host}:4747" for host in range(1, 7))) for number in (1, 2)]
        for node in pair:
            wait_for("the diagnosis", lambda: b"it is new to its network" in node.cli("doctor").stdout, 60)
            check(not is_ready(node), "two of six servers have made each other ready")
        for number in 3, 4:
            server(swarm, launcher, number, "--bootstrap=10.9.0.1:4747")
        wait_for("the readiness of a majority", lambda: all(map(is_ready, pair)), 60)


def restarted_servers_are_ready_only_if_they_have_been_members():
    with private_lan() as launcher, Swarm() as swarm:
        if not launcher:
            return NO_NAMESPACES
        silent = [f"--bootstrap=10.9.0.{host}:4747" for host in (1, 3, 11, 12, 13, 14, 15)]
        for numbers, first_options in ((3, 4), silent), ((1, 2), []):  # Like 0.2.0, a node without a bootstrap setting saves no network.
            pair = [server(swarm, launcher, number, *first_options) for number in numbers]
            check(pair[1].cli("connect", f"10.9.0.{numbers[0]}:4747").returncode == 0, "the servers have not met")
            wait_for("the peers", lambda: all(node.json("GET", "/v1/peers")["peers"] for node in pair), 30)
            for node in pair:
                node.stop(30)
            pair = [server(swarm, launcher, number, *silent) for number in numbers]
            if first_options:
                wait_for("the diagnosis", lambda: b"it is new to its network" in pair[1].cli("doctor").stdout, 60)
            else:
                wait_for("the readiness", lambda: all(map(is_ready, pair)), 60)
            for node in pair:
                node.stop(30)


def the_first_pod_is_ready_while_the_other_names_do_not_exist():
    with private_lan() as launcher, Swarm() as swarm:
        env, why = preloaded(swarm.dir, MANY_ADDRESSES.replace("127.0.0.", "10.9.0."))
        if not launcher or not env:
            return f"SKIPPED: {why}" if launcher else NO_NAMESPACES
        first = server(swarm, launcher, 1, "--bootstrap=pool1.example:4747", "--bootstrap=second.example:4747", env=env)
        stranger = server(swarm, launcher, 2, "--bootstrap=second.example:4747", env=env)
        wait_for("the readiness", lambda: is_ready(first), 30)
        check(not is_ready(stranger), "a server is ready although its only bootstrap name does not exist")


def a_new_server_that_cannot_store_its_values_is_not_ready():
    with private_lan() as launcher, Swarm() as swarm:
        if not launcher:
            return NO_NAMESPACES
        old = server(swarm, launcher, 1)
        old.put(b"a value that the new server must fetch")
        old.stop()
        full = server(swarm, launcher, 2, "--bootstrap=10.9.0.1:4747")
        resource.prlimit(full.process.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
        old.start().wait_ready()
        wait_for("the failed write", lambda: b"fail  store" in full.cli("doctor").stdout, 60)
        healthy = server(swarm, launcher, 3, "--bootstrap=10.9.0.1:4747")
        wait_for("the readiness of a later server", lambda: is_ready(healthy), 60)
        check(not is_ready(full), "the server is ready without its values")


if __name__ == "__main__":
    main(a_full_server_that_stops_reports_the_values_that_no_other_server_accepts,
         servers_with_a_wrong_key_are_not_ready_although_they_have_values, new_servers_with_a_mostly_silent_list_are_not_ready,
         the_first_pod_is_ready_while_the_other_names_do_not_exist, restarted_servers_are_ready_only_if_they_have_been_members,
         a_new_server_that_cannot_store_its_values_is_not_ready)
