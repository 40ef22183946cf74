"""discovery.py - `kv put --hold --check` and `kv watch --exec` keep a proxy's list of services current."""
import http.server
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request

from libdays import movable_clock
from libswarm import PATIENCE, PROGRAM, Failure, Swarm, check, extended, main, wait_for

SOURCE = pathlib.Path(os.environ.get("GN_SOURCE_DIR", ".")).resolve()
RECORD = "cat > $NAME.new && jq -cs . $NAME.new >> $NAME.runs"  # Each line of the file has the input of one run.


class Fleet(Swarm):
    """Nodes in the space `fleet`, and commands whose outputs go to NAME.out and NAME.err in the swarm's folder."""

    def __init__(self, count, options=()):
        super().__init__(options)
        self.commands, self.count, self.top = [], count, pathlib.Path(self.dir)

    def __enter__(self):
        first, *others = self.start(self.count)
        first.cli("kv", "space", "new", "--name", "fleet")
        ticket = first.cli("kv", "space", "invite", "fleet", "--write").stdout
        for node in others:
            check(node.cli("kv", "space", "join", "-", stdin=ticket).returncode == 0, "cannot join")
            node.json("GET", "/v1/spaces/fleet/synced?timeout=30", expect=(204,))
        return self

    def __exit__(self, *error):
        for command in self.commands:
            command.kill()
            command.wait()
        super().__exit__(*error)

    def launch(self, name, *words, **variables):
        with open(self.top / f"{name}.out", "wb") as out, open(self.top / f"{name}.err", "wb") as err:
            self.commands.append(subprocess.Popen(words, cwd=self.dir, env={**os.environ, "NAME": name, **variables},
                                                  stdin=subprocess.DEVNULL, stdout=out, stderr=err))
        return self.commands[-1]

    def spawn(self, name, node, *words):
        return self.launch(name, os.path.abspath(PROGRAM), "--data-dir", node.dir, "kv", *words)

    def hold(self, name, node, *options):
        return self.spawn(name, node, "put", f"fleet/svc/{name}", name, "--hold", *options)

    def watch(self, name, node, command=RECORD):
        return self.spawn(name, node, "watch", "fleet/svc/", "--exec", command)

    def text(self, file):
        return (self.top / file).read_text() if (self.top / file).exists() else ""

    def await_text(self, file, text, count=1):
        self.await_state(f"'{text}' in {file}", lambda: self.text(file).count(text) >= count)

    def inputs(self, name):
        return [json.loads(line) for line in self.text(f"{name}.runs").split("\n")[:-1]]

    def runs(self, name):
        return [[entry["key"].removeprefix("svc/") for entry in run] for run in self.inputs(name)]

    def await_list(self, name, *keys):
        self.await_state(f"the list {keys} of {name}", lambda: self.runs(name)[-1:] == [list(keys)])

    def await_state(self, what, condition):
        try:
            wait_for(what, condition, 40)
        except Failure as failure:
            raise Failure(f"{failure}: { {path.name: path.read_text()[-600:] for path in self.top.glob('*.err')} }") from None

    def restart(self, node, stop=None):
        (stop or node.stop)()
        node.options += [] if "--listen" in node.options else ["--listen", node.listen]
        node.start().wait_ready()


def needs_jq(test):
    def run():
        return test() if shutil.which("jq") else "SKIPPED: jq is missing (apt install jq)"
    run.__name__ = test.__name__
    return run


def put(node, key, value=b"x", query=""):
    check(node.ask("PUT", f"/v1/kv/fleet/svc%2F{key}{query}", value)[0] == 200, f"cannot write {key}")


def version_of(node, key):
    status, headers, _ = node.ask("GET", f"/v1/kv/fleet/svc%2F{key}")
    return {name.lower(): value for name, value in dict(headers).items()}["etag"] if status == 200 else None


