"""Each shipped alert rule fires in its situation and is silent in a healthy swarm, judging by the metrics of real nodes.

A situation is observed for a few seconds. promtool then evaluates the rules for an hour in which every minute repeats that
observation: a gauge keeps its last value, and a counter grows as much as it did. `status` and `doctor` are checked as well.
"""
import contextlib
import http.client
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

from libbursts import request, subscription
from libdays import movable_clock, preloaded
from libnames import MANY_ADDRESSES, pool_of
from libswarm import PROGRAM, Swarm, check, extended, main, wait_for
from spaces import join

ROOT = pathlib.Path(__file__).resolve().parents[2]
RULES = ROOT / "packaging/monitoring/alerts.yml"
PROMTOOL = shutil.which("promtool", path=f"{os.environ['PATH']}:{ROOT / 'build/tools/usr/bin'}")
SKIPPED = "SKIPPED: promtool is missing (./dev test unpacks it)"
MINUTES = 60
REPLICA_STATES = ("ghostnet_space_incomplete", "ghostnet_space_behind")
ABSENT = "a" * 52


def scrape(node):
    """Returns the samples that Prometheus would store, including its own `up`."""
    try:
        lines = node.ask("GET", "/metrics")[2].decode().splitlines()
    except OSError:
        return {"up": 0}
    return {"up": 1, **{line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1]) for line in lines if line and line[0] != "#"}}


def series_of(before, after):
    used = set(re.findall(r"\b(?:up|(?:ghostnet|process)_\w+)", RULES.read_text()))
    for sample, value in after.items():
        name, _, labels = sample.rstrip("}").partition("{")
        if name not in used:
            continue
        grows = name.endswith("_total") or name == "process_start_time_seconds"
        ages = name == "ghostnet_uptime_seconds" or (name == "ghostnet_space_member_lag_seconds" and value > 0)
        step = 60 if ages else max(value - before.get(sample, 0), 0) if grows else 0
        yield {"series": f'{name}{{job="ghostnet",instance="a",{labels}}}', "values": f"{value:f}+{step:f}x{MINUTES}"}


