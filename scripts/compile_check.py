#!/usr/bin/env python3
"""compile_check.py ZIG_FOLDER QUIC_SOURCES PACKAGE... [--only PATH...] - checks that all files compile with musl.

The headers of musl come from the zig installation in ZIG_FOLDER, and the headers of the libraries come from the folder
QUIC_SOURCES and from the listed Debian packages. Nothing is linked or run. Use `./dev cross musl`.
"""
import argparse
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[1]
FOLDERS = ("base", "overlay", "storage", "transport", "rpc", "node", "sim", "cli")
CLANG = "clang-22"
TARGET = "x86_64-linux-musl"
HEADER_FOLDERS = (TARGET, "generic-musl", "x86-linux-any", "any-linux-any")  # These folders belong to zig.


def output_of(*command: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def link_library_headers(folder: pathlib.Path, packages: list[str]) -> None:
    """Links the packages' headers into `folder`. Searching /usr/include would also find the headers of glibc."""
    for line in output_of("dpkg", "-L", *(p for p in packages if p != "libc6-dev")).splitlines():
        path = pathlib.Path(line)
        if line.startswith("/usr/include/") and path.is_file():
            link = folder.joinpath(*(part for part in path.parts[3:] if "-linux-gnu" not in part))
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(path)


def errors_of(options: list[str], path: pathlib.Path) -> str:
    """Compiles one file with the definitions that cmake/GnFolder.cmake gives it, and returns the diagnostics."""
    uses_system = path.parts[0] in ("node", "cli") or path.name.startswith(("os_", "uv_", "lmdb_"))
    command = [CLANG, *options, *(["-D_GNU_SOURCE"] if uses_system else []), str(path)]
    run = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return (run.stdout or f"{path}: clang exited with {run.returncode}\n") if run.returncode else ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("zig", type=pathlib.Path)
    parser.add_argument("quic_sources", type=pathlib.Path)
    parser.add_argument("packages", nargs="+")
    parser.add_argument("--only", nargs="+", type=pathlib.Path)
    args = parser.parse_args()
    sources = sorted(path.relative_to(ROOT) for folder in FOLDERS for path in (ROOT / folder).rglob("*.c"))
    paths = args.only or [path for path in sources if not path.is_relative_to("sim/world")]  # That program needs glibc.
    with tempfile.TemporaryDirectory() as libraries:
        link_library_headers(pathlib.Path(libraries), args.packages)
        pathlib.Path(libraries, "fingerprint.h").write_text('#define GN_FINGERPRINT "0"\n')  # CMake generates this file.
        pathlib.Path(libraries, "commit.h").write_text('#define GN_COMMIT "0"\n')
        system_folders = [f"{output_of(CLANG, '-print-resource-dir')}/include", libraries, str(args.quic_sources / "include"),
                          *(str(args.zig / "lib/zig/libc/include" / name) for name in HEADER_FOLDERS)]
        options = ["-target", TARGET, "-std=c23", "-fsyntax-only", "-nostdinc", "-I.", "-Iinclude", "-Wall", "-Wextra",
                   "-Werror", "-fno-caret-diagnostics", '-DGN_BUILD="check"', "-DGN_HTTP2=1", "-DGN_HTTP3=1", "-DGN_SLOW_CHECKS",
                   f'-DGN_VERSION="{(ROOT / "CMakeLists.txt").read_text().split("ghostnet VERSION ")[1].split()[0]}"',
                   '-DGN_LIBEXEC="libexec"', *(f"-isystem{folder}" for folder in system_folders)]
        with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("GN_JOBS", os.cpu_count() or 1))) as pool:
            failures = [text for text in pool.map(lambda path: errors_of(options, path), paths) if text]
    print("".join(failures) + f"musl: {len(paths) - len(failures)} of {len(paths)} files compile")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
