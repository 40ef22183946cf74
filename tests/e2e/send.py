#!/usr/bin/env python3
"""send.py - `send`, `receive` and `pair` on loopback, through one bootstrap node."""
import os
import pty
import shutil
import signal
import subprocess
import time

from libsend import WAIT, Machine, wrong
from libswarm import Node, Swarm, check, extended, main, wait_for


def the_right_code_gets_the_files_and_nothing_is_overwritten():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        public = swarm.start(1)[0]
        via = "--via", public.listen
        odd = "a\x1b[2Jb"
        (alice.home / "photos/empty").mkdir(parents=True)
        files = {"photos/large": os.urandom(300000), odd: b"same", "twin": b"same", "nothing": b""}
        for name, content in files.items():
            (alice.home / name).write_bytes(content)
        (alice.home / odd).chmod(0o755)
        alice.run("send", "missing", code=3, text="missing")
        alice.run("send", "twin", "photos/../twin", code=2, text="two items")

        sender, code = alice.host("send", "photos", odd, "twin", "nothing", *via)
        bob.run("receive", code, *via, code=2, text="--yes")
        bob.run("receive", code + "x", "--yes", *via, code=2, text="Did you mean")
        bob.run("receive", wrong(code), "--yes", "-o", "in", *via, code=6, text="wrong code")
        check(not os.listdir(bob.home / "in"), "a wrong code got a file")
        check(len(bob.run("receive", "--yes", "-o", "in", *via, stdin=code + "\n").splitlines()) == 4, "expected four paths")
        alice.ends(sender, text="wrong code (attempt 1 of 8)")
        check(all((bob.home / "in" / name).read_bytes() == content for name, content in files.items()), "a copy differs")
        check([name for name in files if os.access(bob.home / "in" / name, os.X_OK)] == [odd], "wrong executable bits")

        (bob.home / "in/twin").write_text("mine")
        (bob.home / "own/photos").mkdir(parents=True)
        (bob.home / "own/photos/mine").touch()
        sender, code = alice.host("send", "photos", "twin", *via)
        bob.run("receive", code, "--yes", "-o", "in", *via, code=1, text="refusing to overwrite 'twin'")
        bob.run("receive", code, "--yes", "-o", "own", *via, code=1, text="The code stays valid")
        bob.run("receive", code, "--yes", "-o", "-", *via, code=2, text="several items")
        check((bob.home / "in/twin").read_text() == "mine" and os.listdir(bob.home / "own/photos") == ["mine"], "files were changed")
        (bob.home / "in/twin").unlink()
        bob.run("receive", code, "--yes", "-o", "in", *via, text="photos/  (already here)")
        alice.ends(sender, text="the code stays valid")
        check((bob.home / "in/twin").read_text() == "same", "the second attempt did not deliver the file")

        terminal, stdin = pty.openpty()
        os.write(terminal, b"n\n")
        (alice.home / ".profile").write_text("exit")
        sender, code = alice.host("send", ".profile", *via)
        bob.ends(bob.start("receive", code, *via, stdin=stdin), 6, "4 B  _profile\nReceive 4 B")
        alice.ends(sender, 6, "declined")
        os.close(terminal)
        os.close(stdin)
        check(not any(bob.home.glob("?profile")) and not alice.leftovers() + bob.leftovers(), "files were left behind")

        link = public.cli("share", str(alice.home / "twin")).stdout.decode().strip()
        check(public.cli("receive", "--force", link, "-o", str(bob.home / "in/twin")).returncode == 0, "`receive LINK` is not `fetch`")


def a_pasted_code_is_accepted_and_a_changed_file_is_named():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        via = "--via", swarm.start(1)[0].listen
        (alice.home / "notes/.ghostnet/trash").mkdir(parents=True)
        (alice.home / "notes/.ghostnet/trash/old").write_text("deleted")
        (alice.home / "notes/todo").write_text("milk")
        terminal, stdin = pty.openpty()
        sender, code = alice.host("send", "notes", *via)
        os.write(terminal, ("\n" + code.upper().replace("-", "-\n", 1) + "\n\n").encode())
        receiver = bob.start("receive", *via, stdin=stdin)
        check("4 B  notes/" in receiver.stderr.readline(), "the code was rejected, or the trash was offered")
        (alice.home / "notes/todo").write_text("milk and bread")
        os.write(terminal, b"y\n")
        alice.ends(sender, 1, "notes/todo: the file was changed")
        bob.ends(receiver, 1, "the sender has stopped")
        os.close(terminal)
        os.close(stdin)


