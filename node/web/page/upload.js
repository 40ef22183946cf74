// upload.js - sends the chosen files in slices, and verifies the stored bytes before it continues after an interruption.
"use strict";

const SLICE_BYTES = 8 * 1024 * 1024;
const WORKERS = 3;
const STALL_MS = 30000;
const POLL_MS = 400;
const RETRY_MAX_MS = 5000;
const LISTED_MAX = 200;
const CANCEL_TRIES_MAX = 150;
const MISSING_NAMED_MAX = 5;
const EMPTY_CHECKSUM = "0".repeat(16);
// A busy receiver, or a gateway without its receiver, returns these statuses. 0 is a network error, and 409 a wrong offset.
const TEMPORARY = [0, 404, 408, 409, 502, 503, 504];

const element = (id) => document.getElementById(id);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const countFiles = (n) => (n === 1 ? "1 file" : `${n} files`);

// The running or failed upload, or null.
let upload = null;
const requests = new Set(); // The running requests, which Cancel aborts.
let obstacle = ""; // The receiver's reason for refusing the last request, or "" if it gave none.

function formatSize(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  for (; bytes >= 1024 && unit < units.length - 1; unit++) bytes /= 1024;
  return `${unit > 0 ? bytes.toFixed(1) : bytes} ${units[unit]}`;
}

// `kind` is "failed", "sending", "retrying" or absent. A transfer can finish after the link has expired, so "sending" hides
// that notice. The notice in turn hides the promise to keep trying.
function showStatus(text, kind) {
  if (element("status").textContent !== text) element("status").textContent = text;
  element("retrying").hidden = kind !== "retrying";
  element("status").classList.toggle("failed", kind === "failed");
  document.body.classList.toggle("sending", kind === "sending");
}

function showProgress(item, position) {
  upload.position += position - item.position;
  item.position = position;
  element("progress").max = upload.total || 1;
  element("progress").value = upload.position;
  element("detail").textContent = `${formatSize(upload.position)} of ${formatSize(upload.total)}`;
}

// Says which files the other computer has confirmed, for the times at which that computer cannot be asked.
function describeProgress() {
  const missing = upload.items.filter((item) => !item.isDone).map((item) => item.path);
  const arrived = `${upload.items.length - missing.length} of ${countFiles(upload.items.length)} arrived.`;
  const more = missing.length > MISSING_NAMED_MAX ? ` and ${missing.length - MISSING_NAMED_MAX} more` : "";
  return missing.length > 0 ? `${arrived} Missing: ${missing.slice(0, MISSING_NAMED_MAX).join(", ")}${more}.` : arrived;
}

function createRow(name, size) {
  const row = document.createElement("li");
  for (const [className, textContent] of [["name", name], ["size", size]])
    row.append(Object.assign(document.createElement("span"), { className, textContent }));
  return row;
}

function createArrivalRow({ name, folder, size, files, done }) {
  if (!folder) return createRow(name, formatSize(size));
  const row = createRow(`${name}/`, done < files ? `${done} of ${countFiles(files)}` : `${countFiles(files)}, ${formatSize(size)}`);
  row.classList.toggle("incomplete", done < files);
  return row;
}

function showArrivals({ roots, omitted }) {
  element("sent").textContent = "";
  element("sent").append(...roots.map(createArrivalRow), ...(omitted > 0 ? [createRow(`and ${omitted} more`, "")] : []));
  element("arrived").hidden = roots.length === 0;
}

// Adds or updates the row of a file or folder during an upload. The responses for one folder can arrive in any order.
function showArrival({ root, arrival }) {
  const list = element("sent"), earlier = upload.rows.get(root), row = createArrivalRow(arrival);
  if (earlier && earlier.done > arrival.done) return;
  if (arrival.folder && upload.rows.size === 0) for (const stale of list.querySelectorAll(".incomplete")) stale.remove();
  if (earlier) earlier.row.replaceWith(row);
  else list.prepend(row);
  if (arrival.folder) upload.rows.set(root, { row, done: arrival.done });
  if (list.children.length > LISTED_MAX) list.lastChild.remove();
  element("arrived").hidden = false;
}