def await_renewal(node, key):
    before = version_of(node, key)
    wait_for("a renewal", lambda: version_of(node, key) not in (before, None), 30)


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def interrupt(command, number=signal.SIGINT):
    command.send_signal(number)
    code = command.wait(10 * PATIENCE)
    check(code == 0, f"an interrupted command exits with {code}")


@needs_jq
def a_key_exists_only_while_its_check_succeeds():
    with Fleet(1) as fleet:
        node, = fleet.nodes
        watch = fleet.watch("proxy", node)
        holder = fleet.hold("a", node, "--ttl", "6s", "--check", "if [ -e hangs ]; then sleep 600 & echo $! >> pids; wait; fi; cat healthy")
        fleet.await_text("a.err", "exit code 1, so the key is not stored yet")
        fleet.await_list("proxy")
        check(not version_of(node, "a"), "the key exists before a successful check")
        (fleet.top / "healthy").write_text("fine")
        fleet.await_list("proxy", "a")
        (fleet.top / "hangs").touch()
        fleet.await_list("proxy")
        fleet.await_text("pids", "\n")
        pid = int(fleet.text("pids").split()[0])
        (fleet.top / "hangs").unlink()
        wait_for("the end of the check's process group", lambda: not is_running(pid))
        fleet.await_list("proxy", "a")
        check(re.fullmatch(r"\d+\n", fleet.text("a.out")), f"stdout is not one version: {fleet.text('a.out')!r}")
        put(node, "a", b"another value")
        check(holder.wait(20 * PATIENCE) == 6, "a replaced key is held again")
        interrupt(watch)


@needs_jq
def a_restart_of_each_node_changes_no_list():
    with Fleet(2) as fleet:
        proxy, web = fleet.nodes
        holders = [fleet.hold("a", web, "--ttl", "1m"), fleet.hold("b", web, "--ttl", "1m", "--check", "true")]
        leader = fleet.spawn("leader", web, "put", "fleet/leader", "me", "--hold", "--if-version", "0")
        own = fleet.spawn("own", web, "put", "k", "v", "--hold", "--space", "own")
        watch = fleet.watch("proxy", proxy)
        plain = fleet.spawn("plain", proxy, "watch", "fleet/svc/", "--after", "0", "--no-renewals", "--mark")
        fleet.await_list("proxy", "a", "b")
        for name, text in (("leader", "\n"), ("own", "\n"), ("plain", "put svc/a"), ("plain", "put svc/b")):
            fleet.await_text(f"{name}.out", text)
        before, versions = fleet.runs("proxy"), {key: version_of(proxy, key) for key in "ab"}

        fleet.restart(web)
        check([command.wait(10 * PATIENCE) for command in (leader, own)] == [1, 1], "a leader or an own key outlives its node")
        check(proxy.ask("GET", "/v1/kv/fleet/leader")[0] == 404, "the leader's key lingers")
        wait_for("the resumed holds", lambda: all(version_of(proxy, key) not in (old, None) for key, old in versions.items()), 30)
        proxy.kill()
        put(web, "c")
        fleet.restart(proxy, lambda: None)
        fleet.await_list("proxy", "a", "b", "c")
        check(fleet.runs("proxy") == [*before, ["a", "b", "c"]], f"a restart has changed the list: {fleet.runs('proxy')}")
        fleet.await_text("plain.out", "put svc/c")
        check(fleet.text("plain.out").count("caught up") == 1 and "del" not in fleet.text("plain.out"), fleet.text("plain.out"))

        interrupt(holders[1], signal.SIGTERM)
        fleet.await_list("proxy", "a", "c")
        fleet.drain()
        for name, command in (("a", holders[0]), ("proxy", watch), ("plain", plain)):
            fleet.await_text(f"{name}.err", "the node has stopped", 2)
            interrupt(command)


