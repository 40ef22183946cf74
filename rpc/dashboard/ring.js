// ring.js - draws the key space as a ring, on which ids with a common prefix are close together.

import { h, svg, attribute, keyed } from "./dom.js";
import { place, short } from "./format.js";

const SIZE = 400, MIDDLE = SIZE / 2, RADIUS = 158;

export function point(id, radius = RADIUS) {
  const angle = place(id) * 2 * Math.PI - Math.PI / 2;
  return [MIDDLE + radius * Math.cos(angle), MIDDLE + radius * Math.sin(angle)].map((n) => Math.round(n * 10) / 10);
}

// Returns an SVG path that curves from one id to another through the inside of the ring.
export function bow(from, to) {
  const [x1, y1] = point(from), [x2, y2] = point(to);
  const bend = (a, b) => Math.round((a + b) / 2 * 0.45 + MIDDLE * 0.55);
  return `M${x1} ${y1}Q${bend(x1, x2)} ${bend(y1, y2)} ${x2} ${y2}`;
}

export const legend = (words) => h("p", { class: "legend" }, Object.entries(words).map(([kind, word]) => h("span", {}, h("i", { class: kind }), word)));

export class Ring {
  constructor(label) {
    this.lines = svg("g", { class: "bows" });
    this.dots = svg("g");
    this.own = svg("g", { class: "own" });
    this.target = svg("g", { class: "target" });
    this.middle = h("p", { class: "ring-text" });
    const ticks = Array.from({ length: 96 }, (_, i) => {
      const angle = i * Math.PI / 48, length = i % 24 ? 4 : 10;
      const at = (r) => [MIDDLE + r * Math.cos(angle), MIDDLE + r * Math.sin(angle)];
      const [[x1, y1], [x2, y2]] = [at(RADIUS + 14), at(RADIUS + 14 + length)];
      return svg("line", { x1, y1, x2, y2 });
    });
    this.drawing = svg("svg", { viewBox: `0 0 ${SIZE} ${SIZE}`, role: "img", "aria-label": label },
      svg("g", { class: "ticks" }, ticks), svg("circle", { class: "orbit", cx: MIDDLE, cy: MIDDLE, r: RADIUS }),
      this.lines, this.target, this.dots, this.own);
    this.element = h("div", { class: "ring" }, this.drawing, this.middle);
  }

  setOwn(id) {
    if (this.ownId === id) return;
    this.ownId = id;
    const [cx, cy] = point(id);
    this.own.replaceChildren(svg("circle", { cx, cy, r: 8 }, svg("title", {}, "This node")));
  }

  setTarget(id) {
    if (this.targetId === id) return;
    this.targetId = id;
    if (!id) return this.target.replaceChildren();
    const [x, y] = point(id), angle = Math.round(place(id) * 3600) / 10; // The arrow points at the target from outside the ring.
    this.target.replaceChildren(svg("path", { d: "M0 0 6 12H-6Z", transform: `translate(${point(id, RADIUS + 14)}) rotate(${angle + 180})` }),
      svg("circle", { cx: x, cy: y, r: 10 }),
      svg("title", {}, `The target, ${short(id)}`));
  }

  // Draws a dot for each {id, kind, title} in `items`.
  setDots(items, onPoint) {
    keyed(this.dots, items, (item) => item.id, (item) => {
      const [cx, cy] = point(item.id);
      return svg("circle", { cx, cy, r: 5, onpointerenter: () => onPoint?.(item.id), onpointerleave: () => onPoint?.(null) },
        svg("title"));
    }, (dot, item) => {
      attribute(dot, "class", `dot ${item.kind}`);
      dot.firstChild.textContent = item.title;
    });
  }

  // Draws a curve from this node to each {id, kind} in `items`.
  setBows(items) {
    keyed(this.lines, items, (item) => item.id,
      (item) => svg("path", { d: bow(this.ownId, item.id), pathLength: 1 }),
      (line, item) => attribute(line, "class", item.kind ?? "calm"));
  }
}
