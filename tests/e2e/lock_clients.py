"""lock_clients.py - `kv lock` and the Python package hold a lock only while it is certain, and report its loss."""
import asyncio
import contextlib
import json
import os
import pathlib
import pty
import select
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from libswarm import PATIENCE, PROGRAM, Node, Swarm, check, extended, main, wait_for

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings/python"))
import ghostnet  # noqa: E402

WAIT = 20 * PATIENCE
LEASE = 10  # A voter keeps a grant for this many seconds.
# This command prints the id of a process that is not the group's leader, and that only SIGKILL can end.
STUBBORN = "(trap '' TERM; exec sleep 60) & trap 'echo terminated; exit 0' TERM; echo $!; wait"
# The child reports that it is ready, because a signal between its fork and its exec would reach the parent's trap, and be lost.
OBEDIENT = "trap 'echo terminated; exit 0' TERM; sh -c 'echo; exec sleep 60' & wait"
# These scripts start a process that ignores SIGTERM and prints its id: below `timeout`, as an orphan in another process group, and in
# another session whose parent still runs.
DEAF = "sh -c 'trap \"\" TERM; echo $$; exec sleep 60'"
SCATTERED = f"timeout 1h {DEAF} | cat & (timeout 1h {DEAF} &); setsid {DEAF} & wait"
DAEMON = "(setsid sh -c 'echo $$; exec sleep 60 >&- 2>&-' &)"


@contextlib.contextmanager
def voting_members(count: int) -> Iterator[list[Node]]:
    """Yields the members of the space "jobs", which are all voters and can grant a lock."""
    with Swarm() as swarm:
        owner, *others = nodes = swarm.start(count)
        owner.json("POST", "/v1/spaces", {"name": "jobs"})
        for node in others:
            ticket = owner.json("POST", "/v1/spaces/jobs/tickets", {"right": "write", "name": f"c{node.index}"})["ticket"]
            node.json("POST", "/v1/spaces", {"name": "jobs", "ticket": ticket})
            node.json("GET", "/v1/spaces/jobs/synced?timeout=30", expect=(204,))
        wait_for("the members", lambda: len(owner.json("GET", "/v1/spaces/jobs/members")["members"]) == len(others))
        done = owner.cli("kv", "space", "voters", "jobs", "self", *(node.id[:8] for node in others))
        check(done.returncode == 0 and done.stdout.count(b": voting\n") == count, f"{done}")
        for node in nodes:
            wait_for("the voters", lambda: node.cli("kv", "lock", "jobs/ready", "--", "true").returncode == 0, 30)
        yield nodes


@contextlib.contextmanager
def running(node: Node, script: str, *options: str, shell: str = "sh") -> Iterator[tuple[subprocess.Popen[str], str]]:
    """Yields a `kv lock` of jobs/a that runs `script`, and the script's first line of output."""
    with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "kv", "lock", "jobs/a", *options, "--", shell, "-c", script], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True) as client:
        try:
            yield client, client.stdout.readline().strip()
        finally:
            client.kill()


def is_running(pid: str) -> bool:
    try:
        return pathlib.Path(f"/proc/{int(pid)}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def is_free(node: Node, seconds: int = 1) -> bool:
    code = node.cli("kv", "lock", "jobs/a", "--timeout", f"{seconds}s", "--", "true").returncode
    check(code in (0, 5), f"exit code {code}")
    return code == 0


def check_lost(client: subprocess.Popen[str]) -> None:
    output, errors = client.communicate(timeout=WAIT)
    check(client.returncode == 6 and "jobs/a was lost" in errors, f"exit code {client.returncode}: {errors}")
    check(output == "terminated\n", f"the command did not get SIGTERM first: {output!r}")


def raises(kind: type[Exception], function: Callable[[], object]) -> None:
    with contextlib.suppress(kind):
        function()
        check(False, f"no {kind.__name__} was raised")


def mistakes_are_reported_and_start_no_command() -> None:
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {"name": "jobs"})["id"]
        for args, code, text in ((("lock", "jobs/a", "--", "echo"), 6, "ghostnet kv space voters jobs "),
                                 (("lock", "jobs/a", "echo", "-v"), 2, "'--'"), (("lock", "jobs", "--", "echo"), 2, "SPACE/NAME"),
                                 (("lock", "jobs/a", "--"), 2, "missing argument"), (("lock", "other/a", "--", "echo"), 2, "other"),
                                 (("space", "voters", "jobs"), 0, "no voters"), (("space", "voters", "jobs", "nobody"), 3, "nobody"),
                                 (("space", "voters", "jobs", "--force"), 2, "new voters")):
            done = node.cli("kv", *args)
            check((done.returncode, done.stdout) == (code, b"") and text in done.stderr.decode(), f"{done}")
        node.stop()
        check(node.cli("kv", "lock", f"{space}/a", "--", "true").returncode == 4, "the exit code without a node")


