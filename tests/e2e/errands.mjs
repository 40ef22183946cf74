// errands.mjs WIDTH SIDES - does every errand by clicking in the dashboards of two nodes. liberrands.py starts this script.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { axeProblems, layoutProblems, openPage } from "./dashboard_layout.mjs";

const { chromium } = createRequire(`${process.env.GN_TOOLS}/`)("playwright-core");
const width = Number(process.argv[2]), problems = [];
const browser = await chromium.launch({
  executablePath: process.env.GN_CHROMIUM,
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
    "--disable-software-rasterizer", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,SpareRendererForSitePerProcess,RenderDocument"],
});

async function openSide({ link, data, root }, colorScheme) {
  const page = await (await browser.newContext({ viewport: { width, height: 740 }, colorScheme, reducedMotion: "reduce" })).newPage();
  const side = {
    page, root, reply: undefined,
    open: (name) => openPage(page, name),
    click: (name, place = page) => place.getByRole("button", { name, exact: true }).click(),
    sees: (text) => page.getByText(text).first().waitFor(),
    form: (name) => page.getByRole("form", { name, exact: true }),
    row: (text) => page.getByRole("row").filter({ hasText: text }),
    dialog: page.getByRole("dialog"),
    run: (...words) => execFileSync(process.env.GN_PROGRAM, [...words, "-q", "--data-dir", data]).toString(),
    allow: () => side.run("dashboard", "--allow", root),
    // Waits until the file has the expected content.
    async has(path, content) {
      for (const end = Date.now() + 60000; await readFile(`${root}/${path}`, "utf8").catch(() => null) !== content; await page.waitForTimeout(100))
        assert.ok(Date.now() < end, `${path} does not have the expected content`);
    },
    async inspect(name) {
      if (process.env.GN_SHOTS) await page.screenshot({ path: `${process.env.GN_SHOTS}/${width}-${name}.png`, fullPage: await side.dialog.count() === 0 });
      problems.push(...[...await layoutProblems(page), ...await axeProblems(page)].map((problem) => `${name}: ${problem}`));
    },
  };
  page.setDefaultTimeout(40000);
  page.on("pageerror", (error) => problems.push(error.stack));
  page.on("dialog", (dialog) => dialog.accept(side.reply));
  await page.goto(link);
  return side;
}

const [deskSide, laptopSide] = JSON.parse(process.argv[3]);
const schemes = width > 640 ? ["light", "dark"] : ["dark", "light"]; // Each step is checked in both themes.
const desk = await openSide(deskSide, schemes[0]), laptop = await openSide(laptopSide, schemes[1]);

async function enterNewDirectory(side, name) {
  side.reply = name;
  await side.click("New directory");
  await side.sees("This directory has no visible entries.");
  await side.dialog.getByText(name, { exact: true }).waitFor();
  side.reply = undefined;
}

async function aNewUserIsToldHowToAllowADirectory() {
  await desk.page.getByRole("heading", { name: "Welcome to ghostnet" }).waitFor();
  await desk.inspect("welcome");
  await desk.page.locator("nav summary").click();
  await desk.page.getByRole("group", { name: "DHT" }).getByText("Lookup").waitFor();
  await desk.inspect("menu");
  await desk.page.keyboard.press("Escape");
  await desk.page.getByRole("link", { name: "Sync a folder" }).click();
  await desk.click("Add a folder");
  await desk.sees("ghostnet dashboard --allow DIRECTORY");
  await desk.inspect("no-root");
  desk.allow();
  laptop.allow();
  await desk.click("Check again");
  await desk.sees("Photos/");
  await desk.click("Close");
}

async function aDeviceIsPaired() {
  await Promise.all([desk.open("Devices"), laptop.open("Devices")]);
  await desk.form("Pair a new device").getByLabel("Name of this device").fill("desk");
  await desk.click("Show a code");
  const code = await desk.page.getByText(/^\d{4}(-[a-z]+){3}$/).textContent(), form = laptop.form("Pair with the code of another device");
  await desk.inspect("pair-code");
  await form.getByLabel("Code", { exact: true }).fill(code);
  await form.getByLabel("Name of this device").fill("laptop");
  await laptop.click("Pair");
  await desk.sees("Give the key of the network 'home' to laptop");
  await desk.inspect("pair-question");
  await desk.click("Accept");
  await laptop.sees("join desk's network 'home' (with a key)?");
  await laptop.click("Accept");
  await Promise.all([desk.sees("Paired with laptop"), laptop.sees("Paired with desk")]);
  await laptop.row("desk").waitFor();
  await laptop.inspect("paired");
  await desk.click("Dismiss");
  await laptop.click("Restart the node");
  await laptop.page.getByText("Paired with desk").waitFor({ state: "detached" });
  await laptop.row("desk").getByText(/^Connected$/).waitFor();
}

