// folder_conflicts.js - shows both versions of each conflict in a synced folder, and keeps the version that the user chooses.

import * as api from "./api.js";
import { diff } from "./diff.js";
import { h, actionButton, keyed, sentence, text, toast } from "./dom.js";
import { bytes, count, date, short } from "./format.js";
import { nameOfPrefix } from "./names.js";
import { state } from "./state.js";

const OPEN_MAX = 3, LINES_MAX = 500, RELOAD_AFTER = 10000;
const SIGNS = { original: "-", copy: "+" };

function deviceName(folder, prefix) {
  if (state.node?.id.startsWith(prefix)) return "This device";
  const ticket = folder.members.find((member) => member.id.startsWith(prefix))?.name;
  return nameOfPrefix(prefix) ?? short(prefix) + (ticket ? ` (${ticket})` : "");
}

function difference({ original, copy }, name) {
  if (copy.text === null || (original.exists && original.text === null)) return h("p", { class: "note" }, "Only text files of up to 256 KiB can be compared here.");
  const rows = diff(original.text ?? "", copy.text);
  if (rows.length === 0) return h("p", { class: "note" }, "Both versions have the same lines.");
  return h("pre", { class: "value diff", tabindex: "0", role: "group", "aria-label": `Differences in ${name}` },
    rows.slice(0, LINES_MAX).map(({ sign, line }) => h("span", { "data-sign": sign }, `${sign} ${line}`)),
    rows.length > LINES_MAX && `${count(rows.length - LINES_MAX, "more line")} not shown`);
}

function conflictCard(folder, conflict, open, onResolved) {
  const body = h("div"), compare = () => api.get(`/v1/folders/${folder.id}/comparison${api.pathQuery(conflict)}`);
  async function keep(sides, side) {
    const current = await compare();
    if (JSON.stringify(current) !== JSON.stringify(sides)) {
      show(current);
      throw new Error("a version has changed in the meantime. Compare the versions again");
    }
    await api.ask("POST", `/v1/folders/${folder.id}/conflicts`, { path: conflict.path, escaped: conflict.escaped, keep: side });
    toast(`Resolved the conflict in ${conflict.original}. The trash keeps a replaced version.`);
    await onResolved();
  }
  function version(sides, side) {
    const { exists, device, modified, size } = sides[side], other = sides[side === "copy" ? "original" : "copy"], title = exists ? deviceName(folder, device) : "Deleted";
    return h("div", { role: "group", "aria-label": title, "data-sign": SIGNS[side] }, h("b", {}, `${SIGNS[side]} ${title}`),
      exists && h("span", {}, `${date(modified)}${other.exists && modified > other.modified ? " (newer)" : ""}, ${bytes(size)}`),
      h("span", { class: "label long" }, side === "copy" ? conflict.path : conflict.original), actionButton(exists ? "Keep this version" : "Keep the deletion", () => keep(sides, side)));
  }
  const show = (sides) => body.replaceChildren(h("div", { class: "versions" }, version(sides, "original"), version(sides, "copy")), difference(sides, conflict.original));
  const ontoggle = ({ target }) => target.open && compare().then(show, (error) => text(body, sentence(error.message)));
  return h("li", {}, h("details", { ontoggle, open }, h("summary", {}, conflict.original), body));
}

// Creates the list of conflicts. The result's `update` function receives the folder's current status.
export function conflictList(selection, onResolved) {
  let loaded = null;
  const list = h("ul", { class: "exchanges conflicts" }), heading = h("h2"), element = h("div", { hidden: true }, heading, list);
  async function update(folder) {
    element.hidden = folder.conflicts === 0 || folder.state === "paused";
    if (element.hidden) loaded = null;
    if (element.hidden || (loaded?.total === folder.conflicts && Date.now() - loaded.at < RELOAD_AFTER)) return;
    loaded = { total: folder.conflicts, at: Date.now() };
    const { conflicts } = await api.get(`/v1/folders/${folder.id}/conflicts`);
    text(heading, count(folder.conflicts, "conflict"));
    keyed(list, conflicts, (c) => c.path, (c) => conflictCard(folder, c, conflicts.indexOf(c) < OPEN_MAX, onResolved));
    selection.reveal("conflicts", element);
  }
  return { element, update: (folder) => update(folder).catch(() => { loaded = null; }) };
}
