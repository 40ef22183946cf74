"""Files of examples/conformance-server --files, asked for with curl and by hand."""
import contextlib
import gzip
import http.client
import os
import subprocess
import tempfile

from libconform import server
from libdays import no_descriptors
from libswarm import PATIENCE, check, extended, main

TEXT = b"a line of text that repeats itself\n" * 5000


@contextlib.contextmanager
def site():
    with tempfile.TemporaryDirectory() as folder:
        for sub in ("sub", "ü"):
            os.makedirs(f"{folder}/www/{sub}")
        for name, data in (("index.html", b"<p>front"), ("a b.txt", b"blank"), ("text.txt", TEXT), ("big.bin", os.urandom(30 << 20)),
                           ("packed.css", b"p{}"), ("packed.css.br", b"not really brotli"), ("packed.css.gz", gzip.compress(b"p{}")),
                           ("sub/index.html", b"<p>sub"), ("ü/index.html", b"<p>u"), (".hidden", b"secret"),
                           ("../outside", b"secret"), ("empty", b"")):
            with open(f"{folder}/www/{name}", "wb") as f:
                f.write(data)
        with server("--files", f"{folder}/www") as s:
            yield s, f"{folder}/www"


def get(url, *options):
    """status, fields, body"""
    run = subprocess.run(["curl", "-s", "-k", "-i", "--path-as-is", *options, url], stdout=subprocess.PIPE, timeout=60 * PATIENCE, check=True)
    head, _, body = run.stdout.partition(b"\r\n\r\n")
    line, *fields = head.decode().split("\r\n")
    return int(line.split()[1]), {k.lower(): v.strip() for k, v in (f.split(":", 1) for f in fields)}, body


def a_file_arrives_whole_on_every_version():
    with site() as (s, folder):
        for url, flag in ((f"http://127.0.0.1:{s.http}", "--http1.1"), (f"http://127.0.0.1:{s.http}", "--http2-prior-knowledge"),
                          (f"https://127.0.0.1:{s.https}", "--http1.1"), (f"https://127.0.0.1:{s.https}", "--http2")):
            out = f"{folder}/../out"
            subprocess.run(["curl", "-s", "-k", flag, "-o", out, url + "/files/big.bin"], check=True, timeout=60 * PATIENCE)
            check(subprocess.run(["cmp", out, f"{folder}/big.bin"], check=False).returncode == 0, f"{url} {flag}")
        check(PATIENCE > 1 or s.memory() < 40 << 20, f"{s.memory() >> 20} MiB")


@extended
def names_types_and_what_is_not_there():
    with site() as (s, _):
        base = f"http://127.0.0.1:{s.http}/files/"
        for path, status, kind, body in (
                ("", 200, "text/html", b"<p>front"), ("sub/", 200, "text/html", b"<p>sub"), ("ü/", 200, "text/html", b"<p>u"), ("a%20b.txt", 200, "text/plain", b"blank"),
                ("empty", 200, "application/octet-stream", b""), ("none", 404, None, None), (".hidden", 404, None, None),
                ("../outside", 404, None, None), ("%2e%2e/outside", 404, None, None), ("sub/..%2f..%2foutside", 404, None, None),
                ("text.txt%00.html", 404, None, None)):
            got, fields, data = get(base + path)
            check(got == status, f"{path}: {got}")
            check(kind is None or fields["content-type"].startswith(kind) and data == body, f"{path}: {fields} {data[:20]}")
        for path, to in (("sub", "/files/sub/"), ("sub?a=1", "/files/sub/?a=1"), ("ü?a=ü", "/files/%c3%bc/?a=%c3%bc")):
            got, fields, _ = get(base + path)
            check(got == 301 and fields["location"].lower() == to, f"{path}: {got} {fields}")
        got, fields, _ = get(base + "text.txt", "-X", "PUT")
        check(got == 405 and fields["allow"] == "GET, HEAD", f"PUT: {got}")
        got, fields, data = get(base + "text.txt", "-I")
        check(got == 200 and fields["content-length"] == str(len(TEXT)) and data == b"", f"HEAD: {fields}")


@extended
def types_whatever_the_case():
    with site() as (s, folder):
        for name, kind in (("DSC_0001.JPG", "image/jpeg"), ("INDEX.HTM", "text/html; charset=utf-8"), ("a.Png", "image/png"),
                           ("x.tar.gz", "application/gzip"), ("a.woff", "font/woff"), ("list.csv", "text/csv; charset=utf-8"),
                           ("README", "application/octet-stream"), ("a.b/README", "application/octet-stream"),
                           ("a.gz ip", "application/octet-stream"), ("dot.", "application/octet-stream")):
            os.makedirs(os.path.dirname(f"{folder}/{name}"), exist_ok=True)
            with open(f"{folder}/{name}", "wb") as f:
                f.write(b"x")
            got, fields, _ = get(f"http://127.0.0.1:{s.http}/files/" + name.replace(" ", "%20"))
            check(got == 200 and fields["content-type"] == kind, f"{name}: {got} {fields}")


