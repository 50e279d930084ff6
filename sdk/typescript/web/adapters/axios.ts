// Lets axios take and return the web's bodies, which only its fetch adapter knows.
import type { Chunks } from "../../runtime/chunks";
import type { Observer } from "../../runtime/exchange";
import { OBSERVER } from "../../runtime/observer";
import { LENGTH } from "../../runtime/pieces";
import { TIMEOUT } from "../../runtime/timeout";
import { DECOMPRESSED } from "../http/encoding";
import { fromFailure } from "../http/errors";
import { restoredHeaders } from "../http/headers";
import { toBuffer } from "../node/bytes";
import { adaptRequest, closeCallWithDownload, forHttp } from "./axios-http";
import { adaptDownload, checkUnread, isBlob, isWebForm, isWebStream, toNodeStream } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

const hasBlob = (value: unknown): boolean => isBlob(value) || ((Array.isArray(value) || Object(value).constructor === Object) && Object.values(value ?? {}).some(hasBlob));

/** Reports whether maxBodyLength needs no check. The fetch adapter would copy a form for that, and rejects a stream. */
const isWithinLimit = ({ data, maxBodyLength }: Untyped) => !(maxBodyLength > -1) || maxBodyLength === Number.POSITIVE_INFINITY || data?.[LENGTH] <= maxBodyLength;

const OPTIONS_OF_HTTP = ["beforeRedirect", "httpAgent", "httpsAgent", "maxRate", "proxy", "socketPath", "transport"];

function needsFetch(config: Untyped): boolean {
  const { data, responseType, fetchOptions, env, maxRedirects, decompress } = config;
  const wantsWebBody = ["blob", "formdata"].includes(responseType?.toLowerCase());
  if (fetchOptions || env?.fetch || wantsWebBody || `${config.url}`.startsWith("data:")) return true;
  // To follow a redirect, the http adapter keeps all of an upload in memory. But fetch would ignore its options.
  const isStream = typeof data?.pipe === "function" || isWebStream(data);
  const isUpload = (isStream && isWithinLimit(config)) || isBlob(data) || isWebForm(data);
  return isUpload && maxRedirects !== 0 && decompress !== false && !OPTIONS_OF_HTTP.some((name) => config[name]);
}

/** The fetch adapter of versions such as 1.7 would send a form without its boundary. */
function setTypeOfForm({ data, headers }: Untyped): void {
  if (isWebForm(data)) headers.setContentType(false); // fetch sets it
  else if (data?.getBoundary && !headers.hasContentType(/boundary=/)) headers.set(data.getHeaders());
}

function forFetch(config: Untyped): Untyped {
  checkUnread(config.data, "data");
  setTypeOfForm(config);
  const timeout = Number(config.timeout);
  // Without a tag, versions such as 1.7 would copy the object and lose its symbols.
  const fetchOptions = { ...config.fetchOptions, ...(timeout > 0 && { [TIMEOUT]: timeout }), [Symbol.toStringTag]: "Object" };
  return { ...config, fetchOptions, ...(isWithinLimit(config) && { maxBodyLength: -1 }) };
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

/** Makes a call with the fetch adapter end as with the http adapter, which keeps the Content-Length of a compressed response. */
async function asOnNode(viaFetch: (config: Untyped) => Promise<Untyped>, config: Untyped): Promise<Untyped> {
  let restored: string[] = [];
  const observer: Observer = {
    onBody: (chunks) => config.onUploadProgress && reportProgress(chunks, config.onUploadProgress),
    onStart() {},
    onEnd() {},
    onEncoded(removed) {
      restored = restoredHeaders(removed, DECOMPRESSED);
    },
  };
  const restore = (response: Untyped) => {
    if (restored.length > 0) response?.headers?.set("content-length", restored[1]);
    return response;
  };
  try {
    return restore(await viaFetch({ ...config, fetchOptions: { ...config.fetchOptions, [OBSERVER]: observer } }));
  } catch (error) {
    restore(Object(error).response);
    throw withNodeCode(error, Object(config.data));
  }
}

/** axios adds the caller to an error's stack after an await, where only V8 still knows it. */
function keepCallers({ prototype }: Untyped): void {
  const name = prototype._request ? "_request" : "request"; // only the first sees calls such as axios(config)
  const request = prototype[name];
  prototype[name] = function (...args: unknown[]) {
    const caller = new Error();
    return request.apply(this, args).catch((error: Untyped) => {
      if (error?.isAxiosError) Reflect.set(error, "stack", `${error.stack}\n${caller.stack}`.replaceAll("\n\n", "\n"));
      throw error;
    });
  };
}

/** Versions such as 1.7 call the getters on an error's prototype, which throws for the DOMException of an aborted stream. */
function acceptDomExceptions(AxiosError: Untyped): void {
  const { from } = AxiosError;
  AxiosError.from = (cause: unknown, ...rest: unknown[]) => {
    if (!(cause instanceof DOMException)) return from.call(AxiosError, cause, ...rest);
    const plain = Object.assign(new Error(cause.message), { name: cause.name, code: cause.code });
    return Object.assign(from.call(AxiosError, plain, ...rest), { cause });
  };
}

/**
 * `usesFetch` is set if the plugin chose the build for browsers, and `wantsArrayBuffer` if its code cannot do with the Buffer that Node gives
 * for the response type arraybuffer.
 */
export function adapt(axios: Untyped, { usesFetch, wantsArrayBuffer }: Record<string, boolean>): void {
  const { defaults, Axios, AxiosError } = axios;
  if (Axios) keepCallers(Axios);
  if (AxiosError) acceptDomExceptions(AxiosError);
  if (!Array.isArray(defaults?.adapter) || !defaults.adapter.includes("fetch")) return;
  const viaHttp = axios.getAdapter("http");

  // The package form-data, which axios would make the form with, rejects a Blob.
  defaults.transformRequest.unshift(function (this: Untyped, data: unknown, headers: Untyped) {
    const isFormWithBlob = `${headers.getContentType()}`.includes("multipart/form-data") && !isBlob(data) && hasBlob(data);
    return isFormWithBlob ? axios.toFormData(data, new FormData(), this.formSerializer) : data;
  });

  defaults.adapter = (config: Untyped) => {
    const { responseType } = config;
    const viaFetch = (given: Untyped) => axios.getAdapter("fetch", given)(forFetch(given));
    const answer = usesFetch ? viaFetch(config) : needsFetch(config) ? asOnNode(viaFetch, config) : viaHttp(forHttp(config));
    const convert = (response: Untyped) => {
      adaptRequest(response?.request);
      if (responseType !== "stream" && responseType !== "arraybuffer") return response;
      const body = response?.data;
      if (isWebStream(body)) response.data = toNodeStream(body);
      else if (body instanceof ArrayBuffer && !wantsArrayBuffer) response.data = toBuffer(new Uint8Array(body));
      else if (body instanceof Uint8Array && wantsArrayBuffer) response.data = new Uint8Array(body).buffer;
      if (response) closeCallWithDownload(response);
      adaptDownload(response?.data);
      return response;
    };
    return answer.then(convert, (error: Untyped) => {
      adaptRequest(error?.request);
      convert(error?.response);
      throw error;
    });
  };
}
