// api.js - the client for the control API: sessions, requests and event feeds. docs/design/http.md explains passes.

const KEY = "ghostnet.pass";
const KEPT = "ghostnet.pass.until";
const ENDED = "ghostnet.ended";
const LAST_LOGOUT = "ghostnet.logout"; // The time of the last logout. Each session keeps the value that it has started with.

export class Refused extends Error {} // The pass is missing, invalid or expired.

const pass = () => sessionStorage.getItem(KEY);
export const isLoggedIn = () => pass() !== null;
export const forgetSession = () => sessionStorage.removeItem(KEY);

const left = () => sessionStorage.getItem(KEPT) - Date.now() / 1000; // Seconds until the session expires.
let isLast = false; // The session cannot be renewed, because it ends one week after the login.

function keep(session) {
  isLast = session.expires - Date.now() / 1000 < 43200;
  sessionStorage.setItem(KEY, session.pass);
  sessionStorage.setItem(KEPT, session.expires);
  sessionStorage.setItem(LAST_LOGOUT, localStorage.getItem(LAST_LOGOUT) ?? "");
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

export async function ask(method, path, body, headers = {}, signal = null) {
  const json = body !== undefined && !(body instanceof Blob) && !(body instanceof Uint8Array);
  const response = await send(path, {
    method,
    signal,
    headers: { Authorization: `Bearer ${pass()}`, ...(body !== undefined && {
      "Content-Type": json ? "application/json" : "application/octet-stream" }), ...headers },
    body: json ? JSON.stringify(body) : body,
  });
  if (response.status === 401) renew(); // A 401 can also come from a peer's error, so check the session before logging out.
  return answer(response);
}

// Sends a POST request whose response is a stream of JSON lines. Passes each progress report to `onProgress`, and returns the result.
export async function askWithProgress(path, onProgress, signal, body) {
  const response = await ask("POST", path, body, { Accept: "application/x-ndjson" }, signal);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const { value, done } = await reader.read().catch(() => ({ done: true }));
    if (done) throw new Error("the connection to the node was lost");
    const lines = (rest + value).split("\n");
    rest = lines.pop();
    for (const { progress, result, error } of lines.filter(Boolean).map((line) => JSON.parse(line))) {
      if (error) throw new Error(error.detail);
      if (result) return result;
      if (progress) onProgress(progress);
    }
  }
}

export const get = (path) => ask("GET", path);
export const bytesOf = async (response) => new Uint8Array(await response.arrayBuffer());

// Encodes a name as a path segment. Browsers resolve "." and "..", so those names cannot be sent.
export function part(name) {
  if (name === "." || name === "..") throw new Error(`the name “${name}” cannot be used in a browser`);
  return encodeURIComponent(name);
}

// Encodes the path of a listed file as a query parameter. An escaped path already has %XX for its unprintable bytes.
export const pathQuery = ({ path, escaped }) => `?path=${escaped ? encodeURIComponent(path).replaceAll("%25", "%") : encodeURIComponent(path)}`;

/* ---- Sessions ---- */

const LOGOUT = "logout", LOGGED_OUT = "you have logged out";
const tabs = new BroadcastChannel("ghostnet"); // A message is a session, null to request a session, or LOGOUT.

const requestSession = async (secret) => answer(await send("/v1/passes", {
  method: "POST", headers: { "Content-Type": "application/json", Authorization: `Bearer ${secret}` }, body: '{"for":"session"}',
}));

// Starts a session. `secret` is a login pass, a session pass or the API token.
export async function login(secret) {
  if (/[^!-~]/.test(secret)) throw new Refused("a token has only ASCII characters, and no spaces"); // A header cannot carry others.
  keep(await requestSession(secret));
}

// Reloads the page, which then shows `reason` in the login form.
function endSession(reason) {
  if (!isLoggedIn()) return;
  forgetSession();
  sessionStorage.setItem(ENDED, reason);
  location.reload();
}

// Returns the reason why this tab's session has ended, or "". The reason is returned only once.
export function takeEndReason() {
  const reason = sessionStorage.getItem(ENDED) ?? "";
  sessionStorage.removeItem(ENDED);
  return reason;
}

// Returns true between a logout and the reload that follows it.
export const hasLoggedOut = () => sessionStorage.getItem(ENDED) === LOGGED_OUT;

// Ends the sessions of all tabs, because any other tab would log this one in again.
export function logout() {
  localStorage.setItem(LAST_LOGOUT, Date.now());
  tabs.postMessage(LOGOUT);
  endSession(LOGGED_OUT);
}

// A tab that was showing another site has missed the broadcast.
addEventListener("pageshow", () => {
  const hasMissedLogout = (sessionStorage.getItem(LAST_LOGOUT) ?? "") !== (localStorage.getItem(LAST_LOGOUT) ?? "");
  if (hasMissedLogout) endSession(LOGGED_OUT);
});

// Renews the session, or ends it if the node refuses it.
async function renew() {
  const renewed = pass(), isCurrent = () => pass() === renewed; // The user can log out or in during the request.
  if (renewed === null) return;
  try {
    const session = await requestSession(renewed);
    if (isCurrent()) keep(session);
  } catch (error) {
    if (error instanceof Refused && isCurrent()) endSession(error.message);
  }
}

// A session lasts one day. Renew it while the page is open, for up to one week.
setInterval(() => {
  if (left() < (isLast ? 0 : 43200)) renew();
}, 60000);

// Each tab has its own sessionStorage. A tab without a session broadcasts a request, and a logged-in tab sends it a new pass.
export function shareSession(onSession) {
  tabs.onmessage = ({ data }) => {
    if (data === LOGOUT) return endSession(LOGGED_OUT);
    if (isLoggedIn() && !data) ask("POST", "/v1/passes", { for: "session" }).then((session) => isLoggedIn() && tabs.postMessage(session), () => {});
    if (isLoggedIn() || !data) return;
    keep(data);
    onSession();
  };
  if (!isLoggedIn()) tabs.postMessage(null);
}

/* ---- Files ---- */

// Returns a URL from which the browser can read the file `root`, or the file `entry` of the folder `root`, for an hour.
export async function contentUrl(root, entry) {
  const path = `/v1/files/${root}`;
  const ticket = await ask("POST", "/v1/passes", { for: "path", path });
  return `${path}?pass=${ticket.pass}${entry ? `&path=${encodeURIComponent(entry)}` : ""}`;
}

// Throws the node's error if it cannot serve `url`. A download or a media element would hide that error.
export async function checkContent(url) {
  const response = await send(url, { cache: "no-store" });
  await (response.ok ? response.body.cancel() : answer(response));
}

// Lets the browser download a file directly, so that the content never enters this page's memory.
export async function download(root, name, entry) {
  const link = document.createElement("a");
  link.href = await contentUrl(root, entry);
  link.download = name;
  await checkContent(link.href);
  link.click();
}

export function upload(file, onProgress, to = []) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest(); // fetch() does not report upload progress.
    request.open("POST", `/v1/files?name=${encodeURIComponent(file.name)}${to.length ? `&to=${encodeURIComponent(to.join(","))}` : ""}`);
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

// Receives a feed (see rpc/server/feed.h) over a WebSocket that reconnects automatically. `path` is called for each connection.
// `onState` receives true when the WebSocket opens and false when it closes.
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
      if (refused) renew(); // The browser hides why the handshake failed, so check whether the session has expired.
      onState(false);
      if (Date.now() - opened > 10000) wait = 500; // Reset the backoff only after a connection that lasted.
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
      if (feed.readyState === WebSocket.OPEN) feed.close(); // Closing a WebSocket that is still connecting would log a console error.
    },
  };
}
