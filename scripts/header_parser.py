"""header_parser.py - splits a public header into sections, prose and declarations with their comments.

The parser relies on the project's formatting: a top-level item starts in the first column, and its comment is directly above it."""
import dataclasses
import re
import textwrap
from collections.abc import Iterator

COMMENT = re.compile(r"/\*.*?\*/", re.S)
# Include guards, includes, the C++ wrapper, linter directives and forward declarations tell the reader nothing.
SCAFFOLDING = re.compile(r"^#ifdef __cplusplus\n(?:extern \"C\" \{|\})\n#endif$|^#(?:if|else|endif|include|define GN_GHOSTNET_).*|^struct \w+;$"
                         r"|^/\* NOLINT.*\*/$", re.M)


@dataclasses.dataclass
class Item:
    kind: str  # "section", "prose", "function", "type" or "macros"
    name: str = ""
    text: str = ""
    code: str = ""


@dataclasses.dataclass
class Header:
    name: str
    summary: str
    items: list[Item]

    def functions(self) -> list[Item]:
        return [item for item in self.items if item.kind == "function"]


def is_complete(chunk: str) -> bool:
    code = COMMENT.sub("", chunk).strip()
    if "/*" in code:
        return False
    if not code or code.startswith("#"):
        return not code.endswith("\\")
    return code.count("{") == code.count("}") and code.endswith((";", "}"))


def chunks_of(source: str) -> Iterator[str]:
    """Yields each top-level comment and declaration, and "" for each empty line between them."""
    chunk = ""
    for line in SCAFFOLDING.sub("", source).splitlines(keepends=True):
        chunk += line
        if is_complete(chunk):
            yield chunk.strip()
            chunk = ""
    if chunk:
        raise ValueError(f"cannot find the end of the declaration '{chunk.splitlines()[0]}'")


def declaration_of(code: str, text: str) -> Item:
    if code.startswith("#"):
        return Item("macros", "", text, code)
    code = code.replace("enum GN_ERR_ATTRIBUTE ", "enum ")
    named = re.match(r"((?:struct|enum|union) \w+)(?: \{|;)", code) or re.match(r"typedef [^(;]*?(?:\(\*)?(\w+)[();]", code)
    if named:
        return Item("type", named[1], text, code)
    function = re.match(r"[^({]*?(\w+)\(", code)
    if not function:
        raise ValueError(f"cannot parse '{code.splitlines()[0]}': expected a function, a named type or a macro")
    words = [word for word in re.split(r"[{;]", code)[0].split() if word not in ("GN_EXPORT", "GN_MUST_CHECK")]
    return Item("function", function[1], text, " ".join(words).replace("( ", "(") + ";")


def parse(name: str, source: str) -> Header:
    items: list[Item] = []
    previous = ""
    for chunk in chunks_of(source):
        if chunk.startswith("/*"):
            text = re.sub(r"^ \* ?", "", chunk[2:-2].strip(), flags=re.M)
            section = re.match(r"---- (.*?) -{2,}(.*)", text, re.S)
            items.append(Item("section", section[1], section[2].strip("\n")) if section else Item("prose", text=text))
        elif chunk.startswith("#") and previous.startswith("#"):
            items[-1].code += "\n" + chunk
        elif chunk:
            is_described = previous.startswith("/*") and items[-1].kind == "prose"
            items.append(declaration_of(chunk, items.pop().text if is_described else ""))
        previous = chunk
    summary, _, items[0].text = items[0].text.partition(" - ")[2].partition("\n\n")
    return Header(name, " ".join(summary.split()).rstrip("."), items)


def blocks_of(text: str) -> Iterator[tuple[bool, str]]:
    """Splits a comment into paragraphs and indented blocks. The first value of a pair is true for an indented block."""
    for number, part in enumerate(re.split(r"(^  .*(?:\n+  .*)*)", text, flags=re.M)):
        if number % 2:
            yield True, textwrap.dedent(part)
        else:
            yield from ((False, paragraph.strip()) for paragraph in part.split("\n\n") if paragraph.strip())
