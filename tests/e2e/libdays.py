"""libdays.py - bad days for nodes: a clock that is moved, networks that are cut. Nothing here needs more than a compiler, or root."""
import contextlib
import os
import resource
import shutil
import subprocess
import tempfile

from libswarm import PROGRAM, SANITIZED, Node

MOVED_CLOCK = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
/* The file $GN_CLOCK_MOVED has two numbers of seconds. The first moves the clock MOVED, and the second moves all clocks. */
int clock_gettime(clockid_t which, struct timespec *t)
{
    char text[64] = {0}, *rest;
    long rc = syscall(SYS_clock_gettime, which, t);
    int fd = open(getenv("GN_CLOCK_MOVED"), O_RDONLY | O_CLOEXEC);
    if (rc == 0 && fd >= 0 && read(fd, text, sizeof text - 1) > 0) {
        long moved = strtol(text, &rest, 10);
        if (which == MOVED || (MOVED == CLOCK_REALTIME && which == CLOCK_REALTIME_COARSE))
            t->tv_sec += moved;
        t->tv_sec += atol(rest);
    }
    if (fd >= 0)
        close(fd);
    return (int)rc;
}
time_t time(time_t *out)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    if (out)
        *out = t.tv_sec;
    return t.tv_sec;
}
"""


SLOW_NAMES = r"""
#include <netdb.h>
#include <unistd.h>
/* A name server that does not answer. */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **out)
{
    (void)host, (void)service, (void)hints, (void)out;
    for (;;)
        pause();
}
"""


TWO_ADDRESSES = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
/* Names have two addresses: at the first there is nobody. */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **out)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) = dlsym(RTLD_NEXT, "getaddrinfo");
    if (!host || !strstr(host, ".example"))
        return real(host, service, hints, out);
    int rc = real("127.0.0.77", service, hints, out);
    return rc ? rc : real("127.0.0.1", service, hints, &(*out)->ai_next);
}
"""


SLOW_DISK = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
static int has_flag(const char *name)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/%s", getenv("GN_DISK_FLAGS"), name);
    return access(path, F_OK) == 0;
}
/* A read of a database takes half a second while $GN_DISK_FLAGS has a file "slow", and waits while it has "stuck". */
ssize_t pread64(int fd, void *out, size_t len, off64_t offset)
{
    ssize_t (*real)(int, void *, size_t, off64_t) = dlsym(RTLD_NEXT, "pread64");
    char link[64], target[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const int is_database = readlink(link, target, sizeof target - 1) > 0 && strstr(target, "data.mdb");
    if (is_database && has_flag("slow"))
        usleep(500000);
    while (is_database && has_flag("stuck"))
        usleep(50000);
    return real(fd, out, len, offset);
}
ssize_t pread(int fd, void *out, size_t len, off_t offset)
{
    return pread64(fd, out, len, offset);
}
"""


def preloaded(folder, source):
    """(environment, ""): a node started with it uses these functions instead of the system's. (None, why) where that cannot be."""
    compiler = shutil.which("cc") or shutil.which("gcc") or shutil.which("clang")
    if not compiler:
        return None, "no C compiler"
    if SANITIZED:
        return None, "a sanitizer wants to be the first library"
    shim = os.path.join(folder, "shim.so")
    subprocess.run([compiler, "-shared", "-fPIC", "-o", shim, "-xc", "-"], input=source.encode(), check=True)
    return dict(os.environ, LD_PRELOAD=shim), ""


def movable_clock(folder, clock="CLOCK_REALTIME"):
    """(environment, move): a node started with this environment has a wall clock, or another one, that move(seconds) sets ahead.
    move(seconds, elapsed) also advances all clocks by `elapsed` seconds, which must never decrease: see run_due_timers.
    (None, why) where that cannot be."""
    env, why = preloaded(folder, f"#define MOVED {clock}\n{MOVED_CLOCK}")
    if not env:
        return None, why
    moved = os.path.join(folder, "moved")

    def move(seconds, elapsed=0):
        open(moved + ".new", "w").write(f"{seconds} {elapsed}")
        os.rename(moved + ".new", moved)

    move(0)
    return dict(env, GN_CLOCK_MOVED=moved), move


def run_due_timers(node):
    """The first request wakes the node's event loop, which runs its timers before it reads the second request."""
    for _ in range(2):
        node.json("GET", "/v1/node")


def ip(*args):
    subprocess.run(["ip", *args], check=True, capture_output=True)


@contextlib.contextmanager
def two_namespaces():
    """Two network namespaces with a cable between them: (name, device) twice; None without the right to."""
    tag = f"gn{os.getpid() % 100000}"
    ends = [(tag + "a", tag + "x"), (tag + "b", tag + "y")]
    if os.geteuid() != 0 or not shutil.which("ip") or subprocess.run(["ip", "netns", "add", ends[0][0]],
                                                                   capture_output=True).returncode != 0:
        yield None
        return
    try:
        try:
            ip("netns", "add", ends[1][0])
            ip("link", "add", ends[0][1], "netns", ends[0][0], "type", "veth", "peer", "name", ends[1][1], "netns", ends[1][0])
            for name, device in ends:
                for link in ("lo", device):
                    ip("-n", name, "link", "set", link, "up")
        except subprocess.CalledProcessError:
            ends = None  # a container that may make namespaces, but no cables
        yield ends
    finally:
        for end in "ab":
            subprocess.run(["ip", "netns", "del", tag + end], capture_output=True)


@contextlib.contextmanager
def no_descriptors(process):
    """The process keeps its descriptors, but cannot open another one."""
    limits = resource.prlimit(process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        yield
    finally:
        resource.prlimit(process.pid, resource.RLIMIT_NOFILE, limits)


def start_with_open_files(swarm, limit):
    """Returns a ready node whose soft and hard limits on open files are `limit`."""
    node = Node(swarm, len(swarm.nodes))
    os.makedirs(node.dir, mode=0o700)
    node.log = open(node.dir + ".log", "ab")
    command = ["prlimit", f"--nofile={limit}", PROGRAM, "run", "--data-dir", node.dir, "--listen", "127.0.0.1:0"]
    node.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=node.log)
    swarm.nodes.append(node)
    return node.wait_ready()


def start_inside(swarm, namespace, index, *options):
    """A node in a network namespace; ready."""
    node = Node(swarm, index, options)
    os.makedirs(node.dir, mode=0o700, exist_ok=True)
    node.log = open(node.dir + ".log", "ab")
    command = ["nsenter", f"--net=/run/netns/{namespace}", PROGRAM, "run", "--data-dir", node.dir, *node.options]
    node.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=node.log)
    swarm.nodes.append(node)
    return node.wait_ready()


@contextlib.contextmanager
def small_disk(mib):
    folder = tempfile.mkdtemp(prefix="gn-disk-")
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m,mode=700", "tmpfs", folder], capture_output=True)
    try:
        yield folder if mounted.returncode == 0 else None
    finally:
        if mounted.returncode == 0:
            subprocess.run(["umount", folder], check=True)
        os.rmdir(folder)