// Resolves to the response, or to null if the request should be repeated. Rejects if the receiver has refused it.
function request(method, url, body, onProgress) {
  return new Promise((resolve, reject) => {
    const xhr = new XMLHttpRequest();
    let timer = 0;
    const restartTimer = () => {
      clearTimeout(timer);
      timer = setTimeout(() => xhr.abort(), STALL_MS);
    };
    xhr.upload.onprogress = (event) => {
      restartTimer();
      if (onProgress) onProgress(event.loaded);
    };
    xhr.onloadend = () => {
      clearTimeout(timer);
      requests.delete(xhr);
      const type = xhr.getResponseHeader("Content-Type") || "";
      obstacle = type.startsWith("text/plain") ? xhr.responseText.trim() : "";
      if (TEMPORARY.includes(xhr.status)) resolve(null);
      else if (type === "application/json") resolve(xhr.responseText);
      else if (type.startsWith("text/plain")) reject(new Error(xhr.responseText));
      else if (xhr.status === 413) reject(new Error("The list of files is too long. Send fewer files at a time."));
      else reject(new Error(`The server responded with status ${xhr.status}.`));
    };
    xhr.open(method, url);
    requests.add(xhr);
    restartTimer();
    xhr.send(body);
  }).then((text) => text && JSON.parse(text));
}

function throwIfCancelled() {
  if (upload.isCancelled) throw new Error("The upload was cancelled.");
}

// Repeats a request until it gets a response.
async function persist(method, url, body) {
  for (let delay = 250; ; delay = Math.min(2 * delay, RETRY_MAX_MS)) {
    throwIfCancelled();
    const response = await request(method, url, body);
    throwIfCancelled();
    if (response) return response;
    const hasEnded = document.body.classList.contains("ended");
    if (hasEnded && delay === RETRY_MAX_MS) throw new Error(describeProgress());
    showStatus(`${obstacle || "The other computer is not responding."} ${describeProgress()}`, "retrying");
    await sleep(delay);
  }
}

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, crc) => {
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1;
  return crc;
});

// Works like gn_web_selection_checksum, with a checksum of 16 hexadecimal digits.
function extendChecksum(checksum, bytes) {
  const field = (start, end) => parseInt(checksum.slice(start, end), 16) | 0;
  let crc = ~field(0, 8), high = field(8, 12), low = field(12, 16);
  for (let i = 0; i < bytes.length; i++) {
    crc = CRC_TABLE[(crc ^ bytes[i]) & 255] ^ (crc >>> 8);
    low = (low + bytes[i]) % 65521;
    high = (high + low) % 65521;
  }
  return [~crc, (high << 16) | low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("");
}

const changedError = (item) => new Error(`${item.path} was changed or cannot be read. Choose it again.`);

function readBytes(item, start, end) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(new Uint8Array(reader.result));
    reader.onerror = () => reject(changedError(item));
    reader.readAsArrayBuffer(item.file.slice(start, end));
  });
}

// Resolves to true if the file starts with the bytes that the receiver has. An edit can keep a file's size and time.
async function startsWithStored(item, { stored, checksum }) {
  if (item.checksum === checksum) return true;
  item.checksum = EMPTY_CHECKSUM;
  for (let at = 0; at < stored; at += SLICE_BYTES) {
    throwIfCancelled();
    showStatus("Checking the data that was sent before the interruption.");
    item.checksum = extendChecksum(item.checksum, await readBytes(item, at, Math.min(at + SLICE_BYTES, stored)));
  }
  return item.checksum === checksum;
}

async function requestPosition(item, url) {
  const state = await persist("GET", url);
  if (!state.done && !(await startsWithStored(item, state))) throw changedError(item);
  return state;
}

// Shows the receiver's list of arrivals, and resolves to that list or to null.
async function refreshArrivals(method = "GET", url = "arrivals") {
  const arrivals = await request(method, url).catch(() => null);
  if (arrivals) showArrivals(arrivals);
  return arrivals;
}

