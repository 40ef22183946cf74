// dashboard_checks.mjs - runs independent checks of the dashboard in one browser, each in new tabs.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { axeProblems, layoutProblems } from "./dashboard_layout.mjs";

const { chromium } = createRequire(`${process.env.GN_TOOLS}/`)("playwright-core");
const DESKTOP = { width: 1280, height: 800 }, PHONE = { width: 375, height: 812 };
const browser = await chromium.launch({
  executablePath: process.env.GN_CHROMIUM,
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
    "--disable-software-rasterizer", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,SpareRendererForSitePerProcess,RenderDocument"],
});
const errors = [];

// Completes the description {data, api} of a running node with functions that use the node outside the browser.
export function nodeOf(description) {
  const token = readFileSync(`${description.data}/api.token`, "utf8").trim();
  const run = (...words) => execFileSync(process.env.GN_PROGRAM, ["-q", "--data-dir", description.data, ...words], { encoding: "utf8" }).trim();
  async function ask(method, path, body) {
    const response = await fetch(description.api + path, { method, body: JSON.stringify(body), headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" } });
    assert.ok(response.ok, `${method} ${path}: ${response.ok || await response.text()}`);
    return response.headers.get("Content-Type")?.includes("json") ? response.json() : Buffer.from(await response.arrayBuffer());
  }
  return { ...description, token, run, ask };
}

// Tabs with the same profile share their sessions. The node has created its own certificate.
export const newProfile = () => browser.newContext({ viewport: DESKTOP, reducedMotion: "reduce", ignoreHTTPSErrors: true });

// Returns a tab. It records its questions in `questions`, and accepts them while `agrees` is true.
export async function newTab(profile) {
  const page = await (profile ?? await newProfile()).newPage();
  const tab = {
    page, questions: [], agrees: true,
    button: (name, place = page) => place.getByRole("button", { name, exact: true }),
    click: (name, place) => tab.button(name, place).click(),
    row: (text) => page.getByRole("row").filter({ hasText: text }),
    sees: (text) => page.getByText(text).first().waitFor(),
    async logIn(url, token) {
      await page.goto(url);
      await page.getByLabel("Or paste the token").fill(token);
      await tab.click("Open the dashboard");
    },
    // Clicks a button whose action asks a question, and returns that question.
    async answer(name, agrees, place) {
      tab.agrees = agrees;
      const [dialog] = await Promise.all([page.waitForEvent("dialog"), tab.click(name, place)]);
      await page.locator("[aria-busy]").first().waitFor({ state: "detached" });
      tab.agrees = true;
      return dialog.message();
    },
    // Checks the layout at both widths and in both themes.
    async inspect(name) {
      for (const [size, colorScheme, rules] of [[PHONE, "dark", ["color-contrast"]], [DESKTOP, "light"]]) {
        await page.setViewportSize(size);
        await page.emulateMedia({ colorScheme });
        if (process.env.GN_SHOTS) await page.screenshot({ path: `${process.env.GN_SHOTS}/${name}-${size.width}.png`, fullPage: await page.getByRole("dialog").count() === 0 });
        assert.deepEqual([...await layoutProblems(page), ...await axeProblems(page, rules)], []);
      }
    },
  };
  page.setDefaultTimeout(Number(process.env.GN_PAGE_TIMEOUT_MS ?? 30000));
  page.on("pageerror", (error) => errors.push(error.stack));
  page.on("dialog", (dialog) => {
    tab.questions.push(dialog.message());
    return tab.agrees ? dialog.accept() : dialog.dismiss();
  });
  return tab;
}

// Returns a tab that is logged in to `node`, and shows the page at `path`.
export async function openTab(node, path, token = node.token) {
  const tab = await newTab();
  await tab.logIn(`${node.api}/#${path}`, token);
  await tab.page.locator("nav").waitFor();
  return tab;
}

// Runs the checks whose names match GN_CHECKS, and ends the process.
export async function runChecks(...checks) {
  for (const check of checks.filter(({ name }) => name.match(process.env.GN_CHECKS ?? ""))) {
    await check().then(() => console.log(`ok   ${check.name}`), (error) => errors.push(`${check.name}: ${error.message}`));
    await Promise.all(browser.contexts().map((profile) => profile.close()));
  }
  await browser.close();
  for (const error of errors) console.error(`FAIL ${error}`);
  process.exit(errors.length > 0 ? 1 : 0);
}
