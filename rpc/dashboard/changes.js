// changes.js - the list of recent changes in a space. It starts with the newest existing keys and then follows live changes.

import * as api from "./api.js";
import { h, keyed } from "./dom.js";
import { short } from "./format.js";

const SHOWN = 100, BEFORE = 20;

// A version is a timestamp in milliseconds, followed by an 11-bit counter.
const time = (version) => new Date(Math.floor(version / 2048)).toLocaleString("en-GB", { dateStyle: "short", timeStyle: "medium" });

export class Changes {
  constructor(space) {
    this.space = space;
    this.items = new Map(); // Keyed by version and key, because a change can arrive twice.
    this.writers = new Map([[space, "owner"]]);
    this.list = h("ol", { class: "messages changes", tabindex: "0" });
    this.element = h("section", {}, h("h3", {}, "Latest changes"), h("div", { role: "log", "aria-label": "Latest changes" }, this.list));
  }

  async load() {
    const [{ writers }, { entries }] = await Promise.all([api.get(`/v1/spaces/${this.space}/writers`), api.get(`/v1/kv/${this.space}?writers=1`)]);
    for (const { id, name } of writers) this.writers.set(id, name || short(id));
    entries.sort((a, b) => b.version - a.version);
    for (const entry of entries.slice(0, BEFORE)) this.add(entry);
  }

  add(change) {
    const name = `${change.version} ${change.key}`;
    // Unlike a live change, an entry of the listing has no value.
    if (!this.items.has(name) || "value" in change) this.items.set(name, { name, ...change });
    const newest = [...this.items.values()].sort((a, b) => b.version - a.version).slice(0, SHOWN);
    this.items = new Map(newest.map((c) => [c.name, c]));
    keyed(this.list, newest, (c) => `${c.name} ${"value" in c}`, (c) => h("li", {}, h("time", {}, time(c.version)),
      h("code", { title: c.writer }, this.writers.get(c.writer) ?? c.writer_name ?? short(c.writer)),
      h("span", {}, c.deleted ? `deleted ${c.key}` : "value" in c ? `${c.key} = ${c.value ?? `${c.size} bytes`}` : `${c.key} set`)));
  }
}
