// The keys and topics of one space.
import { type Api, problemOf, type RequestOf, type ResponseOf } from "./api.js";
import { type Bytes, concat, type Data, fromBase64, text, toBytes } from "./bytes.js";
import { fromProblem, Incomplete, INCOMPLETE, ONLY_OWN } from "./errors.js";
import { Lock, type LockOptions } from "./lock.js";
import type { Schemas } from "./schema.js";
import { Stream } from "./stream.js";
import { type Message, type SubscribeOptions, Subscription } from "./subscription.js";
import { type Change, Watch, type WatchOptions } from "./watch.js";

export type Written = Schemas["KvWritten"];
export type KeyInfo = ResponseOf<"listKeys">["entries"][number];
export type Entry = Omit<KeyInfo, "size"> & { value: Bytes };
/** A watch with `after: cursor` reports every change since the listing was made. */
export type Listing<T> = T[] & { cursor: number };

export interface Condition {
  /** Throws Conflict unless the key has this version. 0 requires a missing key. Connected members agree on the result. */
  ifVersion?: number;
}

export interface Expiry {
  /** The number of seconds until the key expires. */
  ttl?: number;
}

export interface Replication {
  /** Throws Timeout unless this many replicas store the write within `timeout` seconds. The write is not undone. */
  wait?: number;
  timeout?: number;
}

export interface ListOptions {
  /** Lists only the keys that sort after this key. */
  after?: string;
  limit?: number;
}

export type Put = { key: string; value: Data; delete?: false } & Condition & Expiry;
export type Delete = { key: string; delete: true } & Condition;

type Page<T> = Omit<ResponseOf<"listEntries">, "entries"> & { entries: T[] };

/** The number of keys that one request can list or read. */
const PAGE_MAX = 1000;

/** The node counts in whole seconds. */
const roundUp = (seconds?: number) => seconds && Math.ceil(seconds);
const replicationQuery = ({ wait, timeout }: Replication) => ({ wait, timeout: roundUp(timeout) });

function conditionHeader({ ifVersion }: Condition): Record<string, string> {
  if (ifVersion === undefined) return {};
  return ifVersion ? { "If-Match": `"${ifVersion}"` } : { "If-None-Match": "*" };
}

async function readPages<T extends { key: string }>({ after, limit = Infinity }: ListOptions,
  readPage: (range: ListOptions) => Promise<Page<T>>): Promise<Listing<T>> {
  const found: T[] = [];
  let cursor: number | undefined;
  for (let more = true; more && found.length < limit;) {
    const page = await readPage({ after: found.at(-1)?.key ?? after, limit: Math.min(limit - found.length, PAGE_MAX) });
    if (page.damaged) throw new Incomplete(`${INCOMPLETE}, because it was damaged. See 'ghostnet doctor'`, "UNREACHABLE");
    if (page.incomplete && !page.offline)
      throw new Incomplete(`${INCOMPLETE}, because it has never synced. Call waitSynced or workOffline`, "UNREACHABLE");
    cursor ??= page.cursor;
    found.push(...page.entries);
    more = page.more;
  }
  return Object.assign(found, { cursor: cursor ?? 0 });
}

/** A set of keys. Only members can read a replicated space, unless it is public. Any node of the network can read the space "own". */
export class Space {
  readonly #api: Api;

  constructor(api: Api, readonly id: string) {
    this.#api = api;
  }

  /**
   * Returns a key's value, version and writer, or throws NotFound. `latest` asks the other members for the result of their last
   * conditional write. Use it before a write with `ifVersion`.
   */
  async entry(key: string, options: { latest?: boolean } = {}): Promise<Entry> {
    const query = { writers: 1, latest: options.latest ? 1 : undefined };
    const response = await this.#api.read("getKey", { path: { space: this.id, key }, query });
    const { body } = response, header = (name: string) => response.header(name);
    const name = header("x-ghost-writer-name"), written = header("x-ghost-written-ms");
    return { key, value: body, version: Number(header("etag")?.split('"')[1]), expires: Number(header("x-ghost-expires")),
      writer: header("x-ghost-writer") ?? null, writer_name: name ? decodeURIComponent(name) : null, written_ms: written ? Number(written) : null };
  }

  /** Returns a key's value, or undefined if the key does not exist. */
  async get(key: string): Promise<Bytes | undefined> {
    const response = await this.#api.request("getKey", { path: { space: this.id, key } });
    if (response.status < 300) return response.body;
    const problem = problemOf(response); // An error with its stack would double the cost of a miss.
    if (problem.code !== "NOT_FOUND") throw fromProblem(problem);
    if (problem.detail?.startsWith(ONLY_OWN)) console.warn(`ghostnet: ${JSON.stringify(key)}: ${problem.detail}`);
    return undefined;
  }

  /**
   * Returns the values of those keys that exist. Requires a replicated space. One request reads up to 1,000 keys with less than
   * 512 KiB of values, at one moment, and those values share a buffer. More keys need further requests.
   */
  async getMany(keys: Iterable<string>): Promise<Map<string, Bytes>> {
    const wanted = typeof keys === "string" ? [keys] : [...keys], found = new Map<string, Bytes>();
    for (let read = 0; read < wanted.length;) {
      const request = { path: { space: this.id }, query: { raw: 1 }, body: { keys: wanted.slice(read, read + PAGE_MAX) } };
      const { body } = await this.#api.read("readKeys", request);
      let end = body.indexOf(0x0a) + 1;
      const page: ResponseOf<"readKeys"> = JSON.parse(text(body.subarray(0, end)));
      for (const { key, size } of page.entries) found.set(key, body.subarray(end, end += size));
      read += page.read;
    }
    return found;
  }

