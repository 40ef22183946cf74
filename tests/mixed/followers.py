"""A directory that the `follow` of 0.9.0 has filled loses no file that a program has written, and that release can use it again.

usage: followers.py OLD_PROGRAM; GN_PROGRAM is the new one. `./dev mixed` builds the old one.
"""
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from follow import KEY, Site, expect, files_of, new_site  # noqa: E402 - the path comes first
from libswarm import PROGRAM, check, main  # noqa: E402

OLD = os.path.abspath(sys.argv.pop(1))
# The program stores an upload during the health check, and edits a file of the release without changing its size.
COMMAND = "mkdir -p node_modules uploads && echo m > node_modules/m && cp version uploads/early && printf x | dd of=changed conv=notrunc status=none"


def follow_with(program: str, s: Site, link: str, *options: str) -> None:
    s.put(link)
    expect(subprocess.run([program, "--data-dir", s.web.dir, "follow", KEY, s.app, "--once", *options], capture_output=True, timeout=60, check=False))


def the_files_of_a_program_survive_the_upgrade() -> None:
    with new_site() as s:
        links = [s.share(number) for number in range(6)]
        for link in links[:2]:
            follow_with(OLD, s, link, "--exec", COMMAND)
            (s.app / "current/database").write_bytes(b"orders")
        follow_with(PROGRAM, s, links[0])
        check((s.app / "current/database").exists(), "the rollback has not used the kept version")
        for link in links[2:4]:
            follow_with(PROGRAM, s, link)
        expected = [{"version": b"%d\n" % n, "uploads/early": b"%d\n" % n, "database": b"orders", "changed": b"x" + files_of(n)["changed"][1:],
                     f"only/{n}": files_of(n)[f"only/{n}"]} for n in range(2)]
        check(sorted(s.saved(), key=lambda tree: tree["version"]) == expected, f"{[sorted(tree) for tree in s.saved()]}")
        (s.app / "current/database").write_bytes(b"later orders")
        for link in links[4:]:
            follow_with(OLD, s, link)
        check(len(s.versions()) == 2 and [tree for tree in s.saved() if tree not in expected] == [{"database": b"later orders"}], "the return has failed")


if __name__ == "__main__":
    main(the_files_of_a_program_survive_the_upgrade)
