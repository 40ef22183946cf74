#!/usr/bin/env python3
"""web.py - `send --web`, `receive --web` and the web gateway, with an HTTP client. `./dev nat web` uses real browsers."""
import contextlib
import hashlib
import http.client
import io
import json
import os
import pathlib
import random
import signal
import socket
import ssl
import struct
import subprocess
import sys
import time
import zipfile
import zlib

from libdays import no_descriptors, small_disk
from libsend import WAIT, Machine
from libswarm import Node, Swarm, check, extended, main, wait_for
from libweb import LOOPBACK, Terminal, Visitor, create_certificate, interrupt, read_tree, write_tree

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "conformance"))
import libh2  # noqa: E402

MIB = 1 << 20


@contextlib.contextmanager
def computer(files=None):
    with Swarm() as swarm, Machine(swarm, "alice") as machine:
        machine.swarm = swarm
        write_tree(machine.home, files or {})
        yield machine


def unpack(data):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        check(all(info.compress_type == zipfile.ZIP_DEFLATED or not info.flag_bits & 8 for info in archive.infolist()),
              "a stored member has a descriptor, which a streaming reader refuses")
        return {name: archive.read(name) for name in archive.namelist()}


def a_preview_does_not_use_up_the_link_and_a_second_browser_is_refused():
    with computer({"diary.txt": b"secret"}) as alice:
        process, url = alice.host("send", "--web", "diary.txt", *LOOPBACK)
        preview, first = Visitor(url), Visitor(url)
        check(b"diary" not in preview.ask("GET").body, "the first page shows a name")
        preview.ask("GET", "file/1", expect=403)
        path = first.url.path
        wrong = {preview.ask("GET", target, expect=404).body for target in ("/", "/v1/node", "/" + "a" * 26 + "/", path[:-2], path[:-1] + "x")}
        check(len(wrong) == 1, "wrong paths get different responses")
        first.ask("POST", headers={"Origin": "http://other.example"}, expect=403)
        first.ask("GET", headers={"Host": "other.example"}, expect=403)
        token = "?visitor=" + "a" * 26
        cookies = [first.ask("POST", token, expect=303).getheader("Set-Cookie") for _ in range(2)]  # The button is pressed twice.
        check(cookies[0] == cookies[1] and f"Path={path}" in cookies[0] and "HttpOnly" in cookies[0], f"cookies: {cookies}")
        first.cookie = "other=1; " + cookies[0].split(";")[0]
        preview.ask("GET", expect=403)
        preview.ask("POST", expect=403)
        first.ask("HEAD", "file/1")
        first.ask("HEAD", "link", expect=204)
        check(b"not encrypted" in first.ask("GET").body, "the page has no notice")
        interrupt(alice, process, 130, "after 0 of 1 files were sent")

        process, url = alice.host("send", "--web", "diary.txt", "--many", *LOOPBACK)
        for visitor in (Visitor(url).enter(), Visitor(url).enter(), Visitor(url)):
            check(visitor.ask("GET", "file/1").body == b"secret", "wrong content")
        interrupt(alice, process, 0, "6 B sent")


def a_download_resumes_and_counts_only_when_every_byte_was_sent():
    data = random.randbytes(MIB) * 40  # The kernel sends all but the last 16 MiB directly from the file.
    with computer({"big.bin": data, 'a "b"\n<i>😀.txt': b""}) as alice:
        process, url = alice.host("send", "--web", "big.bin", 'a "b"\n<i>😀.txt', *LOOPBACK)
        visitor = Visitor(url).enter()
        links = visitor.links()
        empty = visitor.ask("GET", links["a _b___i_😀.txt"])
        check(empty.getheader("Content-Disposition").endswith("filename*=UTF-8''a%20_b___i_%F0%9F%98%80.txt"), str(empty.headers))
        for name, value in (("X-Content-Type-Options", "nosniff"), ("Referrer-Policy", "no-referrer"), ("Cache-Control", "no-store")):
            check(empty.getheader(name) == value, f"{name} is missing")
        with visitor.start("GET", links["big.bin"]).getresponse() as response:
            head, tag = response.read(MIB + 7), response.getheader("ETag")
        rest = visitor.ask("GET", links["big.bin"], headers={"Range": f"bytes={len(head)}-", "If-Range": tag}, expect=206)
        check(head + rest.body == data, "the resumed download differs")
        visitor.ask("GET", links["big.bin"], headers={"Range": f"bytes={len(data)}-"}, expect=416)
        for target in ("file/0", "file/3", "zip/1", "file/../../big.bin", "big.bin"):
            visitor.ask("GET", target, expect=404)
        interrupt(alice, process, 0, "40 MiB sent")

        process, url = alice.host("send", "--web", "big.bin", "--many", *LOOPBACK)
        check(Visitor(url).ask("GET", "file/1", headers={"Range": "bytes=-9"}, expect=206).body == data[-9:], "wrong range")
        interrupt(alice, process, 130, "after 0 of 1 files")
        alice.run("send", "--web", "big.bin", "--timeout", "100ms", *LOOPBACK, code=5, text="the link has expired")


def abandon_download(visitor, target, size):
    """Resets the connection with unread data, after this machine's TCP stack has accepted the entire response."""
    conn = visitor.start("GET", target, headers={"Connection": "keep-alive"})
    with socket.socket(fileno=os.dup(conn.sock.fileno())) as raw:
        raw.settimeout(WAIT)
        wait_for("the response in the socket's buffer", lambda: len(raw.recv(2 * size, socket.MSG_PEEK)) > size)
    conn.close()


