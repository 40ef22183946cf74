// Conversions between bytes and text.
import { Invalid } from "./errors.js";

/** A value or a message. A string is sent as UTF-8. */
export type Data = string | Uint8Array | ArrayBuffer;
/** A `Uint8Array` whose buffer is not shared, as `Blob` and `Response` require. This form also compiles before TypeScript 5.7. */
export type Bytes = ReturnType<Uint8Array["slice"]>;

const decoder = new TextDecoder("utf-8", { ignoreBOM: true }), encoder = new TextEncoder();

/** Decodes UTF-8. The result for a missing value is undefined. */
export function text(bytes: Uint8Array): string;
export function text(bytes: Uint8Array | undefined): string | undefined;
export function text(bytes: Uint8Array | undefined): string | undefined {
  return bytes && decoder.decode(bytes);
}

export function toBytes(data: string): Bytes;
export function toBytes(data: Data): Uint8Array;
export function toBytes(data: Data): Uint8Array {
  if (typeof data === "string") return encoder.encode(data);
  if (data instanceof Uint8Array) return data;
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (data instanceof ArrayBuffer) return new Uint8Array(data);
  throw new Invalid(`invalid value: expected a string or bytes, got a value of type ${typeof data}`, "INVALID");
}

export function fromBase64(encoded: string): Bytes {
  // Node.js has this method, but browsers have had it only since 2025.
  const native = (Uint8Array as { fromBase64?(encoded: string): Bytes }).fromBase64?.(encoded);
  if (native) return native;
  const chars = atob(encoded), bytes = new Uint8Array(chars.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = chars.charCodeAt(i);
  return bytes;
}

/** Decodes valid digits without branches, which is faster for random bytes than Uint8Array.fromHex. */
export function fromHex(encoded: string): Bytes {
  const bytes = new Uint8Array(encoded.length / 2), valueOf = (code: number) => (code & 15) + 9 * (code >> 6);
  for (let i = 0; i < bytes.length; i++) bytes[i] = valueOf(encoded.charCodeAt(2 * i)) << 4 | valueOf(encoded.charCodeAt(2 * i + 1));
  return bytes;
}

export function concat(chunks: Uint8Array[]): Bytes {
  const bytes = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.length;
  }
  return bytes;
}

export async function readAll(body: AsyncIterable<Uint8Array>): Promise<Bytes> {
  const chunks = [];
  for await (const chunk of body) chunks.push(chunk);
  return concat(chunks);
}
