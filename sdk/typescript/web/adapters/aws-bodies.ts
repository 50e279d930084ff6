// Lets the AWS SDK take the web's bodies, and makes a body that fails reject its call. On Node that call hangs, or the process crashes.
import { withoutByteOrderMark } from "../../runtime/bom";
import { LENGTH, MAX_WHOLE } from "../../runtime/pieces";
import { isRedirect } from "../../runtime/redirects";
import { PassThrough, promises, Readable } from "../node/stream";
import { abandon, adaptDownload, checkUnread, claim, failTogether, holdUntilRead, ignore, isAsyncIterable, isBlob, isWebStream, markAsCollected, type NodeStream, onFailure, toNodeStream } from "./streams";

export type Members = Record<string, unknown>;
export type HttpRequest = Members & { method: string; path: string; headers: Members };
export type Handler = (args: { input: Members; request: HttpRequest }) => Promise<{ output?: Members; response: Members }>;

export interface Encoding {
  getAwsChunkedEncodingStream?(source: NodeStream, options: unknown): NodeStream;
}

const blobsByStream = new WeakMap<object, Blob>();

const streamsIn = (members: Members = {}): NodeStream[] => Object.values(members).filter((value) => value instanceof Readable);

function streamOf(value: unknown): NodeStream | undefined {
  if (value instanceof Readable) return value;
  if (isBlob(value) || isWebStream(value)) return toNodeStream(value);
  return isAsyncIterable(value) ? Readable.from(value) : undefined;
}

function adaptTransforms(body: NodeStream): void {
  const { transformToByteArray, transformToString } = body;
  if (!transformToString) return;
  const download = body.source ?? body; // the stream that verifies a checksum has a source
  body.transformToByteArray = () => {
    markAsCollected(download);
    return transformToByteArray.call(body);
  };
  body.transformToString = async (encoding?: string) => {
    markAsCollected(download);
    return withoutByteOrderMark(await transformToString.call(body, encoding)); // it would become part of a CSV file's first column
  };
}

export const convertBodies = (next: Handler): Handler => async (args) => {
  let { input } = args;
  for (const name in input) {
    const value = input[name];
    const length = isBlob(value) ? value.size : Object(value)[LENGTH];
    if (length !== undefined) input = { ...input, ContentLength: input.ContentLength ?? length };
    const stream = streamOf(value);
    if (!stream) continue;
    if (stream === value) checkUnread(value, name); // it is piped, so calls that start together can share it
    else claim(value, name);
    holdUntilRead(stream);
    if (stream.destroyed) await promises.finished(stream); // throws its error
    if (isBlob(value)) blobsByStream.set(stream, value);
    input = { ...input, [name]: stream.on("error", ignore) }; // sendBody reports it
  }
  const result = await next({ ...args, input });
  for (const body of streamsIn(result.output)) {
    adaptDownload(body);
    adaptTransforms(body);
  }
  return result;
};

/** The SDK often calls these only an UnknownError. */
function hintFor(input: Members, response: { statusCode: number; headers: Members }): string {
  const { statusCode, headers } = response;
  if (isRedirect(statusCode) && headers.location) return `; the redirect (${statusCode}) was not followed: use the final endpoint`;
  const lacksLength = input.Body instanceof Readable && input.ContentLength === undefined;
  const mayNeedLength = lacksLength && [400, 403, 411, 501].includes(statusCode);
  return mayNeedLength ? "; if the server needs the stream's length, give ContentLength or use Upload of @aws-sdk/lib-storage" : "";
}

/** The SDK does not retry with a stream, so it gets a Blob back. */
export const aroundRetries = (next: Handler): Handler => (args) => {
  const blob = blobsByStream.get(args.request.body as object);
  if (blob) args.request.body = blob;
  return next(args).catch((error) => {
    if (!blob) streamsIn(args.input).forEach(abandon);
    if (error?.$response) Reflect.set(error, "message", error.message + hintFor(args.input, error.$response));
    throw error;
  });
};

