// report.js - renders the simulator report from the JSON that is embedded in the page.
// docs/reference/simulator.md describes the JSON fields. Strings are always inserted as text, never as HTML.
// Times are in virtual seconds since the start of the run.

/* ---- Number formatting ---- */

const fixed = (x, digits) => String(Math.round(x * 10 ** digits) / 10 ** digits).replace(/\B(?=(\d{3})+(?!\d))/g, ","); // For example, 1,234.567.
const three = (x) => fixed(x, x >= 100 ? 0 : x >= 10 ? 1 : 2); // About three significant digits.
const UNITS = [[86400, "d"], [3600, "h"], [60, "min"], [1, "s"]];

export const words = {
  count: (n) => fixed(n, 0),
  number: three,
  percent(share) {
    const ppm = Math.floor(share * 1e6 + 1e-3); // Round down so that 99.999% is never shown as 100%.
    return `${ppm < 1e6 && ppm >= 999000 ? fixed(Math.floor(ppm / 10) / 1000, 3) : fixed(Math.floor((ppm + 50) / 100) / 100, 2)}%`;
  },
  latency: (ms) => (ms >= 1000 ? `${three(ms / 1000)} s` : `${ms >= 10 ? fixed(ms, 0) : three(ms)} ms`),
  time(s) {
    const i = UNITS.findIndex(([size]) => s >= size);
    if (i < 0 || i === UNITS.length - 1) return `${three(s)} s`;
    const [[size, name], [part, partName]] = UNITS.slice(i), rest = Math.floor(s % size / part);
    return `${Math.floor(s / size)} ${name}${rest ? ` ${rest} ${partName}` : ""}`;
  },
  bytes: (n) => (n >= 1e9 ? `${three(n / 1e9)} GB` : n >= 1e6 ? `${three(n / 1e6)} MB` : n >= 1e3 ? `${three(n / 1e3)} kB` : `${fixed(n, 0)} B`),
  rate: (n) => `${words.bytes(n)}/s`,
  signed: (x, unit) => `${x < 0 ? "\u2212" : x > 0 ? "+" : ""}${three(Math.abs(x))}${unit}`,
};
const { count, percent, latency, time } = words;

/* ---- Elements ---- */

function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) if (value !== undefined) element.setAttribute(name, value);
  element.append(...children.flat(9).filter((child) => child || child === 0));
  return element;
}
const h = (tag, attributes, ...children) => build(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) => build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

const card = (id, title, note, ...parts) =>
  h("figure", { class: "card", id }, h("figcaption", {}, h("h3", {}, title), note && h("p", {}, note), parts.shift()), parts);

function wide(...parts) {
  const element = card(...parts);
  element.classList.add("wide");
  return element;
}

function section(id, title, ...cards) {
  const shown = cards.flat().filter(Boolean), isWide = (c) => c.classList.contains("wide"), narrow = shown.filter((c) => !isWide(c));
  return h("section", { id, "aria-labelledby": `${id}-h` }, h("h2", { id: `${id}-h` }, title), shown.filter(isWide),
    narrow.length > 0 && h("div", { class: "cards" }, narrow));
}

// Builds a legend from pairs of a CSS class and a label.
const legend = (names) => h("ul", { class: "legend" }, names.map(([style, name]) => h("li", {}, h("i", { class: style }), name)));

const prose = (...text) => h("td", { class: "prose" }, text);
const warning = (message) => h("p", { class: "warning" }, h("b", {}, "Warning: "), message);
const mark = (good, text) => h("b", { class: good ? "yes" : "no" }, text);

// Builds a table. The first cell of a row becomes its header. Each column header gets the CSS class of the column's cells.
const table = (heads, rows) => h("table", {},
  h("thead", {}, h("tr", {}, heads.map((head, i) => h("th", { scope: "col", class: rows[0]?.[i]?.className }, head)))),
  h("tbody", {}, rows.map(([first, ...cells]) => h("tr", {}, h("th", { scope: "row" }, first),
    cells.map((cell) => (cell.tagName === "TD" ? cell : h("td", {}, cell)))))));

// Builds a scrollable region that can receive keyboard focus.
const scroll = (name, ...parts) => h("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": name }, parts);

// The data tables under the charts are collapsed at first, so they are filled only after the visible page is drawn.
const waiting = [];
function values(title, heads, rows) {
  const place = scroll(`${title}: values`);
  waiting.push(() => place.append(table(heads, rows())));
  return h("details", {}, h("summary", {}, "Values"), place);
}
const fillTables = () => waiting.splice(0).forEach((fill) => fill());

/* ---- Charts: scales and shapes ---- */

const LEFT = 60, RIGHT = 548, TOP = 16, BOTTOM = 198;
const round = (x) => Math.round(x * 10) / 10;
const within = (x) => Math.min(Math.max(x, 0), 1);
const text = (style, x, y, ...words) => svg("text", { class: style, x: round(x), y: round(y) }, words);
const titled = (shape, title) => (shape.append(svg("title", {}, title)), shape);

// Returns an axis step of 1, 2 or 5 times a power of ten, such that at most `most` steps fit into `range`.
function stepOf(range, most, least = 0) {
  const step = Math.max(range / most, least), ten = 10 ** Math.floor(Math.log10(step));
  return ten * [1, 2, 5, 10].find((times) => times * ten >= step * (1 - 1e-9));
}

// Returns the scales and labelled grid lines of a chart. X runs from 0 to `last`, and y from `low` to `most`, rounded up.
function scales(last, low, most, say, top = TOP) {
  const range = most > low ? most - low : say === percent ? 0.01 : 1, step = stepOf(range, 4, say === count ? 1 : 0);
  const steps = Math.ceil(range / step - 1e-9), high = low + steps * step;
  const x = (v) => LEFT + (RIGHT - LEFT) * within(v / last), y = (v) => BOTTOM - (BOTTOM - top) * within((v - low) / (high - low));
  const lines = Array.from({ length: steps + 1 }, (_, i) => low + i * step);
  return { x, y, last, high, lines: [svg("path", { class: "grid", d: lines.map((v) => `M${LEFT},${round(y(v))}H${RIGHT}`).join("") }),
    lines.map((v) => text("end", LEFT - 7, y(v) + 4, v === 0 ? "0" : say(v)))] };
}

// Draws the x axis with a tick at each step.
function below(s, step, say) {
  const at = Array.from({ length: Math.floor(s.last / step + 1e-9) + 1 }, (_, i) => i * step);
  return [svg("path", { class: "axis", d: `M${LEFT},${BOTTOM}H${RIGHT}${at.map((v) => `M${round(s.x(v))},${BOTTOM}v4`).join("")}` }),
    at.map((v, i) => text(`middle${at.length > 5 && i % 2 ? " between" : ""}`, s.x(v), BOTTOM + 19, v === 0 ? "0" : say(v)))];
}

function belowInTime(s) {
  const steps = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 21600, 43200, 86400, 172800, 604800];
  const step = steps.find((size) => s.last / size < 7) ?? stepOf(s.last / 86400, 6) * 86400, [size, name] = UNITS.find(([unit]) => step % unit === 0);
  return below(s, step, (v) => `${v / size} ${name}`);
}

// Draws a line with a gap for each null value. An isolated point appears as a dot, because line caps are round.
function line(style, s, xs, ys) {
  const point = (y, i) => (y === null ? "" : `${(ys[i - 1] ?? null) !== null ? "L" : "M"}${round(s.x(xs[i]))},${round(s.y(y))}`
    + `${(ys[i - 1] ?? ys[i + 1] ?? null) === null ? "h.1" : ""}`);
  return svg("path", { class: `line ${style}`, d: ys.map(point).join("") });
}