@needs_jq
def the_command_gets_an_export_and_is_repeated_until_it_succeeds():
    with Fleet(1) as fleet:
        node, = fleet.nodes
        put(node, "binary", b"\0\xff" * 32768)  # The input exceeds a pipe's buffer.
        put(node, "text", "one\n\"two\" \x1b ü".encode(), "?ttl=3600")
        watch = fleet.watch("proxy", node, f"mkdir running || touch overlap; {RECORD}; while [ -e slow ]; do sleep 0.05; done; "
                                           "rmdir running; test -e good")
        fleet.await_text("proxy.err", "the command has failed with exit code 1. Retrying in 2.0 s")
        exported = [json.loads(line) for line in node.cli("kv", "export", "fleet/svc/").stdout.splitlines()]
        check(fleet.inputs("proxy")[0] == exported, "the input differs from an export")
        (fleet.top / "slow").touch()
        (fleet.top / "good").touch()
        wait_for("the retry", lambda: (fleet.top / "running").exists() and len(fleet.runs("proxy")) >= 2)
        put(node, "later")
        time.sleep(0.5)  # A wrong run would start in this time.
        (fleet.top / "slow").unlink()
        fleet.await_list("proxy", "binary", "later", "text")
        count = len(fleet.runs("proxy"))
        put(node, "later")
        time.sleep(0.5)
        (fleet.top / "slow").touch()
        node.ask("DELETE", "/v1/kv/fleet?prefix=svc/")
        fleet.await_list("proxy")
        check(len(fleet.runs("proxy")) == count + 1, "a write of the same value has caused a run")
        watch.terminate()
        fleet.await_text("proxy.err", "waiting for the command to finish")
        (fleet.top / "slow").unlink()
        check(watch.wait(10 * PATIENCE) == 0 and not (fleet.top / "running").exists(), "the last run was interrupted")
        check(not (fleet.top / "overlap").exists(), "two runs have overlapped")


def slips_are_refused_and_a_timeout_ends_the_watch():
    with Fleet(1) as fleet:
        node, = fleet.nodes
        for code, text, *words in (
                (2, "--check requires --hold", "put", "fleet/k", "v", "--check", "true"),
                (2, "expected a shell command", "put", "fleet/k", "v", "--hold", "--check", ""),
                (2, "--if-version", "put", "fleet/k", "v", "--hold", "--check", "true", "--if-version", "0"),
                (2, "expected a shell command", "watch", "fleet/", "--exec", " "),
                (2, "--after", "watch", "fleet/", "--exec", "true", "--after", "0"),
                (2, "replicated space", "watch", "--space", "own", "--exec", "true"),
                (2, "no space has the name 'flet'", "watch", "flet/svc/", "--exec", "true"),
                (2, "no space has the name 'flet'", "put", "flet/svc/a", "v", "--hold", "--check", "true"),
                (5, "--timeout", "watch", "fleet/", "--exec", "true", "--timeout", "200ms")):
            done = node.cli("kv", *words)
            check(done.returncode == code and text in done.stderr.decode(), f"{words}: {done}")
        commands = [fleet.watch("exec", node, "echo ran"), fleet.spawn("plain", node, "watch", "fleet/", "--mark")]
        fleet.await_text("exec.out", "ran")
        put(node, "a")  # The first run needs no event, so only the second one shows that the watch has connected.
        fleet.await_text("exec.out", "ran", 2)
        fleet.await_text("plain.out", "caught up")
        node.json("DELETE", "/v1/spaces/fleet", expect=(200, 204))
        codes = [command.wait(20 * PATIENCE) for command in commands]
        check(codes == [1, 1], f"the watches have ended with {codes}: {fleet.text('exec.err')} {fleet.text('plain.err')}")
        for text in fleet.text("exec.err"), fleet.text("plain.err"):
            check("has left the space" in text and "stopped" not in text, f"the watch names another cause: {text}")
        node.stop()
        for words in (("put", "k", "v", "--hold", "--check", "true"), ("watch", "--exec", "true"), ("watch",)):
            check(node.cli("kv", *words).returncode == 4, f"{words} waits for a node that was never there")


