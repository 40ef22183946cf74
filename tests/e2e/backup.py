"""Moves and restores nodes that have every kind of state, and checks that nothing is lost silently."""
import ctypes
import fcntl
import json
import os
import pathlib
import re
import shutil
import threading

from libswarm import Failure, Node, Swarm, check, extended, main, wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[2]
LAYOUT = dict(re.findall(r'\{(?:\.name = )?"([^"]+)",([^}]*)\}', (SOURCE / "node/system/layout.c").read_text()))
# The files of unfinished downloads are the only disposable files inside an entry that is backed up.
UNFINISHED = re.compile(r"blobs/(.*\.(state|ptree|ghostnet-part))")

# These GET routes describe the running process or the network, or return content that the tests read separately.
NOT_LISTINGS = {
    "/v1/codes", "/v1/directories", "/v1/providers/{name}", "/v1/spaces/{space}/topics/{topic}", "/v1/spaces/{space}/health", "/v1/hosts/{host}",
    "/v1/gateway", "/v1/node", "/v1/nat", "/v1/history", "/v1/events", "/v1/peers", "/v1/network/scenario", "/v1/records/{key}", "/v1/topics",
    "/v1/topics/{topic}", "/v1/kv/{space}/{key}", "/v1/kv/{space}/watch", "/v1/files/{root}", "/v1/transfers/{id}",
    "/v1/services/{service}/streams/{number}", "/v1/streams/{peer}/{service}", "/v1/files/{root}/entries/{path}"}
# These fields count the activity since the start, or contain the node's address or the current time.
VOLATILE = {"link", "served", "members", "received_bytes", "sent_bytes", "reached", "rate", "detail", "used", "cursor", "forgotten_ms",
            "snapshot_at"}


def say(node, *args, stdin=None):
    done = node.cli(*map(str, args), stdin=stdin)
    check(done.returncode == 0, f"{args} exits with {done.returncode}: {done.stderr.decode()}")
    node.said = done.stderr.decode()
    return done.stdout.decode().strip()


