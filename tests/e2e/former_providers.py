"""former_providers.py - with one DHT server, nodes that no longer have a file do not hide the nodes that have it."""
import json
import os
import pathlib

from libswarm import Swarm, check, extended, main, wait_for

CLIENT = ("--mode", "client")


def say(node, *args):
    done = node.cli(*map(str, args), timeout=120)
    check(done.returncode == 0, f"{args} exits with {done.returncode}: {done.stderr.decode()}")
    return done.stdout.decode().strip()


def share(node, content, name="tool"):
    path = pathlib.Path(f"{node.dir}-{name}")
    path.write_bytes(content)
    return say(node, "share", path).partition("?")[0]  # A link without peers makes the downloader search.


def providers(node, link, want="providers"):
    found = node.cli("find", link.removeprefix("ghost:"), "--want", want, "--json")
    return {provider["id"] for provider in json.loads(found.stdout or "{}").get("providers") or []}


def a_node_withdraws_an_unshared_file_and_keeps_one_that_it_shares_again():
    with Swarm() as swarm:
        server, = swarm.start(1, ("--mode", "server"))
        node, = swarm.start(1, CLIENT)
        kept, dropped = share(node, b"kept", "kept"), share(node, b"dropped", "dropped")
        wait_for("the announcements", lambda: providers(server, kept) == providers(server, dropped) == {node.id})
        say(node, "files", "--unshare", kept.removeprefix("ghost:"))
        share(node, b"kept", "kept")
        say(node, "files", "--unshare", dropped.removeprefix("ghost:"))
        wait_for("the withdrawal", lambda: not providers(server, dropped))
        check(providers(server, kept) == {node.id}, "the file that was shared again has no provider")
        swarm.drain()


@extended
def downloads_find_the_mirror_beside_30_nodes_that_have_deleted_their_copies():
    with Swarm() as swarm:
        server, = swarm.start(1, ("--mode", "server"))
        mirror, reader, *desktops = swarm.start(32, CLIENT)
        links = [share(mirror, b"tool %d" % i, i) for i in range(4)]
        for i, link in enumerate(links):
            for node in desktops:
                share(node, b"tool %d" % i, i)
            wait_for("the announcements", lambda link=link: len(providers(server, link)) == 31)
            for node in desktops:
                os.remove(f"{node.dir}-{i}")
            say(reader, "fetch", link, "-o", f"{swarm.dir}/copy{i}", "--timeout", "60s")
        wait_for("the withdrawals of the nodes that were asked", lambda: sum(len(providers(server, link)) for link in links) < 4 * 31)


@extended
def a_node_announces_a_file_while_hundreds_of_withdrawals_wait():
    with Swarm() as swarm:
        server, = swarm.start(1, ("--mode", "server"))
        node, = swarm.start(1, CLIENT)
        links = [node.ask("POST", f"/v1/files?name={i}", b"%d" % i, {"Content-Type": "application/octet-stream"}) for i in range(300)]
        roots = [json.loads(response)["root"] for _, _, response in links]
        wait_for("the announcements", lambda: providers(server, roots[-1]))
        for root in roots:
            node.json("DELETE", f"/v1/files/{root}", expect=(200, 204))
        link = share(node, b"new")
        wait_for("the new announcement", lambda: providers(server, link))
        check(any(providers(server, root) for root in roots), "the announcement has waited for all withdrawals")


def a_name_lists_all_twelve_workers_of_one_server():
    with Swarm() as swarm:
        swarm.start(1, ("--mode", "server"))
        reader, *workers = swarm.start(13, CLIENT)
        for node in workers:
            node.ask("GET", "/v1/node")
            node.conn.request("PUT", "/v1/providers/jobs")  # The announcement lasts as long as the connection.
        wait_for("all workers", lambda: set(reader.cli("providers", "jobs").stdout.decode().split()) == {node.id for node in workers}, 30)


if __name__ == "__main__":
    main(a_node_withdraws_an_unshared_file_and_keeps_one_that_it_shares_again,
         downloads_find_the_mirror_beside_30_nodes_that_have_deleted_their_copies,
         a_node_announces_a_file_while_hundreds_of_withdrawals_wait, extended(a_name_lists_all_twelve_workers_of_one_server))
