#!/usr/bin/env python3
"""abi.py - programs that were linked with this libghostnet.so.N go on working with it, as long as N stays.

Each file tests/lint/abi/libghostnet.so.N-VERSION.xml.xz records the functions, structures and constants of one release, and
`tests/lint/abi.py --write` creates that file. abidiff compares the library with every record of its N, and ignores added functions.
`--write-prefix NAME` records only the functions gn_NAME_*, for a new header that no release has yet.
An incompatible change needs a new SOVERSION in cmake/GnLibrary.cmake.
"""
import lzma
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from _lint import BUILD, ROOT, finish, must_accept, must_refuse, output_of, skip, text

KEPT = ROOT / "tests" / "lint" / "abi"
LIBRARY = BUILD / "libghostnet.so"
# These structures may grow at their end. gn_peer_config states its own size, and only the library allocates the other one.
GROWING = "gn_peer_config", "gn_peer_status"
# libuv's structures belong to libuv's interface, and their private fields differ between its versions.
LIBUV = "[suppress_type]\nname_regexp = ^uv_.*_s$\n"


def soname() -> str:
    return re.search(r"SONAME\s+(\S+)", output_of("objdump", "-p", LIBRARY)).group(1)


def write_interface(out: pathlib.Path, *options: object) -> None:
    """Fills `out` with what the installed headers promise."""
    headers = ROOT / "include" / "ghostnet"
    subprocess.run(["abidw", "--headers-dir", headers, "--drop-private-types", "--exported-interfaces-only",
                    "--no-show-locs", "--no-comp-dir-path", "--no-corpus-path", "--no-elf-needed", "--no-architecture",
                    "--no-parameter-names", "--no-write-default-sizes", "--type-id-style", "hash", "--out-file", out,
                    *options, LIBRARY], check=True)


def without_added_members(new: str, old: str, name: str) -> str:
    """Removes the members that follow the old size of a structure. A suppression rule would hide every change to that structure."""
    declaration = re.compile(rf"(<class-decl name='{name}' size-in-bits=')(\d+)(.*?)</class-decl>", re.S)
    recorded = declaration.search(old)
    if not recorded:
        return new
    size = int(recorded[2])

    def truncate(found: re.Match) -> str:
        members = re.sub(r"<data-member [^>]*offset-in-bits='(\d+)'.*?</data-member>",
                         lambda member: member[0] if int(member[1]) < size else "", found[3], flags=re.S)
        return f"{found[1]}{min(size, int(found[2]))}{members}</class-decl>"

    return declaration.sub(truncate, new)


def differences(old: pathlib.Path, new: pathlib.Path) -> list[str]:
    """abidiff ends with a sum: 1 an error, 2 wrong usage, 4 a difference, 8 one that breaks every program."""
    rules = new.with_suffix(".rules")
    rules.write_text(LIBUV, encoding="utf-8")
    compared = new.with_suffix(".compared")
    truncated = new.read_text()
    for name in GROWING:
        truncated = without_added_members(truncated, old.read_text(), name)
    compared.write_text(truncated)
    result = subprocess.run(["abidiff", "--no-added-syms", "--no-corpus-path", "--suppressions", rules, old, compared],
                            capture_output=True, text=True, check=False)
    if result.returncode & 3:
        sys.exit(f"abidiff fails: {result.stderr or result.stdout}")
    return [line for line in result.stdout.splitlines() if line.strip()] if result.returncode else []


def changed(interface: str, pattern: str, replacement: str) -> str:
    result = re.sub(pattern, replacement, interface, count=1)
    assert result != interface, f"nothing looks like {pattern}"
    return result


if not shutil.which("abidiff"):
    skip("abidiff is not installed (Debian: abigail-tools)")
if not LIBRARY.exists():
    skip("this build has no libghostnet.so")

with tempfile.TemporaryDirectory() as folder:
    tmp = pathlib.Path(folder)
    write_interface(tmp / "new.xml")
    version = re.search(r"project\(ghostnet VERSION (\S+)", text("CMakeLists.txt"))[1]
    kept = KEPT / f"{soname()}-{version}.xml.xz"
    if sys.argv[1:] == ["--write"]:
        if kept.exists():
            sys.exit(f"{os.path.relpath(kept)} already exists. Set the new version first")
        kept.write_bytes(lzma.compress((tmp / "new.xml").read_bytes(), preset=9))
    if sys.argv[1:2] == ["--write-prefix"]:
        (tmp / "others").write_text(f"[suppress_function]\nname_not_regexp = ^gn_{sys.argv[2]}_\nsymbol_name_not_regexp = ^gn_{sys.argv[2]}_\ndrop = yes\n")
        write_interface(tmp / "part.xml", "--suppressions", tmp / "others")
        (KEPT / f"{soname()}-{sys.argv[2]}.xml.xz").write_bytes(lzma.compress((tmp / "part.xml").read_bytes(), preset=9))
    if not kept.exists():
        sys.exit(f"{kept.relative_to(ROOT)} is missing. For a new release, run tests/lint/abi.py --write")

    interface = (tmp / "new.xml").read_text(encoding="utf-8")
    (tmp / "grown.xml").write_text(
        changed(interface, r"(<class-decl name='gn_http_client_config'[^>]* size-in-bits=')\d+", r"\g<1>64"), encoding="utf-8")
    (tmp / "less.xml").write_text(
        changed(interface, r"<elf-symbol name='gn_peer_new'[^>]*/>", ""), encoding="utf-8")
    must_accept(differences(tmp / "new.xml", tmp / "new.xml"), "the library itself")
    must_refuse(differences(tmp / "grown.xml", tmp / "new.xml"), "a structure that has grown")
    must_refuse(differences(tmp / "new.xml", tmp / "less.xml"), "a function that is missing")
    for name in *GROWING, "gn_peer_write":
        (tmp / "moved.xml").write_text(changed(interface, rf"(?s)(<class-decl name='{name}' size.*?offset-in-bits=')0", r"\g<1>8"))
        must_refuse(differences(tmp / "new.xml", tmp / "moved.xml"), f"a member of {name} that has moved")

    problems = []
    for record in sorted(KEPT.glob(f"{soname()}-*.xml.xz")):
        (tmp / "old.xml").write_bytes(lzma.decompress(record.read_bytes()))
        problems += [f"{record.name}: {line}" for line in differences(tmp / "old.xml", tmp / "new.xml")]
    if problems:
        problems.append("programs would have to be compiled again: keep what was there, or see the head of this file")
    headers = "".join(path.read_text() for path in ROOT.glob("include/ghostnet/*.h"))
    problems += [f"abidw found no types for {name}" for name in re.findall(r"^GN_EXPORT [^(]*?(\w+)\(", headers, re.M)
                 if f"elf-symbol-id='{name}'" not in interface]
    finish(problems, interface.count("<elf-symbol "), "functions")
