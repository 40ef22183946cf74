#!/usr/bin/env python3
"""churn.py - measures puts and gets on loopback while nodes crash and are replaced. Fails if a stored value is not found."""
import argparse
import pathlib
import random
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402
from libswarm import Node, Swarm, check  # noqa: E402


def timed(node: Node, expected: range, method: str, path: str, body: bytes | None = None) -> float:
    """Returns the duration of a request in milliseconds."""
    connection = libswarm.Unix(f"{node.dir}/api.sock", 30)
    began = time.monotonic()
    connection.request(method, path, body, {"Content-Type": "application/octet-stream"})
    status = connection.getresponse().status
    connection.close()
    check(status in expected, f"{method} {path} returned {status}")
    return 1000 * (time.monotonic() - began)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--replacements", type=int, default=12)
    parser.add_argument("--program", default=libswarm.PROGRAM, help="the ghostnet program to measure")
    args = parser.parse_args()
    libswarm.PROGRAM = args.program
    choose = random.Random(1).choice
    puts, absent, paths = [], [], []
    with Swarm() as swarm, ThreadPoolExecutor() as pool:
        users = swarm.start(50)[:20]
        time.sleep(8)
        for turn in range(args.replacements):
            until = time.monotonic() + 3
            choose(swarm.running[len(users):]).kill()
            swarm.start(1)
            absent.append(pool.submit(timed, choose(users[1:]), range(404, 405), "GET", f"/v1/kv/{users[0].id}/absent{turn}"))
            for i in range(5):
                writer = choose(users)
                puts.append(timed(writer, range(200, 300), "POST", "/v1/records", f"{turn} {i}".encode()))
            timed(writer, range(200, 300), "PUT", f"/v1/kv/own/key{turn}", b"value")
            paths.append(f"/v1/kv/{writer.id}/key{turn}")
            time.sleep(max(0, until - time.monotonic()))
        gets = [timed(swarm.running[-1], range(200, 201), "GET", path) for path in paths]
        for name, times in ("put", puts), ("get", gets), ("get of an absent key", [future.result() for future in absent]):
            print(f"{name:<22} p50 {statistics.median(times):6.0f} ms, maximum {max(times):6.0f} ms")


if __name__ == "__main__":
    main()
