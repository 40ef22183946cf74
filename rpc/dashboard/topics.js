// topics.js - the Topics page, which subscribes to topics and publishes messages.

import * as api from "./api.js";
import { h, text, attribute, keyed, act, field, toast } from "./dom.js";
import { clock, count, ms } from "./format.js";
import { nameOf, peerName, spaceLabel } from "./names.js";
import { Selection } from "./selection.js";
import { state, watch, poll, repeat, loadSpaces } from "./state.js";
import { Table } from "./table.js";

const MESSAGES = 300, NAME_MAX = 255, MESSAGE_MAX = 16384; // NAME_MAX and MESSAGE_MAX are in bytes.
const rooms = new Map(); // Subscriptions continue when the user switches pages.
let redraw = () => {};

const sizeOf = (words) => new TextEncoder().encode(words).length;
// The space can come from a link of another site, so it must not be able to select another route.
const pathOf = (topic, space) => `/v1${space ? `/spaces/${api.part(space)}` : ""}/topics/${api.part(topic)}`;

// Creates the choice between a public topic and a topic of one of the node's spaces, and returns {select, stop}.
// The chosen space stays listed if the node has left it, because the choice would otherwise fall back to the whole network.
function spaceChoice(first = "") {
  const select = h("select");
  function list(chosen) {
    const spaces = state.spaces ?? [], absent = chosen && !spaces.some((space) => space.id === chosen) ? [{ id: chosen }] : [];
    keyed(select, [{ id: "" }, ...spaces, ...absent], (space) => space.id, (space) => h("option", { value: space.id }),
      (option, space) => text(option, space.id ? `Members of ${spaceLabel(space)}` : "The whole network"));
    select.value = chosen;
  }
  list(first);
  return { select, stop: watch("spaces", () => list(select.value)) };
}

function leave(room) {
  room.feed.end();
  rooms.delete(room.path);
  redraw();
}

function hear(room, event) {
  const { type, data } = event;
  if (type === "message") room.messages.push({ ...data, number: ++room.last, at: event.at_ms }); // Replace the publisher's number and time with local ones.
  else if (type === "neighbours") Object.assign(room, { open: true, neighbours: data.count, trouble: data.trouble }); // This is the first event of a subscription.
  else if (type === "dropped") room.messages.push({ number: ++room.last, at: event.at_ms, text: `Skipped ${count(data.events, "message")}, because this page could not keep up` });
  else if (type === "refused") {
    toast(`${room.name}: ${data.detail}`, true);
    if (!room.open) return leave(room); // The node has refused the subscription itself.
  }
  if (room.messages.length > MESSAGES) room.messages.shift();
  redraw();
}

function subscribe(name, space) {
  if (sizeOf(name) > NAME_MAX) throw new Error(`the topic name is longer than the limit of ${NAME_MAX} bytes`);
  const path = pathOf(name, space);
  if (rooms.has(path)) return;
  const room = { name, space, path, messages: [], last: 0, neighbours: 0, open: false };
  rooms.set(path, room);
  room.feed = api.listen(() => path, (event) => hear(room, event), () => {
    room.open = false;
    redraw();
  });
}

async function publish(room, words) {
  if (sizeOf(words) > MESSAGE_MAX) throw new Error("the message is larger than the limit of 16 KiB. Share it as a file instead");
  if (room.space) await api.ask("POST", room.path, new TextEncoder().encode(words));
  else room.feed.send(words);
}

// Creates the form that publishes a message without subscribing to the topic. `space` is the choice of the recipients.
function onceForm(space) {
  const topic = h("input", { type: "text", required: true, autocomplete: "off" }), words = h("input", { type: "text", required: true, autocomplete: "off" });
  const send = h("button", {}, "Send once");
  return h("details", {}, h("summary", {}, "Send a message without subscribing"), h("form", { class: "line", onsubmit: act(send, async () => {
    if (sizeOf(words.value) > MESSAGE_MAX) throw new Error("the message is larger than the limit of 16 KiB. Share it as a file instead");
    const { neighbours } = await api.ask("POST", pathOf(topic.value, space.value), new TextEncoder().encode(words.value));
    toast(neighbours ? `Sent to ${topic.value}, through ${count(neighbours, "neighbour")}.` : `This node has found no other subscriber of ${topic.value}.`, !neighbours);
    words.value = "";
  }) }, field("To topic", topic), field("Recipients", space), field("Message text", words), send));
}

const line = (m) => h("li", {}, h("time", {}, clock(m.at)), m.publisher && m.publisher !== state.node?.id ? peerName(m.publisher) : h("code", {}, m.publisher ? "this node" : ""),
  h("span", {}, m.topic ? `${m.topic}: ` : "", m.text ?? `${m.hex.length / 2} bytes of binary data`));

