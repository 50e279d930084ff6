// The options and encodings that the calls share.
import { bridge } from "../bridge";
import { abortError, invalidType, invalidValue } from "./errors";

export type Options<More = object> = string | null | undefined | (Common & More);

interface Common {
  encoding?: string | null;
  flag?: string | number;
  signal?: AbortSignal;
}

/** Loaded on first use, and without defining the global. */
const bufferClass = () => bridge.helper("buffer").Buffer;

const isUtf8 = (encoding: unknown) => encoding === "utf8" || encoding === "utf-8";

export function optionsOf<More>(given: Options<More>): Common & Partial<More> {
  const options = (typeof given === "string" ? { encoding: given } : (given ?? {})) as Common & Partial<More>;
  const { encoding, signal } = options;
  const isKnown = !encoding || encoding === "buffer" || isUtf8(encoding) || bufferClass().isEncoding(encoding);
  if (!isKnown) throw invalidValue(`there is no encoding "${encoding}"`);
  if (signal?.aborted) throw abortError(signal);
  return options;
}

export const toBuffer = (bytes: Uint8Array) => bufferClass().from(bytes.buffer, bytes.byteOffset, bytes.length);

export function decoded(bytes: Uint8Array, encoding: Common["encoding"]): string | Uint8Array {
  if (isUtf8(encoding)) return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  return encoding && encoding !== "buffer" ? toBuffer(bytes).toString(encoding) : toBuffer(bytes);
}

export const nameIn = (encoding: Common["encoding"], name: string) => (encoding ? decoded(bytesOf(name), encoding) : name);

export function bytesOf(data: unknown, encoding?: Common["encoding"]): Uint8Array {
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (typeof data !== "string") throw invalidType(`the data must be a string, Buffer, typed array or DataView, but is of type ${typeof data}`);
  return !encoding || isUtf8(encoding) ? new TextEncoder().encode(data) : bufferClass().from(data, encoding);
}
