// table.js - a sortable table that reuses its rows when the data changes.

import { h, text, attribute, keyed } from "./dom.js";

// A column is {name, sort, cell, stamp, kind}. sort(row) returns the sort key, and a column without `sort` is not sortable.
// cell(row) returns text or an element. An element is replaced only when stamp(row) changes.
// The kind "number" aligns right, "most" takes the remaining width, "wrap" allows several lines, and "extra" is hidden on phones.
// If `name` is empty, screen readers announce `label`, or "Actions".
export class Table {
  // If `cards` is "cards", phones show each row as a block, so that no column is cut off. "cards sortable" also keeps the headers.
  constructor(caption, columns, key, cards = "") {
    Object.assign(this, { columns, key, by: 0, down: false, most: Infinity, rows: [] });
    this.body = h("tbody");
    this.heads = columns.map((column, i) => h("th", { scope: "col", class: column.kind },
      column.sort ? h("button", { type: "button", onclick: () => this.sort(i) }, column.name) : column.name || h("span", { class: "unseen" }, column.label ?? "Actions")));
    this.element = h("div", { class: "scroll", tabindex: "0", role: "group", "aria-label": caption },
      h("table", { class: cards || null }, h("caption", { class: "unseen" }, caption), h("thead", {}, h("tr", {}, this.heads)), this.body));
  }

  sort(i) {
    this.down = this.by === i && !this.down;
    this.by = i;
    this.show(this.rows);
  }

  // If the node has sent only the first rows in the order of the column `by`, any other order would hide the rows that belong first.
  fixOrder(isCut, by = 0) {
    if (isCut) Object.assign(this, { by, down: false });
    for (const button of this.element.querySelectorAll("th > button")) {
      button.disabled = isCut;
      attribute(button, "title", isCut && "Only a complete list can be sorted");
    }
  }

  show(rows) {
    this.rows = rows;
    const value = this.columns[this.by].sort, sign = this.down ? -1 : 1;
    this.heads.forEach((head, i) => attribute(head, "aria-sort", i === this.by && value ? (this.down ? "descending" : "ascending") : null));
    const sorted = value ? [...rows].sort((a, b) => {
      const x = value(a), y = value(b);
      return (x > y ? 1 : x < y ? -1 : 0) * sign;
    }) : rows;
    keyed(this.body, sorted.slice(0, this.most), this.key, () => h("tr", {}, this.columns.map((c) => h("td", { class: c.kind, "data-name": c.name }))), (tr, row) => {
      this.columns.forEach((column, i) => {
        const cell = tr.children[i], content = column.cell(row);
        if (content instanceof Node) {
          if (!cell.firstChild || cell.stamp !== column.stamp?.(row)) cell.replaceChildren(content);
          cell.stamp = column.stamp?.(row);
        } else text(cell, content);
      });
      this.onRow?.(tr, row);
    });
  }
}
