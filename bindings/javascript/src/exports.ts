// The names that both entry points export.
export { type Bytes, type Data, text } from "./bytes.js";
export type { FetchOptions, File, ReadOptions, ShareOptions, SharePathOptions, SpaceOptions, Transfer } from "./client.js";
export { Conflict, Denied, Exists, GhostnetError, Incomplete, Invalid, LockLost, NotFound, Stale, Timeout, Unavailable } from "./errors.js";
export type { Lock, LockOptions } from "./lock.js";
export type { Operations, Schemas } from "./schema.js";
export type * from "./space.js";
export type { Stream, StreamOptions } from "./stream.js";
export type { Message, SubscribeOptions } from "./subscription.js";
export type { Change, WatchOptions } from "./watch.js";
