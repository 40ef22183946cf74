// streams.js - the Streams page, which lists services, tickets, forwards and open streams, and revokes access.

import * as api from "./api.js";
import { h, act, toast, confirm } from "./dom.js";
import { bytes, ms, span, until } from "./format.js";
import { gatewaySection } from "./gateway.js";
import { nameOf, peerName } from "./names.js";
import { repeat } from "./state.js";
import { Table } from "./table.js";

const peerOf = (row) => nameOf(row.peer);
const duration = (row) => (row.permanent ? "permanent" : "until its command ends");
const column = (name, cell, kind, sort = cell) => ({ name, cell, kind, sort });

export default {
  path: "/streams",
  needs: "/v1/streams",
  title: "Streams",
  show(main) {
    const revokeButton = (service, collection, name, label) => h("button", {
      type: "button", class: "quiet", "aria-label": `Revoke ${label} for ${service}`,
      onclick: act(null, async () => {
        if (!confirm(`Revoke ${label} for ${service}? Its open streams will end.`)) return;
        await api.ask("DELETE", `/v1/services/${api.part(service)}/${collection}/${api.part(name)}`);
        toast(`Revoked ${label}.`);
        await refresh();
      }),
    }, "Revoke");
    const access = (s) => h("div", {}, s.anyone && h("div", {}, "anyone"), s.tickets && h("div", {}, "ticket holders"),
      !s.anyone && !s.tickets && s.allow.length === 0 && h("div", {}, "nobody"),
      s.allow.map((id) => h("div", {}, peerName(id), " ", !s.permanent && revokeButton(s.name, "peers", id, `the peer ${nameOf(id)}`))));

    const parts = [
      ["streams", "Open streams", (s) => s.number, [
        column("Service", (s) => s.service),
        column("Peer", (s) => `${s.inbound ? "from" : "to"} ${peerOf(s)}`, "most"),
        column("Path", (s) => s.path),
        column("Round trip", (s) => (s.rtt_ms === null ? "" : ms(s.rtt_ms)), "number", (s) => s.rtt_ms),
        column("Sent", (s) => bytes(s.sent), "number", (s) => -s.sent),
        column("Received", (s) => bytes(s.received), "number", (s) => -s.received),
        column("Open for", (s) => span(s.age_ms), "number", (s) => s.age_ms)]],
      ["services", "Services", (s) => s.name, [
        column("Service", (s) => s.name),
        column("Target", (s) => s.target ?? "a program", "most"),
        { name: "Allowed callers", cell: access, stamp: (s) => [s.anyone, s.tickets, s.permanent, ...s.allow.map((id) => id + nameOf(id))].join() },
        column("Duration", duration)]],
      ["tickets", "Tickets", (t) => `${t.service} ${t.name}`, [
        column("Service", (t) => t.service),
        column("Ticket", (t) => t.name, "most"),
        column("Expires", (t) => (t.expires !== null ? until(t.expires) : t.single_use ? "with its command" : "never"), undefined, (t) => t.expires ?? Infinity),
        { name: "Action", cell: (t) => revokeButton(t.service, "tickets", t.name, `the ticket ${t.name}`) }]],
      ["forwards", "Forwards", (f) => f.listen, [
        column("Local port", (f) => f.listen),
        column("Service", (f) => f.service),
        column("Peer", peerOf, "most"),
        column("Duration", duration)]],
    ].map(([field, title, key, columns]) => {
      const table = new Table(title, columns, key, "cards");
      return { field, table, section: h("section", { hidden: true }, h("h2", {}, title), table.element) };
    });
    const none = h("p", { class: "empty", hidden: true }, "No services or forwards yet. Run ghostnet expose to offer a local port to a peer, or ghostnet forward to use a peer's service.");

    const gateway = gatewaySection();

    async function refresh() {
      const lists = await api.get("/v1/streams");
      for (const { field, table, section } of parts) {
        table.show(lists[field]);
        section.hidden = lists[field].length === 0;
      }
      none.hidden = parts.some(({ section }) => !section.hidden);
      await gateway.refresh();
    }
    main.append(h("h1", {}, "Streams"), none, gateway.section, ...parts.map(({ section }) => section));
    refresh().catch(() => {});
    return repeat(refresh, 2000);
  },
};
