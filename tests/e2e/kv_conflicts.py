"""Writes that lose against a concurrent write are listed, resolved and dismissed."""
import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

import dashboard
from libdays import movable_clock
from libswarm import PATIENCE, PROGRAM, SANITIZED, Swarm, check, extended, extended_in_both_builds, main, wait_for
from spaces import get, join, put

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "bindings/python"))
import ghostnet  # noqa: E402


def wait_same(nodes, space):
    def mark(node):
        return next(s["mark"] for s in node.json("GET", "/v1/spaces")["spaces"] if s["id"] == space)
    wait_for("equal replicas", lambda: len({mark(node) for node in nodes}) == 1, 60)


def make_team(swarm, rights, sealed=False, env=None):
    """The first node owns the space. The nodes keep their ports, so that they find each other quickly after a restart."""
    nodes = swarm.start(1 + len(rights), env=env)
    space = nodes[0].json("POST", "/v1/spaces", {"sealed": sealed})["id"]
    put(nodes[0], space, "first", "1")
    for node, right in zip(nodes[1:], rights):
        node.writer = join(nodes[0], space, node, right)
        node.json("GET", f"/v1/spaces/{space}/synced?timeout=30", expect=(204,))
    for node in nodes:
        node.options += ["--listen", node.listen]
    return nodes, space


def write_apart(nodes, *actions):
    """Runs each action while only its node is running. Later actions win. All nodes are stopped afterwards."""
    for node in nodes:
        if node.running and node is not actions[0][0]:
            node.kill()
    for node, action in actions:
        if not node.running:
            node.start().wait_ready()
        action(node)
        node.kill()


def restart(nodes, space):
    for node in nodes:
        if not node.running:
            node.start().wait_ready()
    wait_same(nodes, space)


def wait_for_new_sync(node, stopped_member, space):
    def has_synced():
        elapsed_ms = (time.monotonic() - began) * 1000
        ago_ms = next(s["equal_ago_ms"] for s in node.json("GET", "/v1/spaces")["spaces"] if s["id"] == space)
        return ago_ms is not None and ago_ms < elapsed_ms
    began = time.monotonic()
    stopped_member.start().wait_ready()
    wait_for("a new sync", has_synced, 60)


def batch(node, space, values, wait=1):
    operations = [{"key": key, **({"delete": True} if value is None else value if isinstance(value, dict) else {"value": value})}
                  for key, value in values.items()]
    node.json("POST", f"/v1/kv/{space}?wait={wait}&timeout=60", {"operations": operations})


def losers(node, space, query=""):
    found = node.json("GET", f"/v1/spaces/{space}/conflicts{query}")["conflicts"]
    return [(c["key"], None if c["deleted"] else base64.b64decode(c["value_base64"]).decode("latin-1")) for c in found]


def metric(node, name):
    return sum(float(line.split()[-1]) for line in node.ask("GET", "/metrics")[2].decode().splitlines() if line.startswith(name + "{"))