def expect_alerts(before, after, *names):
    """Checks that exactly these alerts fire."""
    firing = {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": f"{MINUTES}m",
              "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in names]}
    test = {"interval": "1m", "input_series": list(series_of(before, after)), "promql_expr_test": [firing]}
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        json.dump({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": [test]}, file)
        file.flush()
        done = subprocess.run([PROMTOOL, "test", "rules", file.name], capture_output=True, text=True, timeout=60)
    check(done.returncode == 0, f"expected {names}: {done.stdout}{done.stderr}")


@contextlib.contextmanager
def alerts_of(node, *names):
    before = scrape(node)
    yield
    expect_alerts(before, scrape(node), *names)


def health(node):
    return node.json("GET", "/v1/node")["health"]


def findings(node):
    return {c["name"]: c["status"] for c in node.json("GET", "/v1/nat")["checks"]}


def joined(swarm, count, env=None):
    nodes = swarm.start(count, env=env)
    wait_for("the first node to know all others", lambda: health(nodes[0])["peers_responding"] == count - 1, 30)
    return nodes


def read_absent_values(node, count):
    with ThreadPoolExecutor(count) as pool:
        return set(pool.map(lambda _: request(node, "GET", f"/v1/records/{ABSENT}")[0], range(count)))


def a_healthy_swarm_is_silent_although_values_are_absent():
    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        hub, other, *_ = joined(swarm, 6)
        with alerts_of(hub), subscription(hub, "news") as heard:
            hub.put(b"value")
            check(read_absent_values(hub, 20) == {404}, "an absent value was not reported as absent")
            wait_for("a message", lambda: request(other, "POST", "/v1/topics/news", b"hello") and heard, 20)
        check(not {"size", "copies", "topics"} & set(findings(hub)) and findings(hub)["peers"] == "ok", f"{findings(hub)}")
        check(b"warning" not in hub.cli("status").stdout, "status warns")
        check(scrape(hub)["ghostnet_topic_delivered_total"] > 0 and scrape(other)["ghostnet_topic_published_total"] > 0,
              "the message was not counted")


@extended
def an_isolated_node_and_its_missing_copies_are_reported_until_its_peers_return():
    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        hub, *others = joined(swarm, 4)
        with alerts_of(hub, "GhostnetAlone", "GhostnetLookupsFail", "GhostnetTooFewCopies"):
            for node in others:
                node.process.send_signal(signal.SIGSTOP)
            check(hub.put(b"value")["replicas"] == 1, "a stopped node has stored the value")
            check(404 not in read_absent_values(hub, 20), "an isolated node claims that a value is absent")
        check(findings(hub)["peers"] == "fail" and findings(hub)["copies"] == "warn", f"{findings(hub)}")
        status = hub.cli("status").stdout
        check(b"isolated" in status and b"1 record with too few copies" in status, f"{status}")
        for node in others:
            node.process.send_signal(signal.SIGCONT)
        wait_for("the recovery", lambda: read_absent_values(hub, 1) and not health(hub)["isolated"] and
                 health(hub)["under_replicated"] == 0, 60)


@extended
def a_node_that_restarts_during_an_outage_is_isolated_and_has_no_connections():
    with Swarm() as swarm:
        hub, node = joined(swarm, 2)
        hub.kill()
        node.kill()
        node.start()
        wait_for("the isolation", lambda: b"no peer responds" in node.cli("status").stdout, 30)
        with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "connect", hub.address], stderr=subprocess.DEVNULL) as dial:
            wait_for("the dial", lambda: b"ghostnet_connections 1" in node.ask("GET", "/metrics")[2])
            check(b" 0 connected" in node.cli("status").stdout, "a dial counts as a connection")
            dial.kill()


@extended
def a_network_that_loses_half_of_its_nodes_is_reported():
    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        hub, *others = joined(swarm, 9)
        with alerts_of(hub, "GhostnetNetworkShrank"):
            for node in others[:4]:
                node.kill()
            wait_for("the loss", lambda: read_absent_values(hub, 1) and health(hub)["shrunk_percent"] == 50, 30)
        check(findings(hub)["size"] == "warn" and b"shrunk by about 50%" in hub.cli("status").stdout, f"{findings(hub)}")


def a_node_that_reaches_few_addresses_of_its_bootstrap_name_is_reported():
    with Swarm() as swarm:
        env, why = preloaded(swarm.dir, MANY_ADDRESSES)
        if not PROMTOOL or not env:
            return SKIPPED if env else f"SKIPPED: {why}"
        hub, = swarm.start(1)
        node, = swarm.start(1, ["--bootstrap", pool_of(hub, 5)], env)
        wait_for("the missing peers", lambda: health(node)["peers_missing"] == 4, 30)
        samples = scrape(node)
        expect_alerts(samples, samples, "GhostnetTooFewPeers")


@extended
def lost_topic_messages_are_reported():
    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        hub, publisher = joined(swarm, 2, {**os.environ, "GHOSTNET_SET_LIMITS_MEMORY": "48MiB"})  # Backlogs get 8 MiB.
        with alerts_of(hub, "GhostnetMessagesLost"), subscription(hub, "news", read=False):
            wait_for("a loss", lambda: [request(publisher, "POST", "/v1/topics/news", b"x" * 16000) for _ in range(20)]
                     and health(hub)["messages_lost"] > 0, 30)
        check(findings(hub)["topics"] == "warn" and b" lost, " in hub.cli("status").stdout, f"{findings(hub)}")


def faults_of_the_machine_and_the_process_are_reported():
    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        node = joined(swarm, 2)[1]
        with alerts_of(node, "GhostnetApiGuessed"):
            for _ in range(20):
                api = http.client.HTTPConnection(node.api.removeprefix("http://"))
                api.request("GET", "/v1/node", headers={"Authorization": "Bearer wrong"})
                api.getresponse().read()
                api.close()
        with alerts_of(node, "GhostnetRestarts"):
            node.kill()
            node.start().wait_ready()
        with alerts_of(node, "GhostnetDescriptors"):
            limit = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
            resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (int(scrape(node)["process_open_fds"]) + 3, limit[1]))
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limit)
        with alerts_of(node, "GhostnetStoreErrors", "GhostnetCheckFails"):
            resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (1, resource.RLIM_INFINITY))
            check(request(node, "POST", "/v1/records", bytes(900))[0] != 201, "a value was stored without disk space")
        with alerts_of(node, "GhostnetDown"):
            node.kill()


