#!/usr/bin/env python3
"""mainline.py - homes that meet through a private Mainline DHT of libtorrent and aria2 nodes: ./dev nat mainline

Without a NAME, all checks run, which takes about 20 minutes."""
import argparse
import base64
import concurrent.futures
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from libnat import DefaultNode, enter  # noqa: E402 - the path comes first
from libmainline import add_ipv6, ip  # noqa: E402
from libmeeting import Homes, fetch, mainline_of, output, wait_until_published  # noqa: E402
from libdays import movable_clock  # noqa: E402
from libswarm import Failure, check, main, wait_for  # noqa: E402
from meeting import TESTS, is_mainline, start_node  # noqa: E402

VARYING = {"adm", "symmetric", "symseq", "cgnat"}
ON = ("--mainline", "on")
parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("names", nargs="*", metavar="NAME", help="the checks to run")
parser.add_argument("--pairs", help="router pairs such as portres/cgnat,fw/fw (default: all pairs that have UDP)")
parser.add_argument("--rounds", type=int, default=20, help="transfers for the median time to the first byte")
parser.add_argument("--idle", type=int, default=600, metavar="SECONDS", help="duration of the measurement of idle traffic")
parser.add_argument("-j", type=int, default=4, help="number of router pairs that run concurrently")
options = parser.parse_args()


def golden_pairs():
    """Returns {pair: True if hole punching without a port search connects it}, for the pairs that have UDP."""
    rows = [line.split() for line in pathlib.Path(__file__).with_name("golden-matrix.txt").read_text().splitlines() if line[:1] != "#"]
    pairs = {f"{a}/{b}": path == "direct" for a, b, path, *_ in rows if "noudp" not in (a, b)}
    return {pair: pairs.get(pair, pairs.get("/".join(pair.split("/")[::-1]))) for pair in options.pairs.split(",")} if options.pairs else pairs


def for_all(pairs, run):
    def attempt(pair):
        try:
            result = run(pair)
        except (Failure, subprocess.SubprocessError) as error:
            result = f"FAILED: {error}"
        print(f"     {pair:22} {result}", flush=True)
        return result
    with concurrent.futures.ThreadPoolExecutor(options.j) as pool:
        failed = [pair for pair, result in zip(pairs, pool.map(attempt, pairs)) if result.startswith("FAILED")]
    check(not failed, f"failed: {' '.join(failed)}")
    return f"{len(pairs)} pairs"


def every_pair_that_can_be_punched_transfers_a_file():
    pairs = golden_pairs()

    def run(pair):
        types = pair.split("/")
        with Homes(pair, nodes=24, aria2=2) as homes:
            if set(types) <= VARYING:
                alice, bob = homes.machine("a"), homes.machine("b")
                _, code = alice.host("send", "--internet", "--text", "hello")
                began = time.monotonic()
                bob.run("receive", code, "--yes", code=1, text="both routers use a different port")
                return f"impossible, as reported after {time.monotonic() - began:.1f} s"
            return f"{homes.send()[1]:.1f} s"
    return for_all(list(pairs), run)


def add_second_uplink(homes: Homes, used: str = "", other: str = "") -> None:
    """Home a reaches home b and a third of the DHT through a new uplink. The arguments are the NAT flags of both uplinks."""
    first, second = homes.lab.address("a"), "62.3.45.77"
    ip(homes.lab, "ra", f"addr add {second}/32 dev wan")
    ip(homes.lab, "inet", f"route add {second} via {first}")
    destinations = ", ".join([homes.lab.address("b"), *(both[0] for both in homes.dht.addresses[::3])])
    rules = ("add table ip two; add chain ip two post { type nat hook postrouting priority 50; }; "
             f"add rule ip two post oifname wan ip daddr {{ {destinations} }} snat to {second} {used}; "
             f"add rule ip two post oifname wan snat to {first} {other}")
    check(homes.lab.popen("ra", "nft", rules).wait() == 0, "nft has rejected the rules")


