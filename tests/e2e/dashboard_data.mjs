// dashboard_data.mjs NODE OTHER - checks that the pages show the true state, and change only what the user means. dashboard.py starts this script.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { nodeOf, openTab, runChecks } from "./dashboard_checks.mjs";
import { openPage } from "./dashboard_layout.mjs";

const [node, other] = process.argv.slice(2).map((text) => nodeOf(JSON.parse(text)));
const newSpace = async (name, owner = node) => (await owner.ask("POST", "/v1/spaces", { name })).id;
const write = (space, values) => node.ask("POST", `/v1/kv/${space}`, { operations: Object.entries(values).map(([key, value]) => (value === null ? { key, delete: true } : { key, value })) });
const read = (space, key) => node.ask("GET", `/v1/kv/${space}/${key}`);
const sharesOf = async (name) => (await node.ask("GET", "/v1/files")).files.filter((file) => file.name.startsWith(name));
const showsSpace = (tab, name) => tab.page.getByRole("heading", { name: `Keys of ${name}`, exact: true }).waitFor();

function createFiles(files) {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(`${node.root}/${path}`), { recursive: true });
    writeFileSync(`${node.root}/${path}`, content);
  }
}

async function fillEditor(tab, key, value) {
  await tab.page.locator(".editor").getByLabel("Key").fill(key);
  if (value !== undefined) await tab.page.locator(".editor").getByLabel("Value").fill(value);
}

/* ---- Spaces ---- */

async function aReloadOrAnotherPageKeepsTheSpace() {
  const ids = [await newSpace("live"), await newSpace("test")], tab = await openTab(node, "/spaces");
  for (const [i, name] of ["live", "test"].entries()) {
    await tab.click(name);
    await tab.page.reload();
    await showsSpace(tab, name);
    await openPage(tab.page, "Files");
    await openPage(tab.page, "Spaces");
    await showsSpace(tab, name);
    await fillEditor(tab, "where", name);
    await tab.click("Save");
    await tab.sees("Saved where.");
    assert.equal(String(await read(ids[i], "where")), name);
  }
  await node.ask("DELETE", `/v1/spaces/${ids[1]}`);
  await tab.sees("This node is not in the selected space.");
  await tab.page.locator(".editor").waitFor({ state: "hidden" });
}

async function settingAKeyAsksBeforeItReplacesAValue() {
  const space = await newSpace("asks");
  await write(space, { host: "old", "port/a": "1" });
  const tab = await openTab(node, `/spaces?id=${space}`);
  await fillEditor(tab, "port", "80");
  await tab.click("Save");
  await tab.sees("Saved port.");
  assert.deepEqual(tab.questions, []);
  await fillEditor(tab, "host", "new");
  assert.match(await tab.answer("Save", false), /^host already exists/);
  assert.equal(String(await read(space, "host")), "old");
  await tab.answer("Save", true);
  assert.equal(String(await read(space, "host")), "new");
}

async function anImportAsksBeforeItReplacesValues() {
  const space = await newSpace("imports");
  await write(space, { host: "old" });
  const tab = await openTab(node, `/spaces?id=${space}`);
  await tab.page.getByText("Import or write several keys").click();
  await tab.page.getByLabel("Lines").fill("host=new\nport=80");
  assert.match(await tab.answer("Write all", false), /^1 key already exists:\nhost\n/);
  assert.equal(String(await read(space, "host")), "old");
}

async function aBinaryValueIsUploaded() {
  const space = await newSpace("binary"), tab = await openTab(node, `/spaces?id=${space}`), buffer = Buffer.from([0, 255, 13, 10, 128]);
  await fillEditor(tab, "icon");
  await tab.page.getByLabel("Or upload a file").setInputFiles({ name: "icon.bin", mimeType: "application/octet-stream", buffer });
  await tab.click("Save");
  await tab.row("icon").getByText("binary data").waitFor();
  assert.deepEqual(await read(space, "icon"), buffer);
  await fillEditor(tab, "words", "text");
  await tab.click("Save");
  await tab.row("words").getByText("text").waitFor();
}

