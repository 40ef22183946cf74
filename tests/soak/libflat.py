"""libflat.py - what a process takes, minute by minute, and whether that grows."""
import math
import os
import pathlib
import re
import statistics
from typing import NamedTuple

BLOCKS = 8  # neighbouring samples are alike; the means of blocks hardly
T_95 = {2: 2.92, 3: 2.35, 4: 2.13, 5: 2.02, 6: 1.94}  # one-sided, by degrees of freedom


class Resource(NamedTuple):
    """step: it comes in pieces of at least that size, and one more now and then is no trend; 0: it changes smoothly, and an hour
    may add so much, as a share of the level or as it is."""
    unit: str
    scale: float
    step: float
    share: float = 0
    least: float = 0


RESOURCES = {
    "allocated": Resource("MB", 1e6, 0, 0.03, 3e5),
    "rss": Resource("MB", 1e6, 0, 0.03, 3e5),
    "descriptors": Resource("", 1, 1),
    "threads": Resource("", 1, 1),
    "disk": Resource("MB", 1e6, 1 << 16),  # a database grows by 256 KiB
}


def memory_of(pid: int) -> dict[str, float]:
    text = pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text(encoding="ascii")
    return {name: 1024 * int(re.search(rf"^{field}:\s+(\d+) kB", text, re.M)[1])
            for name, field in (("heap", "Anonymous"), ("rss", "Rss"), ("pss", "Pss"))}


def taken(pid: int, folder: str) -> dict[str, float]:
    """What the process and its data folder take now; cpu in seconds since its start."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
    clock = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rsplit(")", 1)[1].split()
    disk = 0
    for place, _, names in os.walk(folder):
        for name in names:
            try:
                disk += os.lstat(os.path.join(place, name)).st_blocks * 512
            except FileNotFoundError:  # removed meanwhile
                pass
    return {
        **memory_of(pid),
        "descriptors": len(os.listdir(f"/proc/{pid}/fd")),
        "threads": int(re.search(r"^Threads:\s+(\d+)", status, re.M)[1]),
        "disk": disk,
        "cpu": (int(clock[11]) + int(clock[12])) / os.sysconf("SC_CLK_TCK"),
    }


class Trend(NamedTuple):
    """A level, and what an hour adds: as fitted, and at most and at least (95 %)."""
    level: float
    slope: float
    most: float
    least: float


def rises(values: list[float], step: float) -> int:
    """How often the least of a quarter is higher than those of all quarters before."""
    size = len(values) / 4
    lows = [min(values[round(i * size):round((i + 1) * size)]) for i in range(4)]
    return sum(low >= max(lows[:i]) + step for i, low in enumerate(lows) if i > 0)


def verdict(samples: list[tuple[float, float]], resource: Resource) -> str:
    """Returns flat or grows. A stepwise resource may rise once in the last half. Other growth must exceed its limit beyond the noise."""
    if resource.step:
        return "grows" if rises([value for _, value in samples[len(samples) // 2:]], resource.step) > 1 else "flat"
    found = trend(samples)
    return "grows" if found.least > max(resource.share * found.level, resource.least) else "flat"


def trend(samples: list[tuple[float, float]]) -> Trend:
    """Of (seconds, value): a line through the means of blocks."""
    size = len(samples) / BLOCKS
    if size < 1:
        raise ValueError(f"{len(samples)} samples are too few")
    blocks = [samples[round(i * size):round((i + 1) * size)] for i in range(BLOCKS)]
    points = [(statistics.fmean(t for t, _ in block) / 3600, statistics.fmean(v for _, v in block)) for block in blocks]
    slope, start = statistics.linear_regression(*zip(*points))
    middle = statistics.fmean(t for t, _ in points)
    spread = sum((t - middle) ** 2 for t, _ in points)
    error = math.sqrt(sum((v - start - slope * t) ** 2 for t, v in points) / (BLOCKS - 2) / spread)
    bound = T_95[BLOCKS - 2] * error
    return Trend(statistics.fmean(v for _, v in samples), slope, slope + bound, slope - bound)
