// changes.js - the list of recent changes in a space. It starts with the newest existing keys and then follows live changes.

import { h, keyed, text } from "./dom.js";
import { count, versionTime } from "./format.js";
import { KEYS_MAX, visitKeys } from "./listing.js";
import { authorOf } from "./names.js";

const SHOWN = 100, BEFORE = 20;

const newestOf = (changes, most) => changes.sort((a, b) => b.version - a.version).slice(0, most);

export class Changes {
  constructor(space) {
    this.space = space;
    this.items = new Map(); // Keyed by version and key, because a change can arrive twice.
    this.writers = new Map([[space, "owner"]]);
    this.list = h("ol", { class: "messages changes", tabindex: "0" });
    this.note = h("p", { class: "note", hidden: true }, `This space has over ${count(KEYS_MAX, "key")}, so only the changes since you opened it are listed.`);
    this.element = h("section", {}, h("h3", {}, "Latest changes"), this.note, h("div", { role: "log", "aria-label": "Latest changes" }, this.list));
  }

  async load() {
    let newest = [];
    const isComplete = await visitKeys(this.space, (entries) => { newest = newestOf([...newest, ...entries], BEFORE); }, { writers: true });
    this.note.hidden = isComplete;
    if (isComplete) newest.forEach((entry) => this.add(entry));
  }

  setWriters(writers) {
    for (const { id, name } of writers) this.writers.set(id, name);
    this.show();
  }

  // A live change names only its ticket, so a listing of the keys provides the member.
  setAuthors(entries) {
    for (const { version, key, node, host } of entries) Object.assign(this.items.get(`${version} ${key}`) ?? {}, { node, host });
    this.show();
  }

  add(change) {
    const name = `${change.version} ${change.key}`;
    // Only a live change has a value, and only an entry of the listing has a member.
    this.items.set(name, { ...this.items.get(name), name, ...change });
    this.items = new Map(newestOf([...this.items.values()], SHOWN).map((c) => [c.name, c]));
    this.show();
  }

  show() {
    keyed(this.list, [...this.items.values()], (c) => `${c.name} ${"value" in c}`, (c) => h("li", {}, h("time", {}, versionTime(c.version)), h("code", { title: c.writer }),
      h("span", {}, c.deleted ? `deleted ${c.key}` : "value" in c ? `${c.key} = ${c.value ?? `${c.size} bytes`}` : `${c.key} set`)),
    (li, c) => text(li.children[1], authorOf(c, this.writers.get(c.writer) ?? c.writer_name)));
  }
}
