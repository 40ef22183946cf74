"""Nodes cope with their surroundings: VPNs, unusual UPnP routers, blocked UDP, web proxies and crowded or minimal LANs."""
import concurrent.futures
import os
import select
import shutil
import subprocess
import sys

from libnat import HERE, PORT, HomeNode, Lab, NatSwarm, enter
from libswarm import check, main, wait_for
from mapping import log_of, mapped_ports

FAKES = [sys.executable, str(HERE / "lab" / "fakes.py")]


def shell(lab, host, script):
    done = subprocess.run(lab.inside(host) + ["sh", "-ec", script], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"{script}: {done.stderr}")


def start_fake(lab, host, *args):
    """The laboratory ends the process when it is taken down."""
    fake = lab.popen(host, *FAKES, *args, stdout=subprocess.PIPE, text=True)
    check(fake.stdout.readline() == "ready\n", f"{args[0]} does not start")
    return fake


def reaches(node, address):
    return node.cli("ping", address, "--timeout", "2s").returncode == 0


def a_vpn_that_starts_later_ends_the_mapping_at_the_home_router():
    if not shutil.which("miniupnpd"):
        return "SKIPPED: no miniupnpd"
    with Lab("upnp", pubs=0) as lab, NatSwarm(lab) as swarm:
        shell(lab, "a", "ip link add wg0 type veth peer name far; ip addr add 10.64.0.2/24 dev wg0; ip link set wg0 up; ip link set far up;"
                        "ip route add default dev wg0 table 51820")
        home = swarm.start_in("a")[0]
        wait_for("the mapping", lambda: mapped_ports(lab, "ra") == {PORT}, 20)
        shell(lab, "a", "ip rule add not fwmark 51820 table 51820; ip rule add table main suppress_prefixlength 0")
        wait_for("the removal of the mapping", lambda: not mapped_ports(lab, "ra"), 20)
        check(lab.address("a") not in home.cli("status").stdout.decode(), "status still shows the home address")
        return None


def a_new_local_address_is_mapped_by_pcp_and_no_socket_leaks():
    if not shutil.which("miniupnpd"):
        return "SKIPPED: no miniupnpd"
    with Lab("pcponly", pubs=0) as lab, NatSwarm(lab, ["--no-mdns"]) as swarm:
        home = swarm.start_in("a")[0]
        wait_for("the mapping", lambda: "by=pcp" in log_of(home), 20)

        def sockets():
            return len(subprocess.check_output(lab.inside("a") + ["ss", "-Hua"]).splitlines())
        for number in range(1, 5):  # without a gateway
            shell(lab, "a", f"ip -4 addr flush dev eth0; ip addr add 192.168.1.{70 + number}/24 dev eth0")
            wait_for("the change", lambda: log_of(home).count("net.changed") >= number, 20)
        wait_for("the node's and PCP's sockets alone", lambda: sockets() <= 2, 20)
        shell(lab, "a", "ip route add default via 192.168.1.1")
        wait_for("the new mapping", lambda: log_of(home).count("by=pcp") == 2, 20)
        return None


def upnp_follows_a_router_to_other_paths_and_accepts_a_permanent_lease():
    with Lab("portres", pubs=0) as lab, NatSwarm(lab, ["--no-mdns"]) as swarm:
        router = start_fake(lab, "ra", "upnp", "/first")
        home = swarm.start_in("a")[0]
        wait_for("the mapping", lambda: "by=upnp" in log_of(home), 20)
        router.kill()
        check(router.communicate()[0] == "mapped\n", "the first router has no mapping")
        router = start_fake(lab, "ra", "upnp", "/second")
        shell(lab, "a", "ip addr add 192.168.1.200/24 dev eth0")
        wait_for("the new mapping", lambda: select.select([router.stdout], [], [], 0)[0], 30)
        check(router.stdout.readline() == "mapped\n", "the second router has no mapping")


def a_slow_natpmp_router_grants_a_mapping() -> None:
    with Lab("portres", pubs=0) as lab, NatSwarm(lab, ["--no-mdns"]) as swarm:
        start_fake(lab, "ra", "natpmp")
        home = swarm.start_in("a")[0]
        wait_for("the mapping", lambda: "by=nat-pmp" in log_of(home), 20)


def blocked_udp_is_noticed_beside_a_neighbour_who_stays_reachable():
    with Lab("noudp/same", pubs=1) as lab, NatSwarm(lab, ["--no-portmap"]) as swarm:
        neighbour = swarm.start_in("b")[0]
        swarm.start_public(1)
        home = swarm.start_in("a")[0]
        nearby = f"{neighbour.id}@192.168.1.18:{PORT}"
        wait_for("the public node", lambda: reaches(home, nearby) and reaches(home, swarm.bootstrap[0]), 30)
        check(reaches(home, nearby), "the tunnel hides the neighbour")


