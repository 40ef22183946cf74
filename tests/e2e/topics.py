"""Topics between real processes: publish, subscribe, who comes late, who is killed, what a stranger to the topic may do."""
import json
import os
import shutil
import signal
import subprocess
import threading
import time

from libswarm import PROGRAM, Swarm, check, extended, main, wait_for


class Listener:
    """`ghostnet subscribe TOPIC --json` on a node; what it hears."""

    def __init__(self, node, topic):
        self.heard = []
        self.process = subprocess.Popen([PROGRAM, "--data-dir", node.dir, "--json", "subscribe", topic],
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.thread = threading.Thread(target=self.read)
        self.thread.start()

    def read(self):
        for line in self.process.stdout:
            self.heard.append(json.loads(line))

    def texts(self):
        return [m.get("text", m.get("hex")) for m in self.heard]

    def end(self):
        self.process.send_signal(signal.SIGINT)
        code = self.process.wait(10)
        self.thread.join()
        self.process.stdout.close()
        self.process.stderr.close()
        return code


def neighbours(node, topic):
    found = [t for t in node.json("GET", "/v1/topics")["topics"] if t["name"] == topic]
    return len(found[0]["neighbours"]) if found else 0


def publish(node, topic, text):
    done = node.cli("publish", topic, text)
    check(done.returncode == 0, f"publish: {done.stderr}")


def subscribers_hear_each_other_also_when_one_is_killed_and_one_comes_late():
    with Swarm() as swarm:
        nodes = swarm.start(6)
        first = [Listener(n, "news") for n in nodes[:5]]
        wait_for("a topic in one piece", lambda: all(neighbours(n, "news") >= 3 for n in nodes[:5]), 30)
        said = [f"message {i}" for i in range(10)]
        for i, text in enumerate(said[:5]):
            publish(nodes[i % 5], "news", text)
        wait_for("all to hear all", lambda: all(len(x.heard) == 5 for x in first), 15)
        check(all(sorted(x.texts()) == said[:5] for x in first), "they heard something else")
        check({m["publisher"] for m in first[0].heard} == {n.id for n in nodes[:5]}, "publishers are named")

        nodes[2].kill()
        first[2].process.wait(10)
        late = Listener(nodes[5], "news")
        wait_for("the newcomer to have neighbours", lambda: neighbours(nodes[5], "news") >= 2, 30)
        for text in said[5:]:
            publish(nodes[1], "news", text)
        left = [first[i] for i in (0, 1, 3, 4)]
        wait_for("the others to hear all", lambda: all(len(x.heard) == 10 for x in left) and len(late.heard) == 5, 20)
        check(late.texts() == said[5:], "the newcomer hears in order what is said from now on")
        check(all(x.texts()[5:] == said[5:] for x in left), "so do the others")
        for x in left + [late]:
            check(x.end() == 0, "Ctrl-C ends a subscription")
        first[2].thread.join()
        swarm.drain()


def who_does_not_listen_may_publish_too():
    with Swarm() as swarm:
        a, b = swarm.start(2)
        listener = Listener(a, "a/b c?")
        wait_for("the subscription", lambda: a.json("GET", "/v1/topics")["topics"], 10)
        publish(b, "a/b c?", "from outside")
        wait_for("the message", lambda: listener.texts() == ["from outside"], 10)
        status, _, answer = b.ask("POST", "/v1/topics/a%2Fb%20c%3F", b"\xff\x00")
        check(status == 200 and json.loads(answer)["neighbours"] == 1, f"{status} {answer}")
        wait_for("the bytes", lambda: listener.texts()[1:] == ["ff00"], 10)
        check(b.cli("publish", "a/b c?", "-", stdin=b"a\0b").returncode == 0, "a NUL is data like any other")
        wait_for("the NUL", lambda: listener.texts()[2:] == ["610062"], 10)
        listener.end()
        swarm.drain()


def back_after_a_crash(crashed, same_port):
    """One publishes, the other listens; those that crash are back at once. Returns how long the topic was silent."""
    with Swarm() as swarm:
        nodes = dict(zip(("publisher", "subscriber"), swarm.start(2)))
        listener = Listener(nodes["subscriber"], "news")

        def heard(text):
            publish(nodes["publisher"], "news", text)
            return text in listener.texts()
        # After the first message, the publisher's only record could be its own announcement.
        wait_for("the subscriber's announcement", lambda: nodes["publisher"].json("GET", "/v1/node")["records"] > 0, 15)
        wait_for("the first message", lambda: heard("before"), 15)
        # A node that returns at a new port finds the other one only through that node's announcement.
        wait_for("both announcements", lambda: all(node.json("GET", "/v1/node")["records"] > 0 for node in nodes.values()))
        for name in crashed:
            nodes[name].kill()
        for name in crashed:
            nodes[name].options += ["--listen", nodes[name].listen if same_port else "127.0.0.1:0"]
            nodes[name].start().wait_ready()
        began = time.monotonic()
        if "subscriber" in crashed:
            listener.process.wait(10)
            listener.thread.join()
            listener = Listener(nodes["subscriber"], "news")
        wait_for(f"a message after a crash of {crashed}", lambda: heard("after"), 6)
        listener.end()
        swarm.drain()
        return time.monotonic() - began


@extended
def who_was_killed_and_is_back_is_in_the_topic_at_once():
    took = [back_after_a_crash(crashed, same_port)
            for crashed, same_port in ((["publisher"], False), (["publisher"], True), (["subscriber"], False),
                                       (["publisher", "subscriber"], True))]
    return "silent for " + ", ".join(f"{seconds:.1f}" for seconds in took) + " s"


@extended
def who_subscribes_and_reaches_nobody_is_told_why():
    with Swarm() as swarm, Swarm() as other:
        crashed, back, seed, *listening = swarm.start(7)
        alone, = other.start(1)
        began = int(time.time())
        members = [Listener(crashed, "crashed"), Listener(back, "left")]
        wait_for("their announcements", lambda: seed.json("GET", "/v1/node")["records"] == 2)
        wait_for("another second: peers tell the runs of a node by it", lambda: time.time() >= began + 1)
        for node, member in zip((crashed, back), members):
            node.kill()
            member.process.wait(10)
            member.end()
        back.options += ["--listen", back.listen, "--bootstrap", seed.address]
        back.start().wait_ready()  # it is in no topic now
        cases = [(listening[0], "nobody", "no other node is subscribed"), (listening[1], "crashed", "none of them responds"),
                 (listening[2], "left", "have left the topic"), (alone, "nobody", "network yet. Topics need a running bootstrap")]
        began = time.monotonic()
        runs = [subprocess.Popen([PROGRAM, "--data-dir", node.dir, "subscribe", topic], stdin=subprocess.DEVNULL,
                                 stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) for node, topic, _ in cases]
        told = [run.stderr.readline() for run in runs]
        took = time.monotonic() - began
        for run in runs:
            run.send_signal(signal.SIGINT)
            run.wait(10)
            run.stderr.close()
        check(all(why in words for words, (_, _, why) in zip(told, cases)), f"{told}")
        check(took < 30, f"told after {took:.0f} s")
        for node, lacks_dht in (alone, True), (listening[0], False):
            error = node.cli("publish", "nobody", "hello").stderr
            check((b"'public = join', or a network key" in error) == lacks_dht, error.decode())
        done = alone.cli("subscribe", "nobody", "--timeout", "500ms")
        check(done.returncode == 5 and b"the time set with --timeout has passed" in done.stderr, done.stderr.decode())
        return f"told after {took:.0f} s"


@extended
def two_nodes_with_one_identity_are_told():
    with Swarm() as swarm:
        seed, original, copy = swarm.start(3)
        original.stop()
        copy.stop()
        shutil.rmtree(copy.dir)
        shutil.copytree(original.dir, copy.dir)
        warned = lambda node: b"another node is using this node's identity" in node.cli("doctor").stdout
        original.start().wait_ready()
        first = Listener(original, "news")
        wait_for("its announcement", lambda: seed.json("GET", "/v1/node")["records"] == 1)
        check(not warned(original), "warned without a reason")
        began = int(time.time())
        wait_for("another second: what was announced before one began is one's own", lambda: time.time() >= began + 1)
        copy.start().wait_ready()
        check(original.id == copy.id, "the copy is somebody else")
        second = Listener(copy, "news")
        wait_for("both to be warned", lambda: warned(original) and warned(copy), 20)
        first.end()
        second.end()


@extended
def a_copy_that_bootstraps_from_its_original_is_warned():
    with Swarm() as swarm:
        original, copy = swarm.start(2)
        copy.stop()
        shutil.copy(os.path.join(original.dir, "identity.key"), copy.dir)
        shutil.rmtree(os.path.join(copy.dir, "store"))
        copy.options[-1] = original.listen
        copy.start().wait_ready()
        wait_for("the warning", lambda: b"another node is using this node's identity" in copy.cli("doctor").stdout)


def who_is_alone_in_a_topic_hears_himself_at_once():
    with Swarm() as swarm:
        node = swarm.start(1)[0]
        listener = Listener(node, "diary")
        publish(node, "diary", "first")  # it waits for others, who may just be joining
        wait_for("the first", lambda: listener.texts() == ["first"])
        began = time.monotonic()
        publish(node, "diary", "second")
        wait_for("the second", lambda: listener.texts() == ["first", "second"])
        check(time.monotonic() - began < 3, "it waited again")
        listener.end()


def what_cannot_be_is_told():
    with Swarm() as swarm:
        node, = swarm.start(1)
        long = node.cli("publish", "t", "-", stdin=b"x" * 16385)
        check(long.returncode == 6 and b"share" in long.stderr, f"{long}")
        status, _, answer = node.ask("POST", "/v1/topics/t", b"x" * 16385)
        check(status == 413 and b"file" in answer, f"{status} {answer}")
        status, _, _ = node.ask("POST", "/v1/topics/" + "x" * 256, b"x")
        check(status == 400, f"a long name: {status}")
        alone = node.cli("publish", "t", "anybody?")
        check(alone.returncode == 0 and b"no other node" in alone.stderr, f"{alone}")
        missing = subprocess.run([PROGRAM, "--data-dir", os.path.join(swarm.dir, "none"), "subscribe", "t"],
                                 capture_output=True)
        check(missing.returncode == 4, "no node is running")
        swarm.drain()


main(subscribers_hear_each_other_also_when_one_is_killed_and_one_comes_late, who_does_not_listen_may_publish_too,
     who_was_killed_and_is_back_is_in_the_topic_at_once, who_subscribes_and_reaches_nobody_is_told_why,
     a_copy_that_bootstraps_from_its_original_is_warned, two_nodes_with_one_identity_are_told,
     who_is_alone_in_a_topic_hears_himself_at_once, what_cannot_be_is_told)
