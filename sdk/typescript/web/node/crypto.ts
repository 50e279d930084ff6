import { concat } from "../../runtime/concat";
import { unsupported } from "../../runtime/unsupported";
import { compute, fillRandomly, isEqual } from "../compute";
import { withAbsent } from "./absent";
import { bytesOf, encoded, toBuffer, withCallback } from "./bytes";
import { constants, createPrivateKey, createPublicKey, createSecretKey, KeyObject, secretOf, signData, verifyData } from "./keys";

export { constants, createPrivateKey, createPublicKey, createSecretKey, KeyObject };

const HASHES = ["md5", "sha1", "sha224", "sha256", "sha384", "sha512"];

/** Returns the host's name of a hash. */
function hashOf(name: string, options?: object): string {
  const known = name.toLowerCase().replace(/^rsa-/, "").replace("sha-", "sha");
  if (!HASHES.includes(known)) throw unsupported(`The hash ${name}`, `use one of ${HASHES.join(", ")}`);
  for (const option in options) throw unsupported(`The option ${option} of a hash`, "remove it, and pass a key as a Buffer");
  return known.toUpperCase().replace("SHA", "SHA-");
}

/** The host keeps no state between calls, so the input is collected until the result is needed. */
class Collector {
  #chunks: Uint8Array[] | undefined = [];

  protected get chunks() {
    if (!this.#chunks) throw new Error("the result has already been computed");
    return this.#chunks;
  }

  update(data: unknown, encoding?: string) {
    const bytes = bytesOf(data, encoding);
    this.chunks.push(typeof data === "string" ? bytes : bytes.slice());
    return this;
  }

  protected finish(): Uint8Array {
    const { chunks } = this;
    this.#chunks = undefined;
    return chunks.length === 1 ? chunks[0] : concat(chunks);
  }
}

class Hash extends Collector {
  readonly #params: { hash: string; key?: Uint8Array };

  constructor(params: { hash: string; key?: Uint8Array }) {
    super();
    this.#params = params;
  }

  digest(encoding?: string) {
    return encoded(compute(this.#params.key ? "hmac" : "digest", this.#params, this.finish()), encoding);
  }

  copy() {
    return new Hash(this.#params).update(concat(this.chunks));
  }
}

class Signature extends Collector {
  constructor(private readonly hash: string) {
    super();
  }

  sign(key: unknown, encoding?: string) {
    return encoded(signData(this.hash, this.finish(), key), encoding);
  }

  verify(key: unknown, signature: unknown, encoding?: string) {
    return verifyData(this.hash, this.finish(), key, bytesOf(signature, encoding));
  }
}

export const createHash = (name: string, options?: object) => new Hash({ hash: hashOf(name, options) });
export const createHmac = (name: string, key: unknown, options?: object) => new Hash({ hash: hashOf(name, options), key: new Uint8Array(secretOf(key)) });
export const hash = (name: string, data: unknown, encoding = "hex") => createHash(name).update(data).digest(encoding);
export const getHashes = () => [...HASHES];

export const createSign = (name: string, options?: object) => new Signature(hashOf(name, options));
export const createVerify = createSign;

const signSync = (name: string | null, data: unknown, key: unknown) => toBuffer(signData(name ? hashOf(name) : undefined, bytesOf(data), key));
const verifySync = (name: string | null, data: unknown, key: unknown, signature: unknown) => verifyData(name ? hashOf(name) : undefined, bytesOf(data), key, bytesOf(signature));

const withOptionalCallback =
  <Args extends unknown[]>(work: (...args: Args) => unknown) =>
  (...args: Args) =>
    typeof args.at(-1) === "function" ? withCallback(work)(...args) : work(...args);

export const sign = withOptionalCallback(signSync);
export const verify = withOptionalCallback(verifySync);

const outOfRange = (text: string) => new RangeError(text);

export const pbkdf2Sync = (password: unknown, salt: unknown, iterations: number, length: number, name: string) =>
  toBuffer(compute("pbkdf2", { hash: hashOf(name), salt: bytesOf(salt), iterations, length }, bytesOf(password), outOfRange));
export const hkdfSync = (name: string, key: unknown, salt: unknown, info: unknown, length: number) =>
  compute("hkdf", { hash: hashOf(name), salt: bytesOf(salt), info: bytesOf(info), length }, secretOf(key), outOfRange).buffer;
export const pbkdf2 = withCallback(pbkdf2Sync);
export const hkdf = withCallback(hkdfSync);

export const randomBytes = withOptionalCallback((size: number) => {
  if (typeof size !== "number") throw new TypeError("the size must be a number");
  const bytes = new Uint8Array(size);
  fillRandomly(bytes);
  return toBuffer(bytes);
});

export function randomFillSync(target: ArrayBufferView | ArrayBuffer, offset = 0, size?: number) {
  const bytes = bytesOf(target);
  const unit = (target as Uint8Array).BYTES_PER_ELEMENT ?? 1;
  const [start, end] = [unit * offset, size === undefined ? bytes.length : unit * (offset + size)];
  if (!(start >= 0 && start <= end && end <= bytes.length)) throw new RangeError("the offset and size must be within the buffer");
  fillRandomly(bytes.subarray(start, end));
  return target;
}

const RANDOM_INT_RANGE = 2 ** 48;

export const randomInt = withOptionalCallback((first: number, second?: number) => {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  if (!Number.isSafeInteger(min) || !Number.isSafeInteger(max)) throw new TypeError("the bounds of randomInt must be safe integers");
  const range = max - min;
  if (range <= 0 || range >= RANDOM_INT_RANGE) throw new RangeError("max must be above min, by less than 2 ** 48");
  for (;;) {
    const drawn = crypto.getRandomValues(new Uint8Array(6)).reduce((sum, byte) => 256 * sum + byte, 0);
    if (drawn < RANDOM_INT_RANGE - (RANDOM_INT_RANGE % range)) return min + (drawn % range); // the rest would favour low numbers
  }
});

export function timingSafeEqual(first: unknown, second: unknown): boolean {
  if (typeof first === "string" || typeof second === "string") throw new TypeError("timingSafeEqual compares Buffers or typed arrays");
  const [a, b] = [bytesOf(first), bytesOf(second)];
  if (a.length !== b.length) throw new RangeError("timingSafeEqual needs two values of the same length");
  return isEqual(a, b);
}

export const webcrypto = crypto;
export const { getRandomValues, randomUUID, subtle } = crypto;

export default withAbsent("crypto", {
  ...{ createHash, createHmac, getHashes, hash, hkdf, hkdfSync, pbkdf2, pbkdf2Sync, timingSafeEqual },
  ...{ constants, createPrivateKey, createPublicKey, createSecretKey, createSign, createVerify, KeyObject, sign, verify },
  ...{ getRandomValues, randomBytes, randomFillSync, randomInt, randomUUID, subtle, webcrypto },
}, "crypto.subtle");
