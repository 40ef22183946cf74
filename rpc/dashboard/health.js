// health.js - interprets the node's health for a user whose other devices may simply be switched off.

import { namedPeers, withNames } from "./names.js";
import { state } from "./state.js";

// Returns true if the node has paired devices, and no peer responds.
export const awaitsDevices = () => namedPeers().length > 0 && Boolean(state.node?.health?.isolated || state.node?.peers === 0);

export const whyNotReady = () => (awaitsDevices() && state.node.not_ready?.includes("not joined the network") ? null : state.node?.not_ready);

const isSilence = (check) => check.status === "fail" && ["peers", "packets"].includes(check.name) && awaitsDevices();
export const healthChecks = () => (state.nat?.checks ?? []).map((check) => (isSilence(check)
  ? { ...check, status: "warn", advice: `this is normal while your other devices are switched off. Otherwise, ${check.advice}` } : { ...check, text: withNames(check.text, state.folders) }));
