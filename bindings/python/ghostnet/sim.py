"""The machine on which `ghostnet sim run --fidelity whole` runs a program. See docs/guides/whole-nodes.md."""
from __future__ import annotations

import asyncio
import contextlib
import itertools
import os
import pathlib
import pickle
import re
import urllib.parse
from dataclasses import dataclass
from random import Random
from typing import Any, Iterator, MutableMapping, Protocol

from . import aio, errors

__all__ = ["Machine", "Shared"]

_operation_ids = itertools.count()


class _Simulator(Protocol):
    now: float
    is_stopping: bool

    def send(self, verb: str, name: str, number: int, text: str) -> None: ...

    def excuse(self, error: BaseException) -> None: ...


def _checked(name: str) -> str:
    if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z0-9_-]{1,31}", name):
        raise ValueError(f"invalid name {name!r}: expected 1 to 31 letters, digits, - or _")
    return name


class Shared(MutableMapping[str, Any]):
    """A dictionary outside the simulation, which all machines share and no fault affects. Reading returns a copy."""

    def __init__(self, folder: pathlib.Path) -> None:
        self._folder = folder
        self._awaited: list[str] = []  # The simulator warns about these keys at the end of the run.
        self._copies: dict[str, tuple[Any, int]] = {}  # The latest copy of each container, and its original length.
        self._unsaved: dict[str, None] = {}  # The keys whose copies have grown without an assignment.

    def _path(self, key: str) -> pathlib.Path:
        if not isinstance(key, str) or len(key.encode()) > 80:
            raise ValueError(f"invalid key {key!r}: expected a str of at most 80 bytes")
        return self._folder / f"_{urllib.parse.quote(key, safe='')}"

    def __getitem__(self, key: str) -> Any:
        if not self._path(key).exists():
            raise KeyError(key)
        self._retire_copy(key)
        value = pickle.loads(self._path(key).read_bytes())
        if isinstance(value, (list, dict, set)):
            self._copies[key] = value, len(value)
        return value

    def _retire_copy(self, key: str) -> None:
        value, length = self._copies.pop(key, ((), 0))
        if len(value) > length:
            self._unsaved[key] = None

    def _lost_changes(self) -> list[str]:
        for key in list(self._copies):
            self._retire_copy(key)
        return list(self._unsaved)

    def setdefault(self, key: str, default: Any = None) -> Any:
        if key not in self:
            self[key] = default
        return self[key]

    def __setitem__(self, key: str, value: Any) -> None:
        data = pickle.dumps(value)
        self._copies.pop(key, None)
        self._path(key).unlink(missing_ok=True)  # Some file systems write a truncated file to the disk immediately.
        self._path(key).write_bytes(data)

    def __delitem__(self, key: str) -> None:
        if not self._path(key).exists():
            raise KeyError(key)
        self._path(key).unlink()

    def __iter__(self) -> Iterator[str]:
        return iter(sorted(urllib.parse.unquote(name[1:]) for name in os.listdir(self._folder)))

    def __len__(self) -> int:
        return len(os.listdir(self._folder))

    async def wait(self, key: str) -> Any:
        """Returns the value within a second after any machine has set the key."""
        self._awaited.append(key)
        try:
            for seconds in itertools.count():
                if key in self:
                    break
                if seconds == 240:
                    print(f"still waiting for machine.shared[{key!r}] after four minutes")
                await asyncio.sleep(1)
        finally:
            self._awaited.remove(key)
        return self[key]


@dataclass(eq=False, repr=False)
class Machine:
    """A simulated machine. All times are virtual seconds since the start of the run."""
    number: int
    count: int  # The number of machines in the scenario.
    starts: int  # 1 during the program's first run on this machine, 2 after the first restart, and so on.
    node: aio.Client
    folder: pathlib.Path  # The files survive a restart, unless the machine returns with a new identity.
    shared: Shared
    random: Random
    begin: float  # The start of the measurement.
    end: float  # The end of the measurement and of the faults.
    _simulator: _Simulator

    @property
    def now(self) -> float:
        """The true time, which wrong clocks and suspension do not affect."""
        return self._simulator.now

    def check(self, name: str, condition: object, detail: object = "the condition is false") -> bool:
        """Counts one check of an invariant. If `condition` is false, the run continues, but fails."""
        if hasattr(condition, "__await__") or hasattr(condition, "__next__") or callable(condition):
            raise TypeError(f"invalid condition {condition!r}: expected its result, because the object itself is always true")
        if isinstance(condition, str) or (isinstance(condition, tuple) and [type(item) for item in condition] == [bool, str]):
            raise TypeError(f"invalid condition {condition!r}: expected a truth value, not a {type(condition).__name__}. The detail is the third argument")
        if isinstance(condition, (list, tuple, set)) and any(item is False for item in condition):
            raise TypeError("invalid condition: expected a truth value, not a list of them, which is always true. Use all()")
        holds = bool(condition)
        self._simulator.send("check", _checked(name), int(holds), "" if holds else f"machine {self.number}: {detail}")
        return holds

    def record(self, name: str, seconds: float, result: str = "ok") -> None:
        """Records an operation that has just ended. Any result other than "ok" counts as a failure."""
        if not 0 <= seconds < 1e9:
            raise ValueError(f"invalid duration {seconds!r}: expected 0 to 1e9 seconds")
        self._simulator.send("record", _checked(name), round(seconds * 1e6), _checked(result))

    @contextlib.contextmanager
    def measure(self, name: str) -> Iterator[None]:
        """Records the block as an operation. A timeout, or a ghostnet.Error other than Invalid, is caught and becomes the result."""
        operation, result = next(_operation_ids), "ok"
        self._simulator.send("begin", _checked(name), operation, "")
        try:
            yield
        except BaseException as error:
            causes = getattr(error, "exceptions", (error,))  # A TaskGroup raises a group.
            is_fault = all(isinstance(cause, (errors.Error, asyncio.TimeoutError, TimeoutError)) for cause in causes)
            result = getattr(causes[0], "code", "TIMEOUT") if is_fault else type(error).__name__
            if not is_fault or any(isinstance(cause, errors.Invalid) for cause in causes):  # No fault causes Invalid.
                raise
            self._simulator.excuse(error)
        finally:
            if result != "CancelledError" or not self._simulator.is_stopping:  # The simulator treats a shutdown like a crash.
                self._simulator.send("end", name, operation, result)
