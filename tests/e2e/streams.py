#!/usr/bin/env python3
"""streams.py - expose, forward, pipe and streams between real nodes: access, endings and flow control."""
import asyncio
import contextlib
import functools
import http.client
import http.server
import importlib.util
import itertools
import json
import os
import select
import signal
import socket
import struct
import subprocess
import threading

from libdays import start_with_open_files
from libstreams import WAIT, Command, Echo, accept, echoes, expose, forward, is_reset, listener, read_all
from libswarm import PROGRAM, Swarm, check, extended, main, wait_for


def fails(done, code, text):
    check(done.returncode == code and text in done.stderr.decode() and not done.stdout,
          f"expected exit code {code} and {text!r}, got {done}")


def succeeds(done):
    check(done.returncode == 0, f"exit code {done.returncode}: {done.stderr!r}")
    return done.stdout


def open_streams(node):
    return node.json("GET", "/v1/streams")["streams"]


def configure(node, text):
    with open(os.path.join(node.dir, "config.ini"), "w") as file:
        file.write(text)


def only_allowed_peers_reach_the_target():
    with Swarm() as swarm:
        server, friend, other = swarm.start(3)
        echo = Echo(os.path.join(swarm.dir, "echo.sock"))
        fails(server.cli("expose", "echo", echo.target), 2, "would admit nobody")
        fails(server.cli("expose", "echo", echo.target, "--allow", friend.id[:8]), 2, "complete id")
        fails(server.cli("expose", "echo", echo.target, "--allow", friend.id, "--anyone"), 2, "cannot be combined")
        server.json("POST", "/v1/services", {"name": "echo", "target": echo.target}, expect=(400,))
        succeeds(server.cli("peers", "name", "laptop", friend.id))
        succeeds(friend.cli("peers", "name", "server", server.id))
        with expose(server, "echo", echo.target, "--allow", "laptop") as exposed:
            fails(server.cli("expose", "echo", echo.target, "--anyone"), 1, "already exposed")
            succeeds(server.cli("peers", "name", "old-laptop", friend.id))
            succeeds(server.cli("peers", "name", "laptop", other.id))  # The rule holds the id, not the name.
            forbidden, unknown = other.cli("pipe", server.id, "echo", stdin=b"x"), other.cli("pipe", server.id, "none")
            fails(forbidden, 6, "access denied")
            check(forbidden.stderr == unknown.stderr, "a caller can tell a forbidden service from an unknown one")
            exposed.says("access denied")
            check(echo.connections == 0, "a denied caller reached the target")
            data = os.urandom(3 << 20)
            check(succeeds(friend.cli("pipe", "server", "echo", stdin=data)) == data, "the echo differs")
            with forward(friend, "0", "server", "echo") as port, port.connect() as conn:
                check(echoes(conn), "no echo")
                check(b"echo called by old-laptop, direct" in succeeds(server.cli("streams")), "the stream is not listed")
                succeeds(server.cli("streams", "--revoke", "echo", friend.id))
                check(is_reset(conn), "the revoked stream ended normally")
                port.says("revoked")
            fails(friend.cli("pipe", "server", "echo"), 6, "access denied")
        wait_for("the service to end with its command", lambda: not server.json("GET", "/v1/streams")["services"])
        check(b"ghostnet_streams_denied_total 3" in server.ask("GET", "/metrics")[2], "denials are not counted")
        swarm.drain()


