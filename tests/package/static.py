"""static.py [CASE...] - checks the files in build/static and build/wheel, as root. GN_PROGRAM is a dynamic release build.

`./dev package test-static` builds the files and runs this script. All mounts, sockets and processes are in private namespaces.
"""
import filecmp
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "tests/e2e"), str(SOURCE / "bindings/python")]

import ghostnet  # noqa: E402
from libswarm import PROGRAM, Node, Swarm, check, main, wait_for  # noqa: E402

AMD64, ARM64 = (SOURCE / f"build/static/ghostnet-{ghostnet.__version__}-linux-{arch}" for arch in ("amd64", "arm64"))
ROOTS = SOURCE / "build/static-roots"


def run(*command: object, code: int = 0, cwd: Path | None = None) -> str:
    done = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=600, cwd=cwd)
    check(done.returncode == code, f"{command} ended with {done.returncode}: {done.stdout[-3000:]}")
    return done.stdout


def new_root() -> tuple[Path, list[str]]:
    """Returns a folder with only /proc, /dev and /tmp, and the command that runs a program there."""
    root = Path(tempfile.mkdtemp(dir=ROOTS))
    for name in ("proc", "dev", "tmp"):
        (root / name).mkdir()
    run("mount", "-t", "proc", "proc", root / "proc")
    run("cp", "-a", "/dev/null", "/dev/urandom", root / "dev")
    return root, ["env", "-i", "HOME=/tmp", "/usr/sbin/chroot", str(root)]


def start(swarm: Swarm, index: int, *program: object) -> Node:
    node = Node(swarm, index, launcher=lambda _, *args, **options: subprocess.Popen([*program, *args], **options))
    node.start().wait_ready(60)
    return node


def the_files_are_small_hardened_and_described() -> str:
    for program in (AMD64, ARM64):
        check(program.stat().st_size <= 15_000_000, f"{program.name} has {program.stat().st_size} bytes")
        run("sha256sum", "--check", f"{program}.sha256", cwd=program.parent)
        check(bytes(SOURCE) + b"/build" not in program.read_bytes(), f"{program.name} contains the build's path")
        elf = run("readelf", "-Wlds", SOURCE / f"build/static-{program.name[-5:]}/ghostnet-static")
        check("INTERP " not in elf and "(NEEDED)" not in elf, f"{program.name} is not static")
        # With weak references to the thread functions, a static GnuTLS would silently omit its locks.
        references = run("nm", "-u", *SOURCE.glob(f"build/sysroot/{program.name[-5:]}-trixie/usr/lib/*/libgnutls.a"))
        check(" U pthread_mutex_lock" in references and " w pthread_" not in references, "GnuTLS may run without locks")
        for pattern in ("GNU_RELRO", r"GNU_STACK.* RW +0x", "NOW PIE", "__stack_chk_fail", "__snprintf_chk"):
            check(re.search(pattern, elf), f"{program.name} lacks {pattern}")
        names = {package["name"] for package in json.loads(Path(f"{program}.spdx.json").read_text())["packages"]}
        check(names >= {"libc6-dev", "libgnutls28-dev", "liblua5.1-0-dev", "libqrencode-dev", "libunistring-dev", "ngtcp2", "nghttp3"}, f"the bill has only {names}")
        licenses = Path(f"{program}.licenses.txt").read_text()
        check(all(f"== {name}=" in licenses for name in ("gnutls28", "ngtcp2", "nghttp3")) and "GNU LESSER GENERAL PUBLIC LICENSE" in licenses, "a licence is missing")
    return f"{AMD64.stat().st_size} and {ARM64.stat().st_size} bytes"


def the_demo_and_the_readme_run_in_an_empty_chroot() -> None:
    root, enter = new_root()
    shutil.copy(AMD64, root / "ghostnet")
    shutil.copy(SOURCE / "README.md", root)
    run(*enter, "/ghostnet", "demo")
    uses = re.findall(r"^```sh\n(.*?)^```", (SOURCE / "README.md").read_text(), re.S | re.M)[:4]
    output = run("bash", "-eo", "pipefail", "-c", f'ghostnet() {{ {shlex.join(enter)} /ghostnet "$@"; }}\n' + "".join(uses))
    check("\nblue" in output and filecmp.cmp(root / "README.md", root / "tmp/copy.md", shallow=False), output)
    output = run(*enter, "/ghostnet", "sim", "run", "lookup", "--fidelity", "whole", "--nodes", "5", code=3)
    check("Debian package" in output, output)


