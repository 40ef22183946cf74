"""The program of slow_member.py. Machine 0 writes small transactions at the rate in the argument, and machine 1 loses its line every minute."""
import asyncio
import sys

from ghostnet import Put, aio, sim

ACCOUNTS = 2000
OUTAGE_S = 25
versions: dict[str, int] = {}


async def keep_writing(space: aio.Space, machine: sim.Machine, per_second: float) -> None:
    while machine.now < machine.end:
        began = machine.now
        keys = [f"account/{number}" for number in machine.random.sample(range(ACCOUNTS), 2)]
        versions.update(zip(keys, await space.batch([Put(key, machine.random.randbytes(100)) for key in keys])))
        await asyncio.sleep(max(0.0, began + 1 / per_second - machine.now))


async def cause_outages(machine: sim.Machine) -> None:
    for minute in range(round((machine.end - machine.begin) / 60)):
        await asyncio.sleep(machine.begin + 60 * minute - machine.now)
        machine.isolate(1, OUTAGE_S)
        await asyncio.sleep(OUTAGE_S)
        machine.shared[f"missed {minute}"] = machine.now, dict(versions)


async def catch_up(space: aio.Space, machine: sim.Machine) -> None:
    for minute in range(round((machine.end - machine.begin) / 60)):
        returned_at, missed = await machine.shared.wait(f"missed {minute}")
        while missed and machine.now < returned_at + 60 - OUTAGE_S:
            await asyncio.sleep(1)
            stored = {entry.key: entry.version for entry in await space.keys("account/")}
            missed = {key: version for key, version in missed.items() if stored.get(key, 0) < version}
        machine.check("caught-up", not missed, f"{len(missed)} keys are still outdated at the next outage")
        print(f"result: {machine.now - returned_at:.0f} s")


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.number == 1:
        await catch_up(await node.join_space(await machine.shared.wait("ticket")), machine)
        return
    space = await node.create_space()
    machine.shared["ticket"] = await space.ticket("write")
    await asyncio.sleep(machine.begin - machine.now)
    writers = [keep_writing(space, machine, float(sys.argv[1]) / 4) for _ in range(4)]
    await asyncio.gather(cause_outages(machine), *writers)