async function aLongKeyLeavesTheEditorOnTheScreen() {
  const space = await newSpace("long"), key = "k".repeat(250);
  await write(space, { [key]: "value" });
  const tab = await openTab(node, `/spaces?id=${space}`);
  await tab.click(`Edit ${key}`);
  await tab.sees(`Change ${key}`);
  await tab.inspect("long-key");
}

async function keysCanBeSortedOnAPhone() {
  const space = await newSpace("sorted");
  await write(space, { first: "a long value", second: "short" });
  const tab = await openTab(node, `/spaces?id=${space}`), table = tab.page.getByRole("group", { name: "Keys", exact: true });
  await tab.page.setViewportSize({ width: 375, height: 812 });
  await table.locator("tbody tr:first-child").getByText("first").waitFor();
  await tab.click("Size", table);
  await table.locator("tbody tr:first-child").getByText("second").waitFor();
}

async function theEditorKeepsUnsavedTextAndLineEndings() {
  const space = await newSpace("drafts");
  await write(space, { mixed: "a\r\nb\nc\rd\n\r\ne\r\nf", second: "2" });
  const tab = await openTab(node, `/spaces?id=${space}`), value = tab.page.locator(".editor").getByLabel("Value"), edited = "A\nb\nnew\nc\nd\n\nE\nf";
  await tab.click("Edit mixed");
  await tab.sees("Change mixed");
  await value.fill(edited);
  await tab.click("Save");
  await tab.sees("Saved mixed.");
  assert.equal(String(await read(space, "mixed")), "A\r\nb\nnew\nc\rd\n\r\nE\r\nf");
  await fillEditor(tab, "third", "unsaved");
  assert.equal(await tab.answer("Edit second", false), "Discard the unsaved value of third?");
  await openPage(tab.page, "Files");
  await openPage(tab.page, "Spaces");
  assert.equal(await value.inputValue(), "unsaved");
  await tab.answer("Edit second", true);
  await tab.click("Edit mixed");
  await tab.sees("Change mixed");
  assert.equal(tab.questions.length, 2);
}

async function aNewNameOrRoleAppearsWithoutAReload() {
  const space = await newSpace("theirs", other), join = async (right) => node.ask("POST", "/v1/spaces", { ticket: (await other.ask("POST", `/v1/spaces/${space}/tickets`, { right })).ticket });
  await join("read");
  const tab = await openTab(node, `/spaces?id=${space}`);
  await tab.page.getByRole("heading", { name: "Value", exact: true }).waitFor();
  await join("write");
  await tab.button("Save").waitFor();
  await fillEditor(tab, "draft", "unsaved");
  await node.ask("PUT", "/v1/names/renamed", { kind: "space", id: space });
  await showsSpace(tab, "renamed");
  assert.equal(await tab.page.locator(".editor").getByLabel("Value").inputValue(), "unsaved");
}

async function deletedKeysAreNotCounted() {
  const space = await newSpace("counted");
  await write(space, { a: "1", b: "2", c: "3" });
  await write(space, { a: null, b: null });
  const tab = await openTab(node, "/");
  await tab.page.getByRole("listitem").filter({ hasText: "counted" }).getByText("1 key", { exact: true }).waitFor();
  await tab.inspect("home");
  await openPage(tab.page, "Spaces");
  await write(space, { d: "4" });
  await tab.row("counted").getByText("2 keys").waitFor();
}

