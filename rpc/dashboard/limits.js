// limits.js - the Limits page, which shows and changes the node's resource limits.

import * as api from "./api.js";
import { h, text, attribute, act, toast } from "./dom.js";
import { bytes } from "./format.js";
import { repeat } from "./state.js";
import { Table } from "./table.js";

const WORDS = {
  up: ["Upload rate", "total for all peers"],
  down: ["Download rate", "total from all peers"],
  "peer-up": ["Upload rate per peer", "keeps one peer from using all upload bandwidth"],
  "peer-down": ["Download rate per peer", "keeps one peer from using all download bandwidth"],
  month: ["Monthly traffic", "sent and received in any 30 days; transfers pause at the limit"],
  memory: ["Memory", "for connections, transfers and tables"],
  connections: ["Connections", "peers that are connected at the same time"],
  "new-peers": ["New peers", "new peers that may connect per second"],
  fetched: ["Downloads in the data folder", "the least recently used files are deleted first, except pinned files and last copies"],
  uploaded: ["Uploads in the data folder", "files that were uploaded through the dashboard or the API"],
  "store-max": ["Records of other nodes", "values that this node stores for the network; a change needs a restart"],
};

export function amount(value, unit) {
  if (!unit.startsWith("bytes")) return `${value.toLocaleString("en")}${unit.endsWith("/s") ? "/s" : ""}`;
  return bytes(value) + (unit.endsWith("/s") ? "/s" : "");
}

// Formats a limit in the syntax of config.ini, without rounding.
function exact(limit) {
  if (limit.value === 0) return "";
  for (const [unit, size] of limit.unit.startsWith("bytes") ? [["GB", 1e9], ["MB", 1e6], ["kB", 1e3]] : [])
    if (limit.value % size === 0) return `${limit.value / size}${unit}`;
  return String(limit.value);
}

// `keep` is the checkbox that decides whether a change is saved for later starts.
function editor(limit, keep, onChanged) {
  const [name] = WORDS[limit.name] ?? [limit.name];
  const value = h("input", { type: "text", autocomplete: "off", spellcheck: "false", size: 8, value: exact(limit), placeholder: "no limit", "aria-label": `New limit: ${name}` });
  const save = h("button", { class: "quiet", "aria-label": `Set ${name}` }, "Set");
  return h("form", { class: "actions limit", onsubmit: act(save, async () => {
    const wanted = value.value.trim() || "0";
    const result = await api.ask("POST", "/v1/limits", { name: limit.name, value: wanted, save: keep.checked }).catch((error) => {
      if (!error.message.startsWith("cannot save")) throw error;
      throw new Error(`${error.message}. To change the limit until the node stops, turn off “Save changes”`);
    });
    onChanged(result);
    const change = `${name}: ${wanted === "0" ? "no limit" : wanted}`;
    toast(!keep.checked ? `${change} until the node stops.` : `${change}, saved.${result.needs_restart ? " Restart the node to apply it." : ""}`);
  }) }, value, save);
}

// Returns the settings that the node's environment defines. A read-only token cannot list them.
const loadEnvironment = () => api.get("/v1/config").then(({ settings }) => settings.filter((s) => s.source === "environment"), () => []);
const settingOf = (limit) => (limit.name === "connections" ? "connections-max" : limit.name);

const environmentSection = (settings) => h("section", { class: "narrow", "aria-label": "Environment", hidden: settings.length === 0 }, h("h2", {}, "Settings from the environment"),
  h("p", { class: "note" }, "The dashboard and config.ini cannot change these settings. Change their GHOSTNET_SET_ variables, and restart the node."),
  h("dl", { class: "facts" }, settings.map((s) => h("div", {}, h("dt", {}, `${s.section}.${s.name}`), h("dd", { class: "long" }, s.value)))));

export default {
  path: "/limits",
  needs: "/v1/limits",
  title: "Limits",
  show(main) {
    let environment = null;
    const isFixed = (limit) => environment.some((s) => s.name === settingOf(limit) && (s.section === "limits" || s.name.endsWith("-max")));
    const idle = h("p", { class: "note" }), keep = h("input", { type: "checkbox", checked: true });
    const table = new Table("Limits", [
      { name: "Limit", kind: "most wrap", stamp: (l) => l.name, cell: (l) => h("span", {}, h("b", {}, WORDS[l.name]?.[0] ?? l.name), " ", h("small", { class: "label" }, WORDS[l.name]?.[1] ?? l.help)) },
      { name: "Now", kind: "number", sort: (l) => l.value, cell: (l) => (l.value ? amount(l.value, l.unit) + (l.scheduled ? " (scheduled)" : "") : "none") },
      { name: "Used", kind: "number extra", sort: (l) => l.used ?? -1, cell: (l) => (l.used === null ? "" : amount(l.used, l.unit)) },
      { name: "", label: "State", stamp: (l) => l.binds, cell: (l) => h("span", { "data-status": l.binds && "warn" }, l.binds ? "reached" : "") },
      { name: "New limit", stamp: (l) => l.value, cell: (l) => (isFixed(l) ? "Set by the environment" : editor(l, keep, show)) },
    ], (l) => l.name, "cards");
    function show({ limits, idle_month: month }) {
      table.show(limits);
      text(idle, month === null ? "Idle traffic has not been measured yet. The measurement needs two minutes without transfers." : `Idle traffic is about ${bytes(month)} per month.`);
      attribute(idle, "hidden", false);
    }
    const fixed = h("div");
    async function load() {
      if (!environment) fixed.replaceChildren(environmentSection(environment = await loadEnvironment()));
      show(await api.get("/v1/limits"));
    }
    main.append(h("h1", {}, "Limits"), h("div", {}, h("p", {}, "Enter a rate such as 200kB or 20 Mbit/s, or a size such as 50GB, or leave a field empty for no limit."),
      h("label", { class: "entry" }, keep, h("span", {}, "Save changes, so that they survive a restart"))),
      table.element, idle, fixed);
    load().catch((error) => toast(error.message, true));
    return repeat(load, 3000);
  },
};
