// The entry point for Node.js, which reaches the node through its Unix socket or over TCP.
import { accessSync, constants, existsSync } from "node:fs";
import { readFile, realpath } from "node:fs/promises";
import http from "node:http";
import https from "node:https";
import { homedir } from "node:os";
import { basename, dirname, isAbsolute, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { urlToHttpOptions } from "node:url";

import { Api } from "./api.js";
import type { Bytes } from "./bytes.js";
import { BaseClient, type FetchOptions, type File, type SharePathOptions, type Transfer } from "./client.js";
import { Invalid } from "./errors.js";
import { IDLE_MS, Pool } from "./pool.js";
import { type HttpRequest, type HttpResponse, parseUrl, type Transport } from "./transport.js";

// Reads a file in UTF-8, or in UTF-16 if it starts with that encoding's byte order mark.
async function readText(path: string): Promise<string> {
  const bytes = await readFile(path);
  const marks: Record<string, string> = { fffe: "utf-16le", feff: "utf-16be" };
  const text = new TextDecoder(marks[bytes.toString("hex", 0, 2)] ?? "utf-8", { fatal: true }).decode(bytes);
  if (bytes.at(-1) === 0x0a && !text.endsWith("\n")) { // `echo >>` has appended a line.
    throw new Invalid(`the last line of ${path} appears to be UTF-8 in a UTF-16 file. Type it again in an editor`, "INVALID");
  }
  return text;
}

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
  readonly #pool: Pool;

  constructor({ dataDir, url, token, ca }: ClientOptions) {
    if (token !== undefined && !url) throw new Invalid("a token requires a url, because the node's socket does not check tokens", "INVALID");
    this.address = url ? parseUrl(url) : resolve(dataDir ?? defaultDataDir(), "api.sock");
    const pool = { keepAlive: true, timeout: IDLE_MS };
    const agent = this.address.startsWith("https:") ? new https.Agent({ ...pool, ca }) : new http.Agent(pool);
    this.#options = { ...(url ? urlToHttpOptions(new URL(url)) : { socketPath: this.address }), agent };
    this.#authorization = token ? { Authorization: `Bearer ${token.trim()}` } : {};
    this.#pool = new Pool(this.address, { Host: url ? new URL(url).host : "localhost", ...this.#authorization }, ca);
  }

  sendWhole(request: HttpRequest<Uint8Array>, seconds: number): Promise<HttpResponse<Bytes>> {
    return this.#pool.send(request, seconds);
  }

  send({ method, target, headers, body }: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
    return new Promise((respond, fail) => {
      const request = http.request({ ...this.#options, method, path: target, headers: { ...headers, ...this.#authorization } });
      signal.addEventListener("abort", () => request.destroy());
      request.on("error", fail);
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

/** Returns this process's umask, and whether the file of patterns is the folder's own. */
async function shareQuery(path: string, excludeFrom: string | undefined): Promise<{ umask?: string; exclude_own?: string }> {
  const status = await readFile("/proc/self/status", "utf8").catch(() => ""); // process.umask would change the umask of all threads.
  const umask = /^Umask:\s*(\d+)/m.exec(status)?.[1];
  const isOwn = excludeFrom !== undefined && await realpath(dirname(excludeFrom)) === await realpath(path).catch(() => undefined);
  return { ...(umask === undefined ? {} : { umask }), ...(isOwn ? { exclude_own: "1-" } : {}) };
}

/** Rejects anything but strings, because a pattern that is ignored would share the entries that it should omit. */
function listPatterns(exclude: unknown): string[] {
  if (exclude === undefined || exclude === null) return [];
  const isIterable = typeof exclude === "object" && Symbol.iterator in exclude;
  const patterns = isIterable ? [...(exclude as Iterable<unknown>)] : [exclude];
  if (patterns.every((pattern) => typeof pattern === "string")) return patterns;
  throw new Invalid("invalid `exclude`: expected strings in the syntax of .gitignore", "INVALID");
}

/** A client for a running node. Only open streams and pending requests keep the process alive. */
export class Client extends BaseClient {
  constructor(options: ClientOptions = {}) {
    if (typeof options !== "object") throw new Invalid("invalid options: expected an object such as { dataDir } or { url, token }", "INVALID");
    super(new Api(new NodeTransport(options), options.timeout));
  }

  /** Shares a file or folder without copying it. The call has no timeout, because the node first reads all content. */
  async share(path: string, { exclude, excludeFrom, all = false, ...options }: SharePathOptions = {}): Promise<File> {
    if (!path) throw new Invalid("the path must not be empty", "INVALID"); // It would name the working directory.
    const given = listPatterns(exclude);
    const patterns = {
      ...(given.length > 0 ? { exclude: given } : {}),
      ...(excludeFrom === undefined ? {} : { exclude_text: await readText(excludeFrom) }),
    };
    const hasPatterns = Object.keys(patterns).length > 0;
    const hidesName = hasPatterns && [".", ".."].includes(basename(path)); // The folder's own name is then not matched.
    // `all` is sent even if it is false, so that a node that would share the sensitive entries rejects the request.
    const body = { all, ...options, ...patterns, path: resolve(path) + (hidesName ? "/." : ""), ...(hasPatterns ? { exclude_base: path } : {}) };
    const query = await shareQuery(path, excludeFrom);
    const file = await this.api.call("shareFile", { query, body }, Infinity).catch((error: unknown) => {
      if (error instanceof Invalid && error.message.includes('unknown field "all"'))
        throw new Invalid("the running node is older than 0.9.0, and would share credentials. Restart the node", error.code);
      throw error;
    });
    for (const pattern of file.unmatched ?? []) process.emitWarning(`the pattern '${pattern}' in \`exclude\` matched nothing in '${path}'`);
    if (file.omitted) process.emitWarning(`'${path}': ${file.warning ?? ""}. Pass \`all: true\`, or name the paths in \`exclude\``);
    if (file.unreadable) process.emitWarning(`the share of '${path}' lacks ${String(file.unreadable)} of its paths, which could not be read or shared`);
    return file;
  }

  override async fetch(link: string, options: FetchOptions = {}): Promise<Transfer> {
    return super.fetch(link, { ...options, path: options.path && resolve(options.path) });
  }
}
