// exclusions.js - checks the patterns of a share beforehand, and ends earlier links that still serve the excluded files.

import * as api from "./api.js";
import { loadEntries } from "./browse.js";
import { confirm } from "./dom.js";
import { count, short } from "./format.js";
import { state, loadFiles } from "./state.js";

const PATHS_SHOWN = 5;

// Returns false if a pattern matches nothing in any of `paths`, and the user wants to correct it.
export async function confirmPatterns(paths, exclude) {
  if (exclude.length === 0) return true;
  let unmatched = exclude;
  for (const path of paths) { // Every path is checked, because the node may refuse one of them.
    const result = await api.ask("POST", "/v1/exclusions/check", { path, exclude });
    unmatched = unmatched.filter((pattern) => result.unmatched.includes(pattern));
  }
  return unmatched.length === 0 || confirm(`These patterns match nothing, so they exclude nothing:\n${unmatched.join("\n")}\nShare anyway?`);
}

// Returns the paths of the files that the share `earlier` serves from the folder of `shared`, and that `shared` lacks.
async function servedOnlyBy(earlier, shared) {
  const [before, after] = await Promise.all([earlier, shared].map((share) => loadEntries(share.root, Infinity)));
  const prefix = `${shared.path}/`.slice(earlier.path.length + 1), kept = new Set(after.entries.map((entry) => prefix + entry.path));
  return before.entries.filter(({ id, local, path }) => id !== null && local && path.startsWith(prefix) && !kept.has(path)).map((entry) => entry.path);
}

// Offers to stop each earlier share of the folder `shared`, or of a folder above it, that serves a file which `shared` omits.
export async function endEarlierLinks(shared) {
  const containsShared = (file) => file.kind === "folder" && file.path !== null && `${shared.path}/`.startsWith(`${file.path}/`);
  for (const earlier of state.files.filter((file) => file.root !== shared.root && file.state !== "fetching" && containsShared(file))) {
    const paths = await servedOnlyBy(earlier, shared);
    if (paths.length === 0 || !confirm(`The earlier link of ${earlier.name} (${short(earlier.root)}) still serves ${count(paths.length, "file")} that the new link omits:\n`
      + `${paths.slice(0, PATHS_SHOWN).join("\n")}\nStop sharing the earlier link? Peers that have downloaded it keep their copies.`)) continue;
    await api.ask("DELETE", `/v1/files/${earlier.root}`);
    await loadFiles();
  }
}
