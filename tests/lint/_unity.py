"""_unity.py - joins C files into one translation unit, so that a tool reads their common headers only once.

No file of a group mentions a name that another file of that group defines. Names therefore cannot collide, and an analyzer
finds the same calls as in the separate files. If a group has a finding, its files are checked separately for the report."""
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import re
import shlex
import tempfile
from collections.abc import Callable

from _lint import BUILD, ROOT, text

GROUP_MAX = 24
ENTRY_POINTS = ("main", "LLVMFuzzerTestOneInput")  # Many tests define these functions, so they are renamed.
NOT_A_NAME = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|(?:\.|->)\w+""", re.S)
# These expressions rely on clang-format, which indents everything below file scope.
DEFINITION = re.compile(r"^#define (\w+)|^(?:static |const |typedef )*(?:struct|union|enum) (\w+) \{|^typedef [^(;]*\(\*(\w+)"
                        r"|^(?:static )?GN_\w+\((\w+)"
                        r"|^(?:__attribute__.*?\)\) )?(?:[a-z}][\w *]*[ *])?([a-z]\w*|(?<=[ *])\w+)(?:[(\[;]| =)", re.M)
ENUMERATION = re.compile(r"\benum (?:\w+ )?\{([^}]*)")

Check = Callable[[str, list[str]], list[str]]  # It receives a file and a compiler command, and returns the findings.


@dataclasses.dataclass
class Group:
    command: list[str]
    paths: list[str]
    defined: set[str]
    mentioned: set[str]

    def accepts(self, other: "Group") -> bool:
        return (self.command == other.command and len(self.paths) < GROUP_MAX and self.defined.isdisjoint(other.mentioned)
                and self.mentioned.isdisjoint(other.defined))


def compiler_commands() -> dict[str, list[str]]:
    """Returns the build's command for each of our files, without the input and the output."""
    commands = {}
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        path = pathlib.Path(entry["file"])
        if path.is_relative_to(ROOT) and path.exists():
            commands[path.relative_to(ROOT).as_posix()] = entry["command"].rpartition(" -o ")[0]
    words = {command: shlex.split(command) for command in set(commands.values())}
    return {path: words[command] for path, command in commands.items()}


def group_of(path: str, command: list[str]) -> Group:
    code = NOT_A_NAME.sub(" ", text(path))
    defined = {name for names in DEFINITION.findall(code) for name in names if name}
    defined |= {name for body in ENUMERATION.findall(code) for name in re.findall(r"(?:^|,)\s*(\w+)", body)}
    return Group(command, [path], defined - set(ENTRY_POINTS), set(re.findall(r"\w+", code)))


def groups_of(commands: dict[str, list[str]]) -> list[Group]:
    groups: list[Group] = []
    for single in map(group_of, commands, commands.values()):
        if group := next((group for group in groups if group.accepts(single)), None):
            group.paths += single.paths
            group.defined |= single.defined
            group.mentioned |= single.mentioned
        else:
            groups.append(single)
    return groups


def check_joined(check: Check, paths: list[str], command: list[str]) -> list[str]:
    # Clang's analyzer examines included C files only if the main file's name has this prefix.
    with tempfile.NamedTemporaryFile("w", prefix="UnifiedSource", suffix=".c") as joined:
        for number, path in enumerate(paths):
            joined.writelines(f"#undef {name}\n#define {name} entry_point_{number} /* NOLINT */\n" for name in ENTRY_POINTS)
            print(f'#include "{ROOT / path}" /* NOLINT */', file=joined, flush=True)
        # Joining causes these two warnings, and the build checks them for each file.
        return check(joined.name, [*command, "-Wno-missing-prototypes", "-Wno-shadow"])


def findings_by_file(check: Check, commands: dict[str, list[str]]) -> dict[str, list[str]]:
    def check_group(group: Group) -> dict[str, list[str]]:
        is_clean = len(group.paths) > 1 and not check_joined(check, group.paths, group.command)
        return {path: [] if is_clean else check(str(ROOT / path), group.command) for path in group.paths}

    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("GN_JOBS", os.cpu_count() or 1))) as pool:
        return {path: findings for found in pool.map(check_group, groups_of(commands)) for path, findings in found.items()}
