// The async iterator of watches and subscriptions, which reconnects by itself.
import type { Api, FeedEvent } from "./api.js";
import { type GhostnetError, isTransient } from "./errors.js";
import type { Exchange } from "./transport.js";

export const HEARTBEAT_SECONDS = 5;
const SILENCE_SECONDS = 20;
const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 2000;

export interface StreamOptions {
  /** Called when the stream loses its connection to the node, with the cause, and when the stream has reconnected. */
  onConnection?: (connected: boolean, cause?: GhostnetError) => void;
}

/** The part of a stream that differs between watches and subscriptions. */
export interface Source<T> {
  connect(exchange: Exchange, isReconnect: boolean): Promise<AsyncIterable<FeedEvent>>;
  /** Returns the item for an event, or undefined to skip the event. */
  convert(event: FeedEvent): Promise<T | undefined> | T | undefined;
}

function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    signal.addEventListener("abort", () => {
      clearTimeout(timer);
      resolve();
    });
  });
}

/**
 * The changes of a watch or the messages of a subscription. Leaving a `for await` loop closes the stream.
 *
 * The stream reconnects while it is being read. It throws only errors that waiting cannot cure, such as Denied and Stale.
 */
export class Stream<T> implements AsyncIterableIterator<T> {
  #closed = false;
  readonly #items: AsyncGenerator<T, undefined>;

  private constructor(private readonly api: Api, private readonly source: Source<T>, private exchange: Exchange,
    events: AsyncIterable<FeedEvent>, options: StreamOptions) {
    this.#items = this.#run(events, options);
  }

  /** The first connection is not retried, so that a wrong address or token is reported. */
  static async open<T>(api: Api, source: Source<T>, options: StreamOptions): Promise<Stream<T>> {
    const exchange = api.newExchange(SILENCE_SECONDS);
    return new Stream(api, source, exchange, await source.connect(exchange, false), options);
  }

  /** Returns the events of a new connection, or undefined if the stream has been closed. */
  async #reconnect(): Promise<AsyncIterable<FeedEvent> | undefined> {
    for (let pause = RETRY_MIN_MS; !this.#closed; pause = Math.min(2 * pause, RETRY_MAX_MS)) {
      this.exchange.close();
      this.exchange = this.api.newExchange(SILENCE_SECONDS);
      await sleep(pause * (1 + Math.random()) / 2, this.exchange.signal);
      try {
        if (!this.#closed) return await this.source.connect(this.exchange, true);
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
    }
    return undefined;
  }

  async *#run(events: AsyncIterable<FeedEvent> | undefined, { onConnection }: StreamOptions): AsyncGenerator<T, undefined> {
    try {
      while (events) {
        try {
          for await (const event of events) {
            const item = await this.source.convert(event);
            if (this.#closed) return;
            if (item) yield item;
          }
        } catch (error) {
          if (this.#closed) return;
          if (!isTransient(error)) throw error;
          onConnection?.(false, error);
        }
        events = await this.#reconnect();
        if (events) onConnection?.(true);
      }
    } finally {
      this.close();
    }
  }

  /** Ends the stream. A loop that is waiting for the next item ends normally. */
  close(): void {
    this.#closed = true;
    this.exchange.close();
  }

  next(): Promise<IteratorResult<T, undefined>> {
    return this.#items.next();
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.close();
    return this.#items.return(undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
