#!/usr/bin/env python3
"""examples/reverse-proxy between other people's clients and several servers, of which some die."""
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "conformance"))
import libh2  # noqa: E402
from libconform import server  # noqa: E402
from libswarm import PATIENCE, check, extended, extended_in_both_builds, main, wait_for  # noqa: E402
from libws import WebSocket  # noqa: E402

PROXY = os.path.join(os.environ.get("GN_BUILD_DIR", "build/dev"), "reverse-proxy")


@contextlib.contextmanager
def proxy(*args):
    """Gives {"http": port, "https": port, "pid": ...}; it must end well."""
    process = subprocess.Popen([PROXY, "--http", "127.0.0.1:0", "--https", "127.0.0.1:0", *args], stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, text=True)
    try:
        ports = {name: int(address.rsplit(":", 1)[1]) for name, address in
                 (process.stdout.readline().strip().split("=") for _ in range(2))}
        yield dict(ports, pid=process.pid, process=process)
        process.terminate()
        check(process.wait(8 * PATIENCE) == 0, f"it ended with {process.returncode}: {process.stderr.read()[-1500:]}")
    finally:
        process.kill()
        process.communicate()


def curl(*args, data=None):
    """(status and version, body)"""
    run = subprocess.run(["curl", "-sk", "-w", "\n%{http_code} %{http_version}", *args], input=data, stdout=subprocess.PIPE,
                         timeout=60 * PATIENCE, check=False)
    body, _, status = run.stdout.rpartition(b"\n")
    return status.decode(), body


class Mirror(http.server.BaseHTTPRequestHandler):
    """Answers with the fields that have come."""
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        body = json.dumps([[k.lower(), v] for k, v in self.headers.items()]).encode()
        if self.path == "/hints":
            self.send_response_only(103)
            self.send_header("Link", "</a.css>; rel=preload")
            self.end_headers()
        self.send_response(200)
        for name, value in (("Content-Length", str(len(body))), ("Connection", "x-private"), ("X-Private", "1"),
                            ("Alt-Svc", 'h3=":1"'), ("Set-Cookie", "a=1"), ("Set-Cookie", "b=2")):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_OPTIONS = do_GET

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def mirror():
    s = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Mirror)
    threading.Thread(target=s.serve_forever, daemon=True).start()
    try:
        yield s.server_port
    finally:
        s.shutdown()
        s.server_close()


def bodies_pass_by_every_version_in_front_and_behind():
    body = os.urandom(3_000_000)
    with server() as s:
        for behind in ([f"http://127.0.0.1:{s.http}"], ["--h2c", f"http://127.0.0.1:{s.http}"]):
            with proxy(*behind) as p:
                plain, safe = f"http://127.0.0.1:{p['http']}/echo", f"https://127.0.0.1:{p['https']}/echo"
                for url, option, version in ((plain, "--http1.1", "1.1"), (plain, "--http2-prior-knowledge", "2"),
                                             (safe, "--http1.1", "1.1"), (safe, "--http2", "2")):
                    status, got = curl(option, "--data-binary", "@-", url, data=body)
                    check(status == f"200 {version}" and got == body, f"{behind} {option} {url}: {status} {len(got)}")
                    status, got = curl(option, "-I", url.replace("echo", "hello"))
                    check(status == f"200 {version}" and b"content-length: 13" in got.lower(), f"HEAD: {status} {got}")
                status, got = curl("-H", "Transfer-Encoding: chunked", "--data-binary", "@-", plain, data=body)
                check(status == "200 1.1" and got == body, f"chunked: {status}")


def http3_passes():
    with server() as s, proxy(f"http://127.0.0.1:{s.http}") as p:
        try:
            run = subprocess.run(["gtlsclient", "--exit-on-all-streams-close", "--sni=localhost", "127.0.0.1", str(p["https"]),
                                  f"https://localhost:{p['https']}/hello"],
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=20 * PATIENCE, check=False)
        except FileNotFoundError:
            return "SKIPPED: gtlsclient is missing (package ngtcp2-client)"
        check(b"[:status: 200]" in run.stdout and b"[via: 1.1 ghostnet-" in run.stdout, run.stdout.decode()[-2000:])


