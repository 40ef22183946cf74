#!/usr/bin/env python3
"""library_reference.py - generates the reference of the C library from the headers in include/ghostnet.

Without options, the script writes docs/reference/library. It fails if a function has no description."""
import argparse
import pathlib
import re
import sys
import textwrap

from header_parser import Header, Item, blocks_of, parse

ROOT = pathlib.Path(__file__).resolve().parents[1]
MARKDOWN = ROOT / "docs/reference/library"
IDENTIFIER = re.compile(r"\bgn_\w+")
NOTICE = "<!-- scripts/library_reference.py generates this page from the headers. -->"
INTRODUCTION = """Compile and link a program with the flags from `pkg-config --cflags --libs ghostnet`. A program that runs a server or a client
also needs the flags of `libuv`. The headers compile as C99 or later, and as C++. Each function has a man page of its own."""


def read_sources() -> dict[str, str]:
    return {path.name: path.read_text(encoding="utf-8") for path in sorted(ROOT.glob("include/ghostnet/*.h"))}


def missing_descriptions(headers: list[Header]) -> list[str]:
    return [f"{header.name}: {function.name} has no description. Write a comment directly above its declaration"
            for header in headers for function in header.functions() if not function.text]


def prototype(function: Item, width: int) -> str:
    """Wraps a function's declaration between its parameters."""
    joined = re.sub(r"(?<!,) ", "\0", function.code)
    return textwrap.fill(joined, width, subsequent_indent="    ", break_long_words=False).replace("\0", " ")


def first_sentence(text: str) -> str:
    return re.split(r"\.(?: |$)", " ".join(next(blocks_of(text))[1].split()))[0].rstrip(":")


# ---- Markdown ----

def page_of(header: Header) -> str:
    return header.name.removesuffix(".h") + ".md"


def markdown_text(text: str, links: dict[str, str]) -> list[str]:
    def mark(match: re.Match[str]) -> str:
        word = match[0]
        if word in links:
            return f"[`{word}`]({links[word]})"
        return word if word[0] == "`" else "\\" + word if len(word) == 1 else f"`{word}`"

    return [f"```text\n{block}\n```" if is_indented else re.sub(r"`[^`]+`|\b(?:gn|GN)_\w+\*?|[*<\\]", mark, block)
            for is_indented, block in blocks_of(text)]


def markdown_page(header: Header, links: dict[str, str]) -> list[str]:
    parts = [f"# {header.name}", f"`<ghostnet/{header.name}>`: {header.summary}. The [index](README.md) lists all headers."]
    for item in header.items:
        if item.name:
            parts.append(f"{'##' if item.kind == 'section' else '###'} {item.name}")
        elif item.kind == "macros":
            parts.append("### " + ", ".join(re.findall(r"#define (\w+)", item.code)))
        if item.code:
            parts.append(f"```c\n{prototype(item, 110) if item.kind == 'function' else item.code}\n```")
        parts += markdown_text(item.text, links)
    return parts


def markdown_pages(headers: list[Header]) -> dict[str, str]:
    links = {item.name.split()[-1]: f"{page_of(header)}#{item.name.replace(' ', '-')}"
             for kind in ("type", "function") for header in headers for item in header.items if item.kind == kind}
    index = ["# Reference of the C library", INTRODUCTION, "The [guide](../../library/README.md) shows the normal use of the library.",
             "| Header | Contents |\n| --- | --- |\n" + "\n".join(f"| [{h.name}]({page_of(h)}) | {h.summary} |" for h in headers)]
    for header in filter(Header.functions, headers):
        index += [f"## {header.name}",
                  "\n".join(markdown_text(f"- {f.name}: {first_sentence(f.text)}.", links)[0] for f in header.functions())]
    pages = {"README.md": index} | {page_of(header): markdown_page(header, links) for header in headers}
    return {name: "\n\n".join([parts[0], NOTICE, *parts[1:]]) + "\n" for name, parts in pages.items()}


# ---- Man pages ----

def roff(text: str) -> str:
    return re.sub(r"^\.", r"\\&.", text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq"), flags=re.M)


def man_code(code: str) -> str:
    return f".PP\n.EX\n{roff(code)}\n.EE"


def man_text(text: str) -> list[str]:
    def mark(match: re.Match[str]) -> str:
        return rf"\fI{match[1]}\fR" if match[1] else rf"\%\fB{match[0]}\fR"

    return [f".RS 4\n{man_code(block)}\n.RE" if is_indented else ".PP\n" + re.sub(r"`([^`]+)`|\b(?:gn|GN)_\w+", mark, roff(block))
            for is_indented, block in blocks_of(text)]


def man_page(name: str, summary: str, synopsis: str, body: list[str], related: list[str]) -> str:
    lines = [f'.TH {name} 3 "" ghostnet "ghostnet library"', ".ad l", ".SH NAME", roff(f"{name} - {summary.replace('`', '')}"),
             ".SH SYNOPSIS", man_code(synopsis), ".SH DESCRIPTION", *body,
             ".SH SEE ALSO", ",\n".join(f".BR {other} (3)" for other in related)]
    return "\n".join(lines) + "\n"


def man_name(header: Header) -> str:
    return "ghostnet_" + header.name


def man_header(header: Header) -> str:
    body = []
    for item in header.items:
        if item.name:
            body.append(f".SH {roff(item.name.upper())}" if item.kind == "section" else f".SS {item.name}")
        if item.code:
            body.append(man_code(prototype(item, 72) if item.kind == "function" else item.code))
        body += man_text(item.text)
    return man_page(man_name(header), header.summary, f"#include <ghostnet/{header.name}>", body, ["libghostnet"])


def man_pages(headers: list[Header]) -> dict[str, str]:
    functions = {function.name for header in headers for function in header.functions()}
    pages, index = {}, man_text(INTRODUCTION)
    for header in headers:
        pages[man_name(header)] = man_header(header)
        index += [".TP", f".BR {man_name(header)} (3)", roff(header.summary)]
        for f in header.functions():
            related = sorted(functions.intersection(IDENTIFIER.findall(f.text)) - {f.name})
            body = man_text(f"{f.text}\n\n{man_name(header)}(3) describes the types, and the rules that apply to all functions of the header.")
            pages[f.name] = man_page(f.name, first_sentence(f.text), f"#include <ghostnet/{header.name}>\n\n{prototype(f, 72)}", body,
                                     [*related, man_name(header), "libghostnet"])
    pages["libghostnet"] = man_page("libghostnet", "peer-to-peer, HTTP, WebSocket and TLS library", "#include <ghostnet/ghostnet.h>", index,
                                    ["gn_version"])
    return {f"{name}.3": page for name, page in pages.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--man", type=pathlib.Path, metavar="FOLDER", help="write man pages into FOLDER instead")
    parser.add_argument("--without", metavar="HEADER", help="leave out one header")
    args = parser.parse_args()
    headers = [parse(name, source) for name, source in read_sources().items() if name != args.without]
    if problems := missing_descriptions(headers):
        sys.exit("\n".join(problems))
    folder = args.man or MARKDOWN
    folder.mkdir(parents=True, exist_ok=True)
    for name, page in (man_pages if args.man else markdown_pages)(headers).items():
        (folder / name).write_text(page, encoding="utf-8")


if __name__ == "__main__":
    main()
