#!/usr/bin/env python3
"""whole.py - tests `ghostnet sim --fidelity whole` with the guide's examples, the built-in workloads and faulty programs."""
import compileall
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/e2e"))
from libswarm import check, extended, main  # noqa: E402 - The import needs the path above.

PROGRAM = os.path.abspath(os.environ["GN_PROGRAM"])
FAIL = "async def fail(t, e): await asyncio.sleep(t); raise e\n"
RESTART = "[churn]\nrestart_within = 10s\nrestart_down = 5s\n"


def sim(*arguments: str, code: int = 0, typed: str = "") -> subprocess.CompletedProcess[str]:
    done = subprocess.run([PROGRAM, "sim", *arguments], capture_output=True, text=True, input=typed, timeout=800)
    check(done.returncode == code, f"sim {arguments} exited with {done.returncode}: {done.stderr[-1500:]}")
    return done


def result(*arguments: str, code: int = 0) -> dict:
    return json.loads(sim(*arguments, "--json", code=code).stdout)


def scenario(program: str, more: str = "", nodes: int = 2) -> str:
    """Writes a scenario. `program` is a built-in workload, or the body of main."""
    if not program.isalpha():
        body = textwrap.indent(textwrap.dedent(program), "    ")
        pathlib.Path("p.py").write_text(f"import asyncio, ghostnet, os, sys, time\nasync def main(node, machine):\n{body}\n")
    pathlib.Path("s.ini").write_text(f"[scenario]\nnodes = {nodes}\nduration = 1m\n[network]\nfidelity = whole\n"
                                     f"[workload]\nprogram = {program if program.isalpha() else 'p.py'}\n{more}")
    return "s.ini"


@extended
def the_registry_fails_shrinks_and_passes_when_corrected() -> None:
    folder = pathlib.Path(shutil.copytree(ROOT / "examples/sim/whole", "caf\u00e9 #1"))
    crashes = ("--set=churn.graceful=0%", "--set=churn.offline=fixed 2m")  # The bug needs a crash that lasts for over 100 s.
    first = result("run", str(folder / "registry.ini"), "--nodes", "3", "--set=nat.port_restricted=0%", *crashes, "--record", "a.plan", code=1)
    check(first["invariants"]["failures"][0]["invariant"] == "no-dead-service", first["invariants"])
    check(result("replay", "a.plan", code=1)["trace_hash"] == first["trace_hash"], "the replay differs")
    check(result("shrink", "a.plan", "--runs", "12", "-j1")["entries"] <= 3, pathlib.Path("a.small.plan").read_text())
    replay = sim("replay", "a.small.plan", code=1)
    check("differs" not in replay.stderr, "the reduced plan has another hash")
    check("the plan ends" not in replay.stdout + replay.stderr, "a replay that shows its failure warns about its end")
    end, failed_at = map(float, re.findall(r"^(?:end|failed-at) (.*)", pathlib.Path("a.small.plan").read_text(), re.M)[:2])
    check(end < failed_at + 120, f"the plan fails after {failed_at} s, and ends after {end} s")
    program = folder / "registry.py"
    program.write_text(program.read_text().replace("silence < 90", "silence < 100"))
    sim("replay", "a.small.plan", code=1)  # The same bug now shows later.
    program.write_text(program.read_text().replace('registry.put(name, "up")', 'registry.hold(name, "up", ttl=30)'))
    check(result("replay", "a.plan")["workload"]["checks"]["all-listed"] == {"count": 3, "ok": 3}, "finish did not run")


@extended
def a_full_member_downloads_little_and_catches_up_when_room_appears() -> str:
    """The last node fills a third of its store with a space of its own, and joins a space that grows to 5 MB and keeps changing."""
    def run(remedy: str, who: int) -> str:
        lines = sim("run", scenario(f"""
            KEYS = {{f"{{i}}/{{j}}" for i in range(10) for j in range(25)}}
            async def fill(space, batches):
                for i in range(batches):
                    await space.batch([ghostnet.Put(f"{{i}}/{{j}}", os.urandom(20000)) for j in range(25)])
            async def write():
                await asyncio.sleep(30)
                await fill(data, 10)
                while True:
                    await data.put("clock", str(machine.now), wait=2)  # Such a write is pushed, and not gossiped.
                    await asyncio.sleep(10)
            if machine.number == 0:
                data = await node.create_space("data")
                machine.shared["ticket"] = await data.ticket("read")
                writing = asyncio.create_task(write())
            else:
                own = await node.create_space("own-data")
                await fill(own, 6)
                data = await node.join_space(await machine.shared.wait("ticket"))
            async def problem():
                return next(s.trouble for s in await node.spaces() if s.id == data.id)
            await asyncio.sleep(machine.begin + 120 - machine.now)
            before = (await node.status()).bytes_in
            await asyncio.sleep(machine.begin + 1190 - machine.now)
            if machine.number == 2:
                machine.shared["stored"] = {{entry.key for entry in await data.keys()}}
            await asyncio.sleep(machine.begin + 1200 - machine.now)
            received, was_full = (await node.status()).bytes_in - before, bool(await problem())
            if machine.number == {who}:
                {remedy}
            await asyncio.sleep(15)
            if machine.number == 2:
                print("RESULT", received, was_full, bool(await problem()))
            await asyncio.sleep(60)
            """, "settle = 1s\n[group servers]\nnodes = 2\n[group small]\nnodes = 1\nnodes.options = storage.spaces-max=8MiB\n", nodes=3),
            "--duration", "21m", "-v")
        received, was_full, is_full = re.search(r"RESULT (\d+) (\w+) (\w+)", lines.stdout + lines.stderr).groups()
        check(was_full == "True" and int(received) < 4e6, f"the member received {received} bytes, and was full: {was_full}")
        check(is_full == "False", f"the member is still incomplete 15 s after: {remedy}")
        return f"{int(received) / 1e6:.1f} MB"
    # These deletions free no room, so only a sync can show the member that it is complete.
    delete = "for key in sorted(KEYS - machine.shared['stored']): await data.delete(key)"
    return ", ".join((run("await own.leave(force=True)", 2), run(delete, 0)))


@extended
def an_idle_default_space_sends_nothing_until_its_first_ticket() -> None:
    """The runs have the same seed, so the DHT's traffic differs only if the first commit shifts a timer. A restart then draws other
    random numbers, which changes that traffic by up to 3%. The run with tickets shows that the test can see a space's traffic."""
    def packets_sent(first_step: str) -> dict[str, float]:
        run = result("run", scenario(rf"""
            if machine.starts == 1:
                {first_step}
            async def count():
                reader, writer = await asyncio.open_unix_connection(machine.folder.parent / "ghostnet/api.sock")
                writer.write(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                lines = (await reader.read()).splitlines()
                writer.close()
                return sum(int(line.split()[1]) for line in lines if line.startswith(b'ghostnet_udp_packets_total{{direction="out"'))
            await asyncio.sleep((1800 if machine.starts == 1 else machine.end - 1) + machine.number / 10 - machine.now)
            machine.counter("first" if machine.starts == 1 else "restarted", await count())
            if machine.starts == 1:
                machine.crash(machine.number, 5)
            """, nodes=8), "--set=scenario.duration=1h")
        return run["workload"]["counters"]

    unused, used, shared = map(packets_sent, ("pass", 'await node.space().put("k", "v")', "await node.space().ticket()"))
    print(f"packets without a default space: {unused}, with one: {used}, after a ticket: {shared}")
    for phase, noise in ("first", 0.002), ("restarted", 0.06):
        check(0 < used[phase] <= unused[phase] * (1 + noise) < shared[phase] / 2, f"the {phase} nodes have sent too many or too few packets")