// Fills the area between low[i] and high[i], leaving a gap for each null value.
function area(style, s, xs, low, high) {
  let d = "", there = [];
  for (let i = 0; i <= high.length; i++) {
    if (i < high.length && high[i] !== null) {
      there.push(i);
      continue;
    }
    const points = [...there.map((k) => [k, high]), ...there.reverse().map((k) => [k, low])];
    if (there.length > 1) d += `M${points.map(([k, ys]) => `${round(s.x(xs[k]))},${round(s.y(ys[k]))}`).join("L")}Z`;
    there = [];
  }
  return svg("path", { class: `area ${style}`, d });
}

const bar = (style, s, left, width, from, to, title) => titled(svg("rect", { class: `bar ${style}`, x: round(left), width: round(width),
  y: round(s.y(to)), height: round(s.y(from) - s.y(to)) }), title);

const picture = (title, ...parts) => svg("svg", { viewBox: "0 0 560 224", role: "img", "aria-label": `${title}; the values are below` }, parts);

/* ---- Report data and time windows ---- */

let doc, report, windows, allFaults; // draw() sets these variables once.

const total = (list) => list.reduce((a, b) => a + b, 0);
const share = (parts, wholes) => parts.map((part, i) => (wholes[i] > 0 ? part / wholes[i] : null));

// Returns the time windows of the charts. Each combines several windows of the recorded series.
function windowsOf() {
  const { latency_p50_ms: drawn, windows: group } = report.drawn, width = report.window_s;
  return drawn.map((_, i) => {
    const isLast = i + 1 === drawn.length, from = i * group, to = isLast ? report.series.seconds.length : from + group;
    const begin = from * width, end = isLast ? doc.virtual_s : to * width;
    return { from, to, begin, span: Math.max(end - begin, 1e-6), middle: begin + Math.min(group * width, end - begin) / 2 };
  });
}

const sums = (name) => windows.map(({ from, to }) => total((report.series[name] ?? []).slice(from, to)));
const perMinute = (name) => sums(name).map((n, i) => n * 60 / windows[i].span);

// A group's machines have consecutive numbers, in the order of the groups.
function groupOf(machine) {
  let end = 0;
  return Object.entries(doc.groups ?? {}).find(([, { nodes }]) => machine < (end += nodes))?.[0];
}
const machineName = (machine, group = groupOf(machine)) => `machine ${machine}${group ? ` (${group})` : ""}`;
const withGroup = (failure) => failure.replace(/^machine (\d+)(?=: )/, (_, machine) => machineName(Number(machine)));

/* ---- Charts over time: a cursor shows the same moment in all of them ---- */

const charts = [];

function showMoment(i) {
  for (const { cursor, read, tell } of charts) {
    const there = i !== null && windows[i];
    cursor.setAttribute("d", there ? `M${round(LEFT + (RIGHT - LEFT) * within(there.middle / doc.virtual_s))},${TOP}V${BOTTOM}` : "");
    read.textContent = there ? tell(i) : "\u00a0";
  }
}

function readable(drawing, title, tell) {
  // The style sheet reserves space for the longest text, so that the charts do not move under the pointer.
  const longest = windows.map((_, i) => tell(i)).reduce((a, b) => (b.length > a.length ? b : a), "");
  const cursor = svg("path", { class: "cursor" }), read = h("span", {}, "\u00a0");
  const choose = (i) => {
    const at = Math.min(Math.max(i, 0), windows.length - 1);
    build(drawing, { "aria-valuenow": at, "aria-valuetext": windows.length > 0 ? tell(at) : "no data" }, []);
    return at;
  };
  const last = Math.max(windows.length - 1, 0);
  build(drawing, { role: "slider", tabindex: 0, "aria-label": title, "aria-valuemin": 0, "aria-valuemax": last }, [cursor]);
  choose(0);
  drawing.addEventListener("pointermove", (event) => {
    const box = drawing.getBoundingClientRect(), x = (event.clientX - box.left) / box.width * 560;
    const at = (x - LEFT) / (RIGHT - LEFT) * doc.virtual_s, i = windows.findLastIndex(({ begin }) => begin <= at);
    showMoment(x < LEFT || x > RIGHT ? null : choose(i));
  });
  drawing.addEventListener("pointerleave", () => showMoment(null));
  drawing.addEventListener("blur", () => showMoment(null));
  drawing.addEventListener("keydown", (event) => {
    const now = Number(drawing.getAttribute("aria-valuenow"));
    const next = { ArrowRight: now + 1, ArrowUp: now + 1, ArrowLeft: now - 1, ArrowDown: now - 1, Home: 0, End: windows.length - 1 }[event.key];
    if (next === undefined) return;
    event.preventDefault();
    showMoment(choose(next));
  });
  charts.push({ cursor, read, tell });
  return h("p", { class: "read", "data-longest": `${longest} 000` }, read);
}

const LABELS_MAX = 8, CRASH_BANDS_MAX = 3; // More would cover a chart.

// Returns the crashes of whole nodes as faults, each until its machines are back. Crashes in one second form one fault.
// The bands of a group with constant churn would hide the others, so the groups with the fewest crashes are first.
function crashes() {
  const states = report.timeline?.states ?? [], faultOf = (together) => {
    const [{ machine, at_s }] = together, group = groupOf(machine);
    const returns = together.map((crash) => states.find((e) => e.event === "start" && e.machine === crash.machine && e.order > crash.order));
    return { fault: together.length === 1 ? `${machineName(machine)} crashes` : `${together.length} machines${group ? ` (${group})` : ""} crash`,
      from_s: at_s, to_s: Math.max(...returns.map((start) => start?.at_s ?? Infinity)) };
  };
  const byGroup = Map.groupBy(states.filter((e) => e.event === "crash"), (e) => groupOf(e.machine));
  const moments = [...byGroup.values()].map((list) => [...Map.groupBy(list, (e) => Math.floor(e.at_s)).values()]).sort((a, b) => a.length - b.length);
  return moments.filter((_, i) => moments.slice(0, i + 1).flat().length <= CRASH_BANDS_MAX).flat().map(faultOf);
}

// Draws background bands for the faults, and for the time before the measurement.
function faults(s, named) {
  const band = (style, from, to, title) => titled(svg("rect", { class: style, x: round(s.x(from)), y: TOP, height: BOTTOM - TOP,
    width: round(Math.max(s.x(to) - s.x(from), 1.5)) }), title);
  const begin = report.measured_from_s;
  return [begin > 0 && band("joining", 0, begin, "nodes are joining; not measured"), allFaults.map(({ fault, from_s: from, to_s }, i) => {
    const to = Math.min(to_s ?? Infinity, doc.virtual_s), lasts = to > from, right = s.x(from) > (LEFT + RIGHT) / 2;
    const label = text(`label${right ? " end" : ""}`, s.x(from) + (right ? -5 : 5), BOTTOM - 8 - 20 * i, fault);
    return [band(lasts ? "fault" : "moment", from, to, `${fault}: ${lasts ? `from ${time(from)} to ${time(to)}` : `at ${time(from)}`}`),
      named && i < LABELS_MAX && label];
  })];
}

