// Calls the operations of the OpenAPI document over a transport.
import { type Bytes, readAll, readLines, text, toBytes } from "./bytes.js";
import { fromProblem, Invalid, Unavailable } from "./errors.js";
import { type Operations, routes, type Schemas } from "./schema.js";
import { Exchange, type HttpRequest, type HttpResponse, type Transport } from "./transport.js";

export type OperationId = keyof Operations;
export type RequestOf<Id extends OperationId> = Operations[Id]["request"];
export type ResponseOf<Id extends OperationId> = Operations[Id]["response"];

/** An event of a watch or a subscription. */
export type FeedEvent =
  | { type: "kv.changed"; data: Schemas["KvChanged"]["data"] }
  | { type: "kv.caught_up"; data: { cursor: number } }
  | { type: "message"; data: Schemas["Message"] }
  | { type: "dropped"; data: { events: number } }
  | { type: "heartbeat"; data: { cursor?: number } }
  | { type: "neighbours"; data: unknown };

type Fields = Record<string, string | number | undefined>;

interface AnyRequest {
  path?: Fields;
  query?: Fields;
  header?: Fields;
  body?: object;
}

/** Further requests wait in the client, so that a large Promise.all does not exhaust the node's connections. */
const REQUESTS_MAX = 32;

const present = (fields: Fields = {}) =>
  Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)] as const]));

function encode(id: OperationId, { path = {}, query, header, body }: AnyRequest): HttpRequest {
  if (!Object.hasOwn(routes, id)) throw new Invalid(`unknown operation '${id}': expected an operationId of /openapi.json`, "INVALID");
  const [method, pattern] = routes[id];
  const resource = pattern.replace(/\{(\w+)\}/g, (_, name: string) => {
    const segment = encodeURIComponent(path[name] ?? "");
    if (!segment) throw new Invalid(`the ${name} must not be empty`, "INVALID");
    return segment;
  });
  const search = present(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&");
  const request: HttpRequest = { method, target: search ? `${resource}?${search}` : resource, headers: Object.fromEntries(present(header)) };
  if (body) {
    const isRaw = body instanceof Uint8Array || body instanceof Blob;
    request.headers["Content-Type"] = isRaw ? "application/octet-stream" : "application/json";
    request.body = isRaw ? body : toBytes(JSON.stringify(body));
  }
  return request;
}

/** Parses the objects of a streamed response. An error in the stream is thrown, and so is the end of the stream. */
async function* parseObjects<T>(lines: AsyncIterable<string>): AsyncGenerator<T> {
  for await (const line of lines) {
    const object = JSON.parse(line);
    if (object.error || object.type === "error") throw fromProblem(object.error ?? object.data);
    if (object.type === "refused") throw fromProblem({ code: object.data.error, detail: object.data.detail });
    yield object;
  }
  throw new Unavailable("the node has ended the stream", "CLOSED");
}

export class Api {
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(private readonly transport: Transport, private readonly timeout = 60) {}

  /** False for the node's socket, which shares the node's clock, and closes with the process. */
  get isRemote(): boolean {
    return /^https?:/.test(this.transport.address);
  }

  newExchange(timeout: number): Exchange {
    return new Exchange(this.transport.address, timeout);
  }

  async #send(exchange: Exchange, request: HttpRequest): Promise<HttpResponse> {
    const response = await exchange.wait(this.transport.send(request, exchange.signal));
    const body = exchange.read(response.body);
    if (response.status < 300) return { ...response, body };
    const problem = text(await readAll(body));
    throw fromProblem(response.header("content-type") === "application/problem+json" ? JSON.parse(problem) : { status: response.status });
  }

  /** Returns the headers and the bytes of a successful response. */
  async read<Id extends OperationId>(id: Id, request: RequestOf<Id>, timeout = this.timeout): Promise<HttpResponse<Bytes>> {
    const encoded = encode(id, request);
    if (this.#running++ >= REQUESTS_MAX) await new Promise<void>((resume) => this.#waiting.push(resume));
    try {
      const exchange = this.newExchange(timeout + Number((request as AnyRequest).query?.timeout ?? 0));
      const response = await this.#send(exchange, encoded);
      return { ...response, body: await readAll(response.body) };
    } finally {
      this.#running--;
      this.#waiting.shift()?.();
    }
  }

  /** Returns the decoded body of a successful response. */
  async call<Id extends OperationId>(id: Id, request: RequestOf<Id>, timeout?: number): Promise<ResponseOf<Id>> {
    const { header, body } = await this.read(id, request, timeout);
    const type = header("content-type");
    if (type === "application/json") return JSON.parse(text(body));
    return type && (type.startsWith("text/") ? text(body) : body);
  }

  /** Returns the objects of a response that is streamed as JSON lines. The caller must close `exchange`. */
  async lines<Id extends OperationId, T = Operations[Id]["line"]>(exchange: Exchange, id: Id, request: RequestOf<Id>): Promise<AsyncGenerator<T>> {
    const encoded = encode(id, request);
    encoded.headers.Accept = "application/x-ndjson";
    return parseObjects(readLines((await this.#send(exchange, encoded)).body));
  }

  /** Returns the events of a watch or a subscription. The caller must close `exchange`. */
  async events<Id extends OperationId>(exchange: Exchange, id: Id, request: RequestOf<Id>): Promise<AsyncIterable<FeedEvent>> {
    const opening = this.transport.openWebSocket?.(encode(id, request).target, exchange.signal);
    const messages = opening && await exchange.wait(opening);
    // A browser hides the reason for a failed handshake, but the plain request reports that reason.
    return messages ? parseObjects(exchange.read(messages)) : this.lines<Id, FeedEvent>(exchange, id, request);
  }
}
