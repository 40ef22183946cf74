"""library_transfers.py - the measurements of library.py that move large bodies."""
import base64
import contextlib
import hashlib
import os
import pathlib
import re
import signal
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
# Eight downloads of low priority fill the line. Two seconds later, the page requests an urgent response, and logs its time and protocol.
URGENT_PAGE = """<!doctype html><script type="module">
for (let i = 0; i < 8; i++) fetch(`large?${i}`, { priority: "low", cache: "no-store" }).then((response) => response.arrayBuffer());
await new Promise((resolve) => setTimeout(resolve, 2000));
new PerformanceObserver((list) => list.getEntries().filter((entry) => entry.name.endsWith("urgent")).forEach((entry) =>
  console.log(`urgent ${entry.nextHopProtocol} ${entry.encodedBodySize} ${entry.duration}`))).observe({ type: "resource" });
await (await fetch("urgent", { priority: "high", cache: "no-store" })).arrayBuffer();
</script>"""
URGENT_BYTES = 300_000


def file_rate(server: Server, port: int, flag: str, requests: int) -> float:
    before = server.cpu()
    output = subprocess.check_output(["h2load", "-c16", f"-n{requests}", flag, f"--tls13-ciphers={CIPHER}",
                                      f"https://127.0.0.1:{port}/files/data.bin"], text=True)
    if f" {requests} 2xx" not in output or CIPHER not in output:
        sys.exit(f"{server.name}: {output}")
    return float(requests / (server.cpu() - before))


def prepare_site(folder: str) -> str:
    """Creates a certificate in `folder`, and returns a configuration with which nginx serves that folder under /files/ over TLS."""
    os.chmod(folder, 0o755)
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
                    "-keyout", "key", "-out", "cert"], cwd=folder, check=True, capture_output=True)
    return http_answers.NGINX.replace("HTTP2", "ssl http2").replace("location /", (
        f"ssl_protocols TLSv1.3; ssl_certificate {folder}/cert; ssl_certificate_key {folder}/key; "
        f"location /files/ {{ alias {folder}/; }} location /"))


def tls_rates(requests: int, rounds: int) -> Iterator[tuple[str, list[float], list[float]]]:
    """Yields an HTTP version, and the requests per CPU second of ghostnet and of nginx for a file of 100 kB."""
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "data.bin").write_bytes(os.urandom(100_000))
        config = prepare_site(folder)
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


def urgent_seconds(lab: Lab, origin: str, protocol: str, key_hash: str) -> float:
    """Opens URGENT_PAGE in a new Chromium, and returns the time from the urgent request to the end of its response."""
    browser = lab.spawn("client", "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--enable-logging=stderr",
                        "--disable-background-networking", "--remote-debugging-port=0", f"--user-data-dir={tempfile.mkdtemp(dir=lab.folder)}",
                        f"--host-resolver-rules=MAP localhost {lab.ip['server']}, MAP * ~NOTFOUND", f"--ignore-certificate-errors-spki-list={key_hash}",
                        f"--origin-to-force-quic-on={origin}" if protocol == "h3" else "--disable-quic", f"https://{origin}/files/page.html",
                        stderr=subprocess.PIPE)
    assert browser.stderr
    for line in browser.stderr:
        if found := re.search(r'"urgent (\w+) (\d+) ([\d.]+)"', line):
            os.killpg(browser.pid, signal.SIGKILL)
            if (found[1], int(found[2])) != (protocol, URGENT_BYTES):
                sys.exit(f"expected {URGENT_BYTES} bytes over {protocol}: {line}")
            return float(found[3]) / 1000
    sys.exit("Chromium ended without a result")


def urgent_times(rounds: int) -> dict[str, list[float]]:
    """Returns the seconds that Chromium waits for an urgent response, for "h2", "h3" and "nginx". Requires root."""
    with Lab(server=Line(), client=Line(down=10, up=10, rtt_ms=40)) as lab:
        folder, host = lab.folder, lab.ip["server"]
        (folder / "page.html").write_text(URGENT_PAGE)
        (folder / "large").write_bytes(os.urandom(1_000_000))
        (folder / "urgent").write_bytes(os.urandom(URGENT_BYTES))
        (folder / "conf").write_text(prepare_site(str(folder)).replace("127.0.0.1:{port}", f"{host}:444").replace("{folder}", str(folder)))
        public_key = subprocess.check_output(["openssl", "pkey", "-in", "key", "-pubout", "-outform", "der"], cwd=folder)
        key_hash = base64.b64encode(hashlib.sha256(public_key).digest()).decode()
        lab.spawn("server", BUILD / "conformance-server", "--https", f"{host}:443", "--files", folder, "--cert", folder / "cert", "--key", folder / "key")
        lab.spawn("server", "nginx", "-p", folder, "-c", folder / "conf")
        for port in 443, 444:
            lab.wait_for_port("server", port)
        times: dict[str, list[float]] = {"h2": [], "h3": [], "nginx": []}
        for _ in range(rounds):
            for name, port, protocol in ("h2", 443, "h2"), ("h3", 443, "h3"), ("nginx", 444, "h2"):
                times[name].append(urgent_seconds(lab, f"localhost:{port}", protocol, key_hash))
        return times