@extended
@needs_jq
def a_proxy_that_is_cut_off_keeps_its_list_and_applies_other_changes():
    with Fleet(3) as fleet:
        proxy, a, b = fleet.nodes
        put(proxy, "static")  # This key keeps the list from becoming empty, so only the missing sync protects the others.
        fleet.hold("a", a, "--ttl", "6s")
        fleet.hold("b", b, "--ttl", "6s")
        fleet.watch("proxy", proxy)
        fleet.await_list("proxy", "a", "b", "static")
        for key in "ab":
            await_renewal(proxy, key)
        count = len(fleet.runs("proxy"))
        for node in (a, b):
            node.process.send_signal(signal.SIGSTOP)
        wait_for("the expiry", lambda: not version_of(proxy, "a") and not version_of(proxy, "b"), 20)
        fleet.await_text("proxy.err", "warning: expired keys are kept")
        put(proxy, "brief", query="?ttl=4")
        fleet.await_list("proxy", "a", "b", "brief", "static")
        fleet.await_list("proxy", "a", "b", "static")
        fleet.restart(proxy)
        fleet.watch("new", proxy)
        fleet.await_text("new.err", "warning: the command gets only this node's keys")
        fleet.await_list("new", "static")
        proxy.ask("DELETE", "/v1/kv/fleet/svc%2Fstatic")
        fleet.await_list("proxy", "a", "b")
        check(len(fleet.runs("proxy")) == count + 3 and fleet.runs("new") == [["static"]], f"{fleet.runs('proxy')}, {fleet.runs('new')}")
        b.kill()
        a.process.send_signal(signal.SIGCONT)
        fleet.await_list("proxy", "a")
        fleet.await_list("new", "a")


@extended
@needs_jq
def a_site_that_starts_offline_uses_its_own_keys_but_no_empty_or_incomplete_replica():
    with Fleet(2) as fleet:
        centre, site = fleet.nodes
        ticket = centre.cli("kv", "space", "invite", "fleet", "--write").stdout
        centre.kill()
        fleet.restart(site, site.kill)
        newcomer, = fleet.start(1)
        site.process.send_signal(signal.SIGSTOP)
        newcomer.cli("kv", "space", "join", "-", stdin=ticket)
        put(newcomer, "early")
        fleet.watch("newcomer", newcomer)
        fleet.await_text("newcomer.err", "warning: the command has not run yet")
        check(not fleet.runs("newcomer"), "an incomplete replica has run the command")
        newcomer.kill()
        site.process.send_signal(signal.SIGCONT)

        fleet.watch("site", site)
        fleet.await_text("site.err", "warning: the command gets only this node's keys")
        holder = fleet.hold("local", site)
        fleet.await_list("site", "local")
        interrupt(holder)
        time.sleep(1)  # A wrong run would start in this time.
        check(fleet.runs("site") == [["local"]] and "current now" not in fleet.text("site.err"), f"{fleet.runs('site')}")
        fleet.restart(centre, lambda: None)
        site.cli("connect", centre.address)
        fleet.await_list("site")
        fleet.await_text("site.err", "the keys are current now")


