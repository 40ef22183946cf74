"""Each kind of file, saved in each form that editors and spreadsheets write: the result is that of the clean file, or a message that names
the cause and the line."""
import json
import pathlib
import re
import shutil
import subprocess
import tempfile

from exclude import paths_of
from kv_files import Importer
from libswarm import Swarm, check, main, run
from releases import expect, make, nodes

WIDE = "\u5199\u771f\u30002024"  # A Japanese keyboard types this wide space.


def encodings_of(text):
    """Yields the name and the bytes of each form that must give the same result as `text`."""
    for ending in "\n", "\r\n", "\r":
        lines = text.replace("\n", ending)
        for encoding, mark in ("utf-8", ""), ("utf-8", "\ufeff"), ("utf-16-le", "\ufeff"), ("utf-16-be", "\ufeff"):
            yield f"{encoding} with {mark!r} and {ending!r}", (mark + lines).encode(encoding)
    yield "no final newline", text.rstrip("\n").encode()
    yield "a final Ctrl-Z", text.encode() + b"\x1a"
    yield "a comment in Latin-1", b"# Z\xfcrich\n" + text.encode()


def ambiguous_forms_of(text):
    """Yields the bytes, the line and the cause of each form that must be refused."""
    first, rest = text.split("\n", 1)
    yield text.encode("utf-16-le"), 1, "byte order mark"
    yield text.encode("utf-16-be"), 1, "byte order mark"
    yield f"{first}\n".encode() + rest.encode("utf-16-le"), 2, "byte order mark"  # PowerShell's >> appends UTF-16.
    yield f"\ufeff{first}\n".encode("utf-16-le") + b"\x00\xd8", 2, "invalid UTF-16"
    for encoding in "utf-16-le", "utf-16-be":  # The >> of other shells appends UTF-8, whose length can be even or odd.
        for line in b"a.key\n", b"id.key\n", b".env\r\n":
            yield f"\ufeff{first}\n".encode(encoding) + line, 2, "UTF-8"


def padded(text):
    """Yields the lines of `text` with unusual spaces around their names and values."""
    for space in "\u00a0", "\u202f", "\u3000":
        yield text.replace(" = ", f"{space}={space}").replace("\n", f"{space}\n")


def tables_of(rows):
    """Yields the forms in which spreadsheets save `rows`."""
    for separator in ",", ";", "\t":
        for cell in "{}", '"{}"', "\u00a0{}\u00a0":
            yield "".join(separator.join(map(cell.format, row)) + "\n" for row in rows)
        plain = "".join(separator.join(row) + "\n" for row in rows)
        yield plain.replace("\n", f"{separator}\n") + 3 * separator + "\n"
        yield f"sep={separator}\n{plain}"
        yield "".join(separator.join(f'"{cell}"'.replace(".", ",") for cell in row) + "\n" for row in rows)
        if separator != ",":
            yield plain.replace(".", ",")


def check_refusal(read, data, line, cause):
    result, message = read(data)
    check(result is None and cause in message and re.search(rf"(:|line ){line}\b", message), f"{data!r}: {result}, {message}")


def check_forms(read, text, variants=(), latin1=None):
    """`read` returns a result and the messages for some bytes; the result is None after a refusal. `latin1` is a word of a value in `text`.
    Returns the result of the clean file."""
    clean, message = read(text.encode())
    check(clean, f"the clean file is refused: {message}")
    for name, data in [*encodings_of(text), *((repr(variant), variant.encode()) for variant in variants)]:
        result, message = read(data)
        check(result == clean, f"{name}: expected {clean}, got {result}, {message}")
    for data, line, cause in ambiguous_forms_of(text):
        check_refusal(read, data, line, cause)
    if latin1:
        check_refusal(read, text.encode().replace(latin1.encode(), b"Z\xfcrich"), text[:text.index(latin1)].count("\n") + 1, "UTF-8")
    return clean


def reader(path, *command, output=None):
    """Returns a function that writes its bytes to `path`, and runs the command."""
    def read(data):
        path.write_bytes(data)
        done = run(*map(str, command), cwd=path.parent)
        result = None if done.returncode else output.read_bytes() if output else done.stdout
        return result, done.stderr.decode(errors="replace")
    return read


