#!/usr/bin/env python3
"""versions.py - ./dev and CMake ask for the same minimum versions of the libraries.

./dev has its own list, because it must work without the other files."""
import re

from _lint import finish, text

cmake = text("cmake/GnThird.cmake")
in_dev = set(re.findall(r"\S+>=\S+", re.search(r"^minimum_versions='(.*?)'", text("dev"), re.M | re.S)[1]))
in_cmake = set(re.findall(r"[\w.-]+>=[\d.]+", cmake.replace("msgpack>=", "msgpack-c>=")))
calls = re.findall(r"^ *gn_third\(\w+ ([^)]+)\)", cmake, re.M)
problems = [f"cmake/GnThird.cmake: {module} has no minimum version" for call in calls for module in call.split() if ">=" not in module]
problems += [f"dev: minimum_versions lacks {entry}" for entry in sorted(in_cmake - in_dev)]
problems += [f"cmake/GnThird.cmake does not check {entry}" for entry in sorted(in_dev - in_cmake)]
finish(problems, len(in_cmake), "minimum versions")