async function aFolderIsOfferedAndAccepted() {
  await laptop.open("Home");
  await desk.click("Share a folder with laptop");
  await desk.click("Add a folder");
  await desk.click("Notes/");
  await desk.click("Sync Notes/");
  await desk.page.getByRole("dialog", { name: "Add a synced folder" }).waitFor({ state: "detached" });
  await desk.inspect("share-folder");
  await desk.click("Share");
  await desk.row("laptop").getByText("read and write, offered").waitFor();
  await desk.inspect("devices");
  await laptop.sees("desk offers the folder Notes");
  await laptop.inspect("offered");
  await laptop.click("Accept");
  await laptop.dialog.waitFor();
  await laptop.inspect("accept");
  await laptop.click("Sync in laptop/");
  await laptop.has("Notes/plan.txt", "first");
  for (const name of ["shop", "work"]) await laptop.has(`Notes/lists/${name}.txt`, name);
  await laptop.page.getByRole("heading", { name: "All folders are in sync" }).waitFor();
  await desk.row("laptop").getByText("(read and write)").waitFor();
}

async function aDirectoryAndAVersionAreRestored() {
  await rm(`${desk.root}/Notes/lists`, { recursive: true });
  for (const content of ["second", "the third"]) {
    await writeFile(`${desk.root}/Notes/plan.txt`, content);
    await laptop.has("Notes/plan.txt", content);
  }
  for (const name of ["shop", "work"]) await laptop.has(`Notes/lists/${name}.txt`, null);
  await laptop.open("Folders");
  await laptop.click("Browse the trash");
  await laptop.click("Restore plan.txt", laptop.row("5 B"));
  await laptop.sees("Restored plan.txt.");
  await laptop.inspect("trash");
  await laptop.page.getByLabel("Search").fill("LIST");
  await laptop.click("Restore lists/");
  await laptop.sees("Restored 2 files in lists/");
  await laptop.click("Close");
  await desk.has("Notes/lists/work.txt", "work");
  await desk.has(`Notes/${(await readdir(`${laptop.root}/Notes`)).find((name) => name.startsWith("plan.restored-"))}`, "first");
}

async function aConflictIsResolved() {
  const plan = (vehicle) => `Monday\nTake the ${vehicle}\nTuesday\nReturn by ${vehicle}\n`;
  await laptop.click("Pause");
  await laptop.row("Paused").waitFor();
  await Promise.all([writeFile(`${desk.root}/Notes/plan.txt`, plan("train")), writeFile(`${laptop.root}/Notes/plan.txt`, plan("<b>ferry"))]);
  await laptop.click("Resume");
  await desk.open("Home");
  const attention = desk.page.getByRole("region", { name: "Needs attention" });
  await attention.getByText("1 file was changed on two devices.").waitFor();
  await desk.inspect("home");
  await attention.getByRole("link", { name: "Notes" }).click();
  const copy = await desk.page.getByText(/^plan\.conflict-/).textContent();
  const version = desk.page.getByRole("group", { name: "laptop", exact: true }), sign = await version.getAttribute("data-sign");
  assert.deepEqual(await desk.page.locator(`.diff [data-sign="${sign}"]`).allTextContents(), [`${sign} Take the <b>ferry`, `${sign} Return by <b>ferry`]);
  await desk.inspect("conflict");
  await desk.click("Keep this version", version);
  for (const side of [desk, laptop]) {
    await side.has("Notes/plan.txt", plan("<b>ferry"));
    await side.has(`Notes/${copy}`, null);
  }
}

async function onlyEditedSettingsAreSaved() {
  await desk.page.getByText("Settings", { exact: true }).click();
  await desk.page.getByLabel("Size of the trash").fill("20");
  desk.run("folder", "set", `${desk.root}/Notes`, "trash-age=365d");
  await desk.click("Save the settings");
  await desk.sees("The settings are saved.");
  assert.deepEqual(JSON.parse(desk.run("folder", "status", `${desk.root}/Notes`, "--json")).settings, { trash_age_s: 365 * 86400, trash_size: 20 * 2 ** 30, only: [] });
}

