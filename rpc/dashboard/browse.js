// browse.js - the part of the Files page that browses a folder, fetches selected entries, and shows pictures and videos.
//
// Content from a peer is only ever the source of an <img>, <video> or <audio> element. It is never opened as a page.

import * as api from "./api.js";
import { h, text, act, toast } from "./dom.js";
import { bytes, count } from "./format.js";
import { Table } from "./table.js";
import { state } from "./state.js";

const MEDIA = { img: /\.(avif|bmp|gif|jpe?g|png|webp)$/i, video: /\.(m4v|mkv|mov|mp4|ogv|webm)$/i, audio: /\.(flac|m4a|mp3|oga|ogg|opus|wav)$/i };
const ENTRIES_MAX = 200000; // A larger folder is shown only in part.
const ID_SHOWN = 8; // A complete content id is a link, which must not stay in the browser's history.
const ROWS_MAX = 1000, SELECTED_MAX = 256;

export const mediaOf = (name) => Object.keys(MEDIA).find((tag) => MEDIA[tag].test(name));
const quiet = (label, action, name) => h("button", { type: "button", class: "quiet", "aria-label": name, onclick: act(null, action) }, label);
const patternOf = (path) => `/${path.replace(/[\\*?[\] ]/g, "\\$&")}`;

/* ---- The viewer ---- */

// Shows the file `root`, or the entry `path` of the folder `root`, in a dialog. The file may still be downloading.
export async function view(root, name, path) {
  const tag = mediaOf(name), problem = h("p", { class: "problem", role: "alert" });
  const media = h(tag, tag === "img" ? { alt: name } : { controls: true, autoplay: true });
  let loadedAt = Date.now();
  media.addEventListener("error", async () => {
    if (!dialog.open) return;
    // A pass expires, and the node ends a response that has waited too long. Playback then continues with a new request.
    if (tag === "img" || Date.now() - loadedAt < 10000)
      return text(problem, `Cannot show this file: ${await api.checkContent(media.src).then(() => "the browser cannot decode it", (error) => error.message)}.`);
    const position = media.currentTime;
    loadedAt = Date.now();
    media.src = await api.contentUrl(root, path).catch(() => "");
    media.currentTime = position;
  });
  const dialog = h("dialog", { class: "viewer", "aria-label": name, onclose: () => {
    media.removeAttribute("src");
    media.load?.(); // This call ends the element's request.
    dialog.remove();
  } }, h("header", {}, h("h2", {}, name), h("button", { type: "button", onclick: () => dialog.close() }, "Close")), media, problem);
  media.src = await api.contentUrl(root, path);
  document.querySelector("main").append(dialog);
  dialog.showModal();
}

/* ---- The folder ---- */

// Makes the node fetch the list of a folder's entries, and returns the finished transfer.
export async function list(link) {
  const response = await api.ask("POST", "/v1/transfers", { link, list: true }, { Accept: "application/x-ndjson" });
  const last = JSON.parse((await response.text()).trim().split("\n").at(-1));
  if (!last.result) throw new Error(last.error?.detail ?? "the node stopped before the list arrived");
  return last.result;
}

export async function loadEntries(root, most = ENTRIES_MAX) {
  let entries = [], page = { next: 0 };
  while (page.next !== null && entries.length < most) {
    page = await api.get(`/v1/files/${root}/entries?offset=${page.next}`);
    entries = entries.concat(page.entries);
  }
  return { entries, total: page.count, size: page.size };
}

// Returns the files and subfolders that are directly inside `prefix`. The path of a subfolder ends in a slash.
function childrenOf(entries, prefix) {
  const children = new Map();
  for (const entry of entries) {
    const whole = entry.kind === "folder" ? `${entry.path}/` : entry.path;
    if (!whole.startsWith(prefix) || whole === prefix) continue;
    const slash = whole.indexOf("/", prefix.length), path = slash < 0 ? whole : whole.slice(0, slash + 1);
    if (!children.has(path)) children.set(path, { path, name: path.slice(prefix.length), folder: slash >= 0, symlinks: 0, size: 0, files: 0, local: 0 });
    const child = children.get(path);
    child.size += entry.size;
    child.files += entry.id !== null;
    child.symlinks += entry.kind === "symlink";
    child.local += entry.local;
  }
  return [...children.values()];
}

function presence({ folder, files, local, symlinks }) {
  if (files === 0) return symlinks === 0 ? "empty" : folder ? count(symlinks, "symbolic link") : "symbolic link";
  if (local === files) return "on this node";
  return folder && local > 0 ? `${local} of ${count(files, "file")} on this node` : "not downloaded";
}

