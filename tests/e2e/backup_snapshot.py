"""Backs up nodes that are being written to, and reads backups without a node. GN_KEYS sets the size of the first case."""
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import threading
import time

from backup import say, write
from libdays import preloaded, small_disk
from libswarm import PROGRAM, Node, Swarm, check, extended, main, run, wait_for

BATCH = 200


def passphrase(swarm):
    return "--passphrase-file", str(write(pathlib.Path(swarm.dir, "phrase"), b"correct horse battery\n"))


def pairs(text):
    return {line["key"]: line["value"] for line in map(json.loads, text.splitlines())}


class Ledger:
    """A space whose entire content follows from the number of its last batch."""

    def __init__(self, node, size):
        self.node, self.size, self.last = node, size, 0
        self.space = say(node, "kv", "space", "new", "--name", "data")
        for start in range(0, size, 4000):
            self.store({f"key/{n}": "0" * 100 for n in range(start, min(size, start + 4000))})
        self.overwrite()

    def store(self, values):
        self.node.json("POST", f"/v1/kv/{self.space}", {"operations": [{"key": k, "value": v} for k, v in values.items()]})

    def batch(self, number):
        return {"last": str(number)} | {f"key/{n}": f"{number:0100}" for n in random.Random(number).sample(range(self.size), BATCH)}

    def overwrite(self):
        self.store(self.batch(self.last + 1))
        self.last += 1

    def moment_of(self, exported):
        found, expected = pairs(exported), {f"key/{n}": "0" * 100 for n in range(self.size)}
        for number in range(1, int(found["last"]) + 1):
            expected.update(self.batch(number))
        check(found == expected, f"the keys differ from those after batch {found['last']}")
        return int(found["last"])


def start_backup(swarm, node, *wrapper):
    """Returns the process and its first bytes. Its snapshot has then begun, and it waits for the pipe."""
    process = subprocess.Popen([*wrapper, PROGRAM, "--data-dir", node.dir, "backup", "-", *passphrase(swarm)], stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, env={k: v for k, v in os.environ.items() if k != "TMPDIR"})
    return process, process.stdout.read(4096)


@extended
def a_backup_under_overwrites_on_a_crowded_disk_has_one_moment():
    with small_disk(2000) as disk, Swarm() as swarm:
        if not disk:
            return "SKIPPED: mounting a disk needs root"
        node = Node(swarm, 0, directory=f"{disk}/node").start().wait_ready()
        ledger = Ledger(node, int(os.environ.get("GN_KEYS", 8000)))
        node.json("POST", "/v1/spaces", {})  # This makes a checkpoint.
        # Below 64 MiB, the store commits each batch directly. Its file grows until it can reuse the pages of those commits.
        subprocess.run(["mount", "-o", f"remount,size={shutil.disk_usage(disk).used + (32 << 20)}", disk], check=True)
        for _ in range(6):
            ledger.overwrite()
        used = shutil.disk_usage(disk).used
        subprocess.run(["mount", "-o", f"remount,size={used * 5 // 4}", disk], check=True)
        process, start = start_backup(swarm, node)
        first, began, peak, file = ledger.last, time.monotonic(), 0, pathlib.Path(swarm.dir, "backup")
        with process, file.open("wb") as out:
            for _ in range(10):
                ledger.overwrite()
            out.write(start)
            reader = threading.Thread(target=shutil.copyfileobj, args=(process.stdout, out))
            reader.start()
            while reader.is_alive():
                ledger.overwrite()
                peak = max([peak, *map(int, re.findall(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text()))])
            check(process.wait() == 0, process.stderr.read())
        seconds = time.monotonic() - began
        node.stop()
        restored = Node(swarm, 1)
        say(restored, "restore", "-", *passphrase(swarm), stdin=file.read_bytes())
        check("damaged" not in restored.said, restored.said)
        exported = restored.start().wait_ready(60).cli("kv", "export", "--space", "data", timeout=300)
        check(ledger.moment_of(exported.stdout) == first, "the backup lacks acknowledged writes")
        return (f"{used >> 20} MiB on the disk, {file.stat().st_size >> 20} MiB in the backup, {seconds:.1f} s, "
                f"{(ledger.last - first) * BATCH} overwrites, {peak >> 10} MiB of memory")


