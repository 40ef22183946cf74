// files.js - the Files page, which uploads, fetches, downloads and lists files.

import * as api from "./api.js";
import { h, text, attribute, keyed, act, actionButton, copyButton, field, toast, sentence, confirm } from "./dom.js";
import { Browser, list, mediaOf, view } from "./browse.js";
import { confirmPatterns, endEarlierLinks } from "./exclusions.js";
import { bytes, count, short } from "./format.js";
import { nameOf } from "./names.js";
import { baseName, pick } from "./picker.js";
import { qrButton } from "./qr.js";
import { Selection } from "./selection.js";
import { Table } from "./table.js";
import { state, watch, poll, repeat, loadFiles, loadUploads } from "./state.js";

const STATES = { shared: "shared", complete: "downloaded, sharing", part: "part downloaded, sharing", hashing: "hashing", fetching: "downloading", failed: "incomplete, download failed", changed: "changed on disk, not shared", missing: "missing from disk" };
const TROUBLE = ["changed", "missing", "failed"];
const ENDED = ["done", "failed", "cancelled"], ENDED_SHOWN = 8;

/* ---- Sharing ---- */

const EXPOSED = "An unrestricted share has some of the same content, so the holders of its link can also download that content.";
const exposureOf = (shared) => (!shared.exposed ? "" : shared.restricted ? ` ${EXPOSED}` : " A restricted share has the same file, and everyone who has the new link can now download it.");
let uploads = []; // Uploads continue when the user switches pages.
let redraw = () => {}, browser;
const SKIPPED_SHOWN = 100;
const notices = new Map(); // Maps the root of a new share to {root, title, warning, skipped}, until the user dismisses the notice or ends the share.

// Keeps the warnings about a new share on the page. `skipped` has the node's sentences about the omitted entries.
function addNotice(shared, name, skipped = []) {
  const warning = exposureOf(shared) + (shared.unreadable ? ` The share is incomplete, because ${count(shared.unreadable, "path")} could not be read or shared.` : "")
    + (shared.warning ? ` ${sentence(shared.warning)}` : "");
  const title = skipped.length > 0 || shared.omitted > 0 ? `Not included in ${name}` : `Warning about ${name}`;
  if (warning || skipped.length > 0) notices.set(shared.root, { root: shared.root, title, warning: warning.trim(), skipped });
  else notices.delete(shared.root);
}

function noticeCard({ root, title, warning, skipped }) {
  const dismiss = actionButton("Dismiss", () => notices.delete(root) && redraw());
  return h("li", { "data-state": "asking" }, h("h2", { class: "long" }, title), warning && h("p", {}, warning),
    skipped.length > 0 && h("ul", { class: "remarks" }, skipped.slice(0, SKIPPED_SHOWN).map((words) => h("li", {}, words)),
      skipped.length > SKIPPED_SHOWN && h("li", {}, `and ${count(skipped.length - SKIPPED_SHOWN, "more entry", "more entries")}`)), h("p", {}, dismiss));
}

async function share(files, to) {
  for (const file of files) {
    const job = { number: (uploads.at(-1)?.number ?? 0) + 1, name: file.name, done: 0, total: file.size };
    uploads.push(job);
    redraw();
    try {
      const before = state.files ?? [];
      const shared = await api.upload(file, (done, total) => {
        Object.assign(job, { done, total });
        redraw();
      }, to);
      const twin = before.find((f) => f.root === shared.root && f.name !== file.name);
      const merged = twin ? ` ${twin.name} has the same content, so the list has one row for both.` : "";
      toast(`Shared ${file.name}${to.length ? ` with ${to.join(", ")}` : ""}.${merged}`);
      addNotice(shared, file.name);
    } catch (error) {
      toast(`${file.name}: ${sentence(error.message)}`, true);
    }
    uploads = uploads.filter((u) => u !== job);
    redraw();
    await loadFiles().catch(() => {});
  }
}

function drop(event, to) {
  const files = [...event.dataTransfer.files], entries = [...event.dataTransfer.items].filter((i) => i.kind === "file").map((i) => i.webkitGetAsEntry());
  for (const folder of entries.filter((entry) => entry?.isDirectory))
    toast(`${folder.name} is a folder, which the dashboard cannot upload. Click Share from the node's disk instead.`, true);
  share(files.filter((_, i) => !entries[i]?.isDirectory), to);
}

