"""machine.py WORK... - a workload for whole simulated nodes. WORK is `conditions`, `claims` or `locks`, and the judge checks the history."""
import asyncio
import itertools
import sys
from collections import Counter
from typing import Awaitable, Callable

from clients import FAULTS, Client
from ghostnet import aio, sim
from judge import Operation, violations

SLOT_S = 10
CRON_SLOT_S = 60
CLAIM_MAX_S = 5
VOTERS = 3
HOLD_TIMES_S = (0.2, 2, 25)  # The longest time exceeds a grant, so it needs renewals.


async def join(node: aio.Client, machine: sim.Machine) -> aio.Space:
    if machine.number == 0 and "ticket" not in machine.shared:
        machine.shared["ticket"] = await (await node.create_space("app")).ticket("write")
    elif not await node.spaces():
        await node.join_space(await machine.shared.wait("ticket"), "app")
    await node.space("app").wait_synced(3600)
    machine.shared[f"id {machine.number}"] = (await node.status()).id
    return node.space("app")


async def name_voters(space: aio.Space, machine: sim.Machine, first: int) -> None:
    numbers = [(first + i) % machine.count for i in range(VOTERS)]
    await space.set_voters([await machine.shared.wait(f"id {number}") for number in numbers])


async def keep_changing_voters(space: aio.Space, machine: sim.Machine) -> None:
    """The first voters are named before the faults begin."""
    await asyncio.sleep(machine.begin - 30 - machine.now)
    while machine.now < machine.end:
        try:
            await name_voters(space, machine, machine.random.randrange(machine.count))
            machine.counter("changes-of-voters")
            await asyncio.sleep(machine.random.uniform(60, 180))
        except FAULTS:
            await asyncio.sleep(SLOT_S)


async def repeat(machine: sim.Machine, work: Callable[[], Awaitable[None]]) -> None:
    await asyncio.sleep(machine.begin - machine.now)
    while machine.now < machine.end:
        await work()
        await asyncio.sleep(machine.random.uniform(0, 0.5))


async def in_each_slot(machine: sim.Machine, work: Callable[[str], Awaitable[None]], slot_s: int = SLOT_S) -> None:
    """All machines begin at the same moment, as cron jobs do."""
    while (slot := int(max(machine.now, machine.begin) / slot_s) + 1) * slot_s < machine.end:
        await asyncio.sleep(slot * slot_s - machine.now)
        await work(f"slot/{slot}")
        await asyncio.sleep(0.001)  # Rounding must not repeat the slot.


async def claim_in_time(client: Client, machine: sim.Machine, key: str) -> None:
    began = machine.now
    with machine.measure("claim"):
        await client.claim(key)
    machine.check("claim-in-time", machine.now - began <= CLAIM_MAX_S, f"{key} took {machine.now - began:.1f} s")


def recorder(machine: sim.Machine) -> Callable[[Operation], None]:
    keys: dict[int, tuple[str, Operation]] = {}  # Keeping each operation prevents the reuse of its id.
    numbers = itertools.count()

    def record(operation: Operation) -> None:
        key, _ = keys.setdefault(id(operation), (f"operation {machine.number}.{machine.starts}/{next(numbers)}", operation))
        machine.shared[key] = operation

    return record


def history_of(machine: sim.Machine) -> list[Operation]:
    return [machine.shared[key] for key in machine.shared if key.startswith("operation ")]


async def main(node: aio.Client, machine: sim.Machine) -> None:
    client = Client(f"{machine.number}.{machine.starts}", await join(node, machine), lambda: machine.now, recorder(machine))
    work = []
    if "conditions" in sys.argv:
        work += [repeat(machine, lambda: client.increment("counter")), in_each_slot(machine, client.claim)]
    if "claims" in sys.argv:
        work += [in_each_slot(machine, lambda key: claim_in_time(client, machine, key), CRON_SLOT_S)]
    if "locks" in sys.argv:
        work += [repeat(machine, lambda: client.hold("lock", machine.random.choice(HOLD_TIMES_S), timeout=60)),
                 in_each_slot(machine, lambda slot: client.run_once(f"job/{slot}", timeout=SLOT_S))]
        work += [keep_changing_voters(client.space, machine)] if machine.number == 0 else []
    await asyncio.gather(*work)


async def finish(machines: list[sim.Machine]) -> None:
    machine = machines[0]
    history = history_of(machine)
    found = violations(history)
    machine.check("one-server", not found, found[:1])
    for kind, count in Counter(operation.kind for operation in history if operation.result is not None).items():
        machine.counter(kind, count)