def eight_wrong_guesses_void_the_code():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        via = "--via", swarm.start(1)[0].listen
        (alice.home / "file").write_text("secret")
        sender, code = alice.host("send", "file", *via)
        for guess in [bob.start("receive", wrong(code), "--yes", *via) for _ in range(8)]:
            bob.ends(guess, 6, "wrong code")
        alice.ends(sender, 6, "void after 8")


def a_new_code_resumes_an_interrupted_transfer():
    slow = "[node]\nlisten = 127.0.0.1:0\n[limits]\nup = 4MB\n"
    with Swarm() as swarm, Machine(swarm, "alice", slow) as alice, Machine(swarm, "bob") as bob:
        via = "--via", swarm.start(1)[0].listen
        content = os.urandom(12 << 20)
        (alice.home / "folder").mkdir()
        (alice.home / "folder/large").write_bytes(content)
        sender, code = alice.host("send", "folder", *via)
        receiver = bob.start("receive", code, "--yes", *via)
        wait_for("some data", lambda: any(sum(map(bool, part.read_bytes()[::65536])) > 16 for part in bob.home.rglob("*.ghostnet-part")))
        sender.send_signal(signal.SIGINT)
        alice.ends(sender, 130)
        bob.ends(receiver, 1, "the sender has cancelled")
        check(not alice.leftovers(), "Ctrl-C left files behind")

        (alice.data / "config.ini").write_text("[node]\nlisten = 127.0.0.1:0\n")
        sender, code = alice.host("send", "folder", *via)
        bob.run("receive", code, "--yes", *via, text="of which only")
        alice.ends(sender)
        check((bob.home / "folder/large").read_bytes() == content and not bob.leftovers(), "the copy differs, or files were left")


@extended
def a_resume_follows_the_senders_changes_and_keeps_the_receivers():
    slow = "[node]\nlisten = 127.0.0.1:0\n[limits]\nup = 1MB\n"
    with Swarm() as swarm, Machine(swarm, "alice", slow) as alice, Machine(swarm, "bob") as bob:
        via = "--via", swarm.start(1)[0].listen
        source, copy = alice.home / "work", bob.home / "work"
        (source / "old").mkdir(parents=True)
        small = ["changed", "edited", "kept", "old/removed"]
        for name in small:
            (source / name).write_text(f"first {name}")
        (source / "zlarge").write_bytes(os.urandom(20 << 20))

        def has_small_files():
            return all((copy / name).exists() for name in small)

        for _ in range(5):  # Files are opened concurrently, so a small file is sometimes queued after the large one.
            sender, code = alice.host("send", "work", *via)
            receiver = bob.start("receive", code, "--yes", *via)
            check("20 MiB" in receiver.stderr.readline(), "the folder was not offered")
            deadline = time.monotonic() + 4
            wait_for("a part file", lambda: list(copy.glob(".zlarge*")) and (has_small_files() or time.monotonic() > deadline), 30)
            receiver.send_signal(signal.SIGINT)
            bob.ends(receiver, 130)
            alice.ends(sender, 1)
            if has_small_files():
                break
        check(has_small_files(), "the small files did not arrive")
        (alice.data / "config.ini").write_text("[node]\nlisten = 127.0.0.1:0\n")

        (alice.home / "other/work").mkdir(parents=True)
        (alice.home / "other/work/changed").write_text("an unrelated folder with the same name")
        sender, code = alice.host("send", "other/work", *via)
        bob.run("receive", code, "--yes", *via, code=1, text="refusing to overwrite 'work'")

        shutil.rmtree(source / "old")
        for name in ("changed", "edited", "added", "zlarge"):
            (source / name).write_text(f"second {name}")
        (copy / "edited").write_text("Bob's version")
        sender, code = alice.host("send", "work", *via)
        bob.run("receive", code, "--yes", *via, code=1, text="refusing to overwrite 'work/edited'")
        (copy / "edited").rename(copy / "mine")
        bob.run("receive", code, "--yes", *via, text="(resuming)")
        alice.ends(sender)
        expected = {path.name: path.read_text() for path in source.iterdir()} | {"mine": "Bob's version"}
        check({path.name: path.is_file() and path.read_text() for path in copy.iterdir()} == expected, f"got {os.listdir(copy)}")
        check(not bob.leftovers(), f"files were left: {bob.leftovers()}")


