// Makes the http adapter of axios accept what its fetch adapter does.
import { bytesOf } from "../compute";
import { acceptsGzip, DECOMPRESSED, DECOMPRESSED_AND_COLLECTED } from "../http/encoding";
import { toBuffer } from "../node/bytes";
import { isUpload, pipeInConstantMemory, type Send, upload } from "./axios-upload";
import { checkUnread, ignore } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

function bodyOf(data: unknown): Untyped {
  if (typeof data === "number" || typeof data === "boolean") return `${data}`;
  if (!data || typeof data !== "object") return data;
  if (ArrayBuffer.isView(data)) return toBuffer(bytesOf(data));
  return data instanceof URLSearchParams ? `${data}` : data;
}

/** Escapes what node:http would reject, or send as Latin-1. */
function withEscapes(serializer: Untyped): Untyped {
  const escaping = (write?: (...args: unknown[]) => unknown) =>
    write &&
    function (this: unknown, ...args: unknown[]) {
      const text = write.apply(this, args);
      return text && `${text}`.replace(/[^!-~]+/g, encodeURIComponent);
    };
  if (typeof serializer === "function") return escaping(serializer);
  return { ...serializer, serialize: escaping(serializer.serialize), encode: escaping(serializer.encode) };
}

export function viaHttp(send: Send, config: Untyped): Promise<Untyped> {
  const { headers, decompress, paramsSerializer, responseEncoding, responseType } = config;
  checkUnread(config.data, "data");
  if (decompress !== false && acceptsGzip(headers.get("Accept-Encoding"))) {
    headers.set("Accept-Encoding", responseType === "stream" ? DECOMPRESSED : DECOMPRESSED_AND_COLLECTED);
  }
  if (responseEncoding === "utf-8") config.responseEncoding = "utf8"; // only this name skips a byte order mark
  if (Number(config.httpVersion) === 2) config.httpVersion = 1; // the host chooses the protocol
  const escaping = paramsSerializer ? { ...config, paramsSerializer: withEscapes(paramsSerializer) } : config;
  if (isUpload(config.data)) return upload(send, escaping);
  const data = bodyOf(config.data);
  if (typeof data?.pipe === "function") pipeInConstantMemory(data.on("error", ignore)); // axios listens only for the first error
  else headers.delete("Content-Length"); // it may be that of an earlier call, or of a compressed response
  return send(data === config.data ? escaping : { ...escaping, data });
}

const withoutCycles = () => ({});

/** A request of node:http has cycles, so its response or error could not be logged or stored. */
export function adaptRequest(request: Untyped): void {
  if (!request?.setHeader) return;
  request.toJSON = withoutCycles;
  request.url ??= request.res?.responseUrl;
}

/** With maxContentLength a download is read by a generator. To destroy that leaves the call open, and limits.http_open would soon block all others. */
export function closeCallWithDownload({ data, request }: Untyped): void {
  if (!request?.res || data === request.res || !data?.destroy) return;
  const { destroy } = data;
  data.destroy = (...args: unknown[]) => {
    destroy.apply(data, args);
    request.res.destroy();
    return data;
  };
}
