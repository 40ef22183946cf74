"""_portable.py - exercises the POSIX fallbacks. parts.py runs it with GN_PROGRAM set to a build with GN_PORTABLE."""
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from libstreams import Echo, expose, forward
from libswarm import PROGRAM, Swarm, check, main, wait_for

LINUX_ONLY = {"accept4", "copy_file_range", "dup3", "eventfd", "fallocate", "fstatfs", "getdents64", "getrandom",
              "inotify_init1", "io_uring_queue_init", "mallopt", "memfd_create", "pipe2", "prctl", "recvmmsg", "renameat2",
              "sched_getaffinity", "sendfile", "sendmmsg", "signalfd", "statfs", "statx", "syncfs", "syscall",
              "timerfd_create"}
FILES = {"small": b"small", "a/b/large": os.urandom(3_000_000), "c/zeros": bytes(200_000)}


def output(node, *args, **more):
    done = node.cli(*map(str, args), **more)
    check(done.returncode == 0, f"{args[:2]}: exit code {done.returncode}, {done.stderr!r}")
    return done.stdout.decode().strip()


def write_files(root, files):
    for name, content in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(content)
    return root


def has_files(root, files):
    try:
        return all((root / name).read_bytes() == content for name, content in files.items())
    except FileNotFoundError:
        return False


def the_program_imports_no_linux_only_call():
    symbols = subprocess.run(["nm", "-Du", PROGRAM], stdout=subprocess.PIPE, text=True, check=True).stdout
    names = {line.split()[-1].split("@")[0] for line in symbols.splitlines()}
    check("getentropy" in names, "the fallback for getrandom is missing")
    found = names & (LINUX_ONLY | {name + "64" for name in LINUX_ONLY})
    check(not found, f"{sorted(found)}: include the os_compat header in each file that calls them")


def two_nodes_exchange_records_files_and_streams():
    with Swarm() as swarm:
        a, b = swarm.start(2)
        top = pathlib.Path(swarm.dir)
        check(b.get(a.put(b"value")["key"]) == b"value", "the record did not arrive")

        link = output(a, "share", "-q", write_files(top / "shared", FILES))
        output(b, "fetch", link, "-o", top / "fetched")
        check(has_files(top / "fetched", FILES), "the fetched folder differs")
        write_files(top / "occupied", {"small": b"mine"})
        check(b.cli("fetch", link, "-o", str(top / "occupied")).returncode != 0, "a conflict was not reported")
        check(has_files(top / "occupied", {"small": b"mine"}), "a fetch replaced an existing file")

        source, copy = write_files(top / "source", FILES), top / "copy"
        output(a, "folder", "add", source)
        output(b, "folder", "join", output(a, "folder", "invite", source), copy)
        wait_for("the synced files", lambda: has_files(copy, FILES), 30)
        changes = {"small": b"changed", "new/file": b"new"}
        write_files(source, changes)

        with expose(a, "echo", Echo().target, "--ticket") as service, forward(b, "0", service.line) as port:
            piped = b.cli("pipe", service.line, stdin=b"x")  # This command needs WebSocket, which the build lacks.
            check(piped.returncode == 1 and b"cannot connect" in piped.stderr, f"pipe: {piped}")
            with port.connect() as sock:
                sock.sendall(b"!")
                check(sock.recv(1) == b"!", "no echo through the forwarded port")

        # Nothing watches the folder, but a request for its status starts a scan.
        wait_for("the changed files", lambda: output(a, "folder", "status", source) and has_files(copy, changes), 30)


if __name__ == "__main__":
    main(the_program_imports_no_linux_only_call, two_nodes_exchange_records_files_and_streams)
