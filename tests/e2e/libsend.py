"""libsend.py - a user's machine for the tests of `send`, `receive` and `pair`."""
import os
import pathlib
import subprocess

from libswarm import PATIENCE, PROGRAM, check

WAIT = 60 * PATIENCE


class Machine:
    """A home folder with its own data folder, cache and TMPDIR. `prefix` runs the commands in a network namespace."""

    def __init__(self, swarm, name, settings="[node]\nlisten = 127.0.0.1:0\n", prefix=(), program=PROGRAM):
        self.home = pathlib.Path(swarm.dir, name)
        self.data = self.home / ".local/share/ghostnet"
        self.data.mkdir(parents=True, mode=0o700)
        (self.home / "tmp").mkdir()
        if settings:
            (self.data / "config.ini").write_text(settings)
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")}
        self.env.update(HOME=str(self.home), TMPDIR=str(self.home / "tmp"))
        self.prefix, self.program, self.processes = list(prefix), program, []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()

    def start(self, *args, stdin=subprocess.DEVNULL):
        self.processes.append(subprocess.Popen([*self.prefix, os.path.abspath(self.program), *args], cwd=self.home, env=self.env, text=True,
                                               stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        return self.processes[-1]

    def host(self, *args):
        """Starts `send` or `pair`, and returns the process and its code."""
        process = self.start(*args)
        return process, process.stdout.readline().strip()

    def ends(self, process, code=0, text="", stdin=None):
        """Checks the exit code and the messages of a process, and returns its stdout."""
        out, err = process.communicate(stdin, timeout=WAIT)
        self.processes.remove(process)
        check(process.returncode == code and text in err, f"{process.args[-5:]}: expected {code} and {text!r}, got {process.returncode}: {err}")
        check("\x1b" not in out + err, "a control character reached the terminal")
        return out

    def run(self, *args, code=0, text="", stdin=""):
        return self.ends(self.start(*args, stdin=subprocess.PIPE), code, text, stdin)

    def leftovers(self):
        return [*self.home.glob("tmp/*"), *self.home.glob(".cache/ghostnet/*"), *self.home.rglob("*.ghostnet-part")]


def wrong(code):
    """Returns a code for the same channel with another last word."""
    return code.rpartition("-")[0] + ("-maple" if code.endswith("-otter") else "-otter")
