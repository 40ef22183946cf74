// api.js - asks the node: passes, requests, feeds of events. docs/design/http.md tells of the passes.

const KEY = "ghostnet.pass";
const KEPT = "ghostnet.pass.until";

export class Refused extends Error {} // no pass, or one that has expired

const pass = () => sessionStorage.getItem(KEY);
export const isLoggedIn = () => pass() !== null;

const left = () => sessionStorage.getItem(KEPT) - Date.now() / 1000; // seconds
let isLast = false; // a week after the login a session cannot be made longer

function keep(session) {
  isLast = session.expires - Date.now() / 1000 < 43200;
  sessionStorage.setItem(KEY, session.pass);
  sessionStorage.setItem(KEPT, session.expires);
}

async function send(path, request) {
  try {
    return await fetch(path, request);
  } catch {
    throw new Error("the node does not respond. Check that it is still running");
  }
}

async function answer(response) {
  const kind = response.headers.get("Content-Type") ?? "";
  if (response.ok) return kind.startsWith("application/json") ? response.json() : response;
  const problem = kind.includes("json") ? await response.json().catch(() => ({})) : {};
  const error = new (response.status === 401 ? Refused : Error)(problem.detail ?? `the node responded with status ${response.status}`);
  error.code = problem.code;
  throw error;
}

export async function ask(method, path, body, headers = {}) {
  const json = body !== undefined && !(body instanceof Blob) && !(body instanceof Uint8Array);
  const response = await send(path, {
    method,
    headers: { Authorization: `Bearer ${pass()}`, ...(body !== undefined && {
      "Content-Type": json ? "application/json" : "application/octet-stream" }), ...headers },
    body: json ? JSON.stringify(body) : body,
  });
  if (response.status === 401) renew(); // or a peer has refused something
  return answer(response);
}

export const get = (path) => ask("GET", path);
export const bytesOf = async (response) => new Uint8Array(await response.arrayBuffer());

// A name as a part of a path.
export function part(name) {
  if (name === "." || name === "..") throw new Error(`the name “${name}” cannot be used in a browser`);
  return encodeURIComponent(name);
}

/* ---- Sessions ---- */

// With a login link's pass, or the token itself.
export async function login(secret) {
  if (/[^!-~]/.test(secret)) throw new Refused("not a token"); // no request can carry it
  keep(await answer(await send("/v1/passes", {
    method: "POST", headers: { "Content-Type": "application/json", Authorization: `Bearer ${secret}` }, body: '{"for":"session"}',
  })));
}

// If the session is over the page begins anew, with the login.
async function renew() {
  try {
    if (isLoggedIn()) await login(pass());
  } catch (error) {
    if (!(error instanceof Refused) || !isLoggedIn()) return;
    sessionStorage.removeItem(KEY);
    location.reload();
  }
}

// It ends after a day: renewed while the page is open, for a week.
setInterval(() => {
  if (left() < (isLast ? 0 : 43200)) renew();
}, 60000);

// sessionStorage is each tab's own: a tab without a session asks the others, and one that has a session gets it a new one.
export function shareSession(onSession) {
  const tabs = new BroadcastChannel("ghostnet");
  tabs.onmessage = ({ data }) => {
    if (isLoggedIn() && !data) ask("POST", "/v1/passes", { for: "session" }).then((session) => tabs.postMessage(session), () => {});
    if (isLoggedIn() || !data) return;
    keep(data);
    onSession();
  };
  if (!isLoggedIn()) tabs.postMessage(null);
}

/* ---- Files ---- */

// The browser downloads by itself: no byte goes through this page's memory.
export async function download(root, name) {
  const path = `/v1/files/${root}`;
  const ticket = await ask("POST", "/v1/passes", { for: "path", path });
  const link = document.createElement("a");
  link.href = `${path}?pass=${ticket.pass}`;
  link.download = name;
  link.click();
}

export function upload(file, onProgress) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest(); // fetch tells nothing of progress
    request.open("POST", `/v1/files?name=${encodeURIComponent(file.name)}`);
    request.setRequestHeader("Authorization", `Bearer ${pass()}`);
    request.setRequestHeader("Content-Type", "application/octet-stream");
    request.responseType = "json";
    request.upload.onprogress = (event) => onProgress(event.loaded, event.total);
    request.onload = () => {
      if (request.status === 201) return resolve(request.response);
      if (request.status === 401) renew();
      reject(new Error(request.response?.detail ?? `the node responded with status ${request.status}`));
    };
    request.onerror = () => reject(new Error("the connection to the node was lost"));
    request.send(file);
  });
}

/* ---- Feeds ---- */

// Events as rpc/server/feed.h sends them, from a WebSocket that is opened again when it breaks. path: a function, asked each time.
// onState: true when it is there, false when it is gone.
export function listen(path, onEvent, onState = () => {}) {
  let feed, timer, wait = 500, over = false;
  const connect = () => {
    let refused = true, opened = Infinity;
    feed = new WebSocket(location.origin.replace(/^http/, "ws") + path(), ["ghostnet.v1", `ghostnet.pass.${pass()}`]);
    feed.onopen = () => {
      if (over) return feed.close();
      refused = false;
      opened = Date.now();
      onState(true);
    };
    feed.onmessage = (message) => over || onEvent(JSON.parse(message.data));
    feed.onclose = () => {
      if (over) return;
      if (refused) renew(); // a WebSocket does not tell why: perhaps the session is over
      onState(false);
      if (Date.now() - opened > 10000) wait = 500; // a node that lets us in only to end it is asked less and less often
      timer = setTimeout(connect, wait);
      wait = Math.min(wait * 1.6, 8000);
    };
  };
  connect();
  return {
    send: (text) => feed.send(text),
    end: () => {
      over = true;
      clearTimeout(timer);
      if (feed.readyState === WebSocket.OPEN) feed.close(); // before it is open that would be an error on the console
    },
  };
}
