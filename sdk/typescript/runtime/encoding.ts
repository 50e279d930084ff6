// TextEncoder and TextDecoder, on top of the engine's own UTF-8 conversion.
import { concat, decode, decodeStrictly, encode, viewOf } from "./bytes";

const isContinuation = (byte: number) => (byte & 0xc0) === 0x80;

/** The length of bytes without an incomplete character at the end. */
function completeLength(bytes: Uint8Array): number {
  let start = bytes.length - 1;
  while (start > 0 && start > bytes.length - 4 && isContinuation(bytes[start])) start--;
  const needed = Math.clz32(~(bytes[start] << 24));
  return needed >= 2 && needed <= 4 && start + needed > bytes.length ? start : bytes.length;
}

export class TextEncoder {
  readonly encoding = "utf-8";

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