def tickets_are_limited_to_their_service_and_can_be_revoked():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        echo = Echo()
        with expose(server, "a", echo.target, "--ticket") as a, expose(server, "b", echo.target, "--ticket"):
            ticket = a.line
            check(succeeds(client.cli("pipe", ticket, stdin=b"hi")) == b"hi", "no echo")
            fails(client.cli("pipe", server.id, "a"), 6, "access denied")
            fails(client.cli("pipe", ticket, "b"), 2, "only for the service 'a'")
            fails(client.cli("pipe", ticket[:-9]), 2, "invalid ticket")
            check(ticket[20:].encode() not in server.ask("GET", "/v1/streams")[2], "the listing shows a ticket")
            bob = succeeds(server.cli("streams", "--invite", "a", "bob")).decode().strip()
            with forward(client, "0", bob) as port, port.connect() as revoked, forward(client, "0", ticket) as kept_port, \
                    kept_port.connect() as kept:
                check(echoes(revoked) and echoes(kept), "no echo")
                succeeds(server.cli("streams", "--revoke-ticket", "a", "bob"))
                check(is_reset(revoked) and echoes(kept), "the revocation must end exactly the streams of its ticket")
                succeeds(server.cli("streams", "--invite", "a", "default", "--ttl", "1s"))
                check(is_reset(kept), "the stream of an expired ticket ended normally")
            fails(client.cli("pipe", ticket), 6, "has expired")
            carol = succeeds(server.cli("streams", "--invite", "a", "carol")).decode().strip()
            server.kill()
        server.options += ["--listen", server.listen]
        server.start().wait_ready()
        client.stop()
        client.start().wait_ready()
        with expose(server, "a", echo.target, "--allow", server.id):
            fails(client.cli("pipe", carol), 6, "access denied")
        wait_for("the service to end", lambda: not server.json("GET", "/v1/streams")["services"])
        with expose(server, "a", echo.target, "--ticket"):
            check(succeeds(client.cli("pipe", carol, stdin=b"hi")) == b"hi", "the ticket did not survive a crash")
            fails(client.cli("pipe", bob), 6, "was revoked")


def the_api_is_no_target_and_a_token_creates_none():
    with Swarm() as swarm:
        server, client = swarm.start(2, ["--api-tls", "127.0.0.1:0"])
        link = os.path.join(swarm.dir, "link.sock")
        with expose(server, "later", f"unix:{link}", "--anyone"):
            os.symlink(os.path.join(server.dir, "api.sock"), link)
            fails(client.cli("pipe", server.id, "later", stdin=b"GET /v1/node HTTP/1.0\r\n\r\n"), 1, "cannot connect")
        port, tls_port = server.api.rsplit(":", 1)[1], server.api_tls.rsplit(":", 1)[1]
        for target in (port, f"localhost:{tls_port}", f"[::ffff:127.0.0.1]:{port}", f"unix:{link}", f"unix:{server.dir}/./api.sock"):
            fails(server.cli("expose", "api", target, "--anyone"), 6, "control API cannot be exposed")
        fails(server.cli("expose", "api", f"0.0.0.0:{port}", "--anyone"), 2, "invalid target")
        with open(os.path.join(server.dir, "api.token")) as file:
            headers = {"Authorization": f"Bearer {file.read().strip()}", "Content-Type": "application/json"}
        echo = Echo()
        with expose(server, "echo", echo.target, "--ticket"):
            for path, body in (("/v1/services", {"name": "x", "target": echo.target, "anyone": True}),
                               ("/v1/forwards", {"listen": "0", "peer": client.id, "service": "x"}),
                               ("/v1/services/echo/tickets", {"name": "x"})):
                conn = http.client.HTTPConnection("127.0.0.1", int(port), timeout=WAIT)
                conn.request("POST", path, json.dumps(body), headers)
                check(conn.getresponse().status == 403, f"the token may use {path}")
                conn.close()
            conn.request("GET", "/v1/services/echo/streams/1", headers=headers)
            check(conn.getresponse().status == 403, "the token may accept streams")
            conn.close()
        swarm.drain()


