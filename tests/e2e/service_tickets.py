"""service_tickets.py - the ticket that `expose` prints ends with that command, and not with a restart of the node."""
import json
import pathlib
import shutil
import signal

from libstreams import WAIT, Command, Echo, expose
from libswarm import Swarm, check, extended, main, wait_for


def say(node, *args):
    done = node.cli(*args)
    check(done.returncode == 0, f"{done}")
    return done.stdout.decode().strip()


def is_admitted(guest, *service):
    """Waits for the server's verdict, because a connection from before its restart can fail first."""
    def verdict():
        done = guest.cli("pipe", *service, stdin=b"hi")
        return "admitted" if done.stdout == b"hi" else done.returncode == 6 and "denied"

    return wait_for("the server's verdict", verdict, 30) == "admitted"


def services(node):
    return node.json("GET", "/v1/streams")["services"]


def start_server(swarm, count):
    server, *guests = swarm.start(count)
    server.options = [*server.options, "--listen", server.listen]
    return server, *guests


def restart(server, end):
    end()
    server.start().wait_ready()
    wait_for("the resumed service", lambda: services(server))


def the_printed_ticket_survives_the_node_but_not_the_command():
    with Swarm() as swarm:
        server, guest = start_server(swarm, 2)
        echo = Echo()
        with expose(server, "web", echo.target, "--ticket") as demo:
            printed, named = demo.line, say(server, "service", "invite", "web", "--name", "bob")
            restart(server, server.stop)
            check(is_admitted(guest, printed), "the restart has ended the ticket")
            check(demo.read("out") == printed + "\n", "the command has printed more than its ticket")
            demo.process.send_signal(signal.SIGINT)
            check(demo.process.wait(WAIT) == 0, demo.read("err"))
        wait_for("the end of the service", lambda: not services(server))
        with expose(server, "web", echo.target, "--ticket") as panel:
            check([is_admitted(guest, ticket) for ticket in (printed, named, panel.line)] == [False, True, True], "wrong tickets")


@extended
def the_ticket_of_a_command_that_has_ended_without_its_node_opens_no_permanent_service():
    with Swarm() as swarm:
        server, guest = start_server(swarm, 2)
        echo = Echo()
        with expose(server, "web", echo.target, "--ticket") as demo, expose(server, "open", echo.target, "--anyone") as plain:
            check(is_admitted(guest, printed := demo.line), "no echo")
            server.kill()
            demo.says("Waiting for its restart").process.send_signal(signal.SIGTERM)
            check((demo.process.wait(WAIT), plain.process.wait(WAIT)) == (0, 1), "wrong exit codes")
        pathlib.Path(server.dir, "config.ini").write_text(f"[expose]\nservice = web {echo.target} ticket\n")
        server.start().wait_ready()
        lasting = say(server, "service", "invite", "web")
        restart(server, server.kill)
        check([is_admitted(guest, ticket) for ticket in (printed, lasting)] == [False, True], "wrong tickets")


@extended
def a_resumed_service_keeps_its_revocations_expiry_and_devices():
    with Swarm() as swarm:
        server, guest, allowed = start_server(swarm, 3)
        echo = Echo()
        with Command(server, "expose", "web", echo.target, "--ticket", "--ttl", "1h", "--allow", guest.id, "--allow", allowed.id, "--json") as command:
            first = json.loads(command.line)
            say(server, "service", "revoke", "web", guest.id)
            restart(server, server.kill)
            check(server.json("GET", "/v1/streams")["tickets"][0]["expires"] == first["expires"], "the restart has changed the expiry")
            check(is_admitted(allowed, server.id, "web") and not is_admitted(guest, server.id, "web"), "wrong allowed peers")
            say(server, "service", "revoke", "web", "default")
            restart(server, server.kill)
            check(not is_admitted(guest, first["ticket"]), "the restart has revived a revoked ticket")
            second = say(server, "service", "invite", "web")
            check(is_admitted(guest, second), "no echo")
            restart(server, server.kill)
            server.cli("access", "remove", guest.id, "--yes")
            check(server.json("GET", "/v1/streams")["tickets"] == [], "the removed device's ticket is still valid")
            check('"state"' not in command.read("out"), "the command has printed its secret state")
        for state in "AQ==", "AgA=", "AQE=", "?":
            server.json("POST", "/v1/services?resumable=1", {"name": "x", "target": echo.target, "tickets": True, "state": state}, expect=(400,))


@extended
def a_service_is_not_resumed_on_a_node_with_another_id():
    with Swarm() as swarm:
        server, = start_server(swarm, 1)
        with expose(server, "web", Echo().target, "--ticket") as demo:
            server.stop()
            demo.says("Waiting for its restart")
            shutil.rmtree(server.dir)
            server.start().wait_ready()
            check(demo.process.wait(WAIT) == 1 and "another id" in demo.read("err") and not services(server), demo.read("err"))


main(the_printed_ticket_survives_the_node_but_not_the_command, a_resumed_service_keeps_its_revocations_expiry_and_devices,
     the_ticket_of_a_command_that_has_ended_without_its_node_opens_no_permanent_service, a_service_is_not_resumed_on_a_node_with_another_id)