@extended
@needs_jq
def two_proxies_that_are_cut_off_together_keep_their_lists():
    with Fleet(5) as fleet:
        proxy, _, *webs = fleet.nodes
        put(proxy, "static")
        fleet.watch("proxy", proxy)
        for name, web, ttl in zip("abc", webs, ("6s", "9s", "9s")):  # The keys expire one after another.
            fleet.hold(name, web, "--ttl", ttl)
        fleet.await_list("proxy", "a", "b", "c", "static")
        for key in "cba":
            await_renewal(proxy, key)
        count = len(fleet.runs("proxy"))
        for web in webs:
            web.process.send_signal(signal.SIGSTOP)
        wait_for("the expiry", lambda: not any(version_of(proxy, key) for key in "abc"), 20)
        fleet.await_state("a warning or a run", lambda: "warning" in fleet.text("proxy.err") or len(fleet.runs("proxy")) > count)
        put(proxy, "static", b"changed")
        fleet.await_state("the next run", lambda: fleet.inputs("proxy")[-1][-1]["value"] == "changed")
        check(fleet.runs("proxy")[count:] == [["a", "b", "c", "static"]], f"the list has shrunk: {fleet.runs('proxy')}")
        webs[0].kill()
        for web in webs[1:]:
            web.process.send_signal(signal.SIGCONT)
        fleet.await_list("proxy", "b", "c", "static")
        for web, rest in ((webs[1], ("c", "static")), (webs[2], ("static",))):
            await_renewal(proxy, "c")
            web.kill()
            fleet.await_list("proxy", *rest)


@extended
@needs_jq
def a_dead_nodes_key_goes_after_one_renewal_of_a_key_with_a_longer_life():
    with Fleet(3) as fleet:
        proxy, a, b = fleet.nodes
        fleet.watch("proxy", proxy)
        fleet.hold("a", a, "--ttl", "3s")
        fleet.await_list("proxy", "a")
        await_renewal(proxy, "a")
        fleet.hold("b", b, "--ttl", "36s")  # These renewals fall between the watch's attempts to reach the dead node.
        fleet.await_list("proxy", "a", "b")
        a.kill()
        fleet.await_list("proxy", "b")


@extended
@needs_jq
def a_key_that_was_never_renewed_expires_without_its_node():
    with Fleet(2) as fleet:
        proxy, laptop = fleet.nodes
        fleet.watch("proxy", proxy)
        fleet.await_list("proxy")
        put(laptop, "grant", query="?ttl=6")
        fleet.await_list("proxy", "grant")
        laptop.kill()
        fleet.await_list("proxy")


@extended
@needs_jq
def the_last_key_expires_only_if_its_node_responds():
    with Fleet(3) as fleet:
        proxy, other_proxy, web = fleet.nodes
        fleet.watch("proxy", proxy)
        for _ in range(2):  # The second write is a renewal.
            put(web, "ban", query="?ttl=4")
        fleet.await_list("proxy", "ban")
        fleet.await_list("proxy")
        fleet.hold("a", web, "--ttl", "6s")
        fleet.await_list("proxy", "a")
        await_renewal(proxy, "a")
        web.kill()  # The two proxies can still sync with each other.
        fleet.await_text("proxy.err", "warning: expired keys are kept until their writer's node confirms")
        check(fleet.runs("proxy")[-1] == ["a"], "expiry has emptied the list")
        holder = fleet.hold("b", other_proxy)
        fleet.await_list("proxy", "b")
        interrupt(holder)
        fleet.await_list("proxy")


@extended
@needs_jq
def a_proxy_whose_clock_jumps_ahead_keeps_its_list():
    with Fleet(1) as fleet:
        env, move = movable_clock(fleet.dir)
        if not env:
            return f"SKIPPED: {move}"
        web, proxy = fleet.nodes[0], fleet.start(1, env=env)[0]
        proxy.cli("kv", "space", "join", "-", stdin=web.cli("kv", "space", "invite", "fleet").stdout)
        fleet.hold("a", web)
        fleet.watch("proxy", proxy)
        fleet.await_list("proxy", "a")
        await_renewal(proxy, "a")
        move(120)
        fleet.await_text("proxy.err", "this node's clock is ahead")
        check(fleet.runs("proxy")[-1] == ["a"], "a fast clock has emptied the list")


