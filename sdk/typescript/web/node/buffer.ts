export const { Buffer, Blob, File, atob, btoa } = globalThis as typeof globalThis & { Buffer: typeof import("../buffer").Buffer };

export function SlowBuffer(size: number) {
  return Buffer.alloc(size);
}

export function isAscii(data: ArrayBufferView | ArrayBuffer): boolean {
  return !/[\x80-\uffff]/.test(new TextDecoder("utf-8", { ignoreBOM: true }).decode(data as ArrayBuffer));
}

export function isUtf8(data: ArrayBufferView | ArrayBuffer): boolean {
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(data as ArrayBuffer);
    return true;
  } catch {
    return false;
  }
}

/** The engine's limits. */
export const kMaxLength = 2 ** 31 - 1;
export const kStringMaxLength = 2 ** 30 - 1;
export const constants = { MAX_LENGTH: kMaxLength, MAX_STRING_LENGTH: kStringMaxLength };

export default { Buffer, SlowBuffer, Blob, File, atob, btoa, constants, isAscii, isUtf8, kMaxLength, kStringMaxLength };
