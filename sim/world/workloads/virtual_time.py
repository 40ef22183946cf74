"""Runs the asyncio code of one process in the simulator's time, and keeps the real clock and network away from it."""
import asyncio
import contextlib
import datetime
import functools
import gc
import hashlib
import importlib.machinery
import io
import itertools
import json
import logging
import marshal
import math
import os
import pathlib
import random
import selectors
import signal
import sys
import threading
import time
import traceback
import warnings
import weakref
from signal import setitimer  # isolate() refuses the module's function to the program.
from typing import Any, Callable, Coroutine, NoReturn, cast

from ghostnet import _http, aio, errors, sim

SETUP = "(setup)"  # GN_WHOLE_SETUP in sim/run/whole.h.
TEXT_MAX = 239  # GN_SIM_FAILURE_TEXT in sim/report/invariants.h includes a NUL.
TURN_CPU_SECONDS, TURN_REAL_SECONDS = 5, 30
BUSY_TURNS_MAX = 20000  # A program that takes this many turns without a pause of a millisecond is polling.
AWAIT_SECONDS = 60  # A correct program may be about to retrieve a task's exception that is younger than this.
WRITE_RETRY_SECONDS = 0.002
FULL_COLLECTION_TURNS = 256
TIMER_SLACK_SECONDS = 1e-6  # This is twice the precision of time.time().
HIDDEN = (__file__, sim.__file__, sys.argv[0], os.path.dirname(asyncio.__file__), "<frozen")
HANDLER_WARNING = "a signal handler never runs, because a graceful shutdown cancels main instead"
LIBRARIES = (os.path.dirname(aio.__file__) + os.sep, os.path.dirname(os.__file__) + os.sep)
IO_ERRORS = (errors.Error, asyncio.TimeoutError, TimeoutError, ConnectionError, asyncio.IncompleteReadError)


def _is_library(path: str) -> bool:
    return path.startswith((*HIDDEN, *LIBRARIES)) or not {"site-packages", "dist-packages"}.isdisjoint(path.split(os.sep))


def _is_own(path: str) -> bool:
    """Returns true for a module in or below the program's folder, which may also contain Python or the simulator."""
    return path.startswith(os.path.join(sys.path[0], "")) and not _is_library(path)


def _members(error: BaseException) -> list[BaseException]:
    is_group = type(error).__name__.endswith("ExceptionGroup")
    return [leaf for member in getattr(error, "exceptions") for leaf in _members(member)] if is_group else [error]


def _is_io_error(error: BaseException) -> bool:
    return all(isinstance(one, IO_ERRORS) and not isinstance(one, errors.Invalid) for one in _members(error))  # No fault causes Invalid.


def _program_frames(report: traceback.TracebackException) -> list[traceback.FrameSummary]:
    return [frame for frame in report.stack if _is_own(frame.filename)]


def _describe(error: BaseException) -> str:
    own = _program_frames(traceback.TracebackException.from_exception(error))
    return type(error).__name__ + (f" from {os.path.basename(own[-1].filename)}:{own[-1].lineno}" if own else "")


def _write_output(text: str) -> None:
    """Writes to the standard error. A reader that has left, as a pager does, is no fault of the program."""
    data = text.encode(errors="backslashreplace")
    with contextlib.suppress(BrokenPipeError):
        while data:
            data = data[os.write(2, data):]


class Simulator:
    """The connection to ghostnet-world, and the clocks of the current turn."""

    def __init__(self, fd: int, label: str) -> None:
        self.label = label
        self.now = 0.0
        self.monotonic_offset_us = 0  # The program's monotonic clock has a new origin at each start.
        self.is_loaded = False  # True after the program's file has been imported.
        self._fd = fd
        self._busy_turns = self.turn_ticks = 0
        self.loop: asyncio.AbstractEventLoop | None = None
        self.exit_checks: list[Callable[[], None]] = []
        _take_over_signals(self)
        self.send("start", "", os.getpid(), "")
        self._begin_turn()

    def send(self, verb: str, name: str, number: int, text: str) -> None:
        printable = "".join(c if c.isprintable() else " " for c in text[:TEXT_MAX]).encode()[:TEXT_MAX].decode(errors="ignore")
        try:
            os.write(self._fd, json.dumps([verb, name, number, printable]).encode())
        except OSError:
            os._exit(0)

    def _begin_turn(self) -> None:
        try:
            now_us, monotonic_us, self.wall_us, order = json.loads(os.read(self._fd, 256))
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
        if self._busy_turns > BUSY_TURNS_MAX:
            self.refusal(f"the program has woken {BUSY_TURNS_MAX} times without a pause. Add `await asyncio.sleep(0.001)` to its loop")()

    def on_exit(self) -> None:
        for check in self.exit_checks:
            check()

    def readline(self) -> str:
        """Returns the user's next command for the debugger, and stops the watchdog for the rest of the turn."""
        setitimer(signal.ITIMER_PROF, 0)
        line = b""
        while not line.endswith(b"\n"):
            self.send("input", "", 0, "")
            line += os.read(self._fd, 4096) or os._exit(0)
        return line.decode(errors="replace")

    def wait(self, microseconds: int) -> None:
        """Ends the turn, and returns when the next one begins. A negative time ends the process."""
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
        error = min(_members(error), key=_is_io_error)  # An I/O error is the least likely cause of a TaskGroup's failure.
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


