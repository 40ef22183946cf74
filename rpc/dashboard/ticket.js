// ticket.js - the dialog that creates a ticket or an invitation for a synced folder or a space.

import * as api from "./api.js";
import { h, act, actionButton, copyButton, field, options, showDialog } from "./dom.js";
import { until } from "./format.js";
import { qrButton } from "./qr.js";

export const RIGHTS = { read: "Read only", write: "Read and write", owner: "Owner", keep: "Storage only" };
const LIFETIMES = [[0, "Never"], [3600, "After 1 hour"], [86400, "After 1 day"], [604800, "After 7 days"]];

function rightsOf(kind, { role, sealed }) {
  const isOwner = role === "owner";
  return [role !== "keeper" && "read", isOwner && "write", isOwner && kind === "space" && "owner", sealed && "keep"].filter(Boolean);
}

// Only an invitation can expire, because a plain ticket contains the keys.
function createTicket(kind, id, { right, name, ttl, once }) {
  if (ttl > 0) return api.ask("POST", "/v1/invitations", { space: id, right, name, ttl_s: ttl, once });
  return api.ask("POST", `/v1/${kind}s/${id}/tickets`, { ...(name && { name }), ...(kind === "folder" ? { write: right === "write" } : { right }) });
}

function showTicketDialog(kind, item, title, onCreated) {
  const right = h("select", {}, options(rightsOf(kind, item).map((key) => [key, RIGHTS[key]]))), lifetime = h("select", {}, options(LIFETIMES));
  const name = h("input", { type: "text", maxlength: 32, autocomplete: "off" }), nameField = field("Writer's name", name, "The name identifies the writer if you revoke the ticket.");
  const devices = h("select", {}, options([["one", "One device"], ["many", "Up to 32 devices"]])), devicesField = field("Valid for", devices);
  const button = h("button", { class: "main" }, "Create the ticket"), result = h("div", { role: "status" });
  function reset() {
    nameField.hidden = right.value !== "write";
    devicesField.hidden = lifetime.value === "0";
    result.replaceChildren();
  }
  async function create() {
    const choice = { right: right.value, name: nameField.hidden ? "" : name.value.trim(), ttl: Number(lifetime.value), once: devices.value === "one" };
    const { ticket, expires } = await createTicket(kind, item.id, choice);
    result.replaceChildren(h("h3", {}, `${RIGHTS[choice.right]}: ${title}${choice.name && `, for ${choice.name}`}`),
      h("code", { class: "long command" }, ticket), h("p", {}, copyButton(ticket, "the ticket"), qrButton(ticket, "the ticket")),
      h("p", { class: "note" }, `Keep the ticket secret. On the other device, click Join on the page ${kind === "folder" ? "Folders" : "Spaces"}.`,
        expires ? ` The ticket expires ${until(expires)}, and works only while this node is running.` : ""));
    onCreated?.();
  }
  reset();
  showDialog(`Ticket for ${title}`, "small", h("form", { onchange: reset, onsubmit: act(button, create) },
    field("Permission", right), nameField, field("Expires", lifetime), devicesField, button, result));
}

// `kind` is "folder" or "space", and `item` is the API's description of that folder or space. `titleOf` returns its current name.
export const ticketButton = (kind, item, titleOf, onCreated) => actionButton("Create a ticket", () => showTicketDialog(kind, item, titleOf(), onCreated));
