// format.js - formats numbers, times and ids for display.

// Formats a size in binary units, as the command line does.
export function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  while (n >= 1024 && units.length > 1) {
    n /= 1024;
    units.shift();
  }
  return `${units[0] === "B" || n >= 9.95 ? Math.round(n) : n.toFixed(1)} ${units[0]}`;
}

export function ms(n) {
  if (n === null || n === undefined) return "–";
  if (n < 9.95) return `${n.toFixed(1)} ms`;
  return n < 10000 ? `${Math.round(n).toLocaleString("en")} ms` : `${(n / 1000).toFixed(1)} s`;
}

// Formats a duration in milliseconds. For example, 93784000 becomes "1 d 2 h".
export function span(n) {
  const s = Math.round(n / 1000);
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ${Math.floor(s / 60) % 60} min`;
  return `${Math.floor(s / 86400)} d ${Math.floor(s / 3600) % 24} h`;
}

export const ago = (n) => (n === null ? "never" : n < 1500 ? "just now" : `${span(n)} ago`);
export const until = (second) => (second * 1000 > Date.now() ? `in ${span(second * 1000 - Date.now())}` : "expired");
export const clock = (time) => new Date(time).toLocaleTimeString("en-GB");
export const date = (second) => new Date(second * 1000).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" });
// A version in a space is a time in milliseconds, followed by an 11-bit counter.
export const versionTime = (version) => new Date(Math.floor(version / 2048)).toLocaleString("en-GB", { dateStyle: "short", timeStyle: "medium" });
export const count = (n, one, many = `${one}s`) => `${n.toLocaleString("en")} ${n === 1 ? one : many}`;
export const short = (id) => `${id.slice(0, 8)}…`;
// Pads the numbers in a text, so that "pod-9" is sorted before "pod-10".
export const padded = (words) => (words ?? "").replace(/\d+/g, (digits) => digits.padStart(9, "0"));

const ALPHABET = "abcdefghijklmnopqrstuvwxyz234567";
export const isId = (text) => /^[a-z2-7]{51}[aq]$/.test(text);

// Returns the position of an id in the key space, from 0 to 1.
export function place(id) {
  let value = 0;
  for (let i = 0; i < 6; i++) value = value * 32 + ALPHABET.indexOf(id[i]);
  return value / 32 ** 6;
}

export function randomId() {
  const bits = crypto.getRandomValues(new Uint8Array(52));
  return Array.from(bits, (b, i) => (i < 51 ? ALPHABET[b & 31] : "aq"[b & 1])).join("");
}
