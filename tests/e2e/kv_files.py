"""Key files as other programs write them: each file gives the intended keys, or an error that names the line and the cause."""
import base64
import csv
import io
import json
import pathlib
import re
import string

from backup_snapshot import passphrase
from kv_batches import batch, exported
from libswarm import Swarm, check, extended, main, wait_for


class Importer:
    """Imports each file into a space of its own."""

    def __init__(self, node):
        self.node = node

    def run(self, text, *command):
        space = self.node.json("POST", "/v1/spaces", {})["id"]
        done = self.node.cli("kv", *(command or ["import"]), "--space", space, stdin=text if isinstance(text, bytes) else text.encode())
        keys = {key: value.decode("utf-8", "replace") for key, value in exported(self.node, space).items()}
        return done.returncode, done.stderr.decode(), keys

    def reads(self, text, expected, *command, warned=()):
        code, messages, keys = self.run(text, *command)
        check(code == 0 and keys == expected, f"{text[:200]!r}: exit {code}, {messages}, {keys}")
        lines = [int(line.split(":")[2]) for line in messages.splitlines() if line.startswith("warning: stdin:")]
        check(lines == list(warned), f"{text[:200]!r}: {messages}")


def b64(text):
    return base64.b64encode(text.encode()).decode()


def put_from_keeps_values_that_are_not_simply_quoted_or_commented():
    exact = {"json": '{"a": "b # c", "d": ["#e", "\\" # "]}', "choice": '"on" or "off"', "command": "echo 'a # b'", "colour": "#123"}
    disputed = 'tag="v1"\nnote=soon # or later\nexport HOME=/root\nlong="a\nb=c"\n;old=1\nyear=\'90s\n'
    with Swarm() as swarm:
        importer, put = Importer(*swarm.start(1)), ("put", "--from", "-")
        importer.reads("".join(f"{key}={value}\n" for key, value in exact.items()), exact, *put)
        importer.reads(disputed, {"tag": "v1", "note": "soon", "HOME": "/root", "long": "a\nb=c", "year": "'90s"}, *put, warned=[1, 2, 3, 4, 6, 7])
        importer.reads("a,b=1\n", {"a,b": "1"}, *put, warned=[1])
        for command in (put, ("import",)):
            importer.reads("# note\n\n" + disputed, dict(line.split("=", 1) for line in disputed.splitlines()), *command, "--literal")


def import_reads_shells_and_spreadsheets():
    table = 'Name\tValue\r\nhost\tdb1\t\r\n\t\t\r\nformula\t=A1+1\r\nquote\t"say ""hi""\r\nagain"\r\n'
    with Swarm() as swarm:
        importer = Importer(*swarm.start(1))
        check("warning: stdin has no keys" in importer.run("", "import", "-q")[1], "empty input is not reported")
        for encoding in ("utf-8-sig", "utf-16"):
            importer.reads(table.encode(encoding), {"host": "db1", "formula": "=A1+1", "quote": 'say "hi"\nagain'}, warned=[1])
        importer.reads('declare -x A="1 \\$x"\ndeclare -x OLDPWD\ndeclare -rx B=""\n', {"A": "1 $x", "B": ""})
        importer.reads("A= #later\nB = #ask the owner\nC = #fff\nD = #general\n", {"A": "", "B": "", "C": "#fff", "D": "#general"}, warned=[1, 2, 4])
        importer.reads('full name=Ann\nDIR="C:\\temp"\n', {"full name": "Ann", "DIR": "C:\temp"}, warned=[1, 2])


