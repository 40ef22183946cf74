#!/usr/bin/env python3
"""screenshot.py [PROGRAM] - recreates docs/images/dashboard.png from three real nodes on loopback.

Requires Chromium, Node.js and playwright-core, which `./dev deps` installs. PROGRAM defaults to build/dev/ghostnet."""
import contextlib
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[1]
PICTURE = ROOT / "docs/images/dashboard.png"
DEVICES = ["desk", "laptop", "nas"]
FOLDERS = ["Documents", "Photos", "Projects"]
BROWSER = """
const { chromium } = require("playwright-core");
const [, executablePath, url, path] = process.argv;
(async () => {
  const browser = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-background-networking"] });
  const page = await browser.newPage({ viewport: { width: 1200, height: 530 } });
  await page.goto(url);
  await page.getByRole("link", { name: "Devices", exact: true }).click();
  await page.getByText("offers the folder").waitFor();
  await page.getByRole("row", { name: /nas .*Connected.*Projects .read only/ }).waitFor();
  await page.screenshot({ path });
  await browser.close();
})();
"""


def start_node(stack: contextlib.ExitStack, program: str, folder: str, options: list[str]) -> None:
    node = stack.enter_context(subprocess.Popen([program, "run", "-q", "--data-dir", folder, "--listen", "127.0.0.1:0", *options],
                                                stdout=subprocess.PIPE))
    stack.callback(node.terminate)
    if node.stdout is None or not node.stdout.readline():
        sys.exit("screenshot.py: a node did not start")


def main() -> None:
    program = sys.argv[1] if len(sys.argv) > 1 else str(ROOT / "build/dev/ghostnet")
    chromium = shutil.which("chromium") or sys.exit("screenshot.py: chromium is not installed. Run ./dev deps")
    with tempfile.TemporaryDirectory() as top, contextlib.ExitStack() as stack:
        def first_line(device: str, *command: str) -> str:
            output = subprocess.check_output([program, *command, "-q", "--data-dir", f"{top}/{device}"], text=True)
            return output.partition("\n")[0]

        desk, *others = DEVICES
        start_node(stack, program, f"{top}/{desk}", [])
        for device in others:
            start_node(stack, program, f"{top}/{device}", ["--bootstrap", first_line(desk, "id")])
            first_line(desk, "peers", "name", device, first_line(device, "id")[:52])
            first_line(device, "peers", "name", desk, first_line(desk, "id")[:52])
        for index, name in enumerate(FOLDERS):
            directory = pathlib.Path(top, name)
            directory.mkdir()
            folder = first_line(desk, "folder", "add", str(directory))
            for device in others[index % 2:]:
                first_line(desk, "folder", "offer", folder, device, *(["--write"] if device == others[0] else []))
                first_line(device, "folder", "accept", name, f"{top}/{device}-{name}")
        pathlib.Path(top, "Music").mkdir()
        first_line(others[0], "folder", "offer", first_line(others[0], "folder", "add", f"{top}/Music"), desk, "--write")
        subprocess.run(["node", "-e", BROWSER, chromium, first_line(desk, "dashboard"), PICTURE], cwd=ROOT / "build/tools", check=True)
    print(f"wrote {PICTURE.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
