"""`ghostnet run --record FILE`: what a live node has heard leads a second time to the same routing table."""
import json
import os

from libswarm import Swarm, check, main, run


def a_recorded_node_is_repeated_to_the_same_table():
    with Swarm() as swarm:
        path = os.path.join(swarm.dir, "node.journal")
        nodes = swarm.start(6)
        recorded = swarm.start(1, ["--record", path])[0]
        keys = [recorded.put(b"value %d" % i)["key"] for i in range(10)] + [nodes[2].put(b"another")["key"]]
        for key in keys:
            check(recorded.get(key), f"{key} is not found")
        peers = len(recorded.json("GET", "/v1/peers")["peers"])
        check(peers >= 5, f"{peers} peers")
        check(os.stat(path).st_mode & 0o777 == 0o600, "others may read it")
        recorded.stop()
        done = run("sim", "replay", path)
        text = done.stdout.decode()
        check(done.returncode == 0 and "the same routing table" in text, f"{done.returncode}: {text}{done.stderr.decode()}")
        doc = json.loads(run("sim", "replay", path, "--json").stdout)
        check(doc["same"] and doc["contacts"] >= 5 and doc["inputs"] > 0, f"{doc}")
        done = run("sim", "replay", path, "--report", path + ".html")
        check(done.returncode == 2 and b"--report is for plans" in done.stderr, f"a report of one node: {done}")
        whole = open(path, "rb").read()
        with open(path, "wb") as f:
            f.write(whole[:len(whole) // 2])
        done = run("sim", "replay", path)
        check(done.returncode == 1 and b"cannot replay the journal" in done.stderr, f"half a journal: {done}")
        check(whole.startswith(b"gnjourn2"), f"the journal starts with {whole[:8]}")
        with open(path, "wb") as f:
            f.write(b"gnjourn1" + whole[8:])
        done = run("sim", "replay", path)
        check(done.returncode == 1 and b"the format of another release" in done.stderr, f"a journal of format 1: {done}")
    return f"{text.strip()}; {len(whole)} bytes"


def a_file_that_is_there_is_not_written_over():
    with Swarm() as swarm:
        path = os.path.join(swarm.dir, "precious")
        open(path, "w").close()
        done = run("--data-dir", swarm.dir + "/x", "run", "--listen", "127.0.0.1:0", "--record", path)
        check(done.returncode != 0 and b"cannot record to" in done.stderr and not open(path).read(), f"{done}")


if __name__ == "__main__":
    main(a_recorded_node_is_repeated_to_the_same_table, a_file_that_is_there_is_not_written_over)