def a_hidden_exit_is_reached_through_a_web_proxy_beside_idle_connections():
    with Lab("noudp", pubs=2) as lab, NatSwarm(lab) as swarm:
        key = os.path.join(swarm.dir, "key")
        with open(os.open(key, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as f:
            f.write(os.urandom(32).hex())
        swarm.options += ["--no-portmap", "--network", "team", "--network-key", key, "--network-hidden", "yes"]
        swarm.start_public(1)
        start_fake(lab, "pub2", "idle", lab.address("pub1"))
        start_fake(lab, "ra", "proxy")
        shell(lab, "ra", "nft 'table ip closed { chain through { type filter hook forward priority -10; policy drop; }; }'")
        home = HomeNode(swarm, 9, lab, "a", swarm.options + ["--bootstrap", swarm.bootstrap[0]])
        home.env = {**os.environ, "https_proxy": "http://192.168.1.1:3128", "no_proxy": "localhost"}
        home.start().wait_ready(30)
        wait_for("the public node", lambda: reaches(home, swarm.bootstrap[0]), 30)


def a_neighbour_is_found_behind_forty_container_bridges():
    with Lab("portres/same", pubs=0) as lab, NatSwarm(lab, ["--no-portmap"]) as swarm:
        bridges = "".join(f"link add br-{i} type veth peer name end{i}\nlink set end{i} up\nlink set br-{i} up\naddr add 10.{i}.0.1/16 dev br-{i}\n"
                          for i in range(40))
        shell(lab, "a", f"ip link del eth0; echo '{bridges}' | ip -batch -")
        shell(lab, "ra", f"ip link add l-a type veth peer name eth0 netns {lab.id}-a; ip link set l-a master lan up")
        shell(lab, "a", "ip addr add 192.168.1.9/24 dev eth0; ip link set eth0 up")
        a, b = swarm.start_in("a", "b")
        wait_for("the neighbour", lambda: f"local.found id={b.id}" in log_of(a), 20)


def nodes_with_only_link_local_addresses_exchange_a_file():
    with Lab("portres/same", pubs=0) as lab, NatSwarm(lab, ["--listen", f"[::]:{PORT}"]) as swarm:
        shell(lab, "a", "ip -4 addr flush dev eth0")
        shell(lab, "b", "ip -4 addr flush dev eth0; ip link add other type veth peer name end; ip link set other up; ip link set end up")
        a, b = swarm.start_in("a", "b")
        wait_for("the neighbours", lambda: f"local.found id={b.id}" in log_of(a) and f"local.found id={a.id}" in log_of(b), 20)
        source, target, content = os.path.join(swarm.dir, "source"), os.path.join(swarm.dir, "target"), os.urandom(300000)
        with open(source, "wb") as f:
            f.write(content)
        done = b.cli("fetch", a.json("POST", "/v1/files", {"path": source})["link"], "-o", target, "--timeout", "30s")
        check(done.returncode == 0, f"fetch: {done.stderr}")
        with open(target, "rb") as f:
            check(f.read() == content, "the copy differs")


def a_single_stun_server_is_reported_as_too_few():
    with Lab("portres", pubs=1) as lab, NatSwarm(lab, ["--no-portmap"]) as swarm:
        swarm.start_public(1)
        home = swarm.start_in("a", options=["--stun", f"{lab.address('pub1')}:{PORT}"])[0]
        wait_for("the warning", lambda: "second STUN server" in log_of(home), 20)
        check(b"second STUN server" in home.cli("doctor").stdout, "doctor does not mention it")


def concurrently(*tests):
    """The tests mostly wait, so they run in separate laboratories at the same time."""
    pool = concurrent.futures.ThreadPoolExecutor(4)
    for test in tests:
        if sys.argv[1:] and test.__name__ not in sys.argv[1:]:
            continue

        def result(future=pool.submit(test)):
            return future.result()
        result.__name__ = test.__name__
        yield result


enter()
main(*concurrently(upnp_follows_a_router_to_other_paths_and_accepts_a_permanent_lease,
                   a_single_stun_server_is_reported_as_too_few,
                   a_new_local_address_is_mapped_by_pcp_and_no_socket_leaks,
                   a_slow_natpmp_router_grants_a_mapping,
                   blocked_udp_is_noticed_beside_a_neighbour_who_stays_reachable,
                   a_hidden_exit_is_reached_through_a_web_proxy_beside_idle_connections,
                   a_vpn_that_starts_later_ends_the_mapping_at_the_home_router,
                   a_neighbour_is_found_behind_forty_container_bridges,
                   nodes_with_only_link_local_addresses_exchange_a_file))
