// The keys and signatures of node:crypto, with which packages sign tokens.
import { unsupported } from "../../runtime/unsupported";
import { compute, type Params } from "../compute";
import { bytesOf, toBuffer } from "./bytes";

export const constants = { RSA_PKCS1_PADDING: 1, RSA_PKCS1_PSS_PADDING: 6, RSA_PSS_SALTLEN_DIGEST: -1 };

const CURVES: Record<string, { namedCurve: string; size: number }> = {
  "P-256": { namedCurve: "prime256v1", size: 32 },
  "P-384": { namedCurve: "secp384r1", size: 48 },
  "P-521": { namedCurve: "secp521r1", size: 66 },
};
const FORMATS = { private: "pkcs8", public: "spki" };

export const plainError = (text: string) => new Error(text);
const convert = (key: string | Uint8Array, from: string, to: string) => compute("convert_key", { from, to }, key, plainError);

const materials = new WeakMap<KeyObject, { bytes: Uint8Array; jwk: JsonWebKey }>();

function stateOf(key: KeyObject) {
  const state = materials.get(key);
  if (!state) throw new TypeError("a KeyObject comes from createSecretKey, createPrivateKey or createPublicKey");
  return state;
}

export class KeyObject {
  constructor(readonly type: KeyType) {}

  get symmetricKeySize() {
    return this.type === "secret" ? stateOf(this).bytes.length : undefined;
  }

  get asymmetricKeyType() {
    return { RSA: "rsa", EC: "ec", OKP: "ed25519" }[stateOf(this).jwk.kty as string];
  }

  get asymmetricKeyDetails() {
    const { n, e, crv = "" } = stateOf(this).jwk;
    const integer = (text: unknown) => BigInt(`0x${bytesOf(text, "base64url").toHex()}`);
    if (n) return { modulusLength: integer(n).toString(2).length, publicExponent: integer(e) };
    return this.type === "secret" ? undefined : crv in CURVES ? { namedCurve: CURVES[crv].namedCurve } : {};
  }

  export({ format = "buffer", type, ...others }: Record<string, unknown> = {}) {
    const { bytes, jwk } = stateOf(this);
    for (const name in others) throw unsupported(`The option ${name} of export`, "export the key unencrypted");
    if (format === "jwk") return { ...jwk };
    if (this.type === "secret" && format === "buffer") return toBuffer(bytes.slice());
    if (this.type === "secret" || type !== FORMATS[this.type] || (format !== "der" && format !== "pem")) throw unsupported("This export", "use jwk, or pkcs8 or spki as pem or der");
    const label = `${this.type.toUpperCase()} KEY-----\n`;
    return format === "der" ? toBuffer(bytes.slice()) : `-----BEGIN ${label}${bytes.toBase64().replace(/.{1,64}/g, "$&\n")}-----END ${label}`;
  }

  get [Symbol.toStringTag]() {
    return "KeyObject";
  }
}

function newKey(type: KeyType, bytes: Uint8Array, jwk: JsonWebKey): KeyObject {
  const key = new KeyObject(type);
  materials.set(key, { bytes, jwk });
  return key;
}

export function createSecretKey(data: unknown, encoding?: string): KeyObject {
  const bytes = new Uint8Array(bytesOf(data, encoding));
  return newKey("secret", bytes, { kty: "oct", k: toBuffer(bytes).toString("base64url") });
}

export function secretOf(key: unknown): Uint8Array {
  if (!(key instanceof KeyObject)) return bytesOf(key);
  if (key.type !== "secret") throw new TypeError(`the key must be secret, not ${key.type}`);
  return stateOf(key).bytes;
}

/** A key may be given by itself, or with options. */
const optionsOf = (given: unknown): Record<string, unknown> => (typeof given === "object" && given !== null && "key" in given ? given : { key: given });

