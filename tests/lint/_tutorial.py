"""_tutorial.py - builds the program of a tutorial against the installed library.

GN_PREFIX names an existing installation to use instead of a new one, and CC names another compiler."""
import contextlib
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterator

from _lint import BUILD, ROOT


def blocks_of(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", (ROOT / page).read_text(encoding="utf-8"), re.S | re.M)


class Workspace:
    """A folder outside the checkout, with an environment that finds the installed library."""

    def __init__(self, folder: pathlib.Path, prefix: pathlib.Path) -> None:
        packages = next(prefix.rglob("ghostnet.pc")).parent
        self.folder = folder
        self.env = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        self.env.update(PKG_CONFIG_PATH=str(packages), LD_LIBRARY_PATH=str(packages.parent))
        self.processes: list[subprocess.Popen[str]] = []

    def compile(self, name: str, sources: list[pathlib.Path], *packages: str) -> None:
        """Builds the program `name` with only the supported API. `packages` are pkg-config names in addition to ghostnet."""
        flags = subprocess.check_output(["pkg-config", "--cflags", "--libs", "ghostnet", *packages], env=self.env, text=True)
        subprocess.run([*shlex.split(os.environ.get("CC", "cc")), "-Wall", "-Wextra", "-Werror", "-o", name,
                        *map(str, sources), *shlex.split(flags)], cwd=self.folder, check=True)

    def build(self, name: str, page: str, *packages: str) -> None:
        """Builds a copy of the program `name`, after checking that the C blocks of `page` are excerpts of that program."""
        program = (ROOT / f"examples/tutorials/{name}/{name}.c").read_text(encoding="utf-8")
        for block in blocks_of(page, "c"):
            assert block in program, f"{name}.c lacks this excerpt of {page}:\n{block}"
        source = self.folder / f"{name}.c"
        source.write_text(program, encoding="utf-8")
        self.compile(name, [source], *packages)

    def start(self, *command: str) -> "subprocess.Popen[str]":
        """Starts a command in the folder, with a pipe as its standard output. The process is killed when the workspace ends."""
        self.processes.append(subprocess.Popen(command, cwd=self.folder, env=self.env, stdout=subprocess.PIPE, text=True))
        return self.processes[-1]


@contextlib.contextmanager
def workspace() -> Iterator[Workspace]:
    with tempfile.TemporaryDirectory() as folder:
        prefix = pathlib.Path(os.environ.get("GN_PREFIX", f"{folder}/usr"))
        if "GN_PREFIX" not in os.environ:
            subprocess.run(["cmake", "--install", str(BUILD), "--prefix", str(prefix)], check=True, stdout=subprocess.DEVNULL)
        space = Workspace(pathlib.Path(folder), prefix)
        try:
            yield space
        finally:
            for process in space.processes:
                process.kill()
                process.wait()
