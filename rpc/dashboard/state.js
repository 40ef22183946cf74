// state.js - the node's state, which is loaded once and then updated by events. Each page watches the parts that it shows.

import * as api from "./api.js";

const LOOKUPS = 30, ACTIVITY = 60, LINES = 1000, SAMPLES = 720;
const SILENCE = 20000; // Milliseconds without events until the node counts as offline. A running node sends a sample every 5 s.

export const state = {
  live: null, // Whether the event feed is connected, or null before the first attempt.
  heard: null, // Time of the last event.
  node: null,
  nat: null,
  peers: new Map(),
  transfers: new Map(),
  uploads: [], // The streams on which peers fetch from this node, which loadUploads updates.
  files: null,
  folders: null, // No event reports the synced folders, so the pages that show them call loadFolders.
  access: null, // The devices, permissions and tickets, which loadAccess updates.
  accessRefusal: null, // The reason why the token may not list `access`.
  offers: [], // The folders that other devices have offered, which loadOffers updates.
  replicas: [],
  spaces: null,
  codes: [], // The exchanges with a code, oldest first, which loadCodes updates.
  samples: [],
  lookups: [], // Newest first. Each element is {number, id, kind, target, at, hops: [], done}
  activity: [], // Newest first. Each element is {at, kind, data}
  lines: [], // Log lines, oldest first.
};

const watchers = new Map();

// Calls `callback` immediately and whenever one of the space-separated `parts` changes. Returns a function that stops watching.
export function watch(parts, callback) {
  for (const part of parts.split(" ")) {
    if (!watchers.has(part)) watchers.set(part, new Set());
    watchers.get(part).add(callback);
  }
  callback();
  return () => parts.split(" ").forEach((part) => watchers.get(part).delete(callback));
}

// Changes within 30 ms are combined into one page update.
const changed = new Set();
export function change(part) {
  if (changed.size === 0) setTimeout(() => {
    const callbacks = new Set([...changed].flatMap((p) => [...(watchers.get(p) ?? [])]));
    changed.clear();
    callbacks.forEach((callback) => callback());
  }, 30);
  changed.add(part);
}

function set(part, value) {
  state[part] = value;
  change(part);
}

// Returns the milliseconds since `time`. The value stops growing while the node is offline.
export const since = (time) => (state.live === false ? state.heard ?? time : Date.now()) - time;

// Calls `load` periodically while the node is online, unless the token lacks a permission. Returns a function that stops the timer.
export function repeat(load, ms) {
  const timer = setInterval(() => state.live && load().catch((error) => error.code === "PERMISSION" && clearInterval(timer)), ms);
  return () => clearInterval(timer);
}

// Works like repeat, and also calls `load` immediately.
export function poll(load, ms) {
  load().catch(() => {});
  return repeat(load, ms);
}

export const loadNode = async () => set("node", { ...await api.get("/v1/node"), asked: Date.now() });
export const loadNat = async () => set("nat", await api.get("/v1/nat"));
export const loadFiles = async () => set("files", (await api.get("/v1/files")).files);
export const loadUploads = async () => set("uploads", (await api.get("/v1/transfers")).uploads);
export const loadFolders = async () => set("folders", (await api.get("/v1/folders")).folders);
export const loadAccess = async () => set("access", await api.get("/v1/access").catch((error) => {
  if (error.code === "PERMISSION") set("accessRefusal", error.message);
  throw error;
}));
export const loadOffers = async () => set("offers", (await api.get("/v1/offers")).offers);
export const loadReplicas = async () => set("replicas", (await api.get("/v1/replicas")).replicas);
export const loadSpaces = async () => set("spaces", (await api.get("/v1/spaces")).spaces);
export const loadCodes = async () => set("codes", (await api.get("/v1/codes")).codes);
export const loadPeers = async () => set("peers", new Map((await api.get("/v1/peers")).peers.map((p) => [p.id, { ...p, asked: Date.now() }])));

