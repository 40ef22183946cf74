// The errors that the package throws.
import type { Schemas } from "./schema.js";

/** The base class of all errors. `code` is the node's error code, such as "NOT_FOUND". */
export class GhostnetError extends Error {
  override name = "GhostnetError";

  constructor(message: string, readonly code: string, options?: { cause: unknown }) {
    super(message, options);
  }
}

/** An argument is malformed or exceeds a limit. */
export class Invalid extends GhostnetError { override name = "Invalid"; }
/** The key, space or file does not exist. */
export class NotFound extends GhostnetError { override name = "NotFound"; }
/** A file or name is already in use, or a job that must run once has been started before. */
export class Exists extends GhostnetError { override name = "Exists"; }
/** The condition of a write does not hold. */
export class Conflict extends GhostnetError { override name = "Conflict"; }
/** A lock has ended before its release, so another machine may hold it now. */
export class LockLost extends GhostnetError { override name = "LockLost"; }
/** The token or the node lacks the required permission. */
export class Denied extends GhostnetError { override name = "Denied"; }
/** A watch cannot resume without losing changes. Discard your copy of the keys, and read them again. */
export class Stale extends GhostnetError { override name = "Stale"; }
/** The operation did not finish in time. A write may still have taken effect. */
export class Timeout extends GhostnetError { override name = "Timeout"; }
/** The node is not running, has closed the connection, or cannot reach a peer. A write may still have taken effect. */
export class Unavailable extends GhostnetError { override name = "Unavailable"; }
/** A joined space has never synced, so its replica cannot tell which keys exist. Nothing was written. */
export class Incomplete extends Unavailable { override name = "Incomplete"; }

/** The node's message for Incomplete starts with this text. */
export const INCOMPLETE = "this replica is incomplete";

/** The node's message starts with this text if an own key has the name of a key that the default space lacks. */
export const ONLY_OWN = "the default space has no such key, but";

const CLASSES: Record<string, typeof GhostnetError> = {
  INVALID: Invalid, MALFORMED: Invalid, LIMIT: Invalid,
  NOT_FOUND: NotFound,
  EXISTS: Exists, LOCKED: Exists, IN_USE: Exists,
  CONFLICT: Conflict,
  AUTH: Denied, REFUSED: Denied, PERMISSION: Denied,
  STALE: Stale, EXPIRED: Stale,
  TIMEOUT: Timeout,
  CLOSED: Unavailable, UNREACHABLE: Unavailable,
};

// Proxies and the node's HTTP layer send no error code.
const CODES_BY_STATUS: Record<number, string> = {
  400: "INVALID", 408: "TIMEOUT", 413: "LIMIT", 414: "LIMIT", 416: "INVALID", 431: "LIMIT", 502: "UNREACHABLE", 503: "CLOSED", 504: "TIMEOUT",
};

/** Returns the error for a problem document (RFC 9457). */
export function fromProblem({ status = 0, code, detail, title }: Partial<Schemas["Problem"]>): GhostnetError {
  code ??= CODES_BY_STATUS[status] ?? "SYSTEM";
  const Class = detail?.startsWith(INCOMPLETE) && code === "UNREACHABLE" ? Incomplete : CLASSES[code] ?? GhostnetError;
  return new Class(detail || title || `the request failed with the HTTP status ${status}`, code);
}

/** Returns true if the node was absent or busy, so that a stream can be opened again later. */
export function isTransient(error: unknown): error is GhostnetError {
  return error instanceof GhostnetError && ["CLOSED", "UNREACHABLE", "TIMEOUT", "CANCELLED", "LIMIT", "FULL", "AGAIN"].includes(error.code);
}

/** Turns NotFound into undefined, and throws any other error. */
export function ignoreNotFound(error: unknown): undefined {
  if (!(error instanceof NotFound)) throw error;
}
