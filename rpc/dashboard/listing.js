// listing.js - reads the keys of a space beyond one page, and counts them.

import * as api from "./api.js";
import { count } from "./format.js";
import { change } from "./state.js";

const PAGE = 1000, PAGES_MAX = 100;
const PAUSE_FACTOR = 20; // The pause after a count lasts this many times as long as the count, which bounds the node's work.
export const KEYS_MAX = PAGE * PAGES_MAX;

// Passes each page of keys to `visit`. Returns false if the space has more than KEYS_MAX keys, which are not all visited.
export async function visitKeys(space, visit, { writers = false } = {}) {
  for (let pages = 0, after = ""; pages < PAGES_MAX; pages++) {
    const { entries, more } = await api.get(`/v1/kv/${space}?limit=${PAGE}&writers=${Number(writers)}&after=${encodeURIComponent(after)}`);
    visit(entries);
    if (!more) return true;
    after = entries.at(-1).key;
  }
  return false;
}

// Returns the entry of `key` in the listing at `path`, or undefined. A key sorts before the other keys that start with it.
export async function findKey(path, key) {
  const { entries } = await api.get(`${path}?limit=1&writers=1&prefix=${encodeURIComponent(key)}`);
  return entries.find((entry) => entry.key === key);
}

/* ---- Counts ---- */

// The node's own count includes the records of deleted and expired keys, so the keys are counted here.
const counts = new Map(); // Maps the id of a space to {keys, isComplete, mark, firstExpiry, pauseEnd}.
let isCounting = false;

async function countKeys({ id, mark, entries: stored }) {
  const began = Date.now();
  let keys = 0, firstExpiry = Infinity;
  const isComplete = stored === 0 || await visitKeys(id, (entries) => {
    keys += entries.length;
    firstExpiry = Math.min(firstExpiry, ...entries.map((entry) => entry.expires * 1000 || Infinity));
  });
  return { keys, isComplete, mark, firstExpiry, pauseEnd: Date.now() + PAUSE_FACTOR * (Date.now() - began) };
}

function needsCount(space) {
  const last = counts.get(space.id);
  if (space.role === "keeper") return false; // A storage-only replica cannot read the keys.
  if (!last) return true;
  const mayHaveChanged = last.mark !== space.mark || Date.now() >= last.firstExpiry;
  return mayHaveChanged && Date.now() >= last.pauseEnd;
}

// Counts the keys of those `spaces` that may have changed, and reports each result as a change of the part "counts".
export async function updateCounts(spaces) {
  if (isCounting) return;
  isCounting = true;
  for (const space of spaces.filter(needsCount)) {
    counts.set(space.id, await countKeys(space).catch(() => undefined));
    change("counts");
  }
  isCounting = false;
}

// Returns the number of keys in a space, or -1 if that number is unknown.
export const keyCount = (space) => counts.get(space.id)?.keys ?? -1;

export function describeKeyCount(space) {
  const last = counts.get(space.id);
  return last ? `${last.isComplete ? "" : "over "}${count(last.keys, "key")}` : "";
}
