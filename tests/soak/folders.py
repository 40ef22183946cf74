#!/usr/bin/env python3
"""folders.py - random edits in a synced folder on three real nodes, with kills and partitions, and a check that nothing is lost.

The checker knows nothing about the implementation. It uses only the `folder` commands and the members' directories. Every write has
unique content. An operation that replaces or deletes a file records the content that was really there, and atomically. After each round:

- all members report `synced`, and then their trees are equal;
- every content that no operation has replaced or deleted is in the tree, and not only in a trash;
- every file in the tree has a content that was written, so no file is a mixture;
- if only one member has edited, the tree is exactly the one that this member made.

The nodes run in a network namespace of their own, which requires root."""
import argparse
import ctypes
import hashlib
import json
import os
import pathlib
import random
import shutil
import signal
import stat
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
from libswarm import PATIENCE, Failure, Swarm, check  # noqa: E402

LIBC = ctypes.CDLL(None, use_errno=True)
NOREPLACE, EXCHANGE, CWD = 1, 2, -100
# Few names, so that members often use the same path, and a name is sometimes a file and sometimes a directory.
NAMES = ["a", "b", "c", "d", "A", "notes.txt", "x y.tar.gz", "caf\u00e9", ".hidden", os.fsdecode(b"raw\xff")]
EMPTY = hashlib.sha256(b"").hexdigest()


def rename(source, target, flag):
    if LIBC.renameat2(CWD, os.fsencode(source), CWD, os.fsencode(target), flag) != 0:
        raise OSError(ctypes.get_errno(), "renameat2")


def digest(data):
    return hashlib.sha256(data).hexdigest()


def walk(root):
    """Yields (relative path, DirEntry) for everything except the folder's own files. Never follows a symbolic link."""
    pending = [""]
    while pending:
        parent = pending.pop()
        try:
            entries = sorted(os.scandir(os.path.join(root, parent)), key=lambda entry: entry.name)
        except (FileNotFoundError, NotADirectoryError):
            continue
        for entry in entries:
            path = os.path.join(parent, entry.name)
            if path != ".ghostnet":
                yield path, entry
                if entry.is_dir(follow_symlinks=False):
                    pending.append(path)


def describe(path):
    """Returns (kind, content, executable)."""
    try:
        mode = os.lstat(path).st_mode
        if stat.S_ISLNK(mode):
            return "link", os.readlink(path), False
        if stat.S_ISDIR(mode):
            return "dir", None, False
        return "file", digest(pathlib.Path(path).read_bytes()), bool(mode & 0o100)
    except OSError as error:
        return "changing", error.errno, False


def tree_of(root):
    return {path: describe(entry.path) for path, entry in walk(root)}


def difference(trees):
    paths = sorted({path for tree in trees for path in tree if len({other.get(path) for other in trees}) > 1})
    return "".join(f"\n  {path!a}: " + " | ".join(str(tree.get(path))[:24] for tree in trees) for path in paths[:8])


def log_of(node):
    return pathlib.Path(node.dir + ".log").read_text(encoding="utf-8", errors="replace")[-2000:]


