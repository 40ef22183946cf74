#!/usr/bin/env python3
"""The HTTP client (examples/http-client) through tinyproxy, with and without a password."""
import contextlib
import os
import shutil
import socket
import subprocess
import tempfile

from libconform import server
from libswarm import PATIENCE, check, main, wait_for

ROOT = os.environ.get("GN_SOURCE_DIR", os.path.join(os.path.dirname(__file__), "..", ".."))
TINYPROXY = shutil.which("tinyproxy", path=os.path.join(ROOT, "build/tools/usr/bin") + os.pathsep + os.environ["PATH"])
CLIENT = os.path.join(os.environ["GN_BUILD_DIR"], "http-client")


def answers(port):
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 1):
        return True
    return False


@contextlib.contextmanager
def tinyproxy(more=""):
    """Gives its port and a function that reads its log."""
    with tempfile.TemporaryDirectory() as folder:
        with socket.create_server(("127.0.0.1", 0)) as free:  # it cannot choose one by itself
            port = free.getsockname()[1]
        log = os.path.join(folder, "log")
        with open(os.path.join(folder, "conf"), "w", encoding="ascii") as conf:
            conf.write(f'Port {port}\nListen 127.0.0.1\nLogFile "{log}"\nLogLevel Connect\nMaxClients 50\nTimeout 60\n{more}')
        process = subprocess.Popen([TINYPROXY, "-d", "-c", conf.name], stdout=subprocess.DEVNULL)
        try:
            wait_for("tinyproxy", lambda: answers(port))
            yield port, lambda: open(log, encoding="utf-8").read()
        finally:
            process.kill()
            process.wait()


def fetch(proxy, *args, **env):
    run = subprocess.run([CLIENT, "-p", "-k", *args], capture_output=True, timeout=40 * PATIENCE, check=False,
                         env={"http_proxy": proxy, "https_proxy": proxy, **env})
    return run.returncode, run.stdout.decode(), run.stderr.decode()


def http_and_https_go_through_tinyproxy():
    if not TINYPROXY:
        return "SKIPPED: tinyproxy is missing (./dev test unpacks it)"
    with server() as s, tinyproxy() as (port, log):
        plain, safe = f"http://127.0.0.1:{s.http}/hello", f"https://localhost:{s.https}/hello"
        code, out, err = fetch(f"http://127.0.0.1:{port}", plain, safe, safe)
        check(code == 0 and out == "Hello, world!" * 3, f"{code} {out} {err}")
        check(err.count("HTTP/2") == 2, f"HTTP/2 through the tunnel: {err}")
        check(f"CONNECT localhost:{s.https}" in log() and f"GET {plain}" in log(), log())
        before = log()
        code, out, err = fetch(f"http://127.0.0.1:{port}", plain, safe, no_proxy="localhost,127.0.0.0/8")
        check(code == 0 and log() == before, f"asked all the same: {err} {log()}")


def a_password_is_asked_for_and_given():
    if not TINYPROXY:
        return "SKIPPED: tinyproxy is missing (./dev test unpacks it)"
    with server() as s, tinyproxy("BasicAuth ada secret\n") as (port, _):
        urls = f"http://127.0.0.1:{s.http}/hello", f"https://localhost:{s.https}/hello"
        code, out, err = fetch(f"http://ada:secret@127.0.0.1:{port}", *urls)
        check(code == 0 and out == "Hello, world!" * 2, f"{code} {out} {err}")
        code, out, err = fetch(f"http://ada:wrong@127.0.0.1:{port}", *urls)
        check(code == 1 and "Hello" not in out and "the proxy refused to open a tunnel: 40" in err, f"{code} {out} {err}")


main(http_and_https_go_through_tinyproxy, a_password_is_asked_for_and_given)
