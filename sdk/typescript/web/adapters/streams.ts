// Plugins have fetch, so their code also gives web streams to clients that are written for Node's, and expects them back.
import { Readable } from "../node/stream";

type NodeStream = InstanceType<typeof Readable>;

/** The tag comes first, because instanceof loads a polyfill. A package's own Blob or FormData has the tag too, and is left to its client. */
const tagOf = (value: unknown) => (typeof value === "object" && value !== null ? Reflect.get(value, Symbol.toStringTag) : undefined);

export const isBlob = (value: unknown): value is Blob => (tagOf(value) === "Blob" || tagOf(value) === "File") && value instanceof Blob;

export const isWebStream = (value: unknown): value is ReadableStream => tagOf(value) === "ReadableStream";

export const isWebForm = (value: unknown) => tagOf(value) === "FormData" && value instanceof FormData;

export const toNodeStream = (body: Blob | ReadableStream): NodeStream => Readable.fromWeb(isBlob(body) ? body.stream() : body);

const webStreams = new WeakMap<NodeStream, ReadableStream>();

function webStreamOf(stream: NodeStream): ReadableStream {
  return webStreams.get(stream) ?? (webStreams.set(stream, Readable.toWeb(stream)).get(stream) as ReadableStream);
}

const WEB_METHODS = Object.fromEntries(
  ["cancel", "getReader", "pipeThrough", "pipeTo", "tee", "values"].map((name) => [
    name,
    function (this: NodeStream, ...args: unknown[]) {
      return Reflect.get(webStreamOf(this), name).apply(webStreamOf(this), args);
    },
  ]),
);

/** Gives a Node stream the methods of a web stream too, and leaves other values alone. */
export function addWebMethods(body: unknown): void {
  if (body instanceof Readable) Object.assign(body as NodeStream, WEB_METHODS);
}
