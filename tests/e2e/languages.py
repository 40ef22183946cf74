#!/usr/bin/env python3
"""Clients and servers of other languages against ours: HTTP/1.1, HTTP/2, TLS and WebSocket. languages/ has their programs; what is
not installed is skipped."""
import contextlib
import os
import shutil
import ssl
import subprocess
import tempfile

from libconform import server
from libswarm import PATIENCE, check, extended, main

BUILD = os.environ["GN_BUILD_DIR"]
HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "languages")
PYTHON = "/usr/bin/python3" if os.path.exists("/usr/bin/python3") else "python3"  # Debian's, which has Debian's packages


def missing(program):
    return None if shutil.which(program) else f"SKIPPED: {program} is missing"


def compiled(source, folder):
    """Go's compiler wants a cache and a folder of its own."""
    program = os.path.join(folder, "program")
    subprocess.run(["go", "build", "-o", program, os.path.join(HERE, source)], check=True, timeout=100 * PATIENCE, cwd=folder,
                   env=dict(os.environ, GOCACHE=os.path.join(folder, "cache"), GOFLAGS="-mod=mod", GO111MODULE="off"))
    return program


def client_is_served(*command, at_least):
    with server() as s, tempfile.NamedTemporaryFile("w", suffix=".pem") as pem:
        pem.write(ssl.get_server_certificate(("127.0.0.1", s.https)))
        pem.flush()
        run = subprocess.run([*command, f"127.0.0.1:{s.http}", f"localhost:{s.https}", pem.name],
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60 * PATIENCE, check=False)
    print(run.stdout, end="")
    lines = run.stdout.splitlines()
    good = sum(line.startswith("ok ") for line in lines)
    check(run.returncode == 0 and not any(line.startswith("WRONG") for line in lines), run.stdout[-2000:])
    check(good >= at_least, f"only {good} results")


@contextlib.contextmanager
def foreign_server(*command):
    """Gives its ports by name."""
    with tempfile.TemporaryDirectory() as folder:
        cert, key = os.path.join(folder, "cert.pem"), os.path.join(folder, "key.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                        "-subj", "/CN=localhost", "-keyout", key, "-out", cert], check=True, stderr=subprocess.DEVNULL)
        process = subprocess.Popen([*command, cert, key], stdout=subprocess.PIPE, text=True)
        try:
            yield dict(word.split("=") for word in process.stdout.readline().split())
        finally:
            process.kill()
            process.communicate()


def server_is_understood(name, version, *command):
    """30 requests at once, half of them redirected, by each way; a WebSocket that gives back what it is told."""
    environment = {name: value for name, value in os.environ.items() if "proxy" not in name.lower()}
    with foreign_server(*command) as ports:
        for scheme, spoken in (("http", "HTTP/1.1"), ("https", version)):
            base = f"{scheme}://127.0.0.1:{ports[scheme]}"
            run = subprocess.run([os.path.join(BUILD, "http-client"), "-k", "-p", *[base + "/hello", base + "/moved"] * 15],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=30 * PATIENCE, check=False,
                                 env=environment)
            check(run.returncode == 0 and (run.stdout.count("hello from "), run.stdout.count(name)) == (30, 30), run.stdout + run.stderr)
            check(run.stderr.count(f"  {spoken} ") == 30, run.stderr)
            print(f"ok {name}'s {scheme} server by {spoken}")
        if "ws" in ports:
            process = subprocess.Popen([os.path.join(BUILD, "ws-client"), f"ws://127.0.0.1:{ports['ws']}/"], stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, env=environment)
            try:
                for line in ("hello\n", "x" * 3000 + "\n"):
                    process.stdin.write(line)
                    process.stdin.flush()
                    check(process.stdout.readline() == line, "another message came back")
            finally:
                process.kill()
                process.communicate()
            print(f"ok {name}'s WebSocket server")


@extended
def python_clients_are_served():
    client_is_served(PYTHON, os.path.join(HERE, "client.py"), at_least=2)


@extended
def node_clients_are_served():
    return missing("node") or client_is_served("node", os.path.join(HERE, "client.mjs"), at_least=4)


@extended
def go_clients_are_served():
    if missing("go"):
        return missing("go")
    with tempfile.TemporaryDirectory() as folder:
        return client_is_served(compiled("client.go", folder), at_least=3)


@extended
def java_clients_are_served():
    return missing("javac") or client_is_served("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                                                os.path.join(HERE, "Client.java"), at_least=6)


def python_servers_are_understood():
    server_is_understood("Python", "HTTP/1.1", PYTHON, os.path.join(HERE, "server.py"))


@extended
def node_servers_are_understood():
    return missing("node") or server_is_understood("Node", "HTTP/2", "node", os.path.join(HERE, "server.mjs"))


@extended
def go_servers_are_understood():
    if missing("go"):
        return missing("go")
    with tempfile.TemporaryDirectory() as folder:
        return server_is_understood("Go", "HTTP/2", compiled("server.go", folder))


main(python_clients_are_served, node_clients_are_served, go_clients_are_served, java_clients_are_served,
     python_servers_are_understood, node_servers_are_understood, go_servers_are_understood)
