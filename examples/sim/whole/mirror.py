"""One mirror keeps a file, and each downloader fetches that file once before it vanishes. See docs/guides/whole-nodes.md."""
import asyncio
import random

from ghostnet import aio, sim

CONTENT = random.Random(1).randbytes(200_000)


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.group == "mirror":
        link = (await node.upload("release", CONTENT)).link
        machine.shared["link"] = link.partition("?")[0]  # Without the mirror's address, a downloader must find a live provider.
        return
    await asyncio.sleep(machine.begin - machine.now)
    link = await machine.shared.wait("link")
    with machine.measure("fetch"):
        await node.fetch(link, machine.folder / "release", timeout=30)
        machine.check("intact", (machine.folder / "release").read_bytes() == CONTENT)
