"""tests/runner reports every failure and skip of small example builds, and leaves no process behind."""
import contextlib
import pathlib
import subprocess
import sys
import tempfile

from libswarm import check, extended, main, wait_for

HERE = pathlib.Path(__file__).resolve().parent
RUNNER = [sys.executable, HERE.parent / "runner/run.py"]
SCRIPT = f"""exec {sys.executable} - "$@" <<'END'
from libswarm import check, extended, main
def passes(): pass
def skips(): return "SKIPPED: a tool is missing"
@extended
def fails(): check(False, "wrong value")
main(passes, skips, fails)
END"""


@contextlib.contextmanager
def builds(label="unit", timeout=60, **tests_by_build):
    """Yields a folder with the named builds. Each build maps the names of its tests to shell scripts."""
    with tempfile.TemporaryDirectory() as folder:
        for build, tests in tests_by_build.items():
            (path := pathlib.Path(folder, build)).mkdir()
            for name, script in tests.items():
                (path / name).write_text(script)
            (path / "CTestTestfile.cmake").write_text("".join(
                f'add_test({name} /bin/sh {name})\n'
                f'set_tests_properties({name} PROPERTIES LABELS {label} TIMEOUT {timeout} ENVIRONMENT "PYTHONPATH={HERE}")\n'
                for name in tests))
        yield pathlib.Path(folder)


def expect(folder, arguments, code, *texts):
    done = subprocess.run([*RUNNER, *arguments.split()], cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    check(done.returncode == code and all(text in done.stdout for text in texts), f"exit code {done.returncode}: {done.stdout}")


def an_exit_code_a_signal_and_an_empty_selection_fail_the_run():
    with builds(dev={"good": "true", "bad": "echo the cause; exit 3", "killed": "kill -9 $$"}) as folder:
        expect(folder, "dev --results quick.json", 1, "FAILED bad: exit code 3\nthe cause", "FAILED killed: signal 9",
               "1 passed, 2 failed, 0 skipped")
        expect(folder, "dev -R good --repeat 3", 0, "3 passed, 0 failed")
        expect(folder, "dev -R absent", 1, "no test matches")
        expect(folder, "dev -R *good", 2, "invalid regular expression")
        expect(folder, "dev -R good --complete quick.json", 1, "cannot complete the run")


@extended
def a_timeout_fails_although_the_test_then_exits_with_0():
    with builds(timeout=1, dev={"hangs": "trap 'exit 0' INT; sleep 100"}) as folder:
        expect(folder, "dev", 1, "FAILED hangs: timed out after 1 s")


@extended
def each_case_of_a_script_is_a_test_and_a_broken_script_fails():
    with builds(label="cases", dev={"script": SCRIPT}, asan={"broken": "echo {}; test $# = 1", "script": "exit 77"}) as folder:
        expect(folder, "dev --without long,extended", 0, "skipped script:skips", "1 passed, 0 failed, 1 skipped")
        expect(folder, "dev -R script:skips", 1, "script:skips: a tool is missing", "0 passed, 0 failed, 1 skipped")
        expect(folder, "dev asan", 1, "FAILED script:fails", "FAILED broken@asan", "1 passed, 2 failed, 2 skipped")
        (folder / "none.json").write_text("[]")
        expect(folder, "dev asan --complete none.json", 1, "FAILED script:skips ran in no build", "1 passed, 3 failed, 1 skipped")


@extended
def a_complete_run_fails_only_for_tests_that_ran_in_no_build():
    never = {"never": "exit 77", "partly": "echo '[  SKIPPED ] one case'"}
    with builds(dev={"plain": "true", "sanitized": "exit 77", **never}, asan={"plain": "exit 77", "sanitized": "true", **never}) as folder:
        expect(folder, "dev --results quick.json", 0, "1 passed, 0 failed, 3 skipped")
        expect(folder, "dev asan --complete quick.json", 1, "FAILED never ran in no build", "FAILED partly ran in no build",
               "1 passed, 4 failed, 2 skipped")


@extended
def an_extended_test_runs_without_sanitizers_only_if_it_needs_the_plain_build():
    tests = {"dev": {"twin": "false", "fallback": "false", "plain": "true"}, "asan": {"twin": "true", "fallback": "exit 77"}}
    with builds(label="extended", **tests) as folder:
        expect(folder, "dev asan", 1, "FAILED fallback", "2 passed, 1 failed, 1 skipped")
    with builds(label='"extended;both-builds"', **tests) as folder:
        expect(folder, "dev asan", 1, "FAILED twin", "2 passed, 2 failed, 1 skipped")


@extended
def linters_share_no_processor_and_a_single_linter_gets_all_processors():
    script = "mkdir $((slot = 1)) || mkdir $((slot = 2)) || exit 1; echo $GN_JOBS >>jobs; sleep 0.5; rmdir $slot"
    with builds(label="lint", dev={name: script for name in "abcd"}) as folder:
        expect(folder, "dev -j 2", 0, "4 passed, 0 failed")
        expect(folder, "dev -j 2 -R a", 0, "1 passed, 0 failed")
        jobs = (folder / "dev/jobs").read_text().split()
        check(jobs == ["1", "1", "1", "1", "2"], f"the values of GN_JOBS were {jobs}")


@extended
def a_terminated_run_ends_the_children_of_its_tests():
    with builds(dev={"waits": "trap 'touch interrupted' INT; flock lock sh -c 'touch started; sleep 100' & wait; wait"}) as folder:
        with subprocess.Popen([*RUNNER, "dev"], cwd=folder) as runner:
            wait_for("the test to start", (folder / "dev/started").exists, 60)
            runner.terminate()
            wait_for("the interruption", (folder / "dev/interrupted").exists, 60)
            runner.terminate()
        check(runner.returncode == 143, f"exit code {runner.returncode}")
        check(subprocess.run(["flock", "--timeout", "30", folder / "dev/lock", "true"]).returncode == 0, "a child still holds its lock")


main(an_exit_code_a_signal_and_an_empty_selection_fail_the_run, a_timeout_fails_although_the_test_then_exits_with_0,
     each_case_of_a_script_is_a_test_and_a_broken_script_fails, a_complete_run_fails_only_for_tests_that_ran_in_no_build,
     an_extended_test_runs_without_sanitizers_only_if_it_needs_the_plain_build, a_terminated_run_ends_the_children_of_its_tests,
     linters_share_no_processor_and_a_single_linter_gets_all_processors)
