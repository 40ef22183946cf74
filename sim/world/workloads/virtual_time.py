"""Runs the asyncio code of one process in the simulator's time, and keeps the real clock and network away from it."""
import asyncio
import builtins
import datetime
import functools
import gc
import hashlib
import io
import itertools
import json
import logging
import math
import os
import pathlib
import random
import selectors
import signal
import socket
import sys
import threading
import time
import traceback
import warnings
import weakref
from signal import setitimer  # isolate() refuses the module's function to the program.
from typing import Any, Callable, Coroutine, NoReturn

from ghostnet import _http, aio, sim
from uncaught import CAUGHT, EXPECTED, HOOKS, Ledger, has_ended_in_package, is_installed, is_io_error, is_mistake, members

SETUP = "(setup)"  # GN_WHOLE_SETUP in sim/run/whole.h.
TURN_CPU_SECONDS, TURN_REAL_SECONDS = 5, 30
BUSY_TURNS_MAX = 20000  # A program that takes this many turns without a pause of a millisecond is polling.
WRITE_RETRY_SECONDS = 0.002
FULL_COLLECTION_TURNS = 256
TIMER_SLACK_SECONDS = 1e-6  # This is twice the precision of time.time().
AWAIT_SECONDS = 60  # A stop excuses an expected exception that is younger, because the program might have handled it.
HIDDEN = (__file__, sim.__file__, os.path.join(os.path.dirname(__file__), "uncaught.py"), sys.argv[0], os.path.dirname(asyncio.__file__), "<frozen")
HANDLER_WARNING = "a signal handler never runs, because a graceful shutdown cancels main instead"
LIBRARIES = (os.path.dirname(aio.__file__) + os.sep, os.path.dirname(asyncio.__file__) + os.sep)
STANDARD = os.path.dirname(os.__file__) + os.sep


def _is_own(path: str) -> bool:
    """Returns true for a module in or below the program's folder, which may also contain Python or the simulator."""
    return path.startswith(os.path.join(sys.path[0], "")) and not path.startswith((*HIDDEN, *LIBRARIES, STANDARD)) and not is_installed(path)


def finalize_modules() -> None:
    """Releases the globals of the program's modules, as Python does at its exit. Finalizers may use the other globals."""
    def rank(value: object) -> int:
        return 0 if hasattr(type(value), "__del__") else 2 if callable(value) or type(value) is type(sys) else 1

    modules = [vars(module) for module in reversed(sys.modules.values()) if _is_own(getattr(module, "__dict__", {}).get("__file__") or "")]
    for turn in range(3):
        for names in modules:
            for name in [name for name in reversed(names) if not name.startswith("__") and rank(names[name]) == turn]:
                names[name] = None
        gc.collect()


def _program_frames(report: traceback.TracebackException) -> list[traceback.FrameSummary]:
    return [frame for frame in report.stack if _is_own(frame.filename)]


def _describe(error: BaseException) -> str:
    own = _program_frames(traceback.TracebackException.from_exception(error))
    return type(error).__name__ + (f" from {os.path.basename(own[-1].filename)}:{own[-1].lineno}" if own else "")


def _is_abandoned(task: asyncio.Task[Any]) -> bool:
    """Returns true if a pending task runs the program's own code, and has not been cancelled."""
    if type(task.get_coro()).__name__ == "async_generator_athrow":  # asyncio is closing a generator that the program has left.
        return False
    is_cancelled = getattr(task, "was_cancelled", False) and getattr(task, "cancelling", lambda: 1)()  # asyncio.timeout undoes its cancel.
    return not is_cancelled and not any(frame.f_code.co_filename.startswith(LIBRARIES) for frame in task.get_stack())


def _write_output(text: str) -> None:
    """Writes to the standard error. A reader that pauses or has left, as a pager does, is no fault of the program."""
    timer = setitimer(signal.ITIMER_REAL, 0)
    data = text.encode(errors="backslashreplace")
    try:
        while data:
            data = data[os.write(2, data):]
    except BrokenPipeError:
        pass
    finally:
        setitimer(signal.ITIMER_REAL, *timer)


