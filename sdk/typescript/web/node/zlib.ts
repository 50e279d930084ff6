import * as pako from "pako";
import { unsupported } from "../../runtime/unsupported";
import { bytesOf, toBuffer } from "./bytes";

type Options = { level?: number } | undefined;
type Callback = (error: unknown, result?: Uint8Array) => void;

/** The window size also selects the framing, as in zlib. */
const [ZLIB, RAW, GZIP, ZLIB_OR_GZIP] = [15, -15, 31, 47];

function levelOf(options: Options) {
  const { level = -1, ...others } = options ?? {};
  for (const name in others) throw unsupported(`The zlib option ${name}`, "only level is, and limits.memory bounds the output");
  if (!(level >= -1 && level <= 9)) throw new RangeError("level must be from -1 to 9");
  return level as -1;
}

const compress = (windowBits: number) => (data: unknown, options?: Options) => toBuffer(pako.deflate(bytesOf(data), { windowBits, level: levelOf(options) }));

const decompress = (windowBits: number) => (data: unknown, options?: Options) => {
  levelOf(options);
  const inflater = new pako.Inflate({ windowBits });
  inflater.push(bytesOf(data), true);
  if (inflater.err || !inflater.result) throw new Error(inflater.msg || "unexpected end of file");
  return toBuffer(inflater.result as Uint8Array);
};

const withCallback =
  (convert: (data: unknown, options?: Options) => Uint8Array) =>
  (data: unknown, ...rest: [Callback] | [Options, Callback]) => {
    const [options, callback] = rest.length === 1 ? [undefined, rest[0]] : rest;
    if (typeof callback !== "function") throw new TypeError("the last argument must be a callback");
    // The callback runs outside the promise, so that its own exception is uncaught as on Node.
    (async () => convert(data, options))().then(
      (result) => queueMicrotask(() => callback(null, result)),
      (error) => queueMicrotask(() => callback(error)),
    );
  };

export const [deflateSync, deflateRawSync, gzipSync] = [ZLIB, RAW, GZIP].map(compress);
export const [inflateSync, inflateRawSync, gunzipSync, unzipSync] = [ZLIB, RAW, GZIP, ZLIB_OR_GZIP].map(decompress);
export const [deflate, deflateRaw, gzip] = [deflateSync, deflateRawSync, gzipSync].map(withCallback);
export const [inflate, inflateRaw, gunzip, unzip] = [inflateSync, inflateRawSync, gunzipSync, unzipSync].map(withCallback);

export default { deflate, deflateRaw, deflateRawSync, deflateSync, gunzip, gunzipSync, gzip, gzipSync, inflate, inflateRaw, inflateRawSync, inflateSync, unzip, unzipSync };