async function sendFile(item, url) {
  // A small file starts at 0 without asking. If the receiver has more, the request fails with 409.
  let state = item.file.size > SLICE_BYTES / 8 ? await requestPosition(item, url) : { stored: 0, done: false };
  while (!state.done && !upload.error && !upload.isCancelled) {
    const offset = state.stored;
    const slice = item.file.slice(offset, offset + SLICE_BYTES);
    showStatus(`Sending ${countFiles(upload.items.length)}. Keep this page open.`, "sending");
    state = await request("PUT", `${url}?offset=${offset}`, slice, (sent) => showProgress(item, offset + sent));
    if (!state) {
      upload.wasInterrupted = true;
      await readBytes(item, 0, 1); // A browser reports a changed file like a network error.
      await sleep(POLL_MS);
      state = await requestPosition(item, url);
    } else if (!state.done && state.stored === offset && slice.size > 0) {
      throw changedError(item);
    }
  }
  if (!state.done) return;
  showProgress(item, item.file.size);
  item.isDone = true;
  if (state.arrival) showArrival(state);
}

// encodeURIComponent rejects an unpaired surrogate, which a name on Windows can contain.
const encodePath = (path) => encodeURIComponent(new TextDecoder().decode(new TextEncoder().encode(path)));

// Reports each file of an interrupted upload that has changed although its line in the list has not.
async function reportOutdated(lines) {
  const earlier = new Map();
  for (const file of await persist("GET", "batches")) earlier.set(file.line, [file, ...(earlier.get(file.line) || [])]);
  for (let i = 0; earlier.size > 0 && i < lines.length; i++) {
    for (const file of earlier.get(extendChecksum(EMPTY_CHECKSUM, new TextEncoder().encode(lines[i]))) || []) {
      if (!(await startsWithStored(upload.items[i], file))) await persist("DELETE", file.url);
    }
  }
}

async function announce() {
  const lines = upload.items.map(
    ({ file, path }) => `${file.size} ${Math.max(0, Math.floor(file.lastModified || 0))} ${encodePath(path)}`);
  await reportOutdated(lines);
  let batch = await persist("POST", "batches", `${lines.join("\n")}\n`);
  while (batch.state === "waiting") {
    showStatus("Waiting for the other person to accept the files.");
    await sleep(POLL_MS);
    batch = await persist("GET", `batches/${batch.batch}`);
  }
  if (batch.state === "declined") throw new Error("The other person has declined the files.");
  return `batches/${batch.batch}`;
}

async function sendAll() {
  upload.url = upload.url || (await announce());
  let next = 0;
  const work = async () => {
    for (let i = next++; i < upload.items.length && !upload.error && !upload.isCancelled; i = next++) {
      await sendFile(upload.items[i], `${upload.url}/${i}`).catch(recordError);
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, work));
  // A lost response may have reported that the receiver needs finished files again.
  if (!upload.error && upload.wasInterrupted && (await persist("GET", upload.url)).state !== "done")
    throw new Error("The other computer no longer has some of the files.");
}

function recordError(error) {
  upload.error = upload.error || error;
}

function setRunning(isRunning) {
  element("drop").hidden = isRunning;
  element("retry").hidden = true;
  element("cancel").hidden = element("progress").hidden = !isRunning;
  element("progress").removeAttribute("value");
  element("detail").textContent = "";
  window.onbeforeunload = isRunning ? () => (document.body.classList.contains("unusable") ? undefined : true) : null;
}

// Tells the receiver to expect no more files. The receiver is busy while it stores a file that has arrived completely.
async function withdraw() {
  setRunning(true);
  showStatus("Cancelling the upload.");
  element("cancel").disabled = true;
  let isConfirmed = await refreshArrivals("DELETE", "batches");
  for (let tries = 1; !isConfirmed && obstacle && tries < CANCEL_TRIES_MAX; tries++) {
    await sleep(POLL_MS);
    isConfirmed = await refreshArrivals("DELETE", "batches");
  }
  element("cancel").disabled = false;
  setRunning(false);
  const listed = element("arrived").hidden ? "No file has arrived." : "The files below have arrived.";
  showStatus(isConfirmed ? `The upload was cancelled. ${listed}`
    : `The upload has stopped, but the other computer has not confirmed that. ${upload ? describeProgress() : listed}`);
}