def each_direction_ends_separately_and_failures_are_resets():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        sock, target = listener()
        with expose(server, "raw", target, "--anyone"), forward(client, "0", server.id, "raw") as port:
            for swap in (False, True):
                near = port.connect()
                first, second = (accept(sock), near) if swap else (near, accept(sock))
                first.sendall(b"question")
                first.shutdown(socket.SHUT_WR)
                check(read_all(second) == b"question", "the first direction is incomplete")
                second.sendall(b"response")
                second.close()
                check(read_all(first) == b"response", "the second direction is incomplete")
                first.close()
                near = port.connect()
                first, second = (accept(sock), near) if swap else (near, accept(sock))
                first.sendall(b"half")
                check(second.recv(4) == b"half", "no data")
                first.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                first.close()
                check(is_reset(second), "a reset arrived as a normal end")
            with Command(client, "pipe", server.id, "raw", stdin=subprocess.PIPE), accept(sock) as far:
                far.sendall(b"x")
                wait_for("the stream", lambda: [s for s in open_streams(client) if s["received"]])
                killed = far.dup()
            check(is_reset(killed), "the target took a killed pipe for a complete one")
            wait_for("all streams to end", lambda: not open_streams(server) and not open_streams(client))
            with Command(client, "pipe", server.id, "raw") as pipe, accept(sock) as far:
                check(read_all(far) == b"", "stdin was empty")
                far.sendall(b"half\n")
                check(pipe.line == "half", "no data")
                server.stop()
                check(pipe.process.wait(WAIT) != 0, "a truncated pipe exited with 0")
        server.start().wait_ready()
        with expose(server, "raw", target, "--anyone"), forward(client, "0", server.address, "raw") as port, \
                port.connect() as near, accept(sock) as far:
            far.sendall(b"x")
            check(near.recv(1) == b"x", "no data")
            client.kill()
            server.kill()
            check(is_reset(near) and is_reset(far), "a crash of the node looks like a normal end")


def a_stalled_reader_stops_only_its_own_direction():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        sock, target = listener()
        with expose(server, "raw", target, "--anyone"):
            pipe = subprocess.Popen([PROGRAM, "--data-dir", client.dir, "pipe", server.id, "raw"], stdin=subprocess.PIPE,
                                    stdout=subprocess.PIPE)
            with accept(sock) as far:
                block, sent = bytes(1 << 16), 0
                while sent < 200 << 20 and select.select([], [far], [], 0.5)[1]:
                    sent += far.send(block)
                check(sent < 64 << 20, f"{sent} bytes were accepted although nobody reads")
                pipe.stdin.write(b"still moving")
                pipe.stdin.close()
                check(read_all(far) == b"still moving", "the other direction is blocked")
            check(len(pipe.stdout.read()) == sent and pipe.wait(WAIT) == 0, "bytes were lost")
        swarm.drain()


def connections_beyond_the_limit_wait_their_turn():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        with expose(server, "echo", Echo().target, "--anyone"), forward(client, "0", server.id, "echo") as port:
            conns = [port.connect() for _ in range(220)]
            check(all(echoes(conn) for conn in conns[:192]), "no echo")
            check(len(open_streams(client)) == 192, "the limit is not applied")
            for conn in conns[:100]:
                conn.close()
            check(all(echoes(conn) for conn in conns[192:]), "the waiting connections were not served")
            swarm.drain()


def the_callers_of_one_service_lock_out_neither_other_services_nor_forwards():
    with Swarm() as swarm:
        first, second, owner = swarm.start(3)
        server = start_with_open_files(swarm, 256)  # The node then has 128 streams, of which 96 may be inbound.
        echo = Echo().target
        for node in first, second, owner:
            succeeds(node.cli("ping", server.address))
        with expose(server, "web", echo, "--allow", first.id, "--allow", second.id), expose(server, "ssh", echo, "--allow", owner.id), \
                expose(owner, "echo", echo, "--allow", server.id), forward(first, "0", server.id, "web") as web, \
                forward(server, "0", owner.id, "echo") as outbound:
            conns = [web.connect() for _ in range(96)]
            check(all(map(echoes, conns)), "no echo")
            check(second.cli("pipe", server.id, "web", stdin=b"x").returncode != 0, "a further id has used the reserve")
            conns += [outbound.connect() for _ in range(32)]
            check(all(map(echoes, conns)) and len(open_streams(server)) == 128, "the forward has lost its quarter")
            check(succeeds(owner.cli("pipe", server.id, "ssh", stdin=b"x")) == b"x", "the other service is locked out")
            with forward(server, "0", owner.id, "echo") as port:
                waiting = port.connect()
                port.says("too many streams")
                conns.pop().close()
                check(echoes(waiting), "the waiting connection was not served")
        swarm.drain()


