// Turns the events of a topic into messages, and reports the gaps between them.
import type { FeedEvent } from "./api.js";
import { fromHex, toBytes } from "./bytes.js";
import type { Schemas } from "./schema.js";
import type { Source } from "./stream.js";
import type { Exchange } from "./transport.js";

export interface Message extends Omit<Schemas["Message"], "text" | "hex"> {
  data: Uint8Array;
  /** True if messages may have been lost before this message. `missed` counts the known losses, but not those of an outage. */
  gap: boolean;
}

export class Subscription implements Source<Message> {
  #dropped = 0;
  #wasInterrupted = false;

  constructor(private readonly open: (exchange: Exchange) => Promise<AsyncIterable<FeedEvent>>) {}

  connect(exchange: Exchange, isReconnect: boolean): Promise<AsyncIterable<FeedEvent>> {
    this.#wasInterrupted = isReconnect;
    return this.open(exchange);
  }

  convert(event: FeedEvent): Message | undefined {
    if (event.type === "dropped") this.#dropped += event.data.events;
    if (event.type !== "message") return undefined;
    const { text = "", hex, ...fields } = event.data;
    const missed = fields.missed + this.#dropped;
    const gap = this.#wasInterrupted || missed > 0;
    this.#dropped = 0;
    this.#wasInterrupted = false;
    return { ...fields, data: hex ? fromHex(hex) : toBytes(text), missed, gap };
  }
}
