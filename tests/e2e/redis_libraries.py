"""Unmodified locks and rate limiters give exact results with one client on each of three members, also during a rolling restart.

A worker in the folder redis_workers takes a library's name, a Redis URL and a file. For each line of its input, the worker takes that many numbers,
and prints them on one line. A limiter returns its own count. Under a lock, the worker increments the file, which only that lock protects."""
import concurrent.futures
import contextlib
import pathlib
import subprocess

from kv_conflicts import make_team
from libredis import token_of
from libswarm import SANITIZED, Node, Swarm, check, extended, main
from turns import REDIS, wait_for_deciders

HERE = pathlib.Path(__file__).resolve().parent
WORKERS = HERE / "redis_workers"
NPM = HERE.parents[1] / "build/tools/redis-locks"
COUNT = 25


def take_numbers(worker):
    print(COUNT, file=worker.stdin, flush=True)
    numbers = [int(word) for word in worker.stdout.readline().split()]
    check(len(numbers) == COUNT, f"{worker.args[-3]} has returned {numbers}")
    return numbers


def count_through_restarts(command, libraries, requirement, cwd=None):
    if SANITIZED or not pathlib.Path(requirement).exists():
        return f"SKIPPED: this case needs the plain build and {requirement} (./dev test --all installs it)"

    def start_worker(library, node):
        arguments = [library, f"redis://{space}:{token_of(node)}@{node.redis}", f"{swarm.dir}/{library}"]
        pathlib.Path(arguments[-1]).write_text("0")
        worker = stack.enter_context(subprocess.Popen([*command, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=cwd))
        stack.callback(worker.kill)
        return worker

    def start_counting(members):
        return [(library, pool.submit(take_numbers, workers[library, node])) for library in libraries for node in members]

    def collect(counting):
        for library, future in counting:
            numbers[library] += future.result(timeout=90)

    with Swarm(REDIS) as swarm, concurrent.futures.ThreadPoolExecutor(3 * len(libraries)) as pool, contextlib.ExitStack() as stack:
        nodes, space = make_team(swarm, ["write", "write"], sealed=True)
        wait_for_deciders(nodes, space)
        workers = {(library, node): start_worker(library, node) for library in libraries for node in nodes}
        numbers = {library: [] for library in libraries}
        # Laravel's limiter can reset its counter if several clients make the first hit together, with any Redis server.
        collect(start_counting(nodes[:1]))
        collect(start_counting(nodes))
        for restarted, end in zip(nodes, [Node.stop, Node.kill, Node.stop]):
            counting = start_counting([node for node in nodes if node is not restarted])
            end(restarted)
            restarted.options += ["--redis", restarted.redis]  # The same workers return to a member that has lost its scripts.
            restarted.start().wait_ready()
            collect(counting + start_counting([restarted]))
        for library, taken in numbers.items():
            check(sorted(taken) == list(range(1, 13 * COUNT + 1)), f"{library} has taken {sorted(taken)}")
    return ""


@extended
def python_libraries_count_exactly():
    return count_through_restarts(["/usr/bin/python3", "-B", WORKERS / "worker.py"], ["django-redis", "limits", "redis-py"],
                                  "/usr/lib/python3/dist-packages/limits")


@extended
def javascript_libraries_count_exactly():
    # A module in an argument imports from the working directory.
    return count_through_restarts(["node", "--input-type=module", "--eval", (WORKERS / "worker.mjs").read_text()],
                                  ["rate-limit-redis", "rate-limiter-flexible", "redis-semaphore", "redlock"], NPM / "node_modules", cwd=NPM)


@extended
def php_libraries_count_exactly():
    return count_through_restarts(["php", WORKERS / "worker.php"], ["laravel-limiter", "laravel-lock", "laravel-funnel", "malkusch"],
                                  "/usr/share/php/Malkusch/Lock")


@extended
def rack_attack_counts_exactly():
    return count_through_restarts(["ruby", WORKERS / "worker.rb"], ["rack-attack"], "/usr/share/doc/ruby-rack-attack")


if __name__ == "__main__":
    main(python_libraries_count_exactly, javascript_libraries_count_exactly, php_libraries_count_exactly, rack_attack_counts_exactly)
