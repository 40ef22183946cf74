"""Limits hold between real nodes: each is asked for, and what came over the wire is measured.

limits.py --table [NAME...] prints what was asked and measured of each as a table for documents."""
import os
import pathlib
import random
import re
import subprocess
import sys
import time

import kept
from libswarm import PATIENCE, PROGRAM, SANITIZED, Node, Swarm, check, extended, main, wait_for

MB = 1000000


def share(swarm, node, size, name="file"):
    path = os.path.join(swarm.dir, name)
    with open(path, "wb") as f:
        f.write(random.Random(name).randbytes(int(size)))
    done = node.cli("share", "-q", path)
    check(done.returncode == 0, f"share: {done.stderr}")
    return (done.stdout.decode() if isinstance(done.stdout, bytes) else done.stdout).strip()


def fetch_seconds(node, link, path):
    """From the first verified bytes on: looking for a provider is not what is measured."""
    number = node.json("POST", "/v1/transfers", {"link": link, "path": path})["id"]
    began = time.monotonic()

    def ended():
        state = node.json("GET", f"/v1/transfers/{number}")
        check(state["state"] not in ("failed", "cancelled"), f"it ended as {state}")
        return state["state"] == "done"

    wait_for("the transfer", ended, 60)
    return time.monotonic() - began


def limits(node):
    return {limit["name"]: limit for limit in node.json("GET", "/v1/limits")["limits"]}


def set_limit(node, name, value):
    return {limit["name"]: limit for limit in node.json("POST", "/v1/limits", {"name": name, "value": value})["limits"]}


def measure(name, on_giver, size, rate):
    """Less than the time that the limit demands is wrong. A busy machine may take longer, so there is no other bound."""
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        limited = giver if on_giver else taker
        link = share(swarm, giver, size)
        set_limit(limited, name, f"{rate}")
        took = fetch_seconds(taker, link, os.path.join(swarm.dir, "target"))
        check(took > (size / rate - 0.5) * 0.95, f"{size} bytes at {rate} a second took {took:.2f} s")
        check(limits(limited)[name]["binds"], f"it does not say that {name} binds: {took} {limits(limited)}")
        wait_for("the log to say so", lambda: f"limit.binds limit={name}" in open(limited.dir + ".log").read(), 5)
        metrics = limited.ask("GET", "/metrics")[2]
        metrics = metrics.decode() if isinstance(metrics, bytes) else metrics
        check(f'ghostnet_limit_binds{{limit="{name}"}} 1' in metrics, "no metric says so")
        status = str(limited.cli("status").stdout)
        check(f"limit        {name}:" in status, f"status: {status}")
        return f"asked {rate / MB} MB/s, measured {size / took / MB:.2f}"


def a_node_sends_no_faster_than_up():
    return measure("up", True, 2.5 * MB, MB)


def a_node_receives_no_faster_than_down():
    return measure("down", False, 2.5 * MB, MB)


def a_peer_gets_no_more_than_peer_up():
    return measure("peer-up", True, 2.5 * MB, MB)


def a_peer_sends_no_more_than_peer_down():
    return measure("peer-down", False, 2.5 * MB, MB)


@extended
def a_limit_that_is_lifted_lets_a_transfer_go_on_at_once():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        link = share(swarm, giver, 20 * MB)
        set_limit(giver, "up", "100kB")
        number = taker.json("POST", "/v1/transfers", {"link": link, "path": os.path.join(swarm.dir, "target")})["id"]
        wait_for("some of it", lambda: taker.json("GET", f"/v1/transfers/{number}")["have"] > 0, 30)
        set_limit(giver, "up", "0")
        wait_for("the rest", lambda: taker.json("GET", f"/v1/transfers/{number}")["state"] == "done", 30)


