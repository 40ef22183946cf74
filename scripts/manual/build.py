#!/usr/bin/env python3
"""build.py PROGRAM SITE - builds the manual with MkDocs, and replaces the contents of the folder SITE with the result.

The site has the pages that mkdocs.yml lists, and the files that those pages link to. PROGRAM supplies the help texts."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from links import link_problems
from references import code_block, commands_page, python_page

ROOT = pathlib.Path(__file__).resolve().parents[2]
CONFIG = ROOT / "scripts/manual/mkdocs.yml"
LINK_TARGET = re.compile(r"(?<=\]\()(?!\w+:)[^)#\s]+")
IMAGES = (".png", ".svg")


def to_python_markdown(text: str) -> str:
    """Converts GitHub's dialect. MkDocs needs four spaces for each level of a list, and a blank line before a list."""
    lines = [""]
    columns: list[int] = []  # The text of each open list item starts in this column.
    in_code = follows_item = False
    for line in text.splitlines():
        content = line.lstrip(" ")
        indent = len(line) - len(content)
        continues_paragraph = bool(lines[-1]) and (not columns or indent >= columns[-1])
        while content and columns and indent < columns[-1]:
            columns.pop()
        if content and columns:
            line = "    " * len(columns) + line[columns[-1]:]
        if content.startswith("```"):
            in_code = not in_code
        elif not in_code and continues_paragraph and re.match(r"(?!1\.)\d+\. ", content):  # This number ends a sentence.
            line = line.replace(".", "\\.", 1)
        elif not in_code and (marker := re.match(r"(-|\d+\.) ", content)):
            if not follows_item:
                lines.append("")
            columns.append(indent + marker.end())
            follows_item = True
        elif not in_code and content.startswith("|"):  # MkDocs would print the backslash of an escaped bar in code.
            line = re.sub(r"`[^`]+`", lambda code: code[0].replace("\\|", "|"), line)
        follows_item = follows_item and bool(content)
        lines.append(line)
    return "\n".join(lines[1:])


def write_page(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text + "\n", encoding="utf-8")


def page_name(name: str) -> str:
    """A source file becomes a page, because a browser would download the file instead of showing it."""
    return name if name.endswith((".md", *IMAGES)) else name + ".md"


def copy_with_links(name: str, pages: pathlib.Path) -> None:
    """Copies a file of the source tree and all files that it links to. MkDocs reports the missing files later."""
    source, copy = ROOT / name, pages / page_name(name)
    if name.startswith(("/", "../")) or copy.exists() or not source.is_file():
        return
    if source.suffix in IMAGES:
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, copy)
    elif source.suffix == ".md":
        text = source.read_text(encoding="utf-8")
        write_page(copy, to_python_markdown(LINK_TARGET.sub(lambda target: page_name(target[0]), text)))
        for target in LINK_TARGET.findall(text):
            copy_with_links(os.path.normpath(os.path.join(os.path.dirname(name), target)), pages)
    else:
        write_page(copy, f"# {name}\n\n{code_block(source.read_text(encoding='utf-8'))}")


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    program, site = sys.argv[1], pathlib.Path(sys.argv[2]).resolve()
    sys.path.insert(0, str(ROOT / "bindings/python"))
    listed = re.findall(r"\S+\.md$", CONFIG.read_text(encoding="utf-8"), re.M)
    unlisted = {str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md")} - set(listed)
    if unlisted:
        sys.exit(f"the navigation in {CONFIG.relative_to(ROOT)} lacks {', '.join(sorted(unlisted))}")
    with tempfile.TemporaryDirectory(prefix="gn-") as folder:
        pages = pathlib.Path(folder)
        write_page(pages / "generated/commands.md", commands_page(program))
        write_page(pages / "generated/python.md", python_page())
        for name in listed:
            copy_with_links(name, pages)
        mkdocs = subprocess.run(["mkdocs", "build", "--config-file", CONFIG, "--site-dir", site],
                                env={**os.environ, "GN_MANUAL_PAGES": folder})
    if mkdocs.returncode != 0:
        sys.exit(f"mkdocs exited with {mkdocs.returncode}")
    if problems := link_problems(site):
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main()
