// locks.js - the tables of a space's voters and held locks.

import { h, attribute, text } from "./dom.js";
import { count } from "./format.js";
import { memberLabel } from "./names.js";
import { Table } from "./table.js";

const LISTED_MAX = 64; // The node lists this many locks.

// The node lists another machine's lock only if a majority of the voters reports it, so an empty list proves little by itself.
function describeCertainty({ voters, locks }) {
  const inState = (state) => voters.filter((voter) => voter.state === state).length, voting = inState("voting");
  if (locks.length === LISTED_MAX) return `Only the first ${LISTED_MAX} locks are listed.`;
  if (voting === voters.length) return locks.length === 0 ? "No lock is held." : "";
  if (voting + inState("unknown") === voters.length) return "Asking the voters…";
  const votes = `Only ${voting} of ${count(voters.length, "voter")} ${voting === 1 ? "is" : "are"} known to be voting`;
  return 2 * voting > voters.length ? `${votes}, so a held lock may be missing here.`
    : `${votes}, which is no majority. This node cannot tell which locks other machines hold.`;
}

// Returns {element, show}. `show` receives the response of GET /v1/spaces/{space}/members.
export function locks() {
  const voters = new Table("Voters", [
    { name: "Voter", kind: "most", cell: (v) => v.label },
    { name: "State", stamp: (v) => v.state, cell: (v) => h(["lost", "unreachable"].includes(v.state) ? "strong" : "span", {}, v.state) },
  ], (v) => v.id, "cards");
  const held = new Table("Held locks", [
    { name: "Lock", kind: "most", sort: (l) => l.name ?? "", cell: (l) => l.name ?? "(encrypted)" },
    { name: "Holder", cell: (l) => l.label },
    { name: "Fence", kind: "number", cell: (l) => String(l.fence) },
  ], (l) => `${l.fence} ${l.holder} ${l.name}`, "cards");
  const certainty = h("p", { class: "empty" });
  const element = h("div", { class: "locks", hidden: true }, h("h3", {}, "Voters"), voters.element, h("h3", {}, "Held locks"), held.element, certainty);
  function show(found) {
    const labelOf = (id) => memberLabel(found.members.find((member) => member.id === id) ?? { id });
    voters.show(found.voters.map((voter) => ({ ...voter, label: labelOf(voter.id) })));
    held.show(found.locks.map((lock) => ({ ...lock, label: labelOf(lock.holder) })));
    text(certainty, describeCertainty(found));
    attribute(element, "hidden", found.voters.length === 0);
    attribute(held.element, "hidden", found.locks.length === 0);
    attribute(certainty, "hidden", !certainty.textContent);
  }
  return { element, show };
}
