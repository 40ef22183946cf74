// rotation.js - rotates the network key, after it has shown who gets the new key.

import * as api from "./api.js";
import { h, act, attribute, confirm, field, keyed, sentence, text } from "./dom.js";
import { short } from "./format.js";
import { state } from "./state.js";

const STATES = {
  ready: "gets the new key",
  saved: "has saved the new key",
  restart: "has saved the new key, and uses it when its program is restarted",
  removed: "is locked out",
  unknown: "gets no key, because it has no name on this node",
  skipped: "gets no key, and must pair again",
  offline: "must pair again, because it does not respond",
  unsupported: "must pair again, because it runs an outdated release",
  untrusted: "must pair again, unless you first give this node a name there",
  refused: "must pair again, because an earlier rotation has removed this node there",
  busy: "is taking part in another rotation",
  failed: "must pair again, because it cannot save the key",
  unconfirmed: "has not confirmed the new key, and may have to pair again",
};
const ROUTE = "/v1/network/rotate-key";

const describe = (member) => `${member.name ?? short(member.id)} ${STATES[member.state]}${member.exposed ? ", and may still sync with a removed device" : ""}`
  + `${member.would_strand ? ", and has a folder or space in which an offline member may still sync with a removed device" : ""}.`;
const showLines = (output, lines) => output.replaceChildren(...lines.map((line) => h("p", {}, line)));

// Ends the authority of the peers with the ids `without` to rotate this node's key, without changing the key.
export const distrust = (without) => api.ask("POST", ROUTE, { without, recipients: [], keep_key: true });

// Asks for confirmation, and rotates the key without the peers with the ids `without`. Writes the outcome to the element `output`.
export async function rotateKey(without, output) {
  showLines(output, ["Asking the members…"]);
  try {
    const { members, obstacle, needs_force: force } = await api.ask("POST", ROUTE, { without, recipients: [], dry_run: true });
    if (members.some((m) => m.state === "busy")) throw new Error("the network key was not changed, because another rotation is running");
    const plan = members.map(describe);
    if (obstacle) plan.push(sentence(obstacle), `To include a member, name it here, and run this command there: ghostnet peers name NAME ${state.node.id}`);
    if (!confirm(`${plan.join(" ")} The members restart, which ends their running commands and resets unsaved limits. Rotate the network key?`) ||
        (force && !confirm("The removed device could keep reading and writing through the members that are left behind. Rotate anyway?"))) {
      showLines(output, [...plan, "The network key was not changed."]);
      return;
    }
    const result = await api.ask("POST", ROUTE, { without, force, recipients: members.filter((m) => m.state === "ready").map((m) => m.id) });
    showLines(output, [...result.members.map(describe), `The new key is saved in ${result.key_file}.`,
      result.restarts ? "This node is restarting." : "Restart the program that contains this node."]);
  } catch (error) {
    showLines(output, []);
    throw error;
  }
}

// Returns {element, show}. `show` receives the known devices as {id, label}.
export function rotationSection() {
  const without = h("select"), button = h("button", {}, "Rotate the key"), output = h("div", { role: "status" });
  const element = h("details", { class: "narrow", hidden: true }, h("summary", {}, "Network key"),
    h("form", { onsubmit: act(button, () => rotateKey(without.value ? [without.value] : [], output)) },
      field("Device to lock out", without, "The other named devices get a new key. You see the list before anything changes."), button, output));
  const show = (devices) => {
    attribute(element, "hidden", !state.node?.network_key);
    keyed(without, [{ id: "", label: "None" }, ...devices], (d) => d.id, (d) => h("option", { value: d.id }), (option, d) => text(option, d.label));
  };
  return { element, show };
}
