#!/usr/bin/env python3
"""supply.py - the bill of materials names what the program is linked with, and the audit finds holes in it and no others."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from _lint import BUILD, ROOT, finish, skip

if not shutil.which("dpkg-query") or not shutil.which("apt-cache"):
    skip("this is no Debian")
quic_sources = re.findall(r"^GN_QUIC_SOURCES:PATH=(.+)$", (BUILD / "CMakeCache.txt").read_text(), re.M)


def make_sbom() -> str:
    return subprocess.run([sys.executable, ROOT / "packaging/sbom.py", BUILD / "ghostnet", "1.2.3", *quic_sources], check=True, text=True,
                          stdout=subprocess.PIPE, env=dict(os.environ, SOURCE_DATE_EPOCH="1000000000")).stdout


def audit(folder: str, releases: dict[str, dict]) -> str:
    """Of a tracker that has these holes in libsodium."""
    tracker = pathlib.Path(folder, "tracker.json")
    tracker.write_text(json.dumps({"libsodium": {name: {"releases": {release: hole}} for name, hole in releases.items()},
                                   "ngtcp2": {"CVE-2-1": {"releases": {"trixie": {"status": "open", "urgency": "low"}}},
                                              "CVE-2-2": {"releases": {"bookworm": {"status": "open", "urgency": "low"}}}},
                                   "somebody-else": {"CVE-1-9": {"releases": {release: {"status": "open"}}}}}))
    return subprocess.run([sys.executable, ROOT / "packaging/audit.py", pathlib.Path(folder, "sbom.json"), tracker],
                          text=True, stdout=subprocess.PIPE, env=dict(os.environ, GN_QUIC_SOURCES="".join(quic_sources))).stdout


problems = []


def claim(holds: bool, what: str) -> None:
    if not holds:
        problems.append(what)


release = re.search(r"^VERSION_CODENAME=(\S+)$", pathlib.Path("/etc/os-release").read_text(), re.M).group(1)
text = make_sbom()
sbom = json.loads(text)
by_name = {package["name"]: package for package in sbom["packages"]}
linked = {r["relatedSpdxElement"] for r in sbom["relationships"] if r["relationshipType"] == "DYNAMIC_LINK"}
claim(text == make_sbom(), "two documents of one program differ")
claim(sbom["creationInfo"]["created"] == "2001-09-09T01:46:40Z", "its time is not SOURCE_DATE_EPOCH")
claim("SPDXRef-libsodium23" in linked and "libc6" in by_name, f"libraries are missing: {sorted(by_name)}")
claim(len({package["SPDXID"] for package in sbom["packages"]}) == len(by_name), "two packages have one SPDXID")
with tempfile.TemporaryDirectory() as folder:
    pathlib.Path(folder, "sbom.json").write_text(text)
    said = audit(folder, {"CVE-1-1": {"status": "resolved", "fixed_version": "99"},
                          "CVE-1-2": {"status": "resolved", "fixed_version": "0.1"},
                          "CVE-1-3": {"status": "open", "urgency": "high"},
                          "CVE-1-4": {"status": "open", "urgency": "unimportant"}})
    claim("CVE-1-1: upgrade to 99" in said, f"a hole with a fix is not told: {said}")
    claim("CVE-1-3: no fix yet, urgency high" in said, f"a hole without a fix is not told: {said}")
    claim(not re.search("CVE-1-[249]", said), f"what is no hole of ours is told: {said}")
    if quic_sources:
        claim({"ngtcp2", "nghttp3"} <= set(by_name), f"the built-in libraries are missing: {sorted(by_name)}")
        claim("CVE-2-1" in said and "CVE-2-2" not in said, f"the built-in ngtcp2 is not compared with its own suite: {said}")
        claim("build again" not in said, f"a current library is called outdated: {said}")
        pathlib.Path(folder, "sbom.json").write_text(text.replace(by_name["ngtcp2"]["versionInfo"], "1.11.0-0"))
        claim("has been released: build again" in audit(folder, {}), "an outdated built-in library is not reported")
finish(problems, 8 + 4 * len(quic_sources), "claims")