async function loadAll() {
  const [transfers, history] = await Promise.all([api.get("/v1/transfers"), api.get("/v1/history"),
    loadNode(), loadNat(), loadFiles(), loadPeers()]);
  set("transfers", new Map(transfers.transfers.map((t) => [t.id, t])));
  set("samples", history.samples);
}

function remember(kind, data, at) {
  state.activity.unshift({ kind, data, at, number: (state.activity[0]?.number ?? 0) + 1 });
  state.activity.length = Math.min(state.activity.length, ACTIVITY);
  change("activity");
}

const handlers = {
  "peer.added": (peer, at) => {
    state.peers.set(peer.id, { ...peer, asked: at });
    remember("peer.added", peer, at);
    change("peers");
  },
  "peer.changed": (peer, at) => {
    state.peers.set(peer.id, { ...peer, asked: at });
    change("peers");
  },
  "peer.removed": (peer, at) => {
    state.peers.delete(peer.id);
    remember("peer.removed", peer, at);
    change("peers");
  },
  "lookup.started": (data, at) => {
    state.lookups.unshift({ number: (state.lookups[0]?.number ?? 0) + 1, id: data.lookup, kind: data.kind, target: data.target, at, hops: [], done: null });
    state.lookups.length = Math.min(state.lookups.length, LOOKUPS);
    change("lookups");
  },
  "lookup.hop": (data) => {
    state.lookups.find((l) => l.id === data.lookup)?.hops.push(data.hop);
    change("lookups");
  },
  "lookup.done": (data, at) => {
    const lookup = state.lookups.find((l) => l.id === data.lookup);
    if (!lookup) return;
    lookup.done = data;
    if (data.asked > 0) remember("lookup", lookup, at);
    change("lookups");
  },
  "record.stored": (record, at) => remember("record", record, at),
  transfer: (transfer, at) => {
    const before = state.transfers.get(transfer.id);
    state.transfers.set(transfer.id, transfer);
    if (before?.state !== transfer.state && ["done", "failed"].includes(transfer.state)) {
      remember("transfer", transfer, at);
      loadFiles().catch(() => {});
    }
    change("transfers");
  },
  node: (numbers) => {
    if (!state.node) return; // The pending request for /v1/node returns these numbers as well.
    if (state.node.files !== numbers.files) loadFiles().catch(() => {});
    if (state.node.ready !== numbers.ready) loadNat().catch(() => {});
    set("node", { ...state.node, ...numbers });
  },
  network: () => {
    loadNode().catch(() => {});
    loadNat().catch(() => {});
  },
  sample: (sample) => {
    state.samples.push(sample);
    if (state.samples.length > SAMPLES) state.samples.shift();
    change("samples");
  },
  log: (line) => {
    state.lines.push({ ...line, number: (state.lines.at(-1)?.number ?? 0) + 1 });
    if (state.lines.length > LINES) state.lines.shift();
    change("lines");
  },
  dropped: () => loadAll().catch(() => {}), // This page has missed events, so reload the entire state.
};

let silence;
function setLive(live) {
  clearTimeout(silence);
  if (live) {
    state.heard = Date.now();
    silence = setTimeout(() => setLive(false), SILENCE); // A hung node keeps its connections open, so a timeout is needed.
  }
  if (live === state.live) return;
  if (live) loadAll().catch(() => {}); // Events may have been missed while the node was offline.
  set("live", live);
}

// Opens the event feed and keeps `state` up to date.
export function follow() {
  api.listen(() => "/v1/events", (event) => {
    setLive(true);
    handlers[event.type]?.(event.data, event.at_ms);
  }, (live) => {
    if (live) {
      state.lines = []; // The feed starts by repeating the latest log lines.
      state.lookups = state.lookups.filter((l) => l.done);
      for (const lookup of state.lookups) lookup.id = null; // A restarted node reuses lookup ids.
    }
    setLive(live);
  });
  repeat(loadNat, 30000);
  repeat(async () => state.node?.not_ready && loadNode(), 2000);
  repeat(loadNode, 30000); // The feed does not report changes of the node's health.
}
