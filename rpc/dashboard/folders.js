// folders.js - the Folders page, which shows synced folders with their problems and members, and controls them.

import * as api from "./api.js";
import { addFolderControls } from "./add_folder.js";
import { h, text, attribute, act, copyButton, field, sentence, toast, confirm } from "./dom.js";
import { ago, bytes, count } from "./format.js";
import { peerName } from "./names.js";
import { baseName } from "./picker.js";
import { qrButton } from "./qr.js";
import { rekeySection } from "./rekey.js";
import { repeat } from "./state.js";
import { Table } from "./table.js";
import { browseTrash } from "./trash.js";

const STATES = {
  synced: ["ok", "Synced"], scanning: ["ok", "Scanning"], syncing: ["ok", "Syncing"], paused: ["ok", "Paused"], alone: ["warn", "No member is reachable"],
  held: ["warn", "Deletions are held"], blocked: ["warn", "Some paths cannot be synced"], missing: ["warn", "The directory is missing"],
};
const ROLES = { owner: "Owner", writer: "Read and write", reader: "Read only" };
export const folderState = (folder) => (folder.blocked_by ? ["warn", "A member is not in sync"] : STATES[folder.state] ?? ["ok", folder.state]);
export const folderUrl = (folder) => `#/folders?id=${folder.id}`;
export const folderName = (folder) => baseName(folder.path);

function inviteForm(folder) {
  const right = h("select", {}, h("option", { value: "read" }, "Read only"), folder.role === "owner" && h("option", { value: "write" }, "Read and write"));
  const who = h("input", { type: "text", autocomplete: "off" }), whom = field("Writer's name", who);
  const button = h("button", {}, "Create a ticket"), ticket = h("code", { class: "long" });
  const result = h("div", { hidden: true }, h("div", { class: "copyable" }, ticket, copyButton(() => ticket.textContent, "the ticket"), qrButton(() => ticket.textContent, "the ticket")),
    h("p", { class: "note" }, "The ticket is a secret. On the other machine, click Join a folder, or run ghostnet folder join TICKET DIRECTORY."));
  whom.hidden = true;
  right.addEventListener("change", () => { whom.hidden = right.value !== "write"; });
  return h("form", { onsubmit: act(button, async () => {
    const write = right.value === "write", name = who.value.trim();
    text(ticket, (await api.ask("POST", `/v1/folders/${folder.id}/tickets`, { write, ...(write && name && { name }) })).ticket);
    result.hidden = false;
  }) }, h("div", { class: "invite" }, field("Invite a member", right), whom, button), h("div", { role: "status" }, result));
}

function settingsForm(folder, refresh) {
  const GIB = 2 ** 30, DAY_S = 86400;
  const number = (value) => h("input", { type: "number", min: "1e-9", step: "any", required: true, value: String(value) });
  const days = number(folder.settings.trash_age_s / DAY_S), size = number(folder.settings.trash_size / GIB);
  const only = h("textarea", { rows: "2" }, folder.settings.only.join("\n")), button = h("button", {}, "Save the settings");
  const force = h("input", { type: "checkbox" });
  return h("form", { onsubmit: act(button, async () => {
    const { warning } = await api.ask("POST", `/v1/folders/${folder.id}/settings`, { force: force.checked,
      trash_age_s: Math.round(days.value * DAY_S), trash_size: Math.round(size.value * GIB),
      only: only.value.trim() ? only.value.split("\n").filter(Boolean) : [""] });
    toast(`The settings are saved.${warning ? ` ${sentence(warning)}` : ""}`, Boolean(warning));
    await refresh();
  }) }, h("div", { class: "invite" }, field("Days in the trash", days), field("Size of the trash in GiB", size),
    field("Keep only these paths", only), h("label", { class: "entry" }, force, h("span", {}, "Force, even if files are unsent")), button));
}

function restoreForm(folder, refresh) {
  const when = h("input", { type: "datetime-local", step: "1", required: true }), path = h("input", { type: "text", autocomplete: "off" });
  const force = h("input", { type: "checkbox" }), button = h("button", {}, "Restore that state");
  const restore = (dryRun) => api.ask("POST", `/v1/folders/${folder.id}/restore`,
    { path: path.value, at: Math.floor(new Date(when.value) / 1000), force: force.checked, dry_run: dryRun });
  const failures = ({ skipped, problems }) => (skipped ? ` Cannot restore ${count(skipped, "path")}. ${problems[0].path}: ${problems[0].reason}.` : "");
  return h("form", { onsubmit: act(button, async () => {
    const plan = await restore(true), examples = plan.changes.slice(0, 10).map((change) => `${change.action} ${change.path}`);
    if (!confirm(`Return ${path.value || "the whole folder"} to that state on all members? This restores ${count(plan.files, "file")}, and moves `
      + `${count(plan.removed, "newer file")} to the trash.${failures(plan)}${examples.length ? ` The first changes are: ${examples.join("; ")}.` : ""}`)) return;
    const done = await restore(false);
    toast(`Restored ${count(done.files, "file")}, and moved ${count(done.removed, "newer file")} to the trash.${failures(done)}`, done.skipped > 0);
    await refresh();
  }) }, h("div", { class: "invite" }, field("Earlier time", when), field("Path to restore (optional)", path),
    h("label", { class: "entry" }, force, h("span", {}, "Force, even if this machine was not in sync then")), button));
}

