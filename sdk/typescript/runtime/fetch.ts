// fetch, on top of the host's HTTP calls.
import { currentAttempt, hostFor } from "./attempt";
import { type Content, type Extracted, extractBody, takeContent } from "./body";
import { decode, unpackPairs } from "./bytes";
import { ERR_NO_UNIT, ERR_TOO_LARGE, HostError, required } from "./errors";
import { fieldName, fieldValue, joinValues, pairsOf } from "./fields";
import { type Bytes, host, type Input } from "./host";
import { fromLatin1 } from "./latin1";
import { type Call, calls } from "./loop";
import { checkOptions, methodOf } from "./options";
import { helper } from "./parts";
import { Request } from "./request";
import { hasNoBody, isRedirect, Prepared, Response } from "./response";
import { unsupported } from "./unsupported";

const PART_HEADERS = 0;
const PART_BODY = 1;
const PART_ERROR = 2;
const MAX_REDIRECTS = 20;
const CREDENTIAL_HEADERS = ["authorization", "proxy-authorization", "cookie"];
const BODY_HEADERS = ["content-type", "content-encoding", "content-language", "content-location"];

/** The Accept-Encoding with which a script gets a body as the server has it, compressed or not. */
const AS_STORED = "identity, *;q=0";

/**
 * Matches most URLs that are normalized already, so that they need not load the parser: a name or a plain IPv4 address, no default port,
 * no dot segment, no fragment and nothing to escape.
 */
const NORMALIZED_URL =
  /^https?:\/\/(?:(?:[a-z\d-]+\.)*[a-z][a-z\d-]*|(?:(?:0|[1-9]\d{0,2})\.){3}(?:0|[1-9]\d{0,2}))(?::(?!80\/|443\/)[1-9]\d*)?(?:\/(?!\.|%2[eE])[\w!$%&()*+,.:;=@~-]*)+(?:\?[\w!$%&()*+,./:;=?@[\]~-]*)?$/;

/** A response as the host returned it. */
class Received {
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

interface Outgoing {
  method: string;
  url: string;
  /** Names in lower case, alternating with values. */
  headers: (string | Bytes)[];
  body: Input;
  signal: AbortSignal | null | undefined;
  /** Made where fetch was called. An error that is made later has no frame of the plugin. */
  origin: Error;
}

/** Calls that wait because the attempt has as many open as it may. */
let waiting: Exchange[] = [];

export function dropWaitingCalls(): void {
  if (waiting.length > 0) waiting = [];
}

function close(call: number): void {
  calls.delete(call);
  host.http_close(call);
  if (waiting.length > 0) for (const next of waiting.splice(0)) next.start();
}

function failure(request: Outgoing, text: string, cause?: HostError): TypeError {
  return Object.assign(new TypeError(`fetch failed: ${text}`, cause && { cause }), { stack: request.origin.stack });
}

function hostFailure(request: Outgoing, call: number, code: number): TypeError {
  if (code === ERR_NO_UNIT) return failure(request, "it can be called only while a handler runs, not at the top level of a module");
  const cause = new HostError(code, "make the call");
  const text = host.http_read(call, PART_ERROR);
  return failure(request, typeof text === "string" && text ? text : cause.message, cause);
}

/** The host rejects a path with a % that begins no escape. */
const escapeLonePercents = (url: string) => (host.contains(url, "%") ? url.replace(/^[^?]*/, (path) => path.replace(/%(?![\da-f]{2})/gi, "%25")) : url);

const withoutFragment = (url: URL) => url.href.split("#")[0];

/** Most handlers call one URL again and again. */
let lastNormalized: string | undefined;

function normalize(url: string): string {
  if (url === lastNormalized) return url;
  if (!NORMALIZED_URL.test(url)) return withoutFragment(new URL(url));
  lastNormalized = url;
  return url;
}

/** One call of the host. It is a class because closures that refer to each other would stay in memory until the next garbage collection. */
class Exchange implements Call {
  private readonly attempt = currentAttempt();
  private call = 0;

  constructor(
    private readonly request: Outgoing,
    private readonly resolve: (response: Received) => void,
    private readonly reject: (reason: unknown) => void,
  ) {
    request.signal?.addEventListener("abort", this, { once: true });
  }

  start(): void {
    const request = this.request;
    if (request.signal?.aborted) {
      this.reject(request.signal.reason);
      return;
    }
    const result = host.http_start(request.method, escapeLonePercents(request.url), host.packList(request.headers), request.body);
    if (result > 0) {
      this.call = result;
      calls.set(result, this);
    } else if (result === ERR_TOO_LARGE && calls.size > 0) {
      waiting.push(this);
    } else {
      this.complete(result);
    }
  }

  complete(status: number): void {
    const call = this.call;
    this.request.signal?.removeEventListener("abort", this);
    if (status < 0) this.reject(hostFailure(this.request, call, status));
    else this.resolve(new Received(status, required(host.http_read(call, PART_HEADERS, true), "read the response"), required(host.http_read(call, PART_BODY, true), "read the response")));
    if (call > 0) close(call);
  }

