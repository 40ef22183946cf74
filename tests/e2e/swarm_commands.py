#!/usr/bin/env python3
"""The commands `swarm` and `crawl`, with real nodes on loopback."""
import contextlib
import fcntl
import json
import os
import pathlib
import re
import resource
import shlex
import signal
import struct
import subprocess
import tempfile

from libswarm import PATIENCE, PROGRAM, Swarm, Unix, check, extended, main, run, wait_for


def processes_of(folder):
    found = set()
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if f"--data-dir={folder}/".encode() in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes():
                found.add(int(pid))
    return found


@contextlib.contextmanager
def swarm_folder():
    with tempfile.TemporaryDirectory(prefix="gn-") as parent:
        try:
            yield f"{parent}/s"
        finally:
            for pid in processes_of(parent):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)


def command(folder, action, *arguments):
    return [PROGRAM, "swarm", action, "--dir", folder, "--json", *arguments]


def swarm(folder, action, *arguments, code=0):
    """Returns the JSON output, or the error message if the command is expected to fail."""
    done = run(*command(folder, action, *arguments)[1:])
    check(done.returncode == code, f"swarm {action} {arguments} exited with {done.returncode}: {done.stderr}")
    return done.stderr.decode() if code else json.loads(done.stdout)


def check_removed(folder):
    wait_for("the end of all nodes", lambda: not processes_of(folder))
    check(not os.path.exists(folder), "the swarm's folder still exists")


def crawled_ids(folder):
    return {node["id"] for node in swarm(folder, "exec", "0", "crawl")["nodes"] if node["reachable"]}


def get_from_first_node(folder, route):
    with contextlib.closing(Unix(f"{folder}/node0/api.sock", 10 * PATIENCE)) as connection:
        connection.request("GET", route)
        return json.load(connection.getresponse())


def a_swarm_outlives_up_and_can_be_crawled_churned_and_removed():
    with swarm_folder() as folder:
        swarm(folder, "up", "5")
        before = swarm(folder, "status")["nodes"]
        check({node["pid"] for node in before} == processes_of(folder), f"wrong process ids: {before}")
        check(all(node["address"].startswith("127.0.0.1:") for node in before), f"not on loopback: {before}")
        wait_for("a crawl that finds all nodes", lambda: crawled_ids(folder) == {node["id"] for node in before})
        check("partial" in swarm(folder, "exec", "0", "crawl", "--max-nodes", "2", code=1), "the limit is not reported")
        key = swarm(folder, "exec", "1", "put", "--ttl", "5m", "[1]")["key"]
        check("already contains a swarm" in swarm(folder, "up", "2", code=6), "a second swarm was not refused")
        check("from 0 to 4" in swarm(folder, "exec", "5", "status", code=2), "the range of nodes is not named")

        os.kill(before[3]["pid"], signal.SIGKILL)
        wait_for("the crash", lambda: swarm(folder, "status")["nodes"][3]["state"] == "stopped")
        swarm(folder, "exec", "3", "status", code=4)
        replaced = swarm(folder, "churn", "--nodes", "2")["replaced"]
        after = swarm(folder, "status")
        changed = {new["node"] for old, new in zip(before, after["nodes"]) if old["id"] != new["id"]}
        check(after["running"] == 5 and changed == set(replaced) and len(changed) == 2, f"{replaced}: {after}")
        check(3 in changed and 0 not in changed, f"the wrong nodes were replaced: {changed}")
        check(swarm(folder, "exec", "3", "get", key) == [1], "the new node reads another value")

        swarm(folder, "restart", "2")
        swarm(folder, "grow", "1")
        old, new = after["nodes"][2], swarm(folder, "status")["nodes"][2]
        check(old["id"] == new["id"] and old["pid"] != new["pid"], f"the node was not restarted: {new}")
        numbers = sorted((n["node"], n["id"], n["replaced"]) for n in get_from_first_node(folder, "/v1/swarm")["nodes"])
        current = [(n["node"], n["id"], False) for n in swarm(folder, "status")["nodes"]]
        check(numbers == sorted(current + [(n, before[n]["id"], True) for n in replaced]), f"wrong numbers: {numbers}")
        check(get_from_first_node(folder, "/v1/access")["devices"] == [], "a number has made a node a device")
        sockets = {c["name"]: c["status"] for c in get_from_first_node(folder, "/v1/nat")["checks"] if c["name"] in ("udp4", "udp6")}
        check(sockets == {"udp4": "ok", "udp6": "ok"}, f"the doctor warns about the sockets of a loopback node: {sockets}")
        check(swarm(folder, "down")["stopped"] == 6, "not all nodes were stopped")
        check_removed(folder)
        check(swarm(folder, "down")["stopped"] == 0, "a second down stopped a node")
        swarm(folder, "status", code=4)


