#!/usr/bin/env python3
"""held.py - held keys and large batches between two homes, with a 600 ms round trip and after an address change."""
import json
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from libnat import Lab, NatSwarm, enter  # noqa: E402
from libswarm import check, main, wait_for  # noqa: E402
from held_keys import hold  # noqa: E402
from kv_batches import batch, fillers, summary  # noqa: E402
from spaces import join  # noqa: E402


def a_held_key_outlasts_a_slow_path_and_a_new_address():
    with Lab("portres/portres") as lab, NatSwarm(lab) as swarm:
        swarm.start_public(2)
        holder, member = swarm.start_in("a", "b")
        lab.run("impair", "a", "delay=300")
        lab.run("impair", "b", "delay=300")
        space = holder.json("POST", "/v1/spaces", {})["id"]
        join(holder, space, member)
        wait_for("the member", lambda: summary(holder, space)["reached"] == 1, 60)

        def is_visible():
            return member.ask("GET", f"/v1/kv/{space}/service")[0] == 200

        def seconds_missing(seconds):
            missing, until = 0, time.monotonic() + seconds
            while time.monotonic() < until:
                missing += 0.2 * (not is_visible())
                time.sleep(0.2)
            return missing
        conn, response = hold(holder, space, "service", 10)
        wait_for("the held key", is_visible, 20)
        check(seconds_missing(15) == 0, "the key expired while it was held")
        began = time.monotonic()
        status, result = batch(holder, space, fillers(4096), "?wait=2&timeout=60")
        check(status == 200, json.dumps(result))
        batch_s = time.monotonic() - began
        lab.run("renumber", "a", "198.51.100.77")
        missing = seconds_missing(40)
        check(seconds_missing(10) == 0, "the key has not returned after the address change")
        response.close()
        conn.close()
        wait_for("the release of the key", lambda: not is_visible(), 5)
        return f"a batch of 4,096 keys took {batch_s:.1f} s, and the key was missing for {missing:.1f} s after the address change"


if __name__ == "__main__":
    enter()
    main(a_held_key_outlasts_a_slow_path_and_a_new_address)
