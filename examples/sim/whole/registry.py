"""A service registry with a bug, which `ghostnet sim run registry.ini` finds. See docs/guides/whole-nodes.md."""
import asyncio

from ghostnet import aio, sim


async def monitor(registry: aio.Space, machine: sim.Machine) -> None:
    while True:
        for service in await registry.keys():
            silence = machine.now - machine.shared[service.key]
            machine.check("no-dead-service", silence < 90, f"{service.key} is listed {silence:.0f} s after its death")
        await asyncio.sleep(10)


async def serve(registry: aio.Space, machine: sim.Machine) -> None:
    name = f"service-{machine.number}"
    machine.shared[name] = machine.now  # The monitor compares the registry with this sign of life.
    with machine.measure("register"):
        await registry.put(name, "up")
    try:
        while True:
            await asyncio.sleep(10)
            machine.shared[name] = machine.now
    finally:
        await registry.delete(name)


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.number == 0 and "ticket" not in machine.shared:
        space = await node.create_space("registry")
        machine.shared["ticket"] = await space.ticket("write")
    elif not await node.spaces():
        await node.join_space(await machine.shared.wait("ticket"), "registry")
    await (monitor if machine.number == 0 else serve)(node.space("registry"), machine)


async def finish(machines: list[sim.Machine]) -> None:
    for machine in machines:
        listed = await machine.node.space("registry").keys()
        machine.check("all-listed", len(listed) == len(machines) - 1, f"{len(listed)} services are listed")
