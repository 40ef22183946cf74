#!/usr/bin/env python3
"""audit.py SBOM [TRACKER]: which libraries of the SPDX document have known security holes on this Debian. Exit 1: some do.

Without TRACKER, which is the data of Debian's security tracker as JSON, only what apt knows is compared: whether a newer
version of a library has been released. A library from another suite of Debian is compared with the last build's downloads instead,
which are in build/sysroot, and in build/quic or the folder that GN_QUIC_SOURCES names.
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import urllib.parse

from sbom import built_in_packages

BUILT_FROM = re.compile(r"built from the Debian source package (\S+) (\S+)(?: of (\S+))?$")
BUILD = pathlib.Path(__file__).resolve().parents[1] / "build"
QUIC_SOURCES = os.environ.get("GN_QUIC_SOURCES") or str(BUILD / "quic")


def is_older(version: str, than: str) -> bool:
    return subprocess.run(["dpkg", "--compare-versions", version, "lt", than]).returncode == 0


def offered_by_apt(packages: list[str]) -> dict[str, str]:
    """The versions that apt would install."""
    policy = subprocess.run(["apt-cache", "policy", *packages], capture_output=True, text=True, check=True).stdout
    found = re.findall(r"^(\S+):\n  Installed: .*\n  Candidate: (\S+)$", policy, re.M)
    return {package: version for package, version in found if version != "(none)"}


def downloaded_version(name: str, suite: str) -> str:
    """Returns the newest version of the package that a build has downloaded from that suite."""
    files = [file.split("_") for path in BUILD.glob(f"sysroot/*-{suite}/packages") for file in path.read_text(encoding="utf-8").split()]
    versions = [urllib.parse.unquote(version) for package, version, _ in files if package == name]
    if os.path.exists(os.path.join(QUIC_SOURCES, "versions")):
        versions += [package.version for package in built_in_packages(QUIC_SOURCES) if package.name == name]
    if not versions:
        sys.exit(f"audit.py: cannot check {name}, because no build has downloaded that package from {suite}")
    return next(version for version in versions if not any(is_older(version, other) for other in versions))


def holes_of(source: str, version: str, release: str, tracker: dict) -> list[tuple[str, str, bool]]:
    """Name, what to do, and whether something can be done."""
    holes = []
    for name, hole in sorted(tracker.get(source, {}).items()):
        here = hole["releases"].get(release)
        if not here or here["status"] == "undetermined":
            continue
        fixed = here.get("fixed_version")
        if here["status"] == "resolved" and fixed and fixed != "0" and is_older(version, fixed):
            holes.append((name, f"upgrade to {fixed}", True))
        elif here["status"] == "open" and here.get("urgency") != "unimportant":
            holes.append((name, f"no fix yet, urgency {here.get('urgency', 'unknown')}", False))
    return holes


def main(sbom: str, tracker_file: str | None) -> int:
    with open(sbom, encoding="utf-8") as f:
        packages = [p for p in json.load(f)["packages"] if "sourceInfo" in p]
    with open("/etc/os-release", encoding="utf-8") as f:
        release = re.search(r"^VERSION_CODENAME=(\S+)$", f.read(), re.M).group(1)
    tracker = {}
    if tracker_file:
        with open(tracker_file, encoding="utf-8") as f:
            tracker = json.load(f)
    curable = open_holes = 0
    offered = offered_by_apt([package["name"] for package in packages])
    for package in packages:
        source, version, suite = BUILT_FROM.search(package["sourceInfo"]).groups()
        for name, advice, can_be_cured in holes_of(source, version, suite or release, tracker):
            print(f"{package['name']} {package['versionInfo']}: {name}: {advice}")
            curable, open_holes = curable + can_be_cured, open_holes + (not can_be_cured)
        newest = downloaded_version(package["name"], suite) if suite else offered.get(package["name"])
        if newest and is_older(package["versionInfo"], newest):
            print(f"{package['name']} {package['versionInfo']}: {newest} has been released: {'build again' if suite else 'apt-get upgrade'}")
            curable += 1
    print(f"{len(packages)} libraries on {release}: {curable} to upgrade, " +
          (f"{open_holes} known holes without a fix" if tracker_file else "holes without a fix not looked for"))
    return 1 if curable else 0


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit("usage: audit.py SBOM [TRACKER]")
    sys.exit(main(sys.argv[1], sys.argv[2] if len(sys.argv) == 3 else None))