@extended_in_both_builds
def only_writes_with_a_lost_effect_are_conflicts():
    with Swarm() as swarm:
        env, move = movable_clock(swarm.dir)
        (a, b, keeper), space = make_team(swarm, ["owner", "keep"], sealed=True, env=env)
        batch(a, space, dict.fromkeys(["deleted-later", "deleted-earlier", "deleted-twice", "ordered"], "old"), wait=3)
        write_apart([a, b, keeper],
                    (a, lambda n: [put(n, space, "plain", "superseded"), batch(n, space, {
                        "plain": "lost-secret", "equal": "same", "deleted-later": "edited", "deleted-earlier": None, "deleted-twice": None,
                        "expiring": {"value": "brief", "ttl": 3600}, "now-expiring": "same"})]),
                    (b, lambda n: batch(n, space, {
                        "plain": "won", "equal": "same", "deleted-later": None, "deleted-earlier": "edited", "deleted-twice": None,
                        "expiring": "long", "now-expiring": {"value": "same", "ttl": 10**8}, "ordered": "new"})))
        restart([b, keeper], space)
        b.kill()
        restart([a, keeper], space)  # The loser learns of the winner only through a member that can read neither.
        lasting = [("deleted-earlier", None), ("deleted-later", "edited"), ("now-expiring", "same"), ("plain", "lost-secret")]
        check(losers(a, space) == sorted(lasting + [("expiring", "brief")]), f"{losers(a, space)}")
        check(get(a, space, "plain") == "won" and get(a, space, "deleted-later") is None, "reads have changed")
        check(metric(a, "ghostnet_space_conflicts") == metric(a, "ghostnet_space_conflicts_total") == 5, "wrong metrics")
        check(keeper.ask("GET", f"/v1/spaces/{space}/conflicts")[0] == 403 and metric(keeper, "ghostnet_space_conflicts_total") == 0,
              "a storage-only member keeps conflicts")
        page = a.json("GET", f"/v1/spaces/{space}/conflicts?limit=1&prefix=deleted&after=deleted-earlier")
        check([c["key"] for c in page["conflicts"]] == ["deleted-later"] and not page["more"], f"{page}")
        check(a.json("GET", f"/v1/spaces/{space}/conflicts?limit=4")["more"] and losers(a, space, "?key=plai") == [], "wrong pages")
        a.kill()
        check(not any(b"lost-secret" in path.read_bytes() for path in pathlib.Path(a.dir, "spaces").iterdir()), "a value is not sealed")
        a.start().wait_ready()
        check(metric(a, "ghostnet_space_conflicts") == 5, "a restart has lost conflicts")
        if env:
            # A node that has not synced for 15 days would keep its conflicts for another 30 days. A sync that began before
            # a step has the previous date, so two steps together must be shorter than 15 days.
            for day in 6, 12, 18, 24, 29:
                keeper.kill()
                move(day * 86400)
                wait_for_new_sync(a, keeper, space)
            check(losers(a, space) == lasting, "a conflict has outlived its value, or has ended early")
            move(31 * 86400)
            check(losers(a, space) == [] and metric(a, "ghostnet_space_conflicts") == 0, "a conflict is kept for too long")