def a_wrong_clock_is_reported():
    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        swarm.start(3)
        move(3600)
        node, = swarm.start(1, env=env)
        with alerts_of(node, "GhostnetClockWrong"):
            wait_for("the wrong clock", lambda: scrape(node)["ghostnet_clock_wrong"], 20)


BAD_DISK = """
#include <sys/statvfs.h>
#include <unistd.h>
int fdatasync(int fd) { return access(FLAG, F_OK) == 0 ? usleep(1100000) : 0; }
int statvfs(const char *path, struct statvfs *out) { *out = (struct statvfs){.f_frsize = 4096, .f_blocks = 9999, .f_bavail = 9000}; return 0; }
int statvfs64(const char *path, struct statvfs *out) { return statvfs(path, out); }
"""


@extended
def a_slow_and_nearly_full_disk_is_reported():
    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "slow")
        env, why = preloaded(swarm.dir, f'#define FLAG "{flag}"{BAD_DISK}')
        if not env:
            return f"SKIPPED: {why}"
        swarm.start(1)
        node, = swarm.start(1, env=env)
        space = node.json("POST", "/v1/spaces", {})["id"]
        with alerts_of(node, "GhostnetDiskSlow", "GhostnetDiskFull"):
            flag.touch()
            wait_for("slow commits", lambda: node.ask("PUT", f"/v1/kv/{space}/k", b"v") and scrape(node)["ghostnet_disk_slow"], 60)
            check(node.ask("GET", "/healthz")[0] == 200, "the liveness probe has failed")
            flag.unlink()
            wait_for("the log", lambda: {"store.disk.slow", "store.disk.full"} <= set(pathlib.Path(f"{node.dir}.log").read_text().split()), 60)
        check(scrape(node)["ghostnet_store_commit_duration_seconds_sum"] > 3, "the commits were not timed")
        check(findings(node)["commits"] == "warn" and findings(node)["disk"] == "fail", findings(node))


FEW_INODES = """
#include <sys/statvfs.h>
#include <unistd.h>
int statvfs(const char *path, struct statvfs *out) {
    *out = (struct statvfs){.f_frsize = 4096, .f_blocks = 999999, .f_bavail = 900000, .f_files = access(FLAG, F_OK) == 0 ? 1000 : 0};
    return 0;
}
int statvfs64(const char *path, struct statvfs *out) { return statvfs(path, out); }
"""


def a_disk_without_free_inodes_is_full():
    with Swarm() as swarm:
        flag = pathlib.Path(swarm.dir, "counts inodes")
        env, why = preloaded(swarm.dir, f'#define FLAG "{flag}"{FEW_INODES}')
        if not env:
            return f"SKIPPED: {why}"
        node, = swarm.start(1, env=env)
        check(findings(node)["disk"] == "ok" and not scrape(node)["ghostnet_disk_full"], "a disk that counts no inodes is full")
        flag.touch()
        done = node.cli("doctor")
        check(done.returncode == 1 and b"only 0 inodes" in done.stdout and scrape(node)["ghostnet_disk_full"], f"{done}")


@extended
def sick_spaces_and_folders_are_reported():
    def shows(node, metric, condition):
        return any(sample.startswith(metric) and condition(value) for sample, value in scrape(node).items())

    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        owner, full, healthy = swarm.start(3)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        ticket = owner.json("POST", f"/v1/spaces/{space}/tickets", {})["ticket"]
        with alerts_of(healthy):
            healthy.json("POST", "/v1/spaces", {"ticket": ticket})
            healthy.json("GET", f"/v1/spaces/{space}/synced?timeout=30", expect=(204,))
            wait_for("no lag", lambda: not shows(healthy, "ghostnet_space_member_lag", bool), 90)
        with alerts_of(healthy, "GhostnetFolderStuck"):
            healthy.json("DELETE", f"/v1/spaces/{space}", expect=(204,))
            os.mkdir(path := os.path.join(swarm.dir, "folder"))
            folder = healthy.json("POST", "/v1/folders", {"path": path})["id"]
            wait_for("the first scan", lambda: healthy.json("GET", f"/v1/folders/{folder}")["state"] in ("alone", "synced"))
            shutil.rmtree(path)
            wait_for("the missing folder", lambda: shows(healthy, 'ghostnet_folders{state="missing"', bool), 30)
        with alerts_of(owner, "GhostnetSpaceMemberDown", "GhostnetSpaceMemberBehind"):
            full.json("POST", "/v1/spaces", {"ticket": ticket})
            full.json("GET", f"/v1/spaces/{space}/synced?timeout=30", expect=(204,))
            resource.prlimit(full.process.pid, resource.RLIMIT_FSIZE, (1, resource.RLIM_INFINITY))
            owner.ask("PUT", f"/v1/kv/{space}/k?wait=3&timeout=1", b"v")
            wait_for("the member that left", lambda: shows(owner, "ghostnet_space_member_up", lambda up: not up), 30)
            wait_for("the full replica", lambda: shows(full, "ghostnet_space_incomplete", bool), 30)
            wait_for("the lag of the full replica", lambda: any(
                value for sample, value in scrape(owner).items() if "member_lag" in sample and full.id in sample), 30)
        samples = {sample: value for sample, value in scrape(full).items() if sample.startswith(REPLICA_STATES)}
        expect_alerts(samples, samples, "GhostnetSpaceIncomplete")


