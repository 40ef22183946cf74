"""django_cache.py - measures Django's cache operations per CPU second of the application and its server together.

One thread reads or overwrites 1,000 keys with values of 1,000 bytes. Redis runs without persistence. ghostnet and SQLite write
each value to disk before `set` returns.
"""
import argparse
import contextlib
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import time
from typing import Any, Iterator

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "tests/e2e"), str(SOURCE / "bindings/python")]

import django  # noqa: E402
from django.conf import settings  # noqa: E402
from django.core.cache import caches  # noqa: E402
from django.core.management import call_command  # noqa: E402

from libswarm import Swarm, check, wait_for  # noqa: E402
from topic_rate import cpu_seconds  # noqa: E402

KEYS, OPERATIONS, VALUE = 1000, 5000, "x" * 1000
GOALS = {"get": ("redis", 1.2), "set": ("sqlite", 1.5)}


@contextlib.contextmanager
def redis_server(path: str) -> Iterator[int]:
    """Debian's redis-server is a link to redis-check-rdb, which chooses its role by its name."""
    command = ["redis-server", "--port", "0", "--unixsocket", path, "--save", "", "--appendonly", "no"]
    with subprocess.Popen(command, executable=shutil.which("redis-server") or "redis-check-rdb", stdout=subprocess.DEVNULL) as process:
        try:
            wait_for("Redis", lambda: os.path.exists(path))
            yield process.pid
        finally:
            process.terminate()


def configure(folder: str, node_folder: str, redis_socket: str) -> None:
    settings.configure(
        SECRET_KEY="benchmark",
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{folder}/cache.sqlite3"}},
        CACHES={"default": {"BACKEND": "django.core.cache.backends.dummy.DummyCache"},
                "ghostnet": {"BACKEND": "ghostnet.django.Cache", "LOCATION": node_folder, "OPTIONS": {"space": "bench"}},
                "redis": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": f"unix://{redis_socket}"},
                "sqlite": {"BACKEND": "django.core.cache.backends.db.DatabaseCache", "LOCATION": "cache", "OPTIONS": {"MAX_ENTRIES": 2 * KEYS}}})
    django.setup()
    call_command("createcachetable")


def measure(cache: Any, operation: str, servers: list[int]) -> float:
    before = time.process_time() + cpu_seconds(servers)
    for i in range(OPERATIONS):
        if operation == "set":
            cache.set(f"key{i % KEYS}", VALUE, 3600)
        else:
            check(cache.get(f"key{i % KEYS}") == VALUE, "the cache has lost a value")
    return OPERATIONS / (time.process_time() + cpu_seconds(servers) - before)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    rates: dict[str, dict[str, list[float]]] = {"set": {}, "get": {}}
    with Swarm() as swarm, redis_server(redis_socket := f"{swarm.dir}/redis.sock") as redis_pid:
        node = swarm.start(1)[0]
        node.json("POST", "/v1/spaces", {"name": "bench", "large_values": True})
        configure(swarm.dir, node.dir, redis_socket)
        for _ in range(arguments.rounds):
            for system, servers in {"ghostnet": [node.process.pid], "redis": [redis_pid], "sqlite": []}.items():
                for operation, by_system in rates.items():
                    by_system.setdefault(system, []).append(rate := measure(caches[system], operation, servers))
                    if arguments.json:
                        print(json.dumps({"bench": "django_cache", "system": system, "metric": operation, "value": round(rate),
                                          "unit": "requests/CPU-s"}), flush=True)
    for operation, (rival, goal) in () if arguments.json else GOALS.items():
        medians = {system: statistics.median(values) for system, values in rates[operation].items()}
        print(f"{operation} per CPU second: " + ", ".join(f"{system} {rate:,.0f}" for system, rate in medians.items())
              + f"; {medians['ghostnet'] / medians[rival]:.2f} times {rival} (goal {goal})")


if __name__ == "__main__":
    main()
