"""All machines write to one space. The argument is the mean number of seconds between two writes in the whole network."""
import asyncio
import sys
import warnings
from collections.abc import Sequence

from ghostnet import Incomplete, aio, sim

INTERVAL = float(sys.argv[1]) if sys.argv[1:] else 10


async def time_deliveries(space: aio.Space, machine: sim.Machine) -> None:
    started = machine.now
    async for change in await space.watch():
        if float(change.value) >= started and not change.key.startswith(f"{machine.number}/"):
            machine.record("delivery", machine.now - float(change.value))


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.number == 0 and "ticket" not in machine.shared:
        machine.shared["ticket"] = await (await node.create_space("load")).ticket("write")
    elif not await node.spaces():
        await node.join_space(await machine.shared.wait("ticket"), "load")
    space = node.space("load")
    deliveries = asyncio.create_task(time_deliveries(space, machine))
    await asyncio.sleep(machine.begin - machine.now)
    while machine.now + (pause := machine.random.expovariate(1 / INTERVAL / machine.count)) < machine.end:
        await asyncio.sleep(pause)
        with machine.measure("write"):
            name = str(machine.now)
            await space.put(f"{machine.number}/{name}", name, wait=2, timeout=10)
            (machine.folder / name).touch()
            machine.shared[f"{machine.number}/{name}"] = True
    await deliveries


async def keys_of(machine: sim.Machine) -> set[str]:
    try:
        return {entry.key for entry in await machine.node.space("load").keys()}
    except Incomplete:
        machine.check("converged", False, "the replica has never synced")
        return set()


async def finish(machines: list[sim.Machine], crashed: Sequence[sim.Machine] = ()) -> None:
    """Only a built-in workload receives `crashed`, the machines that a group's crash has stopped."""
    writers = [*machines, *crashed]
    acknowledged = {f"{machine.number}/{path.name}" for machine in writers for path in machine.folder.iterdir()}
    replicas = [await keys_of(machine) for machine in machines]
    everything = set().union(*replicas)
    writers[0].check("durable", acknowledged <= everything, f"no replica has {sorted(acknowledged - everything)}")
    written = everything | {key for key in writers[0].shared if key != "ticket"}
    if not written:
        warnings.warn("no key was written")
    if written - everything - acknowledged:
        warnings.warn("acknowledged writes were lost everywhere after their writers had returned with a new identity")
    for machine, keys in zip(machines, replicas):
        machine.check("converged", keys == everything, f"the replica has {len(keys)} of {len(everything)} keys")
        for _ in written - keys:
            machine.record("delivery", 0, "missing")
