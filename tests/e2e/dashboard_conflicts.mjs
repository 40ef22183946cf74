// dashboard_conflicts.mjs NODE - restores one losing write and dismisses another in the dashboard. kv_conflicts.py starts this script.
import assert from "node:assert/strict";
import { nodeOf, openTab, runChecks } from "./dashboard_checks.mjs";

const node = nodeOf(JSON.parse(process.argv[2]));
const conflictOf = (tab, key) => tab.page.getByRole("group", { name: "Conflicts" }).getByRole("row").filter({ hasText: key });

async function openConflicts() {
  const tab = await openTab(node, `/spaces?id=${node.space}`);
  await tab.page.getByText(/^Conflicts \(/).click();
  await conflictOf(tab, "a/restored").getByText("<b>lost</b>", { exact: true }).waitFor();
  return tab;
}

async function homeLinksToTheSpaceWithTheConflicts() {
  const tab = await openTab(node, "/");
  await tab.page.getByRole("listitem").filter({ hasText: "2 writes lost against a concurrent write." }).getByRole("link").click();
  await conflictOf(tab, "a/restored").waitFor();
  assert.ok(tab.page.url().endsWith(`id=${node.space}`));
}

async function anEqualValueNeedsNoDecision() {
  const tab = await openConflicts(), row = conflictOf(tab, "a/equal");
  await row.getByText("nothing to decide").waitFor();
  assert.deepEqual(await row.getByRole("button").allTextContents(), ["Dismiss"]);
}

async function aConflictShowsTheWinner() {
  const tab = await openConflicts();
  await conflictOf(tab, "a/restored").getByText("won", { exact: true }).waitFor();
  await conflictOf(tab, "a/restored").getByText(node.winner.slice(0, 8)).waitFor();
  await tab.inspect("conflicts");
}

async function restoreWorksAfterAnotherWrite() {
  const tab = await openConflicts();
  // The key changes while the question is open, so the user has not seen the value that the restoration would replace.
  tab.page.removeAllListeners("dialog").once("dialog", async (dialog) => {
    node.run("kv", "put", "--space", node.space, "a/restored", "newer");
    tab.page.on("dialog", (next) => next.accept());
    await dialog.accept();
  });
  await tab.click("Restore: a/restored");
  await tab.page.locator(".toast.bad").waitFor();
  assert.equal(String(await node.ask("GET", `/v1/kv/${node.space}/a/restored`)), "newer");
  await tab.click("Restore: a/restored");
  await tab.sees("Restored the losing write");
  await tab.click("Dismiss: a/dismissed");
  await tab.click("Dismiss: a/equal");
  await tab.page.getByText(/^Conflicts \(/).waitFor({ state: "hidden" });
}

await runChecks(homeLinksToTheSpaceWithTheConflicts, aConflictShowsTheWinner, anEqualValueNeedsNoDecision, restoreWorksAfterAnotherWrite);
