// tokens.js - the Tokens page, which creates, lists and revokes API tokens with limited permissions.

import * as api from "./api.js";
import { h, text, attribute, act, copyButton, field, sentence, toast, confirm } from "./dom.js";
import { until } from "./format.js";
import { nameOf } from "./names.js";
import { repeat } from "./state.js";
import { Table } from "./table.js";

const listOf = (input) => input.value.split(",").map((word) => word.trim()).filter(Boolean);
const keyOf = (token) => `${token.name} ${token.shared}`;

/** Describes the data that a token can use, and the web origins that can use the token. */
export function scopeOf({ spaces, topics, files, metrics, origins }) {
  const scopes = [...spaces.map((id) => `space ${nameOf(id)}`), ...topics.map((topic) => `topic ${topic}`), ...(files ? ["files"] : []),
    ...(metrics ? ["metrics"] : [])];
  return (scopes.join(", ") || "the entire node") + (origins.length ? `, for pages of ${origins.join(", ")}` : "");
}

// Returns {element, hideIfRevoked}. That function receives the current tokens.
function createForm(onCreated) {
  const input = (more) => h("input", { type: "text", spellcheck: "false", autocomplete: "off", ...more });
  const name = input({ required: true }), spaces = input(), topics = input(), origins = input();
  const yesOrNo = () => h("select", {}, h("option", { value: "" }, "No"), h("option", { value: "yes" }, "Yes"));
  const files = yesOrNo(), metrics = yesOrNo();
  const access = h("select", {}, h("option", { value: "read" }, "Read-only"), h("option", { value: "write" }, "Read and write"));
  const lifetime = h("select", {}, ...[["", "Never"], [3600, "In 1 hour"], [86400, "In 1 day"], [30 * 86400, "In 30 days"], [365 * 86400, "In 1 year"]]
    .map(([value, label]) => h("option", { value: String(value) }, label)));
  const button = h("button", {}, "Create a token"), token = h("code", { class: "long" });
  const result = h("div", { class: "copyable", hidden: true }, token, copyButton(() => token.textContent, "the token"));
  let shownName = null;
  function hideIfRevoked(tokens) {
    if (tokens.some((t) => t.name === shownName && !t.shared)) return;
    text(token, "");
    result.hidden = true;
  }
  const element = h("form", { onsubmit: act(button, async () => {
    const created = await api.ask("POST", "/v1/tokens", { name: name.value.trim(), read_only: access.value === "read",
      files: files.value === "yes", metrics: metrics.value === "yes", origins: listOf(origins), ...(lifetime.value && { ttl: Number(lifetime.value) }),
      ...(spaces.value.trim() && { spaces: listOf(spaces) }), ...(topics.value.trim() && { topics: listOf(topics) }) });
    shownName = created.name;
    text(token, created.token);
    result.hidden = false;
    toast("Copy the token now. It cannot be shown again.");
    await onCreated();
  }) }, field("Name", name), field("Access", access), field("Expires", lifetime),
  field("Spaces", spaces, "Names or ids, separated by commas. A read-only token without spaces, topics, files and metrics can read the entire node."),
  field("Topics", topics, "Separated by commas."), field("Files", files, "Allows reading files by their links and, with write access, adding files."),
  field("Metrics", metrics, "Allows reading /metrics, for example for Prometheus."),
  field("Origins", origins, "The web sites that may use the token, such as http://localhost:8000, separated by commas."),
  button, h("div", { role: "status" }, result));
  return { element, hideIfRevoked };
}

export default {
  path: "/tokens",
  needs: "/v1/tokens",
  title: "Tokens",
  show(main) {
    const revokeButton = (token) => h("button", { type: "button", class: "quiet", "aria-label": `Revoke ${token.name}`, onclick: act(null, async () => {
      if (!confirm(`Revoke the token ${token.name}? Programs that use it lose access immediately.`)) return;
      await api.ask("DELETE", `/v1/tokens/${token.name}`);
      await load();
    }) }, "Revoke");
    const table = new Table("Limited tokens", [
      { name: "Name", sort: (t) => t.name, cell: (t) => t.name },
      { name: "Access", cell: (t) => (t.read_only ? "read-only" : "read and write") },
      { name: "Expires", sort: (t) => t.expires ?? Infinity, cell: (t) => (t.expires ? until(t.expires) : "never") },
      { name: "Applies to", kind: "most wrap", cell: scopeOf },
      { name: "", cell: (t) => (t.shared ? h("span", {}, "From token-list") : revokeButton(t)), stamp: keyOf },
    ], keyOf, "cards");
    const none = h("p", { class: "empty" });
    const form = createForm(load);
    let turns = 0;
    async function load() {
      const turn = ++turns, { tokens } = await api.get("/v1/tokens");
      if (turn !== turns) return; // An older list would lack a token that has just been created.
      form.hideIfRevoked(tokens);
      table.show(tokens);
      attribute(table.element, "hidden", tokens.length === 0);
      attribute(none, "hidden", tokens.length > 0);
      text(none, "No limited tokens yet. A limited token lets a program use the API without full control of the node.");
    }
    table.element.hidden = true;
    main.append(h("h1", {}, "Tokens"), h("div", {}, table.element, none),
      h("section", { class: "narrow", "aria-label": "New token" }, h("h2", {}, "New token"), form.element));
    load().catch((error) => text(none, sentence(error.message)));
    return repeat(load, 3000);
  },
};