def a_home_with_two_uplinks_connects_through_either_of_them() -> str:
    """Each case names the kind of the uplink that leads to the peer, the kind of the other uplink, and the peer's router."""
    def run(case: str) -> str:
        *kinds, peer = case.split()
        with Homes(f"portres/{peer}", nodes=32) as homes:
            add_second_uplink(homes, *("fully-random" if kind == "varying" else "" for kind in kinds))
            return " and ".join(f"{homes.send(source, target, pause=5)[1]:.1f} s" for source, target in ("ab", "ba"))
    return for_all(["varying stable portres", "stable varying portres", "varying varying portres", "stable varying symmetric"], run)


def lookups_pass_through_aria2_nodes() -> str:
    with Homes("portres/portres/portres", nodes=16, aria2=12) as homes:
        packets = homes.capture("a")
        homes.dht.options = [word for address in homes.dht.aria2[:3] for word in ("--mainline-bootstrap", f"{address}:6881")]
        host, *callers = [homes.node(name, *ON) for name in "abc"]
        wait_until_published(host, *callers)
        for caller in callers:
            fetch(homes, host, caller, caller.host)
        homes.send()
        responders = {".".join(map(str, packet[12:16])) for packet in packets() if packet.endswith(b"1:y1:re")} & set(homes.dht.aria2)
        check(len(responders) > 3, f"expected responses from more aria2 nodes than the bootstrap hosts, got {responders}")
        return f"{len(responders)} aria2 nodes responded"


def a_volunteer_connects_homes_without_a_common_ip_version() -> str:
    def run(case: str) -> str:
        with Homes("portres/portres", pubs=1, nodes=24, ipv6=True) as homes:
            # A libtorrent node has one store for both IP versions. Among millions of nodes, none is near a key in both.
            ip(homes.lab, "inet", *(f"route replace blackhole {both[number % 2]}" for number, both in enumerate(homes.dht.addresses)))
            ipv6_host = "a" if "IPv6 sender" in case else "b"
            for host in ipv6_host, "pub1":
                add_ipv6(homes.lab, host)
            ip(homes.lab, ipv6_host, "addr flush dev eth0 to 0.0.0.0/0")
            volunteer = homes.node("pub1", "--public", "volunteer", kind=DefaultNode)
            wait_for("the announcement", lambda: mainline_of(volunteer)["announced"], 40)
            alice, bob = homes.machine("a"), homes.machine("b")
            sender, code = alice.host("send", "--internet", "--text", "hello")
            time.sleep(10)  # The user passes the code on.
            check(not volunteer.json("GET", "/v1/node")["connections"], "the volunteer sees a waiting sender")
            began = time.monotonic()
            check(bob.run("receive", code, "--yes").strip() == "hello", "the text differs")
            alice.ends(sender)
            return f"{time.monotonic() - began:.1f} s"
    return for_all(["IPv6 receiver", "IPv6 sender"], run)


def a_sender_seeks_a_relay_only_while_its_receiver_waits() -> str:
    with Homes("portres/portres", pubs=1, nodes=24) as homes:
        volunteer = homes.node("pub1", "--public", "volunteer")
        wait_for("the announcement", lambda: mainline_of(volunteer)["announced"], 40)
        alice, bob, relay = homes.machine("a"), homes.machine("b"), homes.lab.address("pub1")
        homes.lab.popen("rb", "nft", "add table ip block; add chain ip block f { type filter hook forward priority -10; }; "
                        f"add rule ip block f ip saddr {relay} accept; add rule ip block f ip daddr {relay} accept; "
                        "add rule ip block f udp sport 6881 accept; add rule ip block f udp dport != 6881 drop").wait()
        homes.lab.popen("ra", "nft", "add table ip portal; add chain ip portal f { type filter hook forward priority -10; policy drop; }").wait()
        sender, code = alice.host("send", "--internet", "--text", "hello")
        time.sleep(35)  # The sender starts behind a captive portal.
        homes.lab.popen("ra", "nft", "delete table ip portal").wait()
        time.sleep(25)  # The user passes the code on.
        bob.run("receive", code, "--yes", "--timeout", "5s", code=5)
        time.sleep(20)
        check(not volunteer.json("GET", "/v1/node")["connections"], "the volunteer sees a sender whose receiver has quit")
        began = time.monotonic()
        check(bob.run("receive", code, "--yes").strip() == "hello", "the text differs")
        alice.ends(sender, text="the code can be used")
        return f"{time.monotonic() - began:.1f} s"


