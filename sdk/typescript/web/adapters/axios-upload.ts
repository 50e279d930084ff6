// Makes the http adapter of axios upload as fetch does: in constant memory, and cancelling a source that it does not read to its end.
import type { Blobs } from "../../runtime/blobs";
import type { Chunks } from "../../runtime/chunks";
import { MAX_WHOLE, TOO_LONG_FOR_REDIRECT } from "../../runtime/pieces";
import { bridge } from "../bridge";
import { Buffer } from "../node/buffer";
import { Readable } from "../node/stream";
import { ignore, isAsyncIterable, isBlob, isWebForm, type NodeStream } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

/** Calls an adapter of axios. */
export type Send = (config: Untyped) => Promise<Untyped>;

/** The streams of older packages cannot be iterated, so axios pipes them. */
export const isUpload = (data: unknown) => isAsyncIterable(data) || isBlob(data) || isWebForm(data);

/** axios takes the end of its stream for a cancellation of the call, so `stop` only ends the source. */
function startReading(chunks: Chunks) {
  let isStopped = false;
  const stream: NodeStream = new Readable({
    read() {
      chunks.read().then(
        (bytes) => isStopped || stream.push(bytes ? Buffer.from(bytes) : null), // a copy, because the source may reuse its buffer
        (error) => isStopped || stream.destroy(error),
      );
    },
  });
  stream.on("error", ignore).read(0); // now, because the caller may go on to change its form
  const stop = () => {
    isStopped = true;
    chunks.cancel().catch(ignore);
  };
  return { stream, stop, length: chunks.length };
}

/** `last` is the stream, or the last of the transforms that axios has put behind it. */
function onPipeToRequest(stream: NodeStream, listener: (request: Untyped, last: NodeStream) => void): void {
  const { pipe } = stream;
  stream.pipe = (destination: Untyped, options?: object) => {
    if (destination.setHeader) listener(destination, stream);
    else onPipeToRequest(destination, listener);
    return pipe.call(stream, destination, options);
  };
}

/** A request of follow-redirects has no backpressure, and keeps all of a body for the next request. It has no public way to change either. */
function keepOnlyShortBody(request: Untyped, source: NodeStream, reopen: () => NodeStream): void {
  const { write, _performRequest: follow, _requestBodyBuffers: kept } = request;
  if (!kept) return;
  const isLong = () => request._requestBodyLength > MAX_WHOLE;

  request.write = (chunk: Uint8Array) => {
    write.call(request, chunk);
    if (!isLong()) return true;
    request._requestBodyBuffers.length = 0;
    const call = request._currentRequest;
    if (call.writableNeedDrain && call.listenerCount("drain") === 0) call.once("drain", () => request.emit("drain"));
    return !call.writableNeedDrain && !call.destroyed;
  };

  request._performRequest = () => {
    if (!isLong()) return follow.call(request);
    if (source.unpipe) source.unpipe(request);
    else request.write = () => false; // pauses a stream of an older package
    const hasBecomeGet = request._requestBodyBuffers !== kept;
    const body = hasBecomeGet ? undefined : reopen();
    request._ended = hasBecomeGet;
    follow.call(request);
    const call = request._currentRequest;
    body?.on("error", (error: unknown) => call.destroy(error)).pipe(call);
  };
}

/** Each adapter and version of axios has its own rule, and some send a form without its boundary. Without `formType`, fetch types the global FormData. */
export function typedHeaders({ data, headers }: Untyped, formType?: string): Untyped {
  const typed = headers.concat();
  const hasOwnType = headers.hasContentType() && headers.getContentType() !== "application/x-www-form-urlencoded"; // the default of axios
  if (isWebForm(data)) typed.setContentType(formType ?? false, true);
  else if (isBlob(data) && !hasOwnType) typed.setContentType(data.type || "application/octet-stream");
  else if (data?.getBoundary && !headers.hasContentType(/boundary=/)) typed.set(data.getHeaders());
  return typed;
}

function rejectRedirect(): never {
  throw new TypeError(TOO_LONG_FOR_REDIRECT);
}

export function pipeInConstantMemory(stream: NodeStream, reopen: () => NodeStream = rejectRedirect): void {
  onPipeToRequest(stream, (request, last) => keepOnlyShortBody(request, last, reopen));
}

export async function upload(send: Send, config: Untyped): Promise<Untyped> {
  const { content, type } = bridge.extractBody(config.data) as { content: Blobs | Chunks; type?: string };
  let reading = startReading("open" in content ? content.open() : content);
  const reopen = () => {
    if (!("open" in content)) rejectRedirect();
    reading.stop();
    reading = startReading(content.open());
    return reading.stream;
  };
  pipeInConstantMemory(reading.stream, reopen);
  const headers = typedHeaders(config, type);
  if (reading.length !== undefined) headers.setContentLength(reading.length);
  try {
    const response = await send({ ...config, data: reading.stream, headers });
    const download = response.request?.res;
    const mayStillUpload = download && !download.complete && !download.destroyed;
    if (mayStillUpload) response.request.once("close", reading.stop);
    else reading.stop();
    return response;
  } catch (error) {
    reading.stop();
    throw error;
  }
}