@extended
def an_ephemeral_node_deletes_its_keys_and_a_restored_node_ends_the_watch():
    with Fleet(1) as fleet:
        node, = fleet.nodes
        pod, = fleet.start(1, ["--ephemeral", "yes"])
        pod.cli("kv", "space", "join", "-", stdin=node.cli("kv", "space", "invite", "fleet", "--write").stdout)
        holder = fleet.hold("pod", pod, "--ttl", "1h", "--check", "true")
        wait_for("the key", lambda: version_of(node, "pod"), 30)
        pod.stop(60)
        check(holder.wait(10 * PATIENCE) == 1 and not version_of(node, "pod"), "the key of an ephemeral node lingers")

        node.stop()
        shutil.copytree(node.dir, fleet.top / "copy", ignore=shutil.ignore_patterns("*.sock"))
        node.start().wait_ready()
        watch = fleet.spawn("plain", node, "watch", "fleet/", "--after", "0")
        put(node, "lost")
        fleet.await_text("plain.out", "svc/lost")
        node.stop()
        shutil.rmtree(node.dir)
        (fleet.top / "copy").rename(node.dir)
        node.start().wait_ready()
        check(watch.wait(20 * PATIENCE) == 1 and "cursor is unknown" in fleet.text("plain.err"), "a stale cursor is accepted")


class Backend(http.server.ThreadingHTTPServer):
    def __init__(self, name):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(handler):
                handler.send_response(500 if handler.path == "/health" and not self.is_healthy else 200)
                handler.end_headers()
                handler.wfile.write(name.encode())

            def log_message(*_):
                pass
        super().__init__(("127.0.0.1", 0), Handler)
        self.is_healthy = True
        threading.Thread(target=self.serve_forever, daemon=True).start()


def replies(port):
    """Returns the names of the backends behind the proxy, or its errors."""
    def ask():
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/", timeout=10) as response:
                return response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code
        except OSError as error:
            return str(error)
    return {ask() for _ in range(6)}


