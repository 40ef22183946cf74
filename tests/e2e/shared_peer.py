"""Several processes share one node through the Python package's Peer(folder, shared=True)."""
import asyncio
import contextlib
import fcntl
import importlib.util
import logging.handlers
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest.mock

from libswarm import PATIENCE, PROGRAM, Node, Swarm, check, extended, main, run, wait_for

SITE = str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python")
sys.path.insert(0, SITE)
import ghostnet  # noqa: E402
from ghostnet import _child, aio  # noqa: E402

_child.PROGRAM = os.path.abspath(PROGRAM)
LOOPBACK = "127.0.0.1:0"
PRELUDE = f"""
import os, signal, sys, time
sys.path.insert(0, {SITE!r})
import ghostnet
ghostnet._child.PROGRAM, folder = {_child.PROGRAM!r}, sys.argv[1]
def open_peer():
    return ghostnet.Peer(folder, listen={LOOPBACK!r}, shared=True)
"""


def raises(kind, function, *args, **kwargs):
    try:
        function(*args, **kwargs)
    except kind as error:
        return str(error)
    return check(False, f"{function.__name__} did not raise {kind.__name__}")


def open_peer(folder, **options):
    return ghostnet.Peer(folder, listen=LOOPBACK, shared=True, options={name.replace("_", "-"): value for name, value in options.items()})


def node_pid(folder):
    return int(pathlib.Path(folder, "lock").read_text())


def processes_of(folder):
    """Returns the live processes that have the folder as an argument."""
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if os.fsencode(folder) in path.read_bytes().split(b"\0"):
                found.append(int(path.parent.name))
    return found


def kill_node(folder):
    os.kill(pid := node_pid(folder), signal.SIGKILL)
    wait_for("the node's death", lambda: pid not in processes_of(folder) and not is_locked(folder, ".shared-node"))
    return pid


def is_locked(folder, name):
    with open(os.path.join(folder, name)) as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


@contextlib.contextmanager
def data_folder():
    """Yields a swarm and a folder. A shared node exits when its folder is deleted."""
    with Swarm() as swarm:
        yield swarm, (folder := os.path.join(swarm.dir, "data"))
    wait_for("the end of the node that has lost its folder", lambda: not processes_of(folder))


@contextlib.contextmanager
def logged_warnings():
    handler = logging.handlers.BufferingHandler(1000)
    with unittest.mock.patch.object(logging.getLogger("ghostnet"), "handlers", [handler]):
        yield handler.buffer


