// The part of Web Crypto that signs and checks webhooks and tokens: SHA digests and HMAC.
import { hmac } from "@noble/hashes/hmac.js";
import { sha1 } from "@noble/hashes/legacy.js";
import { sha256, sha384, sha512 } from "@noble/hashes/sha2.js";

const HASHES = new Map<string, Parameters<typeof hmac>[0]>([
  ["SHA-1", sha1],
  ["SHA-256", sha256],
  ["SHA-384", sha384],
  ["SHA-512", sha512],
]);

const nameOf = (algorithm: AlgorithmIdentifier) => (typeof algorithm === "string" ? algorithm : algorithm.name).toUpperCase();

function unsupported(what: string): DOMException {
  return new DOMException(`${what} is not supported: crypto.subtle has SHA-1, SHA-256, SHA-384, SHA-512, and HMAC with raw keys`, "NotSupportedError");
}

function hashOf(algorithm: AlgorithmIdentifier) {
  const hash = HASHES.get(nameOf(algorithm));
  if (!hash) throw unsupported(nameOf(algorithm));
  return hash;
}

function bytesOf(data: BufferSource): Uint8Array {
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (data instanceof ArrayBuffer) return new Uint8Array(data);
  throw new TypeError("crypto.subtle needs an ArrayBuffer or a view of one: encode a string with TextEncoder");
}

const secrets = new WeakMap<CryptoKey, Uint8Array>();

export class CryptoKey {
  readonly type = "secret";

  constructor(
    readonly algorithm: { name: "HMAC"; hash: { name: string }; length: number },
    readonly extractable: boolean,
    readonly usages: KeyUsage[],
  ) {}

  get [Symbol.toStringTag]() {
    return "CryptoKey";
  }
}

function authenticate(usage: KeyUsage, algorithm: AlgorithmIdentifier, key: CryptoKey, data: BufferSource): Uint8Array {
  if (nameOf(algorithm) !== "HMAC") throw unsupported(nameOf(algorithm));
  const secret = secrets.get(key);
  if (!secret || !key.usages.includes(usage)) throw new DOMException(`the key was not imported with the usage "${usage}"`, "InvalidAccessError");
  return hmac(hashOf(key.algorithm.hash), secret, bytesOf(data));
}

export class SubtleCrypto {
  async digest(algorithm: AlgorithmIdentifier, data: BufferSource) {
    return hashOf(algorithm)(bytesOf(data)).buffer;
  }

  async importKey(format: KeyFormat, data: BufferSource, algorithm: HmacImportParams, extractable: boolean, usages: KeyUsage[]) {
    if (nameOf(algorithm) !== "HMAC") throw unsupported(nameOf(algorithm));
    if (format !== "raw") throw unsupported(`the key format ${format}`);
    if (algorithm.hash === undefined) throw new TypeError("an HMAC key needs a hash");
    hashOf(algorithm.hash);
    if (usages.length === 0 || usages.some((usage) => usage !== "sign" && usage !== "verify")) throw new DOMException('the usages of an HMAC key are "sign" and "verify"', "SyntaxError");
    const secret = bytesOf(data).slice();
    if (secret.length === 0) throw new DOMException("the key is empty", "DataError");
    if ((algorithm.length ?? 8 * secret.length) !== 8 * secret.length) throw new DOMException("length is not the number of bits in the key", "DataError");
    const key = new CryptoKey({ name: "HMAC", hash: { name: nameOf(algorithm.hash) }, length: 8 * secret.length }, extractable, [...usages]);
    secrets.set(key, secret);
    return key;
  }

  async sign(algorithm: AlgorithmIdentifier, key: CryptoKey, data: BufferSource) {
    return authenticate("sign", algorithm, key, data).buffer;
  }

  async verify(algorithm: AlgorithmIdentifier, key: CryptoKey, signature: BufferSource, data: BufferSource) {
    const expected = authenticate("verify", algorithm, key, data);
    const given = bytesOf(signature);
    // Every byte is compared, so that the time does not reveal the first difference.
    return given.length === expected.length && expected.reduce((difference, byte, i) => difference | (byte ^ given[i]), 0) === 0;
  }
}

for (const name of ["decrypt", "deriveBits", "deriveKey", "encrypt", "exportKey", "generateKey", "unwrapKey", "wrapKey"]) {
  Object.defineProperty(SubtleCrypto.prototype, name, { value: () => Promise.reject(unsupported(name)), writable: true, configurable: true });
}
