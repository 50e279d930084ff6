// The body of a Request or Response.
import { Blobs, encodedByItself, encodeMultipart } from "./blobs";
import { withoutByteOrderMark } from "./bom";
import { decode, encode, viewOf } from "./bytes";
import { Chunks, chunksOf } from "./chunks";
import type { Bytes } from "./host";
import { newBoundary } from "./multipart";
import { helper } from "./parts";

export type Content = string | Uint8Array | Chunks | Blobs | null;

/** A body's content and its default Content-Type. */
export interface Extracted {
  content: Content;
  type?: string;
}

/** It goes by tags, because instanceof would load each polyfill. */
export function extractBody(body: unknown): Extracted {
  if (body === undefined || body === null) return { content: null };
  if (typeof body === "string") return { content: body.toWellFormed(), type: "text/plain;charset=UTF-8" };
  const bytes = viewOf(body);
  if (bytes) return { content: new Uint8Array(bytes) };
  const tag = Object(body)[Symbol.toStringTag];
  if (tag === "URLSearchParams") return { content: String(body), type: "application/x-www-form-urlencoded;charset=UTF-8" };
  if (tag === "Blob" || tag === "File") return { content: new Blobs([body as Blob]), type: (body as Blob).type };
  const own = Object(body).getBoundary?.(); // a form of the package form-data encodes itself
  if (own || tag === "FormData") {
    const boundary = own ?? newBoundary();
    return { content: own ? encodedByItself(body) : encodeMultipart(body as FormData, boundary), type: `multipart/form-data; boundary=${boundary}` };
  }
  if (isPending(body)) return { content: body };
  if (Symbol.asyncIterator in Object(body)) return { content: chunksOf(body as AsyncIterable<unknown>) };
  return extractBody(String(body));
}

export const isPending = (content: unknown) => content instanceof Chunks || content instanceof Blobs;

export const opened = <Other>(content: Other | Blobs): Other | Chunks => (content instanceof Blobs ? content.open() : content);

export async function bytesOf(content: Content): Promise<Bytes> {
  if (isPending(content)) return opened(content).readAll();
  if (typeof content === "string") return encode(content);
  return new Uint8Array(content ?? []);
}

/** Marks a body as used and returns it. */
export let takeContent: (body: Body) => Content;

/** Returns an unused body for a clone. */
export let shareContent: (body: Body) => Content;

/** Returns an unused body in a form that a constructor accepts. */
export function cloneContent(body: Body): BodyInit | null {
  const content = shareContent(body);
  return (typeof content === "string" ? encode(content) : content) as BodyInit | null;
}

export function headersWith(init: HeadersInit | undefined, type: string | undefined): Headers {
  const headers = new Headers(init);
  if (type && !headers.has("content-type")) headers.set("content-type", type);
  return headers;
}

export abstract class Body {
  readonly #content: Content;
  #used = false;
  #stream: ReadableStream<Bytes> | undefined;
  abstract readonly headers: Headers;

  static {
    const unused = (body: Body) => {
      if (body.#used) throw new TypeError("the body has already been read");
      if (body.#stream?.locked) throw new TypeError("the body is locked by a reader of its stream");
      return body.#content;
    };
    shareContent = (body) => {
      const content = unused(body);
      return content instanceof Chunks ? content.clone() : content;
    };
    takeContent = (body) => {
      const content = unused(body);
      body.#used = content !== null;
      return content;
    };
  }

  constructor(content: Content) {
    this.#content = content;
  }

  get bodyUsed() {
    return this.#used;
  }

  get body() {
    if (this.#stream) return this.#stream;
    const content = opened(this.#content);
    if (content === null) return null;
    let started = false;
    const pull = async (controller: ReadableStreamDefaultController<Bytes>) => {
      if (this.#used && !started) throw new TypeError("the body has already been read");
      this.#used = started = true;
      if (content instanceof Chunks) {
        const chunk = await content.read();
        return chunk ? controller.enqueue(new Uint8Array(chunk)) : controller.close(); // a copy, because a clone reads the same chunk
      }
      const bytes = await bytesOf(content);
      if (bytes.length > 0) controller.enqueue(bytes);
      controller.close();
    };
    const cancel = async (reason: unknown) => {
      const isReadElsewhere = this.#used && !started;
      this.#used = true;
      if (content instanceof Chunks && !isReadElsewhere) await content.cancel(reason);
    };
    this.#stream = new ReadableStream<Bytes>({ pull, cancel }, { highWaterMark: 0 });
    return this.#stream;
  }

  async bytes() {
    return bytesOf(takeContent(this));
  }

  async arrayBuffer() {
    return (await this.bytes()).buffer;
  }

  async blob() {
    return new Blob([await this.bytes()], { type: helper("formats").normalizeMediaType(this.headers.get("content-type") ?? "").toLowerCase() });
  }

  async formData() {
    return helper("formats").parseForm(this.headers.get("content-type") ?? "", await this.bytes());
  }

  async text() {
    const content = takeContent(this) ?? "";
    const text = typeof content === "string" ? content : decode(isPending(content) ? await bytesOf(content) : content);
    return withoutByteOrderMark(text);
  }

  async json() {
    return JSON.parse(await this.text());
  }
}
