// Node's Buffer is many times faster than atob and btoa, but edge runtimes lack it.

export function bytesOf(value: unknown): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  // instanceof fails under Jest, whose tests have other classes than Node's own functions return.
  return Object.prototype.toString.call(value) === "[object ArrayBuffer]" ? new Uint8Array(value as ArrayBuffer) : undefined;
}

export function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** A string with one character for each byte. */
export function latin1(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
}

export function toBase64(bytes: Uint8Array): string {
  return globalThis.Buffer?.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("base64") ?? btoa(latin1(bytes));
}

export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  return globalThis.Buffer?.from(text, "base64") ?? Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}
