// report.mjs - what headless Chromium makes of reports: a path a line on stdin, and for each what is seen as a line of JSON.
// report.py starts it, and compares that with the documents.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { basename } from "node:path";
import { createInterface } from "node:readline";

const source = await readFile(`${process.env.GN_SOURCE_DIR}/sim/report/page/report.js`, "utf8");
const { words } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
for (const [kind, value, text] of [
  ["count", 0, "0"], ["count", 1234567, "1,234,567"], ["number", 1.25, "1.25"], ["number", 99.999, "100"], ["number", 12345.678, "12,346"],
  ["percent", 1, "100%"], ["percent", 0.999999, "99.999%"], ["percent", 0.998312, "99.83%"], ["percent", 0.9995, "99.95%"], ["percent", 0, "0%"],
  ["latency", 887.4, "887 ms"], ["latency", 1668, "1.67 s"], ["latency", 0.512, "0.51 ms"],
  ["time", 3720, "1 h 2 min"], ["time", 86400 * 14, "14 d"], ["time", 16.5, "16.5 s"], ["time", 90, "1 min 30 s"], ["time", 0, "0 s"],
  ["rate", 626, "626 B/s"], ["rate", 3217, "3.22 kB/s"], ["bytes", 31453, "31.5 kB"], ["bytes", 7e9, "7 GB"],
]) assert.equal(words[kind](value), text, `${kind} of ${value}`);
assert.equal(words.signed(-1.25, " ms"), "\u22121.25 ms");
assert.equal(words.signed(0.5, ""), "+0.5");

const { chromium } = createRequire(`${process.env.GN_TOOLS}/`)("playwright-core");
const browser = await chromium.launch({
  executablePath: process.env.GN_CHROMIUM,
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
    "--disable-software-rasterizer", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,SpareRendererForSitePerProcess,RenderDocument"],
});

// Runs inside of the page.
function look() {
  const text = (element) => element.textContent.replace(/\s+/g, " ").trim(), all = (selector, from = document) => [...from.querySelectorAll(selector)];
  const figures = all("figure").map((figure) => ({
    id: figure.id, title: text(figure.querySelector("h3")),
    tables: all("table", figure).map((table) => all("tr", table).map((row) => [...row.cells].map(text))),
    labels: all("svg text", figure).map(text), bands: all("rect.fault, rect.moment", figure).map(text),
    lines: all("path.line", figure).map((path) => path.getAttribute("d")),
  }));
  const charts = all("svg").map((svg) => {
    const { width, height } = svg.viewBox.baseVal, points = all("path", svg).flatMap((path) => { // small relative commands are left out
      const d = path.getAttribute("d") ?? "";
      return /NaN|Infinity|undefined/.test(d) ? [NaN] : [...d.matchAll(/[MLQHV]([-\d., ]*)/g)].flatMap(([, rest]) => rest.match(/-?[\d.]+/g).map(Number));
    });
    const boxes = all("rect, circle, text", svg).flatMap((shape) => ["x", "y", "cx", "cy", "width", "height"].flatMap((name) =>
      (shape.hasAttribute(name) ? [Number(shape.getAttribute(name))] : [])));
    return { role: svg.getAttribute("role"), name: svg.getAttribute("aria-label"),
      outside: [...points, ...boxes].filter((n) => !(n >= -1 && n <= Math.max(width, height) + 1)).map(String) };
  });
  const coloured = (style) => all(`.${style}`).map(text);
  return { header: all("header").map(text).join(), tiles: all(".tile").map((tile) => all("dt, strong, span", tile).map(text)),
    verdicts: all(".verdict").map(text), red: coloured("no"), green: coloured("yes"), text: all("body > :not(script, noscript)").map(text).join(" "), title: document.title, sections: all("section").map((s) => s.id), figures, charts,
    ids: all("[id]").map((e) => e.id), scripts: all("script").length, unread: all(".scroll").filter((s) => !s.getAttribute("aria-label")).length };
}

