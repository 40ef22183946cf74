// home.js - the first page, which shows the problems, peers, traffic, transfers, spaces, folders and devices.

import { collectProblems } from "./attention.js";
import { listDevices, pollDevices, resourceName } from "./devices.js";
import { h, text, attribute, keyed } from "./dom.js";
import { exchangeList, isOpen } from "./exchanges.js";
import { transferList } from "./files.js";
import { folderName, folderState, folderUrl } from "./folders.js";
import { bytes, clock, count, ms, padded, short } from "./format.js";
import { describeKeyCount, updateCounts } from "./listing.js";
import { nameOf, spaceLabel, spaceUrl } from "./names.js";
import { offerList } from "./offers.js";
import { addressToShare, trafficChart } from "./overview.js";
import { PeerRing, countPeers, isResponsive, wordOf } from "./peers.js";
import { ROLES } from "./spaces.js";
import { state, watch, poll, repeat, loadSpaces, loadUploads } from "./state.js";

const ITEMS_SHOWN = 10; // This limit applies to the peers, the spaces and the devices.
const ERRANDS = [
  ["#/folders", "Sync a folder", "Keep a directory equal on several devices."],
  ["#/send", "Send or receive", "Copy files once, with a short code."],
  ["#/files", "Share by link", "Offer files for as long as this node runs."],
  ["#/devices", "Pair a device", "Add another machine under its name."],
];

const oneColumn = matchMedia("(max-width: 640px)");
const mark = () => h("span", { class: "mark", "aria-hidden": "true" });
const heading = (title, href) => h("h2", {}, href ? h("a", { href }, title) : title);

// Creates a section with a list of {id, status, title, href, words, note}. The result's `show` function updates the list, which is null while unknown.
// The heading links to the page `href`, which also has the items beyond the first `most`.
function panel(title, href, empty, most = Infinity) {
  const list = h("ul", { class: "summary" }), none = h("p", { class: "empty" }, empty), more = h("a", { class: "more", href });
  const body = h("div", {}, list, none, more), element = h("section", { "aria-label": title }, heading(title, href), body);
  function show(loaded) {
    const items = loaded ?? [];
    none.hidden = !loaded || items.length > 0;
    more.hidden = items.length <= most;
    text(more, `Show all ${items.length.toLocaleString("en")}`);
    keyed(list, items.slice(0, most), (item) => item.id, () => h("li", {}, mark(), h("a"), h("span"), h("small")), (li, item) => {
      const [, link, words, note] = li.children;
      attribute(li, "data-status", item.status);
      attribute(link, "href", item.href);
      text(link, item.title);
      text(words, item.words);
      text(note, item.note);
    });
  }
  return { element, body, show };
}

// Moves the panels only if their order has changed, because a move removes the focus.
function placePanels(parent, panels) {
  const elements = panels.map((one) => one.element);
  if (elements.some((element, i) => parent.children[i] !== element)) parent.append(...elements);
}

function peerItem(peer) {
  const responds = isResponsive(peer), title = nameOf(peer.id);
  return { id: peer.id, status: responds ? "ok" : "gone", title, href: "#/peers", words: responds ? ms(peer.rtt_ms) : wordOf(peer),
    order: `${Number(!responds)}${Number(title === short(peer.id))}${padded(title)}` }; // Responsive peers with a name are first.
}

// Shows the peers that the node already knows, so the section causes no traffic in the network.
function peerPanel() {
  const { element, body, show } = panel("Peers", "#/peers", "No peer is known yet.", ITEMS_SHOWN), ring = new PeerRing("The key space with this node and its peers");
  element.append(h("div", { class: "ring-and-list" }, h("div", {}, ring.element, ring.legend), body));
  return { element, stop: watch("node peers names", () => {
    ring.update();
    show(state.node && [...state.peers.values()].map(peerItem).sort((a, b) => a.order.localeCompare(b.order)));
  }) };
}

function trafficPanel() {
  const chart = trafficChart("All peers");
  return { element: h("section", { class: "traffic", "aria-label": "Traffic" }, heading("Traffic", "#/overview"), chart.element),
    stop: watch("samples", () => chart.update(state.samples)) };
}

function transferPanel() {
  const { element, update } = transferList(0), none = h("p", { class: "empty" });
  element.firstChild.replaceWith(heading("Transfers", "#/files"));
  element.append(none);
  function show() {
    update();
    none.hidden = !element.hidden; // The list hides itself if it is empty.
    element.hidden = false;
    text(none, `No link is being downloaded or uploaded.${state.files?.length ? ` This node has ${count(state.files.length, "shared or downloaded item")}.` : ""}`);
  }
  return { element, show };
}

const spaceItem = (space) => ({ id: space.id, status: space.trouble ? "warn" : "ok", title: spaceLabel(space), href: spaceUrl(space),
  words: describeKeyCount(space),
  note: space.trouble ?? `${ROLES[space.role]}${space.members ? `, ${count(space.members, "other member")}, ${space.reached} reached` : ""}` });

function folderItem(folder) {
  const [status, words] = folderState(folder), reached = folder.members.filter((member) => member.reached).length;
  return { id: folder.id, status: folder.state === "paused" ? "gone" : status, title: folderName(folder), href: folderUrl(folder),
    words: folder.pending_bytes > 0 ? `${words}, ${bytes(folder.pending_bytes)} left` : words,
    note: `${count(folder.files, "file")}, ${bytes(folder.bytes)}${folder.members.length ? `, ${count(folder.members.length, "other member")}, ${reached} reached` : ""}` };
}

