// peers.js - the Network page, which shows the known peers on the key space ring and in a table.

import * as api from "./api.js";
import { h, text, attribute, act, copyButton, field, toast } from "./dom.js";
import { forecastSection } from "./forecast.js";
import { ago, count, ms, padded } from "./format.js";
import { isReplaced, nameOf, peerName, renameButton } from "./names.js";
import { Ring, legend } from "./ring.js";
import { Selection } from "./selection.js";
import { Table } from "./table.js";
import { state, watch, repeat, since, loadPeers } from "./state.js";

const STATES = {
  good: "responsive", spare: "spare", silent: "unresponsive", questionable: "not seen recently", connecting: "connecting",
};
const kindOf = (peer) => (isReplaced(peer.id) ? "replaced" : peer.connected ? "connected" : peer.state);
export const wordOf = (peer) => STATES[kindOf(peer)] ?? kindOf(peer);
export const isResponsive = (peer) => ["connected", "good"].includes(kindOf(peer));
// A swarm's replaced nodes stay in the routing table for a while, but are known to be gone.
export const countPeers = () => [...state.peers.keys()].filter((id) => !isReplaced(id)).length;
const roundTripOf = (peer) => (isReplaced(peer.id) ? null : peer.rtt_ms);

const pathOf = (peer) => (kindOf(peer) !== "connected" ? "–" : peer.relay ? `relayed by ${nameOf(peer.relay.id)}` : peer.path);

// Draws this node and its known peers, with their number in the middle.
export class PeerRing extends Ring {
  constructor(label) {
    super(label);
    this.middle.append(h("strong"), h("span"));
    this.legend = legend({ own: "this node", good: "responsive", connected: "connected", silent: "unresponsive or spare" });
  }

  // `onPoint` is optional, and receives the id of the peer under the pointer, or null.
  update(onPoint) {
    if (!state.node) return;
    const peers = [...state.peers.values()], [total, unit] = this.middle.children;
    this.setOwn(state.node.id);
    this.setDots(peers.map((p) => ({ id: p.id, kind: kindOf(p), title: `${nameOf(p.id)}, ${p.address}, ${ms(roundTripOf(p))}` })), onPoint);
    this.setBows(peers.filter((p) => isResponsive(p) && (peers.length <= 80 ? p.state === "good" : p.connected)));
    text(total, countPeers().toLocaleString("en"));
    text(unit, countPeers() === 1 ? "peer" : "peers");
  }
}

function actions(peer) {
  const ping = h("button", { type: "button", class: "quiet" }, "Ping");
  ping.addEventListener("click", act(ping, async () => {
    const pong = await api.ask("POST", `/v1/peers/${peer.id}/ping`);
    toast(`${nameOf(peer.id)} responded in ${ms(pong.rtt_ms)}.`);
  }));
  const forget = h("button", { type: "button", class: "quiet" }, "Drop route");
  forget.addEventListener("click", act(forget, async () => {
    await api.ask("DELETE", `/v1/peers/${peer.id}`);
    toast(`${nameOf(peer.id)} has left the routing table until its next contact. To end its access, remove it on the page Devices.`);
  }));
  return h("span", { class: "actions flexible" }, ping, renameButton("peer", peer, loadPeers), peer.in_table && forget, copyButton(`${peer.id}@${peer.address}`, "the peer's address"));
}

function connectForm() {
  const address = h("input", { type: "text", required: true, spellcheck: "false", autocomplete: "off", placeholder: "Name, ID or ID@HOST:PORT" });
  const button = h("button", {}, "Connect");
  return h("form", { class: "line", onsubmit: act(button, async () => {
    const peer = await api.ask("POST", "/v1/connect", { peer: address.value.trim() });
    toast(`Connected to ${nameOf(peer.id)}${peer.path === "relayed" ? ", through a relay" : ""}.`);
    address.value = "";
  }) }, field("Connect to a peer", address), button);
}

export default {
  path: "/peers",
  title: "Network",
  show(main) {
    const ring = new PeerRing("The key space with this node and its peers. The table lists the same peers.");
    const table = new Table("Known peers", [
      { name: "Peer", sort: (p) => padded(nameOf(p.id)), kind: "wrap", cell: (p) => h("span", {}, peerName(p.id), h("span", { class: "label" }, p.address)), stamp: (p) => p.id + p.address },
      { name: "State", sort: wordOf, cell: wordOf },
      { name: "Round trip", kind: "number", sort: (p) => roundTripOf(p) ?? 1e9, cell: (p) => ms(roundTripOf(p)) },
      { name: "Path", kind: "path", sort: pathOf, cell: pathOf },
      { name: "Last seen", kind: "number extra", sort: (p) => p.seen_ago_ms ?? 1e15, cell: (p) => ago(p.seen_ago_ms === null ? null : p.seen_ago_ms + since(p.asked)) },
      { name: "Shared bits", kind: "number extra", sort: (p) => -p.common_bits, cell: (p) => p.common_bits },
      { name: "", cell: actions, stamp: (p) => p.id + p.address + p.in_table + p.name },
    ], (p) => p.id, "cards");
    table.by = 2;
    const filter = new Selection().bind("filter", h("input", { type: "search", oninput: () => show(), spellcheck: "false" }));
    const none = h("p", { class: "empty" });
    table.onRow = (tr, peer) => {
      tr.onpointerenter = () => point(peer.id);
      tr.onpointerleave = () => point(null);
    };
    function point(id) {
      for (const dot of ring.dots.known?.entries() ?? []) dot[1].classList.toggle("pointed", dot[0] === id);
      for (const row of table.body.known?.entries() ?? []) row[1].classList.toggle("pointed", row[0] === id);
    }
    function show() {
      const peers = [...state.peers.values()], wanted = filter.value.trim().toLowerCase();
      const found = peers.filter((p) => `${p.id} ${nameOf(p.id).toLowerCase()} ${p.address} ${wordOf(p)} ${pathOf(p)}`.includes(wanted));
      ring.update(point);
      table.show(found);
      attribute(none, "hidden", found.length > 0);
      attribute(table.element, "hidden", found.length === 0);
      text(none, peers.length ? `None of ${count(peers.length, "peer")} matches “${filter.value}”.`
        : "No peers are known yet. Start a second node with --bootstrap and this node's address, or enter a peer's address above.");
    }
    main.append(h("h1", {}, "Network"), h("div", { class: "ring-and-table compact" }, h("section", { "aria-label": "Key space" }, ring.element, ring.legend),
      h("section", { "aria-label": "Peers in a table" }, h("div", { class: "tools" }, field("Filter", filter), connectForm()), table.element, none)), forecastSection());
    const end = watch("peers node names", show), stop = repeat(loadPeers, 5000); // No event reports when a peer was last seen, so poll.
    return () => {
      end();
      stop();
    };
  },
};
