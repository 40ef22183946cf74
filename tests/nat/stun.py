"""STUN between us and coturn, through real routers: its tools ask our server, our client asks its server."""
import contextlib
import filecmp
import os
import re
import shutil
import subprocess
import sys
import tempfile

from libnat import Lab, NatSwarm, enter
from libswarm import check, main, wait_for

PROBE = os.path.join(os.environ.get("GN_BUILD_DIR", "build/dev"), "nat_stun_probe")
SERVER = ["turnserver", "-n", "--no-auth", "--no-tls", "--no-dtls", "--no-cli", "--log-file", "stdout", "--simple-log"]
FOLDER = tempfile.TemporaryDirectory(prefix="gn-turn-")
DATABASE = os.path.join(FOLDER.name, "turn.db")  # it makes one, wanted or not
CHANGE_PORT, CHANGE_BOTH = "2", "6"


def output(lab, host, *command):
    return subprocess.run(lab.inside(host) + list(command), capture_output=True, text=True, timeout=30, check=False).stdout


@contextlib.contextmanager
def running(lab, host, *command, port=3478):
    """A server in a host, until the end of the block."""
    process = lab.popen(host, *command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_for("the server", lambda: f":{port}" in output(lab, host, "ss", "-Hlun", f"sport = :{port}"), 10)
        yield
    finally:
        process.kill()
        process.wait()


def coturns_tools_learn_from_our_server_how_they_are_seen():
    with Lab("portres/symmetric", pubs=1) as lab, running(lab, "pub1", PROBE, "serve", f"{lab.address('pub1')}:3478"):
        for host in "ab":
            outside = lab.address(host)
            told = output(lab, host, "turnutils_stunclient", lab.address("pub1"))
            check(f"UDP reflexive addr: {outside}:" in told, f"turnutils_stunclient: {told}")
            told = output(lab, host, "turnutils_natdiscovery", "-m", "-f", lab.address("pub1"))
            check(told.count(f"UDP reflexive addr: {outside}:") >= 2, f"turnutils_natdiscovery: {told}")
            local = re.search(r"Local addr: : \S+:(\d+)", told).group(1)
            check((f"{outside}:{local}" in told) == (host == "a"), f"only portres keeps the port: {told}")


def our_client_learns_from_coturn_how_a_nat_filters():
    answered = {"fullcone": (True, True), "restricted": (True, False), "portres": (False, False)}
    with Lab("/".join(answered), pubs=1) as lab:
        address = lab.address("pub1")
        second = address[:-1] + "2"
        with running(lab, "pub1", *SERVER, "-L", address, "-L", second, "--db", DATABASE):
            for host, (kind, (from_port, from_address)) in zip("abc", answered.items()):
                mapped, other = output(lab, host, PROBE, "ask", f"{address}:3478", "0").split()
                check(mapped.startswith(lab.address(host) + ":"), f"{kind}: {mapped}")
                check(other == f"{second}:3479", f"OTHER-ADDRESS is {other}")
                for change, heard in ((CHANGE_PORT, from_port), (CHANGE_BOTH, from_address)):
                    told = output(lab, host, PROBE, "ask", f"{address}:3478", change)
                    check((lab.address(host) in told) == heard, f"{kind}, change {change}: {told}")


def a_node_with_one_peer_learns_from_coturn_what_its_nat_does():
    wanted = {"portres": "endpoint-independent", "symmetric": "endpoint-dependent"}
    with Lab("/".join([*wanted, "fullcone"]), pubs=2) as lab, NatSwarm(lab) as swarm:
        address = lab.address("pub1")
        swarm.bootstrap.append(swarm.start_in("pub2", options=["--mode", "server"])[0].address)
        with running(lab, "pub1", *SERVER, "-L", address, "-L", address[:-1] + "2", "--db", DATABASE):
            homes = swarm.start_in("a", "b", options=["--stun", f"{address}:3478"])
            for home, mapping in zip(homes, wanted.values()):
                wait_for(mapping, lambda home=home, mapping=mapping: home.json("GET", "/v1/nat")["nat"] == mapping, 5)
            none = swarm.start_in("c", options=["--stun", f"{address}:9"])[0]  # where nobody answers
            check(none.json("GET", "/v1/nat")["nat"] == "unknown", "who told it?")


def a_turn_server_lends_us_an_address():
    with Lab("symmetric", pubs=2) as lab:
        server, peer = lab.address("pub1"), lab.address("pub2")
        options = [option for option in SERVER if option != "--no-auth"] + [
            "--lt-cred-mech", "--user", "ann:secret", "--realm", "example.org", "-L", server, "--db", DATABASE]
        with running(lab, "pub1", *options):
            probe = [os.path.join(os.path.dirname(PROBE), "nat_turn_probe"), f"{server}:3478", "ann"]
            refused = lab.popen("a", *probe, "wrong", f"{peer}:5000", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            check(refused.stdout.readline() == b"failed 401\n", "a wrong password is good enough")
            refused.communicate(timeout=5)
            client = lab.popen("a", *probe, "secret", f"{peer}:5000", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            ready, relayed, mapped = client.stdout.readline().decode().split()
            check(ready == "ready" and relayed.startswith(server) and mapped.startswith(lab.address("a")), f"{relayed}, {mapped}")
            check(client.stdout.readline() == b"bound\n", "no channel")
            host, port = relayed.split(":")
            code = (f"import socket; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(('0.0.0.0', 5000)); s.settimeout(3)\n"
                    f"for i in range(100): s.sendto(b'%d' % i, ({host!r}, {port})); assert s.recv(99) == b'%d' % i\nprint('all')")
            check(output(lab, "pub2", sys.executable, "-c", code) == "all\n", "datagrams do not come back")
            rest = client.communicate(timeout=5)[0].splitlines()  # which ends its input
            check(len(rest) == 101 and rest[-1] == b"gone", f"{rest[-3:]}")


def a_node_that_only_reaches_our_turn_server_does_what_others_do():
    with Lab("udp443/portres/udp443", pubs=3) as lab, NatSwarm(lab) as swarm:
        server = lab.address("pub1")
        options = [option for option in SERVER if option != "--no-auth"] + [
            "--lt-cred-mech", "--user", "ann:secret", "--realm", "example.org", "-L", server, "-p", "443", "--db", DATABASE]
        login = os.path.join(swarm.dir, "login")
        with open(login, "w", encoding="ascii") as file:
            file.write("ann:secret\n")
        wrong = os.path.join(swarm.dir, "wrong")
        with open(wrong, "w", encoding="ascii") as file:
            file.write("ann:guess")
        for host in ("pub2", "pub3"):
            swarm.bootstrap.append(swarm.start_in(host, options=["--mode", "server"])[0].address)
        with running(lab, "pub1", *options, port=443):
            a = swarm.start_in("a", options=["--turn", f"{server}:443", "--turn-login", login])[0]
            b = swarm.start_in("b")[0]
            shut_out = swarm.start_in("c", options=["--turn", f"{server}:443", "--turn-login", wrong])[0]
            wait_for("a way out", lambda: a.json("GET", "/v1/nat")["tunnel"] == f"turn:{server}:443", 20)
            check(b"tunnel       turn:" in a.cli("status").stdout, "status does not tell the way out")
            wait_for("relays", lambda: all(node.json("GET", "/v1/nat")["reachability"] == "relayed" for node in (a, b)), 60)
            for number, (here, there) in enumerate(((a, b), (b, a))):
                path = os.path.join(swarm.dir, f"file{number}")
                with open(path, "wb") as file:
                    file.write(os.urandom(3 << 20))
                link = here.cli("share", path).stdout.decode().strip()
                there.cli("fetch", link, "-o", path + ".got", "--timeout", "30s")
                check(filecmp.cmp(path, path + ".got", shallow=False), f"another file {number}")
                value = os.urandom(500)
                check(there.get(here.put(value)["key"]) == value, f"no value {number}")
            told = shut_out.cli("doctor").stdout
            check(b"turn-login" in told, f"doctor says nothing of a wrong password: {told}")


enter()
if not shutil.which("turnserver") or not shutil.which("turnutils_natdiscovery"):
    print("SKIPPED: no coturn")
    sys.exit(1 if os.environ.get("CI") == "true" else 77)
main(coturns_tools_learn_from_our_server_how_they_are_seen, our_client_learns_from_coturn_how_a_nat_filters,
     a_node_with_one_peer_learns_from_coturn_what_its_nat_does, a_turn_server_lends_us_an_address, a_node_that_only_reaches_our_turn_server_does_what_others_do)
