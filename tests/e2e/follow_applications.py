"""`follow` installs twenty releases of real applications. Their modules do not collect, and none of their data is lost."""
import pathlib
import shutil
import subprocess
import sys
import tarfile
import zipfile

from follow import expect, new_site, write_tree
from libswarm import check, extended, main

RELEASES = 20
PYTHON = {"app.py": b"import greeting, helper\n", "helper.py": b"import os\nos.makedirs('uploads', exist_ok=True)\n"
          b"open('uploads/order', 'w').write(open('version').read())\n"}
NODE = {"app.js": b"require('greeting'); const fs = require('fs'); fs.mkdirSync('uploads'); fs.copyFileSync('version', 'uploads/order');\n",
        "package.json": b'{"name": "app", "version": "1.0.0"}\n'}


def python_commands(top: pathlib.Path) -> str:
    wheel = top / "greeting-1.0-py3-none-any.whl"
    with zipfile.ZipFile(wheel, "w") as archive:
        archive.writestr("greeting.py", "TEXT = 'hello'\n")
        archive.writestr("greeting-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: greeting\nVersion: 1.0\n")
        archive.writestr("greeting-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        archive.writestr("greeting-1.0.dist-info/RECORD", "")
    return f"{sys.executable} -m venv --without-pip .venv && {sys.executable} -m pip install -q --no-index --disable-pip-version-check " \
        f"--no-cache-dir --target .venv/lib/python3.*/site-packages {wheel} && env -u PYTHONDONTWRITEBYTECODE .venv/bin/python app.py"


def node_commands(top: pathlib.Path) -> str:
    package = write_tree(top / "package", {"package.json": b'{"name": "greeting", "version": "1.0.0"}', "index.js": b"exports.text = 'hello';\n"})
    with tarfile.open(top / "greeting.tgz", "w:gz") as archive:
        archive.add(package, "package")
    return f"npm install --offline --no-save --no-audit --no-fund --no-update-notifier --silent --cache {top}/cache {top}/greeting.tgz && node app.js"


def deploy_releases(files: dict[str, bytes], commands, modules: str) -> None:
    """The command installs the even releases, and stores an upload during its health check. A unit does both later for the odd ones."""
    with new_site() as s:
        command = commands(s.top)
        for number in range(RELEASES):
            s.put(expect(s.build.cli("share", write_tree(s.top / "dist", files | {"version": b"%d" % number}), "--copy")))
            expect(s.once("--exec", "true" if number % 2 else command))
            if number % 2:
                expect(subprocess.run(command, shell=True, cwd=s.app / "current", capture_output=True, check=False))
        check(len([path for path in s.app.rglob(modules) if "current" not in path.parts]) == len(s.versions()) == 2, "modules have collected")
        saved = sorted(s.saved(), key=lambda tree: int(tree["uploads/order"]))
        check(saved == [{"uploads/order": b"%d" % number} for number in range(RELEASES - 2)], f"{saved}")


@extended
def a_python_application_leaves_only_its_uploads() -> str | None:
    if subprocess.run([sys.executable, "-c", "import pip, venv"], capture_output=True, check=False).returncode:
        return "SKIPPED: pip is not installed"
    deploy_releases(PYTHON, python_commands, "greeting.py")
    return None


@extended
def a_node_application_leaves_only_its_uploads() -> str | None:
    if not shutil.which("npm"):
        return "SKIPPED: npm is not installed"
    deploy_releases(NODE, node_commands, "index.js")
    return None


if __name__ == "__main__":
    main(a_python_application_leaves_only_its_uploads, a_node_application_leaves_only_its_uploads)