def write(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path


def settle(node, folder):
    say(node, "folder", "status", folder, "--wait", "--timeout", "60s")


class World:
    """A node with every kind of state, and a peer that is a member of its synced folder."""

    def __init__(self, swarm):
        self.swarm, self.home = swarm, pathlib.Path(swarm.dir, "home")
        self.phrase = write(pathlib.Path(swarm.dir, "phrase"), b"correct horse battery\n")
        self.peer, = swarm.start(1)
        login = write(self.home / "turn.login", b"user:password\n")
        write(pathlib.Path(swarm.dir, "settings.ini"),
              f"[nat]\nturn-login = {login}\n[expose]\nservice = web unix:/nonexistent ticket\n".encode())
        self.node = node = swarm.start(1, ["--config", f"{swarm.dir}/settings.ini", "--api-tls", "127.0.0.1:0"])[0]
        say(node, "peers", "name", "laptop", self.peer.id)
        say(node, "limits", "--save", "down=50MB")
        say(node, "streams", "--invite", "web", "guest")
        self.token = say(node, "token", "new", "monitor", "--read-only")
        self.record = node.put(b"a record")["key"]
        space = say(node, "kv", "space", "new", "--name", "office")
        say(node, "kv", "put", "colour", "green", "--space", space)
        say(node, "kv", "space", "invite", space, "--write", "--name", "bob")
        self.fill_files()
        self.fill_folder()

    def fill_files(self):
        node, home = self.node, self.home
        for name in "film", "contract", "Photos/a", "Copied/b", "theirs/pinned", "theirs/saved", "theirs/Album/c", "theirs/slow":
            write(home / name, os.urandom(100_000))
        write(home / "Copied/small", b"small")
        self.links = {name: say(node, "share", home / name, *flags) for name, *flags in (
            ("film", "--public"), ("contract", "--to", "laptop"), ("Photos",), ("Copied", "--copy"))}
        theirs = {name: say(self.peer, "share", home / "theirs" / name) for name in ("pinned", "saved", "Album")}
        say(node, "fetch", theirs["saved"], "-o", home / "saved")
        for name in "pinned", "Album":
            number = node.json("POST", "/v1/transfers", {"link": theirs[name]})["id"]
            wait_for(name, lambda: node.json("GET", f"/v1/transfers/{number}")["state"] == "done", 30)
        say(node, "files", "--pin", theirs["pinned"][6:58])
        node.json("POST", "/v1/transfers", {"link": "ghost:" + "a" * 52 + "?name=unfinished"})

    def fill_folder(self):
        self.notes, self.copy = self.home / "Notes", pathlib.Path(self.swarm.dir, "Copy")
        for name in "kept", "deleted", "renamed", "trashed":
            write(self.notes / name, name.encode())
        self.folder = say(self.node, "folder", "add", self.notes)
        say(self.peer, "folder", "join", say(self.node, "folder", "invite", self.folder, "--write", "--name", "peer"), self.copy)
        wait_for("the files", lambda: len(os.listdir(self.copy)) == 5, 30)
        settle(self.peer, self.folder)
        (self.copy / "trashed").unlink()
        wait_for("the deletion", lambda: not (self.notes / "trashed").exists(), 30)
        settle(self.node, self.folder)

    def back_up(self, name, *flags):
        say(self.node, "backup", f"{self.swarm.dir}/{name}.backup", "--passphrase-file", self.phrase, *flags)
        return self.node.said

    def restore(self, name):
        node = Node(self.swarm, name, ["--bootstrap", self.peer.address, "--api-tls", "127.0.0.1:0"])
        say(node, "restore", f"{self.swarm.dir}/{name}.backup", "--passphrase-file", self.phrase)
        return node

    def start(self, node):
        self.swarm.nodes.append(node.start())
        return node.wait_ready()


def stable(value):
    if isinstance(value, dict):
        return {k: stable(v) for k, v in value.items() if k not in VOLATILE}
    return sorted(map(stable, value), key=json.dumps) if isinstance(value, list) else value


def listings(node):
    """Requests every GET route that NOT_LISTINGS does not exclude, for each object of the node."""
    ids = {"space": [s["id"] for s in node.json("GET", "/v1/spaces")["spaces"]],
           "folder": [f["id"] for f in node.json("GET", "/v1/folders")["folders"]],
           "root": [f["root"] for f in node.json("GET", "/v1/files")["files"] if f["state"] != "fetching"]}
    found = {}
    for route, methods in node.json("GET", "/openapi.json")["paths"].items():
        if "get" not in methods or not route.startswith("/v1/") or route in NOT_LISTINGS:
            continue
        names = re.findall(r"{(\w+)}", route)
        check(len(names) < 2 and set(names) <= set(ids), f"compare {route}, or add it to NOT_LISTINGS")
        for target in [route.format(**{names[0]: i}) for i in ids[names[0]]] if names else [route]:
            status, _, body = node.ask("GET", target)
            found[target] = stable(json.loads(body)) if status == 200 else status
    found["/v1/transfers"] = [t["name"] for t in found["/v1/transfers"]["transfers"] if t["state"] != "done"]
    return found


def idle_listings(world):
    """Returns the listings unless the node is still working. A folder scans once more after it has applied a peer's change."""
    found = listings(world.node)
    folders = [found[f"/v1/folders/{world.folder}"], *found["/v1/folders"]["folders"]]
    return all(folder["state"] == "synced" for folder in folders) and found == listings(world.node) and found


def tables(path):
    """Returns the number of rows in each table of the closed LMDB database in the directory `path`."""
    lmdb, env, txn, cursor, table = ctypes.CDLL("liblmdb.so.0"), *(ctypes.c_void_p() for _ in range(3)), ctypes.c_uint()
    key, value, stat, names, rows = (ctypes.c_size_t * 2)(), (ctypes.c_size_t * 2)(), (ctypes.c_size_t * 8)(), [], {}
    read_only, no_lock, following, ref = 0x20000, 0x400000, 8, ctypes.byref
    check(not (lmdb.mdb_env_create(ref(env)) or lmdb.mdb_env_set_maxdbs(env, 64) or
               lmdb.mdb_env_open(env, bytes(path), read_only | no_lock, 0) or lmdb.mdb_txn_begin(env, None, read_only, ref(txn)) or
               lmdb.mdb_dbi_open(txn, None, 0, ref(table)) or lmdb.mdb_cursor_open(txn, table, ref(cursor))), f"cannot open {path}")
    while lmdb.mdb_cursor_get(cursor, key, value, following) == 0:
        names.append(ctypes.string_at(key[1], key[0]))
    for name in names:
        check(not (lmdb.mdb_dbi_open(txn, name, 0, ref(table)) or lmdb.mdb_stat(txn, table, stat)), f"cannot read {name}")
        rows[name] = stat[8 // ctypes.sizeof(ctypes.c_size_t) + 3]
    lmdb.mdb_cursor_close(cursor)
    lmdb.mdb_txn_abort(txn)
    lmdb.mdb_env_close(env)
    return rows


def check_complete(original, restored):
    """Each file of the data folder must be disposable or restored, and each table must have all of its rows."""
    for path in pathlib.Path(original).rglob("*"):
        name = path.relative_to(original)
        if path.is_dir() or "is_disposable" in LAYOUT.get(name.parts[0], "") or UNFINISHED.fullmatch(str(name)):
            continue
        copy = pathlib.Path(restored, name)
        check(copy.exists(), f"{name} is neither backed up nor listed as disposable in node/system/layout.c")
        if path.name == "data.mdb":
            expected = tables(path.parent)
            if name.parts[0] == "store":
                expected[b"meta"] += 1  # The restore adds the lowest version of own keys.
            check(expected == tables(copy.parent) != {}, f"the tables of {name} differ")
        else:
            check(path.read_bytes() == copy.read_bytes(), f"{name} differs")


def a_moved_node_has_all_of_its_state():
    with Swarm() as swarm:
        w = World(swarm)
        before = wait_for("a listing of the idle node", lambda: idle_listings(w), 30)
        check("omits" not in w.back_up("moved", "--move"), f"the layout lacks a file: {w.node.said}")
        w.node.wait_end()
        shutil.move(w.home, f"{w.home}-old")  # On another machine, every file has a new inode.
        shutil.copytree(f"{w.home}-old", w.home)
        moved = w.restore("moved")
        check(not re.search("missing|lacks|not in|different", moved.said) and "unfinished" in moved.said, moved.said)
        check_complete(w.node.dir, moved.dir)
        shutil.rmtree(w.node.dir)
        w.start(moved)
        check(moved.json("GET", f"/v1/folders/{w.folder}")["state"] == "paused", "the folder has started by itself")
        say(moved, "folder", "resume", w.folder)
        settle(moved, w.folder)
        try:
            wait_for("equal listings", lambda: listings(moved) == before, 10)
        except Failure:
            raise Failure(f"{[(k, before.get(k), v) for k, v in listings(moved).items() if v != before.get(k)]}") from None
        check(moved.get(w.record) == b"a record", "the record is lost")
        for name, link in w.links.items():
            say(w.peer, "fetch", link.split("&peer=")[0] + f"&peer={moved.address}", "-o", f"{swarm.dir}/got-{name}")
        say(moved, "files", "--check")
        say(moved, "folder", "restore", w.folder, "trashed")
        check((w.notes / "trashed").read_text() == "trashed", "the trash is lost")


@extended
def an_older_backup_of_a_running_node_undoes_no_change_and_names_every_gap():
    with Swarm() as swarm:
        w = World(swarm)
        write(pathlib.Path(w.node.dir, "mine.txt"), b"mine")
        check("mine.txt" in w.back_up("older"), "a foreign file is omitted silently")
        w.back_up("bare", "--no-content")
        write(w.notes / "later", b"later")
        wait_for("the later file", lambda: (w.copy / "later").exists(), 30)
        w.node.stop()
        (w.copy / "deleted").unlink()
        (w.copy / "renamed").rename(w.copy / "new name")
        older = w.start(w.restore("older"))
        say(older, "folder", "resume", w.folder)
        expected = [".ghostnet", "kept", "later", "new name"]
        wait_for("the peer's changes", lambda: sorted(os.listdir(w.notes)) == expected, 30)
        settle(older, w.folder)
        older.stop()

        shutil.rmtree(w.home)
        bare = w.restore("bare")
        for name in "film", "contract", "Photos", "saved", "pinned", "Notes", "turn.login", "mine.txt", "unfinished", "uploaded":
            check(name in bare.said, f"restore does not name {name}: {bare.said}")
        w.notes.mkdir(parents=True)
        write(w.home / "turn.login", b"user:password\n")
        say(w.start(bare), "folder", "resume", w.folder)
        wait_for("the state", lambda: bare.json("GET", f"/v1/folders/{w.folder}")["state"] == "missing", 30)
        say(bare, "folder", "confirm", w.folder)
        wait_for("the download", lambda: sorted(os.listdir(w.notes)) == expected, 30)
        check(sorted(os.listdir(w.copy)) == expected, f"the peer has {os.listdir(w.copy)}")


def every_name_that_the_code_joins_to_the_data_folder_is_in_the_layout():
    seen = set()
    for path in [*SOURCE.glob("node/**/*.[ch]"), *SOURCE.glob("cli/code/*.c"), *SOURCE.glob("cli/commands/**/*.c")]:
        text = path.read_text()
        folder = r"[\w>.-]*(?:dir\.path|dir->path|d->path|data_dir|data_folder)"
        macros = dict(re.findall(r'#define (\w+) "([^"]+)"', text))
        seen |= {literal or macros.get(macro) for literal, macro in
                 re.findall(rf'gn_datadir_join\([^,]+, {folder}, (?:"([^"]+)"|(\w+))', text)}
        seen |= set(re.findall(rf'"%s/([\w.]+)[^"]*", {folder}\b', text))
    check({"store", "folders", "secrets.path"} <= seen, f"the search is broken: {seen}")
    unknown = {name for name in seen if name and name.split("/")[0] not in LAYOUT}
    check(not unknown, f"add {unknown} to node/system/layout.c")


def a_vanished_database_of_spaces_prevents_the_start_and_the_backup():
    with Swarm() as swarm:
        node, = swarm.start(1)
        node.stop()
        phrase = write(pathlib.Path(swarm.dir, "phrase"), b"correct horse battery\n")
        link, marker, backup = pathlib.Path(node.dir, "spaces"), pathlib.Path(node.dir, "spaces.used"), pathlib.Path(swarm.dir, "backup")
        disk, unmounted = pathlib.Path(swarm.dir, "disk"), pathlib.Path(swarm.dir, "unmounted")
        disk.mkdir()
        link.symlink_to(disk)
        for _ in range(2):  # A new mount point stays usable while it is empty.
            node.start().wait_ready().stop()

        def create_space():
            node.start().wait_ready()
            say(node, "kv", "space", "new")
            node.stop()

        def expect_refusals():
            for words in ["run", "--listen", "127.0.0.1:0"], ["backup", str(backup), "--passphrase-file", str(phrase)]:
                done = node.cli(*words, timeout=20)
                check(done.returncode == 1 and f"delete {marker}" in done.stderr.decode() and not backup.exists(), f"{done}")

        def count_spaces():
            count = len(node.start().wait_ready().json("GET", "/v1/spaces")["spaces"])
            node.stop()
            return count

        def reports_the_loss():
            report = node.start().wait_ready().cli("doctor", "--json").stdout.decode()
            node.stop()
            return "spaces.store.missing" in report

        create_space()
        disk.rename(unmounted)
        expect_refusals()
        disk.mkdir()
        expect_refusals()
        unmounted.replace(disk)
        check(count_spaces() == 1, "the space has not returned with its disk")
        disk.rename(unmounted)
        disk.mkdir()
        marker.unlink()
        check(reports_the_loss(), "a node without the marker does not report the missing database")
        check(count_spaces() == 0, "the node has a space without its disk")
        create_space()
        check(not reports_the_loss(), "the node reports an existing database as missing")
        link.unlink()
        check(count_spaces() == 0 and not marker.exists(), "the marker has outlasted the name 'spaces'")
        check(not reports_the_loss(), "a node without the folder 'spaces' reports a missing database")


def a_backup_of_a_stopped_node_waits_for_another_backup():
    with Swarm() as swarm:
        node, = swarm.start(1)
        node.stop()
        phrase = write(pathlib.Path(swarm.dir, "phrase"), b"correct horse battery\n")
        with open(pathlib.Path(node.dir, "lock"), "r+") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX)
            done = node.cli("backup", f"{swarm.dir}/backup", "--passphrase-file", str(phrase), "--timeout", "200ms")
            check(done.returncode == 5 and b"locked until the timeout" in done.stderr, f"{done}")
            threading.Timer(1, fcntl.lockf, [lock, fcntl.LOCK_UN]).start()
            say(node, "backup", pathlib.Path(swarm.dir, "backup"), "--passphrase-file", phrase)


if __name__ == "__main__":
    main(a_moved_node_has_all_of_its_state, an_older_backup_of_a_running_node_undoes_no_change_and_names_every_gap,
         every_name_that_the_code_joins_to_the_data_folder_is_in_the_layout, a_vanished_database_of_spaces_prevents_the_start_and_the_backup,
         a_backup_of_a_stopped_node_waits_for_another_backup)
