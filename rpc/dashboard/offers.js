// offers.js - offers a synced folder to a paired device, and lists the offers that this node has received.

import * as api from "./api.js";
import { addFolder, addFolderButton } from "./add_folder.js";
import { h, act, actionButton, confirm, field, keyed, options, sentence, showDialog, text, toast } from "./dom.js";
import { baseName, pick } from "./picker.js";
import { state, watch, poll, loadAccess, loadFolders, loadOffers } from "./state.js";
import { RIGHTS } from "./ticket.js";

// `chosen` has the id of the `folder` or the `device` to select at first.
export async function showShareDialog(chosen) {
  await Promise.all([loadFolders(), loadAccess()]);
  const paired = state.access.devices.filter((d) => d.name && !d.removed && d.id !== state.node?.id);
  if (paired.length === 0) throw new Error("no device is paired yet. Pair one on the page Devices, or create a ticket");
  const device = h("select", { required: true }, options([["", "Choose a device"], ...paired.map((d) => [d.id, d.name])]));
  const folder = h("select", { required: true, onchange: listRights }), right = h("select");
  const button = h("button", { class: "main" }, "Share"), status = h("p", { role: "status" });
  const selected = () => state.folders.find((f) => f.id === folder.value);
  function listRights() {
    const rights = (selected()?.role ?? "owner") === "owner" ? ["write", "read"] : ["read"];
    keyed(right, rights, (key) => key, (key) => h("option", { value: key }, RIGHTS[key]));
  }
  function listFolders(id = "") {
    folder.replaceChildren(...options([["", state.folders.length ? "Choose a folder" : "Add a folder first"], ...state.folders.map((f) => [f.id, `${baseName(f.path)} (${f.path})`])]));
    folder.value = id;
    listRights();
  }
  const add = addFolderButton(async ({ id, warning }) => {
    await loadFolders();
    listFolders(id);
    text(status, warning && sentence(warning));
  });
  async function share() {
    const { id, path } = selected(), name = device.selectedOptions[0].text;
    text(status, `Contacting ${name}…`);
    const waits = await api.ask("POST", `/v1/folders/${id}/offers`, { device: device.value, write: right.value === "write" })
      .then(() => false, (error) => error.code === "UNREACHABLE" || Promise.reject(error)).finally(() => text(status, ""));
    dialog.close();
    toast(`Offered ${baseName(path)}. Accept the offer on ${name}${waits ? " when that device is back" : ""}.`);
    await loadAccess();
  }
  listFolders(chosen.folder);
  device.value = chosen.device ?? (paired.length === 1 ? paired[0].id : "");
  const dialog = showDialog("Share a folder", "small", h("form", { onsubmit: act(button, share) }, h("div", { class: "invite" }, field("Folder", folder), add),
    field("Device", device, "A device that is off gets the offer later. Its user accepts the offer and chooses a directory."), field("Permission", right), status, button));
}

async function acceptOffer(offer) {
  async function join(path, replace) {
    await addFolder({ path, replace }, `/v1/offers/${offer.id}`);
    await Promise.all([loadOffers(), loadFolders()]);
  }
  await Promise.all([loadFolders(), loadAccess()]);
  const known = state.folders.find((f) => f.id === offer.folder);
  if (known) return confirm(`${known.path} already syncs this folder. Accept the offered permission?`) && join(known.path);
  const mayReplace = (path) => confirm(`${path} is already synced. If ${offer.device_name} has taken that folder over, continue it there? Its files may be sent to all members of the offered folder.`);
  // The offer of a device with 0.4.0 does not name the replaced folder, but that device still has its permission.
  const permissions = state.access?.devices.find((d) => d.id === offer.device)?.permissions ?? [];
  const copy = state.folders.find((f) => f.id === offer.replaces)
    ?? state.folders.find((f) => f.role !== "owner" && baseName(f.path) === offer.name && permissions.some((p) => p.id === f.id));
  if (copy && mayReplace(copy.path)) return join(copy.path, true);
  const { roots, new_folders: parent } = await api.get("/v1/roots"), name = offer.name.replace(/^\./, "_"), fresh = `${parent}/${name}`;
  if (parent && roots.length === 0 && confirm(`Sync into the new directory ${fresh}? Cancel to choose another place.`)) return join(fresh);
  return pick({ title: `Choose a place for ${offer.name}`, verb: "Sync in", optional: true, name, onChoose: async ([path]) => {
    if (state.folders.some((f) => f.path === path)) return mayReplace(path) && join(path, true);
    // The sender has chosen the name, so an existing directory always needs consent.
    const exists = await api.get(`/v1/directories${api.pathQuery({ path })}`).then(() => true, (error) => (error.code === "NOT_FOUND" ? false : Promise.reject(error)));
    return (!exists || confirm(`${path} already exists. Its files may be sent to ${offer.device_name} and all other members. Merge the directory with the folder?`)) && join(path);
  } });
}

function offerCard(offer) {
  const decline = () => api.ask("DELETE", `/v1/offers/${offer.id}`).then(loadOffers);
  return h("li", { "data-state": "asking" }, h("h2", { class: "long" }, `${offer.device_name} offers the folder ${offer.name}`),
    h("p", { class: "note" }, offer.replaces && "That device has taken over a folder that you sync. ", offer.write ? "You can read and change its files." : "You can read its files."),
    h("p", { class: "buttons" }, actionButton("Accept", () => acceptOffer(offer), { class: "main" }), actionButton("Decline", decline)));
}

// Creates the section with the received offers. The result's `stop` function ends its updates.
export function offerList() {
  const list = h("ul", { class: "exchanges" }), element = h("section", { "aria-label": "Offered folders" }, list);
  const stops = [poll(loadOffers, 2000), watch("offers", () => {
    element.hidden = state.offers.length === 0;
    keyed(list, state.offers, (offer) => offer.id, offerCard);
  })];
  return { element, stop: () => stops.forEach((stop) => stop()) };
}