@extended
def a_download_counts_only_after_an_acknowledgement_without_a_reset():
    with computer({"small": bytes(30000), "large": bytes(MIB)}) as alice:
        cert, key = create_certificate(alice.swarm.dir)
        gateway = Node(alice.swarm, 0, ["--web-gateway", "127.0.0.1:0", "--api-cert", cert, "--api-key", key]).start().wait_ready()
        ticket = gateway.cli("streams", "--invite", "web-gateway", "alice").stdout.decode().strip()
        senders = []
        for route in (LOOPBACK, ("--tls", *LOOPBACK), ("--via", ticket)):
            process, url = alice.host("send", "--web", "small", "large", "--many", *route)
            abandon_download(Visitor(url), "file/1", 30000)
            unread = Visitor(url).start("GET", "file/2")
            unread.getresponse().close()
            complete, url = alice.host("send", "--web", "small", "large", "--many", *route)
            check(len(Visitor(url).ask("GET", "file/1").body) == 30000, "wrong length")
            subprocess.run(["curl", "-sSfk", "--noproxy", "*", "-o", os.devnull, url + "file/2"], check=True)  # curl uses HTTP/2 with TLS.
            senders += [(process, 130, "after 0 of 2 files"), (complete, 0, "MiB sent")]
        process, url = alice.host("send", "--web", "small", "--many", *LOOPBACK)
        kept = Visitor(url).start("GET", "file/1", headers={"Connection": "keep-alive"})  # A browser keeps its connection.
        kept.getresponse().read()
        senders.append((process, 0, "KiB sent"))
        for process, _, _ in senders:
            process.send_signal(signal.SIGINT)
        for sender in senders:
            alice.ends(*sender)


def the_printed_curl_commands_fetch_the_files():
    with computer({"f.bin": b"one", "tree/g": b"two"}) as alice:
        for number, args in enumerate((["f.bin"], ["tree", "--many"], ["f.bin", "tree", "--tls"])):
            process, url = alice.host("send", "--web", *args, *LOOPBACK)
            if "--many" not in args:
                check(b"press Continue" in Visitor(url).ask("GET", "f.bin", expect=403).body, "an unused link is reported as used")
            script = ""
            while not script or script.endswith("&&\n"):
                line = process.stderr.readline()
                check(line, "no command was printed")
                script += line if line.startswith("  curl") else ""
            folder = pathlib.Path(alice.swarm.dir, f"curl{number}")
            folder.mkdir()
            subprocess.run(script, shell=True, cwd=folder, env={**os.environ, "no_proxy": "*"}, check=True, capture_output=True)
            data = next(path for path in folder.iterdir() if path.suffix != ".cookies").read_bytes()
            check(zipfile.ZipFile(io.BytesIO(data)).read("tree/g") == b"two" if "tree" in args else data == b"one", data)


@extended
def a_changed_file_leaves_the_other_files_available():
    with computer({"a": b"a", "b": b"b"}) as alice:
        process, url = alice.host("send", "--web", "a", "b", *LOOPBACK)
        visitor = Visitor(url).enter()
        os.link(alice.home / "a", alice.home / "link")
        for target in ("file/1", "zip/0"):
            visitor.ask("GET", target, expect=410)
        check(visitor.ask("GET", "file/2").body == b"b", "wrong content")
        interrupt(alice, process, 1, "new hard links count as changes")


@extended
def a_new_name_keeps_its_extension_and_is_explained():
    with computer({"a/x.tar.gz": b"1", "b/x.tar.gz": b"2", "in/x.tar.gz": b"3"}) as alice:
        process, url = alice.host("send", "--web", "a/x.tar.gz", "b/x.tar.gz", "./a/x.tar.gz", *LOOPBACK)
        check(list(Visitor(url).enter().links()) == ["x.tar.gz", "x (2).tar.gz"], "wrong names")
        interrupt(alice, process, 130, "b/x.tar.gz will arrive as 'x (2).tar.gz', because another path has the same name")
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", *LOOPBACK)
        Visitor(url).enter().upload([("x.tar.gz", b"4"), ("語" * 100 + ".txt", b"5")])
        interrupt(alice, process)
        check(set(read_tree(alice.home / "in")) == {"x.tar.gz", "x (2).tar.gz", "語" * 83 + ".txt"}, "wrong names")


@extended
def silent_connections_do_not_lock_out_the_visitor():
    with computer({"a": b"a"}) as alice, contextlib.ExitStack() as stack:
        visitor = Visitor(alice.host("send", "--web", "a", *LOOPBACK)[1])
        for _ in range(256):
            stack.enter_context(socket.create_connection((visitor.url.hostname, visitor.url.port)))

        def is_served():
            with contextlib.suppress(ConnectionError):
                return visitor.start("GET").getresponse().status == 200
        wait_for("a free connection", is_served, 10)  # The silent connections time out only after 20 s.


def hold_connection(stack, url, source):
    """Returns a connection whose request stays unfinished, and the status of its response."""
    conn = stack.enter_context(socket.create_connection((url.hostname, url.port), WAIT, (source, 0)))
    with contextlib.suppress(ConnectionError):
        conn.sendall(f"POST /x HTTP/1.1\r\nHost: {url.netloc}\r\nContent-Length: 1\r\n\r\n".encode())
        return conn, conn.recv(65536)[9:12]
    return conn, b"503"


def is_still_served(conn, url):
    """Finishes the request of hold_connection, and requests the link's page."""
    conn.sendall(f"xGET {url.path} HTTP/1.1\r\nHost: {url.netloc}\r\n\r\n".encode())
    return any(b"HTTP/1.1 200" in line for line in conn.makefile("rb"))


def idle_connections_yield_before_the_busy_ones_of_a_large_address():
    with computer({"a": b"a"}) as alice, contextlib.ExitStack() as stack:
        url = Visitor(alice.host("send", "--web", "a", *LOOPBACK)[1]).url
        busy = [hold_connection(stack, url, "127.0.0.2")[0] for _ in range(20)]
        for number in range(235):
            stack.enter_context(socket.create_connection((url.hostname, url.port), WAIT, (f"127.0.1.{1 + number}", 0)))
        check(hold_connection(stack, url, "127.0.0.4")[1] == b"404", "the last connection was refused")  # The others have been accepted.
        time.sleep(0.2)  # A connection counts as idle after 100 ms.
        check(hold_connection(stack, url, "127.0.0.3")[1] == b"404", "a new visitor was refused")
        check(all(is_still_served(conn, url) for conn in busy), "a busy connection was closed")


