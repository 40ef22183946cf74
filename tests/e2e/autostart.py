"""The unit of `ghostnet autostart` survives an upgrade. Scripts stand in for systemd, which tests/cluster/autostart-systemd.sh uses."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

from libswarm import PATIENCE, PROGRAM, Swarm, check, main

LAUNCHER = pathlib.Path(__file__).resolve().parents[2] / "bindings/python/_ghostnet_command.py"
SYSTEMCTL = """case "$*" in *show*) cat ~/state;; *enable*) printf 'UnitFileState=enabled\\nActiveState=active\\n' >~/state;; esac; true"""


class Home:
    def __init__(self, swarm):
        self.path = pathlib.Path(swarm.dir).resolve()
        self.command = self.path / "bin/ghostnet"
        self.script("bin/systemctl", "#!/bin/sh\n" + SYSTEMCTL)
        self.script("bin/loginctl", "#!/bin/sh\necho Linger=yes")

    def script(self, name, text):
        (file := self.path / name).parent.mkdir(exist_ok=True)
        file.write_text(text + "\n")
        file.chmod(0o755)

    def autostart(self, *words, program="ghostnet"):
        done = subprocess.run([program, "autostart", *words], env={"HOME": str(self.path), "PATH": f"/nonexistent::{self.path}/bin:/usr/bin:/bin"},
                              cwd=self.path, capture_output=True, text=True, timeout=60 * PATIENCE)
        check(done.returncode == 0, done.stderr)
        return done.stdout + done.stderr

    def program_of_unit(self):
        return pathlib.Path(re.search('^ExecStart="(.*?)"', (self.path / ".config/systemd/user/ghostnet.service").read_text(), re.M)[1])


def the_unit_keeps_the_link_and_the_status_reports_a_missing_program():
    with Swarm() as swarm:
        home = Home(swarm)
        home.command.symlink_to(os.path.abspath(PROGRAM))
        for program in ("ghostnet", "./bin/ghostnet", home.command):
            check("missing" not in home.autostart("on", program=program), "the program is reported as missing")
            check(home.program_of_unit() == home.command, f"{program} was stored as {home.program_of_unit()}")
        check(json.loads(home.autostart("status", "--json"))["program_missing"] is False, "the status of an intact program")
        moved = home.command.rename(home.path / "moved")
        status = home.autostart("status", program=moved)
        check("its program is missing" in status and str(home.command) in status, status)
        check('"program_missing":true' in home.autostart("status", "--json", program=moved), "the JSON status")
        check("missing" not in home.autostart("on", program=moved) and home.program_of_unit() == moved, "the repair")


def the_unit_runs_the_launcher_of_a_wheel():
    with Swarm() as swarm:
        home = Home(swarm)
        (site := home.path / "python3.11").joinpath("ghostnet/bin").mkdir(parents=True)
        (site / "ghostnet/bin/ghostnet").symlink_to(os.path.abspath(PROGRAM))
        shutil.copy(LAUNCHER, site)
        home.script("bin/ghostnet", f"#!{sys.executable}\nimport sys\nsys.path.insert(0, '{site}')\nfrom _ghostnet_command import main\nmain()")
        home.autostart("on")
        check(home.program_of_unit() == home.command, f"the unit runs {home.program_of_unit()}")
        shutil.rmtree(site)
        check("its program is missing" in home.autostart("status", program=os.path.abspath(PROGRAM)), "a launcher without its package")


if __name__ == "__main__":
    main(the_unit_keeps_the_link_and_the_status_reports_a_missing_program, the_unit_runs_the_launcher_of_a_wheel)
