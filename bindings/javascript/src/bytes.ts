// Conversions between bytes and text.
import { Invalid } from "./errors.js";

/** A value or a message. A string is sent as UTF-8. */
export type Data = string | Uint8Array | ArrayBuffer;
/** A `Uint8Array` whose buffer is not shared, as `Blob` and `Response` require. This form also compiles before TypeScript 5.7. */
export type Bytes = ReturnType<Uint8Array["slice"]>;

/** Decodes UTF-8. The result for a missing value is undefined. */
export function text(bytes: Uint8Array): string;
export function text(bytes: Uint8Array | undefined): string | undefined;
export function text(bytes: Uint8Array | undefined): string | undefined {
  return bytes && new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
}

export function toBytes(data: string): Bytes;
export function toBytes(data: Data): Uint8Array;
export function toBytes(data: Data): Uint8Array {
  if (typeof data === "string") return new TextEncoder().encode(data);
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (data instanceof ArrayBuffer) return new Uint8Array(data);
  throw new Invalid(`invalid value: expected a string or bytes, got a value of type ${typeof data}`, "INVALID");
}

export const toBase64 = (bytes: Uint8Array): string => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
export const fromBase64 = (encoded: string): Bytes => Uint8Array.from(atob(encoded), (char) => char.charCodeAt(0));
export const fromHex = (encoded: string): Bytes => Uint8Array.from(encoded.match(/../g) ?? [], (pair) => parseInt(pair, 16));

export async function readAll(body: AsyncIterable<Uint8Array>): Promise<Bytes> {
  const chunks = [];
  for await (const chunk of body) chunks.push(chunk);
  const bytes = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.length;
  }
  return bytes;
}

export async function* readLines(body: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of body) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}