def busy_connections_of_one_address_do_not_lock_out_the_visitor():
    with computer({"a": b"a"}) as alice, contextlib.ExitStack() as stack:
        visitor = Visitor(alice.host("send", "--web", "a", *LOOPBACK)[1])
        url = visitor.url
        slow, _ = hold_connection(stack, url, "127.0.0.3")
        statuses = [hold_connection(stack, url, "127.0.0.2")[1] for _ in range(256)]
        check(statuses == [b"404"] * 255 + [b"503"], f"statuses: {statuses}")
        check([hold_connection(stack, url, "127.0.0.4")[1] for _ in range(6)] == [b"404"] * 6, "a browser's connections were refused")
        visitor.ask("GET")
        check(is_still_served(slow, url), "the oldest connection of another address was closed")


def an_archive_unpacks_on_windows_and_can_be_read_from_any_offset():
    names = {"Readme": "Readme", "readme": "readme (2)", "a:b?.txt": "a_b_.txt", "a\\b*.txt": "a_b_ (2).txt", "nul.txt": "_nul.txt",
             "dot.": "dot_", "Ärger/x": "Ärger/x", "ärger/x": "ärger (2)/x", "ärger/y": "ärger (2)/y", "&amp;'": "&amp;'",
             os.fsdecode(b"bad\xff"): "bad_", "\u202egpj.exe": "_gpj.exe", "L" * 251 + ".txt": "L" * 251 + ".txt",
             "l" * 251 + ".txt": "l" * 247 + " (2).txt"}
    files = {f"top/{name}": random.randbytes(2 * 61440 - 5 + i) for i, name in enumerate(names)}
    with computer({**files, "top/empty": b"", "other/top": b"file"}) as alice:
        (alice.home / "top/hollow").mkdir()
        (alice.home / "top/link").symlink_to("/etc/passwd")
        process, url = alice.host("send", "--web", "top", "other/top", *LOOPBACK)
        visitor = Visitor(url).enter()
        check({"top.zip", "top (2)", "&amp;'"} <= set(visitor.links()), f"the page lists {list(visitor.links())}")
        length = int(visitor.ask("HEAD", "zip/0").getheader("Content-Length"))
        cuts = sorted({0, 5, length - 3, length - 500, length, *random.sample(range(length), 20)})
        pieces = [visitor.ask("GET", "zip/0", headers={"Range": f"bytes={first}-{end - 1}"}, expect=206).body
                  for first, end in reversed(list(zip(cuts, cuts[1:])))]  # The directory is requested before any file.
        whole = b"".join(reversed(pieces))
        expected = {**{f"top/{names[path[4:]]}": data for path, data in files.items()}, "top/empty": b"", "top/hollow/": b""}
        check(unpack(whole) == {**expected, "top (2)": b"file"}, f"the archive has {list(unpack(whole))}")
        check(unpack(visitor.ask("GET", visitor.links()["top.zip"]).body) == expected, "the folder's archive differs")
        interrupt(alice, process, 0, "skipped: link: symbolic links")


@extended
def a_file_that_changes_is_never_sent_completely():
    for target, change in (("file/1", lambda file: file.write(b"new")), ("zip/1", lambda file: file.truncate(30 * MIB))):
        with computer({"folder/big.bin": b""}) as alice:
            os.truncate(alice.home / "folder/big.bin", 64 * MIB)
            process, url = alice.host("send", "--web", "folder", *LOOPBACK)
            with Visitor(url).enter().start("GET", target).getresponse() as response, open(alice.home / "folder/big.bin", "r+b", 0) as file:
                response.read(10)
                change(file)
                with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
                    response.read()
                    check(False, "the download was completed")
            interrupt(alice, process, 1, "big.bin: the file was changed")


def secrets_stay_out_and_tls_uses_the_stated_certificate():
    with computer({"work/notes": b"notes", ".local/share/ghostnet/identity.key": b"00" * 32}) as alice:
        os.link(alice.data / "identity.key", alice.home / "work/copy")
        cert, key = create_certificate(alice.home / "work")
        alice.run("send", "--web", "work/copy", *LOOPBACK, code=1, text="secret files are never shared")
        alice.run("send", "--web", str(alice.data), *LOOPBACK, code=1, text="data folder")
        alice.run("receive", "--web", "--yes", "-o", str(alice.data), *LOOPBACK, code=6, text="data folder")
        process, url = alice.host("send", "--web", "work", "--cert", cert, "--key", key, *LOOPBACK)
        check(url.startswith("https://localhost:"), url)
        check(set(unpack(Visitor(url, cert).enter().ask("GET", "zip/1").body)) == {"work/notes", "work/web.crt"}, "a secret was sent")
        interrupt(alice, process, 0, "skipped: web.key")

        process, line = alice.host("send", "--web", "work/notes", "--tls", "--json", *LOOPBACK)
        visitor = Visitor(json.loads(line)["url"]).enter()
        shown = ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((visitor.url.hostname, visitor.url.port)))
        interrupt(alice, process, 130, hashlib.sha256(shown).digest().hex(":").upper() + "\n")


def plain_http_on_an_encrypted_link_is_redirected_and_gets_no_file():
    with computer({"a": b"the content"}) as alice:
        process, url = alice.host("send", "--web", "a", "--many", "--tls", *LOOPBACK)
        plain = Visitor(url.replace("https:", "http:"))
        for target in ("", plain.url.path.rstrip("/")):
            check(plain.ask("GET", target, expect=307).getheader("Location") == url, "the redirect has another target")
        for method, target in (("GET", "file/1"), ("GET", "style.css"), ("POST", "")):
            check(b"https://" in plain.ask(method, target, expect=400).body, f"{method} {target} is not explained")
        check(not plain.ask("GET", "/", expect=404).getheader("Location"), "a stranger has learned the link")
        plain.ask("GET", headers={"Host": "other.example"}, expect=403)
        check(Visitor(url).ask("GET", "file/1").body == b"the content", "wrong content")
        interrupt(alice, process, 0, "select 'Advanced'")


