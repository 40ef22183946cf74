// chart.js - a small time-series chart that shows the value under the pointer.

import { h, svg, text, keyed } from "./dom.js";
import { clock } from "./format.js";

const WIDTH = 300, HEIGHT = 64, POINTS = 150, LEAST = 300; // LEAST is the minimum time span in seconds.

// Each series is {of: (sample, before) => number or null}. `show` formats the values, and returns a list if there are several series.
export class Chart {
  // If `small` is not 0, values above `small` are drawn on a logarithmic scale.
  constructor(title, series, show, small = 0) {
    Object.assign(this, { title, series, show, small });
    this.now = h("strong");
    this.when = h("span", { class: "when" });
    this.paths = series.map((s, i) => [svg("path", { class: `area s${i}` }), svg("path", { class: `line s${i}` })]);
    this.cursor = svg("line", { class: "cursor", y1: 0, y2: HEIGHT, visibility: "hidden" });
    this.drawing = svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img",
      onpointermove: (event) => this.point(event), onpointerleave: () => this.point(null) }, this.paths.flat(), this.cursor);
    this.element = h("figure", { class: "chart" },
      h("figcaption", {}, h("span", {}, title), this.now, this.when), this.drawing);
  }

  update(samples) {
    const last = samples.at(-1);
    if (!last) return;
    const begin = Math.min(last.at - LEAST, samples[0].at), length = last.at - begin;
    const step = Math.max(1, Math.ceil(samples.length / POINTS));
    this.rows = [];
    for (let i = samples.length - 1; i - step >= 0; i -= step) {
      const values = this.series.map((s) => s.of(samples[i], samples[i - step]));
      this.rows.unshift({ at: samples[i].at, x: (samples[i].at - begin) / length * WIDTH, values });
    }
    const height = (v) => (this.small ? Math.log1p(v / this.small) : v); // The logarithm keeps one burst from flattening the other values.
    const most = Math.max(...this.rows.flatMap((r) => r.values.map((v) => height(v ?? 0))), 1e-9) * 1.15;
    this.paths.forEach(([area, line], s) => {
      const points = this.rows.filter((r) => r.values[s] !== null)
        .map((r) => `${r.x.toFixed(1)} ${(HEIGHT - 1 - height(r.values[s]) / most * (HEIGHT - 4)).toFixed(1)}`);
      const d = points.length ? `M${points.join("L")}${points.length === 1 ? "h.1" : ""}` : "";
      line.setAttribute("d", d);
      const x = (p) => p.split(" ")[0];
      area.setAttribute("d", d && `${d}L${x(points.at(-1))} ${HEIGHT}L${x(points[0])} ${HEIGHT}Z`);
    });
    if (!this.pointed) this.tell(this.rows.findLast((r) => r.values.some((v) => v !== null)), "");
    this.drawing.setAttribute("aria-label", `${this.title}: ${[...this.now.children].map((s) => s.textContent).join(", ")}; last ${Math.round(length / 60)} minutes`);
  }

  tell(row, when) {
    const words = row ? [this.show(row.values)].flat() : ["–"];
    keyed(this.now, words.map((word, i) => ({ word, i })), (w) => w.i, (w) => h("span", { class: words.length > 1 && `s${w.i}` }), (span, w) => text(span, w.word));
    text(this.when, when);
  }

  point(event) {
    this.pointed = event !== null && this.rows?.length > 0;
    this.cursor.setAttribute("visibility", this.pointed ? "visible" : "hidden");
    if (!this.rows?.length) return;
    if (!this.pointed) return this.tell(this.rows.at(-1), "");
    const box = this.drawing.getBoundingClientRect(), x = (event.clientX - box.left) / box.width * WIDTH;
    const row = this.rows.reduce((a, b) => (Math.abs(a.x - x) < Math.abs(b.x - x) ? a : b));
    this.cursor.setAttribute("x1", row.x);
    this.cursor.setAttribute("x2", row.x);
    this.tell(row, clock(row.at * 1000));
  }
}