@extended
def an_idle_space_lists_one_member_and_stays_open_to_new_members() -> None:
    """After the first records have expired, the issuer of the tickets crashes, so only the DHT leads to the other member."""
    run = result("run", scenario(r"""
        async def until(minute): await asyncio.sleep(60 * minute - machine.now)
        async def lookups():
            reader, writer = await asyncio.open_unix_connection(machine.folder.parent / "ghostnet/api.sock")
            writer.write(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
            lines = (await reader.read()).splitlines()
            writer.close()
            return sum(int(line.split()[1]) for line in lines if line.startswith(b"ghostnet_lookups_total"))
        async def join():
            for name in names:
                await (await node.join_space(await machine.shared.wait(name), name)).wait_synced(60)
        names = [f"s{i}" for i in range(8)]
        if machine.starts > 1:
            return
        if machine.number == 1:
            for name in names:
                machine.shared[name] = await (await node.create_space(name)).ticket("write")
        elif machine.number == 2:
            await join()
        await until(20)
        before = await lookups()
        await until(70)
        machine.gauge("lookups", await lookups() - before)
        if machine.number == 0:
            await until(70.1)
            machine.crash(1, 3600)
            await until(72)
            await join()
            machine.check("joined", True)""", nodes=3), "--duration", "75m")["workload"]
    lookups = run["gauges"]["lookups"]
    check(run["checks"]["joined"]["ok"] == 1 and 0 < lookups["max"] - lookups["min"] <= 16, run)


@extended
def idle_halves_of_a_space_find_each_other() -> None:
    """The members join during a partition, with a ticket that names no node. Neither half misses a member or needs more neighbours."""
    subprocess.run([PROGRAM, "-q", "secrets", "keys", "space"], check=True)
    ticket = pathlib.Path("keys/owner.ticket").read_text().strip()  # With a write ticket, an incomplete half would keep searching.
    run = result("run", scenario(f"""
        async def until(minute): await asyncio.sleep(machine.begin + 60 * minute - machine.now)
        async def count_keys(): return sum([await has_key(str(i)) for i in range(machine.count)])
        async def has_key(key):
            try: return bool(await space.get(key))
            except ghostnet.NotFound: return False
        await until(2)
        space = await node.join_space({ticket!r}, "s")
        await space.work_offline()
        await space.put(str(machine.number), "v")
        await until(15)
        machine.gauge("keys", await count_keys())
        while await count_keys() < machine.count:
            await asyncio.sleep(300)
        machine.check("healed", True)""", "[partition]\nkind = islands\ngroups = 2\nat = 1m\nfor = 15m\n", nodes=8),
        "--duration", "70m")["workload"]
    keys = run["gauges"]["keys"]
    check((keys["min"], keys["max"]) == (4, 4) and run["checks"].get("healed") == {"count": 8, "ok": 8}, run)


def the_workload_of_the_guide_runs_in_a_sweep() -> None:
    guide = (ROOT / "docs/guides/whole-nodes.md").read_text()
    for language, name in (("python", "chat.py"), ("ini", "chat.ini")):
        pathlib.Path(name).write_text(re.findall(rf"```{language}\n(.*?)```", guide, re.S)[0])
    run = result("run", "chat.ini", "--operations", "o.csv", "--report", "r.json")
    check(run["workload"]["count"] == pathlib.Path("o.csv").read_text().count(",delivery,") > 40, run["workload"])
    check(json.loads(pathlib.Path("r.json").read_text())["report"]["invariants"][0]["checked"] == 4, "the report lacks the check")
    check(result("sweep", "chat.ini", "--seeds", "1", "--out", "study")["trace_hash"] == run["trace_hash"], "the sweep differs")
    check("ran nothing" in sim("sweep", "chat.ini", "--seeds", "1", "--out", "study").stderr, "a repeated sweep looks like a new one")
    pathlib.Path("chat.py").write_text("# Another program.")
    check("differs" in sim("sweep", "chat.ini", "--seeds", "1", "--out", "study", code=2).stderr, "a sweep mixes two programs")


@extended
def the_built_in_workloads_are_repeatable() -> None:
    for name, size in ("space", ""), ("folder", "20000"), ("files", "20000"):
        a, b = (result("run", scenario(name, f"arguments = 5 {size}\nsettle = 30s\n" + RESTART, 3)) for _ in range(2))
        check(a["trace_hash"] == b["trace_hash"] and a["workload"]["ok"] > 0 and a["invariants"]["checked"] > 0, f"{a}\n{b}")


@extended
def the_order_of_a_set_of_tasks_is_not_the_order_of_creation() -> None:
    sim("run", scenario("""
        items = list(range(20))
        machine.check("as-completed", [await f for f in asyncio.as_completed([asyncio.sleep(0, i) for i in items])] != items)
        done, _ = await asyncio.wait([asyncio.create_task(asyncio.sleep(0, i)) for i in items])
        machine.check("wait", [task.result() for task in done] != items)"""))


@extended
def timers_fire_in_order_and_never_early() -> None:
    program = """
        loop = asyncio.get_running_loop()
        for delay in [0.2, 0.1, 1, 1e-9] * 25:
            began = time.time(), time.monotonic(), machine.now
            await asyncio.sleep(delay)
            machine.check("slept", all(now - then >= delay for now, then in zip((time.time(), time.monotonic(), machine.now), began)), "")
        deadline, passed = loop.time() + 0.4, asyncio.Event()
        def rearm():
            loop.call_at(deadline, rearm) if loop.time() <= deadline else passed.set()
        rearm()
        await passed.wait()
        fired = []
        for number in range(20):
            loop.call_later(5, fired.append, number)
        await asyncio.sleep(5)
        assert fired == list(range(20)), fired
    """
    check(result("run", scenario(program))["workload"]["checks"]["slept"] == {"count": 200, "ok": 200}, "a sleep was too short")


@extended
def the_program_sees_only_its_own_tasks_and_can_pickle_a_clock() -> None:
    program = """
        import copy, pickle
        worker = asyncio.create_task(asyncio.sleep(1))
        machine.check("tasks", asyncio.all_tasks() == {asyncio.current_task(), worker}, "")
        await asyncio.gather(*(asyncio.all_tasks() - {asyncio.current_task()}))
        class Bucket:
            clock = time.monotonic
        functions = [Bucket().clock, time.time_ns, time.gmtime, time.strftime, time.sleep, os.urandom, asyncio.gather]
        machine.check("copies", pickle.loads(pickle.dumps(functions)) == copy.deepcopy(functions) == functions, "")
    """
    checks = result("run", scenario(program))["workload"]["checks"]
    check(checks == dict.fromkeys(("tasks", "copies"), {"count": 2, "ok": 2}), checks)


@extended
def only_the_boot_clock_counts_a_suspend() -> None:
    program = """
        began = machine.now, time.clock_gettime(time.CLOCK_BOOTTIME), time.monotonic()
        await asyncio.sleep(machine.end - machine.now)
        machine.check("boot", abs(time.clock_gettime(time.CLOCK_BOOTTIME) - began[1] - (machine.now - began[0])) < 0.001, "")
        machine.record("suspended", machine.now - began[0] - (time.monotonic() - began[2]))
    """
    run = result("run", scenario(program, "[clock]\nsuspend_every = 20s\nsuspend_for = 10s\n", 4))["workload"]
    check(run["checks"]["boot"] == {"count": 4, "ok": 4} and run["p95_ms"] > 9000, run)