class Simulator:
    """The connection to ghostnet-world, and the clocks of the current turn."""

    def __init__(self, fd: int, label: str) -> None:
        self.label = label
        self.now = 0.0
        self.monotonic_offset_us = 0  # The program's monotonic clock has a new origin at each start.
        self.is_loaded = False  # True after the program's file has been imported.
        self._socket = socket.socket(fileno=fd)
        self._busy_turns = self.turn_ticks = 0
        self.loop: asyncio.AbstractEventLoop | None = None
        self.exit_checks: list[Callable[[], None]] = []
        self.uncaught = Ledger(lambda: self.now, self.fail_with, self._warn_of_hidden)
        self.send("start", "", os.getpid(), "")
        self._begin_turn()

    def send(self, verb: str, name: str, number: int, text: str) -> None:
        printable = "".join(c if c.isprintable() else " " for c in text[:239]).encode()[:239].decode(errors="ignore")
        try:
            self._socket.send(json.dumps([verb, name, number, printable]).encode())
        except OSError:
            os._exit(0)

    def _begin_turn(self) -> None:
        try:
            now_us, monotonic_us, self.wall_us, order = json.loads(self._socket.recv(256))
        except (OSError, ValueError):
            os._exit(0)
        self.monotonic_us: int = monotonic_us + self.monotonic_offset_us
        self._busy_turns = self._busy_turns + 1 if now_us / 1e6 - self.now < 0.0009 else 0
        self.now, self.is_stopping = now_us / 1e6, order != "run"
        if order == "crash":  # None of the program's own code may run.
            self.on_exit()
            self.wait(-1)
        setitimer(signal.ITIMER_PROF, TURN_CPU_SECONDS)
        self.turn_ticks = 0
        setitimer(signal.ITIMER_REAL, 1, 1)
        if self._busy_turns > BUSY_TURNS_MAX:
            self.refusal(f"the program has woken {BUSY_TURNS_MAX} times without a pause. Add `await asyncio.sleep(0.001)` to its loop")()

    def on_exit(self) -> None:
        for check in self.exit_checks:
            check()
        self.report_notes()

    def report_notes(self) -> None:
        for note in list(self.uncaught.notes.values()):
            if not self.is_excused_by_stop(note.error, note.time, may_be_expected=True):
                self._report_uncaught(note.error, note.time)

    def _report_uncaught(self, error: BaseException, raised_at: float) -> None:
        """Ends the run for a programming error. Python also discards other exceptions of a correct program."""
        if is_mistake(error) and not has_ended_in_package(error):
            print(f"no except clause of the program has caught {error!r}. If the exception is expected, catch it inside its task")
            self.now = raised_at
            self.fail_with(error)
        self.uncaught.forget([error])
        self.warn(f"no except clause of a program has caught {_describe(error)}")

    def _warn_of_hidden(self, cause: str, error: BaseException) -> None:
        self.warn(f"{cause} a program's {_describe(error)}")

    def is_excused_by_stop(self, error: BaseException, raised_at: float, may_be_expected: bool) -> bool:
        """Returns true, and warns, if the machine has stopped while the program could still have handled the exception."""
        is_excused = self.is_stopping and self.now < raised_at + AWAIT_SECONDS and may_be_expected
        if is_excused:
            self.uncaught.forget([error])
            self.warn(f"a program stopped before it had retrieved a task's {_describe(error)}")
        return is_excused

    def excuse(self, error: BaseException) -> None:
        """Reports the uncaught exceptions that an error has replaced, before that error is ignored."""
        for replaced in self.uncaught.replaced_by(error):
            self._report_uncaught(replaced, self.now)

    def wait(self, microseconds: int) -> None:
        """Ends the turn, and returns when the next one begins. A negative time ends the process."""
        setitimer(signal.ITIMER_REAL, 0)
        self.send("wait", "", microseconds, "")
        if microseconds < 0:
            os._exit(0)
        self._begin_turn()

    def fail(self, name: str, text: str) -> NoReturn:
        self.send("fail", name, 0, text)
        os._exit(1)

    def warn(self, text: str) -> None:
        """Adds a warning to the run's report. A sweep groups equal texts, so `text` names no machine and no time."""
        self.send("warn", "", 0, text)

    def _report(self, name: str, report: traceback.TracebackException, text: str) -> NoReturn:
        report.stack[:] = [frame for frame in report.stack if not frame.filename.startswith(HIDDEN)]
        _write_output(f"{self.label} failed at {self.now:.3f} s of virtual time\n{''.join(report.format())}")
        own = _program_frames(report)
        self.fail(name, f"{self.label}: " + (f"{os.path.basename(own[-1].filename)}:{own[-1].lineno}: " if own else "") + text)

    def fail_with(self, error: BaseException) -> NoReturn:
        error = max(members(error), key=is_mistake)  # The cause of a TaskGroup's error is its first mistake, or else its first member.
        kind = type(error).__name__
        name = SETUP if isinstance(error, (SyntaxError, ImportError)) and not self.is_loaded else f"exception.{kind}".encode("ascii", "replace").decode()
        self._report(name, traceback.TracebackException.from_exception(error), f"{kind}: {error}")

    def refusal(self, text: str, name: str = "program.blocked") -> Callable[..., NoReturn]:
        """Returns a function that ends the run. It raises no exception, because the program could ignore that."""
        def refuse(*arguments: object, **keywords: object) -> NoReturn:
            report = traceback.TracebackException.from_exception(RuntimeError(text))
            report.stack = traceback.extract_stack()
            if self.loop and not _program_frames(report):  # A signal has interrupted asyncio, so show where each task is waiting.
                frames = [frame for task in asyncio.all_tasks(self.loop) for frame in task.get_stack()]
                report.stack = traceback.StackSummary.extract((frame, frame.f_lineno) for frame in frames)
            self._report(name, report, text)
        return refuse


