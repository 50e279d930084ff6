// Conversions between JavaScript values and the byte formats of the ABI.
import { type Bytes, host } from "./host";
import { fromLatin1, toLatin1 } from "./latin1";

export const encode = (text: string): Bytes => host.transcode(text.toWellFormed());

/** In bytes as Latin-1: a valid sequence, which it captures, or else the longest start of one, or any other byte above ASCII. */
const SEQUENCE =
  /([\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf])|\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]?|[\x80-\xff]/g;

/** Returns undefined for invalid UTF-8. The engine alone would accept encoded surrogates. */
export function decodeStrictly(bytes: Uint8Array): string | undefined {
  const text = host.transcode(bytes);
  const hasReplacement = host.contains(text, "\ufffd");
  if (!hasReplacement && text.length === bytes.length) return text;
  if (!text.isWellFormed()) return undefined;
  const again = host.transcode(text);
  return again.length === bytes.length && (!hasReplacement || again.toBase64() === bytes.toBase64()) ? text : undefined;
}

/** Invalid UTF-8 becomes U+FFFD, as often as the Encoding standard says. */
export function decode(bytes: Uint8Array): string {
  return decodeStrictly(bytes) ?? host.transcode(fromLatin1(toLatin1(bytes).replace(SEQUENCE, (_, valid) => valid ?? "\xef\xbf\xbd")));
}

/** Returns the bytes of a buffer or view without copying them, and undefined for any other value. */
export function viewOf(value: unknown): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value;
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return value instanceof ArrayBuffer ? new Uint8Array(value) : undefined;
}

/** JSON.stringify, except that it rejects what has no JSON form, and a forgotten await. */
export function toJson(value: unknown): string {
  if (value instanceof Promise) throw new TypeError("a promise cannot be converted to JSON: await it first");
  const json = JSON.stringify(value);
  if (json === undefined) throw new TypeError(`a value of type ${typeof value} cannot be converted to JSON`);
  return json;
}

export const NULL_LENGTH = -1;
export const BYTES_MARKER = -2;

/** Reads a property list or a value list item by item, because a view of every cell of a query would take more memory than its rows. */
export class ListReader {
  private readonly view: DataView;
  private at = 0;

  constructor(private readonly list: Bytes) {
    this.view = new DataView(list.buffer, list.byteOffset, list.length);
  }

  get done(): boolean {
    return this.at >= this.list.length;
  }

  /** Only a value list has nulls. */
  next(): Bytes | null {
    const length = this.view.getInt32(this.at, true);
    const start = this.at + 4;
    this.at = length === NULL_LENGTH ? start : start + length;
    return length === NULL_LENGTH ? null : this.list.subarray(start, this.at);
  }

  text(): string {
    return decode(this.next() as Bytes);
  }
}

export function unpackPairs(list: Bytes): [name: string, value: Bytes][] {
  const pairs: [string, Bytes][] = [];
  for (const items = new ListReader(list); !items.done; ) pairs.push([items.text(), items.next() as Bytes]);
  return pairs;
}
