"""The machine on which `ghostnet sim run --fidelity whole` runs a program. See docs/guides/whole-nodes.md."""
from __future__ import annotations

import asyncio
import itertools
import os
import pathlib
import pickle
import re
import urllib.parse
from dataclasses import dataclass
from random import Random
from typing import Any, Callable, ContextManager, Iterator, MutableMapping, NoReturn, Protocol

from . import aio, errors

__all__ = ["Machine", "Shared"]

_operation_ids = itertools.count()
_running: dict[int, tuple[str, float]] = {}  # The name and start time of each measured block that has not ended.


class _Simulator(Protocol):
    now: float
    is_stopping: bool
    label: str

    def warn(self, text: str) -> None: ...

    def send(self, verb: str, name: str, number: int, text: str) -> None: ...

    def refusal(self, text: str, name: str) -> Callable[..., NoReturn]: ...


def _checked(name: str) -> str:
    if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z0-9_.-]{1,31}", name):
        raise ValueError(f"invalid name {name!r}: expected 1 to 31 letters, digits, dots, - or _")
    return name


def _microseconds(seconds: float) -> int:
    if not 0 <= seconds < 1e9:
        raise ValueError(f"invalid duration {seconds!r}: expected 0 to 1e9 seconds")
    return round(seconds * 1e6)


def _number_text(value: float) -> str:
    if not abs(value) <= 1e18:
        raise ValueError(f"invalid value {value!r}: expected a number from -1e18 to 1e18")
    return repr(float(value))


def _has_changed(value: Any, data: bytes) -> bool:
    """Equal values can have different pickles, and not every class defines equality, so both tests must show a change."""
    try:
        original = pickle.loads(data)
        return pickle.dumps(value) != pickle.dumps(original) and (value == original) is not True
    except (pickle.PickleError, TypeError, ValueError, AttributeError):
        return True


class Shared(MutableMapping[str, Any]):
    """A dictionary outside the simulation, which all machines share and no fault affects. Reading returns a copy."""

    def __init__(self, folder: pathlib.Path) -> None:
        self._folder = folder
        self._awaited: list[str] = []  # The simulator warns about these keys at the end of the run.
        self._copies: dict[str, tuple[Any, bytes]] = {}  # The object that was last read or assigned, and the stored bytes.
        self._unsaved: dict[str, None] = {}  # The keys whose copies have changed without an assignment.

    def _path(self, key: str) -> pathlib.Path:
        if not isinstance(key, str) or len(key.encode()) > 80:
            raise ValueError(f"invalid key {key!r}: expected a str of at most 80 bytes")
        return self._folder / f"_{urllib.parse.quote(key, safe='')}"

    def __getitem__(self, key: str) -> Any:
        if not self._path(key).exists():
            raise KeyError(key)
        self._retire_copy(key)
        data = self._path(key).read_bytes()
        value = pickle.loads(data)
        self._copies[key] = value, data
        return value

    def _retire_copy(self, key: str) -> None:
        if key in self._copies and _has_changed(*self._copies.pop(key)):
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
        self._path(key).unlink(missing_ok=True)  # Some file systems write a truncated file to the disk immediately.
        self._path(key).write_bytes(data)
        self._copies[key] = value, data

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


