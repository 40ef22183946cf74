#!/usr/bin/env python3
"""outage.py [SEED...] - rehearses examples/sim/whole/relay.ini with whole nodes, and repeats each seed's outage with real nodes.

The simulator restarts the relay at a random time within a minute after its outage, so the real relay stays off equally long.
The exit code is 1 if the real homes do not recover within the scenario's limit."""
import concurrent.futures
import json
import pathlib
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from libnat import HERE, Lab, NatSwarm, enter  # noqa: E402
from libswarm import PROGRAM, check, wait_for  # noqa: E402
from spaces import join  # noqa: E402

SCENARIO = HERE.parents[1] / "examples/sim/whole/relay.ini"
UPTIME_S, LIMIT_S = 140, 60  # The simulated homes have also run for about 140 s when the relay crashes.


def rehearse(seed: int) -> tuple[float, float]:
    """Returns the relay's downtime and the recovery time, in seconds."""
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([PROGRAM, "sim", "run", SCENARIO, "--seed", str(seed), "--report", "r.json"], cwd=folder, stdout=subprocess.DEVNULL, check=True)
        run = json.loads(pathlib.Path(folder, "r.json").read_text(encoding="utf-8"))
    times = {state["event"]: state["at_s"] for state in run["report"]["timeline"]["states"] if state["machine"] == 0}
    return times["start"] - times["crash"], run["workload"]["max_ms"] / 1000


def repeat(downtime: float) -> float:
    """Returns the recovery time of real nodes, in seconds."""
    with Lab("symmetric/symmetric", pubs=1) as lab, NatSwarm(lab) as swarm:
        relay, = swarm.start_in("pub1", options=["--mode", "server", "--relay", "on", "--relay-rate", "5MB"])
        swarm.bootstrap.append(relay.address)
        writer, reader = swarm.start_in("a", "b", options=["--no-portmap"])
        space = writer.json("POST", "/v1/spaces", {})["id"]
        join(writer, space, reader)
        written = 0.0

        def newest() -> float:
            """Writes once per second, and returns the time of the newest write that the reader has."""
            nonlocal written
            if time.monotonic() >= written + 1:
                written = time.monotonic()
                check(writer.ask("PUT", f"/v1/kv/{space}/now", str(written).encode(), {"Content-Type": "application/octet-stream"})[0] < 300, "a write failed")
            status, _, body = reader.ask("GET", f"/v1/kv/{space}/now")
            time.sleep(0.1)
            return float(body) if status == 200 else 0

        def keep_writing(seconds: float) -> None:
            until = time.monotonic() + seconds
            while time.monotonic() < until:
                newest()

        keep_writing(UPTIME_S)
        relay.kill()
        crashed = time.monotonic()
        keep_writing(downtime)
        check(crashed - 5 < newest() < crashed, "the homes did not depend on the relay")
        relay.start().wait_ready()
        back = time.monotonic()
        wait_for("a new write at the other home", lambda: newest() >= back, LIMIT_S)
        return time.monotonic() - back


def compare(seeds: list[int]) -> None:
    rehearsals = [rehearse(seed) for seed in seeds]
    print("seed  relay off  recovery of whole nodes  recovery of real nodes", flush=True)
    with concurrent.futures.ThreadPoolExecutor(len(seeds)) as pool:
        for seed, (downtime, simulated), real in zip(seeds, rehearsals, pool.map(repeat, [downtime for downtime, _ in rehearsals])):
            print(f"{seed:4} {downtime:8.0f} s {simulated:22.1f} s {real:21.1f} s", flush=True)


if __name__ == "__main__":
    enter()
    compare([int(word) for word in sys.argv[1:]] or [1, 2, 3])
