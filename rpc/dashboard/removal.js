// removal.js - the dialog that shows the plan for removing a device, carries it out, and offers a new network key.

import * as api from "./api.js";
import { h, act, showDialog } from "./dom.js";
import { short } from "./format.js";
import { memberLabel, nameOf } from "./names.js";
import { describeLostMajority, loadVoters } from "./rekey.js";
import { rotateKey } from "./rotation.js";
import { loadOffers } from "./state.js";
import { takeoverButton, takeoverNotice } from "./takeover.js";

export const describe = (item) => [item.kind, item.name || (item.id && short(item.id)), item.ticket && `(ticket ${item.ticket})`].filter(Boolean).join(" ");

const STATES = { planned: "Planned", done: "Done", failed: "Failed", impossible: "Not possible", "needs-rotation": "Needs a new network key" };
const isRecipient = (member) => member.state === "member" || member.state === "pending";
const recipientsOf = (step) => new Set(step.members.filter(isRecipient).map((member) => member.id));

// In a plan, `step.chosen` collects the members that get the new key.
function memberLine(step, member) {
  const upgrade = member.needs_upgrade ? ", and cannot sync until it is upgraded" : "";
  if (step.state !== "planned")
    return h("li", {}, memberLabel(member), { member: " has the new key", pending: " lets the removed device read and write until it learns of the removal" }[member.state] ?? " has lost access", upgrade);
  const box = h("input", { type: "checkbox", checked: isRecipient(member), onchange: () => step.chosen[box.checked ? "add" : "delete"](member.id) });
  const doubt = member.shares_ticket ? "It uses the removed device's ticket, so it may be the thief." : "It may be the thief under a new id.";
  return h("li", {}, h("label", { class: "entry" }, box, h("span", {}, `Give the new key to ${memberLabel(member)}`)),
    member.needs_upgrade && h("small", {}, "It cannot sync until it is upgraded."), !isRecipient(member) && h("small", {}, member.forgotten ? "You have forgotten it." : doubt));
}

// Returns the sentences about the other members that the choices of a step lock out.
function describeLosses(step) {
  const losers = step.members.filter((member) => member.state !== "removed" && !step.chosen.has(member.id)).map(memberLabel);
  return [losers.length > 0 && `${new Intl.ListFormat("en-GB").format(losers)} will also lose access to the ${describe(step)}.`,
    describeLostMajority(step.voters, step.chosen, `the ${describe(step)}`)].filter(Boolean);
}

function takeoverOf(step, onDone) {
  const button = takeoverButton({ id: step.id, path: step.name }, () => {
    button.replaceWith("This device has taken the folder over.");
    return onDone();
  });
  return step.kind === "folder" && step.right === "own" && step.state === "impossible" && h("p", {}, takeoverNotice(step) ?? button);
}

// With `onTakenOver`, each folder that the device owns gets a button.
function stepList(report, onTakenOver) {
  if (report.steps.length === 0) return h("p", {}, "This node knows of no permission of that device.");
  return h("ul", { class: "steps" }, report.steps.map((step) => h("li", {}, h("b", { class: "long" }, describe(step)), `${STATES[step.state]}: ${step.detail}`,
    h("ul", {}, step.members.filter((member) => member.state !== "removed").map((member) => memberLine(step, member)),
      step.holders.map((holder) => h("li", {}, `${memberLabel(holder)} also loses the ticket`))), onTakenOver && takeoverOf(step, onTakenOver))));
}

function showResult(output, result, majorities, onTakenOver) {
  const rotation = h("div");
  output.replaceChildren(h("h3", {}, result.complete ? `Removed ${nameOf(result.peer)}` : `${nameOf(result.peer)} still has some access`), stepList(result, onTakenOver),
    ...majorities.map((words) => h("p", { class: "problem" }, words)),
    h("p", {}, "The device keeps the data that it already has. Secrets that this node has not seen it use stay valid. Repeat the removal on each of your other devices."),
    ...(result.network_key ? [h("p", {}, "The device still has the network key. ",
      h("button", { type: "button", onclick: act(null, () => rotateKey([result.peer], rotation)) }, "Rotate the network key")), rotation] : []));
}

// Shows the plan in a dialog, and calls `onRemoved` after the user has confirmed it.
export async function planRemoval(peer, onRemoved) {
  const plan = await api.ask("POST", "/v1/access/remove", { peer, dry_run: true });
  await loadOffers();
  const rekeys = plan.steps.filter((step) => step.members.length > 0);
  for (const step of rekeys) {
    step.chosen = recipientsOf(step);
    step.voters = await loadVoters({ kind: step.kind, path: `/v1/spaces/${step.id}` });
  }
  const losses = h("div", { class: "choice problem", role: "status" });
  const showLosses = () => losses.replaceChildren(...rekeys.flatMap(describeLosses).map((words) => h("p", {}, words)));
  const remove = h("button", { type: "button", class: "main", onclick: act(null, async () => {
    const confirmed = rekeys.map((step) => ({ space: step.id, members: [...step.chosen] }));
    const result = await api.ask("POST", "/v1/access/remove", { peer, confirmed });
    const majorities = result.steps.filter((step) => step.members.length > 0)
      .map((step) => describeLostMajority(rekeys.find(({ id }) => id === step.id)?.voters ?? [], recipientsOf(step), `the ${describe(step)}`));
    showResult(output, result, majorities.filter(Boolean), onRemoved);
    await onRemoved();
  }) }, "Remove the device");
  const output = h("div", { class: "choice", onchange: showLosses }, stepList(plan), losses, h("p", {}, remove));
  showLosses();
  showDialog(`Remove ${nameOf(peer)}`, "small", output);
}
