"""Members of the last release share a public topic and a space's topic with members of this release.

usage: topics.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from libswarm import Swarm, check, main, wait_for  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
TOPICS = {"/v1/topics/news": ["news"], "/v1/spaces/team/topics/news": ["news", "--space", "team"]}
BURST = 2000
SETTLED_S = 6  # A member of 0.8.0 uses long batches only after five seconds, and no route reports that state.


class Member:
    def __init__(self, swarm, cleanup, program):
        self.cleanup, self.program, self.readers = cleanup, program, []
        libswarm.PROGRAM = program
        self.node = swarm.start(1)[0]
        self.node.options += ["--listen", self.node.listen]

    def output(self, path):
        return pathlib.Path(self.node.dir + path.replace("/", "."))

    def subscribe(self):
        for path, arguments in TOPICS.items():
            with self.output(path).open("w") as output:
                command = [self.program, "--data-dir", self.node.dir, "--json", "subscribe", "-q", *arguments]
                self.readers.append(self.cleanup.enter_context(subprocess.Popen(command, stdout=output, stderr=subprocess.DEVNULL)))
                self.cleanup.callback(self.readers[-1].kill)
        for path in TOPICS:
            wait_for("the member's own message", lambda path=path: self.post(path, b"own") and b"own" in self.output(path).read_bytes(), 60)

    def stop(self):
        self.node.stop()
        for reader in self.readers:
            reader.kill()

    def start(self, program):
        self.program = libswarm.PROGRAM = program
        self.node.start().wait_ready()
        self.subscribe()

    def post(self, path, body):
        status, _, response = self.node.ask("POST", path, body, {"Content-Type": "application/octet-stream"})
        check(status == 200, f"{status} {response!r}")
        return True

    def burst(self, label):
        for path in TOPICS:
            for first in range(0, BURST, 200):
                self.post(path + "/lines", b"".join((b"%s %d " % (label.encode(), n)).ljust(256, b"x") + b"\n" for n in range(first, first + 200)))

    def messages(self, path, label):
        lines = self.output(path).read_text().split("\n")[:-1]
        return [json.loads(line) for line in lines if f'"text":"{label} ' in line]

    def numbers(self, label):
        return [[int(m["text"].split()[1]) for m in self.messages(path, label)] for path in TOPICS]

    def expect(self, label):
        wait_for(f"burst {label} on node {self.node.index}", lambda: all(BURST - 1 in numbers for numbers in self.numbers(label)), 60)
        check(self.numbers(label) == [list(range(BURST))] * 2, f"node {self.node.index} has gaps or a wrong order in burst {label}")
        check("topics.malformed" not in self.node.tail(), self.node.tail())

    def has_long_frame(self, label):
        """The ids of a frame's messages differ only at their start."""
        ids = [m["id"][4:] for m in self.messages("/v1/topics/news", label)]
        return max(map(ids.count, set(ids))) * 256 > 16384


@contextlib.contextmanager
def team(*programs):
    with Swarm() as swarm, contextlib.ExitStack() as cleanup:
        members = [Member(swarm, cleanup, program) for program in programs]
        members[0].node.json("POST", "/v1/spaces", {"name": "team", "sealed": True})
        ticket = members[0].node.json("POST", "/v1/spaces/team/tickets", {"right": "write"})["ticket"]
        for member in members[1:]:
            member.node.json("POST", "/v1/spaces", {"ticket": ticket})
        for member in members:
            member.subscribe()
        wait_linked(members)
        time.sleep(SETTLED_S)
        yield members


def wait_linked(members):
    probe = os.urandom(8).hex().encode()
    for path in TOPICS:
        for sender in members:
            text = probe + sender.node.id.encode()
            wait_for("a message to reach all members", lambda path=path, sender=sender, text=text: sender.post(path, text) and all(
                text in member.output(path).read_bytes() for member in members), 90)


def exchange_bursts(members, stage):
    for sender in members:
        sender.burst(f"{stage}-{sender.node.index}")
    for sender in members:
        for member in members:
            member.expect(f"{stage}-{sender.node.index}")


def all_messages_arrive_in_order_while_members_are_upgraded_one_at_a_time():
    with team(NEW, OLD, OLD, OLD) as members:
        exchange_bursts(members, "mixed")
        check(members[0].has_long_frame("mixed-1"), "the old member has stopped batching beside a new member")
        for member in members[1:]:
            member.stop()
            exchange_bursts([other for other in members if other is not member], f"without{member.node.index}")
            member.start(NEW)
            wait_linked(members)
            time.sleep(SETTLED_S)
            exchange_bursts(members, f"upgraded{member.node.index}")


if __name__ == "__main__":
    main(all_messages_arrive_in_order_while_members_are_upgraded_one_at_a_time)
