// spaces.js - the Spaces page, which creates, joins and edits replicated spaces.

import * as api from "./api.js";
import { Changes } from "./changes.js";
import { conflicts } from "./conflicts.js";
import { h, text, attribute, act, field, keyed, sentence, toast, confirm, showDialog } from "./dom.js";
import { ago, bytes, clock, padded, short, span } from "./format.js";
import { keys } from "./keys.js";
import { describeKeyCount, keyCount, updateCounts } from "./listing.js";
import { lockoutList } from "./lockouts.js";
import { locks } from "./locks.js";
import { describeCheck, healthColumns, rowsOf, stateOf } from "./member_health.js";
import { memberLabel, renameButton, spaceLabel, spaceUrl, swarmLabel } from "./names.js";
import { rekeySection, spaceTarget } from "./rekey.js";
import { Selection } from "./selection.js";
import { poll, repeat, watch } from "./state.js";
import { Table } from "./table.js";
import { ticketButton } from "./ticket.js";

export const ROLES = { owner: "owner", writer: "writer", reader: "reader", keeper: "storage only" };

const textInput = (attributes) => h("input", { type: "text", spellcheck: "false", autocomplete: "off", ...attributes });

// Creates or joins a space under the local name in the input `name`, and clears that input.
async function addSpace(request, name) {
  const space = await api.ask("POST", "/v1/spaces", { ...request, ...(name.value.trim() && { name: name.value.trim() }) });
  name.value = "";
  return space;
}

const spaceForm = (title, button, submit, ...fields) => h("form", { class: "space-form", "aria-label": title, onsubmit: act(button, submit) },
  h("h2", {}, title), h("div", { class: "invite" }, fields, button));

function createForm(onNew) {
  const name = textInput();
  const kind = h("select", {}, h("option", { value: "" }, "Members only"), h("option", { value: "public" }, "Anyone can read"),
    h("option", { value: "sealed" }, "Members only, hidden from storage-only members"));
  const size = h("select", {}, h("option", { value: "" }, "64 KiB"), h("option", { value: "large" }, "1 MiB"));
  return spaceForm("Create a space", h("button", {}, "New space"), async () => {
    onNew(await addSpace({ ...(kind.value && { [kind.value]: true }), large_values: size.value === "large" }, name));
    toast("Created a space. Create a ticket to invite other nodes.");
  }, field("Local name (optional)", name), field("Access", kind), field("Size limit per value", size));
}

function joinForm(onNew) {
  const name = textInput(), ticket = textInput({ required: true, placeholder: "ghostspace:…" });
  return spaceForm("Join a space", h("button", {}, "Join"), async () => {
    const space = await addSpace({ ticket: ticket.value.trim() }, name), suggested = /[,&]name=([\w.-]+)/.exec(ticket.value)?.[1];
    const unnamed = suggested && !space.name ? ` The space has no name here, because “${suggested}” has another meaning on this node.` : "";
    onNew(space);
    ticket.value = "";
    toast(`Joined the space. Its keys will arrive when a member responds.${unnamed}`);
  }, field("Ticket", ticket), field("Local name (optional)", name));
}

