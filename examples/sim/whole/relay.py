"""Measures how soon a write reaches the other home after their relay has restarted. See docs/reference/whole-nodes.md."""
import asyncio

from ghostnet import aio, sim


async def write(node: aio.Client, machine: sim.Machine) -> None:
    space = await node.create_space("clock")
    machine.shared["ticket"] = await space.ticket()
    while True:
        await space.put("now", str(machine.now))
        await asyncio.sleep(1)


async def read(node: aio.Client, machine: sim.Machine) -> None:
    await node.join_space(await machine.shared.wait("ticket"), "clock")
    space = node.space("clock")
    back = await machine.shared.wait("back")
    machine.check("needs-relay", 0 < float(await space.get("now") or 0) < back - 55)
    with machine.measure("recovery"):
        while float(await space.get("now") or 0) < back:
            await asyncio.sleep(0.1)


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.group == "homes":
        await (write if machine.number == 1 else read)(node, machine)
    elif machine.now > machine.begin:
        machine.shared["back"] = machine.now