def parts_and_conditions():
    with site() as (s, folder):
        url = f"http://127.0.0.1:{s.http}/files/text.txt"
        os.utime(f"{folder}/text.txt", (1577934245, 1577934245))
        got, fields, data = get(url, "-r", "10-19")
        check((got, data, fields["content-range"]) == (206, TEXT[10:20], f"bytes 10-19/{len(TEXT)}"), f"{fields}")
        check(get(url, "-r", "99999999-")[0] == 416, "a range behind the end")
        tag, date = fields["etag"], fields["last-modified"]
        check(get(url, "-H", f"If-None-Match: {tag}")[0] == 304, "the same tag")
        check(get(url, "-H", 'If-None-Match: "x"')[0] == 200, "another tag")
        check(get(url, "-H", f"If-Modified-Since: {date}")[0] == 304, "the same date")
        check(get(url, "-r", "0-1", "-H", 'If-Range: "x"')[0] == 200, "a part of another version")
        check(get(url, "-r", "0-1", "-H", f"If-Range: {date}")[0] == 206, "a part by the date")
        check(get(url, "-r", "0-1", "-H", f"If-Match: {tag}", "-H", 'If-Match: "x"')[0] == 206, "If-Match, two fields")
        check(get(url, "-r", "0-1", "-H", 'If-Match: "x"')[0] == 412, "a rest of another version")
        check(get(url, "-r", "0-1", "-H", "If-Unmodified-Since: Fri, 01 Jan 2010 00:00:00 GMT")[0] == 412, "a rest that is newer")
        got, head, _ = get(url, "-I", "-r", "0-1")
        check(got == 200 and head["content-length"] == str(len(TEXT)), f"HEAD has no parts: {got} {head}")
        _, packed, _ = get(url, "-H", "Accept-Encoding: gzip")
        got, head, _ = get(url, "-H", "Accept-Encoding: gzip", "-H", f"If-None-Match: {packed['etag']}")
        check(got == 304 and all(head[k] == packed[k] for k in ("etag", "vary", "last-modified")), f"{packed} {head}")
        os.utime(f"{folder}/text.txt", (4102444800, 4102444800))
        _, head, _ = get(url)
        check("2100" not in head["last-modified"], f"changed in the future: {head}")


def packed_forms_go_out_where_they_are_taken():
    with site() as (s, _):
        for url, flag in ((f"http://127.0.0.1:{s.http}/files/", "--http1.1"), (f"https://127.0.0.1:{s.https}/files/", "--http2")):
            _, fields, data = get(url + "text.txt", flag, "-H", "Accept-Encoding: gzip")
            check(fields.get("content-encoding") == "gzip" and gzip.decompress(data) == TEXT, f"on the way: {fields}")
            check(len(data) < len(TEXT) // 50, f"{len(data)} bytes")
        url = f"http://127.0.0.1:{s.http}/files/packed.css"
        for accept, coding, body in (("br, gzip", "br", b"not really brotli"), ("gzip;q=0.5", "gzip", gzip.compress(b"p{}")),
                                     ("br;q=0", None, b"p{}"), ("identity", None, b"p{}")):
            _, fields, data = get(url, "-H", f"Accept-Encoding: {accept}")
            check(fields.get("content-encoding") == coding and (coding == "gzip" or data == body), f"{accept}: {fields} {data}")
            check(fields["vary"] == "Accept-Encoding", "caches must know")


def an_outdated_compressed_copy_is_ignored():
    with site() as (s, folder):
        def coding():
            return get(f"http://127.0.0.1:{s.http}/files/packed.css", "-H", "Accept-Encoding: br, gzip")[1].get("content-encoding")
        changed = int(os.stat(f"{folder}/packed.css").st_mtime)
        for brotli_age, gzip_age, expected in ((-3600, 0, "br"), (60, 0, "br"), (61, 0, "gzip"), (61, 61, None)):
            for suffix, age in (("br", brotli_age), ("gz", gzip_age)):
                os.utime(f"{folder}/packed.css.{suffix}", (changed - age, changed - age))
            check(coding() == expected, f"copies of the ages {brotli_age} s and {gzip_age} s gave {coding()}")
        os.unlink(f"{folder}/packed.css")
        check(coding() == "br", "a copy without its file was not sent")


def a_lack_of_descriptors_is_not_reported_as_a_missing_file():
    with site() as (s, _), contextlib.closing(http.client.HTTPConnection("127.0.0.1", s.http, timeout=60 * PATIENCE)) as conn:
        def status(path):
            conn.request("GET", "/files/" + path, headers={"Accept-Encoding": "gzip"})
            with conn.getresponse() as response:
                response.read()
                return response.status

        paths = ("packed.css", "index.html", "sub", ".hidden")
        before = [status(path) for path in paths]
        with no_descriptors(s.process):
            during = [status(path) for path in paths]
        check(during == [503, 503, 301, 404], f"without descriptors: {during}")
        check(before == [status(path) for path in paths] == [200, 200, 301, 404], f"with descriptors: {before}")


main(a_file_arrives_whole_on_every_version, names_types_and_what_is_not_there, types_whatever_the_case, parts_and_conditions,
     packed_forms_go_out_where_they_are_taken, an_outdated_compressed_copy_is_ignored, a_lack_of_descriptors_is_not_reported_as_a_missing_file)
