// nav.js - the list of pages, and the navigation that shows them in one row and a menu.

import { h, attribute } from "./dom.js";
import devices from "./devices.js";
import files from "./files.js";
import folders from "./folders.js";
import home from "./home.js";
import limits from "./limits.js";
import logs from "./logs.js";
import lookup from "./lookup.js";
import overview from "./overview.js";
import peers from "./peers.js";
import send from "./send.js";
import spaces from "./spaces.js";
import streams from "./streams.js";
import swarm from "./swarm.js";
import tokens from "./tokens.js";
import topics from "./topics.js";
import values from "./values.js";

// A page is {path, title, needs, show}. show(main) returns a cleanup function. A page is hidden if the API lacks the route `needs`.
const ROW = [home, folders, files, send, devices]; // A phone has room for five pages beside the menu.
const MENU = {
  Data: [spaces, topics, streams],
  DHT: [overview, peers, swarm, lookup, values],
  Node: [limits, tokens, logs],
};

const nav = document.getElementById("nav"), summary = h("summary", {}, "More"), menu = h("details", { class: "menu" }, summary);
let pages = [];

// Creates the links. `routes` is the field "paths" of the API's OpenAPI document.
export function buildNavigation(routes) {
  const exists = (page) => !page.needs || routes[page.needs];
  const links = (list) => list.filter(exists).map((page) => h("a", { href: `#${page.path}` }, page.title));
  pages = [ROW, ...Object.values(MENU)].flat().filter(exists);
  menu.replaceChildren(summary, h("div", { class: "groups" }, Object.entries(MENU).map(([title, list]) =>
    h("div", { role: "group", "aria-label": title }, h("b", { "aria-hidden": "true" }, title), links(list)))));
  nav.replaceChildren(...links(ROW), menu);
}

// Marks the page at `path` as the current one, and returns it. An unknown path selects the first page.
export function selectPage(path) {
  const page = pages.find((p) => p.path === path) ?? home;
  for (const link of nav.querySelectorAll("a")) attribute(link, "aria-current", link.hash === `#${page.path}` ? "page" : null);
  menu.open = false;
  return page;
}

addEventListener("click", ({ target }) => {
  if (!menu.contains(target) || target.closest("a")) menu.open = false;
});
menu.addEventListener("focusout", ({ relatedTarget }) => {
  if (relatedTarget && !menu.contains(relatedTarget)) menu.open = false;
});
menu.addEventListener("keydown", ({ key }) => {
  if (key !== "Escape") return;
  menu.open = false;
  summary.focus();
});
