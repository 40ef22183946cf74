"""Each machine shares a file, and fetches those of others. The arguments are the mean seconds between fetches, and the bytes."""
import asyncio
import random
import sys

from ghostnet import aio, sim

INTERVAL = float(sys.argv[1]) if sys.argv[1:] else 10
SIZE = int(sys.argv[2]) if sys.argv[2:] else 1000000


def content_of(owner: str) -> bytes:
    return random.Random(owner).randbytes(SIZE)


async def main(node: aio.Client, machine: sim.Machine) -> None:
    await asyncio.sleep(max(machine.begin - machine.now, 10))  # A link contains the node's relays.
    own = str(machine.number)
    machine.shared[own] = (await node.upload(own, content_of(own))).link
    while machine.now + (pause := machine.random.expovariate(1 / INTERVAL / machine.count)) < machine.end:
        await asyncio.sleep(pause)
        if missing := [owner for owner in machine.shared if owner != own and not (machine.folder / owner).exists()]:
            owner = machine.random.choice(missing)
            with machine.measure("fetch"):
                await node.fetch(machine.shared[owner], machine.folder / owner, timeout=30)
                machine.check("intact", (machine.folder / owner).read_bytes() == content_of(owner), f"the file of machine {owner} differs")