/** node:http then sends a short body whole, with the length that S3 needs, and a redirect cannot come before its end. */
function neverFlush(call: NodeStream): void {
  call.flushHeaders = ignore;
}

/** Runs for each try. The body may be an encoding of the stream in the input. */
export const sendBody = (next: Handler): Handler => (args) => {
  const { input, request } = args;
  const body: NodeStream = isBlob(request.body) ? toNodeStream(request.body) : request.body;
  if (!(body instanceof Readable)) return next(args);
  for (const source of streamsIn(input)) {
    if (source !== body) onFailure(source, (error) => body.destroy(error));
  }
  const mayBeShort = input.Body !== undefined && Number(input.ContentLength ?? 0) <= MAX_WHOLE;
  if (mayBeShort) delete request.headers.Expect;
  failTogether(body, mayBeShort ? neverFlush : undefined);
  return next({ ...args, request: { ...request, body } });
};

/** Holds the writes to a stream back while the one that their bytes end up in is full. */
function addBackpressure(input: NodeStream, output: NodeStream): void {
  const { _write: write } = input;
  const { _read: read } = output;
  const heldWrites: (() => void)[] = [];
  input._write = (chunk: unknown, encoding: string, done: (error?: unknown) => void) =>
    write.call(input, chunk, encoding, (error?: unknown) => {
      const isFull = output.readableLength > output.readableHighWaterMark;
      if (isFull && !error) heldWrites.push(done);
      else done(error);
    });
  output._read = (size: number) => {
    read.call(output, size);
    heldWrites.shift()?.();
  };
}

/** In versions such as 3.750, a download is piped to the stream that verifies it, which has neither backpressure nor the download's errors. */
function connectVerifier(download: NodeStream, verifier: NodeStream): void {
  onFailure(download, (error) => verifier.destroy(error));
  addBackpressure(verifier, verifier);
}

/** The SDK replaces a response's body with a stream that verifies it. That one can fail before the call returns. */
export const receiveBody = (next: Handler): Handler => async (args) => {
  const result = await next(args);
  let body: NodeStream = result.response.body;
  const replace = (replacement: NodeStream) => {
    const isVerifier = replacement?.expectedChecksum && replacement !== body;
    if (isVerifier) adaptDownload(replacement);
    if (isVerifier && replacement.writable) connectVerifier(body, replacement);
    body = replacement;
  };
  if (body instanceof Readable) Object.defineProperty(result.response, "body", { get: () => body, set: replace });
  return result;
};

/** Gives a response that is aborted the signal's reason, as fetch does. Otherwise a timeout would look like a connection that was reset. */
export async function withReasonOf(signal: AbortSignal, answer: Promise<Members>): Promise<Members> {
  const output = await answer.catch((error) => {
    if (!signal.aborted || error?.code !== "ECONNRESET") throw error;
    Reflect.set(Object(signal.reason), "$metadata", error.$metadata);
    throw signal.reason ?? error;
  });
  for (const body of streamsIn(output)) {
    const abort = () => body.destroy(signal.reason);
    signal.addEventListener("abort", abort);
    body.once("close", () => signal.removeEventListener("abort", abort));
  }
  return output;
}

/** The SDK's encoder reads an upload as fast as it can hash it. */
export function paceEncoder(config: Encoding): void {
  const { getAwsChunkedEncodingStream: encode } = config;
  if (!encode) return;
  config.getAwsChunkedEncodingStream = (source, options) => {
    const hasLostBytes = source.readableFlowing && source.readableDidRead; // the SDK rejects it
    if (hasLostBytes || !(source instanceof Readable)) return encode(source, options);
    const input = new PassThrough();
    const encoded = encode(input, options).on("error", ignore); // sendBody reports it
    addBackpressure(input, encoded);
    source.pipe(input);
    return encoded;
  };
}
