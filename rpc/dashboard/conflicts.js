// conflicts.js - the writes to a space that lost against a concurrent write.

import * as api from "./api.js";
import { h, act, attribute, confirm, sentence, text, toast } from "./dom.js";
import { bytes, count, until, versionTime } from "./format.js";
import { textOf, valueOf } from "./keys.js";
import { findKey } from "./listing.js";
import { authorOf, spaceLabel, spaceUrl } from "./names.js";
import { repeat } from "./state.js";
import { Table } from "./table.js";

const KEYS_SHOWN = 100, TEXT_SHOWN = 2000, RECOUNT_MS = 10000;

function describeValue(entry) {
  const value = valueOf(entry), words = textOf(value);
  if (words === null) return h("i", {}, `binary data, ${bytes(value.length)}`);
  return h("code", {}, words.length > TEXT_SHOWN ? `${words.slice(0, TEXT_SHOWN)}… (${bytes(value.length)})` : words);
}

function describe(title, write, writer) {
  const facts = [writer, versionTime(write.version), write.expires > 0 && `expires ${until(write.expires)}`];
  return h("div", {}, h("b", { class: "phone-title" }, title), write.deleted ? h("i", {}, "deletion") : describeValue(write), h("span", { class: "label" }, facts.filter(Boolean).join(", ")));
}

// Returns the operation that repeats a losing write, unless the key has changed since its winner was shown.
function restorationOf({ key, deleted, value_base64, expires, winner }) {
  const lifetime = expires > 0 && { ttl: Math.max(1, Math.round(expires - Date.now() / 1000)) };
  return { key, if_version: winner?.version ?? 0, ...(deleted ? { delete: true } : { value_base64, ...lifetime }) };
}

const explainRefusal = (error) => Promise.reject(error.code === "CONFLICT" ? new Error(`${error.message}. Compare the values again`) : error);

// Creates the table of a space's conflicts, which is hidden while there are none.
export function conflicts(space, selection) {
  const path = `/v1/spaces/${space.id}/conflicts`, names = new Map([[space.id, "owner"]]);
  let winners = new Map(), turns = 0; // `winners` maps each key to its current entry, unless the key is deleted.
  function button(words, conflict, question, action) {
    const element = h("button", { type: "button", class: "quiet", "aria-label": `${words}: ${conflict.key}` }, words);
    element.addEventListener("click", act(element, async () => {
      if (question && !confirm(question)) return;
      await action(conflict).finally(loadCount);
    }));
    return element;
  }
  const dismiss = (c) => api.ask("DELETE", `${path}/${api.part(c.key)}?version=${c.version}`);
  async function restore(c) {
    await api.ask("POST", `/v1/kv/${space.id}`, { operations: [restorationOf(c)] }).catch(explainRefusal);
    await dismiss(c);
    toast(`Restored the losing write of “${c.key}”.`);
  }
  const writerOf = (write) => authorOf(write, names.get(write.writer));
  const stamp = (c) => [c.winner?.version, c.winner && writerOf(c.winner), writerOf(c)].join();
  const table = new Table("Conflicts", [
    { name: "Key", kind: "wrap", sort: (c) => c.key, cell: (c) => c.key },
    { name: "Current value", kind: "half wrap", stamp,
      cell: (c) => (c.winner ? describe("Current value", c.winner, writerOf(c.winner)) : h("i", {}, "The key is deleted.")) },
    { name: "Losing write", kind: "half wrap", sort: (c) => -c.version, stamp,
      cell: (c) => h("div", {}, describe("Losing write", c, writerOf(c)), c.same_value && h("b", {}, "The key has this value, so there is nothing to decide.")) },
    { name: "", stamp, cell: (c) => h("span", { class: "actions" },
      space.role !== "reader" && !c.same_value && button("Restore", c, `Replace the current value of “${c.key}” with this write?`, restore),
      button("Dismiss", c, !c.same_value && `Discard this losing write of “${c.key}”?`, dismiss)) },
  ], (c) => `${c.version} ${c.writer} ${c.key}`, "cards");
  const more = h("p", { class: "empty", hidden: true }, "More conflicts will appear when these have been resolved.");
  const summary = h("summary", {});
  const element = h("details", { hidden: true, ontoggle: () => element.open && load().catch((error) => toast(sentence(error.message), true)) }, summary,
    h("p", {}, "These writes lost against a concurrent write, or were dropped after a removal or a long absence. Each is kept for up to 30 days, unless you restore or dismiss it."), table.element, more);
  const winnerOf = (c) => (winners.get(c.key)?.version === c.current_version ? winners.get(c.key) : findKey(`/v1/spaces/${space.id}/entries`, c.key));
  async function load() {
    const turn = ++turns;
    const [page, { writers }] = await Promise.all([api.get(`${path}?limit=${KEYS_SHOWN}`), api.get(`/v1/spaces/${space.id}/writers`)]);
    for (const { id, name } of writers) names.set(id, name);
    for (const c of page.conflicts) winners.set(c.key, c.current_version === 0 ? undefined : await winnerOf(c));
    if (turn !== turns) return; // A newer request has replaced this one.
    winners = new Map(page.conflicts.map((c) => [c.key, winners.get(c.key)]));
    table.fixOrder(page.more);
    table.show(page.conflicts.map((c) => ({ ...c, winner: winners.get(c.key) })));
    attribute(more, "hidden", !page.more);
  }
  async function loadCount() {
    const counted = (await api.get("/v1/replicas")).replicas.find((r) => r.id === space.id)?.conflicts ?? 0;
    text(summary, `Conflicts (${counted.toLocaleString("en")})`);
    attribute(element, "hidden", counted === 0);
    if (selection.reveal("conflicts", element)) element.open = true;
    if (element.open) await load();
  }
  loadCount().catch(() => {});
  return { element, stop: repeat(loadCount, 5000) };
}

const decisions = new Map(); // Maps the id of a space to {at, listed, open}, because a listing includes the values.

// Counts the conflicts of a replica that need a decision. Those beyond the first page are all counted.
async function countOpen({ id, conflicts: listed }) {
  const last = decisions.get(id);
  if (last?.listed === listed && Date.now() - last.at < RECOUNT_MS) return last.open;
  const page = await api.get(`/v1/spaces/${id}/conflicts?limit=${KEYS_SHOWN}`), open = listed - page.conflicts.filter((c) => c.same_value).length;
  decisions.set(id, { at: Date.now(), listed, open });
  return open;
}

// Returns the problems for the first page.
export async function ofSpaceConflicts() {
  const replicas = (await api.get("/v1/replicas")).replicas.filter((space) => space.conflicts > 0);
  const counts = await Promise.all(replicas.map((space) => countOpen(space).catch(() => space.conflicts)));
  return replicas.map((space, i) => counts[i] > 0 && { status: "warn", subject: spaceLabel(space), href: `${spaceUrl(space)}&show=conflicts`,
    words: `${count(counts[i], "write")} lost against a concurrent write. Choose the value to keep.` });
}
