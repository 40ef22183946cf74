"""Members of the last release share a public topic and a space's topic with members of this release.

usage: topics.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from libswarm import Swarm, check, main, wait_for  # noqa: E402
from providers import ghostnet  # noqa: E402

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


class Stream(threading.Thread):
    """Publishes ten numbered messages a second in both topics, and checks that the held keys exist on the running members."""

    def __init__(self, members):
        super().__init__(daemon=True)
        self.publisher, self.running, self.held = members[-1], list(members), set()
        self.lock, self.has_ended, self.sent, self.failure = threading.Lock(), threading.Event(), 0, None

    def run(self):
        try:
            while not self.has_ended.wait(0.1):
                with self.lock:
                    for path in TOPICS:
                        self.publisher.post(path, b"stream %d" % self.sent)
                    self.sent += 1
                    member = self.running[self.sent % len(self.running)]
                    check(self.held <= keys_of(member), f"node {member.node.index} lacks a held key")
        except Exception as error:
            self.failure = error

    def expect(self, member, first):
        """The member must receive every message from `first` on, and no message twice."""
        expected = set(range(first, self.sent))
        wait_for(f"the stream on node {member.node.index}", lambda: all(expected <= set(numbers) for numbers in member.numbers("stream")), 30)
        check(all(len(set(numbers)) == len(numbers) for numbers in member.numbers("stream")), f"node {member.node.index} has a duplicate")
        check(self.failure is None, self.failure)


def keys_of(member):
    return {info.key for info in ghostnet.Client(member.node.dir).space("team").keys()}


def a_rolling_upgrade_of_twelve_members_loses_no_message_and_no_held_key():
    with team(*[OLD] * 12) as members, contextlib.ExitStack() as cleanup:
        stream, first_expected = Stream(members), dict.fromkeys(members, 0)

        def hold(member, key):
            held = cleanup.enter_context(ghostnet.Client(member.node.dir).space("team").hold(key, "here", ttl=10))
            wait_for("the held key", lambda: all(key in keys_of(other) for other in members), 30)
            with stream.lock:
                stream.held.add(key)
            return held

        old_hold = hold(members[-1], "old")
        stream.start()
        cleanup.callback(stream.has_ended.set)
        for member in members:
            if member is members[-1]:
                with stream.lock:
                    stream.publisher = members[0]
                    stream.held.remove("old")
                old_hold.close()
            with stream.lock:
                stream.running.remove(member)
            stream.expect(member, 0)
            member.stop()
            member.start(NEW)
            wait_for("the stream", lambda member=member: all(member.numbers("stream")) and stream.held <= keys_of(member), 60)
            with stream.lock:
                stream.running.append(member)
                first_expected[member] = stream.sent
            if member is members[0]:
                hold(member, "new")
            time.sleep(2)
        stream.has_ended.set()
        stream.join()
        for member in members:
            stream.expect(member, first_expected[member])


if __name__ == "__main__":
    main(all_messages_arrive_in_order_while_members_are_upgraded_one_at_a_time,
         a_rolling_upgrade_of_twelve_members_loses_no_message_and_no_held_key)
