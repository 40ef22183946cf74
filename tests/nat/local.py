"""Nodes in one LAN find each other without a seed; avahi sees the open ones, nobody those with a key, and loopback stays silent."""
import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

from libnat import PORT, DefaultNode, Lab, NatSwarm, enter
from libsend import Machine
from libswarm import Swarm, check, main, wait_for

# avahi-daemon wants a bus, a user and places in /run: all of them in a mount namespace that ends with it
BROWSE = """
mount -t tmpfs none /run && mkdir /run/dbus /run/avahi-daemon
for file in passwd group; do cp /etc/$file /run/$file; done
echo 'avahi:x:0:0::/:/bin/false' >>/run/passwd
echo 'avahi:x:0:' >>/run/group
for file in passwd group; do mount --bind /run/$file /etc/$file; done
cat >/run/bus.conf <<XML
<!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-Bus Bus Configuration 1.0//EN" "http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default">
<allow user="*"/><allow own="*"/><allow send_type="method_call"/><allow send_destination="*"/><allow receive_sender="*"/>
</policy></busconfig>
XML
dbus-daemon --config-file=/run/bus.conf --nofork --nopidfile & bus=$!
until [ -S /run/dbus/system_bus_socket ]; do sleep 0.02; done
printf '[server]\\nuse-ipv6=no\\n' >/run/avahi.conf
avahi-daemon --no-drop-root --no-chroot --no-rlimits -f /run/avahi.conf >/run/avahi.log 2>&1 & avahi=$!
for _ in $(seq 50); do avahi-browse -at >/dev/null 2>&1 && break; sleep 0.1; done
avahi-browse -atp; echo ==; avahi-browse -rtp _ghostnet._udp
kill $avahi $bus; wait
"""
HEAR = """
import socket, struct, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
s.bind(('224.0.0.251', 5353))
s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton('224.0.0.251') + socket.inet_aton(sys.argv[1]))
print('ready', flush=True)
for _ in range(9):
    print(s.recv(9000).hex(), flush=True)
"""


@contextlib.contextmanager
def lan(hosts, router="portres"):
    """So many hosts of one home. There is a router, but nobody else in the world."""
    with Lab("/".join([router] + ["same"] * (hosts - 1)), pubs=0) as lab, NatSwarm(lab) as swarm:
        yield lab, swarm


def found(node, others):
    """Waits until a node has found all others in its LAN."""
    def all_found():
        ids = set(re.findall(r"local\.found id=(\w+)", open(node.dir + ".log", errors="replace").read()))
        return {other.id for other in others} <= ids
    wait_for("the neighbours", all_found, 15)


def fetches(swarm, one, other):
    """The first shares a file, the second gets it by nothing but its name."""
    source, target = os.path.join(swarm.dir, "source"), os.path.join(swarm.dir, "target")
    with open(source, "wb") as file:
        file.write(os.urandom(3 << 20))
    done = one.cli("share", source)
    check(done.returncode == 0, f"share: {done.stderr}")
    link = re.sub(r"&(peer|at)=[^&\s]*", "", done.stdout.decode().strip())
    check("peer=" not in link, link)
    done = other.cli("fetch", link, "-o", target, timeout=40)
    check(done.returncode == 0, f"fetch {link}: {done.stderr}")
    check(open(source, "rb").read() == open(target, "rb").read(), "it is another file")


def two_nodes_without_a_seed_find_each_other_and_fetch_a_file():
    with lan(2) as (_, swarm):
        a, b = swarm.start_in("a", "b")
        found(a, [b])
        found(b, [a])
        fetches(swarm, a, b)
        a.stop()
        b.stop()


def they_do_over_ipv6_too():
    with lan(2) as (lab, swarm):
        for number, host in enumerate("ab", 1):
            subprocess.run(lab.inside(host) + ["ip", "addr", "add", f"fd00:9::{number}/64", "dev", "eth0", "nodad"], check=True)
        a, b = swarm.start_in("a", "b", options=["--listen", f"[::]:{PORT}"])
        found(a, [b])
        found(b, [a])
        fetches(swarm, b, a)


def who_comes_into_the_network_later_is_found():
    with lan(2) as (lab, swarm):
        subprocess.run(lab.inside("b") + ["ip", "link", "set", "eth0", "down"], check=True)
        a, b = swarm.start_in("a", "b")
        subprocess.run(lab.inside("b") + ["ip", "link", "set", "eth0", "up"], check=True)
        found(a, [b])
        found(b, [a])


def avahi_sees_them():
    missing = [tool for tool in ("avahi-daemon", "avahi-browse", "dbus-daemon") if not shutil.which(tool)]
    if missing:
        check(os.environ.get("CI") != "true", f"{missing} not found")
        return f"SKIPPED: {', '.join(missing)} not found (./dev test --all unpacks them)"
    with lan(3) as (lab, swarm):
        a, b = swarm.start_in("a", "b")
        told = subprocess.run(lab.inside("c") + ["unshare", "-m", "bash", "-c", BROWSE], capture_output=True, text=True, timeout=60, check=False)
        services, resolved = told.stdout.split("==\n")
        check(services.count("_ghostnet._udp") == 2, f"of all services: {services}{told.stderr}")
        for node, address in ((a, "192.168.1.9"), (b, "192.168.1.18")):
            line = [line for line in resolved.splitlines() if line.startswith("=") and node.id in line]
            check(line and f";{address};{PORT};" in line[0], f"{address} is not in {resolved}")
        return None