def settings_are_read_in_every_form():
    text = (f"[node]\nnetwork = team\nfolder-path = /srv/{WIDE}\nbootstrap =\n  192.0.2.1:1\n  192.0.2.2:2\n"
            "[limits]\nup = 20 Mbit/s\nschedule = mon-fri 08:00-18:00 up=1MB\n[expose]\nservice = web 127.0.0.1:80 anyone\n")
    with tempfile.TemporaryDirectory() as name:
        file = pathlib.Path(name, "config.ini")
        show = reader(file, "config", "show", "--config", file, "--data-dir", f"{name}/data")

        def read(data):
            shown, message = show(data)
            return shown and re.sub(rb" *;.*", b"", shown), message  # The comments have line numbers.

        variants = [*padded(text), text.replace("team", "\u201cteam\u201d\u200b # ours"), text.replace("[limits]", "\ufeff[ limits ]")]
        check(f"/srv/{WIDE}\n".encode() in check_forms(read, text, variants, "team"), "the inside of a path has changed")
        check("/srv/Z\ufffdrich".encode() in (read(text.encode().replace(WIDE.encode(), b"Z\xfcrich"))[0] or b""), "a path in Latin-1 is refused")
        check(read(text.replace("mon-fri ", "mon-fri\u00a0").replace("web ", "web\u00a0").encode())[0], "words are not separated")
        for old, plain, forms in (("team", "our team", ["our\u00a0team", '"our\u3000team"', '"\u200bour te\u00adam"']),
                                  ("192.0.2.1:1", "a.example:1", ["a\u200b.example:1", '"a.example:1\u200e"']),
                                  (f"/srv/{WIDE}", f"/srv/{WIDE}", [f'"\u202a/srv/{WIDE}\u202c"'])):
            expected = read(text.replace(old, plain).encode())[0]
            for form in forms:
                check(expected and read(text.replace(old, form).encode())[0] == expected, f"{form!r} is not read as it looks")
        check(b"/srv/a\xc2\xa0" in read(text.replace(f"/srv/{WIDE}", '"/srv/a\u00a0"').encode())[0], "a quoted path has lost its space")


def an_edit_keeps_the_spaces_and_the_comments_of_other_lines():
    text = f"\u00a0[node]\u00a0\nfolder-path\u00a0=\u00a0/srv/{WIDE}\nnetwork\u00a0=\u00a0\u201ca # b\u201d\u00a0# ours\n"
    with tempfile.TemporaryDirectory() as name:
        file = pathlib.Path(name, "config.ini")
        file.write_text(text, encoding="utf-16")
        for setting in ("network", "new"), ("mode", "client"):
            expect(run("config", "set", *setting, "--config", str(file), "--data-dir", f"{name}/data"))
        expected = text.replace("\u201ca # b\u201d", "new").replace("\n", "\nmode = client\n", 1)
        check(file.read_text(encoding="utf-8") == expected, repr(file.read_bytes()))


def scenarios_are_read_in_every_form():
    text = (f'[scenario]\nname = study\nline = "{WIDE} # 2"\nnodes = 30\n[network]\nup = 2500kbit\n[churn]\nsession = exponential mean 1h\n'
            "[group servers]\nnodes = 10\nnetwork.loss = 1%\n")
    with tempfile.TemporaryDirectory() as name:
        read = reader(pathlib.Path(name, "s.ini"), "sim", "show", "s.ini")
        variants = [*padded(text), text.replace("exponential mean ", "exponential\u00a0mean\u00a0"), text.replace("study", "'study' ; ours")]
        variants += [text.replace("2500kbit", rate) for rate in ("2.5Mbit", "2.5 Mbit/s", "2.5Mbps", "312.5kB")]
        shown = check_forms(read, text, variants, "study")
        check(f"{WIDE} # 2".encode() in shown and read(shown)[0] == shown, f"the description has changed: {shown}")
        check(read(text.encode().replace(WIDE.encode(), b"Z\xfcrich"))[0], "a description in Latin-1 is refused")
        check_refusal(read, text.replace("2500kbit", "2500").encode(), 6, "a rate like")


def table_reader(folder, setting):
    """Returns a function that gives the plan of a run with that table."""
    top = pathlib.Path(folder)
    (top / "s.ini").write_text(f"[scenario]\nname = t\nnodes = 20\nduration = 2m\n{setting} = table.csv\n")
    return reader(top / "table.csv", "sim", "run", "s.ini", "--only-plan", "--record", "plan", output=top / "plan")


