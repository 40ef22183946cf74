// forecast.js - the section of the Network page that exports the observed network as a simulator scenario.

import * as api from "./api.js";
import { h, act } from "./dom.js";
import { count } from "./format.js";

function saveButton({ name, text }) {
  return h("button", { type: "button", class: "quiet", onclick() {
    const link = document.createElement("a");
    link.href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
    link.download = name;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60000);
  } }, `Save ${name}`);
}

export function forecastSection() {
  const button = h("button", { type: "button", class: "quiet" }, "Export a scenario"), result = h("div", { "aria-live": "polite" });
  button.addEventListener("click", act(button, async () => {
    const { peers, departures, observed_s: seconds, biases, files } = await api.get("/v1/network/scenario");
    result.replaceChildren(
      h("p", {}, `The node observed ${count(peers, "peer")} and ${count(departures, "departure")} in ${Math.round(seconds / 60)} min. The sample is biased:`),
      h("ul", {}, ...biases.map((bias) => h("li", {}, bias))),
      h("p", {}, "Save the files in one folder, and run ", h("code", {}, `ghostnet sim run ${files[0].name}`), " there."),
      h("p", { class: "actions" }, ...files.map(saveButton)));
  }));
  return h("section", { "aria-label": "Forecast" }, h("h2", {}, "Forecast"),
    h("p", {}, "The simulator can show what would happen to this network if a site went down."), button, result);
}
