"""A node is ready only when it has joined, uses every address of a bootstrap name, and reports that it has too few peers."""
import http.client
import pathlib
import socket

from libdays import preloaded
from libnames import MANY_ADDRESSES, pool_of
from libswarm import Node, Swarm, check, main, wait_for


def is_ready(node):
    return node.ask("GET", "/readyz")[0] == 200


def restart(node, *bootstrap):
    node.stop()
    node.options = ["--listen", node.listen, *(f"--bootstrap={peer}" for peer in bootstrap)]
    node.start().wait_ready()


def a_node_whose_only_bootstrap_peer_is_itself_is_ready():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        for own in (node.listen, node.address):
            restart(node, own)
            check(is_ready(node), f"the node is not ready with --bootstrap {own}")
            doctor = node.cli("doctor")
            check(b"leads only to this node" in doctor.stdout, f"{doctor.stdout}")
            check(not node.json("GET", "/v1/node")["health"]["isolated"], "the first node of a network counts as isolated")


def a_node_with_another_bootstrap_peer_is_not_ready_until_that_peer_responds():
    with Swarm() as swarm:
        node, other = (Node(swarm, index).start().wait_ready() for index in range(2))
        other.stop()
        restart(node, node.listen, other.listen)
        check(not is_ready(node) and node.cli("doctor").returncode == 1, "the node has joined itself")
        check(node.cli("status", "--ready").returncode == 1, "the health check passes too early")
        other.options = ["--listen", other.listen]
        other.start().wait_ready()
        wait_for("the readiness", lambda: is_ready(node), 60)
        check(node.cli("status", "--ready").returncode == 0, "the health check fails")


def connect_tests_an_existing_connection():
    with Swarm() as swarm:
        node, peer = swarm.start(2)
        for _ in range(2):
            check(node.cli("connect", peer.address).returncode == 0, "a running peer was not reached")
        peer.kill()
        check(node.cli("connect", peer.address, "--timeout", "1s").returncode != 0, "a dead peer was reported as reached")
        peer.options = ["--listen", peer.listen]
        peer.start().wait_ready()
        done = node.cli("connect", peer.address, "--timeout", "60s", timeout=90)
        check(done.returncode == 0, f"the restarted peer was not reached: {done.stderr}")


def a_node_joins_through_the_17th_address_and_reports_the_silent_ones():
    with Swarm() as swarm:
        env, why = preloaded(swarm.dir, MANY_ADDRESSES)
        if not env:
            return f"SKIPPED: {why}"
        hub = swarm.start(1)[0]
        node = Node(swarm, 1, ["--bootstrap", pool_of(hub, 17)], env).start().wait_ready()
        wait_for("the readiness", lambda: is_ready(node), 120)
        check(b"\nghostnet_peers_missing 15\n" in node.ask("GET", "/metrics")[2], "the metric does not show the shortfall")
        check(b"too few peers" in node.cli("status").stdout, "the status does not show the shortfall")
        doctor = node.cli("doctor")
        check(doctor.returncode == 1 and b"too few peers respond" in doctor.stdout, f"{doctor.stdout}")
        check(hub.json("GET", "/v1/node")["health"]["peers_missing"] == 0, "a network of two nodes lacks peers")


def a_node_with_enough_peers_reports_that_many_addresses_are_silent():
    with Swarm() as swarm:
        env, why = preloaded(swarm.dir, MANY_ADDRESSES)
        if not env:
            return f"SKIPPED: {why}"
        hub = swarm.start(9)[0]
        node = Node(swarm, 9, ["--bootstrap", pool_of(hub, 16)], env).start().wait_ready()
        wait_for("the peers", lambda: node.json("GET", "/v1/node")["health"]["peers_responding"] >= 8, 120)
        check(b"expected 16 from the addresses" in node.cli("doctor").stdout, "the doctor does not report the silent addresses")


def a_server_reports_that_its_many_peers_are_clients():
    with Swarm() as swarm:
        hub = swarm.start(1)[0]
        for number in range(1, 9):
            check(hub.json("GET", "/v1/node")["health"]["peers_missing"] == 0, f"{number} nodes lack servers")
            node = Node(swarm, number, ["--bootstrap", hub.listen, "--mode", "client"]).start().wait_ready()
            check(node.cli("connect", hub.id).returncode == 0, "a client cannot connect")
        wait_for("the metric", lambda: b"\nghostnet_peers_missing 8\n" in hub.ask("GET", "/metrics")[2])
        check(b"only 1 known DHT server" in hub.cli("doctor").stdout, "the doctor does not report the shortfall")


def a_token_keeps_its_permissions_behind_a_service_name():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        full = pathlib.Path(node.dir, "api.token").read_text().strip()
        limited = node.cli("token", "new", "monitor", "--read-only").stdout.decode().strip()
        for method, path, token, expected in (("GET", "/readyz", None, 200), ("GET", "/metrics", limited, 200),
                                              ("GET", "/v1/node", full, 200), ("POST", "/v1/node/stop", limited, 403),
                                              ("GET", "/metrics", "wrong", 401), ("GET", "/", None, 421)):
            client = http.client.HTTPConnection(node.api.removeprefix("http://"), timeout=60)
            client.request(method, path, headers={"Host": "ghostnet:80", **({"Authorization": f"Bearer {token}"} if token else {})})
            status = client.getresponse().status
            client.close()
            check(status == expected, f"{method} {path}: expected {expected}, got {status}")
        with socket.create_connection((client.host, client.port), timeout=60) as probe:
            probe.sendall(b"GET /readyz HTTP/1.0\r\n\r\n")
            check(b" 200 " in probe.makefile("rb").readline(), "a health check without a Host header failed")


if __name__ == "__main__":
    main(a_node_whose_only_bootstrap_peer_is_itself_is_ready, a_node_with_another_bootstrap_peer_is_not_ready_until_that_peer_responds,
         a_node_joins_through_the_17th_address_and_reports_the_silent_ones, a_server_reports_that_its_many_peers_are_clients,
         a_node_with_enough_peers_reports_that_many_addresses_are_silent, a_token_keeps_its_permissions_behind_a_service_name,
         connect_tests_an_existing_connection)
