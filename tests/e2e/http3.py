"""HTTP/3 of examples/conformance-server with other people's clients: gtlsclient of ngtcp2, and Chromium."""
import base64
import hashlib
import re
import shutil
import ssl
import subprocess
import tempfile

from libconform import server
from libswarm import PATIENCE, check, extended, main

CHROMIUM = shutil.which("chromium")


def gtlsclient(port, path, *options):
    """Gives its log, in which the answer's fields stand between brackets."""
    run = subprocess.run(["gtlsclient", "--exit-on-all-streams-close", "--sni=localhost", *options, "127.0.0.1", str(port),
                          f"https://localhost:{port}{path}"],
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=20 * PATIENCE, check=False)
    check(run.returncode == 0, f"gtlsclient ended with {run.returncode}")
    return run.stdout.decode(errors="replace")


def needs(program, package):
    return None if shutil.which(program) else f"SKIPPED: {program} is missing (package {package})"


def gtlsclient_gets_its_answer():
    skip = needs("gtlsclient", "ngtcp2-client")
    if skip:
        return skip
    with server() as s:
        log = gtlsclient(s.https, "/hello")
        check("[:status: 200]" in log and "[content-length: 13]" in log, log[-2000:])


def bodies_survive(size, *options):
    """`size` bytes there and back."""
    with server() as s, tempfile.NamedTemporaryFile() as data, tempfile.TemporaryDirectory() as folder:
        body = bytes(range(256)) * (size // 256)
        data.write(body)
        data.flush()
        gtlsclient(s.https, "/echo", "-q", "-m", "POST", "-d", data.name, f"--download={folder}", *options)
        with open(f"{folder}/echo", "rb") as f:
            check(f.read() == body, f"{options}: another body came back")


def bodies_survive_lost_packets_and_new_keys():
    skip = needs("gtlsclient", "ngtcp2-client")
    if skip:
        return skip
    bodies_survive(1 << 20, "--tx-loss=0.05", "--rx-loss=0.05")
    bodies_survive(1 << 20, "--key-update=10ms")


@extended
def bodies_survive_a_new_address():
    """Behind a NAT that takes another port the client notices nothing, and until it sends nobody can reach it. So its body begins when
    the port has changed: in the middle of it this client may be waiting for leave to send more (RFC 9000 section 4.1), which goes to
    the old port, and it never asks again."""
    skip = needs("gtlsclient", "ngtcp2-client")
    if skip:
        return skip
    bodies_survive(1 << 20, "--change-local-addr=20ms")
    bodies_survive(16 << 20, "--delay-stream=40ms", "--change-local-addr=20ms", "--nat-rebinding")


@extended
def chromium_chooses_http3_and_gets_its_body_back():
    if not CHROMIUM:
        return "SKIPPED: chromium is missing"
    with server() as s, tempfile.TemporaryDirectory() as folder:
        pem = ssl.get_server_certificate(("127.0.0.1", s.https))
        der = subprocess.run("openssl x509 -pubkey -noout | openssl pkey -pubin -outform der", shell=True, input=pem.encode(),
                             stdout=subprocess.PIPE, check=True).stdout
        pin = base64.b64encode(hashlib.sha256(der).digest()).decode()
        run = subprocess.run(
            [CHROMIUM, "--headless=new", "--no-sandbox", "--disable-gpu", f"--user-data-dir={folder}", "--enable-quic",
             f"--origin-to-force-quic-on=localhost:{s.https}", "--host-resolver-rules=MAP localhost 127.0.0.1",
             f"--ignore-certificate-errors-spki-list={pin}", "--virtual-time-budget=4000", "--dump-dom",
             f"https://localhost:{s.https}/page"],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, timeout=90 * PATIENCE, check=False)
        result = re.search(r'id="result">([^<]*)<', run.stdout.decode(errors="replace"))
        check(result and result[1] == "h3 whole", run.stdout.decode(errors="replace")[-1000:])


def other_versions_announce_it():
    with server() as s:
        for version in ("--http1.1", "--http2"):
            run = subprocess.run(["curl", "-sk", version, "-D", "-", f"https://127.0.0.1:{s.https}/hello"],
                                 stdout=subprocess.PIPE, timeout=20 * PATIENCE, check=False)
            check(f'alt-svc: h3=":{s.https}"'.encode() in run.stdout.lower(), run.stdout)


main(gtlsclient_gets_its_answer, bodies_survive_lost_packets_and_new_keys, bodies_survive_a_new_address,
     chromium_chooses_http3_and_gets_its_body_back, other_versions_announce_it)
