// dom.js - helpers that create and update elements. Strings are always inserted as text, never as HTML.

const SVG = "http://www.w3.org/2000/svg";

// Replaces the characters that are invisible, or that can reorder text so that "gpj.exe" is shown as "exe.jpg".
const UNSAFE = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;
export const visible = (value) => String(value).replace(UNSAFE, "\ufffd");
export const confirm = (question) => window.confirm(visible(question));

function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (name === "value") element.value = value;
    else element.setAttribute(name, value === true ? "" : visible(value));
  }
  element.append(...children.flat(9).filter((c) => c !== null && c !== undefined && c !== false).map((c) => (c instanceof Node ? c : visible(c))));
  return element;
}

export const h = (tag, attributes, ...children) => build(document.createElement(tag), attributes, children);
export const svg = (tag, attributes, ...children) => build(document.createElementNS(SVG, tag), attributes, children);

// Sets the text only if it has changed, which avoids flicker and keeps the user's selection.
export function text(element, value) {
  const shown = visible(value ?? "");
  if (element.textContent !== shown) element.textContent = shown;
}

export function attribute(element, name, value) {
  if (typeof value === "boolean" && name.startsWith("aria-")) value = String(value); // ARIA attributes need the strings "true" and "false".
  if (value === null || value === false) element.removeAttribute(name);
  else if (element.getAttribute(name) !== visible(value)) element.setAttribute(name, value === true ? "" : visible(value));
}

let usesMouse = false;
addEventListener("pointermove", ({ pointerType }) => { usesMouse = pointerType === "mouse"; });
addEventListener("keydown", () => { usesMouse = false; });
const isAimedAt = (list) => usesMouse && list.matches(":hover") && list.querySelector("a, button") !== null;

// The first click of a double click can put another row's button under the pointer, so buttons ignore the second click.
addEventListener("click", (event) => {
  const isRepeated = event.detail > 1 && event.target.closest(":not(th) > button");
  if (!isRepeated) return;
  event.preventDefault();
  event.stopPropagation();
}, { capture: true });

// Returns `items` in the order of the existing children of `parent`, followed by the new items.
function inShownOrder(parent, items, key) {
  const positions = new Map([...parent.children].map((child, i) => [child, i]));
  const positionOf = (item) => positions.get(parent.known.get(key(item))) ?? positions.size;
  return [...items].sort((a, b) => positionOf(a) - positionOf(b));
}

// Gives `parent` one child for each of `items`, in order. Existing children are reused, so they keep their focus and selection.
// While the mouse is over a list with controls, the children keep their order, so that a click reaches the intended one.
export function keyed(parent, items, key, create, update) {
  const known = (parent.known ??= new Map()), wanted = new Set(items.map(key)), focused = document.activeElement;
  const isHeld = isAimedAt(parent);
  parent.onpointerleave = isHeld ? () => keyed(parent, items, key, create, update) : null;
  for (const [name, element] of known)
    if (!wanted.has(name)) {
      element.remove();
      known.delete(name);
    }
  let at = parent.firstElementChild;
  for (const item of isHeld ? inShownOrder(parent, items, key) : items) {
    let element = known.get(key(item));
    if (!element) known.set(key(item), (element = create(item)));
    update?.(element, item);
    if (element === at) at = at.nextElementSibling;
    else parent.insertBefore(element, at);
  }
  if (focused !== document.activeElement && parent.contains(focused)) focused.focus({ preventScroll: true }); // Moving an element removes its focus.
}

const TOASTS_MAX = 3;
export const clearToasts = () => document.getElementById("toasts").replaceChildren();

// Shows a message in the page header, where it cannot cover a control. A message replaces earlier ones, except for errors.
export function toast(message, bad = false) {
  const toasts = document.getElementById("toasts"), element = h("p", { class: bad ? "toast bad" : "toast" }, message);
  for (const old of [...toasts.children])
    if (!old.classList.contains("bad") || toasts.childElementCount >= TOASTS_MAX) old.remove();
  toasts.append(element);
  setTimeout(() => element.remove(), (bad ? 9000 : 4000) + 30 * message.length);
}

export function copyButton(value, what, label = "Copy") {
  const get = typeof value === "function" ? value : () => value;
  return h("button", {
    type: "button", class: "quiet", "aria-label": label === "Copy" && `Copy ${what}`, title: `Copy ${what}`,
    onclick: async (event) => {
      try {
        await navigator.clipboard.writeText(get());
        toast(`Copied ${what}.`);
      } catch {
        getSelection().selectAllChildren(event.target.previousElementSibling ?? event.target);
        toast("The browser denied access to the clipboard. Press Ctrl+C to copy the selected text.", true);
      }
    },
  }, label);
}

// Returns an event handler that marks `button` as busy while `action` runs, and shows any error as a toast.
// A dialog covers the toasts, so it shows the errors of its own buttons.
export function act(button, action) {
  return async (event) => {
    event?.preventDefault();
    const target = button ?? event.currentTarget;
    if (target.getAttribute("aria-busy")) return;
    target.setAttribute("aria-busy", "true");
    const problem = target.closest("dialog")?.querySelector("[role=alert]");
    problem?.replaceChildren();
    clearToasts();
    try {
      await action(event);
    } catch (error) {
      if (problem?.isConnected) text(problem, sentence(error.message));
      else toast(sentence(error.message), true);
    } finally {
      target.removeAttribute("aria-busy");
    }
  };
}

export const actionButton = (label, action, attributes) => h("button", { type: "button", ...attributes, onclick: act(null, action) }, label);

// Creates the options of a <select> from [value, label] pairs. False elements are ignored.
export const options = (pairs) => pairs.filter(Boolean).map(([value, label]) => h("option", { value }, label));

// Shows a modal dialog, which is removed when it closes or when the user opens another page. `kind` is a class name.
export function showDialog(title, kind, ...children) {
  const dialog = h("dialog", { class: `viewer ${kind}`, "aria-label": title, onclose: () => dialog.remove() },
    h("header", {}, h("h2", {}, title), h("button", { type: "button", onclick: () => dialog.close() }, "Close")),
    h("p", { class: "problem", role: "alert" }), children);
  document.querySelector("main").append(dialog);
  dialog.showModal();
  return dialog;
}

export const sentence = (words) => words.charAt(0).toUpperCase() + words.slice(1) + (/[.!?]$/.test(words) ? "" : ".");

let fields = 0;
// Creates a form field with a label and an optional hint.
export function field(label, input, note) {
  input.id = `field-${++fields}`;
  const hint = note && h("small", { id: `${input.id}-note` }, note);
  if (hint) input.setAttribute("aria-describedby", hint.id);
  return h("p", { class: "field" }, h("label", { for: input.id }, label), input, hint);
}
