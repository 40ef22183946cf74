#!/usr/bin/env python3
"""The control API over HTTPS and HTTP/3: other people's clients, and the certificate's life."""
import json
import os
import shutil
import signal
import ssl
import stat
import subprocess

from libswarm import PATIENCE, Swarm, check, main, wait_for


def curl(*args):
    run = subprocess.run(["curl", "-s", "-w", "\n%{http_code} %{http_version}", *args], stdout=subprocess.PIPE,
                         timeout=30 * PATIENCE, check=False)
    body, _, status = run.stdout.rpartition(b"\n")
    return status.decode(), body


def make_cert(folder, name):
    files = os.path.join(folder, name + ".crt"), os.path.join(folder, name + ".key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "9",
                    "-subj", "/CN=" + name, "-addext", "subjectAltName=DNS:localhost,DNS:node.example,DNS:*.node.example", "-out", files[0], "-keyout", files[1]],
                   check=True, capture_output=True)
    return files


def subject(port):
    pem = ssl.get_server_certificate(("127.0.0.1", port))
    return subprocess.run(["openssl", "x509", "-noout", "-subject"], input=pem, capture_output=True, text=True, check=True).stdout


def every_version_is_there_and_guarded():
    with Swarm() as swarm:
        node = swarm.start(1, options=["--api-tls", "127.0.0.1:0"])[0]
        port = int(node.api_tls.rsplit(":", 1)[1])
        url = f"https://localhost:{port}"
        token = "Authorization: Bearer " + open(os.path.join(node.dir, "api.token"), encoding="ascii").read().strip()
        trust = ("--cacert", os.path.join(node.dir, "api.crt"))
        check(stat.S_IMODE(os.stat(os.path.join(node.dir, "api.key")).st_mode) == 0o600, "the key is its owner's")
        for option, version in (("--http1.1", "1.1"), ("--http2", "2")):
            status, body = curl(*trust, option, "-H", token, url + "/v1/node")
            check(status == f"200 {version}" and json.loads(body)["id"] == node.id, f"{status} {body}")
            check(curl(*trust, option, url + "/v1/node")[0] == f"401 {version}", "no token")
            check(curl(*trust, option, "-H", "Host: evil.example", url + "/v1/node")[0].startswith("421"), "a foreign host")
            check(curl(*trust, option, "-H", token, "-H", f"Origin: {url}", url + "/v1/node")[0].startswith("200"), "its own page")
            for origin in ("https://evil.example", url.replace("https", "http")):
                check(curl(*trust, option, "-H", token, "-H", "Origin: " + origin, url + "/v1/node")[0].startswith("403"), origin)
        check(b"connect-src 'self' wss://localhost" in curl(*trust, "-i", url + "/")[1], "the page may open its WebSocket")
        check(curl(node.api + "/healthz")[0] == "200 1.1", "the plain one is there, too")
        if not shutil.which("gtlsclient"):
            return "HTTP/3 SKIPPED: gtlsclient is missing (package ngtcp2-client)"
        run = subprocess.run(["gtlsclient", "--exit-on-all-streams-close", "--sni=localhost", "127.0.0.1", str(port), url + "/healthz"],
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=20 * PATIENCE, check=False)
        check(b"[:status: 200]" in run.stdout, run.stdout.decode(errors="replace")[-2000:])
    return None


def certificates_are_given_and_changed_without_a_restart():
    with Swarm() as swarm:
        first, second = make_cert(swarm.dir, "first"), make_cert(swarm.dir, "second")
        node = swarm.start(1, options=["--api-tls", "127.0.0.1:0", "--api-cert", first[0], "--api-key", first[1]])[0]
        port = int(node.api_tls.rsplit(":", 1)[1])
        check("first" in subject(port), subject(port))
        for name, wanted in (("node.example", "200"), ("evil.example", "421")):  # a browser checks the first, and nobody the second
            got = curl("-k", "--resolve", f"{name}:{port}:127.0.0.1", f"https://{name}:{port}/")[0]
            check(got.startswith(wanted), f"{name}: {got}")
        long = "a" * 236 + ".node.example"
        for name, wanted in ((long + ":443", "200"), (long + ":0000000000000000443", "421")):  # the page has it in its policy
            got = curl("-k", "-H", "Host: " + name, f"https://localhost:{port}/")[0]
            check(got.startswith(wanted), f"{len(name)} bytes: {got}")
        check("api.certificate.ends days=" in open(node.dir + ".log", encoding="utf-8").read(), "nine days are few: a warning")
        os.replace(second[0], first[0])
        node.process.send_signal(signal.SIGHUP)  # the key does not fit yet
        wait_for("the refusal", lambda: "api.certificate.kept" in open(node.dir + ".log", encoding="utf-8").read())
        check("first" in subject(port), "the old one stays")
        os.replace(second[1], first[1])
        node.process.send_signal(signal.SIGHUP)
        wait_for("the new certificate", lambda: "second" in subject(port))


main(every_version_is_there_and_guarded, certificates_are_given_and_changed_without_a_restart)
