// access.js - the part of the Devices page that lists the tickets, the tokens, and the permissions of unknown devices.

import * as api from "./api.js";
import { h, actionButton, confirm } from "./dom.js";
import { isId, short, until } from "./format.js";
import { nameOf } from "./names.js";
import { describe } from "./removal.js";
import { loadAccess } from "./state.js";
import { Table } from "./table.js";
import { scopeOf } from "./tokens.js";

const OPEN_TO = { anyone: "any device", "network-key": "any device with the network key", link: "any device that has a link",
  ticket: "any device that has a current ticket" };
const permission = (item) => `${item.right}: ${describe(item)}`;

// Returns {name, allows, expires, used, path} for each invitation, ticket and token. DELETE `path` revokes it.
function credentialsOf({ tickets, tokens }) {
  const pathOf = (t) => (t.type === "invitation" ? `/v1/invitations/${t.id}`
    : t.for.id ? `/v1/${t.for.kind}s/${t.for.id}/writers/${t.id}` : `/v1/services/${api.part(t.for.name)}/tickets/${api.part(t.id)}`);
  return [
    ...tickets.map((t) => ({ name: `${t.type} ${isId(t.id) ? short(t.id) : t.id}${t.name && ` (${t.name})`}`, expires: t.expires, path: pathOf(t),
      allows: permission({ ...t.for, right: t.right }) + (t.offered_to ? `, offered to ${nameOf(t.offered_to)}` : t.once ? ", for one device" : ""), used: t.devices.map(nameOf).join(", "),
      remark: t.for.id ? " A device that has joined can still read." : "" })),
    ...tokens.map((t) => ({ name: `token ${t.name}`, allows: `${t.read_only ? "read" : "write"}: ${scopeOf(t)}`, expires: t.expires, path: `/v1/tokens/${t.name}`, remark: "" })),
    { name: "the file api.token", allows: "control: the entire node" },
  ];
}

const revokeButton = (c) => actionButton("Revoke", async () => {
  if (!confirm(`Revoke the ${c.name}?${c.remark}`)) return;
  await api.ask("DELETE", c.path);
  await loadAccess();
}, { class: "quiet", "aria-label": `Revoke the ${c.name}` });

// Returns {element, show}. `show` receives the response of GET /v1/access, or null.
export function otherAccess() {
  const credentials = new Table("Tickets and tokens", [
    { name: "Name", sort: (c) => c.name, cell: (c) => c.name },
    { name: "Allows", kind: "most wrap", cell: (c) => c.allows },
    { name: "Expires", sort: (c) => c.expires ?? Infinity, cell: (c) => (c.expires ? until(c.expires) : "never") },
    { name: "Used by", kind: "wrap", cell: (c) => c.used },
    { name: "", stamp: (c) => c.name, cell: (c) => (c.path ? revokeButton(c) : "") },
  ], (c) => c.path, "cards");
  const open = new Table("Open to unknown devices", [
    { name: "Open to", sort: (p) => p.basis, cell: (p) => OPEN_TO[p.basis] },
    { name: "Can use", kind: "most wrap", cell: permission },
  ], (p) => `${p.basis} ${p.kind} ${p.id} ${p.name}`, "cards");
  const element = h("section", { "aria-label": "Other access" }, h("h2", {}, "Other access"),
    h("details", {}, h("summary", {}, "Tickets and tokens"), credentials.element), h("details", {}, h("summary", {}, "Open to unknown devices"), open.element));
  function show(access) {
    element.hidden = !access;
    credentials.show(access ? credentialsOf(access) : []);
    open.show(access?.open ?? []);
  }
  return { element, show };
}
