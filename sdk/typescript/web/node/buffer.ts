export const { Buffer, Blob, File, atob, btoa } = globalThis as typeof globalThis & { Buffer: typeof import("../buffer").Buffer };

export function SlowBuffer(size: number) {
  return Buffer.alloc(size);
}

/** The engine's limits. */
export const kMaxLength = 2 ** 31 - 1;
export const kStringMaxLength = 2 ** 30 - 1;
export const constants = { MAX_LENGTH: kMaxLength, MAX_STRING_LENGTH: kStringMaxLength };

export default { Buffer, SlowBuffer, Blob, File, atob, btoa, constants, kMaxLength, kStringMaxLength };