# ---- The event loop ----

_timer_numbers = itertools.count()
_addresses = random.Random()  # isolate() seeds this substitute for the addresses of objects.


def _seeded_hash(self: Any) -> int:
    """Replaces the hash of an address, so that the order of a set of tasks is arbitrary, but follows the seed."""
    if not hasattr(self, "_address"):
        self._address = _addresses.getrandbits(60)
    return int(self._address)


def _exception(self: Any) -> BaseException | None:
    """Replaces Future.exception. A call by the program, or as a callback, counts as an except clause."""
    error: BaseException | None = asyncio.Future.exception(self)
    caller, ledger = sys._getframe(1), getattr(builtins, HOOKS)
    if ledger.is_program(caller) or caller.f_code is asyncio.Handle._run.__code__:
        ledger.forget([error])
    return error


class Task(asyncio.Task[Any]):
    __hash__, exception = _seeded_hash, _exception
    was_cancelled = False

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.add_done_callback(getattr(self.get_loop(), "on_task_done"))

    def cancel(self, msg: Any = None) -> bool:
        if self.done():  # asyncio would mark the task's exception as retrieved.
            return False
        self.was_cancelled = True
        return super().cancel(msg)


class Future(asyncio.Future[Any]):
    __hash__, exception = _seeded_hash, _exception

    def set_exception(self, exception: Any) -> None:
        super().set_exception(exception)
        getattr(self.get_loop(), "failed_futures").add(self)


class Timer(asyncio.TimerHandle):
    """Fires after the earlier timers with the same deadline. With a real clock, those deadlines would differ."""
    __hash__ = _seeded_hash

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._order = self.when(), next(_timer_numbers)

    def __lt__(self, other: Any) -> bool:
        return bool(self._order < other._order)


class Generators(weakref.WeakKeyDictionary[Any, None]):
    """Replaces asyncio's WeakSet of open generators, so that they close in the order of their start and not of their addresses."""

    def add(self, generator: Any) -> None:
        self[generator] = None

    def discard(self, generator: Any) -> None:
        self.pop(generator, None)


