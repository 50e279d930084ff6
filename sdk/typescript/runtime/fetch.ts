// fetch, on top of the host's HTTP calls.
import { currentAttempt, hostFor } from "./attempt";
import { type Extracted, extractBody, takeContent } from "./body";
import { ERR_NO_UNIT, ERR_TOO_LARGE, HostError, required } from "./errors";
import { host, type Input } from "./host";
import { type Call, calls } from "./loop";
import { checkMethod, isRedirect, Received, Request, Response } from "./request";

const PART_HEADERS = 0;
const PART_BODY = 1;
const PART_ERROR = 2;
const MAX_REDIRECTS = 20;
const CREDENTIAL_HEADERS = ["authorization", "proxy-authorization", "cookie"];
const BODY_HEADERS = ["content-type", "content-encoding", "content-language", "content-location"];

interface Outgoing {
  method: string;
  url: string;
  /** Names in lower case, alternating with values. */
  headers: string[];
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
    const result = host.http_start(request.method, request.url, host.packList(request.headers), request.body);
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

function flattenHeaders(init: HeadersInit | undefined, defaultType: string | undefined): string[] {
  const headers: string[] = [];
  let type = defaultType;
  const pairs = init && Symbol.iterator in init ? [...(init as Iterable<[string, string]>)] : Object.entries(init ?? {});
  for (let i = 0; i < pairs.length; i++) {
    const pair = pairs[i];
    const name = String(pair[0]).toLowerCase();
    if (name === "content-type") type = undefined;
    // The host negotiates compression, and decompresses only if it did.
    if (name !== "accept-encoding") headers.push(name, String(pair[1]).trim().toWellFormed());
  }
  if (type) headers.push("content-type", type);
  return headers;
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
  request.url = to.href;
  request.headers = request.headers.filter((_, i, all) => !dropped.includes(all[i - (i % 2)]));
}

export async function fetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
  const attempt = currentAttempt();
  const whole = input instanceof Request ? new Request(input, init) : undefined;
  const options = whole ?? init ?? {};
  const { content, type }: Extracted = whole ? { content: takeContent(whole) } : extractBody(init?.body);
  const url = whole?.url ?? String(input);
  const request: Outgoing = {
    method: options.method?.toUpperCase() ?? "GET",
    url: /[^!-~]/.test(url) ? new URL(url).href : url, // the URL parser is loaded only to escape
    headers: flattenHeaders(options.headers, type),
    signal: options.signal,
    origin: new Error(),
    body: typeof content === "function" ? await content() : (content ?? undefined),
  };
  checkMethod(request.method, content);
  for (let redirects = 0; ; redirects++) {
    hostFor(attempt);
    const received = await exchange(request);
    const location = isRedirect(received.status) && options.redirect !== "manual" ? received.header("location") : undefined;
    if (location === undefined) {
      const response = new Response(received);
      response.url = request.url;
      response.redirected = redirects > 0;
      return response;
    }
    if (options.redirect === "error") throw failure(request, 'the response is a redirect, and the option redirect is "error"');
    if (redirects === MAX_REDIRECTS) throw failure(request, `more than ${MAX_REDIRECTS} redirects`);
    redirect(request, received.status, location);
  }
}
