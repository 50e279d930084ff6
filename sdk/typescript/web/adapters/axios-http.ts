// Prepares a call for the http adapter of axios, and frees what that leaves behind.
import { acceptsGzip, type Reader, withReader } from "../http/reader";
import { isUpload, pipeInConstantMemory, type Send, upload } from "./axios-upload";
import { checkUnread, ignore } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

function readerOf({ headers, decompress, responseType, maxContentLength, onDownloadProgress, maxRate }: Untyped): Reader {
  const decompression = decompress !== false && acceptsGzip(headers.get("Accept-Encoding")) ? {} : undefined;
  if (responseType === "stream") return { decompression };
  const waitsForBytes = onDownloadProgress || maxRate ? 0 : maxContentLength > -1 ? Number(maxContentLength) : Number.POSITIVE_INFINITY;
  return { decompression, isCollected: true, waitsForBytes };
}

/** A transport of the program's own may use the agent itself. */
function withAgents(config: Untyped): Untyped {
  if (config.transport) return config;
  const reader = readerOf(config);
  return { ...config, httpAgent: withReader(config.httpAgent, reader), httpsAgent: withReader(config.httpsAgent, reader) };
}

export function viaHttp(sendAsGiven: Send, config: Untyped): Promise<Untyped> {
  const send: Send = (prepared) => sendAsGiven(withAgents(prepared));
  const { data, headers } = config;
  checkUnread(data, "data");
  if (Number(config.httpVersion) === 2) config.httpVersion = 1; // the host chooses the protocol
  if (config.responseEncoding === "utf-8") config.responseEncoding = "utf8"; // only this name skips a byte order mark
  if (isUpload(data)) return upload(send, config);
  if (typeof data?.pipe === "function") pipeInConstantMemory(data.on("error", ignore)); // axios listens only for the first error
  else headers.delete("Content-Length"); // it may be that of an earlier call, or of a compressed response
  return send(config);
}

/** The listeners that joined a body keep its bytes, which would stay in memory while axios parses the text. */
export function releaseBytes({ data, request }: Untyped): void {
  if (typeof data === "string") request?.res?.removeAllListeners("data").removeAllListeners("end");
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
