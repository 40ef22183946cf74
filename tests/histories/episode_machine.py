"""episode_machine.py SEED - a workload for whole simulated nodes, which plays the episode of this seed."""
import asyncio
import sys

from clients import Client
from episode import BALLAST_BYTES, BALLAST_VALUES, LEAD_S, Episode, Member, verdict
from ghostnet import aio, sim
from ghostnet._http import Request
from machine import history_of, join, recorder

EPISODE = Episode.of(int(sys.argv[1]))
CASTING_S = 2  # Each step of the preparation has this much time.
BUSY_S = 0.25  # The clients are busy for this time before the fault. Slower requests at other times save CPU time.


async def find_cast(space: aio.Space, machine: sim.Machine) -> list[int]:
    if machine.starts == 1:
        await asyncio.sleep(machine.begin - 2 * CASTING_S - machine.now)
        listing = await space._http.call(Request("GET", "/v1/spaces/{space}/members", space.id))
        machine.shared[f"decider {machine.number}"] = listing["decider"]
        await asyncio.sleep(machine.begin - CASTING_S - machine.now)
    return cast_of(machine)


def cast_of(machine: sim.Machine) -> list[int]:
    return EPISODE.cast([number for number in range(machine.count) if machine.shared[f"decider {number}"]])


async def cause_fault(node: aio.Client, machine: sim.Machine) -> None:
    if EPISODE.is_nearly_full:
        ballast = await node.create_space("ballast")
        for number in range(BALLAST_VALUES):
            await ballast.put(str(number), machine.random.randbytes(BALLAST_BYTES))
    await asyncio.sleep(machine.begin + LEAD_S - machine.now)
    causes = {"pause": machine.pause, "stall": machine.stall_disk, "outage": machine.isolate, "cut": machine.isolate, "crash": machine.crash,
              "restart": machine.shut_down}
    if EPISODE.fault != "none":
        causes[EPISODE.fault](machine.number, machine.end - machine.now if EPISODE.fault == "cut" else EPISODE.seconds)


async def main(node: aio.Client, machine: sim.Machine) -> None:
    def now() -> float:
        return machine.now - machine.begin - LEAD_S

    def rest() -> float:
        is_first = now() < 0.001 - LEAD_S  # The first requests open the connections to the deciders.
        return (0 if is_first else max(0, -BUSY_S - now())) + machine.random.uniform(0.001, 0.01 if now() < 0.05 else 1.5)

    async def work() -> None:
        await asyncio.sleep(machine.begin - machine.now)
        client = Client(str(machine.number), space, now, recorder(machine), reads_latest=EPISODE.seed % 3 > 0)
        await Member(EPISODE, cast, machine.number, now, rest).work(lambda _: client)

    space = await join(node, machine) if machine.starts == 1 else node.space("app")
    cast = await find_cast(space, machine)
    if machine.number in cast:
        await asyncio.gather(work(), *([cause_fault(node, machine)] if (machine.number, machine.starts) == (cast[0], 1) else []))


async def finish(machines: list[sim.Machine]) -> None:
    machine, history = machines[0], history_of(machines[0])
    for rule, found in verdict(EPISODE, cast_of(machine), history).items():
        machine.check(rule, not found, "".join(found[:1]))
    machine.counter("operations", len(history))
