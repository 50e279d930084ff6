// Plugins have fetch, so their code also gives web streams to clients that are written for Node's.
import { COLLECTED } from "../../runtime/pieces";
import { bridge } from "../bridge";
import { finished, Readable } from "../node/stream";

export type NodeStream = InstanceType<typeof Readable>;

/** The tag comes first, because instanceof loads a polyfill. A package's own Blob or FormData has the tag too, and is left to its client. */
const tagOf = (value: unknown) => (typeof value === "object" && value !== null ? Reflect.get(value, Symbol.toStringTag) : undefined);

export const isBlob = (value: unknown): value is Blob => (tagOf(value) === "Blob" || tagOf(value) === "File") && value instanceof Blob;

export const isWebStream = (value: unknown): value is ReadableStream => tagOf(value) === "ReadableStream";

export const isWebForm = (value: unknown) => tagOf(value) === "FormData" && value instanceof FormData;

export const isAsyncIterable = (value: unknown) => Symbol.asyncIterator in Object(value);

export const toNodeStream = (body: Blob | ReadableStream): NodeStream => Readable.fromWeb(isBlob(body) ? body.stream() : body);

/** A listener for errors that are reported elsewhere. */
export const ignore = () => {};

export const { checkUnread, claim } = bridge.claims;

/** A listener for progress or a hash makes a stream flow. Its first bytes would be gone if the client first fetches a token. */
export function holdUntilRead(body: NodeStream): void {
  if (body?.readableFlowing && !body.readableDidRead) body.pause();
}

/** Ends the source of an upload that failed, as fetch does. A download would keep its call open, and a retry would send only the rest. */
export function abandon(stream: NodeStream): void {
  if (stream.readableEnded) return;
  bridge.claims.markRead(stream);
  stream.destroy?.();
}

/** It also tells of an earlier failure, and of a stream that is destroyed without an error. */
export function onFailure(stream: NodeStream, listener: (error: unknown) => void): void {
  finished(stream, { writable: false }, (error: unknown) => error && listener(error));
}

/** For a client that sends a body with pipe, which passes no failure on in either direction. */
export function failTogether(body: NodeStream, onCall?: (call: NodeStream) => void): void {
  let call: NodeStream | undefined;
  let failure: unknown;
  onFailure(body, (error) => {
    failure = error;
    call?.destroy(error);
  });
  const { pipe } = body;
  body.pipe = (request: NodeStream, options?: object) => {
    body.pipe = pipe;
    onCall?.(request);
    call = request.once("close", () => {
      const wasAccepted = request.res?.statusCode < 300; // with a Content-Length, that can be before the stream's end
      if (!wasAccepted && !body.getBoundary) abandon(body);
    });
    return failure ? request.destroy(failure) : body.pipe(request, options);
  };
}

const EVENTS_OF_READERS = ["data", "readable", "end", "error"];

/** On Node, an error before the first read is uncaught, or is lost and the reader waits for ever. */
function keepErrorForReader(body: NodeStream): void {
  let kept: unknown;
  const keep = (error: unknown) => {
    kept ??= error;
    body.destroy(error); // some clients only emit it
  };
  const handOver = (event: string) => {
    if (!EVENTS_OF_READERS.includes(event)) return;
    body.off("newListener", handOver).off("error", keep);
    if (kept) queueMicrotask(() => body.emit("error", kept));
  };
  body.on("error", keep).on("newListener", handOver);
}

export function markAsCollected(body: NodeStream): void {
  if (body instanceof Readable) Reflect.set(body, COLLECTED, true);
}

const downloads = new WeakSet<object>();

/** Keeps a Node stream's error for its reader, and ends its call with it. It leaves other values alone. */
export function adaptDownload(body: NodeStream): void {
  if (!(body instanceof Readable) || downloads.has(body)) return;
  downloads.add(body);
  keepErrorForReader(body);
  // Older clients pipe the response to the body. Its call would stay open, and count against limits.http_open.
  body.on("unpipe", (response: NodeStream) => body.destroyed && response.destroy());
}
