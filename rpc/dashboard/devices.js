// devices.js - the Devices page, which has one row for each device that has a name or a permission, and pairs new devices.

import { otherAccess } from "./access.js";
import * as api from "./api.js";
import { h, act, actionButton, attribute, confirm, field, sentence, text, toast } from "./dom.js";
import { codeInput, exchangeList, reachOptions, startExchange } from "./exchanges.js";
import { folderTarget } from "./folders.js";
import { ago, short } from "./format.js";
import { lockoutList } from "./lockouts.js";
import { isReplaced, namedPeers, renameButton, swarmLabel } from "./names.js";
import { offerList, showShareDialog } from "./offers.js";
import { baseName } from "./picker.js";
import { spaceTarget } from "./rekey.js";
import { describe, planRemoval } from "./removal.js";
import { rotationSection } from "./rotation.js";
import { state, watch, poll, since, loadAccess, loadFolders, loadPeers, loadReplicas } from "./state.js";
import { Table } from "./table.js";

const RIGHTS = { own: "owner", write: "read and write", read: "read only", "rotate-key": "can change the key" };

function presenceOf({ id, removed, online }, peer) {
  if (removed) return ["fail", "Removed"];
  if (isReplaced(id) || (!online && !peer?.connected && peer?.state !== "good")) return ["gone", "Not connected"];
  return ["ok", peer?.path === "relayed" ? "Connected through a relay" : "Connected"];
}

// Returns a map from ids to the milliseconds since the last contact in the DHT, a folder or a space.
function lastContacts(members) {
  const contacts = [...[...state.peers.values()].map((p) => [p.id, p.seen_ago_ms && p.seen_ago_ms + since(p.asked)]),
    ...members.map((m) => [m.id, m.last_contact_ms]), ...state.replicas.flatMap((r) => r.members).map((m) => [m.id, m.contact_ago_ms])];
  return new Map(contacts.filter(([, ms]) => Number.isFinite(ms)).sort((a, b) => b[1] - a[1]));
}

// Returns a map from ids to the time of the last contact that a folder has stored. The node does not store every contact.
async function loadStoredContacts() {
  await loadFolders();
  const reports = await Promise.allSettled(state.folders.map((f) => api.get(`/v1/folders/${f.id}/rekey`)));
  const members = reports.flatMap((r) => r.value?.members ?? []).filter((m) => m.last_seen);
  return new Map(members.map((m) => [m.id, m.last_seen * 1000]).sort((a, b) => a[1] - b[1]));
}

// Returns {id, name, label, removed, permissions, status, words, address, version, silence} for each device. Named devices are first, and removed ones last.
export function listDevices() {
  const devices = state.access?.devices ?? namedPeers(); // A read-only token cannot list the permissions.
  const members = (state.folders ?? []).flatMap((folder) => folder.members), contacts = lastContacts(members);
  const reached = new Set(members.filter((m) => m.reached).map((m) => m.id)), offers = state.access?.tickets.filter((t) => t.offered_to) ?? [];
  return devices.filter(({ id }) => id !== state.node?.id).map((d) => {
    const [status, words] = presenceOf(d, state.peers.get(d.id));
    const label = d.name ?? swarmLabel(d.id) ?? short(d.id) + (d.label && !d.id.startsWith(d.label) ? ` (${d.label})` : "");
    const offered = offers.filter((t) => t.offered_to === d.id && !d.removed).map((t) => ({ ...t.for, right: t.right, invitation: t.id }));
    return { ...d, label, status, words, permissions: [...d.permissions ?? [], ...offered], order: `${d.removed ? 2 : d.name ? 0 : 1}${label.toLowerCase()}`,
      address: state.peers.get(d.id)?.address, silence: state.peers.get(d.id)?.connected || reached.has(d.id) ? 0 : contacts.get(d.id) ?? Infinity };
  }).sort((a, b) => a.order.localeCompare(b.order));
}

// Keeps the data of listDevices up to date, because no event reports it. Returns a function that stops the updates.
export function pollDevices() {
  const stops = [poll(loadFolders, 2000), poll(loadAccess, 3000), poll(loadPeers, 5000)];
  return () => stops.forEach((stop) => stop());
}

export const resourceName = (p) => (p.kind === "folder" ? baseName(p.name) : describe(p));

function permissionList({ permissions, removed }) {
  const admission = ({ kind = "unknown", id, label } = {}) => (kind === "unknown" ? "" : `, admitted by the ${kind} ${label ?? id}`);
  const withdraw = (p) => actionButton("Withdraw", () => api.ask("DELETE", `/v1/invitations/${p.invitation}`).then(loadAccess), { class: "quiet" });
  if (permissions.length === 0) return h("span", { class: "note" }, !state.access ? "" : removed ? "No permissions" : "Nothing is shared yet");
  return h("ul", {}, permissions.map((p) => h("li", { title: sentence(describe(p) + admission(p.admission)) }, resourceName(p), " ",
    h("span", { class: "note" }, "(", RIGHTS[p.right] ?? p.right, p.invitation && ", offered", removed && ", not ended yet", ")"), p.invitation && withdraw(p))));
}

