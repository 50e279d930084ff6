// Request and Response of the Fetch standard.
import { Body, type Content, type Extracted, extractBody, shareContent, takeContent } from "./body";
import { decode, decodeStrictly, toJson, unpackPairs } from "./bytes";
import type { Bytes } from "./host";

export const isRedirect = (status: number) => status === 301 || status === 302 || status === 303 || status === 307 || status === 308;

const hasNoBody = (status: number) => status === 204 || status === 205 || status === 304;

function headersWith(init: HeadersInit | undefined, type: string | undefined): Headers {
  const headers = new Headers(init);
  if (type && !headers.has("content-type")) headers.set("content-type", type);
  return headers;
}

export function checkMethod(method: string, content: Content): void {
  if (content !== null && (method === "GET" || method === "HEAD")) throw new TypeError(`a ${method} request cannot have a body`);
}

export class Request extends Body {
  readonly url: string;
  readonly method: string;
  readonly headers: Headers;
  readonly redirect: RequestRedirect;
  readonly signal: AbortSignal;

  constructor(input: string | URL | Request, init: RequestInit = {}) {
    const base = input instanceof Request ? input : undefined;
    const { content, type }: Extracted = base && init.body == null ? { content: takeContent(base) } : extractBody(init.body);
    super(content);
    this.url = base?.url ?? new URL(String(input)).href;
    this.method = (init.method ?? base?.method ?? "GET").toUpperCase();
    this.headers = headersWith(init.headers ?? base?.headers, type);
    this.redirect = init.redirect ?? base?.redirect ?? "follow";
    this.signal = init.signal ?? base?.signal ?? new AbortController().signal;
    checkMethod(this.method, content);
  }

  clone() {
    const content = shareContent(this);
    const body = typeof content === "function" ? (async function* () { yield await content(); })() : content;
    return new Request(this.url, { method: this.method, headers: this.headers, redirect: this.redirect, signal: this.signal, body: body as BodyInit | null });
  }
}

/** A response as the host returned it. */
export class Received {
  constructor(
    readonly status: number,
    readonly headerList: Bytes,
    readonly body: Bytes,
  ) {}

  header(name: string): string | undefined {
    const value = unpackPairs(this.headerList).find(([key]) => key.toLowerCase() === name)?.[1];
    return value && decode(value);
  }
}

export class Response extends Body {
  readonly status: number;
  readonly statusText: string;
  url = "";
  redirected = false;
  #headers: Headers | Bytes;

  constructor(body?: BodyInit | Received | null, init?: ResponseInit) {
    const received = body instanceof Received ? body : undefined;
    const { content, type }: Extracted = received ? { content: hasNoBody(received.status) ? null : received.body } : extractBody(body);
    super(content);
    this.status = received?.status ?? init?.status ?? 200;
    this.statusText = init?.statusText ?? "";
    this.#headers = received?.headerList ?? headersWith(init?.headers, type);
    if (!received && !(this.status >= 200 && this.status <= 599)) throw new RangeError(`the status ${this.status} is not from 200 to 599`);
  }

  static json(value: unknown, init?: ResponseInit) {
    return new Response(toJson(value), { ...init, headers: headersWith(init?.headers, "application/json") });
  }

  static redirect(url: string | URL, status = 302) {
    return new Response(null, { status, headers: { location: new URL(url).href } });
  }

  get type() {
    return this.url ? "basic" : "default";
  }

  get ok() {
    return this.status >= 200 && this.status < 300;
  }

  /** Parsed on first use, which many handlers never make. */
  get headers(): Headers {
    if (!(this.#headers instanceof Uint8Array)) return this.#headers;
    const headers = new Headers();
    for (const [name, value] of unpackPairs(this.#headers)) headers.append(name, decodeStrictly(value) ?? Array.from(value, (byte) => String.fromCharCode(byte)).join(""));
    this.#headers = headers;
    return headers;
  }

  clone() {
    const content = shareContent(this);
    const body = typeof content === "function" ? (async function* () { yield await content(); })() : content;
    const copy = new Response(body as BodyInit | null, { status: this.status, statusText: this.statusText, headers: this.headers });
    return Object.assign(copy, { url: this.url, redirected: this.redirected });
  }
}