function cancel() {
  const isRunning = !element("progress").hidden;
  if (!isRunning) return withdraw(); // The upload is from before a reload, or has failed.
  upload.isCancelled = true;
  for (const xhr of requests) xhr.abort();
}

async function run() {
  upload.error = null;
  upload.rows = new Map();
  for (const item of upload.items) item.isDone = false;
  setRunning(true);
  showStatus("Preparing the upload.");
  await sendAll().catch(recordError);
  if (!upload.isCancelled) await refreshArrivals();
  if (upload.isCancelled) return withdraw();
  setRunning(false);
  element("retry").hidden = element("cancel").hidden = !upload.error || !upload.url;
  if (upload.error) showStatus(`The upload is not complete. ${upload.error.message}`, "failed");
  else showStatus(`Sent ${countFiles(upload.items.length)} (${formatSize(upload.total)}). You can close this page.`);
}

// A reload forgets the chosen files, but the receiver still knows the upload.
async function showEarlierUpload() {
  const { awaited } = (await refreshArrivals()) || {};
  if (!awaited || upload) return;
  element("cancel").hidden = false;
  showStatus(`An upload was interrupted after ${awaited.done} of ${countFiles(awaited.files)}. Choose the same files to continue it.`);
}

function start(items) {
  if (items.length === 0) {
    showStatus("There are no files to send. A browser cannot send an empty folder.", "failed");
    return;
  }
  // The same choice must give the same list, so that the receiver resumes it after a reload.
  items.sort((a, b) => (a.path < b.path ? -1 : a.path > b.path ? 1 : 0));
  upload = { items, position: 0, total: items.reduce((sum, item) => sum + item.file.size, 0) };
  run();
}

const itemOf = (file, path) => ({ file, path: path || file.name, position: 0, isDone: false });

async function collectEntry(items, entry, path) {
  if (entry.isFile) {
    items.push(itemOf(await new Promise((resolve, reject) => entry.file(resolve, reject)), path));
    return;
  }
  const reader = entry.createReader();
  const read = () => new Promise((resolve, reject) => reader.readEntries(resolve, reject));
  for (let children = await read(); children.length > 0; children = await read()) {
    for (const child of children) await collectEntry(items, child, `${path}/${child.name}`);
  }
}

// The browser empties `transfer` when the event ends, so everything is taken from it before the first await.
async function collectDropped(transfer) {
  const dropped = Array.from(transfer.items).filter((item) => item.kind === "file")
    .map((item) => [item.webkitGetAsEntry(), item.getAsFile()]);
  const items = [];
  for (const [entry, file] of dropped) {
    if (entry && entry.isDirectory) await collectEntry(items, entry, entry.name);
    else items.push(itemOf(file));
  }
  return items;
}

for (const input of [element("files"), element("folder")]) {
  input.onchange = () => {
    const items = Array.from(input.files, (file) => itemOf(file, file.webkitRelativePath));
    input.value = "";
    start(items);
  };
}
element("retry").onclick = run;
element("cancel").onclick = cancel;
document.ondragover = (event) => {
  event.preventDefault();
  element("drop").classList.add("over");
};
document.ondragleave = () => element("drop").classList.remove("over");
document.ondrop = (event) => {
  event.preventDefault();
  element("drop").classList.remove("over");
  if (element("drop").hidden) return;
  element("drop").hidden = true;
  collectDropped(event.dataTransfer).then((items) => {
    element("drop").hidden = false;
    start(items);
  }, (error) => {
    element("drop").hidden = false;
    showStatus(`The dropped folder cannot be read. ${error.message}`, "failed");
  });
};
showEarlierUpload();
