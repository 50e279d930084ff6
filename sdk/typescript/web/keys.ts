// The algorithms of Web Crypto, and how their keys are made, imported and exported.
import { fromLatin1, toLatin1 } from "../runtime/latin1";
import { unsupported } from "../runtime/unsupported";
import { bytesOf, compute, fillRandomly } from "./compute";

/** An algorithm as a script passes it, with its name in the standard's case. */
// biome-ignore lint/suspicious/noExplicitAny: each algorithm has other members, which are checked where they are read
export type Given = { name: string } & Record<string, any>;

const SIGNING = ["sign", "verify"];
const ENCRYPTING = ["encrypt", "decrypt", "wrapKey", "unwrapKey"];
const DERIVING = ["deriveKey", "deriveBits"];

/** kty is the type of a JWK, and alg gives its algorithm from the bits of the hash or AES key. */
const ALGORITHMS: Record<string, { usages: string[]; kty?: string; alg?: (bits: string | number) => string }> = {
  HMAC: { usages: SIGNING, kty: "oct", alg: (bits) => `HS${bits}` },
  "RSASSA-PKCS1-v1_5": { usages: SIGNING, kty: "RSA", alg: (bits) => `RS${bits}` },
  "RSA-PSS": { usages: SIGNING, kty: "RSA", alg: (bits) => `PS${bits}` },
  ECDSA: { usages: SIGNING, kty: "EC" },
  Ed25519: { usages: SIGNING, kty: "OKP" },
  "AES-GCM": { usages: ENCRYPTING, kty: "oct", alg: (bits) => `A${bits}GCM` },
  "AES-CBC": { usages: ENCRYPTING, kty: "oct", alg: (bits) => `A${bits}CBC` },
  HKDF: { usages: DERIVING },
  PBKDF2: { usages: DERIVING },
};
const HASHES = ["SHA-1", "SHA-256", "SHA-384", "SHA-512"];
const CURVES = ["P-256", "P-384", "P-521"];

const dataError = (text: string) => new DOMException(text, "DataError");

export function required(algorithm: Given, member: string) {
  if (algorithm[member] === undefined) throw new TypeError(`the algorithm ${algorithm.name} needs the member ${member}`);
  return algorithm[member];
}

export function integer(value: unknown, name: string): number {
  const n = Math.trunc(Number(value));
  if (!(n >= 0 && n < 2 ** 32)) throw new TypeError(`${name} must be an integer from 0 to 4294967295`);
  return n;
}

function normalize(algorithm: unknown, names: string[]): Given {
  const given = typeof algorithm === "object" && algorithm !== null ? (algorithm as Given) : { name: `${algorithm}` };
  if (given.name === undefined) throw new TypeError("an algorithm needs a name");
  const wanted = `${given.name}`.toUpperCase();
  const name = names.find((known) => known.toUpperCase() === wanted);
  if (!name) throw unsupported(`The algorithm ${given.name}`, `use one of ${names.join(", ")}`);
  return Object.create(given, { name: { value: name } });
}

export const hashOf = (algorithm: unknown) => normalize(algorithm, HASHES).name;

/** Accepts the algorithms that have a usage, or without one all. */
export const algorithmOf = (algorithm: unknown, usage?: string) =>
  normalize(algorithm, Object.keys(ALGORITHMS).filter((name) => !usage || ALGORITHMS[name].usages.includes(usage)));

/** A secret key's bytes, a private key in PKCS #8 or a public one in SPKI. */
let materialOf: (key: CryptoKey) => Uint8Array;

const INTERNAL = Symbol();

interface KeyState {
  type: KeyType;
  algorithm: Given;
  extractable: boolean;
  usages: string[];
  material: Uint8Array;
}

export class CryptoKey {
  readonly #state: KeyState;

  static {
    materialOf = (key) => key.#state.material;
  }

  constructor(token: symbol, state: KeyState) {
    if (token !== INTERNAL) throw new TypeError("a CryptoKey comes from crypto.subtle");
    this.#state = state;
  }

  get type() {
    return this.#state.type;
  }

  get algorithm() {
    return this.#state.algorithm;
  }

  get extractable() {
    return this.#state.extractable;
  }

