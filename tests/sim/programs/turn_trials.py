"""The programs of turn_costs.py. The argument names the trial, and the last machine is the distant one."""
import asyncio
import os
import statistics
import sys

from ghostnet import Conflict, NotFound, Timeout, aio, sim

DISK_STALL = 0.5  # A simulated disk sometimes stalls, so the trials judge the median. A wait for a member takes at least 1 s.
DIGITS = 8


async def increment(space: aio.Space, padding: int = 0) -> int:
    while True:
        try:
            entry = await space.entry("n", latest=True)
            number, version = int(entry.value[:DIGITS]) + 1, entry.version
        except NotFound:
            number, version = 1, 0
        except Timeout:  # The other members have kept the key busy.
            continue
        try:
            await space.put("n", b"%0*d" % (DIGITS, number) + os.urandom(padding), if_version=version, timeout=120)
            return number
        except Conflict:
            pass


async def timed_claim(space: aio.Space, machine: sim.Machine) -> float:
    started = machine.now
    await space.put(f"job/{machine.random.random()}", "mine", if_version=0)
    return machine.now - started


async def gather_exact_numbers(machine: sim.Machine, numbers: list[int]) -> list[list[int]]:
    machine.shared[f"numbers/{machine.number}"] = numbers
    everyone = [await machine.shared.wait(f"numbers/{number}") for number in range(machine.count)]
    merged = sorted(sum(everyone, []))
    machine.check("exact", merged == list(range(1, len(merged) + 1)), f"{len(set(merged))} of {len(merged)} numbers differ")
    return everyone


async def share(space: aio.Space, machine: sim.Machine) -> None:
    numbers = []
    while machine.now < machine.begin + 20:
        numbers.append(await increment(space))
    counts = [len(own) for own in await gather_exact_numbers(machine, numbers)]
    machine.check("fair", len(numbers) >= sum(counts) / machine.count / 2, f"the members have counted {counts}")
    print(f"result: {len(numbers)} of {sum(counts)}")


async def alone(space: aio.Space, machine: sim.Machine) -> None:
    if machine.number == machine.count - 1:
        round_trip = max(peer.rtt_ms or 0 for peer in await machine.node.peers()) / 1000
        trips = statistics.median([await timed_claim(space, machine) for _ in range(100)]) / round_trip
        machine.check("one-round-trip", trips <= 1.2, f"{trips} round trips")
        print(f"result: {trips:.2f} round trips")


async def cut_off(space: aio.Space, machine: sim.Machine) -> None:
    """Each machine is cut off in turn. The odd ones have used their channels just before."""
    await asyncio.sleep(18 * machine.number)
    if machine.number % 2:
        await timed_claim(space, machine)
    machine.isolate(machine.number, 12)
    await asyncio.sleep(0.1)
    first, *later = [await timed_claim(space, machine) for _ in range(20)]
    usual = statistics.median(later)
    machine.check("waits-once", first <= 6 and usual <= 0.010 and max(later) < DISK_STALL, f"the waits were {first} and {later}")
    print(f"result: {first:.1f} s, then {usual * 1000:.0f} ms")


async def large(space: aio.Space, machine: sim.Machine) -> None:
    await gather_exact_numbers(machine, [await increment(space, (1 << 20) - DIGITS) for _ in range(4)])
    print(f"result: {machine.now - machine.begin:.0f} s")


async def idle(space: aio.Space, machine: sim.Machine) -> None:
    numbers, longest = [], 0.0
    for minute in 1, 3, 13, 35:
        await asyncio.sleep(machine.begin + 60 * minute - machine.now)
        numbers += [await increment(space) for _ in range(3)]
        longest = max(longest, machine.now - machine.begin - 60 * minute)
    await gather_exact_numbers(machine, numbers)
    print(f"result: {longest:.1f} s")


async def crowd(space: aio.Space, machine: sim.Machine) -> None:
    try:
        await space.put("job", "mine", if_version=0)
        has_won = True
    except Conflict:
        has_won = False
    machine.shared[f"claim/{machine.number}"] = has_won, machine.now - machine.begin
    if machine.number == 0:
        wins, waits = zip(*[await machine.shared.wait(f"claim/{number}") for number in range(machine.count)])
        machine.check("one-winner", sum(wins) == 1 and max(waits) <= 5, f"{sum(wins)} claims have won, in {max(waits)} s")
        print(f"result: {max(waits):.1f} s")


async def main(node: aio.Client, machine: sim.Machine) -> None:
    if machine.number == 0:
        space = await node.create_space(large_values=True)
        machine.shared["ticket"] = await space.ticket("write")
    else:
        space = await node.join_space(await machine.shared.wait("ticket"))
    await asyncio.sleep(machine.begin - machine.now)
    await {trial.__name__: trial for trial in (share, alone, cut_off, large, idle, crowd)}[sys.argv[1]](space, machine)