def a_network_with_a_key_is_found_by_members_and_tells_others_nothing():
    with lan(4) as (lab, swarm):
        key, other_key = (os.path.join(swarm.dir, name) for name in ("key", "other"))
        for path in (key, other_key):
            with open(path, "w", encoding="ascii", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
                file.write(os.urandom(32).hex())
        listener = lab.popen("d", sys.executable, "-c", HEAR, "192.168.1.36", stdout=subprocess.PIPE)
        check(listener.stdout.readline() == b"ready\n", "nobody listens")
        a, b = swarm.start_in("a", "b", options=["--network-key", key])
        stranger = swarm.start_in("c", options=["--network-key", other_key])[0]
        found(a, [b])
        found(b, [a])
        check("local.found" not in open(stranger.dir + ".log").read(), "the stranger found somebody")
        heard = [bytes.fromhex(line.decode()) for line in listener.communicate(timeout=20)[0].split()]
        addresses = [bytes([192, 168, 1, last]) for last in (9, 18, 27)]
        for packet in heard:
            for word in (b"ghost", b"id=", PORT.to_bytes(2, "big"), *addresses, *(node.id[:16].encode() for node in (a, b, stranger))):
                check(word not in packet.lower(), f"{word} in {packet}")


def two_nodes_of_one_machine_find_each_other():
    with lan(1) as (lab, swarm):
        node = swarm.start_in("a")[0]
        other = DefaultNode(swarm, 1, lab, "a", ["--listen", "0.0.0.0:0"]).start().wait_ready()
        wait_for("the other", lambda: f"local.found id={other.id}" in open(node.dir + ".log", errors="replace").read(), 15)
        other.stop()


def silent(*options):
    """Runs a node for 3 s behind a router that speaks all protocols of port mappings. Nothing may leave its host."""
    with lan(1, "upnp") as (lab, swarm):
        subprocess.run(lab.inside("a") + ["sysctl", "-qw", "net.ipv6.conf.eth0.disable_ipv6=1"], check=True)
        rules = "table inet sent { chain out { type filter hook output priority 0; oifname != lo counter; }; }"
        subprocess.run(lab.inside("a") + ["nft", rules], check=True)
        node = DefaultNode(swarm, 0, lab, "a", options).start().wait_ready()
        time.sleep(3)
        node.stop()
        told = subprocess.run(lab.inside("a") + ["nft", "list", "table", "inet", "sent"], capture_output=True, text=True, check=True).stdout
        check("packets 0 " in told, told)


def nothing_leaves_the_machine_from_a_node_on_loopback():
    silent("--listen", "127.0.0.1:0")


def nor_from_one_that_may_not_ask():
    silent("--listen", f"0.0.0.0:{PORT}", "--no-mdns", "--no-portmap")


def nor_from_one_of_a_hidden_network():
    with tempfile.NamedTemporaryFile("w", prefix="key") as key:
        key.write(os.urandom(32).hex())
        key.flush()
        silent("--listen", f"0.0.0.0:{PORT}", "--network-key", key.name, "--network-hidden", "yes", "--no-portmap")


def a_link_for_browsers_is_encrypted_except_on_loopback_or_on_request():
    with Lab("portres/same", pubs=1) as lab, Swarm() as swarm, Machine(swarm, "alice", None, lab.inside("a")) as alice:
        (alice.home / "note").write_text("note")
        for command in (("send", "note"), ("receive", "--yes")):
            for options, scheme in (((), "https"), (("--listen", "0.0.0.0:0"), "https"), (("--tls",), "https"), (("--plain",), "http"),
                                    (("--listen", "127.0.0.1:0"), "http")):
                _, url = alice.host(*command, "--web", *options)
                page = subprocess.run([*lab.inside("a"), "curl", "-fsSk", "--noproxy", "*", url], capture_output=True, text=True, check=True)
                check(url.startswith(scheme + "://") and "Continue" in page.stdout, f"{command} {options}: {url}")


if __name__ == "__main__":
    enter()
    main(two_nodes_without_a_seed_find_each_other_and_fetch_a_file, they_do_over_ipv6_too, who_comes_into_the_network_later_is_found,
         two_nodes_of_one_machine_find_each_other, avahi_sees_them, a_network_with_a_key_is_found_by_members_and_tells_others_nothing,
         nothing_leaves_the_machine_from_a_node_on_loopback, nor_from_one_that_may_not_ask, nor_from_one_of_a_hidden_network,
         a_link_for_browsers_is_encrypted_except_on_loopback_or_on_request)
