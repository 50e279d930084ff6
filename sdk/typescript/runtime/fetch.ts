// fetch, on top of the host's HTTP calls.
import { checkRunning, currentAttempt } from "./attempt";
import { Blobs } from "./blobs";
import { type Content, type Extracted, extractBody, isPending, opened, takeContent } from "./body";
import { Chunks } from "./chunks";
import { exchange, failure, type Outgoing, type Received } from "./exchange";
import { fieldName, fieldValue, joinValues, pairsOf } from "./fields";
import { host } from "./host";
import { fromLatin1, toLatin1 } from "./latin1";
import { OBSERVER } from "./observer";
import { checkOptions, methodOf } from "./options";
import { helper } from "./parts";
import { TOO_LONG_FOR_REDIRECT } from "./pieces";
import { becomesGet, CREDENTIAL_HEADERS, isRedirect, MAX_REDIRECTS } from "./redirects";
import { Request } from "./request";
import { Prepared, Response } from "./response";
import { activeSpan } from "./spans";
import { hasNoBody } from "./status";
import { TIMEOUT } from "./timeout";
import { unsupported } from "./unsupported";
import { startReading, Upload } from "./upload";

/** The Fetch standard's request headers for a cache mode. There is no cache here, so they are its only effect. */
function cacheHeaders(mode: RequestCache | undefined): [name: string, value: string][] {
  if (mode === "no-store" || mode === "reload") return [["cache-control", "no-cache"], ["pragma", "no-cache"]];
  return mode === "no-cache" ? [["cache-control", "max-age=0"]] : [];
}

const BODY_HEADERS = ["content-type", "content-length", "content-encoding", "content-language", "content-location"];

/** The Accept-Encoding with which a script gets a body as the server has it, compressed or not. */
const AS_STORED = "identity, *;q=0";

/**
 * Matches most URLs that are normalized already, so that they need not load the parser: a name or a plain IPv4 address, no default port,
 * no dot segment, no fragment and nothing to escape.
 */
const NORMALIZED_URL =
  /^https?:\/\/(?:(?:[a-z\d-]+\.)*[a-z][a-z\d-]*|(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)\.){3}(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d))(?::(?!80\/|443\/)(?:[1-9]\d{0,3}|[1-5]\d{4}|6[0-4]\d{3}))?(?:\/(?!\.|%2[eE])[\w!$%&()*+,.:;=@~-]*)+(?:\?[\w!$%&()*+,./:;=?@[\]~-]*)?$/;

const withoutFragment = (url: URL) => url.href.split("#")[0];

/** Most handlers call one URL again and again. */
let lastUrl: string | undefined;
let lastNormalized = "";

function normalize(url: string): string {
  if (url === lastUrl) return lastNormalized;
  const [sent] = url.split("#", 1);
  const withPath = sent.includes("/", "https://".length) ? sent : `${sent}/`;
  lastNormalized = NORMALIZED_URL.test(withPath) && !withPath.includes("xn--") ? withPath : withoutFragment(new URL(url));
  lastUrl = url;
  return lastNormalized;
}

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
    for (const [name, value] of cacheHeaders(cache)) if (!positions[name]) headers.push(name, value);
  }
  // The host would get a string as UTF-8, and Node sends Latin-1.
  return isAscii ? headers : headers.map((item, i) => (i % 2 ? fromLatin1(item) : item));
}

/** The host removes Content-Encoding from a body that it has decompressed. Any other fails when it is read, so that the status is not lost. */
function contentOf(received: Received, { method, headers }: Outgoing): Content {
  if (method === "HEAD" || hasNoBody(received.status)) return null;
  const encoding = host.contains(received.headerList, "Content-Encoding") ? received.header("content-encoding") : undefined;
  const isEmpty = received.body instanceof Uint8Array && received.body.length === 0;
  if (encoding === undefined || isEmpty || headers.includes(AS_STORED) || !/\b(?:br|deflate|gzip|zstd)\b/i.test(encoding)) return received.body;
  const read = () => Promise.reject(unsupported(`Reading this body with the Content-Encoding ${encoding}`, "have the server send gzip or deflate, and request no Range"));
  return new Chunks({ source: { read, cancel() {} }, readers: 1 });
}

function statedLength({ headers }: Outgoing): string | undefined {
  const value = headers.find((_, i) => i % 2 === 1 && headers[i - 1] === "content-length");
  return typeof value === "object" ? toLatin1(value) : value;
}

/** The source may stall before the call has started. */
function readUnlessAborted(chunks: Chunks, request: Outgoing): Promise<Outgoing["body"]> {
  const { signal } = request;
  return new Promise((resolve, reject) => {
    const abort = () => {
      reject(signal?.reason);
      chunks.cancel(signal?.reason).catch(() => {}); // the call has its own outcome
    };
    if (signal?.aborted) return abort();
    signal?.addEventListener("abort", abort);
    startReading(chunks, statedLength(request)).finally(() => signal?.removeEventListener("abort", abort)).then(resolve, reject);
  });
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
  if (becomesGet(request.method, status)) {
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
    timeout: Reflect.get(options, TIMEOUT),
    observer: Reflect.get(options, OBSERVER),
    origin: new Error(),
    span: activeSpan(),
    body: isPending(content) ? undefined : (content ?? undefined),
  };
  if (isPending(content)) {
    const chunks = opened(content);
    request.observer?.onBody?.(chunks);
    request.body = await readUnlessAborted(chunks, request);
  }
  if (request.url.startsWith("data:") && !request.signal?.aborted) return fetchData(request.url);
  for (let redirects = 0; ; redirects++) {
    checkRunning(attempt);
    const received = await exchange(request);
    const location = isRedirect(received.status) && options.redirect !== "manual" ? received.header("location") : undefined;
    if (location === undefined) {
      const head = { type: "basic", status: received.status, headers: received.headerList, url: request.url, redirected: redirects > 0 } as const;
      return new Response(new Prepared(head, contentOf(received, request)));
    }
    if (received.body instanceof Chunks) await received.body.cancel();
    if (options.redirect === "error") throw failure(request, 'the response is a redirect, and the option redirect is "error"');
    if (redirects === MAX_REDIRECTS) throw failure(request, `more than ${MAX_REDIRECTS} redirects`);
    redirect(request, received.status, location);
    if (!(request.body instanceof Upload)) continue;
    if (!(content instanceof Blobs)) throw failure(request, TOO_LONG_FOR_REDIRECT);
    request.body = await readUnlessAborted(content.open(), request);
  }
}
