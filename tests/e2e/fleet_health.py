"""`kv space members --health` shows the sick machines of a space to its writers, and to nobody else."""
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import time

from libdays import movable_clock, run_due_timers
from libswarm import PATIENCE, PROGRAM, Node, Swarm, check, extended, main, wait_for
from spaces import join, put
from tokens import request

REPORTS = ["--report-to", "fleet"]
SMALL_STORE = dict(os.environ, GHOSTNET_SET_STORAGE_SPACES_MAX="4MiB")
ERROR_TEXT = "exit code 42"


def join_fleet(owner, node, right="write"):
    ticket = owner.json("POST", "/v1/spaces/fleet/tickets", {"right": right})
    node.json("POST", "/v1/spaces", {"ticket": ticket["ticket"], "name": "fleet"})
    node.json("GET", "/v1/spaces/fleet/synced?timeout=60", expect=(204,))
    return ticket["writer"]


def await_members(asker, nodes):
    """A new member can finish its first sync with any member, so the others learn its id and its host name later."""
    def knows_all():
        return {node.id for node in nodes} <= {row["id"] for row in health(asker)[1].values() if row["host"]}

    wait_for(f"node {asker.index} to know all members", knows_all, 30)


def found_fleet(nodes, **options):
    space = nodes[0].json("POST", "/v1/spaces", {"name": "fleet", **options})["id"]
    put(nodes[0], "fleet", "first", "1")
    for node in nodes[1:]:
        join_fleet(nodes[0], node)
    await_members(nodes[0], nodes)
    return space


def health(node, *words):
    """Returns the exit code, and the rows by their ids."""
    done = node.cli("kv", "space", "members", "fleet", "--health", "--json", *words)
    return done.returncode, {row["id"]: row for row in map(json.loads, done.stdout.splitlines())}


def reporters(node):
    return {row["id"] for row in health(node)[1].values() if row["reported"] and not row["self"]}


def publish(node, text):
    folder = pathlib.Path(node.dir + ".release")
    folder.mkdir(exist_ok=True)
    (folder / "version").write_text(text)
    link = node.cli("share", folder, "--copy").stdout.decode().strip()
    put(node, "fleet", "latest", link)
    return link[6:58]


