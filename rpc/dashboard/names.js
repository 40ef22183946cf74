// names.js - shows peers by their local names or their numbers in a local swarm, and provides the button that changes a name.

import * as api from "./api.js";
import { h, text, act } from "./dom.js";
import { short } from "./format.js";
import { change, state } from "./state.js";

let names = new Map(), peers = [];
let numbers = null; // Maps the ids of a local swarm to labels such as "node 7". The map is empty outside a swarm.
let replacedIds = new Set();

// Returns {id, name} for each peer that has a local name.
export const namedPeers = () => peers;

// Returns the label of a node that `ghostnet swarm` has started, or undefined.
export const swarmLabel = (id) => numbers?.get(id);

// Returns true if the swarm has killed this node and started a new one in its place. A routing table keeps such a node for minutes.
export const isReplaced = (id) => replacedIds.has(id);

// Returns the local name of a peer or space, its label in the swarm, or the start of its id.
export const nameOf = (id) => names.get(id) ?? swarmLabel(id) ?? short(id);

// Names a member of a space or folder. The id is always included, because members can share a host name and a ticket's name.
export function memberLabel({ id, name, host }) {
  if (id === state.node?.id) return "this node";
  const known = names.get(id) ?? swarmLabel(id) ?? name;
  return (known ? `${known} (${short(id)})` : short(id)) + (host && !swarmLabel(id) ? ` on ${host}` : "");
}

// Names the member that has made a write, or its ticket if the node does not know that member.
export function authorOf({ node, host, local, writer }, ticketName) {
  if (local) return "this node";
  return node ? memberLabel({ id: node, name: ticketName, host }) : ticketName || `ticket ${short(writer)}`;
}

export const spaceLabel = (space) => space.name ?? (space.default ? "_default" : short(space.id));
export const spaceUrl = (space) => `#/spaces?id=${space.id}`;

// Returns the local name of the id that starts with `prefix`, or undefined.
export const nameOfPrefix = (prefix) => (/^[a-z2-7]{8,52}$/.test(prefix) ? [...names, ...numbers ?? []].find(([id]) => id.startsWith(prefix))?.[1] : undefined);

// Replaces the short ids in a sentence of the node with the names of devices, and of the given folders.
export const withNames = (words, folders) => words.replace(/\b(folder|member) ([a-z2-7]{8})\b/g, (all, kind, id) => {
  const name = kind === "member" ? nameOfPrefix(id) : folders?.find((f) => f.id.startsWith(id))?.path.split("/").pop();
  return !name ? all : kind === "member" ? `member ${name}` : `folder ${name} (${id})`;
});

// Creates an element that shows nameOf(id) and follows later changes of the name.
export const peerName = (id) => h("code", { class: "name", title: id, "data-peer": id }, nameOf(id));

async function loadNumbers() {
  if (numbers?.size === 0) return; // A running node cannot become part of a swarm.
  const { nodes } = await api.get("/v1/swarm");
  numbers = new Map(nodes.map(({ id, node, replaced }) => [id, `${replaced ? "former " : ""}node ${node}`]));
  replacedIds = new Set(nodes.filter((node) => node.replaced).map((node) => node.id));
}

export async function loadNames() {
  const [{ names: entries }] = await Promise.all([api.get("/v1/names"), loadNumbers().catch(() => {})]);
  names = new Map(entries.map((entry) => [entry.id, entry.name]));
  peers = entries.filter((entry) => entry.kind === "peer");
  for (const element of document.querySelectorAll("[data-peer]")) text(element, nameOf(element.dataset.peer));
  change("names");
}

// `kind` is "peer" or "space", and `item` is {id, name}. `onChanged` is called after the name has changed.
export function renameButton(kind, item, onChanged) {
  return h("button", { type: "button", class: "quiet", onclick: act(null, async () => {
    const name = prompt(`Local name for this ${kind}. Leave the field empty to remove the name.`, item.name ?? "")?.trim();
    if (name) await api.ask("PUT", `/v1/names/${api.part(name)}`, { kind, id: item.id });
    else if (name === "" && item.name) await api.ask("DELETE", `/v1/names/${item.name}`);
    await loadNames();
    await onChanged();
  }) }, "Rename");
}
