#!/usr/bin/env python3
"""An independent judge checks the histories of clients that count, claim and lock, on real and on simulated nodes."""
import asyncio
import contextlib
import json
import os
import pathlib
import random
import signal
import sys
import tempfile
import time

from libswarm import PATIENCE, PROGRAM, SANITIZED, Unix, check, extended, main, run, wait_for
from swarm_commands import swarm, swarm_folder

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "bindings/python"), str(ROOT / "tests/histories")]
import batches  # noqa: E402 - The import needs the path above.
import episodes  # noqa: E402
from clients import FAULTS, Client  # noqa: E402
from episode import COUNTERS, LENGTHS, RESET_OF_KEY, Episode, verdict as verdict_on  # noqa: E402
from ghostnet import aio  # noqa: E402
from judge import VIEW_JUDGES, Operation, violations  # noqa: E402


def the_judge_accepts_right_histories_and_names_each_fault():
    def verdict(kind, *operations):
        return violations(Operation(kind, "name", "client", *operation) for operation in operations)

    for right in (("increment", (0, 5, 2), (1, 2, 1), (3, 3, None), (6, 7, 4)), ("increment", (0, 1, 1, "left"), (2, 3, 1, "right")),
                  ("claim", (0, 2, 0), (1, 3, 1)), ("claim", (0, 0, None), (1, 2, 0)), ("hold", (0, 1, 5), (1, 2, 9)), ("job", (0, 0, 1))):
        check(not verdict(*right), f"{right}: {verdict(*right)}")
    for fault, *wrong in (("same number", "increment", (0, 2, 1), (1, 3, 1)), ("lower number", "increment", (0, 1, 3), (0, 9, 2), (2, 3, 1)),
                          ("counted from 1 to 3", "increment", (0, 1, 1), (2, 3, 3)), ("several claims", "claim", (0, 1, 1), (2, 3, 1)),
                          ("lost to nobody", "claim", (0, 1, 0), (2, 3, 1)), ("at once", "hold", (0, 9, 1), (2, 3, 2)),
                          ("not risen", "hold", (0, 1, 2), (2, 3, 2)), ("more than once", "job", (0, 0, 1), (5, 5, 2))):
        check(any(fault in violation for violation in verdict(*wrong)), f"{wrong}: {verdict(*wrong)}")


def the_judge_orders_resets_and_deletions_among_increments():
    def up(began, ended, result, **more):
        return Operation("increment", "name", "client", began, ended, result, **more)

    def reset(began, ended, result=1, **more):
        return Operation("reset", "name", "client", began, ended, result, value=100, **more)

    def delete(began, ended, result=1):
        return Operation("deletion", "name", "client", began, ended, result)

    right = {"a reset": [reset(2, 3), up(4, 5, 101)], "a deletion": [delete(2, 3), up(4, 5, 1)],
             "increments on both sides of a reset": [reset(2, 9), up(3, 4, 2), up(5, 6, 101)],
             "a slow increment before a deletion": [up(2, 9, 2), delete(3, 4), up(5, 6, 1)],
             "an unknown reset without effect": [reset(2, 3, None), up(4, 5, 2)],
             "an unknown reset with a late effect": [reset(2, 3, None), up(4, 5, 2), up(6, 7, 101)],
             "a skipped number": [reset(2, 3), up(4, 5, None), up(6, 7, 102)], "a missing counter": [delete(2, 3), delete(4, 5, 0)]}
    wrong = {"a lost reset": [reset(2, 3), up(4, 5, 2)], "a lost deletion": [delete(2, 3), up(4, 5, 2)],
             "a reset that is undone": [reset(2, 9), up(3, 4, 101), up(5, 6, 2)], "a reset before its start": [up(2, 3, 101), reset(4, 5)],
             "a repeated number": [reset(2, 3), up(4, 6, 101), up(5, 7, 101)], "a gap": [reset(2, 3), up(4, 5, 102)],
             "a gap before the unknown increment": [reset(2, 3), up(4, 5, 102), up(6, 7, None)],
             "two gaps for one unknown increment": [reset(2, 3), up(4, 5, None), up(6, 7, 102), up(8, 9, 104)],
             "an unknown reset with two effects": [reset(2, 3, None), up(4, 5, 101), up(6, 7, 101)],
             "a refused reset with an effect": [reset(2, 3, None, is_refused=True), up(4, 5, 101)],
             "a refused increment with an effect": [up(2, 3, None, is_refused=True), up(4, 5, 3)],
             "a deletion that misses the counter": [delete(2, 3, 0)]}
    for name, operations in (right | wrong).items():
        found = violations([up(0, 1, 1), *operations])
        check(bool(found) == (name in wrong), f"{name}: {found}")


