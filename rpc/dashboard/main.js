// main.js - the entry point, which handles the login, the navigation and the connection indicator.

import * as api from "./api.js";
import { h, text, attribute, field, act, sentence, clearToasts } from "./dom.js";
import { keepFocusIn } from "./focus.js";
import { loadNames, swarmLabel } from "./names.js";
import { buildNavigation, selectPage } from "./nav.js";
import { state, watch, follow, repeat } from "./state.js";

const main = document.getElementById("main"), nav = document.getElementById("nav"), live = document.getElementById("live");
const logout = document.getElementById("logout");
let leave = null, title = null;

function showHost() {
  const host = swarmLabel(state.node?.id) ?? state.node?.host;
  text(document.getElementById("host"), host);
  document.title = [title, host, "ghostnet"].filter(Boolean).join(" – ");
}

function show() {
  const [path] = location.hash.slice(1).split("?");
  const page = selectPage(path);
  leave?.();
  clearToasts();
  main.replaceChildren();
  title = page.path !== "/" && page.title;
  showHost();
  leave = page.show(main);
  scrollTo(0, 0);
}

function showLogin(message) {
  leave?.();
  leave = null;
  nav.hidden = logout.hidden = true;
  text(live, "");
  const token = h("input", { type: "password", autocomplete: "off", spellcheck: "false", required: true });
  const problem = h("p", { class: "problem", role: "alert" }, message && sentence(message));
  const button = h("button", { class: "main" }, "Open the dashboard");
  main.replaceChildren(h("section", { class: "login" },
    h("h1", {}, "Log in to this node"),
    h("p", {}, "To get a login link, run this command on the node's machine:"),
    h("pre", {}, "ghostnet dashboard"),
    h("form", { onsubmit: act(button, async () => {
      text(problem, "");
      await api.login(token.value.trim()).then(start).catch((error) => text(problem, sentence(error.message)));
    }) }, field("Or paste the token", token, "The token is in the file api.token in the node's data folder. A read-only token also works."), problem, button)));
}

function showState() {
  const words = { null: "Connecting", true: "Live", false: "Disconnected, retrying" };
  text(live, words[state.live]);
  attribute(live, "data-live", String(state.live));
  attribute(main, "data-stale", state.live === false); // While disconnected, the page shows the last known state.
}

let started = false;
async function start() {
  await api.get("/v1/node").catch((error) => {
    if (error.code !== "PERMISSION") return;
    api.forgetSession();
    throw new Error("the dashboard needs a token that can read the entire node, but this token is restricted to certain spaces and topics");
  });
  if (nav.childElementCount === 0) buildNavigation((await api.get("/openapi.json")).paths);
  await loadNames().catch(() => {}); // Without the names, the pages show ids.
  nav.hidden = logout.hidden = false;
  show();
  if (started) return;
  started = true;
  watch("live", showState);
  watch("node names", showHost);
  follow();
  repeat(loadNames, 2000); // No event reports a change of names.
}

async function begin() {
  const secret = /^#(l[\d-]+\.[a-z2-7]+)$/.exec(location.hash)?.[1];
  let problem = api.takeEndReason();
  if (secret) {
    history.replaceState(null, "", "/"); // Remove the pass from the address bar and the browser history.
    await api.login(secret).catch((error) => {
      problem = error.message;
    });
  }
  if (!api.isLoggedIn()) return showLogin(problem);
  await start().catch((error) => showLogin(error.message));
}

document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault();
  main.focus();
});
addEventListener("hashchange", () => {
  if (/^#l[\d-]+\./.test(location.hash)) begin(); // The user has opened a new login link in this tab.
  else if (api.isLoggedIn()) {
    show();
    main.focus({ preventScroll: true });
  }
});
logout.addEventListener("click", api.logout);
keepFocusIn(main);
begin().then(() => api.shareSession(begin));
