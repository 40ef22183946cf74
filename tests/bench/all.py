#!/usr/bin/env python3
"""all.py - every bench once, and one table of all that they tell. `./dev bench all [--json] [NAME...]`

Lines "# all: [TIMES x] ARGUMENTS" in NAME.sh say how it is run here, so that all of them take some minutes. The column
ratio says how many times better ghostnet is than the best peer. As JSON: {commit, taken, hardware, load, took_s, failed, rows}.
The exit code is 1 when a bench fails; the others run all the same.
"""
import json
import os
import pathlib
import platform
import re
import signal
import subprocess
import sys
import time
from typing import Any

from libtable import rows_of

HERE = pathlib.Path(__file__).resolve().parent
LONGEST_S = 360  # of one bench


def hardware() -> dict[str, Any]:
    model = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(encoding="utf-8"), re.M)
    return {"cpu": model[1] if model else platform.machine(), "cores": len(os.sched_getaffinity(0)),
            "memory_gib": round(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30),
            "system": f"{platform.freedesktop_os_release().get('PRETTY_NAME', '?')}, Linux {platform.release()}"}


def commit() -> str:
    """GN_COMMIT, or what this tree is."""
    asked = os.environ.get("GN_COMMIT") or subprocess.run(["git", "describe", "--always", "--dirty"], cwd=HERE, capture_output=True, text=True,
                                                          check=False).stdout.strip()
    return asked or "unknown"


def ways_of(script: pathlib.Path) -> list[list[str]]:
    """The arguments of each run; once without any where nothing is said."""
    found = re.findall(r"^# all: (?:(\d+) x ?)?(.*)$", script.read_text(encoding="utf-8"), re.M) or [("", "")]
    return [arguments.split() for times, arguments in found for _ in range(int(times or 1)) if arguments != "never"]


def run(name: str) -> list[dict[str, Any]]:
    """The figures of a bench; SystemExit says why there are none."""
    script = HERE / f"{name}.sh"
    figures = []
    for arguments in ways_of(script):
        with subprocess.Popen(["bash", str(script), "--json", *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              text=True, start_new_session=True) as process:
            try:
                out, errors = process.communicate(timeout=LONGEST_S)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                raise SystemExit(f"took longer than {LONGEST_S} s") from None
        if process.returncode != 0:
            raise SystemExit((errors.strip().splitlines() or [f"exit code {process.returncode}"])[-1])
        figures += [json.loads(line) for line in out.splitlines() if line.startswith("{")]
    if not figures:
        raise SystemExit("it told no figures")
    return [{"bench": name, **figure} for figure in figures]


def show(rows: list[dict[str, Any]]) -> None:
    def text(value: float | None, form: str) -> str:
        return "" if value is None else format(value, form)
    print(f"{'':52} {'ghostnet':>12} {'spread':>7}  {'peer':14} {'':>12} {'ratio':>6}  unit")
    for row in rows:
        print(f"{row['row'][:52]:52} {row['median']:12,.2f} {text(row['spread'], '.0%'):>7}  {row['peer'] or '':14} "
              f"{text(row['peer_median'], ',.2f'):>12} {text(row['ratio'], '.2f'):>6}  {row['unit']}")


def main() -> None:
    names = [word for word in sys.argv[1:] if word != "--json"]
    names = names or sorted(path.stem for path in HERE.glob("*.sh") if ways_of(path))
    document: dict[str, Any] = {"commit": commit(), "taken": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), "hardware": hardware(),
                                "load": round(os.getloadavg()[0], 1), "took_s": {}, "failed": {}, "rows": []}
    for name in names:
        print(f"== {name}", file=sys.stderr, flush=True)
        began = time.monotonic()
        try:
            document["rows"] += rows_of(run(name))
        except (SystemExit, OSError, ValueError, KeyError) as e:
            document["failed"][name] = str(e)
            print(f"== {name} failed: {e}", file=sys.stderr, flush=True)
        document["took_s"][name] = round(time.monotonic() - began)
    if "--json" in sys.argv:
        print(json.dumps(document, indent=1))
    else:
        show(document["rows"])
    sys.exit(1 if document["failed"] else 0)


if __name__ == "__main__":
    main()