def the_judge_accepts_random_histories_of_one_server():
    for _ in range(50):
        history, value = [], 0
        for moment in range(100):
            kind = random.choices(("increment", "reset", "deletion"), (8, 1, 1))[0]
            written, is_known = (moment + 1) * 1000 * (kind == "reset"), random.random() < 0.95
            result = {"increment": value + 1, "reset": 1, "deletion": int(value > 0)}[kind]
            if is_known or random.random() < 0.5:
                value = result if kind == "increment" else written
            history.append(Operation(kind, "name", "client", moment - random.uniform(0, 4), moment + random.uniform(0, 4),
                                     result if is_known else None, value=written))
        check_history(history)


def an_episode_allows_only_the_failures_and_waits_that_its_fault_explains():
    def violated(fault, *operations, members=3, idle=()):
        """Member 0 is the victim. Each key is finally written by each member, apart from those in `idle`."""
        history = [Operation("increment", key, str(member), 20 + member, 20 + member, member + 1)
                   for key in (*COUNTERS, *RESET_OF_KEY) for member in (0, 1) if member not in idle]
        history += [Operation(kind, "other", str(member), began, ended, result) for kind, member, began, ended, result in operations]
        return [rule for rule, found in verdict_on(Episode(0, fault, 4, members, True, False), [0, 1], history).items() if found]

    for number, (expected, found) in enumerate((
            ([], violated("none")), (["failures"], violated("pause", idle=[1])),
            (["failures"], violated("none", ("increment", 0, 0, 1, None))),
            ([], violated("pause", ("increment", 0, 0, 4, None))), (["failures"], violated("pause", ("increment", 1, 0, 4, None))),
            (["failures"], violated("stall", ("write", 0, 0, 4, None))), ([], violated("crash", ("write", 0, 0, 0, None))),
            (["failures"], violated("outage", ("increment", 1, 0, 4, None))), ([], violated("outage", ("increment", 1, 0, 4, None), members=2)),
            (["waits"], violated("outage", ("write", 0, 0, 4, 1))), ([], violated("stall", ("write", 0, 0, 4, 1))),
            ([], violated("cut", ("increment", 0, -0.1, 5, None), ("increment", 0, 0.5, 5.9, 1), ("increment", 0, 6, 6.5, 2))),
            (["waits"], violated("cut", ("increment", 0, 0, 6.1, 1))), (["failures"], violated("cut", ("reset", 0, 2, 5, None))),
            (["waits"], violated("cut", ("increment", 0, 0, 5, 1), ("increment", 0, 5, 6.5, 2))))):
        check(found == expected, f"history {number}: expected {expected}, got {found}")


def the_judge_accepts_only_whole_batches():
    first, second = ("1 a b", 1), ("2 b c", 2)
    right = [("record", {}), ("record", {"a": ("x", 1), "b": ("x", 2)}), ("transfer", {}), ("transfer", {"a": ("-5", 1), "b": ("1005", 1)}),
             ("move", {"b": ("1000", 1)}), ("overlap", {"a": first, "b": second, "c": second}), ("overlap", {"b": second, "c": second})]
    wrong = [("record", {"a": ("x", 1)}), ("record", {"a": ("x", 1), "b": ("y", 1)}), ("transfer", {"a": ("0", 1), "b": ("1005", 2)}),
             ("move", {"a": ("1000", 1), "b": ("1000", 2)}), ("overlap", {"a": first}), ("overlap", {"a": first, "b": first, "c": second}),
             ("overlap", {"a": first, "b": ("2 a b", 1)})]
    for kind, view in right + wrong:
        found = list(VIEW_JUDGES[kind][1](view, ["a", "b"]))
        check(bool(found) == ((kind, view) in wrong), f"{kind} {view}: {found}")


def check_history(history):
    found = violations(history)
    check(not found, f"{len(found)} violations, such as: {found[:1]}")


@contextlib.asynccontextmanager
async def clients_of_a_swarm(folder, size):
    """Yields one client for each node and their history, and judges that history at the end."""
    swarm(folder, "up", str(size))
    swarm(folder, "exec", "0", "kv", "space", "new", "--name", "app")
    ticket = swarm(folder, "exec", "0", "kv", "space", "invite", "app", "--write")["ticket"]
    for number in range(1, size):
        swarm(folder, "exec", str(number), "kv", "space", "join", ticket)
    swarm(folder, "exec", "0", "kv", "put", "app/ready", "yes", "--wait", str(size))
    history = {}
    async with contextlib.AsyncExitStack() as stack:
        nodes = [await stack.enter_async_context(aio.Client(f"{folder}/node{number}")) for number in range(size)]
        yield [Client(str(number), node.space("app"), time.monotonic, lambda operation: history.update({id(operation): operation}))
               for number, node in enumerate(nodes)], history.values()
    check_history(history.values())


