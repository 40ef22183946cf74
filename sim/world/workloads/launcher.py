"""launcher.py FOLDER PROGRAM ARGUMENTS - forks one process for each start of a machine, and runs the program in it.

The standard input is a socket to ghostnet-world. docs/design/whole-node-simulator.md describes the messages.
"""
import gc

gc.disable()  # The imports below create many objects, and no garbage.

import asyncio
import atexit
import contextlib
import importlib.util
import inspect
import io
import json
import os
import pathlib
import random
import re
import shlex
import shutil
import signal
import socket
import sys
from typing import Any

HERE = pathlib.Path(__file__).parent
sys.path.insert(1, str(HERE.parent))  # The simulator's copy of the package precedes any installed copy.
sys.dont_write_bytecode = HERE.is_relative_to("/usr")  # A package manager would not remove the caches.

from ghostnet import aio, sim
from virtual_time import SETUP, Loop, Simulator, isolate

FINISH_SECONDS = 600
FILES = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO)
HANG_SECONDS = 60
UPTIME_US, REBOOT_US = (60_000_000, 86_400_000_000), (5_000_000, 60_000_000)  # The monotonic clock at a first and at a later start.


def load(simulator: Simulator, path: pathlib.Path) -> Any:
    spec = importlib.util.spec_from_file_location("__workload__", path)
    if not spec or not spec.loader or not path.is_file():
        simulator.fail(SETUP, f"cannot read the program {path}")
    sys.path[0] = str(path.parent)
    del sys.modules["virtual_time"]  # The program may have a module with this name.
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    if not inspect.iscoroutinefunction(getattr(module, "main", None)):
        simulator.fail(SETUP, f"{path.name}: expected `async def main(node, machine)`")
    if hasattr(module, "finish") and not inspect.iscoroutinefunction(module.finish):
        simulator.fail(SETUP, f"{path.name}: expected `async def finish(machines)`")
    for name, value in vars(module).items():
        if not hasattr(module, "finish") and inspect.iscoroutinefunction(value) and [*inspect.signature(value).parameters] == ["machines"]:
            simulator.warn(f"{name}(machines) does not run at the end, because its name is not finish")
    return module


def check_built_in_arguments(simulator: Simulator, name: str, words: list[str]) -> None:
    patterns = [r"\d+(\.\d+)?"] if name == "space" else [r"\d+(\.\d+)?", r"\d+"]
    if len(words) > len(patterns) or not all(re.fullmatch(pattern, word) and float(word) > 0 for pattern, word in zip(patterns, words)):
        expected = "a number of seconds" if name == "space" else "a number of seconds and a number of bytes"
        simulator.fail(SETUP, f"invalid arguments '{shlex.join(words)}' of the workload {name}: expected at most {expected}, positive and without a unit")


def warn_of_unfinished_work(simulator: Simulator, machine: sim.Machine) -> None:
    for name, began in sim._running.values():
        if machine.now >= began + HANG_SECONDS:
            simulator.warn(f"the operation '{name}' had lasted more than a minute when its program stopped")
    for key in machine.shared._lost_changes():
        simulator.warn(f"a program has changed a copy of machine.shared[{key!r}] without assigning it")
    for key in machine.shared._awaited:
        if machine.now > machine.end and key not in machine.shared:
            simulator.warn(f"a program was still waiting for machine.shared[{key!r}] at the end of the run")


def enter_home(home: pathlib.Path, is_finish: bool) -> None:
    """Makes the usual places for a program's files lead to its machine, and never to the real user's folders."""
    temporary = home.parent / "tmp"
    if not is_finish:
        shutil.rmtree(temporary, ignore_errors=True)
    temporary.mkdir(exist_ok=True)
    os.chdir(home)
    for name in [name for name in os.environ if name.startswith("XDG_")]:
        del os.environ[name]
    os.environ.update(HOME=str(home), TMPDIR=str(temporary), XDG_RUNTIME_DIR=str(temporary), GHOSTNET_SYSTEM_DIR=str(home.parent / "ghostnet"))


