"""Builds the package's wheel and source archive (PEP 517 and PEP 660) with the standard library alone.

A new virtual environment on Debian 12 lacks the package `wheel`, so setuptools cannot build a wheel there offline.
`./dev package wheel` runs this file with the arguments of build_platform_wheel.
"""
import base64
import hashlib
import io
import pathlib
import re
import sys
import tarfile
import zipfile

ROOT = pathlib.Path(__file__).resolve().parent
VERSION = re.findall(r'^__version__ = "(.+)"', (ROOT / "ghostnet/__init__.py").read_text(encoding="utf-8"), re.M)[0]
NAME = f"ghostnet-{VERSION}"
METADATA = f"""Metadata-Version: 2.1
Name: ghostnet
Version: {VERSION}
Summary: Client and embedded peer for ghostnet: replicated keys, files and messages between your own machines
License: MIT
Classifier: Framework :: AsyncIO
Classifier: Operating System :: POSIX :: Linux
Classifier: Typing :: Typed
Requires-Python: >=3.10
Description-Content-Type: text/markdown

""".encode() + (ROOT / "README.md").read_bytes()
PROGRAM = "ghostnet/bin/ghostnet"


def read_files(*patterns: str) -> dict[str, bytes]:
    return {path.relative_to(ROOT).as_posix(): path.read_bytes() for pattern in patterns for path in sorted(ROOT.glob(pattern))}


def package_files() -> dict[str, bytes]:
    return read_files("ghostnet/*.py", "ghostnet/py.typed")


def write_wheel(directory: str, files: dict[str, bytes], platforms: str = "any", metadata: bytes = METADATA) -> str:
    info, name = f"{NAME}.dist-info", f"{NAME}-py3-none-{platforms}.whl"
    header = f"Wheel-Version: 1.0\nGenerator: ghostnet\nRoot-Is-Purelib: {str(platforms == 'any').lower()}\n"
    header += "".join(f"Tag: py3-none-{platform}\n" for platform in platforms.split("."))
    files = {**files, f"{info}/METADATA": metadata, f"{info}/WHEEL": header.encode(),
             f"{info}/LICENSE": (ROOT / "LICENSE").read_bytes()}
    record = "".join(f"{path},sha256={base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip('=')},{len(data)}\n"
                     for path, data in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    with zipfile.ZipFile(pathlib.Path(directory, name), "w") as wheel:
        for path, data in files.items():
            entry = zipfile.ZipInfo(path)  # Its fixed date makes the wheel reproducible.
            entry.external_attr = (0o100755 if path == PROGRAM else 0o100644) << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return name


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return write_wheel(wheel_directory, package_files())


def build_platform_wheel(directory: str, program: str, machine: str) -> str:
    """Builds a wheel that contains the static `program` for a `machine` such as "x86_64", and returns the wheel's name."""
    info = f"{NAME}.dist-info"
    suffixes = {PROGRAM: "", f"{info}/LICENSES.txt": ".licenses.txt", f"{info}/sboms/ghostnet.spdx.json": ".spdx.json"}
    files = {**package_files(), **read_files("_ghostnet_command.py"),
             **{path: pathlib.Path(program + suffix).read_bytes() for path, suffix in suffixes.items()},
             f"{info}/entry_points.txt": b"[console_scripts]\nghostnet = _ghostnet_command:main\n"}
    metadata = METADATA.replace(b"License: MIT", b"License: MIT, with libraries under the LGPL and other licences (see LICENSES.txt)", 1)
    return write_wheel(directory, files, f"manylinux_2_17_{machine}.musllinux_1_1_{machine}", metadata)


def build_editable(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return write_wheel(wheel_directory, {"ghostnet.pth": bytes(ROOT) + b"\n"})


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    files = {**package_files(), **read_files("build_backend.py", "pyproject.toml", "README.md", "LICENSE"), "PKG-INFO": METADATA}
    with tarfile.open(pathlib.Path(sdist_directory, f"{NAME}.tar.gz"), "w:gz") as archive:
        for path, data in files.items():
            entry = tarfile.TarInfo(f"{NAME}/{path}")
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return f"{NAME}.tar.gz"


if __name__ == "__main__":
    print(build_platform_wheel(*sys.argv[1:]))
