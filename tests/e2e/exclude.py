"""`share` and `send` omit the entries that --exclude and --exclude-from match, and no pattern misses silently."""
import io
import json
import pathlib
import re
import zipfile

from libsend import Machine
from libswarm import Swarm, check, main, wait_for
from libweb import LOOPBACK, Visitor, interrupt, read_tree
from patches import patches_of
from releases import expect, make, nodes
from updates import KIB, noise

SITE = {"index.html": b"page", ".env": b"secret", "api/.env": b"secret", ".git/config": b"secret", "a.log": b"secret", "keep.log": b"log",
        "logs/b.log": b"secret", "tmp/x": b"secret", "api/tmp": b"file", ".gitignore": b"index.html\n"}
KEPT = {name: data for name, data in SITE.items() if data != b"secret"}
MODES = [], ["--copy"]


def options_in(folder):
    (folder / "rules").write_text("# logs\r\n*.log\r\n!keep.log\r\n!.env\r\nunused", encoding="utf-16")
    return "--exclude", ".env", "--exclude-from", str(folder / "rules"), "--exclude", ".git", "--exclude", "tmp/"


def paths_of(node, link):
    return {entry["path"] for entry in node.json("GET", f"/v1/files/{link[6:58]}/entries")["entries"]}


def share_omits_the_matching_entries_and_warns_about_a_pattern_without_a_match():
    with nodes(1) as (top, node):
        site = make(top / "site", SITE | {"link.log": "index.html"})
        for mode in MODES:
            done = node.cli("share", site, *options_in(top), *mode, "--json")
            file = json.loads(expect(done))
            check(paths_of(node, file["link"]) == {*KEPT, "logs"} and file["skipped"] == 0 and not done.stderr, f"{file} {done.stderr}")
            shown = expect(node.cli("share", site, "--exclude", "site/.env", "-q", "--json", *mode), 0, "--exclude 'site/.env' matched nothing")
            check(json.loads(shown)["unmatched"] == ["site/.env"], shown)
            done = node.cli("share", site / "api", site / "logs", site / "a.log", "--exclude", ".env", "--exclude", "a.*", *mode)
            check(len(expect(done, 0, "excluded: ").split()) == 2 and b"matched nothing" not in done.stderr, str(done))
        file = node.json("POST", "/v1/files", {"path": str(site), "exclude": [".*", "none"], "exclude_text": "*.log\ntmp\n"})
        check(paths_of(node, file["link"]) == {"index.html", "api", "logs"} and file["unmatched"] == ["none"], str(file))


def a_faulty_pattern_or_an_excluded_path_shares_nothing():
    with nodes(1) as (top, node):
        site = make(top / "site", SITE | {"alias": ".env"})
        make(top / "bad", {"fault": b"a\n*.{key,pem}\n", "binary": b"abcd\0\1\2\xff\xfe", "large": b"a\n" * 20_000})
        for pattern in "", "#a", "a\nb", "a\rb", "./.env", "[a", "a\\b", " a", "a #b":
            expect(node.cli("share", site, "--exclude", pattern), 2, "invalid --exclude")
            node.json("POST", "/v1/files", {"path": str(site), "exclude": [pattern]}, expect=(400,))
        for name, text in ("fault", "line 2 "), ("binary", "text"), ("large", "32 KiB"), ("missing", "cannot read"), ("", "regular"):
            expect(node.cli("share", site, "--exclude-from", top / "bad" / name), 2, text)
        node.json("POST", "/v1/files", {"path": str(site), "exclude_text": "(?i)a"}, expect=(400,))
        for query in "exclude=.env", f"to={node.id}":
            node.json("POST", f"/v1/files?{query}", {"path": str(site)}, expect=(400,))
        for path, pattern in (".env", ".env"), ("alias", ".env"), ("alias", "alias"), (".git/", ".git/"):
            expect(node.cli("share", f"{site}/{path}", "--exclude", pattern), 6, "exclude every PATH")
            node.json("POST", "/v1/files", {"path": f"{site}/{path}", "exclude": [pattern]}, expect=(403,))
        check(not node.json("GET", "/v1/files")["files"], "a refused share is listed")
        check(paths_of(node, expect(node.cli("share", f"{site}/tmp/.", "--exclude", "tmp"))) == {"x"}, "the folder's own name was matched")


