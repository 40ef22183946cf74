// conflicts.js - the writes to a space that lost against a concurrent write.

import * as api from "./api.js";
import { h, act, attribute, confirm, text, toast } from "./dom.js";
import { bytes, count, short } from "./format.js";
import { repeat } from "./state.js";
import { Table } from "./table.js";

const KEYS_SHOWN = 100, TEXT_SHOWN = 2000;

const valueOf = (conflict) => Uint8Array.from(atob(conflict.value_base64), (c) => c.charCodeAt(0));
const time = (version) => new Date(Math.floor(version / 2048)).toLocaleString("en-GB", { dateStyle: "short", timeStyle: "medium" });

function describe(conflict) {
  if (conflict.deleted) return h("i", {}, "deletion");
  const value = valueOf(conflict);
  try {
    const words = new TextDecoder("utf-8", { fatal: true }).decode(value);
    return h("code", {}, words.length > TEXT_SHOWN ? `${words.slice(0, TEXT_SHOWN)}… (${bytes(value.length)})` : words);
  } catch {
    return h("i", {}, `binary data, ${bytes(value.length)}`);
  }
}

// Creates the table of a space's conflicts, which is hidden while there are none.
export function conflicts(space) {
  const path = `/v1/spaces/${space.id}/conflicts`, names = new Map([[space.id, "owner"]]);
  function button(words, conflict, question, action) {
    const element = h("button", { type: "button", class: "quiet", "aria-label": `${words}: ${conflict.key}` }, words);
    element.addEventListener("click", act(element, async () => {
      if (!confirm(question)) return;
      await action(conflict);
      await loadCount();
    }));
    return element;
  }
  const dismiss = (c) => api.ask("DELETE", `${path}/${api.part(c.key)}?version=${c.version}`);
  async function restore(c) {
    const write = c.deleted ? { delete: true } : { value_base64: c.value_base64 };
    if (!c.deleted || c.current_version !== 0) await api.ask("POST", `/v1/kv/${space.id}`, { operations: [{ key: c.key, if_version: c.current_version, ...write }] });
    await dismiss(c);
    toast(`Restored the losing write of “${c.key}”.`);
  }
  const table = new Table("Conflicts", [
    { name: "Key", sort: (c) => c.key, stamp: (c) => c.current_version, cell: (c) => h("span", {}, c.key, c.current_version === 0 && h("i", {}, " (now deleted)")) },
    { name: "Losing write", kind: "most wrap", stamp: (c) => c.version, cell: describe },
    { name: "Writer", kind: "extra", cell: (c) => (c.local ? "this node" : names.get(c.writer) || short(c.writer)) },
    { name: "Written", kind: "extra", sort: (c) => -c.version, cell: (c) => time(c.version) },
    { name: "", stamp: (c) => c.current_version, cell: (c) => h("span", { class: "actions" },
      space.role !== "reader" && button("Restore", c, `Replace the current value of “${c.key}” with this write?`, restore),
      button("Dismiss", c, `Discard this losing write of “${c.key}”?`, dismiss)) },
  ], (c) => `${c.version} ${c.writer} ${c.key}`, "cards");
  const more = h("p", { class: "empty", hidden: true }, "More conflicts will appear when these have been resolved.");
  const summary = h("summary", {});
  const element = h("details", { hidden: true, ontoggle: () => element.open && load().catch((error) => toast(error.message, true)) }, summary,
    h("p", {}, "These writes lost against a concurrent write, or were dropped after a removal or a long absence. Each is kept for up to 30 days, unless you restore or dismiss it."), table.element, more);
  let counted = 0;
  async function load() {
    const [page, { writers }] = await Promise.all([api.get(`${path}?limit=${KEYS_SHOWN}`), api.get(`/v1/spaces/${space.id}/writers`)]);
    for (const { id, name } of writers) names.set(id, name);
    table.show(page.conflicts);
    attribute(more, "hidden", !page.more);
  }
  async function loadCount() {
    const before = counted;
    counted = (await api.get("/v1/replicas")).replicas.find((r) => r.id === space.id)?.conflicts ?? 0;
    text(summary, `Conflicts (${counted.toLocaleString("en")})`);
    attribute(element, "hidden", counted === 0);
    if (counted !== before && element.open) await load();
  }
  loadCount().catch(() => {});
  return { element, stop: repeat(loadCount, 5000) };
}

// Returns the problems for the first page.
export async function ofSpaceConflicts() {
  return (await api.get("/v1/replicas")).replicas.map((space) => space.conflicts > 0 && {
    status: "warn", subject: space.name ?? short(space.id), href: "#/spaces",
    words: `${count(space.conflicts, "write")} lost against a concurrent write. Choose the value to keep.` });
}
