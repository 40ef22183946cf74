// dashboard_sessions.mjs NODE - checks logins over HTTPS, on a node whose clock can be moved. dashboard.py starts this script.
import assert from "node:assert/strict";
import { renameSync, writeFileSync } from "node:fs";
import { newProfile, newTab, nodeOf, runChecks } from "./dashboard_checks.mjs";

const node = nodeOf(JSON.parse(process.argv[2])), HOUR = 3600;
const passOf = (tab) => tab.page.evaluate(() => sessionStorage.getItem("ghostnet.pass"));
const showsReason = (tab, reason) => tab.page.getByRole("alert").getByText(reason).waitFor();

let ahead = 0;
function advanceNode(seconds) {
  ahead += seconds;
  writeFileSync(`${node.clock}.new`, `${ahead} 0`);
  renameSync(`${node.clock}.new`, node.clock);
}

async function openSecurely(token, profile) {
  const tab = await newTab(profile);
  await tab.logIn(`${node.tls}/#/logs`, token);
  await tab.sees("Live");
  return tab;
}

async function aLoginLinkWorksOverHttps() {
  const tab = await newTab();
  await tab.page.goto(`${node.tls}/${new URL(node.run("dashboard")).hash}`);
  await tab.page.getByText("Live", { exact: true }).waitFor(); // The feed needs a secure WebSocket.
  await tab.page.goto(`${node.tls}/#/files`);
  await tab.page.locator("#pick").setInputFiles({ name: "note.txt", mimeType: "text/plain", buffer: Buffer.from("over TLS") });
  const [download] = await Promise.all([tab.page.waitForEvent("download"), tab.click("Download", tab.row("note.txt"))]);
  assert.equal(String(Buffer.concat(await (await download.createReadStream()).toArray())), "over TLS");
}

async function logoutEndsTheSessionsOfAllTabs() {
  const profile = await newProfile(), first = await openSecurely(node.token, profile), second = await newTab(profile);
  await second.page.goto(`${node.tls}/#/logs`);
  await second.sees("Live");
  const away = await newTab(profile);
  await away.page.goto(`${node.tls}/#/logs`);
  await away.sees("Live");
  await away.page.goto("about:blank");
  await first.click("Log out");
  for (const tab of [first, second]) await showsReason(tab, "You have logged out.");
  await first.inspect("logout");
  await first.page.reload();
  await first.page.getByLabel("Or paste the token").waitFor();
  assert.deepEqual([await passOf(first), await passOf(second)], [null, null]);
  await away.page.goBack();
  await showsReason(away, "You have logged out.");
}

async function aRevokedTokenIsNamedAsTheReason() {
  const tab = await openSecurely(node.run("token", "new", "guest", "--read-only"));
  await node.ask("DELETE", "/v1/tokens/guest");
  await showsReason(tab, "The token of this session has been revoked or replaced.");
}

async function anExpiredTokenOrLinkIsCalledExpired() {
  const { token } = await node.ask("POST", "/v1/tokens", { name: "brief", read_only: true, ttl: 60 }), link = node.run("dashboard"), tab = await newTab();
  advanceNode(HOUR);
  await tab.logIn(node.tls, token);
  await showsReason(tab, "The token has expired.");
  await tab.page.goto(link);
  await showsReason(tab, /^The login link has expired\./);
}

async function aDraftOutlastsAnExpiredLoginButNotALogout() {
  const { id } = await node.ask("POST", "/v1/spaces", {}), tab = await openSecurely(node.token);
  const value = tab.page.locator(".editor").getByLabel("Value"), stored = () => node.run("kv", "get", "--space", id, "late");
  async function logInAgain() {
    await tab.page.getByLabel("Or paste the token").fill(node.token);
    await tab.click("Open the dashboard");
  }
  node.run("kv", "put", "--space", id, "late", "old\r\ntext");
  await tab.page.goto(`${node.tls}/#/spaces?id=${id}`);
  await tab.click("Edit late");
  await tab.sees("Change late");
  await value.fill("new\ntext");
  advanceNode(25 * HOUR);
  await tab.button("Save").click({ timeout: 1000 }).catch(() => {}); // One of the page's own requests may notice the expiry first.
  await showsReason(tab, "The session has expired.");
  assert.deepEqual([stored(), tab.questions], ["old\r\ntext", []]);
  await logInAgain();
  assert.equal(await value.inputValue(), "new\ntext");
  await tab.click("Save");
  await tab.sees("Saved late.");
  assert.deepEqual([stored(), tab.questions], ["new\r\ntext", []]);
  await value.fill("private");
  await tab.click("Log out");
  await logInAgain();
  assert.equal(await value.inputValue(), "");
}

async function aSessionIsRenewedUntilItsWeekEnds() {
  const profile = await newProfile();
  await profile.clock.install({ time: Date.now() + ahead * 1000 });
  const tab = await openSecurely(node.token, profile);
  async function advanceBoth(seconds) {
    advanceNode(seconds);
    await profile.clock.fastForward(seconds * 1000);
  }
  for (let hours = 20; hours < 7 * 24; hours += 20) {
    const before = await passOf(tab);
    await advanceBoth(20 * HOUR);
    await tab.page.waitForFunction((old) => sessionStorage.getItem("ghostnet.pass") !== old, before);
    assert.ok(await passOf(tab), `the session has ended after ${hours} hours`);
  }
  await advanceBoth(9 * HOUR);
  await showsReason(tab, "The session has expired.");
  assert.match(tab.page.url(), /#\/logs$/);
}

await runChecks(aLoginLinkWorksOverHttps, logoutEndsTheSessionsOfAllTabs, aRevokedTokenIsNamedAsTheReason, anExpiredTokenOrLinkIsCalledExpired,
  aDraftOutlastsAnExpiredLoginButNotALogout, aSessionIsRenewedUntilItsWeekEnds);
