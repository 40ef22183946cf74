// selection.js - keeps the choices of a page in the query of its URL, so that a reload or a link restores them.

const latest = new Map(); // Maps the path of each page to its latest values.

// A page creates one selection when it is shown. A link without a query returns to the page's latest selection.
export class Selection {
  constructor() {
    const [path, query] = location.hash.split("?");
    Object.assign(this, { path, hash: location.hash, values: new URLSearchParams(query ?? latest.get(path)) });
    latest.set(path, this.values);
    this.set({});
  }

  get(name) {
    return this.values.get(name) ?? "";
  }

  // Sets the fields of the object `values`. An empty value removes its field.
  set(values) {
    for (const [name, value] of Object.entries(values)) {
      if (value) this.values.set(name, value);
      else this.values.delete(name);
    }
    const query = String(this.values), hash = this.path + (query && `?${query}`);
    const isPageLeft = location.hash !== this.hash; // A response can arrive after the user has opened another page.
    if (isPageLeft || hash === this.hash) return;
    history.replaceState(null, "", hash);
    this.hash = location.hash;
  }

  // Scrolls to `element` once if the link to this page has asked for the part `name`. Returns true in that case.
  reveal(name, element) {
    if (this.get("show") !== name || element.hidden || !element.isConnected) return false;
    this.set({ show: "" });
    element.scrollIntoView();
    return true;
  }

  // Restores the value of a form control, and records its changes. Returns the control.
  bind(name, control) {
    if (this.get(name)) control.value = this.get(name);
    control.addEventListener("input", () => this.set({ [name]: control.value }));
    return control;
  }
}
