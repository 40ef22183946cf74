// The entry point for web pages, which uses fetch and WebSocket.
import { Api } from "./api.js";
import { BaseClient, contentId } from "./client.js";
import { Invalid } from "./errors.js";
import { type HttpRequest, type HttpResponse, parseUrl, type Transport } from "./transport.js";

export * from "./exports.js";

export interface ClientOptions {
  /** The node's API, such as "http://127.0.0.1:4780". */
  url: string;
  /** A token from `ghostnet token new --origin`. */
  token: string;
  /** A request throws Timeout if the node sends nothing for this many seconds, 60 by default. */
  timeout?: number;
}

/** A page cannot pause a WebSocket. With this many unread characters, the socket is closed, and its stream reconnects later. */
const UNREAD_MAX = 16 << 20;

/** Some browsers cannot iterate over a ReadableStream. */
async function* iterate<T>(stream: ReadableStream<T> | null): AsyncGenerator<T> {
  const reader = stream?.getReader();
  for (let item; reader && !(item = await reader.read()).done;) yield item.value;
}

function messagesOf(socket: WebSocket, signal: AbortSignal): ReadableStream<string> {
  return new ReadableStream<string>({
    start(queue) {
      socket.addEventListener("message", ({ data }) => {
        queue.enqueue(data);
        if ((queue.desiredSize ?? 0) <= 0) socket.close();
      }, { signal });
      socket.addEventListener("close", () => queue.close(), { signal });
      signal.addEventListener("abort", () => {
        queue.error(signal.reason);
        socket.close();
      });
    },
  }, { highWaterMark: UNREAD_MAX, size: (message) => message.length });
}

class BrowserTransport implements Transport {
  readonly #token: string;

  constructor(readonly address: string, token: string) {
    this.#token = token;
  }

  #urlOf(target: string): string {
    if (/^[^?]*\/\.\.?([/?]|$)/.test(target))
      throw new Invalid('a browser cannot send the names "." and "..", because it removes them from URLs', "INVALID");
    return this.address + target;
  }

  async send({ method, target, headers, body }: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
    const request = { method, headers: { ...headers, Authorization: `Bearer ${this.#token}` }, body: body as BodyInit, signal };
    const response = await fetch(this.#urlOf(target), request).catch((cause) => {
      throw new Error("the node is not running, has no token for this page's origin, or is blocked by the browser", { cause });
    });
    return { status: response.status, header: (name) => response.headers.get(name) ?? undefined, body: iterate(response.body) };
  }

  /** Streams use WebSockets, because all tabs together get only six HTTP/1.1 connections to the node. */
  openWebSocket(target: string, signal: AbortSignal): Promise<AsyncIterable<string> | undefined> {
    return new Promise((resolve) => {
      const socket = new WebSocket(this.#urlOf(target).replace("http", "ws"), ["ghostnet.v1", `ghostnet.pass.${this.#token}`]);
      const messages = messagesOf(socket, signal);
      socket.onopen = () => resolve(iterate(messages));
      socket.onclose = () => resolve(undefined);
    });
  }
}

/** A client for a running node. */
export class Client extends BaseClient {
  readonly #url: string;

  constructor(options: ClientOptions) {
    if (!options?.url || !options.token) throw new Invalid("a client in a browser requires a url and a token", "INVALID");
    const url = parseUrl(options.url);
    super(new Api(new BrowserTransport(url, options.token.trim()), options.timeout));
    this.#url = url;
  }

  /**
   * Returns a URL for a link, an image or a video, with which the browser reads a file of any size.
   * For one hour, anyone who has the URL and can reach the node can read the file or the entire folder.
   */
  async fileUrl(link: string, { entry }: { entry?: string } = {}): Promise<string> {
    const path = `/v1/files/${encodeURIComponent(contentId(link))}`;
    const { pass } = await this.call("createPass", { body: { for: "path", path } });
    return `${this.#url}${path}?pass=${pass}${entry ? `&path=${encodeURIComponent(entry)}` : ""}`;
  }
}