async function aLargeBusySpaceIsNotListedAgainAndAgain() {
  const space = await newSpace("large"), listings = [];
  for (let batch = 0; batch < 3; batch++) await write(space, Object.fromEntries(Array.from({ length: 4000 }, (_, i) => [`${batch}-${i}`, "x"])));
  const tab = await openTab(node, "/logs");
  tab.page.on("request", (request) => request.url().includes(`/v1/kv/${space}?limit=1000&`) && listings.push(request));
  await openPage(tab.page, "Home");
  await tab.sees("up to 12,000 keys");
  await write(space, { one: "more" });
  await tab.sees("up to 12,001 keys");
  assert.equal(listings.length, 1);
  await tab.page.goto(`${node.api}/#/spaces?id=${space}`);
  await tab.sees("This space has over 10,000 keys");
  await node.ask("DELETE", `/v1/spaces/${space}`);
}

async function latestChangesCoverAllKeys() {
  const space = await newSpace("many");
  await write(space, Object.fromEntries(Array.from({ length: 1100 }, (_, i) => [`a${i}`, "x"])));
  await write(space, { zebra: "newest" });
  const tab = await openTab(node, `/spaces?id=${space}`);
  assert.equal(await tab.page.getByRole("log", { name: "Latest changes" }).locator("li span").first().textContent(), "zebra set");
  const sortBySize = tab.button("Size", tab.page.getByRole("group", { name: "Keys" }));
  assert.ok(await sortBySize.isDisabled(), "the first page of the keys can be sorted");
  await tab.page.getByLabel("Key prefix").fill("a109");
  await sortBySize.click();
  await tab.page.reload();
  await tab.row("a1099").waitFor();
}

async function aReloadKeepsTheReadersOfATopic() {
  const space = await newSpace("chat"), tab = await openTab(node, "/topics");
  await tab.page.getByLabel("Topic", { exact: true }).fill("plans");
  await tab.page.getByLabel("Readers").selectOption(space);
  await tab.click("Subscribe");
  await tab.button("Unsubscribe").waitFor();
  await tab.page.reload();
  assert.equal(await tab.page.getByLabel("Readers").inputValue(), space);
  assert.equal(await tab.page.getByLabel("Topic", { exact: true }).inputValue(), "plans");
  await tab.sees("No subscriptions yet.");
}

async function aLinkCannotRedirectAMessage() {
  const space = await newSpace("private"), tab = await openTab(node, `/topics?recipients=${space}/../..`);
  const form = tab.page.locator("details form");
  await tab.page.getByText("Send a message without subscribing").click();
  for (const input of await form.locator("input").all()) await input.fill("secret");
  const [response] = await Promise.all([tab.page.waitForResponse(/topics\/secret$/), tab.click("Send once")]);
  assert.ok(response.url().includes("/v1/spaces/") && !response.ok(), `the message was sent to ${response.url()}`);
}

/* ---- Files ---- */

async function chooseShare(tab, names, patterns) {
  await tab.click("Share from the node's disk");
  for (const name of names) await tab.page.getByLabel(`Select ${name}`, { exact: true }).check();
  await tab.page.getByLabel("Exclude").fill(patterns);
}

async function aDoubleClickUnsharesOneItem() {
  for (const name of ["twice-1", "twice-2", "twice-3"]) {
    createFiles({ [name]: name });
    node.run("share", `${node.root}/${name}`);
  }
  const tab = await openTab(node, "/files");
  await tab.button("Stop sharing", tab.row("twice-1")).hover();
  await tab.page.mouse.down();
  await tab.page.mouse.up();
  await tab.row("twice-1").waitFor({ state: "detached" });
  await tab.page.mouse.down({ clickCount: 2 });
  await tab.page.mouse.up({ clickCount: 2 });
  await tab.click("Stop sharing", tab.row("twice-3"));
  await tab.row("twice-3").waitFor({ state: "detached" });
  assert.deepEqual((await sharesOf("twice")).map((file) => file.name), ["twice-2"]);
}