def traces_are_read_in_every_form():
    events = [("10.5", "alice", "crash"), ("25", "bob", "leave"), ("40", "alice", "up")]
    sessions = [("alice", "0", "10.5"), ("bob", "5", "60"), ("alice", "40", "90")]
    with tempfile.TemporaryDirectory() as name:
        read = table_reader(name, "[churn]\ntrace")
        for header, rows in (("time", "node", "event"), events), (("node", "start", "end"), sessions):
            text = "".join(" ".join(row) + "\n" for row in rows)
            named = [[cell.replace("alice", "alice 1").replace("bob", "bob 2") for cell in row] for row in rows]
            variants = [text.replace(" ", "\u00a0"), text.replace(" ", "\t\t"), *tables_of(rows), *tables_of([header, *named])]
            clean = check_forms(read, text, variants)
            check(read(text.replace("bob", "Z\u00fcrich").encode("latin-1"))[0] == read(text.replace("bob", "Zurich").encode())[0], "Latin-1")
            for name_with_space in "alice\u00a0", "\u00a0alice":
                check_refusal(read, text.replace("alice", name_with_space, 1).encode("latin-1"), 1, "no-break space")
            check_refusal(read, f"Uptime of our peers\n{text}".encode(), 1, "title")
        with_notes = "node\tnote\tstart\tend\n" + "".join(f"{node}\t\t{start}\t{end}\n" for node, start, end in sessions)
        check(read(with_notes.encode())[0] == clean, "an empty cell between tabs shifts the columns")
        check(read(b"alice 2 0 10.5\t40\t90\nbob\t1\t5 60\n")[0] == clean, "spaces beside tabs are not separators")
        check_refusal(read, b"node,start,end\nalice,1700000000000,1700003600000\n", 2, "milliseconds")
        check_refusal(read, b"1700000000000,alice,crash\n", 1, "milliseconds")
        check_refusal(read, b"node,start,end\nalice,0,5,10,5\n", 2, "decimal comma")
        check_refusal(read, b"node start end\n1 7 0 NA\n", 2, "Name every column")
        check(read(b"node,start,end\nalice,0,10.5,slow, then off\nbob,5,60\nalice,40,90\n")[0] == clean, "a note after a session is refused")
        check_refusal(read, b"alice;0;10,5\nbob;5;1.234\n", 2, "thousands separator")
        check_refusal(read, b"alice;0;10,5\nbob;5;12.5\n", 2, "decimal points and decimal commas")


def latency_tables_are_read_in_every_form():
    rows = [("", "Bonn", "New York"), ("Bonn", "0.8", "88.3"), ("New York", "88.9", "0.7")]
    text = "".join(",".join(row) + "\n" for row in rows)
    with tempfile.TemporaryDirectory() as name:
        top = pathlib.Path(name)
        (top / "s.ini").write_text("[scenario]\nnodes = 20\nduration = 1m\n[users]\nlookup_every = 20s\n[network]\nlatency = table.csv\n")
        simulate = reader(top / "table.csv", "sim", "run", "s.ini", "-q", "--json")

        def read(data):
            report, message = simulate(data)
            return report and json.loads(report)["trace_hash"], message

        clean = check_forms(read, text, tables_of(rows))
        check(read(text.replace("Bonn", "Z\u00fcrich").encode("cp1252"))[0] == clean, "a name in Excel's encoding is refused")
        check(read(text.replace("88.3", "99").encode())[0] not in (None, clean), "the result does not depend on the table")
        grouped = read(b"0,8;1.088\n1.234,5;0,7\n")[0]
        check(grouped and grouped == read(b"0.8,1088\n1234.5,0.7\n")[0], "a certain thousands separator is not read")
        check_refusal(read, b"0,8;88,3\n1.234;0,7\n", 2, "thousands separator")


def import_files_are_read_in_every_form():
    keys = {"host": "db1", "album": WIDE, "empty": ""}
    text = "".join(f"{key} = {value}\n" for key, value in keys.items())
    tables = ["".join(f"{cell.format(key)}\t{cell.format(value)}\n" for key, value in keys.items()) for cell in ("{}", '"{}"', "\u00a0{}\u00a0")]
    with Swarm() as swarm:
        # Each file takes a space, and one node could not hold the spaces of both commands.
        for importer, command in zip(map(Importer, swarm.start(2)), [("import",), ("put", "--from", "-")]):
            def read(data):
                code, message, stored = importer.run(data, *command)
                check(code == 0 or not stored, f"a refused file has stored {stored}")
                return None if code else stored, message

            check(check_forms(read, text, [*padded(text), *tables]) == keys, "the clean file gives other keys")
            for separator in ",;":
                check_refusal(read, f'host{separator}db1\n"a"{separator}"b"\n'.encode(), 1, "CSV")
            check(re.search(r":2: .*UTF-8", read(b"a=1\nb=Z\xfcrich\n")[1]), "a value in Latin-1 is not reported")


NAMES = [".env", "a.log", "keep.log", "Icon\r", "Icon.svg", "ui/Icon/arrow.svg", "ui/a.log", "ui/build", "build/x", "doc/a/b/c.tmp", "doc/c.tmp",
         "#hash", "!bang", "space ", "space", WIDE, "x1", "xa"]


