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
// The menu omits the pages that are in the row.
const ROW = [home, peers, spaces, folders, files, send, devices];
const PHONE_ROW = ROW.slice(0, 5); // A phone has room for five pages beside the menu.
const MENU = {
  Data: [send, topics, streams],
  DHT: [overview, swarm, lookup, values],
  Node: [devices, limits, tokens, logs],
};

const nav = document.getElementById("nav"), summary = h("summary", {}, "More"), menu = h("details", { class: "menu" }, summary);
const phone = matchMedia("(max-width: 520px)");
const links = new Map(); // Maps each available page to its link.

function arrangeLinks() {
  const row = phone.matches ? PHONE_ROW : ROW, linksOf = (pages) => pages.flatMap((page) => links.get(page) ?? []);
  menu.replaceChildren(summary, h("div", { class: "groups" }, Object.entries(MENU).map(([title, pages]) =>
    h("div", { role: "group", "aria-label": title }, h("b", { "aria-hidden": "true" }, title), linksOf(pages.filter((page) => !row.includes(page)))))));
  nav.replaceChildren(...linksOf(row), menu);
}

// Creates the links. `routes` is the field "paths" of the API's OpenAPI document.
export function buildNavigation(routes) {
  for (const page of [ROW, ...Object.values(MENU)].flat())
    if (!page.needs || routes[page.needs]) links.set(page, h("a", { href: `#${page.path}` }, page.title));
  arrangeLinks();
  phone.addEventListener("change", arrangeLinks);
}

// Marks the page at `path` as the current one, and returns it. An unknown path selects the first page.
export function selectPage(path) {
  const current = [...links.keys()].find((page) => page.path === path) ?? home;
  for (const [page, link] of links) attribute(link, "aria-current", page === current ? "page" : null);
  menu.open = false;
  return current;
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