async function anEarlierStateIsPreviewed() {
  const moment = new Date(Date.now() + 1000);
  await laptop.page.waitForFunction((end) => Date.now() > end, moment.getTime() + 1500); // The history has a resolution of one second.
  await writeFile(`${desk.root}/Notes/spam.txt`, "spam");
  await laptop.has("Notes/spam.txt", "spam");
  await laptop.page.getByText("Return to an earlier state").click();
  await laptop.page.getByLabel("Earlier time").fill(moment.toLocaleString("sv").replace(" ", "T").replace(/:00$/, ""));
  await laptop.click("Preview");
  await laptop.sees("remove spam.txt");
  await laptop.inspect("preview");
  await laptop.click("Restore that state");
  await desk.has("Notes/spam.txt", null);
}

async function aFolderIsSharedFetchedAndSaved() {
  await Promise.all([desk.open("Files"), laptop.open("Files")]);
  await desk.page.getByLabel("Share only with").fill("laptop");
  await desk.click("Share from the node's disk");
  await desk.page.getByLabel("Select Photos").check();
  await writeFile(`${desk.root}/Photos/.env`, "secret");
  await desk.page.getByLabel("Exclude").fill("\n.env\n");
  await desk.inspect("share");
  await desk.click("Share Photos");
  await desk.row("Photos/").getByText("shared with named peers").waitFor();
  await desk.click("QR code of the link", desk.row("Photos/"));
  await laptop.page.getByLabel("Fetch by link").fill(await desk.dialog.getByText(/^ghost:/).textContent());
  await desk.click("Close");
  await laptop.click("Fetch");
  await laptop.click("Save", laptop.row("Photos/"));
  await laptop.page.getByLabel("Save under this name").fill("Holiday");
  await laptop.inspect("save");
  await laptop.click("Save in laptop/");
  await laptop.sees(`saved as ${laptop.root}/Holiday`);
  await laptop.has("Holiday/2026/beach.jpg", "sand".repeat(9999));
  await laptop.has("Holiday/.env", null);
  await rm(`${desk.root}/Photos/.env`);
  await laptop.inspect("files");
}

