// dashboard_conflicts.mjs LINK - restores one losing write and dismisses another in the dashboard. kv_conflicts.py starts it.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { axeProblems, layoutProblems } from "./dashboard_layout.mjs";

const { chromium } = createRequire(`${process.env.GN_TOOLS}/`)("playwright-core");
const browser = await chromium.launch({
  executablePath: process.env.GN_CHROMIUM,
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
    "--disable-software-rasterizer", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,SpareRendererForSitePerProcess,RenderDocument"],
});
try {
  const page = await browser.newPage();
  page.on("dialog", (dialog) => dialog.accept());
  await page.goto(process.argv[2]);
  await page.getByText("2 writes lost against a concurrent write.").waitFor();
  await page.evaluate(() => { location.hash = "#/spaces"; });
  await page.getByText("Conflicts (2)").click();
  await page.getByText("<b>lost</b>", { exact: true }).first().waitFor();
  if (process.env.GN_SHOTS) await page.screenshot({ path: `${process.env.GN_SHOTS}/conflicts.png`, fullPage: true });
  await page.setViewportSize({ width: 375, height: 812 });
  assert.deepEqual([...await layoutProblems(page), ...await axeProblems(page)], []);
  await page.getByRole("button", { name: "Restore: a/restored" }).click();
  await page.getByRole("button", { name: "Dismiss: a/dismissed" }).click();
  await page.getByText(/^Conflicts \(/).waitFor({ state: "hidden" });
} finally {
  await browser.close();
}
