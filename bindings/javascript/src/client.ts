// The methods that the clients for browsers and for Node.js share.
import type { Api, OperationId, RequestOf, ResponseOf } from "./api.js";
import { type Bytes, type Data, toBytes } from "./bytes.js";
import { fromProblem, Invalid, Timeout } from "./errors.js";
import type { Schemas } from "./schema.js";
import { Space } from "./space.js";
import { Stream } from "./stream.js";
import { type Message, type SubscribeOptions, Subscription } from "./subscription.js";
import { DEFAULT_SPACE } from "./watch.js";

export type File = Schemas["File"];
export type Transfer = Schemas["Transfer"];

export interface SpaceOptions {
  /** Also publishes the keys in the DHT. */
  public?: boolean;
  /** Encrypts the keys. */
  sealed?: boolean;
  /** Allows values of 1 MiB instead of 64 KiB. */
  largeValues?: boolean;
}

export interface ShareOptions {
  /** The names or ids of the only peers that may download the content, instead of anyone who has the link. A limited token cannot set them. */
  to?: string[];
  /** The treatment of the symbolic links inside a folder. The default, "safe", keeps those that stay inside. "follow" needs the Unix socket. */
  symlinks?: "safe" | "skip" | "keep" | "follow";
  /**
   * The link of an older version that the node still has. Its downloaders then fetch only a patch. A limited token cannot set it.
   */
  since?: string;
}

export interface SharePathOptions extends ShareOptions {
  /** The gitignore-style patterns of entries to omit. One that matches nothing causes a warning, and is listed in the result's `unmatched`. */
  exclude?: string | Iterable<string>;
  /**
   * Also shares a folder's .env, .git and other usual credentials, as `to` does. They are otherwise omitted with a warning, and counted in the
   * result's `omitted`, unless the version `since` has them.
   */
  all?: boolean;
  /** The path of a text file with further patterns. As in git, those of a file that is directly in the folder are relative to the folder. */
  excludeFrom?: string;
}

export interface FetchOptions {
  /** The destination on the node's machine, which a limited token cannot set. The default is the node's data folder. */
  path?: string;
  overwrite?: boolean;
  /** Finally deletes the entries of `path` that the folder does not list. Needs `overwrite` and the Unix socket. */
  delete?: boolean;
  /** The absolute path of the folder or file of an older version, whose unchanged blocks are copied. Needs the Unix socket. */
  reuse?: string;
  /** The gitignore-style patterns that select a part of a folder. */
  only?: string[];
  /** Throws Timeout if no data arrives for this many seconds, 60 by default. The node continues a download without `delete`. */
  timeout?: number;
  progress?: (transfer: Transfer) => void;
}

export interface ReadOptions {
  /** The path of a file inside a folder. */
  entry?: string;
  offset?: number;
  size?: number;
}

export const contentId = (link: string): string => link.trim().replace(/^ghost:|[/?].*/g, "");

export class BaseClient {
  protected constructor(protected readonly api: Api) {}

  /** Calls any operation of /openapi.json whose response is not a stream, such as `call("listPeers", {})`. */
  async call<Id extends OperationId>(id: Id, request: RequestOf<Id>): Promise<ResponseOf<Id>> {
    return this.api.call(id, request ?? {});
  }

  /** Returns the node's id, addresses and counters. */
  async status(): Promise<ResponseOf<"getNode">> {
    return this.call("getNode", {});
  }

  // ---- Spaces ----

  /**
   * Returns the space with this id or local name. Without an argument, returns the node's private default space.
   * "own" and the id of a node select that node's own keys, which any node of the network can read.
   */
  space(...id: [id?: string | undefined]): Space {
    // An unset variable must not send a space's keys to the default space. Requests with an empty id fail.
    return new Space(this.api, id.length === 0 ? DEFAULT_SPACE : id[0] ?? "");
  }

  /** Creates a replicated space. Only members can read the space, unless it is public. */
  async createSpace(name?: string, { largeValues, ...options }: SpaceOptions = {}): Promise<Space> {
    return this.space((await this.call("addSpace", { body: { ...options, name, large_values: largeValues } })).id);
  }

