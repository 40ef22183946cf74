// diff.js - compares two texts line by line, and applies an edit without changing the endings of the lines.

const CELLS_MAX = 4e6; // A larger changed region is split before it is aligned.
const CONTEXT = 2;
const RUN_MAX = 200; // Consecutive lines of one text are cut off here, so that they do not hide the other text.

const marked = (sign, lines) => lines.map((line) => ({ sign, line }));

// Maps each line to its index, or to -1 if the line is repeated.
const indexLines = (lines) => lines.reduce((map, line, i) => map.set(line, map.has(line) ? -1 : i), new Map());

// Splits both lists at a line that occurs once in each. Without such a line, all lines count as changed.
function alignHalves(a, b) {
  const [inA, inB] = [a, b].map(indexLines), anchors = a.filter((line) => inA.get(line) >= 0 && inB.get(line) >= 0);
  if (anchors.length === 0) return [...marked("-", a), ...marked("+", b)];
  const line = anchors[anchors.length >> 1], i = inA.get(line), j = inB.get(line);
  return [...align(a.slice(0, i), b.slice(0, j)), { sign: " ", line }, ...align(a.slice(i + 1), b.slice(j + 1))];
}

// Aligns two lists of lines along their longest common subsequence.
function align(a, b) {
  if (a.length * b.length > CELLS_MAX) return alignHalves(a, b);
  const width = b.length + 1, common = new Uint16Array((a.length + 1) * width), at = (i, j) => common[i * width + j], result = [];
  for (let i = a.length - 1; i >= 0; i--)
    for (let j = b.length - 1; j >= 0; j--) common[i * width + j] = a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    const sign = a[i] === b[j] ? " " : j === b.length || (i < a.length && at(i + 1, j) >= at(i, j + 1)) ? "-" : "+";
    result.push({ sign, line: sign === "+" ? b[j] : a[i] });
    if (sign !== "+") i++;
    if (sign !== "-") j++;
  }
  return result;
}

// Works like align, and skips the common first and last lines cheaply.
function alignAll(a, b) {
  const shorter = Math.min(a.length, b.length);
  let head = 0, tail = 0;
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  return [...marked(" ", a.slice(0, head)), ...align(a.slice(head, a.length - tail), b.slice(head, b.length - tail)), ...marked(" ", a.slice(a.length - tail))];
}

// Returns `edited`, in which a browser has ended every line with LF, with the line endings of `original`.
// A changed line keeps the ending of the line that it replaces, and an added line gets that of the line before it.
export function restoreLineEndings(original, edited) {
  const endings = original.match(/\r\n?|\n/g) ?? [], lines = [];
  let next = 0, replaced = [], ending = endings[0] ?? "\n";
  for (const { sign, line } of alignAll(original.split(/\r\n?|\n/), edited.split("\n"))) {
    if (sign === " ") replaced = [];
    if (sign !== "+") replaced.push(endings[next++]);
    if (sign === "-") continue;
    ending = replaced.shift() ?? ending;
    lines.push(line, ending);
  }
  return lines.slice(0, -1).join("");
}

function shortenRuns(rows) {
  let run = 0;
  return rows.flatMap((row, i) => {
    run = row.sign === rows[i - 1]?.sign ? run + 1 : 1;
    if (run <= RUN_MAX) return row;
    return row.sign === rows[i + 1]?.sign ? [] : { sign: "…", line: `${run - RUN_MAX} more not shown` };
  });
}

// Returns {sign, line} for the changed lines and their context. The sign is "-" for a line of only the first text, "+" for a
// line of only the second, " " for a common line, and "…" for omitted lines. Line endings are ignored.
export function diff(first, second) {
  const all = alignAll(...[first, second].map((text) => text.replace(/\r?\n$/, "").split(/\r?\n/)));
  const shown = all.map((_, i) => all.slice(Math.max(0, i - CONTEXT), i + CONTEXT + 1).some(({ sign }) => sign !== " "));
  return shortenRuns(all.flatMap((row, i) => (shown[i] ? row : shown[i - 1] ? { sign: "…", line: "" } : [])));
}
