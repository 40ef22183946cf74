#!/usr/bin/env python3
"""The client's examples with servers that are busy, restarting or gone."""
import contextlib
import ctypes
import os
import socket
import ssl
import struct
import subprocess
import tempfile

from libswarm import PATIENCE, check, extended, main

SO_ATTACH_FILTER = 26
H2_RESPONSE = b"\0\0\0\4\0\0\0\0\0" b"\0\0\1\1\5\0\0\0\1\x88"  # SETTINGS, and status 200 on stream 1.
H2_PING = b"\0\0\x08\x06\0\0\0\0\0"


@contextlib.contextmanager
def client_of_listener(program, scheme, *options):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(30 * PATIENCE)
        command = [os.path.join(os.environ["GN_BUILD_DIR"], program), *options, f"{scheme}://127.0.0.1:{listener.getsockname()[1]}/"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=dict(os.environ, https_proxy="")) as client:
            try:
                yield client, listener
            finally:
                client.kill()


def accept_http2(listener):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.set_alpn_protocols(["h2"])
    context.num_tickets = 0
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test", "-keyout", "key", "-out", "cert"],
                       cwd=folder, check=True, capture_output=True)
        context.load_cert_chain(f"{folder}/cert", f"{folder}/key")
    connection = context.wrap_socket(listener.accept()[0], server_side=True)
    connection.recv(4096)
    return connection


def drop_all_packets(connection):
    program = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))  # This filter returns 0 for every packet.
    connection.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(program)))


@extended
def a_vanished_http2_server_is_detected_and_a_busy_one_is_awaited():
    with client_of_listener("http-client", "https", "-k", "-v") as (patient, first), accept_http2(first) as busy, \
            client_of_listener("http-client", "https", "-k", "-v") as (abandoned, second), accept_http2(second) as vanished:
        drop_all_packets(vanished)
        check(any("no longer acknowledges" in line for line in abandoned.stderr), "the client did not notice the vanished server")
        while H2_PING not in (received := busy.recv(4096)):
            check(received, "the client sent no ping")
        busy.sendall(H2_RESPONSE)
        trace = patient.communicate(timeout=10 * PATIENCE)[1]
        check(patient.returncode == 0 and "retrying" not in trace, trace)


def ws_client_reconnects_after_502_and_exits_after_404():
    with client_of_listener("ws-client", "ws") as (client, listener):
        for status in (502, 404):
            with listener.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(b"HTTP/1.1 %d No\r\nContent-Length: 0\r\n\r\n" % status)
        check(client.wait(10 * PATIENCE) == 1, "expected exit code 1")


main(a_vanished_http2_server_is_detected_and_a_busy_one_is_awaited, ws_client_reconnects_after_502_and_exits_after_404)
