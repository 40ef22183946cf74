// add_folder.js - the buttons that start to sync a directory, or join a folder with a ticket.

import * as api from "./api.js";
import { h, actionButton, confirm, field, sentence, toast } from "./dom.js";
import { count } from "./format.js";
import { baseName, pick } from "./picker.js";

// Posts a request that adds or joins a folder, and returns the folder.
export async function addFolder(request, route = "/v1/folders") {
  const folder = await api.ask("POST", route, request);
  toast(folder.warning ? sentence(folder.warning) : `${baseName(folder.path)} is now a synced folder.`, Boolean(folder.warning));
  return folder;
}

// In both functions, `onAdded` receives the new folder.
export const addFolderButton = (onAdded, attributes) => actionButton("Add a folder", () => pick({ title: "Add a synced folder", verb: "Sync",
  onChoose: async ([path]) => onAdded(await addFolder({ path })), note: "Only the devices that you share it with can read the files." }), attributes);

export const joinFolderButton = (onAdded) => actionButton("Join a folder", () => {
  const ticket = h("input", { type: "text", required: true, spellcheck: "false", autocomplete: "off", placeholder: "ghostfolder:…" });
  return pick({ title: "Join a synced folder", verb: "Sync into", fields: field("Ticket", ticket, "A member of the folder creates the ticket on its Folders page."),
    onChoose: async ([path], entries) => (entries.length === 0
      || confirm(`${baseName(path)} already has ${count(entries.length, "entry", "entries")}. With a ticket that can write, all members receive them. Merge the directory with the folder?`))
      && onAdded(await addFolder({ path, ticket: ticket.value.trim() })) });
});
