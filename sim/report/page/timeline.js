// timeline.js - draws the machines of a run of whole nodes as lanes, above the program's counters and gauges.
// The build joins this file and report.js into one module, so the helpers and the data of report.js are in scope.

// The pictures are as wide as the card, up to `widthMax`, so that a phone shows the whole time range without shrinking the text.
const LANES = { widthMax: 1110, left: 84, letter: 6.6, labelledMax: 16, labelRows: 7, rowsMax: 300,
  get width() { return Math.max(Math.min(LANES.widthMax, innerWidth - (innerWidth > 560 ? 100 : 58)), 240); },
  get right() { return LANES.width - 14; } };
const VERBS = { start: "starts", crash: "crashes", shutdown: "shuts down", exit: "the program ends", suspend: "is suspended", resume: "resumes",
  clock: "the clock jumps", partition: "is on side", heal: "the partition ends", isolate: "is cut off", reconnect: "is connected again",
  pause: "pauses its node", stall: "has a stalled disk",
  warning: "warning:", failure: "\u2717", print: "" };
const STOPS = ["crash", "shutdown"];

const describe = (e) => `${VERBS[e.event]} ${e.text}`.trim();
const laneName = (machine) => (machine === null ? "the run" : machineName(Number(machine)));
const machineColour = (machine) => `k${machine % 8}`;

/* ---- Lanes. A view has the visible times `from` and `to`, and the scale `x`. ---- */

// Returns the periods that begin with the event `opener`, and end with one of `closers` or with the run.
function periodsOf(events, opener, closers) {
  const edges = events.filter((e) => e.event === opener || closers.includes(e.event));
  return edges.flatMap((e, i) => (e.event === opener ? [{ ...e, to_s: edges[i + 1]?.at_s ?? doc.virtual_s }] : []));
}

// Gives each mark the first row in which its label fits. Only the first failure is labelled, in a row of its own.
function placeLabels(view, marks) {
  const labels = [], failure = marks.find((e) => e.event === "failure"), rows = [...Array(LANES.labelRows).keys()];
  for (const e of marks.filter((one) => one.event !== "failure" || one === failure)) {
    const x = view.x(e.at_s), letter = LANES.letter * (e === failure ? 1.2 : 1), letters = [...describe(e)];
    const most = Math.min(70, Math.floor((Math.max(x, LANES.width - x) - 8) / letter) - 1);
    const label = letters.slice(0, most).join("") + (letters.length > most ? "\u2026" : ""), width = label.length * letter + 8;
    const flips = x + width > LANES.width, left = flips ? x - width : x, right = left + width;
    const row = e === failure ? -1 : rows.find((i) => labels.every((other) => other.row !== i || left >= other.right || right <= other.left));
    if (row !== undefined) labels.push({ event: e.event, label, x, flips, left, right, row });
  }
  return labels;
}

function drawLabel({ event, label, x, flips, row }, top, barY) {
  const y = row < 0 ? barY + 18 : top + 15 + 14 * row;
  return svg("g", { class: `on-${event}` }, svg("path", { class: "stem", d: `M${x},${barY}V${row < 0 ? y : y - 10}` }),
    text(flips ? "end" : "", x + (flips ? -4 : 4), y, label));
}