  get usages() {
    return [...this.#state.usages];
  }

  get [Symbol.toStringTag]() {
    return "CryptoKey";
  }
}

function checkKey(key: unknown): asserts key is CryptoKey {
  if (!(key instanceof CryptoKey)) throw new TypeError("the key must be a CryptoKey");
}

/** Returns a key's material if it may be used in that way. */
export function unlock(key: unknown, algorithm: Given, usage: string): Uint8Array {
  checkKey(key);
  if (key.algorithm.name !== algorithm.name) throw new DOMException(`the key is for ${key.algorithm.name}, not ${algorithm.name}`, "InvalidAccessError");
  if (!key.usages.includes(usage)) throw new DOMException(`the key does not have the usage "${usage}"`, "InvalidAccessError");
  return materialOf(key);
}

export function usagesOf(usages: Iterable<unknown>): string[] {
  if (typeof usages !== "object") throw new TypeError("the usages must be an array");
  const all = [...new Set(Array.from(usages, String))];
  for (const usage of all) if (![SIGNING, ENCRYPTING, DERIVING].flat().includes(usage)) throw new TypeError(`"${usage}" is not a usage of a key`);
  return all;
}

function checkUsages(name: string, type: KeyType, usages: string[]): void {
  const allowed = type === "secret" ? ALGORITHMS[name].usages : [type === "private" ? "sign" : "verify"];
  if ((usages.length === 0 && type !== "public") || usages.some((usage) => !allowed.includes(usage))) {
    throw new DOMException(`the usages of a ${type} ${name} key are ${allowed.join(", ")}`, "SyntaxError");
  }
}

const fromBase64Url = (text: string) => fromLatin1(atob(text.replaceAll("-", "+").replaceAll("_", "/")));

const convert = (key: string | Uint8Array, from: string, to: string, curve?: string) => compute("convert_key", { from, to, curve }, key, dataError);

const jwkOf = (material: Uint8Array, type: KeyType): JsonWebKey => JSON.parse(toLatin1(convert(material, type === "private" ? "pkcs8" : "spki", "jwk")));

const jwkAlgorithmOf = ({ name, hash, length }: Given) => ALGORITHMS[name].alg?.(hash ? hash.name.slice("SHA-".length) : length);

function curveOf(given: Given): string {
  if (given.name === "Ed25519") return given.name;
  const curve = `${required(given, "namedCurve")}`;
  if (!CURVES.includes(curve)) throw unsupported(`The curve ${curve}`, `use one of ${CURVES.join(", ")}`);
  return curve;
}

/** Returns the algorithm property of a secret key. */
function describeSecret(given: Given, secret: Uint8Array): Given {
  const { name } = given;
  const length = 8 * secret.length;
  if (name === "HMAC") {
    const hash = { name: hashOf(required(given, "hash")) };
    if (length === 0) throw dataError("the key is empty");
    if (integer(given.length ?? length, "length") !== length) throw dataError("length is not the number of bits in the key");
    return { name, hash, length };
  }
  if (!ALGORITHMS[name].kty) return { name };
  if (![128, 192, 256].includes(length)) throw dataError("an AES key has 128, 192 or 256 bits");
  return { name, length };
}

/** Returns the algorithm property of a public or private key. */
function describeAsymmetric(given: Given, jwk: JsonWebKey): Given {
  const { name } = given;
  if (jwk.kty !== ALGORITHMS[name].kty) throw dataError(`the key is not one for ${name}`);
  if (jwk.n && jwk.e) {
    const modulus = fromBase64Url(jwk.n);
    const modulusLength = 8 * modulus.length - (Math.clz32(modulus[0]) - 24);
    return { name, modulusLength, publicExponent: fromBase64Url(jwk.e), hash: { name: hashOf(required(given, "hash")) } };
  }
  if (jwk.crv !== curveOf(given)) throw dataError(`the key is on the curve ${jwk.crv}, not ${curveOf(given)}`);
  return name === "ECDSA" ? { name, namedCurve: jwk.crv } : { name };
}

function newKey(type: KeyType, given: Given, material: Uint8Array, extractable: boolean, usages: string[]): CryptoKey {
  const algorithm = type === "secret" ? describeSecret(given, material) : describeAsymmetric(given, jwkOf(material, type));
  checkUsages(given.name, type, usages);
  return new CryptoKey(INTERNAL, { type, algorithm, extractable, usages, material });
}

function importJwk(jwk: JsonWebKey, given: Given, extractable: boolean, usages: string[]): CryptoKey {
  if (typeof jwk !== "object" || jwk === null) throw new TypeError("a JWK must be an object");
  const { kty, usages: possible } = ALGORITHMS[given.name];
  if (jwk.kty !== kty) throw dataError(`the kty of a JWK for ${given.name} must be ${kty}`);
  if (usages.length > 0 && jwk.use !== undefined && jwk.use !== (possible === SIGNING ? "sig" : "enc")) throw dataError(`the JWK has the use ${jwk.use}`);
  if (jwk.key_ops && usages.some((usage) => !jwk.key_ops?.includes(usage))) throw dataError("the key_ops of the JWK lack one of the usages");
  if (jwk.ext === false && extractable) throw dataError("the JWK is not extractable");
  let key: CryptoKey;
  if (kty !== "oct") {
    const isPrivate = jwk.d !== undefined;
    key = newKey(isPrivate ? "private" : "public", given, convert(JSON.stringify(jwk), "jwk", isPrivate ? "pkcs8" : "spki"), extractable, usages);
  } else if (typeof jwk.k === "string" && /^[\w+/-]*=*$/.test(jwk.k)) {
    key = newKey("secret", given, fromBase64Url(jwk.k), extractable, usages);
  } else {
    throw dataError("the JWK needs k, in base64url");
  }
  const names = { EC: [`ES${jwk.crv?.slice(2).replace("521", "512")}`], OKP: ["EdDSA", "Ed25519"] }[kty as string] ?? [jwkAlgorithmOf(key.algorithm)];
  if (jwk.alg !== undefined && !names.includes(jwk.alg)) throw dataError(`the JWK is for ${jwk.alg}, not ${names[0]}`);
  return key;
}

function checkFormat(format: string, name: string): void {
  if (!["raw", "jwk", "spki", "pkcs8"].includes(format)) throw new TypeError("the format must be raw, jwk, spki or pkcs8");
  const { kty } = ALGORITHMS[name];
  const exists = format === "raw" ? kty !== "RSA" : kty !== undefined && (format === "jwk" || kty !== "oct");
  if (!exists) throw new DOMException(`a key for ${name} has no format ${format}`, "NotSupportedError");
}

export function importKey(format: string, data: unknown, given: Given, extractable: boolean, usages: string[]): CryptoKey {
  checkFormat(format, given.name);
  if (format === "jwk") return importJwk(data as JsonWebKey, given, extractable, usages);
  const bytes = bytesOf(data);
  const { kty } = ALGORITHMS[given.name];
  if (!kty && extractable) throw new DOMException(`a key for ${given.name} cannot be extractable`, "SyntaxError");
  if (!kty || kty === "oct") return newKey("secret", given, bytes.slice(), extractable, usages);
  if (format === "pkcs8") return newKey("private", given, bytes.slice(), extractable, usages);
  return newKey("public", given, format === "raw" ? convert(bytes, "raw", "spki", curveOf(given)) : bytes.slice(), extractable, usages);
}

export function exportKey(format: string, key: unknown): ArrayBuffer | JsonWebKey {
  checkKey(key);
  if (!key.extractable) throw new DOMException("the key is not extractable", "InvalidAccessError");
  const material = materialOf(key);
  if (format === "jwk") {
    const members = key.type === "secret" ? { kty: "oct", k: material.toBase64({ alphabet: "base64url", omitPadding: true }) } : jwkOf(material, key.type);
    const alg = key.algorithm.name === "Ed25519" ? "Ed25519" : jwkAlgorithmOf(key.algorithm);
    return { key_ops: key.usages, ext: true, ...members, ...(alg && { alg }) };
  }
  if (!["raw", "spki", "pkcs8"].includes(format)) throw new TypeError("the format must be raw, jwk, spki or pkcs8");
  const own = { secret: "raw", private: "pkcs8", public: "spki" }[key.type];
  if (format !== own && !(format === "raw" && key.type === "public" && !key.algorithm.modulusLength)) {
    throw new DOMException(`a ${key.type} ${key.algorithm.name} key has no format ${format}`, format === "raw" && key.algorithm.modulusLength ? "NotSupportedError" : "InvalidAccessError");
  }
  return key.type === "secret" ? material.slice().buffer : convert(material, own, format).buffer;
}

/** Returns the number of bits in a secret key that is generated or derived. */
export function lengthOf(given: Given): number {
  if (ALGORITHMS[given.name].kty !== "oct") throw unsupported(`Making a key for ${given.name} in this way`, "use importKey");
  if (given.name !== "HMAC") {
    const length = integer(required(given, "length"), "length");
    if (![128, 192, 256].includes(length)) throw new DOMException("an AES key has 128, 192 or 256 bits", "OperationError");
    return length;
  }
  const length = integer(given.length ?? (["SHA-1", "SHA-256"].includes(hashOf(required(given, "hash"))) ? 512 : 1024), "length");
  if (length === 0 || length % 8 !== 0) throw new DOMException("the length of an HMAC key must be a positive multiple of 8", "OperationError");
  return length;
}

export function generateKey(given: Given, extractable: boolean, usages: string[]) {
  const { kty } = ALGORITHMS[given.name];
  if (!kty || kty === "oct") {
    const secret = new Uint8Array(lengthOf(given) / 8);
    fillRandomly(secret);
    return newKey("secret", given, secret, extractable, usages);
  }
  const privateUsages = usages.filter((usage) => usage !== "verify");
  checkUsages(given.name, "private", privateUsages);
  if (kty === "RSA" && !/^0*10001$/.test(bytesOf(required(given, "publicExponent")).toHex())) throw unsupported("This publicExponent", "use 65537");
  const material = compute("generate_key", kty === "RSA" ? { bits: integer(required(given, "modulusLength"), "modulusLength") } : { curve: curveOf(given) });
  return {
    publicKey: newKey("public", given, convert(material, "pkcs8", "spki"), true, usages.includes("verify") ? ["verify"] : []),
    privateKey: newKey("private", given, material, extractable, privateUsages),
  };
}
