// dashboard.mjs LINK TOKEN FILE-LINK FOLDER-LINK GALLERY-LINK - clicks through the dashboard in headless Chromium; dashboard.py starts it.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { axeProblems, layoutProblems, openPage } from "./dashboard_layout.mjs";

const { chromium } = createRequire(`${process.env.GN_TOOLS}/`)("playwright-core");
const [, , link, token, fileLink, folderLink, galleryLink] = process.argv;
const origin = new URL(link).origin;
const DESKTOP = { width: 1280, height: 720 }, PHONE = { width: 375, height: 812 };

// The difference of two long texts shows lines of both.
{
  const { diff } = await import(`data:text/javascript;base64,${await readFile(new URL("../../rpc/dashboard/diff.js", import.meta.url), "base64")}`);
  const signs = (a, b) => diff(a, b).map((row) => row.sign).join(""), lines = [...Array(5000).keys()].join("\n");
  assert.equal(signs(`a${lines}a`, `b${lines}b`), "-+  …  -+");
  assert.match(signs("a\n".repeat(5000), "b\n".repeat(5000)), /^-{200}…\+{200}…$/);
}

const browser = await chromium.launch({
  executablePath: process.env.GN_CHROMIUM,
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
    "--disable-software-rasterizer", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,SpareRendererForSitePerProcess,RenderDocument"],
});
const context = await browser.newContext({ acceptDownloads: true });
context.setDefaultTimeout(30000); // a busy machine is slow, not wrong
const page = await context.newPage();
const problems = []; // a blocked script or style, an error nobody caught
page.on("pageerror", (error) => problems.push(error.stack));
page.on("console", (message) => message.type() === "error" && problems.push(message.text()));
const acceptDialog = (dialog) => dialog.accept(dialog.type() === "prompt" ? "kitchen" : undefined);
page.on("dialog", acceptDialog);

const open = (name) => openPage(page, name);
const button = (name, place = page) => place.getByRole("button", { name, exact: true });
const row = (text) => page.getByRole("row").filter({ hasText: text });
const sees = (text) => page.getByText(text).first().waitFor();
const focused = () => page.evaluate(() => document.activeElement.closest("main *")?.getAttribute("aria-label") ?? document.activeElement.tagName);
const ask = (method, path, body) => fetch(origin + path, {
  method, body, headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/octet-stream" },
});

