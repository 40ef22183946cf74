// overview.js - the Overview page, which shows the node's health, reachability and recent activity.

import * as api from "./api.js";
import { h, text, attribute, keyed, actionButton, showDialog, copyButton, sentence } from "./dom.js";
import { bytes, ms, span, count, short, clock, until } from "./format.js";
import { Chart } from "./chart.js";
import { awaitsDevices, healthChecks, whyNotReady } from "./health.js";
import { nameOf, peerName } from "./names.js";
import { qrButton } from "./qr.js";
import { state, watch, since } from "./state.js";

const REACH = {
  public: "This node is publicly reachable.",
  relayed: "Peers reach this node through relays, and directly if both routers allow it.",
  private: "Only nodes on the same local network can reach this node.",
  unproved: "No peer has confirmed yet that this node is reachable.",
  "behind-nat": "This node is behind a NAT, so peers can reach it only after it has contacted them.",
  unknown: "No peer has reached this node yet, and it has no relay.",
};

const MAINLINE = { off: "Off", publishing: "Publishing", published: "Peers can find this node", unreachable: "Unreachable" };

function healthOf(node) {
  if (state.live === false) return ["gone", "The node does not respond"];
  if (whyNotReady()) return ["warn", "Not ready"];
  if (node.health?.isolated && !awaitsDevices()) return ["fail", "Isolated: no peer responds"];
  if (healthChecks().some((c) => c.status === "fail")) return ["fail", "A health check has failed"];
  if (awaitsDevices()) return ["ok", node.connections > 0 ? "Ready" : "No device is connected"];
  if (node.peers === 0) return ["warn", "No peers known"];
  if (node.health?.shrunk_percent > 0) return ["warn", `The network has shrunk by about ${node.health.shrunk_percent}%`];
  if (node.health?.peers_missing > 0) return ["warn", "Too few peers respond"];
  return ["ok", `Ready, ${count(node.peers, "peer")} known`];
}

const address = () => state.node && `${state.node.id}@${state.node.external[0] ?? state.node.listen[0]}`;

// Creates the elements that show the address through which other nodes can join. Adds its cleanup function to `stop`.
export function addressToShare(stop) {
  const code = h("code", { class: "long" }, " ");
  stop.push(watch("node", () => state.node && text(code, address())));
  return [h("div", { class: "copyable" }, h("div", {}, h("span", { class: "label" }, "Address to share"), code), copyButton(address, "the address"), qrButton(address, "the address")),
    h("p", { class: "note" }, "Other nodes can join by passing this address to ghostnet run --bootstrap.")];
}

function headline(stop) {
  const title = h("h1", {}, "…"), more = h("p", { class: "lead" }, " ");
  const mark = h("span", { class: "mark", "aria-hidden": "true" });
  stop.push(watch("node nat live", () => {
    if (!state.node || !state.nat) return;
    const [status, words] = healthOf(state.node);
    text(title, words);
    attribute(mark, "data-status", status);
    if (status === "gone") {
      text(more, `The node may have stopped. This page shows its state at ${clock(state.heard ?? Date.now())}. After a restart, run ghostnet dashboard to get a new link.`);
      return;
    }
    const size = state.node.network_size > state.node.peers + 1 ? ` The network has about ${count(state.node.network_size, "node")}.` : "";
    text(more, whyNotReady() ? sentence(whyNotReady()) : REACH[state.nat.reachability] + size);
  }));
  return h("div", { class: "headline" }, mark, h("div", {}, title, more));
}

function identity(stop) {
  const id = h("code", { class: "long" }, " ");
  const facts = h("dl", { class: "facts" });
  const show = () => {
    const n = state.node;
    if (!n) return;
    text(id, n.id);
    const relaying = state.nat?.relaying, mainline = state.nat?.mainline;
    const rows = [["Network", n.network || "public"], ["Network key", n.network_key ? "In use" : "None: any node can join"],
      ["Role", n.mode === "server" ? "DHT server" : "DHT client"],
      n.relays.length > 0 && ["Reached through", n.relays.map((r) => `${nameOf(r.id)} at ${r.address}`).join(", ")],
      relaying?.reservations > 0 && ["Relaying for", `${count(relaying.reservations, "node")}, ${bytes(relaying.bytes)} so far`],
      mainline && ["Mainline", MAINLINE[mainline.state] + (mainline.announced ? ", volunteering" : "")],
      ["Peers", `${n.peers.toLocaleString("en")} known, ${n.connections.toLocaleString("en")} connected`],
      ["Uptime", span(n.uptime_ms + since(n.asked))], ["Stored", `${count(n.records, "record")}, ${bytes(n.record_bytes)}`],
      n.health?.under_replicated > 0 && ["Too few copies", count(n.health.under_replicated, "record")],
      n.health?.messages_lost > 0 && ["Lost in topics", count(n.health.messages_lost, "message")],
      ["Files", n.files.toLocaleString("en")], ["Version", n.version]].filter(Boolean);
    keyed(facts, rows, (row) => row[0], ([name]) => h("div", {}, h("dt", {}, name), h("dd")),
      (row, [, value]) => text(row.lastChild, value));
  };
  const timer = setInterval(show, 1000); // Update the uptime every second.
  stop.push(watch("node nat", show), () => clearInterval(timer));
  return h("section", { "aria-labelledby": "identity" },
    h("h2", { id: "identity" }, "This node"),
    ...addressToShare(stop),
    h("div", { class: "copyable" }, h("div", {}, h("span", { class: "label" }, "Id"), id), copyButton(() => state.node.id, "the id")),
    facts);
}