def the_command_keeps_its_arguments_streams_and_exit_code() -> None:
    with voting_members(1) as (node,):
        done = node.cli("kv", "lock", "jobs/a b/ü?", "--", "sh", "-c", 'cat; echo "$@" $UV_THREADPOOL_SIZE; exit 7', "-", "--help", "--", stdin=b"in ")
        check((done.returncode, done.stdout, done.stderr) == (7, b"in --help --\n", b""), f"{done}")
        for command, code in ((["sh", "-c", "kill -TERM $$"], 143), (["no-such-program"], 127), ([node.dir], 126)):
            check(node.cli("kv", "lock", "jobs/a", "--", *command).returncode == code and is_free(node), f"{command}")
        check(node.cli("--timeout", "0", "kv", "lock", "jobs/a", "--", "echo").stdout == b"\n", "one try has not got a free lock")


def the_lock_lasts_until_the_last_process_of_the_job_has_ended() -> None:
    work = "sh -c 'echo $PPID $$; read word <&3; echo $word'"
    with voting_members(1) as (node,):
        for start in f": > >({work})", f"{work} | cat &", f"timeout 1h {work} &":
            with running(node, f"exec 3<&0; echo $$; {start}\nexit 7", shell="bash") as (client, command):
                client.stdout.readline()
                wait_for("the end of the command", lambda: not is_running(command))
                code = node.cli("kv", "lock", "jobs/a", "--timeout", "0", "--", "true").returncode
                check(code == 5 and client.poll() is None, f"the lock has ended before {start}: exit code {code}")
                result = client.communicate("flushed\n", WAIT), client.returncode
                check(result == (("flushed\n", ""), 7) and is_free(node), f"{start}: {result}")


@contextlib.contextmanager
def surviving(pid: str) -> Iterator[None]:
    try:
        yield
        check(is_running(pid), "a daemon was ended with the job")
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGKILL)


def a_daemon_and_an_inherited_child_do_not_keep_the_lock() -> None:
    with voting_members(1) as (node,):
        for script in DAEMON, "(sleep 0.3; exec setsid sh -c 'echo $$; exec sleep 60') &":
            with running(node, script) as (client, daemon), surviving(daemon):
                check(client.wait(WAIT) == 0 and is_free(node), f"the daemon of {script} keeps the lock")
        # This cat is a child of `kv lock`, and ends only after `kv lock`.
        done = subprocess.run(["bash", "-c", 'exec "$@" > >(cat)', "-", PROGRAM, "--data-dir", node.dir, "kv", "lock", "jobs/a", "--", "echo"],
                              capture_output=True, timeout=WAIT)
        check((done.returncode, done.stdout) == (0, b"\n"), f"{done}")


