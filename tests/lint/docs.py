#!/usr/bin/env python3
"""docs.py - what the documents name exists: links, anchors, files, functions, commands, metrics, events.

GN_PROGRAM says which commands and options there are; everything else is read from the sources.
"""
import json
import os
import re
import subprocess

from _lint import FOLDERS, ROOT, finish, must_accept, must_refuse, text

PROGRAM = os.environ.get("GN_PROGRAM", str(ROOT / "build" / "dev" / "ghostnet"))
SKIP = {".git", "build", "__pycache__"}
GLOBAL = {"data-dir", "json", "timeout", "quiet", "verbose", "help", "q", "v", "h"}
LEVELS = {"Errors": "ERROR", "Warnings": "WARN", "Informational events": "INFO", "Debug events": "DEBUG"}
WORDS_MAX = 151_000  # Release 0.9.0 had 151,020 words.
PAGE = re.compile(r"(docs/.+|examples/.+|bindings/\w+/README|(?!CHANGELOG)\w+)\.md")
GENERATED = re.compile(r"\A.*<!-- \S+ generates this page .*|(?<=writes this table\. -->\n\n)(?:\|[^\n]*\n)+", re.S)
SPAN = re.compile(r"`([^`\n]+)`")


def tracked() -> list[str]:
    listed = subprocess.run(["git", "-C", ROOT, "ls-files", "-co", "--exclude-standard"], capture_output=True, text=True)
    names = listed.stdout.split("\n") if listed.returncode == 0 else \
        [str(p.relative_to(ROOT)) for p in ROOT.rglob("*") if not SKIP & set(p.relative_to(ROOT).parts)]
    return sorted(n for n in names if n and (ROOT / n).is_file())


def slug(heading: str) -> str:
    heading = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading)
    return re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")


def headings(source: str) -> list[str]:
    return [m[1].strip() for m in re.finditer(r"^#+ +(.+)$", re.sub(r"^```.*?^```", "", source, flags=re.S | re.M), re.M)]


def commands_of(source: str) -> list[str]:
    """What follows `ghostnet ` where a command may begin, up to the next pipe, bracket or comment."""
    code = [m[1] for m in SPAN.finditer(re.sub(r"^```.*?^```", "", source, flags=re.S | re.M))]
    code += re.findall(r"^(?:    |\$ |\w+\$ )(.*)$", source, re.M)
    code += "\n".join(re.findall(r"^```(?:sh|console)?\n(.*?)^```", source, re.S | re.M)).split("\n")
    return [m[1] for line in code
            for m in re.finditer(r"(?:^|[$|;&(]\(? *|sudo -u \w+ |^[\w./]+/)ghostnet((?: +[^\s|;&)`#<>]+)+)", line)]


class Known:
    """What there is to name."""

    def __init__(self, names: list[str]) -> None:
        self.files = set(names)
        self.folders = {"/".join(n.split("/")[:i]) for n in names for i in range(1, n.count("/") + 1)}
        code = "\n".join(text(n) for n in names if re.match(rf"({'|'.join(FOLDERS)}|include|tests|examples)/.*\.[ch]$", n))
        self.symbols = set(re.findall(r"\bgn_\w+", code))
        self.code = code
        self.dev = set(re.search(r"^ +(build \| .*)\)$", text("dev"), re.M)[1].split(" | "))
        tables = [n for n in names if re.match(r"(cli/.*|node/config/config)\.c$", n)]
        self.is_old = max((ROOT / n).stat().st_mtime for n in tables) > os.stat(PROGRAM).st_mtime
        done = subprocess.run([PROGRAM, "help", "--json"], capture_output=True, text=True, check=True)
        self.commands = {c["name"]: {o["name"] for o in c["options"]} | {o["short"] for o in c["options"] if o.get("short")}
                         for c in map(json.loads, done.stdout.splitlines())}

    def command_problem(self, words: list[str]) -> str:
        while words and words[0] == "--data-dir":
            words = words[2:]
        words = [w for i, w in enumerate(words) if w not in ("--json", "-q", "-v") or i > 3]
        if words[:2] == ["swarm", "exec"] and len(words) > 3 and words[2].isdigit() and not words[3].startswith("-"):
            return self.command_problem(words[3:])
        if not words or not re.match(r"^[a-z][a-z-]*$", words[0]):
            return "" if not words or not words[0].startswith("--") or words[0][2:] in GLOBAL else f"unknown option {words[0]}"
        found = next((" ".join(words[:n]) for n in (2, 1) if " ".join(words[:n]) in self.commands), None)
        if self.is_old:  # it need not know the commands of today: the next build is asked
            return ""
        if not found and not any(name.startswith(words[0] + " ") for name in self.commands):
            return f"unknown command {words[0]}"
        for word in words[1:]:
            flag = re.match(r"^--([a-z][a-z-]+)", word)
            if flag and flag[1] not in self.commands.get(found, set()) | GLOBAL:
                return f"{found} has no option --{flag[1]}"
        return ""