def only_double_quotes_are_syntax_in_a_table():
    cells = {"#101": "'self'", "cn=backup": r"\\nas\new, 2026", "export a": "Suite # 12", ";": '{"a":"1\\n2"}', "[]": "=A1", 'two\n"lines"': "\t\n", "none": ""}
    with Swarm() as swarm:
        importer = Importer(*swarm.start(1))
        for delimiter, quoting in (",", csv.QUOTE_MINIMAL), (";", csv.QUOTE_ALL), ("\t", csv.QUOTE_MINIMAL):
            text = io.StringIO()
            csv.writer(text, delimiter=delimiter, quoting=quoting).writerows([("Key", "Value"), ("", ""), *cells.items()])
            importer.reads(text.getvalue(), cells, warned=[1])
        importer.reads("# rooms\n#101\tSales\n# closed\nhall\t\t'A'\n", {"#101": "Sales", "hall": "'A'"}, warned=[1, 3])
        importer.reads("url\thttp://host/?a=b\n#101\tSales\n", {"url": "http://host/?a=b", "#101": "Sales"})
        importer.reads("key,value\na,1\n", {"a": "1"}, "put", "--from", "-", warned=[1])
        for first in "#\ta comment\nA=1", "A\t= 1", "export\tA=1", '{"key":\t"A", "value": "1"}':
            importer.reads(first + "\n#old\t2\nB='x' # note\n", {"A": "1", "B": "x"})


def the_first_line_without_a_comment_sign_decides_the_form():
    with Swarm() as swarm:
        importer = Importer(*swarm.start(1))
        for key, value in ("/svc/url", "http://h/?a=b"), ("_tok", "YQ=="), ("\u00dcberschrift", "a=b"), ("# 101", "Sales"), ("#\u00e9", "1"):
            importer.reads(f"{key}\t{value}\ncsp\t'self'\n#2\tx\n", {key: value, "csp": "'self'", "#2": "x"})
        importer.reads('"cn=a"\tread\n#2\tx\n', {"cn=a": "read", "#2": "x"})
        importer.reads('"a\tb"=1\n#2\tx\n', {"a\tb": "1"})
        for rest in "A=1", '[{"key":\t"A", "value": "1"}]':
            importer.reads(f"#comment\ttext\n\n{rest}\n", {"A": "1"})
        for first in "#key\tvalue", "# Key\tValue", "# rooms\t":
            for command in ("import",), ("put", "--from", "-"):
                importer.reads(f"{first}\nA\t1\n", {"A": "1"}, *command, warned=[1])
        importer.reads("# rooms, halls\nkey,value\n#1,a\n", {"#1": "a"}, warned=[2])
        importer.reads("#1\ta\n#2\tb\n", {"#1": "a", "#2": "b"})
        importer.reads("#comment\ttext\n#A=1\n", {})


@extended
def import_reads_every_line_that_earlier_releases_exported():
    def word(text):
        escaped = text.translate(str.maketrans({c: "\\" + e for c, e in zip('\n\r\t"\\$`', 'nrt"\\$`')}))
        return text if re.fullmatch(r"[A-Za-z0-9_./:@,+-]*", text) else f'"{escaped}"'

    words = ["key", "value", "export", "set", "export a", "declare -x a", "a: b", "- a", "a,b", "a # b", "$env:a", '{"a": 1}', "C:\\a\n"]
    words += [form.format(c) for c in string.punctuation + " \t\n\r\u00a0\ufeff\u201c" for form in ("{}", "{}a", "a{}", "a{}b")]
    with Swarm() as swarm:
        importer = Importer(*swarm.start(1))
        for keys in ({text: text for text in words}, {text: "" for text in words}, {"key": "value"}):
            code, messages, stored = importer.run("".join(f"{word(key)}={word(value)}\n" for key, value in keys.items()))
            check(code == 0 and stored == keys, f"exit {code}, {messages}, {set(stored.items()) ^ set(keys.items())}")
        importer.reads('a,b=1\n"c,d"=2\n', {"a,b": "1", "c,d": "2"}, warned=[1])


@extended
def import_warns_about_doubtful_lines_even_if_it_is_quiet():
    text = 'A=`one\nB=two`\nC=one\\\nJ+=1\n"K+"=1\nD="one\\\ntwo"\nroom\tRoom # 5\n'
    keys = {"A": "`one", "B": "two`", "C": "one\\", "J+": "1", "K+": "1", "D": "one\\\ntwo", "room": "Room"}
    with Swarm() as swarm:
        importer = Importer(*swarm.start(1))
        for command in (("import",), ("import", "-q")):
            importer.reads(text, keys, *command, warned=[1, 3, 4, 6, 8])
            importer.reads("a=1\na=2\n", {"a": "2"}, *command, warned=[2])


