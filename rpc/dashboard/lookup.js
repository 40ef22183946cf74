// lookup.js - the Lookup page, which animates each hop of a DHT lookup.

import * as api from "./api.js";
import { h, text, attribute, keyed, act, field } from "./dom.js";
import { clock, count, isId, ms, randomId } from "./format.js";
import { nameOf, peerName } from "./names.js";
import { Ring, legend } from "./ring.js";
import { Table } from "./table.js";
import { state, watch } from "./state.js";

const PACE = matchMedia("(prefers-reduced-motion: reduce)").matches ? 0 : 110; // Milliseconds between animation steps. A real lookup is often too fast to watch.

const KINDS = { find: "Nodes close to", get: "Get", put: "Put", providers: "Find providers of", provide: "Announce file", bootstrap: "Bootstrap near" };
const OUTCOMES = { asked: "waiting…", answered: "replied", value: "found", slow: "slow", late: "late", timeout: "timeout", lied: "invalid", refused: "refused" };

// Returns the peers of the first `steps` hops, each with its state at that point.
function peersOf(lookup, steps) {
  const peers = new Map();
  for (const hop of lookup.hops.slice(0, steps)) {
    const known = peers.get(hop.id);
    peers.set(hop.id, { ...hop, number: known?.number ?? peers.size + 1, at_ms: known?.at_ms ?? hop.at_ms });
  }
  return [...peers.values()];
}

function summary(lookup, steps, peers) {
  const done = lookup.done, over = done && steps >= lookup.hops.length;
  if (!over) return ["…", `${count(peers.length, "peer")} queried`];
  if (done.error && done.answered === 0) return ["✕", done.asked ? "no peer responded" : "no peers known"];
  return [ms(done.took_ms), `${count(done.answered, "response")}, ${done.timeouts ? `${done.timeouts} timed out, ` : ""}${count(done.depth, "round")}`];
}

class View {
  constructor() {
    this.ring = new Ring("The key space with the queried peers. The table lists the same peers.");
    this.big = h("strong");
    this.small = h("span");
    this.ring.middle.append(this.big, this.small);
    this.heading = h("h2", {}, " ");
    this.said = h("p", { class: "unseen", role: "status" });
    this.table = new Table("Queried peers", [
      { name: "#", kind: "number extra", sort: (p) => p.number, cell: (p) => p.number },
      { name: "Peer", cell: (p) => peerName(p.id), stamp: (p) => p.id },
      { name: "Closeness", sort: (p) => -p.common_bits, stamp: (p) => p.common_bits,
        cell: (p) => h("meter", { min: 0, max: this.most, value: p.common_bits, title: "Leading bits that the peer's id shares with the target" }, p.common_bits) },
      { name: "Bits", kind: "number extra", cell: (p) => p.common_bits },
      { name: "Round trip", kind: "number", sort: (p) => p.rtt_ms ?? 1e9, cell: (p) => ms(p.rtt_ms) },
      { name: "Outcome", sort: (p) => p.outcome, cell: (p) => OUTCOMES[p.outcome] ?? p.outcome },
      { name: "Contacts", kind: "number extra", sort: (p) => -p.learned, cell: (p) => p.learned },
      { name: "Reason", kind: "extra wrap", cell: (p) => p.reason },
    ], (p) => p.id);
  }

  select(lookup, steps = 0) {
    if (this.lookup === lookup) return;
    Object.assign(this, { lookup, steps });
    clearTimeout(this.timer);
    this.ring.setBows([]);
    this.ring.setTarget(lookup.target);
    this.step();
  }

  step() {
    const lookup = this.lookup;
    this.timer = null;
    if (!lookup) return;
    if (this.steps < lookup.hops.length) this.steps = PACE ? this.steps + 1 : lookup.hops.length;
    this.draw();
    if (this.steps < lookup.hops.length) this.timer = setTimeout(() => this.step(), PACE);
  }