@extended
def concurrent_backups_have_the_log_and_outlast_checkpoints_and_a_restart():
    with Swarm() as swarm:
        node, = swarm.start(1)
        ledger, done, backups = Ledger(node, 8000), threading.Event(), []

        def keep_writing():
            while not done.wait(0.02):
                ledger.overwrite()
        writer = threading.Thread(target=keep_writing, daemon=True)
        writer.start()
        for _ in range(2):
            backups.append((ledger.last, *start_backup(swarm, node), ledger.last + 1))
        done.set()
        writer.join()
        for _ in range(3):
            ledger.overwrite()
            node.stop()
            node.start().wait_ready()
        for earliest, process, start, latest in backups:
            with process:
                data = start + process.stdout.read()
                check(process.wait() == 0, process.stderr.read())
            exported = say(node, "kv", "export", "--backup", "-", "--space", "data", *passphrase(swarm), stdin=data)
            check(earliest <= ledger.moment_of(exported) <= latest, "the backup has the wrong moment")


@extended
def a_paused_backup_fails_instead_of_the_writes():
    with Swarm() as swarm:
        node, = swarm.start(1)
        ledger = Ledger(node, 8000)
        node.json("POST", "/v1/spaces", {})
        process, start = start_backup(swarm, node)
        with process:
            process.send_signal(signal.SIGSTOP)
            try:
                for _ in range(3):
                    ledger.overwrite()
                    node.json("POST", "/v1/spaces", {})
            finally:
                process.send_signal(signal.SIGCONT)
            data = start + process.stdout.read()
            check(process.wait() == 1 and b"paused" in process.stderr.read(), "the backup does not name the cause")
        done = run("restore", "--check", "-", *passphrase(swarm), stdin=data)
        check(done.returncode != 0 and b"truncated" in done.stderr, f"{done}")


@extended
def a_backup_omits_free_pages_and_a_killed_command_leaves_no_file():
    with Swarm() as swarm:
        node, = swarm.start(1)
        say(node, "kv", "space", "new", "--name", "data", "--sealed")
        for size in 60000, 600:
            say(node, "kv", "import", "--space", "data", stdin="".join(f"{n}={'v' * size}\n" for n in range(300)).encode())
            node.json("POST", "/v1/spaces", {})
        out = pathlib.Path(swarm.dir, "out")
        out.mkdir()
        with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "backup", out / "b", *passphrase(swarm)]) as process:
            wait_for("the open file", lambda: str(out) in subprocess.getoutput(f"ls -l /proc/{process.pid}/fd"))
            process.kill()
        check(not (out / "b").exists(), "an unfinished backup has its name")
        say(node, "backup", out / "b", *passphrase(swarm))
        check((out / "b").stat().st_size * 10 < os.path.getsize(f"{node.dir}/spaces/data.mdb"), "the backup has free pages")
        before = os.listdir(out)
        with subprocess.Popen([PROGRAM, "kv", "export", "--backup", out / "b", "--space", "data", *passphrase(swarm)],
                              stdout=subprocess.PIPE, env=os.environ | {"TMPDIR": str(out)}) as process:
            check(pairs(process.stdout.readline()) == {"0": "v" * 600}, "the sealed value is wrong")
            process.kill()
        check(os.listdir(out) == before, "decrypted data remains")


