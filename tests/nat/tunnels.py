"""A node leaves a tunnel that forwards nothing, distrusts its exit, and gets a fair share of a full exit."""
import base64
import contextlib
import ctypes
import hashlib
import os
import re
import socket
import ssl
import subprocess
import sys

from libnat import HERE, Lab, NatSwarm, enter
from libswarm import Node, Swarm, check, main, wait_for
from libws import BINARY, CLOSE, GUID, PING, PONG, Closed, WebSocket

sys.path.insert(0, str(HERE / "lab"))
from incidents import shell, wait_for_path  # noqa: E402 - the path comes first

CLONE_NEWNET = 0x40000000
SECRET = b"0123456789abcdef" * 4
PUBLIC = "81.62.45.9"
PROTOCOL = {"Sec-WebSocket-Protocol": "ghostnet-datagrams"}


def a_node_keeps_its_only_exit_but_leaves_it_for_one_that_forwards():
    with Lab("noudp", pubs=2) as lab, NatSwarm(lab) as swarm:
        used_up = swarm.start_recipe("pub1", options=["--relay-month", "1KB"])
        swarm.bootstrap.append(f"{lab.address('pub2')}:4747")
        working = swarm.start_in("pub2", options=["--mode", "server", "--relay-listen", "0.0.0.0:443"])[0]
        shell(lab, "pub2", "nft 'table ip closed { chain in { type filter hook input priority 0; tcp dport 443 counter reject with tcp reset; }; }'")
        office = swarm.start_in("a")[0]

        def attempts():
            rules = subprocess.run([*lab.inside("pub2"), "nft", "list", "table", "ip", "closed"], capture_output=True, text=True, check=True)
            return int(re.search(r"packets (\d+)", rules.stdout)[1])

        first = wait_for("a tunnel", lambda: office.json("GET", "/v1/nat")["tunnel"], 30)
        wait_for("the first attempt at the other exit", attempts)
        before = attempts()
        wait_for("a search for another exit", lambda: attempts() > before, 60)
        check(office.json("GET", "/v1/nat")["tunnel"] == first and "reach.tunnel.lost" not in office.tail(), "the only exit was given up")
        shell(lab, "pub2", "nft delete table ip closed")
        wait_for_path(office, working)
        check(lab.address(used_up.host) not in office.json("GET", "/v1/nat")["tunnel"], "the node has returned to the first exit")


def enter_empty_network():
    """Moves this process to a network that leads nowhere, and in which this machine has a public address."""
    check(ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0, "cannot create a network namespace")
    subprocess.run(["sh", "-ec", f"""ip link set lo up; ip link add near type veth peer name far; ip link set far up
        ip addr add {PUBLIC}/24 dev near; ip link set near up; ip route add default dev near"""], check=True)


def udp_socket():
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind(("127.0.0.1", 0))
    sock.settimeout(20)
    return sock


def record_query(swarm):
    """Returns the first query of a node of the swarm's network."""
    with udp_socket() as sock:
        node = Node(swarm, "recorded", [*swarm.options, "--bootstrap", "127.0.0.1:%d" % sock.getsockname()[1]]).start()
        query = sock.recv(2048)
        node.kill()
    return query


def datagram(ip, port, data):
    return b"\6" + socket.inet_aton(ip) + port.to_bytes(2, "big") + data


def is_open(ws):
    """Returns after the exit has handled all earlier messages."""
    with contextlib.suppress(Closed, OSError):
        ws.send_frame(PING)
        while (opcode := ws.recv_frame()[0]) not in (PONG, CLOSE):
            pass
        return opcode == PONG
    return False


class Exit:
    def __init__(self, swarm):
        self.query = datagram("127.0.0.1", 9, record_query(swarm))  # An exit forwards nothing to a private address.
        self.has_key = bool(swarm.options)
        Node(swarm, 0, [*swarm.options, "--relay", "on", "--relay-listen", "127.0.0.1:443"]).start().wait_ready()
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    def connect(self, subnet):
        sock = socket.create_connection(("127.0.0.1", 443), 20, (f"127.1.{subnet}.1", 0))
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return WebSocket(443, fields=PROTOCOL, sock=self.tls.wrap_socket(sock))

    def open(self, subnet, proves_key=False):
        ws = self.connect(subnet)
        ws.send(self.query)
        challenge = ws.recv() if self.has_key else b""
        if proves_key:
            key = hashlib.blake2b(SECRET, digest_size=32).digest()
            net_id = hashlib.blake2b(b"ghostnet", digest_size=16, key=key).digest()
            ws.send(b"\0" + hashlib.blake2b(b"ghostnet tunnel" + challenge, digest_size=32, key=net_id).digest())
        check(is_open(ws), f"the subnet {subnet} has got no tunnel")
        return ws

    def refuses(self, subnet):
        try:
            self.connect(subnet)
        except AssertionError as response:
            return " 503 " in str(response)
        return False