// Returns the drawing of a lane, and its height, which depends on the labels.
function lane(view, machine, events, top) {
  const periods = (...edges) => periodsOf(events, ...edges).filter((p) => p.to_s > view.from && p.at_s < view.to);
  const box = (style, p, boxTop, boxHeight) => titled(svg("rect", { class: style, x: view.x(p.at_s), y: boxTop, height: boxHeight,
    width: round(Math.max(view.x(p.to_s) - view.x(p.at_s), 1)) }), `${describe(p)}: ${p.at_s.toFixed(3)} s to ${p.to_s.toFixed(3)} s`);
  const sides = periods("partition", ["heal"]), cuts = periods("isolate", ["reconnect"]);
  const visible = [...[...sides, ...cuts].filter((p) => p.at_s < view.from), ...events.filter((e) => e.machine === machine && view.shows(e))];
  const marks = [...new Map(visible.map((e) => [`${e.event} ${Math.round(view.x(e.at_s))}`, e]).reverse()).values()].reverse(); // One for each pixel.
  const labels = placeLabels(view, marks.filter((e) => doc.nodes <= LANES.labelledMax || e === view.failure));
  const y = top + 11 + 14 * Math.max(0, ...labels.map(({ row }) => row + 1)), height = y - top + (labels.some(({ row }) => row < 0) ? 24 : 11);
  const shape = (e, x = view.x(e.at_s)) => (STOPS.includes(e.event) ? `M${x - 4},${y - 4}l8,8m0,-8l-8,8`
    : e.event === "failure" ? `M${x},${y - 4}l4,4l-4,4l-4,-4z` : e.event === "print" ? `M${x},${y}h.1` : `M${x},${y - 5}v10`);
  const drawing = svg("g", { class: "lane" },
    sides.map((p) => box(`side ${sideColour(p.text)}`, p, top, height)), cuts.map((p) => box("side s5", p, top, height)),
    svg("path", { class: "grid", d: `M0,${top + height}H${LANES.right}` }), text("name", 0, y + 4, machine === null ? laneName(null) : `machine ${machine}`),
    machine !== null && svg("path", { class: "line mark", d: `M${LANES.left},${y}H${LANES.right}` }),
    periods("start", STOPS).map((p) => box("bar a2", p, y - 3, 6)), periods("suspend", ["resume", ...STOPS]).map((p) => box("bar s7", p, y - 3, 6)),
    labels.map((label) => drawLabel(label, top, y)),
    marks.filter(view.shows).map((e) => titled(svg("path", { class: `sign on-${e.event}`, d: shape(e) }), `${e.at_s.toFixed(3)} s: ${describe(e)}`)));
  return { drawing, height };
}

const sideColour = (side) => ["s3", "s4", "s2", "s1", "s6", "s8", "s7", "s5"]["ABCDEFGH".indexOf(side[0])];

// Returns a picture with the time axis and a line at the first failure. Dragging across the picture zooms in.
function timePicture(view, name, height, ...parts) {
  const step = stepOf(view.to - view.from, Math.min((LANES.right - LANES.left) / 60, 10)), first = Math.ceil(view.from / step);
  const ticks = Array.from({ length: Math.floor(view.to / step) - first + 1 }, (_, i) => (first + i) * step), selection = svg("path", { class: "fault" });
  const drawing = svg("svg", { viewBox: `0 0 ${LANES.width} ${height + 22}`, role: "img", "aria-label": name },
    svg("path", { class: "grid", d: ticks.map((t) => `M${view.x(t)},0V${height + 4}`).join("") }),
    ticks.map((t) => text("middle", view.x(t), height + 17, `${fixed(t, 3)} s`)),
    view.failure && view.shows(view.failure) && svg("path", { class: "stem on-failure", d: `M${view.x(view.failure.at_s)},0V${height}` }), parts, selection);
  const timeAt = ({ clientX }, box = drawing.getBoundingClientRect()) =>
    view.from + (view.to - view.from) * within(((clientX - box.left) / box.width * LANES.width - LANES.left) / (LANES.right - LANES.left));
  drawing.onpointerdown = (down) => {
    const from = timeAt(down);
    drawing.setPointerCapture(down.pointerId);
    drawing.onpointermove = (move) => selection.setAttribute("d", `M${view.x(from)},0H${view.x(timeAt(move))}V${height}H${view.x(from)}Z`);
    drawing.onpointerup = (up) => Math.abs(up.clientX - down.clientX) > 4 && view.show(Math.min(from, timeAt(up)), Math.max(from, timeAt(up)));
    drawing.onlostpointercapture = () => {
      drawing.onpointermove = drawing.onpointerup = null;
      selection.removeAttribute("d");
    };
  };
  return drawing;
}