async function rowsKeepTheirOrderUnderThePointer() {
  createFiles({ "order-a": "first in order", "order-b": "second in order" });
  node.run("share", `${node.root}/order-b`);
  const tab = await openTab(node, "/files"), names = () => tab.row("order-").locator("td:first-child").allTextContents();
  await tab.button("Stop sharing", tab.row("order-b")).hover();
  node.run("share", `${node.root}/order-a`);
  await tab.row("order-a").waitFor();
  assert.deepEqual(await names(), ["order-b", "order-a"]);
  await tab.page.getByRole("heading", { name: "Files" }).hover();
  assert.deepEqual(await names(), ["order-a", "order-b"]);
}

async function anExclusionEndsTheEarlierLink() {
  createFiles({ "site/index.html": "page", "site/salaries.csv": "secret", "site/notes.txt": "private" });
  node.run("share", `${node.root}/site`);
  const tab = await openTab(node, "/files");
  await chooseShare(tab, ["site"], "*.csv");
  assert.match(await tab.answer("Share site", false), /still serves 1 file that the new link omits:\nsalaries\.csv\n/);
  for (const { root } of await sharesOf("site")) await tab.row(root.slice(0, 8)).waitFor();
  assert.equal(await tab.row("site/").count(), 2);
  await tab.inspect("files");
  await chooseShare(tab, ["site"], "*.csv\n*.txt");
  await tab.answer("Share site", true);
  const shares = await sharesOf("site");
  assert.equal(shares.length, 1);
  other.run("fetch", shares[0].link, "-o", `${other.root}/site`);
  assert.equal(readFileSync(`${other.root}/site/index.html`, "utf8"), "page");
  assert.doesNotMatch(node.run("ls", shares[0].link), /salaries|notes/);
}

async function aPatternIsCheckedBeforeTheShare() {
  createFiles({ "pair-1/debug.log": "log", "pair-1/one": "1", "pair-2/two": "2" });
  const tab = await openTab(node, "/files");
  await chooseShare(tab, ["pair-1", "pair-2"], "*.log\n*.lgo");
  assert.match(await tab.answer("Share 2 items", false), /nothing:\n\*\.lgo\nShare anyway\?$/);
  assert.deepEqual(await sharesOf("pair"), []);
  await tab.page.getByLabel("Exclude").fill("*.log");
  await tab.click("Share 2 items");
  await tab.page.getByText("Shared pair-2. Copy its link from the list.", { exact: true }).waitFor();
  assert.equal(tab.questions.length, 1);
}

async function omittedFilesStayListedUntilTheShareEnds() {
  createFiles({ "project/main.c": "code", "project/.env": "secret" });
  symlinkSync("../elsewhere", `${node.root}/project/outside`);
  const tab = await openTab(node, "/files"), notice = tab.page.getByRole("listitem").filter({ hasText: "Not included in project" });
  await chooseShare(tab, ["project"], "");
  await tab.click("Share project");
  await tab.row("project/").waitFor();
  await openPage(tab.page, "Spaces");
  await openPage(tab.page, "Files");
  for (const name of [".env", "outside"]) await notice.getByText(name).waitFor();
  await tab.inspect("omitted");
  await tab.click("Stop sharing", tab.row("project/"));
  await notice.waitFor({ state: "detached" });
}

async function anUnsharedFolderCloses() {
  createFiles({ "shelf/book.txt": "pages" });
  node.run("share", `${node.root}/shelf`);
  const tab = await openTab(node, "/files");
  await tab.click("Open", tab.row("shelf/"));
  await tab.row("book.txt").waitFor();
  await tab.click("Stop sharing", tab.row("shelf/"));
  await tab.page.getByRole("region", { name: "Folder", exact: true }).waitFor({ state: "hidden" });
}