// Draws a chart over time. Each trace is [name, colour, values]. `shape` is "lines", "filled" (under the first trace), "stack"
// or "range" (between the first and last trace). With `measured`, the y axis is scaled to the measurement period only.
// With `nearAll`, the values are close to 100%, so the y axis does not start at 0.
function overTime({ id, title, note, say, traces, shape = "lines", measured = false, named = false, nearAll = false }, ...more) {
  const begin = measured && report.measured_from_s < doc.virtual_s ? report.measured_from_s : 0;
  const heights = windows.map((_, i) => traces.map(([, , ys]) => ys[i] ?? 0)).map((ys) => (shape === "stack" ? total(ys) : Math.max(...ys)));
  const most = Math.max(0, ...heights.filter((_, i) => windows[i].middle >= begin)), peak = Math.max(0, ...heights);
  const least = Math.min(1, ...traces.flatMap(([, , ys]) => ys.filter((y) => y !== null)));
  const low = nearAll ? [0.99, 0.98, 0.96, 0.9, 0.8, 0.6].find((floor) => least >= floor) ?? 0 : 0;
  const s = scales(doc.virtual_s, low, nearAll ? 1 : most, say), xs = windows.map(({ middle }) => middle), zeros = xs.map(() => 0);
  const shapes = [], [[, colour, first]] = traces;
  if (shape === "stack") {
    let under = zeros;
    for (const [, style, ys] of traces) {
      const over = under.map((y, i) => y + (ys[i] ?? 0));
      shapes.push(area(style, s, xs, under, over));
      under = over;
    }
  } else {
    if (shape !== "lines") shapes.push(area(`soft ${colour}`, s, xs, shape === "range" ? traces.at(-1)[2] : zeros, first));
    shapes.push(...traces.map(([, style, ys]) => line(style, s, xs, ys)).reverse()); // The first trace is drawn on top.
  }
  const cells = (i) => traces.map(([, , ys]) => (ys[i] === null ? "\u2013" : say(ys[i])));
  const clipped = peak > s.high * (1 + 1e-9) && text("note clipped", LEFT, TOP - 5, `\u2191 up to ${say(peak)} before the measurement`);
  const drawing = svg("svg", { viewBox: "0 0 560 224" }, s.lines, faults(s, named), shapes, clipped, belowInTime(s));
  const read = readable(drawing, title, (i) => `from ${time(windows[i].begin)}: ${
    cells(i).map((cell, k) => (traces.length > 1 ? `${traces[k][0]} ${cell}` : cell)).join(" \u00b7 ")}`);
  return card(id, title, note, traces.length > 1 && legend(traces.map(([name, style]) => [style, name])), drawing, read,
    values(title, ["from", ...traces.map(([name]) => name)], () => windows.map((w, i) => [time(w.begin), ...cells(i)])), more);
}

/* ---- Header and summary tiles ---- */

const VERDICTS = { passed: ["yes", "\u2713 Passed"], failed: ["no", "\u2717 Failed"], incomplete: ["early", "! Incomplete"] };

// Only the verdict and the results of the criteria and checks are red or green, and the run's result decides all of them.
function verdict() {
  const { result, reasons } = doc.verdict, [style, title] = VERDICTS[result];
  const scope = doc.pass.length > 0 ? "every criterion was met" : "only the invariants were checked, because no [pass] criteria apply";
  return h("p", { class: `verdict ${style}` }, h("strong", {}, title), `: ${reasons.join("; ") || scope}`);
}

const CRITERIA = { lookups_right: "The share of correct lookups", lookup_p50: "The median time of a lookup", lookup_p95: "The p95 time of a lookup",
  reads_found: "The share of successful reads", read_p95: "The p95 time of a read", puts_ok: "The share of acknowledged puts",
  put_p95: "The p95 time of a put", values_kept: "The share of values that were kept", reads_fresh: "The share of current reads",
  traffic: "The traffic per node", operations_ok: "The share of successful operations", operation_p95: "The p95 time of an operation" };
const limitOf = ({ at_least: least, at_most: most, unit }) => `${least === undefined ? `at most ${most}` : `at least ${least}`}\u00a0${unit}`;

const describeFailure = ({ at_s, text }) => `at ${time(at_s)}${/^machine \d+: /.test(text) ? " on" : ":"} ${withGroup(text)}`;

function describeCheck({ invariant, checked, violated }) {
  const first = doc.invariants.failures.find((f) => f.invariant === invariant);
  return `The check "${invariant}" failed ${count(violated)} of ${count(checked)} times${first ? `, first ${describeFailure(first)}` : ""}.`;
}

function describeCriterion(criterion) {
  const [name, group] = criterion.figure.split(".").reverse(), subject = `${CRITERIA[name] ?? name}${group ? ` in the group ${group}` : ""}`;
  return `${subject} was ${criterion.text}, but must be ${limitOf(criterion)}.`;
}

// Says in sentences why the run has failed. A failure that has ended the run may not be among the counted checks.
function findings() {
  const counted = report.invariants.filter((c) => c.violated > 0);
  const others = doc.invariants.failures.filter((f) => !counted.some((c) => c.invariant === f.invariant)).slice(0, 1);
  const sentences = [...counted.map(describeCheck), ...others.map((f) => `The check "${f.invariant}" failed ${describeFailure(f)}.`),
    ...doc.pass.filter(({ met }) => !met && !doc.ended_early).map(describeCriterion)];
  return sentences.length > 0 && h("ul", { class: "findings" }, sentences.map((sentence) => h("li", {}, sentence)));
}

function simulated() {
  const groups = Object.entries(doc.groups ?? {}).map(([name, { nodes }]) => `${name}: ${count(nodes)}`), stops = doc.churn.crashes;
  const named = [...new Set(allFaults.map(({ fault }) => fault))].slice(0, LABELS_MAX);
  return `The run simulated ${count(doc.nodes)} ${doc.workload ? "machines with whole nodes" : "nodes of the DHT"}${groups.length > 0 ? ` (${groups.join(", ")})` : ""}`
    + ` for ${time(doc.virtual_s)}, with ${count(stops)} ${stops === 1 ? "crash or shutdown" : "crashes and shutdowns"}.${named.length > 0 ? ` Faults: ${named.join("; ")}.` : ""}`;
}

function head() {
  const facts = { nodes: count(doc.nodes), seed: doc.seed, "virtual time": time(doc.virtual_s),
    events: count(doc.events), "memory per node": words.bytes(doc.bytes_per_node), "trace hash": h("code", {}, doc.trace_hash) };
  return h("header", {}, h("p", { class: "kicker" }, "ghostnet sim"), h("h1", {}, doc.scenario),
    report.about && h("p", { class: "about" }, report.about), h("p", { class: "about" }, simulated()), verdict(), findings(),
    (doc.warnings ?? []).map(warning),
    h("dl", { class: "facts" }, Object.entries(facts).map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value)))),
    h("p", { class: "repeat" }, h("span", {}, "Repeat this run"), h("code", {}, report.command)));
}

// A run that has ended early has neither passed nor missed anything that its remainder could have changed.
function resultOf(isMet) {
  if (doc.ended_early) return isMet ? "met so far" : "not met so far";
  return isMet ? mark(true, "\u2713\u00a0met") : mark(false, "\u2717\u00a0not met");
}