def a_named_relative_path_is_matched_with_its_folders():
    with nodes(1) as (top, node):
        site = make(top / "site", SITE)
        (top / "rules").write_text(".*\n/tmp/x\nlogs/\n")
        paths = "./tmp/x", "logs/b.log", "../site/.git/config", "../site/index.html", "./api/tmp"
        shown = expect(node.cli("share", *paths, "--exclude-from", top / "rules", "--json", cwd=site))
        check([json.loads(line)["name"] for line in shown.splitlines()] == ["index.html", "tmp"], shown)


def a_pattern_matches_under_the_typed_path():
    with nodes(1) as (top, node):
        project = make(top / "project", {"config/master.key": b"secret", "config/routes": b"1", "log/a.log": b"secret", "log/.keep": b"1",
                                         "log/own.log": b"1", "config/config/routes": b"1"})
        (top / "rules").write_text("!*.key\n/config/master.key\n/log/*\n!/log/.keep\n!/own.log\n")
        for mode in MODES:
            links = expect(node.cli("share", "config", "./log/", "log/.", "--exclude-from", top / "rules", *mode, cwd=project)).split()
            found = [paths_of(node, link) for link in links]
            check(found == [{"routes", "config/routes"}, {".keep", "own.log"}, {".keep", "own.log", "a.log"}], str(found))
        for mode in MODES:
            expect(node.cli("share", "config", "--exclude", "config/*", *mode, cwd=project), 0, "the share contains no data")
        first = expect(node.cli("share", make(top / "v1", {"key-1": noise(KIB), "app-1": noise(KIB, 1)})))
        for number, mode in enumerate(MODES):
            make(top / "dist", {"key-2": noise(KIB) + bytes([number]), "app-2": noise(KIB, 1) + b"!"})
            file = json.loads(expect(node.cli("share", "dist", "--since", first, "--exclude", "/dist/key-1", "--json", *mode, cwd=top)))
            check(file["renamed"] == [{"from": "app-1", "to": "app-2"}], str(file))


def the_folders_own_ignore_file_has_the_meaning_of_git():
    with Swarm() as swarm, Machine(swarm, "alice") as alice:
        node, = swarm.start(1)
        kept = {".gitignore": b"/shop\n!/shop/\nshop/static/\n*.csv\n!shop/*.csv\n", "static/logo": b"1", "shop/countries.csv": b"1", "shop/views": b"1"}
        shop = make(alice.home / "shop", kept | dict.fromkeys(("customers.csv", "shop/static/bundle", "first", "last", "single"), b"secret"))
        make(alice.home / "tool", {".gitignore": b"/tool\n", "main.go": b"1", "tool": b"secret"})
        for name in "first", "last":
            (alice.home / name).write_text(f"# The typed path still counts in this file.\n/shop/{name}")
        options = "--exclude-from", "first", "--exclude-from", "shop/.gitignore", "--exclude-from", "last", "--exclude", "shop/single"
        for mode in MODES:
            found = paths_of(node, expect(node.cli("share", "shop", *options, *mode, cwd=alice.home)))
            check(found == set(kept), str(found))
            found = paths_of(node, expect(node.cli("share", "tool", "--exclude-from", alice.home / "tool/.gitignore", *mode, cwd=alice.home)))
            check(found == {".gitignore", "main.go"}, str(found))
        process, url = alice.host("send", "--web", "shop", *options, *LOOPBACK)
        names = zipfile.ZipFile(io.BytesIO(Visitor(url).enter().ask("GET", "zip/1").body)).namelist()
        interrupt(alice, process, 0, "")
        check(set(names) == {f"shop/{name}" for name in kept}, str(names))
        process, code = alice.host("send", "shop", *options, "--via", node.address)
        alice.run("receive", code, "--yes", "-o", "in", "--via", node.address)
        alice.ends(process)
        check({str(path.relative_to(alice.home / "in/shop")) for path in alice.home.glob("in/**/*") if path.is_file()} == set(kept), "send differs")
        for ranges in "1", "0-1", "2-1", "1-2,2-3", "1-,3-4", "-", "a", "9" * 30 + "-":
            refusal = node.json("POST", f"/v1/files?exclude_own={ranges}", {"path": str(shop), "exclude_text": "a\n"}, expect=(400,))
            check("exclude_own" in str(refusal), str(refusal))


