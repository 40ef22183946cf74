#!/usr/bin/env python3
"""web_application.py - runs the recipe for Flask and Django on two hosts, reloads gunicorn, and switches each host off and on."""
import contextlib
import importlib.util
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from libnat import Lab, enter
from libswarm import PATIENCE, PROGRAM, check, main, wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[2]
RECIPE = (SOURCE / "docs/recipes/web-application.md").read_text()
SECTIONS = dict(section.split("\n", 1) for section in RECIPE.split("\n## "))
HOSTS = {"web1": "pub1", "web2": "pub2"}
FLASK_BIN = SOURCE / "build/tools/frameworks/bin"  # Debian 12's Flask-Session is too old.


class Machine:
    def __init__(self, lab, folder, name, python_bin):
        self.lab, self.name, self.home = lab, name, folder / name
        self.addresses = {f"{other}.example.org": lab.address(host) for other, host in HOSTS.items()}
        self.env = {"HOME": str(self.home), "PATH": f"{folder}/bin:{python_bin}:{os.environ['PATH']}",
                    "PYTHONPATH": str(SOURCE / "bindings/python")}
        self.server = self.start_command = None
        self.home.mkdir()

    def append_code(self, path, section):
        with open(self.home / path, "a") as file:
            file.write(self.with_addresses(re.search(r"^```python\n(.*?)^```", SECTIONS[section], re.S | re.M)[1]))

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

    def admin(self, user, path="", form=""):
        """Requests a page of Django's admin, and returns the status. The user's browser keeps its cookies."""
        jar = self.home.parent / user
        form = form and f"-d '{form}&csrfmiddlewaretoken=%s'" % re.search(r"csrftoken\t(\S+)", jar.read_text())[1]
        return int(self.run(f"curl -sS -m 50 -b {jar} -c {jar} -o page -w '%{{http_code}}' {form} http://127.0.0.1:8000/admin/{path}"))

    def log_in_to_admin(self, user):
        statuses = [self.admin(user, "login/"), self.admin(user, "login/", "username=admin&password=secret&next=/admin/"), self.admin(user)]
        check(statuses == [200, 302, 200], f"the login of {user} on {self.name} has received {statuses}")

    def mark(self):
        return json.loads(self.run("ghostnet kv space list --json --data-dir data"))["mark"]


@contextlib.contextmanager
def two_machines(python_bin):
    with Lab("portres", pubs=2) as lab, tempfile.TemporaryDirectory(prefix="gn-") as name:
        (folder := pathlib.Path(name)).joinpath("bin").mkdir()
        (folder / "bin/ghostnet").symlink_to(os.path.abspath(PROGRAM))
        machines = {name: Machine(lab, folder, name, python_bin) for name in HOSTS}
        try:
            yield machines
        finally:
            for machine in machines.values():
                if machine.server:
                    machine.switch_off()


def has_ended(pid):
    """A zombie's other threads can still hold its sockets."""
    try:
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
        return "\nState:\tZ" in status and "\nThreads:\t1\n" in status
    except (FileNotFoundError, ProcessLookupError):
        return True


def reload(machine, command, is_serving):
    node, workers, began = machine.node_pid(), machine.workers(), time.monotonic()
    machine.run(command)
    wait_for("new workers", lambda: check(is_serving(), "a request during the reload has failed") or
             (len(machine.workers()) == 2 and not machine.workers() & workers), 60)
    check(is_serving(), "the response of a new worker")
    # The node waits three seconds for a new user, and workers can start more slowly on a loaded machine.
    check(machine.node_pid() == node or time.monotonic() - began >= 3, "the reload has restarted the node")


