"""A space that is created with --large-values holds values of 1 MiB through every interface."""
import base64
import json
import os
import pathlib
import random
import shutil
import subprocess

from kv_conflicts import join, losers, restart, write_apart
from libredis import OK, Client, token_of
from libswarm import PATIENCE, Swarm, check, extended, main, wait_for

MIB = 1 << 20
VALUE = random.Random(1).randbytes(MIB)


def run(node, *args, stdin=b"", code=0):
    done = subprocess.run([os.environ["GN_PROGRAM"], *args, "--data-dir", node.dir], input=stdin, capture_output=True, timeout=60 * PATIENCE, check=False)
    check(done.returncode == code, f"{args} exited with {done.returncode}: {done.stderr!r}")
    return done.stderr if code else done.stdout


def make_pair(swarm, *options):
    a, b = swarm.start(2, ["--redis", "127.0.0.1:0"])
    space = run(a, "kv", "space", "new", "--large-values", *options).decode().strip()
    join(a, space, b, "write")
    b.json("GET", f"/v1/spaces/{space}/synced?timeout=30", expect=(204,))
    for node in a, b:
        node.options += ["--listen", node.listen]
    return a, b, space


def a_large_value_reaches_the_members_and_survives_a_crash():
    with Swarm() as swarm:
        a, b, space = make_pair(swarm, "--sealed")
        run(a, "kv", "put", "page", "--space", space, "--wait", "2", "--timeout", "50s", stdin=VALUE)
        a.kill()
        b.kill()
        check(b"ghostnet spaces\0\0\0\6" in pathlib.Path(b.dir, "spaces/data.mdb").read_bytes(), "the store does not have format 6")
        b.start().wait_ready()
        client = Client(b.redis, space, token_of(b))
        client.expect("GET page", VALUE)
        client.refuses(["SET", "page", VALUE + b"x"], "the limit is 1048576")


def only_the_option_allows_large_values():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        run(node, "secrets", f"{swarm.dir}/small", "space")
        run(node, "secrets", f"{swarm.dir}/small", "space", "--large-values", code=6)
        run(node, "secrets", f"{swarm.dir}/large", "space", "--large-values")
        for folder in "small", "large":
            ticket = pathlib.Path(swarm.dir, folder, "write.ticket").read_text()
            check(("read=" in ticket) == (folder == "small"), "earlier releases accept every ticket that has the parameter 'read'")
            node.json("POST", "/v1/spaces", {"ticket": ticket, "name": folder})
        limits = {replica["name"]: replica["value_max"] for replica in node.json("GET", "/v1/replicas")["replicas"]}
        check(limits == {"small": 65536, "large": MIB}, limits)
        check(b"--large-values" in run(node, "kv", "put", "page", "--space", "small", stdin=VALUE[:65537], code=6), "the error names no option")
        node.json("POST", "/v1/spaces", {"public": True, "large_values": True}, expect=(400,))
        swarm.drain()


@extended
def large_values_are_exported_imported_and_listed_as_conflicts():
    def put(value):
        return lambda node: Client(node.redis, space, token_of(node)).expect(["SET", "page0", value], OK)

    with Swarm() as swarm:
        a, b, space = make_pair(swarm)
        Client(a.redis, space, token_of(a)).expect(["MSET", "page0", VALUE, "page1", b"\n" * MIB, "page2", VALUE, "small", 1], OK)
        reader = Client(b.redis, space, token_of(b))
        wait_for("the values", lambda: reader.call("DBSIZE") == 4, 60)
        run(b, "kv", "space", "new", "--large-values", "--name", "copy")
        run(b, "kv", "import", "-", "--space", "copy", stdin=run(b, "kv", "export", "--space", space))
        write_apart([a, b], (a, put("a" * MIB)), (b, put("b" * MIB)))
        restart([a, b], space)
        check(run(b, "kv", "get", "page2", "--space", "copy") == VALUE, "the imported value differs")
        wait_for("the conflict", lambda: losers(a, space) == [("page0", "a" * MIB)], 30)
        swarm.drain()


