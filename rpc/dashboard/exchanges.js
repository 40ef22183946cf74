// exchanges.js - starts and shows the exchanges with a short code, which send, receive or pair.

import * as api from "./api.js";
import { h, text, attribute, keyed, act, confirm, copyButton, field, sentence, toast } from "./dom.js";
import { bytes, count } from "./format.js";
import { nameOf, loadNames } from "./names.js";
import { baseName } from "./picker.js";
import { state, watch, repeat, loadAccess, loadCodes } from "./state.js";

const MAINLINE = "The public BitTorrent Mainline DHT then sees this machine's address, but no data.";
export const isOpen = (exchange) => ["running", "asking"].includes(exchange.state);

export const codeInput = () => h("input", { type: "text", required: true, spellcheck: "false", autocomplete: "off", autocapitalize: "off", placeholder: "such as 4821-maple-otter-violin" });

// Creates the options for a device in another network. The result's `values` function returns the fields of the request.
export function reachOptions(isHost) {
  const internet = h("input", { type: "checkbox" }), via = h("input", { type: "text", spellcheck: "false", autocomplete: "off", placeholder: "HOST:PORT" });
  return {
    element: h("details", {}, h("summary", {}, "The other device is in another network"),
      isHost && [h("label", { class: "entry" }, internet, h("span", {}, "Use a code for the Internet")), h("p", { class: "note" }, MAINLINE)],
      field(isHost ? "Or a public node that both devices can reach" : "A public node that both devices can reach", via, !isHost && "A code with five words does not need one.")),
    values: () => ({ ...(internet.checked && { internet: true }), ...(via.value.trim() && { via: via.value.trim() }) }),
  };
}

// Starts an exchange. Returns false if its code needs Mainline, and the user does not agree.
export async function startExchange(request) {
  try {
    await api.ask("POST", "/v1/codes", request);
  } catch (error) {
    if (error.code !== "REFUSED" || request.internet) throw error;
    return confirm(`This code works across the Internet. ${MAINLINE} Continue?`) && startExchange({ ...request, internet: true });
  }
  await loadCodes();
  return true;
}

export function titleOf({ action, state: phase, paths, peer }) {
  const isDone = phase === "done";
  if (action === "pair") return peer ? `Paired with ${nameOf(peer)}` : "Pairing";
  if (action === "receive") return `${isDone ? "Received" : "Receiving"} into ${baseName(paths[0])}/`;
  return `${isDone ? "Sent" : "Sending"} ${paths.length === 1 ? baseName(paths[0]) : count(paths.length, "item")}`;
}

function statusOf(e) {
  if (e.state === "running" && e.total > 0) return `${e.stage === "reading" ? "Reading, " : ""}${bytes(e.done)} of ${bytes(e.total)}`;
  return { running: sentence(e.stage ?? "starting"), asking: e.question, failed: sentence(e.error ?? ""), cancelled: "Cancelled.", done: "" }[e.state];
}

const showsCode = (e) => e.code !== null && e.state === "running" && e.total === 0;
const isCommand = (line) => line.startsWith("on "); // Such a message says which command the other side can run.

function showLines(list, lines) {
  keyed(list, [...lines.entries()], ([i]) => i, () => h("li"), (li, [, line]) => text(li, /^[a-z]/.test(line) ? sentence(line) : line));
}

// After the end, only the warnings and the messages about the result are shown.
function messagesOf(e) {
  const own = e.action === "pair" && !e.code && !e.peer && state.node ? [`the id of this device starts with ${state.node.id.slice(0, 8)}`] : [];
  if (isOpen(e)) return [...e.messages.filter((line) => !isCommand(line) && (showsCode(e) || !line.startsWith("this code"))), ...own];
  return e.messages.filter((line, i) => /^(warning|skipped|the network|to resume|the question|turned off)/.test(line)
    || (e.state === "done" && i === e.messages.length - 1 && !line.startsWith("paired with")));
}

async function restartNode() {
  if (!confirm("Restart the node now? Its running commands end, and unsaved limits are reset.")) return;
  await api.ask("POST", "/v1/node/restart");
  toast("The node is restarting.");
}

function card(first) {
  let exchange = first;
  const button = (label, action, style) => h("button", { type: "button", class: style, onclick: act(null, async () => {
    await action();
    await loadCodes();
  }) }, label);
  const answer = (accept) => () => api.ask("POST", `/v1/codes/${exchange.id}/answer`, { question_id: exchange.question_id, accept });
  const title = h("h2", { class: "long" }), code = h("code", { class: "spoken" }), lines = h("ul", { class: "remarks" }), status = h("p", { class: "long", role: "status" });
  const codeLine = h("div", { class: "copyable" }, code, copyButton(() => exchange.code, "the code")), bar = h("progress", { max: 1, "aria-label": "Progress" });
  const accept = button("Accept", answer(true), "main"), decline = button("Decline", answer(false)), restart = button("Restart the node", restartNode, "main");
  const end = button("Cancel", () => api.ask("DELETE", `/v1/codes/${exchange.id}`));
  const commands = h("ul", { class: "remarks" }), terminal = h("details", {}, h("summary", {}, "The other side uses a terminal"), commands);
  const element = h("li", {}, title, codeLine, lines, terminal, status, bar, h("p", { class: "buttons" }, accept, decline, restart, end));
  element.update = (newer) => {
    if (newer.peer && !exchange.peer) Promise.all([loadNames(), loadAccess()]).catch(() => {});
    exchange = newer;
    const isAsking = exchange.state === "asking";
    attribute(element, "data-state", exchange.state);
    text(title, titleOf(exchange));
    text(code, exchange.code);
    codeLine.hidden = terminal.hidden = !showsCode(exchange);
    showLines(lines, messagesOf(exchange));
    showLines(commands, exchange.messages.filter(isCommand));
    text(status, statusOf(exchange));
    attribute(status, "aria-live", exchange.state === "running" && exchange.total > 0 ? "off" : "polite"); // The bar conveys the progress.
    bar.hidden = exchange.state !== "running" || exchange.total === 0;
    bar.value = exchange.done / (exchange.total || 1);
    accept.hidden = decline.hidden = !isAsking;
    restart.hidden = !exchange.restart || isOpen(exchange);
    end.hidden = isAsking;
    text(end, isOpen(exchange) ? "Cancel" : "Dismiss");
  };
  return element;
}

// Creates a section with the exchanges that `matches` selects, newest first. The result's `stop` function ends its updates.
export function exchangeList(label, matches) {
  const list = h("ul", { class: "exchanges" }), element = h("section", { "aria-label": label, hidden: true }, list);
  const stops = [repeat(loadCodes, 700), watch("codes", () => {
    const shown = state.codes.filter(matches).reverse();
    element.hidden = shown.length === 0;
    keyed(list, shown, (exchange) => exchange.id, card, (li, exchange) => li.update(exchange));
  })];
  return { element, stop: () => stops.forEach((stop) => stop()) };
}