class Task(asyncio.Task[Any]):
    __hash__ = _seeded_hash

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.add_done_callback(getattr(self.get_loop(), "on_task_done"))

    def cancel(self, msg: Any = None) -> bool:
        if self.done():  # asyncio would mark the task's exception as retrieved.
            self.cancelled_at = getattr(self, "cancelled_at", getattr(self.get_loop(), "_simulator").now)
        return not self.done() and super().cancel(msg)


class Future(asyncio.Future[Any]):
    __hash__ = _seeded_hash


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
        simulator.loop = self
        simulator.exit_checks.append(self._report_unretrieved)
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

    def on_task_done(self, task: Any) -> None:
        task.ended_at = self._simulator.now

    def _report_unretrieved(self) -> None:
        """Reports the exceptions that asyncio would log if Python released all futures now."""
        for item in gc.get_objects():
            if issubclass(type(item), asyncio.Future) and item._log_traceback:  # isinstance would evaluate a proxy.
                self.default_exception_handler({"message": "", "future": item, "exception": item.exception()})

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Applies the simulator's rules first, so that a handler of the program cannot hide an exception."""
        self.default_exception_handler(context)
        if self.get_exception_handler():
            super().call_exception_handler(context)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Ends the run for an exception of a task or a callback. A correct program can cause asyncio's other reports."""
        simulator, future, error, message = self._simulator, context.get("future"), context.get("exception"), context.get("message", "")
        if isinstance(error, (asyncio.CancelledError, SystemExit)):  # A future can store these exceptions although they have propagated.
            return
        if error is None:
            simulator.warn(f"asyncio reports: {message}")
        elif message == "a stream handler failed" and _is_io_error(error):
            simulator.warn(f"a stream handler has ended with {_describe(_members(error)[0])}")
        elif future is None:
            simulator.fail_with(error)
        elif not hasattr(future, "ended_at") or hasattr(future, "is_shielded"):  # Such a future may outlive its waiter.
            if not _is_io_error(error):
                simulator.warn(f"a program has not retrieved a future's {_describe(error)}")
        else:
            print(f"the program has not retrieved {error!r}, which a task raised at {future.ended_at:.3f} s")
            interrupted_at = getattr(future, "cancelled_at", simulator.now if simulator.is_stopping else math.inf)
            if not hasattr(future, "is_collected") and (interrupted_at >= future.ended_at + AWAIT_SECONDS or isinstance(error, AssertionError)):
                simulator.now = future.ended_at
                simulator.fail_with(error)
            simulator.warn(f"a program has not retrieved a task's {_describe(error)}")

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
            self._simulator.warn(f"{name} has returned a coroutine or task instead of awaiting it")
        if not main.cancelled() and main.result() is False:
            self._simulator.warn(f"{name} has returned False. Use machine.check to report a failure")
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
    """Writes to the standard error, with the virtual time and the machine before each line, and to the timeline."""

    def __init__(self, simulator: Simulator) -> None:
        super().__init__(open(2, "wb", 0, closefd=False), "utf-8", "backslashreplace", write_through=True)
        self._simulator, self._line = simulator, ""
        self._erase = "\r\033[K" if self.isatty() else ""  # The terminal may show the progress line.

    def write(self, text: str) -> int:
        for line in text.splitlines(keepends=True):
            _write_output(line if self._line else f"{self._erase}{self._simulator.now:9.3f} {self._simulator.label}: {line}")
            self._line = (self._line + line)[:TEXT_MAX]
            if line.endswith("\n"):
                self._simulator.send("print", "", 0, self._line.rstrip())
                self._line = ""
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
        inner = asyncio.ensure_future(arg)
        setattr(inner, "is_shielded", True)
        return real(inner)

    def gather(*tasks: Any, real: Any = asyncio.gather, **options: Any) -> Any:
        """Treats the future of asyncio.gather like a task."""
        outer = real(*tasks, **options)
        outer.add_done_callback(getattr(simulator.loop, "on_task_done"))
        for child in getattr(outer, "_children", ()) if options.get("return_exceptions") else ():
            child.is_collected = True
        return outer

    setattr(warnings, "showwarning", on_warning)
    _replace(logging, "captureWarnings", lambda capture: None)  # The original would replace on_warning.
    setattr(asyncio, "Task", Task)
    _replace(asyncio, "shield", shield)
    _replace(asyncio, "gather", gather)


