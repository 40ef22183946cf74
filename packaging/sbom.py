#!/usr/bin/env python3
"""sbom.py PROGRAM VERSION [QUIC_SOURCES]: the Debian packages whose libraries it is linked with, as an SPDX 2.3 document on stdout.

QUIC_SOURCES is the folder from which the program's built-in libraries were compiled.
The same program and packages give the same bytes: the time is SOURCE_DATE_EPOCH, the document's name a hash of the rest.
"""
import datetime
import hashlib
import json
import os
import re
import subprocess
import sys
from typing import NamedTuple


class Package(NamedTuple):
    name: str
    version: str
    arch: str
    source: str
    source_version: str
    suite: str = ""  # The Debian suite of a package that does not come from this machine's sources.


def output_of(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def direct_libraries(program: str) -> set[str]:
    return set(re.findall(r"\(NEEDED\).*\[(.*)\]", output_of("readelf", "-d", program)))


def loaded_libraries(program: str) -> dict[str, str]:
    """All that the loader brings in: name and path."""
    return dict(re.findall(r"^\s*(\S+) => (/\S+)", output_of("ldd", program), re.M))


def packages_of(paths: list[str]) -> dict[str, str]:
    """Of each file; /lib may be a link to /usr/lib, and the package knows either name."""
    names = {name: path for path in paths
             for name in (path, os.path.realpath(path), os.path.realpath(path).removeprefix("/usr"), "/usr" + path)}
    run = subprocess.run(["dpkg-query", "-S", *names], capture_output=True, text=True)  # it fails for names it does not know
    found = {names[name]: package.split(",")[0] for package, name in re.findall(r"^(\S+): (/.*)$", run.stdout, re.M) if name in names}
    missing = [path for path in paths if path not in found]
    if missing:
        sys.exit(f"sbom.py: no package has {missing[0]}")
    return found


def installed_package(package: str) -> Package:
    form = r"${Package}\n${Version}\n${Architecture}\n${source:Package}\n${source:Version}"
    return Package(*output_of("dpkg-query", "-W", "-f", form, package).split("\n"))


def describe(package: Package) -> dict[str, object]:
    name, version, arch, source, source_version, suite = package
    return {
        "SPDXID": "SPDXRef-" + re.sub(r"[^A-Za-z0-9.-]", "-", name),
        "name": name,
        "versionInfo": version,
        "supplier": "Organization: Debian",
        "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False,
        "licenseConcluded": "NOASSERTION",
        "licenseDeclared": "NOASSERTION",
        "copyrightText": "NOASSERTION",
        "sourceInfo": f"built from the Debian source package {source} {source_version}" +
                      (f" of {suite}" if suite else ""),
        "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                          "referenceLocator": f"pkg:deb/debian/{name}@{version.replace(':', '%3A').replace('+', '%2B')}?arch={arch}"}],
    }


def loaded_packages(program: str) -> dict[Package, str]:
    direct = direct_libraries(program)
    packages: dict[str, bool] = {}
    loaded = loaded_libraries(program)
    owners = packages_of(list(loaded.values()))
    for library, path in sorted(loaded.items()):
        package = owners[path]
        packages[package] = packages.get(package, False) or library in direct
    return {installed_package(package): "DYNAMIC_LINK" if packages[package] else "DEPENDS_ON" for package in sorted(packages)}


def built_in_packages(quic_sources: str) -> list[Package]:
    """Returns the source packages that scripts/quic_sources.sh has prepared in that folder."""
    with open(os.path.join(quic_sources, "versions"), encoding="utf-8") as f:
        return [Package(name, version, "source", name, version, suite) for name, version, suite in map(str.split, f)]


def document(version: str, packages: dict[Package, str]) -> str:
    """Returns the SPDX document. `packages` has the program's relationship to each package."""
    described = {package: describe(package) for package in packages}
    own = {
        "SPDXID": "SPDXRef-ghostnet", "name": "ghostnet", "versionInfo": version, "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False, "licenseConcluded": "MIT", "licenseDeclared": "MIT", "copyrightText": "2026 The ghostnet authors",
    }
    relations = [{"spdxElementId": "SPDXRef-DOCUMENT", "relationshipType": "DESCRIBES", "relatedSpdxElement": "SPDXRef-ghostnet"}]
    relations += [{"spdxElementId": "SPDXRef-ghostnet", "relationshipType": packages[package],
                   "relatedSpdxElement": described[package]["SPDXID"]} for package in described]
    contents = {"packages": [own, *described.values()], "relationships": relations}
    name = hashlib.sha256(json.dumps(contents).encode()).hexdigest()
    time = datetime.datetime.fromtimestamp(int(os.environ.get("SOURCE_DATE_EPOCH", "0")), datetime.timezone.utc)
    return json.dumps({
        "spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT", "name": f"ghostnet-{version}",
        "documentNamespace": f"urn:sha256:{name}",
        "creationInfo": {"created": time.strftime("%Y-%m-%dT%H:%M:%SZ"), "creators": ["Tool: ghostnet-sbom"]}, **contents,
    }, indent=1) + "\n"


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit("usage: sbom.py PROGRAM VERSION [QUIC_SOURCES]")
    built_in = dict.fromkeys(built_in_packages(sys.argv[3]), "STATIC_LINK") if len(sys.argv) == 4 else {}
    sys.stdout.write(document(sys.argv[2], {**loaded_packages(sys.argv[1]), **built_in}))