async function shoot(page, name) {
  const file = `${process.env.GN_SHOTS}/${basename(new URL(page.url()).pathname, ".html")}-${name}.png`;
  if (process.env.GN_SHOTS) await page.screenshot({ path: file, fullPage: true, clip: { x: 0, y: 0, width: 1280, height: 2600 } });
}

async function seeOnPhone(page, seen) {
  await shoot(page, "desktop");
  await page.setViewportSize({ width: 360, height: 740 });
  seen.tooWide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  Object.assign(seen, await page.evaluate(async () => {
    await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
    const labels = [...document.querySelectorAll("svg text")].filter((label) => label.getBoundingClientRect().width > 0);
    const isOnScreen = (label, { left, right } = label.getBoundingClientRect()) =>
      left >= 0 && right <= (label.closest(".scroll, .picture") ?? document.body).getBoundingClientRect().right + 1;
    return { smallestLabel: Math.min(...labels.map((label) => parseFloat(getComputedStyle(label).fontSize) * label.ownerSVGElement.getScreenCTM().a)),
      onPhone: labels.filter((label) => isOnScreen(label)).map((label) => label.textContent),
      offPhone: labels.filter((label) => !isOnScreen(label)).map((label) => label.textContent) };
  }));
  for (const colorScheme of ["light", "dark"]) {
    await page.emulateMedia({ colorScheme });
    seen.colours.push(await page.evaluate(() => getComputedStyle(document.body).backgroundColor));
    await shoot(page, colorScheme);
  }
}

async function seeSweep(page, seen) {
  await seeOnPhone(page, seen);
  await page.close();
  return seen;
}

async function see(path) {
  const seen = { problems: [], colours: [] };
  const page = await browser.newPage({ colorScheme: "light", viewport: { width: 1280, height: 900 } });
  page.on("pageerror", (error) => seen.problems.push(error.stack));
  page.on("console", (message) => seen.problems.push(message.text()));
  page.on("request", (request) => request.url().startsWith("file:") || seen.problems.push(request.url()));
  await page.goto(`file://${path}`);
  await page.waitForFunction(() => [...document.querySelectorAll("details .scroll")].every((place) => place.firstChild));
  seen.shift = await page.evaluate(() => new Promise((done) => {
    new PerformanceObserver((list) => done(list.getEntries().reduce((sum, entry) => sum + entry.value, 0))).observe({ type: "layout-shift", buffered: true });
    setTimeout(done, 100, 0);
  }));
  Object.assign(seen, await page.evaluate(look));
  if (seen.title.endsWith("sweep")) return seeSweep(page, seen);
  const height = () => page.evaluate(() => document.documentElement.scrollHeight), atRest = await height();
  await page.locator("#c-nodes svg").focus();
  await page.keyboard.press("End");
  seen.read = await page.locator(".read").allTextContents();
  await page.locator("#c-nodes svg").hover({ position: { x: 260, y: 90 } });
  seen.pointed = await page.locator("#c-nodes .read").textContent();
  seen.grown = await height() - atRest;
  if (seen.sections.includes("timeline")) {
    const labels = () => page.locator(".lane").evaluateAll((lanes) => lanes.map((lane) => [...lane.querySelectorAll("text")].map((text) => text.textContent)));
    await page.getByText("The minute before the failure").click();
    seen.lastMinute = await labels();
    const lanes = page.locator("#c-timeline svg").first();
    await lanes.dragTo(lanes, { sourcePosition: { x: 1000, y: 20 }, targetPosition: { x: 1090, y: 20 } });
    seen.dragged = await labels();
    await page.reload();
    seen.reloaded = await labels();
  }
  await seeOnPhone(page, seen);
  await page.emulateMedia({ media: "print" });
  await page.evaluate(() => dispatchEvent(new Event("beforeprint")));
  seen.printed = await page.locator("#c-nodes table").isVisible();
  await page.close();
  return seen;
}

for await (const path of createInterface({ input: process.stdin })) console.log(JSON.stringify(await see(path)));
await browser.close();
