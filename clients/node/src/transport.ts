import { type Answer, dispatch, dispatcherOfFetch, type RequestOptions } from "./dispatch.js";
import { errorText, isTransient, ParleyError, problemError } from "./errors.js";
import { Joining } from "./joining.js";
import { parse } from "./json.js";
import { after, backoff, onAbort, sleep } from "./time.js";
import { untraced } from "./trace.js";
import type * as wire from "./wire.js";

/** How long a long poll waits. It is below the read timeouts that proxies have by default. */
export const longPoll = 20_000;

export interface Call {
  method: string;
  path: string;
  body?: string | Uint8Array;
  headers?: Record<string, string>;
  signal?: AbortSignal | undefined;
  /** Of one attempt, in milliseconds. */
  timeout?: number;
}

/** Percent-encodes a name for a path. */
export function segment(name: string): string {
  if (typeof name !== "string" || name === "") {
    throw new TypeError(`${JSON.stringify(name)} cannot be a name or an id, because a URL cannot carry it`);
  }
  // A path would lose these. The host drops the tab, which no id can have.
  return encodeURIComponent([".", "..", "/"].includes(name) ? `\t${name}` : name);
}

export function queuePath(queue: string): string {
  return `/v1/queues/${segment(queue)}`;
}

/** Whether the request may have taken effect although it failed. */
function isInDoubt(error: ParleyError): boolean {
  const failure = (error.cause as { cause?: { code?: string } } | undefined)?.cause?.code ?? "";
  if (error.code === "HostUnreachable") return !["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN"].includes(failure);
  return error.status === 504 || (error.code === "UnexpectedResponse" && error.status >= 500);
}

function unexpected(response: Answer, text: string): ParleyError {
  const location = response.headers.get("location");
  const answer = location ? `a redirect to ${location}` : JSON.stringify(text.slice(0, 200));
  const message = `got ${response.status} with ${answer}, which is not from Parley's API; check the URL and any proxy`;
  return new ParleyError("UnexpectedResponse", message, response.status);
}

async function failureOf(response: Answer): Promise<ParleyError> {
  const text = await response.text();
  let error = unexpected(response, text);
  try {
    const problem = JSON.parse(text) as wire.Problem;
    if (problem.type.startsWith("urn:parley:error:")) error = problemError(problem);
  } catch {
    // A proxy's error page stays an UnexpectedResponse.
  }
  return Object.defineProperty(error, "retryAfter", { value: 1000 * Number(response.headers.get("retry-after")) || 0 });
}

/** Requests to one host, or to the load balancer of several. */
export class Transport {
  readonly #token: string;
  readonly #joining = new Joining((call) => this.once(call));

  constructor(
    readonly url: string,
    token: string,
    /** Of a call with all its attempts. */
    readonly timeout: number,
    readonly customFetch: typeof fetch | undefined,
  ) {
    this.#token = token;
  }

  get authorization(): string {
    return `Bearer ${this.#token}`;
  }

  /** Of one attempt that does not wait for anything. */
  get attemptTimeout(): number {
    return this.timeout / 3;
  }

  /** Makes one attempt, and yields what `read` does. Each value restarts the timeout. */
  async *stream<T>(call: Call, read: (response: Response) => AsyncIterable<T>): AsyncGenerator<T> {
    const attempt = this.#begin(call);
    try {
      const response = await this.#fetch(this.url + call.path, this.#options(call, attempt.signal));
      if (!response.ok) throw await failureOf(response);
      for await (const value of read(response)) {
        attempt.stopTimer();
        yield value;
        attempt.startTimer();
      }
    } catch (error) {
      throw this.#explain(call, error);
    } finally {
      attempt.end();
      attempt.abort(); // closes the connection when the consumer leaves early
    }
  }

  /** Makes one attempt. */
  async once<T>(call: Call): Promise<T> {
    const attempt = this.#begin(call);
    try {
      const url = this.url + call.path;
      const options = this.#options(call, attempt.signal);
      const dispatcher = this.customFetch ? undefined : dispatcherOfFetch();
      const response = await (dispatcher ? dispatch(dispatcher, url, options) : this.#fetch(url, options));
      if (!response.ok) throw await failureOf(response);
      const text = await response.text();
      if (!response.headers.get("content-type")?.includes("json")) throw unexpected(response, text);
      return parse(text) as T;
    } catch (error) {
      throw this.#explain(call, error);
    } finally {
      attempt.end();
    }
  }

  /** Like `once`, for the polls and settlements of a worker. */
  untraced<T>(call: Call): Promise<T> {
    return untraced(() => this.once<T>(call));
  }

  /** Repeats a call after transient failures, until the client's timeout. */
  async retrying<T>(call: Call, onDoubt?: () => void): Promise<T> {
    // The wall clock also counts the time for which the machine was suspended, in which an idempotency key may have expired.
    const deadline = Date.now() + this.timeout;
    for (let failures = 1; ; failures++) {
      try {
        const attempt = { ...call, timeout: Math.min(this.attemptTimeout, deadline - Date.now()) };
        return await (call.method === "POST" && call.headers?.["idempotency-key"] ? this.#joining.once<T>(attempt) : this.once<T>(attempt));
      } catch (error) {
        if (!(error instanceof ParleyError && isTransient(error))) throw error;
        if (isInDoubt(error)) onDoubt?.();
        const pause = Math.max(backoff(failures), error.retryAfter ?? 0);
        if (Date.now() + pause >= deadline) throw error;
        await sleep(pause, call.signal);
        if (Date.now() >= deadline) throw error;
      }
    }
  }

  /** Repeats a call under an idempotency key, so that it takes effect once. */
  async keyed<T>(call: Call, key: string): Promise<T> {
    let inDoubt = false;
    try {
      return await this.retrying<T>(call, () => {
        inDoubt = true;
      });
    } catch (cause) {
      if (!(cause instanceof ParleyError)) throw cause;
      const advice = "the message may have been stored; to find out, repeat the call with this error's idempotencyKey";
      const error = inDoubt ? new ParleyError("UnknownWhetherStored", `${advice}. ${cause.message}`, cause.status, { cause }) : cause;
      error.idempotencyKey = key;
      throw error;
    }
  }

  #begin(call: Call) {
    const controller = new AbortController();
    const timeout = call.timeout ?? this.attemptTimeout;
    const expire = () => controller.abort(new Error(`no answer within ${Math.round(timeout)} ms`));
    const stopListening = onAbort(call.signal, () => controller.abort());
    let stopTimer = () => {};
    // After the event loop was blocked, timers fire before an answer that has arrived is read. The second timer lets it be read.
    const startTimer = () => {
      stopTimer = after(timeout, () => {
        stopTimer = after(20, expire);
      });
    };
    startTimer();
    const end = () => {
      stopTimer();
      stopListening();
    };
    return { signal: controller.signal, startTimer, stopTimer: () => stopTimer(), end, abort: () => controller.abort() };
  }

  #options(call: Call, signal: AbortSignal): RequestOptions {
    const headers = { authorization: this.authorization, "content-type": "application/json", ...call.headers };
    return { method: call.method, headers, body: call.body ?? null, signal };
  }

  /** Following a redirect would turn a POST into a GET. */
  #fetch(url: string, options: RequestOptions): Promise<Response> {
    return (this.customFetch ?? fetch)(url, { ...options, redirect: "manual" });
  }

  #explain(call: Call, cause: unknown): unknown {
    if (call.signal?.aborted) return call.signal.reason;
    return cause instanceof ParleyError ? cause : new ParleyError("HostUnreachable", `${this.url}: ${errorText(cause)}`, 0, { cause });
  }
}