def a_month_that_is_used_up_ends_transfers_and_is_remembered():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        link = share(swarm, giver, 8 * MB)
        set_limit(giver, "month", "3MB")
        number = taker.json("POST", "/v1/transfers", {"link": link, "path": os.path.join(swarm.dir, "target")})["id"]
        wait_for("the month to be used up", lambda: limits(giver)["month"]["binds"], 30)
        have = taker.json("GET", f"/v1/transfers/{number}")["have"]
        time.sleep(1)
        used = limits(giver)["month"]["used"]
        check(have < 3 * MB and taker.json("GET", f"/v1/transfers/{number}")["state"] != "done", f"{have} bytes came")
        check(2 * MB < used < 3.3 * MB, f"{used} bytes were used")
        giver.stop()
        giver.forget()
        giver.start().wait_ready()
        check(limits(giver)["month"]["used"] >= used, "it has forgotten what was used")
        return f"asked 3 MB, measured {used / MB:.2f}"


def only_so_many_connections_stand():
    with Swarm() as swarm:
        nodes = swarm.start(6)
        link = share(swarm, nodes[0], MB)
        set_limit(nodes[0], "connections", "4")
        set_limit(nodes[0], "up", "2MB")
        for i, node in enumerate(nodes[1:]):
            node.json("POST", "/v1/transfers", {"link": link, "path": os.path.join(swarm.dir, f"target{i}")})
        most, refused = 0, False
        while any(node.json("GET", "/v1/transfers")["transfers"][0]["state"] != "done" for node in nodes[1:]):
            state = limits(nodes[0])["connections"]
            most, refused = max(most, state["used"]), refused or state["binds"]
            time.sleep(0.05)
        check(refused, "nobody was refused")
        check(most <= 4, f"{most} connections stood")
        return f"asked 4, measured {most}"


def configured(swarm, text):
    """Starts a node with these settings."""
    node = Node(swarm, 9)
    os.makedirs(node.dir, mode=0o700)
    with open(os.path.join(node.dir, "config.ini"), "w") as f:
        f.write(text)
    return node.start().wait_ready()


def a_schedule_sets_rates_at_its_hours():
    with Swarm() as swarm:
        node = configured(swarm, "[limits]\nup = 5MB\nschedule = 00:00-24:00 up=1MB\n")
        up = limits(node)["up"]
        check(up["value"] == MB and up["scheduled"], f"{up}")
        (taker,) = swarm.start(1, ["--bootstrap", node.address])
        took = fetch_seconds(taker, share(swarm, node, 2.5 * MB), os.path.join(swarm.dir, "target"))
        check(took > 1.9, f"2.5 MB at 1 MB/s took {took:.2f} s")
        node.stop()
        return f"asked 1.0 MB/s, measured {2.5 / took:.2f}"


def the_gentle_profile_spares_the_line():
    with Swarm() as swarm:
        node = configured(swarm, "[limits]\nprofile = gentle\n")
        (other,) = swarm.start(1, ["--bootstrap", node.address])
        up = fetch_seconds(other, share(swarm, node, MB), os.path.join(swarm.dir, "up"))
        down = fetch_seconds(node, share(swarm, other, 6 * MB, "large"), os.path.join(swarm.dir, "down"))
        check(up > 3.3 and down > 2.4, f"1 MB up took {up:.2f} s, 6 MB down {down:.2f} s")
        node.stop()
        return f"asked 250 kB/s up and 2 MB/s down, measured {1000 / up:.0f} and {6 / down:.2f}"


@extended
def memory_keeps_to_its_limit_and_transfers_end():
    with Swarm() as swarm:
        node = configured(swarm, "[limits]\nmemory = 16MiB\n")
        takers = swarm.start(3, ["--bootstrap", node.address])
        link = share(swarm, node, 60 * MB)
        idle, most, rss = node.rss_kb(), 0, 0
        for i, taker in enumerate(takers):
            taker.json("POST", "/v1/transfers", {"link": link, "path": os.path.join(swarm.dir, f"target{i}")})
        until = time.monotonic() + 60 * PATIENCE
        while any(t.json("GET", "/v1/transfers")["transfers"][0]["state"] != "done" for t in takers):
            most, rss = max(most, limits(node)["memory"]["used"]), max(rss, node.rss_kb())
            check(time.monotonic() < until, f"they have not ended: {takers[0].json('GET', '/v1/transfers')}")
            time.sleep(0.02)
        check(2 << 20 < most <= 16 << 20, f"{most} bytes were in use")
        node.stop()
        return f"asked 16 MiB, measured {most / 2**20:.1f}; the process {idle / 1024:.0f} MiB idle, {rss / 1024:.0f} at most"