def serve_dns(server: socket.socket) -> None:
    """Resolves only node.test, to 127.0.0.1."""
    while True:
        query, client = server.recvfrom(512)
        known = query[12:] == b"\4node\4test\0\0\1\0\1"
        header = query[:2] + bytes([0x81, 0x80, 0, 1, 0, known, 0, 0, 0, 0])
        server.sendto(header + query[12:] + known * bytes.fromhex("c00c 0001 0001 00000000 0004 7f000001"), client)


def names_resolve_on_a_host_with_name_service_modules() -> None:
    for name, text in {"nsswitch.conf": "passwd: systemd files\ngroup: systemd files\nhosts: mdns4 [UNAVAIL=return] dns\n",
                       "resolv.conf": "nameserver 127.0.0.1\n"}.items():
        (ROOTS / name).write_text(text)
        run("mount", "--bind", ROOTS / name, f"/etc/{name}")
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    threading.Thread(target=serve_dns, args=[server], daemon=True).start()
    with Swarm() as swarm:
        one, two = start(swarm, 0, AMD64), start(swarm, 1, AMD64)
        for host in ("node.test", "localhost"):
            run(AMD64, "--data-dir", one.dir, "ping", two.address.replace("127.0.0.1", host))
        run(AMD64, "status", "--data-dir", "~root/no-such-node", code=4)
        for output in (run(AMD64, "status", "--data-dir", "~nosuchuser/x", code=2),
                       run(AMD64, "--data-dir", one.dir, "ping", f"{two.id}@other.test:1", code=3),
                       run("env", "GHOSTNET_SET_API_GROUP=nosuchgroup", AMD64, "run", "--data-dir", f"{swarm.dir}/group",
                           "--listen", "127.0.0.1:0", code=1)):
            check("Debian package" in output, output)
    run("umount", "/etc/nsswitch.conf", "/etc/resolv.conf")


def arm64_exchanges_a_key_and_a_folder_with_amd64() -> None:
    with Swarm() as swarm:
        nodes = start(swarm, 0, AMD64), start(swarm, 1, "qemu-aarch64", ARM64)
        folders = [Path(swarm.dir, name) for name in ("amd64", "arm64")]
        with ghostnet.Client(nodes[0].dir) as amd64, ghostnet.Client(nodes[1].dir) as arm64:
            arm64.join(nodes[0].address)
            spaces = [space := amd64.create_space(), arm64.join_space(space.ticket("write"))]
            folders[0].mkdir()
            arm64.join_folder(amd64.add_folder(folders[0]).ticket(write=True), folders[1])
            for here, there in ((0, 1), (1, 0)):
                name, data = f"from-{here}", os.urandom(300_000)
                spaces[here].put(name, "value", wait=2)
                check(spaces[there].get(name) == b"value", f"the key {name} is missing")
                (folders[here] / name).write_bytes(data)
                copy = folders[there] / name
                wait_for(f"the file {name}", lambda: copy.exists() and copy.read_bytes() == data, 90)


def static_and_dynamic_programs_open_each_others_data() -> None:
    for static in ([AMD64], ["qemu-aarch64", ARM64]):
        for writer, reader in ((static, [PROGRAM]), ([PROGRAM], static)):
            with Swarm() as swarm, ghostnet.Client((first := start(swarm, 0, *writer)).dir) as client:
                client.create_space("app").put("key", "value")
                file = client.upload("file", data := os.urandom(100_000))
                first.stop(30)
                check(start(swarm, 0, *reader).id == first.id, "the identity has changed")
                check(client.space("app").get("key") == b"value" and client.read_file(file.root) == data, f"{reader} lost data")


