#!/usr/bin/env python3
"""frozen_headers.py - the headers in cmake/frozen are unchanged, and the types that the library shares with them still match.

abi.py cannot check results, because a callback receives them as void pointers."""
import hashlib
import re

from _lint import code_only, files, finish, must_accept, must_refuse, text

DIGEST = "75dc6508dfbb3ea93cecb333e08f3447d4341bdb947ff033653a52cdad2acef0"
# Programs allocate these types, or index arrays of them. To change one, convert it in node/spaces/deprecated.c.
FIXED = """gn_api_call gn_api_kv_change gn_api_kv_entry gn_api_kv_operation gn_api_kv_pair gn_api_space gn_api_space_join
    gn_api_writer gn_spaces_config gn_spaces_parts""".split()
# These results and enums may grow at the end.
EXTENSIBLE = """gn_api_kv_batch_result gn_api_kv_entries gn_api_kv_if gn_api_kv_page gn_api_kv_value gn_api_space_revoked
    gn_api_space_right gn_api_spaces gn_api_ticket gn_api_transfer gn_api_transfers gn_api_writers""".split()

Types = dict[str, list[str]]


def types_of(source: str) -> Types:
    """Returns the tokens of each struct and enum that the source defines."""
    return {name: re.findall(r"\w+|\S", body)
            for name, body in re.findall(r"^(?:struct|enum) (\w+) \{(.*?)\};", code_only(source), re.M | re.S)}


def problems_of(old: Types, new: Types, fixed: list[str], extensible: list[str]) -> list[str]:
    changed = [name for name in fixed if new.get(name) != old[name]]
    changed += [name for name in extensible if new.get(name, [])[:len(old[name])] != old[name]]
    return [f"{name} no longer matches its definition in cmake/frozen, which released programs use" for name in changed]


example = types_of("struct a { int x; };")
must_accept(problems_of(example, types_of("struct a { int x; int y; };"), [], ["a"]), "a field at the end of a result")
must_refuse(problems_of(example, types_of("struct a { int y; int x; };"), [], ["a"]), "a field that has moved")
must_refuse(problems_of(example, types_of("struct a { int x; int y; };"), ["a"], []), "a fixed struct that has grown")

frozen = "".join(map(text, files({".h"}, ["cmake/frozen"])))
adapted = types_of(text("node/api/deprecated.h") + text("node/spaces/deprecated.h"))
product = types_of("".join(map(text, files({".h"}, ["rpc/api"]))) + text("node/spaces/spaces.h"))
problems = problems_of(types_of(frozen), product | adapted, FIXED + list(adapted), EXTENSIBLE)
if hashlib.sha256(frozen.encode()).hexdigest() != DIGEST:
    problems.append("a header in cmake/frozen has changed. Edit the product's header with the same path instead")
finish(problems, len(FIXED) + len(EXTENSIBLE) + len(adapted), "types")