def a_free_lock_takes_one_round_trip_and_its_loss_is_noticed_in_virtual_time() -> None:
    """Three machines vote, and the fourth takes locks. A round trip takes 400 ms, plus up to 42 ms on the access links."""
    program = """
        if machine.number == 0:
            machine.shared["ticket"] = await (await node.create_space("app")).ticket("write")
        else:
            await node.join_space(await machine.shared.wait("ticket"), "app")
        space = node.space("app")
        await space.wait_synced(3600)
        machine.shared[f"id {machine.number}"] = (await node.status()).id
        if machine.number == 0:
            ids = [await machine.shared.wait(f"id {number}") for number in range(4)]
            await space.set_voters(ids[:3])
            await space.put("synced", "", wait=4)
            machine.shared["voters"] = True
            fence = await machine.shared.wait("fence")
            async with await space.lock("cut") as lock:
                machine.check("exclusive", "lost" in machine.shared and lock.fence > fence)
        if machine.number == 3:
            await machine.shared.wait("voters")
            await asyncio.sleep(machine.begin - machine.now)
            await (await space.lock("connect")).release()
            for number in range(20):
                began = machine.now
                async with await space.lock(f"free {number % 4}"):
                    machine.check("one-round-trip", 0.4 <= machine.now - began < 0.5, machine.now - began)
            lock = await space.lock("cut")
            machine.shared["fence"] = lock.fence
            await lock.wait(12)
            machine.isolate(3, 30)
            try:
                await lock.wait(9)
            except ghostnet.LockLost:
                machine.shared["lost"] = True
        await asyncio.sleep(machine.end - machine.now)
    """
    pathlib.Path("far.csv").write_text("400\n")
    run = result("run", scenario(program, nodes=4), "--set=network.latency=far.csv", "--set=network.jitter=0%")["workload"]
    check(run["checks"] == {"one-round-trip": {"count": 20, "ok": 20}, "exclusive": {"count": 1, "ok": 1}}, run)


@extended
def hashes_and_monotonic_clocks_differ_between_machines_and_starts() -> None:
    program = """
        own = machine.shared[f"{machine.number} {machine.starts}"] = hash("a"), time.monotonic() - machine.now
        for other in f"{machine.number} {machine.starts - 1}", f"{1 - machine.number} {machine.starts}":
            if other in machine.shared:
                machine.check("differ", all(abs(a - b) > 0.01 for a, b in zip(own, machine.shared[other])), other)
        machine.check("reboot", (time.monotonic() < 60) == (machine.starts > 1))
    """
    checks = result("run", scenario(program, RESTART))["workload"]["checks"]
    check(checks == {"differ": {"count": 4, "ok": 4}, "reboot": {"count": 4, "ok": 4}}, checks)


@extended
def a_clean_exit_closes_generators_and_finalizes_globals() -> None:
    scenario("pass  # The file is replaced below.", RESTART + "graceful = 100%\n")
    pathlib.Path("p.py").write_text(textwrap.dedent("""
        import asyncio, gzip, pathlib
        LAST = pathlib.Path("last")
        class Note:
            def __del__(self): LAST.touch()
        async def jobs():
            try:
                yield pathlib.Path("lock").touch()
            finally:
                pathlib.Path("lock").unlink()
        async def main(node, machine):
            global LOG, NOTE
            if machine.starts > 1:
                machine.check("clean", not pathlib.Path("lock").exists() and LAST.exists() and gzip.open("log").read() == b"x")
            LOG, NOTE, queue = gzip.open("log", "wt"), Note(), jobs()
            LOG.write("x")
            async for _ in queue:
                await asyncio.sleep(1000)
        """))
    check(result("run", "s.ini")["workload"]["checks"] == {"clean": {"count": 2, "ok": 2}}, "a check is missing")


@extended
def a_run_ignores_edits_and_a_sweep_keeps_an_edited_plan() -> None:
    program = """
        machine.check("edited", "old" == "ol" + "d")
        text = open(__file__).read().replace('"old" ==', '"new" ==', 1)
        open(__file__, "w").write(text)
    """
    check(result("run", scenario(program, RESTART))["workload"]["checks"]["edited"] == {"count": 4, "ok": 4}, "the run has two versions")
    plan = pathlib.Path(result("sweep", "s.ini", "--seeds", "1", "--plans", "kept", code=1)["plan"])
    sim("sweep", "s.ini", "--seeds", "1", "--plans", "kept", code=1)
    plan.write_text(edited := plan.read_text() + "# This is my edit.\n")
    sim("sweep", "s.ini", "--seeds", "1", "--plans", "kept", code=1)
    check([path.read_text() for path in plan.parent.glob("*.plan.*")] == [edited], os.listdir("kept"))


@extended
def packages_may_catch_and_raise_exceptions() -> None:
    for path, text in (("site-packages/retry.py", "async def attempt(work):\n    try:\n        await work\n    except KeyError:\n        pass\n"),
                       ("app/core.py", "async def fail():\n    return {}['absent']\n")):
        pathlib.Path(path).parent.mkdir()
        pathlib.Path(path).write_text(text)
    imports = "sys.path.append(sys.path[0] + '/site-packages')\nimport app.core, retry\n"
    sim("run", scenario(imports + "await retry.attempt(asyncio.create_task(app.core.fail()))"))
    check("core.py:2: KeyError" in sim("run", scenario(imports + "await app.core.fail()"), code=1).stderr, "the violation names the caller")


