// dashboard_home.mjs FOLDER - checks the first page of node 1 in a swarm of three nodes. dashboard.py starts this script.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { axeProblems, layoutProblems } from "./dashboard_layout.mjs";

const { chromium } = createRequire(`${process.env.GN_TOOLS}/`)("playwright-core");
const swarm = (action, ...words) => execFileSync(process.env.GN_PROGRAM, ["-q", "swarm", action, "--dir", process.argv[2], ...words], { encoding: "utf8" }).trim();
const browser = await chromium.launch({ executablePath: process.env.GN_CHROMIUM, args: ["--disable-gpu", "--disable-background-networking"] });
const page = await browser.newPage(), problems = [];
const region = (name) => page.getByRole("region", { name, exact: true }), link = (place, name) => place.getByRole("link", { name, exact: true });
page.on("pageerror", (error) => problems.push(error.stack));
page.on("request", (request) => request.url().includes("/v1/dht/") && problems.push(`the page has requested ${request.url()}`));

// A read-only token is enough for the peers, the traffic and the spaces.
await page.goto(new URL(swarm("exec", "1", "dashboard")).origin);
await page.getByLabel("Or paste the token").fill(swarm("exec", "1", "token", "new", "viewer", "--read-only"));
await page.getByRole("button", { name: "Open the dashboard" }).click();
await link(region("Peers"), "node 2").waitFor();
await page.waitForFunction(() => document.title === "node 1 – ghostnet");
await region("Traffic").getByText(/B\/s in$/).waitFor();
await link(region("Traffic"), "Traffic").click();
await region("Health checks").getByText(/checks? passed$/).waitFor();
assert.doesNotMatch(await region("Health checks").textContent(), /No IPv6 socket/);
await page.goBack();

const replaced = swarm("exec", "2", "id").slice(0, 52), names = await page.evaluateHandle(() => import("/ui/names.js"));
swarm("churn", "--protect", "2");
await page.waitForFunction(([{ nameOf }, id]) => nameOf(id) === "former node 2", [names, replaced]);
// The page shows a change after 30 ms, and timers of equal length fire in order. Until then, the link below is that of the former node.
await page.evaluate(() => new Promise((resolve) => { setTimeout(resolve, 30); }));
await link(region("Peers"), "node 2").waitFor();
assert.equal(await region("Peers").locator("li[data-status=ok]", { hasText: "former" }).count(), 0);
assert.doesNotMatch(await region("Peers").locator("li").first().textContent(), /former/);
await page.getByText("This node knows 2 peers.").waitFor();
assert.equal(await region("Peers").locator("strong").textContent(), "2");
await region("Devices").getByText("No device is paired yet.").waitFor();
await region("Traffic").getByText("logarithmic scale").waitFor();

// The limit keeps the upload running until the test ends it.
writeFileSync(`${process.argv[2]}/film`, randomBytes(32 << 20));
swarm("exec", "1", "limits", "up=300KB");
const fetch = spawn(process.env.GN_PROGRAM, ["-q", "swarm", "exec", "--dir", process.argv[2], "0", "fetch", swarm("exec", "1", "share", "-q", `${process.argv[2]}/film`),
  "-o", `${process.argv[2]}/copy`, "--timeout", "100s"], { stdio: "ignore" });
const fetched = new Promise((resolve) => fetch.on("exit", resolve));
await region("Transfers").locator("li", { hasText: "film" }).getByText(/^uploading to node 0, .*iB sent$/).waitFor();
swarm("exec", "1", "limits", "up=1GB");
assert.equal(await fetched, 0);
await region("Transfers").getByText("No link is being downloaded or uploaded.").waitFor();

const spaces = ["first", "second"];
for (const name of spaces) swarm("exec", "1", "kv", "space", "new", "--name", name);
for (const name of spaces) {
  await link(region("Spaces"), name).click();
  await page.getByRole("heading", { name: `Keys of ${name}` }).waitFor();
  await page.goBack();
}

for (const width of [1280, 530, 360]) {
  await page.setViewportSize({ width, height: 800 });
  await page.locator("nav > a").getByText("Devices").waitFor({ state: width > 360 ? "visible" : "detached" });
  for (const name of ["Network", "Spaces"]) await link(page.locator("nav"), name).waitFor();
  problems.push(...await layoutProblems(page));
}

// On a phone, only the folders and devices that exist are above the peers. A read-only token cannot list the folders.
const order = () => page.locator(".panels section").evaluateAll((all) => all.map((section) => section.ariaLabel).filter((name) => /Peers|Folders|Devices/.test(name)));
mkdirSync(`${process.argv[2]}/notes`);
swarm("exec", "1", "folder", "add", `${process.argv[2]}/notes`);
await page.goto(swarm("exec", "1", "dashboard"));
await link(region("Folders"), "notes").waitFor();
await region("Folders").getByText("No other member yet").waitFor();
assert.deepEqual(await order(), ["Folders", "Peers", "Devices"]);
await page.setViewportSize({ width: 1280, height: 800 });
await page.locator(".thirds").getByRole("region", { name: "Folders" }).waitFor();
assert.deepEqual(await order(), ["Peers", "Folders", "Devices"]);
assert.deepEqual([...problems, ...await axeProblems(page)], []);
await browser.close();
