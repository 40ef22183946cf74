// The entry point for Node.js, which reaches the node through its Unix socket or over TCP.
import { accessSync, constants, existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import http from "node:http";
import https from "node:https";
import { homedir } from "node:os";
import { basename, isAbsolute, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { urlToHttpOptions } from "node:url";

import { Api } from "./api.js";
import { BaseClient, type FetchOptions, type File, type SharePathOptions, type Transfer } from "./client.js";
import { Invalid } from "./errors.js";
import { type HttpRequest, type HttpResponse, parseUrl, type Transport } from "./transport.js";

export * from "./exports.js";

export interface ClientOptions {
  /** The node's data folder. The default is the user's data folder or, if that is missing, the folder of the system service. */
  dataDir?: string;
  /** The node's TCP listener, which is then used instead of the socket, and requires `token`. */
  url?: string;
  token?: string;
  /** The trusted certificates for an https URL, in PEM format. */
  ca?: string;
  /** A request throws Timeout if the node sends nothing for this many seconds, 60 by default. */
  timeout?: number;
}

/** The node closes a connection that has been idle for 60 seconds. */
const IDLE_MS = 30_000;

function defaultDataDir(): string {
  const { XDG_DATA_HOME: base = "", GHOSTNET_SYSTEM_DIR: system = "/var/lib/ghostnet" } = process.env;
  const own = resolve(isAbsolute(base) ? base : resolve(homedir(), ".local/share"), "ghostnet");
  if (existsSync(own) || !isAbsolute(system)) return own;
  try {
    accessSync(resolve(system, "api.sock"), constants.W_OK);
    return system;
  } catch {
    return own;
  }
}

class NodeTransport implements Transport {
  readonly address: string;
  readonly #options: http.RequestOptions;
  readonly #authorization: Record<string, string>;

  constructor({ dataDir, url, token, ca }: ClientOptions) {
    if (token !== undefined && !url) throw new Invalid("a token requires a url, because the node's socket does not check tokens", "INVALID");
    this.address = url ? parseUrl(url) : resolve(dataDir ?? defaultDataDir(), "api.sock");
    const pool = { keepAlive: true, timeout: IDLE_MS };
    const agent = this.address.startsWith("https:") ? new https.Agent({ ...pool, ca }) : new http.Agent(pool);
    this.#options = { ...(url ? urlToHttpOptions(new URL(url)) : { socketPath: this.address }), agent };
    this.#authorization = token ? { Authorization: `Bearer ${token.trim()}` } : {};
  }

  send({ method, target, headers, body }: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
    return new Promise((respond, fail) => {
      const request = http.request({ ...this.#options, method, path: target, headers: { ...headers, ...this.#authorization } });
      signal.addEventListener("abort", () => request.destroy());
      request.on("error", (cause: NodeJS.ErrnoException) =>
        fail(cause.code === "ENOENT" ? new Error("the node is not running. Start it with 'ghostnet run'", { cause }) : cause));
      request.on("response", (response) => {
        // The node can refuse an upload before the upload has ended.
        response.on("end", () => request.writableEnded || request.destroy());
        respond({ status: response.statusCode ?? 0, header: (name) => response.headers[name]?.toString(), body: response });
      });
      if (body instanceof Blob) pipeline(body.stream() as unknown as AsyncIterable<Uint8Array>, request).catch(fail);
      else request.end(body);
    });
  }
}

/** A client for a running node. Only open streams and pending requests keep the process alive. */
export class Client extends BaseClient {
  constructor(options: ClientOptions = {}) {
    if (typeof options !== "object") throw new Invalid("invalid options: expected an object such as { dataDir } or { url, token }", "INVALID");
    super(new Api(new NodeTransport(options), options.timeout));
  }

  /** Shares a file or folder without copying it. The call has no timeout, because the node first reads all content. */
  async share(path: string, { exclude, excludeFrom, ...options }: SharePathOptions = {}): Promise<File> {
    if (!path) throw new Invalid("the path must not be empty", "INVALID"); // It would name the working directory.
    const patterns = { // A node that does not know these fields rejects them, so they are sent only if they are given.
      ...(exclude?.length ? { exclude } : {}),
      ...(excludeFrom === undefined ? {} : { exclude_text: new TextDecoder("utf-8", { fatal: true }).decode(await readFile(excludeFrom)) }),
    };
    const hidesName = Object.keys(patterns).length > 0 && [".", ".."].includes(basename(path)); // The folder's own name is then not matched.
    const file = await this.api.call("shareFile", { body: { ...options, ...patterns, path: resolve(path) + (hidesName ? "/." : "") } }, Infinity);
    for (const pattern of file.unmatched ?? []) process.emitWarning(`the pattern '${pattern}' in \`exclude\` matched nothing in '${path}'`);
    return file;
  }

  override async fetch(link: string, options: FetchOptions = {}): Promise<Transfer> {
    return super.fetch(link, { ...options, path: options.path && resolve(options.path) });
  }
}