class User:
    """Edits the members' directories, and records which contents were written and which were knowingly destroyed."""

    def __init__(self, folder, rng, journal):
        self.rng, self.journal = rng, journal
        self.graveyard = os.path.join(folder, "graveyard")
        os.mkdir(self.graveyard)
        self.serial = 0
        self.written = {}  # content -> the operation that wrote it
        self.destroyed = set()
        self.late = set()  # contents that were written into a file while the node displaced it; the trash may hold them
        self.operations = [(self.create, 24), (self.save, 14), (self.edit, 14), (self.delete, 12), (self.move, 10), (self.swap, 2),
                           (self.copy, 3), (self.make_directory, 6), (self.remove_tree, 2), (self.move_tree_out, 1), (self.chmod, 3),
                           (self.symlink, 2), (self.set_time, 2)]

    def operate(self, root):
        """Performs one operation. An operation fails if the node changes the tree at the same moment, and is then replaced by another."""
        while True:
            self.entries = list(walk(root))
            self.root = root
            operation = self.rng.choices(*zip(*self.operations))[0]
            self.serial += 1
            self.paths = []
            try:
                content = operation()
            except (OSError, IndexError):
                continue
            line = f"{self.serial} {time.strftime('%T')}.{int(time.time() * 1000) % 1000:03} {os.path.basename(root)} {operation.__name__} {self.paths!a}"
            if content:
                self.written[digest(content)] = line
                line += f" {digest(content)[:12]} {len(content)}"
            print(line, file=self.journal, flush=True)
            return

    def use(self, path):
        self.paths.append(path)
        return os.path.join(self.root, path)

    def existing(self, test):
        return self.use(self.rng.choice([path for path, entry in self.entries if test(entry)]))

    def file(self):
        return self.existing(lambda entry: entry.is_file(follow_symlinks=False))

    def directory(self):
        return self.existing(lambda entry: entry.is_dir(follow_symlinks=False))

    def new_path(self):
        parents = ["", *(path for path, entry in self.entries if entry.is_dir(follow_symlinks=False) and path.count("/") < 3)]
        return self.use(os.path.join(self.rng.choice(parents), self.rng.choice(NAMES)))

    def grave(self):
        return os.path.join(self.graveyard, f"{self.serial}-{self.rng.getrandbits(32)}")

    def content(self):
        size = self.rng.choices([0, 3000, 100_000, 600_000, 5_000_000], [600, 300, 70, 28, 2])[0]
        return f"content {self.serial}\n".encode() + self.rng.randbytes(self.rng.randint(size * 9 // 10, size))

    def create(self):
        content = self.content()
        with open(self.new_path(), "xb") as out:
            out.write(content)
        return content

    def save(self):
        """Saves as an editor does, by replacing the file with a new one."""
        content, target, grave = self.content(), self.file(), self.grave()
        pathlib.Path(grave).write_bytes(content)
        try:
            rename(grave, target, EXCHANGE)
        except OSError:
            os.unlink(grave)
            raise
        return content

    def edit(self):
        """Overwrites or appends some bytes in place, and sometimes restores the modification time."""
        path, patch = self.file(), f"edit {self.serial}\n".encode()
        with open(os.open(path, os.O_RDWR | os.O_NOFOLLOW), "r+b", buffering=0) as file:
            before, old = os.fstat(file.fileno()), file.readall()
            offset = self.rng.choice([len(old), self.rng.randint(0, len(old))])
            os.pwrite(file.fileno(), patch, offset)
            if self.rng.random() < 0.2:
                os.utime(file.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))
            content = old[:offset] + patch + old[offset + len(patch):]
            if os.readlink(f"/proc/self/fd/{file.fileno()}") != path:
                self.late.add(digest(content))
        self.destroyed.add(digest(old))
        return content

    def delete(self):
        os.rename(self.existing(lambda entry: not entry.is_dir(follow_symlinks=False)), self.grave())

    def move(self):
        rename(self.existing(lambda _: True), self.new_path(), NOREPLACE)

    def swap(self):
        rename(self.existing(lambda _: True), self.existing(lambda _: True), EXCHANGE)

    def copy(self):
        content = pathlib.Path(self.file()).read_bytes()
        with open(self.new_path(), "xb") as out:
            out.write(content)

    def make_directory(self):
        os.mkdir(self.new_path())

    def remove_tree(self):
        top = self.directory()
        for entry in [*(entry.path for _, entry in reversed(list(walk(top)))), top]:
            if stat.S_ISDIR(os.lstat(entry).st_mode):
                os.rmdir(entry)
            else:
                os.rename(entry, self.grave())

    def move_tree_out(self):
        os.rename(self.directory(), self.grave())

    def chmod(self):
        os.chmod(self.file(), self.rng.choice([0o644, 0o755]))

    def symlink(self):
        os.symlink(f"nowhere/{self.serial}", self.new_path())

    def set_time(self):
        os.utime(self.file(), (0, self.rng.choice([0, 10**9, 4 * 10**9])), follow_symlinks=False)

    def empty_graveyard(self):
        self.destroyed |= {content for kind, content, _ in tree_of(self.graveyard).values() if kind == "file"}
        shutil.rmtree(self.graveyard)
        os.mkdir(self.graveyard)


class Run:
    def __init__(self, swarm, seed, partitions):
        """With `partitions`, the process must have a network namespace of its own. Otherwise SIGSTOP isolates a node."""
        self.swarm, self.rng, self.partitions = swarm, random.Random(seed), partitions
        self.journal = open(os.path.join(swarm.dir, "operations.log"), "w", encoding="utf-8")
        self.user = User(os.path.realpath(swarm.dir), self.rng, self.journal)
        self.nodes = swarm.start(3, ["--no-mdns", "--no-portmap"])
        self.roots = [os.path.join(os.path.realpath(swarm.dir), f"tree{node.index}") for node in self.nodes]
        self.counts = {"operations": 0, "kills": 0, "partitions": 0}
        for node, root in zip(self.nodes, self.roots):
            node.options += ["--listen", node.listen]
            os.mkdir(root)
        self.id = self.command(0, "add", self.roots[0])
        for i in 1, 2:
            self.command(i, "join", self.command(0, "invite", self.id, "--write"), self.roots[i])

    def command(self, i, *words):
        done = self.nodes[i].cli("folder", *words)
        check(done.returncode == 0, f"folder {words[0]} on node {i} exited with {done.returncode}: {done.stderr!r} {log_of(self.nodes[i])}")
        return done.stdout.decode().strip()

    def note(self, text):
        print(f"- {time.strftime('%T')} {text}", file=self.journal, flush=True)

    def partition(self, pairs):
        """Blocks all packets between the given pairs of nodes, and only between those."""
        self.note(f"partition {pairs}")
        if self.partitions:
            ports = [node.listen.rsplit(":", 1)[1] for node in self.nodes]
            rules = "".join(f"udp sport {ports[a]} udp dport {ports[b]} drop; " for pair in pairs for a, b in (pair, pair[::-1]))
            subprocess.run(["nft", "-f", "-"], check=True, text=True, input="table inet checker\ndelete table inet checker\n"
                           f"table inet checker {{ chain input {{ type filter hook input priority 0; {rules}}}; }}\n")
            return
        for node in self.swarm.running:
            isolated = len(pairs) == 2 and all(node.index in pair for pair in pairs)
            node.process.send_signal(signal.SIGSTOP if isolated else signal.SIGCONT)

    def fault(self):
        i, j, k = self.rng.sample(range(3), 3)
        node, kind = self.nodes[i], self.rng.choice(["kill", "kill", "isolate", "cut", "heal", "heal"])
        if kind == "kill":
            check(node.running or node.process.returncode == -signal.SIGKILL, f"node {i} has ended by itself: {log_of(node)}")
            if node.running:
                self.note(f"kill {i}")
                self.counts["kills"] += 1
                node.kill()
            if self.rng.random() < 0.6:
                self.restart(node)
        else:
            self.counts["partitions"] += kind != "heal"
            self.partition({"isolate": [(i, j), (i, k)], "cut": [(i, j)], "heal": []}[kind])

    def restart(self, node):
        check(node.process.returncode == -signal.SIGKILL, f"node {node.index} has ended by itself: {log_of(node)}")
        self.note(f"start {node.index}")
        node.start().wait_ready()

    def settle(self, seconds):
        """Waits until all members report `synced`, and returns their common tree."""
        self.partition([])
        for node in self.nodes:
            if not node.running:
                self.restart(node)
        deadline, noted = time.monotonic() + seconds * PATIENCE, None
        while True:
            statuses = [json.loads(self.command(i, "status", self.id, "--json")) for i in range(3)]
            if all(status["state"] == "synced" for status in statuses):
                break
            summary = [(status["state"], status.get("detail"), status.get("problems", [])[:2]) for status in statuses]
            if summary != noted:
                self.note(ascii(noted := summary))
            for i, status in enumerate(statuses):
                if status["state"] == "held":
                    self.nodes[i].cli("folder", "confirm", self.id)
            if time.monotonic() > deadline:
                raise Failure(f"the members are not synced after {seconds} s:" + "".join(f"\n  {status}" for status in statuses)
                              + difference([tree_of(root) for root in self.roots]))
            time.sleep(0.2)
        self.note("synced")
        trees = [tree_of(root) for root in self.roots]
        check(trees[0] == trees[1] == trees[2], "all members report synced, but their trees differ:" + difference(trees))
        return trees[0]

    def verify(self, tree):
        user = self.user
        user.empty_graveyard()
        present = {content for kind, content, _ in tree.values() if kind == "file"}
        lost = user.written.keys() - user.destroyed - present
        if lost & user.late:
            trashed = {content for root in self.roots for _, content, _ in tree_of(os.path.join(root, ".ghostnet/trash")).values()}
            user.destroyed |= lost & user.late & trashed
            lost -= user.destroyed
        check(not lost, "contents were lost:" + "".join(f"\n  {content[:12]} of {user.written[content]}" for content in sorted(lost)))
        # A new file is empty for a moment, and a member may publish that state.
        invented = [path for path, (kind, content, _) in tree.items() if kind == "file" and content != EMPTY and content not in user.written]
        check(not invented, f"files have contents that nobody wrote: {invented!a}")
        user.destroyed -= present  # A content that has survived elsewhere must now survive until it is destroyed again.
        user.written = {content: line for content, line in user.written.items() if content in present}

    def round(self, operations, faults, sole_editor=False, pause=0.02, patience=120):
        """Runs the operations and the faults in random order, with an average of `pause` seconds between operations."""
        editors = [self.rng.choice(self.roots)] if sole_editor else self.roots
        steps = [True] * operations + [False] * faults
        self.rng.shuffle(steps)
        for is_operation in steps:
            if not is_operation:
                self.fault()
                continue
            self.user.operate(self.rng.choice(editors))
            self.counts["operations"] += 1
            if self.rng.random() < 0.05:  # Bursts alternate with pauses in which the nodes act.
                time.sleep(self.rng.uniform(0, 40 * pause))
        made = tree_of(editors[0])
        began = time.monotonic()
        tree = self.settle(patience)
        check(not sole_editor or tree == made, "the tree differs from the one that the only editor made:" + difference([made, tree]))
        self.verify(tree)
        return len(tree), time.monotonic() - began


def main():
    parser = argparse.ArgumentParser(prog="./dev soak --folders", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--operations", type=int, default=10_000)
    parser.add_argument("--round", type=int, default=250, help="operations between two checks (default: 250)")
    parser.add_argument("--faults", type=int, default=8, help="kills, partitions and repairs per round (default: 8)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--keep", default="build/soak", help="the folder that receives the trees and logs of a failure (default: build/soak)")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if not arguments.inside:
        os.execvp("unshare", ["unshare", "--net", sys.executable, __file__, *sys.argv[1:], "--inside"])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with Swarm() as swarm:
        try:
            run = Run(swarm, arguments.seed, partitions=True)
            run.settle(60)
            for number, done in enumerate(range(0, arguments.operations, arguments.round)):
                entries, seconds = run.round(min(arguments.round, arguments.operations - done), arguments.faults, sole_editor=number % 4 == 3)
                print(f"seed {arguments.seed}: {run.counts}, {entries} entries, synced after {seconds:.1f} s", flush=True)
            swarm.drain()
        except Failure as failure:
            for node in swarm.running:
                node.kill()
            kept = os.path.join(arguments.keep, f"folders-{arguments.seed}")
            shutil.rmtree(kept, ignore_errors=True)
            os.makedirs(arguments.keep, exist_ok=True)
            subprocess.run(["mv", swarm.dir, kept], check=False)
            print(f"FAIL with seed {arguments.seed}: {failure}\nThe trees, the logs and operations.log are in {kept}")
            return 1
    print("the trees were equal after every round, and no content was lost")
    return 0


if __name__ == "__main__":
    sys.exit(main())