class Selector(selectors.PollSelector):
    def __init__(self, simulator: Simulator) -> None:
        super().__init__()
        self._simulator, self._turn_numbers = simulator, itertools.count(1)
        self.main: asyncio.Task[Any] | None = None  # This task is cancelled when the machine shuts down.

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if (ready := super().select(0)) or timeout == 0:
            return ready
        is_writing = any(key.events & selectors.EVENT_WRITE for key in self.get_map().values())
        self._simulator.wait(math.ceil(min(timeout or math.inf, WRITE_RETRY_SECONDS if is_writing else 86400) * 1e6 - 0.01))
        if self._simulator.is_stopping and self.main:
            self.main.cancel()
            self.main = None
        if gc.isenabled():
            gc.collect(0 if next(self._turn_numbers) % FULL_COLLECTION_TURNS else 2)
        return super().select(0)


class Loop(asyncio.SelectorEventLoop):
    def __init__(self, simulator: Simulator) -> None:
        self._simulator, self._turns = simulator, Selector(simulator)
        super().__init__(self._turns)
        self._clock_resolution, self._asyncgens = 1e-7, Generators()
        self._failed: weakref.WeakSet[Any] = weakref.WeakSet()
        self.failed_futures: weakref.WeakSet[Any] = weakref.WeakSet()
        simulator.loop = self
        simulator.exit_checks.append(self._check_failed_tasks)
        asyncio.set_event_loop(self)

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> asyncio.TimerHandle:
        """Fires just after the deadline, as a real timer does. Rounding could otherwise make the timer seem early."""
        return super().call_at(when + TIMER_SLACK_SECONDS if when >= self.time() else when, callback, *args, context=context)

    def add_signal_handler(self, sig: int, callback: Any, *args: Any) -> None:
        self._simulator.warn(HANDLER_WARNING)

    def create_future(self) -> asyncio.Future[Any]:
        return Future(loop=self)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        return Task(coro, loop=self, **options)

    def watch_gather(self, outer: Any, returns_exceptions: bool) -> Any:
        """Treats the future of asyncio.gather like a task. The exceptions that it returns as results count as caught."""
        def on_done(outer: Any) -> None:
            if not outer.cancelled() and outer._exception is None:
                self._simulator.uncaught.forget([result for result in outer.result() if isinstance(result, BaseException)])

        def on_child_done(child: Any) -> None:
            if child._exception is not None:
                self._simulator.uncaught.expect(child._exception)

        for child in getattr(outer, "_children", ()) if returns_exceptions else ():
            child.add_done_callback(on_child_done)
        outer.add_done_callback(on_done)
        outer.add_done_callback(self.on_task_done)
        return outer

    def on_task_done(self, task: Any) -> None:
        if task._exception is not None:
            self._simulator.uncaught.note_task(task._exception, not task._log_traceback)
        if task._log_traceback and not getattr(task, "is_shielded", False):
            task.failed_at = self._simulator.now
            self._failed.add(task)

    def _check_failed_tasks(self) -> None:
        for task in self._failed:
            if task._log_traceback:
                self.default_exception_handler({"message": "", "future": task, "exception": task.exception()})
        for future in sorted(self.failed_futures, key=hash):
            if future._log_traceback:
                self._warn_of_unretrieved(future._exception)

    def _warn_of_unretrieved(self, error: BaseException) -> None:
        """Also reports an exception that the program has caught, because the program has passed that exception to a future."""
        if not is_io_error(error):
            self._simulator.warn(f"a program has not retrieved a future's {_describe(error)}")

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Applies the simulator's rules first, so that a handler of the program cannot hide an exception."""
        self.default_exception_handler(context)
        if self.get_exception_handler():
            super().call_exception_handler(context)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Ends the run, unless the machine has stopped while the program could still have handled the exception."""
        simulator, task, error = self._simulator, context.get("future"), context.get("exception") or RuntimeError(context["message"])
        simulator.excuse(error)
        if isinstance(error, asyncio.CancelledError):  # A cancelled asyncio.gather stores the cancellation as its exception.
            return
        if context.get("message") == "a stream handler failed" and all(map(is_io_error, members(error))):
            simulator.warn(f"a stream handler has ended with {_describe(members(error)[0])}")
            return
        if task and (not hasattr(task, "failed_at") or context["message"].endswith("in shielded future")):
            simulator.uncaught.add(error)  # asyncio only logs such an exception, which the program may catch elsewhere.
            if CAUGHT in vars(error) and isinstance(task, Future):
                self._warn_of_unretrieved(error)
            return
        if task:
            print(f"the program has not retrieved {error!r}, which a task raised at {task.failed_at:.3f} s")
            if simulator.is_excused_by_stop(error, task.failed_at, EXPECTED in vars(error) or not is_mistake(error)):
                return
            print("if the exception is expected, catch it inside that task")
            simulator.now = task.failed_at
        simulator.fail_with(error)

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:
        """Runs the function without a thread, and in no virtual time."""
        async def call() -> Any:
            return func(*args)
        return self.create_task(call())

    def _run_until_done(self, task: asyncio.Task[Any]) -> None:
        """Does not retrieve the task's exception, and starts no task that the program could find in asyncio.all_tasks."""
        done = self.create_future()
        task.add_done_callback(done.set_result)
        self.run_until_complete(done)

    def run_program(self, coroutine: Coroutine[Any, Any, Any]) -> None:
        """Works like asyncio.run."""
        main = self._turns.main = self.create_task(coroutine)
        self._run_until_done(main)
        name = "finish" if self._simulator.label == "finish" else "main"
        if not main.cancelled() and hasattr(main.result(), "__await__"):
            self._simulator.refusal(f"{name} has returned a coroutine or task instead of awaiting it", "program.unfinished")()
        if not main.cancelled() and main.result() is False:
            self._simulator.refusal(f"{name} has returned False. Use machine.check to report a failure", "program.unfinished")()
        if not self._simulator.is_stopping and not main.cancelled() and any(map(_is_abandoned, asyncio.all_tasks(self))):
            self._simulator.refusal(f"{name} has returned before one of its tasks. Await or cancel each task", "program.unfinished")()
        others = [task for task in asyncio.all_tasks(self) if task.cancel()]
        for task in others:
            self._run_until_done(task)
        for task in others:
            if not task.cancelled():
                task.result()
        self.run_until_complete(self.shutdown_asyncgens())
        main.result()


