// Converts between bytes and strings that have one character for each byte. The engine's Base64 functions are much faster than a loop.

export const toLatin1 = (bytes: Uint8Array): string => atob(bytes.toBase64());

export const fromLatin1 = (text: string): Uint8Array<ArrayBuffer> => Uint8Array.fromBase64(btoa(text));