def follow_recipe(machines, sections, is_serving=None):
    web1, web2 = machines.values()
    lines = "".join(re.findall(r"^```console\n(.*?)^```", "".join(SECTIONS[name] for name in sections), re.S | re.M)).splitlines()
    for line, following in zip(lines, [*lines[1:], "$ "]):
        name, prompt, command = line.partition("$ ")
        if command.endswith("&"):
            if machines[name] is web2:
                shutil.copytree(web1.home / "keys", web2.home / "keys", ignore=shutil.ignore_patterns("owner.ticket", "read.ticket"))
            machines[name].start_command = command.removesuffix("&")
            machines[name].switch_on()
        elif "$ " not in following:  # The other machine may receive the write a moment later.
            wait_for(f"the output {following}", lambda: machines[name].run(command) == following)
        elif "-HUP" in command:
            reload(web1, command, is_serving)
        elif prompt:
            machines[name].run(command)


def the_flask_recipe_survives_a_reload_and_the_loss_of_each_machine():
    if not (FLASK_BIN / "gunicorn").exists():
        return "SKIPPED: build/tools/frameworks is missing (./dev test --all installs it with micromamba)"
    with two_machines(FLASK_BIN) as machines:
        web1, web2 = machines.values()
        for machine in web1, web2:
            machine.append_code("app.py", "Flask")
        follow_recipe(machines, ["Create the keys", "Flask", "Deploy new code"], lambda: web1.visit("nobody") == '"Welcome, guest"')
        report = web1.visit("nobody", "report")
        wait_for("equal replicas", lambda: web1.mark() == web2.mark())
        check(web2.visit("nobody", "report") == report, "the other machine has not used the cached page")
        for off, on in (web1, web2), (web2, web1):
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
    return None


def djangos_users_stay_logged_in_through_a_reload_a_crash_and_the_loss_of_each_machine():
    """web1 has gunicorn's sync workers, and web2 has its gevent workers."""
    def log_in(machine):
        machine.log_in_to_admin(user := f"user{next(numbers)}")
        users.append(user)

    def wait_for_sync():
        wait_for("equal replicas", lambda: web1.mark() == web2.mark(), 60)

    def check_users(*machines):
        statuses = {(machine.name, user): machine.admin(user) for machine in machines for user in users}
        check(set(statuses.values()) == {200}, f"a user was logged out: {statuses}")

    if not shutil.which("gunicorn") or not all(map(importlib.util.find_spec, ("django", "gevent"))):
        return "SKIPPED: gunicorn, python3-django or python3-gevent is missing (./dev test --all installs them)"
    with two_machines(os.path.dirname(sys.executable)) as machines:
        (web1, web2), users, numbers = machines.values(), [], itertools.count()
        web1.run("python3 -m django startproject shop .")
        web1.append_code("shop/settings.py", "Django")
        web1.run("python3 manage.py migrate && DJANGO_SUPERUSER_PASSWORD=secret python3 manage.py createsuperuser --noinput --username admin --email a@example.org")
        check(not (web1.home / "data").exists(), "a command that does not use the cache has started a node")
        shutil.copytree(web1.home, web2.home, dirs_exist_ok=True)
        follow_recipe(machines, ["Create the keys", "Django"])
        log_in(web1)
        follow_recipe(machines, ["Deploy new code"], lambda: web1.admin(users[0]) == 200)
        for off, on in (web1, web2), (web2, web1):
            wait_for_sync()
            os.kill(killed := off.node_pid(), signal.SIGKILL)
            wait_for("the node's death", lambda: has_ended(killed))  # A worker can restart the node before any request fails.
            log_in(off)
            check(off.node_pid() != killed, "no worker has restarted the node")
            wait_for_sync()
            check_users(off, on)

            off.switch_off()
            check_users(on)
            log_in(on)
            shutil.copy(on.home.parent / users[0], on.home.parent / "stolen")
            on.admin(users.pop(0), "logout/", "next=/")
            off.switch_on()
            log_in(off)
            wait_for_sync()
            check_users(off, on)
            check(off.admin("stolen") == 302, "the returned machine has missed a logout")
    return None


if __name__ == "__main__":
    enter()
    main(the_flask_recipe_survives_a_reload_and_the_loss_of_each_machine,
         djangos_users_stay_logged_in_through_a_reload_a_crash_and_the_loss_of_each_machine)