def the_ids_outlive_node_0_and_need_no_further_entry_in_the_folder() -> None:
    with swarm_folder() as folder:
        swarm(folder, "up", "2")
        first = swarm(folder, "status")["nodes"][0]
        environment = pathlib.Path(f"/proc/{first['pid']}/environ").read_bytes().split(b"\0")
        check(b"UV_THREADPOOL_SIZE=4" in environment or "UV_THREADPOOL_SIZE" in os.environ, "a node exceeds the estimate of its threads")
        os.kill(first["pid"], signal.SIGKILL)
        wait_for("the crash", lambda: swarm(folder, "status")["nodes"][0]["state"] == "stopped")
        check(swarm(folder, "churn", "--nodes", "1", "--protect", "0")["replaced"] == [0], "node 0 was not replaced")
        numbers = sorted((n["node"], n["replaced"]) for n in get_from_first_node(folder, "/v1/swarm")["nodes"])
        check(numbers == [(0, False), (0, True), (1, False)], f"wrong numbers: {numbers}")
        known = {"swarm", *(f"node{node}{suffix}" for node in range(2) for suffix in ("", ".log", ".lock"))}
        check(set(os.listdir(folder)) == known, "version 0.5.0 could not empty the folder")
        swarm(folder, "down")
        check_removed(folder)


def contact_of(folder, node):
    entry = swarm(folder, "status")["nodes"][node]
    return f"{entry['id']}@{entry['address']}"


def reaches(folder, node, contact, seconds):
    return run("--timeout", f"{seconds}s", *command(folder, "exec", str(node), "ping", contact)[1:]).returncode == 0


def sides_of(folder):
    return [node["side"] for node in swarm(folder, "status")["nodes"]]


def are_recorded_ports_bound(folder):
    """One reading can be wrong, because the kernel's list can omit entries while any process opens or closes sockets."""
    owners = struct.unpack_from("=65536H", pathlib.Path(f"{folder}/node0/.sides-v1").read_bytes())
    bound = {int(line.split()[1].split(":")[1], 16) for line in pathlib.Path("/proc/net/udp").read_text().splitlines()[1:]}
    return {port for port, owner in enumerate(owners) if owner} <= bound


def both_sides_of_a_cut_write_and_merge_after_heal():
    with swarm_folder() as folder:
        swarm(folder, "up", "3")
        swarm(folder, "exec", "0", "kv", "space", "new", "--name", "app")
        ticket = swarm(folder, "exec", "0", "kv", "space", "invite", "app", "--write")["ticket"]
        for node in "12":
            swarm(folder, "exec", node, "kv", "space", "join", ticket)
        swarm(folder, "exec", "0", "kv", "put", "app/colour", "white", "--wait", "3")
        for nodes in "3", "2-1", "1,", "1-", "1-2-2", "x":
            check("expected numbers from 0 to 2" in swarm(folder, "cut", "1", nodes, code=2), f"'{nodes}' is not explained")
        check(sides_of(folder) == [0, 0, 0] and b"side" not in run("swarm", "status", "--dir", folder).stdout, "a refused cut has moved a node")
        check(swarm(folder, "cut", "1-2") == {"side": 1, "moved": 2} and b"side" in run("swarm", "status", "--dir", folder).stdout, "the cut is not shown")
        swarm(folder, "exec", "0", "kv", "put", "app/colour", "red")
        swarm(folder, "exec", "1", "kv", "put", "app/colour", "blue", "--wait", "2")

        def colours():
            return [run(*command(folder, "exec", node, "kv", "export", "app")[1:]).stdout.count(b"blue") for node in "012"]
        check(colours() == [0, 1, 1], "a write has crossed the cut")
        check(swarm(folder, "heal")["moved"] == 2, "heal has not moved both nodes")
        wait_for("the merge", lambda: colours() == [1, 1, 1], 60)
        wait_for("the conflict", lambda: b"red" in run("swarm", "exec", "--dir", folder, "0", "kv", "conflicts", "app").stdout)