def _take_over_signals(simulator: Simulator) -> None:
    """Installs the watchdogs, and keeps the program away from the timer signals, which use real time."""
    def count_tick(*arguments: object) -> None:
        """ghostnet-world sends a signal for each real second in which this process has slept."""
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


def _compile_once(sources: pathlib.Path) -> None:
    """Gives every process the code that a module had at its first import in this run, because the user may edit it meanwhile."""
    def get_code(loader: Any, name: str, real: Any = importlib.machinery.SourceFileLoader.get_code) -> Any:
        if _is_library(loader.path) or loader.path.startswith(f"{sources.parent}/"):  # A module on a simulated machine belongs to the run.
            return real(loader, name)
        copy = sources / hashlib.sha256(os.fsencode(loader.path)).hexdigest()
        if not copy.exists():
            sources.mkdir(exist_ok=True)
            copy.write_bytes(marshal.dumps(loader.source_to_code(loader.get_data(loader.path), loader.path)))
        return marshal.loads(copy.read_bytes())

    setattr(importlib.machinery.SourceFileLoader, "get_code", get_code)


def _start_debugger(simulator: Simulator, header: str = "") -> None:
    """Replaces sys.breakpointhook and pdb.set_trace. Virtual time stands still, because the turn does not end."""
    import pdb  # Most runs do not need this slow import.

    debugger = pdb.Pdb(stdin=cast(Any, simulator), stdout=sys.__stderr__, nosigint=True, readrc=False)
    setattr(debugger, "set_quit", lambda: simulator.fail(SETUP, "the debugger has ended the run"))
    print(header or "stopped at a breakpoint")
    debugger.set_trace(sys._getframe(1))


def isolate(simulator: Simulator, seed: str, uptime_us: int, sockets: set[str], sources: pathlib.Path, folder: str) -> None:
    """Makes the process deterministic. It may connect only to `sockets`. This catches mistakes, and is not a sandbox."""
    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event.startswith("socket.") and event not in ("socket.__new__", "socket.gethostname"):
            if event != "socket.connect" or arguments[1] not in sockets:
                simulator.refusal(f"{event} would use the real network. Use the node's streams instead")()
        elif event in ("subprocess.Popen", "os.system", "os.fork", "os.exec", "os.posix_spawn"):
            simulator.refusal("another process would run in real time")()
        elif event == "import" and arguments[0] == "pdb":  # import_module does not raise this event again.
            setattr(importlib.import_module("pdb"), "set_trace", functools.partial(_start_debugger, simulator))
        elif event == "sqlite3.connect" or (event == "open" and not isinstance(arguments[0], int) and not arguments[2] & os.O_WRONLY):
            with contextlib.suppress(OSError):  # The working directory may have been deleted.
                if (path := os.path.abspath(os.fsdecode(arguments[0]))).startswith(f"{folder}/"):
                    simulator.send("read", "", 0, path[len(folder) + 1:])

    gc.set_threshold(0)  # The Selector collects by turns, because the number of allocations depends on bytecode caches.
    _replace_clocks(simulator, uptime_us)
    _replace_randomness(seed)
    _report_discarded_errors(simulator)
    _compile_once(sources)
    if not os.environ.get("PYTHONBREAKPOINT"):
        sys.breakpointhook = functools.partial(_start_debugger, simulator)
    sys.stdout = sys.stderr = Output(simulator)
    sys.addaudithook(audit)
    _replace(time, "sleep", simulator.refusal("time.sleep blocks the simulation. Use `await asyncio.sleep`"))
    setattr(threading.Thread, "start", simulator.refusal("a thread would run in real time. Use an asyncio task"))
    setattr(threading.Condition, "wait", lambda self, timeout=None: timeout != 0 and
            simulator.refusal("a wait for a thread would use real time. Use asyncio.Event or asyncio.Queue")())
    setattr(_http.BlockingWaiter, "wait", simulator.refusal("ghostnet.Client blocks the simulation. Use ghostnet.aio.Client"))
    setattr(aio.Peer, "_start", simulator.refusal("a Peer would use the real network. Use the node that main receives"))
    _replace(asyncio, "run", simulator.refusal('asyncio.run would use real time. Call it under `if __name__ == "__main__"`'))
