"""batches_machine.py SEED - a workload for whole simulated nodes, which plays this seed's episode of batches.py."""
import asyncio
import contextlib
import random
import sys

from batches import SMALL_SUBJECTS, STREAM_TAIL_S, STREAMED, WORK_S, Episode, Subject
from clients import FAULTS, BatchClient, read_view
from ghostnet import aio, sim
from ghostnet._http import Request
from judge import VIEW_JUDGES, View

EPISODE = Episode.of(int(sys.argv[1]))
SUBJECTS = {subject.name: subject for subject in EPISODE.subjects}
CLIENTS = 2  # A second client writes while the first one's batch is being synced.
TICK_S = 0.75
LARGE_SHARE = 0.06
STREAM_BACKLOG, STREAM_GAP_S = 15, 0.12
AGREEMENT_MAX_S = 120


def judge(machine: sim.Machine, subject: Subject, view: View) -> None:
    rule, find_violations = VIEW_JUDGES[subject.kind]
    violation = next(find_violations(view, subject.keys), None)
    machine.check(rule, violation is None, f"at {machine.now - machine.begin:.3f} s, {violation}")


async def keep_reading(space: aio.Space, machine: sim.Machine) -> None:
    """A read after each change sees nearly every state of the replica, and is much cheaper than polling."""
    changed: dict[str, None] = dict.fromkeys(SUBJECTS)  # A restart must not show a part of a batch either.
    has_changed = asyncio.Event()

    async def watch() -> None:
        events = await space._http.events(Request("GET", "/v1/kv/{space}/{key}", space.id, "watch", query={"mark": 1}))
        while True:  # The package's own watch would request each long value.
            event = await events.read_object(None)
            if (name := event.get("data", {}).get("key", "").partition("/")[0]) in SUBJECTS:
                changed[name] = None
            has_changed.set()

    async def read() -> None:
        existing: set[str] = set()
        while await has_changed.wait():
            has_changed.clear()
            for name in list(changed):
                del changed[name]
                with contextlib.suppress(*FAULTS):
                    view = await read_view(space, SUBJECTS[name])
                    judge(machine, SUBJECTS[name], view)
                    # One view cannot show that the deletion of a move has arrived alone.
                    machine.check("totals", bool(view) or name not in existing, f"at {machine.now - machine.begin:.3f} s, {name} has no key left")
                    existing.update([name] if view else [])

    await asyncio.gather(watch(), read())


async def keep_writing(client: BatchClient, machine: sim.Machine, is_mover: bool) -> None:
    """At each tick, most clients write the same subject, and at half of the ticks they do so in the same millisecond."""
    subjects = [subject for subject in SMALL_SUBJECTS if subject.kind != "move"]
    while (tick := int(max(0.0, machine.now - machine.begin) / TICK_S) + 1) * TICK_S <= WORK_S:
        common = random.Random(f"tick {EPISODE.seed} {tick}")
        subject, spread_s = common.choice(subjects), common.choice((0, 0, 0.05, 0.4))
        await asyncio.sleep(machine.begin + tick * TICK_S - machine.now + 0.0001 + machine.random.uniform(0, spread_s))
        if is_mover and tick % 2 == 0:
            subject = SUBJECTS["job"]
        is_large = machine.random.random() < LARGE_SHARE
        for chosen in [EPISODE.large_subject] if is_large else [subject] * 2:  # The second batch replaces entries that are still on their way.
            with contextlib.suppress(*FAULTS):
                machine.counter("batches", await client.write(chosen))


async def keep_streaming(client: BatchClient, machine: sim.Machine) -> None:
    """The stream belongs to a member without a fault, and lasts until after the first victim's return."""
    streamer = min(set(range(machine.count)) - {fault.member for fault in EPISODE.faults})
    if EPISODE.large_subject != STREAMED or machine.number != streamer:
        return
    fault = EPISODE.faults[0]
    await asyncio.sleep(machine.begin + fault.at - machine.now)
    for number in range(STREAM_BACKLOG + round(STREAM_TAIL_S / STREAM_GAP_S)):
        await asyncio.sleep(0 if number < STREAM_BACKLOG else max(STREAM_GAP_S, machine.begin + fault.at + fault.seconds - machine.now))
        with contextlib.suppress(*FAULTS):
            machine.counter("batches", await client.send(STREAMED, {}))


async def cause_fault(machine: sim.Machine) -> None:
    causes = {"outage": machine.isolate, "cut": machine.isolate, "crash": machine.crash, "restart": machine.shut_down, "pause": machine.pause,
              "stall": machine.stall_disk}
    for fault in EPISODE.faults:
        if fault.member == machine.number and machine.starts == 1:
            await asyncio.sleep(machine.begin + fault.at - machine.now)
            causes[fault.kind](machine.number, fault.seconds)


async def join_as_writer(node: aio.Client, machine: sim.Machine) -> aio.Space:
    """Each member has its own ticket. If two machines with one ticket choose the same version, a hash decides for each key."""
    if machine.number == 0:
        space = await node.create_space("app")
        machine.shared["tickets"] = {number: await space.ticket("write") for number in range(1, machine.count)}
    else:
        await node.join_space((await machine.shared.wait("tickets"))[machine.number], "app")
    await node.space("app").wait_synced(3600)
    return node.space("app")


async def main(node: aio.Client, machine: sim.Machine) -> None:
    space = await join_as_writer(node, machine) if machine.starts == 1 else node.space("app")
    writers = [keep_writing(BatchClient(f"{machine.number}.{machine.starts}.{number}", space, machine.random), machine, machine.number == number == 0)
               for number in range(CLIENTS)]
    stream = keep_streaming(BatchClient(f"{machine.number}.stream", space, machine.random), machine)
    await asyncio.gather(keep_reading(space, machine), cause_fault(machine), stream, *writers)


async def finish(machines: list[sim.Machine]) -> None:
    """The readers keep running meanwhile. Equal replicas show that no member holds a batch back for ever."""
    judged, deadline = machines[0], machines[0].now + AGREEMENT_MAX_S
    written = 0
    for subject in EPISODE.subjects:
        while True:
            views = [await read_view(machine.node.space("app"), subject) for machine in machines]
            is_agreed = all(view == views[0] for view in views)
            if is_agreed or judged.now > deadline:
                break
            await asyncio.sleep(5)
        judged.check("agreement", is_agreed, f"the members still differ in {subject.name}")
        judge(judged, subject, views[0])
        written += len(views[0])
    judged.check("agreement", written > 0, "no batch has been stored, so the episode proves nothing")