def an_existing_folder_is_completed_only_if_all_of_its_files_are_in_the_offer():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        via = "--via", swarm.start(1)[0].listen
        for path in (alice.home / "work/sub/old", alice.home / "work/sub/new", bob.home / "outside/old"):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(path.name)
        sub = bob.home / "work/sub"
        sub.parent.mkdir()
        sub.symlink_to("../outside")
        sender, code = alice.host("send", "work", *via)
        bob.run("receive", code, "--yes", *via, code=1, text="refusing to overwrite")
        sub.unlink()
        (bob.home / "outside").rename(sub)
        (sub / "old").write_text("own")
        bob.run("receive", code, "--yes", *via, code=1, text="refusing to overwrite")
        (sub / "old").write_text("old")
        bob.run("receive", code, "--yes", *via, text="adding the missing files")
        alice.ends(sender)
        check({path.name: path.read_text() for path in sub.iterdir()} == {"old": "old", "new": "new"}, os.listdir(sub))


def times_link_names_stdin_and_text_arrive():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        public = swarm.start(1)[0]
        via = "--via", public.listen
        (alice.home / "v2/sub/empty").mkdir(parents=True)
        times = {"v2/sub/a\x01b": 981173106_123456789, "v2/sub/empty": 1500000000_000000000, "report-7.txt": 86400_000000001}
        for name, time_ns in times.items():
            if not name.endswith("empty"):
                (alice.home / name).write_text("same")
            os.utime(alice.home / name, ns=(time_ns, time_ns))
        (alice.home / "current").symlink_to("v2")
        (alice.home / "latest.txt").symlink_to("report-7.txt")
        (alice.data / "config.ini").write_text(f"[node]\nlisten = 127.0.0.1:0\nbootstrap = {public.listen}\n")
        sender, code = alice.host("send", "current/", "latest.txt")
        bob.run("receive", code, "--yes", *via)
        alice.ends(sender, text=f"run 'ghostnet receive --via {public.listen}'")
        arrived = [(bob.home / name).stat().st_mtime_ns for name in ("current/sub/a\x01b", "current/sub/empty", "latest.txt")]
        check(arrived == [(alice.home / name).stat().st_mtime_ns for name in times], f"wrong times: {arrived}")

        data = os.urandom(500_000).hex()
        for output in ("-", "in"):
            sender = alice.start("send", "-", stdin=subprocess.PIPE)
            receiver = bob.start("receive", sender.stdout.readline().strip(), "--yes", "-o", output, *via)
            sender.stdin.write(data)
            sender.stdin.close()
            sender.stdin = None
            out = bob.ends(receiver)
            alice.ends(sender)
            check((out if output == "-" else (bob.home / "in/stdin").read_text()) == data, "the data from stdin differs")
        sender, code = alice.host("send", "latest.txt")
        receiver = bob.start("receive", code, "--yes", "-o", "-", *via)
        receiver.stdout.close()
        check((receiver.wait(WAIT), sender.wait(WAIT)) == (1, 1), "a closed stdout counted as a delivery")

        alice.run("send", "--text", "x" * 20000, code=2, text="16384")
        sender, code = alice.host("send", "--text", "door: 4711\n\u00e9")
        check(bob.run("receive", code, "--yes", *via) == "door: 4711\n\u00e9", "the text differs")
        alice.ends(sender)
        check(not alice.leftovers() + bob.leftovers() and not (bob.home / "text.txt").exists(), "files were left behind")