function peersField(names = []) {
  const input = h("input", { type: "text", spellcheck: "false", autocomplete: "off", placeholder: "everyone who has the link", value: names.join(", ") });
  return { input, element: field("Share only with these peers (names or ids)", input), values: () => input.value.split(/[\s,]+/).filter(Boolean) };
}

function dropZone(peers) {
  const to = peers.values;
  const input = h("input", { type: "file", multiple: true, class: "unseen", id: "pick", onchange: () => {
    share([...input.files], to());
    input.value = "";
  } });
  const zone = h("label", { class: "drop", for: "pick" }, h("b", {}, "Drop files here to share them"), h("span", {}, "or click to choose files. Anyone who has a file's link can download the file, unless you name peers below."));
  const over = (on) => (event) => {
    event.preventDefault();
    zone.classList.toggle("over", on);
  };
  const box = h("div", { ondragover: over(true), ondragleave: over(false), ondrop: (event) => {
    over(false)(event);
    drop(event, to());
  } }, input, zone, peers.element);
  return box;
}

async function sharePaths(paths, to, { symlinks, all }, since, exclude) {
  if (!await confirmPatterns(paths, exclude)) return false;
  for (const path of paths) {
    const skipped = [];
    const shared = await api.askWithProgress("/v1/files", (p) => p.stage === "skip" && skipped.push(p.name), null, { path, symlinks, all, ...(since && { since }), ...(exclude.length > 0 && { exclude }), ...(to.length > 0 && { to }) });
    addNotice(shared, baseName(path), skipped);
    toast(`Shared ${baseName(path)}. Copy its link from the list.`);
    await loadFiles();
    const omitsFiles = shared.kind === "folder" && (exclude.length > 0 || shared.omitted > 0);
    if (omitsFiles) await endEarlierLinks(shared);
  }
  return true;
}

function shareButton(typed) {
  return h("button", { type: "button", onclick: act(null, () => {
    const peers = peersField(typed.values());
    const links = h("select", {}, h("option", { value: "safe" }, "Keep those that stay inside"), h("option", { value: "keep" }, "Keep all of them"),
      h("option", { value: "skip" }, "Skip them"));
    const credentials = h("select", {}, h("option", { value: "" }, "Omit them, unless peers are named"), h("option", { value: "all" }, "Share them too"));
    const versions = (state.files ?? []).filter((file) => isWhole(file) && !file.restricted);
    const since = h("select", {}, h("option", { value: "" }, "No patch"), ...versions.map((file) => h("option", { value: file.root }, `${file.name} (${short(file.root)})`)));
    const exclude = h("textarea", { rows: 2, spellcheck: "false", placeholder: ".git" });
    const patterns = () => exclude.value.split("\n").filter((line) => line.trim() !== "");
    const fields = [peers.element, field("Symbolic links in a folder", links), field("Credentials in a folder, such as .env, .git and ssh keys", credentials),
      field("Exclude (one pattern on each line, as in .gitignore)", exclude),
      field("Also share a patch from this older version", since)];
    return pick({ title: "Share by link", verb: "Share", selects: true, fields, onChoose: (paths) => sharePaths(paths, peers.values(), { symlinks: links.value, all: credentials.value === "all" }, since.value, patterns()),
      note: "The files stay in place. A large folder takes a while." });
  }) }, "Share from the node's disk");
}

/* ---- Fetching ---- */

// Lets the user choose where to put the content of `link`. Content that the node already has is not downloaded again.
function saveAs(link, name) {
  return pick({ title: "Save on the node's disk", verb: "Save in", name: name.replace(/^\./, "_"), note: "Existing files are never overwritten.", onChoose: async ([path]) => {
    const transfer = await api.ask("POST", "/v1/transfers", { link, path });
    if (!state.transfers.has(transfer.id)) state.transfers.set(transfer.id, transfer);
    redraw();
  } });
}

function fetchForm() {
  const link = h("input", { type: "text", required: true, spellcheck: "false", autocomplete: "off", placeholder: "ghost:…" });
  const button = h("button", { class: "main" }, "Fetch"), browse = h("button", { type: "button", title: "List a folder's entries without downloading them" }, "Browse");
  browse.addEventListener("click", act(browse, async () => {
    if (!link.reportValidity()) return;
    const text = link.value.trim(), { root, name } = await list(text);
    await browser.open({ root, name, link: text });
  }));
  return h("form", { class: "line", onsubmit: act(button, async () => {
    const transfer = await api.ask("POST", "/v1/transfers", { link: link.value.trim() });
    state.transfers.set(transfer.id, transfer);
    redraw();
    link.value = "";
  }) }, field("Fetch by link", link), button, browse);
}

