import { hmac } from "@noble/hashes/hmac.js";
import { md5, sha1 } from "@noble/hashes/legacy.js";
import { sha224, sha256, sha384, sha512 } from "@noble/hashes/sha2.js";
import { unsupported } from "../../runtime/unsupported";
import { bytesOf, toBuffer } from "./bytes";

const HASHES = new Map<string, Parameters<typeof hmac>[0]>(Object.entries({ md5, sha1, sha224, sha256, sha384, sha512 }));
const RANDOM_CHUNK = 65536;

function hashOf(name: string, options: object | undefined) {
  const hash = HASHES.get(name.toLowerCase().replace("sha-", "sha"));
  if (!hash) throw unsupported(`The hash ${name}`, `use one of ${[...HASHES.keys()].join(", ")}`);
  for (const option in options) throw unsupported(`The option ${option} of a hash`, "remove it, and pass a key as a Buffer");
  return hash;
}

interface State {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
  clone(): State;
}

class Hash {
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
  }

  update(data: unknown, encoding?: string) {
    this.#state.update(bytesOf(data, encoding));
    return this;
  }

  digest(encoding?: string) {
    const digest = toBuffer(this.#state.digest());
    return encoding && encoding !== "buffer" ? digest.toString(encoding) : digest;
  }

  copy() {
    return new Hash(this.#state.clone());
  }
}

export const createHash = (name: string, options?: object) => new Hash(hashOf(name, options).create());

export const createHmac = (name: string, key: unknown, options?: object) => new Hash(hmac.create(hashOf(name, options), bytesOf(key)));

export function randomBytes(size: number, callback?: (error: null, bytes: Uint8Array) => void) {
  if (typeof size !== "number") throw new TypeError("the size must be a number");
  const bytes = toBuffer(new Uint8Array(size));
  for (let at = 0; at < bytes.length; at += RANDOM_CHUNK) crypto.getRandomValues(bytes.subarray(at, at + RANDOM_CHUNK));
  return callback ? queueMicrotask(() => callback(null, bytes)) : bytes;
}

export function timingSafeEqual(first: unknown, second: unknown): boolean {
  if (typeof first === "string" || typeof second === "string") throw new TypeError("timingSafeEqual compares Buffers or typed arrays");
  const [a, b] = [bytesOf(first), bytesOf(second)];
  if (a.length !== b.length) throw new RangeError("timingSafeEqual needs two values of the same length");
  return a.reduce((difference, byte, i) => difference | (byte ^ b[i]), 0) === 0;
}

export const webcrypto = crypto;
export const { getRandomValues, randomUUID, subtle } = crypto;

export default { createHash, createHmac, getRandomValues, randomBytes, randomUUID, subtle, timingSafeEqual, webcrypto };
