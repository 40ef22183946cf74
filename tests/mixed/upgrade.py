"""A node of an earlier release is stopped, upgraded and started: it is the same node, with all that it had and did.

usage: upgrade.py OLD_PROGRAM [COMMAND]; GN_PROGRAM is the new one. COMMAND, for a shell, upgrades in between: with a
package both programs have one path.
"""
import filecmp
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from libswarm import Swarm, check, main, wait_for  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
COMMAND = sys.argv.pop(1) if len(sys.argv) > 1 else None
NEW = os.path.abspath(libswarm.PROGRAM)
MIB = 1 << 20
OLDEST_SUPPORTED = (0, 8)  # The nodes of earlier releases must be upgraded together.


def write_file(path: str, size: int) -> str:
    with open(path, "wb") as f:
        for _ in range(0, size, MIB):
            f.write(os.urandom(min(MIB, size)))
    return path


def kv_put(node: libswarm.Node, space: str, key: str, value: bytes) -> None:
    status, _, answer = node.ask("PUT", f"/v1/kv/{space}/{key}", value, {"Content-Type": "application/octet-stream"})
    check(status == 200, f"{key} in {space}: {status} {answer!r}")


def kv_get(node: libswarm.Node, space: str, key: str) -> bytes:
    status, _, answer = node.ask("GET", f"/v1/kv/{space}/{key}")
    check(status == 200, f"{key} of {space} after the upgrade: {status} {answer!r}")
    return answer


def transfer(node: libswarm.Node, number: int) -> dict:
    return node.json("GET", f"/v1/transfers/{number}")


def release_of(status: dict) -> tuple[int, int]:
    major, minor = status["version"].split(".")[:2]
    return int(major), int(minor)


def identity_values_spaces_shares_and_downloads_outlive_an_upgrade():
    with Swarm() as swarm:
        libswarm.PROGRAM = OLD
        other, node = swarm.start(2)
        before = node.json("GET", "/v1/node")
        key = node.put(b"a value")["key"]
        kv_put(node, "own", "mine", b"of the own space")
        spaces = {sealed: node.json("POST", "/v1/spaces", {"sealed": sealed})["id"] for sealed in (False, True)}
        for space in spaces.values():
            kv_put(node, space, "shared", b"of a replicated space")
        small, large, target = (os.path.join(swarm.dir, name) for name in ("small", "large", "target"))
        link = node.json("POST", "/v1/files", {"path": write_file(small, 3 * MIB)})["link"]
        wanted = other.json("POST", "/v1/files", {"path": write_file(large, 1024 * MIB)})["link"]
        number = node.json("POST", "/v1/transfers", {"link": wanted, "path": target})["id"]
        had = wait_for("some of the download", lambda: transfer(node, number)["have"])
        node.stop()
        check(not os.path.exists(target), "the download was over before the upgrade: nothing is proved")

        if COMMAND:
            subprocess.run(COMMAND, shell=True, check=True, stdout=subprocess.DEVNULL)
        libswarm.PROGRAM = NEW
        if release_of(before) < OLDEST_SUPPORTED:
            other.stop()
            other.start().wait_ready()
            node.options += ["--bootstrap", other.address]
        node.start().wait_ready()
        after = node.json("GET", "/v1/node")
        check(after["id"] == before["id"], "it is another node")
        check(node.get(key) == b"a value", "the value is lost")
        check(kv_get(node, "own", "mine") == b"of the own space", "the own space has another value")
        for space in spaces.values():
            check(kv_get(node, space, "shared") == b"of a replicated space", "a replicated space has another value")
            kv_put(node, space, "later", b"x")  # its keys to write are here, too
        wait_for("the download", lambda: os.path.exists(target), 60)
        check(filecmp.cmp(large, target, shallow=False), "the download has other bytes")
        copy = os.path.join(swarm.dir, "copy")
        done = other.cli("fetch", link, "-o", copy)
        check(done.returncode == 0 and filecmp.cmp(small, copy, shallow=False), f"the share is lost: {done.stderr!r}")
        return f"{had // MIB} of 1024 MiB came before it"


if __name__ == "__main__":
    main(identity_values_spaces_shares_and_downloads_outlive_an_upgrade)
