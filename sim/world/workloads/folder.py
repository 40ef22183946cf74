"""All machines add files to one synced folder. The arguments are the mean seconds between two files, and their bytes."""
import asyncio
import pathlib
import random
import sys
import warnings
from collections.abc import Sequence

from ghostnet import aio, sim

INTERVAL = float(sys.argv[1]) if sys.argv[1:] else 30
SIZE = int(sys.argv[2]) if sys.argv[2:] else 100000


def files_of(machine: sim.Machine) -> list[pathlib.Path]:
    return sorted(machine.folder.glob("synced/*.data"))


def content_of(name: str) -> bytes:
    return random.Random(name).randbytes(SIZE)


async def main(node: aio.Client, machine: sim.Machine) -> None:
    path = machine.folder / "synced"
    path.mkdir(exist_ok=True)
    if machine.number == 0 and "ticket" not in machine.shared:
        machine.shared["ticket"] = await (await node.add_folder(path)).ticket(write=True)
    elif not await node.folders():
        await node.join_folder(await machine.shared.wait("ticket"), path)
    started, seen = machine.now, set()
    await asyncio.sleep(machine.begin - machine.now)
    while True:
        if machine.now < machine.end and machine.random.random() < 1 / INTERVAL / machine.count:
            new = path / f"{machine.now}-{machine.number}.data"
            new.write_bytes(content_of(new.name))
            machine.shared[new.name] = True
        for file in files_of(machine):
            if file not in seen:
                (machine.folder / file.name).touch()  # From now on, the file must survive for as long as this disk does.
                written, writer = file.stem.split("-")
                if float(written) >= started and int(writer) != machine.number:
                    machine.record("delivery", machine.now - float(written))
            seen.add(file)
        await asyncio.sleep(1)


async def finish(machines: list[sim.Machine], crashed: Sequence[sim.Machine] = ()) -> None:
    """Only a built-in workload receives `crashed`, the machines that a group's crash has stopped."""
    everything = {file.name for machine in machines for file in (*files_of(machine), *machine.folder.glob("*.data"))}
    written = {name for name in [*machines, *crashed][0].shared if name != "ticket"}
    if not written:
        warnings.warn("no file was written")
    if written - everything:
        warnings.warn("files were lost everywhere, because all machines that had them returned with a new identity, or crashed with their group")
    for machine in machines:
        intact = {file.name for file in files_of(machine) if file.read_bytes() == content_of(file.name)}
        machine.check("converged", intact == everything, f"the folder has {len(intact)} of {len(everything)} files")
        for _ in written - intact:
            machine.record("delivery", 0, "missing")