async function aCheckNamesChangedFiles() {
  createFiles({ "edited.txt": "before", "vanished.txt": "present", "drafts/edited.txt": "inside" });
  for (const name of ["edited.txt", "vanished.txt", "drafts"]) node.run("share", `${node.root}/${name}`);
  const tab = await openTab(node, "/files");
  await tab.click("Check all files");
  await tab.sees(/^All \d+ files are intact\.$/);
  createFiles({ "edited.txt": "after the edit", "drafts/edited.txt": "also edited" });
  rmSync(`${node.root}/vanished.txt`);
  await tab.click("Check all files");
  await tab.sees("No file is damaged. 3 items have changed or vanished");
}

async function aFailedDownloadShowsTheReason() {
  createFiles({ "report.txt": "first draft" });
  node.run("share", `${node.root}/report.txt`);
  const tab = await openTab(node, "/files");
  await tab.button("Download", tab.row("report.txt")).waitFor();
  createFiles({ "report.txt": "the second draft" });
  await tab.click("Download", tab.row("report.txt"));
  await tab.page.locator(".toast.bad").getByText(/changed|modified/).waitFor();
}

async function largeDirectoriesAreSortedBeforeTheyAreCut() {
  createFiles({ ...Object.fromEntries(Array.from({ length: 4100 }, (_, i) => [`large/in/f${i}`, ""])), "large/in/zz/last": "x" });
  node.run("share", `${node.root}/large`);
  const tab = await openTab(node, "/files"), folder = tab.page.getByRole("region", { name: "Folder", exact: true });
  await tab.click("Share from the node's disk");
  for (const name of ["large/", "in/"]) await tab.page.locator(".picks").getByText(name, { exact: true }).click();
  await tab.sees(/^Only .*2,000/);
  assert.deepEqual(await tab.page.locator(".picks :is(span, button)").allTextContents(), ["zz/", ...Array.from({ length: 1999 }, (_, i) => `f${i}`)]);
  await tab.page.keyboard.press("Escape");
  await tab.click("Open", tab.row("large/"));
  await tab.click("in/", folder);
  await folder.locator("tbody tr").first().getByText("zz/").waitFor();
}

async function aReloadKeepsTheOpenFolderAndThePeers() {
  createFiles({ "album/2026/beach.txt": "sand" });
  const root = node.run("share", `${node.root}/album`).slice(6, 58), tab = await openTab(node, "/files");
  await tab.page.getByLabel("Share only with").fill("laptop");
  await tab.click("Open", tab.row("album/"));
  await tab.click("2026/");
  await tab.page.reload();
  await tab.row("beach.txt").waitFor();
  assert.equal(await tab.page.getByLabel("Share only with").inputValue(), "laptop");
  assert.ok(!tab.page.url().includes(root), "the browser's history has the link");
}

/* ---- Folders and devices ---- */

async function aReloadKeepsTheFolder() {
  createFiles({ "letters/a": "a", "music/b": "b" });
  for (const name of ["letters", "music"]) await node.ask("POST", "/v1/folders", { path: `${node.root}/${name}` });
  const tab = await openTab(node, "/folders");
  for (const name of ["letters", "music"]) {
    await tab.click(name);
    await tab.page.reload();
    await tab.page.getByRole("heading", { name }).waitFor();
  }
}

async function theTrashNamesTheMembersThatHaveTheOtherFiles() {
  createFiles({ "notes/theirs.txt": "deleted there" });
  const { id } = await node.ask("POST", "/v1/folders", { path: `${node.root}/notes` }), { ticket } = await node.ask("POST", `/v1/folders/${id}/tickets`, { write: true });
  await other.ask("POST", "/v1/folders", { path: `${other.root}/notes`, ticket });
  other.run("folder", "status", `${other.root}/notes`, "--wait");
  rmSync(`${other.root}/notes/theirs.txt`);
  other.run("folder", "status", `${other.root}/notes`, "--wait");
  const tab = await openTab(node, `/folders?id=${id}`);
  await tab.page.getByText(/^1 version,/).waitFor();
  await tab.click("Browse the trash");
  await tab.row("theirs.txt").waitFor();
  await tab.sees(`is in the trash of the other members (${other.id.slice(0, 8)}`);
  await tab.inspect("trash");
}

