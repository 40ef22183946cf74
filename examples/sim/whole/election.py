"""A leader election with a failover bug, which `ghostnet sim run election.ini` finds. See docs/guides/whole-nodes.md."""
import asyncio
import time

from ghostnet import aio, sim


async def join(node: aio.Client, machine: sim.Machine) -> aio.Space:
    if machine.number == 0 and "ticket" not in machine.shared:
        machine.shared["ticket"] = await (await node.create_space("election")).ticket("write")
    elif not await node.spaces():
        await node.join_space(await machine.shared.wait("ticket"), "election")
    await node.space("election").wait_synced(3600)
    return node.space("election")


def check_leadership(machine: sim.Machine, since: float) -> None:
    """A space is not a lock, so two leaders may overlap briefly."""
    machine.shared[f"term {machine.number}"] = since, machine.now
    for other in set(range(machine.count)) - {machine.number}:
        began, ended = machine.shared.get(f"term {other}", (0, 0))
        overlap = ended - max(since, began)
        machine.check("one-leader", overlap < 30, f"machine {other} has also led for {overlap:.0f} s")


async def main(node: aio.Client, machine: sim.Machine) -> None:
    """Each machine holds a key that begins with its start time. The machine with the oldest key leads."""
    space = await join(node, machine)
    own_key = f"{time.time():.0f}/{machine.number}"
    await space.hold(own_key, "", ttl=15)
    saved = machine.folder / "leader"
    role, since = "", machine.now
    while True:
        oldest = min([own_key, *(entry.key for entry in await space.keys())])
        if oldest == own_key:
            saved.touch()
            new_role = "leads as the oldest member"
        elif saved.exists():
            new_role = "leads, as saved on disk"
        else:
            new_role = f"follows machine {oldest.split('/')[1]}"
        if new_role != role:
            role, since = new_role, machine.now
            print(role)
            machine.counter("role-changes")
        machine.gauge("is-leader", role.startswith("leads"))
        if role.startswith("leads"):
            check_leadership(machine, since)
        await asyncio.sleep(5)