@extended
def a_forwarded_signal_ends_the_whole_job_under_the_lock() -> None:
    slow = "sh -c 'trap \"trap \\\"\\\" TERM; echo stopping; read word <&3; exit\" TERM; echo; for i in $(seq 200); do sleep 0.1; done'"
    with voting_members(1) as (node,):
        for script in f"timeout 1h {slow}; echo continued", f"{slow}; echo continued":
            with running(node, f"exec 3<&0; {script}") as (client, _):
                client.terminate()
                check(client.stdout.readline() == "stopping\n" and not is_free(node), f"the lock has ended before {script}")
                check((client.communicate("\n", WAIT)[0], client.returncode) == ("", 143) and is_free(node), f"exit code {client.returncode}")
        with running(node, "sleep 60 & echo $$ $!") as (client, pids):
            command, leftover = pids.split()
            wait_for("the end of the command", lambda: not pathlib.Path("/proc", command).exists())
            client.terminate()
            check(client.wait(WAIT) == 143 and not is_running(leftover), "an interrupted job counts as a success")
        # A supervisor puts its children into other groups so that it alone decides which signals they receive.
        with running(node, "trap 'echo reloaded' HUP; timeout 1h sh -c 'echo $$; exec sleep 60' & read a || read b; kill $!") as (client, child):
            client.send_signal(signal.SIGHUP)
            check(client.stdout.readline() == "reloaded\n" and not is_free(node) and is_running(child), "the signal has bypassed the command")
            client.communicate("\n", WAIT)


def check_end_of_scattered_job(end: Callable[[Node, subprocess.Popen[str]], object], code: int, is_detached: bool) -> None:
    script = f"{DAEMON} | cat; ({SCATTERED}) {'&' if is_detached else ''}"
    with voting_members(1) as (node,), running(node, script) as (client, daemon), surviving(daemon):
        processes = [client.stdout.readline() for _ in range(3)]
        end(node, client)
        check(client.wait(WAIT) == code, f"exit code {client.returncode}")
        wait_for("the end of the job", lambda: not any(map(is_running, processes)), 2)


def a_killed_client_takes_its_whole_job_with_it() -> None:
    for is_detached in False, True:
        check_end_of_scattered_job(lambda _, client: client.kill(), -signal.SIGKILL, is_detached)


@extended
def a_lost_lock_ends_the_whole_job() -> None:
    for is_detached in False, True:
        check_end_of_scattered_job(lambda node, _: node.stop(), 6, is_detached)


@extended
def a_killed_guard_ends_the_whole_job() -> None:
    script = f"{DAEMON} | cat; echo $PPID; timeout 1h {DEAF} | cat & (timeout 1h {DEAF} &); {DEAF} & wait"
    with voting_members(1) as (node,), running(node, script) as (client, daemon), surviving(daemon):
        guard, *processes = [client.stdout.readline() for _ in range(4)]
        os.kill(int(guard), signal.SIGKILL)
        check(client.wait(WAIT) == 6, f"exit code {client.returncode}")
        wait_for("the end of the job", lambda: not any(map(is_running, processes)), 2)


def a_closed_job_of_python_is_no_longer_held() -> None:
    async def is_held_after_close(node: Node) -> bool:
        async with ghostnet.aio.Client(node.dir) as client:
            lock = await client.space("jobs").lock("a", once=True)
            lock.close()
            return lock.held

    with voting_members(1) as (node,):
        check(not asyncio.run(is_held_after_close(node)), "a closed lock is held")


def a_started_job_of_once_survives_its_node() -> None:
    with voting_members(1) as (node,), running(node, "echo; read word; echo $word; exit 7", "--once") as (client, _):
        lock = ghostnet.Client(node.dir).space("jobs").lock("b", once=True)
        node.stop()
        lock.wait(LEASE)
        check(lock.held and lock.remaining > LEASE, "Python has given up the job")
        lock.release()
        lock.wait()
        check(not lock.held, "a released lock is held")
        node.start().wait_ready()
        done = node.cli("kv", "lock", "jobs/a", "--once", "--", "echo")
        check((done.returncode, done.stdout) == (0, b""), f"the job has started twice: {done}")
        result = client.communicate("finished\n", WAIT), client.returncode
        check(result == (("finished\n", ""), 7), f"{result}")


