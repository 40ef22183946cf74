"""liballocated.py - counts the allocated bytes of nodes with allocated.c, and estimates how many bytes a node leaks.

The total is too noisy for that estimate, because one connection more or less changes the total by 100 kB. But a leak makes the blocks
of some size grow in every period of a run, whereas the blocks of connections and caches also stay constant or shrink."""
import collections
import os
import pathlib
import subprocess

PERIODS = 5
LEAK_MAX = 50_000  # bytes an hour
SMALL_BLOCK = 4096  # Most of the memory of a connection is in larger blocks.
Blocks = collections.Counter[int]  # the allocated bytes for each size of block


class Counters:
    """The allocation counters of the processes that were started with `prefix` before their command."""

    def __init__(self, folder: str, leak: int) -> None:
        self.folder = folder
        library = os.path.join(folder, "allocated.so")
        subprocess.run(["gcc", "-O2", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("allocated.c")], check=True)
        self.prefix = ["env", f"LD_PRELOAD={library}", f"GN_ALLOCATED={folder}", f"GN_LEAK={leak}"]

    def read(self, pid: int) -> Blocks:
        counters = memoryview(pathlib.Path(self.folder, str(pid)).read_bytes()).cast("q")
        return Blocks({16 * index: allocated for index, allocated in enumerate(counters) if allocated})


def steady_growth(by_minute: list[int]) -> float:
    """Returns the bytes an hour by which the minimum has at least risen from each period to the next."""
    minutes = len(by_minute) / PERIODS
    floors = [min(by_minute[round(i * minutes):round((i + 1) * minutes)]) for i in range(PERIODS)]
    return max(0, min(after - before for before, after in zip(floors, floors[1:]))) * 60 / minutes


def leak_per_hour(by_minute: list[Blocks]) -> float:
    """Adds up the growth of all sizes. The small blocks are also examined together, because a leak may have blocks of many sizes."""
    by_size = sum(steady_growth([blocks[size] for blocks in by_minute]) for size in by_minute[-1])
    return max(by_size, steady_growth([sum(blocks[size] for size in blocks if size < SMALL_BLOCK) for blocks in by_minute]))