@extended
@needs_jq
def the_recipe_keeps_the_upstreams_of_nginx_current():
    nginx = shutil.which("nginx", path=f"{SOURCE}/build/tools/usr/sbin:/usr/sbin")
    if not nginx or not shutil.which("curl"):
        return "SKIPPED: nginx or curl is missing (./dev test --all installs them)"
    recipe = (SOURCE / "docs/recipes/nginx-upstreams.md").read_text()
    check(len(recipe.split()) <= 300, "the recipe has more than 300 words")
    typed = dict(re.findall(r"^(web|proxy)\$ (.*)", recipe, re.M))
    with Fleet(3) as fleet, socket.create_server(("127.0.0.1", 0)) as free:
        proxy, *webs = fleet.nodes
        top, port = fleet.top, free.getsockname()[1]
        free.close()
        for name, text in (("update-upstreams", re.search(r"```bash\n(.*?)```", recipe, re.S)[1].replace("/etc/nginx/conf.d", str(top))),
                           ("nginx", f'#!/bin/sh\nexec {nginx} -e stderr -p {top} -c {top}/nginx.cfg "$@"\n'),
                           ("ghostnet", f'#!/bin/sh\nexec {os.path.abspath(PROGRAM)} --data-dir "$NODE" "$@"\n'),
                           ("getent", f'#!/bin/sh\nexec {shutil.which("getent")} -s files "$@"\n'),  # The test must not query the DNS.
                           ("uname", "#!/bin/sh\necho $NAME\n")):
            (top / name).write_text(text)
            (top / name).chmod(0o755)

        def type_line(name, node, line):
            return fleet.launch(name, "sh", "-c", "exec " + line, PATH=f"{top}:{os.environ['PATH']}", NODE=node.dir, no_proxy="*")

        def configure(site):
            paths = "".join(f"{kind}_temp_path {top}/temp; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
            (top / "nginx.cfg").write_text(f"daemon off; pid {top}/nginx.pid; events {{}} http {{ access_log off; {paths} include {top}/*.conf; "
                                           f"server {{ listen 127.0.0.1:{port}; location / {{ {site} }} }} }}")

        configure("return 404;")
        server = type_line("nginx", proxy, "nginx")
        try:
            wait_for("nginx", lambda: replies(port) == {404})
            type_line("proxy", proxy, typed["proxy"].replace("/usr/local/bin", str(top)))
            fleet.await_text("web.conf", "upstream web")
            configure("proxy_pass http://web;")
            server.send_signal(signal.SIGHUP)
            wait_for("a proxy without servers", lambda: replies(port) == {502}, 30)

            for number, value in enumerate((b"1.2.3.4:80; evil", b"300.1.1.1:80", b"1.2.3.4:99999", b"1.2.3.4:80\n", b"\xff", b"", b"[1::2::3]:80",
                                            b"nowhere.invalid:80", b"*:80", b"[.]:80")):
                put(webs[0], f"web%2Fbad{number}", value)
            backends = {name: Backend(name) for name in "ab"}
            for node, (name, backend) in zip(webs, backends.items()):
                address = f"127.0.0.1:{backend.server_port}"
                type_line(name, node, typed["web"].replace("10.1.0.11:8080", address).replace("localhost:8080", address))
            wait_for("both servers", lambda: replies(port) == {"a", "b"}, 30)
            check(fleet.text("web.conf").count("server ") == 2, f"a bad value was accepted: {fleet.text('web.conf')}")

            check(all(f'"svc/web/bad{number}"' in fleet.text("proxy.err") for number in range(10)), "a value was skipped silently")
            check("exit code 1. Retrying" in fleet.text("proxy.err"), "a failure of the DNS is not retried")
            for number in 6, 7:
                proxy.ask("DELETE", f"/v1/kv/fleet/svc%2Fweb%2Fbad{number}")
            for name, value, line in ("name", b"localhost:81", "server 127.0.0.1:81;"), ("ipv6", b"[::1]:82", "server [::1]:82;"):
                put(proxy, f"web%2F{name}", value)
                fleet.await_text("web.conf", line)
                proxy.ask("DELETE", f"/v1/kv/fleet/svc%2Fweb%2F{name}")
            wait_for("the two servers", lambda: fleet.text("web.conf").count("server ") == 2)

            written = (top / "web.conf").stat().st_mtime_ns
            for node in fleet.nodes:
                fleet.restart(node)
            for name in backends:
                await_renewal(proxy, f"web%2F{name}")
            check((top / "web.conf").stat().st_mtime_ns == written, "a rolling restart has reloaded nginx")
            backends["a"].is_healthy = False
            wait_for("the removal of the sick server", lambda: replies(port) == {"b"}, 30)
            backends["a"].is_healthy = True
            wait_for("its return", lambda: replies(port) == {"a", "b"}, 30)
            webs[1].kill()
            wait_for("the removal of the dead machine", lambda: replies(port) == {"a"}, 40)
        finally:
            server.terminate()
            server.wait(10 * PATIENCE)


if __name__ == "__main__":
    main(a_key_exists_only_while_its_check_succeeds, a_restart_of_each_node_changes_no_list,
         the_command_gets_an_export_and_is_repeated_until_it_succeeds, slips_are_refused_and_a_timeout_ends_the_watch,
         a_proxy_that_is_cut_off_keeps_its_list_and_applies_other_changes, two_proxies_that_are_cut_off_together_keep_their_lists,
         a_dead_nodes_key_goes_after_one_renewal_of_a_key_with_a_longer_life,
         a_key_that_was_never_renewed_expires_without_its_node, the_last_key_expires_only_if_its_node_responds,
         a_proxy_whose_clock_jumps_ahead_keeps_its_list, a_site_that_starts_offline_uses_its_own_keys_but_no_empty_or_incomplete_replica,
         an_ephemeral_node_deletes_its_keys_and_a_restored_node_ends_the_watch, the_recipe_keeps_the_upstreams_of_nginx_current)