def a_path_inside_another_path_is_refused_beside_a_pattern():
    with nodes(1) as (top, node):
        site = make(top / "site", {"a.key": b"secret", "b.key": b"secret", "c.key": "/etc/hostname", "sub/page": b"page", "sub2/page": b"other"})
        for command in "share", "send":
            for inner in "b.key", "c.key", "sub/", site / "sub/page":
                expect(node.cli(command, ".", "--exclude", "a.key", inner, cwd=site), 2, "put the pattern in quotes")
        check(not node.json("GET", "/v1/files")["files"], "a refused share is listed")
        expect(node.cli("share", "sub", "sub2", "b.key", "--exclude", "a.key", cwd=site))
        expect(node.cli("share", ".", "b.key", cwd=site))


def a_line_of_rsync_or_an_absolute_path_is_honoured_or_refused():
    with nodes(1) as (top, node):
        kept = {"page": b"page", "sub/own": b"1", "- dash": b"1"}
        site = make(top / "site", kept | {"tls/a.pem": b"secret", "sub/conf/key": b"secret", "own": b"secret", "named": b"secret", "cache/x": b"secret"})
        first = top.parts[1]
        for mode in MODES:
            for text in ("- *.pem\n- conf/key\n- /own\n- /site/named\n- cache/\n",
                         f"{site}/tls/*.pem\n{site}/sub/conf/key\n{top}/*/own\n{site}/named\n{site}/cache/\n/{first}/*\n**/{first}/**\n"):
                (top / "rules").write_text(text)
                for path in site, ".":
                    link = expect(node.cli("share", path, "--exclude-from", top / "rules", *mode, cwd=site))
                    check(paths_of(node, link) == {*kept, "tls", "sub/conf"}, f"{text}: {paths_of(node, link)}")
            expect(node.cli("share", "own", "--exclude", site / "own", *mode, cwd=site), 6, "exclude every PATH")
            check("- dash" not in paths_of(node, expect(node.cli("share", site, "--exclude", "\\- dash", *mode))), "the escape was ignored")
            check(json.loads(expect(node.cli("share", site, "--exclude", "- none", "--json", *mode)))["unmatched"] == ["- none"], "wrong pattern")
            before = len(node.json("GET", "/v1/files")["files"])
            for text, why in ("a\n+ *.html\n- *\n", "line 2 "), ("- a/***", "rsync"), (f"/{first}/**/*.pem", "may or may not be an absolute path"):
                (top / "rules").write_text(text)
                expect(node.cli("share", site, "--exclude-from", top / "rules", *mode), 2, why)
            check(len(node.json("GET", "/v1/files")["files"]) == before, "a refused share is listed")


def a_followed_link_does_not_lead_to_an_excluded_entry():
    with nodes(1) as (top, node):
        make(top / "outside", {".git/config": b"secret", "settings": b"secret", "fine": b"fine"})
        site = make(top / "site", {"conf/key": b"secret", "conf/open": b"open", "public": "conf", "direct": "conf/key", ".env": "../outside/settings",
                                   "chain": ".env", "far": "../outside/.git/config", "dots": "../outside/.git/.", "fine": "../outside/fine"})
        for mode in MODES:
            link = expect(node.cli("share", site, "--symlinks", "follow", "--exclude", "conf/key", "--exclude", ".env", "--exclude", ".git/", *mode))
            check(paths_of(node, link) == {"conf/open", "public/open", "fine"}, str(paths_of(node, link)))