# ---- The rest of the standard library ----

class Output(io.TextIOWrapper):
    """Writes to the standard error, and starts each line with the virtual time and the machine."""

    def __init__(self, simulator: Simulator) -> None:
        super().__init__(open(2, "wb", 0, closefd=False), "utf-8", "backslashreplace", write_through=True)
        self._simulator, self._is_in_line = simulator, False

    def write(self, text: str) -> int:
        for line in text.splitlines(keepends=True):
            _write_output(line if self._is_in_line else f"{self._simulator.now:9.3f} {self._simulator.label}: {line}")
            self._is_in_line = not line.endswith("\n")
        return len(text)


class Builtin(functools.partial[Any]):
    """Behaves like a built-in function: it does not bind as a method, and it is copied and pickled by its name."""
    __name__: str

    def __get__(self, instance: object, owner: object = None) -> "Builtin":
        return self

    def __reduce__(self) -> Any:
        return self.__name__


def _replace(module: Any, name: str, function: Callable[..., Any]) -> None:
    builtin = Builtin(function)
    vars(builtin).update(__module__=module.__name__, __name__=name, __qualname__=name)
    setattr(module, name, builtin)


def _replace_datetime_now() -> None:
    """Changes the built-in class itself. Existing objects, such as datetime.min, would not be instances of a subclass."""
    def now(cls: Any, tz: datetime.tzinfo | None = None) -> Any:
        return cls.fromtimestamp(time.time(), tz)

    def utcnow(cls: Any) -> Any:
        return now(cls, datetime.timezone.utc).replace(tzinfo=None)

    members, = gc.get_referents(vars(datetime.datetime))  # setattr refuses a built-in class.
    members.update(now=classmethod(now), utcnow=classmethod(utcnow))
    (getattr(sys, "_clear_internal_caches", None) or sys._clear_type_cache)()