function criterionRow({ figure: name, text: value, counts, implied, measured, met, ...limit }) {
  const kind = /(^|\.)operation/.test(name) && /^measure = (.+)$/m.exec(report.settings ?? "")?.[1];
  return [h("code", {}, breakable(name)), prose(value, measured && counts && h("small", {}, counts), kind && h("small", {}, `counts only "${kind}"`)),
    prose(limitOf(limit), implied && h("small", {}, "implied by the latency limit")), prose(resultOf(met))];
}

function invariantsRow() {
  const { checked, violated, failures: [first] } = doc.invariants;
  const details = first ? `of ${count(checked)} checks; the check "${first.invariant}" failed first, at ${time(first.at_s)}` : `of ${count(checked)} checks`;
  return ["invariants", prose(`${count(violated)} violated`, h("small", {}, details)), prose("at most 0"),
    prose(violated > 0 ? mark(false, "\u2717\u00a0not met") : resultOf(true))];
}

const criteria = () => h("div", { id: "criteria" }, wide("c-criteria", "Criteria", null, null,
  scroll("Criteria", table(["criterion", "value", "limit", "result"], [...doc.pass.map(criterionRow), invariantsRow()]))));

// Describes the lookups that are not included in the success rate.
function others({ node_died: died, alone, not_joined: unjoined }) {
  const named = [[died, "whose node stopped"], [alone, "whose node was the only server"], [unjoined, "whose node was making its first attempt to join"]];
  const some = named.filter(([n]) => n > 0).map(([n, what]) => `${count(n)} ${what}`);
  return some.length > 0 ? `; not counted: ${some.join(", ")}` : "";
}

// Allows a long name to wrap only after a dot or an underscore.
const breakable = (name) => name.split(/(?<=[a-z][._])(?=[a-z])/).flatMap((part, i) => (i > 0 ? [h("wbr", {}), part] : [part]));

function glance() {
  const { lookups, values: kept } = doc, gone = kept.lost + (kept.orphaned ?? 0), tiles = [];
  if (lookups.judged > 0)
    tiles.push(["Did lookups work?", percent(lookups.succeeded / lookups.judged), `of ${count(lookups.judged)} lookups found the closest node${others(lookups)}`],
      ["How fast?", latency(lookups.p50_ms), `median; p95 is ${latency(lookups.p95_ms)}, ${three(lookups.mean_hops)} hops on average`]);
  if (kept.puts > 0)
    tiles.push(["Were values lost?", gone > 0 ? count(gone) : "none",
      `of ${count(kept.acknowledged)} acknowledged values; ${count(kept.reads_found)} of ${count(kept.reads)} reads succeeded`]);
  if (doc.keys?.reads > 0)
    tiles.push(["Were keys current?", percent(doc.keys.fresh / doc.keys.reads),
      `of ${count(doc.keys.reads)} reads returned the current version; ${count(doc.keys.stale)} returned an older version`]);
  // A sum would let a frequent operation hide a rare one that mostly fails, so the worst kind has the large number.
  const [worst, ...better] = Object.entries(doc.workload?.operations ?? {}).filter(([, o]) => o.count > 0).map(([name, o]) => ({ name, ...o }))
    .sort((a, b) => a.ok / a.count - b.ok / b.count || b.count - a.count);
  if (worst)
    tiles.push(["Did operations work?", percent(worst.ok / worst.count), [`of ${count(worst.count)} "${worst.name}" operations succeeded`,
      ...better.slice(0, 3).map((o) => `${o.name}: ${percent(o.ok / o.count)}`)].join("; ")]);
  tiles.push(["How much traffic?", words.rate(doc.traffic_bytes_per_node_s), "sent per running node during the measurement"]);
  return h("dl", { class: "tiles", id: "glance" }, tiles.map(([question, answer, more]) =>
    h("div", { class: "tile" }, h("dt", {}, question), h("dd", {}, h("strong", {}, answer), h("span", {}, more)))));
}

/* ---- Comparison with the baseline ---- */

const FIGURES = [ // Each row has a label, a JSON path, the path of the denominator and a unit.
  ["correct lookups", "lookups.succeeded", "lookups.judged", ""],
  ["lookup latency, median", "lookups.p50_ms", null, " ms"],
  ["lookup latency, p95", "lookups.p95_ms", null, " ms"],
  ["hops per lookup", "lookups.mean_hops", null, ""],
  ["lookups", "lookups.judged", null, ""],
  ["traffic per node", "traffic_bytes_per_node_s", null, " B/s"],
  ["reads that found the value", "values.reads_found", "values.reads", ""],
  ["puts acknowledged", "values.acknowledged", "values.puts", ""],
  ["values lost", "values.lost", null, ""],
  ["queries answered on streams", "streams.answered", "streams.queries", ""],
  ["QUIC packets retransmitted", "streams.packets_repeated", "streams.packets", ""],
  ["invariants violated", "invariants.violated", null, ""],
  ["invariants checked", "invariants.checked", null, ""],
  ["crashes", "churn.crashes", null, ""],
  ["packets lost by the network", "packets.lost", null, ""],
  ["events", "events", null, ""],
  ["memory per node", "bytes_per_node", null, " B"],
];

// Returns a metric from a report, or null if the metric is missing, was not measured, or has a denominator of zero.
function figure(of, path, whole) {
  if (Array.isArray(of.not_measured) && of.not_measured.includes(path)) return null;
  const value = path.split(".").reduce((at, name) => at?.[name], of), all = whole ? figure(of, whole) : 1;
  return typeof value === "number" && value >= 0 && all > 0 ? value / all : null;
}

function compare([name, path, whole, unit]) {
  const [was, is] = [report.baseline, doc].map((d) => figure(d, path, whole));
  if (was === null || is === null || (was === 0 && is === 0)) return [];
  const say = (v) => (whole ? percent(v) : three(v) + unit), delta = is - was;
  return [[name, say(was), say(is), delta === 0 ? "0" : words.signed(whole ? delta * 100 : delta, whole ? " points" : unit),
    was > 0 && delta !== 0 ? words.signed(delta / was * 100, "%") : ""]];
}

// Two runs do not show how much a metric varies by chance, so no difference is called better or worse.
function baseline() {
  const b = report.baseline, title = "This run and the baseline";
  const hasOtherSetup = ["scenario", "nodes", "duration_s"].some((name) => b[name] !== doc[name]);
  return section("baseline", "Comparison with the baseline", wide("c-baseline", title,
    ["A difference between two runs can be chance. ", h("code", {}, "ghostnet sim compare"), " judges sweeps of many seeds."],
    h("p", {}, "Baseline: ", h("code", {}, b.file), ", scenario ", h("b", {}, b.scenario),
      `, ${count(Number(b.nodes) || 0)} nodes, seed ${b.seed}, trace hash `, h("code", {}, b.trace_hash), "."),
    hasOtherSetup && warning("The scenarios, the numbers of nodes or the durations differ."),
    b.ended_early && warning(`The baseline has ended early (${b.ended_early}).`),
    scroll(title, table(["metric", "baseline", "this run", "difference", "relative change"], FIGURES.flatMap(compare)))));
}

/* ---- Sequence chart before a violation: one row per event, one column for each of the most involved nodes ---- */

const FIRST = 125, COLUMN = 107, ROW = 20.5;
const FATES = { lost: " (lost)", "cut off": " (partitioned)", "nobody there": " (no recipient)", refused: " (corrupted)" };

