// What crypto and zlib share.
import { nextTick } from "../bridge";
import { bytesOf as bytesOfBuffer } from "../compute";
import { Buffer } from "./buffer";

export const bytesOf = (data: unknown, encoding?: string): Uint8Array => (typeof data === "string" ? Buffer.from(data, encoding) : bytesOfBuffer(data));

export const toBuffer = (bytes: Uint8Array) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

export const encoded = (bytes: Uint8Array, encoding?: string) => (encoding && encoding !== "buffer" ? toBuffer(bytes).toString(encoding) : toBuffer(bytes));

/** Returns the form of a function that takes a callback as its last argument. */
export const withCallback =
  <Args extends unknown[]>(work: (...args: Args) => unknown) =>
  (...args: unknown[]) => {
    const callback = args.pop();
    if (typeof callback !== "function") throw new TypeError("the last argument must be a callback");
    // The callback runs outside the promise, so that its own exception is uncaught as on Node.
    (async () => work(...(args as Args)))().then(
      (result) => nextTick(() => callback(null, result)),
      (error) => nextTick(() => callback(error)),
    );
  };
