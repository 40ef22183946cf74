"""Members of earlier releases share a public topic and a space's topic with members of this release.

usage: topics.py OLD_PROGRAM OLDER_PROGRAM; GN_PROGRAM is the new one. Both earlier releases must read batches, as 0.5.0 does.
"""
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
import libswarm  # noqa: E402 - the path comes first
from libswarm import Failure, Swarm, check, main, wait_for  # noqa: E402

OLD, OLDER = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
NEW = os.path.abspath(libswarm.PROGRAM)
TOPICS = {"/v1/topics/news": ["news"], "/v1/spaces/team/topics/news": ["news", "--space", "team"]}
BURST = 2000
SETTLED_S = 6  # A new member uses long batches only after five seconds, and no route reports that state.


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

    def stop(self, crashes=False):
        (self.node.kill if crashes else self.node.stop)()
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
    with team(NEW, OLD, OLDER, OLD) as members:
        exchange_bursts(members, "mixed")
        for member in members[1:]:
            member.stop()
            exchange_bursts([other for other in members if other is not member], f"without{member.node.index}")
            member.start(NEW)
            wait_linked(members)
            time.sleep(SETTLED_S)
            exchange_bursts(members, f"upgraded{member.node.index}")


def burst_before_the_link(publisher, others, returning, program):
    """The returning member joins the topics before the burst, but can link only after the burst."""
    for member in publisher, *others:
        member.node.process.send_signal(signal.SIGSTOP)
    returning.start(program)
    returning.node.process.send_signal(signal.SIGSTOP)
    for member in publisher, *others:
        member.node.process.send_signal(signal.SIGCONT)
    wait_linked([publisher, *others])
    publisher.burst("early")
    for member in others:
        member.expect("early")
    returning.node.process.send_signal(signal.SIGCONT)
    wait_linked([publisher, *others, returning])
    publisher.burst("later")
    returning.expect("later")


def count_after_restart(programs, crashes):
    with team(*programs) as (publisher, forwarder, returning):
        returning.stop(crashes)
        burst_before_the_link(publisher, [forwarder], returning, returning.program)
        with contextlib.suppress(Failure):
            returning.expect("early")
        return [len(numbers) for numbers in returning.numbers("early")]


def a_restarted_older_member_misses_no_more_than_among_its_own_release():
    results = []
    for crashes in False, True:
        before, now = (count_after_restart([program, program, OLD], crashes) for program in (OLD, NEW))
        results.append(f"{'crash' if crashes else 'stop'}: {now} of {BURST}, before {before}")
        check(all(n >= b for n, b in zip(now, before)), results[-1])
    return "; ".join(results)


def an_older_member_that_joins_after_long_batches_receives_the_later_messages():
    with team(NEW, NEW, NEW) as (publisher, forwarder, downgraded):
        downgraded.stop()
        burst_before_the_link(publisher, [forwarder], downgraded, OLD)
        check(forwarder.has_long_frame("early") and not forwarder.has_long_frame("later"), "the format has not followed the members")


if __name__ == "__main__":
    main(all_messages_arrive_in_order_while_members_are_upgraded_one_at_a_time, a_restarted_older_member_misses_no_more_than_among_its_own_release,
         an_older_member_that_joins_after_long_batches_receives_the_later_messages)