@extended
def import_refuses_other_formats_and_names_the_cause():
    files = [("a=1\nurl: http://host/?a=b\n", 2, "YAML"), ("- A=b\n", 1, "YAML"), ("url,http://host/?a=b\n", 1, "CSV"),
             ("a;b=c\n", 1, "CSV"), ('"a","b=c"\n', 1, "CSV"), ("Settings (stage=test)\na=1\n", 1, "title"),
             ("Settings\t\nhost\tdb1\n", 1, "title"), ("a\t1\nb\t2\tnote\n", 2, "columns"), ("SET A=1\n", 1, "command"),
             ("Value\tKey\n1\ta\n", 1, "first column"), ("Value;Key\n1;a\n", 1, "first column"), ("key,value\n,a\n", 2, "first column"),
             ("host,db1\n", 1, "key,value"), ("web1,YQ==\n", 1, "key,value"), ("web1,YWI=\n", 1, "key,value"),
             ("key,value\nprice,4,50\n", 2, "columns"), ("key,value\na,,note\n", 2, "columns"), ("a\t1\nb=2\n", 2, "one cell"),
             ('key,value\na,"1\n2"\nb,"open\n', 4, "closing quote"),
             ('{"key": "a", "valeu": "1"}', 1, 'unknown field "valeu"'), ('{"header": {}, "kv\x1b": []}', 1, 'unknown field "kv?"'),
             ("$env:A = 'b'\n", 1, "command"), ("export A=1 B=2\n", 1, "shell"), ("declare -x A=$'a\\nb'\n", 1, "shell"),
             ('<add key="a"/>\n', 1, "XML"), ("city=Z\u00fcrich\n".encode("cp1252"), 1, "UTF-8"),
             ('[{"key": "a", "value": "1"},\n{"key": "b"}]', 2, "entry 2"), ('[{"key": "a", "value": "1"}', 1, "truncated"),
             ('{"header": {}, "kvs": [{"key": "YQ=="}], "more": true}', 1, "--limit"),
             ('{"key": "a", "value": "' + "x" * (8 << 20) + '"}', 1, "8 MiB"), ('{"key": [' + "{}," * 1000 + "{}]}", 1, "64 fields")]
    with Swarm() as swarm:
        importer = Importer(*swarm.start(1))
        for text, line, cause in files:
            code, messages, keys = importer.run(text)
            error = messages.splitlines()[-1]
            check(code == 2 and not keys and f"stdin:{line}: " in error and cause in error, f"{text[:60]!r}: {messages}")


def import_reads_the_exports_of_etcd_and_consul():
    keys = {f"/app/{i}": f'"{i}" ]}}\n' * 9 for i in range(5000)}
    etcd = {"header": {"cluster_id": 2**64 - 1}, "count": len(keys),
            "kvs": [{"key": b64(key), "version": 1, "value": b64(value)} for key, value in keys.items()]}
    with Swarm() as swarm:
        importer = Importer(*swarm.start(1))
        importer.reads(json.dumps(etcd), keys)
        etcd["kvs"] = [{"key": b64("leader"), "value": b64("a"), "lease": 2**62}, {"key": b64("port"), "value": b64("80"), "lease": "0"}]
        sessions = [{"Key": "leader", "Flags": 0, "Value": b64("a"), "Session": "adf4238a"}, {"Key": "port", "Flags": 0, "Value": b64("80"), "Session": ""}]
        for text in json.dumps(etcd, indent=2, sort_keys=True), json.dumps(sessions):
            code, message, keys = importer.run(text, "import", "-q")
            check((code, keys) == (0, {"port": "80"}) and "skipping 1 key with a lease" in message, f"exit {code}, {message}, {keys}")
            importer.reads(text, {"leader": "a", "port": "80"}, "import", "--ttl", "1h")
            parsed = importer.node.json("POST", "/v1/import/parse", {"text": text})
            check([op["key"] for op in parsed["operations"]] == ["port"] and "lease" in parsed["warnings"][0], parsed)
        importer.reads('{"header": {"revision": 1}}\n[]\n', {})
        consul = [{"key": "app/", "flags": 0, "value": ""}, {"key": "app/port", "flags": 2**64 - 1, "value": b64("80")}]
        importer.reads(json.dumps(consul, indent="\t"), {"app/": "", "app/port": "80"}, warned=[7])
        importer.reads(json.dumps([{"Key": "a", "Flags": 0, "Value": None}, {"Key": "b", "Flags": 0, "Value": b64("1")}]), {"a": "", "b": "1"})
        importer.reads(json.dumps([{"key": "a", "value": "MQ=="}, {"key": "b", "value": "1"}, {"key": "b", "value": "2"}]), {"a": "MQ==", "b": "2"}, warned=[1])


