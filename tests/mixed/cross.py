"""Moves backups and data folders between two architectures, and compares their simulations.

usage: cross.py FOREIGN_PROGRAM [--large]; GN_PROGRAM is the native program. `./dev cross ARCH` runs this script after
mixed.py, which tests the two programs in one swarm. --large also transfers a file of more than 4 GiB in both directions.
"""
import contextlib
import json
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from libswarm import Node, Swarm, check, main  # noqa: E402

FOREIGN = os.path.abspath(sys.argv.pop(1))
NATIVE = os.path.abspath(libswarm.PROGRAM)
LARGE = "--large" in sys.argv
if LARGE:
    sys.argv.remove("--large")
DIRECTIONS = ((NATIVE, FOREIGN), (FOREIGN, NATIVE))
VALUES = {f"key{n}": bytes([n]) * (n * 37) for n in range(1, 200)}  # The larger values need overflow pages.
libswarm.PATIENCE = 6


@contextlib.contextmanager
def using(program):
    libswarm.PROGRAM = program
    try:
        yield
    finally:
        libswarm.PROGRAM = NATIVE


def run(node, *words, timeout=60):
    done = node.cli(*words, timeout=timeout)
    check(done.returncode == 0, f"{words[0]} exited with {done.returncode}: {done.stderr}")
    return done.stdout.decode().strip()


def fill(node):
    """Stores a record and a space, and returns the record's key and the space's id."""
    space = node.json("POST", "/v1/spaces", {})["id"]
    for key, value in VALUES.items():
        status = node.ask("PUT", f"/v1/kv/{space}/{key}", value, {"Content-Type": "application/octet-stream"})[0]
        check(status == 200, f"writing {key} returned {status}")
    return node.put(b"a record")["key"], space


def verify(node, identity, record, space):
    check(node.id == identity, "the node has another id")
    check(node.get(record) == b"a record", "the record is missing")
    for key, value in VALUES.items():
        check(node.ask("GET", f"/v1/kv/{space}/{key}")[2] == value, f"{key} differs")


def backups_move_in_both_directions():
    for source, target in DIRECTIONS:
        with Swarm() as swarm:
            backup, secret = os.path.join(swarm.dir, "backup"), pathlib.Path(swarm.dir, "passphrase")
            secret.write_text("a passphrase for this test\n")
            with using(source):
                first = Node(swarm, 0).start().wait_ready()
                stored = fill(first)
                run(first, "backup", backup, "--passphrase-file", secret)
                first.stop()
            with using(target):
                second = Node(swarm, 1)
                run(second, "restore", backup, "--passphrase-file", secret)
                for _ in range(2):  # The second start reads the converted store.
                    verify(second.start().wait_ready(), first.id, *stored)
                    second.stop()


def a_data_folder_moves_there_and_back():
    with Swarm() as swarm:
        shared, copy = pathlib.Path(swarm.dir, "shared"), pathlib.Path(swarm.dir, "copy")
        shared.write_bytes(os.urandom(3_000_000))
        node = Node(swarm, 0).start().wait_ready()
        identity, stored, link = node.id, fill(node), run(node, "share", shared)
        node.stop()
        for program in (FOREIGN, NATIVE):
            with using(program):
                verify(node.start().wait_ready(), identity, *stored)
                run(node, "fetch", link, "-o", copy)
                check(copy.read_bytes() == shared.read_bytes(), "the shared file differs")
                copy.unlink()
                node.stop()


def simulations_have_the_same_trace_hash():
    hashes = set()
    for program in (NATIVE, FOREIGN):
        command = [program, "sim", "run", "bamboo", "--nodes", "60", "--duration", "3m", "--seed", "7", "--json"]
        hashes.add(json.loads(subprocess.run(command, capture_output=True, check=False).stdout)["trace_hash"])
    check(len(hashes) == 1, f"the hashes differ: {hashes}")
    return hashes.pop()


def a_file_over_4_gib_moves_in_both_directions():
    if not LARGE:
        return "SKIPPED: needs --large"
    for source, target in DIRECTIONS:
        with Swarm() as swarm:
            shared, copy = os.path.join(swarm.dir, "shared"), os.path.join(swarm.dir, "copy")
            with open(shared, "wb") as f:
                for offset in (0, 1 << 31, 1 << 32, (1 << 32) + 5_000_000):
                    f.seek(offset)
                    f.write(os.urandom(100_000))
            with using(source):
                link = run(Node(swarm, 0).start().wait_ready(), "share", shared, timeout=600)
            with using(target):
                run(Node(swarm, 1).start().wait_ready(), "fetch", link, "-o", copy, timeout=600)
            check(subprocess.run(["cmp", shared, copy], check=False).returncode == 0, "the copy differs")


main(backups_move_in_both_directions, a_data_folder_moves_there_and_back, simulations_have_the_same_trace_hash,
     a_file_over_4_gib_moves_in_both_directions)
