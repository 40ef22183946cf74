"""links.py - checks the links of a built site. MkDocs 1.4 does not check anchors."""
import html.parser
import os
import pathlib
import urllib.parse


class Page(html.parser.HTMLParser):
    """The anchors of one HTML file, the targets of its links, and the resources that it loads."""

    def __init__(self, path: pathlib.Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: set[str] = set()
        self.resources: set[str] = set()
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src"):
                (self.links if tag == "a" else self.resources).add(value)


def link_problems(site: pathlib.Path) -> list[str]:
    """Lists the missing files, the missing anchors and the resources on other hosts."""
    pages = {str(path): Page(path) for path in sorted(site.rglob("*.html"))}
    problems = []
    for path, page in pages.items():
        name = os.path.relpath(path, site)
        for link in sorted(page.links | page.resources):
            url = urllib.parse.urlsplit(link)
            if url.scheme or url.netloc:
                if link in page.resources:
                    problems.append(f"{name}: {link} would be loaded from the network")
                continue
            folder = site if url.path.startswith("/") else os.path.dirname(path)
            target = os.path.normpath(f"{folder}/{urllib.parse.unquote(url.path)}") if url.path else path
            if not os.path.exists(target):
                problems.append(f"{name}: the file of {link} does not exist")
            elif url.fragment and target in pages and urllib.parse.unquote(url.fragment) not in pages[target].anchors:
                problems.append(f"{name}: the anchor of {link} does not exist")
    return problems