@extended
def a_hung_service_neither_locks_out_others_nor_keeps_closed_clients():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        sock, target = listener()
        with expose(server, "hung", target, "--anyone"), expose(server, "echo", Echo().target, "--anyone"), \
                forward(client, "0", server.id, "hung") as port:
            conns = [port.connect() for _ in range(193)]
            accepted = [accept(sock) for _ in range(192)]
            port.says("too many streams")
            check(succeeds(client.cli("pipe", server.id, "echo", stdin=b"x")) == b"x", "the other service is locked out")
            conns[0].shutdown(socket.SHUT_WR)
            for conn in conns[1:192]:
                conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_LINGER2, 1)  # The kernel forgets it after 1 s instead of 60 s.
                conn.close()
            wait_for("the closed clients' streams to end", lambda: len(open_streams(client)) == 2, 30)
            for far in accepted:
                with contextlib.suppress(OSError):
                    far.send(b"late")
            check(conns[0].recv(4) == b"late", "a client that had only finished sending was dropped")
        swarm.drain()


def a_target_may_have_a_full_backlog_or_listen_on_ipv6_localhost():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        sock, target = listener(os.path.join(swarm.dir, "small.sock"))
        sock.listen(1)
        with expose(server, "small", target, "--anyone"), forward(client, "0", server.id, "small") as port:
            conns = [port.connect() for _ in range(12)]
            wait_for("all streams to arrive", lambda: len(open_streams(server)) == len(conns))
            for _ in conns:
                with accept(sock) as far:
                    far.sendall(b"served")
            check(all(read_all(conn) == b"served" for conn in conns), "a waiting client was not served")
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))  # The port is chosen in IPv4, where the earlier connections occupy ports.
            try:
                sock = socket.create_server(("::1", unused.getsockname()[1]), family=socket.AF_INET6)
            except OSError as error:
                return f"SKIPPED: cannot listen on the IPv6 loopback address: {error}"
            sock.settimeout(WAIT)
            with expose(server, "six", f"localhost:{sock.getsockname()[1]}", "--anyone"), \
                    expose(server, "four", f"127.0.0.1:{sock.getsockname()[1]}", "--anyone"):
                fails(client.cli("pipe", server.id, "four"), 1, "cannot connect")
                with Command(client, "pipe", server.id, "six") as pipe, accept(sock) as far:
                    far.sendall(b"six\n")
                    check(pipe.line == "six", "no data")
        swarm.drain()


def the_first_stream_after_the_servers_crash_arrives_once():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        echo = Echo()
        configure(server, f"[expose]\nservice = echo {echo.target} anyone\n")
        succeeds(server.cli("config", "reload"))
        server.options += ["--listen", server.listen]
        check(succeeds(client.cli("pipe", server.id, "echo", stdin=b"before")) == b"before", "no echo")
        server.kill()
        server.start().wait_ready()
        data = os.urandom(300_000)
        check(succeeds(client.cli("pipe", server.id, "echo", stdin=data)) == data, "the echo differs")
        check(echo.connections == 2, f"the target got {echo.connections} connections for two streams")


