// trash.js - the dialog that lists the trash of a synced folder, and restores a directory or a version of a file.

import * as api from "./api.js";
import { h, act, actionButton, text, field, showDialog } from "./dom.js";
import { bytes, count, date } from "./format.js";
import { nameOf as deviceName } from "./names.js";
import { Table } from "./table.js";

const AGE_COLUMN = 2;

// Returns a row for each directory that contains some of `files`. The path of such a row ends with a slash.
// `files` is sorted by age, and only the newest version of each file counts.
function directoriesOf(files) {
  const rows = new Map();
  for (const file of new Map(files.filter((f) => !f.damaged).map((f) => [f.path, f])).values())
    for (const { index } of file.path.matchAll(/\//g)) {
      const path = file.path.slice(0, index + 1), row = rows.get(path) ?? { path, escaped: file.escaped, files: 0, size: 0, trashed_at: 0 };
      rows.set(path, { ...row, files: row.files + 1, size: row.size + file.size, trashed_at: Math.max(row.trashed_at, file.trashed_at) });
    }
  return [...rows.values()];
}

function describeOtherTrashes({ members }) {
  const rule = "This trash has the files that other members have deleted or replaced. A file that you delete or replace on this machine";
  return members.length === 0 ? `${rule} is kept only by other members, and this folder has none.`
    : `${rule} is in the trash of the other members (${members.map((member) => deviceName(member.id)).join(", ")}).`;
}

// `folder` is {id, members}, and `onRestored` is called after a file has been restored.
export async function browseTrash(folder, onRestored) {
  let rows = [], isPartial = false;
  const status = h("p", { role: "status" }), note = h("p", { class: "note" }), older = h("button", {}, "Search older files");
  const filter = h("input", { type: "search", spellcheck: "false", autocomplete: "off", oninput: show });
  const list = (path) => api.get(`/v1/folders/${folder.id}/trash${api.pathQuery({ path })}`);
  async function restore({ path, escaped, version }) {
    text(status, "");
    const { files } = await api.ask("POST", `/v1/folders/${folder.id}/restore`, { path, escaped, version });
    text(status, version ? `Restored ${path}.` : `Restored ${count(files, "file")} in ${path}`);
    await Promise.all([load(), onRestored()]);
  }
  const nameOf = (row) => (row.version ? row.path + (row.damaged ? " (damaged)" : "") : actionButton(`${row.path} (${count(row.files, "file")})`, () => {
    filter.value = row.path;
    return load();
  }, { class: "quiet" }));
  const table = new Table("Files in the trash", [
    { name: "Name", kind: "most wrap", sort: (r) => r.path, stamp: (r) => r.files, cell: nameOf },
    { name: "Size", kind: "number", sort: (r) => r.size, cell: (r) => bytes(r.size) },
    { name: "Deleted or replaced", sort: (r) => -r.trashed_at, cell: (r) => date(r.trashed_at) },
    { name: "", cell: (r) => h("span", { class: "actions" }, actionButton("Restore", () => restore(r), { class: "quiet", "aria-label": `Restore ${r.path}` })) },
  ], (r) => r.version ?? r.path, "cards");
  table.by = AGE_COLUMN;
  function show() {
    const words = filter.value.trim().toLowerCase();
    table.fixOrder(isPartial, AGE_COLUMN);
    table.show(rows.filter((row) => (words ? row.path.toLowerCase().includes(words) : !/\/./.test(row.path))));
    table.element.hidden = table.rows.length === 0;
    older.hidden = !isPartial;
    text(note, (table.element.hidden ? "No files were found."
      : "A directory gets back its deleted files. Open the directory to restore an earlier version. If a file still exists, the version is restored beside it, with “restored” in its name.")
      + (isPartial ? " Only the newest files are listed. To find older files, enter the full path of a directory or file." : ""));
  }
  async function load() {
    const newest = await list(""), path = filter.value.trim(), below = newest.more && path ? (await list(path)).files : [];
    const files = [...new Map([...below, ...newest.files].map((file) => [file.version, file])).values()].sort((a, b) => a.version - b.version);
    rows = [...directoriesOf(files), ...files.reverse()];
    isPartial = newest.more;
    show();
  }
  await load();
  showDialog("Trash", "trash", h("p", { class: "intro" }, describeOtherTrashes(folder)), h("form", { class: "line", onsubmit: act(older, load) }, field("Search", filter), older), status, table.element, note);
}
