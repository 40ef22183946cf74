"""Conditional writes to the keys that a node stores in the DHT."""
import json

from libswarm import Swarm, check, main, wait_for


def a_conditional_write_succeeds_when_most_holders_are_new():
    with Swarm() as swarm:
        owner, _ = swarm.start(2)
        version = json.loads(owner.ask("PUT", "/v1/kv/own/colour", b"red")[2])["version"]
        reader = swarm.start(4)[-1]
        wait_for("the new nodes", lambda: len(owner.json("GET", "/v1/peers")["peers"]) >= 5)
        done = owner.cli("kv", "put", "colour", "blue", "--space", "own", "--if-version", str(version))
        check(done.returncode == 0, f"{done}")
        check(reader.ask("GET", f"/v1/kv/{owner.id}/colour")[2] == b"blue", "the new value is not in the DHT")
        done = owner.cli("kv", "put", "colour", "green", "--space", "own", "--if-version", str(version))
        check(done.returncode != 0 and owner.ask("GET", "/v1/kv/own/colour")[2] == b"blue", f"{done}")


if __name__ == "__main__":
    main(a_conditional_write_succeeds_when_most_holders_are_new)