def a_pipe_succeeds_only_if_the_other_pipe_has_written_everything():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        source = os.path.join(swarm.dir, "source")
        with open(source, "wb") as file:
            file.write(bytes(150_000))
        for number, (listener_receives, reader_fails) in enumerate(itertools.product((True, False), repeat=2)):
            commands = [[PROGRAM, "--data-dir", server.dir, "pipe", "--listen", f"s{number}", "--anyone"],
                        [PROGRAM, "--data-dir", client.dir, "pipe", server.id, f"s{number}"]]
            pipes = []
            for command, receives in zip(commands, (listener_receives, not listener_receives)):
                with open(os.devnull if receives else source) as stdin:
                    pipes.append(subprocess.Popen(command, stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
                wait_for("the service", lambda: len(pipes) == 2 or f'"s{number}"'.encode() in server.ask("GET", "/v1/streams")[2])
            receiver, sender = pipes if listener_receives else reversed(pipes)
            node = server if listener_receives else client
            wait_for("all data to reach the receiver", lambda: [s for s in open_streams(node) if s["received"] == 150_000])
            check(sender.poll() is None, "the sender exited before its data was written")
            check(reader_fails or len(receiver.stdout.read()) == 150_000, "bytes were lost")
            receiver.stdout.close()
            codes = sender.wait(WAIT), receiver.wait(WAIT)
            check(codes == ((1, 1) if reader_fails else (0, 0)), f"exit codes {codes}, with reader_fails={reader_fails}")
        swarm.drain()


def settings_make_services_permanent_and_curl_works():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        data = os.urandom(2 << 20)
        with open(os.path.join(swarm.dir, "file"), "wb") as file:
            file.write(data)
        http.server.SimpleHTTPRequestHandler.log_message = lambda *_: None
        web = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=swarm.dir))
        threading.Thread(target=web.serve_forever, daemon=True).start()
        echo = Echo()
        services = f"[expose]\nservice = web {web.server_port} ticket\nservice = echo {echo.target} allow="
        configure(server, services + client.id)
        succeeds(server.cli("config", "reload"))
        with open(os.path.join(swarm.dir, "ticket"), "wb") as file:
            file.write(succeeds(server.cli("streams", "--invite", "web", "client")))
        configure(client, f"[forward]\nport = 0 file:{swarm.dir}/ticket\nport = 0 {server.id} echo\n")
        client.stop()
        client.start().wait_ready()
        ports = {f["service"]: f["listen"] for f in client.json("GET", "/v1/streams")["forwards"]}
        curl = subprocess.run(["curl", "-sS", "--noproxy", "*", f"http://{ports['web']}/file"], capture_output=True, timeout=WAIT)
        check(succeeds(curl) == data, "curl received other data")
        with socket.create_connection(ports["echo"].split(":"), timeout=WAIT) as conn:
            check(echoes(conn), "no echo")
            fails(server.cli("streams", "--revoke", "echo", client.id), 6, "config reload")
            for node in (server, client):
                succeeds(node.cli("config", "reload"))
            for wrong in ("service = x 1 anyone ticket", "service = x 1 allow=abcdef", "service = web 1 anyone"):
                configure(server, f"{services}{server.id}\n{wrong}\n")
                check(server.cli("config", "reload").returncode != 0, f"accepted: {wrong}")
            check(echoes(conn), "a reload without a valid change ended the stream")
            configure(server, services + server.id)
            succeeds(server.cli("config", "reload"))
            check(is_reset(conn), "the stream outlived its access")
        configure(client, f"[forward]\nport = {echo.target} {server.id} echo\n")
        fails(client.cli("config", "reload"), 1, "address already in use")
        swarm.drain()


def a_forward_waits_for_its_port_a_target_may_be_a_name_and_a_guest_gets_a_separate_ticket():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        # Only the lower-case spelling of localhost bypasses the resolver.
        configure(server, f"[expose]\nservice = echo LOCALHOST:{Echo().target.rpartition(':')[2]} allow={client.id} ticket\n"
                          f"service = api LOCALHOST:{server.api.rpartition(':')[2]} anyone\n")
        succeeds(server.cli("config", "reload"))
        fails(client.cli("pipe", server.id, "api"), 1, "cannot connect")
        for target in ("300.1.1.1:80", "web:0", "web:", "a/b:80", "a" * 120 + ":80"):
            fails(server.cli("expose", "x", target, "--anyone"), 2, "invalid target")
        with socket.create_server(("127.0.0.1", 0)) as other:
            address = other.getsockname()
            configure(client, f"[forward]\nport = {address[1]} {server.id} echo\n")
            client.stop()
            client.start().wait_ready()
            check(b"address already in use" in succeeds(client.cli("status")), "the forward is not reported")
            succeeds(client.cli("config", "reload"))
        wait_for("the forward", lambda: client.json("GET", "/v1/streams")["forwards"])
        with socket.create_connection(address, timeout=WAIT) as conn:
            check(echoes(conn), "no echo")
        tickets = {succeeds(server.cli("service", "invite", "echo", *more)) for more in ([], ["--expires", "1h"], ["--ttl", "2h"])}
        lasting = [ticket["name"] for ticket in server.json("GET", "/v1/streams")["tickets"] if ticket["expires"] is None]
        check(len(tickets) == 3 and lasting == ["default"], f"{len(tickets)} tickets, of which {lasting} never expire")
        check(b"--name default" in server.cli("service", "invite", "echo", "--expires", "1h").stderr, "no advice on renewing")
        check(server.cli("service", "revoke", "echo", "default").stderr.count(b"the ticket guest-") == 3, "the remaining tickets")
        swarm.drain()


