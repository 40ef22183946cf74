// dashboard_team.mjs OWNER LAPTOP SERVER SMALL - checks the pages while members are full, cut off or locked out. dashboard.py starts this script.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { nodeOf, openTab, runChecks } from "./dashboard_checks.mjs";
import { openPage } from "./dashboard_layout.mjs";

const [owner, laptop, server, small] = process.argv.slice(2).map((text) => nodeOf(JSON.parse(text)));
const short = (node) => node.id.slice(0, 8);
const rowOf = (tab, table, node) => tab.page.getByRole("group", { name: table, exact: true }).getByRole("row").filter({ hasText: short(node) });

async function until(what, condition) {
  for (const deadline = Date.now() + 60000; !await condition(); await sleep(100)) assert.ok(Date.now() < deadline, `timed out: ${what}`);
}

// The members join with one write ticket. The owner leaves the spaces of the earlier checks.
async function createTeam(name, members, voters = []) {
  for (const space of (await owner.ask("GET", "/v1/spaces")).spaces) await owner.ask("DELETE", `/v1/spaces/${space.id}`);
  const { id } = await owner.ask("POST", "/v1/spaces", { name }), { ticket } = await owner.ask("POST", `/v1/spaces/${id}/tickets`, { right: "write", name: "staff" });
  for (const member of members) await member.ask("POST", "/v1/spaces", { ticket });
  await until("the members", async () => (await owner.ask("GET", `/v1/spaces/${id}/members`)).members.filter((m) => m.state === "reached").length === members.length);
  if (voters.length > 0) await until("the voters", () => owner.ask("PUT", `/v1/spaces/${id}/voters`, { voters: voters.map((voter) => voter.id) }).catch(() => false));
  return id;
}

async function writersWithOneTicketAndHostLookDifferent() {
  const id = await createTeam("notes", [laptop, server]);
  for (const [key, member] of Object.entries({ first: laptop, second: server })) member.run("kv", "put", "--space", id, key, "value", "--wait", "3");
  const tab = await openTab(owner, `/spaces?id=${id}`), changes = tab.page.getByRole("log", { name: "Latest changes" }).getByRole("listitem");
  await rowOf(tab, "Keys", laptop).getByText("first").waitFor();
  await rowOf(tab, "Keys", server).getByText("second").waitFor();
  server.run("kv", "put", "--space", id, "third", "value");
  await changes.filter({ hasText: "third = value" }).getByText(short(server)).waitFor();
}

async function aCutOffNodeSaysWhatItDoesNotKnow() {
  const id = await createTeam("jobs", [laptop, server], [owner, laptop, server]), holding = new AbortController();
  await fetch(`${laptop.api}/v1/spaces/${id}/locks/backup`, { method: "POST", headers: { Authorization: `Bearer ${laptop.token}` }, signal: holding.signal });
  for (const member of [owner, server]) mkdirSync(`${member.root}/plans`);
  const folder = await server.ask("POST", "/v1/folders", { path: `${server.root}/plans` }), { ticket } = await server.ask("POST", `/v1/folders/${folder.id}/tickets`, {});
  const tab = await openTab(owner, `/spaces?id=${id}`);
  await rowOf(tab, "Held locks", laptop).waitFor();
  await tab.click("Check health");
  await tab.sees(/members were healthy/);
  try {
    for (const member of [laptop, server]) process.kill(member.pid, "SIGSTOP");
    await owner.ask("GET", `/v1/spaces/${id}/members?ask=1`);
    await owner.ask("POST", "/v1/folders", { path: `${owner.root}/plans`, ticket });
    await tab.sees("This node cannot tell which locks other machines hold.");
    assert.equal(await tab.page.getByText("No lock is held").count(), 0);
    await tab.sees("The members have changed since then");
    await rowOf(tab, "Members", laptop).getByText("reached", { exact: true }).waitFor(); // The whole row is from the time of the check.
    await tab.inspect("cut-off");
    await tab.click("Show the syncs");
    await rowOf(tab, "Members", laptop).locator("[data-name=Lag]").getByText(/unknown|\d/).waitFor();
    await openPage(tab.page, "Folders");
    await tab.page.locator(".facts > div").filter({ hasText: "Waiting" }).getByText("unknown").waitFor();
    assert.equal(await tab.page.getByText(/No other members? yet/).filter({ visible: true }).count(), 0);
  } finally {
    for (const member of [laptop, server]) process.kill(member.pid, "SIGCONT");
    holding.abort();
  }
}