def a_replica_that_refuses_entries_for_their_dates_is_reported():
    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        owner, = swarm.start(1)
        fast, = swarm.start(1, env=env)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        join(owner, space, fast)
        fast.json("GET", f"/v1/spaces/{space}/synced?timeout=30", expect=(204,))
        move(3600)
        wait_for("the refusal", lambda: fast.ask("PUT", f"/v1/kv/{space}/k?wait=2&timeout=1", b"v") and
                 owner.json("GET", "/v1/replicas")["replicas"][0]["behind"], 30)
        samples = {sample: value for sample, value in scrape(owner).items() if sample.startswith(REPLICA_STATES)}
        expect_alerts(samples, samples, "GhostnetSpaceBehind")


@extended
def a_lost_majority_of_voters_is_reported_also_after_they_are_forgotten():
    def fails(node):
        return scrape(node).get('ghostnet_check_failing{check="locks"}') == 1

    if not PROMTOOL:
        return SKIPPED
    with Swarm() as swarm:
        owner, member, *voters = swarm.start(4)
        space = owner.json("POST", "/v1/spaces", {})["id"]
        for node in member, *voters:
            join(owner, space, node)
            node.json("GET", f"/v1/spaces/{space}/synced?timeout=30", expect=(204,))
        wait_for("the voters", lambda: owner.cli("kv", "space", "voters", space, "self", *(node.id for node in voters)).returncode == 0, 30)
        for node, has_majority in zip(voters, (True, False)):
            check(not fails(owner) and not fails(member), "a majority of the voters is reported as lost")
            node.kill()
            check(owner.cli("kv", "space", "forget", space, node.id).returncode == 0, "forget")
            wait_for("the finding", lambda: findings(owner).get("locks") == ("warn" if has_majority else "fail"), 30)
        for node in owner, member:
            wait_for("the metric", lambda: fails(node), 30)
        samples = {sample: value for sample, value in scrape(owner).items() if sample.startswith("ghostnet_check_failing")}
        expect_alerts(samples, samples, "GhostnetCheckFails")


def every_rule_has_a_situation():
    expected_somewhere = set(re.findall(r'"(Ghostnet[A-Z]\w+)"', pathlib.Path(__file__).read_text()))
    rules = set(re.findall(r"alert: (\w+)", RULES.read_text()))
    check(rules == expected_somewhere, f"no situation for {rules - expected_somewhere}")


if __name__ == "__main__":
    main(a_healthy_swarm_is_silent_although_values_are_absent,
         an_isolated_node_and_its_missing_copies_are_reported_until_its_peers_return,
         a_node_that_reaches_few_addresses_of_its_bootstrap_name_is_reported,
         a_network_that_loses_half_of_its_nodes_is_reported, lost_topic_messages_are_reported,
         faults_of_the_machine_and_the_process_are_reported, a_wrong_clock_is_reported, sick_spaces_and_folders_are_reported,
         a_slow_and_nearly_full_disk_is_reported,
         a_replica_that_refuses_entries_for_their_dates_is_reported,
         a_node_that_restarts_during_an_outage_is_isolated_and_has_no_connections,
         a_lost_majority_of_voters_is_reported_also_after_they_are_forgotten, a_disk_without_free_inodes_is_full, every_rule_has_a_situation)
