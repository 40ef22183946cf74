"""Three machines share idle spaces, and record their traffic after the first quarter of the run.

The first argument is the number of spaces. With the second argument `absent`, one machine is switched off when the measurement begins.
"""
import asyncio
import sys

from ghostnet import aio, sim

MONTH = 30 * 86400


async def bytes_at(node: aio.Client, machine: sim.Machine, time: float) -> int:
    await asyncio.sleep(time - machine.now)
    status = await node.status()
    return status.bytes_in + status.bytes_out


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.number not in (1, 2, 3) or machine.starts > 1:
        return
    for name in (f"s{i}" for i in range(int(sys.argv[1]))):
        if machine.number == 1:
            machine.shared[name] = await (await node.create_space(name)).ticket("write")
        else:
            await node.join_space(await machine.shared.wait(name), name)
    has_absent = sys.argv[2:] == ["absent"]
    if has_absent and machine.number == 3:
        await asyncio.sleep(machine.begin - machine.now)
        machine.crash(3, machine.end - machine.now)
    seconds = (machine.end - machine.begin) * 3 / 4
    before = await bytes_at(node, machine, machine.end - seconds)
    gigabytes = (await bytes_at(node, machine, machine.end) - before) / seconds * MONTH / 1e9
    machine.gauge("GB-per-month", gigabytes)
    machine.check("cheap", gigabytes <= (3 if has_absent else 1.5), f"{gigabytes:.2f} GB a month")