def links_in(path: str, source: str, known: Known) -> list[str]:
    problems = []
    for match in re.finditer(r"\]\(([^)\s]+)\)", source):
        if re.match(r"https?:|mailto:", match[1]):
            continue
        name, _, anchor = match[1].partition("#")
        target = os.path.normpath(os.path.join(os.path.dirname(path), name)) if name else path
        if target not in known.files | known.folders:
            problems.append(f"{path}: no file {match[1]}")
        elif anchor and anchor not in map(slug, headings(text(target))):
            problems.append(f"{path}: no heading for {match[1]}")
    return problems


def names_in(path: str, source: str, known: Known) -> list[str]:
    """Files, functions and commands in code."""
    problems = [f"{path}: ghostnet {' '.join(words)}: {problem}" for words in map(str.split, commands_of(source))
                if (problem := known.command_problem(words))]
    problems += [f"{path}: no ./dev {name}" for name in re.findall(r"\./dev ([a-z][\w-]*)", source)
                 if name not in known.dev]
    for span in SPAN.findall(source):
        file = re.match(rf"^((?:{'|'.join(FOLDERS)}|include|tests|examples|cmake|docs)/[\w./-]*\w)/?$", span)
        is_pattern = re.search(r"\b(X|FOLDER|fuzz_X|test_X|bench_X)\b", span)
        if file and file[1] not in known.files | known.folders and not is_pattern:
            problems.append(f"{path}: no file {span}")
        if re.match(r"^gn_\w+$", span) and span not in known.symbols:
            problems.append(f"{path}: no {span} in the code")
    return problems


def mentions_in(path: str, source: str, known: Known) -> list[str]:
    """Comments that name a page, and perhaps a heading of it."""
    problems = []
    for match in re.finditer(r'(?<![\w/.])(docs/[\w/-]+\.md)(?:,?[\s*/#]+(?:\\?"([^"\\]+)\\?"|section ([\d.]*\d)))?', source):
        if match[1] not in known.files:
            problems.append(f"{path}: no file {match[1]}")
        elif match[3] and not any(re.match(re.escape(match[3]) + r"\.? ", h) for h in headings(text(match[1]))):
            problems.append(f"{path}: no section {match[3]} in {match[1]}")
        elif match[2] and re.sub(r"[\s*/]+", " ", match[2]).lower() not in \
                [re.sub(r"^[\d.]+ ", "", h).lower() for h in headings(text(match[1]))]:
            problems.append(f"{path}: no heading \"{match[2]}\" in {match[1]}")
    return problems


def differences(path: str, what: str, documented: set[str], real: set[str]) -> list[str]:
    return [f"{path}: {what} {n} is not in the code" for n in sorted(documented - real)] + \
           [f"{path}: {what} {n} is missing" for n in sorted(real - documented)]


def logged_levels(code: str) -> dict[str, set[str]]:
    """Returns the levels of each event, from the calls that name both the level and the event."""
    levels: dict[str, set[str]] = {}
    for call in re.finditer(r"\b(?:GN_LOG(?:_PLAIN)?|write_event)\(([^;]*?\"[a-z]+\.[a-z0-9_.]+\"(?:\s*:\s*\"[a-z0-9_.]+\")?)", code):
        for event in re.findall(r'"([a-z]+(?:\.[a-z0-9_]+)+)"', call[1]):
            levels.setdefault(event, set()).update(re.findall(r"\bGN_LOG_(ERROR|WARN|INFO|DEBUG)\b", call[1]))
    return levels


def level_problems(page: str, code: str) -> list[str]:
    """An event with several levels may be listed under any of them."""
    levels, problems = logged_levels(code), []
    for section in page.split("\n### ")[1:]:
        heading, _, body = section.partition("\n")
        if level := LEVELS.get(heading):
            listed = re.findall(r"^\|([^|]*)", body, re.M) if level in ("ERROR", "WARN") else [body]
            problems += [f"metrics-and-logs.md: log event {event} is under {heading}, but has the level {'/'.join(sorted(levels[event]))}"
                         for event in SPAN.findall("\n".join(listed)) if levels.get(event) and level not in levels[event]]
    return problems