async function aSpaceShowsItsDeciders() {
  const id = await newSpace("decided"), { ticket } = await node.ask("POST", `/v1/spaces/${id}/tickets`, { right: "write" });
  await other.ask("POST", "/v1/spaces", { ticket });
  const tab = await openTab(node, `/spaces?id=${id}`);
  await tab.row(other.id.slice(0, 8)).getByText("yes", { exact: true }).waitFor();
  await tab.sees(/This node is a decider/);
  await tab.inspect("deciders");
}

async function aHealthCheckShowsTheReportsAsText() {
  const id = await newSpace("fleet"), { ticket } = await node.ask("POST", `/v1/spaces/${id}/tickets`, { right: "write" });
  await other.ask("POST", "/v1/spaces", { ticket });
  await other.ask("PUT", "/v1/followers/a", { key: "fleet/<b>latest", release: "5kq2m7xa", step: "command", state: "failed" });
  const tab = await openTab(node, `/spaces?id=${id}`), row = tab.row(other.id.slice(0, 8));
  await row.getByText("reached").waitFor();
  await tab.click("Check health");
  await row.getByText("no report").waitFor();
  other.run("config", "set", "report-to", id);
  await tab.click("Check health");
  await row.getByText("<b>latest=5kq2m7xa").waitFor();
  await row.getByText("fail: follow's command").click();
  await row.getByText("the follower of fleet/<b>latest has failed").waitFor();
  await tab.row("this node").waitFor();
  await tab.inspect("health");
  await other.ask("DELETE", "/v1/followers/a");
}

async function aSpaceShowsItsVotersAndHeldLocks() {
  const id = await newSpace("locked");
  await node.ask("PUT", `/v1/spaces/${id}/voters`, { voters: ["self"] });
  const tab = await openTab(node, `/spaces?id=${id}`);
  await tab.row("voting").getByText("this node").waitFor();
  await tab.sees("No lock is held.");
  const response = await fetch(`${node.api}/v1/spaces/${id}/locks/%3Cb%3Ebackup`, { method: "POST", headers: { Authorization: `Bearer ${node.token}` } });
  const { fence, secret } = JSON.parse(Buffer.from((await response.body.getReader().read()).value).toString().split("\n")[0]).held;
  await tab.row("<b>backup").getByText(String(fence)).waitFor();
  await tab.page.getByRole("heading", { name: "Held locks" }).waitFor(); // A phone shows no table headers.
  await tab.inspect("locks");
  await node.ask("DELETE", `/v1/spaces/${id}/locks/%3Cb%3Ebackup?secret=${secret}`);
  await tab.sees("No lock is held.");
}

async function aReadOnlyTokenIsToldWhatItCannotSee() {
  const tab = await openTab(node, "/devices", node.run("token", "new", "viewer", "--read-only"));
  await tab.sees(/cannot list the others, or any permissions: a limited token cannot/);
  assert.equal(await tab.page.getByText("No devices yet").isVisible(), false);
  await tab.inspect("devices");
  await openPage(tab.page, "Home");
  await tab.sees("This login cannot see the folders");
  await openPage(tab.page, "Folders");
  await tab.sees(/^Cannot list the folders: a limited token cannot/);
}

async function theNodeDecidesWhetherALimitIsValid() {
  const tab = await openTab(node, "/limits");
  await tab.page.getByLabel("New limit: Monthly traffic").fill("1.5TB");
  await tab.click("Set Monthly traffic");
  await tab.row("Monthly traffic").getByText("1.4 TiB").waitFor();
}

async function aNewTokenAppearsWithoutAReload() {
  const tab = await openTab(node, "/tokens");
  await tab.page.getByText(/^(No limited tokens yet|viewer$)/).first().waitFor();
  node.run("token", "new", "later", "--metrics");
  await tab.row("later").waitFor();
}