function asymmetricKey(type: "private" | "public", given: unknown): KeyObject {
  const { key, format = "pem", type: structure, encoding, passphrase } = optionsOf(given);
  if (passphrase) throw unsupported("An encrypted key", "decrypt it with openssl pkey, and keep it as a secret");
  if (key instanceof KeyObject && key.type === type) return key;
  let bytes: Uint8Array;
  if (key instanceof KeyObject) {
    if (key.type !== "private") throw new TypeError(`the key must be ${type}, not ${key.type}`);
    bytes = convert(stateOf(key).bytes, "pkcs8", "spki");
  } else {
    bytes = convert(format === "jwk" ? JSON.stringify(key) : bytesOf(key, encoding as string), `${format === "der" ? structure : format}`, FORMATS[type]);
  }
  return newKey(type, bytes, JSON.parse(toBuffer(convert(bytes, FORMATS[type], "jwk")).toString()));
}

export const createPrivateKey = (given: unknown) => asymmetricKey("private", given);
export const createPublicKey = (given: unknown) => asymmetricKey("public", given);

/** Returns the parameters for the host, and the size of r and s if the signature is in DER. */
function schemeOf(type: "private" | "public", hash: string | undefined, given: unknown): { params: Params; derSize?: number } {
  const { bytes: key, jwk } = stateOf(asymmetricKey(type, given));
  const { padding = constants.RSA_PKCS1_PADDING, saltLength, dsaEncoding = "der" } = optionsOf(given);
  if (dsaEncoding !== "der" && dsaEncoding !== "ieee-p1363") throw new TypeError("dsaEncoding must be der or ieee-p1363");
  if (jwk.kty === "OKP") return { params: { key, hash, scheme: "Ed25519" } };
  const common = { key, hash: hash ?? "SHA-256" };
  if (jwk.kty === "EC") return { params: { ...common, scheme: "ECDSA" }, derSize: dsaEncoding === "der" ? CURVES[jwk.crv as string].size : undefined };
  if (padding === constants.RSA_PKCS1_PADDING) return { params: { ...common, scheme: "RSASSA-PKCS1-v1_5" } };
  if (padding !== constants.RSA_PKCS1_PSS_PADDING || typeof saltLength !== "number" || saltLength < constants.RSA_PSS_SALTLEN_DIGEST) {
    throw unsupported("This padding", "use RSA_PKCS1_PADDING, or RSA_PKCS1_PSS_PADDING with a saltLength");
  }
  return { params: { ...common, scheme: "RSA-PSS", salt_length: saltLength < 0 ? undefined : saltLength } };
}

/** Converts r and s side by side to a SEQUENCE of two INTEGERs. */
function toDer(pair: Uint8Array): Uint8Array {
  const content = [pair.subarray(0, pair.length / 2), pair.subarray(pair.length / 2)].flatMap((half) => {
    const digits = [...half.subarray(half.findIndex(Boolean))];
    if (digits[0] > 127) digits.unshift(0);
    return [2, digits.length, ...digits];
  });
  return Uint8Array.of(0x30, ...(content.length > 127 ? [0x81] : []), content.length, ...content);
}

/** Returns no bytes, which verify rejects, unless toDer would give exactly this encoding. */
function fromDer(der: Uint8Array, size: number): Uint8Array {
  const pair = new Uint8Array(2 * size);
  let at = der[1] === 0x81 ? 3 : 2;
  for (const end of [size, 2 * size]) {
    const digits = der.subarray(at + 2, at + 2 + der[at + 1]).subarray(-size);
    pair.set(digits, end - digits.length);
    at += 2 + der[at + 1];
  }
  return toDer(pair).toHex() === der.toHex() ? pair : new Uint8Array();
}

export function signData(hash: string | undefined, data: Uint8Array, key: unknown): Uint8Array {
  const { params, derSize } = schemeOf("private", hash, key);
  const signature = compute("sign", params, data, plainError);
  return derSize ? toDer(signature) : signature;
}

export function verifyData(hash: string | undefined, data: Uint8Array, key: unknown, signature: Uint8Array): boolean {
  const { params, derSize } = schemeOf("public", hash, key);
  return compute("verify", { ...params, signature: derSize ? fromDer(signature, derSize) : signature }, data, plainError)[0] === 1;
}