def slips_are_refused_before_a_link_is_printed():
    with computer({"a": b"a"}) as alice, socket.create_server(("127.0.0.1", 0)) as taken:
        for args, code, text in ((("send", "a", "--many"), 2, "--many requires --web"),
                                 (("send", "--web", "--text", "x"), 2, "--text cannot"),
                                 (("send", "--web", "missing", *LOOPBACK), 3, "cannot send missing"),
                                 (("send", "--web", "a", "--listen", "8080"), 2, "invalid --listen"),
                                 (("send", "--web", "a", "--listen", f"127.0.0.1:{taken.getsockname()[1]}"), 1, "cannot listen"),
                                 (("send", "--web", "a", "--cert", "a", *LOOPBACK), 2, "together"),
                                 (("send", "--web", "a", "--via", "127.0.0.1:1", "--tls"), 2, "cannot be combined with --via"),
                                 (("send", "--web", "a", "--via", "127.0.0.1:1", "--plain"), 2, "cannot be combined with --via"),
                                 (("send", "--web", "a", "--plain", "--tls", *LOOPBACK), 2, "--plain cannot be combined with --tls"),
                                 (("send", "a", "--plain"), 2, "--plain requires --web"),
                                 (("send", "--web", "a", "--via", "127.0.0.1:1"), 6, "no identity"),
                                 (("receive", "--web", *LOOPBACK), 2, "Pass --yes"),
                                 (("receive", "--web", "--yes", "Inbox", *LOOPBACK), 2, "-o"),
                                 (("run", "--web-gateway", "127.0.0.1:0"), 2, "certificate"),
                                 (("run", "--web-allow", "bob"), 2, "complete id")):
            check(alice.run(*args, code=code, text=text) == "", f"{args} printed a link")


def an_upload_stays_in_its_folder_and_replaces_nothing():
    with computer({"in/photo.jpg": b"mine", "in/trip/a": b"mine too", "outside/keep": b"keep"}) as alice:
        (alice.home / "in/exit").symlink_to("../outside")
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", *LOOPBACK)
        visitor = Visitor(url).enter()
        visitor.upload([("photo.jpg", b"1"), ("photo.jpg", b"2"), ("trip/a", b"3"), ("trip/b/c", b""), ("exit/keep", b"4"),
                        ("../up", b"5"), ("/root", b"6"), ("..\\x\x1b[2J😀", b"7")])
        visitor.upload([("photo.jpg", b"8"), (".ssh/.d/key", b"9"), (".profile", b"10")])
        for body in ("", "1 2", "-1 0 a\n", "1 0 %zz\n", f"{2 ** 62} 0 a\n"):
            visitor.ask("POST", "batches", body, expect=400)
        visitor.announce([("a/" * 200 + "b", 1)], expect=413)
        printed = interrupt(alice, process, 0, "received in 11 files").splitlines()
        check(str(alice.home / "in/trip (2)") in printed and len(printed) == 10, f"stdout: {printed}")
        check(read_tree(alice.home / "in") == {
            "photo.jpg": b"mine", "photo (2).jpg": b"1", "photo (3).jpg": b"2", "photo (4).jpg": b"8", "trip/a": b"mine too",
            "trip (2)/a": b"3", "trip (2)/b/c": b"", "exit (2)/keep": b"4", "%2E%2E/up": b"5", "unnamed/root": b"6",
            "_.\\x%1B[2J😀": b"7", "_ssh/.d/key": b"9", "_profile": b"10"}, f"stored: {list(read_tree(alice.home / 'in'))}")
        check(read_tree(alice.home / "outside") == {"keep": b"keep"}, "a file outside has changed")
        check((alice.home / "in/photo (2).jpg").stat().st_mtime == 1500000000, "the modification time was lost")


def a_visitor_can_neither_see_nor_cancel_the_uploads_of_others():
    with computer({}) as alice:
        process, url = alice.host("receive", "--web", "--yes", "--many", "-o", "in", *LOOPBACK)
        owner, script = Visitor(url).enter(), Visitor(url)
        owner.upload([("passport.jpg", b"1")])
        script.upload([("salary.csv", b"2")])
        batch = owner.announce([("trip/a", 1), ("trip/b", 1)])["batch"]
        owner.put(batch, 0, b"3")

        def names(visitor, *request):
            return [root["name"] for root in json.loads(visitor.ask(*request).body)["roots"]]

        for stranger in Visitor(url).enter(), Visitor(url):
            for request in ("GET", "arrivals"), ("DELETE", "batches"):
                check(names(stranger, *request) == [], f"{request} shows {names(stranger, *request)}")
        owner.put(batch, 1, b"4")
        check(names(owner, "GET", "arrivals") == ["trip", "passport.jpg"], "the owner does not see its uploads")
        interrupt(alice, process, 0, "received in 4 files")


def other_uploads_do_not_make_the_receiver_forget_a_cancelled_one():
    with computer({}) as alice:
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", "--max-size", "1kB", *LOOPBACK)
        visitor, first, second = Visitor(url).enter(), [("a", 1), ("trip/b", 1), ("trip/c", 1)], [("d", 1), ("e", 1)]
        for files in first, second:
            batch = visitor.announce(files)["batch"]
            for number in range(len(files) - 1):
                visitor.put(batch, number, b"1")
            visitor.ask("DELETE", "batches")
        visitor.announce([*first, ("large", 2000)], expect=413)
        visitor.upload([("note", b"1")])
        stored = json.loads(visitor.ask("GET", "batches").body)
        check(len(stored) == 3, f"the page cannot compare its files: {stored}")
        visitor.ask("DELETE", stored[0]["url"])  # The file d has changed.
        visitor.upload([(path, b"2") for path, _ in first + second])
        expected = {"a": b"1", "trip/b": b"1", "trip/c": b"2", "d": b"1", "d (2)": b"2", "e": b"2", "note": b"1"}
        check(read_tree(alice.home / "in") == expected, read_tree(alice.home / "in"))
        visitor.upload([("trip/b", b"3")])  # The finished folder is not continued a second time.
        check(read_tree(alice.home / "in") == {**expected, "trip (2)/b": b"3"}, read_tree(alice.home / "in"))
        interrupt(alice, process, 0, "received in 8 files")