  draw() {
    const peers = peersOf(this.lookup, this.steps), asked = new Map(peers.map((p) => [p.id, p]));
    this.most = Math.max(8, ...peers.map((p) => p.common_bits));
    const others = [...state.peers.values()].filter((p) => !asked.has(p.id)).map((p) => ({ id: p.id, kind: "faint", title: nameOf(p.id) }));
    this.ring.setDots([...others, ...peers.map((p) => ({ id: p.id, kind: p.outcome, title: `${nameOf(p.id)}: ${OUTCOMES[p.outcome] ?? p.outcome}, ${ms(p.rtt_ms)}` }))]);
    this.ring.setBows(peers.map((p) => ({ id: p.id, kind: p.outcome })));
    this.table.show(peers);
    const [big, small] = summary(this.lookup, this.steps, peers);
    text(this.big, big);
    text(this.small, small);
    text(this.heading, `${KINDS[this.lookup.kind] ?? this.lookup.kind}${this.lookup.target ? ` ${nameOf(this.lookup.target)}` : ""}`);
    if (this.lookup.done && this.steps >= this.lookup.hops.length) text(this.said, `Lookup finished: ${big}, ${small}`);
  }
}

function form(onStart) {
  const target = h("input", { type: "text", spellcheck: "false", autocomplete: "off", placeholder: "52 characters", required: true, maxlength: 60 });
  const go = h("button", { class: "main" }, "Look up"), random = h("button", { type: "button" }, "Random target");
  const find = async () => {
    const id = target.value.trim().toLowerCase();
    if (!isId(id)) {
      target.focus();
      throw new Error("invalid key or id: expected 52 characters from a-z and 2-7");
    }
    onStart(id);
    await api.ask("POST", "/v1/dht/find", { target: id });
  };
  random.addEventListener("click", act(random, () => {
    target.value = randomId();
    return find();
  }));
  return h("form", { class: "line", onsubmit: act(go, find) }, field("Key or id", target), go, random);
}

function providersForm() {
  const name = h("input", { type: "text", autocomplete: "off", required: true }), find = h("button", {}, "Find providers");
  const summary = h("p", { class: "note", role: "status" }), list = h("ul", { class: "neighbours" });
  return h("details", {}, h("summary", {}, "Providers of a name"), h("form", { class: "line", onsubmit: act(find, async () => {
    const { providers } = await api.get(`/v1/providers/${api.part(name.value)}`);
    text(summary, `Found ${count(providers.length, "provider")}.`);
    list.replaceChildren(...providers.map((p) => h("li", {}, peerName(p.id), h("span", {}, p.addresses.join(", ")))));
  }) }, field("Provided name", name), find), summary, list);
}

export default {
  path: "/lookup",
  title: "Lookup",
  show(main) {
    const view = new View();
    let wanted = null, chosen = false;
    const list = h("ol", { class: "choices" });
    const none = h("p", { class: "empty" }, "No lookups yet. Choose a random target to watch a lookup. Lookups that commands such as ghostnet get start also appear here.");
    const picture = h("div", { class: "ring-and-table" }, h("section", { "aria-label": "Key space" }, view.ring.element,
      legend({ own: "this node", aim: "target", answered: "replied", timeout: "timeout" }), h("h2", {}, "Latest lookups"), list),
    h("section", { "aria-label": "Queried peers" }, view.heading, view.table.element, view.said));
    const update = () => {
      const lookups = state.lookups.filter((l) => l.hops.length > 0 || (l.done && l.done.asked > 0));
      if (state.node) view.ring.setOwn(state.node.id);
      none.hidden = lookups.length > 0;
      picture.hidden = lookups.length === 0;
      const mine = lookups.find((l) => l.target === wanted);
      if (mine && view.lookup !== mine && !chosen) view.select(mine);
      else if (!view.lookup && lookups[0]) view.select(lookups[0], lookups[0].hops.length);
      else if (view.lookup && !view.timer) view.step();
      keyed(list, lookups.slice(0, 8), (l) => l.number, (l) => h("li", {}, h("button", { type: "button", onclick: () => {
        chosen = true;
        view.lookup = null;
        view.select(l);
        update();
      } }, h("time", {}, clock(l.at)), h("span", {}, KINDS[l.kind] ?? l.kind), h("code", {}, l.target ? nameOf(l.target) : ""), h("output"))), (li, l) => {
        text(li.querySelector("output"), l.done ? ms(l.done.took_ms) : "…");
        attribute(li.firstChild, "aria-pressed", l === view.lookup);
      });
    };
    main.append(h("h1", {}, "Lookup"), form((id) => {
      wanted = id;
      chosen = false;
    }), none, picture, providersForm());
    const end = watch("lookups node", update);
    return () => {
      end();
      clearTimeout(view.timer);
      view.lookup = null;
    };
  },
};