// Creates the list of a space's writers. The owner also gets buttons that revoke a writer. `onLoaded` receives the writers.
function writers(space, isLeaving, onLoaded) {
  const list = h("ul", { class: "writers" }), none = h("p", { class: "empty", hidden: true }, "This node knows of no write ticket.");
  async function load() {
    const found = (await api.get(`/v1/spaces/${space.id}/writers`)).writers;
    none.hidden = found.length > 0;
    onLoaded(found);
    keyed(list, found, (writer) => `${writer.id} ${writer.name} ${writer.revoked}`, (writer) => {
      const name = writer.name || short(writer.id);
      const end = (words, query, question) => {
        const button = h("button", { type: "button", class: "quiet", "aria-label": `${words}: ${name}` }, words);
        button.addEventListener("click", act(button, async () => {
          if (!confirm(question)) return;
          const revoke = (force) => api.ask("DELETE", `/v1/spaces/${space.id}/writers/${writer.id}${query}${force}`);
          const report = await revoke("").catch((error) => {
            if (error.code !== "REFUSED" || !confirm(`${error.message}.\n\nForce the revocation?`)) throw error;
            return revoke("&force=1");
          });
          toast(`${name} can no longer write.${report.writer_unreached ? " Entries that only the writer's own node has will be discarded." : ""}`);
          await load();
        }));
        return button;
      };
      return h("li", {}, h("b", {}, name), " ", h("code", { title: writer.id }, short(writer.id)), writer.revoked ? " (revoked)" : space.role === "owner" && h("span", { class: "actions" },
        end("Revoke", "?report=1", `Revoke ${name}'s write permission? The entries that ${name} wrote will be kept.`),
        end("Revoke and delete entries", "?report=1&erase=1", `Revoke ${name}'s write permission and delete all entries that ${name} wrote?`)));
    });
  }
  return { element: h("details", {}, h("summary", {}, "Writers"), none, list), load: () => load().catch(() => {}), stop: poll(async () => isLeaving() || load(), 5000) };
}

const isDown = (member) => ["unreachable", "refusing", "outdated"].includes(member.state);

// Returns the items of "Needs attention" for the replicas that may lack keys, and for the members that are down or full.
export async function ofReplicas() {
  return (await api.get("/v1/replicas")).replicas.flatMap((replica) => {
    const item = (words) => ({ status: "warn", subject: spaceLabel(replica), href: spaceUrl(replica), words });
    const down = replica.members.filter(isDown).map(memberLabel), full = replica.members.filter((m) => m.full).map(memberLabel);
    return [replica.incomplete && !replica.offline && item("This replica has never synced or was damaged, so keys may be missing."),
      down.length > 0 && item(`This node cannot sync with ${down.join(", ")}.`),
      full.length > 0 && item(`There is no room for new entries on ${full.join(", ")}.`)];
  });
}

// Creates the table of a space's other members. The node lists the members with a problem first.
function members(space, isLeaving) {
  const table = new Table("Members", [
    { name: "Host", kind: "most", sort: (m) => padded(swarmLabel(m.id) ?? m.host), cell: (m) => swarmLabel(m.id) ?? m.host ?? "unknown" },
    { name: "Member", sort: (m) => m.name ?? m.id, stamp: (m) => m.id + m.name, cell: (m) => h("span", {}, h("code", { title: m.id }, short(m.id)), " ", m.name ?? "") },
    { name: "Address", sort: (m) => padded(m.address), cell: (m) => m.address ?? "unknown" },
    { name: "Version", sort: (m) => padded(m.version), cell: (m) => m.version ?? "unknown" },
    { name: "State", sort: (m) => m.rank, stamp: stateOf, cell: (m) => h(["reached", "connecting", "this node"].includes(stateOf(m)) ? "span" : "strong", {}, stateOf(m)) },
    ...healthColumns(space),
    { name: "Decider", kind: "sync", sort: (m) => Number(!m.decider), cell: (m) => (m.decider ? "yes" : "no") },
    { name: "Last contact", kind: "number sync", sort: (m) => m.contact_ago_ms ?? 1e15, cell: (m) => (m.contact_ago_ms == null ? "not since the start" : ago(m.contact_ago_ms)) },
    { name: "Lag", kind: "number sync", sort: (m) => -m.lag_ms, cell: (m) => (m.lag_ms ? span(m.lag_ms) : stateOf(m) === "reached" ? "none" : "unknown") },
    { name: "", stamp: (m) => m.state, cell: (member) => {
      const forget = h("button", { type: "button", class: "quiet", "aria-label": `Forget ${memberLabel(member)}` }, "Forget");
      forget.addEventListener("click", act(forget, async () => {
        await api.ask("DELETE", `/v1/spaces/${space.id}/members/${member.id}`);
        check = null;
        await load();
      }));
      return h("span", { class: "actions" }, isDown(member) && forget);
    } },
  ], (m) => m.id, "cards");
  table.by = table.columns.findIndex((column) => column.name === "State");
  const summary = h("span"), again = h("button", { type: "button", class: "quiet" }, "Check again");
  const checkHealth = h("button", { type: "button", class: "quiet" }, "Check health");
  let check = null; // While this result of the last health check exists, its columns replace those about the syncs.
  again.addEventListener("click", act(again, () => {
    check = null;
    return load("?ask=1");
  }));
  checkHealth.addEventListener("click", act(checkHealth, async () => {
    check = { ...await api.get(`/v1/spaces/${space.id}/health`), at: clock(Date.now()) };
    await load();
  }));
  const heading = h("h3", {}, "Other members");
  const element = h("div", { class: "members", hidden: true }, heading, h("p", {}, summary, " ", again, " ", checkHealth), table.element);
  const locking = locks();
  async function load(query = "") {
    const response = await api.get(`/v1/spaces/${space.id}/members${query}`), found = response.members;
    locking.show(response);
    table.show(rowsOf(found, check));
    element.classList.toggle("checked", check !== null);
    text(again, check ? "Show the syncs" : "Check again");
    text(heading, check ? `All members at ${check.at}` : "Other members");
    const ownRole = response.decider ? " This node is a decider." : "";
    text(summary, check ? describeCheck(check, found) : `${found.filter((m) => m.state === "reached").length} of ${found.length} responded at their last check.${ownRole}`);
    attribute(element, "hidden", found.length === 0);
  }
  load("?ask=1").catch(() => {});
  return { element: h("div", {}, element, locking.element), stop: repeat(async () => isLeaving() || load(), 2000) };
}