def remembered_uploads_belong_to_one_visitor_and_are_bounded():
    with computer({}) as alice:
        process, url = alice.host("receive", "--web", "--yes", "--many", "-o", "in", *LOOPBACK)

        def give_up(visitor, name, *others):
            """Sends only the first file, and then another list."""
            visitor.put(visitor.announce([(name, 1), *((other, 1) for other in others)])["batch"], 0, b"1")
            visitor.upload([("note", b"")])

        owner = Visitor(url).enter()
        for name, first, second in ("a", owner, Visitor(url).enter()), ("b", Visitor(url), Visitor(url)):
            give_up(first, name, "missing")
            second.upload([(name, b"2")])
            check(read_tree(alice.home / "in").get(f"{name} (2)") == b"2", f"the file {name} of another visitor was skipped")
        for name in "cde":  # Each list has 3 MB.
            give_up(owner, name, *(f"rest-{name}/{number}/" + "/".join(["x" * 250] * 12) for number in range(1000)))
        stored = json.loads(owner.ask("GET", "batches").body)
        check(len(stored) == 2, f"the receiver should remember the last two lists: {stored}")
        interrupt(alice, process, 1, "3002 accepted files did not arrive")


def an_upload_resumes_and_cannot_exceed_its_size():
    data = random.randbytes(300000)
    with computer() as alice:
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", "--max-size", "400kB", *LOOPBACK)
        visitor = Visitor(url).enter()
        check("accepts only" in visitor.announce([("big", 400001)], expect=413), "no reason")
        batch = visitor.announce([("big", len(data))])["batch"]
        silent = visitor.start("PUT", f"batches/{batch}/0?offset=0", data[:1000], {"Content-Length": str(len(data))})
        wait_for("the first bytes", lambda: json.loads(visitor.ask("GET", f"batches/{batch}/0").body)["stored"] == 1000)
        check(visitor.announce([("big", len(data))])["batch"] == batch, "a reloaded page cannot resume")
        check(visitor.put(batch, 0, b"x", offset=5, expect=409)["stored"] == 1000, "a wrong offset was accepted")
        check(visitor.put(batch, 0, data[1000:-10], offset=1000)["stored"] == len(data) - 10, "the slice was not stored")
        silent.send(b"late bytes of the first connection")
        visitor.put(batch, 0, b"x" * 11, offset=len(data) - 10, expect=413)
        check(not (alice.home / "in/big").exists(), "an incomplete file has its final name")
        for status in 409, 507:
            next((alice.home / "in").glob(".*.ghostnet-part")).write_bytes(data[1:-9])
            visitor.put(batch, 0, data[-10:], offset=len(data) - 10, expect=status)
            visitor.put(batch, 0, data[:-10])
        check(visitor.put(batch, 0, data[-10:], offset=len(data) - 10)["done"], "the file is not complete")
        check(visitor.put(batch, 0, data[-10:], offset=len(data) - 10)["done"], "a repeated request fails")
        visitor.announce([("more", 100001)], expect=413)
        visitor.put(visitor.announce([("given up", 10)])["batch"], 0, b"half")
        visitor.upload([("other", b"other")])
        interrupt(alice, process, 1, "1 accepted file did not arrive")
        check(read_tree(alice.home / "in") == {"big": data, "other": b"other"}, f"stored: {list(read_tree(alice.home / 'in'))}")


def folders_and_stalled_uploads_cannot_exceed_the_size():
    with computer() as alice:
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", "--max-size", str(100000 + 3 * 4096), *LOOPBACK)
        visitor = Visitor(url).enter()
        visitor.upload([(f"free{n}/" + "d/" * 24 + "empty", b"") for n in range(40)])
        check("counts as 4 KiB" in visitor.announce([("d/" * 28 + "empty", 0)], expect=413), "no reason")
        batch = visitor.announce([("a/b/c/skipped", 0), ("a/b/c/empty", 0), ("big", 100000)])["batch"]
        visitor.put(batch, 1, b"")
        stalled = visitor.start("PUT", f"batches/{batch}/2?offset=0", bytes(99999), {"Content-Length": "100000"})
        wait_for("the bytes", lambda: json.loads(visitor.ask("GET", f"batches/{batch}/2").body)["stored"] == 99999)
        with next(path for path in (alice.home / "in").glob(".*.ghostnet-part") if path.is_file()).open("rb") as part:
            visitor.upload([("retry", bytes(100000))])
            check(part.read() == b"", "the abandoned upload still uses the disk")
        visitor.announce([("e/empty", 0)], expect=413)
        stalled.close()
        interrupt(alice, process, 1, "2 accepted files did not arrive")


@extended
def choosing_the_files_again_continues_the_upload():
    with computer() as alice:
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", "--max-size", "20B", *LOOPBACK)
        visitor = Visitor(url).enter()
        batch = visitor.announce([("note", 4), ("trip/a", 3), ("trip/log", 5)])["batch"]
        for number, data in enumerate((b"note", b"abc", b"12")):
            visitor.put(batch, number, data)
        visitor.upload([("note", b"note"), ("trip/a", b"abc"), ("trip/log", b"1234567890")])  # The log has grown.
        printed = interrupt(alice, process, 0, "received in 3 files").splitlines()
        check(printed == [str(alice.home / "in" / name) for name in ("note", "trip")], f"stdout: {printed}")
        check(read_tree(alice.home / "in") == {"note": b"note", "trip/a": b"abc", "trip/log": b"1234567890"}, "wrong files")


