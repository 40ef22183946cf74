// chart.js - a small time-series chart with axes, which shows the value under the pointer.

import { h, svg, text, keyed } from "./dom.js";
import { clock } from "./format.js";

const WIDTH = 300, HEIGHT = 80, POINTS = 150, LEAST = 300; // LEAST is the minimum time span in seconds.

// Returns the values that the vertical axis labels: zero, a round value near the middle, and a round value of at least `most`.
function ticksOf(most, small) {
  if (small) {
    const top = 2 ** Math.ceil(Math.log2(Math.max(most, 1024)));
    return [0, 2 ** Math.round(Math.log2(small * Math.expm1(Math.log1p(top / small) / 2))), top];
  }
  const power = 10 ** Math.floor(Math.log10(Math.max(most, 1))), top = [1, 2, 4, 6, 10].find((factor) => factor * power >= most) * power;
  return [0, top / 2, top];
}

// Each series is {of: (sample, before) => number or null}. `show` formats the values, and returns a list if there are several series.
export class Chart {
  // `showTick` formats a label of the vertical axis. If `small` is not 0, values above `small` are drawn on a logarithmic scale.
  constructor(title, series, show, showTick, small = 0) {
    Object.assign(this, { title, series, show, showTick, small });
    this.now = h("strong");
    this.when = h("span", { class: "when" });
    this.paths = series.map((s, i) => [svg("path", { class: `area s${i}` }), svg("path", { class: `line s${i}` })]);
    this.cursor = svg("line", { class: "cursor", y1: 0, y2: HEIGHT, visibility: "hidden" });
    this.grid = svg("path", { class: "grid" });
    this.yLabels = [0, 1, 2].map(() => h("span"));
    this.xLabels = [0, 1].map(() => h("span"));
    this.drawing = svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": title,
      onpointermove: (event) => this.point(event), onpointerleave: () => this.point(null) }, this.grid, this.paths.flat(), this.cursor);
    this.element = h("figure", { class: "chart" },
      h("figcaption", {}, h("span", {}, small ? `${title} (logarithmic scale)` : title), this.now, this.when),
      h("div", { class: "plot" }, h("div", { class: "y-axis" }, this.yLabels), this.drawing, h("div", { class: "x-axis" }, this.xLabels)));
    this.drawAxes([0], (value) => HEIGHT - value, LEAST);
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
    const ticks = ticksOf(Math.max(0, ...this.rows.flatMap((r) => r.values)), this.small);
    const y = (v) => HEIGHT - height(v) / height(ticks.at(-1)) * HEIGHT;
    this.drawAxes(ticks, y, length);
    this.paths.forEach(([area, line], s) => {
      const points = this.rows.filter((r) => r.values[s] !== null)
        .map((r) => `${r.x.toFixed(1)} ${y(r.values[s]).toFixed(1)}`);
      const d = points.length ? `M${points.join("L")}${points.length === 1 ? "h.1" : ""}` : "";
      line.setAttribute("d", d);
      const x = (p) => p.split(" ")[0];
      area.setAttribute("d", d && `${d}L${x(points.at(-1))} ${HEIGHT}L${x(points[0])} ${HEIGHT}Z`);
    });
    if (!this.pointed) this.tell(this.rows.findLast((r) => r.values.some((v) => v !== null)), "");
    this.drawing.setAttribute("aria-label", `${this.title}: ${[...this.now.children].map((s) => s.textContent).join(", ")}; last ${Math.round(length / 60)} minutes`);
  }

  // `y` converts a value to its vertical position, and `seconds` is the length of the horizontal axis.
  drawAxes(ticks, y, seconds) {
    this.grid.setAttribute("d", `M0 0V${HEIGHT}${ticks.map((tick) => `M0 ${y(tick)}H${WIDTH}`).join("")}`);
    ticks.forEach((tick, i) => {
      text(this.yLabels[i], tick ? this.showTick(tick) : "0");
      this.yLabels[i].style.top = `${y(tick)}px`;
    });
    text(this.xLabels[0], `${Math.round(seconds / 60)} min ago`);
    text(this.xLabels[1], "now");
  }

  tell(row, when) {
    const words = row ? [this.show(row.values)].flat() : ["–"];
    keyed(this.now, words.map((word, i) => ({ word, i })), (w) => w.i, (w) => h("span", { class: this.series.length > 1 && `s${w.i}` }), (span, w) => text(span, w.word));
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