class View {
  constructor(selection, onLeft) {
    Object.assign(this, { selection, onLeft, title: h("code"), element: h("section", { class: "space", "aria-label": "The space", hidden: true }) });
  }

  // Shows the current description of a space, or nothing. The user's input stays while the space and the role are the same.
  show(space) {
    const isSame = space?.id === this.space?.id && space?.role === this.space?.role;
    this.space = space;
    attribute(this.element, "hidden", !space);
    text(this.title, space && spaceLabel(space));
    if (isSame) return;
    this.close();
    if (space) this.open(space);
  }

  open(space) {
    const changes = new Changes(space.id), closed = space.role === "keeper";
    this.table = closed ? null : keys(space.id, "No keys yet.", this.selection, space.role !== "reader", changes);
    const leave = h("button", { type: "button", class: "quiet" }, "Leave this space");
    let isLeaving = false;
    leave.addEventListener("click", act(leave, async () => {
      const owned = space.role === "owner" ? " This node owns the space. Without another owner, nobody can add or revoke writers. To regain ownership later, create and save an Owner ticket first." : "";
      if (!confirm(`Leave this space? This node's replica will be deleted. Writes that no other member has are saved in a file.${owned}`)) return;
      isLeaving = true;
      const { file } = await api.ask("DELETE", `/v1/spaces/${space.id}?report=1`).catch((error) => {
        isLeaving = false;
        throw error;
      });
      if (file) showDialog("Unsent writes", "", h("p", {}, "The writes and conflicts that may exist on no other member were saved in ", h("code", {}, file), " on the node's machine.", closed ? "" : " That file is not encrypted."));
      this.onLeft();
    }));
    this.writers = writers(space, () => isLeaving, (found) => changes.setWriters(found));
    this.members = members(space, () => isLeaving);
    this.conflicts = closed ? null : conflicts(space, this.selection);
    this.lockouts = lockoutList(() => [spaceTarget(this.space)]);
    this.element.replaceChildren(h("h2", {}, "Keys of ", this.title), this.lockouts.element,
      ...(space.default ? [h("p", { class: "note" }, "This is the node's default space. It holds the keys that commands and programs write without a space.")] : []),
      ...(closed ? [h("p", {}, "The space is sealed. This node stores the encrypted entries for other members and cannot read them.")] : [this.conflicts.element, this.table.element, changes.element]),
      this.members.element, h("p", {}, ticketButton("space", space, () => spaceLabel(this.space), this.writers.load)), this.writers.element, rekeySection(spaceTarget(space)), h("p", {}, leave));
  }