async function unsentWarning(id) {
  const { warning } = await api.ask("POST", `/v1/folders/${id}/scan?unsent=1`);
  return warning ? ` Warning: ${warning}.` : "";
}

// Creates the buttons that control a folder. Each button is shown only in the states in which it applies.
function controls(id, current, refresh) {
  const control = (label, applies, method, path, question) => {
    const button = h("button", { type: "button", onclick: act(null, async () => {
      if (question && !confirm(await question(current()))) return;
      await api.ask(method, `/v1/folders/${id}${path}`, ["/restore", "/revert"].includes(path) ? {} : undefined);
      await refresh();
    }) }, label);
    return { button, applies };
  };
  return [
    control("Restore the deleted files", (f) => f.state === "held", "POST", "/restore"),
    control("Confirm the deletions", (f) => f.state === "held", "POST", "/confirm", (f) => `Delete ${count(f.held, "file")} on all members?`),
    control("Use the current directory", (f) => f.state === "missing", "POST", "/confirm",
      (f) => `Sync the directory that is now at ${f.path}? Its files will be merged with those of the other members.`),
    control("Revert the local changes", (f) => f.role === "reader" && f.state === "blocked" && !f.blocked_by, "POST", "/revert",
      () => "Move the files that were added or changed on this machine to the trash?"),
    control("Check for damage", (f) => !["paused", "missing"].includes(f.state) && f.check.state !== "running", "POST", "/check"),
    { applies: (f) => !["paused", "missing"].includes(f.state),
      button: h("button", { type: "button", onclick: act(null, () => browseTrash(current(), refresh)) }, "Browse the trash") },
    control("Empty the trash", (f) => f.trash_files > 0 && !["paused", "missing"].includes(f.state), "DELETE", "/trash",
      (f) => `Permanently delete ${count(f.trash_files, "file")} from the trash?`),
    control("Pause", (f) => f.state !== "paused", "POST", "/pause"),
    control("Resume", (f) => f.state === "paused", "POST", "/resume"),
    control("Stop syncing", () => true, "DELETE", "", async (f) => `Stop syncing ${f.path}? The files stay on the disk.${await unsentWarning(id)}`
      + (f.role === "owner" ? " This node owns the folder, so nobody will be able to invite or revoke writers." : "")),
  ];
}

// Creates the list of conflict copies. The result's `update` function reloads it when their number has changed.
function conflictList(id, refresh) {
  let shown = 0;
  const keep = (conflict, side) => h("button", { type: "button", class: "quiet", onclick: act(null, async () => {
    await api.ask("POST", `/v1/folders/${id}/conflicts`, { path: conflict.path, keep: side });
    toast(`The ${side} is kept, and the other version is in the trash.`);
    await refresh();
  }) }, `Keep the ${side}`);
  const table = new Table("Conflicts", [
    { name: "Original and its copy", kind: "most wrap", sort: (c) => c.path, stamp: (c) => c.path,
      cell: (c) => h("span", {}, h("span", { class: "long" }, c.original), h("span", { class: "label long" }, c.path)) },
    { name: "", label: "Decision", stamp: (c) => c.path, cell: (c) => h("span", { class: "actions" }, keep(c, "original"), keep(c, "copy")) },
  ], (c) => c.path, "cards");
  const element = h("div", { hidden: true }, h("h2", {}, "Conflicts"), table.element);
  async function update(folder) {
    element.hidden = folder.conflicts === 0 || folder.state === "paused";
    if (element.hidden || folder.conflicts === shown) return;
    table.show((await api.get(`/v1/folders/${id}/conflicts`)).conflicts);
    shown = folder.conflicts;
  }
  return { element, update: (folder) => update(folder).catch(() => { shown = 0; }).then(() => { if (element.hidden) shown = 0; }) };
}