@extended
def the_name_of_a_space_selects_it_unless_keys_of_the_default_space_start_with_that_name():
    with Swarm() as swarm:
        node, = swarm.start(1)
        node.json("POST", "/v1/spaces", {"name": "team"})
        node.ask("PUT", "/v1/kv/team/shared", b"1")
        for command in ("list", "export"):
            check(b"shared" in node.cli("kv", command, "team").stdout, f"kv {command} ignores the space")
        check(b"shared" in node.cli("kv", "watch", "team", "--after", "0", "--timeout", "1s").stdout, "kv watch ignores the space")
        node.ask("PUT", "/v1/kv/_default/teamwork", b"2")
        done = node.cli("-q", "kv", "export", "team")
        check(b"teamwork" in done.stdout and b"shared" not in done.stdout and b"warning" in done.stderr, f"{done}")
        for command in ("list", "export"):
            for prefix, warns in (("tema", True), ("teamw", False)):
                done = node.cli("-q", "kv", command, prefix)
                check(done.returncode == 0 and (b"no space has the name 'tema'" in done.stderr if warns else not done.stderr), f"{done}")
        done = node.cli("kv", "del", "--prefix", "team")
        check(done.returncode == 2 and exported(node, "_default") and exported(node, "team"), f"{done}")
        done = node.cli("kv", "del", "--prefix", "team", "--space", "_default")
        check(done.returncode == 0 and not exported(node, "_default"), f"{done}")


@extended
def a_batch_with_too_many_values_is_refused_before_it_is_parsed():
    with Swarm() as swarm:
        node, = swarm.start(1)
        space = node.json("POST", "/v1/spaces", {})["id"]
        status, problem = batch(node, space, [{}] * 10**6)
        check(status == 400 and "JSON values" in problem["detail"] and "4096" in problem["detail"], f"{problem}")
        largest = [{"key": f"{i}", "value": "[,{" * 9, "delete": False, "if_version": 0, "ttl": 60} for i in range(4096)]
        check(batch(node, space, largest)[0] == 200, "a batch with every field is refused")


def import_refuses_a_file_for_consul_whose_encoding_is_unclear():
    def array(values, **more):
        return json.dumps([{"key": key, "value": value, **more} for key, value in values.items()])

    words, settings = {"on": "true", "port": "5432", "none": ""}, {"host": "db.example.org", "port": "5432", "none": ""}
    encoded = {key: b64(value) for key, value in settings.items()}
    with Swarm() as swarm:
        importer = Importer(*swarm.start(1))
        for text in array(encoded), array(settings, flags=0), array(words, flags=0):
            code, message, keys = importer.run(text)
            check(code == 2 and not keys and "base64" in message and "--values plain" in message, f"{text}: exit {code}, {message}")
            importer.node.json("POST", "/v1/import/parse", {"text": text}, expect=(400,))
        importer.reads(array(encoded), settings, "import", "--values", "base64")
        importer.reads(array(encoded), encoded, "import", "--values", "plain")
        importer.reads(array(settings, flags=0), settings, "import", "--values", "plain")
        importer.reads(array(words), words)
        importer.reads(array(encoded, ttl=60), encoded)
        importer.reads(json.dumps({"key": "secret", "value": b64("text")}), {"secret": b64("text")})
        importer.reads(array({"binary": "/w=="}, flags=0), {"binary": "\ufffd"})
        check(importer.run("a=1", "import", "--values", "hex")[0] == 2, "an unknown encoding is accepted")


