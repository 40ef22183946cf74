// folders.js - the Folders page, which shows synced folders with their problems and members, and controls them.

import * as api from "./api.js";
import { addFolderButton, joinFolderButton } from "./add_folder.js";
import { h, text, attribute, act, actionButton, field, sentence, showDialog, toast, confirm } from "./dom.js";
import { conflictList } from "./folder_conflicts.js";
import { ago, bytes, count, date } from "./format.js";
import { lockoutList } from "./lockouts.js";
import { peerName, withNames } from "./names.js";
import { offerList, showShareDialog } from "./offers.js";
import { baseName } from "./picker.js";
import { rekeySection } from "./rekey.js";
import { Selection } from "./selection.js";
import { repeat } from "./state.js";
import { Table } from "./table.js";
import { takeoverButton, takeoverNotice } from "./takeover.js";
import { ticketButton } from "./ticket.js";
import { browseTrash } from "./trash.js";

const STATES = {
  synced: ["ok", "Synced"], scanning: ["ok", "Scanning"], syncing: ["ok", "Syncing"], paused: ["ok", "Paused"], alone: ["gone", "No member is reachable"],
  held: ["warn", "Deletions are held"], blocked: ["warn", "Some paths cannot be synced"], missing: ["warn", "The directory is missing"],
};
const ROLES = { owner: "Owner", writer: "Read and write", reader: "Read only" };
// A folder that this node has joined has at least an owner, even if this node has not met any member.
const hasNoMembers = (folder) => folder.members.length === 0 && folder.role === "owner";
export const folderState = (folder) => (folder.blocked_by ? ["warn", "A member is not in sync"]
  : folder.state === "alone" && hasNoMembers(folder) ? ["ok", "No other member yet"] : STATES[folder.state] ?? ["ok", folder.state]);
export const folderUrl = (folder) => `#/folders?id=${folder.id}`;
export const folderName = (folder) => baseName(folder.path);
export const folderTarget = (folder) => ({ kind: "folder", path: `/v1/folders/${folder.id}`, subject: folderName(folder), href: folderUrl(folder) });

// Creates the form for a folder's settings. A field follows the node until the user edits it, and only edited fields are saved.
function settingsForm(id, refresh) {
  const number = (key, label, unit) => ({ key, label, input: h("input", { type: "number", min: "1e-9", step: "any", required: true }),
    format: (value) => String(value / unit), parse: (words) => Math.max(1, Math.round(words * unit)) });
  const fields = [number("trash_age_s", "Days in the trash", 86400), number("trash_size", "Size of the trash in GiB", 2 ** 30),
    { key: "only", label: "Keep only these paths", input: h("textarea", { rows: "2" }),
      format: (paths) => paths.join("\n"), parse: (words) => (words.trim() ? words.split("\n").filter(Boolean) : [""]) }];
  const force = h("input", { type: "checkbox" }), button = h("button", {}, "Save the settings");
  const isEdited = (f) => f.input.value !== (f.shown ?? "");
  const element = h("form", { onsubmit: act(button, async () => {
    const edits = fields.filter(isEdited).map((f) => [f, f.input.value]);
    const { warning } = await api.ask("POST", `/v1/folders/${id}/settings`, { force: force.checked, ...Object.fromEntries(edits.map(([f, words]) => [f.key, f.parse(words)])) });
    for (const [f, words] of edits) f.shown = words;
    force.checked = false;
    toast(`The settings are saved.${warning ? ` ${sentence(warning)}` : ""}`, Boolean(warning));
    await refresh();
  }) }, h("div", { class: "invite" }, fields.map((f) => field(f.label, f.input)), h("label", { class: "entry" }, force, h("span", {}, "Force, even if files are unsent")), button));
  function update(settings) {
    for (const f of fields.filter((other) => !isEdited(other) && other.shown !== other.format(settings[other.key]))) {
      f.input.value = f.format(settings[f.key]);
      f.shown = f.input.value;
    }
  }
  return { element, update };
}

