"""Conditional Redis commands are atomic on one member, also after a restart, and web frameworks work without changes."""
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import time

from kv_conflicts import losers, make_team, restart, write_apart
from libredis import OK, Client, encode, serve, token_of
from libswarm import PATIENCE, Swarm, Unix, check, extended, main, wait_for

PRIMARY = ["--redis", "127.0.0.1:0", "--redis-mode", "primary"]


def fifty_clients_lose_no_increment_across_a_crash():
    with Swarm() as swarm:
        node = serve(swarm, mode="primary")
        count = 0
        for _ in range(2):
            clients = [Client(node.redis, token_of(node)) for _ in range(50)]
            for client in clients:
                client.socket.sendall(encode("INCR n") * 4)
            numbers = sorted(client.read() for client in clients for _ in range(4))
            check(numbers == list(range(count + 1, count + 201)), f"the replies after {count}: {numbers}")
            for client in clients:
                client.socket.sendall(encode("INCR n"))
            numbers.append(clients.pop(0).read())
            node.kill()
            for client in clients:
                with contextlib.suppress(ConnectionResetError):
                    numbers += map(int, re.findall(rb"\d+", client.input.read()))
            node.start().wait_ready()
            sent, count = count + 250, int(Client(node.redis, token_of(node)).call("GET n"))
            check(len(set(numbers)) == len(numbers) and max(numbers) <= count <= sent, f"the counter is {count} after {numbers[200:]}")
        swarm.drain()


def any_change_of_a_watched_key_cancels_the_transaction():
    with Swarm() as swarm:
        node = serve(swarm, mode="primary")
        client, other = (Client(node.redis, token_of(node)) for _ in range(2))
        for change in ["SET k 1", "DEL k"], ["SET k 1"], ["SET k 1"], ["EXPIRE k 900"], ["FLUSHDB"]:
            client.expect("WATCH k", OK)
            for command in change:
                other.call(command)
            check(client.pipeline("MULTI", "INCR n", "EXEC")[-1] is None, f"the transaction ran after {change}")
        client.expect("WATCH k", OK)
        other.expect("SET other 1", OK)
        check(client.pipeline("MULTI", "INCR n", "EXEC", "WATCH k")[2] == [1], "another key cancelled the transaction")
        swarm.drain()


def a_counter_that_expires_during_a_transaction_keeps_an_expiry():
    with Swarm() as swarm:
        node = serve(swarm, mode="primary")
        client = Client(node.redis, token_of(node))
        expiry = int(time.time()) + 2
        client.pipeline(["SET", "n", 0, "EXAT", expiry], "MULTI", "SET n 0 EX 900 NX", ["EXISTS", *"n" * 60000], "INCR n")
        time.sleep(max(0, expiry - time.time() - 0.02))
        replies, ttl = client.pipeline("EXEC", "TTL n")
        check(replies[1:] == [60000, 1] and ttl != -1, f"the replies are {replies}, and the TTL is {ttl}")
        swarm.drain()


def info_and_command_describe_the_server():
    with Swarm() as swarm:
        node = serve(swarm)
        client = Client(node.redis, token_of(node))
        client.socket.sendall(b"*-10\r\n")
        check(client.pipeline("SET a 12", "SET b 3 EX 900", "DEL c") == [OK, OK, 0], "the commands after a negative length")
        client.expect("INFO Keyspace", b"# Keyspace\r\ndb0:keys=2,expires=1,avg_ttl=0\r\n")
        lines = set(client.call("INFO").split())
        check({b"used_memory:5", b"connected_clients:1", b"maxmemory_policy:noeviction"} <= lines, lines)
        client.expect("COMMAND INFO mset flushdb", [[b"mset", -3, [("+", "write")], 1, -1, 2, [], [], [], []], None])
        client.expect("COMMAND COUNT", len(client.call("COMMAND")))
        check(int(time.time()) <= int(client.call("TIME")[0]) <= time.time(), "TIME")
        swarm.drain()