def a_volunteer_never_sees_a_sender_that_was_offline() -> None:
    with Homes("portres/portres", pubs=1, nodes=24) as homes:
        volunteer = homes.node("pub1", "--public", "volunteer")
        wait_for("the announcement", lambda: mainline_of(volunteer)["announced"], 40)
        alice, bob, packets = homes.machine("a"), homes.machine("b"), homes.capture("pub1")
        homes.lab.popen("ra", "nft", "add table ip portal; add chain ip portal f { type filter hook forward priority -10; policy drop; }").wait()
        (alice.home / "file").write_text("hello")
        sender, code = alice.host("send", "--internet", "file")
        terminal, keyboard = (homes.stack.enter_context(open(fd, "wb", buffering=0)) for fd in os.openpty())
        receiver = bob.start("receive", code, stdin=keyboard)
        time.sleep(40)
        homes.lab.popen("ra", "nft", "delete table ip portal").wait()
        time.sleep(40)  # The two sides meet, and stay connected while the user reads the question.
        terminal.write(b"y\n")
        bob.ends(receiver)
        check((bob.home / "file").read_text() == "hello", "the copy differs")
        alice.ends(sender)
        seen = {".".join(map(str, packet[at:at + 4])) for packet in packets() for at in (12, 16) if packet[9] == 17 and not is_mainline(packet)}
        check(homes.lab.address("b") in seen and homes.lab.address("a") not in seen, f"expected only the receiver, got {seen}")


def a_neighbour_does_not_introduce_a_sender_to_volunteers() -> None:
    with Homes("portres/portres", pubs=1, nodes=16) as homes:
        volunteer = homes.node("pub1", "--public", "volunteer")
        wait_for("the announcement", lambda: mainline_of(volunteer)["announced"], 40)
        neighbour = homes.machine("a", "public = join\n")
        start_node(neighbour)
        wait_for("the neighbour's relay", lambda: volunteer.json("GET", "/v1/node")["connections"], 60)
        senders = [(machine, *machine.host("send", "--internet", "--text", "hello")) for machine in (neighbour, homes.machine("a"))]
        time.sleep(20)
        check(volunteer.json("GET", "/v1/node")["connections"] == 1, "the volunteer sees a waiting sender")
        far, near = homes.machine("b"), homes.machine("a")
        for receiver, (machine, sender, code) in zip((far, near), senders):
            check(receiver.run("receive", code, "--yes").strip() == "hello", "the text differs")
            machine.ends(sender)
            homes.lab.popen("ra", "ip", "link", "set", "wan", "down").wait()  # The second code must work through mDNS.


def a_finished_send_does_not_make_a_put_succeed() -> None:
    with Homes("portres/portres", nodes=16) as homes:
        alice = homes.machine("a", "mainline = on\n")
        start_node(alice)
        homes.send(pause=5)
        alice.run("put", "hello", code=1, text="only on this node")
        alice.run("kv", "put", "x", "1", "--space", "own", code=1, text="only on this node")


def an_unpublished_code_expires_with_exit_code_5() -> None:
    with Homes("portres", nodes=16) as homes:
        homes.lab.popen("ra", "nft", "add table ip block; add chain ip block f { type filter hook forward priority -10; }; "
                        "add rule ip block f udp dport 6881 udp length > 250 drop").wait()
        alice = homes.machine("a")
        sender, _ = alice.host("send", "--internet", "--text", "x", "--timeout", "35s")
        sender.wait(60)
        alice.ends(sender, code=5, text="could not work across the Internet: no Mainline node has stored")