// Merges the event for sending a message with the event for its failed delivery, so that the message takes one row.
function joined(events) {
  const rows = [], same = ["node", "to", "message", "answer"];
  for (const e of events) {
    const sent = (e.event === "nobody there" || e.event === "refused")
      && rows.find((r) => r.event === "sent" && r.arrives_s === e.at_s && same.every((name) => r[name] === e[name]));
    if (sent) sent.event = e.event;
    else rows.push({ ...e });
  }
  return rows;
}

// Returns the nodes to show as columns: first the node that violated the invariant, then the nodes with the most events.
function columnsOf(scene) {
  const often = new Map();
  for (const { node, to } of scene.events)
    for (const place of new Set([node, to ?? node])) often.set(place, (often.get(place) ?? 0) + 1);
  if (scene.node !== null) often.set(scene.node, Infinity);
  return [...often].sort((a, b) => b[1] - a[1]).slice(0, 8).map(([place]) => place);
}

const whatHappened = (e) => (e.event === "operation begins" ? `starts a ${e.operation}`
  : e.event === "operation ends" ? `${e.operation} ends: ${e.how}` : e.event);
const fateOf = (e, scene) => FATES[e.event] ?? (e.arrives_s > scene.at_s ? " (in flight)" : "");
const before = (e, scene) => `${scene.at_s > e.at_s ? "\u2212" : ""}${(Math.floor((scene.at_s - e.at_s) * 1e4 + 1e-3) / 10).toFixed(1)} ms`;

function inWords(e, scene) {
  if (!e.message) return `node ${e.node} ${whatHappened(e)}`;
  return `${e.answer ? "response to " : ""}${e.message}${e.stream ? " on a stream" : ""}${fateOf(e, scene)}, node ${e.node} to ${
    e.to === null ? "an unused address" : `node ${e.to}`}${e.event === "sent" ? `, ${latency((e.arrives_s - e.at_s) * 1000)} in flight` : ""}`;
}

function drawEvent(e, y, scene, columns) {
  const columnOf = (place) => (columns.includes(place) ? columns.indexOf(place) : columns.length);
  const from = columnOf(e.node), x = FIRST + COLUMN * from, isOther = from === columns.length;
  if (!e.message)
    return [svg("rect", { class: `bar ${e.event === "crashes" ? "s2" : "s5"}`, x: x - 4, y: y - 4, width: 8, height: 8 }),
      text("event", x + 7, y + 3.5, isOther ? `node ${e.node} ` : "", whatHappened(e))];
  const to = columnOf(e.to), target = to === from ? x + 42 : FIRST + COLUMN * to, way = target > x ? 1 : -1; // If both nodes share a column, the arrow is short.
  const fails = e.event !== "sent", end = e.event === "lost" || e.event === "cut off" ? x + (target - x) * 0.6 : target;
  const tip = fails ? `M${round(end - 3.5)},${y - 3.5}l7,7m0,-7l-7,7` : `M${end - 6 * way},${y - 3.5}L${end},${y}L${end - 6 * way},${y + 3.5}`;
  const other = to === columns.length && e.to !== null ? ` to ${e.to}` : isOther ? ` from ${e.node}` : "";
  return titled(svg("g", { class: `message ${fails ? "s2" : e.answer ? "s3" : "s1"}${!fails && e.arrives_s > scene.at_s ? " dashed" : ""}` },
    svg("path", { d: `M${x},${y}L${round(end)},${y}${tip}` }),
    text(way > 0 ? "" : "end", x + 6 * way, y - 4.5, `${e.answer ? "re: " : ""}${e.message}${other}${fateOf(e, scene)}`)), inWords(e, scene));
}

function sequence(scene, number) {
  const rows = joined(scene.events), columns = columnsOf(scene), height = ROW * (rows.length + 2);
  const others = scene.events.some((e) => !columns.includes(e.node) || (e.message && !columns.includes(e.to)));
  const names = [...columns.map((place) => `node ${place}`), ...(others ? ["others"] : [])], width = FIRST + COLUMN * names.length - COLUMN / 2;
  const title = `The last ${scene.events.length} events ${scene.node === null ? "of all nodes" : `of node ${scene.node}`} before ${scene.invariant}`;
  const sized = (style, tall, label, ...parts) => {
    const element = svg("svg", { class: style, role: "img", "aria-label": label, viewBox: `0 0 ${width} ${tall}` }, parts);
    element.style.width = `${width}px`;
    return element;
  };
  const chart = scroll(title,
    sized("heads", 30, names.join(", "),
      names.map((name, i) => text(i === 0 && scene.node !== null ? "middle focus" : "middle", FIRST + COLUMN * i, 20, name))),
    sized("rows", height, "messages and events, newest at the bottom; a table with the same data follows",
      svg("path", { class: "grid", d: names.map((_, i) => `M${FIRST + COLUMN * i},0V${height}`).join("") }),
      rows.map((e, i) => [text("end", FIRST - 35, ROW * (i + 1) + 3.5, before(e, scene)), drawEvent(e, ROW * (i + 1), scene, columns)]),
      text("failed", FIRST + 7, height - 10, `\u2717 ${scene.invariant}`)));
  chart.classList.add("scene");
  return wide(`c-scene${number + 1}`, title,
    `Violated at ${scene.at_s.toFixed(3)} s. Times are relative to the violation. Queries are blue, responses green, and undelivered messages orange.`,
    null, chart, values(title, ["time", "event"], () => rows.map((e) => [before(e, scene), prose(inWords(e, scene))])));
}

/* ---- What happened ---- */

function availability() {
  const levels = [[0.999, "at least 99.9%"], [0.99, "at least 99%"], [0.95, "at least 95%"], [0, "below 95%"]];
  const [right, found, lookups, reads] = ["lookups_right", "reads_found", "lookups", "reads_ended"].map(sums);
  const well = share(right.map((n, i) => n + found[i]), lookups.map((n, i) => n + reads[i]));
  const level = well.map((v) => (v === null ? null : levels.findIndex(([least]) => v >= least)));
  const spans = levels.map((_, l) => total(windows.filter((w, i) => level[i] === l).map(({ span }) => span))), all = total(spans);
  return wide("c-strip", "Availability", "Success rate of the lookups and reads that finished in each time window.",
    legend(levels.map(([, name], l) => [`a${l + 1}`, name])),
    h("div", { class: "strip", role: "img", "aria-label": "Availability over time; a table with the same data follows" }, well.map((v, i) => h("i", {
      class: v === null ? "none" : `a${level[i] + 1}`, title: `${time(windows[i].begin)}: ${v === null ? "no lookups or reads" : percent(v)}` }))),
    h("p", { class: "ends" }, h("span", {}, "0"), h("span", {}, time(doc.virtual_s))),
    values("Availability", ["success rate", "time", "share of the time with operations"],
      () => levels.map(([, name], l) => [name, time(spans[l]), percent(all > 0 ? spans[l] / all : 0)])));
}

function happened() {
  const single = total(report.series.faults) > 0 ? [["other node faults", "s4", perMinute("faults")]] : [];
  return section("time", "What happened", !doc.workload && doc.lookups.judged + doc.values.reads > 0 && availability(),
    overTime({ id: "c-nodes", title: "Nodes that are up and have joined", shape: "filled", say: count, named: true,
      note: `Shaded bands mark faults. In the grey band, nodes are joining${doc.workload ? "" : " and nothing is measured"}.${doc.workload ? " Frequent crashes have no bands." : ""}`,
      traces: [["nodes up", "s1", share(sums("node_seconds"), sums("seconds"))]] }),
    overTime({ id: "c-churn", title: "Starts and crashes per minute", measured: true, say: three,
      note: "A crashed node saves nothing and does not notify its peers. Clean shutdowns are counted as crashes here.",
      traces: [["crashes", "s2", perMinute("crashes")], ["starts", "s1", perMinute("starts")], ...single] }));
}

