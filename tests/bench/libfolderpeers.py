"""libfolderpeers.py - the programs that folders.py compares. Each keeps the directory b equal to the directory a."""
import json
import os
import pathlib
from functools import partial
from itertools import permutations
from typing import Any

from liblines import PROGRAM, Lab, wait_for

SIDES = ("a", "b")
LIMIT_S = 400  # of one wait


class Pair:
    """Two instances of one program. If the laboratory has a single host, both use its loopback interface. If it has more than two
    hosts, each host runs an instance."""
    own_files = ".none"  # the name of the program's directory inside a synced folder

    def __init__(self, lab: Lab, folder: pathlib.Path) -> None:
        self.lab, self.folder = lab, folder
        self.loopback = len(lab.lines) == 1
        self.sides = SIDES if self.loopback else tuple(lab.lines)
        self.host = {side: "a" if self.loopback else side for side in self.sides}
        self.ip = {side: "127.0.0.1" if self.loopback else lab.ip[side] for side in self.sides}
        self.root = {side: folder / side for side in self.sides}
        self.sessions: list[int] = []  # the session ids of the two instances
        for root in self.root.values():
            root.mkdir()

    def start(self) -> None:
        """Starts to sync, and returns when both sides are connected, equal and idle."""
        raise NotImplementedError

    def announce_change(self) -> None:
        """Makes a program that does not notice changes promptly look for them now."""

    def bytes_sent(self) -> int:
        """Returns the size of all IP packets in both directions."""
        if not self.loopback:
            return self.lab.sent("a") + self.lab.sent("b")
        devices = pathlib.Path(self.lab.namespace["a"].replace("ns/net", "net/dev")).read_text(encoding="ascii")
        return int(devices.split("lo:")[1].split()[0])

    def _processes(self) -> list[tuple[int, float, str]]:
        """Returns the session, the processor time and the text of /proc/PID/status of each process of the two instances."""
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                fields = (process / "stat").read_bytes().rsplit(b")", 1)[1].split()
                if int(fields[3]) in self.sessions:
                    seconds = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
                    found.append((int(fields[3]), seconds, (process / "status").read_text(encoding="utf-8")))
            except OSError:
                continue  # The process has ended.
        return found

    def cpu_seconds(self) -> float:
        """Returns the processor time of both instances."""
        return sum(seconds for _, seconds, _ in self._processes())

    def memory_mb(self, field: str) -> float:
        """Returns VmRSS or VmHWM of the largest process."""
        return max(int(status.split(f"{field}:")[1].split()[0]) for _, _, status in self._processes()) * 1024 / 1e6

    def compare(self) -> None:
        for side in self.sides[1:]:
            self.lab.run("a", "diff", "-rq", "-x", self.own_files, self.root["a"], self.root[side])


class Ghostnet(Pair):
    own_files = ".ghostnet"
    program = PROGRAM

    def command(self, side: str, *words: object) -> str:
        return self.lab.run(self.host[side], self.program, "--data-dir", self.folder / f"node-{side}", "folder", *words).strip()

    def start(self) -> None:
        bootstrap: list[str] = []
        for port, side in enumerate(self.sides, 4747):
            node = self.lab.start_node(self.host[side], self.folder / f"node-{side}", f"{self.ip[side]}:{port}",
                                       "--no-mdns", "--no-portmap", *bootstrap)
            self.sessions.append(node.process.pid)
            bootstrap = ["--bootstrap", node.address]
        folder = self.command("a", "add", self.root["a"])
        for side in self.sides[1:]:
            self.command(side, "join", self.command("a", "invite", folder, "--write"), self.root[side])
        wait_for(lambda: all(json.loads(self.command(side, "status", folder, "--json"))["state"] == "synced" for side in self.sides),
                 "ghostnet to report synced", LIMIT_S, 0.3)


class Syncthing(Pair):
    """Uses the default settings, except that everything that contacts other hosts is off."""
    own_files = ".stfolder"

    def rest(self, side: str, path: str, *options: str) -> Any:
        url = f"http://127.0.0.1:{8384 + self.sides.index(side)}/rest/{path}"
        return json.loads(self.lab.run(self.host[side], "curl", "-s", "-H", "X-API-Key: key", *options, url, check=False) or "{}")

    def is_settled(self, side: str, other_id: str) -> bool:
        status = self.rest(side, "db/status?folder=data")
        if status.get("state") != "idle" or status["needTotalItems"]:
            return False
        connected = self.rest(side, "system/connections")["connections"][other_id]["connected"]
        return bool(connected and self.rest(side, f"db/completion?folder=data&device={other_id}")["completion"] == 100)

    def start(self) -> None:
        homes, ids = {side: self.folder / f"home-{side}" for side in self.sides}, {}
        for side, home in homes.items():
            self.lab.run(self.host[side], "syncthing", "generate", "--home", home, "--no-default-folder")
            ids[side] = self.lab.run(self.host[side], "syncthing", "--home", home, "--device-id").strip()
        disabled = "globalAnnounceEnabled localAnnounceEnabled relaysEnabled natEnabled crashReportingEnabled setLowPriority".split()
        for i, side in enumerate(self.sides):
            (self.root[side] / self.own_files).mkdir()
            (homes[side] / "config.xml").write_text(
                f'<configuration version="35"><folder id="data" path="{self.root[side]}" type="sendreceive" rescanIntervalS="3600" '
                'fsWatcherEnabled="true" fsWatcherDelayS="10">' + "".join(f'<device id="{ids[peer]}"></device>' for peer in self.sides) + "</folder>"
                + "".join(f'<device id="{ids[peer]}"><address>tcp://{self.ip[peer]}:{22000 + j}</address></device>' for j, peer in enumerate(self.sides))
                + f'<gui enabled="true"><address>127.0.0.1:{8384 + i}</address><apikey>key</apikey></gui><options>'
                + "".join(f"<{option}>false</{option}>" for option in disabled)
                + f"<listenAddress>tcp://{self.ip[side]}:{22000 + i}</listenAddress><urAccepted>-1</urAccepted>"
                "<autoUpgradeIntervalH>0</autoUpgradeIntervalH><reconnectionIntervalS>5</reconnectionIntervalS></options></configuration>")
            self.sessions.append(self.lab.spawn(self.host[side], "syncthing", "serve", "--home", homes[side], "--no-browser", "--no-upgrade",
                                                "--no-restart").pid)
            self.lab.wait_for_port(self.host[side], 22000 + i)
        for side, other in *permutations(self.sides, 2), SIDES:
            wait_for(partial(self.is_settled, side, ids[other]), "Syncthing to settle", LIMIT_S, 0.5)

    def announce_change(self) -> None:
        self.rest("a", "db/scan?folder=data", "-X", "POST")


class Rsync(Pair):
    """Side b runs rsync against a daemon on side a whenever a change is announced."""

    def start(self) -> None:
        config = self.folder / "rsyncd.conf"
        config.write_text(f"use chroot = no\nreverse lookup = no\nuid = 0\ngid = 0\nlog file = /dev/null\n[a]\npath = {self.root['a']}\n")
        self.lab.spawn("a", "rsync", "--daemon", "--no-detach", "--config", config)
        self.lab.wait_for_port("a", 873)

    def announce_change(self) -> None:
        self.lab.run(self.host["b"], "rsync", "-a", "--delete", "--modify-window=-1", f"rsync://{self.ip['a']}/a/", self.root["b"])


SYSTEMS: dict[str, type[Pair]] = {"ghostnet": Ghostnet, "syncthing": Syncthing, "rsync": Rsync}