def pattern_reader(top, node):
    site = make(top / "site", dict.fromkeys(NAMES, b"x"))

    def read(data):
        (top / "patterns").write_bytes(data)
        done = node.cli("share", site, "--all", "--exclude-from", top / "patterns")
        return None if done.returncode else paths_of(node, done.stdout.decode()), done.stderr.decode()
    return read


def kept_files(paths):
    """A manifest encodes the carriage return of a name."""
    return {name for name in NAMES if name in paths or name.endswith("\r") and any(re.fullmatch(r"Icon(?!\.svg)[^/]+", path) for path in paths)}


def pattern_files_are_read_in_every_form():
    with nodes(1) as (top, node):
        read = pattern_reader(top, node)
        clean = check_forms(read, f".env\n*.log\n!keep.log\n{WIDE}\n", [f".env\n\ufeff*.log\r!keep.log\r\n{WIDE}"], "*.log")
        check(kept_files(clean) == set(NAMES) - {".env", "a.log", "ui/a.log", WIDE}, str(clean))
        check_refusal(read, "a\n.env\u00a0\n".encode(), 2, "unusual space")
        check(read(f".env\r\r\n\r\r\n*.log\r\r\n!keep.log\r\r\n{WIDE}\r\r\n".encode())[0] == clean, "line endings that were converted twice")
        check_refusal(read, b"a\n#include .stglobalignore\n", 2, "Syncthing")


def pattern_files_are_read_as_git_reads_them():
    if not shutil.which("git"):
        return "SKIPPED: git is not installed"
    files = [b"Icon\r\r\n._*\n", b"Icon[\r]\n", b"Icon[\r]", b"Icon\r\n", b"Icon?\n", b"#include the generated models below\n*.log\n",
             b"*.svg\n!*.svg  # drawings are wanted\n", b"\\#hash\n\\!bang\nspace\\ \n", b"space  \r\n", b"build/\n", b"/*.log\n", b"doc/**/c.tmp\n",
             b"doc/***/c.tmp\n", b"**/a.log\n", b"ui/*\n!ui/Icon\n", b"ui/\n!ui/a.log\n", b"x[[:digit:]]\n", b"x[!0-9]\n",
             b"ui/[^/]*.log\n", b"ui\\/a.log\n", b"\xef\xbb\xbf.env\n"]
    with nodes(1) as (top, node):
        read = pattern_reader(top, node)
        git = ["git", "--git-dir", top / "repository", "-c", f"core.excludesFile={top}/patterns"]
        subprocess.run([*git, "init", "-q"], check=True, capture_output=True)
        for data in files:
            paths, message = read(data)
            done = subprocess.run([*git, "--work-tree", ".", "check-ignore", "--no-index", "-z", "--stdin"], cwd=top / "site",
                                  input="\0".join(NAMES).encode(), capture_output=True)
            expected = set(NAMES) - set(done.stdout.decode().split("\0"))
            check(done.returncode <= 1 and paths and kept_files(paths) == expected, f"{data!r}: {paths} instead of {expected}, {message}")
    return ""


def a_rate_has_one_value_in_settings_options_and_the_api():
    with Swarm() as swarm:
        node, = swarm.start(1, ["--relay-rate", "20 Mbit/s"])
        for rate in "2.5MB", "2500000", "2.5 MB/s", "20Mbit", "20Mbit/s", "20 Mbps":
            node.json("POST", "/v1/limits", {"name": "up", "value": "0"})
            limits = node.json("POST", "/v1/limits", {"name": "up", "value": rate})["limits"]
            check([limit["value"] for limit in limits if limit["name"] == "up"] == [2_500_000], f"{rate}: {limits}")
            file = pathlib.Path(swarm.dir, "rates.ini")
            file.write_text(f"[limits]\npeer-down = {rate}\nschedule = 08:00-18:00 up={rate} down={rate}\n")
            expect(run("config", "check", str(file)))
        for name, value in ("up", "20mb/s"), ("up", "2,5MB"), ("up", "1bit"), ("month", "20Mbit/s"):
            node.json("POST", "/v1/limits", {"name": name, "value": value}, expect=(400,))


if __name__ == "__main__":
    main(settings_are_read_in_every_form, an_edit_keeps_the_spaces_and_the_comments_of_other_lines, scenarios_are_read_in_every_form,
         traces_are_read_in_every_form, latency_tables_are_read_in_every_form, import_files_are_read_in_every_form,
         pattern_files_are_read_in_every_form, pattern_files_are_read_as_git_reads_them, a_rate_has_one_value_in_settings_options_and_the_api)