@extended
def large_transactions_are_atomic():
    with Swarm() as swarm:
        node = serve(swarm, mode="primary")
        client, other = (Client(node.redis, token_of(node)) for _ in range(2))
        for each, keys in (client, range(5000)), (other, range(5000, 10000)):
            each.pipeline("MULTI", "INCR n", *(["SET", key, 1] for key in keys))
        for each in client, other:
            each.socket.sendall(encode("EXEC"))
        check(sorted(each.read()[0] for each in (client, other)) == [1, 2], "an increment was lost")
        estimate = int(re.search(rb"keys=(\d+)", client.call("INFO"))[1])
        check(8000 < estimate < 12000, f"INFO estimates {estimate} keys")
        client.refuses(["DEL", *range(10001)], "at most 10000 keys")
        client.expect(["DEL", *range(5000)], 5000)
        client.expect(["MGET", *range(10000)], [None] * 5000 + [b"1"] * 5000)
        check(client.pipeline("FLUSHDB", "DBSIZE") == [OK, 0], "FLUSHDB")
        swarm.drain()


@extended
def increments_on_two_members_are_a_counted_conflict():
    def add(node):
        Client(node.redis, space, token_of(node)).expect("INCR first", 2)

    with Swarm(PRIMARY) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        write_apart([a, b], (a, add), (b, add))
        restart([a, b], space)
        wait_for("the conflict", lambda: losers(a, space) == [("first", "2")], 30)
        check(re.search(rb"\nghostnet_space_conflicts_total\S* 1\n", a.ask("GET", "/metrics")[2]), "the conflict was not counted")


def a_restarted_member_catches_up_before_it_uses_keys():
    with Swarm(PRIMARY) as swarm:
        (b, a), space = make_team(swarm, ["write"])
        Client(a.redis, space, token_of(a)).pipeline("MSET session alice n 1", "WAIT 1 0")
        a.stop()
        Client(b.redis, space, token_of(b)).pipeline("DEL session", "INCRBY n 99", "SET lock b")
        b.process.send_signal(signal.SIGSTOP)
        a.start().wait_ready()
        clients = [Client(a.redis, space, token_of(a)) for _ in range(4)]
        for client, command in zip(clients, ["GET session", "INCR n", "KEYS l*"]):
            client.socket.sendall(encode(command))
        request = Unix(f"{a.dir}/api.sock", 30)
        request.request("PUT", f"/v1/kv/{space}/lock", b"a", {"If-None-Match": "*", "Content-Type": "application/octet-stream"})
        check(clients.pop().pipeline("PUBLISH news 1", "PING")[1] == ("+", "PONG"), "PING has failed")
        b.process.send_signal(signal.SIGCONT)
        replies = [client.read() for client in clients] + [request.getresponse().status]
        check(replies == [None, 101, [b"lock"], 412], f"{replies}")


def wait_until_receiving(returned):
    wait_for("the state", lambda: "receiving" in str(returned.json("GET", "/v1/replicas")["replicas"][0]["behind"]), 30)


def return_over_a_slow_link(swarm):
    """Restarts a member that needs a minute to receive the writes that it has missed. The counter is 100 on the other member."""
    (sender, returned), space = make_team(swarm, ["write"])
    Client(returned.redis, space, token_of(returned)).pipeline("MSET n 1 old 1", "WAIT 1 0")
    returned.stop()
    Client(sender.redis, space, token_of(sender)).pipeline("SET n 100", *(["SET", key, os.urandom(10000)] for key in range(600)))
    check(sender.cli("limits", "up=100kB").returncode == 0, "the limit was not set")
    returned.start().wait_ready()
    wait_until_receiving(returned)
    return sender, returned, space


def conditions_are_exact_while_a_member_receives_missed_writes():
    with Swarm(PRIMARY) as swarm:
        sender, returned, space = return_over_a_slow_link(swarm)
        client = Client(returned.redis, space, token_of(returned))
        check(client.pipeline("INCR n", "SET lock 1 NX", "SET 599 1 NX") == [101, OK, None], "a condition has used an old value")
        check(client.pipeline("WATCH old", "MULTI", "DEL old", "EXEC")[3] == [1], "the transaction")
        returned.json("POST", f"/v1/kv/{space}", {"operations": [{"key": "598", "value": "1", "if_version": 0}]}, expect=(409, 412))
        for words in (["kv", "export", "--space", space], ["kv", "space", "wait", space, "--timeout", "1s"]):
            done = returned.cli(*words)
            check(done.returncode != 0 and b"still receiving" in done.stderr, f"{words}: {done.stderr}")
        check(b"may return outdated values" in returned.cli("doctor").stdout, "doctor does not report the state")
        check(b"still receiving" in returned.cli("kv", "space", "list").stderr, "the list does not report the state")
        Client(sender.redis, space, token_of(sender)).expect("INCR other", 1)
        check(sender.cli("limits", "up=0").returncode == 0, "the limit was not removed")
        check(returned.cli("kv", "space", "wait", space).returncode == 0, "the wait has failed")
        client.expect("INCR n", 102)
        for event in "spaces.missed.receiving", "spaces.missed.ended":
            wait_for(event, lambda: re.search(f"{event} .*peer={sender.id[:8]}", pathlib.Path(returned.dir + ".log").read_text()))


