// Generates cases for cryptography and compression. Node makes the keys, signatures and compressed data, which a failing case shows in full.
import { constants, generateKeyPairSync, sign } from "node:crypto";
import { deflateRawSync, deflateSync, gzipSync } from "node:zlib";
import { below, oneOf, quote, several, times } from "./random.js";

const bytes = (length) => Buffer.from(times(length, () => below(256)));
const literal = (buffer) => `hex("${buffer.toString("hex")}")`;
const data = (most = 200) => literal(bytes(below(most)));
const hash = () => oneOf("SHA-1", "SHA-256", "SHA-384", "SHA-512");
const importing = (format, key, algorithm, usages, extractable = true) => `await crypto.subtle.importKey("${format}", ${key}, ${quote(algorithm)}, ${extractable}, ${quote(usages)})`;

const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
const SIGNERS = [
  { name: "RSASSA-PKCS1-v1_5", pair: rsa, isDeterministic: true },
  { name: "RSA-PSS", pair: rsa, padding: constants.RSA_PKCS1_PSS_PADDING },
  { name: "Ed25519", pair: generateKeyPairSync("ed25519"), isDeterministic: true },
  ...["P-256", "P-384", "P-521"].map((namedCurve) => ({ name: "ECDSA", namedCurve, pair: generateKeyPairSync("ec", { namedCurve }) })),
];

const exported = (key, format) => (format === "jwk" ? quote(key.export({ format })) : literal(key.export({ format: "der", type: format })));

function signature({ name, namedCurve, pair, padding, isDeterministic }) {
  const algorithm = { name, namedCurve, hash: hash(), saltLength: 1 + below(40) };
  const message = bytes(below(100));
  const nodes = sign(name === "Ed25519" ? null : algorithm.hash, message, { key: pair.privateKey, padding, saltLength: algorithm.saltLength, dsaEncoding: "ieee-p1363" });
  const [secret, open] = [oneOf("pkcs8", "jwk"), oneOf("spki", "jwk")];
  return `{ const a = ${quote(algorithm)}, m = ${literal(message)}, s = crypto.subtle,
    key = ${importing(secret, exported(pair.privateKey, secret), algorithm, ["sign"])}, open = ${importing(open, exported(pair.publicKey, open), algorithm, ["verify"])}, own = await s.sign(a, key, m);
    return [sorted(key.algorithm), key.type, sorted(await s.exportKey("jwk", key)), await s.exportKey("pkcs8", key), await s.exportKey("spki", open), await s.exportKey("raw", open).catch((e) => e),
      ${isDeterministic ? "own" : "own.byteLength"}, await s.verify(a, open, own, m), await s.verify(a, open, ${literal(nodes)}, m), await s.verify(a, open, own, utf8("other")), await s.verify(a, open, ${data()}, m)] }`;
}

function nodeSignature({ name, pair, padding, isDeterministic }) {
  const [digest, options] = [name === "Ed25519" ? null : oneOf("sha256", "sha512"), padding ? { padding, saltLength: -1 } : { dsaEncoding: oneOf("der", "der", "ieee-p1363") }];
  const pem = pair.privateKey.export({ format: "pem", type: oneOf("pkcs8", { rsa: "pkcs1", ec: "sec1" }[pair.privateKey.asymmetricKeyType] ?? "pkcs8") });
  return `{ const c = nodeCrypto, key = c.createPrivateKey(${quote(pem)}), open = c.createPublicKey(key), o = ${quote(options)}, own = c.sign(${quote(digest)}, utf8("a"), { ...o, key });
    return [key.asymmetricKeyType, key.asymmetricKeyDetails, open.export({ type: "spki", format: "pem" }), sorted(key.export({ format: "jwk" })), ${isDeterministic ? "own" : 0},
      [own, ${literal(sign(digest, Buffer.from("a"), { ...options, key: pair.privateKey }))}].flatMap((s) => ["a", "b"].map((m) => c.verify(${quote(digest)}, utf8(m), { ...o, key: open }, s)))] }`;
}

function encryption() {
  const name = oneOf("AES-GCM", "AES-CBC");
  const params = name === "AES-CBC" ? `iv: ${literal(bytes(16))}` : oneOf(`iv: ${literal(bytes(12 + below(20)))}`, `iv: ${literal(bytes(12))}, tagLength: ${96 + 8 * below(5)}, additionalData: ${data(30)}`);
  return `{ const a = { name: "${name}", ${params} }, s = crypto.subtle, key = ${importing("raw", literal(bytes(oneOf(16, 24, 32))), name, ["encrypt", "decrypt"])}, sealed = await s.encrypt(a, key, ${data(70)});
    return [sealed, sorted(await s.exportKey("jwk", key)), await s.decrypt(a, key, sealed), await s.decrypt(a, key, ${literal(bytes(oneOf(0, 5, 16, 32)))}).catch((e) => e)] }`;
}

function derivation() {
  const name = oneOf("HKDF", "PBKDF2");
  const algorithm = `{ name: "${name}", hash: "${hash()}", salt: ${data(40)}, info: ${data(40)}, iterations: ${1 + below(300)} }`;
  return `crypto.subtle.deriveBits(${algorithm}, ${importing("raw", literal(bytes(1 + below(150))), name, ["deriveBits"], false)}, ${8 * (1 + below(100))})`;
}

function decompression() {
  const [format, compress, method] = oneOf(["gzip", gzipSync, "gunzipSync"], ["deflate", deflateSync, "inflateSync"], ["deflate-raw", deflateRawSync, "inflateRawSync"]);
  const plain = several(40, () => oneOf("abc", "é", "0000000", String(below(1000)))).join("");
  const packed = compress(plain, { level: below(10) });
  const damaged = oneOf(packed.subarray(0, below(packed.length)), Buffer.concat([packed, packed]), Buffer.concat([packed, bytes(2 + below(20))]), Buffer.concat([packed, Buffer.alloc(3)]));
  const through = (type, chunks) => `new Response(streamOf(${chunks}).pipeThrough(new ${type}("${format}"))).arrayBuffer()`;
  return [
    through("DecompressionStream", [packed.subarray(0, 3), packed.subarray(3)].map(literal)),
    `zlib.${method}(await ${through("CompressionStream", `utf8(${quote(plain)}), ${data()}`)})`,
    `zlib.${method}(${literal(damaged)})`,
  ];
}

export const generatedCrypto = {
  "generated hashes": [
    ...times(20, () => `crypto.subtle.digest("${hash()}", ${data(300)})`),
    ...times(20, () => `crypto.subtle.sign("HMAC", ${importing("raw", literal(bytes(1 + below(200))), { name: "HMAC", hash: hash() }, ["sign"])}, ${data()})`),
    ...times(10, () => `zlib.crc32(${data()}, ${below(2 ** 31) * 2})`),
    ...times(30, derivation),
  ],
  "generated signatures": times(3, () => [...SIGNERS.map(signature), ...SIGNERS.map(nodeSignature)]).flat(),
  "generated ciphers": times(60, encryption),
  "generated compression": times(40, decompression).flat(),
};