def settings_accept_names_and_keep_them_from_changing():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        configure(server, f"[expose]\nservice = echo {Echo().target} allow=laptop\n")
        configure(client, f"[forward]\nport = 0 server@{server.listen} echo\n")
        for node, name, other in ((server, "laptop", client), (client, "server", server)):
            fails(node.cli("config", "reload"), 2, f"unknown peer '{name}'")
            succeeds(node.cli("peers", "name", name, other.id))
            succeeds(node.cli("config", "reload"))
            fails(node.cli("peers", "unname", name.upper()), 6, "config.ini uses the name")
            fails(node.cli("peers", "name", "other", other.id), 6, "config.ini uses the name")
        client.stop()
        client.start().wait_ready()
        check(server.json("GET", "/v1/streams")["services"][0]["allow"] == [client.id], "the rule does not hold the id")
        with socket.create_connection(client.json("GET", "/v1/streams")["forwards"][0]["listen"].split(":"), WAIT) as conn:
            check(echoes(conn), "no echo")
        swarm.drain()


def pipe_listens_for_one_admitted_caller():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        fails(server.cli("pipe", "--listen", "backup"), 2, "would admit nobody")
        fails(server.cli("pipe", client.id, "backup", "--anyone"), 2, "require --listen")
        fails(server.cli("pipe", "--listen", "unused", "--anyone", "--timeout", "300ms"), 5, "time")
        with Command(server, "pipe", "--listen", "stopped", "--anyone").says("waiting") as listening:
            listening.process.terminate()
            check(listening.process.wait(WAIT) != 0, "a pipe without a caller exited with 0")
        with Command(server, "pipe", "--listen", "backup", "--ticket").says("waiting") as listening:
            revoked = listening.read("err").split()[0]
            succeeds(server.cli("streams", "--revoke-ticket", "backup", "default"))
            for caller in ([revoked], [server.id, "backup"]):
                fails(client.cli("pipe", *caller, stdin=b"denied"), 6, "access denied")
            ticket, data = succeeds(server.cli("streams", "--invite", "backup", "bob")).decode().strip(), "data" * 500_000
            succeeds(client.cli("pipe", ticket, stdin=data.encode()))
            check(listening.process.wait(WAIT) == 0 and listening.read("out") == data, "the backup differs")
        for interrupt_listener in (False, True):
            name = f"cut{interrupt_listener}"
            with Command(server, "pipe", "--listen", name, "--allow", client.id).says("waiting") as listening, \
                    Command(client, "pipe", server.id, name, stdin=subprocess.PIPE) as sending:
                listening.says("connected")
                fails(client.cli("pipe", server.id, name, stdin=b"second"), 1, "too many open streams")
                (listening if interrupt_listener else sending).process.terminate()
                check(listening.process.wait(WAIT) != 0 and sending.process.wait(WAIT) != 0, "a truncated pipe exited with 0")
        swarm.drain()


def the_inbox_example_keeps_only_complete_uploads():
    program = os.path.join(os.path.dirname(os.path.abspath(PROGRAM)), "inbox")
    if not os.path.exists(program):
        return "SKIPPED: the example is not built beside the program"
    with Swarm() as swarm:
        client, = swarm.start(1)
        with subprocess.Popen([program, "data"], cwd=swarm.dir, env=dict(os.environ, LISTEN="127.0.0.1:0"), text=True,
                              stdout=subprocess.PIPE) as inbox:
            try:
                ticket, data = inbox.stdout.readline().strip(), os.urandom(2 << 20)
                with Command(client, "pipe", ticket, stdin=subprocess.PIPE):
                    wait_for("the first upload", lambda: os.path.exists(f"{swarm.dir}/upload-1"))
                check(succeeds(client.cli("pipe", ticket, stdin=data)) == b"stored\n", "no confirmation")
                with open(f"{swarm.dir}/upload-2", "rb") as file:
                    check(file.read() == data and not os.path.exists(f"{swarm.dir}/upload-1"), "wrong files were kept")
            finally:
                inbox.kill()