def one_volunteer_connects_the_other_pairs():
    def run(pair):
        with Homes(pair, pubs=1, nodes=24) as homes:
            volunteer = homes.node("pub1", "--public", "volunteer")
            wait_for("the announcement", lambda: mainline_of(volunteer)["announced"], 40)
            return f"{homes.send()[1]:.1f} s"
    return for_all([pair for pair, is_direct in golden_pairs().items() if not is_direct], run)


def the_first_byte_arrives_within_6_s_on_a_bad_line():
    times = []
    with Homes("portres/portres", nodes=100, dead=40) as homes:
        for router in "ra", "rb":
            homes.lab.run("impair", router, "delay=150", "loss=2")
        for _ in range(options.rounds):
            alice, bob = homes.machine("a"), homes.machine("b")
            (alice.home / "file").write_text("x" * 1000)
            sender, code = alice.host("send", "--internet", "file")
            time.sleep(8 + len(times) % 4 / 4)  # The user passes the code on, at any point between two polls.
            began = time.monotonic()
            receiver = bob.start("receive", code, "--yes", "-o", "-")
            first = os.read(receiver.stdout.fileno(), 1)
            times.append(time.monotonic() - began)
            check(first.decode() + bob.ends(receiver) == "x" * 1000, "the copy differs")
            alice.ends(sender)
    note = f"median {statistics.median(times):.1f} s of {' '.join(f'{t:.1f}' for t in sorted(times))}"
    check(statistics.median(times) < 6, note)
    return note


def a_synced_folder_continues_after_new_addresses_midnight_and_restarts():
    with Homes("portres/portres", dead=40) as homes:
        env, move_clock = movable_clock(homes.swarm.dir)
        check(env, move_clock)
        to_midnight = 86400 - int(time.time()) % 86400
        move_clock(to_midnight + 86400 - 3600)
        a, b = nodes = [homes.node(host, *ON, env=env) for host in "ab"]
        here, there, notes = homes.path("here"), homes.path("there"), []
        here.mkdir()
        ticket = output(a, "folder", "invite", output(a, "folder", "add", str(here)), "--write")
        output(b, "folder", "join", ticket, str(there))

        def continues(event):
            began = time.monotonic()
            for source in here, there:
                (source / f"{source.name}{len(notes)}").write_text(event)
            wait_for(f"both files after {event}", lambda: (there / f"here{len(notes)}").exists() and (here / f"there{len(notes)}").exists(), 60)
            notes.append(f"{event} {time.monotonic() - began:.0f} s")
            check(time.monotonic() - began < 60, notes[-1])

        continues("joining")
        for host, address in ("a", "60.1.45.77"), ("b", "61.2.45.77"):
            homes.lab.run("renumber", host, address)
            continues(f"a new address of {host}")
        move_clock(to_midnight + 86400 + 1200)
        continues("midnight")
        homes.lab.run("renumber", "a", "62.3.45.77")
        continues("a new address on the new day")
        for node in nodes:
            node.stop()
        for host in "ab":
            homes.lab.run("rebind", host)
        for node in nodes:
            node.start().wait_ready()
        continues("restarts")
        return ", ".join(notes)


def clocks_on_different_days_still_meet():
    with Homes("portres/portres") as homes:
        nodes = []
        for host, offset in ("a", -300), ("b", 300):
            homes.path(host).mkdir()
            env, move_clock = movable_clock(str(homes.path(host)))
            check(env, move_clock)
            move_clock(86400 - int(time.time()) % 86400 + offset)
            nodes.append(homes.node(host, *ON, env=env))
        wait_until_published(*nodes)
        fetch(homes, *nodes)