  /** Called when the signal aborts. A signal can outlive the attempt, and the next one uses the same call numbers. */
  handleEvent(): void {
    if (this.attempt !== currentAttempt()) return;
    this.reject(this.request.signal?.reason);
    if (this.call > 0) close(this.call);
  }
}

const exchange = (request: Outgoing) => new Promise<Received>((resolve, reject) => new Exchange(request, resolve, reject).start());

const MAX_KNOWN_NAMES = 64;

/** Header names that have been validated, each with its lower case. */
const knownNames = new Map<unknown, string>();

function nameOf(given: unknown): string {
  const name = fieldName(given);
  if (typeof given === "string" && knownNames.size < MAX_KNOWN_NAMES) knownNames.set(given, name);
  return name;
}

/** It runs for every call, so the usual header takes no regular expression. */
function flattenHeaders(init: HeadersInit | undefined, defaultType: string | undefined, cache: RequestCache | undefined): Outgoing["headers"] {
  const headers: string[] = [];
  const positions: Record<string, number | undefined> = Object.create(null);
  const pairs = init === undefined ? [] : pairsOf(init);
  let isAscii = true;
  for (let i = 0; i < pairs.length; i++) {
    const name = knownNames.get(pairs[i][0]) ?? nameOf(pairs[i][0]);
    const given = pairs[i][1];
    const isPlain = typeof given === "string" && host.isPrintable(given);
    const value = isPlain ? given.trim() : fieldValue(name, given);
    isAscii &&= isPlain;
    const at = positions[name];
    if (at !== undefined) headers[at] = joinValues(name, headers[at], value);
    // The host negotiates compression, and decompresses only if it did.
    else if (name !== "accept-encoding" || value === AS_STORED) positions[name] = headers.push(name, value) - 1;
  }
  if (!positions.accept) headers.push("accept", "*/*");
  if (defaultType && !positions["content-type"]) headers.push("content-type", defaultType);
  if (cache !== undefined) {
    const bypasses = cache === "no-store" || cache === "reload";
    if ((bypasses || cache === "no-cache") && !positions["cache-control"]) headers.push("cache-control", bypasses ? "no-cache" : "max-age=0");
    if (bypasses && !positions.pragma) headers.push("pragma", "no-cache");
  }
  // The host would get a string as UTF-8, and Node sends Latin-1.
  return isAscii ? headers : headers.map((item, i) => (i % 2 ? fromLatin1(item) : item));
}

/** The host removes Content-Encoding from a body that it has decompressed. Any other fails when it is read, so that the status is not lost. */
function contentOf(received: Received, { method, headers }: Outgoing): Content {
  if (method === "HEAD" || hasNoBody(received.status)) return null;
  const encoding = host.contains(received.headerList, "Content-Encoding") ? received.header("content-encoding") : undefined;
  if (encoding === undefined || received.body.length === 0 || headers.includes(AS_STORED) || !/\b(?:br|deflate|gzip|zstd)\b/i.test(encoding)) return received.body;
  return () => Promise.reject(unsupported(`Reading this body with the Content-Encoding ${encoding}`, "have the server send gzip or deflate, and request no Range"));
}

function fetchData(url: string): Response {
  const { type, body } = helper("formats").parseDataUrl(url);
  const headers = Object.freeze(new Headers({ "content-type": type }));
  return new Response(new Prepared({ type: "basic", status: 200, headers, url, redirected: false }, body));
}

/** Turns a request into the one that a redirect asks for. The host checks the new URL against the plugin's grants. */
function redirect(request: Outgoing, status: number, location: string): void {
  const from = new URL(request.url);
  const to = new URL(location, from);
  const dropped = to.origin === from.origin ? [] : [...CREDENTIAL_HEADERS];
  if (status === 303 ? request.method !== "HEAD" : status < 303 && request.method === "POST") {
    request.method = "GET";
    request.body = undefined;
    dropped.push(...BODY_HEADERS);
  }
  request.url = withoutFragment(to);
  request.headers = request.headers.filter((_, i, all) => !dropped.includes(all[i - (i % 2)] as string));
}

export async function fetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
  const attempt = currentAttempt();
  const whole = input instanceof Request ? new Request(input, init) : undefined;
  const options = whole ?? init ?? {};
  if (init) checkOptions(init);
  const { content, type }: Extracted = whole ? { content: takeContent(whole) } : extractBody(init?.body);
  const url = whole?.url ?? String(input);
  const request: Outgoing = {
    method: methodOf(options.method, content),
    url: normalize(url),
    headers: flattenHeaders(options.headers, type, options.cache),
    signal: options.signal,
    origin: new Error(),
    body: typeof content === "function" ? await content() : (content ?? undefined),
  };
  if (request.url.startsWith("data:") && !request.signal?.aborted) return fetchData(request.url);
  for (let redirects = 0; ; redirects++) {
    hostFor(attempt);
    const received = await exchange(request);
    const location = isRedirect(received.status) && options.redirect !== "manual" ? received.header("location") : undefined;
    if (location === undefined) {
      const head = { type: "basic", status: received.status, headers: received.headerList, url: request.url, redirected: redirects > 0 } as const;
      return new Response(new Prepared(head, contentOf(received, request)));
    }
    if (options.redirect === "error") throw failure(request, 'the response is a redirect, and the option redirect is "error"');
    if (redirects === MAX_REDIRECTS) throw failure(request, `more than ${MAX_REDIRECTS} redirects`);
    redirect(request, received.status, location);
  }
}
