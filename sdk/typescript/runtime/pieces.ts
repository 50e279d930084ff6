// What the runtime, Blob and fs agree on, so that a file can be sent without being read into memory. They are bundled apart.

export const CHUNK_BYTES = 65536;

/** A body up to this size is sent whole: it gets a Content-Length, and can follow a redirect. */
export const MAX_WHOLE = 1 << 20;

export const TOO_LONG_FOR_REDIRECT = "a stream of more than 1 MiB cannot be sent again after a redirect: use the final URL, or fs.openAsBlob";

/** A range of a file, which is read when its bytes are needed. */
export interface FileRange {
  readonly length: number;
  subarray(start: number, end: number): FileRange;
  slice(): Uint8Array<ArrayBuffer>;
}

/** A Blob consists of these. */
export type Piece = Uint8Array | FileRange;

/** The key of the pieces of an object that can be part of a Blob. */
export const PIECES = Symbol.for("parley.pieces");

/** The key of a method that iterates over a Blob's chunks without loading ReadableStream. */
export const CHUNKS = Symbol.for("parley.chunks");

/** The key of the number of bytes that a file stream or a download will give, if it knows. */
export const LENGTH = Symbol.for("parley.length");

/** The key of a flag on a download whose reader only joins its chunks. They can then be larger, which halves the CPU time. */
export const COLLECTED = Symbol.for("parley.collected");
