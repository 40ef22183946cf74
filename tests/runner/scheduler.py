"""scheduler.py - runs as many tests at a time as the processors can serve.

Most end-to-end cases wait for timers, but some keep several processors busy, so no fixed number of concurrent tests suits
both. The scheduler starts another test whenever few threads are runnable. Linters and simulations seldom wait, and need a tenth
more CPU time when they share a processor and its caches, so the scheduler runs only one of them for each processor."""
import collections
import contextlib
import dataclasses
import os
import pathlib
import signal
import subprocess
import tempfile
import time
from collections.abc import Generator

from catalog import Test

TICK_SECONDS = 0.02
LOAD_SMOOTHING = 0.1  # This is the weight of the latest sample in the moving average of runnable threads.
RUNNABLE_PER_CORE = 2
TESTS_PER_CORE_MIN = 2  # Other programs on a busy machine must not stall the run.
TESTS_PER_CORE_MAX = 12
CPU_BOUND_LABELS = frozenset({"lint", "sim", "step", "fuzz-replay"})
CLEAN_UP_SECONDS = 5
SKIPPED = 77
# In its own network namespace, a test cannot take a port that another test has released for a moment.
ISOLATE = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]


@dataclasses.dataclass(frozen=True)
class Result:
    test: Test
    failure: str  # The cause of the failure is empty if the test passed or was skipped.
    skips: list[str]  # These are the reasons why the test, or a part of the test, did not run.
    output: str
    seconds: float
    cpu_seconds: float


class Execution:
    """A running test. Its processes form a process group, which ends with the test."""

    def __init__(self, test: Test, prefix: list[str], jobs: int) -> None:
        self.test = test
        self.output = tempfile.TemporaryFile()
        self.started = time.monotonic()
        self.interrupted: float | None = None
        environment = {**test.environment, "GN_JOBS": str(jobs)}
        self.process = subprocess.Popen([*prefix, *test.command], cwd=test.directory, env=environment, stdin=subprocess.DEVNULL,
                                        stdout=self.output, stderr=subprocess.STDOUT, start_new_session=True)

    def send(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def stop(self) -> None:
        """Interrupts the test, so that it can remove its mounts and namespaces. A later call kills the test."""
        if self.interrupted is None:
            self.interrupted = time.monotonic()
            self.send(signal.SIGINT)
        elif time.monotonic() - self.interrupted > CLEAN_UP_SECONDS:
            self.send(signal.SIGKILL)

    def poll(self) -> Result | None:
        seconds = time.monotonic() - self.started
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        if pid == 0:
            if seconds > self.test.timeout:
                self.stop()
            return None
        code = self.process.returncode = os.waitstatus_to_exitcode(status)
        self.send(signal.SIGKILL)
        with self.output:
            self.output.seek(0)
            output = self.output.read().decode(errors="replace")
        skips = [line.partition("SKIPPED")[2].lstrip(" :]") for line in output.splitlines() if "SKIPPED" in line]
        failure = ""
        if self.interrupted is not None:
            failure = f"timed out after {self.test.timeout:.0f} s"
        elif code == SKIPPED:
            skips = skips or [output.strip()]
        elif code != 0:
            failure = f"exit code {code}" if code > 0 else f"signal {-code}"
        return Result(self.test, failure, skips, output, seconds, usage.ru_utime + usage.ru_stime)


def runnable_threads() -> int:
    """Counts the runnable threads of the machine, without the caller."""
    return int(pathlib.Path("/proc/loadavg").read_text().split()[3].split("/")[0]) - 1


def command_prefix() -> list[str]:
    """A shell ignores some signals in background commands, but tests rely on their default actions."""
    prefix = ["env", "--default-signal"]
    isolated = subprocess.run([*prefix, *ISOLATE, "true"], capture_output=True, check=False).returncode == 0
    return prefix + ISOLATE if isolated else prefix


def may_start(test: Test, running: list[Execution], cores: int, load: float) -> bool:
    if test.labels & CPU_BOUND_LABELS:
        return sum(1 for execution in running if execution.test.labels & CPU_BOUND_LABELS) < cores
    return len(running) < cores * (TESTS_PER_CORE_MAX if load < RUNNABLE_PER_CORE * cores else TESTS_PER_CORE_MIN)


def run_tests(pending: collections.deque[Test], cores: int) -> Generator[Result, None, None]:
    """Starts the tests in order, and yields each result. The caller may add tests meanwhile. Closing the generator stops the running tests."""
    prefix = command_prefix()
    jobs = max(1, cores // len(pending))  # A test runs several compilers at a time only if processors would otherwise be idle.
    running: list[Execution] = []
    load = 0.0
    try:
        while pending or running:
            load += LOAD_SMOOTHING * (runnable_threads() - load)
            if pending and may_start(pending[0], running, cores, load):
                running.append(Execution(pending.popleft(), prefix, jobs))
                load += 1  # The average would notice the new process too late.
            time.sleep(TICK_SECONDS)
            for execution in list(running):
                if result := execution.poll():
                    running.remove(execution)
                    yield result
    finally:
        while running := [execution for execution in running if not execution.poll()]:
            for execution in running:
                execution.stop()
            time.sleep(TICK_SECONDS)
