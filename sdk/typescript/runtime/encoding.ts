// TextEncoder and TextDecoder, on top of the engine's own UTF-8 conversion.
import { decode, decodeStrictly, encode, viewOf } from "./bytes";
import { concat } from "./concat";

/** In bytes as Latin-1: the valid start of a character, at the end. */
const INCOMPLETE = /(?:[\xc2-\xf4]|\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]?)$/;

/** The length of bytes without an incomplete character at the end. */
const completeLength = (bytes: Uint8Array) => bytes.length - (INCOMPLETE.exec(String.fromCharCode(...bytes.subarray(-3)))?.[0].length ?? 0);

export class TextEncoder {
  readonly encoding = "utf-8";

  get [Symbol.toStringTag]() {
    return "TextEncoder";
  }

  encode(text = "") {
    return encode(String(text));
  }

  encodeInto(text: string, into: Uint8Array) {
    const fitting = encode(text).subarray(0, into.length);
    const written = fitting.subarray(0, completeLength(fitting));
    into.set(written);
    return { read: decode(written).length, written: written.length };
  }
}

export class TextDecoder {
  readonly encoding = "utf-8";
  readonly fatal: boolean;
  readonly ignoreBOM: boolean;
  #pending: Uint8Array | undefined;
  #started = false;

  constructor(label = "utf-8", options?: TextDecoderOptions) {
    if (!/^\s*(unicode-1-1-)?utf-?8\s*$/i.test(label)) throw new RangeError(`the encoding ${label} is not supported: TextDecoder reads only UTF-8`);
    this.fatal = Boolean(options?.fatal);
    this.ignoreBOM = Boolean(options?.ignoreBOM);
  }

  get [Symbol.toStringTag]() {
    return "TextDecoder";
  }

  decode(input: AllowSharedBufferSource = new Uint8Array(), options?: TextDecodeOptions) {
    const given = viewOf(input);
    if (!given) throw new TypeError("TextDecoder needs an ArrayBuffer or a view of one");
    const bytes = this.#pending ? concat([this.#pending, given]) : given;
    const end = options?.stream ? completeLength(bytes) : bytes.length;
    this.#pending = end < bytes.length ? bytes.slice(end) : undefined;
    const complete = bytes.subarray(0, end);
    const text = this.fatal ? decodeStrictly(complete) : decode(complete);
    if (text === undefined) throw new TypeError("the data is not valid UTF-8");
    const dropsBom = !this.#started && !this.ignoreBOM && text.startsWith("\ufeff");
    this.#started = Boolean(options?.stream) && (this.#started || text !== "");
    return dropsBom ? text.slice(1) : text;
  }
}