@extended
def the_recipes_nested_locks_keep_a_slow_run_from_overlapping_the_next() -> None:
    recipe = (pathlib.Path(__file__).resolve().parents[2] / "docs/recipes/one-machine.md").read_text()
    line = next(line for line in recipe.splitlines() if line.count("kv lock") == 2).partition("* * * ")[2]
    with voting_members(1) as (node,), contextlib.ExitStack() as stack:
        def start(day: str) -> subprocess.Popen[str]:
            command = line.replace("ghostnet", f"{PROGRAM} --data-dir {node.dir}").replace("fleet/", "jobs/").replace("\\%F", day)
            return stack.enter_context(subprocess.Popen(command.replace("./report.sh", "sh -c 'echo begun; cat'"), shell=True, text=True,
                                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        monday = start("monday")
        check(monday.stdout.readline() == "begun\n" and start("monday").wait(WAIT) == 0, "the job has not started once")
        tuesday = start("tuesday")
        overlaps = select.select([tuesday.stdout], [], [], 1)[0]
        monday.communicate(timeout=WAIT)
        check(not overlaps and tuesday.communicate(timeout=WAIT)[0] == "begun\n", "the second run has not waited")


def three_members_take_turns_with_rising_fences() -> None:
    with voting_members(3) as nodes, ThreadPoolExecutor(6) as pool:
        log = pathlib.Path(nodes[0].dir, "../turns")
        script = f"echo $GHOSTNET_FENCE >> {log}; sleep 0.02; echo $GHOSTNET_FENCE >> {log}"
        results = list(pool.map(lambda node: node.cli("kv", "lock", "jobs/a", "--", "sh", "-c", script), nodes * 10))
        check(all(done.returncode == 0 for done in results), f"{results}")
        fences = [int(line) for line in log.read_text().split()]
        check(fences == sorted(fences) and len(set(fences)) == 30, f"the holders overlap: {fences}")

        with running(nodes[1], "echo $GHOSTNET_FENCE; read line") as (_, fence):
            check(not is_free(nodes[2]), "two members hold the lock")
            line = f"lock a: held by {nodes[1].id} c1, fence {fence}\n".encode()
            wait_for("the listed lock", lambda: line in nodes[0].cli("kv", "space", "voters", "jobs").stdout)
            members = nodes[0].cli("kv", "space", "members", "jobs")
            check(line in members.stderr and members.stderr.count(b": voting\n") == 3 and members.stdout.count(b"\n") == 2, f"{members}")
            listed = json.loads(nodes[0].cli("kv", "space", "voters", "jobs", "--json").stdout)
            check([lock["fence"] for lock in listed["locks"]] == [int(fence)] and len(listed["voters"]) == 3, f"{listed}")


def a_job_with_once_runs_on_one_member() -> None:
    with voting_members(3) as nodes, ThreadPoolExecutor(3) as pool:
        def run_everywhere(name: str, script: str) -> list[tuple[int, bytes]]:
            results = pool.map(lambda node: node.cli("kv", "lock", name, "--once", "--", "sh", "-c", script), nodes)
            return sorted((done.returncode, done.stdout + done.stderr) for done in results)

        check(run_everywhere("jobs/monday", "echo ran") == [(0, b""), (0, b""), (0, b"ran\n")], "the job did not run once")
        check(run_everywhere("jobs/tuesday", "exit 9") == [(0, b""), (0, b""), (9, b"")], "a failed job was repeated")
        check(nodes[0].cli("kv", "del", "jobs/tuesday", "--wait", "3").returncode == 0, "the job has no key")
        check(run_everywhere("jobs/tuesday", "echo ran") == [(0, b""), (0, b""), (0, b"ran\n")], "the job cannot be repeated")
        nodes[0].cli("kv", "put", "jobs/setting", "blue")
        done = nodes[0].cli("kv", "lock", "jobs/setting", "--once", "--", "echo")
        check((done.returncode, done.stdout) == (6, b""), f"{done}")


def a_command_keeps_the_lock_while_it_shuts_down() -> None:
    with voting_members(1) as (node,), running(node, "trap 'echo stopping' TERM; echo $$; read a || read b; exit 3") as (client, command):
        for pid in {client.pid, *children_of(client.pid)} - {int(command)}:  # A service manager signals every process.
            os.kill(pid, signal.SIGTERM)
        check(client.stdout.readline() == "stopping\n", "the signal was not forwarded")
        check(not is_free(node, LEASE + 2), "the lock was not renewed")
        client.communicate("\n", WAIT)
        check(client.returncode == 3 and is_free(node), f"exit code {client.returncode}")


def a_killed_client_takes_its_command_with_it() -> None:
    with voting_members(1) as (node,), running(node, STUBBORN) as (client, process):
        os.killpg(client.pid, signal.SIGKILL)
        wait_for("the end of the command", lambda: not is_running(process), 2)
        check(is_free(node, 13), "the lock has not lapsed")


def a_stopped_client_loses_its_command_before_the_next_holder_starts() -> None:
    with voting_members(1) as (node,), running(node, STUBBORN) as (client, process):
        client.send_signal(signal.SIGSTOP)
        check(is_free(node, 25) and not is_running(process), "the command has outlived its lock")
        client.send_signal(signal.SIGCONT)
        check_lost(client)


def children_of(pid: int) -> list[int]:
    return [int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def a_kill_by_name_spares_the_guard() -> None:
    def is_matched(pid: int) -> bool:
        texts = pathlib.Path(f"/proc/{pid}/comm").read_bytes() + pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
        return any(word in texts for word in (b"ghostnet", b"kv\0lock", b"sleep"))

    with voting_members(1) as (node,), running(node, STUBBORN) as (client, process):
        matched = [client.pid, *filter(is_matched, children_of(client.pid))]
        for number in signal.SIGSTOP, signal.SIGKILL:  # No process gets the time to react to the death of another.
            for pid in reversed(matched):
                os.kill(pid, number)
        wait_for("the end of the command", lambda: not is_running(process), 2)


@contextlib.contextmanager
def waiting(node: Node, *options: str) -> Iterator[subprocess.Popen[bytes]]:
    """Yields a `kv lock` of jobs/a whose request has had the time to reach the node."""
    with subprocess.Popen([PROGRAM, "--data-dir", node.dir, "kv", "lock", "jobs/a", *options, "--", "echo", "ran"], stdout=subprocess.PIPE,
                          preexec_fn=os.setpgrp) as client:
        try:
            wait_for("the renewer", lambda: children_of(client.pid))
            check(not is_free(node), "nobody holds the lock")
            yield client
        finally:
            client.kill()


def a_suspended_waiter_gives_way_and_asks_again() -> None:
    with voting_members(1) as (node,):
        for number, options, seconds in (signal.SIGSTOP, [], 20), (signal.SIGTSTP, ["--once"], 1):
            with running(node, "echo; read line") as (holder, _), waiting(node, *options) as client:
                os.killpg(client.pid, number)
                os.waitpid(client.pid, os.WUNTRACED)
                holder.communicate("\n", WAIT)
                check(is_free(node, seconds), f"a waiter keeps the lock after {number.name}")
                os.killpg(client.pid, signal.SIGCONT)
                check((client.communicate(timeout=WAIT)[0], client.returncode) == (b"ran\n", 0), f"the command has not run after {number.name}")


def a_command_that_cannot_start_does_not_use_up_the_job() -> None:
    with voting_members(1) as (node,):
        for command, code in ("no-such-program", 127), ("./no-such-program", 127), ("", 127), (node.dir, 126), (f"{node.dir}/api.token", 126):
            done = node.cli("kv", "lock", "jobs/monday", "--once", "--", command)
            check(done.returncode == code and b"cannot start" in done.stderr, f"{done}")
        for name, command in ("monday", "echo"), ("tuesday", "/bin/echo"):
            check(node.cli("kv", "lock", f"jobs/{name}", "--once", "--", command, "ran").stdout == b"ran\n", f"{command} has not run")


def a_hanging_node_loses_its_command_before_the_next_holder_starts() -> None:
    with voting_members(3) as nodes, running(nodes[1], STUBBORN) as (client, process):
        nodes[1].process.send_signal(signal.SIGSTOP)
        check(is_free(nodes[2], 20) and not is_running(process), "the command has outlived its lock")
        check_lost(client)


def a_stopping_or_killed_node_ends_the_command_immediately() -> None:
    for end in Node.stop, Node.kill:
        with voting_members(1) as (node,), running(node, OBEDIENT) as (client, _):
            end(node)
            client.wait(3 * PATIENCE)
            check_lost(client)


class Shell:
    """An interactive bash on a pseudo-terminal, in which `$lock` runs a command under a lock."""

    def __init__(self, node: Node) -> None:
        self.unread = ""
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            lock = f"{os.path.abspath(PROGRAM)} --data-dir {node.dir} kv lock jobs/a --"
            os.execvpe("bash", ["bash", "--norc", "--noediting", "-i"], {**os.environ, "PS1": "prompt>", "lock": lock, "HISTFILE": "", "LC_ALL": "C"})
        self.type("stty -echo\n", "prompt>")
        self.type("", "prompt>")

    def type(self, keys: str, expected: str) -> str:
        """Returns the output that precedes `expected`."""
        os.write(self.fd, keys.encode())
        while expected not in self.unread:
            check(select.select([self.fd], [], [], WAIT)[0], f"after {keys!r}, expected {expected!r}, got {self.unread!r}")
            self.unread += os.read(self.fd, 4096).decode()
        before, _, self.unread = self.unread.partition(expected)
        return before

    def close(self) -> None:
        os.close(self.fd)
        os.waitpid(self.pid, 0)


def the_terminal_works_as_without_a_lock() -> None:
    ask = "sh -c 'echo asking; read word; echo got $word'"
    # A command in a pipeline gets the terminal at its first read. As with `fg`, SIGCONT then discards a simultaneous Ctrl-Z.
    ask_twice = "sh -c 'read first; echo asking; read word; echo got $word'"
    with voting_members(1) as (node,), contextlib.closing(Shell(node)) as shell:
        for line in (f"$lock {ask_twice}", f"$lock {ask_twice} | cat"):
            shell.type(line + "\nfirst\n", "asking")
            shell.type("\x1a", "Stopped")
            shell.type("fg\n", "echo got")  # The shell prints the job that it continues.
            shell.type("blue\n", "got blue")
            shell.type("echo code $?\n", "code 0")
        shell.type("sh -c '$lock true; read word; echo script got $word'\ngreen\n", "script got green")
        shell.type(f"$lock {ask} & wait; jobs\n", "Stopped")
        shell.type("fg\nred\n", "got red")
        for redirection in ("", "< /dev/null"):
            shell.type(f"bash -c 'for n in 1 2; do $lock sh -c \"echo round $n; exec sleep 60\" {redirection}; done'\n", "round 1")
            check("round 2" not in shell.type("\x03", "prompt>"), "Ctrl-C has not ended the loop")
            shell.type("echo code $?\n", "code 130")
            check(is_free(node), "Ctrl-C has not released the lock")
        shell.type(f"$lock {ask}\n", "asking")
        shell.type("\x1a", "Stopped")
        check(is_free(node, 25), "a suspended job keeps the lock")
        shell.type("fg; echo code $?\n", "code 6")


def ctrl_z_suspends_a_pipeline_whose_command_then_needs_the_terminal() -> None:
    script = 'trap "read word; echo got \\$word; exit" TSTP; sleep 60 & echo asking; wait'
    with voting_members(1) as (node,), contextlib.closing(Shell(node)) as shell:
        shell.type(f"$lock sh -c '{script}' | cat\n", "asking")
        shell.type("\x1a", "Stopped")
        shell.type("fg\nblue\n", "got blue")


@extended
def the_terminal_controls_the_rest_of_a_job() -> None:
    with voting_members(1) as (node,), contextlib.closing(Shell(node)) as shell:
        for start in "sleep 60", "timeout 1h sleep 60":
            shell.type(f"$lock sh -c '{start} &'\n", "waiting for the processes")
            shell.type("\x1a", "Stopped")
            shell.type("fg\n", "sleep 60")
            check(not is_free(node), "a suspension has released the lock")
            shell.type("\x03", "prompt>")
            shell.type("echo code $?\n", "code 130")
            check(is_free(node), "Ctrl-C has not released the lock")
        shell.type("$lock sh -c 'timeout 1h sh -c \"echo begun; exec sleep 60\" & exec sleep 60'\n", "begun")
        shell.type("\x03", "prompt>")
        shell.type("$lock sh -c '(sleep 0.3; read word < /dev/tty; echo got $word) &'\n", "waiting for the processes")
        shell.type("blue\n", "got blue")
        shell.type("echo code $?\n", "code 0")


def python_holds_a_lock_over_the_socket_and_over_tcp() -> None:
    with voting_members(1) as (node,), ThreadPoolExecutor(1) as pool:
        token = node.cli("token", "new", "app", "--space", "jobs").stdout.decode()
        local, remote = ghostnet.Client(node.dir, timeout=2).space("jobs"), ghostnet.Client(url=node.api, token=token).space("jobs")
        with remote.lock("a") as first:
            raises(ghostnet.Timeout, lambda: local.lock("a", timeout=0))
            waiter = pool.submit(local.lock, "a")
            first.wait(LEASE + 3)  # This is longer than a grant, than the limit for heartbeats, and than the waiter's timeout.
            check(first.held and 5 < first.remaining <= 9 and not waiter.done(), f"the lock is certain for {first.remaining} s")
        with waiter.result(2 * PATIENCE) as second:
            check(second.fence > first.fence and second.held and not first.held, "the lock was not handed over")
        local.lock("monday", once=True).release()
        raises(ghostnet.Exists, lambda: remote.lock("monday", once=True))
        check([voter.id for voter in local.set_voters(["self"])] == [node.id], "the voters")


def python_notices_a_loss_without_the_node() -> None:
    def exit_under(lock: ghostnet.Lock) -> None:
        with contextlib.suppress(SystemExit), lock:
            sys.exit(0)

    async def lose(node: Node) -> None:
        async with ghostnet.aio.Client(node.dir) as client, await client.space("jobs").lock("b") as lock:
            node.process.send_signal(signal.SIGSTOP)
            began = time.monotonic()
            with contextlib.suppress(ghostnet.LockLost):
                await lock.wait(WAIT)
            check(not lock.held and 5 < time.monotonic() - began < LEASE, "the loss was not reported in time")

    with voting_members(1) as (node,):
        space = ghostnet.Client(node.dir).space("jobs")
        idle, exiting = space.lock("a"), space.lock("d")
        raises(ghostnet.LockLost, lambda: asyncio.run(lose(node)))
        check(not idle.held, "the lock counts as held although the node hangs")
        raises(ghostnet.LockLost, idle.release)
        raises(ghostnet.LockLost, lambda: exit_under(exiting))
        node.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(ZeroDivisionError), space.lock("c") as lock:
            node.stop()
            raises(ghostnet.LockLost, lambda: lock.wait(2 * PATIENCE))
            raise ZeroDivisionError  # The loss must not replace the block's own exception.


if __name__ == "__main__":
    main(mistakes_are_reported_and_start_no_command, the_command_keeps_its_arguments_streams_and_exit_code,
         three_members_take_turns_with_rising_fences, a_job_with_once_runs_on_one_member, a_command_keeps_the_lock_while_it_shuts_down,
         a_killed_client_takes_its_command_with_it, a_stopped_client_loses_its_command_before_the_next_holder_starts,
         a_kill_by_name_spares_the_guard, a_suspended_waiter_gives_way_and_asks_again, a_command_that_cannot_start_does_not_use_up_the_job,
         a_hanging_node_loses_its_command_before_the_next_holder_starts, a_stopping_or_killed_node_ends_the_command_immediately,
         the_terminal_works_as_without_a_lock, ctrl_z_suspends_a_pipeline_whose_command_then_needs_the_terminal,
         the_lock_lasts_until_the_last_process_of_the_job_has_ended, a_daemon_and_an_inherited_child_do_not_keep_the_lock,
         a_forwarded_signal_ends_the_whole_job_under_the_lock, a_killed_client_takes_its_whole_job_with_it, a_lost_lock_ends_the_whole_job,
         a_killed_guard_ends_the_whole_job, a_started_job_of_once_survives_its_node, the_terminal_controls_the_rest_of_a_job,
         the_recipes_nested_locks_keep_a_slow_run_from_overlapping_the_next, a_closed_job_of_python_is_no_longer_held,
         python_holds_a_lock_over_the_socket_and_over_tcp, python_notices_a_loss_without_the_node)
