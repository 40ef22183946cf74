// web_chromium.mjs HOME [DEVICE] - runs headless Chromium for libbrowsers.py. Each line of stdin is a command, and gets one line of JSON.
// DEVICE names a phone that Playwright emulates.
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";

const require = createRequire(`${process.env.GN_TOOLS}/`);
const home = process.argv[2];
mkdirSync(`${home}/profile/Default`, { recursive: true });
writeFileSync(`${home}/profile/Default/Preferences`, JSON.stringify({ download: { default_directory: `${home}/downloads` } }));
const { chromium, devices } = require("playwright-core");
const browser = await chromium.launchPersistentContext(`${home}/profile`, {
  executablePath: process.env.GN_CHROMIUM,
  args: ["--disable-gpu", "--no-first-run", "--no-proxy-server"],
  viewport: { width: 360, height: 640 },
  ...devices[process.argv[3]],
});
browser.setDefaultTimeout(120000);
const page = browser.pages()[0];
const session = await browser.newCDPSession(page);
// Playwright would take over the downloads, and cancel an interrupted one.
await session.send("Browser.setDownloadBehavior", { behavior: "default" });
const errors = [];
page.on("pageerror", (error) => errors.push(error.message));
page.on("console", (message) => message.text().includes("Content Security Policy") && errors.push(message.text()));
page.on("dialog", (dialog) => dialog.accept());
let downloads;

const commands = {
  async newVisitor(url, runsScripts) {
    await browser.clearCookies();
    const hasWarned = await commands.open(url);
    await session.send("Emulation.setScriptExecutionDisabled", { value: !runsScripts });
    return hasWarned;
  },
  // Selects "Resume" and "Download insecure file" in the list of downloads, and returns the labels that it has selected.
  async continueDownloads() {
    if (!downloads) await (downloads = await browser.newPage()).goto("chrome://downloads");
    const selected = [];
    await downloads.bringToFront();
    for (const item of await downloads.locator("downloads-item").all()) {
      const label = await item.evaluate(({ shadowRoot }) => [...shadowRoot.querySelectorAll("button")].find((button) => !button.hidden
        && /^(Resume|Download insecure file)$/.test(button.textContent.trim()))?.textContent.trim());
      if (!label) continue;
      try {
        await item.locator("#more-actions").click({ timeout: 5000 });
        await item.getByRole("menuitem", { name: label }).click({ timeout: 5000 });
        selected.push(label);
      } catch {
        await downloads.keyboard.press("Escape"); // The download's state has changed meanwhile. The caller tries again.
      }
    }
    await page.bringToFront();
    return selected;
  },
  // Opens a page with scripts, passes a certificate warning as a user does, and returns true if there was one.
  async open(url) {
    await session.send("Emulation.setScriptExecutionDisabled", { value: false });
    const error = await page.goto(url).then(() => null, (e) => e);
    if (!error) return false;
    if (!error.message.includes("ERR_CERT_AUTHORITY_INVALID")) throw error;
    await page.waitForURL(/^chrome-error:/);
    for (const selector of ["#details-button", "#proceed-link"]) await commands.click(selector);
    await page.waitForURL(/^https:/);
    return true;
  },
  click: (selector) => page.locator(selector).first()[process.argv[3] ? "tap" : "click"](),
  box: (selector) => page.locator(selector).first().boundingBox(),
  evaluate: (script) => page.evaluate(script),
  async limitUpload(uploadThroughput) {
    await session.send("Network.enable");
    await session.send("Network.emulateNetworkConditions", { offline: false, latency: 0, downloadThroughput: -1, uploadThroughput });
  },
  resize: (width) => page.setViewportSize({ width, height: 640 }),
  choose: (selector, paths) => page.setInputFiles(selector, paths),
  text: (selector) => page.locator(selector).first().textContent(),
  async drop(paths) {
    const data = { items: [], files: paths, dragOperationsMask: 1 };
    for (const type of ["dragEnter", "dragOver", "drop"]) await session.send("Input.dispatchDragEvent", { type, x: 100, y: 300, data });
  },
  // Returns the findings of axe, any horizontal overflow and any script error, in both themes.
  async inspect(screenshot) {
    const found = errors.splice(0);
    await page.evaluate(readFileSync(require.resolve("axe-core/axe.min.js"), "utf8"));
    for (const colorScheme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: `${screenshot}-${colorScheme}.png`, fullPage: true });
      found.push(...await page.evaluate(async () => [
        ...(await axe.run({ preload: false })).violations.map((v) => `${v.id}: ${v.nodes[0].html}`),
        ...(document.documentElement.scrollWidth > innerWidth ? ["the page is too wide"] : [])]));
    }
    return found;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...args] = JSON.parse(line);
  console.log(JSON.stringify(await commands[name](...args).then((result) => ({ result: result ?? null }), (e) => ({ error: e.message }))));
}
await browser.close();
