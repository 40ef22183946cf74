#!/usr/bin/env python3
"""quic_peers.py - programs on <ghostnet/quic.h> as clients and as servers of aioquic, OpenSSL and ngtcp2's programs."""
import hashlib
import json
import pathlib
import shutil
import ssl
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "e2e"), str(HERE.parent / "bench")]
from liblines import BUILD  # noqa: E402
from libquicpeers import GTLSSERVER, H3_BYTES, PEERS, Site, build_openssl_peer  # noqa: E402
from libswarm import check, main  # noqa: E402

AIOQUIC = PEERS / "bin/python3", HERE / "libaioquic.py"
ECHO = BUILD / "quic-echo"


def check_fields(report, **expected):
    check({name: report[name] for name in expected} == expected, f"expected {expected}, got {report}")


def the_echo_works_in_both_roles_with_aioquic():
    lines = (HERE.parents[1] / "examples/quic-echo/quic_echo.c").read_text().count("\n")
    check(lines <= 80, f"the example has {lines} lines")
    with Site() as site:
        ours = site.serve(ECHO, "server", "127.0.0.1:0", site.cert, site.key)
        site.run(*AIOQUIC, "client", ours.port, site.cert, "echo", "echo")
        message = "hello" * 20_000
        for server in ours, site.serve(*AIOQUIC, "server", site.cert, site.key, "echo"):
            check(site.run(ECHO, "client", "localhost", server.port, site.cert, message).stdout == message + "\n", "the echo differs")


def failed_handshakes_with_aioquic_have_distinct_messages():
    with Site() as site:
        echo = site.serve(*AIOQUIC, "server", site.cert, site.key, "echo")
        other = site.serve(*AIOQUIC, "server", site.cert, site.key, "other")
        unnamed = site.folder / "unnamed.pem", site.folder / "unnamed.key"
        named_localhost = site.serve(ECHO, "server", "127.0.0.1:0", *unnamed)
        for host, server, ca, cause in (("127.0.0.1", named_localhost, unnamed[0], "does not match"),
                                        ("localhost", echo, unnamed[0], "issuer is unknown"), ("localhost", other, site.cert, "ALPN")):
            done = site.run(ECHO, "client", host, server.port, ca, "hello", check=False)
            check(done.returncode == 1 and cause in done.stderr, f"expected '{cause}', got {done}")


def aioquic_sends_a_certificate_oneway_streams_and_datagrams():
    with Site() as site:
        cert, key = site.identity("alice")
        server = site.perf_server("ghostnet", cert)
        check_fields(json.loads(site.run(*AIOQUIC, "client", server.port, site.cert, "perf-2", "oneway", cert, key).stdout), datagrams=1)
        fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(cert.read_text())).hexdigest()
        check_fields(server.report(), error="", alpn="perf-2", client=fingerprint, streams=10_100, datagrams=1)


def aioquic_receives_oneway_streams_datagrams_and_the_data_before_a_close():
    with Site() as site:
        server = site.serve(*AIOQUIC, "server", site.cert, site.key, "perf-2")
        check_fields(site.perf("ghostnet", server, "oneway", 10_000), streams=10_000, datagrams=1)
        check_fields(server.report(), alpn="perf-2", streams=10_000, datagrams=1)
        site.perf("ghostnet", server, "close", 10_000_000)
        check_fields(server.report(), received=10_000_000, streams=1)


def perf_works_in_both_roles_with_openssl():
    build_openssl_peer()
    with Site() as site:
        for client, system in ("ghostnet", "openssl"), ("openssl", "ghostnet"):
            server = site.perf_server(system)
            check_fields(site.perf(client, server, "down", 10_000_000), received=10_000_000, streams=1)
            check_fields(site.perf(client, server, "up", 10_000_000), received=1, streams=1)
            check_fields(site.perf(client, server, "requests", 1000), received=64_000, streams=1000)
            check_fields(site.perf(client, server, "connect", 10), received=10, streams=10)


def a_download_works_in_both_roles_with_ngtcp2():
    with Site() as site:
        check(site.ngtcp2_client(site.perf_server("ghostnet")) == H3_BYTES, "gtlsclient has saved a wrong size")
        report = site.perf("ghostnet", site.ngtcp2_server(H3_BYTES), "h3", 1)
        check(report["streams"] == 1 and report["received"] > H3_BYTES, f"the response is incomplete: {report}")


if not (AIOQUIC[0].exists() and GTLSSERVER.exists() and shutil.which("gtlsclient")):
    print("SKIPPED: aioquic, OpenSSL or ngtcp2's programs are missing. ./dev test --all installs them")
    sys.exit(77)
main(the_echo_works_in_both_roles_with_aioquic, failed_handshakes_with_aioquic_have_distinct_messages,
     aioquic_sends_a_certificate_oneway_streams_and_datagrams, aioquic_receives_oneway_streams_datagrams_and_the_data_before_a_close,
     perf_works_in_both_roles_with_openssl, a_download_works_in_both_roles_with_ngtcp2)
