// The global Buffer. The package lacks base64url, reads invalid text otherwise than Node, and converts in slow loops, so the engine converts instead.
import { Buffer } from "buffer/index.js";
import { fromLatin1, toLatin1 } from "../runtime/latin1";

export { Buffer };

/** Like Node, it accepts both alphabets, skips other characters and stops at the padding. */
function fromBase64(text: string): Uint8Array {
  const digits = text.split("=", 1)[0].replaceAll("-", "+").replaceAll("_", "/").replace(/[^A-Za-z\d+/]/g, "");
  return fromLatin1(atob(digits.length % 4 === 1 ? digits.slice(0, -1) : digits));
}

const utf8 = { read: (bytes: Uint8Array) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes), parse: (text: string) => new TextEncoder().encode(text) };

function lowBytesOf(text: string): Uint8Array {
  try {
    return fromLatin1(text);
  } catch {
    return new Uint8Array(text.length).map((_, i) => text.charCodeAt(i)); // it has a character above U+00FF
  }
}

const latin1 = { read: toLatin1, parse: lowBytesOf };

const CODECS = new Map<string, { read(bytes: Uint8Array): string; parse?(text: string): Uint8Array }>([
  ["utf8", utf8],
  ["utf-8", utf8],
  ["base64", { read: (bytes) => bytes.toBase64(), parse: fromBase64 }],
  ["base64url", { read: (bytes) => bytes.toBase64({ alphabet: "base64url", omitPadding: true }), parse: fromBase64 }],
  ["hex", { read: (bytes) => bytes.toHex(), parse: (text) => Uint8Array.fromHex(/^(?:[\da-f]{2})*/i.exec(text)?.[0] ?? "") }],
  ["latin1", latin1],
  ["binary", latin1],
]);

const codecOf = (encoding: unknown) => CODECS.get(typeof encoding === "string" && encoding ? encoding.toLowerCase() : "utf8");
const asBase64 = (argument: unknown) => (typeof argument === "string" && argument.toLowerCase() === "base64url" ? "base64" : argument);

const { from, isEncoding, byteLength } = Buffer;
const { toString: toText, write } = Buffer.prototype;

Buffer.from = (value: unknown, encoding: unknown, length: unknown) => {
  const bytes = typeof value === "string" && codecOf(encoding)?.parse?.(value);
  return bytes ? Object.setPrototypeOf(bytes, Buffer.prototype) : from(value, encoding, length);
};
Buffer.isEncoding = (encoding: unknown) => isEncoding(asBase64(encoding));
Buffer.byteLength = (value: unknown, encoding: unknown) => (typeof value === "string" && codecOf(encoding) === utf8 ? utf8.parse(value).length : byteLength(value, asBase64(encoding)));

Buffer.prototype.toString = function (this: Uint8Array, encoding: unknown, start = 0, end = this.length) {
  return codecOf(encoding)?.read(this.subarray(Math.max(start, 0), Math.max(end, 0))) ?? toText.call(this, encoding, start, end);
};
Buffer.prototype.toLocaleString = Buffer.prototype.toString;
Buffer.prototype.write = function (text: string, ...rest: unknown[]) {
  return write.call(this, text, ...rest.map(asBase64));
};