// Creates the details of one folder. The result's `update` function shows a newer status.
function details(folder, refresh) {
  const facts = [
    ["Directory", (f) => f.path],
    ["Permission", (f) => ROLES[f.role]],
    ["Waiting", (f) => (f.pending ? `${count(f.pending, "path")}, ${bytes(f.pending_bytes)} to download` : "nothing")],
    ["Trash", (f) => `${count(f.trash_files, "file")}, ${bytes(f.trash_bytes)}`],
    ["Check for damage", ({ check }) => (check.state === "none" ? "not run since the start"
      : `${check.state}, ${count(check.files, "file")} read, ${check.damaged} damaged, ${check.unreadable} unreadable`)],
    ["Transferred since the start", (f) => `${bytes(f.received_bytes)} received, ${bytes(f.sent_bytes)} sent`],
  ].map(([name, value]) => ({ name, value, element: h("dd", { class: "long" }) }));
  const problems = new Table("Paths that need attention", [
    { name: "Path", sort: (p) => p.path, stamp: (p) => p.path, cell: (p) => h("code", { class: "long" }, p.path) },
    { name: "Reason", kind: "most wrap", sort: (p) => p.reason, cell: (p) => sentence(p.reason) },
  ], (p) => p.path, "cards");
  const members = new Table("Members", [
    { name: "Member", sort: (m) => m.id, stamp: (m) => m.id, cell: (m) => peerName(m.id) },
    { name: "Ticket", kind: "extra", cell: (m) => m.name ?? "" },
    { name: "State", kind: "most wrap", cell: (m) => (m.reached ? [m.state ?? "reachable", m.reason].filter(Boolean).join(": ") : "not reachable") },
    { name: "Last contact", cell: (m) => (m.last_contact_ms === null ? "not since the start" : ago(m.last_contact_ms)) },
  ], (m) => m.id);
  const detail = h("p", { role: "status" }), more = h("p", { class: "note" });
  const problemList = h("div", {}, h("h2", {}, "Paths that need attention"), problems.element, more);
  const alone = h("p", { class: "empty" }, "No other members yet. Create a ticket to invite one.");
  const buttons = controls(folder.id, () => folder, refresh), conflicts = conflictList(folder.id, refresh);
  const element = h("section", { class: "space", "aria-label": "The folder" }, h("h2", { class: "long" }, folderName(folder)),
    detail, conflicts.element, problemList, h("dl", { class: "facts" }, facts.map((fact) => h("div", {}, h("dt", {}, fact.name), fact.element))),
    h("div", { class: "buttons" }, buttons.map((b) => b.button)),
    h("div", {}, h("h2", {}, "Members"), members.element, alone), inviteForm(folder), rekeySection(`/v1/folders/${folder.id}`),
    h("details", {}, h("summary", {}, "Return to an earlier state"), restoreForm(folder, refresh)),
    h("details", {}, h("summary", {}, "Settings"), settingsForm(folder, refresh)));
  function update(newer) {
    folder = newer;
    text(detail, sentence(folder.detail ?? folderState(folder)[1]));
    for (const fact of facts) text(fact.element, fact.value(folder));
    for (const { button, applies } of buttons) button.hidden = !applies(folder);
    problems.show(folder.problems);
    conflicts.update(folder);
    problemList.hidden = folder.problems.length === 0;
    text(more, folder.problems_total > folder.problems.length ? `${count(folder.problems_total - folder.problems.length, "more path")} not shown.` : "");
    members.show(folder.members);
    attribute(members.element, "hidden", folder.members.length === 0);
    alone.hidden = folder.members.length > 0;
  }
  return { key: folder.id + folder.role, element, update };
}

export default {
  path: "/folders",
  needs: "/v1/folders",
  title: "Folders",
  show(main) {
    let folders = [], chosen = new URLSearchParams(location.hash.split("?")[1]).get("id"), view = null;
    const table = new Table("Synced folders", [
      { name: "Folder", sort: folderName, stamp: (f) => f.path, cell: (f) => h("button", { type: "button", class: "quiet long", title: f.path, onclick: () => choose(f.id) }, folderName(f)) },
      { name: "State", kind: "most", sort: (f) => f.state, stamp: (f) => f.state,
        cell: (f) => h("span", { "data-status": folderState(f)[0] }, folderState(f)[1]) },
      { name: "Conflicts", kind: "number extra", sort: (f) => -f.conflicts, cell: (f) => f.conflicts.toLocaleString("en") },
      { name: "Files", kind: "number extra", sort: (f) => -f.files, cell: (f) => f.files.toLocaleString("en") },
      { name: "Size", kind: "number", sort: (f) => -f.bytes, cell: (f) => bytes(f.bytes) },
      { name: "Members reached", kind: "number extra", cell: (f) => `${f.members.filter((m) => m.reached).length} of ${f.members.length}` },
    ], (f) => f.id, "cards");
    table.onRow = (tr, folder) => tr.classList.toggle("pointed", folder.id === chosen);
    const none = h("p", { class: "empty", hidden: true },
      "No synced folders yet. Add a directory of this machine and invite your other devices, or join a folder with a ticket from one of them.");
    const slot = h("div");
    function choose(id) {
      const folder = folders.find((f) => f.id === id) ?? folders[0];
      chosen = folder?.id;
      table.show(folders);
      if (view?.key !== (folder && folder.id + folder.role)) {
        view = folder && details(folder, refresh);
        slot.replaceChildren(view?.element ?? "");
      }
      view?.update(folder);
    }
    async function refresh() {
      ({ folders } = await api.get("/v1/folders"));
      none.hidden = folders.length > 0;
      attribute(table.element, "hidden", folders.length === 0);
      choose(chosen);
    }
    const adding = addFolderControls((folder) => {
      chosen = folder.id;
      return refresh();
    });
    main.append(h("div", { class: "title" }, h("h1", {}, "Folders"), adding), h("section", { "aria-label": "Folders" }, table.element, none), slot);
    refresh().catch((error) => toast(sentence(error.message), true));
    return repeat(refresh, 1000);
  },
};