@extended
def an_incomplete_replica_is_named_by_every_command():
    with Swarm() as swarm:
        owner, = swarm.start(1)
        member, = swarm.start(1, env=os.environ | {"GHOSTNET_SET_SPACES_MAX": "4MiB"})
        for name in "new", "large":
            say(owner, "kv", "space", "new", "--name", name)
        tickets = {name: say(owner, "kv", "space", "invite", name) for name in ("new", "large")}
        say(owner, "kv", "space", "leave", "new", "--force")
        say(owner, "kv", "import", "--space", "large", stdin="".join(f"{n}={'v' * 3000}\n" for n in range(2000)).encode())
        for ticket in tickets.values():
            member.cli("kv", "space", "join", ticket, "--timeout", "1s")
        wait_for("the full store", lambda: any(r["full"] for r in member.json("GET", "/v1/replicas")["replicas"]), 30)
        for name in "new", "large":
            done = member.cli("kv", "list", name)
            check(done.returncode == 1 and bool(done.stdout) == (name == "large") and b"incomplete" in done.stderr, f"{name}: {done.stderr}")
        file = f"{swarm.dir}/backup"
        for code, *command in ((1, "backup", file), (1, "backup", file + "2", "--move"), (1, "restore", "--check", file + "2")):
            done = member.cli(*command, "-q", "--json", *passphrase(swarm))
            reasons = {space["name"]: space["reason"] for space in json.loads(done.stdout)["spaces"]}
            check(done.returncode == code and b"space large" in done.stderr and
                  reasons == {"new": "it has never synced", "large": "it is full"}, f"{done}")
        for code, name in (1, "new"), (3, "unknown"):
            check((done := run("kv", "export", "--backup", file, "--space", name, *passphrase(swarm))).returncode == code, f"{done}")
        restored = Node(swarm, 2)
        check(restored.cli("restore", file, *passphrase(swarm)).returncode == 0, "an incomplete backup cannot be restored")
        say(restored.start().wait_ready(), "kv", "space", "leave", "large", "--force")
        say(restored, "kv", "space", "offline", "new")
        say(restored, "kv", "list", "new")
        say(restored, "backup", file + "3", *passphrase(swarm))
        say(restored, "restore", "--check", file + "3", *passphrase(swarm))
        check(owner.cli("backup", "-", "--move", *passphrase(swarm)).returncode == 2 and owner.running, "a node moved into a pipe")


@extended
def a_replica_that_is_cut_off_or_rekeyed_out_is_named():
    with Swarm() as swarm:
        owner, member = swarm.start(2)
        space = say(owner, "kv", "space", "new", "--name", "data")
        say(member, "kv", "space", "join", say(owner, "kv", "space", "invite", "data", "--write"))

        def expect(node, reason):
            ours, theirs = socket.socketpair()  # A socket cannot be opened as /dev/stdin.
            with ours, theirs:
                ours.sendall(b"correct horse battery\n")
                done = subprocess.run([PROGRAM, "--data-dir", node.dir, "backup", "-", "-q", "--require-complete", "--passphrase-file",
                                       "/dev/stdin"], stdin=theirs, capture_output=True, timeout=60)
            check(done.stdout and done.returncode == bool(reason) and reason in done.stderr, done.stderr)
        expect(member, b"")
        member.stop()
        owner.stop()
        expect(owner.start().wait_ready(), b"not in sync")
        say(owner, "backup", f"{swarm.dir}/while-the-member-is-off", *passphrase(swarm))
        say(owner, "kv", "list", "data")
        say(owner, "kv", "space", "rekey", "data", "--without", member.id, "--yes")
        expect(owner, b"")
        member.start().wait_ready()
        say(member, "connect", owner.address)
        wait_for("the removal", lambda: member.json("GET", f"/v1/spaces/{space}/rekey")["removed"], 60)
        expect(member, b"rekeyed without")


@extended
def a_stalled_pipe_overflows_the_buffer_and_fails_no_write():
    with small_disk(300) as disk, Swarm() as swarm:
        if not disk:
            return "SKIPPED: mounting a disk needs root"
        node = Node(swarm, 0, directory=f"{disk}/node").start().wait_ready()
        say(node, "kv", "space", "new", "--name", "data")

        def fill(letter):
            say(node, "kv", "import", "--space", "data", stdin="".join(f"{n}={letter * 60000}\n" for n in range(400)).encode())
            node.json("POST", "/v1/spaces", {})
        fill("a")
        # The command's own mount namespace imitates a container with cgroup v2, whose limit gives a buffer of 17 MiB.
        imitate = 'mount -t tmpfs tmpfs /sys/fs/cgroup && echo $((68 << 20)) > /sys/fs/cgroup/memory.max && exec "$@"'
        process, _ = start_backup(swarm, node, "unshare", "--mount", "sh", "-c", imitate, "sh")
        with process:
            fill("b")
            process.stdout.read()
            check(b"no room for the difference" in (said := process.stderr.read()) and process.wait() == 1, said)
        check(say(node, "kv", "get", "data/399") == "b" * 60000, "the node has lost writes")


