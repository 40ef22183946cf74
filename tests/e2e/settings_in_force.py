"""A node uses the settings that its user believes are in force, or says that it does not."""
import os
import subprocess

from libswarm import PROGRAM, SANITIZED, Node, Swarm, check, extended, main, run, wait_for
from limits import MB, configured, limits, relayed, set_limit, share


def write(path, text):
    with open(path, "w") as f:
        f.write(text)
    os.chmod(path, 0o600)
    return path


def reload(node):
    return {c["name"]: c["applied"] for c in node.json("POST", "/v1/config/reload")["changes"]}


def saved_in_store(node, name):
    """Returns true once the store has committed this metadata key."""
    with open(os.path.join(node.dir, "store", "data.mdb"), "rb") as f:
        if name not in f.read():
            return False
    # The file contains the key before its transaction is committed. A put returns only after a later commit.
    put = node.cli("kv", "put", "barrier", "1", "--space", "own")
    check(put.returncode == 0, put.stderr)
    return True


def month_usage_survives_a_kill():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        set_limit(taker, "month", "50MB")
        check(taker.cli("fetch", share(swarm, giver, 3 * MB), "-o", os.path.join(swarm.dir, "copy")).returncode == 0, "fetch failed")
        wait_for("the usage to be saved", lambda: saved_in_store(taker, b"limits.used"))
        wait_for("the usage to be counted", lambda: limits(taker)["month"]["used"] >= 3 * MB)
        taker.kill()
        used = limits(taker.start().wait_ready())["month"]["used"]
        check(used >= 2.7 * MB, f"only {used} bytes are remembered")


@extended
def relay_month_usage_survives_a_kill():
    def load(node):
        command = [os.path.join(os.path.dirname(PROGRAM), "bench_relay"), node.address, "--homes", "2", "--askers", "4", "--kib", "4096", "--seconds", "2"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as others:
            try:
                wait_for("the allowance to be used up", lambda: b"relay-month is used up" in node.cli("doctor").stdout)
            finally:
                others.kill()
        return relayed(node)

    with Swarm(["--mode", "server", "--relay", "on", "--relay-month", "200kB"]) as swarm:
        (node,) = swarm.start(1)
        first = load(node)
        check(first > 100000, f"the load relayed only {first} bytes")
        wait_for("the usage to be saved", lambda: saved_in_store(node, b"limits.relayed"))
        node.kill()
        second = load(node.start().wait_ready())
        check(first + second < 220000, f"{first} and {second} bytes were relayed, but the allowance is 200,000")


@extended
def fetch_names_the_local_limit_that_stops_it():
    with Swarm() as swarm:
        giver, taker = swarm.start(2)
        set_limit(taker, "month", "1MB")
        body = {"link": share(swarm, giver, 30 * MB), "path": os.path.join(swarm.dir, "copy")}
        number = taker.json("POST", "/v1/transfers", body)["id"]
        wait_for("the log to name the limit", lambda: "own limit 'month'" in taker.tail(), 20)
        set_limit(taker, "month", "0")
        wait_for("the download to finish", lambda: taker.json("GET", f"/v1/transfers/{number}")["state"] == "done", 60)


def a_rate_set_by_the_user_overrides_the_schedule_until_a_reload():
    with Swarm() as swarm:
        node = configured(swarm, "[limits]\nschedule = 00:00-24:00 up=5MB down=7MB\n")
        set_limit(node, "up", "100kB")
        now = limits(node)
        check((now["up"]["value"], now["up"]["scheduled"], now["down"]["value"]) == (100000, False, 7 * MB), f"{now}")
        check(reload(node) == {"schedule": True}, "the reload does not report the schedule")
        check(limits(node)["up"]["value"] == 5 * MB, "the schedule is still suspended")


def reload_reports_new_content_in_files_that_settings_name():
    with Swarm() as swarm:
        key = write(os.path.join(swarm.dir, "key"), "the first secret of this network")
        login = write(os.path.join(swarm.dir, "login"), "user:first")
        node = configured(swarm, f"[node]\nnetwork-key = {key}\n[nat]\nturn-login = {login}\n")
        check(reload(node) == {}, "a change is reported although there is none")
        write(key, "the second secret of this network")
        write(login, "user:second")
        for _ in range(2):
            check(reload(node) == {"network-key": False, "turn-login": False}, "a restart is not requested")
        write(key, "the first secret of this network")
        check(reload(node) == {"turn-login": False}, "the restored key is reported")


def reload_fails_when_the_new_certificate_is_rejected():
    with Swarm() as swarm:
        one, other = swarm.start(2, ["--api-tls", "127.0.0.1:0"])
        cert, key = os.path.join(one.dir, "api.crt"), os.path.join(one.dir, "api.key")
        node = Node(swarm, 7, ["--api-tls", "127.0.0.1:0", "--api-cert", cert, "--api-key", key]).start().wait_ready()
        os.replace(os.path.join(other.dir, "api.crt"), cert)
        done = node.cli("config", "reload")
        check(done.returncode != 0 and b"certificate" in done.stderr, f"{done}")
        os.replace(os.path.join(other.dir, "api.key"), key)
        check(reload(node).get("key") is True, "the matching key is not applied")


def a_tilde_in_a_path_option_is_the_home_folder():
    with Swarm() as swarm:
        (node,) = swarm.start(1)
        here = os.path.join(swarm.dir, "elsewhere")
        os.mkdir(here)
        link = share(swarm, node, 100)
        env = dict(os.environ, HOME=swarm.dir)
        done = run("--data-dir=~/n0", "fetch", link, "--output=~/copy", env=env, cwd=here)
        check(done.returncode == 0 and os.path.getsize(os.path.join(swarm.dir, "copy")) == 100, f"{done}")
        done = run("--data-dir=~no-such-user/n0", "status", env=env, cwd=here)
        check(done.returncode == 2 and os.listdir(here) == [], f"{done}")


if __name__ == "__main__":
    slow = () if SANITIZED else (relay_month_usage_survives_a_kill, fetch_names_the_local_limit_that_stops_it)
    main(*slow, month_usage_survives_a_kill,
         a_rate_set_by_the_user_overrides_the_schedule_until_a_reload, reload_reports_new_content_in_files_that_settings_name,
         reload_fails_when_the_new_certificate_is_rejected, a_tilde_in_a_path_option_is_the_home_folder)