function wordsOf(t) {
  if (t.peer) return `uploading to ${nameOf(t.peer)}, ${bytes(t.done)} sent`;
  if (t.up) return `${bytes(t.done)} of ${bytes(t.total)}`;
  if (t.state === "failed") return sentence(t.error?.detail ?? "the download failed");
  if (t.state === "done") {
    const result = t.detail ? sentence(t.detail) : t.path ? `saved as ${t.path}` : "downloaded";
    return `${result} (${bytes(t.reused)} reused, ${bytes(t.transferred)} transferred)`;
  }
  if (t.detail) return sentence(t.detail);
  if (t.state === "searching") return "searching for providers";
  if (t.state !== "fetching") return t.state;
  const left = t.rate > 0 && t.size > 0 ? `, ${Math.ceil((t.size - t.have) / t.rate)} s left` : "";
  return `${bytes(t.have)} of ${t.size ? bytes(t.size) : "?"} from ${count(t.providers, "peer")}, ${bytes(t.rate)}/s${left}`;
}

function transferRow(t) {
  const cancel = h("button", { type: "button", class: "quiet" }, "Cancel");
  cancel.addEventListener("click", act(cancel, () => api.ask("DELETE", `/v1/transfers/${t.id}`)));
  return h("li", {}, h("b", {}, t.name ?? short(t.root)), h("progress", { max: 1, "aria-label": `Progress of ${t.name ?? "a file"}` }), h("span"), t.up ? null : cancel);
}

function showTransfer(li, t) {
  const total = t.up ? t.total : t.size, done = t.up ? t.done : t.have, [name, bar, words, cancel] = li.children;
  text(name, t.name ?? short(t.root));
  if (total > 0) bar.value = done / total;
  else bar.removeAttribute("value");
  bar.hidden = Boolean(t.peer) || (!t.up && ENDED.includes(t.state)); // This node does not know how much a peer still needs.
  text(words, wordsOf(t));
  if (cancel) cancel.hidden = ENDED.includes(t.state);
  attribute(li, "data-state", t.state ?? "sending");
}

// Returns one row for each peer and link, because a peer can fetch a link on several streams.
function uploadsToPeers() {
  const rows = new Map();
  for (const { peer, root, name, sent } of state.live === false ? [] : state.uploads) {
    const id = `${root} ${peer}`, download = [...state.transfers.values()].find((t) => t.root === root);
    rows.set(id, { id, up: true, peer, root, name: name ?? download?.name, done: sent + (rows.get(id)?.done ?? 0) });
  }
  return [...rows.values()].sort((a, b) => a.id.localeCompare(b.id));
}

// Creates the section that lists the running uploads and downloads, and at most `endedMax` finished downloads.
export function transferList(endedMax) {
  const rows = h("ul", { class: "transfers" }), element = h("section", { "aria-label": "Transfers", hidden: true }, h("h2", {}, "Transfers"), rows);
  function update() {
    let ended = 0;
    const transfers = [...state.transfers.values()].reverse().filter((t) => !ENDED.includes(t.state) || ++ended <= endedMax);
    const all = [...uploads.map((u) => ({ ...u, up: true, id: `up-${u.number}` })), ...transfers, ...uploadsToPeers()];
    element.hidden = all.length === 0;
    keyed(rows, all, (t) => t.id, transferRow, showTransfer);
  }
  return { element, update };
}

/* ---- The table ---- */

const isWhole = (file) => ["shared", "complete"].includes(file.state);

// Adds the field `distinction` to each file. That text tells the file from others with the same name, and is otherwise empty.
function withDistinctions(files) {
  const uses = new Map();
  for (const { name } of files) uses.set(name, (uses.get(name) ?? 0) + 1);
  return files.map((file) => ({ ...file, distinction: uses.get(file.name) > 1 ? `${short(file.root)}, ${file.path ?? "in the data folder"}` : "" }));
}