async function aNewVersionIsSharedWithAPatch() {
  for (const number of [1, 2]) await writeFile(`${desk.root}/table-${number}`, "row\n".repeat(1000 + number));
  const older = desk.run("share", `${desk.root}/table-1`).slice(6, 58);
  await desk.open("Files");
  await desk.row("table-1").waitFor();
  await desk.page.getByLabel("Share only with").fill("");
  await desk.click("Share from the node's disk");
  await desk.page.getByLabel("Select table-2").check();
  await desk.page.getByLabel("Also share a patch").selectOption(older);
  await desk.inspect("patch");
  await desk.click("Share table-2");
  await desk.row("table-2").waitFor();
  // The file is listed before its patch is complete.
  for (const end = Date.now() + 60000; !/name=table-2[^"]*&patch=/.test(desk.run("files", "--json")); await desk.page.waitForTimeout(100))
    assert.ok(Date.now() < end, "the link has no patch");
}

async function aFolderIsSharedWithoutItsCredentials() {
  await writeFile(`${desk.root}/Documents/.env`, "secret");
  for (const [choice, message] of [["", "may hold credentials: .env"], ["all", "Shared Documents. Copy its link from the list."]]) {
    await desk.open("Files");
    await desk.click("Share from the node's disk");
    await desk.page.getByLabel("Select Documents").check();
    await desk.page.getByLabel("Credentials in a folder").selectOption(choice);
    await desk.click("Share Documents");
    await desk.page.getByText(message, { exact: choice === "all" }).waitFor();
  }
  const links = desk.run("files", "--json").split("\n").filter((line) => line.includes('"name":"Documents"')).map((line) => JSON.parse(line).link);
  assert.deepEqual(links.map((link) => desk.run("ls", link).includes(".env")).sort(), [false, true]);
  await rm(`${desk.root}/Documents/.env`);
}

async function filesAreSentWithACode() {
  await Promise.all([desk.open("Send"), laptop.open("Send")]);
  await desk.click("Choose files");
  await desk.click("Documents/");
  for (const name of ["<b>tax report.pdf", "letter.txt"]) await desk.page.getByLabel(`Select ${name}`).check();
  await desk.click("Send 2 items");
  const code = await desk.page.getByText(/^\d{4}(-[a-z]+){3}$/).textContent();
  await desk.inspect("send");
  await laptop.page.getByLabel("The sender's code").fill(code);
  await laptop.click("Choose a directory");
  await enterNewDirectory(laptop, "Received");
  await laptop.click("Receive into Received/");
  await laptop.sees(/^Receive 68 KiB into/);
  await laptop.sees("<b>tax report.pdf");
  await laptop.inspect("offer");
  await laptop.click("Accept");
  await Promise.all([desk.sees("sent, and verified by the receiver"), laptop.sees("Received into Received/")]);
  await laptop.has("Received/<b>tax report.pdf", "numbers".repeat(9999));
  await laptop.has("Received/letter.txt", "hello");
}

async function aSendIsCancelled() {
  await desk.click("Choose files");
  await desk.page.getByLabel("Select Photos").check();
  await desk.click("Send Photos");
  await desk.sees("Waiting for the receiver.");
  await desk.click("Cancel");
  await desk.sees("Cancelled.");
  await desk.inspect("sent");
}

async function aFolderIsJoinedWithATicket() {
  await Promise.all([desk.open("Folders"), laptop.open("Folders")]);
  await desk.click("Add a folder");
  await desk.click("Documents/");
  await desk.click("Sync Documents/");
  await desk.page.getByRole("heading", { name: "Documents" }).waitFor();
  await desk.click("Create a ticket");
  await desk.click("Create the ticket");
  const ticket = await desk.page.getByText(/^ghostfolder:/).textContent();
  await desk.inspect("ticket");
  await desk.click("Close");
  await laptop.click("Join a folder");
  await enterNewDirectory(laptop, "Documents");
  await laptop.page.getByLabel("Ticket", { exact: true }).fill(ticket.slice(0, 40));
  await laptop.click("Sync into Documents/");
  await laptop.dialog.getByRole("alert").getByText(/ticket/).waitFor();
  await laptop.inspect("join");
  await laptop.page.getByLabel("Ticket", { exact: true }).fill(ticket);
  await laptop.click("Sync into Documents/");
  await laptop.has("Documents/letter.txt", "hello");
}

async function theFolderOfALostOwnerIsTakenOver() {
  await laptop.open("Devices");
  await laptop.click("Remove desk");
  await laptop.click("Remove the device");
  await laptop.sees("desk still has some access");
  await laptop.inspect("lost-owner");
  await laptop.click("Take over", laptop.dialog.getByRole("listitem").filter({ hasText: "Notes" }));
  await laptop.inspect("takeover");
  await laptop.click("Take over the folder");
  await laptop.sees("This device now owns the folder.");
  assert.equal(JSON.parse(laptop.run("folder", "status", `${laptop.root}/Notes`, "--json")).role, "owner");
}

async function aDeviceIsRemoved() {
  await desk.open("Devices");
  await desk.click("Remove laptop");
  await desk.sees("lock the device out");
  await desk.inspect("removal");
  await desk.click("Remove the device");
  await desk.sees("The device still has the network key.");
  await desk.click("Close");
  await desk.row("Removed").getByText("No permissions").waitFor();
  await desk.inspect("removed");
}

let failed = false;
for (const test of [aNewUserIsToldHowToAllowADirectory, aDeviceIsPaired, aFolderIsOfferedAndAccepted, aDirectoryAndAVersionAreRestored, aConflictIsResolved,
  onlyEditedSettingsAreSaved, anEarlierStateIsPreviewed, aFolderIsSharedFetchedAndSaved, aNewVersionIsSharedWithAPatch, aFolderIsSharedWithoutItsCredentials,
  filesAreSentWithACode, aSendIsCancelled,
  aFolderIsJoinedWithATicket, theFolderOfALostOwnerIsTakenOver, aDeviceIsRemoved]) {
  try {
    await test();
    console.log(`ok   ${test.name}`);
  } catch (error) {
    failed = true;
    console.log(`FAIL ${test.name}: ${error.message}`);
    for (const [name, { page }] of Object.entries({ desk, laptop })) console.log(`${name} shows: ${await page.locator("body").innerText()}`);
    break; // Each errand builds on the previous one.
  }
}
for (const problem of problems) console.log(`FAIL ${problem}`);
await browser.close();
process.exit(failed || problems.length > 0 ? 1 : 0);
