// logs.js - the Logs page, which shows and filters log lines of level info or higher.

import { h, text, attribute, keyed, field } from "./dom.js";
import { clock, count } from "./format.js";
import { nameOfPrefix } from "./names.js";
import { Selection } from "./selection.js";
import { state, watch } from "./state.js";

const LEVELS = ["error", "warn", "info"];

function withName(value) {
  const name = nameOfPrefix(String(value));
  return name ? `${value} (${name})` : value;
}

function line(entry) {
  const { ts, level, event, number, ...fields } = entry;
  return h("li", { "data-level": level }, h("time", { datetime: ts }, clock(ts)), h("b", {}, level), h("span", { class: "event" }, event),
    h("span", { class: "fields" }, Object.entries(fields).map(([name, value]) => h("span", {}, h("i", {}, name), ` ${withName(value)}`))));
}

export default {
  path: "/logs",
  title: "Logs",
  show(main) {
    const level = h("select", { onchange: () => show() }, h("option", { value: "info" }, "Everything"), h("option", { value: "warn" }, "Warnings and errors"), h("option", { value: "error" }, "Errors"));
    const search = h("input", { type: "search", spellcheck: "false", oninput: () => show() });
    const selection = new Selection();
    const list = h("ol", { class: "log", tabindex: "0", "aria-label": "Log" });
    const none = h("p", { class: "empty" }), total = h("p", { class: "note" });
    function show() {
      const most = LEVELS.indexOf(level.value), wanted = search.value.trim().toLowerCase();
      const found = state.lines.filter((l) => LEVELS.indexOf(l.level) <= most && JSON.stringify(l, (_, value) => (typeof value === "string" ? withName(value) : value)).toLowerCase().includes(wanted));
      const atEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 30; // Scroll to new lines only if the list is already at its end.
      keyed(list, found, (l) => l.ts + l.number, line);
      if (atEnd) list.scrollTop = list.scrollHeight;
      none.hidden = found.length > 0;
      attribute(list, "hidden", found.length === 0);
      text(none, state.lines.length ? "No matching lines." : "Nothing has been logged yet.");
      text(total, found.length ? `${count(found.length, "line")}. For debug messages on stderr, start the node with ghostnet run -v.` : "");
    }
    main.append(h("h1", {}, "Logs"), h("div", { class: "tools" }, field("Show", selection.bind("level", level)), field("Search", selection.bind("search", search))), list, none, total);
    const end = watch("lines", show);
    list.scrollTop = list.scrollHeight;
    return end;
  },
};
