// rekey.js - locks a device out of a space or a folder, after it has shown who gets the new key.

import * as api from "./api.js";
import { h, act, confirm, field, keyed, sentence, text } from "./dom.js";
import { ago, short } from "./format.js";
import { nameOf, spaceLabel, spaceUrl } from "./names.js";

const PLAN = { member: "gets the new key", unconfirmed: "gets no key, because it may be the thief", removed: "is locked out" };
const OUTCOME = { member: "has the current key", pending: "has not learned of the rekey yet", unconfirmed: "got no key", removed: "is locked out" };

const label = (member) => (member.name ? `${member.name} (${short(member.id)})` : nameOf(member.id));

function describe(member, states) {
  const notes = [member.first_seen ? `first seen ${ago(Date.now() - member.first_seen * 1000)}` : "never seen by this node",
    member.shares_ticket && "uses the same ticket as the removed device",
    member.role === "owner" && member.state === "removed" && "can regain access with the owner's key",
    member.needs_upgrade && member.state !== "removed" && "cannot sync until it is upgraded"];
  return `${label(member)} ${member.unchecked ? "may have the current key" : states[member.state]}: ${notes.filter(Boolean).join(", ")}.`;
}

const PENDING_ADVICE = "Until then, a removed device can read and write through that member, so start or upgrade it.";

const CHECK_INTERVAL = 5000;
let lastCheck = { at: -Infinity };

async function listPending(folders) {
  const spaces = (await api.get("/v1/replicas")).replicas.map((s) => ({ path: `/v1/spaces/${s.id}`, subject: spaceLabel(s), href: spaceUrl(s) }));
  const results = await Promise.allSettled([...folders, ...spaces].map(async ({ path, subject, href }) => {
    const report = await api.get(`${path}/rekey`);
    // A node that is not an owner may never meet some members, so it lists only those that cannot follow.
    return report.members.filter((m) => m.state === "pending" && !m.forgotten && !report.removed && (!report.refusal || m.needs_upgrade))
      .map((m) => ({ status: "warn", subject, href, words: `${label(m)} has not received the new key yet. ${PENDING_ADVICE}` }));
  }));
  return results.flatMap((result) => result.value ?? []);
}

// Returns the first page's problems for the members that have not learned of a rekey. `folders` lists {path, subject, href}.
export function ofRekeys(folders) {
  if (performance.now() - lastCheck.at >= CHECK_INTERVAL || lastCheck.folders !== folders.length)
    lastCheck = { at: performance.now(), folders: folders.length, problems: listPending(folders) };
  return lastCheck.problems;
}

// Returns the section for the space or folder whose API path is `path`. It loads the members when it is opened.
export function rekeySection(path) {
  const without = h("select"), include = h("select"), button = h("button", {}, "Rekey"), output = h("div", { role: "status" });
  const joinedBefore = h("input", { type: "datetime-local" });
  const choose = (select, members) => keyed(select, [{ id: "" }, ...members], (m) => m.id, (m) => h("option", { value: m.id }),
    (option, m) => text(option, m.id ? label(m) : "None"));
  function show(report) {
    form.hidden = report.refusal !== null;
    choose(without, report.members.filter((m) => m.state !== "removed"));
    choose(include, report.members);
    output.replaceChildren(...[
      report.removed && "A rekey has left this node out. Ask the owner to readmit it.",
      report.refusal && sentence(report.refusal),
      report.merged && "Two machines of the owner have rekeyed at the same time. Rekey once more.",
      report.epoch > 0 && "A removed device keeps what it already has. It can read and write through each member until that member has learned of the rekey.",
      ...report.members.map((m) => describe(m, OUTCOME)),
    ].filter(Boolean).map((line) => h("p", {}, line)));
  }
  async function rekey() {
    const request = { without: without.value ? [without.value] : [], with: include.value ? [include.value] : [] };
    if (joinedBefore.value) request.joined_before = Math.floor(new Date(joinedBefore.value) / 1000);
    const plan = await api.ask("POST", `${path}/rekey`, { ...request, dry_run: true });
    const lines = [...plan.members.map((m) => describe(m, PLAN)), ...plan.unused_tickets.map((t) => `The write ticket ${label(t)} stops working.`)];
    if (!confirm(`${lines.join(" ")} A thief can join under a new id, so check every member. Rekey, and end all old tickets?`)) return;
    const confirmed = plan.members.filter((m) => m.state === "member").map((m) => m.id);
    show(await api.ask("POST", `${path}/rekey`, { ...request, with: confirmed, exact: true, skip_removed: !include.value }));
  }
  const form = h("form", { hidden: true, onsubmit: act(button, rekey) },
    field("Lost device", without, "The device receives no later changes. You see the list of members before anything changes."),
    field("Also give the key to", include, "Choose a member that is unconfirmed, or was left out by mistake."),
    field("Keep the members that joined before", joinedBefore, "If many members use one ticket, enter the time at which the device was lost."), button);
  const load = act(null, async () => show(await api.get(`${path}/rekey`)));
  return h("details", { ontoggle: (event) => event.target.open && load(event) }, h("summary", {}, "Lock out a device"), form, output);
}
