"""Three machines share idle spaces, and record their traffic after the first quarter of the run. The argument is the number of spaces."""
import asyncio
import sys

from ghostnet import aio, sim

MONTH = 30 * 86400


async def bytes_at(node: aio.Client, machine: sim.Machine, time: float) -> int:
    await asyncio.sleep(time - machine.now)
    status = await node.status()
    return status.bytes_in + status.bytes_out


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.number not in (1, 2, 3):
        return
    for name in (f"s{i}" for i in range(int(sys.argv[1]))):
        if machine.number == 1:
            machine.shared[name] = await (await node.create_space(name)).ticket("write")
        else:
            await node.join_space(await machine.shared.wait(name), name)
    seconds = (machine.end - machine.begin) * 3 / 4
    before = await bytes_at(node, machine, machine.end - seconds)
    gigabytes = (await bytes_at(node, machine, machine.end) - before) / seconds * MONTH / 1e9
    machine.gauge("GB-per-month", gigabytes)
    machine.check("cheap", gigabytes <= 1.5, f"{gigabytes:.2f} GB a month")