def fields_of_one_hop_stay_there():
    with mirror() as port, proxy(f"http://127.0.0.1:{port}") as p:
        url = f"http://127.0.0.1:{p['http']}/"
        status, got = curl("-H", "Connection: x-mine", "-H", "X-Mine: 1", "-H", "TE: trailers", "-H", "X-Yours: 2",
                           "-H", "Proxy-Authorization: Basic eA==", "-H", "X-Forwarded-For: 10.9.9.9", "-H", "Via: 1.0 old", url)
        fields = json.loads(got)
        names = [name for name, _ in fields]
        check(status == "200 1.1" and dict(fields)["x-yours"] == "2", str(fields))
        check(not {"x-mine", "te", "proxy-authorization", "connection", "keep-alive"} & set(names), str(names))
        check([v for k, v in fields if k == "x-forwarded-for"] == ["127.0.0.1"], "a client may not invent addresses")
        check(dict(fields)["forwarded"] == f'for=127.0.0.1;host="127.0.0.1:{p["http"]}";proto=http', str(fields))
        check(dict(fields)["host"] == f"127.0.0.1:{p['http']}", "the host that the client means")
        via = [v for k, v in fields if k == "via"]
        check(via[0] == "1.0 old" and via[1].startswith("1.1 ghostnet-"), str(via))
        head = curl("-i", url)[1].lower()
        check(b"x-private" not in head and b"alt-svc" not in head and head.count(b"set-cookie") == 2, str(head))
        check(head.count(b"\ndate:") == 1 and head.count(b"\nserver: basehttp") == 1, str(head))
        check(curl("-X", "OPTIONS", "-H", "Max-Forwards: 0", url)[1].startswith(b'{"type"'), "answered by the proxy itself")
        check(dict(json.loads(curl("-X", "OPTIONS", "-H", "Max-Forwards: 5", url)[1]))["max-forwards"] == "4", "one less")
        check(curl("-H", "Via: " + via[1], url)[0] == "502 1.1", "a loop")
        check(curl("-X", "TRACE", url)[0] == "501 1.1", "TRACE")
        split = curl("--http2-prior-knowledge", "-H", "Cookie: a=1", "-H", "Cookie: b=2", url)[1]
        check(dict(json.loads(split))["cookie"] == "a=1; b=2", "RFC 9113 section 8.2.3")


def early_hints_pass_through():
    with mirror() as port, proxy(f"http://127.0.0.1:{port}") as p:
        for version in ("--http1.1", "--http2-prior-knowledge"):
            status, got = curl("-i", version, f"http://127.0.0.1:{p['http']}/hints")
            first, second = got.lower().split(b"\r\n\r\n")[:2]
            check(b" 103" in first and b"link: </a.css>; rel=preload" in first, f"{version}: {first}")
            check(status.startswith("200 ") and b" 200" in second and b"link:" not in second, f"{version}: {status} {second}")


def open_streams_make_no_request_wait():
    with server() as s, proxy(f"http://127.0.0.1:{s.http}") as p, contextlib.ExitStack() as stack:
        for _ in range(70):
            stack.enter_context(WebSocket(p["http"], "/ws").sock)
            events = stack.enter_context(socket.create_connection(("127.0.0.1", p["http"]), 10 * PATIENCE))
            events.sendall(b"GET /events HTTP/1.1\r\nHost: a\r\n\r\n")
            check(b" 200 " in events.recv(100), "the event stream did not open")
        check(curl(f"http://127.0.0.1:{p['http']}/hello")[0] == "200 1.1", "the page did not arrive")


def websockets_pass_through():
    with server() as s, proxy(f"http://127.0.0.1:{s.http}") as p:
        for extensions in ("", "permessage-deflate"):
            ws = WebSocket(p["http"], "/ws", extensions)
            check(ws.deflate == bool(extensions), "the two ends agree, not the proxy")
            for message in ("hello", os.urandom(300_000), "\u00e9" * 1000):
                ws.send(message)
                check(ws.recv() == message, "another message came back")
            ws.send_frame(8, b"\x03\xe8")
            ws.expect_close(1000)
        check(curl("-H", "Connection: Upgrade", "-H", "Upgrade: websocket", "-H", "Sec-WebSocket-Version: 13", "-H",
                   "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==", f"http://127.0.0.1:{p['http']}/hello")[0] == "200 1.1", "no WebSocket")


def a_proxy_that_drains_says_so_to_websockets():
    with server() as s, proxy(f"http://127.0.0.1:{s.http}") as p:
        some = [WebSocket(p["http"], "/ws", extensions) for extensions in ("", "permessage-deflate", "")]
        for ws in some[:2]:
            ws.send("hello")
            check(ws.recv() == "hello", "another message came back")
        p["process"].terminate()
        for ws in some:
            opcode, _, _, payload = ws.recv_frame()
            check((opcode, payload) == (8, b"\x03\xe9"), f"{opcode} {payload}")
            ws.send_frame(8, payload)
        p["process"].wait(4 * PATIENCE)  # sooner than the drain's patience ends