/* ---- Lookups ---- */

function hops() {
  const some = report.lookup_hops, all = total(some.slice(1)), last = Math.max(3, some.findLastIndex((n) => n > 0)), title = "Hops per lookup";
  if (all === 0) return null;
  const s = scales(1, 0, Math.max(...some.slice(1)) / all, percent, TOP + 10), slot = (RIGHT - LEFT) / last, width = Math.min(slot * 0.6, 70);
  const names = some.map((_, i) => (i === some.length - 1 ? `${i} or more` : `${i}`)).slice(1, last + 1);
  return card("c-hops", title, "Hops needed to reach the closest node. One hop means that it was already in the routing table.", null,
    picture(title, s.lines, names.map((name, i) => {
      const n = some[i + 1], middle = LEFT + slot * (i + 0.5);
      return [bar("s1", s, middle - width / 2, width, 0, n / all, `${name}: ${count(n)} lookups`),
        n > 0 && text("middle", middle, s.y(n / all) - 5, percent(n / all)), text("middle", middle, BOTTOM + 19, i + 1)];
    })), values(title, ["hops", "lookups"], () => names.map((name, i) => [name, count(some[i + 1])])));
}

// Returns percentile and CDF functions for the latency histogram. Values are assumed to be uniform within each bucket.
function spread(countOf) {
  const classes = report.lookup_latency.map((c) => ({ from: c.from_ms, width: c.below_ms - c.from_ms, n: countOf(c) }));
  const all = total(classes.map((c) => c.n));
  return {
    all,
    at(permille) { // Returns the latency that `permille` of 1,000 lookups do not exceed.
      let rank = all > 0 ? 1 + Math.floor((all - 1) * permille / 1000) : 0;
      const there = classes.find(({ n }) => rank <= n || (rank -= n, false));
      return rank > 0 ? there.from + there.width * rank / (there.n + 1) : 0;
    },
    until: (ms) => total(classes.map(({ from, width, n }) => n * within((ms - from) / width))) / all,
  };
}

function distribution() {
  const all = spread((c) => c.first_half + c.second_half), early = spread((c) => c.first_half), late = spread((c) => c.second_half);
  const title = "Distribution of lookup latency", { p50_ms: p50, p95_ms: p95 } = doc.lookups;
  if (all.all === 0) return null;
  const s = scales(all.at(998) + 0.001, 0, 1, percent), xs = Array.from({ length: 129 }, (_, i) => s.last * i / 128);
  const curve = (style, of) => of.all > 0 && line(style, s, xs, xs.map(of.until));
  const drop = (at, height, name, above) => [line("mark", s, [0, at, at], [height, height, 0]),
    text(s.x(at) > 360 ? "note end" : "note", s.x(at) + (s.x(at) > 360 ? -6 : 6), BOTTOM - above, `${name}: ${latency(at)}`)];
  return card("c-cdf", title, "Percentage of lookups that finished within the given time.",
    legend([["s1", "all"], ["s3 dashed", "first half of the measurement"], ["s4 dotted", "second half"]]),
    picture(title, s.lines, curve("s4 dotted", late), curve("s3 dashed", early), curve("s1", all),
      drop(p50, 0.5, "median", 30), drop(p95, 0.95, "p95", 7), below(s, stepOf(s.last, 6), latency)),
    values(title, ["percentile", "whole measurement", "first half", "second half"],
      () => [10, 100, 250, 500, 750, 900, 950, 990, 999].map((permille) => [`p${permille / 10}`, latency({ 500: p50, 950: p95 }[permille] ?? all.at(permille)), latency(early.at(permille)), latency(late.at(permille))])));
}

const lookups = () => section("lookups", "Lookups",
  overTime({ id: "c-right", title: "Lookups that found the closest node", note: "Success rate in each time window. The y axis may not start at 0.",
    say: percent, nearAll: true, traces: [["correct", "s1", share(sums("lookups_right"), sums("lookups"))]] }),
  overTime({ id: "c-latency", title: "Lookup latency", shape: "range", say: latency,
    note: "Median and 95th percentile in each time window.",
    traces: [["median", "s1", report.drawn.latency_p50_ms], ["p95", "s4", report.drawn.latency_p95_ms]] }),
  hops(), distribution());

/* ---- Values, traffic, QUIC ---- */

// Draws the distribution of the number of copies. The copies are counted at their own times, not per time window.
function copies() {
  const title = "Copies of each value", samples = report.copies, column = (name) => samples.map((sample) => sample[name]);
  const s = scales(doc.virtual_s, 0, Math.max(...column("max")), count), xs = column("at_s"), names = ["min", "p25", "p50", "p75", "max"];
  return card("c-copies", title, "Running nodes that store a value, over all acknowledged values that have not expired. The band covers the middle half of the values.",
    legend([["s1", "median"], ["s2", "minimum"], ["s7", "maximum"]]),
    picture(title, s.lines, faults(s, false), area("soft s1", s, xs, column("p25"), column("p75")), line("s7", s, xs, column("max")),
      line("s2", s, xs, column("min")), line("s1", s, xs, column("p50")), belowInTime(s)),
    values(title, ["at", "values", ...names], () => samples.map((c) => [time(c.at_s), count(c.values), ...names.map((name) => count(c[name]))])));
}

function stored() {
  const soFar = (name) => sums(name).map((n, i, all) => total(all.slice(0, i + 1)));
  return section("values", "Values",
    overTime({ id: "c-values", title: "Values acknowledged and lost (cumulative)", shape: "filled", say: count,
      note: "An acknowledged value counts as lost when no node stores it, or when well-connected nodes cannot read it.",
      traces: [["acknowledged", "s1", soFar("values_acknowledged")], ["lost", "s2", soFar("values_lost")]] }),
    report.copies.length > 0 && copies(),
    overTime({ id: "c-reads", title: "Reads that found the value", note: "Success rate in each time window. The y axis may not start at 0.",
      say: percent, nearAll: true, traces: [["found", "s1", share(sums("reads_found"), sums("reads_ended"))]] }));
}

// Draws the traffic, broken down by the series whose names start with `prefix`. The six largest series get their own colours.
function division(prefix, chart) {
  const parts = Object.entries(report.series).filter(([line, ns]) => line.startsWith(prefix) && total(ns) > 0)
    .map(([line, ns]) => ({ line, name: line.slice(prefix.length), bytes: total(ns) })).sort((a, b) => b.bytes - a.bytes);
  if (parts.length === 0) return null;
  const all = total(parts.map((p) => p.bytes)), up = sums("node_seconds"), rest = parts.slice(6), packets = prefix === "bytes.";
  const rate = (some) => share(some.map((p) => sums(p.line)).reduce((a, b) => a.map((n, i) => n + b[i])), up);
  const traces = parts.slice(0, 6).map((p, i) => [p.name, `s${i + 1}`, rate([p])]);
  if (rest.length > 0) traces.push([rest.length === 1 ? rest[0].name : "others", "s7", rate(rest)]);
  const sent = (p) => (packets ? [count(total(report.series[`packets.${p.name}`] ?? []))] : []);
  const cell = (p, i) => {
    const length = h("i", { class: `s${Math.min(i + 1, 7)}` });
    length.style.width = `${round(p.bytes / parts[0].bytes * 60)}%`;
    return h("td", { class: "share" }, length, percent(p.bytes / all));
  };
  return overTime({ ...chart, shape: "stack", measured: true, say: words.rate, traces }, scroll(`${chart.title}: in the whole run`,
    table(["in the whole run", ...(packets ? ["packets"] : []), "bytes", "share"],
      parts.map((p, i) => [p.name, ...sent(p), words.bytes(p.bytes), cell(p, i)]))));
}