function restoreForm(folder, refresh) {
  const when = h("input", { type: "datetime-local", step: "1", required: true }), path = h("input", { type: "text", autocomplete: "off" });
  const force = h("input", { type: "checkbox" }), button = h("button", {}, "Preview");
  const restore = (request) => api.ask("POST", `/v1/folders/${folder.id}/restore`, request);
  const failures = ({ skipped }) => (skipped ? ` Cannot restore ${count(skipped, "path")}.` : "");
  return h("form", { onsubmit: act(button, async () => {
    const request = { path: path.value, at: Math.floor(new Date(when.value) / 1000), force: force.checked }, plan = await restore({ ...request, dry_run: true });
    const lines = [...plan.problems.map((p) => `skip ${p.path}: ${p.reason}`), ...plan.changes.map((change) => `${change.action} ${change.path}`)];
    const dialog = showDialog(`Return to ${date(request.at)}`, "small",
      h("p", {}, `On all members, this restores ${count(plan.files, "file")}, and moves ${count(plan.removed, "newer file")} to the trash.${failures(plan)}`),
      lines.length > 0 && h("pre", { class: "value", tabindex: "0", role: "group", "aria-label": "Changes" }, lines.join("\n")),
      actionButton("Restore that state", async () => {
        const done = await restore(request);
        dialog.close();
        toast(`Restored ${count(done.files, "file")}, and moved ${count(done.removed, "newer file")} to the trash.${failures(done)}`, done.skipped > 0);
        await refresh();
      }, { class: "main" }));
  }) }, h("div", { class: "invite" }, field("Earlier time", when), field("Path to restore (optional)", path),
    h("label", { class: "entry" }, force, h("span", {}, "Force, even if this machine was not in sync then")), button));
}

async function unsentWarning(id) {
  const { warning } = await api.ask("POST", `/v1/folders/${id}/scan?unsent=1`);
  return warning ? ` Warning: ${warning}.` : "";
}

// Creates the buttons that control a folder. Each button is shown only in the states in which it applies.
function controls(id, current, refresh, onReplaced) {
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
      (f) => `Permanently delete ${count(f.trash_files, "version")} from the trash?`),
    control("Pause", (f) => f.state !== "paused", "POST", "/pause"),
    control("Resume", (f) => f.state === "paused", "POST", "/resume"),
    { applies: (f) => f.role !== "owner" && !takeoverNotice(f), button: takeoverButton(current(), onReplaced) },
    control("Stop syncing", () => true, "DELETE", "", async (f) => `Stop syncing ${f.path}? The files stay on the disk.${await unsentWarning(id)}`
      + (f.role === "owner" ? " This node owns the folder, so another device will have to take it over." : "")),
  ];
}

// Creates the details of one folder. The result's `update` function shows a newer status. `onReplaced` receives the new folder after a takeover.
function details(folder, selection, refresh, onReplaced) {
  const isUninformed = (f) => f.state === "paused" || (f.state === "alone" && !hasNoMembers(f));
  const facts = [
    ["Directory", (f) => f.path],
    ["Permission", (f) => ROLES[f.role]],
    ["Waiting", (f) => (f.pending ? `${count(f.pending, "path")}, ${bytes(f.pending_bytes)} to download` : isUninformed(f) ? "unknown" : "nothing")],
    ["Trash", (f) => `${count(f.trash_files, "version")}, ${bytes(f.trash_bytes)}`],
    ["Check for damage", ({ check }) => (check.state === "none" ? "not run since the start"
      : `${check.state}, ${count(check.files, "file")} read, ${check.damaged} damaged, ${check.unreadable} unreadable`)],
    ["Transferred since the start", (f) => `${bytes(f.received_bytes)} received, ${bytes(f.sent_bytes)} sent`],
  ].map(([name, value]) => ({ name, value, element: h("dd", { class: "long" }) }));
  const problems = new Table("Paths that need attention", [
    { name: "Path", sort: (p) => p.path, stamp: (p) => p.path, cell: (p) => h("code", { class: "long" }, p.path) },
    { name: "Reason", kind: "most wrap", sort: (p) => p.reason, cell: (p) => sentence(withNames(p.reason)) },
  ], (p) => p.path, "cards");
  const members = new Table("Members", [
    { name: "Member", sort: (m) => m.id, stamp: (m) => m.id, cell: (m) => peerName(m.id) },
    { name: "Label", kind: "extra", cell: (m) => m.name ?? "" },
    { name: "State", kind: "most wrap", cell: (m) => (m.reached ? [m.state ?? "reachable", m.reason].filter(Boolean).join(": ") : "not reachable") },
    { name: "Last contact", cell: (m) => (m.last_contact_ms === null ? "not since the start" : ago(m.last_contact_ms)) },
  ], (m) => m.id);
  const detail = h("p", { role: "status" }), more = h("p", { class: "note" });
  const problemList = h("div", {}, h("h2", {}, "Paths that need attention"), problems.element, more);
  const alone = h("p", { class: "empty" }), lockouts = lockoutList(() => [folderTarget(folder)]);
  const buttons = controls(folder.id, () => folder, refresh, onReplaced), conflicts = conflictList(selection, refresh), settings = settingsForm(folder.id, refresh);
  const element = h("section", { class: "space", "aria-label": "The folder" }, h("div", { class: "title" }, h("div", {}, h("h2", { class: "long" }, folderName(folder)), detail),
    h("p", { class: "buttons" }, actionButton("Share with a device", () => showShareDialog({ folder: folder.id })), ticketButton("folder", folder, () => folderName(folder)))),
    lockouts.element, conflicts.element, problemList, h("dl", { class: "facts" }, facts.map((fact) => h("div", {}, h("dt", {}, fact.name), fact.element))),
    h("div", { class: "buttons" }, buttons.map((b) => b.button)),
    h("div", {}, h("h2", {}, "Members"), members.element, alone), rekeySection(folderTarget(folder)),
    h("details", {}, h("summary", {}, "Return to an earlier state"), restoreForm(folder, refresh)),
    h("details", {}, h("summary", {}, "Settings"), settings.element));
  function update(newer) {
    folder = newer;
    text(detail, takeoverNotice(folder) ?? sentence(folder.detail ?? folderState(folder)[1]));
    for (const fact of facts) text(fact.element, fact.value(folder));
    for (const { button, applies } of buttons) button.hidden = !applies(folder);
    problems.fixOrder(folder.problems_total > folder.problems.length);
    problems.show(folder.problems);
    conflicts.update(folder);
    settings.update(folder.settings);
    problemList.hidden = folder.problems.length === 0;
    text(more, folder.problems_total > folder.problems.length ? `${count(folder.problems_total - folder.problems.length, "more path")} not shown.` : "");
    members.show(folder.members);
    attribute(members.element, "hidden", folder.members.length === 0);
    alone.hidden = folder.members.length > 0;
    text(alone, hasNoMembers(folder) && folder.state !== "paused" ? "No other members yet." : "This node is in contact with no member.");
  }
  return { key: folder.id + folder.role, element, update, stop: lockouts.stop };
}