def _replace_clocks(simulator: Simulator, uptime_us: int) -> None:
    simulator.monotonic_offset_us = uptime_us - simulator.monotonic_us
    simulator.monotonic_us = uptime_us
    for name, field in (("time", "wall_us"), ("monotonic", "monotonic_us"), ("perf_counter", "monotonic_us")):
        _replace(time, name, lambda field=field: getattr(simulator, field) / 1e6)
        _replace(time, f"{name}_ns", lambda field=field: getattr(simulator, field) * 1000)
    for name in ("gmtime", "localtime", "ctime"):
        _replace(time, name, lambda at=None, real=getattr(time, name): real(time.time() if at is None else at))
    _replace(time, "asctime", lambda at=None, real=time.asctime: real(at or time.localtime()))
    _replace(time, "strftime", lambda form, at=None, real=time.strftime: real(form, at or time.localtime()))
    booted_us = round(simulator.now * 1e6) - simulator.monotonic_us  # CLOCK_BOOTTIME also counts the time of a suspend.
    clocks = {time.CLOCK_REALTIME: time.time_ns, time.CLOCK_TAI: time.time_ns,
              time.CLOCK_BOOTTIME: lambda: (round(simulator.now * 1e6) - booted_us) * 1000}
    _replace(time, "clock_gettime_ns", lambda clock: clocks.get(clock, time.monotonic_ns)())
    _replace(time, "clock_gettime", lambda clock: time.clock_gettime_ns(clock) / 1e9)
    _replace_datetime_now()


def _replace_randomness(seed: str) -> None:
    entropy = random.Random(seed).randbytes
    _replace(os, "urandom", entropy)
    setattr(random, "_urandom", entropy)
    setattr(random.Random, "seed", lambda self, a=None, version=2, real=random.Random.seed: real(self, entropy(16) if a is None else a, version))
    setattr(random, "seed", getattr(random, "_inst").seed)
    random.seed()
    _addresses.seed(f"{seed} addresses")
    setattr(asyncio.events, "TimerHandle", Timer)
    setattr(asyncio.Event, "__hash__", _seeded_hash)
    setattr(getattr(asyncio.tasks, "_GatheringFuture"), "__hash__", _seeded_hash)
    _replace(os, "getrandom", lambda size, flags=0: entropy(size))
    # The original starts the coroutines in the order of their addresses.
    _replace(asyncio, "as_completed", lambda fs, real=asyncio.as_completed, **options:
             real([*map(asyncio.ensure_future, sorted(dict.fromkeys(fs), key=lambda _: _addresses.random()))], **options))


def _report_discarded_errors(simulator: Simulator) -> None:
    """Reports the problems that Python would only print or ignore, such as a coroutine that was never awaited."""
    def on_warning(message: Warning | str, category: type[Warning], filename: str, lineno: int, *rest: object) -> None:
        simulator.warn(f"{os.path.basename(filename)}:{lineno}: {category.__name__}: {message}")

    def shield(arg: Any, real: Any = asyncio.shield) -> Any:
        """A shielded task may outlive its waiter, so its exception counts as unnoticed and not as unretrieved."""
        inner = asyncio.ensure_future(arg)
        setattr(inner, "is_shielded", True)
        return real(inner)

    def on_unraisable(event: Any) -> None:
        if isinstance(event.exc_value, AssertionError):
            simulator.fail_with(event.exc_value)
        simulator.warn(f"Python has ignored a finalizer's {_describe(event.exc_value)}")

    setattr(warnings, "showwarning", on_warning)
    _replace(logging, "captureWarnings", lambda capture: None)  # The original would replace on_warning.
    sys.unraisablehook = on_unraisable
    setattr(asyncio, "Task", Task)
    _replace(asyncio, "shield", shield)
    setattr(getattr(asyncio.tasks, "_GatheringFuture"), "exception", _exception)
    _replace(asyncio, "gather", lambda *tasks, real=asyncio.gather, return_exceptions=False:
             getattr(simulator.loop, "watch_gather")(real(*tasks, return_exceptions=return_exceptions), return_exceptions))