@extended
def a_folder_whose_finished_file_was_changed_is_sent_again():
    with computer() as alice:
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", *LOOPBACK)
        visitor = Visitor(url).enter()
        batch = visitor.announce([("trip/a", 1), ("trip/b", 1)])["batch"]
        visitor.put(batch, 0, b"a")
        (alice.home / "in/trip (incomplete)/a").write_text("x")
        visitor.put(batch, 1, b"b", expect=507)
        visitor.upload([("trip/a", b"a"), ("trip/b", b"b")])
        interrupt(alice, process, 0, "2 B received in 2 files")
        check(read_tree(alice.home / "in/trip") == {"a": b"a", "b": b"b"}, "the changed file was kept")


@extended
def a_file_that_changed_with_the_same_size_and_time_is_sent_again():
    with computer() as alice:
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", *LOOPBACK)
        visitor = Visitor(url).enter()
        batch = visitor.announce([("same", 3), ("done", 3), ("half", 6)])["batch"]
        for number in range(3):
            visitor.put(batch, number, b"o")
            visitor.put(batch, number, b"ld", offset=1)
        stored = json.loads(visitor.ask("GET", "batches").body)
        check([file["checksum"] for file in stored] == [f"{zlib.crc32(b'old'):08x}{zlib.adler32(b'old', 0):08x}"] * 3, stored)
        for file in stored[1:]:
            visitor.ask("DELETE", file["url"])
        visitor.upload([("same", b"old"), ("done", b"new"), ("half", b"newnew")])
        interrupt(alice, process)
        check(read_tree(alice.home / "in") == {"same": b"old", "done": b"old", "done (2)": b"new", "half": b"newnew"}, "wrong files")


@extended
def an_incomplete_folder_is_marked_and_leftovers_are_reported():
    with computer() as alice:
        for is_killed in (True, False):
            process, url = alice.host("receive", "--web", "--yes", "-o", "in", *LOOPBACK)
            visitor = Visitor(url).enter()
            batch = visitor.announce([("trip/a", 3), ("trip/b", 9)])["batch"]
            visitor.put(batch, 0, b"abc")
            visitor.put(batch, 1, b"half")
            process.send_signal(signal.SIGKILL if is_killed else signal.SIGINT)
            errors = process.communicate(timeout=WAIT)[1]
        for text in ("1 incomplete file (4 B)", "'trip/b' did not arrive", "in/trip (incomplete) (2)"):
            check(text in errors, f"{text!r} is missing from {errors}")
        process, url = alice.host("receive", "--web", "--yes", "-o", "in", *LOOPBACK)
        Visitor(url).enter().upload([("trip/a", b"abc"), ("trip/b", b"all of it")])
        check(interrupt(alice, process) == f"{alice.home}/in/trip\n", "the complete folder has another name")


def nothing_is_stored_before_the_user_agrees():
    with computer() as alice:
        for answer, state, code in (("n\n", "declined", 6), ("y\n", "accepted", 0)):
            terminal = Terminal(alice, "receive", "--web", "-o", "in", *LOOPBACK)
            check("▀" in terminal.expect("not encrypted"), "the terminal shows no QR code")
            terminal.type("y\n")  # This is not an answer, because there is no question yet.
            terminal.expect("y\r\n")
            visitor = Visitor(terminal.url).enter()
            check(visitor.announce([("trip/a", 3)])["state"] == "waiting", "the upload was accepted")
            check("3 B  trip/" in terminal.expect("from 127.0.0.1 into"), "the question does not list the folder")
            visitor.put(0, 0, b"abc", expect=403)
            terminal.expect("[y/N] ")
            Visitor(terminal.url).ask("POST" if code else "GET", expect=403)
            check(terminal.expect("[y/N] ").startswith("\r\nrefused a second browser"), "the message does not start a line")
            terminal.type(answer)
            wait_for("the answer", lambda: json.loads(visitor.ask("GET", "batches/0").body)["state"] == state)
            visitor.put(0, 0, b"abc", expect=403 if code else 200)
            terminal.process.terminate()
            check(terminal.process.wait(WAIT) == code, f"exit code {terminal.process.returncode}")
            check(read_tree(alice.home / "in") == ({} if code else {"trip/a": b"abc"}), "wrong files")


@extended
def an_upload_cannot_fill_the_disk():
    with small_disk(2) as disk, computer() as alice:
        if not disk:
            return "SKIPPED: cannot mount a tmpfs"
        process, url = alice.host("receive", "--web", "--yes", "-o", disk, *LOOPBACK)
        visitor = Visitor(url).enter()
        visitor.announce([("big", 2 * MIB - 8192)], expect=507)
        visitor.announce([(f"small{i}", 1) for i in range(1000)], expect=507)
        batch, filler = visitor.announce([("fits", 20000)])["batch"], pathlib.Path(disk, "filler")
        filler.write_bytes(bytes(2 * MIB - 8192))
        visitor.put(batch, 0, bytes(20000), expect=507)
        filler.unlink()
        check(visitor.put(batch, 0, bytes(20000))["done"], "the upload does not continue")
        interrupt(alice, process, 0, "cannot store 'fits'")
        return None