def tables(known: Known) -> list[str]:
    page = text("docs/reference/metrics-and-logs.md")
    spans = set(SPAN.findall(page))
    metrics = set(re.findall(r"`((?:ghostnet|process)_\w+)", page))
    code = "\n".join(text(n) for n in known.files if re.match(r"((node|rpc)/.*|base/os_process_metrics)\.c$", n))
    problems = differences("metrics-and-logs.md", "metric", metrics, set(re.findall(r'"((?:ghostnet|process)_[a-z0-9_]+)"', code)))
    events = {s for s in spans if re.match(r"^[a-z]+(\.[a-z0-9_]+)+$", s)}
    code = "\n".join(text(n) for n in known.files if re.match(r"(base|overlay|storage|transport|rpc|node|cli)/.*\.c$", n))
    logged = {name for at in re.finditer(r"\b(?:GN_LOG(?:_PLAIN)?|write_event)\(", code)
              for name in re.findall(r'"([a-z]+(?:\.[a-z0-9_]+)+)"', code[at.end():at.end() + 200].split(";")[0])}
    problems += differences("metrics-and-logs.md", "log event", {e for e in events if f'"{e}"' not in code}, set())
    problems += differences("metrics-and-logs.md", "log event", events & logged, logged)
    return problems + level_problems(page, code)


def walk_problems(source: str, known: Known) -> list[str]:
    """Many C files share a name, so the walks must give paths."""
    return [f"docs/design/walks.md: no file {name}" for name in re.findall(r"[\w/]+\.c\b", source) if name not in known.files]


def length_problems(pages: list[str]) -> list[str]:
    """The limit covers all pages together, so moving text cannot satisfy it. Generated pages and tables do not count."""
    words = sum(len(GENERATED.sub("", page).split()) for page in pages)
    return [f"the manual has {words} words that no script writes, expected at most {WORDS_MAX}. "
            "Delete text that is repeated or outdated."] if words > WORDS_MAX else []


def main() -> None:
    names = tracked()
    known = Known(names)
    must_refuse(links_in("README.md", "[x](docs/nothing.md)", known), "a link to nothing")
    must_refuse(links_in("README.md", "[x](docs/TESTING.md#nothing)", known), "an anchor to nothing")
    if known.is_old:
        print(f"{PROGRAM} is older than its commands: build it to have them compared")
    else:
        must_refuse(names_in("x", "`ghostnet dance`", known), "a command that does not exist")
        must_refuse(names_in("x", "`ghostnet put --slowly x`", known), "an option that does not exist")
    must_refuse(names_in("x", "`./dev nothing`", known), "a command of ./dev that does not exist")
    must_refuse(names_in("x", "`gn_nothing_at_all`", known), "a function that does not exist")
    must_refuse(mentions_in("x.c", '/* docs/protocol/README.md, "Nothing" */', known), "a heading that does not exist")
    must_refuse(level_problems("\n### Errors\n| `a.b` | x |", 'GN_LOG(log, GN_LOG_WARN, "a.b", x);'), "an event with another level")
    must_refuse(walk_problems("host_step host.c", known), "a file's name without its path")
    must_refuse(length_problems(["word " * WORDS_MAX, "more"]), "too many words")
    rows = "| word |\n" * WORDS_MAX
    must_accept(length_problems([f"<!-- x.py generates this page from y. -->\n{rows}"]), "a generated page")
    must_accept(length_problems([f"<!-- x.py writes this table. -->\n\n{rows}"]), "a generated table")
    must_refuse(length_problems([f"<!-- x.py writes this table. -->\n\n| a |\n\n{rows}"]), "text after a generated table")
    must_accept(names_in("x", "`ghostnet kv put --ttl 5m x y | cat`", known), "a command")
    problems, checked = tables(known) + walk_problems(text("docs/design/walks.md"), known), 0
    problems += length_problems([text(name) for name in names if PAGE.fullmatch(name)])
    for name in names:
        if name.startswith("tests/lint/docs.py") or name.startswith("tests/fuzz/corpus") or name.startswith("tests/vectors"):
            continue
        try:
            source = text(name)
        except UnicodeDecodeError:
            continue
        checked += 1
        problems += mentions_in(name, source, known)
        if name.endswith(".md"):
            problems += links_in(name, source, known) + names_in(name, source, known)
    finish(problems, checked, "files")


if __name__ == "__main__":
    main()