def an_idle_node_uses_under_10_mb_a_day():
    """The start includes the two lookups and the put that an hour repeats. Half as much again covers replaced nodes and midnight."""
    with Homes("portres", nodes=100, dead=40) as homes:
        packets = homes.capture("ra")
        public = bytes(map(int, homes.lab.address("a").split(".")))
        node = homes.node("a", *ON)

        def total():
            return sum(len(packet) for packet in packets() if public in (packet[12:16], packet[16:20]))
        wait_until_published(node)
        time.sleep(10)
        start, began = total(), time.monotonic()
        time.sleep(options.idle)
        polling = (total() - start) * 86400 / (time.monotonic() - began) / 1e6
        upkeep = start * 36 / 1e6
        note = f"{polling + upkeep:.1f} MB a day: {polling:.1f} MB of polls, and {upkeep:.1f} MB for 36 times the traffic of the start"
        check(polling + upkeep < 10, note)
        return note


def paired_nodes_meet_and_mainline_sees_no_id_or_code():
    with Homes("portres/clash", nodes=16) as homes:
        alice, bob = homes.machine("a"), homes.machine("b")
        packets = homes.capture("dht")
        ids = [start_node(alice), start_node(bob)]
        homes_ips = [bytes(map(int, homes.lab.address(host).split("."))) for host in "ab"]
        inviter, code = alice.host("pair", "--internet", "--name", "desk", "--yes")
        bob.run("pair", *code.split("-"), "--name", "laptop", stdin="y\n", text="saved 'mainline = on'")
        alice.ends(inviter, text="saved 'mainline = on'")
        (alice.home / "file").write_text("the content")
        link = alice.run("share", "file", "--to", "laptop").strip()
        bob.run("fetch", link, "-o", "copy")
        check((bob.home / "copy").read_text() == "the content", "the copy differs")

        seen = [packet for packet in packets() if packet[12:16] in homes_ips]
        sent = [packet for packet in seen if packet[9] != 1]  # A router responds with ICMP if libtorrent queries a closed port.
        check(sent and all(map(is_mainline, sent)), "the homes have sent the DHT nothing, or other packets")
        named = [*ids, link[6:58]]
        words = code.split("-")
        secrets = [*(text.encode() for text in [*named, "-".join(words[:2]), "-".join(words[3:5]), "-".join(words[4:]), "the content"]),
                   *(base64.b32decode(text.upper() + "====")[:12] for text in named)]
        leaked = [secret for secret in secrets if any(secret in packet for packet in seen)]
        check(not leaked, f"Mainline has seen {leaked}")


def members_find_each_other_from_the_key_alone():
    with Homes("portres/clash/portrand", dead=20) as homes:
        team = team_options(homes)
        nodes = [homes.node(host, *team, "--network", "team") for host in "abc"]
        wait_for("all members", lambda: all(mainline_of(node)["members"] == 2 for node in nodes), 90)
        check(nodes[1].id in nodes[0].cli("peers", "--json").stdout.decode(), "`peers` does not list a member")
        subscriber = homes.lab.popen("a", os.path.abspath(os.environ["GN_PROGRAM"]), "--data-dir", nodes[0].dir, "subscribe", "news",
                                     stdout=homes.path("news").open("w"), stderr=subprocess.DEVNULL)
        homes.stack.callback(lambda: (subscriber.kill(), subscriber.wait()))
        wait_for("the message", lambda: nodes[2].cli("publish", "news", "hello") and "hello" in homes.path("news").read_text(), 40)


def team_options(homes):
    key = homes.path("team.key")
    key.write_text(os.urandom(24).hex())
    key.chmod(0o600)
    return (*ON, "--network-key", str(key))


def a_punched_hole_does_not_make_a_member_public():
    def run(pair):
        with Homes(pair, nodes=16) as homes:
            team = team_options(homes)
            nodes = [homes.node(host, *team) for host in "ab"]
            for restarts in False, True:
                if restarts:  # The holes are still open, so the restarted node connects without punching.
                    nodes[1].stop()
                    nodes[1].start().wait_ready()
                wait_for("both members", lambda: all(mainline_of(node)["members"] == 1 for node in nodes), 90)
                time.sleep(8)
                found = [node.json("GET", "/v1/node")["reachability"] for node in nodes]
                # A member with a public address relays for the members that have a hole to it.
                wrong = {"public"} if pair == "fw/fw" else {"public", "relayed"}
                check(not wrong & set(found), f"reachability: {found}")
            return " ".join(found)
    return for_all(["portres/portres", "fw/fw"], run)