@extended
def sides_survive_restarts_and_churn_and_rejoin_after_heal():
    with swarm_folder() as folder:
        swarm(folder, "up", "3")
        swarm(folder, "cut", "0", "1")
        swarm(folder, "cut", "1,2")
        swarm(folder, "restart", "1")
        for node in swarm(folder, "status")["nodes"][:2]:
            os.kill(node["pid"], signal.SIGKILL)
        wait_for("the crashes", lambda: swarm(folder, "status")["running"] == 1)
        check(sorted(swarm(folder, "churn", "--nodes", "2", "--protect", "0")["replaced"]) == [0, 1], "other nodes were replaced")
        swarm(folder, "grow", "1")
        check(sides_of(folder) == [1, 2, 2, 0], f"wrong sides: {sides_of(folder)}")
        check(reaches(folder, 1, contact_of(folder, 2), 20), "the nodes of one side do not reach each other")
        check(not any(reaches(folder, node, contact_of(folder, 2), 1) for node in (0, 3)), "a new node has escaped the cut")
        wait_for("the removal of the killed nodes' ports", lambda: are_recorded_ports_bound(folder))
        swarm(folder, "heal")
        wait_for("one network", lambda: all(node["peers"] >= 3 for node in swarm(folder, "status")["nodes"]), 90)


@extended
def three_sides_rejoin_although_their_only_contact_has_restarted():
    with swarm_folder() as folder:
        swarm(folder, "up", "6")
        for step in ("cut 2-3", "cut 4-5", "churn --nodes 5", "restart 0", "heal"):
            swarm(folder, *step.split())
        wait_for("one network", lambda: all(node["peers"] >= 5 for node in swarm(folder, "status")["nodes"]), 90)


def exec_runs_on_each_listed_node_and_reports_failures():
    with swarm_folder() as folder:
        swarm(folder, "up", "4")
        nodes = swarm(folder, "status")["nodes"]

        def on(listed, *words, **options):
            return run("swarm", "exec", "--dir", folder, listed, *words, **options)

        for listed, numbers in (("all", [0, 1, 2, 3]), ("3,0-1", [0, 1, 3])):
            done = on(listed, "id")
            check(done.returncode == 0 and done.stdout.decode().split() == [contact_of(folder, n) for n in numbers], f"{done}")
            check(re.findall(rb"node (\d+):", done.stderr) == [b"%d" % n for n in numbers], f"{done}")
        done = on("1-2", "kv", "put", "k", "-", stdin=b"value")
        check(done.returncode != 0 and on("2", "kv", "get", "k").returncode == 3, f"an empty value was stored: {done}")
        check(on("1", "kv", "put", "k", "-", stdin=b"value").returncode == 0, "a single node cannot read the input")
        check(on("2-4", "id").returncode == 2, "a range beyond the swarm was accepted")
        os.kill(nodes[1]["pid"], signal.SIGKILL)
        wait_for("the crash", lambda: swarm(folder, "status")["running"] == 3)
        done = on("all", "id")
        check(done.returncode == 4 and len(done.stdout.split()) == 3 and b"1 of 4 nodes, first on node 1" in done.stderr, f"{done}")


@extended
def a_node_outside_the_swarm_is_on_side_0():
    with swarm_folder() as folder, Swarm() as others:
        network = swarm(folder, "up", "2")["network"]
        contact = others.start(1, ["--network", network, "--bootstrap", contact_of(folder, 0), "--no-mdns", "--no-portmap"])[0].address
        swarm(folder, "cut", "1")
        check(reaches(folder, 0, contact, 20) and not reaches(folder, 1, contact, 1), "the outside node is on the wrong side")