// Stops sharing a file. A file without a path is stored in the node's data folder, so removing its entry deletes the file.
async function remove(file) {
  const name = file.distinction ? `${file.name} (${file.distinction})` : file.name;
  if (!file.path && !confirm(`Delete ${name}? This node's copy will be deleted from disk.`)) return;
  if (file.path && isWhole(file) && !confirm(`Stop sharing ${name}? This node will no longer serve its link.`)) return;
  await api.ask("DELETE", `/v1/files/${file.root}`);
  toast(file.state === "failed" ? `Deleted the incomplete download of ${file.name}.` : !file.path ? `Deleted ${file.name}.` : `${file.name} is no longer shared.${isWhole(file) ? ` The file remains at ${file.path}.` : ""}`);
  await loadFiles();
}

async function pin(file) {
  await api.ask("POST", `/v1/files/${file.root}/pin`, { pinned: !file.pinned });
  toast(file.pinned ? `Unpinned ${file.name}. It can be deleted to free space.` : `Pinned ${file.name}. It will not be deleted to free space.`);
  await loadFiles();
}

async function togglePublic(file) {
  if (!file.public && !confirm(`Make ${file.name} public? Any node of the network can then fetch it without the link.`)) return;
  await api.ask("POST", `/v1/files/${file.root}/public`, { public: !file.public });
  toast(file.public ? `The id of ${file.name} is no longer announced. Nodes that have seen it can still fetch the file.` : `${file.name} is public.`);
  await loadFiles();
}

async function showPeers(file) {
  const { to } = await api.ask("GET", `/v1/files/${file.root}/peers`);
  const exposed = file.exposed ? ` ${EXPOSED}` : "";
  toast((to.length ? `${file.name} is shared only with ${to.map((peer) => peer.name ?? short(peer.id)).join(", ")}.` : `${file.name} is not served to other peers.`) + exposed);
}

const stateOf = (file) => (file.restricted && file.state === "part" ? "part downloaded, restricted" : file.restricted && isWhole(file) ? (file.state === "shared" ? (file.exposed ? "restricted, but also shared openly" : "shared with named peers") : "downloaded, restricted") : STATES[file.state] ?? file.state);

function actions(file) {
  const link = file.link && [copyButton(file.link, "the link", "Copy link"), qrButton(file.link, "the link")];
  const look = (file.kind === "folder" || mediaOf(file.name)) && h("button", { type: "button", class: "quiet", onclick: act(null, async () => {
    if (file.kind !== "folder") return view(file.root, file.name);
    if (file.state === "fetching") await list(file.link);
    await browser.open(file);
  }) }, file.kind === "folder" ? "Open" : "View");
  if (file.state === "fetching") return h("span", { class: "actions" }, look, link); // The transfer list has the Cancel button.
  const get = h("button", { type: "button", class: "quiet" }, "Download");
  get.addEventListener("click", act(get, () => api.download(file.root, file.name)));
  const stop = h("button", { type: "button", class: "quiet" }, !file.path ? "Delete" : isWhole(file) ? "Stop sharing" : "Remove");
  stop.addEventListener("click", act(stop, () => remove(file)));
  const out = [file.kind === "file" && get, !file.path && h("button", { type: "button", class: "quiet", onclick: act(null, () => saveAs(file.link, file.name)) }, "Save")];
  const keep = h("button", { type: "button", class: "quiet", title: "When space runs low, the node deletes the least recently used downloads that are not pinned" }, file.pinned ? "Unpin" : "Pin");
  keep.addEventListener("click", act(keep, () => pin(file)));
  const publicity = h("button", { type: "button", class: "quiet" }, file.restricted ? "Show peers" : file.public ? "Make link-only" : "Make public");
  publicity.addEventListener("click", act(publicity, () => (file.restricted ? showPeers(file) : togglePublic(file))));
  return h("span", { class: "actions" }, isWhole(file) && [look, link, out, publicity, !file.path && file.state === "complete" && keep], stop);
}

/* ---- Freeing space and verifying files ---- */

const sum = (files) => bytes(files.reduce((total, file) => total + file.size, 0));

async function makeRoom() {
  const plan = await api.ask("POST", "/v1/storage/clean", { dry_run: true, keep: "0" });
  const alone = plan.only_here.length ? ` Keeping ${count(plan.only_here.length, "file")} that no other node has.` : "";
  if (plan.removed.length === 0) return toast(`Nothing to remove.${alone || " Only downloads in the node's data folder can be removed."}`);
  const names = plan.removed.slice(0, 10).map((file) => file.name).join(", ");
  if (!confirm(`Remove ${count(plan.removed.length, "downloaded file")} (${sum(plan.removed)}) from this node: ${names}? Other nodes have these files, so you can download them again with their links.${alone}`)) return;
  const done = await api.ask("POST", "/v1/storage/clean", { keep: "0" });
  toast(`Removed ${count(done.removed.length, "file")}, ${sum(done.removed)}.`);
  await loadFiles();
}

