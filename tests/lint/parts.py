#!/usr/bin/env python3
"""parts.py - the program without HTTP/2, HTTP/3, WebSocket, scripts and dashboard builds without their libraries, and works."""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from _lint import BUILD, ROOT, must_refuse

PARTS = ("HTTP2", "HTTP3", "WEBSOCKET", "SCRIPTS")
tree = BUILD.with_name(f"{BUILD.name}-parts")


def run(*command, **kwargs):
    done = subprocess.run([str(c) for c in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **kwargs)
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command))}: {done.returncode}\n{done.stdout[-3000:]}")
    return done.stdout


def needed(program):
    return set(re.findall(r" (nghttp[23]|lua)_", run("nm", program)))


must_refuse(needed(BUILD / "ghostnet"), "a program with all parts as one without HTTP/2 and 3")
# With the options of the main build, a compiler cache already has almost every file.
SAME = "CMAKE_BUILD_TYPE|CMAKE_C_COMPILER|CMAKE_C_COMPILER_LAUNCHER|CMAKE_C_FLAGS_DEBUG|GN_PRESET|GN_QUIC_SOURCES|GN_SLOW_CHECKS"
options = [f"-D{line}" for line in re.findall(rf"^(?:{SAME}):.*", (BUILD / "CMakeCache.txt").read_text(), re.M)]
run("cmake", "-G", "Ninja", "-S", ROOT, "-B", tree, *options, "-DGN_WERROR=ON",
    "-DGN_TESTS=OFF", "-DGN_SHARED=ON", *(f"-DGN_{part}=OFF" for part in PARTS))
run("cmake", "--build", tree, "-j", os.environ.get("GN_JOBS", "2"))
if needed(tree / "ghostnet"):
    sys.exit(f"it still needs {needed(tree / 'ghostnet')}")

with tempfile.TemporaryDirectory() as folder:
    node = subprocess.Popen([tree / "ghostnet", "run", "--data-dir", folder, "--listen", "127.0.0.1:0", "--api-tls", "127.0.0.1:0"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        socket = pathlib.Path(folder) / "api.sock"
        node.stdout.readline()
        node_now = json.loads(run("curl", "-s", "--unix-socket", socket, "--http2", "http://localhost/v1/node"))
        if "id" not in node_now:
            sys.exit(f"no node: {node_now}")
        for path, code in (("/v1/events", "426"), ("/", "404")):
            got = run("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--unix-socket", socket, f"http://localhost{path}")
            if got != code:
                sys.exit(f"{path}: {got}, {code} was expected")
        node.terminate()
        if node.wait(30):
            sys.exit(f"it ended with {node.returncode}")
    finally:
        node.kill()
        node.wait()
print(f"without {', '.join(PARTS)} it builds and works")