async function theLinkLogsIn() {
  await page.goto(link);
  await page.getByRole("heading", { name: /^\d+ things need attention$/ }).waitFor();
  await page.getByRole("region", { name: "Needs attention" }).getByText("1 file was changed on two devices.").waitFor();
  await page.getByText("Live", { exact: true }).waitFor();
  assert.equal(page.url().replace(/\/#?\/?$/, ""), origin, "the pass stays in the address bar");
  await open("Overview");
  await page.getByRole("heading", { name: /^Ready, \d+ peers? known$/ }).waitFor();
  await sees(/other checks? passed|All \d+ checks passed/);
}

async function peersAreOnRingAndTable() {
  await open("Network");
  await page.locator("tbody tr").first().waitFor();
  const [dots, rows] = await page.evaluate(() => [".ring .dot", "tbody tr"].map((s) => document.querySelectorAll(s).length));
  assert.equal(dots, rows);
  await button("Ping", page.locator("tbody tr").first()).click();
  await sees(/responded in \d/);
  await page.getByLabel("Filter").fill("nobody");
  await sees(/^None of/);
  await button("Export a scenario").click();
  await sees(/The sample is biased/);
  const [scenario] = await Promise.all([page.waitForEvent("download"), button("Save swarm.ini").click()]);
  assert.equal(scenario.suggestedFilename(), "swarm.ini");
}

async function aNamedPeerAppearsInTheCrawledSwarm() {
  const [{ id }] = (await (await ask("GET", "/v1/peers")).json()).peers;
  await page.getByLabel("Filter").fill(id);
  page.removeAllListeners("dialog").once("dialog", (dialog) => dialog.accept("attic"));
  await button("Rename").click();
  await row("attic").waitFor();
  page.on("dialog", acceptDialog);
  await open("Swarm");
  await button("Crawl the swarm").click();
  await sees(/^4 nodes responded, and 0 did not\. The median/);
  assert.equal(await page.locator(".swarm .dot.good").count(), 3);
  await page.locator("td:first-child").getByText("attic").waitFor();
}

async function aLookupIsDrawnHopByHop() {
  await open("Lookup");
  await button("Random target").click();
  await sees(/^\d+ responses?, /);
  await page.locator(".bows path.answered").first().waitFor({ state: "attached" }); // the words may be of the lookup before
  await page.getByLabel("Key or id").fill("nonsense");
  await button("Look up").click();
  await sees("Invalid key or id: expected 52 characters from a-z and 2-7.");
}

async function valuesAreSetChangedAndDeleted() {
  await open("Values");
  await sees(/^No keys yet/);
  const editor = page.locator(".editor");
  await editor.getByLabel("Key").fill("colour");
  await editor.getByLabel("Value").fill("red");
  await button("Save").click();
  await row("colour").waitFor();
  await button("Edit colour").click();
  await page.getByRole("heading", { name: "Change colour" }).waitFor();
  assert.equal(await editor.getByLabel("Value").inputValue(), "red");
  await editor.getByLabel("Value").fill("dark blue");
  await button("Save").click();
  await row("colour").filter({ hasText: "9 B" }).waitFor();
  const words = "\ufeffone\r\ntwo\r\n"; // changed elsewhere: opened and saved again, it is as it was
  const expires = (await (await ask("PUT", "/v1/kv/own/colour?ttl=40000", words)).json()).expires;
  await button("Edit colour").click();
  await page.getByRole("heading", { name: "Change colour" }).waitFor();
  await button("Save").click();
  await page.getByRole("heading", { name: "Set a key" }).waitFor();
  const saved = await ask("GET", "/v1/kv/own/colour");
  assert.ok(Math.abs(saved.headers.get("X-Ghost-Expires") - expires) < 60);
  assert.deepEqual(Buffer.from(await saved.arrayBuffer()), Buffer.from(words));
  await sees("Saved colour. Any node of the network can read it.");
  await ask("PUT", `/v1/kv/own/${encodeURIComponent("photo\u202egpj\u009b")}`, "x");
  await button("Delete photo\ufffdgpj\ufffd").click(); // The controls are masked, and the request still names the real key.
  await row("photo\ufffdgpj\ufffd").waitFor({ state: "detached" });
  await ask("PUT", "/v1/kv/own/animal", "cat");
  await button("Delete animal").click();
  await row("animal").waitFor({ state: "detached" });
  assert.equal(await focused(), "Delete colour");
  await button("Delete colour").click();
  await sees(/^No keys yet/);
  assert.notEqual(await focused(), "BODY");

  const forms = page.locator(".halves form");
  await forms.nth(0).getByLabel("Value").fill("<b>for everybody</b>");
  await button("Store").click();
  const key = await forms.nth(0).locator("code").filter({ hasText: /^[a-z2-7]{52}$/ }).textContent();
  await forms.nth(1).getByLabel("Key").fill(key);
  await button("Get").click();
  await page.locator("pre.value").filter({ hasText: "<b>for everybody</b>" }).waitFor(); // as text
}

async function aSpaceIsMadeAndFilled() {
  await open("Spaces");
  await sees(/^No spaces yet/);
  await page.getByLabel("Size limit").selectOption("1 MiB");
  await button("New space").click();
  await page.getByRole("cell", { name: "owner", exact: true }).waitFor();
  await sees(/^The store of all spaces uses [\d.]+ \w+ of [\d.]+ \w+ \(\d+%\)\.$/);
  assert.equal((await (await ask("GET", "/v1/replicas")).json()).replicas[0].value_max, 1 << 20);
  const editor = page.locator(".editor");
  await editor.getByLabel("Key").fill("menu/monday");
  await editor.getByLabel("Value").fill("soup");
  await button("Save").click();
  await row("menu/monday").getByText("soup").waitFor();
  await row("menu/monday").getByText("this node").waitFor();
  await page.getByRole("log", { name: "Latest changes" }).getByText(/^menu\/monday (= soup|set)$/).waitFor(); // "set": before the page listened
  const [{ id }] = (await (await ask("GET", "/v1/spaces")).json()).spaces;
  await Promise.all(Array.from({ length: 12 }, (_, i) => ask("PUT", `/v1/kv/${id}/guest-${i}.`, "x")));
  await row("guest-11.").waitFor();
  await page.getByLabel("Key prefix").fill("menu/");
  await row("guest-11.").waitFor({ state: "detached" });
  await row("menu/monday").waitFor();
  await page.getByText("Import or write several keys").click();
  await page.getByLabel("Lines").fill("menu/friday=fish\nnonsense");
  await button("Write all").click();
  await sees(/^Line 2: expected KEY=VALUE/);
  await page.getByLabel("Lines").fill("menu/friday=fish\n\nurl: http://host/?a=b");
  await button("Write all").click();
  await sees(/^Line 3: the line looks like YAML/);
  assert.deepEqual(problems.splice(0).filter((problem) => !problem.includes("status of 400")), []); // The browser logs the two refusals.
  const imported = '\ufeff# week\r\nexport menu/tuesday = "rice\\n" # hot\r\nmenu/colour = #fff # white\r\n{"key": "menu/monday", "value": "stew"}\r\n';
  await page.getByLabel("File to import").setInputFiles({ name: "menu.env", mimeType: "text/plain", buffer: Buffer.from(imported) });
  await page.waitForFunction(() => document.querySelector("details textarea").value.includes("week"));
  await button("Write all").click();
  await row("menu/monday").getByText("stew").waitFor();
  assert.equal(await (await ask("GET", `/v1/kv/${id}/menu/tuesday`)).text(), "rice\n");
  assert.equal(await (await ask("GET", `/v1/kv/${id}/menu/colour`)).text(), "#fff");
  assert.equal((await ask("GET", `/v1/kv/${id}/menu/friday`)).status, 404);
  await button("Create a ticket").click();
  await page.getByLabel("Permission").selectOption("write");
  await page.getByLabel("Writer's name").fill("Anna");
  await button("Create the ticket").click();
  await sees(/^Read and write: .*, for Anna$/);
  await button("QR code of the ticket").click();
  await page.getByRole("img", { name: "QR code of the ticket" }).waitFor();
  await button("Close").last().click();
  await page.getByLabel("Permission").selectOption("read");
  await page.getByText(/^ghostspace:/).first().waitFor({ state: "detached" });
  await page.getByRole("dialog").getByLabel("Expires").selectOption("3600");
  await button("Create the ticket").click();
  await sees(/^ghostspace:invite=/);
  await button("Close").click();
  await page.getByText("Writers", { exact: true }).click();
  await button("Revoke: Anna").click();
  await sees("Anna can no longer write.");
}

async function aTopicCarriesWords() {
  await open("Topics");
  await page.getByLabel("Topic", { exact: true }).fill("weather");
  await button("Subscribe").click();
  await page.getByLabel("Message", { exact: true }).fill("sunny");
  await button("Publish").click();
  const message = page.locator(".messages li").filter({ hasText: "this node" }).filter({ hasText: "sunny" });
  const day = 86400000, at = Date.parse(`1970-01-01T${await message.locator("time").textContent()}`) - Date.parse("1970-01-01T00:00:00");
  const now = new Date(), ago = (now - new Date(now).setHours(0, 0, 0, 0) - at + day) % day;
  assert.ok(ago < 120000, `the message is told as ${ago} ms old`);
  assert.equal(await button("weather").getAttribute("aria-pressed"), "true");
  await page.getByLabel("Message", { exact: true }).fill("z".repeat(16385));
  await button("Publish").click();
  await sees(/^The message is larger than the limit of 16 KiB/);
  assert.equal((await page.getByLabel("Message", { exact: true }).inputValue()).length, 16385);
  await page.getByLabel("Topic", { exact: true }).fill("é".repeat(128));
  await button("Subscribe").click();
  await sees("The topic name is longer than the limit of 255 bytes.");
  await row("weather").waitFor(); // among all topics of the node
  await page.getByText("Send a message without subscribing").click();
  await page.getByLabel("To topic").fill("nobody-there");
  await page.getByLabel("Message text").fill("hello?");
  await button("Send once").click();
  await sees("This node has found no other subscriber of nobody-there.");
  await page.getByLabel("Topic", { exact: true }).fill("plans");
  await page.getByLabel("Readers").selectOption({ index: 1 });
  await button("Subscribe").click();
  await page.getByLabel("Message", { exact: true }).fill("private");
  await button("Publish").click();
  await sees("plans: private");
  await open("Lookup");
  await page.getByText("Providers of a name").click();
  await page.getByLabel("Provided name").fill("jobs");
  await button("Find providers").click();
  await sees("Found 0 providers.");
}

async function filesGoInAndOut() {
  await open("Files");
  const bytes = Buffer.from(Array.from({ length: 100000 }, (_, i) => i * 7 & 255));
  await page.locator("#pick").setInputFiles({ name: "holiday photos.bin", mimeType: "application/octet-stream", buffer: bytes });
  await row("holiday photos.bin").waitFor();
  const started = page.waitForEvent("download");
  await button("Download", row("holiday photos.bin")).click();
  const download = await started;
  assert.equal(download.suggestedFilename(), "holiday photos.bin");
  assert.ok(bytes.equals(await readFile(await download.path())));
  await page.getByLabel("Fetch by link").fill(fileLink);
  await button("Fetch").click();
  await row("theirs.txt").filter({ hasText: "downloaded, sharing" }).waitFor();
  await page.getByText(/^downloaded \(0\sB reused, [1-9].* transferred\)$/).first().waitFor();
  await page.getByLabel("Fetch by link").fill(folderLink);
  await button("Fetch").click();
  await button("Save", row("album/")).waitFor();
  await button("Pin", row("theirs.txt")).click();
  await button("Unpin", row("theirs.txt")).waitFor();
  await button("Free up space").click(); // the folder goes, what is kept stays
  await row("album/").waitFor({ state: "detached" });
  await row("theirs.txt").waitFor();
  await button("Check all files").click();
  await sees("No file is damaged. 1 item has changed or vanished");
  await button("Delete", row("holiday photos.bin")).click(); // the only copy
  await row("holiday photos.bin").waitFor({ state: "detached" });
  await sees("Deleted holiday photos.bin.");
}

async function aLinkIsBrowsedAndItsPicturesAreShown() {
  const folder = page.getByRole("region", { name: "Folder", exact: true });
  await page.getByLabel("Fetch by link").fill(galleryLink);
  await button("Browse").click();
  await folder.getByText("<b>name.txt").waitFor();
  await button("trip [1]/", folder).click();
  await button("View dot.gif", folder).click();
  await page.waitForFunction(() => document.querySelector("dialog img")?.naturalWidth === 1);
  await button("Close").click();
  await button("gallery/", folder).click();
  for (const name of ["page.html", "page.png", "drawing.svg", "code.js"]) await folder.getByLabel(`Select ${name}`).check();
  await button("Fetch selected").click();
  await button("Download code.js", folder).waitFor();
  await row("<b>name.txt").filter({ hasText: "not downloaded" }).waitFor();
  await button("View page.png", folder).click();
  await sees(/^Cannot show this file/);
  await button("Close").click();
  await button("Close folder").click();
}

async function contentFromAPeerNeverRuns() {
  const tab = await context.newPage();
  await tab.goto(`${origin}/healthz`); // This page has the dashboard's origin, but not its Content-Security-Policy.
  const urlOf = (entry) => page.evaluate(async ([root, path]) => (await import("/ui/api.js")).contentUrl(root, path), [galleryLink.slice(6, 58), entry]);
  for (const entry of ["page.html", "page.png", "drawing.svg"]) {
    const url = await urlOf(entry);
    const [download] = await Promise.all([tab.waitForEvent("download"), tab.evaluate((href) => { location.href = href; }, url)]);
    assert.equal(download.suggestedFilename(), entry);
  }
  assert.equal(await tab.evaluate((src) => new Promise((resolve) => {
    document.body.append(Object.assign(document.createElement("script"), { src, onload: () => resolve("ran"), onerror: () => resolve("refused") }));
  }), await urlOf("code.js")), "refused");
  assert.equal(await page.evaluate(() => localStorage.getItem("ran")), null);
  await tab.close();
}

async function aChangedFileIsNotOffered() {
  const changed = row("draft.txt");
  await changed.getByText("changed on disk, not shared").waitFor();
  assert.deepEqual(await changed.getByRole("button").allTextContents(), ["Remove"]);
}

async function focusStaysWhenAnotherRowGoes() {
  assert.equal(await page.evaluate(async () => {
    const { h, keyed } = await import("/ui/dom.js"), list = h("ul");
    const show = (names) => keyed(list, names, (name) => name, (name) => h("button", {}, name));
    document.body.append(list);
    show(["a", "b", "c"]);
    list.lastChild.focus();
    show(["b", "c"]);
    show(["c", "b"]);
    const focused = document.activeElement.textContent;
    list.remove();
    return focused;
  }), "c");
}

async function anotherTabIsLetIn() {
  const tab = await context.newPage();
  await tab.goto(`${origin}/#/logs`);
  await tab.getByRole("heading", { name: "Logs" }).waitFor();
  await tab.close();
}

async function aSubscriptionOutlivesItsConnection() {
  const tab = await context.newPage(), say = async (words) => {
    await tab.getByLabel("Message", { exact: true }).fill(words);
    await button("Publish", tab).click();
    await tab.locator(".messages li").filter({ hasText: words }).waitFor();
  };
  let connected;
  const connection = () => new Promise((resolve) => { connected = resolve; });
  await tab.routeWebSocket(/\/v1\/topics\//, (socket) => {
    socket.connectToServer();
    connected(socket);
  });
  await tab.goto(`${origin}/#/topics`);
  const first = connection();
  await tab.getByLabel("Topic", { exact: true }).fill("harvest");
  await button("Subscribe", tab).click();
  await say("wheat");
  const second = connection();
  await (await first).close();
  await second;
  await say("barley");
  assert.equal(await tab.locator(".messages li").count(), 2);
  await tab.close();
}

async function aLimitIsSetAndLifted() {
  await open("Limits");
  await page.getByLabel("New limit: Upload rate", { exact: true }).fill("200 kB");
  await button("Set Upload rate").click();
  await row("total for all peers").getByText("195 KiB/s").waitFor();
  assert.equal(await focused(), "Set Upload rate");
  assert.match(await readFile(process.env.GN_CONFIG, "utf8"), /^up = 200 kB$/m);
  await row("New peers").getByText("Set by the environment").waitFor();
  await page.getByLabel("Save changes").uncheck();
  await page.getByLabel("New limit: Upload rate", { exact: true }).fill("fast");
  await button("Set Upload rate").click();
  await sees(/^Invalid value 'fast': expected a /);
  assert.deepEqual(problems.splice(0).filter((problem) => !problem.includes("status of 400")), []);
  await page.getByLabel("New limit: Upload rate", { exact: true }).fill("");
  await button("Set Upload rate").click();
  await row("total for all peers").getByText("none").waitFor();
  assert.match(await readFile(process.env.GN_CONFIG, "utf8"), /^up = 200 kB$/m);
}

async function aTokenIsCreatedAndRevoked() {
  await open("Tokens");
  await page.getByLabel("Name", { exact: true }).fill("viewer");
  await page.getByLabel("Expires", { exact: true }).selectOption("86400");
  await page.getByLabel("Origins", { exact: true }).fill("http://localhost:8000/");
  await page.getByRole("button", { name: "Create a token" }).click();
  await page.getByText(/^gnt_[a-z2-7]{52}$/).waitFor();
  await page.getByRole("cell", { name: "the entire node, for pages of http://localhost:8000" }).waitFor();
  await page.getByRole("cell", { name: /in \d/ }).waitFor();
  await page.getByRole("button", { name: "Revoke viewer" }).click();
  await page.getByText("No limited tokens yet.").waitFor();
}

async function aDeviceIsRemovedAndAnInvitationRevoked() {
  const { peers } = await (await ask("GET", "/v1/peers")).json();
  await ask("POST", `/v1/files?name=private&to=${peers[0].id}`, "for one device");
  await open("Devices");
  await row("share private").getByRole("button", { name: /^Remove / }).click();
  await sees("Planned: stop sharing with the device");
  await button("Remove the device").click();
  await page.getByRole("heading", { name: /still has some access$/ }).waitFor();
  await button("Close").click();
  await row("Removed").getByText("No permissions").waitFor();
  await page.locator("summary").getByText("Tickets and tokens").click();
  await row("for one device").getByRole("button", { name: /^Revoke the invitation/ }).click();
  await row("for one device").waitFor({ state: "hidden" });
}

async function aSpaceIsRenamed() {
  await open("Spaces");
  await page.getByRole("button", { name: "Rename" }).first().click();
  await page.getByRole("button", { name: "kitchen" }).waitFor();
}

async function aSyncedFolderIsControlled() {
  await open("Folders");
  await row("<b>notes").getByText("No other member yet").waitFor();
  await row("<i>pipe").waitFor();
  await sees("<u>plan.conflict-");
  await button("Keep this version").click();
  await button("Keep the deletion").waitFor({ state: "hidden" });
  await page.getByText("Lock out a device").click();
  await button("Rekey").click();
  await sees(/^A removed device keeps what it already has/);
  await button("Pause").click();
  await row("<b>notes").getByText("Paused").waitFor();
  await button("Resume").click();
  await button("Pause").waitFor();
}

async function logsAreFiltered() {
  await open("Logs");
  await sees("node.ready");
  await page.getByLabel("Show").selectOption("error");
  await sees("No matching lines.");
}

async function everyPageFitsAndIsAccessible() {
  const found = [];
  for (const name of await page.locator("nav a").allTextContents()) {
    await open(name);
    await page.locator("nav a[aria-current]").getByText(name).waitFor({ state: "attached" });
    if (!["Home", "Send", "Overview", "Streams", "Tokens", "Logs", "Values"].includes(name)) await page.locator("tbody tr").first().waitFor();
    // Only the contrast depends on the theme, so the slow run of all rules is not repeated.
    for (const [size, colorScheme, rules] of [[DESKTOP, "light"], [PHONE, "dark", ["color-contrast"]]]) {
      await page.setViewportSize(size);
      await page.emulateMedia({ colorScheme });
      if (process.env.GN_SHOTS) await page.screenshot({ path: `${process.env.GN_SHOTS}/${name}-${size.width}.png` });
      found.push(...[...await layoutProblems(page), ...await axeProblems(page, rules)].map((problem) => `${name}, ${size.width} px: ${problem}`));
    }
  }
  assert.deepEqual(found, []);
}

async function strangersMeetALogin() {
  assert.deepEqual(problems, []); // a refused login is told on the console, rightly
  const stranger = await (await browser.newContext()).newPage();
  await stranger.goto(`${origin}/#/values`);
  await stranger.getByText("ghostnet dashboard").waitFor();
  for (const [guess, reason] of [["a-guess-of-somebody-else", "The token is unknown or revoked."], ["пароль", "A token has only ASCII characters"]]) {
    await stranger.getByLabel("Or paste the token").fill(guess);
    await stranger.getByRole("button", { name: "Open the dashboard" }).click();
    await stranger.getByText(reason).waitFor();
  }
  await stranger.getByLabel("Or paste the token").fill(token);
  await stranger.getByRole("button", { name: "Open the dashboard" }).click();
  await stranger.getByRole("heading", { name: "Values", exact: true }).waitFor();
  await stranger.goto(`${origin}/#l1700000000.aaaa`); // an old link changes nothing
  await stranger.getByRole("heading", { name: "Devices" }).waitFor();
  await stranger.evaluate(() => sessionStorage.setItem("ghostnet.pass", "s1700000000.aaaa")); // The next poll of the first page is refused.
  await stranger.getByLabel("Or paste the token").waitFor();
}

async function aStoppedNodeIsToldAsGone() {
  await open("Home");
  await fetch(`${origin}/v1/node/stop`, { method: "POST", headers: { Authorization: `Bearer ${token}` } });
  await page.getByRole("heading", { name: "The node does not respond" }).waitFor();
  assert.equal(await page.locator(".headline .mark").getAttribute("data-status"), "gone");
  assert.deepEqual(await layoutProblems(page), []); // The header has its longest text now.
}

let failed = 0;
for (const test of [theLinkLogsIn, peersAreOnRingAndTable, aNamedPeerAppearsInTheCrawledSwarm, aLookupIsDrawnHopByHop, valuesAreSetChangedAndDeleted,
  aSpaceIsMadeAndFilled, aTopicCarriesWords, filesGoInAndOut, aLinkIsBrowsedAndItsPicturesAreShown, contentFromAPeerNeverRuns, aChangedFileIsNotOffered, focusStaysWhenAnotherRowGoes, anotherTabIsLetIn, aSubscriptionOutlivesItsConnection,
  aLimitIsSetAndLifted, aTokenIsCreatedAndRevoked, aDeviceIsRemovedAndAnInvitationRevoked,
  aSpaceIsRenamed, aSyncedFolderIsControlled, logsAreFiltered, everyPageFitsAndIsAccessible, strangersMeetALogin, aStoppedNodeIsToldAsGone]) {
  try {
    await test();
  } catch (error) {
    failed++;
    console.log(`FAIL ${test.name}: ${error.message}\n${problems.join("\n")}`);
    if (process.env.GN_SHOTS) await page.screenshot({ path: `${process.env.GN_SHOTS}/${test.name}.png` });
    break; // the next ones begin where this one should have ended
  }
}
await browser.close();
process.exit(failed ? 1 : 0);