function lanesPicture(view, machines, events) {
  let top = 0;
  const drawings = machines.map((machine, i) => {
    const group = machine !== null && groupOf(machine), heading = group && (i === 0 || group !== groupOf(machine - 1)) && text("group", 0, (top += 22) - 5, group);
    const { drawing, height } = lane(view, machine, events[i], top);
    top += height;
    return [heading, drawing];
  });
  return timePicture(view, "One lane for each machine; a table of the events follows", top, drawings);
}

/* ---- Counters and gauges. A sample is [time, value, minimum, maximum], and a sample without a value ends a line. ---- */

function counterLine(machines) {
  const steps = Object.values(machines).flatMap((samples) => samples.map(([at, value], i) => [at, value - (samples[i - 1]?.[1] ?? 0)]));
  let sum = 0;
  return [[0, 0], ...steps.sort((a, b) => a[0] - b[0])].map(([at, step]) => [at, sum += step, sum, sum]);
}

function gaugeLine(samples, events) {
  const stops = events.filter((e) => STOPS.includes(e.event)).map((e) => [e.at_s]);
  return [...samples, ...stops].sort((a, b) => a[0] - b[0]);
}

// Each line is [colour, name, samples]. A few lines are shifted by their width, so that equal values do not hide each other.
function quantityChart(view, { title, lines }) {
  const steps = lines.map(([, , samples]) => samples.map((sample, i) => [samples[i + 1]?.[0] ?? doc.virtual_s, ...sample])
    .filter(([to, at, value]) => value !== undefined && to >= view.from && at <= view.to));
  const [least, most] = steps.flat().reduce(([a, b], [, , , min, max]) => [Math.min(a, min), Math.max(b, max)], [0, 0]);
  const step = stepOf(most - least || 1, 3, steps.flat().every(([, , value]) => Number.isInteger(value)) ? 1 : 0);
  const low = Math.floor(least / step), rows = Math.max(Math.ceil(most / step) - low, 1), y = (v) => round(84 - 76 * (v / step - low) / rows);
  const levels = Array.from({ length: rows + 1 }, (_, i) => (low + i) * step), say = (v) => v.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 3 });
  const path = (list) => list.map(([to, at, value, min, max], i) =>
    `${list[i - 1]?.[0] === at ? "L" : "M"}${view.x(at)},${y(min)}V${y(max)}V${y(value)}H${view.x(to)}`).join("");
  return [h("div", { class: "quantity" }, h("h4", {}, title), lines.length <= 8 && legend(lines)),
    timePicture(view, `${title}, from ${say(least)} to ${say(most)}`, 88,
      levels.map((v) => [svg("path", { class: "grid", d: `M${LANES.left},${y(v)}H${LANES.right}` }), text("end", LANES.left - 7, y(v) + 4, say(v))]),
      lines.map(([style, name], i) => titled(svg("path", { class: `steps ${style}`, d: path(steps[i]),
        transform: `translate(0 ${lines.length <= 8 ? 2 * i - lines.length + 1 : 0})` }), name)))];
}

/* ---- The section ---- */

// Lists the visible events. A long list ends soon after the first failure.
function eventTable(view, events) {
  const all = events.filter(view.shows), first = Math.max(all.indexOf(view.failure) + 10 - LANES.rowsMax, 0), some = all.slice(first, first + LANES.rowsMax);
  return [some.length < all.length && h("p", {}, `The table shows ${count(some.length)} of ${count(all.length)} events. Zoom in to see the others.`),
    scroll("Events", table(["time", "machine", "event"], some.map((e) =>
      [`${e.at_s.toFixed(3)} s`, prose(laneName(e.machine)), prose(h(e.event === "print" ? "code" : "span", { class: `on-${e.event}` }, describe(e)))])))];
}