def import_keeps_values_that_are_newer_than_a_backup():
    with Swarm() as swarm:
        node, = swarm.start(1)

        def kv(*args, stdin=None):
            check((done := node.cli("kv", *args, stdin=stdin)).returncode == 0, f"{done}")
            return done

        many = {f"k{i}": b"old" for i in range(2500)}  # These keys need several pages, and some are prefixes of others.
        batch(node, "_default", [{"key": key, "value": "old"} for key in many])
        node.cli("backup", f"{swarm.dir}/nightly", *passphrase(swarm))
        saved = kv("export", "--backup", f"{swarm.dir}/nightly", *passphrase(swarm)).stdout
        copied, live = kv("get", "k1", "--json").stdout, kv("export", "k2499").stdout
        newer = dict.fromkeys(["k1", "k10", "k2499", "k999", *(f"k0{i}" for i in range(1500))], b"new")
        batch(node, "_default", [{"key": key, "value": "new"} for key in newer] + [{"key": key, "delete": True} for key in ("k0", "k100", "k998")])

        said = kv("import", stdin=saved).stderr.decode()
        check(exported(node, "_default") == many | newer, "the import has not restored exactly the deleted keys")
        check("4 keys with a newer value" in said and "2493 unchanged" in said and "3 keys stored" in said, said)
        check(b"7 keys with a newer value" in kv("import", "-q", stdin=saved).stderr, "a second import is silent")
        kv("import", stdin=copied + live)
        check(exported(node, "_default") == many | newer | {"k1": b"old", "k2499": b"old"}, "a line that is not saved was skipped")
        kv("import", "--overwrite", stdin=saved)
        check(exported(node, "_default") == newer | many, "--overwrite has kept a newer value")
        warnings = node.json("POST", "/v1/import/parse", {"text": saved.decode()})["warnings"]
        check(len(warnings) == 1 and "replaces newer values" in warnings[0], warnings)


@extended
def import_keeps_values_that_are_newer_than_unsent_writes():
    with Swarm() as swarm:
        node, = swarm.start(1)
        left, space = (node.json("POST", "/v1/spaces", {})["id"] for _ in range(2))
        batch(node, space, [{"key": "older", "value": "first"}])
        wait_for("a later version", lambda: batch(node, left, [{"key": key, "value": "unsent"} for key in ("older", "newer", "missing")]) and
                 node.json("GET", f"/v1/kv/{left}")["entries"][-1]["version"] > node.json("GET", f"/v1/kv/{space}")["entries"][0]["version"])
        unsent = pathlib.Path(node.json("DELETE", f"/v1/spaces/{left}?report=1")["file"])
        marked = unsent.read_bytes()
        unsent.write_bytes(marked.replace(b',"saved":true', b""))  # Release 0.8.0 has written such files.
        check(unsent.read_bytes() != marked, "the lines have no mark")
        for source in {"stdin": marked}, {}:
            batch(node, space, [{"key": "newer", "value": "kept"}, {"key": "missing", "delete": True}])
            done = node.cli("kv", "import", "-" if source else str(unsent), "--space", space, **source)
            check(done.returncode == 0 and exported(node, space) == {"older": b"unsent", "newer": b"kept", "missing": b"unsent"}, f"{done}")


if __name__ == "__main__":
    main(put_from_keeps_values_that_are_not_simply_quoted_or_commented, import_reads_shells_and_spreadsheets,
         only_double_quotes_are_syntax_in_a_table,
         the_first_line_without_a_comment_sign_decides_the_form,
         import_reads_every_line_that_earlier_releases_exported, import_warns_about_doubtful_lines_even_if_it_is_quiet,
         import_refuses_other_formats_and_names_the_cause, import_reads_the_exports_of_etcd_and_consul,
         import_refuses_a_file_for_consul_whose_encoding_is_unclear,
         import_keeps_values_that_are_newer_than_a_backup, import_keeps_values_that_are_newer_than_unsent_writes,
         the_name_of_a_space_selects_it_unless_keys_of_the_default_space_start_with_that_name, a_batch_with_too_many_values_is_refused_before_it_is_parsed)
