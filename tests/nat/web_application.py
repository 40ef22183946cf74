#!/usr/bin/env python3
"""web_application.py - runs the Flask recipe on two hosts, reloads gunicorn, and switches each host off and on."""
import contextlib
import importlib.util
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time

from libnat import Lab, enter
from libswarm import PATIENCE, PROGRAM, check, main, wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[2]
RECIPE = (SOURCE / "docs/recipes/web-application.md").read_text()
HOSTS = {"web1": "pub1", "web2": "pub2"}


class Machine:
    def __init__(self, lab, folder, name):
        self.lab, self.name, self.home = lab, name, folder / name
        self.addresses = {f"{other}.example.org": lab.address(host) for other, host in HOSTS.items()}
        self.env = {"HOME": str(self.home), "PATH": f"{folder}/bin:{os.environ['PATH']}", "PYTHONPATH": str(SOURCE / "bindings/python")}
        self.server = self.start_command = None
        self.home.mkdir()
        (self.home / "app.py").write_text(self.with_addresses(re.search(r"^```python\n(.*?)^```", RECIPE, re.S | re.M)[1]))

    def with_addresses(self, text):
        return re.sub(r"web\d\.example\.org", lambda name: self.addresses[name[0]], text)

    def popen(self, command, **options):
        return self.lab.popen(HOSTS[self.name], "bash", "-c", self.with_addresses(command), cwd=self.home, env=self.env, text=True, **options)

    def run(self, command, must_succeed=True):
        process = self.popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        output, errors = process.communicate(timeout=60 * PATIENCE)
        check(process.returncode == 0 or not must_succeed, f"{self.name}: exit code {process.returncode} of: {command}\n{errors}")
        return output.strip()

    def switch_on(self):
        self.server = self.popen("exec env " + self.start_command, start_new_session=True)
        wait_for(f"the node of {self.name}", lambda: self.run("ghostnet id --data-dir data", False) and len(self.workers()) == 2, 60)

    def switch_off(self):
        """Kills the node before the workers could restart it, or notice anything."""
        with contextlib.suppress(ProcessLookupError, FileNotFoundError):
            os.killpg(self.server.pid, signal.SIGSTOP)
            os.kill(self.node_pid(), signal.SIGKILL)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.server.pid, signal.SIGKILL)
        self.server.wait()
        self.server = None

    def node_pid(self):
        return int((self.home / "data/lock").read_text())

    def workers(self):
        return set(pathlib.Path(f"/proc/{self.server.pid}/task/{self.server.pid}/children").read_text().split())

    def visit(self, user, path="", options=""):
        """Both hosts have the same cookies, as one browser behind a load balancer would."""
        jar = self.home.parent / user
        cookie = re.findall(r"session\t(\S+)", jar.read_text()) if jar.exists() else [""]
        return self.run(f"curl -fsS -H 'Cookie: session={cookie[0]}' {options} http://127.0.0.1:8000/{path}")

    def log_in(self, user):
        self.visit(user, "login", f"-c ../{user} -d user={user}")


def follow_recipe(machines):
    web1, web2 = machines.values()
    lines = "".join(re.findall(r"^```console\n(.*?)^```", RECIPE, re.S | re.M)).splitlines()
    for line, following in zip(lines, [*lines[1:], "$ "]):
        name, prompt, command = line.partition("$ ")
        if command.endswith("&"):
            if machines[name] is web2:
                (web2.home / "keys").mkdir()
                for secret in ("network.key", "write.ticket"):
                    shutil.copy(web1.home / "keys" / secret, web2.home / "keys")
            machines[name].start_command = command.removesuffix("&")
            machines[name].switch_on()
        elif "$ " not in following:  # The other machine may receive the write a moment later.
            wait_for(f"the output {following}", lambda: machines[name].run(command) == following)
        elif "-HUP" in command:
            node, workers, began = web1.node_pid(), web1.workers(), time.monotonic()
            web1.run(command)
            wait_for("new workers", lambda: web1.visit("nobody") and len(web1.workers()) == 2 and not web1.workers() & workers, 60)
            check(web1.visit("nobody") == '"Welcome, guest"', "the response of a new worker")
            # The node waits three seconds for a new user, and workers can start more slowly on a loaded machine.
            check(web1.node_pid() == node or time.monotonic() - began >= 3, "the reload has restarted the node")
        elif prompt:
            machines[name].run(command)


def the_flask_recipe_survives_a_reload_and_the_loss_of_each_machine():
    if not shutil.which("gunicorn") or not importlib.util.find_spec("flask"):
        return "SKIPPED: gunicorn or python3-flask is missing (./dev test --all installs them)"
    with Lab("portres", pubs=2) as lab, tempfile.TemporaryDirectory(prefix="gn-") as name:
        (folder := pathlib.Path(name)).joinpath("bin").mkdir()
        (folder / "bin/ghostnet").symlink_to(os.path.abspath(PROGRAM))
        machines = {name: Machine(lab, folder, name) for name in HOSTS}
        try:
            follow_recipe(machines)
            for off, on in (machines.values(), reversed(machines.values())):
                early, late, greeting = f"early-{off.name}", f"late-{off.name}", f"Hi-{off.name}"
                off.log_in(early)
                wait_for("the replicated session", lambda: early in on.visit(early))
                off.switch_off()
                check(early in on.visit(early), "the session was lost with its machine")
                on.log_in(late)
                on.visit(early, "logout", "-X POST")
                on.run(f"ghostnet kv put shop/settings/greeting {greeting} --data-dir data")
                off.switch_on()
                wait_for("the missed changes", lambda: (off.visit(late), off.visit(early)) == (f'"{greeting}, {late}"', f'"{greeting}, guest"'), 60)
        finally:
            for machine in machines.values():
                if machine.server:
                    machine.switch_off()
    return None


if __name__ == "__main__":
    enter()
    main(the_flask_recipe_survives_a_reload_and_the_loss_of_each_machine)
