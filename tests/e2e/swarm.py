"""A swarm of real processes on loopback: all join, values are stored and found, nodes die, publishing again repairs."""
import base64
import concurrent.futures
import random
import time

from libswarm import SANITIZED, Swarm, check, extended, extended_in_both_builds, main, wait_for

K = 16  # nodes that hold a value (docs/protocol/dht.md, "Routing")
NODES = 12 if SANITIZED else 50
VALUES = 100 if SANITIZED else 1000
KILLED = NODES * 2 // 5


def join(swarm):
    """Seconds until all know enough peers."""
    began = time.monotonic()
    swarm.start(NODES)
    for node in swarm.nodes:
        wait_for("peers", lambda: node.json("GET", "/v1/node")["peers"] >= min(8, NODES - 1))
    return time.monotonic() - began


def put_values(rng, nodes, count):
    """key -> (value, its owner)"""
    keys = {}
    for _ in range(count):
        value, owner = rng.randbytes(rng.choice((8, 100, 512, 1000))), rng.choice(nodes)
        stored = owner.put(value)
        acknowledged = min(K * 3 // 4, NODES - 1)  # the others are written behind
        check(stored["replicas"] >= acknowledged, f"only {stored['replicas']} replicas")
        keys[stored["key"]] = value, owner
    return keys


def count_missing(rng, nodes, keys):
    """Each key is asked for at a random node that is not its owner."""
    return sum(rng.choice([n for n in nodes if n is not owner]).get(key) != value for key, (value, owner) in keys.items())


def count_copies(nodes):
    """Records held by all of them."""
    return sum(node.json("GET", "/v1/node")["records"] for node in nodes)


def republish(nodes, keys):
    """Asks all at once; what each says must agree with what it owns. Returns (keys published, copies of the poorest, of
    all)."""
    published, copies, poorest = 0, 0, []
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as threads:
        answers = list(threads.map(lambda node: node.json("POST", "/v1/dht/republish"), nodes))
    for node, said in zip(nodes, answers):
        owned = sum(owner is node for _, owner in keys.values())
        check(said["published"] == owned and said["failed"] == 0, f"node {node.index} owns {owned} keys: {said}")
        published += said["published"]
        copies += said["copies"]
        if owned:
            poorest.append(said["copies_min"])
    return published, min(poorest), copies


@extended_in_both_builds
def everybody_joins_stores_finds_and_survives_kills():
    rng = random.Random(7)
    with Swarm() as swarm:
        joined = join(swarm)
        began = time.monotonic()
        keys = put_values(rng, swarm.nodes, VALUES)
        put_s = time.monotonic() - began
        began = time.monotonic()
        missing = count_missing(rng, swarm.nodes, keys)
        get_s = time.monotonic() - began
        check(missing == 0, f"{missing} of {len(keys)} values missing")
        all_copies = count_copies(swarm.nodes)
        check(all_copies >= len(keys) * min(K, NODES), f"{all_copies} copies of {len(keys)} values")

        for node in rng.sample(swarm.nodes, KILLED):
            node.kill()
        alive = swarm.running
        check(len(alive) == NODES - KILLED, "a node died by itself")
        before = count_copies(alive)
        missing = count_missing(rng, alive, keys)
        check(missing <= len(keys) // 100, f"{missing} of {len(keys)} values missing after {KILLED} nodes were killed")

        began = time.monotonic()
        full = min(K, len(alive) - 1)
        for _ in range(3):  # on a busy machine a node may answer too late
            published, poorest, copies = republish(alive, keys)
            after = count_copies(alive)
            # What was acknowledged must be there. The published keys had their share of what was left, 2 % more or less
            # (four standard deviations), and the others' keys keep theirs.
            due = max(0, copies - before * published * 102 // 100 // len(keys))
            if poorest >= full and after - before >= due:
                break
        republish_s = time.monotonic() - began
        check(poorest >= full, f"a key has only {poorest} copies after publishing again")
        check(after - before >= due, f"{before} copies, {after} after publishing {published} keys again: {due} more are due")
        still = count_missing(rng, alive, keys)
        check(still == 0, f"{still} values missing after publishing again")
        rss = max(node.rss_kb() for node in alive)
        swarm.drain()
        return (f"{NODES} joined in {joined:.1f} s; {len(keys)} puts {put_s:.1f} s, gets {get_s:.1f} s, none missing; "
                f"{KILLED} killed: {missing} missing, {before} of {all_copies} copies left; {published} keys published again "
                f"in {republish_s:.1f} s: {after} copies, {due} more were due, at least {poorest} per key, "
                f"{still} missing; largest RSS {rss} kB")


def number_of(text):
    return int.from_bytes(base64.b32decode(text.upper() + "===="), "big")


def is_held_by_none_but(nodes, everybody, key):
    """K and some more: a put writes to all that may be among the nearest K, and to the next one where a node is late."""
    return all(n in nodes for n in sorted(everybody, key=lambda n: number_of(n.id) ^ number_of(key))[:K + 10])


@extended
def what_lost_all_its_holders_comes_back_when_its_owner_publishes_again():
    if NODES < 3 * K:
        return f"SKIPPED: needs {3 * K} nodes, {NODES} run under sanitizers"
    rng = random.Random(11)
    with Swarm() as swarm:
        join(swarm)
        region = swarm.nodes[rng.randrange(NODES)]
        by_distance = sorted(swarm.nodes, key=lambda n: number_of(n.id) ^ number_of(region.id))
        region_len = NODES * 3 // 5
        doomed, safe = by_distance[:region_len], by_distance[region_len:]
        keys, hopeless = {}, 0
        while hopeless < 3:  # keys that only the doomed hold: which ids there are is different each time
            check(len(keys) < 5000, f"of {len(keys)} keys {hopeless} are held by the doomed alone")
            more = put_values(rng, safe, 100)
            hopeless += sum(is_held_by_none_but(doomed, swarm.nodes, key) for key in more)
            keys.update(more)
        for node in doomed:  # a whole region of the key space, at once
            node.kill()
        copies_left = count_copies(safe)
        check(copies_left < K * len(keys), f"{copies_left} copies are left: this test shows nothing")
        # A publication does not wait for late nodes, and accepts three quarters of the holders that the node already knew.
        wait_for(f"{K} copies of every key", lambda: republish(safe, keys)[1] >= K, 60)
        check(count_copies(safe) >= K * len(keys), "the copies were not restored")
        still = count_missing(rng, safe, keys)
        check(still == 0, f"{still} values missing after publishing again")
        swarm.drain()
        return f"{region_len} neighbours killed: {hopeless} of {len(keys)} values lost every holder, and came back"


main(everybody_joins_stores_finds_and_survives_kills, what_lost_all_its_holders_comes_back_when_its_owner_publishes_again)
