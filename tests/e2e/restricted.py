#!/usr/bin/env python3
"""restricted.py - `share --to`: which peers get the content, and what is announced."""
import json
import pathlib

from libswarm import Swarm, check, main, wait_for


def share(node, path, *options):
    done = node.cli("share", str(path), *options)
    check(done.returncode == 0, f"share failed: {done.stderr!r}")
    return done.stdout.decode().strip()


def fetch(node, link, path):
    done = node.cli("fetch", link, "-o", str(path), timeout=30)
    check(done.returncode == 0, f"fetch failed: {done.stderr!r}")


def link_at(node, link):
    """Returns an unrestricted link to the same content, which names `node` as the provider."""
    return f"ghost:{link[6:58]}?peer={node.address}"


def is_refused(node, provider, link):
    """Returns true if `provider` tells `node` that it does not have the content."""
    def refusals():
        return sum("files.provider.dropped" in line and "not_found" in line and provider.id[:8] in line
                   for line in pathlib.Path(node.dir + ".log").read_text().splitlines())

    def transfer():
        return next(t for t in node.json("GET", "/v1/transfers")["transfers"] if t["id"] == number)

    before = refusals()
    number = node.json("POST", "/v1/transfers", {"link": link_at(provider, link)})["id"]
    wait_for("a refusal or the content", lambda: refusals() > before or transfer()["state"] == "done")
    refused = transfer()["have"] == 0 and transfer()["state"] != "done"
    node.json("DELETE", f"/v1/transfers/{number}", expect=(200, 204))
    return refused


def folder(path, **files):
    path.mkdir()
    for name, text in files.items():
        (path / name).write_text(text)
    return path


def only_the_named_peers_get_the_content():
    with Swarm() as swarm:
        alice, bob, eve = swarm.start(3)
        home = pathlib.Path(swarm.dir)
        private = folder(home / "private", secret="secret", common="common", large="x" * 300000)
        links = {}
        for name in "secret", "common":  # Sharing a file is the simplest way to learn its id.
            links[name] = share(alice, private / name, "--to", bob.id)
            alice.cli("files", "--unshare", links[name][6:58])
        alice.cli("peers", "name", "bob", bob.id)
        link = share(alice, private, "--to", "bob")
        check("(only for bob)" in alice.cli("files").stdout.decode(), "`files` does not show the peer")

        alice.stop()
        alice.start().wait_ready()
        link = json.loads(alice.cli("files", "--json").stdout)["link"]
        fetch(bob, link, home / "copy")
        check((home / "copy/large").stat().st_size == 300000, "the named peer did not get the folder")
        for provider in alice, bob:
            check(is_refused(eve, provider, link), "an unnamed peer got the folder")
            check(is_refused(eve, provider, links["secret"]), "an unnamed peer got a file of the folder")
        for node in swarm.nodes:
            metrics = node.ask("GET", "/metrics")[2].decode()
            check("\nghostnet_records_owned 0\n" in metrics, "a record was announced")

        # A file that an unrestricted folder also contains is served for as long as that folder is shared.
        other = share(alice, folder(home / "open", common="common", readme="readme"))
        fetch(eve, other, home / "open-copy")
        eve.cli("files", "--unshare", other[6:58])
        check(is_refused(eve, alice, links["secret"]), "another folder exposed a file that it does not contain")
        alice.cli("files", "--unshare", other[6:58])
        check(is_refused(eve, alice, links["common"]), "a file stayed exposed after its folder was unshared")

        # The same content cannot be listed in both ways.
        for arguments, text in (([private], "is restricted"), ([private, "--to", "nobody"], "unknown peer 'nobody'"),
                                ([private, "--to", eve.id[:8]], "unknown peer"), ([private, "--to", "bob", "--public"], "combined")):
            done = alice.cli("share", *map(str, arguments))
            check(done.returncode != 0 and text in done.stderr.decode(), f"expected {text!r}, got {done}")
        share(alice, home / "open")
        check(b"already shared" in alice.cli("share", str(home / "open"), "--to", "bob").stderr, "an open share was restricted")
        alice.json("POST", f"/v1/files/{link[6:58]}/public", {}, expect=(403, 409))
        alice.json("POST", "/v1/files", {"path": str(private / "secret"), "to": []}, expect=(400,))
        upload = {"Content-Type": "application/octet-stream"}
        check(alice.ask("POST", "/v1/files?name=a&to=", b"upload", upload)[0] == 400, "an empty list of peers was accepted")
        uploaded = json.loads(alice.ask("POST", f"/v1/files?name=a&to=bob,{alice.id}", b"upload", upload)[2])
        check(uploaded["restricted"] and is_refused(eve, alice, uploaded["link"]), "an unnamed peer got an upload")

        fetch(eve, share(alice, private, "--to", eve.id), home / "second-copy")
        peers = alice.json("GET", f"/v1/files/{link[6:58]}/peers")["to"]
        check(peers == [{"id": bob.id, "name": "bob"}, {"id": eve.id, "name": None}], f"wrong peers: {peers}")
        swarm.drain()


if __name__ == "__main__":
    main(only_the_named_peers_get_the_content)
