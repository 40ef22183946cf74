"""libquicpeers.py - starts bench_quic_perf and the QUIC programs of OpenSSL and ngtcp2, on loopback or in a laboratory of liblines.py."""
import contextlib
import json
import pathlib
import subprocess
import tempfile
from dataclasses import dataclass
from typing import Any, Iterator

from liblines import BUILD, TOOLS, Lab, read_line, wait_for

PEERS = TOOLS / "quic-peers"
GTLSSERVER = TOOLS / "usr/sbin/gtlsserver"
PERF = {"ghostnet": BUILD / "bench_quic_perf", "openssl": BUILD / "peer_quic_openssl"}
H3_BYTES = 10_000_000  # The size of each HTTP/3 response of bench_quic_perf.


def build_openssl_peer() -> None:
    subprocess.run(["gcc", "-O2", "-o", PERF["openssl"], pathlib.Path(__file__).with_name("peer_quic_openssl.c"), f"-I{PEERS}/include",
                    f"-L{PEERS}/lib", f"-Wl,-rpath,{PEERS}/lib", "-lssl", "-lcrypto"], check=True)


@dataclass
class Server:
    process: "subprocess.Popen[str]"
    port: int

    def cpu_s(self) -> float:
        return int(pathlib.Path(f"/proc/{self.process.pid}/schedstat").read_text().split()[0]) / 1e9

    def report(self) -> Any:
        """Waits for the line that the server prints when a connection ends."""
        return json.loads(read_line(self.process))


class Site:
    """A server's host, a client's host and their certificates. Without a laboratory, both hosts are loopback."""

    def __init__(self, lab: Lab | None = None) -> None:
        self.lab = lab
        self.ip = lab.ip["server"] if lab else "127.0.0.1"
        self.stack = contextlib.ExitStack()
        self.folder = pathlib.Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.cert, self.key = self.identity("server")

    def __enter__(self) -> "Site":
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def identity(self, name: str) -> tuple[pathlib.Path, pathlib.Path]:
        cert, key = self.folder / f"{name}.pem", self.folder / f"{name}.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
                        "-addext", f"subjectAltName=DNS:localhost,IP:{self.ip}", "-out", cert, "-keyout", key], check=True, capture_output=True)
        return cert, key

    def _on(self, host: str, command: tuple[object, ...]) -> list[str]:
        return (["nsenter", f"--net={self.lab.namespace[host]}"] if self.lab else []) + [str(word) for word in command]

    def start(self, *command: object) -> "subprocess.Popen[str]":
        @contextlib.contextmanager
        def running() -> Iterator["subprocess.Popen[str]"]:
            with subprocess.Popen(self._on("server", command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
                try:
                    yield process
                finally:
                    process.kill()

        return self.stack.enter_context(running())

    def serve(self, *command: object) -> Server:
        """Starts a server whose first line ends with its port."""
        process = self.start(*command)
        return Server(process, int(read_line(process).split()[-1]))

    def run(self, *command: object, check: bool = True) -> "subprocess.CompletedProcess[str]":
        done = subprocess.run(self._on("client", command), capture_output=True, text=True, timeout=100, check=False)
        assert done.returncode == 0 or not check, f"{command[0]} exited with {done.returncode}: {done.stderr[-600:]}"
        return done

    def perf_server(self, system: str, *client_ca: object) -> Server:
        return self.serve(PERF[system], "server", f"{self.ip}:0", self.cert, self.key, *client_ca)

    def perf(self, system: str, server: Server, mode: str, count: int, *identity: object) -> Any:
        return json.loads(self.run(PERF[system], "client", self.ip, server.port, self.cert, mode, count, *identity).stdout)

    def ngtcp2_server(self, size: int, *options: str) -> Server:
        """Starts ngtcp2's HTTP/3 server with a file of `size` bytes."""
        def sockets() -> list[str]:
            listing = subprocess.check_output(self._on("server", ("ss", "-Hlunp")), text=True)
            return [line.split()[3] for line in listing.splitlines() if f"pid={process.pid}," in line]

        (self.folder / "file").write_bytes(bytes(size))
        process = self.start(GTLSSERVER, "-q", "-d", self.folder, *options, self.ip, 0, self.key, self.cert)
        wait_for(sockets, "gtlsserver")
        return Server(process, int(sockets()[0].rsplit(":")[-1]))

    def ngtcp2_client(self, server: Server, *options: str) -> int:
        """Returns the size of the downloaded file."""
        with tempfile.TemporaryDirectory(dir=self.folder) as downloads:
            self.run("gtlsclient", "-q", "--exit-on-all-streams-close", f"--download={downloads}", *options, self.ip, server.port, "https://localhost/file")
            return (pathlib.Path(downloads) / "file").stat().st_size
