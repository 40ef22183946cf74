// values.js - the Values page, which edits the node's own keys and stores and reads DHT records.

import * as api from "./api.js";
import { h, text, act, copyButton, field } from "./dom.js";
import { bytes, count, isId, until } from "./format.js";
import { encode, keys, save, textOf } from "./keys.js";
import { Selection } from "./selection.js";

/* ---- Records ---- */

function putForm() {
  const value = h("textarea", { rows: 3, required: true, spellcheck: "false" }), button = h("button", {}, "Store");
  const key = h("code", { class: "long" }), note = h("p", { class: "note" });
  const result = h("div", { hidden: true }, h("div", { class: "copyable" }, key, copyButton(() => key.textContent, "the key")), note);
  return h("form", { onsubmit: act(button, async () => {
    const stored = await api.ask("POST", "/v1/records", encode(value.value));
    text(key, stored.key);
    text(note, `${count(stored.replicas, "node")} stored the value, which expires ${until(stored.expires)}. Any node of the network can read it.`);
    result.hidden = false;
  }) }, h("h3", {}, "Store a value"), field("Value", value, "The key is the hash of the value. Any node of the network can read the value."), button, h("div", { role: "status" }, result));
}

function getForm() {
  const key = h("input", { type: "text", required: true, spellcheck: "false", autocomplete: "off", placeholder: "52 characters" });
  const button = h("button", {}, "Get"), shown = h("pre", { class: "value", tabindex: "0" }), note = h("p", { class: "note" });
  const result = h("div", { hidden: true }, shown, note);
  return h("form", { onsubmit: act(button, async () => {
    const id = key.value.trim().toLowerCase();
    result.hidden = true;
    if (!isId(id)) throw new Error("invalid key: expected 52 characters from a-z and 2-7");
    const value = await api.bytesOf(await api.get(`/v1/records/${id}`)), words = textOf(value);
    text(shown, words ?? "This value is not text.");
    note.replaceChildren(`${bytes(value.length)} `, h("button", { type: "button", class: "quiet", onclick: () => save(value, id) }, "Download"));
    result.hidden = false;
  }) }, h("h3", {}, "Get a value"), field("Key", key), button, h("div", { role: "status" }, result));
}

export default {
  path: "/values",
  title: "Values",
  show(main) {
    const own = keys("own", "No keys yet. Values that you set here are signed by this node and stored in the DHT.", new Selection());
    main.append(h("h1", {}, "Values"), h("section", { "aria-labelledby": "own" }, h("h2", { id: "own" }, "This node's keys"),
      h("p", { class: "note" }, "Any node of the network can read these keys and their values. Keys that were written without a space are private, and are on the page Spaces."), own.element), h("section", { "aria-labelledby": "records" },
      h("h2", { id: "records" }, "DHT records"), h("div", { class: "halves" }, putForm(), getForm())));
    return own.end;
  },
};
