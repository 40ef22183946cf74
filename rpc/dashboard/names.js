// names.js - the button that sets or removes the local name of a peer or space.

import * as api from "./api.js";
import { h, act } from "./dom.js";

// `kind` is "peer" or "space", and `item` is {id, name}. `onChanged` is called after the name has changed.
export function renameButton(kind, item, onChanged) {
  return h("button", { type: "button", class: "quiet", onclick: act(null, async () => {
    const name = prompt(`Local name for this ${kind}. Leave the field empty to remove the name.`, item.name ?? "")?.trim();
    if (name) await api.ask("PUT", `/v1/names/${api.part(name)}`, { kind, id: item.id });
    else if (name === "" && item.name) await api.ask("DELETE", `/v1/names/${item.name}`);
    await onChanged();
  }) }, "Rename");
}
