#!/usr/bin/env python3
"""minimal.py - the library of the preset `minimal` builds without the node's dependencies, and its installation works."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from _lint import BUILD, ROOT, finish, must_refuse, output_of

TREE = BUILD.resolve().with_name(f"{BUILD.name}-minimal")
PROJECT = f"""cmake_minimum_required(VERSION 4.4)
project(user C)
find_package(ghostnet REQUIRED COMPONENTS static)
add_executable(server "{ROOT}/tests/lint/package/server.c")
target_link_libraries(server ghostnet::ghostnet_static)
add_library(other INTERFACE)
target_include_directories(other SYSTEM INTERFACE other)
add_executable(client "{ROOT}/tests/lint/package/client.c" headers.c)
target_link_libraries(client ghostnet::ghostnet other uv)
add_executable(quic-echo "{ROOT}/examples/quic-echo/quic_echo.c")
target_link_libraries(quic-echo ghostnet::ghostnet uv)
"""
# Another library's util.h is not hidden.
HEADERS = '#include <ghostnet/ghostnet.h>\n#include <util.h>\nother_text version(void) { return gn_version(); }\n'


def run(*command):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command))} failed:\n{done.stdout[-3000:]}")


def node_dependencies(tree):
    text = "".join((tree / name).read_text() for name in ("CMakeCache.txt", "ghostnet.pc"))
    return [f"{tree} uses {name}" for name in set(re.findall("lmdb|ngtcp2|nghttp|jansson|msgpack|qrencode|lua5|miniupnpc|natpmp", text))]


def build_project(folder):
    (folder / "other").mkdir()
    (folder / "other/util.h").write_text("typedef const char *other_text;\n")
    (folder / "headers.c").write_text(HEADERS)
    (folder / "CMakeLists.txt").write_text(PROJECT)
    run("cmake", "-G", "Ninja", "-S", folder, "-B", folder / "build", f"-DCMAKE_PREFIX_PATH={folder}/usr")
    run("cmake", "--build", folder / "build")
    for option in "--cflags", "--cflags-only-I":
        flags = output_of("pkg-config", option, next(folder.rglob("ghostnet.pc"))).split()
        run("cc", "-std=c99", "-pedantic", "-Werror", "-fsyntax-only", *flags, f"-I{folder}/other", folder / "headers.c")
    run("cc", "-fsyntax-only", f"-I{folder}/usr/include", folder / "usr/include/ghostnet/ghostnet.h")


def response_in(folder):
    with subprocess.Popen([folder / "server"], stdout=subprocess.PIPE, text=True) as server:
        try:
            return output_of(folder / "client", server.stdout.readline().strip()).strip()
        finally:
            server.kill()


def missing_functions(library):
    headers = "".join(path.read_text() for path in ROOT.glob("include/ghostnet/*.h") if path.name != "peer.h")
    exported = output_of("nm", "-D", "--defined-only", library).split()
    return [f"the library lacks {name}" for name in re.findall(r"^GN_EXPORT [^(]*?(\w+)\(", headers, re.M) if name not in exported]


must_refuse(node_dependencies(BUILD), "the complete build")
# With the options of the main build, a compiler cache already has almost every file.
SAME = "CMAKE_BUILD_TYPE|CMAKE_C_COMPILER|CMAKE_C_COMPILER_LAUNCHER|CMAKE_C_FLAGS_DEBUG|GN_SLOW_CHECKS|GN_WERROR"
options = [f"-D{line}" for line in re.findall(rf"^(?:{SAME}):.*", (BUILD / "CMakeCache.txt").read_text(), re.M)]
run("cmake", "-G", "Ninja", "-S", ROOT, "-B", TREE, *options, "-DGN_NODE=OFF")
run("cmake", "--build", TREE, "-j", os.environ.get("GN_JOBS", "2"))
problems = node_dependencies(TREE) + missing_functions(TREE / "libghostnet.so")
with tempfile.TemporaryDirectory() as name:
    scratch = pathlib.Path(name)
    run("cmake", "--install", TREE, "--prefix", scratch / "usr")
    build_project(scratch)
    if (response := response_in(scratch / "build")) != "hello":
        problems.append(f"expected the response 'hello', got '{response}'")
    echo = subprocess.run([scratch / "build/quic-echo", "server", "127.0.0.1:0", scratch / "cert.pem", scratch / "key.pem"],
                          capture_output=True, text=True, timeout=60, check=False)
    if "not supported" not in echo.stderr:
        problems.append(f"expected GN_E_UNSUPPORTED from QUIC, got '{echo.stderr}'")
    if not (scratch / "usr/share/man/man3/gn_uv_app_serve.3").exists():
        problems.append("the man pages are not installed")
finish(problems, 3, "programs")
