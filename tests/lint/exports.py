#!/usr/bin/env python3
"""exports.py - a .c file exports only names of its own, libghostnet.so exports exactly the public functions, and nothing keeps state.

Names of its own: gn_, then the file's name or its leading words (os_, uv_, lmdb_ may be left out) or its folder's
name; or any gn_ name that the header of the same name or a public header declares. State: writable variables that outlive
a call, which would keep two nodes from sharing a process."""
import pathlib
import re

from _lint import BUILD, ROOT, SYSTEM_FILE, finish, must_accept, must_refuse, output_of, tables_of


def own_prefixes(path):
    stem = pathlib.PurePosixPath(path).stem
    prefixes = {folder for folder in pathlib.PurePosixPath(path).parts[:-1]}
    for name in (stem, SYSTEM_FILE.sub("", stem)):
        words = name.split("_")
        prefixes |= {"_".join(words[:n]) for n in range(1, len(words) + 1)}
    if "middleware" in prefixes:
        prefixes.add("middle")  # the prefix of the released functions
    return prefixes - {"os", "uv"}


def export_problems(path, symbols, header=""):
    problems = []
    for name in symbols:
        own = any(name == f"gn_{p}" or name.startswith(f"gn_{p}_") for p in own_prefixes(path))
        declared = name.startswith("gn_") and re.search(rf"\b{name}\b", header)
        if not own and not declared:
            problems.append(f"{path}: exports {name}")
    return problems


def library_problems(exported, declared):
    return ([f"libghostnet.so exports {name}, which no public header declares" for name in sorted(exported - declared)] +
            [f"libghostnet.so lacks {name}" for name in sorted(declared - exported)])


def state_problems(path, table):
    """`table` is the text of objdump -t. Constant tables of pointers live in .data.rel.ro and are fine."""
    return [f"{path}: keeps state in {line.split()[-1]}" for line in table.splitlines()
            if re.search(r" [lg].{5}O \.(data|bss|tdata|tbss)(\.(?!rel\.ro)\S*)?\s", line) or " *COM*" in line]


must_refuse(export_problems("overlay/kad/table/table.c", ["gn_lookup_new"]), "another file's name")
must_refuse(export_problems("base/heap.c", ["heap_pop"], "heap_pop"), "a name without gn_")
must_accept(export_problems("base/os_log.c", ["gn_os_log_init", "gn_log_x"]), "a file's own names")
must_accept(export_problems("base/slice.c", ["gn_reader_u8"], "uint8_t gn_reader_u8(void);"), "a declared name")
must_refuse(library_problems({"gn_version", "gn_host_new"}, {"gn_version"}), "an exported internal function")
must_refuse(library_problems(set(), {"gn_version"}), "a missing public function")
must_accept(library_problems({"gn_version"}, {"gn_version"}), "exactly the public functions")
must_refuse(state_problems("x.c", "0000000000000000 l     O .bss\t0000000000000004 counter"), "a static variable")
must_accept(state_problems("x.c", "0000000000000000 l     O .data.rel.ro.local\t0000000000000004 names"), "a table")

public = "".join(re.findall(r"^GN_EXPORT [^(]+\(", "".join(p.read_text() for p in ROOT.glob("include/ghostnet/*.h")), re.M))
problems, states = [], tables_of("objdump", "-t")
for source, table in tables_of("nm", "-g", "--defined-only").items():
    defined = [line.split()[-1] for line in table.splitlines() if line.strip()]
    header = (ROOT / source).with_suffix(".h")
    problems += export_problems(source.as_posix(), defined, (header.read_text() if header.exists() else "") + public)
    problems += state_problems(source.as_posix(), states[source])

library = BUILD / "libghostnet.so"
if library.exists():
    exported = {line.split()[-1] for line in output_of("nm", "-D", "--defined-only", library).splitlines()}
    problems += library_problems(exported, set(re.findall(r"(\w+)\(", public)))
finish(problems, len(states), "objects")
