// batch.js - a form that imports a file of keys, or writes several keys of a space in one batch.

import * as api from "./api.js";
import { h, act, confirm, field, sentence, toast } from "./dom.js";
import { count } from "./format.js";
import { visitKeys } from "./listing.js";

const WARNINGS_SHOWN = 10, KEYS_SHOWN = 10;
const BYTES_MAX = 4 * 1024 * 1024;
const TOO_LARGE = "a batch can have at most 4,096 keys and 4 MiB. Use 'ghostnet kv import' for larger files";

async function readFile(file) {
  if (file.size > BYTES_MAX) throw new Error(TOO_LARGE);
  const bytes = new Uint8Array(await file.arrayBuffer());
  try {
    return new TextDecoder({ 255: "utf-16le", 254: "utf-16be" }[bytes[0]] ?? "utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw new Error(`cannot read ${file.name}: expected UTF-8 or UTF-16 text`);
  }
}

// Returns false if the operations would replace existing values, and the user does not agree.
async function confirmReplacing(space, operations) {
  const written = new Set(operations.map((operation) => operation.key)), existing = [];
  const isComplete = await visitKeys(space, (entries) => existing.push(...entries.map((entry) => entry.key).filter((key) => written.has(key))));
  if (!isComplete) return confirm("This space is too large to search for the imported keys. Replace the values of those that already exist?");
  return existing.length === 0 || confirm(`${count(existing.length, "key already exists", "keys already exist")}:\n${existing.slice(0, KEYS_SHOWN).join("\n")}\nReplace the current values?`);
}

// Creates the form for the replicated space with the id `space`.
export function batch(space) {
  const lines = h("textarea", { rows: 6, required: true, spellcheck: "false" });
  const file = h("input", { type: "file" }), button = h("button", {}, "Write all");
  file.addEventListener("change", act(button, async () => {
    if (file.files.length > 0) lines.value = await readFile(file.files[0]);
  }));
  const form = h("form", { onsubmit: act(button, async () => {
    const { operations, warnings } = await api.ask("POST", "/v1/import/parse", { text: lines.value });
    if (warnings.length > 0 && !confirm(`${count(warnings.length, "warning")}:\n${warnings.slice(0, WARNINGS_SHOWN).map(sentence).join("\n")}\nWrite the keys anyway?`)) return;
    if (!await confirmReplacing(space, operations)) return;
    await api.ask("POST", `/v1/kv/${space}`, { operations });
    toast(`Wrote ${count(operations.length, "key")}.`);
    form.reset();
  }) }, field("File to import", file), field("Lines", lines,
    "KEY=VALUE lines, or another format of ghostnet kv import. Either all lines take effect, or none does."),
  h("p", { class: "buttons" }, button));
  return h("details", {}, h("summary", {}, "Import or write several keys"), form);
}