export default {
  path: "/folders",
  needs: "/v1/folders",
  title: "Folders",
  show(main) {
    let folders = [], view = null, isLeft = false;
    const selection = new Selection();
    const table = new Table("Synced folders", [
      { name: "Folder", sort: folderName, stamp: (f) => f.path, cell: (f) => h("button", { type: "button", class: "quiet long", title: f.path, onclick: () => choose(f.id) }, folderName(f)) },
      { name: "State", kind: "most", sort: (f) => f.state, stamp: (f) => folderState(f)[1],
        cell: (f) => h("span", { "data-status": folderState(f)[0] }, folderState(f)[1]) },
      { name: "Conflicts", kind: "number extra", sort: (f) => -f.conflicts, cell: (f) => f.conflicts.toLocaleString("en") },
      { name: "Files", kind: "number extra", sort: (f) => -f.files, cell: (f) => f.files.toLocaleString("en") },
      { name: "Size", kind: "number", sort: (f) => -f.bytes, cell: (f) => bytes(f.bytes) },
      { name: "Members reached", kind: "number extra", cell: (f) => `${f.members.filter((m) => m.reached).length} of ${f.members.length}` },
    ], (f) => f.id, "cards");
    table.onRow = (tr, folder) => tr.classList.toggle("pointed", folder.id === selection.get("id"));
    const none = h("p", { class: "empty", hidden: true },
      "No synced folders yet. Add a directory of this machine and share it with your other devices. A folder that another device offers appears here.");
    const slot = h("div"), absent = h("p", { class: "empty", hidden: true }, "This node does not sync the selected folder. Choose a folder in the list.");
    // A missing folder is never replaced by another one, whose buttons would then be under the pointer.
    function choose(id) {
      const folder = folders.find((f) => f.id === id);
      selection.set({ id });
      absent.hidden = folders.length === 0 || folder !== undefined;
      table.show(folders);
      if (view?.key !== (folder && folder.id + folder.role)) {
        view?.stop();
        view = folder && details(folder, selection, refresh, onAdded);
        slot.replaceChildren(view?.element ?? "");
      }
      view?.update(folder);
    }
    async function refresh() {
      ({ folders } = await api.get("/v1/folders"));
      if (isLeft) return;
      refusal.hidden = true;
      none.hidden = folders.length > 0;
      attribute(table.element, "hidden", folders.length === 0);
      choose(selection.get("id") || folders[0]?.id);
    }
    function onAdded(folder) {
      selection.set({ id: folder.id });
      return refresh();
    }
    const offers = offerList(), refusal = h("p", { class: "empty", hidden: true });
    table.element.hidden = true;
    main.append(h("div", { class: "title" }, h("h1", {}, "Folders"), h("p", { class: "buttons" }, addFolderButton(onAdded, { class: "main" }), joinFolderButton(onAdded))),
      offers.element, h("section", { "aria-label": "Folders" }, table.element, none, absent, refusal), slot);
    refresh().catch((error) => {
      text(refusal, `Cannot list the folders: ${error.message}.`);
      refusal.hidden = false;
    });
    const stops = [repeat(refresh, 1000), offers.stop, () => view?.stop()];
    return () => {
      isLeft = true;
      stops.forEach((stop) => stop());
    };
  },
};
