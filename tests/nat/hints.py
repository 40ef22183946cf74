#!/usr/bin/env python3
"""hints.py - an ordinary user follows the printed hints from `pair` to the replacement of a lost device.

Each device is a network namespace in one LAN, and each command runs on a terminal. The test takes the place of systemd, and starts the
command in the unit that `autostart` has written. tests/cluster/autostart-systemd.sh uses the real systemd."""
import os
import pathlib
import re
import select
import shlex
import shutil
import subprocess
import sys

from libnat import enter
from libswarm import PROGRAM, check, main, wait_for

TOP, UID = pathlib.Path("/run/hints"), 4747
JARGON = re.compile(r"ticket|invit|rekey|\bspaces?\b", re.I)


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


class Terminal:
    """A command whose questions the user answers with yes."""

    def __init__(self, device, line):
        self.keys, self.tty = os.openpty()
        self.line, self.screen = line, ""
        self.process = device.spawn(line, stdin=self.tty, stdout=self.tty, stderr=self.tty)
        print(f"{device.name}$ {line}", flush=True)

    def read(self):
        while select.select([self.keys], [], [], 0)[0]:
            text = os.read(self.keys, 65536).decode(errors="replace")
            print(text, end="", flush=True)
            self.screen += text
            if self.screen.endswith("[y/N] "):
                os.write(self.keys, b"y\n")
        check(not JARGON.search(self.screen), f"{self.line} uses a word that the user should not need")
        return self.screen

    def find(self, pattern):
        wait_for(f"{pattern} from {self.line}", lambda: re.search(pattern, self.read()), 30)
        return re.search(pattern, self.screen)[1]

    def hint(self, start, **values):
        """Returns the suggested command that starts with these words, with its placeholders filled in."""
        return re.sub(r"\b[A-Z]{3,}\b", lambda word: values[word[0]], self.find(f"'((?:ghostnet )?{start}[^']*)'"))

    def ends(self, code=0):
        wait_for(f"the end of {self.line}", lambda: self.read() is not None and self.process.poll() is not None, 90)
        self.read()
        check(self.process.returncode == code, f"{self.line}: expected the exit code {code}, got {self.process.returncode}")
        return self