@contextlib.contextmanager
def follow(node, command, *options):
    process = subprocess.Popen([PROGRAM, "--data-dir", node.dir, "follow", "fleet/latest", node.dir + ".app", "--exec", command, *options],
                               stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
    try:
        yield process
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def findings_of_follow(node):
    return [(line["status"], line["text"]) for line in node.json("GET", "/v1/nat")["checks"] if line["name"] == "follow"]


def await_follow(node, status, text):
    wait_for(f"the finding '{text}'", lambda: [(s, text in t) for s, t in findings_of_follow(node)] == [(status, True)], 40)


def fill(owner, member):
    lines = "".join(f"k{i}={os.urandom(20000).hex()}\n" for i in range(180))
    check(owner.cli("kv", "import", "--space", "fleet", stdin=lines.encode()).returncode == 0, "import")
    wait_for("the full replica", lambda: member.json("GET", "/v1/replicas")["replicas"][0]["full"], 60)


def check_sick_fleet(size):
    with Swarm(REPORTS) as swarm:
        owner, failing, stopped, *_ = swarm.start(size - 1)
        full = swarm.start(1, env=SMALL_STORE)[0]
        found_fleet(swarm.nodes)
        release = publish(owner, "1")
        code, rows = health(owner)
        check(code == 0 and len(rows) == size and all(row["disk_free"] > 0 for row in rows.values()), rows)
        with follow(failing, "exit 42"):
            await_follow(failing, "fail", "failed at the step 'command'")
            fill(owner, full)
            wait_for("reports that are newer than the first check",  # A member repeats its report for a second.
                     lambda: all(row["summary"] for row in health(owner, failing.id, full.id)[1].values()))
            stopped.kill()
            began = time.monotonic()
            code, rows = health(owner)
            seconds = time.monotonic() - began
            sick = {stopped.id, full.id, failing.id}
            check(code == 1 and set(list(rows)[:3]) == sick == {id_ for id_, row in rows.items() if not row["healthy"]}, rows)
            check(rows[stopped.id]["state"] == "unreachable" and rows[owner.id]["self"], rows)
            check(rows[full.id]["full"] and rows[full.id]["summary"] in ("fail: store, spaces", "fail: spaces"), rows[full.id])
            check(rows[failing.id]["summary"] == "fail: follow's command", rows[failing.id])
            text = json.dumps(rows)
            check(release[:9] not in text and ERROR_TEXT not in text and failing.dir + ".app" not in text, "a report has a secret")
            for row in rows.values():
                others = [id_[:8] for id_ in sick - {row["id"]}]
                check(not any(id_ in json.dumps(row["findings"]) for id_ in others), f"a finding is about another member: {row}")
            shown = owner.cli("kv", "space", "members", "fleet", "--health", "-v", failing.id[:8], full.id).stdout.decode()
            check(f"release latest={release[:8]}, fail: follow's command" in shown and f"{full.id}: full, " in shown, shown)
            check("the follower of fleet/latest has failed" in shown and owner.id not in shown, shown)
            check(failing.cli("doctor").returncode == 1, "doctor passes while a follower fails")
        return f"{seconds:.1f} s"


def one_call_names_a_full_replica_a_failing_release_and_a_stopped_node():
    return check_sick_fleet(4)


@extended
def the_healthy_ones_of_twelve_members_stay_unmarked():
    return check_sick_fleet(12)


def the_check_fails_while_forgotten_voters_leave_no_majority():
    def results_of_locks(node):
        return [finding["status"] for finding in health(node)[1][node.id]["findings"] if finding["name"] == "locks"]

    with Swarm(REPORTS) as swarm:
        owner, member, voter = nodes = swarm.start(3)
        found_fleet(nodes)
        wait_for("the voters", lambda: owner.cli("kv", "space", "voters", "fleet", "self", voter.id).returncode == 0, 30)
        check(health(owner)[0] == 0, "the fleet is not healthy at the start")
        member.kill(), voter.kill()
        for node, is_voter in (member, False), (voter, True):
            done = owner.cli("kv", "space", "forget", "fleet", node.id)
            check(done.returncode == 0 and (b"is still a voter" in done.stderr) == is_voter, done)
        wait_for("the failure", lambda: results_of_locks(owner) == ["fail"], 10)  # A node reuses the voters' replies for half a second.
        check(health(owner)[0] == 1, "the check passes")
        check(owner.cli("kv", "space", "voters", "fleet", "self", "--force").returncode == 0, "the new voters")
        check(not results_of_locks(owner), "the new voters are reported as missing")


def only_current_writers_of_the_named_space_get_a_report():
    with Swarm() as swarm:
        server = swarm.start(1, REPORTS)[0]
        writer, reader, keeper, revoked = swarm.start(4)
        found_fleet([server, writer], sealed=True)
        join_fleet(server, reader, "read")
        join_fleet(server, keeper, "keep")
        key = join_fleet(server, revoked)
        check(reporters(revoked) == reporters(writer) == {server.id}, "a writer has no report, or a node without the setting reports")
        server.json("DELETE", f"/v1/spaces/fleet/writers/{key}", expect=(200, 204))
        for node in reader, keeper, revoked:  # These nodes request the report too, so the server has decided.
            code, rows = health(node, server.id)
            row = rows[server.id]
            check((code, row["state"], row["summary"], row["disk_free"]) == (1, "reached", "no report", None), f"node {node.index}: {row}")
        check(b"only to writers" in reader.cli("kv", "space", "members", "fleet", "--health").stderr, "the reader gets no reason")

        other = server.json("POST", "/v1/spaces", {})["id"]
        join(server, other, writer)
        writer.json("GET", f"/v1/spaces/{other}/synced?timeout=60", expect=(204,))
        row = writer.json("GET", f"/v1/spaces/{other}/health?members={server.id}")["members"][0]
        check((row["state"], row["reported"]) == ("reached", False), f"another space has got the report: {row}")

        limited = writer.cli("token", "new", "app", "--space", "fleet").stdout.decode().strip()
        read_all = writer.cli("token", "new", "viewer", "--read-only").stdout.decode().strip()
        for method, path, statuses in (("GET", "/v1/spaces/fleet/health", (403, 200)), ("GET", "/v1/hosts/a", (403, 200)),
                                       ("DELETE", "/v1/followers/a", (403, 403))):
            got = tuple(request(writer, token, method, path).status for token in (limited, read_all))
            check(got == statuses, f"{method} {path}: {got}")


def the_setting_applies_without_a_restart_and_a_report_quotes_no_file():
    with Swarm() as swarm:
        owner, member = swarm.start(2)
        found_fleet([owner, member])
        for name, expected in (("fleat", set()), ("fleet", {member.id})):
            check(member.cli("config", "set", "report-to", name).returncode == 0, "config set")
            check(reporters(owner) == expected, f"report-to = {name}")
            check((b"names 'fleat'" in member.cli("doctor").stdout) == (name == "fleat"), "doctor")
        with open(f"{member.dir}/config.ini", "a") as file:
            file.write("[dht]\nttl = hunter2\n")
        check(member.cli("config", "reload").returncode != 0 and b"hunter2" in member.cli("doctor").stdout, "the reload has no error")
        key = f"{owner.id}/{owner.id.upper()}/\x1b[2J\u202e<b>"
        member.json("PUT", "/v1/followers/a", {"key": key, "release": owner.id, "step": "none", "state": "ok"}, expect=(204,))
        row = wait_for("a new report", lambda: (row := health(owner)[1][member.id])["followers"] and row)
        check(row["followers"] == [{"key": f"{owner.id[:8]}/{owner.id[:8].upper()}/?[2J???<b>", "release": owner.id[:8], "step": "none", "state": "ok"}], row)
        check("reload" in row["summary"] and "config.not_reloaded" in json.dumps(row) and "hunter2" not in json.dumps(row), row)


def a_report_has_the_warnings_about_the_machines_relay():
    with Swarm() as swarm:
        node = swarm.start(1, env=dict(os.environ, GHOSTNET_SET_RELAY_MONTH="1KiB"))[0]
        found_fleet([node])
        check("relay-month is used up" in json.dumps(health(node)[1][node.id]["findings"]), node.cli("doctor").stdout)


def a_follower_is_reported_until_it_stops():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        found_fleet([node])
        with follow(node, "grep -q good version") as process:
            await_follow(node, "warn", "not finished the step 'key'")
            publish(node, "bad")
            await_follow(node, "fail", "failed at the step 'command'")
            release = publish(node, "good")
            await_follow(node, "ok", "1 follower")
            check(health(node)[1][node.id]["followers"][0]["release"] == release[:8], "the release is outdated")
            process.terminate()
            check(process.wait(10 * PATIENCE) == 0 and not findings_of_follow(node), "a stopped follower stays")
        for text, code, status in (("worse", 1, "fail"), ("good again", 0, "ok")):
            publish(node, text)
            done = node.cli("follow", "fleet/latest", node.dir + ".app", "--once", "--exec", "grep -q good version")
            check((done.returncode, findings_of_follow(node)[0][0]) == (code, status), f"{text}: {findings_of_follow(node)}")
        put(node, "fleet", "latest", f"ghost:{node.id}?kind=folder")
        with follow(node, "true", "--once") as process:
            await_follow(node, "warn", "not finished the step 'fetch'")
            process.terminate()  # A timer's time limit does this, and must not make the machine look up to date.
            process.wait(10 * PATIENCE)
            check([status for status, _ in findings_of_follow(node)] == ["warn"], "an interrupted run has left no finding")


def a_follower_whose_terminal_is_closed_is_forgotten():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        found_fleet([node])
        publish(node, "1")
        signal.signal(signal.SIGHUP, signal.SIG_DFL)  # The test may run under nohup.
        with follow(node, "true") as process:
            await_follow(node, "ok", "1 follower")
            deadline = time.monotonic() + 10 * PATIENCE
            while process.poll() is None and time.monotonic() < deadline:  # A terminal causes more than one signal.
                os.killpg(process.pid, signal.SIGHUP)
                time.sleep(0.001)
            check(process.poll() == 0 and not findings_of_follow(node), f"exit code {process.poll()}, {findings_of_follow(node)}")


@extended
def a_silent_follower_fails_and_makes_room_for_a_running_one():
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        if not env:
            return f"SKIPPED: {move}"
        node = swarm.start(1, env=env)[0]
        found_fleet([node])

        def post(number, **more):
            node.json("PUT", f"/v1/followers/{number}", {"key": str(number), "release": "", "step": "none", "state": "ok", **more}, expect=(204,))

        def states_after(seconds):
            move(0, seconds)
            run_due_timers(node)
            return {follower["key"]: follower["state"] for follower in health(node)[1][node.id]["followers"]}
        post("once", ended=True)
        post("killed")
        check(states_after(150) == {"once": "ok", "killed": "ok"}, "a follower is silent too early")
        check(states_after(200) == {"once": "ok", "killed": "silent"} and health(node)[0] == 1, "a silent follower is not a failure")
        check(states_after(26 * 3600) == {"killed": "silent"}, "an old result of --once stays")
        for number in [*range(16), 0, 16]:
            post(number)
        check(set(states_after(26 * 3600)) == set(map(str, range(17))) - {"1"}, "a full table has not dropped its oldest post")


def start_on_host(swarm, host):
    def launch(*command, **options):
        return subprocess.Popen(["unshare", "-ru", "sh", "-c", 'hostname "$0" && exec "$@"', host, *command], **options)
    seed = ["--bootstrap", swarm.nodes[0].address] if swarm.nodes else []
    swarm.nodes.append(Node(swarm, len(swarm.nodes), [*REPORTS, *seed], launcher=launch).start().wait_ready())
    return swarm.nodes[-1]


def a_host_name_selects_a_member_but_grants_no_access():
    if subprocess.run(["unshare", "-ru", "hostname", "test"], capture_output=True).returncode != 0:
        return "SKIPPED: cannot create a namespace with another host name"
    with Swarm() as swarm:
        owner, server, twin, _ = (start_on_host(swarm, host) for host in ("a1", "server", "web-1", "web-1"))
        start_on_host(swarm, twin.id[:8])
        found_fleet(swarm.nodes)
        await_members(twin, swarm.nodes)
        check(set(health(owner, "SERVER", "a1")[1]) == {server.id, owner.id}, "--health")
        for words, node in ((["ping", "server"], server), (["connect", "server"], server), (["ping", twin.id[:8]], twin)):
            check((done := owner.cli(*words)).stdout.decode().startswith(node.id), done)
        for asker in owner, twin:
            check(set(health(asker, twin.id[:8] + "\u2026")[1]) == set(health(asker, twin.id[:8])[1]) == {twin.id}, "a host name has claimed a short id")
        for words in (["members", "fleet", "--health", "web-1"], ["voters", "fleet", "web-1"]):
            check((done := twin.cli("kv", "space", *words)).returncode == 2 and b"several members" in done.stderr, f"this node's own host name: {done}")
        for words in (["ping", "web-1"], ["kv", "space", "members", "fleet", "--health", "web-1"]):
            check((done := owner.cli(*words)).returncode == 2 and b"several members" in done.stderr, done)
        for words in (["share", __file__, "--to", "server"], ["expose", "web", "9", "--allow", "server"], ["pipe", "server", "web"],
                      ["access", "remove", "server", "--yes"]):
            done = owner.cli(*words)
            check(done.returncode == 2 and f"'ghostnet peers name server {server.id}'" in done.stderr.decode(), done)
        check([name["name"] for name in owner.json("GET", "/v1/names")["names"]] == ["fleet"], "a name was created")
        check(owner.cli("peers", "name", "server", twin.id).returncode == 0, "peers name")
        check(owner.cli("ping", "server").stdout.decode().startswith(twin.id) and set(health(owner, "server")[1]) == {twin.id}, "local name")


if __name__ == "__main__":
    main(one_call_names_a_full_replica_a_failing_release_and_a_stopped_node, the_healthy_ones_of_twelve_members_stay_unmarked,
         the_check_fails_while_forgotten_voters_leave_no_majority,
         only_current_writers_of_the_named_space_get_a_report, the_setting_applies_without_a_restart_and_a_report_quotes_no_file,
         a_report_has_the_warnings_about_the_machines_relay, a_follower_is_reported_until_it_stops, a_silent_follower_fails_and_makes_room_for_a_running_one,
         a_follower_whose_terminal_is_closed_is_forgotten, a_host_name_selects_a_member_but_grants_no_access)
