#!/usr/bin/env python3
"""forecast.py - a running node exports its network, and the simulator runs the exported scenario."""
import json
import os
import subprocess

from libswarm import PATIENCE, Swarm, check, main


def an_exported_network_can_lose_a_site():
    with Swarm() as swarm:
        node, *_ = swarm.start(3)
        folder = os.path.join(swarm.dir, "export")
        exported = json.loads(node.cli("network", "export", folder, "--json").stdout)
        check(exported["peers"] == 2 and exported["biases"], f"the export lacks peers or biases: {exported}")
        for settings, crashes in ((["regions.gone=site1", "regions.gone_for=10s"], 20), (["churn.trace=sessions.csv"], 0)):
            options = [word for setting in settings for word in ("--set", setting)]
            run = subprocess.run([os.environ["GN_PROGRAM"], "sim", "run", exported["scenario"], "--duration", "2m", "--json", *options],
                                 cwd=folder, capture_output=True, text=True, timeout=60 * PATIENCE)
            check(run.stdout and json.loads(run.stdout)["churn"]["crashes"] == crashes, f"{settings}: {run}")
        swarm.drain()


if __name__ == "__main__":
    main(an_exported_network_can_lose_a_site)
