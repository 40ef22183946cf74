#!/usr/bin/env python3
"""static_notices.py MAP SYSROOT SUITE QUIC_SOURCES VERSION PROGRAM - writes PROGRAM.spdx.json and PROGRAM.licenses.txt for the static program.

The linker's map names the archives, and the index of scripts/sysroot.sh names their Debian packages.
"""
import email
import pathlib
import re
import sys

import sbom

ROOT = pathlib.Path(__file__).resolve().parents[1]
INTRODUCTION = """This program contains ghostnet and the libraries of the Debian source packages that are listed below. Only the
changes in transport/quic/patches in ghostnet's source code were applied to those packages.
Some of these libraries are under the GNU Lesser General Public License. To link the program with your own version of such a
library, see docs/reference/building.md in ghostnet's source code. To get a library's source code, run
'apt-get source PACKAGE=VERSION' or visit https://snapshot.debian.org/.

"""


def read_index(sysroot: pathlib.Path, suite: str) -> dict[pathlib.Path, sbom.Package]:
    """Returns the package of each file in the sysroot."""
    owners = {}
    for entry in sorted(sysroot.glob("index/*")):
        control, paths = entry.read_text(encoding="utf-8").split("\n\n", 1)
        fields = email.message_from_string(control)
        source, _, version = fields.get("Source", fields["Package"]).partition(" ")
        package = sbom.Package(fields["Package"], fields["Version"], fields["Architecture"], source,
                               version.strip("()") or fields["Version"], suite)
        owners.update({sysroot / path: package for path in paths.splitlines()})
    return owners


def linked_packages(link_map: str, sysroot: pathlib.Path, suite: str) -> dict[sbom.Package, pathlib.Path]:
    """Returns each linked package, with its copyright file."""
    owners = read_index(sysroot, suite)
    packages = {owners[sysroot / "usr/include/qrencode.h"]}  # This library is compiled from source.
    for path in {pathlib.Path(name).resolve() for name in re.findall(r"^LOAD (/.*\.a)$", link_map, re.M)}:
        if path not in owners:
            sys.exit(f"static_notices.py: the linker used {path}: expected only archives in {sysroot}")
        packages.add(owners[path])
    return {package: sysroot / "usr/share/doc" / package.name / "copyright" for package in sorted(packages)}


def licenses(packages: dict[sbom.Package, pathlib.Path]) -> str:
    files = {f"{package.source}={package.source_version}": path for package, path in packages.items()}
    text = INTRODUCTION + "".join(f"    {source}\n" for source in files)
    # Debian's copyright files refer to the common licences instead of quoting them.
    common = {str(path): path for path in sorted(pathlib.Path("/usr/share/common-licenses").iterdir()) if not path.is_symlink()}
    for title, path in {"ghostnet": ROOT / "LICENSE", "ghostnet's latency tables": ROOT / "NOTICE", **files, **common}.items():
        text += f"\n======== {title} ========\n\n{path.read_text(encoding='utf-8')}"
    return text


def main(link_map: str, sysroot: str, suite: str, quic_sources: str, version: str, program: str) -> None:
    packages = linked_packages(pathlib.Path(link_map).read_text(encoding="utf-8"), pathlib.Path(sysroot).resolve(), suite)
    packages.update({package: pathlib.Path(quic_sources, "licenses", package.name) for package in sbom.built_in_packages(quic_sources)})
    pathlib.Path(f"{program}.spdx.json").write_text(sbom.document(version, dict.fromkeys(packages, "STATIC_LINK")))
    pathlib.Path(f"{program}.licenses.txt").write_text(licenses(packages), encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 7:
        sys.exit("usage: static_notices.py MAP SYSROOT SUITE QUIC_SOURCES VERSION PROGRAM")
    main(*sys.argv[1:])
