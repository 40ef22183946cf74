#!/usr/bin/env python3
"""run.py BUILD... - runs the tests of the builds concurrently, and prints failures, skips, the costliest tests and the count."""
import argparse
import collections
import contextlib
import json
import os
import pathlib
import re
import signal
import sys
import time
from typing import Any

from catalog import Test, registered_tests, split_into_cases
from scheduler import Result, run_tests

# Tests that wait long start first, and short computations start last, so that no processor is idle at the end.
ORDER = ("nat", "e2e", "lint", "sim", "unit")
PROGRESS_SECONDS = 30
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
Record = dict[str, Any]


def parse_selection(text: str) -> tuple[re.Pattern[str], re.Pattern[str]]:
    test, _, case = text.partition(":")
    try:
        return re.compile(test), re.compile(case)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"invalid regular expression '{text}': {error}") from error


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("builds", metavar="BUILD", nargs="+", type=pathlib.Path, help="a build folder, such as build/dev")
    parser.add_argument("-R", "--match", metavar="TEST[:CASE]", type=parse_selection, default="",
                        help="run the tests and cases whose names match these regular expressions")
    parser.add_argument("-L", "--labels", metavar="A,B", help="run the tests that have one of these labels")
    parser.add_argument("--without", metavar="A,B", default="", help="omit the tests that have one of these labels")
    parser.add_argument("--repeat", metavar="N", type=int, default=1, help="run each test N times; every run must pass")
    parser.add_argument("--results", metavar="FILE", type=pathlib.Path, help="write the results and times to this JSON file")
    parser.add_argument("--complete", metavar="FILE", type=pathlib.Path,
                        help="omit the tests that passed according to these results, and fail if a test ran in no build")
    parser.add_argument("-j", "--cores", metavar="N", type=int, default=len(os.sched_getaffinity(0)), help="the number of processors to use")
    args = parser.parse_args()
    if args.cores < 1 or args.repeat < 1:
        parser.error("expected a positive number for --cores and --repeat")
    for build in args.builds:
        if not (build / "CTestTestfile.cmake").is_file():
            parser.error(f"{build} is not a build folder with tests")
    return args


def select_tests(args: argparse.Namespace, earlier: list[Record]) -> list[Test]:
    test_pattern, case_pattern = args.match
    tests = [test for build in args.builds for test in registered_tests(build)
             if test_pattern.search(test.name) and (not args.labels or test.labels & set(args.labels.split(",")))]
    passed = {(record["name"], record["build"]) for record in earlier if record["status"] == "passed"}
    tests = [test for test in split_into_cases(tests, args.cores) if case_pattern.search(test.name.partition(":")[2])
             and test.labels.isdisjoint(args.without.split(",")) and (test.name, test.build) not in passed]
    return sorted(tests, key=lambda test: [label not in test.labels for label in ORDER])


def status_of(result: Result) -> str:
    return "failed" if result.failure else "skipped" if result.skips else "passed"


def record_of(result: Result) -> Record:
    return {"name": result.test.name, "build": result.test.build, "status": status_of(result),
            "seconds": round(result.seconds, 2), "cpu_seconds": round(result.cpu_seconds, 2)}


def fallbacks_among(tests: list[Test]) -> dict[str, Test]:
    """Returns the extended tests of the plain build that need to run only if the sanitizer build skips them."""
    sanitized = {test.name for test in tests if test.build == "asan"}
    return {test.name: test for test in tests
            if test.build == "dev" and test.name in sanitized and "extended" in test.labels and "both-builds" not in test.labels}


def run_with_progress(tests: list[Test], cores: int) -> list[Result]:
    results = []
    fallbacks = fallbacks_among(tests)
    pending = collections.deque(test for test in tests if fallbacks.get(test.name) is not test)
    total = len(pending)
    started = reported = time.monotonic()
    with contextlib.closing(run_tests(pending, cores)) as finished:
        for result in finished:
            results.append(result)
            if result.skips and result.test.name in fallbacks:
                pending.appendleft(fallbacks.pop(result.test.name))
                total += 1
            if result.failure:
                print(f"FAILED {result.test}: {result.failure}\n{result.output.rstrip()}\n", flush=True)
            if time.monotonic() - reported >= PROGRESS_SECONDS:
                reported = time.monotonic()
                print(f"   {len(results)} of {total} tests after {reported - started:.0f} s", flush=True)
    print(f"   {len(results)} tests in {time.monotonic() - started:.0f} s")
    return results


def summarize(results: list[Result], earlier: list[Record], must_run: bool) -> bool:
    """Prints the summary, and returns whether the run succeeded."""
    statuses = [status_of(result) for result in results]
    ran = {record["name"] for record in [*earlier, *map(record_of, results)] if record["status"] != "skipped"}
    ran |= {name.partition(":")[0] for name in ran}  # One build can skip a whole script whose cases another build lists.
    print("The tests with the most CPU time:")
    for result in sorted(results, key=lambda result: -result.cpu_seconds)[:5]:
        print(f"{result.cpu_seconds:7.1f} s  {result.test}")
    for index, result in enumerate(results):
        if result.failure:
            print(f"FAILED {result.test}: {result.failure}")
        elif result.test.name not in ran and must_run:
            statuses[index] = "failed"
            print(f"FAILED {result.test} ran in no build: {result.skips[0]}")
        elif result.test.name not in ran:
            print(f"skipped {result.test}: {result.skips[0]}")
    print(", ".join(f"{statuses.count(status)} {status}" for status in ("passed", "failed", "skipped")))
    return "passed" in statuses and "failed" not in statuses


def main() -> int:
    args = parse_arguments()
    earlier = json.loads(args.complete.read_text()) if args.complete else []
    if failed := [record["name"] for record in earlier if record["status"] == "failed"]:
        sys.exit(f"run.py: cannot complete the run in {args.complete}, because these tests failed: {', '.join(failed)}")
    if args.results:
        args.results.unlink(missing_ok=True)  # An interrupted run must not leave older results behind.
    tests = select_tests(args, earlier) * args.repeat
    if not tests:
        sys.exit("run.py: no test matches the selection")
    results = run_with_progress(tests, args.cores)
    if args.results:
        args.results.write_text(json.dumps([record_of(result) for result in results], indent=1))
    return 0 if summarize(results, earlier, args.complete is not None) else 1


def exit_on_signal(received: int, _: object) -> None:
    for number in STOP_SIGNALS:  # A second signal must not interrupt the stopping of the tests.
        signal.signal(number, signal.SIG_IGN)
    sys.exit(128 + received)


if __name__ == "__main__":
    for stop_signal in STOP_SIGNALS:
        signal.signal(stop_signal, exit_on_signal)
    sys.exit(main())
