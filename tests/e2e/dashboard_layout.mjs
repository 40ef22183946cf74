// dashboard_layout.mjs - checks the layout and the accessibility of the page that a browser tab currently shows.
import { createRequire } from "node:module";

const axeSource = createRequire(`${process.env.GN_TOOLS}/`)("axe-core").source;

// Clicks the link `name` in the navigation, and first opens the menu if the link is in it.
export async function openPage(page, name) {
  const link = page.locator("nav a").getByText(name, { exact: true });
  if (await link.evaluate((a) => a.closest("details")?.open === false)) await page.locator("nav summary").click();
  await link.click();
}

// Returns the violations of axe-core's rules. `rules` optionally limits the check to some rules.
export async function axeProblems(page, rules) {
  if (!await page.evaluate(() => "axe" in window)) await page.evaluate(axeSource);
  return page.evaluate(async (runOnly) => {
    await Promise.all(document.getAnimations().map((animation) => animation.finished.catch(() => {}))); // A fade changes the contrast.
    const { violations } = await axe.run({ resultTypes: ["violations"], preload: false, ...(runOnly && { runOnly }) });
    return violations.map((v) => `${v.id}: ${v.nodes[0].html}`);
  }, rules);
}

// Returns a description of each element that is too narrow, too wide, cut off or covered by a toast.
export const layoutProblems = (page) => page.evaluate(async () => {
  const { toast, clearToasts } = await import("/ui/dom.js");
  await new Promise(requestAnimationFrame); // The listeners of media queries learn of a new window size only before the next frame.
  const all = (selector) => [...document.querySelectorAll(selector)].filter((e) => e.getBoundingClientRect().width > 1);
  const describe = (problem) => (e) => `${problem}: ${e.getAttribute("aria-label") ?? e.outerHTML.slice(0, 100)}`;
  const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  const hasEllipsis = (e) => getComputedStyle(e).textOverflow === "ellipsis" && e.scrollWidth > e.clientWidth;
  scrollTo(0, 0);
  toast("This error message is long enough to need several lines on a phone. ".repeat(3), true);
  const box = document.querySelector(".toast:last-child").getBoundingClientRect();
  const covered = all("a, button, input, select, textarea").filter((e) => !e.closest("dialog") && overlap(box, e.getBoundingClientRect()));
  clearToasts();
  return [
    ...covered.map(describe("covered by a toast")),
    ...all("html").filter((e) => e.scrollWidth > innerWidth).map(() => "the page is wider than the window"),
    ...all("nav").filter((e) => e.offsetHeight > 48).map(describe("more than one row")),
    ...all(".scroll, .chart strong, nav, dialog").filter((e) => e.scrollWidth > e.clientWidth + 1).map(describe("cut off")),
    ...all("td, td .name, .editor h3, .entry > *, .transfers b").filter(hasEllipsis).map(describe("ambiguous, because it is cut off")),
    ...all("input:not([type=checkbox]), select, textarea").filter((e) => e.offsetWidth < 60).map(describe("too narrow")),
    ...all(".chart").filter((e) => !e.querySelector(".y-axis").textContent || !e.querySelector(".x-axis").textContent).map(describe("no axes")),
  ];
});