def a_conflict_stays_until_it_is_dismissed():
    with Swarm() as swarm:
        (a, b, reader), space = make_team(swarm, ["write", "read"])
        keys = ["a/b c", "binary", "bulk/1", "bulk/2", "erased", "merged", "python"]
        lost = {key: "lost\x1b" if key == "a/b c" else {"value_base64": "AP8="} if key == "binary" else "lost" for key in keys}
        batch(b, space, {"before": "1"}, wait=3)
        a.kill()
        batch(b, space, lost, wait=2)
        write_apart([a, b, reader], (a, lambda n: batch(n, space, dict.fromkeys(keys, "won"))))
        b.start().wait_ready()
        with ghostnet.Client(b.dir) as client:
            shared = client.space(space)
            with shared.watch("python") as changes:
                restart([a, b, reader], space)
                change = changes.next(timeout=30)
                check(change.value == b"won" and change.conflict, f"{change}")
                check(shared.conflicts("python"), "the conflict is not listed")
                shared.put("python", "routine")
                check(changes.next(timeout=30).conflict, "a write has removed a conflict that nobody had dismissed")
                found, = shared.conflicts("python")
                check(found.value == b"lost" and found.local and found.current_version == shared.entry("python").version, f"{found}")
                check(shared.dismiss("python", version=found.version) == 1 and shared.conflicts("python") == [], "not dismissed")
                shared.put("python", "again")
                check(not changes.next(timeout=30).conflict, "the flag remains")

        def cli(*args, code=0):
            done = b.cli("kv", "conflicts", *args, "--space", space)
            check(done.returncode == code, f"{done}")
            return done.stdout
        check(cli("binary", "--show") == b"\0\xff" and b"\x1b" not in cli() and b"lost value: lost\n" in cli("merged"), "wrong output")
        check(json.loads(cli("merged", "--json"))["value"] == "lost", "wrong JSON")
        for args, code in [(["bulk/", "--show"], 3), (["bulk/", "--dismiss"], 3), (["binary", "--dismiss", "--loser", "7"], 3),
                           (["--dismiss"], 2), (["binary", "--show", "--loser", "x"], 2), (["a/b c", "--dismiss"], 0)]:
            cli(*args, code=code)
        check(json.loads(cli("bulk/", "--dismiss-all", "--json")) == {"dismissed": 2}, "not all were dismissed")
        check(metric(reader, "ghostnet_space_conflicts_total") == len(keys), "a member that had both writes has missed a conflict")
        batch(b, space, {"binary": None})
        check(b"key is now deleted" in cli("binary") and b"deleted" not in cli("merged"), "the deletion is not shown")
        for command in (["status"], ["doctor"], ["kv", "space", "list"]):
            done = b.cli(*command)
            check(b" 3 conflicts" in done.stdout + done.stderr, f"{command} does not mention the conflicts: {done}")
        for key in ("binary", "merged"):
            cli(key, "--dismiss")
        batch(b, space, {"binary": "back", "merged": "both"})
        check(losers(b, space) == [("erased", "lost")], f"{losers(b, space)}")
        wait_same([a, b, reader], space)
        check(losers(reader, space, "?key=merged") == losers(reader, space, "?key=binary") == [], "the resolution has not spread")
        check(losers(reader, space, "?key=erased") and losers(reader, space, "?key=bulk/1"), "a dismissal has spread without a write")
        a.json("DELETE", f"/v1/spaces/{space}/writers/{b.writer}?erase=1", expect=(204,))
        wait_for("the erasure", lambda: losers(reader, space) == [], 30)


def a_restored_node_does_not_silently_overwrite_its_own_later_write():
    with Swarm() as swarm:
        (a, b), space = make_team(swarm, ["write"])
        put(b, space, "key", "in the backup")
        b.kill()
        shutil.copytree(b.dir, b.dir + "-backup", ignore=shutil.ignore_patterns("*.sock"))
        batch(b.start().wait_ready(), space, {"key": "after the backup"}, wait=2)
        a.kill()
        b.kill()
        b.dir += "-backup"
        put(b.start().wait_ready(), space, "key", "after the restore")
        restart([a, b], space)
        check(losers(a, space) == [("key", "after the backup")], f"{losers(a, space)}")


def run_recipe(node, space, script):
    command = f'ghostnet() {{ "$PROGRAM" --data-dir "$DIR" "$@"; }}\n{script}'
    done = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", command], capture_output=True, text=True, timeout=60 * PATIENCE,
                          env=dict(os.environ, PROGRAM=PROGRAM, DIR=node.dir, space=space))
    check(done.returncode == 0, f"the recipe failed: {done.stderr}")
    return done.stdout.splitlines()


@extended
def the_set_of_the_guide_merges_concurrent_changes():
    if not shutil.which("jq"):
        return "SKIPPED: jq is missing (apt install jq)"
    section = (SOURCE / "docs/guides/spaces.md").read_text().split("### A set")[1].split("\n#")[0].replace("office/", "$space/")
    (*changes, elements), = (block.splitlines() for block in re.findall(r"```sh\n(.*?)```", section, re.S))

    def use(change_set):
        return lambda node: run_recipe(node, space, change_set)

    with Swarm() as swarm:
        (a, b), space = make_team(swarm, ["write"])
        write_apart([a, b], (a, use("\n".join(changes))), (b, use(changes[0].replace("alice", "carol"))))
        restart([a, b], space)
        for node in (a, b):
            printed = run_recipe(node, space, elements)
            check(printed == ["bob", "carol"], f"the recipe printed {printed}")
            check(losers(node, space) == [], f"the recipe caused the conflicts {losers(node, space)}")


