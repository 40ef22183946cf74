"""The control API over HTTP/2 with other people's clients: curl, nghttp and h2load."""
import json
import os
import re
import socket
import struct
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "conformance"))
import libh2  # noqa: E402
from libswarm import PATIENCE, Swarm, check, main, wait_for

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + struct.pack(">IBI", 0, 4, 0)[1:] + b"\0"


def call(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=60 * PATIENCE, check=False)


def token_of(node):
    return open(os.path.join(node.dir, "api.token")).read().strip()


def curl(node, path, *options):
    run = call("curl", "-s", "--http2-prior-knowledge", "-H", "Authorization: Bearer " + token_of(node),
               "-w", "\n%{http_code} %{http_version}", *options, node.api + path)
    body, _, status = run.stdout.rpartition(b"\n")
    return status.decode(), body


def the_api_speaks_http2_on_both_sockets():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        status, body = curl(node, "/v1/node")
        check(status == "200 2" and json.loads(body)["id"] == node.id, f"{status} {body}")
        run = call("curl", "-s", "--http2-prior-knowledge", "--unix-socket", os.path.join(node.dir, "api.sock"),
                   "-w", "%{http_version}", "http://localhost/readyz")
        check(run.stdout.endswith(b"2"), str(run.stdout))
        status, body = curl(node, "/v1/nothing")
        check(status == "404 2" and json.loads(body)["status"] == 404, f"{status} {body}")
        check(call("curl", "-s", "--http2-prior-knowledge", "-o", "/dev/null", "-w", "%{http_code}",
                   node.api + "/v1/node").stdout == b"401", "no token")
        status, _ = curl(node, "/v1/node", "-H", "Host: service.example")
        check(status.startswith("200"), f"a foreign host with the token: {status}")
        answer = call("curl", "-s", "--http2-prior-knowledge", "-H", "Host: evil.example", node.api + "/v1/node").stdout
        check(json.loads(answer)["status"] == 421, f"a foreign host without a token: {answer}")


def answers_that_come_before_the_body_is_sent_are_seen():
    with Swarm() as swarm, tempfile.NamedTemporaryFile() as file:
        node = swarm.start(1)[0]
        for size in (100, 60000, 5 << 20):
            file.truncate(size)
            for path, token, wanted in (("/v1/nothing", True, "404"), ("/v1/records", False, "401"), ("/v1/records", True, "413")):
                if wanted == "413" and size < 5 << 20:
                    continue
                key = ["-H", "Authorization: Bearer " + token_of(node)] if token else []
                run = call("curl", "-sS", "--http2-prior-knowledge", "-o", "/dev/null", "-w", "%{http_code}", *key,
                           "-H", "Content-Type: application/octet-stream", "--data-binary", "@" + file.name, node.api + path)
                check((run.returncode, run.stdout) == (0, wanted.encode()), f"{path}, {size} bytes: {run}")


def websockets_of_http2_reach_their_route():
    """RFC 8441, which browsers use as soon as the page came over HTTP/2."""
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        host = node.api.split("/")[2]
        conn = libh2.Connection(int(host.rsplit(":", 1)[1]))
        conn.say(libh2.headers(1, libh2.block((":protocol", "websocket"), ("sec-websocket-version", "13"),
                                              ("sec-websocket-protocol", "ghostnet.v1"), ("authorization", "Bearer " + token_of(node)),
                                              method="CONNECT", path="/v1/events", authority=host), libh2.END_HEADERS))
        answer = conn.until(lambda f: f.kind == libh2.HEADERS)
        check(answer.status == 200, f"{answer}")
        conn.close()


def values_and_files_travel_over_http2():
    value = os.urandom(60000)
    with Swarm() as swarm, tempfile.NamedTemporaryFile() as file:
        node = swarm.start(1)[0]
        file.write(value)
        file.flush()
        status, body = curl(node, "/v1/records", "-H", "Content-Type: application/octet-stream", "--data-binary",
                            "@" + file.name)
        check(status in ("200 2", "201 2"), f"{status} {body}")
        key = json.loads(body)["key"]
        status, body = curl(node, "/v1/records/" + key)
        check(status == "200 2" and body == value, status)
        big = os.urandom(5 << 20)
        open(file.name, "wb").write(big)
        status, body = curl(node, "/v1/files?name=big", "-H", "Content-Type: application/octet-stream", "-T", file.name,
                            "-X", "POST")
        check(status in ("200 2", "201 2"), f"{status} {body}")
        root = json.loads(body)["root"]
        status, body = curl(node, "/v1/files/" + root)
        check(status == "200 2" and body == big, f"{status} {len(body)}")
        status, body = curl(node, "/v1/files/" + root, "-r", "1000-1999")
        check(status == "206 2" and body == big[1000:2000], f"{status} {len(body)}")


def many_streams_at_once_are_answered():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        run = call("nghttp", "-ans", "-m", "50", node.api + "/healthz")
        check(run.stdout.count(b" 200 ") == 50, run.stdout.decode())
        run = call("h2load", "-n", "5000", "-c", "20", "-m", "20", node.api + "/healthz")
        check(b"5000 succeeded, 0 failed" in run.stdout, run.stdout.decode())


def broken_clients_are_told_and_cut_off():
    cases = {"a frame too long": b"\xff\xff\xff\0\0\0\0\0\1", "DATA of no stream": b"\0\0\1\0\0\0\0\0\1x",
             "a PING of 7 bytes": b"\0\0\7\6\0\0\0\0\0" + bytes(7), "a window of 0": b"\0\0\4\x08\0\0\0\0\0" + bytes(4),
             "a push": b"\0\0\4\5\4\0\0\0\1" + bytes(4)}
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        port = int(re.search(r":(\d+)$", node.api).group(1))
        for what, frame in cases.items():
            with socket.create_connection(("127.0.0.1", port), 10 * PATIENCE) as s:
                s.sendall(PREFACE + frame)
                got = b""
                while data := s.recv(65536):
                    got += data
                check(b"\0\0\0\0\7" in got or b"\7\0\0\0\0\0" in got, f"{what}: no GOAWAY in {got!r}")
        with socket.create_connection(("127.0.0.1", port), 10) as s:
            s.sendall(PREFACE[:20])  # half a preface, and gone
        status, _ = curl(node, "/healthz")
        check(status == "200 2", status)


def a_node_drains_while_clients_are_connected():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        port = int(re.search(r":(\d+)$", node.api).group(1))
        with socket.create_connection(("127.0.0.1", port), 20) as s:
            s.sendall(PREFACE)
            check(s.recv(65536), "settings")
            node.process.terminate()
            wait_for("its end", lambda: node.process.poll() is not None, 5)
            check(node.process.returncode == 0, f"exit {node.process.returncode}")


if __name__ == "__main__":
    main(the_api_speaks_http2_on_both_sockets, answers_that_come_before_the_body_is_sent_are_seen, websockets_of_http2_reach_their_route,
         values_and_files_travel_over_http2, many_streams_at_once_are_answered,
         broken_clients_are_told_and_cut_off, a_node_drains_while_clients_are_connected)
