// rekey.js - locks a device out of a space or a folder, after it has shown who gets the new key.

import * as api from "./api.js";
import { h, act, confirm, field, keyed, sentence, text } from "./dom.js";
import { ago, count } from "./format.js";
import { memberLabel, spaceLabel, spaceUrl } from "./names.js";

const PLAN = { member: "gets the new key", unconfirmed: "loses access, because it may be the thief", removed: "is locked out" };
const OUTCOME = { member: "has the current key", pending: "has not learned of the rekey yet", unconfirmed: "has lost access", removed: "is locked out" };

// A target is a space or a folder, as {kind, path, subject, href}. `path` is its API path, and `href` the URL of its page.
export const spaceTarget = (space) => ({ kind: "space", path: `/v1/spaces/${space.id}`, subject: spaceLabel(space), href: spaceUrl(space) });

function describe(member, states) {
  const notes = [member.first_seen ? `first seen ${ago(Date.now() - member.first_seen * 1000)}` : "never seen by this node",
    member.shares_ticket && "uses the same ticket as the removed device",
    member.role === "owner" && member.state === "removed" && "can regain access with the owner's key",
    member.needs_upgrade && member.state !== "removed" && "cannot sync until it is upgraded"];
  return `${memberLabel(member)} ${member.unchecked ? "may have the current key" : states[member.state]}: ${notes.filter(Boolean).join(", ")}.`;
}

// Returns the voters of a space. A folder has none.
export const loadVoters = async ({ kind, path }) => (kind === "space" ? (await api.get(`${path}/members`)).voters : []);

// Returns a sentence if no majority of `voters` is among this node and the ids `recipients`, and otherwise false.
export function describeLostMajority(voters, recipients, subject) {
  const lost = voters.filter((voter) => !voter.self && !recipients.has(voter.id)).length;
  return lost > 0 && 2 * lost >= voters.length
    && `This locks out ${lost} of the ${count(voters.length, "voter")} of ${subject}. No majority is left, so no lock can be granted.`;
}

// Shows the plan for `request`, and rekeys if the user agrees. Returns the report, or null.
export async function rekey(target, request) {
  const [plan, voters] = await Promise.all([api.ask("POST", `${target.path}/rekey`, { ...request, dry_run: true }), loadVoters(target)]);
  const confirmed = plan.members.filter((m) => m.state === "member").map((m) => m.id);
  const lines = [describeLostMajority(voters, new Set(confirmed), target.subject), ...plan.members.map((m) => describe(m, PLAN)),
    ...plan.unused_tickets.map((t) => `The write ticket ${memberLabel(t)} stops working.`), "A thief can join under a new id, so check every member. Rekey, and end all old tickets?"];
  if (!confirm(lines.filter(Boolean).join("\n"))) return null;
  return api.ask("POST", `${target.path}/rekey`, { ...request, with: confirmed, exact: true, skip_removed: request.with.length === 0 });
}

// Returns {target, report} for each target whose state the token may read.
export async function loadRekeyReports(targets) {
  const results = await Promise.allSettled(targets.map(async (target) => ({ target, report: await api.get(`${target.path}/rekey`) })));
  return results.flatMap((result) => result.value ?? []);
}

// Only an owner can end that state, so other nodes list no member.
export const leftOutMembers = (report) => report.members.filter((m) => m.left_out && !report.refusal);

const PENDING_ADVICE = "Until then, a removed device can read and write through that member, so start or upgrade it.";

const CHECK_INTERVAL = 5000;
let lastCheck = { at: -Infinity };

function problemsOf({ target: { subject, href }, report }) {
  // A node that is not an owner may never meet some members, so it lists only those that cannot follow.
  const pending = report.members.filter((m) => m.state === "pending" && !m.forgotten && !report.removed && (!report.refusal || m.needs_upgrade));
  const leftOut = leftOutMembers(report).map(memberLabel);
  return [leftOut.length > 0 && { status: "warn", subject, href, words: `A rekey has also locked out ${leftOut.join(", ")}. Give the key to each device that is yours.` },
    ...pending.map((m) => ({ status: "warn", subject, href, words: `${memberLabel(m)} has not received the new key yet. ${PENDING_ADVICE}` }))];
}

async function listProblems(folders) {
  const spaces = (await api.get("/v1/replicas")).replicas.map(spaceTarget);
  return (await loadRekeyReports([...folders, ...spaces])).flatMap(problemsOf);
}

// Returns the first page's problems for the members that lack the current key of a space, or of one of the targets `folders`.
export function ofRekeys(folders) {
  if (performance.now() - lastCheck.at >= CHECK_INTERVAL || lastCheck.folders !== folders.length)
    lastCheck = { at: performance.now(), folders: folders.length, problems: listProblems(folders) };
  return lastCheck.problems;
}

// Returns the section for one target. It loads the members when it is opened.
export function rekeySection(target) {
  const without = h("select"), include = h("select"), button = h("button", {}, "Rekey"), output = h("div", { role: "status" });
  const joinedBefore = h("input", { type: "datetime-local" });
  const choose = (select, members) => keyed(select, [{ id: "" }, ...members], (m) => m.id, (m) => h("option", { value: m.id }),
    (option, m) => text(option, m.id ? memberLabel(m) : "None"));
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
  async function submit() {
    const request = { without: without.value ? [without.value] : [], with: include.value ? [include.value] : [] };
    if (joinedBefore.value) request.joined_before = Math.floor(new Date(joinedBefore.value) / 1000);
    const report = await rekey(target, request);
    if (report) show(report);
  }
  const form = h("form", { hidden: true, onsubmit: act(button, submit) },
    field("Lost device", without, "The device receives no later changes. You see the list of members before anything changes."),
    field("Also give the key to", include, "Choose a member that is unconfirmed, or was left out by mistake."),
    field("Keep the members that joined before", joinedBefore, "If many members use one ticket, enter the time at which the device was lost."), button);
  const load = act(null, async () => show(await api.get(`${target.path}/rekey`)));
  return h("details", { ontoggle: (event) => event.target.open && load(event) }, h("summary", {}, "Lock out a device"), form, output);
}