@extended
def a_pager_may_pause_or_quit() -> None:
    program = """
        sys.stdout._simulator.turn_ticks = 29  # The watchdog would now end this turn after one second.
        print("x" * 200000)
        machine.check("home", os.path.samefile(os.path.expanduser("~"), machine.folder), "")
    """
    command = [PROGRAM, "sim", "run", scenario(program), "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as run:
        run.stderr.read(1)
        time.sleep(2)
        run.stderr.close()
        output = run.stdout.read()
    check(run.returncode == 0 and json.loads(output)["workload"]["checks"]["home"] == {"count": 2, "ok": 2}, output)
    check("no closing quotation" in sim("run", scenario(program, "arguments = it's"), code=2).stderr, "an open quote is no setup error")


@extended
def only_files_survive_a_restart_and_only_a_shutdown_cleans_up() -> None:
    program = """
        machine.check("variables", not hasattr(sys, "seen"))
        machine.check("files", os.path.exists("seen") == (machine.starts == 2))
        if machine.starts == 2 and open("seen").read():
            machine.record("flushed", 0)
        sys.seen = open("seen", "w")
        sys.seen.write("buffered")
        try:
            await asyncio.Event().wait()
        finally:
            with machine.measure("cleanup"):
                await node.status()"""
    for graceful, cleanups in ((0, 0), (100, 4)):
        run = result("run", scenario(program, f"{RESTART}graceful = {graceful}%"))
        check((run["invariants"]["checked"], run["workload"]["ok"]) == (8, cleanups), run["workload"])


@extended
def clocks_and_random_numbers_follow_the_seed() -> None:
    scenario("""
        import datetime, random, uuid
        before = time.time()
        machine.check("asctime", time.asctime() == time.ctime())
        done, _ = await asyncio.wait([asyncio.create_task(asyncio.sleep(100, i)) for i in range(20)])
        machine.check("slept", abs(time.time() - before - 100) < 0.001)
        for _ in range(20):
            deadline = time.monotonic() + 0.1
            while time.monotonic() < deadline:
                await asyncio.sleep(deadline - time.monotonic())
        async def start(i):
            print(i, end=" ")
        for task in asyncio.as_completed([start(i) for i in range(50)]):
            await task
        print(datetime.datetime.now(), uuid.uuid4(), random.random(), random.Random().random(), set("abcdef"), [t.result() for t in done])""")
    a, b, other = (sim("run", "s.ini", "--seed", seed).stderr for seed in "112")
    check(a == b != other and re.search(r"102.000 machine 0: (\d+ ){50}2096-", a), f"{a}{b}{other}")


@extended
def a_stream_has_the_bandwidth_of_the_scenario() -> None:
    run = result("run", scenario("""
        async def count(reader, writer):
            writer.write(b"%d" % len(await reader.read()))
        if machine.number == 0:
            server = await node.start_server(count, "count", anyone=True)
            machine.shared["id"] = (await node.status()).id
            await asyncio.Event().wait()
        with machine.measure("send"):
            reader, writer = await node.open_stream(machine.shared["id"], "count")
            writer.write(bytes(2000000))
            writer.write_eof()
            machine.check("complete", await reader.read() == b"2000000")""", "[network]\nup = 1Mbit"))
    check(16000 < run["workload"]["p50_ms"] < 24000, run["workload"])


@extended
def a_partition_fails_the_pass_criteria() -> None:
    more = "[users]\nlookup_every = 2s\nput_every = 20s\nget_every = 10s\n[pass]\noperations_ok = 100%\nvalues_kept = 100%\n"
    check(result("run", scenario("pass\n", more, 6))["lookups"]["succeeded"] > 100, "too few lookups")
    run = result("run", "s.ini", "--set", "partition.for=15s", code=1)
    check(run["packets"]["cut"] > 0 and run["lookups"]["wrong"] > 0, run)
    for seed in "1234":
        check(result("run", "lookup", "--fidelity=whole", "--nodes=2", "--duration=20m", "--set=scenario.calm=no", "--set=partition.for=5m",
                     "--seed", seed)["packets"]["cut"] > 0, "both machines are in the same group")


@extended
def operations_that_hang_or_are_cancelled_are_counted() -> None:
    run = result("run", scenario("""
        async def hang():
            with machine.measure("hang"):
                await asyncio.Event().wait()
        machine.record("quick", 0)
        try:
            await asyncio.wait_for(hang(), 1)
        except asyncio.TimeoutError:
            await hang()""", "[churn]\ncrash = 50%\n[pass]\noperations_ok = 100%"), code=1)
    check(run["workload"]["operations"]["hang"] == {"count": 6, "ok": 0}, run["workload"])
    check(any("'hang' had lasted more than a minute" in warning for warning in run["warnings"]), run["warnings"])


@extended
def the_shrinker_keeps_the_line_of_an_exception() -> None:
    sim("run", scenario("""
        machine.shared[str(machine.number)] = True
        await asyncio.sleep(40)
        machine.shared["1"]
        {}[machine.starts] if machine.starts == 2 else None""", RESTART), "--record", "b.plan", code=1)
    check("p.py:7:" in result("shrink", "b.plan", "--runs", "8", "-j1")["text"], pathlib.Path("b.small.plan").read_text())


@extended
def an_incomplete_cleanup_or_finish_is_reported() -> None:
    program = "try: await asyncio.Event().wait()\nfinally: await asyncio.sleep(6)"
    check("cleanup has exceeded" in result("run", scenario(program, RESTART + "graceful = 100%"))["warnings"][0], "the kill is silent")
    scenario("""
        machine.check("clean", not (machine.folder / "lock").exists())
        (machine.folder / "lock").touch()
        try: await asyncio.Event().wait()
        finally:
            await asyncio.sleep(3)
            (machine.folder / "lock").unlink()""", RESTART + "graceful = 100%")
    check(not result("run", "s.ini", "--set=churn.restart_down=0s")["warnings"], "an immediate restart has cut the cleanup short")
    for body, code, text in (("sys.exit()", 1, "SystemExit"), ("asyncio.create_task(main(0, 0)); asyncio.create_task(main(0, 0)).cancel()", 0, "")):
        scenario("while True: await asyncio.wait_for(asyncio.gather(asyncio.sleep(9)), 30)", RESTART + "graceful = 100%")
        with open("p.py", "a") as file:
            file.write(f"async def finish(machines): {body}\n")
        check(text in sim("run", "s.ini", code=code).stderr, f"expected {text} after {body}")


@extended
def every_report_has_the_warnings_of_its_runs() -> None:
    scenario("""
        async def fail():
            await asyncio.sleep(machine.end - machine.now)
            raise ConnectionError
        task = asyncio.create_task(fail())
        machine.record("get", 0, "missing")
        await machine.shared.wait("tikcet")""", "settle = 5s\nmeasure = gte\n[network]\nmtu = 9000\nmtu_share = 100%\n[churn]\ncrash = 10%")
    warnings = result("run", "s.ini", "--report", "r.html")["warnings"]
    expected = ("the MTU", "crash has stopped no", ".py:6", "tikcet", "gte", "never succeeded", "no check")
    check(len(warnings) == len(expected) and all(text in warning for text, warning in zip(expected, warnings)), warnings)
    outputs = [sim("run", "s.ini").stdout, sim("sweep", "s.ini", "--seeds=1..3", "--out=warned").stderr, sim("report", "warned").stderr]
    comparison = subprocess.run([PROGRAM, "sim", "compare", "warned", "warned", "--json"], capture_output=True, text=True)
    outputs += [comparison.stdout, comparison.stderr, *(pathlib.Path(name).read_text() for name in ("r.html", "warned/report.html"))]
    for output in outputs:
        check(all(text in output for text in expected), output[-1500:])
    check("no check (3 of 3 seeds, first with seed 1)" in outputs[1], outputs[1])


def a_reduced_plan_that_passes_is_an_error() -> None:
    sim("run", scenario(f"os.rmdir({os.path.abspath('once')!r}) if os.path.isdir({os.path.abspath('once')!r}) else sys.exit()\nassert False",
                        "settle = 1s"), "--only-plan", "--record", "c.plan")
    os.mkdir("once")
    check("not deterministic" in sim("shrink", "c.plan", "--runs", "1", code=1).stderr, "the shrinker reports success")


@extended
def a_slow_disk_delays_writes() -> None:
    fast, slow = (result("run", scenario("space", more))["workload"] for more in ("", "[disk]\nslow = 100%\nslow_by = 500ms"))
    check(slow["p50_ms"] > fast["p50_ms"] + 400, (fast, slow))


@extended
def a_plan_has_only_actions_that_run() -> None:
    sim("run", scenario("space", "[churn]\nsession = fixed 9s\noffline = fixed 9s\nwarm_up = 0s"), "--only-plan", "--record", "d.plan")
    plan = pathlib.Path("d.plan").read_text()
    times = [float(time) for time in re.findall(r"^([\d.]+) 1 ", plan, re.M)]
    check(200 < max(times) <= float(re.findall(r"^work-end (.*)", plan, re.M)[0]), plan)
    for old, new, text in ((f"{max(times):.6f} 1 ", "300 1 ", "after work-end"), (" 1 crash", " 1 nat symmetric", "already started")):
        pathlib.Path("d.plan").write_text(plan.replace(old, new))
        check(text in sim("replay", "d.plan", code=2).stderr, new)


@extended
def an_interrupted_run_writes_a_valid_plan() -> None:
    program = "await asyncio.sleep(150); machine.check('x', False); print('failed'); await asyncio.Event().wait()"
    arguments = ["run", scenario(program, "[churn]\nsession = fixed 10m\noffline = fixed 9s\nwarm_up = 0s"), "--duration", "300h", "--failed-plan", "i.plan"]
    with subprocess.Popen([PROGRAM, "sim", *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as run:
        check(sum(1 for _, line in zip(range(3), filter(lambda line: "failed" in line, run.stderr))) == 3, "the program has not run")
        run.terminate()
        run.communicate(timeout=100)
    check("false" in sim("replay", "i.plan", code=1).stderr, "the replay has another result")


@extended
def a_sweep_counts_a_measured_zero() -> None:
    summary = sim("sweep", scenario("await asyncio.sleep(machine.begin - machine.now); machine.record('local', 0)"), "--seeds", "1..3").stdout
    check("operation p50" in summary and "traffic per node" in summary, summary)


@extended
def a_stored_failure_is_a_failure_whatever_its_name() -> None:
    for name, more in ("ok", ""), ("interrupted", ""), ("missing", "{}[1]"):
        scenario(f"machine.check({name!r}, False)\n{more}", "settle = 1s")
        pathlib.Path("run.jsonl").write_text(sim("run", "s.ini", "--json", code=1).stdout)
        sim("merge", "run.jsonl", code=1)
        sim("sweep", "s.ini", "--seeds=1", "--out", name, code=1)
        errors = sim("report", name, code=1).stderr
        check("1 of 1 seeds failed" in errors and "have finished" not in errors, errors)


@extended
def a_caught_exception_keeps_no_variable_alive() -> None:
    sim("run", scenario("""
        import contextlib, gc, weakref
        gc.disable()
        alive = weakref.WeakSet()
        def work():
            alive.add(lease := asyncio.Lock())
            with contextlib.nullcontext():
                machine.check("variables", set(locals()) <= {"alive", "lease", "contextlib", "machine"})
                raise ValueError
        with contextlib.suppress(ValueError):
            work()
        machine.check("freed", not alive)""", "settle = 1s"))


@extended
def garbage_is_collected_at_the_same_time_whatever_was_allocated() -> None:
    program = """
        class Cycle:
            def __del__(self): machine.record("collected", machine.now - began)
        began, cycle = machine.now, Cycle()
        cycle.me = cycle
        await asyncio.sleep(0.1)
        del cycle
        kept = []
        for _ in range(600):
            kept.append([[] for _ in range({})])
            await asyncio.sleep(0.1)
        """
    first, second = (result("run", scenario(program.format(lists), "settle = 1s"))["workload"]["operations"] for lists in (1, 300))
    check("collected" in first and first == second, f"{first} differs from {second}")


@extended
def open_generators_close_in_the_order_of_their_start() -> None:
    run = result("run", scenario("""
        global generators
        closed = []
        async def generate(number):
            try:
                yield
            finally:
                machine.check("in-order", number == len(closed))
                closed.append(number)
        generators = [generate(number) for number in range(20)]
        for generator in generators:
            await anext(generator)
        """, "settle = 1s"))
    check(run["workload"]["checks"] == {"in-order": {"count": 40, "ok": 40}}, run["workload"])


@extended
def wrong_clocks_end_with_the_other_faults() -> None:
    sim("run", scenario("folder", "[clock]\nwrong = 50%\njump = 1h", 4), "--duration=3m", "--seed=6")


@extended
def datetime_is_the_real_class_with_a_virtual_clock() -> None:
    sim("run", scenario("""
        from datetime import datetime, timedelta
        machine.shared["min"] = datetime.min
        assert machine.shared["min"] == datetime.min and isinstance(datetime.max, datetime)
        os.environ["TZ"] = "XXX-6"
        time.tzset()
        assert datetime.now() - datetime.utcnow() == timedelta(hours=6) and datetime.now().year == datetime.today().year == 2096""", "settle = 1s"))


@extended
def main_may_leave_an_asynchronous_generator() -> None:
    sim("run", scenario("""
        async def numbers():
            try: yield 1
            finally: await asyncio.sleep(0.1)
        async for _ in numbers(): break""", "settle = 1s"))


@extended
def items_that_are_lost_everywhere_are_reported() -> None:
    pathlib.Path("wipe.csv").write_text("40 a crash\n40 b crash\n59 a new\n59 b new\n")
    for name in ("space", "folder"):
        done = subprocess.run([PROGRAM, "sim", "run", scenario(name, "arguments = 5\nsettle = 5s\n[churn]\ntrace = wipe.csv"), "--json"],
                              capture_output=True, text=True)
        run = json.loads(done.stdout)
        deliveries = run["workload"]["operations"]["delivery"]
        check("lost everywhere" in str(run["warnings"]) and deliveries["count"] > deliveries["ok"] > 0, run)


@extended
def public_nodes_need_no_relay() -> None:
    log = sim("run", scenario("pass\n", nodes=4), "-v").stderr
    check(log.count("node.ready") == 4 and "reach.relay.reserved" not in log, log)


@extended
def deliveries_that_never_happen_are_counted() -> None:
    for name in ("space", "folder"):
        run = result("run", scenario(name, "arguments = 5\nsettle = 20s\n[network]\nloss = 100%"), code=1)
        check(run["workload"]["operations"]["delivery"]["ok"] == 0, run["workload"])


@extended
def crashes_do_not_accumulate_memory() -> None:
    scenario("space", "[churn]\nsession = fixed 4s\noffline = fixed 1s\nwarm_up = 0s\n", 3)
    few, many = (result("run", "s.ini", "--duration", duration) for duration in ("1m", "4m"))
    growth = 3 * (many["bytes_per_node"] - few["bytes_per_node"]) / (many["churn"]["crashes"] - few["churn"]["crashes"])
    check(growth < 400000, f"each crash costs {growth:.0f} bytes")


@extended
def faulty_programs_are_reported() -> None:
    for body, *expected in (("await asyncio.sleep(7); {}[1]", "machine 0 failed at 7.000 s", 'p.py", line 3', "exception.KeyError"),
                            ("await asyncio.sleep(325); asyncio.create_task(asyncio.sleep('')); await asyncio.sleep(99)", "at 325.000 s", "TypeError"),
                            ("time.sleep(1)", "p.py:3: time.sleep blocks"),
                            ("import threading; threading.Event().wait(2)", "p.py:3: a wait for a thread"),
                            ("machine.check('x', [True, False])", "p.py:3: invalid condition: expected True or False, got list"),
                            ("try: machine.check('x y', False)\nexcept Exception: pass", "invalid name", "exception.ValueError"),
                            ("machine.record('x')", "exception.TypeError"),
                            ("ghostnet.Client().status()", "ghostnet.Client blocks"),
                            ("await ghostnet.aio.Client('elsewhere').status()", "real network"),
                            ("import _signal as s; assert 4 < s.setitimer(s.ITIMER_PROF, 0.1)[0] < 5.1\n"  # This shortens the watchdog's time.
                             "while True: await asyncio.sleep(0)", "p.py:4: the program has computed"),
                            ("machine.check('x', node.status())", "got coroutine"),
                            ("import signal; signal.alarm(1)", "timer signal"),
                            ("import signal; signal.setitimer(signal.ITIMER_REAL, 1)", "timer signal"),
                            ("import select; sys.stdout._simulator.turn_ticks = 29; select.select([], [], [])", "p.py:3: the program has blocked"),
                            ("machine.measure('m')(main)", "not a decorator"),
                            ("os._exit(0)", "program.died")):
        errors = sim("run", scenario(body), code=1).stderr
        check(all(text in errors for text in expected), f"{body}: {errors}")
    for body in "asyncio.get_running_loop().add_signal_handler(15, print)", "import signal; signal.signal(15, print)":
        warnings = result("run", scenario(body))["warnings"]
        check(any("signal handler" in text for text in warnings), warnings)
    body = "machine.shared.setdefault('lost', []).append(1)\nmachine.shared['kept'] = []\nmachine.shared['kept'] += [1]"
    warnings = [text for text in result("run", scenario(body))["warnings"] if "machine.shared" in text]
    check(len(warnings) == 1 and "'lost'" in warnings[0], warnings)
    scenario("""
        machine.shared['assigned'] = items = []
        items.append(1)
        machine.measure('m')
        import logging; logging.captureWarnings(True); node.status()
        return node.status() if machine.number else False""")
    with open("p.py", "a") as file:
        file.write("async def finalize(machines): pass\n")
    warnings = str(result("run", "s.ini")["warnings"])
    check(all(word in warnings for word in ("'assigned'", "without `with`", "returned False", "instead of awaiting it", "finalize(machines)", "never awaited")), warnings)
    scenario("machine.shared['nested'] = {'n': [0]}\nmachine.shared['nested']['n'][0] += 1\nmachine.shared['read'] = {'a', 1.5}\nmachine.shared['read']")
    with open("p.py", "a") as file:
        file.write("async def finish(machines):\n    with machines[0].measure('m'): raise asyncio.TimeoutError\n")
    warnings = result("run", "s.ini")["warnings"]
    check([word in str(warnings) for word in ("'nested'", "'read'", "in finish")] == [True, False, True], warnings)
    sim("run", scenario("{}[1]"), "--record", "early.plan", code=1)
    scenario("await asyncio.sleep(9); {}[1]")
    check("[pass]" in sim("replay", "early.plan", code=1).stderr, "the replay does not mention the criteria")
    check("SyntaxError" in sim("run", scenario("1 +"), code=2).stderr, "no setup error")
    sim("shrink", "early.plan", code=2)


@extended
def a_program_keeps_its_files_on_its_machine() -> None:
    os.environ["XDG_STATE_HOME"] = os.getcwd()
    try:
        sim("run", scenario("""
            import tempfile
            machine.check('xdg', not {'XDG_STATE_HOME', 'XDG_DATA_HOME'} & set(os.environ))
            machine.check('temporary', not os.listdir(tempfile.gettempdir()))
            machine.check('client', (await ghostnet.aio.Client().status()).id == (await node.status()).id)
            tempfile.mkdtemp()""", RESTART))
    finally:
        del os.environ["XDG_STATE_HOME"]
    program = "log = open('log', 'w')\nasync def main(node, machine): print('line', file=log, flush=True)\n"
    pathlib.Path("p.py").write_text(program)
    sim("run", "s.ini")


@extended
def every_option_of_the_guide_runs() -> None:
    options = ("node.network-key=yes dht.ttl=1h dht.store-max=64MiB storage.spaces-max=64MiB transport.congestion=cubic transport.connections-max=50",
               "nat.search=no nat.relay=on nat.relay-rate=1MB nat.relay-month=1GB limits.up=1MB limits.down=1MB limits.peer-up=1MB "
               "limits.peer-down=1MB limits.month=1GB limits.fetched=1GB")
    for line in options:
        sim("run", scenario("space", f"settle = 20s\n[nodes]\noptions = {line}"))
    check("cannot use the option" in sim("run", "s.ini", "--set=nodes.options=node.network-hidden=yes", code=2).stderr, "no refusal")


@extended
def settings_that_have_no_effect_are_reported() -> None:
    scenario("space")
    for option, code, text in (("--set=disk.error=1%", 2, "[disk] error"), ("--warm", 2, "--warm"), ("--nodes=1001", 2, "at most 1000"),
                               ("--set=nodes.options=nat.portmap=yes", 2, "nat.portmap"), ("--memory=1MiB", 1, "out of memory"),
                               ("--set=workload.arguments=10s", 2, "without a unit"), ("--set=workload.arguments=5 1000", 2, "at most a number"),
                               ("--set=network.loss=100%", 1, "never synced"),
                               ("--set=churn.restart_within=1h", 2, "rolling restart")):
        check(text in sim("run", "s.ini", option, code=code).stderr, option)
    few_files = subprocess.run(["sh", "-c", 'ulimit -n 40; exec "$0" sim run s.ini', PROGRAM], capture_output=True, text=True)
    check("ulimit -n" in few_files.stderr, few_files.stderr)
    check("program has no effect" in sim("run", "s.ini", "--nodes=20", "--fidelity", "model", "-q").stderr, "no warning")
    for more, text in (("[pass]\noperation_p95 = 0s", "above zero"), ("[pass]\ntraffic = 0", "above zero"), ("[nat]\nsymmetric = 100%", "at least 5 nodes"),
                       ("[churn]\ncrowd = 50%\ncrowd_within = 1m", "crowd has joined"), ("[churn]\ncrowd = 10%", "less than one node"),
                       ("[churn]\ncrash = 50%\ncrash_at = 2m", "after the end"),
                       ("[clock]\nsuspend_every = 1s\nsuspend_for = 1m", "suspend_for"), ("[churn]\ngraceful = 50%", "graceful has no effect"),
                       ("[scenario]\nrecover = 10s", "recover has no effect"),
                       ("[burst]\nconcurrency = 4", "concurrency has no effect"), ("[disk]\nspare_last_copy = no", "spare_last_copy has no effect")):
        check(text in sim("run", scenario("space", more), code=2).stderr, more)
    sim("show", scenario("space", "[churn]\ncrash = 0%\ncrash_at = 10s"))  # This is the control run of an experiment.


@extended
def the_timeline_of_the_election_shows_the_failover_bug() -> None:
    for name in "election.py", "election.ini":
        shutil.copy(ROOT / "examples/sim/whole" / name, name)
    sim("run", "election.ini", "--duration=2m", "--set=workload.settle=1s", "--record", "e.plan", "--report", "e.json", code=1)
    output = json.loads(pathlib.Path("e.json").read_text())["report"]["timeline"]["output"]
    failure = next(event for event in output if event["event"] == "failure")
    check(failure["text"].startswith("one-leader") and any("as saved on disk" in event["text"] for event in output[:output.index(failure)]), output)
    pathlib.Path("fixed.py").write_text(pathlib.Path("election.py").read_text().replace("saved.exists()", "False"))
    sim("replay", "e.plan", "--program", "fixed.py")


def a_program_pauses_a_node_stalls_its_disk_and_shuts_it_down() -> None:
    run = result("run", scenario("""
        async def seconds_of(request):
            began = machine.now
            await request
            return round(machine.now - began)

        if (machine.number, machine.starts) == (1, 1):
            space = await node.create_space("app")
            await asyncio.sleep(40 - machine.now)
            machine.pause(1, 3)
            machine.pause(1, 1)
            machine.check("pause", await seconds_of(node.status()) == 3)
            await asyncio.sleep(50 - machine.now)
            machine.stall_disk(1, 5)
            times = [await seconds_of(request) for request in (node.status(), space.put("a", "1"), space.put("a", "2"))]
            machine.check("stall", times == [0, 5, 0], times)
            await asyncio.sleep(60 - machine.now)
            machine.shut_down(1, 7)
            await asyncio.sleep(1)""", "settle = 1s"), "--report", "t.json")
    check({"pause", "stall"} <= set(run["workload"]["checks"]), run["workload"])
    states = [(int(event["at_s"]), event["event"], event["text"])
              for event in json.loads(pathlib.Path("t.json").read_text())["report"]["timeline"]["states"] if event["machine"] == 1]
    check([state for state in states if 40 <= state[0] <= 67 and state[1] != "exit"] ==
          [(40, "pause", "for 3000 ms"), (40, "pause", "for 3000 ms"), (50, "stall", "for 5000 ms"), (60, "shutdown", ""), (67, "start", "")], states)


def a_program_causes_faults_and_the_report_records_them() -> None:
    run = result("run", scenario("""
        machine.counter("program.starts")
        await node.start_server(lambda reader, writer: asyncio.sleep(1), "s", anyone=True)
        machine.shared[str(machine.number)] = (await node.status()).id
        if (machine.number, machine.starts) == (0, 1):
            await asyncio.sleep(30)
            for length in 3, 17, 5:
                machine.gauge("queue", length)
            machine.isolate(1, 40)
            machine.isolate(1, 1)
            for name in "cut", "connected":
                with machine.measure(name):
                    await asyncio.wait_for(node.open_stream(machine.shared["1"], "s"), 10)
                await asyncio.sleep(100 - machine.now)
            print("last", "words")
            machine.crash(0, 7)
        await asyncio.sleep(machine.end - machine.now)
        machine.crash(1, 1)""", "settle = 1s\n[partition]\nfor = 40s"), "--report", "t.json")
    work, timeline = run["workload"], json.loads(pathlib.Path("t.json").read_text())["report"]["timeline"]
    check((work["counters"], work["gauges"]) == ({"program.starts": 3}, {"queue": {"min": 3, "max": 17}}), work)
    check([work["operations"][name]["ok"] for name in ("cut", "connected")] == [0, 1], work)
    states = [(int(event["at_s"]), event["machine"], event["event"]) for event in timeline["states"]]
    check(states[3:10] == [(30, 1, "isolate"), (70, 1, "reconnect"), (100, 0, "crash"), (107, 0, "start"),
                          (165, 0, "partition"), (165, 1, "partition"), (205, None, "heal")], states)
    check({event["text"] for event in timeline["states"][7:9]} == {"A", "B"} and timeline["output"][0]["text"] == "last words", timeline)
    check(timeline["gauges"]["queue"]["0"][0][1:] == [5, 3, 17], timeline["gauges"])
    check("no effect after machine.end" in str(run["warnings"]) and "never stopped" not in str(run["warnings"]), run["warnings"])


@extended
def churn_spares_machine_0_only_by_default() -> None:
    scenario("machine.counter(str(machine.number))", "settle = 1s\n[churn]\nsession = fixed 40s\noffline = fixed 5s\nwarm_up = 0s")
    for spare, starts in ("first", 1), ("none", 2):
        run = result("run", "s.ini", f"--set=churn.spare={spare}")
        check(run["workload"]["counters"]["0"] == starts and ("machine 0 never stopped" in str(run["warnings"])) == (starts == 1), run)


@extended
def a_study_runs_its_copy_of_the_programs_folder() -> None:
    os.chdir(tempfile.mkdtemp(dir="."))
    os.mkdir("app")
    for name, text in ("app/logic.py", "ANSWER = 41"), ("answer.txt", "42"), (".env", "secret"), ("analysis.py", ""):
        pathlib.Path(name).write_text(text)
    scenario("import app.logic\nmachine.check('answer', app.logic.ANSWER == int(open(sys.path[0] + '/answer.txt').read()))", "settle = 1s")

    def copied(study):
        return {path.name for path in pathlib.Path(study).glob("inputs/*/**/*.*")}

    sim("sweep", "s.ini", "--out=other", "--prepare")
    sweep = "sweep", "s.ini", "--seeds=1", "--out=study"
    plan = result(*sweep, code=1)["plan"]
    check(copied("study") == {"p.py", "s.ini", "logic.py", "answer.txt", "analysis.py"}, copied("study"))
    pathlib.Path("analysis.py").write_text("import csv")
    pathlib.Path("why.html").touch()
    again = sim(*sweep, "--json", code=1)
    check("ran nothing" in again.stderr and "analysis.py" in again.stderr and "why.html" not in again.stderr, again.stderr)
    pathlib.Path("both.jsonl").write_text(again.stdout + sim("run", "s.ini", "--seed=2", "--json", code=1).stdout)
    check(len(sim("merge", "both.jsonl", "--json", code=1).stdout.splitlines()) == 2, "a study and a run were not merged")
    for name, text in ("answer.txt", "43"), ("app/logic.py", "ANSWER = 43"):
        pathlib.Path(name).write_text(text)
        check(f"different version of {name}" in sim(*sweep, code=1).stderr, "the study has reused a result of other code")
    errors = sim("replay", plan, code=1).stderr
    check("the study's copy" in errors and "violated: answer" in errors, errors)
    sim("replay", plan, "--program", "p.py")
    (latin1 := pathlib.Path(os.fsdecode(b"app/Z\xfcrich.txt"))).touch()
    check("is not UTF-8" in sim("sweep", "s.ini", "--out=latin1", "--prepare", code=1).stderr, "a file was omitted silently")
    latin1.unlink()
    os.truncate("answer.txt", 17 << 20)
    check("only its Python files" in sim("sweep", "s.ini", "--out=large", "--prepare").stderr, "no warning")
    check(copied("large") == {"p.py", "logic.py", "analysis.py"}, copied("large"))


@extended
def a_breakpoint_stops_the_clocks_and_a_run_keeps_its_folders() -> None:
    scenario("""
        total, sys.stdout._simulator.turn_ticks = 123000, 29  # The watchdog would now end this turn after one second.
        open("note", "w").close()
        breakpoint() if machine.number == 0 else __import__("pdb").set_trace()
        machine.check("fails", False)""", "settle = 1s")
    first = result("run", "s.ini", "--record", "f.plan", code=1)  # The debugger continues at the end of its input.
    replay = sim("replay", "f.plan", "--json", "--keep-folders", code=1, typed="import select; select.select([], [], [], 2)\np total + 456\nn\nc\n")
    folder = pathlib.Path(re.findall(r"are kept in (.*)", replay.stderr)[0])
    has_note = (folder / "01/home/note").exists()
    shutil.rmtree(folder)
    check(has_note and "123456" in replay.stderr and json.loads(replay.stdout)["trace_hash"] == first["trace_hash"], replay.stderr)


@extended
def a_closed_stderr_does_not_fail_the_run() -> None:
    scenario('machine.check("runs", True)', "settle = 1s")
    reader, writer = os.pipe()
    os.close(reader)  # A pager or `head` has ended.
    done = subprocess.run([PROGRAM, "sim", "run", "s.ini", "-v"], stdout=subprocess.PIPE, stderr=writer, text=True, timeout=800)
    os.close(writer)
    check(done.returncode == 0, done.stdout)


@extended
def a_program_that_gets_no_cpu_is_not_blocked() -> None:
    scenario("""
        if machine.number == 0:
            sys.stdout._simulator.turn_ticks = 29
            print(os.getpid())
            os.kill(os.getpid(), __import__("signal").SIGSTOP)""", "settle = 1s")
    with subprocess.Popen([PROGRAM, "sim", "run", "s.ini"], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as run:
        pid = int(run.stderr.readline().split()[-1])
        while ") T " not in pathlib.Path(f"/proc/{pid}/stat").read_text():
            time.sleep(0.05)
        time.sleep(2.5)
        os.kill(pid, signal.SIGCONT)
        errors = run.stderr.read()
    check(run.returncode == 0, errors)


@extended
def an_uncaught_or_unretrieved_exception_fails_the_run() -> None:
    os.environ.update(PYTHONOPTIMIZE="1", PYTHONWARNINGS="ignore")
    try:
        for body, code, text in (("assert False", 1, "exception.AssertionError"),
                                 ("asyncio.gather(fail(1, KeyError)); await asyncio.sleep(999)", 1, "exception.KeyError"),
                                 ("global t; t = asyncio.Task(fail(1, KeyError)); await asyncio.sleep(9)", 1, "exception.KeyError"),
                                 ("t = asyncio.Task(fail(200, AssertionError)); await asyncio.sleep(999)", 1, "exception.AssertionError"),
                                 ("t = asyncio.Task(fail(1, NameError)); await asyncio.sleep(999)", 1, "exception.NameError"),
                                 ("t = asyncio.Task(fail(1, NameError)); await asyncio.sleep(70); t.cancel()", 1, "exception.NameError"),
                                 ("asyncio.get_running_loop().set_exception_handler(lambda *_: None)\n"
                                  "asyncio.create_task(fail(1, ConnectionError)); await asyncio.sleep(9)", 1, "exception.ConnectionError"),
                                 ("with machine.measure('m'): raise ghostnet.Invalid('invalid name')", 1, "exception.Invalid"),
                                 ("eval('1 +')", 1, "exception.SyntaxError"),
                                 ("fail(1, KeyError)", 0, "'main.<locals>.fail' was never awaited")):
            output = sim("run", scenario(FAIL + body, "settle = 1s"), "--json", code=code).stdout
            check(text in output, f"{body}: {output}")
    finally:
        del os.environ["PYTHONOPTIMIZE"], os.environ["PYTHONWARNINGS"]


@extended
def correct_python_passes() -> None:
    """Each machine runs one program, and gives the stated warning or none."""
    shielded = "try: await asyncio.wait_for(asyncio.shield(fail(2, {})), 1)\nexcept asyncio.TimeoutError: await asyncio.sleep(9)"
    forwarded = "f = asyncio.get_running_loop().create_future()\ntry: {}['k']\nexcept KeyError as error: f.set_exception(error)\n"
    programs = {
        "async def handle(reader, writer): await fail(1, TimeoutError)\nawait node.start_server(handle, 's', anyone=True)\n"
        "machine.shared['id'] = (await node.status()).id; await asyncio.sleep(999)": "TimeoutError",
        "stream = await node.open_stream(await machine.shared.wait('id'), 's'); await asyncio.sleep(999)": "",
        "try: assert False\nexcept Exception: pass\nwith contextlib.suppress(Exception): {}[1]\nasyncio.create_task(fail(9, KeyError))": "",
        "try: await asyncio.gather(fail(1, KeyError), fail(2, KeyError))\nexcept KeyError: await asyncio.sleep(9)": "",
        "for f in asyncio.gather, asyncio.shield, asyncio.Task: await asyncio.wait([g := f(fail(1, KeyError))]); g.exception()": "",
        "asyncio.create_task(fail(1, KeyError)).add_done_callback(asyncio.Task.exception); await asyncio.sleep(9)": "",
        "import weakref; sys.dead = weakref.proxy(set()); t = asyncio.create_task(slow()); await asyncio.sleep(1); t.cancel()": "",
        "with " + ", ".join(["open(os.devnull)"] * 12) + ": sys.exit()": "",
        "try:\n  try: {}[1]\n  finally: await asyncio.sleep(1e5)\nexcept KeyError: pass": "",
        "await asyncio.wait([asyncio.create_task(fail(machine.end - 50 - machine.now, ConnectionError)), asyncio.create_task(slow())])": "ConnectionError",
        "await asyncio.gather(fail(1, AssertionError), slow(), return_exceptions=True)": "AssertionError",
        "t = asyncio.create_task(fail(1, KeyError)); await asyncio.sleep(2); t.cancel(); await asyncio.sleep(999)": "KeyError",
        shielded.format("TimeoutError"): "", shielded.format("ValueError"): "ValueError",
        forwarded: "KeyError", forwarded + "del f": "KeyError", forwarded + "f.exception()": ""}
    if sys.version_info >= (3, 11):
        programs["with machine.measure('m'):\n  async with asyncio.TaskGroup() as group: group.create_task(fail(1, TimeoutError))"] = ""
    body = FAIL + "import contextlib\nasync def slow():\n  try: await asyncio.sleep(999)\n  finally: await asyncio.sleep(1)\n"
    body += "".join(f"if machine.number == {number}:\n{textwrap.indent(text, '  ')}\n" for number, text in enumerate(programs))
    done = sim("run", scenario(body, "settle = 1s", len(programs)), "--json")
    check(json.loads(done.stdout)["workload"]["ok"] == 0, "a timeout has succeeded")
    for number, (text, expected) in enumerate(programs.items()):
        warnings = re.findall(rf"machine {number}: warning: (.*)", done.stderr)
        check(expected in str(warnings) and bool(warnings) == bool(expected), f"{text}: {warnings}")


# Each run starts Python twice, so the start should neither pass through a version manager's wrapper nor compile the modules.
os.environ["PATH"] = f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"
for modules in "sim/world/workloads", "bindings/python/ghostnet":
    compileall.compile_dir(ROOT / modules, quiet=2)
with tempfile.TemporaryDirectory(prefix="gn-whole-") as temporary:
    os.chdir(temporary)
    main(the_registry_fails_shrinks_and_passes_when_corrected, the_workload_of_the_guide_runs_in_a_sweep, the_built_in_workloads_are_repeatable,
         the_timeline_of_the_election_shows_the_failover_bug, a_program_causes_faults_and_the_report_records_them,
         a_program_pauses_a_node_stalls_its_disk_and_shuts_it_down,
         churn_spares_machine_0_only_by_default, a_study_runs_its_copy_of_the_programs_folder,
         a_breakpoint_stops_the_clocks_and_a_run_keeps_its_folders, a_closed_stderr_does_not_fail_the_run,
         a_program_that_gets_no_cpu_is_not_blocked,
         an_uncaught_or_unretrieved_exception_fails_the_run, correct_python_passes,
         only_files_survive_a_restart_and_only_a_shutdown_cleans_up, clocks_and_random_numbers_follow_the_seed,
         an_interrupted_run_writes_a_valid_plan, a_sweep_counts_a_measured_zero, an_idle_space_lists_one_member_and_stays_open_to_new_members,
         a_full_member_downloads_little_and_catches_up_when_room_appears,
         idle_halves_of_a_space_find_each_other, an_idle_default_space_sends_nothing_until_its_first_ticket,
         a_stream_has_the_bandwidth_of_the_scenario, a_partition_fails_the_pass_criteria, crashes_do_not_accumulate_memory,
         deliveries_that_never_happen_are_counted, the_shrinker_keeps_the_line_of_an_exception, an_incomplete_cleanup_or_finish_is_reported,
         every_report_has_the_warnings_of_its_runs, a_reduced_plan_that_passes_is_an_error, a_plan_has_only_actions_that_run,
         a_stored_failure_is_a_failure_whatever_its_name, items_that_are_lost_everywhere_are_reported,
         a_caught_exception_keeps_no_variable_alive, garbage_is_collected_at_the_same_time_whatever_was_allocated,
         open_generators_close_in_the_order_of_their_start, wrong_clocks_end_with_the_other_faults, datetime_is_the_real_class_with_a_virtual_clock,
         a_program_keeps_its_files_on_its_machine, main_may_leave_an_asynchronous_generator, a_pager_may_pause_or_quit, timers_fire_in_order_and_never_early, the_order_of_a_set_of_tasks_is_not_the_order_of_creation,
         packages_may_catch_and_raise_exceptions, only_the_boot_clock_counts_a_suspend, hashes_and_monotonic_clocks_differ_between_machines_and_starts,
         the_program_sees_only_its_own_tasks_and_can_pickle_a_clock, a_slow_disk_delays_writes,
         a_free_lock_takes_one_round_trip_and_its_loss_is_noticed_in_virtual_time,
         a_clean_exit_closes_generators_and_finalizes_globals, a_run_ignores_edits_and_a_sweep_keeps_an_edited_plan,
         every_option_of_the_guide_runs, public_nodes_need_no_relay, operations_that_hang_or_are_cancelled_are_counted, faulty_programs_are_reported, settings_that_have_no_effect_are_reported)
