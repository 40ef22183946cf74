#!/usr/bin/env python3
"""The examples do what their README says."""
import contextlib
import json
import os
import socket
import subprocess
import tempfile
import urllib.error
import urllib.request

from libswarm import PATIENCE, Swarm, check, main
from libws import Closed, WebSocket

BUILD = os.environ.get("GN_BUILD_DIR", "build/dev")


@contextlib.contextmanager
def example(name, *args, **env):
    """Runs it, gives its address, and ends it as a service manager would."""
    process = subprocess.Popen([os.path.join(BUILD, name), *args], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                               env=dict(os.environ, **env))
    try:
        yield process.stdout.readline().decode().strip()
        process.terminate()
        check(process.wait(8 * PATIENCE) == 0, f"{name} ended with {process.returncode}: {process.stderr.read()[-1500:]!r}")
    finally:
        process.kill()
        process.communicate()


def ask(url, method="GET", body=None, **headers):
    """(status, fields, bytes)"""
    fields = {name.replace("_", "-"): value for name, value in headers.items()}
    request = urllib.request.Request(url, body, fields, method=method)
    try:
        with urllib.request.urlopen(request, timeout=20) as answer:
            return answer.status, answer.headers, answer.read()
    except urllib.error.HTTPError as answer:
        return answer.code, answer.headers, answer.read()


def notes_are_written_by_those_who_may_and_lost_by_nobody():
    with example("notes", NOTES_TOKEN="secret") as url:
        secret = {"Authorization": "Bearer secret"}
        check(ask(url, "POST", b'{"text":"x"}')[0] == 401, "a stranger may not write")
        status, fields, answer = ask(url, "POST", b'{"text":"buy milk"}', **secret)
        check((status, json.loads(answer)) == (201, {"id": 1, "text": "buy milk"}), f"{status} {answer!r}")
        check(ask(url + "/1", "PUT", b'{"text":"buy oat milk"}', If_Match=fields["ETag"], **secret)[0] == 200, "changed")
        check(ask(url + "/1", "PUT", b'{"text":"buy rice"}', If_Match=fields["ETag"], **secret)[0] == 412, "too late")
        check(ask(url.replace("/notes", "/%6Eotes") + "/%31", "PUT", b'{"text":"buy oat milk"}', **secret)[0] == 200, "an encoded path")
        check(ask(url, "POST", b'{"word":"x"}', **secret)[0] == 400, "not a note")
        check(json.loads(ask(url)[2]) == [{"id": 1, "text": "buy oat milk"}], "the list")
        with socket.create_connection(("127.0.0.1", int(url.split(":")[2].split("/")[0]))) as slow:
            slow.sendall(b"PUT /notes/1 HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer secret\r\nExpect: 100-continue\r\nContent-Length: 12\r\n\r\n")
            check(b" 100 " in slow.recv(1000), "the server did not ask for the body")
            check(ask(url + "/1", "DELETE", **secret)[0] == 204 and ask(url + "/1")[0] == 404, "deleted")
            slow.sendall(b'{"text":"x"}')
            check(b" 404 " in slow.recv(1000), "a note that was deleted during a PUT was written")


def a_folder_is_served_and_nothing_else():
    with tempfile.TemporaryDirectory() as folder:
        data = os.urandom(3_000_000)
        for name, content in (("index.html", b"<p>hello " * 500), ("big file.bin", data), (".secret", b"no")):
            with open(os.path.join(folder, name), "wb") as file:
                file.write(content)
        with example("static-files", folder) as url:
            status, fields, page = ask(url, Accept_Encoding="gzip")
            check(status == 200 and fields["Content-Encoding"] == "gzip" and len(page) < 500, f"{status} {fields}")
            check(ask(url + "big%20file.bin")[2] == data, "another file")
            status, fields, part = ask(url + "big%20file.bin", Range="bytes=-1000")
            check(status == 206 and part == data[-1000:], f"{status} {fields}")
            check(ask(url + "big%20file.bin", If_None_Match=fields["ETag"])[0] == 304, "sent twice")
            for path in ("nothing", ".secret", "../../../etc/passwd", "%2e%2e/%2e%2e/etc/passwd", "%00"):
                check(ask(url + path)[0] in (400, 404), path)