def a_patch_uses_no_excluded_old_file():
    with nodes(1) as (top, node):
        first = expect(node.cli("share", make(top / "v1", {"data-1": noise(KIB), "app-1": noise(KIB, 1)})))
        single = expect(node.cli("share", top / "v1/data-1"))
        for number, mode in enumerate(MODES):
            new = make(top / f"new{number}", {"data-2": noise(KIB) + bytes([number]), "app-2": noise(KIB, 1) + b"!"})
            file = json.loads(expect(node.cli("share", new, "--since", first, "--exclude", "data-1", "--json", *mode)))
            check(file["renamed"] == [{"from": "app-1", "to": "app-2"}], str(file))
            link = expect(node.cli("share", new / "data-2", "--since", single, "--exclude", "data-1", *mode), 0, "exclude the old file")
            check("patch=" not in link, "the excluded file is a base")
            twice = make(top / f"twice{number}", {"data-2": noise(KIB) + bytes([number])})
            check("patch=" in expect(node.cli("share", twice, "--since", first, *mode)), "the first share has no patch")
            check("patch=" in expect(node.cli("share", twice, "--since", "ghost:" + "b" * 51 + "a", *mode)), "a share without patterns has deleted the patch")
            check("patch=" not in expect(node.cli("share", twice, "--since", first, "--exclude", "data-1", *mode)), "the earlier patch was kept")
        wait_for("the deletion of the earlier patches", lambda: len(patches_of(node)) == len(MODES))
        expect(node.cli("share", "-", "--since", single, "--exclude", "data-1", stdin=b"a"), 2, "stdin")


def send_omits_the_matching_entries_with_a_code_and_with_a_browser():
    with Swarm() as swarm, Machine(swarm, "alice") as alice, Machine(swarm, "bob") as bob:
        hub, = swarm.start(1)
        make(alice.home / "site", SITE)
        make(alice.home / "tmp/tmp", {"own": b"own"})
        (alice.home / "named.log").write_bytes(b"secret")
        words = "site", "named.log", "tmp/tmp/.", *options_in(pathlib.Path(swarm.dir)), "--exclude", "site/b.log"
        expected = {f"site/{name}": data for name, data in KEPT.items()} | {"tmp/own": b"own"}
        process, code = alice.host("send", *words, "--via", hub.address)
        bob.run("receive", code, "--yes", "-o", "in", "--via", hub.address)
        alice.ends(process, 0, "--exclude 'site/b.log' matched nothing")
        check(read_tree(bob.home / "in") == expected, str(read_tree(bob.home / "in")))
        process, url = alice.host("send", "--web", *words, *LOOPBACK)
        visitor = Visitor(url).enter()
        archives = [body for target in re.findall(r'<a [^>]*href="([^"]*)"', visitor.ask("GET").body.decode())
                    if (body := visitor.ask("GET", target).body).startswith(b"PK")]
        with zipfile.ZipFile(io.BytesIO(max(archives, key=len))) as archive:
            received = {name: archive.read(name) for name in archive.namelist() if not name.endswith("/")}
        check(received == expected, str(received))
        interrupt(alice, process, 0, "--exclude 'site/b.log' matched nothing")


if __name__ == "__main__":
    main(share_omits_the_matching_entries_and_warns_about_a_pattern_without_a_match, a_faulty_pattern_or_an_excluded_path_shares_nothing,
         a_named_relative_path_is_matched_with_its_folders, a_pattern_matches_under_the_typed_path,
         a_path_inside_another_path_is_refused_beside_a_pattern,
         the_folders_own_ignore_file_has_the_meaning_of_git, a_line_of_rsync_or_an_absolute_path_is_honoured_or_refused,
         a_followed_link_does_not_lead_to_an_excluded_entry, a_patch_uses_no_excluded_old_file,
         send_omits_the_matching_entries_with_a_code_and_with_a_browser)