@extended
def root_restores_as_the_owner_and_the_advised_options_isolate_the_node():
    if os.geteuid() != 0:
        return "SKIPPED: changing the user needs root"
    with Swarm() as swarm:
        settings = ["--network-generation", "1", "--api", "127.0.0.2:0", "--api-tls", "127.0.0.2:0", "--redis", "127.0.0.2:0"]
        node, peer = swarm.start(2, settings)
        say(node, "backup", f"{swarm.dir}/backup", "--move", *passphrase(swarm))
        for mode in 0o711, 0o700:  # In the second round, the owner cannot reach its folder.
            os.chmod(swarm.dir, mode)
            restored = Node(swarm, mode, settings)
            os.mkdir(restored.dir, 0o700)
            os.chown(restored.dir, 4747, 4747)
            say(restored, "restore", f"{swarm.dir}/backup", *passphrase(swarm))
            check({path.stat().st_uid for path in pathlib.Path(restored.dir).rglob("*")} == {4747}, restored.said)
            check("chown" not in restored.said, restored.said)
        restored.options += re.search(r"^ +(--network .*)", restored.said, re.M)[1].split()
        restored.start().wait_ready()
        check("127.0.0.2" not in f"{restored.api} {restored.api_tls} {restored.redis}", "a listener keeps its address")
        check(peer.cli("ping", restored.address, "--timeout", "1s").returncode != 0, "a peer reaches the isolated node")
        restored.stop()
        restored.options = settings
        say(peer, "connect", restored.start().wait_ready().address)


def the_check_fails_for_a_backup_of_a_damaged_database():
    with Swarm() as swarm:
        node, = swarm.start(1)
        say(node, "kv", "space", "new", "--name", "data")
        say(node, "kv", "import", "--space", "data", stdin="".join(f"{n}={'v' * 3000}-{n}-\n" for n in range(20)).encode())
        node.stop()
        database = pathlib.Path(node.dir, "spaces/data.mdb")
        database.write_bytes(database.read_bytes().replace(b"vvv-7-", bytes(6)))
        say(node, "backup", f"{swarm.dir}/backup", *passphrase(swarm))
        done = run("restore", "--check", "--json", f"{swarm.dir}/backup", *passphrase(swarm))
        check(done.returncode == 1 and b"damaged database" in done.stderr and json.loads(done.stdout)["spaces"][0]["keys"] == 19, f"{done}")


def the_check_fails_for_a_damaged_own_key() -> None:
    with Swarm() as swarm:
        node, = swarm.start(1)
        say(node, "kv", "space", "new", "--name", "data")
        say(node, "kv", "put", "--space", "data", "key", "intact")
        say(node, "kv", "put", "key", "an own value", "--space", "own")
        node.stop()
        database = pathlib.Path(node.dir, "store/data.mdb")
        for code in 0, 1:
            backup = f"{swarm.dir}/backup{code}", *passphrase(swarm)
            say(node, "backup", *backup)
            done = run("restore", "--check", "--json", *backup)
            check(done.returncode == code and json.loads(done.stdout)["complete"] == (code == 0), f"{done}")
            database.write_bytes(database.read_bytes().replace(b"an own value", bytes(12)))
        check("intact" in say(node, "kv", "export", "--space", "data", "--backup", *backup), "the space was not exported")


def an_lmdb_with_another_format_is_named_and_creates_no_store():
    with Swarm() as swarm:
        env, why = preloaded(swarm.dir, 'char *mdb_version(int *a, int *b, int *c) { *a = 0; *b = 9; *c = 90; return ""; }')
        if not env:
            return f"SKIPPED: {why}"
        done = run("run", "--data-dir", f"{swarm.dir}/node", "--listen", "127.0.0.1:0", env=env)
        check(done.returncode == 6 and b"LMDB 0.9.90" in done.stderr and b"backup" not in done.stderr, f"{done}")
        check(not os.path.exists(f"{swarm.dir}/node/store"), "a store was created")


if __name__ == "__main__":
    main(a_backup_under_overwrites_on_a_crowded_disk_has_one_moment, concurrent_backups_have_the_log_and_outlast_checkpoints_and_a_restart,
         a_paused_backup_fails_instead_of_the_writes, a_backup_omits_free_pages_and_a_killed_command_leaves_no_file,
         a_replica_that_is_cut_off_or_rekeyed_out_is_named, a_stalled_pipe_overflows_the_buffer_and_fails_no_write,
         the_check_fails_for_a_backup_of_a_damaged_database, an_lmdb_with_another_format_is_named_and_creates_no_store,
         the_check_fails_for_a_damaged_own_key,
         an_incomplete_replica_is_named_by_every_command, root_restores_as_the_owner_and_the_advised_options_isolate_the_node)