async function aRemovalNamesEveryMemberThatLosesAccess() {
  const id = await createTeam("team", [laptop, server, small], [owner, server, small]);
  const tab = await openTab(owner, "/devices"), losses = tab.page.getByRole("dialog").getByRole("status");
  await rowOf(tab, "Devices", laptop).getByRole("button", { name: /^Remove/ }).click();
  const sentence = await losses.getByText("will also lose access to the space team").textContent();
  for (const member of [server, small]) assert.ok(sentence.includes(short(member)), sentence);
  const majority = tab.page.getByText("locks out 2 of the 3 voters of the space team. No majority is left");
  await majority.waitFor();
  await tab.inspect("removal");
  const choice = tab.page.getByRole("checkbox", { name: short(small) });
  await choice.check();
  await majority.waitFor({ state: "detached" });
  await choice.uncheck();
  await tab.click("Remove the device");
  await tab.sees("has lost access");
  await majority.waitFor();
  await tab.click("Close");
  const lockedOut = (member) => rowOf(tab, "Members that have lost access", member);
  await lockedOut(small).waitFor();
  await tab.inspect("lockouts");
  await openPage(tab.page, "Home");
  await tab.page.getByRole("listitem").filter({ hasText: "A rekey has also locked out" }).getByRole("link", { name: "team" }).click();
  await lockedOut(server).waitFor();
  assert.equal(await lockedOut(laptop).count(), 0);
  await lockedOut(small).getByRole("button", { name: "Give the key" }).click();
  await lockedOut(small).waitFor({ state: "detached" });
  small.run("kv", "put", "--space", id, "back", "yes");
  await rowOf(tab, "Keys", small).waitFor();
  await lockedOut(server).getByRole("button", { name: "Forget" }).click();
  await tab.page.getByRole("heading", { name: "Members that have lost access" }).waitFor({ state: "hidden" });
}

// Without the right to mount a disk, the member has a limit for its store instead.
async function aMemberWithAFullDiskNeedsAttention() {
  const id = await createTeam("photos", [small]);
  if (small.disk) assert.throws(() => writeFileSync(`${small.disk}/ballast`, Buffer.alloc(64 << 20)), /ENOSPC/);
  for (let batch = 0; batch < 3; batch++)
    await owner.ask("POST", `/v1/kv/${id}`, { operations: Array.from({ length: 60 }, (_, i) => ({ key: `${batch}-${i}`, value: randomBytes(20000).toString("hex") })) });
  const tab = await openTab(owner, "/");
  await tab.page.getByRole("listitem").filter({ hasText: "There is no room for new entries" }).filter({ hasText: short(small) }).getByRole("link", { name: "photos" }).waitFor();
  await tab.inspect("attention");
  await tab.page.goto(`${owner.api}/#/spaces?id=${id}&prefix=0-10`);
  await rowOf(tab, "Members", small).getByText("full", { exact: true }).waitFor();
  await tab.logIn(`${small.api}/#/spaces?id=${id}&prefix=0-10`, small.token);
  await tab.row("photos").getByText(/incomplete|full/).waitFor();
  if (small.disk) rmSync(`${small.disk}/ballast`);
}

await runChecks(writersWithOneTicketAndHostLookDifferent, aCutOffNodeSaysWhatItDoesNotKnow, aRemovalNamesEveryMemberThatLosesAccess, aMemberWithAFullDiskNeedsAttention);
