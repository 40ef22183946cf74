"""librealrows.py - the rows of lines.py that transfer real files and their next versions. librealdata.py defines the names of the data."""
import json
import pathlib
import time
from concurrent.futures import ThreadPoolExecutor

import librealdata
from libfolderpeers import Ghostnet
from liblinepeers import LIMIT_S, SYSTEMS, ghostnet
from liblines import Figures, Lab, Line, wait_for


def files_in(root: pathlib.Path) -> list[pathlib.Path]:
    return [path for path in (root, *sorted(root.rglob("*"))) if path.is_file()]


def disk_figures(name: str, copy: pathlib.Path) -> Figures:
    """Shows whether the copy of the sparse image has holes."""
    return {("disk used", "MB"): copy.stat().st_blocks * 512 / 1e6} if name == "image" else {}


def measure_transfer(lab: Lab, fetchers: list[str], system: str, has_patch: bool = False) -> Figures:
    """Copies src/data to all fetchers concurrently, and compares the copies with it."""
    publisher: Figures = {}
    fetch = ghostnet(lab, fetchers, figures=publisher) if has_patch and system == "ghostnet" else SYSTEMS[system](lab, fetchers)
    before, began = {host: lab.sent(host) for host in lab.lines}, time.monotonic()
    with ThreadPoolExecutor(len(fetchers)) as pool:
        list(pool.map(fetch, fetchers))
    figures = {("time", "s"): time.monotonic() - began}
    sent = {host: (lab.sent(host) - before[host]) / 1e6 for host in lab.lines}
    if len(sent) > 1:
        figures["bytes sent", "MB"] = sent["a"]
    if len(sent) == 2:
        figures["both directions", "MB"] = sum(sent.values())
    for host in fetchers:
        lab.run(host, "diff", "-rq", lab.folder / "src/data", lab.folder / host / "data")
    return figures | publisher


def measure(lab: Lab, fetchers: list[str], name: str, is_update: bool, system: str, has_patch: bool = False) -> Figures:
    for folder in "src", *fetchers:
        (lab.folder / folder).mkdir()
    librealdata.copy(name, lab.folder / "src/data")
    if is_update:
        librealdata.copy(f"{name}-old", lab.folder / "src/old")
    return measure_transfer(lab, fetchers, system, has_patch) | disk_figures(name, lab.folder / fetchers[0] / "data")


def download(source: Line, lines: list[Line], name: str, system: str, is_update: bool = False, has_patch: bool = False) -> Figures:
    """One host on each of `lines` downloads the data. With `is_update`, those hosts have the previous version. `has_patch` adds --since."""
    fetchers = {f"b{i}": line for i, line in enumerate(lines)}
    with Lab(a=source, **fetchers) as lab:
        return measure(lab, list(fetchers), name, is_update, system, has_patch)


def loopback(name: str, system: str, is_update: bool = False) -> Figures:
    with Lab(a=Line()) as lab:
        lab.namespace["b"] = lab.namespace["a"]
        lab.ip = {"a": "127.0.0.1", "b": "127.0.0.2"}
        return measure(lab, ["b"], name, is_update, system)


def synced_folder(line: Line, name: str, _system: str, is_update: bool = False) -> Figures:
    """Moves the data into a synced folder. With `is_update`, each file replaces its previous version."""
    def is_synced(side: str) -> bool:
        return bool(json.loads(pair.command(side, "status", pair.root[side], "--json"))["state"] == "synced")

    def sync(version: str) -> Figures:
        librealdata.copy(version, staging / "data")
        sizes = {path.relative_to(staging): path.stat().st_size for path in files_in(staging)}
        sent, both, began = lab.sent("a"), pair.bytes_sent(), time.monotonic()
        for path in sizes:
            (pair.root["a"] / path).parent.mkdir(exist_ok=True)
            (staging / path).rename(pair.root["a"] / path)
        copies = {pair.root["b"] / path: size for path, size in sizes.items()}
        wait_for(lambda: all(path.exists() and path.stat().st_size == size for path, size in copies.items()), "the files", LIMIT_S, 0.05)
        seconds = time.monotonic() - began
        wait_for(lambda: all(map(is_synced, pair.sides)), "ghostnet to report synced", LIMIT_S, 0.3)
        return {("time", "s"): seconds, ("bytes sent", "MB"): (lab.sent("a") - sent) / 1e6, ("both directions", "MB"): (pair.bytes_sent() - both) / 1e6}

    with Lab(a=Line(), b=line) as lab:
        pair, staging = Ghostnet(lab, lab.folder), lab.folder / "staging"
        staging.mkdir()
        pair.start()
        if is_update:
            sync(f"{name}-old")
        figures = sync(name)
        pair.compare()
        return figures | disk_figures(name, pair.root["b"] / "data")
