#!/usr/bin/env python3
"""folders_random.py - a short run of the checker for synced folders. `./dev soak --folders` runs it at full length."""
import pathlib
import runpy

from libswarm import Swarm, extended, main

Run = runpy.run_path(str(pathlib.Path(__file__).resolve().parent.parent / "soak/folders.py"))["Run"]


@extended
def random_edits_on_three_members_end_with_equal_trees_and_lose_nothing():
    with Swarm() as swarm:
        run = Run(swarm, seed=1, partitions=False)
        run.round(150, faults=2, pause=0.01, patience=60)
        swarm.drain()


main(random_edits_on_three_members_end_with_equal_trees_and_lose_nothing)
