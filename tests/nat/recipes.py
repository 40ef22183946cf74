#!/usr/bin/env python3
"""recipes.py - runs the `HOST$ COMMAND` lines of the README, the recipes and the guides on hosts behind real routers.

The line after a command is its output. A code, or a line that ends with "...", stands for the first line of the real output, and later
commands may quote it. A command that prints a code keeps running until the next command has ended."""
import contextlib
import filecmp
import getpass
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

from libnat import Lab, enter
from libmainline import why_no_mainline
from libmeeting import Homes
from libssh import start_sshd
from libswarm import PATIENCE, PROGRAM, check, main, wait_for

SOURCE = pathlib.Path(os.environ.get("GN_SOURCE_DIR", "."))
HOSTS = {"server": "pub1", "alice": "a", "bob": "b"}
TUTORIAL = "docs/guides/two-machines.md"
CODE = re.compile(r"\d{4}(-[a-z]+)+")


def blocks_of(page):
    return re.findall(r"^ *```console\n(.*?)^ *```", (SOURCE / page).read_text(), re.S | re.M)


class Machines:
    """Gives each prompt of `hosts` a home in `folder`. With `dht`, their config.ini names the laboratory's Mainline DHT."""

    def __init__(self, lab, folder, hosts, dht=None):
        self.lab, self.folder, self.hosts, self.processes = lab, folder, hosts, []
        self.values = {} if lab.env["NATLAB_PUBS"] == "0" else {"server.example.org": lab.address("pub1")}
        for name in hosts:
            (folder / name).mkdir()
            if dht:
                data = folder / name / ".local/share/ghostnet"
                data.mkdir(parents=True, mode=0o700)
                (data / "config.ini").write_text("[node]\n" + "".join(f"mainline-bootstrap = {address}\n" for address in dht.bootstrap))

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def provide_program(self, path=".local/bin/ghostnet"):
        for name in self.hosts:
            (self.folder / name / path).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name / path).symlink_to(os.path.abspath(PROGRAM))

    def start(self, host, command):
        for placeholder, value in self.values.items():
            command = command.replace(placeholder, value)
        home = self.folder / host
        if "team.key" in command and host != "server":
            shutil.copy(self.folder / "server/team.key", home)
        self.processes.append(self.lab.popen(self.hosts[host], "bash", "-c", "exec " + command, cwd=home, text=True, stdout=subprocess.PIPE,
                                             stdin=subprocess.DEVNULL, env={"HOME": str(home), "PATH": f"{home}/.local/bin:{os.environ['PATH']}"}))
        return self.processes[-1]

    @staticmethod
    def finish(process):
        output = process.communicate(timeout=60 * PATIENCE)[0]
        check(process.returncode == 0, f"exit code {process.returncode} of: {process.args[-1]}\n{output}")
        return output

    def start_in_background(self, host, command):
        process = self.start(host, command)
        if command.startswith("ghostnet expose "):
            wait_for("the service", lambda: command.split()[2] in self.finish(self.start(host, "ghostnet streams --json")))
        else:
            check(process.stdout.readline().startswith("ready "), f"the node did not start: {command}")

    def type(self, text):
        """Runs the commands of `text`, and returns the output of the last one."""
        output, waiting = "", None
        for host, command, shown in re.findall(r"^ *(\w+)\$ +(.*)(?:\n *(?! *\w+\$ )(.*))?", text, re.M):
            if command.endswith("&"):
                self.start_in_background(host, command.removesuffix("&"))
            elif CODE.fullmatch(shown):
                waiting = self.start(host, command)
                self.values[shown] = waiting.stdout.readline().strip()
            else:
                output = self.finish(self.start(host, command))
                if shown.endswith("..."):
                    self.values[shown] = output.splitlines()[0]
                elif shown:
                    check(output.strip() == shown, f"{command}: expected {shown!r}, got {output!r}")
                if waiting:
                    self.finish(waiting)
                    waiting = None
        return output


def run_page(page, lab, folder, dht=None):
    """Returns the output of the page's last command. Blocks that need Mainline run only with `dht`, the laboratory's DHT."""
    blocks = [block for block in blocks_of(page) if dht or ("--internet" not in block and "--mainline" not in block)]
    with contextlib.closing(Machines(lab, folder, HOSTS, dht)) as machines:
        machines.provide_program()
        (folder / "alice/Photos").mkdir()
        (folder / "alice/Photos/beach.jpg").write_bytes(os.urandom(300_000))
        return machines.type("".join(blocks))


def check_that_bob_receives_the_photos(page, lab):
    with tempfile.TemporaryDirectory(prefix="gn-") as name:
        folder = pathlib.Path(name)
        run_page(page, lab, folder)
        check(filecmp.cmp(folder / "alice/Photos/beach.jpg", folder / "bob/Photos/beach.jpg", shallow=False), "the copy differs")


def the_readme_shares_a_folder_on_one_lan():
    with Lab("portres/same", pubs=0) as lab:
        check_that_bob_receives_the_photos("README.md", lab)


