"""catalog.py - lists the tests of a build. CMake registers programs and scripts, and end-to-end scripts list their cases."""
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import subprocess


@dataclasses.dataclass(frozen=True)
class Test:
    name: str  # The name is the same in every build, such as unit_base_heap or e2e_files:CASE.
    build: str
    labels: frozenset[str]
    command: list[str]
    directory: str
    environment: dict[str, str]
    timeout: float

    def __str__(self) -> str:
        return self.name if self.build == "dev" else f"{self.name}@{self.build}"


def registered_tests(build: pathlib.Path) -> list[Test]:
    listing = json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=build))
    tests = []
    for entry in listing["tests"]:
        properties = {item["name"]: item["value"] for item in entry["properties"]}
        environment = {**os.environ, **dict(item.split("=", 1) for item in properties["ENVIRONMENT"])}
        command = entry.get("command", [str(build.resolve() / entry["name"])])  # ctest omits a program that was not built.
        tests.append(Test(entry["name"], build.name, frozenset(properties["LABELS"]), command, properties["WORKING_DIRECTORY"],
                          environment, properties["TIMEOUT"]))
    return tests


def cases_of(test: Test) -> list[Test]:
    """Returns one test for each case of a script. A script that lists no cases, or fails to list them, runs as one test."""
    if "cases" not in test.labels:
        return [test]
    try:
        cases = json.loads(subprocess.run([*test.command, "--list"], cwd=test.directory, env=test.environment, stdin=subprocess.DEVNULL,
                                          capture_output=True, timeout=test.timeout, check=True).stdout)
    except (subprocess.SubprocessError, ValueError):
        return [test]
    return [dataclasses.replace(test, name=f"{test.name}:{case}", labels=test.labels | set(labels), command=[*test.command, case])
            for case, labels in cases.items()] or [test]


def split_into_cases(tests: list[Test], cores: int) -> list[Test]:
    with concurrent.futures.ThreadPoolExecutor(cores) as pool:
        return [case for cases in pool.map(cases_of, tests) for case in cases]