def a_plain_websocket_carries_a_stream():
    if not importlib.util.find_spec("websockets"):
        return "SKIPPED: Python's websockets is missing (Debian package python3-websockets)"
    import websockets

    async def exchange(node, path, messages):
        received = []
        async with websockets.unix_connect(os.path.join(node.dir, "api.sock"), f"ws://localhost{path}") as ws:
            try:
                for message in messages:
                    await ws.send(message)
                while True:
                    received.append(await asyncio.wait_for(ws.recv(), WAIT))
            except websockets.ConnectionClosed:
                return received, ws.close_code

    with Swarm() as swarm:
        server, client = swarm.start(2)
        with expose(server, "echo", Echo().target, "--allow", client.id):
            path = f"/v1/streams/{server.id}/echo"
            result = asyncio.run(exchange(client, path, [b"hello", b""]))
            check(result == (["open", b"hello", b""], 1000), f"unexpected exchange: {result}")
            check(asyncio.run(exchange(client, path, ["text"]))[1] == 4001, "a text message was accepted")
            check(asyncio.run(exchange(client, path + "2", [])) == ([], 4006), "expected the close code of 'refused'")
        swarm.drain()


def a_pipe_fails_if_a_half_closed_target_resets_before_it_has_received_everything():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        sock, target = listener()
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        data = os.path.join(swarm.dir, "data")
        with open(data, "wb") as file:
            file.write(bytes(200000))
        with sock, expose(server, "sink", target, "--anyone"):
            for reads in (False, True):
                with open(data, "rb") as stdin, Command(client, "pipe", server.id, "sink", stdin=stdin) as pipe:
                    with accept(sock) as conn:
                        conn.shutdown(socket.SHUT_WR)
                        with contextlib.suppress(subprocess.TimeoutExpired):
                            pipe.process.wait(0.5)
                        check(not reads or len(read_all(conn)) == 200000, "the data is incomplete")
                    check(pipe.process.wait(20) == (0 if reads else 1), f"wrong exit code: {pipe.read('err')}")


def a_pipe_finishes_after_the_hangup_of_ssh_but_not_of_other_programs():
    with Swarm() as swarm:
        server, client = swarm.start(2)
        check(client.cli("pipe", "nobody", "ssh", stdin=b"").stderr.endswith(b"(known: none)\n"), "the error is cut off")
        with expose(server, "ssh", Echo().target, "--anyone"):
            for greeting, code in ("SSH-2.0-test", 0), ("other data", -signal.SIGHUP):
                signal.signal(signal.SIGHUP, signal.SIG_DFL)  # The test may run under nohup.
                with Command(client, "pipe", server.id, "ssh", stdin=subprocess.PIPE) as pipe:
                    os.write(pipe.process.stdin.fileno(), greeting.encode())
                    wait_for("the echo", lambda: pipe.read("out") == greeting)
                    pipe.process.send_signal(signal.SIGHUP)
                    pipe.process.stdin.close()
                    check(pipe.process.wait(WAIT) == code, f"{greeting}: the exit code is {pipe.process.returncode}")


if __name__ == "__main__":
    main(a_pipe_fails_if_a_half_closed_target_resets_before_it_has_received_everything,
         a_pipe_finishes_after_the_hangup_of_ssh_but_not_of_other_programs,
         only_allowed_peers_reach_the_target, tickets_are_limited_to_their_service_and_can_be_revoked,
         the_api_is_no_target_and_a_token_creates_none, each_direction_ends_separately_and_failures_are_resets,
         a_stalled_reader_stops_only_its_own_direction, connections_beyond_the_limit_wait_their_turn,
         a_hung_service_neither_locks_out_others_nor_keeps_closed_clients,
         the_callers_of_one_service_lock_out_neither_other_services_nor_forwards,
         a_target_may_have_a_full_backlog_or_listen_on_ipv6_localhost, the_first_stream_after_the_servers_crash_arrives_once,
         a_pipe_succeeds_only_if_the_other_pipe_has_written_everything,
         a_forward_waits_for_its_port_a_target_may_be_a_name_and_a_guest_gets_a_separate_ticket,
         settings_make_services_permanent_and_curl_works, settings_accept_names_and_keep_them_from_changing,
         pipe_listens_for_one_admitted_caller, the_inbox_example_keeps_only_complete_uploads, a_plain_websocket_carries_a_stream)