@extended
def cut_works_during_churn_and_refuses_a_node_of_an_older_version():
    with swarm_folder() as folder:
        swarm(folder, "up", "2")
        with subprocess.Popen(command(folder, "churn", "--rounds", "2", "--every", "1h"), stdout=subprocess.PIPE) as churn:
            churn.stdout.readline()
            try:
                check(swarm(folder, "cut", "1")["side"] == 1 and swarm(folder, "heal")["moved"] == 1, "the sides have not changed")
            finally:
                churn.terminate()
        os.remove(f"{folder}/node0/.sides-v1")  # Version 0.7.0 creates no such file.
        check(sides_of(folder) == [0, 0] and swarm(folder, "heal")["moved"] == 0, "a swarm without the file has sides")
        for node in "01":
            check(f"swarm restart --dir {folder} {node}" in swarm(folder, "cut", "1", code=6), "the old node is not named")
            swarm(folder, "restart", node)
        check(sides_of(folder) == [0, 0] and swarm(folder, "cut", "1")["side"] == 1, "a refused cut has moved a node")


def one_crawl_runs_at_a_time_and_can_be_cancelled():
    with swarm_folder() as folder:
        swarm(folder, "up", "2")
        os.kill(swarm(folder, "status")["nodes"][0]["pid"], signal.SIGSTOP)  # The silent peer makes a crawl slow.
        crawls = [subprocess.Popen(command(folder, "exec", "1", "crawl"), stdout=subprocess.DEVNULL,
                                   stderr=subprocess.PIPE) for _ in range(2)]
        refused = wait_for("the refusal of one crawl", lambda: [crawl for crawl in crawls if crawl.poll() is not None])[0]
        check(b"another crawl" in refused.stderr.read(), "the running crawl is not named as the cause")
        for crawl in crawls:
            crawl.send_signal(signal.SIGINT)
            crawl.communicate(timeout=10 * PATIENCE)
        wait_for("a new crawl", lambda: b"another crawl" not in run(
            *command(folder, "exec", "1", "crawl", "--timeout", "1s")[1:]).stderr, 3)
        swarm(folder, "down")
        check_removed(folder)


def hold_read_lock(file):
    os.set_inheritable(file.fileno(), True)
    fcntl.lockf(file, fcntl.LOCK_SH)


@extended
def down_spares_a_process_with_a_reused_id_and_unrelated_files():
    with swarm_folder() as folder, subprocess.Popen(["cat"], stdin=subprocess.PIPE) as bystander:
        swarm(folder, "up", "1")
        os.kill(swarm(folder, "status")["nodes"][0]["pid"], signal.SIGKILL)
        wait_for("the crash", lambda: swarm(folder, "status")["running"] == 0 and not processes_of(folder))
        for name in ("node0/lock", "node0.lock", "notes"):
            pathlib.Path(folder, name).write_text(f"{bystander.pid}\n", encoding="ascii")
        with open(f"{folder}/node0.lock", "rb") as lock, subprocess.Popen(
                ["cat"], stdin=subprocess.PIPE, pass_fds=[lock.fileno()], preexec_fn=lambda: hold_read_lock(lock)) as reader:
            check(swarm(folder, "down")["stopped"] == 0 and reader.poll() is None, "a reader of the lock file was killed")
        check(bystander.poll() is None, "an unrelated process was killed")
        check(os.listdir(folder) == ["notes"], f"wrong files remain: {os.listdir(folder)}")
        check("not empty" in swarm(folder, "up", "1", code=6), "a folder with other files was accepted")


def an_interrupted_up_leaves_nothing_and_a_killed_up_can_be_removed():
    for number in (signal.SIGINT, signal.SIGKILL):
        with swarm_folder() as folder, subprocess.Popen(command(folder, "up", "60"), stderr=subprocess.DEVNULL) as up:
            wait_for("the first nodes", lambda: os.path.exists(f"{folder}/node1.lock"))
            up.send_signal(number)
            check(up.wait(30 * PATIENCE) in (130, -signal.SIGKILL), f"up exited with {up.returncode}")
            if number == signal.SIGKILL:
                swarm(folder, "down")
            check_removed(folder)


def up_names_the_limit_that_is_too_low():
    for limit, value, advice in ((resource.RLIMIT_NOFILE, 40, b"ulimit -n"), (resource.RLIMIT_NPROC, 99, b"ulimit -u")):
        with swarm_folder() as folder:
            done = subprocess.run(command(folder, "up", "20"), capture_output=True, check=False, timeout=60,
                                  preexec_fn=lambda: resource.setrlimit(limit, (value, value)))
            check(done.returncode == 6 and advice in done.stderr, f"exit code {done.returncode}: {done.stderr}")
            check_removed(folder)