def pairing_joins_a_private_network_and_keeps_old_settings():
    old = "[node]\nlisten = 127.0.0.1:0\nnetwork = old\nnetwork-key = network.key\n"
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob", old) as bob:
        via = "--via", swarm.start(1)[0].listen
        alice.run("network", "new-key", "team.key")
        bob.run("network", "new-key", str(bob.data / "network.key"))
        old_key = (bob.data / "network.key").read_bytes()
        first, second = Node(swarm, 1, ["--network", "our team", "--network-key", str(alice.home / "team.key")]), Node(swarm, 2)
        first.dir, second.dir = str(alice.data), str(bob.data)
        first.start().wait_ready()

        inviter, code = alice.host("pair", "--name", "desk", *via)
        bob.run("pair", "--join", *via, stdin=code, code=6, text="--replace")
        alice.ends(inviter, 6, "declined")
        check((bob.data / "config.ini").read_text() == old, "the settings were changed without consent")

        second.start().wait_ready()
        (bob.data / "config.ini").write_text(old + "bootstrap =\n  127.0.0.1:9\n", newline="\r\n")
        inviter, code = alice.host("pair", "--name", "desk", *via)
        check(bob.run("pair", code, "--replace", "--name", "laptop", *via) == f"{first.id}  desk\n", "wrong id or name")
        alice.ends(inviter, text="paired with laptop")
        check((bob.data / "network.key").read_bytes() == old_key, "the old key was overwritten")
        check(b"# network = old\r\n" in (bob.data / "config.ini").read_bytes(), "an old setting or its line ending was lost")
        second.wait_ready()
        check(second.cli("ping", "desk").returncode == 0, "the new node is not in the network")
        check([(n["name"], n["id"]) for n in first.json("GET", "/v1/names")["names"]] == [("laptop", second.id)], "wrong names")
        inviter, code = alice.host("pair", "--name", "desk", *via)
        bob.run("receive", code, "--yes", "--network", "ghostnet", "--timeout", "3s", *via, code=5,
                text="still searching for the sender. For a code")
        bob.run("pair", code, "--name", "bob", *via, text="ghostnet folder offer DIR desk")
        alice.ends(inviter, text="suggested the name 'bob', but its name on this node is 'laptop'")
        second.stop()


def folders_keep_times_a_skipped_file_becomes_executable_and_abandoned_copies_are_deleted():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        via = "--via", swarm.start(1)[0].listen
        files, folders = ("tree/a/b/f", "tree/a/g", "tree/ab/h", "script", "tools/run"), ("tree", "tree/a", "tree/a/b", "tree/ab")
        for machine, names in ((alice, files), (bob, files[3:])):
            for name in names:
                (machine.home / name).parent.mkdir(parents=True, exist_ok=True)
                (machine.home / name).write_text(name)
                (machine.home / name).chmod(0o755 if machine is alice else 0o640)
        for number, name in enumerate(folders):
            os.utime(alice.home / name, (number, number))
        running, _ = alice.host("send", "--text", "running", *via)
        wait_for("the copy of the text", lambda: list(alice.home.glob("tmp/*/text.txt")))
        in_use = set(alice.leftovers())
        killed, _ = alice.host("send", "--text", "secret", *via)
        wait_for("the second copy", lambda: len(list(alice.home.glob("tmp/*/text.txt"))) == 2)
        killed.kill()
        killed.wait()
        (alice.home / "tmp/ghostnet-backup").mkdir(mode=0o700)
        sender, code = alice.host("send", "tree", "script", "tools", *via)
        bob.run("receive", code, "--yes", *via)
        alice.ends(sender)
        check([(bob.home / name).stat().st_mtime for name in folders] == [0, 1, 2, 3], "a folder has a wrong time")
        check([(bob.home / name).stat().st_mode & 0o777 for name in files[3:]] == [0o750] * 2, "a skipped file has a wrong mode")
        check(running.poll() is None and set(alice.leftovers()) == in_use | {alice.home / "tmp/ghostnet-backup"}, f"{alice.leftovers()}")


if __name__ == "__main__":
    main(an_existing_folder_is_completed_only_if_all_of_its_files_are_in_the_offer,
         folders_keep_times_a_skipped_file_becomes_executable_and_abandoned_copies_are_deleted,
         the_right_code_gets_the_files_and_nothing_is_overwritten, eight_wrong_guesses_void_the_code,
         a_pasted_code_is_accepted_and_a_changed_file_is_named,
         a_resume_follows_the_senders_changes_and_keeps_the_receivers, times_link_names_stdin_and_text_arrive,
         a_new_code_resumes_an_interrupted_transfer, pairing_joins_a_private_network_and_keeps_old_settings)