@extended
def websockets_of_http2_reach_a_server_that_knows_http1():
    """RFC 8441 in front, RFC 6455 behind."""
    with server() as s, proxy(f"http://127.0.0.1:{s.http}") as p:
        for path, wanted in (("/ws", True), ("/hello", False)):  # /hello answers 200, which would be a tunnel
            conn = libh2.Connection(p["http"])
            head = libh2.block((":protocol", "websocket"), ("sec-websocket-version", "13"), method="CONNECT", path=path)
            conn.say(libh2.headers(1, head, libh2.END_HEADERS))
            answer = conn.until(lambda f: f.kind == libh2.HEADERS)
            check((answer.status == 200) == wanted, f"{path}: {answer}")
            if wanted:
                conn.say(libh2.frame(libh2.DATA, 0, 1, b"\x81\x85\0\0\0\0hello"))
                check(conn.until(lambda f: f.kind == libh2.DATA).payload == b"\x81\x05hello", "the echo")
            conn.close()


def a_server_that_is_killed_costs_no_request():
    with server() as one, server() as two:
        with proxy("--health", "/hello", f"http://127.0.0.1:{one.http}", f"http://127.0.0.1:{two.http}") as p:
            url = f"http://127.0.0.1:{p['http']}/wait"
            load = subprocess.Popen(["h2load", "--h1", "-n", "400", "-c", "100", url], stdout=subprocess.PIPE, text=True)
            wait_for("requests at the first server", lambda: is_busy(one))
            one.process.kill()
            out = load.communicate(timeout=60 * PATIENCE)[0]
            check("status codes: 400 2xx" in out, out)
            check("requests: 400 total, 400 started, 400 done, 400 succeeded" in out, out)
        one.stopped = True
        one.process.wait()
        one.process.returncode = 0


def is_busy(s):
    """It has connections besides its listeners."""
    return len(os.listdir(f"/proc/{s.process.pid}/fd")) > 40


@extended
def what_cannot_be_answered_is_told_as_rfc_9110_says():
    with socket.create_server(("127.0.0.1", 0)) as silent, socket.socket() as nobody:
        nobody.bind(("127.0.0.1", 0))  # bound, but does not listen
        with proxy("--timeout", "300ms", f"http://127.0.0.1:{silent.getsockname()[1]}") as p:
            check(curl(f"http://127.0.0.1:{p['http']}/")[0] == "504 1.1", "silence")
        port = nobody.getsockname()[1]
        with proxy(f"http://127.0.0.1:{port}") as p:
            url = f"http://127.0.0.1:{p['http']}/hello"
            check(curl(url)[0] == "502 1.1", "nobody there")
            check(curl("--data-binary", "@-", url, data=b"x" * 500000)[0] == "502 1.1", "nobody there, with a body")
            nobody.close()
            back = subprocess.Popen([os.path.join(os.path.dirname(PROXY), "conformance-server"), "--http", f"127.0.0.1:{port}"],
                                    stdout=subprocess.PIPE)
            back.stdout.readline()
            check(curl(url) == ("200 1.1", b"Hello, world!"), "a server that has come back is asked at once")
            back.terminate()
            back.wait()


