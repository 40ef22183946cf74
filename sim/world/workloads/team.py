"""The machines write to one space, and download one file. The arguments are the mean seconds between two writes, and the file's bytes."""
import asyncio
import random
import sys

from ghostnet import aio, sim

INTERVAL = float(sys.argv[1]) if sys.argv[1:] else 10
SIZE = int(sys.argv[2]) if sys.argv[2:] else 1000000
DEADLINE = 30  # A write is late on a machine that has been on for this many seconds since the write, and still lacks it.
POLL = 10
FETCH_TIMEOUT = 30


def content() -> bytes:
    return random.Random(0).randbytes(SIZE)


async def write(space: aio.Space, machine: sim.Machine) -> None:
    await asyncio.sleep(machine.begin - machine.now)
    while machine.now + (pause := machine.random.expovariate(1 / INTERVAL / machine.count)) < machine.end - DEADLINE:
        await asyncio.sleep(pause)
        key = f"write/{machine.number}/{machine.now}"
        machine.shared[key] = True
        await space.put(key, "")


async def time_deliveries(space: aio.Space, machine: sim.Machine) -> None:
    """Records each write that another machine has made while this machine was on, including the writes that never arrive."""
    started, recorded = machine.now, set()

    def record(key: str, has_arrived: bool) -> None:
        _, writer, written = key.split("/")
        delay = machine.now - float(written)
        if key not in recorded and int(writer) != machine.number and float(written) >= started and (has_arrived or delay > DEADLINE):
            recorded.add(key)
            machine.record("delivery", delay, "late" if delay > DEADLINE else "ok")

    async def record_late_writes() -> None:
        await asyncio.sleep(machine.begin - machine.now)
        while machine.now < machine.end:
            await asyncio.sleep(min(POLL, machine.end - machine.now + 0.001))
            for key in machine.shared:
                if key.startswith("write/"):
                    record(key, False)

    async def record_arrivals() -> None:
        async for change in await space.watch():
            record(change.key, True)

    await asyncio.gather(record_arrivals(), record_late_writes())


async def download(node: aio.Client, machine: sim.Machine) -> None:
    """The servers take their copies immediately. Each other machine downloads the file at a random time of the measurement."""
    path = machine.folder / "file"
    if machine.number == 0 or path.exists():
        return
    link = await machine.shared.wait("link")
    is_server = machine.group == "servers"
    earliest, latest = max(machine.now, machine.begin), machine.end - FETCH_TIMEOUT
    if not is_server:
        if earliest > latest:
            return
        await asyncio.sleep(machine.random.uniform(earliest, latest) - machine.now)
    with machine.measure("copy" if is_server else "fetch"):
        await node.fetch(link, path, timeout=FETCH_TIMEOUT)
        machine.check("intact", path.read_bytes() == content(), "the file differs")
    machine.check("downloaded", path.exists(), "the download of the file has failed")


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.number == 0 and "ticket" not in machine.shared:
        machine.shared["ticket"] = await (await node.create_space("team")).ticket("write")
        machine.shared["link"] = (await node.upload("file", content())).link
    elif not await node.spaces():
        await node.join_space(await machine.shared.wait("ticket"), "team")
    space = node.space("team")
    await asyncio.gather(time_deliveries(space, machine), write(space, machine), download(node, machine))
