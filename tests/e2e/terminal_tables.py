"""Every table of the command line is printed on a wide and on a narrow terminal. A pipe gets another format, so other tests miss them."""
import contextlib
import fcntl
import os
import pathlib
import pty
import re
import select
import shlex
import struct
import subprocess
import termios

from fleet_health import found_fleet
from libswarm import PATIENCE, PROGRAM, Swarm, check, main, wait_for
from spaces import put

CLI = pathlib.Path(__file__).resolve().parents[2] / "cli"
WIDE, NARROW = 400, 72
LONG = "a-long-name-" * 5
COMMANDS = [["peers"], ["crawl"], ["files"], ["folder", "list"], ["kv", "space", "list"], ["kv", "list", "fleet/"], ["kv", "list", "fleet/", "--long"],
            ["kv", "history", "fleet/"], ["kv", "space", "members", "fleet"], ["kv", "space", "members", "fleet", "--health"]]
COMPLETE = [["kv", "space", "list", "-v"], ["kv", "space", "members", "fleet", "-v"]]  # These tables never shorten an id.
COMPLETE_ID = re.compile(r"\b[a-z2-7]{52}\b")
END_OF_FRAME = b"\x1b[J"


def headings_in_sources():
    tables = (table for file in CLI.rglob("*.c") for table in re.findall(r"struct gn_listing_column \w+\[\] = (.*?);", file.read_text(), re.S))
    return {tuple(re.findall(r'\.title = [^"{}]*"(.*?)"', table)) for table in tables}


def lines_on_terminal(node, words, columns, quiet=True, codes=(0,)):
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 50, columns, 0, 0))
    process = subprocess.Popen([PROGRAM, "--data-dir", node.dir, *["--quiet"] * quiet, *words], stdin=theirs, stdout=theirs, stderr=theirs)
    os.close(theirs)
    output = b""
    with contextlib.suppress(OSError):  # The command has closed the terminal.
        while select.select([ours], [], [], 60 * PATIENCE)[0]:
            output += os.read(ours, 65536)
            if END_OF_FRAME in output:
                os.write(ours, b"q")
    os.close(ours)
    check(process.wait(10 * PATIENCE) in codes, f"{words} has exited with {process.returncode}: {output}")
    return re.sub(r"\x1b\[[?\d;]*[a-zA-Z]", "", output.decode()).splitlines()


def check_tables(node, words):
    """Returns the cells of each line on the wide terminal."""
    rows = [line for line in lines_on_terminal(node, words, NARROW) if len(re.split(r"  +", line)) > 2]  # Other lines may wrap.
    check(all(len(row) <= NARROW for row in rows), f"{words}: {rows}")
    return {tuple(re.split(r"  +", line.strip())) for line in lines_on_terminal(node, words, WIDE)}


def start_slow_download(node, provider):
    path = pathlib.Path(provider.dir + LONG)
    path.write_bytes(os.urandom(8 << 20))
    link = provider.cli("share", path).stdout.decode().strip()
    check((done := provider.cli("limits", "up=50kB")).returncode == 0, done)
    node.json("POST", "/v1/transfers", {"link": link})


def every_table_is_printed_and_fits_its_terminal():
    with Swarm(["--report-to", "fleet"]) as swarm:
        node, other = swarm.start(2)
        found_fleet([node, other])
        put(node, "fleet", LONG, LONG)
        folder = pathlib.Path(swarm.dir) / LONG
        folder.mkdir()
        for words in (["peers", "name", "other", other.id], ["folder", "create", folder], ["share", __file__]):
            check((done := node.cli(*words)).returncode == 0, done)
        for step in "key", "fetch", "command":  # These followers make two columns too long.
            node.json("PUT", f"/v1/followers/{step}", {"key": LONG, "release": "", "step": step, "state": "busy"}, expect=(204,))
        printed = set().union(*(check_tables(node, words) for words in COMMANDS))
        printed |= {tuple(re.split(r"  +", line.strip())) for words in COMPLETE for line in lines_on_terminal(node, words, NARROW)}
        start_slow_download(node, other)
        start_slow_download(other, node)
        wait_for("an upload", lambda: node.json("GET", "/v1/transfers")["uploads"], 60)
        printed |= check_tables(node, ["top"])
        headings = headings_in_sources()
        check(len(headings) > len(COMMANDS) and headings <= printed, f"no command has printed these tables: {headings - printed}")


def shown(node, command):
    return "\n".join(lines_on_terminal(node, shlex.split(command), WIDE, quiet=False))


def follow_advice(node, text, start):
    return shown(node, re.search(f"'ghostnet ({start}[^']*)'", text)[1])


