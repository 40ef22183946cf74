"""mainline_libtorrent.py - the libtorrent nodes of tests/nat/libmainline.py, which starts this script inside a laboratory.

The first line of input describes the network, and each further line is a request. Every line gets one line of JSON in response.
"""
import json
import os
import sys
import time

import libtorrent

START_TIMEOUT = 60
UPLOAD_LIMIT = 8000  # This is libtorrent's default, in bytes per second.


def start_node(addresses, port):
    return libtorrent.session({
        "listen_interfaces": ",".join(f"[{address}]:{port}" if ":" in address else f"{address}:{port}" for address in addresses),
        "dht_bootstrap_nodes": "",  # The default names a host on the Internet.
        "enable_dht": True, "enable_lsd": False, "enable_upnp": False, "enable_natpmp": False, "enable_ip_notifier": False,
        "dht_ignore_dark_internet": False,  # Some of the laboratory's addresses are in blocks that libtorrent considers unused.
        "dht_upload_rate_limit": 100 * UPLOAD_LIMIT,
        "aio_threads": 1, "hashing_threads": 0, "alert_mask": libtorrent.alert_category.dht,
    })


def next_alert(node, kind, accept=lambda alert: True):
    """Polls, because the result of wait_for_alert points into a queue that libtorrent's own thread may reallocate."""
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        for alert in node.pop_alerts():
            if isinstance(alert, kind) and accept(alert):
                return alert
        time.sleep(0.005)
    sys.exit(f"libtorrent did not post a {kind.__name__} within 30 s")


def counters_of(node):
    node.post_session_stats()
    values = next_alert(node, libtorrent.session_stats_alert).values
    return {name[4:]: value for name, value in values.items() if name.startswith("dht.")}


def introduce(nodes, addresses, port):
    """Makes each node query all others. The routing tables would otherwise need many minutes to fill."""
    deadline = time.monotonic() + START_TIMEOUT
    for node in nodes:
        while not node.is_dht_running():
            time.sleep(0.01)
    expected = min(len(nodes) - 1, 16) * len(addresses[0])
    lacking = range(len(nodes))
    while lacking:
        if time.monotonic() > deadline:
            sys.exit(f"the nodes {lacking} did not learn of {expected} other nodes within {START_TIMEOUT} s")
        for number in lacking:
            for own in addresses[number + 1:] + addresses[:number]:
                for address in own:
                    nodes[number].add_dht_node((address, port))
            counters_of(nodes[number])  # This waits until the queries are sent, so that no socket's buffer overflows.
        time.sleep(0.3)
        lacking = [number for number in lacking if counters_of(nodes[number])["dht_nodes"] < expected]


def await_item(node, key, seq):
    node.dht_get_mutable_item(bytes.fromhex(key), b"")
    return next_alert(node, libtorrent.dht_mutable_item_alert, lambda alert: alert.seq >= seq).seq


def main():
    os.environ["SSL_CERT_FILE"] = os.devnull  # Each session would otherwise spend 0.1 s on parsing the system's certificates.
    network = json.loads(sys.stdin.readline())
    nodes = [start_node(addresses, network["port"]) for addresses in network["nodes"]]
    introduce(nodes, network["nodes"], network["port"])
    for number, node in enumerate(nodes):
        node.apply_settings({"enable_dht": number not in network["dead"], "dht_upload_rate_limit": UPLOAD_LIMIT})
    live = [node for number, node in enumerate(nodes) if number not in network["dead"]]
    print("{}", flush=True)
    for line in sys.stdin:
        request = json.loads(line)
        if "get" in request:
            response = {"seq": await_item(live[-1], request["get"], request["seq"])}
        elif "introduce" in request:
            for node in live:
                node.add_dht_node((request["introduce"], network["port"]))
            response = {}
        else:
            each = [counters_of(node) for node in live]
            response = {name: sum(counters[name] for counters in each) for name in each[0]}
        print(json.dumps(response), flush=True)
    os._exit(0)  # Closing the sessions one by one takes seconds.


main()
