// attention.js - collects the problems that the first page lists under "Needs attention".

import { ofSpaceConflicts } from "./conflicts.js";
import { sentence } from "./dom.js";
import { titleOf } from "./exchanges.js";
import { folderName, folderState, folderTarget, folderUrl } from "./folders.js";
import { count, short } from "./format.js";
import { healthChecks, whyNotReady } from "./health.js";
import { ofRekeys } from "./rekey.js";
import { ofReplicas } from "./spaces.js";
import { state } from "./state.js";
import { takeoverNotice } from "./takeover.js";

const FAILED_SHOWN = 3;

function ofFolders() {
  return (state.folders ?? []).flatMap((folder) => {
    const item = (words) => ({ status: "warn", subject: folderName(folder), words, href: folderUrl(folder) });
    const isStuck = ["held", "blocked", "missing"].includes(folder.state);
    return [takeoverNotice(folder) && item(takeoverNotice(folder)), isStuck && item(sentence(folder.detail ?? folderState(folder)[1])),
      folder.conflicts > 0 && { ...item(`${count(folder.conflicts, "file was", "files were")} changed on two devices. Choose the version to keep.`),
        href: `${folderUrl(folder)}&show=conflicts` },
      folder.damaged > 0 && item(`${count(folder.damaged, "file is", "files are")} damaged on this disk.`)];
  });
}

function ofFiles() {
  const stale = (state.files ?? []).filter((file) => ["changed", "missing"].includes(file.state));
  const all = [...state.transfers.values()];
  const failed = all.filter((t) => t.state === "failed" && !all.some((later) => later.root === t.root && later.id > t.id));
  return [stale.length > 0 && { status: "warn", subject: "Shared files", href: "#/files",
    words: `${count(stale.length, "item is", "items are")} no longer shared, because of a change on the disk.` },
  ...failed.slice(-FAILED_SHOWN).map((t) => ({ status: "fail", subject: t.name ?? short(t.root), href: "#/files",
    words: sentence(t.error?.detail ?? "the download failed") }))];
}

const ofHealth = () => healthChecks().filter((check) => check.status === "fail" || check.name === "forward")
  .map(({ status, name, text }) => ({ status, subject: "Health check", words: sentence(`${name}: ${text}`), href: "#/overview" }));

const ofReadiness = () => [whyNotReady() && { status: "warn", subject: "Not ready", words: sentence(whyNotReady()), href: "#/overview" }];

const ofExchanges = () => state.codes.filter((e) => e.state === "asking" || e.restart).map((e) => ({ status: "warn", subject: titleOf(e),
  words: e.question ?? "Restart the node to join the new network.", href: e.action === "pair" ? "#/devices" : "#/send" }));

const ofKeys = () => ofRekeys((state.folders ?? []).map(folderTarget));

// Each source returns a list of {status, subject, words, href}, or a promise of such a list. False elements are ignored.
const SOURCES = [ofReadiness, ofHealth, ofExchanges, ofFolders, ofKeys, ofSpaceConflicts, ofReplicas, ofFiles];

// Returns the current problems. A source that fails, for example because the token may not read its route, adds none.
export async function collectProblems() {
  const results = await Promise.allSettled(SOURCES.map(async (source) => source()));
  return results.flatMap((result) => result.value ?? []).filter(Boolean);
}