def keyed_swarm():
    swarm = Swarm()
    key = os.path.join(swarm.dir, "team.key")
    with open(os.open(key, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
        file.write(SECRET)
    swarm.options += ["--network-key", key]
    return swarm


def closed(tunnels):
    return [number for number, ws in enumerate(tunnels) if not is_open(ws)]


def the_largest_subnet_of_a_full_exit_loses_a_tunnel_only_to_a_member():
    enter_empty_network()
    with Swarm() as swarm:
        server = Exit(swarm)
        tunnels = [server.open(number // 16) for number in range(256)]
        outsiders = [server.connect(100 + number // 16) for number in range(80)]
        check(closed(tunnels) == [] and closed(outsiders) == list(range(16)), "a client without a query has displaced a tunnel")
        tunnels.append(server.open(16))
        check(closed(tunnels) == [255], f"closed: {closed(tunnels)}")
        check(server.refuses(15), "two subnets take a tunnel from each other in turn")


def tunnels_without_the_keys_proof_yield_to_a_large_office():
    enter_empty_network()
    with keyed_swarm() as swarm:
        server = Exit(swarm)
        unproved = [server.open(number) for number in range(256)]
        office = [server.open(0, proves_key=True) for _ in range(128)]
        check(closed(unproved) == list(range(128)) and closed(office) == [], f"closed: {closed(unproved)}, {closed(office)}")
        check(server.refuses(0), "the office has more than its share")
        late = server.open(1)  # A client of 0.4.0 never sends the proof.
        check(closed(office) == [] and is_open(late), "a tunnel without the proof has displaced the office")


class MockExit(WebSocket):
    """The server's end of one tunnel."""

    def __init__(self, listener, tls):
        self.sock, self.got = tls.wrap_socket(listener.accept()[0], server_side=True), b""
        self.sock.settimeout(20)
        while b"\r\n\r\n" not in self.got:
            self.read()
        key = re.search(rb"(?i)sec-websocket-key: *(\S+)", self.got)[1]
        self.sock.sendall(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                          b"Sec-WebSocket-Protocol: ghostnet-datagrams\r\nSec-WebSocket-Accept: "
                          + base64.b64encode(hashlib.sha1(key + GUID).digest()) + b"\r\n\r\n")
        self.got = b""

    def recv_masked(self):
        length = self.take(2)[1] & 127
        length = int.from_bytes(self.take(2), "big") if length == 126 else length
        mask = self.take(4)
        return bytes(byte ^ mask[i % 4] for i, byte in enumerate(self.take(length)))


def an_exit_cannot_pose_as_a_lan_neighbour():
    enter_empty_network()
    with Swarm() as swarm, udp_socket() as neighbour, socket.create_server((PUBLIC, 443)) as listener:
        query = record_query(swarm)
        issuer = Node(swarm, 0, ["--relay", "on", "--relay-listen", "127.0.0.1:0"]).start().wait_ready()
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{issuer.dir}/relay.crt", f"{issuer.dir}/relay.key")
        Node(swarm, 1, ["--listen", "0.0.0.0:0", "--no-mdns", "--no-portmap", "--mode", "server", "--bootstrap", f"{PUBLIC}:4747"]).start()
        listener.settimeout(30)
        tunnel = MockExit(listener, tls)
        for source in neighbour.getsockname(), (PUBLIC, 5000):
            tunnel.send_frame(BINARY, datagram(*source, query), mask=False)
        wait_for("the response to the public address", lambda: tunnel.recv_masked().startswith(datagram(PUBLIC, 5000, b"")), 20)
        neighbour.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            check(not neighbour.recv(2048), "the node has responded to the private address")


enter()
main(a_node_keeps_its_only_exit_but_leaves_it_for_one_that_forwards, the_largest_subnet_of_a_full_exit_loses_a_tunnel_only_to_a_member,
     tunnels_without_the_keys_proof_yield_to_a_large_office, an_exit_cannot_pose_as_a_lan_neighbour)