@extended
def a_stop_while_missed_writes_arrive_does_not_shorten_the_absence():
    with Swarm(PRIMARY) as swarm:
        _, returned, space = return_over_a_slow_link(swarm)
        returned.stop()
        returned.start().wait_ready()
        wait_until_receiving(returned)


@extended
def a_member_stays_behind_while_the_slow_source_repeats_the_writes_of_a_faster_member():
    with Swarm(PRIMARY) as swarm:
        (sender, returned, helper), space = make_team(swarm, ["write", "write"])
        returned.stop()
        source = Client(sender.redis, space, token_of(sender))
        source.pipeline(*(["SET", key, os.urandom(10000)] for key in range(600)), "WAIT 1 0")
        helper.stop()
        check(sender.cli("limits", "up=100kB").returncode == 0, "the limit was not set")
        returned.start().wait_ready()
        client = Client(returned.redis, space, token_of(returned))
        wait_until_receiving(returned)
        helper.start().wait_ready()
        wait_for("the helper's entries", lambda: client.pipeline("DBSIZE") == [601], 30)
        done = returned.cli("kv", "space", "wait", space, "--timeout", "12s")
        check(done.returncode != 0 and b"still receiving" in done.stderr, f"the state has ended: {done}")
        check(sender.cli("limits", "up=0").returncode == 0, "the limit was not removed")
        check(returned.cli("kv", "space", "wait", space).returncode == 0, "the wait has failed")


@extended
def an_import_from_before_a_clean_stop_does_not_count_as_missed():
    with Swarm(PRIMARY) as swarm:
        (site, branch), space = make_team(swarm, ["write"])
        check(branch.cli("limits", "up=100kB").returncode == 0, "the limit was not set")
        Client(branch.redis, space, token_of(branch)).pipeline(*(["SET", key, os.urandom(10000)] for key in range(600)))

        def count_keys():
            return Client(site.redis, space, token_of(site)).pipeline("DBSIZE")[0]

        imported = count_keys()
        wait_for("a part of the import", lambda: count_keys() > imported + 20, 30)
        site.stop()
        site.start().wait_ready()
        Client(site.redis, space, token_of(site)).expect("SET session alice NX", OK)
        check(site.json("GET", "/v1/replicas")["replicas"][0]["behind"] is None, "the import counts as missed")
        check(count_keys() < 600, "the import has ended too early")


@extended
def a_member_stops_being_behind_when_the_sender_dies_or_the_user_works_offline():
    for is_offline in False, True:
        with Swarm(PRIMARY) as swarm:
            sender, returned, space = return_over_a_slow_link(swarm)
            if not is_offline:
                sender.kill()
            check(returned.cli("kv", "space", "offline" if is_offline else "wait", space).returncode == 0, "the command has failed")
            Client(returned.redis, space, token_of(returned)).expect("INCR new", 1)


def commands_that_wait_do_not_run_after_their_client_has_closed_its_side():
    with Swarm(PRIMARY) as swarm:
        (b, a), space = make_team(swarm, ["write"])
        a.stop()
        b.process.send_signal(signal.SIGSTOP)
        a.start().wait_ready()
        for commands in (["INCR n", "PUBLISH news 1", "INCR n"], ["WAIT 5 0", "INCR n"]):
            client = Client(a.redis, space, token_of(a))
            client.socket.sendall(b"".join(map(encode, commands)))
            client.socket.shutdown(socket.SHUT_WR)
            replies = client.input.readlines()
            check([b"was not run" in reply for reply in replies] == [True] * len(commands), f"{replies}")
        b.process.send_signal(signal.SIGCONT)
        client = Client(a.redis, space, token_of(a))
        client.expect("INCR n", 1)
        client.socket.sendall(encode("INCR n") + encode("PUBLISH news 1") + encode("INCR n"))
        client.socket.shutdown(socket.SHUT_WR)
        check([client.read() for _ in range(3)][2] == 3, "a command that did not wait has failed")


