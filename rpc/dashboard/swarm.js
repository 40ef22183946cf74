// swarm.js - the Swarm page, which crawls the DHT and draws the nodes that it finds.

import * as api from "./api.js";
import { h, svg, text, attribute, act, field } from "./dom.js";
import { clock, count, ms, padded } from "./format.js";
import { nameOf, peerName } from "./names.js";
import { legend, point } from "./ring.js";
import { Table } from "./table.js";

const MIDDLE = 200, INNER = 50, OUTER = 165, SILENT = 188; // The centre and the radii, in the units of the drawing.
const ROWS_MAX = 100, LINES_MAX = 1500;
const ENDINGS = {
  "node-limit": "it reached the limit on nodes", "lookup-limit": "it reached the limit on lookups", timeout: "it timed out", "lookups-failed": "too many lookups failed",
};
let latest = null; // The latest result remains when the user switches pages.

// Returns a logarithmic scale that covers `times`, with a tick at each power of ten.
function scaleOf(times) {
  const powers = times.map((time) => Math.log10(Math.max(time, 0.01)));
  const low = powers.length ? Math.floor(Math.min(...powers)) : 0, high = Math.max(low + 1, Math.ceil(Math.max(...powers)));
  return {
    ticks: Array.from({ length: high - low + 1 }, (_, i) => 10 ** (low + i)),
    radius: (time) => INNER + (Math.log10(Math.max(time, 0.01)) - low) / (high - low) * (OUTER - INNER),
  };
}

// A node's angle is its position in the key space, and its distance from the centre is its round-trip time.
function draw(nodes) {
  const peers = nodes.filter((node) => !node.self), isMeasured = (node) => node.reachable && node.rtt_ms !== null;
  const scale = scaleOf(peers.filter(isMeasured).map((node) => node.rtt_ms));
  const points = new Map(peers.map((node) => [node.id, point(node.id, isMeasured(node) ? scale.radius(node.rtt_ms) : SILENT)]));
  const lines = peers.length > LINES_MAX ? [] : peers.map((node) => `M${points.get(node.via) ?? [MIDDLE, MIDDLE]}L${points.get(node.id)}`);
  const r = Math.max(1.2, Math.min(5, 50 / Math.sqrt(peers.length)));
  return svg("svg", { viewBox: "0 0 400 400", role: "img", "aria-label": "The crawled nodes by id and round-trip time. The table lists the same nodes." },
    scale.ticks.map((tick) => svg("circle", { class: "orbit", cx: MIDDLE, cy: MIDDLE, r: scale.radius(tick) })),
    svg("path", { class: "referrals", d: lines.join("") }),
    peers.map((node) => svg("circle", { class: `dot ${node.reachable ? "good" : "timeout"}`, cx: points.get(node.id)[0], cy: points.get(node.id)[1], r },
      svg("title", {}, `${nameOf(node.id)}, ${node.reachable ? ms(node.rtt_ms) : "no response"}`))),
    svg("g", { class: "own" }, svg("circle", { cx: MIDDLE, cy: MIDDLE, r: 7 }, svg("title", {}, "This node"))),
    scale.ticks.map((tick) => svg("text", { x: MIDDLE, y: MIDDLE - scale.radius(tick) + 4 }, `${tick.toLocaleString("en")} ms`)));
}

const totals = ({ size, unreachable }) => `${count(size, "node")} responded, and ${unreachable.toLocaleString("en")} did not.`;

function summary(crawl) {
  const { median, p90 } = crawl.rtt_ms;
  return `${totals(crawl)}${median === null ? "" : ` The median round trip is ${ms(median)}, and the 90th percentile is ${ms(p90)}.`}`
    + ` The crawl took ${ms(crawl.took_ms)} and ended at ${clock(crawl.at)}.${crawl.complete ? "" : ` The result is incomplete, because ${ENDINGS[crawl.ended] ?? crawl.ended}.`}`;
}

export default {
  path: "/swarm",
  needs: "/v1/dht/crawl",
  title: "Swarm",
  show(main) {
    let running = null;
    const start = h("button", { type: "button", class: "main" }, "Crawl the swarm");
    const cancel = h("button", { type: "button", hidden: true, onclick: () => running.abort() }, "Cancel");
    const status = h("p", { role: "status" }), drawing = h("div", { class: "ring swarm" }), more = h("p", { class: "note" });
    const filter = h("input", { type: "search", spellcheck: "false", oninput: () => list() });
    const table = new Table("Crawled nodes", [
      { name: "Node", sort: (n) => padded(nameOf(n.id)), cell: (n) => peerName(n.id), stamp: (n) => n.id },
      { name: "Address", kind: "wrap", sort: (n) => n.address ?? "", cell: (n) => (n.self ? "this node" : n.address ?? "–") },
      { name: "Round trip", kind: "number", sort: (n) => n.rtt_ms ?? 1e9, cell: (n) => (n.reachable ? ms(n.rtt_ms) : "no response") },
      { name: "Found through", kind: "extra wrap", cell: (n) => (n.via ? nameOf(n.via) : "–") },
    ], (n) => n.id);
    Object.assign(table, { by: 2, most: ROWS_MAX });
    const result = h("div", { class: "ring-and-table wide", hidden: true },
      h("section", { "aria-label": "Drawing" }, drawing, legend({ own: "this node", good: "responded", timeout: "no response" }),
        h("p", { class: "note caption" }, "The angle shows a node's id, and the distance from the centre shows its round-trip time. A line leads to the node that reported it.")),
      h("section", { "aria-label": "Nodes in a table" }, h("div", { class: "tools" }, field("Filter", filter)), table.element, more));

    function list() {
      const wanted = filter.value.trim().toLowerCase();
      const found = latest.nodes.filter((n) => `${n.id} ${nameOf(n.id)} ${n.address ?? ""}`.toLowerCase().includes(wanted));
      table.show(found);
      attribute(table.element, "hidden", found.length === 0);
      text(more, found.length === 0 ? "No matching nodes." : found.length > ROWS_MAX ? `Showing ${ROWS_MAX} of ${count(found.length, "node")}.` : "");
    }
    function show() {
      text(status, latest ? summary(latest) : "");
      if (!latest) return;
      result.hidden = false;
      drawing.replaceChildren(draw(latest.nodes));
      list();
    }
    start.addEventListener("click", act(start, async () => {
      running = new AbortController();
      cancel.hidden = false;
      text(status, "Crawling.");
      try {
        const crawl = await api.askWithProgress("/v1/dht/crawl", (progress) => text(status, `Crawling. So far, ${totals(progress)}`), running.signal);
        latest = { ...crawl, at: Date.now() };
      } catch (error) {
        if (!running.signal.aborted) throw error;
      } finally {
        cancel.hidden = true;
        show();
      }
    }));
    main.append(h("h1", {}, "Swarm"),
      h("p", { class: "intro" }, "A crawl asks the nodes of the DHT for their peers until it has found them all. It finds only DHT servers, because clients, such as nodes behind a NAT, are in no routing table."),
      h("div", { class: "crawl" }, h("p", { class: "buttons" }, start, cancel), status), result);
    show();
    return () => running?.abort();
  },
};