const WORDS = {
  "peer.added": (peer) => ["Peer ", peerName(peer.id), " appeared"],
  "peer.removed": (peer) => ["Peer ", peerName(peer.id), " was removed"],
  lookup: (l) => [{ find: "Looked up ", get: "Read ", put: "Stored ", providers: "Searched for providers of ", provide: "Announced ",
    bootstrap: "Joined near " }[l.kind], h("code", {}, l.target ? nameOf(l.target) : "a key"),
    l.done.error ? `: ${l.done.error === "NOT_FOUND" ? "not found" : "failed"}`
      : ` in ${ms(l.done.took_ms)}, ${count(l.done.asked, "peer")} queried`],
  record: (r) => [r.own ? "Stored this node's record " : "Stored a peer's record ", h("code", {}, short(r.key)), ` (${bytes(r.size)}, expires ${until(r.expires)})`],
  transfer: (t) => [t.state === "done" ? "Fetched " : "Could not fetch ", t.name ?? short(t.root)],
};

function activity(stop) {
  const list = h("ol", { class: "activity" }), none = h("p", { class: "empty" }, "Nothing has happened since this page was opened.");
  stop.push(watch("activity", () => {
    none.hidden = state.activity.length > 0;
    keyed(list, state.activity.slice(0, 12), (a) => a.number,
      (a) => h("li", {}, h("time", {}, clock(a.at)), h("span", {}, WORDS[a.kind](a.data))));
  }));
  return h("section", { "aria-labelledby": "activity" }, h("h2", { id: "activity" }, "Recent activity"), none, list);
}

const CHECKS = { udp4: "IPv4", udp6: "IPv6", nat: "NAT", mtu: "Packet size", portmap: "Port mapping" };
const SUBJECTS = { folder: "a synced folder", offer: "a folder offer", spaces: "a space", files: "a file", store: "the database", bootstrap: "joining the network",
  kad: "the DHT", gossip: "a topic", reach: "a connection", udp: "the UDP socket", clock: "the clock", api: "the API", config: "the settings" };

// The check "recently" quotes a log line, which is shown only on request.
function finding({ name, status, text: words, advice }) {
  const [, when, line, area] = (name === "recently" && /^(.*?): ((\w+).*)$/s.exec(words)) || [];
  const title = line ? `A problem with ${SUBJECTS[area] ?? "the node"}` : CHECKS[name] ?? name[0].toUpperCase() + name.slice(1);
  return h("li", { "data-status": status }, h("span", { class: "mark", "aria-hidden": "true" }),
    h("div", {}, h("b", {}, title), h("p", {}, sentence(when ?? words)), advice && h("p", { class: "advice" }, sentence(advice)),
      line && h("details", {}, h("summary", {}, "Log line"), h("code", { class: "long" }, line))));
}

async function testNetwork() {
  const { checks } = await api.ask("POST", "/v1/nat/test");
  showDialog("Network test", "", h("ul", { class: "findings" }, checks.filter((c) => /^(reachability|udp$|mainline)/.test(c.name)).map(finding)));
}

function findings(stop) {
  const test = actionButton("Test the network", testNetwork);
  const bad = h("ul", { class: "findings" }), good = h("ul", { class: "findings" });
  const summary = h("summary", {}, "…"), rest = h("details", {}, summary, good);
  stop.push(watch("node nat", () => {
    if (!state.nat) return;
    const order = (c) => ["fail", "warn", "unknown", "ok"].indexOf(c.status);
    const checks = healthChecks().sort((a, b) => order(a) - order(b));
    const fine = checks.filter((c) => c.status === "ok"), open = checks.filter((c) => c.status !== "ok");
    const key = (c) => c.name + c.status + c.text;
    keyed(bad, open, key, finding);
    keyed(good, fine, key, finding);
    text(summary, open.length ? `${count(fine.length, "other check")} passed` : `All ${fine.length} checks passed`);
  }));
  return h("section", { "aria-labelledby": "doctor" }, h("h2", { id: "doctor" }, "Health checks"), bad, rest, test);
}

const rate = (name) => (now, before) => Math.max(0, (now[name] - before[name]) / (now.at - before.at || 1));

export const trafficChart = (title) => new Chart(title, [{ of: rate("bytes_in") }, { of: rate("bytes_out") }],
  ([i, o]) => [`${bytes(i)}/s in`, `${bytes(o)}/s out`], (v) => `${bytes(v).replace(".0", "")}/s`, 100);

function charts(stop) {
  const all = [
    trafficChart("Traffic"),
    new Chart("Round trip to peers", [{ of: (s) => s.rtt_ms }], ([v]) => ms(v), (v) => `${v.toLocaleString("en")} ms`),
    new Chart("Lookups", [{ of: (s, b) => Math.max(0, s.lookups - b.lookups) / (s.at - b.at || 1) * 60 }],
      ([v]) => `${v < 10 && v % 1 ? v.toFixed(1) : Math.round(v)} per minute`, (v) => v.toLocaleString("en")),
    new Chart("Lookup duration", [{ of: (s) => s.lookup_ms }], ([v]) => ms(v), (v) => `${v.toLocaleString("en")} ms`),
  ];
  stop.push(watch("samples", () => all.forEach((chart) => chart.update(state.samples))));
  return h("section", { class: "charts", "aria-label": "The last hour" }, all.map((chart) => chart.element));
}

export default {
  path: "/overview",
  title: "Overview",
  show(main) {
    const stop = [];
    main.append(headline(stop), charts(stop), h("div", { class: "columns" },
      h("div", {}, findings(stop), activity(stop)), identity(stop)));
    return () => stop.forEach((end) => end());
  },
};