def members_join_through_a_public_member():
    with Homes("portres", pubs=1, nodes=16) as homes:
        team = team_options(homes)
        wait_until_published(homes.node("pub1", *team))
        home = homes.node("a", *team)
        wait_for("the relay", lambda: home.json("GET", "/v1/node")["reachability"] == "relayed", 60)


def two_callers_reach_one_host_concurrently():
    with Homes("clash/portres/clash", dead=20) as homes:
        host, *callers = [homes.node(name, *ON) for name in "abc"]
        wait_until_published(host, *callers)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda caller: fetch(homes, host, caller, caller.host), callers))


def ipv6_connects_two_symmetric_routers():
    with Homes("symmetric/symmetric", ipv6=True) as homes:
        for host in "ab":
            add_ipv6(homes.lab, host)
        nodes = [homes.node(host, *ON, kind=DefaultNode) for host in "ab"]
        wait_for("the IPv6 addresses", lambda: all(mainline_of(node)["ipv6"] for node in nodes), 30)
        fetch(homes, *nodes)


def commands_name_the_cause_and_the_option():
    with Homes("symmetric/symmetric/portres/noudp", nodes=24) as homes:
        a, b, off = homes.node("a", *ON), homes.node("b", *ON), homes.node("c")
        blocked = homes.machine("d").start("receive", "4821-maple-otter-maple-otter-violin", "--yes")
        wait_until_published(a, b)
        homes.path("file").write_text("x")
        check(b"--mainline on" in off.cli("share", str(homes.path("file"))).stderr, "`share` does not name the option")
        check(b"--mainline on" in off.cli("doctor").stdout, "`doctor` does not name the option")
        homes.path("file").write_text("y")
        link = output(a, "share", str(homes.path("file")))
        homes.path("here").mkdir()
        ticket = output(a, "folder", "invite", output(a, "folder", "add", str(homes.path("here"))))
        cases = [(b, ("connect", a.id), "both routers use a different port"), (a, ("connect", off.id), "no record in Mainline"),
                 (b, ("fetch", link, "-o", str(homes.path("b")), "--timeout", "15s"), "both routers use a different port"),
                 (off, ("fetch", link, "-o", str(homes.path("c")), "--timeout", "15s"), "--mainline on"),
                 (off, ("folder", "join", ticket, str(homes.path("there"))), "--mainline on")]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for (_, args, text), done in zip(cases, pool.map(lambda case: case[0].cli(*case[1]), cases)):
                check(text in done.stderr.decode(), f"{args[0]}: expected {text!r}, got {done.stderr.decode()!r}")
        _, code = homes.machine("a").host("send", "--internet", "--text", "x")
        member = homes.machine("b", f"network = team\nbootstrap = {homes.lab.address('c')}:4747\n")
        member.run("receive", code, "--yes", code=1, text="the sender must omit --internet")
        error = blocked.communicate(timeout=60)[1]
        check(blocked.returncode == 1 and "may block UDP" in error, f"exit code {blocked.returncode}: {error}")


def a_used_code_is_named_and_mainline_is_not_blamed():
    with Homes("portres/portres", nodes=24, dead=8) as homes:
        alice, bob = homes.machine("a"), homes.machine("b")
        (alice.home / "file").write_text("x")
        sender, code = alice.host("send", "--internet", "file")
        terminal, keyboard = os.openpty()
        receiver = bob.start("receive", code, stdin=keyboard)
        shown = b""
        while b"[y/N]" not in shown:
            shown += os.read(receiver.stderr.fileno(), 4096)
            check(receiver.poll() is None, shown.decode())
        receiver.kill()
        os.close(terminal)
        os.close(keyboard)
        error = bob.start("receive", code, "--yes").communicate(timeout=90)[1]
        check("been used already" in error and "no Mainline node" not in error, error)
        alice.ends(sender, code=1, text="for a new code")


