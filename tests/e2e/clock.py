"""Wrong clocks with real nodes: who has one joins, is told, and is believed at once when it is set right."""
import os
import signal

from libdays import movable_clock, run_due_timers
from libswarm import Swarm, check, extended, main, wait_for

HOUR, DAY = 3600, 86400


def clock_of(node):
    return node.json("GET", "/v1/node")["clock"]


def finding(node, name):
    return [c for c in node.json("GET", "/v1/nat")["checks"] if c["name"] == name]


def metric(node, name):
    lines = node.ask("GET", "/metrics")[2].decode().splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))


@extended
def a_wrong_clock_is_told_and_leaves_nobody_alone():
    for seconds in (-HOUR, HOUR, 10 * 60, -3 * HOUR, -10 * 365 * DAY, 400 * DAY):
        with Swarm() as swarm:
            env, move = movable_clock(swarm.dir)
            if not env:
                return f"SKIPPED: {move}"
            others = swarm.start(3)
            move(seconds)
            wrong, = swarm.start(1, env=env)
            wait_for(f"{seconds} s: the verdict", lambda: clock_of(wrong)["state"] == "wrong", 20)
            check(abs(clock_of(wrong)["ahead_s"] - seconds) <= 2, f"{seconds} s: {clock_of(wrong)}")
            check(clock_of(others[0])["state"] != "wrong", f"{seconds} s: {clock_of(others[0])}")
            check(finding(wrong, "clock")[0]["status"] == "fail", f"{finding(wrong, 'clock')}")
            check(wrong.cli("doctor").returncode == 1 and b"WRONG" in wrong.cli("status").stdout, "not told")
            check(abs(metric(wrong, "ghostnet_clock_ahead_seconds") - seconds) <= 2, "no metric")
            wait_for("the event in the log", lambda: "clock.wrong" in open(wrong.dir + ".log").read())
            check(others[1].get(wrong.put(b"from the past, or the future")["key"]), f"{seconds} s: its value is not found")
            check(wrong.get(others[2].put(b"now")["key"]) == b"now", f"{seconds} s: it does not find a value")
            for node in others:
                check(node.cli("ping", wrong.id).returncode == 0, f"{seconds} s: it is not reached")
            path = os.path.join(swarm.dir, "file")
            open(path, "wb").write(os.urandom(100000))
            link = others[0].cli("share", path).stdout.decode().strip().split("&peer=")[0]
            fetched = wrong.cli("fetch", link, "-o", path + ".2")
            check(fetched.returncode == 0, f"{seconds} s: {fetched.stderr}")
            move(0)
            check(clock_of(wrong)["state"] == "right", f"set right, and not believed: {clock_of(wrong)}")
            swarm.drain()


def a_clock_that_is_set_wrong_while_running_is_told():
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        others = swarm.start(3)
        node, = swarm.start(1, env=env)
        wait_for("the peers' time", lambda: clock_of(node)["state"] == "right", 20)
        kept = node.put(b"kept")["key"]
        for seconds in (2 * HOUR, -2 * HOUR, 30 * DAY, -DAY, 0):
            move(seconds)
            clock = clock_of(node)
            check(clock["state"] == ("wrong" if seconds else "right") and abs(clock["ahead_s"] - seconds) <= 2, f"{clock}")
            check(node.get(kept) == b"kept" and others[0].get(kept) == b"kept", f"{seconds} s: the value is lost")
        swarm.drain()


def two_nodes_that_disagree_talk_and_say_so():
    for seconds in (-5 * HOUR, 5 * HOUR, -30 * DAY, 30 * DAY):
        with Swarm() as swarm:
            env, move = movable_clock(swarm.dir)
            if not env:
                return f"SKIPPED: {move}"
            right, = swarm.start(1)
            move(seconds)
            wrong, = swarm.start(1, env=env)
            wait_for(f"{seconds} s: both to know each other",
                     lambda: all(n.json("GET", "/v1/node")["peers"] == 1 for n in (right, wrong)), 20)
            wait_for("the difference", lambda: abs(clock_of(wrong)["ahead_s"] - seconds) <= 2, 10)
            check(finding(wrong, "clock")[0]["status"] == "warn", f"{finding(wrong, 'clock')}")
            swarm.drain()


def a_clock_that_was_years_ahead_has_lost_nothing():
    """One other node, so that nobody can say who is right; and a start with the wrong clock, before anybody has spoken."""
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        first, = swarm.start(1)
        node, = swarm.start(1, env=env)
        node.ask("PUT", "/v1/kv/own/k", b"mine")
        value = node.put(b"for all")["key"]
        records = node.json("GET", "/v1/node")["records"]
        check(records >= 2, f"{records} records")
        for elapsed in (65, 130):  # Expired records are removed every minute.
            move(3 * 365 * DAY, elapsed)
            run_due_timers(node)
            check(node.json("GET", "/v1/node")["records"] == records, "records were removed")
            node.kill()
            node.start().wait_ready()
        check(node.json("GET", "/v1/node")["records"] == records, "records were removed at the start")
        move(-elapsed, elapsed)
        wait_for("the key", lambda: node.ask("GET", "/v1/kv/own/k")[2] == b"mine", 15)
        check(node.get(value) == b"for all" and first.get(value) == b"for all", "a value is lost")
        wait_for("it to be published again", lambda: "clock.republish" in open(node.dir + ".log").read(), 15)
        swarm.drain()


