// listing.js - reads the keys of a space beyond one page, and counts them.

import * as api from "./api.js";
import { count } from "./format.js";
import { change } from "./state.js";

const PAGE = 1000, PAGES_MAX = 10; // A page costs about 200 kB.
const PAUSE_FACTOR = 20; // The pause after a count lasts this many times as long as the count, which bounds the node's work.
const LARGE_PAUSE_MS = 60000; // A space that has filled a page rarely shrinks below that size.
export const KEYS_MAX = PAGE * PAGES_MAX;

// Passes each page of keys to `visit`. Returns false if the space has more than KEYS_MAX keys, which are not all visited.
export async function visitKeys(space, visit, { writers = false } = {}) {
  for (let pages = 0, after = ""; pages < PAGES_MAX; pages++) {
    const { entries, more } = await api.get(`/v1/kv/${space}?limit=${PAGE}&writers=${Number(writers)}&hosts=${Number(writers)}&after=${encodeURIComponent(after)}`);
    visit(entries);
    if (!more) return true;
    after = entries.at(-1).key;
  }
  return false;
}

// Returns the entry of `key` in the listing at `path`, or undefined. A key sorts before the other keys that start with it.
export async function findKey(path, key) {
  const { entries } = await api.get(`${path}?limit=1&hosts=1&prefix=${encodeURIComponent(key)}`);
  return entries.find((entry) => entry.key === key);
}

/* ---- Counts ---- */

// The node's own count includes the records of deleted and expired keys. The keys are therefore counted here if they fit
// into one page, and the node's count is otherwise shown as an upper bound.
const counts = new Map(); // Maps the id of a space to {keys, isComplete, mark, firstExpiry, pauseEnd}.
let isCounting = false;

async function countKeys({ id, mark, entries: stored }) {
  const began = Date.now();
  const { entries, more } = stored === 0 ? { entries: [] } : await api.get(`/v1/kv/${id}?limit=${PAGE}&writers=0`);
  const firstExpiry = Math.min(...entries.map((entry) => entry.expires * 1000 || Infinity));
  const pause = Math.max(PAUSE_FACTOR * (Date.now() - began), more ? LARGE_PAUSE_MS : 0);
  return { keys: entries.length, isComplete: !more, mark, firstExpiry, pauseEnd: Date.now() + pause };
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

// Returns the number of keys in a space or its upper bound, or -1 if neither is known.
export function keyCount(space) {
  const last = counts.get(space.id);
  if (!last) return -1;
  return last.isComplete ? last.keys : space.entries;
}

export function describeKeyCount(space) {
  const last = counts.get(space.id);
  return last ? `${last.isComplete ? "" : "up to "}${count(keyCount(space), "key")}` : "";
}