class Device:
    def __init__(self, name, number):
        self.name, self.home, self.node = name, TOP / name, None
        shell(f"""install -d -o {UID} {self.home}; ip netns add {name}
                  ip link add {name} master lan up type veth peer eth0 netns {name}
                  ip -n {name} address add 192.168.7.{number}/24 dev eth0; ip -n {name} link set eth0 up; ip -n {name} link set lo up
                  ip -n {name} route add default via 192.168.7.254
                  ip netns exec {name} sh -c 'echo 22 >/proc/sys/net/ipv4/ip_unprivileged_port_start'""")

    def spawn(self, line, **streams):
        user = f'hostname {self.name} && exec setpriv --reuid {UID} --regid {UID} --clear-groups "$@"'
        env = {"HOME": str(self.home), "TMPDIR": str(self.home), "PATH": f"{TOP}:/usr/bin:/usr/sbin"}
        return subprocess.Popen(["ip", "netns", "exec", self.name, "unshare", "--uts", "sh", "-c", user, "sh", *shlex.split(line)],
                                cwd=self.home, env=env, **streams)

    def run(self, line, code=0):
        return Terminal(self, line).ends(code)

    def start_service(self):
        unit = (self.home / ".config/systemd/user/ghostnet.service").read_text()
        self.node = self.spawn(re.search("^ExecStart=(.*)", unit, re.M)[1], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        check(self.node.stdout.readline().startswith(b"ready "), f"the node of {self.name} has not started")

    def writes(self, name, *others):
        self.run(f"sh -c 'mkdir -p Notes && echo {name} >Notes/{name}'")
        for other in others:
            wait_for(f"{name} on {other.name}", (other.home / "Notes" / name).exists, 60)


def pair(host, guest):
    hosting = Terminal(host, "ghostnet pair")
    joining = Terminal(guest, hosting.hint("pair --join"))
    os.write(joining.keys, hosting.find(r"(\d{4}(-[a-z]+){3})").encode() + b"\n")
    for device, terminal in ((guest, joining), (host, hosting)):
        check("away from home" in terminal.ends().screen and "192.168." not in terminal.screen, "the advice does not suit a LAN")
        if not device.node:
            device.run(terminal.hint("autostart"))
            device.start_service()
    return host.run("ghostnet help pair")


def share(owner, device, pairing):
    offer = owner.run(pairing.hint("folder offer", DIR="Notes", DEVICE=device.name))
    device.run(device.run(offer.hint("folder accept", DIR="Notes")).hint("folder status"))


def log_in(client, server, pairing):
    for device in (client, server):
        device.run("ssh-keygen -q -t ed25519 -N '' -f key")
    Terminal(server, f"{TOP}/sshd -De -f /dev/null -h {server.home}/key -o AuthorizedKeysFile={client.home}/key.pub "
                     "-o StrictModes=no -o PidFile=none").find("(listening)")
    exposing = Terminal(server, pairing.hint("expose", DEVICE=client.name))
    forwarding = Terminal(client, exposing.hint("forward", PORT="2222", DEVICE=server.name))
    login = client.run(forwarding.hint("ssh -p", USER="user") + " -i key -o StrictHostKeyChecking=no hostname")
    check(login.screen.split()[-1] == server.name, "ssh has reached another machine")


def the_hints_lead_from_pairing_to_the_replacement_of_a_lost_owner():
    if not shutil.which("ssh") or not shutil.which("sshd") or os.environ.get("GN_NAT_WRAPPED"):
        return "SKIPPED: the test needs root, ssh and sshd"
    os.umask(0o022)
    shell(f"""mount -t tmpfs -o mode=755 tmpfs /run; mkdir {TOP}; ip link add lan up type bridge mcast_snooping 0
              install {shlex.quote(PROGRAM)} {TOP}/ghostnet; install {shlex.quote(shutil.which("sshd"))} {TOP}
              ln -s /bin/true {TOP}/systemctl; ln -s /bin/true {TOP}/loginctl
              echo user:x:{UID}:{UID}::{TOP}/laptop:/bin/sh >{TOP}/passwd; mount --bind {TOP}/passwd /etc/passwd""")
    desk, laptop, server, spare = (Device(name, i + 1) for i, name in enumerate(("desk", "laptop", "server", "spare")))
    desk.writes("first")
    pairing = pair(desk, laptop)
    desk.run(pairing.hint("folder add", DIR="Notes"))
    share(desk, laptop, pairing)
    share(desk, server, pair(desk, server))
    log_in(laptop, server, pair(server, laptop))
    laptop.writes("second", desk, server)

    desk.node.kill()
    removal = laptop.run("ghostnet access remove desk", code=6)
    server.run(removal.hint("access remove"), code=6)
    server.run(laptop.run(removal.hint("folder takeover")).hint("folder accept", DIR="Notes"))
    share(laptop, spare, pair(laptop, spare))
    spare.writes("third", laptop, server)
    for device in (laptop, server, spare):
        wait_for(f"all files on {device.name}", lambda: {path.name: path.read_text() for path in device.home.glob("Notes/[!.]*")}
                 == {name: name + "\n" for name in ("first", "second", "third")}, 60)

    check("device spare" in laptop.run("ghostnet devices").screen, "the replacement is not listed")
    server.node.kill()
    for command in ("devices remove spare", "folder status Notes"):
        check("has not learned" in laptop.run("ghostnet " + command).screen, "the offline member is not reported")
    return None


if __name__ == "__main__":
    if os.getpid() != 1 and os.geteuid() == 0 and "--list" not in sys.argv:  # All processes end with the PID namespace.
        os.execvp("unshare", ["unshare", "--net", "--pid", "--kill-child", "--mount-proc", sys.executable, *sys.argv])
    enter()
    main(the_hints_lead_from_pairing_to_the_replacement_of_a_lost_owner)