async function aRevokedTokenLeavesTheScreen() {
  const tab = await openTab(node, "/tokens"), secret = tab.page.locator(".copyable code");
  await tab.page.getByLabel("Name", { exact: true }).fill("brief");
  await tab.click("Create a token");
  await tab.row("brief").waitFor();
  await secret.waitFor();
  await tab.click("Revoke brief");
  await secret.waitFor({ state: "hidden" });
}

/* ---- Codes ---- */

const codeOf = (tab) => tab.page.getByText(/^\d{4}(-[a-z]+){3}$/).textContent();

async function aFileIsSentWithACode() {
  createFiles({ "parcel.txt": "contents" });
  mkdirSync(`${other.root}/inbox`);
  const sender = await openTab(node, "/send"), receiver = await openTab(other, "/send");
  await sender.click("Choose files");
  await sender.page.getByLabel("Select parcel.txt").check();
  await sender.click("Send parcel.txt");
  await receiver.page.getByLabel("The sender's code").fill(await codeOf(sender));
  await receiver.click("Choose a directory");
  await receiver.click("inbox/");
  await receiver.click("Receive into inbox/");
  await receiver.click("Accept");
  await Promise.all([sender.sees("sent, and verified by the receiver"), receiver.sees("Received into")]);
  assert.equal(readFileSync(`${other.root}/inbox/parcel.txt`, "utf8"), "contents");
}

async function aDeviceIsPairedWithACode() {
  const host = await openTab(node, "/devices"), guest = await openTab(other, "/devices");
  const form = guest.page.getByRole("form", { name: "Pair with the code of another device" });
  await host.page.getByRole("form", { name: "Pair a new device" }).getByLabel("Name of this device").fill("desk");
  await host.click("Show a code");
  await form.getByLabel("Code", { exact: true }).fill(await codeOf(host));
  await form.getByLabel("Name of this device").fill("laptop");
  await guest.click("Pair");
  await Promise.all([host.sees("Paired with laptop"), guest.sees("Paired with desk")]);
  assert.equal((await node.ask("GET", "/v1/names")).names.find((entry) => entry.name === "laptop").id, other.id);
}

// One test case with all checks would come too close to its time limit.
const PARTS = [[aReloadOrAnotherPageKeepsTheSpace, settingAKeyAsksBeforeItReplacesAValue, anImportAsksBeforeItReplacesValues, aBinaryValueIsUploaded,
  theEditorKeepsUnsavedTextAndLineEndings, omittedFilesStayListedUntilTheShareEnds, anUnsharedFolderCloses, aRevokedTokenLeavesTheScreen],
[keysCanBeSortedOnAPhone, aLongKeyLeavesTheEditorOnTheScreen, aNewNameOrRoleAppearsWithoutAReload, deletedKeysAreNotCounted, aLargeBusySpaceIsNotListedAgainAndAgain,
  latestChangesCoverAllKeys, aReloadKeepsTheReadersOfATopic, aLinkCannotRedirectAMessage],
[aDoubleClickUnsharesOneItem, rowsKeepTheirOrderUnderThePointer, anExclusionEndsTheEarlierLink, aPatternIsCheckedBeforeTheShare, aCheckNamesChangedFiles,
  aFailedDownloadShowsTheReason, aReloadKeepsTheOpenFolderAndThePeers, largeDirectoriesAreSortedBeforeTheyAreCut,
  aReloadKeepsTheFolder, theTrashNamesTheMembersThatHaveTheOtherFiles],
[aReadOnlyTokenIsToldWhatItCannotSee, theNodeDecidesWhetherALimitIsValid,
  aSpaceShowsItsDeciders, aHealthCheckShowsTheReportsAsText, aSpaceShowsItsVotersAndHeldLocks, aNewTokenAppearsWithoutAReload, aFileIsSentWithACode, aDeviceIsPairedWithACode]];
await runChecks(...PARTS[node.part]);
