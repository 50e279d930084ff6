import { unsupported } from "../../runtime/unsupported";
import { crc32 as checksum, compute } from "../compute";
import { withAbsent } from "./absent";
import { bytesOf, toBuffer, withCallback } from "./bytes";

type Options = { level?: number; maxOutputLength?: number } | undefined;

const GZIP_OR_ZLIB = "unzip";

function checked(options: Options) {
  const { level = -1, maxOutputLength, ...others } = options ?? {};
  for (const name in others) throw unsupported(`The zlib option ${name}`, "only level and maxOutputLength are");
  if (!(level >= -1 && level <= 9)) throw new RangeError("level must be from -1 to 9");
  if (maxOutputLength !== undefined && !(maxOutputLength >= 1)) throw new RangeError("maxOutputLength must be 1 or more");
  return { level, limit: maxOutputLength && Math.min(Math.floor(maxOutputLength), 2 ** 32) };
}

const reject = (text: string, isTooLarge: boolean) => (isTooLarge ? new RangeError(text) : new Error(text));

const compress = (format: string) => (data: unknown, options?: Options) => {
  const { level, limit } = checked(options);
  const output = compute("compress", { format, level }, bytesOf(data), reject);
  if (limit && output.length > limit) throw new RangeError(`the result is larger than the requested maximum of ${limit} bytes`);
  return toBuffer(output);
};

const decompress = (given: string) => (data: unknown, options?: Options) => {
  const input = bytesOf(data);
  const format = given !== GZIP_OR_ZLIB ? given : input[0] === 0x1f ? "gzip" : "deflate";
  return toBuffer(compute("decompress", { format, max_length: checked(options).limit }, input, reject));
};

export const [deflateSync, deflateRawSync, gzipSync] = ["deflate", "deflate-raw", "gzip"].map(compress);
export const [inflateSync, inflateRawSync, gunzipSync, unzipSync] = ["deflate", "deflate-raw", "gzip", GZIP_OR_ZLIB].map(decompress);
export const [deflate, deflateRaw, gzip] = [deflateSync, deflateRawSync, gzipSync].map(withCallback);
export const [inflate, inflateRaw, gunzip, unzip] = [inflateSync, inflateRawSync, gunzipSync, unzipSync].map(withCallback);

export const constants = { Z_NO_COMPRESSION: 0, Z_BEST_SPEED: 1, Z_BEST_COMPRESSION: 9, Z_DEFAULT_COMPRESSION: -1 };

export const crc32 = (data: unknown, initial = 0) => checksum(bytesOf(data), initial);

export default withAbsent("zlib", { constants, crc32, deflate, deflateRaw, deflateRawSync, deflateSync, gunzip, gunzipSync, gzip, gzipSync, inflate, inflateRaw, inflateRawSync, inflateSync, unzip, unzipSync });
