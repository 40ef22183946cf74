"""Synced folders cope with the files of real programs: SQLite databases and growing logs."""
import contextlib
import os
import sqlite3
import subprocess
import sys

from folders import settle, start
from libswarm import Swarm, check, extended, main, wait_for


def commit_rows(member, count, crashes=False):
    script = "pragma journal_mode=wal; create table if not exists t(x);" + "insert into t values (1);" * count
    subprocess.run([sys.executable, "-c", f"import os, sqlite3; c = sqlite3.connect('x.db'); c.executescript({script!r}); "
                    + ("os._exit(0)" if crashes else "c.close()")], cwd=member.root, check=True)


def count_rows(path):
    with contextlib.closing(sqlite3.connect(path)) as database:
        check(database.execute("pragma integrity_check").fetchone() == ("ok",), f"{path} is damaged")
        return database.execute("select count(*) from t").fetchone()[0]


@extended
def the_rows_of_a_crashed_program_arrive_and_survive_a_conflict():
    with Swarm() as swarm:
        a, b = start(swarm, "write")
        commit_rows(a, 1, crashes=True)
        b.reach("synced")
        settle(a, b)
        check(count_rows(b.root / "x.db") == 1, "the row in the log")
        settle(b, a)
        b.folder("pause")
        commit_rows(a, 2)
        commit_rows(b, 5, crashes=True)
        b.folder("resume")
        settle(b, a)
        rows = sorted(count_rows(path) for path in a.root.glob("*.db"))
        check(rows == [3, 6], f"{rows}")
        swarm.drain()


@extended
def a_log_arrives_while_it_grows_without_a_pause():
    with Swarm() as swarm:
        a, b = start(swarm, "read")
        with open(a.root / "log", "wb", buffering=0) as log:
            log.write(os.urandom(2_500_000).hex().encode())
            wait_for("the log", lambda: log.write(b"line\n") and (b.root / "log").exists(), 40)
        check((a.root / "log").read_bytes().startswith((b.root / "log").read_bytes()), "the start of the log")
        settle(a, b)
        check(b.status()["received_bytes"] < 6_000_000, "the log was sent twice")
        swarm.drain()


if __name__ == "__main__":
    main(the_rows_of_a_crashed_program_arrive_and_survive_a_conflict, a_log_arrives_while_it_grows_without_a_pause)