def many_at_once(port, body):
    """Heads first: the bodies come just when the proxy learns that a server is not there."""
    for _ in range(5):
        conns = [socket.create_connection(("127.0.0.1", port), timeout=20 * PATIENCE) for _ in range(40)]
        for conn in conns:
            conn.sendall(b"POST /echo HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % len(body))
        for conn in conns:
            conn.sendall(body)
        for conn in conns:
            answer = b"".join(iter(lambda c=conn: c.recv(1 << 20), b""))
            check(answer.endswith(b"\r\n\r\n" + body), f"the echo is another one: {answer[:300]}")
            conn.close()


@extended
def a_body_goes_whole_to_whoever_takes_it():
    """A server that is not there costs the client nothing, neither bytes of its body nor its connection."""
    body = os.urandom(3_000_000)
    with socket.socket() as nobody, server() as s:
        nobody.bind(("127.0.0.1", 0))
        dead = f"http://127.0.0.1:{nobody.getsockname()[1]}"
        with proxy(dead, f"http://127.0.0.1:{s.http}") as p:
            many_at_once(p["http"], body[:50_000])
            for option in ("--http1.1", "--http2-prior-knowledge"):
                for _ in range(6):
                    status, got = curl(option, "-H", "Expect:", "--data-binary", "@-", f"http://127.0.0.1:{p['http']}/echo", data=body)
                    check(status[:3] == "200" and got == body, f"{option}: {status}, {len(got)} bytes")
        with proxy(dead, dead) as p:
            conn = http.client.HTTPConnection("127.0.0.1", p["http"], timeout=20 * PATIENCE)
            for _ in range(3):
                conn.request("POST", "/echo", body)
                answer = conn.getresponse()
                check(answer.status == 502 and answer.read(), f"{answer.status}")


def a_server_that_closes_its_door_keeps_nobody_waiting():
    """Its last connection is busy for long; others are not to wait for that one."""
    with socket.create_server(("127.0.0.1", 0)) as closing:
        with proxy("--timeout", "20s", f"http://127.0.0.1:{closing.getsockname()[1]}") as p:
            url = f"http://127.0.0.1:{p['http']}/hello"
            long = subprocess.Popen(["curl", "-s", url], stdout=subprocess.PIPE)
            last, _ = closing.accept()
            closing.close()
            last.recv(65536)
            last.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 13\r\n\r\nHello")
            check(curl(url)[0] == "502 1.1", "another server would be asked now; there is none")
            last.sendall(b", world!")
            check(long.communicate(timeout=20 * PATIENCE)[0] == b"Hello, world!", "the long answer")
            last.close()


@extended
def what_is_not_for_a_server_stops_here():
    with mirror() as port, proxy(f"http://127.0.0.1:{port}") as p:
        url = f"http://127.0.0.1:{p['http']}"
        check(curl("--path-as-is", url + "/open/../secret")[0] == "400 1.1", "a path that means another one")
        check(curl("--path-as-is", url + "/a..b/.c")[0] == "200 1.1", "dots in names")
        names = dict(json.loads(curl("-H", "X_Forwarded_For: 10.9.9.9", "-H", "X_Yours: 2", url)[1]))
        check("x_forwarded_for" not in names and names["x_yours"] == "2", f"what CGI takes for the other: {names}")
        with socket.create_connection(("127.0.0.1", p["http"])) as old:
            old.sendall(b"GET / HTTP/1.0\r\n\r\n")
            answer = b"".join(iter(lambda: old.recv(65536), b""))
        check(b" 200 " in answer[:20] and b'["host", "127.0.0.1:' in answer and b'host=\\"' not in answer, str(answer))
        conn = libh2.Connection(p["http"])
        conn.say(libh2.headers(1, libh2.block((":protocol", "connect-udp"), method="CONNECT", path="/"), libh2.END_HEADERS))
        problem = conn.until(lambda f: f.kind == libh2.DATA).payload
        check(json.loads(problem)["status"] == 501, f"a protocol that it does not know: {problem}")
        conn.close()
    with server() as s, proxy(f"http://127.0.0.1:{s.http}") as p:
        got = curl("-H", "Connection: Upgrade", "-H", "Upgrade: websocket", "--data-binary", "body", f"http://127.0.0.1:{p['http']}/echo")
        check(got == ("200 1.1", b"body"), f"a POST stays one: {got}")


@extended_in_both_builds
def who_reads_slowly_slows_the_server_down():
    with tempfile.TemporaryDirectory() as folder:
        with open(os.path.join(folder, "big"), "wb") as file:
            for _ in range(100):
                file.write(os.urandom(1 << 20))
        digest = hashlib.sha256(open(file.name, "rb").read()).digest()
        with server("--files", folder) as s, proxy(f"http://127.0.0.1:{s.http}") as p:
            conns = []
            for _ in range(4):
                conn = socket.create_connection(("127.0.0.1", p["http"]))
                conn.sendall(b"GET /files/big HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
                conns.append(conn)
            heads = [conn.recv(1) for conn in conns]
            time.sleep(1)  # time to read on, for a proxy that does: nothing is waited for
            with open(f"/proc/{p['pid']}/statm", encoding="ascii") as f:
                resident = int(f.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
            check(heads == [b"H"] * 4 and resident < (40 << 20) * PATIENCE * 3, f"{resident >> 20} MiB for four slow readers")
            data = b"".join(iter(lambda: conns[0].recv(1 << 20), b""))
            check(hashlib.sha256(data.split(b"\r\n\r\n", 1)[1]).digest() == digest, "the file")
            for conn in conns:
                conn.close()


main(bodies_pass_by_every_version_in_front_and_behind, http3_passes, fields_of_one_hop_stay_there, early_hints_pass_through, websockets_pass_through,
     a_proxy_that_drains_says_so_to_websockets, websockets_of_http2_reach_a_server_that_knows_http1, a_server_that_is_killed_costs_no_request,
     what_cannot_be_answered_is_told_as_rfc_9110_says, a_body_goes_whole_to_whoever_takes_it,
     a_server_that_closes_its_door_keeps_nobody_waiting, what_is_not_for_a_server_stops_here, who_reads_slowly_slows_the_server_down,
     open_streams_make_no_request_wait)
