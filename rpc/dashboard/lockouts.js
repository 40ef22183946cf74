// lockouts.js - lists the members that a rekey has left out, until each has a key or is forgotten.

import * as api from "./api.js";
import { h, actionButton, confirm, toast } from "./dom.js";
import { memberLabel } from "./names.js";
import { leftOutMembers, loadRekeyReports, rekey } from "./rekey.js";
import { planRemoval } from "./removal.js";
import { poll } from "./state.js";
import { Table } from "./table.js";

// Returns {element, load, stop}. `listTargets` returns the spaces and folders to check, as spaceTarget and folderTarget do.
export function lockoutList(listTargets) {
  function actions({ member, target }) {
    const name = memberLabel(member), button = (words, action) => actionButton(words, action, { class: "quiet", "aria-label": `${words}: ${name}` });
    async function readmit() {
      if (await rekey(target, { with: [member.id] })) toast(`${name} gets the key of ${target.subject}.`);
      await load();
    }
    async function forget() {
      if (!confirm(`Forget ${name}? It stays locked out of ${target.subject}.`)) return;
      await api.ask("DELETE", `${target.path}/members/${member.id}`);
      await load();
    }
    return h("span", { class: "actions" }, button("Give the key", readmit),
      target.kind === "space" ? button("Forget", forget) : button("Remove", () => planRemoval(member.id, load))); // A folder cannot forget a member.
  }
  const table = new Table("Members that have lost access", [
    { name: "Member", kind: "most", sort: (row) => memberLabel(row.member), cell: (row) => memberLabel(row.member) },
    { name: "Locked out of", cell: (row) => row.target.subject },
    { name: "", stamp: (row) => memberLabel(row.member), cell: actions },
  ], (row) => `${row.target.path} ${row.member.id}`, "cards");
  const element = h("div", { hidden: true }, h("h2", { class: "problem" }, "Members that have lost access"),
    h("p", { class: "note" }, "These members got no new key, so they cannot sync. Give the key only to a device that you know, because a thief can join under a new id."), table.element);
  async function load() {
    const rows = (await loadRekeyReports(await listTargets())).flatMap(({ target, report }) => leftOutMembers(report).map((member) => ({ member, target })));
    table.show(rows);
    element.hidden = rows.length === 0;
  }
  return { element, load, stop: poll(load, 5000) };
}
