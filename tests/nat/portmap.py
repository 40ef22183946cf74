"""Port mappings from real routers (miniupnpd) by each protocol, held against upnpc and natpmpc."""
import contextlib
import os
import select
import shutil
import subprocess
import sys
import time

from libnat import Lab, enter
from libswarm import check, main

PROBE = os.path.join(os.environ.get("GN_BUILD_DIR", "build/dev"), "nat_portmap_probe")
PORT = 4747


class Probe:
    """A UDP port in a host of the laboratory that asks for a mapping."""

    def __init__(self, lab, host, listen=f"0.0.0.0:{PORT}"):
        self.process = lab.popen(host, PROBE, listen, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def line(self, seconds=10):
        """The next line in words; [] when none comes."""
        if not select.select([self.process.stdout], [], [], seconds)[0]:
            return []
        text = b""
        while not text.endswith(b"\n"):
            byte = os.read(self.process.stdout.fileno(), 1)
            if not byte:
                break
            text += byte
        return text.decode().split()

    def close(self):
        """How long it took."""
        began = time.monotonic()
        self.process.stdin.close()
        check(self.line() == ["closed"], "it does not close")
        check(self.process.wait(5) == 0, "it ended badly")
        self.process.stdout.close()
        return time.monotonic() - began


@contextlib.contextmanager
def home(kind, **settings):
    with Lab(kind, pubs=1, **settings) as lab:
        probes = []

        def probe(host="a", **options):
            probes.append(Probe(lab, host, **options))
            return probes[-1]
        try:
            yield lab, probe
        finally:
            for one in probes:
                one.process.kill()
                one.process.wait()


def send(lab, address, text):
    """A datagram from a public host that nobody inside has written to."""
    host, port = address.rsplit(":", 1)
    code = f"import socket; socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto({text!r}.encode(), ({host!r}, {port}))"
    subprocess.run(lab.inside("pub1") + [sys.executable, "-c", code], check=True)


def refuse(lab, what):
    """The router of a drops these packets to its port 5351 or 1900."""
    rules = f"table ip refuse {{ chain in {{ type filter hook input priority -300; {what}; }}; }}"
    subprocess.run(lab.inside("ra") + ["nft", rules], check=True)


def mapped(lab, probe, way):
    """Checks the whole life of a mapping; what upnpc says about it in between."""
    news = probe.line()
    outside = f"{lab.address('a')}:{PORT}"
    check(news[:3] == ["mapped", way, outside], f"it says {news}")
    check(0 < int(news[3]) <= 7200, f"for {news[3]} s")
    send(lab, outside, "hello")
    check(probe.line(3) == ["datagram", "hello"], "nothing passes")
    took = probe.close()
    check(took < 2, f"it took {took:.1f} s to end")
    again = probe_socket_is_silent(lab, outside)
    check(again, "the mapping is still there")


def probe_socket_is_silent(lab, outside):
    """Nothing arrives at the port any more."""
    code = (f"import socket; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(('0.0.0.0', {PORT})); s.settimeout(0.5)\n"
            "print('ready', flush=True)\ntry: s.recv(99); print('something')\nexcept OSError: print('nothing')")
    with lab.popen("a", sys.executable, "-c", code, stdout=subprocess.PIPE) as listener:
        listener.stdout.readline()
        send(lab, outside, "late")
        return listener.stdout.readline() == b"nothing\n"


def pcp_maps_the_port_until_the_end():
    with home("pcponly") as (lab, probe):
        mapped(lab, probe(), "pcp")


def a_router_without_pcp_is_asked_by_natpmp():
    with home("pcponly") as (lab, probe):
        refuse(lab, "udp dport 5351 @th,64,8 2 drop")  # the version is the first byte
        mapped(lab, probe(), "nat-pmp")


def a_router_with_upnp_alone_is_asked_so():
    with home("upnp") as (lab, probe):
        refuse(lab, "udp dport 5351 reject")
        one = probe()
        news = one.line()
        check(news == ["mapped", "upnp", f"{lab.address('a')}:{PORT}", "7200"], f"it says {news}")
        if shutil.which("upnpc"):
            told = subprocess.run(lab.inside("a") + ["upnpc", "-l"], capture_output=True, text=True, check=False).stdout
            check(f"UDP  {PORT}->192.168.1.9:{PORT}" in told and "ghostnet" in told, f"upnpc says {told}")
        one.close()
        check(probe_socket_is_silent(lab, f"{lab.address('a')}:{PORT}"), "the mapping is still there")


def upnp_works_behind_a_host_firewall_that_admits_only_responses():
    with home("upnp") as (lab, probe):
        refuse(lab, "udp dport 5351 reject")
        rules = "table ip host { chain in { type filter hook input priority 0; policy drop; ct state established,related accept; }; }"
        subprocess.run(lab.inside("a") + ["nft", rules], check=True)
        news = probe().line()
        check(news[:2] == ["mapped", "upnp"], f"the probe reports {news}")


def two_nodes_of_one_home_get_different_ports():
    for refused in ("", "udp dport 5351 reject"):
        with home("upnp/same") as (lab, probe):
            if refused:
                refuse(lab, refused)
            probes = [probe(host) for host in "ab"]
            news = [one.line() for one in probes]
            check(news[0][0] == news[1][0] == "mapped" and news[0][2] != news[1][2], f"{news}")
            for one, line in zip(probes, news):
                send(lab, line[2], line[2])
                check(one.line(3) == ["datagram", line[2]], "it leads to the other")


def behind_a_carriers_nat_it_says_so():
    with home("upnpcgn") as (_, probe):
        news = probe().line()
        check(news[0] == "carrier", f"it says {news}")


def without_a_service_it_says_so_and_ends_at_once():
    with home("portres") as (_, probe):
        one = probe()
        began = time.monotonic()
        news = one.line()
        check(news[0] == "no-service", f"it says {news}")
        took = time.monotonic() - began
        check(one.close() < 0.5, "it takes long to end")
        other = probe()
        time.sleep(0.3)  # in the middle of the search for UPnP
        check(other.close() < 3.5, "the search holds it up")
        return f"known after {took:.1f} s"


def nothing_leaves_the_machine_from_loopback_or_a_public_address():
    for kind, listen in (("upnp", f"127.0.0.1:{PORT}"), ("none", f"0.0.0.0:{PORT}")):
        with home(kind) as (lab, probe):
            subprocess.run(lab.inside("a") + ["nft", "table ip sent { chain out { type filter hook output priority 0; oifname != lo counter; }; }"],
                           check=True)
            one = probe(listen=listen)
            check(one.line()[0] == "not-needed", "it asks somebody")
            one.close()
            told = subprocess.run(lab.inside("a") + ["nft", "list", "table", "ip", "sent"], capture_output=True, text=True, check=True).stdout
            check("packets 0 " in told, f"{kind}: {told}")


enter()
if not shutil.which("miniupnpd"):
    print("SKIPPED: no miniupnpd")
    sys.exit(1 if os.environ.get("CI") == "true" else 77)
main(pcp_maps_the_port_until_the_end, a_router_without_pcp_is_asked_by_natpmp, a_router_with_upnp_alone_is_asked_so,
     upnp_works_behind_a_host_firewall_that_admits_only_responses,
     two_nodes_of_one_home_get_different_ports, behind_a_carriers_nat_it_says_so, without_a_service_it_says_so_and_ends_at_once,
     nothing_leaves_the_machine_from_loopback_or_a_public_address)