const traffic = () => section("traffic", "Traffic",
  division("bytes.", { id: "c-traffic", title: "Bytes sent per node per second, by message type",
    note: "Includes queries and responses, with encryption, padding, and IPv4 and UDP headers." }),
  division("bytes_for.", { id: "c-purposes", title: "Bytes sent per node per second, by purpose", note: "A response counts towards the purpose of its query." }),
  doc.packets.lost + doc.packets.cut > 0 && overTime({ id: "c-packets", title: "Packets dropped per minute", measured: true, say: three,
    note: "Packets that were lost in transit or blocked by a partition.",
    traces: [["lost", "s2", perMinute("packets_lost")], ...(doc.packets.cut > 0 ? [["blocked by a partition", "s4", perMinute("packets_cut")]] : [])] }));

function streams() {
  const s = doc.streams, title = "Queries on streams", rows = [["queries", s.queries], ["queries answered", s.answered, s.queries],
    ["connections dialled", s.dials], ["handshakes completed", s.connected, s.dials], ["handshakes resumed", s.resumed, s.connected],
    ["connections lost", s.lost, s.connected], ["packets", s.packets], ["packets retransmitted", s.packets_repeated, s.packets]];
  return section("streams", "QUIC", wide("c-streams", title,
    "Values that do not fit into a datagram are sent over QUIC. A connection that ends without being closed counts as lost, once at each end that notices.", null,
    scroll(title, table(["metric", "count", "share"], rows.map(([name, n, of]) => [name, count(n), of > 0 ? percent(n / of) : ""])))));
}

/* ---- Whole nodes ---- */

function workload() {
  const rows = Object.entries(doc.workload.operations).map(([name, o]) =>
    [h("code", {}, name), count(o.count), percent(o.ok / o.count), ...[o.p50_ms, o.p95_ms, o.max_ms].map((ms) => (o.ok > 0 ? latency(ms) : ""))]);
  const bytes = Object.keys(report.series).find((name) => name.startsWith("bytes."));
  const relays = Object.entries(doc.relays.bytes).map(([machine, n]) => [machineName(Number(machine)), words.bytes(n)]);
  return section("workload", "Workload",
    rows.length > 0 && wide("c-operations", "Operations", "The durations cover the successful operations.", null,
      scroll("Operations", table(["operation", "count", "ok", "median", "p95", "maximum"], rows))),
    relays.length > 0 && wide("c-relays", "Relays", "The bytes that each machine has relayed for other machines during the measurement.", null,
      scroll("Relays", table(["relay", "relayed"], relays))),
    doc.workload.count > 0 && overTime({ id: "c-ok", title: "Successful operations", note: "The y axis may not start at 0.",
      say: percent, nearAll: true, traces: [["ok", "s1", share(sums("reads_found"), sums("reads_ended"))]] }),
    doc.workload.ok > 0 && overTime({ id: "c-latency", title: "Duration of the operations", shape: "range", say: latency,
      note: "This chart does not distinguish durations below 1 ms or above 17 s.",
      traces: [["median", "s1", report.drawn.latency_p50_ms], ["p95", "s4", report.drawn.latency_p95_ms]] }),
    overTime({ id: "c-traffic", title: "Bytes sent per node per second", note: "Includes the IPv4 and UDP headers.", shape: "filled",
      measured: true, say: words.rate, traces: [["sent", "s1", share(sums(bytes), sums("node_seconds"))]] }));
}

/* ---- Groups of nodes ---- */

function groups() {
  const all = Object.entries(doc.groups), dash = "\u2013";
  const kinds = [["lookups", ({ lookups: l }) => [l.judged, l.succeeded, l.p50_ms, l.p95_ms]],
    ["reads", ({ values: v }) => [v.reads, v.reads_found, v.read_p50_ms, v.read_p95_ms]],
    ["operations", ({ workload: w = {} }) => [w.count, w.ok, w.p50_ms, w.p95_ms]]].filter(([, of]) => all.some(([, g]) => of(g)[0] > 0));
  const cells = ([n, ok, ...times]) => [count(n), n > 0 ? percent(ok / n) : dash, ...times.map((ms) => (ms === undefined || (ok === 0 && ms === 0) ? dash : latency(ms)))];
  const rows = all.map(([name, g]) => [name, count(g.nodes), count(g.churn.crashes), words.rate(g.traffic_bytes_per_node_s), ...kinds.flatMap(([, of]) => cells(of(g)))]);
  // Returns one trace for each group. `compute` receives a function that reads the group's series.
  const traces = (compute) => all.map(([name], i) =>
    [name, `s${i % 8 + 1}${["", " dashed", " dotted"][i >> 3]}`, compute((series) => sums(`group.${i}.${series}`))]);
  return section("groups", "Groups",
    wide("c-groups", "Results of each group", "An operation belongs to the group of the node that started it.", null,
      scroll("Results of each group", table(["group", "nodes", "crashes", "sent per node", ...kinds.flatMap(([kind]) => [kind, "ok", "median", "p95"])], rows))),
    overTime({ id: "c-group-nodes", title: "Running nodes, by group", say: count, traces: traces((of) => share(of("node_seconds"), sums("seconds"))) }),
    overTime({ id: "c-group-traffic", title: "Bytes sent per node per second, by group", measured: true, say: words.bytes,
      traces: traces((of) => share(of("bytes"), of("node_seconds"))) }),
    kinds.flatMap(([kind]) => [
      overTime({ id: `c-group-${kind}`, title: `Successful ${kind}, by group`, note: "The y axis may not start at 0.", say: percent, nearAll: true,
        traces: traces((of) => share(of(`${kind}_ok`), of(kind))) }),
      overTime({ id: `c-group-${kind}-time`, title: `Mean duration of ${kind}, by group`, say: latency,
        traces: traces((of) => share(of(`${kind}_us`).map((us) => us / 1000), of(`${kind}_timed`))) })]));
}

/* ---- Routing tables ---- */

function buckets() {
  const { read, contacts, dead, room } = report.tables, title = "Contacts by bucket, at the end";
  if (read === 0) return null;
  const len = Math.max(contacts.findLastIndex((n) => n / read >= 0.05) + 1, 1); // Omit trailing buckets with under 0.05 contacts on average.
  const rows = contacts.slice(0, len).map((n, b) => ({ all: n / read, dead: dead[b] / read, most: Math.min(doc.churn.up / 2 ** (b + 1), room[b]) }));
  const s = scales(1, 0, Math.max(...rows.flatMap((r) => [r.all, r.most])), three), slot = (RIGHT - LEFT) / len;
  return card("c-buckets", title,
    "Average over the routing tables. Bucket n holds nodes that share n leading bits with the owner: 0 is the far half of the key space.",
    legend([["s1", "alive"], ["s2", "dead"], ["most", "maximum possible"]]),
    picture(title, s.lines, rows.map((r, b) => {
      const left = LEFT + slot * (b + 1 / 6), width = slot * 2 / 3, tip = `bucket ${b}: ${three(r.all)} contacts, ${three(r.dead)} of them dead`;
      return [bar("s1", s, left, width, 0, r.all - r.dead, tip), r.dead > 0 && bar("s2", s, left, width, r.all - r.dead, r.all, tip),
        svg("path", { class: "most", d: `M${round(left - slot / 12)},${round(s.y(r.most))}h${round(width + slot / 6)}` }),
        (len <= 16 || b % 2 === 0) && text("middle", left + width / 2, BOTTOM + 19, b)];
    })), values(title, ["bucket", "contacts", "dead", "maximum possible"], () => rows.map((r, b) => [b, three(r.all), three(r.dead), three(r.most)])));
}

