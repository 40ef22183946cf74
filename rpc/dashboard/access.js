// access.js - the Access page, which lists who can use what, and creates and revokes invitations.

import * as api from "./api.js";
import { h, act, text, confirm, copyButton, field, keyed, sentence, toast } from "./dom.js";
import { isId, short, until } from "./format.js";
import { nameOf } from "./names.js";
import { describe, planRemoval } from "./removal.js";
import { repeat } from "./state.js";
import { Table } from "./table.js";

const OPEN_TO = { anyone: "any device", "network-key": "any device with the network key", link: "any device that has a link",
  ticket: "any device that has a current ticket" };
const LIFETIMES = [[3600, "1 hour"], [86400, "1 day"], [604800, "7 days"]];
const permission = (item) => `${item.right}: ${describe(item)}`;
const admission = ({ kind, id, label }) => (kind === "unknown" ? "admission unknown" : `admitted by the ${kind} ${label ?? id}`);
const granted = (item) => permission(item) + (item.kind === "folder" || item.kind === "space" ? `, ${admission(item.admission)}` : "");
const deviceName = (d) => (d.name ?? (d.label ? `${short(d.id)} (${d.label})` : short(d.id))) + (d.removed ? ", removed" : "");

// Returns {name, allows, expires, used, path} for each invitation, ticket and token. DELETE `path` revokes it.
function credentialsOf({ tickets, tokens }) {
  const pathOf = (t) => (t.type === "invitation" ? `/v1/invitations/${t.id}`
    : t.for.id ? `/v1/${t.for.kind}s/${t.for.id}/writers/${t.id}` : `/v1/services/${api.part(t.for.name)}/tickets/${api.part(t.id)}`);
  const scopeOf = (t) => [...t.spaces.map((id) => `space ${nameOf(id)}`), ...t.topics.map((topic) => `topic ${topic}`)].join(", ") || "the entire node";
  return [
    ...tickets.map((t) => ({ name: `${t.type} ${isId(t.id) ? short(t.id) : t.id}${t.name && ` (${t.name})`}`, expires: t.expires, path: pathOf(t),
      allows: permission({ ...t.for, right: t.right }) + (t.once ? ", for one device" : ""), used: t.devices.map(nameOf).join(", "),
      remark: t.for.id ? " A device that has joined can still read." : "" })),
    ...tokens.map((t) => ({ name: `token ${t.name}`, allows: `${t.read_only ? "read" : "write"}: ${scopeOf(t)}`, expires: t.expires, path: `/v1/tokens/${t.name}`, remark: "" })),
    { name: "the file api.token", allows: "control: the entire node" },
  ];
}

function invitationForm(onCreated) {
  const space = h("select", { required: true }), right = h("select", {}, h("option", { value: "read" }, "Read"), h("option", { value: "write" }, "Read and write"));
  const lifetime = h("select", {}, LIFETIMES.map(([value, label]) => h("option", { value }, label)));
  const devices = h("select", {}, h("option", { value: "one" }, "One device"), h("option", { value: "many" }, "Up to 32 devices"));
  const button = h("button", {}, "Create an invitation"), invitation = h("code", { class: "long" });
  const result = h("div", { class: "copyable", hidden: true }, invitation, copyButton(() => invitation.textContent, "the invitation"));
  const form = h("form", { onsubmit: act(button, async () => {
    const created = await api.ask("POST", "/v1/invitations", { space: space.value, right: right.value, ttl_s: Number(lifetime.value), once: devices.value === "one" });
    text(invitation, created.ticket);
    result.hidden = false;
    toast("Use the invitation in place of a ticket, while this node is running.");
    await onCreated();
  }) }, field("Folder or space", space), field("Access", right), field("Expires after", lifetime), field("Valid for", devices), button, h("div", { role: "status" }, result));
  const section = h("section", { class: "narrow", "aria-label": "New invitation", hidden: true }, h("h2", {}, "New invitation"), form);
  return { section, update(spaces) {
    keyed(space, spaces, (s) => s.id, (s) => h("option", { value: s.id }), (option, s) => text(option, describe(s)));
    section.hidden = spaces.length === 0;
  } };
}

export default {
  path: "/access",
  needs: "/v1/access",
  title: "Access",
  show(main) {
    const removal = h("section", { tabindex: "-1", "aria-label": "Removal" }), problem = h("p", { class: "empty", hidden: true });
    const removeButton = (d) => h("button", { type: "button", class: "quiet", "aria-label": `Remove ${nameOf(d.id)}`, onclick: act(null, () => planRemoval(d.id, removal, load)) }, "Remove");
    const readmitButton = (d) => h("button", { type: "button", class: "quiet", "aria-label": `Readmit ${nameOf(d.id)}`, onclick: act(null, async () => {
      if (!confirm(`Stop refusing ${nameOf(d.id)}? Each folder or space needs a rekey that gives it the key.`)) return;
      await api.ask("DELETE", `/v1/access/removed/${d.id}`);
      await load();
    }) }, "Readmit");
    const revokeButton = (c) => h("button", { type: "button", class: "quiet", "aria-label": `Revoke the ${c.name}`, onclick: act(null, async () => {
      if (!confirm(`Revoke the ${c.name}?${c.remark}`)) return;
      await api.ask("DELETE", c.path);
      await load();
    }) }, "Revoke");
    const parts = [
      ["Devices", (all) => all.devices, (d) => d.id, [
        { name: "Device", sort: (d) => d.name ?? `~${d.id}`, cell: deviceName },
        { name: "Can use", kind: "most wrap", stamp: (d) => d.permissions.map(granted).join(),
          cell: (d) => h("div", {}, d.permissions.length ? d.permissions.map((p) => h("div", {}, granted(p))) : "no permission of its own") },
        { name: "", stamp: deviceName, cell: (d) => h("div", {}, removeButton(d), d.removed && readmitButton(d)) }]],
      ["Open to unknown devices", (all) => all.open, (p) => `${p.basis} ${p.kind} ${p.id} ${p.name}`, [
        { name: "Open to", sort: (p) => p.basis, cell: (p) => OPEN_TO[p.basis] },
        { name: "Can use", kind: "most wrap", cell: permission }]],
      ["Tickets and tokens", credentialsOf, (c) => c.path, [
        { name: "Name", sort: (c) => c.name, cell: (c) => c.name },
        { name: "Allows", kind: "most wrap", cell: (c) => c.allows },
        { name: "Expires", sort: (c) => c.expires ?? Infinity, cell: (c) => (c.expires ? until(c.expires) : "never") },
        { name: "Used by", kind: "wrap", cell: (c) => c.used },
        { name: "", stamp: (c) => c.name, cell: (c) => (c.path ? revokeButton(c) : "") }]],
    ].map(([title, rowsOf, key, columns]) => {
      const table = new Table(title, columns, key, "cards");
      return { rowsOf, table, section: h("section", { hidden: true }, h("h2", {}, title), table.element) };
    });
    const invitations = invitationForm(load);
    async function load() {
      const all = await api.get("/v1/access");
      for (const { rowsOf, table, section } of parts) {
        table.show(rowsOf(all));
        section.hidden = table.rows.length === 0;
      }
      invitations.update(all.open.filter((p) => p.basis === "ticket"));
      problem.hidden = true;
    }
    main.append(h("h1", {}, "Access"), problem, parts[0].section, removal, parts[1].section, parts[2].section, invitations.section);
    load().catch((error) => {
      text(problem, sentence(error.message));
      problem.hidden = false;
    });
    return repeat(load, 3000);
  },
};
