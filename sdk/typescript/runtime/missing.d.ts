// What the engine has and TypeScript's libraries do not declare yet.

interface Uint8Array {
  toHex(): string;
  toBase64(options?: { alphabet: "base64url"; omitPadding: boolean }): string;
}

interface Uint8ArrayConstructor {
  fromHex(hex: string): Uint8Array<ArrayBuffer>;
  fromBase64(base64: string): Uint8Array<ArrayBuffer>;
}

interface ErrorConstructor {
  stackTraceLimit: number;
}
