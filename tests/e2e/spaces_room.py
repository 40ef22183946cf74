"""Expired values free their room on a small disk, while a member is off, and on a node without peers."""
import json
import os
import subprocess

from disks import enter_namespace
from libswarm import Node, Swarm, Unix, check, extended, main, wait_for
from spaces import join, put, wait_equal

SMALL = {**os.environ, "GHOSTNET_SET_SPACES_MAX": "4MiB"}


def cache(node, space, key, query="ttl=1"):
    """Stores a large value. Returns the error, or an empty string."""
    status, _, body = node.ask("PUT", f"/v1/kv/{space}/{key}?{query}", b"x" * 60000, {"Content-Type": "application/octet-stream"})
    return "" if status == 200 else body.decode()


def count_entries(node):
    return node.json("GET", "/v1/spaces")["spaces"][0]["entries"]


@extended
def expired_values_are_freed_before_they_fill_a_small_disk():
    with Swarm() as swarm:
        disk = os.path.join(swarm.dir, "disk")
        os.mkdir(disk)
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=12m", "tmpfs", disk], capture_output=True, check=False).returncode:
            return "SKIPPED: no right to mount a tmpfs"
        try:
            node = Node(swarm, 0, directory=os.path.join(disk, "node"))
            node.start().wait_ready()
            space = node.json("POST", "/v1/spaces", {})["id"]
            errors = {cache(node, space, f"page{i}") for i in range(100)}
            check(errors == {""}, f"{errors}")
            wait_for("the removal of expired pages", lambda: count_entries(node) < 70, 30)
            node.stop()
        finally:
            subprocess.run(["umount", "--lazy", disk], check=False)
    return ""


def check_rewritten_sessions(small):
    with Swarm() as swarm:
        nodes = author, other, absent = [swarm.start(1, env=SMALL if i == small else None)[0] for i in range(3)]
        space = author.json("POST", "/v1/spaces", {"sealed": small == 1})["id"]
        for node in other, absent:
            join(author, space, node)
        author.json("POST", f"/v1/kv/{space}", {"operations": [{"key": f"s{i}", "value": "old"} for i in range(100)]})
        wait_equal(nodes, space)
        absent.kill()
        for i in range(100):
            wait_for(f"room for session {i}", lambda: not cache(author, space, f"s{i}"), 30)
        wait_for("room for a value on both members", lambda: not cache(author, space, "last", "wait=2&timeout=1"), 60)
        absent.start().wait_ready()
        wait_for("the end of all sessions", lambda: list(wait_equal(nodes, space)) == ["last"], 60)
        check(not any(node.json("GET", f"/v1/spaces/{space}/conflicts")["conflicts"] for node in nodes), "a member lists a conflict")


@extended
def rewritten_sessions_do_not_fill_their_author_while_a_member_is_off():
    check_rewritten_sessions(0)


@extended
def rewritten_sessions_do_not_fill_a_second_member_while_a_third_is_off():
    check_rewritten_sessions(1)


@extended
def a_node_without_peers_says_why_expired_keys_of_its_last_run_use_room():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {})["id"]
        check(not any(cache(node, space, f"page{i}") for i in range(80)), "a write has failed")
        node.stop()
        node.env = SMALL
        node.start().wait_ready()
        wait_for("the reason", lambda: "until a peer confirms the time" in cache(node, space, "more"), 30)


@extended
def a_quiet_watch_resumes_from_its_heartbeat_after_a_purge_and_a_restart():
    def watch(cursor):
        connection = Unix(os.path.join(node.dir, "api.sock"), 30)
        connection.request("GET", f"/v1/kv/{space}/watch?prefix=quiet&heartbeat=1&after={cursor}", headers={"Accept": "application/x-ndjson"})
        return connection.getresponse()

    with Swarm() as swarm:
        node, = swarm.start(1, env=SMALL)
        space = node.json("POST", "/v1/spaces", {})["id"]
        for i in range(25):
            put(node, space, f"ballast{i}", "x" * 60000)
        first = node.json("GET", f"/v1/kv/{space}")["cursor"]
        events = watch(first)
        node.json("POST", f"/v1/kv/{space}", {"operations": [{"key": f"job{i}", "value": ""} for i in range(500)]})
        node.json("DELETE", f"/v1/kv/{space}?prefix=job")
        wait_for("the purge", lambda: count_entries(node) == 25, 30)
        check("spaces.purged" in node.tail(), node.tail())
        last = node.json("GET", f"/v1/kv/{space}")["cursor"]
        wait_for("the cursor in a heartbeat", lambda: json.loads(events.readline())["data"].get("cursor") == last, 30)
        node.kill()
        node.start().wait_ready()
        statuses = [watch(cursor).status for cursor in (first, last)]
        check(statuses == [400, 200], f"{statuses}")


def errors_state_the_limits_of_keys_and_bodies():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {})["id"]
        check("at most 255 bytes" in (error := cache(node, space, "k" * 1025)), error)
        status, _, body = node.ask("POST", f"/v1/kv/{space}", None, {"Content-Type": "application/json", "Content-Length": "9000000"})
        check(status == 413 and b"at most 4194304 bytes" in body, f"{status} {body}")


if __name__ == "__main__":
    enter_namespace()
    main(expired_values_are_freed_before_they_fill_a_small_disk, rewritten_sessions_do_not_fill_their_author_while_a_member_is_off,
         rewritten_sessions_do_not_fill_a_second_member_while_a_third_is_off, a_node_without_peers_says_why_expired_keys_of_its_last_run_use_room,
         a_quiet_watch_resumes_from_its_heartbeat_after_a_purge_and_a_restart, errors_state_the_limits_of_keys_and_bodies)
