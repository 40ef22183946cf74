// gateway.js - the section of the Streams page that shows the node's web gateway and its links.

import * as api from "./api.js";
import { h } from "./dom.js";
import { bytes, span } from "./format.js";
import { nameOf } from "./names.js";
import { Table } from "./table.js";

export function gatewaySection() {
  const table = new Table("Links of the web gateway", [
    { name: "Sender", cell: (l) => (l.owner ? nameOf(l.owner) : "a ticket holder"), kind: "most" },
    { name: "Requests", cell: (l) => String(l.requests), kind: "number" },
    { name: "Running", cell: (l) => String(l.active), kind: "number" },
    { name: "Open for", cell: (l) => span(l.age_ms), kind: "number" }], (l) => l.sender, "cards");
  const summary = h("p", {});
  const section = h("section", { hidden: true }, h("h2", {}, "Web gateway"), summary, table.element);

  async function refresh() {
    const gateway = await api.get("/v1/gateway");
    section.hidden = gateway.url === null;
    table.element.hidden = gateway.links.length === 0;
    table.show(gateway.links);
    summary.textContent = `${gateway.url} has received ${bytes(gateway.bytes_in)} from browsers, and has sent ${bytes(gateway.bytes_out)}.`
      + (gateway.links.length === 0 ? " No link is open." : "");
  }
  return { section, refresh };
}