def a_gateway_serves_only_allowed_peers_and_ticket_holders():
    data = random.randbytes(3 * MIB)
    with computer({"big.bin": data}) as alice, Machine(alice.swarm, "bob") as bob:
        swarm = alice.swarm
        cert, key = create_certificate(swarm.dir)
        own = Node(swarm, 0, directory=alice.data).start().wait_ready()  # The sender's own node keeps running.
        gateway = Node(swarm, 1, ["--web-gateway", "127.0.0.1:0", "--api-cert", cert, "--api-key", key]).start().wait_ready()
        settings = pathlib.Path(gateway.dir, "config.ini")
        alice.run("send", "--web", "big.bin", "--via", gateway.address, code=6, text=f"allow = {own.id}")
        alice.run("send", "--web", "big.bin", "--via", own.address, code=6, text="runs no web gateway")
        settings.write_text(f"[web]\nallow = {own.id}\n")
        check(gateway.cli("config", "reload").returncode == 0, gateway.tail())
        sender, url = alice.host("send", "--web", "big.bin", "--via", gateway.listen)
        visitor = Visitor(url, cert).enter()
        check(b"operator can read" in visitor.ask("GET").body, "the page has no notice")
        check(visitor.ask("GET", "file/1", headers={"Range": "bytes=5-"}, expect=206).body == data[5:], "wrong content")
        visitor.ask("GET", "/v1/node", expect=404)
        Visitor(url, cert).ask("GET", expect=403)

        (bob.home / "ticket").write_bytes(gateway.cli("streams", "--invite", "web-gateway", "bob").stdout)
        receiver, upload_url = bob.host("receive", "--web", "--yes", "-o", "in", "--via", "file:ticket")
        Visitor(upload_url, cert).enter().upload([("trip/big.bin", data)])
        check(read_tree(bob.home / "in") == {"trip/big.bin": data}, "the upload differs")
        state = gateway.json("GET", "/v1/gateway")
        check([link["owner"] for link in state["links"]] == [own.id, None] and state["denied"] == 1, f"state: {state}")
        check(b"2 links" in gateway.cli("status").stdout, "status does not show the gateway")
        check(visitor.url.path.strip("/") not in json.dumps(state) + gateway.tail(), "the gateway reveals a link")

        settings.write_text("")
        check(gateway.cli("config", "reload").returncode == 0, gateway.tail())
        check(gateway.cli("streams", "--revoke-ticket", "web-gateway", "bob").returncode == 0, gateway.tail())
        visitor.ask("GET", expect=404)
        alice.ends(sender, 6, "the gateway sees the files")
        bob.ends(receiver, 0, "refuses the ticket")
        check(gateway.json("GET", "/v1/gateway")["links"] == [] and not alice.leftovers(), "a link or a temporary folder is left")
        check(gateway.stop() == 0, "the gateway has not stopped cleanly")


@extended
def a_removed_device_cannot_use_a_gateway_whose_options_list_it():
    with computer({"a": b"a"}) as alice:
        cert, key = create_certificate(alice.swarm.dir)
        own = Node(alice.swarm, 0, directory=alice.data).start().wait_ready()
        options = ["--web-gateway", "127.0.0.1:0", "--api-cert", cert, "--api-key", key, "--web-allow", own.id]
        gateway = Node(alice.swarm, 1, options).start().wait_ready()
        sender, _ = alice.host("send", "--web", "a", "--via", gateway.address)
        interrupt(alice, sender, 130, "after 0 of 1 files")
        removal = gateway.cli("access", "remove", own.id, "--yes")
        check(b"the device is refused" in removal.stdout + removal.stderr, f"remove: {removal}")
        gateway.stop()
        gateway.start().wait_ready()
        alice.run("send", "--web", "a", "--via", gateway.address, "--timeout", f"{WAIT // 2}s", code=6)


@extended
def a_gateway_explains_a_silent_sender_forgets_a_closed_link_and_stops_during_a_download():
    with computer({"big.bin": b""}) as alice:
        os.truncate(alice.home / "big.bin", 1 << 30)
        cert, key = create_certificate(alice.swarm.dir)
        gateway = Node(alice.swarm, 0, ["--web-gateway", "127.0.0.1:0", "--api-cert", cert, "--api-key", key]).start().wait_ready()
        ticket = gateway.cli("streams", "--invite", "web-gateway", "alice").stdout.decode().strip()
        write_tree(alice.home, {"work/ticket": ticket.encode(), "work/notes": b""})
        killed, url = alice.host("send", "--web", "work", "--via", "file:work/ticket")
        visitor = Visitor(url).enter()
        check(set(visitor.links()) == {"work.zip", "notes"}, "the ticket is offered")
        visitor.ask("GET", "upload.js", headers={"Service-Worker": "script"}, expect=403)
        killed.send_signal(signal.SIGSTOP)
        waiting = visitor.start("GET", "file/1")
        alice.run("send", "--web", "big.bin", "--via", ticket, "--network", "other", "--timeout", "200ms", code=5, text="--network-key")
        response = waiting.getresponse()
        check(response.status == 504 and b"is not responding" in response.read(), f"status {response.status}")
        killed.send_signal(signal.SIGCONT)
        interrupt(alice, killed, 130, "0 of 1 files")
        for stops_gateway in (False, True):
            sender, url = alice.host("send", "--web", "big.bin", "--via", ticket)
            with Visitor(url).enter().start("GET", "file/1").getresponse() as response:
                response.read(10)
                check(not stops_gateway or gateway.stop() == 0, "the gateway has not stopped cleanly")
                interrupt(alice, sender, 130, "0 of 1 files")
                wait_for("the end of the link", lambda: stops_gateway or not gateway.json("GET", "/v1/gateway")["links"])


@extended
def a_request_waits_at_a_gateway_while_downloads_occupy_all_streams():
    with computer({"files/big": b"", "files/small": b"x"}) as alice, contextlib.ExitStack() as stack:
        os.truncate(alice.home / "files/big", 1 << 30)
        cert, key = create_certificate(alice.swarm.dir)
        gateway = Node(alice.swarm, 0, ["--web-gateway", "127.0.0.1:0", "--api-cert", cert, "--api-key", key]).start().wait_ready()
        ticket = gateway.cli("streams", "--invite", "web-gateway", "alice").stdout.decode().strip()
        visitor = Visitor(alice.host("send", "--web", "--many", "files", "--via", ticket)[1])
        downloads = [stack.enter_context(contextlib.closing(visitor.start("GET", "file/1"))) for _ in range(40)]
        responses = [stack.enter_context(conn.getresponse()) for conn in downloads]
        check({response.status for response in responses} == {200}, "a download was refused")
        waiting = stack.enter_context(contextlib.closing(visitor.start("GET", "file/2")))
        waiting.sock.settimeout(10)  # A silent sender causes status 504 within 8 s.
        with contextlib.suppress(TimeoutError):
            check(False, f"the request did not wait: {waiting.sock.recv(12)}")
        waiting.sock.settimeout(WAIT)
        responses[0].close()
        downloads[0].close()
        with waiting.getresponse() as response:
            check((response.status, response.read()) == (200, b"x"), f"status {response.status}")


