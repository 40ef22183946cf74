// in_chromium.mjs - uses the package, the guide's page and the to-do list in headless Chromium.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { Client } from "ghostnet";
import { perform, settings } from "./driver.mjs";

const { nodes, origins: [localSite, publicSite], unlisted, executablePath } = settings;
const { chromium } = createRequire(`${process.env.GN_TOOLS}/`)("playwright-core");
const browser = await chromium.launch({
  executablePath,
  args: [`--ip-address-space-overrides=${new URL(publicSite).host}=public`,
    // The remaining options only save CPU time.
    "--disable-gpu", "--disable-software-rasterizer",
    "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,SpareRendererForSitePerProcess,RenderDocument"],
});
const problems = [];

async function newPage(width) {
  const page = await browser.newPage({ viewport: { width, height: 560 } });
  page.setDefaultTimeout(60000);
  return page.on("pageerror", (error) => problems.push(error.stack));
}

async function openList(page, site, { url, token }) {
  await page.goto(site);
  await page.fill("[name=url]", url);
  await page.fill("[name=token]", token);
  await Promise.all([page.waitForEvent("load"), page.press("[name=token]", "Enter")]);
}

async function add(page, task) {
  await page.fill("[name=text]", task);
  await page.keyboard.press("Enter");
}

const shoot = (page, name) => process.env.GN_SHOTS && page.screenshot({ path: `${process.env.GN_SHOTS}/todo-${name}.png` });
const says = (page, words) => page.getByText(words).waitFor();
const lists = (page, tasks) => page.waitForFunction((expected) => [...document.querySelectorAll("li label")]
  .map((label) => (label.control.checked ? "done: " : "") + label.textContent).join() === expected, tasks.join(), { polling: 100 });

async function canDoNothing(page) {
  await says(page, "Trying to reach");
  await add(page, "forbidden");
  await says(page, "Not saved");
  assert.equal(await page.locator("li").count(), 0);
}

const alice = await newPage(800), bob = await newPage(360);
await alice.exposeFunction("perform", perform);

// A page of another origin is refused. A public site needs the visitor's permission to reach the node.
await openList(bob, unlisted, nodes[1]);
await canDoNothing(bob);
await shoot(bob, "refused");
await bob.context().grantPermissions([], { origin: publicSite });
await openList(bob, publicSite, nodes[1]);
await canDoNothing(bob);
await bob.context().grantPermissions(["local-network-access"], { origin: publicSite });
await bob.reload(); // Chromium may keep the earlier refusal for the lifetime of the page.
await says(bob, "Connected");

// The guide's page shows a key, and the package passes the same checks as in Node.js.
const owner = new Client({ dataDir: settings.dataDir });
await owner.space("notes").put("colour", "blue");
writeFileSync("guide.html", settings.guide.replace("http://127.0.0.1:4780", nodes[0].url));
alice.once("dialog", (dialog) => dialog.accept(nodes[0].token));
await alice.goto(`${localSite}/guide.html`);
await says(alice, "colour: blue");
await openList(alice, localSite, nodes[0]);
const fileUrl = await alice.evaluate(async (options) => {
  const { Client, text } = await import("./node_modules/ghostnet/dist/browser.js"), { checkPackage, fails } = await import("./portable.mjs");
  const [node, other] = options.map((each) => new Client(each));
  await checkPackage({ node, other, text, perform: window.perform });
  await fails(node.space("notes").delete(".."), "Invalid");
  window.client = node;
  return node.fileUrl((await node.upload("note", new File(["hello"], "note"))).link);
}, nodes);
assert.equal(await (await fetch(fileUrl)).text(), "hello");

// The two lists follow each other, and merge after a partition.
await add(alice, "Buy <b>milk</b>");
await add(alice, "Call Ann");
await lists(bob, ["Buy <b>milk</b>", "Call Ann"]);
await perform("partition");
await alice.getByLabel("Call Ann").click();
await add(alice, "Water the plants");
await add(bob, "Fix the bike");
await lists(alice, ["Buy <b>milk</b>", "done: Call Ann", "Water the plants"]);
await lists(bob, ["Buy <b>milk</b>", "Call Ann", "Fix the bike"]);
await perform("heal");
const merged = ["Buy <b>milk</b>", "done: Call Ann", "Water the plants", "Fix the bike"];
for (const page of [alice, bob]) await lists(page, merged);
await shoot(alice, "desktop");
await shoot(bob, "phone");

// A list catches up after its node has restarted.
await perform("stop");
await says(alice, "Trying to reach");
await bob.locator("li button").first().click();
await perform("start");
await lists(alice, merged.slice(1));

// A page with a revoked token loses its connections, and is refused.
await alice.evaluate(async () => (await import("./portable.mjs")).revokingEndsAWatch(window.client, window.perform));
await says(alice, "the token has been revoked");
await alice.reload();
await canDoNothing(alice);
assert.equal((await fetch(fileUrl)).status, 401);
assert.equal((await owner.space("todo").keys()).length, 3);

assert.deepEqual(problems, []);
await browser.close();