def what_a_member_refused_for_its_date_comes_when_the_clock_is_right():
    for seconds in (-2 * HOUR, 2 * HOUR):
        with Swarm() as swarm:
            env, move = movable_clock(swarm.dir)
            if not env:
                return f"SKIPPED: {move}"
            a, = swarm.start(1)
            b, = swarm.start(1, env=env)
            space = a.json("POST", "/v1/spaces", {})["id"]
            ticket = a.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]
            a.ask("PUT", f"/v1/kv/{space}/k", b"v")
            # A node refuses to write once a sync has shown that its clock is ahead, so the first sync must wait.
            a.process.send_signal(signal.SIGSTOP)
            check(b.json("POST", "/v1/spaces", {"ticket": ticket})["id"] == space, "not joined")
            move(seconds)
            check(b.ask("PUT", f"/v1/kv/{space}/early", b"w")[0] == 200, "the write before the first sync was refused")
            a.process.send_signal(signal.SIGCONT)
            wait_for("a sync with the wrong clock", lambda: any(
                event in node.tail() for node in (a, b) for event in ("spaces.clock", "spaces.refused")), 30)
            earlier = b if seconds < 0 else a
            wait_for("a report that blames neither clock", lambda: "cannot know which clock" in open(earlier.dir + ".log").read())
            move(0)
            check(b.ask("PUT", f"/v1/kv/{space}/l", b"w")[0] == 200, "it may not write")
            wait_for("the key", lambda: b.ask("GET", f"/v1/kv/{space}/k")[2] == b"v", 5)
            wait_for("both keys of it", lambda: all(a.ask("GET", f"/v1/kv/{space}/{k}")[0] == 200 for k in ("l", "early")), 5)
            check(a.ask("PUT", f"/v1/kv/{space}/m", b"w")[0] == 200, "the other may not write")
            swarm.drain()


def share_a_fast_clock(swarm):
    """Two members with a fast clock exchange the key "k" while a third member is stopped. Then both clocks are corrected.
    Returns the space and the three members, of which the third is still stopped, or None if clocks cannot be moved."""
    env, move = movable_clock(swarm.dir)
    if not env:
        return None
    a, b = swarm.start(2, env=env)
    c, = swarm.start(1)
    for node in a, b, c:
        node.options += ["--listen", node.listen]  # The members find each other again after a restart.
    space = a.json("POST", "/v1/spaces", {})["id"]
    for node in b, c:
        join(a, space, node)
    check(a.cli("kv", "put", "other", "o", "--space", space, "--wait", "3").returncode == 0, "the first write failed")
    for node in c, b, a:
        node.stop()
    for seconds in 365 * DAY, 0:
        move(seconds)
        for node in a, b:
            node.start().wait_ready()
        wait_for("a sync", lambda: all(n.json("GET", "/v1/spaces")["spaces"][0]["reached"] for n in (a, b)))
        if seconds:
            check(a.cli("kv", "put", "k", "fast", "--space", space, "--wait", "2").returncode == 0, "the write failed")
            for node in b, a:
                node.stop()
    return space, a, b, c


def join(owner, space, node):
    node.json("POST", "/v1/spaces", {"ticket": owner.json("POST", f"/v1/spaces/{space}/tickets", {"right": "write"})["ticket"]})


@extended
def entries_of_two_fast_clocks_reach_all_members_after_the_correction() -> str | None:
    with Swarm() as swarm:
        if not (shared := share_a_fast_clock(swarm)):
            return "SKIPPED: the clock cannot be moved"
        space, a, b, c = shared
        b.stop()
        c.start().wait_ready()
        wait_for("the misdated key", lambda: c.ask("GET", f"/v1/kv/{space}/k")[2] == b"fast", 20)
        new, = swarm.start(1)
        join(a, space, new)
        check(new.cli("kv", "space", "wait", space).returncode == 0, "the new replica stays incomplete")
        check(new.ask("DELETE", f"/v1/kv/{space}/k")[0] == 200, "the new replica lacks the key")
        b.start().wait_ready()
        wait_for("the deletion", lambda: all(n.ask("GET", f"/v1/kv/{space}/k")[0] == 404 for n in (a, b, c)), 20)
        check(not any(n.json("GET", f"/v1/spaces/{space}/conflicts")["conflicts"] for n in (a, b, c, new)), "a conflict is listed")
    return None


def leaving_with_a_fast_clock_saves_a_value_that_seems_expired() -> str | None:
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        node, = swarm.start(1, env=env)
        space = node.json("POST", "/v1/spaces", {})["id"]
        check(node.cli("kv", "put", "k", "v", "--space", space, "--ttl", "1h").returncode == 0, "the write failed")
        move(DAY)
        check(node.cli("kv", "space", "leave", space).returncode == 0, "the node has not left")
        check(any(name.startswith("unsent-") for name in os.listdir(node.dir)), "the value was not saved")
    return None


if __name__ == "__main__":
    main(a_wrong_clock_is_told_and_leaves_nobody_alone, a_clock_that_is_set_wrong_while_running_is_told,
         two_nodes_that_disagree_talk_and_say_so, a_clock_that_was_years_ahead_has_lost_nothing,
         what_a_member_refused_for_its_date_comes_when_the_clock_is_right,
         entries_of_two_fast_clocks_reach_all_members_after_the_correction, leaving_with_a_fast_clock_saves_a_value_that_seems_expired)