@extended
def the_dashboard_restores_and_dismisses_losing_writes():
    if SANITIZED or dashboard.missing():
        return f"SKIPPED: {dashboard.missing() or 'the plain build runs the browser'}"
    with Swarm() as swarm:
        (a, b), space = make_team(swarm, ["write"])
        keys = ["a/restored", "a/dismissed"]
        write_apart([a, b], (a, lambda n: batch(n, space, dict.fromkeys([*keys, "a/equal"], {"value": "<b>lost</b>", "ttl": 7200}))),
                    (b, lambda n: batch(n, space, dict.fromkeys([*keys, "a/equal"], "won"))))
        restart([a, b], space)
        put(a, space, "a/equal", "<b>lost</b>")
        a.json("POST", "/v1/spaces", {})
        expires = a.json("GET", f"/v1/spaces/{space}/conflicts?key=a/restored")["conflicts"][0]["expires"]
        dashboard.run_checks("dashboard_conflicts.mjs", dashboard.describe(a, space=space, winner=b.id))
        restored = a.json("GET", f"/v1/kv/{space}?prefix=a/restored")["entries"][0]
        check(expires > time.time() and abs(restored["expires"] - expires) < 60, f"the expiry was {expires}, and the key is now {restored}")
        check([get(a, space, key) for key in keys] == ["<b>lost</b>", "won"] and losers(a, space) == [], "the buttons had no effect")


@extended
def all_conflicts_of_a_prefix_are_dismissed_in_batches():
    with Swarm() as swarm:
        (a, b), space = make_team(swarm, ["write"])
        keys = ["j", *(f"k/{i}" for i in range(2500)), "l", *(f"python/{i}" for i in range(1100))]
        write_apart([a, b], (a, lambda n: batch(n, space, dict.fromkeys(keys, "lost"))), (b, lambda n: batch(n, space, dict.fromkeys(keys, "won"))))
        restart([a, b], space)
        a.json("DELETE", f"/v1/spaces/{space}/conflicts/", expect=(400, 404))
        check(a.json("DELETE", f"/v1/spaces/{space}/conflicts?prefix=k/")["dismissed"] == 1000, "the size of a batch")
        with ghostnet.Client(a.dir) as client:
            check(client.space(space).dismiss_all("python/") == 1100 and client.space(space).conflicts("l")[0].node == a.id, "Python")
        for prefix, count, left in ("k/", 1500, [b"j", b"l"]), ("", 2, []):
            done = a.cli("kv", "conflicts", prefix, "--dismiss-all", "--json", "--space", space)
            check(json.loads(done.stdout) == {"dismissed": count}, f"{done}")
            a.kill()
            a.start().wait_ready()
            check([line.split()[0] for line in a.cli("kv", "conflicts", "--space", space).stdout.splitlines()] == left, "the remaining conflicts")


def show_prints_the_latest_of_several_losing_writes():
    with Swarm() as swarm:
        (a, b), space = make_team(swarm, ["write"])
        for day in "monday", "tuesday":
            write_apart([a, b], (a, lambda n, day=day: put(n, space, "plan", day)), (b, lambda n: put(n, space, "plan", "won")))
            restart([a, b], space)
        shown = a.cli("kv", "conflicts", "plan", "--show", "--space", space)
        check(shown.returncode == 0 and shown.stdout == b"tuesday" and b"latest of 2" in shown.stderr, shown)


if __name__ == "__main__":
    main(only_writes_with_a_lost_effect_are_conflicts, a_conflict_stays_until_it_is_dismissed,
         a_restored_node_does_not_silently_overwrite_its_own_later_write, show_prints_the_latest_of_several_losing_writes,
         the_set_of_the_guide_merges_concurrent_changes, the_dashboard_restores_and_dismisses_losing_writes,
         all_conflicts_of_a_prefix_are_dismissed_in_batches)