const deviceItem = (device) => ({ ...device, title: device.label, href: "#/devices",
  note: device.permissions.filter((p) => p.kind !== "network" && !p.invitation).map(resourceName).join(", ") });

const isUnused = (devices) => state.peers.size + state.transfers.size === 0 && [devices, state.spaces, state.folders, state.files].every((list) => !list?.length);

// Returns the status, the heading and the sentence under the heading.
function headlineOf(problems, devices) {
  const folders = state.folders ?? [], online = devices.filter((device) => device.status === "ok").length;
  const lead = `This node knows ${count(countPeers(), "peer")}${devices.length ? `, and is connected to ${online} of ${count(devices.length, "device")}` : ""}.`
    + (state.accessRefusal ? " This login cannot see the folders and permissions, or their problems." : "");
  if (state.live === false)
    return ["gone", "The node does not respond", `This page shows its state at ${clock(state.heard ?? Date.now())}. After a restart, run ghostnet dashboard to get a new link.`];
  if (problems === null) return ["gone", "Checking…", lead];
  if (problems.length > 0)
    return [problems.some((p) => p.status === "fail") ? "fail" : "warn", `${count(problems.length, "thing needs", "things need")} attention`, lead];
  if (state.offers.length > 0) return ["ok", `${count(state.offers.length, "folder is", "folders are")} offered to you`, lead];
  if (state.accessRefusal) return ["ok", "No problem is visible", lead];
  if (isUnused(devices))
    return ["ok", "Welcome to ghostnet", "This node is running. Choose a task to begin."];
  if (folders.some((folder) => ["syncing", "scanning"].includes(folder.state))) return ["ok", "Syncing", lead];
  return ["ok", folders.length > 0 && folders.every((folder) => folder.state === "synced") ? "All folders are in sync" : "Nothing needs attention", lead];
}

export default {
  path: "/",
  title: "Home",
  show(main) {
    const dot = mark(), title = h("h1", {}, "…"), lead = h("p", { class: "lead" });
    const attention = panel("Needs attention"), folders = panel("Folders", "#/folders", "No folder is synced yet.");
    const spaces = panel("Spaces", "#/spaces", "This node is in no space yet.", ITEMS_SHOWN), devices = panel("Devices", "#/devices", "No device is paired yet.", ITEMS_SHOWN);
    const peers = peerPanel(), traffic = trafficPanel(), transfers = transferPanel();
    const first = h("div", { class: "panels" }), last = h("div", { class: "thirds" });
    const activity = h("div", { class: "panels" }, first, h("div", { class: "halves" }, peers.element, h("div", { class: "panels" }, traffic.element, transfers.element)), last);
    const exchanges = exchangeList("Running exchanges", isOpen), offers = offerList();
    let problems = null;
    attention.element.classList.add("attention");
    function show() {
      const known = listDevices().filter((device) => !device.removed), [status, headline, words] = headlineOf(problems, known);
      attention.element.hidden = !problems?.length;
      attention.show(problems?.map((p) => ({ ...p, id: p.href + p.subject + p.words, title: p.subject })));
      folders.element.hidden = state.folders === null; // A read-only token cannot list the folders.
      activity.hidden = isUnused(known);
      spaces.show(state.spaces?.map(spaceItem));
      folders.show(state.folders?.map(folderItem));
      devices.show(state.access || state.accessRefusal || known.length > 0 ? known.map(deviceItem) : null);
      transfers.show();
      // A phone shows one column, in which the peers would push the folders and devices far down.
      const early = oneColumn.matches ? [state.folders?.length > 0 && folders, known.length > 0 && devices].filter(Boolean) : [];
      first.hidden = early.length === 0;
      placePanels(first, early);
      placePanels(last, [spaces, folders, devices].filter((one) => !early.includes(one)));
      if (!state.node && state.live !== false) return;
      attribute(dot, "data-status", status);
      text(title, headline);
      text(lead, words);
    }
    async function check() {
      problems = await collectProblems();
      show();
    }
    const stops = [peers.stop, traffic.stop, poll(loadSpaces, 3000), poll(loadUploads, 2000), () => oneColumn.removeEventListener("change", show)];
    oneColumn.addEventListener("change", show);
    main.append(h("div", { class: "headline" }, dot, h("div", {}, title, lead)), offers.element, attention.element, exchanges.element, activity,
      h("ul", { class: "errands", "aria-label": "Tasks" }, ERRANDS.map(([href, name, words]) => h("li", {}, h("a", { href }, h("b", {}, name), h("span", {}, words))))),
      h("section", { "aria-label": "This device" }, h("h2", {}, "This device"), ...addressToShare(stops)));
    stops.push(pollDevices(), exchanges.stop, offers.stop, watch("node peers live transfers uploads access accessRefusal offers spaces counts", show),
      watch("spaces", () => updateCounts(state.spaces?.slice(0, ITEMS_SHOWN) ?? [])), watch("folders files nat codes", check), repeat(check, 5000));
    return () => stops.forEach((stop) => stop());
  },
};
