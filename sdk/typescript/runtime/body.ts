// The body of a Request or Response. The host does not stream, so it is complete before it is sent or read.
import { decode, encode, viewOf } from "./bytes";
import { concat } from "./concat";
import type { Bytes } from "./host";
import { helper } from "./parts";

/** A body, or a function that collects one from a Blob, FormData or stream. */
export type Content = string | Uint8Array | (() => Promise<Uint8Array>) | null;

async function readAll(source: AsyncIterable<unknown>): Promise<Bytes> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of source) {
    const bytes = typeof chunk === "string" ? encode(chunk) : viewOf(chunk);
    if (!bytes) throw new TypeError("the chunks of a body must be bytes or strings");
    chunks.push(bytes);
  }
  return concat(chunks);
}

async function encodeMultipart(form: FormData, boundary: string): Promise<Bytes> {
  const quoted = (name: string) => `"${name.replace(/["\r\n]/g, encodeURIComponent)}"`;
  const parts: Uint8Array[] = [];
  for (const [name, value] of form) {
    const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quoted(name.replace(/\r\n?|\n/g, "\r\n"))}`;
    if (typeof value === "string") {
      parts.push(encode(`${head}\r\n\r\n${value.replace(/\r\n?|\n/g, "\r\n")}\r\n`));
    } else {
      parts.push(encode(`${head}; filename=${quoted(value.name)}\r\nContent-Type: ${value.type || "application/octet-stream"}\r\n\r\n`));
      parts.push(new Uint8Array(await value.arrayBuffer()), encode("\r\n"));
    }
  }
  return concat([...parts, encode(`--${boundary}--\r\n`)]);
}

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
  if (tag === "Blob" || tag === "File") return { content: async () => new Uint8Array(await (body as Blob).arrayBuffer()), type: (body as Blob).type };
  if (tag === "FormData") {
    const boundary = `parley-${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}`;
    return { content: () => encodeMultipart(body as FormData, boundary), type: `multipart/form-data; boundary=${boundary}` };
  }
  if (Symbol.asyncIterator in Object(body)) {
    let all: Promise<Bytes> | undefined;
    return { content: () => (all ??= readAll(body as AsyncIterable<unknown>)) };
  }
  return extractBody(String(body));
}

async function bytesOf(content: Content): Promise<Bytes> {
  if (typeof content === "string") return encode(content);
  return new Uint8Array(typeof content === "function" ? await content() : (content ?? []));
}

/** Marks a body as used and returns it. */
export let takeContent: (body: Body) => Content;

/** Returns an unused body for a clone. */
export let shareContent: (body: Body) => Content;

/** Returns an unused body in a form that a constructor accepts. */
export function cloneContent(body: Body): BodyInit | null {
  const content = shareContent(body);
  return (typeof content === "function" ? (async function* () { yield await content(); })() : typeof content === "string" ? encode(content) : content) as BodyInit | null;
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
    shareContent = (body) => {
      if (body.#used) throw new TypeError("the body has already been read");
      if (body.#stream?.locked) throw new TypeError("the body is locked by a reader of its stream");
      return body.#content;
    };
    takeContent = (body) => {
      const content = shareContent(body);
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
    if (this.#content === null) return null;
    const pull = async (controller: ReadableStreamDefaultController<Bytes>) => {
      if (this.#used) throw new TypeError("the body has already been read");
      this.#used = true;
      const bytes = await bytesOf(this.#content);
      if (bytes.length > 0) controller.enqueue(bytes);
      controller.close();
    };
    const cancel = () => {
      this.#used = true;
    };
    this.#stream ??= new ReadableStream<Bytes>({ pull, cancel }, { highWaterMark: 0 });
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
    const text = typeof content === "string" ? content : decode(typeof content === "function" ? await content() : content);
    return text.startsWith("\ufeff") ? text.slice(1) : text;
  }

  async json() {
    return JSON.parse(await this.text());
  }
}