def the_node_outlives_its_starter_and_stops_after_its_last_user():
    async def read(folder):
        async with aio.Peer(folder, listen=LOOPBACK, shared=True) as peer:
            return await peer.space("app").get("key")

    starter = PRELUDE + "peer = open_peer(); peer.create_space('app').put('key', 'value'); print(flush=True); input()"
    with data_folder() as (_, folder):
        with subprocess.Popen([sys.executable, "-c", starter, folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT) as process:
            check(process.stdout.readline() == b"\n", "the first user has failed")
            peer, pid = open_peer(folder), node_pid(folder)
            check(pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text() == "", "the node is a child of its user")
            process.kill()
            check(process.stdout.read() == b"", "the node keeps the output of its starter open")
        os.kill(pid, signal.SIGTERM)
        check(asyncio.run(read(folder)) == b"value", "the asyncio peer")
        for words in (["run", "--listen", LOOPBACK], ["stop"]):
            done = run(*words, "--data-dir", folder)
            check(done.returncode != 0 and b"ghostnet stop" not in done.stderr, done.stderr)
        check(b"restart that program" in run("restart", "--data-dir", folder).stderr, "the advice for a restart")

        read_end, write_end = os.pipe()
        if (child := os.fork()) == 0:
            os.close(write_end)
            os.read(read_end, 1)
            os._exit(0)
        peer.close()
        with open(os.path.join(folder, ".shared-users")) as users:
            raises(BlockingIOError, fcntl.flock, users, fcntl.LOCK_EX | fcntl.LOCK_NB)  # The forked child is still a user.
        check(node_pid(folder) == pid, "the node was restarted")
        began = time.monotonic()
        open_peer(folder).close()
        os.close(write_end)
        os.waitpid(child, 0)
        wait_for("the node's stop", lambda: not processes_of(folder), 20)
        check(time.monotonic() - began >= 3, "the node did not wait three seconds for a new user")
        check(not os.path.exists(os.path.join(folder, "api.sock")), "the node did not stop cleanly")
        raises(ghostnet.Unavailable, peer.status)  # A closed peer starts no node.


def different_options_replace_only_an_unused_node():
    with data_folder() as (swarm, folder):
        key, copy = (pathlib.Path(swarm.dir, name) for name in ("key", "copy"))
        key.write_text("a" * 32 + "\n")
        copy.write_text("a" * 32)
        check("colour" in raises(ghostnet.Invalid, open_peer, folder, colour="red"), "an unknown option")
        with open_peer(folder, network="one", network_key=str(key)) as peer:
            first = node_pid(folder)
            open_peer(folder, **{"node.network": "one", "network_key": str(copy)}).close()
            check(": network. " in raises(ghostnet.Exists, open_peer, folder, network="two", network_key=str(key)), "another network")
            check(": network-key. " in raises(ghostnet.Exists, open_peer, folder, network="one"), "no key")
            with unittest.mock.patch.object(ghostnet, "__version__", "9.0.0"):
                open_peer(folder, network="one", network_key=str(key)).close()
            check(node_pid(folder) == first, "a node in use was replaced")
            key.write_text("b" * 32)
            check(": network-key. " in raises(ghostnet.Exists, open_peer, folder, network="one", network_key=str(key)), "another key")
            kill_node(folder)
            raises(ghostnet.Exists, open_peer, folder, network="two", network_key=str(copy))  # The first peer would use that network.
            check("network-key" in raises(ghostnet.Exists, peer.status), "the node has restarted with another key")
        pids = []
        for network, version in ("one", ghostnet.__version__), ("two", ghostnet.__version__), ("two", "9.0.0"):
            with unittest.mock.patch.object(ghostnet, "__version__", version), open_peer(folder, network=network, network_key=str(key)) as peer:
                check(peer.status().network == network, "the option was ignored")
                pids.append(node_pid(folder))
        check(len(set(pids)) == 3, f"an unused node was not replaced: {pids}")


def the_next_call_restarts_a_dead_node():
    async def read_concurrently(folder):
        async with aio.Peer(folder, listen=LOOPBACK, shared=True) as peer:
            kill_node(folder)
            return await asyncio.gather(*(peer.space("app").get("key") for _ in range(8)))

    with data_folder() as (_, folder), open_peer(folder) as peer:
        (space := peer.create_space("app")).put("key", "value")
        with space.watch() as changes:
            kill_node(folder)
            raises(ghostnet.Unavailable, changes.next, 20 * PATIENCE)
        check(space.get("key") == b"value", "the blocking peer")
        check(asyncio.run(read_concurrently(folder)) == [b"value"] * 8, "the asyncio peer")
        check(len(processes_of(folder)) == 1, "several nodes are running")
        os.rename(folder, folder + ".old")  # The node could create a file during a recursive deletion.
        wait_for("the node's end", lambda: not processes_of(folder))
        # A call that reaches the exiting node reports only a closed connection.
        wait_for("the error for a deleted folder", lambda: "deleted" in raises(ghostnet.Unavailable, space.get, "key"))


def a_node_of_the_command_is_used_but_never_started():
    with data_folder() as (swarm, folder):
        key = pathlib.Path(swarm.dir, "key")
        key.write_text("a" * 32 + "\r\n")
        node = Node(swarm, 0, ["--network", "team", "--network-key", key], directory=folder).start().wait_ready()
        open_peer(folder).close()
        peer = open_peer(folder, network="team", network_key=str(key))
        check(peer.status().id == node.id, "the running node was not used")
        check(raises(ghostnet.Exists, open_peer, folder, network="other").endswith(": network"), "another network")
        key.write_text("b" * 32)
        check(raises(ghostnet.Exists, open_peer, folder, network_key=str(key)).endswith(": network-key"), "another key")
        with unittest.mock.patch.dict(os.environ, GHOSTNET_LIB=""):
            check("ghostnet stop" in raises(ghostnet.Exists, ghostnet.Peer, folder, listen=LOOPBACK), "the advice for this node")
            node.stop()
            raises(ghostnet.Unavailable, peer.status)
            check(not processes_of(folder), "the peer has started a node")
            with ghostnet.Peer(other := folder + "2", listen=LOOPBACK):
                check("without shared=True" in raises(ghostnet.Exists, open_peer, other), "an unshared peer was used")


def a_program_in_the_path_must_have_the_packages_version():
    with data_folder() as (swarm, folder), unittest.mock.patch.object(_child, "PROGRAM", "/nonexistent"):
        old, new = (pathlib.Path(swarm.dir, name) for name in ("old", "new"))
        old.mkdir()
        new.mkdir()
        (old / "ghostnet").write_text("#!/bin/sh\necho ghostnet 0.1.0\n")
        (old / "ghostnet").chmod(0o755)
        (new / "ghostnet").symlink_to(os.path.abspath(PROGRAM))
        with unittest.mock.patch.dict(os.environ, PATH=str(old)):
            check(ghostnet.__version__ in raises(ghostnet.Error, open_peer, folder), "the error does not name the version")
        with unittest.mock.patch.dict(os.environ, PATH=f"{old}:{new}:{os.environ['PATH']}"), open_peer(folder) as peer:
            check(peer.status().version == ghostnet.__version__, "the version")


def a_peer_of_root_leaves_the_folder_usable_for_its_owner():
    if os.geteuid() != 0:
        return "SKIPPED: changing an owner needs root"
    with data_folder() as (_, folder):
        os.mkdir(folder, 0o700)
        os.chown(folder, 4747, 4747)
        open_peer(folder).close()
        wait_for("the node's stop", lambda: not processes_of(folder), 20)
        of_root = [path.name for path in pathlib.Path(folder).rglob("*") if path.lstat().st_uid == 0]
        check(not of_root, f"these files belong to root: {of_root}")
    return None


def a_peer_of_root_gives_away_no_existing_file_of_root():
    """The folder's owner can move a private file of root to the name of a lock file, or link an empty one there."""
    if os.geteuid() != 0:
        return "SKIPPED: changing an owner needs root"
    with data_folder() as (swarm, folder):
        os.mkdir(folder, 0o700)
        os.chown(folder, 4747, 4747)
        moved, linked, new = (pathlib.Path(folder, name) for name in (".shared-gate", ".shared-users", ".shared-node"))
        moved.write_text("secret")
        linked.touch()
        os.link(linked, os.path.join(swarm.dir, "original"))
        with open_peer(folder):
            owners = [path.stat().st_uid for path in (moved, linked, new)]
        check(owners == [0, 0, 4747], f"the owners: {owners}")
    return None


def a_crash_and_an_outdated_node_are_reported_once():
    with data_folder() as (_, folder), logged_warnings() as warnings:
        open_peer(folder, network="replaced").close()
        with open_peer(folder) as first, open_peer(folder) as second:
            check(not warnings, f"an orderly stop was reported: {warnings}")
            check("Client(folder)" in raises(ghostnet.Exists, open_peer, folder, network="other"), "the advice for other options")
            kill_node(folder)
            check(first.status().id == second.status().id and len(warnings) == 1 and "crashed" in warnings[0].getMessage(), warnings)
            version = ghostnet.__version__
            with unittest.mock.patch.object(ghostnet, "__version__", "9.0.0"):
                open_peer(folder).close()
            check(len(warnings) == 2 and f"still runs ghostnet {version}" in warnings[1].getMessage(), warnings)


def a_restarting_service_gets_its_folder_back():
    with data_folder() as (swarm, folder):
        service = Node(swarm, 0, directory=folder).start().wait_ready()
        attached = open_peer(folder)
        attached.create_space("app")
        service.stop()
        worker = open_peer(folder)
        worker.space("app").put("key", "value")
        service.start().wait_ready()
        check(processes_of(folder) == [service.process.pid] and worker.space("app").get("key") == b"value", "the replacement")
        log = pathlib.Path(service.log.name).read_text()
        check(log.count("stopping the shared node") == 1, f"the replacement must be reported once: {log}")
        second = run("run", "--listen", LOOPBACK, "--data-dir", folder)
        check(second.returncode == 1 and b"Client(folder)" not in second.stderr and service.running, second.stderr)
        service.stop()
        raises(ghostnet.Unavailable, attached.status)
        check(worker.space("app").get("key") == b"value", "the worker cannot start a node after the service has retired")


def a_folder_that_no_service_has_served_keeps_its_shared_node():
    with data_folder() as (_, folder), open_peer(folder):
        pid, refused = node_pid(folder), run("run", "--listen", LOOPBACK, "--data-dir", folder)
        check(refused.returncode == 1 and b"Client(folder)" in refused.stderr and processes_of(folder) == [pid], refused.stderr)


@extended
def a_peer_waits_for_the_port_of_a_closed_peer():
    with data_folder() as (_, folder):
        with open_peer(folder + "0") as first:
            address = first.status().listen[0]
            check(address in raises(ghostnet.Exists, ghostnet.Peer, folder, listen=address, shared=True), "a port that stays in use")
        with unittest.mock.patch("ghostnet._shared.PORT_SECONDS", ghostnet._shared.PORT_SECONDS * PATIENCE), \
                ghostnet.Peer(folder, listen=address, shared=True) as second:
            check(second.status().listen == [address], "the port")


@extended
def the_folders_owner_opens_the_peer_after_a_migration_by_root():
    if os.geteuid() != 0:
        return "SKIPPED: changing an owner needs root"
    with data_folder() as (swarm, folder):
        os.chmod(swarm.dir, 0o755)  # The other user may be unable to read the source tree and the build.
        site = shutil.copytree(os.path.join(SITE, "ghostnet"), os.path.join(swarm.dir, "ghostnet"))
        os.mkdir(os.path.join(site, "bin"))
        shutil.copy(PROGRAM, os.path.join(site, "bin/ghostnet"))
        os.mkdir(folder, 0o700)
        os.chown(folder, 4747, 4747)
        with open_peer(folder) as peer:
            peer.create_space("app").put("schema", "2")
        code = f"import ghostnet; print(ghostnet.Peer({folder!r}, listen={LOOPBACK!r}, shared=True).space('app').get('schema'))"
        done = subprocess.run([sys.executable, "-B", "-c", code], cwd=swarm.dir, user=4747, group=4747, extra_groups=[], capture_output=True)
        check(done.stdout == b"b'2'\n", done.stderr)
    return None


# Another greenlet checks at every opportunity that asyncio reports no running loop, which would make Django refuse its queries.
GEVENT_WORKER = "from gevent import monkey; monkey.patch_all()" + PRELUDE + """
import asyncio, gevent
def serve_requests():
    while asyncio._get_running_loop() is None:
        gevent.sleep(0)
requests = gevent.spawn(serve_requests)
space = open_peer().create_space()
with space.mirror() as settings:
    for colour in b"blue", b"red":
        space.put("colour", colour)
        while settings.changed(60).get("colour") != colour:
            pass
        if colour == b"blue":
            os.kill(int(killed := open(folder + "/lock").read()), signal.SIGKILL)
            while open(folder + "/lock").read() == killed:  # The mirror starts the node again.
                time.sleep(0.01)
print("a request has seen a loop" if requests.dead else "done")
"""


@extended
def a_shared_peer_and_its_mirror_work_under_gevent():
    if not importlib.util.find_spec("gevent"):
        return "SKIPPED: python3-gevent is missing (./dev test --all installs it)"
    with data_folder() as (_, folder):
        done = subprocess.run([sys.executable, "-c", GEVENT_WORKER, folder], capture_output=True, timeout=60 * PATIENCE)
        check(done.stdout == b"done\n", done.stdout + done.stderr)
    return None


def a_concurrent_fork_does_not_keep_the_gate():
    """The test's copy of the gate stands for the copy in a child that another thread has forked during the node's start."""
    popen, inherited = subprocess.Popen, []

    def start_and_inherit(*args, **options):
        inherited.extend(map(os.dup, options["pass_fds"]))
        return popen(*args, **options)

    with data_folder() as (_, folder), unittest.mock.patch("subprocess.Popen", start_and_inherit), open_peer(folder):
        wait_for("the open gate", lambda: not is_locked(folder, ".shared-gate"))
        os.close(inherited.pop())


def the_blocking_client_works_without_poll():
    """eventlet removes select.poll."""
    code = "import select; del select.poll" + PRELUDE + "space = open_peer().create_space(); space.put('a', 'b'); print(space.get('a'))"
    with data_folder() as (_, folder):
        done = subprocess.run([sys.executable, "-c", code, folder], capture_output=True, timeout=60 * PATIENCE)
        check(done.stdout == b"b'b'\n", done.stderr)


# Each line of input names one round. The worker reports a write only after the node has acknowledged it.
WORKER = PRELUDE + """
import random
for line in sys.stdin:
    key, pause = line.split()
    time.sleep(float(pause))
    with open_peer() as peer:
        peer.space("app").put(key, key)
        os.write(1, key.encode() + b"\\n")
        time.sleep(random.random() / 50)
    os.write(1, b"closed\\n")
"""


@extended
def sixteen_processes_open_and_close_the_peer_while_some_are_killed():
    def start_worker():
        return subprocess.Popen([sys.executable, "-c", WORKER, folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def wait_for_stopping():
        """Returns true if the node is still stopping. The incomplete request prolongs that state."""
        until = time.monotonic() + 30 * PATIENCE
        request = requests.enter_context(socket.socket(socket.AF_UNIX))
        with contextlib.suppress(FileNotFoundError, ConnectionError):  # On a loaded machine, the node may have stopped already.
            request.connect(os.path.join(folder, "api.sock"))
            request.sendall(b"PUT /v1/kv/app/k HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/octet-stream\r\nContent-Length: 9\r\n\r\n")
        while os.path.getsize(os.path.join(folder, ".shared-node")) > 0:
            check(time.monotonic() < until, "the unused node does not stop")
            time.sleep(0.005)
        return is_locked(folder, ".shared-node")

    with data_folder() as (_, folder), contextlib.ExitStack() as requests:
        with open_peer(folder) as peer:
            peer.create_space("app")
        workers, acknowledged, nodes, kills, during_stop = [start_worker() for _ in range(16)], set(), set(), 0, 0
        try:
            closes = [0] * len(workers)
            for turn in range(1000):
                if min(closes) >= 50:
                    break
                if turn % 5 == 4:
                    during_stop += wait_for_stopping()
                for i, worker in enumerate(workers):
                    worker.stdin.write(f"{turn}-{i} {random.choice([0, random.random() / 10])}\n".encode())
                for i in (victims := random.sample(range(len(workers)), 2 if turn % 5 == 4 else random.randrange(2))):
                    time.sleep(random.random() / 20)
                    check(workers[i].poll() is None, "an open or a write has failed")
                    workers[i].kill()
                for i, worker in enumerate(workers):
                    key, end = (worker.stdout.readline().decode().strip() for _ in range(2))
                    check(end or i in victims, "an open or a write has failed")
                    acknowledged |= {key} - {""}
                    closes[i] += bool(end)
                for i in victims:
                    workers[i].communicate()
                    workers[i], kills = start_worker(), kills + 1
                nodes.add(node_pid(folder))
        finally:
            for worker in workers:
                worker.kill()
                worker.communicate()
        wait_for("the end of all processes", lambda: not processes_of(folder), 20)
        with open_peer(folder) as peer:
            lost = acknowledged - {entry.key for entry in peer.space("app").entries() if entry.value == entry.key.encode()}
        check(not lost and len(acknowledged) >= 800 and during_stop > 0, f"{len(acknowledged)} writes, {during_stop} stops, lost: {lost}")
        return f"{len(acknowledged)} writes, {kills} kills, {len(nodes)} nodes, {during_stop} rounds during a stop"


if __name__ == "__main__":
    main(the_node_outlives_its_starter_and_stops_after_its_last_user, different_options_replace_only_an_unused_node,
         the_next_call_restarts_a_dead_node, a_node_of_the_command_is_used_but_never_started,
         a_program_in_the_path_must_have_the_packages_version, a_peer_of_root_leaves_the_folder_usable_for_its_owner,
         a_peer_of_root_gives_away_no_existing_file_of_root, a_crash_and_an_outdated_node_are_reported_once,
         a_restarting_service_gets_its_folder_back, a_folder_that_no_service_has_served_keeps_its_shared_node,
         a_peer_waits_for_the_port_of_a_closed_peer, the_folders_owner_opens_the_peer_after_a_migration_by_root,
         a_shared_peer_and_its_mirror_work_under_gevent, a_concurrent_fork_does_not_keep_the_gate, the_blocking_client_works_without_poll,
         sixteen_processes_open_and_close_the_peer_while_some_are_killed)
