// Lets axios take the web's bodies, which only its fetch adapter knows.
import { toBuffer } from "../node/bytes";
import { needsFetch, viaFetch, viaFetchAsOnNode } from "./axios-fetch";
import { closeCallWithDownload, releaseBytes, viaHttp } from "./axios-http";
import { adaptDownload, holdUntilRead, isBlob, isWebStream, toNodeStream } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

const hasBlob = (value: unknown): boolean => isBlob(value) || ((Array.isArray(value) || Object(value).constructor === Object) && Object.values(value ?? {}).some(hasBlob));

/** A request of node:http has cycles, so its response or error could not be logged or stored. */
const withoutCycles = () => ({});

function aroundInterceptors({ prototype }: Untyped): void {
  const name = prototype._request ? "_request" : "request"; // only the first sees calls such as axios(config)
  const request = prototype[name];
  prototype[name] = function (...args: unknown[]) {
    holdUntilRead(Object(args.findLast(Boolean)).data);
    const caller = new Error(); // axios adds it to an error's stack after an await, where only V8 still knows it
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

/** `usesFetch` is set if the plugin chose the build for browsers, in which the response type arraybuffer is no Buffer. */
export function adapt(axios: Untyped, { usesFetch }: Record<string, boolean>): void {
  const { defaults, Axios, AxiosError } = axios;
  if (Axios) aroundInterceptors(Axios);
  if (AxiosError) acceptDomExceptions(AxiosError);
  if (!Array.isArray(defaults?.adapter) || !defaults.adapter.includes("fetch")) return;
  const httpAdapter = axios.getAdapter("http");

  // The package form-data, which axios would make the form with, rejects a Blob.
  defaults.transformRequest.unshift(function (this: Untyped, data: unknown, headers: Untyped) {
    const isFormWithBlob = `${headers.getContentType()}`.includes("multipart/form-data") && !isBlob(data) && hasBlob(data);
    return isFormWithBlob ? axios.toFormData(data, new FormData(), this.formSerializer) : data;
  });

  defaults.adapter = (config: Untyped) => {
    const { responseType } = config;
    const via = usesFetch ? viaFetch : needsFetch(config) ? viaFetchAsOnNode : viaHttp;
    let sent: Untyped;
    const answer = via((changed) => {
      sent = changed;
      return (via === viaHttp ? httpAdapter : axios.getAdapter("fetch", config))(sent);
    }, config);
    const restore = (outcome: Untyped) => {
      if (outcome?.request?.setHeader) outcome.request.toJSON = withoutCycles;
      if (sent && outcome?.config === sent) outcome.config = config; // a retry uses it again
    };
    const convert = (response: Untyped) => {
      restore(response);
      if (response) releaseBytes(response);
      if (responseType !== "stream" && responseType !== "arraybuffer") return response;
      const body = response?.data;
      if (isWebStream(body)) response.data = toNodeStream(body);
      else if (body instanceof ArrayBuffer && !usesFetch) response.data = toBuffer(new Uint8Array(body));
      if (response) closeCallWithDownload(response);
      adaptDownload(response?.data);
      return response;
    };
    return answer.then(convert, (error: Untyped) => {
      restore(error);
      convert(error?.response);
      throw error;
    });
  };
}