@extended
def a_member_that_restarts_alone_can_stop_during_the_wait_and_serves_afterwards():
    with Swarm(PRIMARY) as swarm:
        (b, a), space = make_team(swarm, ["write"])
        a.stop()
        b.kill()
        a.start().wait_ready()
        status, _, body = a.ask("DELETE", f"/v1/kv/{space}/missing?timeout=1")
        check(status == 404, f"{status} {body}")
        done = a.cli("kv", "put", "--space", space, "lock", "1", "--if-version", "0", "--timeout", "1s")
        check(done.returncode == 0, f"{done}")
        a.json("POST", f"/v1/kv/{space}?timeout=1", {"operations": [{"key": "other", "value": "1", "if_version": 0}]})
        a.stop()
        a.start().wait_ready()
        client = Client(a.redis, space, token_of(a))
        client.socket.sendall(encode("INCR n"))
        done = a.cli("kv", "del", "--space", space, "missing", "--timeout", "1s")
        check(done.returncode == 3, f"{done}")
        a.stop()
        a.start().wait_ready()
        replies = Client(a.redis, space, token_of(a)).pipeline("MULTI", "INCR n", "EXEC")
        check(replies[2] == [1], f"{replies}")


DJANGO_SITE = """
import sys, django
from django.conf import settings
url, database, *sessions = sys.argv[1:]
backend = "django.core.cache.backends.redis.RedisCache" if django.VERSION >= (4,) else "django_redis.cache.RedisCache"
settings.configure(
    CACHES={"default": {"BACKEND": backend, "LOCATION": url}}, SESSION_ENGINE="django.contrib.sessions.backends.cache",
    SECRET_KEY="test", ROOT_URLCONF=__name__, ALLOWED_HOSTS=["testserver"], INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": database}},
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware", "django.contrib.auth.middleware.AuthenticationMiddleware"])
django.setup()
from django import http, test, urls
from django.contrib import auth
from django.core import cache, management

def page(request, action):
    if action == "login":
        auth.login(request, auth.get_user_model().objects.create(username=request.GET["user"]))
    elif action == "logout":
        auth.logout(request)
    return http.HttpResponse(str(request.user))

urlpatterns = [urls.path("<action>", page)]
for session in sessions:
    print(test.Client().get("/home", HTTP_COOKIE=f"sessionid={session}").content.decode())
if not sessions:
    management.call_command("migrate", verbosity=0)
    for user in "first", "second", "third":
        browser = test.Client()
        print(browser.get("/login", {"user": user}).cookies["sessionid"].value)
    browser.get("/logout")
print(cache.cache.add("starts", 0, 9000), cache.cache.incr("starts"))
"""


@extended
def django_keeps_its_logins_when_its_member_is_killed():
    def run_site(node, *sessions):
        command = ["/usr/bin/python3", "-c", DJANGO_SITE, f"redis://{space}:{token_of(node)}@{node.redis}", f"{swarm.dir}/users.db", *sessions]
        return subprocess.check_output(command, text=True, timeout=120 * PATIENCE).splitlines()

    if not pathlib.Path("/usr/lib/python3/dist-packages/django_redis").exists():
        return "SKIPPED: python3-django-redis is missing (./dev test --all installs it)"
    with Swarm(PRIMARY) as swarm:
        (a, b), space = make_team(swarm, ["write"])
        *sessions, starts = run_site(a)
        check(starts == "True 1", starts)
        Client(a.redis, space, token_of(a)).expect("WAIT 1 0", 1)
        a.kill()
        pages = run_site(b, *sessions)
        check(pages == ["first", "second", "AnonymousUser", "False 2"], pages)
    return ""


if __name__ == "__main__":
    main(fifty_clients_lose_no_increment_across_a_crash, any_change_of_a_watched_key_cancels_the_transaction, info_and_command_describe_the_server,
         a_counter_that_expires_during_a_transaction_keeps_an_expiry,
         a_restarted_member_catches_up_before_it_uses_keys, conditions_are_exact_while_a_member_receives_missed_writes,
         a_stop_while_missed_writes_arrive_does_not_shorten_the_absence, an_import_from_before_a_clean_stop_does_not_count_as_missed,
         a_member_stays_behind_while_the_slow_source_repeats_the_writes_of_a_faster_member,
         a_member_stops_being_behind_when_the_sender_dies_or_the_user_works_offline,
         commands_that_wait_do_not_run_after_their_client_has_closed_its_side, a_member_that_restarts_alone_can_stop_during_the_wait_and_serves_afterwards,
         large_transactions_are_atomic, increments_on_two_members_are_a_counted_conflict, django_keeps_its_logins_when_its_member_is_killed)
