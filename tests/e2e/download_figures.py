"""A download reports how many bytes it has reused, and how many have crossed the network."""
import json

from libsend import Machine
from libswarm import Swarm, check, main
from releases import expect, nodes, share
from updates import KIB, MIB, changed, noise, transfer


def a_download_reports_reused_and_transferred_bytes() -> None:
    old = {"large": noise(MIB), "small": noise(3 * KIB, 1)}
    size = MIB + 3 * KIB
    with nodes(2) as (top, publisher, node):
        first = json.loads(expect(node.cli("fetch", share(publisher, top / "v1", old), "-o", top / "out", "--json")))
        check(first["reused"] == 0 and size < first["transferred"] < 1.1 * size, f"the first download reports {first}")

        link = share(publisher, top / "v2", old | {"large": changed(old["large"], 500 * KIB)})
        update = json.loads(expect(node.cli("fetch", link, "-o", top / "out", "--force", "--json")))
        check(update["size"] == update["have"] == size, f"the update reports {update}")
        sent = size - update["reused"]
        check(16 * KIB <= sent <= 32 * KIB and sent < update["transferred"] < 64 * KIB, f"the update reports {update}")
        check(transfer(node, update["id"]) == update, "the API reports other figures than the command")

        expect(node.cli("fetch", link, "-o", top / "copy"), text="1.0 MiB fetched and verified: 1.0 MiB reused, ")


def receive_reports_the_bytes_of_each_item() -> None:
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        via = "--via", swarm.start(1)[0].listen
        (alice.home / "new").write_bytes(noise(100 * KIB))
        for machine in alice, bob:
            (machine.home / "known").write_bytes(noise(KIB, 1))
        sender, code = alice.host("send", "known", "new", *via)
        known, new = map(json.loads, bob.run("receive", code, "--yes", "--json", *via).splitlines())
        alice.ends(sender)
        check(known["reused"] == KIB and known["transferred"] == 0, f"the existing file has {known}")
        check(new["reused"] == 0 and new["transferred"] > 100 * KIB, f"the new file has {new}")


if __name__ == "__main__":
    main(a_download_reports_reused_and_transferred_bytes, receive_reports_the_bytes_of_each_item)