def people_in_a_room_hear_each_other():
    with example("chat") as url:
        port = int(url.split(":")[2].strip("/"))
        check(b"<title>Chat</title>" in ask(url)[2], "the page")
        ada, bob, eve = WebSocket(port, "/rooms/tea"), WebSocket(port, "/rooms/tea", "permessage-deflate"), WebSocket(port, "/rooms/coffee")
        for person, name in ((ada, "Ada"), (bob, "Bob"), (eve, "Eve")):
            person.send(json.dumps({"name": name}))
            check(json.loads(person.recv())["kind"] == "room" and json.loads(person.recv()) == {"kind": "came", "name": name}, name)
        check(json.loads(ada.recv())["name"] == "Bob", "Ada has seen him come")
        ada.send('{"text":"h\u00e9llo"}')
        check(json.loads(ada.recv())["text"] == json.loads(bob.recv())["text"] == "h\u00e9llo", "both hear it")
        status, _, answer = ask(url + "rooms/tea", "POST", b'{"name":"kettle","text":"it boils"}')
        check((status, json.loads(answer)) == (201, {"id": 2}), f"{status} {answer!r}")
        check(json.loads(ada.recv())["name"] == json.loads(bob.recv())["name"] == "kettle", "programs are heard, too")
        tea = json.loads(ask(url + "rooms/tea")[2])
        check(tea["people"] == ["Ada", "Bob"] and [m["text"] for m in tea["messages"]] == ["h\u00e9llo", "it boils"], str(tea))
        check([m["id"] for m in json.loads(ask(url + "rooms/tea?after=1")[2])["messages"]] == [2], "what was missed")
        check(json.loads(ask(url + f"rooms/tea?after={2**63 - 1}")[2])["messages"] == [], "nothing is later than the last number")
        check({r["room"]: r["people"] for r in json.loads(ask(url + "rooms")[2])} == {"tea": 2, "coffee": 1}, "the rooms")
        check(ask(url + "rooms/nowhere")[0] == 404 and ask(url + "rooms/tea?after=x")[0] == 400, "mistakes")
        check(ask(url + "rooms/tea", "POST", b'{"name":"x","text":"y"}', Origin="http://evil.example")[0] == 401, "a foreign page")
        late = WebSocket(port, "/rooms/tea")
        late.send('{"name":"Late"}')
        check(json.loads(late.recv())["messages"] == tea["messages"], "what was said before")
        late.send("nonsense")
        try:
            while late.recv():
                pass
        except Closed as goodbye:
            check(b"expected a name first" in goodbye.args[0], str(goodbye))
        eve.send('{"text":"alone"}')
        check(json.loads(eve.recv())["text"] == "alone", "Eve has heard nothing of the others")
        for person in (ada, bob, eve, late):
            person.close()


def run(name, *args, text=""):
    """(exit code, standard output, standard error) of a program that ends by itself."""
    done = subprocess.run([os.path.join(BUILD, name), *args], input=text.encode(), capture_output=True, timeout=20)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def urls_are_fetched_over_few_connections():
    with tempfile.TemporaryDirectory() as folder:
        with open(os.path.join(folder, "page.txt"), "w", encoding="ascii") as file:
            file.write("hello " * 1000)
        with example("static-files", folder) as url:
            code, out, err = run("http-client", "-p", *[url + "page.txt"] * 20)
            check(code == 0 and out == "hello " * 20000, f"{code} {len(out)} {err}")
            check("20 requests, 8 connections" in err, err)
            code, out, err = run("http-client", url + "nothing")
            check(code == 1 and err.startswith("404"), f"{code} {err}")
    code, out, err = run("http-client", "http://127.0.0.1:1/")
    check(code == 1 and "cannot connect to" in err, err)


def lines_go_to_a_websocket_and_back():
    with example("chat") as url:
        room = url.replace("http:", "ws:") + "rooms/lobby"
        code, out, err = run("ws-client", room, text='{"name":"Ada"}\n{"text":"hi"}\n')
        check(code == 0 and "closed: 1000" in err, f"{code} {err}")
        check('"Ada"' in out and '"hi"' in out, out)
        code, out, err = run("ws-client", url.replace("http:", "ws:"))
        check(code == 1 and "refused the WebSocket upgrade" in err, err)


def a_peer_inside_of_a_program_trades_with_a_node():
    with Swarm() as swarm:
        node, = swarm.start(1)
        here = os.path.join(swarm.dir, "program")
        os.mkdir(here)
        for name, content in (("photo", b"photo" * 50_000), ("notes", b"notes")):
            with open(os.path.join(swarm.dir, name), "wb") as file:
                file.write(content)
        link = node.cli("share", os.path.join(swarm.dir, "photo")).stdout.decode().strip()
        command = [os.path.abspath(os.path.join(BUILD, "peer")), node.address, "../notes", link]
        with subprocess.Popen(command, cwd=here, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as peer:
            try:
                said, link = peer.stdout.readline().decode(), peer.stdout.readline().decode().strip()
                check(said.endswith(" is hello\n"), f"{said!r} {link!r}")
                with open(os.path.join(here, "photo"), "rb") as file:
                    check(file.read() == b"photo" * 50_000, "the file that it has fetched")
                check(node.get(said.split()[0]) == b"hello", "the value that it has put")
                copy = os.path.join(swarm.dir, "copy")
                check(node.cli("fetch", link, "-o", copy).returncode == 0 and open(copy, "rb").read() == b"notes", "its file")
                _, err = peer.communicate(b"\n", timeout=8 * PATIENCE)
                check(peer.returncode == 0 and not err, f"it ended with {peer.returncode}: {err[-1500:]!r}")
            finally:
                peer.kill()
        node.stop()
        done = subprocess.run(command, cwd=here, capture_output=True, timeout=20 * PATIENCE)
        check(done.returncode == 1 and b"does not respond" in done.stderr, f"of a node that is gone: {done}")


if __name__ == "__main__":
    main(notes_are_written_by_those_who_may_and_lost_by_nobody, a_folder_is_served_and_nothing_else,
         people_in_a_room_hear_each_other, urls_are_fetched_over_few_connections, lines_go_to_a_websocket_and_back,
         a_peer_inside_of_a_program_trades_with_a_node)
