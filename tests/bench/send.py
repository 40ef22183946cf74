#!/usr/bin/env python3
"""send.py - `ghostnet send` and `receive` beside croc, on emulated Internet lines. Requires root.

The sender and the rendezvous server have unlimited lines, and the receiver has the named line. The time runs from the start of the
receiver's command to its exit. Every copy is compared with its source."""
import argparse
import json
import shutil
import signal
import subprocess
import sys
import time
from typing import Any, Callable

from liblines import PROGRAM, Lab, Line, read_line, wait_for
from lines import DSL, FAR, create_data
from libtable import rows_of

LIMIT_S = 60  # of one transfer
HEAD_START_S = 2  # the time that a person needs at least to pass the code on
ROWS = {"dsl, 32 MiB": (DSL, 32), "far, 128 MiB": (FAR, 128), "dsl, 3,000 small files": (DSL, 0), "far, 3,000 small files": (FAR, 0)}

Prepared = tuple["subprocess.Popen[str]", list[str]]  # the running sender, and the receiver's command


def ghostnet(lab: Lab, _is_folder: bool) -> Prepared:
    program = PROGRAM
    via = f"{lab.ip['c']}:4747"
    lab.start_node("c", lab.folder / "node", via, "--mode", "server")
    sender = lab.spawn("a", program, "send", "data", "--via", via, cwd=lab.folder / "src", stdout=subprocess.PIPE)
    return sender, [program, "receive", read_line(sender), "--yes", "--via", via]


def croc(lab: Lab, is_folder: bool) -> Prepared:
    """A folder is sent with --zip, because croc otherwise waits for a round trip per file. Random data does not compress."""
    program = str(shutil.which("croc"))
    lab.spawn("c", program, "relay")
    lab.wait_for_port("c", 9009)
    command = ["env", "CROC_SECRET=4821-benchmark-of-croc", program, "--relay", f"{lab.ip['c']}:9009", "--yes", "--ignore-stdin",
               "--no-compress", "--disable-clipboard"]
    sender = lab.spawn("a", *command, "send", "--no-local", *["--zip"] * is_folder, "data", cwd=lab.folder / "src")
    wait_for(lambda: ":9009" in lab.run("a", "ss", "-tn"), "croc's sender", step=0.2)  # croc's receiver fails if it arrives first
    return sender, command


def measure(system: Callable[[Lab, bool], Prepared], line: Line, mib: int) -> float:
    with Lab(a=Line(), b=line, c=Line()) as lab:
        create_data(lab, mib)
        sender, receive = system(lab, mib == 0)
        time.sleep(HEAD_START_S)
        began = time.monotonic()
        lab.run("b", "timeout", LIMIT_S, *receive, cwd=lab.folder / "b", stdin=subprocess.DEVNULL)
        took = time.monotonic() - began
        lab.run("b", "diff", "-rq", lab.folder / "src/data", lab.folder / "b/data")
        if sender.wait(LIMIT_S) != 0:
            raise RuntimeError(f"the sender exited with {sender.returncode}")
        return took


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench send", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=1, help="how often each row is measured (default: 1)")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    systems = [ghostnet, croc] if shutil.which("croc") else [ghostnet]
    if croc not in systems:
        print("croc is not installed, so only ghostnet is measured", file=sys.stderr)
    figures: list[dict[str, Any]] = []
    failed = False
    for name in list(ROWS) * arguments.rounds:
        for system in systems:
            try:
                value = round(measure(system, *ROWS[name]), 2)
            except (RuntimeError, subprocess.TimeoutExpired) as error:
                print(f"failed: {name}, {system.__name__}: {error}", file=sys.stderr)
                failed = True
                continue
            figures.append({"bench": "send", "system": system.__name__, "metric": name, "value": value, "unit": "s"})
            if arguments.json:
                print(json.dumps(figures[-1]), flush=True)
    for row in [] if arguments.json else rows_of(figures):
        peer = f"  {row['peer']} {row['peer_median']:6.2f} s  ratio {row['ratio']:.2f}" if row["peer"] else ""
        print(f"{row['row']:30} ghostnet {row['median']:6.2f} s{peer}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