async function checkFiles() {
  const { files, damaged_files: bad, repairing, unrepaired } = await api.ask("POST", "/v1/storage/check", { repair: true });
  const mended = repairing ? " The repairs are listed under Transfers. Each replaced file is kept as NAME.before-repair." : " No repair could be started.";
  const left = unrepaired ? " Files that belong into an empty directory, which may be a mount point, or into the path of another version are not repaired." : "";
  await loadFiles();
  // The node does not count a file that the user has changed or deleted as damaged.
  const stale = state.files.filter((file) => ["changed", "missing"].includes(file.state)).length;
  const changes = stale > 0 ? ` ${count(stale, "item has", "items have")} changed or vanished on the disk, and cannot be shared.` : "";
  const verdict = bad ? `${count(bad, "file")} of ${Math.max(files, bad)} damaged on this disk.${mended}${left}` : stale > 0 ? "No file is damaged." : `All ${files} files are intact.`;
  toast(verdict + changes, bad + stale > 0);
}

function care() {
  const room = h("button", { type: "button" }, "Free up space"), check = h("button", { type: "button" }, "Check all files");
  room.addEventListener("click", act(room, makeRoom));
  check.addEventListener("click", act(check, checkFiles));
  return h("p", { class: "buttons" }, room, check);
}

export default {
  path: "/files",
  title: "Files",
  show(main) {
    const table = new Table("Files", [
      { name: "Name", kind: "most", sort: (f) => f.name.toLowerCase(), stamp: (f) => f.name + f.distinction,
        cell: (f) => h("span", {}, f.name + (f.kind === "folder" ? "/" : ""), h("span", { class: "label preview" }, f.distinction)) },
      { name: "Size", kind: "number", sort: (f) => f.size, cell: (f) => (f.size === 0 && f.state === "fetching" ? "" : bytes(f.size)) },
      { name: "State", sort: (f) => f.state, stamp: stateOf, cell: (f) => h("span", { "data-status": TROUBLE.includes(f.state) && "warn" }, stateOf(f)) },
      { name: "Sent to peers", kind: "number extra", sort: (f) => f.served, cell: (f) => bytes(f.served) },
      { name: "", stamp: (f) => [f.name, f.distinction, f.state, f.link, f.path, f.pinned, f.public, f.restricted, f.exposed].join(), cell: actions },
    ], (f) => f.root, "cards");
    const none = h("p", { class: "empty", hidden: true }, "Nothing is shared yet.");
    const transfers = transferList(ENDED_SHOWN), peers = peersField(), selection = new Selection();
    selection.bind("to", peers.input); // Otherwise a reload would make the next upload available to everyone.
    const noticeList = h("ul", { class: "exchanges", "aria-label": "Notices about new shares", "aria-live": "polite" });
    browser = new Browser(selection);
    loadFiles().then(() => browser.reopen(state.files)).catch((error) => toast(sentence(error.message), true));
    redraw = () => {
      transfers.update();
      const files = state.files ?? [];
      none.hidden = state.files === null || files.length > 0;
      attribute(table.element, "hidden", files.length === 0);
      table.show(withDistinctions(files));
      keyed(noticeList, [...notices.values()].filter(({ root }) => files.some((file) => file.root === root)), (notice) => notice, noticeCard);
      noticeList.hidden = noticeList.childElementCount === 0;
      browser.refresh();
    };
    main.append(h("div", { class: "title" }, h("h1", {}, "Files"), shareButton(peers)), noticeList, h("div", { class: "halves" }, dropZone(peers), fetchForm()), browser.element, transfers.element,
      h("section", { "aria-labelledby": "list" }, h("h2", { id: "list" }, "Shared and downloaded"), table.element, none, care()));
    const end = watch("files transfers uploads live", redraw);
    const stops = [repeat(loadFiles, 10000), poll(loadUploads, 2000)]; // No event reports the bytes sent to peers, so poll.
    return () => {
      end();
      stops.forEach((stop) => stop());
      redraw = () => {};
    };
  },
};
