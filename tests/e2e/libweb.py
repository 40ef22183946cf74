"""libweb.py - the commands `send --web` and `receive --web`, and an HTTP client that visits their links as a browser does."""
import contextlib
import html
import http.client
import json
import os
import pty
import re
import signal
import ssl
import subprocess
import threading
import urllib.parse

from libsend import WAIT
from libswarm import PROGRAM, check, wait_for

LOOPBACK = ("--listen", "127.0.0.1:0")


class Visitor:
    """An HTTP client with one cookie. `cafile` is the certificate to trust. Without it, any certificate is accepted."""

    def __init__(self, url, cafile=None):
        self.url, self.cookie = urllib.parse.urlsplit(url), None
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        if cafile:
            self.tls.load_verify_locations(cafile)
        else:
            self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    def connect(self):
        if self.url.scheme == "https":
            return http.client.HTTPSConnection(self.url.hostname, self.url.port, timeout=WAIT, context=self.tls)
        return http.client.HTTPConnection(self.url.hostname, self.url.port, timeout=WAIT)

    def start(self, method, target="", body=None, headers=None):
        """Sends a request for a target that is relative to the link, and returns the connection."""
        conn = self.connect()
        conn.request(method, target if target.startswith("/") else self.url.path + target, body,
                     {"Connection": "close", **({"Cookie": self.cookie} if self.cookie else {}), **(headers or {})})
        return conn

    def ask(self, method, target="", body=None, headers=None, expect=200):
        """Returns the response, whose attribute `body` holds the content."""
        with self.start(method, target, body, headers).getresponse() as response:
            response.body = response.read()
        check(response.status == expect, f"{method} {target}: expected {expect}, got {response.status} {response.body[:200]!r}")
        return response

    def enter(self):
        action = re.search(r'action="([^"]*)"', self.ask("GET").body.decode()).group(1)
        self.cookie = self.ask("POST", action, headers={"Origin": "null"}, expect=303).getheader("Set-Cookie").split(";")[0]
        return self

    def links(self):
        """Maps the names on the page to their targets."""
        found = re.findall(r'<a href="([^"]*)"><span class="name">([^<]*)<', self.ask("GET").body.decode())
        return {html.unescape(name): target for target, name in found}

    def announce(self, files, expect=200):
        """`files` lists pairs of a path and a size. Returns the decoded response, or the text of a refusal."""
        lines = "".join(f"{size} 1500000000000 {urllib.parse.quote(path)}\n" for path, size in files)
        body = self.ask("POST", "batches", lines, expect=expect).body
        return json.loads(body) if expect == 200 else body.decode()

    def put(self, batch, number, data, offset=0, expect=200):
        body = self.ask("PUT", f"batches/{batch}/{number}?offset={offset}", data, expect=expect).body
        return json.loads(body) if expect in (200, 409) else body.decode()

    def upload(self, files):
        """`files` lists pairs of a path and its content."""
        batch = self.announce([(path, len(data)) for path, data in files])["batch"]
        for number, (_, data) in enumerate(files):
            check(self.put(batch, number, data)["done"], f"file {number} is not complete")


def interrupt(machine, process, code=0, text=""):
    """Presses Ctrl-C, checks the result, and returns the rest of stdout."""
    process.send_signal(signal.SIGINT)
    return machine.ends(process, code, text)


class Terminal:
    """A command whose stdin and stderr are a terminal."""

    def __init__(self, machine, *args):
        self.fd, other = pty.openpty()
        self.process = subprocess.Popen([*machine.prefix, os.path.abspath(PROGRAM), *args], cwd=machine.home, env=machine.env,
                                        text=True, stdin=other, stdout=subprocess.PIPE, stderr=other)
        machine.processes.append(self.process)
        os.close(other)
        self.output, self.seen = b"", 0
        threading.Thread(target=self.read_output, daemon=True).start()
        self.url = self.process.stdout.readline().strip()

    def read_output(self):
        """A terminal that nobody reads would block the command."""
        with contextlib.suppress(OSError):
            while piece := os.read(self.fd, 65536):
                self.output += piece

    def expect(self, text):
        """Waits for `text`, and returns the output between the previous match and this one."""
        wait_for(f"{text!r} on the terminal", lambda: text.encode() in self.output[self.seen:], 60)
        start, end = self.seen, self.output.index(text.encode(), self.seen)
        self.seen = end + len(text.encode())
        return self.output[start:end].decode()

    def type(self, text):
        os.write(self.fd, text.encode())


def create_certificate(folder, name="DNS:localhost"):
    """Returns the paths of a new self-signed certificate and of its key."""
    cert, key = os.path.join(folder, "web.crt"), os.path.join(folder, "web.key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30",
                    "-subj", "/CN=test", "-addext", f"subjectAltName={name}", "-out", cert, "-keyout", key], check=True, capture_output=True)
    return cert, key


def write_tree(root, files):
    for path, data in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_bytes(data)


def read_tree(root):
    return {str(path.relative_to(root)): path.read_bytes() for path in root.rglob("*") if path.is_file()}


def peak_memory_mb(process):
    with open(f"/proc/{process.pid}/status", encoding="ascii") as status:
        return int(re.search(r"VmHWM:\s+(\d+)", status.read()).group(1)) * 1024 / 1e6
