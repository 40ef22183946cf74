// selection.js - keeps the choices of a page in the query of its URL, so that a reload or a link restores them.

// A page creates one selection when it is shown.
export class Selection {
  constructor() {
    this.hash = location.hash;
    this.values = new URLSearchParams(this.hash.split("?")[1]);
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
    const query = String(this.values), hash = this.hash.split("?")[0] + (query && `?${query}`);
    const isPageLeft = location.hash !== this.hash; // A response can arrive after the user has opened another page.
    if (isPageLeft || hash === this.hash) return;
    history.replaceState(null, "", hash);
    this.hash = location.hash;
  }

  // Restores the value of a form control, and records its changes. Returns the control.
  bind(name, control) {
    if (this.get(name)) control.value = this.get(name);
    control.addEventListener("input", () => this.set({ [name]: control.value }));
    return control;
  }
}
