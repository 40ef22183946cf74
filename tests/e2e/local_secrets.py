#!/usr/bin/env python3
"""local_secrets.py - the other users of a machine find no secret in the process list, or in a file that the shell has created."""
import contextlib
import os
import pathlib
import socket
import stat
import subprocess

from libsend import WAIT, Machine
from libswarm import PROGRAM, Swarm, check, extended, main, wait_for

ID = "k56kxuj3" * 6 + "aaaa"


def output_of(node, *args):
    result = node.cli(*args)
    check(result.returncode == 0, f"{args}: {result.stderr}")
    return result.stdout.decode().strip()


def shown_arguments(process):
    return pathlib.Path(f"/proc/{process.pid}/cmdline").read_text().split("\0")[1:-1]


def check_hidden(process, *words):
    """A word is a public string, or a pair of a public prefix and a secret."""
    expected = [word if isinstance(word, str) else word[0] + "x" * len(word[1]) for word in words]

    def is_hidden():
        check(process.poll() is None, f"{words} has ended")
        return shown_arguments(process) == expected
    wait_for(f"the arguments {expected}", is_hidden, 30)


def secret_arguments_leave_the_process_list_and_the_others_stay():
    with Swarm() as swarm, Machine(swarm, "alice") as alice:
        node, = swarm.start(1)
        output_of(node, "kv", "space", "new", "--name", "shop")
        output_of(node, "folder", "add", alice.home / "tmp")
        output_of(node, "config", "set", "expose.service", "wiki 8080 ticket")
        space, folder = output_of(node, "kv", "space", "invite", "shop"), output_of(node, "folder", "invite", alice.home / "tmp")
        service, token = output_of(node, "service", "invite", "wiki"), output_of(node, "token", "new", "t", "--metrics")
        (alice.home / "site").mkdir()
        with socket.socket(socket.AF_UNIX) as silent:  # The commands wait for a response from this socket.
            silent.bind(str(alice.data / "api.sock"))
            silent.listen(64)
            for words in (("fetch", ("", f"ghost:{ID}?name=a"), "-o", "copy"), ("fetch", "--timeout", "9m", ("", ID), "copy"),
                          ("ls", ("", ID)), ("share", "site", ("--since=", ID)),
                          ("forward", "0", ("", service)), ("pipe", ("", service)), ("kv", "space", "join", ("", space)),
                          ("kv", "get", "key", "--space", ("", space)), ("folder", "join", ("", folder), "joined"),
                          ("kv", "put", "key", ("", "a password")), ("publish", "news", ("", "a message")),
                          ("subscribe", ("", token))):
                check_hidden(alice.start(*map("".join, words)), *words)


def a_code_and_a_text_are_hidden_and_still_work():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        via = ("--via", swarm.start(1)[0].address)
        sender, code = alice.host("send", "--text=a password", *via)
        check_hidden(sender, "send", ("--text=", "a password"), *via)
        unanswered = ("1" if code[0] != "1" else "2") + code[1:]
        for words in ([("", unanswered)], [("", part) for part in unanswered.split("-")]):
            check_hidden(bob.start("receive", "--yes", *map("".join, words), *via), "receive", "--yes", *words, *via)
        check(bob.run("receive", "--yes", *code.split("-"), *via).strip() == "a password", "the text has changed")
        alice.ends(sender)


@contextlib.contextmanager
def redirected(path, content=b"", owner=None):
    """Creates a file as a shell does with the usual umask."""
    path.unlink(missing_ok=True)
    path.write_bytes(content)
    path.chmod(0o644)
    if owner:
        os.chown(path, owner, owner)
    with path.open("ab") as file:
        yield file


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


def mode_after(node, *args, stream="stdout", env=None, **file_options):
    """Runs a command with one redirected stream, and returns the mode of the file and the messages."""
    path = pathlib.Path(node.dir + ".out")
    with redirected(path, **file_options) as file:
        result = subprocess.run([PROGRAM, "--data-dir", node.dir, *args], env={**os.environ, **(env or {})}, timeout=WAIT, check=True,
                                **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, stream: file})
    check(path.stat().st_size > len(file_options.get("content", b"")), f"{args} printed nothing")
    return mode_of(path), result.stderr


def a_redirected_secret_is_private_and_other_output_is_not():
    with Swarm() as swarm:
        node, = swarm.start(1)
        root = pathlib.Path(swarm.dir, "files")
        root.mkdir()
        output_of(node, "kv", "space", "new", "--name", "shop")
        output_of(node, "folder", "add", root)
        output_of(node, "config", "set", "expose.service", "wiki 8080 ticket")
        for args in (("kv", "space", "invite", "shop"), ("kv", "space", "invite", "shop", "--once", "--json"), ("folder", "invite", root),
                     ("service", "invite", "wiki"), ("token", "new", "t", "--metrics"), ("network", "new-key", "-"), ("dashboard",)):
            check(mode_after(node, *args)[0] == 0o600, f"other users can read the output of {args}")
        check(mode_after(node, "id")[0] == 0o644, "output without a secret has become private")
        check(mode_after(node, "kv", "space", "invite", "shop", content=b"a log\n")[0] == 0o644, "a log has become private")
        check(mode_after(node, "kv", "space", "leave", "shop", stream="stderr")[0] == 0o600, "other users can read the owner's ticket")

        data, ticket = pathlib.Path(swarm.dir, "data"), pathlib.Path(swarm.dir, "ticket")
        with redirected(data) as out, redirected(ticket) as err, \
                subprocess.Popen([PROGRAM, "--data-dir", node.dir, "pipe", "--listen", "once", "--ticket"], stdin=subprocess.DEVNULL,
                                 stdout=out, stderr=err) as process:
            try:
                wait_for("the ticket", lambda: "ghostservice:" in ticket.read_text(), 30)
            finally:
                process.terminate()
        check((mode_of(ticket), mode_of(data)) == (0o600, 0o644), "expected a private ticket and unchanged data")


@extended
def root_changes_the_file_of_the_caller_of_sudo_but_of_no_other_user():
    if os.geteuid() != 0:
        return "SKIPPED: only root can create the files of other users"
    with Swarm() as swarm:
        node, = swarm.start(1)
        for caller, expected in (("4801", 0o600), ("4802", 0o644)):
            mode, messages = mode_after(node, "network", "new-key", "-", owner=4801, env={"SUDO_UID": caller})
            check(mode == expected and (b"every user" in messages) == (expected == 0o644), f"{caller}: {mode:o} {messages}")
    return None


main(secret_arguments_leave_the_process_list_and_the_others_stay, a_code_and_a_text_are_hidden_and_still_work,
     a_redirected_secret_is_private_and_other_output_is_not, root_changes_the_file_of_the_caller_of_sudo_but_of_no_other_user)