def values_of_others_keep_to_their_limit():
    with Swarm() as swarm:
        node = configured(swarm, "[dht]\nstore-max = 1MiB\n")
        (other,) = swarm.start(1, ["--bootstrap", node.address])
        other.put_beyond_the_quota(random.Random(i).randbytes(60000) for i in range(40))
        wait_for("values", lambda: node.json("GET", "/v1/node")["records"] > 3, 10)
        held = node.json("GET", "/v1/node")["record_bytes"]
        check(200000 < held <= 1 << 20, f"{held} bytes are held")
        wait_for("the warning", lambda: b"store for other nodes is full" in node.cli("doctor").stdout, 10)
        check(b"store for other nodes is full" not in other.cli("doctor").stdout, "a node's own values count as a full store")
        node.stop()
        return f"asked 1 MiB, measured {held / 2**20:.2f}"


@extended
def new_peers_come_one_after_the_other():
    with Swarm() as swarm:
        giver, *takers = swarm.start(5)
        links = [share(swarm, giver, 1000 + i, f"file{i}") for i in range(4)]  # one each: they have nothing from each other
        set_limit(giver, "new-peers", "1")
        began = time.monotonic()
        for i, (taker, link) in enumerate(zip(takers, links)):
            taker.json("POST", "/v1/transfers", {"link": link, "path": os.path.join(swarm.dir, f"target{i}")})
        wait_for("all to be served", lambda: all(
            taker.json("GET", "/v1/transfers")["transfers"][0]["state"] == "done" for taker in takers), 60)
        took = time.monotonic() - began
        check(took > 2.9, f"four peers had come after {took:.2f} s")
        check(limits(giver)["new-peers"]["binds"], "nobody was refused")
        return f"asked 1 a second, measured {3 / took:.2f} behind the first"


def relayed(node):
    text = node.ask("GET", "/metrics")[2].decode()
    return int(float(re.search(r"^ghostnet_relay_bytes_total (\S+)", text, re.M).group(1)))


def relay(option, value, seconds, first=0):
    """What a relay has passed on for others when it is past the first so many bytes, and at the end; the seconds between."""
    with Swarm(["--mode", "server", "--relay", "on", option, value]) as swarm:
        (node,) = swarm.start(1)
        load = [os.path.join(os.path.dirname(PROGRAM), "bench_relay"), node.address, "--homes", "4", "--askers", "8", "--kib", "4096", "--seconds", str(seconds)]
        with subprocess.Popen(load, stdout=subprocess.DEVNULL) as others:
            wait_for("others to be relayed", lambda: relayed(node) > first, seconds)
            before, began = relayed(node), time.monotonic()
            check(others.wait((seconds + 10) * PATIENCE) == 0, "the load fails")
        return before, relayed(node), time.monotonic() - began


@extended
def a_relay_passes_on_no_more_than_relay_rate():
    before, after, took = relay("--relay-rate", "200kB", 6, first=400000)  # two seconds' worth may pass at once
    check(200000 < after - before < 200000 * (took + 0.5), f"{after - before} bytes in {took:.1f} s")
    return f"asked 200 kB/s, measured {(after - before) / took / 1000:.0f}"


def a_relay_passes_on_all_of_relay_month_and_no_more():
    _, passed, took = relay("--relay-month", "1MB", 4)
    check(990000 < passed <= 1000000, f"{passed} bytes in {took:.1f} s")
    return f"asked 1 MB, measured {passed / MB:.2f}"


def what_is_no_limit_is_refused_with_the_reason():
    with Swarm() as swarm:
        (node,) = swarm.start(1)
        done = node.cli("limits", "up=fast")
        check(done.returncode == 2 and "expected a rate such as" in str(done.stderr), f"{done}")
        done = node.cli("limits", "sideways=1")
        check(done.returncode == 3 and "no such limit" in str(done.stderr), f"{done}")
        check("up           none" in str(node.cli("limits").stdout), "a wrong value was taken")


RATES = (a_node_sends_no_faster_than_up, a_node_receives_no_faster_than_down, a_peer_gets_no_more_than_peer_up,
         a_peer_sends_no_more_than_peer_down, a_schedule_sets_rates_at_its_hours,
         the_gentle_profile_spares_the_line, new_peers_come_one_after_the_other,
         a_relay_passes_on_no_more_than_relay_rate, a_relay_passes_on_all_of_relay_month_and_no_more)