  close() {
    this.table?.end();
    this.members?.stop();
    this.conflicts?.stop();
    this.writers?.stop();
    this.lockouts?.stop();
    this.table = this.members = this.conflicts = this.writers = this.lockouts = null;
  }
}

export default {
  path: "/spaces",
  needs: "/v1/spaces",
  title: "Spaces",
  show(main) {
    let spaces = [], turns = 0;
    const selection = new Selection(), view = new View(selection, () => loadAndChoose("")), onNew = (space) => loadAndChoose(space.id);
    const table = new Table("Spaces", [
      { name: "Space", sort: (s) => s.name ?? s.id, stamp: (s) => s.id + s.name, cell: (s) => h("button", { type: "button", class: "quiet", title: s.id, onclick: () => choose(s.id) }, h("code", {}, spaceLabel(s))) },
      { name: "Role", sort: (s) => s.role, cell: (s) => ROLES[s.role] },
      { name: "Size", kind: "number extra", sort: (s) => -keyCount(s), cell: describeKeyCount },
      { name: "Members in contact", kind: "number extra", sort: (s) => -s.reached, cell: (s) => `${s.reached} of ${s.members}` },
      { name: "Last synced", kind: "number extra", sort: (s) => s.equal_ago_ms ?? 1e15, cell: (s) => (s.equal_ago_ms === null && s.members > 0 ? "unknown" : ago(s.equal_ago_ms)) },
      { name: "", label: "Problem", kind: "most wrap", cell: (s) => s.trouble ?? "" },
      { name: "", cell: (s) => renameButton("space", s, load), stamp: (s) => s.id + s.name },
    ], (s) => s.id, "cards");
    table.onRow = (tr, space) => tr.classList.toggle("pointed", space.id === selection.get("id"));
    const none = h("p", { class: "empty", hidden: true }, "No spaces yet. A space is a set of keys that is replicated on several nodes. Writers can change keys even while offline, and the replicas sync when they reconnect.");
    const use = h("p", { class: "note", hidden: true });
    const absent = h("p", { class: "empty", hidden: true }, "This node is not in the selected space. Choose a space in the list.");
    const showError = (error) => toast(sentence(error.message), true);
    // A missing space is never replaced by another one, which would then get the user's next write.
    function choose(id) {
      selection.set({ id, ...(id !== selection.get("id") && { prefix: "" }) });
      view.show(spaces.find((s) => s.id === id));
      absent.hidden = spaces.length === 0 || view.space !== undefined;
      table.show(spaces);
    }
    function loadAndChoose(id) {
      selection.set({ id, prefix: "" });
      view.show(undefined);
      load().catch(showError);
    }
    async function load() {
      const turn = ++turns, { spaces: listed, store_used: used, store_room: room } = await api.get("/v1/spaces");
      if (turn !== turns) return; // A newer request has replaced this one, or the user has left the page.
      spaces = listed;
      text(use, used && room ? `The store of all spaces uses ${bytes(used)} of ${bytes(room)} (${Math.round(100 * used / room)}%).` : "");
      attribute(use, "hidden", !used || !room);
      none.hidden = spaces.length > 0;
      attribute(table.element, "hidden", spaces.length === 0);
      choose(selection.get("id") || spaces[0]?.id);
      updateCounts(spaces);
    }
    main.append(h("div", { class: "title" }, h("h1", {}, "Spaces"), h("a", { href: "#/values" }, "Public values in the DHT")),
      h("div", { class: "halves" }, createForm(onNew), joinForm(onNew)), h("div", {}, table.element, none, use, absent), view.element);
    load().catch(showError);
    const stops = [repeat(load, 5000), watch("counts", () => table.show(spaces))];
    return () => {
      turns++;
      stops.forEach((stop) => stop());
      view.close();
    };
  },
};
