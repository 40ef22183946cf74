// member_health.js - the columns of a space's member table that show the members' reports. Each row has its report in `health`.

import { h } from "./dom.js";
import { bytes } from "./format.js";

// Returns "full" or "behind" if a reached member has that problem, and otherwise its state.
export function stateOf(member) {
  if (member.state !== "reached") return member.state;
  if (member.full) return "full";
  if (member.health?.behind) return "behind";
  return member.self ? "this node" : member.state;
}

// A key of the shown space appears without the name of that space.
const releaseOf = (follower, space) => `${follower.key.startsWith(`${space.name}/`) ? follower.key.slice(space.name.length + 1) : follower.key}=${follower.release || "none"}`;

function findingCell({ health }) {
  if (!health) return h("span");
  const words = h("span", { class: health.healthy ? null : "problem" }, health.summary ?? (health.reported ? "none" : ""));
  if (health.findings.length === 0) return words;
  const lines = health.findings.map(({ status, text, advice }) => h("li", {}, `${status}: ${text}`, advice && h("small", {}, advice)));
  return h("details", { class: "findings" }, h("summary", {}, words),
    h("ul", {}, lines, health.findings_omitted > 0 && h("li", {}, `${health.findings_omitted} more did not fit into the report`)));
}

export const healthColumns = (space) => [
  { name: "Disk", kind: "number health", sort: (m) => m.health?.disk_free ?? Infinity, cell: (m) => (m.health?.disk_free == null ? "" : bytes(m.health.disk_free)) },
  { name: "Release", kind: "wrap health release", cell: (m) => m.health?.followers.map((follower) => releaseOf(follower, space)).join(" ") ?? "" },
  { name: "Finding", kind: "wrap health finding", stamp: (m) => m.health, cell: findingCell },
];

// Returns the rows of the member table. A row has only the data of `check`, if there is one, so that it describes one moment.
export const rowsOf = (members, check) => (check?.members ?? members).map((member, rank) => ({ ...member, rank, health: check && member }));

// Returns a text that changes when a member is added, is removed or changes its state.
const summarizeStates = (members) => members.filter((m) => !m.self).map((m) => `${m.id} ${m.state} ${m.full}`).sort().join();

export function describeCheck(check, members) {
  const healthy = check.members.filter((member) => member.healthy).length;
  const lacksReport = check.members.some((member) => member.state === "reached" && !member.reported);
  const why = " A member reports only to writers, and only if its setting report-to names this space.";
  const outdated = summarizeStates(members) === summarizeStates(check.members) ? "" : " The members have changed since then, so check their health again.";
  return `${healthy} of ${check.members.length} members were healthy at ${check.at}.${outdated}${lacksReport ? why : ""}`;
}
