#!/usr/bin/env python3
"""client_guide.py - the programs of docs/library/http-client.md build against the installed library and work as described."""
import http.server
import random
import subprocess
import threading

from _tutorial import blocks_of, workspace

OLD, NEW = random.Random(1).randbytes(400_000), random.Random(2).randbytes(300_000)
DOWNLOADS = iter([('"old"', OLD, 350_000), ('"new"', NEW, 100_000), ('"new"', NEW, len(NEW))])  # The ETag, the file, and where it is cut.
# This server is unavailable for three attempts, ignores If-Range, and cuts more than ten responses.
CARELESS = iter([('"old"', OLD), None, None, None] + [('"new"', NEW)] * 20)
together = threading.Barrier(3, timeout=30)


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body, **fields):
        self.send_response_only(status)
        for name, value in {"Content-Length": len(body), **fields}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.respond(201, self.headers["Content-Type"].encode() + self.rfile.read(int(self.headers["Content-Length"])))

    def respond_carelessly(self):
        if not (version := next(CARELESS)):
            self.respond(503, b"later")
            return
        start = int(self.headers.get("Range", "bytes=0-")[6:-1])
        rest = version[1][start:]
        self.respond(206 if start else 200, rest[:25_000], ETag=version[0], **{"Content-Length": len(rest)})

    def do_GET(self):
        if self.path == "/careless":
            self.respond_carelessly()
            return
        if self.path in ("/404", "/502"):
            self.respond(int(self.path[1:]), b"")
            return
        if self.path != "/file":
            together.wait()
            self.respond(200, self.path.encode(), **{"Set-Cookie": "id=hunter2"})
            return
        tag, data, end = next(DOWNLOADS)
        start = int(self.headers["Range"][6:-1]) if self.headers["If-Range"] == tag else 0
        self.respond(206 if start else 200, data[start:end], ETag=tag, **{"Content-Length": len(data) - start})


with workspace() as space, http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
    def run(*command, code=0):
        done = subprocess.run(command, cwd=space.folder, env=space.env, capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == code, done
        return done

    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}"
    for program, source in zip(("rest", "download", "parallel"), blocks_of("docs/library/http-client.md", "c"), strict=True):
        (space.folder / f"{program}.c").write_text(source)
        space.compile(program, [space.folder / f"{program}.c"])

    assert run("./rest", url).stdout == '201 application/json{"tea":2}\n'
    assert "Authorization" in run("./rest", url.replace("//", "//user:password@"), code=1).stdout

    assert [line[:3] for line in run("./download", f"{url}/file", "copy").stderr.splitlines()] == ["200", "200", "206"]
    assert (space.folder / "copy").read_bytes() == NEW

    run("./download", f"{url}/careless", "second")
    run("./download", f"{url}/404", "second", code=1)
    assert (space.folder / "second").read_bytes() == NEW

    assert run("./parallel", url, *["502"] * 12, code=1).stdout.count("502: 502,") == 12
    result = run("./parallel", f"{url}/a/b", "c", "../d", "e?key=hunter2")
    assert sorted(result.stdout.splitlines()) == ["../d: 200, 2 bytes ", "c: 200, 4 bytes ", "e?key=hunter2: 200, 16 bytes "], result
    assert f"3 > GET {url}/a/e?key=***\n" in result.stderr and "hunter2" not in result.stderr, result
    server.shutdown()