def run(simulator: Simulator, order: dict[str, Any]) -> None:
    """Runs `main` for one machine, or `finish` for all machines."""
    root, name = pathlib.Path(os.path.normpath(sys.argv[1])), sys.argv[2]
    path = pathlib.Path(name).absolute() if name.endswith(".py") else HERE / f"{name}.py"
    try:
        sys.argv = [str(path), *shlex.split(sys.argv[3])]
    except ValueError as error:
        simulator.fail(SETUP, f"invalid arguments of the workload: {str(error).lower()}")
    if path.parent == HERE:
        check_built_in_arguments(simulator, name, sys.argv[1:])
    seed = f"{order['seed']} {order['finish']} {order['machines']}"
    (root / "shared").mkdir(exist_ok=True)
    machines = [sim.Machine(number, order["count"], starts, aio.Client(root / f"{number:02}/ghostnet"), root / f"{number:02}/home",
                            sim.Shared(root / "shared"), random.Random(f"{seed} {number}"), order["begin"] / 1e6, order["end"] / 1e6, simulator,
                            next((group for first, group in reversed(order["groups"]) if first <= number), "other"))
                for number, starts in order["machines"]]
    if not machines:
        simulator.fail(SETUP, "no machine has run the program")
    if order["finish"] and path.is_file() and b"finish" not in path.read_bytes():
        return
    enter_home(machines[0].folder, order["finish"])
    loop = Loop(simulator)
    simulator.exit_checks.append(lambda: warn_of_unfinished_work(simulator, machines[0]))
    uptime_us = random.Random(f"{seed} uptime").randrange(*(UPTIME_US if machines[0].starts == 1 else REBOOT_US))
    isolate(simulator, seed, uptime_us, {str(machine.folder.parent / "ghostnet/api.sock") for machine in machines}, root / "sources", str(path.parent))
    program = load(simulator, path)
    simulator.is_loaded = True
    if not order["finish"]:
        loop.run_program(program.main(machines[0].node, machines[0]))
    elif hasattr(program, "finish"):
        loop.call_later(FINISH_SECONDS, simulator.refusal(f"finish has not returned within {FINISH_SECONDS} virtual seconds", "program.unfinished"))
        crashed = [machine for machine in machines if machine.number in order["stopped"]] if path.parent == HERE else []
        running = [machine for machine in machines if machine not in crashed]
        loop.run_program(program.finish(running, crashed) if crashed else program.finish(machines))


def clean_up() -> None:
    """Does the visible work of Python's exit for the objects that were created after the fork."""
    def layer(item: object) -> int:
        """A finalizer may write to a text file, which may write through a compressor to a binary file."""
        kind = type(item)  # isinstance would evaluate a proxy.
        return 1 if issubclass(kind, io.TextIOWrapper) else 3 if issubclass(kind, FILES) else 2 if issubclass(kind, io.IOBase) else 0

    atexit._run_exitfuncs()
    items = [item for item in gc.get_objects() if hasattr(type(item), "__del__") and not hasattr(type(item), "__await__")]
    for item in sorted(items, key=layer):
        with contextlib.suppress(Exception):
            (item.flush if isinstance(item, FILES) else item.__del__)()


def become_program(fd: int, order: dict[str, Any], label: str) -> None:
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    simulator = Simulator(fd, label)
    try:
        run(simulator, order)
    except BaseException as error:
        is_stop = isinstance(error, asyncio.CancelledError) and simulator.is_stopping
        is_exit = isinstance(error, SystemExit) and not error.code and not order["finish"]  # finish must reach all of its checks.
        if not is_stop and not is_exit:
            simulator.fail_with(error)
    simulator.on_exit()
    clean_up()
    simulator.wait(-1)


def serve() -> None:
    orders = socket.socket(fileno=0)
    processes: dict[str, int] = {}
    gc.freeze()  # The collector would otherwise copy the shared pages into every process.
    gc.enable()
    sys.dont_write_bytecode = True  # The user's folders stay unchanged.
    while (received := socket.recv_fds(orders, 1 << 16, 1))[0]:
        order, (fd,) = json.loads(received[0]), received[1]
        label = "finish" if order["finish"] else f"machine {order['machines'][0][0]}"
        if label in processes:
            os.waitpid(processes[label], 0)
        processes[label] = os.fork()
        if processes[label] == 0:
            try:
                become_program(fd, order, label)
            finally:
                os._exit(1)
        os.close(fd)
    os.killpg(os.getpid(), signal.SIGKILL)  # This process leads the group of all programs.


if __name__ == "__main__":
    serve()
