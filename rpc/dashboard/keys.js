// keys.js - a table and an editor for the node's own keys or the keys of a replicated space.

import * as api from "./api.js";
import { batch } from "./batch.js";
import { restoreLineEndings } from "./diff.js";
import { h, text, attribute, act, field, sentence, toast, confirm } from "./dom.js";
import { bytes, count, date, until } from "./format.js";
import { findKey } from "./listing.js";
import { authorOf } from "./names.js";
import { Table } from "./table.js";

const VALUE_MAX = 1024 * 1024; // No space accepts a larger value.

export const encode = (words) => new TextEncoder().encode(words);
export const valueOf = (entry) => Uint8Array.from(atob(entry.value_base64), (c) => c.charCodeAt(0));

// Decodes `value` as UTF-8 text. Returns null for binary data.
export function textOf(value) {
  try {
    const words = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(value); // Despite its name, ignoreBOM keeps a byte order mark in the text.
    return /[\0-\x08\x0e-\x1f]/.test(words) ? null : words;
  } catch {
    return null;
  }
}

export function save(value, name) {
  const link = h("a", { href: URL.createObjectURL(new Blob([value])), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 1000);
}

class Editor {
  // The owner sets `onSaved`, which is called after every write, even after a version conflict.
  constructor(space) {
    const usual = space === "own" ? "Leave empty to use the node's time to live, which is two hours by default." : "Leave empty for a key that never expires.";
    this.path = `/v1/kv/${space}`;
    this.key = h("input", { type: "text", required: true, spellcheck: "false", autocomplete: "off" });
    this.value = h("textarea", { rows: 4, spellcheck: "false" });
    this.file = h("input", { type: "file", onchange: () => {
      this.value.disabled = this.file.files.length > 0;
      this.cancel.hidden = false; // Only Cancel can remove the chosen file.
    } });
    this.fileField = field("Or upload a file", this.file);
    this.expires = h("input", { type: "datetime-local", step: 1 });
    this.heading = h("h3", {}, "Set a key");
    this.button = h("button", { class: "main" }, "Save");
    this.cancel = h("button", { type: "button", hidden: true, onclick: () => this.clear() }, "Cancel");
    this.element = h("form", { class: "editor", onsubmit: act(this.button, () => this.save()) }, this.heading, field("Key", this.key), field("Value", this.value),
      this.fileField, field("Expires", this.expires, usual), h("p", { class: "buttons" }, this.button, this.cancel));
  }

  async content() {
    const [file] = this.file.files;
    if (file?.size > VALUE_MAX) throw new Error(`${file.name} is larger than 1 MiB, the limit of a value. Share it on the page Files instead`);
    if (file) return api.bytesOf(file);
    return encode(restoreLineEndings(this.old?.words ?? "", this.value.value));
  }

  isEdited() {
    return this.file.files.length > 0 || this.value.value !== (this.old?.words ?? "").replace(/\r\n?/g, "\n"); // A text area has only LF.
  }

  async save() {
    const ttl = this.expires.value ? Math.round((new Date(this.expires.value) - Date.now()) / 1000) : null;
    if (ttl !== null && ttl < 1) throw new Error("the expiry time is in the past. Choose a later time");
    const key = this.key.value, value = await this.content(), unseen = this.old ? undefined : await findKey(this.path, key);
    if (unseen && !confirm(`${key} already exists, with a value of ${bytes(unseen.size)}. Replace that value?`)) return;
    const written = await this.change("PUT", key, this.old?.version, value, ttl ? `?ttl=${ttl}` : "");
    toast(`Saved ${key}.${written.readable_by === "network" ? " Any node of the network can read it." : ""}`);
    this.clear();
  }

  // Writes or deletes a key. If `version` is set, the request fails unless the key still has that version.
  async change(method, key, version, value, query = "") {
    try {
      return await api.ask(method, `${this.path}/${api.part(key)}${query}`, value, version && { "If-Match": version });
    } catch (error) {
      throw error.code === "CONFLICT" ? new Error(`${error.message}. Open the key again to see its current value`) : error;
    } finally {
      this.onSaved().catch(() => {});
    }
  }

  clear() {
    this.old = null;
    this.key.value = this.value.value = this.file.value = this.expires.value = "";
    this.key.readOnly = this.value.disabled = false;
    this.cancel.hidden = true;
    text(this.heading, "Set a key");
  }

  readOnly() {
    text(this.heading, "Value");
    this.key.readOnly = this.value.readOnly = this.expires.readOnly = true;
    this.button.hidden = this.fileField.hidden = true;
  }

  async open(key) {
    const response = await api.get(`${this.path}/${api.part(key)}`), value = await api.bytesOf(response), words = textOf(value);
    if (words === null) {
      save(value, key);
      return toast("This value is not text, so it was downloaded as a file.");
    }
    if (this.isEdited() && !confirm(`Discard the unsaved value${this.key.value && ` of ${this.key.value}`}?`)) return;
    const expires = response.headers.get("X-Ghost-Expires") * 1000;
    this.fill({ key, value: words, expires: expires ? expires - new Date(expires).getTimezoneOffset() * 60000 : null,
      old: { words, version: response.headers.get("ETag") } });
    this.value.focus();
  }

  // Returns the argument for `fill` that restores the form, apart from a chosen file.
  draft() {
    return { key: this.key.value, value: this.value.value, expires: this.expires.valueAsNumber || null, old: this.old };
  }

  // `old` is the stored value and its version, or null for a new key.
  fill({ key, value, expires, old }) {
    this.clear();
    this.old = old;
    this.key.value = key;
    this.value.value = value;
    this.expires.valueAsNumber = expires ?? NaN;
    this.key.readOnly = Boolean(old);
    this.cancel.hidden = !old || this.value.readOnly;
    text(this.heading, this.value.readOnly ? "Value" : old ? `Change ${key}` : "Set a key");
  }
}

// The editor of each space keeps its unsaved value while the user looks at another space or page.
const editors = new Map();
const listEdited = () => [...editors].filter(([, editor]) => editor.isEdited());
addEventListener("beforeunload", (event) => api.isLoggedIn() && listEdited().length > 0 && event.preventDefault());

// The end of a session reloads the page without a question, so the tab keeps the drafts for the next login.
const DRAFTS = "ghostnet.drafts";
addEventListener("pagehide", () => {
  if (!api.isLoggedIn() && !api.hasLoggedOut()) sessionStorage.setItem(DRAFTS, JSON.stringify(listEdited().map(([space, editor]) => [space, editor.draft()])));
});
for (const [space, draft] of JSON.parse(sessionStorage.getItem(DRAFTS)) ?? []) editorOf(space, true).fill(draft);
sessionStorage.removeItem(DRAFTS);

function editorOf(space, writable) {
  if (!writable || !editors.get(space)?.isEdited()) editors.set(space, new Editor(space));
  if (!writable) editors.get(space).readOnly();
  return editors.get(space);
}

const writerOf = (entry) => authorOf(entry, entry.writer_name);
const VERSION_COLUMN = { name: "Version", kind: "number extra", sort: (e) => e.version, cell: (e) => e.version };
// The version in a space is a time, so both share a column.
const WRITER_COLUMNS = [
  { name: "Writer", kind: "extra wrap author", sort: writerOf, cell: writerOf },
  { ...VERSION_COLUMN, name: "Written", stamp: (e) => e.version,
    cell: (e) => h("span", {}, date(e.written_ms / 1000), h("code", { class: "label preview", title: "Version" }, String(e.version))) },
];

// Creates the key browser for `space`, which is "own" or a space id, and returns {element, end}.
// `empty` is the text for a space without keys. `selection` keeps the prefix. The optional `changes` list receives every change.
export function keys(space, empty, selection, writable = true, changes = null) {
  let most = 100, asked = 0, timer = null, previews = new Map();
  const undoCopies = space === "own" ? "" : " If another machine wrote a value, the members keep an undo copy for 30 days.";
  const previewOf = (entry) => previews.get(`${entry.version} ${entry.key}`);
  const table = new Table("Keys", [
    { name: "Key", kind: "most", sort: (e) => e.key, stamp: previewOf, cell: (e) => h("span", {}, e.key, h("code", { class: "label preview" }, previewOf(e))) },
    { name: "Size", kind: "number", sort: (e) => e.size, cell: (e) => bytes(e.size) },
    ...(space === "own" ? [VERSION_COLUMN] : WRITER_COLUMNS),
    { name: "Expires", kind: "number extra", sort: (e) => e.expires, cell: (e) => (e.expires ? until(e.expires) : "never") },
    { name: "", stamp: (e) => e.version, cell: (entry) => {
      const word = writable ? "Edit" : "Show";
      const open = h("button", { type: "button", class: "quiet", "aria-label": `${word} ${entry.key}` }, word);
      open.addEventListener("click", act(open, () => editor.open(entry.key)));
      const remove = h("button", { type: "button", class: "quiet", "aria-label": `Delete ${entry.key}` }, "Delete");
      remove.addEventListener("click", act(remove, async () => {
        if (!confirm(`Delete ${entry.key}? The value will be deleted on all nodes.${undoCopies}`)) return;
        await editor.change("DELETE", entry.key, `"${entry.version}"`);
        if (editor.key.value === entry.key && !editor.isEdited()) editor.clear();
        toast(`Deleted ${entry.key}.`);
      }));
      return h("span", { class: "actions" }, open, writable && remove);
    } },
  ], (e) => e.key, "cards sortable");
  const none = h("p", { class: "empty", hidden: true });
  const reload = () => load().catch((error) => toast(sentence(error.message), true));
  const begin = selection.bind("prefix", h("input", { type: "search", spellcheck: "false", autocomplete: "off", oninput: reload })), filter = field("Key prefix", begin);
  const all = h("button", { type: "button", class: "quiet", onclick: () => {
    most = 1000;
    reload();
  } }, "Show more");
  const note = h("span"), more = h("p", { class: "note", hidden: true }, note, all);
  const clear = h("button", { type: "button", class: "quiet", hidden: true }, "Delete all keys with this prefix");
  clear.addEventListener("click", act(clear, async () => {
    const prefix = begin.value;
    if (!confirm(`Delete all keys that start with “${prefix}”? They will be deleted on all nodes.${undoCopies}`)) return;
    const { deleted } = await api.ask("DELETE", `/v1/kv/${space}?prefix=${encodeURIComponent(prefix)}`);
    toast(`Deleted ${count(deleted, "key")}.`);
  }));
  const incomplete = h("p", { class: "note", hidden: true }, "This replica has never synced or was damaged, so keys may be missing.");
  async function load() {
    const turn = ++asked, query = `?limit=${most}&prefix=${encodeURIComponent(begin.value)}`, answer = await api.get(`/v1/kv/${space}${query}&hosts=1`);
    if (turn !== asked) return; // A newer request has replaced this one.
    const shown = answer.entries.length;
    table.fixOrder(answer.more);
    table.show(answer.entries);
    changes?.setAuthors(answer.entries);
    text(none, begin.value ? `No key starts with “${begin.value}”.` : empty);
    attribute(none, "hidden", shown > 0 || Boolean(answer.incomplete || answer.removed));
    attribute(table.element, "hidden", shown === 0);
    attribute(filter, "hidden", !begin.value && shown < 10);
    attribute(more, "hidden", !answer.more);
    attribute(clear, "hidden", !writable || !begin.value || shown === 0);
    attribute(incomplete, "hidden", !answer.incomplete);
    text(note, `Showing the first ${count(shown, "key")}, in the order of their names. `);
    attribute(all, "hidden", most === 1000);
    if (space === "own") return; // Own keys have no listing with values.
    const { entries } = await api.get(`/v1/spaces/${space}/entries${query}`);
    if (turn !== asked) return;
    previews = new Map(entries.map((e) => [`${e.version} ${e.key}`, textOf(valueOf(e))?.slice(0, 200) ?? "binary data"]));
    table.show(answer.entries);
  }
  const editor = editorOf(space, writable);
  editor.onSaved = load;
  reload();
  // Reload the table when a key changes. A burst of changes causes only one reload.
  const feed = api.listen(() => `/v1/kv/${space}/watch`, ({ type, data }) => {
    if (type === "kv.changed") changes?.add(data);
    timer ??= setTimeout(() => {
      timer = null;
      load().catch(() => {});
    }, 200);
  }, (open) => {
    if (!open) return;
    load().catch(() => {}); // The feed does not report changes from before it opened.
    changes?.load().catch(() => {});
  });
  const end = () => {
    feed.end();
    clearTimeout(timer);
  };
  return { end, element: h("div", { class: "columns" }, editor.element, h("div", {}, incomplete, filter, table.element, none, more, clear, writable && space !== "own" && batch(space))) };
}