export class Browser {
  // `selection` keeps the open folder and directory.
  constructor(selection) {
    this.selection = selection;
    this.selected = new Set();
    this.table = new Table("Entries", [
      { name: "Name", kind: "most", sort: (c) => `${+!c.folder}${c.name.toLowerCase()}`, stamp: (c) => c.local === c.files, cell: (c) => this.nameCell(c) },
      { name: "Size", kind: "number", sort: (c) => c.size, cell: (c) => bytes(c.size) },
      { name: "State", cell: presence },
      { name: "", stamp: (c) => c.local, cell: (c) => this.actions(c) },
    ], (c) => c.path, "cards");
    this.table.most = ROWS_MAX;
    this.trail = h("h2", { class: "trail" });
    this.note = h("p", { class: "note" });
    this.button = h("button", { type: "button", class: "main", onclick: act(null, () => this.fetchSelected()) }, "Fetch selected");
    this.element = h("section", { class: "browser", "aria-label": "Folder", hidden: true }, this.trail, this.table.element,
      h("p", { class: "buttons" }, this.button, h("button", { type: "button", onclick: () => this.close() }, "Close folder")), this.note);
  }

  // Shows a folder whose list of entries the node has. `folder` is {root, name, link}.
  async open(folder, prefix = "") {
    const loaded = await loadEntries(folder.root);
    this.close();
    Object.assign(this, loaded, { folder });
    this.element.hidden = false;
    this.enter(prefix);
    this.element.scrollIntoView({ block: "nearest" });
    this.lastListed = state.files?.some((file) => file.root === folder.root) && folder;
  }

  // Opens the folder that the URL names, if it is among `files`.
  async reopen(files) {
    const id = this.selection.get("folder"), folder = id && files.find((file) => file.root.startsWith(id));
    if (folder) await this.open(folder, this.selection.get("path"));
  }

  close() {
    this.selection.set({ folder: "", path: "" });
    this.folder = null;
    this.element.hidden = true;
    this.selected.clear();
    this.table.show([]);
  }

  // Closes a folder that the node no longer has. Reloads the entries when a transfer of the folder has ended, because more of
  // them may be on this node now.
  async refresh() {
    const folder = this.folder, isListed = state.files?.some((file) => file.root === folder?.root);
    if (folder && folder === this.lastListed && !isListed) return this.close();
    if (isListed) this.lastListed = folder; // A folder that the user only browses may never be listed.
    const ended = [...state.transfers.values()].filter((t) => t.root === folder?.root && t.state === "done").map((t) => t.id).join();
    if (!folder || ended === this.ended) return;
    this.ended = ended;
    const loaded = await loadEntries(folder.root).catch(() => null);
    if (!loaded || folder !== this.folder) return;
    Object.assign(this, loaded);
    this.show();
  }

  enter(prefix) {
    this.prefix = prefix;
    this.selection.set({ folder: this.folder.root.slice(0, ID_SHOWN), path: prefix });
    const names = [this.folder.name, ...prefix.split("/").slice(0, -1)];
    this.trail.replaceChildren(...names.map((name, i) => i === names.length - 1 ? h("span", {}, `${name}/`)
      : quiet(`${name}/`, () => this.enter(names.slice(1, i + 1).map((n) => `${n}/`).join("")))));
    this.show();
  }

  show() {
    const children = childrenOf(this.entries, this.prefix), cut = children.length > ROWS_MAX || this.entries.length < this.total;
    this.table.show(children);
    this.button.disabled = this.selected.size === 0;
    text(this.note, `The folder has ${this.total} ${this.total === 1 ? "entry" : "entries"} (${bytes(this.size)}), and ${this.selected.size} ${this.selected.size === 1 ? "is" : "are"} selected.${
      cut ? " Not all entries are shown here. Use ghostnet ls to list them." : ""}`);
  }

  nameCell(child) {
    const box = h("input", { type: "checkbox", "aria-label": `Select ${child.name}`, checked: this.selected.has(child.path), disabled: child.local === child.files, onchange: () => {
      if (box.checked) this.selected.add(child.path);
      else this.selected.delete(child.path);
      this.show();
    } });
    return h("span", { class: "entry" }, box, child.folder ? quiet(child.name, () => this.enter(child.path)) : h("span", {}, child.name));
  }

  actions(child) {
    const { root } = this.folder;
    return h("span", { class: "actions" },
      !child.folder && child.files > 0 && mediaOf(child.name) && quiet("View", async () => {
        const wholeFolder = state.files?.some((f) => f.root === root && f.state === "fetching" && f.size === this.size);
        if (!child.local && !wholeFolder) await this.fetch([child.path]);
        await view(root, child.name, child.path);
      }, `View ${child.name}`),
      !child.folder && child.local > 0 && quiet("Download", () => api.download(root, child.name, child.path), `Download ${child.name}`));
  }

  async fetch(paths) {
    const transfer = await api.ask("POST", "/v1/transfers", { link: this.folder.link ?? `ghost:${this.folder.root}`, only: paths.map(patternOf) });
    if (!state.transfers.has(transfer.id)) state.transfers.set(transfer.id, transfer);
  }

  async fetchSelected() {
    if (this.selected.size > SELECTED_MAX) throw new Error(`at most ${SELECTED_MAX} entries can be selected. Select their folder instead`);
    await this.fetch([...this.selected]);
    toast("The selected files are being fetched. Each will be listed under its own name.");
    this.selected.clear();
    this.table.show([]);
    this.show();
  }
}
