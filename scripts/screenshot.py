#!/usr/bin/env python3
"""screenshot.py [PROGRAM] - recreates docs/images/dashboard.png, the first page of node 7 in the README's swarm.

The script needs five minutes, in which the traffic chart fills. It requires Chromium, Node.js and playwright-core, which `./dev deps`
installs. PROGRAM defaults to build/dev/ghostnet."""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
PICTURE = ROOT / "docs/images/dashboard.png"
WRITES, WRITE_INTERVAL_S = 25, 12
BROWSER = """
const { chromium } = require("playwright-core");
const [, executablePath, url, path] = process.argv;
(async () => {
  const browser = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-background-networking"] });
  const page = await browser.newPage({ viewport: { width: 1200, height: 680 } });
  await page.goto(url);
  for (const text of ["node 9", "B/s in", "entries", "No folder", "space app"]) await page.getByText(text).last().waitFor();
  await page.screenshot({ path });
  await browser.close();
})();
"""


def main() -> None:
    program = sys.argv[1] if len(sys.argv) > 1 else str(ROOT / "build/dev/ghostnet")
    chromium = shutil.which("chromium") or sys.exit("screenshot.py: chromium is not installed. Run ./dev deps")
    with tempfile.TemporaryDirectory() as top:
        def swarm(action: str, *words: str) -> str:
            return subprocess.check_output([program, "-q", "swarm", action, "--dir", f"{top}/swarm", *words], text=True).partition("\n")[0]

        swarm("up", "10")
        try:
            swarm("exec", "1", "kv", "space", "new", "--name", "app")
            swarm("exec", "7", "kv", "space", "join", swarm("exec", "1", "kv", "space", "invite", "app", "--write"))
            for index in range(WRITES):
                swarm("exec", "7", "kv", "put", f"app/job/{index}", "done", "--wait", "2")
                if index == WRITES // 2:
                    swarm("exec", "7", "fetch", swarm("exec", "3", "share", program), "-o", f"{top}/copy")
                time.sleep(WRITE_INTERVAL_S)
            subprocess.run(["node", "-e", BROWSER, chromium, swarm("exec", "7", "dashboard"), PICTURE], cwd=ROOT / "build/tools", check=True)
        finally:
            swarm("down")
    print(f"wrote {PICTURE.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
