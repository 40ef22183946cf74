#!/usr/bin/env python3
"""peer_tutorial.py - the program of docs/library/peer-program.md compiles against the installed library, and behaves as the page says."""
import re

from _tutorial import blocks_of, workspace

PAGE = "docs/library/peer-program.md"

with workspace() as w:
    w.build("tally", PAGE)
    w.env["TALLY_LISTEN"] = "127.0.0.1:0"
    w.env.pop("TALLY_BOOTSTRAP", None)
    server = w.start("./tally", "server")
    ticket = server.stdout.readline().strip()

    def expect(folder, request, code, response, remote=ticket):
        client = w.start("./tally", folder, remote, request)
        got = client.communicate(timeout=120)[0].strip(), client.returncode
        assert got == (response, code), f"{request}: expected {response, code}, got {got}"

    session = re.findall(r"^\$ \./tally (\w+) .* '(.*)'\n(.*)", blocks_of(PAGE, "console")[0], re.M)
    assert len(session) == 4, session
    for name, text, output in session:
        expect(name, text, 0, output)
    expect("bob", "dance", 1, "error expected 'vote CHOICE' or 'count CHOICE'")
    expect("bob", "vote " + "x" * 251, 1, "")
    expect("bob", "vote coffee", 1, "", remote="not-a-ticket")
    expect("bob", "count tea", 0, "ok 1")
    server.terminate()
    assert server.wait(60) == 0
print("the tutorial's program works")