@extended
def a_backup_restores_format_6():
    def has_format_6():
        return b"ghostnet spaces\0\0\0\6" in pathlib.Path(node.dir, "spaces/data.mdb").read_bytes()

    with Swarm() as swarm:
        node = swarm.start(1)[0]
        phrase = pathlib.Path(swarm.dir, "phrase")
        phrase.write_text("a long test passphrase")
        run(node, "kv", "space", "new", "--name", "small")
        run(node, "kv", "put", "small/key", "1")
        check(not has_format_6(), "an ordinary space has raised the format")
        run(node, "kv", "space", "new", "--name", "large", "--large-values", "--sealed")
        run(node, "kv", "put", "large/page", stdin=VALUE)
        node.kill()
        run(node, "backup", f"{swarm.dir}/backup", "--passphrase-file", phrase)
        shutil.rmtree(node.dir)
        run(node, "restore", f"{swarm.dir}/backup", "--passphrase-file", phrase)
        check(has_format_6(), "the restored store does not have format 6")
        node.start().wait_ready()
        check(run(node, "kv", "get", "large/page") == VALUE and run(node, "kv", "get", "small/key") == b"1", "a restored value differs")
        run(node, "kv", "put", "large/other", stdin=VALUE)
        run(node, "kv", "put", "small/other", stdin=VALUE, code=6)
        swarm.drain()


def a_watch_prints_whole_values():
    values = {"short": b"1", "long": "é".encode() * 2500, "binary": b"\0\xff", "largest": VALUE, "watch": b"w" * 5000}
    with Swarm() as swarm:
        node, = swarm.start(1)
        run(node, "kv", "space", "new", "--name", "log", "--large-values")
        for key, value in values.items():
            run(node, "kv", "put", f"log/{key}", stdin=value)
        command = [os.environ["GN_PROGRAM"], "kv", "watch", "log", "--json", "--after", "0", "--data-dir", node.dir]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as watch:
            try:
                changes = [json.loads(watch.stdout.readline()) for _ in range(3)]
                # The command now blocks while it prints the largest value, so it reads the last key only after this write.
                values["watch"] = b"x" * 5000
                run(node, "kv", "put", "log/watch", stdin=values["watch"])
                run(node, "kv", "del", "log/long")
                changes += [json.loads(watch.stdout.readline()) for _ in range(3)]
            finally:
                watch.terminate()
        deletion = changes.pop()
        check(deletion["deleted"] and deletion["value"] is None and watch.returncode == 0, f"{deletion}, exit {watch.returncode}")
        printed = {c["key"]: base64.b64decode(c["value_base64"]) if c["value"] is None else c["value"].encode() for c in changes}
        check(printed == values and "value_base64" not in changes[1], f"the watch has printed {[(c['key'], c['size']) for c in changes]}")


def a_watch_without_renewals_prints_a_value_that_was_renewed_meanwhile():
    with Swarm() as swarm:
        node, = swarm.start(1)
        run(node, "kv", "space", "new", "--name", "log", "--large-values")
        for key, value in ("first", b"1"), ("largest", VALUE), ("held", b"h" * 5000):
            run(node, "kv", "put", f"log/{key}", "--ttl", "10m", stdin=value)
        command = [os.environ["GN_PROGRAM"], "kv", "watch", "log", "--json", "--after", "0", "--no-renewals", "--data-dir", node.dir]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as watch:
            try:
                watch.stdout.readline()  # The command now blocks while it prints the largest value.
                run(node, "kv", "put", "log/held", "--ttl", "20m", stdin=b"h" * 5000)
                run(node, "kv", "put", "log/last", "1")
                changes = [json.loads(watch.stdout.readline()) for _ in range(2)]
            finally:
                watch.terminate()
        check(changes[1]["value"] == "h" * 5000, f"the watch has printed {[c['key'] for c in changes]}")


if __name__ == "__main__":
    main(a_large_value_reaches_the_members_and_survives_a_crash, only_the_option_allows_large_values,
         large_values_are_exported_imported_and_listed_as_conflicts, a_backup_restores_format_6, a_watch_prints_whole_values,
         a_watch_without_renewals_prints_a_value_that_was_renewed_meanwhile)
