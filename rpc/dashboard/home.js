// home.js - the first page, which shows the problems, the synced folders, the devices and the running transfers.

import { collectProblems } from "./attention.js";
import { listDevices, pollDevices, resourceName } from "./devices.js";
import { h, text, attribute, keyed } from "./dom.js";
import { exchangeList, isOpen } from "./exchanges.js";
import { transferList } from "./files.js";
import { folderName, folderState, folderUrl } from "./folders.js";
import { bytes, clock, count } from "./format.js";
import { offerList } from "./offers.js";
import { addressToShare } from "./overview.js";
import { state, watch, repeat } from "./state.js";

const DEVICES_SHOWN = 10;
const ERRANDS = [
  ["#/folders", "Sync a folder", "Keep a directory equal on several devices."],
  ["#/send", "Send or receive", "Copy files once, with a short code."],
  ["#/files", "Share by link", "Offer files for as long as this node runs."],
  ["#/devices", "Pair a device", "Add another machine under its name."],
];

const mark = () => h("span", { class: "mark", "aria-hidden": "true" });

// Creates a section with a list of {id, status, title, href, words, note}. The result's `show` function updates the list.
function panel(title, empty) {
  const list = h("ul", { class: "summary" }), none = h("p", { class: "empty" }, empty);
  const element = h("section", { "aria-label": title }, h("h2", {}, title), list, none);
  function show(items) {
    none.hidden = items.length > 0;
    keyed(list, items, (item) => item.id, () => h("li", {}, mark(), h("a"), h("span"), h("small")), (li, item) => {
      const [, link, words, note] = li.children;
      attribute(li, "data-status", item.status);
      attribute(link, "href", item.href);
      text(link, item.title);
      text(words, item.words);
      text(note, item.note);
    });
  }
  return { element, show };
}

function folderItem(folder) {
  const [status, words] = folderState(folder), reached = folder.members.filter((member) => member.reached).length;
  return { id: folder.id, status: folder.state === "paused" ? "gone" : status, title: folderName(folder), href: folderUrl(folder),
    words: folder.pending_bytes > 0 ? `${words}, ${bytes(folder.pending_bytes)} left` : words,
    note: `${count(folder.files, "file")}, ${bytes(folder.bytes)}${folder.members.length ? `, ${count(folder.members.length, "other member")}, ${reached} reached` : ""}` };
}

const deviceItem = (device) => ({ ...device, title: device.label, href: "#/devices",
  note: device.permissions.filter((p) => p.kind !== "network" && !p.invitation).map(resourceName).join(", ") });

const isUnused = (devices) => (state.folders?.length ?? 0) + devices.length + (state.files?.length ?? 0) === 0;

// Returns the status, the heading and the sentence under the heading.
function headlineOf(problems, devices) {
  const folders = state.folders ?? [], online = devices.filter((device) => device.status === "ok").length;
  const lead = devices.length ? `${count(devices.length, "device")}, ${online} connected.` : "";
  if (state.live === false)
    return ["gone", "The node does not respond", `This page shows its state at ${clock(state.heard ?? Date.now())}. After a restart, run ghostnet dashboard to get a new link.`];
  if (problems.length > 0)
    return [problems.some((p) => p.status === "fail") ? "fail" : "warn", `${count(problems.length, "thing needs", "things need")} attention`, lead];
  if (state.offers.length > 0) return ["ok", `${count(state.offers.length, "folder is", "folders are")} offered to you`, lead];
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
    const attention = panel("Needs attention"), folders = panel("Folders", "No folder is synced yet."), devices = panel("Devices", "No device is paired yet.");
    const transfers = transferList(0), exchanges = exchangeList("Running exchanges", isOpen), offers = offerList();
    let problems = [];
    attention.element.classList.add("attention");
    function show() {
      const known = listDevices().filter((device) => !device.removed), [status, heading, words] = headlineOf(problems, known);
      attention.element.hidden = problems.length === 0;
      attention.show(problems.map((p) => ({ ...p, id: p.href + p.subject + p.words, title: p.subject })));
      folders.element.hidden = state.folders === null; // A read-only token cannot list the folders.
      folders.element.parentElement.hidden = isUnused(known);
      folders.show((state.folders ?? []).map(folderItem));
      devices.show(known.slice(0, DEVICES_SHOWN).map(deviceItem));
      transfers.update();
      if (!state.node && state.live !== false) return;
      attribute(dot, "data-status", status);
      text(title, heading);
      text(lead, words);
    }
    async function check() {
      problems = await collectProblems();
      show();
    }
    const stops = [];
    main.append(h("div", { class: "headline" }, dot, h("div", {}, title, lead)), offers.element, attention.element,
      h("div", { class: "halves" }, folders.element, devices.element), transfers.element, exchanges.element,
      h("ul", { class: "errands", "aria-label": "Tasks" }, ERRANDS.map(([href, name, words]) => h("li", {}, h("a", { href }, h("b", {}, name), h("span", {}, words))))),
      h("section", { "aria-label": "This device" }, h("h2", {}, "This device"), ...addressToShare(stops)));
    stops.push(pollDevices(), exchanges.stop, offers.stop, watch("node peers live transfers access offers", show), watch("folders files nat codes", check), repeat(check, 5000));
    return () => stops.forEach((stop) => stop());
  },
};
