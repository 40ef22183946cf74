"""http_answers.py - a 13-byte answer over HTTP/1.1 and HTTP/2, 64 and 1,000 connections.

Requests per second of the server's CPU is the figure that other work on the machine disturbs least; the rounds take turns,
so that it disturbs all alike. Load comes from h2load on another core."""
import re
import subprocess
import sys

from libserve import AS_JSON, CLIENT_CORE, HELLO, Server, ghostnet, idle_kb, show

NGINX = """daemon off; worker_processes 1; pid {folder}/pid; error_log /dev/null; events { worker_connections 4096; }
http { access_log off; keepalive_requests 1000000000; client_body_temp_path {folder}; proxy_temp_path {folder};
fastcgi_temp_path {folder}; uwsgi_temp_path {folder}; scgi_temp_path {folder};
server { listen 127.0.0.1:{port} HTTP2 backlog=4096; http2_max_requests 1000000000; location / { return 200 "Hello, world!"; } } }
"""
H2O = """user: root
num-threads: 1
max-connections: 4096
listen: {host: 127.0.0.1, port: {port}}
hosts: {default: {paths: {/: {file.dir: "{folder}"}}}}
"""


def nginx(http2):
    return Server("nginx", ["nginx", "-p", "{folder}", "-c", "{folder}/conf"], {"conf": NGINX.replace("HTTP2", "http2" if http2 else "")})


def h2o():
    return Server("h2o", ["h2o", "-c", "{folder}/conf"], {"conf": H2O, "hello": HELLO})


def nghttpd():
    return Server("nghttpd", ["nghttpd", "-n1", "--no-tls", "-a", "127.0.0.1", "-d", "{folder}", "{port}"], {"hello": HELLO})


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


ASK_1 = b"GET /hello HTTP/1.1\r\nHost: localhost\r\n\r\n"
# the preface, SETTINGS, and HEADERS with :method, :scheme, :path and :authority
ASK_2 = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + frame(1, 5, 1, b"\x82\x86\x44\x06/hello\x41\x09localhost")
CASES = [("h1", [64, 1000], ["--h1"], ASK_1, [ghostnet, lambda: nginx(False), h2o]),
         ("h2", [64, 1000], ["-m10"], ASK_2, [ghostnet, lambda: nginx(True), h2o, nghttpd])]


def load(server, connections, flags, requests):
    """Requests per second, and per second of the server's CPU."""
    before = server.cpu()
    run = subprocess.run(["taskset", "-c", CLIENT_CORE, "h2load", "-t1", f"-c{connections}", f"-n{requests}", *flags,
                          f"http://127.0.0.1:{server.port}/hello"], capture_output=True, text=True, check=True)
    used = server.cpu() - before
    rate = float(re.search(r"([\d.]+) req/s", run.stdout).group(1))
    good = int(re.search(r"(\d+) succeeded", run.stdout).group(1))
    if good != requests or f"{good} 2xx" not in run.stdout:
        sys.exit(f"{server.name}: {run.stdout}")
    return rate, good / used


def main():
    args = [a for a in sys.argv[1:] if a != "--json"]
    requests = int(args[0]) if args else 200000
    rounds = int(args[1]) if len(args) > 1 else 3
    for version, counts, flags, ask, kinds in CASES:
        for connections in counts:
            servers = [kind() for kind in kinds]
            figures = {s: [] for s in servers}
            try:
                idle = {s: idle_kb(s, [(ask, HELLO.encode())]) for s in servers if connections == counts[-1]}
                for turn in range(rounds + 1):
                    for s in servers:
                        took = load(s, connections, flags, requests if turn else requests // 10)
                        if turn:  # the first is a warm-up
                            figures[s].append(took)
                for s in servers:
                    name = f"{version}_{connections}"
                    show("http", s.name, f"{name}_per_cpu_s", [f[1] for f in figures[s]], "requests/CPU-s")
                    show("http", s.name, f"{name}_per_s", [f[0] for f in figures[s]], "requests/s")
                    show("http", s.name, f"{name}_memory", [s.memory()], "MB")
                    if s in idle:
                        show("http", s.name, f"{version}_idle_connection", [idle[s]], "kB")
            finally:
                for s in servers:
                    s.close()
    if not AS_JSON:
        print(f"{requests} requests, median of {rounds} rounds after a warm-up; h2 with 10 streams a connection")


if __name__ == "__main__":
    main()