async def count_and_claim(clients, history, group):
    async def work(client):
        client.group = group
        for slot in range(20):
            await client.claim(f"{group}/{slot}")
            await client.increment("counter")

    await asyncio.gather(*map(work, clients))
    results = [operation.result for operation in history if operation.group == group]
    check(len(results) == 40 * len(clients) and None not in results, f"an operation has failed in the group '{group}'")
    check_history(history)


@extended
def conditions_are_exact_before_a_cut_on_both_sides_and_after_it():
    def deciders_of(folder, number, own_id):
        with contextlib.closing(Unix(f"{folder}/node{number}/api.sock", 10 * PATIENCE)) as connection:
            connection.request("GET", "/v1/spaces/app/members")
            listing = json.load(connection.getresponse())
        return frozenset([member["id"] for member in listing["members"] if member["decider"]] + [own_id] * listing["decider"])

    def is_whole(folder):
        return len({deciders_of(folder, number, node["id"]) for number, node in enumerate(swarm(folder, "status")["nodes"])}) == 1

    async def scenario(folder):
        async with clients_of_a_swarm(folder, 5) as (clients, history):
            await count_and_claim(clients, history, "before")
            swarm(folder, "cut", "0,3")
            await asyncio.gather(count_and_claim([clients[0], clients[3]], history, "left"),
                                 count_and_claim([clients[1], clients[2], clients[4]], history, "right"))
            swarm(folder, "heal")
            swarm(folder, "exec", "0", "kv", "put", "app/healed", "yes", "--wait", "5", "--timeout", "50s")
            wait_for("the same deciders", lambda: is_whole(folder), 60)
            await count_and_claim(clients, history, "after")

    with swarm_folder() as folder:
        asyncio.run(scenario(folder))


async def until(what, condition):
    deadline = time.monotonic() + 60 * PATIENCE
    while not condition():
        check(time.monotonic() < deadline, f"waited in vain for {what}")
        await asyncio.sleep(0.05)


def holders_of(history):
    return "".join(operation.client for operation in history if operation.kind == "hold")


@extended
def a_lock_passes_to_the_majority_only_after_its_holder_has_stopped():
    async def scenario(folder):
        async with clients_of_a_swarm(folder, 3) as (clients, history):
            await clients[0].space.set_voters([node["id"] for node in swarm(folder, "status")["nodes"]])
            holder = asyncio.create_task(clients[0].hold("lock", 600, timeout=60))
            await until("the first holder", lambda: history)
            await asyncio.to_thread(swarm, folder, "cut", "0")
            jobs = [client.run_once("job", timeout=15) for client in clients]
            await asyncio.gather(holder, *jobs, *(client.hold("lock", 0.5, timeout=60) for client in clients[1:]))
            swarm(folder, "heal")
            await asyncio.gather(clients[0].hold("lock", 0.5, timeout=60), clients[0].run_once("job", timeout=60))
            check(holders_of(history) in ("0120", "0210") and any(operation.kind == "job" for operation in history), list(history))

    with swarm_folder() as folder:
        asyncio.run(scenario(folder))


@extended
def a_restored_voter_helps_nobody_to_a_lock_that_it_has_granted():
    def restore_beside(folder):
        """Returns a restored copy of node 1, which can replace that node within the time of a grant."""
        phrase, backup, copy = (pathlib.Path(folder).with_name(name) for name in ("phrase", "backup", "restored"))
        phrase.write_text("a long phrase for the backup", encoding="ascii")
        swarm(folder, "exec", "1", "backup", backup, "--passphrase-file", phrase)
        check(run("restore", backup, "--passphrase-file", phrase, "--data-dir", copy).returncode == 0, "the restore has failed")
        return copy

    def replace_voter(folder, copy):
        os.kill(swarm(folder, "status")["nodes"][1]["pid"], signal.SIGKILL)
        os.rename(f"{folder}/node1", copy.with_name("lost"))
        os.rename(copy, f"{folder}/node1")
        swarm(folder, "cut", "1,2")
        swarm(folder, "restart", "1")

    async def scenario(folder):
        async with clients_of_a_swarm(folder, 3) as (clients, history):
            await clients[0].space.set_voters([node["id"] for node in swarm(folder, "status")["nodes"]])
            copy = restore_beside(folder)
            swarm(folder, "cut", "2")
            holder = asyncio.create_task(clients[0].hold("lock", 600, timeout=60))
            await until("the first holder", lambda: history)
            await asyncio.to_thread(replace_voter, folder, copy)
            contender = asyncio.create_task(clients[2].hold("lock", 0.5, timeout=90))
            await holder
            swarm(folder, "heal")
            await contender
        check(holders_of(history) == "02", list(history))

    with swarm_folder() as folder:
        asyncio.run(scenario(folder))