export default {
  path: "/topics",
  needs: "/v1/topics",
  title: "Topics",
  show(main) {
    // The URL only fills in the forms. If it subscribed, a link on any web site could make this node join a public topic.
    const selection = new Selection(), readers = spaceChoice(selection.get("space")), recipients = spaceChoice(selection.get("recipients"));
    let chosen = [...rooms.values()].find((r) => r.name === selection.get("topic") && r.space === selection.get("space"))?.path;
    const name = h("input", { type: "text", required: true, autocomplete: "off" }), button = h("button", {}, "Subscribe"), space = readers.select;
    if (!chosen) name.value = selection.get("topic");
    const list = h("ul", { class: "tabs", "aria-label": "Subscribed topics" });
    const none = h("p", { class: "empty" }, "No subscriptions yet. A message that is published to a topic reaches every subscribed node. Subscribe here, then run ghostnet publish on another node.");
    const messages = h("ol", { class: "messages", tabindex: "0" }), quiet = h("p", { class: "empty" }, "No messages since this page subscribed.");
    const say = h("input", { type: "text", required: true, autocomplete: "off" }), send = h("button", { class: "main" }, "Publish");
    const note = h("p", { class: "note" }), table = h("ul", { class: "neighbours" });
    const unsubscribe = h("button", { type: "button", class: "quiet", onclick: () => leave(rooms.get(chosen)) }, "Unsubscribe");
    const room = h("section", { "aria-label": "Subscription", hidden: true }, h("div", { class: "columns" },
      h("div", {}, h("div", { role: "log", "aria-label": "Messages" }, messages, quiet), h("form", { class: "line", onsubmit: act(send, async () => {
        await publish(rooms.get(chosen), say.value);
        say.value = "";
      }) }, field("Message", say), send)),
      h("section", { "aria-label": "Neighbours" }, h("h2", {}, "Neighbours"), note, table, unsubscribe)));

    redraw = () => {
      if (!rooms.has(chosen)) chosen = rooms.keys().next().value ?? null;
      const at = rooms.get(chosen);
      if (at) selection.set({ topic: at.name, space: at.space });
      none.hidden = rooms.size > 0;
      room.hidden = !at;
      keyed(list, [...rooms.values()], (r) => r.path, (r) => h("li", {}, h("button", { type: "button", onclick: () => {
        chosen = r.path;
        redraw();
      } })), (li, r) => {
        text(li.firstChild, r.space ? `${r.name} in ${nameOf(r.space)}` : r.name);
        attribute(li.firstChild, "aria-pressed", r.path === chosen);
      });
      if (!at) return;
      const atEnd = messages.scrollHeight - messages.scrollTop - messages.clientHeight < 40;
      keyed(messages, at.messages, (m) => `${chosen} ${m.number}`, line);
      quiet.hidden = at.messages.length > 0;
      if (atEnd) messages.scrollTop = messages.scrollHeight;
      send.disabled = !at.open;
      text(note, !at.open ? "Connecting. Messages that are published in the meantime will not be shown." : at.neighbours ? `Messages travel through ${count(at.neighbours, "neighbour")}.` : at.trouble ? `No neighbours: ${at.trouble}` : "Searching for other subscribers.");
    };
    const all = new Table("Topics of this node", [
      { name: "Topic", kind: "most", sort: (t) => t.name, cell: (t) => t.name },
      { name: "Neighbours", kind: "number", sort: (t) => -t.neighbours.length, cell: (t) => t.neighbours.length },
      { name: "Received", kind: "number extra", sort: (t) => -t.received, cell: (t) => t.received.toLocaleString("en") },
      { name: "Missed", kind: "number extra", sort: (t) => -t.missed, cell: (t) => t.missed.toLocaleString("en") },
    ], (t) => t.name);
    const others = h("section", { "aria-label": "Topics of this node", hidden: true }, h("h2", {}, "Public topics of this node"), h("p", { class: "note" }, "This list includes subscriptions from the command line and from other programs."), all.element);
    async function look() {
      const { topics } = await api.get("/v1/topics");
      const at = rooms.get(chosen), topic = topics.find((t) => t.name === at?.name && !at.space);
      all.show(topics);
      others.hidden = topics.length === 0;
      keyed(table, topic?.neighbours ?? [], (n) => n.id, (n) => h("li", {}, peerName(n.id), h("span")),
        (li, n) => text(li.lastChild, `${ms(n.rtt_ms)}${n.eager ? "" : ", standby"}`));
    }
    main.append(h("h1", {}, "Topics"), h("form", { class: "line", onsubmit: act(button, () => {
      subscribe(name.value, space.value);
      chosen = pathOf(name.value, space.value);
      name.value = "";
      redraw();
      say.focus();
    }) }, field("Topic", name), field("Readers", space), button), list, none, room, others, onceForm(selection.bind("recipients", recipients.select)));
    look().catch(() => {});
    const stops = [repeat(look, 2000), poll(loadSpaces, 5000), watch("names", redraw), readers.stop, recipients.stop];
    return () => {
      stops.forEach((stop) => stop());
      redraw = () => {};
    };
  },
};
