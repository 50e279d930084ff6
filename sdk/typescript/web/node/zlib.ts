import { unsupported } from "../../runtime/unsupported";
import { crc32 as checksum, compute } from "../compute";
import { withAbsent } from "./absent";
import { bytesOf, toBuffer, withCallback } from "./bytes";

export type Options = { level?: number; maxOutputLength?: number; windowBits?: number; finishFlush?: number; dictionary?: unknown; info?: boolean } | undefined;

const GZIP_OR_ZLIB = "unzip";

export const formatOf = (given: string, input: Uint8Array) => (given !== GZIP_OR_ZLIB ? given : input[0] === 0x1f ? "gzip" : "deflate");

export const acceptsTruncated = (options: Options) => (options?.finishFlush ?? constants.Z_FINISH) !== constants.Z_FINISH;

/** Options such as strategy and memLevel only tune zlib's own algorithm. */
export function checkOptions(options: Options) {
  const { level = -1, maxOutputLength, dictionary, info } = options ?? {};
  if (dictionary || info) throw unsupported(`The zlib option ${info ? "info" : "dictionary"}`, "remove it, or use the package pako");
  if (!(level >= -1 && level <= 9)) throw new RangeError("level must be from -1 to 9");
  if (maxOutputLength !== undefined && !(maxOutputLength >= 1)) throw new RangeError("maxOutputLength must be 1 or more");
  return { level, limit: maxOutputLength && Math.min(Math.floor(maxOutputLength), 2 ** 32) };
}

export function checkCompression(options: Options) {
  if (options?.windowBits && options.windowBits < constants.Z_MAX_WINDOWBITS) throw unsupported("Compressing with fewer than 15 windowBits", "remove the option, or use the package pako");
  return checkOptions(options);
}

const reject = (text: string, isTooLarge: boolean) => (isTooLarge ? new RangeError(text) : new Error(text));

const compress = (format: string) => (data: unknown, options?: Options) => {
  const { level, limit } = checkCompression(options);
  const output = compute("compress", { format, level }, bytesOf(data), reject);
  if (limit && output.length > limit) throw new RangeError(`the result is larger than the requested maximum of ${limit} bytes`);
  return toBuffer(output);
};

const decompress = (given: string) => (data: unknown, options?: Options) => {
  const input = bytesOf(data);
  const format = formatOf(given, input);
  const rejectInput: typeof reject = (text, isTooLarge) => (acceptsTruncated(options) && !isTooLarge ? unsupported(`Reading incomplete data (${text})`, "use the package pako") : reject(text, isTooLarge));
  return toBuffer(compute("decompress", { format, max_length: checkOptions(options).limit }, input, rejectInput));
};

export const [deflateSync, deflateRawSync, gzipSync] = ["deflate", "deflate-raw", "gzip"].map(compress);
export const [inflateSync, inflateRawSync, gunzipSync, unzipSync] = ["deflate", "deflate-raw", "gzip", GZIP_OR_ZLIB].map(decompress);
export const [deflate, deflateRaw, gzip] = [deflateSync, deflateRawSync, gzipSync].map(withCallback);
export const [inflate, inflateRaw, gunzip, unzip] = [inflateSync, inflateRawSync, gunzipSync, unzipSync].map(withCallback);

export const constants = {
  ...{ Z_NO_COMPRESSION: 0, Z_BEST_SPEED: 1, Z_BEST_COMPRESSION: 9, Z_DEFAULT_COMPRESSION: -1 },
  ...{ Z_NO_FLUSH: 0, Z_PARTIAL_FLUSH: 1, Z_SYNC_FLUSH: 2, Z_FULL_FLUSH: 3, Z_FINISH: 4 },
  ...{ Z_DEFAULT_STRATEGY: 0, Z_FILTERED: 1, Z_HUFFMAN_ONLY: 2, Z_RLE: 3, Z_FIXED: 4 },
  ...{ Z_MIN_CHUNK: 64, Z_DEFAULT_CHUNK: 16384, Z_DEFAULT_WINDOWBITS: 15, Z_MAX_WINDOWBITS: 15 },
};

export const crc32 = (data: unknown, initial = 0) => checksum(bytesOf(data), initial);

export default withAbsent("zlib", { ...constants, constants, crc32, deflate, deflateRaw, deflateRawSync, deflateSync, gunzip, gunzipSync, gzip, gzipSync, inflate, inflateRaw, inflateRawSync, inflateSync, unzip, unzipSync });