def a_wrong_clock_is_named():
    with Homes("portres/portres", nodes=16) as homes:
        env, move_clock = movable_clock(homes.swarm.dir)
        check(env, move_clock)
        offset = 1200 if time.time() % 86400 < 43200 else -1200  # Both clocks show the same day.
        move_clock(offset)
        alice, bob = homes.machine("a"), homes.machine("b")
        alice.env = {**env, **alice.env}
        wrong, right = homes.node("a", *ON, env=env), homes.node("b", *ON)
        sender, code = alice.host("send", "--internet", "--text", "x", "--timeout", "35s")
        wait_until_published(wrong, right)
        receiver = bob.start("receive", code, "--yes", "--timeout", "30s")
        error = right.cli("connect", wrong.id, "--timeout", "30s", timeout=60).stderr.decode()
        cause = "clock is more than 15 minutes ahead" if offset > 0 else "clocks may differ"
        check(cause in error and error.count("does not respond") == 1, error)
        bob.ends(receiver, code=5, text=cause)
        alice.ends(sender, code=1, text="Internet: the clocks of the two machines differ")


def doctor_reports_a_copy_with_the_same_identity():
    with Homes("portres/portres", nodes=16) as homes:
        original, copy = homes.node("a", *ON), homes.node("b", *ON)
        wait_until_published(original)
        homes.lab.run("renumber", "a", "60.1.45.77")
        wait_for("the new address", lambda: (mainline_of(original)["ipv4"] or "").startswith("60.1."), 30)
        time.sleep(3)  # The node stores its new record.
        check(b"identity, and takes over" not in original.cli("doctor").stdout, "the node takes its own old record for a copy")
        copy.stop()
        shutil.copy(f"{original.dir}/identity.key", copy.dir)
        wait_until_published(copy.start().wait_ready())
        homes.lab.run("renumber", "a", "62.3.45.77")  # Without a change, the next check would be in an hour.
        expected = f"a node at {homes.lab.address('b')}:".encode()
        wait_for("the finding", lambda: expected in original.cli("doctor").stdout, 40)


def doctor_names_the_step_that_has_just_been_blocked() -> str:
    rules = {"udp": "udp dport 6881", "put": "udp dport 6881 udp length > 900", "get": "udp sport 6881 udp length > 900"}

    def run(step: str) -> str:
        with Homes("portres", nodes=16) as homes:
            node = homes.node("a", *ON)
            wait_until_published(node)
            homes.lab.popen("ra", "nft", "add table ip block; add chain ip block f { type filter hook forward priority -10; }; "
                            f"add rule ip block f {rules[step]} drop").wait()
            check(b"needs a longer --timeout" in node.cli("doctor", "--timeout", "500ms").stderr, "`doctor` does not report its timeout")
            done = node.cli("doctor", timeout=120)
            *passed, last = [line for line in done.stdout.decode().splitlines() if line[6:].startswith("mainline-")]
            check(done.returncode == 1 and last.startswith(f"fail  mainline-{step}") and all(line[:2] == "ok" for line in passed),
                  done.stdout.decode())
            return last
    return for_all(list(rules), run)


def commands_report_that_mainline_is_unreachable():
    with Homes("portres", nodes=16) as homes:
        homes.lab.popen("ra", "nft", "add table ip block; add chain ip block f { type filter hook forward priority -10; }; "
                        "add rule ip block f udp dport 6881 drop").wait()
        node, alice = homes.node("a", *ON), homes.machine("a")
        sender, _ = alice.host("send", "--internet", "--text", "x", "--timeout", "25s")
        wait_for("the failure", lambda: mainline_of(node)["state"] == "unreachable", 30)
        homes.path("file").write_text("x")
        for args, text in ((("share", str(homes.path("file"))), "no Mainline node responds"), (("ping", "b" * 51 + "a"), "ghostnet connect"),
                           (("connect", "b" * 51 + "a", "--timeout", "3s"), "no Mainline node responds")):
            error = node.cli(*args).stderr.decode()
            check(text in error, f"{args[0]}: expected {text!r}, got {error!r}")
        alice.ends(sender, code=1, text="could not work across the Internet: no Mainline node responds")


