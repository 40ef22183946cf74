"""libstreams.py - servers and long-running commands for the tests of streams."""
import contextlib
import os
import signal
import socket
import subprocess
import threading

from libswarm import PATIENCE, PROGRAM, check, wait_for

WAIT = 20 * PATIENCE


class Command:
    """A command such as `expose` that runs until the `with` block ends. Its output is written to files."""
    count = 0

    def __init__(self, node, *args, stdin=subprocess.DEVNULL):
        Command.count += 1
        self.path = f"{node.dir}.command{Command.count}"
        with open(self.path + ".out", "wb") as out, open(self.path + ".err", "wb") as err:
            self.process = subprocess.Popen([PROGRAM, "--data-dir", node.dir, *args], stdin=stdin, stdout=out, stderr=err)

    def read(self, suffix):
        with open(f"{self.path}.{suffix}", errors="replace") as file:
            return file.read()

    def says(self, text):
        wait_for(f"{text!r} on stderr", lambda: text in self.read("err") or self.process.poll() is not None, 20)
        check(text in self.read("err"), f"expected {text!r}, got {self.read('err')!r}")
        return self

    @property
    def line(self):
        return wait_for("a line on stdout", lambda: self.read("out").partition("\n")[1] and self.read("out").split("\n")[0])

    def connect(self):
        """Connects to the port of a `forward` command."""
        return socket.create_connection(("127.0.0.1", int(self.line.rsplit(":", 1)[1])), timeout=WAIT)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()
        if self.process.stdin:
            with contextlib.suppress(OSError):
                self.process.stdin.close()


def expose(node, *args):
    return Command(node, "expose", *args).says("exposing")


def forward(node, *args):
    return Command(node, "forward", *args).says("forwarding")


def listener(path=None):
    """Returns a listening socket and its address as a target."""
    sock = socket.socket(socket.AF_UNIX if path else socket.AF_INET)
    sock.bind(path or ("127.0.0.1", 0))
    sock.listen(512)
    sock.settimeout(WAIT)
    return sock, f"unix:{path}" if path else f"127.0.0.1:{sock.getsockname()[1]}"


def accept(sock):
    conn = sock.accept()[0]
    conn.settimeout(WAIT)
    return conn


class Echo:
    """A server that returns its input, and counts its connections."""

    def __init__(self, path=None):
        self.sock, self.target = listener(path)
        self.sock.settimeout(None)
        self.connections = 0
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            conn = self.sock.accept()[0]
            self.connections += 1
            threading.Thread(target=self.echo, args=(conn,), daemon=True).start()

    @staticmethod
    def echo(conn):
        with conn, contextlib.suppress(OSError):
            while data := conn.recv(65536):
                conn.sendall(data)


def read_all(sock):
    return b"".join(iter(lambda: sock.recv(1 << 20), b""))


def is_reset(sock):
    """Reads to the end, and returns True if the end is a reset instead of FIN."""
    try:
        read_all(sock)
    except ConnectionResetError:
        return True
    return False


def echoes(sock):
    word = os.urandom(8)
    sock.sendall(word)
    return sock.recv(8) == word