  /** Joins a space and gives it the local `name`. The keys arrive in the background. */
  async joinSpace(ticket: string, name?: string): Promise<Space> {
    if (!ticket) throw new Invalid("the ticket must not be empty", "INVALID"); // The node would create a new space.
    return this.space((await this.call("addSpace", { body: { ticket, name } })).id);
  }

  /** Returns the spaces that the node replicates and the token may read. */
  async spaces(): Promise<Schemas["Space"][]> {
    return (await this.call("listSpaces", {})).spaces;
  }

  // ---- Topics ----

  /** Sends up to 16 KiB to a topic, which any node of the network can read. Returns the number of neighbours that may lead to a subscriber. */
  async publish(topic: string, data: Data): Promise<number> {
    return (await this.call("publish", { path: { topic }, body: toBytes(data) })).neighbours;
  }

  /** Starts to receive the messages of a topic, including those that this node publishes. */
  async subscribe(topic: string, options: SubscribeOptions = {}): Promise<Stream<Message>> {
    return Stream.open(this.api, new Subscription(this.api, topic, options), options);
  }

  /** Returns the topics that the node has joined. */
  async topics(): Promise<Schemas["Topic"][]> {
    return (await this.call("listTopics", {})).topics;
  }

  // ---- Files ----

  /** Stores `content` in the node's data folder and shares it as `name`. A Blob or a File is streamed. Uploads have no timeout. */
  async upload(name: string, content: Data | Blob, { to, since }: ShareOptions = {}): Promise<File> {
    const body = content instanceof Blob ? content : toBytes(content);
    return this.api.call("shareFile", { query: { name, to: to?.join(","), since }, body }, Infinity);
  }

  /**
   * Makes the node download and verify a file or folder. The node then serves the content too, unless the link is restricted.
   * With a limited token, this method throws `Denied`.
   */
  async fetch(link: string, { timeout = 60, progress, ...options }: FetchOptions = {}): Promise<Transfer> {
    const exchange = this.api.newExchange(timeout);
    try {
      const query = options.delete ? { attached: 1 } : {};
      const lines = await this.api.lines(exchange, "startTransfer", { query, body: { ...options, link } });
      let have = 0, advancedAt = performance.now();
      for (;;) {
        const line = (await lines.next()).value;
        const transfer: Transfer = line.progress ?? line.result;
        if (transfer.error || transfer.state === "cancelled")
          throw fromProblem(transfer.error ?? { code: "CANCELLED", detail: "the download was cancelled" });
        progress?.(transfer);
        if (line.result) return transfer;
        if (transfer.have !== have || transfer.state === "verifying") advancedAt = performance.now();
        have = transfer.have;
        if (performance.now() - advancedAt > timeout * 1000)
          throw new Timeout(`the download has stalled: ${transfer.detail ?? "no provider is sending data"}`, "TIMEOUT");
      }
    } finally {
      exchange.close();
    }
  }

  /**
   * Returns the content, or a range, of a file that the node has or is downloading. `link` may also be a content id.
   * A token with `--files` finds only complete, unrestricted files.
   */
  async readFile(link: string, { entry, offset = 0, size }: ReadOptions = {}): Promise<Bytes> {
    if (![offset, (size ?? 1) - 1].every((number) => Number.isSafeInteger(number) && number >= 0))
      throw new Invalid(`invalid range: expected a whole offset of at least 0 and a size of at least 1, got ${offset} and ${size}`, "INVALID");
    const header = offset || size ? { Range: `bytes=${offset}-${size ? offset + size - 1 : ""}` } : {};
    return this.call("readFile", { path: { root: contentId(link) }, query: { path: entry }, header }) as Promise<Bytes>;
  }

  /** Returns the files that the node shares or has downloaded. */
  async files(): Promise<File[]> {
    return (await this.call("listFiles", {})).files;
  }

  /** Stops sharing a file or folder. Only a copy inside the data folder is deleted. */
  async unshare(link: string): Promise<void> {
    await this.call("unshareFile", { path: { root: contentId(link) } });
  }

  /** Ends a download and deletes its partial data. */
  async cancelTransfer(id: number): Promise<Transfer> {
    return this.call("cancelTransfer", { path: { id: String(id) } });
  }
}