const identity = ({ id, label, address, version }) => h("div", {}, h("b", { title: id }, label),
  h("small", {}, [address, version && `version ${version}`].filter(Boolean).join(", ")));

function actions(device) {
  const { id, label, removed } = device;
  const button = (words, action, link = " ") => actionButton(words, action, { class: "quiet", "aria-label": words + link + label });
  async function connect() {
    const peer = await api.ask("POST", "/v1/connect", { peer: id });
    toast(`Connected to ${label}${peer.path === "relayed" ? ", through a relay" : ""}.`);
    await loadPeers();
  }
  const readmit = () => confirm(`Stop refusing ${label}? Its earlier permissions are not restored.`)
    && api.ask("DELETE", `/v1/access/removed/${id}`).then(loadAccess);
  return h("span", { class: "actions" }, device.status === "gone" && button("Connect", connect, " to "),
    removed ? button("Readmit", readmit) : device.name && button("Share a folder", () => showShareDialog({ device: id }), " with "),
    renameButton("peer", device, loadAccess), button(removed ? "Review" : "Remove", () => planRemoval(id, loadAccess)));
}

function pairForm(isHost) {
  const button = h("button", { class: isHost && "main" }, isHost ? "Show a code" : "Pair"), reach = reachOptions(isHost), code = !isHost && codeInput();
  const name = h("input", { type: "text", maxlength: 32, spellcheck: "false", autocomplete: "off", placeholder: state.node?.host?.split(".")[0] || "the host name" });
  const title = isHost ? "Pair a new device" : "Pair with the code of another device";
  return h("form", { "aria-label": title, onsubmit: act(button, async () => {
    const request = { action: "pair", ...(code && { code: code.value }), ...(name.value.trim() && { name: name.value.trim() }), ...reach.values() };
    if (await startExchange(request) && code) code.value = "";
    scrollTo(0, 0);
  }) }, h("div", {}, h("h2", {}, title), h("p", { class: "note" }, isHost ? "The new device enters the code, and joins this node's network. It gets no access to files."
    : "This node then joins the network of the other device.")), code && field("Code", code), field("Name of this device", name), reach.element, button);
}

export default {
  path: "/devices",
  title: "Devices",
  show(main) {
    let stored = new Map();
    const storedContact = ({ id }) => (stored.has(id) ? `${ago(Math.max(0, since(stored.get(id))))} (last saved)` : "unknown");
    const table = new Table("Devices", [
      { name: "Device", sort: (d) => d.order, stamp: (d) => d.label + d.address + d.version, cell: identity },
      { name: "State", sort: (d) => d.words, stamp: (d) => d.words, cell: (d) => h("span", { class: "state", "data-status": d.status }, h("span", { class: "mark" }), d.words) },
      { name: "Last contact", sort: (d) => d.silence, cell: (d) => (d.silence === Infinity ? storedContact(d) : ago(d.silence)) },
      { name: "Permissions", kind: "most wrap", stamp: (d) => JSON.stringify([d.removed, d.permissions]), cell: permissionList },
      { name: "", stamp: (d) => d.label + d.status, cell: actions },
    ], (d) => d.id, "cards devices");
    table.onRow = (tr, device) => tr.classList.toggle("removed", device.removed === true);
    const none = h("p", { class: "empty" }, "No devices yet. A device appears here after you pair it, name it or sync a folder with it.");
    const refusal = h("p", { class: "empty" });
    const rotation = rotationSection(), access = otherAccess(), offers = offerList();
    access.element.append(rotation.element);
    const lockouts = lockoutList(async () => {
      await Promise.allSettled([loadFolders(), loadReplicas()]);
      return [...(state.folders ?? []).map(folderTarget), ...state.replicas.map(spaceTarget)];
    });
    const pairings = exchangeList("Pairings", (exchange) => exchange.action === "pair");
    main.append(h("h1", {}, "Devices"), pairings.element, offers.element, lockouts.element, h("section", { "aria-label": "Known devices" }, table.element, none, refusal),
      h("div", { class: "halves" }, pairForm(true), pairForm(false)), access.element);
    const stops = [pollDevices(), lockouts.stop, pairings.stop, offers.stop, watch("peers folders node names access accessRefusal replicas", () => {
      const devices = listDevices();
      table.show(devices);
      rotation.show(devices);
      access.show(state.access);
      none.hidden = devices.length > 0 || !state.access;
      refusal.hidden = Boolean(state.access) || !state.accessRefusal;
      text(refusal, `This page lists only the devices that have a name. It cannot list the others, or any permissions: ${state.accessRefusal}.`);
      attribute(table.element, "hidden", devices.length === 0);
    })];
    stops.push(poll(async () => { stored = await loadStoredContacts(); }, 60000));
    return () => stops.forEach((stop) => stop());
  },
};
