// picker.js - the dialog in which the user chooses a directory or files on the node's machine, under the allowed roots.

import * as api from "./api.js";
import { h, text, copyButton, field, sentence, showDialog } from "./dom.js";
import { bytes, count } from "./format.js";

const ALLOW = "ghostnet dashboard --allow DIRECTORY";

export const baseName = (path) => path.split("/").findLast(Boolean) ?? "/";
const join = (directory, name) => `${directory.replace(/\/+$/, "")}/${name}`;
const quiet = (label, onclick) => h("button", { type: "button", class: "quiet", onclick }, label);

function allowAdvice(words) {
  return [h("p", {}, words, " run this command on the node's machine:"), h("div", { class: "copyable command" }, h("code", { class: "long" }, ALLOW), copyButton(ALLOW, "the command"))];
}

class Picker {
  constructor(options) {
    Object.assign(this, { options, roots: [], root: null, names: [], entries: [], selected: new Set() });
    this.trail = h("p", { class: "trail" });
    this.list = h("ul", { class: "picks", "aria-label": "Entries" });
    this.note = h("div", { class: "note" });
    this.problem = h("p", { class: "problem", role: "alert" });
    this.name = options.name !== undefined && h("input", { type: "text", required: !options.optional, pattern: "[^\\/]+", autocomplete: "off", value: options.name });
    this.submit = h("button", { class: "main" });
    this.create = h("button", { type: "button", hidden: options.selects, onclick: () => this.run(() => this.createDirectory()) }, "New directory");
    this.choice = h("div", { class: "choice" }, this.name && field("Save under this name", this.name, options.optional && "Leave the name empty to use the open directory itself."), options.fields, options.note && h("p", { class: "note" }, options.note));
    this.buttons = h("p", { class: "buttons" }, this.submit, this.create);
    this.form = h("form", { onsubmit: (event) => {
      event.preventDefault();
      this.run(() => this.choose());
    } }, this.trail, this.list, this.note, this.choice, this.problem, this.buttons);
  }

  get path() {
    return this.names.reduce(join, this.root);
  }

  // Runs one action at a time, and shows its error inside the dialog, which covers the page's toasts.
  async run(action) {
    if (this.submit.hasAttribute("aria-busy")) return;
    this.submit.setAttribute("aria-busy", "true");
    text(this.problem, "");
    await action().catch((error) => text(this.problem, sentence(error.message)));
    this.submit.removeAttribute("aria-busy");
  }

  async start() {
    this.roots = (await api.get("/v1/roots")).roots;
    this.showRoots();
    if (this.roots.length === 1 && !this.roots[0].problem) await this.run(() => this.enter(this.roots[0].path, []));
  }

  showRoots() {
    this.root = null;
    this.trail.replaceChildren(h("b", {}, this.roots.length ? "Allowed directories" : "No directory is allowed yet"));
    this.list.replaceChildren(...this.roots.map(({ path, problem }) => (problem ? h("li", {}, h("span", {}, `${path}: ${sentence(problem)}`))
      : h("li", {}, quiet(path, () => this.run(() => this.enter(path, [])))))));
    this.note.replaceChildren(...allowAdvice("The dashboard may use only the directories that the node's owner has allowed. To allow one,"),
      quiet("Check again", () => this.start().catch((error) => text(this.problem, sentence(error.message)))));
    this.choice.hidden = this.buttons.hidden = true;
  }

  async enter(root, names) {
    const { entries, more } = await api.get(`/v1/directories?path=${encodeURIComponent(names.reduce(join, root))}`);
    const crumb = (label, i) => (i === names.length ? h("b", {}, label) : quiet(label, () => this.run(() => this.enter(root, names.slice(0, i)))));
    Object.assign(this, { root, names, entries });
    this.selected.clear();
    if (!more) entries.sort((a, b) => a.kind.localeCompare(b.kind) || a.name.localeCompare(b.name, "en", { numeric: true })); // A partial list keeps the order in which the node has cut it.
    this.trail.replaceChildren(quiet("All", () => this.showRoots()), ...[baseName(root), ...names].flatMap((label, i) => [" › ", crumb(label, i)]));
    this.list.replaceChildren(...entries.map((entry) => this.row(entry)));
    this.note.replaceChildren(entries.length === 0 ? "This directory has no visible entries." : more ? `Only the first ${entries.length.toLocaleString("en")} entries are shown.` : "");
    this.choice.hidden = this.buttons.hidden = false;
    this.label();
  }

  row({ name, kind, size }) {
    const box = this.options.selects && h("input", { type: "checkbox", "aria-label": `Select ${name}`, onchange: () => {
      this.selected[box.checked ? "add" : "delete"](name);
      this.label();
    } });
    return h("li", {}, box, kind === "file" ? [h("span", {}, name), h("small", {}, bytes(size))]
      : quiet(`${name}/`, () => this.run(() => this.enter(this.root, [...this.names, name]))));
  }

  // The button names its object, because a click without a selection applies to the entire directory.
  label() {
    const object = this.selected.size > 1 ? count(this.selected.size, "item") : [...this.selected][0] ?? `${baseName(this.path)}/`;
    text(this.submit, `${this.options.verb} ${object}`);
  }

  async createDirectory() {
    const name = prompt("Name of the new directory")?.trim();
    if (!name) return;
    if (name.includes("/")) throw new Error("a name cannot contain a slash");
    await api.ask("POST", "/v1/directories", { path: join(this.path, name) });
    await this.enter(this.root, [...this.names, name]);
  }

  async choose() {
    if (this.root === null) return;
    const names = this.name ? [this.name.value].filter(Boolean) : [...this.selected];
    const paths = names.length ? names.map((name) => join(this.path, name)) : [this.path];
    if (await this.options.onChoose(paths, this.entries) !== false) this.dialog.close();
  }
}

// Shows the dialog. The options are {title, verb, onChoose, selects, name, optional, fields, note}. With `selects`, the user can select
// entries. With `name`, the user enters the name of a new entry, which may be `optional`. Otherwise the choice is the directory that is shown.
// onChoose(paths, entries) carries out the choice. If it throws an error or returns false, the dialog stays open.
export async function pick(options) {
  const picker = new Picker(options);
  await picker.start();
  picker.dialog = showDialog(options.title, "picker", picker.form);
}
