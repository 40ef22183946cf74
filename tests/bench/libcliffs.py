"""libcliffs.py - the rows of lines.py that double one quantity at a time, and report each step whose cost is out of proportion."""
import random
import sys
from dataclasses import dataclass, replace

from liblines import Figures, Lab, Line
from librealrows import measure_transfer

SOURCE = Line(100, 50)
FETCHER = Line(100, 100)
RISE, FALL = 3, 2 / 3
NOISE = {"s": 0.2, "MB": 0.02}  # A smaller difference is never a cliff.


@dataclass(frozen=True)
class Work:
    size: int = 4_000_000  # of each file
    files: int = 0  # 0 means a single file instead of a folder
    edits: int = 0  # the number of small insertions into an earlier version of the single file
    fetchers: int = 1


@dataclass(frozen=True)
class Series:
    description: str
    quantity: str
    first: int
    steps: int
    work: Work = Work()


SERIES = {
    "size": Series("one file of 64 kB to 66 MB", "size", 64_000, 11),
    "crowd": Series("eight fetchers, one file of 64 kB to 66 MB", "size", 64_000, 11, Work(fetchers=8)),
    "files": Series("1 to 4,096 files of 8 kB", "files", 1, 13, Work(size=8_000)),
    "edits": Series("1 to 1,024 insertions into 16 MB", "edits", 1, 11, Work(size=16_000_000)),
    "fetchers": Series("1 to 16 fetchers, one file of 4 MB", "fetchers", 1, 5),
}


def create_data(lab: Lab, work: Work) -> None:
    source, rng = lab.folder / "src", random.Random(1)
    if work.files:
        (source / "data").mkdir()
        for i in range(work.files):
            (source / f"data/file{i}").write_bytes(rng.randbytes(work.size))
        return
    old = rng.randbytes(work.size)
    if work.edits:
        (source / "old").write_bytes(old)
    cuts = [0, *sorted(rng.sample(range(work.size), work.edits)), work.size]
    (source / "data").write_bytes(b"new".join(old[start:end] for start, end in zip(cuts, cuts[1:])))


def measure_step(work: Work, rtt_ms: float, system: str) -> Figures:
    fetchers = {f"b{i}": replace(FETCHER, rtt_ms=rtt_ms / 2) for i in range(work.fetchers)}
    with Lab(a=replace(SOURCE, rtt_ms=rtt_ms / 2), **fetchers) as lab:
        for folder in "src", *fetchers:
            (lab.folder / folder).mkdir()
        create_data(lab, work)
        figures = measure_transfer(lab, list(fetchers), system)
    return {key: figures[key] for key in (("time", "s"), ("bytes sent", "MB"))}


def find_cliffs(before: Figures, after: Figures, value: int) -> Figures:
    """Returns the factor of each figure that has more than tripled, or has fallen by a third, in the step to `value`."""
    return {(f"{metric}, cliff at {value}", "x"): after[metric, unit] / old for (metric, unit), old in before.items()
            if abs(after[metric, unit] - old) > NOISE[unit] and not FALL * old < after[metric, unit] <= RISE * old}


def climb(series: Series, rtt_ms: float, system: str) -> Figures:
    """Prints the figures of each step, and returns their sums and the cliffs."""
    steps: list[Figures] = []
    cliffs: Figures = {}
    for value in (series.first << i for i in range(series.steps)):
        step = measure_step(replace(series.work, **{series.quantity: value}), rtt_ms, system)
        found = find_cliffs(steps[-1], step, value) if steps else {}
        print(f"  {series.quantity} {value:>10,} {step['time', 's']:7.2f} s {step['bytes sent', 'MB']:8.2f} MB{'  cliff' * bool(found)}",
              file=sys.stderr, flush=True)
        steps.append(step)
        cliffs |= found
    return {key: sum(step[key] for step in steps) for key in steps[0]} | cliffs
