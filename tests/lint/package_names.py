#!/usr/bin/env python3
"""package_names.py - ./dev chooses packages by apt's responses, and names the libraries that are too old."""
import pathlib
import subprocess
import tempfile

from _lint import ROOT, finish

# These functions replace apt. The packages in $KNOWN exist once the lists have been downloaded.
APT = """
dpkg-query() { [[ " $INSTALLED " = *" $3 "* ]] && echo installed; }
apt-cache() { [ -e "$WORK/lists" ] && [[ " $KNOWN " = *" $2 "* ]] && echo "Package: $2"; }
apt-get() { touch "$WORK/lists"; }
as_root() { "$@"; }
"""
OLD, NEW = "libmsgpack-dev", "libmsgpack-c-dev"
CHOICES = [("", OLD, OLD), ("", f"{OLD} {NEW}", NEW), (OLD, "", OLD), (f"{OLD} {NEW}", "", NEW)]
VERSIONS = [("1.43.0", True), ("1.9", True), ("1.44", False), ("1.100.0", False)]


def dev(commands, libuv="1.44"):
    with tempfile.TemporaryDirectory() as work:
        pathlib.Path(work, "libuv.pc").write_text(f"Name: libuv\nDescription: a test\nVersion: {libuv}\n")
        script = f'. ./dev; export WORK=$1 PKG_CONFIG_PATH=$1; {APT} {commands}'
        return subprocess.check_output(["bash", "-c", script, "bash", work], cwd=ROOT, stderr=subprocess.STDOUT, text=True)


problems = []
for installed, known, expected in CHOICES:
    chosen = [name for name in dev(f"INSTALLED='{installed}' KNOWN='{known}' packages_for build").split() if "msgpack" in name]
    if chosen != [expected]:
        problems.append(f"dev chose {chosen} with the installed packages '{installed}' and the available packages '{known}'")
for version, is_old in VERSIONS:
    if (f"libuv {version} is too old" in dev("report_old_versions", version)) != is_old:
        problems.append(f"dev misjudges libuv {version}")
finish(problems, len(CHOICES) + len(VERSIONS), "systems")