def _take_over_signals(simulator: Simulator) -> None:
    """Installs the watchdogs, and keeps the program away from the timer signals, which use real time."""
    def count_tick(*arguments: object) -> None:
        """Counts seconds instead of reading a clock, so that a pause of all processes counts only once."""
        simulator.turn_ticks += 1
        if simulator.turn_ticks >= TURN_REAL_SECONDS:
            simulator.refusal(f"the program has blocked for {TURN_REAL_SECONDS} real seconds")()

    def install(number: int, handler: Any, real: Any = signal.signal) -> Any:
        if callable(handler):
            simulator.warn(HANDLER_WARNING)
        return signal.SIG_DFL if number in (signal.SIGALRM, signal.SIGPROF) else real(number, handler)

    refuse = simulator.refusal("a timer signal would use real time. Use asyncio.timeout or loop.call_later")
    signal.signal(signal.SIGPROF, simulator.refusal(f"the program has computed for {TURN_CPU_SECONDS} CPU seconds without waiting. asyncio.sleep(0) does not wait"))
    signal.signal(signal.SIGALRM, count_tick)
    _replace(signal, "signal", install)
    _replace(signal, "alarm", lambda seconds: refuse() if seconds else 0)
    _replace(signal, "setitimer", lambda which, seconds, interval=0.0: refuse() if seconds else (0.0, 0.0))


def _read_once(sources: pathlib.Path, path: str) -> bytes:
    """Returns the bytes that a module had at its first import in this run, because the user may edit it meanwhile."""
    if path.startswith(f"{sources.parent}/"):  # A module on a simulated machine belongs to the run.
        return pathlib.Path(path).read_bytes()
    copy = sources / hashlib.sha256(os.fsencode(path)).hexdigest()
    if not copy.exists():
        sources.mkdir(exist_ok=True)
        copy.write_bytes(pathlib.Path(path).read_bytes())
    return copy.read_bytes()


def _erases_file(event: str, arguments: tuple[Any, ...]) -> bool:
    if event not in ("os.remove", "shutil.rmtree") and not (event == "open" and arguments[2] & os.O_TRUNC):
        return False
    path = "" if isinstance(arguments[0], int) else os.path.abspath(os.fsdecode(arguments[0]))
    return path.startswith(os.environ["HOME"] + "/") and os.path.exists(path) and os.path.getsize(path) > 0


def isolate(simulator: Simulator, seed: str, uptime_us: int, sockets: set[str], sources: pathlib.Path) -> None:
    """Makes the process deterministic. It may connect only to `sockets`. This catches mistakes, and is not a sandbox."""
    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event.startswith("socket.") and event not in ("socket.__new__", "socket.gethostname"):
            if event != "socket.connect" or arguments[1] not in sockets:
                simulator.refusal(f"{event} would use the real network. Use the node's streams instead")()
        elif simulator.label == "finish" and not simulator.is_loaded and _erases_file(event, arguments):
            simulator.fail(SETUP, f"the program's top-level code erases {arguments[0]}, but also runs before finish. Move that code into main")
        elif event in ("subprocess.Popen", "os.system", "os.fork", "os.exec", "os.posix_spawn"):
            simulator.refusal("another process would run in real time")()

    gc.set_threshold(0)  # The Selector collects by turns, because the number of allocations depends on bytecode caches.
    _replace_clocks(simulator, uptime_us)
    _take_over_signals(simulator)
    _replace_randomness(seed)
    _report_discarded_errors(simulator)
    simulator.uncaught.install(lambda path: _read_once(sources, path))
    sys.stdout = sys.stderr = Output(simulator)
    sys.addaudithook(audit)
    _replace(time, "sleep", simulator.refusal("time.sleep blocks the simulation. Use `await asyncio.sleep`"))
    setattr(threading.Thread, "start", simulator.refusal("a thread would run in real time. Use an asyncio task"))
    setattr(threading.Condition, "wait", lambda self, timeout=None: timeout != 0 and
            simulator.refusal("a wait for a thread would use real time. Use asyncio.Event or asyncio.Queue")())
    setattr(_http.BlockingWaiter, "wait", simulator.refusal("ghostnet.Client blocks the simulation. Use ghostnet.aio.Client"))
    setattr(aio.Peer, "_start", simulator.refusal("a Peer would use the real network. Use the node that main receives"))
    _replace(asyncio, "run", simulator.refusal('asyncio.run would use real time. Call it under `if __name__ == "__main__"`'))
