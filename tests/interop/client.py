#!/usr/bin/env python3
"""client.py - a second implementation, written from docs/protocol alone, among real nodes on loopback."""
import os
import pathlib
import random
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from libghost import FIND_NODE, GET, IMMUTABLE, OK, PUT, WANT_TOKEN, Client, Refused  # noqa: E402
from libghost import blake, id_of, pack, text_of, unpack  # noqa: E402
from libquic import QuicError, Reader  # noqa: E402
from libswarm import PATIENCE, Node, Swarm, check, main, run  # noqa: E402


def address_of(node: Node) -> tuple[str, int]:
    host, port = node.listen.rsplit(":", 1)
    return host, int(port)


def joined(node: Node, **network: "str | bytes") -> Client:
    client = Client(**network, patience=PATIENCE)
    client.join(address_of(node))
    return client


def values_and_keys_go_both_ways() -> str:
    with Swarm() as s:
        nodes = s.start(5)
        client = joined(nodes[0])
        check(set(client.known) == {id_of(n.id) for n in nodes}, f"it knows {len(client.known)} of 5 nodes")
        check(nodes[3].get(client.put_value(b"from Python")) == b"from Python", "a node reads what the client has written")
        check(client.get_value(nodes[1].put(b"from C")["key"]) == b"from C", "the client reads what a node has written")
        check(nodes[2].cli("kv", "put", "colour", "green", "--space", "own").returncode == 0, "kv put")
        check(client.get_key(id_of(nodes[2].id), "colour")[1] == b"green", "the client reads a node's own key")
        check(client.put_key("colour", b"blue", seq=1) > 0, "nobody stored the key")
        space = nodes[4].cli("kv", "get", "colour", "--space", text_of(client.id))
        check(space.stdout.strip() == b"blue", f"a node reads the client's key: {space}")
        return f"{len(nodes)} nodes"


def long_values_go_over_streams() -> None:
    with Swarm() as s:
        node = s.start(2)[1]
        client = joined(node)
        to, value = client.known[id_of(node.id)], random.Random(1).randbytes(60000)
        target = blake(32, value)
        client.ask_on_stream(to, FIND_NODE, target, flags=WANT_TOKEN)
        record = pack([IMMUTABLE, 1, client.expiry(), value])
        check(client.ask_on_stream(to, PUT, target, to.write_tokens[target[0] >> 4], record)[0] == OK, "it is not stored")
        status, _, answer = client.ask_on_stream(to, GET, target, IMMUTABLE)
        check(status == OK and unpack(Reader(answer))[3] == value, "it comes back as another one")


def files_arrive_whole() -> str:
    with Swarm() as s:
        giver = s.start(3)[1]
        client = joined(s.nodes[0])
        sizes = (0, 1, 16384, 100000, 4 << 20, (9 << 20) + 5)
        for size in sizes:
            path, data = os.path.join(s.dir, f"f{size}"), random.Random(size).randbytes(size)
            with open(path, "wb") as file:
                file.write(data)
            shared = giver.cli("share", path)
            check(shared.returncode == 0, f"share: {shared.stderr}")
            check(client.fetch(shared.stdout.decode().split()[0]) == data, f"a file of {size} bytes arrives as another one")
        return f"{len(sizes)} files"


def a_private_network_is_joined_with_its_key_file(hidden: str = "no") -> None:
    with Swarm() as s:
        key = os.path.join(s.dir, "team.key")
        made = run("network", "new-key", key)
        check(made.returncode == 0, f"new-key: {made.stderr}")
        with open(key, "rb") as file:
            secret = file.read().rstrip(b"\r\n")
        node = s.start(1, ["--network", "team", "--network-key", key, "--network-hidden", hidden])[0]
        client = Client("team", secret, hidden == "yes", PATIENCE)
        client.join(address_of(node), id_of(node.id))
        check(client.get_value(node.put(b"for the team")["key"]) == b"for the team", "no value by datagram")
        long = random.Random(2).randbytes(5000)
        status, _, record = client.ask_on_stream(client.known[id_of(node.id)], GET, id_of(node.put(long)["key"]), IMMUTABLE)
        check(status == OK and unpack(Reader(record))[3] == long, "no value by stream")


def a_hidden_network_too() -> None:
    a_private_network_is_joined_with_its_key_file("yes")


def another_network_is_silent_and_another_node_is_refused() -> None:
    with Swarm() as s:
        nodes = s.start(2)
        try:
            joined(nodes[0], network="another")
        except Refused:
            pass
        else:
            check(False, "a node answers a client of another network")
        client = joined(nodes[0])
        to = client.known[id_of(nodes[0].id)]
        to.id = id_of(nodes[1].id)
        try:
            client.connect(to)
        except QuicError as e:
            check("another node" in str(e), f"{e}")
        else:
            check(False, "the client takes one node for another")


if __name__ == "__main__":
    main(values_and_keys_go_both_ways, long_values_go_over_streams, files_arrive_whole,
         a_private_network_is_joined_with_its_key_file, a_hidden_network_too,
         another_network_is_silent_and_another_node_is_refused)