TABLE = {"up": a_node_sends_no_faster_than_up, "down": a_node_receives_no_faster_than_down,
         "peer-up": a_peer_gets_no_more_than_peer_up, "peer-down": a_peer_sends_no_more_than_peer_down,
         "schedule": a_schedule_sets_rates_at_its_hours, "month": a_month_that_is_used_up_ends_transfers_and_is_remembered,
         "new-peers": new_peers_come_one_after_the_other, "connections-max": only_so_many_connections_stand,
         "memory": memory_keeps_to_its_limit_and_transfers_end, "fetched": kept.fetched_files_keep_to_their_limit,
         "uploaded": kept.uploaded_files_keep_to_their_limit, "store-max": values_of_others_keep_to_their_limit,
         "relay-rate": a_relay_passes_on_no_more_than_relay_rate,
         "relay-month": a_relay_passes_on_all_of_relay_month_and_no_more,
         "profile": the_gentle_profile_spares_the_line}


def saved_limits_survive_a_crash_and_keep_comments():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        path = pathlib.Path(node.dir, "config.ini")

        def save(*changes):
            done = node.cli("limits", "--save", *changes)
            check(done.returncode == 0, str(done.stderr))
            return done.stderr.decode()

        save("up=1MB")
        check(path.read_text() == "[limits]\nup = 1MB\n", path.read_text())
        path.write_text("")
        node.json("POST", "/v1/config/reload")
        check(limits(node)["up"]["value"] == 0, "a reload kept a saved limit that was removed from the file")

        path.unlink()
        path.symlink_to(os.path.join(swarm.dir, "settings.ini"))
        path.write_text("# Home\r\n [ Limits ] ; slow line\r\n; down = 1kB\r\n  Peer_Up: '5MB'  # per peer\r\nup=7MB")
        path.chmod(0o640)
        save("peer-up=2MB", "up=200kB", "down=3MB")
        check("restart" in save("connections=2000"), "no hint that the limit needs a restart")
        set_limit(node, "month", "5GB")
        expected = ("# Home\n [ Limits ] ; slow line\ndown = 3MB\n; down = 1kB\n  Peer_Up: 2MB  # per peer\nup=200kB\n"
                    "\n[transport]\nconnections-max = 2000\n")
        check(path.read_text() == expected, path.read_text())
        check(path.is_symlink() and path.stat().st_mode & 0o777 == 0o640, "the link or the mode was lost")

        for text, value, reason in ((expected + "nonsense\n", "1kB", "config.ini:10"), (expected, "1kB\n[api]", "expected a rate")):
            path.write_text(text)
            problem = node.json("POST", "/v1/limits", {"name": "up", "value": value, "save": True}, expect=(400,))
            check(reason in problem["detail"], str(problem))
            check(path.read_text() == text and limits(node)["up"]["value"] == 200000, "a failed request changed the limit")

        node.kill()
        node.start().wait_ready()
        values = [limits(node)[name]["value"] for name in ("up", "down", "peer-up", "connections", "month")]
        check(values == [200000, 3 * MB, 2 * MB, 2000, 0], str(values))


def print_table(names):
    """A limit that does not hold ends it."""
    print("| limit | asked | measured |\n| --- | --- | --- |")
    for name in names or TABLE:
        asked, measured = TABLE[name]().removeprefix("asked ").split(", measured ")
        print(f"| `{name}` | {asked} | {measured} |", flush=True)


if __name__ == "__main__":
    if "--table" in sys.argv:
        sys.exit(print_table(sys.argv[2:]))
    main(*(() if SANITIZED else RATES),  # the code is the same, and a slow program shows no rate
         a_limit_that_is_lifted_lets_a_transfer_go_on_at_once, a_month_that_is_used_up_ends_transfers_and_is_remembered,
         only_so_many_connections_stand, memory_keeps_to_its_limit_and_transfers_end,
         values_of_others_keep_to_their_limit, what_is_no_limit_is_refused_with_the_reason,
         saved_limits_survive_a_crash_and_keep_comments)
