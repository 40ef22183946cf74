#!/usr/bin/env python3
"""liberrands.py - `./dev errands`: errands.mjs does every errand of the dashboard by clicking, at desktop and at phone width.

The script runs in its own network namespace, in whose LAN the nodes find each other by mDNS. That needs root or user namespaces.
Set GN_SHOTS to a folder to get a picture of each step. The arguments select tests by name."""
import json
import os
import pathlib
import shutil
import subprocess
import sys

from dashboard import SOURCE, TOOLS, missing
from libswarm import PATIENCE, Swarm, check, main
from roots import accepted, allow_pairing, answer, private_env, start_private_and_new_node, wait_exchange

LAN = """ip link set lo up && ip link add lan type veth peer name switch && ip address add 192.168.77.2/24 dev lan &&
ip link set switch up && ip link set lan up && exec "$@"
"""


def do_errands(width):
    check(not missing(), missing())
    with Swarm() as swarm:
        top, env = pathlib.Path(swarm.dir).resolve(), private_env(swarm)
        desk, laptop = start_private_and_new_node(swarm, env, ["--listen", "0.0.0.0:0", "--no-portmap"])
        allow_pairing(desk)
        for name, content in {"desk/Notes/lists/shop.txt": "shop", "desk/Notes/lists/work.txt": "work",
                              "desk/Notes/plan.txt": "first", "desk/Photos/2026/beach.jpg": "sand" * 9999,
                              "desk/Documents/<b>tax report.pdf": "numbers" * 9999, "desk/Documents/letter.txt": "hello"}.items():
            (top / name).parent.mkdir(parents=True, exist_ok=True)
            (top / name).write_text(content)
        (top / "laptop").mkdir()
        sides = [{"link": node.cli("dashboard").stdout.decode().strip(), "data": node.dir, "root": str(top / name)}
                 for node, name in ((desk, "desk"), (laptop, "laptop"))]
        run = subprocess.run(["node", os.path.join(SOURCE, "tests/e2e/errands.mjs"), str(width), json.dumps(sides)], timeout=400 * PATIENCE,
                             env=dict(os.environ, GN_TOOLS=TOOLS, GN_CHROMIUM=shutil.which("chromium")))
        check(run.returncode == 0, desk.tail() + laptop.tail())
        laptop.stop()
        swarm.drain()


def every_errand_works_on_a_desktop():
    do_errands(1280)


def every_errand_works_on_a_phone():
    do_errands(360)


def a_network_key_moves_only_after_both_sides_have_agreed():
    with Swarm() as swarm:
        host, guest = start_private_and_new_node(swarm, private_env(swarm))
        allow_pairing(host)
        for agrees in (False, True):
            hosting = accepted(host, "POST", "/v1/codes", {"action": "pair", "name": "desk"})
            code = wait_exchange(host, hosting, "code")["code"]
            joining = accepted(guest, "POST", "/v1/codes", {"action": "pair", "name": "laptop", "code": code, "via": host.listen})
            check("key of the network 'home' to laptop" in answer(host, hosting, agrees)["question"], "the question is wrong")
            if agrees:
                check("join desk's network 'home'" in answer(guest, joining, True)["question"], "the question is wrong")
            wait_exchange(host, hosting, "state", "done" if agrees else "cancelled")
            joined = wait_exchange(guest, joining, "state", "done" if agrees else "failed")
            check(os.path.exists(guest.dir + "/network.key") == agrees == joined["restart"], f"{agrees}: {joined}")
        check(joined["peer"] == host.id, str(joined))
        accepted(guest, "POST", "/v1/node/restart")
        check(guest.wait_ready().json("GET", "/v1/node")["network"] == "home", "the node is in its old network")
        guest.stop()
        swarm.drain()


if __name__ == "__main__":
    if os.environ.get("GN_ERRANDS_PID") != str(os.getpid()):
        os.execvpe("unshare", ["unshare", "-n" if os.getuid() == 0 else "-rn", "sh", "-c", LAN, "sh", sys.executable, *sys.argv],
                   dict(os.environ, GN_ERRANDS_PID=str(os.getpid())))
    main(every_errand_works_on_a_desktop, every_errand_works_on_a_phone, a_network_key_moves_only_after_both_sides_have_agreed)