function zoomButtons(view) {
  const button = (label, onclick) => Object.assign(h("button", { type: "button" }, label), { onclick });
  const move = (from, to) => () => view.show(...[from, to].map((part) => view.from + part * (view.to - view.from)));
  return h("div", { class: "zoom" }, view.failure && button("The minute before the failure", () => view.show(view.failure.at_s - 60, view.failure.at_s + 3)),
    button("The whole run", () => view.show(0, doc.virtual_s)), button("Zoom in", move(0.25, 0.75)), button("Zoom out", move(-0.5, 1.5)),
    button("Earlier", move(-0.5, 0.5)), button("Later", move(0.5, 1.5)));
}

// The URL holds the chosen times, so that a reload or a copied address shows the same events.
const rangeInUrl = () => /^#from=(\d{1,9}(?:\.\d+)?)&to=(\d{1,9}(?:\.\d+)?)$/.exec(location.hash)?.slice(1).map(Number);

function timeline() {
  const { states, output, omitted, counters, gauges } = report.timeline, events = [...states, ...output].sort((a, b) => a.at_s - b.at_s || a.order - b.order);
  const machines = [...Array(doc.nodes).keys(), ...(output.some((e) => e.machine === null) ? [null] : [])];
  const lanes = machines.map((machine) => events.filter((e) => e.machine === machine || e.event === "heal"));
  const pictures = scroll("Timeline"), list = h("div", { class: "events" });
  const quantities = [
    ...Object.entries(gauges).map(([name, samples]) => ({ title: `Gauge ${name}`,
      lines: Object.keys(samples).map((m) => [machineColour(m), laneName(m), gaugeLine(samples[m], lanes[m])]) })),
    ...Object.entries(counters).map(([name, samples]) => ({ title: `Counter ${name}`, lines: [["s1", "all machines", counterLine(samples)]] }))];
  const view = {
    failure: events.find((e) => e.event === "failure"),
    shows: (e) => e.at_s >= view.from && e.at_s <= view.to,
    x: (t) => round(LANES.left + (LANES.right - LANES.left) * within((t - view.from) / (view.to - view.from))),
    show(from, to) {
      view.draw(from, to);
      history.replaceState(null, "", `#from=${view.from.toFixed(3)}&to=${view.to.toFixed(3)}`);
    },
    draw(from, to) {
      const span = Math.max(to - from, 0.01);
      view.to = Math.min(Math.max(to, span), Math.max(doc.virtual_s, 1));
      view.from = Math.max(view.to - span, 0);
      pictures.replaceChildren(lanesPicture(view, machines, lanes), ...quantities.flatMap((q) => quantityChart(view, q)));
      list.replaceChildren(...eventTable(view, events).filter(Boolean));
    },
  };
  const showFromUrl = () => view.draw(...(rangeInUrl() ?? [0, view.failure ? view.failure.at_s * 1.1 + 3 : doc.virtual_s]));
  addEventListener("hashchange", showFromUrl);
  let drawnWidth = LANES.width;
  addEventListener("resize", () => { // A phone also resizes the page while it scrolls, but only in height.
    if (drawnWidth !== LANES.width) view.draw(view.from, view.to);
    drawnWidth = LANES.width;
  });
  showFromUrl();
  const has = (event) => events.some((e) => e.event === event), sides = new Set(states.filter((e) => e.event === "partition").map((e) => e.text[0]));
  const keys = [["a2 thin", "running"], ["s7 dotted", "stopped"], has("suspend") && ["s7", "suspended"], has("print") && ["dot", "output"],
    ...[...sides].sort().map((side) => [`side ${sideColour(side)}`, `side ${side} of a partition`]), has("isolate") && ["side s5", "cut off"]];
  return section("timeline", "Timeline", wide("c-timeline", "Machines, faults and output",
    `Drag across the lanes to zoom in.${omitted > 0 ? ` ${count(omitted)} events did not fit into the report.` : ""}`,
    legend(keys.filter(Boolean)), zoomButtons(view), pictures, list));
}