class _Measurement:
    def __init__(self, simulator: _Simulator, name: str) -> None:
        self._simulator, self._name = simulator, name
        self._operation: int | None = None
        self._is_used = False

    def __del__(self) -> None:
        if not self._is_used:
            self._simulator.warn(f"measure('{self._name}') has recorded nothing, because it was called without `with`")

    def __call__(self, function: object) -> NoReturn:
        raise TypeError("measure is not a decorator: write `with machine.measure(name):` inside the function")

    def __enter__(self) -> None:
        if self._operation is not None:
            raise TypeError("this measurement is already running: call machine.measure(name) for each operation")
        self._operation, self._is_used = next(_operation_ids), True
        _running[self._operation] = self._name, self._simulator.now
        self._simulator.send("begin", self._name, self._operation, "")

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> bool:
        operation, self._operation = self._operation or 0, None
        if not isinstance(error, asyncio.CancelledError) or not self._simulator.is_stopping:
            _running.pop(operation, None)
        if error is None:
            self._simulator.send("end", self._name, operation, "ok")
            return False
        causes = getattr(error, "exceptions", (error,))  # A TaskGroup raises a group.
        is_fault = all(isinstance(cause, (errors.Error, asyncio.TimeoutError, TimeoutError)) for cause in causes)
        result = getattr(causes[0], "code", "TIMEOUT") if is_fault else type(error).__name__
        is_caught = is_fault and not any(isinstance(cause, errors.Invalid) for cause in causes)  # No fault causes Invalid.
        if is_caught and self._simulator.label == "finish":
            self._simulator.warn(f"{result} has ended the operation '{self._name}' in finish, so any later check in its block was skipped")
        if operation not in _running:  # The simulator treats a shutdown like a crash.
            self._simulator.send("end", self._name, operation, result)
        return is_caught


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
    group: str = "other"  # The name of the machine's [group] in the scenario.

    @property
    def now(self) -> float:
        """The true time, which wrong clocks and suspension do not affect."""
        return self._simulator.now

    def check(self, name: str, condition: object, detail: object = "the condition is false") -> bool:
        """Counts one check of an invariant. If `condition` is false, the run continues, but fails."""
        try:
            holds = bool(condition)
            if holds and type(condition).__name__ not in ("bool", "bool_"):  # NumPy has its own class.
                raise TypeError(f"invalid condition: expected True or False, got {type(condition).__name__}. Use a comparison, all() or bool()")
            self._simulator.send("check", _checked(name), int(holds), "" if holds else f"machine {self.number}: {detail}")
        except Exception as error:  # An except clause of the program could hide a check that never counted.
            self._simulator.refusal(str(error), f"exception.{type(error).__name__}")()
        return holds

    def record(self, name: str, seconds: float, result: str = "ok") -> None:
        """Records an operation that has just ended. Any result other than "ok" counts as a failure."""
        if not isinstance(result, str):
            raise TypeError(f"invalid result {result!r}: expected 'ok' or the name of a failure")
        self._simulator.send("record", _checked(name), _microseconds(seconds), _checked(result))

    def measure(self, name: str) -> ContextManager[None]:
        """Records the block as an operation. A timeout, or a ghostnet.Error other than Invalid, is caught and becomes the result."""
        return _Measurement(self._simulator, _checked(name))

    def counter(self, name: str, amount: float = 1) -> None:
        """Adds to a counter, which survives restarts. The report plots the sum of all machines."""
        self._simulator.send("counter", _checked(name), self.number, _number_text(amount))

    def gauge(self, name: str, value: float) -> None:
        """Records a current value, such as the length of a queue. The report plots one line for each machine."""
        self._simulator.send("gauge", _checked(name), self.number, _number_text(value))

    def crash(self, number: int, seconds: float) -> None:
        """Crashes a running machine as soon as this program waits, and starts that machine again after `seconds`."""
        self._request_fault("crash", number, seconds)

    def shut_down(self, number: int, seconds: float) -> None:
        """Works like `crash`, but cancels the machine's program, and stops its node gracefully."""
        self._request_fault("shut_down", number, seconds)

    def pause(self, number: int, seconds: float) -> None:
        """Stops a machine's node for `seconds`, as SIGSTOP does. The program and the clocks keep running, and packets wait for the node."""
        self._request_fault("pause", number, seconds)

    def stall_disk(self, number: int, seconds: float) -> None:
        """Delays the syncs that a machine's node begins within the next `seconds` until the end of that time."""
        self._request_fault("stall_disk", number, seconds)

    def isolate(self, number: int, seconds: float) -> None:
        """Cuts a machine off from all other machines for `seconds`."""
        self._request_fault("isolate", number, seconds)

    def _request_fault(self, fault: str, number: int, seconds: float) -> None:
        if number not in range(self.count):
            raise ValueError(f"invalid machine {number!r}: expected a number from 0 to {self.count - 1}")
        if self.now < self.end:
            self._simulator.send(fault, "", _microseconds(seconds), str(int(number)))
        else:
            self._simulator.warn(f"machine.{fault} has no effect after machine.end")