def the_readme_starts_with_a_transfer_between_two_homes():
    """The machines' config.ini names the laboratory's DHT. Bob confirms the transfer on a terminal."""
    if why_no_mainline():
        return f"SKIPPED: {why_no_mainline()}"
    send, example, receive = [line for line in blocks_of("README.md")[0].splitlines() if line]
    with Homes("portres/portres", nodes=16) as homes:
        alice, bob = homes.machine("a"), homes.machine("b")
        (alice.home / "Photos").mkdir()
        (alice.home / "Photos/beach.jpg").write_bytes(os.urandom(300_000))
        sender, code = alice.host(*send.removeprefix("alice$ ghostnet ").split())
        check(code.count("-") == example.count("-"), f"the code {code} does not look like {example}")
        keyboard, terminal = os.openpty()
        with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as stdin:
            receiver = bob.start(*receive.removeprefix("bob$ ghostnet ").replace(example, code).split(), stdin=stdin)
            keys.write(b"y\n")
            bob.ends(receiver, text="Mainline")
        alice.ends(sender)
        check(filecmp.cmp(alice.home / "Photos/beach.jpg", bob.home / "Photos/beach.jpg", shallow=False), "the copy differs")
    return None


def a_folder_is_synced_between_two_homes_without_a_server():
    if why_no_mainline():
        return f"SKIPPED: {why_no_mainline()}"
    with Homes("portres/portres", nodes=16) as homes, tempfile.TemporaryDirectory(prefix="gn-") as name:
        folder = pathlib.Path(name)
        output = run_page("docs/recipes/sync-a-folder.md", homes.lab, folder, homes.dht)
        check(filecmp.cmp(folder / "alice/Photos/beach.jpg", folder / "bob/Photos/beach.jpg", shallow=False), "the copy differs")
        check(output == "Nice beach!\n", f"Alice did not get Bob's comment: {output!r}")
    return None


def a_public_node_connects_two_homes_that_have_no_direct_path():
    with Lab("symmetric/cgnat", pubs=1) as lab, tempfile.TemporaryDirectory(prefix="gn-") as name:
        output = run_page("docs/recipes/public-node.md", lab, pathlib.Path(name))
        check("relay" in output, f"the connection does not use the relay:\n{output}")


def follow_the_tutorial(text, lab, dht=None):
    with tempfile.TemporaryDirectory(prefix="gn-") as name, \
            contextlib.closing(Machines(lab, pathlib.Path(name), {"desk": "a", "laptop": "b"}, dht)) as machines:
        machines.provide_program("ghostnet-1.2.3-linux-amd64")
        last_step = text.index("desk$   ghostnet doctor")
        machines.type(text[:last_step])
        # The laptop's routing table can need a second to notice the desk's restart, which is less time than a user needs for a step.
        wait_for("the desk's return", lambda: not json.loads(machines.type("laptop$ ghostnet status --json"))["health"]["isolated"])
        report = machines.type(text[last_step:])
        check(re.search(r"^ok +folders +1 .*\nok +spaces +1 ", report, re.M), f"doctor does not describe the result:\n{report}")
        keys = [(machines.folder / home / "network.key").read_bytes().strip() for home in ("desk", "laptop/.local/share/ghostnet")]
        check(keys[0] == keys[1], "the laptop lacks the network key")


def the_tutorial_works_in_one_lan():
    with Lab("portres/same", pubs=0) as lab:
        follow_the_tutorial("".join(blocks_of(TUTORIAL)), lab)


def the_tutorial_works_in_two_homes():
    """--yes stands for the user's agreement to save `mainline = on`."""
    if why_no_mainline():
        return f"SKIPPED: {why_no_mainline()}"
    text = "".join(blocks_of(TUTORIAL)).replace("pair --name", "pair --internet --name").replace(" pair ", " pair --yes ")
    with Homes("portres/portres", nodes=16) as homes:
        follow_the_tutorial(text, homes.lab, homes.dht)
    return None


def the_guide_to_streams_logs_in_with_ssh():
    """ssh ignores $HOME, so a script gives it the configuration."""
    if not shutil.which("ssh") or not shutil.which("sshd") or os.environ.get("GN_NAT_WRAPPED"):
        return "SKIPPED: the test needs root, ssh and sshd"
    page = "docs/guides/streams.md"
    with Lab("portres/same", pubs=0) as lab, tempfile.TemporaryDirectory(prefix="gn-") as name, \
            contextlib.closing(Machines(lab, pathlib.Path(name), {"server": "a", "laptop": "b"})) as machines:
        config, wrapper = machines.folder / "ssh.conf", machines.folder / "laptop/.local/bin/ssh"
        machines.provide_program()
        config.write_text(start_sshd(lab, "a", machines.folder))
        wait_for("sshd", lambda: ":22 " in lab.run("exec", "a", "ss", "-ltn"))
        wrapper.write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} -F {config} "$@"\n')
        wrapper.chmod(0o755)
        check(machines.type("".join(blocks_of(page))) == getpass.getuser() + "\n", "the login has printed another user")
        config.write_text(config.read_text() + re.search(r"^    Host server\n.*\n", (SOURCE / page).read_text(), re.M)[0])
        machines.type("laptop$ ssh server echo configured\nconfigured")
    return None


if __name__ == "__main__":
    enter()
    main(the_readme_starts_with_a_transfer_between_two_homes, the_readme_shares_a_folder_on_one_lan,
         a_folder_is_synced_between_two_homes_without_a_server, a_public_node_connects_two_homes_that_have_no_direct_path,
         the_tutorial_works_in_one_lan, the_tutorial_works_in_two_homes, the_guide_to_streams_logs_in_with_ssh)
