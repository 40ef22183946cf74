"""Syncs of spaces are compressed, unless a setting, a seal or a local peer rules that out."""
import json
import pathlib
import random
import re
import tempfile

from folders import say
from libswarm import SANITIZED, Swarm, check, extended, main, run, wait_for
from spaces import get, join, put

FIRST_SYNC = """
async def main(node, machine):
    if machine.number == 0:
        space, puts = await node.create_space("app"), [ghostnet.Put(key, value) for key, value in VALUES.items()]
        for at in range(0, len(puts), 200):
            await space.batch(puts[at:at + 200])
        machine.shared["ticket"] = await space.ticket("write")
        return
    ticket = await machine.shared.wait("ticket")
    before = (await node.status()).bytes_in
    space = await node.join_space(ticket)
    await space.wait_synced(20)
    for key, value in VALUES.items():
        machine.check("value", await space.get(key) == value.encode())
    print("COPIES", ((await node.status()).bytes_in - before) / sum(map(len, VALUES.values())))
"""


def records(count, prefix="record"):
    rng = random.Random(prefix)
    return {f"{prefix}/{i}": json.dumps([{"id": rng.randrange(10**6), "state": rng.choice(("open", "paid", "shipped")), "currency": "EUR"}
                                         for _ in range(20)]) for i in range(count)}


def start_limited(swarm, *options, rate="6MB"):
    """Over loopback, a node compresses only under an upload limit."""
    node, = swarm.start(1, options)
    say(node, "limits", f"up={rate}")
    return node


def fill(owner, values, **options):
    space = owner.json("POST", "/v1/spaces", options)["id"]
    operations = [{"key": key, "value": value} for key, value in values.items() if len(value) < 10_000]
    for at in range(0, len(operations), 200):
        owner.json("POST", f"/v1/kv/{space}", {"operations": operations[at:at + 200]})
    for key, value in values.items():
        if len(value) >= 10_000:
            put(owner, space, key, value)
    return space


def summary(node, space):
    return next(s for s in node.json("GET", "/v1/spaces")["spaces"] if s["id"] == space)


def finish_sync(owner, member, space, values):
    wait_for("equal replicas", lambda: summary(member, space)["mark"] == summary(owner, space)["mark"], 60)
    check(all(get(member, space, key) == value for key, value in values.items()), "a value differs")


def copies_of_first_sync(owner, member, values, **options):
    """Returns the bytes that the new member receives for each byte of value."""
    space = fill(owner, values, **options)
    before = member.json("GET", "/v1/node")["bytes_in"]
    join(owner, space, member)
    finish_sync(owner, member, space, values)
    return (member.json("GET", "/v1/node")["bytes_in"] - before) / sum(map(len, values.values()))


def a_first_sync_of_records_sends_less_than_half_of_their_bytes():
    """The nodes are simulated, because an overloaded machine adds bytes in two ways. A sender that lacks the processor suspends its compression,
    and a receiver that lacks it causes retransmissions."""
    if SANITIZED:
        return "SKIPPED: whole nodes are not built with sanitizers"
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "sync.py").write_text(f"import ghostnet\nVALUES = {records(300)!r}\n{FIRST_SYNC}")
        pathlib.Path(folder, "sync.ini").write_text("[scenario]\nnodes = 2\nduration = 1m\n[network]\nfidelity = whole\nup = 48Mbit\n"
                                                    "[workload]\nprogram = sync.py\n")
        done = run("sim", "run", "sync.ini", "--verbose", timeout=300, cwd=folder)
    found = re.search(rb"COPIES (\S+)", done.stdout + done.stderr)
    check(done.returncode == 0 and found, f"{done.stdout[-1500:]} {done.stderr[-1500:]}")
    copies = float(found[1])
    check(copies < 0.45, f"{copies:.2f} bytes arrived for each byte of value")
    return f"{copies:.2f} bytes for each byte of value"


@extended
def values_of_every_size_arrive_intact():
    with Swarm() as swarm:
        text, noise = "".join(records(1000).values()), random.Random(1).randbytes(150_000).hex()
        values = {f"text/{size}": text[:size] for size in (1, 16_000, 17_000, 65_536, 262_144, 1 << 20)} | {"noise": noise, "equal": "x" * (1 << 20)}
        copies = copies_of_first_sync(start_limited(swarm, rate="1MB"), start_limited(swarm), values, large_values=True)
        check(copies < 1, f"{copies:.2f} bytes arrived for each byte of value")


@extended
def a_setting_a_seal_or_a_local_peer_prevents_compression():
    with Swarm() as swarm:
        default, other, off = start_limited(swarm), start_limited(swarm), start_limited(swarm, "--no-compression")
        unlimited, = swarm.start(1)
        for name, owner, member in ("the sender's setting", off, default), ("the receiver's setting", default, off), ("loopback", unlimited, other):
            check(copies_of_first_sync(owner, member, records(100)) > 1, f"the sync was compressed despite {name}")
        # The values of a sealed space look random, but the other fields of tiny entries would shrink to less than 180 bytes.
        size = copies_of_first_sync(default, other, {f"k{i}": "x" for i in range(1000)}, sealed=True)
        check(size > 200, f"a sealed entry needed only {size:.0f} bytes")
        return f"{size:.0f} bytes for a sealed entry"


@extended
def a_compressed_sync_survives_a_stop_of_either_member():
    with Swarm() as swarm:
        owner, member, values = start_limited(swarm, rate="50kB"), start_limited(swarm), records(1500)
        space = fill(owner, values)
        join(owner, space, member)
        for node in member, owner:
            entries = summary(member, space)["entries"]
            wait_for("further entries", lambda entries=entries: summary(member, space)["entries"] > min(entries, len(values) - 1), 60)
            node.options += ["--listen", node.listen]
            node.stop()
            node.start().wait_ready()
        say(owner, "limits", "up=6MB")
        finish_sync(owner, member, space, values)
        swarm.drain()


if __name__ == "__main__":
    main(a_first_sync_of_records_sends_less_than_half_of_their_bytes, values_of_every_size_arrive_intact,
         a_setting_a_seal_or_a_local_peer_prevents_compression, a_compressed_sync_survives_a_stop_of_either_member)
