"""examples/gossip-chat/gossip_chat.c: three people in a room, one of whom leaves."""
import os
import re
import subprocess
import threading

from libswarm import check, main, wait_for

CHAT = os.path.join(os.environ.get("GN_BUILD_DIR", "build/dev"), "gossip-chat")


class Person:
    def __init__(self, name, *address):
        self.name = name
        self.heard, self.notes = [], []
        self.process = subprocess.Popen([CHAT, name, "kitchen", *address], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, bufsize=1,
                                        env=dict(os.environ, LISTEN="127.0.0.1:0"))
        self.threads = [threading.Thread(target=self.read, args=pair)
                        for pair in ((self.process.stdout, self.heard), (self.process.stderr, self.notes))]
        for thread in self.threads:
            thread.start()

    @staticmethod
    def read(stream, lines):
        for line in stream:
            lines.append(line.rstrip("\n"))

    def address(self):
        return next((m.group(1) for m in (re.search(r"kitchen (\S+@[\d.]+:\d+)\)", x) for x in self.notes) if m), None)

    def say(self, text):
        self.process.stdin.write(text + "\n")

    def leave(self):
        self.process.stdin.close()
        code = self.process.wait(10)
        for thread in self.threads:
            thread.join()
        self.process.stdout.close()
        self.process.stderr.close()
        return code


def three_people_talk_and_go_on_when_one_leaves():
    people = [Person("anna")]
    try:
        address = wait_for("an address", people[0].address, 10)
        people += [Person("ben", address), Person("cleo", address)]
        anna, ben, cleo = people
        wait_for("them to meet", lambda: all(any("2 connections" in x for x in p.notes) for p in people), 30)
        anna.say("hello")
        wait_for("hello", lambda: ben.heard == cleo.heard == ["anna: hello"], 10)
        check(anna.leave() == 0, "anna leaves")
        ben.say("still there?")
        cleo.say("yes")
        wait_for("an answer", lambda: ben.heard[1:] == ["cleo: yes"] and cleo.heard[1:] == ["ben: still there?"], 10)
        check(ben.leave() == 0 and cleo.leave() == 0, "all leave")
    finally:
        for p in people:
            if p.process.poll() is None:
                p.process.kill()


main(three_people_talk_and_go_on_when_one_leaves)