@extended
def an_owner_in_a_minority_cannot_name_voters_that_grant_a_held_lock():
    async def scenario(folder):
        async with clients_of_a_swarm(folder, 5) as (clients, history):
            ids = [node["id"] for node in swarm(folder, "status")["nodes"]]
            await clients[0].space.set_voters(ids[:3])
            holder = asyncio.create_task(clients[1].hold("lock", 600, timeout=60))
            await until("the first holder", lambda: history)
            await asyncio.to_thread(swarm, folder, "cut", "1,2")
            with contextlib.suppress(*FAULTS):
                await clients[0].space.set_voters([ids[0], ids[3], ids[4]])
            await clients[3].hold("lock", 0.5, timeout=20)  # New voters would grant after 11 s.
            holder.cancel()
            await asyncio.wait([holder])
            swarm(folder, "heal")
            await clients[4].hold("lock", 0.5, timeout=90)
        check(holders_of(history) == "14", list(history))

    with swarm_folder() as folder:
        asyncio.run(scenario(folder))


def simulate(scenario, seeds, least):
    """`least` has the fewest completed operations of each kind, because an idle history would always pass."""
    if SANITIZED:
        return "SKIPPED: whole nodes are not built with sanitizers"
    for seed in seeds:
        with tempfile.TemporaryDirectory() as folder:  # A failed run saves its plan in the working directory.
            done = run("sim", "run", str(ROOT / "tests/histories" / scenario), "--seed", str(seed), "--json", timeout=300, cwd=folder)
        check(done.returncode == 0, f"seed {seed}: {done.stdout[-1500:]} {done.stderr[-1500:]}")
        counters = json.loads(done.stdout)["workload"]["counters"]
        check(all(counters.get(kind, 0) >= count for kind, count in least.items()), f"seed {seed}: {counters}")
    return ""


@extended
def simulated_conditions_are_exact_during_a_rolling_restart():
    return simulate("conditions.ini", range(1, 3), {"increment": 200, "claim": 50})


@extended
def simulated_locks_are_exclusive_during_all_faults():
    return simulate("locks.ini", range(1, 3), {"hold": 10, "job": 10, "changes-of-voters": 2})


def play(seeds, player):
    chosen = [Episode.of(seed) for seed in seeds]
    check({episode.fault for episode in chosen} == set(LENGTHS), "the seeds omit a fault")
    check(episodes.report(chosen, player) == 0, "an episode has failed")


@extended
def simulated_counters_are_exact_through_any_single_fault():
    if SANITIZED:
        return "SKIPPED: whole nodes are not built with sanitizers"
    return play(range(1, 21), lambda episode: episodes.simulate(os.path.abspath(PROGRAM), episode))


@extended
def real_counters_are_exact_through_any_single_fault():
    if SANITIZED:
        return "SKIPPED: the library that stalls a disk cannot be loaded before a sanitizer"
    return play((10, 16, 23, 24, 25, 28, 39), episodes.real_player(PROGRAM))


@extended
def simulated_batches_are_whole_through_loss_and_faults():
    if SANITIZED:
        return "SKIPPED: whole nodes are not built with sanitizers"
    chosen = [batches.Episode.of(seed) for seed in range(1, 11)]
    check(episodes.report(chosen, lambda episode: episodes.simulate(os.path.abspath(PROGRAM), episode)) == 0, "an episode has failed")
    return ""


if __name__ == "__main__":
    main(the_judge_accepts_right_histories_and_names_each_fault, the_judge_orders_resets_and_deletions_among_increments,
         the_judge_accepts_random_histories_of_one_server, an_episode_allows_only_the_failures_and_waits_that_its_fault_explains,
         the_judge_accepts_only_whole_batches, simulated_batches_are_whole_through_loss_and_faults,
         simulated_counters_are_exact_through_any_single_fault, real_counters_are_exact_through_any_single_fault,
         conditions_are_exact_before_a_cut_on_both_sides_and_after_it,
         a_lock_passes_to_the_majority_only_after_its_holder_has_stopped, a_restored_voter_helps_nobody_to_a_lock_that_it_has_granted,
         an_owner_in_a_minority_cannot_name_voters_that_grant_a_held_lock, simulated_conditions_are_exact_during_a_rolling_restart,
         simulated_locks_are_exclusive_during_all_faults)
