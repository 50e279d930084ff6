// Makes a call of axios with its fetch adapter.
import type { Chunks } from "../../runtime/chunks";
import type { Observer } from "../../runtime/exchange";
import { OBSERVER } from "../../runtime/observer";
import { LENGTH } from "../../runtime/pieces";
import { TIMEOUT } from "../../runtime/timeout";
import { fromFailure } from "../http/errors";
import { removedHeaders } from "../http/headers";
import { isUpload, type Send, typedHeaders } from "./axios-upload";
import { Request } from "./globals";
import { checkUnread, isAsyncIterable, isBlob } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

/** Reports whether maxBodyLength needs no check. The fetch adapter would copy a form for that, and rejects a stream. */
const isWithinLimit = ({ data, maxBodyLength }: Untyped) => !(maxBodyLength > -1) || maxBodyLength === Number.POSITIVE_INFINITY || data?.[LENGTH] <= maxBodyLength;

const OPTIONS_OF_HTTP = ["beforeRedirect", "httpAgent", "httpsAgent", "maxRate", "proxy", "socketPath", "transport"];

export function needsFetch(config: Untyped): boolean {
  const { data, responseType, fetchOptions, env, maxRedirects, decompress } = config;
  const wantsWebBody = ["blob", "formdata"].includes(responseType?.toLowerCase());
  if (fetchOptions || env?.fetch || wantsWebBody || `${config.url}`.startsWith("data:")) return true;
  // The fetch adapter uses the global class, which a program may have replaced with node-fetch's.
  if (!isUpload(data) || globalThis.Request !== Request) return false;
  // fetch takes less CPU time for an upload, but would ignore these options.
  const limitsStream = isAsyncIterable(data) && !isWithinLimit(config);
  return !limitsStream && maxRedirects !== 0 && decompress !== false && !OPTIONS_OF_HTTP.some((name) => config[name]);
}

/** By the body that could not be sent. */
const networkErrors = new WeakMap<object, Error>();

/** Makes an error of the fetch adapter that of the http adapter. A retry with a body that can be read only once fails for the earlier reason. */
function withNodeCode(error: Untyped, body: object): Untyped {
  const { code, cause } = Object(error);
  const earlier: Untyped = networkErrors.get(body);
  if (code === "ERR_NETWORK" && cause?.detail) {
    const failure: Untyped = fromFailure({ name: error.name, stack: error.stack, message: cause.detail, cause });
    networkErrors.set(body, failure);
    return Object.assign(error, { code: failure.code, message: failure.message });
  }
  if (code === "ERR_NETWORK" && cause?.message) return Object.assign(error, { message: cause.message });
  if (code === "ETIMEDOUT" && !error.config?.transitional?.clarifyTimeoutError) return Object.assign(error, { code: "ECONNABORTED" });
  return earlier && !code ? Object.assign(error, { code: earlier.code, message: `${earlier.message}; ${error.message}` }) : error;
}

/** The fetch adapter never calls the listener in a plugin. */
function reportProgress(chunks: Chunks, listener: (event: object) => void): void {
  const { read, length: total } = chunks;
  let loaded = 0;
  chunks.read = async () => {
    const chunk = await read.call(chunks);
    if (!chunk) return undefined;
    loaded += chunk.length;
    listener({ loaded, total, progress: total && loaded / total, bytes: chunk.length, lengthComputable: total !== undefined, upload: true });
    return chunk;
  };
}

function forFetch(config: Untyped, onEncoded?: Observer["onEncoded"]): Untyped {
  const { data, onUploadProgress } = config;
  checkUnread(data, "data");
  const timeout = Number(config.timeout);
  const observer: Observer = { onBody: (chunks) => onUploadProgress && reportProgress(chunks, onUploadProgress), onStart() {}, onEnd() {}, onEncoded };
  // Without a tag, versions such as 1.7 would copy the object and lose its symbols.
  const fetchOptions = { ...config.fetchOptions, ...(timeout > 0 && { [TIMEOUT]: timeout }), [OBSERVER]: observer, [Symbol.toStringTag]: "Object" };
  const needsChunks = onUploadProgress && (typeof data === "string" || data instanceof ArrayBuffer || data instanceof Uint8Array);
  return { ...config, fetchOptions, ...(needsChunks && { data: new Blob([data as BlobPart]) }), ...(isWithinLimit(config) && { maxBodyLength: -1 }) };
}

const withType = (config: Untyped) => (isUpload(config.data) ? { ...config, headers: typedHeaders(config) } : config);

/** A Blob gets the type that the build for browsers gives it. */
export const viaFetch = (send: Send, config: Untyped) => send(forFetch(isBlob(config.data) ? config : withType(config)));

/** Ends as with the http adapter, which keeps the Content-Length of a compressed response. */
export async function viaFetchAsOnNode(send: Send, config: Untyped): Promise<Untyped> {
  let length: string | undefined;
  const onEncoded: Observer["onEncoded"] = (removed) => {
    length = removedHeaders(removed).length;
  };
  const restore = (response: Untyped) => {
    if (length) response?.headers?.set("content-length", length);
    return response;
  };
  try {
    return restore(await send(forFetch(withType(config), onEncoded)));
  } catch (error) {
    restore(Object(error).response);
    throw withNodeCode(error, Object(config.data));
  }
}