def request_files(url, numbers, *fields):
    """Returns HTTP/2 frames that request each of these files on a stream of its own."""
    return b"".join(libh2.headers(2 * n - 1, libh2.block(*fields, path=f"{url.path}file/{n}", authority=url.netloc)) for n in numbers)


def a_program_gets_128_small_files_at_once_over_one_connection():
    with computer({f"files/{n:03}": b"%d" % n for n in range(1, 129)}) as alice:
        url = Visitor(alice.host("send", "--web", "--many", "files", *LOOPBACK)[1]).url
        for cookie in ("x", "x" * 4000):
            with contextlib.closing(libh2.Connection(url.port, timeout=WAIT)) as conn:
                limit = dict(struct.iter_unpack(">HI", conn.next().payload))[3]
                check(limit == 128, f"the server allows {limit} streams")
                conn.say(request_files(url, range(1, 129), ("cookie", cookie)))
                ends = [conn.until(lambda f: f.kind == libh2.RST_STREAM or f.kind == libh2.DATA and f.flags) for _ in range(128)]
                wrong = [(f, f.payload) for f in ends if f.payload != b"%d" % (f.stream // 2 + 1)]
                check(not wrong, f"{len(wrong)} requests failed: {wrong[:2]}")


def unread_responses_hold_a_limited_amount_of_header_fields():
    with computer({f"files/{n:03}": b"x" for n in range(1, 130)}) as alice:
        url = Visitor(alice.host("send", "--web", "--many", "files", *LOOPBACK)[1]).url
        no_window = libh2.PREFACE + libh2.settings((4, 0))
        with contextlib.closing(libh2.Connection(url.port, no_window, WAIT)) as conn:
            conn.say(request_files(url, range(1, 129), ("cookie", "x" * 16000)))
            replies = [conn.until(lambda f: f.kind in (libh2.HEADERS, libh2.RST_STREAM)) for _ in range(128)]
            refused = [f for f in replies if f.kind == libh2.RST_STREAM and f.code == libh2.REFUSED_STREAM]
            check(len(refused) == 128 - 41, f"{len(refused)} requests were refused")
            conn.say(libh2.settings((4, 65535)))
            for _ in range(41):
                conn.until(lambda f: f.kind == libh2.DATA and f.flags)
            conn.say(request_files(url, [129], ("cookie", "x" * 16000)))
            check(conn.until(lambda f: f.stream == 257).status == 200, f"a later request failed: {conn.seen[-1]}")


def a_lack_of_descriptors_does_not_end_the_download_of_a_file():
    with computer({"files/a": b"a"}) as alice:
        process, url = alice.host("send", "--web", "--many", "files", *LOOPBACK)
        visitor = Visitor(url)
        with contextlib.closing(visitor.connect()) as conn:
            def status(target):
                conn.request("GET", visitor.url.path + target)
                with conn.getresponse() as response:
                    response.read()
                    return response.status

            check(status("") == 200, "the first page is missing")
            with no_descriptors(process):
                check(status("file/1") == 503, "expected 503 without descriptors")
                with contextlib.suppress(http.client.HTTPException, ConnectionError):
                    check(status("zip/1") != 200, "an archive was complete without its file")
        check(visitor.ask("GET", "file/1").body == b"a", "wrong content")
        check(unpack(visitor.ask("GET", "zip/1").body)["files/a"] == b"a", "wrong archive")


main(the_printed_curl_commands_fetch_the_files, a_file_that_changed_with_the_same_size_and_time_is_sent_again,
     a_folder_whose_finished_file_was_changed_is_sent_again,
     a_preview_does_not_use_up_the_link_and_a_second_browser_is_refused, a_download_resumes_and_counts_only_when_every_byte_was_sent,
     a_download_counts_only_after_an_acknowledgement_without_a_reset, a_changed_file_leaves_the_other_files_available,
     a_new_name_keeps_its_extension_and_is_explained, silent_connections_do_not_lock_out_the_visitor,
     choosing_the_files_again_continues_the_upload, an_incomplete_folder_is_marked_and_leftovers_are_reported,
     busy_connections_of_one_address_do_not_lock_out_the_visitor, a_removed_device_cannot_use_a_gateway_whose_options_list_it,
     idle_connections_yield_before_the_busy_ones_of_a_large_address, a_program_gets_128_small_files_at_once_over_one_connection,
     a_request_waits_at_a_gateway_while_downloads_occupy_all_streams,
     unread_responses_hold_a_limited_amount_of_header_fields, a_lack_of_descriptors_does_not_end_the_download_of_a_file,
     an_archive_unpacks_on_windows_and_can_be_read_from_any_offset, a_file_that_changes_is_never_sent_completely,
     secrets_stay_out_and_tls_uses_the_stated_certificate, slips_are_refused_before_a_link_is_printed,
     plain_http_on_an_encrypted_link_is_redirected_and_gets_no_file,
     an_upload_stays_in_its_folder_and_replaces_nothing, an_upload_resumes_and_cannot_exceed_its_size,
     other_uploads_do_not_make_the_receiver_forget_a_cancelled_one, remembered_uploads_belong_to_one_visitor_and_are_bounded,
     folders_and_stalled_uploads_cannot_exceed_the_size, a_visitor_can_neither_see_nor_cancel_the_uploads_of_others,
     nothing_is_stored_before_the_user_agrees, an_upload_cannot_fill_the_disk, a_gateway_serves_only_allowed_peers_and_ticket_holders,
     a_gateway_explains_a_silent_sender_forgets_a_closed_link_and_stops_during_a_download)