@extended
def a_damaged_swarm_file_is_reported_with_its_repair():
    with swarm_folder() as folder:
        swarm(folder, "up", "2")
        record = pathlib.Path(folder, "swarm")
        for damaged in (b"", bytes(30), b"ghostnet-swarm 1 1 x\n", b"ghostnet-swarm 1 2 x", b"junk\n"):
            record.write_bytes(damaged)
            swarm(folder, "status", code=1)
            message = swarm(folder, "down", code=1)
            check("damaged" in message and len(processes_of(folder)) == 2, f"{damaged}: {message}")
        record.write_text(re.search(r"the line '(.*?)'", message)[1] + "\n", encoding="ascii")
        check(swarm(folder, "down")["stopped"] == 2, "the repaired swarm was not stopped")
        check_removed(folder)


def suggested_commands_name_the_swarm():
    with swarm_folder() as folder:
        folder += " 2"
        for expected in (0, 6):
            done = run("swarm", "up", "1", "--dir", folder)
            check(done.returncode == expected, f"exit code {done.returncode}: {done.stderr}")
            suggested = shlex.split(re.search(r"'ghostnet (swarm down.*?)'", done.stderr.decode())[1])
            check(suggested == ["swarm", "down", "--dir", folder], f"the suggestion is {suggested}")
        run(*suggested)
        check_removed(folder)


@extended
def the_default_folder_does_not_depend_on_the_system_service():
    with swarm_folder() as folder:
        os.mkdir(folder)
        pathlib.Path(folder, "api.sock").touch()
        done = subprocess.run([PROGRAM, "swarm", "down", "--json"], capture_output=True, check=True, timeout=60,
                              env={**os.environ, "GHOSTNET_SYSTEM_DIR": folder, "XDG_DATA_HOME": f"{folder}/user"})
        check(json.loads(done.stdout)["dir"] == f"{folder}/user/ghostnet-swarm", f"wrong folder: {done.stdout}")


@extended
def up_starts_nothing_if_it_cannot_print_its_json():
    with swarm_folder() as folder:
        folder += os.fsdecode(b"\xff")
        check("UTF-8" in swarm(folder, "up", "1", code=2) and not os.path.exists(folder), "the swarm was created")


def nodes_release_the_callers_descriptors_and_churn_stops_without_a_reader():
    with swarm_folder() as folder:
        reader, writer = os.pipe2(os.O_NONBLOCK)
        high = fcntl.fcntl(writer, fcntl.F_DUPFD, 300)
        subprocess.run(command(folder, "up", "2"), capture_output=True, check=True, timeout=120, pass_fds=[high])
        os.close(high)
        os.close(writer)
        check(os.read(reader, 1) == b"", "the pipe contains data")  # The read raises an error if a writer remains.
        os.close(reader)

        reader, writer = os.pipe()
        os.close(reader)
        subprocess.run(command(folder, "churn", "--rounds", "2", "--every", "1h"), stdout=writer, check=True,
                       timeout=30 * PATIENCE)
        os.close(writer)
        swarm(folder, "down")
        check_removed(folder)


if __name__ == "__main__":
    main(a_swarm_outlives_up_and_can_be_crawled_churned_and_removed, one_crawl_runs_at_a_time_and_can_be_cancelled,
         the_ids_outlive_node_0_and_need_no_further_entry_in_the_folder,
         both_sides_of_a_cut_write_and_merge_after_heal, sides_survive_restarts_and_churn_and_rejoin_after_heal,
         three_sides_rejoin_although_their_only_contact_has_restarted, exec_runs_on_each_listed_node_and_reports_failures,
         a_node_outside_the_swarm_is_on_side_0, cut_works_during_churn_and_refuses_a_node_of_an_older_version,
         down_spares_a_process_with_a_reused_id_and_unrelated_files,
         an_interrupted_up_leaves_nothing_and_a_killed_up_can_be_removed, up_names_the_limit_that_is_too_low,
         a_damaged_swarm_file_is_reported_with_its_repair, suggested_commands_name_the_swarm,
         the_default_folder_does_not_depend_on_the_system_service, up_starts_nothing_if_it_cannot_print_its_json,
         nodes_release_the_callers_descriptors_and_churn_stops_without_a_reader)