def a_terminal_shows_names_that_the_commands_accept():
    with Swarm() as swarm:
        desk, laptop = swarm.start(2)
        shown(desk, f"peers name laptop {laptop.id}")
        created = shown(desk, "kv space new --name home")
        check(len(created.splitlines()) == 2 and follow_advice(desk, created, "kv put home/KEY VALUE").endswith("\nstored, never expires"), created)
        unnamed, advice = shown(desk, "kv space new").splitlines()
        follow_advice(desk, advice, f"kv put KEY VALUE --space {unnamed[:8]}")
        check(shown(desk, f"kv get {unnamed}/KEY") == "VALUE", "a short id selects another space")
        check([line.split()[0] for line in shown(desk, "kv space list").splitlines()[1:3]] in (["home", unnamed[:8]], [unnamed[:8], "home"]), "the list")
        while not unnamed[0].isalpha():  # A name starts with a letter.
            unnamed = shown(desk, "kv space new").splitlines()[0]
        shown(desk, f"kv space new --name {unnamed[:8]}")
        check(unnamed in shown(desk, "kv space list"), "the list shows a short id that selects another space")

        ticket, advice = shown(desk, "kv space invite home --write --name laptop").splitlines()
        check("'ghostnet kv put home/KEY VALUE'" in shown(laptop, f"kv space join '{ticket}'"), "the advice after a join")
        check("stored on 2 nodes" in shown(desk, "kv put home/a b --wait 2") and "stored on" in shown(desk, "kv put a b --space own"), "the counts")
        check(b"stored on 1 node" in desk.cli("kv", "put", f"{unnamed}/a", "b").stderr, "a pipe has lost the count")
        shown(desk, "kv space voters home self laptop")
        shown(desk, "config set expose.service 'ssh 22 allow=laptop'")
        folder = pathlib.Path(swarm.dir, "Notes")
        folder.mkdir()
        check(len(shown(desk, f"folder add {folder}").splitlines()) == 2, "folder add gives more than one line of advice")
        shown(laptop, f"folder join '{shown(desk, 'folder invite Notes --write').splitlines()[0]}' {folder}2")
        wait_for("the folder's member", lambda: laptop.id.encode() in desk.cli("folder", "members", "Notes").stdout, 30)
        for command in "kv space members home", "kv space voters home", "folder status Notes", "folder members Notes", "streams", "ping laptop", "connect laptop":
            text = shown(desk, command)
            check("laptop" in text and not COMPLETE_ID.search(text) and "decider" not in text, f"{command}: {text}")
            check(laptop.id in shown(desk, f"{command} -v") and laptop.id.encode() in desk.cli(*command.split()).stdout, f"{command} hides the id")
        shown(laptop, f"config set expose.service 'ssh 22 allow={desk.id}'")
        shown(laptop, "service revoke ssh " + re.search(r"allows (\w{8})$", shown(laptop, "streams"))[1])
        check(desk.id not in shown(laptop, "streams -v"), "the short id has revoked nothing")
        check("decider" in shown(desk, "kv space members home -v"), "-v shows no deciders")

        # A name that two tickets have, or that needs quotes, cannot stand for its writer.
        for name in "laptop", "'my phone'", "''":
            other = shown(desk, f"kv space invite home --write --name {name}")
            follow_advice(desk, other, "kv space revoke home [a-z2-7]{8}")
        check([w["revoked"] for w in desk.json("GET", "/v1/spaces/home/writers")["writers"]].count(False) == 1, "the advice revokes other writers")
        follow_advice(desk, advice, "kv space revoke home laptop")


def a_terminal_shows_no_internal_terms_and_the_commands_agree():
    with Swarm() as swarm:
        node, other = swarm.start(2)
        found_fleet([node, other])
        check(len(shown(node, f"network new-key {swarm.dir}/key").splitlines()) == 2, "new-key gives more than one line of advice")
        for typed, expected in ("200kB", "200 kB/s"), ("1.5MB", "1.5 MB/s"), ("500KiB", "500 KiB/s"), ("2MiB", "2.0 MiB/s"):
            check(re.search(f"(?m)^up +{expected}", text := shown(node, f"limits up={typed}")), text)
        check(b"195 KiB/s" in node.cli("limits", "up=200kB").stdout, "a pipe has another unit")
        check(re.search(r"clock +(correct|agrees|looks plausible)", text := shown(node, "status")) and "decider" not in text, text)
        doctor = lines_on_terminal(node, ["doctor"], WIDE, codes=(0, 1))
        check(re.match("ok|warn|fail", doctor[0]) and any(re.match("ok +clock", line) for line in doctor), doctor)
        check(node.cli("doctor").stdout.startswith(b"reachability  "), "a pipe has lost the lines above the checks")
        health = "\n".join(lines_on_terminal(node, ["kv", "space", "members", "fleet", "--health"], WIDE, quiet=False, codes=(1,)))
        check("report-to" in health and "0.8.0" not in health, health)


if __name__ == "__main__":
    main(every_table_is_printed_and_fits_its_terminal, a_terminal_shows_names_that_the_commands_accept,
         a_terminal_shows_no_internal_terms_and_the_commands_agree)
