// The boundary between the portable code and the network functions of a browser or of Node.js.
import { GhostnetError, Invalid, Timeout, Unavailable } from "./errors.js";

export interface HttpRequest {
  method: string;
  /** The encoded path and query. */
  target: string;
  headers: Record<string, string>;
  body?: Uint8Array | Blob;
}

export interface HttpResponse<Body = AsyncIterable<Uint8Array>> {
  status: number;
  header(name: string): string | undefined;
  body: Body;
}

export interface Transport {
  /** The URL or the socket of the node, for error messages. */
  readonly address: string;
  send(request: HttpRequest, signal: AbortSignal): Promise<HttpResponse>;
  /** Returns the messages of a WebSocket, or undefined if the handshake fails. */
  openWebSocket?(target: string, signal: AbortSignal): Promise<AsyncIterable<string> | undefined>;
}

/** Returns the origin of a node's URL. */
export function parseUrl(url: string): string {
  if (!/^https?:\/\/[^/?#@\s]+\/?$/i.test(url))
    throw new Invalid(`invalid url '${url}': expected http://HOST:PORT or https://HOST:PORT`, "INVALID");
  return new URL(url).origin;
}

/** One request and its response. The class limits each wait for the node, and converts the errors of the platform. */
export class Exchange {
  readonly #controller = new AbortController();
  readonly signal = this.#controller.signal;

  constructor(private readonly address: string, private readonly seconds: number) {}

  close(): void {
    this.#controller.abort();
  }

  async wait<T>(step: Promise<T>): Promise<T> {
    const expire = () => this.#controller.abort(new Timeout(`the node at ${this.address} sent nothing for ${this.seconds} s`, "TIMEOUT"));
    const timer = setTimeout(expire, Math.min(this.seconds * 1000, 2 ** 31 - 1)); // A longer timer would fire immediately.
    try {
      return await step;
    } catch (cause) {
      if (this.signal.reason instanceof Timeout) throw this.signal.reason;
      if (cause instanceof GhostnetError) throw cause;
      throw new Unavailable(`the connection to the node at ${this.address} failed: ${(cause as Error).message}`, "UNREACHABLE", { cause });
    } finally {
      clearTimeout(timer);
    }
  }

  async *read<T>(source: AsyncIterable<T>): AsyncGenerator<T> {
    const items = source[Symbol.asyncIterator]();
    for (let item; !(item = await this.wait(items.next())).done;) yield item.value;
  }
}