// Draws a sample of the nodes on the ring of the key space, clockwise from the top, with their contacts.
function graph(g, number) {
  const MIDDLE = 280, RADIUS = 250, title = `Which nodes know each other: ${g.when}`;
  const nodes = new Map(g.sample.map((n) => [n.node, { ...n, angle: n.id_begins / 2 ** 32 * 2 * Math.PI }]));
  const x = (n) => MIDDLE + Math.sin(n.angle) * RADIUS, y = (n) => MIDDLE - Math.cos(n.angle) * RADIUS;
  const bow = (a, b) => { // Edges between neighbours stay near the ring, and long edges bend towards the centre.
    const keep = Math.max(0.05, 0.92 - 0.7 * Math.hypot(x(a) - x(b), y(a) - y(b)) / (2 * RADIUS)) / 2;
    const bend = (p, q) => round(MIDDLE + (p + q - 2 * MIDDLE) * keep);
    return `M${round(x(a))},${round(y(a))}Q${bend(x(a), x(b))},${bend(y(a), y(b))} ${round(x(b))},${round(y(b))}`;
  };
  const colour = (component) => `k${Math.min(component, 7)}`, components = [...new Set(g.sample.map((n) => n.component))].sort((a, b) => a - b);
  const edges = (component, style, part) => svg("path", { class: `edges ${style} ${colour(component)}`,
    d: [...nodes.values()].filter((n) => n.component === component).flatMap((n) => part(n).map((place) => bow(n, nodes.get(place)))).join("") });
  const id = (n) => n.id_begins.toString(16).padStart(8, "0");
  const note = `At ${time(g.at_s)}: ${g.up} nodes up${g.tables_read < g.up ? " (only a sample of their routing tables was read)" : ""}. ${
    g.components === 1 ? "Connected: 1 component" : `NOT connected: ${g.components} components`} (of ${g.largest.join(", ")} nodes).`;
  return card(`c-graph${number + 1}`, title, note, null,
  svg("svg", { viewBox: "0 0 560 560", role: "img", "aria-label": `${title}; a table with the same data follows` },
    components.map((c) => [edges(c, "far", (n) => n.knows.slice(n.near)), edges(c, "near", (n) => n.knows.slice(0, n.near))]),
    [...nodes.values()].map((n) => titled(
      svg("circle", { class: `node ${colour(n.component)}`, cx: round(x(n)), cy: round(y(n)), r: n.component === 0 ? 3.8 : 4.6 }),
      `node ${n.node}, id ${id(n)}..., ${n.knows.length} contacts in this picture`))),
  values(title, ["node", "id", "component", "knows"], () =>
    g.sample.map((n) => [n.node, `${id(n)}...`, n.component + 1, prose(n.knows.join(", "))])));
}

const tables = () => section("tables", "Routing tables",
  overTime({ id: "c-stale", title: "Stale contacts", shape: "filled", say: percent,
    note: "Percentage of contacts whose node is down, from a sample of two routing tables per second.",
    traces: [["dead contacts", "s2", share(sums("contacts_dead"), sums("contacts_seen"))]] }),
  buckets(), report.graphs.map(graph));

function settings() {
  const rows = report.settings.split("\n\n").flatMap((part) => {
    const [header, ...lines] = part.trim().split("\n");
    return lines.map((row) => [h("code", {}, `${header.slice(1, -1).replace(" ", ".")}.${row.split(" =")[0]}`), prose(row.slice(row.indexOf("=") + 2))]);
  });
  return section("settings", "Settings", wide("c-settings", "The scenario as it ran",
    "Settings that are not listed were off or had their defaults.", null, scroll("The scenario as it ran", table(["setting", "value"], rows))));
}

/* ---- Invariants ---- */

function checks() {
  const { violated, failures } = doc.invariants, name = (c) => h("code", {}, c.invariant);
  return section("checks", "Invariants",
    failures.length > 0 && wide("c-failures", "Violations", null, null,
      scroll("Violations", table(["invariant", "at", "details"], failures.map((f) => [name(f), `${f.at_s.toFixed(3)} s`, prose(withGroup(f.text))]))),
      violated > failures.length && h("p", {}, `and ${count(violated - failures.length)} more.`)),
    wide("c-claims", "Invariant checks",
      "Each event or routing table that is checked counts once. The invariants are described in docs/reference/simulator.md, \"Invariants\".", null,
      scroll("Invariant checks", table(["invariant", "checked", "violated", ""], report.invariants.map((c) => [name(c), count(c.checked),
        count(c.violated), prose(c.violated > 0 ? mark(false, "\u2717\u00a0violated") : doc.ended_early ? "holds so far" : mark(true, "\u2713\u00a0holds"))])))));
}

/* ---- The page ---- */

function foot() {
  const wall = Math.max(doc.wall_s, 1e-6), pace = `${three(doc.virtual_s / wall)} x real time, ${count(doc.events / wall)} events per second`;
  return h("footer", {}, h("p", {}, "Everything except this timing is reproducible from the seed. The run took ",
    `${time(wall)}: ${pace}. ${report.version}`));
}

function draw(json) {
  doc = JSON.parse(json.replace(/"seed":(\d+)/g, '"seed":"$1"')); // A seed has up to 63 bits, but a JavaScript number holds only 53.
  report = doc.report;
  doc.virtual_s = Math.max(doc.virtual_s, 1e-6); // The time axes divide by this value.
  windows = windowsOf();
  allFaults = [...report.faults, ...crashes()];
  document.title = `${doc.scenario}, seed ${doc.seed} - ghostnet sim`;
  document.body.prepend(head(), h("main", {}, criteria(), glance(), report.timeline && timeline(), report.baseline && baseline(),
    report.sequences.length > 0 && section("sequence", "Events before the violation", report.sequences.filter((s) => s.events.length > 0).map(sequence)),
    happened(), doc.groups && groups(), doc.workload ? workload() : [doc.lookups.judged > 0 && lookups(), doc.values.puts > 0 && stored(), traffic(),
    doc.sealing.fidelity === "quic" && streams(), tables()], report.settings && settings(), checks()), foot());
  for (const scene of document.querySelectorAll(".scene")) scene.scrollTop = scene.scrollHeight;
  requestAnimationFrame(() => setTimeout(fillTables));
  const details = [...document.querySelectorAll("details")];
  let open = []; // All tables are expanded for printing, and restored afterwards.
  addEventListener("beforeprint", () => {
    fillTables();
    open = details.filter((d) => d.open);
    details.forEach((d) => (d.open = true));
  });
  addEventListener("afterprint", () => details.forEach((d) => (d.open = open.includes(d))));
}

if (globalThis.document) draw(document.getElementById("data").textContent); // Tests import `words` without a DOM.