  /** Sets a key, and returns when the write is on disk. */
  async put(key: string, value: Data, options: Condition & Expiry & Replication = {}): Promise<Written> {
    const query = { ...replicationQuery(options), ttl: roundUp(options.ttl) };
    return this.#api.call("putKey", { path: { space: this.id, key }, query, header: conditionHeader(options), body: toBytes(value) });
  }

  /**
   * Deletes a key. Throws NotFound if a replicated space has no such key.
   * If another machine wrote the value, the members keep an undo copy for 30 days.
   */
  async delete(key: string, options: Condition & Replication = {}): Promise<Written> {
    return this.#api.call("deleteKey", { path: { space: this.id, key }, query: replicationQuery(options), header: conditionHeader(options) });
  }

  /** Deletes all keys that start with `prefix`, which must not be empty. Returns their number. */
  async deletePrefix(prefix: string, options: Replication = {}): Promise<number> {
    return (await this.#api.call("deletePrefix", { path: { space: this.id }, query: { prefix, ...replicationQuery(options) } })).deleted;
  }

  /** Applies up to 4,096 operations to the local replica, either all or none. Returns the new versions. */
  async batch(operations: Iterable<Put | Delete>, options: Replication = {}): Promise<number[]> {
    const all = Array.from(operations, (operation) => ({ operation, value: operation.delete ? undefined : toBytes(operation.value) }));
    const described = all.map(({ operation, value }) => ({
      key: operation.key,
      if_version: operation.ifVersion,
      ...(value ? { ttl: roundUp((operation as Put).ttl), size: value.length } : { delete: true }),
    }));
    // The values follow a line of JSON as raw bytes.
    const body = concat([toBytes(`${JSON.stringify({ operations: described })}\n`), ...all.flatMap(({ value }) => value ? [value] : [])]);
    return (await this.#api.call("writeBatch", { path: { space: this.id }, query: replicationQuery(options), body })).versions;
  }

  /** Waits for a lock that no other program holds on any member. The space needs voters. */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return Lock.acquire(this.#api, { space: this.id, name }, options);
  }

  /** Names the members that grant locks, and ends all held locks. `force` proceeds without the unreachable members, which must stay off. */
  async setVoters(voters: string[], { force = false } = {}): Promise<Schemas["Voter"][]> {
    return (await this.#api.call("setSpaceVoters", { path: { space: this.id }, body: { voters, force } })).voters;
  }

  /** Returns the keys that start with `prefix`, in sorted order. */
  async keys(prefix = "", options: ListOptions = {}): Promise<Listing<KeyInfo>> {
    return readPages(options, (range) => this.#api.call("listKeys", { path: { space: this.id }, query: { prefix, writers: 1, ...range } }));
  }

  /** Works like `keys`, but also returns the values. Requires a replicated space. */
  async entries(prefix = "", options: ListOptions = {}): Promise<Listing<Entry>> {
    return readPages(options, async (range) => {
      const page = await this.#api.call("listEntries", { path: { space: this.id }, query: { prefix, writers: 1, ...range } });
      return { ...page, entries: page.entries.map(({ value_base64, ...entry }) => ({ ...entry, value: fromBase64(value_base64) })) };
    });
  }

  /** Starts to report changes to the keys that start with `prefix`. A slow or disconnected reader misses only overwritten values. */
  async watch(prefix = "", options: WatchOptions = {}): Promise<Stream<Change>> {
    return Stream.open(this.#api, new Watch(this.#api, this.id, prefix, options), options);
  }

  /** Sends up to 15 KiB, or 1 MiB with large values, to a topic that only members can read. Returns the same count as Client.publish. */
  async publish(topic: string, data: Data): Promise<number> {
    return (await this.#api.call("publishToSpace", { path: { space: this.id, topic }, body: toBytes(data) })).neighbours;
  }

  /** Starts to receive the messages of a topic of this space. `topic` may be a pattern, such as "sensors/*". */
  async subscribe(topic: string, options: SubscribeOptions = {}): Promise<Stream<Message>> {
    return Stream.open(this.#api, new Subscription(this.#api, topic, options, this.id), options);
  }

  /** Waits until a joined space has completed its first sync. Throws Timeout after `timeout` seconds. */
  async waitSynced(timeout = 60): Promise<void> {
    await this.#api.call("waitForSpace", { path: { space: this.id }, query: { timeout: roundUp(Math.max(timeout, 1)) } });
  }

  /** Uses the replica as it is before its first sync. A conditional write can then replace a value that has not arrived. */
  async workOffline(): Promise<void> {
    await this.#api.call("useSpaceOffline", { path: { space: this.id } });
  }

  /** Returns a secret with which any node can join the space. `name` labels a new writer. */
  async ticket(right: RequestOf<"createSpaceTicket">["body"]["right"] = "read", options: { name?: string } = {}): Promise<string> {
    return (await this.#api.call("createSpaceTicket", { path: { space: this.id }, body: { ...options, right } })).ticket;
  }
}