def the_installed_wheel_passes_the_python_tests_in_a_chroot() -> str:
    root, enter = new_root()
    python = Path("/usr/bin/python3").resolve()
    modules = Path("/usr/lib", python.name)
    libraries = set(re.findall(r"(/\S+) \(0x", run("ldd", python, *modules.glob("lib-dynload/*.so"))))
    libraries.add("/lib/x86_64-linux-gnu/libgcc_s.so.1")  # Python's C library loads this file when a thread exits.
    check(not re.search("gnutls|sodium|libuv|lmdb", str(libraries)), f"Python needs {libraries}")
    run("cp", "-rLp", "--parents", python, modules, *libraries, "/usr/share/python-wheels", root, cwd=Path("/"))
    run("cp", "-r", "--parents", "tests/e2e", "docs/guides/python.md", "examples/registry", "build/wheel", root, cwd=SOURCE)
    run(*enter, python, "-m", "venv", "/venv")
    run(*enter, "/venv/bin/pip", "install", "--no-index", "--find-links=/build/wheel", f"ghostnet=={ghostnet.__version__}")
    check(ghostnet.__version__ in run(*enter, "/venv/bin/ghostnet", "version"), "the command has another version")
    variables = ["GN_PROGRAM=/venv/bin/ghostnet", f"GN_WHEEL_SITE=/venv/lib/{python.name}/site-packages"]
    output = run(*enter[:2], *variables, *enter[2:], "/venv/bin/python", "/tests/e2e/python_package.py")
    check("SKIPPED" not in output, output)
    return output.splitlines()[-1]


def cpu_seconds(*nodes: Node) -> float:
    fields = [Path(f"/proc/{node.process.pid}/stat").read_text().split() for node in nodes]
    return sum(int(field[13]) + int(field[14]) for field in fields) / os.sysconf("SC_CLK_TCK")


def measure_fetch(program: object, file: Path) -> tuple[float, float, int]:
    """Returns the CPU seconds of both nodes, the elapsed seconds, and the resident KiB of a node before the transfer."""
    with Swarm() as swarm:
        one, two = start(swarm, 0, program), start(swarm, 1, program)
        link = one.cli("share", file).stdout.decode().strip()
        memory, cpu, started = two.rss_kb(), cpu_seconds(one, two), time.monotonic()
        run(program, "--data-dir", two.dir, "fetch", link, "-o", f"{swarm.dir}/copy")
        return cpu_seconds(one, two) - cpu, time.monotonic() - started, memory


def a_fetch_is_as_fast_as_with_the_dynamic_program() -> str:
    (file := ROOTS / "large").write_bytes(os.urandom(300 << 20))
    rounds = [[measure_fetch(program, file) for program in (AMD64, PROGRAM)] for _ in range(5)]
    static, dynamic = ([sorted(values)[2] for values in zip(*runs)] for runs in zip(*rounds))
    report = "static: {:.2f} CPU s, {:.2f} s, {} KiB idle; dynamic: {:.2f} CPU s, {:.2f} s, {} KiB idle".format(*static, *dynamic)
    check(static[0] <= 1.15 * dynamic[0], report)  # Other programs disturb the CPU time less than the elapsed time.
    return report


if sys.argv[1:2] != ["--isolated"]:
    ROOTS.mkdir(exist_ok=True)
    # The shell stays the first process, and reaps the nodes that run in the background.
    os.execvp("unshare", ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", "bash", "-ec",
                          'ip link set lo up; mount -t tmpfs tmpfs "$0"; "$@"; exit', str(ROOTS),
                          sys.executable, __file__, "--isolated", *sys.argv[1:]])
del sys.argv[1]
main(the_files_are_small_hardened_and_described, the_demo_and_the_readme_run_in_an_empty_chroot,
     names_resolve_on_a_host_with_name_service_modules, arm64_exchanges_a_key_and_a_folder_with_amd64,
     static_and_dynamic_programs_open_each_others_data, the_installed_wheel_passes_the_python_tests_in_a_chroot,
     a_fetch_is_as_fast_as_with_the_dynamic_program)