def pairing_saves_the_mainline_options():
    with Homes("portres/portres", nodes=16) as homes:
        alice, bob = homes.machine("a"), homes.machine("b")
        check(alice.start("run", "--mainline", "on").stdout.readline().startswith("ready"), "the node did not start")
        (bob.data / "config.ini").write_text("")
        hosts = [word for address in homes.dht.bootstrap for word in ("--mainline-bootstrap", address)]
        inviter, code = alice.host("pair", "--internet")
        bob.run("pair", code, *hosts, text=f"run --mainline on {' '.join(hosts)} --save")
        alice.ends(inviter, text="a restart loses them")
        inviter, code = alice.host("pair", "--internet", "--yes")
        bob.run("pair", code, "--yes", *hosts)
        alice.ends(inviter)
        for machine in (alice, bob):
            text = (machine.data / "config.ini").read_text()
            check("mainline = on" in text and all(f"mainline-bootstrap = {address}" in text for address in homes.dht.bootstrap), text)


def options_and_settings_of_codes_are_explained():
    with Homes("portres", pubs=1, nodes=16) as homes:
        alice, bob = homes.machine("a", "network = team\n"), homes.machine("a", "public = join\n")
        via = f"{homes.lab.address('pub1')}:4747"
        alice.run("send", "--internet", "--text", "x", "--mainline-bootstrap", "130.1.0.1:99999", code=2, text="from 1 to 65535")
        alice.run("send", "--internet", "--text", "x", "--via", via, "--timeout", "1s", code=5, text=f"receive --via {via}")
        bob.run("pair", "--join", "4821-maple-otter-violin", "--via", via, "--timeout", "12s", code=5, text="only to a valid code")
        inviter, code = alice.host("pair", "--internet", "--name", "desk")
        bob.run("pair", "--join", code, "--name", "laptop", "--replace", text="turned off 'public = join'")
        alice.ends(inviter)


if __name__ == "__main__":
    enter()
    sys.argv[1:] = options.names
    main(*TESTS, paired_nodes_meet_and_mainline_sees_no_id_or_code, pairing_saves_the_mainline_options,
         every_pair_that_can_be_punched_transfers_a_file, one_volunteer_connects_the_other_pairs,
         a_volunteer_connects_homes_without_a_common_ip_version, doctor_names_the_step_that_has_just_been_blocked,
         a_sender_seeks_a_relay_only_while_its_receiver_waits, an_unpublished_code_expires_with_exit_code_5,
         a_volunteer_never_sees_a_sender_that_was_offline, a_home_with_two_uplinks_connects_through_either_of_them,
         a_neighbour_does_not_introduce_a_sender_to_volunteers, a_finished_send_does_not_make_a_put_succeed,
         lookups_pass_through_aria2_nodes,
         the_first_byte_arrives_within_6_s_on_a_bad_line, a_synced_folder_continues_after_new_addresses_midnight_and_restarts,
         clocks_on_different_days_still_meet, an_idle_node_uses_under_10_mb_a_day, members_find_each_other_from_the_key_alone,
         a_punched_hole_does_not_make_a_member_public, members_join_through_a_public_member,
         two_callers_reach_one_host_concurrently, ipv6_connects_two_symmetric_routers, commands_name_the_cause_and_the_option,
         a_used_code_is_named_and_mainline_is_not_blamed, a_wrong_clock_is_named, commands_report_that_mainline_is_unreachable,
         doctor_reports_a_copy_with_the_same_identity, options_and_settings_of_codes_are_explained)
