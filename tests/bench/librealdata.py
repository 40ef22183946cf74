"""librealdata.py - real files for benchmarks. They are made from Debian and npm packages on first use, and cached in build/tools/real-data."""
import contextlib
import fcntl
import pathlib
import random
import shutil
import sqlite3
import subprocess
import sys
from functools import partial
from typing import Callable

from liblines import LIFE_S, TOOLS

CACHE = TOOLS / "real-data"
NPM_DATE = "2024-10-20"  # Later versions of indirect dependencies are ignored, so that the trees are reproducible.


def run(folder: pathlib.Path, *command: object) -> str:
    done = subprocess.run([str(word) for word in command], cwd=folder, capture_output=True, text=True, timeout=LIFE_S, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]} exited with {done.returncode}: {done.stderr.strip()[-300:]}")
    return done.stdout


def unpack(package: str, target: pathlib.Path) -> None:
    run(target.parent, "apt-get", "download", package)
    archive, = target.parent.glob("*.deb")
    print(f"unpacking {archive.name}", file=sys.stderr, flush=True)
    run(target.parent, "dpkg", "-x", archive, target)
    archive.unlink()


def postgresql(age: int, data: pathlib.Path) -> None:
    """Unpacks the newest version of the server if `age` is 0, and the previous version that apt offers if `age` is 1."""
    package = run(data.parent, "apt-cache", "search", "--names-only", "^postgresql-[0-9]+$").partition(" ")[0]
    versions = list(dict.fromkeys(line.split("|")[1].strip() for line in run(data.parent, "apt-cache", "madison", package).splitlines()))
    if len(versions) <= age:
        raise RuntimeError(f"expected apt to offer {age + 1} versions of the PostgreSQL server, found {len(versions)}")
    unpack(f"{package}={versions[age]}", data)


def node_modules(packages: str, data: pathlib.Path) -> None:
    run(data.parent, "npm", "install", "--prefix", ".", "--ignore-scripts", "--no-audit", "--no-fund", f"--before={NPM_DATE}", *packages.split())
    (data.parent / "node_modules").rename(data)


def npm_package(package: str, folder: str, data: pathlib.Path) -> None:
    """Unpacks one package without its dependencies into the subdirectory `folder`."""
    archive = run(data.parent, "npm", "pack", "--silent", package).strip()
    (data / folder).mkdir(parents=True)
    run(data.parent, "tar", "--strip-components=1", "-xf", archive, "-C", data / folder)


def tar(tree: str, date: str, data: pathlib.Path) -> None:
    run(path_of(tree), "tar", "--sort=name", f"--mtime={date}", "--owner=0", "--group=0", "-cf", data, ".")


def database(data: pathlib.Path) -> None:
    lines = (path_of("modules-old") / "typescript/lib/typescript.js").read_text(encoding="utf-8").splitlines()
    with contextlib.closing(sqlite3.connect(data)) as db, db:
        db.execute("create table lines (number integer primary key, text)")
        db.executemany("insert into lines values (?, ?)", enumerate(lines))
        db.execute("create index by_text on lines (text)")


def updated_database(data: pathlib.Path) -> None:
    shutil.copy(path_of("sqlite-old"), data)
    with contextlib.closing(sqlite3.connect(data)) as db, db:
        rows = random.Random(1).sample(db.execute("select number from lines order by number").fetchall(), 200)
        db.executemany("update lines set text = text || ' // changed' where number = ?", rows)


def photos(data: pathlib.Path) -> None:
    unpack("mate-backgrounds", data.parent / "package")
    data.mkdir()
    for photo in sorted((data.parent / "package").rglob("*.jpg")):
        shutil.copy(photo, data)


def tagged_photos(data: pathlib.Path) -> None:
    unpack("libimage-exiftool-perl", data.parent / "tool")
    shutil.copytree(path_of("photos-old"), data)
    run(data.parent, "perl", "-Itool/usr/share/perl5", "tool/usr/bin/exiftool", "-m", "-overwrite_original", "-Keywords+=holiday", data)


def image(data: pathlib.Path) -> None:
    run(data.parent, "/sbin/mkfs.ext4", "-q", "-d", "/usr/include/linux", data, "400M")


def random_bytes(data: pathlib.Path) -> None:
    data.write_bytes(random.Random(1).randbytes(32 << 20))


# Each function creates a file or a folder at the given path, and may use the parent of that path for temporary files.
RECIPES: dict[str, Callable[[pathlib.Path], None]] = {
    "postgresql-old": partial(postgresql, 1), "postgresql": partial(postgresql, 0),
    "modules-old": partial(node_modules, "typescript@5.6.2 eslint@9.12.0 express@4.21.0"),
    "modules": partial(node_modules, "typescript@5.6.3 eslint@9.13.0 express@4.21.1"),
    "vite-old": partial(npm_package, "vite@5.4.10", ""), "vite": partial(npm_package, "vite@5.4.11", ""),
    "versioned-old": partial(npm_package, "typescript@5.4.4", "app-5.4.4"), "versioned": partial(npm_package, "typescript@5.4.5", "app-5.4.5"),
    "tar-old": partial(tar, "modules-old", "2024-10-05"), "tar": partial(tar, "modules", NPM_DATE),
    "sqlite-old": database, "sqlite": updated_database,
    "photos-old": photos, "photos": tagged_photos,
    "image": image, "random": random_bytes}
# These packages are web builds, whose bundlers put a hash into the names of most files.
WEB_BUILDS = {"vitest": ("vitest", "2.1.4", "2.1.5"), "tsup": ("tsup", "8.3.0", "8.3.5"),
              "verdaccio": ("@verdaccio/ui-theme", "8.0.0-next-8.3", "8.0.0-next-8.4"), "mermaid": ("mermaid", "11.4.0", "11.4.1"),
              "storybook": ("@storybook/manager", "7.6.17", "7.6.19"), "playwright": ("playwright-core", "1.48.1", "1.48.2"),
              "nuxt": ("@nuxt/devtools", "1.6.0", "1.6.1")}
RECIPES |= {name + suffix: partial(npm_package, f"{package}@{version}", "") for name, (package, old, new) in WEB_BUILDS.items()
            for suffix, version in (("-old", old), ("", new))}


def path_of(name: str) -> pathlib.Path:
    """Returns the cached file or folder, which the caller must not change. Several threads and processes may call this function."""
    path, work = CACHE / name, CACHE / f"{name}.work"
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not path.exists():
            shutil.rmtree(work, ignore_errors=True)
            work.mkdir()
            RECIPES[name](work / "data")
            # The compared programs treat symbolic links and empty folders differently.
            run(work, "find", "data", "(", "-type", "l", "-o", "-type", "d", "-empty", ")", "-delete")
            (work / "data").rename(path)
            shutil.rmtree(work)
    return path


def copy(name: str, target: pathlib.Path) -> None:
    """Copies the data with its holes."""
    run(target.parent, "cp", "-rT", "--sparse=always", path_of(name), target)
