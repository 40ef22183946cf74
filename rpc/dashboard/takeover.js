// takeover.js - continues a folder whose owner is lost.

import * as api from "./api.js";
import { h, actionButton, sentence, showDialog } from "./dom.js";
import { count } from "./format.js";
import { nameOf } from "./names.js";
import { baseName } from "./picker.js";
import { state } from "./state.js";

// Returns a sentence if another member has taken the folder over, and otherwise undefined.
export function takeoverNotice({ id }) {
  const offer = state.offers.find((o) => o.replaces === id);
  return offer && `${offer.device_name} has taken this folder over. Accept its offer to keep syncing.`;
}

const outcome = ({ device, error, waits }) => h("li", {}, error && !waits ? `${nameOf(device)} got no offer: ${sentence(error)} Share the folder with that device later.`
  : `Accept the offer on ${nameOf(device)}${waits ? " when that device is back" : ""}.`);

// `onDone` receives the new folder as {id, path}.
export const takeoverButton = ({ id, path }, onDone) => actionButton("Take over", () => {
  const force = h("input", { type: "checkbox" });
  async function takeOver() {
    const result = await api.ask("POST", `/v1/folders/${id}/takeover`, { force: force.checked });
    const cancelled = result.cancelled_removals > 0
      && ` The takeover has cancelled ${count(result.cancelled_removals, "waiting removal")}, so deleted files return on all members. Delete unwanted files again.`;
    output.replaceChildren(h("p", {}, "This device now owns the folder.", cancelled), h("ul", {}, result.offers.map(outcome)));
    await onDone(result);
  }
  const output = h("div", { class: "choice" },
    h("p", {}, "If the device that added this folder is lost, take the folder over on one of the others. That device becomes the owner, stops syncing with the lost one, and offers the folder to the rest. A device that is off gets the offer later, and then catches up."),
    h("label", { class: "entry" }, force, h("span", {}, "Force, even if this copy lacks files")), h("p", {}, actionButton("Take over the folder", takeOver, { class: "main" })));
  showDialog(`Take over ${baseName(path)}`, "small", output);
});
