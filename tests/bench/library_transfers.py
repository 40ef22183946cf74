"""library_transfers.py - the measurements of library.py that move large bodies."""
import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

import http_answers
from liblines import Lab, Line
from libserve import BUILD, Server, free_port, ghostnet

DISTANT_BYTES = 40_000_000
CIPHER = "TLS_AES_128_GCM_SHA256"


def file_rate(server: Server, port: int, flag: str, requests: int) -> float:
    before = server.cpu()
    output = subprocess.check_output(["h2load", "-c16", f"-n{requests}", flag, f"--tls13-ciphers={CIPHER}",
                                      f"https://127.0.0.1:{port}/files/data.bin"], text=True)
    if f" {requests} 2xx" not in output or CIPHER not in output:
        sys.exit(f"{server.name}: {output}")
    return float(requests / (server.cpu() - before))


def tls_rates(requests: int, rounds: int) -> Iterator[tuple[str, list[float], list[float]]]:
    """Yields an HTTP version, and the requests per CPU second of ghostnet and of nginx for a file of 100 kB."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        pathlib.Path(folder, "data.bin").write_bytes(os.urandom(100_000))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
                        "-keyout", "key", "-out", "cert"], cwd=folder, check=True, capture_output=True)
        config = http_answers.NGINX.replace("HTTP2", "ssl http2").replace("location /", (
            f"ssl_protocols TLSv1.3; ssl_certificate {folder}/cert; ssl_certificate_key {folder}/key; "
            f"location /files/ {{ alias {folder}/; }} location /"))
        port = free_port()
        with contextlib.closing(ghostnet("--https", f"127.0.0.1:{port}", "--files", folder)) as ours, \
                contextlib.closing(Server("nginx", ["nginx", "-p", "{folder}", "-c", "{folder}/conf"], {"conf": config})) as theirs:
            for version, flag in (("1.1", "--h1"), ("2", "-m10")):
                rates = [(file_rate(ours, port, flag, requests), file_rate(theirs, theirs.port, flag, requests)) for _ in range(rounds)]
                yield version, [rate[0] for rate in rates], [rate[1] for rate in rates]


def distant_ratios() -> Iterator[tuple[str, float]]:
    """Yields a direction, and the speed of HTTP/2 with TLS as a fraction of that of HTTP/1.1 without TLS. Requires root."""
    with Lab(server=Line(), client=Line(down=100, up=100, rtt_ms=50)) as lab:
        host, data = lab.ip["server"], lab.folder / "data.bin"
        data.write_bytes(bytes(DISTANT_BYTES))
        lab.spawn("server", BUILD / "conformance-server", "--http", f"{host}:80", "--https", f"{host}:443", "--files", lab.folder)
        lab.wait_for_port("server", 443)

        def seconds(*command: object) -> float:
            started = time.monotonic()
            lab.run("client", *command)
            return time.monotonic() - started

        for name, command, path in (("upload", ["curl", "-fsSk", "-H", "Expect:", "-T", str(data)], "hello"),
                                    ("download", [str(BUILD / "http-client"), "-k"], "files/data.bin")):
            yield name, seconds(*command, f"http://{host}/{path}") / seconds(*command, f"https://{host}/{path}")
